//! Parses the arguments of a `:` command, resolves the nodes and peers that they name, and explains
//! invalid ones.

use super::fault_keys::LINK_FAULT;
use super::followup::Followup;
use crate::state::UiState;
use crate::state::peer_rows::PeerRow;
use rumormill_scenario::preset::Fault;
use rumormill_scenario::state::address_name;
use rumormill_scenario::state::control::HostCommand;
use rumormill_scenario::state::model::{Peer, Viewpoint};
use rumormill_scenario::values::{self, LinkChange, parse_node_range};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

/// The type of argument that a `:` command expects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Node,
    Peer,
    Ban,
    Duration,
    Share,
    Rate,
    Coins,
    Number,
    Topology,
    /// A keyword from the command's fixed list, such as `on` or `off`.
    Word,
}

impl Kind {
    fn is_name(self) -> bool {
        matches!(self, Self::Node | Self::Peer | Self::Ban)
    }

    /// Returns an error message that explains why `word` is not a valid argument of this kind.
    pub(super) fn explain(self, word: &str, ui: &UiState) -> String {
        let node = ui.snapshot.node_name(ui.node);
        let digits = word.trim_end_matches(|unit: char| !unit.is_ascii_digit());
        let number = digits.parse::<f64>().ok();
        let has_unit = digits.len() < word.len();
        match (self, number) {
            (Self::Node, _) => format!("there is no node {word}"),
            (Self::Peer, _) => format!(
                "{word} is no peer of {node}: write a peer's name, its address, or the start of \
                 its id"
            ),
            (Self::Ban, _) => {
                format!("{node} has not banned {word}; the Peers view lists its bans")
            }
            (Self::Topology, _) => format!("there is no topology {word}"),
            (Self::Word, _) => format!("{word} is unknown"),
            (Self::Number, _) => format!("{word} is no whole number"),
            (_, Some(..0.0)) => format!("{word} is negative"),
            (_, Some(0.0)) => format!("{word} would change nothing: write a value above 0"),
            (Self::Duration, Some(_)) if !has_unit => {
                format!("{word} has no unit: write {word}ms, {word}s or {word}m")
            }
            (Self::Duration, _) => {
                format!("{word} is no duration: write one such as 200ms, 30s or 5m")
            }
            (Self::Share, Some(_)) if !has_unit => {
                format!("{word} has no percent sign: write {word}%")
            }
            (Self::Share, Some(percent)) if percent > 100.0 && word.ends_with('%') => {
                format!("{word} is more than 100%")
            }
            (Self::Share, _) => format!("{word} is no share: write one such as 20%"),
            (Self::Rate, Some(_)) if !has_unit => {
                format!("{word} has no unit: write {word}KB or {word}MB")
            }
            (Self::Rate, _) => format!("{word} is no rate: write one such as 50KB or 1Mbit/s"),
            (Self::Coins, _) => format!(
                "{word} is no amount: {}",
                values::parse_coins(word).err().unwrap_or("write digits")
            ),
        }
    }
}

/// Splits a text into its first word and the rest, both without surrounding spaces.
pub(super) fn split_first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    let (first, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    (first, rest.trim_start())
}

pub(super) fn is_numeric(word: &str) -> bool {
    word.trim_start_matches(['-', '.', '#']).starts_with(|digit: char| digit.is_ascii_digit())
}

/// The unparsed arguments of a `:` command. Their order matters only between words of the same
/// kind.
pub(super) struct Arguments<'a> {
    pub words: Vec<&'a str>,
    /// All arguments as they were typed.
    text: &'a str,
    pub ui: &'a UiState,
    /// The kinds of argument that the command looked for but didn't find.
    missing: Vec<Kind>,
}

impl<'a> Arguments<'a> {
    pub(super) fn new(text: &'a str, ui: &'a UiState) -> Self {
        Self { words: text.split_whitespace().collect(), text, ui, missing: Vec::new() }
    }

    /// Takes the remaining words as one text, with the spacing that was typed. Any words that were
    /// taken before must have been the first ones.
    pub(super) fn rest(&mut self) -> &'a str {
        let taken = self.text.split_whitespace().count() - self.words.len();
        self.words.clear();

