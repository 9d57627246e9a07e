//! The playground in a browser page: runs a preset or plays a recording, and draws the dashboard
//! into cells.
//!
//! The page runs a [`Playground`] in a web worker. It calls [`Playground::turn`] in a loop,
//! [`Playground::draw`] for each frame, and one method for each kind of input.
//!
//! This crate only connects the page to the others. The dashboard is in `ui/src`. Gossip
//! (`node/src/proto/gossip`), sync (`node/src/proto/sync`) and mining (`node/src/proto/miner.rs`)
//! are the node's, and networking is simulated (`node/src/sim`), except for the WebSocket in
//! `web/src/connection.rs`.

#![forbid(unsafe_code)]

mod canvas;
mod catalog;
mod connection;
mod history;
mod member;
mod run;
mod status;

pub use catalog::{lessons, presets};

use canvas::CanvasBuffer;
use member::Member;
use ratatui::layout::Rect;
use rumormill_node::store::text_file::TextReader;
use rumormill_scenario::recording::{Player, Reader, RecordingError};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::{Load, LogLevel, Snapshot};
use rumormill_ui::{App, ColorDepth, Input, Key, KeyCode, Options, ThemeName, TimeZone};
use run::{Run, Settings};
use serde_json::json;
use std::io::Read;
use std::sync::Arc;
use std::time::Duration;
use wasm_bindgen::prelude::wasm_bindgen;
use web_time::Instant;

/// The interval between the snapshots that the dashboard shows.
const SNAPSHOT_INTERVAL: Duration = Duration::from_millis(250);
/// How long the page waits before it advances an idle replay again.
const REPLAY_WAIT: Duration = Duration::from_millis(20);

enum Source {
    Run(Box<Run>),
    Replay(Box<Player>),
    Member(Box<Member>),
}

/// A run or a replay, and the dashboard that shows it.
#[wasm_bindgen]
pub struct Playground {
    source: Source,
    app: App,
    /// The latest snapshot of the run.
    snapshot: Arc<Snapshot>,
    canvas: CanvasBuffer,
    /// When [`Playground::turn`] last advanced the run.
    last_turn: Instant,
    /// When the dashboard last got a new snapshot.
    last_snapshot: Instant,
    /// Whether the screen has changed since it was last drawn.
    needs_drawing: bool,
}

#[wasm_bindgen]
impl Playground {
    /// Starts a simulation of the preset with this `name` and `text`. Each of `changes` overrides a
    /// setting, as `KEY=VALUE`. An empty `seed` selects the preset's own seed. `at` is a moment
    /// such as `1:10` or `70s`, at which the run pauses. `actions` are those of
    /// [`Playground::played_runs`].
    ///
    /// # Errors
    /// Fails with a message that says what is wrong with the preset or the settings.
    #[expect(clippy::too_many_arguments, reason = "JavaScript passes each part of a link")]
    pub fn simulate(
        name: &str,
        text: &str,
        changes: Vec<String>,
        seed: &str,
        speed: &str,
        at: &str,
        actions: Vec<String>,
        theme: &str,
    ) -> Result<Self, String> {
        let settings = Settings::parse(name, text, &changes, seed, speed, at, actions)?;
        Ok(Self::new(Source::Run(Box::new(Run::start(settings))), theme))
    }

    /// Starts the first run of a lesson. `tried` are changes of its second run, as `KEY=VALUE`.
    /// `runs` is a JSON list of the runs to repeat first, each with its `actions` and `until`.
    ///
    /// # Errors
    /// Fails if the lesson's number, one of the changes or one of the runs is invalid.
    pub fn lesson(
        number: usize,
        tried: Vec<String>,
        runs: &str,
        theme: &str,
    ) -> Result<Self, String> {
        let run = Run::start_lesson(number, &tried, &history::parse_lesson_runs(runs)?)?;
        Ok(Self::new(Source::Run(Box::new(run)), theme))
    }

    /// Opens a recording at its start.
    ///
    /// # Errors
    /// Why it is not a recording.
    pub fn replay(recording: &[u8], theme: &str) -> Result<Self, String> {
        let mut text = Vec::new();
        // The recording is decoded first, because editors on Windows save UTF-16.
        TextReader::new(recording)
            .and_then(|mut input| input.read_to_end(&mut text))
            .map_err(|error| error.to_string())?;
        let text: Arc<[u8]> = text.into();
        let mut player = Player::new(|| Reader::from_bytes(Arc::clone(&text)), LogLevel::Info)
            .map_err(|error| error.to_string())?;
        player.story_sets_speed = true;
        Ok(Self::new(Source::Replay(Box::new(player)), theme))
    }

