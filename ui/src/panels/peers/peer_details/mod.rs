//! Explains one peer in three panels: the facts about it, its traffic, and its reputation.

mod facts;
mod reputation;
mod traffic;

use crate::canvas::layout::{self, Size};
use crate::state::RenderContext;
use crate::state::peer_rows::PeerRow;
use crate::style::theme::Theme;
use crate::widgets::list::{Scroll, rows};
use ratatui::layout::Rect;
use ratatui::style::Style;
use rumormill_node::proto::DropReason;
use rumormill_scenario::state::model::{NodeSnapshot, Peer, PeerTrouble, ReputationRules};
use rumormill_scenario::values::format;
use std::cmp::Reverse;
use std::time::Duration;

/// The round-trip time from which a ping is shown as slow.
const SLOW_PING: Duration = Duration::from_millis(500);
/// The round-trip time from which a ping is shown as very slow.
const VERY_SLOW_PING: Duration = Duration::from_secs(2);
/// The minimum width at which the three panels about a peer are side by side.
const ROOM_FOR_THREE: u16 = 118;
/// The percentage of the width for a peer's facts when the three panels are side by side.
const FACTS_SHARE: u16 = 32;
/// The percentage of the width for a peer's traffic when the three panels are side by side.
const TRAFFIC_SHARE: u16 = 31;
/// The percentage of the width for a peer's facts when the other two panels are stacked beside
/// them.
const NARROW_FACTS_SHARE: u16 = 46;

/// Returns the style of a reputation, which is red if a node with these `rules` drops the peer.
pub(crate) fn reputation_style(theme: &Theme, value: f64, rules: Option<ReputationRules>) -> Style {
    if rules.is_some_and(|rules| value <= rules.disconnect_points()) {
        theme.bad
    } else if value <= -0.5 {
        theme.warn
    } else if value < 0.5 {
        theme.label
    } else {
        theme.ok
    }
}

/// Summarizes dropped messages by reason, the most frequent first:
/// `3 duplicates, 1 message (rate limit exceeded)`.
pub(crate) fn drops(drops: &[(String, u64)]) -> String {
    let mut drops: Vec<_> = drops.iter().collect();
    drops.sort_by_key(|(_, count)| Reverse(*count));

    let texts: Vec<String> =
        drops.into_iter().map(|(reason, count)| dropped(reason, *count)).collect();
    if texts.is_empty() { "nothing".to_owned() } else { texts.join(", ") }
}

fn dropped(reason: &str, count: u64) -> String {
    if is_duplicate(reason) {
        format::plural(count, "duplicate", "duplicates")
    } else {
        format!("{} ({reason})", format::plural(count, "message", "messages"))
    }
}

fn is_duplicate(reason: &str) -> bool {
    reason == DropReason::Duplicate.to_string()
}

/// Returns a peer's user agent, or `simulated` for a simulated node. Simulated nodes have no
/// address, and send a fixed user agent so that simulations give the same results in every release.
pub(super) fn agent<'a>(ctx: &RenderContext<'_>, peer: &'a Peer) -> &'a str {
    let is_simulated = peer
        .node
        .and_then(|index| ctx.snapshot.node(index))
        .is_some_and(|node| node.address.is_empty());
    if is_simulated { "simulated" } else { &peer.agent }
}

/// Formats a peer's chain height for a table: `1,501`, or `≥1,501` for a lower bound.
pub(crate) fn height(ctx: &RenderContext<'_>, peer: &Peer) -> String {
    match peer {
        Peer { is_ready: false, .. } => "?".to_owned(),
        Peer { is_height_lower_bound: true, .. } => {
            format!("{}{}", ctx.glyphs.set.choose("≥", ">="), format::exact(peer.height))
        }
        _ => format::exact(peer.height),
    }
}

pub(crate) const fn height_style(theme: &Theme, trouble: Option<PeerTrouble>) -> Style {
    if matches!(trouble, Some(PeerTrouble::Behind(_))) { theme.warn } else { theme.text }
}

