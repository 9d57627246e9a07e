//! The nodes and links of a run as they are now, from which a later run continues.
//!
//! Only lasting changes count. A fault that can be undone ends with its run.

use super::audience::Audience;
use super::cluster::Cluster;
use crate::limits::{MAX_SIMULATED_NODES, MAX_TRIES};
use crate::preset::Preset;
use crate::state::RunEvent;
use crate::state::model::LogLevel;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A cluster's nodes, and how its links differ from the preset, as saved for a later run to
/// continue from. This is part of the format of a cluster's data directory.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedNetwork {
    pub(super) nodes: Vec<SavedNode>,
    /// The links that were added to the preset's, each with the dialing node first.
    pub(super) added_links: BTreeSet<(u32, u32)>,
    /// The links that were removed, each with its lower node index first.
    pub(super) removed_links: BTreeSet<(u32, u32)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SavedNode {
    pub state: Membership,
    /// The port on which the node listened last.
    pub port: Option<u16>,
    /// The node's hashes per second, or `None` if it has the preset's rate.
    pub hash_rate: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Membership {
    Runs,
    /// The node hasn't joined the run yet.
    Waits,
    Removed,
}

impl SavedNetwork {
    /// Returns the port of each node by index, if it should run and has listened before.
    pub fn ports(&self) -> Vec<Option<u16>> {
        self.nodes
            .iter()
            .map(|node| if node.state == Membership::Runs { node.port } else { None })
            .collect()
    }

    /// Returns the nodes that had yet to join when the network was saved.
    pub fn late_nodes(&self) -> BTreeSet<u32> {
        (0..)
            .zip(&self.nodes)
            .filter(|(_, node)| node.state == Membership::Waits)
            .map(|(index, _)| index)
            .collect()
    }

    /// Returns whether this saved network could have come from a run of `preset`.
    pub fn fits(&self, preset: &Preset) -> bool {
        let count = u32::try_from(self.nodes.len()).unwrap_or(u32::MAX);
        let mut links = self.added_links.iter().chain(&self.removed_links);
        (preset.nodes.count..=MAX_SIMULATED_NODES).contains(&count)
            && links.all(|(from, to)| from != to && *from < count && *to < count)
            && self.nodes.iter().all(|node| node.hash_rate <= Some(MAX_TRIES))
    }
}

/// A callback that stores the network durably, or says why it can't.
type Store = Box<dyn FnMut(&SavedNetwork) -> Result<(), String>>;

/// Saves a cluster's nodes and links whenever they change, so that a later run can continue.
pub(super) struct NetworkSaver {
    stored: Option<SavedNetwork>,
    store: Store,
    has_failed: bool,
}

impl NetworkSaver {
    /// Restores the network of an `earlier` run in the cluster, if there is one, and returns a
    /// saver that passes later changes to `store`.
    pub(super) fn resume(
        cluster: &mut Cluster<'_>,
        earlier: Option<SavedNetwork>,
        store: Store,
    ) -> Self {
        if let Some(earlier) = &earlier {
            cluster.faults.restore(earlier);
        }
        Self { stored: earlier, store, has_failed: false }
    }

    /// Saves the cluster's nodes and links if they have changed. After a failure, each call tries
    /// again.
    pub(super) fn update(&mut self, cluster: &Cluster<'_>, audience: &Audience) {
        let mut network = cluster.faults.network();
        for (index, node) in (0..).zip(&mut network.nodes) {
            let earlier =
                self.stored.as_ref().and_then(|stored| stored.nodes.get(index as usize)?.port);
            node.port = cluster.backend.address(index).map(|address| address.port()).or(earlier);
        }
        if self.stored.as_ref() == Some(&network) {
            return;
        }

        match (self.store)(&network) {
            Ok(()) => {
                self.stored = Some(network);
                self.has_failed = false;
            }
            Err(_) if self.has_failed => {}
            Err(error) => {
                self.has_failed = true;
                let text = format!("the cluster's nodes and links aren't saved yet: {error}");
                audience.publish(cluster.now(), RunEvent::Notice { text: text.clone() });
                audience.publish(
                    cluster.now(),
                    RunEvent::Log {
                        level: LogLevel::Warn,
                        node: None,
                        target: "store".to_owned(),
                        text,
                    },
                );
            }
        }
    }
}
