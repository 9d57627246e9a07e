//! Classifies the reasons for which connections end.

use crate::state::model::EndedBy;
use rumormill_node::proto::DisconnectReason;
use rumormill_node::wire::{ErrorCode, GoodbyeReason};

/// Whether one of the two ends has closed the connection without any fault.
pub(crate) const fn is_orderly(reason: &DisconnectReason) -> bool {
    match reason {
        DisconnectReason::Goodbye(reason) => {
            !matches!(reason, GoodbyeReason::Banned | GoodbyeReason::Reputation)
        }
        DisconnectReason::UserRequest
        | DisconnectReason::NotNeighbor
        | DisconnectReason::Evicted
        | DisconnectReason::Idle
        | DisconnectReason::Duplicate => true,
        _ => false,
    }
}

/// Whether one of the two ends has closed the connection in favor of another one, whose handshake
/// may not be complete yet.
pub(crate) const fn is_handover(reason: &DisconnectReason) -> bool {
    matches!(
        reason,
        DisconnectReason::Duplicate | DisconnectReason::Goodbye(GoodbyeReason::Duplicate)
    )
}

pub(crate) const fn ended_by(reason: &DisconnectReason) -> EndedBy {
    match reason {
        DisconnectReason::Goodbye(_)
        | DisconnectReason::Refused { .. }
        | DisconnectReason::ClosedByPeer => EndedBy::Peer,
        DisconnectReason::ConnectionReset
        | DisconnectReason::Network(_)
        | DisconnectReason::Encryption(_)
        | DisconnectReason::Aborted => EndedBy::Network,
        _ => EndedBy::Node,
    }
}

/// Whether one of the two ends has found that they are on different chains.
pub(crate) const fn is_other_chain(reason: &DisconnectReason) -> bool {
    matches!(
        reason,
        DisconnectReason::WrongChain { .. }
            | DisconnectReason::Refused { code: ErrorCode::WrongChain, .. }
    )
}
