//! Topologies: which nodes of a cluster are linked.
//!
//! Each kind is a function from a number of nodes, and for random ones a seed, to a list of links.
//! There are regular graphs, random graphs, Watts–Strogatz small worlds, Barabási–Albert scale-free
//! graphs, regions of the world with the latencies between them, and networks from files in the
//! [`formats`] CSV, GraphML and GML.

pub mod formats;
mod from_file;
mod layout;
mod neighbors;
mod random;
mod regions;

pub use from_file::NetworkFile;
pub use layout::Layout;
pub(crate) use neighbors::{Neighbors, add_links};
pub(crate) use regions::{KnownLatencies, REGIONS};
pub use regions::{Region, RegionLatency};

use crate::limits::{MAX_CONNECTIONS, MAX_SIMULATED_NODES};
use crate::values::Selection;
use crate::values::units::{Unit, duration, share};
use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// Which nodes are linked. All parameters are whole numbers, so that a seed gives the same links on
/// every machine.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum Topology {
    /// Each node is linked to the next.
    Line,
    /// The nodes form a circle.
    Ring,
    /// All nodes are linked to n0.
    Star,
    /// Each node is linked to all others, or to its nearest neighbors.
    ///
    /// The neighbors are those on a circle.
    Mesh {
        /// Links per node. Default: a full mesh.
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        degree: Option<u32>,
    },
    /// A tree with n0 as its root.
    Tree {
        /// The most children per node.
        #[serde(default = "number::<2>")]
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        arity: u32,
    },
    /// The nodes form rows and columns.
    ///
    /// Each node is linked to its neighbors in its row and its column.
    Grid {
        /// Nodes in a row. Default: as square as possible.
        #[schemars(range(min = 1, max = MAX_SIMULATED_NODES))]
        width: Option<u32>,
    },
    /// Nodes are linked at random.
    Random {
        /// The most links per node.
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        degree: u32,
    },
    /// A circle with random shortcuts (Watts and Strogatz).
    SmallWorld {
        /// Links per node before rewiring. Must be even.
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        degree: u32,
        /// Share of the links that are rewired to a random node.
        // A tenth: paths are short already, and neighbors are still linked to each other (Watts and
        // Strogatz, figure 2).
        #[serde(default = "number::<100_000>")]
        #[schemars(schema_with = "share")]
        rewire: u32,
    },
    /// Well-linked nodes attract more links (Barabási and Albert).
    ScaleFree {
        /// Links that each new node adds.
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        degree: u32,
    },
    /// Nodes are spread over the world.
    ///
    /// The built-in regions are us-east (Virginia), us-west (Oregon), south-america (São Paulo),
    /// europe (Frankfurt), africa (Cape Town), south-asia (Mumbai), south-east-asia (Singapore),
    /// east-asia (Tokyo) and australia (Sydney).
    Regions {
        /// The regions that the nodes are divided into.
        #[serde(rename = "region")]
        regions: Vec<Region>,
        /// The most links per node within its region.
        #[serde(default = "number::<4>")]
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        degree: u32,
        /// Number of links between each pair of regions.
        // The loss of one bridge does not separate two regions.
        #[serde(default = "number::<2>")]
        #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
        bridges: u32,
        /// Adds or replaces latencies between regions.
        ///
        /// A region of your own needs a latency to every other region, and to itself.
        #[serde(default)]
        latency: Vec<RegionLatency>,
    },
    /// Random links with a given degree distribution.
    Degrees {
        /// The degree distribution, as entries such as `{ degree = 2, share = "75%" }`.
        degrees: Vec<DegreeShare>,
    },
    /// Only the links that you list.
    ///
    /// You can omit `kind`. If the links leave the network in separate parts, the parts only find
    /// each other with `peer_exchange` or `kademlia`.
    #[schemars(extend("required" = ["edges"]))]
    Edges {
        /// Pairs of nodes such as ["n0", "n1"].
        #[schemars(schema_with = "edge_list")]
        edges: Vec<(u32, u32)>,
    },
    /// The links come from a network file.
    ///
    /// You can omit `kind`.
    #[schemars(extend("required" = ["file"]))]
    File {
        /// The path of a network file, relative to the preset.
        ///
        /// The file can be in UTF-8, or in UTF-16 with a byte-order mark, and its content
        /// determines the format. Column names ignore case, spaces and underscores. Nodes are
        /// numbered in file order, unless their names differ only by a number. Self-loops are
        /// ignored. Of several parallel links the fastest counts, but only GraphML and GML may give
        /// them different latencies. In GraphML, `bandwidthup` and `bandwidthdown` are in KiB/s, as
        /// in Shadow 1.
        #[schemars(with = "String")]
        file: NetworkFile,
        /// The network file's SHA-256, as shown in reports. You get a warning if it doesn't match.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        sha256: Option<String>,
        /// Latency per kilometer, which derives missing latencies from the nodes' coordinates.
        /// Light in a fiber takes 5us, but cables aren't straight, so choose more.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[schemars(schema_with = "duration", extend("maximum" = 0.001))]
        latency_per_km: Option<Duration>,
    },
}

