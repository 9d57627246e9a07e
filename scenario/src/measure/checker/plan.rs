//! Checks that a run has gone as planned: no node has died by itself, and each one-time fault of
//! the timeline has taken place. Otherwise its expectations describe some other run.
//!
//! These failures count only once the run has reached its end, so one that is stopped earlier gets
//! no verdict from them.

use crate::state::model::{ExpectationLine, FailureKind, RunFailure, Verdict};
use crate::values::format::plural;
use rumormill_node::proto::{DoubleSpendStage, Event, NodeEvent};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The text of the line that a run's expectations gain if one of its nodes has died.
pub(crate) const NO_DEATHS: &str = "no node dies by itself";

/// Something that the timeline has told a node to do, and that the node does in its own time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Task {
    Pay { amount: u64, fee: u64 },
    MineBlock,
    DoubleSpend,
}

impl Task {
    /// Returns the task that a node has carried out, if the event reports one.
    const fn done_in(event: &Event) -> Option<Self> {
        match event {
            Event::Payment { transfer, is_kept: true, is_received: false, .. } => {
                Some(Self::Pay { amount: transfer.amount, fee: transfer.fee })
            }
            Event::BlockMined { .. } => Some(Self::MineBlock),
            Event::DoubleSpend { stage: DoubleSpendStage::Paid, .. } => Some(Self::DoubleSpend),
            _ => None,
        }
    }
}

/// An entry of the timeline that a node has yet to carry out.
pub(crate) struct Order {
    pub at: Duration,
    /// The description of the entry's fault.
    pub fault: String,
    /// How many more times the node has to do the task, such as mining a block.
    pub remaining: u32,
}

/// A node's death, or an entry of the timeline that hasn't taken place.
pub(crate) struct Deviation {
    pub at: Duration,
    pub text: String,
}

impl Deviation {
    /// Describes a fault that hasn't taken place, with the reason.
    pub(crate) fn skipped(at: Duration, fault: &str, reason: &str) -> Self {
        Self { at, text: format!("\"{fault}\" didn't happen, because {reason}") }
    }
}

/// Deviations of one kind. Only the earliest is kept, because it's the likely cause of the others.
#[derive(Default)]
struct Deviations {
    first: Option<Deviation>,
    count: u64,
}

impl Deviations {
    fn add(&mut self, deviation: Deviation) {
        self.count += 1;
        if self.first.as_ref().is_none_or(|first| deviation.at < first.at) {
            self.first = Some(deviation);
        }
    }

    /// Describes the first deviation, and counts the others with this noun.
    fn summary(&self, singular: &str, several: &str) -> Option<Deviation> {
        let Deviation { at, text } = self.first.as_ref()?;
        let text = match self.count - 1 {
            0 => text.clone(),
            more => format!("{text}; likewise {}", plural(more, singular, several)),
        };
        Some(Deviation { at: *at, text })
    }
}

#[derive(Default)]
pub(crate) struct PlanCheck {
    deaths: Deviations,
    skipped: Deviations,
    /// The entries that haven't taken place through no fault of the run: it was too short for them,
    /// or the user has changed it.
    pending: Deviations,
    /// The open orders by node and task, oldest first.
    tasks: BTreeMap<(u32, Task), VecDeque<Order>>,
    /// The nodes that have reported an attack, and not yet its end.
    attackers: BTreeSet<u32>,
    has_user_changes: bool,
    is_finished: bool,
}

impl PlanCheck {
    pub(super) fn on_death(&mut self, death: Deviation) {
        self.deaths.add(death);
    }

    /// Records that an entry of the timeline won't take place.
    pub(crate) fn on_skipped(&mut self, entry: Deviation) {
        // Any change can void an entry: a stopped miner, for example, keeps a height from coming.
        if self.has_user_changes {
            self.pending.add(entry);
        } else {
            self.skipped.add(entry);
        }
    }

    /// Records that an entry of the timeline might have taken place in a longer run.
    pub(crate) fn on_pending(&mut self, entry: Deviation) {
        self.pending.add(entry);
    }

    pub(crate) const fn on_user_change(&mut self) {
        self.has_user_changes = true;
    }

