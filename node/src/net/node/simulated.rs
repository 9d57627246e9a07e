//! Clients for the nodes of a simulation.

use super::{NodeClient, RequestError};
use crate::chain::NodeId;
use crate::net::driver::Request;
use crate::sim::{Simulation, Submission};
use tokio::sync::mpsc;

/// A source of [`NodeClient`]s through which other threads can reach the nodes of a simulation. The
/// simulation's thread answers their requests between its steps.
///
/// Such clients receive no events, can't add blocks, and never wait for a miner, store or receipt.
/// Their queries have no effect on the run.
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
        NodeClient::of_simulation(id, index, self.sender.clone())
    }

    /// Answers the requests that have arrived. Those for a node that does not run fail with
    /// [`RequestError::Stopped`].
    pub fn serve(&mut self, simulation: &mut Simulation) {
        // Only the requests that are already queued, so that busy clients cannot stall the run.
        for _ in 0..self.requests.len() {
            let Ok((index, request)) = self.requests.try_recv() else { return };
            let Some(state) = simulation.node(index) else { continue };
            // A reply fails if the caller has given up.
            match request {
                Request::Query(query) => query(state),
                Request::Block(id, reply) => drop(reply.send(simulation.block(index, &id))),
                Request::Command(command) => simulation.command(index, command),
                Request::Order(order) => simulation.order(index, order),
                Request::Originate(command, reply) => {
                    let _ = reply.send(simulation.originate(index, command));
                }
                Request::Submit(command, _, reply) => {
                    let result = match simulation.submit(index, command) {
                        Some(Submission { result: Err(error), .. }) => Err(error.into()),
                        Some(Submission { id, is_stored: true, .. }) => Ok(id),
                        Some(Submission { id, .. }) => Err(RequestError::Unstored(id)),
                        None => Err(RequestError::Stopped),
                    };
                    let _ = reply.send(result);
                }
                Request::Captured(query, reply) => {
                    let now = simulation.now();
                    let entries = simulation.capture(index).map(|capture| capture.read(now, query));
                    let _ = reply.send(entries);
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::chain::{AccountId, ChainSpec, KeyPair, Transfer};
    use crate::proto::Config;
    use crate::store::MemoryStore;
    use std::assert_matches;
    use std::sync::Arc;

    /// Serves the clients until a request has its answer.
    async fn answer<T>(
        clients: &mut SimulatedClients,
        simulation: &mut Simulation,
        request: impl Future<Output = T>,
    ) -> T {
        let mut request = std::pin::pin!(request);
        loop {
            tokio::select! {
                result = &mut request => return result,
                () = tokio::task::yield_now() => clients.serve(simulation),
            }
        }
    }

    #[tokio::test]
    async fn clients_query_and_pay_until_their_node_is_killed() {
        let spec = Arc::new(ChainSpec::lab());
        let keys = KeyPair::from_seed([1; 32]);
        let mut clients = SimulatedClients::default();
        let client = clients.client(0, keys.node_id());
        let mut simulation = Simulation::new(Arc::clone(&spec), 1);
        simulation.add(Config::default(), keys, Box::new(MemoryStore::new())).unwrap();

        let faucet = ChainSpec::lab_faucet();
        let transfer = Transfer {
            chain: spec.chain,
            from: faucet.account_id(),
            to: AccountId([7; 32]),
            amount: 5,
            fee: 1,
            nonce: 0,
        };
        let payment = transfer.sign(&faucet);
        assert_eq!(
            answer(&mut clients, &mut simulation, client.submit(payment)).await,
            Ok(payment.id())
        );
        assert_eq!(
            answer(&mut clients, &mut simulation, client.mempool()).await,
            Ok(vec![payment])
        );

        let without_coins =
            answer(&mut clients, &mut simulation, client.transfer(transfer.to, 5, 1)).await;
        assert_matches!(without_coins, Err(RequestError::Rejected(_)));

        simulation.kill(0);
        assert_eq!(
            answer(&mut clients, &mut simulation, client.peers()).await,
            Err(RequestError::Stopped)
        );
    }
}
