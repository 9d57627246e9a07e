//! Checks the keys of a `fault` table.
//!
//! Faults have no tag. Each is named by a key of its own, such as `ban`, and many share their other
//! keys, such as `by`. So the fault is identified first, and the other keys are judged by it.

use super::document::{Checker, SpannedValue, wanted};
use crate::preset::format::schema::{Variant, fault_schema, keys, schema};
use crate::values::toml_errors::{Diagnostic, Diagnostics, Span, nearest};
use serde_json::{Map, Value};
use std::sync::LazyLock;
use toml::de::DeTable;

pub(super) const FAULT_EXAMPLE: &str = r#"fault = { kill = "n1", for = "20s" }"#;

const HEADER: &str = "[timeline.fault]";

/// A key that names a fault, with that fault's variant in the schema.
#[derive(Clone, Copy)]
pub(crate) struct FaultName {
    pub key: &'static str,
    pub variant: Variant<'static>,
}

/// A key of a fault table as the document spells it, with its value.
struct WrittenKey<'d, 'i> {
    name: &'d str,
    span: Span,
    value: &'d SpannedValue<'i>,
}

/// Returns the keys that name a fault. That is each fault's first required key. The fault that
/// changes links requires none, and is named by any of its conditions.
pub(crate) fn fault_names() -> &'static [FaultName] {
    static NAMES: LazyLock<Vec<FaultName>> = LazyLock::new(|| {
        let variants = Variant::all(fault_schema());
        let mut names = Vec::new();
        for &variant in &variants {
            if let Some(key) = variant.required().next() {
                names.push(FaultName { key, variant });
                continue;
            }

            for (key, property) in variant.properties() {
                let is_shared = variants.iter().all(|other| other.property(key).is_some());
                if !is_shared && property.get("default").is_none() {
                    names.push(FaultName { key, variant });
                }
            }
        }
        names
    });
    &NAMES
}

/// Returns the keys of all faults.
pub(super) fn fault_keys() -> &'static [&'static str] {
    static KEYS: LazyLock<Vec<&str>> = LazyLock::new(|| keys(&Variant::all(fault_schema())));
    &KEYS
}

impl FaultName {
    fn exactly(key: &str) -> Option<Self> {
        fault_names().iter().copied().find(|name| name.key == key)
    }

    /// Returns the name that a written key is, or is a misspelling of.
    fn meant_by(written: &str) -> Option<Self> {
        if fault_keys().contains(&written) {
            return Self::exactly(written);
        }
        Self::exactly(nearest(written, fault_names().iter().map(|name| name.key))?)
    }

    fn takes(self, key: &str) -> bool {
        self.variant.property(key).is_some()
    }

    /// Returns the note that lists the keys of this fault.
    fn allowed(self) -> String {
        format!("allowed: {}", keys(&[self.variant]).join(", "))
    }
}

