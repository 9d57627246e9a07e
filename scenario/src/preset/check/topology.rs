//! Reads `[topology]` and `[links]`: which nodes are linked, in which regions they are, and the
//! conditions of the links.

use super::document::SpannedValue;
use super::rules::adds_up_to_100_percent;
use super::{Reader, items, key_span, value_span};
use crate::limits::{MAX_LATENCY, MAX_LINK_LATENCY, MAX_LINKS};
use crate::preset::{LinkRule, Links};
use crate::topology::{
    KnownLatencies, Neighbors, NetworkFile, REGIONS, Region, RegionLatency, Topology,
    TopologyTable, add_links, components,
};
use crate::values::toml_errors::Diagnostic;
use crate::values::{LinkChange, Overlap, Selection, exact};
use std::collections::BTreeSet;

impl Reader<'_, '_> {
    /// Reads the network file that `[topology]` names, if any. The number of nodes follows from it.
    pub(super) fn read_network_file(&mut self, file_name: &str) {
        let Some(table) = self.top_level("topology") else { return };
        let Some(file) = table.get_ref().get("file") else { return };
        let Some(path) = file.get_ref().as_str() else { return };
        let pin = table.get_ref().get("sha256").and_then(|hash| hash.get_ref().as_str());

        match NetworkFile::read(file_name, path, pin) {
            Ok(network) => self.network = Some(network),
            Err(error) => self.report.add(Diagnostic::new(file.span(), error)),
        }
        self.names.network.clone_from(&self.network);
    }

    /// Reads the `[topology]` table, and defines the names of regions.
    pub(super) fn read_topology(&mut self) -> Option<TopologyTable> {
        let mut written: Option<TopologyTable> = self.read("topology");
        if let Some(written) = &mut written {
            self.attach_network(&mut written.topology);
        }
        self.name_regions(written.as_ref().map(|written| &written.topology));
        written
    }

    /// Gives a topology the content and the hash of the file that it names.
    fn attach_network(&self, topology: &mut Topology) {
        let (Topology::File { file, sha256, .. }, Some(network)) = (topology, &self.network) else {
            return;
        };
        file.clone_from(network);
        let hash = network.hash().to_string();
        let has_changed =
            sha256.as_ref().is_some_and(|expected| !expected.eq_ignore_ascii_case(&hash));
        *sha256 = Some(hash);

        if has_changed && let Some(table) = self.top_level("topology") {
            let what = "the network has changed since this preset was written";
            let warning =
                Diagnostic::new(value_span(table, "sha256"), what).label("remove this hash");
            self.report.add(warning.warning());
        }
    }

    fn name_regions(&mut self, topology: Option<&Topology>) {
        self.names.complete &= topology.is_some();
        if let Some(network) = &self.network {
            for Region { name, nodes } in network.regions() {
                // A name that can't select nodes, such as one with spaces, is left undefined
                // without a mistake.
                let _ = self.names.add(name, nodes.clone());
            }
        }

        let Some(Topology::Regions { regions, latency, .. }) = topology else { return };
        let known = KnownLatencies::new(latency);
        self.names.complete &= regions.iter().all(|region| known.has_region(&region.name));
        for (Region { name, nodes }, table) in
            regions.iter().zip(items(self.top_level("topology"), "region"))
        {
            let nodes = Selection::union(&[nodes], self.count());
            if !self.names.add(name, nodes) {
                self.mistake(
                    value_span(table, "name"),
                    format!("the name {name:?} is taken"),
                    "by another region or a group",
                );
            }
        }
    }

    /// Checks the topology and generates its links, or returns `None` if they cannot be determined.
    pub(super) fn check_topology(
        &self,
        written: &TopologyTable,
        seed: Option<u64>,
        seek_peers: bool,
    ) -> Option<Vec<(u32, u32)>> {
        let TopologyTable { topology, links: additional } = written;
        let table = self.top_level("topology")?;
        let count = self.names.count?;

        // The number of links is checked first, because the other checks take time for each link.
        let max_links = topology.max_links(count)
            + additional.iter().map(|links| links.max_links(count)).sum::<u64>();
        if max_links > MAX_LINKS {
            let what = format!("this topology of {count} nodes has up to {max_links} links");
            self.mistake(
                table.span(),
                what,
                format!("at most {MAX_LINKS} are possible: use fewer nodes or a lower degree"),
            );
            return None;
        }
        self.check_kind(topology, seek_peers, table);

        let seed = seed?;
        let mut edges = topology.edges(count, seed);
        let added = add_links(&mut edges, additional, count, seed);
        for ((links, table), added) in additional.iter().zip(items(Some(table), "link")).zip(added)
        {
            if added == 0 {
                let what =
                    format!("this entry adds no link between {} and {}", links.from, links.to);
                self.report.add(
                    Diagnostic::new(value_span(table, "to"), what)
                        .label("they are linked already")
                        .warning(),
                );
            }
        }

        if matches!(topology, Topology::Edges { .. }) {
            self.warn_of_separate_parts(&edges, seek_peers, table);
        }
        Some(edges)
    }

