//! Converts the answers of earlier releases to those of this one, so that commands need not know a
//! node's version.
//!
//! The words that are matched here are those that the releases send. They stay as they are if
//! today's wording changes.

use super::{CallError, Client};
use crate::rpc::{NodeStatus, NodeSummary, PeerInfo, Readiness, RpcError, SyncStatus};
use rumormill_scenario::state::diagnosis::CatchUp;
#[cfg(feature = "wallet")]
use {
    crate::rpc::{PaymentInfo, TransactionInfo},
    rumormill_node::chain::TxId,
};

/// Turns an "unknown method" error into `Ok(None)`, which means that the node is older than the
/// method.
pub(super) fn if_known<R>(answer: Result<R, CallError>) -> Result<Option<R>, CallError> {
    match answer {
        Err(CallError::Rejected { code: Some(RpcError::UNKNOWN_METHOD), .. }) => Ok(None),
        answer => answer.map(Some),
    }
}

/// Fills in a peer's label from its name, because version 0.1.0 sends no labels.
pub(super) fn complete_peer(peer: &mut PeerInfo) {
    if peer.label.is_empty() {
        peer.label.clone_from(&peer.name);
    }
}

/// Fills in the sync summary of a node before 0.1.3, which reports only the phase of its sync.
pub(super) fn complete_status(status: &mut NodeStatus) {
    let sync = &mut status.sync;
    if sync.summary.is_some() {
        return;
    }

    // Keep the time estimate only while a download advances, because it is meaningless otherwise.
    let estimate = sync.seconds_left.take();
    sync.summary = Some(match sync.phase.as_str() {
        "synced" => "complete".to_owned(),
        "idle" => "waiting for peers".to_owned(),
        _ if sync.stalled => {
            format!("stalled at {} of {}: no peer has the next block", sync.height, sync.target)
        }
        phase if sync.target <= sync.height => phase.to_owned(),
        phase => {
            sync.seconds_left = estimate;
            format!("{phase}: {}% of {}", sync.percent, sync.target)
        }
    });
}

/// Emulates `node_readiness` with other methods, because releases up to 0.1.4 don't have it.
pub(super) async fn readiness(client: &Client) -> Result<Vec<Readiness>, CallError> {
    let mut nodes = Vec::new();
    for node in client.node_list().await? {
        if client.covers(&node.name) {
            nodes.push(readiness_of(&client.for_member(&node.name), node).await?);
        }
    }
    Ok(nodes)
}

async fn readiness_of(member: &Client, node: NodeSummary) -> Result<Readiness, CallError> {
    let is_running = !matches!(node.state.as_str(), "starting" | "down");
    let mut readiness = Readiness {
        name: node.name,
        catch_up: CatchUp::NotRunning,
        // Before 0.1.4, a node that is about to start looks like one that never will.
        starting: node.state == "starting" && node.joins_later == Some(false),
        adversary: node.condition == "adversary",
        summary: node.state,
        failure: node.failure,
        height: node.height,
        missing: 0,
        uptime: None,
        stranded: false,
    };
    if !is_running {
        return Ok(readiness);
    }

    let sync = member.sync_status().await?;
    readiness.catch_up = catch_up(&sync);
    readiness.height = sync.height;
    readiness.missing = sync.missing.unwrap_or(0);
    readiness.summary = sync.summary.unwrap_or(sync.phase);

    // The uptime takes another call, so fetch it only where it matters: for a node that may yet
    // find a peer.
    if readiness.catch_up == CatchUp::Alone {
        readiness.uptime = member.node_overview().await.ok().and_then(|overview| overview.uptime);
    }
    Ok(readiness)
}

fn catch_up(sync: &SyncStatus) -> CatchUp {
    let has_known_blocks = sync.missing.unwrap_or(0) == 0;
    match (sync.status.as_deref(), sync.phase.as_str()) {
        (Some("in-sync"), _) => CatchUp::InSync,
        (Some("alone"), _) if has_known_blocks => CatchUp::Alone,
        (Some("paused"), "paused") if has_known_blocks => CatchUp::SyncPaused,
        // A node before 0.1.3 has no status. It counts as in sync if it isn't downloading anything.
        (None, "synced" | "idle" | "paused") if !sync.stalled => CatchUp::InSync,
        _ => CatchUp::Incomplete,
    }
}

/// Builds a `PaymentInfo` from the answer of version 0.1.0, which only reports where a transaction
/// is.
#[cfg(feature = "wallet")]
pub(super) fn payment(id: &TxId, transaction: TransactionInfo) -> PaymentInfo {
    let TransactionInfo { transfer, height, confirmations } = transaction;
    let (state, description) = match height {
        Some(height) => ("confirmed", format!("payment {} is in block {height}", id.short())),
        None => ("pending", format!("payment {} is pending", id.short())),
    };
    PaymentInfo {
        transfer,
        state: state.to_owned(),
        description,
        waiting: height.is_none(),
        since: None,
        height,
        confirmations,
        rival: None,
        replacement_fee: None,
        kept: false,
    }
}

/// Returns whether a call may have failed because the node is older than one of its parameters,
/// such as `only_next_nonce` or `resume`.
pub(super) fn lacks_parameter(error: &CallError) -> bool {
    matches!(error, CallError::Rejected { code: Some(RpcError::INVALID_PARAMETERS), .. })
}
