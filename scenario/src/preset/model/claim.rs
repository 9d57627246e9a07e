//! What a note claims about its run: a comparison such as `adversary_power > 50%`.

use super::variable::Variable;
use crate::catalogue::Unit;
use crate::values::{parse_bandwidth, parse_duration, parse_share, parse_size};
use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::str::FromStr;

/// The comparison operators of claims, each with the orderings that satisfy it. An operator such as
/// `<=` comes before its prefix `<`, so that it is matched first.
const OPERATORS: [(&str, &[Ordering]); 6] = [
    ("!=", &[Less, Greater]),
    ("<=", &[Less, Equal]),
    (">=", &[Greater, Equal]),
    ("=", &[Equal]),
    ("<", &[Less]),
    (">", &[Greater]),
];

/// A claim that no run satisfies.
pub(crate) const NEVER: &str = "0 = 1";

/// A comparison that must hold for a note to appear, such as `stale > 0`.
#[derive(Debug)]
pub(crate) struct Claim {
    operands: [Operand; 2],
    accepted: &'static [Ordering],
}

#[derive(Clone, Copy, Debug)]
enum Operand {
    Variable(Variable),
    Number(f64, Unit),
}

/// The value of a variable in a claim, at one moment of the run.
#[derive(Debug, PartialEq, PartialOrd)]
pub(crate) enum Term {
    /// A numeric value. Shares are in parts per million, and times in microseconds.
    Number(f64),
    Text(String),
}

impl Claim {
    pub(crate) fn variables(&self) -> impl Iterator<Item = Variable> {
        self.operands.into_iter().filter_map(|operand| match operand {
            Operand::Variable(variable) => Some(variable),
            Operand::Number(..) => None,
        })
    }

    /// Evaluates the claim, using `value` to look up its variables. It is false if one of them is
    /// unknown.
    pub(crate) fn holds(&self, value: impl Fn(Variable) -> Option<Term>) -> bool {
        let [left, right] = self.operands.map(|operand| match operand {
            Operand::Variable(variable) => value(variable),
            Operand::Number(number, _) => Some(Term::Number(number)),
        });
        let order = left.zip(right).and_then(|(left, right)| left.partial_cmp(&right));
        order.is_some_and(|order| self.accepted.contains(&order))
    }
}

impl FromStr for Claim {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let split = |&(symbol, accepted): &(&'static str, _)| {
            Some((symbol, accepted, text.split_once(symbol)?))
        };
        let Some((symbol, accepted, (left, right))) = OPERATORS.iter().find_map(split) else {
            return Err(
                "compare two values with =, !=, <, <=, > or >=, as in \"stale > 0\"".to_owned()
            );
        };

        let sides = [left.trim(), right.trim()];
        let has_ratio = sides
            .into_iter()
            .filter_map(Variable::named)
            .any(|variable| unit_of(variable) == Some(Unit::Ratio));
        let left = Operand::parse(sides[0], has_ratio)?;
        let right = Operand::parse(sides[1], has_ratio)?;
        if left.unit() != right.unit() {
            return Err("its two sides have different units".to_owned());
        }
        if left.unit().is_none() && !matches!(symbol, "=" | "!=") {
            return Err(
                "names and the values of an event can only be compared with = and !=".to_owned()
            );
        }
        Ok(Self { operands: [left, right], accepted })
    }
}

impl Operand {
    /// Parses one side of a claim. A bare number is a ratio if it is compared with one. Otherwise
    /// it is a count, or a share if it has a fraction.
    fn parse(text: &str, is_beside_ratio: bool) -> Result<Self, String> {
        if let Some(variable) = Variable::named(text) {
            Ok(Self::Variable(variable))
        } else if is_beside_ratio
            && let Some(ratio) = text.parse::<f64>().ok().filter(|ratio| ratio.is_finite())
        {
            Ok(Self::Number(ratio, Unit::Ratio))
        } else if let Ok(count) = text.parse::<u64>() {
            Ok(Self::Number(count as f64, Unit::Count))
        } else if let Some(share) = parse_share(text) {
            Ok(Self::Number(share.into(), Unit::Share))
        } else if let Some(time) = parse_duration(text) {
            Ok(Self::Number(time.as_micros() as f64, Unit::Time))
        } else if let Some(bytes) = parse_size(text) {
            Ok(Self::Number(bytes as f64, Unit::Bytes))
        } else if let Some(rate) = parse_bandwidth(text) {
            Ok(Self::Number(rate as f64, Unit::ByteRate))
        } else {
            Err(format!(
                "{text:?} is neither a value of the run nor a number, a percentage, a duration or \
                 a size"
            ))
        }
    }

    fn unit(self) -> Option<Unit> {
        match self {
            Self::Variable(variable) => unit_of(variable),
            Self::Number(_, unit) => Some(unit),
        }
    }
}

/// Returns the unit of a variable, or `None` if its value is a text.
fn unit_of(variable: Variable) -> Option<Unit> {
    match variable {
        Variable::Figure(figure) => Some(figure.unit()).filter(|unit| *unit != Unit::Node),
        Variable::Event(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(claim: &str) -> bool {
        claim.parse::<Claim>().unwrap().holds(|variable| match variable.name() {
            "stale" => Some(Term::Number(2.0)),
            "adversary_power" => Some(Term::Number(500_000.0)),
            "latency" | "bytes" | "byte_rate" => Some(Term::Number(200_000.0)),
            "duplicates_per_delivery" => Some(Term::Number(0.75)),
            "winner" | "attacker" => Some(Term::Text("mallory".to_owned())),
            _ => None,
        })
    }

    #[test]
    fn claims_compare_numbers_and_names() {
        for claim in [
            "stale = 2",
            "stale != 3",
            "stale<=2",
            "3 > stale",
            "adversary_power >= 50%",
            "latency < 1s",
            "winner = attacker",
        ] {
            assert!(holds(claim), "{claim}");
        }
        for claim in [
            "stale < 2",
            "stale != 2",
            "adversary_power > 50%",
            "latency = 201ms",
            "winner != attacker",
            NEVER,
        ] {
            assert!(!holds(claim), "{claim}");
        }
    }

    #[test]
    fn claims_compare_sizes_rates_and_ratios() {
        for claim in [
            "bytes = 200kB",
            "byte_rate < 1MB/s",
            "duplicates_per_delivery > 0.5",
            "1 > duplicates_per_delivery",
        ] {
            assert!(holds(claim), "{claim}");
        }
        assert!(!holds("bytes > 1MB") && !holds("duplicates_per_delivery >= 0.8"));
    }

    #[test]
    fn nothing_holds_for_an_unknown_value() {
        assert!(!holds("propagation >= 0s") && !holds("propagation != 1s"));
    }

    #[test]
    fn mistakes_are_explained() {
        for (claim, part) in [
            ("stale", "compare two values"),
            ("stael > 0", "\"stael\" is neither"),
            ("stale == 0", "\"= 0\" is neither"),
            ("stale > 5%", "different units"),
            ("depth > 2", "different units"),
            ("winner < attacker", "only be compared with"),
        ] {
            let error = claim.parse::<Claim>().unwrap_err();
            assert!(error.contains(part), "{claim}: {error}");
        }
    }
}
