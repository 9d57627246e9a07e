//! The traffic of a preset as actions, each at its time.

use crate::preset::Plan;
use crate::preset::traffic::{payments, publications};
use crate::run::backend::{Action, NodeAction};
use rumormill_node::proto::Command;
use std::iter::Peekable;
use std::time::Duration;

/// Protocol and name of the published messages.
const TOPIC: &str = "traffic";
const KIND: &str = "message";

/// Actions of one kind, each with the time since the one before it.
struct Flow {
    actions: Peekable<Box<dyn Iterator<Item = (Duration, Action)>>>,
    /// When the next one is due; `None` while the traffic is paused.
    next: Option<Duration>,
}

impl Flow {
    fn new(actions: impl Iterator<Item = (Duration, Action)> + 'static) -> Self {
        let mut flow = Self { actions: (Box::new(actions) as Box<dyn Iterator<Item = _>>).peekable(), next: None };
        flow.schedule(Duration::ZERO);
        flow
    }

    /// The next action follows at its distance from `last`.
    fn schedule(&mut self, last: Duration) {
        self.next = self.actions.peek().map(|(gap, _)| last.saturating_add(*gap));
    }
}

pub(super) struct Traffic(Vec<Flow>);

impl Traffic {
    pub(super) fn new(plan: &Plan) -> Self {
        let payments = payments(plan.seed, plan.count, &plan.traffic).map(|payment| (payment.gap, Action::Transfer(payment)));
        let messages = publications(plan.seed, plan.count, &plan.traffic).map(|message| {
            let publish = Command::Publish { topic: TOPIC.to_owned(), kind: KIND.to_owned(), data: message.data };
            (message.gap, Action::Control(message.from, NodeAction::Command(publish)))
        });
        Self(vec![Flow::new(payments), Flow::new(messages)])
    }

    pub(super) fn next_due(&self) -> Option<Duration> {
        self.0.iter().filter_map(|flow| flow.next).min()
    }

    /// The next action of each kind that is due.
    pub(super) fn take_due(&mut self, now: Duration) -> impl Iterator<Item = Action> {
        self.0.iter_mut().filter_map(move |flow| {
            let due = flow.next.filter(|due| *due <= now)?;
            let (_, action) = flow.actions.next()?;
            flow.schedule(due);
            Some(action)
        })
    }

    pub(super) fn skip_to(&mut self, now: Duration) {
        for flow in &mut self.0 {
            if flow.next.is_some_and(|due| due < now) {
                flow.schedule(now);
            }
        }
    }

    pub(super) fn pause(&mut self) {
        self.0.iter_mut().for_each(|flow| flow.next = None);
    }

    pub(super) fn resume(&mut self, now: Duration) {
        self.0.iter_mut().filter(|flow| flow.next.is_none()).for_each(|flow| flow.schedule(now));
    }
}
