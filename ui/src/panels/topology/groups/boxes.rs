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
use rumormill_node::shared_sort::SharedSort;
use rumormill_scenario::preset::Subject;
use rumormill_scenario::state::model::{Layout, Snapshot};

/// The name of the box for nodes without a group, such as those that were added later.
const UNGROUPED: &str = "other nodes";
const MAX_GROUPS: usize = 9;
/// The minimum gap between two groups' boxes, in columns and rows: enough for a number on a line.
const MIN_GAP: (u16, u16) = (5, 1);
/// The preferred gap between two groups' boxes, in columns and rows: enough for `24 links`.
const GAP: (u16, u16) = (16, 4);
/// The columns and rows that a box's frame and margin take.
const FRAME: (u16, u16) = (4, 2);
/// The minimum width and height of a group's box, which leave room for the number of its links.
const MIN_BOX: (u16, u16) = (12, 3);
/// The maximum size of a group whose internal links are drawn, provided that its box has room for a
/// ring.
const SMALL_GROUP: usize = 4;
const LONGEST_NAME: usize = 12;
/// The weight of each node when a stage divides its space among the groups' boxes.
const NODE_WEIGHT: usize = 4;
/// The weight that a box's frame and title add when a stage divides its width among the groups.
const FRAME_WEIGHT: usize = 4 * NODE_WEIGHT;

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
    /// The group's members, as positions among the nodes followed by the external peers.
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
                // The title of a box names a group of one well enough.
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
            .is_some_and(|node| ctx.spotlight.names(&Subject::Node(node.index)));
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

/// Returns the area that each group's box may fill, or `None` if the boxes don't fit.
fn slots(
    snapshot: &Snapshot,
    groups: &[Group],
    area: Rect,
    is_weighted: bool,
) -> Option<Vec<Rect>> {
    let mut order: Vec<(usize, (usize, usize))> =
        groups.iter().map(|group| center(snapshot, group)).enumerate().collect();
    order.shared_sort_by_key(|(_, (column, _))| *column);

    let count = groups.len();
    let columns = if count <= 4 { count.min(2) } else { 3 };
    let mut stacks: Vec<Vec<usize>> = Vec::new();
    for column in 0..columns {
        let stacked = &mut order[column * count / columns..(column + 1) * count / columns];
        stacked.shared_sort_by_key(|(_, (_, row))| *row);
        stacks.push(stacked.iter().map(|(group, _)| *group).collect());
    }

    let mut widths = divide(area.x, area.width, columns, (MIN_BOX.0, MIN_GAP.0, GAP.0))?;
    if is_weighted {
        let largest = stacks
            .iter()
            .map(|stack| sizes(groups, stack).into_iter().max().unwrap_or(0) + FRAME_WEIGHT);
        weigh(&mut widths, &largest.collect::<Vec<_>>(), MIN_BOX.0);
    }

    let mut slots = vec![Rect::ZERO; count];
    for (stack, (x, width)) in stacks.iter().zip(widths) {
        let mut rows = divide(area.y, area.height, stack.len(), (MIN_BOX.1, MIN_GAP.1, GAP.1))?;
        if is_weighted {
            weigh(&mut rows, &sizes(groups, stack), MIN_BOX.1);
        }
        for (group, (y, height)) in stack.iter().zip(rows) {
            slots[*group] = Rect::new(x, y, width, height);
        }
    }
    Some(slots)
}

/// Returns the layout weights of the groups at these positions. The first node of a group fits into
/// the smallest box, so it weighs next to nothing.
fn sizes(groups: &[Group], positions: &[usize]) -> Vec<usize> {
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
/// each. The gaps take about a quarter of the whole.
fn divide(
    start: u16,
    length: u16,
    parts: usize,
    (least, least_gap, gap): (u16, u16, u16),
) -> Option<Vec<(u16, u16)>> {
    let parts = u16::try_from(parts).ok()?;
    let gaps = parts.checked_sub(1)?;
    let most_gap = length.checked_sub(parts * least)? / gaps.max(1);
    if gaps > 0 && most_gap < least_gap {
        return None;
    }

    let gap = (length / 4 / gaps.max(1)).max(gap.min(length / 4)).max(least_gap).min(most_gap);
    let part = (length - gaps * gap) / parts;
    Some((0..parts).map(|position| (start + position * (part + gap), part)).collect())
}

impl Group {
    /// Makes the group's box fill the whole slot, and returns the places of its members, or `None`
    /// if they don't fit.
    fn fill(&mut self, slot: Rect, labels: &[Label]) -> Option<Vec<Place>> {
        let room = slot.inner(Margin::new(FRAME.0 / 2, FRAME.1 / 2));
        let ring = filling::ring(room, labels);

        self.frame = slot;
        self.is_ring = ring.is_some();
        ring.or_else(|| filling::rows(room, labels))
    }

    /// Fits the group's box into a slot, and returns the places of its members. They get names that
    /// are `name` columns wide, if there is room.
    fn arrange(&mut self, slot: Rect, name: u16) -> Option<Vec<Place>> {
        let room = slot.inner(Margin::new(FRAME.0 / 2, FRAME.1 / 2));
        let label = if name > 0 { name + 2 } else { 1 };

        self.is_ring = (2..=SMALL_GROUP).contains(&self.members.len())
            && room.height >= RING_ROWS
            && room.width >= 2 * label + 4;
        if self.is_ring {
            self.frame = middle_rows(slot, room.height.min(RING_ROWS + 2) + FRAME.1);
            let room = self.frame.inner(Margin::new(FRAME.0 / 2, FRAME.1 / 2));
            return Some(filling::on_ring(room, self.members.len(), label));
        }

        // Each option is the width of a label and of the gap after it.
        let mut cells = [(label, 2), (label, 1), (1, 1), (1, 0)].into_iter();
        cells.find_map(|(label, gap)| self.in_rows(slot, label, gap))
    }

    fn in_rows(&mut self, slot: Rect, label: u16, gap: u16) -> Option<Vec<Place>> {
        let room = slot.inner(Margin::new(FRAME.0 / 2, FRAME.1 / 2));
        let count = u16::try_from(self.members.len()).ok()?;
        let rows =
            count.div_ceil(Some((room.width + gap) / (label + gap)).filter(|most| *most > 0)?);
        if rows > room.height {
            return None;
        }

        // A large box has an empty row around each row of nodes.
        let spacing = u16::from(2 * rows < room.height);
        self.frame = middle_rows(slot, rows * (1 + spacing) + spacing + FRAME.1);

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
