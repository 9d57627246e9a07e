//! Reads `[nodes]`: how many there are, the names of groups, and who mines.

use super::document::{Checker, SpannedValue};
use super::names::NodeNames;
use super::rules::adds_up_to_100_percent;
use super::{Reader, items, key_span, value_span};
use crate::limits::{MAX_NODE_NAME, MAX_SIMULATED_NODES};
use crate::preset::{Nodes, Preset, TimelineEntry};
use crate::values::Selection;
use crate::values::toml_errors::{Diagnostic, Diagnostics};
use rumormill_node::link::MILLION;
use serde_json::Value;
use std::cmp::Ordering;

/// The hash rate that the weakest miner needs for rounding to keep its share of the hash power
/// within 5%.
const TRIES_OF_WEAKEST: f64 = 10.0;

impl Reader<'_, '_> {
    /// Counts the nodes and defines the names of groups.
    pub(super) fn name_groups(&mut self) {
        let Some(written) = self.top_level("nodes") else { return };

        // This first pass over `[nodes]` discards its mistakes, because the names that the table
        // may use aren't defined yet. `read_nodes` reports them.
        let ignored = Diagnostics::default();
        let names = NodeNames::default();
        let checker = Checker::new(&ignored, &names);
        let nodes = self
            .schema
            .property("nodes")
            .and_then(|schema| checker.value(schema, "nodes", "", written))
            .unwrap_or_default();
        let groups = nodes["group"].as_array().map(Vec::as_slice).unwrap_or_default();

        // After a mistake, the number of nodes is known only if `count` is valid and is all of
        // them.
        self.names.complete = ignored.is_empty();
        let has_plain_count = nodes.get("count").is_some() && groups.is_empty();
        if !self.names.complete && !has_plain_count {
            return;
        }

        let Some(mut total) = self.count_ungrouped(&nodes, written) else {
            self.names.complete = false;
            return;
        };
        for (group, table) in groups.iter().zip(items(Some(written), "group")) {
            let first = total;
            total = total.saturating_add(count_in(group));
            self.name_group(group, table, Selection::of_range(first..total));
        }
        self.name_nodes(groups, written, total);

        // An invalid count stays unknown, because later checks take time and memory for each node.
        self.names.count = self.check_count(total, written);
    }

    /// Returns the number of nodes outside of groups, which a network file decides if there is one.
    /// Returns `None` if that file couldn't be read, which has been reported.
    fn count_ungrouped(&self, nodes: &Value, written: &SpannedValue<'_>) -> Option<u32> {
        let count = count_in(nodes);
        let Some(network) = &self.network else {
            let names_file = self
                .top_level("topology")
                .is_some_and(|table| table.get_ref().get("file").is_some());
            return (!names_file).then_some(count);
        };

        if count > 0 && count != network.count() {
            let label =
                format!("the file of the topology has {} nodes: remove `count`", network.count());
            self.mistake(value_span(written, "count"), "`count` does not fit the topology", label);
        }
        Some(network.count())
    }

    /// Defines a group's name for its `nodes`, or reports that the name isn't allowed.
    fn name_group(&mut self, group: &Value, table: &SpannedValue<'_>, nodes: Selection) {
        let name = group["name"].as_str().unwrap_or_default();
        let is_reserved = matches!(name, "honest" | "adversaries");
        let was_added = !is_reserved && self.names.add(name, nodes);
        if !was_added {
            let what = format!("a group cannot be named {name:?}");
            let label = "wanted: letters, digits, - and _; not the name of a node or another \
                     group, nor `honest` or `adversaries`";
            self.mistake(value_span(table, "name"), what, label);
        }
    }

    /// Returns `total` if the engine can run that many nodes, and otherwise reports the mistake.
    fn check_count(&self, total: u32, written: &SpannedValue<'_>) -> Option<u32> {
        let span = value_span(written, "count");
        let (maximum, reason) = self.engine.max_nodes();
        if total == 0 {
            self.mistake(span, "there are no nodes", "`count` must be at least 1");
            return None;
        }
        if total > maximum {
            let engine = self.engine.into_str();
            let what = format!("{total} nodes, but engine = \"{engine}\" runs {maximum} at most");
            self.mistake(span, what, reason);
            return None;
        }
        Some(total)
    }

