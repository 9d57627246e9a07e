//! Blocks, headers, and the Merkle root of a block's transactions.

use super::{AccountId, BlockId, Hash256, Seal, Transaction, TxId, encode, memo, seal};
use sha2::{Digest, Sha256};
use std::fmt;

/// A block header.
#[derive(Clone, Copy, Debug, PartialEq, Eq, bincode::Encode, bincode::Decode)]
pub struct Header {
    /// Version of the consensus rules.
    pub version: u16,
    /// Number of blocks before this one.
    pub height: u64,
    /// Id of the previous block.
    pub parent: BlockId,
    /// Merkle root of the transaction ids.
    pub tx_root: Hash256,
    /// Root of the state after this block.
    pub state_root: Hash256,
    /// Unix time in milliseconds.
    pub time: u64,
    /// Number of the stream that the block belongs to.
    pub stream: u8,
    /// The work that this block adds to the chain: the expected number of hashes, plot entries or
    /// lottery weights needed to find the seal within the block time.
    pub difficulty: u64,
    /// The account that receives the block's reward and fees.
    pub miner: AccountId,
    /// The proof that makes the header costly to forge.
    pub seal: Seal,
}

/// A block: a header and its transactions.
#[derive(Clone, PartialEq, Eq, bincode::Encode)]
pub struct Block {
    /// The block's header.
    pub header: Header,
    /// The block's transactions, in the order of their execution.
    pub transactions: Vec<Transaction>,
}

impl Header {
    /// Size of the canonical encoding in bytes, without the domain tag.
    pub const SIZE: usize = 2 + 8 + 32 + 32 + 32 + 8 + 1 + 8 + 32 + 1 + 8;

    /// The block's id: double SHA-256 of the canonical encoding.
    pub fn id(&self) -> BlockId {
        memo::header_id(self, || {
            BlockId(encode::header_hash(encode::header_midstate(self), self.seal.number()))
        })
    }

    /// Returns the proof-of-work target for a difficulty: the highest block id that meets it.
    pub fn target(difficulty: u64) -> BlockId {
        let mut id = [u8::MAX; 32];
        id[..16].copy_from_slice(&seal::target(difficulty).to_be_bytes());
        BlockId(id)
    }

    /// Returns whether the header, whose hash is `id`, meets the proof-of-work target of the
    /// difficulty that it claims. Whether that difficulty is right, and whether a seal that needs
    /// no work is valid, depends on the ancestors.
    pub fn has_work(&self, id: &BlockId) -> bool {
        !matches!(self.seal, Seal::Work { .. }) || seal::meets(id, self.difficulty)
    }
}

impl Block {
    /// Size in bytes of a block without transactions: the header and the transaction count, a u32.
    pub(super) const EMPTY_SIZE: usize = Header::SIZE + 4;

    /// Returns the block's id, which is the hash of its header.
    pub fn id(&self) -> BlockId {
        self.header.id()
    }

    /// Size of the canonical encoding in bytes, without domain tags.
    pub fn size(&self) -> usize {
        Self::EMPTY_SIZE + self.transactions.len() * Transaction::SIZE
    }

    /// Ids of the transactions, in order.
    pub fn transaction_ids(&self) -> Vec<TxId> {
        self.transactions.iter().map(Transaction::id).collect()
    }

    /// Whether the transactions match the header's Merkle root.
    pub(crate) fn body_matches(&self) -> bool {
        transaction_root(&self.transaction_ids()) == self.header.tx_root
    }
}

impl fmt::Debug for Block {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Block")
            .field("id", &self.id())
            .field("height", &self.header.height)
            .field("transactions", &self.transactions.len())
            .finish_non_exhaustive()
    }
}

// With a tag of 23 bytes, SHA-256 processes one block for a leaf and two for an inner node.
const LEAF_TAG: &[u8; 23] = b"rumormill/merkle/leaf/1";
const NODE_TAG: &[u8; 23] = b"rumormill/merkle/node/1";
const EMPTY_TAG: &[u8; 24] = b"rumormill/merkle/empty/1";

/// The Merkle root of transaction ids, in order.
///
/// The tree is that of RFC 6962: leaves and inner nodes have different tags, and a node without a
/// sibling moves up unchanged. Different lists have different roots. In Bitcoin's tree, which pairs
/// such a node with itself, they can have the same root (CVE-2012-2459), so a changed body could
/// get a valid header marked as invalid.
pub fn transaction_root(ids: &[TxId]) -> Hash256 {
    memo::transaction_root(ids, || merkle_root(ids))
}

fn merkle_root(ids: &[TxId]) -> Hash256 {
    let mut level: Vec<[u8; 32]> = ids.iter().map(|id| merkle_hash(LEAF_TAG, &id.0, &[])).collect();
    while level.len() > 1 {
        let parents = level.chunks(2).map(|pair| match pair {
            [left, right] => merkle_hash(NODE_TAG, left, right),
            single => single[0],
        });
        level = parents.collect();
    }
    Hash256(level.first().copied().unwrap_or_else(|| Sha256::digest(EMPTY_TAG).into()))
}

