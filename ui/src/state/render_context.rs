//! The context that every panel draws with: the state, the theme and the buffer, the click targets
//! that it registers, and helpers for names and selections.

use super::UiState;
use super::input_line::InputLine;
use super::poster::Poster;
use super::spotlight::Spotlight;
use crate::canvas::layout;
use crate::canvas::line_writer::{LineWriter, fit_address, width};
use crate::keys::{Action, KeyMap};
use crate::style::glyphs::Glyphs;
use crate::style::theme::{Theme, Tint};
use crate::view_id::{Panel, ViewId};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{NodeSnapshot, Severity, Snapshot, Viewpoint};
use rumormill_scenario::values::format;
use std::borrow::Cow;

/// The target of a mouse event: what is under the pointer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hit {
    /// The tab of a view.
    Tab(ViewId),
    /// The node with this index.
    Node(u32),
    /// The link from one node to another.
    Link(u32, u32),
    /// The row at this position in a panel's list.
    Row(usize),
    /// The header of the column at this position in a panel's table.
    Column(usize),
    /// The panel with this number in its view.
    Panel(Panel),
    /// The field at this position in the pop-up.
    Field(usize),
    /// The problem at this position in the list of problems.
    Problem(usize),
    /// An entry of the menu.
    Entry(Action),
    /// Any part of the menu that is not an entry.
    Menu,
    /// A key hint, which triggers its action when clicked.
    Action(Action),
}

/// The screen areas of a panel's frame, its title and its note.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DrawnFrame {
    pub area: Rect,
    pub has_bottom: bool,
    pub title: Rect,
    pub note: Rect,
}

/// Everything that a panel needs to draw itself.
pub(crate) struct RenderContext<'a> {
    pub ui: &'a UiState,
    pub snapshot: &'a Snapshot,
    pub theme: &'a Theme,
    pub keys: &'a KeyMap,
    pub glyphs: &'a Glyphs,
    /// Areas that react to the mouse; later ones are on top.
    pub hits: &'a mut Vec<(Rect, Hit)>,
    /// Text equivalents of what is drawn as pictures, for screen readers, each with its area.
    pub transcript: &'a mut Vec<(Rect, String)>,
    /// Whether the panel being drawn has the focus.
    pub active: bool,
    /// Whether the user has opened an overlay over the view.
    pub is_covered: bool,
    /// The height in rows of the focused panel, which is the distance for paging.
    pub page_rows: u16,
    /// The screen area of the selected row without its pointer, for screen readers.
    pub selection: Option<Rect>,
    /// The cell of the cursor in the text field that was drawn last, which is the topmost one.
    /// Empty without a field.
    pub cursor: Rect,
    /// The rumor that the user of a single node is typing.
    pub rumor_line: Option<&'a InputLine>,
    /// The frame of the panel that is being drawn.
    pub last_frame: DrawnFrame,
    pub spotlight: Spotlight<'a>,
    /// The settings for drawing the network for an audience, as a stage does. `None` in the
    /// ordinary views.
    pub poster: Option<Poster<'a>>,
    pub buf: &'a mut Buffer,
}

