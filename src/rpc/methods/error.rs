//! The errors of RPC methods, and their JSON-RPC codes.

use crate::rpc::limits::SUBSCRIPTIONS;
use rumormill_node::net::RequestError;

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

    /// Returns the JSON-RPC error code. The standard leaves the codes from -32099 to -32000 to
    /// servers.
    pub(crate) fn code(&self) -> i32 {
        match self {
            Self::Parameters(_) => Self::INVALID_PARAMETERS,
            Self::NoToken => -32_001,
            Self::NodeDown(_) => Self::NODE_DOWN,
            Self::Rejected(_) => -32_003,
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
            RequestError::Stopped => Self::NodeDown("the node".to_owned()),
            RequestError::TooLong { .. } => Self::Parameters(error.to_string()),
            RequestError::Rejected(_) | RequestError::Unstored(_) => {
                Self::Rejected(error.to_string())
            }
        }
    }
}
