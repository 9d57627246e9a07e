//! State shared by all views (the snapshot, the location and the selection), and what panels need
//! to draw.

pub(crate) mod action_tracker;
mod condition;
mod density;
pub(crate) mod impairments;
pub(crate) mod input_line;
pub(crate) mod location;
mod networks;
pub(crate) mod new_problems;
pub(crate) mod observed_link;
pub(crate) mod pacing;
pub(crate) mod peer_rows;
pub(crate) mod poster;
mod render_context;
mod reserved_rows;
mod retarget;
pub(crate) mod spotlight;
pub(crate) mod spread;
pub(crate) mod time_zone;
mod tints;

pub(crate) use condition::{known_text, word};
pub(crate) use render_context::{DrawnFrame, Hit, RenderContext};
pub(crate) use rumormill_scenario::state::diagnosis::Condition;

use crate::keys::{Action, InputMode, KeyContext};
use crate::view_id::{Panel, ViewId};
use action_tracker::{ActionTracker, latest_view};
use density::Density;
use impairments::Impairments;
use location::{Location, Screen, Visit};
use networks::Networks;
use new_problems::has_new_problem;
use observed_link::ObservedLink;
use peer_rows::PeerRow;
use reserved_rows::ReservedRows;
use retarget::Retarget;
use rumormill_scenario::preset::Stage;
use rumormill_scenario::state::control::{
    Answer, HostCommand, NodeRequest, RunRequest, UndoTarget, Undoable,
};
use rumormill_scenario::state::model::{
    ChainBlock, FaultKind, MessageCount, NodeSnapshot, ObservedPayment, RelayKind, RelayTrace,
    Sequence, Snapshot, Totals, Viewpoint,
};
use spread::Spread;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use time_zone::TimeZone;
use tints::Tints;

/// The maximum number of former peers for which the peer table grows.
const ROOM_FOR_FORMER_PEERS: usize = 4;

#[derive(Default)]
pub(crate) struct UiState {
    pub snapshot: Arc<Snapshot>,
    /// The most recently received snapshot, unmodified: it includes all networks, and its counters
    /// ignore the user's reset.
    latest: Arc<Snapshot>,
    pub summary: Summary,
    pub location: Location,
    /// The index of the selected node. The selection persists across screens, as does the selected
    /// peer.
    pub node: u32,
    /// The [key](PeerRow::key) of the selected node's selected peer.
    pub peer: Option<String>,
    pub spread: Spread,
    pub changes: UserChanges,
    pub tints: Tints,
    /// The number of nodes that the run began with. The network's layout and the node colors are
    /// based on it, so that adding a node doesn't change the others.
    pub planned: usize,
    pub density: Density,
    pub node_room: ReservedRows,
    /// The rows reserved for the peer table. They suit the node with the most peers, so that going
    /// from node to node moves no panel.
    pub peer_room: ReservedRows,
    pub networks: Networks,
    pub time_zone: TimeZone,
    pub switching: Switching,
    /// The totals and the message counts at the time when the user reset the counters. They are
    /// subtracted from later ones.
    counted_before: Option<(Totals, Vec<MessageCount>)>,
}

/// Whether the user can leave the run for another preset.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Switching {
    /// The host program doesn't run a cluster, so the preset picker isn't offered.
    #[default]
    Unsupported,
    Allowed,
    /// The user can't switch presets, and is told this reason.
    Refused(&'static str),
    /// No run has started yet, so the dashboard opens with the preset picker.
    BeforeFirstRun,
}

/// The state that tracks what the user has done to the run, and its effects.
#[derive(Default)]
pub(crate) struct UserChanges {
    pub tracker: ActionTracker,
    pub retarget: Retarget,
    pub impairments: Impairments,
    /// Whether the user has sent a change that the host hasn't answered yet, so that the screen is
    /// out of date.
    awaits_answer: bool,
    /// Whether the user has changed the run in any way other than adding a peer, and so no longer
    /// needs a tip on what to try.
    pub has_acted: bool,
}

/// Identifies a message from snapshot to snapshot: by its id, or else by its path and note.
pub(crate) type RelayKey = (Duration, RelayKind, String, Vec<String>, String);

pub(crate) fn relay_key(relay: &RelayTrace) -> RelayKey {
    // A message with an id is identified without its path, which grows as it spreads.
    let (path, note) = if relay.id.is_empty() {
        (relay.path.clone(), relay.note.clone())
    } else {
        Default::default()
    };
    (relay.at, relay.kind, relay.id.clone(), path, note)
}

