//! The animation of an item's spread over the network, in slow motion. An item is a block, a
//! published message, a rumor, or whatever the user has sent. The animation follows entirely from
//! the arrivals that the nodes reported.
//!
//! One item is animated at a time. Between animations, the picture rests on the final state of the
//! last one.

use super::action_tracker::is_same;
use rumormill_scenario::state::limits::BLOCK_HOPS;
use rumormill_scenario::state::model::{Clock, Hop, NodeSnapshot, RelayKind, RelayTrace, Snapshot};
use std::collections::BTreeMap;
use std::iter::successors;
use std::sync::Arc;
use std::time::Duration;

/// The suffix for the title of an animation that is slower than the events that it shows.
pub(crate) const SLOW_MOTION: &str = "in slow motion";

/// The duration of the animation of a block or message spreading over the network.
const LENGTH: Duration = Duration::from_millis(1_500);
/// The duration of the animation of a message that the user has sent. It is longer than others,
/// because the user first has to look over to the map.
const YOUR_LENGTH: Duration = Duration::from_secs(3);
/// The longest time for which the animation of the user's own message stays while some nodes lack
/// it.
const YOUR_WAIT: Duration = Duration::from_secs(10);
/// How long the last frame of a message's animation remains before the next one can start.
const PAUSE: Duration = Duration::from_millis(500);

#[derive(Debug, Default)]
pub(crate) struct Spread {
    /// The block or message whose propagation is being animated.
    moving: Option<Arc<RelayTrace>>,
    /// For each node, the delay after which it got the block or message, and the number of hops.
    arrivals: BTreeMap<u32, (Duration, u8)>,
    /// The time for which the current animation has been playing.
    played: Duration,
    /// The last block or message that was animated, or skipped.
    last: Option<Arc<RelayTrace>>,
    /// The last of the user's own messages that was animated, or skipped.
    yours: Option<Arc<RelayTrace>>,
}

impl Spread {
    /// Advances the propagation animation by `by`. When it ends, the newest block or message is
    /// shown next, and older ones are skipped. Returns whether the picture changes.
    pub(crate) fn advance(&mut self, snapshot: &Snapshot, by: Duration) -> bool {
        self.catch_up_with_note(snapshot);
        if self.is_running() {
            self.play(snapshot, by);
            true
        } else {
            self.turn_to_newest(snapshot)
        }
    }

    /// Advances the running animation by `by`, and ends it once it is over.
    fn play(&mut self, snapshot: &Snapshot, by: Duration) {
        let is_yours = self.is_yours();
        let length = self.length();
        let Some(item) = &mut self.moving else { return };
        self.played += by;

        // Take over the latest record of the item, because it may still be spreading.
        let newer =
            snapshot.relays.iter().find(|relay| relay.key == item.key && relay.kind == item.kind);
        if let Some(newer) = newer {
            item.clone_from(newer);
        }
        self.arrivals = arrivals(item);

        let (reached, running) = item.seen;
        let waits_for_nodes = is_yours && reached < running && self.played < YOUR_WAIT;
        if self.played < length + PAUSE || waits_for_nodes {
            return;
        }

        if is_yours {
            self.skip(snapshot);
        } else {
            self.last = self.moving.take();
        }
    }

    /// Starts animating the newest block or message if it hasn't been shown yet, or else updates
    /// the still picture of how it spread. Returns whether the picture changes.
    fn turn_to_newest(&mut self, snapshot: &Snapshot) -> bool {
        let Some(newest) = snapshot.relays.iter().find(has_spread) else { return false };
        let is_new = self.last.as_ref().is_none_or(|last| last.key != newest.key);
        if is_new && newest.is_timed() {
            self.start(newest);
            return true;
        }

        // Two cases change the picture without an animation: a new item has spread instantly, over
        // links without latency, or a rumor has reached more nodes since its animation ended.
        let has_changed = is_new || self.arrivals.len() + self.untraced() != newest.seen.0 as usize;
        if has_changed {
            self.rest_on(newest);
        }
        has_changed
    }

    fn start(&mut self, item: &Arc<RelayTrace>) {
        self.moving = Some(Arc::clone(item));
        self.arrivals = arrivals(item);
        self.played = Duration::ZERO;
    }

