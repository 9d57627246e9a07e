//! The dashboard's side of a class: asks the members for their events, and sends them names and orders.

use super::members::Members;
use super::{Aggregator, SourceName};
use crate::session::{EventLine, LiveRun};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, Time};
use rumormill_scenario::class::{
    EVENTS, FOLLOWS, FULL, Feed, INTERVAL, Missed, NAMES, NextLine, ORDERS, Orders, PROTOCOL, READS, RENEWAL, REQUEST, WAITING,
};
use rumormill_scenario::state::RunInfo;
use rumormill_scenario::state::model::LogLevel;
use serde_json::value::RawValue;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::broadcast::error::TryRecvError;

/// Names in a message. They take less than 100 bytes each.
const NAMES_SENT: usize = 500;
/// Lines that the dashboard takes from a member per second, and at once. A new member sends its state, and a busy one a few hundred
/// lines per second.
const LINES: (u32, u32) = (2_000, 3 * WAITING as u32);

/// Whether the dashboard needs a line. It knows the names.
fn is_reported(line: &EventLine) -> bool {
    line.name != "peer-names"
}

impl Feed for LiveRun {
    fn subscribe(&self) -> (Vec<Arc<RawValue>>, NextLine) {
        let (current, mut lines) = LiveRun::subscribe(self);
        let next = move || {
            loop {
                match lines.try_recv() {
                    Ok(line) if is_reported(&line) => return Ok(Some(line.json)),
                    Ok(_) => {}
                    Err(TryRecvError::Lagged(_)) => return Err(Missed),
                    Err(TryRecvError::Empty | TryRecvError::Closed) => return Ok(None),
                }
            }
        };
        (current.into_iter().filter(is_reported).map(|line| line.json).collect(), Box::new(next))
    }
}

/// Runs on the node of the dashboard: asks all peers for their events.
pub struct Collector {
    aggregator: Aggregator,
    members: Members,
    /// The name of the dashboard's node, which no member can have.
    name: String,
    connected: BTreeMap<NodeId, Connected>,
}

/// A connected peer that may be a member.
#[derive(Default)]
struct Connected {
    is_member: bool,
    /// It would be a member if there was a place.
    waits: bool,
    follows: bool,
    reads_names: bool,
    /// The last version of the names that it got.
    names: u64,
    /// The orders that it got, and when.
    orders: Option<(Orders, Time)>,
    /// Lines that it may send now, and since when.
    lines: Option<(u32, Time)>,
    has_flooded: bool,
}

impl Connected {
    /// Takes a line if the member does not send too many.
    fn take_line(&mut self, now: Time) -> bool {
        let (left, since) = self.lines.unwrap_or((LINES.1, now));
        let new = u32::try_from(now.since(since).as_millis()).unwrap_or(u32::MAX).saturating_mul(LINES.0) / 1_000;
        let since = if new == 0 { since } else { now };
        let left = left.saturating_add(new).min(LINES.1);
        self.lines = Some((left.saturating_sub(1), since));
        left > 0
    }
}

impl Collector {
    pub fn new(aggregator: Aggregator, members: Members, name: String) -> Self {
        Self { aggregator, members, name, connected: BTreeMap::new() }
    }

    fn on_line(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, line: &str) {
        let Some(connected) = self.connected.get_mut(&from) else { return };
        let source = SourceName::Member(from);
        if !connected.take_line(cx.now()) {
            if !std::mem::replace(&mut connected.has_flooded, true) {
                let text = "sends more events than the dashboard takes: some are missing";
                self.aggregator.log(&source, LogLevel::Warn, text);
            }
        } else if line.as_bytes().starts_with(RunInfo::HEADER_START) {
            let Ok(run) = RunInfo::read(line.as_bytes()) else { return };
            if let Some(gone) = self.members.replace(&from) {
                self.aggregator.replace(&SourceName::Member(gone), source.clone());
            }
            if let Some(name) = self.members.join(from, run.nodes.first().map_or("", String::as_str)) {
                connected.is_member = true;
                self.members.set_follows(&from, connected.follows);
                self.aggregator.on_header(&source, RunInfo { nodes: vec![name], ..run });
            } else if !std::mem::replace(&mut connected.waits, true) {
                cx.send(from, FULL, Vec::new());
                cx.report("the class is full: a node that wants to join waits until another one leaves");
            }
        } else if connected.is_member {
            self.aggregator.on_line(&source, line);
        }
    }
}

impl Protocol for Collector {
    fn name(&self) -> &'static str {
        PROTOCOL
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        self.members.reserve(cx.id(), &self.name);
        cx.set_timer(INTERVAL, 0);
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.connected.insert(peer, Connected::default());
        cx.send(peer, REQUEST, Vec::new());
    }

    fn on_peer_disconnected(&mut self, _cx: &mut ProtocolContext<'_>, peer: NodeId) {
        self.connected.remove(&peer);
        if self.members.leave(&peer) {
            self.aggregator.on_lost(&SourceName::Member(peer), "disconnected from this dashboard");
        }
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        match kind {
            EVENTS => String::from_utf8_lossy(data).lines().for_each(|line| self.on_line(cx, from, line)),
            FOLLOWS => {
                self.members.set_follows(&from, true);
                // Its first events may follow later.
                self.connected.entry(from).or_default().follows = true;
            }
            READS => self.connected.entry(from).or_default().reads_names = true,
            _ => {}
        }
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _timer: u64) {
        cx.set_timer(INTERVAL, 0);
        let followers = self.members.connected();
        for (id, connected) in &mut self.connected {
            if connected.waits && self.members.has_room() {
                connected.waits = false;
                // It begins with its state.
                cx.send(*id, REQUEST, Vec::new());
            }
            let follows = followers.get(id) == Some(&true);
            let reads_names = follows || connected.is_member && connected.reads_names;
            if !reads_names {
                continue;
            }
            let (names, version) = self.members.names_after(connected.names);
            for names in names.chunks(NAMES_SENT) {
                cx.send(*id, NAMES, serde_json::to_vec(names).unwrap_or_default());
            }
            connected.names = version;
            if !follows {
                continue;
            }
            let orders = self.members.orders(id);
            let is_current = match &connected.orders {
                Some((last, at)) => *last == orders && (orders == Orders::default() || cx.now().since(*at) < RENEWAL),
                None => orders == Orders::default(),
            };
            if !is_current {
                if !cx.send(*id, ORDERS, serde_json::to_vec(&orders).unwrap_or_default()) {
                    cx.report("the class is too large for this topology or fault");
                }
                connected.orders = Some((orders, cx.now()));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn flood_of_a_member_is_limited() {
        let mut connected = Connected::default();
        let start = Time(1_000_000);
        let mut taken = |at| (0..100_000).filter(|_| connected.take_line(at)).count() as u32;
        assert_eq!(taken(start), LINES.1);
        assert_eq!(taken(start + Duration::from_millis(500)), LINES.0 / 2);
        assert_eq!(taken(start + Duration::from_secs(3_600)), LINES.1);
    }
}
