//! The names of nodes, peers and accounts.
//!
//! A node is called by the first of these that it has:
//!
//! 1. The name of an *observed* node, one that reports its events to this run.
//! 2. A name that the run has *given* to a node that it doesn't observe, as in a class.
//! 3. A name *learned* from a handshake: the one that the peer claims, or else its address.
//! 4. Its short id.
//!
//! An observed node without a name is called by the address that the user typed, its port, or its
//! short id.

use crate::state::limits::{LEARNED_NAMES, NODES};
use crate::state::model::{Peer, replace_ids};
use crate::state::records::{NamedPeer, RunInfo};
use crate::values::format::short_id;
use rumormill_node::chain::{AccountId, NodeId};
use rumormill_node::proto::{Direction, Event};
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::collections::{HashMap, VecDeque};
use std::net::SocketAddr;

/// The maximum length of a node's name in characters, which is what a table's column holds.
pub const MAX_NAME: usize = crate::limits::MAX_NODE_NAME;

/// Whether the name of a node can contain a character. Its letters are Latin, because other scripts
/// have letters that look the same.
pub fn is_in_name(character: char) -> bool {
    let has_accent = matches!(character, 'À'..='ž' | 'Ș'..='ț') && character.is_alphabetic();
    character.is_ascii_alphanumeric() || has_accent || matches!(character, '-' | '_' | '.')
}

/// Returns the name that JSON and metrics use for a node without one: eight digits of its id,
/// without leading zeros. People see its port or its [short id](NodeId::short).
pub fn default_name(id: &NodeId) -> String {
    short_id(&id.to_string()).to_owned()
}

/// Returns a node's name as people see it: its short id if the name is only the default one.
pub(crate) fn shown_name(id: &NodeId, name: &str) -> String {
    own_name(id, name).unwrap_or_else(|| id.short())
}

/// Returns a node's name, or `None` if it is just the [`default_name`], which records give to a
/// node without one.
fn own_name(id: &NodeId, name: &str) -> Option<String> {
    (name != default_name(id)).then(|| name.to_owned())
}

/// Appends a node's name to its user agent: `rumormill/0.1.1 (alice)`. Older nodes show the result
/// as it is.
pub fn agent_with_name(agent: &str, name: &str) -> String {
    format!("{agent} ({name})")
}

/// The user agent of a practice peer: `practice/0.1.7 (p1)`.
pub fn practice_agent(name: &str) -> String {
    agent_with_name(&format!("{}{}", Peer::PRACTICE_PROGRAM, env!("CARGO_PKG_VERSION")), name)
}

/// Splits a user agent into the program and the node's name, if it has a valid one.
pub(crate) fn split_agent(agent: &str) -> (&str, Option<&str>) {
    let parts = agent.strip_suffix(')').and_then(|rest| rest.rsplit_once(" ("));
    let valid = parts.filter(|(_, name)| {
        (1..=MAX_NAME).contains(&name.chars().count()) && name.chars().all(is_in_name)
    });
    valid.map_or((agent, None), |(program, name)| (program, Some(name)))
}

/// Returns a short name for an address: just the port, such as `:8081`, on loopback, and the whole
/// address elsewhere.
pub fn address_name(address: SocketAddr) -> String {
    if address.ip().is_loopback() { format!(":{}", address.port()) } else { address.to_string() }
}

/// The substitute for the name of a node that has none: its id, its port, or the address that the
/// user typed.
#[derive(Clone, Copy, Debug)]
enum CalledBy {
    Id(NodeId),
    Port,
    TypedAddress,
}

/// The host and the port, if a watcher's name for a node is the address of another machine.
fn remote_address(typed: &str) -> Option<(&str, u16)> {
    let without_scheme = typed.split_once("://").map_or(typed, |(_, rest)| rest);
    let (host, port) = without_scheme.trim_end_matches('/').rsplit_once(':')?;
    // A node that shares its name with another one is called `name#address`.
    let is_remote = !["", "localhost", "127.0.0.1", "[::1]"].contains(&host) && !host.contains('#');
    is_remote.then_some((host, port.parse().ok()?))
}

