//! Formats the frames and notes of a conversation as text.

use super::gist::FrameSubject;
use super::{Conversation, ConversationLine};
use crate::state::model::{Severity, Snapshot};
use crate::values::format::{self, coins, exact};
use rumormill_node::capture::Note;
use rumormill_node::chain::{BlockId, NodeId, Transfer};
use rumormill_node::proto::Direction;
use rumormill_node::util::sanitize;
use rumormill_node::wire::{Capabilities, Field, Value, dissect};
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::ops::Range;

/// The names of the message fields that hold amounts of coins.
const AMOUNTS: [&str; 3] = ["amount", "balance", "fee"];
/// A label for each capability bit of a handshake.
const CAPABILITIES: [(Capabilities, &str); 20] = [
    (Capabilities::RELAY, "payments"),
    (Capabilities::DHT, "node lookups"),
    (Capabilities::QUERY, "one query only"),
    (Capabilities::PROTOCOLS, "custom protocols"),
    (Capabilities::CHUNKS, "chunks"),
    (Capabilities::COMPACT_BLOCKS, "compact blocks"),
    (Capabilities::RANGES, "block ranges"),
    (Capabilities::COMPRESSION, "compression"),
    (Capabilities::SNAPSHOTS, "snapshots"),
    (Capabilities::ACCEPTANCE, "block receipts"),
    (Capabilities::REFERRALS, "referrals"),
    (Capabilities::ANNOUNCE_ONLY, "unasked payments"),
    (Capabilities::ADDRESS_CHECKS, "address checks"),
    (Capabilities::UNCHECKED_PORT, "port not checked yet"),
    (Capabilities::PUNCHING, "hole punching"),
    (Capabilities::LOCAL_ADDRESSES, "local addresses"),
    (Capabilities::TIP_PONGS, "tips in pongs"),
    (Capabilities::PROMPT_FETCHES, "prompt fetches"),
    (Capabilities::QUEUED_BLOCKS, "queued blocks"),
    (Capabilities::PROBES, "probes"),
];

/// One field of a captured frame, formatted for display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FieldLine {
    pub name: String,
    /// The nesting depth of the field: the number of structs and lists that contain it.
    pub depth: usize,
    pub value: String,
    /// The range of the frame's bytes that the field occupies. It is empty for a struct, whose
    /// members follow as fields of their own.
    pub bytes: Range<usize>,
}

/// Formats captured messages, resolving their ids to block heights and node names.
pub struct Glossary<'a> {
    snapshot: &'a Snapshot,
    heights: BTreeMap<BlockId, u64>,
    /// Heights with several blocks, which only their ids tell apart.
    contested: BTreeSet<u64>,
}

impl<'a> Glossary<'a> {
    pub fn new(conversation: &Conversation, snapshot: &'a Snapshot) -> Self {
        let mut heights: BTreeMap<_, _> =
            conversation.lines.iter().flat_map(|line| line.gist.heights.iter().copied()).collect();
        heights.extend(snapshot.chain.iter().map(|block| (block.hashes.0, block.height)));
        // Old recordings give every block the id zero, which therefore identifies none.
        heights.remove(&BlockId::default());

        let mut seen = BTreeSet::new();
        let contested = heights.values().copied().filter(|height| !seen.insert(*height)).collect();
        Self { snapshot, heights, contested }
    }

    /// Summarizes a frame in a few words, or returns the sentence of a note.
    pub fn summary(&self, line: &ConversationLine) -> String {
        if let Some(note) = line.note() {
            return describe(note).0;
        }

        let subject = match (&line.gist.subject, &line.gist.heights[..]) {
            (FrameSubject::Blocks(first, last), [(id, _)]) if first == last => self.block(id),
            (FrameSubject::Blocks(first, last), _) => blocks(*first, *last),
            (FrameSubject::Block(id), _) => self.block(id),
            (FrameSubject::After(id), _) => format!("after {}", self.block(id)),
            (FrameSubject::Payment(transfer), _) => self.payment(transfer),
            (FrameSubject::Other(text), _) => text.clone(),
        };
        match &line.gist.detail {
            Some(detail) => format!("{subject}, {detail}"),
            None => subject,
        }
    }

    /// Decodes and formats the fields of a frame, as far as its bytes were captured.
    pub fn fields(&self, line: &ConversationLine) -> Vec<FieldLine> {
        let Some(frame) = line.frame() else { return Vec::new() };
        let word = |field: Field| FieldLine {
            value: capabilities(&field, &frame.start).unwrap_or_else(|| self.value(&field)),
            name: field.name.replace('_', " "),
            depth: field.depth,
            bytes: field.bytes,
        };
        dissect(&frame.start).fields.into_iter().map(word).collect()
    }

    /// The first and the last height of the blocks that a frame or a note is about.
    pub(super) fn heights(&self, line: &ConversationLine) -> Option<(u64, u64)> {
        match (line.note(), &line.gist.subject) {
            (Some(Note::Valid { height }), _) => Some((*height, *height)),
            (None, FrameSubject::Blocks(first, last)) => Some((*first, *last)),
            (None, FrameSubject::Block(id)) => {
                self.heights.get(id).map(|height| (*height, *height))
            }
            _ => None,
        }
    }

