use super::*;
use crate::preset::Fault;
use crate::recording::limits::{FINISH_TIMEOUT, MARKS, MAX_LINE_BYTES};
use crate::recording::{Recorder, destination};
use crate::state::control::{Abilities, Host, HostCommand, PlaybackRequest};
use crate::state::model::{FaultLine, LinkConditions, TimelineLine};
use crate::state::{LinkLine, RunEvent, RunInfo};
use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::proto::{
    Command, Config, ConnectionId, DisconnectReason, DiscoveryConfig, Event, Mining, NodeEvent,
    PeerTraffic, Time,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

const SECOND: Duration = Duration::from_secs(1);
/// Time between a snapshot and the next action.
const MARGIN: Duration = Duration::from_millis(1);

fn key(index: usize) -> KeyPair {
    KeyPair::from_seed([u8::try_from(index).unwrap() + 100; 32])
}

/// Resets what differs between a run and its replay.
fn normalized(snapshot: &Snapshot) -> Snapshot {
    let mut normalized = snapshot.clone();
    normalized.generation = 0;
    normalized.load = Load::default();
    normalized.host = Host::new(snapshot.viewpoint(), Abilities::default());
    normalized.recording = None;
    normalized.clock.mode = ClockMode::Live;
    normalized.clock.speed_percent = 100;
    normalized
}

struct Recorded {
    _directory: tempfile::TempDir,
    path: PathBuf,
    /// A snapshot of each second, taken while the run was recorded.
    live: Vec<(Duration, Snapshot)>,
}

/// Simulates six nodes in a ring, with transfers, a cut that ends in a reorg, a kill and a restart.
/// The number of snapshots a second must not matter.
fn record(seed: u64, seconds: u32, snapshots: u32) -> Recorded {
    const NODES: usize = 6;
    // Each seed has its own genesis block.
    let mut allocation: Vec<_> =
        (0..NODES).map(|index| (key(index).account_id(), 1_000_000 + seed)).collect();
    allocation.sort_unstable();
    let spec = Arc::new(ChainSpec { initial_difficulty: 600, allocation, ..ChainSpec::lab() });
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    let mut sim = Simulation::new(spec, seed);
    let info = RunInfo {
        title: "ring".to_owned(),
        seed: Some(seed),
        start: sim.now(),
        speed_percent: 100,
        nodes: (0..NODES).map(|index| format!("n{index}")).collect(),
        ..RunInfo::default()
    };
    let file = Box::new(destination::open(&path).unwrap());
    let recorder = Recorder::new(file, &path, &info, |reason| panic!("{reason}")).unwrap();
    let mut run_state = RunState::new(&info);
    let events = Arc::new(Mutex::new(Vec::new()));
    let (received, sink) = (events.clone(), recorder.sink());
    sim.set_events(Arc::new(move |event: NodeEvent| {
        sink(event.clone());
        received.lock().unwrap().push(event);
    }));
    sim.set_links(rumormill_node::link::LinkConditions {
        latency: Duration::from_millis(20),
        ..Default::default()
    });
    for index in 0..NODES {
        let config = Config {
            bootstrap: vec![Simulation::address((index + NODES - 1) % NODES)],
            mining: (index % 2 == 0).then_some(Mining { tries_per_second: 100 }),
            discovery: DiscoveryConfig::FIXED,
            ..Config::default()
        };
        sim.add(config, key(index), Box::new(MemoryStore::new())).unwrap();
    }
    let mut live = Vec::new();
    for round in 0..seconds * snapshots {
        let apply = |run_state: &mut RunState, sim: &Simulation, control: RunEvent| {
            for event in events.lock().unwrap().drain(..) {
                run_state.observe(&event);
            }
            run_state.apply(sim.now(), &control);
            recorder.control(sim.now(), control);
        };
        if round % snapshots == 0 {
            let second = round / snapshots;
            let payment = Command::Transfer { to: key(1).account_id(), amount: 5, fee: 1 };
            sim.command((second % 6) as usize, payment);
            let at = Duration::from_secs(u64::from(second));
            match second {
                2 => {
                    let text = "n0 cut off".to_owned();
                    let line = TimelineLine {
                        at,
                        text: text.clone(),
                        done: true,
                        ..TimelineLine::default()
                    };
                    apply(&mut run_state, &sim, RunEvent::Timeline { lines: vec![line] });
                    for pair in [(0, 1), (0, 5)] {
                        sim.set_cut(pair.0, pair.1, true);
                    }
                    // A block on each side, so that every seed has a reorg.
                    [0, 2].into_iter().for_each(|node| sim.command(node, Command::MineBlock));
                    apply(&mut run_state, &sim, RunEvent::Cuts { pairs: vec![(0, 1), (0, 5)] });
                    let until = Some(at + 10 * SECOND);
                    let fault =
                        FaultLine { number: 1, text, since: at, until, ..FaultLine::default() };
                    apply(&mut run_state, &sim, RunEvent::Faults { faults: vec![fault] });
                    let there = LinkConditions {
                        latency: Duration::from_millis(20),
                        ..LinkConditions::default()
                    };
                    let link = LinkLine { from: 2, to: 1, there, ..LinkLine::default() };
                    apply(&mut run_state, &sim, RunEvent::Links { links: vec![link] });
                }
                12 => {
                    for pair in [(0, 1), (0, 5)] {
                        sim.set_cut(pair.0, pair.1, false);
                    }
                    apply(&mut run_state, &sim, RunEvent::Cuts { pairs: Vec::new() });
                    apply(&mut run_state, &sim, RunEvent::Faults { faults: Vec::new() });
                }
                15 => {
                    sim.kill(3);
                    apply(
                        &mut run_state,
                        &sim,
                        RunEvent::Down { node: 3, reason: "killed manually".to_owned() },
                    );
                }
                22 => sim.restart(3).unwrap(),
                25 => apply(&mut run_state, &sim, RunEvent::Paused { node: 2, paused: true }),
                26 => apply(&mut run_state, &sim, RunEvent::Notice { text: "saved".to_owned() }),
                _ => {}
            }
        }
        // Stops shortly before the next round, whose actions have the same time as its start.
        sim.run_for(SECOND / snapshots - MARGIN);
        recorder.wait_for_room(&AtomicBool::new(false));
        for event in events.lock().unwrap().drain(..) {
            run_state.observe(&event);
        }
        let snapshot = run_state.snapshot(sim.now());
        if (round + 1) % snapshots == 0 {
            live.push((sim.elapsed(), normalized(&snapshot)));
        }
        sim.run_for(MARGIN);
    }
    recorder.finish(sim.now(), FINISH_TIMEOUT).unwrap();
    let text = std::fs::read_to_string(&path).unwrap();
    println!("{seconds} s of six nodes: {} lines, {} bytes", text.lines().count(), text.len());
    assert!(!text.contains("{\"control\":\"lost\""));
    Recorded { _directory: directory, path, live }
}

fn open(path: &Path) -> Player {
    Player::open(path, LogLevel::Debug).unwrap()
}

fn assert_same(at: Duration, replay: &Snapshot, live: &Snapshot) {
    let replay = normalized(replay);
    // Separately, for shorter messages.
    assert_eq!(replay.nodes, live.nodes, "{at:?}");
    assert_eq!(replay.relays, live.relays, "{at:?}");
    assert_eq!(replay.logs, live.logs, "{at:?}");
    assert_eq!(&replay, live, "{at:?}");
}

#[test]
fn replay_shows_the_same_as_the_run() {
    for (seed, snapshots) in [(1, 1), (2, 4), (4, 7)] {
        let run = record(seed, 30, snapshots);
        let mut player = open(&run.path);
        assert!(
            run.live.iter().any(|(_, snapshot)| snapshot.totals.reorgs > 0),
            "seed {seed} has no reorg"
        );
        for (at, live) in &run.live {
            while player.at + SECOND / 5 < *at {
                player.advance(SECOND / 5).unwrap();
                player.snapshot();
            }
            player.advance(at.saturating_sub(player.at)).unwrap();
            assert_same(*at, &player.snapshot(), live);
        }
        player.advance(SECOND).unwrap();
        assert!(player.has_ended());
        let snapshot = player.snapshot();
        assert_eq!(snapshot.clock.mode, ClockMode::Ended);
        assert!(!snapshot.recording.as_ref().unwrap().truncated);
        assert!(
            !snapshot.messages.is_empty()
                && snapshot.relays.iter().any(|relay| relay.hops.len() == 6)
        );
        assert_eq!(
            snapshot.host.abilities,
            Abilities { pause: true, step: true, speed: true, ..Abilities::default() }
        );
    }
}

/// Ignores how events are grouped under their causes. Only snapshots reveal those causes, and a
/// seek takes none on its way.
fn assert_same_after_seek(at: Duration, replayed: &Snapshot, live: &Snapshot) {
    assert_same(at, &Snapshot { past: live.past.clone(), ..replayed.clone() }, live);
}

#[test]
fn seeking_shows_the_same_as_playing() {
    let run = record(4, 30, 2);
    let mut player = open(&run.path);
    player.interval = 50;
    // Long and short seeks, at first without all checkpoints.
    for (step, second) in
        [29, 3, 17, 16, 5, 28, 0, 11, 12, 13, 2, 25, 29, 1, 22].into_iter().enumerate()
    {
        let (at, live) = &run.live[second];
        player.seek(*at).unwrap();
        assert_eq!(player.at, *at);
        assert_same_after_seek(*at, &player.snapshot(), live);
        if step == 6 {
            while player.read_ahead().unwrap() {}
        }
    }
    assert!(player.checkpoints.len() > 20, "{}", player.checkpoints.len());
    // Back to a moment shortly before a snapshot.
    player.seek(run.live[4].0).unwrap();
    player.advance(Duration::from_millis(700)).unwrap();
    player.snapshot();
    player.seek(run.live[3].0).unwrap();
    assert_same_after_seek(run.live[3].0, &player.snapshot(), &run.live[3].1);
}

#[test]
fn replay_shows_the_traffic_of_all_nodes() {
    let run = record(1, 12, 1);
    let mut player = open(&run.path);
    let check = |player: &mut Player| {
        let snapshot = player.snapshot();
        let rates = snapshot.nodes.iter().map(|node| node.rate());
        let sum = rates.fold((0, 0), |sum, rate| (sum.0 + rate.0, sum.1 + rate.1));
        let last = snapshot.traffic.last().unwrap();
        assert!(sum.0 > 0 && sum.1 > 0, "{:?}", player.at);
        assert_eq!((last.bytes_in, last.bytes_out), sum, "{:?}", player.at);
    };
    // In a simulation, all nodes report at the same moments.
    player.advance(SECOND).unwrap();
    for _ in 0..20 {
        check(&mut player);
        player.advance(SECOND / 2).unwrap();
    }
    for second in [3, 9, 1, 6] {
        player.seek(second * SECOND).unwrap();
        check(&mut player);
    }
}

#[test]
fn snapshot_does_not_affect_earlier_checkpoints() {
    // A snapshot between two distant lines updates states. The checkpoint before the second line
    // must not be used for earlier moments.
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    let tip =
        |height| Event::TipChanged { id: Default::default(), height, balance: 0, transactions: 0 };
    let started = |node| {
        Record::Event(NodeEvent {
            at: Time(0),
            node,
            event: Event::Started {
                id: key(node as usize).node_id(),
                height: 0,
                tip: Default::default(),
                balance: 0,
                max_peers: 8,
                mining: None,
                rules: None,
            },
        })
    };
    let late = NodeEvent { at: Time(60_000_000), node: 0, event: tip(10) };
    let early = NodeEvent { at: Time(1_000_000), node: 0, event: tip(9) };
    write(&path, &[started(0), started(1), Record::Event(early), Record::Event(late)]);
    let mut other = open(&path);
    other.seek(2 * SECOND).unwrap();
    let expected = normalized(&other.snapshot());
    let mut player = open(&path);
    player.interval = 1;
    player.advance(50 * SECOND).unwrap();
    player.snapshot();
    player.seek(60 * SECOND).unwrap();
    player.seek(2 * SECOND).unwrap();
    assert_same(2 * SECOND, &player.snapshot(), &expected);
}

fn info(nodes: usize) -> RunInfo {
    let nodes = (0..nodes).map(|index| format!("n{index}")).collect();
    RunInfo { title: "made".to_owned(), speed_percent: 100, nodes, ..RunInfo::default() }
}

fn write(path: &Path, lines: &[Record]) {
    let mut out = Vec::new();
    info(2).write(&mut out).unwrap();
    for line in lines {
        line.write(Time(0), &mut out).unwrap();
    }
    std::fs::write(path, out).unwrap();
}

#[test]
fn commands_control_speed_pause_and_steps() {
    let run = record(5, 20, 1);
    let mut player = open(&run.path);
    player.perform(&HostCommand::Playback(PlaybackRequest::Speed(1_000))).unwrap();
    player.advance(SECOND).unwrap();
    assert_eq!(player.at, 10 * SECOND);
    player.perform(&HostCommand::Playback(PlaybackRequest::TogglePause)).unwrap();
    player.advance(SECOND).unwrap();
    assert_eq!((player.at, player.snapshot().clock.mode), (10 * SECOND, ClockMode::Paused));
    let before = player.at;
    for _ in 0..5 {
        player.perform(&HostCommand::Playback(PlaybackRequest::Step)).unwrap();
    }
    assert!(player.at > before && player.at < 11 * SECOND);
    let (third, live) = &run.live[2];
    player.perform(&HostCommand::Playback(PlaybackRequest::Seek(*third))).unwrap();
    assert!(player.is_seeking());
    player.advance(Duration::ZERO).unwrap();
    assert_eq!((player.at, player.is_seeking(), player.paused), (*third, false, true));
    assert_same(player.at, &player.snapshot(), live);
    player.perform(&HostCommand::Playback(PlaybackRequest::TogglePause)).unwrap();
    player.perform(&HostCommand::Playback(PlaybackRequest::Speed(1))).unwrap();
    assert_eq!(player.speed.percent(), 10);
    player.measure(SECOND, Load::default());
    player.advance(SECOND).unwrap();
    assert_eq!(player.at, *third + SECOND / 10);
    player.measure(SECOND, Load::default());
    assert_eq!(player.snapshot().clock.measured_percent, Some(10), "the seek does not count");
    player.perform(&HostCommand::inject(Fault::HEAL, None)).unwrap();
    assert!(player.snapshot().notice.as_ref().unwrap().1.contains("a replay cannot be changed"));
    // A seek is limited to the end.
    player.perform(&HostCommand::Playback(PlaybackRequest::Seek(Duration::MAX))).unwrap();
    player.seek(Duration::MAX).unwrap();
    for command in [
        HostCommand::Playback(PlaybackRequest::Step),
        HostCommand::Playback(PlaybackRequest::TogglePause),
        HostCommand::Playback(PlaybackRequest::TogglePause),
    ] {
        player.perform(&command).unwrap();
    }
    assert!(player.has_ended() && player.at == player.recording().length);
    assert!(player.snapshot().notice.as_ref().unwrap().1.contains("end"));
}

#[test]
fn full_speed_plays_in_batches_so_that_commands_get_through() {
    const LINES: u64 = 3 * SEEK_LINES;
    let line = |number: u64| {
        let event = Event::PeerHeight { connection: ConnectionId(1), height: number };
        Record::Event(NodeEvent { at: Time(number * 1_000), node: 0, event })
    };
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &(0..LINES).map(line).collect::<Vec<_>>());

    let mut player = open(&path);
    player.perform(&HostCommand::Playback(PlaybackRequest::Speed(Speed::FULL.percent()))).unwrap();
    assert_eq!(player.speed, Speed::FULL);

    player.advance(SECOND).unwrap();
    assert_eq!(player.at, Duration::from_millis(SEEK_LINES - 1));

    while player.is_hurrying() {
        player.advance(Duration::ZERO).unwrap();
    }
    assert!(player.has_ended());
}

