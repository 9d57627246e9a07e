//! The lines between a node and a program: events one way, and actions the other.

use rumormill_node::chain::{AccountId, BlockId, NodeId, RefusalReason, Transfer, TxId};
use rumormill_node::proto::{ChainReorg, ProtocolContext};
use serde::de::IgnoredAny;
use serde::de::value::MapDeserializer;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// The most characters of a program's line that an error message quotes.
const QUOTED: usize = 400;

/// The JSON line that tells a protocol program about an event, with the node and the time.
#[derive(Serialize)]
pub(super) struct EventLine<'a> {
    #[serde(flatten)]
    pub event: &'a ProgramEvent<'a>,
    pub node: NodeId,
    /// The time of the event, as Unix time in seconds.
    pub time: f64,
    /// The time of the event by the node's own clock, as Unix time in seconds. Present only if that
    /// clock is skewed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock: Option<f64>,
    /// The ids of the cluster's nodes. They are sent only in a process's first event, because
    /// repeating them for each node would make the start of a large cluster quadratic.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub members: Option<Vec<NodeId>>,
    /// Tells the program that it runs under a debugger, without a time limit. Sent only in the
    /// first event.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub debug: Option<bool>,
}

#[derive(Serialize)]
#[serde(tag = "event", rename_all = "kebab-case")]
pub(super) enum ProgramEvent<'a> {
    Start {
        seed: usize,
        name: String,
        params: Map<String, Value>,
        store: BTreeMap<String, Box<RawValue>>,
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
        data: Box<RawValue>,
    },
    Published {
        origin: NodeId,
        kind: &'a str,
        data: Box<RawValue>,
    },
    Timer {
        name: String,
        data: Box<RawValue>,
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
    Mined {
        id: BlockId,
        height: u64,
    },
    Fetched {
        id: BlockId,
        height: u64,
    },
    Final {
        id: BlockId,
        height: u64,
    },
    Refused {
        id: BlockId,
        reason: RefusalReason,
    },
}

/// An action that a protocol program asks its node to perform. Its `data` or `value` is read
/// separately; see [`read_action`].
#[derive(Deserialize)]
#[serde(tag = "do", rename_all = "kebab-case", deny_unknown_fields)]
pub(super) enum ProgramAction {
    Send {
        to: NodeId,
        kind: String,
        #[serde(default, rename = "data")]
        _data: IgnoredAny,
    },
    Publish {
        kind: String,
        #[serde(default, rename = "data")]
        _data: IgnoredAny,
    },
    Timer {
        after: f64,
        name: String,
        #[serde(default, rename = "data")]
        _data: IgnoredAny,
    },
    Report {
        text: String,
    },
    Set {
        name: String,
        #[serde(rename = "value")]
        _value: IgnoredAny,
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
    SendDatagram {
        to: NodeId,
        kind: String,
        #[serde(default, rename = "data")]
        _data: IgnoredAny,
    },
    CancelTimer {
        name: String,
    },
    Store {
        key: String,
        #[serde(rename = "value")]
        _value: IgnoredAny,
    },
    Remove {
        key: String,
    },
    Agree {
        key: String,
        #[serde(rename = "value")]
        _value: IgnoredAny,
    },
    Mine {
        parent: Option<BlockId>,
    },
    Fetch {
        id: BlockId,
    },
    Finalize {
        id: BlockId,
    },
    Fail {
        text: String,
        #[serde(default)]
        details: String,
    },
    Heard {
        rumor: String,
        from: Option<NodeId>,
    },
    Done {},
}

/// Parses a line of a protocol program's output into an action, and its `data` or `value` as raw
/// JSON. That stays outside the enum, because serde would otherwise convert the numbers in it.
pub(super) fn read_action(line: &[u8]) -> serde_json::Result<(ProgramAction, &RawValue)> {
    let mut fields: BTreeMap<String, &RawValue> = serde_json::from_slice(line)?;
    let data = fields.iter_mut().find(|(name, _)| matches!(name.as_str(), "data" | "value"));
    let data = data.map_or(RawValue::NULL, |(_, data)| std::mem::replace(data, RawValue::NULL));
    Ok((ProgramAction::deserialize(MapDeserializer::new(fields.into_iter()))?, data))
}

/// Truncates a line of a program's output for quoting in a message.
pub(super) fn quote(line: &str) -> String {
    line.char_indices()
        .nth(QUOTED)
        .map_or_else(|| line.to_owned(), |(end, _)| format!("{}…", &line[..end]))
}

/// Returns whether a line has an invalid id, such as a node's name, where a [`ProgramAction`] needs
/// one.
pub(super) fn has_wrong_id(line: &[u8]) -> bool {
    let action: Value = serde_json::from_slice(line).unwrap_or_default();
    ["to", "from", "id", "account", "parent"]
        .iter()
        .filter_map(|key| action[key].as_str())
        .any(|id| id.parse::<NodeId>().is_err())
}

/// The reply to a protocol program's query about the chain.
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
    /// The block's timestamp, as Unix time in seconds.
    time: f64,
    miner: AccountId,
    on_main_chain: bool,
    /// The block's payments, or `None` if its body is not in memory.
    payments: Option<Vec<PaymentFields>>,
}

impl BlockFields {
    pub(super) fn find(cx: &ProtocolContext<'_>, id: BlockId) -> Option<Self> {
        let header = cx.ledger().header(&id)?;
        let payments = cx.block(&id).map(|block| {
            block
                .transactions
                .iter()
                .map(|paid| PaymentFields::new(paid.id(), &paid.transfer))
                .collect()
        });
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
