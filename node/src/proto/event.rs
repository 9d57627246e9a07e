//! Events: the one stream from which the dashboard, log lines, recordings, metrics and
//! subscriptions are made.

use super::{
    BanReason, BookEntry, ChangedBody, ConnectionId, DialError, Direction, DisconnectReason,
    DropReason, HeaderDetails, KindCount, NamedCount, NodeCondition, OutboxStats, PeerTraffic,
    ProtocolValue, PunchError, Reachability, ReputationReason, ReputationRules, Requested,
    SubmitError,
};
use crate::chain::{
    AccountId, BlockError, BlockId, Hash256, NodeId, PaymentStatus, Transfer, TxId,
};
use std::fmt;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

/// Something that happened in a node. Later versions can add kinds and fields, so match with `_`
/// and `..`.
#[derive(
    Clone,
    Debug,
    PartialEq,
    serde::Serialize,
    serde::Deserialize,
    strum::IntoStaticStr,
    strum::VariantNames,
)]
#[serde(tag = "event", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum Event {
    /// The node started.
    Started {
        /// The node's id, which is also its account.
        id: NodeId,
        /// The height of the node's stored chain.
        height: u64,
        /// The tip of the node's stored chain.
        tip: BlockId,
        /// The balance of the node's account, in the smallest unit.
        balance: u64,
        /// Limit of inbound and outbound connections together.
        max_peers: usize,
        /// The node's mining speed in hashes per second, or `None` if it doesn't mine.
        mining: Option<u64>,
        /// When the node drops or bans a peer; `None` in old recordings.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        rules: Option<Box<ReputationRules>>,
    },
    /// The last blocks of the stored chain, the lowest one first. Emitted after [`Event::Started`],
    /// if there are any.
    StoredBlocks {
        /// The most recent stored blocks, lowest first.
        blocks: Vec<StoredBlock>,
    },
    /// The node is listening for connections. Emitted by the driver.
    Listening {
        /// The local address that the node listens on.
        address: SocketAddr,
    },
    /// A gateway forwards a port to the node.
    Mapped {
        /// The external address that the gateway forwards to the node.
        address: SocketAddr,
    },
    /// The gateway no longer forwards the port.
    Unmapped {
        /// The external address that is no longer forwarded.
        address: SocketAddr,
    },
    /// The node dials an address.
    Connecting {
        /// The address being dialed.
        address: SocketAddr,
    },
    /// A dial failed. It will be tried again.
    DialFailed {
        /// The address that couldn't be reached.
        address: SocketAddr,
        /// Why the dial failed.
        reason: DialError,
        /// The delay before the address is dialed again.
        retry_in: Duration,
    },
    /// A connection is established and encrypted. The protocol's handshake follows.
    Connected {
        /// The id of the new connection.
        connection: ConnectionId,
        /// The address of the remote end of the connection.
        address: SocketAddr,
        /// Which side dialed the connection.
        direction: Direction,
        /// The remote node id.
        peer: NodeId,
    },
    /// The handshake completed: the node has a new peer.
    NewPeer {
        /// The connection to the new peer.
        connection: ConnectionId,
        /// The peer's node id.
        peer: NodeId,
        /// The address that the peer listens on, or else the connection's remote address.
        address: SocketAddr,
        /// The peer's program and version.
        agent: String,
        /// The protocol version in use.
        version: u16,
        /// Height of the peer's tip.
        height: u64,
    },
    /// A connection ended.
    Disconnected {
        /// The connection that ended.
        connection: ConnectionId,
        /// The remote node id.
        peer: NodeId,
        /// The remote address of the closed connection.
        address: SocketAddr,
        /// Why the connection ended.
        reason: DisconnectReason,
        /// Whether the connection was an inbound one for a single query, rather than a peer's.
        #[serde(default)]
        query: bool,
        /// The connection's final traffic counters.
        #[serde(default)]
        traffic: PeerTraffic,
    },
    /// A ping was answered.
    RoundTrip {
        /// The connection on which the ping was answered.
        connection: ConnectionId,
        /// The measured round-trip time.
        time: Duration,
    },
    /// The height that a peer has proved with headers or blocks has changed. [`Event::PeerTip`] has
    /// the height to show.
    PeerHeight {
        /// The connection to the peer whose height changed.
        connection: ConnectionId,
        /// The chain height that the peer has proved.
        height: u64,
    },
    /// A peer's reputation changed.
    Reputation {
        /// The connection to the peer whose reputation changed.
        connection: ConnectionId,
        /// The peer whose reputation changed.
        peer: NodeId,
        /// The change in reputation, in hundredths.
        delta: i32,
        /// The new reputation, in hundredths: -10,000 to 10,000.
        value: i32,
        /// Why the reputation changed.
        reason: ReputationReason,
    },
    /// A peer was banned.
    Banned {
        /// The banned peer.
        peer: NodeId,
        /// Why the peer was banned.
        reason: BanReason,
        /// How long the ban lasts.
        time: Duration,
    },
    /// A peer's ban ended.
    Unbanned {
        /// The peer whose ban ended.
        peer: NodeId,
    },
    /// An IP address was banned.
    AddressBanned {
        /// The banned IP address; for IPv6, the first address of the banned /64.
        address: IpAddr,
        /// Why the address was banned.
        reason: BanReason,
        /// How long the ban lasts.
        time: Duration,
    },
    /// An IP address's ban ended.
    AddressUnbanned {
        /// The IP address whose ban ended.
        address: IpAddr,
    },
    /// Health scores that changed since the last report. One of
    /// [`Counters::Statistics`](super::Counters).
    Health {
        /// Each connection with its health score in percent.
        scores: Vec<(ConnectionId, u8)>,
    },
    /// Counters of discovery and connections, if one changed. One of
    /// [`Counters::Statistics`](super::Counters).
    Connectivity {
        /// The number of addresses in the address book.
        known: usize,
        /// The number of addresses in the address book that have been connected to successfully.
        tried: usize,
        /// The discovery and connection counters since the node started, always in the same order.
        counts: Vec<NamedCount>,
    },
    /// A peer answered a request for addresses.
    AddressesReceived {
        /// The connection on which the addresses arrived.
        connection: ConnectionId,
        /// The number of addresses in the peer's answer.
        count: usize,
        /// The number of addresses in the address book after the answer.
        known: usize,
    },
    /// A block mined by this node joined the main chain. One that a custom protocol has requested
    /// is reported on any branch.
    BlockMined {
        /// The id of the mined block.
        id: BlockId,
        /// The id of the block's parent; zero in old recordings.
        #[serde(default)]
        parent: BlockId,
        /// The height of the mined block.
        height: u64,
        /// The number of transactions in the block.
        transactions: usize,
        /// The size of the block in bytes.
        size: usize,
        /// The block's difficulty, which is the work that it adds to the chain; zero in old
        /// recordings.
        #[serde(default)]
        difficulty: u64,
        /// The index of the chain's block stream that the block belongs to.
        #[serde(default, skip_serializing_if = "is_zero")]
        stream: u8,
        /// The block reward plus fees, in the smallest unit.
        reward: u64,
        /// The block's Merkle root and nonce; `None` in old recordings.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        header: Option<Box<HeaderDetails>>,
    },
    /// The body of a new block arrived.
    BlockReceived {
        /// The id of the received block.
        id: BlockId,
        /// The id of the block's parent; zero in old recordings.
        #[serde(default)]
        parent: BlockId,
        /// The height of the received block.
        height: u64,
        /// The number of transactions in the block.
        transactions: usize,
        /// The size of the block in bytes.
        size: usize,
        /// The block's difficulty, which is the work that it adds to the chain; zero in old
        /// recordings.
        #[serde(default)]
        difficulty: u64,
        /// The index of the chain's block stream that the block belongs to.
        #[serde(default, skip_serializing_if = "is_zero")]
        stream: u8,
        /// The block's age according to its timestamp, in whole seconds.
        #[serde(default, skip_serializing_if = "is_zero")]
        age: Duration,
        /// The account that mined the block.
        miner: AccountId,
        /// The connection on which the block arrived.
        connection: ConnectionId,
        /// The peer that sent the block.
        peer: NodeId,
        /// The block's Merkle root and nonce, only with
        /// [`Config::reports_transfers`](super::Config).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        header: Option<Box<HeaderDetails>>,
    },
    /// The transfers in a block that joined the main chain, in their order; of very large blocks,
    /// the first ones. Emitted by the miner of the block after [`Event::BlockMined`], and by other
    /// nodes with [`Config::reports_transfers`](super::Config).
    Transfers {
        /// The block that contains the transfers.
        id: BlockId,
        /// The block's transfers, in block order.
        transfers: Vec<Transfer>,
    },
    /// The node passed on a block, a transaction or a published message, in full or as an
    /// announcement. Emitted only with [`Config::reports_transfers`](super::Config).
    Relayed {
        /// The id of the relayed block, transaction or published message.
        id: Hash256,
        /// The connections to which the item was relayed, because their peers lacked it.
        to: Vec<ConnectionId>,
    },
    /// A peer added a block of this node to its main chain. Emitted once for each such peer.
    BlockAccepted {
        /// The block that the peer accepted.
        id: BlockId,
        /// The height of the accepted block.
        height: u64,
        /// The connection to the peer that accepted the block.
        connection: ConnectionId,
    },
    /// The main chain has a new tip.
    TipChanged {
        /// The id of the new tip.
        id: BlockId,
        /// The height of the new tip.
        height: u64,
        /// Balance of this node's account, in the smallest unit.
        balance: u64,
        /// The total number of transactions on the main chain.
        transactions: u64,
    },
    /// The balances of the peers' accounts at the tip. Emitted after a new tip and after a
    /// handshake, only with [`Config::reports_transfers`](super::Config).
    Balances {
        /// Each peer with its balance, in the smallest unit.
        peers: Vec<(NodeId, u64)>,
    },
    /// The main chain switched to another branch.
    Reorg {
        /// The number of blocks that the reorg removed from the main chain.
        depth: u64,
        /// Height of the last common block.
        fork_height: u64,
        /// The tip before the reorg.
        old_tip: BlockId,
        /// The tip after the reorg.
        new_tip: BlockId,
    },
    /// A block is invalid.
    BlockInvalid {
        /// The id of the invalid block.
        id: BlockId,
        /// The consensus rule that the block breaks.
        reason: BlockError,
        /// Details of the body that a peer sent, if its transactions don't match the header.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        changed: Option<Box<ChangedBody>>,
    },
    /// A transaction entered the mempool.
    TransactionAccepted {
        /// The transaction that entered the mempool.
        id: TxId,
        /// The connection on which the transaction arrived; `None` if it was submitted to this
        /// node.
        from: Option<ConnectionId>,
    },
    /// A transaction submitted to this node was rejected.
    TransactionRejected {
        /// The id of the rejected transaction.
        id: TxId,
        /// Why the transaction was rejected.
        reason: SubmitError,
    },
    /// A payment has a new status. Emitted for payments that were submitted to this node, for those
    /// from and to its account, and with [`Config::reports_transfers`](super::Config) for others
    /// too. After a start, it is repeated for stored payments that are still open or were reversed
    /// recently.
    Payment {
        /// The id of the payment's transaction.
        id: TxId,
        /// The payment's sender, recipient and amount.
        transfer: Transfer,
        /// The payment's new status.
        status: PaymentStatus,
        /// Whether a user submitted the payment to this node, which keeps it until it is deep in
        /// the chain.
        is_kept: bool,
        /// Whether another account pays this node's account.
        is_received: bool,
        /// How long the payment has had its status; zero unless the event is repeated.
        #[serde(default, skip_serializing_if = "Duration::is_zero")]
        age: Duration,
    },
    /// An attempt of this node to spend coins twice has reached a stage; see
    /// [`Command::DoubleSpend`](super::Command::DoubleSpend).
    DoubleSpend {
        /// The stage that the double spend has reached.
        stage: DoubleSpendStage,
        /// The payment to the victim.
        payment: TxId,
        /// The victim's account.
        victim: AccountId,
        /// The amount paid to the victim, in the smallest unit.
        amount: u64,
        /// The number of blocks on the attacker's secret branch.
        secret: u64,
        /// The number of blocks on the public branch since the fork.
        public: u64,
    },
    /// A published message arrived for the first time, or this node published it. The same goes for
    /// a rumor that a protocol has [heard](super::ProtocolContext::heard).
    Published {
        /// The id of the published message.
        id: Hash256,
        /// The name of the protocol that the message belongs to.
        topic: String,
        /// The name of the message type within its protocol.
        kind: String,
        /// The size of the message's data in bytes; 0 for a rumor that a protocol spreads by itself
        /// and only reports to the node, because only that protocol knows its data.
        bytes: usize,
        /// The connection on which the message arrived; `None` if this node published it.
        from: Option<ConnectionId>,
    },
    /// A peer sent a block, transaction or published message that the node does not relay. An
    /// invalid block is an [`Event::BlockInvalid`].
    Dropped {
        /// The id of the dropped block, transaction or published message.
        id: Hash256,
        /// The connection on which the dropped item arrived.
        connection: ConnectionId,
        /// Why the item was dropped.
        reason: DropReason,
    },
    /// A custom protocol reported something.
    Custom {
        /// The name of the reporting protocol.
        protocol: String,
        /// The text of the protocol's report.
        text: String,
    },
    /// The node requested something from a peer.
    RequestSent {
        /// The connection on which the request was sent.
        connection: ConnectionId,
        /// What the node requested from the peer.
        request: Requested,
    },
    /// The miner works on a new template.
    Mining {
        /// Height of the block to be mined.
        height: u64,
        /// The next block's difficulty in the chain's first stream: the expected number of hashes.
        difficulty: u64,
    },
    /// Mining was started or stopped at run time.
    MiningChanged {
        /// Hashes per second; `None`: the node does not mine.
        tries_per_second: Option<u64>,
    },
    /// No block was found for much longer than the block time. Emitted again if a field changes.
    ChainStalled {
        /// Target time between blocks; of several streams, the shortest.
        block_time: Duration,
        /// Expected number of hashes for the next block, if each block takes hashes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        hashes: Option<u64>,
        /// How far the latest blocks are ahead of this node's clock, in whole minutes, if that is
        /// too far for any valid block to follow yet.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ahead: Option<Duration>,
    },
    /// Synchronization entered another phase or made progress.
    Sync {
        /// The current phase of chain synchronization.
        phase: SyncPhase,
        /// Height of the validated tip.
        height: u64,
        /// Height of the best header.
        headers: u64,
        /// The chain height that synchronization is trying to reach.
        target: u64,
        /// The number of block bodies received from peers since synchronization began.
        downloaded: u64,
        /// The connection from which headers are being downloaded.
        from: Option<ConnectionId>,
        /// The percentage of the state snapshot that has been downloaded, in the phase `State`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        state: Option<u8>,
        /// The number of old blocks that the node lacks, because it has pruned them, skipped them
        /// for a snapshot, or lost them.
        #[serde(default, skip_serializing_if = "is_zero")]
        history: u64,
    },
    /// Blocks that are being downloaded and validated. Emitted after [`Event::Sync`] in the phases
    /// `Blocks` and `Validating`, at most four times a second.
    Downloads {
        /// The block downloads of every peer whose handshake has completed.
        peers: Vec<PeerDownloads>,
        /// The first and last height of each range of requested blocks, in order.
        requested: Vec<(u64, u64)>,
        /// The first and last height of each range of downloaded blocks that await validation, in
        /// order.
        downloaded: Vec<(u64, u64)>,
    },
    /// Traffic counters, and the condition of the node. Emitted as
    /// [`Counters::Traffic`](super::Counters), and before the node stops.
    TrafficStats {
        /// The traffic counters of each connection since it was opened.
        peers: Vec<PeerTraffic>,
        /// The number of received messages and announcements without new content, since the start.
        duplicates: u64,
        /// The number of transactions in the mempool.
        mempool: usize,
        /// The size of the mempool in bytes.
        mempool_bytes: usize,
        /// Messages sent and received since the start, by kind and in the order of the kinds'
        /// codes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        messages: Vec<KindCount>,
        /// Limit of the bytes sent to one peer per second.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        peer_bandwidth: Option<u64>,
        /// The node's own view of its condition.
        #[serde(default, skip_serializing_if = "NodeCondition::is_default")]
        condition: NodeCondition,
        /// How many transactions of the mempool the node would put into its next block; `None` in
        /// old recordings.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        next_block: Option<usize>,
    },
    /// Packets lost on a simulated link, if the counts changed. Emitted by the driver after
    /// [`Event::TrafficStats`].
    Loss {
        /// The connection that sends over the link.
        connection: ConnectionId,
        /// Packets sent since the connection was made, retransmissions included.
        sent: u64,
        /// The number of packets lost since the connection was opened.
        lost: u64,
    },
    /// Messages that wait to be sent, if the counts changed. Emitted by the driver after
    /// [`Event::TrafficStats`].
    Outbox {
        /// The connection whose send queue is reported.
        connection: ConnectionId,
        /// Statistics of the messages waiting to be sent.
        #[serde(flatten)]
        stats: OutboxStats,
    },
    /// A summary for log lines. One of [`Counters::Statistics`](super::Counters).
    Statistics {
        /// Height of the main chain.
        blocks: u64,
        /// The number of transactions on the main chain.
        transactions: u64,
        /// Balance of this node's account, in the smallest unit.
        balance: u64,
        /// The number of peers whose handshake has completed.
        peers: usize,
        /// The number of transactions in the mempool.
        mempool: usize,
        /// The number of blocks waiting to be written because the store has failed.
        #[serde(default, skip_serializing_if = "is_zero")]
        unstored: u64,
    },
    /// Something that the user should know, such as a failed write to the store.
    Warning {
        /// The text of the warning.
        text: String,
    },
    /// The node has stopped. This is its last event.
    Stopped,
    /// Peers have tested whether the node can be dialed, with a new result.
    Reachability {
        /// The result of the reachability checks.
        #[serde(flatten)]
        reachability: Reachability,
    },
    /// Hole punching has made a connection. Emitted after its [`Event::Connected`].
    Punched {
        /// The connection that hole punching opened.
        connection: ConnectionId,
        /// The remote node id.
        peer: NodeId,
        /// This node's role in the hole punching: outbound if it was the initiator.
        direction: Direction,
        /// The common peer that introduced the two nodes.
        via: NodeId,
    },
    /// An attempt at hole punching failed.
    PunchFailed {
        /// The node that hole punching failed to reach.
        peer: NodeId,
        /// The address that was dialed.
        address: SocketAddr,
        /// This node's role in the hole punching: outbound if it was the initiator.
        direction: Direction,
        /// The common peer that introduced the two nodes.
        via: NodeId,
        /// Why hole punching failed.
        reason: PunchError,
        /// The backoff before hole punching with the node is tried again, if this was the last
        /// attempt.
        pause: Option<Duration>,
    },
    /// A custom protocol has changed a value; see
    /// [`ProtocolContext::set_value`](super::ProtocolContext::set_value).
    Value {
        /// The name of the protocol value that changed.
        name: String,
        /// The new value that the custom protocol has set.
        value: ProtocolValue,
    },
    /// The most important entries of the address book, if it has changed. Emitted after
    /// [`Event::TrafficStats`], only with [`Config::reports_transfers`](super::Config).
    AddressBook {
        /// Address book entries: first those that the user gave, then those that have answered,
        /// then the rest.
        entries: Vec<BookEntry>,
    },
    /// The user has removed an address from the address book.
    AddressForgotten {
        /// The address that was removed from the address book.
        address: SocketAddr,
    },
    /// A custom protocol has finalized a block, and with it all its ancestors, and that decision is
    /// on disk. A node also reports its stored final block when it starts.
    Finalized {
        /// The finalized block.
        id: BlockId,
        /// The height of the finalized block.
        height: u64,
    },
    /// The block that a custom protocol has requested is mined and validated. It need not be on the
    /// main chain.
    BlockBuilt {
        /// The block that was built for the protocol.
        id: BlockId,
        /// The height of the built block.
        height: u64,
    },
    /// The node has refused to carry out a custom protocol's decision about a block.
    DecisionRefused {
        /// The block, the decision that was refused, and the reason.
        refusal: super::DecisionRefusal,
    },
    /// The block that a custom protocol has named is downloaded and validated. It need not be on
    /// the main chain.
    BlockFetched {
        /// The block that was fetched for the protocol.
        id: BlockId,
        /// The height of the fetched block.
        height: u64,
    },
    /// A custom protocol claims that a key has this value on all nodes. The end of a long text is
    /// replaced by a hash.
    Agreed {
        /// The name of the protocol that claims agreement.
        protocol: String,
        /// The key whose value all nodes must agree on.
        key: String,
        /// This node's value for the agreed key.
        value: String,
    },
    /// A custom protocol cannot go on.
    ProtocolFailed {
        /// The name of the failed protocol.
        protocol: String,
        /// A one-line description of the protocol's failure.
        text: String,
        /// Further lines about the failure, such as a traceback.
        details: String,
    },
    /// A message of a custom protocol was sent, received or lost. Emitted only for those that are
    /// [traced](super::ProtocolFactories::traced).
    ProtocolMessage(Box<super::MessageStep>),
    /// A peer has told or shown the node where its tip is, which may be lower than before. This is
    /// a claim, so it is only for display.
    PeerTip {
        /// The connection to the peer that reported its tip.
        connection: ConnectionId,
        /// The height that the peer claims for its tip.
        height: u64,
        /// Whether the height is only a lower bound, because the peer doesn't report its tip and
        /// may have advanced.
        #[serde(default, skip_serializing_if = "is_zero")]
        is_lower_bound: bool,
    },
    /// The transactions that the node would put into its next block. Emitted as
    /// [`Counters::NextBlock`](super::Counters).
    NextBlock {
        /// The transaction ids in block order; for a very large block, only the first ones.
        transactions: Vec<TxId>,
    },
    /// The message counts of a connection, if they have changed. Emitted after
    /// [`Event::TrafficStats`] and before [`Event::Disconnected`], only with
    /// [`Config::reports_peer_messages`](super::Config).
    PeerMessages {
        /// The connection whose messages are counted.
        connection: ConnectionId,
        /// The messages since the connection was made, by kind.
        kinds: Vec<super::KindTraffic>,
        /// The number of requests that the peer answered in time, and the total that it answered or
        /// missed.
        requests: (u64, u64),
    },
    /// The receipt for a [`Command::Deliver`](super::Command::Deliver) has arrived, or the node has
    /// stopped waiting for it.
    Delivery {
        /// The request id that was given in the delivery command.
        request: u64,
        /// The peer that the message was sent to.
        peer: NodeId,
        /// The outcome of the delivery.
        result: super::DeliveryResult,
    },
    /// A node has begun to misbehave at the user's request, or has stopped.
    Misbehaving {
        /// The name that presets use for the misbehavior, or `None` if the node is honest again.
        behavior: Option<String>,
    },
    /// The cluster has told this node to forgive a peer that misbehaved at the user's request. The
    /// peer's reputation restarts at 0.
    Pardoned {
        /// The peer that was forgiven.
        peer: NodeId,
    },
    /// The message of the preceding [`Event::Published`] is a chat line for people to read.
    Rumor {
        /// The id of the published chat message.
        id: Hash256,
        /// The node that the chat line claims to come from. Published messages aren't signed.
        origin: NodeId,
        /// The text of the chat line: up to 80 characters, without control characters.
        text: String,
    },
    /// A reorg has dropped blocks that paid this node's account. Emitted after its
    /// [`Event::Reorg`], as soon as their fees are known, and only with
    /// [`Config::reports_transfers`](super::Config).
    RewardsLost {
        /// The number of blocks that the reorg removed from the main chain.
        depth: u64,
        /// The height of the last block that both branches of the reorg share.
        fork_height: u64,
        /// How many of the dropped blocks paid the account.
        blocks: u64,
        /// The rewards and fees lost in the reorg, in the smallest unit.
        amount: u64,
        /// Whether the lost amount is only a lower bound, because the store lacks some dropped
        /// blocks and their fees aren't counted.
        is_lower_bound: bool,
        /// Whether the new chain has more work than the old one. If not, it won because it contains
        /// a finalized block, or by a tie-break.
        has_more_work: bool,
    },
    /// A past payment of this node's account or its users, found in the store or in an old block
    /// during a download. Emitted in no particular order, and only with
    /// [`Config::reports_transfers`](super::Config).
    EarlierPayment {
        /// The id of the earlier payment's transaction.
        id: TxId,
        /// The payment's sender, recipient and amount.
        transfer: Transfer,
        /// The payment's current status.
        status: PaymentStatus,
        /// Whether the node remembers that a user submitted the payment to it.
        is_kept: bool,
    },
    /// The message of the preceding [`Event::Published`] has arrived in pieces.
    Assembled {
        /// The id of the published message.
        id: Hash256,
        /// For each piece in order, the connection on which it arrived first.
        from: Vec<ConnectionId>,
    },
}

fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Event {
    /// The names of all kinds of events.
    pub const NAMES: &'static [&'static str] = <Self as strum::VariantNames>::VARIANTS;

    /// The names of the events that only report counters or traffic; see [`Event::is_reading`].
    pub const READINGS: &'static [&'static str] = &[
        "traffic-stats",
        "loss",
        "outbox",
        "statistics",
        "health",
        "connectivity",
        "address-book",
        "next-block",
        "peer-messages",
        Self::TRACE,
    ];

    /// The name of [`Event::ProtocolMessage`].
    pub const TRACE: &'static str = "protocol-message";

    /// Creates the [`Event::BlockMined`] for `block` on the chain that `spec` describes.
    pub fn block_mined(spec: &crate::chain::ChainSpec, block: &crate::chain::Block) -> Self {
        let header = &block.header;
        let reward = spec.stream(header.stream).map_or(0, |stream| stream.reward);
        Self::BlockMined {
            id: block.id(),
            parent: header.parent,
            height: header.height,
            transactions: block.transactions.len(),
            size: block.size(),
            difficulty: header.difficulty,
            stream: header.stream,
            reward: block
                .transactions
                .iter()
                .fold(reward, |sum, transaction| sum.saturating_add(transaction.transfer.fee)),
            header: Some(Box::new(header.into())),
        }
    }

    /// Returns the name of this kind of event, as it appears in JSON.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// Returns whether the event only reports counters or traffic. The number of such events
    /// depends on who is observing the node.
    pub fn is_reading(&self) -> bool {
        Self::READINGS.contains(&self.name())
    }

    /// Returns the result of a transaction that was submitted to this node, if the event reports
    /// one.
    pub(crate) fn submission(&self) -> Option<(TxId, Result<(), SubmitError>)> {
        match self {
            Self::TransactionAccepted { id, from: None } => Some((*id, Ok(()))),
            Self::TransactionRejected { id, reason } => Some((*id, Err(*reason))),
            _ => None,
        }
    }

    /// Returns the reason that the event gives, if it has one.
    pub fn reason(&self) -> Option<&dyn fmt::Display> {
        match self {
            Self::DialFailed { reason, .. } => Some(reason),
            Self::PunchFailed { reason, .. } => Some(reason),
            Self::Disconnected { reason, .. } => Some(reason),
            Self::Reputation { reason, .. } => Some(reason),
            Self::Banned { reason, .. } | Self::AddressBanned { reason, .. } => Some(reason),
            Self::BlockInvalid { reason, .. } => Some(reason),
            Self::TransactionRejected { reason, .. } => Some(reason),
            Self::Dropped { reason, .. } => Some(reason),
            Self::DecisionRefused { refusal } => Some(&refusal.reason),
            _ => None,
        }
    }
}

