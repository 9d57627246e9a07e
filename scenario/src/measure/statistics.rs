//! Statistics over several runs: the mean, its confidence interval, and t-tests for whether two
//! means differ significantly.

use statrs::distribution::{ContinuousCDF, StudentsT};

/// The most degrees of freedom for which a critical value is computed. More would lower it by about
/// 0.001%, and with millions, statrs gives wrong quantiles or never returns.
const MAX_FREEDOM: u32 = 100_000;

/// Returns the critical value of Student's t for 95% confidence. Fractional degrees of freedom are
/// rounded down, which gives the stricter value.
pub(crate) fn student_t(freedom: f64) -> f64 {
    let whole = (freedom as u32).clamp(1, MAX_FREEDOM);
    distribution(whole).inverse_cdf(0.975)
}

/// Returns Student's distribution with at least one degree of freedom.
fn distribution(freedom: u32) -> StudentsT {
    StudentsT::new(0.0, 1.0, freedom.into()).expect("the degrees of freedom are positive")
}

/// The running count, mean and variance of a series of values, which doesn't store the values
/// themselves.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct Sample {
    pub count: u32,
    pub mean: f64,
    /// The sum of the squared deviations from the mean.
    squares: f64,
}

impl Sample {
    /// Adds a value to the mean and variance, using Welford's numerically stable method.
    pub fn add(&mut self, value: f64) {
        self.count += 1;
        let difference = value - self.mean;
        self.mean += difference / f64::from(self.count);
        self.squares += difference * (value - self.mean);
    }

    /// Returns the degrees of freedom, which is one less than the number of values, or `None` with
    /// fewer than two values.
    fn degrees_of_freedom(&self) -> Option<f64> {
        self.count.checked_sub(1).filter(|freedom| *freedom > 0).map(f64::from)
    }

    /// Returns the sample standard deviation, or `None` with fewer than two values.
    pub fn standard_deviation(&self) -> Option<f64> {
        Some((self.squares / self.degrees_of_freedom()?).sqrt())
    }

    /// Returns the half-width of the 95% confidence interval of the mean, or `None` with fewer than
    /// two values.
    pub fn confidence(&self) -> Option<f64> {
        Some(
            student_t(self.degrees_of_freedom()?) * self.standard_deviation()?
                / f64::from(self.count).sqrt(),
        )
    }
}

impl FromIterator<f64> for Sample {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        let mut sample = Self::default();
        for value in values {
            sample.add(value);
        }
        sample
    }
}

/// Runs a paired t-test at the 5% significance level, and returns whether chance can explain the
/// differences within the pairs, such as runs with the same seed. Returns `None` with fewer than
/// two pairs.
pub fn may_be_chance_in_pairs(pairs: &[(f64, f64)]) -> Option<bool> {
    chance_in_pairs(pairs).map(|chance| chance >= 0.05)
}

/// Returns the p-value of the paired t-test: the probability that chance gives differences at least
/// as large. Returns `None` with fewer than two pairs.
pub fn chance_in_pairs(pairs: &[(f64, f64)]) -> Option<f64> {
    let (scale, rounding) =
        scale_and_rounding(pairs.iter().flat_map(|(first, second)| [*first, *second]));
    let differences: Sample =
        pairs.iter().map(|(first, second)| first / scale - second / scale).collect();
    let variance = (differences.squares / differences.degrees_of_freedom()? + 2.0 * rounding)
        / f64::from(differences.count);
    let t = differences.mean.abs() / variance.sqrt();
    // Equal pairs give 0 / 0.
    Some(if t.is_nan() { 1.0 } else { two_tailed_p_value(t, differences.count - 1) })
}

/// Returns the probability that Student's distribution is further from zero than `t`.
fn two_tailed_p_value(t: f64, freedom: u32) -> f64 {
    2.0 * distribution(freedom).sf(t)
}

