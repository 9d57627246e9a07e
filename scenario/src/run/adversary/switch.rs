//! An honest node, which the user can make misbehave and behave again.

use super::Honest;
use super::adversarial_node::{AdversarialNode, Attack};
use super::double_spend::DoubleSpender;
use super::invalid_data::{InvalidBlocks, InvalidTransactions};
use super::limits::{REQUESTED_HASH_RATE_PERCENT, REQUESTED_SPAM};
use super::spam::Spam;
use crate::preset::Misconduct;
use rumormill_node::chain::KeyPair;
use rumormill_node::proto::{
    Backlog, BehaviorWrapper, ConnectionId, DisconnectReason, Event, Input, NodeBehavior, Order,
    Output, State, Time,
};
use rumormill_node::wire::{GoodbyeReason, Message};
use std::sync::Arc;

/// The payload of an order that sets how a node misbehaves from now on, or makes it honest if
/// `None`. Either way, the node gives up any double spend.
struct Conduct(Option<Misconduct>);

/// Returns the order that makes a node with the [`wrapper`] misbehave in this way, or with `None`
/// behave honestly again.
pub(crate) fn order(misconduct: Option<Misconduct>) -> Order {
    Order(Box::new(Conduct(misconduct)))
}

/// How soon a misbehaving node redials a peer that has dropped it for its low reputation.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Redial {
    AfterBackOff,
    AtOnce,
}

/// Returns the wrapper for a cluster's node that is honest until it gets an [`order`] to misbehave.
pub(crate) fn wrapper(keys: KeyPair, seed: u64) -> BehaviorWrapper {
    switchable(keys, seed, Redial::AfterBackOff)
}

/// Returns the wrapper for a single node that is honest until it gets an [`order`] to misbehave,
/// and then keeps reconnecting until it is banned.
///
/// A node is banned only after misbehaving on several connections. Unlike in a cluster, the node's
/// peers may never dial it. If it waited for the usual back-off, its blocks would earn it
/// reputation almost as fast as it loses it.
pub(crate) fn persistent_wrapper(keys: KeyPair, seed: u64) -> BehaviorWrapper {
    switchable(keys, seed, Redial::AtOnce)
}

fn switchable(keys: KeyPair, seed: u64, redial: Redial) -> BehaviorWrapper {
    let keys = Arc::new(keys);
    Arc::new(move |node| {
        let spender = DoubleSpender::new(node, Arc::clone(&keys), None);
        let adversary = AdversarialNode::new(spender, Box::new(Honest), seed);
        Box::new(Switchable { has_misbehaved: false, adversary, misconduct: None, redial })
    })
}

struct Switchable {
    /// Whether the node has ever been told to misbehave. Most never are, and their inputs then
    /// bypass the adversary.
    has_misbehaved: bool,
    adversary: AdversarialNode<DoubleSpender>,
    misconduct: Option<Misconduct>,
    redial: Redial,
}

impl Switchable {
    fn set_misconduct(&mut self, now: Time, misconduct: Option<Misconduct>, out: &mut Vec<Output>) {
        self.adversary.node.give_up(now, out);
        if misconduct == self.misconduct {
            return;
        }
        self.misconduct = misconduct;

        if !self.has_misbehaved {
            self.has_misbehaved = true;
            self.adversary.take_over(now, out);
        }
        let behavior = misconduct.map(|misconduct| misconduct.into_str().to_owned());
        out.push(Output::Event(Event::Misbehaving { behavior }));
        self.adversary.set_attack(now, attack(misconduct), out);
    }

    /// Returns the output that redials a peer, if `output` reports that the peer has dropped the
    /// node for its reputation, and its listening address is known.
    fn redial_after(&self, output: &Output) -> Option<Output> {
        let Output::Event(Event::Disconnected { peer, reason, .. }) = output else { return None };
        if *reason != DisconnectReason::Goodbye(GoodbyeReason::Reputation) {
            return None;
        }

        // The address comes from the address book. The event has that of the connection, on which
        // an inbound peer doesn't listen.
        let known = self.state().addresses().filter(|(_, id, _)| id == peer);
        let (address, ..) = known.max_by_key(|(.., seen)| *seen)?;
        Some(Output::Dial(address))
    }
}

fn attack(misconduct: Option<Misconduct>) -> Box<dyn Attack> {
    match misconduct {
        None => Box::new(Honest),
        Some(Misconduct::Spam) => Box::new(Spam::pings(REQUESTED_SPAM)),
        Some(Misconduct::InvalidBlocks) => {
            Box::new(InvalidBlocks { hash_rate_percent: REQUESTED_HASH_RATE_PERCENT })
        }
        Some(Misconduct::ForgedPayments) => Box::new(InvalidTransactions),
    }
}

impl NodeBehavior for Switchable {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        self.adversary.node.start(now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        if let Input::Order(Order(content)) = &input
            && let Some(Conduct(misconduct)) = content.downcast_ref()
        {
            return self.set_misconduct(now, *misconduct, out);
        }
        if !self.has_misbehaved {
            return self.adversary.node.handle(now, input, out);
        }

        let first = out.len();
        self.adversary.handle(now, input, out);
        if self.misconduct.is_some() && self.redial == Redial::AtOnce {
            let dials: Vec<Output> =
                out[first..].iter().filter_map(|output| self.redial_after(output)).collect();
            out.extend(dials);
        }
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        self.adversary.count_arriving(now, connection, bytes);
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        self.adversary.on_dropped(now, connection, message);
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        self.adversary.on_backlog(now, connection, backlog);
    }

    fn next_deadline(&self) -> Time {
        if self.has_misbehaved {
            self.adversary.next_deadline()
        } else {
            self.adversary.node.next_deadline()
        }
    }

    fn state(&self) -> &State {
        self.adversary.state()
    }

    fn into_state(self: Box<Self>) -> Option<State> {
        Box::new(self.adversary.node).into_state()
    }
}
