//! Decides what matters most about a node, and how the pages show that.

use super::RenderContext;
use super::complaints::Charge;
use ratatui::style::Style;
use rumormill_scenario::state::diagnosis;
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, FaultKind, Node, NodeState, RunKind, Snapshot, SyncStatus};
use std::time::Duration;

/// What a page shows as the state of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Condition<'a> {
    State(NodeState),
    /// A watched node has shut down in order.
    Stopped,
    /// A watched node does not answer.
    Silent,
    Paused,
    NoPeers,
    /// Faults cut all its links.
    CutOff,
    /// All its peers are adversaries.
    Eclipsed,
    /// Its download makes no progress.
    Stalled,
    /// It cannot follow its peers.
    Stuck,
    /// How it misbehaves.
    Adversary(&'a str),
    Branch(u8),
    /// What its peers hold against it.
    Charged(Charge),
}

impl Condition<'_> {
    /// Whether a table that is too small shows the node before the others.
    pub(crate) const fn is_trouble(self) -> bool {
        match self {
            Self::State(state) => matches!(state, NodeState::Lagging | NodeState::Down),
            Self::Stopped | Self::Adversary(_) | Self::Branch(_) => false,
            _ => true,
        }
    }
}

pub(crate) const fn state_word(state: NodeState, snapshot: &Snapshot) -> &'static str {
    match state {
        NodeState::Ok if snapshot.is_chainless => "running",
        NodeState::Ok => "in sync",
        NodeState::Lagging => "behind",
        // It may well run, but has not answered the watcher yet.
        NodeState::Starting if matches!(snapshot.kind, RunKind::Watch) => "connecting",
        NodeState::Starting => "to start",
        _ => state.into_str(),
    }
}

/// `branch A`
fn branch_name(branch: u8) -> &'static str {
    const NAMES: [&str; 6] = ["branch A", "branch B", "branch C", "branch D", "branch E", "branch F"];
    NAMES.get(usize::from(branch)).copied().unwrap_or("branch *")
}

