//! The result of a study: for each varied key, the figure that shows best what it changed. The page
//! and the terminal both tell it.

mod sentence;
#[cfg(test)]
mod tests;

use super::design::Study;
use super::effect::{Effect, SIGNIFICANCE};
use super::figure_style::leads;
use super::summary::Group;

/// The part of [`SIGNIFICANCE`] that is divided among the preferred figures, the [`leads`]. All
/// other figures share the rest. Without this correction, one of a hundred figures would nearly
/// always seem to have changed.
const SIGNIFICANCE_OF_LEADS: f64 = 0.8 * SIGNIFICANCE;

/// The relative size from which an effect is preferred to a smaller one on a more important figure.
const LARGE_EFFECT_SIZE: f64 = 0.2;

/// The conclusion of a study: which keys changed which figures, in sentences and as a chart to lead
/// with.
pub(super) struct Finding {
    /// The index of the varied key for the charts' horizontal axis: the first key with a
    /// significant effect. It is `None` if there are no two settings to compare.
    pub key: Option<usize>,
    /// The index of the figure that the first chart of the study's HTML report plots.
    pub figure: Option<usize>,
    /// The indices of the settings that the finding's first sentence mentions.
    pub settings: Vec<usize>,
    /// A sentence for each key that has several values, starting with `key`. There is at least one.
    pub sentences: Vec<String>,
    /// The figures that any key has changed.
    pub changed: Vec<usize>,
}

/// The result of testing whether a varied key had an effect.
enum Outcome {
    /// A statistically significant effect.
    Clear(Effect),
    /// An effect with too few seeds for a significance test.
    Untested(Effect),
    /// No difference is significant, but open or missing cases of this figure in this setting could
    /// hide one.
    Unsettled { figure: usize, setting: usize },
    /// No difference is significant, and this is the most notable one.
    Unclear(Effect),
    /// The varied key didn't change the mean of any figure.
    Same,
}

impl Outcome {
    const fn effect(&self) -> Option<&Effect> {
        match self {
            Self::Clear(effect) | Self::Untested(effect) | Self::Unclear(effect) => Some(effect),
            Self::Unsettled { .. } | Self::Same => None,
        }
    }

    /// Returns the index of the figure that the outcome is about.
    fn figure(&self) -> Option<usize> {
        match self {
            Self::Unsettled { figure, .. } => Some(*figure),
            _ => self.effect().map(|effect| effect.figure),
        }
    }

    /// Returns the sort key by which outcomes are reported. The lowest one opens the report.
    const fn rank(&self) -> u8 {
        match self {
            Self::Clear(_) => 0,
            Self::Untested(_) => 1,
            Self::Unsettled { .. } => 2,
            Self::Unclear(_) => 3,
            Self::Same => 4,
        }
    }

    /// Returns whether `effect`, another effect of the key with this outcome, is to be reported as
    /// a change.
    fn admits(&self, effect: &Effect) -> bool {
        match self {
            Self::Clear(_) => effect.is_significant_at(SIGNIFICANCE),
            Self::Untested(_) => true,
            Self::Unsettled { .. } | Self::Unclear(_) | Self::Same => false,
        }
    }
}

