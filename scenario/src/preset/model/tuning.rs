//! The tuning parameters of nodes. Presets and `node.toml` have the same tables, and
//! [`SharedKey`](crate::preset::SharedKey) turns their keys into environment variables and
//! arguments of a single node. If a default depends on the profile, or can't be written as a value
//! of its key, `x-default` describes it in words.

use crate::limits::{
    BURST_SECONDS, MAX_CONNECTIONS, MAX_LATENCY, MAX_MESSAGE_LIMIT, MAX_SEND_BANDWIDTH,
    MIN_SEND_BANDWIDTH,
};
use crate::values::units::{UNLIMITED, bandwidth_limit, duration};
use rumormill_node::proto::limits::{ADDRESSES_PER_GROUP, MAX_BOOK_ADDRESSES};
use rumormill_node::proto::{self, Config, RelayMode};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

/// The tuning tables that presets and `node.toml` share, such as `[relay]`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Tuning {
    pub relay: Relay,
    pub sync: Sync,
    pub reputation: Reputation,
    pub discovery: Discovery,
    pub timing: Timing,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Relay {
    /// How many peers get a new block in full. The rest get its header.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(extend(
        "x-default" = "3, except that a block of up to 1,200 bytes goes to every peer, and a \
                       block that fills the uplink goes to one peer at a time"
    ))]
    #[schemars(range(max = MAX_CONNECTIONS))]
    pub fan_out: Option<u32>,
    /// Send transactions in full ("push"), as ids first ("announce"), or in full until a peer has
    /// other sources ("mixed").
    pub transactions: TransactionRelay,
    /// How long to batch new transactions. With "mixed", the first ones after a pause go out at
    /// once, and the default is 5ms in both profiles.
    #[schemars(extend("x-default" = "5ms, or 2s with the public profile"))]
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LATENCY.as_secs()))]
    pub delay: Option<Duration>,
    /// How many peers initially get published messages in full. The rest get their ids.
    #[schemars(range(max = MAX_CONNECTIONS))]
    pub mesh: u32,
    /// Upload limit for all peers together.
    #[schemars(extend(
        "x-default" = "unlimited, or 10 MiB/s for a single node with the public profile"
    ))]
    #[schemars(
        schema_with = "bandwidth_limit",
        extend("minimum" = MIN_SEND_BANDWIDTH, "maximum" = MAX_SEND_BANDWIDTH)
    )]
    pub bandwidth: Option<u64>,
    /// Upload limit for each peer.
    #[schemars(extend(
        "x-default" = "unlimited, or 1 MiB/s for a single node with the public profile"
    ))]
    #[schemars(
        schema_with = "bandwidth_limit",
        extend("minimum" = MIN_SEND_BANDWIDTH, "maximum" = MAX_SEND_BANDWIDTH)
    )]
    pub peer_bandwidth: Option<u64>,
    /// Unrequested messages, such as announcements and pings, that a peer may send per second. Any
    /// more are ignored, and cost 5 reputation points per second's worth. Custom protocols have
    /// fixed limits instead: 12,000 messages per second from each peer, of which 250 may be newly
    /// published ones.
    #[schemars(extend("x-default" = "1000"))]
    #[schemars(range(min = 1, max = MAX_MESSAGE_LIMIT))]
    pub message_rate: Option<u32>,
    /// Unrequested messages that a peer may send at once.
    #[schemars(extend("x-default" = "five times the message rate"))]
    #[schemars(range(min = 1, max = MAX_MESSAGE_LIMIT))]
    pub message_burst: Option<u32>,
    /// How long to remember seen transactions. Some are forgotten after half that time.
    #[schemars(extend("x-default" = "5m"))]
    #[schemars(schema_with = "duration", extend("minimum" = 1, "maximum" = 3_600))]
    pub seen_time: Option<Duration>,
}

impl Relay {
    /// Replaces a fan-out of 3 with the automatic one. Versions before 0.1.7 left 3 out of stored
    /// presets, because it was their default.
    pub fn as_stored_before_0_1_7(self) -> Self {
        if self.fan_out == Some(3) { Self { fan_out: None, ..self } } else { self }
    }
}

