//! Starts the RPC server of a session, and keeps servers off the ports that nodes need.

use crate::error::CliError;
use crate::local::{self, NodeIdentity, Query};
use crate::output::write_stderr;
use crate::rpc::{self, ListenAddress, PORT_OFFSET, RpcDirectory, RpcServer};
use rumormill_node::Node;
use rumormill_node::net::bind_tcp;
use rumormill_node::proto::{Command, Time};
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::model::LogLevel;
use std::io::ErrorKind;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::Path;

/// Starts the server of a single node. If that is impossible, as in a build without it, the node
/// reports that and runs without it. `wanted` is the address that the user has chosen for the
/// node's peers.
pub(crate) fn start_for_node(
    listen: ListenAddress,
    context: rpc::RpcContext,
    name: Option<String>,
    wanted: SocketAddr,
    node: &Node,
    data_directory: Option<&Path>,
) -> Result<Option<RpcServer>, CliError> {
    let failed = |error| {
        CliError::Runtime(format!("--rpc-port: cannot listen on {}: {error}", listen.address))
    };
    let identity = NodeIdentity { name, id: node.id().to_string() };
    let directory = directory_for(&context, data_directory).identified_as(identity);
    let chosen = public_address(wanted, node);
    let listener = listen.bind_for(wanted.port()).map_err(failed)?;
    match RpcServer::start(listener, chosen, directory, context) {
        Ok(server) => {
            server.set_wanted_port(listen.address.port(), listen.any_port);
            Ok(Some(server))
        }
        // The token that the user has set is not valid.
        Err(error) if error.kind() == ErrorKind::InvalidInput => Err(CliError::rpc_files(error)),
        Err(error) => {
            node.command(Command::Report {
                part: "rpc".into(),
                error: Some(CliError::rpc_files(error).to_string()),
            });
            Ok(None)
        }
    }
}

/// Returns the address by which commands refer to a node: the one that the user chose, or the
/// actual one if the user asked for any free port.
pub(super) fn public_address(wanted: SocketAddr, node: &Node) -> Option<SocketAddr> {
    if wanted.port() == 0 { node.address() } else { Some(wanted) }
}

/// Whether a cluster's RPC server was requested by the user, or is started by default.
#[derive(Clone, Copy)]
pub(crate) enum ClusterServer {
    /// An RPC server that `--rpc` or `--rpc-listen` has asked for at this address. Port 0 means any
    /// free port.
    Requested(SocketAddr),
    /// An RPC server that is started without being asked for. It picks its port as a single node's
    /// server does, and the cluster keeps running if the server fails.
    Default,
}

impl ClusterServer {
    /// Refuses a requested port that is in use, before the run creates its recording.
    pub(crate) fn check_port(self) -> Result<(), CliError> {
        let Self::Requested(address) = self else { return Ok(()) };
        bind_tcp(address).map_err(|error| cannot_listen(address, &error))?;
        Ok(())
    }
}

fn cannot_listen(address: SocketAddr, error: &std::io::Error) -> CliError {
    CliError::Runtime(match error.kind() {
        ErrorKind::AddrNotAvailable => {
            format!("--rpc-listen: {} is no address of this machine: {error}", address.ip())
        }
        _ => format!("--rpc: cannot listen on port {}: {error}", address.port()),
    })
}

/// Starts the server of a cluster, and says where it is. `first_port` is that of its first node, if
/// the user has chosen it.
pub(crate) fn start_for_cluster(
    server: ClusterServer,
    first_port: Option<u16>,
    data_directory: Option<&Path>,
    context: rpc::RpcContext,
    start: Time,
) -> Result<Option<RpcServer>, CliError> {
    let run = context.run.clone();
    let log = |level, text| {
        run.control(start, RunEvent::Log { level, node: None, target: "rpc".to_owned(), text })
    };
    let directory = directory_for(&context, data_directory);

    let started = match server {
        // The failure of a requested server is fatal, unlike that of a default one.
        ClusterServer::Requested(address) => {
            let listen = ListenAddress { address, any_port: false };
            let listener = listen.bind().map_err(|error| cannot_listen(address, &error))?;
            let server = RpcServer::start(listener, None, directory, context)
                .map_err(CliError::rpc_files)?;
            write_stderr(format_args!("{}", server.describe()));
            Ok(server)
        }
        ClusterServer::Default => start_default_server(first_port, directory, context),
    };

    match &started {
        Ok(server) => log(LogLevel::Info, server.describe()),
        Err(error) => {
            let text = format!("the cluster runs without an RPC server: {error}");
            write_stderr(format_args!("warning: {text}"));
            log(LogLevel::Warn, text);
        }
    }
    Ok(started.ok())
}

/// Starts a cluster's default server on loopback, preferably at [`PORT_OFFSET`] from its first
/// node.
fn start_default_server(
    first_port: Option<u16>,
    directory: RpcDirectory,
    context: rpc::RpcContext,
) -> std::io::Result<RpcServer> {
    let wanted = first_port.and_then(|port| port.checked_add(PORT_OFFSET)).unwrap_or(0);
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, wanted));
    let listener = ListenAddress { address, any_port: true }.bind_for(first_port.unwrap_or(0))?;

    let server = RpcServer::start(listener, None, directory.unrequested(), context)?;
    server.set_wanted_port(wanted, true);
    Ok(server)
}

/// Returns the address on which the node should listen for peers, along with an explanation if that
/// isn't the `wanted` one.
///
/// Another node's RPC server on the wanted port doesn't keep this node from starting. If the server
/// is one of the user's, and has the port only by default, it's asked to move. Otherwise the node
/// takes any free port. If any other program has the port, the address is returned unchanged, and
/// the start fails.
pub(crate) async fn claim_peer_port(wanted: SocketAddr) -> (SocketAddr, Option<String>) {
    let port = wanted.port();
    let is_in_use = || bind_tcp(wanted).is_err_and(|error| error.kind() == ErrorKind::AddrInUse);
    if port == 0 || !is_in_use() {
        return (wanted, None);
    }
    if let Some(server) =
        local::find(&Query::port(port)).servers().iter().find(|server| server.port() == Some(port))
        && rpc::request_move(&server.endpoint).await
    {
        return (wanted, None);
    }
    if !rpc::is_server(local::reachable(wanted)).await {
        return (wanted, None);
    }
    let error = format!(
        "peers cannot reach this node on port {port}, which the RPC server of another node uses. \
         It listens on another port. Start that node with another --rpc-port, or this one with \
         another PORT"
    );
    (SocketAddr::new(wanted.ip(), 0), Some(error))
}

/// Returns the directory in which an RPC server publishes its address. Also tells the run about its
/// data directory, whose size the server reports.
fn directory_for(context: &rpc::RpcContext, data_directory: Option<&Path>) -> RpcDirectory {
    let Some(path) = data_directory else { return RpcDirectory::temporary() };
    context.run.set_directory(path);
    RpcDirectory::of_node(path)
}
