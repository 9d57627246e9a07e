//! The adversaries of a preset: which nodes misbehave, and how.

use super::DoubleSpend;
use crate::limits::{MAX_LATENCY, MAX_SPAM};
use crate::values::Selection;
use crate::values::units::{duration, node, share};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use strum::IntoStaticStr;

/// How an adversary behaves.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema, IntoStaticStr)]
#[serde(tag = "behavior", rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum AttackKind {
    /// Accepts everything and sends nothing after the handshake.
    Silent,
    /// Answers everything late.
    Slow {
        /// Delay of each answer.
        #[schemars(
            schema_with = "duration",
            extend("minimum" = 0.001, "maximum" = MAX_LATENCY.as_secs())
        )]
        delay: Duration,
    },
    /// Floods its peers with messages. By default, they tolerate 1,000 a second.
    Spam {
        /// Messages per second to each peer.
        #[schemars(range(min = 1, max = MAX_SPAM))]
        messages_per_second: u32,
    },
    /// Mines or relays blocks that break a rule.
    InvalidBlocks,
    /// Relays transactions with forged signatures.
    InvalidTransactions,
    /// Floods its peers with low-work headers.
    HeaderFlood,
    /// Announces 30 valid headers that outweigh the main chain every 10 s, but never delivers the
    /// blocks.
    WithheldBodies,
    /// Mines in secret and publishes late. Linked nodes form a pool.
    SelfishMining {
        /// The share of honest miners that build on the pool's block in a tie. By default, each
        /// picks the block it saw first.
        #[serde(default)]
        #[schemars(schema_with = "share")]
        followers: Option<u32>,
        /// Who runs the nodes. Different operators don't collude.
        operator: Option<String>,
        /// The pool's action for each pair of private and public branch lengths. Default: Eyal and
        /// Sirer's strategy.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        strategy: Vec<String>,
    },
    /// Pays a victim, then takes the payment back with a secret branch.
    DoubleSpend {
        #[serde(flatten)]
        attempt: DoubleSpend,
        /// The number of attempts, one after the other. Default: no limit.
        #[schemars(range(min = 1))]
        attempts: Option<u32>,
        /// How long the attacker behaves honestly between attempts.
        #[serde(default)]
        #[schemars(schema_with = "duration", extend("default" = "0s"))]
        pause: Duration,
    },
    /// Mines two blocks on one parent and sends one to each half of its peers.
    Equivocation,
    /// Announces blocks and transactions and never delivers them.
    StaleAnnouncer,
    /// Sends its frames one byte at a time.
    SlowLoris,
    /// Tries to get honest peers banned, by relaying invalid data and claiming work that it can't
    /// prove.
    BanBaiting,
    /// Advertises only other eclipse nodes, and can starve a victim.
    Eclipse {
        /// Who runs the nodes. Different operators don't collude.
        operator: Option<String>,
        /// A node that gets neither blocks nor transactions from the attackers.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(schema_with = "node")]
        starve: Option<u32>,
        /// How long the attackers serve the `starve` node well at first.
        #[serde(default)]
        #[schemars(schema_with = "duration", extend("default" = "0s"))]
        starve_after: Duration,
    },
    /// Takes every connection slot it can, advertises the other Sybil nodes, and relays nothing.
    Sybil {
        /// Who runs the nodes. Different operators don't collude.
        operator: Option<String>,
    },
    /// Runs a custom protocol that may lie, so its tip and final blocks needn't match the others'.
    Liar,
}

impl AttackKind {
    /// The name by which a [`NodeRole`] identifies a double-spending adversary.
    pub(crate) const DOUBLE_SPEND: &str = "double-spend";

    /// Returns whether an adversary with the behavior `name` keeps blocks secret.
    pub(crate) fn hides_blocks(name: &str) -> bool {
        name == Self::DOUBLE_SPEND || name == "selfish-mining"
    }
}

/// Nodes that misbehave in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Adversaries {
    /// The adversaries.
    pub nodes: Selection,
    #[serde(flatten)]
    pub attack: AttackKind,
}

/// The role that a preset gives a node: its group or region, and its misbehavior.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRole {
    pub node: u32,
    /// The name of the node's group or region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// The node's misbehavior, such as `spam`, if it is an adversary.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adversary: Option<String>,
}
