//! Tells an audience what went differently from the script. They don't know the names of its values
//! and events.

use crate::catalogue::{Figure, Value};
use crate::measure::Scope;
use crate::preset::When;
use crate::preset::claim::Claim;
use crate::preset::variable::{Variable, fill};
use crate::values::NameTable;

/// Returns the note that tells the audience that the run has left the script because a claim
/// doesn't hold.
pub(super) fn of_claim(claim: &str, scope: &Scope<'_>, names: &NameTable) -> String {
    let mut facts = Vec::new();
    for variable in claim.parse::<Claim>().iter().flat_map(Claim::variables) {
        if let Variable::Figure(figure) = variable {
            facts.extend(fact(figure, scope, names));
        }
    }

    if facts.is_empty() {
        return note("its next step doesn't apply here");
    }
    note(&format!("{}, which its next step doesn't expect", facts.join(" and ")))
}

/// Returns the note that tells the audience that the run has left the script because an event
/// hasn't come in time.
pub(super) fn of_wait(event: When) -> String {
    note(&format!("it waits for {}, which hasn't happened", awaited(event)))
}

/// Returns the note that tells the audience that the run has left the script for this reason.
pub(super) fn note(reason: &str) -> String {
    format!("This run has left the script: {reason}. The panels stay live.")
}

/// States the current value of a figure in plain words: `the number of stopped nodes is 2`.
fn fact(figure: Figure, scope: &Scope<'_>, names: &NameTable) -> Option<String> {
    let Some(Value::Node(selected)) = scope.value(Figure::Selected) else { return None };
    let topic = fill(figure.phrase()?, |_| Some(names.of(selected)));
    let value = match scope.value(figure) {
        None => "unknown".to_owned(),
        Some(Value::Count(count)) => figure.unit().format(count),
        Some(value) => scope.caveat(figure).describe(&figure.describe(value)),
    };
    Some(format!("{topic} is {value}"))
}

const fn awaited(event: When) -> &'static str {
    match event {
        When::Time => "a later moment",
        When::Height => "the chain to grow further",
        When::Synced => "a node to catch up",
        When::Fork => "a fork",
        When::Lead => "a node to pull ahead",
        When::Reorg => "a reorg",
        When::Agreement => "the nodes to agree",
        When::Healed => "the faults to end",
        When::Penalty => "a node to lose reputation",
        When::Ban => "a ban",
        When::Confirmed => "a payment to be confirmed",
        When::Reversed => "a payment to be taken back",
        When::DoubleSpend => "a double spend",
        When::GaveUp => "the attacker to give up",
        When::Punched => "a hole to be punched",
        When::Waiting => "a backlog of payments",
        When::Outweighed => "a shorter branch to win",
        When::Refused => "a node to refuse a changed block",
    }
}
