//! `net_`: peers, bans and addresses.

use super::Access::{Read, Write};
use super::overview::Counter;
use super::{Call, NoParameters, Registry, RpcError};
use crate::rpc::limits::ENTRIES;
use rumormill_node::chain::NodeId;
use rumormill_node::net::NodeClient;
use rumormill_node::proto::{BookEntry, Command, DialState, HostPeer, canonical};
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::model::{
    Ban, KindTraffic, KnownAddress, Peer, PeerTrouble, ReputationCause, ReputationChange,
    ReputationTerm,
};
use rumormill_scenario::values::format::short_id;
use rumormill_scenario::values::{PeerAddress, format};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::cmp::Reverse;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::lookup_host;

pub(super) fn add(methods: &mut Registry) {
    methods.add("net_peers", Read, "Lists a node's connections.", peers);
    methods.add("net_bans", Read, "Lists banned peers and IP addresses.", bans);
    methods.add_direct(
        "net_addresses",
        Read,
        "Lists up to 1,000 entries of the address book, newest first.",
        addresses,
    );
    methods.add_in_process(
        "net_connect",
        Write,
        "Dials an address, and redials it whenever the connection drops.",
        connect,
    );
    methods.add_in_process(
        "net_forget",
        Write,
        "Removes an address from the address book, so the node stops dialing it. Open connections \
         stay open.",
        forget,
    );
    methods.add_in_process(
        "net_disconnect",
        Write,
        "Disconnects a peer, which is free to reconnect.",
        disconnect,
    );
    methods.add_in_process("net_ban", Write, "Bans a peer or an IP address.", ban);
    methods.add_in_process("net_unban", Write, "Lifts a ban.", unban);
}

/// A connection with a peer.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
// No command reads the lists, so the client saves the code to parse them.
pub(crate) struct PeerInfo {
    /// The peer's id, as 64 hexadecimal digits.
    pub id: String,
    /// The peer's name if it's one of this server's nodes, or else eight digits of its id, without
    /// leading zeros.
    pub name: String,
    /// What the dashboard calls the peer: the name that it claims, or else its address.
    pub label: String,
    pub address: String,
    /// `inbound` or `outbound`.
    direction: String,
    /// Whether the handshake is complete.
    pub ready: bool,
    /// The program and its version.
    agent: String,
    /// The height that the peer last reported or proved.
    pub height: u64,
    /// Round-trip time in milliseconds; `null` before the first pong, and while the peer is silent.
    pub rtt_ms: Option<f64>,
    /// The peer's reputation, from -100 to 100.
    pub reputation: f64,
    /// The last change to the peer's reputation, in words.
    last_change: Option<String>,
    bytes_in: u64,
    bytes_out: u64,
    messages_in: u64,
    messages_out: u64,
    /// Messages waiting to be sent.
    outbox: u64,
    /// How much of its allowance for unrequested messages the peer has used, in percent.
    rate_used: u8,
    /// Seconds since the connection was made.
    pub connected: u64,
    /// Bytes per second from the peer, in the last 5 seconds.
    pub rate_in: u64,
    /// Bytes per second to the peer, in the last 5 seconds.
    pub rate_out: u64,
    /// Whether the peer's version is too old to report its tip, which may therefore be above
    /// `height`.
    pub height_is_lower_bound: bool,
    /// How many seconds the peer has been silent, if a pong is overdue.
    pub silent: Option<u64>,
    /// How many seconds the peer's clock is ahead, if the clocks differ by more than two minutes.
    clock_offset: Option<i64>,
    /// Seconds since anything arrived from the peer, as of the node's last reading.
    last_heard: Option<f64>,
    /// The peer's messages by kind since the connection was made, the most bytes first; `null` if
    /// the node doesn't count them.
    #[serde(skip_deserializing)]
    #[schemars(!skip_deserializing)]
    traffic: Option<Vec<KindInfo>>,
    /// The terms that add up to `reputation`.
    #[serde(skip_deserializing)]
    #[schemars(!skip_deserializing)]
    reputation_terms: Vec<TermInfo>,
    /// Requests that the peer has answered in time; `null` if the node doesn't count them.
    requests_answered: Option<u64>,
    /// Requests that the peer has answered or missed.
    requests: Option<u64>,
    /// The peer's worst problem: `silent`, `penalized`, `flooding`, `incompatible` or `behind`.
    pub trouble: Option<String>,
    /// The version of the protocol in use.
    protocol: u32,
    /// The peer's score in percent, based on its pings and answers. The healthiest peers are asked
    /// first.
    health: Option<u8>,
    /// The peer's blocks, transactions and published messages that the node has dropped, by reason.
    #[serde(skip_deserializing)]
    #[schemars(!skip_deserializing)]
    dropped: Vec<Counter>,
    /// The last request to the peer, in words.
    last_request: Option<String>,
    /// The last thing that the peer sent, in words.
    last_received: Option<String>,
    /// Milliseconds that the peer took to confirm the last message with a receipt.
    receipt_ms: Option<f64>,
    /// The most bytes per second that the node sends to one peer.
    upload_limit: Option<u64>,
    /// The last 16 changes to the peer's reputation, newest first.
    #[serde(skip_deserializing)]
    #[schemars(!skip_deserializing)]
    reputation_changes: Vec<ChangeInfo>,
}

