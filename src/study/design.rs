//! The design of a study: its runs, and the columns of their results.
//!
//! A *key* is a value of the preset that `--vary` names. A *setting* is one combination of the
//! keys' values, and a *run* is one setting with one seed. Its number is
//! `setting * seed count + seed position`, whatever has been done already. A *figure* is a quantity
//! that a run measures.
//!
//! A row of the results has the keys, the program's version, a hash of the study's inputs, and then
//! the run's report and the program's build. The version, the hash and the build tell whether an
//! existing file can be continued.

use super::fingerprint::Fingerprint;
use super::seed_list::{MAX_RUNS, Seeds};
use super::vary::Vary;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::protocol_program::Protocols;
use rumormill_node::proto::Event;
use rumormill_scenario::preset::{AttackKind, BUILT_IN, EngineKind, Fault, preset_change};
use rumormill_scenario::report::{
    Figures, OptionalFigures, ProtocolFigures, RunReport, absent_cell, csv_cells, sort_columns,
    text_cell,
};
use rumormill_scenario::{Preset, PresetError};
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::{BTreeMap, HashMap, HashSet};
use std::str::FromStr;
use std::sync::atomic::AtomicBool;

/// The maximum number of settings in a study, because each has its own preset in memory.
const MAX_SETTINGS: usize = 10_000;

/// The name of the CSV column with the program's version. It follows the columns of the varied
/// keys.
const VERSION: &str = "version";
/// The name of the CSV column with the hash that identifies a study's inputs.
const HASH: &str = "preset_hash";
/// The name of the CSV column with the hash that identifies the program's code.
const BUILD: &str = "build";
/// The name of the CSV column that lists the figures which are only lower bounds.
pub(super) const LOWER_BOUNDS: &str = "lower_bounds";

/// The values of a report that a sweep's CSV row leaves out:
///
/// - The version and the hash, because the study writes its own. The report's hash covers only one
///   setting.
/// - The commit, because the build identifies the code more exactly.
/// - The memory, because several runs share that of the process.
/// - Some kinds of events, because scripts rely on the positions of the columns after them.
const LEFT_OUT: &[&str] = &[
    VERSION,
    "commit",
    HASH,
    "memory_bytes",
    "events_payment",
    "events_peer_messages",
    "events_relayed",
    "events_balances",
    "events_double_spend",
    "events_reachability",
    "events_punched",
    "events_punch_failed",
    "events_value",
    "events_address_forgotten",
    "events_finalized",
    "events_block_built",
    "events_decision_refused",
    "events_block_fetched",
    "events_agreed",
    "events_protocol_failed",
    "events_peer_tip",
    "events_delivery",
    "events_misbehaving",
    "events_pardoned",
    "events_rumor",
    "events_rewards_lost",
    "events_earlier_payment",
];

/// The program version that is written in new rows.
pub(crate) const THIS_VERSION: &str = env!("CARGO_PKG_VERSION");

/// The verdict of a run that ended because of a bug in the program.
pub(crate) const CRASHED: &str = "crashed";

/// The name of a derived figure without a CSV column, which is 1 for a run that has failed and 0
/// for one that has passed.
pub(super) const FAILURE_RATE: &str = "failure_rate";

/// One part of a study that is split across machines: the runs whose number, divided by `count`,
/// leaves `remainder`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Shard {
    remainder: usize,
    count: usize,
}

impl Shard {
    fn contains(self, run: usize) -> bool {
        run % self.count == self.remainder
    }
}

impl FromStr for Shard {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if let Some((part, count)) = text.split_once('/')
            && let (Ok(part), Ok(count)) = (part.parse::<usize>(), count.parse::<usize>())
            && count > 0
            && part <= count
        {
            // Parts may be counted from 1, or from 0 as Kubernetes does: 16/16 is the same as 0/16.
            return Ok(Self { remainder: part % count, count });
        }
        Err("write the part and the number of parts, as in 3/16".to_owned())
    }
}

/// One combination of the varied keys' values, with the preset that results from it.
pub(crate) struct Setting {
    pub values: Vec<String>,
    pub preset: Preset,
}

