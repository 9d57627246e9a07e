//! The dashboard without a terminal: snapshots and events in, frames and commands out. It neither blocks nor reads a clock.

mod announcement;
mod controls;
mod draw;
mod failures;
mod footprint;
mod mouse;
pub(crate) mod options;
pub(crate) mod playback;
mod problems;
mod slides;
mod story;
mod tampering;
mod typing;

use crate::input::arguments::find_address;
use crate::input::command_line::{self, CommandLine};
use crate::input::fault_keys::Outcome;
use crate::input::line::InputLine;
use crate::input::payment;
use crate::input::popup::PopUp;
use crate::keys::{Action, Input, InputMode, Key, KeyCode, KeyMap};
use crate::panels::problems::Problems;
use crate::state::chain_copy::ChainCopy;
use crate::state::peer_rows::PeerRow;
use crate::state::spread::Spread;
use crate::state::{Hit, UiState};
use crate::style::glyphs::Glyphs;
use crate::style::theme::Theme;
use crate::view_id::{Panel, ViewId};
use crate::views::help::Help;
use crate::views::{self, View};
use crate::widgets::list::row_step;
use announcement::Announced;
pub use announcement::plain_text;
use options::Options;
use playback::{History, PlaybackControl};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use slides::{Autoplay, Slides};
use std::sync::Arc;
use std::time::Duration;
use tampering::AmountInput;

/// Views remembered for going back.
const MAX_HISTORY: usize = 16;
/// Snapshots for which a notice is shown: six seconds at four snapshots a second, regardless of the run's speed.
const NOTICE_SNAPSHOTS: u8 = 24;
/// Snapshots for which the description of the run is shown, or until a key is pressed: 12 seconds, enough to read three lines.
const ABOUT_SNAPSHOTS: u8 = 48;

/// The dashboard.
#[derive(Default)]
pub struct App {
    theme: Theme,
    glyphs: Glyphs,
    keys: KeyMap,
    ui: UiState,
    views: Vec<Box<dyn View>>,
    current: ViewId,
    /// The panel of each view that had the focus when it was left.
    focus: [Panel; ViewId::ALL.len()],
    moments: History,
    slides: Slides,
    autoplay: Option<Autoplay>,
    /// What autoplay wants the run to do, until it is taken.
    due_command: Option<UserCommand>,
    draws_notes: bool,
    /// The number of scenes of the story that were followed.
    scenes: usize,
    /// The number of failures that were shown.
    failures: usize,
    /// The user chose what is shown, so the story does not change it.
    has_own_view: bool,
    /// The story has left the stage for a view, and returns with its next panels.
    returns_to_stage: bool,
    /// Previous views, the latest last.
    history: Vec<ViewId>,
    /// The latest snapshot while the screen is frozen.
    pending: Option<Arc<Snapshot>>,
    frozen: bool,
    /// The help page while it is open.
    help: Option<Help>,
    /// The list of problems while it is open.
    problems: Option<Problems>,
    /// [`InputMode::Filter`], [`InputMode::Command`] or [`InputMode::Amount`] while the user types a text.
    input: Option<InputMode>,
    command_line: CommandLine,
    /// The filter while the user types it.
    filter: InputLine,
    amount: AmountInput,
    popup: Option<PopUp>,
    playback: PlaybackControl,
    /// What the last key did, or why it had no effect.
    message: Option<String>,
    /// A text for the clipboard, until it is taken.
    pub copied: Option<String>,
    /// Rows of the panel with the focus.
    page_rows: u16,
    /// For how many more snapshots the notice is shown.
    notice: u8,
    /// The user has changed the run, and has not seen the result yet.
    awaits_notice: bool,
    /// For how many more snapshots the description is shown.
    about: u8,
    /// For how many more snapshots the new selection is explained.
    selected: u8,
    hits: Vec<(Rect, Hit)>,
    announced: Announced,
    /// The link whose messages the run was last asked for.
    listened: Option<(u32, String)>,
}

