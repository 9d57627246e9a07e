//! Makes the commands of one connection reach a node in their order.
//!
//! Some commands must look something up first, such as a short id or a host name, and a later
//! command could overtake them meanwhile. So a command holds a turn until it has been handed to the
//! node, but not while it waits for the answer. Each node has its own turns, so that a paused node
//! holds up neither the other nodes nor the command that resumes it.
//!
//! In a cluster, most commands go to the runner instead, whose queue keeps their order. A command
//! that talks to the node itself first waits for that queue, with [`Turn::await_runner`].

use super::RpcError;
use rumormill_node::util::lock;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use tokio::sync::{Mutex as FairMutex, OwnedMutexGuard, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::unconstrained;

/// A channel that closes when a cluster's runner has dealt with the latest command that a
/// connection has given it for a node.
type LatestAtRunner = Option<oneshot::Receiver<()>>;

/// The queues in which one connection's commands wait for their turn. They outlive the connection
/// until its last command has ended.
#[derive(Default)]
pub(crate) struct Turns {
    /// The queue for each node, by its index.
    queues: Mutex<BTreeMap<u32, Arc<FairMutex<LatestAtRunner>>>>,
    /// The connection's place among those that may send commands, from its first command on.
    permit: Mutex<Option<OwnedSemaphorePermit>>,
}

/// A command's right to go to its node next. It ends with [`Self::hand_over`], or when it's
/// dropped. The default value holds up nobody.
#[derive(Default)]
pub(super) struct Turn(Mutex<Option<OwnedMutexGuard<LatestAtRunner>>>);

impl Turns {
    /// Waits until the earlier commands for a node have been handed to it. The first poll of this
    /// future decides its place in the queue. Fails if the connection has no permit from `senders`
    /// yet, and none is left.
    pub(super) async fn take(&self, node: u32, senders: &Arc<Semaphore>) -> Result<Turn, RpcError> {
        self.admit(senders)?;

        let queue = Arc::clone(lock(&self.queues).entry(node).or_default());
        // A task that has used up its budget would otherwise yield before it joins the queue.
        let guard = unconstrained(queue.lock_owned()).await;
        Ok(Turn(Mutex::new(Some(guard))))
    }

    fn admit(&self, senders: &Arc<Semaphore>) -> Result<(), RpcError> {
        let mut permit = lock(&self.permit);
        if permit.is_none() {
            *permit = Arc::clone(senders).try_acquire_owned().ok();
        }
        if permit.is_none() {
            let reason = "too many commands of earlier connections are still waiting: try again \
                          later, and resume any paused node";
            return Err(RpcError::Rejected(reason.to_owned()));
        }
        Ok(())
    }
}

impl Turn {
    /// Records that this command goes to a cluster's runner. Drop the result once the runner has
    /// dealt with the command.
    pub(super) fn queue_at_runner(&self) -> oneshot::Sender<()> {
        let (queued, is_done) = oneshot::channel();
        if let Some(latest) = lock(&self.0).as_mut() {
            **latest = Some(is_done);
        }
        queued
    }

    /// Waits until a cluster's runner has passed the earlier commands on to the node.
    pub(super) async fn await_runner(&self) {
        let latest = lock(&self.0).as_mut().and_then(|latest| latest.take());
        if let Some(is_done) = latest {
            // Nothing is ever sent on the channel.
            let _ = is_done.await;
        }
    }

    /// Sends a request, ends the turn, and then waits for the answer. `request` must do its sending
    /// when it's first polled, as the methods of a node's client do.
    pub(super) async fn hand_over<F: Future>(&self, request: F) -> F::Output {
        let mut request = pin!(request);
        poll_fn(|context| {
            let progress = request.as_mut().poll(context);
            *lock(&self.0) = None;
            progress
        })
        .await
    }
}
