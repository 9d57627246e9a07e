//! Building and sealing blocks.

use super::limits::{HEADER_VERSION, MAX_BLOCK_BYTES};
use super::validate::Execution;
use super::{
    AccountId, Block, BlockId, ChainSpec, Hash256, Header, LedgerState, PlotSource, Seal, SealKind,
    Stream, Transaction, encode, seal, transaction_root,
};
use std::sync::Arc;

/// Input for building a block. Expensive to process, so it is done outside the state machine.
#[derive(Clone)]
pub struct MiningJob {
    /// Parameters of the chain.
    pub spec: Arc<ChainSpec>,
    /// The header of the tip, which becomes the new block's parent.
    pub parent: Header,
    /// The parent's id.
    pub parent_id: BlockId,
    /// The account state after the parent block.
    pub state: LedgerState,
    /// Difficulty of the new block in each stream.
    pub difficulties: Vec<u64>,
    /// Earliest valid time of the new block, Unix milliseconds.
    pub earliest_time: u64,
    /// The account that receives the new block's reward and fees.
    pub miner: AccountId,
    /// The candidate transactions for the new block, best first.
    pub transactions: Vec<Transaction>,
    /// How far the timestamps of mined blocks are ahead of a correct clock, in milliseconds.
    pub clock_skew: i64,
    /// The miner's hash rate, in hashes per second.
    pub tries_per_second: u64,
    /// The size of the plot, in entries, that a miner computes for proofs of space if it has none
    /// of its own.
    pub plot_entries: u64,
}

/// A block template: a block that is ready to be mined, but has no seal yet.
#[derive(Clone)]
pub struct Template {
    /// The unsealed block, whose nonce or plot index is still 0.
    pub block: Block,
    spec: Arc<ChainSpec>,
    parent: Header,
    /// Earliest valid time of the block, Unix milliseconds.
    pub earliest_time: u64,
    /// How far the timestamps of mined blocks are ahead of a correct clock, in milliseconds.
    pub clock_skew: i64,
}

impl MiningJob {
    /// The difficulty of the new block in a stream.
    pub fn difficulty(&self, stream: u8) -> u64 {
        self.difficulties.get(usize::from(stream)).copied().unwrap_or(u64::MAX)
    }

    /// Builds a block of the first stream with the transactions that can be executed and fit. `now`
    /// is Unix milliseconds.
    ///
    /// Does not verify signatures, since the mempool has done so. If the reward overflows the
    /// miner's balance, the block is invalid.
    pub fn build(&self, now: u64) -> Template {
        self.build_for(0, &self.spec.first_stream(), now)
    }

    /// Builds a block template like [`MiningJob::build`], but for the stream with this number.
    pub(crate) fn build_for(&self, number: u8, stream: &Stream, now: u64) -> Template {
        let max =
            stream.max_transactions.min((MAX_BLOCK_BYTES - Block::EMPTY_SIZE) / Transaction::SIZE);
        let mut execution = Execution::new(&self.state);
        let mut transactions = Vec::with_capacity(max.min(self.transactions.len()));
        for transaction in &self.transactions {
            if transactions.len() == max {
                break;
            }
            let transfer = &transaction.transfer;
            if transfer.check(self.spec.chain).is_ok() && execution.apply(transfer).is_ok() {
                transactions.push(*transaction);
            }
        }

        // If the fees overflow the miner's balance, the block is built without transactions.
        let state = execution.finish(&self.miner, stream.reward).or_else(|_| {
            transactions.clear();
            Execution::new(&self.state).finish(&self.miner, stream.reward)
        });

        let ids: Vec<_> = transactions.iter().map(Transaction::id).collect();
        let mut template = self.draft(number, stream, now);
        template.block.header.tx_root = transaction_root(&ids);
        template.block.header.state_root = state.as_ref().unwrap_or(&self.state).root();
        template.block.transactions = transactions;
        template
    }

    /// A template without transactions and roots. It is no valid block, but it is cheap, and it has
    /// the same [wait](Template::wait).
    pub(crate) fn draft(&self, number: u8, stream: &Stream, now: u64) -> Template {
        let header = Header {
            version: HEADER_VERSION,
            height: self.parent.height.saturating_add(1),
            parent: self.parent_id,
            tx_root: Hash256::default(),
            state_root: Hash256::default(),
            time: now.saturating_add_signed(self.clock_skew).max(self.earliest_time),
            stream: number,
            difficulty: self.difficulty(number),
            miner: self.miner,
            seal: match stream.seal {
                SealKind::Work => Seal::Work { nonce: 0 },
                SealKind::Space => Seal::Space { index: 0 },
                SealKind::Clock => Seal::Clock,
            },
        };
        Template {
            block: Block { header, transactions: Vec::new() },
            spec: Arc::clone(&self.spec),
            parent: self.parent,
            earliest_time: self.earliest_time,
            clock_skew: self.clock_skew,
        }
    }
}

impl Template {
    /// Tries `count` nonces from `first`, wrapping around. Returns the sealed block if one meets
    /// the difficulty.
    pub fn search(&self, first: u64, count: u64) -> Option<Block> {
        self.search_from(&self.block.header, first, count)
    }

    /// Tries `count` nonces from `first` like [`Template::search`], with the block's time set to
    /// `now` as by [`Template::set_time`].
    pub(crate) fn search_at(&self, now: u64, first: u64, count: u64) -> Option<Block> {
        self.search_from(&Header { time: self.time_at(now), ..self.block.header }, first, count)
    }

