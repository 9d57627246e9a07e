//! What is left of earlier synchronizations: the last long one, and the lag of the last minutes.

use crate::state::limits::{LAG_BLOCKS, LAG_HISTORY};
use crate::state::model::{FinishedCatchUp, Senders, SyncDetails};
use crate::state::topics::time::RunTime;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Past {
    pub last: Option<Finished>,
    /// Each change of the node's lag in blocks, with its time. The first one may be older than
    /// [`LAG_HISTORY`], because it lasts until the second.
    lag: Vec<(RunTime, u64)>,
}

/// The saved form of a finished catch-up. [`FinishedCatchUp`] describes the fields.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Finished {
    pub heights: (u64, u64),
    pub blocks: u64,
    pub took: Duration,
    pub ended_at: RunTime,
    pub senders: Arc<Senders>,
}

impl Past {
    /// Records the node's lag, if it has changed and the last change is at least a second old.
    pub(super) fn sample_lag(&mut self, now: RunTime, missing: u64) {
        let lag = if missing < LAG_BLOCKS { 0 } else { missing };
        if let Some(&(last_at, last_lag)) = self.lag.last()
            && (last_lag == lag || now.since(last_at) < Duration::from_secs(1))
        {
            return;
        }
        self.lag.push((now, lag));

        // Keep the newest of the old samples, which gives the lag at the start of the history.
        let old = self.lag.partition_point(|(at, _)| now.since(*at) > LAG_HISTORY);
        self.lag.drain(..old.saturating_sub(1));
    }

    pub(super) fn fill(&self, details: &mut SyncDetails) {
        details.lag = self.lag.iter().map(|(at, lag)| (at.output(), *lag)).collect();
        details.last =
            self.last.clone().map(|Finished { heights, blocks, took, ended_at, senders }| {
                FinishedCatchUp { heights, blocks, took, ended_at: ended_at.output(), senders }
            });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_kept_for_its_time_and_no_longer() {
        let mut past = Past::default();
        for quarter in 0..4_000 {
            past.sample_lag(RunTime::new(Duration::from_millis(250 * quarter)), 10_000 - quarter);
        }
        let (first, last) = (past.lag[0].0, past.lag[past.lag.len() - 1].0);
        assert_eq!(last.since(first), LAG_HISTORY + Duration::from_secs(1));
        assert_eq!(past.lag.len() as u64, LAG_HISTORY.as_secs() + 2);
    }
}
