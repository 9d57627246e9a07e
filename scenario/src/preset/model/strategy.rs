//! The strategy of a selfish mining pool: a table with an action for each state of the race between
//! the two branches.

use std::ops::Range;

/// A move of a selfish mining pool in its race against the public chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PoolMove {
    /// The selfish mining pool abandons its private branch and continues on the public one.
    Adopt,
    /// The selfish mining pool publishes one block more than the public branch has.
    Override,
    /// The selfish mining pool publishes as many blocks as the public branch has. This is possible
    /// only in [`RaceState::Relevant`]; otherwise the pool waits.
    Match,
    Wait,
}

/// Whether honest miners may continue on a selfish mining pool's branch when it is as long as the
/// public one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum RaceState {
    /// The selfish mining pool found the last block. Honest miners have had the public branch for
    /// too long to switch to one of the same length.
    #[default]
    Irrelevant,
    /// Honest miners found the last block, and the selfish mining pool can still tie with it by
    /// publishing a branch of the same length.
    Relevant,
    /// The selfish mining pool has published a branch as long as the public one, and honest miners
    /// work on both.
    Active,
}

/// Returns a selfish mining pool's action, given the lengths of its `private` branch and the
/// `public` one. `table` has a row for each private length, with a cell for each public length.
/// States that it doesn't list follow Eyal and Sirer, "Majority is not Enough" (2014).
///
/// States and actions are those of Sapirshtein, Sompolinsky and Zohar, "Optimal Selfish Mining
/// Strategies in Bitcoin" (2016).
pub(crate) fn action(table: &[String], private: u64, public: u64, fork: RaceState) -> PoolMove {
    match letter(table, private, public, fork) {
        Some(b'a') => PoolMove::Adopt,
        Some(b'o') => PoolMove::Override,
        Some(b'm') => PoolMove::Match,
        Some(b'w') => PoolMove::Wait,
        // The remaining arms are the default strategy.
        _ if private < public => PoolMove::Adopt,
        _ if public == 0 => PoolMove::Wait,
        _ if private == public + 1 => PoolMove::Override,
        _ => PoolMove::Match,
    }
}

/// Looks up the letter of a selfish mining pool's action in its strategy table, by the lengths of
/// the `private` and the `public` branch. A cell has either one letter, or one for each
/// [`RaceState`].
fn letter(table: &[String], private: u64, public: u64, fork: RaceState) -> Option<u8> {
    let row = table.get(usize::try_from(private).ok()?)?;
    let cell = row.split_whitespace().nth(usize::try_from(public).ok()?)?;
    let position = if cell.len() == 1 { 0 } else { fork as usize };
    cell.as_bytes().get(position).copied()
}

/// Finds the invalid cells in a row of a strategy table. Yields each one's position in the text,
/// the problem, and what would be right.
pub(crate) fn mistakes(
    private: usize,
    row: &str,
) -> impl Iterator<Item = (Range<usize>, String, &'static str)> {
    let cells = row.split_whitespace().enumerate();
    cells.filter_map(move |(public, cell)| {
        let label = cell_problem(cell, private, public)?;
        let start = cell.as_ptr() as usize - row.as_ptr() as usize;
        let what = format!(
            "wrong action {cell:?} for a private branch of {private} and a public one of {public}"
        );
        Some((start..start + cell.len(), what, label))
    })
}

/// Returns why `cell` is invalid for branches of these lengths, or `None` if it is valid.
fn cell_problem(cell: &str, private: usize, public: usize) -> Option<&'static str> {
    if !matches!(cell.chars().count(), 1 | 3) {
        return Some(
            "wanted: a, o, m, w or *, or three of them for irrelevant, relevant and active",
        );
    }

    cell.chars().find_map(|letter| match letter {
        'a' if private >= public => Some("`a` (adopt) needs a longer public branch"),
        'o' if private <= public => Some("`o` (override) needs a longer private branch"),
        'm' if private < public || public == 0 => {
            Some("`m` (match) needs a private branch that is not shorter")
        }
        'a' | 'o' | 'm' | 'w' | '*' => None,
        _ => Some("wanted: a (adopt), o (override), m (match), w (wait) or * (default)"),
    })
}

