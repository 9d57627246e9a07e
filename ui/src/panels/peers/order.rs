//! The values by which the tables of peers are sorted.

use rumormill_scenario::state::model::Peer;
use std::cmp::Reverse;

/// A function that returns a peer's place in a table.
pub(crate) type SortValue = fn(&Peer) -> Rank;

/// A peer's place in a sorted table, where the highest comes first.
#[derive(Debug, PartialEq, PartialOrd)]
pub(crate) enum Rank {
    Number(f64),
    /// A text as runs of letters and of digits, reversed so that `a` comes first.
    Text(Reverse<Vec<Word>>),
}

#[derive(Debug, PartialEq, PartialOrd)]
pub(crate) enum Word {
    Digits(u128),
    Letters(String),
}

impl Rank {
    /// Ranks a text alphabetically, and the numbers in it by value, so that `n2` precedes `n10`.
    pub(crate) fn of_text(text: &str) -> Self {
        let characters: Vec<char> = text.to_lowercase().chars().collect();
        let runs = characters.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit());
        let words = runs.map(|run| {
            let word = String::from_iter(run);
            word.parse().map_or(Word::Letters(word), Word::Digits)
        });
        Self::Text(Reverse(words.collect()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_in_a_text_count_by_value() {
        for [first, second] in [["n2", "n10"], ["ann", "Ben"], ["10.0.0.9:80", "10.0.0.10:9"]] {
            assert!(Rank::of_text(first) > Rank::of_text(second), "{first}, {second}");
        }
    }
}
