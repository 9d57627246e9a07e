//! Exports a recording as a log with vector clocks for
//! [ShiViz](https://bestchai.bitbucket.io/shiviz/).
//!
//! A node's clock is merged with that of the sender when a block, transaction or published message
//! arrives. These are the messages that carry causality; pings and requests would only add lines.

use super::RecordingError;
use super::reader::Reader;
use crate::state::{Names, Record, describe};
use crate::values::is_unprintable;
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::{ConnectionId, Event};
use std::collections::{BTreeMap, HashMap, VecDeque};
use std::io::Write;

/// The most arrivals of blocks, transactions and messages whose vector clocks are kept. If a
/// sender's clock for an item has been evicted, later arrivals of that item can't merge it in.
const MAX_ITEM_CLOCKS: usize = 100_000;

/// The regular expression with which ShiViz parses the log. It is the default on the ShiViz web
/// page.
pub(crate) const EXPRESSION: &str = r"(?<event>.*)\n(?<host>\S*) (?<clock>{.*})";

type Clock = BTreeMap<u32, u64>;

#[derive(Default)]
struct Clocks {
    nodes: HashMap<u32, Clock>,
    /// The vector clock that each node had when it got each block, transaction or message.
    items: HashMap<(u32, Hash256), Clock>,
    order: VecDeque<(u32, Hash256)>,
    connections: HashMap<(u32, ConnectionId), NodeId>,
}

impl Clocks {
    /// Ticks the vector clock of `node`, and merges in the sender's clock if it got `item` from the
    /// node `from`.
    fn advance(&mut self, node: u32, item: Option<Hash256>, from: Option<u32>) -> &Clock {
        let clock = self.nodes.entry(node).or_default();
        *clock.entry(node).or_default() += 1;
        if let Some(item) = item {
            if let Some(sent) = from.and_then(|from| self.items.get(&(from, item))) {
                for (node, count) in sent {
                    let known = clock.entry(*node).or_default();
                    *known = (*known).max(*count);
                }
            }
            self.items.insert((node, item), clock.clone());
            self.order.push_back((node, item));
            if self.order.len() > MAX_ITEM_CLOCKS
                && let Some(oldest) = self.order.pop_front()
            {
                self.items.remove(&oldest);
            }
        }
        clock
    }
}

/// Writes a recording to `out` as a ShiViz log with vector clocks. Returns the number of events in
/// the log.
///
/// # Errors
/// If the recording cannot be read, or `out` cannot be written.
pub fn export(reader: &mut Reader, out: &mut impl Write) -> Result<u64, RecordingError> {
    let mut names = Names::new(&reader.run.nodes);
    let mut clocks = Clocks::default();
    let mut count = 0;

    // ShiViz takes the first line of an upload for the expression, and the second one for what
    // separates executions.
    writeln!(out, "{EXPRESSION}\n").map_err(RecordingError::Write)?;
    while let Some(line) = reader.next()? {
        let Record::Event(event) = line else { continue };
        let node = event.node;

        // `item` is the block, transaction or message that the node got, and `from` the node that
        // sent it.
        let peer = |connection: &ConnectionId| {
            clocks.connections.get(&(node, *connection)).and_then(|peer| names.index_of(peer))
        };
        let (item, from) = match &event.event {
            Event::Started { id, .. } => {
                names.set_id(node, *id);
                (None, None)
            }
            Event::Connected { connection, peer, .. } => {
                clocks.connections.insert((node, *connection), *peer);
                continue;
            }
            Event::BlockMined { id, .. } => (Some(Hash256(id.0)), None),
            Event::BlockReceived { id, peer, .. } => (Some(Hash256(id.0)), names.index_of(peer)),
            Event::TransactionAccepted { id, from } => {
                (Some(Hash256(id.0)), from.as_ref().and_then(peer))
            }
            Event::Published { id, from, .. } => (Some(*id), from.as_ref().and_then(peer)),
            Event::Reorg { .. } | Event::Banned { .. } | Event::Custom { .. } | Event::Stopped => {
                (None, None)
            }
            _ => continue,
        };

        let peer_name = |connection: ConnectionId| match clocks.connections.get(&(node, connection))
        {
            Some(peer) => names.peer(peer),
            None => format!("connection {}", connection.0),
        };
        let text = describe(&event.event, &names, &peer_name).replace('\n', " ");

        let clock = clocks.advance(node, item, from);
        let clock: BTreeMap<String, u64> =
            clock.iter().map(|(node, count)| (host_name(&names, *node), *count)).collect();
        writeln!(out, "{text}\n{} {}", host_name(&names, node), serde_json::json!(clock))
            .map_err(RecordingError::Write)?;
        count += 1;
    }
    Ok(count)
}

/// Returns a node's name as a host of ShiViz, which can't contain whitespace.
fn host_name(names: &Names, node: u32) -> String {
    names.node(node).replace(|c: char| c.is_whitespace() || is_unprintable(c), "_")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::state::RunInfo;
    use rumormill_node::chain::BlockId;
    use rumormill_node::proto::{NodeEvent, Time};

    #[test]
    fn clocks_follow_a_block() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("run.jsonl");
        let id = |node: u32| NodeId([node as u8 + 1; 32]);
        let (block, tip) = (BlockId([9; 32]), BlockId::default());
        let mined = Event::BlockMined {
            id: block,
            parent: tip,
            height: 1,
            transactions: 0,
            size: 0,
            difficulty: 100,
            reward: 0,
            stream: 0,
            header: None,
        };
        let received = |from| Event::BlockReceived {
            id: block,
            parent: tip,
            height: 1,
            transactions: 0,
            size: 0,
            difficulty: 100,
            miner: id(0).account(),
            connection: ConnectionId(1),
            peer: id(from),
            stream: 0,
            age: std::time::Duration::ZERO,
            header: None,
        };
        let started = |node| Event::Started {
            id: id(node),
            height: 0,
            tip,
            balance: 0,
            max_peers: 1,
            mining: None,
            rules: None,
        };
        let run = RunInfo {
            nodes: vec!["a".to_owned(), "b\u{1b} c".to_owned(), "d".to_owned()],
            ..RunInfo::default()
        };
        let events = [
            (0, started(0)),
            (1, started(1)),
            (2, started(2)),
            (0, mined),
            (1, received(0)),
            (2, received(1)),
        ];
        let lines = events.map(|(node, event)| {
            Record::Event(NodeEvent { at: Time(1), node, event }).to_json(Time(0))
        });
        let text: Vec<_> = std::iter::once(run.to_json())
            .chain(lines)
            .map(|line| format!("{}\n", line.get()))
            .collect();
        std::fs::write(&path, text.concat()).unwrap();
        let mut log = Vec::new();
        assert_eq!(export(&mut Reader::open(&path).unwrap(), &mut log).unwrap(), 6);
        let log = String::from_utf8(log).unwrap();
        assert_eq!(log.lines().take(2).collect::<Vec<_>>(), [EXPRESSION, ""]);
        assert_eq!(log.lines().last().unwrap(), r#"d {"a":2,"b__c":2,"d":2}"#, "{log}");
    }
}
