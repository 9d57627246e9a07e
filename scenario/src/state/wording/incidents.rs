//! Picks out the events that an operator wants to know about later, and gives their reasons in
//! words.

use super::WordingContext;
use super::log_messages::describe;
use crate::state::limits::{HISTORY_BLOCKS, SAME_MOMENT};
use crate::state::model::{PaymentStatus, SyncPhase, Viewpoint};
use crate::state::records::Happening;
use crate::state::topics::peers::{ended_by, is_handover};
use crate::state::topics::time::RunTime;
use crate::values::format::coins;
use rumormill_node::proto::{BanReason, DisconnectReason, Event, host_name};

/// Returns the incident that a node's event amounts to, if it is worth remembering. Call this
/// before the event is applied to the state, while a connection that the event closes is still
/// known.
pub(crate) fn happening(
    context: WordingContext<'_>,
    at: RunTime,
    index: u32,
    event: &Event,
) -> Option<Happening> {
    let WordingContext { fold, viewpoint } = context;
    let node = fold.nodes.get(&index)?;
    let names = &fold.names;
    // With journals, each node's start and reorgs are incidents. An experiment lists a reorg once
    // instead, with all the nodes that take part.
    let has_journal = fold.has_journals();

    match event {
        Event::Started { .. } => {
            // Without a journal, only a restart or a late start in a cluster is news. The other
            // nodes of a preset start at once, and the members of a class may have run for long.
            let is_late = viewpoint == Viewpoint::Cluster && at.output() >= SAME_MOMENT;
            (has_journal || is_late || node.lifecycle.is_down()).then_some(Happening::Started)
        }
        Event::Stopped => Some(Happening::Stopped),
        Event::NewPeer { connection, .. } | Event::Disconnected { connection, .. }
            if node.connections.is_duplicate(*connection) =>
        {
            None
        }
        Event::NewPeer { peer, .. } if node.absent_peers.awaits_handover(*peer) => None,
        Event::NewPeer { peer, .. } => Some(Happening::Joined { peer: names.named(*peer) }),
        // A handover becomes a departure only if it fails, which `AbsentPeers` finds out.
        Event::Disconnected { reason, .. } if is_handover(reason) => None,
        // The node's stop and its ban of the peer are incidents of their own.
        Event::Disconnected {
            reason: DisconnectReason::ShuttingDown | DisconnectReason::Banned(_),
            ..
        } => None,
        Event::Disconnected { connection, peer, reason, .. }
            if node.connections.get(*connection)?.is_ready() =>
        {
            Some(Happening::Left {
                peer: names.named(*peer),
                reason: reason.into(),
                ended_by: Some(ended_by(reason)),
            })
        }
        // A penalty counts only if it leaves the reputation negative, because a good peer can
        // afford a mistake.
        Event::Reputation { connection, delta: ..0, value: ..0, reason, .. } => {
            Some(Happening::Penalized {
                peer: names.named(node.connections.get(*connection)?.id()),
                reason: reason.into(),
            })
        }
        Event::Banned { peer, reason, .. } => {
            let is_by_user = *reason == BanReason::UserRequest;
            Some(Happening::Banned { peer: names.named(*peer), reason: reason.into(), is_by_user })
        }
        Event::AddressBanned { address, reason, .. } => {
            let is_by_user = *reason == BanReason::UserRequest;
            Some(Happening::AddressBanned {
                address: host_name(*address),
                reason: reason.into(),
                is_by_user,
            })
        }
        Event::Unbanned { peer } => Some(Happening::Unbanned { peer: names.named(*peer) }),
        Event::Sync { phase: SyncPhase::Synced, .. } => {
            let (blocks, time) = node.sync.catch_up_totals(at)?;
            (blocks > HISTORY_BLOCKS).then_some(Happening::Downloaded { blocks, time })
        }
        // A reorg of one block doesn't count, because two miners often find a block at the same
        // time.
        Event::Reorg { depth: depth @ 2.., .. } if has_journal => {
            Some(Happening::Reorg { depth: *depth })
        }
        // Only a fresh reversal counts. After a start, a node repeats earlier ones with their age.
        Event::Payment {
            id,
            transfer,
            status: PaymentStatus::Reversed { .. },
            is_kept,
            is_received,
            age,
        } if (*is_kept || *is_received) && age.is_zero() => {
            let from = names.account(&transfer.from);
            let to = names.account(&transfer.to);
            Some(Happening::Reversed {
                payment: *id,
                text: format!("a payment of {} from {from} to {to}", coins(transfer.amount)),
            })
        }
        // The sentence of a double spend names no connection, so it needs no peer names.
        Event::DoubleSpend { .. } => {
            Some(Happening::Attacked { text: describe(event, names, &|_| String::new()) })
        }
        _ => None,
    }
}
