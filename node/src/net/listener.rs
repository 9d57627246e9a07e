//! Accepts TCP connections, and filters them before any cryptography: banned addresses, connections
//! per address, a full node.

use super::StartError;
use super::limits::{ACCEPT_RECOVERY, ACCEPT_RETRY, FULL_REFUSAL_READ, REFERRALS};
use super::pause_control::PauseControl;
use super::pending_inbound::{PendingInbound, PendingSlot};
use super::rejection::{Rejection, RejectionLog};
use super::secure::ConnectionRefusal;
use super::sockets::bind_tcp;
use crate::proto::{Admission, Time, canonical, host};
use crate::util::{TokenBucket, lock};
use std::collections::HashMap;
use std::future::Future;
use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

/// An accepted connection.
pub(super) struct Accepted<S = TcpStream> {
    pub stream: S,
    /// The remote address. IPv4-mapped addresses are converted to IPv4.
    pub address: SocketAddr,
    /// The connection's slot among the pending handshakes, held until its own is complete.
    pub pending_slot: PendingSlot,
    /// The connection's slot in the limit per IP address, held until it ends.
    pub address_slot: AddressSlot,
}

/// Binds a TCP listener to `address`, and returns it with the address that it actually got.
pub(super) fn bind(address: SocketAddr) -> Result<(TcpListener, SocketAddr), StartError> {
    let failed = |source| StartError::Listen { address, source };
    let listener = bind_tcp(address).and_then(TcpListener::from_std).map_err(failed)?;
    let bound = listener.local_addr().map_err(failed)?;
    Ok((listener, bound))
}

/// A source of inbound connections: a [`TcpListener`], or a mock in tests.
pub(super) trait Source: Send {
    type Stream: Send;

    fn accept(&mut self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;

    /// Closes an unwanted connection, after sending it the refusal if there is one.
    fn refuse(&mut self, stream: Self::Stream, refusal: Option<ConnectionRefusal>);
}

impl Source for TcpListener {
    type Stream = TcpStream;

    async fn accept(&mut self) -> io::Result<(TcpStream, SocketAddr)> {
        TcpListener::accept(self).await
    }

