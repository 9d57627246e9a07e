//! The header of the last block: what is hashed, its hash, and the target that the hash has to meet.

use super::frame;
use crate::canvas::layout;
use crate::canvas::line_writer::width;
use crate::panels::block_details::{leading_zeros, put_hash, target};
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::preset::BlockPart::{self, Hash, MerkleRoot, Nonce, Parent, Target};
use rumormill_scenario::state::model::{BlockPlace, ChainBlock, Mining};
use rumormill_scenario::values::format;

/// Columns of a label with the mark before it.
const LABEL: usize = 15;
/// The fewest digits of a hash that are shown.
const MIN_DIGITS: usize = 14;
/// Miners that are listed before the first block.
const MINERS: usize = 4;

struct Row {
    part: Option<BlockPart>,
    label: String,
    value: String,
    remark: String,
    style: Style,
}

pub(super) fn draw(ctx: &mut RenderContext<'_>, area: Rect, mark: Option<BlockPart>) {
    let (theme, chain) = (ctx.theme, &ctx.snapshot.chain);
    let (title, note, groups) = match chain.iter().rfind(|block| block.place != BlockPlace::Stale) {
        Some(block) => (format!("Block {}", block.height), format!("found by {}", block.miner), rows(ctx, block)),
        None => ("The search for a block".to_owned(), String::new(), search(ctx)),
    };
    let inside = frame(ctx, area, &title, &note);
    let remarks = groups.iter().flatten().map(|row| width(&row.remark)).max().unwrap_or(0) + 2;
    let digits = usize::from(inside.width).saturating_sub(LABEL + remarks).clamp(MIN_DIGITS, 64);
    let count = groups.iter().map(Vec::len).sum::<usize>();
    let (step, gap) = [(2, 1), (1, 1)]
        .into_iter()
        .find(|(step, gap)| count * step + groups.len() * gap <= inside.height.into())
        .unwrap_or((1, 0));
    let mut line = 0;
    for group in &groups {
        for row in group {
            let (at, is_marked) = (layout::row(inside, line), row.part.is_some() && row.part == mark);
            let pointer = if is_marked { ctx.glyphs.play } else { " " };
            let mut writer = ctx.line(at);
            writer.put(pointer, theme.accent).skip(1).left(
                LABEL - 2,
                &row.label,
                if is_marked { theme.title } else { theme.label },
            );
            match row.part {
                Some(Parent | Hash | Target) => put_hash(&mut writer, theme, &row.value, digits),
                None if row.remark.is_empty() => _ = writer.put(&row.value, row.style),
                _ => _ = writer.left(digits, &row.value, row.style),
            }
            writer.skip(2).put(&row.remark, if row.part.is_none() { row.style } else { theme.label });
            if is_marked {
                ctx.highlight_row(at);
            }
            line += step;
        }
        line += gap;
    }
}

fn odds(difficulty: u64) -> String {
    format!("1 hash in {} is lower", format::exact(difficulty))
}

/// Who searches for the first block, and the target.
fn search(ctx: &RenderContext<'_>) -> Vec<Vec<Row>> {
    let miners = || ctx.snapshot.nodes.iter().filter_map(|node| Some((&node.name, node.mining?))).take(MINERS);
    let tries = miners().map(|(name, mining)| {
        let value = format!("tries {} nonces a second", format::exact(mining.tries_per_second));
        Row { part: None, label: name.clone(), value, remark: String::new(), style: ctx.name_style(name) }
    });
    let target = miners().find_map(|(_, Mining { difficulty, .. })| {
        let value = ChainBlock { difficulty, ..ChainBlock::default() }.target()?.to_string();
        Some(Row { part: Some(Target), label: "target".to_owned(), value, remark: odds(difficulty), style: ctx.theme.text })
    });
    vec![tries.collect(), target.into_iter().collect()]
}

/// What goes into the hash, the hash, and a copy that was refused.
fn rows(ctx: &RenderContext<'_>, block: &ChainBlock) -> Vec<Vec<Row>> {
    let theme = ctx.theme;
    let row =
        |part, label: &str, value, remark| Row { part: Some(part), label: label.to_owned(), value, remark, style: theme.text };
    let payments = |count| format::plural(count, "payment", "payments");
    let (hash, nonce) = (block.hashes.0.to_string(), block.header.and_then(|header| header.nonce));
    let mut header =
        vec![row(Parent, "parent", block.hashes.1.to_string(), format!("hash of block {}", block.height.saturating_sub(1)))];
    let count =
        block.transfers.as_ref().filter(|_| block.refused.is_some()).map_or(block.transactions.into(), |all| all.len() as u64);
    header.extend(
        block.header.map(|it| row(MerkleRoot, "Merkle root", it.tx_root.to_string(), format!("of its {}", payments(count)))),
    );
    header.extend(nonce.map(|nonce| row(Nonce, "nonce", format::exact(nonce), "found by trying".to_owned())));
    let zeros = format::plural(leading_zeros(&hash) as u64, "leading zero", "leading zeros");
    let mut result = vec![row(Hash, "hash", hash, format!("of the header: {zeros}"))];
    result.extend(target(block).map(|target| row(Target, "target", target, odds(block.difficulty))));
    let refused = block.refused.iter().map(|copy| {
        let row = |label: &str, value, remark| Row { part: None, label: label.to_owned(), value, remark, style: theme.bad };
        vec![
            row("changed copy", format!("from {}", copy.sender), format!("with {}", payments(copy.body.transactions as u64))),
            row("Merkle root", copy.body.tx_root.to_string(), format!("differs: {} refuses it", copy.node)),
        ]
    });
    [header, result].into_iter().chain(refused).collect()
}
