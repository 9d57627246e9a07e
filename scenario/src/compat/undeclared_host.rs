//! Deduces the host where nobody has declared it: in a recording, and in the released functions
//! that take only a [`Snapshot`]. The diagnosis is among them.

use crate::state::model::{Host, HostKind, RunKind, Snapshot};

impl Host {
    /// Infers which kind of host (cluster, single node, watcher or class) made this snapshot, and
    /// what it can do.
    pub fn deduced_from(snapshot: &Snapshot) -> Self {
        let kind = match snapshot.kind {
            _ if snapshot.ranking.is_some() => HostKind::Class,
            RunKind::Node => HostKind::Node,
            RunKind::Watch => HostKind::Watch,
            RunKind::Experiment if snapshot.seed.is_some() || snapshot.controls.faults => {
                HostKind::Cluster
            }
            // The first releases recorded a single node as an experiment.
            RunKind::Experiment => HostKind::Node,
        };
        Self { is_replay: snapshot.recording.is_some(), ..Self::new(kind, snapshot.controls) }
    }
}

impl Snapshot {
    /// Returns whether the run is one node in a network of others, and not a cluster or a class.
    pub fn is_single(&self) -> bool {
        Host::deduced_from(self).is_single(self.nodes.len())
    }
}