    /// Ends the animation, and shows the final state of a block's or message's propagation.
    fn rest_on(&mut self, item: &Arc<RelayTrace>) {
        self.moving = None;
        self.last = Some(Arc::clone(item));
        self.arrivals = arrivals(item);
    }

    /// Interrupts the current animation to show the user's latest message, as soon as that message
    /// has reached another node.
    pub(super) fn prefer(&mut self, yours: Option<&Arc<RelayTrace>>) {
        let Some(relay) = yours else { return };
        let can_be_animated = has_paths(relay) && relay.is_timed();
        let is_old_news =
            self.yours.as_ref().is_some_and(|known| is_same(known, relay) || known.at > relay.at);
        if can_be_animated && !is_old_news {
            self.yours = Some(Arc::clone(relay));
            self.start(relay);
        }
    }

    /// Returns whether the animation shows a message that the user has sent.
    pub(crate) fn is_yours(&self) -> bool {
        self.moving
            .as_ref()
            .zip(self.yours.as_ref())
            .is_some_and(|(shown, yours)| is_same(shown, yours))
    }

    fn length(&self) -> Duration {
        if self.is_yours() { YOUR_LENGTH } else { LENGTH }
    }

    /// Returns the noun for what is being animated, such as `block` or `your rumor`.
    pub(crate) fn subject(&self) -> &'static str {
        let kind = self.moving.as_ref().map(|item| item.kind);
        if !self.is_yours() {
            return if kind == Some(RelayKind::Message) { "message" } else { "block" };
        }
        match kind {
            Some(RelayKind::Block) => "your block",
            Some(RelayKind::Transaction) => "your payment",
            _ => "your rumor",
        }
    }

    /// Skips to the end of the animation of any block or message that is older than the story's
    /// current note. The note describes the present, so animating an earlier message would
    /// contradict it.
    pub(crate) fn catch_up_with_note(&mut self, snapshot: &Snapshot) {
        let Some((note_time, _)) = snapshot.note() else { return };
        // A run that waits at a note has stopped a little after it, so count that time too.
        let note_time =
            if snapshot.waits_for_reader() { snapshot.clock.elapsed } else { note_time };
        self.moving.take_if(|item| item.at <= note_time);

        let Some(newest) = snapshot.relays.iter().find(has_spread) else { return };
        let is_known = self.last.as_ref().is_some_and(|last| Arc::ptr_eq(last, newest))
            && !self.arrivals.is_empty();
        if newest.at <= note_time && !is_known {
            self.rest_on(newest);
        }
    }

    /// Ends the animation, and marks all blocks and messages so far as shown, because they are too
    /// old to animate.
    pub(crate) fn skip(&mut self, snapshot: &Snapshot) {
        *self = Self { yours: self.yours.take(), ..Self::default() };
        if let Some(newest) = snapshot.relays.iter().find(has_spread) {
            self.rest_on(newest);
        }
    }

    /// Returns the block or message that is being animated, or else the last one. [`Self::hops`]
    /// refers to it.
    pub(crate) fn latest(&self) -> Option<&RelayTrace> {
        if self.arrivals.is_empty() {
            return None;
        }
        self.moving.as_deref().or(self.last.as_deref())
    }

    /// Returns the number of nodes that got the latest block or message after the limit on recorded
    /// hops was reached. Which nodes they are is unknown.
    pub(crate) fn untraced(&self) -> usize {
        self.latest().map_or(0, |item| (item.seen.0 as usize).saturating_sub(item.hops.len()))
    }

    pub(crate) fn is_running(&self) -> bool {
        self.moving.is_some()
    }

    /// Returns the animation's current position, as the time since the block or message first
    /// reached a node.
    fn now(&self, item: &RelayTrace) -> Duration {
        item.took.mul_f64((self.played.as_secs_f64() / self.length().as_secs_f64()).min(1.0))
    }

    /// Returns whether the animated block or message has reached a node yet. Returns `None` if no
    /// animation is running, or if the node doesn't get it, as in another partition.
    pub(crate) fn has_arrived(&self, node: u32) -> Option<bool> {
        let item = self.moving.as_ref()?;
        self.arrivals.get(&node).map(|(after, _)| *after <= self.now(item))
    }

    /// Returns whether a node never gets the animated block or message, because the run is paused
    /// before that or the node is cut off.
    pub(crate) fn is_unreached(&self, node: &NodeSnapshot) -> bool {
        if self.untraced() > 0 {
            return false;
        }

        let may_lack = self
            .moving
            .as_ref()
            .is_some_and(|item| item.height.is_none_or(|height| node.height < height));
        (may_lack || self.is_yours()) && !self.arrivals.contains_key(&node.index)
    }

    /// Returns the largest number of hops to any node, including those that the animation hasn't
    /// reached yet. The colors of all hops depend on it.
    pub(crate) fn depth(&self) -> u8 {
        self.arrivals.values().map(|(_, hops)| *hops).max().unwrap_or(0)
    }

    /// Returns the number of hops that the latest block or message took to reach a node, or `None`
    /// if it hasn't arrived there. The result stays valid until the next block or message spreads.
    pub(crate) fn hops(&self, node: u32) -> Option<u8> {
        let is_on_its_way = self.has_arrived(node) == Some(false);
        if is_on_its_way {
            return None;
        }
        self.arrivals.get(&node).map(|(_, hops)| *hops)
    }

    /// Returns the copies that are in transit in the animation: the sender, the receiver, and the
    /// fraction of the link covered.
    pub(crate) fn in_transit(&self) -> Vec<(u32, u32, f64)> {
        let Some(item) = &self.moving else { return Vec::new() };
        let now = self.now(item);
        let copy = |hop: &Hop| {
            let from = hop.from?;
            // Assume that the sender relayed the item as soon as it had it.
            let (sent, _) = *self.arrivals.get(&from)?;
            let way = hop.after.saturating_sub(sent).as_secs_f64();
            (sent <= now && now < hop.after)
                .then(|| (from, hop.node, (now - sent).as_secs_f64() / way))
        };
        item.hops.iter().filter_map(copy).collect()
    }

    /// Returns the name of the [latest](Self::latest) block or message, such as `block 41`.
    pub(crate) fn name(&self) -> Option<String> {
        let item = self.latest()?;
        let height = item.height.map(|height| format!(" {height}")).unwrap_or_default();
        Some(match item.kind {
            RelayKind::Message if !self.is_yours() => item.note.clone(),
            _ => format!("{}{height}", self.subject()),
        })
    }

    /// Returns the title of the running animation, such as `block 41 in slow motion`.
    pub(crate) fn title(&self, clock: &Clock) -> Option<String> {
        let item = self.moving.as_ref()?;
        let speed = f64::from(clock.measured_percent.unwrap_or(clock.speed_percent)) / 100.0;
        let slower = self.length().as_secs_f64() / item.took.as_secs_f64() * speed;
        let subject = self.name()?;
        Some(if slower >= 2.0 { format!("{subject} {SLOW_MOTION}") } else { subject })
    }
}

