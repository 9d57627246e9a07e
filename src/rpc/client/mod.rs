//! Calls the server of a running node: finds it by a port, an address, a data directory or its name, and speaks
//! JSON-RPC over a WebSocket.

mod connection;
mod members;

use super::files::Endpoint;
use super::limits::PORT_OFFSET;
use super::ports_of;
pub(crate) use connection::CallError;
use connection::Connection;
pub(crate) use connection::Subscription;
use http::StatusCode;
use http::header::{AUTHORIZATION, HeaderValue};
use rumormill_scenario::PeerAddress;
use rumormill_scenario::values::shell;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The system asks the next name server after 5 s.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error(
        "no running node was found: start one with `rumormill node`, or name one of another user as PORT, or on another machine as HOST:PORT"
    )]
    NoNode,
    #[error(
        "several nodes are running: {all}. Name one, as in `rumormill status {first}` or `--node {first}`",
        all = .0.join(", "),
        first = shell::quote(&.0[0])
    )]
    SeveralNodes(Vec<String>),
    #[error("{node:?} is not a node: write its port, HOST:PORT, its data directory, or the name of a running one")]
    NotANode { node: String },
    #[error("{node} does not answer: {reason}")]
    Unreachable {
        node: String,
        reason: String,
        /// The machine has answered that nothing listens there.
        is_refused: bool,
    },
    #[error("{node} needs {}: it is in the file rpc-token of the node's data directory. Use --token-file FILE", if *.given { "another token" } else { "a token" })]
    Token { node: String, given: bool },
    #[error("{0}")]
    Failed(String),
}

impl From<CallError> for ClientError {
    fn from(error: CallError) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Why a server cannot be used, the most helpful reason last.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
enum ConnectError {
    #[error("nothing listens there")]
    Refused,
    #[error("{0}")]
    Other(String),
    #[error(
        "no RPC server was found there. A node has none while it starts and with --no-rpc, and other machines reach it only with \
         --rpc-listen"
    )]
    NoServer,
    #[error("the token is missing or wrong")]
    Token { given: bool },
}

/// A connection to the server of a node.
pub struct Client {
    connection: Connection,
    pub endpoint: Endpoint,
    /// The node of a cluster that calls are about; `None`: the first or only one.
    member: Option<String>,
}

impl Client {
    /// Connects to a node: its port on this machine, HOST:PORT, its data directory, its name or its id. Without a name,
    /// connects to the only node that runs. `token` replaces the one in the data directory.
    pub async fn connect(node: Option<&str>, token: Option<String>) -> Result<Self, ClientError> {
        let Some(node) = node else { return Self::connect_to_only().await };
        let mut candidates = candidates(node);
        let is_known = candidates.iter().flatten().any(|candidate| candidate.port.is_none());
        if !is_known && let Some(client) = members::find(node, token.as_deref()).await? {
            return Ok(client);
        }
        if let Err(error) = candidates {
            candidates = by_name(node)?.map(|server| vec![server]).ok_or(error);
        }

        // All at once, so that several that do not answer take no longer than one.
        let opening: Vec<_> = candidates?
            .into_iter()
            .map(|Candidate { mut endpoint, port, is_likely }| {
                endpoint.token = token.clone().or(endpoint.token);
                (tokio::spawn(Self::open(endpoint)), port, is_likely)
            })
            .collect();
        let (mut reason, mut other) = (ConnectError::Refused, None);
        for (opened, port, is_likely) in opening {
            let probe = async {
                let client = opened.await.map_err(|error| ConnectError::Other(error.to_string()))??;
                let is_right = port.is_none() || client.node_port().await? == port;
                Ok((client, is_right))
            };
            match probe.await {
                Ok((client, true)) => return Ok(client),
                Ok((client, false)) if is_likely => other = other.or(Some(client)),
                Err(error) if is_likely => reason = reason.max(error),
                _ => {}
            }
        }
        if let Some(client) = other {
            return Ok(client);
        }
        let node = node.to_owned();
        Err(match reason {
            ConnectError::Token { given } => ClientError::Token { node, given },
            reason => ClientError::Unreachable { node, reason: reason.to_string(), is_refused: reason == ConnectError::Refused },
        })
    }

