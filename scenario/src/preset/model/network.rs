//! The network of a preset: the names of its nodes, their layout, and its links as a network file
//! has them.

use super::Preset;
use super::link_rules::LinkRules;
use crate::topology::Layout;
use crate::topology::formats::{self, Conditions, FileLink, Network};
use crate::values::units::UNLIMITED;
use rumormill_node::link::{LinkConditions, MILLION};

impl Preset {
    /// The name of a node on the dashboard.
    pub fn node_name(&self, node: u32) -> String {
        let in_group = self
            .group(node)
            .and_then(|group| group.names.get((node - group.first) as usize).cloned());
        in_group.or_else(|| self.topology.file()?.name(node)).unwrap_or_else(|| format!("n{node}"))
    }

    /// Computes the positions at which the dashboard draws the nodes.
    pub fn layout(&self) -> Layout {
        let count = self.nodes.count;
        let regions = self
            .topology
            .regions()
            .iter()
            .map(|region| (&*region.name, region.nodes.iter(count).collect()));
        let mut groups: Vec<(&str, Vec<u32>)> = regions.collect();
        // The links of nodes that look for peers are not known yet, but their groups are.
        if groups.is_empty() && self.nodes.seek_peers() {
            groups.extend(
                self.nodes.groups.iter().map(|group| (&*group.name, group.nodes().collect())),
            );
        }
        Layout::new(&self.topology, count, || self.edges(), &groups)
    }

    /// Returns the links that the timeline's faults add, each with the dialing node first. That may
    /// be a node that the fault adds too.
    pub(crate) fn links_of_timeline(&self) -> impl Iterator<Item = (u32, u32)> {
        self.faults().flat_map(|fault| fault.new_links(self.nodes.count))
    }

    /// Converts the preset to the nodes and links of a network file, with the conditions that they
    /// have while no fault is active.
    pub fn to_network(&self) -> Network {
        let table = LinkRules::new(self);
        let conditions = |from, to| {
            let LinkConditions { latency, jitter, loss, bandwidth, cut, .. } =
                table.conditions(from, to);
            let loss = if cut { MILLION } else { loss };
            Conditions {
                latency: Some(latency),
                jitter: Some(jitter).filter(|jitter| !jitter.is_zero()),
                loss: Some(loss).filter(|loss| *loss > 0),
                bandwidth,
            }
        };
        // The file's names are used only if groups add no nodes, since one of those could have the
        // same name.
        let file = self.topology.file().filter(|file| file.count() == self.nodes.count);
        let name = |index| Some(file?.node(index)?.name.clone());
        let node = |index| formats::FileNode {
            name: name(index).unwrap_or_else(|| self.node_name(index)),
            region: self.topology.region(index).map(|region| region.name.clone()),
            hash_power: self.hash_rate(index).map(|rate| rate as f64),
            upload: self
                .settings(index)
                .bandwidth
                .or(self.relay.bandwidth)
                .filter(|rate| *rate != UNLIMITED),
            download: self.settings(index).download.filter(|rate| *rate != UNLIMITED),
            place: None,
        };
        let links = self.edges().into_iter().map(|(a, b)| FileLink {
            ends: (a, b),
            there: conditions(a, b),
            back: conditions(b, a),
        });
        Network {
            nodes: (0..self.nodes.count).map(node).collect(),
            links: links.collect(),
            unused: Vec::new(),
        }
    }
}
