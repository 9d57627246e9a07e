//! Which nodes and kinds of messages the diagram shows.

use crate::input::popup::PopUp;
use rumormill_scenario::state::model::{Sequence, Snapshot};
use rumormill_scenario::values::parse_node_range;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::collections::BTreeSet;

const NODES: &str = "nodes";
const ALL: &str = "all";
const REPEATS: &str = "(repeats)";
const DISCOVERY: &str = "(discovery)";
/// The kinds of messages that the diagram of a link hides by default.
const PINGS: [&str; 4] = ["ping", "pong", "probe", "probe-ack"];
/// The kinds of messages by which nodes exchange and check addresses. They share one toggle,
/// because they would fill the pop-up.
const DISCOVERY_KINDS: [&str; 9] = [
    "get-peers",
    "get-peers-except",
    "peers",
    "find-node",
    "nodes",
    "check-address",
    "address-checked",
    "get-local-address",
    "local-address",
];
/// The maximum number of message kinds in the diagram's pop-up, so that it fits on a screen of 24
/// rows.
const MAX_KINDS: usize = 11;

#[derive(Clone, Default)]
pub(crate) struct Choice {
    pub(super) shows_repeats: bool,
    hidden_kinds: BTreeSet<String>,
    hides_discovery: bool,
    /// The nodes that the user chose for the diagram, as the typed text and the resolved names.
    /// `None` shows all.
    nodes: Option<(String, Vec<String>)>,
    /// The diagram's horizontal scroll position in nodes, used if not all nodes fit.
    offset: usize,
}

impl Choice {
    pub(super) fn hides(&self, kind: &str) -> bool {
        self.hidden_kinds.contains(kind)
    }

    pub(super) fn hide_pings(&mut self) {
        self.hidden_kinds = PINGS.map(str::to_owned).into();
    }

    pub(super) const fn hide_discovery(&mut self) {
        self.hides_discovery = true;
    }

    pub(super) fn hides_only_pings(&self) -> bool {
        !self.hides_discovery && self.hidden_kinds.iter().eq(PINGS)
    }

    pub(super) fn hides_pings_and_discovery(&self) -> bool {
        self.hides_discovery && self.hidden_kinds.iter().eq(PINGS)
    }

    /// Returns the kinds of messages that the diagram of a link leaves out.
    pub(super) fn hidden_on_link(&self) -> BTreeSet<String> {
        let mut kinds = self.hidden_kinds.clone();
        if self.hides_discovery {
            kinds.extend(DISCOVERY_KINDS.map(str::to_owned));
        }
        kinds
    }

    /// Scrolls the diagram's nodes to the left or to the right.
    pub(crate) fn shift(&mut self, by: isize) {
        self.offset = self.offset.saturating_add_signed(by);
    }

    pub(crate) fn show_all_nodes(&mut self) {
        self.nodes = None;
        self.offset = 0;
    }

    /// Returns the chosen nodes that get a column in the diagram. Nodes involved in a failure take
    /// precedence if not all fit.
    pub(super) fn columns(
        &mut self,
        all: &[&String],
        capacity: usize,
        snapshot: &Snapshot,
    ) -> Vec<String> {
        let is_chosen =
            |name: &&String| self.nodes.as_ref().is_none_or(|(_, names)| names.contains(name));
        let chosen: Vec<_> = all.iter().copied().filter(is_chosen).collect();
        self.offset = self.offset.min(chosen.len().saturating_sub(capacity));

        // The nodes of a failure always have a column. Only the others scroll.
        let marks = snapshot.failures.iter().flat_map(|failure| &failure.marks);
        let failed: Vec<_> = marks.map(|mark| snapshot.node_name(mark.node)).collect();
        let (mut shown, others): (Vec<_>, Vec<_>) =
            (0..chosen.len()).partition(|index| failed.iter().any(|name| name == chosen[*index]));
        shown.extend(others.into_iter().skip(self.offset));
        shown.truncate(capacity);

        shown.sort();
        shown.into_iter().map(|index| chosen[index].clone()).collect()
    }

