//! Publishes an RPC server's address in files, and moves the server to another port when a node
//! needs its current one.

use super::COMPONENT;
use super::access::Response;
use crate::error::CliError;
use crate::local::{DIRECTORIES_HEADER, Fingerprint};
use crate::rpc::limits::{ACCEPT_RETRY, PUBLISH_RETRY};
use crate::rpc::{Endpoint, ListenAddress, RpcContext, RpcDirectory};
use http::HeaderValue;
use rumormill_node::util::lock;
use rumormill_scenario::state::diagnosis::RPC_PORT;
use std::io;
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU16, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;
use tokio::time::Instant;

/// The HTTP path at which another of this user's nodes asks an RPC server to give up its port.
pub(super) const MOVE: &str = "/move";
/// How long a node waits for a server to leave its port. It takes milliseconds, unless the machine
/// is very busy.
const MOVE_TIMEOUT: Duration = Duration::from_secs(10);

/// The state of an RPC server's port: the files that publish its address, and whether it may move
/// to another port.
pub(super) struct Binding {
    /// The address of the node, if there is a single one.
    node: Option<SocketAddr>,
    /// The directories in which the server's address is published, or `None` once the server has
    /// stopped.
    pub directory: Mutex<Option<RpcDirectory>>,
    /// When to retry writing the address files after a failure, or `None` while they are up to
    /// date.
    retry: Mutex<Option<Instant>>,
    /// The port that the server should have, or 0 for any.
    wanted: AtomicU16,
    /// Whether the RPC server gives up its port when a node needs it.
    can_move: AtomicBool,
    /// Notified when the server has to move to another port.
    pub moves: Notify,
    context: Arc<RpcContext>,
}

impl Binding {
    pub(super) fn new(
        node: Option<SocketAddr>,
        directory: RpcDirectory,
        context: Arc<RpcContext>,
    ) -> Self {
        Self {
            node,
            directory: Mutex::new(Some(directory)),
            retry: Mutex::new(None),
            wanted: AtomicU16::new(0),
            can_move: AtomicBool::new(false),
            moves: Notify::new(),
            context,
        }
    }

    /// Writes the server's address to the files where other programs find it. If that fails, as on
    /// a full disk, it reports a failure until a later call succeeds, and returns the error.
    pub(super) fn publish(&self, address: SocketAddr) -> Option<String> {
        let result = lock(&self.directory).as_mut()?.publish(address, self.node);
        let error = result.err().map(|error| CliError::rpc_files(error).to_string());

        let retry = error.is_some().then(|| Instant::now() + PUBLISH_RETRY);
        let has_failed_before = std::mem::replace(&mut *lock(&self.retry), retry).is_some();
        if has_failed_before != error.is_some() {
            self.context.report(COMPONENT, error.clone());
        }
        error
    }

    /// Adds a header with the fingerprints of the server's directories, so that a client can tell
    /// if stale or copied files have led it here.
    pub(super) fn identify(&self, mut response: Response) -> Response {
        let directories = lock(&self.directory)
            .as_ref()
            .map(|directory| Fingerprint::join(directory.fingerprints()));
        if let Ok(value) = HeaderValue::from_str(&directories.unwrap_or_default()) {
            response.headers_mut().insert(DIRECTORIES_HEADER, value);
        }
        response
    }

    /// Forgets the directories that have been deleted since the last call, and returns whether
    /// there were any.
    pub(super) fn forget_deleted(&self) -> bool {
        lock(&self.directory).as_mut().is_some_and(RpcDirectory::forget_deleted)
    }

    /// Waits until [`Binding::publish`] has to be called again.
    pub(super) async fn retry_due(&self) {
        let Some(retry) = *lock(&self.retry) else { return std::future::pending().await };
        tokio::time::sleep_until(retry).await;
    }

    /// Sets the port that the RPC server should have, and reports a failure if `address` has a
    /// different one.
    pub(super) fn set_wanted(&self, address: SocketAddr, wanted: u16, can_move: bool) {
        self.wanted.store(wanted, Ordering::Relaxed);
        self.can_move.store(can_move, Ordering::Relaxed);
        self.report(address);
    }

    fn report(&self, address: SocketAddr) {
        let wanted = self.wanted.load(Ordering::Relaxed);
        let is_elsewhere = wanted != 0 && wanted != address.port();
        let text = || {
            format!("the RPC server is on {address}, because another program uses port {wanted}")
        };
        self.context.report(RPC_PORT, is_elsewhere.then(text));
    }

    /// Asks the server to move to another port, and returns whether it will.
    pub(super) fn request_move(&self) -> bool {
        let can_move = self.can_move.load(Ordering::Relaxed);
        if can_move {
            self.moves.notify_one();
        }
        can_move
    }

    /// Binds a listener on a different port from `listener`, and publishes the new address.
    pub(super) async fn move_from(&self, listener: &TcpListener) -> io::Result<TcpListener> {
        let listen = ListenAddress { address: listener.local_addr()?, any_port: true };
        // This yields another port, because the current one is still in use.
        let moved = listen.bind_for(self.node.map_or(0, |node| node.port()))?;
        let address = moved.local_addr()?;
        self.publish(address);
        self.report(address);
        Ok(moved)
    }
}

/// Posts to [`MOVE`]. Returns whether the server agreed.
async fn post_move(Endpoint { address, token, .. }: &Endpoint) -> io::Result<bool> {
    const AGREED: &[u8] = b"HTTP/1.1 200";
    let mut stream = TcpStream::connect(address).await?;
    let token = token
        .as_ref()
        .map(|token| format!("Authorization: Bearer {token}\r\n"))
        .unwrap_or_default();
    let headers = format!("Host: {address}\r\n{token}Content-Length: 0\r\nConnection: close");
    stream.write_all(format!("POST {MOVE} HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes()).await?;
    let mut status = [0; AGREED.len()];
    stream.read_exact(&mut status).await?;
    Ok(status == AGREED)
}

/// Asks the RPC server at an endpoint to give up its port, and waits until it has. Returns whether
/// it did.
pub(crate) async fn request_move(endpoint: &Endpoint) -> bool {
    let moving = async {
        let moves = post_move(endpoint).await?;
        while moves && TcpStream::connect(&endpoint.address).await.is_ok() {
            tokio::time::sleep(ACCEPT_RETRY / 10).await;
        }
        io::Result::Ok(moves)
    };
    matches!(tokio::time::timeout(MOVE_TIMEOUT, moving).await, Ok(Ok(true)))
}