    fn search_from(&self, header: &Header, first: u64, count: u64) -> Option<Block> {
        let midstate = encode::header_midstate(header);
        let target = seal::target(header.difficulty);
        let found = (0..count).map(|offset| first.wrapping_add(offset)).find(|nonce| {
            seal::upper_bits(&encode::header_hash(midstate.clone(), *nonce)) <= target
        });
        found.map(|nonce| {
            let header = Header { seal: Seal::Work { nonce }, ..*header };
            Block { header, transactions: self.block.transactions.clone() }
        })
    }

    /// Returns whether sealing the block takes proof of work. Otherwise the miner waits for its
    /// turn: see [`Template::wait`].
    pub fn needs_work(&self) -> bool {
        matches!(self.block.header.seal, Seal::Work { .. })
    }

    /// Seals a block of a stream without proof of work. Returns when the miner's turn comes, in
    /// Unix milliseconds of a correct clock, and the block. Returns `None` if the turn never comes.
    ///
    /// The miner waits from the time for which the template was built: when it learned of the
    /// parent.
    ///
    /// # Errors
    /// The plot cannot be read, or is damaged.
    pub fn wait(&self, plot: Option<&dyn PlotSource>) -> Result<Option<(u64, Block)>, String> {
        let mut block = self.block.clone();
        if let Seal::Space { index } = &mut block.header.seal {
            let Some(plot) = plot.filter(|plot| plot.miner() == block.header.miner) else {
                return Ok(None);
            };
            let Some(best) = plot.closest(seal::challenge(&self.parent, block.header.stream))?
            else {
                return Ok(None);
            };
            seal::check_entry(&block.header.miner, &best)?;
            *index = best.index;
        }

        let Some(wait) = seal::wait(&self.spec, &self.parent, &block.header) else {
            return Ok(None);
        };
        // The wait begins at the template's time, unless the parent's is as late or the template's
        // was raised to the earliest valid time. Then it begins at the parent's time, which is in
        // the future if the parent's miner has a faster clock.
        let is_later = block.header.time > self.earliest_time.max(self.parent.time);
        let began = if is_later { block.header.time } else { self.parent.time };
        let Some(time) = began.checked_add(wait).map(|time| time.max(self.earliest_time)) else {
            return Ok(None);
        };
        block.header.time = time;
        let by_correct_clock = time.saturating_add_signed(self.clock_skew.saturating_neg());
        Ok(Some((by_correct_clock, block)))
    }

    /// Updates the header's time. `now` is Unix milliseconds.
    pub fn set_time(&mut self, now: u64) {
        self.block.header.time = self.time_at(now);
    }

    fn time_at(&self, now: u64) -> u64 {
        now.saturating_add_signed(self.clock_skew).max(self.earliest_time)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::chain::*;

    #[test]
    fn transactions_that_cannot_be_executed_are_left_out() {
        let builder = Builder::new(easy_spec());
        let other_chain = Transaction {
            transfer: crate::chain::Transfer {
                chain: crate::chain::ChainId(9),
                ..pay(0, 0, 1, 1).transfer
            },
            ..pay(0, 0, 1, 1)
        };
        let candidates = vec![
            pay(0, 1, 1, 1),
            other_chain,
            pay(0, 0, 1, 1),
            pay(0, 1, 1, 1),
            pay(1, 0, u64::MAX, 1),
            pay(2, 0, 2_000_000, 0),
        ];
        let block = builder.job(candidates, 1).build(0).block;
        assert_eq!(block.transactions, [pay(0, 0, 1, 1), pay(0, 1, 1, 1)]);
        assert!(block.body_matches());
    }

    #[test]
    fn block_time_is_not_before_the_earliest_valid_time() {
        let builder = Builder::new(easy_spec());
        let job = builder.job(Vec::new(), 1);
        let mut template = job.build(0);
        assert_eq!(template.block.header.time, job.earliest_time);
        template.set_time(job.earliest_time + 7);
        assert_eq!(template.block.header.time, job.earliest_time + 7);
        template.set_time(5);
        assert_eq!(template.block.header.time, job.earliest_time);
    }

    #[test]
    fn search_finds_a_nonce_that_meets_the_difficulty() {
        let builder = Builder::new(easy_spec());
        let mut job = builder.job(Vec::new(), 1);
        job.difficulties = vec![500];
        let template = job.build(0);
        let block = template.search(0, 100_000).unwrap();
        let nonce = block.header.seal.number();
        assert!(block.header.has_work(&block.id()));
        assert_eq!(template.search(nonce, 1).unwrap(), block);
        assert!(template.search(0, nonce).is_none() && template.search(0, 0).is_none());
        // Continues with 0 after the last nonce.
        assert_eq!(
            template
                .search(u64::MAX - 2, nonce + 4)
                .map(|block| block.header.has_work(&block.id())),
            Some(true)
        );
        job.difficulties = vec![u64::MAX];
        assert!(job.build(0).search(u64::MAX, 100).is_none());
    }

    #[test]
    fn reward_that_overflows_the_balance_does_not_panic() {
        let mut builder = Builder::new(easy_spec());
        builder.state = builder
            .state
            .with(&[(AccountId([1; 32]), crate::chain::Account { balance: u64::MAX, nonce: 0 })]);
        assert!(builder.job(vec![pay(0, 0, 1, 1)], 1).build(0).block.transactions.is_empty());
    }
}
