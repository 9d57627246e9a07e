//! Text files as people save them. Editors and shells on Windows also write UTF-16, and begin a
//! file with a byte-order mark. Some programs for the Mac end lines with CR.

use std::fs::File;
use std::io::{self, BufReader, Chain, Cursor, ErrorKind, Read};
use std::path::Path;

/// How many bytes are searched for the first line ending, to detect files that use CR alone.
const FIRST_LINE: usize = 1 << 16;

/// The initial capacity of the buffer for a text file, in bytes. A key file is not longer, so no
/// reallocation leaves copies of it in memory.
const CAPACITY: u64 = super::limits::KEY_FILE_BYTES;

/// Reads a text file of at most `limit` bytes.
///
/// # Errors
/// If it cannot be read, is longer, or is not text.
pub fn read_text(path: &Path, limit: u64) -> io::Result<String> {
    text_of(File::open(path)?, limit)
}

/// Reads a text of at most `limit` bytes from an open file or another reader, like [`read_text`].
///
/// # Errors
/// See [`read_text`].
pub fn text_of(input: impl Read, limit: u64) -> io::Result<String> {
    let mut bytes = Vec::with_capacity(limit.min(CAPACITY) as usize + 1);
    TextReader::new(input)?.take(limit.saturating_add(1)).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > limit {
        return Err(io::Error::other(format!("it is longer than {limit} bytes")));
    }
    String::from_utf8(bytes).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
        io::Error::new(
            ErrorKind::InvalidData,
            format!("line {line} is not valid UTF-8: save the file with the encoding UTF-8"),
        )
    })
}

/// A function that reads a UTF-16 code unit from its two bytes, in one byte order.
type Unit = fn([u8; 2]) -> u16;

/// A reader that converts text to UTF-8, however it was saved. It drops a byte-order mark and
/// converts line endings that are a lone CR, but leaves CRLF as it is.
pub struct TextReader<R> {
    input: BufReader<Chain<Cursor<Vec<u8>>, R>>,
    /// The function that decodes a UTF-16 code unit, or `None` if the input is UTF-8.
    utf16: Option<Unit>,
    /// Whether the input's lines end with CR alone.
    ends_with_cr: bool,
    /// Converted bytes that did not fit into the last buffer.
    rest: Vec<u8>,
    /// Whether the reader converts its input, which it does if the input is UTF-16, has a
    /// byte-order mark, or ends its lines with CR.
    pub is_converted: bool,
}

impl<R: Read> TextReader<R> {
    /// Creates a reader, and detects the input's encoding and line endings from its first bytes.
    ///
    /// # Errors
    /// If the input cannot be read.
    pub fn new(mut input: R) -> io::Result<Self> {
        let mut start = Vec::new();
        input.by_ref().take(3).read_to_end(&mut start)?;
        let (utf16, mark): (Option<Unit>, _) = match start[..] {
            [0xef, 0xbb, 0xbf] => (None, 3),
            [0xff, 0xfe, ..] => (Some(u16::from_le_bytes), 2),
            [0xfe, 0xff, ..] => (Some(u16::from_be_bytes), 2),
            // UTF-16 without a mark shows by a zero byte: text contains no zeros, and the files of
            // this program begin with ASCII characters.
            [1..=255, 0, ..] => (Some(u16::from_le_bytes), 0),
            [0, 1..=255, ..] => (Some(u16::from_be_bytes), 0),
            _ => (None, 0),
        };
        start.drain(..mark);

        // Look for a line ending with a single read, because waiting for more of a stream could
        // block.
        let mut next = vec![0; FIRST_LINE];
        let length = input.read(&mut next)?;
        start.extend_from_slice(&next[..length]);
        let ends_with_cr = start.contains(&b'\r') && !start.contains(&b'\n');
        let input = BufReader::new(Cursor::new(start).chain(input));
        Ok(Self {
            input,
            utf16,
            ends_with_cr,
            rest: Vec::new(),
            is_converted: utf16.is_some() || mark > 0 || ends_with_cr,
        })
    }

