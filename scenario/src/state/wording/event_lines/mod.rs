//! Prints events as text for people or as JSON for programs.
//!
//! A text line has the time, by default in UTC, the node and a description:
//! `2026-11-20T18:10:08Z n0 received block 12 (a4f1c2d3) from n3: 3 transactions`.
//!
//! A JSON line is an object with `at` (RFC 3339, UTC, milliseconds), `node` (its name), `event` (its name in kebab case, such as
//! `block-mined`), and the fields of the [`Event`], sorted by name. Ids are 64 hex digits, amounts are in the smallest unit,
//! reputations in hundredths. A duration `x` is written as `x_ms`, in milliseconds with up to three decimals. Names of events and
//! fields do not change, but new ones may be added.
//!
//! Text lines have the levels error, warn and info, unless another level is set:
//!
//! | Event | Text | JSON |
//! |---|---|---|
//! | started, listening, mapped, connecting, new-peer, dial-failed, stopped | yes | yes |
//! | connected | if outbound | yes |
//! | disconnected | except for inbound queries | yes |
//! | block-mined, block-received, reorg, block-invalid, transaction-rejected, statistics, warning | yes | yes |
//! | banned, unbanned, address-banned, address-unbanned | yes | yes |
//! | health, connectivity | no | yes |
//! | reputation | if it fell | yes |
//! | transaction-accepted | if submitted to this node | yes |
//! | sync | when the phase changes, and every 2 s; as a bar on a terminal | every 2 s |
//! | tip-changed, addresses-received, published, dropped | no | yes |
//! | round-trip, peer-height, peer-tip, peer-messages, request-sent, mining, next-block, transfers, downloads, traffic-stats, outbox, loss, protocol-message | no | no |
//!
//! Blocks received during synchronization are not printed, only its progress. Faults are text lines. A missed expectation or a violated
//! agreement has a line in both formats (JSON: `"event":"failure"` with `text`).
//!
//! The output of a preset begins with its title and description (JSON: `"event":"preset"` with `title` and `about`).

use super::labels::{describe, level};
use super::sync_line::SyncLine;
use crate::preset::Scene;
use crate::state::limits::{HISTORY_BLOCKS, PROGRESS_INTERVAL};
use crate::state::model::{FailureKind, LogLevel};
use crate::state::records::{EventQueue, FAULTS, Record, RunEvent, RunInfo};
use crate::state::topics::names::Names;
use crate::state::topics::sync::{Progress, is_history};
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, NodeEvent, SyncPhase, Time};
use rumormill_node::util::{escape_unprintable, sanitize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{ErrorKind, Write};
use std::time::{Duration, SystemTime};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Format {
    #[default]
    Plain,
    /// One JSON object a line.
    Json,
}

/// How text lines begin.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[non_exhaustive]
pub enum LineTime {
    /// UTC, in whole seconds
    #[default]
    Seconds,
    /// UTC, with milliseconds
    Millis,
    /// Seconds since the start of the run, with milliseconds, as presets and verdicts count
    Elapsed,
}

/// The text line of an event without its time and without a line feed; `None` if the event is not printed up to this level.
fn plain_line(event: &NodeEvent, names: &Names, peer_name: &dyn Fn(ConnectionId) -> String, highest: LogLevel) -> Option<String> {
    let (mut level, _) = level(&event.event, 0)?;
    if matches!(event.event, Event::Sync { .. } | Event::Connecting { .. }) {
        level = LogLevel::Info;
    }
    if level > highest {
        return None;
    }
    let text = describe(&event.event, names, peer_name);
    let prefix = if matches!(event.event, Event::Warning { .. }) { "warning: " } else { "" };
    Some([&names.node(event.node), " ", prefix, &text].concat())
}

/// The JSON line of an event without a line feed; `None` if the event is not printed.
fn json_line(event: &NodeEvent, names: &Names) -> Option<String> {
    // Events that are only drawn have no level.
    level(&event.event, 0)?;
    use Event::{Mining, PeerHeight, ProtocolMessage, RequestSent, RoundTrip};
    if let RoundTrip { .. } | PeerHeight { .. } | RequestSent { .. } | Mining { .. } | ProtocolMessage(_) = event.event {
        return None;
    }
    let Ok(Value::Object(mut fields)) = serde_json::to_value(&event.event) else { return None };
    let (at, node) = (json_time(event.at), names.node(event.node));
    let mut line = json!({ "at": at, "node": node, "event": fields.remove("event")? });
    let reason = event.event.reason().map(|reason| Value::from(reason.to_string()));
    if names.has_streams && matches!(event.event, Event::BlockMined { .. } | Event::BlockReceived { .. }) {
        // Events leave out the first one.
        fields.entry("stream").or_insert(0.into());
    }
    fields.sort_keys();
    for (name, value) in fields {
        match (&reason, to_milliseconds(&value)) {
            (Some(reason), _) if name == "reason" => line[name] = reason.clone(),
            (_, Some(time)) => line[format!("{name}_ms")] = time,
            (_, None) => line[name] = value,
        }
    }
    Some(line.to_string())
}

/// The time of an event for measurements.
fn elapsed(at: Time) -> RunTime {
    RunTime::new(at.since(Time(0)))
}

/// Converts a duration as serialized by serde.
fn to_milliseconds(value: &Value) -> Option<Value> {
    let (seconds, nanos) = (value.get("secs")?.as_u64()?, value.get("nanos")?.as_u64()?);
    let micros = seconds.saturating_mul(1_000_000).saturating_add(nanos / 1_000);
    Some(if micros.is_multiple_of(1_000) { Value::from(micros / 1_000) } else { Value::from(micros as f64 / 1_000.0) })
}

/// Whether plain lines up to this level depend on an event.
pub fn affects_lines(event: &Event, highest: LogLevel) -> bool {
    use Event::{BlockReceived, Connected, Connecting, Disconnected, Listening, NewPeer, Started, Sync};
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
    ) || level(event, 0).is_some_and(|(level, _)| level <= highest)
}

