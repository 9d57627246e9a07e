//! Payments survive restarts, and reach the miners after a reorg.

use super::*;
use rumormill_node::chain::limits::MAX_BODIES;
use rumormill_node::chain::{
    Payment, PaymentChanges, PaymentStatus, Rival, StateSnapshot, Transaction, Transfer,
};
use rumormill_node::proto::{SyncConfig, SyncMode};
use rumormill_node::testing::chain::{easy_spec, pay};

const SHOP: AccountId = AccountId([9; 32]);

fn fixed(peers: &[usize], mines: bool) -> Config {
    Config { discovery: DiscoveryConfig::FIXED, ..config(peers, mines) }
}

fn mempool(net: &Net, node: usize) -> usize {
    net.sim.node(node).unwrap().mempool().len()
}

fn paid(net: &Net, node: usize) -> u64 {
    net.sim.node(node).unwrap().ledger().state().get(&SHOP).unwrap_or_default().balance
}

fn run(net: &mut Net, node: usize, command: Command) {
    net.sim.command(node, command);
    net.sim.run_for(SECOND);
}

fn crash(net: &mut Net, node: usize) {
    net.sim.kill(node);
    net.sim.restart(node).unwrap();
}

#[test]
fn own_payments_survive_a_crash_and_the_others_a_clean_stop() {
    let mut net = Net::new(spec(0), 1);
    net.add(fixed(&[], false));
    net.add(fixed(&[0], false));
    net.sim.run_for(SECOND);
    run(&mut net, 0, Command::Transfer { to: SHOP, amount: 1, fee: 1 });
    run(&mut net, 1, Command::Transfer { to: SHOP, amount: 2, fee: 1 });
    run(&mut net, 1, Command::SampleTransfer { to: SHOP, amount: 3, fee: 1 });
    net.sim.set_cut(0, 1, true);
    crash(&mut net, 1);
    assert_eq!(mempool(&net, 1), 1, "generated traffic is not stored");
    run(&mut net, 0, Command::Shutdown);
    net.sim.restart(0).unwrap();
    assert_eq!(mempool(&net, 0), 3);
    crash(&mut net, 0);
    assert_eq!(mempool(&net, 0), 1);
}

#[test]
fn payment_that_met_a_full_disk_is_stored_later() {
    let mut net = Net::new(spec(0), 2);
    net.add(fixed(&[], false));
    net.sim.set_disk_full(0, true);
    run(&mut net, 0, Command::Transfer { to: SHOP, amount: 1, fee: 1 });
    net.sim.set_disk_full(0, false);
    net.sim.run_for(60 * SECOND);
    crash(&mut net, 0);
    assert_eq!(mempool(&net, 0), 1);
}

/// Node 1 mines the payment of node 2, which then leaves for good. The miner, node 0, has never
/// seen it.
#[test]
fn reorg_sends_a_payment_to_the_miners_also_after_a_restart() {
    for restarts in [false, true] {
        let mut net = Net::new(spec(1), 3);
        net.add(fixed(&[], true));
        net.sim.set_cut(0, 1, true);
        net.add(fixed(&[0], false));
        net.add(fixed(&[1], false));
        net.sim.run_for(SECOND);
        run(&mut net, 2, Command::Transfer { to: SHOP, amount: 7, fee: 1 });
        net.sim.kill(2);
        run(&mut net, 1, Command::MineBlock);
        assert_eq!((paid(&net, 0), paid(&net, 1)), (0, 7));
        net.sim.run_for(60 * SECOND);
        if restarts {
            // The dropped block is then only in the store.
            crash(&mut net, 1);
        }
        net.sim.set_cut(0, 1, false);
        net.sim.run_for(120 * SECOND);
        assert_eq!((paid(&net, 0), paid(&net, 1)), (7, 7), "restarts: {restarts}");
    }
}

/// The peer rejects the payment at first, because it lacks the block with the payer's coins.
#[test]
fn kept_payment_is_announced_again_at_growing_intervals() {
    let mut net = Net::new(spec(0), 4);
    net.add(fixed(&[], false));
    net.add(Config { reports_transfers: true, ..fixed(&[0], false) });
    net.sim.run_for(SECOND);
    run(&mut net, 0, Command::Ignore([keys(1).node_id()].into()));
    run(&mut net, 0, Command::PauseSync(true));
    let payer = keys(100);
    run(&mut net, 1, Command::Transfer { to: payer.account_id(), amount: 100, fee: 1 });
    run(&mut net, 1, Command::MineBlock);
    let transfer = Transfer {
        chain: spec(0).chain,
        from: payer.account_id(),
        to: SHOP,
        amount: 7,
        fee: 1,
        nonce: 0,
    };
    run(&mut net, 0, Command::Ignore([].into()));
    let payment = transfer.sign(&payer);
    run(&mut net, 1, Command::Submit(Box::new(payment)));
    assert_eq!((mempool(&net, 0), mempool(&net, 1)), (0, 1));
    net.sim.run_for(300 * SECOND);
    let is_announcement = |event: &&NodeEvent| {
        matches!(
            event.event,
            Event::Relayed { id, .. } if id.0 == payment.id().0
        )
    };
    let times: Vec<_> =
        net.events.lock().unwrap().iter().filter(is_announcement).map(|event| event.at).collect();
    let gaps: Vec<_> = times.windows(2).map(|pair| pair[1].since(pair[0]).as_secs()).collect();
    assert!(gaps.len() >= 3 && gaps.is_sorted_by(|one, next| one < next), "{gaps:?}");

    net.sim.kill(0);
    net.sim.restart(0).unwrap();
    assert!(
        net.sim.run_until(700 * SECOND, SECOND, |sim| sim.node(0).unwrap().mempool().len() == 1)
    );
}