    /// Sends the refusal and closes the connection, without waiting: the ten bytes fit into the
    /// buffer of a new socket. It first reads what has arrived, because closing with unread data
    /// would reset the connection and discard the refusal.
    fn refuse(&mut self, stream: TcpStream, refusal: Option<ConnectionRefusal>) {
        let (Some(refusal), Ok(mut stream)) = (refusal, stream.into_std()) else { return };
        // If either fails, the connection closes without a refusal.
        let _ = stream.read(&mut [0; FULL_REFUSAL_READ]);
        let _ = stream.write(&refusal.bytes());
    }
}

/// Accepts connections until the task is aborted. Each must complete its handshake within
/// `handshake`.
///
/// While all slots for pending connections are taken and none can be evicted, further connections
/// wait in the system's queue. `report` is called with an error when connections cannot be
/// accepted, and with `None` when that is over. `warn` gets the refusals that the user may not
/// intend.
pub(super) async fn accept_connections<S: Source>(
    mut source: S,
    filter: Arc<ConnectionFilter>,
    pause: Arc<PauseControl>,
    accepted: mpsc::Sender<Accepted<S::Stream>>,
    handshake: Duration,
    report: impl Fn(Option<String>),
    warn: impl Fn(String),
) {
    let mut rejections = RejectionLog::default();
    let pending = Arc::new(PendingInbound::new(pause));
    let mut retry = ACCEPT_RETRY.0;
    let start = Instant::now();
    // When the listener counts as recovered from its last accept error, if there was one.
    let mut recovers_at: Option<Instant> = None;
    loop {
        if recovers_at.is_some_and(|at| at <= Instant::now()) {
            recovers_at = None;
            report(None);
        }
        let recovery = sleep_until(recovers_at.unwrap_or_else(Instant::now));
        let result = tokio::select! {
            result = source.accept() => result,
            () = recovery, if recovers_at.is_some() => continue,
        };
        match result {
            Ok((stream, address)) => {
                retry = ACCEPT_RETRY.0;
                let address = canonical(address);
                let now = Time::default() + start.elapsed();
                let address_slot = match filter.check(address.ip(), now) {
                    Ok(slot) => slot,
                    Err(rejection) => {
                        source.refuse(stream, rejection.answer());
                        rejections.report(rejection, address.ip(), now, &warn);
                        continue;
                    }
                };
                pending.slot_available().await;
                let pending_slot = pending.add(address.ip(), handshake);
                let connection = Accepted { stream, address, pending_slot, address_slot };
                if accepted.send(connection).await.is_err() {
                    return;
                }
            }
            // The peer closed the connection before it was accepted. On macOS, it may then have no
            // valid address.
            Err(error)
                if matches!(
                    error.kind(),
                    io::ErrorKind::ConnectionAborted | io::ErrorKind::InvalidInput
                ) => {}
            Err(error) => {
                // Most likely there are no free file descriptors. They are freed as connections
                // end.
                let is_first_error = recovers_at.is_none();
                recovers_at = Some(Instant::now() + ACCEPT_RECOVERY);
                if is_first_error {
                    report(Some(format!("cannot accept connections: {error}")));
                }
                sleep(retry).await;
                retry = (retry * 2).min(ACCEPT_RETRY.1);
            }
        }
    }
}

/// Decides which connections the listener accepts, by the node's latest [`Admission`].
#[derive(Default)]
pub(super) struct ConnectionFilter {
    state: Mutex<FilterState>,
}

#[derive(Default)]
struct FilterState {
    admission: Admission,
    /// The number of open inbound connections from each [`host`].
    connections: HashMap<IpAddr, usize>,
    /// The rate limit on the connections that a full node accepts only to refer them to other
    /// nodes.
    referrals: TokenBucket,
}

impl ConnectionFilter {
    /// Sets the rules for admitting inbound connections. They apply to new connections only.
    pub(super) fn set_admission(&self, admission: Admission) {
        lock(&self.state).admission = admission;
    }

