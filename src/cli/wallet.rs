//! `rumormill wallet`, `pay`, `faucet`, `bump` and `cancel`: the user's own payments, as opposed to
//! those that nodes make.

use super::remote::{RemoteArguments, with_client};
use crate::config::values::coins;
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::Client;
use crate::rpc::{AccountInfo, PaymentInfo};
use crate::wallet::{
    self, MAX_CONFIRMATIONS, Receiver, SMALLEST, TypedId, WalletFile, are_separate_payments,
    confirm, is_interactive, parse_id, parse_transfer, wait_for_block, warn_of_duplicate,
    warn_of_fee, warn_of_lag,
};
use rumormill_node::chain::{ChainId, ChainSpec, Transfer, TxId};
use rumormill_scenario::values::format::{self, id_prefix};
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  Create a key with a passphrase, which you type or set in a variable:
    rumormill wallet
    RUMORMILL_PASSPHRASE=... rumormill wallet
  Create a key that any program of this user can read:
    rumormill wallet --plain")]
pub(super) struct WalletArguments {
    /// Store the new key without encryption
    ///
    /// Otherwise, the key is encrypted with ChaCha20-Poly1305 and Argon2id. Either way, the wallet
    /// works on every network, with a separate balance on each.
    #[arg(long)]
    plain: bool,
    #[command(flatten)]
    file: WalletFile,
}

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  Pay an account:
    rumormill pay 8f3ac21e 12.50
    rumormill pay 8f3ac21e 12.50 --fee 0.05 --wait --node 8081
  Wait for six confirmations:
    rumormill pay 8f3ac21e 12.50 --wait=6
  Pay the peer with this name, after you confirm its account:
    rumormill pay bob 12.50

TO is an account: 64 hexadecimal digits, or the first 8 if the node knows it. The id of a node is \
also its account. On a terminal, TO can also be what the dashboard calls a peer, such as bob or \
:8081. Hexadecimal digits always mean an account.")]
pub(super) struct PayArguments {
    /// The recipient's account, or a peer's name or address
    #[arg(value_name = "TO")]
    to: Receiver,
    /// The amount in coins, such as 12.50
    #[arg(value_name = "AMOUNT", value_parser = paid_amount, allow_negative_numbers = true)]
    amount: u64,
    /// Fee for the miner
    #[arg(
        long,
        value_name = "COINS",
        value_parser = coins,
        default_value = "0.01",
        allow_negative_numbers = true
    )]
    fee: u64,
    #[command(flatten)]
    wait: WaitArgument,
    /// Do not ask for confirmation about a new account, a high fee or a node that is behind
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
pub(super) struct FaucetArguments {
    /// The amount in coins
    #[arg(
        value_name = "AMOUNT",
        value_parser = faucet_amount,
        default_value = "100",
        allow_negative_numbers = true
    )]
    amount: u64,
    /// The recipient's account, or a peer's name or address [default: the wallet's account]
    #[arg(long, value_name = "ACCOUNT")]
    to: Option<Receiver>,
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
  Raise the fee just enough to replace the payment, or to a given amount:
    rumormill bump 4ab6c1d0
    rumormill bump 4ab6c1d0 --fee 0.50
  Take the payment back:
    rumormill cancel 4ab6c1d0 --wait

Both commands replace the payment with one that has the same nonce and a higher fee. An earlier \
version can still win if a miner has it already. With --wait, bump succeeds if any version that \
pays the receiver is confirmed, and cancel if a cancellation is.
You can replace payments made by your wallet, the faucet or the node.")]
pub(super) struct ReplaceArguments {
    /// The id of any version of the payment, as `pay` and `history --all` print it; the first 8
    /// digits are enough
    #[arg(value_name = "PAYMENT")]
    id: TypedId,
    /// The new fee [default: a tenth more, the minimum for a replacement]
    #[arg(long, value_name = "COINS", value_parser = coins, allow_negative_numbers = true)]
    fee: Option<u64>,
    #[command(flatten)]
    wait: WaitArgument,
    /// Do not ask for confirmation about a high fee, a node that is behind, or bumping a cancelled
    /// payment
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    file: WalletFile,
    #[command(flatten)]
    remote: RemoteArguments,
}

