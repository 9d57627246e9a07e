//! Prints events as text for people or as JSON for programs.
//!
//! A text line has the time, by default in UTC, the node and a description:
//! `2026-11-20T18:10:08Z n0 received block 12 (a4f1c2d3) from n3: 3 transactions`.
//!
//! A JSON line is an object with `at` (RFC 3339, UTC, milliseconds), `node` (its name), `event`
//! (its name in kebab case, such as `block-mined`), and the fields of the [`Event`], sorted by
//! name. Ids are 64 hex digits, amounts are in the smallest unit, reputations in hundredths. A
//! duration `x` is written as `x_ms`, in milliseconds with up to three decimals. Names of events
//! and fields do not change, but new ones may be added.
//!
//! Text lines have the levels error, warn and info, unless another level is set:
//!
//! | Event | Text | JSON |
//! |---|---|---|
//! | started, listening, mapped, new-peer, stopped | yes | yes |
//! | connecting, dial-failed | except for repeats, which are counted | yes |
//! | connected | if outbound | yes |
//! | disconnected | except for inbound queries | yes |
//! | block-mined, block-received, reorg, block-invalid | yes | yes |
//! | transaction-rejected, statistics, warning | yes | yes |
//! | banned, unbanned, address-banned, address-unbanned | yes | yes |
//! | health, connectivity | no | yes |
//! | reputation | if it fell | yes |
//! | transaction-accepted | if submitted to this node | yes |
//! | sync | when the phase changes, and every 2 s; as a bar on a terminal | every 2 s |
//! | tip-changed, addresses-received, published, dropped | no | yes |
//! | round-trip, peer-height, peer-tip, peer-messages, request-sent, mining | no | no |
//! | next-block, transfers, downloads, traffic-stats, outbox, loss, protocol-message | no | no |
//!
//! Text lines leave out and count a flood of rumors, connections or payments, as the log file does.
//! Blocks received during synchronization are not printed, only its progress. Faults are text
//! lines. A missed expectation or a violated agreement has a line in both formats (JSON:
//! `"event":"failure"` with `text`).
//!
//! The output of a preset begins with its title and description (JSON: `"event":"preset"` with
//! `title` and `about`).

mod json;
mod syncs;

use super::log_messages::{describe, usual_level};
use super::repeats::Repeats;
use crate::preset::Scene;
use crate::state::model::{FailureKind, LogLevel};
use crate::state::records::{EventQueue, FAULTS, Record, RunEvent, RunInfo};
use crate::state::topics::names::Names;
use json::{json_control, json_line};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, NodeEvent, Time};
use rumormill_node::util::{escape_unprintable, sanitize};
use serde_json::json;
use std::collections::BTreeMap;
use std::io::{ErrorKind, Write};
use std::time::{Duration, SystemTime};
use syncs::{Syncs, elapsed};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Plain,
    /// Events are printed as one JSON object per line.
    Json,
}

/// The format of the timestamp with which each printed text line begins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
pub enum LineTime {
    /// UTC, in whole seconds
    #[default]
    Seconds,
    /// UTC, with milliseconds
    Millis,
    /// Seconds since the start of the run, with milliseconds, as presets and verdicts count
    Elapsed,
}

/// Formats an event as a text line, without its time and line feed. Returns `None` if its level is
/// more verbose than `highest`.
fn plain_line(
    event: &NodeEvent,
    names: &Names,
    peer_name: &dyn Fn(ConnectionId) -> String,
    highest: LogLevel,
) -> Option<String> {
    let level = match event.event {
        // These two are raised to info, because without a dashboard nothing else shows that the
        // node is busy.
        Event::Sync { .. } | Event::Connecting { .. } => LogLevel::Info,
        _ => usual_level(&event.event)?,
    };
    if level > highest {
        return None;
    }

    let text = describe(&event.event, names, peer_name);
    let prefix = if matches!(event.event, Event::Warning { .. }) { "warning: " } else { "" };
    let name = match (&event.event, names.node(event.node)) {
        // A node without a name is called by its port, which isn't known until its next event.
        (Event::Started { id, .. }, name) if name == id.short() => "node".into(),
        (_, name) => name,
    };
    Some([&name, " ", prefix, &text].concat())
}

