//! What a note claims about its run: a comparison such as `adversary_power > 50%`.

use super::stage::FigureUnit;
use super::variable::Variable;
use crate::values::{parse_duration, parse_share};
use std::cmp::Ordering::{self, Equal, Greater, Less};
use std::str::FromStr;

/// Each with the results of a comparison that satisfy it. One that begins with another comes before it.
const OPERATORS: [(&str, &[Ordering]); 6] = [
    ("!=", &[Less, Greater]),
    ("<=", &[Less, Equal]),
    (">=", &[Greater, Equal]),
    ("=", &[Equal]),
    ("<", &[Less]),
    (">", &[Greater]),
];

/// A claim that no run satisfies.
pub(super) const NEVER: &str = "0 = 1";

#[derive(Debug)]
pub(crate) struct Claim {
    operands: [Operand; 2],
    accepted: &'static [Ordering],
}

#[derive(Clone, Copy, Debug)]
enum Operand {
    Variable(Variable),
    Number(u64, FigureUnit),
}

/// What a variable stands for at one moment.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Value {
    Number(u64),
    Text(String),
}

impl Claim {
    pub(super) fn variables(&self) -> impl Iterator<Item = Variable> {
        self.operands.into_iter().filter_map(|operand| match operand {
            Operand::Variable(variable) => Some(variable),
            Operand::Number(..) => None,
        })
    }

    /// Nothing can be claimed about a value that isn't known.
    pub(crate) fn holds(&self, value: impl Fn(Variable) -> Option<Value>) -> bool {
        let [left, right] = self.operands.map(|operand| match operand {
            Operand::Variable(variable) => value(variable),
            Operand::Number(number, _) => Some(Value::Number(number)),
        });
        left.zip(right).is_some_and(|(left, right)| self.accepted.contains(&left.cmp(&right)))
    }
}

impl FromStr for Claim {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let split = |&(symbol, accepted): &(&'static str, _)| Some((symbol, accepted, text.split_once(symbol)?));
        let Some((symbol, accepted, (left, right))) = OPERATORS.iter().find_map(split) else {
            return Err("compare two values with =, !=, <, <=, > or >=, as in \"stale > 0\"".to_owned());
        };

        let left = Operand::parse(left.trim())?;
        let right = Operand::parse(right.trim())?;
        if left.unit() != right.unit() {
            return Err("its two sides have different units".to_owned());
        }
        if left.unit().is_none() && !matches!(symbol, "=" | "!=") {
            return Err("names and the values of an event can only be compared with = and !=".to_owned());
        }
        Ok(Self { operands: [left, right], accepted })
    }
}

impl Operand {
    fn parse(text: &str) -> Result<Self, String> {
        if let Ok(variable) = text.parse() {
            Ok(Self::Variable(variable))
        } else if let Ok(count) = text.parse() {
            Ok(Self::Number(count, FigureUnit::Count))
        } else if let Some(share) = parse_share(text) {
            Ok(Self::Number(share.into(), FigureUnit::PartsPerMillion))
        } else if let Some(micros) = parse_duration(text).and_then(|time| u64::try_from(time.as_micros()).ok()) {
            Ok(Self::Number(micros, FigureUnit::Microseconds))
        } else {
            Err(format!("{text:?} is neither a value of the run nor a number, a percentage or a duration"))
        }
    }

    fn unit(self) -> Option<FigureUnit> {
        match self {
            Self::Variable(variable) => variable.unit(),
            Self::Number(_, unit) => Some(unit),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(claim: &str) -> bool {
        claim.parse::<Claim>().unwrap().holds(|variable| match variable {
            Variable::Stale => Some(Value::Number(2)),
            Variable::AdversaryPower => Some(Value::Number(500_000)),
            Variable::Latency => Some(Value::Number(200_000)),
            Variable::Winner | Variable::Attacker => Some(Value::Text("mallory".to_owned())),
            _ => None,
        })
    }

    #[test]
    fn claims_compare_numbers_and_names() {
        for claim in
            ["stale = 2", "stale != 3", "stale<=2", "3 > stale", "adversary_power >= 50%", "latency < 1s", "winner = attacker"]
        {
            assert!(holds(claim), "{claim}");
        }
        for claim in ["stale < 2", "stale != 2", "adversary_power > 50%", "latency = 201ms", "winner != attacker", NEVER] {
            assert!(!holds(claim), "{claim}");
        }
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
