//! Connects custom protocols with the chain and the store.

use super::State;
use crate::chain::ProtocolData;
use crate::proto::Protocol;

impl State {
    /// Adds a custom protocol. Call it before [`State::start`](super::NodeBehavior::start).
    pub fn add_protocol(&mut self, protocol: Box<dyn Protocol>) {
        self.add_traced_protocol(protocol, false);
    }

    pub(crate) fn add_traced_protocol(&mut self, protocol: Box<dyn Protocol>, is_traced: bool) {
        self.protocols.add(protocol, is_traced);
    }

    /// Restores what custom protocols have stored in an earlier run. Call it before
    /// [`State::start`](super::NodeBehavior::start).
    pub fn restore_protocol_data(&mut self, mut data: ProtocolData) {
        self.payments.reorgs.restore(&mut data);
        self.protocols.restore(data);
    }

    /// Runs the custom protocols at the end of an input, whose outputs begin at `first`. They run
    /// last, so that they see the chain and the mempool in a consistent state.
    pub(super) fn serve_protocols(&mut self, first: usize) {
        self.follow_chain_with_protocols(first);
        let changes = self.protocols.take_changes();
        if !changes.is_empty() {
            self.storage.add_protocol_changes(changes);
            self.store(&[]);
        }
        self.storage.hold_messages(&mut self.cx, first);
    }

    /// Passes the node's outputs from `position` on to the custom protocols, and carries out their
    /// requests, which add more outputs.
    fn follow_chain_with_protocols(&mut self, mut position: usize) {
        while !self.cx.stopping {
            for command in self.protocols.take_requests() {
                self.on_command(command);
            }
            if position == self.cx.out.len() {
                return;
            }
            self.protocols.on_output(&mut self.cx, &mut self.peers, &self.sync.ledger, position);
            position += 1;
        }
    }
}
