//! Decides whether the `when` of a story entry is met, and collects the values for its note.
//!
//! A trigger waits either for a *state*, such as a height, which [`check`] tests on demand, or for
//! an *event*, such as a ban. A matching event is queued as an [`Occurrence`] by [`note_event`],
//! and is used up by [`take_event`].

use super::RunView;
use super::values::{Values, blocks};
use crate::catalogue::Figure;
use crate::measure::{Scope, has_caught_up};
use crate::preset::variable::EventValue;
use crate::preset::{Trigger, When};
use crate::state::model::Reason;
use crate::values::{Selection, format};
use rumormill_node::chain::{AccountId, BlockId, NodeId, PaymentStatus, TxId};
use rumormill_node::proto::{DoubleSpendStage, Event, NodeEvent};
use std::collections::BTreeSet;
use std::collections::VecDeque;

/// The most chain tips that are compared when looking for a fork. Each pair of them takes a walk
/// back to their last common block.
const COMPARED_TIPS: usize = 8;
/// The most matching events that are queued for a story entry. The limit exceeds both the number of
/// events between two checks and the number of payments awaiting confirmations.
const MAX_OCCURRENCES: usize = 4_096;

/// A node's event that matches a story entry's trigger, with the values for the entry's note.
pub(super) struct Occurrence {
    values: Values,
    status: Status,
}

/// What still has to happen before a queued node event triggers its story entry.
#[derive(Clone, Copy)]
enum Status {
    /// The event is complete, so there is nothing to wait for. `depth` is the depth of a reorg, and
    /// 0 for any other event.
    Complete { depth: u64 },
    /// The payment in the block at `height` needs enough confirmations at its receiver.
    Confirming { id: TxId, receiver: u32, height: u64 },
    /// The node has left a branch of `depth` blocks in a reorg. The trigger fires only if the
    /// node's new branch turns out to be shorter.
    Switching { node: u32, fork_height: u64, depth: u64 },
}

impl Occurrence {
    const fn complete(values: Values) -> Self {
        Self { values, status: Status::Complete { depth: 0 } }
    }

    /// Returns whether this is the payment `payment` to `node`, waiting for its confirmations.
    fn is_payment(&self, payment: TxId, node: u32) -> bool {
        let Status::Confirming { id, receiver, .. } = self.status else { return false };
        id == payment && receiver == node
    }
}

/// Returns whether a trigger about tips and heights applies to a node. A trigger for all nodes
/// leaves out adversaries.
fn includes(trigger: &Trigger, node: u32, run: RunView<'_>) -> bool {
    run.facts.network.conduct.selects(&trigger.nodes, node)
}

/// Queues a node's event in `occurrences` if it matches the trigger.
pub(super) fn note_event(
    trigger: &Trigger,
    occurrences: &mut VecDeque<Occurrence>,
    event: &NodeEvent,
    run: RunView<'_>,
) {
    // News of a payment voids its queued confirmation: it has lost its block, or is in another one.
    if let Event::Payment { id, .. } = event.event {
        occurrences.retain(|occurrence| !occurrence.is_payment(id, event.node));
    }
    let Some(new) = occurrence_of(trigger, event, run) else { return };

    // An entry that occurs only once needs only one complete event: the deepest reorg, or else the
    // first event.
    if !trigger.repeat
        && let Status::Complete { depth } = new.status
        && let Some(old) = occurrences.front_mut()
    {
        if matches!(old.status, Status::Complete { depth: old_depth } if depth > old_depth) {
            *old = new;
        }
    } else if occurrences.len() < MAX_OCCURRENCES {
        occurrences.push_back(new);
    }
}

/// Removes the oldest queued event that is complete, and returns the values for its note. A payment
/// is complete once it has its confirmations.
pub(super) fn take_event(
    trigger: &Trigger,
    occurrences: &mut VecDeque<Occurrence>,
    run: RunView<'_>,
) -> Option<Values> {
    if trigger.when == When::Outweighed {
        return std::iter::from_fn(|| occurrences.pop_front())
            .find_map(|reorg| outweighed(&reorg, trigger.at_least, run));
    }

    for (position, occurrence) in occurrences.iter().enumerate() {
        if let Some(values) = completed(occurrence, trigger.at_least, run) {
            occurrences.remove(position);
            return Some(values);
        }
    }
    None
}

