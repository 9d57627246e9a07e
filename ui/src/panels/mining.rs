//! What a node mines, and what waits in its mempool.

use crate::canvas::layout;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Known, Node};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The height of the mining panel, including its frame.
pub(crate) const ROWS: u16 = 9;
/// The width of the mining panel's label column.
const LABEL: usize = 12;

pub(crate) fn draw(ctx: &mut RenderContext<'_>, area: Rect, node: &Node) {
    let theme = ctx.theme;
    let inside = ctx.frame(area, "Mining and mempool", "");
    let (count, bytes) = node.mempool;
    let mining = node.mining;
    let tries = mining.map_or_else(
        || "off".to_owned(),
        |mining| format!("{} hashes/s", format::count(mining.tries_per_second)),
    );
    let mining = mining.filter(|mining| mining.tries_per_second > 0);
    let own_block =
        match mining.map(|mining| mining.difficulty as f64 / mining.tries_per_second as f64) {
            Some(seconds) if seconds < 60.0 => {
                format!("about every {}", format::millis(Duration::from_secs_f64(seconds)))
            }
            Some(seconds) => {
                format!(
                    "about every {}",
                    format::duration(Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX))
                )
            }
            None => "none expected".to_owned(),
        };
    let reorgs = match node.reorgs {
        (0, _) => "none".to_owned(),
        (count, deepest) => format!("{} (deepest {deepest})", format::count(count)),
    };
    let blocks = format!(
        "mined {}, received {}",
        format::count(node.blocks_mined),
        format::count(node.blocks_received)
    );
    let counted =
        |text: String| if node.lacks_history { Known::Unknown } else { node.lasting(text) };
    let rows = [
        ("mining", node.passing(tries)),
        ("own block", node.passing(own_block)),
        (
            "mempool",
            node.passing(format!(
                "{}, {}",
                format::plural(count, "payment", "payments"),
                format::bytes(bytes)
            )),
        ),
        ("this run", counted(blocks)),
        ("balance", node.lasting(format::coins(node.balance))),
        ("reorgs", counted(reorgs)),
        ("addresses", node.passing(format!("{} known", node.known_addresses))),
    ];
    for (row, (label, value)) in rows.into_iter().enumerate() {
        let (text, style) = if value == Known::Unknown {
            ("unknown".to_owned(), theme.label)
        } else {
            ctx.known(value, theme.text)
        };
        ctx.line(layout::row(inside, row))
            .skip(1)
            .left(LABEL, label, theme.label)
            .put(&text, style);
    }
}
