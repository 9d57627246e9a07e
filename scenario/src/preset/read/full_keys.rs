//! Suggests a full key for an unknown one in `--set`.
//!
//! In a file, a key stands in its table, so its neighbors are suggested. An argument has the whole
//! path, which can be wrong in two ways:
//!
//! 1. Parts are misspelled: `link.latncy` means `links.latency`.
//! 2. Its tables are missing or wrong: `latency` and `relay.latency` mean `links.latency`.
//!
//! A bare name that the preset has among its `params` means that parameter, even if a setting has
//! the same name.

use super::sources::Sources;
use crate::preset::format::cursor::SchemaCursor;
use crate::values::toml_errors::{Diagnostic, Diagnostics, MAX_CANDIDATES, nearest};
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::LazyLock;
use toml::de::{DeTable, DeValue};

/// Replaces each mistake at an unknown `--set` key with one that suggests the full key, if it's
/// clear which was meant.
pub(super) fn suggest_full_keys(sources: &Sources<'_>, mistakes: Diagnostics) -> Diagnostics {
    let (file, _) = sources.parse_file();
    let parameters = parameter_names(&file);

    let mut unknown = Vec::new();
    for change in sources.parse_changes() {
        if let Ok(table) = &change.content {
            find_unknown(table, &SchemaCursor::root(), &[], &parameters, &mut unknown);
        }
    }
    let by_position: BTreeMap<usize, Diagnostic> =
        unknown.into_iter().map(|key| (key.span.start, key)).collect();

    let improved = Diagnostics::default();
    for mistake in mistakes.errors() {
        improved.add(by_position.get(&mistake.span.start).cloned().unwrap_or(mistake));
    }
    improved
}

/// Collects a suggestion for each unknown key in `table` and its nested tables. `path` has led to
/// `table`, and to `cursor` in the schema.
fn find_unknown(
    table: &DeTable<'_>,
    cursor: &SchemaCursor,
    path: &[&str],
    parameters: &[&str],
    found: &mut Vec<Diagnostic>,
) {
    for (key, value) in table {
        let mut path = path.to_vec();
        path.push(key.get_ref());

        let inner = cursor.step(key.get_ref());
        if inner.exists() {
            if let DeValue::Table(table) = value.get_ref() {
                find_unknown(table, &inner, &path, parameters, found);
            }
            continue;
        }

        path.extend(rest_of_path(value.get_ref()));
        let meant = match as_parameter(&path, parameters).or_else(|| respelled(&path)) {
            Some(key) => vec![key],
            None => in_other_tables(&path),
        };
        if !meant.is_empty() {
            let unknown = Diagnostic::new(key.span(), format!("unknown key `{}`", path.join(".")));
            found.push(unknown.label(format!("did you mean `{}`?", meant.join("` or `"))));
        }
    }
}

/// Returns the remaining parts of a dotted key, which TOML parses into nested tables with one key
/// each.
fn rest_of_path<'v>(mut value: &'v DeValue<'_>) -> Vec<&'v str> {
    let mut path: Vec<&str> = Vec::new();
    while let DeValue::Table(table) = value
        && table.len() == 1
        && let Some((key, inner)) = table.iter().next()
    {
        path.push(key.get_ref());
        value = inner.get_ref();
    }
    path
}

fn parameter_names<'t>(file: &'t DeTable<'_>) -> Vec<&'t str> {
    let Some(parameters) = file.get("params").and_then(|value| value.get_ref().as_table()) else {
        return Vec::new();
    };
    parameters.keys().take(MAX_CANDIDATES).map(|key| key.get_ref().as_ref()).collect()
}

fn as_parameter(path: &[&str], parameters: &[&str]) -> Option<String> {
    let [written] = path else { return None };
    let name = nearest(written, parameters.iter().copied())?;
    Some(format!("params.{name}"))
}

/// Corrects the spelling of a dotted path, by replacing each unknown part with the most similar key
/// of its table.
fn respelled(path: &[&str]) -> Option<String> {
    let mut cursor = SchemaCursor::root();
    let mut parts = Vec::new();
    for &written in path {
        let part =
            if cursor.step(written).exists() { written } else { nearest(written, cursor.keys())? };
        cursor = cursor.step(part);
        parts.push(part);
    }
    Some(parts.join("."))
}

/// Searches all tables for keys whose name resembles the last part of `path`, and returns the
/// dotted paths of the best matches. Several can be equally good.
fn in_other_tables(path: &[&str]) -> Vec<String> {
    static ALL: LazyLock<Vec<FullKey>> =
        LazyLock::new(|| FullKey::all_in(&SchemaCursor::root(), &[], 0));

    let Some((last, tables)) = path.split_last() else { return Vec::new() };
    let Some(name) = nearest(last, ALL.iter().map(|key| key.name)) else { return Vec::new() };
    let candidates = ALL.iter().filter(|key| key.name == name);
    let best = candidates.clone().map(|key| key.rank(tables)).min();
    candidates.filter(|key| Some(key.rank(tables)) == best).map(FullKey::text).collect()
}

/// A key of the preset schema, with the path of tables that leads to it.
struct FullKey {
    tables: Vec<&'static str>,
    name: &'static str,
    is_table: bool,
    /// The number of tables and arrays in which the key is nested.
    depth: usize,
}

impl FullKey {
    fn all_in(cursor: &SchemaCursor, tables: &[&'static str], depth: usize) -> Vec<Self> {
        let depth = depth + usize::from(cursor.is_array());
        let mut all = Vec::new();
        for name in cursor.keys() {
            let inner = Self::all_in(&cursor.step(name), &[tables, &[name]].concat(), depth + 1);
            all.push(Self { tables: tables.to_vec(), name, is_table: !inner.is_empty(), depth });
            all.extend(inner);
        }
        all
    }

    /// Ranks the key as a suggestion, where lower is better. The best is in most of the tables that
    /// the user has named, has a plain value, and is near the top.
    fn rank(&self, named: &[&str]) -> (Reverse<usize>, bool, usize) {
        let shared = self.tables.iter().filter(|table| named.contains(table)).count();
        (Reverse(shared), self.is_table, self.depth)
    }

    fn text(&self) -> String {
        [&self.tables[..], &[self.name]].concat().join(".")
    }
}
