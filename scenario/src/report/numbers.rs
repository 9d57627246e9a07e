//! The values of the catalogue's figures in a report, and their places in its JSON.

use crate::catalogue::{Figure, Unit, Value as FigureValue};
use crate::measure::Scope;
use serde_json::{Map, Number, Value};
use std::collections::BTreeMap;

/// The object at the top of a report that holds the figures of custom protocols. Their fields
/// begin with its name, and all other fields are below `figures`.
pub(super) const PROTOCOL: &str = "protocol";

/// Returns the object in which a figure is, and its key in there. The object is empty for a figure
/// that is directly in `figures`.
pub(super) fn place(figure: Figure) -> Option<(&'static str, &'static str)> {
    let field = figure.entry().field;
    (!field.is_empty()).then(|| field.split_once('.').unwrap_or(("", field)))
}

/// Iterates over the figures whose objects `includes` accepts.
fn figures_in(includes: impl Fn(&str) -> bool) -> impl Iterator<Item = Figure> {
    Figure::all().filter(move |figure| place(*figure).is_some_and(|(object, _)| includes(object)))
}

/// The figures in some objects of a report. A value is `None` if the run didn't measure it, or its
/// file lacks it.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Numbers(BTreeMap<Figure, Option<Number>>);

impl Numbers {
    /// Returns the figures of the objects that `includes` accepts, all without a value.
    pub(super) fn unknown(includes: impl Fn(&str) -> bool) -> Self {
        Self(figures_in(includes).map(|figure| (figure, None)).collect())
    }

    /// Measures the figures of the objects that `includes` accepts.
    pub(super) fn measure(scope: &Scope<'_>, includes: impl Fn(&str) -> bool) -> Self {
        let number = |value: FigureValue| match value {
            FigureValue::Share(real) | FigureValue::Ratio(real) => Number::from_f64(real),
            value => Some(value.whole().into()),
        };
        let measured = |figure| (figure, scope.value(figure).and_then(number));
        Self(figures_in(includes).map(measured).collect())
    }

    /// Reads the figures of the objects that `includes` accepts. `parent` holds those objects.
    pub(super) fn read(parent: &Value, includes: impl Fn(&str) -> bool) -> Result<Self, String> {
        let mut numbers = BTreeMap::new();
        for figure in figures_in(includes) {
            let Some((object, key)) = place(figure) else { continue };
            let object = if object.is_empty() { parent } else { &parent[object] };
            let is_real = matches!(figure.unit(), Unit::Share | Unit::Ratio);

            let number = match &object[key] {
                Value::Null if object.is_object() || object.is_null() => None,
                Value::Number(number) if is_real || number.is_u64() => Some(number.clone()),
                _ => {
                    let wanted = if is_real { "a number" } else { "a whole number" };
                    return Err(format!("`{}` isn't {wanted}", figure.entry().field));
                }
            };
            numbers.insert(figure, number);
        }
        Ok(Self(numbers))
    }

    /// Returns the figures as nested JSON objects, in the order of the catalogue.
    pub(super) fn to_json(&self) -> Value {
        let mut parent = Value::Object(Map::new());
        for (figure, number) in &self.0 {
            let Some((object, key)) = place(*figure) else { continue };
            let object = if object.is_empty() { &mut parent } else { &mut parent[object] };
            object[key] = number.clone().map_or(Value::Null, Value::Number);
        }
        parent
    }

    pub(super) fn get(&self, figure: Figure) -> Option<&Number> {
        self.0.get(&figure)?.as_ref()
    }

    /// Iterates over the figures that have a value.
    pub(super) fn known(&self) -> impl Iterator<Item = (Figure, &Number)> {
        self.0.iter().filter_map(|(figure, number)| Some((*figure, number.as_ref()?)))
    }
}
