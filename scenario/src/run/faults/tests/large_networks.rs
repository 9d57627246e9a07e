//! Networks whose nodes look for peers, so that any two may connect.

use super::long_timelines::random_link_fault;
use super::*;
use crate::topology::{full, lowest_reachable};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};

#[test]
fn partition_of_a_large_network_cuts_pairs_that_never_connected() {
    let mut scheduler = started(&Plan { count: 2_000, seeks_peers: true, ..plan() });
    scheduler.inject(S, Fault::Partition { groups: vec![nodes(0..1_000)] }, None).unwrap();

    assert!(scheduler.link(999, 1_000).cut);
    assert!(!scheduler.link(1_000, 1_999).cut);
    assert_eq!(scheduler.groups(), [[0; 1_000], [1_000; 1_000]].concat());
}

#[test]
fn groups_are_those_of_trying_every_pair() {
    const COUNT: u32 = 9;
    for seed in 0..100 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut scheduler = started(&Plan { count: COUNT, seeks_peers: true, ..plan() });
        for _ in 0..8 {
            let node = rng.random_range(0..COUNT);
            let fault = match rng.random_range(0..8) {
                0 => Fault::Pause(node.into()),
                1 => Fault::Unlink { from: node, to: 0 },
                _ => random_link_fault(&mut rng),
            };
            // A fault that would have no effect is refused.
            let _ = scheduler.inject(S, fault, None);

            let works = |from, to| scheduler.is_responsive(from) && !scheduler.link(from, to).cut;
            let mut pairs = full(COUNT);
            pairs.retain(|&(a, b)| works(a, b) && works(b, a));
            assert_eq!(scheduler.groups(), lowest_reachable(&pairs, COUNT), "seed {seed}");
        }
    }
}
