//! Checks a TOML document against the schema and converts it to the JSON that serde reads. A
//! mistake does not end the check: a misspelled name is taken for the nearest one, and a wrong
//! value is left out.
//!
//! A *variant* is one of the forms that a table can take, such as a ring or a mesh for
//! `[topology]`. Its *tag*, if it has one, is the key that selects it, as in `kind = "ring"`.

use super::fault_table::FAULT_EXAMPLE;
use super::names::NodeNames;
use crate::preset::format::schema::{Variant, is_free_table, keys, names, schema};
use crate::preset::renamed::spelled_name;
use crate::values::format::plural;
use crate::values::toml_errors::{
    Diagnostic, Diagnostics, Span, TYPOGRAPHIC_QUOTES, describe, nearest, number, whole,
};
use crate::values::units::Unit;
use serde_json::{Map, Value, json};
use std::cell::Cell;
use std::cmp::Reverse;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The most names that an error lists in their own order. A longer list is sorted, and left out if
/// it would bury a suggestion.
const LONGEST_PLAIN_LIST: usize = 100;

/// A TOML value with its position in the document.
pub(crate) type SpannedValue<'i> = Spanned<DeValue<'i>>;

/// A key of a table, with its value.
pub(super) struct KeyValue<'d, 'i> {
    /// The key as the schema spells it, even if the document misspells it.
    pub key: &'static str,
    pub key_span: Span,
    pub value: &'d SpannedValue<'i>,
}

/// Checks TOML values against the preset schema and converts them to JSON, collecting the mistakes
/// in a report.
pub(super) struct Checker<'a> {
    pub report: &'a Diagnostics,
    pub names: &'a NodeNames,
    /// Whether a selection of nodes could not be resolved, which may be due to a mistake in another
    /// table.
    pub unresolved: Cell<bool>,
}

impl<'a> Checker<'a> {
    pub(super) fn new(report: &'a Diagnostics, names: &'a NodeNames) -> Self {
        Self { report, names, unresolved: Cell::new(false) }
    }