        let mut rest = self.text.trim();
        for _ in 0..taken {
            rest = split_first_word(rest).1;
        }
        rest
    }

    /// Removes the first word that `parse` accepts, and returns its value. If there is none,
    /// records `kind` as missing.
    pub(super) fn take<T>(
        &mut self,
        kind: Kind,
        parse: impl Fn(&str, &UiState) -> Option<T>,
    ) -> Option<T> {
        for (position, word) in self.words.iter().enumerate() {
            if let Some(value) = parse(word, self.ui) {
                self.words.remove(position);
                return Some(value);
            }
        }
        self.missing.push(kind);
        None
    }

    /// Returns the leftover word that is probably a mistyped argument, and the kind of argument
    /// that was expected. A word that begins with a digit was probably meant as a value, and any
    /// other as a name.
    pub(super) fn mistake(&self) -> Option<(Kind, &'a str)> {
        let missing_name = self.missing.iter().copied().find(|kind| kind.is_name());
        let missing_value = self.missing.iter().copied().find(|kind| !kind.is_name());

        if let Some(kind) = missing_value
            && let Some(number) = self.words.iter().copied().find(|word| is_numeric(word))
        {
            return Some((kind, number));
        }

        // Otherwise go by position: a command's names usually come first, and its values last.
        match missing_name {
            Some(kind) => Some((kind, *self.words.first()?)),
            None => Some((missing_value?, *self.words.last()?)),
        }
    }

    /// Removes `word` from the arguments. Returns whether it was there.
    pub(super) fn take_word(&mut self, word: &str) -> bool {
        let Some(position) = self.words.iter().position(|typed| *typed == word) else {
            return false;
        };
        self.words.remove(position);
        true
    }

    pub(super) fn node(&mut self) -> u32 {
        self.take(Kind::Node, find_node).unwrap_or(self.ui.node)
    }

    /// Takes two nodes from the arguments. If only one is named, pairs the selected node with it.
    pub(super) fn pair(&mut self) -> Option<(u32, u32)> {
        let first = self.take(Kind::Node, find_node)?;
        match self.take(Kind::Node, find_node) {
            Some(second) => Some((first, second)),
            None => Some((self.ui.node, first)),
        }
    }

    pub(super) fn nodes(&mut self) -> Vec<u32> {
        std::iter::from_fn(|| self.take(Kind::Node, find_nodes)).flatten().collect()
    }

    /// Takes the last argument of `command` as an address, which can also be a port or the name of
    /// a node.
    pub(super) fn address(&mut self, command: &str) -> Result<String, String> {
        let Some(text) = self.words.pop() else {
            return Err(format!("{command} needs an address, as in {command} 127.0.0.1:8081"));
        };

        let has_port = text.contains(':') || text.parse::<u16>().is_ok();
        let may_be_cluster_node = text.starts_with('n');
        if has_port || may_be_cluster_node || find_address(text, self.ui).is_some() {
            Ok(text.to_owned())
        } else {
            Err(format!("{text} has no port: write an address such as 127.0.0.1:8081"))
        }
    }

    /// Takes an argument that names a peer of the selected node, and returns the peer's id and
    /// name.
    pub(super) fn peer(&mut self) -> Result<(String, String), String> {
        let peer = self.take(Kind::Peer, |text, ui| {
            find_peer(text, ui).map(|peer| (peer.id.clone(), peer.name.clone()))
        });
        peer.ok_or_else(|| {
            "name a peer of the selected node: its name, address, or the start of its id".to_owned()
        })
    }

    /// Takes an argument that names a peer or an IP address banned by the selected node, and
    /// returns its id and name.
    pub(super) fn ban(&mut self) -> Result<(String, String), String> {
        let find = |text: &str, ui: &UiState| {
            let bans = &ui.selected_node()?.bans;
            let named = bans.iter().find(|ban| is_name(text, &ban.name) || ban.id == text);
            named
                .or_else(|| bans.iter().find(|ban| starts_id(text, &ban.id)))
                .map(|ban| (ban.id.clone(), ban.name.clone()))
        };
        self.take(Kind::Ban, find).ok_or_else(|| {
            "unban needs a banned peer or IP address, as the Peers view lists them".to_owned()
        })
    }

    pub(super) fn duration(&mut self, default: Option<Duration>) -> Option<Duration> {
        self.take(Kind::Duration, parse_duration).or(default)
    }

    /// Parses the arguments of a link fault, and returns the command that injects it. The nodes are
    /// taken before the change, because the start of an id can look like a value: `1234d`.
    pub(super) fn link(
        &mut self,
        change: fn(&mut Self) -> Result<LinkChange, &'static str>,
    ) -> Result<Followup, String> {
        let from = self.node();
        let to = self.take(Kind::Node, find_node);
        let change = change(self)?;
        Ok(Followup::Send(HostCommand::inject(
            Fault::link(from, to, change),
            self.duration(LINK_FAULT),
        )))
    }
}

/// Parses a duration above zero. Units can be typed in any case, so `M` is a minute.
pub(super) fn parse_duration(text: &str, _: &UiState) -> Option<Duration> {
    values::parse_duration(&text.to_lowercase()).filter(|duration| !duration.is_zero())
}

/// Parses a percentage into parts per million. The `%` sign is required, so that `1` does not lose
/// every packet.
pub(super) fn parse_share(text: &str, _: &UiState) -> Option<u32> {
    if !text.ends_with('%') {
        return None;
    }
    values::parse_share(text)
}

/// Parses a percentage above zero into parts per million.
pub(super) fn parse_percent(text: &str, ui: &UiState) -> Option<u32> {
    parse_share(text, ui).filter(|parts| *parts > 0)
}

