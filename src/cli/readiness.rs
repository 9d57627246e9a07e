//! `rumormill status --wait`: waits until a node answers and has caught up.

use crate::error::CliError;
use crate::rpc::client::{Client, ClientError};
use crate::rpc::{Overview, SyncStatus};
use rumormill_node::util::sanitize;
use rumormill_scenario::values::format;
use serde_json::json;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const POLL: Duration = Duration::from_millis(100);
/// Time that a node without peers gets to find its first one, who may have blocks for it.
const FIRST_PEER: Duration = Duration::from_secs(2);

/// Connects to a node once it answers and isn't downloading.
pub(super) async fn wait(node: Option<&str>, token: Option<String>, limit: Duration) -> Result<Client, CliError> {
    let mut reason = "the node does not answer".to_owned();
    let waiting = async {
        loop {
            let result = match Client::connect(node, token.clone()).await {
                Ok(client) => until_caught_up(&client, &mut reason).await.map(|()| client),
                Err(error) => Err(error),
            };
            match result {
                // Waiting won't make the name any less ambiguous.
                Ok(_) | Err(ClientError::SeveralNodes(_)) => return result,
                Err(error) => reason = error.to_string(),
            }
            sleep(POLL).await;
        }
    };

    match timeout(limit, waiting).await {
        Ok(result) => Ok(result?),
        Err(_) => Err(CliError::Runtime(format!("--wait: gave up after {}: {}", format::duration(limit), sanitize(&reason)))),
    }
}

/// Keeps `reason` up to date while it waits.
async fn until_caught_up(client: &Client, reason: &mut String) -> Result<(), ClientError> {
    let connected = Instant::now();
    loop {
        let sync: SyncStatus = client.call("sync_status", json!({})).await?;
        let has_caught_up = match sync.status.as_deref() {
            Some("downloading" | "stalled" | "behind" | "not-running") => false,
            Some("alone") => sync.missing == Some(0) && uptime(client).await.max(connected.elapsed()) >= FIRST_PEER,
            Some(_) => true,
            // Nodes of earlier versions only tell the phase.
            None => matches!(sync.phase.as_str(), "synced" | "idle" | "paused"),
        };
        if has_caught_up {
            return Ok(());
        }

        *reason = format!("the node's status is \"{}\"", sync.summary.unwrap_or(sync.phase));
        sleep(POLL).await;
    }
}

async fn uptime(client: &Client) -> Duration {
    let overview: Option<Overview> = client.call("node_overview", json!({})).await.ok();
    Duration::from_secs(overview.and_then(|overview| overview.uptime).unwrap_or(0))
}
