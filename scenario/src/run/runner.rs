//! The scenario runner: connects a backend with the fault scheduler, the expectation checker and those who follow the run.
//!
//! The real clock only decides how long to wait. In a simulation, the same plan and seed therefore give the same history at any
//! speed, paused or not, observed or not, unless faults are injected manually.

use super::backend::{Action, Backend, BackendHandle, NodeAction};
use super::commands::CommandRequest;
use super::conversations::Conversations;
use super::failures::Failures;
use super::faults::FaultScheduler;
use super::listener::RunListener;
use super::pace::Pace;
use super::presenting::Presentation;
use super::saved_network::Keeper;
use super::settings::{Readers, RunSettings};
use super::story::{RunView, Story};
use super::user_changes::UserChanges;
use crate::measure::{ExpectationChecker, Outcome, resident_memory};
use crate::preset::{EngineKind, Plan, TimelineEntry, What};
use crate::state::{RunEvent, tee};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Command, Counters, Event, EventSink, NodeEvent, Time};
use rumormill_node::store::Batch;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;
use web_time::Instant;

/// How long a simulation runs before commands are read: too short to be noticed as a delay.
pub(super) const SIMULATION_SLICE: Duration = Duration::from_millis(20);
/// How long an idle run waits for commands at a time.
const IDLE_WAIT: Duration = Duration::from_millis(50);
/// Interval between steps of a simulation that runs at a given speed: shorter than a frame of the dashboard.
const PACE_INTERVAL: Duration = Duration::from_millis(5);
/// Interval between reports of the expectations, in time of the run, so that recordings of one seed are equal.
const REPORT_INTERVAL: Duration = Duration::from_millis(250);
/// Intervals between readings of the nodes' counters, in time of the run.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
const STATISTICS_INTERVAL: Duration = Duration::from_secs(10);
/// How long the end of a run waits for the counters of nodes on sockets.
const FINAL_READING_TIMEOUT: Duration = Duration::from_secs(1);
/// Least number of points in the charts of a long run, and most lines with the statistics of a node.
const CHART_SAMPLES: u32 = 200;
/// Most lines with statistics in the log of a simulation, unless it has more nodes. More would bury all other lines.
const STATISTICS_LINES: u32 = 2_000;
/// Real time between progress messages without a dashboard.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// Real time between readings of the process's memory.
const MEMORY_INTERVAL: Duration = Duration::from_millis(500);

/// Something that is done at intervals of the run.
struct Repeated {
    interval: Duration,
    next: Duration,
}

impl Repeated {
    fn new(interval: Duration) -> Self {
        Self { interval, next: interval }
    }

    /// Whether it is due. It is then due again after the interval.
    fn is_due(&mut self, now: Duration) -> bool {
        let is_due = self.next <= now;
        if is_due {
            self.next = now + self.interval;
        }
        is_due
    }
}

/// Saves the manual changes as a preset. Returns a message for the user.
pub type SavePreset = Box<dyn Fn(&[TimelineEntry]) -> String>;

pub struct ScenarioRunner<'a> {
    pub(super) backend: BackendHandle<'a>,
    pub(super) faults: FaultScheduler,
    pub(super) story: Story,
    pub(super) presentation: Presentation,
    pub(super) checker: ExpectationChecker,
    pub(super) min_height: u64,
    pub(super) first_miner: Option<u32>,
    pub(super) settings: RunSettings,
    pub(super) pace: Pace,
    /// See [`Self::skip_to`].
    goal: Option<Duration>,
    events: Receiver<NodeEvent>,
    pub(super) listener: Arc<dyn RunListener>,
    pub(super) save: SavePreset,
    pub(super) user_changes: UserChanges,
    /// `None` unless a later run continues this one.
    pub(super) keeper: Option<Keeper>,
    /// The chains of all nodes at the moments that the user saved.
    pub(super) snapshots: Vec<Vec<Option<Batch>>>,
    /// When the expectations are evaluated. Moves while the nodes do not agree.
    pub(super) end: Option<Duration>,
    /// When the run began to wait for the nodes to agree.
    pub(super) grace_start: Option<Duration>,
    pub(super) outcome: Option<Outcome>,
    /// Whether the user has changed the run, which therefore gets no verdict.
    pub(super) is_play: bool,
    /// The number of failures of protocols that `outcome` has.
    pub(super) judged_failures: usize,
    pub(super) failures: Failures,
    pub(super) conversations: Conversations,
    next_report: Duration,
    /// When [`Counters::Traffic`] and [`Counters::Statistics`] are read.
    traffic: Option<Repeated>,
    statistics: Option<Repeated>,
    /// Which readings of the traffic become points of the charts.
    samples: Repeated,
    /// Number of nodes, running or not.
    pub(super) count: u32,
    /// Whether an expectation depends on traffic.
    counts_traffic: bool,
    /// Whether a report or an expectation needs the memory.
    measures_memory: bool,
    last_progress: Instant,
    last_memory: Instant,
    /// Whether nodes have connected that were not linked at the last report.
    has_new_links: bool,
}

