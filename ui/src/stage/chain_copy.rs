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
    /// The position of the selected block.
    pub selected: usize,
    /// Its amount, while the user types that.
    pub input: Option<AmountInput>,
    /// The search that is running, or else the last one, with the position of its block.
    pub search: Option<(usize, Search)>,
}

pub(crate) struct AmountInput {
    pub line: InputLine,
    /// What the payment has while the line is no amount.
    pub previous: u64,
}

impl AmountInput {
    /// A point at the end is the beginning of the decimals.
    pub(super) fn amount(&self) -> Option<u64> {
        parse_coins(self.line.text().trim().trim_end_matches('.')).ok()
    }
}

/// Why nodes would reject a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flaw {
    /// Its hash is above the target.
    Work,
    /// The block before it no longer has the hash that it names.
    Parent,
    /// Its first payment isn't the one that the payer signed.
    Signature,
    /// It is sound itself, but an earlier block isn't.
    Ancestor,
}

impl ChainCopy {
    /// The block in the middle is selected, so that one sees what happens on both sides of it.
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

    /// The block at a position as its miner made it.
    pub(crate) fn original(&self, position: usize) -> Block {
        self.original[position].to_block()
    }

    /// The amount of the selected block's first payment, if it has any.
    pub(crate) fn amount(&self) -> Option<u64> {
        Some(self.blocks[self.selected].transactions.first()?.transfer.amount)
    }

    /// The payment follows each change of the input.
    pub(super) fn edit(&mut self, change: &mut dyn FnMut(&mut InputLine)) {
        let Some(input) = &mut self.input else { return };
        change(&mut input.line);
        let amount = input.amount().unwrap_or(input.previous);
        self.set_amount(amount);
    }

    /// Changes that amount, and the Merkle root with it. Only the payer could make a new signature.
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

    /// Puts the selected block on top of the one before it, and begins to search for its nonce.
    /// Returns false if it needs no new one.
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

    /// Lets time pass on the screen. Returns whether anything has changed.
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

    /// The parent of the first block isn't in the copy, so it can't change.
    pub(crate) fn has_parent(&self, position: usize) -> bool {
        position == 0 || self.blocks[position].header.parent == self.blocks[position - 1].id()
    }

    /// Only the first payment can be changed.
    pub(crate) fn has_signature(&self, position: usize) -> bool {
        self.blocks[position]
            .transactions
            .first()
            .is_none_or(|payment| payment.verify(payment.transfer.chain).is_ok())
    }

    /// The first thing that a node would find wrong with a block.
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
