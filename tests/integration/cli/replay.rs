//! `rumormill replay` prints the lines of the recorded run, and explains why a file cannot be
//! played.

use crate::common::TIMEOUT;
use crate::common::background::output_of;
use predicates::prelude::*;
use predicates::str::contains;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{
    ConnectionId, Direction, DisconnectReason, Event, NodeEvent, PeerTraffic, Requested, Time,
};
use rumormill_scenario::recording::limits::FINISH_TIMEOUT;
use rumormill_scenario::recording::{Recorder, destination};
use rumormill_scenario::state::{Format, Lines, Names, RunEvent, RunInfo};
use std::path::{Path, PathBuf};

const START: Time = Time(1_800_000_000_000_000);

/// A run of two nodes with an event every quarter of a second.
fn events() -> Vec<NodeEvent> {
    let (a, b) = (NodeId([1; 32]), NodeId([2; 32]));
    let (connection, address) = (ConnectionId(1), "127.0.0.1:8080".parse().unwrap());
    let started = |id| Event::Started {
        id,
        height: 0,
        tip: Default::default(),
        balance: 0,
        max_peers: 8,
        mining: None,
        rules: None,
    };
    let all = [
        (0, started(a)),
        (1, started(b)),
        (0, Event::Connected { connection, address, direction: Direction::Outbound, peer: b }),
        (
            0,
            Event::BlockMined {
                id: Default::default(),
                parent: Default::default(),
                height: 1,
                transactions: 0,
                size: 300,
                difficulty: 100,
                reward: 5_000,
                stream: 0,
                header: None,
            },
        ),
        (0, Event::RequestSent { connection, request: Requested::Headers }),
        (1, Event::Warning { text: "the disk is slow".to_owned() }),
        (
            0,
            Event::Disconnected {
                connection,
                peer: b,
                address,
                reason: DisconnectReason::ConnectionReset,
                query: false,
                traffic: PeerTraffic::default(),
            },
        ),
        (0, Event::Stopped),
    ];
    let stamp = |(number, (node, event)): (u64, (u32, Event))| NodeEvent {
        at: Time(START.0 + number * 250_000),
        node,
        event,
    };
    (0..).zip(all).map(stamp).collect()
}

fn nodes() -> Vec<String> {
    ["left", "right"].map(str::to_owned).to_vec()
}

fn record(directory: &Path) -> PathBuf {
    let path = directory.join("run.jsonl");
    let run = RunInfo {
        title: "two".to_owned(),
        start: START,
        speed_percent: 100,
        nodes: nodes(),
        ..RunInfo::default()
    };
    let file = Box::new(destination::open(&path).unwrap());
    let recorder = Recorder::new(file, &path, &run, |reason| panic!("{reason}")).unwrap();
    let sink = recorder.sink();
    recorder.control(START, RunEvent::Cuts { pairs: vec![(0, 1)] });
    events().into_iter().for_each(|event| sink(event));
    assert_eq!(recorder.finish(Time(START.0 + 2_000_000), FINISH_TIMEOUT), Ok(()));
    path
}

/// The lines of the live run.
fn live(format: Format) -> String {
    let mut out = Vec::new();
    let mut lines = Lines::new(&mut out, format, Names::new(&nodes()));
    for event in events() {
        lines.write(&event).unwrap();
    }
    drop(lines);
    String::from_utf8(out).unwrap()
}

fn replay(arguments: &[&str]) -> assert_cmd::assert::Assert {
    let mut command = assert_cmd::Command::from_std(crate::common::rumormill());
    let assert = command.arg("replay").args(arguments).timeout(TIMEOUT).assert();
    assert.stderr(contains("panicked").not()).stderr(contains("\u{1b}").not())
}

#[test]
fn replay_prints_the_lines_of_the_live_run() {
    let directory = tempfile::tempdir().unwrap();
    let file = record(directory.path());
    let file = file.to_str().unwrap();
    let plain = live(Format::Plain);
    assert!(plain.contains("left mined block 1") && plain.lines().count() == 7, "{plain}");
    replay(&[file, "--headless"]).code(0).stdout(plain.clone()).stderr("");
    replay(&[file, "--json"]).code(0).stdout(live(Format::Json)).stderr("");
    // 1.75 s of the run in 17.5 ms.
    for speed in ["100x", "max"] {
        replay(&[file, "--headless", "--speed", speed]).code(0).stdout(plain.clone());
    }
}

#[test]
fn recording_is_played_as_windows_saves_it() {
    let directory = tempfile::tempdir().unwrap();
    let file = record(directory.path());
    let text = format!("\u{feff}{}", std::fs::read_to_string(&file).unwrap().replace('\n', "\r\n"));
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    std::io::Write::write_all(&mut encoder, text.as_bytes()).unwrap();
    for bytes in [text.as_bytes(), &utf16, &encoder.finish().unwrap()] {
        std::fs::write(&file, bytes).unwrap();
        replay(&[file.to_str().unwrap(), "--headless"])
            .code(0)
            .stdout(live(Format::Plain))
            .stderr("");
    }
}

