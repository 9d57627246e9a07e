//! Calls the server of a running node, in JSON-RPC over a WebSocket. [`Client::connect`] finds
//! that server through the files that `src/local` reads.
//!
//! Commands use the typed `methods`, which return the server's own result types.

mod connect;
mod connection;
mod dial;
mod methods;
mod version;

use crate::local::unreachable::Unreachable;
use crate::local::{self, DIRECTORIES_HEADER, Endpoint, Fingerprint, Query};
pub(crate) use connect::check_name;
pub use connection::CallError;
use connection::Connection;
pub(crate) use connection::Subscription;
use http::StatusCode;
use http::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use rumormill_scenario::values::{PeerAddress, shell};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use std::io;
use std::net::SocketAddr;
use std::time::Duration;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;
use tokio_tungstenite::tungstenite::Error;
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::error::ProtocolError;
use tokio_tungstenite::tungstenite::handshake::client::Request as Handshake;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout for a DNS lookup. It allows for the system trying the next name server after 5 s.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    #[error(
        "no running node was found: start one with `rumormill node`, or give its port or address"
    )]
    NoNode,
    #[error(
        "several nodes are running: {all}. Name one, as in `rumormill status {first}` or \
         `--node {first}`",
        all = .0.join(", "),
        first = shell::quote(&.0[0])
    )]
    SeveralNodes(Vec<String>),
    #[error(
        "{node:?} is not a node: write its port, HOST:PORT, its data directory, or the name of a \
         running one"
    )]
    NotANode { node: String },
    #[error(
        "{node} does not answer: {reason}{}",
        if *.is_refused { ". To see your nodes, run `rumormill watch`" } else { "" }
    )]
    Unreachable {
        node: String,
        reason: String,
        /// Whether the node is known not to be there: the connection was refused, or the server of
        /// another node has answered.
        is_refused: bool,
    },
    #[error(
        "{node} needs {}: it is in the file rpc-token of the node's data directory. Use \
         --token-file FILE",
        if *.given { "another token" } else { "a token" }
    )]
    Token { node: String, given: bool },
    #[error(transparent)]
    Failed(#[from] CallError),
    #[error("{node:?} is not a node of that cluster, which has {}", list_names(.names))]
    NotAMember { node: String, names: Vec<String> },
}

impl ClientError {
    /// Formats the error, and mentions any nodes or clusters that are running but unreachable.
    pub(crate) fn explain(&self) -> String {
        let mut sentences = Vec::new();
        match self {
            Self::NoNode => {
                let found = local::find(&Query::Any);
                let listed = found.all().iter().filter(|local| local.is_listed);
                sentences.extend(listed.map(|local| Unreachable::silent(local).to_string()));
            }
            // The name may be that of a node in a cluster without a server, so those clusters are
            // listed too.
            Self::NotANode { .. } => sentences.push(self.to_string()),
            _ => return self.to_string(),
        }

        sentences.extend(Unreachable::serverless_clusters().iter().map(Unreachable::to_string));
        if sentences.is_empty() { self.to_string() } else { sentences.join("\n") }
    }
}

/// Formats a list of node names: `n0, n1, n2`, or the first few and how many more there are.
fn list_names(names: &[String]) -> String {
    const SHOWN: usize = 10;
    match names.len() {
        0 => "no nodes".to_owned(),
        1..=SHOWN => names.join(", "),
        count => format!("{} and {} more", names[..SHOWN].join(", "), count - SHOWN),
    }
}

/// Why a connection to an RPC server failed. The variants are ordered so that the most helpful
/// reason is the greatest.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error("nothing listens there")]
    Refused,
    #[error("{0}")]
    Other(String),
    /// The connection was reset. A container engine accepts a connection on a published port before
    /// it finds that nothing listens inside.
    #[error(
        "the connection was reset. If a container publishes this port, start the node or cluster \
         in it with --rpc-listen 0.0.0.0"
    )]
    Reset,
    #[error(
        "no RPC server was found there. A node has none while it starts, or if it was started \
         with --no-rpc. Other machines reach it only if it was started with --rpc-listen"
    )]
    NoServer,
    #[error("the token is missing or wrong")]
    Token { given: bool },
    /// The requested node is known not to be at this address, for example because the RPC server
    /// there belongs to another node.
    #[error("{0}")]
    Absent(String),
}

impl ConnectError {
    /// Converts this into the error to show a user who has asked for `node`.
    pub(crate) fn about(self, node: &str) -> ClientError {
        let node = node.to_owned();
        if let Self::Token { given } = self {
            return ClientError::Token { node, given };
        }
        let is_refused = matches!(self, Self::Refused | Self::Absent(_));
        ClientError::Unreachable { node, reason: self.to_string(), is_refused }
    }
}

/// A connection to the server of a node.
pub struct Client {
    connection: Connection,
    pub endpoint: Endpoint,
    /// The node of a cluster that calls are about; `None`: the first or only one.
    pub(crate) member: Option<String>,
}

impl Client {
    /// Returns a client on the same connection whose calls are about this node of the cluster.
    pub(crate) fn for_member(&self, member: &str) -> Self {
        Self {
            connection: self.connection.clone(),
            endpoint: self.endpoint.clone(),
            member: Some(member.to_owned()),
        }
    }

