//! In every scenario, a payment that a node has accepted from its user ends confirmed, or the node
//! says truly what became of it.

use super::check::Player;
use super::generate::generate;
use super::scenario::{GRACE, Scenario};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::{AccountId, PaymentStatus, Transfer, TxId};
use rumormill_node::proto::{Command, Event, NodeEvent};
use rumormill_node::sim::Simulation;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::run::node_keys;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// The last word of a node on each of its users' payments.
type Reports = BTreeMap<(u32, TxId), (Transfer, PaymentStatus)>;

/// A user pays through a random node: from any account, so that nodes in different partitions take
/// the same nonce, and sometimes all that the account has, so that a reorg can make it
/// unaffordable.
fn pay(player: &mut Player, scenario: &Scenario, rng: &mut ChaCha8Rng, now: Duration) {
    let honest = scenario.honest_nodes();
    let [node, payer, receiver] = [(); 3].map(|()| honest[rng.random_range(0..honest.len())]);
    // A node with a full disk answers with an error, and has promised nothing.
    let has_full_disk = scenario.timeline.iter().any(|entry| {
        let is_active = (entry.at
            ..=entry.at + entry.fault.duration.unwrap_or_default() + GRACE / 10)
            .contains(&now);
        is_active && matches!(&entry.fault.kind, Fault::DiskFull(nodes) if nodes.contains(node))
    });
    let Some(state) = player.simulation().node(node as usize).filter(|_| !has_full_disk) else {
        return;
    };
    let keys = node_keys(scenario.seed, payer);
    let (from, fee) = (keys.account_id(), rng.random_range(1..=3));
    let balance = state.ledger().state().get(&from).unwrap_or_default().balance;
    let amount = if rng.random_range(0..8) == 0 {
        balance.saturating_sub(fee)
    } else {
        rng.random_range(1..=100)
    };
    let to = if rng.random() {
        node_keys(scenario.seed, receiver).account_id()
    } else {
        AccountId(rng.random())
    };
    let transfer = Transfer {
        chain: state.ledger().spec().chain,
        from,
        to,
        amount,
        fee,
        nonce: state.next_nonce(&from),
    };
    player.command(node, Command::Submit(Box::new(transfer.sign(&keys))));
}

/// The payments about which the last word of their node is not final, or not true.
fn unexplained(simulation: &Simulation, reports: &Reports) -> Vec<String> {
    let mut chains = BTreeMap::new();
    let mut wrong = Vec::new();
    for (&(node, id), (transfer, status)) in reports {
        let ledger = simulation.node(node as usize).expect("all faults have ended").ledger();
        let mined: &BTreeSet<TxId> = chains.entry(node).or_insert_with(|| {
            let block = |height| {
                simulation.block(node as usize, &ledger.at_height(height).unwrap()).unwrap()
            };
            (1..=ledger.tip().height)
                .flat_map(|height| block(height).transactions.clone())
                .map(|mined| mined.id())
                .collect()
        });
        let account = ledger.state().get(&transfer.from).unwrap_or_default();
        let is_true = match status {
            PaymentStatus::Confirmed { .. } => mined.contains(&id),
            _ if mined.contains(&id) => false,
            PaymentStatus::Conflict { by } => mined.contains(&by.id),
            _ if status.rival().is_some() => {
                account.nonce <= transfer.nonce || mined.contains(&status.rival().unwrap().id)
            }
            // A later payment of the account waits behind the first one that is not covered.
            PaymentStatus::Queued => account.nonce < transfer.nonce,
            _ if status.lacks_funds() => {
                account.nonce < transfer.nonce || account.balance < transfer.cost().unwrap()
            }
            _ => false,
        };
        if !is_true {
            wrong.push(format!(
                "n{node}: {id:?} with nonce {} is {status:?}, and its payer has {account:?}",
                transfer.nonce
            ));
        }
    }
    wrong
}

/// Returns the kinds of status that the nodes have reported.
fn check(seed: u64) -> BTreeSet<&'static str> {
    let scenario = generate(seed);
    let seen = Arc::new(Mutex::new((Reports::new(), BTreeSet::new())));
    let sink = Arc::clone(&seen);
    let on_event = move |event: NodeEvent| {
        if let Event::Payment { id, transfer, status, is_kept: true, .. } = event.event {
            let (reports, kinds) = &mut *sink.lock().unwrap();
            reports.insert((event.node, id), (transfer, status));
            kinds.insert(status.name());
        }
    };
    let mut player = Player::new(&scenario, Arc::new(on_event));
    let (mut rng, mut now) = (ChaCha8Rng::seed_from_u64(seed), Duration::ZERO);
    while now < scenario.duration {
        now += SECOND / 2;
        player.run_until(now);
        pay(&mut player, &scenario, &mut rng, now);
    }
    loop {
        now += 5 * SECOND;
        player.run_until(now);
        let (reports, kinds) = &*seen.lock().unwrap();
        let wrong = unexplained(player.simulation(), reports);
        if wrong.is_empty() {
            return kinds.clone();
        }
        // A peer that has rejected a payment may take it only with a late announcement.
        assert!(
            now < scenario.duration + 10 * GRACE,
            "seed {seed}:\n{}\n{}",
            wrong.join("\n"),
            scenario.to_preset().to_toml()
        );
    }
}

#[test]
fn accepted_payments_are_confirmed_or_explained() {
    let kinds: BTreeSet<_> = (0..4).flat_map(check).collect();
    assert!(kinds.contains("confirmed"), "{kinds:?}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn accepted_payments_are_confirmed_or_explained_whatever_becomes_of_them() {
    let kinds: BTreeSet<_> = (0..30).flat_map(check).collect();
    for kind in ["confirmed", "returned", "replaced", "conflict", "reversed", "unaffordable"] {
        assert!(kinds.contains(kind), "no payment was {kind}: the scenarios are too tame");
    }
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_accepted_payments_are_confirmed_or_explained_in_a_thousand_more_scenarios() {
    (30..1_030).for_each(|seed| drop(check(seed)));
}
