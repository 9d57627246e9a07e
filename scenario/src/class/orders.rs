//! What the dashboard of a class asks of a member: the state that its node should be in.
//!
//! The dashboard repeats its orders. A member returns to its own settings when they stop arriving,
//! whatever the reason is.

use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

/// How often a class's dashboard repeats its orders to each member.
pub const RENEWAL: Duration = Duration::from_secs(5);
/// How long a class member follows the dashboard's orders if they aren't repeated.
pub(crate) const LEASE: Duration = Duration::from_secs(20);

/// The state that a class's dashboard wants a member's node to be in: its neighbors, link
/// conditions, bans and mining. The default value imposes nothing.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Orders {
    /// The only class members that the node may be linked with, each with its listening address if
    /// it has one. With `None`, the node finds its peers itself.
    pub neighbors: Option<BTreeMap<NodeId, Option<SocketAddr>>>,
    /// The link conditions, such as latency and loss, that the node applies to what it sends to
    /// each other member.
    pub links: BTreeMap<NodeId, LinkConditions>,
    /// The class members that the node must ban, each with the ban's length in seconds. A ban needs
    /// its own expiry, because the node remembers it across restarts.
    pub banned: BTreeMap<NodeId, u64>,
    /// The serial number of each ordered ban, by banned member. It distinguishes a ban that was
    /// given again, with the same duration, from a mere repetition of the orders.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub ban_numbers: BTreeMap<NodeId, u64>,
    pub mining_paused: bool,
    /// Whether the node accepts blocks only from other class members. Otherwise the dashboard's
    /// node would be a shortcut between all of them.
    pub ignores_dashboard: bool,
}

impl Orders {
    /// Returns the bans that are new or were given again since the orders `before`, with their
    /// durations.
    pub(crate) fn new_bans(&self, before: &Self) -> impl Iterator<Item = (NodeId, Duration)> {
        let is_new = |(peer, seconds): &(&NodeId, &u64)| {
            before.banned.get(peer) != Some(seconds)
                || before.ban_numbers.get(peer) != self.ban_numbers.get(peer)
        };
        self.banned
            .iter()
            .filter(is_new)
            .map(|(peer, seconds)| (*peer, Duration::from_secs(*seconds)))
    }

    /// Describes how these orders differ from `before`, as log lines for the member's user.
    pub(crate) fn changes(&self, before: &Self, name: impl Fn(&NodeId) -> String) -> Vec<String> {
        let mut changes = Vec::new();
        if self.neighbors.as_ref().map(|new| new.keys().collect::<Vec<_>>())
            != before.neighbors.as_ref().map(|old| old.keys().collect())
        {
            changes.push(match &self.neighbors {
                None => "this node finds its peers itself again".to_owned(),
                Some(neighbors) if neighbors.is_empty() => {
                    "the dashboard links this node with no other member".to_owned()
                }
                Some(neighbors) => {
                    let names: Vec<_> = neighbors.keys().map(&name).collect();
                    format!("the dashboard links this node with {}", names.join(", "))
                }
            });
        }
        if self.links != before.links {
            changes.push(match self.links.len() {
                0 => "the dashboard restored the links of this node".to_owned(),
                count => format!("the dashboard disturbs links of this node: {count}"),
            });
        }
        changes.extend(
            self.new_bans(before).map(|(peer, _)| format!("the dashboard bans {}", name(&peer))),
        );
        match (before.mining_paused, self.mining_paused) {
            (false, true) => changes.push("the dashboard paused mining".to_owned()),
            (true, false) => changes.push("mining continues".to_owned()),
            _ => {}
        }
        changes
    }
}

/// Returns the bans that are in `now` but not in `before`.
pub(crate) fn added<'a>(
    before: &'a BTreeMap<NodeId, u64>,
    now: &'a BTreeMap<NodeId, u64>,
) -> impl Iterator<Item = (&'a NodeId, &'a u64)> {
    now.iter().filter(|(peer, _)| !before.contains_key(peer))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn longer_ban_is_a_change() {
        let ban =
            |seconds| Orders { banned: [(NodeId([1; 32]), seconds)].into(), ..Orders::default() };
        assert_eq!(ban(300).changes(&ban(30), |_| "ben".to_owned()), ["the dashboard bans ben"]);
        assert_eq!(ban(30).changes(&ban(30), |_| "ben".to_owned()), [""; 0]);
    }
}