impl<'a> ScenarioRunner<'a> {
    /// Expects a backend on which no node runs yet. Its events also go to `sinks`.
    pub fn new(
        backend: &'a mut dyn Backend,
        plan: &Plan,
        settings: RunSettings,
        sinks: Vec<EventSink>,
        listener: Arc<dyn RunListener>,
        save: SavePreset,
    ) -> Self {
        Self::with_backend(BackendHandle::Borrowed(backend), plan, settings, sinks, listener, save)
    }

    pub(super) fn with_backend(
        mut backend: BackendHandle<'a>,
        plan: &Plan,
        settings: RunSettings,
        mut sinks: Vec<EventSink>,
        listener: Arc<dyn RunListener>,
        save: SavePreset,
    ) -> Self {
        let checker = ExpectationChecker::new(plan, backend.start_time());
        let Readers { observers, lines, charts } = settings.readers;
        let reads_all = observers || !(lines || sinks.is_empty());
        if !reads_all && let Some(tallies) = checker.tallies() {
            backend.set_event_filter(Arc::new(move |event| !tallies.count(event)));
        }
        let failures = Failures::new(plan, backend.start_time());
        sinks.extend(failures.sink());
        let (sender, events) = channel();
        // The runner may be gone before the last node.
        sinks.push(Arc::new(move |event| drop(sender.send(event))));
        backend.set_events(tee(sinks));
        let now = Instant::now();
        // Real time passes slowly enough to read them always.
        let is_continuous = observers || plan.counts_traffic() || backend.kind() == EngineKind::Sockets;
        let chart_interval = settings.duration.unwrap_or_default() / CHART_SAMPLES;
        let samples = if is_continuous { TRAFFIC_INTERVAL } else { TRAFFIC_INTERVAL.max(chart_interval) };
        let story = Story::new(plan);
        let traffic = if is_continuous || story.needs_readings() { Some(TRAFFIC_INTERVAL) } else { charts.then_some(samples) };
        let can_be_sparse = !observers && backend.kind() == EngineKind::Simulation;
        let sparse = settings.duration.unwrap_or_default() / (STATISTICS_LINES / plan.count.max(1)).clamp(1, CHART_SAMPLES);
        let statistics = if can_be_sparse { STATISTICS_INTERVAL.max(sparse) } else { STATISTICS_INTERVAL };
        let statistics = (observers || lines).then_some(statistics);
        let expects_memory = plan.expectations.iter().any(|expectation| expectation.what == What::Memory);
        Self {
            measures_memory: settings.reports_memory || expects_memory,
            faults: FaultScheduler::new(plan),
            story,
            presentation: Presentation::default(),
            checker,
            min_height: u64::from(plan.mines),
            first_miner: plan.first_miner,
            pace: Pace::new(settings.speed, now),
            goal: None,
            end: settings.duration,
            grace_start: None,
            backend,
            settings,
            events,
            listener,
            save,
            user_changes: UserChanges::new(plan),
            keeper: None,
            snapshots: Vec::new(),
            outcome: None,
            is_play: false,
            judged_failures: 0,
            failures,
            conversations: Conversations::default(),
            next_report: REPORT_INTERVAL,
            traffic: traffic.map(Repeated::new),
            statistics: statistics.map(Repeated::new),
            samples: Repeated::new(samples),
            count: plan.count,
            counts_traffic: plan.counts_traffic(),
            last_progress: now,
            last_memory: now,
            has_new_links: false,
        }
    }

