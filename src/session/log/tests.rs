use super::*;
use rumormill_node::chain::{AccountId, BlockId, ChainSpec, NodeId, PaymentStatus, Transfer, TxId};
use rumormill_node::proto::{ConnectionId, DialError, Event, NodeEvent, Time};
use rumormill_scenario::state::Names;
use std::assert_matches;
use std::cell::Cell;
use std::io::Write;
use std::time::Duration;

#[test]
fn missing_directory_is_created_and_a_file_is_rejected() {
    let parent = tempfile::tempdir().unwrap();
    let directory = parent.path().join("a/b");
    drop(open(&directory).unwrap());
    assert_eq!(std::fs::read_dir(&directory).unwrap().count(), 1);
    let file = parent.path().join("file");
    std::fs::write(&file, "x").unwrap();
    let error = open(&file).unwrap_err();
    assert_matches!(error, LogError::Directory { directory, .. } if directory == file);
}

#[test]
fn logs_of_earlier_runs_count_for_the_same_day() {
    let directory = tempfile::tempdir().unwrap();
    assert_eq!(bytes_written_today(directory.path()), 0);
    std::fs::write(directory.path().join("rumormill.now.log"), [0; 700]).unwrap();
    let old = std::fs::File::create(directory.path().join("rumormill.old.log")).unwrap();
    old.set_len(5_000).unwrap();
    old.set_modified(UNIX_EPOCH).unwrap();
    assert_eq!(bytes_written_today(directory.path()), 700);
}

#[test]
fn filters_are_levels_or_lists() {
    for valid in ["", "debug", "info,rumormill_node=debug"] {
        assert!(parse_filter(valid).is_ok(), "{valid}");
    }

    let filter = parse_filter("info,rumormill_node::net=debug").unwrap();
    assert!(filter.would_enable("rumormill_node::net::driver", &tracing::Level::DEBUG));
    assert!(!filter.would_enable("rumormill_node::proto", &tracing::Level::DEBUG));

    let parsed = parse_filter("rumormill=loud");
    assert_matches!(parsed, Err(LogError::Filter { filter, .. }) if filter == "rumormill=loud");
}

#[test]
fn each_day_has_a_limit() {
    let (day, mut written) = (Cell::new(5), Vec::new());
    let mut log = DailyLimit::new(&mut written, 3 << 20, || day.get());
    let mut failures = Vec::new();
    for (priority, letter) in
        [(Priority::Routine, b'R'), (Priority::Warning, b'W'), (Priority::Payment, b'P')]
    {
        (0..40).for_each(|_| log.write(priority, &vec![letter; 1 << 20]));
        log.write(Priority::Routine, b"R");
        failures.push(log.failure.borrow().is_some());
    }
    assert_eq!(failures, [false, true, true]);
    day.set(6);
    log.write(Priority::Routine, b"next day");
    let part = |letter: &str, mebibytes: usize, priority: Priority| {
        format!("{}{}\n", letter.repeat(mebibytes << 20), priority.limit().1)
    };
    let parts = [
        part("R", 21, Priority::Routine),
        part("W", 6, Priority::Warning),
        part("P", 2, Priority::Payment),
    ];
    assert!(written == (parts.concat() + "next day").as_bytes());
}

#[test]
fn generated_payments_share_a_line_and_those_of_users_have_their_own() {
    let (sender, written) = std::sync::mpsc::channel();
    let record = move |priority, line: &[u8]| {
        sender.send((priority, String::from_utf8_lossy(line).into_owned())).unwrap()
    };
    let thread = WriterThread::start(record).unwrap();
    let lines = registry()
        .with(parse_filter("info").unwrap())
        .with(fmt::layer().with_writer(thread.records.clone()));
    let id = |number| TxId([number; 32]);
    let payment = |number, amount, status, is_kept| {
        let (from, to) = (AccountId([0xab; 32]), AccountId([2; 32]));
        let transfer =
            Transfer { chain: ChainSpec::lab().chain, from, to, amount, fee: 1, nonce: 0 };
        let is_received = status != PaymentStatus::Pending;
        Event::Payment {
            id: id(number),
            transfer,
            status,
            is_kept,
            is_received,
            age: Duration::ZERO,
        }
    };
    let submitted = |number, is_kept| {
        [
            payment(number, 5, PaymentStatus::Pending, is_kept),
            Event::TransactionAccepted { id: id(number), from: None },
        ]
    };
    let received = |number, amount, height| {
        payment(number, amount, PaymentStatus::Confirmed { block: BlockId([0; 32]), height }, false)
    };
    let blocks = [
        received(0x33, 25, 7),
        received(0x44, 26, 7),
        received(0x55, 1, 7),
        received(0x66, 1, 8),
        Event::Stopped,
    ];
    tracing::subscriber::with_default(lines, || {
        let mut log = EventLog::new(Names::new(&["alice".to_owned()]));
        for event in submitted(0x11, false).into_iter().chain(submitted(0x22, true)).chain(blocks) {
            log.add(NodeEvent { at: Time(0), node: 0, event });
        }
    });
    drop(thread);
    let expected = [
        (Priority::Payment, "submitted transaction 22222222"),
        (Priority::Payment, "44444444"),
        (
            Priority::Routine,
            "2 small payments in block 7; from abababab: 33333333 0.25, 55555555 0.01",
        ),
        (Priority::Payment, "66666666"),
        (Priority::Routine, "stopped"),
    ];
    let written: Vec<_> = written.iter().collect();
    let is_expected = written
        .iter()
        .zip(expected)
        .all(|((priority, line), wanted)| *priority == wanted.0 && line.contains(wanted.1));
    assert!(is_expected && written.len() == expected.len(), "{written:#?}");
}

