//! Keeps the entry of a ban only while the node's ban is the one that the user has set, so that an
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

impl InForce {
    /// Adds an undoable entry for a ban that a node has just been told to set. Returns the change
    /// that was evicted to make room, if any.
    pub(in crate::run::faults) fn add_ban(
        &mut self,
        at: Duration,
        node: u32,
        peer: NodeId,
        text: &str,
    ) -> Option<Entry> {
        // An earlier entry for this peer is dropped, because the node replaces its earlier ban.
        self.remove(&mut |entry| entry.banned_by(node) == Some(peer));
        self.add_change(at, Effect::Ban { node, peer }, text.to_owned())
    }

    /// Updates or drops the entries for a node's bans, according to an event that it has reported
    /// at the time `at`.
    pub(in crate::run::faults) fn observe_bans(&mut self, at: Duration, node: u32, event: &Event) {
        match *event {
            Event::Banned { peer, reason, time } => {
                let end = at.saturating_add(time);
                self.remove(&mut |entry| {
                    entry.banned_by(node) == Some(peer) && !entry.note_reported_ban(reason, end)
                });
            }
            Event::Unbanned { peer } => {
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
    /// Returns the banned peer, if this entry is a ban that was set on the node `judge`.
    const fn banned_by(&self, judge: u32) -> Option<NodeId> {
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
