//! The honest nodes of a cluster, which the user can make misbehave and behave again.
//!
//! A node's commands are a closed type, so the order goes through a [`Switchboard`] that the backend shares with its nodes. A node
//! looks at it when it starts, and whenever it gets a command.

use super::Honest;
use super::adversarial_node::{AdversarialNode, Attack};
use super::double_spend::DoubleSpender;
use super::invalid_data::{InvalidBlocks, InvalidTransactions};
use super::limits::{REQUESTED_HASH_RATE_PERCENT, REQUESTED_SPAM};
use super::spam::Spam;
use crate::state::model::Misconduct;
use rumormill_node::chain::KeyPair;
use rumormill_node::proto::{BehaviorWrapper, ConnectionId, Event, Input, NodeBehavior, Output, State, Time};
use rumormill_node::small_map::SmallMap;
use rumormill_node::util::lock;
use std::sync::{Arc, Mutex};

/// What a node is to do.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Order {
    /// Rises with each order, because one to behave also ends a double spend, which began without an order.
    number: u64,
    misconduct: Option<Misconduct>,
}

/// The latest order for each node, by index.
#[derive(Clone, Default)]
pub(crate) struct Switchboard(Arc<Mutex<SmallMap<u32, Order>>>);

impl Switchboard {
    pub(crate) fn set(&self, node: u32, misconduct: Option<Misconduct>) {
        let mut orders = lock(&self.0);
        let order = orders.get_or_default(node);
        *order = Order { number: order.number + 1, misconduct };
    }

    fn get(&self, node: u32) -> Order {
        lock(&self.0).get(&node).copied().unwrap_or_default()
    }

    /// Makes a node follow the orders for this index.
    pub(crate) fn wrapper(&self, index: u32, keys: KeyPair, seed: u64) -> BehaviorWrapper {
        let switchboard = self.clone();
        let keys = Arc::new(keys);
        Arc::new(move |node| {
            let spender = DoubleSpender::new(node, Arc::clone(&keys), None);
            Box::new(Switchable {
                has_misbehaved: false,
                adversary: AdversarialNode::new(spender, Box::new(Honest), seed),
                index,
                switchboard: switchboard.clone(),
                order: Order::default(),
            })
        })
    }
}

struct Switchable {
    /// Most nodes never do, and their inputs then bypass the adversary.
    has_misbehaved: bool,
    adversary: AdversarialNode<DoubleSpender>,
    index: u32,
    switchboard: Switchboard,
    /// The one that it follows.
    order: Order,
}

impl Switchable {
    fn follow_order(&mut self, now: Time, out: &mut Vec<Output>) {
        let order = self.switchboard.get(self.index);
        let earlier = std::mem::replace(&mut self.order, order);
        if order == earlier {
            return;
        }

        self.adversary.node.give_up(now, out);
        if order.misconduct == earlier.misconduct {
            return;
        }

        if !std::mem::replace(&mut self.has_misbehaved, true) {
            self.adversary.take_over(now, out);
        }
        let behavior = order.misconduct.map(|misconduct| misconduct.into_str().to_owned());
        out.push(Output::Event(Event::Misbehaving { behavior }));
        self.adversary.set_attack(now, attack(order.misconduct), out);
    }
}

fn attack(misconduct: Option<Misconduct>) -> Box<dyn Attack> {
    match misconduct {
        None => Box::new(Honest),
        Some(Misconduct::Spam) => Box::new(Spam::pings(REQUESTED_SPAM)),
        Some(Misconduct::InvalidBlocks) => Box::new(InvalidBlocks { hash_rate_percent: REQUESTED_HASH_RATE_PERCENT }),
        Some(Misconduct::ForgedPayments) => Box::new(InvalidTransactions),
    }
}

impl NodeBehavior for Switchable {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.adversary.node.start(now, out);
        self.follow_order(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if matches!(input, Input::Command(_)) {
            self.follow_order(now, out);
        }

        if self.has_misbehaved { self.adversary.handle(now, input, out) } else { self.adversary.node.handle(now, input, out) }
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        self.adversary.count_arriving(now, connection, bytes);
    }

    fn next_deadline(&self) -> Time {
        if self.has_misbehaved { self.adversary.next_deadline() } else { self.adversary.node.next_deadline() }
    }

    fn state(&self) -> &State {
        self.adversary.state()
    }

    fn into_state(self: Box<Self>) -> Option<State> {
        Box::new(self.adversary.node).into_state()
    }
}
