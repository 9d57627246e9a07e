//! What the values of one varied key did to one figure, and how easily chance explains it.
//!
//! Two settings are compared with the paired t-test of `compare`. Among many settings, some pair
//! differs by chance, so each result is multiplied by the number of pairs that could have been
//! chosen in its place (Bonferroni's correction).

use super::design::Study;
use super::summary::Group;
use rumormill_scenario::measure::chance_in_pairs;

/// A difference may be chance if chance gives one at least this often.
pub(super) const LEVEL: f64 = 0.05;

/// A smaller difference is no change, however certain it is: both means could have the same three
/// digits.
pub(super) const LEAST_SIZE: f64 = 0.01;

#[derive(Clone, Debug)]
pub(super) struct Effect {
    pub figure: usize,
    /// Two settings that differ only in the key, in the order of its values. If the figure turns, a
    /// third one is between them.
    pub settings: Vec<usize>,
    /// The difference as a share of the larger mean.
    pub size: f64,
    /// How often chance gives such a difference, at most. `None` if the settings have fewer than
    /// two seeds in common.
    pub chance: Option<f64>,
}

impl Effect {
    /// The most certain one on any of the key's [lines](Study::lines). `None` if the means are all
    /// but equal on each.
    pub(super) fn find(study: &Study, groups: &[Group], key: usize, figure: usize) -> Option<Self> {
        let lines = study.lines(key);
        let is_ordered = study.vary[key].numbers.is_some();
        let mut best: Option<Self> = None;
        for line in &lines {
            let settings = line
                .iter()
                .copied()
                .filter(|setting| groups[*setting].figures[figure].count > 0)
                .collect();
            let curve = Curve { groups, figure, settings, is_ordered, lines: lines.len() };
            if let Some(effect) = curve.effect()
                && best.as_ref().is_none_or(|best| effect.is_more_certain_than(best))
            {
                best = Some(effect);
            }
        }
        best
    }

    pub(super) fn has_chance_below(&self, level: f64) -> bool {
        self.chance.is_some_and(|chance| chance < level)
    }

    fn is_more_certain_than(&self, other: &Self) -> bool {
        self.has_chance_below(other.chance.unwrap_or(f64::INFINITY))
    }
}

/// A figure along one line.
struct Curve<'a> {
    groups: &'a [Group],
    figure: usize,
    /// Those that have the figure.
    settings: Vec<usize>,
    /// Whether the key's values are numbers.
    is_ordered: bool,
    /// The number of the key's lines.
    lines: usize,
}

impl Curve<'_> {
    fn effect(&self) -> Option<Effect> {
        let last = self.settings.len().checked_sub(1)?;
        let lowest = (0..=last).min_by(|a, b| self.mean(*a).total_cmp(&self.mean(*b)))?;
        let highest = (0..=last).max_by(|a, b| self.mean(*a).total_cmp(&self.mean(*b)))?;
        let [left, right] = [lowest.min(highest), lowest.max(highest)];
        let pairs = last * (last + 1) / 2;
        if !self.is_ordered || pairs == 1 {
            return self.compare(left, right, pairs);
        }

        // Most effects show best at the ends of a range, so the ends get half of the level, and all
        // other pairs share the rest.
        let ends = self.compare(0, last, 2);
        let extremes = self.compare(left, right, 2 * pairs.saturating_sub(1))?;
        let mut effect = match ends {
            Some(ends) if !extremes.is_more_certain_than(&ends) => ends,
            _ => extremes,
        };

        if let Some(turn) = [highest, lowest].into_iter().find(|place| self.turns_at(*place, last))
        {
            effect.settings = vec![self.settings[0], self.settings[turn], self.settings[last]];
        }
        Some(effect)
    }

    /// Whether the highest or the lowest mean differs from both ends.
    fn turns_at(&self, place: usize, last: usize) -> bool {
        let inner = last.saturating_sub(1);
        [0, last].iter().all(|end| {
            self.compare(*end, place, inner).is_some_and(|effect| effect.has_chance_below(LEVEL))
        })
    }

    /// The difference between two places, which were one of so many `choices` on this line.
    fn compare(&self, from: usize, to: usize, choices: usize) -> Option<Effect> {
        let difference = self.mean(to) - self.mean(from);
        let size = difference.abs() / self.mean(from).abs().max(self.mean(to).abs());
        if size.is_nan() || size < LEAST_SIZE {
            return None;
        }

        let settings = vec![self.settings[from], self.settings[to]];
        let pairs = self.groups[settings[0]].pairs(&self.groups[settings[1]], self.figure);
        // If some runs have no partner, the pairs can point the other way, and then confirm
        // nothing.
        let is_confirmed =
            pairs.iter().map(|(first, second)| second - first).sum::<f64>() * difference > 0.0;
        let chance = chance_in_pairs(&pairs).map(|chance| if is_confirmed { chance } else { 1.0 });
        Some(Effect {
            figure: self.figure,
            settings,
            size,
            chance: chance.map(|chance| chance * (choices * self.lines) as f64),
        })
    }

    fn mean(&self, place: usize) -> f64 {
        self.groups[self.settings[place]].figures[self.figure].mean
    }
}
