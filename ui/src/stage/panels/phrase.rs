//! A line of styled text, in which the words that a slide's note mentions are highlighted.

use crate::canvas::line_writer::width;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::MentionTarget;

struct Part {
    text: String,
    style: Style,
    subject: Option<MentionTarget>,
}

#[derive(Default)]
pub(super) struct Phrase(Vec<Part>);

impl Phrase {
    pub(super) fn new(text: &str, style: Style) -> Self {
        Self::default().text(text, style)
    }

    pub(super) fn text(self, text: &str, style: Style) -> Self {
        self.subject(text, None, style)
    }

    /// Appends a number with its unit or noun, which is highlighted if the slide's note has the
    /// same words.
    pub(super) fn value(self, text: &str, style: Style) -> Self {
        self.subject(text, Some(MentionTarget::Value(text.to_owned())), style)
    }

    pub(super) fn subject(
        mut self,
        text: &str,
        subject: Option<MentionTarget>,
        style: Style,
    ) -> Self {
        self.0.push(Part { text: text.to_owned(), style, subject });
        self
    }

    pub(super) fn width(&self) -> u16 {
        let columns: usize = self.0.iter().map(|part| width(&part.text)).sum();
        u16::try_from(columns).unwrap_or(u16::MAX)
    }

    /// Draws the phrase, and highlights the parts that the slide's note mentions. A part that is
    /// cut off doesn't count as shown.
    pub(super) fn draw(&self, ctx: &mut RenderContext<'_>, row: Rect) {
        let mut used = 0;
        for part in &self.0 {
            let end = used + width(&part.text);
            let style = match &part.subject {
                Some(subject) if row.height > 0 && end <= row.width.into() => {
                    ctx.spot(subject, part.style)
                }
                _ => part.style,
            };
            ctx.line(row).skip(used).put(&part.text, style);
            used = end;
        }
    }
}
