//! The handle to a running node.
//!
//! A [`Node`] owns the node's task, and stops it. Its [`NodeClient`] sends commands and queries to
//! that task, and [`Events`] receives what happens in the node.

mod client;
mod errors;
mod events;
mod message_size;
mod publish_limiter;
mod simulated;

pub use client::NodeClient;
pub use errors::{MiningError, RequestError, StopError};
pub use events::Events;
pub(super) use events::{EventPublisher, Subscriber};
#[doc(hidden)]
pub use simulated::SimulatedClients;

use super::builder::NodeBuilder;
use super::driver::Request;
use super::limits::SNAPSHOT_SHUTDOWN;
use super::links::LinkTable;
use super::pause_control::{PauseControl, RunMode};
use super::tap::SharedCapture;
use crate::chain::{ChainSpec, NodeId};
use crate::link::LinkConditions;
use crate::proto::Command;
use std::net::SocketAddr;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

/// How long [`Node::stop`] may take. The limits of its steps add up to less.
const STOP_TIMEOUT: Duration = SNAPSHOT_SHUTDOWN.saturating_add(Duration::from_secs(5));

/// A running node.
///
/// Create one with [`Node::builder`]. Commands and queries run in the node's task, in the order of
/// their calls.
///
/// Dropping the handle shuts the node down in the background, as long as the runtime lives. Use
/// [`Node::stop`] to wait until everything is stored.
///
/// # Example
///
/// Alice mines a block, and Bob syncs it from her:
///
/// ```
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use rumormill_node::{ChainSpec, Node};
///
/// let alice = Node::builder(ChainSpec::lab()).listen(([127, 0, 0, 1], 0)).spawn().await?;
/// let block = alice.mine_block().await?;
///
/// let bob = Node::builder(ChainSpec::lab()).bootstrap(alice.address()).spawn().await?;
/// let mut events = bob.events();
/// while bob.tip().await?.height == 0 {
///     events.next().await;
/// }
/// assert_eq!(bob.tip().await?.id, block);
///
/// bob.stop().await?;
/// alice.stop().await?;
/// # Ok(())
/// # }
/// ```
pub struct Node {
    pub(super) client: NodeClient,
    pub(super) address: Option<SocketAddr>,
    /// Keeps the driver's request channel open. The node shuts down once this is dropped.
    pub(super) _requests: mpsc::UnboundedSender<Request>,
    pub(super) pause: Arc<PauseControl>,
    pub(super) links: Arc<LinkTable>,
    pub(super) capture: Option<SharedCapture>,
    pub(super) task: JoinHandle<Result<(), StopError>>,
}

impl Deref for Node {
    type Target = NodeClient;

    fn deref(&self) -> &NodeClient {
        &self.client
    }
}

impl Node {
    /// Returns a builder for a node on the chain that `spec` describes.
    pub fn builder(spec: impl Into<Arc<ChainSpec>>) -> NodeBuilder {
        NodeBuilder::new(spec.into())
    }

    /// The address that the node listens on, if it listens.
    pub fn address(&self) -> Option<SocketAddr> {
        self.address
    }

    /// Returns the captured messages of the node's connections, if the node was built with
    /// [`NodeBuilder::capture`].
    pub fn capture(&self) -> Option<&SharedCapture> {
        self.capture.as_ref()
    }

    /// Whether the node has stopped, for example after [`Command::Shutdown`].
    pub fn has_stopped(&self) -> bool {
        self.task.is_finished()
    }

    /// Sets the link conditions for what this node sends to `peer`, over current and future
    /// connections. The opposite direction has to be set on the peer.
    ///
    /// A cut link delivers nothing: messages wait in the outbox until the connection times out, and
    /// new connections fail. The transport's handshake is not delayed, because the peer is only
    /// known afterwards.
    pub fn set_link(&self, peer: NodeId, conditions: LinkConditions) {
        self.links.set(peer, conditions);
    }

    /// Sets the default conditions of what this node sends, for all peers that have none of their
    /// own.
    #[doc(hidden)]
    pub fn set_other_links(&self, conditions: LinkConditions) {
        self.links.set_general(conditions);
    }

    /// Pauses or resumes the node. A paused node behaves like a stopped process: its connections
    /// stay open, but it neither reads, writes nor mines, and requests wait. Peers are not
    /// penalized for the time.
    pub fn set_paused(&self, paused: bool) {
        self.pause.set(if paused { RunMode::Paused } else { RunMode::Running });
    }

    /// Makes the node misbehave: it writes one byte per second after the handshake.
    pub fn set_slow_writes(&self, on: bool) {
        self.pause.set_slow_writes(on);
    }

    /// Shuts the node down: disconnects from all peers, stores everything, and frees the port.
    /// Takes at most 5 s, or 55 s if it is still storing the snapshot that it has started from. A
    /// paused node resumes first.
    ///
    /// # Errors
    /// Fails if the last blocks could not be stored.
    pub async fn stop(mut self) -> Result<(), StopError> {
        self.set_paused(false);
        self.command(Command::Shutdown);
        self.finished().await
    }

    /// Ends the node like `kill -9`: connections are reset, and what is not stored is lost. Returns
    /// when the port is free and the store closed, which takes at most 5 s.
    pub async fn kill(mut self) {
        self.pause.set(RunMode::Killed);
        // The result is ignored, because a kill is meant to lose the blocks that aren't stored.
        let _ = self.finished().await;
    }

    async fn finished(&mut self) -> Result<(), StopError> {
        match tokio::time::timeout(STOP_TIMEOUT, &mut self.task).await {
            Ok(Ok(result)) => result,
            Ok(Err(_)) => Err(StopError::new("the node panicked")),
            Err(_) => {
                tracing::error!("the node did not stop in time: this is a bug");
                self.task.abort();
                Err(StopError::new("the node did not stop in time"))
            }
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The driver shuts down once all senders of requests are gone, but not while it is paused.
        self.set_paused(false);
    }
}

#[cfg(test)]
mod tests;
