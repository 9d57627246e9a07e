//! `rumormill balance` and `history`.
//!
//! Scripts read their standard output, so what is not in a block goes to standard error unless the user asks for it.

use super::remote::{RemoteArguments, with_client};
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::{HistoryEntry, PaymentInfo};
use crate::wallet::{Receiver, WalletFile, are_different, warn_of_lag};
use rumormill_node::chain::AccountId;
use rumormill_node::small_set::SmallSet;
use rumormill_node::util::sanitize;
use rumormill_scenario::system_time;
use rumormill_scenario::values::format::{self, id_prefix};
use serde_json::json;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

/// How long `balance` mentions a payment that has failed.
const RECENT: Duration = Duration::from_secs(24 * 3_600);
/// Payments that are described one by one on standard error.
const NOTES: usize = 10;

#[derive(Debug, clap::Args)]
pub(super) struct AccountArguments {
    /// The account or its first 8 digits, or a peer's name or address [default: the wallet's account]
    #[arg(value_name = "ACCOUNT")]
    account: Option<Receiver>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct HistoryArguments {
    /// Also list payments that aren't in a block: pending, replaced and reversed ones
    #[arg(long)]
    all: bool,
    #[command(flatten)]
    account: AccountArguments,
}

pub(super) fn balance(arguments: &AccountArguments) -> Result<ExitCode, CliError> {
    let typed = Receiver::or_wallet(arguments.account.as_ref(), &arguments.file)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        warn_of_lag(&client).await?;
        let id = typed.find(&client).await?;
        let account = client.chain_account(&id).await?;
        if arguments.json {
            write_stdout(&format!("{:#}\n", json!(account)));
        } else {
            write_stdout(&format!("{}\n", format::coins(account.balance)));
        }
        if account.pending_in > 0 || account.pending_out > 0 {
            let [incoming, outgoing] = [account.pending_in, account.pending_out].map(format::coins);
            write_stderr(format_args!("pending: +{incoming} and -{outgoing}, which are in no block yet"));
        }
        let recently = system_time().as_millis().saturating_sub(RECENT.as_millis() as u64);
        let mut failed = client.chain_payments(&id).await?;
        for payment in failed.iter().filter(|payment| payment.kept && payment.state == "replaced") {
            let rival = failed.iter().find(|rival| rival.waiting && payment.rival.as_ref() == Some(&rival.transfer.id));
            if rival.is_some_and(|rival| are_different(&payment.transfer, &rival.transfer)) {
                let description = sanitize(&payment.description);
                write_stderr(format_args!(
                    "warning: {description}. That is a different payment, and only one of them can be mined"
                ));
            }
        }
        // The other replaced payments were bumped, or the user has cancelled them.
        failed.retain(|payment| !payment.waiting && payment.state != "replaced");
        failed.retain(|payment| payment.replacement_fee.is_some() || payment.since.is_some_and(|since| since > recently));
        print_notes(failed);
        Ok(ExitCode::SUCCESS)
    })
}

/// Prints the whole history, as it arrives.
pub(super) fn history(HistoryArguments { all, account: arguments }: &HistoryArguments) -> Result<ExitCode, CliError> {
    let typed = Receiver::or_wallet(arguments.account.as_ref(), &arguments.file)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        warn_of_lag(&client).await?;
        let id = typed.find(&client).await?;
        let unconfirmed = client.chain_payments(&id).await?;
        for payment in unconfirmed.iter().filter(|_| *all) {
            write_stdout(&if arguments.json { format!("{}\n", json!(payment)) } else { unconfirmed_line(payment, &id) });
        }
        let shows_ids = *all || io::stdout().is_terminal();
        let (mut before, mut first_block) = (None, 0);
        loop {
            let part = client.chain_history(&id, before).await?;
            for entry in &part.entries {
                write_stdout(&if arguments.json { format!("{}\n", json!(entry)) } else { confirmed_line(entry, &id, shows_ids) });
            }
            (before, first_block) = (part.next, first_block.max(part.first_block));
            if before.is_none() {
                break;
            }
        }
        if !all {
            print_notes(unconfirmed);
        }
        if first_block > 1 {
            write_stderr(format_args!(
                "warning: this history begins at block {first_block}. The node has dropped older blocks, or is still downloading them \
                 after a snapshot. For older entries, use --node with a node that has all blocks"
            ));
        }
        Ok(ExitCode::SUCCESS)
    })
}

fn print_notes(mut payments: Vec<PaymentInfo>) {
    // Nobody relies on a payment that was neither made through this node nor ever in a block.
    payments.retain(|payment| payment.waiting || payment.kept || payment.state == "reversed");
    // Versions that have failed together are one payment.
    let mut seen = SmallSet::new();
    payments.retain(|PaymentInfo { transfer, state, .. }| {
        seen.insert((transfer.from.clone(), transfer.nonce, transfer.to.clone(), transfer.amount, state.clone()))
    });
    for payment in payments.iter().take(NOTES) {
        let warning = if payment.waiting || payment.state == "replaced" { "" } else { "warning: " };
        write_stderr(format_args!("{warning}{}", sanitize(&payment.description)));
    }
    if payments.len() > NOTES {
        write_stderr(format_args!("and {} more, which `rumormill history --all` lists", payments.len() - NOTES));
    }
}

fn confirmed_line(entry: &HistoryEntry, own: &AccountId, shows_id: bool) -> String {
    let account = if entry.other_account.is_empty() { "reward of a block" } else { &entry.other_account };
    let id = if shows_id && entry.kind != "mined" && !entry.id.is_empty() {
        let is_cancellation = entry.amount == 0 && entry.other_account == own.to_string();
        format!(", payment {}{}", id_prefix(&entry.id), if is_cancellation { ", a cancellation" } else { "" })
    } else {
        String::new()
    };
    line(&entry.height.to_string(), &entry.kind, (entry.amount, entry.fee), account, &id)
}

fn unconfirmed_line(payment: &PaymentInfo, account: &AccountId) -> String {
    let transfer = &payment.transfer;
    let (kind, other, fee) = match transfer.from == account.to_string() {
        true => ("sent", &transfer.to, transfer.fee),
        false => ("received", &transfer.from, 0),
    };
    let rival = payment.rival.as_ref().map(|rival| format!(", its rival is {}", id_prefix(rival))).unwrap_or_default();
    line(&payment.state, kind, (transfer.amount, fee), other, &format!(", payment {}{rival}", id_prefix(&transfer.id)))
}

/// A line of the history. `place` is the height of a block, or the state of a payment that is in none.
fn line(place: &str, kind: &str, (amount, fee): (u64, u64), account: &str, details: &str) -> String {
    let sign = match (amount, kind) {
        (0, _) => "",
        (_, "sent") => "-",
        _ => "+",
    };
    let amount = format!("{sign}{}", format::coins(amount));
    let fee = if fee > 0 { format!(", fee {}", format::coins(fee)) } else { String::new() };
    sanitize(&format!("{place:>8}  {kind:<8} {amount:>14}  {account}{fee}{details}")) + "\n"
}
