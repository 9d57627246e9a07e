//! The future events of a node.

use super::dials::Syn;
use super::link::Payload;
use crate::chain::ValidationResult;
use crate::proto::{ConnectionId, DialError, Input, Time};
use std::collections::VecDeque;
use std::sync::Arc;

/// A scheduled event of the simulation at one node, such as an arriving message or a dial.
pub(super) enum SimEvent {
    /// A command or an order from the program that runs the simulation.
    Input(Box<Input>),
    Dial(ConnectionId),
    /// A dial arrives. `connection` is the listener's end.
    Dialed {
        connection: ConnectionId,
        syn: Syn,
    },
    /// The listener at the other end of a dial answered, and the dialer's end is encrypted.
    Accepted {
        connection: ConnectionId,
        by: usize,
    },
    DialFailed {
        connection: ConnectionId,
        error: DialError,
    },
    /// A message or the end of a connection arrives.
    Deliver {
        connection: ConnectionId,
        payload: Payload,
    },
    /// The link to a peer may be free for its next message.
    LinkFree(ConnectionId),
    /// The next chunk has passed the node's bandwidth-limited downlink.
    DownlinkFree,
    /// The next packet has left over the node's line.
    LineFree,
    /// A slow disk is ready to serve the requests that wait for it.
    DiskReady,
    /// The validation of a block has finished.
    Validated(Arc<ValidationResult>),
}

/// When an event happens, and a unique number that orders events at the same time.
pub(super) type Key = (Time, u64);

/// An event that one node causes at another.
pub(super) struct RemoteEvent {
    pub(super) to: usize,
    pub(super) key: Key,
    pub(super) event: SimEvent,
}

/// The number of low bits in an event or connection number that hold the index of its node. They
/// allow for a million nodes.
const INDEX_BITS: u32 = 20;

/// A generator of increasing numbers that no other node uses. They do not depend on the order in
/// which nodes run.
pub(super) struct Numbers {
    index: usize,
    used: u64,
}

impl Numbers {
    pub(super) fn new(index: usize) -> Self {
        Self { index, used: 0 }
    }

    pub(super) fn next(&mut self) -> u64 {
        self.used += 1;
        (self.used - 1) << INDEX_BITS | self.index as u64
    }
}

/// A node's scheduled events, sorted by time. A node has few at a time, and most new ones go at the
/// end.
#[derive(Default)]
pub(super) struct Queue {
    events: VecDeque<(Key, SimEvent)>,
}

impl Queue {
    pub(super) fn push(&mut self, key: Key, event: SimEvent) {
        if self.events.back().is_none_or(|(last, _)| *last < key) {
            return self.events.push_back((key, event));
        }
        let place = self.events.partition_point(|(other, _)| *other < key);
        self.events.insert(place, (key, event));
    }

    /// Removes the next event if it is not after `latest`.
    pub(super) fn pop(&mut self, latest: Time) -> Option<(Time, SimEvent)> {
        if self.next() > latest {
            return None;
        }
        let ((time, _), event) = self.events.pop_front()?;
        Some((time, event))
    }

    /// Time of the next event; [`Time::MAX`] if there is none.
    pub(super) fn next(&self) -> Time {
        self.events.front().map_or(Time::MAX, |((time, _), _)| *time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    /// The number that an event was added with.
    fn number(event: SimEvent) -> usize {
        match event {
            SimEvent::LinkFree(ConnectionId(number)) => number as usize,
            _ => unreachable!("no other event was added"),
        }
    }

    proptest! {
        #[test]
        fn events_are_ordered_by_time_and_number(
            steps in proptest::collection::vec((0usize..12, 0u64..50, any::<bool>()), 1..400),
        ) {
            // A few delays that many events share, as in a network, and some others.
            const DELAYS: [u64; 9] = [0, 5, 50, 50, 200, 1_000, 2_000, 3, 10_000];
            let (mut queue, mut plain, mut now) = (Queue::default(), Vec::new(), 0);
            for (number_in, (delay, own, take)) in steps.into_iter().enumerate() {
                let time = now + DELAYS.get(delay).copied().unwrap_or(own * 7);
                let event = SimEvent::LinkFree(ConnectionId(number_in as u64));
                queue.push((Time(time), number_in as u64), event);
                plain.push((time, number_in));
                if take {
                    plain.sort_unstable();
                    prop_assert_eq!(queue.next(), Time(plain[0].0));
                    let (time, out) =
                        queue.pop(Time::MAX).map(|(time, out)| (time.0, number(out))).unwrap();
                    prop_assert_eq!((time, out), plain.remove(0));
                    now = time;
                }
            }
            plain.sort_unstable();
            let rest: Vec<_> = std::iter::from_fn(|| queue.pop(Time::MAX))
                .map(|(time, out)| (time.0, number(out)))
                .collect();
            prop_assert_eq!(rest, plain);
            prop_assert_eq!(queue.next(), Time::MAX);
        }
    }
}
