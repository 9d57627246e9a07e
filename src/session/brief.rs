//! `cluster --brief`: prints a demo's notes and the dashboard's events, in a thread of its own.
//!
//! The dashboard rewrites an event as more nodes take part in it, but a printed line is final. So this looks at the dashboard's list at
//! intervals, and prints what has had time to settle. The intervals are in the run's own time, so a seed always gives the same lines.

use super::{RunClock, SNAPSHOT_INTERVAL};
use crate::output::check_stdout;
use crate::output::standard::{Printer, count_dropped_lines, is_stdout_congested};
use rumormill_node::proto::Time;
use rumormill_node::shared_sort::SharedSort;
use rumormill_node::util::{escape_unprintable, sanitize};
use rumormill_scenario::Speed;
use rumormill_scenario::preset::Scene;
use rumormill_scenario::state::model::{LogLevel, RecentEvent};
use rumormill_scenario::state::{EventQueue, Record, RunEvent, RunInfo, RunState};
use rumormill_scenario::values::format::{minutes, plural};
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// Each look costs a snapshot. At full speed, the interval therefore grows to the time so far divided by this.
const LONG_RUN_DIVISOR: u32 = 100;
/// By this age, an event usually names all the nodes that take part in it.
const SETTLING: Duration = Duration::from_secs(5);
/// How far back the diagnosis may date a problem, or add a node to it.
const HINDSIGHT: Duration = Duration::from_secs(120);

/// Returns once the reader has taken the run's last line, has closed the pipe, or has been abandoned.
pub(super) fn print(run: &RunInfo, queue: &EventQueue, clock: &RunClock, mut out: Printer) {
    check_stdout(print_all(run, queue, clock, &mut out));
}

fn print_all(run: &RunInfo, queue: &EventQueue, clock: &RunClock, out: &mut Printer) -> io::Result<()> {
    if !run.about.is_empty() {
        writeln!(out, "{}: {}\n", sanitize(&run.title), escape_unprintable(run.about.trim_end()))?;
    }

    let mut brief = Brief::new(run);
    let mut records = Vec::new();
    loop {
        queue.wait(SNAPSHOT_INTERVAL);

        // Read before the queue is drained, so that nothing from before them is missed.
        let is_last = queue.is_closed();
        let now = clock.now();

        let count = queue.drain(&mut records);
        if count > 0 {
            records.push(Record::Control { at: now, control: RunEvent::Lost { count } });
        }
        for record in &records {
            brief.add(record);
        }
        if is_last {
            brief.finish(now);
        } else {
            brief.advance(now);
        }

        for line in brief.take_settled() {
            if is_stdout_congested() && !is_last {
                count_dropped_lines(1);
            } else {
                writeln!(out, "{line}")?;
            }
        }
        out.flush()?;
        if is_last {
            return Ok(());
        }
    }
}

/// In the order of lines with the same time: a note comments on its event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Event,
    Note,
}

struct Line {
    time: Time,
    kind: Kind,
    text: String,
}

/// Turns the records of a run into lines.
struct Brief {
    state: RunState,
    start: Time,
    is_full_speed: bool,
    next_look: Time,
    /// Everything before this time has been told.
    told_until: Time,
    /// The events that have got a line, back to [`HINDSIGHT`].
    told: Vec<Arc<RecentEvent>>,
    /// The lines that haven't been told, because events may still come before them.
    pending: Vec<Line>,
    settled: Vec<String>,
}

impl Brief {
    fn new(run: &RunInfo) -> Self {
        let mut state = RunState::new(run);
        state.log_level = LogLevel::Error;
        Self {
            state,
            start: run.start,
            is_full_speed: Speed::new(run.speed_percent) == Speed::FULL,
            next_look: run.start + LOOK_INTERVAL,
            told_until: run.start,
            told: Vec::new(),
            pending: Vec::new(),
            settled: Vec::new(),
        }
    }

    fn add(&mut self, record: &Record) {
        let time = record.at();
        self.advance(time);
        self.state.update(record);

        let Record::Control { control, .. } = record else { return };
        match control {
            RunEvent::Scene(Scene { note: Some(note), .. }) => {
                self.pending.push(Line { time, kind: Kind::Note, text: sanitize(note) })
            }
            RunEvent::Lost { count } => {
                let text =
                    format!("{} arrived too fast to be read, so events may be missing", plural(*count, "report", "reports"));
                self.pending.push(Line { time, kind: Kind::Event, text });
            }
            _ => {}
        }
    }