    /// The port of this server's node, if it names one.
    async fn node_port(&self) -> Result<Option<u16>, ConnectError> {
        match self.try_call::<Value>("node_status", json!({})).await {
            Ok(status) => Ok(status["address"].as_str().and_then(|text| text.parse().ok()).as_ref().map(SocketAddr::port)),
            // A node's port for peers accepts a WebSocket too, for web pages, and closes it at the first request.
            Err(CallError::Lost) => Err(ConnectError::NoServer),
            Err(_) => Ok(None),
        }
    }

    async fn connect_to_only() -> Result<Self, ClientError> {
        let mut clients = Self::open_all(Endpoint::all(), None).await;
        Endpoint::prefer_requested(&mut clients, |client| &client.endpoint);
        match clients.len() {
            0 => Err(ClientError::NoNode),
            1 => Ok(clients.remove(0)),
            _ => Err(ClientError::SeveralNodes(clients.into_iter().map(|client| client.endpoint.name()).collect())),
        }
    }

    /// Connects to those of the servers that answer. `token` is for those whose own one can't be read.
    async fn open_all(servers: Vec<Endpoint>, token: Option<&str>) -> Vec<Self> {
        // All at once, so that several nodes that hang take no longer than one.
        let open = |mut endpoint: Endpoint| {
            endpoint.token = endpoint.token.or(token.map(str::to_owned));
            tokio::spawn(Self::open(endpoint))
        };
        let opening: Vec<_> = servers.into_iter().map(open).collect();

        let mut clients = Vec::new();
        for opened in opening {
            // A node that was killed has left its files.
            clients.extend(opened.await.ok().and_then(Result::ok));
        }
        clients
    }

    /// Connects to the same node again after a restart, which may have given its server another port and token.
    #[cfg(feature = "wallet")]
    pub(crate) async fn reconnect(&self, token: Option<String>) -> Result<Self, ClientError> {
        let client = Self::connect(Some(&self.endpoint.name()), token).await?;
        Ok(Self { member: self.member.clone(), ..client })
    }

    /// Names the node of a cluster in parameters that name none.
    fn about_member(&self, mut parameters: Value) -> Value {
        if let (Some(member), Some(object)) = (&self.member, parameters.as_object_mut()) {
            object.entry("node").or_insert_with(|| member.as_str().into());
        }
        parameters
    }

    async fn open(endpoint: Endpoint) -> Result<Self, ConnectError> {
        let connection = connect(&endpoint.address, endpoint.token.as_deref()).await?;
        Ok(Self { connection, endpoint, member: None })
    }

    /// Calls a method with parameters by name.
    pub async fn call<R: DeserializeOwned>(&self, method: &str, parameters: Value) -> Result<R, ClientError> {
        Ok(self.try_call(method, parameters).await?)
    }

    /// The same for a caller that needs the kind of an error.
    pub(crate) async fn try_call<R: DeserializeOwned>(&self, method: &str, parameters: Value) -> Result<R, CallError> {
        let result = self.connection.call(method, self.about_member(parameters)).await?;
        let invalid = |error| CallError::Rejected { code: None, message: format!("the node gave an invalid answer: {error}") };
        serde_json::from_slice(result.get().as_bytes()).map_err(invalid)
    }

    /// Subscribes to all events: the lines of a recording.
    pub async fn events(&self) -> Result<Subscription, ClientError> {
        self.subscribe(json!({})).await
    }

    /// Subscribes to some events.
    pub async fn subscribe(&self, filter: Value) -> Result<Subscription, ClientError> {
        Ok(self.connection.subscribe(self.about_member(filter)).await?)
    }
}

