//! What a node reports of itself: its counters when somebody reads them, a chain that has stalled,
//! and a clock that is behind it.

use super::context::Context;
use super::discovery::Discovery;
use super::limits::{
    MAINTENANCE, REPORTED_ADDRESSES, REPORTED_BLOCKS, REPORTED_TRANSFERS, STALLED,
    STALLED_BLOCK_TIMES,
};
use super::peers::{Peer, Peers};
use super::storage::Storage;
use super::timers::Timer;
use super::{
    BookEntry, ConnectionId, Counters, DialState, Event, Failure, NodeCondition, PeerCondition,
    ReputationRules, StoredBlock, Time,
};
use crate::chain::limits::MAX_FUTURE_MS;
use crate::chain::{Block, Ledger, Mempool, NodeId, SealKind};
use crate::small_set::SmallSet;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

/// The end of the year 9999 in Unix milliseconds. RFC 3339 has no later dates.
const LAST_DATE_MS: u64 = 253_402_300_799_000;

pub(super) struct Report {
    /// The number of transactions on the main chain.
    transactions: u64,
    /// When the node started, or the main chain changed.
    pub(super) tip_since: Time,
    /// The last [`Event::ChainStalled`] emitted since the tip changed.
    stall: Option<Event>,
    /// Unstored blocks in the last [`Event::Statistics`].
    unstored: u64,
    /// The last [`Event::Connectivity`] emitted, kept to report only changes.
    connectivity: Option<Event>,
    /// The revision of the address book in the last [`Event::AddressBook`], and the peers at that
    /// time.
    listed_book: Option<(u64, Vec<ConnectionId>)>,
    /// When the last [`Event::TrafficStats`] was emitted.
    last_traffic: Time,
    /// Whether the node knows of other nodes: it was given an address to dial, or has had another
    /// node of the network as a peer.
    pub(super) knows_others: bool,
}

impl Report {
    pub(super) fn new(ledger: &Ledger, now: Time) -> Self {
        let transactions = ledger.state().transfers();
        Self {
            transactions,
            tip_since: now,
            stall: None,
            unstored: 0,
            connectivity: None,
            listed_book: None,
            last_traffic: now,
            knows_others: false,
        }
    }

    pub(super) fn start(&self, cx: &mut Context, ledger: &Ledger) {
        let tip = ledger.tip();
        let rules = ReputationRules {
            disconnect: cx.config.reputation.disconnect,
            ban: cx.config.reputation.ban,
            ban_lengths: cx.config.timing.bans,
        };
        cx.event(Event::Started {
            id: cx.id,
            height: tip.height,
            tip: tip.id,
            balance: balance(cx.id, ledger),
            max_peers: cx.config.max_outbound + cx.config.max_inbound,
            mining: cx.config.mining.map(|mining| mining.tries_per_second),
            rules: Some(Box::new(rules)),
        });
        report_stored_blocks(cx, ledger);
        if let Some(block) = ledger.final_block() {
            cx.event(Event::Finalized { id: block.id, height: block.height });
        }

        set_report_timer(cx, Counters::Traffic);
        set_report_timer(cx, Counters::Statistics);
        cx.set_timer(stall_time(ledger).1, Timer::ChainStall);
    }

    /// Updates the transaction count and emits [`Event::TipChanged`] after the main chain has a new
    /// tip.
    pub(super) fn on_new_tip(
        &mut self,
        cx: &mut Context,
        ledger: &Ledger,
        connected: &[Arc<Block>],
        disconnected: &[Arc<Block>],
    ) {
        let count = |blocks: &[Arc<Block>]| {
            blocks.iter().map(|block| block.transactions.len() as u64).sum::<u64>()
        };
        self.transactions =
            (self.transactions + count(connected)).saturating_sub(count(disconnected));
        self.tip_since = cx.now;
        self.stall = None;
        let tip = ledger.tip();
        let balance = balance(cx.id, ledger);
        let transactions = self.transactions;
        cx.event(Event::TipChanged { id: tip.id, height: tip.height, balance, transactions });
    }

    /// Reports the new tip after the node has jumped to a downloaded state snapshot.
    pub(super) fn on_snapshot(&mut self, cx: &mut Context, ledger: &Ledger) {
        self.transactions = ledger.state().transfers();
        self.on_new_tip(cx, ledger, &[], &[]);
    }

