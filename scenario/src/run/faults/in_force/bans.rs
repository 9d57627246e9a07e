//! Keeps the entry of a ban only while the node's ban is the one that was requested, so that an
//! undo can't lift another.
//!
//! A node keeps its own bans, and anybody with RPC access can change them. So a ban is recognized
//! by when it ends:
//!
//! | The node reports | The entry |
//! |---|---|
//! | The first ban on request after the command | Learns when that ends |
//! | A ban on request with the same end, as after a restart | Stays |
//! | Any other ban of the peer, or the end of one | Goes |

use super::{Effect, Entry, InForce};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BanReason, Event};
use std::time::Duration;

/// The precision with which a node stores the end of a ban: whole seconds.
const STORED_PRECISION: Duration = Duration::from_secs(1);

/// The peer that a node has banned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::run::faults) enum BannedPeer {
    /// A node of the same cluster, by its index.
    Node(u32),
    Other(NodeId),
}

impl BannedPeer {
    fn of(id: NodeId, index: &dyn Fn(&NodeId) -> Option<u32>) -> Self {
        index(&id).map_or(Self::Other(id), Self::Node)
    }
}

impl InForce {
    /// Adds an undoable entry for a ban of a peer outside the cluster, which a node has just been
    /// told to set. Returns the change that was evicted to make room, if any.
    pub(in crate::run::faults) fn add_ban(
        &mut self,
        at: Duration,
        node: u32,
        peer: NodeId,
        text: &str,
    ) -> Option<Entry> {
        let peer = BannedPeer::Other(peer);
        self.drop_ban(node, peer);
        self.add_change(at, Effect::Ban { node, peer }, text.to_owned())
    }

    /// Drops the entry of a ban that the node is about to replace.
    pub(in crate::run::faults) fn drop_ban(&mut self, node: u32, peer: BannedPeer) {
        self.remove(&mut |entry| entry.banned_by(node) == Some(peer));
    }

    /// Drops the entries of the bans that have expired by `now`.
    pub(in crate::run::faults) fn drop_expired_bans(&mut self, now: Duration) {
        self.remove(&mut |entry| entry.is_ban() && entry.until.is_some_and(|until| until <= now));
    }

    /// Updates or drops the entries for a node's bans, according to an event that it has reported
    /// at the time `at`. `index` finds a node of the cluster by its id.
    pub(in crate::run::faults) fn observe_bans(
        &mut self,
        at: Duration,
        node: u32,
        event: &Event,
        index: &dyn Fn(&NodeId) -> Option<u32>,
    ) {
        match *event {
            Event::Banned { peer, reason, time } => {
                let peer = BannedPeer::of(peer, index);
                let end = at.saturating_add(time);
                self.remove(&mut |entry| {
                    entry.banned_by(node) == Some(peer) && !entry.note_reported_ban(reason, end)
                });
            }
            Event::Unbanned { peer } => {
                let peer = BannedPeer::of(peer, index);
                self.remove(&mut |entry| {
                    entry.banned_by(node) == Some(peer) && entry.until.is_some()
                });
            }
            // A ban that the node hasn't reported by its restart was never set, so its entry is
            // dropped.
            Event::Started { .. } => {
                self.remove(&mut |entry| entry.banned_by(node).is_some() && entry.until.is_none());
            }
            _ => {}
        }
    }
}

impl Entry {
    pub(super) const fn is_ban(&self) -> bool {
        matches!(self.effect, Effect::Ban { .. })
    }

    /// Returns the banned peer, if this entry is a ban that was set on the node `judge`.
    const fn banned_by(&self, judge: u32) -> Option<BannedPeer> {
        match self.effect {
            Effect::Ban { node, peer } if node == judge => Some(peer),
            _ => None,
        }
    }

    /// Records that the node has reported a ban of this entry's peer. Returns whether the entry
    /// still represents the node's current ban of that peer.
    fn note_reported_ban(&mut self, reason: BanReason, end: Duration) -> bool {
        let is_on_request = reason == BanReason::UserRequest;
        match self.until {
            Some(until) => is_on_request && until.abs_diff(end) <= STORED_PRECISION,
            None => {
                // The entry stays either way: a ban for another reason was set before the command
                // arrived.
                if is_on_request {
                    self.until = Some(end);
                }
                true
            }
        }
    }
}
