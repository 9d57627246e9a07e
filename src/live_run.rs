//! The state of a run while it lasts. One thread folds what happens into it; the dashboard and the
//! RPC server read it.

use rumormill_node::proto::{EventSink, NodeEvent, Time};
use rumormill_node::util::lock;
use rumormill_scenario::measure::{LoadMeter, SpeedMeter};
use rumormill_scenario::state::diagnosis::Assessment;
use rumormill_scenario::state::model::{
    Abilities, Host, HostReport, LogLevel, RunSnapshot, Snapshot,
};
use rumormill_scenario::state::{EventFold, EventQueue, Incident, Record, RunEvent, RunInfo};
use rumormill_scenario::{clock_lead, system_time};
use serde_json::value::RawValue;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use tokio::sync::broadcast;

/// Interval between the snapshots that a dashboard draws: four a second look live and cost little.
/// Without new events, RPC answers within this time show the same snapshot.
pub const SNAPSHOT_INTERVAL: Duration = Duration::from_millis(250);
/// How long events of a run in virtual time are collected. It may produce many.
const VIRTUAL_BATCH: Duration = Duration::from_millis(20);
/// Events that wait for a subscriber.
const SUBSCRIBER_EVENTS: usize = 8_192;
/// Time services correct less than this in small steps.
const SMALL_CORRECTION: Duration = Duration::from_secs(1);
/// Capacity of the queue of a run in virtual time: several times the events of one slice at full
/// speed.
const VIRTUAL_CAPACITY: usize = 1 << 18;

/// The clock of a run.
#[derive(Clone, Default)]
pub struct RunClock {
    /// The time that a runner or a replay has set, in microseconds since the Unix epoch; `None`:
    /// the system's clock.
    virtual_time: Option<Arc<AtomicU64>>,
    /// How far the run was behind its clock at most since this was last read, in microseconds.
    lag: Arc<AtomicU64>,
}

impl RunClock {
    /// A clock that moves only with [`Self::set`]. A cluster has one on sockets too, where its
    /// runner follows real time.
    pub fn starting_at(start: Time) -> Self {
        Self { virtual_time: Some(Arc::new(AtomicU64::new(start.0))), lag: Arc::default() }
    }

    pub fn now(&self) -> Time {
        self.virtual_time
            .as_ref()
            .map_or_else(system_time, |time| Time(time.load(Ordering::Acquire)))
    }

    /// How far real time is ahead of the system clock, because that was set back. Small corrections
    /// do not count.
    pub fn lead(&self) -> Duration {
        let lead = if self.virtual_time.is_some() { Duration::ZERO } else { clock_lead() };
        if lead < SMALL_CORRECTION { Duration::ZERO } else { lead }
    }

    /// Sets the time of a run that is behind its clock by `lag`.
    pub fn set(&self, now: Time, lag: Duration) {
        self.virtual_time.iter().for_each(|time| time.store(now.0, Ordering::Release));
        self.lag.fetch_max(u64::try_from(lag.as_micros()).unwrap_or(u64::MAX), Ordering::AcqRel);
    }

    /// The longest lag since this was last called.
    fn take_lag(&self) -> Duration {
        Duration::from_micros(self.lag.swap(0, Ordering::AcqRel))
    }

    /// A queue that is large enough for the events of such a run.
    pub fn queue(&self) -> Arc<EventQueue> {
        if self.virtual_time.is_some() {
            EventQueue::with_capacity(VIRTUAL_CAPACITY)
        } else {
            EventQueue::new()
        }
    }
}

/// A line of a recording, for all subscribers.
#[derive(Clone, Debug)]
pub struct EventLine {
    /// `None`: it concerns the whole run.
    pub node: Option<u32>,
    /// The name of the event or control; empty for the header.
    pub name: &'static str,
    pub json: Arc<RawValue>,
}

/// Changes the log level. Returns why a level is invalid.
pub type SetLevel = Box<dyn Fn(&str) -> Result<(), String> + Send + Sync>;

/// A snapshot, and what the diagnosis has concluded from it.
type Assessed = (Arc<Snapshot>, Arc<Assessment>);

