use super::*;
use crate::chain::NodeId;
use crate::wire::compression::decompress;
use crate::wire::{
    DecodeError, Frame, FrameReader, Message, WireError, block_payload, compress, decode, encode,
};
use proptest::collection::vec;
use proptest::prelude::*;
use std::assert_matches;

/// A frame that owns its bytes.
#[derive(Clone, Debug, PartialEq)]
enum Owned {
    Known(MessageKind, Vec<u8>),
    Unknown(u8, usize),
    Chunk(usize, Vec<u8>),
}

#[test]
fn no_message_has_the_code_of_a_chunk() {
    let chunks = CHUNK..CHUNK + Priority::ALL.len() as u8;
    assert_eq!(MessageKind::ALL.iter().find(|kind| chunks.contains(&(**kind as u8))), None);
}

/// The frames in these pieces of a stream, and the error that ended it.
fn read<'a>(
    reader: &mut FrameReader,
    pieces: impl IntoIterator<Item = &'a [u8]>,
) -> (Vec<Owned>, Option<WireError>) {
    let mut frames = Vec::new();
    for mut piece in pieces {
        loop {
            match reader.next(&mut piece) {
                Ok(Some(Frame::Known { code, payload, bytes })) => {
                    assert_eq!(bytes, payload.len() + FRAME_HEADER);
                    frames.push(Owned::Known(
                        MessageKind::from_code(code).unwrap(),
                        payload.to_vec(),
                    ));
                }
                Ok(Some(Frame::Unknown { code, bytes })) => {
                    frames.push(Owned::Unknown(code, bytes))
                }
                Ok(Some(Frame::Chunk { priority, data })) => {
                    frames.push(Owned::Chunk(priority, data.to_vec()))
                }
                Ok(None) => {
                    assert!(piece.is_empty());
                    break;
                }
                Err(error) => return (frames, Some(error)),
            }
        }
    }
    (frames, None)
}

fn established() -> FrameReader {
    let mut reader = FrameReader::default();
    reader.set_established();
    reader.set_block_requested(true);
    reader
}

fn frame(code: u8, payload: usize) -> Vec<u8> {
    let mut bytes = (payload as u32 + 1).to_le_bytes().to_vec();
    bytes.push(code);
    bytes.resize(FRAME_HEADER + payload, 7);
    bytes
}

#[test]
fn excessive_length_is_rejected_with_its_fourth_byte() {
    let mut reader = established();
    let mut input: &[u8] = &[0xff; 3];
    assert_eq!(reader.next(&mut input), Ok(None));
    let mut input: &[u8] = &[0xff];
    assert_matches!(reader.next(&mut input), Err(WireError::TooLong { max: MAX_PAYLOAD, .. }));
    assert!(reader.capacity() < 64);
}

#[test]
fn payload_is_limited_to_one_kib_before_the_handshake_completes() {
    let handshake = MessageKind::Handshake as u8;
    let error = |length| Some(WireError::TooLong { length, max: MAX_HANDSHAKE_PAYLOAD });
    assert_eq!(read(&mut FrameReader::default(), [&frame(handshake, 1_024)[..]]).1, None);
    assert_eq!(read(&mut FrameReader::default(), [&frame(handshake, 1_025)[..]]).1, error(1_025));
    assert_eq!(
        read(&mut FrameReader::default(), [&frame(MessageKind::Block as u8, 1_025)[..]]).1,
        error(1_025)
    );
    assert_eq!(read(&mut FrameReader::default(), [&frame(0xee, 1_025)[..]]).1, error(1_025));
    assert_eq!(read(&mut established(), [&frame(MessageKind::Block as u8, 1_025)[..]]).1, None);
}

#[test]
fn size_cap_of_a_message_is_checked_with_the_fifth_byte() {
    for &kind in MessageKind::ALL {
        let (frames, error) =
            read(&mut established(), [&frame(kind as u8, kind.max_payload())[..]]);
        assert_eq!((frames.len(), error), (1, None), "{kind:?}");
        let over = frame(kind as u8, kind.max_payload() + 1);
        let (_, error) = read(&mut established(), [&over[..FRAME_HEADER]]);
        assert_eq!(
            error,
            Some(WireError::TooLong { length: kind.max_payload() + 1, max: kind.max_payload() }),
            "{kind:?}"
        );
    }
    assert_eq!(read(&mut established(), [&[0u8; 4][..]]).1, Some(WireError::Empty));
}

#[test]
fn frame_with_unknown_code_is_skipped_without_buffering() {
    let mut reader = established();
    let mut stream = frame(0xee, 1 << 20);
    stream.extend_from_slice(&encode(&Message::Heartbeat));
    let (frames, error) = read(&mut reader, stream.chunks(10_000));
    assert_eq!(
        frames,
        [Owned::Unknown(0xee, (1 << 20) + 5), Owned::Known(MessageKind::Heartbeat, vec![])]
    );
    assert_eq!(error, None);
    assert!(reader.capacity() < 64);
}

