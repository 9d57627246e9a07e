//! `rumormill balance` and `history`.
//!
//! Scripts read their standard output, so what is not in a block goes to standard error unless the
//! user asks for it.

use super::remote::{RemoteArguments, with_client};
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::{AccountInfo, HistoryEntry, PaymentInfo};
use crate::wallet::{Receiver, WalletFile, are_separate_payments, warn_of_lag};
use rumormill_node::chain::AccountId;
use rumormill_node::util::sanitize;
use rumormill_scenario::run::system_time;
use rumormill_scenario::values::format::{self, id_prefix};
use rumormill_scenario::values::shell;
use serde_json::json;
use std::collections::BTreeSet;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

/// How long `rumormill balance` keeps mentioning a payment after it has failed.
const RECENT: Duration = Duration::from_secs(24 * 3_600);
/// The maximum number of unconfirmed payments that are described individually on standard error.
const NOTES: usize = 10;

#[derive(Debug, clap::Args)]
pub(super) struct AccountArguments {
    /// The account or its first 8 digits, or a peer's name or address [default: the wallet's
    /// account]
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
    ///
    /// Without this option, notes on such payments go to standard error.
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

        // A user may think that `--node alice` selects alice's balance, so say whose it is.
        if arguments.account.is_none()
            && let Some(node) = &arguments.remote.node
            && io::stderr().is_terminal()
        {
            let node = shell::quote(node);
            write_stderr(format_args!(
                "that is your wallet's balance. `rumormill status {node}` shows the node's own"
            ));
        }
        if account.pending_in > 0 || account.pending_out > 0 {
            let [incoming, outgoing] = [account.pending_in, account.pending_out].map(format::coins);
            write_stderr(format_args!(
                "pending: +{incoming} and -{outgoing}, which are in no block yet"
            ));
        }

        let cutoff = system_time().as_millis().saturating_sub(RECENT.as_millis() as u64);
        let mut unconfirmed = client.chain_payments(&id).await?;
        warn_of_conflicts(&unconfirmed);
        unconfirmed.retain(|payment| is_notable_failure(payment, cutoff));
        print_notes(unconfirmed);
        Ok(ExitCode::SUCCESS)
    })
}

/// Warns of each payment made through this node that a different, pending payment has replaced.
fn warn_of_conflicts(payments: &[PaymentInfo]) {
    for payment in payments.iter().filter(|payment| payment.kept && payment.state == "replaced") {
        let rival = payments
            .iter()
            .find(|rival| rival.waiting && payment.rival.as_ref() == Some(&rival.transfer.id));
        if rival.is_some_and(|rival| are_separate_payments(&payment.transfer, &rival.transfer)) {
            let description = sanitize(&payment.description);
            write_stderr(format_args!(
                "warning: {description}. That is a different payment, and only one of them can be \
                 mined"
            ));
        }
    }
}

/// Returns whether a payment has failed, and either can still be replaced or has failed after
/// `cutoff`, in milliseconds since the epoch.
fn is_notable_failure(payment: &PaymentInfo, cutoff: u64) -> bool {
    // Apart from conflicts, which get their own warning, a replaced payment is one that the user
    // has bumped or cancelled.
    if payment.waiting || payment.state == "replaced" {
        return false;
    }
    payment.replacement_fee.is_some() || payment.since.is_some_and(|since| since > cutoff)
}

/// The part of an account's balance and payment count that the history entries read so far don't
/// explain. Once both are zero, older blocks needn't be searched.
#[derive(Debug, PartialEq, Eq)]
struct Unexplained {
    balance: i128,
    payments: i128,
}

impl Unexplained {
    fn of(account: &AccountInfo) -> Self {
        Self { balance: account.balance.into(), payments: account.transfers.into() }
    }

    fn subtract(&mut self, entry: &HistoryEntry) {
        if entry.kind == "sent" {
            self.balance += i128::from(entry.amount) + i128::from(entry.fee);
            self.payments -= 1;
        } else {
            self.balance -= i128::from(entry.amount);
        }
    }

    const fn is_nothing(&self) -> bool {
        self.balance == 0 && self.payments == 0
    }
}

