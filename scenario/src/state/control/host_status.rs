//! The status of the host that carries out commands: its capabilities, its answers, its next undo
//! and its settings. Only its own dashboard needs them, so recordings and watchers don't get them.

use super::{Answer, EntryId, Host};
use std::net::SocketAddr;

/// The number of recent answers to commands that are kept: more than a held key causes between two
/// snapshots.
const ANSWERS: usize = 32;

/// A change of the [`Host`] or its [`HostStatus`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum HostReport {
    Answer(Answer),
    NextUndo(Option<Undoable>),
    /// The host declares itself, which it does before its first snapshot.
    Identity(Host),
    JoinHints(JoinHints),
    HiddenExpectations(usize),
    Unreachable(Vec<String>),
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostStatus {
    /// The latest answers to commands, oldest first.
    answers: Vec<Answer>,
    /// The number of answers since the run began.
    pub answer_count: usize,
    /// The fault or change that the undo key would end next. `None` if there is nothing to undo, or
    /// the host only lists faults.
    pub next_undo: Option<Undoable>,
    pub join_hints: JoinHints,
    /// A sentence about each of the user's clusters that `watch` can't reach.
    pub unreachable: Vec<String>,
    /// The number of expectations at the start of the list that the dashboard hides. A protocol's
    /// expectations come after them.
    pub(crate) hidden_expectations: usize,
}

impl HostStatus {
    pub fn add_answer(&mut self, answer: Answer) {
        self.answers.push(answer);
        self.answers.drain(..self.answers.len().saturating_sub(ANSWERS));
        self.answer_count += 1;
    }

    /// Returns the answers to commands after the first `count`, as far as they are still kept.
    pub fn answers_after(&self, count: usize) -> &[Answer] {
        let new = self.answer_count.saturating_sub(count);
        &self.answers[self.answers.len().saturating_sub(new)..]
    }
}

/// The address and options that a user needs to start another node that joins a single node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct JoinHints {
    /// Where other machines can dial the node.
    pub address: Option<SocketAddr>,
    /// The command-line arguments that put another node on the same chain and transport.
    pub options: Vec<String>,
    /// The ports of the peers that the user has named. Their hosts may be names, which only the
    /// node resolves.
    pub dialed_ports: Vec<u16>,
}

/// An active fault or change that the user can undo.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Undoable {
    /// The id of the fault or change, or `None` if it is only known from the list of faults.
    pub id: Option<EntryId>,
    /// The number of the fault, or `None` for another kind of change.
    pub fault: Option<u32>,
    /// A short name for the fault or change that can follow the word "undo", such as `kill n3` or
    /// `latency`.
    pub name: String,
    /// The full description of the fault or change, such as `latency 200ms n3 <-> all`.
    pub text: String,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::control::Receipt;

    #[test]
    fn reader_that_has_fallen_behind_gets_the_latest_answers() {
        let mut status = HostStatus::default();
        for number in 0..=ANSWERS {
            status.add_answer(Ok(Receipt::plain(number.to_string())));
        }

        assert_eq!(status.answers_after(0)[0], Ok(Receipt::plain("1")));
        assert_eq!(status.answers_after(ANSWERS), [Ok(Receipt::plain(ANSWERS.to_string()))]);
        assert_eq!(status.answers_after(ANSWERS + 1), []);
    }
}
