//! Completes the short ids of blocks, accounts and payments, as the dashboard and the logs print
//! them.

use super::RpcError;
use super::block_search::TransactionBlocks;
use super::parameters::abbreviated;
use crate::rpc::limits::{ENTRIES, SHORT_ID_DIGITS};
use rumormill_node::chain::{AccountId, BlockId, Hash256, Ledger, TxId};
use rumormill_node::net::NodeClient;
use rumormill_node::proto::State;

type Id = [u8; 32];

const ID_DIGITS: usize = 2 * size_of::<Id>();
/// The maximum number of matching ids that an error suggests.
const LISTED: usize = 10;

/// Returns whether a text can be an id or the start of one.
pub(super) fn is_short_id(text: &str) -> bool {
    (SHORT_ID_DIGITS..=ID_DIGITS).contains(&text.len())
        && text.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// Collects the ids that begin with some digits, with or without their leading zeros.
struct Search {
    digits: Vec<u32>,
    found: Vec<Id>,
}

impl Search {
    fn new(text: &str) -> Self {
        Self {
            digits: text.chars().filter_map(|digit| digit.to_digit(16)).collect(),
            found: Vec::new(),
        }
    }

    fn offer(&mut self, id: Id) {
        let zeros = (0..ID_DIGITS).take_while(|position| digit(&id, *position) == 0).count();
        let is_match = self.is_at(&id, 0) || self.is_at(&id, zeros);
        if is_match && self.found.len() < ENTRIES && !self.found.contains(&id) {
            self.found.push(id);
        }
    }

    fn is_at(&self, id: &Id, start: usize) -> bool {
        start + self.digits.len() <= ID_DIGITS
            && self.digits.iter().zip(start..).all(|(wanted, at)| digit(id, at) == *wanted)
    }
}

fn digit(id: &Id, position: usize) -> u32 {
    let byte = u32::from(id[position / 2]);
    if position.is_multiple_of(2) { byte / 16 } else { byte % 16 }
}

pub(super) fn ambiguous(text: &str, ids: &str) -> RpcError {
    RpcError::Parameters(format!("{} is ambiguous. Give one of these: {ids}", abbreviated(text)))
}

/// Returns the single id that a search has found, if any, or an error if `text` is ambiguous.
pub(super) fn the_only(text: &str, found: &[Id]) -> Result<Option<Id>, RpcError> {
    if found.len() > 1 {
        return Err(ambiguous(text, &in_full(&found[..found.len().min(LISTED)]).join(", ")));
    }
    Ok(found.first().copied())
}

pub(super) fn in_full(ids: &[Id]) -> Vec<String> {
    let mut texts: Vec<String> = ids.iter().map(|id| Hash256(*id).to_string()).collect();
    texts.sort();
    texts
}

/// Resolves a full or short id to a block on any branch.
pub(super) async fn block(client: &NodeClient, text: &str) -> Result<Option<BlockId>, RpcError> {
    if let Ok(id) = text.parse() {
        return Ok(Some(id));
    }

    let mut search = Search::new(text);
    let short = text
        .trim_start_matches('0')
        .get(..SHORT_ID_DIGITS)
        .and_then(|short| u32::from_str_radix(short, 16).ok());
    let query = client.query(move |state: &State| {
        let ledger = state.ledger();
        let candidates = match short {
            Some(short) => ledger.with_short_id(short),
            // Without the leading zeros, too few digits remain to use the index, so scan all
            // blocks.
            None => all_blocks(ledger),
        };
        for id in candidates {
            search.offer(id.0);
        }
        search.found
    });
    Ok(the_only(text, &query.await?)?.map(BlockId))
}

fn all_blocks(ledger: &Ledger) -> Vec<BlockId> {
    let mut ids: Vec<BlockId> =
        (0..=ledger.tip().height).filter_map(|height| ledger.at_height(height)).collect();
    for tip in ledger.branch_tips() {
        let mut id = tip.id;
        while let Some(header) = ledger.header(&id)
            && ledger.at_height(header.height) != Some(id)
        {
            ids.push(id);
            id = header.parent;
        }
    }
    ids
}

/// Returns the accounts whose ids begin with `text`, among `known`, those on the chain, and those
/// that pending payments will create.
pub(super) async fn accounts(
    client: &NodeClient,
    known: &[AccountId],
    text: &str,
) -> Result<Vec<Id>, RpcError> {
    let query = client.query(|state: &State| {
        let mut others = vec![state.id().account()];
        for peer in state.ready_peers() {
            others.push(peer.account());
        }
        for (_, transaction) in state.mempool().entries() {
            others.push(transaction.transfer.to);
        }
        // Cloning the state is cheap, and lets the search run here without holding up the node.
        (state.ledger().state().clone(), others)
    });
    let (on_chain, others) = query.await?;

    let mut search = Search::new(text);
    for (account, _) in on_chain.iter() {
        search.offer(account.0);
    }
    for account in others.iter().chain(known) {
        search.offer(account.0);
    }
    Ok(search.found)
}

/// Returns the ids that begin with `text` among the mempool's transactions and the payments that
/// the node tracks.
pub(super) async fn recent_payments(client: &NodeClient, text: &str) -> Result<Vec<Id>, RpcError> {
    let mut search = Search::new(text);
    let query = client.query(move |state: &State| {
        for (id, _) in state.mempool().entries() {
            search.offer(id.0);
        }
        for (id, _) in state.payments() {
            search.offer(id.0);
        }
        search.found
    });
    Ok(query.await?)
}

/// Returns the ids that begin with `text` in the latest block that has any. This is much slower
/// than searching the mempool.
pub(super) async fn mined_payments(client: &NodeClient, text: &str) -> Result<Vec<Id>, RpcError> {
    let mut search = Search::new(text);
    let mut blocks = TransactionBlocks::below(client, u64::MAX).await?;
    while search.found.is_empty()
        && let Some(block) = blocks.next().await?
    {
        for transaction in &block.transactions {
            search.offer(transaction.id().0);
        }
    }
    Ok(search.found)
}

/// Resolves a full or short id to a payment's id.
pub(super) async fn payment(client: &NodeClient, text: &str) -> Result<Option<TxId>, RpcError> {
    if let Ok(id) = text.parse() {
        return Ok(Some(id));
    }
    check(text)?;

    let mut found = recent_payments(client, text).await?;
    if found.is_empty() {
        found = mined_payments(client, text).await?;
    }
    Ok(the_only(text, &found)?.map(TxId))
}

/// Checks that the `id` parameter is a full or short hexadecimal id.
pub(super) fn check(text: &str) -> Result<(), RpcError> {
    if is_short_id(text) {
        return Ok(());
    }
    Err(RpcError::Parameters(format!(
        "the parameter `id` is invalid: expected {SHORT_ID_DIGITS} to {ID_DIGITS} hexadecimal \
         digits"
    )))
}