/// Values derived from a snapshot, computed once instead of for each frame.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    /// For each node, the mean reputation that its peers give it.
    pub reputation: Vec<Option<f64>>,
    /// The snapshot's payments, by the [key](RelayTrace::key) of their relayed messages.
    pub payments: BTreeMap<u64, Arc<ObservedPayment>>,
    /// Whether the chain has a lasting fork, with branches that the next block won't resolve.
    pub has_fork: bool,
    /// The nodes of each side while the network is split.
    pub sides: Vec<Vec<u32>>,
}

/// Returns the mean reputation that each node has among its peers, or `None` if it has no peer.
fn mean_reputations(snapshot: &Snapshot) -> Vec<Option<f64>> {
    let mut totals = vec![(0.0, 0_u32); snapshot.nodes.len()];
    for peer in snapshot.nodes.iter().flat_map(|node| &node.peers) {
        if let Some(position) = peer.node.and_then(|index| snapshot.position(index)) {
            let (sum, count) = &mut totals[position];
            *sum += peer.reputation;
            *count += 1;
        }
    }

    // While a fault makes a node misbehave, count its former peers too: its reputation is of most
    // interest once they have dropped it.
    for (node, total) in snapshot.nodes.iter().zip(&mut totals) {
        if snapshot.active_fault(FaultKind::Other, node.index).is_some() {
            let views = snapshot.nodes.iter().filter_map(|judge| latest_view(judge, node));
            *total = views.fold((0.0, 0), |(sum, count), peer| (sum + peer.reputation, count + 1));
        }
    }

    totals.into_iter().map(|(sum, count)| (count > 0).then(|| sum / f64::from(count))).collect()
}

impl Summary {
    fn new(snapshot: &Snapshot) -> Self {
        let payments = snapshot.payments.iter().map(|payment| (payment.key(), Arc::clone(payment)));
        Self {
            reputation: mean_reputations(snapshot),
            payments: payments.collect(),
            has_fork: snapshot.fork().is_some(),
            sides: snapshot.nodes_of_parts(),
        }
    }
}

