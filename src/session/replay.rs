//! Plays a recording: on the dashboard, as lines, or into a log for ShiViz.

use super::SNAPSHOT_INTERVAL;
use super::display::{DisplayArguments, start_dashboard, wait_for_dashboard};
use crate::error::CliError;
use crate::live_run::RunSlot;
use crate::output::file_kind::{self, ExpectedFile};
use crate::output::report::{self, write_error};
use crate::output::stdio::{Backpressure, Printer};
use crate::output::{is_lost, write_stderr, write_stdout};
use crate::shutdown::{Shutdown, ShutdownReason};
use flate2::bufread::MultiGzDecoder;
use rumormill_node::store::text_file::TextReader;
use rumormill_node::util::lock;
use rumormill_scenario::measure::LoadMeter;
use rumormill_scenario::recording::{Player, Reader, RecordingError, destination, shiviz};
use rumormill_scenario::report::replay_summary;
use rumormill_scenario::state::control::HostCommand;
use rumormill_scenario::state::model::Snapshot;
use rumormill_scenario::state::{Format, Lines, Record, RunEvent, RunState};
use rumormill_scenario::values::Speed;
use rumormill_scenario::values::format::{format_duration, plural};
use rumormill_ui::Switching;
use rumormill_ui::terminal::Blocking;
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, Read, Write};
use std::path::Path;
use std::sync::mpsc::{self, Receiver};
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::{Duration, Instant};
use tempfile::NamedTempFile;

/// Time between snapshots while seeking: the dashboard shows the progress, and most of the time
/// goes into seeking.
const SEEK_INTERVAL: Duration = Duration::from_millis(100);
/// The time spent reading ahead in a recording for each snapshot. It costs a quarter of a core, for
/// a few seconds.
const READ_AHEAD: Duration = Duration::from_millis(60);
/// First bytes of a file that is compressed with gzip.
const GZIP: [u8; 2] = [0x1f, 0x8b];
/// How often a wait for the next line checks for a shutdown.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A recording, and how it is played.
pub(crate) struct Replay<'a> {
    /// The file as the user has named it; `-` is standard input.
    file: &'a Path,
    /// An uncompressed temporary copy of the recording, if one is needed. It is removed at the end.
    unpacked: Option<NamedTempFile>,
    speed: Option<Speed>,
    /// The moment of the run at which the replay starts.
    at: Duration,
}

impl<'a> Replay<'a> {
    pub(crate) fn open(
        file: &'a Path,
        speed: Option<Speed>,
        at: Duration,
    ) -> Result<Self, CliError> {
        Ok(Self { file, unpacked: unpack(file)?, speed, at })
    }

    fn path(&self) -> &Path {
        self.unpacked.as_ref().map_or(self.file, NamedTempFile::path)
    }

    /// Writes a log with vector clocks for ShiViz.
    pub(crate) fn export(&self, path: &Path) -> Result<(), CliError> {
        let failed = |error: RecordingError| recording_error(self.file, &error);
        let mut reader = Reader::open(self.path()).map_err(failed)?;

        let is_stdout = path == Path::new("-");
        let file: Box<dyn Write> = if is_stdout {
            Box::new(io::stdout())
        } else {
            let file = destination::open(path).map_err(|error| {
                CliError::Usage(format!("--shiviz {}: {error}", path.display()))
            })?;
            Box::new(file)
        };

        let mut out = BufWriter::new(Blocking(file));
        let exported = shiviz::export(&mut reader, &mut out).and_then(|count| {
            out.flush().map_err(RecordingError::Write)?;
            Ok(count)
        });
        if exported.is_err() && !is_stdout {
            destination::discard(path);
        }

        let count = match exported {
            Ok(count) => count,
            Err(RecordingError::Write(error)) if is_lost(&error) => {
                return Err(write_error("--shiviz", path, &error));
            }
            // The reader has closed the pipe, so it needs no more.
            Err(RecordingError::Write(_)) => return Ok(()),
            Err(error) => return Err(failed(error)),
        };
        warn_of_skipped_lines(&reader);
        write_stderr(format_args!("wrote {count} events; upload the file to ShiViz"));
        Ok(())
    }