/// Computes the revenue of strategies from a Markov chain with a step for each block.
#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::{AttackKind, Preset};
    use std::collections::BTreeMap;

    /// Lengths of the private and the public branch.
    type Race = (u64, u64, RaceState);

    const START: Race = (0, 0, RaceState::Irrelevant);

    /// The possible states after an action and the next block: their probabilities, and how many
    /// blocks of the pool and of others become final. A pool with a share `a` of the hash power has
    /// a share `g` of the others as followers.
    fn next(
        (private, public, fork): Race,
        action: PoolMove,
        a: f64,
        g: f64,
    ) -> [(f64, Race, f64, f64); 3] {
        let (none, length) = ((0.0, START, 0.0, 0.0), public as f64);
        match action {
            PoolMove::Adopt => [(1.0, START, 0.0, length), none, none],
            PoolMove::Override => [
                (a, (private - public, 0, RaceState::Irrelevant), length + 1.0, 0.0),
                (1.0 - a, (private - public - 1, 1, RaceState::Relevant), length + 1.0, 0.0),
                none,
            ],
            action
                if fork == RaceState::Active
                    || action == PoolMove::Match && fork == RaceState::Relevant =>
            {
                [
                    (a, (private + 1, public, RaceState::Active), 0.0, 0.0),
                    ((1.0 - a) * g, (private - public, 1, RaceState::Relevant), length, 0.0),
                    ((1.0 - a) * (1.0 - g), (private, public + 1, RaceState::Relevant), 0.0, 0.0),
                ]
            }
            _ => [
                (a, (private + 1, public, RaceState::Irrelevant), 0.0, 0.0),
                (1.0 - a, (private, public + 1, RaceState::Relevant), 0.0, 0.0),
                none,
            ],
        }
    }

    /// The share of the main chain that a strategy gives, and how often it is in each state.
    fn revenue(table: &[String], a: f64, g: f64) -> (f64, BTreeMap<Race, f64>) {
        let (mut own, mut others, mut visits) = (0.0, 0.0, BTreeMap::new());
        let mut current = BTreeMap::from([(START, 1.0)]);
        while !current.is_empty() {
            let mut following = BTreeMap::new();
            for (state, probability) in current {
                *visits.entry(state).or_insert(0.0) += probability;
                for (part, state, pool, public) in
                    next(state, action(table, state.0, state.1, state.2), a, g)
                {
                    let part = part * probability;
                    (own, others) = (own + part * pool, others + part * public);
                    if state != START && part > 1e-12 {
                        *following.entry(state).or_insert(0.0) += part;
                    }
                }
            }
            current = following;
        }
        (own / (own + others), visits)
    }

    fn optimal_table() -> Vec<String> {
        match Preset::find("optimal-mining").unwrap().adversaries.remove(0).attack {
            AttackKind::SelfishMining { strategy, .. } => strategy,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    #[ignore = "slow: .ci/run runs it"]
    fn default_strategy_earns_what_eyal_and_sirer_derived() {
        for (a, g) in [(0.25, 0.5), (0.35, 0.0), (0.4, 0.0), (0.4, 1.0)] {
            let formula = (a * (1.0 - a) * (1.0 - a) * (4.0 * a + g * (1.0 - 2.0 * a)) - a * a * a)
                / (1.0 - a * (1.0 + (2.0 - a) * a));
            let (share, _) = revenue(&[], a, g);
            assert!((share - formula).abs() < 1e-5, "{share} instead of {formula}");
        }
    }

    /// Sapirshtein, Sompolinsky and Zohar give a revenue of 0.37077 for 35% of the hash power
    /// without followers.
    #[test]
    fn strategy_of_the_preset_earns_the_published_optimum() {
        let (share, _) = revenue(&optimal_table(), 0.35, 0.0);
        assert!((share - 0.37077).abs() < 1e-4, "{share}");
    }

    /// By policy iteration: a strategy is optimal if no single other action improves it.
    #[test]
    fn no_other_action_improves_the_strategy_of_the_preset() {
        const A: f64 = 0.35;
        let table = optimal_table();
        let (share, visits) = revenue(&table, A, 0.0);
        // What the pool still gets in a state beyond its share, until the branches are given up.
        let mut values: BTreeMap<Race, f64> = visits.keys().map(|state| (*state, 0.0)).collect();
        let value = |values: &BTreeMap<Race, f64>, state: Race, action| -> f64 {
            let outcomes = next(state, action, A, 0.0).into_iter().filter(|(part, ..)| *part > 0.0);
            // In a state that the strategy never reaches, the pool can at least adopt.
            let worth =
                |state: Race| values.get(&state).copied().unwrap_or(-share * state.1 as f64);
            outcomes
                .map(|(part, state, own, others)| {
                    part * ((1.0 - share) * own - share * others + worth(state))
                })
                .sum()
        };
        let mut change = f64::MAX;
        while change > 1e-7 {
            change = 0.0;
            // The start has no value: each round between two of them is on its own. Values flow
            // from long branches to short ones, so this order needs few passes.
            for state in visits.keys().rev().filter(|state| **state != START) {
                let new = value(&values, *state, action(&table, state.0, state.1, state.2));
                change = change.max((new - values.insert(*state, new).unwrap()).abs());
            }
        }
        let mut checked = 0;
        for state in
            visits.keys().filter(|state| state.0 + 1 < table.len() as u64 && **state != START)
        {
            let others =
                [PoolMove::Adopt, PoolMove::Override, PoolMove::Wait].into_iter().filter(|other| {
                    match other {
                        PoolMove::Override => state.0 > state.1,
                        _ => true,
                    }
                });
            for other in others {
                let (new, old) = (value(&values, *state, other), values[state]);
                assert!(new < old + 1e-5, "{other:?} in {state:?}: {new} instead of {old}");
                checked += 1;
            }
        }
        assert!(checked > 50, "{checked}");
    }

    #[test]
    fn cells_have_an_action_for_all_fork_states_or_for_each() {
        let table = ["* a", "w wmo", "w"].map(str::to_owned);
        let at = |private, public, fork| action(&table, private, public, fork);
        let forks = [RaceState::Irrelevant, RaceState::Relevant, RaceState::Active];
        assert_eq!(forks.map(|fork| at(1, 0, fork)), [PoolMove::Wait; 3]);
        assert_eq!(
            forks.map(|fork| at(1, 1, fork)),
            [PoolMove::Wait, PoolMove::Match, PoolMove::Override]
        );
        // Not listed.
        assert_eq!(at(2, 1, RaceState::Relevant), PoolMove::Override);
        assert_eq!(
            (at(1, 2, RaceState::Relevant), at(7, u64::MAX, RaceState::Relevant)),
            (PoolMove::Adopt, PoolMove::Adopt)
        );
        assert_eq!(
            (at(0, 0, RaceState::Relevant), at(9, 3, RaceState::Relevant)),
            (PoolMove::Wait, PoolMove::Match)
        );
    }

    #[test]
    fn impossible_actions_are_mistakes() {
        let found = |private, row: &str| {
            mistakes(private, row).map(|(cell, ..)| row[cell].to_owned()).collect::<Vec<_>>()
        };
        assert_eq!(found(0, "* a a"), Vec::<String>::new());
        assert_eq!(found(2, "w o  wmw w *a*"), Vec::<String>::new());
        assert_eq!(found(2, "m a o é ww waitw oow"), ["m", "a", "o", "é", "ww", "waitw", "oow"]);
    }

    #[test]
    fn mistakes_are_reported_where_they_are() {
        let text = "title = \"T\"\nabout = \"A\"\nseed = 1\nnodes.count = 3\ntopology.kind = \
                    \"ring\"\n[[adversary]]\nnodes = \"n0\"\nbehavior = \
                    \"selfish-mining\"\nstrategy = [\n    \"* a\",\n    \"w  x\",\n    \"w o \
                    o\",\n]\n";
        let report = Preset::parse("mine.toml", text).unwrap_err().to_string();
        assert!(report.contains("2 mistakes"), "{report}");
        assert!(
            report.contains(
                "wrong action \"x\" for a private branch of 1 and a public one of 1\n  --> \
                 mine.toml:11:9"
            ),
            "{report}"
        );
        assert!(
            report.contains("--> mine.toml:12:10")
                && report.contains("needs a longer private branch"),
            "{report}"
        );
    }
}
