//! Chooses the peers to ask for bodies.
//!
//! Branches are served in the order of their work, and the blocks of each from the lowest. A body
//! is requested from one peer at a time:
//!
//! 1. The peer must have a free slot, may have the block, and has not failed to send it lately. The
//!    node's downlink must have room for it; see `downlink`.
//! 2. A block that is validated soon goes to a peer that withheld its last one only if no other
//!    peer may have it.
//! 3. Of these peers, the one with the most room in its window, weighted by its health, gets the
//!    request, which spreads the load. Of equal ones, the fastest does if the downlink has no room
//!    for all, and otherwise the oldest connection.
//!
//! While the node has a guide, it asks no other peer for the best branch; see `convoy`.

use super::Synchronizer;
use super::claims::Distrust;
use super::downlink::Sources;
use crate::chain::{BlockId, Branch, Ledger};
use crate::proto::context::Context;
use crate::proto::limits::{BODIES_PER_PEER, BODY_WINDOW, SHARING_TIMEOUT, URGENT_BODIES};
use crate::proto::peers::{Peer, Peers};
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use std::cmp::Reverse;

/// A block body to request, and the peer to request it from.
pub(super) struct Assignment {
    pub(super) connection: ConnectionId,
    pub(super) id: BlockId,
    pub(super) height: u64,
}

/// How many more bodies can be requested from each peer that has room for one.
struct FreeSlots(SmallMap<ConnectionId, usize>);

impl FreeSlots {
    fn of(peers: &Peers, body_size: Option<usize>) -> Self {
        let slots = peers
            .ready()
            .map(|(connection, peer)| (*connection, peer.sync.free_requests(body_size)));
        Self(slots.filter(|(_, slots)| *slots > 0).collect())
    }

    fn take(&mut self, connection: ConnectionId) {
        let Some(slots) = self.0.get_mut(&connection) else { return };
        *slots -= 1;
        if *slots == 0 {
            self.0.remove(&connection);
        }
    }
}

/// The peers that may have blocks of a branch.
struct Holders {
    /// For each peer, the height up to which it may have the branch's blocks.
    heights: SmallMap<ConnectionId, u64>,
    /// The limit on how many peers the branch is downloaded from at once; `None` if the downlink
    /// has capacity for all of them.
    sources: Option<Sources>,
    /// The only peer that is asked for the branch, while the node downloads through another syncing
    /// node.
    guide: Option<ConnectionId>,
    /// Blocks up to this height are validated soon: after at most two windows from each peer.
    urgent_height: u64,
}

impl Holders {
    fn reaches(&self, connection: ConnectionId, height: u64) -> bool {
        self.heights.get(&connection).is_some_and(|most| *most >= height)
    }

    fn has_room_for(&self, peers: &Peers, connection: ConnectionId) -> bool {
        if let Some(guide) = self.guide {
            return connection == guide;
        }
        let Some(sources) = &self.sources else { return true };
        peers.get(&connection).is_some_and(|peer| sources.admits(connection, peer))
    }
}

impl Synchronizer {
    /// Requests missing bodies from the peers that may have them.
    pub(super) fn request_bodies(&mut self, cx: &mut Context, peers: &mut Peers) {
        if cx.now < self.throttled_until {
            return;
        }
        if self.convoy.guide().is_none() {
            self.replace_slow_source(cx, peers);
            self.replace_stalled(cx, peers);
        }
        if !self.ledger.wants_bodies(BODY_WINDOW) {
            return;
        }
        for Assignment { connection, id, height } in self.assign_bodies(peers, cx.now) {
            self.request_body(cx, peers, connection, id, height);
        }
    }

    /// Distributes the missing bodies of all branches over the free slots of the peers.
    fn assign_bodies(&self, peers: &Peers, now: Time) -> Vec<Assignment> {
        let mut free = FreeSlots::of(peers, self.body_size);
        let mut assignments = Vec::new();
        let mut assigned = SmallSet::new();
        for branch in self.ledger.branches() {
            if free.0.is_empty() {
                break;
            }
            let mut holders = self.holders(peers, &branch, now);

            // Look at more blocks than can be requested now, because free peers may not have the
            // first ones. The limit keeps a branch that no peer sends from being searched to its
            // end.
            let most = self.requests.len() + assignments.len() + free.0.values().sum::<usize>();
            for (id, height) in branch.wanted_bodies(BODY_WINDOW).take(most) {
                let has_free_holder = free.0.keys().any(|connection| {
                    holders.reaches(*connection, height) && holders.has_room_for(peers, *connection)
                });
                if !has_free_holder {
                    break;
                }
                // The ledger may list a body that is already requested, because a compact block is
                // requested before its header is known.
                if self.requests.contains_key(&id) || assigned.contains(&id) {
                    continue;
                }
                if let Some(connection) =
                    self.best_source_of_body(peers, &free, &holders, id, height)
                {
                    free.take(connection);
                    if let Some(sources) = &mut holders.sources {
                        sources.add(connection);
                    }
                    assigned.insert(id);
                    assignments.push(Assignment { connection, id, height });
                }
            }
        }
        assignments
    }

