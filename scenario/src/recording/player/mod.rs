//! Plays a recording at any speed, step by step, or from any moment.
//!
//! The state at a moment results from all lines before it. To seek quickly, the player keeps
//! checkpoints: copies of the state at regular distances. While there is time, it reads ahead to
//! create them for the whole file.

use super::RecordingError;
use super::index::Index;
use super::limits::{
    CHECKPOINT_BYTES, CHECKPOINT_LINES, CHECKPOINT_NODES, CHECKPOINT_SHARE, CHECKPOINTS, SEEK_LINES,
};
use super::reader::{Position, Reader};
use crate::measure::SpeedMeter;
use crate::state::control::{Capability, Host, HostCommand, HostReport, PlaybackRequest};
use crate::state::limits::SPEEDS;
use crate::state::model::{ClockMode, Load, LogLevel, Recording, Snapshot};
use crate::state::{Record, RunEvent, RunState};
use crate::values::{Speed, format_duration};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Replays a recording, with pausing, stepping, seeking and a variable speed.
pub struct Player {
    index: Index,
    playhead: Playhead,
    /// A second playhead that reads ahead of the visible one to create checkpoints.
    read_ahead: Playhead,
    /// The current playback position, in run time.
    at: Duration,
    /// The run time that a seek in progress is heading for.
    seeking_to: Option<Duration>,
    /// The number of the slide at which playing or seeking stops.
    awaited_slide: Option<u32>,
    paused: bool,
    pub speed: Speed,
    /// The player's own message for the user and when it was set, shown instead of the recorded
    /// notice.
    notice: Option<(Duration, String)>,
    /// Whether a story's scene that specifies a speed changes the playback speed.
    pub story_sets_speed: bool,
    speed_meter: SpeedMeter,
    /// The run time played since the playback speed was last measured.
    unmeasured: Duration,
    /// The saved states to seek from, by the number of the line that follows each. The first is at
    /// the start of the recording.
    checkpoints: BTreeMap<u64, Checkpoint>,
    /// The number of lines between two checkpoints.
    interval: u64,
}

