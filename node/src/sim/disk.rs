//! A node's disk. It answers at once, unless it's slow. Then requests wait, and their batches merge
//! as they do on the store's thread.

use super::host::{Context, SimulatedHost};
use super::queue::SimEvent;
use crate::chain::{Block, BlockId};
use crate::proto::Input;
use crate::store::{Batch, StoreError, WriteQueue};
use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

#[derive(Default)]
pub(super) struct Disk {
    pub(super) is_full: bool,
    pub(super) latency: Duration,
    /// The queued changes that the store hasn't committed yet.
    pub(super) unstored: WriteQueue,
    waiting: Vec<DiskRequest>,
}

#[expect(clippy::large_enum_variant, reason = "most requests are batches, and never wait")]
pub(super) enum DiskRequest {
    Store(Batch),
    Confirm(u64),
    Load(u64, Vec<BlockId>),
}

impl Disk {
    /// Discards the pending reads and writes, because the node's process has ended.
    pub(super) fn discard_requests(&mut self) {
        self.unstored = WriteQueue::default();
        self.waiting.clear();
    }
}

impl SimulatedHost {
    pub(super) fn use_disk(&mut self, request: DiskRequest, cx: &mut Context<'_>) {
        if self.disk.waiting.is_empty() {
            if self.disk.latency.is_zero() {
                return self.serve_disk([request], &mut cx.worker.answers);
            }
            self.schedule(cx.now + self.disk.latency, SimEvent::DiskReady);
        }
        self.disk.waiting.push(request);
    }

    /// Serves all requests that are waiting for the simulated disk, and returns the answers.
    pub(super) fn flush_disk(&mut self) -> VecDeque<Input> {
        let requests = std::mem::take(&mut self.disk.waiting);
        let mut answers = VecDeque::new();
        self.serve_disk(requests, &mut answers);
        answers
    }

    fn serve_disk(
        &mut self,
        requests: impl IntoIterator<Item = DiskRequest>,
        answers: &mut VecDeque<Input>,
    ) {
        let mut requests = requests.into_iter().peekable();
        while let Some(request) = requests.next() {
            match request {
                DiskRequest::Store(batch) => {
                    self.disk.unstored.push(batch);
                    if !matches!(requests.peek(), Some(DiskRequest::Store(_))) {
                        answers.extend(self.commit());
                    }
                }
                DiskRequest::Confirm(number) => {
                    if self.disk.unstored.is_empty() {
                        answers.push_back(Input::Confirmed(number));
                    }
                }
                DiskRequest::Load(request, ids) => {
                    let blocks =
                        ids.into_iter().map(|id| (id, self.read_block(&id, answers))).collect();
                    answers.push_back(Input::Loaded { request, blocks });
                }
            }
        }
    }

    fn read_block(&self, id: &BlockId, answers: &mut VecDeque<Input>) -> Option<Arc<Block>> {
        self.store.block(id).unwrap_or_else(|error| {
            answers.push_back(Input::ReadFailed(error.to_string()));
            None
        })
    }

    fn commit(&mut self) -> Option<Input> {
        let result = match self.check_disk() {
            Ok(()) => self.disk.unstored.commit(|batch| self.store.commit(batch))?,
            Err(error) => Err(error),
        };
        Some(result.map_or_else(|error| Input::StoreFailed(error.to_string()), Input::Stored))
    }

    pub(super) fn check_disk(&self) -> Result<(), StoreError> {
        if self.disk.is_full {
            return Err(StoreError::Full { path: PathBuf::from(format!("n{}", self.index)) });
        }
        Ok(())
    }
}
