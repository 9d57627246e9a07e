//! Shutting a node down, or killing it.

use super::Driver;
use crate::net::StopError;
use crate::net::inbox::InboxReceiver;
use crate::net::limits::{CONNECTION_SHUTDOWN, INPUT_BATCH, STORE_SHUTDOWN, VALIDATION_SHUTDOWN};
use crate::proto::{CloseReason, DisconnectReason, Event, Input};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout, timeout_at};

impl Driver {
    /// Ends the node like `kill -9`: sends and stores nothing more. Returns when all tasks have
    /// ended and the store is closed.
    pub(super) async fn kill(mut self, mut listening: JoinSet<()>) -> Result<(), StopError> {
        self.miner = None;
        listening.shutdown().await;
        self.abort_tasks().await;
        if timeout(STORE_SHUTDOWN, self.store.abandon()).await.is_err() {
            tracing::error!("the store still commits");
        }
        Err(StopError::new("the node was killed"))
    }

    async fn abort_tasks(&mut self) {
        if timeout(CONNECTION_SHUTDOWN, self.tasks.shutdown()).await.is_err() {
            tracing::error!("connections did not end in time: this is a bug");
        }
        self.shared.connector.close().await;
    }

    /// Handles pending results before the state machine shuts down, so that blocks in validation,
    /// perhaps this node's own, are still stored.
    pub(super) async fn finish_validations(
        &mut self,
        results: &mut mpsc::UnboundedReceiver<Input>,
    ) {
        let deadline = Instant::now() + VALIDATION_SHUTDOWN;
        let mut batch = Vec::new();
        while let Ok(input) = results.try_recv() {
            batch.push(input);
        }
        self.on_results(&mut batch);
        // Wait only for the validations that are pending at this point, because during
        // synchronization each one starts another.
        let mut pending = self.pending.validations;
        while pending > 0 {
            match timeout_at(deadline, results.recv()).await {
                Ok(Some(input)) => {
                    pending -= usize::from(matches!(input, Input::Validated(_)));
                    batch.push(input);
                    self.on_results(&mut batch);
                }
                Ok(None) | Err(_) => return,
            }
        }
    }

    /// Shuts the node down: sends queued messages, closes connections and commits the store. Each
    /// step has its own timeout.
    pub(super) async fn shut_down(
        mut self,
        inbox: &mut InboxReceiver,
        results: &mut mpsc::UnboundedReceiver<Input>,
        deadline: Instant,
    ) -> Result<(), StopError> {
        self.stopping = true;
        self.miner = None;
        for connection in self.connections.values_mut() {
            connection.closing = true;
            // A connection that the state machine has already closed keeps its reason.
            connection.handle.close(CloseReason::Graceful(DisconnectReason::ShuttingDown));
        }
        let mut items = Vec::new();
        let mut batch = Vec::new();
        while !self.tasks.is_empty() {
            self.check_deadline();
            tokio::select! {
                _ = inbox.recv_many(&mut items, INPUT_BATCH) => self.on_items(&mut items),
                _ = results.recv_many(&mut batch, INPUT_BATCH) => self.on_results(&mut batch),
                _ = self.tasks.join_next() => {}
                () = &mut self.timer, if !self.stopped => {}
                () = tokio::time::sleep_until(deadline) => break,
            }
        }
        self.abort_tasks().await;
        self.publish(Event::Stopped);
        self.store.finish_in_time().await
    }
}