fn json_time(at: Time) -> String {
    humantime::format_rfc3339_millis(system_time(at)).to_string()
}

/// Limited to the year 9999, the last one in RFC 3339.
fn system_time(at: Time) -> SystemTime {
    const LAST_SECOND: u64 = 253_402_300_799;
    let since = Duration::from_micros(at.0).min(Duration::from_secs(LAST_SECOND));
    SystemTime::UNIX_EPOCH.checked_add(since).unwrap_or(SystemTime::UNIX_EPOCH)
}

/// Prints the events of one or more nodes. A closed pipe is not an error: the lines after it are omitted.
pub struct Lines<W> {
    out: W,
    /// Whether the output is a closed pipe.
    pub is_closed: bool,
    format: Format,
    /// The highest level of the events that are printed as text.
    level: LogLevel,
    /// The form of times in text, and the start of the run.
    time: (LineTime, Time),
    names: Names,
    /// The peers of open connections.
    peers: BTreeMap<(u32, ConnectionId), NodeId>,
    syncs: BTreeMap<u32, SyncProgress>,
    /// Columns of the terminal, if the progress of a synchronization is drawn as a bar.
    bar_columns: Option<usize>,
    /// The node whose bar is in the last line.
    bar: Option<u32>,
}

/// The last printed progress of a node's synchronization.
struct SyncProgress {
    phase: SyncPhase,
    target: u64,
    printed: Time,
    progress: Progress,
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
            syncs: BTreeMap::new(),
            bar_columns: None,
            bar: None,
        }
    }

    /// Draws the progress of a synchronization as a bar for a terminal with this many columns.
    pub fn with_bar(self, columns: Option<usize>) -> Self {
        Self { bar_columns: columns, ..self }
    }

    /// Prints text lines for events up to this level. JSON lines contain all events.
    pub fn with_level(self, level: LogLevel) -> Self {
        Self { level, ..self }
    }

    /// Begins text lines with this form of their time, in a run that has started at `start`.
    pub fn with_time(self, time: LineTime, start: Time) -> Self {
        Self { time: (time, start), ..self }
    }

    fn plain_time(&self, at: Time) -> String {
        match self.time {
            (LineTime::Seconds, _) => humantime::format_rfc3339_seconds(system_time(at)).to_string(),
            (LineTime::Millis, _) => json_time(at),
            (LineTime::Elapsed, start) => format!("{:>7}", crate::values::format::seconds(at.since(start))),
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
            Format::Json => json!({ "at": json_time(*start), "event": "preset", "title": title, "about": about }).to_string(),
        };
        self.print(&line)
    }

    /// Prints an event, unless it is omitted.
    pub fn write(&mut self, event: &NodeEvent) -> std::io::Result<()> {
        let is_printed = self.update(event);
        if let Some(columns) = self.bar_columns.filter(|_| self.prints(LogLevel::Info))
            && let Some(status) = self.sync_line(event)
        {
            let bar = status.bar(&self.names.node(event.node), elapsed(event.at), columns);
            return self.draw_bar(event.node, &bar);
        }
        let line = match self.format {
            _ if !is_printed => None,
            Format::Json => json_line(event, &self.names),
            Format::Plain => {
                let peer_name = |connection: ConnectionId| match self.peers.get(&(event.node, connection)) {
                    Some(peer) => self.names.peer(peer),
                    None => format!("connection {}", connection.0),
                };
                plain_line(event, &self.names, &peer_name, self.level).map(|line| {
                    let at = self.plain_time(event.at);
                    match self.sync_line(event).map(|status| status.details(elapsed(event.at))) {
                        Some(details) => format!("{at} {line} ({details})"),
                        None => [at, line].join(" "),
                    }
                })
            }
        };
        if let Event::Disconnected { connection, .. } = &event.event {
            self.peers.remove(&(event.node, *connection));
        }
        line.map_or(Ok(()), |line| self.print(&line))
    }

    /// Takes new names of nodes, and prints notes, faults, failures, and that a node is down.
    fn control(&mut self, at: Time, control: &RunEvent) -> std::io::Result<()> {
        let at = if self.format == Format::Json { json_time(at) } else { self.plain_time(at) };
        match control {
            RunEvent::Named { node, name } => self.names.set_name(*node, name),
            RunEvent::PeerNames { names } => self.names.set_peers(names),
            RunEvent::Down { node, reason } if self.prints(LogLevel::Warn) => {
                let node = self.names.node(*node).into_owned();
                return self.print(&match self.format {
                    Format::Json => json!({ "at": at, "node": node, "event": "down", "reason": reason }).to_string(),
                    Format::Plain => format!("{at} {node} is down: {reason}"),
                });
            }
            RunEvent::Silent { node, reason } if self.prints(LogLevel::Warn) => {
                let node = self.names.node(*node).into_owned();
                return self.print(&match self.format {
                    // Scripts know this as a node that is down.
                    Format::Json => {
                        json!({ "at": at, "node": node, "event": "down", "reason": reason, "silent": true }).to_string()
                    }
                    Format::Plain => format!("{at} {node} is down or does not answer: {reason}"),
                });
            }
            RunEvent::Log { target, text, .. }
                if target == FAULTS && self.format == Format::Plain && self.prints(LogLevel::Warn) =>
            {
                return self.print(&format!("{at} {}", sanitize(text)));
            }
            // An error has the line of its event.
            RunEvent::Failure { failure } if !matches!(failure.kind, FailureKind::Error(_)) => {
                return self.print(&match self.format {
                    Format::Json => json!({ "at": at, "event": "failure", "text": failure.text }).to_string(),
                    Format::Plain => format!("{at} the run has failed: {}", sanitize(&failure.text)),
                });
            }
            RunEvent::Scene(Scene { note: Some(note), .. }) if self.prints(LogLevel::Info) => {
                return self.print(&match self.format {
                    Format::Json => json!({ "at": at, "event": "note", "text": note }).to_string(),
                    Format::Plain => format!("{at} {}", sanitize(note)),
                });
            }
            _ => {}
        }
        Ok(())
    }

    /// Takes what later lines need from an event or a control that is not printed.
    pub fn skip(&mut self, line: &Record) {
        match line {
            Record::Event(event) => {
                self.update(event);
                if let Event::Disconnected { connection, .. } = &event.event {
                    self.peers.remove(&(event.node, *connection));
                }
            }
            Record::Control { control: RunEvent::Named { node, name }, .. } => self.names.set_name(*node, name),
            Record::Control { .. } => {}
        }
    }

    /// Prints an event or a control.
    pub fn line(&mut self, line: &Record) -> std::io::Result<()> {
        match line {
            Record::Event(event) => self.write(event),
            Record::Control { at, control } => self.control(*at, control),
        }
    }

    /// Prints all that is in a queue, with times that are earlier by `lead`. If events were dropped, a line shows their number
    /// (JSON: `"event":"events-lost"` with `count`).
    pub fn drain(&mut self, queue: &EventQueue, lead: Duration) -> std::io::Result<()> {
        let mut lines = Vec::new();
        let lost = queue.drain(&mut lines);
        lines.iter_mut().for_each(|line| line.set_back(lead));
        lines.iter().try_for_each(|line| self.line(line))?;
        if lost > 0 && self.prints(LogLevel::Warn) {
            let last = lines.last().map_or(Time::default(), Record::at);
            let at = json_time(last);
            self.print(&match self.format {
                Format::Json => json!({ "at": at, "event": "events-lost", "count": lost }).to_string(),
                Format::Plain => format!("{at} warning: {lost} events arrived faster than they could be printed"),
            })?;
        }
        self.flush()
    }

    pub fn flush(&mut self) -> std::io::Result<()> {
        let result = self.out.flush();
        self.check(result)
    }

    fn print(&mut self, line: &str) -> std::io::Result<()> {
        // The bar is drawn again below this line.
        let clear = if self.bar.take().is_some() { "\r\x1b[K" } else { "" };
        let result = if self.is_closed { Ok(()) } else { writeln!(self.out, "{clear}{}", escape_unprintable(line)) };
        self.check(result)
    }

    /// Draws the bar of a node, unless another node's is there: they would replace each other several times a second.
    fn draw_bar(&mut self, node: u32, bar: &str) -> std::io::Result<()> {
        if self.is_closed || self.bar.is_some_and(|other| other != node) {
            return Ok(());
        }
        self.bar = Some(node);
        let result = write!(self.out, "\r{}\x1b[K", sanitize(bar));
        self.check(result)
    }

    /// The progress that an event reports.
    fn sync_line(&self, event: &NodeEvent) -> Option<SyncLine<'_>> {
        let Event::Sync { phase, height, headers, target, state, .. } = event.event else { return None };
        let progress = &self.syncs.get(&event.node)?.progress;
        let is_active = matches!(phase, SyncPhase::Headers | SyncPhase::State | SyncPhase::Blocks | SyncPhase::Validating);
        // A new block is not worth a bar.
        let is_long = target.saturating_sub(height) > HISTORY_BLOCKS;
        (is_active && is_long).then_some(SyncLine { phase, height, headers, target, state, progress })
    }

    fn check(&mut self, result: std::io::Result<()>) -> std::io::Result<()> {
        self.is_closed |= result.as_ref().is_err_and(|error| error.kind() == ErrorKind::BrokenPipe);
        if self.is_closed { Ok(()) } else { result }
    }

    /// Updates names and progress. Returns whether the event is printed.
    fn update(&mut self, event: &NodeEvent) -> bool {
        let node = event.node;
        match &event.event {
            Event::Started { id, .. } => {
                self.names.set_id(node, *id);
                if self.format == Format::Plain {
                    self.names.name_by_id(node, *id);
                }
                self.syncs.remove(&node);
                self.peers.retain(|(of, _), _| *of != node);
            }
            Event::Listening { address } if self.format == Format::Plain => {
                self.names.name_by_port(node, *address, true);
            }
            Event::Connected { connection, peer, .. } => {
                self.peers.insert((node, *connection), *peer);
            }
            Event::NewPeer { peer, agent, address, .. } => {
                self.names.learn(*peer, agent, *address);
            }
            Event::BlockReceived { height, .. } => {
                let is_new = |sync: &SyncProgress| sync.phase == SyncPhase::Synced || !is_history(*height, sync.target);
                return self.syncs.get(&node).is_none_or(is_new);
            }
            Event::Sync { phase, height, target, .. } => {
                let is_same = |before| before == *phase || (is_downloading(before) && is_downloading(*phase));
                let before = self.syncs.get(&node).filter(|sync| is_same(sync.phase));
                let is_due = before.is_none_or(|sync| {
                    !matches!(phase, SyncPhase::Idle | SyncPhase::Synced) && event.at.since(sync.printed) >= PROGRESS_INTERVAL
                });
                let printed = before.filter(|_| !is_due).map_or(event.at, |sync| sync.printed);
                let now = elapsed(event.at);
                let earlier = self.syncs.remove(&node).filter(|sync| !matches!(sync.phase, SyncPhase::Idle | SyncPhase::Synced));
                let mut progress = earlier.map_or_else(|| Progress::new(now, *height), |sync| sync.progress);
                progress.update(now, *height);
                self.syncs.insert(node, SyncProgress { phase: *phase, target: *target, printed, progress });
                return is_due;
            }
            _ => {}
        }
        true
    }
}

/// Blocks are downloaded and validated in turn.
fn is_downloading(phase: SyncPhase) -> bool {
    matches!(phase, SyncPhase::Blocks | SyncPhase::Validating)
}

#[cfg(test)]
mod tests;
