//! Waits for the confirmations of a payment, also while its node restarts.

use super::lookup;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::{CallError, Client};
use crate::rpc::{RpcError, TransactionInfo};
use rumormill_node::chain::TxId;
use serde_json::json;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The most confirmations that one can wait for. A node finds a transaction in its last 1,000 blocks, and several can come between two
/// polls.
pub const MAX_CONFIRMATIONS: u64 = 500;
/// How often the node is asked.
const POLL: Duration = Duration::from_millis(500);
/// Consecutive polls without the transaction before it counts as dropped. One can miss it while it moves from the mempool to a block.
const MISSES: u32 = 3;
/// How long a node may take to come back: enough for a reboot.
const RESTART: Duration = Duration::from_secs(600);

/// Where a payment is.
enum Progress {
    Waiting,
    InBlock {
        height: u64,
        confirmations: u64,
    },
    /// With the reason.
    Failed(String),
    Missing,
}

/// Returns the height of the block with a payment, once it has this number of confirmations. Its own block is the first. `token` is
/// the one that the user gave.
pub async fn wait_for_block(mut client: Client, token: Option<String>, id: &TxId, wanted: u64) -> Result<u64, CliError> {
    let (mut misses, mut shown) = (0, 0);
    while misses < MISSES {
        let confirmations = match poll(&client, id).await {
            Ok(Progress::InBlock { height, confirmations }) if confirmations >= wanted => return Ok(height),
            Ok(Progress::InBlock { confirmations, .. }) => Some(confirmations),
            Ok(Progress::Waiting) => Some(0),
            Ok(Progress::Missing) => None,
            Ok(Progress::Failed(reason)) => return Err(CliError::Runtime(reason)),
            Err(CallError::Lost | CallError::Timeout) => {
                client = reconnect(&client, token.as_deref(), id).await?;
                continue;
            }
            // It shuts down, or is a node of a cluster that a fault has killed.
            Err(CallError::Rejected { code: Some(RpcError::NODE_DOWN), .. }) => Some(shown),
            Err(error) => return Err(error.into()),
        };
        misses = if confirmations.is_some() { 0 } else { misses + 1 };
        if let Some(confirmations) = confirmations.filter(|confirmations| *confirmations != shown) {
            shown = confirmations;
            write_stderr(format_args!("{confirmations} of {wanted} confirmations"));
        }
        sleep(POLL).await;
    }
    Err(CliError::Runtime(format!(
        "the node no longer knows the payment {}: it has restarted without its data, or is of version 0.1.0 and has dropped it. Look \
         for it with `rumormill history` before you pay again",
        id.short()
    )))
}

async fn poll(client: &Client, id: &TxId) -> Result<Progress, CallError> {
    let (height, confirmations) = match lookup::payment(client, id).await? {
        Some(payment) if !payment.waiting && payment.confirmations == 0 => return Ok(Progress::Failed(payment.description)),
        Some(payment) => (payment.height.filter(|_| !payment.waiting), payment.confirmations),
        // Nodes of version 0.1.0 have only this method.
        None => match client.try_call::<Option<TransactionInfo>>("chain_transaction", json!({ "id": id })).await? {
            Some(found) => (found.height, found.confirmations),
            None => return Ok(Progress::Missing),
        },
    };
    Ok(height.map_or(Progress::Waiting, |height| Progress::InBlock { height, confirmations }))
}

/// Connects to the same node again. Its server has a new token, and may have another port.
async fn reconnect(lost: &Client, token: Option<&str>, id: &TxId) -> Result<Client, CliError> {
    let (node, deadline) = (lost.endpoint.name(), Instant::now() + RESTART);
    write_stderr(format_args!("the node has stopped; waiting for it to start again"));
    loop {
        sleep(POLL).await;
        match Client::connect(Some(&node), token.map(str::to_owned)).await {
            Ok(client) => return Ok(client),
            Err(_) if Instant::now() < deadline => {}
            Err(error) => {
                return Err(CliError::Runtime(format!(
                    "{error}. It keeps the payment {}, and sends it again when it starts",
                    id.short()
                )));
            }
        }
    }
}
