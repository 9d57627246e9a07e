//! The values of a run that notes can name and make claims about.

use crate::catalogue::Measure;
use strum::{EnumString, IntoStaticStr, VariantNames};

/// What a note can name in braces, as in `{depth}`. `docs/reference/presets.md` describes them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Variable {
    /// A value of the whole run, which every note can name.
    Measure(Measure),
    Event(EventValue),
}

/// A value of what an entry has waited for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, EnumString, IntoStaticStr, VariantNames)]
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
    Wait,
}

impl Variable {
    pub(crate) fn named(name: &str) -> Option<Self> {
        name.parse().map(Self::Measure).or_else(|_| name.parse().map(Self::Event)).ok()
    }

    pub(crate) fn names() -> impl Iterator<Item = &'static str> + Clone {
        Measure::VARIANTS.iter().chain(EventValue::VARIANTS).copied()
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Measure(measure) => measure.into(),
            Self::Event(value) => value.into(),
        }
    }

    /// Whether an entry can name it, if its event has these values.
    pub(crate) fn is_available(self, of_event: &[EventValue]) -> bool {
        match self {
            Self::Measure(_) => true,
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

/// In place of a value that is not known.
pub(crate) const UNKNOWN: &str = "--";

/// The note of an entry that no longer waits for an event, and so lacks the values of that event.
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

    #[test]
    fn only_known_names_are_replaced_and_only_once() {
        let value = |name: &str| (name == "a").then(|| "{a}".to_owned());
        assert_eq!(fill("{a}{b} {{a}} { }{", value), "{a}{b} {{a}} { }{");
        assert_eq!(fill("x {a} y {a}", |_| Some("1".to_owned())), "x 1 y 1");
    }

    #[test]
    fn no_measure_hides_the_value_of_an_event() {
        for name in EventValue::VARIANTS {
            assert!(matches!(Variable::named(name), Some(Variable::Event(_))), "{name}");
        }
    }
}
