//! Carries out commands on the node in this process: a single node, or that of a teacher.

use rumormill_node::chain::{Hash256, SealKind};
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Command;
use rumormill_scenario::run::{NodeAccess, NodeExecutor};
use rumormill_scenario::state::control::{Answer, NodeRequest, Refusal, Sent};

/// The index that this process's own node has on its dashboard.
pub(crate) const INDEX: u32 = 0;

/// Carries out a request on the node in this process. `name` is the node's name in the answer.
pub(crate) async fn execute(request: &NodeRequest, node: &NodeClient, name: &str) -> Answer {
    NodeExecutor { access: OwnNode(node), index: INDEX, name }.execute(request).await
}

struct OwnNode<'a>(&'a NodeClient);

impl NodeAccess for OwnNode<'_> {
    const RESOLVES_NAMES: bool = true;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        self.0.originate(command).await.map_err(|error| error.to_string())
    }

    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String> {
        let chain =
            self.0.query(|state| (state.ledger().spec().seal, state.ledger().tip().height)).await;
        let (seal, above) = chain.map_err(|error| error.to_string())?;
        if seal != SealKind::Work {
            return Err(Refusal::NEEDS_PROOF_OF_WORK.to_string());
        }

        for _ in 0..blocks {
            self.0.command(Command::MineBlock);
        }
        Ok(Some(Sent::NextBlock { node: INDEX, above }))
    }

    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String> {
        let rates = self.0.query(|state| (state.mining(), state.last_mining())).await;
        let (current, last) = rates.map_err(|error| error.to_string())?;
        if current.is_some() == is_on {
            return Ok(None);
        }

        self.send(Command::Mine(is_on.then_some(last))).await?;
        Ok(Some(if is_on { last.tries_per_second } else { 0 }))
    }
}
