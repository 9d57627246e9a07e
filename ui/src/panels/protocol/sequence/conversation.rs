//! The diagram of the messages between a node and one peer.

use super::{Diagram, frame};
use crate::canvas::layout;
use crate::canvas::line_writer::wrap;
use crate::input::popup::PopUp;
use crate::state::RenderContext;
use crate::state::observed_link::ObservedLink;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{
    Conversation, ConversationFilter, Glossary, Sequence, SequenceRow, Snapshot,
};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The minimum width at which the selected message is explained beside the diagram.
pub(crate) const ROOM_FOR_SIDE: u16 = 110;
/// The width of the explanation of the selected message beside the diagram.
pub(crate) const SIDE: u16 = 44;
/// The height of the panel below the diagram that explains a message's purpose, including its
/// title.
pub(crate) const PURPOSE_ROWS: u16 = 3;

/// A cached sequence diagram, with the conversation and the filter that it was built from.
#[derive(Clone)]
struct Built {
    conversation: Arc<Conversation>,
    filter: ConversationFilter,
    sequence: Arc<Sequence>,
}

#[derive(Clone)]
pub(crate) struct ConversationDiagram {
    pub diagram: Diagram,
    /// The numbers of the diagram's rows that the user has expanded. Each such row stands for a
    /// series of repeated messages.
    unfolded: BTreeSet<u64>,
    built: Option<Built>,
}

impl Default for ConversationDiagram {
    fn default() -> Self {
        let mut rows = Self::with_discovery();
        rows.diagram.choice.hide_discovery();
        rows
    }
}

impl ConversationDiagram {
    pub(crate) fn with_discovery() -> Self {
        let mut diagram = Diagram::default();
        diagram.choice.hide_pings();
        Self { diagram, unfolded: BTreeSet::new(), built: None }
    }

    /// Returns the pop-up for choosing which kinds of messages to show.
    pub(crate) fn ask(&self) -> PopUp {
        let lines = self.built.iter().flat_map(|built| &built.conversation.lines);
        let kinds = lines.filter(|line| line.frame().is_some()).map(|line| line.counted_as());
        self.diagram.choice.ask_about_link(kinds.collect())
    }

    /// Returns the diagram of a link's messages, rebuilding it if they or the filter changed.
    /// Returns `None` until the node has answered.
    pub(crate) fn update(
        &mut self,
        snapshot: &Snapshot,
        link: &ObservedLink,
    ) -> Option<Arc<Sequence>> {
        let Some(conversation) = link.conversation(snapshot) else {
            self.built = None;
            return None;
        };

        let filter = ConversationFilter {
            hidden_kinds: self.diagram.choice.hidden_on_link(),
            unfolds_all: self.diagram.choice.shows_repeats,
            unfolded: self.unfolded.clone(),
        };
        let is_current = |built: &Built| {
            Arc::ptr_eq(&built.conversation, conversation) && built.filter == filter
        };
        if !self.built.as_ref().is_some_and(is_current) {
            let glossary = Glossary::new(conversation, snapshot);
            let sequence = Arc::new(conversation.sequence(
                &glossary,
                link.ends(snapshot, conversation),
                &filter,
            ));
            self.built = Some(Built { conversation: Arc::clone(conversation), filter, sequence });
        }
        self.built.as_ref().map(|built| Arc::clone(&built.sequence))
    }

    /// Returns the diagram's rows as of the last [`update`](Self::update).
    pub(crate) fn sequence(&self) -> Option<&Sequence> {
        self.built.as_ref().map(|built| &*built.sequence)
    }

    pub(crate) fn selected(&self) -> Option<&SequenceRow> {
        self.diagram.selected(self.sequence()).map(|(sequence, position)| &*sequence.rows[position])
    }

    /// Expands the selected run of repeated messages into a row for each. Returns false if the
    /// selected row is not such a run.
    pub(crate) fn unfold(&mut self) -> bool {
        let Some(row) = self.selected() else { return false };
        let is_run = row.entry.message().is_some_and(|message| message.frames.len() > 1);
        if !is_run {
            return false;
        }
        let number = row.number;
        self.unfolded.insert(number)
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect, link: &ObservedLink) {
        let sequence = self.update(ctx.snapshot, link);
        let error = self.built.as_ref().and_then(|built| built.conversation.error.clone());
        let title = match sequence.as_ref().and_then(|sequence| sequence.ends.as_ref()) {
            Some([node, peer]) if !ctx.ui.viewpoint().is_single() => {
                format!("Messages between {node} and {peer}")
            }
            _ => format!("Messages with {}", link.name),
        };

        match sequence.filter(|sequence| !sequence.rows.is_empty()) {
            Some(sequence) => self.diagram.draw_rows(ctx, area, &sequence, &title, error),
            None => {
                let inside = ctx.frame(area, &title, "");
                let reason = error.unwrap_or_else(|| self.why_empty(ctx.snapshot).to_owned());
                for (row, line) in wrap(&reason, usize::from(inside.width).saturating_sub(2))
                    .into_iter()
                    .enumerate()
                {
                    ctx.placeholder(layout::row(inside, row), line);
                }
            }
        }
    }

    fn why_empty(&self, snapshot: &Snapshot) -> &'static str {
        match &self.built {
            Some(built) if built.conversation.is_on_stage => "they have not met yet",
            Some(_) => "none are kept: the two have had no connection lately",
            None if snapshot.recording.is_some() => {
                "a recording has only the messages on the links that its preset's stage shows"
            }
            None => "asking the node",
        }
    }

    /// Draws the panel with the decoded fields, or with the raw bytes, of a row's captured message.
    pub(crate) fn draw_row(
        &self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        row: Option<&SequenceRow>,
        part: frame::Part<'_>,
    ) {
        let glossary =
            self.built.as_ref().map(|built| Glossary::new(&built.conversation, ctx.snapshot));
        frame::draw(ctx, area, glossary.as_ref().zip(row), part);
    }
}