impl Finding {
    pub(super) fn new(study: &Study, groups: &[Group]) -> Self {
        let leads = leads(&study.figures);
        let mut outcomes = Vec::new();
        let mut changed = Vec::new();
        for key in (0..study.vary.len()).filter(|key| is_compared(study, groups, *key)) {
            let effects: Vec<_> = (0..study.figures.len())
                .filter_map(|figure| Effect::find(study, groups, key, figure))
                .collect();
            let outcome = outcome(&effects, &leads, groups);
            changed.extend(
                effects.iter().filter(|effect| outcome.admits(effect)).map(|effect| effect.figure),
            );
            outcomes.push((key, outcome));
        }
        outcomes.sort_by_key(|(_, outcome)| outcome.rank());

        // Without an effect to show, fall back on the most important figure that isn't zero.
        let measured = leads.iter().copied().find(|figure| {
            groups.iter().any(|group| group.figures[*figure].mean().is_some_and(|mean| mean != 0.0))
        });
        let Some((key, first)) = outcomes.first() else {
            let sentences = vec![sentence::without_comparison(study, groups, measured)];
            return Self { key: None, figure: None, settings: Vec::new(), sentences, changed };
        };
        Self {
            key: Some(*key),
            figure: first.figure().or(measured),
            settings: first.effect().map(|effect| effect.settings.clone()).unwrap_or_default(),
            sentences: outcomes
                .iter()
                .map(|(key, outcome)| sentence::of_key(study, groups, *key, outcome))
                .collect(),
            changed,
        }
    }
}

/// Returns whether two settings with runs differ only in this key.
fn is_compared(study: &Study, groups: &[Group], key: usize) -> bool {
    study
        .lines(key)
        .iter()
        .any(|line| line.iter().filter(|setting| groups[**setting].runs > 0).count() > 1)
}

/// Picks the effect of a key to report, and classifies it by significance.
fn outcome(effects: &[Effect], leads: &[usize], groups: &[Group]) -> Outcome {
    let on_leads: Vec<_> = leads
        .iter()
        .filter_map(|lead| effects.iter().find(|effect| effect.figure == *lead))
        .collect();
    let on_others: Vec<_> =
        effects.iter().filter(|effect| !leads.contains(&effect.figure)).collect();

    // Divide the significance level among the figures. One that is the same everywhere can't be
    // chosen, so it gets no share.
    let varying: Vec<_> =
        (0..groups[0].figures.len()).filter(|figure| Group::differ(groups, *figure)).collect();
    let varying_leads = varying.iter().filter(|figure| leads.contains(figure)).count();
    let varying_others = varying.len() - varying_leads;
    let lead_level = SIGNIFICANCE_OF_LEADS / varying_leads.max(1) as f64;
    let other_level = (SIGNIFICANCE - SIGNIFICANCE_OF_LEADS) / varying_others.max(1) as f64;

    let mut significant = Vec::new();
    significant.extend(on_leads.iter().filter(|effect| effect.is_significant_at(lead_level)));
    significant.extend(on_others.iter().filter(|effect| effect.is_significant_at(other_level)));
    if let Some(effect) = most_notable(&significant) {
        return Outcome::Clear(effect.clone());
    }

    let candidates = if on_leads.is_empty() { on_others } else { on_leads };
    let has_any_test = effects.iter().any(|effect| effect.p_value.is_some());
    match most_notable(&candidates).cloned() {
        Some(effect) if has_any_test => {
            first_unsettled(leads.iter().copied(), groups).unwrap_or(Outcome::Unclear(effect))
        }
        Some(effect) => Outcome::Untested(effect),
        // "No figure has changed" is a claim about all of them, not just the leads.
        None => {
            let figures = leads.iter().copied().chain(0..groups[0].figures.len());
            first_unsettled(figures, groups).unwrap_or(Outcome::Same)
        }
    }
}

/// Returns the first of the `figures` that the study has measured, but that open or missing cases
/// could change much in some setting.
fn first_unsettled(figures: impl Iterator<Item = usize>, groups: &[Group]) -> Option<Outcome> {
    figures.filter(|figure| Group::have_cases(groups, *figure)).find_map(|figure| {
        let setting = groups.iter().position(|group| !group.figures[figure].is_settled())?;
        Some(Outcome::Unsettled { figure, setting })
    })
}

/// Returns the first large effect in a list that is ordered by importance, or else the first of any
/// size.
fn most_notable<'a>(effects: &[&'a Effect]) -> Option<&'a Effect> {
    effects.iter().find(|effect| effect.size >= LARGE_EFFECT_SIZE).or(effects.first()).copied()
}
