//! Recognizes the reasons that journals, histories and recordings store only as text.

use rumormill_node::proto::{DialError, DisconnectReason, Misbehavior};
use rumormill_node::wire::GoodbyeReason;
use std::sync::LazyLock;

/// Each kind of misbehavior, with the words that describe it after "for", as in "banned for
/// spamming".
const OFFENSES: [(Misbehavior, &str); 15] = [
    (Misbehavior::NotFound, "false announcements"),
    (Misbehavior::LateAnswer, "answering late"),
    (Misbehavior::NoAnswer, "not answering"),
    (Misbehavior::Spam, "spamming"),
    (Misbehavior::InvalidRecord, "a forged address"),
    (Misbehavior::InvalidTransaction, "invalid payments"),
    (Misbehavior::MalformedFrame, "a malformed message"),
    (Misbehavior::UnexpectedMessage, "an unexpected message"),
    (Misbehavior::UnknownMessages, "unknown messages"),
    (Misbehavior::UnconnectedHeaders, "unconnected headers"),
    (Misbehavior::LowWork, "worthless headers"),
    (Misbehavior::InvalidPiece, "corrupted messages"),
    (Misbehavior::InvalidHeader, "an invalid header"),
    (Misbehavior::InvalidBlock, "an invalid block"),
    (Misbehavior::InvalidState, "an invalid snapshot"),
];

static KNOWN: LazyLock<Vec<(String, Reason)>> = LazyLock::new(|| {
    let mut known = vec![
        (Reason::STOPPED.to_owned(), Reason::Stopped),
        (Reason::SHUT_DOWN.to_owned(), Reason::Stopped),
        (DialError::Refused.to_string(), Reason::NoAnswer),
        (DialError::OverQuic(Box::new(DialError::Refused)).to_string(), Reason::NoAnswer),
        (DisconnectReason::Goodbye(GoodbyeReason::Reputation).to_string(), Reason::Rejected),
        (DisconnectReason::Goodbye(GoodbyeReason::Banned).to_string(), Reason::Banned),
    ];
    for (misbehavior, words) in OFFENSES {
        known.push((misbehavior.to_string(), Reason::Offense(words)));
        known.push((
            DisconnectReason::LowReputation(misbehavior).to_string(),
            Reason::Offense(words),
        ));
    }
    known
});

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// A node or a peer has shut down cleanly.
    Stopped,
    /// Nobody has answered a dial, a ping or a watcher.
    NoAnswer,
    /// The peer has broken a rule, which the given words describe.
    Offense(&'static str),
    /// The peer has disconnected because it says that this node has broken a rule.
    Rejected,
    /// The peer has banned this node.
    Banned,
    /// Another node is running with the same key as this node.
    SameKey,
    Other,
}

impl Reason {
    /// The stored reason why a node is down after a clean shutdown.
    pub(crate) const STOPPED: &str = "stopped";
    /// The stored reason why a peer has left after a clean shutdown.
    pub(crate) const SHUT_DOWN: &str = "it shut down";

    pub(crate) fn of(stored: &str) -> Self {
        match KNOWN.iter().find(|(text, _)| text == stored) {
            Some((_, reason)) => *reason,
            None if stored.starts_with("no pong within") || stored.starts_with("no answer") => {
                Self::NoAnswer
            }
            None if stored.starts_with("duplicate node key") => Self::SameKey,
            None => Self::Other,
        }
    }

    /// Returns the end of a sentence about why a node dropped or banned its peer, such as
    /// ` for spamming`, or nothing.
    pub(crate) fn clause(self) -> String {
        match self {
            Self::Offense(words) => format!(" for {words}"),
            Self::NoAnswer => " for not answering".to_owned(),
            _ => String::new(),
        }
    }
}
