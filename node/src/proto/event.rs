//! Events: the one stream from which the dashboard, log lines, recordings, metrics and
//! subscriptions are made.

use super::{
    BanReason, BookEntry, ChangedBody, Condition, ConnectionId, DialError, Direction,
    DisconnectReason, DropReason, HeaderDetails, KindCount, NamedCount, OutboxStats, PeerTraffic,
    ProtocolValue, PunchError, Reachability, ReputationReason, Requested, SubmitError,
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
        /// Its node id, which is also its account.
        id: NodeId,
        /// Height of its stored chain.
        height: u64,
        /// The tip of its stored chain.
        tip: BlockId,
        /// Balance of its account, in the smallest unit.
        balance: u64,
        /// Limit of inbound and outbound connections together.
        max_peers: usize,
        /// Hashes per second, if it mines.
        mining: Option<u64>,
    },
    /// The last blocks of the stored chain, the lowest one first. Emitted after [`Event::Started`],
    /// if there are any.
    StoredBlocks {
        /// The blocks.
        blocks: Vec<StoredBlock>,
    },
    /// The node listens. Emitted by the driver.
    Listening {
        /// The local address.
        address: SocketAddr,
    },
    /// A gateway forwards a port to the node.
    Mapped {
        /// The external address.
        address: SocketAddr,
    },
    /// The gateway no longer forwards the port.
    Unmapped {
        /// The external address.
        address: SocketAddr,
    },
    /// The node dials an address.
    Connecting {
        /// The address.
        address: SocketAddr,
    },
    /// A dial failed. It will be tried again.
    DialFailed {
        /// The address.
        address: SocketAddr,
        /// Why it failed.
        reason: DialError,
        /// Time until the next attempt.
        retry_in: Duration,
    },
    /// A connection is established and encrypted. The protocol's handshake follows.
    Connected {
        /// The connection.
        connection: ConnectionId,
        /// The remote address.
        address: SocketAddr,
        /// Which side dialed.
        direction: Direction,
        /// The remote node id.
        peer: NodeId,
    },
    /// The handshake completed: the node has a new peer.
    NewPeer {
        /// The connection.
        connection: ConnectionId,
        /// The peer's node id.
        peer: NodeId,
        /// The address that the peer listens on, or the connection's.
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
        /// The connection.
        connection: ConnectionId,
        /// The remote node id.
        peer: NodeId,
        /// The remote address.
        address: SocketAddr,
        /// Why it ended.
        reason: DisconnectReason,
        /// Whether it was an inbound query connection and not a peer's.
        #[serde(default)]
        query: bool,
        /// Its final counters.
        #[serde(default)]
        traffic: PeerTraffic,
    },
    /// A ping was answered.
    RoundTrip {
        /// The connection.
        connection: ConnectionId,
        /// The measured round-trip time.
        time: Duration,
    },
    /// The height that a peer has proved with headers or blocks has changed. [`Event::PeerTip`] has
    /// the height to show.
    PeerHeight {
        /// The connection.
        connection: ConnectionId,
        /// The new height.
        height: u64,
    },
    /// A peer's reputation changed.
    Reputation {
        /// The connection.
        connection: ConnectionId,
        /// The peer.
        peer: NodeId,
        /// The change, in hundredths.
        delta: i32,
        /// The new value, in hundredths: -10,000 to 10,000.
        value: i32,
        /// Why it changed.
        reason: ReputationReason,
    },
    /// A peer was banned.
    Banned {
        /// The peer.
        peer: NodeId,
        /// Why.
        reason: BanReason,
        /// How long the ban lasts.
        time: Duration,
    },
    /// A peer's ban ended.
    Unbanned {
        /// The peer.
        peer: NodeId,
    },
    /// An IP address was banned.
    AddressBanned {
        /// The IP address; for IPv6 the first one of the banned /64.
        address: IpAddr,
        /// Why.
        reason: BanReason,
        /// How long the ban lasts.
        time: Duration,
    },
    /// An IP address's ban ended.
    AddressUnbanned {
        /// The IP address.
        address: IpAddr,
    },
    /// Health scores that changed since the last report. One of
    /// [`Counters::Statistics`](super::Counters).
    Health {
        /// Each connection with its score in percent.
        scores: Vec<(ConnectionId, u8)>,
    },
    /// Counters of discovery and connections, if one changed. One of
    /// [`Counters::Statistics`](super::Counters).
    Connectivity {
        /// Addresses in the address book.
        known: usize,
        /// Those of them to which a connection succeeded once.
        tried: usize,
        /// Counts since the start, always in the same order.
        counts: Vec<NamedCount>,
    },
    /// A peer answered a request for addresses.
    AddressesReceived {
        /// The connection.
        connection: ConnectionId,
        /// Addresses in the answer.
        count: usize,
        /// Addresses now in the address book.
        known: usize,
    },
    /// A block mined by this node joined the main chain. One that a custom protocol has requested
    /// is reported on any branch.
    BlockMined {
        /// The block.
        id: BlockId,
        /// The block before it; zero in old recordings.
        #[serde(default)]
        parent: BlockId,
        /// Its height.
        height: u64,
        /// Transactions in it.
        transactions: usize,
        /// Its size in bytes.
        size: usize,
        /// Its difficulty: the work that it adds to the chain. Zero in old recordings.
        #[serde(default)]
        difficulty: u64,
        /// Its stream.
        #[serde(default, skip_serializing_if = "is_zero")]
        stream: u8,
        /// Reward and fees, in the smallest unit.
        reward: u64,
        /// Its Merkle root and nonce; `None` in old recordings.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        header: Option<Box<HeaderDetails>>,
    },
    /// The body of a new block arrived.
    BlockReceived {
        /// The block.
        id: BlockId,
        /// The block before it; zero in old recordings.
        #[serde(default)]
        parent: BlockId,
        /// Its height.
        height: u64,
        /// Transactions in it.
        transactions: usize,
        /// Its size in bytes.
        size: usize,
        /// Its difficulty: the work that it adds to the chain. Zero in old recordings.
        #[serde(default)]
        difficulty: u64,
        /// Its stream.
        #[serde(default, skip_serializing_if = "is_zero")]
        stream: u8,
        /// How old it is by its header, in whole seconds.
        #[serde(default, skip_serializing_if = "is_zero")]
        age: Duration,
        /// Its miner.
        miner: AccountId,
        /// The connection that it came from.
        connection: ConnectionId,
        /// The peer that sent it.
        peer: NodeId,
        /// Its Merkle root and nonce, only with [`Config::reports_transfers`](super::Config).
        #[serde(default, skip_serializing_if = "Option::is_none")]
        header: Option<Box<HeaderDetails>>,
    },
    /// The transfers in a block that joined the main chain, in their order; of very large blocks,
    /// the first ones. Emitted by the miner of the block after [`Event::BlockMined`], and by other
    /// nodes with [`Config::reports_transfers`](super::Config).
    Transfers {
        /// The block.
        id: BlockId,
        /// Its transfers, in the order of the block.
        transfers: Vec<Transfer>,
    },
    /// The node passed on a block, a transaction or a published message, in full or as an
    /// announcement. Emitted only with [`Config::reports_transfers`](super::Config).
    Relayed {
        /// The block, the transaction or the message.
        id: Hash256,
        /// The connections with the peers that did not have it.
        to: Vec<ConnectionId>,
    },
    /// A peer added a block of this node to its main chain. Emitted once for each of them.
    BlockAccepted {
        /// The block.
        id: BlockId,
        /// Its height.
        height: u64,
        /// The connection with the peer.
        connection: ConnectionId,
    },
    /// The main chain has a new tip.
    TipChanged {
        /// The tip.
        id: BlockId,
        /// Its height.
        height: u64,
        /// Balance of this node's account, in the smallest unit.
        balance: u64,
        /// Transactions on the main chain.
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
        /// Blocks that are no longer on the main chain.
        depth: u64,
        /// Height of the last common block.
        fork_height: u64,
        /// The tip before.
        old_tip: BlockId,
        /// The tip after.
        new_tip: BlockId,
    },
    /// A block is invalid.
    BlockInvalid {
        /// The block.
        id: BlockId,
        /// The broken rule.
        reason: BlockError,
        /// What a peer has sent, if the transactions are not those of the header.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        changed: Option<Box<ChangedBody>>,
    },
    /// A transaction entered the mempool.
    TransactionAccepted {
        /// The transaction.
        id: TxId,
        /// The connection that it came from; `None` if it was submitted to this node.
        from: Option<ConnectionId>,
    },
    /// A transaction submitted to this node was rejected.
    TransactionRejected {
        /// The transaction.
        id: TxId,
        /// Why.
        reason: SubmitError,
    },
    /// A payment has a new status. Emitted for payments that were submitted to this node, for those
    /// from and to its account, and with [`Config::reports_transfers`](super::Config) for others
    /// too. After a start, it is repeated for stored payments that are still open or were reversed
    /// recently.
    Payment {
        /// The transaction.
        id: TxId,
        /// Who pays whom how much.
        transfer: Transfer,
        /// What became of it.
        status: PaymentStatus,
        /// Whether a user submitted it to this node, which keeps it until it is deep in the chain.
        is_kept: bool,
        /// Whether another account pays this node's account.
        is_received: bool,
        /// How long it has had this status; zero unless the event is repeated.
        #[serde(default, skip_serializing_if = "Duration::is_zero")]
        age: Duration,
    },
    /// An attempt of this node to spend coins twice has reached a stage; see
    /// [`Command::DoubleSpend`](super::Command::DoubleSpend).
    DoubleSpend {
        /// The stage.
        stage: DoubleSpendStage,
        /// The payment to the victim.
        payment: TxId,
        /// The victim's account.
        victim: AccountId,
        /// The amount, in the smallest unit.
        amount: u64,
        /// Blocks of the secret branch.
        secret: u64,
        /// Blocks of the public branch since the fork.
        public: u64,
    },
    /// A published message arrived for the first time, or this node published it. The same goes for
    /// a rumor that a protocol has [heard](super::ProtocolContext::heard).
    Published {
        /// The message.
        id: Hash256,
        /// The protocol that it is for.
        topic: String,
        /// Its name within the protocol.
        kind: String,
        /// Bytes of its data; 0 for a rumor, whose data only its protocol knows.
        bytes: usize,
        /// The connection that it came from; `None` if this node published it.
        from: Option<ConnectionId>,
    },
    /// A peer sent a block, transaction or published message that the node does not relay. An
    /// invalid block is an [`Event::BlockInvalid`].
    Dropped {
        /// What was dropped.
        id: Hash256,
        /// The connection that it came from.
        connection: ConnectionId,
        /// Why.
        reason: DropReason,
    },
    /// A custom protocol reported something.
    Custom {
        /// The protocol.
        protocol: String,
        /// What happened.
        text: String,
    },
    /// The node requested something from a peer.
    RequestSent {
        /// The connection.
        connection: ConnectionId,
        /// What was requested.
        request: Requested,
    },
    /// The miner works on a new template.
    Mining {
        /// Height of the block to be mined.
        height: u64,
        /// Its difficulty in the first stream: the expected number of hashes.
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
        /// How far the last blocks are ahead of this node's clock, if that is so much that no valid
        /// block can follow yet. In whole minutes.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ahead: Option<Duration>,
    },
    /// Synchronization entered another phase or made progress.
    Sync {
        /// The phase.
        phase: SyncPhase,
        /// Height of the validated tip.
        height: u64,
        /// Height of the best header.
        headers: u64,
        /// Height to reach.
        target: u64,
        /// Bodies received from peers since it began.
        downloaded: u64,
        /// The connection that headers come from.
        from: Option<ConnectionId>,
        /// Downloaded part of the state in percent, in the phase `State`.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        state: Option<u8>,
        /// Blocks before the snapshot that the node started from, as far as they are missing.
        #[serde(default, skip_serializing_if = "is_zero")]
        history: u64,
    },
    /// Blocks that are being downloaded and validated. Emitted after [`Event::Sync`] in the phases
    /// `Blocks` and `Validating`, at most four times a second.
    Downloads {
        /// Every peer whose handshake completed.
        peers: Vec<PeerDownloads>,
        /// First and last heights of the ranges that are requested, in order.
        requested: Vec<(u64, u64)>,
        /// The same for blocks that wait for validation.
        downloaded: Vec<(u64, u64)>,
    },
    /// Traffic counters, and the condition of the node. Emitted as
    /// [`Counters::Traffic`](super::Counters), and before the node stops.
    TrafficStats {
        /// Counters of each connection since it was made.
        peers: Vec<PeerTraffic>,
        /// Messages and announcements without new content, since the start.
        duplicates: u64,
        /// Transactions in the mempool.
        mempool: usize,
        /// Bytes of the mempool.
        mempool_bytes: usize,
        /// Messages sent and received since the start, by kind and in the order of the kinds'
        /// codes.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        messages: Vec<KindCount>,
        /// Limit of the bytes sent to one peer per second.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        peer_bandwidth: Option<u64>,
        /// What the node knows of its own condition.
        #[serde(default, skip_serializing_if = "Condition::is_default")]
        condition: Condition,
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
        /// Those of them that were lost.
        lost: u64,
    },
    /// Messages that wait to be sent, if the counts changed. Emitted by the driver after
    /// [`Event::TrafficStats`].
    Outbox {
        /// The connection.
        connection: ConnectionId,
        /// What waits.
        #[serde(flatten)]
        stats: OutboxStats,
    },
    /// A summary for log lines. One of [`Counters::Statistics`](super::Counters).
    Statistics {
        /// Height of the main chain.
        blocks: u64,
        /// Transactions on the main chain.
        transactions: u64,
        /// Balance of this node's account, in the smallest unit.
        balance: u64,
        /// Peers whose handshake completed.
        peers: usize,
        /// Transactions in the mempool.
        mempool: usize,
        /// Blocks that wait because the store has failed.
        #[serde(default, skip_serializing_if = "is_zero")]
        unstored: u64,
    },
    /// Something that the user should know, such as a failed write to the store.
    Warning {
        /// The message.
        text: String,
    },
    /// The node has stopped. This is its last event.
    Stopped,
    /// Peers have tested whether the node can be dialed, with a new result.
    Reachability {
        /// The result.
        #[serde(flatten)]
        reachability: Reachability,
    },
    /// Hole punching has made a connection. Emitted after its [`Event::Connected`].
    Punched {
        /// The connection.
        connection: ConnectionId,
        /// The remote node id.
        peer: NodeId,
        /// Outbound at the initiator.
        direction: Direction,
        /// The common peer that introduced the two nodes.
        via: NodeId,
    },
    /// An attempt at hole punching failed.
    PunchFailed {
        /// The other node.
        peer: NodeId,
        /// The address that was dialed.
        address: SocketAddr,
        /// Outbound at the initiator.
        direction: Direction,
        /// The common peer that introduced the two nodes.
        via: NodeId,
        /// Why it failed.
        reason: PunchError,
        /// How long no further attempt with this node is made, if this was the last one.
        pause: Option<Duration>,
    },
    /// A custom protocol has changed a value; see
    /// [`ProtocolContext::set_value`](super::ProtocolContext::set_value).
    Value {
        /// Its name.
        name: String,
        /// The new value.
        value: ProtocolValue,
    },
    /// The most important entries of the address book, if it has changed. Emitted after
    /// [`Event::TrafficStats`], only with [`Config::reports_transfers`](super::Config).
    AddressBook {
        /// Those that the user gave, then those that have answered, then the others.
        entries: Vec<BookEntry>,
    },
    /// The user has removed an address from the address book.
    AddressForgotten {
        /// The address.
        address: SocketAddr,
    },
    /// A custom protocol has made a block final, and with it all before it, and that is on disk. A
    /// node also reports its stored final block when it starts.
    Finalized {
        /// The block.
        id: BlockId,
        /// Its height.
        height: u64,
    },
    /// The block that a custom protocol has requested is mined and validated. It need not be on the
    /// main chain.
    BlockBuilt {
        /// The block.
        id: BlockId,
        /// Its height.
        height: u64,
    },
    /// The node has not done what a custom protocol has decided.
    DecisionRefused {
        /// The block, the decision that was refused, and the reason.
        refusal: super::Refusal,
    },
    /// The block that a custom protocol has named is downloaded and validated. It need not be on
    /// the main chain.
    BlockFetched {
        /// The block.
        id: BlockId,
        /// Its height.
        height: u64,
    },
    /// A custom protocol claims that a key has this value on all nodes. The end of a long text is
    /// replaced by a hash.
    Agreed {
        /// The protocol.
        protocol: String,
        /// What the nodes have to agree on.
        key: String,
        /// Its value on this node.
        value: String,
    },
    /// A custom protocol cannot go on.
    ProtocolFailed {
        /// The protocol.
        protocol: String,
        /// What went wrong, in one line.
        text: String,
        /// Further lines, such as a traceback.
        details: String,
    },
    /// A message of a custom protocol was sent, received or lost. Emitted only for those that are
    /// [traced](super::ProtocolFactories::traced).
    ProtocolMessage(Box<super::MessageStep>),
    /// A peer has told or shown the node where its tip is, which may be lower than before. This is
    /// a claim, so it is only for display.
    PeerTip {
        /// The connection.
        connection: ConnectionId,
        /// The height of the tip.
        height: u64,
        /// The peer doesn't report its tip, so it may have got further without telling.
        #[serde(default, skip_serializing_if = "is_zero")]
        is_lower_bound: bool,
    },
    /// What the node would put into its next block. Emitted as
    /// [`Counters::NextBlock`](super::Counters).
    NextBlock {
        /// The transactions in the order of the block; of a very large one, the first ones.
        transactions: Vec<TxId>,
    },
    /// What a connection has carried, if that has changed. Emitted after [`Event::TrafficStats`]
    /// and before [`Event::Disconnected`], only with
    /// [`Config::reports_peer_messages`](super::Config).
    PeerMessages {
        /// The connection.
        connection: ConnectionId,
        /// The messages since the connection was made, by kind.
        kinds: Vec<super::KindTraffic>,
        /// The requests that the peer has answered in time, and all that it has answered or missed.
        requests: (u64, u64),
    },
    /// The receipt for a [`Command::Deliver`](super::Command::Deliver) has arrived, or the node has
    /// stopped waiting for it.
    Delivery {
        /// The number in the command.
        request: u64,
        /// The receiver.
        peer: NodeId,
        /// What became of the message.
        result: super::DeliveryResult,
    },
    /// A node has begun to misbehave at the user's request, or has stopped.
    Misbehaving {
        /// What it does, as a preset calls that behavior; `None`: it is honest again.
        behavior: Option<String>,
    },
    /// A cluster has had this node forgive a peer that the user had made misbehave. Its reputation
    /// starts again at 0.
    Pardoned {
        /// The peer that was forgiven.
        peer: NodeId,
    },
    /// The message of the preceding [`Event::Published`] is a line for people to read.
    Rumor {
        /// The message.
        id: Hash256,
        /// The node that it claims to come from. Published messages aren't signed.
        origin: NodeId,
        /// Up to 80 characters, none of which is a control character.
        text: String,
    },
    /// A reorg has dropped blocks that paid this node's account. Emitted after its
    /// [`Event::Reorg`], as soon as their fees are known, and only with
    /// [`Config::reports_transfers`](super::Config).
    RewardsLost {
        /// As in the reorg.
        depth: u64,
        /// As in the reorg.
        fork_height: u64,
        /// How many of the dropped blocks paid the account.
        blocks: u64,
        /// Their rewards and fees, in the smallest unit.
        amount: u64,
        /// The store lacks some of them, so their fees aren't counted.
        is_lower_bound: bool,
        /// Whether the new chain has more work. Otherwise it has a final block, or has won a tie.
        has_more_work: bool,
    },
    /// A payment of this node's account or its users that is no news: it comes from the store, or
    /// from an old block during a download. Emitted in no particular order, and only with
    /// [`Config::reports_transfers`](super::Config).
    EarlierPayment {
        /// The transaction.
        id: TxId,
        /// Who paid whom how much.
        transfer: Transfer,
        /// What became of it.
        status: PaymentStatus,
        /// Whether the node remembers that a user submitted it.
        is_kept: bool,
    },
}

