//! Expectations: what is measured, its bounds, and when it is evaluated.

use super::What;
use crate::catalogue::{Figure, Period};
use crate::values::Selection;
use crate::values::units::{Unit, duration};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::time::Duration;

// Bounds of durations are in seconds, those of shares in parts per million, and those of coins in
// hundredths.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[schemars(transform = complete_variants)]
pub struct Expectation {
    #[serde(flatten)]
    pub what: What,
    /// Lower bound.
    pub at_least: Option<f64>,
    /// Upper bound.
    ///
    /// If `--duration` lengthens the run, a count that exceeds the bound only in the extra time is
    /// pending rather than missed, unless the bound is 0.
    pub at_most: Option<f64>,
    /// The nodes that are measured.
    #[serde(default)]
    pub nodes: Selection,
    /// Checks once, at this time. Default: at the end of the run.
    ///
    /// The check comes just before any timeline entries of the same time.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub by: Option<Duration>,
    /// Checks continuously from this time on.
    #[serde(default)]
    #[schemars(schema_with = "duration")]
    pub from: Option<Duration>,
    /// Checks in a window that opens when the timeline entry with this name first occurs.
    ///
    /// Counters start at that entry. The expectation has to hold at some moment of the window, or
    /// at its end if it has `at_most`.
    pub after: Option<String>,
    /// The length of the window that `after` opens. Default: until the end of the run.
    #[serde(default)]
    #[schemars(schema_with = "duration", extend("minimum" = 0.001))]
    pub within: Option<Duration>,
}

impl Expectation {
    /// Creates an expectation without bounds, about all nodes at the end of the run.
    pub fn of(what: impl Into<What>) -> Self {
        Self {
            what: what.into(),
            at_least: None,
            at_most: None,
            nodes: Selection::All,
            by: None,
            from: None,
            after: None,
            within: None,
        }
    }

    /// Returns when the expectation is first evaluated, if the preset gives a fixed time for that.
    pub fn time(&self) -> Option<Duration> {
        self.by.or(self.from)
    }

    /// Returns whether the expectation leaves out the warm-up, which is the time before the
    /// preset's `measure_from`.
    pub(crate) fn has_warm_up(&self) -> bool {
        self.after.is_none() && self.what.period() == Period::SinceWarmUp
    }
}

/// Adds the catalogue's figures to the schema of expectations, and gives the bounds of each variant
/// the unit of what it measures.
fn complete_variants(schema: &mut schemars::Schema) {
    let Some(Value::Object(properties)) = schema.get_mut("properties") else { return };
    let bounds = ["at_least", "at_most"]
        .map(|bound| (bound, properties.shift_remove(bound).unwrap_or_default()));
    let Some(Value::Array(variants)) = schema.get_mut("anyOf") else { return };

    variants.extend(figure_variants());
    for variant in variants {
        let tag = &variant["properties"]["what"];
        let name = tag.get("const").unwrap_or(&tag["oneOf"][0]["const"]);
        // Build a `What` from the tag to learn its unit. Some variants need a `kind` or a `name`.
        let measured = json!({ "what": name, "kind": "", "name": "" });
        let Some(unit) = What::deserialize(measured).ok().and_then(|what| what.unit()) else {
            continue;
        };
        for (bound, property) in &bounds {
            variant["properties"][bound] = bound_schema(unit);
            variant["properties"][bound]["description"] = property["description"].clone();
        }
    }
}

/// Returns a variant for each unit, whose `what` names one of the figures in that unit.
fn figure_variants() -> Vec<Value> {
    let mut by_unit: Vec<(_, Vec<Value>)> = Vec::new();
    for figure in Figure::all() {
        let Some(own_name) = figure.expected_as() else { continue };
        let name_in_notes = Some(figure.name().replace('_', "-"))
            .filter(|name| *name != own_name && Figure::expected(name) == Some(figure));

        let meaning = figure.entry().meaning();
        let names = std::iter::once(own_name).chain(name_in_notes);
        let names = names.map(|name| json!({ "const": name, "description": meaning }));
        match by_unit.iter_mut().find(|(unit, _)| *unit == figure.unit()) {
            Some((_, others)) => others.extend(names),
            None => by_unit.push((figure.unit(), names.collect())),
        }
    }

    let variant = |(_, names)| {
        json!({
            "description": "A figure of the run.",
            "type": "object",
            "properties": { "what": { "oneOf": names, "x-tag": true } },
            "required": ["what"],
        })
    };
    by_unit.into_iter().map(variant).collect()
}

/// Returns the schema of a bound. A balance or a rate may be outside the range that settings in its
/// unit have.
fn bound_schema(unit: Unit) -> Value {
    let mut schema = unit.schema();
    if matches!(unit, Unit::Coins | Unit::Bandwidth) {
        schema.remove("minimum");
        schema.remove("maximum");
    }
    schema.to_value()
}
