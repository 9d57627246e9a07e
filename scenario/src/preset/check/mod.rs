//! Turns a TOML document into a [`Preset`]. The tables are read one by one, so that one run reports
//! all mistakes.
//!
//! Each table is first checked against the schema and converted for serde (`document` and
//! `fault_table`). Then come the rules that a schema cannot express (`nodes`, `topology`,
//! `timeline`, `timeline_faults`, `expectations` and `rules`). A table with a mistake is left out,
//! and so are the rules that need it.
//!
//! No entry's check goes through all other entries, nodes or links: what it needs of them is
//! indexed once.

pub(super) mod document;
mod expectations;
pub(super) mod fault_table;
mod names;
mod network_file;
mod nodes;
mod rules;
mod shared_keys;
mod short_form;
mod similar_names;
mod single_values;
mod timeline;
mod timeline_faults;
mod topology;

pub(super) use document::SpannedValue;
pub use shared_keys::{SHARED_TABLES, SharedKey};
pub(super) use single_values::is_valid_at;
pub use single_values::{read_fault, read_param};

use super::format::schema::{Variant, schema};
use super::{
    Adversaries, Chain, Draws, EngineKind, Expectation, Nodes, Preset, StagePanel, TrafficRate,
    Trigger, Tuning,
};
use crate::topology::NetworkFile;
use crate::values::Selection;
use crate::values::toml_errors::{Diagnostic, Diagnostics, Span};
use document::{Checker, KeyValue};
use names::NodeNames;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::time::Duration;
use toml::de::DeTable;

/// Checks a TOML document and converts it to a preset without a name, adding mistakes to `report`.
/// Returns `None` if the mistakes prevent building a preset. A network file is found relative to
/// `file_name`.
pub(super) fn check(
    document: &DeTable<'_>,
    file_name: &str,
    report: &Diagnostics,
) -> Option<Preset> {
    let mut reader = Reader::new(report, document);
    let preset = reader.read_preset(file_name)?;
    reader.check_hash_rates(&preset);
    reader.check_message_limits(&preset);
    Some(preset)
}

/// Reads a preset's document table by table, and keeps what the checks of one table need to know
/// about the others.
struct Reader<'d, 'i> {
    report: &'d Diagnostics,
    schema: Variant<'static>,
    entries: Vec<KeyValue<'d, 'i>>,
    names: NodeNames,
    engine: EngineKind,
    /// The duration of the run, if the preset gives a valid one.
    duration: Option<Duration>,
    /// The network from the file that `[topology]` names, if any.
    network: Option<NetworkFile>,
}

impl<'d, 'i> Reader<'d, 'i> {
    fn new(report: &'d Diagnostics, document: &'d DeTable<'i>) -> Self {
        let schema = Variant(schema());
        let names = NodeNames::default();
        let checker = Checker::new(report, &names);
        let entries = checker.entries(&[schema], "the preset", document);
        checker.check_required(schema, "the preset", &(0..0), &entries);
        Self {
            report,
            schema,
            entries,
            names,
            engine: EngineKind::default(),
            duration: None,
            network: None,
        }
    }

