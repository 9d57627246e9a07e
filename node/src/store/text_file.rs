//! Text files as people save them: in UTF-8, or in the UTF-16 of editors and shells on Windows.
//!
//! `encoding_rs_io` does the decoding. It follows a byte-order mark, and a file without one is
//! UTF-8. Nothing is guessed, because a wrong guess would garble names without an error.

use encoding_rs::{Encoding, UTF_8};
use encoding_rs_io::{DecodeReaderBytes, DecodeReaderBytesBuilder};
use std::fs::File;
use std::io::{self, Chain, Cursor, ErrorKind, Read};
use std::mem;
use std::path::Path;
use zeroize::Zeroizing;

/// The initial capacity of the buffer for a text file, in bytes. A key file is not longer, so no
/// reallocation leaves copies of it in memory.
const CAPACITY: u64 = super::limits::KEY_FILE_BYTES;

/// The length of the longest byte-order mark, in bytes.
const MARK_BYTES: u64 = 3;

/// How many bytes of UTF-16 are decoded at a time.
const CHUNK_BYTES: usize = 8 << 10;

/// Bytes that are wiped when they're dropped, because a text file may hold a secret key.
type Buffer = Zeroizing<Vec<u8>>;

/// Reads a text file of at most `limit` bytes. A key file leaves no copy in memory, except for the
/// three bytes that could be a byte-order mark, so the caller has to wipe only the result.
///
/// # Errors
/// If it cannot be read, or is longer. If it is not valid text, the error has the kind
/// [`ErrorKind::InvalidData`], and names the line and the remedy.
pub fn read_text(path: &Path, limit: u64) -> io::Result<String> {
    text_of(File::open(path)?, limit)
}

/// Reads a text of at most `limit` bytes from an open file or another reader, like [`read_text`].
///
/// # Errors
/// See [`read_text`].
pub fn text_of(input: impl Read, limit: u64) -> io::Result<String> {
    let mut reader = TextReader::new(input)?;
    let mut bytes = Buffer::new(Vec::with_capacity(limit.min(CAPACITY) as usize + 1));
    reader.by_ref().take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::other(format!("it is longer than {limit} bytes")));
    }

    replace_lone_carriage_returns(&mut bytes);
    check_text(&bytes, reader.is_utf16)?;
    String::from_utf8(mem::take(&mut *bytes)).map_err(io::Error::other)
}

/// Turns each CR that no LF follows into an LF. Spreadsheets on a Mac still end lines that way. The
/// bytes change in place, so that no copy of a key is left.
fn replace_lone_carriage_returns(bytes: &mut [u8]) {
    for position in 0..bytes.len() {
        if bytes[position] == b'\r' && bytes.get(position + 1) != Some(&b'\n') {
            bytes[position] = b'\n';
        }
    }
}

/// Checks that the bytes from a [`TextReader`] are the text that someone has saved.
fn check_text(bytes: &[u8], is_utf16: bool) -> io::Result<()> {
    let error_at = |offset: usize, problem: &str| {
        let line = bytes[..offset].iter().filter(|byte| **byte == b'\n').count() + 1;
        let message = format!("line {line} {problem} with the encoding UTF-8");
        io::Error::new(ErrorKind::InvalidData, message)
    };

    // NUL bytes come first, because they explain why the rest may not be UTF-8.
    if let Some(offset) = bytes.iter().position(|byte| *byte == 0) {
        let problem = "has a NUL byte, so the file is not text, or is UTF-16 without a byte-order \
                       mark: save it";
        return Err(error_at(offset, problem));
    }

    let text = str::from_utf8(bytes)
        .map_err(|error| error_at(error.valid_up_to(), "is not valid UTF-8: save the file"))?;

    // The decoder's only sign of damage is the replacement character. UTF-8 may contain it, since
    // this program writes it in place of unprintable characters.
    if is_utf16 && let Some(offset) = text.find(char::REPLACEMENT_CHARACTER) {
        let problem = "has a damaged character of UTF-16: correct it, and save the file";
        return Err(error_at(offset, problem));
    }
    Ok(())
}

/// A reader that drops a byte-order mark, and converts UTF-16 with such a mark to UTF-8.
///
/// The reader refuses nothing, so that a damaged part of a file doesn't cost the rest: other
/// bytes pass unchanged, and damaged UTF-16 shows as U+FFFD. [`text_of`] refuses both.
pub struct TextReader<R> {
    decoder: DecodeReaderBytes<Chain<Cursor<Vec<u8>>, R>, Buffer>,
    is_utf16: bool,
    /// Whether the reader changes its input, which it does if that has a byte-order mark.
    pub is_converted: bool,
}

