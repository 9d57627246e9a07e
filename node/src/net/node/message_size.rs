//! Refuses a message that is too long while its caller can still be told. The node itself could
//! only warn.

use super::RequestError;
use crate::proto::Command;
use crate::wire::limits::{MAX_DATA, MAX_TEXT};

/// Checks the size of the message that a command sends, if it sends one.
pub(super) fn check_command(command: &Command) -> Result<(), RequestError> {
    match command {
        Command::Publish { topic, kind, data } => check(topic, kind, data),
        Command::Send { protocol, kind, data, .. } => check(protocol, kind, data),
        Command::Deliver { delivery, .. } => {
            check(&delivery.protocol, &delivery.kind, &delivery.data)
        }
        _ => Ok(()),
    }
}

/// Checks that each part of a custom protocol's message fits its field on the wire.
pub(super) fn check(protocol: &str, kind: &str, data: &[u8]) -> Result<(), RequestError> {
    check_part("protocol name", protocol.len(), MAX_TEXT)?;
    check_part("kind", kind.len(), MAX_TEXT)?;
    check_part("data", data.len(), MAX_DATA)
}

const fn check_part(part: &'static str, bytes: usize, limit: usize) -> Result<(), RequestError> {
    if bytes > limit {
        return Err(RequestError::TooLong { part, bytes, limit });
    }
    Ok(())
}
