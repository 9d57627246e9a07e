//! The value of `--seeds`.

use std::fmt;
use std::str::FromStr;

/// The maximum number of seeds in a command, and of runs in a study.
pub(crate) const MAX_RUNS: usize = 10_000_000;

/// A non-empty list of random seeds, in ascending order and without duplicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Seeds(Vec<u64>);

impl Seeds {
    pub(crate) fn all(&self) -> &[u64] {
        &self.0
    }
}

impl From<u64> for Seeds {
    fn from(seed: u64) -> Self {
        Self(vec![seed])
    }
}

impl FromStr for Seeds {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const HINT: &str =
            "write a seed, a list such as 1,5,9, or the first and the last seed, as in 1..5";

        let mut seeds = Vec::new();
        for part in text.split(',') {
            let (first, last) = part.split_once("..").unwrap_or((part, part));
            let first: u64 = first.trim().parse().map_err(|_| HINT)?;
            let last: u64 = last.trim().parse().map_err(|_| HINT)?;
            if first > last {
                return Err(HINT.to_owned());
            }
            if last - first >= (MAX_RUNS - seeds.len()) as u64 {
                return Err(format!("a command can have {MAX_RUNS} runs: choose fewer seeds"));
            }
            seeds.extend(first..=last);
        }

        seeds.sort_unstable();
        seeds.dedup();
        Ok(Self(seeds))
    }
}

/// Formats the seeds as `--seeds` accepts them: `1..5,9`.
impl fmt::Display for Seeds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ranges = self.0.chunk_by(|seed, next| seed + 1 == *next).map(|range| match range {
            [first, .., last] => format!("{first}..{last}"),
            _ => range[0].to_string(),
        });
        f.write_str(&ranges.collect::<Vec<_>>().join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_numbers_lists_and_ranges() {
        for (text, seeds, written) in [
            ("5", &[5][..], "5"),
            ("9, 1,5,1", &[1, 5, 9], "1,5,9"),
            ("1..3,7..7,4", &[1, 2, 3, 4, 7], "1..4,7"),
        ] {
            let read: Seeds = text.parse().unwrap();
            assert_eq!((read.all(), &*read.to_string()), (seeds, written));
        }
        for text in ["", "5..1", "1,", "-1", "0..10000000", "0..18446744073709551615"] {
            assert!(text.parse::<Seeds>().is_err(), "{text}");
        }
    }
}