#[test]
fn memory_grows_with_received_bytes_and_is_freed() {
    let mut reader = established();
    let stream = frame(MessageKind::Block as u8, 1 << 20);
    let mut received = 0;
    for piece in stream.chunks(1_000) {
        received += piece.len();
        let mut piece = piece;
        let cut = reader.next(&mut piece).unwrap().is_some();
        assert_eq!(cut, received == stream.len());
        assert!(
            reader.capacity() <= (2 * received).min(stream.len()),
            "{} for {received}",
            reader.capacity()
        );
    }
    assert_eq!(reader.partial(), None);
    assert_eq!(reader.next(&mut &[][..]), Ok(None));
    assert!(reader.capacity() <= FRAME_BUFFER_KEPT);
}

#[test]
fn large_block_that_was_not_requested_is_skipped_without_buffering() {
    let largest = block_payload(10_000);
    let mut reader = FrameReader::new(largest);
    reader.set_established();
    let block = MessageKind::Block as u8;
    for size in [MAX_UNREQUESTED_BLOCK + 1, largest] {
        let (frames, error) = read(&mut reader, frame(block, size).chunks(10_000));
        assert_eq!((frames, error), (vec![Owned::Unknown(block, size + FRAME_HEADER)], None));
        assert!(reader.capacity() < 64);
    }
    // A small one may be an announcement.
    assert_eq!(read(&mut reader, [&frame(block, MAX_UNREQUESTED_BLOCK)[..]]).0.len(), 1);
    reader.set_block_requested(true);
    let (frames, error) = read(&mut reader, frame(block, largest).chunks(10_000));
    assert_eq!((frames, error), (vec![Owned::Known(MessageKind::Block, vec![7; largest])], None));
    // Its memory can be freed before the next frame.
    let stream = frame(block, largest);
    let (mut piece, mut rest) = stream.split_at(100);
    assert_eq!(reader.next(&mut piece), Ok(None));
    assert!(reader.next(&mut rest).unwrap().is_some());
    assert!(reader.capacity() >= largest);
    reader.release();
    assert!(reader.capacity() <= FRAME_BUFFER_KEPT);
    let (_, error) = read(&mut reader, [&frame(block, largest + 1)[..FRAME_HEADER]]);
    assert_eq!(error, Some(WireError::TooLong { length: largest + 1, max: largest }));
    // The size cap applies on every chain.
    assert_eq!(block_payload(usize::MAX), MessageKind::Block.max_payload());
}

#[test]
fn partial_returns_the_size_of_the_incomplete_frame() {
    let mut reader = established();
    let stream = frame(MessageKind::Block as u8, 1_000);
    assert_eq!(reader.partial(), None);
    for (piece, partial) in
        [(0..2, Some(5)), (2..4, Some(1_005)), (4..1_004, Some(1_005)), (1_004..1_005, None)]
    {
        let _ = reader.next(&mut &stream[piece]);
        assert_eq!(reader.partial(), partial);
    }
    let _ = reader.next(&mut &frame(0xee, 9)[..8]);
    assert_eq!(reader.partial(), Some(14));
}

/// Generates the code of a large message, of a small one, or one that is unknown.
fn frame_codes() -> impl Strategy<Value = u8> {
    prop_oneof![Just(MessageKind::Block as u8), Just(MessageKind::Ping as u8), Just(0xee)]
}

proptest! {
    #[test]
    fn frames_do_not_depend_on_how_the_stream_is_split(
        plan in vec((frame_codes(), 0usize..3_000), 1..12),
        sizes in vec(1usize..2_000, 1..60),
    ) {
        let mut stream = Vec::new();
        let mut expected = Vec::new();
        for (code, size) in plan {
            let size = if code == MessageKind::Ping as u8 { size.min(16) } else { size };
            stream.extend(frame(code, size));
            expected.push(match MessageKind::from_code(code) {
                Some(kind) => Owned::Known(kind, vec![7; size]),
                None => Owned::Unknown(code, size + FRAME_HEADER),
            });
        }
        let mut pieces = Vec::new();
        let mut rest = &stream[..];
        for size in sizes {
            pieces.push(take(&mut rest, size));
        }
        pieces.push(rest);
        let (frames, error) = read(&mut established(), pieces);
        prop_assert_eq!(error, None);
        prop_assert_eq!(frames, expected);
    }

    #[test]
    fn memory_is_bounded_for_random_bytes(
        pieces in vec(vec(any::<u8>(), 0..50), 0..50),
        known in any::<bool>(),
    ) {
        let mut reader = if known { established() } else { FrameReader::default() };
        let received: usize = pieces.iter().map(Vec::len).sum();
        read(&mut reader, pieces.iter().map(Vec::as_slice));
        prop_assert!(reader.capacity() <= 2 * received.max(8));
    }
}

