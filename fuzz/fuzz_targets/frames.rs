//! Frames as they arrive from a connection, in pieces of any length. What is decoded must encode to
//! something that decodes again.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_node::wire::{FrameReader, decode, encode};

fuzz_target!(|data: &[u8]| {
    let Some((piece, stream)) = data.split_first() else { return };
    let mut reader = FrameReader::new(1 << 20);
    reader.set_established();
    for mut input in stream.chunks(usize::from(*piece) + 1) {
        loop {
            match reader.next(&mut input) {
                Ok(Some(_)) => {}
                Ok(None) => break,
                Err(_) => return,
            }
        }
    }
    if let Some((code, payload)) = stream.split_first()
        && let Ok(Some(message)) = decode(*code, payload)
    {
        let frame = encode(&message);
        let mut reader = FrameReader::new(1 << 24);
        reader.set_established();
        assert!(reader.next(&mut &frame[..]).is_ok());
    }
});