    /// Takes the looks that are due before `now`.
    fn advance(&mut self, now: Time) {
        while self.next_look < now {
            let elapsed = self.next_look.since(self.start);
            self.look(self.next_look, self.start + elapsed.saturating_sub(SETTLING));

            let interval = if self.is_full_speed { LOOK_INTERVAL.max(elapsed / LONG_RUN_DIVISOR) } else { LOOK_INTERVAL };
            self.next_look = self.next_look + interval;
        }
    }

    /// Nothing changes after the end, so everything has settled.
    fn finish(&mut self, end: Time) {
        self.advance(end);
        self.look(end, Time(u64::MAX));
    }

    fn take_settled(&mut self) -> Vec<String> {
        std::mem::take(&mut self.settled)
    }

    /// Tells what happened before `until`, as the dashboard lists it at `now`.
    fn look(&mut self, now: Time, until: Time) {
        let snapshot = self.state.run_snapshot(now);
        let oldest_first = snapshot.pasts.iter().flat_map(|past| past.events.iter().rev());
        for event in oldest_first.map(|group| &group.event) {
            // An event that keeps repeating never settles, so its beginning is told too.
            let is_due = event.time < until || (self.told_until..until).contains(&event.since);
            if is_due && self.is_news(event) {
                self.pending.push(Line { time: event.time, kind: Kind::Event, text: event.text.clone() });
                self.told.push(Arc::clone(event));
            }
        }
        self.told_until = until;
        self.told.retain(|event| until.since(event.time) <= HINDSIGHT + SETTLING);

        self.pending.shared_sort_by_key(|line| (line.time, line.kind));
        let count = self.pending.partition_point(|line| line.time < until);
        for Line { time, kind, text } in self.pending.drain(..count) {
            let label = if kind == Kind::Note { "note" } else { "event" };
            self.settled.push(format!("{:>5}  {label:<5}  {text}", minutes(time.since(self.start))));
        }
    }

    fn is_news(&self, event: &RecentEvent) -> bool {
        if event.time >= self.told_until {
            return !self.told.iter().any(|told| **told == *event);
        }

        // Only a problem is worth a line out of order.
        let is_recent_problem = event.severity.is_some() && self.told_until.since(event.time) <= HINDSIGHT;
        is_recent_problem && !self.told.iter().any(|told| covers(told, event))
    }
}

/// Whether an event is the same as one that was told, or what is left of that after some of its nodes have moved to a later row.
fn covers(told: &RecentEvent, event: &RecentEvent) -> bool {
    let is_same_moment = (told.time..told.time + SETTLING).contains(&event.time);
    is_same_moment && told.severity == event.severity && told.nodes.is_superset(&event.nodes)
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
        let control = RunEvent::Log { level: LogLevel::Info, node: None, target: "events".to_owned(), text: text.to_owned() };
        Record::Control { at, control }
    }

    #[test]
    fn event_is_told_once_and_only_when_it_has_settled() {
        let mut brief = brief();
        brief.add(&action(second(10), "You killed n1"));
        brief.advance(second(10) + SETTLING);
        assert_eq!(brief.take_settled(), [""; 0]);

        brief.advance(second(12) + SETTLING);
        assert_eq!(brief.take_settled(), [" 0:10  event  You killed n1"]);

        brief.finish(second(10) + 2 * HINDSIGHT);
        assert_eq!(brief.take_settled(), [""; 0]);
    }

    #[test]
    fn event_that_keeps_repeating_is_told_while_it_lasts_and_at_its_end() {
        let mut brief = brief();
        for number in 1..=60 {
            brief.add(&action(second(number), "You restarted n1"));
        }
        assert_eq!(brief.take_settled(), [" 0:07  event  You restarted n1 (7 times in 6 s)"]);

        brief.finish(second(60));
        assert_eq!(brief.take_settled(), [" 1:00  event  You restarted n1 (60 times in 59 s)"]);
    }

    #[test]
    fn backdated_event_is_told_unless_it_is_beyond_hindsight() {
        let mut brief = brief();
        brief.advance(second(21) + HINDSIGHT + SETTLING);
        brief.add(&action(second(19), "too old"));
        brief.add(&action(second(20), "found late"));

        brief.finish(second(30) + HINDSIGHT);
        assert_eq!(brief.take_settled(), [" 0:20  event  found late"]);
    }

    #[test]
    fn lost_reports_are_admitted() {
        let mut brief = brief();
        brief.add(&Record::Control { at: second(1), control: RunEvent::Lost { count: 3 } });
        brief.finish(second(1));
        assert_eq!(brief.take_settled(), [" 0:01  event  3 reports arrived too fast to be read, so events may be missing"]);
    }
}
