//! The JSON schema of preset files, derived from the types in
//! [`file_format`](crate::preset::model::file_format). Editors complete and check with it, and so
//! do [`check`](crate::preset::check) and [`write`](super::write).
//!
//! A *variant* is one of the forms that a table can take, such as a ring or a mesh for
//! `[topology]`. Its *tag*, if it has one, is the key that selects it, as in `kind = "ring"`.

use crate::preset::model::tuning::Tuning;
use crate::preset::{DRAW_TABLE, Preset};
use crate::values::units::Unit;
use crate::values::unwrap_descriptions;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Map, Value, json};
use std::sync::LazyLock;

/// The JSON schema of preset files.
pub fn schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> = LazyLock::new(|| {
        let mut schema = derive::<Preset>();
        schema["title"] = json!("Rumormill preset");
        // No type has this table, because its keys depend on the rest of the file.
        schema["properties"][DRAW_TABLE] = json!({
            "description":
                "Values that each seed draws from a list. The keys are paths, as for `--set`.",
            "type": "object",
            "additionalProperties": true,
        });
        mention_defaults(&mut schema);
        schema
    });
    &SCHEMA
}

/// The schema keyword that describes a default in words, for a default that isn't a plain value.
pub(crate) const DEFAULT_IN_WORDS: &str = "x-default";

/// Appends each default that is given in words (`x-default`) to the description of its key, because
/// editors show only the description.
fn mention_defaults(schema: &mut Value) {
    let Some(object) = schema.as_object_mut() else { return };
    if let Some(Value::String(default)) = object.shift_remove(DEFAULT_IN_WORDS)
        && let Some(Value::String(description)) = object.get_mut("description")
    {
        description.push_str(&format!(" Default: {default}."));
    }
    object.values_mut().for_each(mention_defaults);
}

/// Returns the schema of the tables that presets share with single nodes. Unlike in [`schema`],
/// defaults aren't appended to the descriptions.
///
/// The program needs this for its options at every start, and deriving the schema of a whole preset
/// would take most of the startup time.
pub(crate) fn tuning_schema() -> &'static Value {
    static SCHEMA: LazyLock<Value> = LazyLock::new(derive::<Tuning>);
    &SCHEMA
}

fn derive<T: JsonSchema>() -> Value {
    let settings =
        SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
    let mut schema = settings.into_generator().into_root_schema_for::<T>().to_value();
    unwrap_descriptions(&mut schema);
    simplify(&mut schema);
    schema
}

/// Returns the part of the preset schema that describes the `fault` of a timeline entry.
pub(crate) fn fault_schema() -> &'static Value {
    &schema()["properties"]["timeline"]["items"]["oneOf"][0]["properties"]["fault"]
}

/// Simplifies a schema from schemars. Optional values are omitted instead of null, and a table is
/// either an object without further keys or a choice (`oneOf`) between such objects.
fn simplify(schema: &mut Value) {
    let Some(object) = schema.as_object_mut() else { return };
    object.shift_remove("format");
    remove_null(object);
    simplify_default(object);

    if let Some(items) = object.get_mut("items") {
        simplify(items);
    }
    if is_table(object) {
        simplify_table(object);
    }
}

/// Removes `null`, which TOML doesn't have, from the values that a schema allows. A choice that is
/// left with one option is replaced by that option.
fn remove_null(schema: &mut Map<String, Value>) {
    if let Some(Value::Array(options)) = schema.get_mut("anyOf") {
        options.retain(|option| option["type"] != "null");
        if let [Value::Object(only)] = options.as_mut_slice() {
            let only = std::mem::take(only);
            schema.shift_remove("anyOf");
            for (key, value) in only {
                schema.entry(key).or_insert(value);
            }
        }
    }

    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = types.as_slice() {
            schema["type"] = only.clone();
        }
    }

    if let Some(Value::Array(names)) = schema.get_mut("enum") {
        names.retain(|name| !name.is_null());
    }
}

/// Rewrites a schema's default as a file would have it, with its unit. A default that is null, a
/// table or an array is removed.
fn simplify_default(schema: &mut Map<String, Value>) {
    let Some(default) = schema.shift_remove("default") else { return };
    if default.is_null() || default.is_object() || default.is_array() {
        return;
    }

    let written = match Unit::of(&Value::Object(schema.clone())) {
        Some(unit) => json!(unit.text(&default)),
        None => default,
    };
    schema.insert("default".to_owned(), written);
}

