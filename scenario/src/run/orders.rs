//! Follows the entries of a timeline that a node has to carry out itself: payments, blocks and
//! double spends. A node can refuse these, or never get to them.

use super::backend::{BackendAction, NodeAction, command_for};
use super::runner::ScenarioRunner;
use crate::measure::{Order, Task};
use crate::preset::{Fault, TimedFault};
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
    /// Has a node pay or publish. Returns the id of the payment or message, unless the node is
    /// paused or slow to answer.
    ///
    /// # Errors
    /// Why the node has refused it.
    pub(super) fn originate(
        &mut self,
        node: u32,
        command: Command,
    ) -> Result<Option<Hash256>, String> {
        let faults = &self.cluster.faults;
        let is_paused = faults.is_running(node) && !faults.is_responsive(node);
        if !is_paused {
            return self.cluster.backend.originate(node, command);
        }
        self.cluster.backend.control(node, NodeAction::Command(command))?;
        Ok(None)
    }

    /// Like [`Self::originate`], for a payment or a rumor as a preset has it.
    pub(super) fn originate_request(
        &mut self,
        request: &TimedFault,
    ) -> Result<Option<Hash256>, String> {
        let node = request.kind.requested_node();
        let (node, command) = node
            .zip(command_for(&*self.cluster.backend, request))
            .ok_or("there is no such node")?;
        self.originate(node, command)
    }

    /// Has a node make a payment of the timeline, and tells the fault scheduler its answer.
    pub(super) fn pay_as_planned(&mut self, payment: &TimedFault, need: Need) {
        // A simulated node pays at once, so it first has to get to the commands that it was sent
        // earlier, such as those that restore its payments after a restart.
        let elapsed = self.cluster.elapsed();
        self.cluster.run_until(elapsed, &|_| true);

        let fault = &payment.kind;
        match self.originate_request(payment) {
            Err(reason) => self.cluster.faults.refuse(fault, &reason),
            Ok(id) => {
                self.cluster.faults.record_payment(elapsed, fault, false);
                if id.is_none() {
                    self.await_payment(fault, need);
                }
            }
        }
    }

    fn await_payment(&mut self, payment: &Fault, need: Need) {
        let (node, task) = match *payment {
            Fault::Pay { amount, from, fee, .. } | Fault::Replace { amount, from, fee, .. } => {
                (from, Task::Pay { amount, fee })
            }
            Fault::Cancel { from, fee, .. } => (from, Task::Pay { amount: 0, fee }),
            _ => return,
        };
        self.await_task(node, task, 1, payment, need);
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
                let fault = Fault::DoubleSpend { attacker, attempt, borrow: None };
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
