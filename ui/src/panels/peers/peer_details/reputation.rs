//! A peer's reputation as a sum of its causes.

use super::reputation_style;
use crate::canvas::layout;
use crate::state::RenderContext;
use crate::widgets::list::Scroll;
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_scenario::state::model::{Peer, ReputationCause, ReputationRules};
use rumormill_scenario::values::format;

/// The width of a number of reputation points.
const POINTS: usize = 6;

/// Returns the terms of a peer's reputation in tenths of a point, rounded so that they add up to
/// the rounded sum. Terms that round to zero are left out.
fn rounded_terms(peer: &Peer) -> Vec<(i64, &ReputationCause)> {
    let mut terms = Vec::new();
    let mut hundredths = 0_i64;
    for term in &peer.reputation_terms {
        let before = tenths(hundredths);
        hundredths = hundredths.saturating_add((term.points * 100.0).round() as i64);
        terms.push((tenths(hundredths) - before, &term.cause));
    }
    terms.retain(|(tenths, _)| *tenths != 0);
    terms
}

const fn tenths(hundredths: i64) -> i64 {
    hundredths.saturating_add(5).div_euclid(10)
}

/// Formats tenths of a point with a sign, as in `+2.0` or `-0.1`.
fn signed(tenths: i64) -> String {
    if tenths == 0 { "0".to_owned() } else { format!("{:+.1}", tenths as f64 / 10.0) }
}

/// Returns the number of rows needed for the terms of a peer's reputation, their hourly limits and
/// their sum.
pub(super) fn sum_rows(peer: &Peer) -> usize {
    let terms = rounded_terms(peer);
    let limits = terms.iter().filter(|(_, cause)| cause.hourly_limit().is_some()).count();
    terms.len() + limits + 1
}

fn describe(ctx: &RenderContext<'_>, cause: &ReputationCause) -> String {
    match cause {
        // Omit the count of a conduct with an hourly limit, because it stops at the limit although
        // the peer goes on.
        ReputationCause::Conduct { reason, .. } if cause.hourly_limit().is_some() => {
            reason.to_string()
        }
        ReputationCause::Conduct { reason, count } => {
            format!(
                "{}{} {}",
                format::exact(*count),
                ctx.glyphs.set.choose("×", "x"),
                reason.short()
            )
        }
        ReputationCause::Unknown => "from changes that weren't observed".to_owned(),
        ReputationCause::Cap => "beyond the limit of 100".to_owned(),
        ReputationCause::Decay => "faded over time".to_owned(),
    }
}

/// A line of the reputation sum: the points, their style, and their cause.
type Line = (String, Style, String);

fn sum_lines(ctx: &RenderContext<'_>, peer: &Peer, rules: Option<ReputationRules>) -> Vec<Line> {
    let theme = ctx.theme;
    let terms = rounded_terms(peer);
    let mut lines = Vec::new();
    for (tenths, cause) in &terms {
        let style = match cause {
            ReputationCause::Conduct { .. } if *tenths < 0 => theme.warn,
            ReputationCause::Conduct { .. } => theme.ok,
            _ => theme.label,
        };
        lines.push((signed(*tenths), style, describe(ctx, cause)));
        if let Some(limit) = cause.hourly_limit() {
            lines.push((String::new(), theme.label, format!("(earns at most +{limit} an hour)")));
        }
    }

    let sum = terms.iter().map(|(tenths, _)| *tenths).fold(0, i64::saturating_add);
    let text = if terms.is_empty() { "no penalty or reward yet" } else { "in total" };
    let style = reputation_style(theme, peer.reputation, rules).bold();
    lines.push((signed(sum), style, text.to_owned()));
    lines
}

pub(super) fn draw(
    ctx: &mut RenderContext<'_>,
    area: Rect,
    rules: Option<ReputationRules>,
    peer: &Peer,
    has_left: bool,
    scroll: &mut Scroll,
) {
    let theme = ctx.theme;
    let rounded = peer.reputation.round();
    let value = if rounded == 0.0 { "0".to_owned() } else { format!("{rounded:+}") };
    let inside = ctx.frame(
        area,
        &format!("Why its reputation {} {value}", if has_left { "was" } else { "is" }),
        "",
    );

    let lines = sum_lines(ctx, peer, rules);
    let visible = scroll.visible(inside.height.into(), lines.len());
    ctx.mark_cut(&visible, lines.len());
    for (at, position) in layout::rows(inside, visible) {
        let (points, style, cause) = &lines[position];
        ctx.line(at).right(POINTS, points, *style).skip(1).put(cause, theme.text);
    }

    if usize::from(inside.height) > lines.len()
        && let Some(rules) = rules
    {
        ctx.placeholder(layout::bottom(inside, 1).1, &describe_rules(rules));
    }
}

fn describe_rules(rules: ReputationRules) -> String {
    let ban = rules.ban_points();
    if rules.disconnect <= rules.ban {
        return format!("a peer is banned at {ban}");
    }
    format!("a peer is dropped at {}, banned at {ban}", rules.disconnect_points())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use rumormill_node::proto::Contribution;
    use rumormill_scenario::state::model::ReputationTerm;

    #[test]
    fn reward_with_a_limit_has_a_row_for_that() {
        let rows = |contribution: Contribution| {
            let cause =
                ReputationCause::Conduct { reason: contribution.to_string().into(), count: 20 };
            sum_rows(&Peer {
                reputation_terms: vec![ReputationTerm { cause, points: 2.0 }],
                ..Peer::default()
            })
        };
        assert_eq!([Contribution::Block, Contribution::Transactions(3)].map(rows), [2, 3]);
    }

    proptest! {
        #[test]
        fn rounded_terms_add_up(hundredths in prop::collection::vec(-10_000..10_000_i64, 0..8)) {
            let term = |points: &i64| ReputationTerm {
                cause: ReputationCause::Decay,
                points: *points as f64 / 100.0,
            };
            let reputation_terms = hundredths.iter().map(term).collect();
            let peer = Peer { reputation_terms, ..Peer::default() };

            let shown: i64 = rounded_terms(&peer).iter().map(|(tenths, _)| tenths).sum();
            prop_assert!((shown * 10 - hundredths.iter().sum::<i64>()).abs() <= 5);
        }
    }
}
