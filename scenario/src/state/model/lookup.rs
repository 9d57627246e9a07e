//! Lookups in a snapshot.

use super::{
    BlockPlace, ChainBlock, FaultKind, FaultLine, LinkEnd, NodeSnapshot, ObservedPayment,
    ObservedReorg, PaymentStatus, Peer, RelayKind, RelayTrace, Snapshot, SyncPhase, Totals,
};
use crate::preset::AttackKind;
use crate::preset::Scene;
use crate::state::limits::PAYMENTS;
use crate::state::model::Viewpoint;
use crate::values::format;
use rumormill_node::chain::{AccountId, ChainSpec, Mempool, NodeId};
use rumormill_node::proto::Failure;
use rumormill_node::util::id_prefix;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::iter::successors;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

/// A fork: a situation in which nodes follow different branches of the chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fork {
    pub branches: usize,
    /// The height of the last block that the branches of the fork have in common.
    pub since: u64,
}

impl Snapshot {
    /// Returns the total work of a branch, from `tip` down to the last block that all nodes have,
    /// or `None` if it is unknown.
    pub fn branch_work(&self, tip: &ChainBlock) -> Option<u64> {
        let blocks = successors(Some(tip), |block| self.chain.get(block.parent?))
            .take_while(|block| block.place != BlockPlace::Shared);
        total_work(blocks)
    }

    /// The messages between a node and the peer with this id or address, if they are known.
    pub fn conversation(&self, node: u32, peer: &str) -> Option<&Arc<super::Conversation>> {
        self.conversations
            .iter()
            .find(|conversation| conversation.node == node && conversation.peer == peer)
    }

    /// Returns whether a node's user has taken it offline. Its own dashboard knows that from the
    /// fault, and a watcher from the node's next report.
    pub fn is_offline(&self, node: &NodeSnapshot) -> bool {
        match self.viewpoint() {
            Viewpoint::OwnNode => {
                self.faults.iter().any(|fault| fault.kind == FaultKind::Partition)
            }
            _ => node.is_offline,
        }
    }

    /// This snapshot, and those of the [other networks](Self::other_networks).
    pub fn networks(&self) -> impl Iterator<Item = &Self> {
        std::iter::once(self).chain(self.other_networks.iter().map(|other| &**other))
    }

    /// Returns the next free node index: one above the highest that a node has, or had before it
    /// was removed.
    pub fn next_index(&self) -> u32 {
        let highest = self.nodes.last().map(|node| node.index).max(self.last_removed);
        highest.map_or(0, |index| index.saturating_add(1))
    }

    /// Returns the position in `nodes` of the node with this index.
    pub fn position(&self, index: u32) -> Option<usize> {
        self.nodes.binary_search_by_key(&index, |node| node.index).ok()
    }

    pub fn node(&self, index: u32) -> Option<&NodeSnapshot> {
        self.position(index).map(|position| &self.nodes[position])
    }

