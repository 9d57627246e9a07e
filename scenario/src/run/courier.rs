//! Lets a program get a node's own answer to a command that the runner carries out.
//!
//! The runner doesn't wait for a store, a miner or a paused node. But a client must learn the id of
//! its payment or block once that is stored, however long it takes. So it brings its own request,
//! which the runner starts at the moment at which it would have sent the command.

use super::runner::ScenarioRunner;
use crate::preset::Fault;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// A program's request to a node of this process, which is sent when it is first polled. Its error
/// says why the node has refused it.
pub type Courier = Pin<Box<dyn Future<Output = Result<(), String>> + Send + Sync>>;

/// What the log of the user's actions gets if a node accepts a courier's request.
pub(super) enum IfAccepted {
    /// The request is logged already, whatever the node answers.
    Nothing,
    /// A payment, with the run time at which it was sent.
    Payment(Duration, Fault),
    Omission(&'static str),
}

impl ScenarioRunner<'_> {
    /// Sends a program's request to its node. A simulated node answers at once. The answer of a
    /// node on sockets is left to [`Self::collect_answers`], so that many payments can share a
    /// commit.
    ///
    /// # Errors
    /// Why the node has refused the request, if that is known already.
    pub(super) fn dispatch(&mut self, mut courier: Courier, log: IfAccepted) -> Result<(), String> {
        let mut answer = poll(&mut courier);
        if answer.is_pending() {
            self.cluster.backend.serve_clients();
            answer = poll(&mut courier);
        }

        match answer {
            Poll::Ready(Ok(())) => self.log_accepted(log),
            Poll::Ready(Err(reason)) => return Err(reason),
            Poll::Pending => self.controls.unanswered.push((courier, log)),
        }
        Ok(())
    }

    /// Logs the requests that their nodes have accepted since the last call.
    pub(super) fn collect_answers(&mut self) {
        for (mut courier, log) in std::mem::take(&mut self.controls.unanswered) {
            match poll(&mut courier) {
                Poll::Ready(Ok(())) => self.log_accepted(log),
                Poll::Ready(Err(_)) => {}
                Poll::Pending => self.controls.unanswered.push((courier, log)),
            }
        }
    }

    fn log_accepted(&mut self, log: IfAccepted) {
        let faults = &mut self.cluster.faults;
        match log {
            IfAccepted::Nothing => {}
            IfAccepted::Payment(at, payment) => faults.record_payment(at, &payment, true),
            IfAccepted::Omission(what) => faults.manual.omit(what),
        }
    }
}

fn poll(courier: &mut Courier) -> Poll<Result<(), String>> {
    courier.as_mut().poll(&mut Context::from_waker(Waker::noop()))
}
