//! Tasks that the driver spawns: dials, handshakes and connections, delayed datagrams, DNS lookups,
//! port mapping.

use super::{Driver, Shared};
use crate::net::connection::Connection;
use crate::net::connection_handle::ConnectionHandle;
use crate::net::connector::Incoming;
use crate::net::inbox::Item;
use crate::net::limits::{HANDSHAKE_TIMEOUT, LOOPBACK_CONNECT, PENDING_DIALS, PENDING_LOOKUPS};
use crate::net::listener::Accepted;
use crate::net::pending_inbound::PendingSlot;
use crate::net::port_mapping::MappingRequest;
use crate::net::secure::{SecureError, Secured, Transport, secure_until};
use crate::net::stream::Stream;
use crate::proto::{ConnectionId, DialError, Direction, Event, Input, MessageStep, Timing};
use crate::wire::{Message, encode};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::time::Instant;

type SecuredStream = (Stream, Secured, Arc<ConnectionHandle>);

impl Driver {
    /// Spawns the task that secures an inbound connection and runs it.
    pub(super) fn accept(&mut self, accepted: Accepted<Incoming>) {
        let shared = Arc::clone(&self.shared);
        self.tasks.spawn(async move { shared.run_inbound(accepted).await });
    }

    /// Dials an address, secures the connection and runs it. If `from_port` is set, the dial comes
    /// from the listening port, and the node takes that role in the handshake.
    pub(super) fn dial(&mut self, address: SocketAddr, from_port: Option<Direction>) {
        let shared = Arc::clone(&self.shared);
        let dials = Arc::clone(&self.pending.dials);
        let has_room = dials.fetch_add(1, Ordering::Relaxed) < PENDING_DIALS;
        let direction = from_port.unwrap_or(Direction::Outbound);
        self.tasks.spawn(async move {
            let dialed = match has_room {
                true => shared.until_stopped(shared.dial(address, from_port)).await,
                false => Some(Err(DialError::Failed("too many concurrent dials".to_owned()))),
            };
            dials.fetch_sub(1, Ordering::Relaxed);
            match dialed {
                Some(Ok(stream)) => shared.run_connection(stream, address, direction, None).await,
                Some(Err(error)) if direction == Direction::Outbound => {
                    shared.send_result(Input::DialFailed { address, error })
                }
                Some(Err(_)) | None => {}
            }
        });
    }

    /// Sends a datagram, applying the link's loss, delay and duplication. The copies that survive
    /// are queued as ordinary messages of the connection.
    pub(super) fn send_datagram(
        &mut self,
        to: ConnectionId,
        message: &Arc<Message>,
        traced: Option<u64>,
    ) {
        let Some(handle) =
            self.connections.get(&to).map(|connection| Arc::clone(&connection.handle))
        else {
            return;
        };
        let priority = message.kind().priority();
        let (copies, is_cut) = handle.datagram_copies();
        let count = copies.iter().flatten().count();
        if let Some(event) = MessageStep::of_datagram(traced, count, is_cut) {
            self.publish(event);
        }

        for delay in copies.into_iter().flatten() {
            if delay.is_zero() {
                self.send(&[to], message, priority);
                continue;
            }
            let shared = Arc::clone(&self.shared);
            let handle = Arc::clone(&handle);
            let frame = encode(message);
            self.tasks.spawn(async move {
                if shared.until_stopped(tokio::time::sleep(delay)).await.is_some() {
                    handle.push_delayed_datagram(&frame, priority, Instant::now());
                }
            });
        }
    }

    /// Warns that a node with another transport has dialed this one.
    pub(super) fn warn_of_mismatch(&mut self, address: SocketAddr, theirs: Transport) {
        let Some(suppressed) = self.mismatch_warnings.check(self.now) else { return };
        let ours = self.shared.connector.credentials.transport();
        let text = format!(
            "{address} uses {theirs}, this node uses {ours}: start both with the same \
             --transport{suppressed}"
        );
        self.publish(Event::Warning { text });
    }

    pub(super) fn resolve(&mut self, name: String) {
        self.pending.lookups += 1;
        if self.pending.lookups > PENDING_LOOKUPS {
            let addresses = Err("too many pending lookups".to_owned());
            return self.shared.send_result(Input::Resolved { name, addresses });
        }
        let shared = Arc::clone(&self.shared);
        self.tasks.spawn(async move {
            if let Some(resolved) = shared.until_stopped(shared.dns.look_up(&name)).await {
                let addresses = resolved.map_err(|error| error.to_string());
                shared.send_result(Input::Resolved { name, addresses });
            }
        });
    }

