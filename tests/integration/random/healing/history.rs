//! What must hold for a node's stored blocks at all times, whatever jumps, reorgs and restarts do.

use super::promises::Broken;
use crate::random::check::Player;
use rumormill_node::chain::BlockId;
use rumormill_node::store::Store;
use std::collections::BTreeSet;

/// A sample of the blocks that a node has stored: the tip of its store at each check.
#[derive(Clone, Default)]
pub(super) struct StoredBlocks(BTreeSet<BlockId>);

impl StoredBlocks {
    /// Checks that a node has removed no block unless it `prunes`, and that it knows which blocks
    /// it lacks.
    pub(super) fn check(&mut self, player: &Player, node: u32, prunes: bool) -> Result<(), Broken> {
        let mut store = player.store(node).clone();
        let Some(stored) = store.load_without_headers().unwrap() else { return Ok(()) };
        let absent: BTreeSet<BlockId> = store.missing_blocks(1).unwrap().into_iter().collect();

        if !prunes && !self.0.is_disjoint(&absent) {
            return Err(Broken::Removed { node });
        }
        if !absent.contains(&stored.tip) {
            self.0.insert(stored.tip);
        }

        let Some(state) = player.simulation().node(node as usize) else { return Ok(()) };
        let ledger = state.ledger();
        for height in ledger.first_block()..=ledger.tip().height {
            let id = ledger.at_height(height).unwrap();
            if absent.contains(&id) && ledger.body(&id).is_none() {
                return Err(Broken::Overlooked { node, height });
            }
        }
        Ok(())
    }
}
