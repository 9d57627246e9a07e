//! The text that the user types into the last line: a command, a filter, or an amount for a copy of blocks.
//!
//! A command takes effect when it is accepted. The other two follow each key, so cancelling them applies the empty text.

use super::pages::Pages;
use crate::input::command_line::{self, CommandLine};
use crate::input::outcome::Outcome;
use crate::keys::{Action, InputMode};
use crate::panels::footer;
use crate::state::input_line::{InputLine, MAX_TEXT};
use crate::state::{RenderContext, UiState};
use ratatui::layout::Rect;
use rumormill_scenario::values::parse_coins;

enum Text {
    /// Its line is in [`Typing::command_line`].
    Command,
    Filter(InputLine),
    Amount {
        line: InputLine,
        /// What the payment has while the line is no amount.
        previous: u64,
    },
}

#[derive(Default)]
pub(crate) struct Typing {
    text: Option<Text>,
    /// It keeps its history between commands.
    pub command_line: CommandLine,
}

impl Typing {
    pub(crate) const fn is_active(&self) -> bool {
        self.text.is_some()
    }

    pub(crate) fn mode(&self) -> Option<InputMode> {
        Some(match self.text.as_ref()? {
            Text::Command => InputMode::Command,
            Text::Filter(_) => InputMode::Filter,
            Text::Amount { .. } => InputMode::Amount,
        })
    }

    pub(crate) fn perform(&mut self, action: Action, pages: &mut Pages, ui: &mut UiState) -> Outcome {
        match action {
            Action::CommandLine => {
                self.command_line.clear();
                self.text = Some(Text::Command);
            }
            Action::Filter => {
                let Some(filter) = pages.filter(ui) else { return Outcome::rejected("this view has no filter") };
                self.text = Some(Text::Filter(InputLine::new(filter.clone())));
            }
            Action::Accept => return self.accept(pages, ui),
            Action::CancelInput => {
                self.edit(pages, ui, &mut |line| *line = InputLine::default());
                self.close(ui);
            }
            Action::PreviousCommand | Action::NextCommand => self.command_line.recall(action == Action::PreviousCommand),
            Action::Complete | Action::PreviousCandidate => self.command_line.complete(ui, action == Action::Complete),
            _ => self.edit(pages, ui, &mut |line| line.edit(action)),
        }
        Outcome::Nothing
    }

    pub(super) fn ask_for_amount(&mut self, previous: u64) {
        self.text = Some(Text::Amount { line: InputLine::default(), previous });
    }

    /// Inserts all of a text, or says why it inserts nothing.
    pub(crate) fn insert(&mut self, text: &str, pages: &mut Pages, ui: &mut UiState) -> Outcome {
        let mut fits = true;
        self.edit(pages, ui, &mut |line| fits = line.insert(text));
        if fits { Outcome::Nothing } else { too_long() }
    }

    fn edit(&mut self, pages: &mut Pages, ui: &mut UiState, change: &mut dyn FnMut(&mut InputLine)) {
        match &mut self.text {
            Some(Text::Command) => self.command_line.edit(change),
            Some(Text::Filter(line)) => {
                change(line);
                if let Some(filter) = pages.filter(ui) {
                    line.text().clone_into(filter);
                }
            }
            Some(Text::Amount { line, previous }) => {
                change(line);
                if let Some(copy) = ui.shown_copy_mut() {
                    copy.set_amount(amount_in(line).unwrap_or(*previous));
                }
            }
            None => {}
        }
    }

    fn accept(&mut self, pages: &mut Pages, ui: &mut UiState) -> Outcome {
        let outcome = match &self.text {
            Some(Text::Command) => command_line::run(self.command_line.accept(), ui).unwrap_or_else(Outcome::Rejected),
            Some(Text::Filter(_)) => {
                pages.view(ui).focused(ui);
                Outcome::Nothing
            }
            Some(Text::Amount { line, .. }) if !line.text().is_empty() && amount_in(line).is_none() => {
                return Outcome::rejected("write an amount such as 900 or 2.50");
            }
            Some(Text::Amount { .. }) | None => Outcome::Nothing,
        };
        self.close(ui);
        outcome
    }

    /// Leaves the input. A filter and an amount stay as they are.
    pub(crate) fn close(&mut self, ui: &mut UiState) {
        self.text = None;
        if let Some(copy) = &mut ui.copy {
            copy.is_editing = false;
        }
    }

    /// Draws the text into the last line, and the candidates for a command over the page.
    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, last_line: Rect, page: Rect, mode: InputMode) {
        match &self.text {
            Some(Text::Command) => {
                footer::input(ctx, last_line, ":", self.command_line.line(), mode);
                self.command_line.draw(ctx, page);
            }
            Some(Text::Filter(line)) => footer::input(ctx, last_line, "/", line, mode),
            Some(Text::Amount { line, .. }) => footer::input(ctx, last_line, "new amount: ", line, mode),
            None => {}
        }
    }
}

pub(super) fn too_long() -> Outcome {
    Outcome::Rejected(format!("too long, so nothing was added: a line holds {MAX_TEXT} characters"))
}

/// A point at the end is the beginning of the decimals.
fn amount_in(line: &InputLine) -> Option<u64> {
    parse_coins(line.text().trim().trim_end_matches('.')).ok()
}