async fn connect(address: &str, token: Option<&str>) -> Result<Connection, ConnectError> {
    let peer: PeerAddress = address.parse().map_err(ConnectError::Other)?;
    let lookup = timeout(LOOKUP_TIMEOUT, lookup_host((peer.host.as_str(), peer.port)));
    let addresses = lookup.await.map_err(|_| ConnectError::Other("no name server answers".to_owned()))??;
    let addresses: Vec<SocketAddr> = addresses.collect();
    // A URL cannot contain the network interface of a link-local address.
    let name = if address.contains('%') { "node" } else { address };
    let mut handshake = format!("ws://{name}").into_client_request().map_err(|error| ConnectError::Other(error.to_string()))?;
    if let Some(token) = token {
        let value = HeaderValue::from_str(&format!("Bearer {token}"));
        let value = value.map_err(|_| ConnectError::Other("the token contains invalid characters".to_owned()))?;
        handshake.headers_mut().insert(AUTHORIZATION, value);
    }
    let connecting = async { Ok(Connection::open(TcpStream::connect(&addresses[..]).await?, handshake).await) };
    let no_answer = |_| ConnectError::Other(format!("no answer within {} s", CONNECT_TIMEOUT.as_secs()));
    match timeout(CONNECT_TIMEOUT, connecting).await.map_err(no_answer)? {
        Ok(Err(Error::Http(answer))) if answer.status() == StatusCode::UNAUTHORIZED => {
            Err(ConnectError::Token { given: token.is_some() })
        }
        Ok(opened) => opened.map_err(|error| ConnectError::Other(error.to_string())),
        Err(error) => Err(error),
    }
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::ConnectionRefused { Self::Refused } else { Self::Other(error.to_string()) }
    }
}

/// Whether an RPC server of a node listens at an address, also one of another user.
pub async fn is_server(address: SocketAddr) -> bool {
    let probe = async { connect(&address.to_string(), None).await.ok()?.call("node_list", json!({})).await.ok() };
    matches!(timeout(CONNECT_TIMEOUT, probe).await, Ok(Some(_)))
}

/// Checks whether a node can have this name.
pub fn check_name(node: &str) -> Result<(), ClientError> {
    // Only its server can tell the names in a cluster.
    let (clusters, _) = members::places(node);
    if Path::new(node).is_dir() || !clusters.is_empty() || by_name(node)?.is_some() { Ok(()) } else { candidates(node).map(drop) }
}

/// The server of this user's single node with a name or an id.
fn by_name(node: &str) -> Result<Option<Candidate>, ClientError> {
    let mut servers = Endpoint::called(node);
    if servers.len() > 1 {
        return Err(ClientError::SeveralNodes(servers.iter().map(Endpoint::name).collect()));
    }
    Ok(servers.pop().map(|endpoint| Candidate { endpoint, port: None, is_likely: true }))
}

/// Where the server of a node may be.
struct Candidate {
    endpoint: Endpoint,
    /// The port of the node, if the server may be that of another one.
    port: Option<u16>,
    /// Whether it is probably the right one, although its node has another port: ports can be mapped, and a cluster has many nodes.
    is_likely: bool,
}

/// Where the server of a node can be, the most likely place first.
fn candidates(node: &str) -> Result<Vec<Candidate>, ClientError> {
    let sure = |endpoint| Candidate { endpoint, port: None, is_likely: true };
    // The dashboard calls a node on this machine `:8081`.
    let node = node.strip_prefix(':').filter(|port| port.parse::<u16>().is_ok()).unwrap_or(node);
    let (host, port) = match node.rsplit_once(':') {
        Some((host, port)) if !host.is_empty() => (host, port.parse::<u16>().ok()),
        _ => ("127.0.0.1", node.parse().ok()),
    };
    let Some(port) = port else {
        let endpoint = Endpoint::in_directory(Path::new(node));
        return endpoint.map(|endpoint| vec![sure(endpoint)]).ok_or_else(|| ClientError::NotANode { node: node.to_owned() });
    };
    // The address of the node and that of its server are accepted. Of nodes of this user, the server's port and token are known.
    let named = format!("{}:{port}", if host == "localhost" { "127.0.0.1" } else { host });
    let is_named = |address: &str| match node.contains(':') {
        true => address == named,
        // A port on this machine: the node can listen on any of its addresses.
        false => address.rsplit_once(':').is_some_and(|(_, used)| used.parse() == Ok(port)),
    };
    let mut own = Endpoint::all();
    own.retain(|endpoint| is_named(&endpoint.address) || endpoint.node.as_deref().is_some_and(is_named));
    if !own.is_empty() {
        return Ok(own.into_iter().map(sure).collect());
    }
    let candidate = |server: u16| Candidate {
        endpoint: Endpoint { address: format!("{host}:{server}"), ..Endpoint::default() },
        port: Some(port),
        is_likely: server == port || port.checked_add(PORT_OFFSET) == Some(server),
    };
    Ok(ports_of(port).chain([port]).map(candidate).collect())
}