    pub(super) fn report_traffic(
        &mut self,
        cx: &mut Context,
        peers: &Peers,
        ledger: &Ledger,
        mempool: &Mempool,
        downlink_busy_at: Option<Time>,
    ) {
        let failures = cx
            .failures
            .iter()
            .map(|(part, error)| Failure { part: part.clone(), error: error.clone() });
        let of_peer = |(connection, peer): (&ConnectionId, &Peer)| PeerCondition {
            connection: *connection,
            silence: peer.silence(cx.now, downlink_busy_at),
            clock_offset: peer.clock_offset(),
            obstacle: peer.sync.obstacle(cx, ledger),
        };
        let condition = NodeCondition {
            is_first: !self.knows_others,
            is_offline: cx.is_offline,
            failures: failures.collect(),
            peers: peers
                .ready()
                .map(of_peer)
                .filter(|peer| *peer != PeerCondition::new(peer.connection))
                .collect(),
            is_receiving: peers.ready().any(|(_, peer)| peer.has_sent_chunk(self.last_traffic)),
            uplink: cx.uplink.reading(cx.now),
        };

        self.last_traffic = cx.now;
        cx.event(Event::TrafficStats {
            peers: peers.traffic(cx),
            duplicates: cx.metrics.duplicates,
            mempool: mempool.len(),
            mempool_bytes: mempool.bytes(),
            messages: cx.metrics.messages.counts(),
            peer_bandwidth: cx.config.bandwidth.peer,
            condition,
            next_block: Some(mempool.best_len(ledger.spec().most_transactions())),
        });
    }

    pub(super) fn report_address_book(
        &mut self,
        cx: &mut Context,
        discovery: &Discovery,
        peers: &Peers,
    ) {
        if !cx.config.reports_transfers {
            return;
        }

        let listed = Some((
            discovery.book.revision,
            peers.ready().map(|(connection, _)| *connection).collect(),
        ));
        if self.listed_book != listed {
            self.listed_book = listed;
            cx.event(Event::AddressBook {
                entries: list_addresses(discovery, peers, cx.now, REPORTED_ADDRESSES),
            });
        }
    }

    /// Returns whether the number of unstored blocks has changed since the last statistics, which
    /// would then contradict the failures reported with the traffic.
    pub(super) fn is_outdated(&self, storage: &Storage) -> bool {
        self.unstored != storage.unstored()
    }

    pub(super) fn report_statistics(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        discovery: &Discovery,
        ledger: &Ledger,
        mempool: &Mempool,
        storage: &Storage,
    ) {
        self.unstored = storage.unstored();
        cx.event(Event::Statistics {
            blocks: ledger.tip().height,
            transactions: self.transactions,
            balance: balance(cx.id, ledger),
            peers: peers.ready().count(),
            mempool: mempool.len(),
            unstored: self.unstored,
        });
        peers.report_health(cx);
        let known = discovery.book.len();
        let tried = discovery.book.tried();
        let connectivity = Event::Connectivity { known, tried, counts: cx.metrics.named() };
        if self.connectivity.as_ref() != Some(&connectivity) {
            self.connectivity = Some(connectivity.clone());
            cx.event(connectivity);
        }
    }

    /// Emits [`Event::ChainStalled`] if no block has arrived for too long, unless the node
    /// `is_syncing` and so lacks the newest blocks. Schedules the next check.
    pub(super) fn on_stall_timer(&mut self, cx: &mut Context, ledger: &Ledger, is_syncing: bool) {
        let (block_time, limit) = stall_time(ledger);
        let since = cx.now.since(self.tip_since);
        if since < limit {
            return cx.set_timer(limit - since, Timer::ChainStall);
        }
        if is_syncing {
            return cx.set_timer(STALLED, Timer::ChainStall);
        }

        let spec = ledger.spec();
        let job = ledger.mining_job(cx.id.account());
        let takes_hashes = spec.seal == SealKind::Work && spec.more_streams.is_empty();
        // The time is rounded up to whole minutes, so that the event doesn't change with every
        // check.
        let ahead = ahead_of_clock(cx, job.earliest_time)
            .map(|ahead| Duration::from_secs(ahead.as_secs().div_ceil(60) * 60));
        let stall = Event::ChainStalled {
            block_time,
            hashes: takes_hashes.then(|| job.difficulty(0)),
            ahead,
        };

        if self.stall.as_ref() != Some(&stall) {
            self.stall = Some(stall.clone());
            cx.event(stall);
        }
        cx.set_timer(STALLED, Timer::ChainStall);
    }
}

/// Reports the latest blocks of the stored chain, and their transfers if those are wanted.
fn report_stored_blocks(cx: &mut Context, ledger: &Ledger) {
    let tip = ledger.tip().height;
    let heights = tip.saturating_sub(REPORTED_BLOCKS) + 1..=tip;
    let blocks: Vec<_> = heights.filter_map(|height| stored_block(cx, ledger, height)).collect();
    if blocks.is_empty() {
        return;
    }

    let bodies: Vec<_> = blocks.iter().filter_map(|block| ledger.body(&block.id)).collect();
    cx.event(Event::StoredBlocks { blocks });
    if cx.config.reports_transfers {
        for block in &bodies {
            report_transfers(cx, block);
        }
    }
}

/// Describes the main chain's block at `height`, for [`Event::StoredBlocks`].
fn stored_block(cx: &Context, ledger: &Ledger, height: u64) -> Option<StoredBlock> {
    let id = ledger.at_height(height)?;
    let body = ledger.body(&id);
    let header = ledger.header(&id)?;
    Some(StoredBlock {
        id,
        parent: header.parent,
        height,
        miner: header.miner,
        difficulty: header.difficulty,
        age: cx.age(header),
        transactions: body.as_ref().map_or(0, |block| block.transactions.len()),
        size: body.as_ref().map_or(0, |block| block.size()),
        header: Some(header.into()),
    })
}

