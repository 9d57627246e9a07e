//! The values of a run that notes can name and make claims about.

use crate::catalogue::{Figure, Unit};
use strum::{EnumString, IntoStaticStr, VariantNames};

/// A value that a note can name in braces, as in `{depth}`. `docs/reference/stage.md` describes
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Variable {
    /// A value of the whole run, which every note can name.
    Figure(Figure),
    Event(EventValue),
}

/// A variable that describes the event which a timeline entry has waited for, such as the depth of
/// a reorg.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr, VariantNames,
)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum EventValue {
    Node,
    Peer,
    Via,
    Winner,
    Fork,
    Branches,
    Lead,
    Depth,
    Reason,
    Reputation,
    Amount,
    Fee,
    Confirmations,
    /// How long the payment waited for its block.
    Wait,
}

impl Variable {
    pub(crate) fn named(name: &str) -> Option<Self> {
        name.parse().map(Self::Figure).or_else(|_| name.parse().map(Self::Event)).ok()
    }

    pub(crate) fn names() -> impl Iterator<Item = &'static str> + Clone {
        Figure::VARIANTS.iter().chain(EventValue::VARIANTS).copied()
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Figure(figure) => figure.into(),
            Self::Event(value) => value.into(),
        }
    }

    /// Returns whether a note already prints `word`, or a noun or unit that means the same, after
    /// this variable's number.
    pub(crate) fn comes_with(self, word: &str) -> bool {
        let (unit, noun) = match self {
            Self::Figure(figure) => (figure.unit(), figure.entry().noun),
            Self::Event(EventValue::Branches | EventValue::Lead | EventValue::Depth) => {
                (Unit::Count, "block")
            }
            Self::Event(EventValue::Confirmations) => (Unit::Count, "confirmation"),
            Self::Event(EventValue::Wait) => (Unit::Time, ""),
            Self::Event(_) => return false,
        };
        let words: &[&str] = match unit {
            Unit::Count if !noun.is_empty() => &[noun],
            Unit::Share => &["%", "percent"],
            Unit::Time => &["ms", "s", "millisecond", "second", "minute"],
            Unit::Bytes | Unit::ByteRate => &["B", "kB", "MB", "byte"],
            _ => &[],
        };
        words.contains(&word)
            || word.strip_suffix('s').is_some_and(|singular| words.contains(&singular))
    }

    /// Returns whether a timeline entry can use this variable, given the values that its event
    /// provides.
    pub(crate) fn is_available(self, of_event: &[EventValue]) -> bool {
        match self {
            Self::Figure(_) => true,
            Self::Event(value) => of_event.contains(&value),
        }
    }
}

/// The variables that a text names in braces.
pub(crate) fn named_in(text: &str) -> Vec<Variable> {
    let mut variables = Vec::new();
    fill(text, |name| {
        variables.extend(Variable::named(name));
        None
    });
    variables
}

/// Finds the first variable in a text that is followed by a noun or unit which it already prints
/// itself. Returns the variable and the redundant word.
pub(crate) fn doubled_unit(text: &str) -> Option<(Variable, &str)> {
    /// Words that are likely to stand between a number and its noun.
    const ADJECTIVES: [&str; 9] =
        ["more", "new", "stale", "secret", "pending", "honest", "hostile", "open", "other"];

    for part in text.split('{').skip(1) {
        let Some((name, rest)) = part.split_once('}') else { continue };
        let Some(variable) = Variable::named(name) else { continue };
        let Some(next) = rest.split_whitespace().find(|word| !ADJECTIVES.contains(word)) else {
            continue;
        };

        let word = next.split(['.', ',', ':', ';', '?', '!', ')', '/']).next().unwrap_or_default();
        if variable.comes_with(word) {
            return Some((variable, word));
        }
    }
    None
}

/// The text that a note shows in place of an unknown value.
pub(crate) const UNKNOWN: &str = "--";

/// Replaces the event variables in a note with a placeholder, for an entry that no longer waits for
/// an event and so lacks their values.
pub(crate) fn without_event_values(note: &str) -> String {
    fill(note, |name| name.parse::<EventValue>().is_ok().then(|| UNKNOWN.to_owned()))
}

/// Replaces each name in braces for which `value` returns a text. Other braces stay.
pub(crate) fn fill(text: &str, mut value: impl FnMut(&str) -> Option<String>) -> String {
    let mut parts = text.split('{');
    let mut filled = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('}').and_then(|(name, rest)| Some((value(name)?, rest))) {
            Some((value, rest)) => filled.extend([&value, rest]),
            None => filled.extend(["{", part]),
        }
    }
    filled
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::assert_matches;

    #[test]
    fn only_known_names_are_replaced_and_only_once() {
        let value = |name: &str| (name == "a").then(|| "{a}".to_owned());
        assert_eq!(fill("{a}{b} {{a}} { }{", value), "{a}{b} {{a}} { }{");
        assert_eq!(fill("x {a} y {a}", |_| Some("1".to_owned())), "x 1 y 1");
    }

    #[test]
    fn no_figure_hides_the_value_of_an_event() {
        for name in EventValue::VARIANTS {
            assert_matches!(Variable::named(name), Some(Variable::Event(_)), "{name}");
        }
    }

    #[test]
    fn unit_after_a_value_that_has_one_is_found() {
        for (text, word) in [
            ("{height} and {stale} blocks.", "blocks"),
            ("{stale} stale blocks", "blocks"),
            ("{adversary_power}% of it", "%"),
            ("in {propagation} ms", "ms"),
            ("{byte_rate} MB/s", "MB"),
            ("{depth} block", "block"),
        ] {
            assert_eq!(doubled_unit(text).map(|(_, word)| word), Some(word), "{text}");
        }
        for text in [
            "{height} blocks",
            "{stale}. Blocks",
            "{stale}, blocks",
            "{stale} and blocks",
            "{attacker}'s",
            "{own} blocks",
        ] {
            assert_eq!(doubled_unit(text), None, "{text}");
        }
    }
}
