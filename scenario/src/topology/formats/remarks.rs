//! What users have to know about how a file was read: which column became what, in which unit, and
//! what was changed.

use super::columns::{Column, Field};
use super::values::Quantity;
use super::{NetworkFileError, limits};
use crate::values::decimal::Decimal;

#[derive(Debug, Default)]
pub(crate) struct Remarks {
    columns: Vec<ColumnUsage>,
    /// Warnings about how the file was read, each with what happened and what to do about it.
    pub warnings: Vec<(String, &'static str)>,
    /// Why the file probably doesn't mean the network that was read from it. Only a stored preset
    /// or cluster may use such a network.
    pub misreading: Option<NetworkFileError>,
    /// For each of the network's links, the lines that give its two directions, `there` first.
    pub link_lines: Vec<[usize; 2]>,
}

/// How one numeric column of a network file was read: its meaning, its range of values and their
/// units.
#[derive(Debug)]
struct ColumnUsage {
    column: Column,
    name: String,
    /// The lowest and the highest of the column's values that were used, in the base unit.
    range: Option<(f64, f64)>,
    /// Where the units of the column's values came from.
    units: Vec<UnitSource>,
}

/// Where the unit of a number came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UnitSource {
    Value,
    OtherColumn,
    Name(Decimal),
    Assumed,
}

impl Remarks {
    /// Records the name that a recognized column has in the file.
    pub(crate) fn name(&mut self, column: Column, name: &str) {
        if self.columns.len() < limits::DEPTH
            && self.columns.iter().all(|usage| usage.column != column)
        {
            self.columns.push(ColumnUsage {
                column,
                name: name.to_owned(),
                range: None,
                units: Vec::new(),
            });
        }
    }

    /// Returns whether a column of units applies to a column of numbers. It does unless it is named
    /// after another column in the file.
    pub(super) fn applies(&self, unit: &Column, numbers: &Column) -> bool {
        unit.is_unit_of(numbers) || !self.columns.iter().any(|usage| unit.is_unit_of(&usage.column))
    }

    /// Records a value that was read from a column, for the summary of its range and units.
    pub(crate) fn add(&mut self, column: Column, value: f64, unit: UnitSource) {
        let Some(usage) = self.columns.iter_mut().find(|usage| usage.column == column) else {
            return;
        };
        usage.range = Some(
            usage.range.map_or((value, value), |(low, high)| (low.min(value), high.max(value))),
        );
        if !usage.units.contains(&unit) {
            usage.units.push(unit);
        }
    }

    /// Returns a sentence for each numeric column, such as `` `delay` is the latency of links, in
    /// ms (assumed): 11 ms to 118 ms ``.
    pub(crate) fn columns(&self) -> impl Iterator<Item = String> {
        self.columns.iter().filter_map(ColumnUsage::describe)
    }
}

impl ColumnUsage {
    /// Returns a sentence that describes how the column was read, or `None` if no number was read
    /// from it.
    fn describe(&self) -> Option<String> {
        let column = &self.column;
        let (low, high) = self.range?;
        let quantity = column.field.quantity()?;

        let owners = if column.is_of_links { "links" } else { "nodes" };
        let what = match column.field {
            Field::Latency if column.is_round_trip => {
                "the round trip of links, and half of it their latency".to_owned()
            }
            field => format!("the {field} of {owners}"),
        };

        let mut units: Vec<_> =
            self.units.iter().map(|unit| describe_unit(*unit, quantity)).collect();
        units.dedup();

        let range = if low < high {
            format!("{} to {}", quantity.format(low), quantity.format(high))
        } else {
            quantity.format(low)
        };
        Some(format!("`{}` is {what}, {}: {range}", self.name, units.join(" or ")))
    }
}

fn describe_unit(unit: UnitSource, quantity: Quantity) -> String {
    let name = |factor| quantity.unit_name(factor).unwrap_or("the unit in its name");
    match unit {
        _ if quantity == Quantity::Relative => "relative to each other".to_owned(),
        UnitSource::Value => "in the units of its values".to_owned(),
        UnitSource::OtherColumn => "in the units of another column".to_owned(),
        UnitSource::Name(factor) => format!("in {}", name(factor)),
        UnitSource::Assumed => format!("in {} (assumed)", name(quantity.default_factor())),
    }
}
