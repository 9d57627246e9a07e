//! Published messages beyond the rate limits: an honest burst reaches the whole core, and a spammer
//! is banned.

use super::promises::Broken;
use rumormill_node::chain::{KeyPair, NodeId};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::limits::PROTOCOL_BURST;
use rumormill_node::proto::{
    Command, Config, DiscoveryConfig, DropReason, Event, Input, NodeBehavior, NodeEvent, Output,
    Priority, State, Time,
};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::wire::Message;
use std::ops::Range;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

/// Three times what a node accepts from a stranger at once, and fewer messages than it keeps.
const BURST_MESSAGES: usize = 600;
const BURST_BYTES: usize = 4 << 10;

const SECOND: Duration = Duration::from_secs(1);
const PATIENCE_SECONDS: usize = 120;

/// Both come from strangers, because a good reputation raises the limits.
pub(super) fn check(simulation: &mut Simulation, core: Range<u32>) -> Result<(), Broken> {
    let (sender, events) = channel();
    simulation.set_events(Arc::new(move |event| drop(sender.send(event))));
    simulation.set_event_filter(Arc::new(|event| {
        matches!(
            event.event,
            Event::Published { .. }
                | Event::Banned { .. }
                | Event::Dropped { reason: DropReason::RateLimited, .. }
        )
    }));

    let entry = core.start as usize;
    check_burst(simulation, &events, entry, core)?;
    check_spam(simulation, &events, entry)
}

fn check_burst(
    simulation: &mut Simulation,
    events: &Receiver<NodeEvent>,
    entry: usize,
    core: Range<u32>,
) -> Result<(), Broken> {
    let publisher = add_stranger(simulation, entry);
    simulation.restart(publisher).unwrap();
    simulation.run_for(5 * SECOND);
    for _ in 0..BURST_MESSAGES {
        simulation.command(
            publisher,
            Command::Publish {
                topic: String::new(),
                kind: String::new(),
                data: vec![0; BURST_BYTES],
            },
        );
    }

    let mut missing = BURST_MESSAGES * core.len();
    let mut was_limited = false;
    for _ in 0..PATIENCE_SECONDS {
        simulation.run_for(SECOND);
        for NodeEvent { node, event, .. } in events.try_iter() {
            match event {
                Event::Published { .. } if core.contains(&node) => missing -= 1,
                Event::Dropped { .. } => was_limited = true,
                Event::Banned { reason, .. } => {
                    return Err(Broken::Ban { node, reason: reason.to_string() });
                }
                _ => {}
            }
        }
        if missing == 0 {
            assert!(was_limited, "the burst has to cross the limit");
            return Ok(());
        }
    }
    Err(Broken::Messages { missing })
}

fn check_spam(
    simulation: &mut Simulation,
    events: &Receiver<NodeEvent>,
    entry: usize,
) -> Result<(), Broken> {
    let spammer = add_stranger(simulation, entry);
    simulation.set_behavior(spammer, Some(Arc::new(|node| Box::new(Spammer { node, nonce: 0 }))));
    simulation.restart(spammer).unwrap();
    let id = simulation.node(spammer).unwrap().id();

    for _ in 0..PATIENCE_SECONDS {
        simulation.run_for(SECOND);
        for NodeEvent { node, event, .. } in events.try_iter() {
            match event {
                Event::Banned { peer, .. } if peer == id => return Ok(()),
                Event::Banned { reason, .. } => {
                    return Err(Broken::Ban { node, reason: reason.to_string() });
                }
                _ => {}
            }
        }
    }
    Err(Broken::Spammer)
}

/// Adds a stopped node whose only peer will be `entry`.
fn add_stranger(simulation: &mut Simulation, entry: usize) -> usize {
    let config = Config {
        bootstrap: vec![simulation.address_of(entry)],
        discovery: DiscoveryConfig::FIXED,
        ..Config::default()
    };
    let keys = KeyPair::from_seed([simulation.len() as u8; 32]);
    let stranger = simulation.add_stopped(config, keys, Box::new(MemoryStore::new()));
    simulation.stop_listening(stranger);
    simulation.set_link(stranger, entry, LinkConditions::default());
    simulation.command(entry, Command::Neighbors(None));
    stranger
}

/// Follows each of its pings with more messages than a peer tolerates.
struct Spammer {
    node: State,
    nonce: u64,
}

impl NodeBehavior for Spammer {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.node.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        self.node.handle(now, input, out);
        let Some(to) = out.iter().find_map(|output| match output {
            Output::Send { to, message, .. } if matches!(**message, Message::Ping { .. }) => {
                Some(to.clone())
            }
            _ => None,
        }) else {
            return;
        };

        for _ in 0..=2 * PROTOCOL_BURST {
            self.nonce += 1;
            let message = Message::Publish {
                origin: NodeId::default(),
                nonce: self.nonce,
                topic: String::new(),
                kind: String::new(),
                data: Vec::new().into(),
            };
            out.push(Output::Send {
                to: to.clone(),
                message: Arc::new(message),
                priority: Priority::Low,
            });
        }
    }

    fn next_deadline(&self) -> Time {
        self.node.next_deadline()
    }

    fn state(&self) -> &State {
        &self.node
    }
}