    /// Starts a node that takes part in a network. `seed` is its secret key: 32 random bytes.
    /// `address` is that of the node to which the page opens a WebSocket, such as
    /// `192.168.1.5:8080` or `class.example.org:8080`.
    ///
    /// # Errors
    /// Fails if the seed or the address is invalid.
    pub fn join(name: &str, seed: &[u8], address: &str, theme: &str) -> Result<Self, String> {
        let seed = seed.try_into().map_err(|_| "a secret key has 32 bytes".to_owned())?;
        Ok(Self::new(Source::Member(Box::new(Member::start(name, seed, address)?)), theme))
    }

    /// Tells the page's node that its WebSocket to the remote node has opened or closed.
    ///
    /// # Errors
    /// Fails if the browser provides no randomness.
    pub fn set_connected(&mut self, connected: bool) -> Result<(), String> {
        match &mut self.source {
            Source::Member(member) if connected => return member.connect(),
            Source::Member(member) => member.disconnect(),
            Source::Run(_) | Source::Replay(_) => {}
        }
        Ok(())
    }

    /// Returns whether the page's node is using the WebSocket. If it isn't, the page must close the
    /// socket.
    pub fn is_connected(&self) -> bool {
        matches!(&self.source, Source::Member(member) if member.is_connected())
    }

    /// Passes bytes that have arrived over the WebSocket to the page's node.
    ///
    /// # Errors
    /// Fails if the bytes don't come from a node. The page must then close the WebSocket.
    pub fn receive(&mut self, bytes: &[u8]) -> Result<(), String> {
        if let Source::Member(member) = &mut self.source { member.receive(bytes) } else { Ok(()) }
    }

    /// Takes the bytes that the page must send over the WebSocket.
    pub fn written(&mut self) -> Vec<u8> {
        if let Source::Member(member) = &mut self.source {
            member.take_written()
        } else {
            Vec::new()
        }
    }

    fn new(source: Source, theme: &str) -> Self {
        let theme: ThemeName = theme.parse().unwrap_or_default();
        let now = Instant::now();
        let app = App::new(Options {
            theme,
            colors: ColorDepth::Rgb,
            notes: false,
            time_zone: time_zone(),
            ..Options::default()
        });
        let mut playground = Self {
            source,
            app,
            snapshot: Arc::default(),
            canvas: CanvasBuffer::default(),
            last_turn: now,
            last_snapshot: now,
            needs_drawing: true,
        };
        playground.show();
        playground
    }

    /// Advances the run by a short step. Returns how many milliseconds to wait before the next
    /// call.
    ///
    /// # Errors
    /// Fails if the rest of a recording cannot be read.
    pub fn turn(&mut self) -> Result<f64, String> {
        let now = Instant::now();
        let passed = now - self.last_turn;
        self.last_turn = now;

        // The end of a skip and a new slide are shown at once, without waiting for the interval.
        let mut needs_snapshot = false;
        let wait = match &mut self.source {
            Source::Run(run) => {
                run.follow_link(&self.snapshot);
                let simulation = &mut run.simulation;
                let was_skipping = simulation.is_skipping();
                let wait = simulation.turn();
                let has_ended_skip = was_skipping && !simulation.is_skipping();
                needs_snapshot = has_ended_skip || simulation.has_new_slide();
                wait
            }
            Source::Replay(player) => {
                advance_replay(player, passed).map_err(|error| error.to_string())?
            }
            Source::Member(member) => member.turn()?,
        };
        if needs_snapshot || self.last_snapshot.elapsed() >= SNAPSHOT_INTERVAL {
            self.show();
        }

        self.needs_drawing |= self.app.animate(passed);
        if let Some(command) = self.app.due_command() {
            self.execute(command);
        }
        Ok(wait.as_secs_f64() * 1_000.0)
    }

    fn show(&mut self) {
        let interval = std::mem::replace(&mut self.last_snapshot, Instant::now()).elapsed();
        self.snapshot = match &mut self.source {
            Source::Run(run) => run.simulation.snapshot(interval),
            Source::Replay(player) => {
                player.measure(interval, Load::default());
                player.snapshot()
            }
            Source::Member(member) => member.snapshot(),
        };
        self.needs_drawing |= self.app.set_run_snapshot(self.snapshot.clone());
    }

    /// Sets the size of the dashboard. Everything is drawn again.
    pub fn resize(&mut self, columns: u16, rows: u16) {
        self.canvas = CanvasBuffer::new(Rect::new(0, 0, columns, rows));
        self.needs_drawing = true;
    }

    /// Draws the dashboard. Returns the cells that have changed, four numbers each: position,
    /// foreground, background and style.
    pub fn draw(&mut self) -> Vec<u32> {
        if !std::mem::take(&mut self.needs_drawing) {
            return Vec::new();
        }
        self.canvas.draw(|area, buffer| self.app.draw(area, buffer))
    }

    /// Returns the symbols of the cells that the last [`Playground::draw`] changed, one per line.
    pub fn symbols(&mut self) -> String {
        std::mem::take(&mut self.canvas.symbols)
    }

