//! Turns the records of a run into the lines of `--brief`.
//!
//! The dashboard rewrites an event as more nodes take part in it, but a printed line is final. So
//! this polls the dashboard's list at intervals, and prints what has had time to settle. The
//! intervals are in the run's own time, so a seed always gives the same lines.

use super::repeats::{Repeats, Topic};
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use rumormill_scenario::preset::Scene;
use rumormill_scenario::state::model::{LogLevel, RecentEvent, Snapshot};
use rumormill_scenario::state::{Record, RunEvent, RunInfo, RunState};
use rumormill_scenario::values::Speed;
use rumormill_scenario::values::format::{bytes, minutes, plural};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// At full speed, the polling interval grows to the elapsed time divided by this, because each poll
/// costs a snapshot.
const LONG_RUN_DIVISOR: u32 = 100;
/// How long an event is held back before it is printed. By then, it usually names all the nodes
/// that take part in it.
const SETTLING: Duration = Duration::from_secs(5);
/// The furthest that the dashboard's diagnosis may backdate a problem, or go back to add a node to
/// one.
const HINDSIGHT: Duration = Duration::from_secs(120);
/// The shortest and longest time that `--brief` stays silent before it prints a status line. Within
/// these limits, the silence lasts as long as the run's age at the previous line. The limits are
/// short because somebody is waiting for each line.
const SILENCE: RangeInclusive<Duration> = Duration::from_secs(10)..=Duration::from_secs(30);
/// The shortest and longest time that `--brief` stays silent before a status line when the run is
/// at full speed, where an hour should take only a few lines.
const SILENCE_AT_FULL_SPEED: RangeInclusive<Duration> = Duration::from_secs(60)..=Duration::MAX;

/// The kind of a line of `--brief`.
#[derive(PartialEq, Eq)]
enum Kind {
    Event(Topic),
    Note,
    /// A status line, which is printed when there has been no other line for a while.
    State,
}

impl Kind {
    /// Returns the order among lines with the same time, in which a note follows the event that it
    /// comments on.
    const fn rank(&self) -> u8 {
        match self {
            Self::Event(_) => 0,
            Self::Note => 1,
            Self::State => 2,
        }
    }

    const fn label(&self) -> &'static str {
        match self {
            Self::Event(_) => "event",
            Self::Note => "note",
            Self::State => "state",
        }
    }
}

struct Line {
    time: Time,
    kind: Kind,
    text: String,
}

pub(super) struct Brief {
    state: RunState,
    start: Time,
    is_full_speed: bool,
    next_poll: Time,
    /// The time before which all events have been reported.
    reported_until: Time,
    /// The events that have been given a line, going back as far as [`HINDSIGHT`].
    reported: Vec<Arc<RecentEvent>>,
    /// The lines that are held back, because events with earlier times may still appear.
    pending: Vec<Line>,
    /// The formatted lines that are ready to be written.
    settled: Vec<String>,
    repeats: Repeats,
    /// When the next status line is due, unless another line comes first.
    status_due: Time,
}

impl Brief {
    pub(super) fn new(run: &RunInfo) -> Self {
        let mut state = RunState::new(run);
        state.log_level = LogLevel::Error;
        let is_full_speed = Speed::new(run.speed_percent) == Speed::FULL;
        Self {
            state,
            start: run.start,
            is_full_speed,
            next_poll: run.start + POLL_INTERVAL,
            reported_until: run.start,
            reported: Vec::new(),
            pending: Vec::new(),
            settled: Vec::new(),
            repeats: Repeats::default(),
            status_due: run.start + silence_after(Duration::ZERO, is_full_speed),
        }
    }

    pub(super) fn add(&mut self, record: &Record) {
        let time = record.at();
        self.advance(time);
        self.state.update(record);

        let Record::Control { control, .. } = record else { return };
        match control {
            RunEvent::Scene(Scene { note: Some(note), .. }) => {
                self.pending.push(Line { time, kind: Kind::Note, text: sanitize(note) })
            }
            RunEvent::Lost { count } => {
                let text = format!(
                    "{} arrived too fast to be read, so events may be missing",
                    plural(*count, "report", "reports")
                );
                self.pending.push(Line { time, kind: Kind::Event(Topic::LostReports), text });
            }
            _ => {}
        }
    }

    /// Runs all polls of the dashboard's events that are due before `now`.
    pub(super) fn advance(&mut self, now: Time) {
        while self.next_poll < now {
            let elapsed = self.next_poll.since(self.start);
            self.poll(self.next_poll, self.start + elapsed.saturating_sub(SETTLING));

            let interval = if self.is_full_speed {
                POLL_INTERVAL.max(elapsed / LONG_RUN_DIVISOR)
            } else {
                POLL_INTERVAL
            };
            self.next_poll = self.next_poll + interval;
        }
    }

