//! Makes a failing case small: a greedy search, as in delta debugging.

use std::ops::{ControlFlow, Range};

/// Shrinks a failing test case. Returns the smallest failing case that it finds, and whether that
/// is minimal: none of the cases that are one step smaller fails.
///
/// `smaller` lists the cases that are one step smaller, the largest steps first. Each must be
/// smaller by some measure, so that the search ends.
///
/// Removing anything changes all later random decisions, so a failure may need another seed to
/// occur again. `failing` is given a case and a range of offsets to add to the case's seed. It
/// returns the variant that fails, if any, or breaks to end the search. The ranges in `seeds` are
/// tried in order, each only when the earlier ones find no smaller failing case.
pub fn shrink<T>(
    mut smallest: T,
    seeds: &[Range<u64>],
    smaller: impl Fn(&T) -> Vec<T>,
    mut failing: impl FnMut(&T, Range<u64>) -> ControlFlow<(), Option<T>>,
) -> (T, bool) {
    // The steps before one that has worked have just failed, so the next search starts at its
    // position.
    let mut first = 0;
    'search: loop {
        let candidates = smaller(&smallest);
        for (round, seeds) in seeds.iter().enumerate() {
            let start = if round == 0 { first } else { 0 };
            for position in (0..candidates.len()).map(|step| (start + step) % candidates.len()) {
                match failing(&candidates[position], seeds.clone()) {
                    ControlFlow::Break(()) => return (smallest, false),
                    ControlFlow::Continue(None) => {}
                    ControlFlow::Continue(Some(case)) => {
                        (smallest, first) = (case, position);
                        continue 'search;
                    }
                }
            }
        }
        return (smallest, true);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A case fails while it has 3 and 7. Without 5, it does so only with the third seed.
    fn shrunk(seeds: &[Range<u64>], mut budget: u32) -> (Vec<u8>, bool) {
        let without_one = |case: &Vec<u8>| {
            (0..case.len()).map(|index| [&case[..index], &case[index + 1..]].concat()).collect()
        };
        shrink((0..10).collect(), seeds, without_one, |case, seeds| {
            let Some(left) = budget.checked_sub(1) else { return ControlFlow::Break(()) };
            budget = left;
            let fails =
                case.contains(&3) && case.contains(&7) && (case.contains(&5) || seeds.contains(&2));
            ControlFlow::Continue(fails.then(|| case.clone()))
        })
    }

    #[test]
    fn search_ends_at_a_minimal_case_or_with_its_budget() {
        assert_eq!(shrunk(&[0..1, 1..2], 100), (vec![3, 5, 7], true));
        assert_eq!(shrunk(&[0..1, 1..3], 100), (vec![3, 7], true));
        assert_eq!(shrunk(&[0..1, 1..3], 2), ((2..10).collect(), false));
    }
}