    /// Runs until `shutdown` is set or the run ends by itself. The nodes still run afterwards.
    pub fn run(
        mut self,
        commands: &Receiver<impl Into<CommandRequest>>,
        shutdown: &AtomicBool,
    ) -> (Outcome, ExpectationChecker, FaultScheduler) {
        self.start();
        while !shutdown.load(Ordering::Acquire) {
            while let Ok(command) = commands.try_recv() {
                self.handle_command(command.into());
            }
            let Some(wait) = self.turn() else { break };
            if wait.is_zero() {
                continue;
            }
            let wait_start = Instant::now();
            match commands.recv_timeout(wait) {
                Ok(command) => {
                    self.handle_command(command.into());
                    continue;
                }
                Err(RecvTimeoutError::Timeout) => {}
                // No more commands can come, but time still passes.
                Err(RecvTimeoutError::Disconnected) => std::thread::sleep(wait),
            }
            if self.backend.kind() == EngineKind::Sockets {
                // An overloaded machine wakes this thread late.
                self.pace.lag = wait_start.elapsed().saturating_sub(wait);
            }
        }
        self.finish()
    }

    /// Starts the nodes. For programs that cannot block, [`ScenarioRunner::turn`] and [`ScenarioRunner::finish`] replace
    /// [`ScenarioRunner::run`] afterwards.
    pub fn start(&mut self) {
        self.prepare_conversations();
        self.faults.start();
        self.apply_scheduled();
        // Users should see a block soon. In a simulation, which measures, all blocks take their time.
        if self.backend.kind() == EngineKind::Sockets
            && let Some(node) = self.first_miner
        {
            // Only a start can fail.
            let _ = self.backend.control(node, NodeAction::Command(Command::MineBlock));
        }
        // A simulation may be over before the first interval of real time.
        self.measure_memory();
        self.pace.set(self.settings.speed, false, Instant::now(), self.backend.elapsed());
        self.publish_all();
    }

    /// Lets time pass for a moment. Returns how long to wait for the next one; `None` if the run is over.
    pub fn turn(&mut self) -> Option<Duration> {
        self.backend.serve_clients();
        let wait = if self.pace.is_paused && self.goal.is_none() { IDLE_WAIT } else { self.advance() };
        if self.stops_at_failures() {
            self.announce_failures();
        }
        self.update_observers();
        (self.outcome.is_none() || !self.is_over()).then_some(wait)
    }

    /// Lets a simulation run as fast as it can up to a moment, and pauses it exactly there, and nowhere before.
    pub fn skip_to(&mut self, moment: Duration) {
        // A payment can be due within a microsecond, and a note with it. The clock shows both at the start of that microsecond.
        const REST_OF_TICK: Duration = Duration::from_nanos(999);
        self.goal = Some(moment.saturating_add(REST_OF_TICK));
        self.release_scenes();
    }

    /// Whether the moment of [`Self::skip_to`] is still ahead.
    pub fn is_skipping(&self) -> bool {
        self.goal.is_some()
    }

    /// The faults that the user has injected so far.
    pub fn manual_faults(&self) -> &[TimelineEntry] {
        self.faults.manual_faults()
    }

    /// The result, once the expectations have been evaluated.
    pub fn outcome(&self) -> Option<&Outcome> {
        self.outcome.as_ref()
    }

