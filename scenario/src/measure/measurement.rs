//! The value of a figure, with what its open cases may still make of it.

use super::cases::{Cases, Caveat, Estimate, Rate};
use crate::catalogue::Value;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Measurement {
    /// The value so far, or `None` while there is nothing to measure.
    pub value: Option<Value>,
    /// The value that the figure would have if its overdue items never arrived, or `None` if it
    /// would grow without limit.
    pub(super) at_most: Option<Value>,
    pub(super) cases: Cases,
    /// The word for the open cases.
    adjective: &'static str,
}

impl Measurement {
    pub(super) fn exact(value: Value) -> Self {
        Self { value: Some(value), at_most: Some(value), ..Self::default() }
    }

    pub(crate) fn is_lower_bound(&self) -> bool {
        self.at_most != self.value
    }

    pub(super) fn caveat(&self) -> Caveat {
        Caveat { is_lower_bound: self.is_lower_bound(), gap: self.cases.gap(self.adjective) }
    }
}

/// The result of a formula whose unit has values of the type `T`.
pub(super) trait ToMeasurement<T> {
    fn to_measurement(self, in_unit: fn(T) -> Value) -> Measurement;
}

impl<T> ToMeasurement<T> for Option<T> {
    fn to_measurement(self, in_unit: fn(T) -> Value) -> Measurement {
        match self {
            Some(value) => Measurement::exact(in_unit(value)),
            None => Measurement::default(),
        }
    }
}

impl<T> ToMeasurement<T> for Option<Estimate<T>> {
    fn to_measurement(self, in_unit: fn(T) -> Value) -> Measurement {
        let Some(Estimate { value, at_most, cases }) = self else { return Measurement::default() };
        Measurement {
            value: Some(in_unit(value)),
            at_most: at_most.map(in_unit),
            cases,
            adjective: "overdue",
        }
    }
}

impl ToMeasurement<f64> for Option<Rate> {
    fn to_measurement(self, in_unit: fn(f64) -> Value) -> Measurement {
        let Some(rate) = self else { return Measurement::default() };
        let value = rate.share().map(in_unit);
        Measurement { value, at_most: value, cases: rate.cases, adjective: "undecided" }
    }
}
