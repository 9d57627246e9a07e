//! The values that custom protocols set: as columns of a table, and as colors of nodes.

use crate::canvas::line_writer::{LineWriter, width};
use crate::state::RenderContext;
use crate::style::palette::STEPS;
use crate::style::theme::Theme;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{NodeSnapshot, ProtocolValue, Snapshot};
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// The maximum width of a protocol value in a table.
const MAX_WIDTH: usize = 14;

/// Returns the names of all custom protocols' values, in the order in which they were first set.
/// Values that a watched node had set before the dashboard began recording come last.
pub(crate) fn names(snapshot: &Snapshot) -> Vec<&str> {
    let mut names: Vec<_> = snapshot
        .sequence
        .iter()
        .flat_map(|sequence| &sequence.value_names)
        .map(String::as_str)
        .collect();
    let present = snapshot.nodes.iter().flat_map(|node| node.values.keys().map(String::as_str));
    let others: BTreeSet<_> = present.filter(|name| !names.contains(name)).collect();
    names.extend(others);
    names
}

/// The table columns for the protocol values that fit, as their names and widths.
pub(crate) struct Columns<'a>(Vec<(&'a str, usize)>);

impl<'a> Columns<'a> {
    pub(crate) fn new(snapshot: &'a Snapshot, mut room: usize) -> Self {
        let mut fitting = Vec::new();
        for name in names(snapshot) {
            let values = snapshot.nodes.iter().filter_map(|node| node.values.get(name));
            let widest = values.map(|value| width(&value.to_string())).fold(name.len(), usize::max);
            let columns = widest.min(MAX_WIDTH) + 2;
            if columns <= room {
                room -= columns;
                fitting.push((name, columns));
            }
        }
        Self(fitting)
    }

    pub(crate) fn width(&self) -> usize {
        self.0.iter().map(|(_, columns)| columns).sum()
    }

    pub(crate) fn header(&self, writer: &mut LineWriter<'_>, theme: &Theme) {
        for (name, columns) in &self.0 {
            writer.skip(2).right(columns - 2, name, theme.accent);
        }
    }

    pub(crate) fn row(&self, writer: &mut LineWriter<'_>, theme: &Theme, node: &NodeSnapshot) {
        for (name, columns) in &self.0 {
            let (text, style) = node
                .values
                .get(*name)
                .map_or(("-".to_owned(), theme.label), |value| (value.to_string(), theme.text));
            writer.skip(2).right(columns - 2, &text, style);
        }
    }
}

/// A color scale for nodes, based on one protocol value. If there are many different values, each
/// color stands for a range.
pub(crate) struct Colors<'a> {
    pub name: &'a str,
    /// The range that each color stands for: its lowest and highest value, and its number of nodes.
    classes: Vec<(&'a ProtocolValue, &'a ProtocolValue, usize)>,
}