#[test]
fn notable_moments_are_marked() {
    let run = record(4, 30, 1);
    let recording = open(&run.path).recording();
    let has = |part: &str| recording.marks.iter().any(|(_, text)| text.contains(part));
    for part in [
        "first block",
        "reorg",
        "fault: n0 cut off",
        "all faults ended",
        "n3 down: killed manually",
        "n2 paused",
    ] {
        assert!(has(part), "{part}: {:?}", recording.marks);
    }
    assert!(recording.marks.is_sorted_by_key(|(at, _)| *at));
    assert_eq!(recording.length, 30 * SECOND);
}

fn disconnected(at: Time, reason: DisconnectReason) -> Record {
    let (connection, peer, address) =
        (ConnectionId(1), key(1).node_id(), "127.0.0.1:1".parse().unwrap());
    let event = Event::Disconnected {
        connection,
        peer,
        address,
        reason,
        query: false,
        traffic: PeerTraffic::default(),
    };
    Record::Event(NodeEvent { at, node: 0, event })
}

#[test]
fn routine_disconnects_are_not_marked() {
    let reasons = [
        DisconnectReason::FeelerAnswered,
        DisconnectReason::QueryAnswered,
        DisconnectReason::Idle,
        DisconnectReason::ConnectionReset,
    ];
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &reasons.map(|reason| disconnected(Time(1_000_000), reason)));
    let marks = open(&path).recording().marks;
    assert!(matches!(&marks[..], [(_, text)] if text.ends_with(": connection reset")), "{marks:?}");
}