impl App {
    pub fn new(options: Options) -> Self {
        let mut views = views::create_all();
        let ui = UiState::new(options.time_zone);
        for table in views.iter_mut().filter_map(|view| view.table(&ui)) {
            if let Some(shown) = options.columns.get(table.name) {
                table.show_only(shown);
            }
        }
        Self {
            theme: Theme::new(options.theme, options.colors),
            glyphs: Glyphs::new(options.glyphs),
            keys: options.keys,
            draws_notes: options.notes,
            autoplay: options.autoplay.then(Autoplay::default),
            ui,
            views,
            ..Self::default()
        }
    }

    /// Chooses the colors that suit the terminal's background.
    #[cfg(any(feature = "terminal", test))]
    pub(crate) fn set_background(&mut self, background: crate::style::contrast::Rgb, depth: crate::style::palette::ColorDepth) {
        self.theme = Theme::on_background(background, depth);
    }

    /// Shows a newer snapshot, or keeps it until the screen is unfrozen. Returns whether the screen changes.
    pub fn set_snapshot(&mut self, snapshot: Arc<Snapshot>) -> bool {
        self.slides.add(&snapshot);
        let snapshot = self.moments.add(snapshot);
        if self.slides.is_in_past() {
            return false;
        }
        if self.frozen {
            self.pending = Some(snapshot);
            return false;
        }
        self.show(snapshot);
        true
    }

    /// Lets time pass on the screen, for what moves there. Returns whether the screen changes.
    pub fn animate(&mut self, by: Duration) -> bool {
        let has_advanced = self.advance_autoplay(by);
        let has_mined = self.ui.shown_copy_mut().is_some_and(|copy| copy.advance(by));
        let has_spread = self.shows_movement() && self.ui.spread.advance(&self.ui.snapshot, by);
        has_advanced || has_mined || has_spread
    }

    /// Whether something moves on the screen.
    pub fn is_animated(&self) -> bool {
        self.shows_movement() && self.ui.spread.is_running() || self.ui.shown_copy().is_some_and(ChainCopy::is_mining)
    }

    /// Only the topology moves, which is in the first view.
    fn shows_movement(&self) -> bool {
        self.current == ViewId::Cluster && self.help.is_none() && !self.frozen
    }

    fn show(&mut self, snapshot: Arc<Snapshot>) {
        // On a stage, the notes tell of the story's faults.
        let is_news = snapshot.notice != self.ui.snapshot.notice;
        self.notice = match is_news && (std::mem::take(&mut self.awaits_notice) || self.ui.stage().is_none()) {
            true => NOTICE_SNAPSHOTS,
            false if is_news => 0,
            false => self.notice.saturating_sub(1),
        };
        self.about = if snapshot.about == self.ui.snapshot.about { self.about.saturating_sub(1) } else { ABOUT_SNAPSHOTS };
        self.selected = self.selected.saturating_sub(1);
        self.playback.snapshot_received();
        let is_first = self.ui.snapshot.nodes.is_empty();
        // Whoever runs a protocol on a demo's cluster wants to see that, which only the views show.
        self.ui.has_left_stage |= snapshot.sequence.is_some() && self.ui.snapshot.sequence.is_none();
        // A replay has gone back, or a lesson has begun another run.
        let is_other_slide = snapshot.slide != self.ui.snapshot.slide || snapshot.title != self.ui.snapshot.title;
        if is_other_slide && snapshot.clock.elapsed < self.ui.snapshot.clock.elapsed {
            self.ui.spread = Spread::default();
        }
        self.ui.show(snapshot);
        let can_compare_nodes = self.ui.snapshot.nodes.len() != 1 || self.ui.snapshot.controls.joining;
        if is_first && !can_compare_nodes && self.ui.stage().is_none() && self.current == ViewId::Cluster {
            // A cluster of one node has nothing to compare.
            self.open(ViewId::Node, true);
            self.history.clear();
        }
        self.follow_story();
        self.follow_failures();
    }

