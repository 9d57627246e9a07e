//! What a stage keeps from its run for panels that show more than the present.

use super::StageFigure;
use rumormill_node::chain::{AccountId, Block, BlockId, Hash256, Header, Seal, Transaction};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use std::net::SocketAddr;
use std::time::Duration;

/// One hole punch, with the times at which its two nodes captured its messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HolePunch {
    /// The node that asked for an introduction, and the one that it was introduced to.
    pub sides: [PunchSide; 2],
    /// The node that introduced the two sides of the hole punch: their common peer.
    pub via: u32,
    /// When the initiator of the hole punch asked for the introduction.
    pub requested: Duration,
    /// When the initiator sent its handshake over the new connection, and when it got the answer.
    pub handshake: [Duration; 2],
    /// When the introducing node `via` tried to dial the initiator of the hole punch, if it has
    /// reported that it didn't get through.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blocked_dial: Option<Duration>,
}

/// The part that one of the two nodes played in a hole punch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PunchSide {
    pub node: u32,
    /// When the introduction arrived at this side of the hole punch.
    pub introduced: Duration,
    /// The address that this node was told to dial for the hole punch.
    pub target: SocketAddr,
    /// The time at which this node was told to dial its peer for the hole punch.
    pub dialed: Duration,
}

/// A whole block with proof of work, in a form that a recording can hold.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopiedBlock {
    version: u16,
    height: u64,
    parent: BlockId,
    tx_root: Hash256,
    state_root: Hash256,
    time: u64,
    stream: u8,
    difficulty: u64,
    miner: AccountId,
    nonce: u64,
    transactions: Vec<Transaction>,
}

impl CopiedBlock {
    /// Copies a block for a recording, or returns `None` if it isn't sealed with proof of work.
    pub(crate) fn new(block: &Block) -> Option<Self> {
        let Header {
            version,
            height,
            parent,
            tx_root,
            state_root,
            time,
            stream,
            difficulty,
            miner,
            seal,
        } = block.header;
        let Seal::Work { nonce } = seal else { return None };
        let transactions = block.transactions.clone();
        Some(Self {
            version,
            height,
            parent,
            tx_root,
            state_root,
            time,
            stream,
            difficulty,
            miner,
            nonce,
            transactions,
        })
    }

    pub fn to_block(&self) -> Block {
        let &Self {
            version,
            height,
            parent,
            tx_root,
            state_root,
            time,
            stream,
            difficulty,
            miner,
            nonce,
            ..
        } = self;
        let seal = Seal::Work { nonce };
        let header = Header {
            version,
            height,
            parent,
            tx_root,
            state_root,
            time,
            stream,
            difficulty,
            miner,
            seal,
        };
        Block { header, transactions: self.transactions.clone() }
    }
}

/// Returns the plain SHA-256 of a text, which the panel `hash` shows, and which anyone can check
/// with another program.
pub fn hash_of_text(text: &str) -> Hash256 {
    Hash256(Sha256::digest(text).into())
}

/// The figures at the end of a lesson's two runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// The settings in which the second run differs from the first.
    pub change: String,
    /// Each figure with its value before and after the change, where it was measured. The first is
    /// the one that the lesson's answer is about.
    pub figures: Vec<(StageFigure, [Option<u64>; 2])>,
    /// The student's prediction of the result, in their own words.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub prediction: String,
}
