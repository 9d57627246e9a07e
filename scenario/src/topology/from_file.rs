//! A topology that is read from a file: CSV, GraphML or GML.

use super::Region;
use super::formats::{self, Conditions, FileLink, Network, NetworkFileError, Remarks};
use crate::values::{LinkChange, Selection};
use rumormill_node::chain::Hash256;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// A network file that defines a topology, with its parsed content. It's serialized as its path,
/// which is absolute once the file has been read, so that a copy of the preset finds it from
/// anywhere.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct NetworkFile {
    path: String,
    hash: Hash256,
    content: Arc<Content>,
}

/// The network that was parsed from a file, with lookup tables derived from it.
#[derive(Debug, Default)]
struct Content {
    network: Network,
    remarks: Remarks,
    regions: Vec<Region>,
    /// The index of each node's region, if it has one.
    region_of: Vec<Option<usize>>,
    /// The index of each node by its name. Names such as `n3` are left out, because presets use
    /// them to select a node by its number.
    names: HashMap<String, u32>,
    /// The total hash power of all nodes, or zero if the file gives none.
    hash_power: f64,
    /// The longest delay of any link: its latency plus its jitter.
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

/// Compares network files by path alone, since the path determines the rest.
impl PartialEq for NetworkFile {
    fn eq(&self, other: &Self) -> bool {
        self.path == other.path
    }
}

impl Eq for NetworkFile {}

impl Content {
    fn new(network: Network, remarks: Remarks) -> Self {
        let mut members: BTreeMap<&str, Vec<u32>> = BTreeMap::new();
        for (index, node) in (0..).zip(&network.nodes) {
            if let Some(region) = &node.region {
                members.entry(region).or_default().push(index);
            }
        }
        let mut region_of = vec![None; network.nodes.len()];
        for (position, nodes) in members.values().enumerate() {
            for node in nodes {
                region_of[*node as usize] = Some(position);
            }
        }
        let regions = members.into_iter().map(|(name, nodes)| Region {
            name: name.to_owned(),
            nodes: Selection::of_nodes(nodes),
        });
        let names =
            (0..).zip(&network.nodes).filter(|(_, node)| node.name.parse::<Selection>().is_err());
        let both = |link: &FileLink| [link.there, link.back];
        let delay = |conditions: Conditions| {
            conditions.latency.unwrap_or_default() + conditions.jitter.unwrap_or_default()
        };
        Self {
            regions: regions.collect(),
            region_of,
            names: names.map(|(index, node)| (node.name.clone(), index)).collect(),
            hash_power: network.nodes.iter().filter_map(|node| node.hash_power).sum(),
            longest_delay: network.links.iter().flat_map(both).map(delay).max().unwrap_or_default(),
            network,
            remarks,
        }
    }
}

impl NetworkFile {
    /// Reads the network file that a preset names. `path` is relative to the directory of the
    /// `preset` file, and `pin` is the `sha256` that it gives.
    pub fn read(preset: &str, path: &str, pin: Option<&str>) -> Result<Self, String> {
        // The warning about a directory named `~` is ignored. This file is only ever read, so no
        // release has put it into such a directory by mistake.
        let (path, _) = crate::values::resolve_path(
            Path::new(preset).parent().unwrap_or(Path::new("")),
            Path::new(path),
        );
        let (network, remarks, hash) =
            Network::read_with_remarks(&path, pin).map_err(|error| error.to_string())?;
        let absolute = std::path::absolute(&path).unwrap_or(path);
        Ok(Self {
            path: absolute.to_string_lossy().into_owned(),
            hash,
            content: Arc::new(Content::new(network, remarks)),
        })
    }

    pub fn path(&self) -> &Path {
        Path::new(&self.path)
    }

    /// Returns the SHA-256 hash of the network file.
    pub fn hash(&self) -> Hash256 {
        self.hash
    }

    /// Returns a copy whose path is only the file name, so that presets can be compared with those
    /// of other machines.
    pub fn without_directory(&self) -> Self {
        let name = self.path().file_name().unwrap_or_default();
        Self { path: name.to_string_lossy().into_owned(), ..self.clone() }
    }

