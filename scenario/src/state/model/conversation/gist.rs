//! What a frame is about. It is worked out once, and worded whenever more names and heights may be
//! known.

use crate::values::format;
use rumormill_node::capture::FrameSample;
use rumormill_node::chain::{BlockId, Transfer};
use rumormill_node::util::sanitize;
use rumormill_node::wire::{Field, MessageKind, Value, dissect};

/// The number of fields with which every frame begins: the length and the message code.
const HEADER_FIELDS: usize = 2;
/// The number of fields that a frame's summary quotes if it has no better subject.
const QUOTED_FIELDS: usize = 2;
/// The names of the fields that say nothing about what a message means.
const INCIDENTAL: [&str; 5] = ["answer", "key", "nonce", "receipt", "time"];

#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Gist {
    pub(super) kind: Option<MessageKind>,
    pub(super) subject: FrameSubject,
    /// An addition to the frame's summary: the length of a list that goes with a block, such as
    /// `40 transactions`, or `unasked` for a message that answers no request.
    pub(super) detail: Option<String>,
    /// The blocks whose heights the frame reveals, with those heights.
    pub(super) heights: Vec<(BlockId, u64)>,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum FrameSubject {
    /// The frame is about a range of blocks, given by the first and the last height.
    Blocks(u64, u64),
    Block(BlockId),
    /// The frame is about the blocks that follow the given one.
    After(BlockId),
    Payment(Transfer),
    Other(String),
}

impl Default for FrameSubject {
    fn default() -> Self {
        Self::Other(String::new())
    }
}

impl Gist {
    pub(super) fn of(frame: &FrameSample) -> Self {
        let dissection = dissect(&frame.start);
        let fields = dissection.fields.get(HEADER_FIELDS..).unwrap_or_default();
        let list = outer(fields).find_map(count);

        let (subject, detail) = match subject(fields) {
            Some(subject @ (FrameSubject::Blocks(..) | FrameSubject::Block(_)))
                if !begins_with_list(fields) =>
            {
                (subject, list)
            }
            Some(subject) => (subject, None),
            None => (FrameSubject::Other(list.unwrap_or_else(|| quote(fields))), None),
        };
        let detail = detail.or_else(|| is_unasked(fields).then(|| "unasked".to_owned()));
        Self { kind: dissection.kind, subject, detail, heights: heights(fields) }
    }
}

/// Returns the top-level fields of a message, without the incidental ones.
fn outer(fields: &[Field]) -> impl Iterator<Item = &Field> {
    fields.iter().filter(|field| field.depth == 0 && !INCIDENTAL.contains(&&*field.name))
}

/// Returns whether a message's fields say that it is unsolicited, although messages of its kind can
/// answer a request.
fn is_unasked(fields: &[Field]) -> bool {
    fields.iter().any(|field| {
        field.name == "answer" && matches!(&field.value, Value::Word(word) if word == "false")
    })
}

fn begins_with_list(fields: &[Field]) -> bool {
    outer(fields).next().is_some_and(|field| matches!(field.value, Value::List(_)))
}

/// The first block or single payment that the fields name.
fn subject(fields: &[Field]) -> Option<FrameSubject> {
    // While the fields are inside a list, this is its length.
    let mut listed = None;
    for field in fields {
        if field.depth == 0 {
            listed = None;
        }
        match (&field.value, listed) {
            (Value::List(count), _) => listed = Some(*count),
            (Value::Header(header), _) => {
                let last = header.height.saturating_add(listed.unwrap_or(1).saturating_sub(1));
                return Some(FrameSubject::Blocks(header.height, last));
            }
            (Value::Block(id), Some(_)) if field.depth == 1 => {
                return Some(FrameSubject::After(*id));
            }
            // An id of zeros stands for no block.
            (Value::Block(id), None) if field.depth == 0 && *id != BlockId::default() => {
                return Some(FrameSubject::Block(*id));
            }
            (Value::Transfer(transfer), Some(1)) => return Some(FrameSubject::Payment(*transfer)),
            (Value::Number(height), None) if field.name == "height" => {
                return Some(FrameSubject::Other(format!("height {height}")));
            }
            _ => {}
        }
    }
    None
}

/// Describes the length of a list field, such as `2 addresses`. Returns `None` for other fields.
fn count(field: &Field) -> Option<String> {
    let Value::List(count) = field.value else { return None };
    let many = &*field.name;
    let one = match many.strip_suffix("es") {
        Some(stem) if stem.ends_with(['s', 'x']) => stem,
        _ => many.trim_suffix('s'),
    };
    Some(if count == 0 { format!("no {many}") } else { format::plural(count, one, many) })
}

fn quote(fields: &[Field]) -> String {
    let quoted = outer(fields).filter_map(|field| match &field.value {
        Value::Text(text) => Some(sanitize(text)),
        Value::Word(word) if field.name == "reason" || field.name == "code" => Some(word.clone()),
        Value::Number(number) => Some(format!("{} {number}", field.name)),
        Value::Address(address) => Some(address.to_string()),
        Value::Ip(ip) => Some(ip.to_string()),
        _ => None,
    });
    quoted.take(QUOTED_FIELDS).collect::<Vec<_>>().join(", ")
}

fn heights(fields: &[Field]) -> Vec<(BlockId, u64)> {
    let mut heights = Vec::new();
    for field in fields {
        match &field.value {
            Value::Header(header) => heights.push((header.id(), header.height)),
            Value::Block(id) if field.name == "genesis" => heights.push((*id, 0)),
            _ => {}
        }
    }
    heights
}
