//! The second stage: each seed picks values from the lists in `[draw]`, so that a search over seeds
//! also varies the conditions (swarm testing).
//!
//! The table has the same paths as `--set`, with a list at the end of each. A drawn value is merged
//! like such a change. A value of `--set` pins its key, whose list is then ignored.

use super::Draft;
use super::merge::merge_table;
use super::sources::{Origin, Sources};
use crate::limits::{CHECKED_DRAWS, MAX_DRAWN_PATH};
use crate::preset::check::{SpannedValue, is_valid_at};
use crate::preset::format::cursor::SchemaCursor;
use crate::preset::{DRAW_TABLE, Draws, PresetFile, schema};
use crate::values::toml_errors::{Diagnostic, Diagnostics, describe, whole};
use sha2::{Digest, Sha256};
use std::collections::BTreeSet;
use std::sync::Arc;
use toml::Spanned;
use toml::de::{DeString, DeTable, DeValue};

/// The keys that `[draw]` can't set, because they are settled before anything is drawn.
const FIXED_KEYS: [&str; 4] = ["seed", DRAW_TABLE, "engine", "transport"];

/// How a value is picked from each list in `[draw]`: by a seed, or by its position.
#[derive(Clone, Copy)]
pub(super) enum DrawMode {
    OfOwnSeed,
    OfSeed(u64),
    /// Picks the value at this position in each list, or the last one of a shorter list.
    At(usize),
}

/// Replaces the table `[draw]` with one value from each of its lists.
pub(super) fn draw(draft: &mut Draft<'_>, mode: DrawMode) -> Draws {
    let lists = take_lists(draft);
    let own_seed =
        draft.document.get("seed").and_then(|seed| whole(seed.get_ref())).unwrap_or_default();
    let picks: Vec<_> = lists.iter().map(|list| list.pick(mode, own_seed)).collect();
    for pick in &picks {
        merge_table(&mut draft.document, &pick.change(), schema(), &draft.report);
    }
    record(&picks, draft.sources)
}

/// Returns the positions in the `[draw]` lists that are tried when a preset is checked for
/// mistakes.
///
/// Reading the preset with every position would take quadratic time. So only the first few are
/// tried, along with later ones whose value doesn't suit its key.
pub(super) fn positions_to_check(mut draft: Draft<'_>) -> Vec<usize> {
    let lists = take_lists(&mut draft);
    let longest = lists.iter().map(|list| list.values().len()).max().unwrap_or_default();
    let first = 0..longest.min(CHECKED_DRAWS);
    let unsuitable = lists.iter().filter_map(|list| list.first_unsuitable(CHECKED_DRAWS));
    first.chain(unsuitable.take(CHECKED_DRAWS)).collect()
}

/// Removes the `[draw]` table from the document, and returns the lists whose keys the user hasn't
/// pinned with `--set`.
fn take_lists<'t>(draft: &mut Draft<'t>) -> Vec<DrawList<'t>> {
    let mut lists = Vec::new();
    if let Some(table) = draft.document.remove(DRAW_TABLE) {
        collect_lists(&table, Vec::new(), &mut lists, &draft.report);
    }
    lists.retain(|list| !list.is_pinned(draft));
    lists
}

fn collect_lists<'t>(
    value: &SpannedValue<'t>,
    path: Vec<Spanned<DeString<'t>>>,
    lists: &mut Vec<DrawList<'t>>,
    report: &Diagnostics,
) {
    if let [key] = &path[..]
        && FIXED_KEYS.contains(&key.get_ref().as_ref())
    {
        return report.add(
            Diagnostic::new(key.span(), format!("`{}` can't be drawn", key.get_ref()))
                .label("remove this line"),
        );
    }
    if let Some(key) = path.get(MAX_DRAWN_PATH) {
        return report.add(Diagnostic::new(
            key.span(),
            format!("this path has more than {MAX_DRAWN_PATH} keys"),
        ));
    }

    match value.get_ref() {
        DeValue::Table(table) => {
            let mut entries: Vec<_> = table.iter().collect();
            entries.sort_by_key(|(key, _)| key.span().start);
            for (key, inner) in entries {
                // A path in quotation marks means the same as without.
                let parts = key
                    .get_ref()
                    .split('.')
                    .map(|part| Spanned::new(key.span(), part.to_owned().into()));
                collect_lists(inner, path.iter().cloned().chain(parts).collect(), lists, report);
            }
        }
        DeValue::Array(values) if !path.is_empty() && !values.is_empty() => {
            lists.push(DrawList { path, values: value.clone() })
        }
        other => {
            let what = format!("there is nothing to draw from: this is {}", describe(other));
            report.add(
                Diagnostic::new(value.span(), what)
                    .label("wanted: a key with values, as in nodes.count = [3, 5]"),
            );
        }
    }
}

