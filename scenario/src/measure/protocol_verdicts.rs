//! What custom protocols add to the verdict of a run: whether the nodes agree on each key, and whether a protocol has failed.

use crate::limits::AGREED_KEYS;
use crate::state::model::{ExpectationLine, FailureKind, FailureMark, RunFailure, Verdict};
use crate::state::{replace_ids, with_short_ids};
use crate::values::format::plural;
use crate::values::{NameTable, format_duration};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Event;
use rumormill_node::util::sanitize;
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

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
    violation: Option<RunFailure>,
    /// With the name of the protocol.
    error: Option<(String, RunFailure)>,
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
                    Some(first) => self.violation = Some(self.violation_of(&key.1, [first, &claim], indices)),
                }
            }
            Event::ProtocolFailed { protocol, text, details } if self.error.is_none() => {
                let (name, protocol) = (self.names.of(node), sanitize(protocol));
                let kind = FailureKind::Error(words_of(text.split(':').next().unwrap_or_default()));
                let mark = FailureMark { at, node, text: self.with_names(text, indices) };
                let text = format!("{name} at {}: {}", format_duration(at), mark.text);
                let failure = RunFailure::new(at, kind, format!("the protocol has failed on {name}"), text);
                self.error = Some((protocol, RunFailure { details: details.clone(), marks: vec![mark], ..failure }));
            }
            _ => {}
        }
    }

    fn violation_of(&self, key: &str, claims: [&Claim; 2], indices: &HashMap<NodeId, u32>) -> RunFailure {
        let (kind, key) = (FailureKind::Violation(words_of(key)), self.with_names(key, indices));
        let whole = claims.map(|claim| (claim, self.with_names(&claim.value, indices)));
        let short = whole.each_ref().map(|(claim, value)| (*claim, with_short_ids(value)));
        // Different values must not look equal.
        let values = if short[0].1 == short[1].1 { whole } else { short };
        let [first, second] = values
            .each_ref()
            .map(|(claim, value)| format!("{value} on {} at {}", self.names.of(claim.node), format_duration(claim.at)));
        let marks =
            values.map(|(claim, value)| FailureMark { at: claim.at, node: claim.node, text: format!("{key} is {value}") });
        let (title, text) = (format!("two values for {key}"), format!("{key} is {first}, but {second}"));
        RunFailure { marks: marks.into(), ..RunFailure::new(claims[1].at, kind, title, text) }
    }

    fn remember(&mut self, key: Key, claim: Claim) {
        if let Some(oldest) = self.order.pop_front_if(|_| self.claims.len() == AGREED_KEYS) {
            self.claims.remove(&oldest);
            self.forgotten += 1;
        }
        self.order.push_back(Arc::clone(&key));
        self.claims.insert(key, claim);
    }

    /// A printable text with names in place of the ids of nodes.
    fn with_names(&self, text: &str, indices: &HashMap<NodeId, u32>) -> String {
        sanitize(&replace_ids(text, |id| indices.get(id).map(|node| self.names.of(*node).to_string())))
    }

    /// The first failure of a protocol itself, after which the run cannot go on.
    pub fn error(&self) -> Option<&RunFailure> {
        self.error.as_ref().map(|(_, failure)| failure)
    }

    /// The first violated agreement, and then that failure.
    pub fn failures(&self) -> impl Iterator<Item = &RunFailure> {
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

/// The words of a text without its numbers and ids.
fn words_of(text: &str) -> String {
    let words = text.split(|character: char| !character.is_alphanumeric());
    words.filter(|word| !word.is_empty() && !word.contains(char::is_numeric)).collect::<Vec<_>>().join(" ")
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
    fn ids_of_blocks_are_short_unless_the_values_would_look_equal() {
        let id = |first: u8, last: u8| format!("00{}{last:02x}", format!("{first:02x}").repeat(30));
        for (other, shown) in [(id(0xcd, 1), "cdcdcdcd".to_owned()), (id(0xab, 2), id(0xab, 2))] {
            let mut verdicts = ProtocolVerdicts::default();
            [id(0xab, 1), other].iter().for_each(|value| agree(&mut verdicts, 0, "chain", "block 3", value));
            assert_eq!(verdicts.violation.unwrap().marks[1].text, format!("block 3 is {shown}"));
        }
    }

    #[test]
    fn violations_are_of_one_kind_if_their_keys_differ_only_in_numbers() {
        let kind = |key: &str| {
            let mut verdicts = ProtocolVerdicts::default();
            ["a", "b"].into_iter().for_each(|value| agree(&mut verdicts, 0, "raft", key, value));
            verdicts.violation.unwrap().kind
        };
        assert!(kind("leader of term 2") == kind("leader of term 31") && kind("leader of term 2") != kind("entry 2"));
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
