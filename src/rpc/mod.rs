//! JSON-RPC 2.0 over HTTP and WebSocket, and pages for monitoring, for one node or a cluster.
//!
//! The `server` passes requests to the `methods`, which read the state of the run or query a node.
//! It leaves its address and token in the user's registry of local processes, `src/local`, where
//! the [`client`] finds them.
//!
//! Without the cargo feature `rpc` there is neither a server nor a client.

#[cfg(feature = "rpc")]
pub mod client;
#[cfg(feature = "rpc")]
mod disk_use;
#[cfg(feature = "rpc")]
mod examples;
pub mod limits;
#[cfg(feature = "rpc")]
mod methods;
#[cfg(feature = "rpc")]
mod server;
#[cfg(not(feature = "rpc"))]
mod without_server;

pub use crate::local::{Endpoint, RpcDirectory, TOKEN_VARIABLE};
#[cfg(feature = "rpc")]
pub(crate) use client::is_server;
pub use limits::PORT_OFFSET;
#[cfg(feature = "rpc")]
pub use methods::Methods;
#[cfg(feature = "rpc")]
pub(crate) use methods::{
    RpcError, SUBSCRIBE, document,
    net::PeerInfo,
    node::{NodeSummary, SyncStatus},
    overview::{MissingPeer, Overview},
    parameter_names,
    readiness::Readiness,
    similar_method, summary, works_on,
};
#[cfg(feature = "rpc")]
pub(crate) use methods::{
    chain::{AccountInfo, History, HistoryEntry, TransferInfo},
    node::NodeStatus,
    payments::{Matches, PaymentInfo},
};
#[cfg(feature = "rpc")]
pub(crate) use server::request_move;
#[cfg(feature = "rpc")]
pub use server::{Access, Caller, RpcServer, answer};
#[cfg(not(feature = "rpc"))]
pub use without_server::RpcServer;
#[cfg(not(feature = "rpc"))]
pub(crate) use without_server::{is_server, request_move};

use crate::live_run::{LiveRun, SetLevel};
use rumormill_node::net::bind_tcp;
use rumormill_node::proto::Command;
use rumormill_scenario::run::{CommandRequest, NodeClients};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The state that RPC methods work with: the live run, its nodes, and what callers may change.
pub struct RpcContext {
    pub run: Arc<LiveRun>,
    pub nodes: NodeClients,
    /// Passes commands to the run of a cluster.
    pub commands: Option<Box<dyn Fn(CommandRequest) + Send + Sync>>,
    /// Changes the log level at run time.
    pub set_log_level: Option<SetLevel>,
    /// Rejects all methods that change something.
    pub is_readonly: bool,
}

impl RpcContext {
    /// Reports that a part of the server fails, or works again. A cluster shows it among its log
    /// lines.
    fn report(&self, part: &'static str, error: Option<String>) {
        if self.commands.is_none()
            && let Some(node) = self.nodes.get(0)
        {
            node.command(Command::Report { part: part.into(), error });
        } else if let Some(error) = error {
            self.run.warn("rpc", error);
        }
    }
}

/// Returns the ports that the RPC server of a node on this port may use, in the order in which it
/// tries them. Users who cannot read its files probe these.
pub fn ports_of(node: u16) -> impl Iterator<Item = u16> {
    std::iter::once(PORT_OFFSET)
        .chain(limits::OTHER_PORT_OFFSETS)
        .filter_map(move |offset| node.checked_add(offset))
}

/// The address on which an RPC server is to listen, and whether another port will do.
#[derive(Clone, Copy, Debug)]
pub struct ListenAddress {
    pub address: SocketAddr,
    /// Whether to fall back on any free port if the requested one is in use.
    pub any_port: bool,
}

impl ListenAddress {
    pub fn bind(&self) -> io::Result<TcpListener> {
        let any = SocketAddr::new(self.address.ip(), 0);
        let listener = match bind_tcp(self.address) {
            Err(error) if self.any_port && error.kind() == io::ErrorKind::AddrInUse => {
                bind_tcp(any)
            }
            result => result,
        }?;
        TcpListener::from_std(listener)
    }

    /// Binds the RPC listener for the node whose peer port is `node`. If the requested port is in
    /// use, it takes another one of [`ports_of`], or else any free one.
    pub(crate) fn bind_for(&self, node: u16) -> io::Result<TcpListener> {
        let mut ports = vec![self.address.port()];
        if node != 0 && self.address.port() != 0 {
            ports.extend(ports_of(node));
        }

        for port in ports {
            let listen =
                Self { address: SocketAddr::new(self.address.ip(), port), any_port: false };
            match listen.bind() {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                result => return result,
            }
        }
        Self { any_port: true, ..*self }.bind()
    }
}

#[cfg(all(test, feature = "rpc"))]
mod tests;