    pub(super) fn check(self: &Arc<Self>, ip: IpAddr, now: Time) -> Result<AddressSlot, Rejection> {
        let host = host(ip);
        let mut state = lock(&self.state);
        let FilterState { admission, connections, referrals } = &mut *state;
        let count = connections.get(&host).copied().unwrap_or_default();
        if admission.banned.binary_search(&host).is_ok() {
            return Err(Rejection::Banned);
        }
        if let Some(limit) = admission.per_ip
            && count >= limit
        {
            return Err(Rejection::PerAddress(limit));
        }
        if admission.full && !referrals.take(1, &REFERRALS, now) {
            return Err(Rejection::Full);
        }
        connections.insert(host, count + 1);
        Ok(AddressSlot { filter: Arc::clone(self), host })
    }
}

/// Counts a connection toward the limit of its address, until it is dropped.
pub(super) struct AddressSlot {
    filter: Arc<ConnectionFilter>,
    host: IpAddr,
}

impl Drop for AddressSlot {
    fn drop(&mut self) {
        let mut state = lock(&self.filter.state);
        if let Some(count) = state.connections.get_mut(&self.host) {
            *count -= 1;
            if *count == 0 {
                state.connections.remove(&self.host);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::limits::{PENDING_GRACE, PENDING_INBOUND};
    use super::*;
    use std::collections::VecDeque;
    use tokio::time::timeout;

    const LONG: Duration = Duration::from_secs(1_000);

    /// Returns these results, then waits forever.
    struct Script(VecDeque<io::Result<u32>>);

    impl Source for Script {
        type Stream = u32;

        fn refuse(&mut self, stream: u32, _: Option<ConnectionRefusal>) {
            panic!("connection {stream} was refused");
        }

        async fn accept(&mut self) -> io::Result<(u32, SocketAddr)> {
            match self.0.pop_front() {
                Some(Ok(stream)) => Ok((stream, "[::ffff:10.0.0.1]:7".parse().unwrap())),
                Some(Err(error)) => Err(error),
                None => std::future::pending().await,
            }
        }
    }

    /// `EMFILE` on Linux and macOS: the process has no free file descriptor.
    fn no_descriptors() -> io::Result<u32> {
        Err(io::Error::from_raw_os_error(24))
    }

    fn start(
        script: VecDeque<io::Result<u32>>,
    ) -> (mpsc::Receiver<Accepted<u32>>, tokio::task::JoinHandle<()>) {
        start_with(script, |_| {})
    }

    fn start_with(
        script: VecDeque<io::Result<u32>>,
        report: impl Fn(Option<String>) + Send + Sync + 'static,
    ) -> (mpsc::Receiver<Accepted<u32>>, tokio::task::JoinHandle<()>) {
        let (sender, accepted) = mpsc::channel(2 * PENDING_INBOUND);
        (
            accepted,
            tokio::spawn(accept_connections(
                Script(script),
                Arc::default(),
                Arc::default(),
                sender,
                LONG,
                report,
                drop,
            )),
        )
    }

    #[tokio::test(start_paused = true)]
    async fn failure_to_accept_is_reported_until_it_is_over() {
        let (sender, mut reports) = mpsc::unbounded_channel();
        let script = [no_descriptors(), no_descriptors(), Ok(1), no_descriptors()].into();
        let began = Instant::now();
        let (_accepted, task) =
            start_with(script, move |report| sender.send((began.elapsed(), report)).unwrap());
        let (at, error) = reports.recv().await.unwrap();
        assert!(
            at.is_zero()
                && error
                    .as_ref()
                    .is_some_and(|error| error.starts_with("cannot accept connections: ")),
            "{error:?}"
        );
        // A minute after the last of three errors.
        let (at, error) = reports.recv().await.unwrap();
        assert_eq!((at.as_secs(), error), (60, None));
        task.abort();
    }

    #[tokio::test(start_paused = true)]
    async fn accept_errors_are_retried_with_growing_pauses() {
        let errors = |count| (0..count).map(|_| no_descriptors());
        let (mut accepted, task) =
            start(errors(7).chain([Ok(1)]).chain(errors(1)).chain([Ok(2)]).collect());
        let began = Instant::now();
        let first = accepted.recv().await.unwrap();
        // 50 + 100 + 200 + 400 + 800 + 1,000 + 1,000.
        assert_eq!((first.stream, began.elapsed().as_millis()), (1, 3_550));
        assert_eq!(first.address, "10.0.0.1:7".parse().unwrap());
        // After a success, pauses start with the shortest again.
        let second = accepted.recv().await.unwrap();
        assert_eq!((second.stream, began.elapsed().as_millis()), (2, 3_600));
        task.abort();
    }

    #[tokio::test(start_paused = true)]
    async fn pending_connections_are_limited_and_failed_ones_do_not_count() {
        let failures = (0..PENDING_INBOUND).map(|_| no_descriptors());
        let aborted = (0..PENDING_INBOUND).map(|_| Err(io::ErrorKind::ConnectionAborted.into()));
        let connections = (0..PENDING_INBOUND as u32 + 2).map(Ok);
        let (mut accepted, task) = start(failures.chain(aborted).chain(connections).collect());
        let mut pending = Vec::new();
        for _ in 0..PENDING_INBOUND {
            pending.push(accepted.recv().await.unwrap());
        }
        assert!(timeout(PENDING_GRACE / 2, accepted.recv()).await.is_err(), "one too many");
        pending.pop();
        let last = accepted.recv().await.unwrap();
        assert_eq!(last.stream, PENDING_INBOUND as u32);
        // The next one waits until the oldest can be evicted.
        assert!(timeout(PENDING_GRACE / 4, accepted.recv()).await.is_err(), "one too many");
        pending[0].pending_slot.evicted().await;
        assert_eq!(accepted.recv().await.unwrap().stream, PENDING_INBOUND as u32 + 1);
        task.abort();
    }

    fn ip(text: &str) -> IpAddr {
        text.parse().unwrap()
    }

    fn accept(filter: &Arc<ConnectionFilter>, from: &str) -> Option<AddressSlot> {
        filter.check(ip(from), Time::default()).ok()
    }

    #[test]
    fn connections_per_address_are_limited() {
        let filter = Arc::new(ConnectionFilter::default());
        let mut slots: Vec<_> = (0..5).map(|_| accept(&filter, "10.0.0.1").unwrap()).collect();
        // Open connections stay, and count.
        filter.set_admission(Admission { per_ip: Some(3), ..Admission::default() });
        assert!(accept(&filter, "10.0.0.1").is_none() && accept(&filter, "10.0.0.2").is_some());
        slots.truncate(3);
        assert!(matches!(
            filter.check(ip("10.0.0.1"), Time::default()),
            Err(Rejection::PerAddress(3))
        ));
        slots.truncate(2);
        assert!(accept(&filter, "10.0.0.1").is_some());
        slots.clear();
        assert!(lock(&filter.state).connections.is_empty(), "closed connections take no memory");
    }

    #[test]
    fn banned_addresses_get_no_answer_even_if_the_node_is_full() {
        let filter = Arc::new(ConnectionFilter::default());
        let banned: Arc<[IpAddr]> = [ip("10.0.0.1"), ip("10.0.0.7"), ip("2001:db8::")].into();
        filter.set_admission(Admission { full: true, banned: Arc::clone(&banned), per_ip: None });
        for banned in banned.iter() {
            assert!(matches!(filter.check(*banned, Time::default()), Err(Rejection::Banned)));
        }
        // Some are accepted, so that the node can name others to them.
        let accepted = (0..1_000).filter(|_| accept(&filter, "10.0.0.2").is_some()).count();
        assert_eq!(accepted as u64, REFERRALS.burst);
        assert!(matches!(filter.check(ip("10.0.0.2"), Time::default()), Err(Rejection::Full)));
        assert!(lock(&filter.state).connections.is_empty());
        filter.set_admission(Admission { banned, ..Admission::default() });
        assert!(accept(&filter, "10.0.0.2").is_some() && accept(&filter, "10.0.0.7").is_none());
    }

    /// A host with an IPv6 address usually has a whole /64.
    #[test]
    fn ipv6_addresses_of_one_host_count_together() {
        let filter = Arc::new(ConnectionFilter::default());
        filter.set_admission(Admission { per_ip: Some(2), ..Admission::default() });
        let mut slots = vec![
            accept(&filter, "2001:db8:1:2::1").unwrap(),
            accept(&filter, "2001:db8:1:2:ffff::9").unwrap(),
        ];
        assert!(
            accept(&filter, "2001:db8:1:2::3").is_none()
                && accept(&filter, "2001:db8:1:3::1").is_some()
        );
        slots.pop();
        slots.push(accept(&filter, "2001:db8:1:2::3").unwrap());
        // Unique local addresses count separately: the nodes of a lab may share a /64.
        slots.extend((1..5).map(|n| accept(&filter, &format!("fd00::{n}")).unwrap()));
        slots.clear();
        assert!(lock(&filter.state).connections.is_empty());
        filter.set_admission(Admission {
            banned: [ip("2001:db8:1:2::")].into(),
            ..Admission::default()
        });
        assert!(matches!(
            filter.check(ip("2001:db8:1:2::1"), Time::default()),
            Err(Rejection::Banned)
        ));
    }
}
