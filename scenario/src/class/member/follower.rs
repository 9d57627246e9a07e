//! Carries out the orders of a class's dashboard on the node of a member.

use crate::class::{Orders, added};
use rumormill_node::Node;
use rumormill_node::chain::NodeId;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Mining};

/// Applies the orders of a class's dashboard (links, bans, mining and neighbors) to a student's
/// node.
pub struct Follower {
    /// The mining settings that the node's user chose, which are restored when an ordered pause
    /// ends.
    mining: Option<Mining>,
    current: Orders,
    /// The id of the dashboard's node, while this class member is ordered to accept no blocks from
    /// it.
    ignored: Option<NodeId>,
}

impl Follower {
    pub fn new(mining: Option<Mining>) -> Self {
        Self { mining, current: Orders::default(), ignored: None }
    }

    /// Sends the node the commands for whatever differs between the previous orders and `orders`.
    pub fn follow(&mut self, node: &Node, dashboard: NodeId, orders: Orders) {
        let before = std::mem::replace(&mut self.current, orders);
        let now = &self.current;
        for peer in before.links.keys().filter(|peer| !now.links.contains_key(peer)) {
            node.set_link(*peer, LinkConditions::default());
        }
        for (peer, conditions) in
            now.links.iter().filter(|(peer, conditions)| before.links.get(peer) != Some(conditions))
        {
            node.set_link(*peer, *conditions);
        }
        // With its arguments swapped, `added` yields the bans that have ended.
        for (peer, _) in added(&now.banned, &before.banned) {
            node.command(Command::Unban(*peer));
        }
        for (peer, time) in now.new_bans(&before) {
            node.command(Command::Ban { peer, time: Some(time) });
        }
        if self.mining.is_some() && now.mining_paused != before.mining_paused {
            let mining = if now.mining_paused { None } else { self.mining };
            node.command(Command::Mine(mining));
        }

        let ignored = now.ignores_dashboard.then_some(dashboard);
        if self.ignored != ignored {
            self.ignored = ignored;
            node.command(Command::Ignore(ignored.into_iter().collect()));
        }
        if now.neighbors != before.neighbors {
            node.command(Command::Neighbors(now.neighbors.clone()));
        }
    }
}
