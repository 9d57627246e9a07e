//! The events that describe the current state of nodes, for a subscriber that starts later than the
//! nodes.

use super::{Record, RunEvent};
use crate::state::limits::PAYMENTS;
use rumormill_node::chain::{BlockId, NodeId, PaymentStatus, TxId};
use rumormill_node::proto::{ConnectionId, Event};
use std::collections::{HashMap, VecDeque};
use std::mem::{Discriminant, discriminant};
use std::net::IpAddr;

/// The number of recent blocks whose events are kept for each node.
const BLOCKS: usize = 50;
/// The most names of protocol values that are kept, for all nodes together.
const VALUE_NAMES: usize = 64;

/// The part of a node's state that an event is about, such as one connection or one peer.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum EventScope {
    Node,
    Connection(ConnectionId),
    Peer(NodeId),
    Address(IpAddr),
    /// A value that a custom protocol has set, identified by the position of its name in
    /// `value_names`.
    Value(usize),
}

/// Identifies what a record describes. A record replaces the previous one with the same key.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
enum Key {
    Event(u32, EventScope, Discriminant<Event>),
    /// An event of the run itself, by its kind and the node that it is about, if any.
    RunEvent(Option<u32>, Discriminant<RunEvent>),
}

impl Key {
    fn node(&self) -> Option<u32> {
        match self {
            Self::Event(node, ..) => Some(*node),
            Self::RunEvent(node, _) => *node,
        }
    }
}

/// A block's id, with the sequence number of its record and the record itself.
type BlockEntry = (BlockId, u64, Record);

/// Keeps the latest record of each kind, so that a late subscriber can be sent the current state of
/// the nodes.
#[derive(Default)]
pub struct CurrentEvents {
    latest: HashMap<Key, (u64, Record)>,
    /// The records of recent blocks, keyed by node index and by whether they list the blocks'
    /// transfers.
    blocks: HashMap<(u32, bool), VecDeque<BlockEntry>>,
    /// The record of each recent payment's last status. One queue is for the payments that need
    /// attention, and one for the others, which are frequent.
    payments: [VecDeque<(u32, TxId, u64, Record)>; 2],
    /// The records that amend the latest list of faults.
    fault_changes: Vec<(u64, Record)>,
    /// The records that amend the latest lists of links and cuts.
    link_changes: Vec<(u64, Record)>,
    /// The names of the values that custom protocols have set, in the order in which they appeared.
    value_names: Vec<String>,
    /// The number of records added so far.
    count: u64,
}

impl CurrentEvents {
    pub fn add(&mut self, line: &Record) {
        self.count += 1;
        match line {
            Record::Event(event) => self.add_event(event.node, &event.event, line),
            Record::Control { control, .. } => self.add_control(control, line),
        }
    }

    fn add_control(&mut self, control: &RunEvent, line: &Record) {
        match control {
            RunEvent::FaultChanges { .. } => self.fault_changes.push((self.count, line.clone())),
            RunEvent::LinkChanges { .. } => self.link_changes.push((self.count, line.clone())),
            RunEvent::Faults { .. } => self.fault_changes.clear(),
            RunEvent::Links { .. } => self.link_changes.clear(),
            _ => {}
        }

        if is_kept(control) {
            self.replace(Key::RunEvent(control.node(), discriminant(control)), line);
        }
    }

    fn add_event(&mut self, node: u32, event: &Event, line: &Record) {
        match event {
            Event::Started { .. } => {
                self.latest.retain(|key, _| key.node() != Some(node));
                self.blocks.retain(|(of, _), _| *of != node);
            }
            Event::Disconnected { connection, .. } => {
                self.remove(node, EventScope::Connection(*connection));
            }
            Event::Unbanned { peer } => self.remove(node, EventScope::Peer(*peer)),
            Event::AddressUnbanned { address } => self.remove(node, EventScope::Address(*address)),
            Event::BlockMined { id, .. } | Event::BlockReceived { id, .. } => {
                self.add_block((node, false), *id, line);
            }
            Event::Transfers { id, .. } => self.add_block((node, true), *id, line),
            Event::Payment { id, status, is_kept, .. } => {
                let is_reversed = matches!(status, PaymentStatus::Reversed { .. });
                let is_rare = is_reversed || (*is_kept && status.is_open());
                self.add_payment(node, *id, is_rare, line);
            }
            _ => {}
        }

        if let Some(subject) = self.subject_of(event) {
            self.replace(Key::Event(node, subject, discriminant(event)), line);
        }
    }