    /// Prints the same lines as the recorded run.
    pub(crate) fn print(
        &self,
        display: &DisplayArguments,
        format: Format,
        shutdown: &Shutdown,
    ) -> Result<ShutdownReason, CliError> {
        let failed = |error: RecordingError| recording_error(self.file, &error);
        let mut reader = Reader::open(self.path()).map_err(failed)?;
        let mut lines = display.lines(format, &reader.run, Backpressure::Wait);
        lines.introduce(&reader.run).map_err(output_error)?;

        let started = Instant::now();
        let start = reader.run.start;
        let mut played_until = start;
        let mut lost_events = 0;
        let mut has_end = false;
        // Only the summary needs the state, and updating it is slower than printing the lines.
        let mut state = report::is_for_people(Some(format)).then(|| RunState::new(&reader.run));

        while !lines.is_closed
            && let Some(record) = reader.next().map_err(failed)?
        {
            let offset = record.at().since(start);
            if let Some(speed) = self.speed {
                let due = started + speed.real_time(offset.saturating_sub(self.at));
                wait_until(due, &mut lines, shutdown)?;
            }
            if shutdown.is_triggered() {
                break;
            }

            played_until = played_until.max(record.at());
            if let Some(state) = &mut state {
                state.update(&record);
            }
            match &record {
                Record::Control { control: RunEvent::Lost { count }, .. } => lost_events += count,
                Record::Control { control: RunEvent::End, .. } => has_end = true,
                _ if offset < self.at => lines.skip(&record),
                _ => lines.line(&record).map_err(output_error)?,
            }
        }
        if lines.is_closed {
            return Ok(ShutdownReason::OutputClosed);
        }

        lines.flush().map_err(output_error)?;
        if let Some(state) = &mut state {
            print_summary(&state.snapshot(played_until));
        }

        let length = played_until.since(start);
        if has_end && length < self.at {
            let length = format_duration(length);
            write_stderr(format_args!(
                "warning: the recording ends at {length}, so choose an earlier moment for --at"
            ));
        }
        warn_of_lost_events(lost_events);
        warn_of_skipped_lines(&reader);
        warn_of_early_end(&reader, has_end, shutdown);
        Ok(ShutdownReason::TimeUp)
    }

    /// Plays the recording on the dashboard, until the user quits.
    pub(crate) fn show(
        &self,
        display: &DisplayArguments,
        shutdown: &Shutdown,
    ) -> Result<ShutdownReason, CliError> {
        let failed = |error: RecordingError| recording_error(self.file, &error);
        let mut player = Player::open(self.path(), display.log_level()).map_err(failed)?;
        player.speed = self.speed.unwrap_or(Speed::REAL);
        player.story_sets_speed = self.speed.is_none();
        // Seek before the first frame, so that it already shows the events of the start.
        player.seek(self.at).map_err(failed)?;
        let slot: RunSlot = Arc::new(Mutex::new(player.snapshot()));

        let (sender, commands) = mpsc::channel();
        // Sending fails if the player has ended already, which is harmless.
        let on_command = move |command| drop(sender.send(command));
        #[cfg(unix)]
        if self.file == Path::new("-") {
            // The recording has used up standard input, so the keys have to come from the terminal
            // itself.
            rustix::stdio::dup2_stdin(io::stdout())
                .map_err(|error| CliError::Runtime(format!("cannot read keys: {error}")))?;
        }

        let (guard, ended) = mpsc::channel();
        start_dashboard(
            display.dashboard_options()?,
            Switching::Unsupported,
            slot.clone(),
            shutdown.clone(),
            guard,
            on_command,
        )
        .map_err(CliError::thread)?;

        let played = play(&mut player, &slot, &commands, shutdown);
        if played.is_err() {
            shutdown.trigger(ShutdownReason::DashboardFailed);
        }
        wait_for_dashboard(&ended);
        print_summary(&lock(&slot));
        played.map_err(failed)?;
        Ok(shutdown.reason().unwrap_or(ShutdownReason::Quit))
    }
}

/// Copies a recording to a temporary file as plain text, because a player has to jump back and
/// forth. Returns `None` if it is such a file already, rather than standard input, a pipe, or a
/// file that has to be decompressed or converted.
fn unpack(path: &Path) -> Result<Option<NamedTempFile>, CliError> {
    let failed = |error: io::Error| recording_error(path, &error.into());
    let is_stdin = path == Path::new("-");
    let mut input: Box<dyn BufRead> = if is_stdin {
        Box::new(Blocking(io::stdin().lock()))
    } else {
        Box::new(BufReader::new(File::open(path).map_err(failed)?))
    };

    let is_compressed = input.fill_buf().map_err(failed)?.starts_with(&GZIP);
    let unpacked: Box<dyn Read> =
        if is_compressed { Box::new(MultiGzDecoder::new(input)) } else { Box::new(input) };
    let mut text = match TextReader::new(unpacked) {
        Ok(text) => text,
        // The recording was cut off at its very start, so treat it as empty.
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
            return NamedTempFile::new().map(Some).map_err(failed);
        }
        Err(error) => return Err(failed(error)),
    };

    let is_plain_text = !is_compressed && !text.is_converted;
    if is_plain_text && !is_stdin && path.is_file() {
        return Ok(None);
    }

    let mut file = NamedTempFile::new().map_err(failed)?;
    match io::copy(&mut text, &mut file) {
        Ok(_) => {}
        // The recording was cut off. It is played up to there.
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {}
        Err(error) if is_compressed && error.kind() == io::ErrorKind::InvalidInput => {
            write_stderr(format_args!(
                "warning: the recording is damaged ({error}), so lines may be wrong or missing"
            ));
        }
        Err(error) => return Err(failed(error)),
    }
    Ok(Some(file))
}

