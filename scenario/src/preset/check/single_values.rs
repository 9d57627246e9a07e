//! Checks one value outside of a preset.

use super::document::{Checker, SpannedValue};
use super::names::NodeNames;
use crate::preset::format::cursor::SchemaCursor;
use crate::preset::format::schema::{fault_schema, is_free_table, schema};
use crate::preset::renamed::current_value;
use crate::preset::{Fault, TimedFault, preset_change};
use crate::values::LinkChange;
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
    let mut line = format!("fault = {{ {text} }}");
    if DeTable::parse(&line).is_err() {
        let pairs: Result<Vec<_>, _> = text.split_whitespace().map(short_form_to_toml).collect();
        line = format!("fault = {{ {} }}", pairs?.join(", "));
    }
    let document = DeTable::parse(&line).map_err(|error| error.message().to_owned())?;
    let written = document.get_ref().get("fault");

    // A fault that adds a node names one more than the run has.
    let adds_node = written.is_some_and(|fault| fault.get_ref().get("add").is_some());
    let names = NodeNames::of_run(nodes.saturating_add(adds_node.into()));
    let report = Diagnostics::default();
    let checker = Checker::new(&report, &names);
    let converted = written.and_then(|fault| checker.value(fault_schema(), "fault", "", fault));
    let fault: TimedFault = match converted {
        Some(fault) if report.is_empty() => {
            TimedFault::deserialize(fault).map_err(|error| error.to_string())?
        }
        _ => return Err(report.sentences()),
    };

    // All keys of a link fault are optional, so a text without any fault is read as one.
    match fault.kind {
        Fault::Link { change, .. } if change == LinkChange::default() => {
            Err("the fault itself is missing, such as kill=n3".to_owned())
        }
        _ => Ok(fault),
    }
}

/// Converts one `KEY=VALUE` of a fault's short form to TOML, with quotes around a string.
fn short_form_to_toml(word: &str) -> Result<String, String> {
    let Some((key, value)) = word.split_once('=') else {
        return Err(format!("{word:?}: write KEY=VALUE, as in kill=n3 for=20s"));
    };

    let is_number_or_boolean = matches!(
        key,
        "confirmations" | "give_up" | "one_way" | "cut" | "random_partition" | "mine"
    );
    if is_number_or_boolean {
        Ok(format!("{key} = {value}"))
    } else {
        Ok(format!("{key} = {}", toml::Value::from(value)))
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
            return value.get_ref().as_str().map(current_value) == Some(tag);
        }
        let report = Diagnostics::default();
        Checker::new(&report, &NodeNames::default()).value(schema, "", "", value);
        report.is_empty() || is_free_table(schema)
    })
}
