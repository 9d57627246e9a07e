//! A dashboard and its simulation, connected as they are in the program.

use super::small_preset;
use ratatui::buffer::{Buffer, Cell};
use ratatui::layout::Rect;
use ratatui::style::Modifier;
use ratatui::symbols::pixel::QUADRANTS;
use ratatui::widgets::{Clear, Widget as _};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::Sequel;
use rumormill_scenario::preset::lessons::LessonRuns;
use rumormill_scenario::run::{LiveSimulation, SaveRun};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::Snapshot;
use rumormill_ui::{App, Input, Key, KeyCode, Options, Switching};
use std::rc::Rc;
use std::time::Duration;

pub(super) type Size = (u16, u16);

pub(super) const PROJECTOR: Size = (80, 24);
pub(super) const DESKTOP: Size = (130, 40);

/// Enough for the description of a run to have gone, as it has after twenty seconds.
const SNAPSHOTS_UNTIL_THEN: u32 = 80;

/// The dashboard ignores a key that would dismiss a slide sooner than this.
const REACTION_TIME: Duration = Duration::from_millis(400);

pub(super) struct Presenter {
    run: LiveSimulation,
    pub app: App,
}

fn no_saving() -> SaveRun {
    Rc::new(|_, _, _| Ok(String::new()))
}

/// Unlike `lesson`, `cluster` lets its user switch to another preset.
fn dashboard_of_cluster(options: Options) -> App {
    let mut app = App::new(options);
    app.set_switching(Switching::Allowed);
    app
}

impl Presenter {
    /// Starts a run, and plays it up to its first note.
    pub(super) fn of_demo(preset: &Preset) -> Self {
        Self::with_options(preset, Options::default())
    }

    pub(super) fn with_options(preset: &Preset, options: Options) -> Self {
        Self::new(
            LiveSimulation::start(preset.clone(), None, no_saving()),
            dashboard_of_cluster(options),
        )
    }

    /// A run as it is after this much real time at its own speed, with no key pressed.
    pub(super) fn after(preset: &Preset, real_time: Duration) -> Self {
        let mut presenter = Self {
            run: LiveSimulation::start(preset.clone(), None, no_saving()),
            app: dashboard_of_cluster(Options::default()),
        };
        let step = real_time * preset.dashboard_speed().percent() / 100 / SNAPSHOTS_UNTIL_THEN;
        for count in 1..=SNAPSHOTS_UNTIL_THEN {
            presenter.run.skip_to(step * count);
            while presenter.run.is_skipping() {
                presenter.run.turn();
            }
            presenter.refresh();
        }
        presenter
    }

    pub(super) fn of_lesson(runs: LessonRuns) -> Self {
        Self::new(LiveSimulation::start_lesson(runs, no_saving()), App::new(Options::default()))
    }

    fn new(run: LiveSimulation, app: App) -> Self {
        let mut presenter = Self { run, app };
        presenter.refresh();
        presenter.hurry();
        presenter
    }

    fn refresh(&mut self) {
        self.app.set_run_snapshot(self.run.snapshot(Duration::ZERO));
    }

    pub(super) fn command(&mut self, command: HostCommand) {
        self.run.perform(command);
        self.refresh();
    }

    /// Injects a fault, written as in a preset.
    pub(super) fn inject(&mut self, fault: &str) {
        let nodes = self.shown().nodes.len();
        let mut preset = small_preset(&format!(
            "nodes.count = {nodes}\ntimeline = [{{ at = '1s', fault = {{ {fault} }} }}]"
        ));
        let fault = preset.timeline.remove(0).fault;
        self.command(HostCommand::inject(fault.kind, fault.duration));
    }

    pub(super) fn press(&mut self, code: KeyCode) {
        let goes_on = matches!(code, KeyCode::Right | KeyCode::PageDown | KeyCode::Char(' '));
        if goes_on && self.app.waits_on_slide() {
            self.app.animate(REACTION_TIME);
        }

        if let Some(command) = self.app.command_for(&Input::Key(Key { code, control: false })) {
            self.command(command);
        }
    }

    pub(super) fn type_text(&mut self, text: &str) {
        for character in text.chars() {
            self.press(if character == '\n' { KeyCode::Enter } else { KeyCode::Char(character) });
        }
    }

    /// Lets time pass on the screen only.
    pub(super) fn talk(&mut self, time: Duration) {
        self.run.turn();
        self.refresh();
        self.app.animate(time);
        if let Some(command) = self.app.due_command() {
            self.command(command);
        }
    }