/// Parses a data rate into bytes per second. `/s` is optional, and `50k` and `50kb` are short for
/// `50kB`.
pub(super) fn parse_rate(text: &str, _: &UiState) -> Option<u64> {
    let size = text.trim_suffix("/s");
    let has_unit = size.ends_with(char::is_alphabetic);
    if !has_unit {
        return None;
    }

    let rate = values::parse_size(size).or_else(|| {
        // Read `50k` and `50kb` as `50kB`.
        let without_b = size.trim_suffix('b');
        values::parse_size(&format!("{without_b}B"))
    })?;
    (rate > 0).then_some(rate)
}

/// Returns whether a text is a prefix of an id. Leading zeros are ignored, and at least four other
/// digits are required.
pub(super) fn starts_id(text: &str, id: &str) -> bool {
    let text = text.trim_start_matches('0');
    text.len() >= 4 && id.trim_start_matches('0').starts_with(text)
}

/// Returns whether a typed text matches a name, ignoring case. A node on this machine can be named
/// after its port, as in `:8081`, and the colon is then optional.
fn is_name(text: &str, name: &str) -> bool {
    name.eq_ignore_ascii_case(text) || name.strip_prefix(':') == Some(text)
}

/// Returns whether a typed text matches an address, or just its port if it is a loopback address.
fn is_address(text: &str, address: &str) -> bool {
    let is_port =
        |address: SocketAddr| address.ip().is_loopback() && is_name(text, &address_name(address));
    text == address || address.parse().is_ok_and(is_port)
}

/// Finds the node that a text names by name, by an address that no other node has, or by the start
/// of its id, in that order.
pub(super) fn find_node(text: &str, ui: &UiState) -> Option<u32> {
    let nodes = &ui.snapshot.nodes;
    let is_single = ui.viewpoint().is_single();

    let means_own_node = is_single && text == "you";
    if let Some(node) = nodes.iter().find(|node| means_own_node || is_name(text, &node.name)) {
        return Some(node.index);
    }

    // A single node matches only its full address, because a bare port means one of its peers.
    let matches_address =
        |address: &str| if is_single { address == text } else { is_address(text, address) };
    let addressed: Vec<_> = nodes.iter().filter(|node| matches_address(&node.address)).collect();
    // The match has to be unique, because nodes behind tunnels can all have the same address.
    if let [only] = addressed[..] {
        return Some(only.index);
    }

    nodes.iter().find(|node| starts_id(text, &node.id)).map(|node| node.index)
}

/// Resolves the name of a node, or of one of the selected node's present or former peers, to an
/// address that can be dialed. A cluster's node names are kept, because the cluster resolves them
/// itself.
pub(crate) fn find_address(text: &str, ui: &UiState) -> Option<String> {
    if let Some(node) = ui.snapshot.nodes.iter().find(|node| node.name.eq_ignore_ascii_case(text)) {
        return Some(
            if ui.viewpoint() == Viewpoint::Cluster { &node.name } else { node.address_or_name() }
                .to_owned(),
        );
    }
    let row = PeerRow::all(ui.selected_node()?)
        .into_iter()
        .find(|row| row.name().eq_ignore_ascii_case(text))?;
    row.address().map(str::to_owned)
}

/// Resolves a node, or a range of nodes as in a preset (`n3..n6`), to their indices.
fn find_nodes(text: &str, ui: &UiState) -> Option<Vec<u32>> {
    let range = parse_node_range(text, |name| find_node(name, ui)).ok()?;
    Some(
        ui.snapshot
            .nodes
            .iter()
            .map(|node| node.index)
            .filter(|index| range.contains(index))
            .collect(),
    )
}

/// Finds the connected peer of the selected node that a text names.
pub(super) fn find_peer<'a>(text: &str, ui: &'a UiState) -> Option<&'a Peer> {
    let peers: Vec<&Peer> = ui.selected_node()?.peers.iter().collect();
    find_among(text, &peers)
}

/// Finds the peer that a text names by name, address, port or id prefix. A port takes precedence,
/// because it is easy to generate a key whose id begins with its digits.
pub(super) fn find_among<'a>(text: &str, peers: &[&'a Peer]) -> Option<&'a Peer> {
    let name = port_name(text).unwrap_or_else(|| text.to_owned());
    let named = peers.iter().find(|peer| peer.name == name);
    let addressed = || peers.iter().find(|peer| is_address(text, &peer.address));
    named
        .or_else(addressed)
        .or_else(|| {
            peers.iter().find(|peer| is_name(text, &peer.name) || starts_id(text, &peer.id))
        })
        .copied()
}

/// Returns the display name of an unnamed node that listens on this port of this machine.
pub(super) fn port_name(port: &str) -> Option<String> {
    Some(address_name((Ipv4Addr::LOCALHOST, port.parse().ok()?).into()))
}