    /// Checks the rules that are specific to the kind of topology.
    fn check_kind(&self, topology: &Topology, seek_peers: bool, table: &SpannedValue<'_>) {
        match topology {
            Topology::Mesh { degree: Some(degree) }
            | Topology::Random { degree }
            | Topology::SmallWorld { degree, .. }
            | Topology::ScaleFree { degree } => {
                self.check_degree(topology, *degree, self.count(), table)
            }
            Topology::Regions { regions, latency, .. } => {
                self.check_region_nodes(regions, table);
                self.check_region_latencies(regions, latency, table);
            }
            Topology::Degrees { degrees } => {
                let sum: u64 = degrees.iter().map(|entry| u64::from(entry.share)).sum();
                if !adds_up_to_100_percent(sum, degrees.len()) {
                    let what = format!("the shares add up to {}", exact::share(sum));
                    self.mistake(value_span(table, "degrees"), what, "wanted: 100%");
                }
            }
            Topology::Edges { edges } => {
                if let Some(position) = edges.iter().position(|(a, b)| a == b) {
                    let span = items(Some(table), "edges")
                        .nth(position)
                        .map_or(table.span(), |pair| pair.span());
                    let label = "wanted: two different nodes such as [\"n0\", \"n1\"]";
                    self.mistake(span, "a node cannot be linked to itself", label);
                }
            }
            Topology::File { file, .. } => {
                self.check_network_file(topology, file, seek_peers, table)
            }
            _ => {}
        }
    }

    fn warn_of_separate_parts(
        &self,
        edges: &[(u32, u32)],
        seek_peers: bool,
        table: &SpannedValue<'_>,
    ) {
        let Some(&node) = components(edges, self.count()).get(1) else { return };
        let label = if seek_peers {
            format!(
                "n{node} gets the address of n0, so that the parts of the network can find each \
                 other"
            )
        } else {
            "the parts of the network stay separate: add links, or set peer_exchange in [nodes]"
                .to_owned()
        };
        let what = format!("no path leads from n0 to n{node}");
        self.report.add(Diagnostic::new(key_span(table, "edges"), what).label(label).warning());
    }

    /// Checks that each node is in exactly one region.
    fn check_region_nodes(&self, regions: &[Region], table: &SpannedValue<'_>) {
        let count = self.count();
        let selections: Vec<_> = regions.iter().map(|region| &region.nodes).collect();
        let tables: Vec<_> = items(Some(table), "region").collect();
        for Overlap { node, earlier, later } in Selection::overlaps(&selections, count) {
            let label = format!("it is in {} already", regions[earlier].name);
            self.mistake(
                value_span(tables[later], "nodes"),
                format!("n{node} is in two regions"),
                label,
            );
        }

        let homeless = Selection::All.without(&Selection::union(&selections, count), count);
        if let Some(node) = homeless.iter(count).next() {
            let label = "add a [[topology.region]], or select more nodes in one";
            self.mistake(table.span(), format!("n{node} is in no region"), label);
        }
    }