#[test]
fn important_marks_are_kept_when_there_are_too_many() {
    let mut lines = Vec::new();
    for number in 0..20_000u64 {
        let at = Time(number * 2_000_000);
        lines.push(disconnected(at, DisconnectReason::ConnectionReset));
        if number % 100 == 0 {
            let event = Event::Reorg {
                depth: 2,
                fork_height: number,
                old_tip: Default::default(),
                new_tip: Default::default(),
            };
            lines.push(Record::Event(NodeEvent { at, node: 1, event }));
        }
    }
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &lines);
    let marks = open(&path).recording().marks;
    assert!(marks.len() <= MARKS, "{}", marks.len());
    assert_eq!(marks.iter().filter(|(_, text)| text.starts_with("n1 reorg")).count(), 200);
}

#[test]
fn truncated_file_is_played_to_its_last_complete_line() {
    let run = record(6, 10, 1);
    let bytes = std::fs::read(&run.path).unwrap();
    let ends: Vec<usize> = bytes
        .iter()
        .enumerate()
        .filter(|(_, byte)| **byte == b'\n')
        .map(|(position, _)| position + 1)
        .collect();
    for (line, offset) in [(3, 1), (40, 9), (ends.len() / 2, 20), (ends.len() - 2, 30)] {
        std::fs::write(&run.path, &bytes[..ends[line] + offset]).unwrap();
        let mut truncated = open(&run.path);
        assert!(truncated.recording().truncated);
        truncated.seek(Duration::MAX).unwrap();
        std::fs::write(&run.path, &bytes[..ends[line]]).unwrap();
        let mut clean = open(&run.path);
        assert!(!clean.recording().truncated);
        clean.seek(Duration::MAX).unwrap();
        assert_eq!(normalized(&truncated.snapshot()), normalized(&clean.snapshot()));
    }
    // Lines after an invalid one are ignored.
    let mut broken = bytes[..ends[50]].to_vec();
    broken
        .extend_from_slice(b"{\"t\":1,\"n\":0,\"e\":{\"event\":\"traffic-stats\",\"peers\":7}}\n");
    broken.extend_from_slice(&bytes[ends[50]..]);
    std::fs::write(&run.path, &broken).unwrap();
    let mut player = open(&run.path);
    player.seek(Duration::MAX).unwrap();
    assert!(player.recording().truncated && player.has_ended());
    let snapshot = player.snapshot();
    assert_eq!(snapshot.clock.elapsed, player.recording().length);
    assert!(player.recording().length < 10 * SECOND);
}

