//! `[draw]`: values that each seed picks from a list, so that a search over seeds also varies the conditions (swarm testing).
//!
//! The table has the same paths as `--set`, with a list at the end of each. A drawn value is applied like such a change.

use crate::preset::check::document::SpannedValue;
use crate::preset::{Preset, PresetError, check};
use crate::values::toml_errors::{Diagnostic, Report, describe};
use rumormill_node::shared_sort::SharedSort;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::sync::Arc;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

pub(crate) const TABLE: &str = "draw";

/// These are settled before anything is drawn.
const FIXED_KEYS: [&str; 4] = ["seed", TABLE, "engine", "transport"];

/// What the seed of a preset has drawn, and from which lists.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Draws {
    drawn: Vec<String>,
    lists: Vec<String>,
    longest_list: usize,
    /// Another seed has to read the file again.
    file: Option<Arc<File>>,
}

#[derive(Debug, PartialEq, Eq)]
struct File {
    origin: String,
    text: String,
}

impl Draws {
    /// `picks` has the drawn value of each list. `source` is the file, followed by the changes.
    pub(crate) fn new(picks: &[Pick<'_, '_>], origin: &str, text: &str, source: &str) -> Self {
        if picks.is_empty() {
            return Self::default();
        }

        let line = |list: &List<'_>, value: &SpannedValue<'_>| {
            format!("{} = {}", list.name(), source.get(value.span()).unwrap_or_default())
        };
        // How often a fault occurs says nothing if it is turned off.
        let is_moot = |pick: &Pick<'_, '_>| picks.iter().any(|other| other.turns_off(pick.list));
        Self {
            drawn: picks.iter().filter(|pick| !is_moot(pick)).map(|pick| line(pick.list, pick.value)).collect(),
            lists: picks.iter().map(|pick| line(pick.list, &pick.list.values)).collect(),
            longest_list: picks.iter().map(|pick| pick.list.len()).max().unwrap_or_default(),
            file: Some(Arc::new(File { origin: origin.to_owned(), text: text.to_owned() })),
        }
    }

    pub(crate) fn longest_list(&self) -> usize {
        self.longest_list
    }

    /// The drawn values as lines of TOML, such as `nodes.count = 5`.
    pub fn drawn(&self) -> &[String] {
        &self.drawn
    }

    /// The table with the lists that no change has pinned; empty if there are none.
    pub fn to_toml(&self) -> String {
        if self.lists.is_empty() { String::new() } else { format!("\n[{TABLE}]\n{}\n", self.lists.join("\n")) }
    }
}

impl Preset {
    /// The same preset with another seed, and with the values that this seed draws.
    ///
    /// # Errors
    /// The drawn values don't fit together.
    pub fn with_seed(&self, seed: u64) -> Result<Self, PresetError> {
        let Some(file) = &self.draws.file else { return Ok(Self { seed, ..self.clone() }) };
        let drawn = check::read_with(&self.name, &file.origin, &file.text, &self.changes, Choice::OfSeed(seed))?;
        Ok(Self { seed, engine: self.engine, transport: self.transport, ..drawn })
    }
}

/// The part of the JSON schema for the table, whose keys depend on the rest of the file.
pub(crate) fn schema() -> Value {
    json!({
        "description": "Values that each seed draws from a list. The keys are paths, as for `--set`.",
        "type": "object",
        "additionalProperties": true,
    })
}

/// How values are picked.
#[derive(Clone, Copy)]
pub(crate) enum Choice {
    OfOwnSeed,
    OfSeed(u64),
    /// The value at this position in each list, or else its last one.
    At(usize),
}

/// The values from which one key is drawn.
pub(crate) struct List<'i> {
    path: Vec<Spanned<DeString<'i>>>,
    /// An array that isn't empty.
    values: SpannedValue<'i>,
}

pub(crate) struct Pick<'l, 'i> {
    list: &'l List<'i>,
    value: &'l SpannedValue<'i>,
}

/// Removes the table from a document, and returns the lists that the user hasn't pinned. The user's values are behind `file_length`.
pub(crate) fn take_lists<'i>(document: &mut DeTable<'i>, file_length: usize, report: &Report) -> Vec<List<'i>> {
    let mut lists = Vec::new();
    if let Some(table) = document.remove(TABLE) {
        collect(table, Vec::new(), &mut lists, report);
    }
    lists.retain(|list| !list.is_pinned(document, file_length));
    lists
}

fn collect<'i>(value: SpannedValue<'i>, path: Vec<Spanned<DeString<'i>>>, lists: &mut Vec<List<'i>>, report: &Report) {
    if let [key] = &path[..]
        && FIXED_KEYS.contains(&key.get_ref().as_ref())
    {
        return report.add(Diagnostic::new(key.span(), format!("`{}` can't be drawn", key.get_ref())).label("remove this line"));
    }

    match value.get_ref() {
        DeValue::Table(table) => {
            let mut entries: Vec<_> = table.iter().collect();
            entries.shared_sort_by_key(|(key, _)| key.span().start);
            for (key, inner) in entries {
                // A path in quotation marks means the same as without.
                let parts = key.get_ref().split('.').map(|part| Spanned::new(key.span(), part.to_owned().into()));
                collect(inner.clone(), path.iter().cloned().chain(parts).collect(), lists, report);
            }
        }
        DeValue::Array(values) if !path.is_empty() && !values.is_empty() => lists.push(List { path, values: value }),
        other => {
            let what = format!("there is nothing to draw from: this is {}", describe(other));
            report.add(Diagnostic::new(value.span(), what).label("wanted: a key with values, as in nodes.count = [3, 5]"));
        }
    }
}