/// A share of the nodes, and the number of links that each of them has.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DegreeShare {
    /// Number of links per node. Some nodes get fewer, because self-links and duplicate links are
    /// left out.
    #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
    pub degree: u32,
    /// Share of the nodes that have this number of links.
    #[schemars(schema_with = "share")]
    pub share: u32,
}

fn edge_list(_: &mut SchemaGenerator) -> Schema {
    let pair = json_schema!({
        "type": "array",
        "minItems": 2,
        "maxItems": 2,
        "items": Unit::Node.schema(),
    });
    json_schema!({ "type": "array", "items": pair })
}

/// Returns the constant `N`, for use as a serde default.
fn number<const N: u32>() -> u32 {
    N
}

impl Topology {
    /// Generates the links of `count` nodes, as sorted pairs of indices with the smaller index
    /// first and no duplicates.
    ///
    /// The same seed gives the same links. Every kind except [`Topology::Edges`] and
    /// [`Topology::File`] gives a connected graph. Parameters that are too large for `count` are
    /// reduced.
    pub(crate) fn edges(&self, count: u32, seed: u64) -> Vec<(u32, u32)> {
        let edges = match self {
            Self::Line => tree(count, 1),
            Self::Ring => circle(count, 2),
            Self::Star => tree(count, count.max(1)),
            Self::Mesh { degree: None } => full(count),
            Self::Mesh { degree: Some(degree) } => circle(count, *degree),
            Self::Tree { arity } => tree(count, *arity),
            Self::Grid { width } => grid(count, *width),
            Self::Random { degree } => random::random_cycles(
                &(0..count).collect::<Vec<_>>(),
                *degree,
                &mut random::generator(seed),
            ),
            Self::SmallWorld { degree, rewire } => {
                random::small_world(count, *degree, *rewire, seed)
            }
            Self::ScaleFree { degree } => random::scale_free(count, *degree, seed),
            Self::Degrees { degrees } => random::with_degrees(count, degrees, seed),
            Self::Regions { regions, degree, bridges, .. } => {
                regions::regions(regions, *degree, *bridges, count, seed)
            }
            Self::Edges { edges } => edges.clone(),
            Self::File { file, .. } => return file.edges(),
        };
        normalize(edges, count)
    }

    pub(crate) fn regions(&self) -> &[Region] {
        match self {
            Self::Regions { regions, .. } => regions,
            Self::File { file, .. } => file.regions(),
            _ => &[],
        }
    }

    /// Returns the index of a node's region in the list of regions, if it has one.
    pub(crate) fn region_index(&self, node: u32) -> Option<usize> {
        match self.file() {
            Some(file) => file.region_index(node),
            None => self.regions().iter().position(|region| region.nodes.contains(node)),
        }
    }

    /// Returns the file that describes the network, if there is one.
    pub fn file(&self) -> Option<&NetworkFile> {
        if let Self::File { file, .. } = self { Some(file) } else { None }
    }

    pub(crate) fn region(&self, node: u32) -> Option<&Region> {
        self.region_index(node).map(|index| &self.regions()[index])
    }

    /// Returns the one-way latency between two nodes. It follows from their distance if the preset
    /// asks for that, or else from their regions.
    pub(crate) fn latency(&self, from: u32, to: u32) -> Option<Duration> {
        if let Self::File { file, latency_per_km: Some(per_km), .. } = self
            && let Some(distance) = file.distance(from, to)
        {
            return Some(per_km.saturating_mul(distance));
        }
        let own = if let Self::Regions { latency, .. } = self { &latency[..] } else { &[] };
        regions::latency(own, &self.region(from)?.name, &self.region(to)?.name)
    }

    /// Returns the longest delay (latency plus jitter) of any link in a network file, or zero for
    /// other topologies.
    pub(crate) fn longest_delay(&self) -> Duration {
        let Self::File { file, latency_per_km, .. } = self else { return Duration::ZERO };
        let from_distance = latency_per_km.and_then(|per_km| {
            let distances =
                file.edges().into_iter().filter_map(|(from, to)| file.distance(from, to));
            Some(per_km.saturating_mul(distances.max()?))
        });
        file.longest_delay().max(from_distance.unwrap_or_default())
    }

    /// Returns an upper bound on the number of links, which is checked before they are created.
    pub(super) fn max_links(&self, count: u32) -> u64 {
        let count = u64::from(count);
        match self {
            Self::Line | Self::Ring | Self::Star | Self::Tree { .. } => count,
            Self::Mesh { degree: None } => count * count / 2,
            Self::Grid { .. } => count * 2,
            Self::Mesh { degree: Some(degree) }
            | Self::Random { degree }
            | Self::ScaleFree { degree } => count * u64::from(*degree),
            // The bound allows for half the degree per node, plus one link to reconnect each
            // component.
            Self::SmallWorld { degree, .. } => count * u64::from(*degree).max(2),
            // The bound allows for the links of each node, plus one to connect each component.
            Self::Degrees { degrees } => {
                count * u64::from(degrees.iter().map(|entry| entry.degree).max().unwrap_or(0))
                    + count
            }
            Self::Regions { regions, degree, bridges, .. } => {
                count * u64::from(*degree) + (regions.len() as u64).pow(2) / 2 * u64::from(*bridges)
            }
            Self::Edges { edges } => edges.len() as u64,
            // A file has its own limit.
            Self::File { .. } => 0,
        }
    }
}

