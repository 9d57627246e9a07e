//! The network as a picture: its nodes, their links, and the copies of a block on their way.
//! `picture` decides which kind of picture fits.
//!
//! On a stage (the presentation screen of a demo or lesson), the network is drawn as a
//! [`Poster`](crate::state::poster::Poster), which gives up details for larger shapes.

pub(crate) mod counts;
mod eclipse;
mod graph;
mod groups;
mod labels;
mod legend;
mod links;
pub(crate) mod matrix;
mod paths;
mod picture;
mod places;
mod points;
mod routes;

use crate::canvas::layout::Size;
use crate::canvas::line_writer::width;
use crate::panels::protocol::values::{self, Colors};
use crate::state::RenderContext;
use crate::state::spread::SLOW_MOTION;
use picture::{Picture, Setting};
use ratatui::layout::Rect;
use strum::VariantArray;

/// The number of columns in the network panel's top border that aren't available for its caption,
/// because the title, the corners and the spaces take them.
const AROUND_NOTE: usize = 16;

/// The measurement with which the network's links are labeled.
#[derive(Clone, Copy, Debug, PartialEq, Eq, VariantArray)]
enum Metric {
    Off,
    Bandwidth,
    Rtt,
}

/// The network topology panel, with the user's choice of what to show about its links or nodes.
#[derive(Clone, Default)]
pub(crate) struct Topology {
    /// The number of times that the user has switched to the next metric. It cycles through the
    /// protocols' values, and then [`Metric::VARIANTS`].
    metric: usize,
}

impl Topology {
    pub(crate) fn next_metric(&mut self) {
        self.metric += 1;
    }

    /// Returns whether the network is drawn as a [`matrix`] if it gets this many columns beside the
    /// table of nodes.
    pub(crate) fn is_matrix(ctx: &RenderContext<'_>, columns: u16) -> bool {
        let area = Rect { width: columns, ..ctx.buf.area };
        matches!(Picture::choose(ctx, inside(ctx, area), Setting::BesideTable), Picture::Matrix)
    }

    /// Draws the network on its own, without the table of nodes.
    pub(crate) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let names = values::names(ctx.snapshot);
        let position = self.metric % (names.len() + Metric::VARIANTS.len());
        let colors = names.get(position).map(|name| Colors::new(&ctx.snapshot.nodes, name));
        let choice = position.saturating_sub(names.len());

        let metric = Metric::VARIANTS[choice];
        let setting = if metric == Metric::Off { Setting::Alone } else { Setting::WithLabels };
        match Picture::choose(ctx, inside(ctx, area), setting) {
            Picture::Eclipse(victim) => eclipse::draw(ctx, area, victim),
            Picture::Groups(boxes) => groups::draw(ctx, area, &boxes, colors.as_ref()),
            Picture::Graph(lines) => graph::draw(ctx, area, lines, metric, colors.as_ref()),
            Picture::Matrix | Picture::Paths => {
                let note = match metric {
                    Metric::Off => note(ctx, area, colors.as_ref()),
                    _ => "too many links to label".to_owned(),
                };
                paths::draw(ctx, area, &note, colors.as_ref());
            }
        }
    }
}

/// Returns the area that would remain inside a frame around `area`.
fn inside(ctx: &RenderContext<'_>, area: Rect) -> Rect {
    let size = Size::of(ctx.buf.area);
    let side = u16::from(size == Size::Full);
    Rect::new(
        area.x + side,
        area.y + 1,
        area.width.saturating_sub(2 * side),
        area.height.saturating_sub(size.border_rows()),
    )
}

/// Returns the caption for the network panel: what the nodes' colors mean, or else which block is
/// spreading.
fn note(ctx: &RenderContext<'_>, area: Rect, colors: Option<&Colors<'_>>) -> String {
    if let Some(colors) = colors {
        return format!("colors: {}", colors.name);
    }

    let title = ctx.ui.spread.title(&ctx.snapshot.clock).unwrap_or_default();
    // If the title doesn't fit, keep its words about slow motion. Without them, the picture would
    // seem to contradict the other panels.
    if title.ends_with(SLOW_MOTION) && width(&title) + AROUND_NOTE > usize::from(area.width) {
        return SLOW_MOTION.to_owned();
    }
    title
}