#[test]
fn blank_lines_and_a_missing_last_line_feed_do_not_matter() {
    let run = record(6, 3, 1);
    let text = std::fs::read_to_string(&run.path).unwrap();
    let play = |text: &str| {
        std::fs::write(&run.path, text).unwrap();
        let mut player = open(&run.path);
        assert!(!player.recording().truncated);
        player.seek(Duration::MAX).unwrap();
        normalized(&player.snapshot())
    };
    let original = play(&text);
    assert_eq!(play(&text.replace('\n', "\r\n\r\n \r\n")), original);
    assert_eq!(play(&format!("\n{}", text.trim_end())), original);
}

#[test]
fn other_files_are_rejected() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x");
    let error = |bytes: &[u8]| {
        std::fs::write(&path, bytes).unwrap();
        Player::open(&path, LogLevel::Debug).err().unwrap()
    };
    assert!(matches!(error(b""), RecordingError::Empty));
    assert!(matches!(error(b"{\"rumormill\":\"recor"), RecordingError::Empty));
    let header = r#"{"rumormill":"recording","version":3"#;
    let utf16: Vec<u8> = header.bytes().flat_map(|byte| [byte, 0]).collect();
    let code_page = [header.as_bytes(), b",\"title\":\"Z\xfcrich\"}\n"].concat();
    let carriage_returns = format!("{header}}}\r{{}}\r").into_bytes();
    for converted in [utf16, code_page, carriage_returns] {
        assert!(matches!(error(&converted), RecordingError::Converted));
    }
    assert!(matches!(error(b"hello"), RecordingError::NotARecording));
    assert!(matches!(error(&[0xff; 4_096]), RecordingError::NotARecording));
    assert!(matches!(error(&vec![b'x'; MAX_LINE_BYTES + 10]), RecordingError::NotARecording));
    assert!(matches!(
        error(b"{\"rumormill\":\"recording\",\"version\":99}\n"),
        RecordingError::Version { found: 99 }
    ));
    assert!(matches!(Player::open(directory.path(), LogLevel::Debug), Err(RecordingError::Io(_))));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn seeking_in_a_large_file_starts_at_a_checkpoint() {
    const LINES: u64 = 200_000;
    let connection = ConnectionId(1);
    let event = |number: u64| Event::PeerHeight { connection, height: number };
    let lines: Vec<Record> = (0..LINES)
        .map(|number| {
            Record::Event(NodeEvent { at: Time(number * 1_000), node: 0, event: event(number) })
        })
        .collect();
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &lines);
    let start = Instant::now();
    let mut player = open(&path);
    let opened = start.elapsed();
    assert_eq!(player.recording().length, Duration::from_millis(LINES - 1));
    player.seek(Duration::MAX).unwrap();
    let played = start.elapsed() - opened;
    let start = Instant::now();
    for second in [150, 20, 100, 1, 199] {
        player.seek(second * SECOND).unwrap();
    }
    let seek = start.elapsed() / 5;
    println!("{LINES} lines: opened in {opened:?}, played in {played:?}, a seek in {seek:?}");
    assert!(player.checkpoints.len() <= 65);
    assert!(player.interval <= LINES / 60);
}