fn is_table(schema: &Map<String, Value>) -> bool {
    let options =
        ["oneOf", "anyOf"].into_iter().filter_map(|key| schema.get(key)?.as_array()).flatten();
    schema.contains_key("properties") || options.filter_map(Value::as_object).any(is_table)
}

/// Rewrites the schema of a table as its only variant, or as a flat `oneOf` of all its variants.
fn simplify_table(schema: &mut Map<String, Value>) {
    // Annotations describe the whole table, so they are set aside and not copied to each variant.
    let annotations =
        ["$schema", "title", "description"].map(|key| (key, schema.shift_remove(key)));
    let mut variants = variants(std::mem::take(schema));
    variants.iter_mut().for_each(simplify_variant);

    for (key, value) in annotations {
        if let Some(value) = value {
            schema.insert(key.to_owned(), value);
        }
    }
    if variants.len() == 1 {
        schema.extend(variants.remove(0));
    } else {
        schema.insert("oneOf".to_owned(), Value::from(variants));
    }
}

/// Forbids unknown keys in one variant of a table, and simplifies the schemas of its keys.
fn simplify_variant(variant: &mut Map<String, Value>) {
    variant.insert("additionalProperties".to_owned(), json!(false));
    let description = variant.get("description").cloned();
    let Some(Value::Object(properties)) = variant.get_mut("properties") else { return };
    properties.values_mut().for_each(simplify);

    // The first key stands for its variant, as in `kill = "n3"`, so it gets the variant's
    // description unless it has its own.
    if let Some(description) = description
        && let Some(first) = properties.values_mut().next()
        && first.get("description").is_none()
    {
        first["description"] = description;
    }
}

/// Splits the schema of a table into its variants, and adds the keys that they share to each.
fn variants(mut table: Map<String, Value>) -> Vec<Map<String, Value>> {
    let options = table.shift_remove("oneOf").or_else(|| table.shift_remove("anyOf"));
    let Some(Value::Array(options)) = options else { return vec![table] };

    // An option can be a choice itself.
    let mut all = Vec::new();
    for option in options {
        if let Value::Object(option) = option {
            all.extend(variants(option));
        }
    }

    for variant in &mut all {
        add_shared(variant, &table);
    }
    all
}

/// Adds the keywords that all variants of a table share to one of them. Objects and arrays, such as
/// `properties` and `required`, are joined. Of any other keyword, the variant keeps its own value.
fn add_shared(variant: &mut Map<String, Value>, table: &Map<String, Value>) {
    for (keyword, shared) in table {
        match (variant.get_mut(keyword), shared) {
            (Some(Value::Object(own)), Value::Object(shared)) => own.extend(shared.clone()),
            (Some(Value::Array(own)), Value::Array(shared)) => own.extend(shared.clone()),
            (Some(_), _) => {}
            (None, shared) => {
                variant.insert(keyword.clone(), shared.clone());
            }
        }
    }
}

/// One variant of a table in the schema.
#[derive(Clone, Copy)]
pub(crate) struct Variant<'s>(pub &'s Value);

impl<'s> Variant<'s> {
    /// Returns all variants of a table's schema. Most tables have only one.
    pub(crate) fn all(table: &'s Value) -> Vec<Self> {
        match table["oneOf"].as_array() {
            Some(variants) => variants.iter().map(Self).collect(),
            None => vec![Self(table)],
        }
    }

    pub(crate) fn properties(self) -> impl Iterator<Item = (&'s str, &'s Value)> {
        self.0["properties"]
            .as_object()
            .into_iter()
            .flatten()
            .map(|(key, property)| (key.as_str(), property))
    }

    pub(crate) fn property(self, key: &str) -> Option<&'s Value> {
        self.0["properties"].get(key)
    }

    pub(crate) fn required(self) -> impl Iterator<Item = &'s str> {
        self.0["required"].as_array().into_iter().flatten().filter_map(Value::as_str)
    }

    /// Returns the key that identifies the variant and the names that it can have, such as `kind`
    /// and `ring`. A key with several names is marked with `x-tag`.
    pub(crate) fn tag(self) -> Option<(&'s str, Vec<&'s str>)> {
        self.properties().find_map(|(key, property)| match property.get("const") {
            Some(name) => Some((key, vec![name.as_str()?])),
            None => Some((key, property.get("x-tag").and_then(|_| names(property))?)),
        })
    }
}

