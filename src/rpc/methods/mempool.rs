//! `mempool_`: pending transactions, and the submission of new ones.

use super::Access::{Read, Write};
use super::chain::TransferInfo;
use super::{Call, NoParameters, Registry, RpcError, nonces};
use crate::rpc::examples;
use crate::rpc::limits::ENTRIES;
use rumormill_node::chain::{AccountId, Signature, Transaction, Transfer};
use rumormill_node::net::RequestError;
use rumormill_node::proto::State;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

pub(super) fn add(methods: &mut Registry) {
    methods.add_in_process("mempool_status", Read, "Returns the size of the mempool.", mempool);
    methods.add_in_process(
        "mempool_transactions",
        Read,
        "Lists up to 1,000 pending transactions, highest fee first.",
        pending,
    );
    methods.add_in_process(
        "mempool_submit",
        Write,
        "Submits a transaction that you've signed, and returns its id once the node has stored it.",
        submit,
    );
}

/// The mempool.
#[derive(Clone, Serialize, JsonSchema)]
struct MempoolStatus {
    transactions: usize,
    bytes: usize,
}

async fn mempool(call: Call<NoParameters>) -> Result<MempoolStatus, RpcError> {
    let size = |state: &State| (state.mempool().len(), state.mempool().bytes());
    let (transactions, bytes) = call.any_client()?.query(size).await?;
    Ok(MempoolStatus { transactions, bytes })
}

async fn pending(call: Call<NoParameters>) -> Result<Vec<TransferInfo>, RpcError> {
    let mut transactions = call.any_client()?.mempool().await?;
    transactions.sort_by_key(|transaction| std::cmp::Reverse(transaction.transfer.fee));
    Ok(transactions.iter().take(ENTRIES).map(TransferInfo::from).collect())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SignedTransfer {
    /// The sender's account, in full.
    #[schemars(with = "String", extend("examples" = [examples::ID]))]
    from: AccountId,
    /// The recipient's account, in full.
    #[schemars(with = "String", extend("examples" = [examples::OTHER_ID]))]
    to: AccountId,
    /// The amount, in hundredths of a coin.
    #[schemars(extend("examples" = [250]))]
    amount: u64,
    /// The miner's fee, in hundredths of a coin.
    #[schemars(extend("examples" = [1]))]
    fee: u64,
    /// The sender's `next_nonce`, from `chain_account`.
    #[schemars(extend("examples" = [0]))]
    nonce: u64,
    /// The Ed25519 signature, in hexadecimal, of `rumormill/transfer/1`, the chain's number (u32),
    /// `from`, `to`, `amount`, `fee` and `nonce` (u64 each). Numbers are little-endian.
    #[schemars(with = "String", extend("examples" = [examples::signature()]))]
    signature: Signature,
    /// Refuse any other nonce, so the transaction can't replace a pending one. To skip this
    /// parameter in a JSON array, pass `false` rather than `null`.
    #[serde(default)]
    only_next_nonce: bool,
}

async fn submit(call: Call<SignedTransfer>) -> Result<String, RpcError> {
    let client = call.any_client()?;
    let SignedTransfer { from, to, amount, fee, nonce, signature, only_next_nonce } =
        call.parameters;

    call.turn.await_runner().await;
    let chain = client.query(|state| state.ledger().spec().chain).await?;
    let transfer = Transfer { chain, from, to, amount, fee, nonce };
    let _reservation =
        if only_next_nonce { Some(nonces::reserve(&client, &transfer).await?) } else { None };

    let result = call.turn.hand_over(client.submit(Transaction { transfer, signature })).await;
    if matches!(result, Ok(_) | Err(RequestError::Unstored(_))) {
        call.omit("the payments of wallets");
    }
    Ok(result?.to_string())
}
