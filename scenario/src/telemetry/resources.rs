//! Resource usage of this process, from `/proc` on Linux (on other systems it is unknown), and the speed of a run.

use super::limits::{MIN_SPEED_TIME, SPEED_WINDOW};
use crate::model::Load;
use std::collections::VecDeque;
use std::fmt;
use std::str::FromStr;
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

/// The speed of a run or a replay, in percent of real time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Speed(u32);

/// In percent: slow enough to watch each message.
const SLOWEST: u32 = 1;
/// In percent. Beyond ten thousand times real time, the machine is the limit.
const FASTEST: u32 = 1_000_000;
impl Speed {
    /// As fast as the machine allows. Equals `Clock::FULL_SPEED` of the dashboard.
    pub const FULL: Self = Self(u32::MAX);
    /// Real time.
    pub const REAL: Self = Self(100);

    /// Clamps `percent` to the supported range.
    pub fn new(percent: u32) -> Self {
        if percent == u32::MAX { Self::FULL } else { Self(percent.clamp(SLOWEST, FASTEST)) }
    }

    pub fn percent(self) -> u32 {
        self.0
    }

    /// The run time that passes in some real time.
    pub fn run_time(self, real: Duration) -> Duration {
        real.mul_f64(f64::from(self.0) / 100.0)
    }

    /// The real time that some run time takes.
    pub fn real_time(self, run: Duration) -> Duration {
        run.mul_f64(100.0 / f64::from(self.0))
    }
}

impl FromStr for Speed {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        const ERROR: &str = "not a speed: write a factor from 0.01x to 10000x, as in 10x or 0.5x, or max";
        if text == "max" {
            return Ok(Self::FULL);
        }
        let factor: f64 = text.strip_suffix('x').unwrap_or(text).parse().map_err(|_| ERROR)?;
        let percent = (factor * 100.0).round();
        let allowed = f64::from(SLOWEST)..=f64::from(FASTEST);
        if allowed.contains(&percent) { Ok(Self(percent as u32)) } else { Err(ERROR) }
    }
}

impl fmt::Display for Speed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::FULL { f.write_str("max") } else { write!(f, "{}x", f64::from(self.0) / 100.0) }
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

/// A run that lags more than this does not catch up, but continues from where it is.
const MAX_LAG: Duration = Duration::from_secs(1);

/// Computes how far a run should be at a moment of real time.
pub(crate) struct Pace {
    pub(crate) speed: Speed,
    pub(crate) is_paused: bool,
    /// A moment of real time and the time of the run that belongs to it.
    anchor: (Instant, Duration),
    /// By how much real time the run was behind when that was last measured. Always zero at full speed.
    pub(crate) lag: Duration,
}

impl Pace {
    pub(crate) fn new(speed: Speed, now: Instant) -> Self {
        Self { speed, is_paused: false, anchor: (now, Duration::ZERO), lag: Duration::ZERO }
    }

    /// Continues from `elapsed` at this speed.
    pub(crate) fn set(&mut self, speed: Speed, is_paused: bool, now: Instant, elapsed: Duration) {
        *self = Self { speed, is_paused, anchor: (now, elapsed), lag: Duration::ZERO };
    }

    /// The time that the run should have reached by `now`; `None`: as far as it gets.
    pub(crate) fn target(&mut self, now: Instant, elapsed: Duration) -> Option<Duration> {
        if self.speed == Speed::FULL {
            return None;
        }
        let target = self.anchor.1.saturating_add(self.speed.run_time(now.saturating_duration_since(self.anchor.0)));
        let behind = target.saturating_sub(elapsed);
        self.lag = self.speed.real_time(behind);
        if behind > self.speed.run_time(MAX_LAG) {
            self.anchor = (now, elapsed);
            return Some(elapsed);
        }
        Some(target)
    }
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

    #[test]
    fn speed_outside_the_range_is_rejected() {
        assert_eq!("10x".parse(), Ok(Speed(1_000)));
        assert_eq!("0.5".parse(), Ok(Speed(50)));
        assert_eq!("max".parse(), Ok(Speed::FULL));
        for invalid in ["", "x", "-1x", "0x", "NaN", "inf", "1e9x", "fast"] {
            assert!(invalid.parse::<Speed>().is_err(), "{invalid}");
        }
        assert_eq!((Speed(50).to_string(), Speed::FULL.to_string()), ("0.5x".into(), "max".into()));
        assert_eq!(Speed::new(0), Speed(1));
        let second = Duration::from_secs(1);
        assert_eq!((Speed(50).run_time(second), Speed(50).real_time(second)), (second / 2, 2 * second));
    }

    #[test]
    fn run_follows_its_speed_and_does_not_catch_up_after_a_long_lag() {
        let start = Instant::now();
        let second = Duration::from_secs(1);
        let mut pace = Pace::new(Speed::new(1_000), start);
        assert_eq!(pace.target(start + second, 5 * second), Some(10 * second));
        assert_eq!(pace.lag, second / 2, "five seconds of run time at ten per second");
        // Eleven seconds of run time behind: it continues from where it is.
        assert_eq!(pace.target(start + 2 * second, 9 * second), Some(9 * second));
        assert_eq!(pace.lag, 11 * second / 10);
        assert_eq!(pace.target(start + 3 * second, 10 * second), Some(19 * second));
        assert_eq!(pace.lag, 9 * second / 10);
        pace.set(Speed::FULL, false, start, second);
        assert_eq!(pace.target(start + second, second), None);
        assert_eq!(pace.lag, Duration::ZERO);
    }
}
