//! Keeps large lines from filling the memory. Parsed JSON takes up to 200 times its size, and gzip
//! can hide another factor of 1,000.
//!
//! The lists of links grow with the network, and that of faults with the timeline, so they are
//! parsed in pieces. Any other line that is too large is replaced by a small one.

use super::format::peek;
use super::limits::{CONTAINER_VALUES, LINE_VALUES, TEXT_BYTES};
use crate::state::model::LogLevel;
use crate::state::{Record, RunEvent};
use rumormill_node::proto::Time;
use std::io::{self, Read};

/// How many bytes of a long JSON list are parsed at a time.
const PIECE_BYTES: u64 = 64 << 10;

/// How many bytes at the beginning of a line are examined to tell what kind of line it is.
const HEAD_BYTES: usize = 128;

/// The bytes that follow the last item of a list in its line.
const LIST_END: &[u8] = b"]}}";

/// The JSON layout of a run event that consists of one long list, as the recorder writes it, so
/// that it can be parsed in pieces.
#[derive(Clone, Copy)]
pub(super) struct List {
    /// The bytes between the line's timestamp and the first item of the list.
    opening: &'static [u8],
    /// The bytes at which the list can be split: the comma before an item, and the item's first
    /// bytes.
    boundary: &'static [u8],
}

