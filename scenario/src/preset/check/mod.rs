//! Parses a preset file: the tables are checked against the schema and read one by one, so that one run reports all mistakes.

pub(super) mod document;
mod names;
mod network_file;
mod rules;
mod shared_keys;
mod similar_names;
mod timeline;

pub use shared_keys::{SHARED_TABLES, SharedKey};

use super::StagePanel;
use super::read::{merge, params};
use super::{
    Adversaries, BUILT_IN, EngineKind, Fault, Moment, PresetError, RandomFault, Scene, TimedFault, TimelineEntry, Trigger, When,
};
use crate::limits::MAX_NODE_NAME;
use crate::preset::format::schema::{Variant, fault_schema, schema};
use crate::preset::model::file_format::{Nodes, Preset};
use crate::preset::model::timeline::TimelineItem;
use crate::preset::model::tuning::Tuning;
use crate::preset::read::draw::{self, Choice, Draws};
use crate::preset::read::fit::{Adjustments, fit};
use crate::preset::renamed::rename_keys;
use crate::topology::{NetworkFile, Region, Topology, TopologyTable, is_defined};
use crate::values::toml_errors::{Diagnostic, Report, Span, whole};
use crate::values::{LinkChange, Selection};
use document::{Checker, KeyValue, SpannedValue};
use names::NodeNames;
use rumormill_node::shared_sort::SharedSort;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;
use toml::de::DeTable;

/// Parses a preset. Errors call its file `origin`. `changes` are lines of TOML that replace values of the file.
pub(super) fn read(name: &str, origin: &str, text: &str, changes: &[String]) -> Result<Preset, PresetError> {
    let preset = read_with(name, origin, text, changes, Choice::OfOwnSeed)?;
    // A wrong value must not wait for the seed that draws it. A sweep reads thousands of changed presets, which are spared this.
    if changes.is_empty() {
        for position in 0..preset.draws.longest_list() {
            read_with(name, origin, text, changes, Choice::At(position))?;
        }
    }
    Ok(preset)
}

/// The same with one `choice` of the values in `[draw]`.
pub(super) fn read_with(name: &str, origin: &str, text: &str, changes: &[String], choice: Choice) -> Result<Preset, PresetError> {
    let (document, syntax) = DeTable::parse_recoverable(text);
    let mut document = document.into_inner();
    rename_keys(&mut document);
    let unchanged = document.clone();
    let mut report = Report::default();
    // Padding in place of the file and of earlier changes, so that a position belongs to one of them.
    let mut end = text.len();
    let padded = |change: &String| {
        let padded = format!("{}\n{change}", " ".repeat(end));
        end = padded.len();
        padded
    };
    let padded: Vec<String> = changes.iter().map(padded).collect();
    for change in &padded {
        let (changed, syntax) = DeTable::parse_recoverable(change);
        let mut changed = changed.into_inner();
        rename_keys(&mut changed);
        if changed.is_empty() && syntax.is_empty() {
            let whole = change.len() - change.trim_start().len()..change.len();
            report.add(Diagnostic::new(whole, "this changes nothing").label("write KEY=VALUE, as in relay.fan_out=5").warning());
        }
        merge::apply(&mut document, &changed, schema(), &report);
        report.add_syntax(change, &syntax);
    }

    let lists = draw::take_lists(&mut document, text.len(), &report);
    let own_seed = document.get("seed").and_then(|seed| whole(seed.get_ref())).unwrap_or_default();
    let picks: Vec<_> = lists.iter().map(|list| list.pick(choice, own_seed)).collect();
    for pick in &picks {
        merge::apply(&mut document, &pick.change(), schema(), &report);
    }

    // Users cannot edit a built-in preset, so its own entries give way to their changes.
    let is_built_in = BUILT_IN.iter().any(|(_, built_in)| *built_in == text);
    let mut adjustments = Adjustments::default();
    if is_built_in && !changes.is_empty() {
        merge::update_claims(&unchanged, &mut document);
        adjustments = fit(&mut document, text.len(), |document| {
            let trial = Report::default();
            Reader::new(&trial, document).preset(name, origin);
            trial.errors()
        });
    }

    let mut preset = Reader::new(&report, &document).preset(name, origin);
    if let Some(preset) = &mut preset {
        let source = format!("{text}\n{}", changes.join("\n"));
        params::keep_types(preset, &unchanged, &document, &source, &report);
        preset.draws = Draws::new(&picks, origin, text, &source);
        if !adjustments.skipped.is_empty() {
            preset.skipped_expectations = skipped_expectations(&read(name, origin, text, &[])?, &unchanged, &adjustments);
        }
    }
    report.add_syntax(text, &syntax);
    let render = |mut report: Report| {
        let in_changes = report.split_off(text.len() + 1).render("--set", &changes.join("\n"));
        [report.render(origin, text), in_changes].concat()
    };
    let mut warnings = render(report.split_warnings());
    warnings.extend(adjustments.warning(origin, text));
    match preset {
        Some(preset) if report.is_empty() => Ok(Preset { changes: changes.to_vec(), warnings, ..preset }),
        _ => {
            let mistakes = report.count_distinct();
            Err(PresetError::Wrong { name: origin.to_owned(), mistakes, report: render(report).join("\n\n") })
        }
    }
}

