//! The speed of a run or a replay, as in `--speed 10x`.

use super::decimal::Decimal;
use super::exact;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

/// The speed of a run or a replay, in percent of real time. Files have it as a factor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(from = "f64", into = "f64")]
pub struct Speed(u32);

/// The lowest speed, in percent of real time. It is slow enough to watch each message.
const SLOWEST: u32 = 1;
/// The highest speed, in percent of real time. Beyond ten thousand times real time, the machine is
/// the limit.
const FASTEST: u32 = 1_000_000;

impl Speed {
    /// The speed that runs as fast as the machine allows. It equals `Clock::FULL_SPEED` of the
    /// dashboard.
    pub const FULL: Self = Self(u32::MAX);
    /// The speed at which a run keeps pace with real time.
    pub const REAL: Self = Self(100);

    /// Creates a speed from a percentage of real time, clamped to the supported range.
    pub fn new(percent: u32) -> Self {
        if percent == u32::MAX { Self::FULL } else { Self(percent.clamp(SLOWEST, FASTEST)) }
    }

    pub fn percent(self) -> u32 {
        self.0
    }

    /// Returns how much of the run's time passes during `real` time at this speed.
    pub(crate) fn run_time(self, real: Duration) -> Duration {
        real.mul_f64(f64::from(self.0) / 100.0)
    }

    /// Returns how much real time it takes to play `run` time at this speed.
    pub fn real_time(self, run: Duration) -> Duration {
        run.mul_f64(100.0 / f64::from(self.0))
    }
}

impl From<f64> for Speed {
    fn from(factor: f64) -> Self {
        Self::new((factor * 100.0).round() as u32)
    }
}

impl From<Speed> for f64 {
    fn from(speed: Speed) -> Self {
        Self::from(speed.0) / 100.0
    }
}

impl FromStr for Speed {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, &'static str> {
        const ERROR: &str =
            "not a speed: write a factor from 0.01x to 10000x, as in 10x or 0.5x, or max";
        if text == "max" {
            return Ok(Self::FULL);
        }
        let factor = text.trim_suffix('x');
        let factor = Decimal::parse(factor.trim_prefix('+')).ok_or(ERROR)?;
        let percent = factor.times(Decimal::new(1, 2)).round();
        percent.filter(|percent| (SLOWEST..=FASTEST).contains(percent)).map(Self).ok_or(ERROR)
    }
}

impl fmt::Display for Speed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::FULL {
            f.write_str("max")
        } else {
            write!(f, "{}x", exact::decimal(self.0.into(), 2))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn speed_outside_the_range_is_rejected() {
        assert_eq!("10x".parse(), Ok(Speed(1_000)));
        assert_eq!("0.5".parse(), Ok(Speed(50)));
        assert_eq!("+1.005x".parse(), Ok(Speed(101)));
        assert_eq!("max".parse(), Ok(Speed::FULL));
        for invalid in ["", "x", "-1x", "0x", "NaN", "inf", "1e9x", "fast"] {
            assert!(invalid.parse::<Speed>().is_err(), "{invalid}");
        }
        assert_eq!((Speed(50).to_string(), Speed::FULL.to_string()), ("0.5x".into(), "max".into()));
        assert_eq!(Speed::new(0), Speed(1));
        let second = Duration::from_secs(1);
        assert_eq!(
            (Speed(50).run_time(second), Speed(50).real_time(second)),
            (second / 2, 2 * second)
        );
    }
}
