//! Reads `[nodes]`: how many there are, the names of groups, and who mines.

use super::document::{Checker, SpannedValue};
use super::names::NodeNames;
use super::rules::adds_up_to_100_percent;
use super::{Reader, items, key_span, value_span};
use crate::limits::{MAX_NODE_NAME, MAX_SIMULATED_NODES};
use crate::preset::{Group, Nodes, Preset, TimelineEntry};
use crate::values::Selection;
use crate::values::toml_errors::{Diagnostic, Report};
use rumormill_node::link::MILLION;
use serde_json::Value;
use std::cmp::Ordering;

/// The hash rate that the weakest miner needs for rounding to keep its share of the hash power
/// within 5%.
const TRIES_OF_WEAKEST: f64 = 10.0;

impl Reader<'_, '_> {
    /// Counts the nodes and defines the names of groups.
    pub(super) fn name_groups(&mut self) {
        let Some(node) = self.top_level("nodes") else { return };
        // Other names are not defined yet: what is wrong with this table is reported when it is
        // read.
        let ignored = Report::default();
        let names = NodeNames::default();
        let checker = Checker::new(&ignored, &names);
        let nodes = self
            .schema
            .property("nodes")
            .and_then(|schema| checker.value(schema, "nodes", "", node))
            .unwrap_or_default();
        let groups = nodes["group"].as_array().map(Vec::as_slice).unwrap_or_default();
        self.names.complete = ignored.is_empty();
        if !self.names.complete && (nodes.get("count").is_none() || !groups.is_empty()) {
            return;
        }
        let count = |table: &Value| table["count"].as_u64().unwrap_or_default() as u32;
        let mut total = count(&nodes);
        if let Some(network) = &self.network {
            if total > 0 && total != network.count() {
                let label = format!(
                    "the file of the topology has {} nodes: remove `count`",
                    network.count()
                );
                self.mistake(value_span(node, "count"), "`count` does not fit the topology", label);
            }
            total = network.count();
        } else if self
            .top_level("topology")
            .is_some_and(|table| table.get_ref().get("file").is_some())
        {
            // The network file couldn't be read, which has been reported.
            self.names.complete = false;
            return;
        }
        for (group, table) in groups.iter().zip(items(Some(node), "group")) {
            let first = total;
            let name = group["name"].as_str().unwrap_or_default();
            total = total.saturating_add(count(group));
            if matches!(name, "honest" | "adversaries")
                || !self.names.add(name, Selection::of_range(first..total))
            {
                let label = "wanted: letters, digits, - and _; not the name of a node or another \
                             group, nor `honest` or `adversaries`";
                self.mistake(
                    value_span(table, "name"),
                    format!("a group cannot be named {name:?}"),
                    label,
                );
            }
        }
        self.name_nodes(groups, node, total);
        let (maximum, reason) = self.engine.max_nodes();
        if total == 0 {
            self.mistake(
                value_span(node, "count"),
                "there are no nodes",
                "`count` must be at least 1",
            );
        } else if total > maximum {
            let what = format!(
                "{total} nodes, but engine = \"{}\" runs {maximum} at most",
                self.engine.into_str()
            );
            self.mistake(value_span(node, "count"), what, reason);
        }
        // Later checks take time and memory for each node.
        self.names.count = Some(total).filter(|total| (1..=maximum).contains(total));
    }

    /// Defines the names that groups give to their individual nodes. The groups' nodes are the last
    /// ones of `total`.
    fn name_nodes(&mut self, groups: &[Value], nodes: &SpannedValue<'_>, total: u32) {
        let count = |group: &Value| group["count"].as_u64().unwrap_or_default() as u32;
        let mut first = total.saturating_sub(groups.iter().map(count).fold(0, u32::saturating_add));
        for (group, table) in groups.iter().zip(items(Some(nodes), "group")) {
            for (position, written) in (0..).zip(items(Some(table), "names")) {
                let name = written.get_ref().as_str().unwrap_or_default();
                let is_group = count(group) == 1 && group["name"] == name;
                if position >= count(group) {
                    self.mistake(
                        written.span(),
                        "the group has more names than nodes",
                        "remove this name, or raise `count`",
                    );
                } else if name.len() > MAX_NODE_NAME
                    || !is_group && !self.names.add(name, first.saturating_add(position).into())
                {
                    let label = format!(
                        "wanted: up to {MAX_NODE_NAME} letters, digits, - and _; not the name of \
                         another node or a group"
                    );
                    self.mistake(written.span(), format!("a node cannot be named {name:?}"), label);
                }
            }
            first = first.saturating_add(count(group));
        }
    }

