//! `chain_`: blocks, accounts and transactions.

use super::Access::Read;
use super::block_search::{Blocks, find_in_blocks};
use super::short_ids::{self, is_short_id};
use super::{Call, NoParameters, Registry, RpcError, payments};
use crate::rpc::examples;
use crate::rpc::limits::ENTRIES;
use rumormill_node::chain::{
    AccountId, Block, BlockId, ChainSpec, Header, Ledger, Payment, Tip, Transaction, Transfer,
};
use rumormill_node::proto::State;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

pub(super) fn add(methods: &mut Registry) {
    methods.add_in_process("chain_tip", Read, "Returns the latest block's header.", tip);
    methods.add_in_process(
        "chain_block",
        Read,
        "Returns a block with its transactions, or null if the node doesn't have it.",
        block,
    );
    methods.add_in_process(
        "chain_headers",
        Read,
        "Returns a range of headers from the main chain.",
        headers,
    );
    methods.add_in_process(
        "chain_account",
        Read,
        "Returns an account's balance and next nonce.",
        account,
    );
    methods.add_in_process("chain_transaction", Read, TRANSACTION, transaction);
    methods.add_in_process("chain_history", Read, HISTORY, history);
    methods.add_in_process(
        "chain_forks",
        Read,
        "Lists the tips of all known branches, heaviest first.",
        forks,
    );
}

const TRANSACTION: &str = "Finds a transaction in the mempool or the main chain, or returns null.";
const HISTORY: &str = "Lists an account's transactions and rewards, newest first. Each call reads \
                       up to 1,000 blocks.";

/// A block's header.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct HeaderInfo {
    /// The block's id, as 64 hexadecimal digits.
    pub id: String,
    pub height: u64,
    pub parent: String,
    /// Unix time in milliseconds.
    pub time: u64,
    /// The account of the miner.
    pub miner: String,
    /// Expected number of hashes to mine the block.
    pub difficulty: u64,
    /// The block's stream, counted from 0. Most chains have only one.
    pub stream: u8,
}

impl HeaderInfo {
    fn new(id: BlockId, header: &Header) -> Self {
        Self {
            id: id.to_string(),
            height: header.height,
            parent: header.parent.to_string(),
            time: header.time,
            miner: header.miner.to_string(),
            difficulty: header.difficulty,
            stream: header.stream,
        }
    }
}

async fn tip(call: Call<NoParameters>) -> Result<HeaderInfo, RpcError> {
    let find = |state: &State| {
        let id = state.ledger().tip().id;
        state.ledger().header(&id).map(|header| HeaderInfo::new(id, header))
    };
    call.any_client()?
        .query(find)
        .await?
        .ok_or_else(|| RpcError::Rejected("the node has no tip".to_owned()))
}

/// A block.
#[derive(Clone, Serialize, JsonSchema)]
struct BlockInfo {
    header: HeaderInfo,
    /// The block's size in bytes.
    size: usize,
    on_main_chain: bool,
    transactions: Vec<TransferInfo>,
}

/// A transaction. Amounts are in hundredths of a coin.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct TransferInfo {
    /// The transaction's id, as 64 hexadecimal digits.
    pub id: String,
    /// The sender's account.
    pub from: String,
    /// The recipient's account.
    pub to: String,
    pub amount: u64,
    pub fee: u64,
    /// Number of earlier transactions from the same account.
    pub nonce: u64,
}

impl From<&Transaction> for TransferInfo {
    fn from(transaction: &Transaction) -> Self {
        let Transfer { from, to, amount, fee, nonce, .. } = transaction.transfer;
        Self {
            id: transaction.id().to_string(),
            from: from.to_string(),
            to: to.to_string(),
            amount,
            fee,
            nonce,
        }
    }
}

#[derive(JsonSchema)]
#[schemars(untagged, inline)]
enum HeightOrId {
    Height(u64),
    Id(String),
}

impl<'de> Deserialize<'de> for HeightOrId {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let value = serde_json::Value::deserialize(deserializer)?;
        let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);

        // Accept a height with commas, as the dashboard shows it. Digits with leading zeros are the
        // start of an id instead.
        let digits = text.replace(',', "");
        match digits.parse::<u64>() {
            Ok(height) if height.to_string() == digits => Ok(Self::Height(height)),
            _ if is_short_id(&text) => Ok(Self::Id(text)),
            _ => Err(serde::de::Error::custom(
                "it names no block (for the latest one, call chain_tip)",
            )),
        }
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct BlockQuery {
    /// A height on the main chain, or any block's id.
    #[schemars(extend("examples" = [1]))]
    block: HeightOrId,
}

