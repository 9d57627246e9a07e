//! The values that the protocols of the running nodes have set.

use rumormill_node::proto::ProtocolValue;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::collections::BTreeSet;

/// The values that custom protocols have set, by name and then by node. A value is `None` if its
/// node has stopped since setting it.
#[derive(Clone, Debug, Default)]
pub struct ProtocolValues(BTreeMap<String, BTreeMap<u32, Option<ProtocolValue>>>);

/// Summary statistics of one protocol value across all nodes. If none of the values is a number, it
/// has only the counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ValueTotals {
    /// The number of nodes that have set the value.
    pub nodes: usize,
    /// The number of distinct values among the nodes.
    pub distinct: usize,
    pub min: Option<f64>,
    pub mean: Option<f64>,
    pub max: Option<f64>,
    pub sum: Option<f64>,
}

impl ValueTotals {
    pub(super) fn of<'a>(values: impl Iterator<Item = &'a ProtocolValue> + Clone) -> Self {
        let numbers = || values.clone().filter_map(ProtocolValue::number);
        let sum = numbers().reduce(|sum, number| sum + number);
        Self {
            nodes: values.clone().count(),
            distinct: values.clone().collect::<BTreeSet<_>>().len(),
            min: numbers().reduce(f64::min),
            mean: sum.map(|sum| sum / numbers().count() as f64),
            max: numbers().reduce(f64::max),
            sum,
        }
    }
}

impl ProtocolValues {
    pub(super) fn set(&mut self, node: u32, name: &str, value: &ProtocolValue) {
        self.0.entry(name.to_owned()).or_default().insert(node, Some(value.clone()));
    }

    /// Clears the values of a node that has stopped, since it loses its state.
    pub(super) fn forget(&mut self, node: u32) {
        for values in self.0.values_mut() {
            if let Some(value) = values.get_mut(&node) {
                *value = None;
            }
        }
    }

    pub(super) fn get(&self, node: u32, name: &str) -> Option<&ProtocolValue> {
        self.0.get(name)?.get(&node)?.as_ref()
    }

    /// Returns a predicate that tells whether a node has ever set the value `name`, or `None` if no
    /// node has.
    pub(super) fn setters(&self, name: &str) -> Option<impl Fn(u32) -> bool> {
        self.0.get(name).map(|values| |node| values.contains_key(&node))
    }

    /// Iterates over the values' names, each with its statistics across all nodes and one node's
    /// value as an example.
    pub(crate) fn totals(
        &self,
    ) -> impl Iterator<Item = (&str, ValueTotals, Option<&ProtocolValue>)> {
        self.0.iter().map(|(name, values)| {
            (&**name, ValueTotals::of(values.values().flatten()), values.values().flatten().next())
        })
    }
}