#[test]
fn chunk_is_passed_on_as_it_arrives() {
    let mut stream = chunk_header(Priority::Normal, 5_000).to_vec();
    stream.extend([7; 5_000]);
    stream.extend(encode(&Message::Heartbeat));
    for size in [1, 4, 999, 10_000] {
        let mut reader = established();
        let (frames, error) = read(&mut reader, stream.chunks(size));
        assert_eq!(error, None);
        let (heartbeat, chunks) = frames.split_last().unwrap();
        assert_eq!(*heartbeat, Owned::Known(MessageKind::Heartbeat, vec![]));
        let data = chunks.iter().map(|chunk| match chunk {
            Owned::Chunk(2, data) => data.len(),
            other => panic!("{other:?}"),
        });
        assert_eq!(data.sum::<usize>(), 5_000);
        assert_eq!((reader.partial(), reader.capacity() < 64), (None, true));
    }
}

#[test]
fn chunk_is_limited_and_needs_a_completed_handshake() {
    let header = chunk_header(Priority::Low, MAX_CHUNK + 1);
    let error = WireError::TooLong { length: MAX_CHUNK + 1, max: MAX_CHUNK };
    assert_eq!(read(&mut established(), [&header[..]]).1, Some(error));
    assert_eq!(
        read(&mut established(), [&chunk_header(Priority::Low, 0)[..]]).1,
        Some(WireError::Empty)
    );
    let mut early = chunk_header(Priority::Low, 1).to_vec();
    early.push(0);
    assert_eq!(read(&mut FrameReader::default(), [&early[..]]).0, [Owned::Unknown(CHUNK + 3, 6)]);
}

fn text_message(bytes: usize) -> Message {
    let data: Vec<u8> = b"the same words again ".iter().copied().cycle().take(bytes).collect();
    Message::Publish {
        origin: NodeId([7; 32]),
        nonce: 1,
        topic: "chat".to_owned(),
        kind: "line".to_owned(),
        data: data.into(),
    }
}

/// The payload of a compressed frame, with this claimed size.
fn claim(length: u32, data: &[u8]) -> Vec<u8> {
    [&length.to_le_bytes(), data].concat()
}

#[test]
fn compressed_message_is_restored() {
    let message = text_message(20_000);
    let frame = compress(&encode(&message)).unwrap();
    assert!(frame.len() < 1_000, "{}", frame.len());
    let mut reader = FrameReader::default();
    reader.set_established();
    let mut input = &frame[..];
    let Ok(Some(Frame::Known { code, payload, bytes })) = reader.next(&mut input) else {
        panic!("not a known frame")
    };
    assert_eq!((decode(code, payload), bytes), (Ok(Some(message)), frame.len()));
}

#[test]
fn small_random_and_large_messages_are_not_compressed() {
    assert_eq!(compress(&encode(&text_message(900))), None);
    let random: Vec<u8> =
        (0..5_000_u32).flat_map(|number| number.wrapping_mul(0x9e37_79b9).to_le_bytes()).collect();
    assert_eq!(compress(&[&[0, 0, 0, 0, MessageKind::Publish as u8], &random[..]].concat()), None);
    assert_eq!(
        compress(&[&[0, 0, 0, 0, MessageKind::Block as u8], &[0; 5_000][..]].concat()),
        None
    );
    assert_eq!(compress(&[]), None);
}

#[test]
fn decompressed_size_is_limited() {
    let zeros = lz4_flex::block::compress(&[0; 100_000]);
    assert_eq!(
        decompress(&claim(100_000, &zeros), 100_000).map(|payload| payload.len()),
        Ok(100_000)
    );
    assert!(matches!(
        decompress(&claim(100_000, &zeros), 99_999),
        Err(DecodeError::TooLong { max: 99_999, .. })
    ));
    // The claim does not match the data.
    assert_eq!(decompress(&claim(99_999, &zeros), 100_000), Err(DecodeError::InvalidValue));
    assert_eq!(decompress(&claim(100_001, &zeros), 200_000), Err(DecodeError::InvalidValue));
    // The claim is checked before memory is allocated.
    let (error, info) = (
        decompress(&claim(u32::MAX, &[0; 10]), usize::MAX),
        allocation_counter::measure(|| {
            let _ = decompress(&claim(u32::MAX, &[0; 10]), usize::MAX);
        }),
    );
    assert!(
        matches!(error, Err(DecodeError::TooLong { max: 2_550, .. })) && info.bytes_max < 100,
        "{info:?}"
    );
}

#[test]
fn damaged_data_is_an_error() {
    let message = text_message(5_000);
    let frame = compress(&encode(&message)).unwrap();
    let (code, payload) = (frame[LENGTH_BYTES], &frame[FRAME_HEADER..]);
    for length in 0..payload.len() {
        assert!(
            matches!(decode(code, &payload[..length]), Err(WireError::Malformed { .. })),
            "{length}"
        );
    }
    for position in 0..payload.len() {
        let mut damaged = payload.to_vec();
        damaged[position] ^= 0x55;
        // It may still be a valid message, but never a panic.
        let _ = decode(code, &damaged);
    }
}
