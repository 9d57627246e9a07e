//! Estimates how many unrequested messages honest nodes send, to warn about limits under which they would ban each other.

use super::tuning::Tuning;
use crate::limits::BURST_SECONDS;
use rumormill_node::proto::Config;

/// A block is announced and accepted, and its receiver may ask for its parent or its transactions.
const MESSAGES_PER_BLOCK: f64 = 3.0;
/// A peer announces its own batch of transactions, and requests those of ours.
const MESSAGES_PER_BATCH: f64 = 2.0;
/// Blocks and payments come at random, so some seconds are much busier than the mean.
const MARGIN: f64 = 2.0;

/// A key of `[relay]` whose value leaves too little room for honest peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TightLimit {
    pub key: &'static str,
    /// The lowest value that is safe.
    pub needed: u64,
}

impl Tuning {
    /// The limit that honest peers would exceed, if one of those that are set is that low. `config` has the defaults of the profile.
    pub fn tight_limit(&self, mut config: Config, blocks_per_second: f64, payments_per_second: f64) -> Option<TightLimit> {
        self.apply(&mut config);
        let timing = config.timing;

        let intervals = [timing.ping, timing.peer_exchange, timing.gossip.0, timing.lookup];
        let periodic: f64 = intervals.iter().map(|interval| interval.as_secs_f64().recip()).sum();
        let batches = payments_per_second.min(timing.announce.as_secs_f64().recip());
        let mean = periodic + blocks_per_second * MESSAGES_PER_BLOCK + batches * MESSAGES_PER_BATCH;
        let rate = (mean * MARGIN).ceil() as u64;

        let Self { relay, .. } = self;
        if relay.message_rate.is_some() && config.limits.message_rate < rate {
            return Some(TightLimit { key: "message_rate", needed: rate });
        }
        let burst = rate * BURST_SECONDS;
        if relay.message_burst.is_some() && config.limits.message_burst < burst {
            return Some(TightLimit { key: "message_burst", needed: burst });
        }
        None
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
        assert_eq!(warnings(&["relay.message_rate = 12", "relay.message_burst = 60"]), "");

        let rate = warnings(&["relay.message_rate = 11"]);
        assert!(rate.contains("ban each other") && rate.contains("at least 12"), "{rate}");
        let burst = warnings(&["relay.message_burst = 59"]);
        assert!(burst.contains("`message_burst`") && burst.contains("at least 60"), "{burst}");
    }

    #[test]
    fn busier_network_needs_higher_limits() {
        assert_eq!(warnings(&["relay.message_rate = 20"]), "");
        for change in ["traffic.transactions_per_second = 50", "nodes.mining.block_time = '200ms'", "timing.ping = '100ms'"] {
            assert!(warnings(&["relay.message_rate = 20", change]).contains("ban each other"), "{change}");
        }
    }
}
