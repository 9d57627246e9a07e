//! What the picker says about its selection: a picture of the network, a description, and the
//! command that starts it.

use crate::canvas::layout;
use crate::canvas::line_writer::wrap;
use crate::state::RenderContext;
use crate::style::theme::Tint;
use crate::widgets::dots::Dots;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::EngineKind;
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::state::model::Layout;
use rumormill_scenario::values::format;
use std::f64::consts::{GOLDEN_RATIO, TAU};

/// The most nodes that the preview draws on a ring. More fill a disk as dots, because their symbols
/// would merge.
const MAX_RING: u32 = 80;
/// The most links that the preview draws as solid lines. With more, only every third dot is drawn,
/// so that they don't merge into a blot.
const MAX_SOLID_LINKS: usize = 110;
/// The number of rows below the preview's description: a line of facts and a line with the command,
/// each after an empty row.
const LAST_ROWS: u16 = 4;
/// The minimum height in rows of the network picture. Links can't be followed in a lower one.
const MIN_PICTURE: u16 = 4;

/// A position in the picture, as fractions of its width and height.
type Point = (f64, f64);

pub(super) struct Preview {
    pub choice: Choice,
    title: String,
    description: String,
    facts: Vec<String>,
    nodes: Vec<(Point, Tint)>,
    links: Vec<(u32, u32)>,
}

impl Preview {
    /// Builds the preview of a preset or lesson, or returns `None` if this program has no such one.
    pub(super) fn new(choice: Choice) -> Option<Self> {
        match choice {
            Choice::Preset(name) => Some(Self::of_preset(choice, &Preset::find(name).ok()?)),
            Choice::Lesson(number) => {
                let lesson = Lesson::find(number)?;
                let first_run = lesson.runs(&[]).ok()?.before;
                let question = lessons::plain(lesson.question).replace('`', "");
                Some(Self {
                    title: format!("Lesson {number}: {}", lesson.title),
                    description: question.split_whitespace().collect::<Vec<_>>().join(" "),
                    facts: vec![count_nodes(&first_run), "two runs".to_owned()],
                    ..Self::of_preset(choice, &first_run)
                })
            }
        }
    }

    fn of_preset(choice: Choice, preset: &Preset) -> Self {
        let mut facts = vec![count_nodes(preset)];
        if let steps @ 2.. = preset.steps().len() {
            facts.push(format!("{steps} steps"));
        }

        let mut nodes = Vec::new();
        for (node, point) in (0..).zip(points(preset)) {
            let is_adversary =
                preset.adversaries.iter().any(|adversary| adversary.nodes.contains(node));
            nodes.push((
                point,
                if is_adversary { Tint::Adversary } else { Tint::Numbered(node as usize) },
            ));
        }

        let mut links = preset.edges();
        if preset.nodes.count > MAX_RING {
            links.retain(|(from, to)| *from == 0 || *to == 0);
        }
        Self {
            choice,
            title: preset.title.clone(),
            description: preset.about.clone(),
            facts,
            nodes,
            links,
        }
    }

    pub(super) fn draw(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let inside = layout::inset(ctx.floating_frame(area, &self.title, "", false));
        if inside.is_empty() {
            return;
        }

        let lines = wrap(&self.description, inside.width.into());
        let (rest, last_rows) = layout::bottom(inside, LAST_ROWS);
        let (picture, description) = layout::bottom(rest, lines.len() as u16);
        self.draw_network(ctx, picture.inner(Margin::new(2, 1)));
        for (row, line) in description.rows().zip(lines) {
            ctx.line(row).put(line, theme.text);
        }

        let facts = ctx.join(self.facts.iter().cloned().map(Some));
        ctx.line(layout::row(last_rows, 1)).put(&facts, theme.label);
        ctx.line(layout::bottom(last_rows, 1).1).put(&self.choice.command(), theme.accent);
    }

    fn draw_network(&self, ctx: &mut RenderContext<'_>, room: Rect) {
        if room.height < MIN_PICTURE || room.is_empty() {
            return;
        }

        // The picture's width is limited, because a flat ring is hard to follow. A cell is twice as
        // high as wide.
        let width = room.width.min(room.height.saturating_mul(7) / 2);
        let area = Rect { x: room.x + (room.width - width) / 2, width, ..room };
        let has_symbols = self.nodes.len() <= MAX_RING as usize;
        let spacing = if self.links.len() > MAX_SOLID_LINKS { 3 } else { 1 };

        let mut dots = Dots::new(area);
        let places: Vec<_> = self.nodes.iter().map(|(point, _)| dot(area, *point)).collect();
        for (from, to) in &self.links {
            let from = places[*from as usize];
            let to = places[*to as usize];
            dots.line(from, to, 1, |x, y| {
                (x - from.0).abs().max((y - from.1).abs()) % spacing == 0
            });
        }
        for place in &places {
            dots.line(*place, *place, 0, |_, _| true);
        }

        let theme = ctx.theme;
        dots.paint(ctx.buf, ctx.glyphs.set, |rank| {
            if rank == 1 && !has_symbols { theme.title } else { theme.link }
        });
        if !has_symbols {
            return;
        }
        for ((x, y), (_, tint)) in places.into_iter().zip(&self.nodes) {
            let symbol =
                if *tint == Tint::Adversary { ctx.glyphs.adversary } else { ctx.glyphs.ok };
            ctx.line(Rect::new(area.x + x as u16 / 2, area.y + y as u16 / 4, 1, 1))
                .put(symbol, theme.tint(*tint));
        }
    }
}

fn count_nodes(preset: &Preset) -> String {
    let nodes = format::exact(preset.nodes.count.into());
    match preset.engine {
        EngineKind::Simulation => format!("{nodes} simulated nodes"),
        EngineKind::Sockets => format!("{nodes} nodes on real sockets"),
    }
}

/// Returns the position of each node in the preview: from the preset's layout if it has one, and
/// otherwise on a ring or a disk.
fn points(preset: &Preset) -> Vec<Point> {
    let places = preset.layout().places;
    if !places.is_empty() {
        let size = f64::from(Layout::SIZE);
        return places
            .into_iter()
            .map(|(column, row)| (f64::from(column) / size, f64::from(row) / size))
            .collect();
    }

    let count = preset.nodes.count;
    let mut points = Vec::new();
    for node in 0..count {
        let share = (f64::from(node) + 0.5) / f64::from(count);
        points.push(if count > MAX_RING {
            polar(share.sqrt(), f64::from(node) * GOLDEN_RATIO)
        } else {
            polar(1.0, share)
        });
    }
    points
}

/// Returns the point at a fraction of the radius and a fraction of a full turn, clockwise from the
/// top.
fn polar(radius: f64, turn: f64) -> Point {
    let (sine, cosine) = (turn * TAU).sin_cos();
    (0.5 + radius * sine / 2.0, 0.5 - radius * cosine / 2.0)
}

/// Converts a point to the coordinates of a Braille dot in `area`. The outermost points land in the
/// middle of their cells.
fn dot(area: Rect, (x, y): Point) -> (i32, i32) {
    let columns = f64::from(area.width - 1) * 2.0;
    let rows = f64::from(area.height - 1) * 4.0;
    ((x * columns).round() as i32, (y * rows).round() as i32 + 1)
}
