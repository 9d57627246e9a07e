//! The keys that presets, `node.toml`, variables and arguments have in common. All of them follow
//! from the tables in [`tuning`](crate::preset::model::tuning).

use super::document::{Checker, SpannedValue};
use super::names::NodeNames;
use crate::preset::format::schema::{DEFAULT_IN_WORDS, Variant, names, tuning_schema};
use crate::preset::model::tuning::Tuning;
use crate::values::toml_errors::Diagnostics;
use crate::values::units::Unit;
use serde::Deserialize;
use serde_json::{Map, Value};
use toml::Spanned;
use toml::de::DeValue;

/// The tables that both presets and `node.toml` have.
pub const SHARED_TABLES: [&str; 5] = ["relay", "sync", "reputation", "discovery", "timing"];

/// A setting that presets and `node.toml` share, such as `fan_out` in the table `relay`.
#[derive(Clone, Copy, Debug)]
pub struct SharedKey {
    pub table: &'static str,
    pub key: &'static str,
    schema: &'static Value,
}

impl SharedKey {
    pub fn all() -> impl Iterator<Item = Self> {
        SHARED_TABLES.into_iter().flat_map(|table| {
            let properties = tuning_schema()["properties"]
                .get(table)
                .map(Variant)
                .into_iter()
                .flat_map(Variant::properties);
            properties.map(move |(key, schema)| Self { table, key, schema })
        })
    }

    /// Returns the setting's flat name, which needs no table, such as `relay_fan_out`.
    pub fn name(&self) -> String {
        Self::name_of(self.table, self.key)
    }

    /// Returns the flat name of a key in a table, such as `relay_fan_out` for `fan_out` in `relay`.
    /// The `mode` of the table `sync` is just `sync`.
    pub fn name_of(table: &str, key: &str) -> String {
        if key == "mode" { table.to_owned() } else { format!("{table}_{key}") }
    }

    /// Returns the key's help text, and its default in words.
    pub fn help(&self) -> (String, String) {
        let text = self.schema["description"].as_str().unwrap_or_default().replace('\n', " ");
        let default = self.schema[DEFAULT_IN_WORDS]
            .as_str()
            .map(str::to_owned)
            .or_else(|| self.written_default());
        (text.trim_end_matches('.').to_owned(), default.unwrap_or_else(|| "none".to_owned()))
    }

    fn written_default(&self) -> Option<String> {
        let default = self.schema.get("default")?;
        Some(default.as_str().map_or_else(|| default.to_string(), str::to_owned))
    }

    /// Returns the names from which the key's value is chosen, or `None` if it isn't an
    /// enumeration.
    pub fn choices(&self) -> Option<Vec<&'static str>> {
        names(self.schema)
    }

    /// Returns the placeholder for the key's value in a usage text, such as `TIME`.
    pub fn placeholder(&self) -> &'static str {
        match Unit::of(self.schema) {
            Some(Unit::Duration) => "TIME",
            Some(_) => "RATE",
            None if self.choices().is_some() => "NAME",
            None => "N",
        }
    }

    /// Checks the key's value from a TOML file and converts it to JSON, or adds the mistake to
    /// `report` and returns `None`.
    pub fn read(&self, report: &Diagnostics, value: &SpannedValue<'_>) -> Option<Value> {
        Checker::new(report, &NodeNames::default()).value(self.schema, self.key, self.table, value)
    }

    /// Checks and converts the key's value from an environment variable or an argument, where a
    /// string has no quotes.
    ///
    /// # Errors
    /// If the value is invalid. The message says what is wanted.
    pub fn parse(&self, text: &str) -> Result<Value, String> {
        let number = DeValue::parse(text).ok().filter(|value| value.get_ref().as_str().is_none());
        let value =
            number.unwrap_or_else(|| Spanned::new(0..text.len(), DeValue::String(text.into())));
        let report = Diagnostics::default();
        self.read(&report, &value).ok_or_else(|| report.labels())
    }

    /// Returns the key's default value, or `None` if that depends on the profile.
    pub fn default(&self) -> Option<Value> {
        self.parse(&self.written_default()?).ok()
    }

    /// Formats a value of this key as it is written in a TOML file.
    pub fn to_toml(&self, value: &Value) -> String {
        Unit::of(self.schema)
            .map_or_else(|| value.to_string(), |unit| format!("{:?}", unit.text(value)))
    }
}

impl Tuning {
    /// Builds the tuning tables from keys and their values.
    ///
    /// # Errors
    /// If a value was not made by [`SharedKey`].
    pub fn from_values(
        values: impl Iterator<Item = (SharedKey, Value)>,
    ) -> Result<Self, serde_json::Error> {
        let mut tables = Map::new();
        for (key, value) in values {
            let table = tables.entry(key.table).or_insert_with(|| Map::new().into());
            table[key.key] = value;
        }
        Self::deserialize(Value::Object(tables))
    }
}