pub(crate) struct Study {
    /// The study's preset, before any `--vary` values are applied.
    pub base: Preset,
    pub(super) fingerprint: Fingerprint,
    is_built_in: bool,
    /// The report of the study's first run with the protocols as they are now, if it has any.
    trial: Option<RunReport>,
    pub vary: Vec<Vary>,
    pub settings: Vec<Setting>,
    pub seeds: Seeds,
    /// Names of all columns of the results.
    pub columns: Vec<String>,
    /// Names of the columns with measured figures, and [`FAILURE_RATE`].
    pub figures: Vec<String>,
    /// The index of each setting by its values, normalized by [`Vary::identity`].
    setting_by_values: HashMap<Vec<String>, usize>,
}

impl Study {
    /// Creates a study from a preset, its overrides, the varied keys and the seeds. Fails if any
    /// combination of values is invalid.
    pub(crate) fn new(
        preset: &str,
        set: &[String],
        vary: &[Vary],
        seeds: Option<Seeds>,
    ) -> Result<Self, CliError> {
        let base = Preset::find_with(preset, set)?;
        let seeds = seeds.unwrap_or_else(|| base.seed.into());

        // Hash the preset with a fixed seed, because each row has its own.
        let base = base.with_seed(0)?;
        let fingerprint = Fingerprint::new(&base);
        check_size(vary, &seeds)?;

        let mut study = Self {
            base,
            fingerprint,
            is_built_in: BUILT_IN.iter().any(|(name, _)| *name == preset),
            trial: None,
            vary: vary.to_vec(),
            settings: Vec::new(),
            seeds,
            columns: Vec::new(),
            figures: Vec::new(),
            setting_by_values: HashMap::new(),
        };
        // A misused key is a better explanation than whatever its values do to the preset.
        check_keys(vary, &result_columns(&study.empty_report()))?;

        let setting_count = vary.iter().map(|vary| vary.values.len()).product();
        for index in 0..setting_count {
            let setting = read_setting(preset, set, vary, study.values(index))?;
            let normalized =
                vary.iter().zip(&setting.values).map(|(vary, value)| vary.identity(value));
            study.setting_by_values.insert(normalized.collect(), index);
            study.settings.push(setting);
        }
        check_effects(vary, &study.settings)?;

        let report = study.empty_report();
        study.figures =
            report_columns(&report.figures).filter(|name| name != LOWER_BOUNDS).collect();
        study.figures.push(FAILURE_RATE.to_owned());
        study.columns = vary.iter().flat_map(key_columns).chain(result_columns(&report)).collect();
        Ok(study)
    }

    /// Returns a report without results, from which the study's columns are derived.
    fn empty_report(&self) -> RunReport {
        let settings = self.settings.iter().map(|setting| &setting.preset);
        let presets: Vec<_> = [&self.base].into_iter().chain(settings).collect();
        RunReport {
            // A list gets no column, but `None` would get one.
            preset_file: Some(Vec::new()),
            figures: possible_figures(&presets, &self.vary),
            drawn: self.base.draws.drawn().to_vec(),
            ..RunReport::default()
        }
    }

    /// Returns a sentence for each expectation that some settings skip, because it doesn't fit
    /// their values.
    pub(crate) fn skipped_expectations(&self) -> Vec<String> {
        let mut skipped_by = BTreeMap::<&str, Vec<&Setting>>::new();
        for setting in &self.settings {
            for expectation in &setting.preset.skipped_expectations {
                skipped_by.entry(expectation).or_default().push(setting);
            }
        }
        skipped_by
            .iter()
            .map(|(expectation, settings)| {
                format!("Skipped for {}: {expectation}.", self.name(settings))
            })
            .collect()
    }

    /// Formats a list of settings for a message, naming each by its `key=value` pairs.
    fn name(&self, settings: &[&Setting]) -> String {
        if settings.len() == self.settings.len() {
            return "all settings".to_owned();
        }
        let mut names = Vec::new();
        for setting in settings {
            let pairs = self
                .vary
                .iter()
                .zip(&setting.values)
                .map(|(vary, value)| format!("{}={value}", vary.key));
            names.push(pairs.collect::<Vec<_>>().join(" "));
        }
        names.join(", ")
    }

