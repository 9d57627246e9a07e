//! The recent published messages, which peers can request whole or by their pieces.

use crate::chain::{Hash256, NodeId};
use crate::proto::limits::PUBLICATIONS;
use crate::util::RecentMap;
use crate::wire::{Message, Piece, encoded_len, piece_id, piece_index};
use std::sync::Arc;

/// A large message is kept only as its pieces. In a simulation, all nodes then share its data.
enum Entry {
    Whole(Message),
    Cut { first_piece: Hash256 },
}

struct Cut {
    id: Hash256,
    pieces: Vec<Arc<Piece>>,
}

/// What a node has under an id.
#[derive(Clone, Copy)]
pub(super) enum Kept<'a> {
    Whole(&'a Message),
    Piece(&'a Arc<Piece>),
    /// A whole message, of which these are all the pieces.
    Joined(&'a [Arc<Piece>]),
}

impl Kept<'_> {
    pub(super) fn to_message(self) -> Message {
        match self {
            Self::Whole(message) => message.clone(),
            Self::Piece(piece) => Message::Piece { piece: Arc::clone(piece) },
            Self::Joined(pieces) => Piece::join(pieces),
        }
    }

    /// Returns about how many bytes it takes to send this.
    pub(super) fn bytes(self) -> usize {
        match self {
            Self::Whole(message) => encoded_len(message),
            Self::Piece(_) => encoded_len(&self.to_message()),
            Self::Joined(pieces) => pieces[0].size as usize,
        }
    }

    pub(super) fn is_from(self, node: &NodeId) -> bool {
        match self {
            Self::Whole(message) => {
                matches!(message, Message::Publish { origin, .. } if origin == node)
            }
            Self::Piece(piece) => piece.origin == *node,
            Self::Joined(pieces) => pieces[0].origin == *node,
        }
    }
}

/// The last [`PUBLICATIONS`] complete messages.
pub(super) struct Cache {
    messages: RecentMap<Hash256, Entry>,
    /// The large messages, by the id of their first piece.
    cuts: RecentMap<Hash256, Cut>,
}

impl Default for Cache {
    fn default() -> Self {
        Self { messages: RecentMap::new(PUBLICATIONS), cuts: RecentMap::new(PUBLICATIONS) }
    }
}

impl Cache {
    /// Returns the number of messages. Only newer ones evict older ones, so it also tells whether
    /// the node has relayed any.
    pub(super) fn len(&self) -> usize {
        self.messages.len()
    }

    /// Adds a message, with its pieces if it has any.
    pub(super) fn insert(&mut self, id: Hash256, message: &Message, pieces: Vec<Arc<Piece>>) {
        let Some(first) = pieces.first() else {
            return self.messages.insert(id, Entry::Whole(message.clone()));
        };
        let first_piece = first.id();
        self.messages.insert(id, Entry::Cut { first_piece });
        self.cuts.insert(first_piece, Cut { id, pieces });
    }

    /// Returns the message or the piece with this id.
    pub(super) fn get(&self, id: &Hash256) -> Option<Kept<'_>> {
        match self.messages.get(id) {
            Some(Entry::Whole(message)) => Some(Kept::Whole(message)),
            Some(Entry::Cut { first_piece }) => {
                Some(Kept::Joined(&self.cuts.get(first_piece)?.pieces))
            }
            None => {
                let cut = self.cuts.get(&piece_id(*id, 0))?;
                cut.pieces.get(piece_index(id)).map(Kept::Piece)
            }
        }
    }

    /// Returns the id of the message whose first piece has this id.
    pub(super) fn message_id(&self, first_piece: &Hash256) -> Option<Hash256> {
        Some(self.cuts.get(first_piece)?.id)
    }
}
