//! A node whose uplink is limited outside the program, as by a router.

use rumormill_node::chain::{KeyPair, Ledger};
use rumormill_node::proto::{
    Bandwidth, BehaviorWrapper, Config, Input, NodeBehavior, Output, State, Time,
};
use std::sync::Arc;

/// A node behavior that hides the driver's backlog and drop reports from the node, as the buffers
/// of real sockets would.
struct Unaware(State);

/// Returns a wrapper that replaces a node with one that doesn't know its bandwidth limit. The
/// simulation still applies the limit.
pub(crate) fn unaware(config: Config, keys: KeyPair, seed: u64, now: Time) -> BehaviorWrapper {
    let config = Config { bandwidth: Bandwidth::default(), ..config };
    Arc::new(move |state| {
        let ledger = Ledger::new(Arc::clone(state.ledger().spec()));
        Box::new(Unaware(State::new(config.clone(), keys.clone(), ledger, seed, now)))
    })
}

impl NodeBehavior for Unaware {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        NodeBehavior::start(&mut self.0, now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        NodeBehavior::handle(&mut self.0, now, input, out);
    }

    fn next_deadline(&self) -> Time {
        NodeBehavior::next_deadline(&self.0)
    }

    fn state(&self) -> &State {
        &self.0
    }
}