const LISTS: [List; 3] = [
    List { opening: br#","c":{"control":"faults","faults":["#, boundary: br#",{"number":"# },
    List { opening: br#","c":{"control":"links","links":["#, boundary: br#",{"from":"# },
    List { opening: br#","c":{"control":"cuts","pairs":["#, boundary: b",[" },
];

impl List {
    /// Returns the kind of list that a line holds, if any, and the number of bytes before its first
    /// item.
    pub(super) fn of(line: &[u8]) -> Option<(Self, usize)> {
        let time = line.iter().take(HEAD_BYTES).position(|byte| *byte == b',')?;
        let list = LISTS.into_iter().find(|list| line[time..].starts_with(list.opening))?;
        Some((list, time + list.opening.len()))
    }

    /// Builds a complete line from `head`, the bytes before a list's first item, and these `items`.
    pub(super) fn line(head: &[u8], items: &[u8]) -> Vec<u8> {
        [head, items, LIST_END].concat()
    }

    /// Parses a line piece by piece, given its `head` and a reader for the `rest`. Returns `None`
    /// if the line is invalid.
    pub(super) fn read(
        self,
        start: Time,
        head: &[u8],
        rest: &mut dyn Read,
    ) -> io::Result<Option<Record>> {
        let Some(mut whole) = Record::read(start, &Self::line(head, b"")) else { return Ok(None) };
        let mut items = Vec::new();
        while rest.take(PIECE_BYTES).read_to_end(&mut items)? as u64 == PIECE_BYTES {
            // The complete items are parsed, and the last one, which may be cut off, waits for the
            // next piece.
            let Some(end) =
                items.windows(self.boundary.len()).rposition(|bytes| bytes == self.boundary)
            else {
                return Ok(None);
            };
            if !append(&mut whole, Record::read(start, &Self::line(head, &items[..end]))) {
                return Ok(None);
            }
            items.drain(..=end);
        }

        // The rest of the line already has the closing brackets.
        let is_valid = append(&mut whole, Record::read(start, &[head, &items].concat()));
        Ok(is_valid.then_some(whole))
    }
}

/// Appends the items of `piece` to the list in `whole`, and returns whether they are valid.
///
/// Every release of the recorder lists each item once, in order, so anything else is rejected.
/// Otherwise a tiny compressed file of repeated items could expand to a huge list.
fn append(whole: &mut Record, piece: Option<Record>) -> bool {
    let (Record::Control { control: whole, .. }, Some(Record::Control { control: piece, .. })) =
        (whole, piece)
    else {
        return false;
    };
    match (whole, piece) {
        (RunEvent::Links { links }, RunEvent::Links { links: more }) => {
            let last = links.len().saturating_sub(1);
            links.extend(more);
            links[last..].is_sorted_by(|one, next| (one.from, one.to) < (next.from, next.to))
        }
        (RunEvent::Faults { faults }, RunEvent::Faults { faults: more }) => {
            let last = faults.len().saturating_sub(1);
            faults.extend(more);
            faults[last..].is_sorted_by(|one, next| one.number < next.number)
        }
        (RunEvent::Cuts { pairs }, RunEvent::Cuts { pairs: more }) => {
            let last = pairs.len().saturating_sub(1);
            pairs.extend(more);
            pairs[last..].is_sorted_by(|one, next| one < next)
        }
        _ => false,
    }
}

/// Returns a small line to play in place of the oversized line `number`. The placeholder is a
/// warning, or an empty history if the line held a history, because a watching dashboard waits for
/// one. Returns `None` if `beginning` doesn't look like the start of a recording's line.
pub(super) fn placeholder_line(beginning: &[u8], number: u64) -> Option<Vec<u8>> {
    const HISTORY: &[u8] = br#","history":"#;

    let head = [&beginning[..beginning.len().min(HEAD_BYTES)], b"}"].concat();
    let (at, name) = peek(&head)?;
    if name == b"history"
        && let Some(end) = head.windows(HISTORY.len()).position(|bytes| bytes == HISTORY)
    {
        return Some([&head[..end], HISTORY, b"null}}"].concat());
    }

    let text = format!("line {number} of the recording is too large to play, so it is skipped");
    let control =
        RunEvent::Log { level: LogLevel::Warn, node: None, target: "replay".to_owned(), text };
    Some(Record::Control { at: Time(0) + at, control }.to_json(Time(0)).get().as_bytes().to_vec())
}

/// Returns whether parsing a JSON line would create more than [`LINE_VALUES`] values.
pub(super) fn has_too_many_values(line: &[u8]) -> bool {
    if line.len() <= LINE_VALUES / CONTAINER_VALUES {
        return false;
    }

    let mut count = 0;
    let mut rest = line;
    while let Some(byte) = rest.first() {
        count += match byte {
            b',' => 1,
            b'[' | b'{' => CONTAINER_VALUES,
            _ => 0,
        };
        rest = &rest[token_length(rest)..];
    }
    count > LINE_VALUES
}

/// Truncates the long strings in a JSON line. Histories and captured messages are left alone,
/// because they have their own limits and contain encoded bytes.
pub(super) fn shorten_texts(line: &mut Vec<u8>) {
    if line.len() <= TEXT_BYTES
        || matches!(peek(line.trim_ascii()), Some((_, b"history" | b"captured")))
    {
        return;
    }

    let mut shortened = Vec::new();
    let mut rest = &line[..];
    while !rest.is_empty() {
        let (token, after) = rest.split_at(token_length(rest));
        rest = after;
        if token.len() > TEXT_BYTES
            && let Ok(text) = serde_json::from_slice::<String>(token)
            && text.len() > TEXT_BYTES
        {
            let text = format!("{}...", &text[..text.floor_char_boundary(TEXT_BYTES)]);
            shortened.extend(serde_json::to_string(&text).unwrap_or_default().bytes());
        } else {
            shortened.extend_from_slice(token);
        }
    }
    *line = shortened;
}

/// Returns the length of the string with which `json` begins, including its quotes, or 1 if it
/// begins with anything else.
fn token_length(json: &[u8]) -> usize {
    if !json.starts_with(b"\"") {
        return 1;
    }
    let mut end = 1;
    while end < json.len() && json[end] != b'"' {
        end += if json[end] == b'\\' { 2 } else { 1 };
    }
    json.len().min(end + 1)
}

#[cfg(test)]
mod tests {
    use super::super::limits::{HEADER_BYTES, WHOLE_LINE_BYTES};
    use super::super::{Reader, RecordingError};
    use super::*;
    use crate::state::LinkLine;

    const HEADER: &str = r#"{"rumormill":"recording","version":3,"title":"","start":0}"#;
    const END: &str = r#"{"t":9,"c":{"control":"end"}}"#;

    fn open(text: &str) -> Result<Reader, RecordingError> {
        Reader::from_bytes(text.as_bytes().into())
    }

    /// What is played for a line, which the end of the recording has to follow.
    fn play(line: &str) -> Option<RunEvent> {
        let mut reader = open(&format!("{HEADER}\n{line}\n{END}\n")).unwrap();
        let Record::Control { control, .. } = reader.next().unwrap()? else { panic!("an event") };
        assert_eq!(reader.next().unwrap().unwrap().name(), "end");
        Some(control)
    }

    fn line(control: &RunEvent) -> String {
        Record::Control { at: Time(5), control: control.clone() }.to_json(Time(0)).get().to_owned()
    }

    fn is_skipped(control: Option<RunEvent>) -> bool {
        let Some(RunEvent::Log { text, .. }) = control else { return false };
        text.starts_with("line 2 of the recording is too large")
    }

    #[test]
    fn line_beyond_a_limit_is_skipped_with_a_warning() {
        let room = WHOLE_LINE_BYTES - line(&RunEvent::Notice { text: String::new() }).len() - 1;
        let longest = RunEvent::Notice { text: ",".repeat(room) };
        assert!(play(&line(&longest)) == Some(longest));
        assert!(is_skipped(play(&line(&RunEvent::Notice { text: ",".repeat(room + 1) }))));

        // The line has three containers and three commas around the list, whose first item has no
        // comma.
        let most = LINE_VALUES - 3 * CONTAINER_VALUES - 2;
        for (zeros, is_null) in [(most, false), (most + 1, true)] {
            let played =
                play(&line(&RunEvent::History { node: 7, history: vec![0; zeros].into() }));
            assert!(matches!(
                played,
                Some(RunEvent::History { node: 7, history }) if history.is_null() == is_null
            ));
        }
    }

    #[test]
    fn header_has_its_own_limit() {
        let room = HEADER_BYTES - HEADER.len() - 1;
        for (length, is_read) in [(room, true), (room + 1, false)] {
            let header = HEADER.replace("\"\"", &format!("\"{}\"", "x".repeat(length)));
            assert_eq!(open(&format!("{header}\n")).is_ok(), is_read);
        }
        let nested = HEADER
            .replace("\"start\"", &format!("\"x\":[{}0],\"start\"", "0,".repeat(LINE_VALUES)));
        assert!(open(&format!("{nested}\n")).is_err());
    }

    #[test]
    #[ignore = "slow: .ci/run runs it"]
    fn lists_of_a_large_network_are_read_completely() {
        let links: Vec<_> = (0..20_000)
            .map(|from| LinkLine { from, to: from + 1, ..LinkLine::default() })
            .collect();
        let pairs: Vec<_> = (0..100_000).map(|pair| (pair / 10, pair)).collect();
        assert!(line(&RunEvent::Links { links: links.clone() }).len() > WHOLE_LINE_BYTES);
        for control in [RunEvent::Links { links }, RunEvent::Cuts { pairs }] {
            let line = line(&control);
            assert!(play(&line) == Some(control));

            let mut cut_off = open(&format!("{HEADER}\n{}", &line[..line.len() - 9])).unwrap();
            assert!(cut_off.next().unwrap().is_none() && cut_off.is_truncated);
        }
        assert!(play(&line(&RunEvent::Cuts { pairs: vec![(1, 2); 100_000] })).is_none());
    }

    #[test]
    fn long_text_is_cut_between_characters() {
        let longest = "\"".repeat(TEXT_BYTES);
        let shorter = "x".repeat(TEXT_BYTES - 1);
        for (text, expected) in
            [(longest.clone(), longest), (format!("{shorter}é"), format!("{shorter}..."))]
        {
            let mut bytes = line(&RunEvent::Notice { text }).into_bytes();
            shorten_texts(&mut bytes);
            assert!(bytes == line(&RunEvent::Notice { text: expected }).into_bytes());
        }
    }
}