    /// The whole screen as text, for screen readers.
    pub fn text(&self) -> String {
        self.app.text(&self.canvas.shown)
    }

    /// Returns the text that a screen reader should announce, which is empty if there is nothing
    /// new.
    pub fn news(&mut self, after_key: bool) -> String {
        self.app.announcement(&self.canvas.shown, after_key)
    }

    /// Handles a key press. `name` is the browser's name for the key, such as `a` or `ArrowUp`.
    /// Returns whether the user wants to leave the run.
    pub fn key(&mut self, name: &str) -> bool {
        key_code(name).is_some_and(|code| self.respond(&Input::Key(Key { code, control: false })))
    }

    /// Handles a mouse click on a cell. Returns whether the user wants to leave the run.
    pub fn click(&mut self, column: u16, row: u16) -> bool {
        self.respond(&Input::Click { column, row })
    }

    pub fn right_click(&mut self, column: u16, row: u16) {
        self.respond(&Input::RightClick { column, row });
    }

    /// Performs one of the `actions` in [`Playground::status`].
    pub fn trigger(&mut self, action: &str) {
        self.respond(&Input::Action(action.to_owned()));
    }

    /// Returns the dashboard's open field as JSON, with its `name` and `text`, or `null`. A field
    /// for a number has no text.
    pub fn field(&self) -> String {
        let field = self.app.open_field();
        json!(field.map(|field| json!({ "name": field.name, "text": field.text }))).to_string()
    }

    /// Replaces what the dashboard's open field holds. Does nothing if no field is open.
    pub fn fill_field(&mut self, text: &str) {
        let Some(field) = self.app.open_field() else { return };
        // A pasted number replaces the old one, but a pasted text is inserted.
        if field.text.is_some() {
            self.respond(&Input::Key(Key { code: KeyCode::End, control: false }));
            self.respond(&Input::Key(Key { code: KeyCode::Char('u'), control: true }));
        }
        if !text.is_empty() {
            self.paste(text);
        }
    }

    pub fn wheel(&mut self, column: u16, row: u16, up: bool) {
        self.respond(&Input::Wheel { column, row, up });
    }

    pub fn paste(&mut self, text: &str) {
        self.respond(&Input::Paste(text.to_owned()));
    }

    /// Passes an input to the dashboard, and executes the command that results. Returns whether the
    /// user wants to leave the run.
    fn respond(&mut self, input: &Input) -> bool {
        self.needs_drawing = true;
        self.app.command_for(input).is_some_and(|command| self.execute(command))
    }

    /// Executes a command on the simulation, replay or node. Returns whether the user wants to
    /// leave the run.
    fn execute(&mut self, command: HostCommand) -> bool {
        let leaves = command == HostCommand::Playback(PlaybackRequest::Quit);
        match &mut self.source {
            _ if leaves => {}
            Source::Run(run) => run.perform(command),
            // An error is ignored here, because it ends the replay with the next turn.
            Source::Replay(player) => drop(player.perform(&command)),
            Source::Member(member) => member.execute(command),
        }
        self.show();
        leaves
    }

    /// Returns the state of the page's controls as JSON. `status.rs` describes the fields.
    pub fn status(&self) -> String {
        let run = if let Source::Run(run) = &self.source { Some(&**run) } else { None };
        status::to_json(&self.snapshot, &self.app, run, matches!(self.source, Source::Member(_)))
    }

    /// Pauses or continues a simulation or a replay. Unlike the dashboard's pause key, this also
    /// works while a pop-up is open.
    pub fn toggle_pause(&mut self) {
        self.execute(HostCommand::Playback(PlaybackRequest::TogglePause));
    }

    /// Seeks to a moment of a replay, or skips a simulation ahead and pauses it there. Returns
    /// false if that isn't possible: a simulation has to be restarted to reach an earlier moment.
    pub fn seek(&mut self, seconds: f64) -> bool {
        // The clock of a run has whole microseconds.
        let moment = Duration::from_micros((seconds * 1e6).round() as u64);
        // The run has gone on since the last snapshot.
        self.show();
        // A screen that is frozen or rewound would not follow the run.
        let is_ahead =
            moment >= self.snapshot.clock.elapsed && status::shows(&self.app, &self.snapshot);

        match &mut self.source {
            Source::Run(run) if is_ahead => {
                run.wanted_slide = None;
                run.simulation.skip_to(moment);
            }
            Source::Replay(_) => {
                _ = self.execute(HostCommand::Playback(PlaybackRequest::Seek(moment)))
            }
            Source::Run(_) | Source::Member(_) => return false,
        }
        true
    }

