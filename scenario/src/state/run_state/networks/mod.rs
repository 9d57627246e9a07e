//! Keeps the watched nodes of separate networks apart.
//!
//! Heights, forks and partitions mean nothing between two networks, so each has a state of its own.
//! The first one is the run's state, which passes the records of the other nodes on.

use super::RunState;
use crate::state::limits::NETWORKS;
use crate::state::model::Snapshot;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use std::collections::BTreeMap;

#[derive(Clone, Default)]
pub(super) struct Networks {
    /// The name of the network that this state tracks itself.
    own: Option<String>,
    others: Vec<RunState>,
    /// Maps the index of each node of another network to that network's position in `others`.
    homes: BTreeMap<u32, usize>,
}

impl RunState {
    /// Returns the state of the network that a node belongs to, or `None` if it belongs to this
    /// one.
    pub(super) fn other_network(&mut self, node: u32) -> Option<&mut Self> {
        let Networks { others, homes, .. } = &mut self.networks;
        others.get_mut(*homes.get(&node)?)
    }

    /// Moves a watched node to the named network. Its history stays behind, because it belongs to
    /// another chain.
    pub(super) fn set_network(&mut self, now: Time, node: u32, name: &str) {
        if !self.base.viewpoint().is_watching() {
            return;
        }
        let home = self.find_network(sanitize(name));
        if home == self.networks.homes.get(&node).copied() {
            return;
        }

        let at = self.fold.run_time(now);
        let old = self.home_of(node);
        let name = old.fold.names.node(node).into_owned();
        old.fold.remove(at, node);

        match home {
            Some(position) => self.networks.homes.insert(node, position),
            None => self.networks.homes.remove(&node),
        };
        self.home_of(node).fold.set_name(node, &name);
    }

    pub(super) fn home_of(&mut self, node: u32) -> &mut Self {
        match self.networks.homes.get(&node) {
            Some(&position) => &mut self.networks.others[position],
            None => self,
        }
    }

    /// Returns the position of a network among the other networks, adding it if necessary. Returns
    /// `None` for this state's own network, and if there are too many.
    fn find_network(&mut self, name: String) -> Option<usize> {
        let Networks { own, others, .. } = &mut self.networks;
        if *own.get_or_insert_with(|| name.clone()) == name {
            return None;
        }
        if let Some(position) =
            others.iter().position(|other| other.networks.own.as_ref() == Some(&name))
        {
            return Some(position);
        }
        if others.len() + 1 >= NETWORKS {
            return None;
        }

        let networks = Networks { own: Some(name), ..Networks::default() };
        others.push(Self {
            base: self.base.clone(),
            log_level: self.log_level,
            fold: self.fold.sibling(),
            networks,
            ..Self::default()
        });
        Some(others.len() - 1)
    }

    /// Adds this network's name, and the snapshots of the other networks, to a snapshot.
    pub(super) fn fill_networks(&mut self, snapshot: &mut Snapshot, now: Time) {
        snapshot.network.clone_from(&self.networks.own);
        for other in &mut self.networks.others {
            // What the program says about the run holds for all networks.
            other.base.clone_from(&self.base);
            snapshot.other_networks.push(other.snapshot(now));
        }
    }
}

#[cfg(test)]
mod tests;