    /// Adds the client's cluster node as the `node` parameter, unless the parameters already have
    /// one.
    fn about_member(&self, mut parameters: Value) -> Value {
        if let (Some(member), Some(object)) = (&self.member, parameters.as_object_mut()) {
            object.entry("node").or_insert_with(|| member.as_str().into());
        }
        parameters
    }

    /// Calls a method with parameters by name.
    pub async fn call<R: DeserializeOwned>(
        &self,
        method: &str,
        parameters: Value,
    ) -> Result<R, CallError> {
        match self.connection.call(method, self.about_member(parameters)).await {
            Ok(result) => self.parse(result.get()).await,
            Err(error) => Err(self.with_version(error).await),
        }
    }

    /// Parses the JSON that a method has returned.
    async fn parse<R: DeserializeOwned>(&self, result: &str) -> Result<R, CallError> {
        match serde_json::from_slice(result.as_bytes()) {
            Ok(result) => Ok(result),
            Err(error) => Err(self.invalid_answer(error.to_string()).await),
        }
    }

    /// Subscribes to all events: the lines of a recording.
    pub async fn events(&self) -> Result<Subscription, ClientError> {
        self.subscribe(json!({})).await
    }

    /// Subscribes to the events that match `filter`.
    pub(crate) async fn subscribe(&self, filter: Value) -> Result<Subscription, ClientError> {
        Ok(self.connection.subscribe(self.about_member(filter)).await?)
    }
}

/// An RPC server's answer to the WebSocket handshake.
pub(crate) struct Greeting {
    /// The fingerprints of the directories in which the server has written its address, if it
    /// has sent any.
    pub directories: Option<Vec<Fingerprint>>,
    /// The connected client, or an error if the server has refused the token.
    pub client: Result<Client, ConnectError>,
}

/// Connects to whichever RPC server is at the endpoint's address, without checking whose it is.
pub(crate) async fn greet(endpoint: Endpoint) -> Result<Greeting, ConnectError> {
    let addresses = resolve(&endpoint.address).await?;
    let handshake = handshake(&endpoint)?;

    let connecting = async {
        let stream = dial::first_to_connect(&addresses, TcpStream::connect).await?;
        io::Result::Ok(Connection::open(stream, handshake).await)
    };
    let Ok(connected) = timeout(CONNECT_TIMEOUT, connecting).await else {
        return Err(ConnectError::Other(format!(
            "no answer within {} s",
            CONNECT_TIMEOUT.as_secs()
        )));
    };

    match connected? {
        Ok((connection, answer)) => {
            let client = Client { connection, endpoint, member: None };
            Ok(Greeting { directories: directories(answer.headers()), client: Ok(client) })
        }
        Err(Error::Http(answer)) if answer.status() == StatusCode::UNAUTHORIZED => {
            let refusal = ConnectError::Token { given: endpoint.token.is_some() };
            Ok(Greeting { directories: directories(answer.headers()), client: Err(refusal) })
        }
        Err(Error::Io(error)) => Err(error.into()),
        Err(Error::Protocol(ProtocolError::HandshakeIncomplete)) => Err(ConnectError::Reset),
        Err(error) => Err(ConnectError::Other(error.to_string())),
    }
}

async fn resolve(address: &str) -> Result<Vec<SocketAddr>, ConnectError> {
    let peer: PeerAddress = address.parse().map_err(ConnectError::Other)?;
    let lookup = timeout(LOOKUP_TIMEOUT, lookup_host((peer.host.as_str(), peer.port)));
    let addresses =
        lookup.await.map_err(|_| ConnectError::Other("no name server answers".to_owned()))??;
    Ok(addresses.collect())
}

fn handshake(Endpoint { address, token, .. }: &Endpoint) -> Result<Handshake, ConnectError> {
    // A URL cannot contain the network interface of a link-local address, so use a placeholder as
    // the host.
    let name = if address.contains('%') { "node" } else { address };
    let mut handshake = format!("ws://{name}")
        .into_client_request()
        .map_err(|error| ConnectError::Other(error.to_string()))?;
    if let Some(token) = token {
        let value = HeaderValue::from_str(&format!("Bearer {token}"));
        let value = value
            .map_err(|_| ConnectError::Other("the token contains invalid characters".to_owned()))?;
        handshake.headers_mut().insert(AUTHORIZATION, value);
    }
    Ok(handshake)
}

fn directories(headers: &HeaderMap) -> Option<Vec<Fingerprint>> {
    Some(Fingerprint::split(headers.get(DIRECTORIES_HEADER)?.to_str().ok()?))
}

impl From<io::Error> for ConnectError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::ConnectionRefused => Self::Refused,
            io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe => Self::Reset,
            _ => Self::Other(error.to_string()),
        }
    }
}

/// Returns whether a node's RPC server listens at an address, even if it is another user's.
pub(crate) async fn is_server(address: SocketAddr) -> bool {
    let endpoint = Endpoint { address: address.to_string(), ..Endpoint::default() };
    let probe = async { greet(endpoint).await.ok()?.client.ok()?.node_list().await.ok() };
    matches!(timeout(CONNECT_TIMEOUT, probe).await, Ok(Some(_)))
}
