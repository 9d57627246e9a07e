//! `chain_payment`, `chain_payments` and `chain_find`: what became of payments, and ids in their
//! short form.

use super::Access::Read;
use super::block_search::find_in_blocks;
use super::chain::{AccountQuery, TransactionQuery, TransferInfo};
use super::{Call, Registry, RpcError, short_ids};
use crate::rpc::limits::ENTRIES;
use rumormill_node::chain::{AccountId, Payment, PaymentStatus, Transaction, TxId};
use rumormill_node::proto::State;
use rumormill_scenario::state::describe_payment;
use rumormill_scenario::state::model::Snapshot;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::collections::BTreeMap;

pub(super) fn add(methods: &mut Registry) {
    methods.add_in_process("chain_payment", Read, PAYMENT, payment);
    methods.add_in_process("chain_payments", Read, PAYMENTS, payments);
    methods.add_in_process(
        "chain_find",
        Read,
        "Finds the accounts and recent payments that match a short id.",
        find,
    );
}

const PAYMENT: &str = "Shows what became of a payment, even if it was replaced or reversed. \
                       Returns null for an unknown one.";
const PAYMENTS: &str = "Lists up to 1,000 of an account's payments that aren't in a block: \
                        pending, replaced and reversed ones.";

/// A payment, and what became of it.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct PaymentInfo {
    pub(crate) transfer: TransferInfo,
    /// `pending`, `queued`, `confirmed`, `returned`, `unaffordable`, `replaced`, `conflict`,
    /// `reversed`, `dropped` or `unknown`.
    pub state: String,
    /// The payment and its state in words.
    pub description: String,
    /// Whether the payment is still expected to be mined.
    pub waiting: bool,
    /// Unix time in milliseconds at which the payment got this state, if the node knows.
    pub since: Option<u64>,
    /// Height of the payment's block, or of the one that a reorg has dropped.
    pub height: Option<u64>,
    /// Number of blocks from the payment's block to the tip; 0 unless it is confirmed.
    pub confirmations: u64,
    /// The id of the payment with the same nonce that took this one's place.
    pub rival: Option<String>,
    /// The lowest fee that replaces the payment and all known conflicting ones, or `null` if a
    /// block has used its nonce.
    pub replacement_fee: Option<u64>,
    /// Whether the payment was submitted to this node, which keeps it until it is deep in the
    /// chain.
    pub kept: bool,
}

impl PaymentInfo {
    /// Describes a payment for an RPC result. `tip` is the height of the node's tip, and `snapshot`
    /// has the names of accounts.
    fn new(
        id: &TxId,
        payment: &Payment,
        replacement_fee: Option<u64>,
        tip: u64,
        snapshot: &Snapshot,
    ) -> Self {
        let Payment { transaction, status, since, is_kept, dropped_at } = payment;
        let height =
            if let PaymentStatus::Confirmed { height, .. } = status { Some(*height) } else { None };
        Self {
            transfer: transaction.into(),
            state: status.name().to_owned(),
            description: describe_payment(id, &transaction.transfer, status, &|account| {
                snapshot.account_name(account).into_owned()
            }),
            waiting: status.is_waiting(),
            since: Some(*since).filter(|since| *since > 0),
            height: height.or(*dropped_at),
            confirmations: height.map_or(0, |height| tip.saturating_sub(height) + 1),
            rival: status.rival().map(|rival| rival.id.to_string()),
            replacement_fee,
            kept: *is_kept,
        }
    }
}

/// Wraps a transaction that the node doesn't track as a `Payment` with the given status.
fn untracked(transaction: &Transaction, status: PaymentStatus, since: u64) -> Payment {
    Payment { transaction: *transaction, status, since, is_kept: false, dropped_at: None }
}

