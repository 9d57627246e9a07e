//! The errors of RPC methods, and their JSON-RPC codes.

use crate::rpc::limits::SUBSCRIPTIONS;
use rumormill_node::net::{MiningError, RequestError};
use rumormill_scenario::state::control::Refusal;

/// Why an RPC method failed.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum RpcError {
    #[error("{0}")]
    Parameters(String),
    #[error(
        "this method needs the token: send the header \"Authorization: Bearer TOKEN\". The token \
         is in the file rpc-token in the data directory"
    )]
    NoToken,
    #[error("{0} is down")]
    NodeDown(String),
    /// The node or the run refused the request, for the given reason.
    #[error("{0}")]
    Rejected(String),
    /// The node has made a payment or a block, but can't store it.
    #[error("{0}")]
    Unstored(String),
    #[error("{0}")]
    Unsupported(&'static str),
    #[error("this run is read-only (--readonly)")]
    ReadOnly,
    #[error("{0}")]
    UnknownMethod(String),
    #[error("this connection already has {SUBSCRIPTIONS} subscriptions, which is the limit")]
    TooManySubscriptions,
    #[error(
        "{0} is not the next nonce of the sender, or another transaction is taking it: sign again \
         with `next_nonce`"
    )]
    NotNextNonce(u64),
}

impl RpcError {
    pub(crate) const INVALID_PARAMETERS: i32 = -32_602;
    pub(crate) const UNKNOWN_METHOD: i32 = -32_601;
    pub(crate) const NODE_DOWN: i32 = -32_002;
    pub(crate) const NOT_NEXT_NONCE: i32 = -32_012;

    /// Creates the error for a node that has stopped, if the caller needn't be told which one.
    pub(super) fn node_down() -> Self {
        Self::NodeDown("the node".to_owned())
    }

    /// Returns the JSON-RPC error code. The standard leaves the codes from -32099 to -32000 to
    /// servers.
    pub(crate) fn code(&self) -> i32 {
        match self {
            Self::Parameters(_) => Self::INVALID_PARAMETERS,
            Self::NoToken => -32_001,
            Self::NodeDown(_) => Self::NODE_DOWN,
            Self::Rejected(_) | Self::Unstored(_) => -32_003,
            Self::Unsupported(_) | Self::ReadOnly => -32_004,
            Self::UnknownMethod(_) => Self::UNKNOWN_METHOD,
            Self::TooManySubscriptions => -32_006,
            Self::NotNextNonce(_) => Self::NOT_NEXT_NONCE,
        }
    }
}

impl From<RequestError> for RpcError {
    fn from(error: RequestError) -> Self {
        match error {
            RequestError::Stopped => Self::node_down(),
            RequestError::TooLong { .. } => Self::Parameters(error.to_string()),
            RequestError::Rejected(_) => Self::Rejected(error.to_string()),
            RequestError::Unstored(_) => Self::Unstored(error.to_string()),
        }
    }
}

impl From<MiningError> for RpcError {
    fn from(error: MiningError) -> Self {
        match error {
            MiningError::Stopped => Self::node_down(),
            MiningError::Unstored(_) => Self::Unstored(error.to_string()),
            _ => Self::Rejected(error.to_string()),
        }
    }
}

impl From<Refusal> for RpcError {
    fn from(refusal: Refusal) -> Self {
        Self::Rejected(refusal.to_string())
    }
}