    /// Returns the keys of a table with their values, in the order in which they are written.
    /// Reports unknown keys.
    pub(super) fn entries<'d, 'i>(
        &self,
        variants: &[Variant<'static>],
        path: &str,
        table: &'d DeTable<'i>,
    ) -> Vec<KeyValue<'d, 'i>> {
        let known = keys(variants);
        let mut entries = Vec::new();
        for (written, value) in table {
            let key_span = written.span();
            let found = written.get_ref().as_ref();
            if let Some(key) = known.iter().copied().find(|key| *key == found) {
                entries.push(KeyValue { key, key_span, value });
                continue;
            }

            let problem = format!("unknown key `{found}` in {path}");
            let mut unknown =
                Diagnostic::unknown(key_span.clone(), problem, found, known.iter().copied());
            let meant = nearest(found, known.iter().copied());
            if meant.is_none()
                && let Some(advice) = right_place(found, path, variants)
            {
                unknown = unknown.label(advice);
            }
            self.report.add(unknown);

            // Go on as if the key were spelled correctly, to find the mistakes in its value too.
            if let Some(key) = meant
                && !table.contains_key(key)
            {
                entries.push(KeyValue { key, key_span, value });
            }
        }
        entries.sort_by_key(|entry| entry.key_span.start);
        entries
    }

    /// Reports the keys of `variant` that must be present but are not.
    pub(super) fn check_required(
        &self,
        variant: Variant<'static>,
        path: &str,
        span: &Span,
        entries: &[KeyValue<'_, '_>],
    ) {
        for key in missing_keys(variant, entries) {
            // If the table has a tag, the mistake is shown there, since the tag asks for the key.
            let missing = if let Some((tag, name)) = chosen_tag(variant, entries)
                && let Some(tag_entry) = find_entry(entries, tag)
            {
                Diagnostic::new(tag_entry.value.span(), format!("{tag} = {name:?} needs `{key}`"))
            } else {
                Diagnostic::new(span.clone(), format!("`{key}` is missing in {path}"))
            };
            let wanted = variant
                .property(key)
                .map_or_else(String::new, |schema| format!("{key}: {}", wanted(schema)));
            self.report.add(missing.note(wanted).follows());
        }
    }

    /// Checks a table against its schema, reports its mistakes, and converts its valid entries to
    /// JSON.
    pub(super) fn table(
        &self,
        schema: &'static Value,
        path: &str,
        span: &Span,
        table: &DeTable<'_>,
    ) -> Map<String, Value> {
        let variants = Variant::all(schema);
        let entries = self.entries(&variants, path, table);
        let Some(variant) = self.variant(&variants, &entries) else { return Map::new() };

        let mut converted = Map::new();
        let chosen_tag = chosen_tag(variant, &entries);
        if let Some((tag, name)) = chosen_tag {
            converted.insert(tag.to_owned(), json!(name));

            // Without its tag, the variant is only a guess, so the other keys aren't checked.
            let needs_tag = variants.len() > 1 && variant.required().any(|key| key == tag);
            if needs_tag && find_entry(&entries, tag).is_none() {
                let names = tag_names(&variants).join(", ");
                let missing =
                    Diagnostic::new(span.clone(), format!("`{tag}` is missing in {path}"));
                self.report.add(missing.note(format!("{tag}: one of {names}")).follows());
                return converted;
            }
        }

        self.check_required(variant, path, span, &entries);
        for entry in &entries {
            let Some(property) = variant.property(entry.key) else {
                self.report.add(misplaced(&variants, variant, entry, &entries));
                continue;
            };
            let is_tag = chosen_tag.is_some_and(|(tag, _)| tag == entry.key);
            if !is_tag && let Some(value) = self.value(property, entry.key, path, entry.value) {
                converted.insert(entry.key.to_owned(), value);
            }
        }
        converted
    }

    /// Chooses the schema variant that a table is meant to be: the one with its tag, or else the
    /// one that has most of its keys.
    fn variant(
        &self,
        variants: &[Variant<'static>],
        entries: &[KeyValue<'_, '_>],
    ) -> Option<Variant<'static>> {
        let mut candidates = variants.to_vec();
        if let Some((tag, _)) = variants.iter().find_map(|variant| variant.tag())
            && let Some(entry) = find_entry(entries, tag)
        {
            let written = self.name(tag_names(variants), entry.key, entry.value)?;
            candidates
                .retain(|variant| variant.tag().is_some_and(|(_, names)| names.contains(&written)));
        }

        candidates.into_iter().min_by_key(|variant| {
            let present = entries.iter().filter(|entry| variant.property(entry.key).is_some());
            (Reverse(present.count()), missing_keys(*variant, entries).len())
        })
    }

    /// Checks that a value is one of `names`, and returns it. Otherwise reports the mistake, and
    /// returns the most similar name, if there is one.
    fn name<'s>(
        &self,
        mut names: Vec<&'s str>,
        key: &str,
        value: &SpannedValue<'_>,
    ) -> Option<&'s str> {
        let Some(found) = value.get_ref().as_str() else {
            let what = format!("`{key}` is {}", describe(value.get_ref()));
            self.report.add(
                Diagnostic::new(value.span(), what)
                    .label(format!("wanted: one of {}", names.join(", "))),
            );
            return None;
        };
        if let Some(name) = spelled_name(found, &names) {
            return Some(name);
        }

        let meant = nearest(found, names.iter().copied());
        let is_long = names.len() > LONGEST_PLAIN_LIST;
        if is_long {
            names.sort_unstable();
        }

