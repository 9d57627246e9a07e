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
        #[schemars(schema_with = "duration", extend("minimum" = 0.001, "maximum" = MAX_LATENCY.as_secs()))]
        delay: Duration,
    },
    /// Floods its peers with messages. Nodes accept 1,000 unrequested messages per second from a peer without a penalty.
    Spam {
        /// Messages per second to each peer.
        #[schemars(range(min = 1, max = MAX_SPAM))]
        messages_per_second: u32,
    },
    /// Mines or relays blocks that break a rule.
    InvalidBlocks,
    /// Relays transactions with forged signatures.
    InvalidTransactions,
    /// Floods its peers with headers of low work.
    HeaderFlood,
    /// Announces 30 valid headers with more work than the main chain every 10 s and never delivers their blocks.
    WithheldBodies,
    /// Mines in secret and publishes late (selfish mining). Several nodes form a pool if they are linked to each other.
    SelfishMining {
        /// Share of the honest miners that continue on the pool's block when two branches are equally long. Default: each continues on
        /// the block that it got first.
        #[serde(default)]
        #[schemars(schema_with = "share")]
        followers: Option<u32>,
        /// Who runs the nodes. Nodes collude if this and all other keys are the same. Default: one operator runs all of them.
        operator: Option<String>,
        /// The mining strategy: a table of states and actions. Default: that of Eyal and Sirer.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        strategy: Vec<String>,
    },
    /// Mines a block in secret in which it keeps some coins, and then pays them to a victim. After the victim's confirmations, it
    /// publishes its branch as soon as that is longer, which takes the payment back.
    DoubleSpend {
        #[serde(flatten)]
        attempt: DoubleSpend,
        /// The number of attempts, one after the other. Default: no limit.
        #[schemars(range(min = 1))]
        attempts: Option<u32>,
        /// The time between two attempts, in which the node is honest.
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
    /// Tries to have honest peers banned: relays invalid data of others and claims work that it cannot prove.
    BanBaiting,
    /// Answers requests for addresses with other eclipse nodes only, and also announces them. Otherwise serves its peers well, except the one in
    /// `starve`.
    Eclipse {
        /// Who runs the nodes. Nodes collude if this and all other keys are the same. Default: one operator runs all of them.
        operator: Option<String>,
        /// A node that gets neither blocks nor transactions from them.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(schema_with = "node")]
        starve: Option<u32>,
        /// How long they serve that node well at first.
        #[serde(default)]
        #[schemars(schema_with = "duration", extend("default" = "0s"))]
        starve_after: Duration,
    },
    /// One of many identities of one operator: takes every slot it can get, announces the others and relays nothing.
    Sybil {
        /// Who runs the nodes. Nodes collude if this and all other keys are the same. Default: one operator runs all of them.
        operator: Option<String>,
    },
    /// The node itself behaves, but its custom protocol may lie, so its tip and its final blocks needn't match those of the others.
    Liar,
}

impl AttackKind {
    /// What a [`NodeRole`] calls an adversary that spends coins twice.
    pub(crate) const DOUBLE_SPEND: &str = "double-spend";

    /// Whether an adversary with this name keeps blocks secret.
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

/// What the preset says about a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeRole {
    pub node: u32,
    /// Its group or region.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<String>,
    /// How it misbehaves, such as `spam`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub adversary: Option<String>,
}
