//! Clients for the nodes of a simulation.

use super::{NodeClient, RequestError, Target};
use crate::chain::NodeId;
use crate::net::driver::Request;
use crate::sim::{Simulation, Submission};
use tokio::sync::mpsc;

/// Gives other threads [`NodeClient`]s for the nodes of a simulation. The thread that runs it answers them between its steps.
///
/// Such clients have no events, add no blocks, and wait for no miner, store or receipt. Their queries have no effect on the run.
pub struct SimulatedClients {
    sender: mpsc::UnboundedSender<(usize, Request)>,
    requests: mpsc::UnboundedReceiver<(usize, Request)>,
}

impl Default for SimulatedClients {
    fn default() -> Self {
        let (sender, requests) = mpsc::unbounded_channel();
        Self { sender, requests }
    }
}

impl SimulatedClients {
    /// Creates a client for the node with this index and id.
    pub fn client(&self, index: usize, id: NodeId) -> NodeClient {
        NodeClient { id, target: Target::Simulation(index, self.sender.clone()) }
    }

    /// Answers the requests that have arrived. Those for a node that does not run fail with [`RequestError::Stopped`].
    pub fn serve(&mut self, simulation: &mut Simulation) {
        // Not those that follow, so that busy clients cannot stop the run.
        for _ in 0..self.requests.len() {
            let Ok((index, request)) = self.requests.try_recv() else { return };
            let Some(state) = simulation.node(index) else { continue };
            // A reply fails if the caller has given up.
            match request {
                Request::Query(query) => query(state),
                Request::Block(id, reply) => drop(reply.send(simulation.block(index, &id))),
                Request::Command(command) => simulation.command(index, command),
                Request::Submit(command, _, reply) => drop(reply.send(match simulation.submit(index, command) {
                    Some(Submission { result: Err(error), .. }) => Err(error.into()),
                    Some(Submission { id, is_stored: true, .. }) => Ok(id),
                    Some(Submission { id, .. }) => Err(RequestError::Unstored(id)),
                    None => Err(RequestError::Stopped),
                })),
                Request::Captured(query, reply) => {
                    let now = simulation.now();
                    drop(reply.send(simulation.capture(index).map(|capture| capture.read(now, query))));
                }
                Request::Subscribe(_)
                | Request::AddBlock(_)
                | Request::MineBlock(_)
                | Request::ConfirmStored(_)
                | Request::Deliver(..) => {}
            }
        }
    }
}
