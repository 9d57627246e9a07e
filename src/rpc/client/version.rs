//! Tells the user when a call has failed because the node is older than this program.
//!
//! The node is asked for its version only after a failure, so an older one works with every command
//! whose methods and fields it has.

use super::{CallError, Client};
use crate::rpc::RpcError;
use serde_json::{Value, json};

const OWN_VERSION: &str = env!("CARGO_PKG_VERSION");

impl Client {
    /// Adds the node's version to the error of a call, if its age can be the cause.
    pub(super) async fn with_version(&self, error: CallError) -> CallError {
        match error {
            CallError::Rejected { code: Some(RpcError::UNKNOWN_METHOD), .. } => {
                self.older_version().await.map_or(error, CallError::TooOld)
            }
            // This code can also mean a wrong value, so the node's own explanation stays.
            CallError::Rejected {
                code: code @ Some(RpcError::INVALID_PARAMETERS),
                mut message,
            } => {
                if let Some(version) = self.older_version().await {
                    message += &format!(
                        ". The node runs version {version}: if that's too old for this command, \
                         upgrade it"
                    );
                }
                CallError::Rejected { code, message }
            }
            error => error,
        }
    }

    /// Returns the error for a result that can't be parsed, for this reason.
    pub(super) async fn invalid_answer(&self, reason: String) -> CallError {
        match self.older_version().await {
            Some(version) => CallError::TooOld(version),
            None => CallError::Rejected {
                code: None,
                message: format!("the node gave an invalid answer: {reason}"),
            },
        }
    }

    /// Returns the node's version, if it is older than this program's.
    async fn older_version(&self) -> Option<String> {
        let answer = self.connection.call("rpc.discover", json!({})).await.ok()?;
        let document: Value = serde_json::from_slice(answer.get().as_bytes()).ok()?;
        let version = document["info"]["version"].as_str()?;
        (numbers(version)? < numbers(OWN_VERSION)?).then(|| version.to_owned())
    }
}

/// Splits a version such as `0.2.0` into its numbers. Returns `None` for any other text, so a
/// version that passes is safe to print.
fn numbers(version: &str) -> Option<Vec<u32>> {
    version.split('.').map(|number| number.parse().ok()).collect()
}
