//! All commands from the dashboard to the run, including those that [`UserCommand`] has no room for.

use super::UserCommand;
use crate::preset::DoubleSpend;
use crate::values::Selection;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use strum::{EnumString, IntoStaticStr, VariantArray};

/// A command from the user, by the dashboard or RPC.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RunCommand {
    User(UserCommand),
    /// Have a node of a cluster break the rules for a while. It is listed and undone like a fault.
    Misbehave {
        node: u32,
        how: Misconduct,
        duration: Duration,
    },
    /// End that early, or the node's double spend.
    Behave(u32),
    /// Attempt a double spend with hash power that is only lent for it. It is listed and undone like a fault.
    DoubleSpend {
        attacker: u32,
        attempt: DoubleSpend,
        /// In parts per million.
        share: u32,
    },
    /// Add a node whose links are slow until it has caught up, so that its download can be watched.
    AddSlowly {
        to: Selection,
        /// Bytes per second that each of those nodes can send it.
        bandwidth: u64,
    },
    /// Stop or start the mining of a node, or else of all.
    Mining {
        node: Option<u32>,
        is_on: bool,
    },
    /// Take back the user's latest change, whether it is a fault or not. If that is impossible, the answer says how to get back.
    UndoLatest,
    /// [`UserCommand::SavePreset`] under a name.
    SaveAs(String),
}

impl From<UserCommand> for RunCommand {
    fn from(command: UserCommand) -> Self {
        Self::User(command)
    }
}

impl RunCommand {
    /// For a run that only takes the commands of earlier releases.
    pub fn into_user(self) -> Option<UserCommand> {
        if let Self::User(command) = self { Some(command) } else { None }
    }

    /// Whether it changes what the nodes do, and not only how the run is shown or saved.
    pub fn changes_network(&self) -> bool {
        match self {
            Self::User(command) => command.changes_network(),
            Self::SaveAs(_) => false,
            _ => true,
        }
    }
}

/// How an honest node can be made to misbehave.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, EnumString, IntoStaticStr, VariantArray)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
#[schemars(inline)]
#[non_exhaustive]
pub enum Misconduct {
    Spam,
    InvalidBlocks,
    ForgedPayments,
}

impl Misconduct {
    /// What a node does, to follow its name.
    pub const fn action(self) -> &'static str {
        match self {
            Self::Spam => "spams its peers",
            Self::InvalidBlocks => "sends invalid blocks",
            Self::ForgedPayments => "forges payments",
        }
    }
}
