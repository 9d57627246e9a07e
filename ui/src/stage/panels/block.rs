//! The header of the last block: what is hashed, its hash, and the target that the hash has to
//! meet.

use super::digits::{self, DigitSize};
use super::mining::{self, HASH_DIGITS};
use super::{frame, spot_cells};
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::chain::block_details::{leading_zeros, put_hash, target};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::BlockPart::{self, Hash, MerkleRoot, Nonce, Parent, Target};
use rumormill_scenario::preset::{MentionTarget, PanelKind, Stage};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock};
use rumormill_scenario::values::format;

/// The width in columns of a row's label, including the pointer before it.
const LABEL: usize = 15;
/// The fewest digits of a hash that are shown.
const MIN_DIGITS: usize = 14;
/// The most miners that the block panel lists before the first block is found.
const MINERS: usize = 4;

struct Row {
    part: Option<BlockPart>,
    label: String,
    value: String,
    remark: String,
    style: Style,
}

/// The vertical layout of the block panel: which rows get large type, and the space between them.
#[derive(Debug, PartialEq, Eq)]
struct Spacing {
    /// The parts of the block header that are repeated in large type.
    large: Vec<BlockPart>,
    /// The digit size of the header fields that are repeated in large type.
    size: DigitSize,
    /// The number of empty rows after each row of the block panel.
    step: u16,
    /// The number of empty rows between two groups of rows.
    gap: u16,
    /// The number of empty rows above the first row of the block panel.
    margin: u16,
}

impl Spacing {
    /// Computes the vertical layout for a panel of this height. `wanted` has the parts that deserve
    /// large type, the most important first.
    fn new(rows: u16, groups: u16, wanted: &[BlockPart], largest: DigitSize, height: u16) -> Self {
        // Spare rows go to large type first, then between the groups, and then between the rows.
        let gaps = groups.saturating_sub(1);
        let mut free = height.saturating_sub(rows);
        let count = (wanted.len() as u16).min(free / DigitSize::Wide.rows());
        let size = if count * largest.rows() + gaps <= free { largest } else { DigitSize::Wide };
        free -= count * size.rows();

        let gap = u16::from(free >= gaps);
        free -= gap * gaps;
        let step = u16::from(free + 1 >= rows);
        free -= step * rows.saturating_sub(1);
        Self { large: wanted[..count.into()].to_vec(), size, step, gap, margin: free / 2 }
    }
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    stage: &Stage,
    mark: Option<BlockPart>,
) {
    let block = ctx.snapshot.chain.iter().rfind(|block| block.place != BlockPlace::Stale);
    let (inside, groups) = match block {
        Some(block) => (draw_frame(ctx, area, block), rows(ctx, block)),
        None => (frame(ctx, area, "The search for a block", ""), rows_before_first_block(ctx)),
    };

    // Hashes get the columns that the labels and the remarks leave.
    let remarks = groups.iter().flatten().map(|row| width(&row.remark)).max().unwrap_or(0) + 2;
    let digits =
        usize::from(inside.width).saturating_sub(LABEL + remarks).clamp(MIN_DIGITS, HASH_DIGITS);

    let enlarged: &[BlockPart] = match mark {
        _ if mining::large_size(ctx, inside.height).is_none() => &[],
        _ if block.is_none() => &[Target],
        Some(Parent) => &[Parent],
        Some(MerkleRoot) => &[MerkleRoot],
        // The nonce and the target mean little alone, so the hash is enlarged with them.
        Some(Nonce) => &[Nonce, Hash],
        Some(Target) => &[Target, Hash],
        _ => &[Hash],
    };
    // The largest type is left to a panel of figures, if the slide has one.
    let has_figures = stage.panels.iter().any(|panel| panel.kind() == PanelKind::Figures);
    let largest = if has_figures { DigitSize::Wide } else { DigitSize::Tall };
    let count = groups.iter().map(Vec::len).sum::<usize>() as u16;
    let spacing = Spacing::new(count, groups.len() as u16, enlarged, largest, inside.height);

    let mut rest = layout::top(inside, spacing.margin).1;
    for group in &groups {
        for row in group {
            let is_marked = row.part.is_some() && row.part == mark;
            let line;
            (line, rest) = layout::top(rest, 1);
            draw_row(ctx, line, row, digits, is_marked);

            if row.part.is_some_and(|part| spacing.large.contains(&part)) {
                let large;
                (large, rest) = layout::top(rest, spacing.size.rows());
                draw_large(ctx, layout::left(large, LABEL as u16).1, row, spacing.size, is_marked);
            }
            rest = layout::top(rest, spacing.step).1;
        }
        rest = layout::top(rest, spacing.gap).1;
    }
}

fn draw_frame(ctx: &mut RenderContext<'_>, area: Rect, block: &ChainBlock) -> Rect {
    let inside =
        frame(ctx, area, &format!("Block {}", block.height), &format!("found by {}", block.miner));
    spot_cells(ctx, ctx.last_frame.title, &MentionTarget::Block(block.height));
    if let Some(miner) = ctx.snapshot.nodes.iter().find(|node| *node.name == *block.miner) {
        spot_cells(ctx, ctx.last_frame.note, &MentionTarget::Node(miner.index));
    }
    inside
}

