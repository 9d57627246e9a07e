//! The loop of a run: advance, apply faults, sample, judge, present.
//!
//! Time advances from one [`Stop`] to the next. These are the moments at which something is
//! scheduled, and regular *ticks*. Both go by the time of the run, and the real clock only decides
//! how long to wait. In a simulation, the same plan and seed therefore give the same history at any
//! speed, paused or not, observed or not. The user's actions are the only other input.

use super::audience::Audience;
use super::backend::NodeAction;
use super::cluster::Cluster;
use super::commands::{CommandRequest, Controls};
use super::failures::Failures;
use super::faults::FaultScheduler;
use super::judge::Judge;
use super::pace::end_of_microsecond;
use super::presenter::Presenter;
use super::sampler::{self, Interval, Sampler};
use super::saved_network::{NetworkSaver, SavedNetwork};
use super::saved_run::SavedRun;
use super::scenario::{RunResult, Scenario};
use super::story::Poll;
use crate::measure::{ExpectationChecker, Outcome};
use crate::preset::Preset;
use crate::state::RunEvent;
use crate::state::control::{Host, HostReport};
use rumormill_node::proto::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::time::Duration;
use web_time::Instant;

/// How long a simulation runs before commands are read: too short to be noticed as a delay.
pub(super) const SIMULATION_SLICE: Duration = Duration::from_millis(20);
/// How long an idle run waits for commands at a time.
const IDLE_WAIT: Duration = Duration::from_millis(50);
/// Interval between steps of a simulation that runs at a given speed: shorter than a frame of the
/// dashboard.
const PACE_INTERVAL: Duration = Duration::from_millis(5);
/// The interval, in run time, between the ticks at which a run takes measurements, checks its
/// expectations and updates what it shows.
const TICK: Duration = Duration::from_millis(250);

/// A callback that saves a run as a preset, under the name that the user has chosen, if any. That
/// name is safe to use for a file. Either result is a message for the user.
pub type SavePreset = Box<dyn Fn(&SavedRun, Option<&str>) -> Result<String, String>>;

/// A run in progress, which takes commands. [`Scenario::into_runner`] creates one.
pub struct ScenarioRunner<'a> {
    pub(super) cluster: Cluster<'a>,
    ticks: Interval,
    sampler: Sampler,
    pub(super) judge: Judge,
    pub(super) presenter: Presenter,
    pub(super) controls: Controls,
    /// Saves the run's nodes and links whenever they change, if a later run is to continue this
    /// one.
    network_saver: Option<NetworkSaver>,
}

/// A point in run time that the nodes have reached, at which the runner applies faults, takes
/// measurements, checks the expectations and updates what it shows.
#[derive(Clone, Copy)]
struct Stop {
    now: Duration,
    /// Whether a fault, a note, a deadline or the end of the run is due at this point.
    is_scheduled: bool,
    /// Which entries of the story a scheduled stop looks at.
    poll: Poll,
    is_tick: bool,
}

/// The result of advancing the run's time for one turn: the tick or scheduled time that was
/// reached, if any, and how long to wait.
struct Progress {
    stop: Option<Stop>,
    /// The real time until the next turn.
    wait: Duration,
}

impl<'a> ScenarioRunner<'a> {
    pub(super) fn of(
        Scenario { backend, plan, settings, mut sinks, listener, save }: Scenario<'a>,
    ) -> Self {
        let has_sinks = !sinks.is_empty();
        let failures = Failures::new(&plan, backend.start_time());
        sinks.extend(failures.sink());

        let mut cluster = Cluster::new(backend, &plan, sinks);
        cluster.filter_unread_events(settings.readers, has_sinks);

        let host = Host {
            has_proof_of_work: cluster.faults.mines_on_request(),
            ..Host::cluster(cluster.backend.kind(), settings.readonly)
        };
        Self {
            ticks: Interval::new(TICK),
            sampler: Sampler::new(&plan, &settings, &cluster),
            judge: Judge::new(&plan, &settings),
            presenter: Presenter::new(Audience::new(listener, failures), &settings, &cluster),
            controls: Controls::new(host, save),
            network_saver: None,
            cluster,
        }
    }

    /// Puts the run in free play, where nobody has asked for a verdict, so the dashboard shows the
    /// expectations only if the user wrote them. Call it before the run starts.
    pub fn play_freely(&mut self, preset: &Preset) {
        if preset.has_built_in_expectations() {
            self.presenter.hides_expectations = true;
            self.presenter
                .audience
                .listener
                .report(HostReport::HiddenExpectations(preset.expectations.len()));
        }
    }

