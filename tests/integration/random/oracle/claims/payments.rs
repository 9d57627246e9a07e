//! Claims about payments.

use super::{Claim, Examination, SAMPLE, Subject};
use rumormill_node::chain::{AccountId, Transfer, TxId};
use rumormill_node::proto::State;
use rumormill_scenario::preset::StagePanel;
use rumormill_scenario::state::model::PaymentStatus;
use std::collections::BTreeMap;

/// The transactions of a mempool that could be mined, each account's in the order of their nonces.
fn minable(node: &State) -> BTreeMap<AccountId, Vec<(TxId, Transfer)>> {
    let mut entries: Vec<_> =
        node.mempool().entries().map(|(id, transaction)| (id, transaction.transfer)).collect();
    entries.sort_by_key(|(_, transfer)| transfer.nonce);

    let mut queues: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for (id, transfer) in entries {
        let queue = queues.entry(transfer.from).or_default();
        if transfer.nonce
            == node.ledger().state().get(&transfer.from).unwrap_or_default().nonce
                + queue.len() as u64
        {
            queue.push((id, transfer));
        }
    }
    queues
}

fn next_block_size(node: &State) -> usize {
    minable(node).values().map(Vec::len).sum::<usize>().min(node.ledger().spec().max_transactions)
}

/// Whether a miner could have selected these: a block's worth, each with the highest fee among
/// those that could come next.
fn is_selection(node: &State, selected: &[TxId]) -> bool {
    let mut queues = minable(node);
    for id in selected {
        let highest = queues
            .values()
            .filter_map(|queue| queue.first())
            .map(|(_, transfer)| transfer.fee)
            .max();
        let is_next =
            |(first, transfer): &(TxId, Transfer)| first == id && Some(transfer.fee) == highest;
        let Some(queue) = queues.values_mut().find(|queue| queue.first().is_some_and(is_next))
        else {
            return false;
        };
        queue.remove(0);
    }
    selected.len() == next_block_size(node)
}

pub(super) fn mempool(exam: &mut Examination<'_>, Subject { index, shown, real }: Subject<'_>) {
    let mempool = real.mempool();
    exam.expect_eq(
        Claim::Mempool,
        index,
        "the mempool",
        shown.mempool,
        (mempool.len() as u64, mempool.bytes() as u64),
    );
    if !mempool.is_empty() {
        exam.expect_eq(
            Claim::NextBlock,
            index,
            "in its next block",
            shown.next_block,
            Some(next_block_size(real) as u64),
        );
    }
}

/// Each payment's status is that of the node that reported it.
pub(super) fn statuses(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    let truth = exam.truth;
    for payment in &snapshot.payments {
        let index = exam.index(payment.node);
        if truth.scenario.is_adversary(index) {
            continue;
        }
        let Some(node) = truth.node(index) else { continue };
        // A killed node forgets the payments that it only passed on, and says nothing more about
        // them.
        let uptime = truth.now().since(*truth.tape(index).starts.last().unwrap());
        if snapshot.clock.elapsed.saturating_sub(payment.since()) + SAMPLE > uptime {
            continue;
        }

        let is_true = match payment.status {
            PaymentStatus::Confirmed { block, height } => {
                node.ledger().at_height(height) == Some(block)
            }
            status if status.is_waiting() => node.mempool().contains(&payment.id),
            _ => !node.mempool().contains(&payment.id),
        };
        exam.expect(Claim::Payment, is_true, || {
            format!("{:?} isn't {:?} at n{index}", payment.id, payment.status)
        });
    }
}

/// The stage's panel of waiting payments.
pub(super) fn next_block(exam: &mut Examination<'_>) {
    let snapshot = &exam.view.snapshot;
    let truth = exam.truth;
    if !snapshot.stage.as_ref().is_some_and(|stage| stage.panels.contains(&StagePanel::Mempool)) {
        return;
    }

    let shown = snapshot.next_block.as_deref();
    let is_true = truth.running().any(|(_, node)| {
        node.mining().is_some() && shown.is_some_and(|shown| is_selection(node, shown))
    });
    exam.expect(Claim::NextBlock, is_true, || format!("no miner has selected {shown:?}"));
}
