//! `rumormill status --wait`: waits until a node, or every running node of a cluster, is usable.
//!
//! A node is usable once it answers, can follow its peers and store its chain, and has the blocks that it was first seen to lack. Later
//! blocks don't count, because a busy network is never at rest.

use crate::error::CliError;
use crate::rpc::client::{Client, ClientError};
use crate::rpc::{Overview, SyncStatus};
use rumormill_node::small_map::SmallMap;
use rumormill_node::util::sanitize;
use rumormill_scenario::state::diagnosis::Condition;
use rumormill_scenario::values::format;
use serde::Deserialize;
use serde_json::json;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const POLL: Duration = Duration::from_millis(100);
/// Time that a node without peers gets to find its first one, who may have blocks for it.
const FIRST_PEER: Duration = Duration::from_secs(2);
/// The number of nodes whose reasons a timeout lists.
const REASONS: usize = 3;

/// What is needed of `node_list`, in any version.
#[derive(Deserialize)]
struct Member {
    name: String,
    state: String,
    condition: Option<String>,
    joins_later: Option<bool>,
    failure: Option<String>,
}

/// Connects to a node or a cluster once it is usable.
pub(super) async fn wait(node: Option<&str>, token: Option<String>, limit: Duration) -> Result<Client, CliError> {
    let mut reason = "the node does not answer".to_owned();
    let waiting = async {
        loop {
            let result = match Client::connect(node, token.clone()).await {
                Ok(client) => until_usable(&client, &mut reason).await.map(|()| client),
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
async fn until_usable(client: &Client, reason: &mut String) -> Result<(), ClientError> {
    let mut wait = Wait { client, since: Instant::now(), goals: SmallMap::new() };
    loop {
        let mut reasons = wait.reasons().await?;
        if reasons.is_empty() {
            return Ok(());
        }

        if reasons.len() > REASONS {
            let others = format::plural((reasons.len() - REASONS) as u64, "more node", "more nodes");
            reasons.truncate(REASONS);
            reasons.push(others);
        }
        *reason = format!("still waiting for {}", reasons.join(", "));
        sleep(POLL).await;
    }
}

struct Wait<'a> {
    client: &'a Client,
    since: Instant,
    /// The height that each node has to reach.
    goals: SmallMap<String, u64>,
}

impl Wait<'_> {
    /// Names each node that isn't usable, and says why.
    async fn reasons(&mut self) -> Result<Vec<String>, ClientError> {
        let mut members: Vec<Member> = self.client.call("node_list", json!({})).await?;
        if let Some(name) = &self.client.member {
            members.retain(|member| member.name == *name);
        } else if members.iter().any(Member::is_running) {
            members.retain(|member| member.is_running() || member.is_due() || member.failure.is_some());
        }
        if members.is_empty() {
            return Ok(vec!["a node to run".to_owned()]);
        }

        // Any of these may have the longest chain, so nobody's goal is known before they run.
        let absent = members.iter().filter(|member| !member.is_running());
        let mut reasons: Vec<String> = absent.map(|member| format!("{} ({})", member.name, member.why_absent())).collect();
        if !reasons.is_empty() {
            return Ok(reasons);
        }

        // An adversary has a chain of its own choosing.
        for member in members.iter().filter(|member| member.condition.as_deref() != Some(Condition::Adversary.word())) {
            let sync: SyncStatus = self.client.call("sync_status", json!({ "node": member.name })).await?;
            if let Some(failure) = &member.failure {
                reasons.push(format!("{} ({failure})", member.name));
            } else if !self.has_caught_up(&member.name, &sync).await {
                reasons.push(format!("{} ({})", member.name, describe(&sync)));
            }
        }
        Ok(reasons)
    }

    async fn has_caught_up(&mut self, name: &str, sync: &SyncStatus) -> bool {
        let missing = sync.missing.unwrap_or(0);
        let goal = *self.goals.get_or_insert_with(name.to_owned(), || sync.height.saturating_add(missing));

        match sync.status.as_deref() {
            Some("in-sync") => missing == 0 || sync.height >= goal,
            Some("alone") => missing == 0 && self.uptime(name).await.max(self.since.elapsed()) >= FIRST_PEER,
            // A node whose sync is paused answers, unlike one that is paused as a whole.
            Some("paused") => missing == 0 && sync.phase == "paused",
            Some(_) => false,
            // Nodes of earlier versions only tell the phase.
            None => !sync.stalled && matches!(sync.phase.as_str(), "synced" | "idle" | "paused"),
        }
    }

    async fn uptime(&self, name: &str) -> Duration {
        let overview: Option<Overview> = self.client.call("node_overview", json!({ "node": name })).await.ok();
        Duration::from_secs(overview.and_then(|overview| overview.uptime).unwrap_or(0))
    }
}

impl Member {
    fn is_running(&self) -> bool {
        !matches!(self.state.as_str(), "starting" | "down")
    }

    fn why_absent(&self) -> &str {
        self.failure.as_ref().unwrap_or(&self.state)
    }

    /// Whether the cluster is about to start it. Earlier versions don't tell.
    fn is_due(&self) -> bool {
        self.state == "starting" && self.joins_later == Some(false)
    }
}

fn describe(sync: &SyncStatus) -> String {
    match (sync.status.as_deref(), sync.missing) {
        // The summary doesn't mention a lag this small.
        (Some("in-sync"), Some(missing)) => format!("{} behind", format::plural(missing, "block", "blocks")),
        _ => sync.summary.clone().unwrap_or_else(|| sync.phase.clone()),
    }
}
