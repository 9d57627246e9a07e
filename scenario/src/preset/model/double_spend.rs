//! The settings of an attempt to spend coins twice, which adversaries and faults share.

use crate::limits::MAX_RACE_BLOCKS;
use crate::values::units::{coins, duration, node};
use rumormill_node::chain::NodeId;
use rumormill_node::chain::limits::COIN;
use rumormill_node::proto;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DoubleSpend {
    /// The node that is paid.
    #[schemars(schema_with = "node")]
    pub victim: u32,
    /// What the attacker pays.
    #[serde(default = "amount")]
    #[schemars(schema_with = "coins")]
    pub amount: u64,
    /// How many confirmations the victim waits for.
    #[serde(default = "confirmations")]
    #[schemars(range(min = 1, max = MAX_RACE_BLOCKS))]
    pub confirmations: u32,
    /// How long the attacker waits after the last confirmation.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("default" = "0s"))]
    pub wait: Duration,
    /// The attacker gives up when it's this many blocks behind.
    #[serde(default = "give_up")]
    #[schemars(range(min = 1, max = MAX_RACE_BLOCKS))]
    pub give_up: u32,
}

fn amount() -> u64 {
    10 * COIN
}

fn confirmations() -> u32 {
    1
}

/// Returns the default number of blocks that a double spender may fall behind before it gives up.
/// With 40% of the hash power, one attacker in 5,000 would still catch up from there.
fn give_up() -> u32 {
    20
}

impl DoubleSpend {
    /// Creates a double-spend attempt against `victim`, with the default settings.
    pub fn against(victim: u32) -> Self {
        Self {
            victim,
            amount: amount(),
            confirmations: confirmations(),
            wait: Duration::ZERO,
            give_up: give_up(),
        }
    }

    /// Converts the attempt to the form that the attacking node takes, given the victim's node id.
    pub(crate) fn for_node(self, victim: NodeId) -> proto::DoubleSpend {
        let Self { amount, confirmations, wait, give_up, .. } = self;
        proto::DoubleSpend {
            victim: victim.account(),
            amount,
            confirmations: confirmations.into(),
            wait,
            give_up: give_up.into(),
        }
    }
}
