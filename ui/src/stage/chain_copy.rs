//! A copy of real blocks that the user can change and mine again. It is hashed and checked with the
//! node's own code.

use super::search::Search;
use crate::state::input_line::InputLine;
use rumormill_node::chain::{Block, Seal, transaction_root};
use rumormill_scenario::preset::CopiedBlock;
use rumormill_scenario::values::parse_coins;
use std::time::Duration;

pub(crate) struct ChainCopy {
    original: Vec<CopiedBlock>,
    pub blocks: Vec<Block>,
    /// The index of the selected block in the copied chain.
    pub selected: usize,
    /// The input line for the selected block's payment amount, while the user is typing one.
    pub input: Option<AmountInput>,
    /// The nonce search that is running, or else the last one, with the index of its block.
    pub search: Option<(usize, Search)>,
}

pub(crate) struct AmountInput {
    pub line: InputLine,
    /// The payment's amount before editing, which it keeps while the input isn't a valid amount.
    pub previous: u64,
}

impl AmountInput {
    /// Parses the typed amount of coins, or returns `None` if it's invalid. A trailing decimal
    /// point is accepted.
    pub(super) fn amount(&self) -> Option<u64> {
        parse_coins(self.line.text().trim().trim_end_matches('.')).ok()
    }
}

/// Why nodes would reject a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// The block's hash is above the proof-of-work target.
    Work,
    /// The previous block no longer has the hash that this block names as its parent.
    Parent,
    /// The block's first payment isn't the one that the payer signed.
    Signature,
    /// The block itself is valid, but an earlier block isn't.
    Ancestor,
}

impl ChainCopy {
    /// Creates an editable copy of the blocks. The middle one is selected, so that the effects of a
    /// change show on both sides of it.
    pub(crate) fn new(original: &[CopiedBlock]) -> Self {
        let blocks = original.iter().map(CopiedBlock::to_block).collect();
        Self {
            original: original.to_vec(),
            blocks,
            selected: original.len() / 2,
            input: None,
            search: None,
        }
    }

    pub(crate) fn is_of(&self, original: &[CopiedBlock]) -> bool {
        self.original == original
    }

    pub(crate) fn start_over(&mut self) {
        *self = Self::new(&self.original);
    }

    pub(crate) fn select(&mut self, position: usize) {
        self.selected = position.min(self.blocks.len() - 1);
    }

    /// Returns the block at an index as it was mined, without the user's changes.
    pub(crate) fn original(&self, position: usize) -> Block {
        self.original[position].to_block()
    }

    /// Returns the amount of the selected block's first payment, if it has any.
    pub(crate) fn amount(&self) -> Option<u64> {
        Some(self.blocks[self.selected].transactions.first()?.transfer.amount)
    }

    /// Applies an edit to the amount that is being typed, and updates the block's payment to match.
    pub(super) fn edit(&mut self, change: &mut dyn FnMut(&mut InputLine)) {
        let Some(input) = &mut self.input else { return };
        change(&mut input.line);
        let amount = input.amount().unwrap_or(input.previous);
        self.set_amount(amount);
    }

    /// Sets the amount of the selected block's first payment, and recomputes the Merkle root. The
    /// signature stays, since only the payer could make a new one.
    fn set_amount(&mut self, amount: u64) {
        let block = &mut self.blocks[self.selected];
        let Some(payment) =
            block.transactions.first_mut().filter(|payment| payment.transfer.amount != amount)
        else {
            return;
        };
        payment.transfer.amount = amount;
        block.header.tx_root = transaction_root(&block.transaction_ids());
        self.search = None;
    }

    /// Relinks the selected block to the one before it, and begins to search for a new nonce.
    /// Returns false if it needs none.
    pub(crate) fn mine(&mut self) -> bool {
        let position = self.selected;
        if self.has_work(position) && self.has_parent(position) {
            return false;
        }

        if position > 0 {
            self.blocks[position].header.parent = self.blocks[position - 1].id();
        }
        self.search = Some((position, Search::new(self.blocks[position].header.difficulty)));
        true
    }

    pub(crate) fn is_mining(&self) -> bool {
        self.search.as_ref().is_some_and(|(_, search)| search.is_running)
    }

    /// Advances the animated nonce search by the elapsed time, and returns whether anything has
    /// changed.
    pub(crate) fn advance(&mut self, by: Duration) -> bool {
        let Some((position, search)) = &mut self.search else { return false };
        let header = &mut self.blocks[*position].header;
        search.advance(by, &mut |nonce| {
            header.seal = Seal::Work { nonce };
            header.id()
        })
    }

    pub(crate) fn has_work(&self, position: usize) -> bool {
        let header = &self.blocks[position].header;
        header.has_work(&header.id())
    }

    /// Returns whether a block's parent hash matches the previous block. That is always true of the
    /// first block, whose parent isn't in the copy.
    pub(crate) fn has_parent(&self, position: usize) -> bool {
        position == 0 || self.blocks[position].header.parent == self.blocks[position - 1].id()
    }

    /// Returns whether a block's first payment, the only one that can be changed, still has a valid
    /// signature.
    pub(crate) fn has_signature(&self, position: usize) -> bool {
        self.blocks[position]
            .transactions
            .first()
            .is_none_or(|payment| payment.verify(payment.transfer.chain).is_ok())
    }

    /// Returns the first reason for which a node would reject a block, or `None` if it's valid.
    pub(crate) fn flaw(&self, position: usize) -> Option<Flaw> {
        if !self.has_work(position) {
            Some(Flaw::Work)
        } else if !self.has_parent(position) {
            Some(Flaw::Parent)
        } else if !self.has_signature(position) {
            Some(Flaw::Signature)
        } else {
            self.flaw(position.checked_sub(1)?).map(|_| Flaw::Ancestor)
        }
    }
}