/// A change to a peer's reputation.
#[derive(Clone, Serialize, JsonSchema)]
struct ChangeInfo {
    /// Seconds since the change.
    age: u64,
    points: f64,
    reason: String,
}

impl ChangeInfo {
    fn new(change: &ReputationChange, now: Duration) -> Self {
        Self {
            age: now.saturating_sub(change.at).as_secs(),
            points: change.delta,
            reason: change.reason.to_string(),
        }
    }
}

/// Converts a connection's traffic by message kind for `net_peers`, with the most bytes first.
fn traffic(kinds: &[KindTraffic]) -> Vec<KindInfo> {
    let mut kinds: Vec<&KindTraffic> = kinds.iter().collect();
    kinds.sort_by_key(|kind| Reverse(kind.bytes.0.saturating_add(kind.bytes.1)));
    kinds.into_iter().map(KindInfo::from).collect()
}

/// The messages of one kind on a connection.
#[derive(Clone, Serialize, JsonSchema)]
struct KindInfo {
    kind: String,
    messages_in: u64,
    messages_out: u64,
    bytes_in: u64,
    bytes_out: u64,
}

impl From<&KindTraffic> for KindInfo {
    fn from(traffic: &KindTraffic) -> Self {
        let (messages_in, messages_out) = traffic.messages;
        let (bytes_in, bytes_out) = traffic.bytes;
        Self { kind: traffic.kind.to_string(), messages_in, messages_out, bytes_in, bytes_out }
    }
}

/// One term of a reputation.
#[derive(Clone, Serialize, JsonSchema)]
struct TermInfo {
    /// The reason for a penalty or a reward, or else `decay`, `cap` or `unknown` (for changes that
    /// weren't observed).
    reason: String,
    /// How often the penalty or reward was given.
    count: Option<u64>,
    points: f64,
}

impl From<&ReputationTerm> for TermInfo {
    fn from(term: &ReputationTerm) -> Self {
        let (reason, count) = match &term.cause {
            ReputationCause::Conduct { reason, count } => (&**reason, Some(*count)),
            ReputationCause::Unknown => ("unknown", None),
            ReputationCause::Cap => ("cap", None),
            ReputationCause::Decay => ("decay", None),
        };
        Self { reason: reason.to_owned(), count, points: term.points }
    }
}

const fn trouble_name(trouble: PeerTrouble) -> &'static str {
    match trouble {
        PeerTrouble::Silent(_) => "silent",
        PeerTrouble::Penalized => "penalized",
        PeerTrouble::Flooding(_) => "flooding",
        PeerTrouble::Incompatible => "incompatible",
        PeerTrouble::Behind(_) => "behind",
    }
}

async fn peers(call: Call<NoParameters>) -> Result<Vec<PeerInfo>, RpcError> {
    let snapshot = call.server.run.snapshot();
    let node = call.find_node(&snapshot)?;
    let info = |peer: &Peer| PeerInfo {
        id: peer.id.clone(),
        name: if peer.has_given_name { &peer.name } else { short_id(&peer.id) }.to_owned(),
        label: peer.name.clone(),
        address: peer.address.clone(),
        direction: format::direction(peer.direction).to_owned(),
        ready: peer.is_ready,
        agent: peer.agent.clone(),
        height: peer.height,
        rtt_ms: peer.rtt.map(|rtt| rtt.as_secs_f64() * 1_000.0),
        reputation: peer.reputation,
        last_change: peer
            .reputation_history
            .first()
            .map(|change| format!("{:+}: {}", change.delta, change.reason)),
        bytes_in: peer.bytes.0,
        bytes_out: peer.bytes.1,
        messages_in: peer.messages.0,
        messages_out: peer.messages.1,
        outbox: peer.outbox.messages,
        rate_used: peer.rate_used,
        connected: snapshot.clock.elapsed.saturating_sub(peer.connected_at).as_secs(),
        rate_in: peer.rate.0,
        rate_out: peer.rate.1,
        height_is_lower_bound: peer.is_height_lower_bound,
        silent: peer
            .silent_since
            .map(|since| snapshot.clock.elapsed.saturating_sub(since).as_secs()),
        clock_offset: peer.clock_offset,
        last_heard: peer
            .heard_at
            .map(|at| snapshot.clock.elapsed.saturating_sub(at).as_millis() as f64 / 1_000.0),
        traffic: peer.kinds.as_deref().map(traffic),
        reputation_terms: peer.reputation_terms.iter().map(TermInfo::from).collect(),
        requests_answered: peer.requests.map(|(answered, _)| answered),
        requests: peer.requests.map(|(_, all)| all),
        trouble: snapshot.peer_trouble(node, peer).map(|trouble| trouble_name(trouble).to_owned()),
        protocol: peer.version,
        health: peer.health,
        dropped: peer.drops.iter().map(Counter::from).collect(),
        last_request: peer.last_request.clone(),
        last_received: peer.last_received.clone(),
        receipt_ms: peer.receipt.map(|time| time.as_secs_f64() * 1_000.0),
        upload_limit: node.peer_bandwidth,
        reputation_changes: peer
            .reputation_history
            .iter()
            .map(|change| ChangeInfo::new(change, snapshot.clock.elapsed))
            .collect(),
    };
    Ok(node.peers.iter().map(info).collect())
}

