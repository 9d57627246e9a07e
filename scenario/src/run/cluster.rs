//! The nodes of a run, together with everything that has to see each of their events.

use super::backend::BackendHandle;
use super::faults::FaultScheduler;
use super::generated_payments::GeneratedPayments;
use super::settings::Readers;
use super::story::{RunView, Story};
use crate::measure::ExpectationChecker;
use crate::preset::{EngineKind, Plan};
use crate::state::tee;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_node::proto::{Counters, Event, EventSink, NodeEvent, Time};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

pub(super) struct Cluster<'a> {
    pub backend: BackendHandle<'a>,
    pub faults: FaultScheduler,
    pub checker: ExpectationChecker,
    pub story: Story,
    pub generated: GeneratedPayments,
    /// Number of nodes, running or not.
    pub count: u32,
    pub first_miner: Option<u32>,
    events: Receiver<NodeEvent>,
    /// Whether nodes that weren't linked have connected since the last [`Self::regroup`].
    has_new_links: bool,
    /// The number of faults that the checker knows of.
    counted_faults: usize,
}

impl<'a> Cluster<'a> {
    /// Creates the cluster for a plan on this backend, and has the nodes' events go to `sinks` as
    /// well as to the cluster.
    pub(super) fn new(
        mut backend: BackendHandle<'a>,
        plan: &Plan,
        mut sinks: Vec<EventSink>,
    ) -> Self {
        let (sender, events) = channel();
        // A failed send is ignored, because the runner may be gone before the last node.
        sinks.push(Arc::new(move |event| drop(sender.send(event))));
        backend.set_events(tee(sinks));

        Self {
            faults: FaultScheduler::new(plan),
            checker: ExpectationChecker::new(plan, backend.start_time()),
            story: Story::new(plan),
            generated: GeneratedPayments::default(),
            count: plan.count,
            first_miner: plan.first_miner,
            backend,
            events,
            has_new_links: false,
            counted_faults: 0,
        }
    }

    /// Makes the nodes' threads count the most frequent events instead of sending them, unless some
    /// consumer may read them. Printed log lines omit those events, so they don't need them.
    pub(super) fn filter_unread_events(&mut self, readers: Readers, has_sinks: bool) {
        let reads_all = readers.observers || (has_sinks && !readers.lines);
        if !reads_all && let Some(tallies) = self.checker.tallies() {
            self.backend.set_event_filter(Arc::new(move |event| !tallies.count(event)));
        }
    }

    pub(super) fn is_simulation(&self) -> bool {
        self.backend.kind() == EngineKind::Simulation
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.backend.elapsed()
    }

    pub(super) fn now(&self) -> Time {
        self.backend.start_time() + self.backend.elapsed()
    }

    /// Lets time pass for as long as `proceed` allows. Returns whether everything up to `until` has
    /// happened.
    pub(super) fn run_until(
        &mut self,
        until: Duration,
        proceed: &dyn Fn(&ExpectationChecker) -> bool,
    ) -> bool {
        let Self { backend, events, checker, faults, story, generated, has_new_links, .. } = self;
        let is_reached = backend.run_until(until, &mut || {
            *has_new_links |= process_events(events, checker, faults, story, generated);
            proceed(checker)
        });
        self.process_events();

        // A backend that was stopped right after its last event counts as having arrived. What is
        // due must follow in the same turn, because the run may be paused then.
        is_reached
            || (self.elapsed() >= until && self.backend.next().is_none_or(|next| next > until))
    }

    pub(super) fn process_events(&mut self) {
        let Self { events, checker, faults, story, generated, has_new_links, .. } = self;
        *has_new_links |= process_events(events, checker, faults, story, generated);
    }

    /// Waits up to `timeout` for the next event of a node, and returns it without processing it.
    pub(super) fn await_event(&self, timeout: Duration) -> Option<NodeEvent> {
        self.events.recv_timeout(timeout).ok()
    }

    /// Has all nodes report these counters, and processes the resulting events.
    pub(super) fn read(&mut self, counters: Counters) {
        for node in 0..self.count {
            self.backend.read(node, counters);
        }
        self.process_events();
    }

    /// Tells the expectation checker which nodes can reach each other, if any new links have formed
    /// since the last call. Returns whether any have.
    pub(super) fn regroup(&mut self, now: Duration) -> bool {
        let has_new_links = std::mem::take(&mut self.has_new_links);
        if has_new_links {
            self.checker.set_groups(now, self.faults.groups());
        }
        has_new_links
    }

    /// Tells the expectation checker of the faults that have begun since the last call.
    pub(super) fn count_faults(&mut self) {
        let total = self.faults.history().len();
        let known = std::mem::replace(&mut self.counted_faults, total);
        if total > known {
            self.checker.on_faults(total - known);
        }
    }

    /// Returns the story, together with the view of the run that it needs at this run time.
    pub(super) fn story_at(&mut self, elapsed: Duration) -> (&mut Story, RunView<'_>) {
        (&mut self.story, view(&self.checker, &self.faults, elapsed))
    }
}

fn view<'a>(
    checker: &'a ExpectationChecker,
    faults: &'a FaultScheduler,
    elapsed: Duration,
) -> RunView<'a> {
    RunView {
        facts: checker.facts(),
        names: &faults.names,
        now: checker.facts().start + elapsed,
        elapsed,
        has_scripted_faults: faults.has_scripted_faults(),
    }
}

/// Passes all pending node events to the checker, the story and the fault scheduler.
/// Returns whether nodes have connected that were not linked before.
fn process_events(
    events: &Receiver<NodeEvent>,
    checker: &mut ExpectationChecker,
    faults: &mut FaultScheduler,
    story: &mut Story,
    generated: &mut GeneratedPayments,
) -> bool {
    let mut has_new_links = false;
    while let Ok(event) = events.try_recv() {
        checker.on_event(&event);
        let at = event.at.since(checker.facts().start);
        story.on_event(&event, view(checker, faults, at));
        let is_own =
            |account: AccountId| checker.facts().index(&NodeId(account.0)) == Some(event.node);
        if let Event::Payment { transfer, is_kept: true, .. } = event.event
            && !is_own(transfer.from)
        {
            faults.manual.omit("the payments of wallets");
        }
        generated.on_event(&event, is_own);
        faults.observe(at, &event, &|id| checker.facts().index(id));
        if let Event::NewPeer { peer, .. } = &event.event
            && let Some(peer) = checker.facts().index(peer)
        {
            has_new_links |= faults.add_link(event.node, peer);
        }
    }
    has_new_links
}