/// Returns whether a relayed message is a block or a published message with enough known hops to
/// animate. Other kinds are animated only if the user sent them.
fn has_spread(relay: &&Arc<RelayTrace>) -> bool {
    matches!(relay.kind, RelayKind::Block | RelayKind::Message) && has_paths(relay)
}

/// Returns whether enough hops of a block or message are known to draw its propagation paths.
fn has_paths(relay: &RelayTrace) -> bool {
    // In very large networks, only the first arrivals are traced. Those of a payment are too few
    // for a picture.
    let has_enough = relay.hops.len() == BLOCK_HOPS.min(relay.seen.0 as usize);
    relay.hops.len() > 1 && !relay.has_unknown_start && has_enough
}

/// Returns the delay after which each node got a block or message, and the number of hops that this
/// took.
fn arrivals(item: &RelayTrace) -> BTreeMap<u32, (Duration, u8)> {
    let senders: BTreeMap<_, _> = item.hops.iter().map(|hop| (hop.node, hop.from)).collect();
    let mut arrivals = BTreeMap::new();
    for hop in &item.hops {
        // A sender can be listed after its receivers, if it has passed on pieces of a message.
        let path = successors(hop.from, |node| *senders.get(node)?);
        let hops = path.take(u8::MAX.into()).filter(|node| senders.contains_key(node)).count();
        arrivals.insert(hop.node, (hop.after, hops as u8));
    }
    arrivals
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::preset::{Moment, Scene};
    use rumormill_scenario::state::model::Hop;

    fn hop(node: u32, from: Option<u32>, millis: u64) -> Hop {
        Hop { node, from, after: Duration::from_millis(millis) }
    }

    /// A block travels from n0 over n1 to n2, and directly to n3.
    fn snapshot(id: &str) -> Snapshot {
        let hops =
            vec![hop(0, None, 0), hop(1, Some(0), 10), hop(3, Some(0), 20), hop(2, Some(1), 30)];
        let took = Duration::from_millis(30);
        let block = RelayTrace {
            id: id.to_owned(),
            key: id.bytes().next().map(u64::from),
            height: Some(7),
            kind: RelayKind::Block,
            hops,
            took,
            seen: (4, 4),
            ..RelayTrace::default()
        };
        let other = RelayTrace { kind: RelayKind::Transaction, ..block.clone() };
        Snapshot { relays: vec![other.into(), block.into()], ..Snapshot::default() }
    }

    /// The same with a block from this second, and a note from the fifth.
    fn told(id: &str, second: u64) -> Snapshot {
        let mut snapshot = snapshot(id);
        Arc::make_mut(&mut snapshot.relays[1]).at = Duration::from_secs(second);
        let scene = Scene { note: Some("All nodes agree.".to_owned()), ..Scene::default() };
        snapshot.story.push(Moment { at: Duration::from_secs(5), scene });
        snapshot
    }

    /// The nodes that have the block, and the copies on their way with their share of it in
    /// percent.
    fn picture(spread: &Spread) -> (Vec<u32>, Vec<(u32, u32, u32)>) {
        let arrived = (0..4).filter(|node| spread.has_arrived(*node) == Some(true)).collect();
        (
            arrived,
            spread
                .in_transit()
                .into_iter()
                .map(|(from, to, share)| (from, to, (share * 100.0).round() as u32))
                .collect(),
        )
    }

    #[test]
    fn each_dot_and_color_comes_from_an_arrival() {
        let snapshot = snapshot("a");
        let mut spread = Spread::default();
        assert!(spread.advance(&snapshot, LENGTH));
        assert_eq!(
            picture(&spread),
            (vec![0], vec![(0, 1, 0), (0, 3, 0)]),
            "it begins at its miner"
        );
        let mut pictures = Vec::new();
        for _ in 0..6 {
            spread.advance(&snapshot, LENGTH / 6);
            pictures.push(picture(&spread));
        }
        let expected = [
            (vec![0], vec![(0, 1, 50), (0, 3, 25)]),
            (vec![0, 1], vec![(0, 3, 50), (1, 2, 0)]),
            (vec![0, 1], vec![(0, 3, 75), (1, 2, 25)]),
            (vec![0, 1, 3], vec![(1, 2, 50)]),
            (vec![0, 1, 3], vec![(1, 2, 75)]),
            (vec![0, 1, 2, 3], vec![]),
        ];
        assert_eq!(pictures, expected);
        spread.advance(&snapshot, PAUSE);
        assert_eq!(
            (spread.has_arrived(0), spread.advance(&snapshot, LENGTH)),
            (None, false),
            "each block is shown once"
        );
    }

    #[test]
    fn node_without_an_arrival_is_unreached_only_if_it_is_below_the_block() {
        let mut spread = Spread::default();
        spread.advance(&snapshot("a"), Duration::ZERO);
        let is_unreached = |(index, height)| {
            spread.is_unreached(&NodeSnapshot { index, height, ..NodeSnapshot::default() })
        };
        assert_eq!([(4, 6), (4, 7), (1, 6)].map(is_unreached), [true, false, false]);
    }

    #[test]
    fn blocks_from_before_a_change_of_view_are_not_shown() {
        let mut spread = Spread::default();
        spread.advance(&snapshot("a"), Duration::ZERO);
        spread.skip(&snapshot("b"));
        assert!(!spread.is_running() && !spread.advance(&snapshot("b"), LENGTH));
        assert!(spread.advance(&snapshot("c"), LENGTH));
    }

    #[test]
    fn only_blocks_after_the_last_note_are_replayed() {
        let mut spread = Spread::default();
        assert!(spread.advance(&snapshot("a"), Duration::ZERO));
        assert!(!spread.advance(&told("a", 4), Duration::ZERO));
        assert_eq!(spread.hops(2), Some(2), "its last picture stays");
        assert!(spread.advance(&told("b", 6), Duration::ZERO));
    }

    #[test]
    fn title_tells_whether_the_motion_is_slow() {
        let mut spread = Spread::default();
        spread.advance(&snapshot("a"), Duration::ZERO);
        let clock = Clock { speed_percent: 100, ..Clock::default() };
        assert_eq!(spread.title(&clock).unwrap(), "block 7 in slow motion");
        assert_eq!(spread.title(&Clock { speed_percent: 2, ..clock }).unwrap(), "block 7");
    }

    /// The same paths, but of a rumor.
    fn rumor() -> Snapshot {
        let mut snapshot = snapshot("a");
        let relay = Arc::make_mut(&mut snapshot.relays[1]);
        *relay = RelayTrace {
            kind: RelayKind::Message,
            height: None,
            note: "push 7".to_owned(),
            ..relay.clone()
        };
        snapshot
    }

    #[test]
    fn rumor_spreads_like_a_block_and_its_last_picture_follows_late_arrivals() {
        let mut snapshot = rumor();
        let mut spread = Spread::default();
        spread.advance(&snapshot, Duration::ZERO);
        assert_eq!(
            spread.title(&Clock { speed_percent: 100, ..Clock::default() }).unwrap(),
            "push 7 in slow motion"
        );
        assert!(spread.is_unreached(&NodeSnapshot { index: 4, ..NodeSnapshot::default() }));
        spread.advance(&snapshot, LENGTH + PAUSE);

        let relay = Arc::make_mut(&mut snapshot.relays[1]);
        relay.hops.push(hop(4, Some(2), 9_000));
        relay.seen = (5, 5);
        assert!(spread.advance(&snapshot, LENGTH) && !spread.is_running());
        assert_eq!(spread.hops(4), Some(3));
    }

    #[test]
    fn arrivals_beyond_a_full_trace_are_counted_and_leave_no_node_unreached() {
        let traced = BLOCK_HOPS as u32;
        let mut snapshot = rumor();
        let relay = Arc::make_mut(&mut snapshot.relays[1]);
        relay.hops.extend((4..traced).map(|node| hop(node, Some(0), 30)));
        relay.seen = (traced + 1, traced + 2);

        let mut spread = Spread::default();
        spread.advance(&snapshot, Duration::ZERO);
        assert_eq!(spread.untraced(), 1);
        assert!(!spread.is_unreached(&NodeSnapshot { index: traced, ..NodeSnapshot::default() }));

        spread.advance(&snapshot, LENGTH + PAUSE);
        Arc::make_mut(&mut snapshot.relays[1]).seen.0 += 1;
        spread.advance(&snapshot, LENGTH);
        assert_eq!(spread.untraced(), 2);
        assert!(!spread.advance(&snapshot, LENGTH), "the picture is at rest");
    }

    #[test]
    fn paths_over_links_without_latency_are_shown_at_once() {
        let mut snapshot = rumor();
        Arc::make_mut(&mut snapshot.relays[1]).took = Duration::ZERO;
        let mut spread = Spread::default();
        assert!(spread.advance(&snapshot, Duration::ZERO) && !spread.is_running());
        assert_eq!(spread.hops(2), Some(2));
    }

    #[test]
    fn newer_block_follows_the_current_one() {
        let mut spread = Spread::default();
        spread.advance(&snapshot("a"), Duration::ZERO);
        assert!(
            spread.advance(&snapshot("b"), LENGTH) && spread.moving.as_ref().unwrap().id == "a"
        );
        spread.advance(&snapshot("b"), PAUSE);
        assert!(
            spread.advance(&snapshot("b"), Duration::ZERO)
                && spread.moving.as_ref().unwrap().id == "b"
        );
    }
}