    /// Returns the peers that may have the blocks of `branch`. Each branch has its own limit on
    /// concurrent senders, so that peers that withhold one don't hold up the others.
    fn holders(&self, peers: &Peers, branch: &Branch<'_>, now: Time) -> Holders {
        let held = held_height(&self.ledger, branch, self.distrust, now);
        let heights = peers.ready().map(|(connection, peer)| (*connection, held(peer)));
        let heights: SmallMap<ConnectionId, u64> =
            heights.filter(|(_, height)| *height > 0).collect();

        let limit = self.most_sources();
        let offering = heights.keys().filter_map(|connection| peers.get(connection));
        let sources =
            (heights.len() > limit).then(|| Sources::new(limit, self.body_size, offering));

        let is_best = branch.tip() == self.ledger.best_header();
        let guide = if is_best { self.convoy.guide() } else { None };

        let windows: usize = heights
            .keys()
            .filter_map(|connection| peers.get(connection))
            .map(|peer| peer.sync.window(self.body_size))
            .sum();
        let urgent_height = self.ledger.height() + URGENT_BODIES.max(2 * windows as u64);
        Holders { heights, sources, guide, urgent_height }
    }

    /// Chooses the peer to ask for a block body: of those that may have it, the one with the most
    /// free request slots, weighted by its health. The module documentation lists the exact rules.
    fn best_source_of_body(
        &self,
        peers: &Peers,
        free: &FreeSlots,
        holders: &Holders,
        id: BlockId,
        height: u64,
    ) -> Option<ConnectionId> {
        let failed_sources = self.failed_sources.get(&id);
        let may_have = |connection: &ConnectionId| {
            let has_failed_to_send = failed_sources
                .is_some_and(|failed_sources| failed_sources.contains_key(connection));
            let has_branch = holders.reaches(*connection, height);
            !has_failed_to_send
                && (has_branch
                    || peers.get(connection).is_some_and(|peer| peer.sync.knows_block(&id)))
        };

        let is_urgent = height <= holders.urgent_height;
        let reliable_only = is_urgent
            && holders
                .heights
                .keys()
                .any(|connection| is_reliable(peers, connection) && may_have(connection));
        let is_able = |connection: &ConnectionId| {
            may_have(connection)
                && (!reliable_only || is_reliable(peers, connection))
                && holders.has_room_for(peers, *connection)
        };
        let able = free.0.iter().filter(|(connection, _)| is_able(connection));

        let best = able.max_by_key(|(connection, slots)| {
            let health = usize::from(peers.health(connection).max(1));
            let speed =
                holders.sources.as_ref().and_then(|_| peers.get(connection)).map(Sources::speed);
            let window = peers.get(connection).map_or(0, |peer| peer.sync.window(self.body_size));
            // Room is the free share of the window rather than a number of slots. Otherwise the
            // first window to grow would take all requests, and no other could grow.
            let room = (**slots * BODIES_PER_PEER).div_ceil(window.max(BODIES_PER_PEER));
            (room * health, speed, Reverse(**connection))
        });
        best.map(|(connection, _)| *connection)
    }
}

/// Returns whether a peer sent its last requested body in time.
fn is_reliable(peers: &Peers, connection: &ConnectionId) -> bool {
    peers.get(connection).is_some_and(|peer| !peer.sync.withholding)
}

/// Returns a function that gives the height up to which a peer may have the blocks of `branch`.
///
/// A peer that claims more work than its known headers have may have all blocks up to its claimed
/// height, unless it is distrusted. Any peer may have a branch that a protocol names.
pub(super) fn held_height(
    ledger: &Ledger,
    branch: &Branch<'_>,
    distrust: Distrust,
    now: Time,
) -> impl Fn(&Peer) -> u64 {
    let is_wanted = branch.is_wanted();
    move |peer| {
        if is_wanted {
            return u64::MAX;
        }
        let shared = peer.sync.best_known.and_then(|best| branch.shared_height(&best)).unwrap_or(0);
        if distrust.applies_to(peer, now) {
            shared
        } else if peer.sync.has_shared_within(SHARING_TIMEOUT, now)
            && peer.reported_height() > branch.tip().height
        {
            // This peer is catching up too, and has run ahead of the known headers. Nothing can
            // prove its announcements yet, so its reported height is believed.
            peer.reported_height()
        } else if Synchronizer::claims_more_work(peer, ledger) {
            shared.max(peer.sync.height)
        } else {
            shared
        }
    }
}
