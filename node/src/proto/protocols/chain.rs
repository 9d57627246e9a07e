//! The chain, as protocols see it: its events, its state, payments, and their say in it.

use super::{Protocol, ProtocolContext, Protocols, Recipients};
use crate::chain::{AccountId, Block, BlockId, Ledger};
use crate::proto::context::Context;
use crate::proto::peers::Peers;
use crate::proto::{Command, Event, Output};
use std::sync::Arc;

/// A reorganization: the switch of the main chain to another branch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct ChainReorg {
    /// The number of blocks that the reorg removed from the main chain.
    pub depth: u64,
    /// Height of the last common block.
    pub fork_height: u64,
    /// The tip before the reorg.
    pub old_tip: BlockId,
    /// The tip after the reorg.
    pub new_tip: BlockId,
}

impl ProtocolContext<'_> {
    /// Returns the node's ledger: its tip, all headers, and the state at the tip.
    pub fn ledger(&self) -> &Ledger {
        self.ledger
    }

    /// Returns a recent block by its id. The bodies of older ones are only in the store, which a
    /// protocol can't wait for.
    pub fn block(&self, id: &BlockId) -> Option<Arc<Block>> {
        self.ledger.body(id)
    }

    /// Returns the balance of an account at the tip, in the smallest unit.
    pub fn balance(&self, account: &AccountId) -> u64 {
        self.ledger.state().get(account).map_or(0, |account| account.balance)
    }

    /// Pays from the node's account, once the protocol's method has returned.
    /// [`Protocol::on_payment`] reports what becomes of the payment. If the mempool rejects it, the
    /// node logs why.
    pub fn pay(&mut self, to: AccountId, amount: u64, fee: u64) {
        self.requests.push(Command::Transfer { to, amount, fee });
    }

    /// Makes a block final on this node. From then on the main chain always contains it, even if
    /// another branch has more work, and also after a restart. Other nodes do not learn of it:
    /// agreement is up to the protocol.
    ///
    /// The node first fetches and validates the block, if it has to. [`Protocol::on_final`] or
    /// [`Protocol::on_refused`] follows, unless the block is final already.
    pub fn finalize(&mut self, id: BlockId) {
        self.trace_decision();
        self.requests.push(Command::Finalize(id));
    }

    /// Has the node build one block with transactions of its mempool, whether it mines or not: on
    /// `parent`, or with `None` on its tip. The block has an ordinary seal. A new request replaces
    /// one that is not finished.
    ///
    /// The node first fetches and validates the parent, if it has to. [`Protocol::on_block_built`]
    /// or [`Protocol::on_refused`] follows.
    pub fn request_block(&mut self, parent: Option<BlockId>) {
        self.requests.push(Command::RequestBlock(parent));
    }

    /// Has the node download and validate a block, on any branch, so that the protocol can vote on
    /// it. [`Protocol::on_block_fetched`] or [`Protocol::on_refused`] follows once a peer has the
    /// block, or at once if the node has it already.
    pub fn fetch_block(&mut self, id: BlockId) {
        self.requests.push(Command::FetchBlock(id));
    }
}

impl Protocols {
    pub(crate) fn is_empty(&self) -> bool {
        self.list.is_empty()
    }

    /// Removes and returns what the protocols have asked the node to do.
    pub(crate) fn take_requests(&mut self) -> Vec<Command> {
        std::mem::take(&mut self.requests)
    }

