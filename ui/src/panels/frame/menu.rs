//! The menu: what the selected node, link or peer can do. Its entries are those of the table of
//! bindings that work here.

use super::footer::has_use;
use crate::canvas::layout::{self, Size};
use crate::canvas::line_writer::wrap;
use crate::input::{behavior_keys, fault_keys, offers};
use crate::keys::menu::Group;
use crate::keys::{Action, Key, KeyMap};
use crate::state::peer_rows::PeerRow;
use crate::state::{Hit, RenderContext, UiState};
use crate::view_id::ViewId;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use strum::VariantArray;

/// The width of one column of menu entries.
const COLUMN: u16 = 26;
/// The minimum width of the key before a menu entry's label.
const KEY: usize = 3;
/// The menu's minimum width, which the advice below the entries needs.
const MIN_WIDTH: u16 = 56;
/// The number of rows for the advice below the menu's entries.
const ADVICE_ROWS: u16 = 2;
/// The number of the menu's rows that aren't entries: the frame, the advice and the gap above it.
const OTHER_ROWS: u16 = 3 + ADVICE_ROWS;

pub(crate) struct Entry {
    pub action: Action,
    group: Group,
    key: Option<Key>,
    label: String,
    advice: String,
}

/// Returns the menu entries for the open screen and its selection, group by group.
pub(crate) fn entries(keys: &KeyMap, ui: &UiState) -> Vec<Entry> {
    let mode = ui.screen_mode();
    let mut entries = Vec::new();
    for group in Group::VARIANTS {
        for binding in keys.bindings() {
            let Some(entry) = binding.menu.filter(|entry| entry.group == *group) else { continue };
            let action = binding.action;
            if !binding.is_enabled(mode, ui.key_context())
                || !has_use(ui, action)
                || !suits_selection(action, *group, ui)
            {
                continue;
            }

            let key = binding
                .keys
                .iter()
                .copied()
                .find(|key| keys.lookup(*key, mode, ui.key_context()) == Some(action));
            let wording = match entry.opposite {
                Some(opposite) if is_in_effect(action, ui) => opposite,
                _ => entry.wording,
            };
            let mut label = wording.label.to_owned();
            let mut advice = wording.advice.to_owned();
            if action == Action::Undo
                && let Some(next) = ui.next_undo()
            {
                label = format!("Undo {}", next.name);
                advice = format!("Undoes this: {}. {advice}", next.text);
            }
            entries.push(Entry { action, group: *group, key, label, advice });
        }
    }
    entries
}

fn suits_selection(action: Action, group: Group, ui: &UiState) -> bool {
    if !offers::works_now(action, ui) {
        return false;
    }
    if ui.here().link_to.is_some() {
        let is_about_one_link =
            group == Group::Links && !matches!(action, Action::Partition | Action::Mark);
        return is_about_one_link || action == Action::Undo;
    }
    match action {
        Action::ToggleLink => other_marked(ui).is_some(),
        Action::Ban => ui.peer.is_some() && !is_peer_banned(ui),
        Action::Disconnect => is_peer_connected(ui),
        Action::Forget => ui.selected_node().is_some_and(|node| !node.absent_peers.is_empty()),
        _ => true,
    }
}

fn is_peer_connected(ui: &UiState) -> bool {
    ui.selected_node()
        .is_some_and(|node| node.peers.iter().any(|peer| ui.peer.as_ref() == Some(&peer.id)))
}

fn is_peer_banned(ui: &UiState) -> bool {
    ui.selected_node()
        .is_some_and(|node| node.bans.iter().any(|ban| ui.peer.as_ref() == Some(&ban.id)))
}

fn other_marked(ui: &UiState) -> Option<u32> {
    ui.here().marked.iter().copied().find(|node| *node != ui.node)
}

