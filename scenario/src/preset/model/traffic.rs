//! Random transfers between nodes, and messages that they publish, generated from a seed.

use crate::limits::{MAX_FEE, MAX_PAYMENT, MAX_TRANSACTIONS_PER_SECOND, MESSAGE_SIZE};
use crate::values::Selection;
use crate::values::units::{coins, size};
use rand::{Rng, RngExt, SeedableRng, rngs::ChaCha8Rng};
use rumormill_node::proto::limits::PUBLISH_RATE;
use rumormill_node::wire::limits::MAX_DATA;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct TrafficRate {
    /// Payments between random nodes, across the whole cluster.
    ///
    /// Each node pays from its own account, which can have up to 10,000 pending payments.
    #[schemars(range(min = 0.0, max = MAX_TRANSACTIONS_PER_SECOND))]
    pub transactions_per_second: f64,
    /// The lowest fee.
    ///
    /// Fees are spread evenly between `min_fee` and `max_fee`.
    #[schemars(schema_with = "coins")]
    pub min_fee: u64,
    /// The highest fee.
    ///
    /// If you change either fee, reports show waiting times by fee.
    #[schemars(schema_with = "coins")]
    pub max_fee: u64,
    /// Broadcast messages, across the whole cluster.
    ///
    /// Each message has random content, and is published to every node.
    #[schemars(range(min = 0.0, max = PUBLISH_RATE))]
    pub messages_per_second: f64,
    /// The size of a broadcast message.
    #[schemars(schema_with = "size", extend("minimum" = 1, "maximum" = MAX_DATA))]
    pub message_size: u64,
    /// The nodes that pay and broadcast.
    pub nodes: Selection,
}

impl Default for TrafficRate {
    fn default() -> Self {
        Self {
            transactions_per_second: 0.0,
            min_fee: 1,
            max_fee: MAX_FEE,
            messages_per_second: 0.0,
            message_size: MESSAGE_SIZE,
            nodes: Selection::All,
        }
    }
}

impl TrafficRate {
    /// Returns the lowest and the highest fee, or `None` if the preset leaves both at their
    /// defaults.
    pub fn own_fees(&self) -> Option<(u64, u64)> {
        Some((self.min_fee, self.max_fee)).filter(|fees| *fees != (1, MAX_FEE))
    }

    pub(crate) fn is_zero(&self) -> bool {
        self.transactions_per_second == 0.0 && self.messages_per_second == 0.0
    }
}

/// A payment from one node of a run to another, which the preset or the user has ordered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PaymentOrder {
    /// Time since the previous transfer.
    pub gap: Duration,
    /// Index of the paying node.
    pub from: u32,
    /// Index of the paid node, which is never the paying one.
    pub to: u32,
    /// The amount that is paid, in the smallest unit.
    pub amount: u64,
    pub fee: u64,
}

/// A randomly generated message that a node publishes to all others.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Publication {
    /// The time since the previous published message.
    pub gap: Duration,
    /// The index of the node that publishes the message.
    pub from: u32,
    /// The message's payload, which is random so that it cannot be compressed.
    pub data: Vec<u8>,
}

/// Draws the time to the next event of a Poisson process whose mean interval is `mean` seconds.
pub(crate) fn exponential(random: &mut impl Rng, mean: f64) -> Duration {
    // The random number is below 1, so the logarithm is finite.
    Duration::try_from_secs_f64(-(1.0 - random.random::<f64>()).ln() * mean)
        .unwrap_or(Duration::MAX)
}

/// Generates transfers as a Poisson process, from the nodes that `traffic` selects to any of the
/// other `nodes`. There are none if the rate is zero or there are fewer than two nodes. The same
/// seed gives the same transfers on every engine.
pub(crate) fn payments(
    seed: u64,
    nodes: u32,
    traffic: &TrafficRate,
) -> Box<dyn Iterator<Item = PaymentOrder>> {
    let payers: Vec<u32> = traffic.nodes.iter(nodes).collect();
    let per_second = traffic.transactions_per_second;
    if nodes < 2 || payers.is_empty() || per_second <= 0.0 {
        return Box::new(std::iter::empty());
    }
    let fees = traffic.min_fee.min(traffic.max_fee)..=traffic.max_fee;
    // The constant gives payments their own random numbers, apart from other users of the same
    // seed.
    let mut random = ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"payments"));
    Box::new(std::iter::repeat_with(move || {
        let gap = exponential(&mut random, per_second.recip());
        let from = payers[random.random_range(0..payers.len() as u32) as usize];
        let step = random.random_range(1..nodes);
        PaymentOrder {
            gap,
            from,
            to: (from + step) % nodes,
            amount: random.random_range(1..=MAX_PAYMENT),
            fee: random.random_range(fees.clone()),
        }
    }))
}