/// The names of the observed nodes, and of their peers.
#[derive(Clone, Debug, Default)]
pub struct Names {
    nodes: Vec<String>,
    /// The observed nodes that have no name of their own, by index.
    unnamed: BTreeMap<u32, CalledBy>,
    /// The remote host and port that the user typed for each watched node, by index. A node is
    /// named after that address until it answers.
    typed: BTreeMap<u32, (String, u16)>,
    // The random order of the maps has no effect on any result.
    ids: HashMap<NodeId, u32>,
    /// The names that the run has given to nodes that aren't observed, or `None` for those without
    /// one.
    peers: HashMap<NodeId, Option<String>>,
    /// The names of peers as learned from their handshakes, oldest first.
    learned: VecDeque<(NodeId, String)>,
    /// The source addresses of the latest inbound connections, oldest first.
    sources: VecDeque<SocketAddr>,
    /// Whether the chain has several streams, so that log lines name each block's stream.
    pub(crate) has_streams: bool,
}

impl Names {
    /// Creates a directory with the names of the observed nodes, in the order of their indices.
    pub fn new(nodes: &[String]) -> Self {
        Self { nodes: nodes.to_vec(), ..Self::default() }
    }

    /// Creates a directory with the names of the nodes in the description of a run.
    pub fn of_run(run: &RunInfo) -> Self {
        Self { has_streams: run.has_streams, ..Self::new(&run.nodes) }
    }

    /// Sets or changes the name of the observed node with this index.
    pub(crate) fn set_name(&mut self, index: u32, name: &str) {
        while self.nodes.len() <= index as usize && self.nodes.len() < NODES {
            self.nodes.push(format!("n{}", self.nodes.len()));
        }
        if let Some(known) = self.nodes.get_mut(index as usize) {
            name.clone_into(known);
            self.unnamed.remove(&index);
            if let Some((host, port)) = remote_address(name) {
                self.typed.insert(index, (host.to_owned(), port));
            }
        }
    }

    /// Replaces the names of all nodes that are not observed.
    pub fn set_peers(&mut self, names: &[(NodeId, String)]) {
        self.peers = names.iter().map(|(id, name)| (*id, own_name(id, name))).collect();
    }

    /// Records the id of the observed node with this index. Returns whether the id wasn't already
    /// known as that node's.
    pub(crate) fn set_id(&mut self, index: u32, id: NodeId) -> bool {
        self.ids.insert(id, index) != Some(index)
    }

    /// Renames an observed node that only has its [`default_name`]. The new name is the address
    /// that the user typed for the node, or else its short id.
    pub(crate) fn name_by_id(&mut self, index: u32, id: NodeId) {
        let (new_name, called_by) = match self.typed_address(index) {
            Some(address) => (address, CalledBy::TypedAddress),
            None => (id.short(), CalledBy::Id(id)),
        };

        // A default name or short id means that the node has no name, which records can't say in
        // any other way.
        if let Some(name) = self.nodes.get_mut(index as usize)
            && [default_name(&id), id.short()].contains(name)
        {
            *name = new_name;
            self.unnamed.insert(index, called_by);
        }
    }

    /// Returns the address that the user typed for a watched node. It includes the port only if
    /// several nodes share the host.
    fn typed_address(&self, index: u32) -> Option<String> {
        let (host, port) = self.typed.get(&index)?;
        let is_shared =
            self.typed.iter().any(|(other, (other_host, _))| *other != index && other_host == host);
        Some(if is_shared { format!("{host}:{port}") } else { host.clone() })
    }

    /// Names an observed node after its port, if its name is just its short id, and then returns
    /// its id.
    ///
    /// `is_alone` says that no other nodes will be observed. Otherwise a port only identifies a
    /// node on loopback.
    pub(crate) fn name_by_port(
        &mut self,
        index: u32,
        address: SocketAddr,
        is_alone: bool,
    ) -> Option<NodeId> {
        let port = format!(":{}", address.port());
        let is_only_node = is_alone && self.nodes.len() == 1;
        let is_unique_local_port = address.ip().is_loopback() && !self.nodes.contains(&port);
        if !is_only_node && !is_unique_local_port {
            return None;
        }

        let CalledBy::Id(id) = *self.unnamed.get(&index)? else { return None };
        *self.nodes.get_mut(index as usize)? = port;
        self.unnamed.insert(index, CalledBy::Port);
        Some(id)
    }