        let what = format!("unknown `{key}` {found:?}");
        let unknown = Diagnostic::unknown(value.span(), what, found, names.iter().copied());
        self.report.add(if is_long && meant.is_some() { unknown.note("") } else { unknown });
        meant
    }

    /// Checks the value of `key` against its schema and converts it to JSON, or reports the mistake
    /// and returns `None`. `table_path` names the table that holds the key.
    pub(super) fn value(
        &self,
        schema: &'static Value,
        key: &str,
        table_path: &str,
        value: &SpannedValue<'_>,
    ) -> Option<Value> {
        if let Some(names) = names(schema) {
            return self.name(names, key, value).map(|name| json!(name));
        }

        let path = key_path(table_path, key);
        let converted = match (Unit::of(schema), value.get_ref()) {
            // These three kinds of value report their own mistakes.
            (Some(Unit::Nodes), DeValue::String(_) | DeValue::Array(_)) => {
                return self.nodes(schema, value);
            }
            (Some(Unit::Node), DeValue::String(_)) => return self.node(value),
            (None, DeValue::Table(_)) if is_free_table(schema) => {
                return self.free_value(key, value);
            }

            (Some(unit), found) => {
                let parsed = unit.parse(found);
                parsed.filter(|(_, magnitude)| in_range(schema, *magnitude)).map(|(plain, _)| plain)
            }
            (None, DeValue::Table(table)) if key == "fault" => {
                Some(Value::Object(self.fault(&value.span(), table)))
            }
            (None, DeValue::Table(table)) if is_table(schema) => {
                let header = format!("[{path}]");
                Some(Value::Object(self.table(schema, &header, &value.span(), table)))
            }
            (None, DeValue::Array(list)) if allows_array(schema, list.len()) => {
                let item_schema = &schema["items"];
                let items = list.iter().filter_map(|item| self.item(item_schema, key, &path, item));
                Some(items.collect())
            }
            (None, found) => scalar(schema, found),
        };

        if converted.is_none() {
            self.report.add(wrong_value(schema, key, &path, value));
        }
        converted
    }

    /// Resolves a selection of nodes, such as `"n0..n5"`, to an array of their indices.
    fn nodes(&self, schema: &Value, value: &SpannedValue<'_>) -> Option<Value> {
        let may_be_empty = schema["x-empty"] == true;
        let Some(nodes) = self.names.resolve(self.report, value, may_be_empty) else {
            self.unresolved.set(true);
            return None;
        };
        Some(json!(nodes))
    }

    /// Resolves the name of a single node to its index.
    fn node(&self, value: &SpannedValue<'_>) -> Option<Value> {
        let Some(node) = self.names.resolve_one(self.report, value) else {
            self.unresolved.set(true);
            return None;
        };
        Some(json!(node))
    }

    /// Converts a value that has no schema, if JSON can hold it.
    fn free_value(&self, key: &str, value: &SpannedValue<'_>) -> Option<Value> {
        let converted = match value.get_ref() {
            DeValue::String(text) => Some(json!(text)),
            DeValue::Boolean(flag) => Some(json!(flag)),
            DeValue::Integer(whole) => {
                i64::from_str_radix(whole.as_str(), whole.radix()).ok().map(Value::from)
            }
            found @ DeValue::Float(_) => number(found).map(Value::from),
            DeValue::Array(list) => {
                Some(list.iter().filter_map(|item| self.free_value(key, item)).collect())
            }
            DeValue::Table(table) => {
                let entries = table.iter().map(|(key, value)| (key.get_ref().as_ref(), value));
                Some(
                    entries
                        .filter_map(|(key, value)| Some((key, self.free_value(key, value)?)))
                        .collect(),
                )
            }
            DeValue::Datetime(_) => None,
        };
        if converted.is_none() {
            let diagnostic =
                Diagnostic::new(value.span(), format!("`{key}` is {}", describe(value.get_ref())));
            self.report.add(
                diagnostic.label(
                    "wanted: a string, a number of 64 bits, true, false, an array or a table",
                ),
            );
        }
        converted
    }

    pub(super) fn item(
        &self,
        schema: &'static Value,
        key: &str,
        path: &str,
        item: &SpannedValue<'_>,
    ) -> Option<Value> {
        match item.get_ref() {
            DeValue::Table(table) if is_table(schema) => {
                Some(Value::Object(self.table(schema, &format!("[[{path}]]"), &item.span(), table)))
            }
            _ => self.value(schema, key, "", item),
        }
    }
}

/// Returns the dotted path of `key` in a table with a header such as `[links]`, or the bare key if
/// the table has no header.
fn key_path(table_path: &str, key: &str) -> String {
    if table_path.starts_with('[') {
        format!("{}.{key}", table_path.trim_matches(['[', ']']))
    } else {
        key.to_owned()
    }
}

/// Returns whether `schema` describes a table, or a choice between several kinds of table.
fn is_table(schema: &Value) -> bool {
    schema["type"] == "object" || schema.get("oneOf").is_some()
}

fn find_entry<'e, 'd, 'i>(
    entries: &'e [KeyValue<'d, 'i>],
    key: &str,
) -> Option<&'e KeyValue<'d, 'i>> {
    entries.iter().find(|entry| entry.key == key)
}