#[test]
fn lost_records_are_a_failure_until_the_next_one_is_written() {
    /// A disk with room for so many bytes.
    struct Disk<'a>(&'a Cell<usize>);
    impl Write for Disk<'_> {
        fn write(&mut self, record: &[u8]) -> std::io::Result<usize> {
            let left =
                self.0.get().checked_sub(record.len()).ok_or(std::io::ErrorKind::StorageFull)?;
            self.0.set(left);
            Ok(record.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }
    let (room, day) = (Cell::new(10), Cell::new(5));
    let mut log = DailyLimit::new(Disk(&room), LOG_BYTES - 20, || day.get());
    let mut failure = log.failure.subscribe();
    let mut write = |text: &str| {
        log.write(Priority::Payment, text.as_bytes());
        (failure.has_changed().unwrap(), failure.borrow_and_update().clone().unwrap_or_default())
    };
    assert_eq!(write("12345"), (false, String::new()));
    assert_matches!(write("1234567"), (true, error) if error.contains("cannot be written"));
    assert!(!write("1234567").0, "the same again");
    room.set(1_000);
    assert_eq!(write("12345"), (true, String::new()));
    let outcome = write("a record beyond the limit");
    assert_matches!(outcome, (true, error) if error.contains("nothing more until midnight"));
    day.set(6);
    assert_eq!(write("next day"), (true, String::new()));
}

/// `RUST_LOG` is often set for other programs.
#[test]
fn environment_filter_ignores_what_is_not_for_this_program() {
    let level = |text| event_level(&environment_filter(text));
    for (text, expected) in [
        ("", LogLevel::Info),
        ("INFO", LogLevel::Info),
        ("DEBUG", LogLevel::Debug),
        ("my_crate=trace", LogLevel::Info),
        ("my_crate", LogLevel::Info),
        ("other::module,my_crate[span{field=1}]=trace", LogLevel::Info),
        ("warn,my_crate=debug", LogLevel::Warn),
        ("rumormill=debug", LogLevel::Debug),
    ] {
        assert_eq!(level(text), expected, "{text}");
    }
}

#[test]
fn lines_have_the_names_of_screens_and_a_failing_address_has_one() {
    let (sender, written) = std::sync::mpsc::channel();
    let thread = WriterThread::start(move |_, line: &[u8]| {
        sender.send(String::from_utf8_lossy(line).into_owned()).unwrap()
    })
    .unwrap();
    let lines = registry()
        .with(parse_filter("info").unwrap())
        .with(fmt::layer().with_writer(thread.records.clone()).with_ansi(false));

    let own = NodeId([0xcd; 32]);
    let peer = NodeId([0xab; 32]);
    let address = ([127, 0, 0, 1], 8081).into();
    let failure =
        Event::DialFailed { address, reason: DialError::Refused, retry_in: Duration::from_secs(1) };
    let agent = "rumormill/0.1.4 (bob)".to_owned();
    let events = [
        Event::Started {
            id: own,
            height: 0,
            tip: BlockId([0; 32]),
            balance: 0,
            max_peers: 8,
            mining: None,
            rules: None,
        },
        Event::Listening { address: ([127, 0, 0, 1], 8080).into() },
        failure.clone(),
        failure,
        Event::NewPeer { connection: ConnectionId(1), peer, address, agent, version: 1, height: 0 },
        Event::Unbanned { peer },
    ];
    tracing::subscriber::with_default(lines, || {
        let mut log = EventLog::new(Names::new(&[own.short()]));
        for event in events {
            log.add(NodeEvent { at: Time(0), node: 0, event });
        }
    });
    drop(thread);

    let text: String = written.iter().collect();
    for expected in
        ["cannot connect", "new peer bob at", "id abababab", "the ban of bob has ended node=:8080"]
    {
        assert_eq!(text.matches(expected).count(), 1, "{expected} in\n{text}");
    }
}