    /// Learns what an event of a single node reveals about its own name, or that of a peer.
    pub fn follow(&mut self, node: u32, event: &Event) {
        match event {
            Event::Started { id, .. } => {
                self.set_id(node, *id);
                self.name_by_id(node, *id);
            }
            Event::Listening { address } => _ = self.name_by_port(node, *address, true),
            Event::Connected { address, direction, .. } => {
                self.note_connection(*address, *direction)
            }
            Event::NewPeer { peer, agent, address, .. } => _ = self.learn(*peer, agent, *address),
            _ => {}
        }
    }

    pub(crate) fn is_unnamed(&self, index: u32) -> bool {
        self.unnamed.contains_key(&index)
    }

    /// Remembers the source address of an inbound connection. A peer that doesn't say where it
    /// listens is reported with that address, which [`Names::learn`] must recognize.
    pub(crate) fn note_connection(&mut self, address: SocketAddr, direction: Direction) {
        if direction == Direction::Outbound {
            return;
        }
        if self.sources.len() >= LEARNED_NAMES {
            self.sources.pop_front();
        }
        self.sources.push_back(address);
    }

    /// Names a peer after the name in its user agent, or else after its address, which is shortened
    /// to the port for a peer on this machine.
    ///
    /// The name in a user agent is just a claim: if another node has it, the start of the peer's id
    /// is appended. Returns whether a name was learned, which is the case unless the peer is
    /// observed or in a class.
    pub(crate) fn learn(&mut self, id: NodeId, agent: &str, address: SocketAddr) -> bool {
        if self.ids.contains_key(&id) || self.peers.contains_key(&id) {
            return false;
        }

        let position = self.learned.iter().position(|(known, _)| *known == id);
        let earlier =
            position.and_then(|position| self.learned.remove(position)).map(|(_, name)| name);
        let name = match split_agent(agent) {
            (_, Some(name)) if self.is_taken(name) => format!("{name}#{}", &id.to_string()[..4]),
            (_, Some(name)) => name.to_owned(),
            (_, None) => self.name_by_address(id, address, earlier),
        };
        self.remember(id, name);
        true
    }

    /// Chooses a name for a peer from its address. The source port of an inbound peer changes with
    /// each connection, so it must not change the name.
    fn name_by_address(&self, id: NodeId, address: SocketAddr, earlier: Option<String>) -> String {
        let is_source_address = self.sources.contains(&address);
        let host = address.ip().to_canonical().to_string();

        // Keep an earlier name unless the peer says where it listens. A name that is its host or
        // its short id stays even then.
        if let Some(name) = earlier
            && (is_source_address || name == host || name == id.short())
        {
            return name;
        }
        if !is_source_address || address.ip().is_loopback() {
            return address_name(address);
        }

        // A remote peer that only dials is named after its host, without the port.
        if host.len() > MAX_NAME || self.is_taken(&host) { id.short() } else { host }
    }

    fn remember(&mut self, id: NodeId, name: String) {
        if self.learned.len() >= LEARNED_NAMES {
            self.learned.pop_front();
        }
        self.learned.push_back((id, name));
    }

    /// The nodes that are not observed, with their names.
    pub(crate) fn others(&self) -> Vec<(NodeId, String)> {
        let given: BTreeMap<_, _> = self
            .peers
            .iter()
            .map(|(id, name)| (*id, name.clone().unwrap_or_else(|| id.short())))
            .collect();
        self.learned.iter().cloned().chain(given).collect()
    }

    /// Adopts the name that a watched node uses for one of its peers, unless that peer is observed
    /// itself. If the name is taken, the start of the peer's id is appended.
    pub(crate) fn adopt(&mut self, id: NodeId, name: String) {
        if !self.ids.contains_key(&id) {
            self.learned.retain(|(known, _)| *known != id);
            let name = if self.is_taken(&name) {
                format!("{name}#{}", &id.to_string()[..4])
            } else {
                name
            };
            self.remember(id, name);
        }
    }

