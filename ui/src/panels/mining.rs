//! What a node mines, and what waits in its mempool.

use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Node, NodeState};
use rumormill_scenario::values::format;
use std::time::Duration;

/// Rows of the panel, with its frame.
pub(crate) const ROWS: u16 = 9;
/// Columns of a label.
const LABEL: usize = 12;

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, "Mining and mempool", "");
    let (count, bytes) = node.mempool;
    let mining = node.mining.filter(|_| node.state != NodeState::Down);
    let tries = mining.map_or_else(|| "off".to_owned(), |mining| format!("{} hashes/s", format::count(mining.tries_per_second)));
    let mining = mining.filter(|mining| mining.tries_per_second > 0);
    let own_block = match mining.map(|mining| mining.difficulty as f64 / mining.tries_per_second as f64) {
        Some(seconds) if seconds < 60.0 => format!("about every {}", format::millis(Duration::from_secs_f64(seconds))),
        Some(seconds) => {
            format!("about every {}", format::duration(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX)))
        }
        None => "none expected".to_owned(),
    };
    let reorgs = match node.reorgs {
        _ if node.lacks_history => "unknown".to_owned(),
        (0, _) => "none".to_owned(),
        (count, deepest) => format!("{} (deepest {deepest})", format::count(count)),
    };
    let blocks = format!("mined {}, received {}", format::count(node.blocks_mined), format::count(node.blocks_received));
    let rows = [
        ("mining", tries),
        ("own block", own_block),
        ("mempool", format!("{}, {}", format::plural(count, "payment", "payments"), format::bytes(bytes))),
        ("this run", if node.lacks_history { "unknown".to_owned() } else { blocks }),
        ("balance", format::coins(node.balance)),
        ("reorgs", reorgs),
        ("addresses", format!("{} known", node.known_addresses)),
    ];
    for (row, (label, value)) in rows.iter().enumerate() {
        ctx.line(layout::row(inside, row)).skip(1).left(LABEL, label, theme.label).put(value, theme.text);
    }
}