    /// Emits all remaining lines at the end of the run, after which nothing can change.
    pub(super) fn finish(&mut self, end: Time) {
        self.advance(end);
        let last = self.poll(end, Time(u64::MAX));

        if self.repeats.has_left_out_events() {
            let text = self.status(&last);
            self.print(Line { time: end, kind: Kind::State, text });
        }
    }

    pub(super) fn take_settled(&mut self) -> Vec<String> {
        std::mem::take(&mut self.settled)
    }

    /// Prints the lines from before `until`, using the dashboard's events as of `now`. Returns the
    /// snapshot that it has taken for that.
    fn poll(&mut self, now: Time, until: Time) -> Arc<Snapshot> {
        let snapshot = self.state.run_snapshot(now);
        let oldest_first = snapshot.past.events.iter().rev();
        for group in oldest_first {
            self.queue_if_due(&group.event, until);
        }
        self.reported_until = until;
        self.reported.retain(|event| until.since(event.time) <= HINDSIGHT + SETTLING);

        self.print_pending(until);

        // Queue the status like the other lines, so that all of them are printed in the order of
        // their times.
        if now >= self.status_due && self.pending.iter().all(|line| line.kind != Kind::State) {
            self.pending.push(Line { time: now, kind: Kind::State, text: self.status(&snapshot) });
        }
        snapshot
    }

    /// Adds a pending line for an event of the dashboard, if it has settled by `until` and has no
    /// line yet.
    fn queue_if_due(&mut self, event: &Arc<RecentEvent>, until: Time) {
        let has_settled = event.time < until;
        // An event that keeps repeating never settles, so its beginning is reported too.
        let has_just_begun = (self.reported_until..until).contains(&event.since);
        if (has_settled || has_just_begun) && self.is_unreported(event) {
            self.pending.push(Line {
                time: event.time,
                kind: Kind::Event(Topic::of(event)),
                text: event.text.clone(),
            });
            self.reported.push(Arc::clone(event));
        }
    }

    /// Prints the pending lines from before `until` in the order of their times, except for
    /// repeats.
    fn print_pending(&mut self, until: Time) {
        self.pending.sort_by_key(|line| (line.time, line.kind.rank()));
        let count = self.pending.partition_point(|line| line.time < until);
        let due: Vec<Line> = self.pending.drain(..count).collect();
        for line in due {
            if self.admit(&line) {
                self.print(line);
            }
        }
    }

    /// Formats the text of a status line: `all 8 nodes agree on block 4; 61 kB of traffic so far`.
    fn status(&self, snapshot: &Snapshot) -> String {
        format!(
            "{}; {} of traffic so far",
            sanitize(&snapshot.assessment.status().text),
            bytes(snapshot.totals.bytes_in)
        )
    }

    /// Records a line for the detection of repeats, and returns whether to print it. A status line
    /// is dropped if another line has postponed it in the meantime.
    fn admit(&mut self, line: &Line) -> bool {
        match &line.kind {
            Kind::Event(topic) => self.repeats.admit_event(line.time, topic),
            Kind::Note => self.repeats.admit_note(&line.text),
            Kind::State => line.time >= self.status_due,
        }
    }

    /// Formats a line for [`Self::take_settled`], and postpones the next status line.
    fn print(&mut self, Line { time, kind, mut text }: Line) {
        if kind == Kind::State
            && let count @ 1.. = self.repeats.take_left_out()
        {
            text.push_str(&format!(
                "; {} like those above",
                plural(count, "more event", "more events")
            ));
        }

        let age = time.since(self.start);
        self.settled.push(format!("{:>5}  {:<5}  {text}", minutes(age), kind.label()));
        self.status_due = self.status_due.max(time + silence_after(age, self.is_full_speed));
    }

    fn is_unreported(&self, event: &RecentEvent) -> bool {
        if event.time >= self.reported_until {
            return !self.reported.iter().any(|reported| **reported == *event);
        }

        // The event is dated before lines that are printed already. Only a problem is worth
        // printing out of order.
        let is_recent_problem =
            event.severity.is_some() && self.reported_until.since(event.time) <= HINDSIGHT;
        is_recent_problem && !self.reported.iter().any(|reported| covers(reported, event))
    }
}

/// Returns how long `--brief` stays silent before it prints a status line, for a run of this age.
fn silence_after(age: Duration, is_full_speed: bool) -> Duration {
    let limits = if is_full_speed { SILENCE_AT_FULL_SPEED } else { SILENCE };
    age.clamp(*limits.start(), *limits.end())
}

