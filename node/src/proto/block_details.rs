//! What events tell about a block beyond its place in the chain.

use crate::chain::{Block, Hash256, Header, NodeId, Seal, transaction_root};

/// The fields of a header that tie it to its transactions and to its work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct HeaderDetails {
    /// Merkle root of the transaction ids.
    pub tx_root: Hash256,
    /// The proof-of-work nonce, or `None` if the block isn't sealed with proof of work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nonce: Option<u64>,
}

impl From<&Header> for HeaderDetails {
    fn from(header: &Header) -> Self {
        Self {
            tx_root: header.tx_root,
            nonce: if let Seal::Work { nonce } = header.seal { Some(nonce) } else { None },
        }
    }
}

/// A tampered block body: transactions that don't match the Merkle root in their header.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[non_exhaustive]
pub struct ChangedBody {
    /// The peer that sent the mismatched transactions.
    pub peer: NodeId,
    /// How many transactions the peer sent.
    pub transactions: usize,
    /// The Merkle root of the received transactions, which differs from the one in the header.
    pub tx_root: Hash256,
}

impl ChangedBody {
    pub(super) fn new(peer: NodeId, block: &Block) -> Self {
        Self {
            peer,
            transactions: block.transactions.len(),
            tx_root: transaction_root(&block.transaction_ids()),
        }
    }
}
