//! What custom protocols add to the verdict of a run: whether the nodes agree on each key, and whether a protocol has failed.

use crate::limits::AGREED_KEYS;
use crate::state::model::{ExpectationLine, Verdict};
use crate::state::replace_ids;
use crate::values::format::plural;
use crate::values::{NameTable, format_duration};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Event;
use rumormill_node::util::sanitize;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// Why a protocol has made a run fail.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ProtocolFailure {
    /// Time of the run.
    pub at: Duration,
    /// What is wrong, in one line, with its nodes and times.
    pub text: String,
    /// Further lines, such as a traceback.
    pub details: String,
}

/// The first value of a key.
struct Claim {
    value: String,
    node: u32,
    at: Duration,
}

/// The name of a protocol, and a key of it.
type Key = Arc<(String, String)>;

#[derive(Default)]
pub struct ProtocolVerdicts {
    names: NameTable,
    claims: HashMap<Key, Claim>,
    /// The keys of `claims`, the oldest first.
    order: VecDeque<Key>,
    forgotten: u64,
    violation: Option<ProtocolFailure>,
    /// With the name of the protocol.
    error: Option<(String, ProtocolFailure)>,
}

impl ProtocolVerdicts {
    pub(super) fn new(names: NameTable) -> Self {
        Self { names, ..Self::default() }
    }

    /// Processes an event of a node. `indices` has the nodes by their ids.
    pub(super) fn on_event(&mut self, event: &Event, node: u32, at: Duration, indices: &HashMap<NodeId, u32>) {
        match event {
            Event::Agreed { protocol, key, value } if self.violation.is_none() => {
                let (key, claim) = (Arc::new((protocol.clone(), key.clone())), Claim { value: value.clone(), node, at });
                match self.claims.get(&key) {
                    None => self.remember(key, claim),
                    Some(first) if first.value == claim.value => {}
                    Some(first) => {
                        let [first, second] = [first, &claim].map(|Claim { value, node, at }| {
                            format!("{value} on {} at {}", self.names.of(*node), format_duration(*at))
                        });
                        let text = self.with_names(&format!("{} is {first}, but {second}", key.1), indices);
                        self.violation = Some(ProtocolFailure { at, text, details: String::new() });
                    }
                }
            }
            Event::ProtocolFailed { protocol, text, details } if self.error.is_none() => {
                let text = self.with_names(&format!("{} at {}: {text}", self.names.of(node), format_duration(at)), indices);
                self.error = Some((sanitize(protocol), ProtocolFailure { at, text, details: details.clone() }));
            }
            _ => {}
        }
    }

    fn remember(&mut self, key: Key, claim: Claim) {
        if let Some(oldest) = self.order.pop_front_if(|_| self.claims.len() == AGREED_KEYS) {
            self.claims.remove(&oldest);
            self.forgotten += 1;
        }
        self.order.push_back(Arc::clone(&key));
        self.claims.insert(key, claim);
    }

    /// A printable text with names in place of the ids of nodes. Other ids stay whole, or different values could look equal.
    fn with_names(&self, text: &str, indices: &HashMap<NodeId, u32>) -> String {
        sanitize(&replace_ids(text, |id| indices.get(id).map(|node| self.names.of(*node).to_string())))
    }

    /// The first failure of a protocol itself, after which the run cannot go on.
    pub fn error(&self) -> Option<&ProtocolFailure> {
        self.error.as_ref().map(|(_, failure)| failure)
    }

    /// The first violated agreement, and then that failure.
    pub fn failures(&self) -> impl Iterator<Item = &ProtocolFailure> {
        self.violation.iter().chain(self.error())
    }

    /// A line for the agreement, if a protocol has asked for it, and one for a failure. Each has the time of its failure.
    /// `is_complete`: the run has reached its end.
    pub(super) fn lines(&self, is_complete: bool) -> impl Iterator<Item = (ExpectationLine, Option<Duration>)> {
        let agreement = (!self.claims.is_empty()).then(|| {
            let text = "the nodes agree on the value of each key".to_owned();
            let keys = plural(self.claims.len() as u64 + self.forgotten, "key", "keys");
            let so_far = if is_complete { Verdict::Met } else { Verdict::Pending };
            let (verdict, measured) = match (&self.violation, self.forgotten) {
                (Some(violation), _) => (Verdict::Missed, violation.text.clone()),
                (None, 0) => (so_far, keys),
                (None, _) => (so_far, format!("{keys}, each compared until {AGREED_KEYS} newer ones had followed")),
            };
            (ExpectationLine { text, verdict, measured }, self.violation.as_ref().map(|violation| violation.at))
        });
        let error = self.error.as_ref().map(|(protocol, failure)| {
            let text = format!("the protocol {protocol} runs without an error");
            (ExpectationLine { text, verdict: Verdict::Missed, measured: failure.text.clone() }, Some(failure.at))
        });
        agreement.into_iter().chain(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agree(verdicts: &mut ProtocolVerdicts, node: u32, protocol: &str, key: &str, value: &str) {
        let event = Event::Agreed { protocol: protocol.to_owned(), key: key.to_owned(), value: value.to_owned() };
        verdicts.on_event(&event, node, Duration::from_secs(node.into()), &[(NodeId([7; 32]), 1)].into());
    }

    fn lines(verdicts: &ProtocolVerdicts) -> Vec<(Verdict, String)> {
        verdicts.lines(true).map(|(line, _)| (line.verdict, line.measured)).collect()
    }

    #[test]
    fn first_other_value_is_named_with_both_nodes_and_times() {
        let mut verdicts = ProtocolVerdicts::new([(1, "alice".to_owned())].into_iter().collect());
        assert_eq!(lines(&verdicts), []);
        let alice = format!("[\"{}\"]", NodeId([7; 32]));
        agree(&mut verdicts, 1, "raft", "leader", &alice);
        agree(&mut verdicts, 2, "raft", "leader", &alice);
        agree(&mut verdicts, 3, "other", "leader", "2");
        assert_eq!(lines(&verdicts), [(Verdict::Met, "2 keys".to_owned())]);
        agree(&mut verdicts, 4, "raft", "leader", "\u{1b}");
        agree(&mut verdicts, 5, "raft", "leader", "5");
        assert_eq!(
            lines(&verdicts),
            [(Verdict::Missed, "leader is [\"alice\"] on alice at 1s, but \u{fffd} on n4 at 4s".to_owned())]
        );
    }

    #[test]
    fn oldest_keys_are_forgotten_and_the_verdict_says_so() {
        let mut verdicts = ProtocolVerdicts::default();
        (0..=AGREED_KEYS).for_each(|key| agree(&mut verdicts, 0, "raft", &key.to_string(), "a"));
        assert!(verdicts.claims.len() == AGREED_KEYS && lines(&verdicts)[0].1.contains("each compared until"));
        agree(&mut verdicts, 0, "raft", "1", "b");
        assert_eq!(lines(&verdicts)[0].0, Verdict::Missed);
    }
}
