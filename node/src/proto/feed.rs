//! The two kinds of item that spread by gossip, and the messages that each of them uses.

use crate::chain::{Hash256, TxId};
use crate::wire::Message;

/// A kind of item. Each has its own pushers, because it starts at other nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feed {
    Transactions,
    Published,
}

/// The two rounds of late announcements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    /// After about two round trips, to the peers that probably lack an item.
    Prompt,
    /// After about [`LATE_ANNOUNCEMENT`](super::limits::LATE_ANNOUNCEMENT), to all others.
    Final,
}

impl Feed {
    pub(super) fn announcement(self, ids: &[Hash256]) -> Message {
        match self {
            Self::Transactions => Message::Announce { ids: transaction_ids(ids) },
            Self::Published => Message::AnnouncePublished { ids: ids.to_vec() },
        }
    }

    pub(super) fn request(self, ids: &[Hash256]) -> Message {
        match self {
            Self::Transactions => Message::GetData { ids: transaction_ids(ids) },
            Self::Published => Message::GetPublished { ids: ids.to_vec() },
        }
    }

    /// A request for nothing makes a peer of any version push again.
    pub(super) fn invitation(self) -> Message {
        self.request(&[])
    }

    /// The message that asks a peer to stop pushing.
    pub(super) fn refusal(self) -> Message {
        match self {
            Self::Transactions => Message::AnnounceOnly,
            Self::Published => Message::Prune,
        }
    }
}

fn transaction_ids(ids: &[Hash256]) -> Vec<TxId> {
    ids.iter().map(|id| TxId(id.0)).collect()
}
