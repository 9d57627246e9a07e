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
    /// Sends nothing after the handshake.
    ///
    /// The node still accepts everything that it receives.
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
    /// Floods its peers with messages.
    ///
    /// By default, peers tolerate 1,000 messages a second.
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
    /// Announces a heavier chain, but never delivers its blocks.
    ///
    /// The node announces 30 valid headers every 10 s.
    WithheldBodies,
    /// Mines in secret and publishes late.
    ///
    /// Linked nodes form a pool.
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
        ///
        /// Each string is the row for one private length, with a cell for each public length, both
        /// starting at 0: `["* a", "w m w a", "w o w a"]`. The letter `a` adopts a longer public
        /// branch, `o` overrides a shorter one by publishing one block more, `m` matches the public
        /// branch after others found the last block, and `w` waits. For `*`, and outside the table,
        /// the pool follows Eyal and Sirer.
        ///
        /// A cell can also have three letters, for when the fork is irrelevant (the pool found the
        /// last block), relevant (others found it) and active (the pool has matched). The preset
        /// `optimal-mining` is an example.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        strategy: Vec<String>,
    },
    /// Pays a victim, then takes the payment back with a secret branch.
    ///
    /// The attacker mines a secret block in which it pays itself, and then pays the victim with the
    /// same nonce. It publishes its branch once the payment has its `confirmations` and the branch
    /// outweighs the public one. An attempt succeeds if the victim sees the payment confirmed and
    /// then loses it.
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
    /// Sends competing blocks to different peers.
    ///
    /// The node mines two blocks on one parent, and sends each block to half of its peers.
    Equivocation,
    /// Announces blocks and transactions and never delivers them.
    StaleAnnouncer,
    /// Sends its frames one byte at a time.
    SlowLoris,
    /// Tries to get honest peers banned.
    ///
    /// The node relays invalid data, and claims work that it can't prove.
    BanBaiting,
    /// Advertises only other eclipse nodes, and can starve a victim.
    ///
    /// Nothing can protect a node that knows no honest peer and isn't known to any.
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
    /// Fills its peers' connection slots, and relays nothing.
    ///
    /// The node also advertises the other Sybil nodes.
    Sybil {
        /// Who runs the nodes. Different operators don't collude.
        operator: Option<String>,
    },
    /// Runs a custom protocol that may lie.
    ///
    /// The node's tip and final blocks needn't match those of the other nodes.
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
