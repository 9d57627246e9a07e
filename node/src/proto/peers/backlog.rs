//! What waits in this node's own outboxes, as its driver reports it.
//!
//! Gossip uses that to fill the uplink without queuing behind itself. Timeouts use it to tell the
//! node's own delay from a peer's. Uploads use it to keep few blocks in memory.

use super::{Peer, Peers};
use crate::proto::context::Context;
use crate::proto::limits::{ALL_QUEUED_BLOCKS, BLOCKS_SHARE, LONGEST_QUEUE};
use crate::proto::{Backlog, ConnectionId, Time};
use std::time::Duration;

#[derive(Default)]
pub(super) struct LinkBacklog {
    /// The driver's last report.
    reported: Backlog,
    waiting: Waiting,
    /// When the last request that had to wait left the outbox; [`Time::MAX`] while one waits.
    request_left: Time,
}

/// The room for further requested blocks in a peer's outbox.
#[derive(Clone, Copy)]
pub(crate) struct BlockSpace {
    bytes: usize,
    /// Whether no block waits for the peer. One of any size then fits, so that no peer starves.
    is_empty: bool,
}

impl BlockSpace {
    /// Returns how many blocks of this size fit.
    pub(crate) fn blocks(self, size: usize) -> usize {
        (self.bytes / size.max(1)).max(usize::from(self.is_empty))
    }

    pub(crate) fn take(&mut self, size: usize) {
        self.bytes = self.bytes.saturating_sub(size);
        self.is_empty = false;
    }
}

/// The bottleneck that a connection's low-priority messages are waiting for.
#[derive(Clone, Copy, Default)]
enum Waiting {
    #[default]
    Nothing,
    Link {
        /// When the messages began to wait for the full link.
        since: Time,
    },
    Uplink {
        /// When the driver reported that the messages are waiting for the uplink.
        since: Time,
        bytes: usize,
    },
}

impl Peer {
    /// Records a report of the driver. Returns whether it has news other than about blocks.
    fn on_backlog(&mut self, backlog: Backlog, now: Time) -> bool {
        let last = std::mem::replace(&mut self.backlog.reported, backlog);
        let is_about_blocks = last.block_bytes != backlog.block_bytes
            && Backlog { block_bytes: backlog.block_bytes, ..last } == backlog;
        if is_about_blocks {
            return false;
        }

        let before = self.backlog.waiting;
        self.backlog.waiting = match before {
            _ if backlog.bytes == 0 => Waiting::Nothing,
            Waiting::Link { .. } if backlog.is_link_full => before,
            _ if backlog.is_link_full => Waiting::Link { since: now },
            _ => Waiting::Uplink { since: now, bytes: backlog.bytes },
        };
        if let Waiting::Uplink { since, .. } = before {
            self.path.excuse_wait(since, now);
        }

        self.backlog.request_left =
            if backlog.has_request { Time::MAX } else { self.backlog.request_left.min(now) };
        true
    }

    /// Returns whether items queue up on their way to the peer: in its outbox, or further on, where
    /// only probes notice it.
    pub(crate) fn is_congested(&self, now: Time) -> bool {
        match self.backlog.waiting {
            Waiting::Nothing => self.path.is_late(now),
            Waiting::Link { since } => now.since(since) > LONGEST_QUEUE || self.path.is_late(now),
            Waiting::Uplink { since, .. } => self.path.is_late(since),
        }
    }

    fn uplink_bytes(&self) -> usize {
        if let Waiting::Uplink { bytes, .. } = self.backlog.waiting { bytes } else { 0 }
    }

    /// Returns how long the peer has certainly had to answer a request made at `requested`,
    /// excluding the time that the request spent in this node's outbox.
    ///
    /// Drivers don't report which request has left the outbox, so a later request that had to wait
    /// extends the time for the earlier ones too. That only delays the penalty: other peers are
    /// still asked on time.
    pub(crate) fn time_to_answer(&self, requested: Time, now: Time) -> Duration {
        now.since(requested.max(self.backlog.request_left))
    }

    /// Records that a request timed out after `allowed`, which lowers the peer's health unless it
    /// had less than half of that time to answer. Returns whether the peer is at fault.
    pub(crate) fn note_timeout(&mut self, allowed: Duration, now: Time) -> bool {
        let is_at_fault = self.time_to_answer(Time(0), now) >= allowed / 2;
        if is_at_fault {
            self.note_request(false);
        }
        is_at_fault
    }
}

impl Peers {
    /// Records a report of the driver. Returns whether it has news other than about blocks.
    pub(crate) fn on_backlog(
        &mut self,
        connection: ConnectionId,
        backlog: Backlog,
        now: Time,
    ) -> bool {
        self.get_mut(&connection).is_none_or(|peer| peer.on_backlog(backlog, now))
    }

    /// Returns the room for requested blocks in a peer's outbox: what all peers have left together,
    /// or what is left of its own share. Connections that are closing count too.
    pub(crate) fn block_space(&self, connection: ConnectionId) -> BlockSpace {
        let own = self.get(&connection).map_or(0, |peer| peer.backlog.reported.block_bytes);
        let all: usize = self.values().map(|peer| peer.backlog.reported.block_bytes).sum();
        let bytes = ALL_QUEUED_BLOCKS.saturating_sub(all).max(BLOCKS_SHARE.saturating_sub(own));
        BlockSpace { bytes, is_empty: own == 0 }
    }

    /// Returns the bytes of low priority that are waiting for the uplink. Full links don't count,
    /// so a peer that stops reading holds up no other.
    pub(crate) fn uplink_backlog(&self) -> usize {
        self.ready().map(|(_, peer)| peer.uplink_bytes()).fold(0, usize::saturating_add)
    }

    /// Returns how many more bytes gossip may queue for the uplink.
    pub(crate) fn uplink_room(&self, cx: &Context) -> usize {
        cx.uplink.room(self.uplink_backlog(), cx.now)
    }
}
