//! What a driver runs.

use super::State;
use crate::proto::{Backlog, ConnectionId, Input, Output, Time};
use crate::wire::Message;
use std::sync::Arc;

/// The interface through which a driver runs a node: a [`State`], or a wrapper that changes its
/// inputs and outputs to make it misbehave.
pub trait NodeBehavior: Send {
    /// Starts the node: dials the first addresses and starts mining. Call it once, before any
    /// input.
    fn start(&mut self, now: Time, out: &mut Vec<Output>);
    /// Handles one input and appends the resulting outputs. Never blocks.
    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>);
    /// Counts bytes of a message that isn't complete yet. An [`Input::ReceivedChunk`] follows. If a
    /// wrapper doesn't pass this on, its node counts each message only when it ends.
    fn count_arriving(&mut self, _now: Time, _connection: ConnectionId, _bytes: usize) {}
    /// Reports a message that the connection's outbox has dropped, because it was too old or there
    /// was no room. Drivers report those of [low priority](crate::proto::Priority::Low), and
    /// requests. Whoever waits for any other has a timeout.
    ///
    /// The node may set a timer, so a driver reads [`next_deadline`](Self::next_deadline) again
    /// afterwards. If a wrapper doesn't pass this on, its node assumes that the message was sent.
    fn on_dropped(&mut self, _now: Time, _connection: ConnectionId, _message: &Message) {}
    /// Reports a change in what a connection's outbox is holding back. Messages that leave at once
    /// need no report, and the last report of a backlog is the default one.
    ///
    /// The node may set a timer, so a driver reads [`next_deadline`](Self::next_deadline) again
    /// afterwards. If a wrapper doesn't pass this on, its node assumes that nothing waits, and
    /// notices a saturated link only by its late pongs.
    fn on_backlog(&mut self, _now: Time, _connection: ConnectionId, _backlog: Backlog) {}
    /// Returns the time at which the node next needs [`Input::Deadline`], or [`Time::MAX`] for
    /// never.
    fn next_deadline(&self) -> Time;
    /// Returns the node's state machine, which may be inside a wrapper.
    fn state(&self) -> &State;
    /// Consumes a stopped node and returns its state machine, if possible. That lets a simulation
    /// restart the node without reading its whole chain.
    fn into_state(self: Box<Self>) -> Option<State> {
        None
    }
}

/// A function that turns a [`State`] into the behavior that a driver runs, by wrapping it or
/// returning it as it is.
pub type BehaviorWrapper = Arc<dyn Fn(State) -> Box<dyn NodeBehavior> + Send + Sync>;