    /// The next code unit of UTF-16; `None` at the end.
    fn unit(&mut self, convert: fn([u8; 2]) -> u16) -> io::Result<Option<u16>> {
        let mut bytes = [0; 2];
        match self.input.read_exact(&mut bytes) {
            Err(error) if error.kind() == ErrorKind::UnexpectedEof => Ok(None),
            result => result.map(|()| Some(convert(bytes))),
        }
    }

    fn read_utf8(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Some(convert) = self.utf16 else { return self.input.read(buffer) };
        let mut written = 0;
        while written < buffer.len() {
            if self.rest.is_empty() {
                let Some(unit) = self.unit(convert)? else { break };
                let is_first_half = (0xd800..0xdc00).contains(&unit);
                let second = if is_first_half { self.unit(convert)? } else { None };
                for character in char::decode_utf16([unit].into_iter().chain(second)) {
                    let character = character.unwrap_or(char::REPLACEMENT_CHARACTER);
                    self.rest.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                }
            }
            let count = self.rest.len().min(buffer.len() - written);
            buffer[written..written + count].copy_from_slice(&self.rest[..count]);
            self.rest.drain(..count);
            written += count;
        }
        Ok(written)
    }
}

impl<R: Read> Read for TextReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.read_utf8(buffer)?;
        if self.ends_with_cr {
            for byte in buffer[..length].iter_mut().filter(|byte| **byte == b'\r') {
                *byte = b'\n';
            }
        }
        Ok(length)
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

    #[test]
    fn text_is_the_same_in_every_encoding() {
        let marked = format!("\u{feff}{TEXT}");
        for (bytes, is_converted) in [
            (TEXT.as_bytes().to_vec(), false),
            (marked.as_bytes().to_vec(), true),
            (utf16(&marked, u16::to_le_bytes), true),
            (utf16(&marked, u16::to_be_bytes), true),
            (utf16(TEXT, u16::to_le_bytes), true),
            (utf16(TEXT, u16::to_be_bytes), true),
        ] {
            assert_eq!(read(&bytes).unwrap(), TEXT, "{bytes:?}");
            assert_eq!(TextReader::new(&bytes[..]).unwrap().is_converted, is_converted);
            // A buffer that is shorter than a character.
            let single: Result<Vec<u8>, _> =
                BufReader::with_capacity(1, TextReader::new(&bytes[..]).unwrap()).bytes().collect();
            assert_eq!(single.unwrap(), TEXT.as_bytes());
        }
    }

    #[test]
    fn lines_can_end_with_cr() {
        let text = TEXT.replace("\r\n", "\n");
        let old = text.replace('\n', "\r");
        for bytes in [old.clone().into_bytes(), utf16(&format!("\u{feff}{old}"), u16::to_le_bytes)]
        {
            assert_eq!(read(&bytes).unwrap(), text);
            assert!(TextReader::new(&bytes[..]).unwrap().is_converted);
        }
    }

    #[test]
    fn short_and_broken_texts_do_not_panic() {
        let cases: [(&[u8], &str); 7] = [
            (b"", ""),
            (b"\xef\xbb\xbf", ""),
            (b"\xff\xfe", ""),
            (b"\xff\xfea", ""),
            (b"a", "a"),
            // A first half of a surrogate pair at the end, and before another character.
            (b"\xff\xfe\x00\xd8", "\u{fffd}"),
            (b"\xff\xfe\x00\xd8a\0", "\u{fffd}a"),
        ];
        for (bytes, text) in cases {
            assert_eq!(read(bytes).unwrap(), text, "{bytes:?}");
        }
    }

    #[test]
    fn other_encodings_and_long_files_are_rejected_with_a_reason() {
        let error = read(b"a = 1\nname = \"Z\xfcrich\"\n").unwrap_err().to_string();
        assert!(error.contains("line 2") && error.contains("UTF-8"), "{error}");
        assert_eq!(read(&[b'a'; 100]).unwrap().len(), 100);
        assert!(read(&[b'a'; 101]).unwrap_err().to_string().contains("longer than 100 bytes"));
    }
}
