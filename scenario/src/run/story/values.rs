//! Looks up the values that notes and headlines name, and that claims compare.

use crate::catalogue::Value;
use crate::measure::Scope;
use crate::preset::claim::{Claim, NEVER, Term};
use crate::preset::variable::{EventValue, UNKNOWN, Variable, fill};
use crate::values::{NameTable, format};
use std::collections::BTreeMap;
use std::fmt::{self, Display};

/// The values that the event or state which triggered a story entry provides for the placeholders
/// in its note.
#[derive(Clone, Default)]
pub(super) struct Values(BTreeMap<EventValue, NoteValue>);

/// The value for one placeholder in a story's note: text, a block height or the lengths of two
/// branches.
#[derive(Clone)]
pub(super) enum NoteValue {
    Text(String),
    Height(u64),
    /// The lengths of the two branches of a fork, in blocks.
    Branches(u64, u64),
}

impl Display for NoteValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => f.write_str(text),
            Self::Height(height) => write!(f, "{height}"),
            Self::Branches(first, second) => write!(f, "{first} and {}", blocks(*second)),
        }
    }
}

pub(super) fn blocks(count: u64) -> String {
    format::plural(count, "block", "blocks")
}

impl Values {
    pub(super) fn with(mut self, name: EventValue, value: impl Display) -> Self {
        self.0.insert(name, NoteValue::Text(value.to_string()));
        self
    }

    pub(super) fn with_fork(mut self, height: u64) -> Self {
        self.0.insert(EventValue::Fork, NoteValue::Height(height));
        self
    }

    pub(super) fn with_branches(mut self, first: u64, second: u64) -> Self {
        self.0.insert(EventValue::Branches, NoteValue::Branches(first, second));
        self
    }

    pub(super) fn get(&self, name: EventValue) -> Option<&NoteValue> {
        self.0.get(&name)
    }

    pub(super) fn with_optional(self, name: EventValue, value: Option<String>) -> Self {
        match value {
            Some(value) => self.with(name, value),
            None => self,
        }
    }

    /// Replaces the placeholders in `text` with these values, and with the figures of the run.
    pub(super) fn fill(&self, text: &str, scope: &Scope<'_>, names: &NameTable) -> String {
        fill(text, |name| {
            let value = match Variable::named(name)? {
                Variable::Figure(figure) => scope.value(figure).map(|value| match value {
                    Value::Node(node) => names.of(node),
                    number => scope.caveat(figure).describe(&figure.describe(number)),
                }),
                // Without any event, the placeholder stays as it is: a note at a fixed time may
                // have such a word in braces for reasons of its own.
                Variable::Event(_) if self.0.is_empty() => return None,
                Variable::Event(name) => self.get(name).map(NoteValue::to_string),
            };
            Some(value.unwrap_or_else(|| UNKNOWN.to_owned()))
        })
    }

    /// Returns the first of these claims that doesn't hold.
    pub(super) fn false_claim<'a>(
        &self,
        claims: &'a [String],
        scope: &Scope<'_>,
        names: &NameTable,
    ) -> Option<&'a str> {
        claims.iter().map(String::as_str).find(|claim| !self.claim_holds(claim, scope, names))
    }

    fn claim_holds(&self, claim: &str, scope: &Scope<'_>, names: &NameTable) -> bool {
        claim
            .parse()
            .is_ok_and(|claim: Claim| claim.holds(|variable| self.term(variable, scope, names)))
    }

    /// Explains why a claim is false, with the values that it has compared:
    /// `it needs "stale > 5", but stale is 2 blocks`.
    pub(super) fn explain_false_claim(
        &self,
        claim: &str,
        scope: &Scope<'_>,
        names: &NameTable,
    ) -> String {
        if claim == NEVER {
            return "a setting has replaced the event that it tells of".to_owned();
        }

        let mut actual = Vec::new();
        for variable in claim.parse::<Claim>().iter().flat_map(Claim::variables) {
            let name = variable.name();
            actual.push(match self.term(variable, scope, names) {
                Some(_) => format!("{name} is {}", self.fill(&format!("{{{name}}}"), scope, names)),
                None => format!("{name} is unknown"),
            });
        }

        if actual.is_empty() {
            return format!("it needs {claim:?}, which never holds");
        }
        format!("it needs {claim:?}, but {}", actual.join(" and "))
    }

    fn term(&self, variable: Variable, scope: &Scope<'_>, names: &NameTable) -> Option<Term> {
        Some(match variable {
            Variable::Event(name) => Term::Text(self.get(name)?.to_string()),
            Variable::Figure(figure) => match scope.value(figure)? {
                Value::Node(node) => Term::Text(names.of(node)),
                Value::Ratio(ratio) => Term::Number(ratio),
                number => Term::Number(number.whole() as f64),
            },
        })
    }
}