    /// Continues with the network of an `earlier` run, and calls `store` whenever it changes. Call
    /// it before the run starts.
    pub fn keep_network(
        &mut self,
        earlier: Option<SavedNetwork>,
        store: impl FnMut(&SavedNetwork) -> Result<(), String> + 'static,
    ) {
        self.network_saver =
            Some(NetworkSaver::resume(&mut self.cluster, earlier, Box::new(store)));
    }

    /// Runs and takes commands until `shutdown` is set or the run ends by itself. The nodes still
    /// run afterwards.
    pub fn serve(
        mut self,
        commands: &Receiver<impl Into<CommandRequest>>,
        shutdown: &AtomicBool,
    ) -> RunResult {
        self.start();
        while !shutdown.load(Ordering::Acquire) {
            self.handle_queued(commands);

            let Some(wait) = self.turn() else { break };
            if !wait.is_zero() {
                self.await_command(commands, wait);
            }
        }
        self.into_result()
    }

    /// Runs and takes commands until `shutdown` is set or the run ends, like [`Self::serve`], but
    /// returns the result as a tuple.
    pub fn run(
        self,
        commands: &Receiver<impl Into<CommandRequest>>,
        shutdown: &AtomicBool,
    ) -> (Outcome, ExpectationChecker, FaultScheduler) {
        let RunResult { outcome, checker, faults } = self.serve(commands, shutdown);
        (outcome, checker, faults)
    }

    /// Carries out the queued commands for one slice of real time, so that busy programs can't keep
    /// the run from going on.
    fn handle_queued(&mut self, commands: &Receiver<impl Into<CommandRequest>>) {
        let start = Instant::now();
        while let Ok(command) = commands.try_recv() {
            let request = command.into();
            let is_from_program = request.is_from_program();
            self.handle_command(request);

            if is_from_program && start.elapsed() >= SIMULATION_SLICE {
                return;
            }
        }
    }

    fn await_command(&mut self, commands: &Receiver<impl Into<CommandRequest>>, wait: Duration) {
        let start = Instant::now();
        match commands.recv_timeout(wait) {
            Ok(command) => return self.handle_command(command.into()),
            Err(RecvTimeoutError::Timeout) => {}
            // No more commands can come, but time still passes.
            Err(RecvTimeoutError::Disconnected) => std::thread::sleep(wait),
        }

        if !self.cluster.is_simulation() {
            // The time by which this thread woke late is reported as lag, which shows an overloaded
            // machine.
            self.presenter.pace.lag = start.elapsed().saturating_sub(wait);
        }
    }

    /// Starts the nodes. A program that can't block calls this, [`Self::turn`] and
    /// [`Self::into_result`] instead of [`Self::serve`].
    pub fn start(&mut self) {
        if self.presenter.audience.follows_state() {
            self.presenter.conversations.prepare_stage(&self.cluster);
        }
        self.presenter.audience.listener.report(HostReport::Identity(self.controls.host));
        self.cluster.faults.start();
        self.apply_scheduled();
        self.presenter.audience.publish_changes(&self.cluster);

        // The first block is mined at once, so that users see one soon. A simulation is for
        // measuring, so there every block takes its time.
        if !self.cluster.is_simulation()
            && let Some(node) = self.cluster.first_miner
        {
            // The result is ignored, because only starting a node can fail.
            let _ = self.cluster.backend.control(node, NodeAction::Command(Command::MineBlock));
        }

        // The memory is read once at the start, because a simulation may be over before the first
        // regular reading.
        self.sampler.read_memory(&mut self.cluster);
        self.presenter.pace.restart(Instant::now(), self.cluster.elapsed());
        self.presenter.show_all(&mut self.cluster, &self.judge);
    }

    /// Advances the run by one short slice. Returns how long to wait before the next turn, or
    /// `None` if the run is over.
    pub fn turn(&mut self) -> Option<Duration> {
        let Progress { stop, wait } = self.advance();
        if let Some(stop) = stop {
            self.act(stop);
        }
        self.end_turn();
        (!self.judge.is_over()).then_some(wait)
    }

    fn act(&mut self, stop: Stop) {
        self.follow_plan(stop);
        self.play_manual_entries(stop.now);
        self.judge(stop);
        self.present(stop);
    }

    /// Does what the preset has for a stop, apart from its manual entries and its verdict.
    fn follow_plan(&mut self, stop: Stop) {
        // A node that has just died must be noticed before a fault restarts it, or the run ends.
        self.notice_crashes();
        self.apply_faults(stop);
        self.sample(stop);
        if stop.is_tick {
            self.tell_story(stop.now, Poll::All);
        }
    }

    /// Processes everything that is left of a simulation's current microsecond, so that the state
    /// of the run follows from its time. A slice or a single step can end in the middle of one.
    pub(super) fn finish_moment(&mut self) {
        if !self.cluster.is_simulation() {
            return self.cluster.process_events();
        }

        let start = self.cluster.elapsed();
        loop {
            self.cluster.run_until(start, &|_| true);
            let next = self.next_planned().map_or(self.ticks.next, |at| at.min(self.ticks.next));
            if next > end_of_microsecond(start) {
                return;
            }

            let stop = self.stop_at(next);
            self.follow_plan(stop);
        }
    }

