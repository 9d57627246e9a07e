//! The values that the protocols of the running nodes have set.

use rumormill_node::proto::ProtocolValue;
use rumormill_node::small_set::SmallSet;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// By name, and then by node. `None`: the node has set the value before it stopped.
#[derive(Clone, Debug, Default)]
pub struct ProtocolValues(BTreeMap<String, BTreeMap<u32, Option<ProtocolValue>>>);

/// One value on all nodes. Without numbers among them, it has only the counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ValueTotals {
    /// Nodes that have set it.
    pub nodes: usize,
    /// The number of different values.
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
            distinct: values.clone().collect::<SmallSet<_>>().len(),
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

    /// A node that stops loses its state.
    pub(super) fn forget(&mut self, node: u32) {
        self.0
            .values_mut()
            .filter_map(|values| values.get_mut(&node))
            .for_each(|value| *value = None);
    }

    pub(super) fn get(&self, node: u32, name: &str) -> Option<&ProtocolValue> {
        self.0.get(name)?.get(&node)?.as_ref()
    }

    /// The nodes that have set a value at any time; `None` if there are none.
    pub(super) fn setters(&self, name: &str) -> Option<impl Fn(u32) -> bool> {
        self.0.get(name).map(|values| |node| values.contains_key(&node))
    }

    /// Each name with the values of all nodes, and one of these.
    pub fn totals(&self) -> impl Iterator<Item = (&str, ValueTotals, Option<&ProtocolValue>)> {
        self.0.iter().map(|(name, values)| {
            (&**name, ValueTotals::of(values.values().flatten()), values.values().flatten().next())
        })
    }
}
