//! The lines between a node and a program: events one way, and actions the other.

use rumormill_node::chain::{AccountId, BlockId, NodeId, Transfer, TxId};
use rumormill_node::proto::{ChainReorg, ProtocolContext};
use serde::{Deserialize, Serialize};
use serde_json::Value;

/// An event, with the node and the time.
#[derive(Serialize)]
pub(super) struct EventLine<'a> {
    #[serde(flatten)]
    pub event: &'a Event<'a>,
    pub node: NodeId,
    /// Unix time in seconds.
    pub time: f64,
}

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(super) enum Event<'a> {
    Start {
        seed: usize,
    },
    PeerConnected {
        peer: NodeId,
    },
    PeerDisconnected {
        peer: NodeId,
    },
    Message {
        from: NodeId,
        kind: &'a str,
        data: Value,
    },
    Published {
        origin: NodeId,
        kind: &'a str,
        data: Value,
    },
    Timer {
        name: String,
        data: Value,
    },
    Tip {
        id: BlockId,
        height: u64,
    },
    Reorg(ChainReorg),
    Payment {
        #[serde(flatten)]
        payment: PaymentFields,
        state: &'static str,
        height: Option<u64>,
    },
}

#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum Action {
    Send {
        to: NodeId,
        kind: String,
        #[serde(default)]
        data: Value,
    },
    Publish {
        kind: String,
        #[serde(default)]
        data: Value,
    },
    Timer {
        after: f64,
        name: String,
        #[serde(default)]
        data: Value,
    },
    Report {
        text: String,
    },
    Set {
        name: String,
        value: Value,
    },
    Pay {
        to: AccountId,
        amount: u64,
        fee: Option<u64>,
    },
    Block {
        height: Option<u64>,
        id: Option<BlockId>,
    },
    Balance {
        account: Option<AccountId>,
    },
    Done {},
}

/// Whether a line has something else where an [`Action`] has an id.
pub(super) fn has_wrong_id(line: &[u8]) -> bool {
    let action: Value = serde_json::from_slice(line).unwrap_or_default();
    ["to", "id", "account"].iter().filter_map(|key| action[key].as_str()).any(|id| id.parse::<NodeId>().is_err())
}

/// The answer to a question about the chain.
#[derive(Serialize)]
pub(super) struct Answer<T> {
    pub answer: T,
}

#[derive(Serialize)]
pub(super) struct PaymentFields {
    id: TxId,
    from: AccountId,
    to: AccountId,
    amount: u64,
    fee: u64,
}

impl PaymentFields {
    pub(super) fn new(id: TxId, &Transfer { from, to, amount, fee, .. }: &Transfer) -> Self {
        Self { id, from, to, amount, fee }
    }
}

#[derive(Serialize)]
pub(super) struct BlockFields {
    id: BlockId,
    parent: BlockId,
    height: u64,
    /// Unix time in seconds.
    time: f64,
    miner: AccountId,
    on_main_chain: bool,
    /// `None` if the body is not in memory.
    payments: Option<Vec<PaymentFields>>,
}

impl BlockFields {
    pub(super) fn find(cx: &ProtocolContext<'_>, id: BlockId) -> Option<Self> {
        let header = cx.ledger().header(&id)?;
        let payments = cx
            .block(&id)
            .map(|block| block.transactions.iter().map(|paid| PaymentFields::new(paid.id(), &paid.transfer)).collect());
        Some(Self {
            id,
            parent: header.parent,
            height: header.height,
            time: header.time as f64 / 1e3,
            miner: header.miner,
            on_main_chain: cx.ledger().at_height(header.height) == Some(id),
            payments,
        })
    }
}

/// The data of a message. A peer can send bytes that are no JSON, which the program gets as a text.
pub(super) fn data(bytes: &[u8]) -> Value {
    serde_json::from_slice(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes).into())
}
