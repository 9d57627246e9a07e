//! Parameters and genesis block of a chain.

use super::limits::{COIN, DEFAULT_TRIES_PER_SECOND, HEADER_VERSION, MAX_FUTURE_MS, MAX_STREAMS};
use super::{
    Account, AccountId, Block, BlockId, Header, KeyPair, LedgerState, Seal, SealKind, encode,
};

/// Number of a chain. Part of every signature, so that a transfer is valid on one chain only.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    serde::Serialize,
    serde::Deserialize,
    bincode::Encode,
    bincode::Decode,
)]
pub struct ChainId(pub u32);

/// The parameters of a stream: a class of blocks within one chain that has its own seal, difficulty
/// and reward. Each block builds on the previous block of the chain, whichever stream that belongs
/// to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stream {
    /// The consensus mechanism that seals the stream's blocks.
    pub seal: SealKind,
    /// The target time between the stream's blocks, in milliseconds.
    pub block_time_ms: u64,
    /// The difficulty of the stream's first blocks.
    pub initial_difficulty: u64,
    /// New coins for the miner of a block, in the smallest unit.
    pub reward: u64,
    /// Maximum number of transactions in a block.
    pub max_transactions: usize,
}

impl Stream {
    /// Returns how far a block's time may be ahead of the local clock, in milliseconds. Miners
    /// whose turn depends on the time must not gain from a fast clock.
    pub(super) fn max_future_ms(&self) -> u64 {
        match self.seal {
            SealKind::Work => MAX_FUTURE_MS,
            SealKind::Space | SealKind::Clock => MAX_FUTURE_MS.min(self.block_time_ms),
        }
    }
}

/// Parameters of a chain. Nodes are on the same chain if their genesis ids are equal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChainSpec {
    /// The chain's id, which is part of every signature.
    pub chain: ChainId,
    /// The consensus mechanism that seals the blocks of the chain's first stream.
    pub seal: SealKind,
    /// Target time between blocks in milliseconds.
    pub block_time_ms: u64,
    /// Difficulty of the first blocks.
    pub initial_difficulty: u64,
    /// Whether all blocks keep the initial difficulty, for experiments in which the hash power does
    /// not change.
    pub constant_difficulty: bool,
    /// New coins for the miner of a block, in the smallest unit.
    pub reward: u64,
    /// Maximum number of transactions in a block.
    pub max_transactions: usize,
    /// Time of the genesis block, Unix milliseconds.
    pub genesis_time: u64,
    /// Initial balances, sorted by account.
    pub allocation: Vec<(AccountId, u64)>,
    /// The chain's additional streams: classes of blocks with their own seal, difficulty and
    /// reward. The other fields describe the first stream. A chain has at most
    /// [`MAX_STREAMS`](super::limits::MAX_STREAMS) in all.
    pub more_streams: Vec<Stream>,
    /// Weights in the lottery of [`Seal::Clock`], sorted by account. If it is empty, all accounts
    /// have a weight of 1.
    pub weights: Vec<(AccountId, u64)>,
}

/// Seed of the faucet's key. It is public, since coins of the lab chain have no value.
const LAB_FAUCET_SEED: [u8; 32] = *b"rumormill lab faucet: public key";

/// Initial balance of the faucet: a billion coins.
const LAB_FAUCET_BALANCE: u64 = 1_000_000_000 * COIN;

/// The time of the lab chain's genesis block in Unix milliseconds: 2026-01-01T00:00:00Z.
const LAB_GENESIS_TIME: u64 = 1_767_225_600_000;

impl ChainSpec {
    /// The lab chain: a block every 4 s, and a faucet account with a public key pair.
    ///
    /// The initial difficulty suits one miner with the default hash rate.
    /// [`ChainSpec::with_miners`] sets it for others.
    pub fn lab() -> Self {
        Self {
            chain: ChainId(1),
            seal: SealKind::Work,
            block_time_ms: 4_000,
            initial_difficulty: 4 * DEFAULT_TRIES_PER_SECOND,
            constant_difficulty: false,
            reward: 50 * COIN,
            max_transactions: 10_000,
            genesis_time: LAB_GENESIS_TIME,
            allocation: vec![(Self::lab_faucet().account_id(), LAB_FAUCET_BALANCE)],
            more_streams: Vec::new(),
            weights: Vec::new(),
        }
    }

    /// Returns the parameters of the chain's first stream of blocks, which has the number 0.
    pub fn first_stream(&self) -> Stream {
        Stream {
            seal: self.seal,
            block_time_ms: self.block_time_ms,
            initial_difficulty: self.initial_difficulty,
            reward: self.reward,
            max_transactions: self.max_transactions,
        }
    }

    /// Returns the parameters of the stream with this number, if the chain has it.
    pub fn stream(&self, number: u8) -> Option<Stream> {
        match number {
            0 => Some(self.first_stream()),
            number => {
                self.more_streams.iter().take(MAX_STREAMS - 1).nth(usize::from(number) - 1).copied()
            }
        }
    }

