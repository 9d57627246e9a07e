//! Which of the nodes that a teacher's command names can carry it out, and why the others can't.

use super::members::MemberKind;
use crate::state::control::Refusal;
use crate::values::Selection;
use crate::values::format::enumerate;
use std::collections::BTreeMap;

/// Why a node on the teacher's dashboard can't carry out an order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Obstacle {
    Browser,
    OlderVersion,
    NotMining,
    Disconnected,
    NoMember,
}

impl Obstacle {
    /// Returns what keeps a connected member of this kind from carrying out orders, if anything.
    pub(super) const fn of(kind: MemberKind) -> Option<Self> {
        match kind {
            MemberKind::Follower => None,
            MemberKind::Browser => Some(Self::Browser),
            MemberKind::OlderVersion => Some(Self::OlderVersion),
        }
    }

    /// Says that the nodes with these names have this obstacle.
    fn describe(self, names: &[String]) -> String {
        let verb = if names.len() == 1 { "is" } else { "are" };
        let state = match self {
            Self::Browser => "in a browser, which takes no orders",
            Self::OlderVersion => "on an older version, which takes no orders",
            Self::NotMining => "not mining",
            Self::Disconnected => "not connected",
            Self::NoMember => "not in the class",
        };
        format!("{} {verb} {state}", enumerate(names, "nodes"))
    }
}

/// The nodes that a command names, divided into those that can carry it out and those that can't.
#[derive(Default)]
pub(super) struct Reach {
    /// The dashboard indexes of the members that can carry out the command.
    pub able: Vec<u32>,
    /// The names of the other nodes, by their obstacle.
    left_out: BTreeMap<Obstacle, Vec<String>>,
}

impl Reach {
    pub(super) fn leave_out(&mut self, name: String, obstacle: Obstacle) {
        self.left_out.entry(obstacle).or_default().push(name);
    }

    /// Says why some nodes can't carry out the command. Returns `None` if all of them can.
    pub(super) fn reasons(&self) -> Option<String> {
        if self.left_out.is_empty() {
            return None;
        }
        let reasons: Vec<_> =
            self.left_out.iter().map(|(obstacle, names)| obstacle.describe(names)).collect();
        Some(reasons.join("; "))
    }

    /// Returns the members that can carry out the command, or refuses it if there is none.
    pub(super) fn selection(&self) -> Result<Selection, Refusal> {
        if self.able.is_empty() {
            let reason = self.reasons().unwrap_or_else(|| "no member is connected".to_owned());
            return Err(Refusal::Impossible(reason));
        }
        Ok(Selection::of_nodes(self.able.iter().copied()))
    }
}
