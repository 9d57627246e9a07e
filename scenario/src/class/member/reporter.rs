//! Sends the events of a member to the dashboard, and receives names and orders.

use crate::class::orders::{LEASE, Orders};
use crate::class::protocol::{
    EVENTS, FOLLOWS, FULL, INTERVAL, MAX_MEMBERS, NAMES, ORDERS, PROTOCOL, READS, REQUEST, WAITING,
};
use crate::state::RunEvent;
use crate::state::model::LogLevel;
use crate::values::PeerAddress;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, Time, canonical};
use rumormill_node::util::sanitize;
use rumormill_node::wire::limits::MAX_DATA;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

/// The most event messages that a class member sends per timer tick. With 64 KiB each, this limits
/// a node to 1 MB per second.
const MESSAGES_PER_TICK: usize = 4;
/// The most names of class members that a node remembers, including those of members that have
/// left.
const KNOWN_NAMES: usize = 10 * MAX_MEMBERS;
/// The longest name that a class member displays, in characters. The dashboard sends shorter ones.
const LONGEST_NAME: usize = 24;

/// A request from the class protocol to the program around a member's node: show an event, or apply
/// orders.
#[expect(clippy::large_enum_variant, reason = "a box would change a released type")]
pub enum Instruction {
    /// Shows an event, such as a log line or new peer names, on the member's own display.
    Show(RunEvent),
    Follow {
        dashboard: NodeId,
        orders: Box<Orders>,
    },
}

/// The protocol that runs on a class member's node: it sends the node's events to the teacher's
/// dashboard, and receives names and orders.
pub struct Reporter {
    feed: Arc<dyn Feed>,
    /// Whether this class member carries out the orders of the teacher's dashboard.
    follows: bool,
    /// The address of the dashboard that the user joined. With `None`, any peer that the user has
    /// configured can be the dashboard.
    joined: Option<PeerAddress>,
    /// Connected nodes that ask for events. Anybody can ask, but only the dashboard that the user
    /// joined gets an answer.
    asking: BTreeSet<NodeId>,
    dashboard: Option<Subscription>,
    names: BTreeMap<NodeId, String>,
    /// The orders in force, the dashboard that gave them, and when their lease expires.
    orders: Option<(Orders, NodeId, Time)>,
    instruct: Box<dyn Fn(Instruction) + Send>,
}

/// The stream of this node's events to the dashboard.
struct Subscription {
    to: NodeId,
    /// The lines that haven't been sent yet.
    waiting: VecDeque<Arc<RawValue>>,
    next: NextLine,
}

impl Subscription {
    /// Moves the feed's new lines to the queue.
    fn queue_new_lines(&mut self) -> Result<(), Missed> {
        while let Some(line) = (self.next)()? {
            self.waiting.push_back(line);
        }
        Ok(())
    }

    /// Takes as many lines from the queue as fit into one message. The result is empty if none are
    /// left. A line that is too long for any message is dropped.
    fn next_message(&mut self) -> Vec<u8> {
        let mut data = Vec::new();
        while let Some(line) = self
            .waiting
            .pop_front_if(|line| data.is_empty() || data.len() + line.get().len() < MAX_DATA)
        {
            if line.get().len() < MAX_DATA {
                data.extend_from_slice(line.get().as_bytes());
                data.push(b'\n');
            }
        }
        data
    }
}

/// The error of a subscriber that has fallen behind: more lines were produced than are buffered for
/// it.
#[derive(Debug)]
pub struct Missed;

/// A function that returns the next line of a recording, if there is one.
pub type NextLine = Box<dyn FnMut() -> Result<Option<Arc<RawValue>>, Missed> + Send>;

/// A source of a node's events, as the lines of a recording, for sending to a class's dashboard.
pub trait Feed: Send + Sync {
    /// Starts a subscription. Returns the lines that describe the current state, beginning with the
    /// header of a recording, and a function that yields the lines that follow.
    fn subscribe(&self) -> (Vec<Arc<RawValue>>, NextLine);
}

impl Reporter {
    /// Creates the protocol of a class member, which sends the lines of `feed` to the dashboard and
    /// passes the dashboard's requests to `instruct`. `joined` is the address at which the user
    /// joined the dashboard.
    pub fn new(
        feed: Arc<dyn Feed>,
        joined: Option<PeerAddress>,
        instruct: impl Fn(Instruction) + Send + 'static,
    ) -> Self {
        let instruct = Box::new(instruct);
        let (asking, names) = Default::default();
        Self { feed, follows: true, joined, asking, dashboard: None, names, orders: None, instruct }
    }

    /// Makes the class member ignore the teacher's orders, so that it only sends events and
    /// receives names.
    #[must_use]
    pub fn without_orders(self) -> Self {
        Self { follows: false, ..self }
    }

    fn subscribe(&mut self, to: NodeId) {
        let (current, next) = self.feed.subscribe();
        self.dashboard = Some(Subscription { to, waiting: current.into(), next });
    }

    /// Returns whether `peer` is the dashboard that the user asked to join.
    fn is_joined(&self, cx: &ProtocolContext<'_>, peer: &NodeId) -> bool {
        let Some(joined) = &self.joined else { return cx.is_given(peer) };
        match joined.socket_address() {
            Some(address) => cx.given_address(peer) == Some(canonical(address)),
            None => cx
                .given_hosts(peer)
                .any(|given| given.host == joined.host && given.port == joined.port),
        }
    }

    fn log(&self, text: String) {
        let (level, target) = (LogLevel::Info, "class".to_owned());
        (self.instruct)(Instruction::Show(RunEvent::Log { level, node: Some(0), target, text }));
    }

