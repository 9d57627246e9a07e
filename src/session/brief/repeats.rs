//! Decides which notes and events `--brief` leaves out, because they repeat earlier ones.

use rumormill_node::proto::Time;
use rumormill_scenario::state::model::{EventKind, RecentEvent};
use rumormill_scenario::values::format::MAX_LISTED_NAMES;
use std::collections::BTreeSet;
use std::time::Duration;

/// How many events with the same topic are printed before the rest are suppressed. The second
/// shows that it's no isolated case.
const MAX_REPEATS: u64 = 2;
/// How long a topic must be absent before its events are printed again.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(5 * 60);

/// What an event is about. Events with the same topic count as repeats, whatever their figures.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Topic {
    /// An event of so few nodes that its sentence names them.
    OfNodes(EventKind, BTreeSet<u32>),
    /// An event of so many nodes that its sentence only counts them.
    OfMany(EventKind),
    LostReports,
}

impl Topic {
    pub(super) fn of(event: &RecentEvent) -> Self {
        if event.nodes.len() > MAX_LISTED_NAMES {
            return Self::OfMany(event.kind.clone());
        }
        Self::OfNodes(event.kind.clone(), event.nodes.clone())
    }
}

#[derive(Default)]
pub(super) struct Repeats {
    notes: BTreeSet<String>,
    /// The topics that have occurred lately.
    events: Vec<Occurrences>,
    /// The number of suppressed events that no status line has counted yet.
    left_out: u64,
}

struct Occurrences {
    topic: Topic,
    count: u64,
    latest: Time,
}

impl Repeats {
    /// Records a demo's note, and returns whether to print it. Any numbers in a note were chosen by
    /// its author, so only identical text counts as a repeat.
    pub(super) fn admit_note(&mut self, text: &str) -> bool {
        self.notes.insert(text.to_owned())
    }

    /// Records an event, and returns whether to print it rather than suppress it as a repeat.
    pub(super) fn admit_event(&mut self, time: Time, topic: &Topic) -> bool {
        self.events.retain(|occurrences| time.since(occurrences.latest) < FORGOTTEN_AFTER);

        let Some(occurrences) = self.events.iter_mut().find(|known| known.topic == *topic) else {
            self.events.push(Occurrences { topic: topic.clone(), count: 1, latest: time });
            return true;
        };
        occurrences.count += 1;
        occurrences.latest = occurrences.latest.max(time);

        let is_admitted = occurrences.count <= MAX_REPEATS;
        self.left_out += u64::from(!is_admitted);
        is_admitted
    }

    pub(super) const fn has_left_out_events(&self) -> bool {
        self.left_out > 0
    }

    pub(super) fn take_left_out(&mut self) -> u64 {
        std::mem::take(&mut self.left_out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(kind: EventKind, nodes: &[u32], text: &str) -> Topic {
        Topic::of(&RecentEvent {
            kind,
            nodes: nodes.iter().copied().collect(),
            text: text.to_owned(),
            at: Duration::ZERO,
            time: Time(0),
            since: Time(0),
            severity: None,
            reorg: None,
            reporter: None,
        })
    }

    #[test]
    fn events_are_alike_if_their_kind_and_their_named_nodes_are() {
        let reorg = |nodes| topic(EventKind::Reorg, nodes, "the same words");
        assert_eq!(reorg(&[1]), topic(EventKind::Reorg, &[1], "other words"));
        assert_ne!(reorg(&[1]), topic(EventKind::Income, &[1], "the same words"));
        assert_ne!(reorg(&[1]), reorg(&[2]));
        assert_eq!(reorg(&[1, 2, 3, 4]), reorg(&[2, 3, 4, 5, 6]));
    }

    #[test]
    fn event_is_news_again_only_after_a_long_absence() {
        let mut repeats = Repeats::default();
        let mut time = Time(0);
        let mut admit_after = |pause: Duration| {
            time = time + pause;
            repeats.admit_event(time, &Topic::LostReports)
        };

        let just_before = FORGOTTEN_AFTER - Duration::from_secs(1);
        assert_eq!([just_before; 4].map(&mut admit_after), [true, true, false, false]);
        assert!(admit_after(FORGOTTEN_AFTER));
    }
}
