//! The steps from a builder to a running node. Each takes the options that it needs out of the
//! builder. All steps that can fail come before the node's task is spawned, so nothing keeps
//! running after an error.

use super::load::{Loaded, SavedState};
use super::{NodeBuilder, StartError};
use crate::chain::{KeyPair, NodeId};
use crate::net::clock::Clock;
use crate::net::connector::{Acceptor, Connector, Listener};
use crate::net::dns::DnsResolver;
use crate::net::driver::{Driver, Request, Shared, Sources};
use crate::net::inbox::{self, Inbox};
use crate::net::links::LinkTable;
use crate::net::node::{EventPublisher, Node, NodeClient, StopError};
use crate::net::pause_control::PauseControl;
use crate::net::secure::{Credentials, SecureError, Transport};
use crate::net::store_thread::{Storage, StoreThread};
use crate::net::tap::SharedCapture;
use crate::net::workers::Workers;
use crate::proto::{Command, Config, Input, NatTraversal, NodeBehavior, State};
use crate::wire::block_payload;
use std::mem;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::watch;
use tokio::task::JoinHandle;

impl NodeBuilder {
    pub(super) async fn start(mut self) -> Result<Node, StartError> {
        // Bind the port before opening the store: a port in use is the more likely mistake, and is
        // found faster.
        let port = self.take_port()?;
        let address = port.as_ref().map(|port| port.address);
        let mapping = self.upnp.map(|upnp| upnp.check(address)).transpose()?;
        note_address(&mut self.config, address);

        let Loaded { keys, saved, storage, warnings } =
            mem::take(&mut self.storage).load(Arc::clone(&self.spec)).await?;
        // The channel needs no bound, because it only carries the results of work that the driver
        // starts.
        let (result_sender, results) = unbounded_channel();
        let store = start_store(storage, result_sender.clone())?;

        let seed = self.seed.map_or_else(getrandom::u64, Ok).map_err(SecureError::from)?;
        let (connector, listener) = self.secure_transport(&keys, port)?;

        let id = keys.node_id();
        let (inbox_sender, inbox) = inbox::inbox();
        let shared = self.share_with_tasks(id, seed, connector, inbox_sender, result_sender);
        let events = EventPublisher::new(self.event_sink.take());
        let behavior = self.into_state_machine(keys, saved, seed, &shared.clock);

        let (request_sender, requests) = unbounded_channel();
        let driver = Driver::new(behavior, Arc::clone(&shared), store, events);
        let task = tokio::spawn(
            driver.run(Sources { requests, results, inbox, listener, mapping }, warnings),
        );
        Ok(node_handle(id, address, &shared, request_sender, task))
    }

    /// Binds the node's port, if it listens. How the port is bound depends on the mode of NAT
    /// traversal, so this settles that mode too.
    fn take_port(&mut self) -> Result<Option<Listener>, StartError> {
        self.config.traversal =
            possible_traversal(self.config.traversal, self.transport, self.listen);
        self.listen
            .map(|address| Listener::bind(address, self.transport, self.config.traversal))
            .transpose()
    }

    /// Sets up the transport with the node's keys, for the handshakes of both outbound and inbound
    /// connections.
    fn secure_transport(
        &mut self,
        keys: &KeyPair,
        port: Option<Listener>,
    ) -> Result<(Connector, Option<Acceptor>), StartError> {
        let credentials = Credentials::new(self.transport, keys)?;
        let address = port.as_ref().map(|port| port.address);
        let connector = Connector::new(
            credentials,
            address,
            mem::take(&mut self.origins),
            self.config.timing.pong,
        )?;
        let acceptor = port.map(|port| connector.listen(port, keys)).transpose()?;
        Ok((connector, acceptor))
    }

    /// Builds the context that the driver shares with its tasks, and fills in the defaults.
    fn share_with_tasks(
        &mut self,
        id: NodeId,
        seed: u64,
        connector: Connector,
        inbox: Inbox,
        results: UnboundedSender<Input>,
    ) -> Arc<Shared> {
        let workers = self.workers.take().unwrap_or_else(Workers::per_processor);
        if let Some(error) = workers.start_error() {
            let report = Command::Report { part: "workers".into(), error: Some(error) };
            // The report waits in the channel until the driver runs.
            let _ = results.send(Input::Command(report));
        }

        let clock = self.clock.take().unwrap_or_else(Clock::of_process);
        let pause = Arc::new(PauseControl::default());
        let links = Arc::new(LinkTable::new(seed, id, Arc::clone(&pause), self.config.bandwidth));
        let capture = self
            .capture
            .take()
            .map(|scope| SharedCapture::new(scope, self.transport.name(), clock.clone()));
        Arc::new(Shared {
            connector,
            chain: self.spec.chain,
            largest_block: block_payload(self.spec.most_transactions()),
            timing: self.config.timing,
            traversal: self.config.traversal,
            clock,
            workers,
            dns: self.dns.take().unwrap_or_else(DnsResolver::system),
            mining: mem::take(&mut self.mining),
            links,
            pause,
            capture,
            inbox,
            results,
            next_connection: AtomicU64::new(1),
            stopping: watch::Sender::new(false),
        })
    }

