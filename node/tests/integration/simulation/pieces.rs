//! Large messages in pieces, among honest peers and among peers that withhold or corrupt them.

use super::{Net, SECOND, config, keys, spec};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{
    Command, Config, DiscoveryConfig, Event, Input, NodeBehavior, Output, State, Time,
};
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::gossip::noise;
use rumormill_node::wire::{Capabilities, Message};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

const BYTES: usize = 60_000;
/// Four megabits per second, in bytes per second.
const LINE: u64 = 500_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Conduct {
    /// Sends no piece with an odd index, whether it's asked for one or not.
    Withholds,
    Corrupts,
    /// Honest, but a version that doesn't know pieces.
    Older,
}

struct Deviant {
    node: State,
    conduct: Conduct,
}

impl Deviant {
    /// Changes a message that the node sends, and returns whether it still leaves.
    fn change(&self, message: &mut Arc<Message>) -> bool {
        match (self.conduct, Arc::make_mut(message)) {
            (Conduct::Withholds, Message::Piece { piece }) => return piece.index.is_multiple_of(2),
            (Conduct::Corrupts, Message::Piece { piece }) => {
                let piece = Arc::make_mut(piece);
                piece.data = vec![0; piece.data.len()].into();
            }
            (Conduct::Older, message) => hide_pieces(message),
            _ => {}
        }
        true
    }
}

fn hide_pieces(message: &mut Message) {
    assert!(!matches!(message, Message::Piece { .. }), "an older node has met a piece");
    if let Message::Handshake { hello } | Message::HandshakeAck { hello, .. } = message {
        hello.capabilities.0 &= !Capabilities::PIECES.0;
    }
}

impl NodeBehavior for Deviant {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.node.start(now, out);
    }

    fn handle(&mut self, now: Time, mut input: Input, out: &mut Vec<Output>) {
        if self.conduct == Conduct::Older
            && let Input::Received { message, .. } = &mut input
        {
            hide_pieces(Arc::make_mut(message));
        }

        self.node.handle(now, input, out);
        out.retain_mut(|output| match output {
            Output::Send { message, .. } => self.change(message),
            _ => true,
        });
    }

    fn next_deadline(&self) -> Time {
        self.node.next_deadline()
    }

    fn state(&self) -> &State {
        &self.node
    }
}

/// Starts nodes on limited lines. Each dials the `dials` nodes before it.
fn start(nodes: usize, dials: usize, conduct: impl Fn(usize) -> Option<Conduct>) -> Net {
    let mut net = Net::new(spec(0), 1);
    for node in 0..nodes {
        let earlier: Vec<_> = (node.saturating_sub(dials)..node).collect();
        let config = Config { discovery: DiscoveryConfig::FIXED, ..config(&earlier, false) };
        net.sim.add_stopped(config, keys(node), Box::new(MemoryStore::new()));
        net.sim.set_line_bandwidth(node, LINE);
        if let Some(conduct) = conduct(node) {
            net.sim.set_behavior(
                node,
                Some(Arc::new(move |node| Box::new(Deviant { node, conduct }))),
            );
        }
        net.sim.restart(node).unwrap();
    }
    net.sim.run_for(3 * SECOND);
    net
}

impl Net {
    fn publish_large(&mut self, node: usize) {
        let topic = "files".to_owned();
        let kind = "data".to_owned();
        self.sim.command(node, Command::Publish { topic, kind, data: noise(BYTES) });
    }

    /// Returns when each message has reached each node, and checks that it did so only once.
    fn large_arrivals(&self) -> BTreeMap<Hash256, BTreeMap<usize, Time>> {
        let mut arrivals: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
        for event in self.events.lock().unwrap().iter() {
            if let Event::Published { id, bytes: BYTES, .. } = event.event {
                let earlier = arrivals.entry(id).or_default().insert(event.node as usize, event.at);
                assert_eq!(earlier, None);
            }
        }
        arrivals
    }
}

#[test]
fn hops_do_not_wait_for_the_whole_message() {
    const HOPS: u32 = 8;
    let mut net = start(HOPS as usize + 1, 1, |_| None);
    net.publish_large(0);
    net.sim.run_for(10 * SECOND);

    let (_, times) = net.large_arrivals().pop_first().unwrap();
    let took = times[&(HOPS as usize)].since(times[&0]);
    let upload = SECOND * BYTES as u32 / LINE as u32;
    let latency = Duration::from_millis(20) * HOPS;
    assert!(took < latency + upload * HOPS / 2, "{took:?}");
}

#[test]
fn every_honest_node_gets_every_message_and_only_corruption_is_penalized() {
    const NODES: usize = 12;
    const MESSAGES: usize = 16;
    let is_deviant = |node: usize| node % 3 == 1;
    let honest: Vec<_> = (0..NODES).filter(|node| !is_deviant(*node)).collect();

    for conduct in [Conduct::Withholds, Conduct::Corrupts, Conduct::Older] {
        let mut net = start(NODES, 3, |node| is_deviant(node).then_some(conduct));
        let everyone: Vec<_> = (0..NODES).collect();
        let users = if conduct == Conduct::Older { &everyone } else { &honest };
        for publisher in users.iter().cycle().take(MESSAGES) {
            net.publish_large(*publisher);
            net.sim.run_for(SECOND);
        }
        net.sim.run_for(30 * SECOND);

        let arrivals = net.large_arrivals();
        assert_eq!(arrivals.len(), MESSAGES);
        for times in arrivals.values() {
            assert!(users.iter().all(|node| times.contains_key(node)), "{conduct:?}: {times:?}");
        }

        let mut penalized = BTreeSet::new();
        for event in net.events.lock().unwrap().iter() {
            if let Event::Reputation { peer, delta: ..0, .. } = event.event {
                penalized.insert(peer);
            }
        }
        let guilty = (0..NODES).filter(|node| conduct == Conduct::Corrupts && is_deviant(*node));
        assert_eq!(penalized, guilty.map(|node| keys(node).node_id()).collect(), "{conduct:?}");
    }
}

#[test]
fn burst_far_beyond_the_rate_limit_and_the_outbox_arrives_whole() {
    const MESSAGES: usize = 150;
    let mut net = start(4, 2, |_| None);
    for _ in 0..MESSAGES {
        net.publish_large(0);
    }
    net.sim.run_for(180 * SECOND);

    let complete = net.large_arrivals().values().filter(|times| times.len() == 4).count();
    assert_eq!(complete, MESSAGES);
    net.assert_no_penalties();
}
