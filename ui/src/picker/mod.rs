//! The picker: the built-in presets and the lessons in their groups, from which the user chooses
//! what to run next.
//!
//! This file has its state and its keys. `draw` fills the screen with it, and `preview` describes
//! the selected entry.

mod draw;
mod preview;

use crate::input::followup::Followup;
use crate::keys::{Action, InputMode};
use crate::state::UiState;
use crate::state::input_line::InputLine;
use crate::widgets::list::{Scroll, row_step};
use preview::Preview;
use rumormill_scenario::preset::gallery::{self, Choice, GallerySection};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};

/// How many entries the Page Up and Page Down keys move the selection by.
const PAGE: u16 = 10;

pub(crate) struct Picker {
    /// The groups of presets and lessons, with only the entries that match the search.
    groups: Vec<GallerySection>,
    /// The highlighted preset or lesson, or `None` if nothing matches the search.
    selected: Option<Choice>,
    search: InputLine,
    is_searching: bool,
    /// Whether the user has started the selected preset or lesson.
    has_started: bool,
    scroll: Scroll,
    /// The cached preview of the entry that was drawn last. Reading a preset takes too long to do
    /// it for each frame.
    preview: Option<Preview>,
}

impl Picker {
    /// Creates the preset picker. The demo or lesson that follows the current one is preselected,
    /// so that starting it takes a single key.
    pub(crate) fn new(ui: &UiState) -> Self {
        let sequel = ui.snapshot.stage.as_ref().and_then(|stage| stage.sequel.as_ref()?.choice());
        let mut picker = Self {
            groups: Vec::new(),
            selected: sequel,
            search: InputLine::default(),
            is_searching: false,
            has_started: false,
            scroll: Scroll::default(),
            preview: None,
        };
        picker.apply_search();
        picker
    }

    pub(crate) const fn mode(&self) -> InputMode {
        if self.is_searching { InputMode::Filter } else { InputMode::Picker }
    }

    /// Returns the preset or lesson that the user has started, if any.
    pub(crate) const fn choice(&self) -> Option<Choice> {
        if self.has_started { self.selected } else { None }
    }

    /// Handles a key's action in the picker. Returns [`Followup::Back`] if the picker should be
    /// closed.
    pub(crate) fn perform(&mut self, action: Action) -> Followup {
        if let Some(rows) = row_step(action, PAGE) {
            self.step(rows);
            return Followup::Nothing;
        }

        match action {
            Action::Quit => return Followup::Send(HostCommand::Playback(PlaybackRequest::Quit)),
            Action::Back | Action::Presets if self.search.text().is_empty() => {
                return Followup::Back;
            }
            Action::Back | Action::Presets | Action::CancelInput => {
                self.search = InputLine::default();
                self.is_searching = false;
            }
            Action::Enter => self.has_started = self.selected.is_some(),
            Action::Home => self.select(0),
            Action::End => self.select(usize::MAX),
            Action::Filter => self.is_searching = true,
            Action::Accept => self.is_searching = false,
            _ => self.search.edit(action),
        }
        self.apply_search();
        Followup::Nothing
    }

    pub(crate) fn insert(&mut self, text: &str) {
        if self.is_searching && self.search.insert(text) {
            self.apply_search();
        }
    }

    /// Selects the listed entry at this position, or the last one if there are fewer.
    pub(crate) fn select(&mut self, position: usize) {
        self.selected = self.choices().take(position.saturating_add(1)).last();
    }

    fn step(&mut self, rows: isize) {
        let position = self.choices().position(|choice| Some(choice) == self.selected).unwrap_or(0);
        self.select(position.saturating_add_signed(rows));
    }

    fn choices(&self) -> impl Iterator<Item = Choice> {
        self.groups.iter().flat_map(|group| group.choices.iter().copied())
    }

    fn apply_search(&mut self) {
        let words = self.search.text().to_lowercase();
        self.groups = gallery::groups();
        for GallerySection { title, choices, .. } in &mut self.groups {
            choices.retain(|choice| is_match(*choice, title, &words));
        }
        self.groups.retain(|group| !group.choices.is_empty());

        // An entry whose whole name has been typed is selected, even if another one's summary has
        // that word. Otherwise the selection stays if it still matches.
        let named = self.choices().find(|choice| self.is_searching && choice.name() == words);
        let kept = self.choices().find(|choice| Some(*choice) == self.selected);
        self.selected = named.or(kept).or_else(|| self.choices().next());
    }
}

/// Returns whether a preset or lesson matches all search `words`, which must be in lower case.
fn is_match(choice: Choice, group: &str, words: &str) -> bool {
    let title = choice.title().unwrap_or_default();
    let text =
        format!("{group} {} {title} {}", choice.name(), choice.summary().unwrap_or_default())
            .to_lowercase();
    words.split_whitespace().all(|word| text.contains(word))
}