    /// Creates the state machine from the saved state, with its custom protocols and the behavior
    /// that wraps it, if any.
    fn into_state_machine(
        self,
        keys: KeyPair,
        saved: SavedState,
        seed: u64,
        clock: &Clock,
    ) -> Box<dyn NodeBehavior> {
        let mut state = State::new(self.config, keys, saved.ledger, seed, clock.now());
        state.restore_payments(saved.payments);
        state.restore_protocol_data(saved.protocol_data);
        if let Some(addresses) = &saved.addresses {
            state.restore_addresses(addresses, clock.now());
        }
        for protocol in self.protocols {
            state.add_protocol(protocol);
        }

        match self.behavior {
            Some(wrap) => wrap(state),
            None => Box::new(state),
        }
    }
}

/// Returns the wanted mode of NAT traversal, or falls back to reachability checks if hole punching
/// is impossible.
///
/// Punching needs a TCP port that dials share, and that other machines reach. Windows allows the
/// sharing only if any other program may take the port too.
fn possible_traversal(
    wanted: NatTraversal,
    transport: Transport,
    listen: Option<SocketAddr>,
) -> NatTraversal {
    let is_hidden = listen.is_some_and(|address| address.ip().is_loopback());
    let can_punch = transport != Transport::Quic && !is_hidden && !cfg!(windows);
    if wanted == NatTraversal::Punching && !can_punch { NatTraversal::Checks } else { wanted }
}

/// Completes the configuration with the address on which the node listens. A port or an address
/// that the user has set stays.
fn note_address(config: &mut Config, listening: Option<SocketAddr>) {
    config.listen = listening.map(|address| address.ip());
    let Some(address) = listening else { return };
    if config.port == 0 {
        config.port = address.port();
    }
    // A node that listens on all addresses does not know at which one others reach it.
    if config.address.is_none() && !address.ip().is_unspecified() {
        config.address = Some(address);
    }
}

fn start_store(
    storage: Storage,
    results: UnboundedSender<Input>,
) -> Result<StoreThread, StartError> {
    // The driver may have ended.
    let store = StoreThread::start(storage, move |input| drop(results.send(input)));
    store.map_err(|error| StartError::System(format!("thread for the store: {error}")))
}

fn node_handle(
    id: NodeId,
    address: Option<SocketAddr>,
    shared: &Shared,
    requests: UnboundedSender<Request>,
    task: JoinHandle<Result<(), StopError>>,
) -> Node {
    Node {
        client: NodeClient::of_task(id, &requests),
        address,
        _requests: requests,
        pause: Arc::clone(&shared.pause),
        links: Arc::clone(&shared.links),
        capture: shared.capture.clone(),
        task,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn address(text: &str) -> Option<SocketAddr> {
        Some(text.parse().unwrap())
    }

    #[test]
    fn node_that_cannot_punch_still_checks_its_address() {
        use NatTraversal::{Checks, Off, Punching};
        let with_shared_port = if cfg!(windows) { Checks } else { Punching };
        assert_eq!(
            possible_traversal(Punching, Transport::Noise, address("0.0.0.0:8080")),
            with_shared_port
        );
        assert_eq!(possible_traversal(Punching, Transport::Quic, address("0.0.0.0:8080")), Checks);
        assert_eq!(
            possible_traversal(Punching, Transport::Noise, address("127.0.0.1:8080")),
            Checks
        );
        assert_eq!(possible_traversal(Off, Transport::Quic, address("127.0.0.1:8080")), Off);
    }

    #[test]
    fn listening_address_fills_only_what_is_unset_and_known() {
        let mut config = Config::default();
        note_address(&mut config, address("0.0.0.0:8080"));
        assert_eq!((config.port, config.address), (8080, None));

        note_address(&mut config, address("10.0.0.1:8081"));
        assert_eq!((config.port, config.address), (8080, address("10.0.0.1:8081")));

        note_address(&mut config, address("10.0.0.2:8082"));
        assert_eq!(config.address, address("10.0.0.1:8081"));
    }
}
