//! Gives each group a box, and each of its nodes a place in there.
//!
//! The boxes stand in up to three columns, in the order in which the layout of the run has the
//! groups from left to right and from top to bottom. The gaps between them are for the lines. On a
//! poster, a larger group has a larger box, and each box fills its slot.

use super::filling::{self, Label, RING_ROWS};
use crate::canvas::line_writer::width;
use crate::panels::topology::places::Place;
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::MentionTarget;
use rumormill_scenario::state::model::{Layout, Snapshot};

/// The name of the box for nodes without a group, such as those that were added later.
const UNGROUPED: &str = "other nodes";
const MAX_GROUPS: usize = 9;
/// The horizontal spacing of the groups' boxes, in columns. The smallest box has room for its link
/// count, the smallest gap for a number on a connecting line, and the preferred gap for `24 links`.
const HORIZONTAL: Spacing = Spacing { min_box: 12, min_gap: 5, preferred_gap: 16 };
/// The vertical spacing of the groups' boxes, in rows.
const VERTICAL: Spacing = Spacing { min_box: 3, min_gap: 1, preferred_gap: 4 };
/// The room that a box's frame and margin take on each side.
const FRAME: Margin = Margin::new(2, 1);
/// The maximum size of a group whose internal links are drawn, provided that its box has room for a
/// ring.
const SMALL_GROUP: usize = 4;
const LONGEST_NAME: usize = 12;
/// The weight of each node when a stage divides its space among the groups' boxes.
const NODE_WEIGHT: usize = 4;
/// The weight that a group's border and title add to its box when the presentation screen divides
/// its width among the groups.
const FRAME_WEIGHT: usize = 4 * NODE_WEIGHT;

/// The sizes of the boxes and of the gaps between them, along one axis.
#[derive(Clone, Copy)]
struct Spacing {
    min_box: u16,
    min_gap: u16,
    preferred_gap: u16,
}

pub(in crate::panels::topology) struct Boxes {
    /// The screen area that all the groups' boxes share.
    pub(super) area: Rect,
    pub(super) groups: Vec<Group>,
    /// The screen position of each node, followed by that of each external peer.
    pub(super) places: Vec<Place>,
    /// The position in `groups` of the group of each node, and then of each external peer.
    pub(super) group_of: Vec<usize>,
}

pub(super) struct Group {
    pub name: String,
    /// The group's nodes, as positions among all nodes followed by the external peers.
    pub members: Vec<usize>,
    pub frame: Rect,
    /// Whether the group's nodes stand on a ring, which leaves room to draw the links between them.
    pub is_ring: bool,
}

impl Boxes {
    /// Lays out a box for each group, or returns `None` if the boxes have no room for their nodes.
    /// The last row of `inside` stays free for a legend.
    pub(in crate::panels::topology) fn fit(ctx: &RenderContext<'_>, inside: Rect) -> Option<Self> {
        let snapshot = ctx.snapshot;
        let is_poster = ctx.poster.is_some();
        let area = Rect { height: inside.height.saturating_sub(1), ..inside }
            .inner(Margin::new(1, inside.height / 20));
        let mut groups = groups(snapshot);
        if groups.len() > MAX_GROUPS {
            return None;
        }

        let peers = snapshot.external_peers.iter().map(|peer| &peer.name);
        let names: Vec<&String> =
            snapshot.nodes.iter().map(|node| &node.name).chain(peers).collect();
        let mut places = vec![Place { cell: (area.x, area.y), label: Rect::ZERO }; names.len()];
        let mut group_of = vec![0; names.len()];

        let slots = slots(snapshot, &groups, area, is_poster)?;
        for (position, (group, slot)) in groups.iter_mut().zip(slots).enumerate() {
            let own = if is_poster {
                group.fill(slot, &labels(ctx, group, &names))?
            } else {
                // A node that is named like its group needs no room for its name, which is the
                // box's title.
                let named = group
                    .members
                    .iter()
                    .map(|member| names[*member])
                    .filter(|name| **name != group.name);
                let longest = named.map(|name| width(name).min(LONGEST_NAME)).max().unwrap_or(0);
                group.arrange(slot, longest as u16)?
            };
            for (member, place) in group.members.iter().zip(own) {
                places[*member] = place;
                group_of[*member] = position;
            }
        }
        Some(Self { area, groups, places, group_of })
    }
}

fn labels(ctx: &RenderContext<'_>, group: &Group, names: &[&String]) -> Vec<Label> {
    let mut labels = Vec::new();
    for member in &group.members {
        let is_named = ctx
            .snapshot
            .nodes
            .get(*member)
            .is_some_and(|node| ctx.spotlight.names(&MentionTarget::Node(node.index)));
        let longest = if is_named { usize::from(u8::MAX) } else { LONGEST_NAME };
        labels.push(Label { columns: width(names[*member]).min(longest) as u16 + 2, is_named });
    }
    labels
}

