//! Owns the components and routes each input to the ones that it concerns.
//!
//! | File | Topic |
//! |---|---|
//! | `behavior` | the interface through which drivers run a node |
//! | `commands` | carries out commands |
//! | `connections` | opened, failed and closed connections |
//! | `handshake` | exchanges Hellos, and sets up new peers |
//! | `messages` | checks the rate of messages from peers, and dispatches them |
//! | `blocks` | changes of the chain |
//! | `payments` | connects the payments with the relay and the store |
//! | `protocols` | connects custom protocols with the chain and the store |
//! | `decisions` | carries out what custom protocols decide about the chain |
//! | `repairs` | gets back what gossip has lost |
//! | `send_queue` | fills a limited uplink |

mod behavior;
mod blocks;
mod commands;
mod connections;
mod decisions;
mod handshake;
mod messages;
mod payments;
mod protocols;
mod repairs;
mod send_queue;

pub use behavior::{BehaviorWrapper, NodeBehavior};

use super::block_requests::BlockRequests;
use super::context::Context;
use super::discovery::Discovery;
use super::feed::Feed;
use super::limits::{
    BANS, COLLECTED_BLOCKS, INBOUND_QUERIES, MAINTENANCE, MEMPOOL_EXPIRY_CHECK, MINING_LAG,
    OWN_PAUSE, QUERY_CONNECTIONS, USER_CONNECTIONS,
};
use super::miner::{Conditions, Miner};
use super::payments::Payments;
use super::peers::Peers;
use super::protocols::Protocols;
use super::read_retries::ReadRetries;
use super::relay::Relayer;
use super::report::{Report, check_clock, list_addresses, report_next_block, set_report_timer};
use super::storage::Storage;
use super::sync::Synchronizer;
use super::timers::Timer;
use super::traversal::Traversal;
use super::{
    Backlog, Command, Config, ConnectionId, Counters, Failure, Input, LookedUp, Mining, Output,
    Reachability, Time, VerifiedRecords,
};
use crate::chain::limits::{MAX_BODIES, POOL_TRANSACTIONS};
use crate::chain::{KeyPair, Ledger, Mempool, NodeId};
use crate::store::{SavedAddresses, SavedBan};
use crate::wire::{Message, MessageKind};
use decisions::Decisions;
use std::net::SocketAddr;
use std::sync::Arc;

/// The state machine of a node. It owns no socket, clock, thread, file or global random number
/// generator.
pub struct State {
    pub(super) cx: Context,
    pub(super) mempool: Mempool,
    pub(super) peers: Peers,
    pub(super) discovery: Discovery,
    traversal: Traversal,
    pub(super) relay: Relayer,
    pub(super) sync: Synchronizer,
    payments: Payments,
    protocols: Protocols,
    decisions: Decisions,
    miner: Miner,
    storage: Storage,
    read_retries: ReadRetries,
    report: Report,
    /// When periodic maintenance last ran; see [`State::maintain`].
    maintained: Time,
    /// The bans saved by an earlier run, which are restored when the node starts.
    saved_bans: Vec<SavedBan>,
}

impl State {
    /// Creates a node on top of `ledger`. All its randomness comes from `seed`.
    pub fn new(config: Config, keys: KeyPair, mut ledger: Ledger, seed: u64, now: Time) -> Self {
        ledger.prefer_miners(Arc::clone(&config.preferred_miners));
        let sync_config = config.sync;
        let genesis = ledger.at_height(0).unwrap_or_else(|| ledger.spec().genesis_id());
        Self {
            mempool: Mempool::new(ledger.state().clone()),
            peers: Peers::new(seed),
            discovery: Discovery::new(&config, keys.node_id(), seed, now),
            traversal: Traversal::default(),
            relay: Relayer::new(&config, now),
            payments: Payments::default(),
            protocols: Protocols::default(),
            decisions: Decisions::new(&ledger),
            miner: Miner::default(),
            storage: Storage::default(),
            read_retries: ReadRetries::default(),
            report: Report::new(&ledger, now),
            maintained: now,
            saved_bans: Vec::new(),
            cx: Context::new(config, keys, ledger.spec().chain, genesis, seed, now),
            sync: Synchronizer::new(ledger, &sync_config),
        }
    }

