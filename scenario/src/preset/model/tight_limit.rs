//! Estimates how many unrequested messages honest nodes send, to warn about limits under which they
//! would ban each other.

use super::tuning::Tuning;
use rumormill_node::proto::{Config, RelayMode};

/// The number of unrequested messages that a peer sends per block: it passes the block on, and
/// confirms that it has accepted one.
const MESSAGES_PER_BLOCK: f64 = 2.0;

/// A message rate limit in `[relay]` that is so low that honest peers would exceed it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TightLimit {
    pub key: &'static str,
    /// The lowest value of the limit that leaves room for all messages of honest peers.
    pub needed: u64,
}

impl Tuning {
    /// Returns the configured message limit that honest peers would exceed, if there is one.
    /// `config` has the defaults of the profile.
    pub fn tight_limit(
        &self,
        mut config: Config,
        blocks_per_second: f64,
        payments_per_second: f64,
    ) -> Option<TightLimit> {
        self.apply(&mut config);
        let timing = config.timing;

        let intervals = [timing.ping, timing.peer_exchange, timing.gossip.0, timing.lookup];
        let periodic: f64 = intervals.iter().map(|interval| interval.as_secs_f64().recip()).sum();
        // A peer either announces a batch of transactions or requests it. Those that it sends in
        // full have a limit of their own.
        let most_batches = if config.relay.transactions == RelayMode::Push {
            0.0
        } else {
            config.batch_delay().as_secs_f64().recip()
        };
        let batches = payments_per_second.min(most_batches);
        let needed = (periodic + blocks_per_second * MESSAGES_PER_BLOCK + batches).ceil() as u64;

        // The burst limit needs the same value as the rate, since a second's worth of messages can
        // arrive at once.
        let limits = [
            ("message_rate", self.relay.message_rate),
            ("message_burst", self.relay.message_burst),
        ];
        let (key, _) = limits
            .into_iter()
            .find(|(_, limit)| limit.is_some_and(|limit| u64::from(limit) < needed))?;
        Some(TightLimit { key, needed })
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::Preset;

    fn warnings(changes: &[&str]) -> String {
        let changes: Vec<_> = changes.iter().map(|change| (*change).to_owned()).collect();
        Preset::find_with("spam", &changes).unwrap().warnings.concat()
    }

    #[test]
    fn warning_begins_just_below_the_safe_value() {
        assert_eq!(warnings(&["relay.message_rate = 4", "relay.message_burst = 4"]), "");

        for key in ["message_rate", "message_burst"] {
            let warning = warnings(&[&format!("relay.{key} = 3")]);
            assert!(
                warning.contains(&format!("`{key}` is so low")) && warning.contains("at least 4"),
                "{warning}"
            );
        }
    }

    #[test]
    fn busier_network_needs_higher_limits() {
        assert_eq!(warnings(&["relay.message_rate = 10"]), "");
        for change in [
            "traffic.transactions_per_second = 50",
            "nodes.mining.block_time = '200ms'",
            "timing.ping = '100ms'",
        ] {
            assert!(
                warnings(&["relay.message_rate = 10", change]).contains("ban each other"),
                "{change}"
            );
        }
    }
}