    /// Fast-forwards a simulation to a later `step` of its story, as numbered in
    /// [`Playground::status`], or to the last step if the story is shorter.
    pub fn go_to_step(&mut self, step: u32) {
        if let Source::Run(run) = &mut self.source {
            run.wanted_slide = Some(step);
        }
    }

    /// Records the student's prediction for a lesson, which the lesson's answer quotes.
    pub fn predict(&mut self, text: &str) {
        if let Source::Run(run) = &mut self.source {
            run.simulation.set_prediction(text);
        }
    }

    /// Sets the text that the hash demo hashes, which is `hashedText` in [`Playground::status`].
    pub fn set_hashed_text(&mut self, text: &str) {
        self.app.set_hashed_text(text);
        self.needs_drawing = true;
    }

    /// Pays from the account of a member, with the lowest fee. `account` is that of a receiver in
    /// [`Playground::status`].
    ///
    /// # Errors
    /// Fails if the receiver or the amount is invalid.
    pub fn pay(&mut self, account: &str, amount: &str) -> Result<(), String> {
        let command = status::payment(&self.snapshot, account, amount)?;
        self.execute(command);
        Ok(())
    }

    /// Returns the text of the simulation's preset, including its changes and its seed.
    pub fn whole_preset(&self) -> Option<String> {
        let Source::Run(run) = &self.source else { return None };
        Some(run.simulation.preset().to_toml())
    }

    /// Returns the runs that lead to the screen of a simulation as a JSON list, with the user's
    /// actions in each. Only a lesson has more than one.
    pub fn played_runs(&mut self) -> Option<String> {
        let Source::Run(run) = &mut self.source else { return None };
        // A single step can end between two events of a microsecond, where no link leads.
        run.simulation.finish_moment();
        Some(run.played_runs(self.app.shown()).to_string())
    }

    /// Takes the text that the user has copied, so that the page can put it on the clipboard.
    pub fn copied(&mut self) -> Option<String> {
        self.app.copied.take()
    }

    /// Takes the preset that the user has asked to save, which includes the user's faults. Each
    /// request yields it once.
    pub fn saved_preset(&mut self) -> Option<String> {
        if let Source::Run(run) = &self.source { run.saved_preset() } else { None }
    }

    /// Returns the name that the user has chosen for the saved preset, if any.
    pub fn saved_name(&self) -> Option<String> {
        if let Source::Run(run) = &self.source { run.saved_name() } else { None }
    }

    /// Starts recording the run from its current state. Returns false if it isn't a simulation.
    pub fn record(&mut self) -> bool {
        let Source::Run(run) = &mut self.source else { return false };
        run.simulation.record();
        true
    }

    /// Ends the recording and returns it.
    pub fn recording(&mut self) -> Vec<u8> {
        if let Source::Run(run) = &mut self.source {
            run.simulation.take_recording()
        } else {
            Vec::new()
        }
    }

    /// Returns the result of the run as JSON, or an empty string until its expectations have been
    /// evaluated.
    pub fn result(&self) -> String {
        if let Source::Run(run) = &self.source { run.result() } else { String::new() }
    }
}

/// Plays a recording for the real time `passed`, and returns how long to wait before the next turn.
fn advance_replay(player: &mut Player, passed: Duration) -> Result<Duration, RecordingError> {
    player.advance(passed)?;
    if player.is_seeking() {
        return Ok(Duration::ZERO);
    }

    // Idle time is used to read ahead, which creates the checkpoints for seeking.
    let has_more_to_read = player.read_ahead()?;
    Ok(if has_more_to_read { Duration::ZERO } else { REPLAY_WAIT })
}

fn time_zone() -> TimeZone {
    #[cfg(target_arch = "wasm32")]
    return TimeZone(|at| {
        (js_sys::Date::new(&(at.as_millis() as f64).into()).get_timezone_offset() * -60.0) as i32
    });
    #[cfg(not(target_arch = "wasm32"))]
    TimeZone::default()
}

/// Translates the name of a key, if the dashboard uses it.
fn key_code(name: &str) -> Option<KeyCode> {
    let mut characters = name.chars();
    if let (Some(character), None) = (characters.next(), characters.next()) {
        return Some(KeyCode::Char(character));
    }
    Some(match name {
        "ArrowUp" => KeyCode::Up,
        "ArrowDown" => KeyCode::Down,
        "ArrowLeft" => KeyCode::Left,
        "ArrowRight" => KeyCode::Right,
        "Enter" => KeyCode::Enter,
        "Escape" => KeyCode::Esc,
        "Tab" => KeyCode::Tab,
        "BackTab" => KeyCode::BackTab,
        "Backspace" => KeyCode::Backspace,
        "Delete" => KeyCode::Delete,
        "Home" => KeyCode::Home,
        "End" => KeyCode::End,
        "PageUp" => KeyCode::PageUp,
        "PageDown" => KeyCode::PageDown,
        _ => return None,
    })
}