    /// Includes custom protocols in the study's fingerprint, and adds CSV columns for the
    /// protocols' figures and for the values that they set. The columns must be known before the
    /// first row is written, so the values' names come from an extra run with the first setting and
    /// seed, and from the expectations.
    ///
    /// Returns false if the extra run was cut short, because the columns could then differ from
    /// those of the study's other shards.
    pub(crate) fn add_protocols(
        &mut self,
        protocols: &Protocols,
        cancelled: &AtomicBool,
    ) -> Result<bool, CliError> {
        protocols.check_needs(&self.base)?;
        if protocols.is_empty() {
            return Ok(true);
        }

        self.fingerprint.add_protocols(protocols)?;

        let preset = self.preset(0)?;
        // A panic can be ignored here, because the study repeats this run and reports it then.
        let trial = rumormill_node::util::catch_panic(|| {
            super::runs::simulate(&preset, protocols, cancelled)
        });
        protocols.check()?;
        if let Some(trial) = &trial
            && !trial.is_complete
        {
            if let Some(kill) = &trial.kill {
                write_stderr(format_args!("{kill}. To continue, run the same command again"));
            }
            return Ok(false);
        }
        self.trial = trial.map(|trial| trial.report);

        let mut values: BTreeMap<_, _> =
            self.trial.as_ref().map(|trial| trial.figures.values.clone()).unwrap_or_default();
        let expected =
            self.base.expectations.iter().filter_map(|expectation| expectation.what.value_name());
        values.extend(expected.map(|name| (name.to_owned(), Default::default())));

        let cells = csv_cells(&json!({ "values": values, "protocol": ProtocolFigures::default() }));
        let columns: Vec<_> = cells.into_iter().map(|(name, _)| name).collect();
        self.figures.extend_from_slice(&columns);
        self.columns.extend(columns);
        let key_count = keys_of(&self.columns).len();
        sort_columns(&mut self.columns[key_count..]);
        Ok(true)
    }

    /// Adopts the columns of an existing results file if another build has written it with the
    /// same varied keys, because each build can have its own columns.
    pub(crate) fn adopt_columns(&mut self, header: Vec<String>, first_row: &[String]) {
        // Up to 0.1.7, a protocol parameter such as `1M` was taken for a month, and got a second
        // column with its microseconds.
        let keys = keys_of(&self.columns);
        let is_of_months = |column: &String| {
            !keys.contains(column) && keys.iter().any(|key| *column == format!("{key}_us"))
        };
        let has_same_keys = keys_of(&header).iter().filter(|column| !is_of_months(column)).eq(keys);
        if !has_same_keys || !has_sweep_layout(&header) || first_row.len() != header.len() {
            return;
        }

        let version = &first_row[keys_of(&header).len()];
        let build = header.iter().position(|column| column == BUILD).map(|index| &first_row[index]);
        if version != THIS_VERSION || build != Some(&self.fingerprint.build) {
            self.columns = header;
        }
    }

    /// Returns one preset for each distinct network file in the study, starting with the base
    /// preset.
    pub(crate) fn presets_by_network(&self) -> Vec<&Preset> {
        let mut seen = HashSet::new();
        let all = self.settings.iter().map(|setting| &setting.preset);
        [&self.base]
            .into_iter()
            .chain(all)
            .filter(|preset| seen.insert(preset.topology.file().map(|file| file.path())))
            .collect()
    }

    /// Returns the hash that identifies the inputs of a setting: that of the study, plus that of a
    /// network file which only `--vary` names.
    fn setting_hash(&self, setting: usize) -> String {
        let network_hash = |preset: &Preset| preset.topology.file().map(|file| file.hash());
        match network_hash(&self.settings[setting].preset) {
            Some(own) if Some(own) != network_hash(&self.base) => {
                format!("{}+{own}", self.fingerprint)
            }
            _ => self.fingerprint.to_string(),
        }
    }

    /// Returns the index of each key's value in a setting. As the setting's number increases, the
    /// last key changes fastest.
    fn positions(&self, setting: usize) -> Vec<usize> {
        let mut positions = Vec::new();
        let mut rest = setting;
        for vary in self.vary.iter().rev() {
            positions.push(rest % vary.values.len());
            rest /= vary.values.len();
        }
        positions.reverse();
        positions
    }