#[derive(Debug, clap::Args)]
struct WaitArgument {
    /// Wait until the payment is in a block; with N, until it has that many confirmations, its own
    /// block included
    ///
    /// The exit code is 1 if a different payment is mined instead, if the payer runs out of coins,
    /// or if the node stays down for ten minutes.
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
    /// Prints the id of a payment that the node has accepted, and waits if the user wants to.
    async fn finish(
        &self,
        client: Client,
        remote: &RemoteArguments,
        id: TxId,
        goal: &Transfer,
    ) -> Result<ExitCode, CliError> {
        write_stdout(&format!("{id}\n"));
        if self.confirmations.is_some() {
            let what = if goal.is_cancellation() { "cancellation" } else { "payment" };
            write_stderr(format_args!("waiting for a block with the {what}"));
            self.wait(client, remote, id, goal).await?;
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Waits until the nonce of a payment is used. Returns the id of the transaction that has used
    /// it.
    ///
    /// # Errors
    /// If that transaction does not pay the same as `goal`.
    async fn wait(
        &self,
        client: Client,
        remote: &RemoteArguments,
        id: TxId,
        goal: &Transfer,
    ) -> Result<String, CliError> {
        let winner =
            wait_for_block(client, remote.token.read()?, &id, self.confirmations.unwrap_or(1))
                .await?;
        let (done, failed) = match goal.is_cancellation() {
            true => ("cancelled the payment".to_owned(), "the payment was not cancelled"),
            false => {
                (format!("paid {} coins", format::coins(goal.amount)), "the payment was not made")
            }
        };
        if !parse_transfer(goal.chain, &winner.transfer)?.pays_the_same(goal) {
            return Err(CliError::Runtime(format!(
                "{failed}, because another one has its nonce: {}",
                winner.description
            )));
        }
        let version = match winner.transfer.id == id.to_string() {
            true => String::new(),
            false => format!(
                ", as {} with a fee of {}",
                id_prefix(&winner.transfer.id),
                format::coins(winner.transfer.fee)
            ),
        };
        write_stderr(format_args!("{done} in block {}{version}", winner.height));
        Ok(winner.transfer.id)
    }
}

fn paid_amount(text: &str) -> Result<u64, String> {
    amount(text, "the recipient comes first, as in `rumormill pay 8f3ac21e 12.50`")
}

fn faucet_amount(text: &str) -> Result<u64, String> {
    amount(text, "give the recipient with --to, as in `rumormill faucet 50 --to 8f3ac21e`")
}

/// Reads an amount, with advice for a user who has put a recipient in its place.
fn amount(text: &str, advice: &str) -> Result<u64, String> {
    let is_recipient = text.parse::<TypedId>().is_ok()
        || text.starts_with(|first: char| first.is_alphabetic() || first == ':');
    coins(text).map_err(|error| if is_recipient { format!("{error}; {advice}") } else { error })
}

/// Creates a wallet, or shows the account of an existing one.
pub(super) fn create(arguments: &WalletArguments) -> Result<ExitCode, CliError> {
    if let Some(path) = arguments.file.create(arguments.plain)? {
        write_stderr(format_args!("created {}", path.display()));
    }
    write_stdout(&format!("{}\n", arguments.file.account()?));
    Ok(ExitCode::SUCCESS)
}

pub(super) fn pay(arguments: &PayArguments) -> Result<ExitCode, CliError> {
    let &PayArguments { amount, fee, yes, .. } = arguments;
    let peer_name = if let Receiver::Name(name) = &arguments.to { Some(name) } else { None };
    if let Some(name) = peer_name
        && !is_interactive()
    {
        return Err(CliError::Usage(format!(
            "{name:?} is not an account: write its hexadecimal digits. A peer's name works only on \
             a terminal, where you can confirm its account"
        )));
    }

    let keys = arguments.file.keys()?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let is_behind = warn_of_lag(&client).await?;
        let from = keys.account_id();
        let to = arguments.to.account(&client).await?;
        let is_expensive = warn_of_fee(&client, &from, amount, fee).await?;
        warn_of_duplicate(&client, &from, &to, amount).await?;

        // Any peer can claim a name, so not even `--yes` skips the confirmation of its account.
        let may_ask = peer_name.is_some() || (!yes && is_interactive());
        if may_ask {
            let AccountInfo { balance, next_nonce, .. } = client.chain_account(&to).await?;
            let remark = match peer_name {
                Some(name) => Some(format!(
                    "claims to be {name}, as any peer can: compare it with the id in its \
                     `rumormill status`"
                )),
                // An unused account may be a typo, which would send the coins to nobody.
                None if balance == 0 && next_nonce == 0 => Some(
                    "is new to this chain: it has no coins, and has never made a payment"
                        .to_owned(),
                ),
                None if is_behind || is_expensive => Some("is the receiver".to_owned()),
                None => None,
            };
            if let Some(remark) = remark {
                confirm(&format!("{to}\n{remark}. Pay {} coins to it?", format::coins(amount)))?;
            }
        }

        let paid = wallet::pay(&client, &keys, to, amount, fee).await?;
        arguments.wait.finish(client, &arguments.remote, paid.id(), &paid.transfer).await
    })
}

