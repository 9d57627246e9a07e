//! Misbehaving nodes: an honest node wrapped in an attack that changes its inputs and outputs.
//!
//! Attacks know no driver. They use inputs, outputs, the time and a seeded generator, so they run
//! on every backend and repeat from a seed.

mod adversarial_node;
mod colluders;
pub(super) mod double_spend;
mod equivocation;
mod headers;
mod invalid_data;
mod limits;
mod selfish_mining;
mod slow;
mod spam;
pub(super) mod switch;

use crate::preset::AttackKind;
use adversarial_node::{AdversarialNode, Attack};
use colluders::{Eclipse, Sybil};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{BehaviorWrapper, NodeBehavior};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The ids of all nodes that take part in an attack together.
pub(super) type ColluderIds = Arc<BTreeSet<NodeId>>;

/// Returns a wrapper that turns a node into an adversary. `colluders` are all nodes with the same
/// attack, including this one, and `ids` are those of all nodes of the run. A restarted node
/// repeats its attack from `seed`.
///
/// [`AttackKind::SlowLoris`] delays each message by the time that its bytes would take. On sockets,
/// the driver also writes them one by one.
pub(super) fn wrapper(
    kind: AttackKind,
    seed: u64,
    colluders: ColluderIds,
    ids: Arc<[NodeId]>,
) -> BehaviorWrapper {
    Arc::new(move |node| -> Box<dyn NodeBehavior> {
        Box::new(AdversarialNode::new(node, attack(&kind, &colluders, &ids), seed))
    })
}

/// The null attack, which leaves a node's inputs and outputs unchanged.
struct Honest;

impl Attack for Honest {}

fn attack(kind: &AttackKind, colluders: &ColluderIds, ids: &[NodeId]) -> Box<dyn Attack> {
    match kind {
        AttackKind::Silent => Box::new(slow::Silent),
        AttackKind::Slow { delay } => Box::new(slow::Slow::new(Some(*delay))),
        AttackKind::SlowLoris => Box::new(slow::Slow::new(None)),
        AttackKind::Spam { messages_per_second } => {
            Box::new(spam::Spam::mixed(*messages_per_second))
        }
        AttackKind::InvalidBlocks => {
            Box::new(invalid_data::InvalidBlocks { hash_rate_percent: limits::HASH_RATE_PERCENT })
        }
        AttackKind::InvalidTransactions => Box::new(invalid_data::InvalidTransactions),
        AttackKind::HeaderFlood => Box::new(headers::HeaderFlood::default()),
        AttackKind::WithheldBodies => Box::new(headers::WithheldBodies::default()),
        AttackKind::SelfishMining { strategy, .. } => {
            Box::new(selfish_mining::SelfishMining::new(colluders, strategy.clone()))
        }
        // A double spend has a wrapper of its own.
        AttackKind::DoubleSpend { .. } => Box::new(Honest),
        // A liar's custom protocol does the lying.
        AttackKind::Liar => Box::new(Honest),
        AttackKind::Equivocation => Box::new(equivocation::Equivocation::default()),
        AttackKind::StaleAnnouncer => Box::new(spam::StaleAnnouncer),
        AttackKind::BanBaiting => Box::new(invalid_data::BanBaiting::default()),
        AttackKind::Eclipse { starve, starve_after, .. } => Box::new(Eclipse::new(
            colluders,
            starve.and_then(|node| Some((*ids.get(node as usize)?, *starve_after))),
        )),
        AttackKind::Sybil { .. } => Box::new(Sybil::new(colluders)),
    }
}

#[cfg(test)]
mod tests;