/// Describes the expectations of a preset that were skipped. `document` is the one that the preset was read from.
fn skipped_expectations(preset: &Preset, document: &DeTable<'_>, adjustments: &Adjustments) -> Vec<String> {
    let tables = document.get("expect").and_then(|list| list.get_ref().as_array()).into_iter().flat_map(|list| list.iter());
    let skipped = preset.expectations.iter().zip(tables).filter(|(_, table)| adjustments.skipped.contains(&table.span()));
    skipped.map(|(expectation, _)| expectation.to_string()).collect()
}

/// Reads a fault as the timeline of a preset has it: `kill = "n3", for = "20s"`, or in words: `kill=n3 for=20s`.
///
/// # Errors
/// What is wrong with it.
pub fn read_fault(text: &str, nodes: u32) -> Result<TimedFault, String> {
    let line = format!("fault = {{ {text} }}");
    let line = if DeTable::parse(&line).is_ok() {
        line
    } else {
        let pair = |word: &str| {
            let (key, value) = word.split_once('=').ok_or_else(|| format!("{word:?}: write KEY=VALUE, as in kill=n3 for=20s"))?;
            let is_plain = matches!(key, "confirmations" | "give_up" | "one_way" | "cut" | "random_partition" | "mine");
            Ok(format!("{key} = {}", if is_plain { value.to_owned() } else { toml::Value::from(value).to_string() }))
        };
        let pairs = text.split_whitespace().map(pair).collect::<Result<Vec<_>, String>>()?;
        format!("fault = {{ {} }}", pairs.join(", "))
    };
    let document = DeTable::parse(&line).map_err(|error| error.message().to_owned())?;
    let is_added = document.get_ref().get("fault").is_some_and(|fault| fault.get_ref().get("add").is_some());
    let (report, names) = (Report::default(), NodeNames::of_run(nodes.saturating_add(is_added.into())));
    let fault =
        document.get_ref().get("fault").and_then(|fault| Checker::new(&report, &names).value(fault_schema(), "fault", "", fault));
    let fault: TimedFault = match fault {
        Some(fault) if report.is_empty() => TimedFault::deserialize(fault).map_err(|error| error.to_string())?,
        _ => return Err(report.sentences()),
    };
    match fault.kind {
        Fault::Link { change, .. } if change == LinkChange::default() => {
            Err("the fault itself is missing, such as kill=n3".to_owned())
        }
        _ => Ok(fault),
    }
}

/// Reads a parameter of protocols from `NAME=VALUE`, as `--set params.NAME=VALUE` would.
///
/// # Errors
/// What is wrong with it.
pub fn read_param(text: &str) -> Result<serde_json::Map<String, Value>, String> {
    let line = super::preset_change(&format!("params.{text}")).map_err(|_| "write NAME=VALUE, as in batch=2")?;
    let document = DeTable::parse(&line).map_err(|error| error.message().to_owned())?;
    let (report, names) = (Report::default(), NodeNames::default());
    let check = |table| Checker::new(&report, &names).value(&schema()["properties"]["params"], "params", "", table);
    match document.get_ref().get("params").and_then(check) {
        Some(Value::Object(params)) if report.is_empty() => Ok(params),
        _ => Err(report.sentences()),
    }
}

