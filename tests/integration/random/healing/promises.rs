//! What must hold for the core of a network that has healed.

use super::trial::Trial;
use crate::random::check::{Player, describe_tips};
use rumormill_node::chain::Transfer;
use rumormill_node::chain::limits::{SNAPSHOT_DEPTH, SNAPSHOT_INTERVAL};
use rumormill_node::proto::State;
use rumormill_node::store::Store;
use std::collections::BTreeSet;
use std::time::Duration;

#[derive(Debug, thiserror::Error)]
pub(super) enum Broken {
    #[error("not all have the best chain: {0}")]
    Chain(String),
    #[error("the core is still split: {0}")]
    Split(String),
    #[error("a valid payment of n{node} isn't mined: {transfer:?}")]
    Payment { node: u32, transfer: Transfer },
    #[error("the store of n{node} lacks block {height}")]
    Store { node: u32, height: u64 },
    #[error("n{node} has removed a block from its store")]
    Removed { node: u32 },
    #[error("n{node} doesn't know that it lacks block {height}")]
    Overlooked { node: u32, height: u64 },
    #[error("n{node} offers no snapshot")]
    Snapshot { node: u32 },
    #[error("n{node} has banned or dropped an honest peer: {reason}")]
    Ban { node: u32, reason: String },
    #[error(
        "at {at:?}, n{node} has penalized n{peer}, although neither they nor their link had a \
         fault: {reason}"
    )]
    Penalty { at: Duration, node: u32, peer: u32, reason: String },
    #[error("n{node} exceeds a limit: {limit}")]
    Limit { node: u32, limit: String },
    #[error("{missing} deliveries of published messages are missing")]
    Messages { missing: usize },
    #[error("a spammer isn't banned")]
    Spammer,
}

pub(super) struct Promises {
    core: Vec<u32>,
    /// Old blocks may then be gone from all nodes.
    has_pruning: bool,
    /// The work of the best chain in the core when the faults ended.
    work: u128,
    /// The greatest height then. Later blocks can be on their way to a slow disk.
    height: u64,
    /// The payments of users, each with the node that has acknowledged it.
    acknowledged: Vec<(u32, Transfer)>,
    /// The payments in the mempools when the faults ended.
    pooled: Vec<(u32, Transfer)>,
}

impl Promises {
    pub(super) fn new(player: &Player, trial: &Trial, acknowledged: Vec<(u32, Transfer)>) -> Self {
        let core: Vec<_> = trial.core.clone().collect();
        let mut pooled = Vec::new();
        let mut work = 0;
        let mut height = 0;
        for &node in &core {
            let state = state_of(player, node);
            work = work.max(state.ledger().tip().work);
            height = height.max(state.ledger().tip().height);
            pooled.extend(
                state.mempool().transactions().map(|transaction| (node, transaction.transfer)),
            );
        }
        Self { core, has_pruning: trial.has_pruning, work, height, acknowledged, pooled }
    }

    /// A mempool drops what a new tip makes unaffordable, which after a reorg can be a later block.
    /// Only a user's payment comes back if its payer gets coins again.
    pub(super) fn excuse(&mut self, dropped: &[Transfer]) {
        self.pooled.retain(|(_, transfer)| !dropped.contains(transfer));
    }

    /// A node can't return a payment whose only copy it has pruned.
    pub(super) fn excuse_pruned(&mut self, pruned: &[Transfer]) {
        self.acknowledged.retain(|(_, transfer)| !pruned.contains(transfer));
    }

    pub(super) fn check_chain(&self, player: &Player) -> Result<(), Broken> {
        if self.core.iter().any(|node| state_of(player, *node).ledger().tip().work < self.work) {
            return Err(Broken::Chain(describe_tips(player.simulation(), &self.core)));
        }
        Ok(())
    }

    pub(super) fn check_all(&self, player: &Player) -> Result<(), Broken> {
        self.check_chain(player)?;
        self.check_payments(player)?;
        self.check_stores(player)?;
        self.check_snapshots(player)?;
        self.check_agreement(player)
    }

    fn check_agreement(&self, player: &Player) -> Result<(), Broken> {
        let tips: BTreeSet<_> =
            self.core.iter().map(|node| state_of(player, *node).ledger().tip().id).collect();
        if tips.len() > 1 {
            return Err(Broken::Split(describe_tips(player.simulation(), &self.core)));
        }
        Ok(())
    }

    /// A payment with a lower nonce is mined or replaced, and one with a higher nonce isn't valid.
    fn check_payments(&self, player: &Player) -> Result<(), Broken> {
        let accounts = state_of(player, self.core[0]).ledger().state();
        for &(node, transfer) in self.acknowledged.iter().chain(&self.pooled) {
            let payer = accounts.get(&transfer.from).unwrap_or_default();
            if payer.nonce == transfer.nonce && payer.balance >= transfer.cost().unwrap() {
                return Err(Broken::Payment { node, transfer });
            }
        }
        Ok(())
    }

    fn check_snapshots(&self, player: &Player) -> Result<(), Broken> {
        for &node in &self.core {
            let ledger = state_of(player, node).ledger();
            let is_long = ledger.tip().height >= SNAPSHOT_INTERVAL + SNAPSHOT_DEPTH;
            if is_long && ledger.snapshot().is_none() {
                return Err(Broken::Snapshot { node });
            }
        }
        Ok(())
    }

    fn check_stores(&self, player: &Player) -> Result<(), Broken> {
        for &node in &self.core {
            let ledger = state_of(player, node).ledger();
            let first = if self.has_pruning { ledger.first_block() } else { 1 };
            for height in first..=self.height.min(ledger.tip().height) {
                if player.store(node).block(&ledger.at_height(height).unwrap()).unwrap().is_none() {
                    return Err(Broken::Store { node, height });
                }
            }
        }
        Ok(())
    }
}

pub(super) fn state_of(player: &Player, node: u32) -> &State {
    player.simulation().node(node as usize).expect("the core runs")
}
