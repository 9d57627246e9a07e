//! Resource usage of this process, which is unknown on Windows and in a browser, and the speed of a
//! run.

use crate::state::limits::{MIN_SPEED_TIME, SPEED_WINDOW};
use crate::state::model::Load;
use std::collections::VecDeque;
use std::fmt;
use std::path::Path;
use std::process::Command;
use std::time::Duration;
use web_time::Instant;

/// The shortest interval over which CPU usage is measured, so that the figure does not jump with
/// each block.
const MIN_INTERVAL: Duration = Duration::from_millis(500);

/// Measures the CPU usage between two readings.
#[derive(Debug)]
pub struct LoadMeter {
    since: Instant,
    used: Option<Duration>,
    cpu_percent: Option<f64>,
}

impl Default for LoadMeter {
    fn default() -> Self {
        Self { since: Instant::now(), used: cpu_time(), cpu_percent: None }
    }
}

impl LoadMeter {
    pub fn read(&mut self, lag: Duration) -> Load {
        let interval = self.since.elapsed();
        if interval >= MIN_INTERVAL {
            let used = cpu_time();
            self.cpu_percent = self
                .used
                .zip(used)
                .map(|(before, now)| now.saturating_sub(before).div_duration_f64(interval) * 100.0);
            self.used = used;
            self.since = Instant::now();
        }
        Load { cpu_percent: self.cpu_percent, lag }
    }
}

/// Measures the speed of a run compared to real time.
#[derive(Clone, Debug, Default)]
pub struct SpeedMeter {
    /// The recent intervals, each as real time and the run's time that passed in it.
    intervals: VecDeque<(Duration, Duration)>,
    /// The speed that was requested during the recorded intervals, or `None` while the run is
    /// paused.
    target: Option<u32>,
}

impl SpeedMeter {
    /// Adds an interval and returns the recent speed like [`add`](Self::add), for a run whose
    /// target speed can change, or is `None` while it is paused. The time before a change does not
    /// count, because it says nothing about whether the run keeps up now.
    pub fn add_at(&mut self, target: Option<u32>, real: Duration, run: Duration) -> Option<u32> {
        let has_changed = self.target != target;
        self.target = target;
        if has_changed || target.is_none() {
            self.intervals.clear();
            return None;
        }
        self.add(real, run)
    }

    /// Adds an interval. Returns the speed of the last seconds in percent of real time; `None` if
    /// too little is measured.
    pub(crate) fn add(&mut self, real: Duration, run: Duration) -> Option<u32> {
        self.intervals.push_back((real, run));
        let mut total: Duration = self.intervals.iter().map(|(real, _)| *real).sum();
        while let Some((real, _)) =
            self.intervals.pop_front_if(|(real, _)| total.saturating_sub(*real) >= SPEED_WINDOW)
        {
            total = total.saturating_sub(real);
        }
        let run =
            self.intervals.iter().fold(Duration::ZERO, |sum, (_, run)| sum.saturating_add(*run));
        let percent = run.as_micros().saturating_mul(100) / total.as_micros().max(1);
        // `u32::MAX` is reserved for full speed, so a measured speed stays below it.
        (total >= MIN_SPEED_TIME)
            .then(|| u32::try_from(percent).unwrap_or(u32::MAX).min(u32::MAX - 1))
    }
}

/// Returns the CPU time that all threads of this process have used.
fn cpu_time() -> Option<Duration> {
    #[cfg(unix)]
    return rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime).try_into().ok();
    #[cfg(not(unix))]
    None
}

/// Returns the resident memory of a process in bytes. `process` is its id, or `self`.
pub fn resident_memory(process: impl fmt::Display) -> Option<u64> {
    let process = process.to_string();
    if has_proc() {
        return parse_memory(&std::fs::read_to_string(format!("/proc/{process}/status")).ok()?);
    }
    if cfg!(not(unix)) {
        return None;
    }
    let id = if process == "self" { std::process::id() } else { process.parse().ok()? };
    memory_from_ps(&[id])
}

/// Returns the total resident memory of these processes, in bytes. Processes that have ended count
/// as zero.
#[cfg(feature = "tcp")]
pub(crate) fn total_resident_memory(processes: &[u32]) -> u64 {
    if has_proc() || cfg!(not(unix)) || processes.is_empty() {
        return processes.iter().filter_map(resident_memory).sum();
    }
    memory_from_ps(processes).unwrap_or_default()
}

fn has_proc() -> bool {
    Path::new("/proc/self").exists()
}

/// Asks `ps` for the total resident memory of the processes in bytes, as needed on macOS and the
/// BSDs. Starting `ps` is slow, so it runs once for all of them.
fn memory_from_ps(processes: &[u32]) -> Option<u64> {
    let ids: Vec<_> = processes.iter().map(u32::to_string).collect();
    let output = Command::new("ps").args(["-o", "rss=", "-p", &ids.join(",")]).output().ok()?;
    let lines = std::str::from_utf8(&output.stdout).ok()?.lines();
    let kibibytes =
        lines.filter_map(|line| line.trim().parse::<u64>().ok()).reduce(u64::saturating_add)?;
    kibibytes.checked_mul(1_024)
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
    #[cfg(unix)]
    fn ps_tells_the_memory_too() {
        // On Linux, it needs /proc itself.
        if !Command::new("ps").output().is_ok_and(|output| output.status.success()) {
            println!("skipped part: ps doesn't work here");
            return;
        }
        let mut child = Command::new("sleep").arg("600").spawn().unwrap();
        let both = memory_from_ps(&[std::process::id(), child.id()]);
        let alone = memory_from_ps(&[child.id()]);
        child.kill().unwrap();
        child.wait().unwrap();

        assert!(alone.is_some() && both > alone, "{both:?}, {alone:?}");
        assert_eq!(memory_from_ps(&[child.id()]), None);
    }

    #[test]
    fn speed_is_measured_over_the_last_seconds() {
        let quarter = Duration::from_millis(250);
        let mut meter = SpeedMeter::default();
        assert_eq!(
            (meter.add(quarter, quarter * 3), meter.add(quarter, quarter * 3)),
            (None, Some(300))
        );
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
    #[cfg(unix)]
    fn own_process_is_measured() {
        let mut meter = LoadMeter::default();
        let first = meter.read(Duration::from_millis(3));
        assert_eq!((first.cpu_percent, first.lag), (None, Duration::from_millis(3)));
        assert!(
            !has_proc() || resident_memory(std::process::id()).is_some_and(|bytes| bytes > 100_000)
        );
        let start = Instant::now();
        while start.elapsed() < MIN_INTERVAL + Duration::from_millis(50) {
            std::hint::black_box(0);
        }
        let cpu = meter.read(Duration::ZERO).cpu_percent;
        assert!(cpu.is_some_and(|percent| percent > 5.0), "{cpu:?}");
    }

    #[test]
    fn pause_and_earlier_speed_are_not_slowness() {
        let (mut meter, second) = (SpeedMeter::default(), Duration::from_secs(1));
        let mut run = |target, run_seconds: u32| {
            (0..3).map(|_| meter.add_at(target, second, second * run_seconds)).last()
        };
        assert_eq!(
            [run(Some(100), 1), run(None, 0), run(Some(100), 1)],
            [Some(Some(100)), Some(None), Some(Some(100))]
        );
        assert_eq!(run(Some(2_000), 20), Some(Some(2_000)));
    }
}
