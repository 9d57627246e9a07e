//! Link conditions that are computed when they are needed, for networks with too many pairs of
//! nodes to list.

use super::Simulation;
use crate::link::LinkConditions;
use std::sync::Arc;
use std::time::Duration;

/// Computes the conditions of the links between the first [`nodes`](Self::nodes) of a simulation.
/// A model may change those conditions only while the simulation isn't running.
#[doc(hidden)]
pub trait LinkModel: Send + Sync {
    /// Returns the number of nodes that the model covers.
    fn nodes(&self) -> usize;

    /// Returns the conditions of the link from one node to another.
    fn conditions(&self, from: usize, to: usize) -> LinkConditions;

    /// Returns a lower bound of the latency between any two nodes. Nodes run independently for that
    /// long, so a higher bound is faster, but a wrong one delivers messages too late.
    fn lowest_latency(&self) -> Duration;

    /// Returns a lower bound like [`lowest_latency`](Self::lowest_latency), but only for the links
    /// that nodes open without a command to connect.
    fn lowest_unprompted_latency(&self) -> Duration;
}

impl Simulation {
    /// Sets the model for all links that have no conditions [of their own](Self::set_link). Call it
    /// before any node starts.
    #[doc(hidden)]
    pub fn set_link_model(&mut self, model: Arc<dyn LinkModel>) {
        self.world.set_model(model);
    }

    /// Applies a change of the link model to the open connections of one node. `is_affected` says
    /// whether the link to a peer may have changed.
    #[doc(hidden)]
    pub fn refresh_links(&mut self, from: usize, is_affected: &dyn Fn(usize) -> bool) {
        self.world.on_model_changed();
        self.with_host(from, |host, cx| {
            for peer in host.peers_with_outdated_links(is_affected, cx) {
                host.update_links(Some(peer), cx);
            }
        });
    }
}