/// Returns the width of a column with the chain heights of a node's peers.
pub(crate) fn height_columns(node: &NodeSnapshot) -> usize {
    let columns = |peer: &Peer| {
        format::exact(peer.height).len() + if peer.is_height_lower_bound { ">=".len() } else { 0 }
    };
    node.peers.iter().map(columns).max().unwrap_or(0).max("height".len()) + 1
}

/// Formats a peer's last round-trip time for a table, with a warning style if it is slow.
pub(crate) fn ping(theme: &Theme, peer: &Peer) -> (String, Style) {
    match peer.rtt {
        Some(rtt) if rtt >= VERY_SLOW_PING => (format::millis(rtt), theme.bad),
        Some(rtt) if rtt >= SLOW_PING => (format::millis(rtt), theme.warn),
        Some(rtt) => (format::millis(rtt), theme.text),
        None if peer.silent_since.is_some() => ("silent".to_owned(), theme.warn),
        None => ("?".to_owned(), theme.text),
    }
}

/// The screen areas of the three panels about a peer.
#[derive(Debug, PartialEq, Eq)]
struct Areas {
    facts: Rect,
    traffic: Rect,
    reputation: Rect,
}

impl Areas {
    /// Lays out the three panels about a peer. On a narrow screen, the reputation gets its
    /// `sum_rows`, and the traffic gets the rows below it.
    fn new(area: Rect, size: Size, sum_rows: usize) -> Self {
        if area.width >= ROOM_FOR_THREE {
            let (facts, rest) = layout::left(area, layout::share(area.width, FACTS_SHARE));
            let (traffic, reputation) =
                layout::left(rest, layout::share(area.width, TRAFFIC_SHARE));
            return Self { facts, traffic, reputation };
        }

        let (facts, right) = layout::left(area, layout::share(area.width, NARROW_FACTS_SHARE));
        let right = layout::left(right, u16::from(size != Size::Full)).1;
        let least_traffic = size.border_rows() + 2;
        let reputation_rows =
            rows(sum_rows, size.border_rows()).min(right.height.saturating_sub(least_traffic));
        let (reputation, traffic) = layout::top(right, reputation_rows);
        Self { facts, traffic, reputation }
    }
}

/// The state of the three panels about a peer: facts, traffic and reputation. The facts and the
/// reputation scroll together.
#[derive(Clone, Default)]
pub(crate) struct PeerDetails {
    facts: Scroll,
    reputation: Scroll,
}

impl PeerDetails {
    pub(crate) fn step(&mut self, by: isize) {
        self.facts.step(by);
        self.reputation.step(by);
    }

    pub(crate) fn draw(
        &mut self,
        ctx: &mut RenderContext<'_>,
        area: Rect,
        node: &NodeSnapshot,
        row: PeerRow<'_>,
    ) {
        let Some(peer) = row.last_seen() else {
            return facts::draw(ctx, area, node, row, &mut self.facts);
        };

        let areas = Areas::new(area, Size::of(ctx.buf.area), reputation::sum_rows(peer));
        let has_left = row.connected().is_none();
        traffic::draw(ctx, areas.traffic, peer, has_left);
        reputation::draw(ctx, areas.reputation, node.rules, peer, has_left, &mut self.reputation);
        facts::draw(ctx, areas.facts, node, row, &mut self.facts);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panels_are_side_by_side_only_on_a_wide_screen() {
        let wide = Areas::new(Rect::new(0, 0, ROOM_FOR_THREE, 10), Size::Full, 4);
        assert_eq!([wide.facts, wide.traffic, wide.reputation].map(|area| area.height), [10; 3]);

        let narrow = Areas::new(Rect::new(0, 0, ROOM_FOR_THREE - 1, 12), Size::Full, 4);
        assert_eq!(
            [narrow.facts, narrow.reputation, narrow.traffic].map(|area| area.height),
            [12, 6, 6]
        );
    }

    #[test]
    fn long_sum_leaves_room_for_the_traffic() {
        assert_eq!(Areas::new(Rect::new(0, 0, 80, 9), Size::Compact, 20).traffic.height, 3);
    }
}
