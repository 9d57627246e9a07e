//! What the panels about proof of work share: a hash in large type, and the tries of a search.

use super::digits::{self, DigitSize};
use crate::canvas::layout;
use crate::panels::chain::block_details::{leading_zeros, put_hash};
use crate::stage::search::Search;
use crate::state::RenderContext;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::values::format;

/// The number of hex digits in a whole hash.
pub(super) const HASH_DIGITS: usize = 64;
/// The width in columns of the nonce in a list of mining attempts.
const NONCE: usize = 10;
/// The width in columns of the verdict on a mining attempt, including the gap before it.
const VERDICT: usize = 20;

/// Returns the largest digit size at which a hash fits into `rows`, or `None` if only ordinary text
/// is possible.
pub(super) fn large_size(ctx: &RenderContext<'_>, rows: u16) -> Option<DigitSize> {
    let sizes: &[DigitSize] = ctx.glyphs.set.choose(&[DigitSize::Tall, DigitSize::Wide], &[]);
    sizes.iter().copied().find(|size| size.rows() <= rows)
}

/// Draws as many of a hash's first digits as fit, in large type, with its leading zeros
/// highlighted.
pub(super) fn draw_large_hash(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    hash: &str,
    size: DigitSize,
    style: Style,
) {
    let zeros = leading_zeros(hash);
    let columns = size.columns("0") as u16;

    let mut rest = area;
    for (position, digit) in hash.chars().take((area.width / columns).into()).enumerate() {
        let cell;
        (cell, rest) = layout::left(rest, columns);
        digits::draw_character(
            ctx,
            cell,
            digit,
            size,
            if position < zeros { ctx.theme.ok } else { style },
        );
    }
}

pub(super) fn progress(search: &Search) -> String {
    format!(
        "{}; it takes {} on average",
        format::plural(search.tries, "try", "tries"),
        format::exact(search.difficulty)
    )
}

/// Draws the latest attempts of a nonce search that fit, the last one at the bottom. `failure` and
/// `success` are the verdicts for a hash that is too high, and for one that is low enough.
pub(super) fn draw_tries(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    search: &Search,
    failure: &str,
    success: &str,
) {
    let theme = ctx.theme;
    let failure = format!("{} {failure}", ctx.glyphs.down);
    let success = format!("{} {success}", ctx.glyphs.set.choose("✓", "+"));
    let earlier = search.latest.len().saturating_sub(area.height.into());

    for (row, (nonce, hash)) in area.rows().zip(search.latest.iter().skip(earlier)) {
        let is_found = search.is_low_enough(hash);
        let mut writer = ctx.line(row);
        writer
            .put("nonce ", theme.label)
            .left(NONCE, &nonce.to_string(), theme.text)
            .put("hash ", theme.label);
        let digits = writer.room().saturating_sub(VERDICT).min(HASH_DIGITS);
        put_hash(&mut writer, theme, &hash.to_string(), digits);

        if is_found {
            writer.skip(2).put(&success, theme.ok.bold());
            ctx.highlight_row(row);
        } else {
            writer.skip(2).put(&failure, theme.bad.not_bold());
        }
    }
}
