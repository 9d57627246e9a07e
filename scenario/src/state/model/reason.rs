//! Why a connection or a node ended, or a peer's reputation changed: a kind for the code, and a
//! text for people.
//!
//! A live run makes a [`Reason`] from the typed value in a node's event. Journals, histories and
//! recordings store only the text, so their kind is looked up once, when they are read.

use rumormill_node::proto::{
    BanReason, Contribution, DialError, DisconnectReason, Misbehavior, ReputationReason,
};
use rumormill_node::wire::GoodbyeReason;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::ops::Deref;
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

/// The reasons whose text never varies, and whose kind isn't [`ReasonKind::Other`].
static KNOWN: LazyLock<Vec<Reason>> = LazyLock::new(|| {
    let mut known = vec![
        Reason::stopped(),
        Reason::from(&DialError::Refused),
        Reason::from(&DialError::OverQuic(Box::new(DialError::Refused))),
        Reason::from(&DialError::OverQuic(Box::new(DialError::TimedOut))),
    ];
    for goodbye in [GoodbyeReason::ShuttingDown, GoodbyeReason::Reputation, GoodbyeReason::Banned] {
        known.push(Reason::from(&DisconnectReason::Goodbye(goodbye)));
    }
    for contribution in [Contribution::Block, Contribution::Transactions(1)] {
        known.push(Reason::from(&ReputationReason::Contribution(contribution)));
    }
    for (misbehavior, _) in OFFENSES {
        known.push(Reason::from(&DisconnectReason::Misbehavior(misbehavior)));
        known.push(Reason::from(&DisconnectReason::LowReputation(misbehavior)));
    }
    known
});

/// A reason, which dereferences to its text and is serialized as that.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct Reason {
    text: String,
    kind: ReasonKind,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum ReasonKind {
    /// A node or a peer has shut down cleanly.
    Stopped,
    /// Nobody has answered a dial, a ping or a watcher.
    NoAnswer,
    /// The peer has broken a rule.
    Offense(Misbehavior),
    /// The peer has earned reputation, of which this cause gives at most so many hundredths in an
    /// hour.
    Reward { hourly_limit: Option<i32> },
    /// The peer has disconnected because it says that this node has broken a rule.
    Rejected,
    /// The peer has banned this node.
    Banned,
    #[default]
    Other,
}

impl Reason {
    fn new(kind: ReasonKind, text: &dyn fmt::Display) -> Self {
        Self { text: text.to_string(), kind }
    }

    /// Creates a reason that only people need to understand.
    pub(crate) fn other(text: &str) -> Self {
        Self::new(ReasonKind::Other, &text)
    }

    /// Creates the reason why a node is down after a clean shutdown.
    pub(crate) fn stopped() -> Self {
        Self::new(ReasonKind::Stopped, &"stopped")
    }

    /// Creates the reason why a node counts as down when nothing else is known about it.
    pub(crate) fn no_answer() -> Self {
        Self::new(ReasonKind::NoAnswer, &"no answer")
    }

    pub(crate) const fn kind(&self) -> ReasonKind {
        self.kind
    }

    /// Returns the text for a narrow column, in which spam goes by its everyday name.
    pub fn short(&self) -> &str {
        if self.kind == ReasonKind::Offense(Misbehavior::Spam) { "sent spam" } else { &self.text }
    }
}

impl ReasonKind {
    /// Returns the end of a sentence about why a node dropped or banned its peer, such as
    /// ` for spamming`, or nothing.
    pub(crate) fn clause(self) -> String {
        let words = match self {
            Self::Offense(misbehavior) => {
                OFFENSES.iter().find(|(known, _)| *known == misbehavior).map(|(_, words)| *words)
            }
            Self::NoAnswer => Some("not answering"),
            _ => None,
        };
        words.map(|words| format!(" for {words}")).unwrap_or_default()
    }
}

impl From<&DisconnectReason> for Reason {
    fn from(reason: &DisconnectReason) -> Self {
        let kind = match reason {
            // The most common reason gets a shorter text.
            DisconnectReason::Goodbye(GoodbyeReason::ShuttingDown) => {
                return Self::new(ReasonKind::Stopped, &"it shut down");
            }
            DisconnectReason::Goodbye(GoodbyeReason::Reputation) => ReasonKind::Rejected,
            DisconnectReason::Goodbye(GoodbyeReason::Banned) => ReasonKind::Banned,
            DisconnectReason::PingTimeout(_) => ReasonKind::NoAnswer,
            DisconnectReason::Misbehavior(misbehavior)
            | DisconnectReason::LowReputation(misbehavior) => ReasonKind::Offense(*misbehavior),
            _ => ReasonKind::Other,
        };
        Self::new(kind, reason)
    }
}

impl From<&DialError> for Reason {
    fn from(error: &DialError) -> Self {
        let kind = match error {
            DialError::Refused | DialError::TimedOut => ReasonKind::NoAnswer,
            DialError::OverQuic(cause) => Self::from(&**cause).kind,
            _ => ReasonKind::Other,
        };
        Self::new(kind, error)
    }
}

impl From<&BanReason> for Reason {
    fn from(reason: &BanReason) -> Self {
        match reason {
            BanReason::Misbehavior(misbehavior) => {
                Self::new(ReasonKind::Offense(*misbehavior), reason)
            }
            _ => Self::new(ReasonKind::Other, reason),
        }
    }
}

impl From<&ReputationReason> for Reason {
    fn from(reason: &ReputationReason) -> Self {
        let kind = match reason {
            ReputationReason::Misbehavior(misbehavior) => ReasonKind::Offense(*misbehavior),
            ReputationReason::Contribution(contribution) => {
                ReasonKind::Reward { hourly_limit: contribution.hourly_limit() }
            }
        };
        Self::new(kind, reason)
    }
}

/// Reads a reason that was stored as its text.
impl From<String> for Reason {
    fn from(text: String) -> Self {
        let kind = match KNOWN.iter().find(|known| known.text == text) {
            Some(known) => known.kind,
            None if text.starts_with("no pong within") || text.starts_with("no answer") => {
                ReasonKind::NoAnswer
            }
            None => ReasonKind::Other,
        };
        Self { text, kind }
    }
}

/// Reads a reason that was stored as its text.
impl From<&str> for Reason {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<Reason> for String {
    fn from(reason: Reason) -> Self {
        reason.text
    }
}

impl Deref for Reason {
    type Target = str;

    fn deref(&self) -> &str {
        &self.text
    }
}

impl fmt::Display for Reason {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.text.fmt(formatter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn stored_reason_keeps_its_kind() {
        let varying = [
            Reason::no_answer(),
            Reason::from(&DialError::TimedOut),
            Reason::from(&DisconnectReason::PingTimeout(Duration::from_secs(20))),
            Reason::from(&DisconnectReason::Evicted),
            Reason::from(&BanReason::Misbehavior(Misbehavior::Spam)),
        ];
        for reason in KNOWN.iter().chain(&varying) {
            let stored = serde_json::to_string(reason).unwrap();
            assert_eq!(serde_json::from_str::<Reason>(&stored).unwrap(), *reason);
        }
    }
}
