//! The pieces of a large published message, and their Merkle proofs.
//!
//! How a message is cut depends only on its size, so all nodes cut it alike. The root covers every
//! field of the message. Pieces that prove the same root therefore always join into a valid
//! message, which is cut into those same pieces again.

use super::Message;
use super::codec::Encoding;
use super::limits::{MAX_DATA, MAX_PIECES, MAX_WHOLE_DATA, MIN_PIECE_DATA};
use crate::chain::{Hash256, NodeId};
use bytes::Bytes;
use sha2::{Digest, Sha256};
use std::ops::Range;
use std::sync::Arc;

const ROOT_TAG: &[u8] = b"rumormill/pieces/1";

/// A part of a large published message, which a node can check and pass on without the others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece {
    /// The node that first published the message, which is not authenticated.
    pub origin: NodeId,
    /// The nonce of the whole message.
    pub nonce: u64,
    /// The name of the custom protocol that receives the message.
    pub topic: String,
    /// Name of the message within its protocol.
    pub kind: String,
    /// The length of the whole message's data, in bytes.
    pub size: u32,
    /// The hash that all pieces of the message lead to.
    pub root: Hash256,
    /// The position of this piece in the message, from 0.
    pub index: u8,
    /// The hashes beside the path from this piece to the top of the Merkle tree, the lowest first.
    pub proof: Vec<[u8; 32]>,
    /// This piece's part of the message's data.
    pub data: Bytes,
}

impl Piece {
    /// Cuts a published message into its pieces. Returns none if it travels whole.
    pub fn cut(message: &Message) -> Vec<Arc<Self>> {
        let Message::Publish { origin, nonce, topic, kind, data } = message else {
            return Vec::new();
        };
        let count = piece_count(data.len());
        if count == 0 {
            return Vec::new();
        }

        let parts: Vec<_> = (0..count).map(|index| data.slice(range(data.len(), index))).collect();
        let mut level: Vec<[u8; 32]> = parts.iter().map(|part| leaf_hash(part)).collect();
        let mut levels = Vec::new();
        while level.len() > 1 {
            let parents = level.as_chunks().0.iter().map(|[left, right]| parent_hash(left, right));
            let parents = parents.collect();
            levels.push(std::mem::replace(&mut level, parents));
        }

        let mut template = Self {
            origin: *origin,
            nonce: *nonce,
            topic: topic.clone(),
            kind: kind.clone(),
            size: data.len() as u32,
            root: Hash256::default(),
            index: 0,
            proof: Vec::new(),
            data: Bytes::new(),
        };
        template.root = template.root_above(&level[0]);

        let mut pieces = Vec::with_capacity(count);
        for (index, data) in parts.into_iter().enumerate() {
            let siblings = (0..).zip(&levels).map(|(height, level)| level[(index >> height) ^ 1]);
            let proof = siblings.collect();
            pieces.push(Arc::new(Self { index: index as u8, proof, data, ..template.clone() }));
        }
        pieces
    }

    /// Joins all pieces of a message, which must be proven and in order.
    pub fn join(pieces: &[Arc<Self>]) -> Message {
        let Self { origin, nonce, topic, kind, .. } = &*pieces[0];
        let parts: Vec<&[u8]> = pieces.iter().map(|piece| &piece.data[..]).collect();
        Message::Publish {
            origin: *origin,
            nonce: *nonce,
            topic: topic.clone(),
            kind: kind.clone(),
            data: parts.concat().into(),
        }
    }

    /// Returns the id under which the piece is announced and requested.
    pub fn id(&self) -> Hash256 {
        piece_id(self.root, self.index)
    }

    /// Returns whether the piece has the place and length that its message's size implies, and its
    /// proof leads to its root.
    pub fn is_proven(&self) -> bool {
        let count = self.count();
        let index = usize::from(self.index);
        if index >= count
            || self.proof.len() != count.ilog2() as usize
            || self.data.len() != self.range().len()
        {
            return false;
        }

        let mut hash = leaf_hash(&self.data);
        for (height, sibling) in self.proof.iter().enumerate() {
            let is_left = (index >> height).is_multiple_of(2);
            hash = if is_left { parent_hash(&hash, sibling) } else { parent_hash(sibling, &hash) };
        }
        self.root_above(&hash) == self.root
    }