    fn read_preset(&mut self, file_name: &str) -> Option<Preset> {
        self.engine = self.read("engine").unwrap_or_default();
        self.duration = self.read("duration");
        let seed = self.read("seed");
        let measure_from = self.read("measure_from");

        // The network file, groups, regions and adversaries define names that the other tables use.
        self.read_network_file(file_name);
        self.name_groups();
        let topology = self.read_topology();
        let adversaries = self.read_adversaries();

        let (nodes, joins) = self.read_nodes().unzip();
        let seek_peers = nodes.as_ref().is_some_and(Nodes::seek_peers);
        let edges =
            topology.as_ref().and_then(|topology| self.check_topology(topology, seed, seek_peers));
        let links = self.read_links(edges.as_deref(), seek_peers);
        let timeline = self.read_timeline(nodes.as_ref(), joins.unwrap_or_default(), edges);
        let expectations = self.read_expectations(measure_from, &adversaries, &timeline.triggers);
        let Tuning { relay, sync, reputation, discovery, timing } = self.read_tuning();

        let stem = std::path::Path::new(file_name).file_stem().unwrap_or_default();
        let title = self.read("title").unwrap_or_else(|| stem.to_string_lossy().into_owned());
        let about = self.read("about").unwrap_or_default();
        let (topology, additional_links) =
            topology.map(|table| (table.topology, table.links)).unzip();

        Some(Preset {
            title,
            about,
            headline: self.read_headline(),
            speed: self.read("speed"),
            engine: self.engine,
            transport: self.read("transport").unwrap_or_default(),
            duration: self.duration,
            measure_from,
            is_judged: self.read("judged").unwrap_or(true),
            chain: self.read_chain(nodes.as_ref()),
            additional_links: additional_links.unwrap_or_default(),
            links,
            relay,
            sync,
            reputation,
            discovery,
            timing,
            traffic: self.read_traffic(),
            timeline: timeline.faults,
            random_faults: timeline.random_faults,
            story: timeline.story,
            triggers: timeline.triggers,
            manual: timeline.manual,
            adversaries,
            expectations,
            params: self.read("params").unwrap_or_default(),
            stage: self.read_stage(),
            needs_protocol: self.read("needs_protocol"),
            main_panel: self.read("main_panel"),
            // The `read` module fills in these fields afterwards.
            name: String::new(),
            changes: Vec::new(),
            warnings: Vec::new(),
            skipped_expectations: Vec::new(),
            draws: Draws::default(),
            // The required values come last, so that the others are checked even if one of these is
            // missing.
            seed: seed?,
            nodes: nodes?,
            topology: topology?,
        })
    }

    /// Reads the `[[adversary]]` tables, and defines the names `honest` and `adversaries`.
    fn read_adversaries(&mut self) -> Vec<Adversaries> {
        let written: Vec<(Adversaries, _)> = self.read_list("adversary");
        self.check_adversaries(&written);
        let adversaries = without_tables(written);
        self.names.add_roles(self.nodes_of(&adversaries));
        adversaries
    }

    fn nodes_of(&self, adversaries: &[Adversaries]) -> Selection {
        let selections: Vec<_> = adversaries.iter().map(|entry| &entry.nodes).collect();
        Selection::union(&selections, self.count())
    }

    fn read_expectations(
        &mut self,
        measure_from: Option<Duration>,
        adversaries: &[Adversaries],
        triggers: &[Trigger],
    ) -> Vec<Expectation> {
        let written = self.read_list_with_added_nodes("expect");
        self.check_measure_from(measure_from, &written);
        self.check_steps(&written, triggers);
        let adversaries = self.nodes_of(adversaries);
        for (expectation, table) in &written {
            self.check_expectation(expectation, table, &adversaries);
        }
        without_tables(written)
    }

    fn read_chain(&self, nodes: Option<&Nodes>) -> Chain {
        let chain = self.read("chain");
        self.check_chain(chain.as_ref(), nodes);
        chain.unwrap_or_default()
    }

    fn read_traffic(&self) -> TrafficRate {
        let traffic = self.read("traffic");
        self.check_traffic(traffic.as_ref());
        traffic.unwrap_or_default()
    }

    fn read_stage(&self) -> Vec<StagePanel> {
        let stage: Vec<StagePanel> = self.read("stage").unwrap_or_default();
        if let Some(written) = self.top_level("stage") {
            self.check_stage(&stage, written);
        }
        stage
    }