impl Default for Relay {
    fn default() -> Self {
        Self {
            fan_out: None,
            transactions: TransactionRelay::Mixed,
            delay: None,
            mesh: proto::RelayConfig::default().mesh as u32,
            bandwidth: None,
            peer_bandwidth: None,
            message_rate: None,
            message_burst: None,
            seen_time: None,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum TransactionRelay {
    /// Peers get the transaction, until they have enough other senders. Then they get its id later.
    Mixed,
    /// Peers get its id, and request the transaction from one of the nodes that announced it.
    Announce,
    /// Peers get the transaction.
    Push,
}

/// How new nodes join a long chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[cfg_attr(feature = "clap", derive(clap::ValueEnum))]
#[serde(rename_all = "kebab-case")]
pub enum SyncMode {
    Full,
    Snapshot,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Sync {
    /// Validate every block ("full"), or start from a recent state and fetch older blocks later
    /// ("snapshot").
    #[schemars(extend("x-default" = "full"))]
    pub mode: Option<SyncMode>,
    /// The most blocks to request from one peer at a time. The node adapts their number to the
    /// connection, and never exceeds the default.
    #[schemars(extend("x-default" = "800"))]
    #[schemars(range(min = 1, max = 1_000))]
    pub parallel_downloads: Option<u32>,
    /// How long to wait before asking the same peer for a block again.
    #[schemars(extend("x-default" = "5s"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub retry: Option<Duration>,
    /// A node that is more blocks behind than this ignores transactions until it has caught up.
    #[schemars(extend("x-default" = "32"))]
    #[schemars(range(min = 1))]
    pub initial_download: Option<u64>,
    /// Download limit while syncing.
    #[schemars(extend("x-default" = "unlimited"))]
    #[schemars(schema_with = "bandwidth_limit", extend("minimum" = MIN_SEND_BANDWIDTH))]
    pub bandwidth: Option<u64>,
    /// How many recent blocks to keep. If you ask for fewer than 319, a node may keep more, because
    /// it needs the blocks since its last two snapshots.
    #[schemars(extend("x-default" = "all"))]
    #[schemars(range(min = 100))]
    pub keep_blocks: Option<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Reputation {
    /// Points that a peer can lose before it's disconnected.
    #[schemars(extend("x-default" = "20"))]
    #[schemars(range(min = 1, max = 100))]
    pub disconnect_after: Option<u32>,
    /// Points that a peer can lose before it's banned.
    #[schemars(extend("x-default" = "50"))]
    #[schemars(range(min = 1, max = 100))]
    pub ban_after: Option<u32>,
    /// Length of a peer's first ban.
    #[schemars(extend("x-default" = "10s, or 10m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 1))]
    pub first_ban: Option<Duration>,
    /// Length of a peer's second ban.
    #[schemars(extend("x-default" = "1m, or 1 day with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 1))]
    pub second_ban: Option<Duration>,
    /// Length of any later bans.
    #[schemars(extend("x-default" = "10m, or 7 days with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 1))]
    pub later_bans: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Discovery {
    /// How often to ask for addresses.
    #[schemars(extend("x-default" = "5s, or 5m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub exchange_interval: Option<Duration>,
    /// How often to announce addresses.
    #[schemars(extend("x-default" = "5s, or 10m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub gossip_interval: Option<Duration>,
    /// How often to run a Kademlia lookup.
    #[schemars(extend("x-default" = "5s, or 10m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub lookup_interval: Option<Duration>,
    /// How often to test an untried address.
    #[schemars(extend("x-default" = "never, or 2m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub feeler_interval: Option<Duration>,
    /// First pause before redialing an address. It doubles with each failure.
    #[schemars(extend("x-default" = "200ms, or 1s with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub first_retry: Option<Duration>,
    /// Longest pause before redialing an address.
    #[schemars(extend("x-default" = "5s, or 5m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub longest_retry: Option<Duration>,
    /// Size of the address book. A fifth is reserved for addresses that have answered.
    #[schemars(extend("x-default" = "10000"))]
    #[schemars(range(min = 10, max = MAX_BOOK_ADDRESSES))]
    pub max_addresses: Option<u32>,
    /// Addresses to keep per IPv4 /24 or IPv6 /48. Loopback and private networks are exempt.
    #[schemars(extend("x-default" = "10"))]
    #[schemars(range(min = 1, max = ADDRESSES_PER_GROUP))]
    pub max_per_subnet: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Timing {
    /// Connection timeout.
    #[schemars(extend("x-default" = "3s, or 1s on loopback"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub connect: Option<Duration>,
    /// Handshake timeout.
    #[schemars(extend("x-default" = "3s, or longer if the links are slow"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub handshake: Option<Duration>,
    /// How often to ping each peer.
    #[schemars(extend("x-default" = "2s, or 211s with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub ping: Option<Duration>,
    /// How long to wait for a pong.
    #[schemars(extend("x-default" = "6s, or 90s with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub pong: Option<Duration>,
    /// Shortest timeout for a request.
    #[schemars(extend("x-default" = "200ms, or 2s with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub shortest_timeout: Option<Duration>,
    /// Longest timeout for a request.
    #[schemars(extend("x-default" = "20s"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.01))]
    pub longest_timeout: Option<Duration>,
    /// How long a connection may be idle when inbound slots are scarce.
    #[schemars(extend("x-default" = "1m, or 20m with the public profile"))]
    #[schemars(schema_with = "duration", extend("minimum" = 0.1))]
    pub idle: Option<Duration>,
}

/// Overwrites `target` with the converted `value` of a key, if that key is set.
fn set<T, V>(target: &mut T, value: Option<V>, convert: impl FnOnce(V) -> T) {
    if let Some(value) = value {
        *target = convert(value);
    }
}

/// Converts a bandwidth to a node's limit, which is `None` if it is unlimited.
fn as_limit(rate: u64) -> Option<u64> {
    (rate != UNLIMITED).then_some(rate)
}

/// Applies `changes` to an ascending array of values, and moves the unchanged values as far as
/// needed to keep it ascending.
fn set_ascending<T: Copy + Ord, const N: usize>(values: &mut [T; N], changes: [Option<T>; N]) {
    for (position, change) in changes.into_iter().enumerate() {
        let Some(change) = change else { continue };
        let (lower, higher) = values.split_at_mut(position);
        for value in lower {
            *value = change.min(*value);
        }
        for value in higher {
            *value = change.max(*value);
        }
        values[position] = change;
    }
}

/// Replaces either end of a range, and moves the other end if needed to keep the range ascending.
fn ascending<T: Copy + Ord>(range: (T, T), first: Option<T>, last: Option<T>) -> (T, T) {
    let mut values = [range.0, range.1];
    set_ascending(&mut values, [first, last]);
    values.into()
}

/// Whether both values are set, and the second one is less than the first.
fn is_descending<T: PartialOrd>(first: Option<T>, second: Option<T>) -> bool {
    first.zip(second).is_some_and(|(first, second)| second < first)
}

impl Tuning {
    /// Yields each pair of keys whose values must ascend but don't, with the name of their table.
    pub fn wrong_orders(&self) -> impl Iterator<Item = (&'static str, [&'static str; 2])> {
        let Reputation { disconnect_after, ban_after, first_ban, second_ban, later_bans } =
            self.reputation;
        let Discovery { first_retry, longest_retry, .. } = self.discovery;
        let Timing { shortest_timeout, longest_timeout, .. } = self.timing;

        let mut wrong = Vec::new();
        if is_descending(disconnect_after, ban_after) {
            wrong.push(("reputation", ["disconnect_after", "ban_after"]));
        }
        if is_descending(first_ban, second_ban) {
            wrong.push(("reputation", ["first_ban", "second_ban"]));
        }
        if is_descending(second_ban, later_bans) {
            wrong.push(("reputation", ["second_ban", "later_bans"]));
        }
        if is_descending(first_ban, later_bans) {
            wrong.push(("reputation", ["first_ban", "later_bans"]));
        }
        if is_descending(first_retry, longest_retry) {
            wrong.push(("discovery", ["first_retry", "longest_retry"]));
        }
        if is_descending(shortest_timeout, longest_timeout) {
            wrong.push(("timing", ["shortest_timeout", "longest_timeout"]));
        }
        wrong.into_iter()
    }

    /// Applies the tuning to a node's configuration. Keys that aren't set keep the profile's
    /// values.
    pub fn apply(&self, config: &mut Config) {
        self.apply_relay(config);
        self.apply_sync(config);
        self.apply_thresholds(config);
        self.apply_times(config);
        self.apply_limits(&mut config.limits);
    }

    fn apply_relay(&self, config: &mut Config) {
        let relay = &self.relay;
        set(&mut config.relay.fan_out, relay.fan_out, |count| Some(count as usize));
        config.relay.transactions = match relay.transactions {
            TransactionRelay::Mixed => RelayMode::Mixed,
            TransactionRelay::Announce => RelayMode::Announce,
            TransactionRelay::Push => RelayMode::Push,
        };
        config.relay.mesh = relay.mesh as usize;
        set(&mut config.relay.delay, relay.delay, Some);
        set(&mut config.bandwidth.total, relay.bandwidth, as_limit);
        set(&mut config.bandwidth.peer, relay.peer_bandwidth, as_limit);
    }

    fn apply_sync(&self, config: &mut Config) {
        let sync = &self.sync;
        set(&mut config.sync.mode, sync.mode, |mode| match mode {
            SyncMode::Full => proto::SyncMode::Full,
            SyncMode::Snapshot => proto::SyncMode::Snapshot,
        });
        set(&mut config.sync.parallel_downloads, sync.parallel_downloads, |count| count as usize);
        set(&mut config.sync.retry, sync.retry, |time| time);
        set(&mut config.sync.initial_download, sync.initial_download, |blocks| blocks);
        set(&mut config.sync.bandwidth, sync.bandwidth, as_limit);
        set(&mut config.sync.keep_blocks, sync.keep_blocks, Some);
    }

    /// Sets the reputations at which a peer is disconnected and banned.
    fn apply_thresholds(&self, config: &mut Config) {
        // Nodes count reputation in hundredths of a point, and their thresholds are negative.
        let changes = [self.reputation.disconnect_after, self.reputation.ban_after]
            .map(|points| Some(points? as i32 * 100));
        let mut losses = [-config.reputation.disconnect, -config.reputation.ban];
        set_ascending(&mut losses, changes);

        let [disconnect, ban] = losses;
        config.reputation.disconnect = -disconnect;
        config.reputation.ban = -ban;
    }

    /// Sets the timeouts and intervals, whose keys are spread over several tables.
    fn apply_times(&self, config: &mut Config) {
        let Self { reputation, discovery, timing, .. } = self;
        let times = &mut config.timing;

        let bans = [reputation.first_ban, reputation.second_ban, reputation.later_bans];
        set_ascending(&mut times.bans, bans);
        times.redial = ascending(times.redial, discovery.first_retry, discovery.longest_retry);
        times.request = ascending(times.request, timing.shortest_timeout, timing.longest_timeout);

        for (target, time) in [
            (&mut times.peer_exchange, discovery.exchange_interval),
            (&mut times.gossip.0, discovery.gossip_interval),
            (&mut times.lookup, discovery.lookup_interval),
            (&mut times.connect, timing.connect),
            (&mut times.handshake, timing.handshake),
            (&mut times.ping, timing.ping),
            (&mut times.pong, timing.pong),
            (&mut times.idle, timing.idle),
        ] {
            set(target, time, |time| time);
        }
        set(&mut times.feeler, discovery.feeler_interval, Some);
    }

    fn apply_limits(&self, limits: &mut proto::Limits) {
        let Self { relay, discovery, .. } = self;
        if let Some(rate) = relay.message_rate {
            limits.message_rate = rate.into();
            limits.message_burst = u64::from(rate) * BURST_SECONDS;
        }
        set(&mut limits.message_burst, relay.message_burst, u64::from);
        set(&mut limits.seen_time, relay.seen_time, |time| time);
        set(&mut limits.addresses, discovery.max_addresses, |count| count as usize);
        set(&mut limits.addresses_per_subnet, discovery.max_per_subnet, |count| count as usize);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::Preset;

    const BASE: &str = "title = \"t\"\nabout = \"a\"\nseed = 1\nnodes = { count = 2 }\ntopology = \
                        { kind = \"line\" }\n";

    fn config(tables: &str) -> Config {
        let preset = Preset::parse("test", &format!("{BASE}{tables}"))
            .unwrap_or_else(|error| panic!("{error}"));
        let mut config = Config::default();
        preset.tuning().apply(&mut config);
        config
    }

    #[test]
    fn tables_change_what_the_profile_sets() {
        let changed = config(
            "[sync]\nmode = \"snapshot\"\nparallel_downloads = 4\nbandwidth = \"1 \
             MB/s\"\n[reputation]\nban_after = 30\nfirst_ban = \
             \"3s\"\n[discovery]\nfeeler_interval = \"7s\"\nfirst_retry = \"9s\"\n[timing]\nping \
             = \"11s\"\n",
        );
        assert_eq!(
            (changed.sync.mode, changed.sync.parallel_downloads),
            (proto::SyncMode::Snapshot, 4)
        );
        assert_eq!((changed.sync.bandwidth, changed.reputation.ban), (Some(1_000_000), -3_000));
        assert_eq!(changed.timing.bans[..2], [Duration::from_secs(3), Duration::from_secs(60)]);
        assert_eq!(changed.timing.feeler, Some(Duration::from_secs(7)));
        assert_eq!(changed.timing.redial, (Duration::from_secs(9), Duration::from_secs(9)));
        assert_eq!(changed.timing.ping, Duration::from_secs(11));
        assert_eq!(changed.reputation.disconnect, -2_000);
    }

    #[test]
    fn limits_can_be_set_and_the_burst_follows_the_rate() {
        let limits = config(
            "[relay]\nmessage_rate = 70\nseen_time = '9s'\n[discovery]\nmax_addresses = \
             30\nmax_per_subnet = 2",
        )
        .limits;
        assert_eq!((limits.message_rate, limits.message_burst), (70, 350));
        assert_eq!(
            (limits.seen_time, limits.addresses, limits.addresses_per_subnet),
            (Duration::from_secs(9), 30, 2)
        );

        assert_eq!(
            config("[relay]\nmessage_rate = 70\nmessage_burst = 80").limits.message_burst,
            80
        );
        assert_eq!(config("[relay]\nmessage_rate = 1000").limits, config("").limits);
    }

    #[test]
    fn defaults_follow_the_values_that_are_set() {
        let second = Duration::from_secs(1);
        let changed = config(
            "[timing]\nlongest_timeout = \"100ms\"\n[reputation]\ndisconnect_after = \
             60\nsecond_ban = \"5s\"\n",
        );
        assert_eq!(changed.timing.request, (second / 10, second / 10));
        assert_eq!((changed.reputation.disconnect, changed.reputation.ban), (-6_000, -6_000));
        assert_eq!(changed.timing.bans, [5 * second, 5 * second, 600 * second]);
        let changed =
            config("[timing]\nshortest_timeout = \"21s\"\n[reputation]\nfirst_ban = \"2m\"\n");
        assert_eq!(changed.timing.request, (21 * second, 21 * second));
        assert_eq!(changed.timing.bans, [120 * second, 120 * second, 600 * second]);
    }

    #[test]
    fn without_tables_nothing_changes() {
        let (unchanged, default) = (config(""), Config::default());
        assert_eq!(
            (unchanged.sync, unchanged.reputation, unchanged.timing),
            (default.sync, default.reputation, default.timing)
        );
    }

    #[test]
    fn wrong_values_are_reported() {
        for (table, message) in [
            ("[sync]\nmode = \"fast\"", "unknown `mode` \"fast\""),
            ("[timing]\npings = \"1s\"", "unknown key `pings`"),
            ("[relay]\nmessage_rate = 0", "`message_rate` is 0"),
            ("[relay]\nmessage_burst = 10000001", "`message_burst` is 10"),
            ("[discovery]\nmax_addresses = 100001", "`max_addresses` is 100"),
            ("[discovery]\nmax_per_subnet = 257", "`max_per_subnet` is 257"),
            ("[reputation]\nban_after = 500", "`ban_after` is 500"),
            (
                "[reputation]\ndisconnect_after = 30\nban_after = 20",
                "`ban_after` is less than `disconnect_after`",
            ),
            (
                "[reputation]\nfirst_ban = \"1h\"\nsecond_ban = \"1m\"",
                "`second_ban` is less than `first_ban`",
            ),
            (
                "[reputation]\nfirst_ban = \"1h\"\nlater_bans = \"1m\"",
                "`later_bans` is less than `first_ban`",
            ),
            (
                "[timing]\nshortest_timeout = \"9s\"\nlongest_timeout = \"2s\"",
                "wanted: at least the value of `shortest_timeout`",
            ),
        ] {
            let error = Preset::parse("test", &format!("{BASE}{table}\n")).unwrap_err().to_string();
            assert!(error.contains(message), "{error}");
        }
    }
}
