//! Runs the nodes in windows of time no longer than the latency of any link. Within a window no
//! node has an effect on another, so each can run alone, on any thread, with the same result.

use super::Simulation;
use super::agenda::Agenda;
use super::host::{Context, Host};
use super::mailbox::Mailbox;
use super::worker::Worker;
use super::world::World;
use crate::proto::Time;
use crate::shared_sort::SharedSort;
use crate::util::lock;
use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Scope};
use std::time::Duration;

/// The number of events per window from which on the simulation uses several threads. With fewer,
/// waking the threads and moving nodes between the caches of their cores costs more than it saves.
const MIN_THREADED: u64 = 200;

/// The number of partitions of nodes for each thread, so that a thread that is done early can take
/// another.
const PARTITIONS: usize = 4;

/// The limit on the length of a simulation window multiplied by the number of nodes. Such a window
/// takes about 20 ms of processor time.
const MAX_WINDOW: Duration = Duration::from_secs(200);

/// An estimate of how busy the simulation's last windows were, which decides whether to use several
/// threads. A block keeps a quiet network busy for only a few windows, so it has to follow quickly.
#[derive(Default)]
pub(super) struct Load {
    /// A moving average of the number of events per window.
    events: u64,
    /// Whether the load is high enough for several threads to pay off.
    is_high: bool,
}

impl Load {
    /// Records the number of events in a window. Returns whether the number of threads should
    /// change.
    fn add(&mut self, events: u64) -> bool {
        self.events = (self.events * 3 + events) / 4;
        // Starting the threads takes time too, so they outlast a short lull.
        let threshold = if self.is_high { MIN_THREADED / 2 } else { MIN_THREADED };
        let is_high = self.events >= threshold;
        std::mem::replace(&mut self.is_high, is_high) != is_high
    }
}

/// A subset of the simulated nodes, which runs on one thread at a time.
struct Partition<'a> {
    index: usize,
    /// When the next event of each node is due. Most nodes have none in a window, and their memory
    /// is not read.
    next: Vec<Time>,
    hosts: Vec<&'a mut Host>,
    mailbox: &'a mut Mailbox,
    /// When the partition's earliest event is due, not counting those that still wait in its
    /// mailbox.
    first: Time,
    /// Number of events in the last window.
    events: u64,
}

impl<'a> Partition<'a> {
    /// Creates the partition `index` of `count`, without any hosts yet.
    fn new(index: usize, count: usize, mailbox: &'a mut Mailbox) -> Self {
        mailbox.set_partitions(count);
        Self { index, next: Vec::new(), hosts: Vec::new(), mailbox, first: Time::MAX, events: 0 }
    }

    /// Processes all events before `end`.
    fn run(&mut self, end: Time, world: &World, worker: &mut Worker) {
        self.receive();
        self.events = 0;
        let cx = &mut Context { now: end, world, worker, mailbox: self.mailbox };
        for (next, host) in self.next.iter_mut().zip(&mut self.hosts) {
            if *next < end {
                self.events += host.run_before(end, cx);
                *next = host.next();
            }
        }
        self.first = self.next.iter().copied().min().unwrap_or(Time::MAX);
    }

    fn receive(&mut self) {
        let count = self.mailbox.received.len();
        for event in self.mailbox.received.iter_mut().flat_map(|events| events.drain(..)) {
            let place = event.to / count;
            if let (Some(next), Some(host)) = (self.next.get_mut(place), self.hosts.get_mut(place))
            {
                *next = event.key.0.min(*next);
                host.receive(event);
            }
        }
    }
}

/// The partitions that no thread has run yet in the current window.
type Waiting<'a> = Mutex<VecDeque<Partition<'a>>>;

/// The channels to a simulation thread: one sends it the end of a window, and the other returns the
/// partitions that it has run.
type Thread<'a> = (Sender<Time>, Receiver<Vec<Partition<'a>>>);

fn spawn<'scope, 'a: 'scope>(
    scope: &'scope Scope<'scope, '_>,
    waiting: &'scope Waiting<'a>,
    world: &'a World,
    worker: &'a mut Worker,
) -> Thread<'a> {
    let (start, ends) = channel();
    let (done, results) = channel();
    scope.spawn(move || {
        for end in ends {
            if done.send(run_waiting(|| lock(waiting).pop_front(), end, world, worker)).is_err() {
                break;
            }
        }
    });
    (start, results)
}

/// Runs the partitions that `take` returns.
fn run_waiting<'a>(
    take: impl FnMut() -> Option<Partition<'a>>,
    end: Time,
    world: &World,
    worker: &mut Worker,
) -> Vec<Partition<'a>> {
    let run = |mut partition: Partition<'a>| {
        partition.run(end, world, worker);
        partition
    };
    std::iter::from_fn(take).map(run).collect()
}

/// Passes what the partitions sent to the others, and returns when the next event is due.
fn exchange(partitions: &mut [Partition<'_>]) -> Time {
    for from in 0..partitions.len() {
        for to in 0..partitions.len() {
            // The buffers that it receives in return are empty.
            let sent = std::mem::take(&mut partitions[from].mailbox.sent[to]);
            partitions[from].mailbox.sent[to] =
                std::mem::replace(&mut partitions[to].mailbox.received[from], sent);
        }
    }
    let first = |partition: &mut Partition<'_>| {
        partition.first.min(std::mem::replace(&mut partition.mailbox.first_sent, Time::MAX))
    };
    partitions.iter_mut().map(first).min().unwrap_or(Time::MAX)
}