/// The entries of a timeline with their tables.
#[derive(Default)]
struct TimelineParts<'d, 'i> {
    faults: Vec<(TimelineEntry, &'d SpannedValue<'i>)>,
    random: Vec<(RandomFault, &'d SpannedValue<'i>)>,
    story: Vec<Moment>,
    triggers: Vec<(Trigger, &'d SpannedValue<'i>)>,
}

/// The document, and what the checks of one table need to know of others.
struct Reader<'d, 'i> {
    pub report: &'d Report,
    schema: Variant<'static>,
    entries: Vec<KeyValue<'d, 'i>>,
    pub names: NodeNames,
    pub engine: EngineKind,
    /// Length of the run, if it is given and valid.
    pub duration: Option<Duration>,
    /// The network in the file of the topology.
    network: Option<NetworkFile>,
}

impl<'d, 'i> Reader<'d, 'i> {
    fn new(report: &'d Report, document: &'d DeTable<'i>) -> Self {
        let (schema, names) = (Variant(schema()), NodeNames::default());
        let checker = Checker::new(report, &names);
        let entries = checker.entries(&[schema], "the preset", document);
        checker.check_required(schema, "the preset", &(0..0), &entries);
        Self { report, schema, entries, names, engine: EngineKind::default(), duration: None, network: None }
    }

    fn preset(mut self, name: &str, origin: &str) -> Option<Preset> {
        let (title, about, seed) = (self.read("title"), self.read("about"), self.read("seed"));
        self.engine = self.read("engine").unwrap_or_default();
        self.duration = self.read("duration");
        let measure_from = self.read("measure_from");
        // Groups, regions and adversaries define names that the other tables use.
        self.read_network(origin);
        self.name_groups();
        let table: Option<TopologyTable> = self.read("topology");
        let (mut topology, additional_links) = table.map(|table| (table.topology, table.links)).unzip();
        let additional_links = additional_links.unwrap_or_default();
        if let (Some(Topology::File { file, sha256, .. }), Some(network)) = (&mut topology, &self.network) {
            file.clone_from(network);
            let (hash, table) = (network.hash().to_string(), self.node("topology"));
            if let (Some(expected), Some(table)) = (sha256.replace(hash.clone()), table)
                && !expected.eq_ignore_ascii_case(&hash)
            {
                let what = "the network has changed since this preset was written";
                self.report.add(Diagnostic::new(value_span(table, "sha256"), what).label("remove this hash").warning());
            }
        }
        self.name_regions(topology.as_ref());
        let adversaries: Vec<(Adversaries, _)> = self.read_list("adversary");
        self.names.add_roles(|node| adversaries.iter().any(|(some, _)| some.nodes.contains(node)));
        let mut nodes: Option<Nodes> = self.read("nodes");
        let (chain, links) = (self.read("chain"), self.read("links"));
        let traffic = self.read("traffic");
        let Tuning { relay, sync, reputation, discovery, timing } = self.tuning();
        let (items, expectations) = self.with_added_nodes(|reader| (reader.read_list("timeline"), reader.read_list("expect")));

        let seek_peers = nodes.as_ref().is_some_and(Nodes::seek_peers);
        let edges = topology.as_ref().and_then(|topology| self.check_topology(topology, &additional_links, seed, seek_peers));
        let TimelineParts { faults: entries, random, mut story, triggers } = self.split_timeline(items);
        let (headline, speed) = (self.read("headline"), self.read("speed"));
        self.check_story(&triggers, headline.as_ref());
        let stage: Vec<StagePanel> = self.read("stage").unwrap_or_default();
        self.node("stage").into_iter().for_each(|written| self.check_stage(&stage, written));
        let mut timeline = Vec::new();
        if let Some(nodes) = &mut nodes {
            nodes.count = self.network.as_ref().map_or(nodes.count, NetworkFile::count);
            self.check_groups(nodes);
            timeline = nodes.expand(self.engine);
            self.check_mining(nodes);
            self.check_faults(&entries, &random, &triggers, nodes, edges.clone());
        }
        self.check_traffic(traffic.as_ref());
        self.check_measure_from(measure_from, &expectations);
        self.check_chain(chain.as_ref(), nodes.as_ref());
        links.iter().for_each(|links| self.check_links(links, edges.as_deref().filter(|_| !seek_peers)));
        self.check_adversaries(&adversaries);
        expectations.iter().for_each(|(expectation, table)| self.check_expectation(expectation, table, &adversaries));

        timeline.extend(entries.into_iter().map(|(entry, _)| entry));
        timeline.shared_sort_by_key(|entry| entry.at);
        story.shared_sort_by_key(|moment| moment.at);
        let (transport, params) = (self.read("transport").unwrap_or_default(), self.read("params").unwrap_or_default());
        let preset = Preset {
            name: name.to_owned(),
            changes: Vec::new(),
            warnings: Vec::new(),
            title: title?,
            about: about?,
            headline,
            speed,
            seed: seed?,
            engine: self.engine,
            transport,
            duration: self.duration,
            measure_from,
            nodes: nodes?,
            chain: chain.unwrap_or_default(),
            topology: topology?,
            additional_links,
            links: links.unwrap_or_default(),
            relay,
            sync,
            reputation,
            discovery,
            timing,
            traffic: traffic.unwrap_or_default(),
            timeline,
            random_faults: random.into_iter().map(|(fault, _)| fault).collect(),
            story,
            triggers: triggers.into_iter().map(|(trigger, _)| trigger).collect(),
            adversaries: adversaries.into_iter().map(|(some, _)| some).collect(),
            expectations: expectations.into_iter().map(|(expectation, _)| expectation).collect(),
            params,
            stage,
            skipped_expectations: Vec::new(),
            needs_protocol: self.read("needs_protocol"),
            draws: Draws::default(),
            main_panel: self.read("main_panel"),
        };
        self.check_hash_rates(&preset);
        Some(preset)
    }

