//! The `net_` methods that send messages of custom protocols.

use super::Access::Write;
use super::names::find_peer;
use super::{Call, Registry, RpcError};
use crate::rpc::limits::{DELIVERY_TIMEOUT, ENTRIES};
use futures_util::future::try_join_all;
use rumormill_node::capture::Remote;
use rumormill_node::chain::{NodeId, decode_hex};
use rumormill_node::net::NodeClient;
use rumormill_node::proto::{Command, Delivery, DeliveryResult};
use rumormill_node::wire::limits::{MAX_DATA, MAX_TEXT};
use rumormill_scenario::state::model::{NodeSnapshot, Snapshot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

const PUBLISH: &str = "Publishes a message to every node that runs a protocol. After a burst of \
                       500 messages, calls wait so that the node publishes 250 a second, which is \
                       what its peers accept. Each full KiB of data counts as another message.";

const DELIVER: &str = "Sends a message to some or all peers, and waits for their receipts. It \
                       tries up to three times, but no peer gets the message twice.";

pub(super) fn add(methods: &mut Registry) {
    methods.add_in_process("net_publish", Write, PUBLISH, publish);
    methods.add_direct(
        "net_broadcast",
        Write,
        "Publishes a message as `net_publish` does, and returns its id.",
        broadcast,
    );
    methods.add_direct(
        "net_send",
        Write,
        "Sends a protocol's message to one connected peer.",
        send,
    );
    methods.add_direct("net_deliver", Write, DELIVER, deliver);
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Publication {
    /// The protocol's name.
    #[schemars(extend("examples" = ["chat"]))]
    protocol: String,
    /// The kind of message.
    #[schemars(extend("examples" = ["line"]))]
    kind: String,
    /// Text, or `0x` and hexadecimal digits.
    #[schemars(extend("examples" = ["hello all"]))]
    data: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DirectMessage {
    /// The peer's name, id or address.
    #[schemars(extend("examples" = ["n1"]))]
    peer: String,
    /// The protocol's name.
    #[schemars(extend("examples" = ["chat"]))]
    protocol: String,
    /// The kind of message.
    #[schemars(extend("examples" = ["line"]))]
    kind: String,
    /// Text, or `0x` and hexadecimal digits.
    #[schemars(extend("examples" = ["hello"]))]
    data: String,
}

/// Checks that a message isn't too long, and decodes its `data` parameter, which is text, or `0x`
/// and hexadecimal digits.
fn checked_data(protocol: &str, kind: &str, text: &str) -> Result<Vec<u8>, RpcError> {
    if protocol.len().max(kind.len()) > MAX_TEXT {
        return Err(RpcError::Parameters(format!(
            "protocol and kind are limited to {MAX_TEXT} bytes each"
        )));
    }

    let data = match text.strip_prefix("0x") {
        Some(digits) => {
            let mut data = vec![0; digits.len() / 2];
            let decoded = decode_hex(digits, &mut data).map(|()| data);
            decoded.ok_or_else(|| {
                RpcError::Parameters(
                    "data: expected pairs of hexadecimal digits after 0x".to_owned(),
                )
            })?
        }
        None => text.into(),
    };
    if data.len() > MAX_DATA {
        return Err(RpcError::Parameters(format!(
            "data has {} bytes, the limit is {MAX_DATA}",
            data.len()
        )));
    }
    Ok(data)
}

/// Waits until the rate limit of the node's peers allows another message, and returns the command
/// that publishes it.
async fn paced_command(call: &Call<Publication>) -> Result<Command, RpcError> {
    let Publication { protocol, kind, data } = &call.parameters;
    let data = checked_data(protocol, kind, data)?;
    call.any_client()?.pace_publishing(data.len()).await;
    Ok(Command::Publish { topic: protocol.clone(), kind: kind.clone(), data })
}

async fn publish(call: Call<Publication>) -> Result<bool, RpcError> {
    call.execute(paced_command(&call).await?).await?;
    Ok(true)
}

async fn broadcast(call: Call<Publication>) -> Result<String, RpcError> {
    // A simulated node that is paused wouldn't wait with its answer until it has an id.
    call.client()?;

    let command = paced_command(&call).await?;
    call.create(command.clone(), |client| originate(client, command)).await
}

async fn originate(client: NodeClient, command: Command) -> Result<String, RpcError> {
    let id = client.originate(command).await?;
    let id = id.ok_or_else(|| RpcError::Rejected("the node didn't publish it".to_owned()))?;
    Ok(id.to_string())
}

async fn send(call: Call<DirectMessage>) -> Result<bool, RpcError> {
    let client = call.client()?;
    let DirectMessage { peer, protocol, kind, data } = &call.parameters;
    let data = checked_data(protocol, kind, data)?;
    let to = call.peer(peer)?;

    call.turn.await_runner().await;
    if !client.peers().await?.contains(&to) {
        return Err(RpcError::Rejected(format!(
            "{} is not connected: net_peers lists who is",
            to.short()
        )));
    }
    call.execute(Command::Send { to, protocol: protocol.clone(), kind: kind.clone(), data })
        .await?;
    Ok(true)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ConfirmedMessage {
    /// Text, or `0x` and hexadecimal digits.
    #[schemars(extend("examples" = ["hello"]))]
    data: String,
    /// The recipients. Defaults to all connected peers.
    #[schemars(extend("examples" = [["n1", "n2"]]))]
    peers: Option<Vec<String>>,
    /// A protocol's name. If you give one, only peers that run it send a receipt.
    protocol: Option<String>,
    /// The kind of message. Defaults to `message`.
    kind: Option<String>,
    /// Seconds to wait, from 0.1 to 50. Defaults to 9.
    timeout: Option<f64>,
}

impl ConfirmedMessage {
    /// Builds the delivery request for this message, with a placeholder as its recipient.
    fn delivery(&self) -> Result<Delivery, RpcError> {
        let protocol = self.protocol.as_deref().unwrap_or_default();
        let kind = self.kind.as_deref().unwrap_or("message");
        let data = checked_data(protocol, kind, &self.data)?;

        let mut delivery = Delivery::new(NodeId::default(), protocol, kind, data);
        if let Some(seconds) = self.timeout {
            if !DELIVERY_TIMEOUT.contains(&seconds) {
                let (shortest, longest) = DELIVERY_TIMEOUT.into_inner();
                return Err(RpcError::Parameters(format!(
                    "timeout is {seconds}: choose {shortest} to {longest} seconds"
                )));
            }
            delivery.timeout = Duration::from_secs_f64(seconds);
        }
        Ok(delivery)
    }
}

/// What became of a message to one peer.
#[derive(Clone, Serialize, JsonSchema)]
struct Receipt {
    /// The peer's id.
    peer: String,
    /// What the dashboard calls the peer.
    name: String,
    /// `confirmed` or `timeout`. After a timeout, the message may still have arrived.
    status: &'static str,
    /// How often the message was sent; 0 if the peer wasn't connected for any attempt.
    sent: u32,
    /// Milliseconds from the first attempt to the receipt.
    receipt_ms: Option<f64>,
}

impl Receipt {
    fn new(peer: NodeId, name: String, result: DeliveryResult) -> Self {
        let status = if result.confirmed_after.is_some() { "confirmed" } else { "timeout" };
        let receipt_ms = result.confirmed_after.map(|time| time.as_micros() as f64 / 1_000.0);
        Self { peer: peer.to_string(), name, status, sent: result.sent, receipt_ms }
    }
}

async fn deliver(call: Call<ConfirmedMessage>) -> Result<Vec<Receipt>, RpcError> {
    let client = call.client()?;
    let mut delivery = call.parameters.delivery()?;
    let snapshot = call.server.run.snapshot();
    let node = call.find_node(&snapshot)?;

    call.turn.await_runner().await;
    let peers = match &call.parameters.peers {
        Some(names) => select_peers(&snapshot, node, names)?,
        None => client.peers().await?,
    };
    if peers.is_empty() {
        return Err(RpcError::Rejected("there is no peer to send it to".to_owned()));
    }

    call.omit("the messages that aren't rumors");
    let mut pending = Vec::new();
    for peer in &peers {
        delivery.to = *peer;
        pending.push(client.deliver(delivery.clone()));
    }
    let results = call.turn.hand_over(try_join_all(pending)).await?;

    Ok(peers
        .into_iter()
        .zip(results)
        .map(|(peer, result)| Receipt::new(peer, peer_name(&snapshot, node, peer), result))
        .collect())
}

/// Resolves peer names to ids, without duplicates.
fn select_peers(
    snapshot: &Snapshot,
    node: &NodeSnapshot,
    names: &[String],
) -> Result<Vec<NodeId>, RpcError> {
    if names.len() > ENTRIES {
        return Err(RpcError::Parameters(format!(
            "peers has {} entries, and the limit is {ENTRIES}",
            names.len()
        )));
    }

    let mut peers = Vec::new();
    for name in names {
        let Remote::Node(peer) = find_peer(snapshot, node, name)? else {
            return Err(RpcError::Rejected(format!("{name} is not connected")));
        };
        if peer.to_string() == node.id {
            return Err(RpcError::Parameters(format!(
                "{name} is the sender. Leave it out, or choose another sender with `node`"
            )));
        }
        if !peers.contains(&peer) {
            peers.push(peer);
        }
    }
    Ok(peers)
}

fn peer_name(snapshot: &Snapshot, node: &NodeSnapshot, peer: NodeId) -> String {
    let id = peer.to_string();
    let connected = node.peers.iter().find(|peer| peer.id == id).map(|peer| &peer.name);
    let absent =
        node.absent_peers.iter().find(|peer| peer.id.as_ref() == Some(&id)).map(|peer| &peer.name);
    let other = snapshot.nodes.iter().find(|other| other.id == id).map(|other| &other.name);
    connected.or(absent).or(other).cloned().unwrap_or_else(|| peer.short())
}
