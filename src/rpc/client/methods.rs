//! The server's methods that commands use, with typed parameters and results.

use super::{CallError, Client, ClientError, Subscription};
use crate::rpc::{NodeStatus, NodeSummary, Overview, PeerInfo, Readiness, SyncStatus};
use rumormill_node::capture::Entry;
use rumormill_node::chain::{AccountId, Hash256};
use serde_json::{Value, json};
use std::time::Duration;
#[cfg(feature = "wallet")]
use {
    crate::rpc::{AccountInfo, History, Matches, PaymentInfo, TransferInfo},
    rumormill_node::chain::{Transaction, Transfer},
};

/// RPC methods that query a node's state.
impl Client {
    pub(crate) async fn node_list(&self) -> Result<Vec<NodeSummary>, CallError> {
        self.call("node_list", json!({})).await
    }

    /// Returns whether each of the server's nodes has caught up, or only the client's own node if
    /// it is for one member of a cluster.
    pub(crate) async fn node_readiness(&self) -> Result<Vec<Readiness>, CallError> {
        let mut nodes: Vec<Readiness> = self.call("node_readiness", json!({})).await?;
        if let Some(member) = &self.member {
            nodes.retain(|node| node.name == *member);
        }
        Ok(nodes)
    }

    pub(crate) async fn node_status(&self) -> Result<NodeStatus, CallError> {
        self.call("node_status", json!({})).await
    }

    /// Calls `node_status`. Returns the parsed status, and the JSON as it was sent, with exactly
    /// the fields of the node's version.
    pub(crate) async fn node_status_with_json(&self) -> Result<(NodeStatus, Value), CallError> {
        let json: Value = self.call("node_status", json!({})).await?;
        let status = self.parse(&json.to_string()).await?;
        Ok((status, json))
    }

    pub(crate) async fn node_overview(&self) -> Result<Overview, CallError> {
        self.call("node_overview", json!({})).await
    }

    pub(crate) async fn sync_status(&self) -> Result<SyncStatus, CallError> {
        self.call("sync_status", json!({})).await
    }

    pub(crate) async fn net_peers(&self) -> Result<Vec<PeerInfo>, CallError> {
        self.call("net_peers", json!({})).await
    }

    /// Calls `net_peers`, and returns the JSON as it was sent, with exactly the fields of the
    /// node's version.
    pub(crate) async fn net_peers_json(&self) -> Result<Value, CallError> {
        self.call("net_peers", json!({})).await
    }

    /// Returns the messages that the node has captured for a peer, without the server's
    /// explanations.
    pub(crate) async fn net_messages(
        &self,
        peer: &str,
        after: u64,
    ) -> Result<Vec<Entry>, CallError> {
        self.call("net_messages", json!({ "peer": peer, "after": after })).await
    }

    /// Subscribes to all events, with a `history` line at the end of the current state. Clusters
    /// refuse this.
    pub(crate) async fn events_with_history(&self) -> Result<Subscription, ClientError> {
        self.subscribe(json!({ "history": true })).await
    }
}

/// RPC methods that control a node.
impl Client {
    /// Calls a method for its effect alone.
    async fn execute(&self, method: &str, parameters: Value) -> Result<(), CallError> {
        self.call::<Value>(method, parameters).await.map(drop)
    }

    /// Makes a payment from the node's own account, and returns its id. With a nonce in `replaces`,
    /// it replaces the node's pending payment with that nonce.
    pub(crate) async fn node_pay(
        &self,
        to: &AccountId,
        amount: u64,
        fee: u64,
        replaces: Option<u64>,
    ) -> Result<Hash256, CallError> {
        let parameters = json!({ "to": to, "amount": amount, "fee": fee, "replaces": replaces });
        self.call("node_pay", parameters).await
    }

    /// Returns the node's hashes per second, or `None` if it isn't mining.
    pub(crate) async fn hash_rate(&self) -> Result<Option<u64>, CallError> {
        let status: Value = self.call("mining_status", json!({})).await?;
        Ok(status["hashes_per_second"].as_u64())
    }

    /// Resumes mining at the node's last hash rate.
    pub(crate) async fn resume_mining(&self) -> Result<(), CallError> {
        self.execute("mining_start", json!({ "resume": true })).await
    }

