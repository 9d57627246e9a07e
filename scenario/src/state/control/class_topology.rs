//! The ways in which a teacher can link the nodes of a class.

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
