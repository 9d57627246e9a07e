//! The traffic of a preset as actions, each at its time.

use crate::preset::traffic::{payments, publications};
use crate::preset::{Plan, TrafficRate};
use crate::run::backend::{BackendAction, NodeAction};
use rumormill_node::proto::Command;
use std::iter::Peekable;
use std::time::Duration;

/// The topic under which the messages of a preset's traffic are published.
const TOPIC: &str = "traffic";
/// The kind of the messages that a preset's traffic publishes.
const KIND: &str = "message";

/// The rate of automatic payments, per second, when the user turns them on in a preset that has
/// none.
const REQUESTED_PAYMENTS: f64 = 1.0;

/// A stream of generated traffic of one kind, as actions that each have the time since the one
/// before.
struct Flow {
    actions: Peekable<Box<dyn Iterator<Item = (Duration, BackendAction)>>>,
    /// When the next action of the stream is due, or `None` while the traffic is paused.
    next: Option<Duration>,
}

impl Flow {
    fn new(actions: impl Iterator<Item = (Duration, BackendAction)> + 'static) -> Self {
        Self { actions: (Box::new(actions) as Box<dyn Iterator<Item = _>>).peekable(), next: None }
    }

    /// Schedules the stream's next action for the time `last` plus that action's delay.
    fn schedule(&mut self, last: Duration) {
        self.next = self.actions.peek().map(|(gap, _)| last.saturating_add(*gap));
    }
}

pub(super) struct Traffic {
    payments: Flow,
    messages: Flow,
    /// Whether automatic payments are on, unless a change that is in force overrides this.
    pub pays_by_default: bool,
}

impl Traffic {
    pub(super) fn new(plan: &Plan) -> Self {
        let pays_by_default = plan.traffic.transactions_per_second > 0.0;
        let transactions_per_second =
            if pays_by_default { plan.traffic.transactions_per_second } else { REQUESTED_PAYMENTS };
        let rate = TrafficRate { transactions_per_second, ..plan.traffic.clone() };

        let payments = payments(plan.seed, plan.count, &rate)
            .map(|payment| (payment.gap, BackendAction::Transfer(payment)));
        let messages = publications(plan.seed, plan.count, &rate).map(|message| {
            let publish = Command::Publish {
                topic: TOPIC.to_owned(),
                kind: KIND.to_owned(),
                data: message.data,
            };
            (message.gap, BackendAction::Control(message.from, NodeAction::Command(publish)))
        });

        let mut traffic =
            Self { payments: Flow::new(payments), messages: Flow::new(messages), pays_by_default };
        traffic.resume(Duration::ZERO, pays_by_default);
        traffic
    }

    const fn flows(&mut self) -> [&mut Flow; 2] {
        [&mut self.payments, &mut self.messages]
    }

    /// Returns whether the traffic generator can make payments, which needs at least two nodes.
    pub(super) fn has_payments(&mut self) -> bool {
        self.payments.actions.peek().is_some()
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        [self.payments.next, self.messages.next].into_iter().flatten().min()
    }

    /// Takes the next generated payment and the next generated message, each only if it is due.
    pub(super) fn take_due(&mut self, now: Duration) -> impl Iterator<Item = BackendAction> {
        self.flows().into_iter().filter_map(move |flow| {
            let due = flow.next.filter(|due| *due <= now)?;
            let (_, action) = flow.actions.next()?;
            flow.schedule(due);
            Some(action)
        })
    }

    pub(super) fn skip_to(&mut self, now: Duration) {
        for flow in self.flows() {
            if flow.next.is_some_and(|due| due < now) {
                flow.schedule(now);
            }
        }
    }

    pub(super) fn pause(&mut self) {
        for flow in self.flows() {
            flow.next = None;
        }
    }

    pub(super) fn resume(&mut self, now: Duration, with_payments: bool) {
        for flow in self.flows() {
            if flow.next.is_none() {
                flow.schedule(now);
            }
        }
        if !with_payments {
            self.payments.next = None;
        }
    }
}