    /// Reads tables that can also name the nodes which the timeline adds.
    fn with_added_nodes<T>(&mut self, read: impl FnOnce(&Self) -> T) -> T {
        let entries = self.node("timeline").and_then(|list| list.get_ref().as_array()).into_iter().flat_map(|list| list.iter());
        let added =
            entries.filter(|entry| entry.get_ref().get("fault").is_some_and(|fault| fault.get_ref().get("add").is_some()));
        let count = self.names.count;
        self.names.count = count.map(|count| count.saturating_add(added.count() as u32));
        let result = read(self);
        self.names.count = count;
        result
    }

    /// Separates the faults, the random ones, and the scenes of the story.
    fn split_timeline(&self, items: Vec<(TimelineItem, &'d SpannedValue<'i>)>) -> TimelineParts<'d, 'i> {
        let mut parts = TimelineParts::default();
        for (item, table) in items {
            let (TimelineItem::When(Trigger { scene, .. })
            | TimelineItem::Random { scene, .. }
            | TimelineItem::Once { scene, .. }) = &item;
            table.get_ref().get("stage").into_iter().for_each(|written| self.check_stage(&scene.stage, written));
            let when = if let TimelineItem::When(trigger) = &item { trigger.when } else { When::Time };
            self.check_claims(&scene.claims, when, table);
            let (at, fault, name, scene) = match item {
                TimelineItem::Random { enabled: false, .. } => continue,
                TimelineItem::Random { fault, name, scene, .. } => {
                    let at = fault.at;
                    parts.random.push((fault, table));
                    (at, None, name, scene)
                }
                TimelineItem::When(trigger) => {
                    parts.triggers.push((trigger, table));
                    continue;
                }
                TimelineItem::Once { fault: None, name: None, scene, .. } if scene == Scene::default() => {
                    self.mistake(table.span(), "nothing happens in this entry", "add a `fault` or a `note`");
                    continue;
                }
                TimelineItem::Once { at, fault, name, scene } => (at, fault, name, scene),
            };
            if let Some(note) = &scene.note {
                self.check_variables(note, None, &value_span(table, "note"));
            }
            parts.triggers.extend(name.map(|name| (Trigger::named_time(name, at), table)));
            parts.faults.extend(fault.map(|fault| (TimelineEntry { at, fault }, table)));
            parts.story.extend((scene != Scene::default()).then_some(Moment { at, scene }));
        }
        parts
    }