/// Records which values were drawn from which lists, for reports and for the next seed.
fn record(picks: &[Pick<'_, '_>], sources: &Sources<'_>) -> Draws {
    if picks.is_empty() {
        return Draws::default();
    }

    let file = PresetFile { name: sources.file_name.to_owned(), text: sources.file.to_owned() };
    let mut draws = Draws { file: Some(Arc::new(file)), ..Draws::default() };
    let disabled: BTreeSet<_> =
        picks.iter().filter(|pick| pick.disables()).map(|pick| pick.list.entry()).collect();
    for Pick { list, value } in picks {
        draws.lists.push(list.line(&list.values, sources));
        // The other values of a disabled entry, such as how often its fault occurs, have no effect
        // and aren't listed.
        if list.is_switch() || !disabled.contains(&list.entry()) {
            draws.drawn.push(list.line(value, sources));
        }
    }
    draws
}

/// A list in `[draw]`: a key's path, and the values from which one is picked for it.
struct DrawList<'t> {
    path: Vec<Spanned<DeString<'t>>>,
    /// The values to draw from, as a TOML array that isn't empty.
    values: SpannedValue<'t>,
}

impl<'t> DrawList<'t> {
    fn keys(&self) -> impl Iterator<Item = &str> {
        self.path.iter().map(|key| key.get_ref().as_ref())
    }

    fn name(&self) -> String {
        self.keys().collect::<Vec<_>>().join(".")
    }

    /// Returns the first two keys of the list's path, which name the entry that it changes, such as
    /// `timeline.0`.
    fn entry(&self) -> Vec<&str> {
        self.keys().take(2).collect()
    }

    /// Returns whether the list sets the `enabled` key of an entry, and so turns it on and off.
    fn is_switch(&self) -> bool {
        self.keys().skip(2).eq(["enabled"])
    }

    fn values(&self) -> &[SpannedValue<'t>] {
        self.values.get_ref().as_array().map_or(&[], |values| values)
    }

    /// Returns a line of TOML that assigns `value` to the list's key.
    fn line(&self, value: &SpannedValue<'_>, sources: &Sources<'_>) -> String {
        format!("{} = {}", self.name(), sources.text(value.span()).unwrap_or_default())
    }

    /// Returns whether the user has set the list's key with `--set`, or replaced the array that
    /// holds it.
    fn is_pinned(&self, draft: &Draft<'_>) -> bool {
        let is_users =
            |value: &SpannedValue<'_>| draft.sources.origin(&value.span()) == Origin::Argument;
        let mut keys = self.keys();
        let mut found = keys.next().and_then(|key| draft.document.get(key));
        for key in keys {
            let Some(value) = found else { break };
            found = match value.get_ref() {
                DeValue::Array(_) if is_users(value) => return true,
                DeValue::Array(entries) => {
                    key.parse().ok().and_then(|index: usize| entries.get(index))
                }
                other => other.get(key),
            };
        }
        found.is_some_and(is_users)
    }

    /// Returns the first position in the list, from `start` on, whose value is invalid for the key.
    fn first_unsuitable(&self, start: usize) -> Option<usize> {
        let later = self.values().get(start..)?;
        let cursor = self.keys().fold(SchemaCursor::root(), |cursor, key| cursor.step(key));
        later.iter().position(|value| !is_valid_at(&cursor, value)).map(|position| start + position)
    }