/// Returns up to `limit` entries of the address book. The book only tracks the connections that the
/// node has dialed, so the list of peers decides which addresses count as connected.
pub(super) fn list_addresses(
    discovery: &Discovery,
    peers: &Peers,
    now: Time,
    limit: usize,
) -> Vec<BookEntry> {
    let connected: SmallSet<_> = peers.ready().filter_map(|(_, peer)| peer.listens).collect();
    let mut entries = discovery.book.list(now, limit);
    for entry in &mut entries {
        if connected.contains(&entry.address) {
            entry.state = DialState::Connected;
            // The list shows no failures for a connected peer, whoever dialed. The book keeps them
            // for its next dial.
            entry.failures = 0;
        } else if entry.state == DialState::Connected {
            // The handshake is under way.
            entry.state = DialState::Dialing;
        }
    }
    entries
}

/// Emits the transactions that the miner would select for its next block now.
pub(super) fn report_next_block(cx: &mut Context, ledger: &Ledger, mempool: &mut Mempool) {
    let transactions = mempool.best_ids(ledger.spec().most_transactions().min(REPORTED_TRANSFERS));
    cx.event(Event::NextBlock { transactions });
}

/// Reports the transfers in a block.
pub(super) fn report_transfers(cx: &mut Context, block: &Block) {
    if !block.transactions.is_empty() {
        let transfers = block
            .transactions
            .iter()
            .take(REPORTED_TRANSFERS)
            .map(|transaction| transaction.transfer)
            .collect();
        cx.event(Event::Transfers { id: block.id(), transfers });
    }
}

/// Reports the balances of the peers, if the node has any and its user follows payments.
pub(super) fn report_balances(cx: &mut Context, ledger: &Ledger, peers: &Peers) {
    if !cx.config.reports_transfers {
        return;
    }
    let peers: Vec<_> =
        peers.ready().map(|(_, peer)| (peer.id, balance(peer.id, ledger))).collect();
    if !peers.is_empty() {
        cx.event(Event::Balances { peers });
    }
}

/// Schedules the next periodic report of `counters`, if an interval is configured.
pub(super) fn set_report_timer(cx: &mut Context, counters: Counters) {
    let (traffic, statistics) = cx.config.timing.report;
    let interval = if counters == Counters::Traffic { traffic } else { statistics };
    if !interval.is_zero() {
        cx.set_timer(interval, Timer::Report(counters));
    }
}

/// Returns the shortest block time of all streams, and how long without a block counts as a stalled
/// chain.
fn stall_time(ledger: &Ledger) -> (Duration, Duration) {
    let block_time =
        ledger.spec().streams().map(|(_, stream)| stream.block_time_ms).min().unwrap_or(0);
    let block_time = Duration::from_millis(block_time);
    (block_time, STALLED.max(block_time.saturating_mul(STALLED_BLOCK_TIMES)))
}

/// Returns how far `earliest_time`, the next block's earliest timestamp, is ahead of the node's
/// clock, if that is too far for any valid block to follow yet.
pub(super) fn ahead_of_clock(cx: &Context, earliest_time: u64) -> Option<Duration> {
    let allowed = cx.clock().saturating_add(MAX_FUTURE_MS);
    (earliest_time > allowed).then(|| Duration::from_millis(earliest_time - cx.clock()))
}

/// Reports a failure while the node's own latest blocks are too far ahead of its clock for it to
/// accept them, and returns whether they are.
///
/// This condition only arises at startup, or when the clock is set back. While it lasts, it has to
/// be checked once a second.
pub(super) fn check_clock(cx: &mut Context, ledger: &Ledger) -> bool {
    // The earliest time of the next block counts too, because blocks that are mined on request can
    // be dated after the tip.
    let latest = ledger.tip().time.max(ledger.earliest_time());
    if ahead_of_clock(cx, latest).is_none() {
        cx.report(Failure::CLOCK.into(), None);
        return false;
    }

    // The message names dates rather than a difference, so that it stays the same and causes only
    // one warning.
    let date = |time: u64| {
        humantime::format_rfc3339_seconds(
            UNIX_EPOCH + Duration::from_millis(time.min(LAST_DATE_MS)),
        )
    };
    let reached = date(latest);
    // The time is rounded up to a second, because the date has no milliseconds.
    let resumes = date(latest.saturating_sub(MAX_FUTURE_MS).saturating_add(999));
    let error = format!(
        "the clock is behind the chain, which has reached {reached}. Correct the clock. If it's \
         right, mining resumes by {resumes}"
    );
    cx.report(Failure::CLOCK.into(), Some(error));
    cx.set_timer(MAINTENANCE, Timer::Maintenance);
    true
}

/// Returns the balance of a node's account at the tip.
fn balance(node: NodeId, ledger: &Ledger) -> u64 {
    ledger.state().get(&node.account()).map_or(0, |account| account.balance)
}