    /// Defines the names that groups give to their individual nodes. The groups' nodes are the last
    /// ones of `total`.
    fn name_nodes(&mut self, groups: &[Value], nodes: &SpannedValue<'_>, total: u32) {
        let grouped = groups.iter().map(count_in).fold(0, u32::saturating_add);
        let mut first = total.saturating_sub(grouped);
        for (group, table) in groups.iter().zip(items(Some(nodes), "group")) {
            let count = count_in(group);
            for (position, written) in (0..).zip(items(Some(table), "names")) {
                if position >= count {
                    let label = "remove this name, or raise `count`";
                    self.mistake(written.span(), "the group has more names than nodes", label);
                    continue;
                }

                // The only node of a group may have the group's name, which selects it already.
                let name = written.get_ref().as_str().unwrap_or_default();
                let is_group_name = count == 1 && group["name"] == name;
                let node = first.saturating_add(position);
                let is_defined = name.len() <= MAX_NODE_NAME
                    && (is_group_name || self.names.add(name, node.into()));
                if !is_defined {
                    let label = format!(
                        "wanted: up to {MAX_NODE_NAME} letters, digits, - and _; not the name of \
                     another node or a group"
                    );
                    self.mistake(written.span(), format!("a node cannot be named {name:?}"), label);
                }
            }
            first = first.saturating_add(count);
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

        // `name_groups` has reported that there are too many nodes. Stop here, because the rest
        // takes time and memory for each node.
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
        self.check_hash_power(nodes);
    }

    /// Checks that the groups' shares of the hash power add up to 100%, or to less if there are
    /// other miners.
    fn check_hash_power(&self, nodes: &Nodes) {
        let groups = nodes.groups.iter().zip(items(self.top_level("nodes"), "group"));
        let tables: Vec<_> = groups
            .filter(|(group, _)| group.hash_power.is_some())
            .map(|(_, table)| table)
            .collect();
        let Some(last_table) = tables.last() else { return };

        let (sum, other_miners) = nodes.hash_power();
        if other_miners == 0 && adds_up_to_100_percent(sum, tables.len()) {
            return;
        }
        let problem = match (sum.cmp(&u64::from(MILLION)), other_miners) {
            (Ordering::Greater, _) => "more than 100%",
            (Ordering::Equal, 1..) => "100%, and nothing is left for the other miners",
            (Ordering::Less, 0) => "less than 100%, but there are no other miners",
            _ => return,
        };
        self.mistake(
            value_span(last_table, "hash_power"),
            format!("the `hash_power` of all groups is {problem}"),
            "wanted: 100%, or less if there are other miners",
        );
    }

    /// Warns if rounding gives a node a different share of the hash power than the preset says.
    pub(super) fn check_hash_rates(&self, preset: &Preset) {
        let Some((node, rate)) = preset.weakest_miner() else { return };
        let rounded = preset.hash_rate(node).unwrap_or_default() as f64;
        let relative_error = (rounded / rate - 1.0).abs();

        if relative_error > 0.1
            && let Some(mining) = &preset.nodes.mining
            && let Some(table) = self.top_level("nodes")
        {
            let needed = (mining.tries_per_second as f64 * TRIES_OF_WEAKEST / rate).ceil();
            let name = preset.node_name(node);
            let what =
                format!("{name} should make {rate:.2} hashes per second, and makes {rounded}");
            let label = format!(
                "set tries_per_second = {needed}, so that all shares of the hash power are right"
            );
            self.report
                .add(Diagnostic::new(key_span(table, "mining"), what).label(label).warning());
        }
    }
}

/// Returns the `count` of `[nodes]` or of a group, or 0 if it is missing.
fn count_in(table: &Value) -> u32 {
    table["count"].as_u64().unwrap_or_default() as u32
}