    fn pick(&self, mode: DrawMode, own_seed: u64) -> Pick<'_, 't> {
        let position = match mode {
            DrawMode::OfOwnSeed => self.position_for(own_seed),
            DrawMode::OfSeed(seed) => self.position_for(seed),
            DrawMode::At(position) => position.min(self.values().len() - 1),
        };
        Pick { list: self, value: &self.values()[position] }
    }

    /// Returns the position that `seed` picks in this list. Each list has its own random number, so
    /// that adding or pinning one doesn't change what the others draw.
    fn position_for(&self, seed: u64) -> usize {
        let hash =
            Sha256::new().chain_update(seed.to_le_bytes()).chain_update(self.name()).finalize();
        let number = hash.first_chunk().map_or(0, |bytes| u64::from_le_bytes(*bytes));
        (number % self.values().len() as u64) as usize
    }
}

/// The value that was drawn from a list.
struct Pick<'l, 't> {
    list: &'l DrawList<'t>,
    value: &'l SpannedValue<'t>,
}

impl<'t> Pick<'_, 't> {
    /// Builds the nested TOML table that sets the list's key to the drawn value.
    fn change(&self) -> DeTable<'t> {
        let Some((last, tables)) = self.list.path.split_last() else { return DeTable::new() };
        let mut change = DeTable::from_iter([(last.clone(), self.value.clone())]);
        for key in tables.iter().rev() {
            change = DeTable::from_iter([(
                key.clone(),
                Spanned::new(key.span(), DeValue::Table(change)),
            )]);
        }
        change
    }

    fn disables(&self) -> bool {
        self.list.is_switch() && self.value.get_ref().as_bool() == Some(false)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::Preset;
    use crate::preset::read::merge::merge;
    use std::collections::BTreeSet;

    const BASE: &str = "title = ''\nabout = ''\nseed = 1\nduration = '1m'\nnodes.count = \
                        2\ntopology.kind = 'mesh'\ntimeline = [{ every = '5s', fault = { restart \
                        = 'all' } }]\n[draw]\n";
    const LISTS: &str = "nodes.count = [3, 4, 5]\n'timeline.0.every' = ['1s', \
                         '2s']\ntimeline.0.enabled = [true, false]";

    fn parse(lists: &str, changes: &[&str]) -> Result<Preset, String> {
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::parse_with("mine", &format!("{BASE}{lists}"), &changes)
            .map_err(|error| error.to_string())
    }

    fn of_seeds(changes: &[&str]) -> Vec<Preset> {
        let preset = parse(LISTS, changes).unwrap();
        (1..=60).map(|seed| preset.with_seed(seed).unwrap()).collect()
    }

    #[test]
    fn seeds_draw_every_combination_and_report_it() {
        let presets = of_seeds(&[]);
        let combinations: BTreeSet<_> = presets.iter().map(|preset| preset.draws.drawn()).collect();
        assert_eq!(
            combinations.len(),
            3 * (2 + 1),
            "a fault that is off has no rate: {combinations:?}"
        );

        for preset in &presets {
            let fixed =
                parse("", &preset.draws.drawn().iter().map(String::as_str).collect::<Vec<_>>())
                    .unwrap();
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

        let counts: BTreeSet<_> = of_seeds(&["draw.nodes.count = [6, 9]"])
            .iter()
            .map(|preset| preset.nodes.count)
            .collect();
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

    #[test]
    fn long_list_is_read_a_fixed_number_of_times_and_its_mistakes_are_still_found() {
        for (key, good, wrong) in [
            ("links.latency", "'1ms'", "'soon'"),
            ("nodes.count", "3", "20001"),
            ("topology.kind", "'ring'", "'rign'"),
            ("timeline.0", "{ every = '1s' }", "{ evry = '1s' }"),
        ] {
            let lists = |last: &str| format!("{key} = [{}{last}]", format!("{good}, ").repeat(500));
            let positions = |last| {
                positions_to_check(merge(&Sources::new(
                    "mine",
                    &format!("{BASE}{}", lists(last)),
                    &[],
                )))
            };
            assert_eq!(positions(good).len(), CHECKED_DRAWS, "{key}");
            assert_eq!(positions(wrong)[CHECKED_DRAWS..], [500], "{key}");
            assert!(parse(&lists(wrong), &[]).is_err(), "{key}");
        }
    }
}
