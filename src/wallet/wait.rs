//! Waits until the chain has decided between a payment and its rivals, even while its node
//! restarts.
//!
//! A *rival* is another transaction of the same account with the same nonce, such as a fee bump or
//! a cancellation. Only one of them can be mined.

use super::lookup;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::{CallError, Client};
use crate::rpc::{PaymentInfo, RpcError, SyncStatus, TransferInfo};
use rumormill_node::chain::TxId;
use rumormill_node::util::sanitize;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The most confirmations that one can wait for. Each poll may read all the blocks after the
/// payment's.
pub(crate) const MAX_CONFIRMATIONS: u64 = 500;
/// The interval at which the node is polled for the state of a payment.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The number of consecutive polls that must miss a transaction before it counts as dropped. A poll
/// can miss it while it moves from the mempool to a block.
const MAX_MISSES: u32 = 3;
/// How long to wait for a stopped node to come back, which is enough for a reboot.
const RESTART_TIMEOUT: Duration = Duration::from_secs(600);
/// How long a node may take to download the blocks before its snapshot. One that keeps only recent
/// blocks never does.
const OLD_BLOCKS_TIMEOUT: Duration = Duration::from_secs(600);
/// The time without a new block after which the user is told how to get one. It is several block
/// times of the lab chain.
const STALL_TIME: Duration = Duration::from_secs(15);

/// Detects that the chain has stalled: that no new block has arrived for a while.
#[derive(Default)]
struct StallDetector {
    /// The height of the chain's tip, and when that height was first seen.
    tip: Option<(u64, Instant)>,
    was_noticed: bool,
}

impl StallDetector {
    /// Records the current height, and returns true the first time that the chain is found stalled.
    /// It does so only once, because a chain with a long block time would stall after each block.
    fn has_just_stalled(&mut self, height: u64, now: Instant) -> bool {
        let since = match self.tip {
            Some((known, since)) if known == height => since,
            _ => now,
        };
        self.tip = Some((height, since));

        if self.was_noticed || now - since < STALL_TIME {
            return false;
        }
        self.was_noticed = true;
        true
    }
}

/// The mined transaction that has used a payment's nonce: the payment itself, or a rival.
pub(crate) struct Winner {
    pub transfer: TransferInfo,
    pub height: u64,
    /// A description of the transaction and its block, for the user.
    pub description: String,
    confirmations: u64,
}

/// The state of the transaction that currently holds a payment's nonce.
enum Progress {
    Waiting,
    InBlock(Winner),
    /// The nonce was used in a block that the node has yet to download. Holds a description of the
    /// payment's state.
    Unknown(String),
    /// No transaction with the nonce can be mined any more. Holds the reason.
    Failed(String),
    Missing,
}

/// Prints the progress of a payment to standard error whenever it changes.
struct ProgressPrinter {
    /// The number of confirmations that the user waits for.
    wanted: u64,
    /// The number of confirmations that was printed last.
    confirmations: u64,
    /// The latest remark on the payment's state, such as that a rival has replaced it.
    note: Option<String>,
}

impl ProgressPrinter {
    fn show_note(&mut self, note: Option<String>) {
        if note != self.note
            && let Some(text) = &note
        {
            write_stderr(format_args!("{}; waiting for the chain to decide", sanitize(text)));
        }
        self.note = note;
    }

    fn show_confirmations(&mut self, confirmations: u64) {
        if confirmations == self.confirmations {
            return;
        }
        self.confirmations = confirmations;

        let whose = if confirmations > 0 && self.note.is_some() { " for its rival" } else { "" };
        write_stderr(format_args!("{confirmations} of {} confirmations{whose}", self.wanted));
    }
}