    /// The tables that `node.toml` has too.
    fn tuning(&self) -> Tuning {
        let tuning = Tuning {
            relay: self.read("relay").unwrap_or_default(),
            sync: self.read("sync").unwrap_or_default(),
            reputation: self.read("reputation").unwrap_or_default(),
            discovery: self.read("discovery").unwrap_or_default(),
            timing: self.read("timing").unwrap_or_default(),
        };
        self.check_tuning(&tuning);
        tuning
    }

    /// Where a value at the top of the document is written.
    pub(super) fn node(&self, key: &str) -> Option<&'d SpannedValue<'i>> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| entry.value)
    }

    /// Reads a value at the top of the document; `None` if it is missing or has mistakes.
    fn read<T: DeserializeOwned>(&self, key: &'static str) -> Option<T> {
        let node = self.node(key)?;
        self.convert(node, |checker| checker.value(self.schema.property(key)?, key, "", node))
    }

    /// Reads the tables of a list that have no mistakes.
    fn read_list<T: DeserializeOwned>(&self, key: &'static str) -> Vec<(T, &'d SpannedValue<'i>)> {
        let Some(node) = self.node(key) else { return Vec::new() };
        let Some(tables) = node.get_ref().as_array() else {
            self.read::<Value>(key);
            return Vec::new();
        };
        let read = |node: &'d SpannedValue<'i>| {
            let items = &self.schema.property(key)?["items"];
            Some((self.convert(node, |checker| checker.item(items, key, key, node))?, node))
        };
        tables.iter().filter_map(read).collect()
    }

    fn convert<T: DeserializeOwned>(
        &self,
        node: &SpannedValue<'_>,
        check: impl FnOnce(&Checker<'_>) -> Option<Value>,
    ) -> Option<T> {
        let mistakes = self.report.len();
        let checker = Checker::new(self.report, &self.names);
        let value = check(&checker)?;
        if self.report.len() > mistakes || checker.unresolved.get() {
            return None;
        }
        T::deserialize(value).map_err(|error| self.report.add(Diagnostic::new(node.span(), error.to_string()))).ok()
    }

    /// Reads the file of the topology. The number of nodes follows from it.
    fn read_network(&mut self, origin: &str) {
        let Some(file) = self.node("topology").and_then(|table| table.get_ref().get("file")) else { return };
        let Some(path) = file.get_ref().as_str() else { return };
        match NetworkFile::read(origin, path) {
            Ok(network) => self.network = Some(network),
            Err(error) => self.report.add(Diagnostic::new(file.span(), error)),
        }
        self.names.network.clone_from(&self.network);
    }

    /// Counts the nodes and defines the names of groups.
    fn name_groups(&mut self) {
        let Some(node) = self.node("nodes") else { return };
        // Other names are not defined yet: what is wrong with this table is reported when it is read.
        let (ignored, names) = (Report::default(), NodeNames::default());
        let checker = Checker::new(&ignored, &names);
        let nodes = self.schema.property("nodes").and_then(|schema| checker.value(schema, "nodes", "", node)).unwrap_or_default();
        let groups = nodes["group"].as_array().map(Vec::as_slice).unwrap_or_default();
        self.names.complete = ignored.is_empty();
        if !self.names.complete && (nodes.get("count").is_none() || !groups.is_empty()) {
            return;
        }
        let count = |table: &Value| table["count"].as_u64().unwrap_or_default() as u32;
        let mut total = count(&nodes);
        if let Some(network) = &self.network {
            if total > 0 && total != network.count() {
                let label = format!("the file of the topology has {} nodes: remove `count`", network.count());
                self.mistake(value_span(node, "count"), "`count` does not fit the topology", label);
            }
            total = network.count();
        } else if self.node("topology").is_some_and(|table| table.get_ref().get("file").is_some()) {
            // It has a mistake.
            self.names.complete = false;
            return;
        }
        for (group, table) in groups.iter().zip(items(Some(node), "group")) {
            let (first, name) = (total, group["name"].as_str().unwrap_or_default());
            total = total.saturating_add(count(group));
            if matches!(name, "honest" | "adversaries") || !self.names.add(name, Selection::of_nodes(first..total)) {
                let label =
                    "wanted: letters, digits, - and _; not the name of a node or another group, nor `honest` or `adversaries`";
                self.mistake(value_span(table, "name"), format!("a group cannot be named {name:?}"), label);
            }
        }
        self.name_nodes(groups, node, total);
        let (maximum, reason) = self.engine.max_nodes();
        if total == 0 {
            self.mistake(value_span(node, "count"), "there are no nodes", "`count` must be at least 1");
        } else if total > maximum {
            let what = format!("{total} nodes, but engine = \"{}\" runs {maximum} at most", self.engine.into_str());
            self.mistake(value_span(node, "count"), what, reason);
        }
        // Later checks take time and memory for each node.
        self.names.count = Some(total).filter(|total| (1..=maximum).contains(total));
    }

    /// Defines the names that groups give to their nodes, which are the last ones of `total`.
    fn name_nodes(&mut self, groups: &[Value], nodes: &SpannedValue<'_>, total: u32) {
        let count = |group: &Value| group["count"].as_u64().unwrap_or_default() as u32;
        let mut first = total.saturating_sub(groups.iter().map(count).fold(0, u32::saturating_add));
        for (group, table) in groups.iter().zip(items(Some(nodes), "group")) {
            for (position, written) in (0..).zip(items(Some(table), "names")) {
                let name = written.get_ref().as_str().unwrap_or_default();
                let is_group = count(group) == 1 && group["name"] == name;
                if position >= count(group) {
                    self.mistake(written.span(), "the group has more names than nodes", "remove this name, or raise `count`");
                } else if name.len() > MAX_NODE_NAME || !is_group && !self.names.add(name, first.saturating_add(position).into())
                {
                    let label = format!(
                        "wanted: up to {MAX_NODE_NAME} letters, digits, - and _; not the name of another node or a group"
                    );
                    self.mistake(written.span(), format!("a node cannot be named {name:?}"), label);
                }
            }
            first = first.saturating_add(count(group));
        }
    }

    /// Defines the names of regions.
    fn name_regions(&mut self, topology: Option<&Topology>) {
        self.names.complete &= topology.is_some();
        if let Some(network) = &self.network {
            for Region { name, nodes } in network.regions() {
                // Some names, such as those with spaces, do not select.
                let _ = self.names.add(name, nodes.clone());
            }
        }
        let Some(Topology::Regions { regions, latency, .. }) = topology else { return };
        self.names.complete &= regions.iter().all(|region| is_defined(latency, &region.name));
        for (Region { name, nodes }, table) in regions.iter().zip(items(self.node("topology"), "region")) {
            let nodes = Selection::of_nodes(nodes.iter(self.names.count.unwrap_or_default()));
            if !self.names.add(name, nodes) {
                self.mistake(value_span(table, "name"), format!("the name {name:?} is taken"), "by another region or a group");
            }
        }
    }
}

/// The items of a list in a table.
pub(super) fn items<'d, 'i>(table: Option<&'d SpannedValue<'i>>, key: &str) -> impl Iterator<Item = &'d SpannedValue<'i>> {
    table.and_then(|table| table.get_ref().get(key)?.get_ref().as_array()).into_iter().flat_map(|list| list.iter())
}

/// Where the value of a key is written; the whole table if it is not.
pub(super) fn value_span(table: &SpannedValue<'_>, key: &str) -> Span {
    table.get_ref().get(key).map_or_else(|| table.span(), |value| value.span())
}

/// Where a key is written; the whole table if it is not.
pub(super) fn key_span(table: &SpannedValue<'_>, key: &str) -> Span {
    let entry = table.get_ref().as_table().and_then(|table| table.get_key_value(key));
    entry.map_or_else(|| table.span(), |(key, _)| key.span())
}
