//! The state of a run while it lasts. One thread folds what happens into it; the dashboard and the
//! RPC server read it.

use rumormill_node::proto::{Event, EventSink, NodeEvent, Time};
use rumormill_node::util::lock;
use rumormill_scenario::measure::{LoadMeter, SpeedMeter};
use rumormill_scenario::run::{clock_lead, system_time};
use rumormill_scenario::state::control::{Host, HostReport};
use rumormill_scenario::state::model::{LogLevel, Snapshot};
use rumormill_scenario::state::{EventFold, EventQueue, Incident, Record, RunEvent, RunInfo};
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
pub(crate) const SNAPSHOT_INTERVAL: Duration = Duration::from_millis(250);
/// How long the events of a run in virtual time are batched before they are processed. Such a run
/// may produce many.
const VIRTUAL_BATCH: Duration = Duration::from_millis(20);
/// The maximum number of events that can be queued for a subscriber.
const SUBSCRIBER_EVENTS: usize = 8_192;
/// The size below which a change of the system clock is ignored. Time services make such
/// corrections in small steps.
const SMALL_CORRECTION: Duration = Duration::from_secs(1);
/// The capacity of the event queue of a run in virtual time: several times the events that a
/// simulation at full speed produces in one time slice.
const VIRTUAL_CAPACITY: usize = 1 << 18;

/// The clock of a run: either the system clock, or a virtual time that a runner or a replay sets.
#[derive(Clone, Default)]
pub struct RunClock {
    /// The time that a runner or a replay has set, in microseconds since the Unix epoch; `None`:
    /// the system's clock.
    virtual_time: Option<Arc<AtomicU64>>,
    /// The largest lag of the run behind its clock since this field was last read, in microseconds.
    lag: Arc<AtomicU64>,
}

impl RunClock {
    /// Creates a clock that moves only with [`Self::set`]. A cluster on sockets has one too, which
    /// its runner keeps at real time.
    pub(crate) fn starting_at(start: Time) -> Self {
        Self { virtual_time: Some(Arc::new(AtomicU64::new(start.0))), lag: Arc::default() }
    }

    pub fn now(&self) -> Time {
        self.virtual_time
            .as_ref()
            .map_or_else(system_time, |time| Time(time.load(Ordering::Acquire)))
    }

    /// Returns how far real time is ahead of the system clock, because the system clock was set
    /// back. Small corrections do not count.
    pub(crate) fn lead(&self) -> Duration {
        let lead = if self.virtual_time.is_some() { Duration::ZERO } else { clock_lead() };
        if lead < SMALL_CORRECTION { Duration::ZERO } else { lead }
    }

    /// Sets the virtual time, and records that the run is `lag` behind its clock.
    pub(crate) fn set(&self, now: Time, lag: Duration) {
        if let Some(time) = &self.virtual_time {
            time.store(now.0, Ordering::Release);
        }
        self.lag.fetch_max(u64::try_from(lag.as_micros()).unwrap_or(u64::MAX), Ordering::AcqRel);
    }

    /// Returns the longest lag since the previous call, and resets it.
    fn take_lag(&self) -> Duration {
        Duration::from_micros(self.lag.swap(0, Ordering::AcqRel))
    }

    /// Creates an event queue that is large enough for a run on this clock.
    pub(crate) fn queue(&self) -> Arc<EventQueue> {
        if self.virtual_time.is_some() {
            EventQueue::with_capacity(VIRTUAL_CAPACITY)
        } else {
            EventQueue::new()
        }
    }
}

/// An event in the JSON form that a recording has, as it is broadcast to subscribers.
#[derive(Clone, Debug)]
pub(crate) struct EventLine {
    /// The index of the node that the event is about, or `None` if it concerns the whole run.
    pub node: Option<u32>,
    /// The name of the node event or run event. It is empty for the recording's header.
    pub name: &'static str,
    pub json: Arc<RawValue>,
}

/// A callback that changes the log level, or returns why the level is invalid.
pub type SetLevel = Box<dyn Fn(&str) -> Result<(), String> + Send + Sync>;

/// The latest snapshot, for the thread that draws it.
pub(crate) type RunSlot = Arc<Mutex<Arc<Snapshot>>>;

/// The state that the events so far have been folded into.
struct Folded {
    fold: EventFold,
    /// The cached snapshot and the time it was taken. The next event clears it.
    snapshot: Option<(Instant, Arc<Snapshot>)>,
    /// The latest snapshot, until the next event that may add or remove a node.
    roster: Option<Arc<Snapshot>>,
}