    /// Records that a node was told to carry out a task.
    pub(crate) fn await_task(&mut self, node: u32, task: Task, order: Order) {
        self.tasks.entry((node, task)).or_default().push_back(order);
    }

    /// Returns the number of payments that the timeline has ordered, and that their nodes have yet
    /// to make.
    pub(super) fn owed_payments(&self) -> u64 {
        let payments = self.tasks.iter().filter(|((_, task), _)| matches!(task, Task::Pay { .. }));
        payments.map(|(_, orders)| orders.len() as u64).sum()
    }

    pub(super) fn awaits_tasks(&self) -> bool {
        !self.tasks.is_empty()
    }

    pub(super) fn on_event(&mut self, &NodeEvent { node, ref event, .. }: &NodeEvent) {
        match event {
            Event::Stopped => self.on_node_down(node),
            Event::Misbehaving { behavior: Some(_) } => {
                self.attackers.insert(node);
            }
            Event::Misbehaving { behavior: None } => self.on_attack_ended(node),
            _ if let Some(task) = Task::done_in(event) => self.on_done(node, task),
            _ => {}
        }
    }

    /// Gives up on a node's double spend if it has ended before its payment.
    fn on_attack_ended(&mut self, node: u32) {
        if !self.attackers.remove(&node) {
            return;
        }
        let orders = self.tasks.remove(&(node, Task::DoubleSpend)).unwrap_or_default();
        for Order { at, fault, .. } in orders {
            self.on_skipped(Deviation::skipped(at, &fault, "the attacker couldn't pay its victim"));
        }
    }

    fn on_done(&mut self, node: u32, task: Task) {
        let key = (node, task);
        let Some(orders) = self.tasks.get_mut(&key) else { return };
        if let Some(oldest) = orders.front_mut() {
            oldest.remaining -= 1;
        }
        orders.pop_front_if(|oldest| oldest.remaining == 0);
        if orders.is_empty() {
            self.tasks.remove(&key);
        }
    }

    /// Gives up on the tasks of a node, which has forgotten them by the time it restarts.
    pub(super) fn on_node_down(&mut self, node: u32) {
        self.attackers.remove(&node);
        let lost: Vec<_> = self.tasks.extract_if(.., |(owner, _), _| *owner == node).collect();
        for Order { at, fault, .. } in lost.into_iter().flat_map(|(_, orders)| orders) {
            self.on_skipped(Deviation::skipped(at, &fault, "the node went down first"));
        }
    }

    /// Ends the run, in which open tasks are only pending if they `are_excused`.
    pub(crate) fn finish(&mut self, are_excused: bool) {
        self.is_finished = true;
        for Order { at, fault, .. } in std::mem::take(&mut self.tasks).into_values().flatten() {
            let entry = Deviation::skipped(at, &fault, "the node hadn't done it by the end");
            if are_excused {
                self.on_pending(entry);
            } else {
                self.on_skipped(entry);
            }
        }
    }

    /// Describes the entries of the timeline that haven't taken place, but don't fail the run.
    pub(crate) fn pending_entries(&self) -> Option<String> {
        Some(self.pending.summary("more entry", "more entries")?.text)
    }

    /// Returns how the finished run has departed from its plan, each with the line that its
    /// expectations gain. A run that has gone as planned gains none.
    pub(super) fn failures(&self) -> Vec<(RunFailure, ExpectationLine)> {
        if !self.is_finished {
            return Vec::new();
        }

        let deaths = self
            .deaths
            .summary("more node", "more nodes")
            .map(|deaths| failure(deaths, FailureKind::Death, "a node has died", NO_DEATHS));
        let skipped = self.skipped.summary("more entry", "more entries").map(|entries| {
            let promise = "the timeline takes place";
            failure(entries, FailureKind::SkippedFault, "a planned fault didn't happen", promise)
        });
        deaths.into_iter().chain(skipped).collect()
    }
}

fn failure(
    Deviation { at, text }: Deviation,
    kind: FailureKind,
    title: &str,
    promise: &str,
) -> (RunFailure, ExpectationLine) {
    let line = ExpectationLine::new(promise, Verdict::Missed, text.clone());
    (RunFailure::new(at, kind, title.to_owned(), text), line)
}
