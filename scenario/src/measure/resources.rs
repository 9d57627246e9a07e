//! Resource usage of this process, from `/proc` on Linux (on other systems it is unknown), and the speed of a run.

use crate::state::limits::{MIN_SPEED_TIME, SPEED_WINDOW};
use crate::state::model::Load;
use std::collections::VecDeque;
use std::fmt;
use std::time::Duration;
use web_time::Instant;

/// Clock ticks a second in `/proc/self/stat`: 100 on every architecture that Linux supports (`USER_HZ`, see proc_pid_stat(5)).
const TICKS_PER_SECOND: u64 = 100;
/// Minimum time for a measurement, since a tick takes 10 ms.
const MIN_INTERVAL: Duration = Duration::from_millis(500);

/// Measures the CPU usage between two readings.
#[derive(Debug)]
pub struct LoadMeter {
    since: Instant,
    ticks: Option<u64>,
    cpu_percent: Option<f64>,
}

impl Default for LoadMeter {
    fn default() -> Self {
        Self { since: Instant::now(), ticks: cpu_ticks(), cpu_percent: None }
    }
}

impl LoadMeter {
    pub fn read(&mut self, lag: Duration) -> Load {
        let interval = self.since.elapsed();
        if interval >= MIN_INTERVAL {
            let ticks = cpu_ticks();
            self.cpu_percent = self.ticks.zip(ticks).map(|(before, now)| {
                let seconds = now.saturating_sub(before) as f64 / TICKS_PER_SECOND as f64;
                seconds / interval.as_secs_f64() * 100.0
            });
            self.ticks = ticks;
            self.since = Instant::now();
        }
        Load { cpu_percent: self.cpu_percent, lag }
    }
}

/// Measures the speed of a run compared to real time.
#[derive(Clone, Debug, Default)]
pub struct SpeedMeter {
    /// Real time, and the time of the run that passed in it.
    intervals: VecDeque<(Duration, Duration)>,
}

impl SpeedMeter {
    /// Adds an interval. Returns the speed of the last seconds in percent of real time; `None` if too little is measured.
    pub fn add(&mut self, real: Duration, run: Duration) -> Option<u32> {
        self.intervals.push_back((real, run));
        let mut total: Duration = self.intervals.iter().map(|(real, _)| *real).sum();
        while let Some((real, _)) = self.intervals.pop_front_if(|(real, _)| total.saturating_sub(*real) >= SPEED_WINDOW) {
            total = total.saturating_sub(real);
        }
        let run = self.intervals.iter().fold(Duration::ZERO, |sum, (_, run)| sum.saturating_add(*run));
        let percent = run.as_micros().saturating_mul(100) / total.as_micros().max(1);
        // The highest value means full speed.
        (total >= MIN_SPEED_TIME).then(|| u32::try_from(percent).unwrap_or(u32::MAX).min(u32::MAX - 1))
    }
}

/// CPU time of all threads.
fn cpu_ticks() -> Option<u64> {
    parse_ticks(&std::fs::read_to_string("/proc/self/stat").ok()?)
}

/// Adds user and system time. The second field, the program's name in parentheses, can contain spaces and parentheses.
fn parse_ticks(stat: &str) -> Option<u64> {
    let (_, fields) = stat.rsplit_once(')')?;
    let mut fields = fields.split_ascii_whitespace().skip(11);
    let user: u64 = fields.next()?.parse().ok()?;
    let system: u64 = fields.next()?.parse().ok()?;
    user.checked_add(system)
}

/// Resident memory of a process in bytes. `process` is its id, or `self`.
pub fn resident_memory(process: impl fmt::Display) -> Option<u64> {
    parse_memory(&std::fs::read_to_string(format!("/proc/{process}/status")).ok()?)
}

fn parse_memory(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kibibytes: u64 = line.split_ascii_whitespace().next()?.parse().ok()?;
    kibibytes.checked_mul(1_024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cpu_time_is_parsed_after_any_program_name() {
        let stat = "12 (ru) mor (x) S 1 2 3 4 5 6 7 8 9 10 250 50 0 0 20 0 1 0";
        assert_eq!(parse_ticks(stat), Some(300));
        assert_eq!(parse_ticks("12 (short) S 1"), None);
        assert_eq!(parse_ticks(""), None);
    }

    #[test]
    fn speed_is_measured_over_the_last_seconds() {
        let quarter = Duration::from_millis(250);
        let mut meter = SpeedMeter::default();
        assert_eq!((meter.add(quarter, quarter * 3), meter.add(quarter, quarter * 3)), (None, Some(300)));
        let mut percent = None;
        for _ in 0..12 {
            percent = meter.add(quarter, quarter / 2);
        }
        assert_eq!(percent, Some(50));
        meter.add(quarter, Duration::ZERO);
        assert!(meter.add(quarter, Duration::MAX).is_some_and(|percent| percent > 1_000_000));
    }

    #[test]
    fn memory_is_in_bytes() {
        assert_eq!(parse_memory("Name:\tx\nVmRSS:\t    2048 kB\n"), Some(2 << 20));
        assert_eq!(parse_memory("VmRSS:\n"), None);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn own_process_is_measured() {
        let mut meter = LoadMeter::default();
        let first = meter.read(Duration::from_millis(3));
        assert_eq!((first.cpu_percent, first.lag), (None, Duration::from_millis(3)));
        assert!(resident_memory(std::process::id()).is_some_and(|bytes| bytes > 100_000));
        let start = Instant::now();
        while start.elapsed() < MIN_INTERVAL + Duration::from_millis(50) {
            std::hint::black_box(0);
        }
        let cpu = meter.read(Duration::ZERO).cpu_percent;
        assert!(cpu.is_some_and(|percent| percent > 5.0), "{cpu:?}");
    }
}