    /// The result of the run, with what the expectations and faults know. The nodes still run afterwards.
    pub fn finish(mut self) -> (Outcome, ExpectationChecker, FaultScheduler) {
        self.store_network();
        self.process_events();
        self.announce_failures();
        let outcome = self.outcome.take().filter(|_| !self.is_play && !self.has_unjudged_failure()).unwrap_or_else(|| {
            self.read_last(self.backend.elapsed());
            self.create_outcome(false)
        });
        if self.backend.kind() == EngineKind::Sockets {
            self.await_traffic();
        }
        self.checker.set_failures(self.failures.announced, self.failures.sequence);
        self.checker.set_departure(self.story.final_departure(self.backend.elapsed()));
        self.checker.set_story(self.story.scenes);
        self.checker.set_faults(self.faults.history().to_vec());
        (outcome, self.checker, self.faults)
    }

    /// Lets time pass until something is due, or for as long as the clock, the pace and one slice allow. Returns how long to wait.
    fn advance(&mut self) -> Duration {
        let (now, start) = (Instant::now(), self.backend.elapsed());
        let is_simulation = self.backend.kind() == EngineKind::Simulation;
        let due = self.next_due();
        let next = due.map_or(self.next_report, |due| due.min(self.next_report)).max(start);
        let mut until = next;
        if is_simulation && (self.goal.is_some() || !self.presentation.is_hurrying) {
            until = self.goal.or_else(|| self.pace.target(now, start)).map_or(next, |target| target.clamp(start, next));
        }
        let known_failures = self.stops_at_failures().then(|| self.checker.failure_count());
        let Self { backend, events, checker, faults, story, user_changes, has_new_links, .. } = self;
        let is_reached = backend.run_until(until, &mut || {
            *has_new_links |= process_events(events, checker, faults, story, user_changes);
            now.elapsed() < SIMULATION_SLICE && known_failures.is_none_or(|known| known == checker.failure_count())
        });
        self.process_events();
        if is_simulation {
            self.listener.wait_until_caught_up();
        }
        // The slice can end with the last event. What is due must follow in the same turn, because the run may be paused after it.
        let is_reached = is_reached || (self.backend.elapsed() >= until && self.backend.next().is_none_or(|next| next > until));
        if !is_reached {
            return if is_simulation { Duration::ZERO } else { (until - start).min(IDLE_WAIT) };
        }
        // The clock of a simulation has whole microseconds.
        let elapsed = self.backend.elapsed().max(until);
        self.skip_absences();
        self.checker.advance(elapsed);
        if due.is_some_and(|due| due <= elapsed) {
            self.on_due(elapsed);
        }
        if self.next_report <= elapsed {
            self.report(elapsed);
        }
        if self.goal.take_if(|goal| *goal <= elapsed).is_some() {
            self.set_pace(self.pace.speed, true);
        }
        if until < next { PACE_INTERVAL } else { Duration::ZERO }
    }

    /// Reports the expectations, and the links that have come up since the last report.
    fn report(&mut self, now: Duration) {
        self.next_report = now + REPORT_INTERVAL;
        if self.traffic.as_mut().is_some_and(|traffic| traffic.is_due(now)) {
            self.read(Counters::Traffic);
            self.story.on_reading(view(&self.checker, &self.faults, now));
            if self.samples.is_due(now) {
                self.checker.sample(now);
            }
        }
        if self.statistics.as_mut().is_some_and(|statistics| statistics.is_due(now)) {
            self.read(Counters::Statistics);
        }
        if std::mem::take(&mut self.has_new_links) {
            self.checker.set_groups(now, self.faults.groups());
            self.publish_faults();
        }
        self.store_network();
        self.tell_story(now);
        if self.listener.follows_expectations()
            && let Some(text) = self.story.new_headline(view(&self.checker, &self.faults, now))
        {
            self.listener.control(self.now(), RunEvent::Headline { text });
        }
        self.publish_stage(now);
        self.announce_failures();
        self.end_on_failure(now);
        self.publish_expectations();
    }

    /// Completes totals and charts.
    pub(super) fn read_last(&mut self, now: Duration) {
        self.read(Counters::Traffic);
        self.checker.sample(now);
    }