    pub fn node_name(&self, index: u32) -> Cow<'_, str> {
        self.node(index)
            .map_or_else(|| format!("n{index}").into(), |node| node.name.as_str().into())
    }

    /// Returns the latest explanatory note of a demo or lesson, with its time.
    pub fn note(&self) -> Option<(Duration, &str)> {
        let last = self
            .story
            .iter()
            .rev()
            .find_map(|moment| Some((moment.at, moment.scene.note.as_deref()?)));
        last.filter(|(_, note)| !note.is_empty())
    }

    /// Returns the story's latest scene that opens a view or sets the panels of the stage.
    pub fn latest_screen_change(&self) -> Option<&Scene> {
        let mut scenes = self.story.iter().map(|moment| &moment.scene);
        scenes.rfind(|scene| scene.view.is_some() || !scene.stage.is_empty())
    }

    /// Returns how many steps of a demo or lesson have been told, and how many it has. Returns
    /// `None` for any other run.
    pub fn steps(&self) -> Option<(u32, u32)> {
        let stage = self.stage.as_ref().filter(|stage| stage.has_steps());
        self.view_steps.or(stage.map(|stage| stage.steps))
    }

    /// Returns whether a demo or lesson has a step that is still to come.
    pub fn has_steps_left(&self) -> bool {
        match self.view_steps {
            Some((told, total)) => told < total,
            None => self.stage.as_ref().is_some_and(|stage| stage.has_steps() && !stage.is_over()),
        }
    }

    /// Returns whether the run is paused because a scene of a demo or lesson paused it, and not
    /// because the user did so later.
    pub fn waits_for_reader(&self) -> bool {
        /// The longest delay between a scene of a demo or lesson and the pause that the scene
        /// causes.
        const PAUSE_DELAY: Duration = Duration::from_millis(500);
        let Some(moment) = self.story.last() else { return false };
        // A note without `pause` waits too if a presenter has asked for it.
        let can_pause = moment.scene.pause || moment.scene.note.is_some();
        can_pause
            && self.clock.mode == super::ClockMode::Paused
            && self.clock.elapsed.saturating_sub(moment.at) < PAUSE_DELAY
    }

    /// The name of the node that an account belongs to, `faucet`, or else the short id of the
    /// account.
    pub fn account_name(&self, account: &AccountId) -> Cow<'_, str> {
        static FAUCET: LazyLock<AccountId> = LazyLock::new(|| ChainSpec::lab_faucet().account_id());
        if *account == *FAUCET {
            return "faucet".into();
        }

        match self.name_of_id(&NodeId(account.0).to_string()) {
            Some(name) => name.into(),
            None => account.short().into(),
        }
    }

    /// Looks up the name for a node id. It searches the observed nodes, the other students' nodes
    /// of a class, the connected peers and the absent peers, in that order.
    fn name_of_id(&self, id: &str) -> Option<&str> {
        if let Some(node) = self.nodes.iter().find(|node| node.id == id) {
            return Some(&node.name);
        }
        if let Some((name, _)) = self.others.iter().find(|(_, other)| other == id) {
            return Some(name);
        }

        let mut peers = self.nodes.iter().flat_map(|node| &node.peers);
        if let Some(peer) = peers.find(|peer| peer.id == id) {
            return Some(&peer.name);
        }

        let mut absent = self.nodes.iter().flat_map(|node| &node.absent_peers);
        absent.find(|peer| peer.id.as_deref() == Some(id)).map(|peer| peer.name.as_str())
    }

    /// Returns a payment's confirmations: the number of blocks from its own to the tip of the node
    /// that reported it, or 0 if it is in no block.
    pub fn confirmations(&self, payment: &ObservedPayment) -> u64 {
        let PaymentStatus::Confirmed { height, .. } = payment.status else { return 0 };
        self.node(payment.node).map_or(height, |node| node.height).saturating_sub(height) + 1
    }

    /// Returns the payments that have the same payer and nonce as `payment`, including itself,
    /// oldest first. A chain can contain only one of them.
    pub fn versions(&self, payment: &ObservedPayment) -> Vec<&ObservedPayment> {
        let has_nonce = |other: &&ObservedPayment| {
            (other.transfer.from, other.transfer.nonce)
                == (payment.transfer.from, payment.transfer.nonce)
        };
        self.payments.iter().rev().map(|other| &**other).filter(has_nonce).collect()
    }

    /// The number of waiting payments that [`payments`](Self::payments) has no room for.
    pub fn unlisted_waiting(&self) -> u64 {
        // A list that was never full has evicted nothing. It is also more recent than the total,
        // which comes from a mempool, so a difference would mislead.
        if self.payments.len() < PAYMENTS {
            return 0;
        }
        let listed = self.payments.iter().filter(|payment| payment.status.is_waiting()).count();
        self.waiting_payments.unwrap_or(0).saturating_sub(listed as u64)
    }

    /// The lowest fee that replaces all versions of a payment.
    pub fn replacement_fee(&self, payment: &ObservedPayment) -> u64 {
        Mempool::replacement_fee(
            self.versions(payment).iter().map(|version| version.transfer.fee).fold(0, u64::max),
        )
    }

    /// Indexes of the nodes that a node is linked with.
    pub fn linked_nodes(&self, node: u32) -> BTreeSet<u32> {
        let ends = self.links.iter().filter_map(|link| match link.to {
            LinkEnd::Node(to) if link.from == node => Some(to),
            LinkEnd::Node(to) if to == node => Some(link.from),
            _ => None,
        });
        ends.collect()
    }

    /// Whether one of two nodes has banned the other. They may still have a connection, for the
    /// moment that it takes to refuse it.
    pub(crate) fn has_ban_between(&self, one: u32, other: u32) -> bool {
        let Some((one, other)) = self.node(one).zip(self.node(other)) else { return false };
        one.bans.iter().any(|ban| ban.id == other.id)
            || other.bans.iter().any(|ban| ban.id == one.id)
    }

    /// Whether a fault cuts a link of a node.
    pub(crate) fn has_cut_link(&self, node: u32) -> bool {
        self.links
            .iter()
            .any(|link| link.cut && (link.from == node || link.to == LinkEnd::Node(node)))
    }

    /// The nodes whose links are all cut by faults.
    pub(crate) fn cut_off_nodes(&self) -> BTreeSet<u32> {
        let ends = |is_cut: bool| {
            self.links.iter().filter(move |link| link.cut == is_cut).flat_map(|link| {
                match link.to {
                    LinkEnd::Node(to) => vec![link.from, to],
                    LinkEnd::ExternalPeer(_) => vec![link.from],
                }
            })
        };
        let mut nodes: BTreeSet<u32> = ends(true).collect();
        if !nodes.is_empty() {
            let connected: BTreeSet<u32> = ends(false).collect();
            nodes.retain(|node| !connected.contains(node));
        }
        nodes
    }

    /// The number of a node's peers that misbehave.
    pub fn adversary_peers(&self, node: &NodeSnapshot) -> usize {
        let nodes = node.peers.iter().filter_map(|peer| self.node(peer.node?));
        nodes.filter(|node| node.adversary.is_some()).count()
    }

    /// The reorg that a row of [`Snapshot::relays`] stands for.
    pub fn reorg_of(&self, relay: &RelayTrace) -> Option<&Arc<ObservedReorg>> {
        if relay.kind != RelayKind::Reorg {
            return None;
        }
        self.reorgs.iter().find(|reorg| reorg.key() == (relay.at, relay.id.as_str()))
    }

    /// The latest fault of a kind that affects a node.
    pub fn active_fault(&self, kind: FaultKind, node: u32) -> Option<&FaultLine> {
        self.faults.iter().rev().find(|fault| fault.kind == kind && fault.nodes.contains(&node))
    }
}

