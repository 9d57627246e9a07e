//! The time series of a figure that a demo or lesson plots.

use std::time::Duration;

/// The most points that a curve keeps, which is more than a wide terminal has dots in a row.
const POINTS: usize = 512;

/// The time series of a plotted figure since it was first measured. The longer the run, the further
/// apart its points are.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Curve {
    points: Vec<(Duration, u64)>,
    /// The least time between two points of the curve. Only the last point can follow sooner.
    interval: Duration,
}

impl Curve {
    /// Returns the curve's times and values, oldest first. Each value holds until the next one, and
    /// the last is the current one.
    pub fn points(&self) -> &[(Duration, u64)] {
        &self.points
    }

    pub(in crate::state) fn add(&mut self, at: Duration, value: u64) {
        // Replace the last point if it is too close to the one before. It only stays once it is far
        // enough away.
        if let [.., (before, _), (last, _)] = self.points[..]
            && last.saturating_sub(before) < self.interval
        {
            self.points.pop();
        }
        self.points.push((at, value));

        // A full curve keeps every second point, and spaces the next ones accordingly.
        if self.points.len() > POINTS {
            self.interval = at.saturating_sub(self.points[0].0) / (POINTS as u32 / 2);
            self.points = self.points.iter().copied().step_by(2).collect();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_curve_keeps_its_ends_and_stays_even() {
        let mut curve = Curve::default();
        (0..=100_000).for_each(|second| curve.add(Duration::from_secs(second), second));
        let values: Vec<_> = curve.points().iter().map(|(_, value)| *value).collect();
        assert!(
            (POINTS / 2..=POINTS).contains(&values.len())
                && (values[0], values[values.len() - 1]) == (0, 100_000)
        );
        assert!(values.windows(2).all(|pair| pair[1] - pair[0] < 1_000), "{values:?}");
    }
}