    fn value(&self, field: &Field) -> String {
        match &field.value {
            // The first field is the frame's length. It says "follow" because it leaves out its own
            // four bytes, which the size in the diagram includes.
            Value::Number(length) if field.bytes.start == 0 => format!("{length} bytes follow"),
            Value::Number(number) => match u64::try_from(*number) {
                Ok(amount) if AMOUNTS.contains(&&*field.name) => coins(amount),
                _ => number.to_string(),
            },
            Value::Word(word) => word.clone(),
            Value::Text(text) => format!("\"{}\"", sanitize(text)),
            Value::Bytes(length) => format::plural(*length, "byte", "bytes"),
            Value::Ip(ip) => ip.to_string(),
            Value::Address(address) => address.to_string(),
            Value::Block(id) => match self.heights.get(id) {
                Some(height) => format!("block {} ({})", exact(*height), id.short()),
                None => id.short(),
            },
            Value::Node(id) => match self.name(id) {
                Some(name) => format!("{name} ({})", id.short()),
                None => id.short(),
            },
            Value::Hash(hash) => hash.short(),
            Value::List(count) => exact(*count),
            Value::Header(header) => {
                format!("block {} ({})", exact(header.height), header.id().short())
            }
            Value::Transfer(transfer) => self.payment(transfer),
            _ => String::new(),
        }
    }

    fn block(&self, id: &BlockId) -> String {
        match self.heights.get(id) {
            Some(height) if self.contested.contains(height) => {
                format!("block {} ({})", exact(*height), id.short())
            }
            Some(height) => blocks(*height, *height),
            None => format!("id {}", id.short()),
        }
    }

    fn payment(&self, transfer: &Transfer) -> String {
        let [from, to] = [transfer.from, transfer.to].map(|account| {
            let id = NodeId(account.0);
            self.name(&id).map_or_else(|| id.short(), str::to_owned)
        });
        format!("{from} pays {to} {}", coins(transfer.amount))
    }

    fn name(&self, id: &NodeId) -> Option<&'a str> {
        let id = id.to_string();
        let nodes = &self.snapshot.nodes;
        let own = nodes.iter().find(|node| node.id == id).map(|node| &*node.name);
        own.or_else(|| {
            nodes
                .iter()
                .flat_map(|node| &node.peers)
                .find(|peer| peer.id == id)
                .map(|peer| &*peer.name)
        })
    }
}

/// Lists the features that a handshake's capabilities field announces. Returns `None` for other
/// fields.
fn capabilities(field: &Field, frame: &[u8]) -> Option<String> {
    if field.name != "capabilities" {
        return None;
    }
    let bits = Capabilities(u64::from_le_bytes(frame.get(field.bytes.clone())?.try_into().ok()?));

    let known = CAPABILITIES.iter().filter(|(capability, _)| bits.has(*capability));
    let mut words: Vec<String> = known.map(|(_, word)| (*word).to_owned()).collect();
    let unknown = bits.0.count_ones() as usize - words.len();
    if unknown > 0 {
        words.push(format!("{unknown} unknown"));
    }
    Some(if words.is_empty() { "none".to_owned() } else { words.join(", ") })
}

/// Formats a range of heights as `block 7` or `blocks 1 to 19`.
pub(super) fn blocks(first: u64, last: u64) -> String {
    if first == last {
        format!("block {}", exact(first))
    } else {
        format!("blocks {} to {}", exact(first), exact(last))
    }
}

/// Describes a captured note from the node's point of view, and returns its severity too.
pub(super) fn describe(note: &Note) -> (String, Option<Severity>) {
    use Severity::{Critical, Notice, Warning};
    let (text, severity) = match note {
        Note::Opened { direction, address, transport } => {
            let verb = if *direction == Direction::Outbound { "dialed" } else { "was dialed from" };
            (format!("{verb} {address}{}", encryption(transport.as_deref())), None)
        }
        Note::Joined => ("the start of this connection was not captured".to_owned(), Some(Notice)),
        Note::Malformed { reason } => (format!("cannot read this frame: {reason}"), Some(Critical)),
        Note::Valid { height } => (format!("block {} is valid", exact(*height)), None),
        Note::Invalid { height, reason } => {
            (format!("block {} is invalid: {reason}", exact(*height)), Some(Critical))
        }
        Note::Dropped { reason } => (format!("dropped this message: {reason}"), Some(Warning)),
        Note::Penalized { points, reason } => {
            (format!("penalty of {}: {reason}", f64::from(*points) / 100.0), Some(Warning))
        }
        Note::Banned { reason } => (format!("banned the peer: {reason}"), Some(Critical)),
        Note::Mined { height } => (format!("mined block {}", exact(*height)), None),
        Note::Synced { height } => (format!("in sync at block {}", exact(*height)), None),
        Note::Closed { reason } => (format!("disconnected: {reason}"), Some(Warning)),
        _ => (String::new(), None),
    };
    (sanitize(&text), severity)
}

fn encryption(transport: Option<&str>) -> String {
    match transport {
        None => String::new(),
        Some("plain") => "; not encrypted".to_owned(),
        Some("noise") => "; encrypted with Noise".to_owned(),
        Some(other) => format!("; encrypted with {}", other.to_uppercase()),
    }
}