/// Sorts the links, smaller index first, and removes duplicates, loops and links to missing nodes.
fn normalize(mut edges: Vec<(u32, u32)>, count: u32) -> Vec<(u32, u32)> {
    for edge in &mut edges {
        *edge = (edge.0.min(edge.1), edge.0.max(edge.1));
    }
    edges.retain(|(a, b)| a != b && *b < count);
    edges.sort_unstable();
    edges.dedup();
    edges
}

/// Returns the lowest-numbered node of each connected component of a graph, in order.
pub(crate) fn components(edges: &[(u32, u32)], count: u32) -> Vec<u32> {
    (0..)
        .zip(lowest_reachable(edges, count))
        .filter(|(node, lowest)| node == lowest)
        .map(|(node, _)| node)
        .collect()
}

/// Returns, for each node of a graph, the lowest-numbered node of its connected component.
pub(crate) fn lowest_reachable(edges: &[(u32, u32)], count: u32) -> Vec<u32> {
    // This is union-find with path halving, in which the lower of two roots becomes the parent.
    let mut parent: Vec<u32> = (0..count).collect();
    fn root(parent: &mut [u32], mut node: u32) -> u32 {
        while parent[node as usize] != node {
            parent[node as usize] = parent[parent[node as usize] as usize];
            node = parent[node as usize];
        }
        node
    }
    for (a, b) in edges.iter().copied().filter(|(a, b)| *a < count && *b < count) {
        let (a, b) = (root(&mut parent, a), root(&mut parent, b));
        parent[a.max(b) as usize] = a.min(b);
    }
    (0..count).map(|node| root(&mut parent, node)).collect()
}

pub(crate) fn full(count: u32) -> Vec<(u32, u32)> {
    (0..count).flat_map(|a| (a + 1..count).map(move |b| (a, b))).collect()
}

/// Links each node to the nearest `degree / 2` on either side of a circle, and if the degree is odd
/// to the opposite node. With an odd number of nodes, one node gets an additional link.
pub(crate) fn circle(count: u32, degree: u32) -> Vec<(u32, u32)> {
    let degree = degree.clamp(2, count.saturating_sub(1).max(2));
    let mut edges = Vec::new();
    for node in 0..count {
        edges.extend((1..=degree / 2).map(|step| (node, (node + step) % count)));
    }
    if degree % 2 == 1 {
        let across = count / 2;
        edges.extend((0..count.div_ceil(2)).map(|node| (node, (node + across) % count)));
    }
    edges
}

pub(crate) fn tree(count: u32, arity: u32) -> Vec<(u32, u32)> {
    let arity = arity.max(1);
    (1..count).map(|node| ((node - 1) / arity, node)).collect()
}

/// Returns the links of a grid with rows of `width` nodes, of which the last may be shorter.
pub(crate) fn grid(count: u32, width: Option<u32>) -> Vec<(u32, u32)> {
    let width = grid_width(count, width);
    let mut edges = Vec::new();
    for node in 0..count {
        if node % width > 0 {
            edges.push((node - 1, node));
        }
        if node >= width {
            edges.push((node - width, node));
        }
    }
    edges
}

/// Returns the number of nodes in a row of a grid, which by default is as square as possible.
fn grid_width(count: u32, width: Option<u32>) -> u32 {
    width.unwrap_or(count.isqrt() + u32::from(count.isqrt().pow(2) < count)).max(1)
}

/// The `topology` table of a preset file.
#[derive(Deserialize, JsonSchema)]
pub(crate) struct TopologyTable {
    #[serde(flatten)]
    pub topology: Topology,
    /// Additional links, on any topology.
    #[serde(default, rename = "link")]
    pub links: Vec<AdditionalLinks>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AdditionalLinks {
    /// Nodes on one side of the links.
    pub from: Selection,
    /// Nodes on the other side of the links.
    pub to: Selection,
    /// Links each node in `from` to this many random ones in `to`. Default: all of them.
    #[serde(default)]
    #[schemars(range(min = 1, max = MAX_CONNECTIONS))]
    pub degree: Option<u32>,
}

impl AdditionalLinks {
    /// Returns an upper bound on the number of additional links, which is checked before they are
    /// created.
    pub(crate) fn max_links(&self, count: u32) -> u64 {
        let (from, to) = (u64::from(self.from.size(count)), u64::from(self.to.size(count)));
        from * self.degree.map_or(to, |degree| to.min(degree.into()))
    }
}

#[cfg(test)]
mod tests;
