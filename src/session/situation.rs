//! The members and parameters that the custom protocols of a single node are given. In a cluster,
//! they come from the preset.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::Situation;
use rumormill_scenario::preset::read_param;
use serde_json::{Map, Value};

#[derive(Debug, clap::Args)]
pub(crate) struct SituationArguments {
    /// The cluster's members, for protocols: a comma-separated list of ids from --print-id
    /// [default: this node alone]
    #[arg(long, value_name = "IDS", value_delimiter = ',', value_parser = member)]
    members: Vec<NodeId>,
    /// A parameter of the protocols, such as batch=2 or lies=true; can be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = read_param)]
    param: Vec<Map<String, Value>>,
}

fn member(text: &str) -> Result<NodeId, &'static str> {
    text.trim()
        .parse()
        .map_err(|_| "an id has 64 hex digits, as `rumormill node PORT --print-id` prints them")
}

impl SituationArguments {
    /// Returns a warning if the user has given `--members`, and the node with this id isn't in that
    /// list.
    pub(super) fn warning(&self, id: NodeId) -> Option<String> {
        let is_outside = !self.members.is_empty() && !self.members.contains(&id);
        is_outside.then(|| {
            format!(
                "--members: this node is not among them, so the others may ignore it. Its id is \
                 {id}"
            )
        })
    }

    /// Builds the `Situation` that is passed to the protocols of the node with this name. `default`
    /// is the list of the cluster's node ids to use if the user hasn't given `--members`.
    pub(super) fn of(&self, name: String, default: Vec<NodeId>) -> Situation {
        // Sort the members, so that all nodes have the same order, however their users have written
        // them.
        let mut members = self.members.clone();
        members.sort_unstable();
        members.dedup();
        let members = if members.is_empty() { default } else { members };
        Situation::new(
            name,
            members.into(),
            self.param
                .iter()
                .flatten()
                .map(|(name, value)| (name.clone(), value.clone()))
                .collect(),
        )
    }
}
