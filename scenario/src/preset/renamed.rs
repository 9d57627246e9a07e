//! The keys and values that had another name in an earlier release. Stored files have the old
//! names, so they are accepted for good, but are neither in the schema nor in the documentation.
//! Values with two current names are listed here too.

use crate::catalogue::Figure;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The renamed keys of presets and `node.toml`: the tables that each is in, its old name, and its
/// current name.
const KEYS: &[(&[&str], &str, &str)] = &[
    (&["adversary"], "behaviour", "behavior"),
    (&["nodes", "group"], "timing", "profile"),
    (&["timing"], "shortest_request", "shortest_timeout"),
    (&["timing"], "longest_request", "longest_timeout"),
];

/// The renamed values in presets, as pairs of the old and the current name.
const VALUES: &[(&str, &str)] = &[
    ("withholding", "selfish-mining"),
    ("asked", "request-sent"),
    ("pulse", "traffic-stats"),
    ("transaction-refused", "transaction-rejected"),
];

/// The values that have two current names. The prompt and `misbehave` use the first name of this
/// behavior, and `[[adversary]]` the second. Both are stored, so neither can replace the other.
const SYNONYMS: &[[&str; 2]] = &[["forged-payments", "invalid-transactions"]];

/// Returns the current name of a key in a table, which may have been renamed.
#[cfg(test)]
pub(crate) fn current_key<'k>(table: &str, key: &'k str) -> &'k str {
    let renamed =
        KEYS.iter().find(|(tables, earlier, _)| tables.contains(&table) && *earlier == key);
    renamed.map_or(key, |(.., current)| current)
}

/// Replaces the keys in a document that earlier releases used with their current names.
pub fn rename_keys(document: &mut DeTable<'_>) {
    for (name, value) in document.iter_mut() {
        rename_in(name.get_ref(), value.get_mut());
    }
}

/// Replaces outdated keys with their current names, recursively, in the value of the key `name`.
fn rename_in(name: &str, value: &mut DeValue<'_>) {
    match value {
        // The keys of `params` are the user's own.
        _ if name == "params" => {}
        DeValue::Table(table) => {
            let renamed = KEYS.iter().filter(|(tables, _, current)| {
                tables.contains(&name) && !table.contains_key(*current)
            });
            for (_, earlier, current) in renamed.collect::<Vec<_>>() {
                if let Some((key, value)) = table.remove_entry(*earlier) {
                    table.insert(Spanned::new(key.span(), (*current).into()), value);
                }
            }
            for (key, value) in table.iter_mut() {
                // `--set` names an entry of a list by its number, as in `nodes.group.0.profile`.
                let is_number = key.get_ref().parse::<usize>().is_ok();
                rename_in(if is_number { name } else { key.get_ref() }, value.get_mut());
            }
        }
        DeValue::Array(items) => {
            for item in items.iter_mut() {
                rename_in(name, item.get_mut());
            }
        }
        _ => {}
    }
}

/// Returns the one of `names` that a value in a preset means: as that name itself, as a former one,
/// as a synonym, or as the column of a figure.
pub(crate) fn spelled_name<'n>(written: &str, names: &[&'n str]) -> Option<&'n str> {
    let find = |meant: &str| names.iter().copied().find(|name| *name == meant);
    let synonyms = SYNONYMS.iter().filter(|pair| pair.contains(&written)).flatten();
    find(current_value(written))
        .or_else(|| synonyms.copied().find_map(find))
        .or_else(|| find(&Figure::expected(written)?.expected_as()?))
}

/// Returns the current name of a value in a preset, which may have been renamed.
pub(crate) fn current_value(name: &str) -> &str {
    VALUES.iter().find(|(earlier, _)| *earlier == name).map_or(name, |(_, current)| current)
}
