//! Signs a payment, submits it to a node, and waits for its block.

use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::Client;
use crate::rpc::{AccountInfo, TransactionInfo};
use rumormill_node::chain::{AccountId, ChainId, KeyPair, Transfer};
use rumormill_scenario::values::format;
use serde_json::json;
use std::process::ExitCode;
use std::time::Duration;

/// The smallest amount, in hundredths of a coin.
pub const SMALLEST: u64 = 1;
/// How often `pay --wait` asks for the transaction.
const POLL: Duration = Duration::from_millis(500);
/// Consecutive polls without the transaction before it counts as dropped. One can miss it while it moves from the mempool to a block.
const MISSES: u32 = 3;

pub async fn account(client: &Client, id: &AccountId) -> Result<AccountInfo, CliError> {
    Ok(client.call("chain_account", json!({ "account": id })).await?)
}

pub async fn transfer(
    client: &Client,
    keys: &KeyPair,
    to: AccountId,
    amount: u64,
    fee: u64,
    wait: bool,
) -> Result<ExitCode, CliError> {
    let from = keys.account_id();
    if amount == 0 {
        return Err(CliError::Usage(format!("AMOUNT is 0: the smallest one is {}", format::coins(SMALLEST))));
    }
    let AccountInfo { balance, next_nonce, chain, .. } = account(client, &from).await?;
    if balance < amount.saturating_add(fee) {
        let (payer, [balance, amount, fee]) = (from.short(), [balance, amount, fee].map(format::coins));
        let error = format!(
            "the payer {payer} has {balance} coins, which is less than {amount} and the fee of {fee}; on a lab chain, get some with `rumormill faucet`"
        );
        return Err(CliError::Runtime(error));
    }
    let transfer = Transfer { chain: ChainId(chain), from, to, amount, fee, nonce: next_nonce };
    let signature = transfer.sign(keys).signature;
    let parameters = json!({
        "from": from, "to": to, "amount": amount, "fee": fee, "nonce": next_nonce, "signature": signature,
    });
    let id: String = client.call("mempool_submit", parameters).await?;
    write_stdout(&format!("{id}\n"));
    if wait {
        write_stderr(format_args!("waiting for a block with the transfer"));
        let height = wait_for_block(client, &id).await?;
        write_stderr(format_args!("paid {} coins in block {height}", format::coins(amount)));
    }
    Ok(ExitCode::SUCCESS)
}

/// Returns the height of the block with a transaction.
async fn wait_for_block(client: &Client, id: &str) -> Result<u64, CliError> {
    let mut misses = 0;
    while misses < MISSES {
        match client.call::<Option<TransactionInfo>>("chain_transaction", json!({ "id": id })).await? {
            Some(TransactionInfo { height: Some(height), .. }) => return Ok(height),
            Some(_) => misses = 0,
            None => misses += 1,
        }
        tokio::time::sleep(POLL).await;
    }
    let error = "the node dropped the transfer: another one of the account replaced it, or the mempool is full. Try again";
    Err(CliError::Runtime(error.to_owned()))
}
