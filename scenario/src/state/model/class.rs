//! The ranking of a class: students' nodes on other machines that have joined a teacher's
//! dashboard.

use serde::{Deserialize, Serialize};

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