/// A ban.
#[derive(Clone, Serialize, JsonSchema)]
struct BanInfo {
    /// The id of a peer, or an IP address.
    id: String,
    reason: String,
    /// Seconds until the ban ends.
    seconds_left: u64,
}

async fn bans(call: Call<NoParameters>) -> Result<Vec<BanInfo>, RpcError> {
    let snapshot = call.server.run.snapshot();
    let info = |ban: &Ban| BanInfo {
        id: ban.id.clone(),
        reason: ban.reason.to_string(),
        seconds_left: ban.until.saturating_sub(snapshot.clock.elapsed).as_secs(),
    };
    Ok(call.find_node(&snapshot)?.bans.iter().map(info).collect())
}

/// An entry in the address book.
#[derive(Clone, Serialize, JsonSchema)]
struct AddressInfo {
    address: String,
    /// The id of the node at this address. With `all` it can be empty.
    id: String,
    /// Seconds since a node was last seen at this address. With `all` it can be `null`.
    #[schemars(with = "u64")]
    age: Option<u64>,
    /// Where the address came from: `given`, `kept` from an earlier run, or `from` a peer, a
    /// network of peers or a DNS seed.
    source: String,
    /// Whether a dial has ever succeeded, even in an earlier run.
    has_answered: bool,
    /// Seconds since a connection with this address last worked in this run, whichever side had
    /// dialed; 0 while one is open.
    last_success: Option<u64>,
    /// Failed dials and short connections in a row.
    failures: u32,
    /// `idle`, `dialing` or `connected`. Only this node's own dials count.
    state: &'static str,
    /// Seconds until an idle address may be dialed again. The node dials it then if it needs a
    /// peer.
    next_attempt: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct WhichAddresses {
    /// Include addresses where no node was ever seen.
    #[schemars(extend("x-after-node" = true))]
    #[schemars(extend("examples" = [true]))]
    all: Option<bool>,
}

async fn addresses(call: Call<WhichAddresses>) -> Result<Vec<AddressInfo>, RpcError> {
    let mut entries = call.client()?.query(|state| state.address_book(system_time())).await?;
    // Without `all`, a caller can rely on each address having an id and an age.
    if call.parameters.all != Some(true) {
        entries.retain(|entry| entry.node.is_some() && entry.last_seen.is_some());
    }
    entries.sort_by_key(|entry| (entry.last_seen.unwrap_or(Duration::MAX), entry.address));

    let node = call.node()?;
    Ok(entries.iter().take(ENTRIES).map(|entry| address_info(entry, &node.peers)).collect())
}

/// Describes an entry of the address book. `peers` has the names of the peers that addresses came
/// from.
fn address_info(entry: &BookEntry, peers: &[Peer]) -> AddressInfo {
    let peer_name = |id_prefix: &[u8]| {
        let has_prefix =
            |peer: &&Peer| peer.id.parse().is_ok_and(|id: NodeId| id.0.starts_with(id_prefix));
        peers.iter().find(has_prefix).map(|peer| peer.name.clone())
    };
    let KnownAddress { address, source, has_answered, last_success, failures, state, .. } =
        KnownAddress::new(entry, peer_name);

    let (state, last_success, next_attempt) = match state {
        DialState::Idle(wait) => ("idle", last_success, Some(wait.as_secs())),
        DialState::Dialing => ("dialing", last_success, None),
        DialState::Connected => ("connected", Some(Duration::ZERO), None),
    };
    AddressInfo {
        address,
        id: entry.node.map(|id| id.to_string()).unwrap_or_default(),
        age: entry.last_seen.map(|age| age.as_secs()),
        source,
        has_answered,
        last_success: last_success.map(|age| age.as_secs()),
        failures,
        state,
        next_attempt,
    }
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Address {
    /// The address to dial, such as `127.0.0.1:8080`. Put `ID@` in front to accept only the node
    /// with that id.
    #[schemars(extend("examples" = ["127.0.0.1:8081"]))]
    address: String,
}

async fn connect(call: Call<Address>) -> Result<bool, RpcError> {
    let text = &call.parameters.address;
    let invalid = |reason: &str| RpcError::Parameters(format!("address {text:?}: {reason}"));
    let peer: PeerAddress = text.parse().map_err(|error: String| invalid(&error))?;

    // A host name is looked up here only to report a mistake. The node resolves it itself.
    let Some(address) = peer.socket_address() else {
        let found = lookup_host((peer.host.as_str(), peer.port))
            .await
            .map_err(|error| invalid(&error.to_string()))?
            .count();
        if found == 0 {
            return Err(invalid("there is no such address"));
        }
        let PeerAddress { host, port, id: node } = peer;
        call.execute(Command::ConnectHost(HostPeer { host, port, node })).await?;
        return Ok(true);
    };
    if let Some(id) = peer.id {
        call.prepare(Command::Pin(address, id))?;
    }
    call.execute(Command::Connect(address)).await?;
    Ok(true)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct KnownPeer {
    /// An address from `net_addresses`, or a host name and port that you gave the node.
    #[schemars(extend("examples" = ["127.0.0.1:8081"]))]
    address: String,
}

async fn forget(call: Call<KnownPeer>) -> Result<bool, RpcError> {
    let client = call.any_client()?;
    let text = &call.parameters.address;
    let peer: PeerAddress =
        text.parse().map_err(|error| RpcError::Parameters(format!("address {text:?}: {error}")))?;

    call.turn.await_runner().await;
    let command = match peer.socket_address().map(canonical) {
        Some(address) => forget_address(&client, address).await?,
        None => {
            let is_local = peer.host == "localhost";
            let loopback = SocketAddr::from((Ipv4Addr::LOCALHOST, peer.port));
            let is_named = move |host: &&HostPeer| host.host == peer.host && host.port == peer.port;

            match client.query(|state| state.given_hosts().find(is_named).cloned()).await? {
                Some(host) => Some(Command::ForgetHost(host)),
                // A cluster dials its own nodes by address, even if the caller wrote `localhost`.
                None if is_local && call.is_in_cluster() => {
                    forget_address(&client, loopback).await?
                }
                None => None,
            }
        }
    };
    let Some(command) = command else {
        return Err(RpcError::Rejected(format!("{text} is not in the address book")));
    };

    call.execute(command).await?;
    Ok(true)
}

/// Returns the command that removes an address from a node's address book, if it is there.
async fn forget_address(
    client: &NodeClient,
    address: SocketAddr,
) -> Result<Option<Command>, RpcError> {
    let book = client.query(|state| state.address_book(system_time())).await?;
    Ok(book.iter().any(|entry| entry.address == address).then_some(Command::Forget(address)))
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct PeerId {
    /// The peer's name, id or address.
    #[schemars(extend("examples" = ["n1"]))]
    peer: String,
}

async fn disconnect(call: Call<PeerId>) -> Result<bool, RpcError> {
    call.execute(Command::Disconnect(call.peer(&call.parameters.peer)?)).await?;
    Ok(true)
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct NewBan {
    /// The peer's name, id or address, or an IP address without a port.
    #[schemars(extend("examples" = ["192.0.2.7"]))]
    peer: String,
    /// How long the ban lasts. Defaults to the length of an automatic ban.
    #[schemars(extend("examples" = [600]))]
    seconds: Option<u64>,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct EndedBan {
    /// The peer's name, id or address, or an IP address without a port.
    #[schemars(extend("examples" = ["192.0.2.7"]))]
    peer: String,
}

async fn ban(call: Call<NewBan>) -> Result<bool, RpcError> {
    let time = call.parameters.seconds.map(Duration::from_secs);
    let command = match call.parameters.peer.parse::<IpAddr>() {
        Ok(address) => Command::BanAddress { address, time },
        Err(_) => Command::Ban { peer: call.peer(&call.parameters.peer)?, time },
    };
    call.execute(command).await?;
    Ok(true)
}

async fn unban(call: Call<EndedBan>) -> Result<bool, RpcError> {
    let command = match call.parameters.peer.parse::<IpAddr>() {
        Ok(address) => Command::UnbanAddress(address),
        Err(_) => Command::Unban(call.banned_peer(&call.parameters.peer)?),
    };
    call.execute(command).await?;
    Ok(true)
}