fn merkle_hash(tag: &[u8], left: &[u8], right: &[u8]) -> [u8; 32] {
    Sha256::new().chain_update(tag).chain_update(left).chain_update(right).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn header() -> Header {
        Header {
            version: 1,
            height: 2,
            parent: BlockId([3; 32]),
            tx_root: Hash256([4; 32]),
            state_root: Hash256([5; 32]),
            time: 6,
            stream: 0,
            difficulty: 8,
            miner: AccountId([9; 32]),
            seal: Seal::Work { nonce: 10 },
        }
    }

    /// Other implementations must compute the same id.
    #[test]
    fn id_is_the_double_hash_of_the_canonical_encoding() {
        let mut bytes = b"rumormill/header/1".to_vec();
        bytes.extend([1, 0, 2, 0, 0, 0, 0, 0, 0, 0]);
        bytes.extend([[3; 32], [4; 32], [5; 32]].concat());
        bytes.extend([6, 0, 0, 0, 0, 0, 0, 0, 0, 8, 0, 0, 0, 0, 0, 0, 0]);
        bytes.extend([9; 32]);
        bytes.extend([0, 10, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(bytes.len(), 18 + Header::SIZE);
        assert_eq!(header().id().0[..], Sha256::digest(Sha256::digest(bytes))[..]);
    }

    #[test]
    fn id_covers_every_field() {
        let h = header();
        let other = [
            h,
            Header { version: 0, ..h },
            Header { height: 0, ..h },
            Header { parent: BlockId([0; 32]), ..h },
            Header { tx_root: Hash256([0; 32]), ..h },
            Header { state_root: Hash256([0; 32]), ..h },
            Header { time: 0, ..h },
            Header { stream: 1, ..h },
            Header { difficulty: 0, ..h },
            Header { miner: AccountId([0; 32]), ..h },
            Header { seal: Seal::Work { nonce: 0 }, ..h },
        ];
        let ids: std::collections::BTreeSet<_> = other.iter().map(Header::id).collect();
        assert_eq!(ids.len(), other.len());
    }

    #[test]
    fn size_body_and_seal_are_checked() {
        let block = Block { header: header(), transactions: Vec::new() };
        assert_eq!(block.size(), Header::SIZE + 4);
        assert!(!block.body_matches());
        assert!(Header { difficulty: 1, ..header() }.has_work(&header().id()));
        assert!(!Header { difficulty: u64::MAX, ..header() }.has_work(&header().id()));
    }

    fn ids(bytes: &[u8]) -> Vec<TxId> {
        bytes.iter().map(|byte| TxId([*byte; 32])).collect()
    }

    /// RFC 6962, section 2.1: split at the largest power of two below the length.
    fn by_definition(ids: &[TxId]) -> [u8; 32] {
        match ids {
            [] => Sha256::digest(EMPTY_TAG).into(),
            [id] => merkle_hash(LEAF_TAG, &id.0, &[]),
            _ => {
                let split = ids.len().next_power_of_two() / 2;
                merkle_hash(NODE_TAG, &by_definition(&ids[..split]), &by_definition(&ids[split..]))
            }
        }
    }

    proptest! {
        #[test]
        fn transaction_root_follows_its_definition(
            bytes in prop::collection::vec(any::<u8>(), 0..70),
        ) {
            prop_assert_eq!(transaction_root(&ids(&bytes)).0, by_definition(&ids(&bytes)));
        }

        #[test]
        fn different_lists_have_different_transaction_roots(
            a in prop::collection::vec(0u8..3, 0..9),
            b in prop::collection::vec(0u8..3, 0..9),
        ) {
            prop_assert_eq!(a == b, transaction_root(&ids(&a)) == transaction_root(&ids(&b)));
        }
    }

    #[test]
    fn repeated_ids_change_the_transaction_root() {
        assert_ne!(transaction_root(&ids(&[1, 2, 3])), transaction_root(&ids(&[1, 2, 3, 3])));
        assert_ne!(
            transaction_root(&ids(&[1, 2, 3, 4, 5, 6])),
            transaction_root(&ids(&[1, 2, 3, 4, 5, 6, 5, 6]))
        );
    }

    #[test]
    fn inner_node_is_not_a_leaf() {
        let pair = merkle_hash(
            NODE_TAG,
            &merkle_hash(LEAF_TAG, &[1; 32], &[]),
            &merkle_hash(LEAF_TAG, &[2; 32], &[]),
        );
        assert_eq!(transaction_root(&ids(&[1, 2])).0, pair);
        assert_ne!(transaction_root(&[TxId(pair)]).0, pair);
        assert_ne!(transaction_root(&[]).0, [0; 32]);
    }
}
