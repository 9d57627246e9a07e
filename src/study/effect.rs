//! The effect of one varied key on one figure, with its size and its p-value.
//!
//! Two settings are compared with the paired t-test of `compare`. Among many settings, some pair
//! differs by chance, so each p-value is multiplied by the number of pairs that could have been
//! chosen in its place (Bonferroni's correction).

use super::design::Study;
use super::summary::Group;
use rumormill_scenario::measure::chance_in_pairs;

/// The significance level: a difference whose p-value is at least this may be due to chance.
pub(super) const SIGNIFICANCE: f64 = 0.05;

/// The smallest relative difference that counts as a change, however significant it is. Below it,
/// both means could have the same three digits.
pub(super) const MIN_EFFECT_SIZE: f64 = 0.01;

#[derive(Clone, Debug)]
pub(super) struct Effect {
    pub figure: usize,
    /// The indices of the two compared settings, which differ only in the varied key, ordered by
    /// that key's values. If the figure peaks or dips between them, the setting where it does is a
    /// third entry in the middle.
    pub settings: Vec<usize>,
    /// The effect size: the difference of the means as a fraction of the larger one.
    pub size: f64,
    /// The Bonferroni-corrected p-value, which may exceed 1. It is `None` if the settings have
    /// fewer than two seeds in common.
    pub p_value: Option<f64>,
}

impl Effect {
    /// Returns the most significant effect of a key on a figure, along any of the key's
    /// [lines](Study::lines). Returns `None` if the means are nearly equal on each.
    pub(super) fn find(study: &Study, groups: &[Group], key: usize, figure: usize) -> Option<Self> {
        let lines = study.lines(key);
        let is_ordered = study.vary[key].numbers.is_some();
        let mut best: Option<Self> = None;
        for line in &lines {
            let settings = line
                .iter()
                .copied()
                .filter(|setting| groups[*setting].figures[figure].is_comparable())
                .collect();
            let curve = Curve { groups, figure, settings, is_ordered, line_count: lines.len() };
            if let Some(effect) = curve.effect()
                && best.as_ref().is_none_or(|best| effect.is_more_significant_than(best))
            {
                best = Some(effect);
            }
        }
        best
    }

    pub(super) fn is_significant_at(&self, level: f64) -> bool {
        self.p_value.is_some_and(|p_value| p_value < level)
    }

    fn is_more_significant_than(&self, other: &Self) -> bool {
        self.is_significant_at(other.p_value.unwrap_or(f64::INFINITY))
    }
}

/// The means of one measured figure across a series of a study's settings that differ in only one
/// varied key.
struct Curve<'a> {
    groups: &'a [Group],
    figure: usize,
    /// The indices of the curve's settings, leaving out those that lack the figure, or in which
    /// open or missing cases could change it much.
    settings: Vec<usize>,
    /// Whether the key's values are numbers.
    is_ordered: bool,
    /// The number of curves that are tested for the varied key. P-values are multiplied by it to
    /// correct for multiple comparisons.
    line_count: usize,
}

impl Curve<'_> {
    /// Returns the most significant difference between two means on this curve, or `None` if all
    /// differences are negligible.
    fn effect(&self) -> Option<Effect> {
        let last = self.settings.len().checked_sub(1)?;
        let lowest = (0..=last).min_by(|a, b| self.mean(*a).total_cmp(&self.mean(*b)))?;
        let highest = (0..=last).max_by(|a, b| self.mean(*a).total_cmp(&self.mean(*b)))?;
        let left = lowest.min(highest);
        let right = lowest.max(highest);

        let pair_count = last * (last + 1) / 2;
        if !self.is_ordered || pair_count == 1 {
            return self.compare(left, right, pair_count);
        }

        // Most effects show best at the ends of a range, so the pair of ends gets half of the
        // significance level, and all other pairs share the rest.
        let between_ends = self.compare(0, last, 2);
        let between_extremes = self.compare(left, right, 2 * pair_count.saturating_sub(1))?;
        let mut effect = match between_ends {
            Some(ends) if !between_extremes.is_more_significant_than(&ends) => ends,
            _ => between_extremes,
        };

        if let Some(turn) = [highest, lowest].into_iter().find(|place| self.turns_at(*place, last))
        {
            effect.settings = vec![self.settings[0], self.settings[turn], self.settings[last]];
        }
        Some(effect)
    }

    /// Returns whether the mean at `place` differs significantly from those at both ends, so that
    /// the curve has a peak or a dip there.
    fn turns_at(&self, place: usize, last: usize) -> bool {
        let inner = last.saturating_sub(1);
        [0, last].iter().all(|end| {
            self.compare(*end, place, inner)
                .is_some_and(|effect| effect.is_significant_at(SIGNIFICANCE))
        })
    }

    /// Tests the difference between two points of the curve, correcting the p-value for this many
    /// `choices` of pair. Returns `None` if the difference is negligible.
    fn compare(&self, from: usize, to: usize, choices: usize) -> Option<Effect> {
        let difference = self.mean(to) - self.mean(from);
        let size = difference.abs() / self.mean(from).abs().max(self.mean(to).abs());
        if size.is_nan() || size < MIN_EFFECT_SIZE {
            return None;
        }

        let settings = vec![self.settings[from], self.settings[to]];
        let pairs = self.groups[settings[0]].pairs(&self.groups[settings[1]], self.figure);
        // If some runs have no partner, the paired runs can differ in the opposite direction from
        // the means. They then confirm nothing.
        let is_confirmed =
            pairs.iter().map(|(first, second)| second - first).sum::<f64>() * difference > 0.0;
        let p_value =
            chance_in_pairs(&pairs).map(|p_value| if is_confirmed { p_value } else { 1.0 });
        Some(Effect {
            figure: self.figure,
            settings,
            size,
            p_value: p_value.map(|p_value| p_value * (choices * self.line_count) as f64),
        })
    }

    fn mean(&self, place: usize) -> f64 {
        self.groups[self.settings[place]].figures[self.figure].mean().unwrap_or(f64::NAN)
    }
}
