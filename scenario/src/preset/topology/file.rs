//! A topology that is read from a file: CSV, GraphML or GML.

use super::{Region, components};
use crate::network_file::{self, Conditions, Link, Network};
use crate::preset::document::Node;
use crate::preset::link_table::LinkTable;
use crate::preset::read::{Reader, key_span};
use crate::preset::values::UNLIMITED;
use crate::timeline::LinkChange;
use crate::toml_errors::Diagnostic;
use crate::{Preset, Selection};
use rumormill_node::chain::Hash256;
use rumormill_node::link::{LinkConditions, MILLION};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The file of a topology. Presets contain its path, which is absolute in one that was read: a copy of the preset finds it from
/// everywhere.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct NetworkFile {
    path: String,
    hash: Hash256,
    content: Arc<Content>,
}

/// What follows from the network in the file.
#[derive(Debug, Default)]
struct Content {
    network: Network,
    regions: Vec<Region>,
    /// The position of each node's region.
    region_of: Vec<Option<usize>>,
    /// The nodes by their names, without names such as `n3`, which select by number.
    names: HashMap<String, u32>,
    /// Of all nodes; zero if the file says nothing of it.
    hash_power: f64,
    /// The highest latency and jitter of all links together.
    longest_delay: Duration,
}

impl From<String> for NetworkFile {
    fn from(path: String) -> Self {
        Self { path, ..Self::default() }
    }
}

impl From<NetworkFile> for String {
    fn from(file: NetworkFile) -> Self {
        file.path
    }
}

/// The path determines the rest.
impl PartialEq for NetworkFile {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path
    }
}

impl Eq for NetworkFile {}

impl Content {
    fn new(network: Network) -> Self {
        let mut members: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for (index, node) in (0..).zip(&network.nodes) {
            if let Some(region) = &node.region {
                members.entry(region).or_default().push(index);
            }
        }
        let mut region_of = vec![None; network.nodes.len()];
        for (position, nodes) in members.values().enumerate() {
            nodes.iter().for_each(|node| region_of[*node as usize] = Some(position));
        }
        let regions =
            members.into_iter().map(|(name, nodes)| Region { name: name.to_owned(), nodes: Selection::of_nodes(nodes) });
        let names = (0..).zip(&network.nodes).filter(|(_, node)| node.name.parse::<Selection>().is_err());
        let both = |link: &Link| [link.there, link.back];
        let delay = |conditions: Conditions| conditions.latency.unwrap_or_default() + conditions.jitter.unwrap_or_default();
        Self {
            regions: regions.collect(),
            region_of,
            names: names.map(|(index, node)| (node.name.clone(), index)).collect(),
            hash_power: network.nodes.iter().filter_map(|node| node.hash_power).sum(),
            longest_delay: network.links.iter().flat_map(both).map(delay).max().unwrap_or_default(),
            network,
        }
    }
}

impl NetworkFile {
    /// Reads the file of a preset, whose path is relative to the file of the preset.
    pub fn read(preset: &str, path: &str) -> Result<Self, String> {
        let path = Path::new(preset).parent().unwrap_or(Path::new("")).join(path);
        let (network, hash) = Network::read(&path).map_err(|error| error.to_string())?;
        let absolute = std::path::absolute(&path).unwrap_or(path);
        Ok(Self { path: absolute.to_string_lossy().into_owned(), hash, content: Arc::new(Content::new(network)) })
    }

    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    /// SHA-256 of the file.
    pub fn hash(&self) -> Hash256 {
        self.hash
    }

    /// The same file without its directory, for presets that are compared with those of other machines.
    pub fn without_directory(&self) -> Self {
        let name = self.path().file_name().unwrap_or_default();
        Self { path: name.to_string_lossy().into_owned(), ..self.clone() }
    }

    /// Number of nodes.
    pub fn count(&self) -> u32 {
        self.content.network.nodes.len() as u32
    }

    pub fn edges(&self) -> Vec<(u32, u32)> {
        self.content.network.links.iter().map(|link| link.ends).collect()
    }

