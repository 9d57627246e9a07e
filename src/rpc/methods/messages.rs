//! `net_messages`: the captured messages of a node, as the dashboard explains them.

use super::names::find_peer;
use super::{Access, Call, Registry, RpcError};
use rumormill_node::capture::{self, Content, Query, Remote};
use rumormill_scenario::state::model::{
    Conversation, ConversationLine, Glossary, NodeSnapshot, Snapshot,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;

const DESCRIPTION: &str = "\
Lists the first and the latest messages on each connection, oldest first. The last few closed \
                           connections are included. In a cluster of more than 32, a node only \
                           starts capturing a peer's messages when you first ask for them.";

pub(super) fn add(methods: &mut Registry) {
    methods.add_in_process("net_messages", Access::Private, DESCRIPTION, messages);
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Selection {
    /// The peer's name, id or address. Defaults to all peers.
    #[schemars(extend("examples" = ["n1"]))]
    peer: Option<String>,
    /// Return only entries with a higher `number`, to poll for new ones.
    after: Option<u64>,
}

/// A message on a connection, or a note about it.
#[derive(Serialize, JsonSchema)]
struct CapturedEntry {
    /// The entry's sequence number, which grows with each entry of a node.
    number: u64,
    /// Unix time in microseconds.
    at: u64,
    connection: u64,
    /// The peer's id.
    peer: String,
    /// A summary of the message, or the note in words.
    text: String,
    /// The message's frame. It's absent for a note.
    #[serde(skip_serializing_if = "Option::is_none")]
    frame: Option<CapturedFrame>,
    /// Present for a note. Its `what` is `opened`, `joined`, `malformed`, `valid`, `invalid`,
    /// `dropped`, `penalized`, `banned`, `mined`, `synced` or `closed`.
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<Value>,
}

/// A frame, before compression and encryption.
#[derive(Serialize, JsonSchema)]
struct CapturedFrame {
    /// The kind of the frame's message, or `unknown`.
    kind: &'static str,
    /// What this kind of message is for.
    purpose: &'static str,
    /// Whether the node sent the frame, rather than received it.
    is_sent: bool,
    /// How many frames the connection had carried before this one.
    index: u64,
    /// How many frames right before this one were not kept; `null` if the result has nothing
    /// earlier from the same connection.
    missing: Option<u64>,
    /// The frame's size in bytes.
    size: u32,
    /// The size with which the frame was sent, if it was compressed.
    compressed: Option<u32>,
    /// Whether the frame was sent in several chunks.
    is_chunked: bool,
    /// The frame's first 256 bytes in hexadecimal.
    start: String,
    /// The fields in these bytes. A struct or a list is followed by its parts.
    fields: Vec<CapturedField>,
}

/// One field of a frame.
#[derive(Serialize, JsonSchema)]
struct CapturedField {
    name: String,
    /// The number of structs and lists that contain the field.
    depth: usize,
    /// The field's value, as the dashboard shows it.
    value: String,
    /// Where the field's own bytes begin in the frame.
    offset: usize,
    /// The number of the field's own bytes, which is 0 for a struct.
    length: usize,
}

async fn messages(call: Call<Selection>) -> Result<Vec<CapturedEntry>, RpcError> {
    let snapshot = call.server.run.snapshot();
    let node = call.find_node(&snapshot)?;
    let remote = call
        .parameters
        .peer
        .as_deref()
        .map(|peer| find_remote(&snapshot, node, peer))
        .transpose()?;

    let query = Query { remote, after: call.parameters.after.unwrap_or(0) };
    let entries = call
        .any_client()?
        .captured(query)
        .await?
        .ok_or(RpcError::Unsupported("this node captures no messages"))?;

    let mut conversation = Conversation::default();
    conversation.extend(&entries, |_| Duration::ZERO);
    let glossary = Glossary::new(&conversation, &snapshot);
    Ok(conversation.with_gaps().map(|(line, missing)| explain(&glossary, line, missing)).collect())
}

/// Resolves the `peer` parameter of `net_messages`. An address at which no peer is connected is
/// kept as an address, so that it also finds the connections that failed there.
fn find_remote(snapshot: &Snapshot, node: &NodeSnapshot, text: &str) -> Result<Remote, RpcError> {
    match text.parse() {
        Ok(address) if !node.peers.iter().any(|peer| peer.address == text) => {
            Ok(Remote::Address(address))
        }
        _ => find_peer(snapshot, node, text),
    }
}

fn explain(
    glossary: &Glossary<'_>,
    line: &ConversationLine,
    missing: Option<u64>,
) -> CapturedEntry {
    let entry = &line.entry;
    let note = match &entry.content {
        Content::Note(note) => serde_json::to_value(note).ok(),
        Content::Frame(_) => None,
    };
    CapturedEntry {
        number: entry.number,
        at: entry.at.0,
        connection: entry.connection.0,
        peer: entry.peer.to_string(),
        text: glossary.summary(line),
        frame: line.frame().map(|frame| explain_frame(glossary, line, frame, missing)),
        note,
    }
}

fn explain_frame(
    glossary: &Glossary<'_>,
    line: &ConversationLine,
    frame: &capture::FrameSample,
    missing: Option<u64>,
) -> CapturedFrame {
    let fields = glossary.fields(line).into_iter().map(|field| CapturedField {
        name: field.name,
        depth: field.depth,
        value: field.value,
        offset: field.bytes.start,
        length: field.bytes.len(),
    });
    CapturedFrame {
        kind: line.kind(),
        purpose: line.purpose(),
        is_sent: frame.is_sent,
        index: frame.index,
        missing,
        size: frame.size,
        compressed: frame.compressed,
        is_chunked: frame.is_chunked,
        start: hex::encode(&frame.start),
        fields: fields.collect(),
    }
}