impl RenderContext<'_> {
    /// Returns a writer for the first row of `area`.
    pub(crate) fn line(&mut self, area: Rect) -> LineWriter<'_> {
        LineWriter::new(self.buf, area, self.glyphs)
    }

    pub(crate) fn hit(&mut self, area: Rect, hit: Hit) {
        if !area.is_empty() {
            self.hits.push((area, hit));
        }
    }

    /// Highlights a small selected item, such as a cell or a name, with the cursor's style.
    pub(crate) fn highlight(&mut self, area: Rect) {
        self.buf.set_style(area.intersection(self.buf.area), self.theme.cursor);
    }

    /// Applies the style of the selected row.
    pub(crate) fn highlight_row(&mut self, row: Rect) {
        self.buf.set_style(row.intersection(self.buf.area), self.theme.selection);
    }

    /// Marks the row of a list if it is selected, and makes it react to clicks.
    pub(crate) fn finish_row(&mut self, row: Rect, selected: bool, hit: Hit) {
        if selected {
            let pointer = self.glyphs.pointer;
            let style = self.theme.accent;
            self.line(row).put(pointer, style);
            self.highlight_row(row);
            self.selection.get_or_insert(layout::left(row, 1).1);
        }
        self.hit(row, hit);
    }

    /// Returns the label of an action's first key, if it works on the open screen.
    pub(crate) fn key_label(&self, action: Action) -> Option<String> {
        self.keys.label_in(action, self.ui.screen_mode(), self.ui.key_context(), self.glyphs.set)
    }

    /// Returns a hint such as `Esc goes back` with the user's key for the action, or `None` if the
    /// action has no key on the open screen.
    pub(crate) fn hint(&self, action: Action, effect: &str) -> Option<String> {
        Some(format!("{} {effect}", self.key_label(action)?))
    }

    /// Returns a hint for two opposite actions, such as `↑↓ scroll`.
    pub(crate) fn hint_for_pair(&self, [one, other]: [Action; 2], effect: &str) -> Option<String> {
        let between = self.glyphs.set.choose("", "/");
        Some(format!("{}{between}{}", self.key_label(one)?, self.hint(other, effect)?))
    }

    /// Returns the text for a list that its filter has emptied.
    pub(crate) fn no_match(&self) -> String {
        match self.hint(Action::Back, "clears the filter") {
            Some(hint) => format!("no match; {hint}"),
            None => "no match".to_owned(),
        }
    }

    /// Returns the number of nodes that tables reserve rows for. A cluster starts with at least one
    /// spare row, and the reservation grows in steps once that is used up.
    pub(crate) fn expected_nodes(&self) -> usize {
        let snapshot = self.snapshot;
        let room = self.ui.node_room.rows();
        let is_open =
            self.ui.snapshot.host.abilities.joining || self.ui.viewpoint() == Viewpoint::Class;
        let planned = if is_open { self.ui.planned.max(7) + 1 } else { self.ui.planned + 1 };
        if snapshot.viewpoint().is_watching() || snapshot.nodes.len() > planned {
            room.max(snapshot.nodes.len())
        } else {
            planned
        }
    }

    /// Returns the width of this run's timestamps when shown in whole seconds.
    pub(crate) fn time_columns(&self) -> usize {
        self.ui.time(self.snapshot.clock.elapsed).len().max("12:05".len())
    }

    /// Returns whether this is a single node's dashboard and `name` is that node's name.
    pub(crate) fn is_own(&self, name: &str) -> bool {
        self.ui.tints.get(name) == Tint::Own
    }

    /// Returns the color of a node or a peer.
    pub(crate) fn name_style(&self, name: &str) -> Style {
        self.theme.tint(self.ui.tints.get(name))
    }

    /// Returns the display name of a node or a peer, which is `you` for the user's own node, and
    /// its color.
    pub(crate) fn name<'a>(&self, name: &'a str) -> (&'a str, Style) {
        (if self.is_own(name) { "you" } else { name }, self.name_style(name))
    }

    /// Returns the display name and the color of a node or a peer, like [`Self::name`]. An address
    /// that is wider than `columns` is shortened to its end.
    pub(crate) fn short_name<'a>(&self, name: &'a str, columns: usize) -> (Cow<'a, str>, Style) {
        let (name, style) = self.name(name);
        (fit_address(name, columns, self.glyphs.ellipsis), style)
    }

    /// Writes a sentence in which the names of nodes have their colors.
    pub(crate) fn put_with_names(&mut self, area: Rect, text: &str, style: Style) {
        self.line(area).put(text, style);
        let mut rest = layout::row(area, 0);
        for piece in text.split_inclusive(' ') {
            let word = piece.trim_end_matches([' ', ',', ':']);
            if self.ui.tints.get(word) != Tint::Plain {
                let cells = layout::left(rest, width(word) as u16).0;
                self.buf.set_style(cells.intersection(self.buf.area), self.name_style(word));
            }
            rest = layout::left(rest, u16::try_from(width(piece)).unwrap_or(u16::MAX)).1;
        }
    }

    /// Returns a panel's title with its node, as in `Peers of n3`, or just `Peers` for a single
    /// node.
    pub(crate) fn title_of(&self, title: &str, node: &NodeSnapshot) -> String {
        if self.ui.viewpoint().is_single() {
            title.to_owned()
        } else {
            format!("{title} of {}", node.name)
        }
    }

    /// Describes a node's position, as in `node 3 of 8`. Empty for a single node.
    pub(crate) fn node_position(&self, node: &NodeSnapshot) -> String {
        match self.snapshot.nodes.len() {
            1 => String::new(),
            count => {
                let position = self.snapshot.position(node.index).unwrap_or(0) + 1;
                format!(
                    "node {} of {}",
                    format::exact(position as u64),
                    format::exact(count as u64)
                )
            }
        }
    }

    /// Returns the symbol and the style for a severity.
    pub(crate) const fn severity(&self, severity: Severity) -> (&'static str, Style) {
        match severity {
            Severity::Notice => (self.glyphs.notice, self.theme.busy),
            Severity::Warning => (self.glyphs.lagging, self.theme.warn),
            Severity::Critical => (self.glyphs.down, self.theme.bad),
        }
    }
}