/// The latest snapshot, for the thread that draws it.
pub(crate) type RunSlot = Arc<Mutex<RunSnapshot>>;

/// The same without the facts that only a [`RunSnapshot`] has.
pub type SnapshotSlot = Arc<Mutex<Arc<Snapshot>>>;

struct Folded {
    fold: EventFold,
    /// The last snapshot and when it was made, until something happens.
    snapshot: Option<(Instant, Assessed)>,
}

/// Follows a run while it lasts.
pub struct LiveRun {
    run: RunInfo,
    clock: RunClock,
    queue: Arc<EventQueue>,
    state: Mutex<Folded>,
    subscribers: broadcast::Sender<EventLine>,
    /// Set if there is a dashboard.
    drawn: OnceLock<RunSlot>,
    /// Set if another program draws it.
    drawn_elsewhere: OnceLock<SnapshotSlot>,
    /// The nodes that a cluster doesn't start with. Events can't tell them from those that it is
    /// about to start.
    late_nodes: OnceLock<BTreeSet<u32>>,
    /// Where the node or the cluster keeps its data, if it does.
    directory: OnceLock<PathBuf>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl LiveRun {
    /// Starts the thread that follows the run until [`LiveRun::close`].
    pub fn start(
        run: RunInfo,
        clock: RunClock,
        has_subscribers: bool,
    ) -> std::io::Result<Arc<Self>> {
        let queue = clock.queue();
        let fold = EventFold::new(&run, Arc::clone(&queue));
        let state = Folded {
            fold: if has_subscribers { fold.keeping_current() } else { fold },
            snapshot: None,
        };
        let live = Arc::new(Self {
            run,
            queue,
            clock,
            state: Mutex::new(state),
            subscribers: broadcast::Sender::new(SUBSCRIBER_EVENTS),
            drawn: OnceLock::new(),
            drawn_elsewhere: OnceLock::new(),
            late_nodes: OnceLock::new(),
            directory: OnceLock::new(),
            thread: Mutex::default(),
        });
        let follower = Arc::clone(&live);
        let thread =
            thread::Builder::new().name("run state".into()).spawn(move || follower.follow())?;
        *lock(&live.thread) = Some(thread);
        Ok(live)
    }

    pub(crate) fn set_late_nodes(&self, nodes: BTreeSet<u32>) {
        self.late_nodes.get_or_init(|| nodes);
    }

    /// Whether the run has begun without this node.
    #[cfg(feature = "rpc")]
    pub(crate) fn is_late(&self, node: u32) -> bool {
        self.late_nodes.get().is_some_and(|nodes| nodes.contains(&node))
    }

    pub(crate) fn set_directory(&self, directory: &Path) {
        self.directory.get_or_init(|| directory.to_owned());
    }

    #[cfg(feature = "rpc")]
    pub(crate) fn directory(&self) -> Option<PathBuf> {
        self.directory.get().cloned()
    }

    /// See [`RunState::bytes_sent`](rumormill_scenario::state::RunState::bytes_sent).
    pub(crate) fn bytes_sent(&self, node: u32) -> u64 {
        self.process().fold.state.bytes_sent(node)
    }

    pub(crate) fn bytes_received(&self, node: u32) -> u64 {
        self.process().fold.state.bytes_received(node)
    }

    /// A sink for the nodes' events.
    pub fn sink(&self) -> EventSink {
        self.queue.sink()
    }

    /// Adds a change that no event reports.
    pub fn control(&self, at: Time, control: RunEvent) {
        self.queue.control(at, control);
    }

    /// Says what runs the nodes. Call it before the first snapshot is drawn.
    pub(crate) fn declare(&self, host: Host) {
        self.process().fold.state.report(HostReport::Identity(host));
    }

    /// Tells the dashboard something, after all that has happened so far.
    pub(crate) fn report(&self, report: HostReport) {
        if self.drawn.get().is_some() {
            self.process().fold.state.report(report);
        }
    }

    /// Tells the dashboard of `watch` about the clusters that it can't reach.
    #[cfg(feature = "rpc")]
    pub(crate) fn set_unreachable(&self, sentences: Vec<String>) {
        self.process().fold.state.set_unreachable(sentences);
    }

    /// Adds a warning to the log lines.
    pub fn warn(&self, target: &str, text: String) {
        let (level, target) = (LogLevel::Warn, target.to_owned());
        self.control(self.clock.now(), RunEvent::Log { level, node: None, target, text });
    }

    /// Blocks while more than a quarter of the queue is filled, so that virtual time does not get
    /// ahead.
    pub fn wait_for_room(&self, cancelled: &AtomicBool) {
        self.queue.wait_for_room(4, cancelled);
    }

    /// Begins to make snapshots for a dashboard, with the title of `run`. The first one already
    /// shows the start.
    pub fn draw(&self, run: &RunInfo, controls: Abilities, log_level: LogLevel) -> SnapshotSlot {
        self.process().fold.state.base.controls = controls;
        let first = Arc::clone(&lock(&self.draw_run(run, log_level)).snapshot);
        Arc::clone(self.drawn_elsewhere.get_or_init(|| Arc::new(Mutex::new(first))))
    }

    /// The same for our own dashboard.
    pub(crate) fn draw_run(&self, run: &RunInfo, log_level: LogLevel) -> RunSlot {
        self.set_description(run);

        let state = &mut self.process().fold.state;
        state.log_level = log_level;
        let first = state.run_snapshot(self.clock.now());
        Arc::clone(self.drawn.get_or_init(|| Arc::new(Mutex::new(first))))
    }

    /// Gives the snapshots from now on the title and the description of `run`.
    pub(crate) fn set_description(&self, run: &RunInfo) {
        let base = &mut self.process().fold.state.base;
        base.title.clone_from(&run.title);
        base.about.clone_from(&run.about);
    }

    fn follow(&self) {
        let (mut load, mut speed) = (LoadMeter::default(), SpeedMeter::default());
        let (mut drawn, mut drawn_time, mut lag) =
            (Instant::now(), self.clock.now(), Duration::ZERO);
        let is_virtual = self.clock.virtual_time.is_some();
        loop {
            // Read before the queue is drained, so that nothing from before the end is missed.
            let last = self.queue.is_closed();
            let slot = self.drawn.get();
            let has_events =
                self.queue.wait(if slot.is_some() { SNAPSHOT_INTERVAL } else { Duration::MAX });
            if has_events && self.subscribers.receiver_count() == 0 && !last {
                let batch = if is_virtual { VIRTUAL_BATCH } else { SNAPSHOT_INTERVAL };
                let started = Instant::now();
                self.queue.wait_for_batch(batch);
                // A run in real time has no clock to measure against. A late wake-up of this thread
                // shows the same load.
                lag = lag.max(if is_virtual {
                    self.clock.take_lag()
                } else {
                    started.elapsed().saturating_sub(batch)
                });
            }
            let mut state = self.process();
            let interval = drawn.elapsed();
            if let Some(slot) =
                slot.filter(|_| last || interval + VIRTUAL_BATCH >= SNAPSHOT_INTERVAL)
            {
                let now = self.clock.now();
                let state = &mut state.fold.state;
                state.base.clock.measured_percent =
                    speed.add_at(state.base.clock.live_speed(), interval, now.since(drawn_time));
                state.base.load = load.read(std::mem::take(&mut lag));
                let latest = state.run_snapshot(now);
                if let Some(slot) = self.drawn_elsewhere.get() {
                    *lock(slot) = Arc::clone(&latest.snapshot);
                }
                *lock(slot) = latest;
                (drawn, drawn_time) = (Instant::now(), now);
            }
            drop(state);
            if last {
                return;
            }
        }
    }

    /// Processes what has arrived.
    fn process(&self) -> MutexGuard<'_, Folded> {
        let mut state = lock(&self.state);
        let Folded { fold, snapshot } = &mut *state;
        fold.catch_up(self.clock.now(), |line| {
            *snapshot = None;
            if self.subscribers.receiver_count() > 0 && !line.has_frames() {
                // Fails if the last subscriber has just left.
                let _ = self.subscribers.send(self.event_line(line));
            }
        });
        state
    }

