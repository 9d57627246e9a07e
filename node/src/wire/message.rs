//! The messages of the protocol: the single table that codec, limits, priorities, metrics and
//! explanations derive from.

use super::codec::{DecodeError, Decoder, Encoding};
use super::dissection::Dissector;
use super::limits::{MAX_PAYLOAD, MAX_UNREQUESTED_BLOCK};
use super::{Capabilities, Introduction, NodeRecord, PeerAddress, Piece};
use crate::chain::{
    Account, AccountId, Block, BlockId, ChainId, Hash256, Header, NodeId, Prefix, Transaction, TxId,
};
use bytes::Bytes;
use std::sync::Arc;

/// A node's identity and the state of its chain. Both sides of a connection send one first.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Hello {
    /// Lowest supported protocol version.
    pub version_lowest: u16,
    /// Highest supported protocol version.
    pub version_highest: u16,
    /// The id of the chain that the sender is on.
    pub chain: ChainId,
    /// Id of the chain's first block.
    pub genesis: BlockId,
    /// The sender's id; must be the one that the transport authenticated.
    pub node: NodeId,
    /// The sender's user agent: its program and version, such as `rumormill/0.1.0`.
    pub agent: String,
    /// Port on which the sender accepts connections; 0 if it does not.
    pub port: u16,
    /// Height of the sender's tip.
    pub height: u64,
    /// Total work of the sender's chain.
    pub work: u128,
    /// Id of the sender's tip.
    pub tip: BlockId,
    /// The optional protocol features that the sender supports.
    pub capabilities: Capabilities,
    /// The sender's clock: Unix time in milliseconds.
    pub time: u64,
    /// A random number that is new for each connection.
    pub nonce: u64,
}

/// An account with its id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct StateEntry {
    /// The account's id.
    pub id: AccountId,
    /// The account's balance and nonce.
    pub account: Account,
}

/// Why a node closes a connection that has no error. The number on the wire is the position of the
/// variant.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
#[serde(rename_all = "kebab-case")]
pub enum GoodbyeReason {
    /// The node shuts down.
    ShuttingDown = 0,
    /// The node has no free connection slot.
    Full = 1,
    /// The two nodes already have a connection.
    Duplicate = 2,
    /// The peer's reputation is too low.
    Reputation = 3,
    /// The peer is banned.
    Banned = 4,
    /// The connection is no longer needed.
    Idle = 5,
}

/// Why a node rejects a peer. The number on the wire is the position of the variant.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
#[serde(rename_all = "kebab-case")]
pub enum ErrorCode {
    /// The peer is on another chain, or has another genesis block.
    WrongChain = 0,
    /// The ranges of protocol versions do not overlap.
    NoCommonVersion = 1,
    /// The Hello contains another node id than the transport authenticated.
    WrongIdentity = 2,
    /// The peer sent a malformed message, or one that is not allowed at this point.
    BadMessage = 3,
}

/// Priority of a message. The outbox sends messages of higher priority first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Priority {
    /// The highest priority, for handshakes, pings, pongs and errors.
    Critical,
    /// The priority of new blocks and their headers, and of a goodbye, which must not overtake
    /// them.
    High,
    /// The priority of requests for addresses, headers and blocks, and of their answers.
    Normal,
    /// The lowest priority, for transactions and the messages of custom protocols.
    Low,
}

impl Priority {
    /// All priorities, the highest first.
    pub const ALL: [Self; 4] = [Self::Critical, Self::High, Self::Normal, Self::Low];
}

/// Which messages of a kind count toward the limit for unrequested messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Unrequested {
    /// Messages of this kind never count as unrequested, because they are answers or have their own
    /// rate limit.
    Never,
    /// Messages of this kind count as unrequested unless they answer a request.
    UnlessAnswer,
    /// All messages of this kind count toward the limit for unrequested messages.
    Always,
}