/// Each status that node 0 has reported for a payment.
fn life(net: &Net, payment: &Transaction) -> Vec<PaymentStatus> {
    let status = |event: &NodeEvent| match event.event {
        Event::Payment { id, status, .. } if event.node == 0 && id == payment.id() => Some(status),
        _ => None,
    };
    net.events.lock().unwrap().iter().filter_map(status).collect()
}

/// A chain with some payments in its first block, a network at the time of its tip, and the status
/// of those payments.
fn chain_with(payments: &[Transaction], blocks: usize) -> (Builder, Net, PaymentStatus) {
    let mut chain = Builder::new(easy_spec());
    let block = chain.mine(payments.to_vec(), 1).id();
    chain.grow(blocks - 1, 1);
    let mut net = Net::new(easy_spec(), 5);
    net.sim.run_for(after(&chain));
    (chain, net, PaymentStatus::Confirmed { block, height: 1 })
}

#[test]
fn blocks_before_a_snapshot_decide_an_unknown_payment() {
    let (mined, lost, winner) = (pay(0, 0, 5, 1), pay(1, 0, 5, 1), pay(1, 0, 6, 1));
    let (chain, mut net, confirmed) = chain_with(&[mined, winner], 700);
    net.add(Config {
        sync: SyncConfig { mode: SyncMode::Snapshot, ..SyncConfig::default() },
        ..config(&[1], false)
    });
    [mined, lost]
        .into_iter()
        .for_each(|payment| run(&mut net, 0, Command::Submit(Box::new(payment))));
    let snapshot =
        Some(StateSnapshot { id: chain.blocks[512].id(), state: chain.fork_at(512).state });
    let mut store = Box::new(MemoryStore::new());
    store
        .commit(&Batch {
            snapshot,
            ..Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone())
        })
        .unwrap();
    net.sim.add(config(&[0], false), keys(1), store).unwrap();
    net.sim.run_for(120 * SECOND);
    let conflict =
        PaymentStatus::Conflict { by: Rival { id: winner.id(), to: winner.transfer.to } };
    assert_eq!(life(&net, &mined), [PaymentStatus::Pending, PaymentStatus::Unknown, confirmed]);
    assert_eq!(life(&net, &lost), [PaymentStatus::Pending, PaymentStatus::Unknown, conflict]);
}

#[test]
fn stored_blocks_decide_a_payment_that_was_unknown_at_the_start() {
    let transaction = pay(0, 0, 5, 1);
    let (chain, mut net, confirmed) = chain_with(&[transaction], 50);
    let unknown = Payment {
        transaction,
        status: PaymentStatus::Unknown,
        since: 0,
        is_kept: true,
        dropped_at: None,
    };
    let payments =
        PaymentChanges { payments: [(transaction.id(), Some(unknown))].into(), mempool: None };
    let mut store = Box::new(MemoryStore::new());
    store
        .commit(&Batch {
            payments,
            ..Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone())
        })
        .unwrap();
    net.sim.add(config(&[], false), keys(0), store).unwrap();
    net.sim.run_for(SECOND);
    assert_eq!(life(&net, &transaction), [confirmed]);
}

#[test]
fn reorg_with_more_blocks_than_fit_into_memory_finds_the_payment() {
    let payment = pay(0, 0, 5, 1);
    let (winner, mut net, confirmed) = chain_with(&[payment], 2 * MAX_BODIES);
    let mut loser = Builder::new(easy_spec());
    loser.grow(2 * MAX_BODIES - 10, 2);
    net.sim.add(config(&[], false), keys(0), stored(&loser)).unwrap();
    run(&mut net, 0, Command::Submit(Box::new(payment)));
    net.sim.add(config(&[0], false), keys(1), stored(&winner)).unwrap();
    assert!(net.sim.run_until(600 * SECOND, SECOND, Simulation::agrees));
    net.sim.run_for(10 * SECOND);
    assert_eq!(life(&net, &payment), [PaymentStatus::Pending, PaymentStatus::Unknown, confirmed]);
}