    /// Checks that no latency between regions is missing. Built-in regions have them. Any other
    /// needs one to each region, and one within itself if it has several nodes.
    fn check_region_latencies(
        &self,
        regions: &[Region],
        latencies: &[RegionLatency],
        table: &SpannedValue<'_>,
    ) {
        let names: Vec<&str> = regions.iter().map(|region| &*region.name).collect();
        let existing: BTreeSet<&str> = names.iter().copied().collect();
        for (entry, written) in latencies.iter().zip(items(Some(table), "latency")) {
            if let Some(name) = entry.between.iter().find(|name| !existing.contains(&name.as_str()))
            {
                let what = format!("there is no region {name:?}");
                let label = format!("regions: {}", names.join(", "));
                self.mistake(value_span(written, "between"), what, label);
            }
        }

        let known = KnownLatencies::new(latencies);
        let tables = items(Some(table), "region");
        for (position, (region, written)) in regions.iter().zip(tables).enumerate() {
            let name = &region.name;
            let span = value_span(written, "name");
            if !known.has_region(name) {
                let what = format!("there is no region {name:?}");
                self.report.add(Diagnostic::unknown(span, what, name, REGIONS).follows());
                continue;
            }

            // Each pair is checked at its later region. One with several nodes is paired with
            // itself.
            let has_several_nodes = region.nodes.size(self.count()) > 1;
            let others =
                if has_several_nodes { &regions[..=position] } else { &regions[..position] };
            let lacks_latency = |other: &&Region| {
                known.has_region(&other.name) && !known.has_pair(name, &other.name)
            };
            if let Some(other) = others.iter().find(lacks_latency) {
                let what = format!("the latency between {name:?} and {:?} is missing", other.name);
                self.mistake(span, what, "add a [[topology.latency]]");
            }
        }
    }

    fn check_degree(&self, topology: &Topology, degree: u32, count: u32, table: &SpannedValue<'_>) {
        let is_scale_free = matches!(topology, Topology::ScaleFree { .. });
        let label = if degree >= count {
            format!("at most {}: a node has that many others", count.saturating_sub(1))
        } else if matches!(topology, Topology::SmallWorld { .. }) && degree % 2 == 1 {
            "wanted: an even number, half of it to either side".to_owned()
        } else if !is_scale_free && degree < 2 && count > 2 {
            "at least 2, or the nodes are not connected".to_owned()
        } else if !is_scale_free && degree % 2 == 1 && count % 2 == 1 {
            "wanted: an even number, because the number of nodes is odd".to_owned()
        } else {
            return;
        };
        self.mistake(
            value_span(table, "degree"),
            format!("a `degree` of {degree} is impossible with {count} nodes"),
            label,
        );
    }

    /// Reads and checks the `[links]` table. `edges` are the links of the topology, if they are
    /// known.
    pub(super) fn read_links(&self, edges: Option<&[(u32, u32)]>, seek_peers: bool) -> Links {
        let Some((links, table)) = self.read::<Links>("links").zip(self.top_level("links")) else {
            return Links::default();
        };
        self.check_links(&links, table);
        // No rule is surely unused if nodes look for peers, since they can make any link.
        if !seek_peers && let Some(edges) = edges {
            self.warn_of_unused_rules(&links.between, &Neighbors::new(edges, self.count()), table);
        }
        links
    }

    fn check_links(&self, links: &Links, table: &SpannedValue<'_>) {
        self.check_latency(&links.change, table);
        if links.change.cut.is_some() {
            let label = "use it in [[links.between]] or in a fault";
            self.mistake(key_span(table, "cut"), "`cut` applies to some links, not to all", label);
        }
        for (rule, table) in links.between.iter().zip(items(Some(table), "between")) {
            self.check_latency(&rule.change, table);
            if rule.profile.is_none() && rule.change == LinkChange::default() {
                let label = "add a `profile`, or a condition such as `latency`";
                self.mistake(table.span(), "this entry changes nothing", label);
            }
        }
    }

    fn warn_of_unused_rules(
        &self,
        rules: &[LinkRule],
        neighbors: &Neighbors,
        table: &SpannedValue<'_>,
    ) {
        let written = rules.iter().zip(items(Some(table), "between"));
        let mut unused = written.filter(|(rule, _)| !neighbors.has_link(&rule.from, &rule.to));
        if let Some((LinkRule { from, to, .. }, table)) = unused.next() {
            let what = format!("this entry has no effect: no link goes from {from} to {to}");
            let warning = Diagnostic::new(value_span(table, "to"), what)
                .label("select nodes that the topology links")
                .warning();
            self.report.add(match unused.count() {
                0 => warning,
                more => warning.note(format!("{more} more entries have no effect for this reason")),
            });
        }
    }

    fn check_latency(&self, change: &LinkChange, table: &SpannedValue<'_>) {
        for (key, time) in [("latency", change.latency), ("jitter", change.jitter)] {
            if time.is_some_and(|time| time > MAX_LINK_LATENCY) {
                let limit = exact::duration(MAX_LINK_LATENCY);
                let label = format!(
                    "wanted: at most {limit}; a fault can set up to {}",
                    exact::duration(MAX_LATENCY)
                );
                self.mistake(
                    value_span(table, key),
                    format!("with a `{key}` above {limit} nodes cannot connect"),
                    label,
                );
            }
        }
    }
}