impl Checker<'_> {
    /// Checks the table of a fault, reports its mistakes, and converts its valid entries to JSON.
    pub(super) fn fault(&self, span: &Span, table: &DeTable<'_>) -> Map<String, Value> {
        let written = in_written_order(table);
        let Some(fault) = identify(&written) else {
            self.report_nameless(span, &written);
            return Map::new();
        };
        let other_faults = self.report_other_faults(fault, &written);

        let mut absent = keys(&[fault.variant]);
        absent.retain(|key| !table.contains_key(*key));
        let mut converted = Map::new();
        for key in &written {
            let name = if fault.takes(key.name) {
                key.name
            } else if other_faults.iter().any(|other| other.takes(key.name)) {
                continue;
            } else if let Some(meant) = self.report_stray(fault, key, &absent) {
                // Go on as if the key were right, to find the mistakes in its value too.
                absent.retain(|other| *other != meant);
                meant
            } else {
                continue;
            };

            if let Some(property) = fault.variant.property(name)
                && let Some(value) = self.value(property, name, HEADER, key.value)
            {
                converted.insert(name.to_owned(), value);
            }
        }

        for key in fault.variant.required().filter(|key| absent.contains(key)) {
            self.report.add(missing(fault, key, span));
        }
        self.check_undo(&written);
        converted
    }

    /// Reports a table in which no key names a fault.
    fn report_nameless(&self, span: &Span, written: &[WrittenKey<'_, '_>]) {
        let (known, unknown): (Vec<_>, Vec<_>) =
            written.iter().partition(|key| fault_keys().contains(&key.name));

        let all: Vec<_> = fault_names().iter().map(|name| name.key).collect();
        let mut fitting = Vec::new();
        for name in fault_names() {
            if known.iter().all(|key| name.takes(key.name)) {
                fitting.push(name.key);
            }
        }
        let choices = if fitting.is_empty() { all } else { fitting }.join(", ");

        if unknown.is_empty() {
            let nameless = Diagnostic::new(span.clone(), "the fault itself is missing");
            self.report.add(nameless.label(format!("add one of {choices}")).follows());
        }
        for key in unknown {
            let label = right_place(key.name).unwrap_or_default();
            self.report.add(unknown_key(key).label(label).note(format!("faults: {choices}")));
        }
    }

    /// Reports each further fault that a table names besides `fault`, and returns these faults.
    fn report_other_faults(
        &self,
        fault: FaultName,
        written: &[WrittenKey<'_, '_>],
    ) -> Vec<FaultName> {
        let mut others: Vec<FaultName> = Vec::new();
        for key in written {
            if !fault.takes(key.name)
                && !others.iter().any(|other| other.takes(key.name))
                && let Some(other) = FaultName::exactly(key.name)
            {
                let label = "use a separate entry; several can have the same time";
                self.report.add(conflict(fault, key).label(label).note(fault.allowed()));
                others.push(other);
            }
        }
        others
    }

    /// Reports a key that `fault` doesn't take. Returns the one among its `absent` keys that was
    /// probably meant.
    fn report_stray(
        &self,
        fault: FaultName,
        key: &WrittenKey<'_, '_>,
        absent: &[&'static str],
    ) -> Option<&'static str> {
        let is_known = fault_keys().contains(&key.name);
        let place = if is_known { None } else { right_place(key.name) };
        let mut meant = nearest(key.name, absent.iter().copied());
        if meant.is_none() && place.is_none() {
            // As in `ban = "n1", from = "n0"`, the value may suit a key that the fault lacks.
            let mut lacking = fault.variant.required().filter(|other| absent.contains(other));
            meant = lacking.find(|other| self.accepts(fault, other, key.value));
        }

        let label = match meant {
            Some(meant) => format!("did you mean `{meant}`?"),
            None => place.unwrap_or_else(|| format!("remove `{}`", key.name)),
        };
        let stray = if is_known { conflict(fault, key) } else { unknown_key(key) };
        self.report.add(stray.label(label).note(fault.allowed()));
        meant
    }

    fn accepts(&self, fault: FaultName, key: &str, value: &SpannedValue<'_>) -> bool {
        let Some(property) = fault.variant.property(key) else { return false };
        let mistakes = Diagnostics::default();
        Checker::new(&mistakes, self.names).value(property, key, HEADER, value);
        mistakes.is_empty()
    }

    /// Reports `for` in a table that ends a fault, and `number` in one that begins a fault.
    fn check_undo(&self, written: &[WrittenKey<'_, '_>]) {
        let undo = written.iter().find(|key| key.name == "undo");
        let is_undo = undo.map_or(Some(false), |key| key.value.get_ref().as_bool());
        for key in written {
            let what = match (key.name, is_undo) {
                ("for", Some(true)) => "`for` cannot be used with `undo`",
                ("number", Some(false)) => "`number` needs `undo = true`",
                _ => continue,
            };
            let label = format!("remove `{}`", key.name);
            self.report.add(Diagnostic::new(key.span.clone(), what).label(label));
        }
    }
}

fn in_written_order<'d, 'i>(table: &'d DeTable<'i>) -> Vec<WrittenKey<'d, 'i>> {
    let mut written = Vec::new();
    for (key, value) in table {
        written.push(WrittenKey { name: key.get_ref(), span: key.span(), value });
    }
    written.sort_by_key(|key| key.span.start);
    written
}

/// Returns the fault that a table is meant to be. Of those that it names, that is the one which
/// takes most of its keys, and then the first that is spelled correctly.
fn identify(written: &[WrittenKey<'_, '_>]) -> Option<FaultName> {
    let mut candidates = Vec::new();
    for key in written {
        let Some(fault) = FaultName::meant_by(key.name) else { continue };
        // A table can have any number of misspellings, but each fault is compared only once.
        if candidates.iter().any(|(other, _): &(FaultName, _)| other.key == fault.key) {
            continue;
        }

        let others = written.iter().filter(|other| other.name != key.name);
        let strays = others.filter(|other| !fault.takes(other.name)).count();
        let is_misspelled = key.name != fault.key;
        candidates.push((fault, (strays, is_misspelled)));
    }
    candidates.into_iter().min_by_key(|(_, rank)| *rank).map(|(fault, _)| fault)
}

fn unknown_key(key: &WrittenKey<'_, '_>) -> Diagnostic {
    Diagnostic::new(key.span.clone(), format!("unknown key `{}` in {HEADER}", key.name))
}

fn conflict(fault: FaultName, key: &WrittenKey<'_, '_>) -> Diagnostic {
    let what = format!("`{}` cannot be used with `{}`", key.name, fault.key);
    Diagnostic::new(key.span.clone(), what)
}

/// Builds the error for a required key that the fault table at `span` lacks.
fn missing(fault: FaultName, key: &str, span: &Span) -> Diagnostic {
    let property = fault.variant.property(key).unwrap_or(&Value::Null);
    let description = property["description"].as_str().unwrap_or_default();
    let meaning = description.split('.').next().unwrap_or_default().to_lowercase();

    Diagnostic::new(span.clone(), format!("`{}` needs `{key}`", fault.key))
        .label(format!("add `{key}`: {meaning}"))
        .note(format!("{key}: {}", wanted(property)))
        .follows()
}

/// Returns a hint for a key that no fault has, if it means something elsewhere.
fn right_place(key: &str) -> Option<String> {
    if key == "duration" {
        return Some(format!("`for` says how long a fault lasts, as in {FAULT_EXAMPLE}"));
    }

    let entries = Variant::all(&schema()["properties"]["timeline"]["items"]);
    let is_of_entry = entries.iter().any(|entry| entry.property(key).is_some());
    is_of_entry.then(|| "it belongs in the timeline entry, beside `fault`".to_owned())
}