    /// Returns the node's id.
    pub fn id(&self) -> NodeId {
        self.cx.id
    }

    /// Returns the node's ledger.
    pub fn ledger(&self) -> &Ledger {
        &self.sync.ledger
    }

    /// Returns the node's mempool.
    pub fn mempool(&self) -> &Mempool {
        &self.mempool
    }

    /// Returns how fast the node mines, or `None` if it doesn't.
    pub fn mining(&self) -> Option<Mining> {
        self.cx.config.mining
    }

    /// Returns how fast the node mines, or mined before it was stopped. For a node that has never
    /// mined, this is the default speed.
    #[doc(hidden)]
    pub fn last_mining(&self) -> Mining {
        self.mining()
            .or(self.cx.earlier_mining)
            .unwrap_or(Mining { tries_per_second: Mining::DEFAULT_TRIES })
    }

    /// Returns the node ids of all peers whose handshake has completed, sorted.
    pub fn ready_peers(&self) -> Vec<NodeId> {
        let mut ids: Vec<_> = self.peers.ready().map(|(_, peer)| peer.id).collect();
        ids.sort();
        ids
    }

    /// Returns the connections to all peers whose handshake has completed.
    pub fn ready_connections(&self) -> Vec<ConnectionId> {
        self.peers.ready().map(|(connection, _)| *connection).collect()
    }

    /// Returns a peer's reputation at `now`, in hundredths: -10,000 to 10,000.
    pub fn reputation(&self, peer: &NodeId, now: Time) -> i32 {
        self.peers.reputation(peer, now)
    }

    /// Returns how many blocks, up to `count`, can be mined at once with [`Command::MineBlock`]
    /// without raising the difficulty noticeably. More at once would delay the blocks after them.
    pub fn blocks_at_once(&self, count: u32, now: Time) -> u32 {
        self.miner.requests_at_once(&self.sync.ledger, self.clock(now), count)
    }

    /// Returns whether a [`Command::MineBlock`] is still waiting for its block to be found.
    #[doc(hidden)]
    pub fn has_block_request(&self) -> bool {
        self.miner.user_requests.waiting() > 0
    }

    /// Counts a mined block toward a [`Command::MineBlock`] although a wrapper (such as an
    /// attacker's) withholds it from this node. Otherwise the node would mine at full speed for as
    /// long as the wrapper withholds its blocks.
    #[doc(hidden)]
    pub fn count_withheld_block(&mut self, id: crate::chain::BlockId) {
        self.miner.user_requests.on_withheld(id);
    }

    /// Returns what the node's own, possibly skewed clock shows at `now`, in Unix milliseconds. The
    /// node dates and checks blocks by this clock.
    pub fn clock(&self, now: Time) -> u64 {
        now.as_millis().saturating_add_signed(self.cx.clock_skew)
    }

    pub(crate) fn block_requests(&self) -> &BlockRequests {
        &self.miner.user_requests
    }

    /// Returns whether the node is holding back its writes until it retries the failed store.
    pub(crate) fn waits_for_store_retry(&self) -> bool {
        self.storage.waits_for_retry
    }

    pub(crate) fn is_catching_up(&self) -> bool {
        self.sync.is_catching_up()
    }

    /// Returns whether the node has validated blocks that it will pass to the store in a moment.
    pub(crate) fn is_collecting_blocks(&self) -> bool {
        self.storage.is_collecting()
    }

    /// Returns the address at which others can dial this node, if it is known.
    pub fn own_address(&self) -> Option<SocketAddr> {
        self.discovery.own_address(&self.cx)
    }

    /// Returns whether others can dial this node, as far as its peers have tested that.
    pub fn reachability(&self) -> Reachability {
        self.traversal.reachability()
    }