    fn values(&self, setting: usize) -> Vec<String> {
        self.positions(setting)
            .into_iter()
            .zip(&self.vary)
            .map(|(position, vary)| vary.values[position].clone())
            .collect()
    }

    /// Returns the lines of a chart over `key`: for each combination of the other keys, the
    /// settings with this key's values in [order](Vary::order).
    pub(super) fn lines(&self, key: usize) -> Vec<Vec<usize>> {
        let order = self.vary[key].order();
        // The distance between two settings that differ only by one position of this key.
        let stride: usize = self.vary[key + 1..].iter().map(|vary| vary.values.len()).product();

        // Each line has one setting with the key's first value.
        let starts = (0..self.settings.len())
            .filter(|setting| (setting / stride).is_multiple_of(order.len()));
        starts
            .map(|start| order.iter().map(|position| start + position * stride).collect())
            .collect()
    }

    /// Formats a setting's values of all keys but `key`, which label its line in a chart:
    /// `links.loss = 5%, relay.fan_out = 3`.
    pub(super) fn other_values(&self, key: usize, setting: usize) -> String {
        let mut pairs = Vec::new();
        for (index, vary) in self.vary.iter().enumerate() {
            if index != key && vary.values.len() > 1 {
                pairs.push(format!("{} = {}", vary.key, self.settings[setting].values[index]));
            }
        }
        pairs.join(", ")
    }

    /// Returns the CSV cells with a setting's values of the varied keys, to match [`key_columns`].
    fn key_cells(&self, setting: usize) -> Vec<String> {
        let mut cells = Vec::new();
        for (position, vary) in self.positions(setting).into_iter().zip(&self.vary) {
            cells.push(text_cell(&vary.values[position]));
            if let Some((unit, numbers)) = &vary.numbers
                && !unit.is_empty()
            {
                cells.push(numbers[position].to_string());
            }
        }
        cells
    }

    fn seed_count(&self) -> usize {
        self.seeds.all().len()
    }

    /// Returns the number of all runs.
    pub(crate) fn len(&self) -> usize {
        self.settings.len() * self.seed_count()
    }

    /// Returns the numbers of the runs of a shard. All settings run with the first seed, then with
    /// the next one, so that the first results show the whole study.
    pub(crate) fn runs(&self, shard: Shard) -> impl Iterator<Item = usize> {
        let settings = self.settings.len();
        let seeds = self.seed_count();
        let numbers = (0..seeds)
            .flat_map(move |seed| (0..settings).map(move |setting| setting * seeds + seed));
        numbers.filter(move |run| shard.contains(*run))
    }

    /// Returns the index of a run's setting.
    pub(crate) fn setting(&self, run: usize) -> usize {
        run / self.seed_count()
    }

    /// Returns the position of a run's seed among all seeds.
    pub(super) fn seed_position(&self, run: usize) -> usize {
        run % self.seed_count()
    }

    pub(crate) fn seed(&self, run: usize) -> u64 {
        self.seeds.all()[self.seed_position(run)]
    }

    /// Returns the preset of a run, with its seed and the random values drawn from that.
    pub(crate) fn preset(&self, run: usize) -> Result<Preset, PresetError> {
        self.settings[self.setting(run)].preset.with_seed(self.seed(run))
    }

    /// Returns the cells of a run's CSV row. `report` is `None` if the run has crashed.
    pub(crate) fn row(&self, run: usize, report: Option<&RunReport>) -> Vec<String> {
        let known = match report {
            Some(report) => csv_cells(report),
            None => {
                let Preset { name, changes, .. } = &self.settings[self.setting(run)].preset;
                csv_cells(&json!({
                    "preset": name,
                    "seed": self.seed(run),
                    "set": changes,
                    "verdict": CRASHED,
                    "failure": "Rumormill itself has crashed",
                }))
            }
        };
        let mut known: HashMap<_, _> = known.into_iter().collect();
        known.insert(BUILD.to_owned(), self.fingerprint.build.clone());

        let mut row = self.key_cells(self.setting(run));
        row.extend([THIS_VERSION.to_owned(), self.setting_hash(self.setting(run))]);
        for name in &self.columns[row.len()..] {
            let absent = if report.is_some() { absent_cell(name) } else { "" };
            row.push(known.get(name).map_or(absent, String::as_str).to_owned());
        }
        row
    }