fn groups(snapshot: &Snapshot) -> Vec<Group> {
    let of_nodes = snapshot.nodes.iter().map(|node| node.group.as_deref().unwrap_or(UNGROUPED));
    let mut groups: Vec<Group> = Vec::new();
    for (member, name) in
        of_nodes.chain(snapshot.external_peers.iter().map(|_| UNGROUPED)).enumerate()
    {
        match groups.iter_mut().find(|group| group.name == name) {
            Some(group) => group.members.push(member),
            None => groups.push(Group {
                name: name.to_owned(),
                members: vec![member],
                frame: Rect::ZERO,
                is_ring: false,
            }),
        }
    }
    groups
}

/// Returns the center of a group's nodes in the run's layout. A group whose nodes aren't in that
/// layout is placed last.
fn center(snapshot: &Snapshot, group: &Group) -> (usize, usize) {
    let nodes = group.members.iter().filter_map(|member| snapshot.nodes.get(*member));
    let places: Vec<_> =
        nodes.filter_map(|node| snapshot.layout.places.get(node.index as usize)).collect();
    if places.is_empty() {
        return (Layout::SIZE.into(), Layout::SIZE.into());
    }

    let columns: usize = places.iter().map(|(column, _)| usize::from(*column)).sum();
    let rows: usize = places.iter().map(|(_, row)| usize::from(*row)).sum();
    (columns / places.len(), rows / places.len())
}

/// Returns the area that each group's box may fill, or `None` if the boxes don't fit. The slots are
/// equal unless `is_weighted`, which gives larger groups more room.
fn slots(
    snapshot: &Snapshot,
    groups: &[Group],
    area: Rect,
    is_weighted: bool,
) -> Option<Vec<Rect>> {
    let stacks = stacks(snapshot, groups);

    let mut columns = divide(area.x, area.width, stacks.len(), HORIZONTAL)?;
    if is_weighted {
        let heaviest = |stack: &[usize]| weights(groups, stack).into_iter().max().unwrap_or(0);
        let column_weights: Vec<usize> =
            stacks.iter().map(|stack| heaviest(stack) + FRAME_WEIGHT).collect();
        weigh(&mut columns, &column_weights, HORIZONTAL.min_box);
    }

    let mut slots = vec![Rect::ZERO; groups.len()];
    for (stack, (x, width)) in stacks.iter().zip(columns) {
        let mut rows = divide(area.y, area.height, stack.len(), VERTICAL)?;
        if is_weighted {
            weigh(&mut rows, &weights(groups, stack), VERTICAL.min_box);
        }
        for (group, (y, height)) in stack.iter().zip(rows) {
            slots[*group] = Rect::new(x, y, width, height);
        }
    }
    Some(slots)
}

/// Distributes the groups' boxes over up to three columns, from left to right. Each column lists
/// the positions of its groups from top to bottom.
fn stacks(snapshot: &Snapshot, groups: &[Group]) -> Vec<Vec<usize>> {
    let mut centers: Vec<(usize, (usize, usize))> =
        groups.iter().map(|group| center(snapshot, group)).enumerate().collect();
    centers.sort_by_key(|(_, (column, _))| *column);

    let count = groups.len();
    let columns = if count <= 4 { count.min(2) } else { 3 };
    let mut stacks = Vec::new();
    for column in 0..columns {
        let stack = &mut centers[column * count / columns..(column + 1) * count / columns];
        stack.sort_by_key(|(_, (_, row))| *row);
        stacks.push(stack.iter().map(|(group, _)| *group).collect());
    }
    stacks
}

/// Returns the layout weights of the groups at these positions. The first node of a group fits into
/// the smallest box, so it weighs next to nothing.
fn weights(groups: &[Group], positions: &[usize]) -> Vec<usize> {
    positions.iter().map(|group| NODE_WEIGHT * (groups[*group].members.len() - 1) + 1).collect()
}

/// Resizes equal parts, each a start and a length, by distributing their length beyond `least` in
/// proportion to `weights`. The gaps between them stay.
fn weigh(parts: &mut [(u16, u16)], weights: &[usize], least: u16) {
    let [(start, length), (next, _), ..] = *parts else { return };
    let gap = next - start - length;

    let mut spare = usize::from(length - least) * parts.len();
    let mut weight_left: usize = weights.iter().sum();
    let mut start = start;
    for (part, weight) in parts.iter_mut().zip(weights) {
        let share = (spare * weight + weight_left / 2) / weight_left;
        spare -= share;
        weight_left -= weight;

        *part = (start, least + share as u16);
        start = start.saturating_add(part.1 + gap);
    }
}

