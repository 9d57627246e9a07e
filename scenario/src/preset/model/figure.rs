//! The figures by which lessons and `rumormill compare` compare runs.

use crate::catalogue::Measure;

/// A figure of a run, in the order of a table. [`Figures::get`](crate::report::Figures::get)
/// returns its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantArray)]
pub enum Figure {
    /// The number of blocks that were mined.
    Blocks,
    /// The number of blocks that were added to the main chain.
    ChainGrowth,
    /// The share of the main chain that adversaries mined.
    AdversaryShare,
    /// The number of mined blocks that are not on the main chain.
    StaleBlocks,
    /// The share of all mined blocks that are not on the main chain.
    StaleRate,
    /// The median time in which a block reached 50% of the nodes.
    BlockTimeToHalf,
    /// The median time in which a block reached 95% of the nodes.
    BlockTimeToMost,
    /// The median time in which a block reached all nodes.
    BlockTimeToAll,
    /// The number of chain reorganizations, summed over all nodes.
    Reorgs,
    /// The number of blocks that the deepest reorg replaced.
    ReorgDepth,
    /// The height of the honest node with the fewest blocks.
    LowestHeight,
    /// The number of transactions that were submitted.
    Transactions,
    /// The median time in which a transaction reached 50% of the nodes.
    TransactionTimeToHalf,
    /// The median time in which a transaction reached 95% of the nodes.
    TransactionTimeToMost,
    /// The median time in which a transaction reached all nodes.
    TransactionTimeToAll,
    /// The median time to the first confirmation of payments with high fees.
    HighFeeWait,
    /// The median time to the first confirmation of payments with low fees.
    LowFeeWait,
    /// The number of double-spend attempts that have ended.
    DoubleSpendAttempts,
    /// The number of double-spend attempts in which the victim lost a confirmed payment.
    DoubleSpends,
    /// The share of the double-spend attempts that succeeded.
    DoubleSpendRate,
    /// The number of messages that all nodes have sent.
    MessagesSent,
    /// The total size of the messages that all nodes have sent.
    BytesSent,
    /// The number of received blocks and transactions that were new to their receiver.
    Deliveries,
    /// The number of messages whose content the receiver already knew.
    Duplicates,
    /// The share of the nodes that can be dialed, in a run with routers.
    ReachableShare,
    /// The number of attempts at hole punching.
    PunchAttempts,
    /// The share of the hole-punching attempts that succeeded.
    PunchRate,
    /// The time until an honest node first banned an adversary.
    FirstBan,
}

impl Figure {
    /// Returns the catalogue's measure that computes this figure.
    pub(crate) const fn measure(self) -> Measure {
        match self {
            Self::Blocks => Measure::Mined,
            Self::ChainGrowth => Measure::Blocks,
            Self::AdversaryShare => Measure::AdversaryShareWithSecret,
            Self::StaleBlocks => Measure::Stale,
            Self::StaleRate => Measure::StaleRate,
            Self::BlockTimeToHalf => Measure::BlockP50,
            Self::BlockTimeToMost => Measure::BlockP95,
            Self::BlockTimeToAll => Measure::Propagation,
            Self::Reorgs => Measure::Reorgs,
            Self::ReorgDepth => Measure::ReorgDepth,
            Self::LowestHeight => Measure::LowestHeight,
            Self::Transactions => Measure::Payments,
            Self::TransactionTimeToHalf => Measure::PaymentP50,
            Self::TransactionTimeToMost => Measure::PaymentP95,
            Self::TransactionTimeToAll => Measure::PaymentPropagation,
            Self::HighFeeWait => Measure::HighFeeWait,
            Self::LowFeeWait => Measure::LowFeeWait,
            Self::DoubleSpendAttempts => Measure::Attempts,
            Self::DoubleSpends => Measure::Successes,
            Self::DoubleSpendRate => Measure::SuccessRate,
            Self::MessagesSent => Measure::Messages,
            Self::BytesSent => Measure::Bytes,
            Self::Deliveries => Measure::Deliveries,
            Self::Duplicates => Measure::Duplicates,
            Self::ReachableShare => Measure::Reachable,
            Self::PunchAttempts => Measure::PunchAttempts,
            Self::PunchRate => Measure::PunchRate,
            Self::FirstBan => Measure::FirstBan,
        }
    }

    /// Returns the function that formats a value of this figure, or the mean of several, with its
    /// unit.
    pub const fn formatter(self) -> fn(f64) -> String {
        self.measure().unit().real_format()
    }
}