    /// Returns the content of a column in a row.
    pub(crate) fn cell<'r>(&self, row: &'r [String], name: &str) -> &'r str {
        self.columns.iter().position(|column| column == name).map_or("", |index| &row[index])
    }

    /// Returns the version of the program that wrote a row.
    pub(crate) fn version<'r>(&self, row: &'r [String]) -> &'r str {
        self.cell(row, VERSION)
    }

    /// Returns the build of the program that wrote a row. It's empty in rows from before 0.2.0.
    pub(super) fn build<'r>(&self, row: &'r [String]) -> &'r str {
        self.cell(row, BUILD)
    }

    /// Returns whether the CSV row of a run differs from what the protocols make of that run now.
    /// Only the first run is tried. That can reveal changes which no hash covers, such as in a
    /// module that a program loads by a computed name.
    pub(super) fn is_contradicted(&self, run: usize, row: &[String]) -> bool {
        let (0, Some(trial)) = (run, &self.trial) else { return false };
        self.cell(row, "verdict") != trial.verdict.into_str()
            || Some(self.cell(row, "trace_hash")) != trial.trace_hash.as_deref()
    }

    /// Returns whether another version of the program wrote this CSV row for the same built-in
    /// preset and overrides. That version's preset may have differed, and with it the row's hash.
    fn has_earlier_built_in(&self, row: &[String]) -> bool {
        // The cell lists the assignments of `--set`, and one for each varied key.
        let set = self.cell(row, "set");
        let changes = &self.base.changes;
        let assignments = changes.concat().matches(" = ").count() + self.vary.len();
        let has_same_changes = changes.iter().all(|change| set.contains(change))
            && set.matches(" = ").count() == assignments;

        self.is_built_in
            && self.version(row) != THIS_VERSION
            && self.cell(row, "preset") == self.base.name
            && has_same_changes
    }

    /// Returns the number of the run that a CSV row is for, or `None` if its values or its seed
    /// aren't requested this time. Fails if the row is not from this study.
    pub(crate) fn find(&self, row: &[String]) -> Result<Option<usize>, String> {
        self.check_preset(row)?;

        let values: Vec<_> =
            self.vary.iter().map(|vary| vary.identity(self.cell(row, &vary.key))).collect();
        let Some(&setting) = self.setting_by_values.get(&values) else { return Ok(None) };
        self.check_network(row, setting)?;

        let Ok(seed) = self.cell(row, "seed").parse::<u64>() else { return Ok(None) };
        let Ok(position) = self.seeds.all().binary_search(&seed) else { return Ok(None) };
        Ok(Some(setting * self.seed_count() + position))
    }

    /// Checks that a row comes from this study's preset, overrides and protocols.
    fn check_preset(&self, row: &[String]) -> Result<(), String> {
        let hash = self.cell(row, HASH);
        let has_same_preset = self.fingerprint.has_same_preset(hash, self.version(row))
            || self.has_earlier_built_in(row);
        if has_same_preset && self.fingerprint.has_same_programs(hash) {
            return Ok(());
        }

        let preset = self.cell(row, "preset");
        let name = &self.base.name;
        Err(if preset != name {
            format!("it has results of the preset {preset}, and this is {name}")
        } else if has_same_preset {
            format!(
                "it has results of the preset {name} with another protocol: the command of \
                 --protocol or one of its files has changed since"
            )
        } else {
            format!(
                "it has results of the preset {name} with other values: the file or --set has \
                 changed since"
            )
        })
    }

    /// Checks that the network file of a row's setting hasn't changed since the row was written.
    fn check_network(&self, row: &[String], setting: usize) -> Result<(), String> {
        // Rows of other builds are only shown and never continued, so they needn't match. Those of
        // 0.1.0 don't have the network's hash at all.
        let is_of_this_build =
            self.version(row) == THIS_VERSION && self.build(row) == self.fingerprint.build;
        if self.cell(row, HASH) == self.setting_hash(setting) || !is_of_this_build {
            return Ok(());
        }

        let file = self.settings[setting].preset.topology.file();
        let network = file.map(|file| file.path().display().to_string()).unwrap_or_default();
        Err(format!("it has results of the network {network}, which has changed since"))
    }

    /// Explains how the columns `found` in an existing file differ from those of this study.
    pub(crate) fn difference(&self, found: &[String]) -> String {
        if !found.iter().any(|column| column == HASH) {
            return "this file exists, and has no results of a sweep, whose first line names the \
                    columns"
                .to_owned();
        }
        if !has_sweep_layout(found) {
            return "it is a report of `rumormill cluster`, or its columns were rearranged"
                .to_owned();
        }

        let there = list_keys(found);
        let here = list_keys(&self.columns);
        if there != here {
            return format!(
                "it has the results of another sweep, which varies {there}; this one varies {here}"
            );
        }

        if let Some(missing) = self.columns.iter().find(|column| !found.contains(column)) {
            return format!(
                "the column {missing} is missing. Another version of the program may have written \
                 it"
            );
        }
        match found.iter().find(|column| !self.columns.contains(column)) {
            Some(extra) => format!("the column {extra} is not part of the results. Remove it"),
            None => "its columns are in another order".to_owned(),
        }
    }
}

