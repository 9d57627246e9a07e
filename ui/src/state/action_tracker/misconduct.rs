//! What the peers of a misbehaving node do about it.

use super::progress::{Progress, Tone};
use rumormill_scenario::preset::Misconduct;
use rumormill_scenario::state::model::{NodeSnapshot, Peer, Snapshot};
use rumormill_scenario::values::format;

pub(super) fn progress(snapshot: &Snapshot, node: &NodeSnapshot, how: Misconduct) -> Progress {
    let text = format!("{} {}{}", node.name, how.action(), reaction(snapshot, node));
    Progress::ongoing(Tone::Hostile, text)
}

/// Describes how other nodes have reacted to a misbehaving one, as the end of a sentence:
/// `. n4 has banned it, and n2 rates it -35`.
fn reaction(snapshot: &Snapshot, culprit: &NodeSnapshot) -> String {
    let mut banned_by = Vec::new();
    let mut lowest: Option<(&NodeSnapshot, &Peer)> = None;
    for judge in snapshot.nodes.iter().filter(|judge| judge.is_running()) {
        if judge.bans.iter().any(|ban| ban.id == culprit.id && !ban.is_by_user) {
            banned_by.push(judge.name.clone());
        } else if let Some(peer) = latest_view(judge, culprit)
            && lowest.is_none_or(|(_, lowest)| peer.reputation < lowest.reputation)
        {
            lowest = Some((judge, peer));
        }
    }

    let ban = match &banned_by[..] {
        [] => None,
        [only] => Some(format!("{only} has banned it")),
        several => Some(format!("{} have banned it", format::enumerate(several, "nodes"))),
    };
    let rating = lowest.map(|(judge, peer)| {
        let verb = if judge.peer(peer.connection).is_some() { "rates" } else { "last rated" };
        format!("{} {verb} it {:+.0}", judge.name, peer.reputation)
    });
    let verdicts: Vec<String> = ban.into_iter().chain(rating).collect();
    if verdicts.is_empty() {
        return ", but has no peers".to_owned();
    }
    format!(". {}", verdicts.join(", and "))
}

/// Returns `judge`'s record of another node as a current or former peer. Former peers count because
/// a poor reputation ends the connection long before it leads to a ban.
pub(crate) fn latest_view<'a>(judge: &'a NodeSnapshot, other: &NodeSnapshot) -> Option<&'a Peer> {
    let former = judge.absent_peers.iter().filter_map(|absent| absent.last_seen.as_deref());
    judge.peers.iter().filter(|peer| peer.is_ready).chain(former).find(|peer| peer.id == other.id)
}
