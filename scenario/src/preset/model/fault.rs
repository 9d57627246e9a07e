//! The actions that change a run, whether they come from a key, the prompt, RPC or a timeline.
//!
//! Presets call them all faults. The enum is a stored format and partly untagged, so each variant
//! needs a key that no other requires.

use super::{DoubleSpend, Misconduct};
use crate::limits::{
    DEFAULT_FEE, MAX_HASH_POWER, MAX_MINED_BLOCKS, MAX_RUMOR, MAX_SIMULATED_NODES, MAX_TRIES,
};
use crate::values::units::{bandwidth, clock_skew, coins, node, share};
use crate::values::{LinkChange, Selection};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An action that changes a run. The variants without a tag have their own keys in the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// The nodes freeze, but their connections stay open.
    Pause(Selection),
    /// The nodes crash, and restart when the fault ends.
    ///
    /// The crash is like `kill -9`, and the nodes keep their stored chains.
    Kill(Selection),
    /// The nodes restart with their stored chains.
    ///
    /// Running nodes are killed first.
    Restart(Selection),
    /// Starts nodes that haven't run yet.
    Join(Selection),
    /// The nodes disconnect and stop until the fault ends.
    Leave(Selection),
    /// The nodes can't store anything.
    DiskFull(Selection),
    /// The nodes leave the cluster for good.
    Remove(Selection),
    /// Starts or stops the automatic payments.
    Traffic(bool),
    /// Ends all active faults. Write `heal = true`.
    ///
    /// Changes to links, mining and bans stay.
    Heal(bool),
    /// Holds back traffic and faults, or lets them go on. Only with `manual`.
    ///
    /// A run does this by itself if its nodes don't agree at its planned end. A saved run that is
    /// longer needs these entries in order to repeat.
    Settle(bool),
    /// Ends an active fault or takes back a change. A file has the table of that fault, with
    /// `undo = true`.
    #[serde(skip)]
    Undo {
        fault: Box<Self>,
        /// The number of the fault, which is needed only if it isn't the latest of several that are
        /// alike.
        number: Option<u32>,
    },
    /// A new node starts, without coins.
    #[serde(untagged)]
    Add {
        /// Adds a node without coins or hash power.
        ///
        /// Use the next free number, or the number of a removed node.
        #[serde(rename = "add")]
        #[schemars(schema_with = "node")]
        node: u32,
        /// The nodes that the new node is linked to.
        to: Selection,
        /// Limits what each peer sends to the new node until it has caught up.
        ///
        /// This slows its download enough to be watched. The limit lasts at most a minute.
        #[serde(default)]
        #[schemars(schema_with = "bandwidth")]
        bandwidth: Option<u64>,
    },
    /// Two nodes get a link.
    #[serde(untagged)]
    Connect {
        /// Links two nodes.
        #[serde(rename = "link")]
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node at the other end of the link.
        #[schemars(schema_with = "node")]
        to: u32,
    },
    /// The link between two nodes is removed.
    #[serde(untagged)]
    Unlink {
        /// Removes the link between two nodes.
        #[serde(rename = "unlink")]
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node at the other end of the link.
        #[schemars(schema_with = "node")]
        to: u32,
    },
    /// A node mines at another speed.
    #[serde(untagged)]
    HashPower {
        /// Sets a node's share of the hash power.
        ///
        /// The other miners keep their hash rates. Needs proof of work.
        #[serde(rename = "hash_power")]
        #[schemars(schema_with = "share", extend("maximum" = f64::from(MAX_HASH_POWER) / 1e6))]
        share: u32,
        /// The miner whose hash power changes.
        #[schemars(schema_with = "node")]
        node: u32,
    },
    /// A node mines at a given speed.
    #[serde(untagged)]
    HashRate {
        /// Sets a node's hashes per second.
        #[serde(rename = "hash_rate")]
        #[schemars(range(max = MAX_TRIES))]
        rate: u64,
        /// The miner whose hash rate changes.
        #[schemars(schema_with = "node")]
        node: u32,
    },
    /// Nodes stop mining, or resume it.
    #[serde(untagged)]
    Mining {
        /// Stops or resumes mining.
        ///
        /// A miner resumes at the hash rate that it had. A node that has never mined starts only if
        /// `nodes` names it.
        #[serde(rename = "mining")]
        is_on: bool,
        /// The nodes that stop or resume mining.
        #[serde(default)]
        nodes: Selection,
    },
    /// An honest node breaks the rules.
    #[serde(untagged)]
    Misbehave {
        /// An honest node breaks the rules.
        ///
        /// When that ends, its peers lift their bans and reset its reputation.
        #[serde(rename = "misbehave")]
        #[schemars(schema_with = "node")]
        node: u32,
        /// How the node misbehaves.
        behavior: Misconduct,
    },
    /// A node stops requesting blocks.
    #[serde(untagged)]
    PauseSync {
        /// The node stops requesting headers and blocks.
        #[serde(rename = "pause_sync")]
        #[schemars(schema_with = "node")]
        node: u32,
    },
    /// A node publishes a chat message.
    #[serde(untagged)]
    Rumor {
        /// Spreads a rumor, or a test message of 1 KiB if the text is empty.
        #[serde(rename = "rumor")]
        #[schemars(length(max = MAX_RUMOR))]
        text: String,
        /// The node that spreads the rumor.
        #[schemars(schema_with = "node")]
        from: u32,
    },
    /// A node bans another one.
    #[serde(untagged)]
    Ban {
        /// Bans a node.
        ///
        /// Without `for`, the ban lasts as long as the next automatic one would.
        #[serde(rename = "ban")]
        #[schemars(schema_with = "node")]
        peer: u32,
        /// The node that bans.
        #[schemars(schema_with = "node")]
        by: u32,
    },
    /// A node lifts its ban of another one.
    #[serde(untagged)]
    Unban {
        /// Lifts the ban of a node.
        #[serde(rename = "unban")]
        #[schemars(schema_with = "node")]
        peer: u32,
        /// The node that lifts its ban.
        #[schemars(schema_with = "node")]
        by: u32,
    },
    /// A node closes its connections with another one.
    #[serde(untagged)]
    Disconnect {
        /// Closes the connection with a node, which may connect again.
        #[serde(rename = "disconnect")]
        #[schemars(schema_with = "node")]
        peer: u32,
        /// The node that closes the connection.
        #[schemars(schema_with = "node")]
        by: u32,
    },
    /// A node dials another one. Unlike [`Fault::Connect`], this doesn't restore a removed link.
    #[serde(untagged)]
    Dial {
        /// Dials a node, and redials it whenever the connection is lost.
        ///
        /// Unlike `link`, this doesn't restore a link that `unlink` has removed.
        #[serde(rename = "connect")]
        #[schemars(schema_with = "node")]
        peer: u32,
        /// The node that dials.
        #[schemars(schema_with = "node")]
        by: u32,
    },
    /// A node removes another one from its address book.
    #[serde(untagged)]
    Forget {
        /// Removes a node from an address book. An open connection stays.
        #[serde(rename = "forget")]
        #[schemars(schema_with = "node")]
        peer: u32,
        /// The node that forgets the address.
        #[schemars(schema_with = "node")]
        by: u32,
    },
    /// A node replaces one of its waiting payments.
    #[serde(untagged)]
    Replace {
        /// Replaces the waiting payment with this nonce. A node's first has 0.
        #[serde(rename = "replace")]
        nonce: u64,
        /// The node that pays.
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node that is paid.
        #[schemars(schema_with = "node")]
        to: u32,
        /// What the new version pays.
        #[schemars(schema_with = "coins")]
        amount: u64,
        /// The new fee, which must be higher than the old one.
        #[schemars(schema_with = "coins")]
        fee: u64,
    },
    /// A node cancels one of its waiting payments.
    #[serde(untagged)]
    Cancel {
        /// Cancels the waiting payment with this nonce.
        #[serde(rename = "cancel")]
        nonce: u64,
        /// The node that pays.
        #[schemars(schema_with = "node")]
        from: u32,
        /// The new fee, which must be higher than the old one.
        #[schemars(schema_with = "coins")]
        fee: u64,
    },
    /// A node pays another one.
    #[serde(untagged)]
    Pay {
        /// Makes one payment.
        #[serde(rename = "pay")]
        #[schemars(schema_with = "coins")]
        amount: u64,
        /// The node that pays.
        #[schemars(schema_with = "node")]
        from: u32,
        /// The node that is paid.
        #[schemars(schema_with = "node")]
        to: u32,
        /// The payment's fee, which the miner gets.
        #[serde(default = "default_fee")]
        #[schemars(schema_with = "coins")]
        fee: u64,
    },
    /// A miner makes one attempt to spend coins twice.
    #[serde(untagged)]
    DoubleSpend {
        /// The node attempts one double spend.
        #[serde(rename = "double_spend")]
        #[schemars(schema_with = "node")]
        attacker: u32,
        #[serde(flatten)]
        attempt: DoubleSpend,
        /// The share of the hash power that the attacker borrows until the attack ends.
        ///
        /// Default: it uses its own. With borrowed power, it gives up after three minutes, or after
        /// 30 block times beyond the confirmations if that is longer.
        #[serde(default)]
        #[schemars(
            schema_with = "share",
            extend("minimum" = 1e-6, "maximum" = f64::from(MAX_HASH_POWER) / 1e6)
        )]
        borrow: Option<u32>,
    },
    /// Splits the network into groups. Unlisted nodes form one more group.
    #[serde(untagged)]
    Partition {
        #[serde(rename = "partition")]
        groups: Vec<Selection>,
    },
    /// A partition whose groups are drawn from the seed when it begins.
    #[serde(untagged)]
    RandomPartition {
        /// Splits the network into this many random groups.
        #[serde(rename = "random_partition")]
        #[schemars(range(min = 2, max = MAX_SIMULATED_NODES))]
        groups: u32,
    },
    /// The clocks of `nodes` are wrong.
    #[serde(untagged)]
    ClockSkew {
        /// Sets clocks ahead ("5m") or back ("-5m").
        #[serde(rename = "clock_skew")]
        #[schemars(schema_with = "clock_skew")]
        millis: i64,
        /// Nodes whose clocks are wrong.
        nodes: Selection,
    },
    /// A node mines blocks at once.
    #[serde(untagged)]
    Mine {
        /// A node mines this many blocks at once.
        ///
        /// The node needn't be a miner, but the chain must use proof of work. An adversary mines
        /// valid blocks too, and adds them to its secret branch if it has one.
        #[serde(rename = "mine")]
        #[schemars(range(min = 1, max = MAX_MINED_BLOCKS))]
        blocks: u32,
        /// The node that mines the blocks.
        #[schemars(schema_with = "node")]
        node: u32,
    },
    // `Link` must be the last variant: all its keys are optional, so serde would take any other
    // untagged fault for it.
    /// The conditions of links change.
    #[serde(untagged)]
    Link {
        #[serde(flatten)]
        change: LinkChange,
        /// Nodes on one side of the links.
        #[serde(default)]
        from: Selection,
        /// Nodes on the other side of the links.
        #[serde(default)]
        to: Selection,
        /// Changes only what `from` sends to `to`.
        #[serde(default)]
        one_way: bool,
    },
}

fn default_fee() -> u64 {
    DEFAULT_FEE
}

impl Fault {
    /// The action that ends all active faults.
    pub const HEAL: Self = Self::Heal(true);

    /// Creates a partition that cuts all links between these nodes and the rest.
    pub fn separate(nodes: impl IntoIterator<Item = u32>) -> Self {
        Self::Partition { groups: vec![Selection::of_nodes(nodes)] }
    }

    /// Creates a fault that changes the link between two nodes in both directions, or all links of
    /// `from` if `to` is `None`.
    pub fn link(from: u32, to: Option<u32>, change: LinkChange) -> Self {
        Self::Link {
            change,
            from: from.into(),
            to: to.map_or(Selection::All, Selection::from),
            one_way: false,
        }
    }

    /// Returns whether the fault affects links rather than nodes.
    pub(crate) fn changes_links(&self) -> bool {
        matches!(
            self,
            Self::Link { .. }
                | Self::Partition { .. }
                | Self::Add { .. }
                | Self::Connect { .. }
                | Self::Unlink { .. }
        )
    }

    pub(crate) fn is_partition(&self) -> bool {
        matches!(self, Self::Partition { .. } | Self::RandomPartition { .. })
    }
}
