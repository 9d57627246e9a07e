//! The figures by which lessons and `rumormill compare` compare runs.

use crate::catalogue::Measure;

/// A figure of a run, in the order of a table. [`Figures::get`](crate::report::Figures::get)
/// returns its value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::VariantArray)]
pub enum Figure {
    /// Blocks that were mined.
    Blocks,
    /// Blocks added to the main chain.
    ChainGrowth,
    /// The share of the main chain that adversaries mined.
    AdversaryShare,
    /// Blocks that are not on the main chain.
    StaleBlocks,
    /// Their share of all blocks.
    StaleRate,
    /// The median time in which a block reached 50% of the nodes.
    BlockTimeToHalf,
    /// The same for 95% of the nodes.
    BlockTimeToMost,
    /// The same for all nodes.
    BlockTimeToAll,
    /// Reorgs of all nodes.
    Reorgs,
    /// Blocks that the deepest reorg replaced.
    ReorgDepth,
    /// The height of the honest node with the fewest blocks.
    LowestHeight,
    /// Transactions that were submitted.
    Transactions,
    /// The median time in which a transaction reached 50% of the nodes.
    TransactionTimeToHalf,
    /// The same for 95% of the nodes.
    TransactionTimeToMost,
    /// The same for all nodes.
    TransactionTimeToAll,
    /// The median time to the first confirmation of payments with high fees.
    HighFeeWait,
    /// The same for low fees.
    LowFeeWait,
    /// Attempts to spend coins twice that have ended.
    DoubleSpendAttempts,
    /// Those in which the victim lost a confirmed payment.
    DoubleSpends,
    /// Their share of the attempts.
    DoubleSpendRate,
    /// Messages of all nodes.
    MessagesSent,
    /// The size of these messages.
    BytesSent,
    /// Blocks and transactions that were new to their receiver.
    Deliveries,
    /// Messages whose content the receiver knew already.
    Duplicates,
    /// The share of the nodes that can be dialed, in a run with routers.
    ReachableShare,
    /// Attempts at hole punching.
    PunchAttempts,
    /// The share of them that succeeded.
    PunchRate,
    /// The time until an honest node first banned an adversary.
    FirstBan,
}

impl Figure {
    /// Its entry in the catalogue.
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

    /// The function that formats one of its values with the unit, or the mean of several.
    pub const fn formatter(self) -> fn(f64) -> String {
        self.measure().unit().real_format()
    }
}