fn draw_row(ctx: &mut RenderContext<'_>, line: Rect, row: &Row, digits: usize, is_marked: bool) {
    let theme = ctx.theme;
    let (label, value) = layout::left(line, LABEL as u16);
    if is_marked {
        let pointer = ctx.glyphs.play;
        ctx.line(label).put(pointer, theme.accent);
    }
    ctx.put_spotted(
        layout::left(label, 2).1,
        &row.label,
        if is_marked { theme.title } else { theme.label },
    );

    let mut writer = ctx.line(value);
    match row.part {
        Some(Parent | Hash | Target) => put_hash(&mut writer, theme, &row.value, digits),
        None if row.remark.is_empty() => _ = writer.put(&row.value, row.style),
        _ => _ = writer.left(digits, &row.value, row.style),
    }
    writer.skip(2).put(&row.remark, if row.part.is_none() { row.style } else { theme.label });

    if is_marked {
        ctx.highlight_row(line);
    }
}

fn draw_large(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    row: &Row,
    size: DigitSize,
    is_marked: bool,
) {
    let style = if is_marked { ctx.theme.accent } else { ctx.theme.text };
    if row.part != Some(Nonce) {
        mining::draw_large_hash(ctx, area, &row.value, size, style);
    } else if size.columns(&row.value) <= area.width.into() {
        digits::draw(ctx, area, &row.value, size, style);
    }
}

fn odds(difficulty: u64) -> String {
    format!("1 hash in {} is lower", format::exact(difficulty))
}

impl Row {
    fn of_part(
        ctx: &RenderContext<'_>,
        part: BlockPart,
        label: &str,
        value: String,
        remark: String,
    ) -> Self {
        Self { part: Some(part), label: label.to_owned(), value, remark, style: ctx.theme.text }
    }

    fn other(label: &str, value: String, remark: String, style: Style) -> Self {
        Self { part: None, label: label.to_owned(), value, remark, style }
    }
}

/// Returns the groups of rows that are shown before the first block: the miners with their hash
/// rates, and the target.
fn rows_before_first_block(ctx: &RenderContext<'_>) -> Vec<Vec<Row>> {
    let mut tries = Vec::new();
    let mut targets = Vec::new();
    for (name, mining) in
        ctx.snapshot.nodes.iter().filter_map(|node| Some((&node.name, node.mining?))).take(MINERS)
    {
        let rate = format!("tries {} nonces a second", format::exact(mining.tries_per_second));
        tries.push(Row::other(name, rate, String::new(), ctx.name_style(name)));

        let block = ChainBlock { difficulty: mining.difficulty, ..ChainBlock::default() };
        if targets.is_empty()
            && let Some(target) = block.target()
        {
            targets.push(Row::of_part(
                ctx,
                Target,
                "target",
                target.to_string(),
                odds(mining.difficulty),
            ));
        }
    }
    vec![tries, targets]
}

/// Returns the groups of rows that describe a block: its header fields, its hash and target, and
/// any altered copy that a node refused.
fn rows(ctx: &RenderContext<'_>, block: &ChainBlock) -> Vec<Vec<Row>> {
    let hash = block.hashes.0.to_string();
    let zeros = format::plural(leading_zeros(&hash) as u64, "leading zero", "leading zeros");
    let mut result = vec![Row::of_part(ctx, Hash, "hash", hash, format!("of the header: {zeros}"))];
    if let Some(target) = target(block) {
        result.push(Row::of_part(ctx, Target, "target", target, odds(block.difficulty)));
    }

    let mut groups = vec![header_rows(ctx, block), result];
    if let Some(copy) = &block.refused {
        let bad = ctx.theme.bad;
        let content = format!("with {}", payments(copy.body.transactions as u64));
        groups.push(vec![
            Row::other("changed copy", format!("from {}", copy.sender), content, bad),
            Row::other(
                "Merkle root",
                copy.body.tx_root.to_string(),
                format!("differs: {} refuses it", copy.node),
                bad,
            ),
        ]);
    }
    groups
}

fn header_rows(ctx: &RenderContext<'_>, block: &ChainBlock) -> Vec<Row> {
    let parent = match block.height {
        // The genesis block gets an explanation, because its hash needn't meet the target.
        0 | 1 => "block 0, which nobody mined".to_owned(),
        height => format!("hash of block {}", height - 1),
    };
    let mut rows = vec![Row::of_part(ctx, Parent, "parent", block.hashes.1.to_string(), parent)];
    let Some(header) = block.header else { return rows };

    let count = match &block.transfers {
        Some(transfers) if block.refused.is_some() => transfers.len() as u64,
        _ => block.transactions.into(),
    };
    rows.push(Row::of_part(
        ctx,
        MerkleRoot,
        "Merkle root",
        header.tx_root.to_string(),
        format!("of its {}", payments(count)),
    ));
    if let Some(nonce) = header.nonce {
        rows.push(Row::of_part(
            ctx,
            Nonce,
            "nonce",
            format::exact(nonce),
            "found by trying".to_owned(),
        ));
    }
    rows
}

fn payments(count: u64) -> String {
    format::plural(count, "payment", "payments")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn large_type_takes_the_rows_that_the_header_leaves() {
        let spacings = [8, 10, 16, 28]
            .map(|height| Spacing::new(5, 2, &[Target, Hash], DigitSize::Tall, height));
        let large =
            spacings.each_ref().map(|spacing| spacing.large.len() as u16 * spacing.size.rows());
        assert_eq!(large, [0, 4, 8, 16]);
        assert_eq!(spacings[1].large, [Target]);
        assert_eq!(spacings.map(|spacing| spacing.step), [0, 0, 0, 1]);
    }
}
