//! The rows of the feed that aren't relayed messages: connections, bans, attacks and reorgs.

use super::labels::{describe, duration, hundredths};
use crate::state::fold::Fold;
use crate::state::model::{Relay, RelayKind, Reorg};
use crate::state::topics::messages::Note;
use crate::state::topics::names::{Names, split_agent};
use crate::state::topics::peers::Connection;
use crate::state::topics::time::RunTime;
use crate::values::format::plural;
use rumormill_node::proto::{BanReason, Event, host_name};
use rumormill_node::shared_sort::SharedSort;
use std::sync::Arc;

/// The note about an event, before it changes the fold.
pub(crate) fn note(fold: &Fold, at: RunTime, index: u32, event: &Event) -> Option<Note> {
    let connections = &fold.nodes.get(&index)?.connections;
    let own = &*fold.names.node(index);
    let note = |kind, path: &[&str], text| Note { at, kind, path: path.iter().map(|name| (*name).to_owned()).collect(), text };

    match event {
        Event::NewPeer { connection, agent, .. } => {
            let open = connections.get(*connection)?;
            // Both ends of a link between observed nodes report it. The dialing end is listed.
            if !open.is_outbound() && open.node().is_some() {
                return None;
            }
            let path = if open.is_outbound() { [own, open.name()] } else { [open.name(), own] };
            let text = if open.is_punched() { "by hole punching" } else { split_agent(agent).0 };
            Some(note(RelayKind::Connect, &path, text.to_owned()))
        }
        Event::Disconnected { connection, reason, .. } => {
            let closed = connections.get(*connection)?;
            let is_news = closed.is_ready() && fold.is_first_to_disconnect(index, closed);
            is_news.then(|| note(RelayKind::Disconnect, &[own, closed.name()], reason.to_string()))
        }
        Event::AddressesReceived { connection, count, .. } => {
            let sender = connections.get(*connection)?.name();
            Some(note(RelayKind::Peers, &[sender, own], plural(*count as u64, "address", "addresses")))
        }
        Event::Banned { peer, reason, time } => {
            let penalty = connections.with_peer(*peer).and_then(|open| last_penalty(open, reason)).unwrap_or_default();
            Some(note(RelayKind::Ban, &[own, &fold.names.peer(peer)], format!("{reason}, {}{penalty}", duration(*time))))
        }
        Event::AddressBanned { address, reason, time } => {
            Some(note(RelayKind::Ban, &[own, &host_name(*address)], format!("{reason}, {}", duration(*time))))
        }
        Event::DoubleSpend { .. } => Some(note(RelayKind::Attack, &[own], describe(event, &fold.names, &|_| String::new()))),
        _ => None,
    }
}

/// The last change of a reputation, if it is the penalty that led to the ban.
fn last_penalty(open: &Connection, reason: &BanReason) -> Option<String> {
    let change = open.last_reputation_change()?;
    if change.delta >= 0 || !matches!(reason, BanReason::Misbehavior(_)) {
        return None;
    }
    Some(format!(", reputation {} -> {}", hundredths(change.value.saturating_sub(change.delta)), hundredths(change.value)))
}

/// The whole feed, newest first.
pub(crate) fn with_reorgs(mut rows: Vec<Arc<Relay>>, reorgs: &[Arc<Reorg>], names: &Names) -> Vec<Arc<Relay>> {
    rows.extend(reorgs.iter().rev().map(|reorg| Arc::new(reorg_row(reorg, names))));
    // The sort is stable, so that rows of the same time don't jump.
    rows.shared_sort_by_key(|row| row.at);
    rows.reverse();
    rows
}

fn reorg_row(reorg: &Reorg, names: &Names) -> Relay {
    Relay {
        at: reorg.at.0,
        kind: RelayKind::Reorg,
        id: reorg.new.id.clone(),
        // Of the block with this id.
        height: Some(reorg.fork.saturating_add(1)),
        path: vec![reorg.who(|node| names.node(node))],
        note: reorg.change(),
        ..Relay::default()
    }
}
