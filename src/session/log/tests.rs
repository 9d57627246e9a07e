use super::*;
use std::cell::Cell;

#[test]
fn missing_directory_is_created_and_a_file_is_rejected() {
    let parent = tempfile::tempdir().unwrap();
    let directory = parent.path().join("a/b");
    drop(open(&directory).unwrap());
    assert_eq!(std::fs::read_dir(&directory).unwrap().count(), 1);
    let file = parent.path().join("file");
    std::fs::write(&file, "x").unwrap();
    assert!(matches!(open(&file).unwrap_err(), LogError::Directory { directory, .. } if directory == file));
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
    for (earlier, current) in [
        ("rumormill::net", "rumormill_node::net::driver"),
        ("rumormill::scenario", "rumormill_scenario::run::runner"),
        ("rumormill_scenario::telemetry", "rumormill_scenario::recording::recorder"),
        ("rumormill_scenario::telemetry::recording", "rumormill_scenario::recording::recorder"),
        ("rumormill::cli::shutdown", "rumormill::session::shutdown"),
        ("rumormill::telemetry", "rumormill_scenario::recording::recorder"),
    ] {
        let filter = parse_filter(&format!("info,{earlier}=debug")).unwrap();
        assert!(filter.would_enable(current, &tracing::Level::DEBUG), "{earlier}");
    }
    assert!(matches!(parse_filter("rumormill=loud"), Err(LogError::Filter { filter, .. }) if filter == "rumormill=loud"));
}

#[test]
fn each_day_has_a_limit() {
    let (day, mut written) = (Cell::new(5), Vec::new());
    let mut log = DailyLimit::new(&mut written, 3 << 20, || day.get());
    for _ in 0..200 {
        log.write_all(&[b'x'; 1 << 20]).unwrap();
    }
    log.write_all(b"a record that would fit").unwrap();
    day.set(6);
    log.write_all(b"next day").unwrap();
    log.flush().unwrap();
    let limit = usize::try_from(LOG_BYTES).unwrap() - (3 << 20);
    assert_eq!(written[limit..], *format!("{LIMIT_REACHED}next day").as_bytes());
}

#[test]
fn lost_records_are_a_failure_until_the_next_one_is_written() {
    /// A disk with room for so many bytes.
    struct Disk<'a>(&'a Cell<usize>);
    impl Write for Disk<'_> {
        fn write(&mut self, record: &[u8]) -> std::io::Result<usize> {
            let left = self.0.get().checked_sub(record.len()).ok_or(std::io::ErrorKind::StorageFull)?;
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
        let _ = log.write_all(text.as_bytes());
        (failure.has_changed().unwrap(), failure.borrow_and_update().clone().unwrap_or_default())
    };
    assert_eq!(write("12345"), (false, String::new()));
    assert!(matches!(write("1234567"), (true, error) if error.contains("cannot be written")));
    assert!(!write("1234567").0, "the same again");
    room.set(1_000);
    assert_eq!(write("12345"), (true, String::new()));
    assert!(matches!(write("a record beyond the limit"), (true, error) if error.contains("nothing more until midnight")));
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