    /// Whether a key requests to suspend the process (Ctrl-Z).
    pub fn is_suspend(&self, input: &Input) -> bool {
        self.is_for_terminal(input, Action::Suspend)
    }

    /// Whether a key has an action that the terminal carries out, whatever the user is typing.
    pub(crate) fn is_for_terminal(&self, input: &Input, action: Action) -> bool {
        let Input::Key(key) = input else { return false };
        self.keys.lookup(*key, InputMode::Help, &self.ui.snapshot) == Some(action)
    }

    /// Handles an input. Returns the command that the run has to carry out, if any.
    pub fn handle(&mut self, input: &Input) -> Option<UserCommand> {
        let command = match *input {
            Input::Key(key) => self.handle_key(key),
            Input::Click { column, row } => self.click((column, row)),
            Input::Wheel { column, row, up } => {
                self.scroll_panel((column, row), if up { Action::Up } else { Action::Down });
                return None;
            }
            Input::Paste(ref text) => {
                self.paste(text);
                None
            }
        };
        self.finish(command)
    }

    /// Shows the effect of what the user did. Returns the command again.
    fn finish(&mut self, mut command: Option<UserCommand>) -> Option<UserCommand> {
        if let Some(UserCommand::Connect { address, .. } | UserCommand::Forget { address, .. }) = &mut command
            && let Some(known) = find_address(address, &self.ui)
        {
            *address = known;
        }
        if let Some(command) = &command {
            self.awaits_notice = !matches!(command, UserCommand::TogglePause | UserCommand::Speed(_) | UserCommand::Slide(_));
            self.show_present();
        }
        if self.message.is_some() {
            // An earlier notice must not replace it.
            self.notice = 0;
        }
        command.or_else(|| self.follow_listening())
    }

    /// Tells the run if the user has opened or left the messages on a link. A recording has all that it will ever have.
    fn follow_listening(&mut self) -> Option<UserCommand> {
        let link = self.ui.listening.as_ref().map(|link| (link.node, link.peer.clone()));
        if link == self.listened || self.ui.snapshot.recording.is_some() {
            return None;
        }

        if link.is_some() {
            self.show_present();
        }
        self.listened.clone_from(&link);
        Some(UserCommand::Listen(link))
    }

    /// Ends freezing and going back: a command has its effect on the run now.
    fn show_present(&mut self) {
        self.frozen = false;
        let pending = self.pending.take();
        let rewound = self.moments.end();
        if let Some(snapshot) = self.slides.end().or(rewound).or(pending) {
            self.show(snapshot);
        }
    }

    fn input_mode(&self) -> InputMode {
        match self.input {
            _ if let Some(popup) = &self.popup => {
                if popup.takes_text() {
                    InputMode::Form
                } else {
                    InputMode::PopUp
                }
            }
            Some(input) => input,
            None if self.help.is_some() => InputMode::Help,
            None if self.problems.is_some() => InputMode::View(self.first_view()),
            None if self.ui.stage().is_some() => InputMode::Stage,
            None => InputMode::View(self.current),
        }
    }

    /// A story or a stage introduces its run itself, so the description then appears only on request.
    fn shows_description(&self) -> bool {
        self.about > ABOUT_SNAPSHOTS || self.about > 0 && self.ui.snapshot.story.is_empty() && self.ui.stage().is_none()
    }

    fn shows_diagram(&self) -> bool {
        self.current == ViewId::Messages && self.ui.shows_diagram()
    }

    /// Whether any character can be typed.
    fn takes_text(&self) -> bool {
        self.popup.as_ref().map_or(self.input.is_some(), PopUp::takes_text)
    }

    fn handle_key(&mut self, key: Key) -> Option<UserCommand> {
        let character = match key.code {
            KeyCode::Char(character) if !key.control => Some(character),
            _ => None,
        };
        let action = self.keys.lookup(key, self.input_mode(), &self.ui.snapshot);
        if let Some(action) = action.filter(|_| character.is_none() || !self.takes_text()) {
            return self.act(action);
        }
        self.about = 0;
        self.message = if self.takes_text() { None } else { self.keys.unavailable(key, self.input_mode(), &self.ui.snapshot) };
        self.type_char(character?);
        None
    }

