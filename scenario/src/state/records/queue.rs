//! A bounded queue from nodes to those who follow a run. It never blocks a node.

use super::{Record, RunEvent};
use crate::state::limits::{BUFFER_CAPACITY, QUEUE_EVENTS, QUEUE_RESERVE, ROOM_POLL};
use rumormill_node::chain::PaymentStatus;
use rumormill_node::proto::{Event, EventSink, NodeEvent, Time};
use rumormill_node::util::lock;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::Duration;

/// A bounded multi-producer queue that drops items instead of blocking.
///
/// Producers push under a short lock, and the consumer swaps its buffer with the content of the
/// queue. When the queue is full, items are dropped and counted, those of low priority first.
pub struct Queue<T> {
    state: Mutex<Content<T>>,
    filled: Condvar,
    drained: Condvar,
    capacity: usize,
}

struct Content<T> {
    items: Vec<T>,
    dropped: u64,
    closed: bool,
}

/// The queue of a run's records, in order: the events of its nodes, and those of the run itself.
pub type EventQueue = Queue<Record>;

impl<T> Queue<T> {
    pub fn with_capacity(capacity: usize) -> Arc<Self> {
        let state = Content { items: Vec::new(), dropped: 0, closed: false };
        Arc::new(Self {
            state: Mutex::new(state),
            filled: Condvar::new(),
            drained: Condvar::new(),
            capacity: capacity.max(1),
        })
    }

    /// Adds an item, unless the queue is full or closed. Returns whether it was added.
    pub(crate) fn try_push(&self, item: T, low_priority: bool) -> bool {
        let room = if low_priority {
            self.capacity - self.capacity / QUEUE_RESERVE
        } else {
            self.capacity
        };
        let mut state = lock(&self.state);
        if state.closed {
            return false;
        }
        if state.items.len() >= room {
            state.dropped += 1;
            return false;
        }
        state.items.push(item);
        let count = state.items.len();
        drop(state);
        // The consumer waits either for the first item or for a batch.
        if count == 1 || count == self.batch() {
            self.filled.notify_one();
        }
        true
    }

    /// The number of items for which [`Queue::wait_for_batch`] stops waiting.
    fn batch(&self) -> usize {
        (self.capacity / 4).max(1)
    }

    /// Moves all queued items into `buffer`, replacing its content, and returns how many were
    /// dropped since the last call.
    pub fn drain(&self, buffer: &mut Vec<T>) -> u64 {
        // Shrink a mostly unused buffer by half, so that the memory of a burst is released step by
        // step.
        let used = buffer.len();
        buffer.clear();
        if buffer.capacity() > BUFFER_CAPACITY && used < buffer.capacity() / 8 {
            buffer.shrink_to((buffer.capacity() / 2).max(BUFFER_CAPACITY));
        }
        let mut state = lock(&self.state);
        std::mem::swap(&mut state.items, buffer);
        let dropped = std::mem::take(&mut state.dropped);
        drop(state);
        self.drained.notify_all();
        dropped
    }

    /// Blocks until there is an item, the queue is closed or the timeout expires. Returns whether
    /// there is an item.
    pub fn wait(&self, timeout: Duration) -> bool {
        self.wait_for(1, timeout)
    }

    /// Blocks until a quarter of the queue is filled, the queue is closed or the timeout expires.
    pub fn wait_for_batch(&self, timeout: Duration) {
        self.wait_for(self.batch(), timeout);
    }

    fn wait_for(&self, count: usize, timeout: Duration) -> bool {
        let is_waiting = |state: &mut Content<T>| state.items.len() < count && !state.closed;
        let (state, _) = self
            .filled
            .wait_timeout_while(lock(&self.state), timeout, is_waiting)
            .unwrap_or_else(PoisonError::into_inner);
        !state.items.is_empty()
    }

    /// Blocks until at most `1 / share` of the queue is filled, the queue is closed, or `cancelled`
    /// is set.
    pub fn wait_for_room(&self, share: usize, cancelled: &AtomicBool) {
        let mut state = lock(&self.state);
        while state.items.len() > self.capacity / share
            && !state.closed
            && !cancelled.load(Ordering::Acquire)
        {
            state = self
                .drained
                .wait_timeout(state, ROOM_POLL)
                .unwrap_or_else(PoisonError::into_inner)
                .0;
        }
    }

    /// Closes the queue, so that it rejects further items, and wakes all waiting threads.
    pub fn close(&self) {
        lock(&self.state).closed = true;
        self.filled.notify_all();
        self.drained.notify_all();
    }

    pub fn is_closed(&self) -> bool {
        lock(&self.state).closed
    }
}

impl EventQueue {
    pub fn new() -> Arc<Self> {
        Self::with_capacity(QUEUE_EVENTS)
    }

    /// Returns an event sink through which nodes push all their events into this queue.
    pub fn sink(self: &Arc<Self>) -> EventSink {
        self.sink_for(|_| true)
    }

    /// Returns an event sink that pushes only the events for which `is_needed` holds into this
    /// queue.
    pub fn sink_for(
        self: &Arc<Self>,
        is_needed: impl Fn(&Event) -> bool + Send + Sync + 'static,
    ) -> EventSink {
        let queue = Arc::clone(self);
        Arc::new(move |event| {
            if is_needed(&event.event) {
                queue.push(event);
            }
        })
    }

