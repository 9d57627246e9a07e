//! Follows a fault of a single node. It only learns what its peers think of it when they drop or
//! ban it.

use super::progress::{Progress, Tone};
use rumormill_scenario::preset::Misconduct;
use rumormill_scenario::state::diagnosis::{Assessment, Condition, Sanctions};
use rumormill_scenario::state::model::{FaultKind, FaultLine, NodeSnapshot};
use rumormill_scenario::values::format;

pub(super) fn during(node: &NodeSnapshot, assessment: &Assessment, fault: &FaultLine) -> Progress {
    let text = match fault.kind {
        FaultKind::Partition => "You are offline".to_owned(),
        FaultKind::Other => return during_misconduct(node, &assessment.sanctions, fault),
        _ => format!("Your links are slow: {}", fault.text),
    };
    Progress::ongoing(Tone::Busy, text).during(Some(fault))
}

fn during_misconduct(node: &NodeSnapshot, sanctions: &Sanctions, fault: &FaultLine) -> Progress {
    let activity = &fault.text;
    if let Some(bans) = bans(&sanctions.banned_by) {
        // Leave out the fault's remaining time, which would be mistaken for that of the ban.
        return Progress::ongoing(Tone::Hostile, format!("You are {activity}, and {bans}"));
    }

    let text = match drops(sanctions) {
        Some(drops) => format!("You are {activity}, and {drops}"),
        None if node.peers.is_empty() => format!("You are {activity}, but have no peers"),
        None => format!("You are {activity}"),
    };
    Progress::ongoing(Tone::Hostile, text).during(Some(fault))
}

/// Returns the status line for a single node after its fault has ended. `misconduct` is the kind of
/// misbehavior, if the fault was one. Returns `None` while the header and the list of problems
/// already explain why the node isn't in sync, since the cause may be unrelated to the fault.
pub(super) fn after(
    node: &NodeSnapshot,
    assessment: &Assessment,
    misconduct: Option<Misconduct>,
) -> Option<Progress> {
    let banning: Vec<String> = node
        .absent_peers
        .iter()
        .filter(|peer| peer.has_banned_node())
        .map(|peer| peer.name.clone())
        .collect();
    if let Some(bans) = bans(&banning) {
        return Some(Progress::ongoing(
            Tone::Busy,
            format!("{bans}. You can reconnect once the ban is over"),
        ));
    }

    if let Some(misconduct) = misconduct
        && assessment.sanctions.banned_by.is_empty()
    {
        let drops =
            drops(&assessment.sanctions).map(|drops| format!(". {drops}")).unwrap_or_default();
        return Some(Progress::outcome(
            Tone::Good,
            format!("You stopped {} without a ban{drops}", misconduct.activity()),
        ));
    }

    let peers = node.peers.iter().filter(|peer| peer.is_ready).count() as u64;
    let text = format!("You are back in sync with {}", format::plural(peers, "peer", "peers"));
    (assessment.condition(node) == Condition::InSync).then(|| Progress::outcome(Tone::Good, text))
}

/// Says which peers have banned the user's node, as in `ann banned you`, or returns `None` if
/// `names` is empty.
fn bans(names: &[String]) -> Option<String> {
    (!names.is_empty()).then(|| format!("{} banned you", format::enumerate(names, "peers")))
}

/// Says which peers have disconnected the user's node, as in `ann dropped you twice`, or returns
/// `None` if none has.
fn drops(sanctions: &Sanctions) -> Option<String> {
    if sanctions.drops == 0 {
        return None;
    }
    Some(format!(
        "{} dropped you {}",
        format::enumerate(&sanctions.dropped_by, "peers"),
        format::times(sanctions.drops)
    ))
}
