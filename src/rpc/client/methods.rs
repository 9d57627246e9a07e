//! The server's methods that commands use, with typed parameters and results.

use super::older_nodes::{self, if_known};
use super::{CallError, Client, ClientError, Subscription};
use crate::rpc::{NodeStatus, NodeSummary, Overview, PeerInfo, Readiness, SyncStatus};
use rumormill_node::capture::Entry;
use rumormill_node::chain::{AccountId, Hash256};
use serde_json::{Value, json};
use std::time::Duration;
#[cfg(feature = "wallet")]
use {
    crate::rpc::{AccountInfo, History, Matches, PaymentInfo, TransactionInfo, TransferInfo},
    rumormill_node::chain::{Transaction, Transfer, TxId},
};

/// RPC methods that query a node's state.
impl Client {
    pub(crate) async fn node_list(&self) -> Result<Vec<NodeSummary>, CallError> {
        self.try_call("node_list", json!({})).await
    }

    /// Returns whether each of the server's nodes has caught up, or only the client's own node if
    /// it is for one member of a cluster.
    pub(crate) async fn node_readiness(&self) -> Result<Vec<Readiness>, CallError> {
        let answer = self.try_call::<Vec<Readiness>>("node_readiness", json!({})).await;
        let Some(mut nodes) = if_known(answer)? else { return older_nodes::readiness(self).await };
        nodes.retain(|node| self.covers(&node.name));
        Ok(nodes)
    }

    pub(super) fn covers(&self, name: &str) -> bool {
        self.member.as_ref().is_none_or(|member| member == name)
    }

    pub(crate) async fn node_status(&self) -> Result<NodeStatus, CallError> {
        let (status, _) = self.node_status_with_json().await?;
        Ok(status)
    }

    /// Calls `node_status`. Returns the parsed status, and the JSON as it was sent, with exactly
    /// the fields of the node's version.
    pub(crate) async fn node_status_with_json(&self) -> Result<(NodeStatus, Value), CallError> {
        let json: Value = self.try_call("node_status", json!({})).await?;
        let mut status: NodeStatus =
            serde_json::from_slice(json.to_string().as_bytes()).map_err(|error| {
                CallError::Rejected {
                    code: None,
                    message: format!("the node has another version: {error}"),
                }
            })?;
        older_nodes::complete_status(&mut status);
        Ok((status, json))
    }

    pub(crate) async fn node_overview(&self) -> Result<Overview, CallError> {
        self.try_call("node_overview", json!({})).await
    }

    pub(crate) async fn sync_status(&self) -> Result<SyncStatus, CallError> {
        self.try_call("sync_status", json!({})).await
    }

    pub(crate) async fn net_peers(&self) -> Result<Vec<PeerInfo>, CallError> {
        let mut peers: Vec<PeerInfo> = self.try_call("net_peers", json!({})).await?;
        for peer in &mut peers {
            older_nodes::complete_peer(peer);
        }
        Ok(peers)
    }

    /// Calls `net_peers`, and returns the JSON as it was sent, with exactly the fields of the
    /// node's version.
    pub(crate) async fn net_peers_json(&self) -> Result<Value, CallError> {
        self.try_call("net_peers", json!({})).await
    }

    /// Returns the messages that the node has captured for a peer, without the server's
    /// explanations, or `None` if the node is too old to capture any.
    pub(crate) async fn net_messages(
        &self,
        peer: &str,
        after: u64,
    ) -> Result<Option<Vec<Entry>>, CallError> {
        if_known(self.try_call("net_messages", json!({ "peer": peer, "after": after })).await)
    }

    /// Subscribes to all events, with a `history` line at the end of the current state. Clusters
    /// and earlier releases refuse this.
    pub(crate) async fn events_with_history(&self) -> Result<Subscription, ClientError> {
        self.subscribe(json!({ "history": true })).await
    }
}

/// RPC methods that control a node.
impl Client {
    /// Calls a method for its effect alone.
    async fn execute(&self, method: &str, parameters: Value) -> Result<(), CallError> {
        self.try_call::<Value>(method, parameters).await.map(drop)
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
        let mut parameters = json!({ "to": to, "amount": amount, "fee": fee });
        // Send `replaces` only when it is needed, because version 0.1.0 rejects the parameter.
        if let Some(nonce) = replaces {
            parameters["replaces"] = nonce.into();
        }
        self.try_call("node_pay", parameters).await
    }

    /// Returns the node's hashes per second, or `None` if it isn't mining.
    pub(crate) async fn hash_rate(&self) -> Result<Option<u64>, CallError> {
        let status: Value = self.try_call("mining_status", json!({})).await?;
        Ok(status["hashes_per_second"].as_u64())
    }