    pub(crate) fn push(&self, event: NodeEvent) {
        let low_priority = is_low_priority(&event.event);
        self.try_push(Record::Event(event), low_priority);
    }

    /// Queues an event of the run itself, which no node reports.
    pub fn control(&self, at: Time, control: RunEvent) {
        self.try_push(Record::Control { at, control }, false);
    }
}

/// A sink that forwards each event to several sinks.
pub fn tee(sinks: Vec<EventSink>) -> EventSink {
    Arc::new(move |event: NodeEvent| {
        if let Some((last, rest)) = sinks.split_last() {
            for sink in rest {
                sink(event.clone());
            }
            last(event);
        }
    })
}

/// Returns whether an event is frequent and its loss has little effect, so that a filling queue
/// drops it first.
fn is_low_priority(event: &Event) -> bool {
    matches!(
        event,
        Event::Connecting { .. }
            | Event::RoundTrip { .. }
            | Event::PeerHeight { .. }
            | Event::PeerTip { .. }
            | Event::NextBlock { .. }
            | Event::PeerMessages { .. }
            | Event::AddressesReceived { .. }
            | Event::TransactionAccepted { .. }
            | Event::Payment { status: PaymentStatus::Pending, is_kept: false, .. }
            | Event::EarlierPayment { .. }
            | Event::Transfers { .. }
            | Event::Relayed { .. }
            | Event::Assembled { .. }
            | Event::Balances { .. }
            | Event::Dropped { .. }
            | Event::RequestSent { .. }
            | Event::Mining { .. }
            | Event::Downloads { .. }
            | Event::TrafficStats { .. }
            | Event::Loss { .. }
            | Event::Statistics { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    fn low_priority(at: u64) -> NodeEvent {
        NodeEvent { at: Time(at), node: 0, event: Event::Mining { height: at, difficulty: 1 } }
    }

    #[test]
    fn events_are_drained_in_order() {
        let queue = EventQueue::new();
        let sink = queue.sink();
        (0..2).for_each(|at| sink(low_priority(at)));
        queue.control(Time(2), RunEvent::End);
        let mut buffer = vec![Record::Event(low_priority(99))];
        assert_eq!(queue.drain(&mut buffer), 0);
        assert_eq!(buffer.iter().map(|line| line.at().0).collect::<Vec<_>>(), [0, 1, 2]);
        assert_eq!(queue.drain(&mut buffer), 0);
        assert!(buffer.is_empty());
    }

    #[test]
    fn full_queue_drops_low_priority_events_first() {
        let queue = EventQueue::with_capacity(8);
        (0..20).for_each(|at| queue.push(low_priority(at)));
        (20..40).for_each(|at| queue.push(NodeEvent { event: Event::Stopped, ..low_priority(at) }));
        let mut buffer = Vec::new();
        assert_eq!(queue.drain(&mut buffer), 14 + 18);
        assert_eq!(buffer.len(), 8);
        assert_eq!(buffer.iter().filter(|line| line.name() == "stopped").count(), 2);
        assert_eq!(queue.drain(&mut buffer), 0, "dropped events are reported once");
    }

    #[test]
    fn memory_of_a_burst_is_released() {
        let queue = EventQueue::new();
        let mut buffer = Vec::new();
        (0..10_000).for_each(|at| queue.push(low_priority(at)));
        for _ in 0..21 {
            queue.push(low_priority(0));
            queue.drain(&mut buffer);
        }
        assert!(buffer.capacity() <= BUFFER_CAPACITY, "{}", buffer.capacity());
    }

    #[test]
    fn wait_returns_when_an_event_arrives() {
        let queue = EventQueue::new();
        assert!(!queue.wait(Duration::from_millis(1)));
        let other = Arc::clone(&queue);
        let writer = std::thread::spawn(move || other.push(low_priority(1)));
        assert!(queue.wait(Duration::from_secs(20)));
        writer.join().unwrap();
    }

    #[test]
    fn every_event_is_received_or_counted_as_dropped() {
        let queue = EventQueue::with_capacity(64);
        let mut seen = 0;
        std::thread::scope(|scope| {
            let push_all = || (0..5_000).for_each(|at| queue.push(low_priority(at)));
            let writers: Vec<_> = (0..4).map(|_| scope.spawn(push_all)).collect();
            let mut buffer = Vec::new();
            while !writers.iter().all(|writer| writer.is_finished()) {
                seen += queue.drain(&mut buffer) + buffer.len() as u64;
            }
            seen += queue.drain(&mut buffer) + buffer.len() as u64;
        });
        assert_eq!(seen, 20_000);
    }

    #[test]
    fn tee_forwards_to_all_sinks() {
        let queues = [EventQueue::new(), EventQueue::new()];
        tee(queues.iter().map(EventQueue::sink).collect())(low_priority(7));
        for queue in queues {
            let mut buffer = Vec::new();
            queue.drain(&mut buffer);
            assert_eq!(buffer[0].at(), Time(7));
        }
        tee(Vec::new())(low_priority(1));
    }
}