/// Returns the leading columns of a header, which are those of the varied keys.
fn keys_of(columns: &[String]) -> &[String] {
    &columns[..columns.iter().take_while(|column| *column != VERSION).count()]
}

/// Returns whether a header has the version and then the hash after its keys, as a sweep's does.
fn has_sweep_layout(columns: &[String]) -> bool {
    columns.get(keys_of(columns).len() + 1).is_some_and(|column| column == HASH)
}

/// Lists the varied keys in a header, for a message.
fn list_keys(columns: &[String]) -> String {
    let mut keys = keys_of(columns).to_vec();
    // Leave out the column after a key that has its values as numbers, such as `links.latency_us`.
    keys.dedup_by(|column, key| {
        column.strip_prefix(&**key).is_some_and(|unit| unit.starts_with('_'))
    });
    if keys.is_empty() { "no key".to_owned() } else { keys.join(", ") }
}

/// Rejects a varied key that is given twice, or that is one of the `result_columns`.
fn check_keys(vary: &[Vary], result_columns: &[String]) -> Result<(), CliError> {
    for (index, Vary { key, .. }) in vary.iter().enumerate() {
        let problem = if key == "seed" {
            "use --seeds"
        } else if vary[..index].iter().any(|other| other.key == *key) {
            "write all values of a key in one --vary"
        } else if result_columns.contains(key) {
            "this key does not change the results"
        } else {
            continue;
        };
        return Err(CliError::Usage(format!("--vary {key}: {problem}")));
    }
    Ok(())
}

/// Returns the columns of a varied key: its values as they are written and, if they have a unit, as
/// numbers.
fn key_columns(vary: &Vary) -> impl Iterator<Item = String> {
    let unit = vary.numbers.as_ref().map(|(unit, _)| unit).filter(|unit| !unit.is_empty());
    let number = unit.map(|unit| format!("{}_{unit}", vary.key));
    std::iter::once(vary.key.clone()).chain(number)
}

fn check_size(vary: &[Vary], seeds: &Seeds) -> Result<(), CliError> {
    let settings =
        vary.iter().fold(1_u128, |product, vary| product.saturating_mul(vary.values.len() as u128));
    let seeds = seeds.all().len() as u128;
    let runs = settings.saturating_mul(seeds);
    if settings > MAX_SETTINGS as u128 || runs > MAX_RUNS as u128 {
        return Err(CliError::Usage(format!(
            "{settings} settings with {seeds} seeds are {runs} runs. A sweep can have \
             {MAX_SETTINGS} settings and {MAX_RUNS} runs: vary fewer keys, use ranges with a \
             number of values such as 1s..10s/4, or fewer --seeds"
        )));
    }
    Ok(())
}