    fn event_line(&self, line: &Record) -> EventLine {
        let node = match line {
            Record::Event(NodeEvent { node, .. }) => Some(*node),
            Record::Control { control, .. } => control.node(),
        };
        EventLine { node, name: line.name(), json: line.to_json(self.run.start).into() }
    }

    /// Returns the lines that describe the current state, the header of a recording first, and all
    /// lines that follow.
    pub fn subscribe(&self) -> (Vec<EventLine>, broadcast::Receiver<EventLine>) {
        self.subscribe_with(false)
    }

    /// The same, and if the run is that of a single node and it is `with_history`, its history
    /// between the two.
    pub(crate) fn subscribe_with(
        &self,
        with_history: bool,
    ) -> (Vec<EventLine>, broadcast::Receiver<EventLine>) {
        let mut state = self.process();
        let header = EventLine { node: None, name: "", json: self.run.to_json().into() };
        let mut lines: Vec<_> = std::iter::once(header)
            .chain(state.fold.current().map(|line| self.event_line(line)))
            .collect();
        let at = self.clock.now();
        let history = with_history.then(|| state.fold.state.history(at)).flatten();
        let json = history.map(|history| Record::history_json(self.run.start, at, &history));
        lines.extend(json.map(|json| EventLine {
            node: Some(0),
            name: "history",
            json: json.into(),
        }));
        (lines, self.subscribers.subscribe())
    }