/// Returns the payments from and to an account that are in no block.
pub(super) fn of_account(state: &State, account: &AccountId) -> BTreeMap<TxId, Payment> {
    let concerns_account = |transaction: &Transaction| {
        transaction.transfer.from == *account || transaction.transfer.to == *account
    };

    let mut payments = BTreeMap::new();
    for (id, transaction) in state.mempool().entries() {
        if concerns_account(transaction) {
            payments.insert(id, untracked(transaction, PaymentStatus::Pending, 0));
        }
    }
    // A tracked payment has more detail, so it overwrites its entry from the mempool.
    for (id, payment) in state.payments() {
        let is_confirmed = matches!(payment.status, PaymentStatus::Confirmed { .. });
        if concerns_account(&payment.transaction) && !is_confirmed {
            payments.insert(id, *payment);
        }
    }
    payments
}

async fn payment(call: Call<TransactionQuery>) -> Result<Option<PaymentInfo>, RpcError> {
    let client = call.any_client()?;
    let Some(id) = short_ids::payment(&client, &call.parameters.id).await? else { return Ok(None) };

    let find = move |state: &State| {
        let payment = tracked_or_pending(state, id);
        let fee = payment.and_then(|payment| state.replacement_fee(&payment.transaction.transfer));
        (payment, fee, state.ledger().tip().height)
    };
    let (mut payment, replacement_fee, tip) = client.query(find).await?;

    if payment.is_none()
        && let Some((header, transaction)) = find_in_blocks(&client, tip, &id).await?
    {
        let status = PaymentStatus::Confirmed { block: header.id(), height: header.height };
        payment = Some(untracked(&transaction, status, header.time));
    }

    let Some(payment) = payment else { return Ok(None) };
    Ok(Some(PaymentInfo::new(&id, &payment, replacement_fee, tip, &call.server.run.snapshot())))
}

/// Finds a payment among those that the node tracks, or else in its mempool.
fn tracked_or_pending(state: &State, id: TxId) -> Option<Payment> {
    if let Some((_, payment)) = state.payments().find(|(known, _)| *known == id) {
        return Some(*payment);
    }
    let transaction = state.mempool().get(&id)?;
    Some(untracked(transaction, PaymentStatus::Pending, 0))
}

async fn payments(call: Call<AccountQuery>) -> Result<Vec<PaymentInfo>, RpcError> {
    let account = call.account(&call.parameters.account).await?;
    let list = move |state: &State| {
        let mut payments = Vec::new();
        for (id, payment) in of_account(state, &account) {
            let replacement_fee = state.replacement_fee(&payment.transaction.transfer);
            payments.push((id, payment, replacement_fee));
        }
        (payments, state.ledger().tip().height)
    };
    let (mut payments, tip) = call.any_client()?.query(list).await?;

    // Failed payments go first, so that many pending ones can't push them past the limit.
    payments.sort_by_key(|(_, payment, _)| {
        let newest_first = Reverse((payment.since, payment.transaction.transfer.nonce));
        (payment.status.is_waiting(), newest_first)
    });

    let snapshot = call.server.run.snapshot();
    Ok(payments
        .iter()
        .take(ENTRIES)
        .map(|(id, payment, fee)| PaymentInfo::new(id, payment, *fee, tip, &snapshot))
        .collect())
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ShortId {
    /// At least the first eight digits of an id.
    #[schemars(extend("examples" = ["5d41a7c3"]))]
    id: String,
}

/// The full ids that match a short id.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct Matches {
    /// Accounts on the chain, recipients of pending payments, and the accounts of the node and its
    /// peers.
    pub accounts: Vec<String>,
    /// Pending, kept and recently replaced payments. If nothing else matches, those in the main
    /// chain.
    pub payments: Vec<String>,
}

async fn find(call: Call<ShortId>) -> Result<Matches, RpcError> {
    let digits = &call.parameters.id;
    short_ids::check(digits)?;

    let client = call.any_client()?;
    let accounts = short_ids::accounts(&client, &call.known_accounts()?, digits).await?;
    let mut payments = short_ids::recent_payments(&client, digits).await?;
    if accounts.is_empty() && payments.is_empty() {
        payments = short_ids::mined_payments(&client, digits).await?;
    }
    Ok(Matches { accounts: short_ids::in_full(&accounts), payments: short_ids::in_full(&payments) })
}
