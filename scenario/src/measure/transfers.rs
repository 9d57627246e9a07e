//! Counts the transfers that were submitted, and how many of them the main chain has or should
//! have.

use super::PlannedTransfers;
use super::chain::BlockKey;
use super::network::Network;
use crate::state::{NodePayments, PaymentCount};
use rumormill_node::proto::{Event, NodeEvent, Time};
use std::collections::VecDeque;
use std::time::Duration;

/// The number of blocks that must follow a transfer's submission before it can be expected on the
/// main chain.
const LAST_BLOCKS: usize = 5;
/// The time that must follow a transfer's submission before it can be expected on the main chain.
const LAST_TIME: Duration = Duration::from_secs(10);

#[derive(Clone, Copy, Default)]
pub(super) struct TransferTotals {
    submitted: u64,
    /// The number of transfers on the main chain, whoever has submitted them.
    confirmed: u64,
}

impl TransferTotals {
    /// Returns the number of submitted transfers, and how many of them are confirmed. The latter is
    /// capped, because nodes report only the number of transactions on their chain, which may
    /// include those of guests, of adversaries and of earlier times.
    pub(super) fn submitted_and_confirmed(self) -> (u64, u64) {
        (self.submitted, self.confirmed.min(self.submitted))
    }
}

/// A block that has extended the longest mined chain.
#[derive(Clone)]
struct Milestone {
    height: u64,
    at: Time,
    submitted_before: u64,
}

#[derive(Clone, Default)]
pub(super) struct Transfers {
    count: PaymentCount,
    of_warm_up: TransferTotals,
    milestones: VecDeque<Milestone>,
    /// The number of transfers of the preset's traffic that their nodes have yet to accept or
    /// reject.
    unanswered: u64,
}

impl Transfers {
    /// Counts a transfer of the preset's traffic that is due at a node, which may not be running.
    pub(super) fn on_due(&mut self, is_running: bool, planned: &mut PlannedTransfers) {
        planned.on_due(is_running);
        self.unanswered += u64::from(is_running);
    }

    pub(super) fn on_event(
        &mut self,
        event: &NodeEvent,
        node: &mut NodePayments,
        planned: &mut PlannedTransfers,
    ) {
        match event.event {
            // The nodes' statistics are requested only when somebody watches, so they must not
            // affect the counts.
            Event::Statistics { .. } => return,
            Event::BlockMined { height, .. } => self.on_mined(height, event.at),
            Event::TransactionAccepted { from: None, .. } => {
                self.unanswered = self.unanswered.saturating_sub(1)
            }
            // A rejection counts only while a transfer of the traffic awaits an answer. Any other
            // is of a payment from the timeline or a user.
            Event::TransactionRejected { reason, .. } if self.unanswered > 0 => {
                self.unanswered -= 1;
                planned.on_rejected(reason);
            }
            _ => {}
        }
        self.count.apply(&event.event, node);
    }

    /// Records a block that extends the longest mined chain. Earlier ones are dropped once they
    /// aren't needed to cover both [`LAST_BLOCKS`] and [`LAST_TIME`].
    fn on_mined(&mut self, height: u64, at: Time) {
        if self.milestones.back().is_some_and(|last| height <= last.height) {
            return;
        }

        self.milestones.push_back(Milestone {
            height,
            at,
            submitted_before: self.count.submitted(),
        });
        while self.milestones.len() > LAST_BLOCKS + 1
            && at.since(self.milestones[1].at) >= LAST_TIME
        {
            self.milestones.pop_front();
        }
    }

    pub(super) const fn on_node_down(&mut self) {
        self.count.recount();
    }

    pub(super) fn end_warm_up(&mut self, network: &Network, main_tip: BlockKey) {
        self.of_warm_up = self.since_start(network, main_tip);
        self.milestones.clear();
        self.unanswered = 0;
    }

    pub(super) fn since_start(&self, network: &Network, main_tip: BlockKey) -> TransferTotals {
        let on_main_chain = network.nodes.iter().filter(|node| (node.height, node.tip) == main_tip);
        let confirmed = on_main_chain.map(|node| node.payments.confirmed()).max().unwrap_or(0);
        TransferTotals { submitted: self.count.submitted(), confirmed }
    }

    pub(super) fn since_warm_up(&self, network: &Network, main_tip: BlockKey) -> TransferTotals {
        let all = self.since_start(network, main_tip);
        TransferTotals {
            submitted: all.submitted - self.of_warm_up.submitted,
            confirmed: all.confirmed.saturating_sub(self.of_warm_up.confirmed),
        }
    }

    pub(super) const fn unanswered(&self) -> u64 {
        self.unanswered
    }

    pub(super) fn waiting(&self, network: &Network) -> u64 {
        self.count.waiting(network.running_nodes().map(|node| &node.payments))
    }

    /// Returns the number of transfers since the warm-up that were submitted early enough to be on
    /// the main chain.
    pub(super) fn due(&self) -> u64 {
        let Some((oldest, last)) = self.milestones.front().zip(self.milestones.back()) else {
            return 0;
        };
        if self.milestones.len() <= LAST_BLOCKS || last.at.since(oldest.at) < LAST_TIME {
            return 0;
        }
        oldest.submitted_before.saturating_sub(self.of_warm_up.submitted)
    }
}
