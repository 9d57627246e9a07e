//! Checks that a schema cannot express. Each mistake is reported where its value is written.

use super::document::SpannedValue;
use super::{Reader, items, key_span, value_span};
use crate::limits::{MAX_LATENCY, MAX_LINK_LATENCY, MAX_LINKS};
use crate::preset::model::expectation::{Expectation, What};
use crate::preset::model::file_format::{Chain, Group, LinkRule, Links, Nodes, Seal};
use crate::preset::model::strategy;
use crate::preset::model::traffic::TrafficRate;
use crate::preset::model::tuning::Tuning;
use crate::preset::{Adversaries, AttackKind, Preset};
use crate::topology::{AdditionalLinks, REGIONS, Region, RegionLatency, Topology, components, is_defined, latency};
use crate::values::toml_errors::{Diagnostic, Span};
use crate::values::{LinkChange, Selection, connects, exact, format};
use rumormill_node::link::MILLION;
use rumormill_node::proto::limits::PUBLISH_RATE;
use rumormill_node::util::derived_seed;
use std::cmp::Ordering;
use std::time::Duration;

/// Tries per second with which a share of the hash power is right to 5%.
const TRIES_OF_WEAKEST: f64 = 10.0;

/// Whether shares in parts per million add up to 100%, apart from the rounding of each to a whole percentage.
fn is_whole(sum: u64, count: usize) -> bool {
    sum.abs_diff(MILLION.into()) <= count as u64 * u64::from(MILLION) / 200
}

impl Reader<'_, '_> {
    /// Reports a mistake. With syntax errors in the file it is not shown, since it may follow from them.
    pub(super) fn mistake(&self, span: Span, what: impl Into<String>, label: impl Into<String>) {
        self.report.add(Diagnostic::new(span, what).label(label).follows());
    }

    pub(super) fn check_within_run(&self, table: &SpannedValue<'_>, key: &str, time: Duration) {
        if let Some(end) = self.duration.filter(|end| time > *end) {
            let label = format!("the run ends at {}", exact::duration(end));
            let late =
                Diagnostic::new(value_span(table, key), format!("`{key}` is after the end of the run")).label(label).follows();
            // Nothing is left of a period that begins after the end.
            let is_beginning = matches!(key, "at" | "from");
            self.report.add(if is_beginning { late } else { late.clamped(exact::duration(end)) });
        }
    }

    /// The first node that is in an earlier selection as well, and the position of that selection.
    fn overlap(&self, nodes: &Selection, earlier: &[&Selection]) -> Option<(u32, usize)> {
        let position = |node| earlier.iter().position(|other| other.contains(node));
        nodes.iter(self.names.count?).find_map(|node| Some((node, position(node)?)))
    }

    pub(super) fn check_groups(&self, nodes: &Nodes) {
        for (group, table) in nodes.groups.iter().zip(items(self.node("nodes"), "group")) {
            if let Some(at) = group.joins {
                self.check_within_run(table, "joins", at);
            }
            let mines =
                if group.hash_power.is_some() { Some("hash_power") } else { (group.mining == Some(true)).then_some("mining") };
            if let Some(key) = mines.filter(|_| nodes.mining.is_none()) {
                let label = "add mining = { nodes = \"none\", block_time = \"5s\" } to [nodes]";
                self.mistake(key_span(table, key), "a group mines, but `mining` is missing in [nodes]", label);
            }
        }
    }

