//! `rumormill wallet`, `pay`, `faucet`, `bump` and `cancel`: payments of the user, apart from those of nodes.

use super::remote::{RemoteArguments, with_client};
use crate::config::values::coins;
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::Client;
use crate::rpc::{AccountInfo, NodeStatus, PaymentInfo};
use crate::wallet::{self, MAX_CONFIRMATIONS, SMALLEST, TypedId, WalletFile, account, wait_for_block};
use rumormill_node::chain::{AccountId, ChainId, ChainSpec, Transfer, TxId};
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
  rumormill pay 8f3ac21e 12.50
  rumormill pay 8f3ac21e 12.50 --fee 0.05 --wait --node 8081
  rumormill pay 8f3ac21e 12.50 --wait=6     until five more blocks follow its own

TO is an account: 64 hexadecimal digits, or the first 8 if the node knows it. The id of a node is also its account.")]
pub struct PayArguments {
    /// The account of the recipient
    #[arg(value_name = "TO")]
    to: TypedId,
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
pub struct FaucetArguments {
    /// The amount in coins
    #[arg(value_name = "AMOUNT", value_parser = coins, default_value = "100", allow_negative_numbers = true)]
    amount: u64,
    /// The account of the recipient [default: that of the wallet]
    #[arg(long, value_name = "ACCOUNT")]
    to: Option<TypedId>,
    #[command(flatten)]
    wait: WaitArgument,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  rumormill bump 4ab6c1d0                  the lowest fee that replaces the payment
  rumormill bump 4ab6c1d0 --fee 0.50
  rumormill cancel 4ab6c1d0 --wait

Both replace the payment by one with the same nonce and a higher fee. The first one can still win if a miner has it in a block already.
The payment is one of the wallet, of the faucet or of the node.")]
pub struct ReplaceArguments {
    /// The id of the payment, as `pay` and `history --all` print it; the first 8 digits are enough
    #[arg(value_name = "PAYMENT")]
    id: TypedId,
    /// The new fee [default: the lowest one that replaces it, a tenth more]
    #[arg(long, value_name = "COINS", value_parser = coins, allow_negative_numbers = true)]
    fee: Option<u64>,
    #[command(flatten)]
    wait: WaitArgument,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
struct WaitArgument {
    /// Wait until the payment is in a block; with N, until it has that many confirmations, its own block included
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

impl WaitArgument {
    /// Prints the id of a payment that the node has accepted, and waits if the user wants to. `done` says what it does.
    async fn finish(&self, client: Client, remote: &RemoteArguments, id: TxId, done: &str) -> Result<ExitCode, CliError> {
        write_stdout(&format!("{id}\n"));
        if let Some(confirmations) = self.confirmations {
            write_stderr(format_args!("waiting for a block with the payment"));
            let height = wait_for_block(client, remote.token.read()?, &id, confirmations).await?;
            write_stderr(format_args!("{done} in block {height}"));
        }
        Ok(ExitCode::SUCCESS)
    }
}

fn paid(amount: u64) -> String {
    format!("paid {} coins", format::coins(amount))
}

/// The account that the user means. A short id is completed on standard error.
async fn receiver(client: &Client, to: &TypedId) -> Result<AccountId, CliError> {
    let account = to.account(client).await?;
    if to.is_short() {
        write_stderr(format_args!("the receiver is {account}"));
    }
    Ok(account)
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
        let to = receiver(&client, &arguments.to).await?;
        if !arguments.yes && io::stdin().is_terminal() && io::stderr().is_terminal() {
            let AccountInfo { balance, next_nonce, .. } = account(&client, &to).await?;
            // One wrong digit leads to an account whose key nobody has.
            if balance == 0 && next_nonce == 0 && !confirm(&to, arguments.amount)? {
                return Err(CliError::Runtime("nothing was paid".to_owned()));
            }
        }
        let id = wallet::pay(&client, &keys, to, arguments.amount, arguments.fee).await?;
        arguments.wait.finish(client, &arguments.remote, id, &paid(arguments.amount)).await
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
    let to = TypedId::or_wallet(arguments.to.as_ref(), &arguments.file)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let keys = ChainSpec::lab_faucet();
        if account(&client, &keys.account_id()).await?.balance == 0 {
            return Err(CliError::Runtime(
                "the faucet has no coins on this chain: use `rumormill pay` from another account".to_owned(),
            ));
        }
        let id = wallet::pay(&client, &keys, receiver(&client, &to).await?, arguments.amount, SMALLEST).await?;
        arguments.wait.finish(client, &arguments.remote, id, &paid(arguments.amount)).await
    })
}

/// What takes the place of a waiting payment.
#[derive(Clone, Copy)]
pub enum Replacement {
    /// The same payment with a higher fee.
    Bump,
    /// A payment of nothing to the payer.
    Cancel,
}

pub fn replace(arguments: &ReplaceArguments, replacement: Replacement) -> Result<ExitCode, CliError> {
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let old = arguments.id.payment(&client).await?;
        let unknown = || CliError::Runtime(format!("the node does not know the payment {}, or is of version 0.1.0", old.short()));
        let PaymentInfo { transfer, replacement_fee, description, .. } =
            wallet::payment(&client, &old).await?.ok_or_else(unknown)?;
        let lowest = replacement_fee.ok_or_else(|| CliError::Runtime(format!("it is too late: {description}")))?;
        let parse = |id: &str| id.parse::<AccountId>().map_err(|error| CliError::Runtime(format!("the node gave an {error}")));
        let (from, fee, nonce) = (parse(&transfer.from)?, arguments.fee.unwrap_or(lowest), transfer.nonce);
        let (to, amount, done) = match replacement {
            Replacement::Bump => (parse(&transfer.to)?, transfer.amount, paid(transfer.amount)),
            Replacement::Cancel => (from, 0, format!("cancelled {}", old.short())),
        };
        let chain = ChainId(account(&client, &from).await?.chain);
        let id = sign_as_payer(&client, &arguments.file, Transfer { chain, from, to, amount, fee, nonce }).await?;
        write_stderr(format_args!("{} replaces {}, with a fee of {} coins", id.short(), old.short(), format::coins(fee)));
        arguments.wait.finish(client, &arguments.remote, id, &done).await
    })
}

/// Submits a replacement with the key of its payer, which is the node, the faucet or the wallet.
async fn sign_as_payer(client: &Client, file: &WalletFile, transfer: Transfer) -> Result<TxId, CliError> {
    let Transfer { from, to, amount, fee, nonce, .. } = transfer;
    if client.call::<NodeStatus>("node_status", json!({})).await?.id == from.to_string() {
        return Ok(client.call("node_pay", json!({ "to": to, "amount": amount, "fee": fee, "replaces": nonce })).await?);
    }
    let keys = match ChainSpec::lab_faucet() {
        faucet if faucet.account_id() == from => faucet,
        _ if file.account()? == from => file.keys()?,
        _ => {
            return Err(CliError::Runtime(format!("its payer {} is not the account of this wallet: use --wallet", from.short())));
        }
    };
    wallet::replace(client, &keys, transfer).await
}
