//! Checks one value outside of a preset.

use super::document::{Checker, SpannedValue};
use super::names::NodeNames;
use super::short_form::short_form_to_toml;
use crate::preset::format::cursor::SchemaCursor;
use crate::preset::format::schema::{fault_schema, is_free_table, schema};
use crate::preset::renamed::spelled_name;
use crate::preset::{TimedFault, preset_change};
use crate::values::toml_errors::Diagnostics;
use serde::Deserialize;
use serde_json::Value;
use toml::de::{DeTable, DeValue};

/// Parses a fault in the syntax of a preset's timeline, such as `kill = "n3", for = "20s"`, or in
/// the short form `kill=n3 for=20s`.
///
/// # Errors
/// If the fault is invalid. The message says what is wrong with it.
pub fn read_fault(text: &str, nodes: u32) -> Result<TimedFault, String> {
    // A single word, such as `rumor=42`, can be valid TOML too, but with another type.
    let is_one_word = !text.contains(char::is_whitespace) && !text.contains(',');
    let mut line = format!("fault = {{ {text} }}");
    if is_one_word || DeTable::parse(&line).is_err() {
        line = format!("fault = {{ {} }}", short_form_to_toml(text)?);
    }
    let document = DeTable::parse(&line).map_err(|error| error.message().to_owned())?;
    let written = document.get_ref().get("fault");

    // A fault that adds a node names one more than the run has.
    let adds_node = written.is_some_and(|fault| fault.get_ref().get("add").is_some());
    let names = NodeNames::of_run(nodes.saturating_add(adds_node.into()));
    let report = Diagnostics::default();
    let checker = Checker::new(&report, &names);
    match written.and_then(|fault| checker.value(fault_schema(), "fault", "", fault)) {
        Some(fault) if report.is_empty() => {
            TimedFault::deserialize(fault).map_err(|error| error.to_string())
        }
        _ => Err(report.sentences()),
    }
}

/// Parses a parameter for custom protocols from `NAME=VALUE`, as `--set params.NAME=VALUE` would.
///
/// # Errors
/// If the parameter is invalid. The message says what is wrong with it.
pub fn read_param(text: &str) -> Result<serde_json::Map<String, Value>, String> {
    let line =
        preset_change(&format!("params.{text}")).map_err(|_| "write NAME=VALUE, as in batch=2")?;
    let document = DeTable::parse(&line).map_err(|error| error.message().to_owned())?;
    let report = Diagnostics::default();
    let names = NodeNames::default();
    let check = |table| {
        Checker::new(&report, &names).value(&schema()["properties"]["params"], "params", "", table)
    };
    match document.get_ref().get("params").and_then(check) {
        Some(Value::Object(params)) if report.is_empty() => Ok(params),
        _ => Err(report.sentences()),
    }
}

/// Returns whether a value has a type and range that the schema allows at `cursor`. A table needs
/// only some of its keys, as in a `--set` change.
pub(crate) fn is_valid_at(cursor: &SchemaCursor, value: &SpannedValue<'_>) -> bool {
    if let DeValue::Table(table) = value.get_ref() {
        return cursor.exists()
            && table.iter().all(|(key, inner)| is_valid_at(&cursor.step(key.get_ref()), inner));
    }

    cursor.schemas().iter().any(|schema| {
        if let Some(tag) = schema["const"].as_str() {
            return value
                .get_ref()
                .as_str()
                .is_some_and(|written| spelled_name(written, &[tag]).is_some());
        }
        let report = Diagnostics::default();
        Checker::new(&report, &NodeNames::default()).value(schema, "", "", value);
        report.is_empty() || is_free_table(schema)
    })
}