/// The live state of a run. It folds events into snapshots on its own thread, and broadcasts them
/// to subscribers.
pub struct LiveRun {
    run: RunInfo,
    clock: RunClock,
    queue: Arc<EventQueue>,
    state: Mutex<Folded>,
    subscribers: broadcast::Sender<EventLine>,
    /// The slot in which snapshots are published for the dashboard, set if there is one.
    drawn: OnceLock<RunSlot>,
    /// The indices of the nodes that join a cluster later in the run. Events alone can't tell them
    /// from the nodes that are about to start.
    late_nodes: OnceLock<BTreeSet<u32>>,
    /// The data directory of the node or the cluster, if it has one.
    directory: OnceLock<PathBuf>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

impl LiveRun {
    /// Creates the live state of a run, and starts the thread that keeps it up to date until
    /// [`LiveRun::close`].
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
            roster: None,
        };
        let live = Arc::new(Self {
            run,
            queue,
            clock,
            state: Mutex::new(state),
            subscribers: broadcast::Sender::new(SUBSCRIBER_EVENTS),
            drawn: OnceLock::new(),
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

    /// Returns whether this node joins the cluster later, rather than at the start of the run.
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

    /// Returns a sink through which nodes feed their events into this run.
    pub fn sink(&self) -> EventSink {
        self.queue.sink()
    }

    /// Queues a run event: a change that no node's event reports.
    pub(crate) fn control(&self, at: Time, control: RunEvent) {
        self.queue.control(at, control);
    }

    /// Declares which kind of host runs the nodes. Call it before the first snapshot is drawn.
    pub(crate) fn declare(&self, host: Host) {
        self.process().fold.state.report(HostReport::Identity(host));
    }

    /// Passes a report from the host to the dashboard, if there is one, ordered after all events so
    /// far.
    pub(crate) fn report(&self, report: HostReport) {
        if self.drawn.get().is_some() {
            self.process().fold.state.report(report);
        }
    }

    /// Tells the dashboard of `watch` about the clusters that it can't reach.
    #[cfg(feature = "rpc")]
    pub(crate) fn set_unreachable(&self, sentences: Vec<String>) {
        self.process().fold.state.report(HostReport::Unreachable(sentences));
    }

    /// Adds a warning to the log lines.
    pub(crate) fn warn(&self, target: &str, text: String) {
        let level = LogLevel::Warn;
        let target = target.to_owned();
        self.control(self.clock.now(), RunEvent::Log { level, node: None, target, text });
    }

    /// Blocks while the event queue is more than a quarter full, so that virtual time doesn't run
    /// ahead of event processing.
    pub(crate) fn wait_for_room(&self, cancelled: &AtomicBool) {
        self.queue.wait_for_room(4, cancelled);
    }

    /// Starts publishing snapshots, with the title of `run`, for the dashboard, and
    /// returns their slot.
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

    /// The loop of the run's thread: folds events as they arrive, and publishes a snapshot about
    /// every [`SNAPSHOT_INTERVAL`] if there is a dashboard.
    fn follow(&self) {
        let mut load = LoadMeter::default();
        let mut speed = SpeedMeter::default();
        let mut published_at = Instant::now();
        let mut published_run_time = self.clock.now();
        let mut lag = Duration::ZERO;

        loop {
            // Check for the end before draining the queue, so that no event from before the end is
            // missed.
            let is_last = self.queue.is_closed();
            let slot = self.drawn.get();
            let timeout = if slot.is_some() { SNAPSHOT_INTERVAL } else { Duration::MAX };
            let has_events = self.queue.wait(timeout);
            // Let events accumulate only if there are no subscribers, which should get each one at
            // once.
            if has_events && self.subscribers.receiver_count() == 0 && !is_last {
                lag = lag.max(self.wait_for_batch());
            }

            let mut folded = self.process();
            let interval = published_at.elapsed();
            let is_due = is_last || interval + VIRTUAL_BATCH >= SNAPSHOT_INTERVAL;
            if is_due && let Some(slot) = slot {
                let now = self.clock.now();
                let state = &mut folded.fold.state;
                let run_time = now.since(published_run_time);
                state.base.clock.measured_percent =
                    speed.add_at(state.base.clock.live_speed(), interval, run_time);
                state.base.load = load.read(std::mem::take(&mut lag));

                let latest = state.run_snapshot(now);
                *lock(slot) = latest;
                published_at = Instant::now();
                published_run_time = now;
            }
            drop(folded);

            if is_last {
                return;
            }
        }
    }

    /// Waits for more events to accumulate, and returns how far the run lags behind its clock.
    fn wait_for_batch(&self) -> Duration {
        if self.clock.virtual_time.is_some() {
            self.queue.wait_for_batch(VIRTUAL_BATCH);
            return self.clock.take_lag();
        }

        // A run in real time has no clock to measure against, so estimate the lag from how late
        // this thread wakes up.
        let started = Instant::now();
        self.queue.wait_for_batch(SNAPSHOT_INTERVAL);
        started.elapsed().saturating_sub(SNAPSHOT_INTERVAL)
    }

    /// Folds all queued events into the state, broadcasts them to subscribers, and returns the
    /// locked state.
    fn process(&self) -> MutexGuard<'_, Folded> {
        let mut state = lock(&self.state);
        let Folded { fold, snapshot, roster } = &mut *state;
        fold.catch_up(self.clock.now(), |line| {
            *snapshot = None;
            if matches!(
                line,
                Record::Control { .. }
                    | Record::Event(NodeEvent { event: Event::Started { .. }, .. })
            ) {
                *roster = None;
            }
            if self.subscribers.receiver_count() > 0 && !line.has_frames() {
                // Sending fails if the last subscriber has just left, which is harmless.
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

    /// Subscribes to the run's events. Returns a recording's header and the lines that describe the
    /// current state, and a receiver for all later lines.
    pub(crate) fn subscribe(&self) -> (Vec<EventLine>, broadcast::Receiver<EventLine>) {
        self.subscribe_with(false)
    }

    /// Subscribes to the run's events like [`Self::subscribe`]. With `with_history`, the initial
    /// lines of a single node's run end with its history.
    pub(crate) fn subscribe_with(
        &self,
        with_history: bool,
    ) -> (Vec<EventLine>, broadcast::Receiver<EventLine>) {
        // Hold the lock until the receiver exists, so that no event falls between the two.
        let mut state = self.process();
        let header = EventLine { node: None, name: "", json: self.run.to_json().into() };
        let mut lines = vec![header];
        lines.extend(state.fold.current().map(|line| self.event_line(line)));

        let at = self.clock.now();
        if with_history && let Some(history) = state.fold.state.history(at) {
            let json = Record::history_json(self.run.start, at, &history);
            lines.push(EventLine { node: Some(0), name: "history", json: json.into() });
        }
        (lines, self.subscribers.subscribe())
    }

    /// Broadcasts all queued events, and returns whether there are any subscribers.
    pub(crate) fn flush(&self) -> bool {
        drop(self.process());
        self.subscribers.receiver_count() > 0
    }

    pub(crate) const fn info(&self) -> &RunInfo {
        &self.run
    }

    /// Returns how far real time is ahead of the system clock. See [`RunClock::lead`].
    pub(crate) fn clock_lead(&self) -> Duration {
        self.clock.lead()
    }

    /// Returns the incidents in the journal of a single node.
    pub(crate) fn journal(&self) -> Vec<Incident> {
        self.process().fold.state.journal(0).to_vec()
    }

    /// Returns a snapshot of the run's current state. It is reused until the next event, for up to
    /// [`SNAPSHOT_INTERVAL`].
    pub fn snapshot(&self) -> Arc<Snapshot> {
        let mut state = self.process();
        if let Some((taken_at, snapshot)) = &state.snapshot
            && taken_at.elapsed() < SNAPSHOT_INTERVAL
        {
            return Arc::clone(snapshot);
        }

        let snapshot = state.fold.state.snapshot(self.clock.now());
        state.snapshot = Some((Instant::now(), Arc::clone(&snapshot)));
        state.roster = Some(Arc::clone(&snapshot));
        snapshot
    }

    /// Returns a snapshot that has the run's current nodes, but may be outdated in all else. While
    /// the nodes are busy, that is much cheaper than [`Self::snapshot`].
    #[cfg(feature = "rpc")]
    pub(crate) fn roster(&self) -> Arc<Snapshot> {
        let roster = self.process().roster.clone();
        roster.unwrap_or_else(|| self.snapshot())
    }

    /// Processes the last events and stops the run's thread. Returns the last snapshot that the
    /// dashboard has shown, if there is one.
    pub(crate) fn close(&self) -> Option<Arc<Snapshot>> {
        self.queue.close();
        if let Some(thread) = lock(&self.thread).take() {
            // Joining fails only if the thread has panicked.
            let _ = thread.join();
        }
        self.drawn.get().map(|slot| Arc::clone(&lock(slot)))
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
