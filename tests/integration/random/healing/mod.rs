//! Once its faults end, a network heals.
//!
//! These scenarios are harsher than the others, and cross the nodes' limits. After their faults,
//! the traffic stops and a connected *core* of the nodes works again. All others stay broken, so
//! that no lucky restart repairs anything. The core then has to keep the `promises` within
//! [`Trial::healing_time`]. In some trials, nodes prune their blocks, or their `disk` fails to read
//! them. In others, nodes come back from a long absence, jump to a snapshot, and are killed or
//! restarted around the jump. Some end with a `flood` of published messages. In the trials of
//! `load`, the lines are full and the traffic doesn't stop. Some have large blocks on shared
//! uplinks, and `forks` has the extremes.
//!
//! `docs/internals/invariants.md` states the guarantee and its conditions. The trials also demand:
//!
//! - No node penalizes another unless one of them, or their link, has had a fault in the last 90 s.
//!   That holds even if blocks are large, or a node is on a long, lighter chain.
//! - A node's stored `history` only grows unless it prunes, and it knows which blocks it lacks.
//! - A crowd that has fallen behind one miner's large blocks catches up, although the miner's
//!   uplink couldn't serve them all.
//! - Within minutes, a network again carries the load that it carried before a fault.
//!
//! The individual repairs have their own tests, in `node/tests/integration/simulation/healing.rs`,
//! `rejoining.rs` beside it, and `node/src/proto/tests`.
//!
//! To repeat one seed: `SEEDS=7..8 cargo test --test integration by_hand_many_networks_heal --
//! --ignored --nocapture`

mod disk;
mod flood;
mod forks;
mod history;
mod load;
mod pinned;
mod promises;
mod run;
mod trial;

use std::ops::Range;
use std::time::Duration;
use trial::Trial;

fn check_seeds(seeds: impl IntoIterator<Item = u64>) {
    let mut failures = Vec::new();
    for seed in seeds {
        let trial = Trial::draw(seed);
        match run::play(&trial) {
            Ok(time) => println!(
                "seed {seed} heals in {} s with {:?} timing",
                time.as_secs(),
                trial.profile
            ),
            Err(broken) => {
                println!("seed {seed} fails: {broken}\n{trial}");
                failures.push(seed);
            }
        }
    }
    assert!(failures.is_empty(), "these seeds don't heal: {failures:?}");
}

fn check_loads(trials: impl IntoIterator<Item = load::Trial>) {
    let failures: Vec<_> = trials
        .into_iter()
        .filter_map(|trial| Some(format!("{trial:?} fails {}", trial.play().err()?)))
        .collect();
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

fn seeds_from_environment() -> Option<Range<u64>> {
    let seeds = std::env::var("SEEDS").ok()?;
    let (first, end) = seeds.split_once("..").expect("SEEDS is a range, such as 0..10");
    Some(first.parse().unwrap()..end.parse().unwrap())
}

/// Together, these seeds lose payments, announcements, stored blocks and published messages. The
/// last two have a long split, with failing reads and with pruning.
#[test]
fn networks_heal() {
    check_seeds([1, 3, 4, 20, 29, 54]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn more_networks_heal() {
    let rare = [
        // A node jumps to a snapshot that has less work than its own tip.
        1_026,
        // A new node is killed, and its only initial peer is gone when it returns.
        5_007,
        // A request times out during a split, and its peer then sends long messages for minutes.
        5_146,
        // The miner's only link was congested, and the miner has nothing to send on it.
        5_156,
    ];
    check_seeds((0..60).chain(rare));
}

#[test]
fn network_heals_after_a_reorg_back_to_a_snapshot() {
    run::play(&pinned::reorg_back_to_a_snapshot()).unwrap();
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn network_heals_after_jumps_on_the_same_chain() {
    run::play(&pinned::jump_on_the_same_chain()).unwrap();
}

/// Checks the first load trial: a single payer, whose network is split.
#[test]
fn load_is_carried_again_after_a_fault() {
    check_loads(load::Trial::all(load::MESH).into_iter().take(1));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn every_load_is_carried_again_in_a_mesh() {
    check_loads(load::Trial::all(load::MESH));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn every_load_is_carried_again_in_a_sparse_network() {
    check_loads(load::Trial::all(load::SPARSE));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn nodes_leave_a_long_light_fork_without_a_penalty() {
    for seed in 1..=2 {
        forks::check_light_fork(seed);
    }
}

#[test]
fn crowd_catches_up_with_the_large_blocks_of_one_miner() {
    forks::check_crowd(1, Duration::from_secs(40));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn crowd_catches_up_after_a_split_of_any_length() {
    for (seed, seconds) in (1..).zip([20, 60, 120, 240, 240, 400, 400]) {
        forks::check_crowd(seed, Duration::from_secs(seconds));
    }
}

#[test]
#[ignore = "takes minutes: run it manually"]
fn by_hand_many_networks_heal() {
    check_seeds(seeds_from_environment().unwrap_or(0..1_000));
}
