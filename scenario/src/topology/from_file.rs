//! A topology that is read from a file: CSV, GraphML or GML.

use super::Region;
use super::formats::{self, Conditions, Link, Network, Remarks};
use crate::values::{LinkChange, Selection};
use rumormill_node::chain::Hash256;
use rumormill_node::link::LinkConditions;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// The file of a topology. Presets contain its path, which is absolute in one that was read: a copy
/// of the preset finds it from everywhere.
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
    remarks: Remarks,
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
    fn new(network: Network, remarks: Remarks) -> Self {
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
        let regions = members.into_iter().map(|(name, nodes)| Region {
            name: name.to_owned(),
            nodes: Selection::of_nodes(nodes),
        });
        let names =
            (0..).zip(&network.nodes).filter(|(_, node)| node.name.parse::<Selection>().is_err());
        let both = |link: &Link| [link.there, link.back];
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
    /// Reads the file of a preset, whose path is relative to the file of the preset.
    pub fn read(preset: &str, path: &str) -> Result<Self, String> {
        // The file is only read, so no release has put it into a directory named `~` by mistake.
        let (path, _) = crate::values::resolve_path(
            Path::new(preset).parent().unwrap_or(Path::new("")),
            Path::new(path),
        );
        let (network, remarks, hash) =
            Network::read_with_remarks(&path).map_err(|error| error.to_string())?;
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

    /// SHA-256 of the file.
    pub fn hash(&self) -> Hash256 {
        self.hash
    }

    /// The same file without its directory, for presets that are compared with those of other
    /// machines.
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

    /// A sentence for each column with numbers: what it became, in which unit, and its range.
    pub fn columns(&self) -> Vec<String> {
        self.content.remarks.columns().collect()
    }

    /// The distance of two nodes with coordinates along the surface of the earth. It is in whole
    /// kilometers, because the last digits of a sine differ between systems.
    pub(crate) fn distance(&self, from: u32, to: u32) -> Option<u32> {
        const EARTH_RADIUS: f64 = 6_371.0;
        let ((north, east), (other_north, other_east)) =
            (self.node(from)?.place?, self.node(to)?.place?);
        let haversine = |degrees: f64| (degrees.to_radians() / 2.0).sin().powi(2);
        let across = north.to_radians().cos()
            * other_north.to_radians().cos()
            * haversine(other_east - east);
        Some(
            (2.0 * EARTH_RADIUS * (haversine(other_north - north) + across).sqrt().min(1.0).asin())
                .round() as u32,
        )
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
        let Conditions { latency, jitter, loss, bandwidth } =
            self.content.network.conditions(from, to).unwrap_or_default();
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
    pub fn node(&self, node: u32) -> Option<&formats::Node> {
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

    /// The name of a node on the dashboard. Presets select nodes by number, so a name such as `n3`
    /// or `3` of another node than the third gets its number in front.
    pub fn name(&self, node: u32) -> Option<String> {
        let name = &self.node(node)?.name;
        Some(match name.strip_prefix('n').unwrap_or(name).parse::<u32>() {
            Ok(number) if number == node => format!("n{node}"),
            Ok(_) => format!("n{node}:{name}"),
            Err(_) => name.clone(),
        })
    }
}
