//! The messages between two nodes, below a card for each that says how far its chain is.

use super::digits::{self, DigitSize};
use super::download::Progress;
use super::link_diagram;
use crate::canvas::layout;
use crate::panels::chain::cards::draw_outline;
use crate::state::RenderContext;
use ratatui::layout::{Margin, Rect};
use rumormill_scenario::preset::{MentionTarget, Stage};
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use rumormill_scenario::values::format;

/// The most node cards above the list of messages between two nodes: one for each of the two, and
/// one for a node that the second relays for.
const MAX_CARDS: u16 = 3;
/// The minimum width of a node's card, in columns.
const CARD: u16 = 22;
/// The width in columns of the link between two node cards.
const LINK: u16 = 3;
/// The minimum number of rows for the list of messages. The node cards above it are shown only if
/// they leave that many.
const MESSAGE_ROWS: u16 = 13;
/// The minimum number of rows that the node cards must leave for the list of messages in order to
/// use large digits.
const ROOMY_MESSAGE_ROWS: u16 = 20;
/// The height of a node's card in rows: its outline, its chain height, and its blocks.
const CARD_ROWS: u16 = 4;
const LARGE: DigitSize = DigitSize::Wide;

#[derive(Debug, PartialEq, Eq)]
struct ConversationLayout {
    /// The area for the row of node cards, which is empty if the list of messages needs the whole
    /// panel.
    row: Rect,
    count: u16,
    is_large: bool,
    messages: Rect,
}

impl ConversationLayout {
    fn new(area: Rect, nodes: usize, has_large_type: bool) -> Self {
        let large_rows = 2 + LARGE.rows();
        let is_large = has_large_type && area.height >= large_rows + ROOMY_MESSAGE_ROWS;
        let rows = match area.height {
            _ if is_large => large_rows,
            height if height >= CARD_ROWS + MESSAGE_ROWS => CARD_ROWS,
            _ => 0,
        };

        let (row, messages) = layout::top(area, rows);
        let count = ((area.width + LINK) / (CARD + LINK)).min(MAX_CARDS).min(nodes as u16);
        Self { row, count, is_large, messages }
    }

    fn card(&self, position: u16) -> Rect {
        let pitch = (self.row.width + LINK) / self.count;
        Rect { x: self.row.x + position * pitch, width: pitch - LINK, ..self.row }
    }
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, stage: &Stage, node: u32, peer: u32) {
    let nodes = participants(ctx, stage, node, peer);
    let cards = ConversationLayout::new(area, nodes.len(), ctx.glyphs.set.choose(true, false));
    let highest = nodes.iter().map(|node| Progress::of(node).headers).max().unwrap_or(0);

    let count = if cards.row.is_empty() { 0 } else { cards.count };
    for (position, node) in (0..count).zip(&nodes) {
        let card = cards.card(position);
        draw_card(ctx, card, node, highest, cards.is_large);

        if position > 0 && is_linked(node, nodes[usize::from(position) - 1]) {
            let link = Rect::new(card.x - LINK, card.y + card.height / 2, LINK, 1);
            let line = ctx.glyphs.set.choose("━", "=").repeat(LINK.into());
            let style = ctx.theme.link;
            ctx.line(link).put(&line, style);
        }
    }
    link_diagram::draw(ctx, cards.messages, node, peer);
}

/// Returns the nodes that get a card: the two ends of the conversation, and then the node that the
/// slide's note mentions, or else a peer of the second end.
fn participants<'a>(
    ctx: &RenderContext<'a>,
    stage: &Stage,
    node: u32,
    peer: u32,
) -> Vec<&'a NodeSnapshot> {
    let snapshot = ctx.snapshot;
    let mut indices = vec![node, peer];
    let mut others = Vec::new();
    for mention in &stage.mentions {
        if let MentionTarget::Node(index) = mention.subject {
            others.push(index);
        }
    }
    if let Some(peer) = snapshot.node(peer) {
        others.extend(peer.peers.iter().filter_map(|other| other.node));
    }

    indices.extend(others.into_iter().find(|other| *other != node && *other != peer));
    indices.into_iter().filter_map(|index| snapshot.node(index)).collect()
}

