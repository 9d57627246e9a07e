//! A host's answers, its next undo and its settings. Only its own dashboard needs them, so recordings and watchers don't get them.

use super::{Answer, EntryId, FaultKind, FaultLine};
use std::net::SocketAddr;

/// The latest answers that are kept: more than a held key causes between two snapshots.
const ANSWERS: usize = 32;
/// Characters of a fault's text that still fit beside the key in the footer.
const SHORT_TEXT: usize = 12;

/// A change of the [`HostStatus`].
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostReport {
    Answer(Answer),
    NextUndo(Option<Undoable>),
    NoProofOfWork,
    NoMisbehavior,
    Directions(Directions),
    HiddenExpectations(usize),
}

#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostStatus {
    /// In the order in which they were given.
    answers: Vec<Answer>,
    /// The number of answers since the run began.
    pub answer_count: usize,
    /// `None` if there is nothing to undo, or the host has only faults.
    pub next_undo: Option<Undoable>,
    /// Blocks take time instead of hashes, so nothing can hurry them.
    pub lacks_proof_of_work: bool,
    /// The node is on a public network.
    pub must_behave: bool,
    pub directions: Directions,
    /// How many of the first expectations the dashboard leaves out. Those of a protocol come after them.
    pub(crate) hidden_expectations: usize,
}

impl HostStatus {
    pub fn update(&mut self, report: HostReport) {
        match report {
            HostReport::Answer(answer) => {
                self.answers.push(answer);
                self.answers.drain(..self.answers.len().saturating_sub(ANSWERS));
                self.answer_count += 1;
            }
            HostReport::NextUndo(next) => self.next_undo = next,
            HostReport::NoProofOfWork => self.lacks_proof_of_work = true,
            HostReport::NoMisbehavior => self.must_behave = true,
            HostReport::Directions(directions) => self.directions = directions,
            HostReport::HiddenExpectations(count) => self.hidden_expectations = count,
        }
    }

    /// The answers after the first `count`, as far as they are kept.
    pub fn answers_after(&self, count: usize) -> &[Answer] {
        let new = self.answer_count.saturating_sub(count);
        &self.answers[self.answers.len().saturating_sub(new)..]
    }
}

/// What it takes to start a peer for a single node.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Directions {
    /// Where other machines can dial the node.
    pub address: Option<SocketAddr>,
    /// The words that put another node on the same chain and transport.
    pub options: Vec<String>,
    /// The ports of the peers that the user has named. Their hosts may be names, which only the node resolves.
    pub dialed_ports: Vec<u16>,
}

/// Something in force that the user can undo.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undoable {
    /// `None` if it is only known from the list of faults.
    pub id: Option<EntryId>,
    /// Its number, if it is a fault.
    pub fault: Option<u32>,
    /// A word or two, to follow "undo": `kill n3`, `latency`.
    pub name: String,
    /// `latency 200ms n3 <-> all`
    pub text: String,
}

impl From<&FaultLine> for Undoable {
    fn from(fault: &FaultLine) -> Self {
        let name = match fault.kind {
            FaultKind::Kill | FaultKind::Pause | FaultKind::Other if fault.text.chars().count() <= SHORT_TEXT => {
                fault.text.clone()
            }
            FaultKind::Other => format!("fault #{}", fault.number),
            kind => kind.into_str().to_owned(),
        };
        Self { id: None, fault: Some(fault.number), name, text: fault.text.clone() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::model::Receipt;

    #[test]
    fn reader_that_has_fallen_behind_gets_the_latest_answers() {
        let mut status = HostStatus::default();
        for number in 0..=ANSWERS {
            status.update(HostReport::Answer(Ok(Receipt::plain(number.to_string()))));
        }

        assert_eq!(status.answers_after(0)[0], Ok(Receipt::plain("1")));
        assert_eq!(status.answers_after(ANSWERS), [Ok(Receipt::plain(ANSWERS.to_string()))]);
        assert_eq!(status.answers_after(ANSWERS + 1), []);
    }
}