    /// Returns whether this is the piece that stands for its message wherever copies are counted.
    pub fn is_first(&self) -> bool {
        self.index == 0
    }

    /// Returns the number of pieces of the whole message.
    pub(crate) fn count(&self) -> usize {
        piece_count(self.size as usize)
    }

    /// Returns where a proven piece lies in the data of its message.
    pub(crate) fn range(&self) -> Range<usize> {
        range(self.size as usize, self.index.into())
    }

    /// Returns the root of this piece's message, given the `top` of its Merkle tree.
    fn root_above(&self, top: &[u8; 32]) -> Hash256 {
        let mut fields = ROOT_TAG.to_vec();
        self.origin.write(&mut fields);
        self.nonce.write(&mut fields);
        self.topic.write(&mut fields);
        self.kind.write(&mut fields);
        self.size.write(&mut fields);
        Hash256(Sha256::new().chain_update(fields).chain_update(top).finalize().into())
    }
}

/// Returns the id of a piece from its message's root, or from the id of any of its siblings.
pub(crate) fn piece_id(mut root: Hash256, index: u8) -> Hash256 {
    root.0[0] = index;
    root
}

/// Returns the index of a piece from its id.
pub(crate) fn piece_index(id: &Hash256) -> usize {
    id.0[0].into()
}

/// Returns the number of pieces of a message with `size` bytes of data, or 0 if it isn't cut. The
/// number is a power of two, so that the Merkle tree is full.
pub fn piece_count(size: usize) -> usize {
    if size <= MAX_WHOLE_DATA || size > MAX_DATA {
        return 0;
    }
    1 << (size / MIN_PIECE_DATA).min(MAX_PIECES).ilog2()
}

fn range(size: usize, index: usize) -> Range<usize> {
    let count = piece_count(size);
    size * index / count..size * (index + 1) / count
}

// Leaves and parents need no tags to tell them apart, because the size fixes the tree's height.
fn leaf_hash(data: &[u8]) -> [u8; 32] {
    Sha256::digest(data).into()
}

fn parent_hash(left: &[u8; 32], right: &[u8; 32]) -> [u8; 32] {
    Sha256::new().chain_update(left).chain_update(right).finalize().into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::gossip::noise;

    fn message(bytes: usize) -> Message {
        Message::Publish {
            origin: NodeId([1; 32]),
            nonce: 2,
            topic: "files".to_owned(),
            kind: "data".to_owned(),
            data: noise(bytes).into(),
        }
    }

    #[test]
    fn proven_pieces_join_into_their_message() {
        for (bytes, count) in [(8_193, 4), (16_383, 4), (16_384, 8), (32_768, 16), (MAX_DATA, 16)] {
            let pieces = Piece::cut(&message(bytes));
            assert_eq!(pieces.len(), count, "{bytes}");
            assert!(pieces.iter().all(|piece| piece.is_proven()), "{bytes}");
            assert_eq!(Piece::join(&pieces), message(bytes));
        }
        assert_eq!(Piece::cut(&message(MAX_WHOLE_DATA)), []);
    }

    #[test]
    fn proof_covers_every_field() {
        let changes: [fn(&mut Piece); 14] = [
            |piece| piece.origin.0[0] ^= 1,
            |piece| piece.nonce += 1,
            |piece| piece.topic.push('s'),
            |piece| piece.kind.clear(),
            |piece| piece.size += 1,
            |piece| piece.size = 0,
            |piece| piece.size = u32::MAX,
            |piece| piece.root.0[0] ^= 1,
            |piece| piece.index ^= 1,
            |piece| piece.index += 4,
            |piece| piece.proof[1][0] ^= 1,
            |piece| piece.proof.truncate(1),
            |piece| piece.data = vec![0; piece.data.len()].into(),
            |piece| piece.data.truncate(1),
        ];
        for (number, change) in changes.into_iter().enumerate() {
            let mut piece = Arc::unwrap_or_clone(Piece::cut(&message(10_000)).remove(1));
            change(&mut piece);
            assert!(!piece.is_proven(), "change {number}");
        }
    }
}