    /// Waits for the final traffic counters, which nodes on sockets report asynchronously. Other events are dropped: the run has ended.
    fn await_traffic(&mut self) {
        let running = self.checker.facts().running_tips().map(|(node, ..)| node);
        let mut awaited: BTreeSet<_> = running.filter(|node| self.faults.is_responsive(*node)).collect();
        awaited.iter().for_each(|node| self.backend.read(*node, Counters::Traffic));
        let deadline = Instant::now() + FINAL_READING_TIMEOUT;
        while !awaited.is_empty()
            && let Some(wait) = deadline.checked_duration_since(Instant::now())
            && let Ok(event) = self.events.recv_timeout(wait)
        {
            if let Event::TrafficStats { .. } = event.event {
                awaited.remove(&event.node);
                self.checker.on_event(&event);
            }
        }
    }

    /// Has all nodes report counters.
    fn read(&mut self, counters: Counters) {
        (0..self.count).for_each(|node| self.backend.read(node, counters));
        self.process_events();
    }

    /// When the fault scheduler acts, the story goes on, or the run ends.
    fn next_due(&self) -> Option<Duration> {
        let end = self.end.filter(|_| self.outcome.is_none());
        [self.faults.next_due(), self.story.next_due(), self.checker.measure_from(), end].into_iter().flatten().min()
    }

    /// Acts at a time of [`Self::next_due`], after everything before it has happened.
    fn on_due(&mut self, elapsed: Duration) {
        // A note and the figure beside it would otherwise be from different readings.
        let is_on_stage = self.story.staging.is_some() && self.traffic.as_ref().is_some_and(|traffic| traffic.next <= elapsed);
        if self.counts_traffic || is_on_stage || self.checker.measure_from().is_some_and(|from| from <= elapsed) {
            self.read(Counters::Traffic);
        }
        self.checker.close_deadlines(elapsed);
        self.faults.advance(elapsed);
        self.apply_scheduled();
        self.tell_story(elapsed);
        if let Some(end) = self.end.filter(|end| self.outcome.is_none() && elapsed >= *end) {
            self.on_end(end, elapsed);
        }
    }

    /// Performs and reports what the fault scheduler has begun or ended by itself.
    pub(super) fn apply_scheduled(&mut self) {
        // A fault comes before its effects, and is listed also if it has none.
        let messages = std::mem::take(&mut self.faults.messages);
        for message in &messages {
            self.log_fault(message);
        }
        self.apply_actions();
        if let Some(latest) = messages.last() {
            self.listener.control(self.now(), RunEvent::Notice { text: latest.clone() });
            self.publish_faults();
        }
    }

    /// Processes the next event of a paused simulation, or what the fault scheduler does before it.
    pub(super) fn step(&mut self) {
        if self.release_scenes() {
            return;
        }

        // Nothing happens before the next event.
        let proceed = &mut || true;
        let next = [self.next_due(), self.backend.next()].into_iter().flatten().min();
        while next.is_some_and(|next| self.next_report < next) && self.backend.run_until(self.next_report, proceed) {
            self.checker.advance(self.next_report);
            self.report(self.next_report);
        }
        match (self.next_due(), self.backend.next()) {
            (Some(due), next) if next.is_none_or(|next| due < next) => {
                if self.backend.run_until(due, proceed) {
                    self.on_due(due);
                }
            }
            _ => {
                self.backend.step();
            }
        }
        self.process_events();
        self.announce_failures();
        // When the run is resumed, it continues from here.
        self.pace.set(self.pace.speed, true, Instant::now(), self.backend.elapsed());
    }

