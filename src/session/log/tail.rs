//! Reads the end of a node's log, for a watcher that has missed it.

use super::files::daily_files;
use rumormill_node::proto::Time;
use rumormill_scenario::state::limits::LAST_LINES;
use rumormill_scenario::state::model::LogLevel;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;
use std::time::UNIX_EPOCH;

/// The number of bytes read from the end of a log file: several times the size of the lines that
/// are shown.
const TAIL: u64 = 32 * 1_024;

/// Returns the last lines of the log in a data directory, oldest first. There are none if it can't
/// be read.
pub(crate) fn last_lines(data_directory: &Path) -> Vec<(Time, LogLevel, String)> {
    let tail = daily_files(&data_directory.join("logs"))
        .pop()
        .and_then(|path| read_tail(&path).ok())
        .unwrap_or_default();
    let text = String::from_utf8_lossy(&tail);

    let mut lines: Vec<_> = text
        .lines()
        .rev()
        .filter_map(parse)
        .filter(|line| line.1 <= LogLevel::Info)
        .take(LAST_LINES)
        .collect();
    lines.reverse();
    lines
}

fn read_tail(path: &Path) -> io::Result<Vec<u8>> {
    let mut file = File::open(path)?;
    file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(TAIL)))?;
    let mut bytes = Vec::new();
    file.take(TAIL).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Parses a log line into its time, level and text: `2026-12-29T02:32:21.810492Z INFO
/// rumormill::event: listening on 127.0.0.1:8081 node=alice`.
fn parse(line: &str) -> Option<(Time, LogLevel, String)> {
    let (time, rest) = line.split_once(' ')?;
    let (level, rest) = rest.trim_start().split_once(' ')?;
    let (_target, text) = rest.split_once(": ")?;
    let text = text.rsplit_once(" node=").map_or(text, |(text, _)| text);

    let at = Time(0) + humantime::parse_rfc3339(time).ok()?.duration_since(UNIX_EPOCH).ok()?;
    Some((at, level.to_ascii_lowercase().parse().ok()?, text.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn last_lines_come_from_the_newest_file_and_survive_damage() {
        let directory = tempfile::tempdir().unwrap();
        assert_eq!(last_lines(directory.path()), []);

        let logs = directory.path().join("logs");
        fs::create_dir(&logs).unwrap();
        let line = |number| {
            format!("1970-01-01T00:00:07.000000Z  WARN rumormill::event: line: {number} node=al\n")
        };
        fs::write(logs.join("rumormill.1970-01-01.log"), line(9_999)).unwrap();
        let text: String = (0..1_000).map(line).collect();
        fs::write(
            logs.join("rumormill.1970-01-02.log"),
            [text.as_bytes(), b"\xff\0\n1970-01-01T00:0"].concat(),
        )
        .unwrap();

        let lines = last_lines(directory.path());
        assert_eq!(lines.len(), LAST_LINES);
        assert_eq!(
            lines.last(),
            Some(&(Time::from_millis(7_000), LogLevel::Warn, "line: 999".to_owned()))
        );
    }
}