async fn block(call: Call<BlockQuery>) -> Result<Option<BlockInfo>, RpcError> {
    let client = call.any_client()?;
    let id = match call.parameters.block {
        HeightOrId::Id(text) => short_ids::block(&client, &text).await?,
        HeightOrId::Height(height) => {
            match client.query(move |state| state.ledger().at_height(height)).await? {
                // No block has this height, so try it as a short id. One in 40 has only decimal
                // digits.
                None if is_short_id(&height.to_string()) => {
                    short_ids::block(&client, &height.to_string()).await?
                }
                id => id,
            }
        }
    };
    let Some(id) = id else { return Ok(None) };
    let Some(block) = client.block(id).await? else { return Ok(None) };
    let height = block.header.height;
    let on_main_chain =
        client.query(move |state| state.ledger().at_height(height) == Some(id)).await?;
    let transactions = block.transactions.iter().map(TransferInfo::from).collect();
    Ok(Some(BlockInfo {
        header: HeaderInfo::new(id, &block.header),
        size: block.size(),
        on_main_chain,
        transactions,
    }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HeaderRange {
    /// The first header's height.
    #[schemars(extend("examples" = [1]))]
    from: u64,
    /// Number of headers. Defaults to the maximum of 1,000.
    #[schemars(extend("examples" = [10]))]
    count: Option<usize>,
}

async fn headers(call: Call<HeaderRange>) -> Result<Vec<HeaderInfo>, RpcError> {
    let client = call.any_client()?;
    let HeaderRange { from, count } = call.parameters;
    let count = count.unwrap_or(ENTRIES).min(ENTRIES) as u64;
    let find = move |state: &State| {
        let ledger = state.ledger();
        let ids = (from..from.saturating_add(count)).map_while(|height| ledger.at_height(height));
        ids.filter_map(|id| ledger.header(&id).map(|header| HeaderInfo::new(id, header))).collect()
    };
    Ok(client.query(find).await?)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct AccountQuery {
    /// The account, or the node that owns it.
    #[schemars(extend("examples" = [examples::ID]))]
    pub(super) account: String,
}

/// An account.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct AccountInfo {
    /// The balance, in hundredths of a coin.
    pub balance: u64,
    /// Transactions from the account on the main chain.
    pub transfers: u64,
    /// The nonce of the next transaction, which also counts those in the mempool.
    pub next_nonce: u64,
    /// The number of the chain, which transactions contain.
    pub chain: u32,
    /// What pending payments will add to the balance.
    pub pending_in: u64,
    /// What pending payments will take from the balance, with their fees.
    pub pending_out: u64,
}

async fn account(call: Call<AccountQuery>) -> Result<AccountInfo, RpcError> {
    let id = call.account(&call.parameters.account).await?;
    Ok(call.any_client()?.query(move |state| account_info(state, id)).await?)
}

fn account_info(state: &State, id: AccountId) -> AccountInfo {
    let account = state.ledger().state().get(&id).unwrap_or_default();
    let next_nonce = state.next_nonce(&id);
    let chain = state.ledger().spec().chain.0;

    let mut pending_in = 0_u64;
    let mut pending_out = 0_u64;
    for Payment { transaction, status, .. } in payments::of_account(state, &id).values() {
        let transfer = &transaction.transfer;
        if status.is_waiting() && transfer.to == id {
            pending_in = pending_in.saturating_add(transfer.amount);
        }
        if status.is_waiting() && transfer.from == id {
            pending_out = pending_out.saturating_add(transfer.cost().unwrap_or(u64::MAX));
        }
    }

    AccountInfo {
        balance: account.balance,
        transfers: account.nonce,
        next_nonce,
        chain,
        pending_in,
        pending_out,
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct TransactionQuery {
    /// The transaction's id.
    #[schemars(extend("examples" = [examples::ID]))]
    pub(super) id: String,
}

/// Where a transaction is.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct TransactionInfo {
    pub transfer: TransferInfo,
    /// The height of the transaction's block, or `null` while it's in the mempool.
    pub height: Option<u64>,
    /// Number of blocks from the transaction's block to the tip.
    pub confirmations: u64,
}

async fn transaction(call: Call<TransactionQuery>) -> Result<Option<TransactionInfo>, RpcError> {
    let client = call.any_client()?;
    let Some(id) = short_ids::payment(&client, &call.parameters.id).await? else { return Ok(None) };
    if let Some(pending) = client.query(move |state| state.mempool().get(&id).copied()).await? {
        return Ok(Some(TransactionInfo {
            transfer: (&pending).into(),
            height: None,
            confirmations: 0,
        }));
    }
    let tip = client.tip().await?.height;
    Ok(find_in_blocks(&client, tip, &id).await?.map(|(header, found)| TransactionInfo {
        transfer: (&found).into(),
        height: Some(header.height),
        confirmations: tip + 1 - header.height,
    }))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct HistoryQuery {
    /// The account, or the node that owns it.
    #[schemars(extend("examples" = [examples::ID]))]
    account: String,
    /// Read only blocks below this height. Pass the previous result's `next` to get older entries.
    before: Option<u64>,
}

/// One page of an account's history.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct History {
    /// The entries of this page, newest first.
    pub entries: Vec<HistoryEntry>,
    /// The `before` for the next call, or `null` at the end.
    pub next: Option<u64>,
    /// The node has all blocks from this height on. Above 1, entries of older blocks may be
    /// missing.
    pub first_block: u64,
}

/// A change to an account's balance. Amounts are in hundredths of a coin.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub(crate) struct HistoryEntry {
    pub height: u64,
    /// Unix time of the block in milliseconds.
    pub time: u64,
    /// `sent`, `received` or `mined`.
    pub kind: String,
    /// The amount without the fee. For a mined block, it's the reward plus the fees.
    pub amount: u64,
    /// What the account paid to the miner.
    pub fee: u64,
    /// The sender or the recipient; empty for a mined block.
    pub other_account: String,
    /// The id of the transaction, or of the mined block.
    pub id: String,
}

async fn history(call: Call<HistoryQuery>) -> Result<History, RpcError> {
    let client = call.any_client()?;
    let account = call.account(&call.parameters.account).await?;
    let below = call.parameters.before.unwrap_or(u64::MAX);
    let (first_block_at_start, spec) = client
        .query(|state| (state.ledger().first_block(), Arc::clone(state.ledger().spec())))
        .await?;

    let mut blocks = Blocks::concerning(&client, account, below).await?;
    let mut entries = Vec::new();
    while entries.len() < ENTRIES
        && let Some(block) = blocks.next().await?
    {
        entries.extend(changes(&block, &account, &spec));
    }

    // The node's first block can change meanwhile: downloading old blocks lowers it, and pruning
    // raises it. Report the height from which no block was missing at any time.
    let first_block_at_end = client.query(|state| state.ledger().first_block()).await?;
    let first_block = first_block_at_start.max(first_block_at_end).max(blocks.highest_missing + 1);
    Ok(History { entries, next: blocks.rest(), first_block })
}

/// Returns the history entries that a block adds to an account: its reward, and payments sent and
/// received.
fn changes(block: &Block, account: &AccountId, spec: &ChainSpec) -> Vec<HistoryEntry> {
    let height = block.header.height;
    let time = block.header.time;
    let entry = |kind: &str, amount, fee, other_account: String, id: String| HistoryEntry {
        height,
        time,
        kind: kind.to_owned(),
        amount,
        fee,
        other_account,
        id,
    };
    let mut entries = Vec::new();
    if block.header.miner == *account && height > 0 {
        let reward = spec.stream(block.header.stream).map_or(0, |stream| stream.reward);
        let total = block
            .transactions
            .iter()
            .fold(reward, |sum, transaction| sum.saturating_add(transaction.transfer.fee));
        entries.push(entry("mined", total, 0, String::new(), block.id().to_string()));
    }
    for transaction in block.transactions.iter().rev() {
        let Transfer { from, to, amount, fee, .. } = transaction.transfer;
        if from == *account {
            entries.push(entry("sent", amount, fee, to.to_string(), transaction.id().to_string()));
        }
        if to == *account {
            entries.push(entry(
                "received",
                amount,
                0,
                from.to_string(),
                transaction.id().to_string(),
            ));
        }
    }
    entries
}

/// The tip of a branch.
#[derive(Clone, Serialize, JsonSchema)]
struct ForkInfo {
    /// The id of the branch's tip, as 64 hexadecimal digits.
    id: String,
    height: u64,
    /// Blocks that are not on the main chain; 0 for the main chain itself.
    length: u64,
    /// Total work, as a decimal number.
    work: String,
    /// `main`, `valid`, `invalid` or `headers`, which means that blocks are missing.
    state: &'static str,
}

async fn forks(call: Call<NoParameters>) -> Result<Vec<ForkInfo>, RpcError> {
    let list_forks = |state: &State| {
        let ledger = state.ledger();
        ledger.branch_tips().into_iter().take(ENTRIES).map(|tip| fork_info(ledger, tip)).collect()
    };
    Ok(call.any_client()?.query(list_forks).await?)
}

fn fork_info(ledger: &Ledger, tip: Tip) -> ForkInfo {
    // Walk back to where the branch leaves the main chain.
    let mut id = tip.id;
    let mut height = tip.height;
    while ledger.at_height(height) != Some(id)
        && let Some(header) = ledger.header(&id)
    {
        id = header.parent;
        height = height.saturating_sub(1);
    }

    let length = tip.height - height;
    let state = match length {
        0 => "main",
        _ if ledger.is_invalid(&tip.id) => "invalid",
        _ if ledger.is_valid(&tip.id) => "valid",
        _ => "headers",
    };
    ForkInfo {
        id: tip.id.to_string(),
        height: tip.height,
        length,
        work: tip.work.to_string(),
        state,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::chain::Stream;

    #[test]
    fn mined_block_has_the_reward_of_its_stream() {
        let mut spec = ChainSpec::lab();
        spec.more_streams = vec![Stream { reward: 7, ..spec.first_stream() }];
        let (mut block, _) = spec.genesis();
        (block.header.height, block.header.miner) = (1, AccountId([3; 32]));
        let amount = |block: &Block| changes(block, &block.header.miner, &spec)[0].amount;
        assert_eq!(amount(&block), spec.reward);
        block.header.stream = 1;
        assert_eq!(amount(&block), 7);
    }
}
