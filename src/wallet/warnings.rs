//! Warns of mistakes on standard error, and lets a user at a terminal decide.

use crate::error::CliError;
use crate::output::write_stderr;
use crate::rpc::client::Client;
use rumormill_node::chain::AccountId;
use rumormill_node::util::sanitize;
use rumormill_scenario::state::{fee_warning, lag_warning};
use rumormill_scenario::values::format::{coins, id_prefix};
use rumormill_ui::terminal::Blocking;
use std::io::{self, BufRead as _, IsTerminal};

/// Warns if the node is far behind its peers. Returns whether it is.
pub(crate) async fn warn_of_lag(client: &Client) -> Result<bool, CliError> {
    let sync = client.node_status().await?.sync;
    Ok(warn(
        lag_warning(sync.height, sync.target),
        "`rumormill status` shows the progress of its synchronization",
    ))
}

/// Warns if a fee is probably a mistake. Returns whether it is.
pub(crate) async fn warn_of_fee(
    client: &Client,
    payer: &AccountId,
    amount: u64,
    fee: u64,
) -> Result<bool, CliError> {
    // Check without the mempool first, because that can be large, and its fees can only raise the
    // usual fee.
    if fee_warning(amount, fee, Vec::new()).is_none() {
        return Ok(false);
    }
    let waiting = client.mempool_transactions().await?;
    let payer = payer.to_string();
    let fees = waiting
        .iter()
        .filter(|transfer| transfer.from != payer)
        .map(|transfer| transfer.fee)
        .collect();
    Ok(warn(fee_warning(amount, fee, fees), "The fee goes to the miner, and not to the receiver"))
}

/// Prints `warning` followed by `advice`, unless it is `None`. Returns whether a warning was
/// printed.
fn warn(warning: Option<String>, advice: &str) -> bool {
    let Some(warning) = warning else { return false };
    write_stderr(format_args!("warning: {warning}. {advice}"));
    true
}

/// Warns if the node already has a payment of this amount between these accounts that can still be
/// mined. A user who repeats a command that seemed to fail would pay twice.
pub(crate) async fn warn_of_duplicate(
    client: &Client,
    from: &AccountId,
    to: &AccountId,
    amount: u64,
) -> Result<(), CliError> {
    let payer = client.chain_account(from).await?;
    let has_pending_payments = payer.next_nonce != payer.transfers;
    if !has_pending_payments {
        return Ok(());
    }

    let payments = client.chain_payments(from).await?;
    let wanted = (&from.to_string(), &to.to_string(), amount);
    let mut minable = payments
        .iter()
        .filter(|payment| payment.replacement_fee.is_some() && payment.rival.is_none())
        .map(|payment| &payment.transfer);
    if let Some(twin) = minable.find(|twin| (&twin.from, &twin.to, twin.amount) == wanted) {
        let amount = coins(amount);
        let twin = sanitize(id_prefix(&twin.id));
        write_stderr(format_args!(
            "warning: the node already has a payment of {amount} to this receiver, {twin}, which \
             is in no block yet. This command makes a second one; `rumormill cancel {twin}` takes \
             the first one back"
        ));
    }
    Ok(())
}

/// Whether a user can answer questions.
pub(crate) fn is_interactive() -> bool {
    io::stdin().is_terminal() && io::stderr().is_terminal()
}

/// Asks a question that the user answers with yes or no.
///
/// # Errors
/// If the answer is not yes.
pub(crate) fn confirm(question: &str) -> Result<(), CliError> {
    eprint!("{question} [y/N] ");
    let mut answer = String::new();
    Blocking(io::stdin().lock())
        .read_line(&mut answer)
        .map_err(|error| CliError::Runtime(format!("cannot read the answer: {error}")))?;
    match answer.trim().to_ascii_lowercase().as_str() {
        "y" | "yes" => Ok(()),
        _ => Err(CliError::Runtime("nothing was paid".to_owned())),
    }
}