/// Returns whether an action is already in effect, so that choosing it again would undo it.
fn is_in_effect(action: Action, ui: &UiState) -> bool {
    let link_to = ui.here().link_to;
    match action {
        Action::PauseNode => fault_keys::active_pause(ui, ui.node),
        Action::Traffic => ui.snapshot.sends_sample_payments,
        Action::Mark => ui.here().marked.contains(&ui.node),
        Action::NextLink => link_to.is_some(),
        Action::ToggleLink => link_to
            .or(other_marked(ui))
            .is_some_and(|to| ui.snapshot.linked_nodes(ui.node).contains(&to)),
        _ => behavior_keys::is_in_effect(action, ui),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Row {
    Title(Group),
    /// A row with a menu entry, given by its position among all entries.
    Entry(usize),
    Gap,
}

/// Distributes whole groups of menu rows over up to `count` columns, so that the longest column is
/// as short as possible.
fn arrange(groups: &[Vec<Row>], count: usize) -> Vec<Vec<Row>> {
    let mut height = groups.iter().map(Vec::len).max().unwrap_or(0);
    loop {
        let mut columns: Vec<Vec<Row>> = Vec::new();
        for group in groups {
            match columns.last_mut() {
                Some(column) if column.len() + 1 + group.len() <= height => {
                    column.push(Row::Gap);
                    column.extend(group);
                }
                _ => columns.push(group.clone()),
            }
        }
        if columns.len() <= count {
            return columns;
        }
        height += 1;
    }
}

fn height_of(columns: &[Vec<Row>]) -> u16 {
    columns.iter().map(Vec::len).max().unwrap_or(0) as u16
}

/// Returns the menu's area in the lower right corner of the page. On a large screen, it covers at
/// least the right half.
fn menu_area(page: Rect, columns: &[Vec<Row>], size: Size) -> Rect {
    let right_half =
        if size == Size::Full { page.width - layout::share(page.width, 46) } else { 0 };
    let for_entries = columns.len() as u16 * COLUMN + 2;
    let width = for_entries.max(MIN_WIDTH).max(right_half).min(page.width);

    let (_, right) = layout::left(page, page.width - width);
    layout::bottom(right, height_of(columns) + OTHER_ROWS).1
}

/// Arranges the menu's entries in two columns, which leaves the network map in sight. If the page
/// is too low for that, uses as many columns as fit.
fn columns_for(entries: &[Entry], page: Rect) -> Vec<Vec<Row>> {
    let mut groups: Vec<Vec<Row>> = Vec::new();
    for (position, entry) in entries.iter().enumerate() {
        match groups.last_mut() {
            Some(group) if group[0] == Row::Title(entry.group) => group.push(Row::Entry(position)),
            _ => groups.push(vec![Row::Title(entry.group), Row::Entry(position)]),
        }
    }

    let most = usize::from(page.width.saturating_sub(2) / COLUMN).max(1);
    let columns = arrange(&groups, most.min(2));
    if height_of(&columns) + OTHER_ROWS <= page.height { columns } else { arrange(&groups, most) }
}

/// The state of the open menu: its selection and scroll position.
#[derive(Default)]
pub(crate) struct Menu {
    /// The action of the selected menu entry, or `None` for the first entry.
    selected: Option<Action>,
    scroll: Scroll,
    /// The action in each row of each column as last drawn, for moving sideways.
    columns: Vec<Vec<Option<Action>>>,
}

impl Menu {
    pub(crate) fn new(ui: &UiState) -> Self {
        Self { selected: offers::remedy(ui), ..Self::default() }
    }

    fn position(&self, entries: &[Entry]) -> usize {
        entries.iter().position(|entry| Some(entry.action) == self.selected).unwrap_or(0)
    }

    pub(crate) fn selected(&self, entries: &[Entry]) -> Option<Action> {
        entries.get(self.position(entries)).map(|entry| entry.action)
    }

    pub(crate) fn step(&mut self, by: isize, entries: &[Entry]) {
        let position =
            self.position(entries).saturating_add_signed(by).min(entries.len().saturating_sub(1));
        self.selected = entries.get(position).map(|entry| entry.action);
    }

    /// Selects the nearest entry in the column on the left (-1) or on the right (1).
    pub(crate) fn step_sideways(&mut self, by: isize, entries: &[Entry]) {
        let selected = self.selected(entries);
        for (position, column) in self.columns.iter().enumerate() {
            let Some(row) =
                column.iter().position(|action| action.is_some() && *action == selected)
            else {
                continue;
            };
            let Some(beside) =
                position.checked_add_signed(by).and_then(|position| self.columns.get(position))
            else {
                return;
            };

            let actions = beside.iter().enumerate().filter(|(_, action)| action.is_some());
            self.selected = actions
                .min_by_key(|(other, _)| other.abs_diff(row))
                .and_then(|(_, action)| *action);
            return;
        }
    }

    /// Draws the menu in the lower right corner of the page.
    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, page: Rect) {
        let entries = entries(ctx.keys, ctx.ui);
        let columns = columns_for(&entries, page);
        let action_of = |row: &Row| match row {
            Row::Entry(position) => Some(entries[*position].action),
            Row::Title(_) | Row::Gap => None,
        };
        self.columns =
            columns.iter().map(|column| column.iter().map(action_of).collect()).collect();

        let area = menu_area(page, &columns, Size::of(ctx.buf.area));
        let inside = ctx.floating_frame(area, &title(ctx.ui), "", true);
        ctx.hit(area, Hit::Menu);
        let has_advice = inside.height > 2 * ADVICE_ROWS;
        let (list, advice) = layout::bottom(inside, if has_advice { 1 + ADVICE_ROWS } else { 0 });

        // All columns scroll together, to keep the selected entry in sight.
        let selected = self.position(&entries);
        let selected_row = columns
            .iter()
            .find_map(|column| column.iter().position(|row| *row == Row::Entry(selected)));
        let rows = usize::from(height_of(&columns));
        let visible = self.scroll.visible_with(selected_row.unwrap_or(0), list.height.into(), rows);
        ctx.mark_cut(&visible, rows);
        ctx.page_rows = list.height;

        let mut rest = list;
        for column in &columns {
            let (own, others) = layout::left(rest, list.width / columns.len() as u16);
            rest = others;
            for (at, position) in layout::rows(own, visible.clone()) {
                let row = column.get(position).copied().unwrap_or(Row::Gap);
                draw_row(ctx, at, row, &entries, selected);
            }
        }

        let Some(entry) = entries.get(selected) else { return };
        let style = ctx.theme.text;
        let lines = wrap(&entry.advice, usize::from(advice.width).saturating_sub(2));
        for (row, line) in lines.into_iter().enumerate() {
            ctx.line(layout::row(advice, row + 1)).skip(1).put(line, style);
        }
    }
}

fn draw_row(ctx: &mut RenderContext<'_>, at: Rect, row: Row, entries: &[Entry], selected: usize) {
    let theme = ctx.theme;
    match row {
        Row::Gap => {}
        Row::Title(group) => _ = ctx.line(at).skip(1).put(group.title(), theme.label),
        Row::Entry(position) => {
            let Entry { action, key, label, .. } = &entries[position];
            let key = key.map(|key| format!("{} ", key.label(ctx.glyphs.set))).unwrap_or_default();
            ctx.line(at)
                .skip(1)
                .right(KEY.max(key.len()), &key, theme.accent.bold())
                .put(label, theme.text);
            ctx.finish_row(at, position == selected, Hit::Entry(*action));
        }
    }
}

fn title(ui: &UiState) -> String {
    let snapshot = &ui.snapshot;
    let name =
        if ui.viewpoint().is_single() { "your node".into() } else { snapshot.node_name(ui.node) };
    if let Some(other) = ui.here().link_to {
        return format!("What should happen to the link {name}-{}?", snapshot.node_name(other));
    }

    let shows_peer = matches!(ui.view(), ViewId::Peers | ViewId::Node);
    let rows = ui.selected_node().filter(|_| shows_peer).map(PeerRow::all).unwrap_or_default();
    match rows.iter().find(|row| ui.peer.as_deref() == Some(row.key())) {
        Some(peer) => format!("What should {name} do? Its selected peer is {}", peer.name()),
        None => format!("What should {name} do?"),
    }
}