    pub(crate) async fn mining_stop(&self) -> Result<(), CallError> {
        self.execute("mining_stop", json!({})).await
    }

    /// Mines this many blocks, even if that raises the difficulty, and returns their ids.
    pub(crate) async fn mining_mine(&self, blocks: u32) -> Result<Vec<Hash256>, CallError> {
        self.call("mining_mine", json!({ "blocks": blocks, "raise_difficulty": true })).await
    }

    /// Publishes a custom protocol's message to the network, and returns its id.
    pub(crate) async fn net_broadcast(
        &self,
        protocol: &str,
        kind: &str,
        data: &[u8],
    ) -> Result<Hash256, CallError> {
        let data = format!("0x{}", hex::encode(data));
        let message = json!({ "protocol": protocol, "kind": kind, "data": data });
        self.call("net_broadcast", message).await
    }

    pub(crate) async fn net_connect(&self, address: &str) -> Result<(), CallError> {
        self.execute("net_connect", json!({ "address": address })).await
    }

    pub(crate) async fn net_forget(&self, address: &str) -> Result<(), CallError> {
        self.execute("net_forget", json!({ "address": address })).await
    }

    pub(crate) async fn net_disconnect(&self, peer: &str) -> Result<(), CallError> {
        self.execute("net_disconnect", json!({ "peer": peer })).await
    }

    pub(crate) async fn net_ban(
        &self,
        peer: &str,
        duration: Option<Duration>,
    ) -> Result<(), CallError> {
        let seconds = duration.map(|duration| duration.as_secs());
        self.execute("net_ban", json!({ "peer": peer, "seconds": seconds })).await
    }

    pub(crate) async fn net_unban(&self, peer: &str) -> Result<(), CallError> {
        self.execute("net_unban", json!({ "peer": peer })).await
    }
}

/// RPC methods for accounts and payments.
#[cfg(feature = "wallet")]
impl Client {
    pub(crate) async fn chain_account(
        &self,
        account: &AccountId,
    ) -> Result<AccountInfo, CallError> {
        self.call("chain_account", json!({ "account": account })).await
    }

    pub(crate) async fn chain_history(
        &self,
        account: &AccountId,
        before: Option<u64>,
    ) -> Result<History, CallError> {
        self.call("chain_history", json!({ "account": account, "before": before })).await
    }

    /// Returns the accounts and payments whose ids begin with `digits`.
    pub(crate) async fn chain_find(&self, digits: &str) -> Result<Matches, CallError> {
        self.call("chain_find", json!({ "id": digits })).await
    }

    /// Returns the payments from and to an account that are in no block.
    pub(crate) async fn chain_payments(
        &self,
        account: &AccountId,
    ) -> Result<Vec<PaymentInfo>, CallError> {
        self.call("chain_payments", json!({ "account": account })).await
    }

    /// Looks up what became of a payment. Returns `None` if the node doesn't know it.
    pub(crate) async fn chain_payment(&self, id: &str) -> Result<Option<PaymentInfo>, CallError> {
        self.call("chain_payment", json!({ "id": id })).await
    }

    pub(crate) async fn mempool_transactions(&self) -> Result<Vec<TransferInfo>, CallError> {
        self.call("mempool_transactions", json!({})).await
    }

    /// Submits a transaction, which may replace a pending one.
    pub(crate) async fn mempool_submit(&self, transaction: &Transaction) -> Result<(), CallError> {
        self.execute("mempool_submit", submission(transaction)).await
    }

    /// Submits a transaction only if it has its sender's next nonce.
    pub(crate) async fn mempool_submit_next(
        &self,
        transaction: &Transaction,
    ) -> Result<(), CallError> {
        let mut parameters = submission(transaction);
        parameters["only_next_nonce"] = true.into();
        self.execute("mempool_submit", parameters).await
    }
}

#[cfg(feature = "wallet")]
fn submission(transaction: &Transaction) -> Value {
    let Transaction { transfer: Transfer { from, to, amount, fee, nonce, .. }, signature } =
        transaction;
    json!({
        "from": from,
        "to": to,
        "amount": amount,
        "fee": fee,
        "nonce": nonce,
        "signature": signature,
    })
}