/// Returns the keys that `variant` requires and `entries` lack.
fn missing_keys(variant: Variant<'static>, entries: &[KeyValue<'_, '_>]) -> Vec<&'static str> {
    variant.required().filter(|key| find_entry(entries, key).is_none()).collect()
}

/// Returns the values that a table's tag can have, such as `ring` and `mesh` for `kind`.
fn tag_names(variants: &[Variant<'static>]) -> Vec<&'static str> {
    variants.iter().filter_map(|variant| variant.tag()).flat_map(|(_, names)| names).collect()
}

/// Returns the key that selects `variant`, and the one of its names that `entries` have or most
/// likely mean.
fn chosen_tag(
    variant: Variant<'static>,
    entries: &[KeyValue<'_, '_>],
) -> Option<(&'static str, &'static str)> {
    let (tag, names) = variant.tag()?;
    let written = find_entry(entries, tag).and_then(|entry| entry.value.get_ref().as_str());
    let meant = written.and_then(|written| {
        spelled_name(written, &names).or_else(|| nearest(written, names.iter().copied()))
    });
    Some((tag, meant.or(names.first().copied())?))
}

/// Returns whether `schema` allows an array with `length` items.
fn allows_array(schema: &Value, length: usize) -> bool {
    let bound = |name: &str| schema[name].as_u64().map(|bound| bound as usize);
    schema["type"] == "array"
        && bound("minItems").is_none_or(|least| length >= least)
        && bound("maxItems").is_none_or(|most| length <= most)
}

/// Returns whether `magnitude` is within the minimum and maximum of `schema`, if it has any.
fn in_range(schema: &Value, magnitude: f64) -> bool {
    schema["minimum"].as_f64().is_none_or(|minimum| magnitude >= minimum)
        && schema["maximum"].as_f64().is_none_or(|maximum| magnitude <= maximum)
}

/// Converts a string, a boolean or a number without a unit to JSON, or returns `None` if `schema`
/// wants another type or range.
fn scalar(schema: &Value, found: &DeValue<'_>) -> Option<Value> {
    match (schema["type"].as_str()?, found) {
        ("string", DeValue::String(text)) => {
            let length = text.chars().count() as u64;
            schema["maxLength"].as_u64().is_none_or(|most| length <= most).then(|| json!(text))
        }
        ("boolean", DeValue::Boolean(flag)) => Some(json!(flag)),
        ("integer", DeValue::Integer(_)) => {
            let integer = whole(found)?;
            in_range(schema, integer as f64).then(|| json!(integer))
        }
        ("number", _) => {
            let number = number(found)?;
            in_range(schema, number).then(|| json!(number))
        }
        _ => None,
    }
}

/// Builds the error for a value that `schema` doesn't allow, which says what is wanted instead.
fn wrong_value(schema: &Value, key: &str, path: &str, value: &SpannedValue<'_>) -> Diagnostic {
    let found = value.get_ref();
    let problem = match found {
        // The type is right, so the length must be wrong.
        DeValue::Array(list) if schema["type"] == "array" => {
            format!("`{key}` has {}", plural(list.len() as u64, "entry", "entries"))
        }
        _ => format!("`{key}` is {}", describe(found)),
    };
    Diagnostic::new(value.span(), problem)
        .label(format!("wanted: {}", wanted(schema)))
        .note(advice(schema, path, found).unwrap_or_default())
}

/// Returns a hint on where an unknown key belongs: in a table nested in the current one, or at the
/// top of the file.
fn right_place(key: &str, path: &str, variants: &[Variant<'static>]) -> Option<String> {
    if key == "duration" && path.contains("timeline") {
        return Some(format!("`for` says how long a fault lasts, as in {FAULT_EXAMPLE}"));
    }

    let mut tables = Vec::new();
    for (name, property) in variants.iter().flat_map(|variant| variant.properties()) {
        let table = property.get("items").unwrap_or(property);
        if keys(&Variant::all(table)).contains(&key) && !tables.contains(&name) {
            tables.push(name);
        }
    }
    if !tables.is_empty() {
        return Some(format!("it belongs inside `{}`", tables.join("` or `")));
    }

    // In TOML, a key after a table header belongs to that table, so this may be a top-level key
    // that was written too late.
    let is_top_level =
        schema()["properties"].get(key).is_some_and(|property| !wanted(property).contains("table"));
    is_top_level.then(|| "a top-level key must come before the first [table]".to_owned())
}

/// Returns a hint on how to correct a value that its schema doesn't allow, if the mistake is a
/// common one.
fn advice(schema: &Value, path: &str, found: &DeValue<'_>) -> Option<String> {
    if found.is_table() && wanted(schema).ends_with("tables") {
        return Some(format!("in a file, start each entry with [[{path}]], in double brackets"));
    }
    if path == "timeline.fault" {
        return Some(format!("write it as in {FAULT_EXAMPLE}"));
    }
    if let inner @ [first, ..] = &keys(&Variant::all(schema))[..] {
        return Some(format!("set one of its keys, as in `{path}.{first}`: {}", inner.join(", ")));
    }

    let text = found.as_str()?;
    let with_point = DeValue::String(text.replace(',', ".").into());
    let advice = if text.contains(',')
        && Unit::of(schema).is_some_and(|unit| unit.parse(&with_point).is_some())
    {
        "write decimals with a point, not with a comma"
    } else if text.contains(TYPOGRAPHIC_QUOTES) {
        "remove the typographic quotes"
    } else if text.contains('=') && text.contains(',') && schema["type"] != "array" {
        "to change several keys, give each its own --set"
    } else {
        return None;
    };
    Some(advice.to_owned())
}

/// Builds the error for a key that belongs to a different variant of its table.
fn misplaced(
    variants: &[Variant<'_>],
    variant: Variant<'static>,
    entry: &KeyValue<'_, '_>,
    entries: &[KeyValue<'_, '_>],
) -> Diagnostic {
    // The owners are the variants that do have the key.
    let owners: Vec<_> =
        variants.iter().copied().filter(|other| other.property(entry.key).is_some()).collect();
    let tag = chosen_tag(variant, entries);
    let beside = match tag {
        Some((tag, name)) => format!("{tag} = {name:?}"),
        None => conflicting_key(variant, &owners, entries)
            .map_or_else(String::new, |key| format!("`{key}`")),
    };
    let problem = format!("`{}` cannot be used with {beside}", entry.key);
    let mut diagnostic = Diagnostic::new(entry.key_span.clone(), problem);

    if tag.is_none() {
        diagnostic = diagnostic.label(format!("remove `{}`, or {beside}", entry.key));
    }
    if let [owner] = owners[..]
        && let Some((tag, names)) = owner.tag()
        && let [name] = names[..]
    {
        diagnostic = diagnostic.label(format!("remove it, or set {tag} = {name:?} too"));
    }

    let keys = variant.properties().map(|(key, _)| key);
    let allowed: Vec<_> = keys.filter(|key| tag.is_none_or(|(tag, _)| tag != *key)).collect();
    let allowed = if allowed.is_empty() { "no other key".to_owned() } else { allowed.join(", ") };
    diagnostic.note(format!("allowed: {allowed}"))
}

/// Returns the key among `entries` that makes a table this `variant` and not one of `others`: the
/// first that only `variant` has, or else the first that it has at all.
fn conflicting_key(
    variant: Variant<'_>,
    others: &[Variant<'_>],
    entries: &[KeyValue<'_, '_>],
) -> Option<&'static str> {
    let keys = entries.iter().map(|entry| entry.key);
    let own: Vec<_> = keys.filter(|key| variant.property(key).is_some()).collect();
    let exclusive = own.iter().find(|key| others.iter().all(|other| other.property(key).is_none()));
    exclusive.or(own.first()).copied()
}

/// Describes in words which values a schema allows, such as `an integer, 1 to 8`.
pub(crate) fn wanted(schema: &Value) -> String {
    if let Some(names) = names(schema) {
        return format!("one of {}", names.join(", "));
    }

    let unit = Unit::of(schema);
    let bound = |key: &str| {
        let magnitude = schema[key].as_f64()?;
        Some(unit.map_or_else(|| magnitude.to_string(), |unit| unit.magnitude_text(magnitude)))
    };
    let range = match (bound("minimum"), bound("maximum")) {
        (Some(minimum), Some(maximum)) => format!(", {minimum} to {maximum}"),
        (Some(minimum), None) => format!(", at least {minimum}"),
        _ => String::new(),
    };

    let kind = match (unit, schema["type"].as_str()) {
        (Some(unit), _) => unit.example().to_owned(),
        (None, Some("integer")) => "an integer".to_owned(),
        (None, Some("number")) => "a number".to_owned(),
        (None, Some("boolean")) => "true or false".to_owned(),
        (None, Some("string")) => match schema["maxLength"].as_u64() {
            Some(most) => format!("a string of at most {most} characters"),
            None => "a string".to_owned(),
        },
        (None, Some("array")) => wanted_array(schema),
        _ => "a table".to_owned(),
    };
    kind + &range
}

/// Describes in words which arrays a schema allows.
fn wanted_array(schema: &Value) -> String {
    let items = &schema["items"];
    let item_unit = Unit::of(items);
    let max_items = schema["maxItems"].as_u64();

    if items["type"] == "array" {
        "pairs of nodes such as [[\"n0\", \"n1\"], [\"n1\", \"n2\"]]".to_owned()
    } else if item_unit == Some(Unit::Node) {
        "a pair of nodes such as [\"n0\", \"n1\"]".to_owned()
    } else if let (Some(names), Some(most)) = (names(items), max_items) {
        format!("an array with up to {most} of {}", names.join(", "))
    } else if item_unit.is_some() {
        "an array of groups such as [[\"n0..n5\"], [\"n6\", \"n8\"]]".to_owned()
    } else if items["type"] == "string" {
        "an array of strings".to_owned()
    } else if let Some(most) = max_items {
        format!("an array of at most {most} tables")
    } else {
        "an array of tables".to_owned()
    }
}