fn print_summary(last: &Snapshot) {
    write_stdout(&format!("\n{}\n", replay_summary(last)));
}

/// Flushes the printed lines and sleeps until `due`, unless that has passed. A shutdown or a closed
/// output ends the wait early.
fn wait_until(
    due: Instant,
    lines: &mut Lines<Printer>,
    shutdown: &Shutdown,
) -> Result<(), CliError> {
    if due > Instant::now() {
        lines.flush().map_err(output_error)?;
    }
    while !lines.is_closed && !shutdown.is_triggered() && Instant::now() < due {
        let remaining = due.saturating_duration_since(Instant::now());
        thread::sleep(remaining.min(CHECK_INTERVAL));
    }
    Ok(())
}

fn warn_of_lost_events(count: u64) {
    if count > 0 {
        write_stderr(format_args!(
            "warning: {count} events are missing because they arrived too fast to be recorded"
        ));
    }
}

/// Warns if the recording broke off before its run ended. `has_end` says whether the reader has
/// reached [`RunEvent::End`].
fn warn_of_early_end(reader: &Reader, has_end: bool, shutdown: &Shutdown) {
    if let Some(line) = reader.invalid_line {
        write_stderr(format_args!(
            "warning: line {line} of the recording is invalid, so the rest is not played"
        ));
    } else if reader.is_truncated {
        write_stderr(format_args!(
            "warning: the recording ends in the middle of a line: its run was killed, or the \
             disk was full"
        ));
    } else if !has_end && !shutdown.is_triggered() {
        write_stderr(format_args!(
            "warning: the recording has no end: its run was killed, still runs, or could not \
             write more"
        ));
    }
}

fn warn_of_skipped_lines(reader: &Reader) {
    if reader.unknown_events > 0 {
        let events = plural(reader.unknown_events, "event", "events");
        write_stderr(format_args!(
            "warning: skipped {events} that only a newer version of rumormill knows"
        ));
    }
    if reader.oversized_lines > 0 {
        let lines = plural(reader.oversized_lines, "oversized line", "oversized lines");
        write_stderr(format_args!("warning: skipped {lines} of the recording"));
    }
}

fn recording_error(path: &Path, error: &RecordingError) -> CliError {
    let message = match error {
        RecordingError::NotARecording | RecordingError::Io(_)
            if let Some(mixup) = file_kind::explain(path, ExpectedFile::Recording) =>
        {
            format!("FILE {}: {mixup}", path.display())
        }
        _ => format!("FILE {}: {error}", path.display()),
    };
    if error.is_argument() { CliError::Usage(message) } else { CliError::Runtime(message) }
}

fn output_error(error: io::Error) -> CliError {
    CliError::Runtime(format!("cannot write to standard output: {error}"))
}

/// Advances a recording's player in real time and handles the dashboard's commands, until the
/// shutdown.
fn play(
    player: &mut Player,
    slot: &RunSlot,
    commands: &Receiver<HostCommand>,
    shutdown: &Shutdown,
) -> Result<(), RecordingError> {
    let mut meter = LoadMeter::default();
    let mut advanced_at = Instant::now();
    let mut published_at = Instant::now();

    while !shutdown.is_triggered() {
        let pause = hurry_or_read_ahead(player)?;

        // A closed channel needs no handling, because a dashboard that ends triggers the shutdown.
        if let Ok(command) = commands.recv_timeout(pause) {
            // Catch up first, so that the commands apply to the present moment.
            player.advance(advanced_at.elapsed())?;
            advanced_at = Instant::now();
            for command in std::iter::once(command).chain(commands.try_iter()) {
                player.perform(&command)?;
            }
        }
        player.advance(advanced_at.elapsed())?;
        advanced_at = Instant::now();

        player.measure(published_at.elapsed(), meter.read(Duration::ZERO));
        published_at = Instant::now();
        *lock(slot) = player.snapshot();
    }
    Ok(())
}

/// Uses the time between two snapshots of a replay to continue a seek or play at full speed, or
/// else to read ahead in the recording. Returns the time that is left until the next snapshot.
fn hurry_or_read_ahead(player: &mut Player) -> Result<Duration, RecordingError> {
    let started = Instant::now();
    if player.is_hurrying() {
        while player.is_hurrying() && started.elapsed() < SEEK_INTERVAL {
            player.advance(Duration::ZERO)?;
        }
        return Ok(Duration::ZERO);
    }

    while started.elapsed() < READ_AHEAD && player.read_ahead()? {}
    Ok(SNAPSHOT_INTERVAL.saturating_sub(started.elapsed()))
}