    /// Returns the known addresses from the address book, each with its node id and when it was
    /// last seen.
    pub fn addresses(&self) -> impl Iterator<Item = (SocketAddr, NodeId, Time)> + '_ {
        self.discovery.book.known().map(|known| (known.address, known.node, known.seen))
    }

    /// Returns all entries of the address book as of `now`, including those that were never seen
    /// alive.
    pub fn address_book(&self, now: Time) -> Vec<super::BookEntry> {
        list_addresses(&self.discovery, &self.peers, now, usize::MAX)
    }

    /// Returns the peers that the node was given by their host names.
    pub fn given_hosts(&self) -> impl Iterator<Item = &super::HostPeer> {
        self.discovery.given_hosts()
    }

    /// Returns whether the user has given the node an address, a host name or a DNS seed. Addresses
    /// that the node has learned, or kept from an earlier run, don't count.
    pub fn was_given_peers(&self) -> bool {
        self.discovery.was_given_peers()
    }

    /// Returns the result of the last [`Command::LookUp`].
    pub fn looked_up(&self) -> Option<LookedUp> {
        self.discovery.kademlia.result
    }

    /// Returns the number of nodes in the Kademlia routing table.
    pub fn routing_table_len(&self) -> usize {
        self.discovery.kademlia.table.len()
    }

    /// Restores the address book and the bans that an earlier run saved. Call it before
    /// [`State::start`].
    pub fn restore_addresses(&mut self, saved: &SavedAddresses, now: Time) {
        self.discovery.restore(&self.cx, saved, now);
        self.saved_bans.clone_from(&saved.bans);
    }

    /// Sets the extra bytes that count as sent with each block, because a simulation pads blocks.
    pub(crate) fn set_block_padding(&mut self, bytes: usize) {
        self.cx.block_padding = bytes;
    }

    /// Makes the node use a cache of verified node records that it shares with other nodes on the
    /// same chain.
    pub(crate) fn share_records(&mut self, records: &Arc<VerifiedRecords>) {
        self.discovery.kademlia.verified = Arc::clone(records);
    }

    /// Consumes the node and returns its ledger, if the store has all of its validated blocks.
    pub(crate) fn into_stored_ledger(self) -> Option<Ledger> {
        self.storage.is_complete().then_some(self.sync.ledger)
    }

    /// Runs `work` at the time `now`, and then the steps that follow every input. All outputs are
    /// appended to `out`.
    fn run(&mut self, now: Time, out: &mut Vec<Output>, work: impl FnOnce(&mut Self)) {
        self.cx.now = now;
        std::mem::swap(&mut self.cx.out, out);
        let first_output = self.cx.out.len();

        work(self);

        self.release_closed();
        self.follow_decisions();
        if !self.protocols.is_empty() {
            self.serve_protocols(first_output);
        }
        if self.payments.has_changes() {
            self.store(&[]);
        }
        std::mem::swap(&mut self.cx.out, out);
    }

    /// Postpones all deadlines if this node hasn't run for a while (a suspended machine, a stopped
    /// process). They would all seem missed, and peers would be penalized for that.
    fn postpone_after_pause(&mut self) {
        self.cx.uplink.note_stall(self.cx.now.since(self.cx.timers.next()));
        if let Some(pause) = self.cx.timers.postpone_after_pause(self.cx.now, OWN_PAUSE) {
            for (_, peer) in self.peers.iter_mut() {
                peer.extend_deadlines(pause);
            }
            self.sync.extend_deadlines(pause);
            self.relay.gossip.fetcher.extend_deadlines(pause);
            self.protocols.gossip_mut().fetcher.extend_deadlines(pause);
            self.discovery.extend_deadlines(pause);
            self.miner.extend_deadlines(pause);
        }
    }

    /// Gives what was requested over closed connections to other peers.
    fn release_closed(&mut self) {
        loop {
            let closed = self.peers.take_closed();
            if closed.is_empty() {
                return;
            }
            for connection in closed {
                self.release_requests(connection);
            }
        }
    }

    fn release_requests(&mut self, connection: ConnectionId) {
        let Self { cx, peers, .. } = self;
        self.sync.release_requests(cx, peers, connection);
        self.relay.gossip.on_closed(cx, peers, connection);
        self.discovery.release_queries(cx, peers, connection);
        self.protocols.on_closed(cx, peers, &self.sync.ledger, connection);
    }

    fn on_input(&mut self, input: Input) {
        let Self { cx, peers, mempool, .. } = self;
        match input {
            Input::Connected { connection, address, direction, peer } => {
                self.on_connected(connection, address, direction, peer);
            }
            Input::Received { connection, message, bytes } => {
                self.on_received(connection, &message, bytes)
            }
            Input::Malformed { connection, error } => peers.on_malformed(cx, connection, &error),
            Input::ReceivedChunk { connection } => {
                if let Some(peer) = peers.get_mut(&connection) {
                    peer.note_chunk(cx.now);
                }
            }
            Input::Shortened { connection, message } => {
                peers.on_shortened(cx, connection, &message)
            }
            Input::Unknown { connection, bytes, .. } => peers.on_unknown(cx, connection, bytes),
            Input::Disconnected { connection, reason } => self.on_disconnected(connection, reason),
            Input::DialFailed { address, error } => self.on_dial_failed(address, error),
            Input::Resolved { name, addresses } => self.change_address(|discovery, cx, peers| {
                discovery.on_resolved(cx, peers, &name, addresses)
            }),
            Input::LocalAddress { connection, ip } => {
                self.traversal.note_local_ip(peers, connection, ip)
            }
            Input::Mapped { address } => {
                self.change_address(|discovery, cx, _| discovery.on_mapped(cx, address))
            }
            Input::Unmapped => self.change_address(|discovery, cx, _| discovery.on_unmapped(cx)),
            Input::MappingFailed(error) => {
                let error =
                    format!("no port mapping by UPnP: {error}; trying again, and running without");
                cx.fail(Failure::PORT_MAPPING, error);
            }
            Input::AddressesSaved(result) => self.discovery.on_saved(cx, result),
            Input::Deadline => {
                while let Some(timer) = self.cx.timers.pop_due(self.cx.now) {
                    self.on_timer(timer);
                    self.release_closed();
                }
            }
            Input::Command(command) => self.on_command(command),
            // No wrapper has recognized the order.
            Input::Order(_) => {}
            Input::Validated(verdict) => self.on_validated(&verdict),
            Input::TransactionsChecked { request, results } => {
                let has_new =
                    self.relay.on_checked(cx, peers, mempool, &mut self.payments, request, results);
                if has_new {
                    self.miner.on_new_transactions(cx);
                }
                self.cx.metrics.assign_drops_to(MessageKind::Transactions);
            }
            Input::Mined(block) => self.on_mined(&block),
            Input::BlockDue(time) => self.miner.on_block_due(cx, time),
            Input::Submitted(block) => self.on_submitted(&block),
            Input::Loaded { request, blocks } => self.on_loaded(request, blocks),
            Input::Stored(ids) => self.on_stored(&ids),

            Input::Confirmed(change) => self.storage.on_durable(cx, change),
            Input::StoreFailed(error) => self.storage.on_store_failed(cx, &error),
            Input::ReadFailed(error) => self.read_retries.on_read_failed(cx, &error),
        }
    }

    /// Continues whatever was waiting for the store to write the blocks with these `ids`.
    fn on_stored(&mut self, ids: &[crate::chain::BlockId]) {
        let Self { cx, peers, sync, .. } = self;
        let was_failing = cx.failures.contains_key(Failure::STORE);
        self.storage.on_stored(cx, &mut sync.ledger, ids);

        // If the disk has room for blocks again, it probably has room for the address book too.
        if was_failing && cx.failures.contains_key(Failure::ADDRESS_BOOK) {
            self.discovery.save(cx, peers);
        }

        sync.advance(cx);
        // Stored blocks make room in memory for more of those before the snapshot.
        if sync.ledger.has_missing_blocks() {
            sync.schedule(cx, peers);
        }
    }

    fn on_timer(&mut self, timer: Timer) {
        let Self { cx, peers, .. } = self;
        match timer {
            Timer::Handshake(connection) => peers.on_handshake_timer(cx, connection),
            Timer::Ping => peers.on_ping_timer(cx),
            Timer::ExpectedPing(connection) => peers.on_expected_ping_timer(cx, connection),
            Timer::Pong => peers.on_pong_timer(cx, self.sync.downlink_busy_at(peers)),
            Timer::InboundQuery(connection) => peers.on_query_timer(cx, connection),
            Timer::Headers(connection, request) => {
                self.sync.on_headers_timer(cx, peers, connection, request)
            }
            Timer::Body(id, connection) => self.sync.on_body_timer(cx, peers, id, connection),
            Timer::OverdueBlock(id, connection) => {
                self.sync.on_overdue_timer(cx, peers, id, connection)
            }
            Timer::Downloads | Timer::DownloadStall => self.sync.schedule(cx, peers),
            Timer::Upload(connection) => {
                self.relay.resume_uploads(cx, peers, &self.sync.ledger, connection)
            }
            Timer::StateParts => self.sync.on_snapshot_timer(cx, peers),
            Timer::Fetch(Feed::Transactions) => self.relay.gossip.fetcher.on_timer(cx, peers),
            Timer::Fetch(Feed::Published) => {
                self.protocols.gossip_mut().fetcher.on_timer(cx, peers)
            }
            Timer::Announce => self.relay.send_batch(cx, peers, &self.mempool),
            Timer::AnnounceLate(Feed::Transactions, stage) => {
                self.relay.announce_late(cx, peers, &self.mempool, stage)
            }
            Timer::AnnounceLate(Feed::Published, stage) => {
                self.protocols.announce_late(cx, peers, stage)
            }
            Timer::SendQueued => self.send_queued(self.peers.uplink_room(&self.cx)),
            Timer::Share => self.relay.on_share_timer(cx, peers, &self.sync.ledger),
            Timer::Turn => self.relay.turns.offer_if_due(cx, peers),
            Timer::Repair => self.repair(),
            Timer::Dial => self.discovery.on_dial_timer(cx, peers),
            Timer::Exchange => self.discovery.on_exchange_timer(cx, peers),
            Timer::Feeler => self.discovery.on_feeler_timer(cx, peers),
            Timer::SaveAddresses => self.discovery.on_save_timer(cx, peers),
            Timer::AddressGossip => self.discovery.on_gossip_timer(cx, peers),
            Timer::Traversal => self.traversal.on_timer(cx, peers, &mut self.discovery),
            Timer::Punch(number) => self.traversal.on_punch_timer(cx, number),
            Timer::AnnouncedName => self.discovery.resolve_announced(cx, peers),
            Timer::Hosts => self.discovery.on_hosts_timer(cx, peers),
            Timer::Seeds => self.discovery.on_seeds_timer(cx, peers),
            Timer::Lookup => self.discovery.on_refresh_timer(cx, peers),
            Timer::FindNode(nonce) => self.discovery.on_query_timer(cx, peers, nonce),
            Timer::Unban(peer) => self.unban(peer, false),
            Timer::UnbanAddress(address) => self.unban_address(address, false),
            Timer::Template => self.run_miner(Miner::renew_template),
            Timer::Mine => self.run_miner(Miner::on_timer),
            Timer::ExpireMempool => self.expire_mempool(),
            Timer::Reannounce => self.announce_payments_again(),
            Timer::Protocol(index, timer) => {
                self.protocols.on_timer(cx, peers, &self.sync.ledger, index, timer)
            }
            Timer::ExpirePieces => self.protocols.expire_pieces(cx),
            Timer::OwnMessages => self.protocols.deliver_own_messages(cx, peers, &self.sync.ledger),
            Timer::Receipt(number) => {
                self.protocols.on_receipt_timer(cx, peers, &self.sync.ledger, number)
            }
            Timer::Store => self.store(&[]),
            Timer::StoreRetry => self.storage.on_retry_timer(cx, &self.sync.ledger),
            Timer::ReadRetry => self.read_retries.on_timer(cx),
            Timer::Report(counters) => {
                self.report_counters(counters);
                set_report_timer(&mut self.cx, counters);
            }
            Timer::ChainStall => {
                self.report.on_stall_timer(cx, &self.sync.ledger, self.sync.is_active())
            }
            // Maintenance follows every input, so this timer only has to wake the node.
            Timer::Maintenance => {}
        }
    }

    /// Records whether the node was given an address to dial, or has another node of the network as
    /// a peer. Addresses learned from a connection don't count, since anyone can connect and send
    /// some.
    fn note_others(&mut self) {
        self.report.knows_others = self.report.knows_others
            || self.discovery.has_bootstrap()
            || self.cx.failures.contains_key(Failure::NAMES)
            || self.peers.ready().any(|(_, peer)| self.sync.is_member(peer));
    }

    fn report_counters(&mut self, counters: Counters) {
        self.note_others();
        let Self { cx, peers, discovery, sync, mempool, storage, report, .. } = self;
        if counters == Counters::NextBlock {
            return report_next_block(cx, &sync.ledger, mempool);
        }
        if counters == Counters::Statistics || report.is_outdated(storage) {
            report.report_statistics(cx, peers, discovery, &sync.ledger, mempool, storage);
        }
        if counters == Counters::Traffic {
            report.report_traffic(cx, peers, &sync.ledger, mempool, sync.downlink_busy_at(peers));
            peers.report_messages(cx);
            report.report_address_book(cx, discovery, peers);
        }
    }

    /// Runs periodic maintenance, at most once a second. It follows an input rather than a timer,
    /// because in a quiet network nothing changes.
    fn maintain(&mut self) {
        if self.cx.now.since(self.maintained) < MAINTENANCE || self.cx.stopping {
            return;
        }
        self.note_others();
        self.repair();

        let Self { cx, peers, .. } = self;
        self.maintained = cx.now;
        if cx.failures.contains_key(Failure::CLOCK) {
            check_clock(cx, &self.sync.ledger);
        }
        peers.update_health();
        self.discovery.judge_extra_peer(cx, peers, &self.sync.ledger);
        if peers.has_scarce_slots() {
            peers.evict_idle(cx);
            // A peer can be evicted once it is old enough, so time alone may change this.
            peers.update_admission(cx);
        }

        if !self.sync.is_settled() {
            self.sync.expire_failed_sources(cx);
            self.sync.recheck_obstacles(cx, peers);
            self.sync.prune_headers(peers);
            self.sync.schedule(cx, peers);
            if self.sync.is_active() || !self.sync.ledger.wanted().is_empty() {
                cx.set_timer(MAINTENANCE, Timer::Maintenance);
            }
        }
    }

    /// Returns an error message for the first internal size limit that is exceeded. This is for
    /// tests and scenarios: without a bug it is always `None`, whatever the peers do.
    pub fn exceeded_limit(&self) -> Option<String> {
        let (max_outbound, max_inbound) = self.cx.config.connection_limits();
        // Closing connections count too, and one more of each kind may just be refused.
        let connections = 2
            * (max_inbound + max_outbound + USER_CONNECTIONS + QUERY_CONNECTIONS + INBOUND_QUERIES)
            + 2;
        let (banned_peers, banned_addresses) = self.peers.bans();
        let sizes = [
            (
                "unvalidated headers",
                self.sync.ledger.unvalidated_headers(),
                self.sync.ledger.header_limit(),
            ),
            // The limit has some slack, because the ledger does not remove bodies each time that it
            // gets one.
            (
                "bodies in memory",
                self.sync.ledger.bodies_in_memory(),
                2 * MAX_BODIES * 9 / 8 + COLLECTED_BLOCKS,
            ),
            ("transactions in the mempool", self.mempool.len(), POOL_TRANSACTIONS),
            ("connections", self.peers.iter().len(), connections),
            ("bans of node ids", banned_peers, BANS),
            ("bans of addresses", banned_addresses, BANS),
        ];

        let exceeded = sizes
            .into_iter()
            .chain(self.relay.sizes(&self.peers))
            .chain(self.sync.sizes(&self.peers, &self.cx.config.sync))
            .chain(self.discovery.sizes(&self.peers))
            .chain(self.traversal.sizes(&self.cx))
            .chain(self.relay.gossip.sizes())
            .chain(self.protocols.sizes())
            .chain(self.payments.sizes())
            .find(|(_, count, limit)| count > limit);
        exceeded.map(|(what, count, limit)| format!("{count} {what}, the limit is {limit}"))
    }

    /// Runs a step of the miner, which depends on the state of the other components.
    fn run_miner(
        &mut self,
        step: fn(&mut Miner, &mut Context, &Ledger, &mut Mempool, &Conditions),
    ) {
        let is_behind = self.sync.is_behind(self.cx.now, MINING_LAG);
        let conditions = Conditions {
            has_peers: self.peers.ready().next().is_some(),
            has_bootstrap: self.discovery.has_bootstrap(),
            catching_up_until: is_behind.then(|| self.sync.catching_up_until()),
            tip_since: self.report.tip_since,
        };
        step(&mut self.miner, &mut self.cx, &self.sync.ledger, &mut self.mempool, &conditions);
    }
}

