//! What each `when` of a timeline means.

use super::RunView;
use super::values::{Values, blocks};
use crate::catalogue::Measure;
use crate::measure::{Scope, has_caught_up};
use crate::preset::variable::EventValue;
use crate::preset::{Trigger, When};
use crate::values::format::offense;
use crate::values::{Selection, format};
use rumormill_node::chain::{AccountId, BlockId, NodeId, PaymentStatus, TxId};
use rumormill_node::proto::{DoubleSpendStage, Event, NodeEvent};
use rumormill_node::small_set::SmallSet;
use std::collections::VecDeque;

/// The most chain tips that are compared when looking for a fork. Each pair of them takes a walk
/// back to their last common block.
const COMPARED_TIPS: usize = 8;
/// The most matching events that are queued for a story entry. That is more than happen between two
/// checks, and more than the payments that wait for confirmations.
const MAX_OCCURRENCES: usize = 4_096;

/// A node's event that matches a story entry's trigger, with the values for the entry's note.
pub(super) struct Occurrence {
    values: Values,
    /// The depth of a reorg, because the deepest one counts, or the height of the block that
    /// contains a payment.
    number: u64,
    /// The id and the receiving node of a payment that must get its confirmations before the entry
    /// occurs.
    payment: Option<(TxId, u32)>,
    /// The node and the fork height of a reorg that counts only if the node's new branch is the
    /// shorter one.
    reorg: Option<(u32, u64)>,
}

/// Returns whether a trigger about tips and heights applies to a node. A trigger for all nodes
/// leaves out adversaries.
fn includes(trigger: &Trigger, node: u32, run: RunView<'_>) -> bool {
    trigger.nodes.contains(node)
        && (trigger.nodes != Selection::All || run.facts.network.is_honest(node))
}