    /// Performs the action that the user has chosen, in place of the last message and the description.
    fn act(&mut self, action: Action) -> Option<UserCommand> {
        self.message = None;
        let was_described = self.shows_description();
        self.about = 0;
        match action {
            // Only closes the description.
            Action::Back if was_described => None,
            Action::Describe => {
                self.about = if was_described { 0 } else { u8::MAX };
                None
            }
            _ => self.perform(action),
        }
    }

    fn perform(&mut self, action: Action) -> Option<UserCommand> {
        if self.problems.is_some() {
            return self.perform_on_problem(action);
        }
        if self.tamper(action) {
            return None;
        }
        if matches!(action, Action::NextStep | Action::PreviousStep | Action::Pause) {
            // The presenter has taken over.
            self.autoplay = None;
        }
        match action {
            Action::Show(_) | Action::NextView | Action::PreviousView | Action::Enter => self.has_own_view = true,
            Action::Pause | Action::NextStep => self.has_own_view = false,
            _ => {}
        }
        self.leave_stage_for(action);
        match action {
            Action::Quit => return Some(UserCommand::Quit),
            Action::Confirm => return self.confirm(),
            Action::Cancel => self.popup = None,
            _ if let Some(popup) = &mut self.popup => popup.perform(action),
            Action::Help => self.next_help(),
            Action::Problems => (self.help, self.problems) = (None, Some(Problems::default())),
            // See `is_for_terminal`.
            Action::Suspend | Action::Redraw => {}
            Action::Freeze => {
                self.frozen = !self.frozen;
                if let Some(snapshot) = self.pending.take() {
                    self.show(snapshot);
                }
            }
            Action::Publish => return Some(UserCommand::Publish(self.ui.node)),
            Action::Mine => return Some(UserCommand::Mine { node: self.ui.node, blocks: 1 }),
            Action::Traffic => return Some(UserCommand::ToggleTraffic),
            Action::Pay => {
                let peer = self.views[self.ui.page(self.current)].selected_peer(&self.ui).and_then(PeerRow::connected);
                self.popup = Some(payment::form(&self.ui, peer));
            }
            Action::Dismiss => return Some(UserCommand::Dismiss(self.ui.node)),
            Action::NextNetwork if self.ui.next_network() => {}
            Action::NextNetwork => self.message = Some("all watched nodes are on one network".to_owned()),
            Action::NextView => self.open(self.current.step(1, &self.ui.snapshot), false),
            Action::PreviousView => self.open(self.current.step(ViewId::ALL.len() - 1, &self.ui.snapshot), false),
            Action::Show(view) => self.open(view, true),
            Action::Stage => self.open_stage(),
            Action::Filter => match self.applied_filter().map(|filter| InputLine::new(filter.clone())) {
                Some(filter) => (self.filter, self.input) = (filter, Some(InputMode::Filter)),
                None => self.message = Some("this view has no filter".to_owned()),
            },
            Action::CommandLine => {
                self.command_line.clear();
                self.input = Some(InputMode::Command);
            }
            Action::Accept if self.input.take() == Some(InputMode::Command) => {
                let outcome = command_line::run(self.command_line.accept(), &mut self.ui);
                return self.apply(outcome.unwrap_or_else(Outcome::Rejected));
            }
            Action::Accept => self.views[self.ui.page(self.current)].focused(&mut self.ui),
            Action::CancelInput => {
                self.edit(|line| *line = InputLine::default());
                self.input = None;
            }
            Action::PreviousCommand | Action::NextCommand => self.command_line.recall(action == Action::PreviousCommand),
            Action::Complete | Action::PreviousCandidate => self.command_line.complete(&self.ui, action == Action::Complete),
            _ if self.input.is_some() => self.edit(|line| line.edit(action)),
            Action::NextPanel | Action::PreviousPanel if self.help.is_none() => {
                self.move_focus(if action == Action::NextPanel { 1 } else { self.current.panels() - 1 });
            }
            Action::Enlarge => self.ui.enlarged = !self.ui.enlarged,
            // In the Messages view, it closes the open path first.
            Action::Back
                if self.ui.enlarged
                    && self.help.is_none()
                    && (self.current != ViewId::Messages || self.ui.traced.is_none() || self.ui.listening.is_some()) =>
            {
                self.ui.enlarged = false;
            }
            Action::ResetCounters => {
                self.ui.reset_counters();
                self.message = Some("the counters of messages, duplicates, drops and reorgs start from zero".to_owned());
            }
            Action::Copy => self.copy(self.views[self.ui.page(self.current)].selection_text(&self.ui)),
            Action::Columns | Action::Sort | Action::Reverse if !self.shows_diagram() => {
                match self.views[self.ui.page(self.current)].table(&self.ui) {
                    Some(table) if action == Action::Sort => {
                        table.sort_by_next();
                        self.message = table.explanation();
                    }
                    Some(table) if action == Action::Reverse => table.reversed = !table.reversed,
                    Some(table) => self.popup = Some(PopUp::columns(table)),
                    None => self.message = Some("this view has no table with columns to choose".to_owned()),
                }
            }
            Action::Diagram if self.ui.listening.is_some() => {}
            Action::Diagram if self.ui.snapshot.sequence.is_none() => {
                self.message = Some("the diagram shows the messages of custom protocols, and this run has none".to_owned());
            }
            Action::Diagram => (self.ui.lists_relays, self.ui.traced, self.ui.focus) = (self.ui.shows_diagram(), None, 0),
            Action::NextStep => return self.next_slide(),
            Action::PreviousStep => return self.previous_slide(),
            Action::Autoplay => return self.toggle_autoplay(),
            Action::Pause if self.slides.is_in_past() => return self.next_slide(),
            // Stops what is on the screen, not the run, which goes on unseen.
            Action::Pause if self.moments.age().is_some() => return self.perform(Action::Freeze),
            Action::Pause => return Some(UserCommand::TogglePause),
            Action::Step => return Some(UserCommand::Step),
            Action::SeekBack if self.slides.is_in_past() => return self.previous_slide(),
            Action::SeekForward if self.slides.is_in_past() => return self.next_slide(),
            Action::SeekBack | Action::SeekForward if self.ui.snapshot.recording.is_none() => {
                match self.moments.step(action == Action::SeekBack) {
                    Some(snapshot) => self.show(snapshot),
                    None if action == Action::SeekBack => {
                        self.message = Some("this is the oldest moment that is kept".to_owned())
                    }
                    None => self.message = Some("this is the present".to_owned()),
                }
            }
            Action::SeekBack | Action::SeekForward => {
                return self.playback.seek(&self.ui.snapshot, action == Action::SeekForward);
            }
            Action::Faster | Action::Slower | Action::PreviousMark | Action::NextMark => {
                let snapshot = &*self.ui.snapshot;
                let (command, rejection) = match action {
                    Action::Faster => (self.playback.change_speed(snapshot, true), "there is no higher speed"),
                    Action::Slower => (self.playback.change_speed(snapshot, false), "there is no lower speed; P pauses"),
                    Action::PreviousMark => (self.playback.seek_mark(snapshot, false), "no earlier mark"),
                    _ => (self.playback.seek_mark(snapshot, true), "no later mark"),
                };
                return self.apply(command.map_or(Outcome::Rejected(rejection.to_owned()), Outcome::Send));
            }
            Action::Home | Action::End => {
                let last = action == Action::End;
                if let Some(recording) = &self.ui.snapshot.recording {
                    return Some(self.playback.seek_to_end(recording, last));
                }
                return self.perform(if last { Action::Last } else { Action::First });
            }
            _ if let Some(help) = &mut self.help => match row_step(action, self.page_rows) {
                Some(by) => help.scroll.step(by),
                None if action == Action::Back => self.help = None,
                None => {}
            },
            _ if let Some(by) = row_step(action, self.page_rows) => {
                self.selected = NOTICE_SNAPSHOTS;
                self.views[self.ui.page(self.current)].step(&mut self.ui, by);
            }
            _ => {
                let outcome = self.views[self.ui.page(self.current)].perform(action, &mut self.ui);
                return self.apply(outcome);
            }
        }
        None
    }