impl<'a> Colors<'a> {
    pub(crate) fn new(nodes: &'a [NodeSnapshot], name: &'a str) -> Self {
        let mut counts: BTreeMap<&ProtocolValue, usize> = BTreeMap::new();
        for value in nodes.iter().filter_map(|node| node.values.get(name)) {
            *counts.entry(value).or_default() += 1;
        }
        let mut counts: Vec<_> = counts.into_iter().collect();
        counts.sort_by_cached_key(|(value, _)| order(value));
        let class = |some: &[(&'a ProtocolValue, usize)]| {
            (some[0].0, some[some.len() - 1].0, some.iter().map(|(_, nodes)| nodes).sum())
        };
        Self {
            name,
            classes: counts.chunks(counts.len().div_ceil(STEPS).max(1)).map(class).collect(),
        }
    }

    /// Returns the color for a running node's value, or a dim style if it has not set one.
    pub(crate) fn style(&self, theme: &Theme, node: &NodeSnapshot) -> Style {
        let class = node.values.get(self.name).map(|value| {
            self.classes.partition_point(|(_, highest, _)| order(highest) < order(value))
        });
        class.map_or(theme.label, |class| self.class_style(theme, class))
    }

    /// Returns the color for a range of values. Numbers get colors that follow their order, while
    /// texts only need to be told apart.
    fn class_style(&self, theme: &Theme, class: usize) -> Style {
        let has_numbers = self.classes.iter().all(|(_, highest, _)| highest.number().is_some());
        if has_numbers {
            theme.step(class, self.classes.len())
        } else {
            theme.branch(class as u8).1
        }
    }

    /// Draws the legend of the color scale, as in `leader ● n3 (5) ● n7 (3)`.
    pub(crate) fn draw_legend(&self, ctx: &mut RenderContext<'_>, area: Rect) {
        let theme = ctx.theme;
        let symbol = ctx.glyphs.ok;
        let range_text = |lowest: &ProtocolValue, highest: &ProtocolValue| {
            if lowest == highest { format!(" {lowest}") } else { format!(" {lowest}..{highest}") }
        };
        let entries: Vec<(String, usize)> = self
            .classes
            .iter()
            .map(|(lowest, highest, nodes)| (range_text(lowest, highest), *nodes))
            .collect();

        // A narrow legend omits the value's name and the numbers of nodes, which the frame and the
        // picture also show.
        let needed: usize =
            entries.iter().map(|(range, nodes)| width(range) + nodes.to_string().len() + 6).sum();
        let has_room = self.name.len() + needed < area.width.into();

        let mut writer = ctx.line(area);
        if has_room {
            writer.skip(1).put(self.name, theme.label).skip(1);
        }
        for (class, (range, nodes)) in entries.iter().enumerate() {
            writer.skip(1).put(symbol, self.class_style(theme, class)).put(range, theme.text);
            if has_room {
                writer.put(&format!(" ({nodes}) "), theme.label);
            }
        }
    }
}

/// Returns a sort key that puts numbers before texts, and `n2` before `n10`.
fn order(value: &ProtocolValue) -> (Option<(&str, usize)>, &ProtocolValue) {
    let text = match value {
        ProtocolValue::Text(text) => {
            Some((text.trim_end_matches(|letter: char| letter.is_ascii_digit()), text.len()))
        }
        ProtocolValue::Number(_) => None,
    };
    (text, value)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(values: impl IntoIterator<Item = u64>) -> Vec<NodeSnapshot> {
        values
            .into_iter()
            .map(|value| NodeSnapshot {
                values: [("round".to_owned(), value.into())].into(),
                ..NodeSnapshot::default()
            })
            .collect()
    }

    #[test]
    fn many_values_share_colors_and_few_do_not() {
        let classes = |nodes: &[NodeSnapshot]| {
            let classes = Colors::new(nodes, "round").classes.into_iter();
            classes
                .map(|(lowest, highest, nodes)| format!("{lowest}-{highest}:{nodes}"))
                .collect::<Vec<_>>()
        };
        assert_eq!(classes(&nodes([7, 6, 7])), ["6-6:1", "7-7:2"]);
        assert_eq!(classes(&nodes(1..=9)), ["1-2:2", "3-4:2", "5-6:2", "7-8:2", "9-9:1"]);
        assert_eq!(classes(&[]), [""; 0]);
    }

    #[test]
    fn colors_and_their_legend_follow_the_order_of_the_values() {
        let theme = Theme::new(crate::ThemeName::Dark, crate::ColorDepth::Rgb);
        let rounds = nodes([30, 4, 100]);
        let colors = Colors::new(&rounds, "round");
        let styles: Vec<_> = rounds.iter().map(|node| colors.style(&theme, node)).collect();
        assert_eq!(styles, [2, 0, 4].map(|step| theme.step(step, STEPS)));

        let leaders = ["n10", "n2", "nobody"].map(|name| NodeSnapshot {
            values: [("leader".to_owned(), name.into())].into(),
            ..NodeSnapshot::default()
        });
        let colors = Colors::new(&leaders, "leader");
        let legend: Vec<_> = colors.classes.iter().map(|(lowest, ..)| lowest.to_string()).collect();
        assert_eq!(legend, ["n2", "n10", "nobody"]);
        assert_eq!(colors.style(&theme, &leaders[0]), colors.class_style(&theme, 1));
    }

    #[test]
    fn columns_stay_within_their_room() {
        let snapshot = Snapshot { nodes: nodes([1_234_567]), ..Snapshot::default() };
        assert_eq!([8, 9].map(|room| Columns::new(&snapshot, room).width()), [0, 9]);
    }
}
