//! The traffic of all nodes since the start of the run, through their restarts.

use crate::state::model::{MessageCount, Totals};
use crate::state::topics::bounded::increase;
use rumormill_node::proto::KindCount;
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeMap;

#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct TrafficTotals {
    pub(super) bytes_in: u64,
    /// The histories of earlier releases lack this field.
    #[serde(default)]
    pub(super) bytes_out: u64,
    pub(super) messages_in: u64,
    pub(super) duplicates: u64,
    pub(super) drops: u64,
    kinds: BTreeMap<Cow<'static, str>, KindCount>,
}

impl TrafficTotals {
    /// Adds what a node has counted between two reports.
    pub(super) fn add_messages(&mut self, before: &KindCount, now: &KindCount) {
        let total = self.kinds.entry(now.kind.clone()).or_default();
        increase(&mut total.count, now.count.saturating_sub(before.count));
        increase(&mut total.bytes, now.bytes.saturating_sub(before.bytes));
        increase(&mut total.sent, now.sent.saturating_sub(before.sent));
        increase(&mut total.duplicates, now.duplicates.saturating_sub(before.duplicates));

        for (reason, count) in &now.dropped {
            let earlier = before.dropped.get(reason).copied().unwrap_or(0);
            increase(total.dropped.entry(*reason).or_default(), count.saturating_sub(earlier));
        }
    }

    pub(crate) const fn fill(&self, totals: &mut Totals) {
        totals.bytes_in = self.bytes_in;
        totals.bytes_out = self.bytes_out;
        totals.messages_in = self.messages_in;
        totals.duplicates = self.duplicates;
        totals.drops = self.drops;
    }

    /// Returns the counters of each kind of message for a snapshot. `rates` has the messages per
    /// second of each kind at each node.
    pub(crate) fn message_counts<'a>(
        &self,
        rates: impl Iterator<Item = (&'a str, f64)>,
    ) -> Vec<MessageCount> {
        // Add the rates before rounding them, so that many small ones are not lost.
        let mut sums: BTreeMap<&str, f64> = BTreeMap::new();
        for (kind, rate) in rates {
            *sums.entry(kind).or_default() += rate;
        }

        let rows = self.kinds.iter().map(|(kind, total)| MessageCount {
            kind: kind.to_string(),
            count: total.count,
            rate: sums.get(&**kind).map_or(0, |rate| rate.round() as u64),
            bytes: total.bytes,
            sent: total.sent,
            duplicates: total.duplicates,
            dropped: total
                .dropped
                .iter()
                .map(|(reason, count)| (reason.to_string(), *count))
                .collect(),
        });
        rows.collect()
    }
}
