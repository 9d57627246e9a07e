//! Small payments from a node to its peers, so that there is something to watch.

use crate::timer;
use rumormill_node::net::Node;
use rumormill_node::proto::Command;
use std::time::Duration;
use tokio::time::{Instant, Interval};

/// Payments a second if the key starts them and `--traffic` has not named a rate.
const DEFAULT_RATE: f64 = 1.0;
const RATES: std::ops::RangeInclusive<f64> = 0.001..=100.0;
/// The largest amount, in hundredths of a coin.
const MAX_AMOUNT: u64 = 25;
/// The balance that is left for the user, and for payments that still wait.
const RESERVE: u64 = 1_000;

/// Parses the payments a second.
pub fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.strip_suffix("/s").unwrap_or(text).parse().ok().filter(|rate| RATES.contains(rate));
    rate.ok_or_else(|| format!("write the payments a second, from {} to {}, as in --traffic 0.5", RATES.start(), RATES.end()))
}

pub struct Traffic {
    rate: f64,
    /// `None` while it is off.
    timer: Option<Interval>,
    /// Payments so far, which choose the peer and the amount of the next one.
    count: u64,
}

impl Traffic {
    /// Without a rate it is off.
    pub fn new(rate: Option<f64>) -> Self {
        let mut traffic = Self { rate: rate.unwrap_or(DEFAULT_RATE), timer: None, count: 0 };
        if rate.is_some() {
            traffic.toggle();
        }
        traffic
    }

    /// Starts or stops the payments. Returns the rest of a sentence about the node.
    pub fn toggle(&mut self) -> String {
        if self.timer.take().is_some() {
            return "stops its small payments".to_owned();
        }
        self.timer = Some(timer::every(Duration::from_secs_f64(1.0 / self.rate), Instant::now()));
        format!("sends small payments to its peers, {} a second, while it has more than {} coins", self.rate, RESERVE / 100)
    }

    /// Waits until the next payment is due.
    pub async fn due(&mut self) {
        match &mut self.timer {
            Some(timer) => drop(timer.tick().await),
            None => std::future::pending().await,
        }
    }

    /// Pays the next peer, if the node has peers and coins.
    pub async fn pay(&mut self, node: &Node) {
        let (Ok(peers), Ok(account)) = (node.peers().await, node.account(node.id().account()).await) else { return };
        if peers.is_empty() || account.balance <= RESERVE {
            return;
        }
        self.count += 1;
        let to = peers[self.count as usize % peers.len()].account();
        node.command(Command::SampleTransfer { to, amount: 1 + self.count * 7 % MAX_AMOUNT, fee: 1 + self.count % 3 });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    #[test]
    fn rate_is_within_its_limits() {
        assert_eq!(["0.5", "2/s"].map(parse_rate), [Ok(0.5), Ok(2.0)]);
        for invalid in ["0", "-1", "101", "NaN", "inf", "fast", ""] {
            assert!(parse_rate(invalid).is_err_and(|error| error.contains("--traffic 0.5")), "{invalid}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn payments_are_due_only_while_it_is_on() {
        let mut traffic = Traffic::new(None);
        for is_on in [false, true, false] {
            assert_eq!(timeout(Duration::from_secs(5), traffic.due()).await.is_ok(), is_on);
            traffic.toggle();
        }
    }
}