impl Player {
    /// Opens a recording at its start. Omits log lines that are more verbose than `log_level`.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn open(path: &Path, log_level: LogLevel) -> Result<Self, RecordingError> {
        Self::new(|| Reader::open(path), log_level)
    }

    /// Creates a player for the recording that `open` reads. `open` is called several times,
    /// because the player reads at several positions. Omits log lines that are more verbose than
    /// `log_level`.
    ///
    /// # Errors
    /// See [`RecordingError`].
    pub fn new(
        open: impl Fn() -> Result<Reader, RecordingError>,
        log_level: LogLevel,
    ) -> Result<Self, RecordingError> {
        let mut reader = open()?;
        reader.shortens_texts = true;
        let index = Index::build(&mut reader)?;
        let checkpoints = Self::max_checkpoints(reader.run.nodes.len(), &index);

        let playhead = Playhead::new(open()?, index.end, log_level);
        Ok(Self {
            read_ahead: Playhead::new(open()?, index.end, log_level),
            at: Duration::ZERO,
            seeking_to: None,
            awaited_slide: None,
            paused: false,
            speed: Speed::REAL,
            notice: None,
            story_sets_speed: false,
            speed_meter: SpeedMeter::default(),
            unmeasured: Duration::ZERO,
            checkpoints: BTreeMap::from([(playhead.position().line, playhead.checkpoint())]),
            interval: index.end.line.div_ceil(checkpoints).max(CHECKPOINT_LINES),
            playhead,
            index,
        })
    }

    /// Returns how many checkpoints fit into memory. Each holds the state of all nodes, and copies
    /// of some lines.
    fn max_checkpoints(nodes: usize, index: &Index) -> u64 {
        let nodes = u64::try_from(nodes.max(1)).unwrap_or(u64::MAX);
        let (fewest, most) = CHECKPOINTS;
        let by_nodes = (CHECKPOINT_NODES as u64 / nodes).clamp(fewest as u64, most as u64);

        let room = CHECKPOINT_BYTES.max(index.end.offset / CHECKPOINT_SHARE);
        let by_bytes = room / index.checkpoint_bytes.max(1);
        by_bytes.clamp(1, by_nodes)
    }

    fn recording(&self) -> Recording {
        let Index { length, marks, notes, truncated, end, unknown_events, .. } = &self.index;
        Recording {
            length: *length,
            marks: marks.clone(),
            notes: notes.clone(),
            truncated: *truncated || self.playhead.end != *end,
            unknown_events: *unknown_events,
        }
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.seeking_to.is_none() && self.at >= self.index.length
    }

    /// Returns whether a seek is in progress, which [`Player::advance`] will continue.
    pub fn is_seeking(&self) -> bool {
        self.seeking_to.is_some()
    }

    /// Returns whether [`Player::advance`] has more to do at once, without any real time passing:
    /// during a seek, and while playing at full speed.
    pub fn is_hurrying(&self) -> bool {
        self.is_seeking() || (self.speed == Speed::FULL && !self.paused && !self.has_ended())
    }

    /// Measures the playback speed, and sets the load, for the next snapshot. `real` is the real
    /// time since the last call.
    pub fn measure(&mut self, real: Duration, load: Load) {
        let played = std::mem::take(&mut self.unmeasured);
        let target = (!self.is_seeking() && !self.paused).then(|| self.speed.percent());
        let percent = self.speed_meter.add_at(target, real, played);
        let base = &mut self.playhead.run_state.base;
        (base.clock.measured_percent, base.load) = (percent, load);
    }

    /// Applies a user's playback command, such as a pause or a seek. Any other command is refused
    /// with a notice.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn perform(&mut self, command: &HostCommand) -> Result<(), RecordingError> {
        self.notice = None;
        match command {
            HostCommand::Playback(request) => return self.control_playback(request),
            HostCommand::Node(..)
            | HostCommand::Fault(_)
            | HostCommand::Undo(_)
            | HostCommand::Run(_) => {
                self.set_notice(self.playhead.run_state.base.host.reason(Capability::Faults));
            }
        }
        Ok(())
    }

    fn control_playback(&mut self, request: &PlaybackRequest) -> Result<(), RecordingError> {
        // Pausing, stepping or seeking by hand cancels the way to a slide.
        let is_by_hand = matches!(
            request,
            PlaybackRequest::TogglePause | PlaybackRequest::Step | PlaybackRequest::Seek(_)
        );
        if is_by_hand && self.awaited_slide.is_some() {
            self.awaited_slide = None;
            self.seeking_to = None;
        }

        match request {
            PlaybackRequest::TogglePause if !self.paused && self.has_ended() => {
                self.set_notice("this is the end of the recording: seek back first")
            }
            PlaybackRequest::TogglePause => self.paused = !self.paused,
            PlaybackRequest::Step => {
                self.paused = true;
                if let Some(next) = self.playhead.next_time()? {
                    self.playhead.play(&mut self.checkpoints, self.interval);
                    self.at = self.at.max(next);
                } else {
                    self.at = self.index.length;
                    self.set_notice("this is the end of the recording");
                }
            }
            PlaybackRequest::Speed(percent) if Speed::new(*percent) == Speed::FULL => {
                self.speed = Speed::FULL
            }
            PlaybackRequest::Speed(percent) => {
                self.speed = Speed::new((*percent).clamp(SPEEDS.0, SPEEDS.1))
            }
            PlaybackRequest::Seek(to) => self.begin_seek(*to)?,
            PlaybackRequest::Slide(slide) => self.go_to_slide(*slide)?,
            PlaybackRequest::Quit | PlaybackRequest::Listen(_) => {}
        }
        Ok(())
    }

    /// Continues a seek, or plays for some real time at the current speed.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn advance(&mut self, real: Duration) -> Result<(), RecordingError> {
        match self.seeking_to {
            Some(target) => self.continue_seek(target),
            None if !self.paused && self.at < self.index.length => self.play_for(real),
            None => Ok(()),
        }
    }

    /// Replays one batch of lines toward the run time `target`, and ends the seek if it gets there.
    fn continue_seek(&mut self, target: Duration) -> Result<(), RecordingError> {
        // The speed measurement starts again, because a jump says nothing about the playback speed.
        self.speed_meter = SpeedMeter::default();
        self.unmeasured = Duration::ZERO;

        if !self.play(target, SEEK_LINES)? {
            self.at = self.playhead.played;
            return Ok(());
        }

        self.seeking_to = None;
        self.notice = None;
        let is_at_slide = self.awaited_slide.take() == Some(self.slide());
        self.at = if is_at_slide { self.playhead.played } else { target.min(self.index.length) };

        // The speed is looked up in the story, because the scene that set it may lie before the
        // checkpoint at which the seek began.
        let story = &self.playhead.run_state.base.story;
        if self.story_sets_speed
            && let Some(speed) = story.iter().rev().find_map(|moment| moment.scene.speed)
        {
            self.speed = speed;
        }
        Ok(())
    }

    /// Plays as much of the recording as fits into the real time `real`, or up to a pause. At full
    /// speed, it plays one batch of lines, so that the caller can handle commands in between.
    fn play_for(&mut self, real: Duration) -> Result<(), RecordingError> {
        let (target, max_lines) = if self.speed == Speed::FULL {
            (self.index.length, SEEK_LINES)
        } else {
            (self.at.saturating_add(self.speed.run_time(real)).min(self.index.length), u64::MAX)
        };
        let has_stopped = self.play(target, max_lines)?;
        if self.paused {
            self.awaited_slide = None;
        }

        // Playing may have found an invalid line, which shortens the recording.
        let reached = if self.paused || !has_stopped {
            self.playhead.played
        } else {
            target.min(self.index.length)
        };
        self.unmeasured = self.unmeasured.saturating_add(reached.saturating_sub(self.at));
        self.at = reached;
        Ok(())
    }

    /// Seeks to a run time, and returns only when it has got there.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn seek(&mut self, to: Duration) -> Result<(), RecordingError> {
        self.begin_seek(to)?;
        while self.seeking_to.is_some() {
            self.advance(Duration::ZERO)?;
        }

        // A replay that starts on a slide waits there, as the run did.
        let latest = self.playhead.run_state.base.story.last();
        if latest.is_some_and(|moment| moment.scene.pause && moment.at == self.at) {
            self.paused = true;
        }
        Ok(())
    }

    /// Reads ahead for about ten milliseconds to create checkpoints. Returns `false` when there are
    /// enough.
    ///
    /// # Errors
    /// [`RecordingError::Io`].
    pub fn read_ahead(&mut self) -> Result<bool, RecordingError> {
        // Without room for a second checkpoint, another copy of the state would be of no use.
        if self.interval >= self.index.end.line {
            return Ok(false);
        }
        for _ in 0..SEEK_LINES {
            if self.read_ahead.next_time()?.is_none() {
                return Ok(false);
            }
            self.read_ahead.play(&mut self.checkpoints, self.interval);
        }
        Ok(true)
    }

    /// Returns a snapshot of the run at the playback position.
    pub fn snapshot(&mut self) -> Arc<Snapshot> {
        let recording = self.recording();
        let mode = match self.seeking_to {
            None if self.paused => ClockMode::Paused,
            None if self.has_ended() => ClockMode::Ended,
            _ => ClockMode::Live,
        };

        let base = &mut self.playhead.run_state.base;
        base.recording = Some(recording);
        (base.clock.mode, base.clock.speed_percent) = (mode, self.speed.percent());

        // The player's notice replaces the recorded one for this snapshot only.
        let recorded_notice = base.notice.clone();
        base.notice = self.notice.clone().or(base.notice.take());
        let snapshot =
            self.playhead.run_state.run_snapshot(self.playhead.reader.run.start + self.at);
        self.playhead.run_state.base.notice = recorded_notice;
        snapshot
    }

    fn set_notice(&mut self, text: &str) {
        self.notice = Some((self.at, text.to_owned()));
    }

    const fn slide(&self) -> u32 {
        self.playhead.run_state.base.slide
    }

    /// Goes to a slide. The player plays on to reach the next slide. It seeks to reach any other
    /// slide, or the next one if that is requested a second time.
    fn go_to_slide(&mut self, slide: u32) -> Result<(), RecordingError> {
        // After the last slide, the recording just plays on.
        let is_ahead = slide > self.slide();
        if is_ahead && slide > self.index.slides {
            self.paused = false;
            return Ok(());
        }

        let was_awaited = self.awaited_slide == Some(slide);
        self.awaited_slide = Some(slide);
        if slide == self.slide() + 1 && !was_awaited {
            self.paused = false;
            return Ok(());
        }

        let is_before_slide = |checkpoint: &&Checkpoint| checkpoint.run_state.base.slide < slide;
        if !is_ahead && let Some(checkpoint) = self.checkpoints.values().rfind(is_before_slide) {
            self.playhead.restore(checkpoint)?;
        }
        // The slide's time is unknown, so the seek heads for the end and stops at the awaited
        // slide.
        self.seeking_to = Some(self.index.length);
        Ok(())
    }

    /// Starts a seek to the run time `to`, from the latest checkpoint before it unless playing on
    /// from the current line is shorter.
    fn begin_seek(&mut self, to: Duration) -> Result<(), RecordingError> {
        let to = to.min(self.index.length);
        let latest = self.checkpoints.values().rfind(|checkpoint| checkpoint.updated_until <= to);
        if let Some(checkpoint) = latest {
            let goes_back = to < self.at;
            let skips_lines = checkpoint.position.line > self.playhead.position().line;
            if goes_back || skips_lines {
                self.playhead.restore(checkpoint)?;
            }
        }

        self.seeking_to = Some(to);
        let whole_seconds = Duration::from_secs(to.as_secs());
        self.set_notice(&format!("seeking to {}", format_duration(whole_seconds)));
        Ok(())
    }

    /// Plays at most `max` lines, up to the run time `to`. Returns whether playing has stopped, at
    /// that time or at a pause.
    fn play(&mut self, to: Duration, max: u64) -> Result<bool, RecordingError> {
        for _ in 0..max {
            if self.playhead.next_time()?.is_none_or(|next| next > to) {
                // The index doesn't parse every line, so playing can find an invalid one that ends
                // the recording early.
                let is_at_invalid_line =
                    self.playhead.next.is_none() && self.playhead.end != self.index.end;
                if is_at_invalid_line {
                    self.index.length = self.index.length.min(self.playhead.played);
                }
                return Ok(true);
            }

            let mut line_pauses = false;
            match &self.playhead.next {
                Some((.., Record::Control { control: RunEvent::Scene(scene), .. })) => {
                    if self.story_sets_speed
                        && let Some(speed) = scene.speed
                    {
                        self.speed = speed;
                    }
                    line_pauses = scene.pause;
                }
                Some((.., Record::Control { control: RunEvent::Failure { failure }, .. })) => {
                    line_pauses = failure.interrupts(self.playhead.run_state.base.stage.as_deref());
                }
                _ => {}
            }
            self.playhead.play(&mut self.checkpoints, self.interval);

            // A seek passes over the pauses on its way, and stops only at the awaited slide.
            let is_at_awaited_slide = self.awaited_slide == Some(self.slide());
            if is_at_awaited_slide || (line_pauses && !self.is_seeking()) {
                self.paused = true;
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// A position in a recording, with the state of the run that results from all lines before it.
struct Playhead {
    reader: Reader,
    run_state: RunState,
    /// The file position at the end of the last valid line.
    end: Position,
    /// The highest run time of the played lines.
    played: Duration,
    /// The next line, if it has been read, with its position and run time.
    next: Option<(Position, Duration, Record)>,
}

/// A copy of the run's state before some line of a recording, from which a seek can resume.
struct Checkpoint {
    position: Position,
    played: Duration,
    /// The latest run time that the saved state reflects. Seeks to earlier times cannot use the
    /// checkpoint.
    updated_until: Duration,
    run_state: RunState,
}

impl Playhead {
    fn new(mut reader: Reader, end: Position, log_level: LogLevel) -> Self {
        reader.shortens_texts = true;
        let mut run_state = RunState::new(&reader.run);
        run_state.log_level = log_level;
        run_state.report(HostReport::Identity(Host::replay(reader.run.viewpoint())));
        Self { reader, run_state, end, played: Duration::ZERO, next: None }
    }

    /// Reads the next line if necessary, and returns its run time, or `None` at the end of the
    /// recording.
    fn next_time(&mut self) -> Result<Option<Duration>, RecordingError> {
        if self.next.is_none() && self.reader.position.offset < self.end.offset {
            let position = self.reader.position;
            match self.reader.next()? {
                Some(line) => {
                    let at = line.at().since(self.reader.run.start).max(self.played);
                    self.next = Some((position, at, line));
                }
                // The reader stopped at an invalid line, so the recording ends here.
                None if self.reader.position.offset < self.end.offset => self.end = position,
                // The reader skipped the last lines, and reached the end.
                None => {}
            }
        }
        Ok(self.next.as_ref().map(|(_, at, _)| *at))
    }

    /// Plays the next line, which [`Playhead::next_time`] has read. Adds a checkpoint before it if
    /// the last one is `interval` lines away.
    fn play(&mut self, checkpoints: &mut BTreeMap<u64, Checkpoint>, interval: u64) {
        let line = self.position().line;
        if checkpoints.range(..=line).next_back().is_none_or(|(last, _)| line - last >= interval) {
            checkpoints.insert(line, self.checkpoint());
        }
        let Some((_, at, line)) = self.next.take() else { return };
        self.played = at;
        self.run_state.update(&line);
    }

    fn position(&self) -> Position {
        self.next.as_ref().map_or_else(|| self.reader.position, |(position, ..)| *position)
    }

    fn checkpoint(&self) -> Checkpoint {
        let updated_until = self.played.max(self.run_state.updated_until());
        Checkpoint {
            position: self.position(),
            played: self.played,
            updated_until,
            run_state: self.run_state.clone(),
        }
    }

    fn restore(&mut self, checkpoint: &Checkpoint) -> Result<(), RecordingError> {
        self.reader.seek(checkpoint.position)?;
        let generation = self.run_state.base.generation;
        self.run_state.clone_from(&checkpoint.run_state);
        // The generation isn't restored, because it must rise even after a seek back.
        self.run_state.base.generation = generation;
        self.played = checkpoint.played;
        self.next = None;
        Ok(())
    }
}

#[cfg(test)]
mod tests;