    /// Returns the part of a node's state that an event describes, for the kinds of event of which
    /// only the latest about each part is kept. Returns `None` for other events.
    fn subject_of(&mut self, event: &Event) -> Option<EventScope> {
        match event {
            Event::Connected { connection, .. }
            | Event::Punched { connection, .. }
            | Event::NewPeer { connection, .. }
            | Event::RoundTrip { connection, .. }
            | Event::PeerHeight { connection, .. }
            | Event::PeerTip { connection, .. }
            | Event::PeerMessages { connection, .. }
            | Event::Reputation { connection, .. }
            | Event::Outbox { connection, .. }
            | Event::Loss { connection, .. } => Some(EventScope::Connection(*connection)),
            Event::Value { name, .. } => self.intern_value_name(name).map(EventScope::Value),
            Event::Banned { peer, .. } | Event::Pardoned { peer } => Some(EventScope::Peer(*peer)),
            Event::AddressBanned { address, .. } => Some(EventScope::Address(*address)),
            Event::Started { .. }
            | Event::StoredBlocks { .. }
            | Event::Listening { .. }
            | Event::Reachability { .. }
            | Event::Health { .. }
            | Event::Connectivity { .. }
            | Event::TipChanged { .. }
            | Event::Finalized { .. }
            | Event::Balances { .. }
            | Event::Mining { .. }
            | Event::MiningChanged { .. }
            | Event::Misbehaving { .. }
            | Event::ChainStalled { .. }
            | Event::Sync { .. }
            | Event::Downloads { .. }
            | Event::TrafficStats { .. }
            | Event::Statistics { .. }
            | Event::AddressBook { .. }
            | Event::NextBlock { .. }
            | Event::Stopped => Some(EventScope::Node),
            _ => None,
        }
    }

    /// Returns the position of a protocol value's name, adding the name if there is room.
    fn intern_value_name(&mut self, name: &str) -> Option<usize> {
        if let Some(position) = self.value_names.iter().position(|known| known == name) {
            return Some(position);
        }
        if self.value_names.len() >= VALUE_NAMES {
            return None;
        }

        self.value_names.push(name.to_owned());
        Some(self.value_names.len() - 1)
    }

    fn replace(&mut self, key: Key, line: &Record) {
        self.latest.insert(key, (self.count, line.clone()));
    }

    fn remove(&mut self, node: u32, subject: EventScope) {
        self.latest.retain(
            |key, _| !matches!(key, Key::Event(of, about, _) if *of == node && *about == subject),
        );
    }

    fn add_block(&mut self, list: (u32, bool), id: BlockId, line: &Record) {
        let blocks = self.blocks.entry(list).or_default();
        if blocks.iter().all(|(known, ..)| *known != id) {
            blocks.push_back((id, self.count, line.clone()));
        }
        if blocks.len() > BLOCKS {
            blocks.pop_front();
        }
    }

    fn add_payment(&mut self, node: u32, id: TxId, is_rare: bool, line: &Record) {
        for payments in &mut self.payments {
            payments.retain(|(of, known, ..)| (*of, *known) != (node, id));
        }

        let [rare, frequent] = &mut self.payments;
        let payments = if is_rare { rare } else { frequent };
        payments.push_back((node, id, self.count, line.clone()));
        if payments.len() > PAYMENTS {
            payments.pop_front();
        }
    }

