//! Keeps transfers that are submitted at the same time from taking the same nonce.
//!
//! The node checks a signature on another thread, so a transfer is not in the mempool as soon as it
//! is submitted. Until then, its nonce is reserved here.

use super::RpcError;
use rumormill_node::chain::{AccountId, ChainId, Transfer};
use rumormill_node::net::NodeClient;
use rumormill_node::util::lock;
use std::collections::BTreeSet;
use std::sync::Mutex;

type Key = (ChainId, AccountId, u64);

/// The nonces of transactions that are being submitted, at most one for each running request. All
/// nodes of the process share the set, because they may relay to each other.
static RESERVED: Mutex<BTreeSet<Key>> = Mutex::new(BTreeSet::new());

/// A guard that keeps a nonce reserved until it is dropped.
pub(super) struct Reservation(Key);

/// Reserves the nonce of a transaction, if it is the next one of its sender.
pub(super) async fn reserve(
    node: &NodeClient,
    &Transfer { chain, from, nonce, .. }: &Transfer,
) -> Result<Reservation, RpcError> {
    let key = (chain, from, nonce);
    if !lock(&RESERVED).insert(key) {
        return Err(RpcError::NotNextNonce(nonce));
    }
    let reservation = Reservation(key);
    let next = node.query(move |state| state.next_nonce(&from)).await?;
    if next == nonce { Ok(reservation) } else { Err(RpcError::NotNextNonce(nonce)) }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        lock(&RESERVED).remove(&self.0);
    }
}