    /// The name of the known node whose id begins with these bytes.
    pub(crate) fn starting_with(&self, start: &[u8]) -> Option<String> {
        let ids =
            self.ids.keys().chain(self.peers.keys()).chain(self.learned.iter().map(|(id, _)| id));
        ids.filter(|id| id.0.starts_with(start)).min().map(|id| self.peer(id))
    }

    fn is_taken(&self, name: &str) -> bool {
        let learned = self.learned.iter().map(|(_, name)| name);
        let known = self
            .nodes
            .iter()
            .chain(self.peers.values().flatten())
            .chain(learned)
            .map(String::as_str);
        // `you` is reserved, because a node's own dashboard calls it that.
        known.chain(["you"]).any(|known| known.eq_ignore_ascii_case(name))
    }

    /// The name of an observed node, or `n` and its index.
    pub fn node(&self, index: u32) -> Cow<'_, str> {
        self.nodes
            .get(index as usize)
            .map_or_else(|| format!("n{index}").into(), |name| name.as_str().into())
    }

    /// The number of observed nodes.
    pub(crate) fn count(&self) -> usize {
        self.nodes.len()
    }

    pub(crate) fn index_of(&self, id: &NodeId) -> Option<u32> {
        self.ids.get(id).copied()
    }

    /// The name of a node if it is known, or else the short id.
    pub(crate) fn peer(&self, id: &NodeId) -> String {
        if let Some(index) = self.index_of(id) {
            return self.node(index).into_owned();
        }

        // What the run says about a node, even that it has no name, overrides the node's own claim.
        let name = match self.peers.get(id) {
            Some(given) => given.as_ref(),
            None => self.learned.iter().rfind(|(known, _)| known == id).map(|(_, name)| name),
        };
        name.cloned().unwrap_or_else(|| id.short())
    }

    /// Whether the run has given a node its name, rather than the node claiming one or having none.
    pub(crate) fn is_given(&self, id: &NodeId) -> bool {
        match self.index_of(id) {
            Some(index) => !matches!(self.unnamed.get(&index), Some(CalledBy::Id(_))),
            None => self.peers.get(id).is_some_and(Option::is_some),
        }
    }

    pub(crate) fn named(&self, id: NodeId) -> NamedPeer {
        NamedPeer { id, name: self.peer(&id) }
    }

    /// Replaces each word of 64 hex digits in a text with the name of that node, or else with a
    /// short id.
    pub(crate) fn replace_ids(&self, text: &str) -> String {
        replace_ids(text, |id| Some(self.peer(id)))
    }

    /// Replaces the ids of known nodes in a text with their names. Other words of 64 hex digits,
    /// such as a hash that a program prints, stay whole.
    pub(crate) fn replace_known_ids(&self, text: &str) -> String {
        let is_known = |id: &NodeId| {
            self.index_of(id).is_some()
                || self.peers.contains_key(id)
                || self.learned.iter().any(|(known, _)| known == id)
        };
        replace_ids(text, |id| is_known(id).then(|| self.peer(id)))
    }

    /// The name of the node that an account belongs to.
    pub fn account(&self, account: &AccountId) -> String {
        self.peer(&NodeId(account.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn learn(names: &mut Names, number: u8, agent: &str, address: &str) -> String {
        let id = NodeId([number; 32]);
        names.learn(id, agent, address.parse().unwrap());
        names.peer(&id)
    }

    #[test]
    fn peer_is_called_by_its_name_or_its_address() {
        let mut names = Names::default();
        assert_eq!(
            learn(&mut names, 1, &agent_with_name("rumormill/1", "alice"), "127.0.0.1:8081"),
            "alice"
        );
        assert_eq!(learn(&mut names, 2, "rumormill/1", "127.0.0.1:8082"), ":8082");
        assert_eq!(
            learn(&mut names, 3, "other/1 (not a name)", "192.0.2.1:8080"),
            "192.0.2.1:8080"
        );
    }

    #[test]
    fn several_nodes_are_called_by_their_ports_only_where_these_tell_them_apart() {
        let ids = [1, 2, 3, 4].map(|number| NodeId([number * 17; 32]));
        let mut names = Names::new(&ids.map(|id| id.short()));
        for (index, (id, address)) in
            (0..).zip(ids.iter().zip(["127.0.0.1:1", "127.0.0.1:2", "127.0.0.2:2", "0.0.0.0:3"]))
        {
            names.set_id(index, *id);
            names.name_by_id(index, *id);
            names.name_by_port(index, address.parse().unwrap(), false);
        }
        assert_eq!(ids.map(|id| names.peer(&id)), [":1", ":2", "33333333", "44444444"]);
    }

    #[test]
    fn watched_node_without_a_name_goes_by_the_address_that_was_typed() {
        let typed = [
            "192.0.2.1:8080",
            "lab.example:8080",
            "http://lab.example:9081/",
            "192.0.2.4:8080",
            "localhost:8080",
        ];
        let mut names = Names::default();
        for (index, address) in (0..).zip(typed) {
            names.set_name(index, address);
        }

        for index in 0..5 {
            let id = NodeId([17 * (index as u8 + 1); 32]);
            names.set_name(index, &if index == 3 { "dave".to_owned() } else { default_name(&id) });
            names.name_by_id(index, id);
        }
        assert_eq!(
            names.nodes,
            ["192.0.2.1", "lab.example:8080", "lab.example:9081", "dave", "55555555"]
        );
        assert!(names.is_unnamed(0), "scripts still get its id");
    }

    #[test]
    fn peer_cannot_take_the_name_of_another() {
        let mut names = Names::new(&["alice".to_owned()]);
        assert_eq!(learn(&mut names, 1, "x (Alice)", "127.0.0.1:1"), "Alice#0101");
        assert_eq!(learn(&mut names, 2, "x (bob)", "127.0.0.1:2"), "bob");
        assert_eq!(learn(&mut names, 3, "x (bob)", "127.0.0.1:3"), "bob#0303");
        assert_eq!(
            learn(&mut names, 2, "x (bob)", "127.0.0.1:2"),
            "bob",
            "it keeps its name when it returns"
        );
        assert_eq!(learn(&mut names, 4, "x (You)", "127.0.0.1:4"), "You#0404");
    }

    /// A peer connects from an address, and doesn't say where it listens.
    fn dial_in(names: &mut Names, number: u8, address: &str) -> String {
        let peer = NodeId([number; 32]);
        let connection = rumormill_node::proto::ConnectionId(1);
        names.follow(
            0,
            &Event::Connected {
                connection,
                address: address.parse().unwrap(),
                direction: Direction::Inbound,
                peer,
            },
        );
        learn(names, number, "x", address)
    }

    #[test]
    fn peer_that_only_dials_keeps_its_name_when_it_reconnects() {
        let mut names = Names::default();
        for port in [40_001, 40_002] {
            assert_eq!(dial_in(&mut names, 1, &format!("192.0.2.7:{port}")), "192.0.2.7");
            assert_eq!(dial_in(&mut names, 2, &format!("192.0.2.7:{}", port + 10)), "02020202");
            assert_eq!(
                dial_in(&mut names, 3, &format!("[2001:db8::1:2:34]:{port}")),
                "2001:db8::1:2:34"
            );
            assert_eq!(dial_in(&mut names, 4, &format!("[2001:db8::1:2:345]:{port}")), "04040404");
            assert_eq!(dial_in(&mut names, 5, &format!("127.0.0.1:{port}")), ":40001");
        }

        assert_eq!(
            learn(&mut names, 1, "x", "192.0.2.7:8081"),
            "192.0.2.7",
            "it has begun to listen"
        );
        assert_eq!(learn(&mut names, 1, "x (bob)", "192.0.2.7:8081"), "bob");
        assert_eq!(learn(&mut names, 5, "x", "127.0.0.1:8085"), ":8085");
    }
}