    /// Passes on what has happened so far. Returns whether there are subscribers.
    pub(crate) fn flush(&self) -> bool {
        drop(self.process());
        self.subscribers.receiver_count() > 0
    }

    pub(crate) const fn info(&self) -> &RunInfo {
        &self.run
    }

    /// See [`RunClock::lead`].
    pub(crate) fn clock_lead(&self) -> Duration {
        self.clock.lead()
    }

    /// The journal of a single node.
    pub(crate) fn journal(&self) -> Vec<Incident> {
        self.process().fold.state.journal(0).to_vec()
    }

    /// The current state of the run.
    pub fn snapshot(&self) -> Arc<Snapshot> {
        self.assessed().0
    }

    pub(crate) fn assessed(&self) -> Assessed {
        let mut state = self.process();
        if let Some((_, assessed)) =
            state.snapshot.as_ref().filter(|(at, _)| at.elapsed() < SNAPSHOT_INTERVAL)
        {
            return assessed.clone();
        }
        let snapshot = state.fold.state.snapshot(self.clock.now());
        let assessed = (snapshot, state.fold.state.assessment());
        state.snapshot = Some((Instant::now(), assessed.clone()));
        assessed
    }

    /// Processes the last events. Returns the last state that the dashboard has shown, if there is
    /// one.
    pub fn close(&self) -> Option<Arc<Snapshot>> {
        self.queue.close();
        if let Some(thread) = lock(&self.thread).take() {
            // It fails only after a panic.
            let _ = thread.join();
        }
        self.drawn.get().map(|slot| Arc::clone(&lock(slot).snapshot))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_scenario::state::ConversationReader;

    #[test]
    fn subscribers_never_get_captured_messages() {
        let run = LiveRun::start(RunInfo::default(), RunClock::default(), true).unwrap();
        let (_, mut early) = run.subscribe();
        let captured =
            ConversationReader::new(0, "peer".to_owned()).accept(Ok(Vec::new())).unwrap();
        run.control(Time(0), captured);
        run.control(Time(0), RunEvent::End);

        assert_eq!(run.snapshot().conversations.len(), 1);
        assert_eq!(early.try_recv().unwrap().name, "end");
        assert!(run.subscribe_with(true).0.iter().all(|line| line.name != "captured"));
        run.close();
    }

    #[test]
    fn longest_lag_is_kept_until_it_is_read() {
        let clock = RunClock::default();
        for millis in [20, 700, 30] {
            clock.set(Time(0), Duration::from_millis(millis));
        }
        assert_eq!(clock.take_lag(), Duration::from_millis(700));
        assert_eq!(clock.take_lag(), Duration::ZERO);
    }
}