/// Generates the messages that the nodes selected by `traffic` publish, as a Poisson process. There
/// are none if the rate is zero.
pub(crate) fn publications(
    seed: u64,
    nodes: u32,
    traffic: &TrafficRate,
) -> Box<dyn Iterator<Item = Publication>> {
    let publishers: Vec<u32> = traffic.nodes.iter(nodes).collect();
    let size = traffic.message_size as usize;
    let per_second = traffic.messages_per_second;
    if publishers.is_empty() || per_second <= 0.0 {
        return Box::new(std::iter::empty());
    }
    let mut random = ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"messages"));
    Box::new(std::iter::repeat_with(move || {
        let gap = exponential(&mut random, per_second.recip());
        let from = publishers[random.random_range(0..publishers.len() as u32) as usize];
        let mut data = vec![0; size];
        random.fill_bytes(&mut data);
        Publication { gap, from, data }
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The nodes 2 and 5 to 7.
    fn traffic(transactions_per_second: f64, messages_per_second: f64) -> TrafficRate {
        TrafficRate {
            min_fee: 1,
            max_fee: MAX_FEE,
            transactions_per_second,
            messages_per_second,
            message_size: 40,
            nodes: "n2, n5..n7".parse().unwrap(),
        }
    }

    fn all(transactions_per_second: f64) -> TrafficRate {
        TrafficRate { transactions_per_second, ..TrafficRate::default() }
    }

    #[test]
    fn seed_determines_transfers_and_messages() {
        let list = |seed| payments(seed, 8, &all(2.0)).take(50).collect::<Vec<_>>();
        assert_eq!(list(42), list(42));
        assert_ne!(list(42), list(43));
        let list = |seed| publications(seed, 8, &traffic(0.0, 2.0)).take(50).collect::<Vec<_>>();
        assert_eq!(list(42), list(42));
        assert_ne!(list(42), list(43));
    }

    #[test]
    fn transfers_have_the_given_rate_and_two_different_nodes() {
        let list: Vec<_> = payments(7, 3, &all(4.0)).take(4_000).collect();
        let seconds = list.iter().map(|payment| payment.gap).sum::<Duration>().as_secs_f64();
        assert!(
            (900.0..1_100.0).contains(&seconds),
            "4,000 payments at 4 a second took {seconds} s"
        );
        assert!(
            list.iter()
                .all(|payment| payment.from != payment.to && payment.from < 3 && payment.to < 3)
        );
    }

    #[test]
    fn only_selected_nodes_pay_and_publish() {
        let traffic = traffic(3.0, 5.0);
        let (payments, messages) =
            (payments(7, 9, &traffic).take(400), publications(7, 9, &traffic).take(4_000));
        let messages: Vec<_> = messages.collect();
        for senders in [
            payments.map(|payment| payment.from).collect::<Vec<_>>(),
            messages.iter().map(|message| message.from).collect(),
        ] {
            assert_eq!(std::collections::BTreeSet::from_iter(senders), [2, 5, 6, 7].into());
        }
        let seconds = messages.iter().map(|message| message.gap).sum::<Duration>().as_secs_f64();
        assert!((720.0..880.0).contains(&seconds), "4,000 messages at 5 a second took {seconds} s");
        assert!(
            messages.iter().all(|message| message.data.len() == 40)
                && messages[0].data != messages[1].data
        );
    }

    #[test]
    fn traffic_needs_two_nodes_and_a_rate() {
        assert_eq!(payments(1, 1, &all(2.0)).next(), None);
        assert_eq!(payments(1, 8, &all(0.0)).next(), None);
        assert_eq!(publications(1, 8, &all(1.0)).next(), None);
        assert_eq!(payments(1, 8, &all(1e-300)).next().unwrap().gap, Duration::MAX);
    }
}