/// How far an attempt to spend coins twice has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DoubleSpendStage {
    /// The attacker has a secret block with the conflicting payment, and has paid the victim.
    Paid,
    /// The attacker has published its secret branch, which is longer than the public one.
    Published,
    /// The attacker has given up because its branch is too far behind, so the payment stands.
    GaveUp,
}

/// A block that the node had when it started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StoredBlock {
    /// The id of the stored block.
    pub id: BlockId,
    /// The id of the block's parent.
    pub parent: BlockId,
    /// The height of the stored block.
    pub height: u64,
    /// The account that mined the block.
    pub miner: AccountId,
    /// The block's difficulty; zero in old recordings.
    #[serde(default)]
    pub difficulty: u64,
    /// The block's age according to its timestamp, in whole seconds; zero in old recordings.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub age: Duration,
    /// The number of transactions in the block, if its size is known.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub transactions: usize,
    /// The size of the block in bytes; zero if only its header is in memory.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub size: usize,
    /// The block's Merkle root and nonce; `None` in old recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<HeaderDetails>,
}

/// The state of the block downloads from one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PeerDownloads {
    /// The connection from which blocks are downloaded.
    pub connection: ConnectionId,
    /// The number of blocks currently requested from the peer.
    pub requested: usize,
    /// The download window: how many blocks may be requested from the peer at a time.
    pub window: usize,
}

/// A phase of synchronization.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SyncPhase {
    /// Synchronization is idle because the node has no peers.
    #[default]
    Idle,
    /// A peer claims a better chain; its headers are not requested yet.
    Discovering,
    /// Downloading headers.
    Headers,
    /// The node is downloading a snapshot of the ledger's state at a recent block.
    State,
    /// Downloading blocks.
    Blocks,
    /// All blocks are downloaded; the last ones are being validated.
    Validating,
    /// The node has caught up with the best known chain.
    Synced,
    /// Synchronization is paused by [`Command::PauseSync`](super::Command::PauseSync).
    Paused,
}