    /// Reads the tuning tables, such as `[relay]`, which `node.toml` has too.
    fn read_tuning(&self) -> Tuning {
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

    /// Returns the number of nodes, or 0 if a mistake leaves it unknown, so that no rule finds a
    /// node to complain about.
    fn count(&self) -> u32 {
        self.names.count.unwrap_or_default()
    }

    /// Returns the unconverted TOML value of a top-level key, with its position in the file.
    fn top_level(&self, key: &str) -> Option<&'d SpannedValue<'i>> {
        self.entries.iter().find(|entry| entry.key == key).map(|entry| entry.value)
    }

    /// Checks and converts the value of a top-level key. Returns `None` if it is missing or has
    /// mistakes.
    fn read<T: DeserializeOwned>(&self, key: &'static str) -> Option<T> {
        let written = self.top_level(key)?;
        self.convert(written, |checker| checker.value(self.schema.property(key)?, key, "", written))
    }

    /// Reads a top-level array of tables, skipping those with mistakes. Each result comes with its
    /// TOML table.
    fn read_list<T: DeserializeOwned>(&self, key: &'static str) -> Vec<(T, &'d SpannedValue<'i>)> {
        let Some(written) = self.top_level(key) else { return Vec::new() };
        let Some(tables) = written.get_ref().as_array() else {
            // Read the value only to report that it isn't an array.
            self.read::<Value>(key);
            return Vec::new();
        };
        let read = |written: &'d SpannedValue<'i>| {
            let items = &self.schema.property(key)?["items"];
            Some((
                self.convert(written, |checker| checker.item(items, key, key, written))?,
                written,
            ))
        };
        tables.iter().filter_map(read).collect()
    }

    /// Reads a top-level array of tables like `read_list`, but lets them also name the nodes that
    /// the timeline adds.
    fn read_list_with_added_nodes<T: DeserializeOwned>(
        &mut self,
        key: &'static str,
    ) -> Vec<(T, &'d SpannedValue<'i>)> {
        let faults = self.timeline_tables().filter_map(|entry| entry.get_ref().get("fault"));
        let added = faults.filter(|fault| fault.get_ref().get("add").is_some()).count();

        let count = self.names.count;
        self.names.count = count.map(|count| count.saturating_add(added as u32));
        let list = self.read_list(key);
        self.names.count = count;
        list
    }

    /// Iterates over the TOML tables of all timeline entries, including those with mistakes.
    fn timeline_tables(&self) -> impl Iterator<Item = &'d SpannedValue<'i>> {
        self.top_level("timeline")
            .and_then(|list| list.get_ref().as_array())
            .into_iter()
            .flat_map(|list| list.iter())
    }

    /// Runs `check` on a value, and deserializes the JSON that it returns. Returns `None` if the
    /// check has found a mistake, or couldn't resolve a selection of nodes.
    fn convert<T: DeserializeOwned>(
        &self,
        written: &SpannedValue<'_>,
        check: impl FnOnce(&Checker<'_>) -> Option<Value>,
    ) -> Option<T> {
        let earlier_mistakes = self.report.len();
        let checker = Checker::new(self.report, &self.names);
        let value = check(&checker)?;
        if self.report.len() > earlier_mistakes || checker.unresolved.get() {
            return None;
        }
        T::deserialize(value)
            .map_err(|error| self.report.add(Diagnostic::new(written.span(), error.to_string())))
            .ok()
    }
}

fn without_tables<T>(written: Vec<(T, &SpannedValue<'_>)>) -> Vec<T> {
    written.into_iter().map(|(value, _)| value).collect()
}

/// Iterates over the items of the array under `key` in a table. Yields nothing if either is
/// missing.
pub(super) fn items<'d, 'i>(
    table: Option<&'d SpannedValue<'i>>,
    key: &str,
) -> impl Iterator<Item = &'d SpannedValue<'i>> {
    table
        .and_then(|table| table.get_ref().get(key)?.get_ref().as_array())
        .into_iter()
        .flat_map(|list| list.iter())
}

/// Returns the span of the value of `key` in a table, or of the whole table if the key is missing.
fn value_span(table: &SpannedValue<'_>, key: &str) -> Span {
    table.get_ref().get(key).map_or_else(|| table.span(), |value| value.span())
}

/// Returns the span of `key` in a table, or of the whole table if the key is missing.
fn key_span(table: &SpannedValue<'_>, key: &str) -> Span {
    let entry = table.get_ref().as_table().and_then(|table| table.get_key_value(key));
    entry.map_or_else(|| table.span(), |(key, _)| key.span())
}
