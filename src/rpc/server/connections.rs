//! The connections to the RPC server, and their limit.
//!
//! Each connection takes an open file, which peers and the database need too. So the server uses at
//! most a quarter of them, and a new connection replaces the one that has been idle for longest.

use crate::rpc::limits::CONNECTIONS;
use rumormill_node::util::lock;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use tokio::sync::Notify;
use tokio::time::Instant;

pub(crate) struct Connections {
    limit: usize,
    state: Mutex<Slots>,
}

#[derive(Default)]
struct Slots {
    last_number: u64,
    open: BTreeMap<u64, OpenConnection>,
}

struct OpenConnection {
    /// The number of requests and subscriptions that are active on the connection.
    busy: usize,
    /// When the connection was last busy.
    used: Instant,
    close: Arc<Notify>,
}

/// A connection's slot in the server's limited pool, which is freed when this is dropped.
pub(crate) struct ConnectionSlot {
    connections: Arc<Connections>,
    number: u64,
    close: Arc<Notify>,
}

/// A guard that marks a connection as busy, which protects it from eviction.
pub(crate) struct Busy<'a>(&'a ConnectionSlot);

impl Connections {
    pub(crate) fn new(limit: usize) -> Self {
        Self { limit, state: Mutex::default() }
    }

    /// Adds a connection, evicting the longest-idle one if the pool is full. Returns `None` if it
    /// is full and none is idle.
    pub(crate) fn add(self: &Arc<Self>) -> Option<ConnectionSlot> {
        let mut state = lock(&self.state);
        if state.open.len() >= self.limit {
            let idle = state.open.iter().filter(|(_, connection)| connection.busy == 0);
            let (number, _) = idle.min_by_key(|(_, connection)| connection.used)?;
            let number = *number;
            state.open.remove(&number)?.close.notify_one();
        }
        state.last_number += 1;
        let number = state.last_number;
        let close = Arc::<Notify>::default();
        state.open.insert(
            number,
            OpenConnection { busy: 0, used: Instant::now(), close: Arc::clone(&close) },
        );
        Some(ConnectionSlot { connections: Arc::clone(self), number, close })
    }
}

impl ConnectionSlot {
    /// Waits until this connection is evicted to make room for another one.
    pub(crate) async fn closed(&self) {
        self.close.notified().await;
    }

    pub(crate) fn busy(&self) -> Busy<'_> {
        self.change(1);
        Busy(self)
    }

    fn change(&self, by: isize) {
        if let Some(connection) = lock(&self.connections.state).open.get_mut(&self.number) {
            connection.busy = connection.busy.saturating_add_signed(by);
            connection.used = Instant::now();
        }
    }
}

impl Drop for Busy<'_> {
    fn drop(&mut self) {
        self.0.change(-1);
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        lock(&self.connections.state).open.remove(&self.number);
    }
}

/// Returns the RPC server's connection limit: a quarter of the files that this process may open, up
/// to [`CONNECTIONS`].
pub(crate) fn max_connections() -> usize {
    #[cfg(unix)]
    {
        let files = rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
        files.map_or(CONNECTIONS, |files| {
            usize::try_from(files / 4).unwrap_or(CONNECTIONS).clamp(8, CONNECTIONS)
        })
    }
    #[cfg(not(unix))]
    CONNECTIONS
}