impl<'i> List<'i> {
    fn name(&self) -> String {
        self.path.iter().map(|key| key.get_ref().as_ref()).collect::<Vec<_>>().join(".")
    }

    fn values(&self) -> &[SpannedValue<'i>] {
        self.values.get_ref().as_array().map_or(&[], |values| values)
    }

    fn len(&self) -> usize {
        self.values().len()
    }

    /// Whether the user has set the value, or replaced the array that it is in.
    fn is_pinned(&self, document: &DeTable<'_>, file_length: usize) -> bool {
        let is_users = |value: &SpannedValue<'_>| value.span().start > file_length;
        let mut keys = self.path.iter().map(|key| key.get_ref().as_ref());
        let mut found = keys.next().and_then(|key| document.get(key));
        for key in keys {
            let Some(value) = found else { break };
            found = match value.get_ref() {
                DeValue::Array(_) if is_users(value) => return true,
                DeValue::Array(entries) => key.parse().ok().and_then(|index: usize| entries.get(index)),
                other => other.get(key),
            };
        }
        found.is_some_and(is_users)
    }

    /// Each list has its own random number, so that adding or pinning one doesn't change what the others draw.
    pub(crate) fn pick(&self, choice: Choice, own_seed: u64) -> Pick<'_, 'i> {
        let position_for = |seed: u64| {
            let hash = Sha256::new().chain_update(seed.to_le_bytes()).chain_update(self.name()).finalize();
            let number = hash.first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes));
            (number % self.len() as u64) as usize
        };
        let position = match choice {
            Choice::OfOwnSeed => position_for(own_seed),
            Choice::OfSeed(seed) => position_for(seed),
            Choice::At(position) => position.min(self.len() - 1),
        };
        Pick { list: self, value: &self.values()[position] }
    }
}

impl<'i> Pick<'_, 'i> {
    /// The drawn value as a change of the document.
    pub(crate) fn change(&self) -> DeTable<'i> {
        let mut table = DeTable::new();
        let mut value = self.value.clone();
        for key in self.list.path.iter().rev() {
            table = DeTable::from_iter([(key.clone(), value)]);
            value = Spanned::new(key.span(), DeValue::Table(table.clone()));
        }
        table
    }

    /// Whether it disables the entry that another list is about.
    fn turns_off(&self, other: &List<'_>) -> bool {
        let Some((key, entry)) = self.list.path.split_last() else { return false };
        let is_off = key.get_ref() == "enabled" && self.value.get_ref().as_bool() == Some(false);
        is_off && entry.len() == 2 && other.path.starts_with(entry) && other.path != self.list.path
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::Preset;
    use std::collections::BTreeSet;

    const BASE: &str = "title = ''\nabout = ''\nseed = 1\nduration = '1m'\nnodes.count = 2\ntopology.kind = 'mesh'\n\
                        timeline = [{ every = '5s', fault = { restart = 'all' } }]\n[draw]\n";
    const LISTS: &str = "nodes.count = [3, 4, 5]\n'timeline.0.every' = ['1s', '2s']\ntimeline.0.enabled = [true, false]";

    fn parse(lists: &str, changes: &[&str]) -> Result<Preset, String> {
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::parse_with("mine", &format!("{BASE}{lists}"), &changes).map_err(|error| error.to_string())
    }

    fn of_seeds(changes: &[&str]) -> Vec<Preset> {
        let preset = parse(LISTS, changes).unwrap();
        (1..=60).map(|seed| preset.with_seed(seed).unwrap()).collect()
    }

    #[test]
    fn seeds_draw_every_combination_and_report_it() {
        let presets = of_seeds(&[]);
        let combinations: BTreeSet<_> = presets.iter().map(|preset| preset.draws.drawn()).collect();
        assert_eq!(combinations.len(), 3 * (2 + 1), "a fault that is off has no rate: {combinations:?}");

        for preset in &presets {
            let fixed = parse("", &preset.draws.drawn().iter().map(String::as_str).collect::<Vec<_>>()).unwrap();
            assert_eq!(fixed.with_seed(preset.seed).unwrap().to_toml(), preset.to_toml());
        }
        assert_eq!(parse(LISTS, &["seed = 7"]).unwrap().to_toml(), presets[6].to_toml());
    }

    #[test]
    fn change_pins_a_value_and_leaves_the_others_as_they_were() {
        for (free, pinned) in of_seeds(&[]).iter().zip(of_seeds(&["nodes.count = 7"])) {
            assert_eq!((pinned.nodes.count, &pinned.random_faults), (7, &free.random_faults));
            assert_eq!(pinned.draws.drawn(), &free.draws.drawn()[1..]);
        }
        assert!(of_seeds(&["timeline = []"]).iter().all(|preset| preset.draws.drawn().len() == 1));

        let counts: BTreeSet<_> = of_seeds(&["draw.nodes.count = [6, 9]"]).iter().map(|preset| preset.nodes.count).collect();
        assert_eq!(counts, [6, 9].into());
    }

    #[test]
    fn mistake_is_reported_whichever_value_the_seed_draws() {
        for (lists, wanted) in [
            ("nodes.count = [3, 3, 3, 3, 3, 3, 3, 3, 'many']", "`count` is"),
            ("links.jiter = ['1s']", "did you mean `jitter`?"),
            ("timeline.1.every = ['1s']", "has no entry 1"),
            ("nodes.count = []", "nothing to draw from"),
            ("nodes.count = 3", "nothing to draw from"),
            ("seed = [1, 2]", "can't be drawn"),
        ] {
            let error = parse(lists, &[]).unwrap_err();
            assert!(error.contains(wanted) && error.contains("mine:9:"), "{lists}: {error}");
        }
    }
}