/// Queues a node's event in `occurrences` if it matches the trigger.
pub(super) fn note_event(
    trigger: &Trigger,
    occurrences: &mut VecDeque<Occurrence>,
    event: &NodeEvent,
    run: RunView<'_>,
) {
    if let Event::Payment { id, .. } = event.event {
        // The payment has lost its block, or is in another one now.
        occurrences.retain(|occurrence| occurrence.payment != Some((id, event.node)));
    }
    let Some(new) = occurrence_of(trigger, event, run) else { return };
    match occurrences.front_mut() {
        Some(old) if !trigger.repeat && new.payment.is_none() && new.reorg.is_none() => {
            if new.number > old.number {
                *old = new;
            }
        }
        _ => occurrences.extend((occurrences.len() < MAX_OCCURRENCES).then_some(new)),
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

/// Returns the note's values for an event, unless it is a payment that doesn't have `at_least`
/// confirmations yet.
fn completed(occurrence: &Occurrence, at_least: u64, run: RunView<'_>) -> Option<Values> {
    let Some((_, receiver)) = occurrence.payment else { return Some(occurrence.values.clone()) };

    let (_, tip, ..) = run.facts.running_tips().find(|(node, ..)| *node == receiver)?;
    let count = (tip + 1).checked_sub(occurrence.number)?;
    if count < at_least {
        return None;
    }

    let confirmations = format::plural(count, "confirmation", "confirmations");
    Some(occurrence.values.clone().with(EventValue::Confirmations, confirmations))
}

/// Returns the note's values for a reorg if its node is now on a branch that is shorter than the
/// one it left. At the reorg itself, it may have had only the start of a longer one.
fn outweighed(
    Occurrence { values, number: depth, reorg, .. }: &Occurrence,
    at_least: u64,
    run: RunView<'_>,
) -> Option<Values> {
    let (node, fork) = (*reorg)?;
    let (_, height, tip, _) = run.facts.running_tips().find(|(own, ..)| *own == node)?;
    let length = height
        .checked_sub(fork)
        .filter(|length| length.saturating_add(at_least.max(1)) <= *depth)?;
    (!run.facts.block_history.has_child(height, tip))
        .then(|| values.clone().with_branches(length, *depth))
}

fn occurrence_of(
    trigger: &Trigger,
    &NodeEvent { node, ref event, .. }: &NodeEvent,
    run: RunView<'_>,
) -> Option<Occurrence> {
    use EventValue::*;
    let (RunView { facts, names, .. }, at_least) = (run, trigger.at_least);
    let owner = |account: &AccountId| facts.index(&NodeId(account.0));
    // Only what honest nodes think of a peer counts.
    let judged = |peer: &NodeId| {
        facts
            .index(peer)
            .filter(|peer| trigger.nodes.contains(*peer) && facts.network.is_honest(node))
    };
    let pair = |subject: u32, peer: u32| {
        Values::default().with(Node, names.of(subject)).with(Peer, names.of(peer))
    };
    let seen = |values| Occurrence { values, number: 0, payment: None, reorg: None };
    Some(match (trigger.when, event) {
        (When::Reorg, &Event::Reorg { depth, fork_height, new_tip, .. })
            if depth >= at_least && includes(trigger, node, run) =>
        {
            let winner = facts
                .block_history
                .first_miner_above(fork_height, new_tip)
                .map(|miner| names.of(miner));
            let values = Values::default()
                .with(Node, names.of(node))
                .with_fork(fork_height)
                .with(Depth, blocks(depth));
            Occurrence { number: depth, ..seen(values.with_optional(Winner, winner)) }
        }
        (When::Outweighed, &Event::Reorg { depth, fork_height, .. })
            if includes(trigger, node, run) =>
        {
            let values = Values::default()
                .with(Node, names.of(node))
                .with_fork(fork_height)
                .with(Depth, blocks(depth));
            Occurrence { number: depth, reorg: Some((node, fork_height)), ..seen(values) }
        }
        (When::Refused, Event::BlockInvalid { changed: Some(body), .. })
            if includes(trigger, node, run) =>
        {
            seen(pair(node, facts.index(&body.peer)?))
        }
        (When::Penalty, Event::Reputation { peer, delta: ..0, value, reason, .. })
            if i128::from(*value) <= -100 * i128::from(at_least) =>
        {
            seen(
                pair(judged(peer)?, node)
                    .with(Reason, offense(&reason.to_string()))
                    .with(Reputation, (f64::from(*value) / 100.0).round() as i32),
            )
        }
        (When::Ban, Event::Banned { peer, reason, .. }) => {
            seen(pair(judged(peer)?, node).with(Reason, offense(&reason.to_string())))
        }
        (
            When::Confirmed | When::Reversed,
            Event::Payment { id, transfer, status, is_received: true, .. },
        ) => {
            let payer = owner(&transfer.from)
                .filter(|payer| trigger.payers.contains(*payer) && trigger.nodes.contains(node))?;
            let values = pair(node, payer)
                .with(Amount, format::coins(transfer.amount))
                .with(Fee, format::coins(transfer.fee));
            match (trigger.when, status) {
                (When::Confirmed, PaymentStatus::Confirmed { height, .. }) => {
                    let wait = facts
                        .own_payments
                        .find(id)
                        .map(|payment| format::millis(payment.wait(run.now)));
                    Occurrence {
                        number: *height,
                        payment: Some((*id, node)),
                        ..seen(values.with_optional(Wait, wait))
                    }
                }
                (When::Reversed, PaymentStatus::Reversed { .. }) => seen(values),
                _ => return None,
            }
        }
        (when, Event::DoubleSpend { stage, victim, amount, secret, public, .. })
            if trigger.nodes.contains(node) =>
        {
            if !matches!(
                (when, stage),
                (When::DoubleSpend, DoubleSpendStage::Paid)
                    | (When::GaveUp, DoubleSpendStage::GaveUp)
            ) {
                return None;
            }
            seen(
                pair(node, owner(victim)?)
                    .with(Amount, format::coins(*amount))
                    .with_branches(*secret, *public),
            )
        }
        _ => return None,
    })
}

/// Returns the values for a trigger's note if it waits for a state, such as a height or a fork, and
/// that state holds now.
pub(super) fn check(trigger: &Trigger, run: RunView<'_>) -> Option<Values> {
    let at_least = trigger.at_least;
    let holds = match trigger.when {
        When::Height | When::Synced | When::Agreement if lacks_node(trigger, run) => false,
        When::Time => true,
        When::Healed => !run.has_scripted_faults,
        When::Waiting => Scope::new(run.facts).whole(Measure::Waiting)? >= at_least,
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

/// Returns whether a node that a trigger names, or that should run, is absent. The condition could
/// otherwise hold without the node that it is written for.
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

/// Returns the highest of a trigger's nodes and its lead as values for a note, if it is far enough
/// ahead of all nodes that the trigger doesn't apply to.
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

/// Returns the nodes of the first hole punch as values for a note, if there are `at_least` punched
/// links.
fn punched(at_least: u64, RunView { facts, names, .. }: RunView<'_>) -> Option<Values> {
    let traversal = facts.traversal.as_ref()?;
    if Scope::new(facts).whole(Measure::Punched)? < at_least {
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
fn fork(tips: &SmallSet<(u64, BlockId)>, at_least: u64, run: RunView<'_>) -> Option<Values> {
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