/// Runs `rumormill faucet`: pays from the account whose key is public on lab chains.
pub(super) fn faucet(arguments: &FaucetArguments) -> Result<ExitCode, CliError> {
    let to = Receiver::or_wallet(arguments.to.as_ref(), &arguments.file)?;
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        warn_of_lag(&client).await?;
        let keys = ChainSpec::lab_faucet();
        if client.chain_account(&keys.account_id()).await?.balance == 0 {
            return Err(CliError::Runtime(
                "the faucet has no coins on this chain: use `rumormill pay` from another account"
                    .to_owned(),
            ));
        }
        let paid =
            wallet::pay(&client, &keys, to.account(&client).await?, arguments.amount, SMALLEST)
                .await?;
        arguments.wait.finish(client, &arguments.remote, paid.id(), &paid.transfer).await
    })
}

/// The kind of transaction that replaces a pending payment: a fee bump or a cancellation.
#[derive(Clone, Copy)]
pub(super) enum Replacement {
    /// A fee bump: the same payment with a higher fee.
    Bump,
    /// A cancellation: a payment of zero coins back to the payer.
    Cancel,
}

/// Runs `rumormill bump` or `rumormill cancel`.
///
/// All versions of a payment share a nonce. The user may name any of them, but the one to outbid is
/// the *holder*: the version that currently has the nonce, in the mempool or in a block.
pub(super) fn replace(
    arguments: &ReplaceArguments,
    replacement: Replacement,
) -> Result<ExitCode, CliError> {
    with_client(arguments.remote.node.as_deref(), &arguments.remote.token, async |client| {
        let is_behind = warn_of_lag(&client).await?;
        let id = arguments.id.payment(&client).await?;
        let (named, holder) = versions(&client, &id).await?;

        let payer = parse_id(&named.transfer.from)?;
        let chain = ChainId(client.chain_account(&payer).await?.chain);
        let payment = parse_transfer(chain, &named.transfer)?;
        let current = parse_transfer(chain, &holder.transfer)?;
        let goal = match replacement {
            Replacement::Bump => payment,
            Replacement::Cancel => payment.cancellation(),
        };

        let submitted = match lowest_replacement_fee(&id, &named, &holder) {
            Ok(lowest) => {
                let transfer = Transfer { fee: arguments.fee.unwrap_or(lowest), ..goal };
                let is_expensive = transfer.fee > lowest
                    && warn_of_fee(&client, &goal.from, payment.amount, transfer.fee).await?;
                let pays_again = warn_of_paying_again(&id, &current, &goal);

                let has_warned = is_behind || is_expensive || pays_again;
                if has_warned && !arguments.yes && is_interactive() {
                    let fee = format::coins(transfer.fee);
                    confirm(&format!("Replace {}, with a fee of {fee} coins?", id.short()))?;
                }
                submit_replacement(&client, &arguments.file, &holder, transfer).await
            }
            Err(error) => Err(error),
        };

        let error = match submitted {
            Ok(new) => return arguments.wait.finish(client, &arguments.remote, new, &goal).await,
            Err(error) => error,
        };
        if arguments.wait.confirmations.is_none() || !is_nonce_used(&client, &id).await {
            return Err(error);
        }

        // A block has used the nonce, perhaps just now. The transaction in it may still do what
        // the user wants, so report on that one.
        write_stderr(format_args!("it is too late to replace {}", id.short()));
        let winner = arguments.wait.wait(client, &arguments.remote, id, &goal).await?;
        write_stdout(&format!("{winner}\n"));
        Ok(ExitCode::SUCCESS)
    })
}

