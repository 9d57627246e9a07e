//! Whose nodes a dashboard shows.

/// Whose nodes a dashboard shows, and so how it speaks of them. A replay has the viewpoint of the
/// run that was recorded.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Viewpoint {
    /// The user's own node in a network of others, running in this process or in a web page.
    OwnNode,
    /// One node in another process, reached by RPC.
    WatchedNode,
    /// Nodes in other processes, reached by RPC: several, or as many as can be found.
    WatchedNodes,
    /// The nodes of a preset, simulated or on this machine.
    #[default]
    Cluster,
    /// A teacher's node, and the students' nodes that have joined it.
    Class,
}

impl Viewpoint {
    /// Returns whether one node is shown, so that its peers are known only through its reports.
    pub const fn is_single(self) -> bool {
        matches!(self, Self::OwnNode | Self::WatchedNode)
    }

    /// Returns whether the nodes run in other processes, and may have begun long before their
    /// dashboard.
    pub const fn is_watching(self) -> bool {
        matches!(self, Self::WatchedNode | Self::WatchedNodes)
    }

    /// Returns whether the user runs the whole network, and so causes most of its problems.
    pub const fn is_experiment(self) -> bool {
        matches!(self, Self::Cluster | Self::Class)
    }
}
