//! Chat messages (rumors): lines that somebody has typed for everyone to read. Each is an ordinary
//! published message, so nodes that don't show it still relay it.

use super::Command;
use crate::util::sanitize;
use std::time::Duration;

/// The protocol name under which chat messages are published.
pub const TOPIC: &str = "rumor";
/// The message type under which chat messages are published.
pub(crate) const KIND: &str = "text";
/// The most characters of a chat message that are shown: two rows of a small screen, beside the
/// names.
pub const MAX_LENGTH: usize = 80;
/// How many of its own latest chat messages a node offers to a peer that connects.
pub const OFFERED: usize = 32;
/// How long a node offers a chat message of its own to the peers that connect.
pub const OFFER_TIME: Duration = Duration::from_secs(300);

/// Returns the command that publishes `text` as a chat message.
pub fn command(text: &str) -> Command {
    Command::Publish { topic: TOPIC.to_owned(), kind: KIND.to_owned(), data: text.into() }
}

/// Returns the printable text of a published message, if it is a chat message.
pub(super) fn text_of(topic: &str, kind: &str, data: &[u8]) -> Option<String> {
    if topic != TOPIC || kind != KIND {
        return None;
    }
    let text = str::from_utf8(data).ok()?.trim();
    (!text.is_empty()).then(|| printable(text))
}

/// Turns `text` into one short line without control characters.
pub fn printable(text: &str) -> String {
    let mut line: String = text.chars().take(MAX_LENGTH).collect();
    if line.len() < text.len() {
        line.pop();
        line.push('…');
    }
    sanitize(&line)
}