/// Returns the lowest fee that outbids `holder`. Fails if it is too late for that, or if `holder`
/// isn't a version of the payment that the user has `named`.
fn lowest_replacement_fee(
    id: &TxId,
    named: &PaymentInfo,
    holder: &PaymentInfo,
) -> Result<u64, CliError> {
    let Some(lowest) = holder.replacement_fee else {
        return Err(CliError::Runtime(format!("it is too late: {}", holder.description)));
    };
    if are_separate_payments(&named.transfer, &holder.transfer) {
        return Err(CliError::Runtime(format!(
            "a different payment has taken the place of {}, and would be lost: {}. To replace that \
             one, name it",
            id.short(),
            holder.description
        )));
    }
    Ok(lowest)
}

/// Warns if replacing `current` with `goal` would withdraw a cancellation, and returns whether it
/// would.
fn warn_of_paying_again(id: &TxId, current: &Transfer, goal: &Transfer) -> bool {
    let pays_again = current.is_cancellation() && !goal.is_cancellation();
    if pays_again {
        write_stderr(format_args!(
            "warning: {} was cancelled. A bump withdraws the cancellation, and pays the {} coins",
            id.short(),
            format::coins(goal.amount)
        ));
    }
    pays_again
}

/// Returns whether a block is known to have used the nonce of the payment with this id.
async fn is_nonce_used(client: &Client, id: &TxId) -> bool {
    versions(client, id).await.is_ok_and(|(_, holder)| holder.replacement_fee.is_none())
}

/// Looks up the payment with this id. Returns it, along with the version that currently holds its
/// nonce, which may be the same.
async fn versions(client: &Client, id: &TxId) -> Result<(PaymentInfo, PaymentInfo), CliError> {
    let Some(named) = client.chain_payment(&id.to_string()).await? else {
        return Err(CliError::Runtime(format!(
            "the payment {} isn't pending on this node, or in any block that the node has. Check \
             the id, or use --node with the node that it was sent through",
            id.short()
        )));
    };
    let holder = wallet::nonce_holder(client, &named).await?.unwrap_or_else(|| named.clone());
    Ok((named, holder))
}

/// Replaces the pending payment `old` with `transfer`, unless the two are identical. Returns the id
/// of `transfer`.
async fn submit_replacement(
    client: &Client,
    file: &WalletFile,
    old: &PaymentInfo,
    transfer: Transfer,
) -> Result<TxId, CliError> {
    let old_id = parse_id::<TxId>(&old.transfer.id)?;
    let old = parse_transfer(transfer.chain, &old.transfer)?;
    if old == transfer {
        write_stderr(format_args!("the node already has this very payment"));
        return Ok(old_id);
    }
    let id = sign_as_payer(client, file, transfer).await?;
    let what = if old.is_cancellation() { "the cancellation " } else { "" };
    write_stderr(format_args!(
        "{} replaces {what}{}, with a fee of {} coins",
        id.short(),
        old_id.short(),
        format::coins(transfer.fee)
    ));
    Ok(id)
}

/// Submits a replacement with the key of its payer, which is the node, the faucet or the wallet.
async fn sign_as_payer(
    client: &Client,
    file: &WalletFile,
    transfer: Transfer,
) -> Result<TxId, CliError> {
    let from = transfer.from;
    if client.node_status().await?.id == from.to_string() {
        let id = client
            .node_pay(&transfer.to, transfer.amount, transfer.fee, Some(transfer.nonce))
            .await?;
        return Ok(TxId(id.0));
    }
    let keys = match ChainSpec::lab_faucet() {
        faucet if faucet.account_id() == from => faucet,
        _ if file.account()? == from => file.keys()?,
        _ => {
            return Err(CliError::Runtime(format!(
                "its payer {} is not the account of this wallet: use --wallet",
                from.short()
            )));
        }
    };
    wallet::replace(client, &keys, transfer).await
}
