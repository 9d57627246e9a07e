//! What custom protocols add to the verdict of a run: whether the nodes agree on each key and on
//! their final blocks, and whether a protocol has failed.

use super::BlockHistory;
use super::final_blocks::{FinalBlock, FinalBlocks};
use crate::limits::{AGREED_BYTES, AGREED_KEYS, SHORT_VALUE};
use crate::state::model::{ExpectationLine, FailureKind, FailureMark, RunFailure, Verdict};
use crate::state::{replace_ids, with_short_ids};
use crate::values::format::{exact, plural};
use crate::values::{NameTable, format_duration};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Event;
use rumormill_node::util::sanitize;
use sha2::{Digest, Sha256};
use std::collections::{HashMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// When two nodes disagree on a value, the number of its characters that the failure shows. This
/// many fit into an annotation of the sequence diagram.
const SHOWN: usize = 48;
/// When two nodes disagree on a value, the number of characters that the failure shows before the
/// first difference.
const BEFORE_DIFFERENCE: usize = 16;

/// The value that a node has declared for a key on which all nodes must agree.
struct Claim {
    /// The value that the node declared, or only its start if the memory limit didn't allow for all
    /// of it.
    value: String,
    hash: [u8; 32],
    node: u32,
    at: Duration,
    /// Whether another node has also declared a value for this key, so that the two were compared.
    is_compared: bool,
}

impl Claim {
    fn new(value: &str, node: u32, at: Duration) -> Self {
        Self {
            value: value.to_owned(),
            hash: Sha256::digest(value).into(),
            node,
            at,
            is_compared: false,
        }
    }
}

/// A key on which nodes must agree: the name of the protocol, and the key within it.
type Key = Arc<(String, String)>;

/// Checks that nodes agree on the keys of custom protocols and on their final blocks, and records
/// the first error of a protocol.
#[derive(Default)]
pub struct ProtocolVerdicts {
    names: NameTable,
    /// The first claim of each key.
    claims: HashMap<Key, Claim>,
    /// The keys of `claims`, oldest first, for eviction.
    order: VecDeque<Key>,
    /// The total size of the values in `claims`, in bytes.
    bytes: usize,
    forgotten: u64,
    /// The number of keys that at least two nodes have claimed.
    compared: u64,
    /// Whether any key was claimed twice, even if by the same node.
    has_second_claim: bool,
    violation: Option<RunFailure>,
    final_blocks: FinalBlocks,
    conflict: Option<RunFailure>,
    /// The first error of a custom protocol, with the protocol's name.
    error: Option<(String, RunFailure)>,
}

impl ProtocolVerdicts {
    pub(super) fn new(names: NameTable) -> Self {
        Self { names, ..Self::default() }
    }

    /// Processes an event of a node. `indices` maps node ids to indices.
    pub(super) fn on_event(
        &mut self,
        event: &Event,
        node: u32,
        at: Duration,
        indices: &HashMap<NodeId, u32>,
    ) {
        match event {
            Event::Agreed { protocol, key, value } if self.violation.is_none() => {
                let key = Arc::new((protocol.clone(), key.clone()));
                self.on_claim(key, Claim::new(value, node, at), indices);
            }
            Event::ProtocolFailed { protocol, text, details } if self.error.is_none() => {
                let name = self.names.of(node);
                let kind = FailureKind::Error(words_of(text.split(':').next().unwrap_or_default()));
                let mark = FailureMark { at, node, text: self.with_names(text, indices) };
                let headline = format!("the protocol has failed on {name}");
                let text = format!("{name} at {}: {}", format_duration(at), mark.text);

                let failure = RunFailure {
                    details: details.clone(),
                    marks: vec![mark],
                    ..RunFailure::new(at, kind, headline, text)
                };
                self.error = Some((sanitize(protocol), failure));
            }
            _ => {}
        }
    }

    fn on_claim(&mut self, key: Key, claim: Claim, indices: &HashMap<NodeId, u32>) {
        let Some(first) = self.claims.get_mut(&key) else { return self.remember(key, claim) };
        self.has_second_claim = true;
        if first.node != claim.node && !first.is_compared {
            first.is_compared = true;
            self.compared += 1;
        }
        if first.hash != claim.hash {
            self.violation = Some(self.violation_of(&key.1, [&self.claims[&key], &claim], indices));
        }
    }

    /// Records that an honest node has made a block final, and checks it for a conflict with
    /// earlier final blocks.
    pub(super) fn on_final(&mut self, block: FinalBlock, history: &BlockHistory) {
        if self.conflict.is_some() {
            return;
        }
        let Some(blocks) = self.final_blocks.add(block, history) else { return };
        let [first, second] =
            blocks.map(|block| Claim::new(&block.id.to_string(), block.node, block.at));
        let key = format!("the final block {}", blocks[0].height);
        self.conflict = Some(self.violation_of(&key, [&first, &second], &HashMap::new()));
    }

    /// Builds the failure for two claims that give `key` different values, the earlier one first.
    fn violation_of(
        &self,
        key: &str,
        claims: [&Claim; 2],
        indices: &HashMap<NodeId, u32>,
    ) -> RunFailure {
        let kind = FailureKind::Violation(words_of(key));
        let key = self.with_names(key, indices);
        let whole = claims.map(|claim| self.with_names(&claim.value, indices));
        let short = whole.each_ref().map(|value| with_short_ids(value));
        // Ids are shown in full if shortening them would make the two values look equal.
        let values = around_difference(if short[0] == short[1] { &whole } else { &short });

        let said = |which: usize| {
            let Claim { node, at, .. } = claims[which];
            format!("{} on {} at {}", values[which], self.names.of(*node), format_duration(*at))
        };
        let mark = |which: usize| FailureMark {
            at: claims[which].at,
            node: claims[which].node,
            text: format!("{key} is {}", values[which]),
        };
        let text = format!("{key} is {}, but {}", said(0), said(1));
        RunFailure {
            marks: vec![mark(0), mark(1)],
            ..RunFailure::new(claims[1].at, kind, format!("two values for {key}"), text)
        }
    }

    /// Stores the first claim of a key. To limit memory, it evicts the oldest key if there are too
    /// many, and keeps only the start of a long value if there is no room for all of it.
    fn remember(&mut self, key: Key, mut claim: Claim) {
        if let Some(oldest) = self.order.pop_front_if(|_| self.claims.len() == AGREED_KEYS) {
            self.bytes -= self.claims.remove(&oldest).map_or(0, |claim| claim.value.len());
            self.forgotten += 1;
        }
        if claim.value.len() > SHORT_VALUE && self.bytes + claim.value.len() > AGREED_BYTES {
            claim.value =
                format!("{}…", &claim.value[..claim.value.floor_char_boundary(SHORT_VALUE)]);
        }

        self.bytes += claim.value.len();
        self.order.push_back(Arc::clone(&key));
        self.claims.insert(key, claim);
    }

    /// Returns `text` with node ids replaced by names, and with unprintable characters replaced.
    fn with_names(&self, text: &str, indices: &HashMap<NodeId, u32>) -> String {
        sanitize(&replace_ids(text, |id| {
            indices.get(id).map(|node| self.names.of(*node).to_string())
        }))
    }

    /// Returns the first error of a custom protocol itself, after which the run cannot go on.
    pub fn error(&self) -> Option<&RunFailure> {
        self.error.as_ref().map(|(_, failure)| failure)
    }

    /// Iterates over the failures so far: the first disagreement about a custom protocol's key, the
    /// first conflict between final blocks, and the first error of a protocol.
    pub fn failures(&self) -> impl Iterator<Item = &RunFailure> {
        self.violation.iter().chain(&self.conflict).chain(self.error())
    }

    /// Returns whether any claim or final block has been compared with another one.
    pub(crate) fn has_compared(&self) -> bool {
        self.has_second_claim || self.final_blocks.compared_height().is_some()
    }

    /// Summarizes the keys that were checked for agreement, as in
    /// `27 keys, 25 compared between nodes`. Returns `None` if no protocol has claimed any.
    pub(crate) fn compared_keys(&self) -> Option<String> {
        if self.claims.is_empty() {
            return None;
        }
        let keys = plural(self.claims.len() as u64 + self.forgotten, "key", "keys");
        let text = format!("{keys}, {} compared between nodes", exact(self.compared));
        Some(if self.forgotten == 0 {
            text
        } else {
            format!("{text}, each until {AGREED_KEYS} newer ones had followed")
        })
    }

    /// Summarizes the check of final blocks, as in `final blocks compared up to height 12`. Returns
    /// `None` if no honest node has any.
    pub(crate) fn compared_blocks(&self) -> Option<String> {
        match self.final_blocks.compared_height() {
            Some(height) => Some(format!("final blocks compared up to height {height}")),
            None if self.final_blocks.is_empty() => None,
            None => Some("only one node has final blocks".to_owned()),
        }
    }

    /// Returns a verdict line each for the agreed keys and the final blocks, if there are any, and
    /// one for a protocol's error. Each comes with the time of its failure. `is_complete` says
    /// whether the run has reached its end.
    pub(super) fn lines(
        &self,
        is_complete: bool,
        has_expectations: bool,
    ) -> impl Iterator<Item = (ExpectationLine, Option<Duration>)> {
        let so_far = if is_complete { Verdict::Met } else { Verdict::Pending };
        let line = |text: String, failure: Option<&RunFailure>, compared: String| match failure {
            Some(failure) => (
                ExpectationLine::new(text, Verdict::Missed, failure.text.clone()),
                Some(failure.at),
            ),
            None => (ExpectationLine::new(text, so_far, compared), None),
        };

        let mut lines = Vec::new();
        if let Some(compared) = self.compared_keys() {
            lines.push(line(
                "the nodes agree on the value of each key".to_owned(),
                self.violation.as_ref(),
                compared,
            ));
        }
        // A run without any line is judged by its tips, and final blocks that agree must not
        // replace that check.
        let is_judged_by_tips = lines.is_empty() && !has_expectations && self.conflict.is_none();
        if !is_judged_by_tips && let Some(compared) = self.compared_blocks() {
            lines.push(line(
                "the final blocks of honest nodes are on one chain".to_owned(),
                self.conflict.as_ref(),
                compared,
            ));
        }
        if let Some((protocol, failure)) = &self.error {
            lines.push(line(
                format!("the protocol {protocol} runs without an error"),
                Some(failure),
                String::new(),
            ));
        }
        lines.into_iter()
    }
}

/// Cuts long values down to the part in which they first differ.
fn around_difference(values: &[String; 2]) -> [String; 2] {
    let common = values[0]
        .chars()
        .zip(values[1].chars())
        .take_while(|(first, second)| first == second)
        .count();
    let is_early = common + BEFORE_DIFFERENCE <= SHOWN
        || values.iter().all(|value| value.chars().count() <= SHOWN);
    let start = if is_early { 0 } else { common - BEFORE_DIFFERENCE };

    values.each_ref().map(|value| {
        let mut rest = value.chars().skip(start);
        let shown: String = rest.by_ref().take(SHOWN).collect();
        let ellipsis = |is_cut| if is_cut { "…" } else { "" };
        format!("{}{shown}{}", ellipsis(start > 0), ellipsis(rest.next().is_some()))
    })
}

/// Returns the words of a text without its numbers and ids.
fn words_of(text: &str) -> String {
    let words = text.split(|character: char| !character.is_alphanumeric());
    words
        .filter(|word| !word.is_empty() && !word.contains(char::is_numeric))
        .collect::<Vec<_>>()
        .join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn agree(verdicts: &mut ProtocolVerdicts, node: u32, protocol: &str, key: &str, value: &str) {
        let event = Event::Agreed {
            protocol: protocol.to_owned(),
            key: key.to_owned(),
            value: value.to_owned(),
        };
        verdicts.on_event(
            &event,
            node,
            Duration::from_secs(node.into()),
            &[(NodeId([7; 32]), 1)].into(),
        );
    }

    fn lines(verdicts: &ProtocolVerdicts) -> Vec<(Verdict, String)> {
        verdicts.lines(true, false).map(|(line, _)| (line.verdict, line.measured)).collect()
    }

    #[test]
    fn first_other_value_is_named_with_both_nodes_and_times() {
        let mut verdicts = ProtocolVerdicts::new([(1, "alice".to_owned())].into_iter().collect());
        assert_eq!(lines(&verdicts), []);
        let alice = format!("[\"{}\"]", NodeId([7; 32]));
        agree(&mut verdicts, 1, "raft", "leader", &alice);
        agree(&mut verdicts, 2, "raft", "leader", &alice);
        agree(&mut verdicts, 3, "other", "leader", "2");
        assert_eq!(
            lines(&verdicts),
            [(Verdict::Met, "2 keys, 1 compared between nodes".to_owned())]
        );
        agree(&mut verdicts, 4, "raft", "leader", "\u{1b}");
        agree(&mut verdicts, 5, "raft", "leader", "5");
        assert_eq!(
            lines(&verdicts),
            [(
                Verdict::Missed,
                "leader is [\"alice\"] on alice at 1s, but \u{fffd} on n4 at 4s".to_owned()
            )]
        );
    }

    #[test]
    fn ids_of_blocks_are_short_unless_the_values_would_look_equal() {
        let id = |first: u8, last: u8| format!("00{}{last:02x}", format!("{first:02x}").repeat(30));
        for (other, shown) in
            [(id(0xcd, 1), "cdcdcdcd".to_owned()), (id(0xab, 2), "…bababababababab02".to_owned())]
        {
            let mut verdicts = ProtocolVerdicts::default();
            [id(0xab, 1), other]
                .iter()
                .for_each(|value| agree(&mut verdicts, 0, "chain", "block 3", value));
            assert_eq!(verdicts.violation.unwrap().marks[1].text, format!("block 3 is {shown}"));
        }
    }

    #[test]
    fn long_values_are_shown_where_they_differ() {
        let mut verdicts = ProtocolVerdicts::default();
        for middle in ["x", "y"] {
            agree(
                &mut verdicts,
                0,
                "raft",
                "log",
                &format!("{}{middle}{}", "ä".repeat(5_000), "z".repeat(500)),
            );
        }
        let wanted = format!(
            "log is …{}y{}…",
            "ä".repeat(BEFORE_DIFFERENCE),
            "z".repeat(SHOWN - BEFORE_DIFFERENCE - 1)
        );
        assert_eq!(verdicts.violation.unwrap().marks[1].text, wanted);
    }

    #[test]
    fn values_beyond_the_memory_limit_are_still_compared_whole() {
        let mut verdicts = ProtocolVerdicts::default();
        let long = "a".repeat(AGREED_BYTES / 2);
        for key in ["1", "2", "3", "3"] {
            agree(&mut verdicts, 0, "raft", key, &long);
        }
        assert!(verdicts.violation.is_none() && verdicts.bytes < AGREED_BYTES + 2 * SHORT_VALUE);

        agree(&mut verdicts, 0, "raft", "3", &long[..2 * SHORT_VALUE]);
        assert!(verdicts.violation.is_some());
    }

    #[test]
    fn violations_are_of_one_kind_if_their_keys_differ_only_in_numbers() {
        let kind = |key: &str| {
            let mut verdicts = ProtocolVerdicts::default();
            ["a", "b"].into_iter().for_each(|value| agree(&mut verdicts, 0, "raft", key, value));
            verdicts.violation.unwrap().kind
        };
        assert!(
            kind("leader of term 2") == kind("leader of term 31")
                && kind("leader of term 2") != kind("entry 2")
        );
    }

    #[test]
    fn oldest_keys_are_forgotten_and_the_verdict_says_so() {
        let mut verdicts = ProtocolVerdicts::default();
        (0..=AGREED_KEYS).for_each(|key| agree(&mut verdicts, 0, "raft", &key.to_string(), "a"));
        assert!(
            verdicts.claims.len() == AGREED_KEYS && lines(&verdicts)[0].1.contains("each until")
        );
        agree(&mut verdicts, 0, "raft", "1", "b");
        assert_eq!(lines(&verdicts)[0].0, Verdict::Missed);
    }
}