/// Returns the values that a queued event provides for a story's note, or `None` if the event is a
/// payment that doesn't have `at_least` confirmations yet.
fn completed(occurrence: &Occurrence, at_least: u64, run: RunView<'_>) -> Option<Values> {
    let Status::Confirming { receiver, height, .. } = occurrence.status else {
        return Some(occurrence.values.clone());
    };

    let (_, tip, ..) = run.facts.running_tips().find(|(node, ..)| *node == receiver)?;
    let count = (tip + 1).checked_sub(height)?;
    if count < at_least {
        return None;
    }

    let confirmations = format::plural(count, "confirmation", "confirmations");
    Some(occurrence.values.clone().with(EventValue::Confirmations, confirmations))
}

/// Returns the values for a story's note if a reorg has left its node on a shorter branch than
/// before. This is checked later than the reorg itself, when the node may have had only the start
/// of a longer branch.
fn outweighed(occurrence: &Occurrence, at_least: u64, run: RunView<'_>) -> Option<Values> {
    let Status::Switching { node, fork_height, depth } = occurrence.status else { return None };
    let (_, height, tip, _) = run.facts.running_tips().find(|(own, ..)| *own == node)?;

    let new_length = height.checked_sub(fork_height)?;
    let is_shorter = new_length.saturating_add(at_least.max(1)) <= depth;
    // If the tip has a child, the node just hasn't got the rest of its branch yet.
    if !is_shorter || run.facts.block_history.has_child(height, tip) {
        return None;
    }
    Some(occurrence.values.clone().with_branches(new_length, depth))
}