    /// All streams with their numbers.
    pub fn streams(&self) -> impl Iterator<Item = (u8, Stream)> + '_ {
        (0..).map_while(|number| Some((number, self.stream(number)?)))
    }

    /// The most transactions in a block of any stream.
    pub fn most_transactions(&self) -> usize {
        self.streams().map(|(_, stream)| stream.max_transactions).max().unwrap_or(0)
    }

    /// The weight of an account in the lottery of [`Seal::Clock`].
    pub fn weight(&self, account: &AccountId) -> u64 {
        if self.weights.is_empty() {
            return 1;
        }
        self.weights
            .binary_search_by_key(account, |(account, _)| *account)
            .map_or(0, |position| self.weights[position].1)
    }

    /// The key pair of the lab chain's faucet.
    pub fn lab_faucet() -> KeyPair {
        KeyPair::from_seed(LAB_FAUCET_SEED)
    }

    /// Sets the block time in milliseconds, and the initial difficulty for the total hash rate of
    /// all miners.
    pub fn with_miners(self, block_time_ms: u64, tries_per_second_total: u64) -> Self {
        let tries = u128::from(block_time_ms) * u128::from(tries_per_second_total) / 1000;
        let initial_difficulty = u64::try_from(tries).unwrap_or(u64::MAX).max(1);
        Self { block_time_ms, initial_difficulty, ..self }
    }

    /// Creates the genesis block and the state after it.
    ///
    /// The block has no seal and no transactions. Its header commits to all parameters: the
    /// transaction root is a hash of the parameters, the state root is that of the allocation.
    /// Expensive for large allocations.
    pub fn genesis(&self) -> (Block, LedgerState) {
        let accounts = self
            .allocation
            .iter()
            .map(|(id, balance)| (*id, Account { balance: *balance, nonce: 0 }));
        let state = LedgerState::from_accounts(accounts);
        let header = Header {
            version: HEADER_VERSION,
            height: 0,
            parent: BlockId::default(),
            tx_root: encode::spec_hash(self),
            state_root: state.root(),
            time: self.genesis_time,
            stream: 0,
            difficulty: self.initial_difficulty.max(1),
            miner: AccountId::default(),
            seal: Seal::Work { nonce: 0 },
        };
        (Block { header, transactions: Vec::new() }, state)
    }

    /// Computes the id of the genesis block. As expensive as [`ChainSpec::genesis`].
    pub fn genesis_id(&self) -> BlockId {
        self.genesis().0.id()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn genesis_id_depends_on_every_parameter() {
        let lab = ChainSpec::lab;
        let account = AccountId([9; 32]);
        let specs = [
            lab(),
            ChainSpec { chain: ChainId(2), ..lab() },
            ChainSpec { block_time_ms: 4_001, ..lab() },
            ChainSpec { initial_difficulty: 8_001, ..lab() },
            ChainSpec { constant_difficulty: true, ..lab() },
            ChainSpec { reward: 1, ..lab() },
            ChainSpec { max_transactions: 9_999, ..lab() },
            ChainSpec { genesis_time: 0, ..lab() },
            ChainSpec { allocation: vec![], ..lab() },
            ChainSpec { allocation: vec![(account, 1)], ..lab() },
            ChainSpec { allocation: vec![(account, 2)], ..lab() },
        ];
        let ids: std::collections::BTreeSet<_> = specs.iter().map(ChainSpec::genesis_id).collect();
        assert_eq!(ids.len(), specs.len());
        assert_eq!(lab().genesis_id(), lab().genesis_id());
    }

    #[test]
    fn initial_difficulty_follows_the_hash_rate() {
        let spec = ChainSpec::lab().with_miners(1_000, 12_000);
        assert_eq!((spec.block_time_ms, spec.initial_difficulty), (1_000, 12_000));
        assert_eq!(ChainSpec::lab().with_miners(u64::MAX, u64::MAX).initial_difficulty, u64::MAX);
        assert_eq!(ChainSpec::lab().with_miners(1, 1).initial_difficulty, 1);
        assert_eq!(ChainSpec::lab().with_miners(4_000, DEFAULT_TRIES_PER_SECOND), ChainSpec::lab());
    }

    #[test]
    fn genesis_state_contains_the_faucet() {
        let (block, state) = ChainSpec::lab().genesis();
        assert_eq!(
            state.get(&ChainSpec::lab_faucet().account_id()).map(|account| account.balance),
            Some(LAB_FAUCET_BALANCE)
        );
        assert_eq!(block.header.state_root, state.root());
        assert!(block.transactions.is_empty());
    }

    /// Nodes with another genesis id cannot connect to existing networks.
    #[test]
    fn genesis_id_of_the_lab_chain_does_not_change() {
        assert_eq!(
            ChainSpec::lab().genesis_id().to_string(),
            "c2aa81d03f346258012f2a7f9bd0840b80fa8b87e6c9ac85205c7b6b6ebb5de7"
        );
    }
}
