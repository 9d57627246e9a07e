//! The topology and the ranking of a class: students' nodes on other machines that have joined a
//! teacher's dashboard.

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr, VariantNames as _};

/// The network topology in which the students' nodes of a class are linked.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, EnumString, IntoStaticStr, strum::VariantNames,
)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum ClassTopology {
    /// No topology is imposed: the students' nodes find their peers themselves.
    #[default]
    Free,
    Line,
    Ring,
    Star,
    Mesh,
    Random,
}

impl ClassTopology {
    /// The names of all the topologies in which a class can be linked.
    pub const NAMES: &[&str] = Self::VARIANTS;
}

/// The place of a student's node in the ranking of a class.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Standing {
    /// The student's rank, counted from 1. Students with the same number of blocks and the same
    /// balance share a rank.
    pub place: u32,
    pub node: u32,
    /// The number of blocks on the main chain that the student's node has mined.
    pub blocks: u64,
    /// The balance of the student's account, in hundredths of a coin.
    pub balance: u64,
}