impl RenderContext<'_> {
    /// Symbol, word and style of a state.
    pub(crate) const fn state(&self, state: NodeState) -> (&'static str, &'static str, Style) {
        let (symbol, style) = match state {
            NodeState::Starting => (self.glyphs.starting, self.theme.label),
            NodeState::Ok => (self.glyphs.ok, self.theme.ok),
            NodeState::Syncing => (self.glyphs.syncing, self.theme.busy),
            NodeState::Lagging => (self.glyphs.lagging, self.theme.warn),
            NodeState::Down => (self.glyphs.down, self.theme.bad),
        };
        (symbol, state_word(state, self.snapshot), style)
    }

    /// What matters most about a node.
    pub(crate) fn condition<'a>(&self, node: &'a Node) -> Condition<'a> {
        let charge = self.ui.summary.complaints.charge(node);
        match &node.adversary {
            _ if node.is_silent => Condition::Silent,
            _ if node.has_stopped_cleanly => Condition::Stopped,
            _ if node.state == NodeState::Down => Condition::State(node.state),
            _ if node.is_paused => Condition::Paused,
            Some(behavior) => Condition::Adversary(behavior),
            None if self.ui.summary.cut_off.contains(&node.index) => Condition::CutOff,
            None if charge == Some(Charge::Banned) => Condition::Charged(Charge::Banned),
            None if !node.peers.is_empty() && self.snapshot.adversary_peers(node) == node.peers.len() => Condition::Eclipsed,
            None if node.sync_status() == SyncStatus::Stalled => Condition::Stalled,
            None if node.sync_status() == SyncStatus::CannotFollow => Condition::Stuck,
            None if node.state != NodeState::Ok => Condition::State(node.state),
            None if diagnosis::has_no_peers(self.snapshot, node) => Condition::NoPeers,
            None => match node.branch {
                Some(branch) if self.ui.summary.has_fork => Condition::Branch(branch),
                _ => charge.map_or(Condition::State(node.state), Condition::Charged),
            },
        }
    }

    /// Symbol, word and style of a condition.
    pub(crate) fn describe<'a>(&self, condition: Condition<'a>) -> (&'static str, &'a str, Style) {
        match condition {
            Condition::State(state) => self.state(state),
            Condition::Stopped => (self.glyphs.external_peer, "stopped", self.theme.label),
            Condition::Charged(Charge::Flooding) => (self.glyphs.lagging, "flooding", self.theme.warn),
            Condition::Charged(Charge::Banned) => (self.glyphs.adversary, "banned", self.theme.bad),
            Condition::Charged(Charge::Penalized) => (self.glyphs.lagging, "penalized", self.theme.warn),
            Condition::Silent => (self.glyphs.lagging, "no answer", self.theme.warn),
            Condition::Paused => (self.glyphs.paused, "paused", self.theme.warn),
            Condition::NoPeers => (self.glyphs.lagging, "no peers", self.theme.warn),
            Condition::CutOff => (self.glyphs.lagging, "cut off", self.theme.warn),
            Condition::Eclipsed => (self.glyphs.lagging, "eclipsed", self.theme.warn),
            Condition::Stalled => (self.glyphs.lagging, "stalled", self.theme.warn),
            Condition::Stuck => (self.glyphs.lagging, "stuck", self.theme.warn),
            Condition::Adversary(behavior) => (self.glyphs.adversary, behavior, self.theme.bad),
            Condition::Branch(branch) => (self.glyphs.ok, branch_name(branch), self.theme.branch(branch).1),
        }
    }

    /// The symbol of a node, which has its color while all is well, and also shows who is behind a router.
    pub(crate) fn node_symbol(&self, node: &Node) -> (&'static str, Style) {
        let condition = self.condition(node);
        let (symbol, _, style) = self.describe(condition);
        let has_color = condition == Condition::State(NodeState::Ok) && self.name_style(&node.name) != self.theme.text;
        let is_behind_router = symbol == self.glyphs.ok && node.reachability.is_behind_router();
        (if is_behind_router { self.glyphs.router } else { symbol }, if has_color { self.name_style(&node.name) } else { style })
    }

    pub(crate) fn node_state<'a>(&self, node: &'a Node) -> (&'static str, &'a str, Style) {
        self.describe(self.condition(node))
    }

    /// The condition of a node, and the word that explains it.
    pub(crate) fn explained_state(&self, node: &Node) -> (String, &'static str) {
        let condition = self.condition(node);
        let explained = match condition {
            Condition::State(state) => state.into_str(),
            Condition::Stopped => "stopped",
            Condition::Charged(Charge::Banned) => "ban",
            Condition::Charged(Charge::Flooding) => "flooding",
            Condition::Charged(Charge::Penalized) => "penalized",
            Condition::Silent => "no answer",
            Condition::Paused => "paused",
            Condition::NoPeers => "no peers",
            Condition::CutOff => "cut off",
            Condition::Eclipsed => "eclipse",
            Condition::Stalled => "stalled",
            Condition::Stuck => "stuck",
            Condition::Adversary(_) => "adversary",
            Condition::Branch(_) => "branch",
        };
        (format!("{} {}", node.name, self.describe(condition).1), explained)
    }

    /// When the node entered the state that [`Self::condition`] returns.
    pub(crate) fn state_since(&self, node: &Node) -> Duration {
        if let Some(fault) = self.snapshot.active_fault(FaultKind::Pause, node.index).filter(|_| node.is_paused) {
            return fault.since;
        }
        match self.condition(node) {
            Condition::NoPeers => return node.alone_since.max(node.state_since),
            Condition::CutOff => {
                let fault = self.snapshot.faults.iter().rev().find(|fault| fault.nodes.contains(&node.index));
                return fault.map_or(node.state_since, |fault| fault.since);
            }
            _ => {}
        }
        // It is on a branch since the first block there.
        let is_on_branch = |block: &&ChainBlock| node.branch.is_some_and(|branch| block.place == BlockPlace::Branch(branch));
        let first = self.snapshot.chain.iter().find(is_on_branch).filter(|_| node.state == NodeState::Ok);
        first.map_or(node.state_since, |block| {
            block.earlier.and_then(|earlier| earlier.at).unwrap_or(block.at).max(node.state_since)
        })
    }
}
