//! What a screen reader announces.

use super::App;
use crate::canvas::line_writer::LineWriter;
use crate::state::location::Overlay;
use crate::view_id::ViewId;
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use ratatui::widgets::{Clear, Widget as _};
use rumormill_scenario::state::model::{ProblemKind, Severity};

/// The screen reader's state: where the last frame drew its parts, and what was last announced.
#[derive(Default)]
pub(super) struct Announced {
    /// The screen area of the selected row.
    pub selection: Option<Rect>,
    /// The screen area of the page below the tabs.
    pub page: Rect,
    /// The screen area of the line for messages and explanations.
    pub messages: Rect,
    /// Text equivalents of what the page draws as pictures, each with its screen area.
    pub transcript: Vec<(Rect, String)>,
    view: Option<ViewId>,
    /// The status text (without numbers) and the kind of the worst problem at the last
    /// announcement, used to detect changes.
    topic: Option<(String, Option<ProblemKind>)>,
    is_asking: bool,
}

impl App {
    /// Returns the text for a screen reader after the dashboard was drawn into `buf`: a new status
    /// or problem and, after a key press, what the key opened or selected. Empty if there is
    /// nothing new.
    pub fn announcement(&mut self, buf: &Buffer, after_key: bool) -> String {
        let buf = &self.transcribe(buf);
        let mut parts = Vec::new();
        if after_key {
            parts = self.announce_key_result(buf);
            self.announced.is_asking = self.popup.is_some();
        }
        parts.extend(self.announce_new_status());

        parts.retain(|part| !part.is_empty());
        parts.join(". ")
    }

    /// Returns the texts that say what a key press has opened or selected.
    fn announce_key_result(&mut self, buf: &Buffer) -> Vec<String> {
        let last = &mut self.announced;
        if let Some(popup) = &self.popup {
            let mut parts = vec![popup.line()];
            let has_just_opened = !last.is_asking;
            if has_just_opened {
                parts.push(popup.help.to_owned());
                parts.extend(popup.warnings.iter().cloned());
            }
            return parts;
        }
        if self.ui.location.shows(Overlay::Help) {
            return vec![plain_text(buf, last.page)];
        }
        if self.ui.stage().is_some() {
            // Read the whole stage once, on coming from a view, and after that only its messages.
            let comes_from_view = last.view.take().is_some();
            return vec![plain_text(buf, if comes_from_view { last.page } else { last.messages })];
        }

        let mut parts = Vec::new();
        let view = self.ui.view();
        if last.view != Some(view) {
            parts.push(view.name().to_owned());
        }
        last.view = Some(view);
        parts.extend(last.selection.map(|row| plain_text(buf, row)));
        parts.push(plain_text(buf, last.messages));
        parts
    }

    /// Returns the status and the worst problem, if either has changed since the last announcement.
    fn announce_new_status(&mut self) -> Vec<String> {
        let assessment = &self.ui.snapshot.assessment;
        let status = assessment.status();
        let problem = assessment.problems().first().map(|group| &group.problem);
        let problem = problem.filter(|problem| problem.severity > Severity::Notice);

        // Ignore the numbers in the status, which change with each block.
        let is_in_number = |character: char| character.is_ascii_digit() || character == ',';
        let words = status.text.replace(is_in_number, "");
        let topic = (words, problem.map(|problem| problem.kind.clone()));
        let has_changed = self.announced.topic.as_ref().is_some_and(|before| *before != topic);
        self.announced.topic = Some(topic);
        if !has_changed {
            return Vec::new();
        }

        let mut parts = vec![status.text.clone()];
        parts.extend(problem.map(|problem| problem.text.clone()));
        parts
    }

    /// Returns the screen that the dashboard was last drawn into, as text. That includes the large
    /// digits of a stage.
    pub fn text(&self, buf: &Buffer) -> String {
        plain_text(&self.transcribe(buf), buf.area)
    }

    fn transcribe(&self, buf: &Buffer) -> Buffer {
        let mut copy = buf.clone();
        for (area, text) in &self.announced.transcript {
            Clear.render(area.intersection(buf.area), &mut copy);
            LineWriter::new(&mut copy, *area, &self.glyphs).put(text, Style::new());
        }
        copy
    }
}

/// Returns the text in an area of the screen, without frames, curves and bars.
pub(crate) fn plain_text(buf: &Buffer, area: Rect) -> String {
    let area = area.intersection(buf.area);
    let is_drawing = |symbol: &str| {
        symbol.chars().all(|part| matches!(part, '\u{2500}'..='\u{25ff}' | '\u{2800}'..='\u{28ff}'))
    };
    let row = |y| {
        let symbols = (area.left()..area.right()).map(|x| buf[(x, y)].symbol());
        let text: String =
            symbols.map(|symbol| if is_drawing(symbol) { " " } else { symbol }).collect();
        // Collapse each gap between columns to two spaces, which keeps the columns apart.
        text.split("  ")
            .map(str::trim)
            .filter(|column| !column.is_empty())
            .collect::<Vec<_>>()
            .join("  ")
    };
    (area.top()..area.bottom())
        .map(row)
        .filter(|row| !row.is_empty())
        .collect::<Vec<_>>()
        .join("\n")
}
