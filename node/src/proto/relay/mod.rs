//! Block and transaction relay: gossips new blocks and transactions to peers, takes in the
//! transactions that they send, and serves what they request.
//!
//! Block gossip is all here: a small new block is sent in full or as a compact block (as in BIP
//! 152), and a large one is announced by its header. For transactions, this module checks and sends
//! them, while the algorithm in `gossip` chooses which peers get each one in full and which only
//! its id. Incoming blocks, whether new or old, go to `sync`, which downloads and validates them.
//!
//! | File | Topic |
//! |---|---|
//! | `blocks` | announces blocks |
//! | `compact` | builds, serves and rebuilds compact blocks |
//! | `turns` | offers a large block to one peer after another |
//! | `sharing` | announces the tip during a catch-up |
//! | `uploads` | serves requested blocks |
//! | `transactions` | requests, checks and passes on transactions |
//! | `announcements` | sends new transactions or their ids in batches |
//! | `polls` | asks peers for the transactions that gossip has missed |
//! | `rejections` | when a rejected transaction is worth fetching again |

mod announcements;
mod blocks;
pub(crate) mod compact;
mod polls;
mod rejections;
mod sharing;
mod transactions;
mod turns;
mod uploads;

use super::feed::Feed;
use super::gossip::Gossip;
use super::limits::{MEMPOOL_ANSWER, QUEUED_REQUESTS, REJECTIONS, TRANSACTIONS_CHECKING};
use super::peers::Peers;
use super::{Config, ConnectionId, Time};
use crate::chain::{Mempool, TxId};
use crate::small_map::SmallMap;
use crate::util::RecentIds;
use crate::wire::limits::MAX_IDS;
use announcements::Batch;
use polls::Polls;
use rejections::Rejection;
use std::collections::{BTreeMap, VecDeque};
use transactions::Check;
use turns::Turns;
pub(crate) use uploads::resume_uploads_soon;

/// Relays blocks and transactions.
pub(crate) struct Relayer {
    pub(super) gossip: Gossip,
    /// Transactions whose signatures are being checked, by request.
    checks: BTreeMap<u64, Check>,
    /// The total number of transactions whose signatures are being checked.
    checking: usize,
    /// Transactions that the mempool rejected for a reason that may pass, oldest first.
    rejections: VecDeque<Rejection>,
    polls: Polls,
    pub(super) turns: Turns,
    /// The pending reads of blocks from the store, by request id, each with the peer that asked for
    /// the blocks.
    loads: SmallMap<u64, ConnectionId>,
    /// Whether the timer for announcing the tip of a catch-up is set.
    is_sharing_due: bool,
    /// The acceptances of this node's blocks by peers that have already been reported, each stored
    /// as the XOR of the peer's id and the block's id.
    accepted: RecentIds,
    batch: Batch,
    /// The cached answer to `GetMempool`: the ids of the mempool's best transactions.
    cached_ids: Vec<TxId>,
    cache_expires: Time,
    /// Whether transactions were offered while the node was catching up.
    pub(crate) missed_transactions: bool,
}

impl Relayer {
    pub(crate) fn new(config: &Config, now: Time) -> Self {
        Self {
            gossip: Gossip::new(Feed::Transactions, config.limits.seen_time, now),
            checks: BTreeMap::new(),
            checking: 0,
            rejections: VecDeque::new(),
            polls: Polls::default(),
            turns: Turns::default(),
            loads: SmallMap::new(),
            is_sharing_due: false,
            accepted: RecentIds::default(),
            batch: Batch::default(),
            cached_ids: Vec::new(),
            cache_expires: Time(0),
            missed_transactions: false,
        }
    }

    /// Returns up to `limit` of the mempool's best transaction ids, to answer `GetMempool`. The
    /// list is cached for a second, however many peers ask.
    pub(crate) fn best_ids(&mut self, now: Time, mempool: &mut Mempool, limit: usize) -> Vec<TxId> {
        if self.cache_expires <= now {
            self.cached_ids = mempool.best_ids(MAX_IDS);
            self.cache_expires = now + MEMPOOL_ANSWER;
        }
        self.cached_ids.iter().take(limit).copied().collect()
    }

    /// Returns the name, current size and limit of each of the relay's bounded collections.
    pub(crate) fn sizes(&self, peers: &Peers) -> [(&'static str, usize, usize); 3] {
        let waiting =
            peers.values().map(|peer| peer.relay.uploads.waiting.len()).max().unwrap_or(0);
        [
            ("rejected transactions", self.rejections.len(), REJECTIONS),
            ("transactions being checked", self.checking, TRANSACTIONS_CHECKING),
            ("blocks requested by one peer", waiting, QUEUED_REQUESTS),
        ]
    }
}

#[cfg(test)]
mod tests;