/// Counts some blocks, including the unlisted [`earlier`](ChainBlock::earlier) ones that they stand
/// for.
pub fn total_blocks<'a>(blocks: impl IntoIterator<Item = &'a ChainBlock>) -> u64 {
    blocks.into_iter().map(ChainBlock::span).fold(0, u64::saturating_add)
}

/// Sums the work of some blocks, including the unlisted [`earlier`](ChainBlock::earlier) ones that
/// they stand for. Returns `None` if any of it is unknown.
pub fn total_work<'a>(blocks: impl IntoIterator<Item = &'a ChainBlock>) -> Option<u64> {
    let mut sum = 0_u64;
    for block in blocks {
        if block.difficulty == 0 {
            return None;
        }
        let earlier = block.earlier.map_or(Some(0), |earlier| earlier.work)?;
        sum = sum.saturating_add(block.difficulty).saturating_add(earlier);
    }
    Some(sum)
}

impl RelayTrace {
    /// Returns the number of copies of the message that arrived after the first one.
    pub fn duplicates(&self) -> u64 {
        self.duplicates
    }

    /// Returns whether this entry traces the propagation of `block`.
    pub fn is_of(&self, block: &ChainBlock) -> bool {
        self.key == Some(id_prefix(&block.hashes.0.0))
    }
}

impl Totals {
    pub fn subtract(&mut self, other: &Self) {
        self.reorgs = self.reorgs.saturating_sub(other.reorgs);
        self.combined_reorgs = self.combined_reorgs.saturating_sub(other.combined_reorgs);
        self.bytes_in = self.bytes_in.saturating_sub(other.bytes_in);
        self.bytes_out = self.bytes_out.saturating_sub(other.bytes_out);
        self.messages_in = self.messages_in.saturating_sub(other.messages_in);
        self.duplicates = self.duplicates.saturating_sub(other.duplicates);
        self.drops = self.drops.saturating_sub(other.drops);
    }
}

impl NodeSnapshot {
    /// Returns the node's address, or its name in a simulation, where nodes have no address.
    pub fn address_or_name(&self) -> &str {
        if self.address.is_empty() { &self.name } else { &self.address }
    }

    /// Returns the name that scripts get for the node: its own, or else its [default
    /// name](crate::state::default_name). The port isn't used as a name here, because it can
    /// change.
    pub fn stable_name(&self) -> &str {
        if self.is_unnamed { format::short_id(&self.id) } else { &self.name }
    }

    /// Returns the number of bans that the node has imposed, listed or not.
    pub fn ban_count(&self) -> u64 {
        self.unlisted_bans.saturating_add(self.bans.len() as u64)
    }

    /// Returns whether the node's name is just its index in the cluster, like `n3`.
    pub fn is_numbered(&self) -> bool {
        self.name == format!("n{}", self.index)
    }

    /// Returns whether the node is an adversary that attempts a double spend.
    pub fn spends_twice(&self) -> bool {
        self.adversary.as_deref() == Some(AttackKind::DOUBLE_SPEND)
    }

    /// Returns whether the node is an adversary that keeps blocks secret.
    pub fn hides_blocks(&self) -> bool {
        self.adversary.as_deref().is_some_and(AttackKind::hides_blocks)
    }

    pub fn is_running(&self) -> bool {
        self.state.is_running()
    }

    /// Returns why the node's sync can't continue, and what helps, if its peers have pruned the
    /// blocks that it needs.
    pub fn sync_failure(&self) -> Option<&str> {
        // The failure holds only while the node asks for blocks. Downloading a newer snapshot
        // instead is progress.
        if self.sync.phase != SyncPhase::Blocks {
            return None;
        }
        let (_, error) = self.failures.iter().find(|(part, _)| part == Failure::SYNC)?;
        Some(error)
    }

    /// Returns the node's current traffic in bytes per second, in and out.
    pub fn rate(&self) -> (u64, u64) {
        self.traffic.last().map_or((0, 0), |sample| (sample.bytes_in, sample.bytes_out))
    }

    pub fn peer(&self, connection: u64) -> Option<&Peer> {
        self.peers.iter().find(|peer| peer.connection == connection)
    }
}