    /// Opens the short help, goes on to the full one, or closes that.
    fn next_help(&mut self) {
        let can_filter = self.views[self.ui.page(self.current)].filter(&self.ui).is_some();
        self.help = match &self.help {
            None => Some(Help { can_filter, ..Help::default() }),
            Some(help) if !help.is_full => Some(Help { is_full: true, ..Help::default() }),
            Some(_) => None,
        };
    }

    /// Moves the focus in steps of `by` panels, to the first one that this run has.
    fn move_focus(&mut self, by: Panel) {
        let view = &mut self.views[self.ui.page(self.current)];
        let count = self.current.panels();
        let mut panels = (1..=count).map(|steps| (self.ui.focus + steps * by) % count);
        self.ui.focus = panels.find(|panel| view.has_panel(&self.ui, *panel)).unwrap_or(0);
        view.focused(&mut self.ui);
    }

    /// The panel with the focus can lose what it shows.
    fn keep_focus_visible(&mut self) {
        if !self.views[self.ui.page(self.current)].has_panel(&self.ui, self.ui.focus) {
            self.move_focus(1);
        }
    }

    fn copy(&mut self, text: Option<String>) {
        self.copied = text.filter(|text| !text.is_empty());
        self.message = Some(match &self.copied {
            Some(text) if text.lines().count() > 1 => format!("copied {} lines", text.lines().count()),
            Some(text) => format!("copied {text}"),
            None => "nothing is selected".to_owned(),
        });
    }

