//! A class: nodes on other machines that joined a dashboard.

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr, VariantNames as _};

/// How the members of a class are linked.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, EnumString, IntoStaticStr, strum::VariantNames,
)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum ClassTopology {
    /// They find their peers themselves.
    #[default]
    Free,
    Line,
    Ring,
    Star,
    Mesh,
    Random,
}

impl ClassTopology {
    /// The names of all topologies.
    pub const NAMES: &[&str] = Self::VARIANTS;
}

/// The place of a member in the ranking.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    /// Counted from 1. Members with the same blocks and balance share a place.
    pub place: u32,
    pub node: u32,
    /// Its blocks on the main chain.
    pub blocks: u64,
    /// In hundredths of a coin.
    pub balance: u64,
}