    /// Has the backend perform the fault scheduler's actions.
    fn apply_actions(&mut self) {
        let actions = std::mem::take(&mut self.faults.actions);
        // Earlier events belong to the time before the actions.
        self.process_events();
        let now = self.now();
        for action in &actions {
            if let Action::Control(node, NodeAction::Kill) = action {
                // Nobody can read them later.
                self.backend.read(*node, Counters::Traffic);
            }
        }
        let changes_network = actions.iter().any(Action::changes_network);
        for action in actions {
            if let Action::Control(node, NodeAction::Start) = action {
                self.prepare_capture(node);
            }
            let result = self.backend.apply(&action);
            match action {
                Action::Control(node, NodeAction::Start) => {
                    self.checker.expect_node(node);
                    if let Err(reason) = result {
                        self.tell(now, RunEvent::Down { node, reason });
                    }
                }
                Action::Control(node, NodeAction::Kill) => {
                    self.process_events();
                    self.checker.on_node_down(self.backend.elapsed(), node);
                    self.tell(now, RunEvent::Down { node, reason: self.faults.kill_reason(node) });
                }
                Action::AddNode => {
                    self.count += 1;
                    self.checker.add_node();
                }
                Action::Removed(node) => self.listener.control(now, RunEvent::Removed { node }),
                Action::Transfer(payment) => self.checker.on_transfer_due(self.faults.is_running(payment.from)),
                Action::Control(node, NodeAction::Command(Command::Publish { .. })) => {
                    self.checker.on_message_due(self.faults.is_running(node));
                }
                Action::Control(node, NodeAction::Pause(paused)) => {
                    self.listener.control(now, RunEvent::Paused { node, paused });
                }
                _ => {}
            }
        }
        self.process_events();
        if changes_network {
            self.checker.set_groups(self.backend.elapsed(), self.faults.groups());
            self.store_network();
        }
    }

    /// Changes the active faults at the user's command.
    pub(super) fn change_faults(
        &mut self,
        change: impl FnOnce(&mut FaultScheduler) -> Result<String, String>,
    ) -> Result<String, String> {
        let result = change(&mut self.faults);
        result.iter().for_each(|message| self.log_fault(message));
        self.apply_actions();
        let message = result?;
        self.publish_faults();
        Ok(message)
    }

    fn process_events(&mut self) {
        self.has_new_links |=
            process_events(&self.events, &mut self.checker, &mut self.faults, &mut self.story, &mut self.user_changes);
    }

    fn update_observers(&mut self) {
        for (node, reason) in self.backend.take_failed() {
            self.process_events();
            self.checker.on_node_down(self.backend.elapsed(), node);
            // The other nodes' agreement does not make up for the missing one.
            self.checker.expect_node(node);
            self.tell(self.now(), RunEvent::Down { node, reason });
        }
        self.publish_chosen_conversation();
        self.listener.set_time(self.now(), self.pace.lag);
        let now = Instant::now();
        if now.duration_since(self.last_memory) >= MEMORY_INTERVAL {
            self.last_memory = now;
            self.measure_memory();
        }
        if now.duration_since(self.last_progress) >= PROGRESS_INTERVAL {
            self.last_progress = now;
            self.listener.progress(&self.create_outcome(false), self.settings.duration);
        }
    }

    /// Measures the memory of this process and of all that run nodes.
    pub(super) fn measure_memory(&mut self) {
        if self.measures_memory
            && let Some(memory) = resident_memory("self")
        {
            self.checker.set_memory(memory.saturating_add(self.backend.memory()));
        }
    }

    pub(super) fn now(&self) -> Time {
        self.backend.start_time() + self.backend.elapsed()
    }
}

pub(super) fn view<'a>(checker: &'a ExpectationChecker, faults: &'a FaultScheduler, elapsed: Duration) -> RunView<'a> {
    RunView {
        facts: checker.facts(),
        names: &faults.names,
        now: checker.facts().start + elapsed,
        elapsed,
        has_scripted_faults: faults.has_scripted_faults(),
        faults_so_far: faults.history().len(),
    }
}

/// Returns whether nodes have connected that were not linked before.
fn process_events(
    events: &Receiver<NodeEvent>,
    checker: &mut ExpectationChecker,
    faults: &mut FaultScheduler,
    story: &mut Story,
    user_changes: &mut UserChanges,
) -> bool {
    let mut has_new_links = false;
    while let Ok(event) = events.try_recv() {
        checker.on_event(&event);
        story.on_event(&event, view(checker, faults, event.at.since(checker.facts().start)));
        user_changes.on_event(&event, |account| checker.facts().index(&NodeId(account.0)) == Some(event.node));
        if let Event::NewPeer { peer, .. } = &event.event
            && let Some(peer) = checker.facts().index(peer)
        {
            has_new_links |= faults.add_link(event.node, peer);
        }
    }
    has_new_links
}
