//! The nodes and links that a fault names.

use super::Fault;
use crate::values::Selection;

impl Fault {
    /// Returns the two nodes that the fault involves, if it is between two single nodes, such as a
    /// payment.
    pub(crate) fn pair(&self) -> Option<(u32, u32)> {
        match *self {
            Self::Connect { from, to }
            | Self::Unlink { from, to }
            | Self::Pay { from, to, .. }
            | Self::Replace { from, to, .. } => Some((from, to)),
            Self::Ban { peer, by }
            | Self::Unban { peer, by }
            | Self::Disconnect { peer, by }
            | Self::Dial { peer, by }
            | Self::Forget { peer, by } => Some((by, peer)),
            Self::DoubleSpend { attacker, attempt, .. } => Some((attacker, attempt.victim)),
            _ => None,
        }
    }

    /// Returns the node that has to carry out the fault, if it is a *request*: something that a
    /// node does for its user, such as a payment or a ban.
    pub(crate) const fn requested_node(&self) -> Option<u32> {
        match *self {
            Self::Pay { from: node, .. }
            | Self::Replace { from: node, .. }
            | Self::Cancel { from: node, .. }
            | Self::Rumor { from: node, .. }
            | Self::Ban { by: node, .. }
            | Self::Unban { by: node, .. }
            | Self::Disconnect { by: node, .. }
            | Self::Dial { by: node, .. }
            | Self::Forget { by: node, .. } => Some(node),
            _ => None,
        }
    }

    /// Returns the highest index among the nodes that must exist for the fault to apply.
    pub(crate) fn highest_node(&self) -> Option<u32> {
        let single = match *self {
            Self::HashPower { node, .. }
            | Self::HashRate { node, .. }
            | Self::Mine { node, .. }
            | Self::Misbehave { node, .. }
            | Self::PauseSync { node } => Some(node),
            _ => self.requested_node(),
        };
        let selected =
            self.clone().selections_mut().into_iter().filter_map(|nodes| nodes.highest()).max();
        selected.max(single).max(self.pair().map(|(first, second)| first.max(second)))
    }

    /// Returns the links that the fault adds to a run of `count` nodes, each with the dialing node
    /// first.
    pub(crate) fn new_links(&self, count: u32) -> Vec<(u32, u32)> {
        match self {
            Self::Add { node, to, .. } => {
                to.iter(count).filter(|peer| peer != node).map(|peer| (*node, peer)).collect()
            }
            Self::Connect { from, to } => vec![(*from, *to)],
            _ => Vec::new(),
        }
    }

    /// Returns the [new links](Self::new_links), and the one that a dial makes if it succeeds.
    pub(crate) fn possible_links(&self, count: u32) -> Vec<(u32, u32)> {
        match *self {
            Self::Dial { peer, by } => vec![(by, peer)],
            _ => self.new_links(count),
        }
    }

    /// Returns mutable references to all selections of nodes in the fault.
    pub fn selections_mut(&mut self) -> Vec<&mut Selection> {
        match self {
            Self::Pause(nodes)
            | Self::Kill(nodes)
            | Self::Restart(nodes)
            | Self::Join(nodes)
            | Self::Leave(nodes)
            | Self::DiskFull(nodes)
            | Self::Remove(nodes)
            | Self::Add { to: nodes, .. }
            | Self::Mining { nodes, .. }
            | Self::ClockSkew { nodes, .. } => vec![nodes],
            Self::Traffic(_)
            | Self::Heal(_)
            | Self::Settle(_)
            | Self::Connect { .. }
            | Self::Unlink { .. }
            | Self::HashPower { .. }
            | Self::HashRate { .. }
            | Self::Misbehave { .. }
            | Self::PauseSync { .. }
            | Self::Rumor { .. }
            | Self::Ban { .. }
            | Self::Unban { .. }
            | Self::Disconnect { .. }
            | Self::Dial { .. }
            | Self::Forget { .. }
            | Self::Replace { .. }
            | Self::Cancel { .. }
            | Self::Mine { .. }
            | Self::Pay { .. }
            | Self::DoubleSpend { .. }
            | Self::RandomPartition { .. } => Vec::new(),
            Self::Undo { fault, .. } => fault.selections_mut(),
            Self::Partition { groups } => groups.iter_mut().collect(),
            Self::Link { from, to, .. } => vec![from, to],
        }
    }
}