    /// Keeps the node's port mapped until it shuts down.
    #[cfg_attr(
        not(feature = "upnp"),
        allow(unused_variables, clippy::unused_self, reason = "there are no requests")
    )]
    pub(super) fn spawn_mapping(&mut self, request: Option<MappingRequest>) {
        #[cfg(feature = "upnp")]
        if let Some(request) = request {
            let shared = Arc::clone(&self.shared);
            self.tasks.spawn(async move {
                request
                    .run(|input| shared.send_result(input), &shared.pause, shared.stopped())
                    .await;
            });
        }
    }
}

impl Shared {
    /// Runs `future`, except while the node is paused. Returns `None` if the node shuts down first.
    async fn until_stopped<T>(&self, future: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            output = self.pause.while_running(future) => Some(output),
            () = self.stopped() => None,
        }
    }

    /// Performs the transport's handshake of an inbound connection, and runs it until it ends.
    async fn run_inbound(&self, accepted: Accepted<Incoming>) {
        // The address's slot is held until the connection has ended.
        let Accepted { stream, address, pending_slot, address_slot: _address_slot } = accepted;

        let deadline = self.pause.deadline(self.transport_timeout());
        let securing = async {
            tokio::select! {
                biased;
                secured = self.connector.accept(stream) => secured,
                () = deadline.passed() => Err(SecureError::TimedOut),
            }
        };
        let secured = tokio::select! {
            biased;
            secured = self.until_stopped(securing) => secured,
            () = pending_slot.evicted() => return,
            () = pending_slot.deadline.passed() => return,
        };
        let (stream, secured) = match secured {
            Some(Ok(secured)) => secured,
            Some(Err(error)) => return self.report_failed_handshake(address, error),
            None => return,
        };

        // Drop the connection if its link is cut, because it would never have arrived.
        let Some(handle) = self.links.connect(secured.peer) else { return };
        if pending_slot.set_handle(&handle) {
            let stream = (stream, secured, handle);
            self.run_connection(stream, address, Direction::Inbound, Some(pending_slot)).await;
        }
    }

    fn report_failed_handshake(&self, address: SocketAddr, error: SecureError) {
        tracing::debug!(%address, %error, "cannot secure an inbound connection");
        if let SecureError::Incompatible { theirs, .. } = error {
            // The driver may have ended.
            let _ = self.inbox.send(Item::TransportMismatch { address, theirs }, None);
        }
    }

    async fn dial(
        &self,
        address: SocketAddr,
        from_port: Option<Direction>,
    ) -> Result<SecuredStream, DialError> {
        #[cfg(feature = "quic")]
        if let Some(endpoints) = &self.connector.quic {
            // Boxed, so that the connection's task does not keep the memory of its handshake.
            return Box::pin(self.dial_quic(endpoints, address)).await.map_err(
                |error| match error {
                    DialError::Full | DialError::Incompatible(_) => error,
                    other => DialError::OverQuic(Box::new(other)),
                },
            );
        }
        let began = Instant::now();
        let (stream, secured) = self.dial_tcp(address, from_port).await?;
        self.apply_link(stream, secured, address, began).await
    }

    async fn dial_tcp(
        &self,
        address: SocketAddr,
        from_port: Option<Direction>,
    ) -> Result<(Stream, Secured), DialError> {
        let deadline = self.pause.deadline(connect_timeout(&self.timing, address));
        let mut stream = tokio::select! {
            biased;
            connected = self.connector.connect(address, from_port) => {
                connected.map_err(|error| dial_error(&error))?
            }
            () = deadline.passed() => return Err(DialError::TimedOut),
        };

        let deadline = self.pause.deadline(self.transport_timeout());
        let direction = from_port.unwrap_or(Direction::Outbound);
        let secured =
            secure_until(&mut stream, &self.connector.credentials, direction, deadline.passed())
                .await;
        Ok((Stream::Tcp(stream), secured.map_err(handshake_error)?))
    }

    #[cfg(feature = "quic")]
    async fn dial_quic(
        &self,
        endpoints: &crate::net::quic::Endpoints,
        address: SocketAddr,
    ) -> Result<SecuredStream, DialError> {
        let began = Instant::now();
        let deadline = self.pause.deadline(self.transport_timeout());
        // UDP does not say why nothing answers, so the node asks over TCP when an answer is late.
        let explained = async {
            self.pause.deadline(connect_timeout(&self.timing, address)).passed().await;
            let error = self.dial_tcp(address, None).await.err().unwrap_or(DialError::TimedOut);
            if !matches!(error, DialError::Refused | DialError::Incompatible(_)) {
                deadline.passed().await;
            }
            error
        };
        let (stream, secured) = tokio::select! {
            biased;
            connected = endpoints.connect(address) => connected.map_err(handshake_error)?,
            error = explained => return Err(error),
        };
        self.apply_link(stream, secured, address, began).await
    }

    /// Applies the link conditions to a dialed connection, and fails the dial with a timeout if the
    /// link is cut.
    async fn apply_link(
        &self,
        stream: Stream,
        secured: Secured,
        address: SocketAddr,
        began: Instant,
    ) -> Result<SecuredStream, DialError> {
        let Some(handle) = self.links.connect(secured.peer) else {
            // The link is cut, which shows only once the handshake has named the peer. Act as if
            // the dial had got no answer, and let it time out.
            drop(stream);
            tokio::time::sleep_until(began + connect_timeout(&self.timing, address)).await;
            return Err(DialError::TimedOut);
        };
        Ok((stream, secured, handle))
    }

    /// Timeout of the transport's handshake. A user who allows more time for the whole handshake
    /// allows it for this part too.
    fn transport_timeout(&self) -> Duration {
        self.timing.handshake.max(HANDSHAKE_TIMEOUT)
    }

    /// Runs a secured connection until it ends.
    async fn run_connection(
        &self,
        stream: SecuredStream,
        address: SocketAddr,
        direction: Direction,
        slot: Option<PendingSlot>,
    ) {
        let (socket, Secured { peer, channel }, handle) = stream;
        let id = ConnectionId(self.next_connection.fetch_add(1, Ordering::Relaxed));
        if let Some(capture) = &self.capture {
            handle.tap.get_or_init(|| capture.tap(id));
        }
        let inbox = self.inbox.for_connection();
        let connected = Item::Connected {
            connection: id,
            address,
            direction,
            peer,
            handle: Arc::clone(&handle),
        };
        if inbox.send(connected, None).is_err() {
            return;
        }

        let connection = Connection {
            id,
            direction,
            channel,
            socket,
            handle,
            inbox,
            pending_slot: slot,
            timing: self.timing,
            largest_block: self.largest_block,
        };
        connection.run().await;
    }
}