    /// Returns all kept records in the order in which they were added.
    pub fn lines(&self) -> Vec<&Record> {
        let blocks = self.blocks.values().flatten().map(|(_, number, line)| (*number, line));
        let payments = self.payments.iter().flatten().map(|(.., number, line)| (*number, line));
        let mut lines: Vec<_> = self
            .latest
            .values()
            .chain(&self.fault_changes)
            .chain(&self.link_changes)
            .map(|(number, line)| (*number, line))
            .chain(blocks)
            .chain(payments)
            .collect();
        lines.sort_by_key(|(number, _)| *number);
        lines.into_iter().map(|(_, line)| line).collect()
    }
}

/// Returns whether the latest run event of this kind is kept for late subscribers.
const fn is_kept(control: &RunEvent) -> bool {
    !matches!(
        control,
        RunEvent::Log { .. }
            | RunEvent::Notice { .. }
            | RunEvent::Lost { .. }
            | RunEvent::End
            | RunEvent::Incidents { .. }
            | RunEvent::Attached { .. }
            | RunEvent::History { .. }
            | RunEvent::Captured(_)
            | RunEvent::FaultChanges { .. }
            | RunEvent::LinkChanges { .. }
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::proto::{Direction, NodeEvent, PeerTraffic, Time};

    fn add(events: &mut CurrentEvents, at: u64, event: Event) {
        events.add(&Record::Event(NodeEvent { at: Time(at), node: 0, event }));
    }

    fn started() -> Event {
        Event::Started {
            id: NodeId::default(),
            height: 0,
            tip: BlockId::default(),
            balance: 0,
            max_peers: 1,
            mining: None,
            rules: None,
        }
    }

    fn connected(number: u64) -> Event {
        let (connection, peer) = (ConnectionId(number), NodeId([number as u8; 32]));
        Event::Connected {
            connection,
            address: ([127, 0, 0, 1], 1).into(),
            direction: Direction::Inbound,
            peer,
        }
    }

    fn tip(height: u64) -> Event {
        Event::TipChanged { id: BlockId::default(), height, balance: 0, transactions: 0 }
    }

    fn times(events: &CurrentEvents) -> Vec<u64> {
        events.lines().iter().map(|line| line.at().0).collect()
    }

    #[test]
    fn only_the_present_state_is_kept_in_order() {
        let mut events = CurrentEvents::default();
        add(&mut events, 1, started());
        add(&mut events, 2, connected(1));
        add(&mut events, 3, connected(2));
        add(&mut events, 4, tip(1));
        add(&mut events, 5, Event::PeerHeight { connection: ConnectionId(1), height: 3 });
        add(&mut events, 6, tip(2));
        add(&mut events, 7, Event::Warning { text: "no state".to_owned() });
        assert_eq!(times(&events), [1, 2, 3, 5, 6]);
        let (connection, peer, address) =
            (ConnectionId(1), NodeId::default(), ([127, 0, 0, 1], 1).into());
        let reason = rumormill_node::proto::DisconnectReason::ClosedByPeer;
        add(
            &mut events,
            8,
            Event::Disconnected {
                connection,
                peer,
                address,
                reason,
                query: false,
                traffic: PeerTraffic::default(),
            },
        );
        assert_eq!(times(&events), [1, 3, 6]);
        add(&mut events, 9, started());
        assert_eq!(times(&events), [9], "a node that starts again has no peers");
    }

    #[test]
    fn the_last_blocks_are_kept_once() {
        let mut events = CurrentEvents::default();
        for number in 0..BLOCKS as u64 + 10 {
            let id = BlockId([number as u8; 32]);
            for _ in 0..2 {
                let mined = Event::BlockMined {
                    id,
                    parent: id,
                    height: number,
                    transactions: 0,
                    size: 0,
                    difficulty: 100,
                    reward: 0,
                    stream: 0,
                    header: None,
                };
                add(&mut events, number, mined);
            }
        }
        assert_eq!(times(&events), (10..BLOCKS as u64 + 10).collect::<Vec<_>>());
    }
}
