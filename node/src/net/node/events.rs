//! Passes a node's events to its subscribers, without waiting for slow ones.

use crate::net::limits::EVENT_BUFFER;
use crate::proto::{Event, EventSink, NodeEvent, Time};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TrySendError;

/// The events of a node, from the call of [`NodeClient::events`](super::NodeClient::events) on.
///
/// The node does not wait for slow readers. A stream buffers [`EVENT_BUFFER`] events; while its
/// buffer is full, new events are dropped and [`Events::missed`] counts them.
#[derive(Debug)]
pub struct Events {
    buffer: mpsc::Receiver<Event>,
    missed: Arc<AtomicU64>,
}

impl Events {
    /// Waits for the next event. Returns `None` after the node has stopped.
    ///
    /// This method is cancel safe: no event is lost if another branch of a `select!` completes
    /// first.
    pub async fn next(&mut self) -> Option<Event> {
        self.buffer.recv().await
    }

    /// Returns how many events were dropped because this reader was too slow.
    pub fn missed(&self) -> u64 {
        self.missed.load(Ordering::Relaxed)
    }
}

/// The driver's end of an [`Events`] stream.
pub(in crate::net) struct Subscriber {
    buffer: mpsc::Sender<Event>,
    missed: Arc<AtomicU64>,
}

pub(super) fn subscription() -> (Subscriber, Events) {
    let (sender, receiver) = mpsc::channel(EVENT_BUFFER);
    let missed = Arc::<AtomicU64>::default();
    (
        Subscriber { buffer: sender, missed: Arc::clone(&missed) },
        Events { buffer: receiver, missed },
    )
}

/// Passes events to the event sink and the subscribers.
pub(in crate::net) struct EventPublisher {
    sink: Option<(u32, EventSink)>,
    pub subscribers: Vec<Subscriber>,
}

impl EventPublisher {
    pub(in crate::net) fn new(sink: Option<(u32, EventSink)>) -> Self {
        Self { sink, subscribers: Vec::new() }
    }

    pub(in crate::net) fn publish(&mut self, at: Time, event: Event) {
        self.subscribers.retain(|subscriber| match subscriber.buffer.try_send(event.clone()) {
            Ok(()) => true,
            Err(TrySendError::Full(_)) => {
                subscriber.missed.fetch_add(1, Ordering::Relaxed);
                true
            }
            Err(TrySendError::Closed(_)) => false,
        });
        if let Some((node, sink)) = &self.sink {
            sink(NodeEvent { at, node: *node, event });
        }
    }
}
