//! Tells an audience what went differently from the script. They don't know the names of its values
//! and events.

use crate::catalogue::{Measure, Value};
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
        if let Variable::Measure(measure) = variable {
            facts.extend(fact(measure, scope, names));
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

/// States the current value of a measure in plain words: `the number of stopped nodes is 2`.
fn fact(measure: Measure, scope: &Scope<'_>, names: &NameTable) -> Option<String> {
    let Some(Value::Node(selected)) = scope.value(Measure::Selected) else { return None };
    let topic = fill(topic(measure)?, |_| Some(names.of(selected)));
    let value = match scope.value(measure) {
        None => "unknown".to_owned(),
        Some(Value::Count(count)) => measure.unit().format(count),
        Some(value) => scope.caveat(measure).describe(&measure.describe(value)),
    };
    Some(format!("{topic} is {value}"))
}

/// Returns a plain noun phrase for a measure, or `None` if it would need more than a few words.
const fn topic(measure: Measure) -> Option<&'static str> {
    use Measure::*;
    Some(match measure {
        Mined => "the number of blocks found",
        Stale => "the number of stale blocks",
        StaleRate => "the share of stale blocks",
        Height => "the height of the chain",
        Chains => "the number of branches",
        Difficulty => "the difficulty",
        BlockP95 | Propagation => "the time that a block takes to spread",
        PaymentP95 | PaymentPropagation => "the time that a payment takes to spread",
        Hops => "the number of hops",
        Waiting => "the number of pending payments",
        ByteRate => "the traffic",
        Adversaries => "the number of adversaries",
        AdversaryPower => "the adversary's share of the hash power",
        AdversaryShare => "the adversary's share of the chain",
        Attempts => "the number of attempts",
        Successes => "the number of successful attempts",
        SuccessRate => "the success rate",
        Reachable => "the share of reachable nodes",
        Punched => "the number of links from hole punching",
        Nodes => "the number of running nodes",
        Down => "the number of stopped nodes",
        Alone => "the number of nodes without a peer",
        Sides => "the number of separate parts",
        Faults => "the number of faults and commands",
        Regions => "the number of regions",
        Streams => "the number of streams",
        BlockTime => "the block time",
        Latency => "the latency",
        SelectedHeight => "{selected}'s height",
        SelectedHeaders => "the number of headers that {selected} has",
        SelectedDownloads => "the number of blocks that {selected} has downloaded",
        SelectedLag => "the number of blocks that {selected} lacks",
        SelectedPeers => "{selected}'s number of peers",
        SelectedHonestPeers => "{selected}'s number of honest peers",
        _ => return None,
    })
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