/// Divides a length into equal parts with gaps between them, and returns the start and length of
/// each, or `None` if they don't fit. The gaps take about a quarter of the whole.
fn divide(start: u16, length: u16, parts: usize, spacing: Spacing) -> Option<Vec<(u16, u16)>> {
    let parts = u16::try_from(parts).ok()?;
    let gaps = parts.checked_sub(1)?;
    let max_gap = length.checked_sub(parts * spacing.min_box)? / gaps.max(1);
    if gaps > 0 && max_gap < spacing.min_gap {
        return None;
    }

    // The gaps share a quarter of the length. Each may take that whole quarter to reach the
    // preferred size.
    let quarter = length / 4;
    let wanted_gap = (quarter / gaps.max(1)).max(spacing.preferred_gap.min(quarter));
    let gap = wanted_gap.max(spacing.min_gap).min(max_gap);

    let part = (length - gaps * gap) / parts;
    Some((0..parts).map(|position| (start + position * (part + gap), part)).collect())
}

impl Group {
    /// Expands the group's box to fill `slot`, and returns the screen positions of the group's
    /// nodes, or `None` if they don't fit.
    fn fill(&mut self, slot: Rect, labels: &[Label]) -> Option<Vec<Place>> {
        let room = slot.inner(FRAME);
        let ring = filling::ring(room, labels);

        self.frame = slot;
        self.is_ring = ring.is_some();
        ring.or_else(|| filling::rows(room, labels))
    }

    /// Fits the group's box into `slot`, and returns the screen positions of the group's nodes, or
    /// `None` if they don't fit. Each node gets `name_columns` for its name if there is room.
    fn arrange(&mut self, slot: Rect, name_columns: u16) -> Option<Vec<Place>> {
        const SYMBOL_ONLY: u16 = 1;
        let room = slot.inner(FRAME);
        let label = if name_columns > 0 { name_columns + 2 } else { SYMBOL_ONLY };

        self.is_ring = (2..=SMALL_GROUP).contains(&self.members.len())
            && room.height >= RING_ROWS
            && room.width >= 2 * label + 4;
        if self.is_ring {
            let rows = room.height.min(RING_ROWS + 2);
            self.frame = middle_rows(slot, rows + 2 * FRAME.vertical);
            return Some(filling::on_ring(self.frame.inner(FRAME), self.members.len(), label));
        }

        // Try ever tighter rows: narrow the gaps, drop the names, and then drop the gaps.
        for (label, gap) in [(label, 2), (label, 1), (SYMBOL_ONLY, 1), (SYMBOL_ONLY, 0)] {
            if let Some(places) = self.in_rows(slot, label, gap) {
                return Some(places);
            }
        }
        None
    }

    /// Arranges the group's nodes in centered rows, and fits the height of its box to them. Each
    /// node is `label` columns wide, with `gap` columns between neighbors. Returns `None` if they
    /// don't fit into `slot`.
    fn in_rows(&mut self, slot: Rect, label: u16, gap: u16) -> Option<Vec<Place>> {
        let room = slot.inner(FRAME);
        let count = u16::try_from(self.members.len()).ok()?;
        let max_per_row = (room.width + gap) / (label + gap);
        if max_per_row == 0 {
            return None;
        }
        let rows = count.div_ceil(max_per_row);
        if rows > room.height {
            return None;
        }

        // A large box has an empty row around each row of nodes.
        let spacing = u16::from(2 * rows < room.height);
        self.frame = middle_rows(slot, rows * (1 + spacing) + spacing + 2 * FRAME.vertical);

        let per_row = count.div_ceil(rows);
        let left = room.x + (room.width + gap - per_row * (label + gap)) / 2;
        let mut places = Vec::new();
        for position in 0..count {
            let x = left + position % per_row * (label + gap);
            let y = self.frame.y + 1 + spacing + position / per_row * (1 + spacing);
            places.push(Place { cell: (x, y), label: Rect::new(x, y, label, 1) });
        }
        Some(places)
    }
}

fn middle_rows(area: Rect, rows: u16) -> Rect {
    Rect { y: area.y + (area.height - rows) / 2, height: rows, ..area }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn larger_group_gets_more_of_the_same_room() {
        let mut parts = [(1, 10), (15, 10)];
        weigh(&mut parts, &[8, 8], 3);
        assert_eq!(parts, [(1, 10), (15, 10)]);

        weigh(&mut parts, &[13, 1], 3);
        assert_eq!(parts, [(1, 16), (21, 4)]);
    }
}
