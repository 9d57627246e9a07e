//! The text that the user types: a command or a filter in the last line, or the rumors of a single
//! node.
//!
//! A command takes effect when it is accepted. A filter follows each key, so cancelling it applies
//! the empty text. The line for rumors stays open after each one.

use super::pages::Pages;
use crate::input::command_line::{self, CommandLine};
use crate::input::followup::Followup;
use crate::input::rumor::RumorLine;
use crate::keys::{Action, InputMode};
use crate::panels::frame::footer;
use crate::state::input_line::InputLine;
use crate::state::{RenderContext, UiState};
use crate::views::node;
use ratatui::layout::Rect;
use rumormill_scenario::state::control::Answer;

enum Text {
    /// A `:` command is being typed. Its text is in [`Typing::command_line`].
    Command,
    Filter(InputLine),
    Rumor(RumorLine),
}

#[derive(Default)]
pub(crate) struct Typing {
    text: Option<Text>,
    /// The `:` command line, which keeps its history between commands.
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
            Text::Rumor(_) => InputMode::Rumor,
        })
    }

    /// Returns the name and the line of the open text input.
    pub(crate) fn line(&self) -> Option<(&'static str, &InputLine)> {
        Some(match self.text.as_ref()? {
            Text::Command => ("command", self.command_line.line()),
            Text::Filter(line) => ("filter", line),
            Text::Rumor(rumor) => ("rumor", &rumor.line),
        })
    }

    /// Opens the input line for rumors in the Node view, which must already be open. Clears the
    /// panel's filter, which would hide them.
    pub(crate) fn open_rumor_line(&mut self, pages: &mut Pages, ui: &mut UiState) {
        ui.set_focus(node::RELAYS);
        if let Some(filter) = pages.filter(ui) {
            filter.clear();
        }
        self.text = Some(Text::Rumor(RumorLine::default()));
    }

    /// Returns the rumor that the user is typing, if any, for its panel to draw.
    pub(crate) const fn rumor_line(&self) -> Option<&InputLine> {
        match &self.text {
            Some(Text::Rumor(rumor)) => Some(&rumor.line),
            _ => None,
        }
    }

    pub(crate) fn on_answer(&mut self, answer: &Answer) {
        if let Some(Text::Rumor(rumor)) = &mut self.text {
            rumor.on_answer(answer);
        }
    }

    pub(crate) fn perform(
        &mut self,
        action: Action,
        pages: &mut Pages,
        ui: &mut UiState,
    ) -> Followup {
        match action {
            Action::CommandLine => {
                self.command_line.clear();
                self.text = Some(Text::Command);
            }
            Action::Filter => {
                let Some(filter) = pages.filter(ui) else {
                    return Followup::rejected("this view has no filter");
                };
                self.text = Some(Text::Filter(InputLine::new(filter.clone())));
            }
            Action::Accept => return self.accept(pages, ui),
            Action::CancelInput => {
                self.edit(pages, ui, &mut |line| *line = InputLine::default());
                self.close();
            }
            Action::PreviousCommand | Action::NextCommand => {
                self.command_line.recall(action == Action::PreviousCommand)
            }
            Action::Complete | Action::PreviousCandidate => {
                self.command_line.complete(ui, action == Action::Complete)
            }
            _ => self.edit(pages, ui, &mut |line| line.edit(action)),
        }
        Followup::Nothing
    }

    /// Inserts a text at the cursor of the open input, or rejects all of it if it is too long.
    pub(crate) fn insert(&mut self, text: &str, pages: &mut Pages, ui: &UiState) -> Followup {
        let mut fits = true;
        self.edit(pages, ui, &mut |line| fits = line.insert(text));
        if fits { Followup::Nothing } else { Followup::too_long() }
    }

    fn edit(&mut self, pages: &mut Pages, ui: &UiState, change: &mut dyn FnMut(&mut InputLine)) {
        match &mut self.text {
            Some(Text::Command) => self.command_line.edit(change),
            Some(Text::Filter(line)) => {
                change(line);
                if let Some(filter) = pages.filter(ui) {
                    line.text().clone_into(filter);
                }
            }
            Some(Text::Rumor(rumor)) => change(&mut rumor.line),
            None => {}
        }
    }

    fn accept(&mut self, pages: &mut Pages, ui: &mut UiState) -> Followup {
        let followup = match &mut self.text {
            Some(Text::Rumor(rumor)) => return rumor.send(ui.node),
            Some(Text::Command) => {
                command_line::run(self.command_line.accept(), ui).unwrap_or_else(Followup::Rejected)
            }
            Some(Text::Filter(_)) => {
                pages.view(ui).focused(ui);
                Followup::Nothing
            }
            None => Followup::Nothing,
        };
        self.close();
        followup
    }

    /// Closes the text input. A filter stays in effect.
    pub(crate) fn close(&mut self) {
        self.text = None;
    }

    /// Draws the open text input in the last line, and a command's completions over the page.
    pub(crate) fn draw(
        &self,
        ctx: &mut RenderContext<'_>,
        last_line: Rect,
        page: Rect,
        mode: InputMode,
    ) {
        match &self.text {
            Some(Text::Command) => {
                footer::input(ctx, last_line, ":", self.command_line.line(), mode);
                self.command_line.draw(ctx, page);
            }
            Some(Text::Filter(line)) => footer::input(ctx, last_line, "/", line, mode),
            Some(Text::Rumor(_)) => footer::keys(ctx, last_line, mode, None),
            None => {}
        }
    }
}