    /// Advances the run's time to the next tick or scheduled event, or as far as the clock, the
    /// run's speed and one slice of real time allow.
    fn advance(&mut self) -> Progress {
        self.cluster.backend.serve_clients();
        if self.presenter.is_idle() {
            return Progress { stop: None, wait: IDLE_WAIT };
        }

        let start = self.cluster.elapsed();
        let next = self.next_due().map_or(self.ticks.next, |at| at.min(self.ticks.next)).max(start);

        if !self.cluster.is_simulation() {
            if !self.cluster.run_until(next, &|_| true) {
                return Progress { stop: None, wait: (next - start).min(IDLE_WAIT) };
            }
            return Progress { stop: Some(self.stop_at(next)), wait: Duration::ZERO };
        }

        let until = self
            .presenter
            .target(Instant::now(), start)
            .map_or(next, |target| target.clamp(start, next));
        if !self.simulate_slice(until) {
            return Progress { stop: None, wait: Duration::ZERO };
        }
        Progress {
            stop: Some(self.stop_at(until)),
            wait: if until < next { PACE_INTERVAL } else { Duration::ZERO },
        }
    }

    /// Simulates toward `until` for one slice of real time. Returns whether it got there, before
    /// the slice was over or a failure interrupted it.
    fn simulate_slice(&mut self, until: Duration) -> bool {
        let start = Instant::now();
        let known_failures =
            self.presenter.pauses_at_failures.then(|| self.cluster.checker.failure_count());
        let is_reached = self.cluster.run_until(until, &|checker| {
            start.elapsed() < SIMULATION_SLICE
                && known_failures.is_none_or(|known| known == checker.failure_count())
        });

        self.presenter.audience.listener.wait_until_caught_up();
        is_reached
    }

    /// Returns the next run time at which the fault scheduler acts, a `when` entry is due or the
    /// warm-up is over. Only these times and the ticks shape the course of a run.
    fn next_change(&self) -> Option<Duration> {
        let Cluster { faults, story, checker, .. } = &self.cluster;
        earliest([faults.next_due(), story.next_entry_due(), checker.measure_from()])
    }

    /// Returns the next run time for which the preset has a change, a scene or a step.
    fn next_planned(&self) -> Option<Duration> {
        let Cluster { story, checker, .. } = &self.cluster;
        earliest([self.next_change(), story.next_scene_due(), checker.next_step_due()])
    }

    /// Returns the next run time at which anything but a tick or a node's event is due.
    fn next_due(&self) -> Option<Duration> {
        earliest([self.next_planned(), self.next_manual(), self.judge.next_due()])
    }

    fn stop_at(&mut self, reached: Duration) -> Stop {
        // The clock of a simulation has whole microseconds, so it can be just short of the time
        // that was reached.
        let now = self.cluster.elapsed().max(reached);
        let scheduled = earliest([self.next_planned(), self.judge.next_due()]);
        let has_change = self.next_change().is_some_and(|at| at <= now);

        self.skip_absences();
        self.cluster.checker.advance(now);
        Stop {
            now,
            is_scheduled: scheduled.is_some_and(|at| at <= now),
            poll: if has_change { Poll::All } else { Poll::Scenes },
            is_tick: self.ticks.fire(now),
        }
    }

    fn apply_faults(&mut self, Stop { now, is_scheduled, poll, is_tick }: Stop) {
        if is_tick && self.cluster.faults.follow_up(now) {
            self.apply_scheduled();
        }
        if !is_scheduled {
            return;
        }

        // Deadlines are closed first, because one at this moment is about the time before its
        // faults.
        self.sampler.refresh(&mut self.cluster, now);
        self.cluster.checker.close_deadlines(now);

        self.cluster.faults.advance(now);
        self.apply_scheduled();
        self.tell_story(now, poll);
    }

    fn sample(&mut self, Stop { now, is_tick, .. }: Stop) {
        if !is_tick {
            return;
        }

        self.sampler.sample(&mut self.cluster, now);
        if self.cluster.regroup(now) {
            self.presenter.audience.publish_faults(&mut self.cluster);
        }
        self.store_network();
    }

