//! Partitions: each half builds its own branch, and afterwards one branch replaces the other.

use super::*;

/// Cuts or restores the links between the two halves of a ring with six nodes.
fn set_cut(net: &mut Net, cut: bool) {
    for left in 0..3 {
        for right in 3..6 {
            net.sim.set_cut(left, right, cut);
        }
    }
}

fn height(net: &Net, node: usize) -> u64 {
    net.sim.node(node).unwrap().ledger().tip().height
}

fn reorg_depths(net: &Net) -> Vec<u64> {
    let events = net.events.lock().unwrap();
    events
        .iter()
        .filter_map(
            |event| if let Event::Reorg { depth, .. } = event.event { Some(depth) } else { None },
        )
        .collect()
}

#[test]
fn halves_agree_after_a_partition_of_60_blocks() {
    let mut net = Net::ring(6, 6, 8);
    net.sim.run_for(10 * SECOND);
    let before = height(&net, 0);
    set_cut(&mut net, true);
    let have_grown =
        |sim: &Simulation| sim.nodes().all(|node| node.ledger().tip().height >= before + 60);
    assert!(net.sim.run_until(3_600 * SECOND, SECOND, have_grown));
    let tips = [0, 4].map(|node| net.sim.node(node).unwrap().ledger().tip());
    assert_ne!(tips[0].id, tips[1].id, "the halves have the same tip");
    set_cut(&mut net, false);
    net.sim.run_for(30 * SECOND);
    settle(&mut net);
    assert!(reorg_depths(&net).into_iter().max() >= Some(60));
    assert!(net.sim.node(0).unwrap().ledger().tip().work > tips[0].work.max(tips[1].work));
    net.assert_no_penalties();
}

#[test]
fn transactions_survive_repeated_reorgs() {
    let mut net = Net::ring(6, 6, 12);
    net.sim.run_for(10 * SECOND);
    let to = AccountId([9; 32]);
    let rounds = 10;
    for _ in 0..rounds {
        set_cut(&mut net, true);
        for node in 0..6 {
            net.sim.command(node, Command::Transfer { to, amount: 1, fee: 1 });
        }
        net.sim.run_for(30 * SECOND);
        set_cut(&mut net, false);
        net.sim.run_for(20 * SECOND);
    }
    let is_paid = |sim: &Simulation| {
        sim.nodes().all(|node| {
            node.ledger().state().get(&to).is_some_and(|account| account.balance == 6 * rounds)
        })
    };
    assert!(net.sim.run_until(120 * SECOND, SECOND, is_paid), "a transaction was lost");
    let replaced: u64 = reorg_depths(&net).iter().sum();
    assert!(replaced > 2 * rounds, "{replaced} blocks were replaced");
}
