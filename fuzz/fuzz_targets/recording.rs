//! A recording that is replayed to its end.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_scenario::recording::Player;
use std::io::Write;
use std::time::Duration;

fuzz_target!(|data: &[u8]| {
    let mut file = tempfile::Builder::new().tempfile_in("/dev/shm").unwrap();
    // With the header, more inputs are recordings.
    if !data.starts_with(b"{") {
        let header = concat!(
            r#"{"rumormill":"recording","version":3,"title":"x","start":1,"nodes":["a","b"]}"#,
            "\n",
        );
        file.write_all(header.as_bytes()).unwrap();
    }
    file.write_all(data).unwrap();
    let Ok(mut player) = Player::open(file.path(), Default::default()) else { return };
    for _ in 0..10 {
        if player.advance(Duration::from_secs(1)).is_err() {
            return;
        }
        player.snapshot();
    }
});