impl NodeBehavior for State {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.run(now, out, |state| {
            state.report.start(&mut state.cx, &state.sync.ledger);
            state.prune_stored_history();
            state.payments.start(&mut state.cx, &state.sync.ledger, &mut state.mempool);
            state.peers.restore_bans(&mut state.cx, &std::mem::take(&mut state.saved_bans));
            state.run_miner(Miner::start);
            state.peers.update_admission(&mut state.cx);
            state.cx.set_timer(MEMPOOL_EXPIRY_CHECK, Timer::ExpireMempool);
            state.discovery.start_timers(&mut state.cx, &state.peers);
            Traversal::start(&mut state.cx);
            state.discovery.start_dialing(&mut state.cx, &mut state.peers);
            state.report.knows_others = state.discovery.knows_others();
            // Validation starts at once, because stored blocks of other branches may complete a
            // better chain.
            state.sync.advance(&mut state.cx);
            state.sync.report(&mut state.cx, &state.peers);
            state.protocols.start(&mut state.cx, &mut state.peers, &state.sync.ledger);
            if check_clock(&mut state.cx, &state.sync.ledger) {
                // A clock failure is reported at once, or the node would look ready until its
                // counters are first read.
                state.report_counters(Counters::Traffic);
            }
        });
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        // Reading counters must have no effect on what happens, so it triggers no maintenance.
        let is_reading = matches!(input, Input::Command(Command::Read(_)));
        self.run(now, out, |state| {
            if is_reading {
                return state.on_input(input);
            }
            state.postpone_after_pause();
            state.on_input(input);
            state.maintain();
        });
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        if let Some(peer) = self.peers.get_mut(&connection) {
            peer.count_arriving(bytes);
            self.sync.measure_downlink(now, bytes);
        }
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        self.cx.now = now;
        self.note_dropped(connection, message);
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        self.cx.now = now;
        self.note_backlog(connection, backlog);
    }

    fn next_deadline(&self) -> Time {
        self.cx.timers.next()
    }

    fn state(&self) -> &State {
        self
    }

    fn into_state(self: Box<Self>) -> Option<State> {
        Some(*self)
    }
}