    /// Reads `[nodes]`. Returns the nodes including those of groups, and the timeline entries with
    /// which groups join.
    pub(super) fn read_nodes(&self) -> Option<(Nodes, Vec<TimelineEntry>)> {
        let mut nodes: Nodes = self.read("nodes")?;
        if let Some(network) = &self.network {
            nodes.count = network.count();
        }
        self.check_groups(&nodes);

        // `name_groups` has reported this. What follows takes time and memory for each node.
        let total =
            nodes.groups.iter().map(|group| group.count).fold(nodes.count, u32::saturating_add);
        if total > MAX_SIMULATED_NODES {
            return None;
        }
        let joins = nodes.expand(self.engine);
        self.check_mining(&nodes);
        Some((nodes, joins))
    }

    fn check_groups(&self, nodes: &Nodes) {
        for (group, table) in nodes.groups.iter().zip(items(self.top_level("nodes"), "group")) {
            if let Some(at) = group.joins {
                self.check_within_run(table, "joins", at);
            }
            let mines = if group.hash_power.is_some() {
                Some("hash_power")
            } else {
                (group.mining == Some(true)).then_some("mining")
            };
            if let Some(key) = mines
                && nodes.mining.is_none()
            {
                let label = "add mining = { nodes = \"none\", block_time = \"5s\" } to [nodes]";
                self.mistake(
                    key_span(table, key),
                    "a group mines, but `mining` is missing in [nodes]",
                    label,
                );
            }
        }
    }

    fn check_mining(&self, nodes: &Nodes) {
        if let (Some(mining), Some(table)) = (&nodes.mining, self.top_level("nodes"))
            && self.names.count.is_some_and(|count| mining.nodes.size(count) == 0)
        {
            let label = "select nodes, add a group with mining = true, or remove it";
            self.mistake(key_span(table, "mining"), "no node mines", label);
        }
        let with_power =
            |(group, table): (&Group, _)| group.hash_power.map(|power| (u64::from(power), table));
        let groups: Vec<_> = nodes
            .groups
            .iter()
            .zip(items(self.top_level("nodes"), "group"))
            .filter_map(with_power)
            .collect();
        let (sum, others) = nodes.hash_power();
        if others == 0 && adds_up_to_100_percent(sum, groups.len()) {
            return;
        }
        let problem = match (sum.cmp(&u64::from(MILLION)), others) {
            (Ordering::Greater, _) => "more than 100%",
            (Ordering::Equal, 1..) => "100%, and nothing is left for the other miners",
            (Ordering::Less, 0) => "less than 100%, but there are no other miners",
            _ => return,
        };
        if let Some((_, table)) = groups.last() {
            self.mistake(
                value_span(table, "hash_power"),
                format!("the `hash_power` of all groups is {problem}"),
                "wanted: 100%, or less if there are other miners",
            );
        }
    }

    /// Warns if rounding gives a node a different share of the hash power than the preset says.
    pub(super) fn check_hash_rates(&self, preset: &Preset) {
        let Some((node, rate)) = preset.weakest_miner() else { return };
        let rounded = preset.hash_rate(node).unwrap_or_default() as f64;
        if let (true, Some(mining), Some(table)) =
            ((rounded / rate - 1.0).abs() > 0.1, &preset.nodes.mining, self.top_level("nodes"))
        {
            let needed = (mining.tries_per_second as f64 * TRIES_OF_WEAKEST / rate).ceil();
            let what = format!(
                "{} should make {rate:.2} hashes per second, and makes {rounded}",
                preset.node_name(node)
            );
            let label = format!(
                "set tries_per_second = {needed}, so that all shares of the hash power are right"
            );
            self.report
                .add(Diagnostic::new(key_span(table, "mining"), what).label(label).warning());
        }
    }
}
