//! What every component needs to handle an input.

use super::counters::Metrics;
use super::dials::{DialPurpose, Dials};
use super::timers::{Timer, Timers};
use super::uplink::Uplink;
use super::{Config, ConnectionId, Direction, DropReason, Event, Mining, Output, Time};
use crate::chain::{BlockId, ChainId, Hash256, Header, KeyPair, NodeId};
use crate::small_map::SmallMap;
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use sha2::{Digest, Sha256};
use std::borrow::Cow;
use std::net::SocketAddr;
use std::time::Duration;

/// The time of the current input, the node's identity and configuration, and where outputs go.
pub(super) struct Context {
    pub(super) now: Time,
    pub(super) config: Config,
    pub(super) keys: KeyPair,
    pub(super) id: NodeId,
    pub(super) chain: ChainId,
    /// The genesis block id that the node presents to peers; see [`genesis_in_realm`].
    pub(super) genesis: BlockId,
    /// Shift of the node's clock in milliseconds.
    pub(super) clock_skew: i64,
    /// Simulated extra bytes that each block takes up on links. Nodes relay a block as if it had
    /// the padded size.
    pub(super) block_padding: usize,
    /// Whether the node is shutting down after [`Command::Shutdown`](super::Command::Shutdown), and
    /// so takes no new connections or work.
    pub(super) stopping: bool,
    /// Whether [`Command::Offline`](super::Command::Offline) has taken the node off the network.
    pub(super) is_offline: bool,
    /// How fast the node mined before its mining was last changed, if it has ever mined.
    pub(super) earlier_mining: Option<Mining>,
    pub(super) rng: ChaCha8Rng,
    pub(super) timers: Timers,
    pub(super) uplink: Uplink,
    pub(super) dials: Dials,
    pub(super) metrics: Metrics,
    /// The components that are currently failing, each with its error message; see
    /// [`Failure`](super::Failure).
    pub(super) failures: SmallMap<Cow<'static, str>, String>,
    pub(super) out: Vec<Output>,
    /// The id of the latest request to the driver or to a peer.
    requests: u64,
}

/// Returns the most that [`Context::set_timer_with_jitter`] adds to `interval`.
pub(super) fn longest_jitter(interval: Duration) -> Duration {
    interval / 10
}

/// Returns the genesis id that nodes present in the realm (a named private network). All other
/// nodes take it for another chain, even releases that don't know about realms.
pub(super) fn genesis_in_realm(genesis: BlockId, realm: Option<&str>) -> BlockId {
    let Some(realm) = realm else { return genesis };
    let digest = Sha256::new()
        .chain_update(b"rumormill/realm/1")
        .chain_update(genesis.0)
        .chain_update(realm);
    BlockId(digest.finalize().into())
}

impl Context {
    pub(super) fn new(
        config: Config,
        keys: KeyPair,
        chain: ChainId,
        genesis: BlockId,
        seed: u64,
        now: Time,
    ) -> Self {
        let genesis = genesis_in_realm(genesis, config.realm.as_deref());
        Self {
            now,
            uplink: Uplink::new(config.bandwidth.total),
            config,
            id: keys.node_id(),
            keys,
            chain,
            genesis,
            clock_skew: 0,
            block_padding: 0,
            stopping: false,
            is_offline: false,
            earlier_mining: None,
            rng: ChaCha8Rng::seed_from_u64(seed),
            timers: Timers::default(),
            dials: Dials::default(),
            metrics: Metrics::default(),
            failures: SmallMap::new(),
            out: Vec::new(),
            requests: 0,
        }
    }

    pub(super) fn event(&mut self, event: Event) {
        self.out.push(Output::Event(event));
    }

    pub(super) const fn may_dial(&self) -> bool {
        !self.stopping && !self.is_offline
    }

    /// Reports a block, transaction or published message that the node does not relay.
    pub(super) fn report_dropped(
        &mut self,
        id: Hash256,
        connection: ConnectionId,
        reason: DropReason,
    ) {
        self.metrics.count_drop(reason);
        self.event(Event::Dropped { id, connection, reason });
    }

