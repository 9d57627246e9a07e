//! Holds back a program that publishes faster than peers accept new messages.

use crate::proto::Time;
use crate::proto::limits::{PUBLISH_BURST, PUBLISH_RATE, publish_cost};
use crate::util::{Rate, TokenBucket};
use std::time::Duration;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

/// The rate limit on a program's published messages. A larger burst would fill the outboxes, and
/// leave no room for the messages that the node relays for others.
const RATE: Rate =
    Rate { burst: PUBLISH_BURST / 2, count: PUBLISH_RATE, per: Duration::from_secs(1) };

/// A rate limiter for the messages that a program publishes. It depends only on the protocol's rate
/// limit, so neither a stalled peer nor the lack of peers can slow it down.
#[derive(Debug)]
pub(super) struct PublishLimiter {
    started: Instant,
    /// The token bucket for published messages. Callers get the lock in the order of their calls,
    /// so their messages stay in order.
    budget: Mutex<TokenBucket>,
}

impl Default for PublishLimiter {
    fn default() -> Self {
        Self { started: Instant::now(), budget: Mutex::default() }
    }
}

impl PublishLimiter {
    /// Waits until a message with this many bytes of data may be published, and counts it.
    pub(super) async fn wait(&self, bytes: usize) {
        let cost = publish_cost(bytes).min(RATE.burst);
        let mut budget = self.budget.lock().await;
        while !budget.take(cost, &RATE, Time(0) + self.started.elapsed()) {
            sleep(RATE.per / RATE.count as u32).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_messages_beyond_the_burst_wait() {
        let pace = PublishLimiter::default();
        for _ in 0..RATE.burst {
            pace.wait(1_023).await;
        }
        assert_eq!(pace.started.elapsed(), Duration::ZERO);

        for _ in 0..PUBLISH_RATE {
            pace.wait(1_023).await;
        }
        assert_eq!(pace.started.elapsed(), Duration::from_secs(1));

        // From a KiB on, a message counts twice.
        for _ in 0..PUBLISH_RATE {
            pace.wait(1_024).await;
        }
        assert_eq!(pace.started.elapsed(), Duration::from_secs(3));
    }
}