    /// Goes to the next note with PageDown.
    pub(super) fn next(&mut self) {
        self.press(KeyCode::PageDown);
        self.hurry();
    }

    /// Skips ahead to the next note, unless the run waits at one.
    pub(super) fn hurry(&mut self) {
        while !self.app.waits_on_slide() {
            let mut is_waiting = true;
            while !self.run.has_new_slide() {
                // Asking again skips ahead, and goes on if a missed expectation has paused the run.
                if is_waiting {
                    self.run.perform(HostCommand::Playback(PlaybackRequest::Slide(
                        self.shown().slide + 1,
                    )));
                }
                is_waiting = !self.run.turn().is_zero();
            }
            self.refresh();
        }
    }

    /// Goes on to the first note that contains these words.
    pub(super) fn go_to(&mut self, words: &str) {
        while !self.note().contains(words) {
            assert!(!self.is_at_end(), "no note says {words:?}; the last is {:?}", self.note());
            let slide = self.shown().slide;
            self.next();
            assert_ne!(self.shown().slide, slide, "the story is stuck at {:?}", self.note());
        }
    }

    pub(super) fn shown(&self) -> &Snapshot {
        self.app.shown()
    }

    pub(super) fn note(&self) -> String {
        self.shown().note().map_or("", |(_, note)| note).to_owned()
    }

    pub(super) fn is_off_script(&self) -> bool {
        self.shown().stage.as_ref().is_some_and(|stage| stage.is_off_script)
    }

    pub(super) fn is_at_end(&self) -> bool {
        if self.run.is_lesson() {
            self.app.is_at_answer()
        } else {
            self.shown().stage.as_ref().is_some_and(|stage| stage.is_over())
        }
    }

    /// How the ending names what comes next. Only a demo's dashboard can start it.
    pub(super) fn offer_of(&self, sequel: &Sequel) -> String {
        if self.run.is_lesson() {
            sequel.command()
        } else {
            format!("{}. Press O", sequel.choice().unwrap().name())
        }
    }

    /// The preset of the current run.
    pub(super) const fn preset(&self) -> &Preset {
        self.run.preset()
    }

    /// The words on the screen, including its large digits.
    pub(super) fn screen(&mut self, size: Size) -> String {
        let buffer = self.draw(size);
        self.app.text(&buffer)
    }

    /// Returns the screen as text, with the title and the note covered.
    pub(super) fn picture(&mut self, size: Size) -> String {
        let buffer = without_head(self.draw(size));
        self.app.text(&buffer)
    }

    /// The words of that picture that stand out: those in reverse video, and the large digits.
    pub(super) fn marked(&mut self, size: Size) -> String {
        let mut buffer = without_head(self.draw(size));
        for cell in &mut buffer.content {
            let is_large = cell.symbol().chars().all(|symbol| QUADRANTS.contains(&symbol));
            if !is_large && !cell.modifier.contains(Modifier::REVERSED) {
                cell.reset();
            }
        }
        self.app.text(&buffer).split_whitespace().collect::<Vec<_>>().join(" ")
    }

    /// Every symbol on the screen.
    pub(super) fn drawing(&mut self, size: Size) -> String {
        rows(&self.draw(size)).map(|row| format!("{}\n", row.trim_end())).collect()
    }

    /// Draws the screen once nothing moves on it any more.
    fn draw(&mut self, (width, height): Size) -> Buffer {
        const FRAME: Duration = Duration::from_millis(500);

        let mut buffer = Buffer::empty(Rect::new(0, 0, width, height));
        self.app.animate(Duration::ZERO);
        while self.app.is_animated() {
            self.app.animate(FRAME);
        }
        self.app.draw(buffer.area, &mut buffer);
        buffer
    }
}

fn without_head(mut buffer: Buffer) -> Buffer {
    let note = rows(&buffer)
        .skip(1)
        .take_while(|row| row.trim().is_empty() || row.trim_start().starts_with('▌'));
    let covered = 1 + note.count();
    Clear.render(Rect { height: covered as u16, ..buffer.area }, &mut buffer);
    buffer
}

fn rows(buffer: &Buffer) -> impl Iterator<Item = String> {
    buffer
        .content
        .chunks(buffer.area.width.into())
        .map(|row| row.iter().map(Cell::symbol).collect())
}
