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
    /// Its id, unless the peer has announced it by then.
    LateId,
}

/// Which peers get an item in full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::proto) enum Audience {
    /// For an item that starts here, which no peer can have yet.
    All,
    /// The peers that haven't declined.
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

    /// Whether the peer gets these items at all.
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

    /// Whether the peer takes part in pushing.
    pub(super) fn is_pushed_by(self, peer: &Peer) -> bool {
        let capability = match self {
            Self::Transactions => Capabilities::ANNOUNCE_ONLY,
            Self::Published => Capabilities::PROTOCOLS,
        };
        peer.is_ready() && peer.capabilities.has(capability)
    }

    /// Whether every request between this node and the peer is also an invitation to push, and not
    /// only an empty one.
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