    /// Passes the output at `position` to the custom protocols, if it is an event about the chain.
    pub(crate) fn on_output(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        ledger: &Ledger,
        position: usize,
    ) {
        let own = cx.id.account();
        let event = match &cx.out[position] {
            Output::Event(
                event @ (Event::TipChanged { .. }
                | Event::Reorg { .. }
                | Event::Finalized { .. }
                | Event::BlockBuilt { .. }
                | Event::BlockFetched { .. }
                | Event::DecisionRefused { .. }),
            ) => event.clone(),
            Output::Event(event @ Event::Payment { transfer, .. })
                if transfer.from == own || transfer.to == own =>
            {
                event.clone()
            }
            _ => return,
        };
        let method = |protocol: &mut dyn Protocol, cx: &mut ProtocolContext<'_>| match &event {
            Event::TipChanged { id, height, .. } => protocol.on_tip(cx, *id, *height),
            &Event::Reorg { depth, fork_height, old_tip, new_tip } => {
                protocol.on_reorg(cx, ChainReorg { depth, fork_height, old_tip, new_tip });
            }
            Event::Payment { id, transfer, status, .. } => {
                protocol.on_payment(cx, *id, transfer, status)
            }
            Event::Finalized { id, height } => protocol.on_final(cx, *id, *height),
            Event::BlockBuilt { id, height } => protocol.on_block_built(cx, *id, *height),
            Event::BlockFetched { id, height } => protocol.on_block_fetched(cx, *id, *height),
            Event::DecisionRefused { refusal } => protocol.on_refused(cx, *refusal),
            _ => {}
        };
        self.call(cx, peers, ledger, Recipients::All, method);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{ChainSpec, NodeId, PaymentStatus, Transfer, TxId};
    use crate::proto::{Config, ProtocolFactories};
    use crate::sim::Simulation;
    use crate::store::MemoryStore;
    use crate::testing::chain::keys;
    use std::sync::Mutex;
    use std::time::Duration;

    /// Pays its peer when it has mined the first block, and notes what it sees of the chain.
    struct Payer {
        notes: Arc<Mutex<Vec<String>>>,
        peer: Option<NodeId>,
    }

    impl Protocol for Payer {
        fn name(&self) -> &'static str {
            "payer"
        }

        fn on_peer_connected(&mut self, _: &mut ProtocolContext<'_>, peer: NodeId) {
            self.peer = Some(peer);
        }

        fn on_tip(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, height: u64) {
            let (block, own) = (cx.block(&id).unwrap(), cx.id().account());
            self.notes
                .lock()
                .unwrap()
                .push(format!("tip {height} with {}", block.transactions.len()));
            if height == 1 && block.header.miner == own {
                assert!(cx.balance(&own) > 6);
                cx.pay(self.peer.unwrap().account(), 5, 1);
            }
        }

        fn on_reorg(&mut self, _: &mut ProtocolContext<'_>, reorg: ChainReorg) {
            self.notes
                .lock()
                .unwrap()
                .push(format!("reorg of {} at {}", reorg.depth, reorg.fork_height));
        }

        fn on_payment(
            &mut self,
            _: &mut ProtocolContext<'_>,
            _: TxId,
            transfer: &Transfer,
            status: &PaymentStatus,
        ) {
            self.notes.lock().unwrap().push(format!(
                "{} {}",
                transfer.amount,
                <&str>::from(status)
            ));
        }
    }

    #[test]
    fn protocol_sees_tips_reorgs_and_its_payments() {
        let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
        let notes = [(); 2].map(|()| Arc::new(Mutex::new(Vec::new())));
        for (index, notes) in notes.iter().cloned().enumerate() {
            let config = Config {
                bootstrap: (0..index).map(Simulation::address).collect(),
                ..Config::default()
            };
            simulation.add_stopped(config, keys(index as u8), Box::new(MemoryStore::new()));
            let payer = move || Payer { notes: Arc::clone(&notes), peer: None };
            simulation.set_behavior(index, ProtocolFactories::default().with(payer).behavior(None));
            simulation.restart(index).unwrap();
        }
        let mine = |simulation: &mut Simulation, miners: &[usize]| {
            for miner in miners {
                simulation.command(*miner, Command::MineBlock);
                simulation.run_for(Duration::from_secs(2));
            }
        };
        simulation.run_for(Duration::from_secs(2));
        mine(&mut simulation, &[0, 0]);
        for notes in &notes {
            let mut notes = std::mem::take(&mut *notes.lock().unwrap());
            notes.sort_unstable();
            assert_eq!(notes, ["5 confirmed", "5 pending", "tip 1 with 0", "tip 2 with 1"]);
        }

        simulation.set_cut(0, 1, true);
        mine(&mut simulation, &[0, 1, 1]);
        simulation.set_cut(0, 1, false);
        simulation.run_for(Duration::from_secs(60));
        let seen = notes[0].lock().unwrap().clone();
        assert_eq!(seen[..2], ["tip 3 with 0", "reorg of 1 at 2"]);
        assert_eq!(seen.last().unwrap(), "tip 4 with 0");
    }
}
