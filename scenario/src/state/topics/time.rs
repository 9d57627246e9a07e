//! Timestamps, and how they move from the clock of a node to that of its watcher.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::ops::{Add, Sub};
use std::time::Duration;

/// A moment, counted from the start of the run.
///
/// It is saved as an object of its own, so that [`shift_all`] finds every timestamp in a history
/// without a list of the fields.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct RunTime {
    run_time: Duration,
}

impl RunTime {
    pub(crate) const fn new(run_time: Duration) -> Self {
        Self { run_time }
    }

    /// Returns the time since the start of the run, as a snapshot holds it.
    pub(crate) const fn output(self) -> Duration {
        self.run_time
    }

    /// Returns the time since `earlier`, or zero if that is in fact later.
    pub(crate) const fn since(self, earlier: Self) -> Duration {
        self.run_time.saturating_sub(earlier.run_time)
    }
}

impl Add<Duration> for RunTime {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        Self::new(self.run_time.saturating_add(duration))
    }
}

impl Sub<Duration> for RunTime {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        Self::new(self.run_time.saturating_sub(duration))
    }
}

/// Moves every timestamp in saved data from a clock that shows `theirs` to one that shows `ours`.
pub(crate) fn shift_all(saved: &mut Value, theirs: RunTime, ours: RunTime) {
    if saved.get("run_time").is_some()
        && let Ok(time) = RunTime::deserialize(&*saved)
    {
        *saved = json!(time + ours.run_time - theirs.run_time);
        return;
    }

    match saved {
        Value::Array(items) => {
            for item in items {
                shift_all(item, theirs, ours);
            }
        }
        Value::Object(fields) => {
            for field in fields.values_mut() {
                shift_all(field, theirs, ours);
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_shifted_at_any_depth_and_durations_are_not() {
        let second = |count| RunTime::new(Duration::from_secs(count));
        let saved =
            |at| json!({ "peers": [{ "new_field": second(at), "rtt": Duration::from_secs(3) }] });

        let mut shifted = saved(3);
        shift_all(&mut shifted, second(10), second(1_000));
        assert_eq!(shifted, saved(993));
    }
}