    /// Emits an event that lists the peers to which a block, transaction or published message was
    /// relayed, if the configuration asks for such events.
    pub(crate) fn report_relayed(&mut self, id: Hash256, to: &[ConnectionId]) {
        if self.config.reports_transfers && !to.is_empty() {
            self.event(Event::Relayed { id, to: to.to_vec() });
        }
    }

    /// Dials an address from any port.
    pub(super) fn dial(&mut self, address: SocketAddr, purpose: DialPurpose) {
        self.dials.begin(address, purpose);
        self.out.push(Output::Dial(address));
    }

    /// Dials an address from the listening port, taking the initiator's role in the handshakes.
    pub(super) fn dial_from_port(&mut self, address: SocketAddr, purpose: DialPurpose) {
        self.dials.begin(address, purpose);
        self.out.push(Output::DialFromPort { address, direction: Direction::Outbound });
    }

    /// Looks up the addresses of a host name.
    pub(super) fn resolve(&mut self, name: &str) {
        self.out.push(Output::Resolve(name.to_owned()));
    }

    /// Emits a warning about a one-time event. See [`Context::fail`] for lasting failures.
    pub(super) fn warn(&mut self, text: String) {
        self.event(Event::Warning { text });
    }

    /// Marks a component of the node as failing, until [`Context::recover`], and emits a warning.
    pub(super) fn fail(&mut self, part: impl Into<Cow<'static, str>>, error: String) {
        self.failures.insert(part.into(), error.clone());
        self.warn(error);
    }

    /// Clears a component's failure, if it had one, and emits `text` as a warning.
    pub(super) fn recover(&mut self, part: &str, text: String) {
        if self.failures.remove(part).is_some() {
            // The recovery is a warning, because the failure was one too.
            self.warn(text);
        }
    }

    /// Records that a component outside the state machine is failing or, without an `error`,
    /// working again. Repeating the same report has no effect.
    pub(super) fn report(&mut self, part: Cow<'static, str>, error: Option<String>) {
        match (self.failures.get(&part), error) {
            (known, Some(error)) if known != Some(&error) => self.fail(part, error),
            (Some(known), None) => {
                // Only the error's first sentence is repeated. Any further ones are advice, which
                // no longer applies.
                let complaint = known.split_once(". ").map_or(known.as_str(), |(first, _)| first);
                let text = format!("resolved: {complaint}");
                self.recover(&part, text);
            }
            _ => {}
        }
    }

    /// Sets a timer that fires `after` the current input.
    pub(super) fn set_timer(&mut self, after: Duration, timer: Timer) {
        self.timers.set(self.now + after, timer);
    }

    /// Sets a timer with up to 10% of random extra delay, so that nodes that started together don't
    /// act in lockstep. Returns when it fires.
    pub(super) fn set_timer_with_jitter(&mut self, after: Duration, timer: Timer) -> Time {
        let at = self.now + after + self.jitter(longest_jitter(after));
        self.timers.set(at, timer);
        at
    }

    /// Returns a random duration of up to `most`.
    pub(super) fn jitter(&mut self, most: Duration) -> Duration {
        Duration::from_micros(self.rng.random_range(0..=most.as_micros() as u64))
    }

    /// Returns the node's wall-clock time in Unix milliseconds, including any skew. Intervals
    /// aren't measured with it, because it may be wrong.
    pub(super) fn clock(&self) -> u64 {
        self.now.as_millis().saturating_add_signed(self.clock_skew)
    }

    /// Returns the age of a block by the node's clock, rounded down to whole seconds.
    pub(super) fn age(&self, header: &Header) -> Duration {
        Duration::from_secs(self.clock().saturating_sub(header.time) / 1_000)
    }

    /// Returns a fresh request id.
    pub(super) fn next_request(&mut self) -> u64 {
        self.requests += 1;
        self.requests
    }
}
