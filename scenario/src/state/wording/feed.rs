//! The rows of the feed that aren't relayed messages: incidents, addresses and reorgs.

use super::log_messages::{duration, hundredths};
use crate::state::fold::Fold;
use crate::state::model::{ObservedReorg, RelayKind, RelayTrace};
use crate::state::records::{Happening, Incident};
use crate::state::topics::messages::Note;
use crate::state::topics::names::Names;
use crate::state::topics::peers::Connection;
use crate::state::topics::time::RunTime;
use crate::values::format::plural;
use rumormill_node::proto::Event;
use std::sync::Arc;

/// Returns the row in the feed of relayed messages for an incident, if it has one. The incident's
/// event must already have been applied to `fold`, which supplies the details that a journal
/// doesn't keep.
pub(crate) fn incident_note(fold: &Fold, index: u32, incident: &Incident) -> Option<Note> {
    let node = fold.nodes.get(&index)?;
    let own = &*fold.names.node(index);
    let at = fold.run_time(incident.at);

    Some(match &incident.what {
        Happening::Joined { peer } => {
            let open = node.connections.ready_with(peer.id)?;
            let path = if open.is_outbound() { [own, &peer.name] } else { [&peer.name, own] };
            let text = if open.is_punched() { "by hole punching" } else { open.agent() };
            note(at, RelayKind::Connect, &path, text)
        }
        Happening::Left { peer, reason, .. } => {
            note(at, RelayKind::Disconnect, &[own, &peer.name], reason)
        }
        Happening::Banned { peer, reason, is_by_user } => {
            let time = duration(node.bans.end_of_latest()?.since(at));
            let penalty = if *is_by_user {
                None
            } else {
                node.connections.with_peer(peer.id).and_then(last_penalty)
            };
            note(
                at,
                RelayKind::Ban,
                &[own, &peer.name],
                &format!("{reason}, {time}{}", penalty.unwrap_or_default()),
            )
        }
        Happening::AddressBanned { address, reason, .. } => {
            let time = duration(node.bans.end_of_latest()?.since(at));
            note(at, RelayKind::Ban, &[own, address], &format!("{reason}, {time}"))
        }
        Happening::Attacked { text } => note(at, RelayKind::Attack, &[own], text),
        _ => return None,
    })
}

/// Returns the row in the feed of relayed messages for addresses that a peer has sent. Such
/// messages are too frequent to be recorded as incidents.
pub(crate) fn addresses_note(fold: &Fold, at: RunTime, index: u32, event: &Event) -> Option<Note> {
    let Event::AddressesReceived { connection, count, .. } = event else { return None };
    let sender = fold.nodes.get(&index)?.connections.get(*connection)?.name();
    Some(note(
        at,
        RelayKind::Peers,
        &[sender, &fold.names.node(index)],
        &plural(*count as u64, "address", "addresses"),
    ))
}

fn note(at: RunTime, kind: RelayKind, path: &[&str], text: &str) -> Note {
    Note {
        at,
        kind,
        path: path.iter().map(|name| (*name).to_owned()).collect(),
        text: text.to_owned(),
    }
}

/// Describes the last change of a peer's reputation as a suffix, if it was a penalty.
fn last_penalty(open: &Connection) -> Option<String> {
    let change = open.last_reputation_change().filter(|change| change.delta < 0)?;
    Some(format!(
        ", reputation {} -> {}",
        hundredths(change.value.saturating_sub(change.delta)),
        hundredths(change.value)
    ))
}

/// Adds a row for each reorg to the feed of relayed messages, and sorts it newest first.
pub(crate) fn with_reorgs(
    mut rows: Vec<Arc<RelayTrace>>,
    reorgs: &[Arc<ObservedReorg>],
    names: &Names,
) -> Vec<Arc<RelayTrace>> {
    rows.extend(reorgs.iter().rev().map(|reorg| Arc::new(reorg_row(reorg, names))));
    // The sort is stable, so that rows of the same time don't jump.
    rows.sort_by_key(|row| row.at);
    rows.reverse();
    rows
}

fn reorg_row(reorg: &ObservedReorg, names: &Names) -> RelayTrace {
    RelayTrace {
        at: reorg.at.0,
        kind: RelayKind::Reorg,
        id: reorg.new.id.clone(),
        // The height is that of the new branch's first block, whose id the row has.
        height: Some(reorg.fork.saturating_add(1)),
        path: vec![reorg.who(|node| names.node(node))],
        note: reorg.change(),
        ..RelayTrace::default()
    }
}
