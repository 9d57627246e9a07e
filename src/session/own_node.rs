//! Carries out the dashboard's commands on the node of this process: a single node, or that of a teacher.

use rumormill_node::chain::SealKind;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::Command;
use rumormill_scenario::NodeCommand;
use rumormill_scenario::state::model::{Answer, Began, HostCommand, Receipt, Refusal, Sent};
use rumormill_scenario::values::format::plural;

/// The index that this node has on its dashboard.
pub(crate) const INDEX: u32 = 0;

/// `name` is what the answer calls the node.
pub(crate) async fn perform(command: &HostCommand, node: &NodeClient, name: &str) -> Answer {
    if let HostCommand::Mine { blocks, .. } = *command {
        return mine(blocks, node, name).await;
    }

    let translated = NodeCommand::of(command, |_| None).ok_or(Refusal::NEEDS_CLUSTER)??;
    let id = node.originate(translated.command.clone()).await;
    translated.answer(name, id.map_err(|error| error.to_string()))
}

async fn mine(blocks: u32, node: &NodeClient, name: &str) -> Answer {
    let chain = node.query(|state| (state.ledger().spec().seal, state.ledger().tip().height)).await;
    let (seal, above) = chain.map_err(|error| error.to_string())?;
    if seal != SealKind::Work {
        return Err(Refusal::NEEDS_PROOF_OF_WORK);
    }

    for _ in 0..blocks {
        node.command(Command::MineBlock);
    }
    let began = if blocks == 1 { Began::Sent(Sent::NextBlock { node: INDEX, above }) } else { Began::Nothing };
    Ok(Receipt { text: format!("{name} mines {}", plural(blocks.into(), "block", "blocks")), began })
}
