//! Signs payments and their replacements, and submits them to a node.

use crate::error::CliError;
use crate::rpc::client::{CallError, Client};
use crate::rpc::{AccountInfo, RpcError};
use rumormill_node::chain::{AccountId, ChainId, ChainSpec, KeyPair, Transaction, Transfer, TxId};
use rumormill_scenario::values::format;
use std::time::Duration;

/// The smallest amount that can be paid, in hundredths of a coin.
pub(crate) const SMALLEST: u64 = 1;
/// The most attempts to sign a payment with the account's next nonce. Each attempt that fails means
/// that another command of the account has succeeded.
const MAX_ATTEMPTS: u32 = 1_000;
/// The delay before a payment is signed again, during which the other command's transfer reaches
/// the mempool.
const RETRY_DELAY: Duration = Duration::from_millis(20);

/// Signs a payment with the account's next nonce, and submits it to the node. If another command
/// takes that nonce first, signs again with the one after it.
pub(crate) async fn pay(
    client: &Client,
    keys: &KeyPair,
    to: AccountId,
    amount: u64,
    fee: u64,
) -> Result<Transaction, CliError> {
    if amount == 0 {
        return Err(CliError::Usage(format!(
            "AMOUNT is 0: the smallest one is {}",
            format::coins(SMALLEST)
        )));
    }
    let from = keys.account_id();
    for _ in 0..MAX_ATTEMPTS {
        let payer = client.chain_account(&from).await?;
        check_balance(&from, &payer, amount, fee)?;
        let transaction = Transfer {
            chain: ChainId(payer.chain),
            from,
            to,
            amount,
            fee,
            nonce: payer.next_nonce,
        }
        .sign(keys);
        match client.mempool_submit_next(&transaction).await {
            Ok(()) => return Ok(transaction),
            Err(CallError::Rejected { code: Some(RpcError::NOT_NEXT_NONCE), .. }) => {
                tokio::time::sleep(RETRY_DELAY).await
            }
            Err(CallError::Rejected { .. }) if came_from_peer(client, &transaction).await => {
                return Err(CliError::Runtime(format!(
                    "the node already has this very payment, {}, which was made through another \
                     node. Nothing more was paid: repeat the command to pay a second time",
                    transaction.id()
                )));
            }
            Err(error) => return Err(submission_error(&transaction, error)),
        }
    }
    Err(CliError::Runtime(
        "nothing was paid, because other payments of this account kept taking its next nonce. Try \
         again"
            .to_owned(),
    ))
}

/// Signs and submits a transfer that replaces the pending one with the same nonce.
pub(crate) async fn replace(
    client: &Client,
    keys: &KeyPair,
    transfer: Transfer,
) -> Result<TxId, CliError> {
    let transaction = transfer.sign(keys);
    client
        .mempool_submit(&transaction)
        .await
        .map_err(|error| submission_error(&transaction, error))?;
    Ok(transaction.id())
}

/// Returns whether the node already got this very transaction from a peer. Equal payments with the
/// same nonce have the same id, so one that was made through another node can arrive first.
async fn came_from_peer(client: &Client, transaction: &Transaction) -> bool {
    let known = client.chain_payment(&transaction.id().to_string()).await;
    known.is_ok_and(|known| {
        known.is_some_and(|known| !known.kept && (known.waiting || known.confirmations > 0))
    })
}

fn check_balance(
    from: &AccountId,
    payer: &AccountInfo,
    amount: u64,
    fee: u64,
) -> Result<(), CliError> {
    if payer.balance.saturating_sub(payer.pending_out) >= amount.saturating_add(fee) {
        return Ok(());
    }
    let [balance, pending, amount, fee] =
        [payer.balance, payer.pending_out, amount, fee].map(format::coins);
    let pending = if payer.pending_out > 0 {
        format!("of which pending payments take {pending}, and the rest")
    } else {
        "which".to_owned()
    };
    let is_faucet = *from == ChainSpec::lab_faucet().account_id();
    let advice = if is_faucet {
        "that's the faucet, so ask for less"
    } else {
        "get some with `rumormill faucet`"
    };
    Err(CliError::Runtime(format!(
        "the payer {} has {balance} coins, {pending} is less than {amount} and the fee of {fee}; \
         {advice}",
        from.short()
    )))
}

/// Converts the error of a failed submission for the user. Without an answer, the node may have
/// stored the payment, so the message warns not to pay again before looking.
fn submission_error(transaction: &Transaction, error: CallError) -> CliError {
    match error {
        CallError::Lost
        | CallError::Timeout
        | CallError::Rejected { code: Some(RpcError::NODE_DOWN), .. } => {
            CliError::Runtime(format!(
                "{error}. It may have accepted the payment {}: look for it with `rumormill \
                 history --all` before you pay again",
                transaction.id()
            ))
        }
        error => error.into(),
    }
}