/// Converts a node's event to an occurrence of a story's trigger, or returns `None` if the trigger
/// doesn't wait for that event.
fn occurrence_of(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Occurrence> {
    match trigger.when {
        When::Reorg | When::Outweighed => match_reorg(trigger, event, run),
        When::Refused => match_refusal(trigger, event, run).map(Occurrence::complete),
        When::Penalty | When::Ban => match_sanction(trigger, event, run).map(Occurrence::complete),
        When::Confirmed | When::Reversed => match_payment(trigger, event, run),
        When::DoubleSpend | When::GaveUp => {
            match_double_spend(trigger, event, run).map(Occurrence::complete)
        }
        _ => None,
    }
}

/// Returns an occurrence of a story's trigger if the event is a matching reorg on one of the
/// trigger's nodes.
fn match_reorg(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Occurrence> {
    let node = event.node;
    let Event::Reorg { depth, fork_height, new_tip, .. } = event.event else { return None };
    if !includes(trigger, node, run) {
        return None;
    }

    let values = Values::default()
        .with(EventValue::Node, run.names.of(node))
        .with_fork(fork_height)
        .with(EventValue::Depth, blocks(depth));
    if trigger.when == When::Outweighed {
        return Some(Occurrence { values, status: Status::Switching { node, fork_height, depth } });
    }
    if depth < trigger.at_least {
        return None;
    }

    let winner = run.facts.block_history.first_miner_above(fork_height, new_tip);
    let values = values.with_optional(EventValue::Winner, winner.map(|miner| run.names.of(miner)));
    Some(Occurrence { values, status: Status::Complete { depth } })
}

/// Returns the values for a story's note if the event says that one of the trigger's nodes has
/// rejected a block that a peer had altered.
fn match_refusal(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Values> {
    let Event::BlockInvalid { changed: Some(body), .. } = &event.event else { return None };
    if !includes(trigger, event.node, run) {
        return None;
    }
    Some(node_and_peer(event.node, run.facts.index(&body.peer)?, run))
}

/// Returns the values for a story's note if the event is a penalty or a ban that an honest node has
/// imposed on one of the trigger's nodes.
fn match_sanction(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Values> {
    // Only what honest nodes think of a peer counts.
    let about = |peer: &NodeId| {
        let culprit = run.facts.index(peer)?;
        let conduct = &run.facts.network.conduct;
        // A trigger for all nodes waits for any culprit, because adversaries are the likely ones.
        let is_selected = trigger.nodes == Selection::All
            || conduct.selects_culprit(&trigger.nodes, culprit, event);
        let counts = is_selected && conduct.is_honest(event.node);
        counts.then(|| node_and_peer(culprit, event.node, run))
    };

    match (trigger.when, &event.event) {
        // The event has the reputation in hundredths of a point.
        (When::Penalty, Event::Reputation { peer, delta: ..0, value, reason, .. })
            if i128::from(*value) <= -100 * i128::from(trigger.at_least) =>
        {
            let values = about(peer)?.with(EventValue::Reason, Reason::from(reason).short());
            let points = (f64::from(*value) / 100.0).round() as i32;
            Some(values.with(EventValue::Reputation, points))
        }
        (When::Ban, Event::Banned { peer, reason, .. }) => {
            Some(about(peer)?.with(EventValue::Reason, Reason::from(reason).short()))
        }
        _ => None,
    }
}

/// Returns an occurrence if the event confirms or reverses a payment from one of the trigger's
/// payers to one of its nodes.
fn match_payment(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Occurrence> {
    let receiver = event.node;
    let Event::Payment { id, transfer, status, is_received: true, .. } = &event.event else {
        return None;
    };
    let payer = owner(&transfer.from, run)?;
    if !trigger.payers.contains(payer) || !trigger.nodes.contains(receiver) {
        return None;
    }

    let values = node_and_peer(receiver, payer, run)
        .with(EventValue::Amount, format::coins(transfer.amount))
        .with(EventValue::Fee, format::coins(transfer.fee));
    match (trigger.when, status) {
        (When::Confirmed, PaymentStatus::Confirmed { height, .. }) => {
            let payment = run.facts.own_payments.find(id);
            let wait = payment.map(|payment| format::millis(payment.wait(run.now)));
            Some(Occurrence {
                values: values.with_optional(EventValue::Wait, wait),
                status: Status::Confirming { id: *id, receiver, height: *height },
            })
        }
        (When::Reversed, PaymentStatus::Reversed { .. }) => Some(Occurrence::complete(values)),
        _ => None,
    }
}

/// Returns the values for a story's note if the event is the stage of a double spend that the
/// trigger waits for: one of its nodes has paid the victim, or has given up.
fn match_double_spend(trigger: &Trigger, event: &NodeEvent, run: RunView<'_>) -> Option<Values> {
    let Event::DoubleSpend { stage, victim, amount, secret, public, .. } = &event.event else {
        return None;
    };
    let is_awaited_stage = matches!(
        (trigger.when, stage),
        (When::DoubleSpend, DoubleSpendStage::Paid) | (When::GaveUp, DoubleSpendStage::GaveUp)
    );
    if !is_awaited_stage || !trigger.nodes.contains(event.node) {
        return None;
    }

    let values = node_and_peer(event.node, owner(victim, run)?, run);
    Some(values.with(EventValue::Amount, format::coins(*amount)).with_branches(*secret, *public))
}

/// Returns the values for a note's `{node}` and `{peer}`.
fn node_and_peer(node: u32, peer: u32, run: RunView<'_>) -> Values {
    Values::default()
        .with(EventValue::Node, run.names.of(node))
        .with(EventValue::Peer, run.names.of(peer))
}

/// Returns the node that owns an account.
fn owner(account: &AccountId, run: RunView<'_>) -> Option<u32> {
    run.facts.index(&NodeId(account.0))
}

/// Returns the values for a trigger's note if it waits for a state, such as a height or a fork, and
/// that state holds now.
pub(super) fn check(trigger: &Trigger, run: RunView<'_>) -> Option<Values> {
    let at_least = trigger.at_least;
    let holds = match trigger.when {
        When::Height | When::Synced | When::Agreement if lacks_node(trigger, run) => false,
        When::Time => true,
        When::Healed => !run.has_scripted_faults,
        When::Waiting => Scope::new(run.facts).whole(Figure::Waiting)? >= at_least,
        When::Height => tips(trigger, run).map(|(_, height, ..)| height).min()? >= at_least,
        When::Synced => are_synced(trigger, run)?,
        When::Agreement => are_agreed(trigger, run)?,

        // These states have values for the note.
        When::Punched => return punched(at_least, run),
        When::Lead => return lead(trigger, run),
        When::Fork => {
            let tips = tips(trigger, run).map(|(_, height, tip, _)| (height, tip)).collect();
            return fork(&tips, at_least, run);
        }

        // These are events, not states.
        When::Confirmed
        | When::Reorg
        | When::Penalty
        | When::Ban
        | When::Reversed
        | When::DoubleSpend
        | When::GaveUp
        | When::Outweighed
        | When::Refused => false,
    };
    holds.then(Values::default)
}

/// Returns the running nodes that a trigger applies to, each as its index, its height, its tip and
/// whether it is synced.
fn tips(trigger: &Trigger, run: RunView<'_>) -> impl Iterator<Item = (u32, u64, BlockId, bool)> {
    run.facts.running_tips().filter(move |(node, ..)| includes(trigger, *node, run))
}

/// Returns whether one of a story trigger's nodes is absent, although it should be running or the
/// trigger names it explicitly. Without this check, the trigger's condition could hold without the
/// node that it was written for.
fn lacks_node(trigger: &Trigger, run: RunView<'_>) -> bool {
    let names_nodes = trigger.nodes != Selection::All;
    run.facts
        .network
        .absent_nodes()
        .any(|(node, is_expected)| includes(trigger, node, run) && (is_expected || names_nodes))
}

/// Returns whether all of a trigger's nodes have caught up with the best honest node, or `None` if
/// there are no nodes to compare.
fn are_synced(trigger: &Trigger, run: RunView<'_>) -> Option<bool> {
    let honest = run.facts.running_tips().filter(|(node, ..)| run.facts.network.is_honest(*node));
    let best = honest.map(|(_, height, ..)| height).max()?;
    tips(trigger, run)
        .map(|(_, height, _, is_synced)| is_synced && has_caught_up(height, best))
        .min()
}

/// Returns whether all of a trigger's nodes have the same tip and can reach each other, or `None`
/// if none of them runs.
fn are_agreed(trigger: &Trigger, run: RunView<'_>) -> Option<bool> {
    let (first, _, first_tip, _) = tips(trigger, run).next()?;
    let network = &run.facts.network;
    Some(
        tips(trigger, run)
            .all(|(node, _, tip, _)| tip == first_tip && network.are_connected(first, node)),
    )
}

/// Finds the trigger's node with the highest tip, and returns that node and its lead as values for
/// a story's note, if it is far enough ahead of all nodes that the trigger doesn't apply to.
fn lead(trigger: &Trigger, run: RunView<'_>) -> Option<Values> {
    let (node, height, ..) = tips(trigger, run).max_by_key(|(_, height, ..)| *height)?;
    let others = run.facts.running_tips().filter(|(other, ..)| !includes(trigger, *other, run));
    let best_of_others = others.map(|(_, height, ..)| height).max()?;

    let lead = height.checked_sub(best_of_others)?;
    if lead < trigger.at_least {
        return None;
    }
    let values = Values::default().with(EventValue::Node, run.names.of(node));
    Some(values.with(EventValue::Lead, blocks(lead)))
}

/// Returns the nodes of the run's first hole punch as values for a story's note, if hole punching
/// has created `at_least` links.
fn punched(at_least: u64, RunView { facts, names, .. }: RunView<'_>) -> Option<Values> {
    let traversal = facts.traversal.as_ref()?;
    if Scope::new(facts).whole(Figure::Punched)? < at_least {
        return None;
    }

    let Some(punch) = traversal.first_punch else { return Some(Values::default()) };
    let name = |id| facts.index(id).map(|node| names.of(node));
    let values = Values::default().with(EventValue::Node, names.of(punch.initiator));
    Some(
        values
            .with_optional(EventValue::Peer, name(&punch.peer))
            .with_optional(EventValue::Via, name(&punch.via)),
    )
}

/// Finds the fork between these tips whose shorter branch is the longest, and returns its values
/// for a note if that branch has `at_least` blocks.
fn fork(tips: &BTreeSet<(u64, BlockId)>, at_least: u64, run: RunView<'_>) -> Option<Values> {
    let tips: Vec<_> = tips.iter().rev().take(COMPARED_TIPS).copied().collect();
    let pairs = tips.iter().enumerate().flat_map(|(position, higher)| {
        tips[position + 1..].iter().map(move |lower| (*higher, *lower))
    });
    let forks = pairs.filter_map(|(higher, lower)| {
        let common = run.facts.block_history.common_height(higher, lower)?;
        Some((lower.0 - common, higher.0 - common, common))
    });
    let (shorter, longer, common) =
        forks.max().filter(|(shorter, ..)| *shorter >= at_least.max(1))?;
    Some(Values::default().with_fork(common).with_branches(shorter, longer))
}
