//! Takes from the nodes what the panels `punch`, `tamper` and `mempool` show: captured messages,
//! stored blocks, and the next block.

use super::backend::Backend;
use super::cluster::Cluster;
use crate::measure::RunFacts;
use crate::preset::{CopiedBlock, HolePunch, PanelKind, PunchSide};
use rumormill_node::capture::{Content, Query, Remote};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Counters;
use rumormill_node::store::Store;
use rumormill_node::wire::limits::FRAME_HEADER;
use rumormill_node::wire::{Message, decode};
use std::iter::successors;
use std::time::Duration;

/// The number of blocks that are copied for the `tamper` panel, which is as many as it has room
/// for.
const COPIED_BLOCKS: usize = 3;
/// The number of recent blocks that are searched for ones with payments, for the `tamper` panel.
const SEARCHED_BLOCKS: usize = 12;

/// Fetches from the nodes the data that the stage's `punch`, `tamper` and `mempool` panels show.
/// The hole punch and the blocks are fetched once, as soon as the nodes have them.
pub(super) fn collect(cluster: &mut Cluster<'_>) {
    let Some(staging) = &mut cluster.story.staging else { return };
    let facts = cluster.checker.facts();

    // The punch is fetched before its panel appears, because captures keep only the latest
    // messages.
    if staging.ever_shows(PanelKind::Punch) && staging.stage.punch.is_none() {
        staging.stage.punch = first_punch(&mut *cluster.backend, facts).map(Box::new);
    }

    if !staging.shows(PanelKind::Tamper) {
        staging.stage.copied_blocks.clear();
    } else if staging.stage.copied_blocks.is_empty() {
        staging.stage.copied_blocks = copy_blocks(&*cluster.backend, facts).unwrap_or_default();
    }

    let mut miners = cluster.first_miner.into_iter().chain(0..cluster.count);
    if staging.shows(PanelKind::Mempool)
        && let Some(miner) = miners.find(|node| cluster.faults.is_responsive(*node))
    {
        cluster.backend.read(miner, Counters::NextBlock);
    }
}

/// A message that a node has captured.
struct Captured {
    at: Duration,
    is_sent: bool,
    message: Message,
}

/// Returns the captured messages between a node and a peer that are short enough to be captured
/// whole, oldest first.
fn messages(backend: &mut dyn Backend, node: u32, peer: NodeId) -> Vec<Captured> {
    let entries = backend
        .captured(node, Query { remote: Some(Remote::Node(peer)), after: 0 })
        .unwrap_or_default();
    let decoded = entries.into_iter().filter_map(|entry| {
        let Content::Frame(frame) = entry.content else { return None };
        let (header, payload) = frame.start.split_at_checked(FRAME_HEADER)?;
        let message = decode(*header.last()?, payload).ok()??;
        Some(Captured { at: entry.at.since(backend.start_time()), is_sent: frame.is_sent, message })
    });
    decoded.collect()
}

/// Reconstructs the run's first successful hole punch from captured messages, or returns `None`
/// until its handshake is complete.
fn first_punch(backend: &mut dyn Backend, facts: &RunFacts) -> Option<HolePunch> {
    let punch = facts.traversal.as_ref()?.first_punch?;
    let responder = facts.index(&punch.peer)?;
    let initiator_id = backend.id(punch.initiator)?;

    let direct = messages(backend, punch.initiator, punch.peer);
    let sent =
        direct.iter().find(|it| it.is_sent && matches!(it.message, Message::Handshake { .. }))?.at;
    let answered = direct
        .iter()
        .find(|it| !it.is_sent && matches!(it.message, Message::HandshakeAck { .. }))?
        .at;

    let with_via = messages(backend, punch.initiator, punch.via);
    let first = side(&with_via, punch.initiator, punch.peer, sent)?;
    let second = side(&messages(backend, responder, punch.via), responder, initiator_id, sent)?;
    let is_request = |it: &&Captured| {
        it.is_sent
            && it.at <= first.introduced
            && matches!(it.message, Message::GetIntroduction { .. })
    };
    let requested = with_via.iter().rfind(is_request)?.at;

    let via = facts.index(&punch.via)?;
    let blocked_dial = blocked_dial(&messages(backend, via, initiator_id), requested);
    Some(HolePunch {
        sides: [first, second],
        via,
        requested,
        handshake: [sent, answered],
        blocked_dial,
    })
}

/// Returns the time of a node's last failed dial to a peer before the time `before`. That is when
/// the peer asked whether it is reachable, because the node dials as soon as it is asked.
fn blocked_dial(with_peer: &[Captured], before: Duration) -> Option<Duration> {
    let answer = with_peer.iter().rfind(|it| {
        it.is_sent && matches!(it.message, Message::AddressChecked { reachable: false, .. })
    })?;
    let before = before.min(answer.at);
    let question = with_peer.iter().rfind(|it| {
        !it.is_sent && it.at <= before && matches!(it.message, Message::CheckAddress { .. })
    })?;
    Some(question.at)
}

/// Returns one node's side of a hole punch, from the last introduction to `other` that it received
/// before the time `before`.
fn side(with_via: &[Captured], node: u32, other: NodeId, before: Duration) -> Option<PunchSide> {
    with_via.iter().rev().filter(|it| !it.is_sent && it.at <= before).find_map(|it| {
        match it.message {
            Message::Introduce { introduction } if introduction.node == other => {
                let dialed = it.at + Duration::from_millis(introduction.delay.into());
                Some(PunchSide { node, introduced: it.at, target: introduction.socket(), dialed })
            }
            _ => None,
        }
    })
}

/// Copies a few consecutive recent blocks of the main chain for the `tamper` panel. It picks the
/// range with the most blocks that contain a payment, and the latest such range in a tie.
fn copy_blocks(backend: &dyn Backend, facts: &RunFacts) -> Option<Vec<CopiedBlock>> {
    let (node, height, tip) = facts.public_tip()?;
    let store = backend.stores().get(node as usize)?;

    let chain = successors(Some((height, tip)), |&(height, id)| {
        Some((height.checked_sub(1)?, facts.block_history.parent(height, id)?))
    });
    let stored = chain
        .take(SEARCHED_BLOCKS)
        .filter(|(height, _)| *height > 0)
        .map(|(_, id)| store.block(&id).ok().flatten());
    // The newest blocks may still be on their way to the store.
    let mut blocks: Vec<_> = stored.skip_while(Option::is_none).map_while(|block| block).collect();
    blocks.reverse();

    let with_payments = blocks
        .windows(COPIED_BLOCKS)
        .max_by_key(|window| window.iter().filter(|it| !it.transactions.is_empty()).count());
    with_payments?.iter().map(|block| CopiedBlock::new(block)).collect()
}
