//! The queue from the connections to the node task.
//!
//! The queue is bounded by weight: a connection whose input does not fit stops reading until it
//! does. Each connection has a share of the total, so a flood from one delays the inputs of others
//! only briefly.

use super::connection_handle::ConnectionHandle;
use super::limits::{INBOX_SHARE, INBOX_WEIGHT, INPUT_WEIGHT};
use super::secure::Transport;
use crate::chain::NodeId;
use crate::proto::{ConnectionId, Direction, DisconnectReason, Input};
use std::future::Future;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use tokio::sync::{AcquireError, OwnedSemaphorePermit, Semaphore, mpsc};

pub enum Item {
    /// A warning that the listener has refused a connection that the user may have wanted.
    Warning(String),
    /// A connection is established. The first item of each connection.
    Connected {
        connection: ConnectionId,
        address: SocketAddr,
        direction: Direction,
        peer: NodeId,
        handle: Arc<ConnectionHandle>,
    },
    /// A node with another transport dialed this one, and was refused.
    TransportMismatch {
        address: SocketAddr,
        theirs: Transport,
    },
    /// A connection's backlog has changed. Each connection has at most one of these in the queue.
    Backlog(ConnectionId),
    Input(Input),
}

pub struct QueuedItem {
    pub item: Item,
    /// The item's room in the inbox, which is released when this is dropped.
    pub(crate) permit: Option<Permit>,
}

/// Semaphore permits for one input: its room in the inbox, and in its connection's share of the
/// inbox.
pub(crate) type Permit = (OwnedSemaphorePermit, OwnedSemaphorePermit);

pub(crate) type PermitFuture = Pin<Box<dyn Future<Output = Result<Permit, AcquireError>> + Send>>;

/// A connection's sending end of the queue to the node task.
#[derive(Clone)]
pub struct Inbox {
    queue: mpsc::UnboundedSender<QueuedItem>,
    total: Arc<Semaphore>,
    share: Arc<Semaphore>,
}

/// The node task's receiving end of the queue from its connections.
pub type InboxReceiver = mpsc::UnboundedReceiver<QueuedItem>;

/// Creates the queue from the connections to the node task, with a sender for one connection.
/// `Inbox::for_connection` makes more.
pub fn inbox() -> (Inbox, InboxReceiver) {
    // The channel needs no bound, because the permits limit what is in it.
    let (queue, receiver) = mpsc::unbounded_channel();
    let total = Arc::new(Semaphore::new(INBOX_WEIGHT));
    let share = Arc::new(Semaphore::new(INBOX_SHARE));
    (Inbox { queue, total, share }, receiver)
}

/// Returns the permits that an input of this many bytes needs: in the whole inbox, and in its
/// connection's share. The largest input takes all of both.
fn weights(bytes: usize) -> (u32, u32) {
    let weight = bytes.saturating_add(INPUT_WEIGHT);
    (weight.min(INBOX_WEIGHT) as u32, weight.min(INBOX_SHARE) as u32)
}

impl Inbox {
    /// Returns the inbox of another connection, with its own share.
    pub(crate) fn for_connection(&self) -> Self {
        Self { share: Arc::new(Semaphore::new(INBOX_SHARE)), ..self.clone() }
    }

    /// Sends an input to the node task if the inbox has room. Otherwise returns it with a future
    /// for its permit.
    ///
    /// # Errors
    /// As [`Self::send`].
    pub(crate) fn try_send(
        &self,
        input: Input,
        bytes: usize,
    ) -> Result<Option<(Input, PermitFuture)>, DisconnectReason> {
        let (weight, share_weight) = weights(bytes);
        let total = Arc::clone(&self.total);
        let share = Arc::clone(&self.share);
        if let Ok(share) = Arc::clone(&share).try_acquire_many_owned(share_weight)
            && let Ok(total) = Arc::clone(&total).try_acquire_many_owned(weight)
        {
            self.send(Item::Input(input), Some((total, share)))?;
            return Ok(None);
        }
        let permit = async move {
            // Acquire the share first, so that a connection that waits for it takes no room from
            // others.
            let share = share.acquire_many_owned(share_weight).await?;
            let total = total.acquire_many_owned(weight).await?;
            Ok((total, share))
        };
        Ok(Some((input, Box::pin(permit))))
    }

    /// Sends an item to the node task. `permit` may be `None` only for items of which a connection
    /// has at most one queued at a time.
    ///
    /// # Errors
    /// Returns [`DisconnectReason::ShuttingDown`] if the node task has ended.
    pub(crate) fn send(&self, item: Item, permit: Option<Permit>) -> Result<(), DisconnectReason> {
        self.queue.send(QueuedItem { item, permit }).map_err(|_| DisconnectReason::ShuttingDown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::poll_fn;
    use std::task::Poll;

    fn input() -> Input {
        Input::Deadline
    }

    async fn poll_once(permit: &mut PermitFuture) -> Option<Permit> {
        poll_fn(|cx| match permit.as_mut().poll(cx) {
            Poll::Ready(permit) => Poll::Ready(permit.ok()),
            Poll::Pending => Poll::Ready(None),
        })
        .await
    }

    #[tokio::test]
    async fn flood_from_one_connection_leaves_room_for_others() {
        let (flooding, mut receiver) = inbox();
        let quiet = flooding.for_connection();
        let mut sent = 0;
        let (blocked, mut permit) = loop {
            if let Some(blocked) = flooding.try_send(input(), 33 << 10).unwrap() {
                break blocked;
            }
            sent += 1;
        };
        assert_eq!(sent, INBOX_SHARE / ((33 << 10) + INPUT_WEIGHT));
        assert!(quiet.try_send(input(), 33 << 10).unwrap().is_none());
        let largest = flooding.for_connection().try_send(input(), 16 << 20).unwrap();
        assert!(largest.is_some(), "the largest frame needs the whole queue");
        assert!(poll_once(&mut permit).await.is_none());
        let mut items = Vec::new();
        receiver.recv_many(&mut items, 1).await;
        items.clear();
        let permit = poll_once(&mut permit).await.expect("the share is free again");
        flooding.send(Item::Input(blocked), Some(permit)).unwrap();
        // Once everything is handled, all room is free.
        while receiver.try_recv().is_ok() {}
        assert_eq!(
            (flooding.total.available_permits(), flooding.share.available_permits()),
            (INBOX_WEIGHT, INBOX_SHARE)
        );
        assert!(quiet.try_send(input(), 16 << 20).unwrap().is_none());
    }

    #[tokio::test]
    async fn sending_fails_when_the_node_task_has_ended() {
        let (inbox, receiver) = inbox();
        assert!(inbox.try_send(input(), INBOX_SHARE).unwrap().is_none());
        let (_, permit) = inbox.try_send(input(), 1).unwrap().expect("the share is taken");
        drop(receiver);
        let permit = permit.await.unwrap();
        assert!(
            inbox.send(Item::Input(input()), Some(permit)).is_err()
                && inbox.try_send(input(), 1).is_err()
        );
    }
}