#[test]
fn replay_pauses_where_the_story_does() {
    let scene =
        crate::preset::Scene { note: Some("Look.".to_owned()), pause: true, ..Default::default() };
    let warning = |second: u64| {
        Record::Event(NodeEvent {
            at: Time(second * 1_000_000),
            node: 0,
            event: Event::Warning { text: String::new() },
        })
    };
    let lines = [
        warning(1),
        Record::Control { at: Time(2_000_000), control: RunEvent::Scene(scene) },
        warning(2),
        warning(9),
    ];
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &lines);
    let mut player = open(&path);
    assert_eq!(player.recording().marks, [(2 * SECOND, "Look.".to_owned())]);
    player.advance(5 * SECOND).unwrap();
    let snapshot = player.snapshot();
    assert_eq!(
        (snapshot.clock.mode, snapshot.clock.elapsed, snapshot.story.len()),
        (ClockMode::Paused, 2 * SECOND, 1)
    );
    player.perform(&HostCommand::Playback(PlaybackRequest::TogglePause)).unwrap();
    player.advance(5 * SECOND).unwrap();
    assert_eq!(player.snapshot().clock.elapsed, 7 * SECOND);
    // A seek does not stop there.
    player.seek(Duration::ZERO).unwrap();
    player.seek(8 * SECOND).unwrap();
    let snapshot = player.snapshot();
    assert_eq!(
        (snapshot.clock.mode, snapshot.clock.elapsed, snapshot.story.len()),
        (ClockMode::Live, 8 * SECOND, 1)
    );
}

