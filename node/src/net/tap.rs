//! Shares a node's capture between its task, the tasks of its connections, and those who read it.

use super::clock::Clock;
use crate::capture::{Capture, Entry, FrameDirection, FrameSample, Query, Scope};
use crate::chain::NodeId;
use crate::proto::{ConnectionId, Event, Input, Time};
use crate::util::lock;
use crate::wire::RawFrame;
use std::collections::VecDeque;
use std::sync::{Arc, Mutex};

/// The capture of a running node. It can be read from any thread, even while the node is paused.
#[derive(Clone)]
pub struct SharedCapture {
    capture: Arc<Mutex<Capture>>,
    clock: Clock,
}

impl SharedCapture {
    pub(super) fn new(scope: Scope, transport: &'static str, clock: Clock) -> Self {
        Self {
            capture: Arc::new(Mutex::new(Capture::new(scope, Some(transport), clock.now()))),
            clock,
        }
    }

    /// Returns the captured entries that match the query; see [`Capture::read`].
    pub fn read(&self, query: Query) -> Vec<Entry> {
        lock(&self.capture).read(self.clock.now(), query)
    }

    /// Stops capturing a peer that only a query has asked for; see [`Capture::release`].
    pub fn release(&self, peer: NodeId) {
        lock(&self.capture).release(peer);
    }

    pub(super) fn on_input(&self, now: Time, input: &Input) {
        lock(&self.capture).on_input(now, input);
    }

    pub(super) fn on_event(&self, now: Time, event: &Event) {
        lock(&self.capture).on_event(now, event);
    }

    pub(super) fn tap(&self, connection: ConnectionId) -> Tap {
        Tap { shared: self.clone(), connection, arrived: Mutex::default() }
    }
}

/// Captures the frames of one connection.
pub(super) struct Tap {
    shared: SharedCapture,
    connection: ConnectionId,
    /// The captured copies of the received frames that still wait in the inbox, oldest first.
    arrived: Mutex<VecDeque<FrameSample>>,
}

impl Tap {
    /// Captures a frame that has left the outbox.
    pub(super) fn on_sent(&self, frame: impl FnOnce() -> FrameSample) {
        let now = self.shared.clock.now();
        lock(&self.shared.capture).add_frame(now, self.connection, frame);
    }

    /// Keeps a copy of a frame that has arrived. It enters the capture only when the node handles
    /// it, so that its consequences follow it directly, and so that a flood cannot push out the
    /// frame that got the peer banned.
    pub(super) fn on_arrived(&self, raw: RawFrame<'_>, is_chunked: bool) {
        let frame = match raw {
            RawFrame::Whole { code, payload } => {
                FrameSample::from_wire(FrameDirection::Received, code, payload)
            }
            RawFrame::Skipped { code, bytes } => FrameSample::skipped(code, bytes),
            RawFrame::Refused(pieces) => FrameSample::from_start(FrameDirection::Received, pieces),
        };
        lock(&self.arrived).push_back(FrameSample { is_chunked, ..frame });
    }

    /// Moves the oldest received frame into the capture, just before the node handles it.
    pub(super) fn on_handled(&self, now: Time) {
        let Some(frame) = lock(&self.arrived).pop_front() else { return };
        lock(&self.shared.capture).add_frame(now, self.connection, || frame);
    }
}