/// Runs `rumormill history`: prints an account's whole history, page by page as it arrives.
pub(super) fn history(
    HistoryArguments { all, account: arguments }: &HistoryArguments,
) -> Result<ExitCode, CliError> {
    let typed = Receiver::or_wallet(arguments.account.as_ref(), &arguments.file)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        warn_of_lag(&client).await?;
        let id = typed.find(&client).await?;
        let unconfirmed = client.chain_payments(&id).await?;
        if *all {
            for payment in &unconfirmed {
                let line = if arguments.json {
                    format!("{}\n", json!(payment))
                } else {
                    unconfirmed_line(payment, &id)
                };
                write_stdout(&line);
            }
        }
        let shows_ids = *all || io::stdout().is_terminal();

        // Read the account both before and after the first page.
        let earlier = Unexplained::of(&client.chain_account(&id).await?);
        let mut page = client.chain_history(&id, None).await?;
        let mut unexplained = Unexplained::of(&client.chain_account(&id).await?);
        // If the account differs between the two reads, a block has changed it meanwhile. The first
        // page may or may not include that block, so the totals can't tell when to stop.
        let may_stop_early = unexplained == earlier;

        let mut first_block = 0;
        loop {
            for entry in &page.entries {
                let line = if arguments.json {
                    format!("{}\n", json!(entry))
                } else {
                    confirmed_line(entry, &id, shows_ids)
                };
                write_stdout(&line);
                unexplained.subtract(entry);
            }
            first_block = first_block.max(page.first_block);
            if page.next.is_none() || (may_stop_early && unexplained.is_nothing()) {
                break;
            }
            page = client.chain_history(&id, page.next).await?;
        }

        if !all {
            print_notes(unconfirmed);
        }
        if first_block > 1 {
            write_stderr(format_args!(
                "warning: this history begins at block {first_block}. The node has dropped older \
                 blocks, or is still downloading them after a snapshot or a loss. For older \
                 entries, use --node with a node that has all blocks"
            ));
        }
        Ok(ExitCode::SUCCESS)
    })
}

fn print_notes(mut payments: Vec<PaymentInfo>) {
    // Skip a failed payment that was neither made through this node nor ever in a block, because
    // nobody relies on it.
    payments.retain(|payment| payment.waiting || payment.kept || payment.state == "reversed");
    // Mention a payment only once, even if several of its versions have the same state.
    let mut seen = BTreeSet::new();
    payments.retain(|PaymentInfo { transfer, state, .. }| {
        seen.insert((
            transfer.from.clone(),
            transfer.nonce,
            transfer.to.clone(),
            transfer.amount,
            state.clone(),
        ))
    });
    for payment in payments.iter().take(NOTES) {
        let warning = if payment.waiting || payment.state == "replaced" { "" } else { "warning: " };
        write_stderr(format_args!("{warning}{}", sanitize(&payment.description)));
    }
    if payments.len() > NOTES {
        write_stderr(format_args!(
            "and {} more, which `rumormill history --all` lists",
            payments.len() - NOTES
        ));
    }
}

fn confirmed_line(entry: &HistoryEntry, own: &AccountId, shows_id: bool) -> String {
    let account =
        if entry.other_account.is_empty() { "reward of a block" } else { &entry.other_account };
    let id = if shows_id && entry.kind != "mined" {
        let is_cancellation = entry.amount == 0 && entry.other_account == own.to_string();
        format!(
            ", payment {}{}",
            id_prefix(&entry.id),
            if is_cancellation { ", a cancellation" } else { "" }
        )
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
    let rival = payment
        .rival
        .as_ref()
        .map(|rival| format!(", its rival is {}", id_prefix(rival)))
        .unwrap_or_default();
    line(
        &payment.state,
        kind,
        (transfer.amount, fee),
        other,
        &format!(", payment {}{rival}", id_prefix(&transfer.id)),
    )
}

/// Formats one line of an account's history. `place` is the height of the block, or the state of a
/// payment that isn't in a block.
fn line(
    place: &str,
    kind: &str,
    (amount, fee): (u64, u64),
    account: &str,
    details: &str,
) -> String {
    let sign = match (amount, kind) {
        (0, _) => "",
        (_, "sent") => "-",
        _ => "+",
    };
    let amount = format!("{sign}{}", format::coins(amount));
    let fee = if fee > 0 { format!(", fee {}", format::coins(fee)) } else { String::new() };
    sanitize(&format!("{place:>8}  {kind:<8} {amount:>14}  {account}{fee}{details}")) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(kind: &str, amount: u64, fee: u64) -> HistoryEntry {
        HistoryEntry {
            height: 1,
            time: 0,
            kind: kind.to_owned(),
            amount,
            fee,
            other_account: String::new(),
            id: String::new(),
        }
    }

    #[test]
    fn account_that_was_emptied_is_explained_only_by_its_first_entry() {
        let mut unexplained = Unexplained { balance: 7, payments: 1 };
        for later in [entry("received", 7, 0), entry("sent", 48, 2)] {
            unexplained.subtract(&later);
            assert!(!unexplained.is_nothing(), "{unexplained:?}");
        }

        unexplained.subtract(&entry("mined", 50, 0));
        assert!(unexplained.is_nothing());
    }
}
