//! LZ4 compression of large frames.

use super::MessageKind;
use super::codec::{DecodeError, Encoding};
use super::limits::{FRAME_HEADER, LENGTH_BYTES, MIN_COMPRESSED};
use bytes::Bytes;

/// The bit of a message code that marks it as compressed. The payload is then the size of the
/// original payload (u32) and an LZ4 block.
const COMPRESSED: u8 = 0x80;
/// The largest factor by which LZ4 decompression can expand data.
const MAX_EXPANSION: usize = 255;

/// Returns the kind of message that a code stands for, and whether its payload is compressed.
pub(super) fn message_kind(code: u8) -> Option<(MessageKind, bool)> {
    let kind = MessageKind::from_code(code & !COMPRESSED)?;
    let is_compressed = code & COMPRESSED != 0;

    // A compressed block counts as an unknown message. Otherwise a small frame could expand to a
    // large block that was not requested.
    if kind == MessageKind::Block && is_compressed {
        return None;
    }
    Some((kind, is_compressed))
}

/// Compresses a frame of at least 1 KiB. Returns `None` if that does not make it at least an eighth
/// smaller.
pub(crate) fn compress(frame: &[u8]) -> Option<Bytes> {
    let (header, payload) = frame.split_at_checked(FRAME_HEADER)?;
    let code = header[LENGTH_BYTES] | COMPRESSED;
    if frame.len() < MIN_COMPRESSED || message_kind(code).is_none() {
        return None;
    }
    let data = lz4_flex::block::compress(payload);
    let size = u32::MAX_SIZE + data.len();
    if size > payload.len() / 8 * 7 {
        return None;
    }
    let mut out = Vec::with_capacity(FRAME_HEADER + size);
    (size as u32 + 1).write(&mut out);
    out.push(code);
    (payload.len() as u32).write(&mut out);
    out.extend_from_slice(&data);
    Some(out.into())
}

/// Decompresses a frame, and returns its kind and original payload, or `None` if it is uncompressed
/// or invalid.
pub(crate) fn expand(code: u8, payload: &[u8]) -> Option<(MessageKind, Vec<u8>)> {
    let (kind, true) = message_kind(code)? else { return None };
    Some((kind, decompress(payload, kind.max_payload()).ok()?))
}

/// Decompresses an LZ4 payload, whose original size may be at most `max` bytes.
pub(super) fn decompress(compressed: &[u8], max: usize) -> Result<Vec<u8>, DecodeError> {
    let (length, data) = compressed.split_first_chunk().ok_or(DecodeError::Truncated)?;
    let length = u32::from_le_bytes(*length);
    let max = max.min(data.len().saturating_mul(MAX_EXPANSION));
    if length as usize > max {
        return Err(DecodeError::TooLong { length: length.into(), max });
    }
    let payload = lz4_flex::block::decompress(data, length as usize)
        .map_err(|_| DecodeError::InvalidValue)?;
    if payload.len() == length as usize { Ok(payload) } else { Err(DecodeError::InvalidValue) }
}
