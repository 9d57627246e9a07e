//! A new node joins over a random line, which all its peers share.

use super::*;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::Transaction;
use rumormill_node::proto::{Counters, Requested, SyncPhase};
use rumormill_node::testing::chain::pay;

/// Bytes of an empty block and of its header, which is downloaded first.
const EMPTY_BLOCK: u64 = 350;

#[derive(Debug)]
struct Trial {
    seed: u64,
    /// Bytes per second.
    line: u64,
    links: LinkConditions,
    peers: usize,
    blocks: u64,
    padding: u64,
    payments_per_second: u64,
    restart_after: Option<Duration>,
}

impl Trial {
    fn draw(seed: u64) -> Self {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let line = 12_000 << rng.random_range(0..7);
        let padding = [0, 2_000, 30_000, 300_000][rng.random_range(0..4)];
        let latency = Duration::from_millis(rng.random_range(1..200));
        let loss = rng.random_range(0..3) * 15_000;
        Self {
            seed,
            line,
            links: LinkConditions { latency, loss, ..LinkConditions::default() },
            peers: rng.random_range(1..=11),
            // About a minute on that line.
            blocks: (60 * line / (EMPTY_BLOCK + padding)).clamp(40, 2_500),
            padding,
            payments_per_second: rng.random_range(0..3) * 6,
            restart_after: rng.random_bool(0.4).then(|| SECOND * rng.random_range(1..40)),
        }
    }

    fn time_for(&self, bytes: u64) -> Duration {
        Duration::from_secs_f64(bytes as f64 / self.line as f64)
    }

    /// The peers, which have the chain, and the new node, whose index is their number.
    fn start(&self) -> Net {
        let (spec, chain) = long_chain(self.blocks as usize);
        let mut net = Net::new(spec, self.seed);
        net.sim.set_block_padding(self.padding as usize);
        net.sim.set_links(self.links);
        net.sim.run_for(after(&chain));

        let dialing = |peers: std::ops::Range<usize>| Config {
            discovery: DiscoveryConfig::FIXED,
            max_outbound: self.peers,
            ..config(&peers.collect::<Vec<_>>(), false)
        };
        for index in 0..self.peers {
            net.sim
                .add(dialing(index.saturating_sub(2)..index), keys(index), stored(&chain))
                .unwrap();
        }
        let node = net.sim.add_stopped(
            dialing(0..self.peers),
            keys(self.peers),
            Box::new(MemoryStore::new()),
        );
        net.sim.set_download_bandwidth(node, Some(self.line));
        net.sim.restart(node).unwrap();
        net
    }

    fn run(&self) {
        let (mut net, node) = (self.start(), self.peers);
        let needed = self.time_for(self.blocks * (EMPTY_BLOCK + self.padding));
        // Small blocks wait for round trips, of which a lost packet costs several.
        let trips = self.links.latency * 6 * (self.blocks / 16 / self.peers as u64 + 10) as u32;
        let limit = needed * 3 / 2 + trips + self.restart_after.unwrap_or_default() + 15 * SECOND;
        // The new blocks take at most a tenth of the line.
        let new_bytes =
            EMPTY_BLOCK + self.padding + 4 * self.payments_per_second * Transaction::SIZE as u64;
        let block_seconds = self.time_for(10 * new_bytes).as_secs().max(4);

        let mut payments = 0;
        for second in 1.. {
            if self.restart_after == Some(SECOND * second) {
                net.sim.kill(node);
                net.sim.restart(node).unwrap();
            }
            if u64::from(second) % block_seconds == 0 {
                net.sim.command(0, Command::MineBlock);
            }
            // As many for each block as in four seconds.
            for _ in
                0..if u64::from(second) % block_seconds < 4 { self.payments_per_second } else { 0 }
            {
                net.sim.command(
                    0,
                    Command::Submit(Box::new(pay((payments % 20) as u8, payments / 20, 1, 1))),
                );
                payments += 1;
            }
            net.sim.run_for(SECOND);

            let height = net.sim.node(node).unwrap().ledger().tip().height;
            if height >= self.blocks {
                break;
            }
            assert!(
                SECOND * second < limit,
                "at block {height} after {second} s, where {needed:?} are needed: {self:?}"
            );
        }
        self.check(&net);
    }

    fn check(&self, net: &Net) {
        net.assert_no_penalties();
        for NodeEvent { node, event, .. } in net.events.lock().unwrap().iter() {
            let is_wrong = match event {
                Event::Sync { phase: SyncPhase::Synced, height, .. } => *height < self.blocks,
                // The peers notice the restart in the end.
                Event::Disconnected { reason: DisconnectReason::PingTimeout(_), .. } => {
                    *node as usize == self.peers || self.restart_after.is_none()
                }
                _ => false,
            };
            assert!(!is_wrong, "n{node}: {event:?} in {self:?}");
        }
    }
}

fn run_trials(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        Trial::draw(seed).run();
    }
}

#[test]
fn newcomer_catches_up_on_any_line() {
    run_trials(0..3);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn newcomer_catches_up_on_more_lines() {
    run_trials(3..16);
}

#[test]
#[ignore = "takes minutes"]
fn by_hand_newcomer_catches_up_on_many_more_lines() {
    (16..200).for_each(|seed| Trial::draw(seed).run());
}

fn eleven_peers(blocks: u64, padding: u64) -> Net {
    let links = LinkConditions { latency: Duration::from_millis(20), ..LinkConditions::default() };
    Trial {
        seed: 1,
        line: 32_000,
        links,
        peers: 11,
        blocks,
        padding,
        payments_per_second: 0,
        restart_after: None,
    }
    .start()
}

#[test]
fn slow_line_gets_large_blocks_from_a_few_peers_at_a_time() {
    let mut net = eleven_peers(40, 300_000);
    net.sim.run_for(150 * SECOND);

    let (mut pending, mut most) = (0, 0);
    for event in net.events.lock().unwrap().iter() {
        match event.event {
            Event::RequestSent { request: Requested::Block(_), .. } => pending += 1,
            Event::BlockReceived { .. } => pending -= 1,
            _ => {}
        }
        most = most.max(pending);
    }
    assert_eq!(most, 4, "each source gets 8 kB/s");
}

#[test]
fn bytes_count_as_they_arrive() {
    let mut net = eleven_peers(40, 300_000);
    let mut totals = Vec::new();
    for _ in 0..60 {
        net.sim.run_for(SECOND);
        net.sim.read(11, Counters::Traffic);
        let events = net.events.lock().unwrap();
        let total = events.iter().rev().find_map(|event| match &event.event {
            Event::TrafficStats { peers, .. } if event.node == 11 => {
                Some(peers.iter().map(|peer| peer.bytes_in).sum::<u64>())
            }
            _ => None,
        });
        totals.push(total.unwrap());
    }
    assert!(
        totals.windows(2).all(|pair| (29_000..35_000).contains(&(pair[1] - pair[0]))),
        "{totals:?}"
    );
}