/// The keys of all variants of a table.
pub(crate) fn keys<'s>(variants: &[Variant<'s>]) -> Vec<&'s str> {
    let mut keys = Vec::new();
    for (key, _) in variants.iter().flat_map(|variant| variant.properties()) {
        if !keys.contains(&key) {
            keys.push(key);
        }
    }
    keys
}

/// Returns whether the schema describes a table that accepts any keys and values.
pub(crate) fn is_free_table(schema: &Value) -> bool {
    schema["additionalProperties"] == true
}

/// Returns the allowed names if the schema describes a choice between names.
pub(crate) fn names(schema: &Value) -> Option<Vec<&str>> {
    let names =
        schema["enum"].as_array().map(|names| names.iter().filter_map(Value::as_str).collect());
    names.or_else(|| {
        schema["oneOf"].as_array()?.iter().map(|option| option["const"].as_str()).collect()
    })
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::preset::renamed::{current_key, current_value};
    use crate::preset::{BUILT_IN, Preset};
    use regex_lite::Regex;
    use std::collections::{BTreeMap, BTreeSet};
    use std::sync::Mutex;

    /// Validates a value as editors do: by the standard keywords that the schema uses.
    pub(crate) fn violations(schema: &Value, value: &Value) -> Vec<String> {
        let mut found = Vec::new();
        check(schema, value, "", &mut found);
        found
    }

    /// Returns whether `text` matches the regular expression `pattern`. Compiled patterns are
    /// cached, because compiling takes longer than the rest of the validation.
    fn matches(pattern: &str, text: &str) -> bool {
        static COMPILED: Mutex<BTreeMap<String, Regex>> = Mutex::new(BTreeMap::new());
        let mut compiled = COMPILED.lock().unwrap();
        compiled
            .entry(pattern.to_owned())
            .or_insert_with(|| Regex::new(pattern).unwrap())
            .is_match(text)
    }

    fn check(schema: &Value, value: &Value, at: &str, found: &mut Vec<String>) {
        let is = |schema: &Value| violations(schema, value).is_empty();
        let list = |value: &Value| value.as_array().cloned().unwrap_or_default();
        for (keyword, rule) in schema.as_object().unwrap() {
            let holds = match keyword.as_str() {
                "$schema" | "title" | "description" | "default" | "additionalProperties" => true,
                custom if custom.starts_with("x-") => true,
                "type" => {
                    let kinds = if rule.is_array() { list(rule) } else { vec![rule.clone()] };
                    kinds.iter().any(|kind| match kind.as_str().unwrap() {
                        "object" => value.is_object(),
                        "array" => value.is_array(),
                        "string" => value.is_string(),
                        "boolean" => value.is_boolean(),
                        "integer" => value.is_i64() || value.is_u64(),
                        "number" => value.is_number(),
                        other => panic!("unknown type: {other}"),
                    })
                }
                "properties" => {
                    for (key, value) in value.as_object().into_iter().flatten() {
                        match rule.get(key) {
                            Some(schema) => check(schema, value, &format!("{at}/{key}"), found),
                            None if schema.get("additionalProperties") == Some(&json!(false)) => {
                                found.push(format!("{at}: unknown {key}"))
                            }
                            None => {}
                        }
                    }
                    continue;
                }
                "required" => {
                    list(rule).iter().all(|key| value.get(key.as_str().unwrap()).is_some())
                }
                "items" => {
                    for (place, item) in value.as_array().into_iter().flatten().enumerate() {
                        check(rule, item, &format!("{at}/{place}"), found);
                    }
                    continue;
                }
                "enum" => list(rule).contains(value),
                "const" => rule == value,
                "minimum" => value.as_f64().is_none_or(|number| number >= rule.as_f64().unwrap()),
                "maximum" => value.as_f64().is_none_or(|number| number <= rule.as_f64().unwrap()),
                "minLength" => value
                    .as_str()
                    .is_none_or(|text| text.chars().count() as u64 >= rule.as_u64().unwrap()),
                "maxLength" => value
                    .as_str()
                    .is_none_or(|text| text.chars().count() as u64 <= rule.as_u64().unwrap()),
                "minItems" => value
                    .as_array()
                    .is_none_or(|items| items.len() as u64 >= rule.as_u64().unwrap()),
                "maxItems" => value
                    .as_array()
                    .is_none_or(|items| items.len() as u64 <= rule.as_u64().unwrap()),
                "oneOf" => list(rule).iter().filter(|schema| is(schema)).count() == 1,
                "pattern" => {
                    value.as_str().is_none_or(|text| matches(rule.as_str().unwrap(), text))
                }
                other => panic!("unknown keyword: {other}"),
            };
            if !holds {
                found.push(format!("{at}: {value} against {keyword} {rule}"));
            }
        }
    }

    fn check_text(text: &str) -> Vec<String> {
        violations(schema(), &serde_json::to_value(text.parse::<toml::Table>().unwrap()).unwrap())
    }

    #[test]
    fn built_in_presets_match_the_schema() {
        for (name, text) in BUILT_IN {
            assert_eq!(check_text(text), Vec::<String>::new(), "{name}");
        }
    }

    #[test]
    fn schema_and_parser_reject_the_same_mistakes() {
        let good = BUILT_IN.iter().find(|(name, _)| *name == "partition-heal").unwrap().1;
        assert_eq!(check_text(good), Vec::<String>::new());
        for (from, to) in [
            ("seed = 48", "seed = -1"),
            ("seed = 48", ""),
            ("seed = 48", "seed = 48\nsead = 3"),
            ("\"simulation\"", "\"sim\""),
            ("\"3m\"", "\"3\""),
            ("count = 12", "count = 12.5"),
            ("\"work\"", "\"spice\""),
            ("kind = \"small-world\"", "kind = \"ring\""),
            ("degree = 4", ""),
            ("profile = \"home\"", "profile = \"hom\""),
            ("profile = \"home\"", "loss = 2"),
            ("profile = \"home\"", "loss = \"2\u{2030}\""),
            ("profile = \"home\"", "bandwidth = \"10 MB\""),
            ("for = \"60s\"", "for = 60"),
            ("for = \"60s\"", "for = \"60s\", kill = \"n3\""),
            ("for = \"60s\"", "for = \"60s\", latency = \"3s\""),
            ("[[\"n0..n5\"], [\"n6..n11\"]]", "\"n0\""),
            ("\"reorg-depth\"", "\"reorg-count\""),
            ("transactions_per_second = 5", "transactions_per_second = 500000"),
        ] {
            assert!(good.contains(from), "{from}");
            let text = good.replacen(from, to, 1);
            assert!(!check_text(&text).is_empty(), "the schema accepts {to}");
            assert!(Preset::parse("mine", &text).is_err(), "the parser accepts {to}");
        }
    }

    /// All keys of a table as `nodes.count`, and their values as `nodes.timing = lab`.
    fn list_names(table: &Value, path: &str, found: &mut BTreeSet<String>) {
        for (key, schema) in Variant::all(table).iter().flat_map(|variant| variant.properties()) {
            let key = if path.is_empty() { key.to_owned() } else { format!("{path}.{key}") };
            let values =
                names(schema).unwrap_or_default().into_iter().chain(schema["const"].as_str());
            found.extend(values.map(|value| format!("{key} = {value}")));
            let table = if schema["type"] == "array" { &schema["items"] } else { schema };
            if table.get("properties").is_some()
                || names(table).is_none() && table.get("oneOf").is_some()
            {
                list_names(table, &key, found);
            }
            found.insert(key);
        }
    }

    /// If this fails, a name is missing that an earlier release accepted: add it to `renamed.rs`.
    #[test]
    fn names_of_earlier_releases_are_known() {
        let mut known = BTreeSet::new();
        list_names(schema(), "", &mut known);
        let path =
            concat!(env!("CARGO_MANIFEST_DIR"), "/../tests/fixtures/released/preset-names.txt");
        let released = std::fs::read_to_string(path).unwrap();
        for line in released.lines() {
            let (path, value) =
                line.split_once(" = ").map_or((line, None), |(path, value)| (path, Some(value)));
            let tables = std::iter::once("").chain(path.split('.'));
            let path = tables
                .zip(path.split('.'))
                .map(|(table, key)| current_key(table, key))
                .collect::<Vec<_>>()
                .join(".");
            let is_any_text = !known.iter().any(|name| name.starts_with(&format!("{path} = ")));
            let is_known = match value {
                Some(value) => {
                    is_any_text || known.contains(&format!("{path} = {}", current_value(value)))
                }
                None => known.contains(&path),
            };
            assert!(is_known, "{line}");
        }
    }
}
