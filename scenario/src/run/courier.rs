//! Lets a program get a node's own answer to a command that the runner carries out.
//!
//! The runner never waits for a store, a miner or a paused node. But a client must learn the id of
//! its payment or block once that is stored, however long it takes. So it brings its own request,
//! which the runner starts at the moment at which it would have sent the command.

use super::runner::ScenarioRunner;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};

/// A program's request to a node of this process, which is sent when it is first polled. Its error
/// says why the node has refused it.
pub type Courier = Pin<Box<dyn Future<Output = Result<(), String>> + Send + Sync>>;

impl ScenarioRunner<'_> {
    /// Sends a program's request to its node, and waits briefly until the node has handled it.
    ///
    /// # Errors
    /// Why the node has refused it.
    pub(super) fn dispatch(&mut self, node: u32, mut courier: Courier) -> Result<(), String> {
        let mut context = Context::from_waker(Waker::noop());
        if let Poll::Ready(answer) = courier.as_mut().poll(&mut context) {
            return answer;
        }

        if self.cluster.is_simulation() || self.cluster.faults.is_responsive(node) {
            self.cluster.backend.await_clients(node);
        }
        match courier.as_mut().poll(&mut context) {
            Poll::Ready(answer) => answer,
            Poll::Pending => Ok(()),
        }
    }
}