/// Returns the timeout of a dial, which is shorter on loopback unless the user has set one.
fn connect_timeout(timing: &Timing, address: SocketAddr) -> Duration {
    let is_default = timing.connect == Timing::LAB.connect;
    if is_default && address.ip().to_canonical().is_loopback() {
        LOOPBACK_CONNECT
    } else {
        timing.connect
    }
}

fn handshake_error(error: SecureError) -> DialError {
    match error {
        SecureError::TimedOut => DialError::TimedOut,
        SecureError::Full => DialError::Full,
        SecureError::Incompatible { .. } => DialError::Incompatible(error.to_string()),
        SecureError::Io(error) if error.kind() == io::ErrorKind::ConnectionReset => {
            DialError::ConnectionReset
        }
        other => DialError::Failed(other.to_string()),
    }
}

fn dial_error(error: &io::Error) -> DialError {
    match error.kind() {
        io::ErrorKind::ConnectionRefused => DialError::Refused,
        io::ErrorKind::TimedOut => DialError::TimedOut,
        io::ErrorKind::ConnectionReset => DialError::ConnectionReset,
        _ => DialError::Failed(error.to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_default_timeout_is_shorter_on_loopback() {
        let chosen = Timing { connect: Duration::from_secs(2), ..Timing::LAB };
        for (address, seconds) in
            [("127.0.0.1:1", 1), ("[::1]:1", 1), ("[::ffff:127.0.0.1]:1", 1), ("192.0.2.1:1", 3)]
        {
            let address = address.parse().unwrap();
            assert_eq!(
                connect_timeout(&Timing::LAB, address),
                Duration::from_secs(seconds),
                "{address}"
            );
            assert_eq!(connect_timeout(&chosen, address), chosen.connect, "{address}");
        }
    }
}