    pub(crate) fn network(&self) -> &Network {
        &self.content.network
    }

    pub(crate) fn warnings(&self) -> &[(String, &'static str)] {
        &self.content.remarks.warnings
    }

    /// Returns a sentence for each numeric column of the file: what it was read as, in which unit,
    /// and its range.
    pub fn columns(&self) -> Vec<String> {
        self.content.remarks.columns().collect()
    }

    /// Returns the great-circle distance between two nodes, if both have coordinates. It is in
    /// whole kilometers, because the last digits of a sine differ between systems.
    pub(crate) fn distance(&self, from: u32, to: u32) -> Option<u32> {
        const EARTH_RADIUS: f64 = 6_371.0;
        let (north, east) = self.node(from)?.place?;
        let (other_north, other_east) = self.node(to)?.place?;

        let haversine = |degrees: f64| (degrees.to_radians() / 2.0).sin().powi(2);
        let across = north.to_radians().cos()
            * other_north.to_radians().cos()
            * haversine(other_east - east);
        let half_angle = (haversine(other_north - north) + across).sqrt().min(1.0).asin();
        Some((2.0 * EARTH_RADIUS * half_angle).round() as u32)
    }

    /// Returns the number of nodes in the network file.
    pub fn count(&self) -> u32 {
        self.content.network.nodes.len() as u32
    }

    pub(crate) fn edges(&self) -> Vec<(u32, u32)> {
        self.content.network.links.iter().map(|link| link.ends).collect()
    }

    /// Returns the conditions that the file gives for the link from one node to another.
    pub(crate) fn change(&self, from: u32, to: u32) -> LinkChange {
        let Conditions { latency, jitter, loss, bandwidth } =
            self.content.network.conditions(from, to).unwrap_or_default();
        LinkChange { latency, jitter, loss, bandwidth, ..LinkChange::default() }
    }

    /// Returns where the file gives the link from one node to another, as in `pings.csv:3`, or
    /// `None` if it doesn't link them.
    pub(crate) fn place_of_link(&self, from: u32, to: u32) -> Option<String> {
        let Content { network, remarks, .. } = &*self.content;
        let [there, back] = remarks.link_lines[network.find_link(from, to)?];
        let line = if from < to { there } else { back };
        Some(format!("{}:{line}", self.without_directory().path))
    }

    /// Returns why the file probably doesn't mean the network that was read from it.
    pub(crate) fn misreading(&self) -> Option<&NetworkFileError> {
        self.content.remarks.misreading.as_ref()
    }

    pub(crate) fn regions(&self) -> &[Region] {
        &self.content.regions
    }

    pub(crate) fn region_index(&self, node: u32) -> Option<usize> {
        self.content.region_of.get(node as usize).copied().flatten()
    }

    /// Returns the index of the node with this name.
    pub fn find(&self, name: &str) -> Option<u32> {
        self.content.names.get(name).copied()
    }

    /// Returns the attributes that the file gives for a node.
    pub fn node(&self, node: u32) -> Option<&formats::FileNode> {
        self.content.network.nodes.get(node as usize)
    }

    /// Returns a node's share of the total hash power, or `None` if the file gives no hash power.
    pub(crate) fn hash_power(&self, node: u32) -> Option<f64> {
        let own = self.node(node)?.hash_power.unwrap_or_default();
        (self.content.hash_power > 0.0).then(|| own / self.content.hash_power)
    }

    pub(crate) fn longest_delay(&self) -> Duration {
        self.content.longest_delay
    }

    /// Returns a node's name for the dashboard. Presets select nodes by number, so a name such as
    /// `n3` or `3` is prefixed with the node's real index if the two numbers differ.
    pub(crate) fn name(&self, node: u32) -> Option<String> {
        let name = &self.node(node)?.name;
        Some(match name.trim_prefix('n').parse::<u32>() {
            Ok(number) if number == node => format!("n{node}"),
            Ok(_) => format!("n{node}:{name}"),
            Err(_) => name.clone(),
        })
    }
}