fn is_linked(node: &NodeSnapshot, other: &NodeSnapshot) -> bool {
    node.is_running()
        && other.is_running()
        && node.peers.iter().any(|peer| peer.node == Some(other.index))
}

fn draw_card(
    ctx: &mut RenderContext<'_>,
    card: Rect,
    node: &NodeSnapshot,
    highest: u64,
    is_large: bool,
) {
    let theme = ctx.theme;
    let color = ctx.name_style(&node.name);
    draw_outline(ctx, card, color.not_bold(), !node.is_running());
    let name_style = ctx.spot(&MentionTarget::Node(node.index), color.bold());
    ctx.line(layout::inset(card)).put(&format!(" {} ", node.name), name_style);

    let mut inside = card.inner(Margin::new(2, 1));
    if !node.is_running() {
        ctx.line(inside).put("isn't running", theme.label);
        return;
    }

    let height = format::exact(node.height);
    let columns = LARGE.columns(&format::exact(highest)) as u16 + 1;
    if is_large && inside.width >= columns + CARD - 4 {
        let large;
        (large, inside) = layout::left(inside, columns);
        digits::draw(ctx, large, &height, LARGE, color);
    }

    let headers = Progress::of(node).headers;
    // The height is highlighted only if the note names this node too, since another may be at the
    // same height.
    let is_named = ctx.spotlight.names(&MentionTarget::Node(node.index));
    let height_style = if is_named {
        ctx.spot(&MentionTarget::Block(node.height), theme.title)
    } else {
        theme.title
    };
    let (line, below) = layout::top(inside, 1);
    let (blocks, below) = layout::top(below, 1);
    let label = format!("height {height}");
    ctx.line(line).put(&label, height_style);
    draw_blocks(ctx, blocks, node.height, headers, highest);

    let news = if headers > node.height {
        format::plural(headers, "header", "headers")
    } else if let Some(amount) = pending_amount(ctx.snapshot, node) {
        format!("in mempool: {}", format::coins(amount))
    } else {
        return;
    };

    if below.is_empty() {
        ctx.put_spotted(layout::bottom(layout::inset(card), 1).1, &format!(" {news} "), theme.warn);
    } else {
        ctx.put_spotted(below, &news, theme.warn);
    }
}

/// Returns the amount of a payment by this node that still waits for a block, if there is one.
fn pending_amount(snapshot: &Snapshot, node: &NodeSnapshot) -> Option<u64> {
    let mut waiting = snapshot.payments.iter().filter(|payment| payment.status.is_waiting());
    waiting
        .find(|payment| snapshot.account_name(&payment.transfer.from) == node.name)
        .map(|payment| payment.transfer.amount)
}

/// Draws a square for each block of a node's chain, which is hollow while the node has only its
/// header. In a long chain, a square stands for several.
fn draw_blocks(ctx: &mut RenderContext<'_>, row: Rect, height: u64, headers: u64, highest: u64) {
    let theme = ctx.theme;
    let [block, header, missing] = ctx.glyphs.set.choose(["■", "□", "·"], ["#", "o", "."]);
    let per_square = highest.div_ceil(u64::from(row.width).max(1)).max(1);

    let mut writer = ctx.line(row);
    for square in 1..=highest.div_ceil(per_square) {
        match square.saturating_mul(per_square).min(highest) {
            last if last <= height => writer.put(block, theme.ok),
            last if last <= headers => writer.put(header, theme.warn),
            _ => writer.put(missing, theme.label),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cards_take_only_what_the_messages_can_spare() {
        let cards = [(60, 9), (80, 18), (130, 31)].map(|(width, height)| {
            ConversationLayout::new(Rect::new(0, 4, width, height), 3, true)
        });
        assert_eq!(
            cards.each_ref().map(|cards| (cards.row.height, cards.count)),
            [(0, 2), (4, 3), (6, 3)]
        );
        assert!(cards[1].card(2).right() <= 80);
    }
}