    /// Returns up to `most` message kinds for the pop-up, each with whether it is shown: the hidden
    /// ones and the most frequent ones. `messages` has the kind of each message.
    fn kinds(&self, messages: &[&str], most: usize) -> Vec<(String, bool)> {
        let mut counts: BTreeMap<&str, usize> =
            self.hidden_kinds.iter().map(|kind| (kind.as_str(), 0)).collect();
        for kind in messages {
            *counts.entry(kind).or_default() += 1;
        }

        let mut kinds: Vec<&str> = counts.keys().copied().collect();
        // A hidden kind must stay in the list, or nobody could show it again.
        kinds.sort_by_key(|kind| (!self.hides(kind), Reverse(counts[kind])));
        kinds.truncate(most);
        kinds.sort_by_key(|kind| (Reverse(counts[kind]), *kind));
        kinds.into_iter().map(|kind| (kind.to_owned(), !self.hides(kind))).collect()
    }

    /// Returns the pop-up for choosing which of a link's messages to show. `messages` has the kind
    /// of each message, hidden or not.
    pub(super) fn ask_about_link(&self, mut messages: Vec<&str>) -> PopUp {
        messages.retain(|kind| !DISCOVERY_KINDS.contains(kind));

        let mut fields = self.kinds(&messages, MAX_KINDS - 1);
        fields.push((DISCOVERY.to_owned(), !self.hides_discovery));
        fields.push((REPEATS.to_owned(), self.shows_repeats));
        PopUp::choices(
            "Show",
            "Discovery finds addresses. Repeats are folded into a run",
            fields.into_iter(),
        )
    }

    /// Returns the pop-up for choosing the diagram's nodes and message kinds. It lists the hidden
    /// kinds and the most frequent ones.
    pub(super) fn ask(&self, sequence: Option<&Sequence>, about_nodes: bool) -> PopUp {
        let messages = sequence
            .into_iter()
            .flat_map(|sequence| &sequence.rows)
            .filter_map(|row| row.entry.message());
        let messages: Vec<&str> = messages.map(|message| message.kind.as_str()).collect();
        let mut fields = self.kinds(&messages, MAX_KINDS);
        fields.push((REPEATS.to_owned(), self.shows_repeats));
        if sequence.is_none() {
            return PopUp::choices(
                "Show",
                "Repeats are the messages that are folded into a run",
                fields.into_iter(),
            );
        }

        let help = "Nodes such as n0,n4..n7. A repeat is a message that says nothing new";
        let nodes = self.nodes.as_ref().map_or(ALL, |(text, _)| text);
        let mut popup = PopUp::choices("Show", help, fields.into_iter()).with_text(NODES, nodes);
        popup.selected = if about_nodes { popup.fields.len() - 1 } else { 0 };
        popup
    }

    /// Applies the nodes and kinds of messages that the user chose in the diagram's pop-up.
    ///
    /// # Errors
    /// Returns a message for the user if a named node is not among `all`.
    pub(super) fn apply(&mut self, popup: &PopUp, all: &[&String]) -> Result<(), String> {
        let text = popup.text(NODES);
        let mut names = Vec::new();
        for part in text.split(',').filter(|part| !part.is_empty() && text != ALL) {
            let (first, last) =
                parse_node_range(part, |name| all.iter().position(|known| *known == name))
                    .map_err(|name| {
                        format!("there is no node {name}: write names with commas, or {ALL}")
                    })?
                    .into_inner();
            names.extend(all[first.min(last)..=first.max(last)].iter().copied().cloned());
        }
        self.nodes = (!names.is_empty()).then(|| (text.to_owned(), names));
        self.offset = 0;

        // Two of the pop-up's toggles aren't kinds of messages, so take them out again.
        self.hidden_kinds = popup.hidden().map(str::to_owned).collect();
        self.shows_repeats = !self.hidden_kinds.remove(REPEATS);
        self.hides_discovery = self.hidden_kinds.remove(DISCOVERY);
        Ok(())
    }
}