    /// The conditions of a link, with those that the file has for it.
    pub fn apply(&self, conditions: LinkConditions, from: u32, to: u32) -> LinkConditions {
        let Conditions { latency, jitter, loss, bandwidth } = self.content.network.conditions(from, to).unwrap_or_default();
        LinkChange { latency, jitter, loss, bandwidth, ..LinkChange::default() }.apply(conditions)
    }

    pub fn regions(&self) -> &[Region] {
        &self.content.regions
    }

    pub fn region_index(&self, node: u32) -> Option<usize> {
        self.content.region_of.get(node as usize).copied().flatten()
    }

    /// The node with a name.
    pub fn find(&self, name: &str) -> Option<u32> {
        self.content.names.get(name).copied()
    }

    /// What the file says of a node.
    pub fn node(&self, node: u32) -> Option<&network_file::Node> {
        self.content.network.nodes.get(node as usize)
    }

    /// A node's share of the hash power of all; `None` if the file has no hash power.
    pub fn hash_power(&self, node: u32) -> Option<f64> {
        let own = self.node(node)?.hash_power.unwrap_or_default();
        (self.content.hash_power > 0.0).then(|| own / self.content.hash_power)
    }

    pub fn longest_delay(&self) -> Duration {
        self.content.longest_delay
    }

    /// The name of a node on the dashboard. Presets select nodes by number, so a name such as `n3` or `3` of another node than the
    /// third gets its number in front.
    pub fn name(&self, node: u32) -> Option<String> {
        let name = &self.node(node)?.name;
        Some(match name.strip_prefix('n').unwrap_or(name).parse::<u32>() {
            Ok(number) if number == node => format!("n{node}"),
            Ok(_) => format!("n{node}:{name}"),
            Err(_) => name.clone(),
        })
    }
}

impl Preset {
    /// The name of a node on the dashboard.
    pub fn node_name(&self, node: u32) -> String {
        self.topology.file().and_then(|file| file.name(node)).unwrap_or_else(|| format!("n{node}"))
    }

    /// The nodes and links of this preset, with the conditions that they have while no fault is active.
    pub fn to_network(&self) -> Network {
        let table = LinkTable::new(self);
        let conditions = |from, to| {
            let LinkConditions { latency, jitter, loss, bandwidth, cut, .. } = table.conditions(from, to);
            let loss = if cut { MILLION } else { loss };
            Conditions {
                latency: Some(latency),
                jitter: Some(jitter).filter(|jitter| !jitter.is_zero()),
                loss: Some(loss).filter(|loss| *loss > 0),
                bandwidth,
            }
        };
        // With groups, a name in the file can be that of another node.
        let file = self.topology.file().filter(|file| file.count() == self.nodes.count);
        let name = |index| Some(file?.node(index)?.name.clone());
        let node = |index| network_file::Node {
            name: name(index).unwrap_or_else(|| self.node_name(index)),
            region: self.topology.region(index).map(|region| region.name.clone()),
            hash_power: self.hash_rate(index).map(|rate| rate as f64),
            upload: self.settings(index).bandwidth.or(self.relay.bandwidth).filter(|rate| *rate != UNLIMITED),
            download: self.settings(index).download.filter(|rate| *rate != UNLIMITED),
        };
        let links = self.edges().into_iter().map(|(a, b)| Link { ends: (a, b), there: conditions(a, b), back: conditions(b, a) });
        Network { nodes: (0..self.nodes.count).map(node).collect(), links: links.collect(), unused: Vec::new() }
    }
}

/// Two names that differ only in how an accent is stored: within its letter, or as a character of its own, as some systems do.
fn look_alikes<'n>(names: impl Iterator<Item = &'n str> + Clone) -> Option<[&'n str; 2]> {
    let is_accent = |c: char| ('\u{300}'..='\u{36f}').contains(&c);
    if !names.clone().any(|name| name.contains(is_accent)) {
        return None;
    }
    let mut seen = HashMap::new();
    names.into_iter().find_map(|name| {
        let mut shape = String::new();
        for c in name.chars() {
            if is_accent(c) {
                shape.pop();
            }
            shape.push(if c.is_ascii() { c } else { char::REPLACEMENT_CHARACTER });
        }
        seen.insert(shape, name).filter(|other| *other != name).map(|other| [other, name])
    })
}