    /// Handles a message from the dashboard with the names of class members. `own` is this node's
    /// id.
    pub fn on_names(&mut self, own: NodeId, data: &[u8]) {
        let Ok(new) = serde_json::from_slice::<Vec<(NodeId, String)>>(data) else { return };
        for (id, name) in new {
            let name: String = sanitize(&name).chars().take(LONGEST_NAME).collect();
            if name.is_empty() || (self.names.len() >= KNOWN_NAMES && !self.names.contains_key(&id))
            {
                continue;
            }
            if id == own && self.names.get(&own) != Some(&name) {
                // The name can differ from the one that the user chose, if another member has that.
                (self.instruct)(Instruction::Show(RunEvent::Named { node: 0, name: name.clone() }));
                self.log(format!("this node is called {name} in the class"));
            }
            self.names.insert(id, name);
        }
        let names = self.names.iter().filter(|(id, _)| **id != own);
        let names = names.map(|(id, name)| (*id, name.clone())).collect();
        (self.instruct)(Instruction::Show(RunEvent::PeerNames { names }));
    }

    /// Handles a message from the dashboard with new orders, as JSON. Invalid data is ignored.
    pub fn on_orders(&mut self, now: Time, dashboard: NodeId, data: &[u8]) {
        if let Ok(orders) = serde_json::from_slice(data) {
            self.follow(now, Some((orders, dashboard)));
        }
    }

    /// Puts orders in force for the length of a lease, and logs what changes. `None` ends the
    /// current orders.
    fn follow(&mut self, now: Time, orders: Option<(Orders, NodeId)>) {
        let (old_orders, old_dashboard) = match self.orders.take() {
            Some((orders, dashboard, _)) => (orders, dashboard),
            None => Default::default(),
        };
        let (orders, dashboard) = orders.unwrap_or((Orders::default(), old_dashboard));

        let name = |id: &NodeId| self.names.get(id).cloned().unwrap_or_else(|| id.short());
        for text in orders.changes(&old_orders, name) {
            self.log(text);
        }
        if orders != old_orders || dashboard != old_dashboard {
            (self.instruct)(Instruction::Follow { dashboard, orders: Box::new(orders.clone()) });
        }

        if orders != Orders::default() {
            self.orders = Some((orders, dashboard, now + LEASE));
        }
    }

    /// Ends the current orders if their lease has expired without a renewal.
    fn check_lease(&mut self, now: Time) {
        if self.orders.as_ref().is_some_and(|(.., until)| *until <= now) {
            self.follow(now, None);
        }
    }
}

impl Protocol for Reporter {
    fn name(&self) -> &'static str {
        PROTOCOL
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(INTERVAL, 0);
    }

    fn on_peer_disconnected(&mut self, _cx: &mut ProtocolContext<'_>, peer: NodeId) {
        // The subscription ends with the connection, because a restarted dashboard has another id.
        self.dashboard.take_if(|dashboard| dashboard.to == peer);
        self.asking.remove(&peer);
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        let is_dashboard = self.dashboard.as_ref().is_some_and(|dashboard| dashboard.to == from);
        match kind {
            REQUEST => drop(self.asking.insert(from)),
            NAMES if is_dashboard => self.on_names(cx.id(), data),
            ORDERS if is_dashboard && self.follows => self.on_orders(cx.now(), from, data),
            FULL if is_dashboard => self.log(
                "the class is full: the dashboard shows this node when another one has left"
                    .to_owned(),
            ),
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _timer: u64) {
        cx.set_timer(INTERVAL, 0);
        self.check_lease(cx.now());

        if let Some(dashboard) = self.asking.iter().find(|peer| self.is_joined(cx, peer)).copied() {
            self.asking.remove(&dashboard);
            self.subscribe(dashboard);
            cx.send(dashboard, if self.follows { FOLLOWS } else { READS }, Vec::new());
        }

        let Some(subscription) = &mut self.dashboard else { return };
        let to = subscription.to;
        let has_missed_lines = subscription.queue_new_lines().is_err();
        for _ in 0..MESSAGES_PER_TICK {
            let data = subscription.next_message();
            if data.is_empty() {
                break;
            }
            cx.send(to, EVENTS, data);
        }

        // A member that has fallen behind starts again with its current state.
        if has_missed_lines || subscription.waiting.len() > WAITING {
            self.subscribe(to);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::class::RENEWAL;
    use rumormill_node::util::lock;
    use std::sync::Mutex;

    const DASHBOARD: NodeId = NodeId([7; 32]);

    /// A run in which nothing happens.
    struct Silent;

    impl Feed for Silent {
        fn subscribe(&self) -> (Vec<Arc<RawValue>>, NextLine) {
            (Vec::new(), Box::new(|| Ok(None)))
        }
    }

    #[test]
    fn orders_end_when_the_dashboard_is_gone() {
        let followed = Arc::new(Mutex::new(Vec::new()));
        let sink = Arc::clone(&followed);
        let mut reporter = Reporter::new(Arc::new(Silent), None, move |instruction| {
            if let Instruction::Follow { orders, .. } = instruction {
                lock(&sink).push(orders.mining_paused);
            }
        });
        let orders = Orders { mining_paused: true, ..Orders::default() };
        let start = Time(1_000_000);
        reporter.follow(start, Some((orders.clone(), DASHBOARD)));
        reporter.follow(start + RENEWAL, Some((orders, DASHBOARD)));
        reporter.check_lease(start + LEASE);
        assert_eq!(*lock(&followed), [true], "repeated orders change nothing but the time");
        reporter.check_lease(start + RENEWAL + LEASE);
        reporter.check_lease(start + RENEWAL + LEASE * 2);
        assert_eq!(*lock(&followed), [true, false]);
    }
}