/// Returns whether the text output up to the level `highest` needs an event, either to print it or
/// to learn names and progress from it.
pub fn affects_lines(event: &Event, highest: LogLevel) -> bool {
    use Event::{
        BlockReceived, Connected, Connecting, Disconnected, Listening, NewPeer, Started, Sync,
    };
    matches!(
        event,
        BlockReceived { .. }
            | Connected { .. }
            | Connecting { .. }
            | Disconnected { .. }
            | Listening { .. }
            | NewPeer { .. }
            | Started { .. }
            | Sync { .. }
    ) || usual_level(event).is_some_and(|level| level <= highest)
}

fn json_time(at: Time) -> String {
    humantime::format_rfc3339_millis(system_time(at)).to_string()
}

/// Converts a time for formatting, limited to the year 9999, the last one in RFC 3339.
fn system_time(at: Time) -> SystemTime {
    const LAST_SECOND: u64 = 253_402_300_799;
    let since = Duration::from_micros(at.0).min(Duration::from_secs(LAST_SECOND));
    SystemTime::UNIX_EPOCH.checked_add(since).unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Prints the events of one or more nodes. A closed pipe is not an error: the lines after it are
/// omitted.
pub struct Lines<W> {
    out: W,
    /// Whether the output is a closed pipe.
    pub is_closed: bool,
    format: Format,
    /// The most verbose level of the events that are printed as text.
    level: LogLevel,
    /// The format of the timestamps in text lines, and the start of the run.
    time: (LineTime, Time),
    names: Names,
    /// The id of the peer on each open connection, by node index and connection.
    peers: BTreeMap<(u32, ConnectionId), NodeId>,
    syncs: Syncs,
    repeats: Repeats,
    /// Columns of the terminal, if the progress of a synchronization is drawn as a bar.
    bar_columns: Option<usize>,
    /// The node whose progress bar is currently drawn in the last line.
    bar: Option<u32>,
    /// The dropped lines that the output hasn't reported yet.
    gap: Gap,
    /// The number of dropped lines that the output has already reported.
    dropped: u64,
}

#[derive(Default)]
struct Gap {
    lines: u64,
    end: Time,
}

impl<W: Write> Lines<W> {
    pub fn new(out: W, format: Format, names: Names) -> Self {
        Self {
            out,
            is_closed: false,
            format,
            level: LogLevel::Info,
            time: Default::default(),
            names,
            peers: BTreeMap::new(),
            syncs: Syncs::default(),
            repeats: Repeats::default(),
            bar_columns: None,
            bar: None,
            gap: Gap::default(),
            dropped: 0,
        }
    }

    /// Draws the progress of a synchronization as a bar for a terminal with this many columns.
    pub fn with_bar(self, columns: Option<usize>) -> Self {
        Self { bar_columns: columns, ..self }
    }

    /// Prints text lines for events up to this level. JSON lines don't depend on it.
    pub fn with_level(self, level: LogLevel) -> Self {
        Self { level, ..self }
    }

    /// Sets the format of the timestamps in text lines, for a run that started at `start`.
    pub fn with_time(self, time: LineTime, start: Time) -> Self {
        Self { time: (time, start), ..self }
    }

    fn plain_time(&self, at: Time) -> String {
        match self.time {
            (LineTime::Seconds, _) => {
                humantime::format_rfc3339_seconds(system_time(at)).to_string()
            }
            (LineTime::Millis, _) => json_time(at),
            (LineTime::Elapsed, start) => {
                format!("{:>7}", crate::values::format::seconds(at.since(start)))
            }
        }
    }

    fn prints(&self, level: LogLevel) -> bool {
        self.format == Format::Json || level <= self.level
    }

    /// Prints the title and the description of a preset.
    pub fn introduce(&mut self, run: &RunInfo) -> std::io::Result<()> {
        let RunInfo { title, about, start, .. } = run;
        if about.is_empty() {
            return Ok(());
        }
        let line = match self.format {
            Format::Plain => format!("{title}: {about}"),
            Format::Json => {
                let at = json_time(*start);
                json!({ "at": at, "event": "preset", "title": title, "about": about }).to_string()
            }
        };
        self.print(&line)
    }

    /// Prints an event, unless it is omitted.
    pub fn write(&mut self, event: &NodeEvent) -> std::io::Result<()> {
        self.learn(event);
        if let Some(bar) = self.bar_of(event) {
            return self.draw_bar(event.node, &bar);
        }
        self.event_line(event).map_or(Ok(()), |line| self.print(&line))
    }

    /// The line of an event without a line feed; `None` if it is omitted.
    fn event_line(&mut self, event: &NodeEvent) -> Option<String> {
        if self.syncs.hides(event) {
            return None;
        }
        match self.format {
            Format::Plain => self.event_text(event),
            Format::Json => json_line(event, &self.names),
        }
    }

    /// Returns the sync progress bar that is drawn in place of an event's line, if any.
    fn bar_of(&self, event: &NodeEvent) -> Option<String> {
        let columns = self.bar_columns?;
        if !self.prints(LogLevel::Info) {
            return None;
        }
        let progress = self.syncs.line(event)?;
        Some(progress.bar(&self.names.node(event.node), elapsed(event.at), columns))
    }

    /// The text line of an event without a line feed; `None` if it is not printed.
    fn event_text(&mut self, event: &NodeEvent) -> Option<String> {
        if self.repeats.is_repeat(event.at, event.node, &event.event)
            && !self.prints(LogLevel::Debug)
        {
            return None;
        }

        let peer_name = |connection| self.peer_name(event.node, connection);
        let mut line = plain_line(event, &self.names, &peer_name, self.level)?;
        line.extend(self.repeats.summary(event.node, &event.event));
        let at = self.plain_time(event.at);
        Some(match self.syncs.line(event) {
            Some(progress) => format!("{at} {line} ({})", progress.details(elapsed(event.at))),
            None => [at, line].join(" "),
        })
    }

    fn peer_name(&self, node: u32, connection: ConnectionId) -> String {
        match self.peers.get(&(node, connection)) {
            Some(peer) => self.names.peer(peer),
            None => format!("connection {}", connection.0),
        }
    }

    /// Learns new node names from an event of the run, and returns its line if it is a note, a
    /// fault, a failure, or a node that is down.
    fn control_line(&mut self, at: Time, control: &RunEvent) -> Option<String> {
        match control {
            RunEvent::Named { node, name } => self.names.set_name(*node, name),
            RunEvent::PeerNames { names } => self.names.set_peers(names),
            _ => {}
        }

        match self.format {
            Format::Plain => self.control_text(at, control),
            Format::Json => json_control(at, control, &self.names),
        }
    }

    /// Formats an event of the run as a text line without a line feed, or returns `None` if it
    /// isn't printed.
    fn control_text(&self, at: Time, control: &RunEvent) -> Option<String> {
        let (level, sentence) = match control {
            RunEvent::Down { node, reason } => {
                (LogLevel::Warn, format!("{} is down: {reason}", self.names.node(*node)))
            }
            RunEvent::Silent { node, reason } => (
                LogLevel::Warn,
                format!("{} is down or does not answer: {reason}", self.names.node(*node)),
            ),
            RunEvent::Log { target, text, .. } if target == FAULTS => {
                (LogLevel::Warn, sanitize(text))
            }
            // A protocol's error is left out, because its own event already has a line.
            RunEvent::Failure { failure } if !matches!(failure.kind, FailureKind::Error(_)) => {
                (LogLevel::Error, format!("the run has failed: {}", sanitize(&failure.text)))
            }
            RunEvent::Scene(Scene { note: Some(note), .. }) => (LogLevel::Info, sanitize(note)),
            _ => return None,
        };
        self.prints(level).then(|| format!("{} {sentence}", self.plain_time(at)))
    }

    /// Learns the names and progress that later lines need from a record, without printing it.
    pub fn skip(&mut self, line: &Record) {
        match line {
            Record::Event(event) => self.learn(event),
            Record::Control { control: RunEvent::Named { node, name }, .. } => {
                self.names.set_name(*node, name)
            }
            Record::Control { .. } => {}
        }
    }

    /// Prints a record: an event of a node, or of the run itself.
    pub fn line(&mut self, line: &Record) -> std::io::Result<()> {
        match line {
            Record::Event(event) => self.write(event),
            Record::Control { at, control } => {
                self.control_line(*at, control).map_or(Ok(()), |line| self.print(&line))
            }
        }
    }

    /// Prints all records in a queue, with their times moved earlier by `lead`. Where lines were
    /// dropped, a line shows their number (JSON: `"event":"events-lost"` with `count`), whatever
    /// the level.
    pub fn drain(&mut self, queue: &EventQueue, lead: Duration) -> std::io::Result<()> {
        self.print_gap()?;
        for record in self.take(queue, lead) {
            self.line(&record)?;
        }
        self.print_gap()?;
        self.flush()
    }

    /// Empties a queue without printing, and counts the dropped lines, for a reader that has fallen
    /// behind.
    pub fn discard(&mut self, queue: &EventQueue, lead: Duration) {
        for record in self.take(queue, lead) {
            let line = match &record {
                Record::Event(event) => {
                    self.learn(event);
                    self.event_line(event)
                }
                Record::Control { at, control } => self.control_line(*at, control),
            };
            self.gap.lines += u64::from(line.is_some());
        }
    }

    /// Returns the total number of dropped lines. An event that didn't fit into its queue counts as
    /// one.
    pub fn dropped(&self) -> u64 {
        self.dropped + self.gap.lines
    }

    fn take(&mut self, queue: &EventQueue, lead: Duration) -> Vec<Record> {
        let mut records = Vec::new();
        self.gap.lines += queue.drain(&mut records);
        for record in &mut records {
            record.set_back(lead);
            self.gap.end = record.at();
        }
        records
    }

    fn print_gap(&mut self) -> std::io::Result<()> {
        let Gap { lines, end } = std::mem::take(&mut self.gap);
        if lines == 0 {
            return Ok(());
        }

        self.dropped += lines;
        let at = json_time(end);
        self.print(&match self.format {
            Format::Json => json!({ "at": at, "event": "events-lost", "count": lines }).to_string(),
            Format::Plain => {
                format!("{at} warning: {lines} events arrived faster than they could be printed")
            }
        })
    }

    pub fn flush(&mut self) -> std::io::Result<()> {
        let result = self.out.flush();
        self.ignore_closed_pipe(result)
    }

    fn print(&mut self, line: &str) -> std::io::Result<()> {
        // Erase the progress bar. Its next update draws it again, below this line.
        let clear = if self.bar.is_some() { "\r\x1b[K" } else { "" };
        self.bar = None;

        let result = if self.is_closed {
            Ok(())
        } else {
            writeln!(self.out, "{clear}{}", escape_unprintable(line))
        };
        self.ignore_closed_pipe(result)
    }

    /// Draws a node's sync progress bar, unless another node's bar is on the screen. The two would
    /// otherwise replace each other several times a second.
    fn draw_bar(&mut self, node: u32, bar: &str) -> std::io::Result<()> {
        if self.is_closed || self.bar.is_some_and(|other| other != node) {
            return Ok(());
        }
        self.bar = Some(node);
        let result = write!(self.out, "\r{}\x1b[K", sanitize(bar));
        self.ignore_closed_pipe(result)
    }

    /// Notes whether a write has found the pipe closed, which isn't an error.
    fn ignore_closed_pipe(&mut self, result: std::io::Result<()>) -> std::io::Result<()> {
        self.is_closed |= result.as_ref().is_err_and(|error| error.kind() == ErrorKind::BrokenPipe);
        if self.is_closed { Ok(()) } else { result }
    }

    /// Learns the names, connections and sync progress that an event reports.
    fn learn(&mut self, event: &NodeEvent) {
        self.syncs.update(event);

        let node = event.node;
        match &event.event {
            Event::Started { id, .. } => {
                self.names.set_id(node, *id);
                if self.format == Format::Plain {
                    self.names.name_by_id(node, *id);
                }
                self.peers.retain(|(of, _), _| *of != node);
            }
            Event::Listening { address } if self.format == Format::Plain => {
                self.names.name_by_port(node, *address, true);
            }
            Event::Connected { connection, peer, address, direction } => {
                self.names.note_connection(*address, *direction);
                self.peers.insert((node, *connection), *peer);
            }
            Event::Disconnected { connection, .. } => {
                self.peers.remove(&(node, *connection));
            }
            Event::NewPeer { peer, agent, address, .. } => {
                self.names.learn(*peer, agent, *address);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests;
