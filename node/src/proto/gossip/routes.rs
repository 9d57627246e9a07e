//! How a new item reaches a peer, depending on what the peer supports, what it has asked for, and
//! the state of its link.

use crate::proto::Time;
use crate::proto::feed::Feed;
use crate::proto::peer_data::PushLink;
use crate::proto::peers::Peer;
use crate::wire::Capabilities;

/// How a new item reaches a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::proto) enum Route {
    InFull,
    Id,
    /// The peer gets only the item's id, after a delay, unless it has announced the item by then.
    LateId,
}

/// The form of an item. A large published message spreads in two, and each peer gets one of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::proto) enum Form {
    /// The item has no other form.
    Only,
    FirstPiece,
    LaterPiece,
    /// A whole message, for the peers that don't accept its pieces.
    Joined,
}

impl Form {
    pub(in crate::proto) fn suits(self, peer: &Peer) -> bool {
        match self {
            Self::Only => true,
            Self::FirstPiece | Self::LaterPiece => peer.capabilities.has(Capabilities::PIECES),
            Self::Joined => !peer.capabilities.has(Capabilities::PIECES),
        }
    }
}

/// Which peers get an item in full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::proto) enum Audience {
    /// All peers, even those that declined pushes. This is for an item that originates here, which
    /// no peer can have yet.
    All,
    /// Only the peers that haven't asked this node to stop pushing.
    Willing,
}

impl Feed {
    pub(in crate::proto) fn route(self, peer: &Peer, audience: Audience, now: Time) -> Route {
        let has_declined = audience == Audience::Willing && self.link(peer).announce_only;

        if has_declined {
            Route::LateId
        } else if peer.is_congested(now) || !self.is_pushed_by(peer) {
            Route::Id
        } else {
            Route::InFull
        }
    }

    /// Returns whether this feed's items are relayed to `peer` at all.
    pub(in crate::proto) fn is_relayed_to(self, peer: &Peer) -> bool {
        match self {
            Self::Transactions => {
                peer.is_ready()
                    && peer.capabilities.has(Capabilities::RELAY)
                    && !peer.is_catching_up()
            }
            Self::Published => peer.is_ready() && peer.capabilities.has(Capabilities::PROTOCOLS),
        }
    }

    /// Returns whether `peer` is ready and supports pushing this feed's items in full.
    pub(super) fn is_pushed_by(self, peer: &Peer) -> bool {
        let capability = match self {
            Self::Transactions => Capabilities::ANNOUNCE_ONLY,
            Self::Published => Capabilities::PROTOCOLS,
        };
        peer.is_ready() && peer.capabilities.has(capability)
    }

    /// Returns whether any request between this node and `peer`, not only an empty one, also counts
    /// as an invitation to push.
    pub(in crate::proto) fn invites_by_request(self, peer: &Peer) -> bool {
        self == Self::Transactions || !peer.capabilities.has(Capabilities::PROMPT_FETCHES)
    }

    pub(super) fn link(self, peer: &Peer) -> &PushLink {
        match self {
            Self::Transactions => &peer.relay.push,
            Self::Published => &peer.published,
        }
    }

    pub(super) fn link_mut(self, peer: &mut Peer) -> &mut PushLink {
        match self {
            Self::Transactions => &mut peer.relay.push,
            Self::Published => &mut peer.published,
        }
    }
}