/// Returns the divisor that keeps the squares of the values finite, and the rounding variance of a
/// scaled value, which is zero unless all values are integers.
fn scale_and_rounding(mut values: impl Iterator<Item = f64> + Clone) -> (f64, f64) {
    let largest = values.clone().fold(0.0, |largest: f64, value| largest.max(value.abs()));
    let scale = if largest > 0.0 { largest } else { 1.0 };

    // Two equal counts don't prove that a third would be the same. So each integer stands for a
    // uniform range of width 1 around it, which has a variance of 1/12.
    let are_integers = values.all(|value| value.fract() == 0.0);
    let rounding = if are_integers { (1.0 / scale).powi(2) / 12.0 } else { 0.0 };
    (scale, rounding)
}

/// Runs Welch's t-test at the 5% significance level, and returns whether chance can explain the
/// difference between the means of two samples. Returns `None` if either has fewer than two values,
/// and so no variance.
pub fn may_be_chance(first: &[f64], second: &[f64]) -> Option<bool> {
    let (scale, rounding) = scale_and_rounding(first.iter().chain(second).copied());
    let [first, second] =
        [first, second].map(|values| values.iter().map(|value| value / scale).collect::<Sample>());
    // The variance of the mean.
    let variance = |sample: &Sample| {
        Some((sample.squares / sample.degrees_of_freedom()? + rounding) / f64::from(sample.count))
    };
    let of_first = variance(&first)?;
    let of_second = variance(&second)?;
    let sum = of_first + of_second;
    let freedom = sum.powi(2)
        / (of_first.powi(2) / first.degrees_of_freedom()?
            + of_second.powi(2) / second.degrees_of_freedom()?);
    Some((first.mean - second.mean).abs() <= student_t(freedom) * sum.sqrt())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantiles_agree_with_published_tables() {
        for (freedom, expected) in [
            (1.0, 12.706),
            (4.9, 2.776),
            (30.0, 2.042),
            (40.0, 2.021),
            (60.0, 2.000),
            (120.0, 1.980),
            (1e9, 1.960),
        ] {
            assert!(
                (student_t(freedom) - expected).abs() < 6e-4,
                "{freedom}: {}",
                student_t(freedom)
            );
        }
        assert!(
            (31..200)
                .all(|freedom| student_t(freedom.into()) < student_t(f64::from(freedom) - 1.0))
        );
    }

    #[test]
    fn mean_has_deviation_and_confidence() {
        // Additional hours of sleep with a drug, from Student's paper of 1908.
        let hours = [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4];
        let sample = Sample::from_iter(hours);
        assert!((sample.mean - 2.33).abs() < 1e-9, "{sample:?}");
        assert!((sample.standard_deviation().unwrap() - 2.002_249).abs() < 1e-6, "{sample:?}");
        assert!((sample.confidence().unwrap() - 1.4323).abs() < 1e-3, "{sample:?}");
    }

    #[test]
    fn interval_of_a_mean() {
        let sample = |values: &[f64]| values.iter().copied().collect::<Sample>();
        assert_eq!(sample(&[]).confidence(), None);
        assert_eq!(sample(&[3.0]).confidence(), None);
        assert_eq!(sample(&[3.0, 3.0]).confidence(), Some(0.0));
        // Additional hours of sleep from Student's paper of 1908: 0.75 with a standard deviation of
        // 1.789.
        let sleep = sample(&[0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0]);
        assert!((sleep.mean - 0.75).abs() < 1e-9);
        assert!((sleep.confidence().unwrap() - 1.280).abs() < 0.001, "{sleep:?}");
        // Large values keep their digits.
        let large = sample(&[1e15, 1e15 + 2.0]);
        assert!((large.confidence().unwrap() - 12.706).abs() < 0.01, "{large:?}");
    }

    /// Additional hours of sleep with two drugs, from Student's paper of 1908.
    const SLEEP: [[f64; 10]; 2] = [
        [0.7, -1.6, -0.2, -1.2, -0.1, 3.4, 3.7, 0.8, 0.0, 2.0],
        [1.9, 0.8, 1.1, 0.1, -0.1, 4.4, 5.5, 1.6, 4.6, 3.4],
    ];

    #[test]
    fn known_samples() {
        // t = 1.861 with 17.8 degrees of freedom, so p = 7.9 %.
        assert_eq!(may_be_chance(&SLEEP[0], &SLEEP[1]), Some(true));
        // With half an hour more, t = 2.449 and p = 2.5 %.
        assert_eq!(may_be_chance(&SLEEP[0], &SLEEP[1].map(|hours| hours + 0.5)), Some(false));
        // t = 3.674 with 4 degrees of freedom: p = 2.1 %. With 2 degrees, t = 2.828: p = 10.6 %.
        assert_eq!(may_be_chance(&[1.5, 2.5, 3.5], &[4.5, 5.5, 6.5]), Some(false));
        assert_eq!(may_be_chance(&[1.5, 2.5], &[3.5, 4.5]), Some(true));
    }

    #[test]
    fn pairs_show_a_difference_that_samples_hide() {
        // The same ten people took both drugs: t = 4.062 with 9 degrees of freedom, so p = 0.3 %.
        let pairs: Vec<_> = SLEEP[0].into_iter().zip(SLEEP[1]).collect();
        assert_eq!(may_be_chance_in_pairs(&pairs), Some(false));
        // With 0.8 hours less, t = 2.005 and p = 7.6 %.
        let closer: Vec<_> = pairs.iter().map(|(first, second)| (*first, second - 0.8)).collect();
        assert_eq!(
            (may_be_chance_in_pairs(&closer), may_be_chance_in_pairs(&pairs[..1])),
            (Some(true), None)
        );
        assert_eq!(
            may_be_chance_in_pairs(&[(0.0, 1.0), (5.0, 6.0)]),
            Some(true),
            "a third run may have another count"
        );
    }

    #[test]
    fn chance_agrees_with_the_quantiles() {
        for freedom in 1..200 {
            let chance = two_tailed_p_value(student_t(freedom.into()), freedom);
            assert!((chance - 0.05).abs() < 1e-4, "{freedom}: {chance}");
        }
        let pairs: Vec<_> = SLEEP[0].into_iter().zip(SLEEP[1]).collect();
        assert!((chance_in_pairs(&pairs).unwrap() - 0.002_833).abs() < 1e-6);
        assert_eq!(
            [[(0.5, 0.5); 3], [(0.25, 0.5); 3]].map(|pairs| may_be_chance_in_pairs(&pairs)),
            [Some(true), Some(false)]
        );
    }

    #[test]
    fn equal_values() {
        for samples in [
            [[5.0, 5.0], [5.0, 5.0]],
            [[0.0, 0.0], [0.0, 0.0]],
            [[4.0, 6.0], [5.0, 5.0]],
            [[0.1, 0.1], [0.1, 0.1]],
        ] {
            assert_eq!(may_be_chance(&samples[0], &samples[1]), Some(true), "{samples:?}");
        }
        assert_eq!(
            may_be_chance(&[0.0, 0.0], &[1.0, 1.0]),
            Some(true),
            "a third run may have another count"
        );
        assert_eq!(may_be_chance(&[0.0; 5], &[1.0; 5]), Some(false));
        assert_eq!(may_be_chance(&[0.25, 0.25], &[0.5, 0.5]), Some(false));
    }

    #[test]
    fn too_few_values() {
        for (first, second) in
            [(&[][..], &[][..]), (&[1.0], &[9.0]), (&[1.0], &[8.0, 9.0]), (&[1.0, 2.0], &[])]
        {
            assert_eq!(may_be_chance(first, second), None, "{first:?} {second:?}");
        }
    }

    #[test]
    fn size_does_not_matter() {
        for factor in [1e-300, 1e-9, 1e19, 1e307] {
            let [first, second] = SLEEP.map(|sample| sample.map(|hours| hours * factor));
            assert_eq!(may_be_chance(&first, &second), Some(true), "{factor}");
            assert_eq!(
                may_be_chance(&first, &second.map(|value| value + 0.5 * factor)),
                Some(false),
                "{factor}"
            );
        }
        assert_eq!(may_be_chance(&[f64::MAX; 3], &[f64::MAX / 2.0; 3]), Some(false));
    }
}