impl UiState {
    /// Returns the word, `invalid` or `stale`, for a block that is on no main chain.
    pub(crate) fn stale_or_invalid(&self, block: &ChainBlock) -> &'static str {
        if self.snapshot.flaws.contains_key(&block.hashes.0) { "invalid" } else { "stale" }
    }

    /// Returns the name that a rumor claims as its sender, or `None` if the message is not a rumor.
    pub(crate) fn rumor_sender(&self, relay: &RelayTrace) -> Option<&str> {
        self.snapshot.rumor_senders.get(&relay.key?).map(String::as_str)
    }

    pub(crate) fn new(time_zone: TimeZone) -> Self {
        Self { time_zone, ..Self::default() }
    }

    /// Resets the displayed message counters to zero.
    pub(crate) fn reset_counters(&mut self) {
        let shown = self.networks.update(&self.latest);
        self.counted_before = Some((shown.totals, shown.messages.clone()));
        self.show(Arc::clone(&self.latest));
    }

    /// Shows another snapshot and keeps the selection as far as possible.
    pub(crate) fn show(&mut self, latest: Arc<Snapshot>) {
        let mut snapshot = self.networks.update(&latest);
        self.latest = latest;
        if let Some((totals, messages)) = &self.counted_before {
            subtract_counters(Arc::make_mut(&mut snapshot), totals, messages);
        }
        self.summary = Summary::new(&snapshot);
        let now = snapshot.clock.elapsed;

        // Follow the effects of the user's changes, and choose what to animate.
        self.changes.tracker.follow(&snapshot, has_new_problem(&self.snapshot, &snapshot));
        self.changes.retarget.update(&snapshot);
        self.changes.impairments.update(&snapshot);
        self.spread.catch_up_with_note(&snapshot);
        self.spread.prefer(self.changes.tracker.yours(now).next_back());

        // Update what keeps the layout and the colors steady. Watched nodes follow no plan, so all
        // that have been found count as planned.
        if self.planned == 0 || snapshot.viewpoint().is_watching() {
            self.planned = snapshot.nodes.len();
        }
        self.density.update(&snapshot);
        let most_peers = snapshot.nodes.iter().map(listed_peers).max().unwrap_or(0);
        self.node_room.update(snapshot.nodes.len(), now);
        self.peer_room.update(most_peers, now);
        self.tints.update(&snapshot, self.planned);

        // Move the selection off anything that is gone.
        self.location.follow(&snapshot);
        self.snapshot = snapshot;
        if self.snapshot.node(self.node).is_none() {
            self.node = self.snapshot.nodes.first().map_or(0, |node| node.index);
            self.location.deselect_links();
        }
        self.keep_a_peer_selected();
    }

    pub(crate) fn viewpoint(&self) -> Viewpoint {
        self.snapshot.viewpoint()
    }

    /// Returns the node of a single-node dashboard, or `None` if the dashboard shows several.
    pub(crate) fn single_node(&self) -> Option<&NodeSnapshot> {
        if self.viewpoint().is_single() { self.snapshot.nodes.first() } else { None }
    }

    pub(crate) fn key_context(&self) -> KeyContext {
        KeyContext::new(&self.snapshot)
    }

    /// Records that a command has been sent, so that its effect on the network can be tracked.
    pub(crate) fn await_outcome(&mut self, command: &HostCommand) {
        if command.changes_network() {
            // Track the difficulty only in a cluster, because no other host knows all miners.
            if self.snapshot.viewpoint() == Viewpoint::Cluster {
                self.changes.retarget.prepare(&self.snapshot);
            }
            self.changes.awaits_answer = true;
            let gets_peer = matches!(
                command,
                HostCommand::Node(_, NodeRequest::Connect { .. })
                    | HostCommand::Run(RunRequest::AddNode { .. })
            );
            self.changes.has_acted |= !gets_peer;
        }
    }

    pub(crate) fn on_answer(&mut self, answer: &Answer) {
        self.changes.awaits_answer = false;
        self.changes.tracker.on_answer(answer);
    }

    /// Returns the fault or change that the screen offers to undo next.
    pub(crate) fn next_undo(&self) -> Option<Undoable> {
        self.snapshot
            .host_status
            .next_undo
            .clone()
            .or_else(|| self.snapshot.faults.last().map(Undoable::from))
    }

    /// Returns the command that reverts the change for which the screen offers an undo. If the host
    /// hasn't answered a newer command yet, the returned command reverts that one instead.
    pub(crate) fn undo_command(&self) -> HostCommand {
        if self.changes.awaits_answer {
            return HostCommand::Undo(UndoTarget::Latest(None));
        }
        HostCommand::Undo(UndoTarget::Latest(self.next_undo().and_then(|offered| offered.id)))
    }

    /// Resets the propagation animation and the record of the user's changes, because another run
    /// has started or a replay has gone back in time.
    pub(crate) fn start_over(&mut self) {
        self.spread = Spread::default();
        self.changes = UserChanges::default();
    }

    /// Shows the next of the watched networks. Returns false if there is only one.
    pub(crate) fn next_network(&mut self) -> bool {
        if !self.networks.choose_next(&self.snapshot) {
            return false;
        }
        self.counted_before = None;
        self.location.forget_network();
        self.density = Density::default();
        self.node_room = ReservedRows::default();
        self.peer_room = ReservedRows::default();
        self.show(Arc::clone(&self.latest));
        true
    }

    /// Keeps the selected peer as long as it has a row. Otherwise selects the first peer in
    /// trouble, or else the first that is connected.
    fn keep_a_peer_selected(&mut self) {
        let Some(node) = self.snapshot.node(self.node) else { return };
        let rows = PeerRow::all(node);
        let is_selected = |row: &&PeerRow<'_>| {
            self.peer.as_deref().is_some_and(|key| row.key() == key || row.address() == Some(key))
        };
        let in_trouble = || rows.iter().find(|row| row.standing(&self.snapshot, node).is_trouble());
        let connected = || rows.iter().find(|row| row.connected().is_some());
        self.peer = rows
            .iter()
            .find(is_selected)
            .or_else(in_trouble)
            .or_else(connected)
            .map(|row| row.key().to_owned());
    }

    /// Selects the peer on a connection of the selected node.
    pub(crate) fn select_connection(&mut self, connection: u64) {
        if let Some(peer) = self.snapshot.node(self.node).and_then(|node| node.peer(connection)) {
            self.peer = Some(peer.id.clone());
        }
    }

    /// Returns the top entry of the screen stack: the open screen, its focused panel and its marked
    /// nodes.
    pub(crate) const fn here(&self) -> &Visit {
        self.location.here()
    }

    pub(crate) const fn here_mut(&mut self) -> &mut Visit {
        self.location.here_mut()
    }

    pub(crate) const fn screen(&self) -> &Screen {
        &self.here().screen
    }

    pub(crate) const fn view(&self) -> ViewId {
        self.screen().view()
    }

    pub(crate) const fn focus(&self) -> Panel {
        self.here().focus
    }

    pub(crate) const fn set_focus(&mut self, panel: Panel) {
        self.here_mut().focus = panel;
    }

    /// Returns the stage (the presentation screen of a demo or lesson), while it is shown in place
    /// of the views.
    pub(crate) fn stage(&self) -> Option<&Stage> {
        match self.screen() {
            Screen::Stage => self.snapshot.stage.as_deref(),
            _ => None,
        }
    }

    /// Returns whether the run has a story whose notes the user can step through.
    pub(crate) fn has_steps(&self) -> bool {
        self.snapshot.slide > 0 || self.snapshot.steps().is_some()
    }

    /// Returns the input mode of the open screen, which decides which keys work.
    pub(crate) fn screen_mode(&self) -> InputMode {
        if self.stage().is_some() { InputMode::Stage } else { InputMode::View(self.view()) }
    }

    /// Returns the link whose messages are on the screen, if any.
    pub(crate) const fn observed_link(&self) -> Option<&ObservedLink> {
        match self.screen() {
            Screen::Conversation(link) => Some(link),
            _ => None,
        }
    }

    /// Returns the sequence diagram of the run's custom protocols, if it has any.
    pub(crate) fn sequence(&self) -> Option<&Sequence> {
        self.snapshot.sequence.as_ref()
    }

    /// Returns whether the open screen is the sequence diagram of custom protocols.
    pub(crate) fn shows_diagram(&self) -> bool {
        self.snapshot.sequence.is_some()
            && matches!(self.screen(), Screen::View(ViewId::Messages) | Screen::DiagramAt(_))
    }

    pub(crate) fn selected_node(&self) -> Option<&NodeSnapshot> {
        self.snapshot.node(self.node)
    }

    pub(crate) fn select_node(&mut self, index: u32) {
        if self.node != index {
            self.node = index;
            self.peer = None;
            self.location.deselect_links();
            self.keep_a_peer_selected();
        }
    }

    /// Returns the selected node, if the view is narrowed to that one.
    pub(crate) fn shown_node(&self) -> Option<u32> {
        self.here().one_node.then_some(self.node)
    }

    /// Handles the keys that choose a view's node: shows all nodes, narrows the view to the
    /// selected one, or steps to the previous or next.
    pub(crate) fn choose_node(&mut self, action: Action) {
        if action == Action::AllNodes {
            self.here_mut().one_node = false;
        } else if self.here().one_node {
            let nodes: Vec<u32> = self.snapshot.nodes.iter().map(|node| node.index).collect();
            self.step_node(&nodes, if action == Action::Left { -1 } else { 1 });
        } else {
            self.here_mut().one_node = true;
        }
    }

    /// Selects the node `by` positions away in a list.
    pub(crate) fn step_node(&mut self, nodes: &[u32], by: isize) {
        let position = nodes.iter().position(|node| *node == self.node).unwrap_or(0);
        if let Some(node) =
            nodes.get(position.saturating_add_signed(by).min(nodes.len().saturating_sub(1)))
        {
            self.select_node(*node);
        }
    }

    /// Selects the next link of the selected node; after the last one, all links.
    pub(crate) fn next_link(&mut self) {
        let linked = self.snapshot.linked_nodes(self.node);
        self.here_mut().link_to = match self.here().link_to {
            None => linked.first().copied(),
            Some(now) => linked.into_iter().find(|other| *other > now),
        };
    }

    pub(crate) fn toggle_mark(&mut self) {
        let marked = &mut self.location.here_mut().marked;
        if !marked.remove(&self.node) {
            marked.insert(self.node);
        }
    }
}

/// Subtracts the counts at the time of the user's reset from a snapshot's counters.
fn subtract_counters(snapshot: &mut Snapshot, totals: &Totals, messages: &[MessageCount]) {
    snapshot.totals.subtract(totals);
    for kind in &mut snapshot.messages {
        let Some(before) = messages.iter().find(|before| before.kind == kind.kind) else {
            continue;
        };
        kind.count = kind.count.saturating_sub(before.count);
        kind.bytes = kind.bytes.saturating_sub(before.bytes);
        kind.sent = kind.sent.saturating_sub(before.sent);
        kind.duplicates = kind.duplicates.saturating_sub(before.duplicates);
        for (reason, count) in &mut kind.dropped {
            *count = count.saturating_sub(before.dropped.get(reason).copied().unwrap_or(0));
        }
        kind.dropped.retain(|_, count| *count > 0);
    }
}

/// Returns the number of rows that a node's peer table should have room for. Addresses that the
/// node is merely dialing aren't counted, because they come and go too often.
fn listed_peers(node: &NodeSnapshot) -> usize {
    let former = node.absent_peers.iter().filter(|peer| peer.id.is_some()).count();
    node.peers.len() + former.max(node.bans.len()).min(ROOM_FOR_FORMER_PEERS)
}
