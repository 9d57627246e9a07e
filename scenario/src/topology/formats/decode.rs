//! Turns the bytes of a network file into its text, and the hash with which a preset pins it.

use super::{gml, limits};
use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};
use rumormill_node::chain::Hash256;
use rumormill_node::store::text_file::text_of;
use sha2::{Digest, Sha256};
use std::io;

/// The content of a network file.
pub(super) struct Decoded {
    pub(super) text: String,
    /// The SHA-256 of the text, which for most files is that of their bytes.
    pub(super) hash: Hash256,
}

/// Decodes a network file, or says how to save it instead. `pin` is the `sha256` that a preset
/// gives for the file.
pub(super) fn decode(bytes: &[u8], pin: Option<&str>) -> Result<Decoded, String> {
    if let Some(pinned) = pin.and_then(|pin| decode_pinned(bytes, pin)) {
        return Ok(pinned);
    }

    // The caller has limited the size.
    let text = text_of(bytes, u64::MAX).map_err(|error| advice(bytes, &error))?;
    Ok(Decoded { hash: hash_of(text.as_bytes()), text })
}

/// Decodes the file of a stored preset or cluster as the release that pinned it did. Releases up to
/// 0.1.7 also accepted Windows-1252, and UTF-16 that is damaged or has no byte-order mark. The
/// pinned hash shows which one they read.
fn decode_pinned(bytes: &[u8], pin: &str) -> Option<Decoded> {
    let mark_length = Encoding::for_bom(bytes).map_or(0, |(_, length)| length);
    for encoding in [UTF_8, WINDOWS_1252, UTF_16LE, UTF_16BE] {
        let (text, _) = encoding.decode_without_bom_handling(&bytes[mark_length..]);
        let text = with_line_feeds(text.into_owned());

        // Windows-1252 was hashed as it is, and UTF-16 as UTF-8. Those are what `encode` gives.
        let (hashed, _, _) = encoding.encode(&text);
        let hash = hash_of(&hashed);
        if hash.to_string().eq_ignore_ascii_case(pin) {
            return Some(Decoded { text, hash });
        }
    }
    None
}

/// Converts line endings as releases up to 0.1.7 did: only if all lines end with CR.
fn with_line_feeds(text: String) -> String {
    if text.contains('\n') { text } else { text.replace('\r', "\n") }
}

fn hash_of(bytes: &[u8]) -> Hash256 {
    Hash256(Sha256::digest(bytes).into())
}

/// Says why a file isn't valid text, with the remedy that suits its format.
fn advice(bytes: &[u8], error: &io::Error) -> String {
    match bytes {
        [0x1f, 0x8b, ..]
        | [0xfd, b'7', b'z', ..]
        | [b'B', b'Z', b'h', ..]
        | [0x28, 0xb5, 0x2f, 0xfd, ..] => "the file is compressed: unpack it first".to_owned(),
        [b'P', b'K', 3, 4, ..] | [0xd0, 0xcf, 0x11, 0xe0, ..] => {
            "the file is a workbook or an archive: save its table as CSV UTF-8".to_owned()
        }
        _ if is_table(bytes) => format!("{error}. In a spreadsheet, save it as CSV UTF-8"),
        _ => error.to_string(),
    }
}

/// Returns whether a file that isn't valid text is neither GraphML nor GML, judging by its ASCII
/// characters.
fn is_table(bytes: &[u8]) -> bool {
    let ascii = bytes.iter().copied().filter(|byte| byte.is_ascii() && *byte != 0);
    let start: String = ascii.map(char::from).take(limits::VALUE).collect();
    !start.trim_start().starts_with('<') && !gml::is_gml(&start)
}