impl Simulation {
    /// Runs the simulation up to `end`. Calls `proceed` every few milliseconds, while other threads
    /// continue, and stops early if it returns false. Returns whether the run reached `end`.
    pub fn run_to(&mut self, end: Time, mut proceed: impl FnMut() -> bool) -> bool {
        let window = self
            .world
            .lookahead()
            .min(MAX_WINDOW / u32::try_from(self.len()).unwrap_or(u32::MAX).max(1));
        let mut proceeds = true;
        while proceeds && self.next().is_some_and(|next| next <= end) {
            let threads = self
                .threads
                .unwrap_or(if self.load.is_high { self.cores } else { 1 })
                .clamp(1, self.len().max(1));
            proceeds = match threads {
                1 => self.run_alone(end, window, &mut proceed),
                _ => self.run_threads(end, window, threads, &mut proceed),
            };
        }
        if proceeds {
            self.now = end.max(self.now);
        }
        proceeds
    }

    /// Processes events up to `end` on this thread alone, until the load changes. A node without
    /// events takes no time. Returns false if `proceed` stopped it.
    fn run_alone(
        &mut self,
        end: Time,
        window: Duration,
        proceed: &mut impl FnMut() -> bool,
    ) -> bool {
        let mut proceeds = true;
        while proceeds && self.agenda.first() <= end {
            let window_end = (self.agenda.first() + window).min(end + Duration::from_micros(1));
            let (Some(worker), Some(mailbox)) =
                (self.workers.first_mut(), self.mailboxes.first_mut())
            else {
                return false;
            };
            let cx = &mut Context { now: window_end, world: &self.world, worker, mailbox };
            let mut events = 0;
            while let Some(index) = self.agenda.before(window_end) {
                events += self.hosts[index].run_before(window_end, cx);
                self.agenda.set(index, self.hosts[index].next());
            }
            self.deliver();
            self.now = Time(window_end.0 - 1);

            proceeds = proceed();
            if self.load.add(events) {
                break;
            }
        }
        proceeds
    }

    /// Processes events up to `end` on this many threads, until the load changes. Returns false if
    /// `proceed` stopped it.
    fn run_threads(
        &mut self,
        end: Time,
        window: Duration,
        threads: usize,
        proceed: &mut impl FnMut() -> bool,
    ) -> bool {
        let (nodes, count) = (self.len(), (threads * PARTITIONS).min(self.len()));
        self.workers.resize_with(threads.max(self.workers.len()), Worker::default);
        let Some((own, others)) = self.workers.split_first_mut() else { return false };
        let world = &self.world;
        self.mailboxes.resize_with(count.max(self.mailboxes.len()), Mailbox::default);
        let mailboxes = self.mailboxes.iter_mut().take(count).enumerate();
        let mut partitions: Vec<_> =
            mailboxes.map(|(index, mailbox)| Partition::new(index, count, mailbox)).collect();
        for (index, (host, next)) in self.hosts.iter_mut().zip(self.agenda.times()).enumerate() {
            partitions[index % count].next.push(*next);
            partitions[index % count].hosts.push(host);
        }
        let mut proceeds = true;
        let waiting = Waiting::default();
        let mut events = Vec::new();
        thread::scope(|scope| {
            let others = others.iter_mut().take(threads - 1);
            let threads: Vec<_> =
                others.map(|worker| spawn(scope, &waiting, world, worker)).collect();
            let mut next = self.agenda.first();
            while proceeds && next <= end {
                let window_end = (next + window).min(end + Duration::from_micros(1));
                lock(&waiting).extend(partitions.drain(..));
                // Sending and receiving fail only after a panic.
                for (start, _) in &threads {
                    let _ = start.send(window_end);
                }
                // The other threads do not have to wait for this.
                world.report(&mut events);
                proceeds = proceed();
                // From the other end, so that most partitions stay on one core, whose cache has
                // them.
                partitions = run_waiting(|| lock(&waiting).pop_back(), window_end, world, own);
                partitions.extend(
                    threads.iter().filter_map(|(_, results)| results.recv().ok()).flatten(),
                );
                partitions.shared_sort_by_key(|partition| partition.index);
                next = exchange(&mut partitions);
                events.extend(
                    partitions
                        .iter_mut()
                        .flat_map(|partition| partition.mailbox.reported.drain(..)),
                );
                self.now = Time(window_end.0 - 1);

                if self.load.add(partitions.iter().map(|partition| partition.events).sum()) {
                    break;
                }
            }
        });
        world.report(&mut events);
        partitions.iter_mut().for_each(Partition::receive);
        self.agenda =
            Agenda::new((0..nodes).map(|index| partitions[index % count].next[index / count]));
        proceeds
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_run_during_a_burst_and_not_long_after_it() {
        let mut load = Load::default();
        assert!((0..100).all(|_| !load.add(MIN_THREADED - 1)));
        assert!(load.add(4 * MIN_THREADED) && load.is_high);
        assert!(!load.add(0), "one quiet window is only a lull");
        assert!((0..10).any(|_| load.add(0)) && !load.is_high);
    }
}
