//! `rumormill wallet`, `pay`, `balance`, `history` and `faucet`: an account of the user, apart from those of nodes.

use super::remote::{RemoteArguments, with_client};
use crate::config::values::coins;
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::{AccountInfo, History};
use crate::wallet::{MAX_CONFIRMATIONS, SMALLEST, WalletFile, account, transfer};
use rumormill_node::chain::{AccountId, ChainSpec};
use rumormill_scenario::values::format;
use serde_json::json;
use std::io::{self, IsTerminal};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  rumormill wallet              creates a key, and asks for a passphrase
  rumormill wallet --plain      creates a key that any program of this user can read
  RUMORMILL_PASSPHRASE=... rumormill wallet")]
pub struct WalletArguments {
    /// Store the new key without encryption
    #[arg(long)]
    plain: bool,
    #[command(flatten)]
    file: WalletFile,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  rumormill pay 8f3a...c21e 12.50
  rumormill pay 8f3a...c21e 12.50 --fee 0.05 --wait --node 8081
  rumormill pay 8f3a...c21e 12.50 --wait=6     until five more blocks follow its own

TO is an account: 64 hexadecimal digits. The id of a node is also its account.")]
pub struct PayArguments {
    /// The account of the recipient
    #[arg(value_name = "TO")]
    to: AccountId,
    /// The amount in coins, such as 12.50
    #[arg(value_name = "AMOUNT", value_parser = coins, allow_negative_numbers = true)]
    amount: u64,
    /// Fee for the miner
    #[arg(long, value_name = "COINS", value_parser = coins, default_value = "0.01", allow_negative_numbers = true)]
    fee: u64,
    #[command(flatten)]
    wait: WaitArgument,
    /// Do not ask before paying an account that is new to the chain
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub struct AccountArguments {
    /// The account [default: that of the wallet]
    #[arg(value_name = "ACCOUNT")]
    account: Option<AccountId>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub struct FaucetArguments {
    /// The amount in coins
    #[arg(value_name = "AMOUNT", value_parser = coins, default_value = "100", allow_negative_numbers = true)]
    amount: u64,
    /// The account of the recipient [default: that of the wallet]
    #[arg(long, value_name = "ACCOUNT")]
    to: Option<AccountId>,
    #[command(flatten)]
    wait: WaitArgument,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
struct WaitArgument {
    /// Wait until the transfer is in a block; with N, until it has that many confirmations, its own block included
    #[arg(
        long = "wait",
        value_name = "N",
        num_args = 0..=1,
        require_equals = true,
        default_missing_value = "1",
        value_parser = clap::value_parser!(u64).range(1..=MAX_CONFIRMATIONS)
    )]
    confirmations: Option<u64>,
}

/// Creates a wallet, or shows the account of an existing one.
pub fn create(arguments: &WalletArguments) -> Result<ExitCode, CliError> {
    if let Some(path) = arguments.file.create(arguments.plain)? {
        write_stderr(format_args!("created {}", path.display()));
    }
    write_stdout(&format!("{}\n", arguments.file.account()?));
    Ok(ExitCode::SUCCESS)
}

pub fn pay(arguments: &PayArguments) -> Result<ExitCode, CliError> {
    let keys = arguments.file.keys()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        if !arguments.yes && io::stdin().is_terminal() && io::stderr().is_terminal() {
            let AccountInfo { balance, next_nonce, .. } = account(&client, &arguments.to).await?;
            // One wrong digit leads to an account whose key nobody has.
            if balance == 0 && next_nonce == 0 && !confirm(&arguments.to, arguments.amount)? {
                return Err(CliError::Runtime("nothing was paid".to_owned()));
            }
        }
        transfer(&client, &keys, arguments.to, arguments.amount, arguments.fee, arguments.wait.confirmations).await
    })
}

/// Asks whether to pay an account that is new to the chain.
fn confirm(to: &AccountId, amount: u64) -> Result<bool, CliError> {
    eprint!("{to}\nis new to this chain: it has no coins, and never paid. Pay {} coins to it? [y/N] ", format::coins(amount));
    let mut answer = String::new();
    let read = io::stdin().read_line(&mut answer);
    read.map_err(|error| CliError::Runtime(format!("cannot read the answer: {error}. Use --yes to pay without a question")))?;
    Ok(matches!(answer.trim().to_ascii_lowercase().as_str(), "y" | "yes"))
}

/// Pays from the account whose key is public on lab chains.
pub fn faucet(arguments: &FaucetArguments) -> Result<ExitCode, CliError> {
    let to = arguments.to.map_or_else(|| arguments.file.account(), Ok)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let keys = ChainSpec::lab_faucet();
        if account(&client, &keys.account_id()).await?.balance == 0 {
            return Err(CliError::Runtime(
                "the faucet has no coins on this chain: use `rumormill pay` from another account".to_owned(),
            ));
        }
        transfer(&client, &keys, to, arguments.amount, SMALLEST, arguments.wait.confirmations).await
    })
}

pub fn balance(arguments: &AccountArguments) -> Result<ExitCode, CliError> {
    let id = arguments.account()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let account = account(&client, &id).await?;
        write_stdout(&if arguments.json {
            format!("{:#}\n", json!(account))
        } else {
            format!("{}\n", format::coins(account.balance))
        });
        Ok(ExitCode::SUCCESS)
    })
}

/// Prints the whole history, as it arrives.
pub fn history(arguments: &AccountArguments) -> Result<ExitCode, CliError> {
    let id = arguments.account()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let (mut before, mut first_block) = (None, 0);
        loop {
            let part: History = client.call("chain_history", json!({ "account": id, "before": before })).await?;
            for entry in &part.entries {
                let account = if entry.other_account.is_empty() { "reward of a block" } else { &entry.other_account };
                let sign = if entry.kind == "sent" { '-' } else { '+' };
                let fee = if entry.fee > 0 { format!(", fee {}", format::coins(entry.fee)) } else { String::new() };
                write_stdout(&if arguments.json {
                    format!("{}\n", json!(entry))
                } else {
                    format!(
                        "{:>8}  {:<8} {:>14}  {account}{fee}\n",
                        entry.height,
                        entry.kind,
                        format!("{sign}{}", format::coins(entry.amount))
                    )
                });
            }
            (before, first_block) = (part.next, first_block.max(part.first_block));
            if before.is_none() {
                break;
            }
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

impl AccountArguments {
    fn account(&self) -> Result<AccountId, CliError> {
        self.account.map_or_else(|| self.file.account(), Ok)
    }
}