#[test]
fn truncated_recording_is_played_with_a_warning() {
    let directory = tempfile::tempdir().unwrap();
    let file = record(directory.path());
    let whole = std::fs::read_to_string(&file).unwrap();
    let place = whole.find("\"stopped\"").unwrap();
    std::fs::write(&file, &whole[..place]).unwrap();
    let path = file.to_str().unwrap();
    let without_last: String =
        live(Format::Plain).lines().take(6).map(|line| format!("{line}\n")).collect();
    replay(&[path, "--headless"]).code(0).stdout(without_last).stderr(contains("middle of a line"));
    // Truncated and compressed.
    let compressed = directory.path().join("cut.gz");
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::default());
    std::io::Write::write_all(&mut encoder, whole.as_bytes()).unwrap();
    let bytes = encoder.finish().unwrap();
    std::fs::write(&compressed, &bytes[..bytes.len() - 9]).unwrap();
    replay(&[compressed.to_str().unwrap(), "--headless"]).code(0);
    // An invalid line in the middle.
    std::fs::write(&file, whole.replacen("\"e\"", "\"x\"", 1)).unwrap();
    replay(&[path, "--headless"]).code(0).stderr(contains("line 3 of the recording is invalid"));
    // Truncated between two lines.
    let place = whole.lines().last().unwrap().len() + 1;
    std::fs::write(&file, &whole[..whole.len() - place]).unwrap();
    replay(&[path, "--headless"]).code(0).stdout(live(Format::Plain)).stderr(contains("no end"));
}

#[test]
fn invalid_recording_is_named_with_the_reason() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("x.jsonl");
    let path = file.to_str().unwrap();
    let assert_rejected = |words: &[&str]| {
        for mode in ["--headless", "--json"] {
            let mut assert = replay(&[path, mode]).code(2).stdout("");
            for word in words.iter().chain(&["error: FILE", path]) {
                assert = assert.stderr(contains(*word));
            }
        }
    };
    assert_rejected(&["there is no such file"]);
    std::fs::write(&file, "hello\nworld\n").unwrap();
    assert_rejected(&["not a recording", "--record"]);
    std::fs::write(&file, "").unwrap();
    assert_rejected(&["nothing to play"]);
    for (version, hint) in [(1, "an older rumormill"), (7, "a newer rumormill")] {
        std::fs::write(&file, format!("{{\"rumormill\":\"recording\",\"version\":{version}}}\n"))
            .unwrap();
        assert_rejected(&[&format!("version {version}"), hint, "record the run again"]);
    }
    replay(&[directory.path().to_str().unwrap(), "--headless"])
        .code(2)
        .stderr(contains("cannot read it"));
}

#[test]
fn invalid_arguments_are_named() {
    replay(&[]).code(2).stderr(contains("<FILE>"));
    for speed in ["0", "-1", "fast", "1000x"] {
        replay(&["x.jsonl", "--speed", speed])
            .code(2)
            .stderr(contains("--speed"))
            .stderr(contains("0.1x to 100x"));
    }
}

#[test]
fn replay_begins_at_a_moment() {
    let directory = tempfile::tempdir().unwrap();
    let file = record(directory.path());
    let file = file.to_str().unwrap();
    replay(&[file, "--headless", "--at", "0:01"])
        .code(0)
        .stdout(contains("the disk is slow").and(contains("mined").not()));
    replay(&[file, "--at", "1:75"]).code(2).stderr(contains("as in 1:10 or 70s"));
}

#[test]
fn oversized_line_is_skipped_with_a_warning() {
    let directory = tempfile::tempdir().unwrap();
    let file = record(directory.path());
    let large =
        format!(r#"{{"t":0,"n":0,"e":{{"event":"warning","text":"{}"}}}}"#, "x".repeat(4 << 20));
    let text = std::fs::read_to_string(&file).unwrap().replacen('\n', &format!("\n{large}\n"), 1);
    std::fs::write(&file, text).unwrap();

    replay(&[file.to_str().unwrap(), "--headless"])
        .code(0)
        .stdout(live(Format::Plain))
        .stderr(contains("1 oversized line"));
}

#[test]
fn recording_named_gz_is_compressed_and_plays_despite_a_bad_checksum() {
    let directory = tempfile::tempdir().unwrap();
    output_of(
        directory.path(),
        "cluster hello --engine simulation --duration 20s --record run.jsonl.gz",
    );
    let whole = output_of(directory.path(), "replay run.jsonl.gz");
    let file = directory.path().join("run.jsonl.gz");
    let mut bytes = std::fs::read(&file).unwrap();
    std::io::read_to_string(flate2::read::GzDecoder::new(&bytes[..]))
        .expect("a complete gzip file");

    let checksum = bytes.len() - 8;
    bytes[checksum] ^= 1;
    std::fs::write(&file, bytes).unwrap();
    replay(&[file.to_str().unwrap()])
        .code(0)
        .stdout(whole)
        .stderr(contains("the recording is damaged"));
}
