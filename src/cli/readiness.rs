//! `rumormill status --wait`: waits until a node, or every running node of a cluster, is usable.
//!
//! The server judges whether a node has caught up, as it does for `/ready`. Unlike that page, the
//! wait accepts a node that is alone or has paused its sync, and insists on the blocks that a node
//! was first seen to lack. Later blocks don't count, because a busy network is never at rest. A
//! node that was given peers must have reached a peer, or it can't know what it lacks.

use crate::error::CliError;
use crate::rpc::Readiness;
use crate::rpc::client::{CallError, Client, ClientError};
use rumormill_node::util::sanitize;
use rumormill_scenario::state::diagnosis::CatchUp;
use rumormill_scenario::values::format;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

const POLL: Duration = Duration::from_millis(100);
/// How long `status --wait` gives a lone node that wasn't given any peers to find one, which may
/// have blocks for it.
const FIRST_PEER: Duration = Duration::from_secs(2);
/// The maximum number of unready nodes that the timeout message of `status --wait` lists.
const REASONS: usize = 3;

/// Connects to a node or a cluster once it is usable.
pub(super) async fn wait(
    node: Option<&str>,
    token: Option<String>,
    limit: Duration,
) -> Result<Client, CliError> {
    let mut reason = "the node does not answer".to_owned();
    let waiting = async {
        loop {
            let result = match Client::connect(node, token.clone()).await {
                Ok(client) => until_usable(&client, &mut reason).await.map(|()| client),
                Err(error) => Err(error),
            };
            match result {
                Ok(client) => return Ok(client),
                // Waiting resolves neither an ambiguous name nor an old version.
                Err(ClientError::SeveralNodes(_) | ClientError::Failed(CallError::TooOld(_))) => {
                    return result;
                }
                Err(error) => reason = error.explain().replace('\n', "; "),
            }
            sleep(POLL).await;
        }
    };

    match timeout(limit, waiting).await {
        Ok(result) => Ok(result?),
        Err(_) => Err(CliError::Runtime(format!(
            "--wait: gave up after {}: {}",
            format::duration(limit),
            sanitize(&reason)
        ))),
    }
}

/// Polls until all nodes behind `client` are usable, and meanwhile keeps `reason` updated with what
/// it is waiting for.
async fn until_usable(client: &Client, reason: &mut String) -> Result<(), ClientError> {
    let mut wait = Wait { since: Instant::now(), goals: BTreeMap::new() };
    loop {
        let mut reasons = wait.reasons(client.node_readiness().await?);
        if reasons.is_empty() {
            return Ok(());
        }

        if reasons.len() > REASONS {
            let others =
                format::plural((reasons.len() - REASONS) as u64, "more node", "more nodes");
            reasons.truncate(REASONS);
            reasons.push(others);
        }
        *reason = format!("still waiting for {}", reasons.join(", "));
        sleep(POLL).await;
    }
}

struct Wait {
    since: Instant,
    /// The height that each node has to reach.
    goals: BTreeMap<String, u64>,
}

impl Wait {
    /// Returns a phrase for each node that isn't usable yet, with its name and the reason.
    fn reasons(&mut self, mut nodes: Vec<Readiness>) -> Vec<String> {
        if nodes.is_empty() {
            return vec!["a node to run".to_owned()];
        }

        // Ignore nodes that are down without a failure, or join later, unless none runs at all.
        if nodes.iter().any(Readiness::is_running) {
            nodes.retain(|node| node.is_running() || node.starting || node.failure.is_some());
        }

        // Wait for all nodes to start before setting any goal, because one that isn't running yet
        // may have the longest chain.
        let mut reasons: Vec<String> =
            nodes.iter().filter(|node| !node.is_running()).map(describe).collect();
        if !reasons.is_empty() {
            return reasons;
        }

        for node in &nodes {
            if !node.adversary && !self.is_usable(node) {
                reasons.push(describe(node));
            }
        }
        reasons
    }

    /// Returns whether a running node is usable. The first call for a node also records the height
    /// that it has to reach.
    fn is_usable(&mut self, node: &Readiness) -> bool {
        if node.failure.is_some() || node.stranded {
            return false;
        }

        let goal = *self
            .goals
            .entry(node.name.clone())
            .or_insert_with(|| node.height.saturating_add(node.missing));
        if node.missing > 0 && node.height < goal {
            return false;
        }

        match node.catch_up {
            CatchUp::InSync | CatchUp::SyncPaused => true,
            CatchUp::First | CatchUp::Alone => {
                let uptime = Duration::from_secs(node.uptime.unwrap_or(0));
                uptime.max(self.since.elapsed()) >= FIRST_PEER
            }
            _ => false,
        }
    }
}

fn describe(node: &Readiness) -> String {
    let name = &node.name;
    match (&node.failure, node.catch_up) {
        (Some(failure), _) => format!("{name} ({failure})"),
        (None, _) if node.stranded => format!("{name} (it hasn't reached any of its peers)"),
        // The node's summary doesn't mention a lag this small, so state it here.
        (None, CatchUp::InSync) => {
            format!("{name} ({} behind)", format::plural(node.missing, "block", "blocks"))
        }
        (None, _) => format!("{name} ({})", node.summary),
    }
}