impl<R: Read> TextReader<R> {
    /// Creates a reader, which reads the input's first bytes at once.
    ///
    /// # Errors
    /// If the input cannot be read.
    pub fn new(mut input: R) -> io::Result<Self> {
        // The decoder doesn't tell which mark it has found.
        let mut start = Vec::new();
        input.by_ref().take(MARK_BYTES).read_to_end(&mut start)?;
        let marked = Encoding::for_bom(&start).map(|(encoding, _)| encoding);

        let decoder =
            DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build_with_buffer(
                Cursor::new(start).chain(input),
                Buffer::new(vec![0; CHUNK_BYTES]),
            )?;
        Ok(Self {
            decoder,
            is_utf16: marked.is_some_and(|encoding| encoding != UTF_8),
            is_converted: marked.is_some(),
        })
    }
}

impl<R: Read> Read for TextReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.decoder.read(buffer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "title = \"Zürich 🦀\"\r\nseed = 1\n";

    fn utf16(text: &str, convert: fn(u16) -> [u8; 2]) -> Vec<u8> {
        text.encode_utf16().flat_map(convert).collect()
    }

    fn read(bytes: &[u8]) -> io::Result<String> {
        text_of(bytes, 100)
    }

    /// Returns the message with which bytes are refused as invalid text.
    fn refusal(bytes: &[u8]) -> String {
        let error = read(bytes).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidData, "{error}");
        error.to_string()
    }

    #[test]
    fn text_is_the_same_in_every_encoding() {
        let marked = format!("\u{feff}{TEXT}");
        for (bytes, is_converted) in [
            (TEXT.as_bytes().to_vec(), false),
            (marked.as_bytes().to_vec(), true),
            (utf16(&marked, u16::to_le_bytes), true),
            (utf16(&marked, u16::to_be_bytes), true),
        ] {
            assert_eq!(read(&bytes).unwrap(), TEXT, "{bytes:?}");
            assert_eq!(TextReader::new(&bytes[..]).unwrap().is_converted, is_converted);
        }
    }

    #[test]
    fn lines_can_end_with_cr_alone() {
        assert_eq!(read(b"a\rb\r\nc\nd\r").unwrap(), "a\nb\r\nc\nd\n");
        assert!(refusal(b"a\rb\r\xfc").starts_with("line 3 "));
    }

    #[test]
    fn short_texts_are_whole() {
        let cases: [(&[u8], &str); 5] = [
            (b"", ""),
            (b"\xef\xbb\xbf", ""),
            (b"\xff\xfe", ""),
            (b"a", "a"),
            (b"\xff\xfea\0", "a"),
        ];
        for (bytes, text) in cases {
            assert_eq!(read(bytes).unwrap(), text, "{bytes:?}");
        }
    }

    #[test]
    fn utf16_without_a_mark_is_refused_for_its_nul_bytes() {
        for bytes in [utf16(TEXT, u16::to_le_bytes), utf16(TEXT, u16::to_be_bytes)] {
            assert_eq!(
                refusal(&bytes),
                "line 1 has a NUL byte, so the file is not text, or is UTF-16 without a byte-order \
                 mark: save it with the encoding UTF-8"
            );
        }
        assert!(refusal(b"a\nb\n\0\0").starts_with("line 3 has a NUL byte"));
    }

    #[test]
    fn damaged_utf16_is_refused() {
        let half_a_unit = &b"b"[..];
        let half_a_pair = &b"\x00\xd8"[..];
        let half_a_pair_before_a_letter = &b"\x00\xd8b\0"[..];
        for damage in [half_a_unit, half_a_pair, half_a_pair_before_a_letter] {
            let error = refusal(&[b"\xff\xfea\0\n\0", damage].concat());
            assert!(error.starts_with("line 2 has a damaged character"), "{error}");
        }
    }

    #[test]
    fn utf8_may_contain_the_replacement_character() {
        for text in ["a\u{fffd}", "\u{feff}a\u{fffd}"] {
            assert_eq!(read(text.as_bytes()).unwrap(), "a\u{fffd}");
        }
    }

    #[test]
    fn other_encodings_and_long_files_are_rejected_with_a_reason() {
        for mark in [&b""[..], b"\xef\xbb\xbf"] {
            assert_eq!(
                refusal(&[mark, b"a = 1\nname = \"Z\xfcrich\"\n"].concat()),
                "line 2 is not valid UTF-8: save the file with the encoding UTF-8"
            );
        }
        assert_eq!(read(&[b'a'; 100]).unwrap().len(), 100);
        assert!(read(&[b'a'; 101]).unwrap_err().to_string().contains("longer than 100 bytes"));
    }

    /// A buffer that grew would leave its earlier content behind.
    #[test]
    fn longest_key_file_stays_in_its_first_buffer() {
        let text = "7".repeat(CAPACITY as usize);
        let marked = utf16(&format!("\u{feff}{text}"), u16::to_le_bytes);
        for bytes in [text.as_bytes(), &marked] {
            let read = text_of(bytes, CAPACITY).unwrap();
            assert_eq!(read, text);
            assert_eq!(read.capacity(), text.len() + 1);
        }
    }
}
