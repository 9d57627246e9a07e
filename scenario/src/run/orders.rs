//! Follows the entries of a timeline that a node has to carry out itself: payments, blocks and
//! double spends. A node can refuse these, or never get to them.

use super::backend::{BackendAction, NodeAction};
use super::runner::ScenarioRunner;
use crate::measure::{Order, Task};
use crate::preset::{Fault, PaymentOrder};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Command;

/// Whether a run can pass without the faults that are being applied.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Need {
    /// The faults are one-time entries of the timeline, or can't be refused.
    Required,
    /// The faults belong to a repeating entry, or are the user's.
    Optional,
}

impl ScenarioRunner<'_> {
    /// Has a node make a payment. Returns its id, unless the node is paused or slow to answer.
    ///
    /// # Errors
    /// Why the node has refused it.
    pub(super) fn pay(&mut self, order: PaymentOrder) -> Result<Option<Hash256>, String> {
        let PaymentOrder { from, to, amount, fee, .. } = order;
        let to = self.cluster.backend.id(to).ok_or_else(|| format!("there is no n{to}"))?;
        let command = Command::Transfer { to: to.account(), amount, fee };

        let faults = &self.cluster.faults;
        let is_paused = faults.is_running(from) && !faults.is_responsive(from);
        if !is_paused {
            return self.cluster.backend.originate(from, command);
        }
        self.cluster.backend.control(from, NodeAction::Command(command))?;
        Ok(None)
    }

    /// Has a node make a payment of the timeline, and tells the fault scheduler its answer.
    pub(super) fn pay_as_planned(&mut self, order: PaymentOrder, need: Need) {
        // A simulated node pays at once, so it first has to get to the commands that it was sent
        // earlier, such as those that restore its payments after a restart.
        let elapsed = self.cluster.elapsed();
        self.cluster.run_until(elapsed, &|_| true);

        let fault = Fault::from(order);
        match self.pay(order) {
            Err(reason) => self.cluster.faults.refuse(&fault, &reason),
            Ok(id) => {
                self.cluster.faults.record_payment(elapsed, order, false);
                if id.is_none() {
                    let task = Task::Pay { amount: order.amount, fee: order.fee };
                    self.await_task(order.from, task, 1, &fault, need);
                }
            }
        }
    }

    /// Has the checker wait for a node to carry out an `action` that it gets `count` times in a
    /// row, if the action is of a kind that takes the node some time.
    pub(super) fn await_action(&mut self, action: &BackendAction, count: u32, need: Need) {
        match *action {
            BackendAction::Control(node, NodeAction::Command(Command::MineBlock)) => {
                let fault = Fault::Mine { blocks: count, node };
                self.await_task(node, Task::MineBlock, count, &fault, need);
            }
            BackendAction::DoubleSpend(attacker, attempt) => {
                let fault = Fault::DoubleSpend { attacker, attempt };
                self.await_task(attacker, Task::DoubleSpend, count, &fault, need);
            }
            _ => {}
        }
    }

    fn await_task(&mut self, node: u32, task: Task, count: u32, fault: &Fault, need: Need) {
        if need == Need::Required {
            let fault = fault.named(&self.cluster.faults.names);
            let order = Order { at: self.cluster.elapsed(), fault, remaining: count };
            self.cluster.checker.plan.await_task(node, task, order);
        }
    }
}