/// Returns whether `event` is the same as the `reported` one, or is what remains of it after the
/// dashboard has moved some of its nodes to a later event.
fn covers(reported: &RecentEvent, event: &RecentEvent) -> bool {
    let is_same_moment = (reported.time..reported.time + SETTLING).contains(&event.time);
    is_same_moment
        && reported.severity == event.severity
        && reported.nodes.is_superset(&event.nodes)
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::Preset;

    const START: Time = Time(1_000_000);

    fn second(number: u64) -> Time {
        START + Duration::from_secs(number)
    }

    fn brief() -> Brief {
        Brief::new(&RunInfo::new(&Preset::find("hello").unwrap(), 2, START, Speed::REAL))
    }

    fn action(at: Time, text: &str) -> Record {
        let control = RunEvent::Log {
            level: LogLevel::Info,
            node: None,
            target: "events".to_owned(),
            text: text.to_owned(),
        };
        Record::Control { at, control }
    }

    fn note(at: Time, text: &str) -> Record {
        Record::Control {
            at,
            control: RunEvent::Scene(Scene { note: Some(text.to_owned()), ..Scene::default() }),
        }
    }

    /// The settled lines that have this label.
    fn take(brief: &mut Brief, label: &str) -> Vec<String> {
        let mut lines = brief.take_settled();
        lines.retain(|line| line[5..].trim_start().starts_with(label));
        lines
    }

    fn times_of_status(mut brief: Brief, records: &[Record]) -> Vec<String> {
        for record in records {
            brief.add(record);
        }
        brief.finish(second(170));
        take(&mut brief, "state").iter().map(|line| line[..5].trim().to_owned()).collect()
    }

    #[test]
    fn status_fills_each_silence_and_comes_more_rarely_at_full_speed() {
        assert_eq!(
            times_of_status(brief(), &[]),
            ["0:10", "0:20", "0:40", "1:10", "1:40", "2:10", "2:40"]
        );

        assert_eq!(
            times_of_status(brief(), &[action(second(9), "You killed n1")])[..2],
            ["0:19", "0:38"]
        );

        let at_full_speed =
            Brief::new(&RunInfo::new(&Preset::find("hello").unwrap(), 2, START, Speed::FULL));
        assert_eq!(times_of_status(at_full_speed, &[]), ["1:00", "2:00"]);
    }

    #[test]
    fn note_is_told_once_but_one_with_other_figures_is_new() {
        let mut brief = brief();
        for (at, text) in [(1, "Round 1."), (2, "Round 2."), (3, "Round 1.")] {
            brief.add(&note(second(at), text));
        }
        brief.finish(second(4));
        assert_eq!(brief.take_settled(), [" 0:01  note   Round 1.", " 0:02  note   Round 2."]);
    }

    #[test]
    fn events_that_were_left_out_are_counted_at_the_end() {
        let mut brief = brief();
        for number in 1..=5 {
            let control = RunEvent::Lost { count: number };
            brief.add(&Record::Control { at: second(number), control });
        }
        brief.finish(second(6));

        let lines = brief.take_settled();
        assert_eq!(lines.len(), 3, "{lines:?}");
        assert!(lines[2].ends_with("; 3 more events like those above"), "{lines:?}");
    }

    #[test]
    fn nodes_whose_names_differ_only_like_figures_or_plurals_are_told_apart() {
        let mut brief = brief();
        for (at, name) in (1..).zip(["1st", "2nd", "3rd", "mile", "miles", "miless"]) {
            brief.add(&action(second(at), &format!("You killed {name}")));
        }
        brief.finish(second(7));
        assert_eq!(take(&mut brief, "event").len(), 6);
    }

    #[test]
    fn event_is_told_once_and_only_when_it_has_settled() {
        let mut brief = brief();
        brief.add(&action(second(10), "You killed n1"));
        brief.advance(second(10) + SETTLING);
        assert_eq!(take(&mut brief, "event"), [""; 0]);

        brief.advance(second(12) + SETTLING);
        assert_eq!(take(&mut brief, "event"), [" 0:10  event  You killed n1"]);

        brief.finish(second(10) + 2 * HINDSIGHT);
        assert_eq!(take(&mut brief, "event"), [""; 0]);
    }

    #[test]
    fn event_that_keeps_repeating_is_told_while_it_lasts_and_at_its_end() {
        let mut brief = brief();
        for number in 1..=60 {
            brief.add(&action(second(number), "You restarted n1"));
        }
        assert_eq!(take(&mut brief, "event"), [" 0:07  event  You restarted n1 (7 times in 6 s)"]);

        brief.finish(second(60));
        assert_eq!(
            take(&mut brief, "event"),
            [" 1:00  event  You restarted n1 (60 times in 59 s)"]
        );
    }

    #[test]
    fn backdated_event_is_told_unless_it_is_beyond_hindsight() {
        let mut brief = brief();
        brief.advance(second(21) + HINDSIGHT + SETTLING);
        brief.add(&action(second(19), "too old"));
        brief.add(&action(second(20), "found late"));

        brief.finish(second(30) + HINDSIGHT);
        assert_eq!(take(&mut brief, "event"), [" 0:20  event  found late"]);
    }

    #[test]
    fn lost_reports_are_admitted() {
        let mut brief = brief();
        brief.add(&Record::Control { at: second(1), control: RunEvent::Lost { count: 3 } });
        brief.finish(second(1));
        assert_eq!(
            take(&mut brief, "event"),
            [" 0:01  event  3 reports arrived too fast to be read, so events may be missing"]
        );
    }
}
