//! What a node mines, and what waits in its mempool.

use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Known, NodeSnapshot};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The height of the mining panel, including its frame.
pub(crate) const ROWS: u16 = 9;
/// The width of the mining panel's label column.
const LABEL: usize = 12;

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &NodeSnapshot) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, "Mining and mempool", "");

    let hash_rate = match node.mining {
        Some(mining) => format!("{} hashes/s", format::count(mining.tries_per_second)),
        None => "off".to_owned(),
    };
    let (count, bytes) = node.mempool;
    let payments = format::plural(count, "payment", "payments");
    let mempool = format!("{payments}, {}", format::bytes(bytes));
    let reorgs = match node.reorgs {
        (0, _) => "none".to_owned(),
        (count, deepest) => format!("{} (deepest {deepest})", format::count(count)),
    };
    let blocks = format!(
        "mined {}, received {}",
        format::count(node.blocks_mined),
        format::count(node.blocks_received)
    );

    // The totals of a watched node would be too low until it has sent its history.
    let total = |text: String| if node.lacks_history { Known::Unknown } else { node.lasting(text) };
    let rows = [
        ("mining", node.passing(hash_rate)),
        ("own block", node.passing(own_block_interval(node))),
        ("mempool", node.passing(mempool)),
        ("this run", total(blocks)),
        ("balance", node.lasting(format::coins(node.balance))),
        ("reorgs", total(reorgs)),
        ("addresses", node.passing(format!("{} known", node.known_addresses))),
    ];
    for (row, (label, value)) in rows.into_iter().enumerate() {
        let (text, style) = if value == Known::Unknown {
            ("unknown".to_owned(), theme.label)
        } else {
            ctx.known(value, theme.text)
        };
        let mut writer = ctx.line(layout::row(inside, row));
        writer.skip(1).left(LABEL, label, theme.label).put(&text, style);
    }
}

/// Says how often a node can expect to mine a block, at its hash rate and the current difficulty.
fn own_block_interval(node: &NodeSnapshot) -> String {
    let Some(mining) = node.mining.filter(|mining| mining.tries_per_second > 0) else {
        return "none expected".to_owned();
    };
    let seconds = mining.difficulty as f64 / mining.tries_per_second as f64;
    let interval = Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX);
    let text = if seconds < 60.0 { format::millis(interval) } else { format::duration(interval) };
    format!("about every {text}")
}