    /// Resumes mining at the node's last hash rate. A node that is too old to remember it gets the
    /// `remembered` one, or else the default.
    pub(crate) async fn resume_mining(&self, remembered: Option<u64>) -> Result<(), CallError> {
        match self.execute("mining_start", json!({ "resume": true })).await {
            Err(error) if older_nodes::lacks_parameter(&error) => {
                self.execute("mining_start", json!({ "hashes_per_second": remembered })).await
            }
            result => result,
        }
    }

    pub(crate) async fn mining_stop(&self) -> Result<(), CallError> {
        self.execute("mining_stop", json!({})).await
    }

    /// Mines this many blocks, even if that raises the difficulty, and returns their ids.
    pub(crate) async fn mining_mine(&self, blocks: u32) -> Result<Vec<Hash256>, CallError> {
        match self
            .try_call("mining_mine", json!({ "blocks": blocks, "raise_difficulty": true }))
            .await
        {
            Err(error) if older_nodes::lacks_parameter(&error) => {
                self.try_call("mining_mine", json!({ "blocks": blocks })).await
            }
            result => result,
        }
    }

    /// Publishes a custom protocol's message to the network. Returns its id, unless the node is too
    /// old to report it.
    pub(crate) async fn net_broadcast(
        &self,
        protocol: &str,
        kind: &str,
        data: &[u8],
    ) -> Result<Option<Hash256>, CallError> {
        let digits: Vec<String> = data.iter().map(|byte| format!("{byte:02x}")).collect();
        let message =
            json!({ "protocol": protocol, "kind": kind, "data": format!("0x{}", digits.concat()) });
        let id = if_known(self.try_call("net_broadcast", message.clone()).await)?;
        if id.is_none() {
            self.execute("net_publish", message).await?;
        }
        Ok(id)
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
        self.try_call("chain_account", json!({ "account": account })).await
    }

    pub(crate) async fn chain_history(
        &self,
        account: &AccountId,
        before: Option<u64>,
    ) -> Result<History, CallError> {
        self.try_call("chain_history", json!({ "account": account, "before": before })).await
    }

    /// Returns the accounts and payments whose ids begin with `digits`, or `None` if the node is
    /// too old to complete short ids.
    pub(crate) async fn chain_find(&self, digits: &str) -> Result<Option<Matches>, CallError> {
        if_known(self.try_call("chain_find", json!({ "id": digits })).await)
    }

    /// Returns the payments from and to an account that are in no block.
    pub(crate) async fn chain_payments(
        &self,
        account: &AccountId,
    ) -> Result<Vec<PaymentInfo>, CallError> {
        let answer = self.try_call("chain_payments", json!({ "account": account })).await;
        Ok(if_known(answer)?.unwrap_or_default())
    }

    /// Looks up what became of a payment. Returns `None` if the node doesn't know it, or is too old
    /// to track payments.
    pub(crate) async fn chain_payment(&self, id: &str) -> Result<Option<PaymentInfo>, CallError> {
        let answer = self.try_call("chain_payment", json!({ "id": id })).await;
        Ok(if_known(answer)?.flatten())
    }

    /// Looks up a payment like [`Self::chain_payment`], but fails if the node is too old to track
    /// payments.
    pub(crate) async fn tracked_payment(
        &self,
        id: &TxId,
    ) -> Result<Option<PaymentInfo>, CallError> {
        self.try_call("chain_payment", json!({ "id": id })).await
    }

    /// Looks up a payment like [`Self::chain_payment`], but a node that is too old to track
    /// payments still reports whether it is pending or in a block.
    pub(crate) async fn locate_payment(&self, id: &TxId) -> Result<Option<PaymentInfo>, CallError> {
        if let Some(payment) = if_known(self.tracked_payment(id).await)? {
            return Ok(payment);
        }
        let found: Option<TransactionInfo> =
            self.try_call("chain_transaction", json!({ "id": id })).await?;
        Ok(found.map(|transaction| older_nodes::payment(id, transaction)))
    }

    pub(crate) async fn mempool_transactions(&self) -> Result<Vec<TransferInfo>, CallError> {
        self.try_call("mempool_transactions", json!({})).await
    }

    /// Submits a transaction, which may replace a pending one.
    pub(crate) async fn mempool_submit(&self, transaction: &Transaction) -> Result<(), CallError> {
        self.execute("mempool_submit", submission(transaction)).await
    }

    /// Submits a transaction only if it has its sender's next nonce, provided that the node can
    /// check that.
    pub(crate) async fn mempool_submit_next(
        &self,
        transaction: &Transaction,
    ) -> Result<(), CallError> {
        let mut parameters = submission(transaction);
        parameters["only_next_nonce"] = true.into();
        match self.execute("mempool_submit", parameters).await {
            Err(error) if older_nodes::lacks_parameter(&error) => {
                self.mempool_submit(transaction).await
            }
            result => result,
        }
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