#[test]
fn replay_goes_to_any_slide_and_waits_there() {
    let note = |second: u64, text: &str| {
        let scene = crate::preset::Scene { note: Some(text.to_owned()), ..Default::default() };
        Record::Control { at: Time(second * 1_000_000), control: RunEvent::Scene(scene) }
    };
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    write(&path, &[note(1, "one"), note(5, "two"), note(5, "three"), note(9, "four")]);

    let mut player = open(&path);
    for (slide, second, text) in [
        (1, 1, "one"),
        (2, 5, "two"),
        (3, 5, "three"),
        (2, 5, "two"),
        (1, 1, "one"),
        (4, 9, "four"),
    ] {
        player.perform(&HostCommand::Playback(PlaybackRequest::Slide(slide))).unwrap();
        for _ in 0..3 {
            player.advance(10 * SECOND).unwrap();
        }
        let snapshot = player.snapshot();
        assert_eq!((snapshot.slide, snapshot.note()), (slide, Some((second * SECOND, text))));
        assert_eq!(
            (snapshot.clock.mode, snapshot.clock.elapsed),
            (ClockMode::Paused, second * SECOND)
        );
    }
}

#[test]
fn long_line_is_not_copied_into_many_checkpoints() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    let stopped = Record::Event(NodeEvent { at: Time(1), node: 0, event: Event::Stopped });
    for (length, checkpoints) in [(1, 5), (3 << 20, 2)] {
        let headline = Record::Control {
            at: Time(0),
            control: RunEvent::Headline { text: "x".repeat(length) },
        };
        write(&path, &[vec![headline], vec![stopped.clone(); 10_000]].concat());
        let mut player = open(&path);
        while player.read_ahead().unwrap() {}
        assert_eq!(player.checkpoints.len(), checkpoints);

        player.seek(Duration::MAX).unwrap();
        assert!(player.snapshot().headline.len() < 2 * crate::recording::limits::TEXT_BYTES);
    }
}
