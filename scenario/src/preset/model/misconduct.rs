//! The ways in which an honest node can be made to break the rules.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr, VariantArray};

/// How an honest node can be made to misbehave.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    Serialize,
    Deserialize,
    JsonSchema,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
#[schemars(inline)]
pub enum Misconduct {
    Spam,
    InvalidBlocks,
    #[serde(alias = "invalid-transactions")]
    #[strum(to_string = "forged-payments", serialize = "invalid-transactions")]
    ForgedPayments,
}

impl Misconduct {
    /// Returns the misbehavior as an infinitive, such as `spam its peers`.
    pub(crate) const fn infinitive(self) -> &'static str {
        match self {
            Self::Spam => "spam its peers",
            Self::InvalidBlocks => "send invalid blocks",
            Self::ForgedPayments => "forge payments",
        }
    }

    /// Returns the misbehavior as an activity, such as `spamming`, for the status of the user's own
    /// node.
    pub const fn activity(self) -> &'static str {
        match self {
            Self::Spam => "spamming",
            Self::InvalidBlocks => "sending invalid blocks",
            Self::ForgedPayments => "forging payments",
        }
    }

    /// Returns the misbehavior as words that follow a node's name, such as `spams its peers`.
    pub const fn action(self) -> &'static str {
        match self {
            Self::Spam => "spams its peers",
            Self::InvalidBlocks => "sends invalid blocks",
            Self::ForgedPayments => "forges payments",
        }
    }
}
