//! Decides which notes and events `--brief` leaves out, because they repeat earlier ones.

use rumormill_node::proto::Time;
use std::collections::BTreeMap;
use std::collections::BTreeSet;
use std::time::Duration;

/// How many events with the same pattern are printed before the rest are suppressed. The second
/// shows that it's no isolated case.
const MAX_REPEATS: u64 = 2;
/// How long a pattern of event must be absent before it is printed again.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(5 * 60);

#[derive(Default)]
pub(super) struct Repeats {
    notes: BTreeSet<String>,
    /// How often each [`pattern`] of event has occurred lately.
    events: BTreeMap<String, Occurrences>,
    /// The number of suppressed events that no status line has counted yet.
    left_out: u64,
}

#[derive(Default)]
struct Occurrences {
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
    pub(super) fn admit_event(&mut self, time: Time, text: &str) -> bool {
        self.events.retain(|_, occurrences| time.since(occurrences.latest) < FORGOTTEN_AFTER);

        let occurrences = self.events.entry(pattern(text)).or_default();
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

/// Reduces an event's sentence to a key for detecting repeats, by removing its figures, its plurals
/// and its count of repeats. Names stay, so events of different nodes differ.
fn pattern(text: &str) -> String {
    let sentence = text.split_once(" (").map_or(text, |(sentence, _)| sentence);
    let words =
        sentence.split(' ').filter(|word| !word.starts_with(|first: char| first.is_ascii_digit()));
    words.map(|word| word.trim_end_matches('s')).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_alike_unless_they_differ_in_more_than_figures() {
        assert_eq!(
            pattern("n1 dropped 1 block in a reorg"),
            pattern("n1 dropped 12 blocks in a reorg (3 times in 9 s)")
        );
        assert_ne!(pattern("The preset killed n1"), pattern("The preset killed n2"));
    }

    #[test]
    fn event_is_news_again_only_after_a_long_absence() {
        let mut repeats = Repeats::default();
        let mut time = Time(0);
        let mut admit_after = |pause: Duration| {
            time = time + pause;
            repeats.admit_event(time, "n1 is down")
        };

        let just_before = FORGOTTEN_AFTER - Duration::from_secs(1);
        assert_eq!([just_before; 4].map(&mut admit_after), [true, true, false, false]);
        assert!(admit_after(FORGOTTEN_AFTER));
    }
}
