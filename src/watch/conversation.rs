//! Polls a watched node for the messages that the user looks at.

use super::NodeCommands;
use crate::session::Outputs;
use rumormill_node::capture::Entry;
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::state::ConversationReader;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// The timeout for fetching a node's captured messages. A frozen node keeps its connection open,
/// and never answers.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Polls a watched node for the messages on one link, and passes them to the dashboard. It runs
/// until its task is aborted.
pub(super) async fn follow(
    mut reader: ConversationReader,
    commands: NodeCommands,
    aggregator: Aggregator,
    outputs: Arc<Outputs>,
) {
    loop {
        let answer = timeout(TIMEOUT, ask(&reader, &commands, &aggregator, &outputs)).await;
        if let Some(news) =
            reader.accept(answer.unwrap_or_else(|_| Err("the node does not answer".to_owned())))
        {
            outputs.control(news);
        }
        sleep(ConversationReader::INTERVAL).await;
    }
}

async fn ask(
    reader: &ConversationReader,
    commands: &NodeCommands,
    aggregator: &Aggregator,
    outputs: &Outputs,
) -> Result<Vec<Entry>, String> {
    let Some((source @ SourceName::Server(_), index)) = aggregator.find(reader.node()) else {
        return Err("the nodes of a class keep their messages to themselves".to_owned());
    };
    let Some(query) = reader.query() else { return Ok(Vec::new()) };
    let mut client =
        commands.client(&source.to_string()).await.ok_or(ConversationReader::NOT_RUNNING)?;

    if index > 0
        && let Some(snapshot) = outputs.state.as_ref().map(|run| run.snapshot())
        && let Some(node) = snapshot.networks().find_map(|network| network.node(reader.node()))
    {
        // Address a cluster's member by its id, because its name on this dashboard may differ from
        // that in the cluster.
        client = Arc::new(client.for_member(&node.id));
    }

    let mut entries =
        client.net_messages(reader.peer(), query.after).await.map_err(|error| error.to_string())?;
    for entry in &mut entries {
        entry.at = aggregator.past_time(&source, entry.at);
    }
    Ok(entries)
}
