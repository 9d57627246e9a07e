//! What the protocols of a node are told before it starts.

use super::ProtocolContext;
use crate::chain::NodeId;
use crate::proto::Time;
use serde::Deserialize;
use serde_json::{Map, Value};
use std::sync::Arc;

/// The name of a node, the members of its cluster, and the parameters of its protocols.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Situation {
    /// The node's human-readable name.
    pub name: String,
    /// The ids of the nodes that the cluster started with, in the same order on all nodes. This
    /// node need not be among them.
    pub members: Arc<[NodeId]>,
    /// The parameters for the node's custom protocols, which all get the same ones.
    pub params: Map<String, Value>,
    /// Default protocol parameters shared between nodes, which apply unless `params` has one of the
    /// same name.
    shared_params: Arc<Map<String, Value>>,
}

impl Situation {
    /// Creates the name, cluster membership and parameters that a node's protocols are given, for
    /// [`Config::situation`](crate::proto::Config::situation).
    pub fn new(name: String, members: Arc<[NodeId]>, params: Map<String, Value>) -> Self {
        Self { name, members, params, shared_params: Arc::default() }
    }

    /// Adds parameters that many nodes have in common, without a copy for each. Those in
    /// [`Self::params`] take precedence.
    #[must_use]
    pub fn with_shared_params(self, shared_params: Arc<Map<String, Value>>) -> Self {
        Self { shared_params, ..self }
    }

    fn all_params(&self) -> impl Iterator<Item = (&str, &Value)> {
        let shared = self.shared_params.iter().filter(|(name, _)| !self.params.contains_key(*name));
        shared.chain(&self.params).map(|(name, value)| (name.as_str(), value))
    }

    fn param(&self, name: &str) -> Option<&Value> {
        self.params.get(name).or_else(|| self.shared_params.get(name))
    }
}

impl ProtocolContext<'_> {
    /// Returns the name of this node, such as `n3`; by default its short id.
    pub fn name(&self) -> String {
        self.situation().map_or_else(|| self.id().short(), |situation| situation.name.clone())
    }

    /// Returns the ids of the nodes that the cluster started with, whether they are running or not,
    /// in the same order on all nodes. The list doesn't change during a run, so it excludes nodes
    /// that were added later. For a node without a [`Situation`], it holds only that node.
    pub fn members(&self) -> &[NodeId] {
        self.situation().map_or(std::slice::from_ref(&self.cx.id), |situation| &situation.members)
    }

    /// Returns all of this node's protocol parameters with their names.
    pub fn params(&self) -> impl Iterator<Item = (&str, &Value)> {
        self.situation().into_iter().flat_map(Situation::all_params)
    }

    /// Returns one of this node's protocol parameters, or `None` if it isn't set.
    ///
    /// # Errors
    /// Fails if the parameter can't be deserialized as `T`.
    pub fn param<'de, T: Deserialize<'de>>(
        &'de self,
        name: &str,
    ) -> Result<Option<T>, serde_json::Error> {
        self.situation().and_then(|situation| situation.param(name)).map(T::deserialize).transpose()
    }

    /// Returns the time by this node's own clock, which a fault can skew. [`Self::now`] and timers
    /// aren't affected by skew.
    pub fn clock(&self) -> Time {
        Time(self.cx.now.0.saturating_add_signed(self.cx.clock_skew.saturating_mul(1_000)))
    }

    fn situation(&self) -> Option<&Situation> {
        self.cx.config.situation.as_deref()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn own_parameters_take_precedence_over_shared_ones() {
        let map = |value: Value| value.as_object().unwrap().clone();
        let shared = Arc::new(map(json!({ "a": 1, "b": 1 })));
        let situation = Situation::new("n0".to_owned(), Arc::default(), map(json!({ "b": 2 })))
            .with_shared_params(shared);

        assert_eq!(
            situation.all_params().collect::<Vec<_>>(),
            [("a", &json!(1)), ("b", &json!(2))]
        );
        assert_eq!(
            ["a", "b", "c"].map(|name| situation.param(name)),
            [Some(&json!(1)), Some(&json!(2)), None]
        );
    }
}
