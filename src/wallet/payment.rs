//! Signs a payment, submits it to a node, and waits for its block.

use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::{CallError, Client, ClientError};
use crate::rpc::{AccountInfo, RpcError, TransactionInfo};
use rumormill_node::chain::{AccountId, ChainId, KeyPair, Transfer, TxId};
use rumormill_scenario::values::format;
use serde_json::json;
use std::process::ExitCode;
use std::time::Duration;

/// The smallest amount, in hundredths of a coin.
pub const SMALLEST: u64 = 1;
/// How often a payment is signed before it is given up. Each attempt that fails lets another command of the account succeed.
const ATTEMPTS: u32 = 1_000;
/// The pause before the next attempt, in which the other command's transfer reaches the mempool.
const RETRY: Duration = Duration::from_millis(20);
/// The most confirmations that one can wait for. A node finds a transaction in its last 1,000 blocks, and several can come between two
/// polls.
pub const MAX_CONFIRMATIONS: u64 = 500;
/// How often `pay --wait` asks for the transaction.
const POLL: Duration = Duration::from_millis(500);
/// Consecutive polls without the transaction before it counts as dropped. One can miss it while it moves from the mempool to a block.
const MISSES: u32 = 3;

pub async fn account(client: &Client, id: &AccountId) -> Result<AccountInfo, CliError> {
    Ok(client.call("chain_account", json!({ "account": id })).await?)
}

/// Pays, and prints the id of the transfer. Then waits until it has this number of `confirmations`.
pub async fn transfer(
    client: &Client,
    keys: &KeyPair,
    to: AccountId,
    amount: u64,
    fee: u64,
    confirmations: Option<u64>,
) -> Result<ExitCode, CliError> {
    if amount == 0 {
        return Err(CliError::Usage(format!("AMOUNT is 0: the smallest one is {}", format::coins(SMALLEST))));
    }
    let id = submit(client, keys, to, amount, fee).await?;
    write_stdout(&format!("{id}\n"));
    if let Some(confirmations) = confirmations {
        write_stderr(format_args!("waiting for a block with the transfer"));
        let height = wait_for_block(client, &id, confirmations).await?;
        write_stderr(format_args!("paid {} coins in block {height}", format::coins(amount)));
    }
    Ok(ExitCode::SUCCESS)
}

/// Signs with the next nonce and submits. If another command takes that nonce first, signs again with the one after it.
async fn submit(client: &Client, keys: &KeyPair, to: AccountId, amount: u64, fee: u64) -> Result<TxId, CliError> {
    let from = keys.account_id();
    let mut node_checks_nonce = true;
    for _ in 0..ATTEMPTS {
        let AccountInfo { balance, next_nonce: nonce, chain, .. } = account(client, &from).await?;
        if balance < amount.saturating_add(fee) {
            let (payer, [balance, amount, fee]) = (from.short(), [balance, amount, fee].map(format::coins));
            let error = format!(
                "the payer {payer} has {balance} coins, which is less than {amount} and the fee of {fee}; on a lab chain, get some with `rumormill faucet`"
            );
            return Err(CliError::Runtime(error));
        }
        let transaction = Transfer { chain: ChainId(chain), from, to, amount, fee, nonce }.sign(keys);
        let mut parameters =
            json!({ "from": from, "to": to, "amount": amount, "fee": fee, "nonce": nonce, "signature": transaction.signature });
        if node_checks_nonce {
            parameters["only_next_nonce"] = true.into();
        }
        match client.execute("mempool_submit", parameters).await {
            Ok(()) => return Ok(transaction.id()),
            Err(CallError::Rejected { code: Some(RpcError::NOT_NEXT_NONCE), .. }) => tokio::time::sleep(RETRY).await,
            // A node of version 0.1.0 does not know the parameter.
            Err(CallError::Rejected { code: Some(RpcError::INVALID_PARAMETERS), .. }) if node_checks_nonce => {
                node_checks_nonce = false
            }
            Err(error) => return Err(ClientError::from(error).into()),
        }
    }
    Err(CliError::Runtime(
        "nothing was paid, because other payments of this account kept taking its next nonce. Try again".to_owned(),
    ))
}

/// Returns the height of the block with a transaction, once it has this number of confirmations. Its own block is the first.
async fn wait_for_block(client: &Client, id: &TxId, wanted: u64) -> Result<u64, CliError> {
    let (mut misses, mut shown) = (0, 0);
    while misses < MISSES {
        match client.call::<Option<TransactionInfo>>("chain_transaction", json!({ "id": id })).await? {
            Some(TransactionInfo { height: Some(height), confirmations, .. }) if confirmations >= wanted => return Ok(height),
            Some(TransactionInfo { confirmations, .. }) => {
                misses = 0;
                if std::mem::replace(&mut shown, confirmations) != confirmations {
                    write_stderr(format_args!("{confirmations} of {wanted} confirmations"));
                }
            }
            None => misses += 1,
        }
        tokio::time::sleep(POLL).await;
    }
    let error = "the node dropped the transfer: another one of the account replaced it, or the mempool is full. Try again";
    Err(CliError::Runtime(error.to_owned()))
}
