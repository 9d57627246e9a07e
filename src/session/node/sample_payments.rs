//! Small payments from a node to its peers, so that there is something to watch.

use crate::timer;
use rumormill_node::chain::AccountId;
use rumormill_node::chain::limits::POOL_ACCOUNT_CHAIN;
use rumormill_node::net::{Node, RequestError};
use rumormill_node::proto::Command;
use rumormill_scenario::limits::MAX_SAMPLE_PAYMENT;
use std::time::Duration;
use tokio::time::{Instant, Interval};

/// The rate of automatic payments per second if they are started from the dashboard, and
/// `--traffic` has not set one.
const DEFAULT_RATE: f64 = 1.0;
const RATES: std::ops::RangeInclusive<f64> = 0.001..=100.0;
/// The highest fee of an automatic payment, in hundredths of a coin.
const MAX_FEE: u64 = 3;
/// The balance at which automatic payments stop, in hundredths of a coin. It is left for the user,
/// and for pending payments.
pub(super) const RESERVE: u64 = 1_000;

/// Parses the value of `--traffic`: a rate in payments per second.
pub(super) fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.trim_suffix("/s").parse().ok().filter(|rate| RATES.contains(rate));
    rate.ok_or_else(|| {
        format!(
            "write the payments a second, from {} to {}, as in --traffic 0.5",
            RATES.start(),
            RATES.end()
        )
    })
}

pub(super) struct SamplePayments {
    rate: f64,
    /// The timer for the next automatic payment, or `None` while they are off.
    timer: Option<Interval>,
    /// The number of payments so far, which determines the peer and the amount of the next one.
    count: u64,
}

impl SamplePayments {
    /// Creates a generator of automatic payments at `rate` per second. Without a rate, it starts
    /// switched off.
    pub(super) fn new(rate: Option<f64>) -> Self {
        let mut payments = Self { rate: rate.unwrap_or(DEFAULT_RATE), timer: None, count: 0 };
        if rate.is_some() {
            payments.toggle();
        }
        payments
    }

    pub(super) const fn is_on(&self) -> bool {
        self.timer.is_some()
    }

    /// Starts or stops the automatic payments. Returns a phrase that describes the change, to
    /// follow the node's name.
    pub(super) fn toggle(&mut self) -> String {
        if self.timer.take().is_some() {
            return "stops its automatic payments".to_owned();
        }
        self.timer = Some(timer::every(Duration::from_secs_f64(1.0 / self.rate), Instant::now()));
        format!(
            "sends automatic payments to its peers, {} a second, while it has more than {} coins",
            self.rate,
            RESERVE / 100
        )
    }

    /// Waits until the next payment is due.
    pub(super) async fn due(&mut self) {
        match &mut self.timer {
            Some(timer) => drop(timer.tick().await),
            None => std::future::pending().await,
        }
    }

    /// Pays the next peer, if the node has peers and coins.
    pub(super) async fn pay(&mut self, node: &Node) -> Result<(), RequestError> {
        let peers = node.peers().await?;
        if peers.is_empty() {
            return Ok(());
        }

        self.count += 1;
        send(node, peers[self.count as usize % peers.len()].account(), self.count).await
    }
}

/// Has a node make a small payment, if it can afford one. `number` varies the amount and the fee.
pub(super) async fn send(node: &Node, to: AccountId, number: u64) -> Result<(), RequestError> {
    let own = node.id().account();
    let account = node.account(own).await?;
    let next_nonce = node.query(move |state| state.next_nonce(&own)).await?;

    if can_pay(account.balance, next_nonce.saturating_sub(account.nonce)) {
        node.command(Command::SampleTransfer {
            to,
            amount: 1 + number * 7 % MAX_SAMPLE_PAYMENT,
            fee: 1 + number % MAX_FEE,
        });
    }
    Ok(())
}

/// Returns whether the node can afford another automatic payment, and the mempool would accept it
/// on top of the `waiting` pending ones. Without this check, every rejected payment would cause a
/// warning while nobody mines.
fn can_pay(balance: u64, waiting: u64) -> bool {
    // Use at most half of the pending payments that an account may have, and leave the rest for the
    // user.
    balance > RESERVE
        && waiting < POOL_ACCOUNT_CHAIN / 2
        && (waiting + 1) * (MAX_SAMPLE_PAYMENT + MAX_FEE) <= balance
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::time::timeout;

    #[test]
    fn rate_is_within_its_limits() {
        assert_eq!(["0.5", "2/s"].map(parse_rate), [Ok(0.5), Ok(2.0)]);
        for invalid in ["0", "-1", "101", "NaN", "inf", "fast", ""] {
            assert!(
                parse_rate(invalid).is_err_and(|error| error.contains("--traffic 0.5")),
                "{invalid}"
            );
        }
    }

    #[test]
    fn payments_stop_before_the_mempool_rejects_them() {
        assert!(can_pay(RESERVE + 1, 20) && !can_pay(RESERVE, 0));
        assert!(
            !can_pay(100 * MAX_SAMPLE_PAYMENT, 100) && !can_pay(u64::MAX, POOL_ACCOUNT_CHAIN - 1)
        );
    }

    #[tokio::test(start_paused = true)]
    async fn payments_are_due_only_while_it_is_on() {
        let mut payments = SamplePayments::new(None);
        for is_on in [false, true, false] {
            assert_eq!(timeout(Duration::from_secs(5), payments.due()).await.is_ok(), is_on);
            payments.toggle();
        }
    }
}