    pub(super) fn check_mining(&self, nodes: &Nodes) {
        if let (Some(mining), Some(table)) = (&nodes.mining, self.node("nodes"))
            && self.names.count.is_some_and(|count| mining.nodes.size(count) == 0)
        {
            let label = "select nodes, add a group with mining = true, or remove it";
            self.mistake(key_span(table, "mining"), "no node mines", label);
        }
        let with_power = |(group, table): (&Group, _)| group.hash_power.map(|power| (u64::from(power), table));
        let groups: Vec<_> = nodes.groups.iter().zip(items(self.node("nodes"), "group")).filter_map(with_power).collect();
        let (sum, others) = nodes.hash_power();
        if others == 0 && is_whole(sum, groups.len()) {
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

    /// Warns if a node gets another share of the hash power than the preset says.
    pub(super) fn check_hash_rates(&self, preset: &Preset) {
        let exact = (0..preset.nodes.count).filter_map(|node| Some((node, preset.exact_hash_rate(node)?)));
        let Some((node, rate)) = exact.min_by(|(_, a), (_, b)| a.total_cmp(b)) else { return };
        let rounded = preset.hash_rate(node).unwrap_or_default() as f64;
        if let (true, Some(mining), Some(table)) = ((rounded / rate - 1.0).abs() > 0.1, &preset.nodes.mining, self.node("nodes"))
        {
            let needed = (mining.tries_per_second as f64 * TRIES_OF_WEAKEST / rate).ceil();
            let what = format!("{} should make {rate:.2} hashes per second, and makes {rounded}", preset.node_name(node));
            let label = format!("set tries_per_second = {needed}, so that all shares of the hash power are right");
            self.report.add(Diagnostic::new(key_span(table, "mining"), what).label(label).warning());
        }
    }

    pub(super) fn check_chain(&self, chain: Option<&Chain>, nodes: Option<&Nodes>) {
        let seal = nodes.and_then(|nodes| nodes.mining.as_ref()).map(|mining| mining.seal);
        if let (Some(chain), Some(table)) = (chain, self.node("chain")) {
            if chain.blocks > 0 && seal.is_some_and(|seal| seal != Seal::Work) {
                let label = "remove it, or use seal = \"work\"";
                self.mistake(key_span(table, "blocks"), "only blocks with proof of work can be created before the run", label);
            }
            if !chain.streams.is_empty() && seal.is_none() {
                self.mistake(key_span(table, "stream"), "a stream needs miners", "`mining` is missing in [nodes]");
            }
        }
        if let Some(chain) = self.node("chain")
            && chain.get_ref().get("nodes").is_some()
            && chain.get_ref().get("blocks").is_none()
        {
            let what = "`nodes` selects who has the blocks, but there are none";
            self.mistake(key_span(chain, "nodes"), what, "`blocks` is missing");
        }
    }

    pub(super) fn check_tuning(&self, tuning: &Tuning) {
        for (table, [low, high]) in tuning.wrong_orders() {
            if let Some(table) = self.node(table) {
                let label = format!("wanted: at least the value of `{low}`");
                self.mistake(value_span(table, high), format!("`{high}` is less than `{low}`"), label);
            }
        }
    }

    /// `edges` are all links that can exist, if they are known.
    pub(super) fn check_links(&self, links: &Links, edges: Option<&[(u32, u32)]>) {
        let Some(table) = self.node("links") else { return };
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
        let Some(edges) = edges else { return };
        let has_link = |rule: &LinkRule| match rule.pair() {
            Some(pair) => edges.binary_search(&pair).is_ok(),
            None => edges.iter().any(|pair| connects(&rule.from, &rule.to, false, *pair)),
        };
        let mut unused = links.between.iter().zip(items(Some(table), "between")).filter(|(rule, _)| !has_link(rule));
        if let Some((LinkRule { from, to, .. }, table)) = unused.next() {
            let what = format!("this entry has no effect: no link goes from {from} to {to}");
            let warning = Diagnostic::new(value_span(table, "to"), what).label("select nodes that the topology links").warning();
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
                let label = format!("wanted: at most {limit}; a fault can set up to {}", exact::duration(MAX_LATENCY));
                self.mistake(value_span(table, key), format!("with a `{key}` above {limit} nodes cannot connect"), label);
            }
        }
    }

    /// Returns the links, if they can be determined.
    pub(super) fn check_topology(
        &self,
        topology: &Topology,
        additional: &[AdditionalLinks],
        seed: Option<u64>,
        seek_peers: bool,
    ) -> Option<Vec<(u32, u32)>> {
        let (table, count) = (self.node("topology")?, self.names.count?);
        match topology {
            Topology::Mesh { degree: Some(degree) }
            | Topology::Random { degree }
            | Topology::SmallWorld { degree, .. }
            | Topology::ScaleFree { degree } => self.check_degree(topology, *degree, count, table),
            Topology::Regions { regions, latency, .. } => {
                let selections: Vec<_> = regions.iter().map(|region| &region.nodes).collect();
                for (position, table) in items(Some(table), "region").enumerate() {
                    if let Some((node, other)) = self.overlap(selections[position], &selections[..position]) {
                        let label = format!("it is in {} already", regions[other].name);
                        self.mistake(value_span(table, "nodes"), format!("n{node} is in two regions"), label);
                    }
                }
                self.check_region_latencies(regions, latency, table);
                if let Some(node) = (0..count).find(|node| topology.region(*node).is_none()) {
                    let label = "add a [[topology.region]], or select more nodes in one";
                    self.mistake(table.span(), format!("n{node} is in no region"), label);
                }
            }
            Topology::Degrees { degrees } => {
                let sum: u64 = degrees.iter().map(|entry| u64::from(entry.share)).sum();
                if !is_whole(sum, degrees.len()) {
                    let what = format!("the shares add up to {}", exact::share(sum));
                    self.mistake(value_span(table, "degrees"), what, "wanted: 100%");
                }
            }
            Topology::Edges { edges } => {
                if let Some(position) = edges.iter().position(|(a, b)| a == b) {
                    let span = items(Some(table), "edges").nth(position).map_or(table.span(), |pair| pair.span());
                    let label = "wanted: two different nodes such as [\"n0\", \"n1\"]";
                    self.mistake(span, "a node cannot be linked to itself", label);
                }
            }
            Topology::File { file, .. } => self.check_network_file(topology, file, seek_peers, table),
            _ => {}
        }
        let max_links = topology.max_links(count) + additional.iter().map(|links| links.max_links(count)).sum::<u64>();
        if max_links > MAX_LINKS {
            let what = format!("this topology of {count} nodes has up to {max_links} links");
            self.mistake(table.span(), what, format!("at most {MAX_LINKS} are possible: use fewer nodes or a lower degree"));
            return None;
        }
        let mut edges = topology.edges(count, seed?);
        for ((links, table), position) in additional.iter().zip(items(Some(table), "link")).zip(0..) {
            let before = edges.len();
            edges = links.add_to(edges, count, derived_seed(seed?, position));
            if edges.len() == before {
                let what = format!("this entry adds no link between {} and {}", links.from, links.to);
                self.report.add(Diagnostic::new(value_span(table, "to"), what).label("they are linked already").warning());
            }
        }
        if let (Topology::Edges { .. }, Some(node)) = (topology, components(&edges, count).get(1)) {
            let label = if seek_peers {
                format!("n{node} gets the address of n0, so that the parts of the network can find each other")
            } else {
                "the parts of the network stay separate: add links, or set peer_exchange in [nodes]".to_owned()
            };
            let what = format!("no path leads from n0 to n{node}");
            self.report.add(Diagnostic::new(key_span(table, "edges"), what).label(label).warning());
        }
        Some(edges)
    }

    /// Known regions have latencies. Others need one to each region, and within the region if it has several nodes.
    fn check_region_latencies(&self, regions: &[Region], latencies: &[RegionLatency], table: &SpannedValue<'_>) {
        for (entry, table) in latencies.iter().zip(items(Some(table), "latency")) {
            if let Some(name) = entry.between.iter().find(|name| regions.iter().all(|region| region.name != **name)) {
                let names: Vec<_> = regions.iter().map(|region| &*region.name).collect();
                self.mistake(
                    value_span(table, "between"),
                    format!("there is no region {name:?}"),
                    format!("regions: {}", names.join(", ")),
                );
            }
        }
        for (position, (region, table)) in regions.iter().zip(items(Some(table), "region")).enumerate() {
            let name = &region.name;
            if !is_defined(latencies, name) {
                let what = format!("there is no region {name:?}");
                self.report.add(Diagnostic::unknown(value_span(table, "name"), what, name, REGIONS).follows());
                continue;
            }
            let has_pairs = self.names.count.is_some_and(|count| region.nodes.size(count) > 1);
            let others = regions[..position].iter().chain(has_pairs.then_some(region));
            let mut others = others.filter(|other| is_defined(latencies, &other.name));
            if let Some(other) = others.find(|other| latency(latencies, name, &other.name).is_none()) {
                let what = format!("the latency between {name:?} and {:?} is missing", other.name);
                self.mistake(value_span(table, "name"), what, "add a [[topology.latency]]");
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
        self.mistake(value_span(table, "degree"), format!("a `degree` of {degree} is impossible with {count} nodes"), label);
    }

    pub(super) fn check_traffic(&self, traffic: Option<&TrafficRate>) {
        let (Some(traffic), Some(table)) = (traffic, self.node("traffic")) else { return };
        let has = |key: &str| table.get_ref().get(key).is_some();
        if !has("transactions_per_second") && !has("messages_per_second") {
            let label = "add `transactions_per_second` or `messages_per_second`";
            self.mistake(table.span(), "there is no traffic", label);
        } else if has("message_size") && !has("messages_per_second") {
            let label = "`messages_per_second` is missing";
            self.mistake(key_span(table, "message_size"), "no message is published", label);
        }
        if traffic.min_fee > traffic.max_fee {
            let label = format!("`max_fee` is {}", format::coins(traffic.max_fee));
            self.mistake(value_span(table, "min_fee"), "`min_fee` is more than `max_fee`", label);
        }
        let most = PUBLISH_RATE as f64 / (1 + traffic.message_size / 1_024) as f64;
        if traffic.messages_per_second > most {
            let what = format!("nodes pass on at most {most:.0} messages of this size per second");
            self.mistake(value_span(table, "messages_per_second"), what, "use fewer messages, or smaller ones");
        }
    }

    /// Checks that something can be measured.
    pub(super) fn check_measure_from(&self, from: Option<Duration>, expectations: &[(Expectation, &SpannedValue<'_>)]) {
        let (Some(from), Some(node)) = (from, self.node("measure_from")) else { return };
        if let Some(end) = self.duration.filter(|end| from >= *end) {
            self.mistake(node.span(), "nothing is measured", format!("the run ends at {}", exact::duration(end)));
        }
        for (expectation, table) in expectations.iter().filter(|(expectation, _)| expectation.what.has_warm_up()) {
            if expectation.time().is_some_and(|time| time <= from) {
                let key = if expectation.by.is_some() { "by" } else { "from" };
                let label = format!("`measure_from` is {}", exact::duration(from));
                self.mistake(value_span(table, key), "nothing is measured until then", label);
            }
        }
    }

    pub(super) fn check_adversaries(&self, adversaries: &[(Adversaries, &SpannedValue<'_>)]) {
        let selections: Vec<_> = adversaries.iter().map(|(some, _)| &some.nodes).collect();
        for (position, (some, table)) in adversaries.iter().enumerate() {
            if let Some((node, _)) = self.overlap(&some.nodes, &selections[..position]) {
                let what = format!("n{node} is an adversary twice");
                self.mistake(value_span(table, "nodes"), what, "a node has one behavior");
            }
            if let AttackKind::DoubleSpend { attempt, .. } = &some.attack
                && some.nodes.contains(attempt.victim)
            {
                self.mistake(value_span(table, "victim"), "the attacker is its own victim", "choose another node");
            }
            let AttackKind::SelfishMining { strategy, .. } = &some.attack else { continue };
            for (private, (row, text)) in items(Some(table), "strategy").zip(strategy).enumerate() {
                for (cell, what, label) in strategy::mistakes(private, text) {
                    // A quotation mark comes first.
                    let start = row.span().start + 1;
                    self.mistake(start + cell.start..start + cell.end, what, label);
                }
            }
        }
    }

    pub(super) fn check_expectation(
        &self,
        expectation: &Expectation,
        table: &SpannedValue<'_>,
        adversaries: &[(Adversaries, &SpannedValue<'_>)],
    ) {
        let Expectation { what, at_least, at_most, nodes, by, from } = expectation;
        by.iter().for_each(|time| self.check_within_run(table, "by", *time));
        from.iter().for_each(|time| self.check_within_run(table, "from", *time));
        if by.is_some() && from.is_some() {
            let label = "`by`: evaluated once, at that time; `from`: at every moment from that time";
            self.mistake(key_span(table, "from"), "`by` and `from` cannot be used together", label);
        }
        if by.is_none() && self.node("duration").is_none() {
            let label = "add a `duration` to the preset, or a `by` to this expectation";
            self.mistake(table.span(), "this is evaluated at the end of the run, but the run has no end", label);
        }
        match (at_least, at_most, what.unit()) {
            (None, None, Some(unit)) => {
                let label = format!("wanted: at_least or at_most, {}", unit.example());
                self.mistake(value_span(table, "what"), "this expectation has no bound", label);
            }
            (Some(least), Some(most), _) if least > most => {
                self.mistake(
                    value_span(table, "at_least"),
                    "`at_least` is more than `at_most`",
                    "wanted: at most the value of `at_most`",
                );
            }
            _ => {}
        }
        if let Some(Err(error)) = what.value_name().map(|name| rumormill_node::proto::ProtocolValue::from(0).check(name)) {
            self.mistake(value_span(table, "name"), "no protocol can set this value", error.to_string());
        }
        if *nodes != Selection::All && what.is_global() {
            let label = "it covers the whole network: remove `nodes`";
            self.mistake(key_span(table, "nodes"), "`nodes` has no effect on this measurement", label);
        }
        let adversaries: Vec<_> = adversaries.iter().map(|(some, _)| &some.nodes).collect();
        if *nodes != Selection::All
            && matches!(what, What::SameTip | What::Synced)
            && let Some((node, _)) = self.overlap(nodes, &adversaries)
        {
            let what = format!("n{node} is an adversary, so it need not agree with the others");
            let selected = nodes.iter(self.names.count.unwrap_or_default());
            let honest = Selection::of_nodes(selected.filter(|node| !adversaries.iter().any(|some| some.contains(*node))));
            let mistake = Diagnostic::new(value_span(table, "nodes"), what).label("leave it out, or select \"honest\"");
            self.report.add(mistake.follows().clamped(honest.to_string()));
        }
    }
}
