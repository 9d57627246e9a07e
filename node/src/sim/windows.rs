//! Runs the nodes in windows of time no longer than the latency of any link. Within a window no
//! node has an effect on another, so each can run alone, on any thread, with the same result.

use super::Simulation;
use super::agenda::Agenda;
use super::host::{Context, SimulatedHost};
use super::mailbox::Mailbox;
use super::worker::Worker;
use super::world::World;
use crate::proto::Time;
use crate::util::lock;
use std::collections::VecDeque;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread::{self, Scope};
use std::time::Duration;

/// The number of events per time step at which the simulation starts to use several threads. With
/// fewer, waking the threads and moving nodes between the caches of their cores costs more than it
/// saves.
const MIN_THREADED: u64 = 200;

/// How many groups of nodes there are per thread. With several, a thread that finishes early can
/// take over another group.
const PARTITIONS: usize = 4;

/// The limit on the virtual duration of one time step, multiplied by the number of nodes. A step of
/// that size takes about 20 ms of processor time.
const MAX_WINDOW: Duration = Duration::from_secs(200);

/// An estimate of how busy the simulation has been in its latest time steps, which decides whether
/// to use several threads. The estimate has to adapt quickly, because a block keeps a quiet network
/// busy for only a few steps.
#[derive(Default)]
pub(super) struct Load {
    /// A moving average of the number of events per time step of the simulation.
    events: u64,
    /// Whether the load is high enough for several threads to pay off.
    is_high: bool,
}

impl Load {
    /// Records the number of events in one time step of the simulation. Returns whether the number
    /// of threads should change.
    fn add(&mut self, events: u64) -> bool {
        self.events = (self.events * 3 + events) / 4;
        // Starting the threads takes time too, so they outlast a short lull.
        let threshold = if self.is_high { MIN_THREADED / 2 } else { MIN_THREADED };
        let is_high = self.events >= threshold;
        std::mem::replace(&mut self.is_high, is_high) != is_high
    }
}

/// A group of simulated nodes that is run as a unit, on one thread at a time.
struct Partition<'a> {
    index: usize,
    /// When each node's next event is due. Most nodes have no event in a given time step, and this
    /// list avoids reading their memory.
    next: Vec<Time>,
    hosts: Vec<&'a mut SimulatedHost>,
    mailbox: &'a mut Mailbox,
    /// When the earliest event of this group of nodes is due, not counting the events that still
    /// wait in its mailbox.
    first: Time,
    /// The number of events that this group of nodes processed in the last time step.
    events: u64,
}

impl<'a> Partition<'a> {
    /// Creates an empty group of simulated nodes, number `index` out of `count`.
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

    /// Moves the events in the mailbox to the queues of the nodes that they were sent to.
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

/// The groups of nodes that no thread has run yet in the simulation's current time step.
type Waiting<'a> = Mutex<VecDeque<Partition<'a>>>;

/// The channels to a simulation thread.
struct Thread<'a> {
    /// Tells the thread to run one time step, by sending the time at which that step ends.
    start: Sender<Time>,
    /// Receives the groups of nodes that the thread has run in the latest time step.
    results: Receiver<Vec<Partition<'a>>>,
}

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
    Thread { start, results }
}

/// Runs each group of nodes that `take` yields up to `end`, and returns those groups.
fn run_waiting<'a>(
    mut take: impl FnMut() -> Option<Partition<'a>>,
    end: Time,
    world: &World,
    worker: &mut Worker,
) -> Vec<Partition<'a>> {
    let mut done = Vec::new();
    while let Some(mut partition) = take() {
        partition.run(end, world, worker);
        done.push(partition);
    }
    done
}

/// Divides the hosts round-robin into one group for each mailbox: host `n` goes to group
/// `n % count`, at position `n / count`. `times` has the time of each host's next event.
fn split<'a>(
    hosts: &'a mut [SimulatedHost],
    times: &[Time],
    mailboxes: &'a mut [Mailbox],
) -> Vec<Partition<'a>> {
    let count = mailboxes.len();
    let mut partitions: Vec<_> = mailboxes
        .iter_mut()
        .enumerate()
        .map(|(index, mailbox)| Partition::new(index, count, mailbox))
        .collect();
    for (index, (host, next)) in hosts.iter_mut().zip(times).enumerate() {
        let partition = &mut partitions[index % count];
        partition.next.push(*next);
        partition.hosts.push(host);
    }
    partitions
}

/// Returns the exclusive end of the time step that begins at `start` and lasts at most `window`.
/// The last step includes `end`.
fn window_end(start: Time, window: Duration, end: Time) -> Time {
    (start + window).min(end + Duration::from_micros(1))
}