/// Waits until a payment, or a rival with its nonce, has `wanted` confirmations, and returns that
/// transaction. Its own block is the first confirmation. `token` is the RPC token that the user
/// gave.
///
/// A replacement in the mempool decides nothing, because a miner can still have the payment that it
/// replaces.
pub(crate) async fn wait_for_block(
    mut client: Client,
    token: Option<String>,
    id: &TxId,
    wanted: u64,
) -> Result<Winner, CliError> {
    let mut misses = 0;
    let mut unknown_since = None;
    let mut printer = ProgressPrinter { wanted, confirmations: 0, note: None };
    let mut stall = StallDetector::default();

    while misses < MAX_MISSES {
        let (progress, note) = match poll(&client, id).await {
            Ok(polled) => polled,
            Err(CallError::Lost | CallError::Timeout) => {
                client = reconnect(&client, token.as_deref(), id).await?;
                continue;
            }
            // The node is shutting down, or belongs to a cluster and was killed by a fault.
            Err(CallError::Rejected { code: Some(RpcError::NODE_DOWN), .. }) => {
                sleep(POLL_INTERVAL).await;
                continue;
            }
            Err(error) => return Err(error.into()),
        };

        let confirmations = match progress {
            Progress::InBlock(winner) if winner.confirmations >= wanted => return Ok(winner),
            Progress::InBlock(winner) => Some(winner.confirmations),
            Progress::Waiting => Some(0),
            Progress::Unknown(state) => {
                let since = unknown_since.get_or_insert_with(Instant::now);
                if since.elapsed() >= OLD_BLOCKS_TIMEOUT {
                    return Err(CliError::Runtime(format!(
                        "{state}. Look for it on a node with all blocks before you pay again"
                    )));
                }
                Some(0)
            }
            Progress::Failed(reason) => return Err(CliError::Runtime(reason)),
            Progress::Missing => None,
        };

        printer.show_note(note);
        match confirmations {
            Some(confirmations) => {
                misses = 0;
                printer.show_confirmations(confirmations);
            }
            None => misses += 1,
        }

        if let Ok(SyncStatus { height, .. }) = client.sync_status().await
            && stall.has_just_stalled(height, Instant::now())
        {
            write_stderr(format_args!(
                "no new block for {} s. If no node mines, press N on a dashboard, or run \
                 `rumormill rpc mining_mine`",
                STALL_TIME.as_secs()
            ));
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(CliError::Runtime(format!(
        "the node no longer knows what became of the payment {}: it has restarted without its \
         data. Look for it with `rumormill history` before you pay again",
        id.short()
    )))
}

/// Asks the node how far a payment has got. Also returns a description of its state if a rival has
/// replaced it, or if its fate is unknown.
async fn poll(client: &Client, id: &TxId) -> Result<(Progress, Option<String>), CallError> {
    let Some(payment) = client.chain_payment(&id.to_string()).await? else {
        return Ok((Progress::Missing, None));
    };
    let progress = match lookup::nonce_holder(client, &payment).await? {
        None => Progress::Missing,
        Some(PaymentInfo {
            transfer,
            height: Some(height),
            confirmations: confirmations @ 1..,
            description,
            ..
        }) => Progress::InBlock(Winner { transfer, height, description, confirmations }),
        // If the holder has a rival itself, it has lost the nonce between the two requests, and the
        // next poll finds the new holder.
        Some(holder) if holder.waiting || holder.rival.is_some() => Progress::Waiting,
        Some(holder) if holder.state == "unknown" => Progress::Unknown(holder.description),
        Some(holder) => Progress::Failed(holder.description),
    };
    let is_noted = payment.rival.is_some() || matches!(progress, Progress::Unknown(_));
    Ok((progress, is_noted.then_some(payment.description)))
}

/// Waits until the same node answers again.
async fn reconnect(lost: &Client, token: Option<&str>, id: &TxId) -> Result<Client, CliError> {
    let deadline = Instant::now() + RESTART_TIMEOUT;
    write_stderr(format_args!("the node has stopped; waiting for it to start again"));
    loop {
        sleep(POLL_INTERVAL).await;
        match lost.reconnect(token.map(str::to_owned)).await {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stall_is_noticed_once_and_counts_from_the_last_block() {
        let start = Instant::now();
        let mut stall = StallDetector::default();
        let polls = [(7, 0), (7, 14), (8, 15), (8, 29), (8, 30), (8, 31), (9, 32), (9, 60)];
        let noticed = polls.into_iter().filter(|(height, second)| {
            stall.has_just_stalled(*height, start + Duration::from_secs(*second))
        });
        assert_eq!(noticed.collect::<Vec<_>>(), [(8, 30)]);
    }
}
