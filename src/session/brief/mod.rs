//! `cluster --brief`: prints a demo's notes, the dashboard's events and now and then its status, in
//! a thread of its own.
//!
//! `lines` turns the records of a run into lines, and `repeats` keeps those from saying the same
//! thing again and again.

mod lines;
mod repeats;

use super::{RunClock, SNAPSHOT_INTERVAL};
use crate::output::check_stdout;
use crate::output::stdio::{Printer, count_dropped_lines, is_stdout_congested};
use lines::Brief;
use rumormill_node::util::{escape_unprintable, sanitize};
use rumormill_scenario::state::{EventQueue, Record, RunEvent, RunInfo};
use std::io::{self, Write};

/// Prints the `--brief` output of a run. Returns once the reader has taken the last line, has
/// closed the pipe, or has been abandoned.
pub(super) fn print(run: &RunInfo, queue: &EventQueue, clock: &RunClock, mut out: Printer) {
    check_stdout(print_all(run, queue, clock, &mut out));
}

fn print_all(
    run: &RunInfo,
    queue: &EventQueue,
    clock: &RunClock,
    out: &mut Printer,
) -> io::Result<()> {
    if !run.about.is_empty() {
        writeln!(out, "{}: {}\n", sanitize(&run.title), escape_unprintable(run.about.trim_end()))?;
    }

    let mut brief = Brief::new(run);
    let mut records = Vec::new();
    loop {
        queue.wait(SNAPSHOT_INTERVAL);

        // Read both before draining the queue, so that no earlier event is missed.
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