    fn judge(&mut self, Stop { now, is_tick, .. }: Stop) {
        // The user's last actions can be at the very end of a saved run, behind a note.
        if self.next_manual().is_some_and(|at| at <= now) {
            return;
        }
        if self.judge.is_waived() && self.judge.next_due().is_some_and(|end| end <= now) {
            // A saved run ends in the state in which it was saved.
            self.finish_moment();
        }

        let was_settling = self.judge.is_settling();
        let is_at_end = self.judge.reach_end(&self.cluster, now);
        // Events arrive in portions that depend on the speed. So that a seed always ends at the
        // same time, a failure waits for a tick.
        let has_failed = is_tick && self.judge.has_new_failure(&self.cluster.checker);

        if is_at_end || has_failed {
            if was_settling && self.judge.may_end() {
                // The story's last note may be waiting for this very agreement.
                self.tell_story(now, Poll::All);
            }
            self.sampler.complete(&mut self.cluster, now);
            self.judge.decide(&mut self.cluster, now);
            self.presenter.show_verdict(&mut self.cluster, &self.judge);
        }
        if self.judge.is_settling() != was_settling && !self.judge.is_over() {
            self.settle(!was_settling);
        }
    }

    fn present(&mut self, Stop { now, is_tick, .. }: Stop) {
        if is_tick {
            self.presenter.show_tick(&mut self.cluster, &self.judge, now);
        }
        self.presenter.pause_at_goal(&self.cluster, now);
    }

    /// Reports failures, crashes and progress at the end of each turn of the run loop. This can't
    /// wait for the next tick or scheduled event, which may never come in a paused run.
    fn end_turn(&mut self) {
        if self.presenter.pauses_at_failures {
            self.presenter.show_failures(&self.cluster, &self.judge);
        }
        self.notice_crashes();
        self.collect_answers();
        self.presenter.audience.publish_changes(&self.cluster);
        self.sampler.read_memory_if_due(&mut self.cluster);
        self.presenter.show_turn(&mut self.cluster, &self.judge);
    }

    /// Processes the next event of a paused simulation, or what is scheduled before it.
    pub(super) fn step(&mut self) {
        if self.presenter.release_scenes(&mut self.cluster) {
            return;
        }

        // Ticks don't count as steps, so those before the next event are passed first.
        while earliest([self.next_due(), self.cluster.backend.next()])
            .is_some_and(|next| self.ticks.next < next)
            && self.cluster.run_until(self.ticks.next, &|_| true)
        {
            let stop = self.stop_at(self.ticks.next);
            self.act(stop);
        }

        // Then comes whichever is earlier: something scheduled, or the next event of a node.
        if let Some(at) = self.next_due()
            && self.cluster.backend.next().is_none_or(|event| at < event)
            && self.cluster.run_until(at, &|_| true)
        {
            let stop = self.stop_at(at);
            self.act(stop);
        } else {
            self.cluster.backend.step();
        }

        self.cluster.process_events();
        self.presenter.show_failures(&self.cluster, &self.judge);
    }

    /// Lets a simulation run as fast as it can up to a moment, and pauses it exactly there, and
    /// nowhere before.
    pub fn skip_to(&mut self, moment: Duration) {
        self.presenter.skip_to(&mut self.cluster, moment);
    }

    /// Returns whether the run is still fast-forwarding to the moment given to [`Self::skip_to`].
    pub fn is_skipping(&self) -> bool {
        self.presenter.is_skipping()
    }

    /// Returns the run's outcome, once the expectations have been evaluated.
    pub fn outcome(&self) -> Option<&Outcome> {
        self.judge.outcome()
    }

    /// Ends the run where it is, and returns its result. The nodes still run afterwards.
    pub(crate) fn into_result(mut self) -> RunResult {
        self.store_network();
        let Self { mut cluster, mut sampler, judge, mut presenter, .. } = self;
        cluster.process_events();
        presenter.show_failures(&cluster, &judge);

        let now = cluster.elapsed();
        let outcome = match judge.valid_outcome(&cluster.checker) {
            Some(outcome) => outcome.clone(),
            None => {
                sampler.complete(&mut cluster, now);
                judge.outcome_so_far(&cluster)
            }
        };
        if !cluster.is_simulation() {
            sampler::await_traffic(&mut cluster);
        }

        let Cluster { mut checker, faults, story, .. } = cluster;
        let Failures { announced, sequence, .. } = presenter.audience.failures;
        checker.set_failures(announced, sequence);
        checker.set_departure(story.final_departure(now));
        checker.set_story(story.scenes);
        checker.set_faults(faults.history().to_vec());
        RunResult { outcome, faults, checker }
    }

    pub(super) fn store_network(&mut self) {
        if let Some(network_saver) = &mut self.network_saver {
            network_saver.update(&self.cluster, &self.presenter.audience);
        }
    }

    pub(super) fn publish(&self, control: RunEvent) {
        self.presenter.audience.publish(self.cluster.now(), control);
    }
}

fn earliest<const N: usize>(times: [Option<Duration>; N]) -> Option<Duration> {
    times.into_iter().flatten().min()
}
