//! Counts the blocks that users request; see [`Command::MineBlock`](super::Command::MineBlock).
//!
//! Requests are served in order, each by a block of its own that has joined the main chain. While a
//! block is validated, another one with the same parent can become the tip. Its request then waits
//! for the next block.

use crate::chain::{BlockId, Ledger};

#[derive(Default)]
pub(crate) struct BlockRequests {
    /// The number of mining requests for which no block has been found yet.
    waiting: u32,
    /// The block that has been found for the oldest request, until the tip changes.
    found: Option<BlockId>,
    last_served: Option<ServedRequest>,
}

/// A user's request to mine a block, whose block has joined the main chain.
#[derive(Clone, Copy)]
pub(crate) struct ServedRequest {
    /// The sequence number of the mining request, counted from 1.
    pub(crate) number: u64,
    pub(crate) block: BlockId,
}

impl BlockRequests {
    pub(super) fn add(&mut self) {
        self.waiting = self.waiting.saturating_add(1);
    }

    /// Returns the number of requested blocks that still have to be mined.
    pub(super) fn waiting(&self) -> u32 {
        self.waiting
    }

    /// Returns the sequence number of the most recent request to mine a block.
    pub(crate) fn latest(&self) -> u64 {
        self.served() + u64::from(self.found.is_some()) + u64::from(self.waiting)
    }

    pub(crate) fn last_served(&self) -> Option<ServedRequest> {
        self.last_served
    }

    fn served(&self) -> u64 {
        self.last_served.map_or(0, |request| request.number)
    }

    /// Assigns a newly mined block to the oldest waiting request, unless an earlier block is still
    /// pending: of several with the same parent, only one can join the main chain.
    pub(super) fn on_found(&mut self, id: BlockId) {
        if self.waiting > 0 && self.found.is_none() {
            self.waiting -= 1;
            self.found = Some(id);
        }
    }

    /// Fulfills the oldest pending request to mine a block with one that the node withholds from
    /// the network. Such a block may never join the main chain, so it counts immediately.
    pub(super) fn on_withheld(&mut self, block: BlockId) {
        if self.waiting > 0 {
            self.waiting -= 1;
            self.last_served = Some(ServedRequest { number: self.served() + 1, block });
        }
    }

    pub(super) fn on_new_tip(&mut self, ledger: &Ledger) {
        let Some(block) = self.found.take() else { return };
        let has_joined = ledger
            .header(&block)
            .is_some_and(|header| ledger.at_height(header.height) == Some(block));
        if has_joined {
            self.last_served = Some(ServedRequest { number: self.served() + 1, block });
        } else {
            self.add();
        }
    }
}
