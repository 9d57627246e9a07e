//! A node joins a network in which half of its peers are dishonest.

use super::*;
use rumormill_node::proto::{Input, NodeBehavior, Output, State, Time};
use rumormill_node::wire::Message;
use std::collections::VecDeque;

const BLOCKS: usize = 4_000;
/// Honest peers, and as many dishonest ones.
const PEERS: usize = 8;
const DELAY: Duration = Duration::from_secs(2);

#[derive(Clone, Copy)]
enum Kind {
    /// Sends blocks with another body.
    WrongBodies,
    /// Does not have the blocks of its chain.
    MissingBodies,
    /// Sends only the first headers of its chain.
    FewHeaders,
    /// Answers two seconds late.
    Slow,
}

const KINDS: [Kind; 4] = [Kind::WrongBodies, Kind::MissingBodies, Kind::FewHeaders, Kind::Slow];

struct Dishonest {
    node: State,
    kind: Kind,
    delayed: VecDeque<(Time, Output)>,
}

impl Dishonest {
    /// Changes the outputs after `first`.
    fn change(&mut self, now: Time, first: usize, out: &mut Vec<Output>) {
        for mut output in out.split_off(first) {
            if let Output::Send { message, .. } = &mut output {
                let message = Arc::make_mut(message);
                match (self.kind, &mut *message) {
                    (Kind::WrongBodies, Message::Block { block }) => {
                        Arc::make_mut(block)
                            .transactions
                            .push(rumormill_node::testing::chain::pay(1, 0, 1, 1));
                    }
                    (Kind::MissingBodies, Message::Block { block }) => {
                        *message = Message::NotFound {
                            ids: vec![rumormill_node::chain::Hash256(block.id().0)],
                        };
                    }
                    (Kind::FewHeaders, Message::Headers { answer: true, headers }) => {
                        headers.truncate(10)
                    }
                    (Kind::Slow, Message::Block { .. } | Message::Headers { answer: true, .. }) => {
                        self.delayed.push_back((now + DELAY, output));
                        continue;
                    }
                    _ => {}
                }
            }
            out.push(output);
        }
    }
}

impl NodeBehavior for Dishonest {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.node.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        while let Some((_, output)) = self.delayed.pop_front_if(|(at, _)| *at <= now) {
            out.push(output);
        }
        let first = out.len();
        self.node.handle(now, input, out);
        self.change(now, first, out);
    }

    fn next_deadline(&self) -> Time {
        self.delayed.front().map_or(Time::MAX, |(at, _)| *at).min(self.node.next_deadline())
    }

    fn state(&self) -> &State {
        &self.node
    }
}

/// Virtual time until a new node has all blocks. Returns also the peers that it penalized.
fn join(seed: u64, chain: &Builder, has_dishonest: bool) -> (Duration, Vec<usize>) {
    let mut net = Net::new(Arc::clone(&chain.spec), seed);
    net.sim.run_for(after(chain));
    let count = if has_dishonest { 2 * PEERS } else { PEERS };
    for index in 0..count {
        net.sim.add_stopped(config(&[], false), keys(index), stored(chain));
        if index >= PEERS {
            let kind = KINDS[(index + seed as usize) % KINDS.len()];
            let wrap = move |node| -> Box<dyn NodeBehavior> {
                Box::new(Dishonest { node, kind, delayed: VecDeque::new() })
            };
            net.sim.set_behavior(index, Some(Arc::new(wrap)));
        }
        net.sim.restart(index).unwrap();
    }
    let peers: Vec<_> = (0..count).collect();
    let start = net.sim.now();
    let node = net.add(Config {
        max_outbound: count,
        min_peers: count,
        discovery: DiscoveryConfig::FIXED,
        ..config(&peers, false)
    });
    let done = |sim: &Simulation| sim.node(node).unwrap().ledger().tip().height == BLOCKS as u64;
    assert!(
        net.sim.run_until(120 * SECOND, SECOND / 100, done),
        "seed {seed}: not complete after two minutes"
    );
    let time = net.sim.now().since(start);
    // Late answers are counted too.
    net.sim.run_for(30 * SECOND);
    let events = net.events.lock().unwrap();
    let penalized = events.iter().filter_map(|event| match event.event {
        Event::Reputation { peer, delta: ..0, .. } if event.node as usize == node => {
            (0..count).find(|index| keys(*index).node_id() == peer)
        }
        _ => None,
    });
    (time, penalized.collect())
}

fn check(seeds: std::ops::Range<u64>) {
    let (_, chain) = long_chain(BLOCKS);
    for seed in seeds {
        let (honest, _) = join(seed, &chain, false);
        let (mixed, penalized) = join(seed, &chain, true);
        assert!(
            penalized.iter().all(|peer| *peer >= PEERS),
            "seed {seed}: honest peers were penalized: {penalized:?}"
        );
        assert!(mixed <= honest + DELAY / 2, "seed {seed}: {mixed:?} instead of {honest:?}");
    }
}

#[test]
fn dishonest_peers_hardly_delay_a_joining_node() {
    check(0..1);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn dishonest_peers_hardly_delay_a_joining_node_with_more_seeds() {
    check(1..4);
}

#[test]
#[ignore = "takes minutes"]
fn by_hand_dishonest_peers_hardly_delay_a_joining_node_with_100_seeds() {
    check(0..100);
}