struct Properties {
    /// The name of the message kind in events, metrics and the dashboard.
    name: &'static str,
    /// Size cap of the payload in bytes.
    max_payload: usize,
    priority: Priority,
    unrequested: Unrequested,
    /// Whether a message of this kind requests a part of the chain or of the mempool.
    request: bool,
}

/// Generates [`Message`] and [`MessageKind`] from the table of messages. Fields are encoded in the
/// order of their declaration.
///
/// A message's whole doc comment is its [purpose](MessageKind::purpose), which users see, so it
/// must be one plain sentence without links.
macro_rules! messages {
    ($(
        $(#[doc = $purpose:literal])+
        $name:ident $({ $($(#[$field_doc:meta])* $field:ident: $type:ty,)* })?
        = $code:literal { $($property:tt)* }
    )*) => {
        /// A message between peers.
        #[derive(Clone, Debug, PartialEq)]
        pub enum Message {
            $(
                $(#[doc = $purpose])+
                $name $({ $($(#[$field_doc])* $field: $type,)* })?,
            )*
        }

        /// The kind of a message. Its value is the code on the wire.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[repr(u8)]
        pub enum MessageKind {
            $(
                $(#[doc = $purpose])+
                $name = $code,
            )*
        }

        impl MessageKind {
            /// All kinds in the order of their codes.
            pub const ALL: &'static [MessageKind] = &[$(MessageKind::$name,)*];

            /// Returns the message kind with this wire code, or `None` if the code is unknown.
            pub const fn from_code(code: u8) -> Option<Self> {
                match code {
                    $($code => Some(Self::$name),)*
                    _ => None,
                }
            }

            /// Returns one sentence that says what a message of this kind is for.
            pub const fn purpose(self) -> &'static str {
                // Each line of a doc comment begins with a space, which separates it from the last.
                match self {
                    $(Self::$name => concat!($($purpose),+).trim_ascii(),)*
                }
            }

            pub(super) fn dissect_payload(self, dissector: &mut Dissector<'_>) -> Option<()> {
                match self {
                    $(Self::$name => { $($(dissector.field::<$type>(stringify!($field))?;)*)? })*
                }
                Some(())
            }

            const fn properties(self) -> &'static Properties {
                match self {
                    $(Self::$name => &Properties { $($property)* },)*
                }
            }
        }

        impl Message {
            /// Returns the kind of the message.
            pub const fn kind(&self) -> MessageKind {
                match self {
                    $(Self::$name { .. } => MessageKind::$name,)*
                }
            }

            pub(super) fn payload_size(&self) -> usize {
                match self {
                    $(Self::$name $({ $($field,)* })? => 0 $($(+ $field.encoded_size())*)?,)*
                }
            }

            pub(super) fn write_payload(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$name $({ $($field,)* })? => { $($($field.write(out);)*)? })*
                }
            }

            pub(super) fn read_payload(
                kind: MessageKind,
                decoder: &mut Decoder<'_>,
            ) -> Result<Self, DecodeError> {
                Ok(match kind {
                    $(MessageKind::$name => Self::$name $({
                        $($field: Encoding::read(decoder)?,)*
                    })?,)*
                })
            }
        }

        $(const _: () = assert_fits_cap(MessageKind::$name, 0 $($(+ <$type>::MAX_SIZE)*)?);)*
    };
}

/// Asserts that the longest valid payload of a message kind fits within its size cap.
const fn assert_fits_cap(kind: MessageKind, max_size: usize) {
    assert!(max_size <= kind.max_payload());
}

use Priority::{Critical, High, Low, Normal};
use Unrequested::{Always, Never, UnlessAnswer};
const KIB: usize = 1024;

messages! {
    /// Opens the conversation: the node that dialed says who it is, which chain it follows, and how
    /// long that chain is.
    Handshake {
        /// The sender's identity and the state of its chain.
        hello: Hello,
    } = 0x01 {
        name: "handshake",
        max_payload: KIB,
        priority: Critical,
        unrequested: Never,
        request: false,
    }

    /// Accepts a handshake: the node that was dialed says who it is, and how long its own chain is.
    HandshakeAck {
        /// The sender's identity and the state of its chain.
        hello: Hello,
        /// Selected protocol version: the highest that both support.
        version: u16,
        /// IP address of the dialing node as the sender sees it, in the form of a [`PeerAddress`].
        /// Nodes learn their own address from it.
        seen: [u8; 16],
    } = 0x02 {
        name: "handshake-ack",
        max_payload: KIB,
        priority: Critical,
        unrequested: Never,
        request: false,
    }

    /// Keeps the connection alive.
    Heartbeat = 0x03 {
        name: "heartbeat",
        max_payload: 0,
        priority: Critical,
        unrequested: Always,
        request: false,
    }

    /// Asks for a pong, to measure the round trip and to see whether the peer is still there.
    Ping {
        /// A number that the receiver returns in its pong.
        nonce: u64,
        /// The sender's clock: Unix time in milliseconds.
        time: u64,
    } = 0x04 {
        name: "ping",
        max_payload: 16,
        priority: Critical,
        unrequested: Always,
        request: false,
    }

    /// Answers a ping.
    Pong {
        /// The nonce of the ping that this answers.
        nonce: u64,
        /// The sender's clock: Unix time in milliseconds.
        time: u64,
    } = 0x05 {
        name: "pong",
        max_payload: 16,
        priority: Critical,
        unrequested: Never,
        request: false,
    }

    /// Follows other messages, to find out when they have arrived.
    Probe {
        /// A number that the receiver returns in its answer.
        number: u32,
    } = 0x06 {
        name: "probe",
        max_payload: 4,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Says when a probe has arrived, from which its sender works out how fast it can upload.
    ProbeAck {
        /// The number of the probe that this answers.
        number: u32,
        /// When the probe arrived, in microseconds since any moment that is fixed for the
        /// connection.
        time: u64,
    } = 0x07 {
        name: "probe-ack",
        max_payload: 12,
        priority: Critical,
        unrequested: Never,
        request: false,
    }

    /// Asks for the addresses of other nodes.
    GetPeers = 0x10 {
        name: "get-peers",
        max_payload: 0,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Tells the receiver where other nodes listen, so that it can dial them.
    Peers {
        /// Whether this answers a `GetPeers`. An announcement may overtake the answer and must not
        /// be mistaken for it.
        answer: bool,
        /// The addresses of other nodes, at most [`MAX_PEERS`](super::limits::MAX_PEERS).
        addresses: Vec<PeerAddress>,
    } = 0x11 {
        name: "peers",
        max_payload: 64 * KIB,
        priority: Normal,
        unrequested: UnlessAnswer,
        request: false,
    }

    /// Asks for the nodes whose ids are closest to a target, by XOR distance, as one step of a
    /// Kademlia lookup.
    FindNode {
        /// A number that the receiver returns in its answer.
        nonce: u64,
        /// The id whose closest nodes are wanted.
        target: NodeId,
        /// The sender's own signed address record, if it knows its address.
        own: Option<NodeRecord>,
    } = 0x12 {
        name: "find-node",
        max_payload: KIB,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Answers a lookup with the closest nodes that the sender knows.
    Nodes {
        /// The nonce of the request that this answers.
        nonce: u64,
        /// The sender's own signed address record, if it knows its address.
        own: Option<NodeRecord>,
        /// The closest nodes that the sender knows, at most
        /// [`MAX_RECORDS`](super::limits::MAX_RECORDS).
        records: Vec<NodeRecord>,
    } = 0x13 {
        name: "nodes",
        max_payload: 4 * KIB,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Asks for the addresses of other nodes, except for those that the sender already knows.
    GetPeersExcept {
        /// The most addresses that the answer may contain.
        limit: u32,
        /// The addresses that the sender already knows, which the answer leaves out.
        known: Vec<PeerAddress>,
    } = 0x14 {
        name: "get-peers-except",
        max_payload: 64 * KIB,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Asks for the headers after the last block that both nodes have, which is how a download
    /// begins.
    GetHeaders {
        /// A block locator: ids of the sender's chain from its tip backward, increasingly far
        /// apart, and at most [`MAX_LOCATOR`](super::limits::MAX_LOCATOR).
        locator: Vec<BlockId>,
    } = 0x20 {
        name: "get-headers",
        max_payload: 4 * KIB,
        priority: Normal,
        unrequested: Always,
        request: true,
    }

    /// Delivers the headers of consecutive blocks, so that the receiver can check a chain before it
    /// downloads the blocks.
    Headers {
        /// Whether this answers a `GetHeaders`. An announcement may overtake the answer and must
        /// not be mistaken for it.
        answer: bool,
        /// Consecutive block headers, each the child of the one before, and at most
        /// [`MAX_HEADERS`](super::limits::MAX_HEADERS).
        headers: Vec<Header>,
    } = 0x21 {
        name: "headers",
        max_payload: 328 * KIB,
        priority: Normal,
        unrequested: UnlessAnswer,
        request: false,
    }

    /// Asks for a whole block whose header the sender has checked.
    GetBlock {
        /// The id of the requested block.
        id: BlockId,
    } = 0x22 {
        name: "get-block",
        max_payload: 32,
        priority: Normal,
        unrequested: Never,
        request: true,
    }

    /// Delivers a block that the receiver asked for: its header and all its payments.
    Block {
        /// The requested block.
        block: Arc<Block>,
    } = 0x23 {
        name: "block",
        max_payload: MAX_PAYLOAD,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Asks for a range of blocks on the main chain by their height, each of which comes in a
    /// message of its own.
    GetBlocks {
        /// The height of the first requested block.
        height: u64,
        /// The number of requested blocks. A node sends at most
        /// [`MAX_BLOCKS`](super::limits::MAX_BLOCKS).
        count: u32,
    } = 0x24 {
        name: "get-blocks",
        max_payload: 12,
        priority: Normal,
        unrequested: Never,
        request: true,
    }

    /// Says that the sender doesn't have the blocks or payments that it was asked for.
    NotFound {
        /// The ids of the blocks or transactions that the sender lacks, at most
        /// [`MAX_IDS`](super::limits::MAX_IDS).
        ids: Vec<Hash256>,
    } = 0x26 {
        name: "not-found",
        max_payload: 33 * KIB,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Asks for the headers after the last block that both nodes have, up to a given block.
    GetHeadersUntil {
        /// The last block whose header is needed.
        last: BlockId,
        /// The most headers that the answer may contain.
        limit: u32,
        /// A block locator of the sender's chain, as in [`GetHeaders`](Message::GetHeaders).
        locator: Vec<BlockId>,
    } = 0x27 {
        name: "get-headers-until",
        max_payload: 4 * KIB,
        priority: Normal,
        unrequested: Always,
        request: true,
    }

    /// Asks for a part of the accounts as they were after a block, in order to start from that
    /// snapshot.
    GetStatePart {
        /// The block after which the snapshot of the accounts was taken.
        block: BlockId,
        /// The key prefix of the requested subtree of accounts.
        prefix: Prefix,
    } = 0x28 {
        name: "get-state-part",
        max_payload: 65,
        priority: Normal,
        unrequested: Never,
        request: true,
    }

    /// Delivers a part of a snapshot: either its accounts, or the hashes of its smaller parts.
    StatePart {
        /// The block after which the snapshot of the accounts was taken.
        block: BlockId,
        /// The key prefix of the subtree of accounts that this part covers.
        prefix: Prefix,
        /// The hashes of this snapshot part's 16 subtrees, if it has many accounts, with zeros for
        /// empty subtrees.
        children: Vec<Hash256>,
        /// The accounts in this part of the snapshot, at most
        /// [`MAX_ACCOUNTS`](super::limits::MAX_ACCOUNTS).
        accounts: Vec<StateEntry>,
    } = 0x29 {
        name: "state-part",
        max_payload: 80 * KIB,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Passes on signed payments, which the receiver checks, keeps in its mempool, and relays.
    Transactions {
        /// The relayed transactions, at most [`MAX_IDS`](super::limits::MAX_IDS).
        transactions: Vec<Transaction>,
    } = 0x30 {
        name: "transaction",
        max_payload: 160 * KIB,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Sends a new block without being asked, which is the fastest way to spread a small one.
    NewBlock {
        /// The new block.
        block: Arc<Block>,
    } = 0x31 {
        name: "new-block",
        max_payload: MAX_UNREQUESTED_BLOCK,
        priority: High,
        unrequested: Always,
        request: false,
    }

    /// Asks the receiver to announce its waiting payments with the highest fees.
    GetMempool {
        /// The most transaction ids that the answer may contain.
        limit: u32,
    } = 0x32 {
        name: "get-mempool",
        max_payload: 4,
        priority: Normal,
        unrequested: Always,
        request: true,
    }

    /// Lists the ids of payments, so that the receiver can ask for those that it lacks.
    Announce {
        /// The ids of the announced transactions, at most [`MAX_IDS`](super::limits::MAX_IDS).
        ids: Vec<TxId>,
    } = 0x34 {
        name: "announce",
        max_payload: 33 * KIB,
        priority: Low,
        unrequested: Always,
        request: false,
    }

    /// Asks for payments that the receiver has announced.
    GetData {
        /// The ids of the requested transactions, at most [`MAX_IDS`](super::limits::MAX_IDS).
        ids: Vec<TxId>,
    } = 0x35 {
        name: "get-data",
        max_payload: 33 * KIB,
        priority: Low,
        unrequested: Always,
        request: true,
    }

    /// Sends a block with only a short id for each payment, because the receiver has most of them
    /// in its mempool.
    CompactBlock {
        /// Whether this answers a `GetCompactBlock`.
        answer: bool,
        /// The block's header.
        header: Header,
        /// A random salt for the short transaction ids, so that nobody can prepare transactions
        /// whose short ids collide.
        key: u64,
        /// The short ids of the block's transactions, in order.
        ids: Vec<u32>,
    } = 0x36 {
        name: "compact-block",
        max_payload: 424 * KIB,
        priority: High,
        unrequested: UnlessAnswer,
        request: false,
    }

    /// Asks for the payments of a compact block that are not in the sender's mempool.
    GetBlockTransactions {
        /// The block's id.
        id: BlockId,
        /// The positions of the requested transactions in the block, in ascending order.
        indexes: Vec<u32>,
    } = 0x37 {
        name: "get-block-transactions",
        max_payload: 424 * KIB,
        priority: High,
        unrequested: Always,
        request: true,
    }

    /// Delivers the payments that the receiver needs to complete a compact block.
    BlockTransactions {
        /// The block's id.
        id: BlockId,
        /// The requested transactions.
        transactions: Vec<Transaction>,
    } = 0x38 {
        name: "block-transactions",
        max_payload: 160 * KIB,
        priority: High,
        unrequested: Never,
        request: false,
    }

    /// Asks for a new block with only short ids in place of its payments, although a small block is
    /// sent whole.
    GetCompactBlock {
        /// The block's id.
        id: BlockId,
    } = 0x39 {
        name: "get-compact-block",
        max_payload: 32,
        priority: High,
        unrequested: Never,
        request: true,
    }

    /// Asks the receiver to announce new payments instead of sending them, because the sender gets
    /// them sooner elsewhere.
    AnnounceOnly = 0x3a {
        name: "announce-only",
        max_payload: 0,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Announces a block that the sender mined with a proof of space, which peers request if they
    /// accept the proof.
    ProofSubmission {
        /// The block's header, which contains the proof.
        header: Header,
    } = 0x40 {
        name: "proof-submission",
        max_payload: KIB,
        priority: High,
        unrequested: Always,
        request: false,
    }

    /// Tells the miner of a block that it has joined the sender's main chain.
    BlockAccepted {
        /// The id of the accepted block.
        id: BlockId,
        /// The height of the accepted block.
        height: u64,
    } = 0x41 {
        name: "block-accepted",
        max_payload: 40,
        priority: High,
        unrequested: Always,
        request: false,
    }

    /// Carries a message of a custom protocol that is passed on to all nodes.
    Publish {
        /// The node that first published the message, which is not authenticated.
        origin: NodeId,
        /// A random number that distinguishes otherwise identical published messages.
        nonce: u64,
        /// The name of the custom protocol that receives the message.
        topic: String,
        /// Name of the message within its protocol.
        kind: String,
        /// The message's payload, at most [`MAX_DATA`](super::limits::MAX_DATA) bytes.
        data: Bytes,
    } = 0x50 {
        name: "publish",
        max_payload: 65 * KIB,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Carries a message of a custom protocol to this peer only.
    Custom {
        /// The number of the [`Receipt`](Message::Receipt) that the receiver should send back, or 0
        /// for none.
        receipt: u64,
        /// The name of the custom protocol that receives the message, or empty if the node itself
        /// only confirms it. Releases before 0.1.4 ignore a message with an empty name.
        protocol: String,
        /// Name of the message within its protocol.
        kind: String,
        /// The message's payload, at most [`MAX_DATA`](super::limits::MAX_DATA) bytes.
        data: Bytes,
    } = 0x51 {
        name: "custom",
        max_payload: 65 * KIB,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Confirms that a message was delivered to its custom protocol.
    Receipt {
        /// The receipt number that the delivered message asked for.
        number: u64,
    } = 0x52 {
        name: "receipt",
        max_payload: 8,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Lists the ids of published messages, so that the receiver can ask for those that it has
    /// missed.
    AnnouncePublished {
        /// The ids of the announced messages, at most [`MAX_IDS`](super::limits::MAX_IDS).
        ids: Vec<Hash256>,
    } = 0x53 {
        name: "announce-published",
        max_payload: 33 * KIB,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Asks for published messages that were announced or, without any ids, for later ones to be
    /// pushed.
    GetPublished {
        /// The ids of the requested messages, at most [`MAX_IDS`](super::limits::MAX_IDS).
        ids: Vec<Hash256>,
    } = 0x54 {
        name: "get-published",
        max_payload: 33 * KIB,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Asks the receiver to announce published messages instead of sending them.
    Prune = 0x55 {
        name: "prune",
        max_payload: 0,
        priority: Normal,
        unrequested: Never,
        request: false,
    }

    /// Carries one piece of a large published message, so that the receiver can pass it on before
    /// the rest has arrived.
    Piece {
        /// The piece, with the proof that it belongs to its message.
        piece: Arc<Piece>,
    } = 0x56 {
        name: "piece",
        max_payload: 65 * KIB,
        priority: Low,
        unrequested: Never,
        request: false,
    }

    /// Asks the receiver to dial the sender back, to find out whether others can reach it.
    CheckAddress {
        /// The port at which the receiver should dial the sender back.
        port: u16,
    } = 0x58 {
        name: "check-address",
        max_payload: 2,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Says whether dialing the receiver back has worked, and at which address the sender sees it.
    AddressChecked {
        /// The IP address at which the sender sees the receiver, in the form of a [`PeerAddress`].
        ip: [u8; 16],
        /// The port at which the sender's dial-back reached the receiver, or else the source port
        /// of this connection.
        port: u16,
        /// Whether the sender has reached the receiver.
        reachable: bool,
    } = 0x59 {
        name: "address-checked",
        max_payload: 19,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Asks the receiver to introduce the sender to another peer behind a router.
    GetIntroduction {
        /// The nodes that the sender does not want to be introduced to, at most
        /// [`MAX_IDS`](super::limits::MAX_IDS).
        except: Vec<NodeId>,
    } = 0x5a {
        name: "get-introduction",
        max_payload: 33 * KIB,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Begins hole punching: it tells two nodes behind routers where and when to dial each other.
    Introduce {
        /// The node to dial for hole punching, and where and when to dial it.
        introduction: Introduction,
    } = 0x5b {
        name: "introduce",
        max_payload: 54,
        priority: Critical,
        unrequested: Always,
        request: false,
    }

    /// Asks for the receiver's address in its local network, because another node is behind the
    /// same router.
    GetLocalAddress {
        /// The node that wants the receiver's local address, and is behind the same router.
        node: NodeId,
    } = 0x5c {
        name: "get-local-address",
        max_payload: 32,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Says where a node listens in its local network, through a common peer that passes it on.
    LocalAddress {
        /// The node that the address is meant for. When the peer that both nodes share forwards the
        /// message, this is instead the node that the address belongs to.
        node: NodeId,
        /// A private IP address, in the form of a [`PeerAddress`].
        ip: [u8; 16],
        /// The port at which the node listens in its local network, or 0 if it does not.
        port: u16,
    } = 0x5d {
        name: "local-address",
        max_payload: 50,
        priority: Normal,
        unrequested: Always,
        request: false,
    }

    /// Answers a ping, and reports the height of the sender's tip.
    TipPong {
        /// The nonce of the ping that this answers.
        nonce: u64,
        /// The height of the sender's tip, which replaces the time field of a
        /// [`Pong`](Message::Pong). This message therefore has the same size as a `Pong`, and is
        /// counted as one.
        height: u64,
    } = 0x5e {
        name: "tip-pong",
        max_payload: 16,
        priority: Critical,
        unrequested: Never,
        request: false,
    }

    /// Says why the sender is closing a connection that has no error.
    Goodbye {
        /// Why the sender is closing the connection.
        reason: GoodbyeReason,
    } = 0x7e {
        name: "goodbye",
        max_payload: KIB,
        priority: High,
        unrequested: Never,
        request: false,
    }

    /// Says which error makes the sender close the connection.
    Error {
        /// The kind of error.
        code: ErrorCode,
        /// A human-readable description of the error.
        text: String,
    } = 0x7f {
        name: "error",
        max_payload: KIB,
        priority: Critical,
        unrequested: Never,
        request: false,
    }
}

impl Message {
    /// Returns whether the sender marked the message as the answer to a request.
    pub const fn is_answer(&self) -> bool {
        matches!(
            self,
            Self::Peers { answer: true, .. }
                | Self::Headers { answer: true, .. }
                | Self::CompactBlock { answer: true, .. }
        )
    }

    pub(crate) const fn has_whole_block(&self) -> bool {
        matches!(self, Self::Block { .. } | Self::NewBlock { .. })
    }
}

impl MessageKind {
    /// Returns the name of this message kind in events, metrics and the dashboard.
    pub const fn name(self) -> &'static str {
        self.properties().name
    }

    /// Returns the size cap of this message kind's payload, in bytes.
    pub const fn max_payload(self) -> usize {
        self.properties().max_payload
    }

    /// Returns the priority with which messages of this kind are usually sent.
    pub const fn priority(self) -> Priority {
        self.properties().priority
    }

    /// Returns which messages of this kind count toward the rate limit for unrequested messages.
    pub(crate) const fn unrequested(self) -> Unrequested {
        self.properties().unrequested
    }

    /// Returns whether messages of this kind request a part of the chain or of the mempool. Pings
    /// and requests for addresses do not count, since every peer gets them.
    pub const fn is_request(self) -> bool {
        self.properties().request
    }
}