/// Loads the preset with one combination of the varied keys' values. Fails if it is invalid, or
/// runs on sockets.
fn read_setting(
    preset: &str,
    set: &[String],
    vary: &[Vary],
    values: Vec<String>,
) -> Result<Setting, CliError> {
    let pairs: Vec<_> =
        vary.iter().zip(&values).map(|(vary, value)| format!("{}={value}", vary.key)).collect();
    let invalid =
        |error: String| CliError::Usage(format!("--vary {}: {error}", pairs.join(" --vary ")));
    let varied = pairs
        .iter()
        .map(|pair| preset_change(pair))
        .collect::<Result<Vec<_>, _>>()
        .map_err(invalid)?;
    let found = Preset::find_with(preset, &[set, &varied].concat());
    let preset = found.map_err(|error| match error {
        // The preset has been read with `--set` alone, so the varied values are to blame.
        PresetError::Wrong { report, .. } => {
            CliError::Usage(format!("--vary {}:\n\n{report}", pairs.join(" --vary ")))
        }
        PresetError::NotFound(_) => invalid(error.to_string()),
    })?;
    if preset.engine == EngineKind::Sockets {
        let fix = match preset.rejected_by(EngineKind::Simulation) {
            Some(reason) => reason,
            None => "To simulate it, add --set engine=simulation".to_owned(),
        };
        return Err(CliError::Usage(format!(
            "PRESET: {} runs on sockets. There, nodes run in real time, so that runs slow each \
             other down, and a seed does not repeat its run. {fix}",
            preset.name
        )));
    }
    Ok(Setting { values, preset })
}

/// Refuses a varied key whose values all give the same preset, because another key replaces it.
fn check_effects(vary: &[Vary], settings: &[Setting]) -> Result<(), CliError> {
    for (position, varied) in vary.iter().enumerate() {
        if varied.values.len() > 1 && !has_effect(position, settings) {
            return Err(CliError::Usage(format!(
                "--vary {}: it has no effect, because all of its values give the same preset. \
                 Remove it, or the --vary that replaces it",
                varied.key
            )));
        }
    }
    Ok(())
}

/// Returns whether any two settings that differ only in the key at `position` have different
/// presets.
fn has_effect(position: usize, settings: &[Setting]) -> bool {
    let mut first_of_group = HashMap::new();
    settings.iter().any(|Setting { values, preset }| {
        let others = (&values[..position], &values[position + 1..]);
        let content = (preset.to_toml(), preset.draws.to_toml());
        *first_of_group.entry(others).or_insert_with(|| content.clone()) != content
    })
}

/// Returns an empty set of the figures that a study can have, to derive its columns from. Those
/// about double spends, fees, routers and bans are included only where a run can have them, so that
/// other files have no empty columns for them.
fn possible_figures(presets: &[&Preset], vary: &[Vary]) -> Figures {
    let any = |has: fn(&Preset) -> bool| presets.iter().any(|preset| has(preset));
    let varies = |ending: &str| vary.iter().any(|vary| vary.key.ends_with(ending));

    let has_fees = any(|preset| preset.traffic.own_fees().is_some()) || varies("_fee");
    let has_routers = any(|preset| preset.nodes.have_routers()) || varies(".nat");
    Figures::unknown(OptionalFigures {
        double_spends: any(has_double_spend),
        fees: has_fees,
        routers: has_routers,
        bans: any(has_adversaries),
    })
}

fn has_double_spend(preset: &Preset) -> bool {
    preset.adversaries.iter().any(|some| matches!(some.attack, AttackKind::DoubleSpend { .. }))
        || preset.faults().any(|fault| matches!(fault, Fault::DoubleSpend { .. }))
}

fn has_adversaries(preset: &Preset) -> bool {
    !preset.adversaries.is_empty()
        || preset.faults().any(|fault| matches!(fault, Fault::Misbehave { .. }))
}

/// Returns the names of the CSV columns that follow those of the varied keys.
fn result_columns(report: &RunReport) -> Vec<String> {
    let mut columns = vec![VERSION.to_owned(), HASH.to_owned()];
    columns.extend(report_columns(report));
    columns.push(BUILD.to_owned());
    sort_columns(&mut columns);
    columns
}

/// Returns the CSV column names for an empty report or its figures, followed by one for each kind
/// of event that a run can count.
fn report_columns(report: &impl Serialize) -> impl Iterator<Item = String> {
    let events = Event::NAMES.iter().filter(|name| !Event::READINGS.contains(name));
    let events = json!({ "events": events.map(|name| (*name, 0)).collect::<Value>() });
    let names = csv_cells(report).into_iter().chain(csv_cells(&events)).map(|(name, _)| name);
    names.filter(|name| !LEFT_OUT.contains(&name.as_str()))
}