/// Hands each group of nodes the events that the groups have sent to it, and returns when the next
/// event is due.
fn exchange(partitions: &mut [Partition<'_>]) -> Time {
    for from in 0..partitions.len() {
        for to in 0..partitions.len() {
            // Swap the two buffers, so that the sender gets back an empty one to reuse.
            let sent = std::mem::take(&mut partitions[from].mailbox.sent[to]);
            partitions[from].mailbox.sent[to] =
                std::mem::replace(&mut partitions[to].mailbox.received[from], sent);
        }
    }

    let mut next = Time::MAX;
    for partition in partitions {
        next = next.min(partition.first).min(partition.mailbox.first_sent);
        partition.mailbox.first_sent = Time::MAX;
    }
    next
}

impl Simulation {
    /// Runs the simulation up to `end`. Calls `proceed` every few milliseconds, while other threads
    /// continue, and stops early if it returns false. Returns whether the run reached `end`.
    pub fn run_to(&mut self, end: Time, mut proceed: impl FnMut() -> bool) -> bool {
        let nodes = u32::try_from(self.len()).unwrap_or(u32::MAX).max(1);
        let window = self.world.lookahead().min(MAX_WINDOW / nodes);

        let mut proceeds = true;
        while proceeds && self.next().is_some_and(|next| next <= end) {
            let default_threads = if self.load.is_high { self.cores } else { 1 };
            let threads = self.threads.unwrap_or(default_threads).clamp(1, self.len().max(1));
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

    /// Processes events up to `end` on this thread alone, until the load calls for more threads. A
    /// node without events takes no time. Returns false if `proceed` stopped the run.
    fn run_alone(
        &mut self,
        end: Time,
        window: Duration,
        proceed: &mut impl FnMut() -> bool,
    ) -> bool {
        let mut proceeds = true;
        while proceeds && self.agenda.first() <= end {
            let window_end = window_end(self.agenda.first(), window, end);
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
            let has_load_changed = self.load.add(events);
            if has_load_changed {
                break;
            }
        }
        proceeds
    }

    /// Processes events up to `end` on this many threads, until the load no longer justifies them.
    /// Returns false if `proceed` stopped the run.
    fn run_threads(
        &mut self,
        end: Time,
        window: Duration,
        threads: usize,
        proceed: &mut impl FnMut() -> bool,
    ) -> bool {
        let nodes = self.len();
        let count = (threads * PARTITIONS).min(nodes);
        self.workers.resize_with(threads.max(self.workers.len()), Worker::default);
        let Some((own_worker, other_workers)) = self.workers.split_first_mut() else {
            return false;
        };
        self.mailboxes.resize_with(count.max(self.mailboxes.len()), Mailbox::default);
        let mut partitions =
            split(&mut self.hosts, self.agenda.times(), &mut self.mailboxes[..count]);

        let world = &self.world;
        let waiting = Waiting::default();
        let mut unreported = Vec::new();
        let mut proceeds = true;
        thread::scope(|scope| {
            let other_workers = other_workers.iter_mut().take(threads - 1);
            let others: Vec<_> =
                other_workers.map(|worker| spawn(scope, &waiting, world, worker)).collect();

            let mut next = self.agenda.first();
            while proceeds && next <= end {
                // Start the other threads on the window. Their channels fail only after a panic.
                let window_end = window_end(next, window, end);
                lock(&waiting).extend(partitions.drain(..));
                for other in &others {
                    let _ = other.start.send(window_end);
                }

                // Report the previous window while they run, so that they don't wait for it.
                world.report(&mut unreported);
                proceeds = proceed();

                // This thread takes partitions from the other end of the queue, so that most of
                // them stay on one core, whose cache has them.
                partitions =
                    run_waiting(|| lock(&waiting).pop_back(), window_end, world, own_worker);
                for other in &others {
                    partitions.extend(other.results.recv().unwrap_or_default());
                }
                partitions.sort_by_key(|partition| partition.index);

                next = exchange(&mut partitions);
                for partition in &mut partitions {
                    unreported.append(&mut partition.mailbox.reported);
                }
                self.now = Time(window_end.0 - 1);

                let events = partitions.iter().map(|partition| partition.events).sum();
                let has_load_changed = self.load.add(events);
                if has_load_changed {
                    break;
                }
            }
        });

        // Deliver what the last window has sent, and rebuild the agenda from the partitions.
        world.report(&mut unreported);
        for partition in &mut partitions {
            partition.receive();
        }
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