impl Reader<'_, '_> {
    /// Warns of what a file contains without an effect.
    pub fn check_network_file(&self, file: &NetworkFile, seek_peers: bool, table: &Node<'_>) {
        let warn = |what: String, label: &str| {
            self.report.add(Diagnostic::new(key_span(table, "file"), what).label(label).warning());
        };
        let unused = &file.content.network.unused;
        if !unused.is_empty() {
            warn(
                format!("the file has values that are not used: {}", unused.join(", ")),
                "docs/network-files.md lists the names",
            );
        }
        if let Some([first, other]) = look_alikes(file.content.network.nodes.iter().map(|node| &*node.name)) {
            warn(
                format!("{first} and {other} are two nodes, whose names look the same"),
                "the accents have two Unicode forms: write them in the same way",
            );
        }
        if let Some(node) = components(&file.edges(), file.count()).get(1).filter(|_| !seek_peers) {
            let [first, other] = [0, *node].map(|node| file.name(node).unwrap_or_default());
            warn(format!("no path leads from {first} to {other}"), "add links, or set peer_exchange in [nodes]");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::PresetError;
    use crate::report::preset_hash;
    use crate::timeline::EngineKind;

    /// Reads a preset with a network file that has this text, and with more lines.
    fn read(network: &str, more: &str) -> Result<Preset, PresetError> {
        let directory = tempfile::tempdir().unwrap();
        std::fs::write(directory.path().join("network.csv"), network).unwrap();
        let preset = directory.path().join("mine.toml");
        let start = "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \"simulation\"\ntopology = { file = \"network.csv\" }\n";
        std::fs::write(&preset, format!("{start}{more}")).unwrap();
        Preset::find(&preset.to_string_lossy())
    }

    #[test]
    fn mistakes_in_the_file_are_reported_once() {
        for (network, more, expected) in [
            ("source,target,delay\na,b,x", "[nodes]", "network.csv:2:5: \"x\" is not a number: write a time such as 20 or 20ms"),
            ("source,target\na,b", "nodes = { count = 3 }", "the file of the topology has 2 nodes: remove `count`"),
            ("source,target\na,b", "nodes = { starts = \"c\" }", "\"c\" names no nodes"),
            ("source,target\na,b", "seed = 2", "invalid TOML"),
        ] {
            let error = read(network, more).unwrap_err().to_string();
            assert!(error.contains("has a mistake:") && error.contains(expected), "{error}");
        }
        let missing = Preset::parse("x", "title = \"T\"\nabout = \"A\"\nseed = 1\ntopology = { file = \"none.csv\" }\n[nodes]\n");
        assert!(missing.unwrap_err().to_string().contains("none.csv: cannot read the network"));
    }

    #[test]
    fn nodes_have_what_the_file_says() {
        let network = "id,name,region,hash_power,upload,download,color\n1,ana,europe,30,8,80\n2,bob,us-east,10,,\n3,eve,us-east,,,\n\
                       source,target,latency,weight,bandwidth\n1,2,,1,800\n2,3,7,,800";
        let mining = "mining = { nodes = \"all\", block_time = \"1s\", tries_per_second = 100 }\nbandwidth = \"5 MB/s\"\n";
        let mut preset = read(network, &format!("[nodes]\n{mining}[links]\nlatency = \"20ms\"\nloss = \"1%\"\n")).unwrap();
        assert_eq!([0, 1, 2].map(|node| preset.hash_rate(node)), [Some(225), Some(75), None]);
        assert_eq!([0, 1].map(|node| preset.settings(node).bandwidth), [Some(1_000_000), Some(5_000_000)]);
        // The latency of the first link is that between the regions.
        let expected = LinkConditions {
            latency: Duration::from_micros(47_500),
            loss: 10_000,
            bandwidth: Some(100_000_000),
            ..LinkConditions::default()
        };
        assert_eq!((preset.link(0, 1), preset.settings(0).download), (expected, Some(10_000_000)));
        assert_eq!(preset.link(2, 1).latency, Duration::from_millis(7));
        assert_eq!(preset.longest_round_trip(), Duration::from_millis(40));
        assert_eq!(preset.warnings.len(), 0, "{:?}", preset.warnings);
        // Only in a simulation, all peers together have the bandwidth of a download.
        let towards_ana = |preset: &Preset| preset.link(1, 0).bandwidth;
        assert_eq!(towards_ana(&preset), Some(100_000_000));
        preset.engine = EngineKind::Sockets;
        assert_eq!(towards_ana(&preset), Some(10_000_000));
    }

    #[test]
    fn names_that_look_like_numbers_are_those_of_the_right_nodes() {
        let names = |network| {
            let preset = read(network, "[nodes]").unwrap();
            (0..preset.nodes.count).map(|node| preset.node_name(node)).collect::<Vec<_>>()
        };
        assert_eq!(names("source,target\n0,1\n1,2"), ["n0", "n1", "n2"]);
        assert_eq!(names("source,target\nn1,n2"), ["n0:n1", "n1:n2"]);
    }

    #[test]
    fn parts_and_unused_values_are_warnings() {
        let preset = read("source,target,latancy\na,b,5\nc,d,5", "[nodes]").unwrap();
        let warnings = preset.warnings.join("\n");
        assert!(warnings.contains("not used: latancy") && warnings.contains("no path leads from a to c"), "{warnings}");
    }

    #[test]
    fn hash_of_a_preset_depends_on_the_network_and_not_on_its_directory() {
        let hash = |network| preset_hash(&read(network, "[nodes]").unwrap());
        assert_eq!(hash("source,target,ms\na,b,5"), hash("source,target,ms\na,b,5"));
        assert_ne!(hash("source,target,ms\na,b,5"), hash("source,target,ms\na,b,6"));
    }

    #[test]
    fn names_in_two_unicode_forms_are_a_warning() {
        let warnings =
            |other: &str| read(&format!("source,target\ncaf\u{e9},b\nb,{other}"), "[nodes]").unwrap().warnings.join("\n");
        assert!(warnings("cafe\u{301}").contains("two Unicode forms"), "{}", warnings("cafe\u{301}"));
        assert_eq!(warnings("cafe") + &warnings("c\u{301}afe"), "");
    }

    #[test]
    fn changed_network_is_a_warning() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("network.csv");
        let warnings = |network: &str, hash: &str| {
            std::fs::write(&path, network).unwrap();
            let start = "title = \"T\"\nabout = \"A\"\nseed = 1\nengine = \"simulation\"\n[nodes]\n[topology]\n";
            let preset = Preset::parse("mine", &format!("{start}file = {:?}\n{hash}", path.to_string_lossy())).unwrap();
            let saved = preset.to_toml().lines().find(|line| line.contains("sha256")).unwrap().to_owned();
            (preset.warnings.join("\n"), saved)
        };
        let (_, saved) = warnings("source,target\na,b", "");
        let hash = format!("sha256 = {}", saved.split("sha256 = ").nth(1).unwrap().trim_end_matches([' ', '}']));
        assert_eq!(warnings("source,target\na,b", &hash).0, "");
        assert!(warnings("source,target\na,b\n", &hash).0.contains("has changed since"));
    }

    #[test]
    fn rounded_hash_power_is_a_warning() {
        let warnings = |tries: u32| {
            let mining = format!("[nodes]\nmining = {{ nodes = \"all\", block_time = \"1s\", tries_per_second = {tries} }}\n");
            read("id,name,hash_power\n1,ana,999\n2,bob,1\nsource,target\n1,2", &mining).unwrap().warnings.join("\n")
        };
        assert!(warnings(50).contains("bob should make 0.10 tries per second, and makes 1"), "{}", warnings(50));
        assert!(warnings(50).contains("set tries_per_second = 5000"), "{}", warnings(50));
        assert_eq!(warnings(5_000), "");
    }
}
