//! The two kinds of item that spread by gossip, and the messages that each of them uses.

use crate::chain::{Hash256, TxId};
use crate::wire::Message;

/// A kind of item that spreads by gossip. Each kind chooses its own pushing peers, because its
/// items originate at different nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Feed {
    Transactions,
    Published,
}

/// One of the two rounds in which gossip announces an item's id to peers that weren't pushed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AnnouncementStage {
    /// The first round of late announcements, after about two round trips, to the peers that
    /// probably lack the item.
    Prompt,
    /// The last round of late announcements, after about
    /// [`LATE_ANNOUNCEMENT`](super::limits::LATE_ANNOUNCEMENT), to all remaining peers.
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

    /// Returns the message that asks a peer to resume pushing items in full: an empty request,
    /// which peers of any version understand.
    pub(super) fn invitation(self) -> Message {
        self.request(&[])
    }

    /// Returns the message that asks a peer to stop pushing items in full.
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