fn is_zero<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Event {
    /// The names of all kinds of events.
    pub const NAMES: &'static [&'static str] = <Self as strum::VariantNames>::VARIANTS;

    /// The names of those that [`Event::is_reading`].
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

    /// [`Event::BlockMined`] for a block of this chain.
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

    /// The name of this kind of event, as in JSON.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// Whether it only reports counters or traffic: how many of these events there are depends on
    /// who reads them.
    pub fn is_reading(&self) -> bool {
        Self::READINGS.contains(&self.name())
    }

    /// The result of a transaction that was submitted to this node, if the event reports one.
    pub(crate) fn submission(&self) -> Option<(TxId, Result<(), SubmitError>)> {
        match self {
            Self::TransactionAccepted { id, from: None } => Some((*id, Ok(()))),
            Self::TransactionRejected { id, reason } => Some((*id, Err(*reason))),
            _ => None,
        }
    }

    /// The reason that the event gives, if it has one.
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
    /// The attacker has a secret block with the rival payment, and has paid the victim.
    Paid,
    /// It has published its branch, which is longer.
    Published,
    /// Its branch is too far behind, so the payment stays.
    GaveUp,
}

/// A block that the node had when it started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct StoredBlock {
    /// The block.
    pub id: BlockId,
    /// The block before it.
    pub parent: BlockId,
    /// Its height.
    pub height: u64,
    /// Its miner.
    pub miner: AccountId,
    /// Its difficulty; zero in old recordings.
    #[serde(default)]
    pub difficulty: u64,
    /// How old it is by its header, in whole seconds; zero in old recordings.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub age: Duration,
    /// The number of its transactions, if its size is known.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub transactions: usize,
    /// Its size in bytes; zero if only its header is in memory.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub size: usize,
    /// Its Merkle root and nonce; `None` in old recordings.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub header: Option<HeaderDetails>,
}

/// Blocks requested from a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct PeerDownloads {
    /// The connection.
    pub connection: ConnectionId,
    /// Blocks that are requested.
    pub requested: usize,
    /// How many may be requested at a time.
    pub window: usize,
}

/// A phase of synchronization.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SyncPhase {
    /// There are no peers.
    #[default]
    Idle,
    /// A peer claims a better chain; its headers are not requested yet.
    Discovering,
    /// Downloading headers.
    Headers,
    /// Downloading the state after a recent block.
    State,
    /// Downloading blocks.
    Blocks,
    /// All blocks are downloaded; the last ones are being validated.
    Validating,
    /// At the tip.
    Synced,
    /// Paused by [`Command::PauseSync`](super::Command::PauseSync).
    Paused,
}