    fn apply(&mut self, outcome: Outcome) -> Option<UserCommand> {
        match outcome {
            Outcome::Nothing => {}
            Outcome::Open(view) => self.open(view, true),
            Outcome::Back => match self.views[self.ui.page(self.current)].filter(&self.ui).filter(|filter| !filter.is_empty()) {
                Some(filter) => filter.clear(),
                None if self.ui.focus > 0 => self.ui.focus = 0,
                None => return self.apply(Outcome::Leave),
            },
            Outcome::Leave => match self.history.pop() {
                Some(view) => self.open(view, false),
                None if self.ui.snapshot.stage.is_some() => self.open_stage(),
                None => {}
            },
            Outcome::Perform(action) => return self.perform(action),
            Outcome::Send(command) => return Some(command),
            Outcome::Prompt(popup) => self.popup = Some(popup),
            Outcome::Rejected(reason) => self.message = Some(reason),
        }
        None
    }

    fn open(&mut self, view: ViewId, remember: bool) {
        self.help = None;
        self.close_input();
        let was_on_stage = self.ui.stage().is_some();
        self.ui.has_left_stage |= was_on_stage;
        if !view.applies_to(&self.ui.snapshot) && view != self.current {
            self.message = Some(format!("the {} view is only for a cluster", view.name()));
            return;
        }
        // The messages on a link are only opened from other views.
        if self.current == ViewId::Messages && self.ui.listening.take().is_some() {
            self.ui.focus = 0;
        }
        if view == self.current {
            return;
        }
        if remember && !was_on_stage {
            if self.history.len() == MAX_HISTORY {
                self.history.remove(0);
            }
            self.history.push(self.current);
        }
        self.focus[self.current as usize] = self.ui.focus;
        self.current = view;
        self.ui.focus = self.focus[view as usize];
        self.ui.enlarged = false;
        // The other views show all nodes until the user asks for one.
        self.ui.one_node = matches!(view, ViewId::Node | ViewId::Peers);
        self.views[self.ui.page(view)].opened(&mut self.ui);
    }
}

#[cfg(test)]
mod tests;
