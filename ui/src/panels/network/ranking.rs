//! The members of a class by mined blocks.

use crate::canvas::layout;
use crate::state::{Hit, RenderContext, UiState};
use crate::widgets::list::Scroll;
use crate::widgets::table::{self, Cell, Column};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::Standing;
use rumormill_scenario::values::format;
use std::collections::BTreeSet;

/// The width of the marker before the selected row in the ranking of a class's nodes.
const SIGNS: usize = 1;

#[derive(Clone, Default)]
pub(crate) struct Ranking {
    scroll: Scroll,
}

fn cells<'a>(ctx: &RenderContext<'a>, standing: &Standing) -> [Cell<'a>; 5] {
    let theme = ctx.theme;
    let name = ctx.snapshot.node_name(standing.node);
    let (symbol, word, style) = match ctx.snapshot.node(standing.node) {
        Some(node) => ctx.node_state(node),
        None => ("", "", theme.label),
    };
    [
        Column::number(0, "place", 6).cell(standing.place.to_string(), theme.title),
        Column::text(0, " name", 19).cell(format!(" {}", name), ctx.name_style(&name)),
        Column::number(0, "mined", 6).cell(format::count(standing.blocks), theme.text),
        Column::number(0, "coins", 11).cell(format::coins(standing.balance), theme.text),
        Column::text(1, "  state", 14).cell(format!("  {symbol} {word}"), style),
    ]
}

impl Ranking {
    /// Moves the selection `by` rows down in the ranking of a class's nodes.
    pub(crate) fn step(&self, ui: &mut UiState, by: isize) {
        let members: Vec<u32> =
            ui.snapshot.ranking.iter().flatten().map(|standing| standing.node).collect();
        ui.step_node(&members, by);
    }

    pub(crate) fn draw(&mut self, ctx: &mut RenderContext<'_>, area: Rect) {
        let places = ctx.snapshot.ranking.as_deref().unwrap_or_default();
        let selected = places.iter().position(|standing| standing.node == ctx.ui.node);
        let note = match (places.len(), selected) {
            (0, _) => None,
            (1, _) => Some("one member".to_owned()),
            (count, None) => Some(format!("{count} members")),
            (count, Some(position)) => Some(format!("{}/{count}", position + 1)),
        };
        let join = (!ctx.snapshot.about.is_empty()).then(|| "i how to join".to_owned());
        let note = ctx.join([note, join]);
        let inside = ctx.frame(area, "Ranking", &note);
        let Some(first) = places.first() else {
            return ctx.placeholder(inside, "no members yet");
        };
        let room = usize::from(inside.width).saturating_sub(SIGNS);
        let (columns, _) = table::fit(&cells(ctx, first), &BTreeSet::new(), room);
        let (header, list) = layout::top(inside, u16::from(inside.height > 2));
        table::header(ctx, header, SIGNS, &columns, None);
        let rows = usize::from(list.height);
        let visible = match selected {
            Some(selected) => self.scroll.visible_with(selected, rows, places.len()),
            None => self.scroll.visible(rows, places.len()),
        };
        ctx.mark_cut(&visible, places.len());
        for (at, position) in layout::rows(list, visible) {
            let standing = &places[position];
            let cells = cells(ctx, standing);
            let theme = ctx.theme;
            table::row(ctx.line(at).skip(SIGNS), theme, &columns, cells);
            ctx.finish_row(at, selected == Some(position), Hit::Node(standing.node));
        }
    }
}
