//! Lets somebody who begins to watch a node see what its own dashboard shows.
//!
//! Events alone cannot do that: counts, rates and reputations result from all events since the
//! start. So a node sends a copy of its state, which the watcher moves to its own clock. The events
//! before it only give the present state, for nodes of earlier versions and for programs that read
//! them.
//!
//! A history is the serde form of the topics. It is read whole or not at all: without a required
//! field or a known version, the watcher starts from the present and says so, rather than showing
//! zeros.

mod version_1;

use super::node::NodeTopics;
use super::{Fold, Novelty};
use crate::state::limits::{HISTORY_BYTES, HISTORY_TRANSFERS};
use crate::state::model::LogLevel;
use crate::state::records::{Incident, RunKind};
use crate::state::topics::chain::{Reorgs, TreeBlock};
use crate::state::topics::log::LogEntry;
use crate::state::topics::messages::{Relays, TrafficTotals, sum_traffic};
use crate::state::topics::payments::RecentPayments;
use crate::state::topics::time::{RunTime, shift_all};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

/// The version of the saved history format. Adding or removing an `Option` field doesn't change the
/// version. Any other change to the saved fields needs a new version, and an upgrade from this one.
const VERSION: u64 = 2;

/// The saved state of a single node, which it sends to a watcher that attaches.
///
/// It must not have a field named `view`. Watchers that only know version 1 look for the node's id
/// there, and use no history without it.
#[derive(Serialize, Deserialize)]
pub(crate) struct History {
    version: u64,
    taken_at: RunTime,
    /// When the history was taken, by the clock that the journal uses.
    journal_clock: Time,
    node: NodeTopics,
    journal: Vec<Incident>,
    names: Vec<(NodeId, String)>,
    has_streams: bool,
    blocks: Vec<TreeBlock>,
    reorgs: Reorgs,
    relays: Relays,
    payments: RecentPayments,
    log: Vec<LogEntry>,
    traffic_totals: TrafficTotals,
}

impl History {
    /// Reads a history of any known version that arrives at `now`, without the log lines that are
    /// more verbose than `log_level`.
    pub(crate) fn read(saved: &Value, now: RunTime, log_level: LogLevel) -> Option<Self> {
        let mut saved = match saved.get("version") {
            None => version_1::upgrade(printable(saved)),
            Some(version) if *version == VERSION => printable(saved),
            Some(_) => return None,
        };
        let taken_at = RunTime::deserialize(&saved["taken_at"]).ok()?;
        shift_all(&mut saved, taken_at, now);

        let mut history = Self::deserialize(saved).ok()?;
        history.log.retain(|entry| entry.level <= log_level);
        Some(history)
    }
}

impl Fold {
    /// Serializes the node's history for a watcher. Returns `None` unless this is the run of a
    /// single node, and JSON's `null` if the history is too large.
    pub(crate) fn save(&self, now: Time) -> Option<Box<RawValue>> {
        if self.kind != RunKind::Node {
            return None;
        }

        let mut room = HISTORY_TRANSFERS;
        let history = History {
            version: VERSION,
            taken_at: self.run_time(now),
            journal_clock: now,
            node: self.nodes.get(&0)?.clone(),
            journal: self
                .journals
                .get(&0)
                .map(|journal| journal.incidents().to_vec())
                .unwrap_or_default(),
            names: self.names.others(),
            has_streams: self.names.has_streams,
            blocks: self.tree.save(&mut room),
            reorgs: self.reorgs.save(&mut room),
            relays: self.relays.clone(),
            payments: self.payments.clone(),
            log: self.log.save(),
            traffic_totals: self.traffic_totals.clone(),
        };
        let json = serde_json::value::to_raw_value(&history)
            .ok()
            .filter(|json| json.get().len() <= HISTORY_BYTES);
        Some(json.unwrap_or_else(|| RawValue::NULL.to_owned()))
    }

    /// Marks the next events of a watched node as being from before the subscription.
    pub(crate) fn begin_attaching(&mut self, index: u32) {
        if self.node_mut(index).is_some() {
            self.attaching.insert(index, Novelty::Past);
        }
    }

    /// Ends the replay of a watched node's past events, and restores its history if it has sent a
    /// usable one.
    pub(crate) fn finish_attaching(
        &mut self,
        now: Time,
        index: u32,
        history: Option<History>,
        is_single: bool,
    ) {
        if self.attaching.remove(&index).is_none() {
            return;
        }
        if let Some(journal) = self.journal_mut(index) {
            journal.note_answer(now);
        }

        let Some(node) = self.nodes.get_mut(&index) else { return };
        match history {
            Some(history) if history.node.lifecycle.id() == node.lifecycle.id() => {
                self.restore(now, index, history, is_single)
            }
            _ => {
                node.lifecycle.forget_past();
                self.log.sort();
            }
        }
        self.sum_past_traffic();
    }

    fn restore(&mut self, now: Time, index: u32, mut history: History, is_single: bool) {
        for incident in &mut history.journal {
            incident.move_clock(history.journal_clock, now);
        }
        if let Some(journal) = self.journal_mut(index) {
            journal.adopt(history.journal);
        }

        self.log.restore(history.log, index, history.node.lifecycle.started_at());
        self.tree.restore(history.blocks);
        self.reorgs.restore(history.reorgs, index, is_single);
        self.nodes.insert(index, history.node);
        self.payment_count.recount();
        self.count_running();

        let mut ids: Vec<NodeId> =
            self.nodes.values().filter_map(|node| node.lifecycle.id()).collect();
        for (id, name) in history.names {
            self.names.adopt(id, name);
            ids.push(id);
        }
        self.names.has_streams |= history.has_streams;
        self.rename(ids);

        // Only a single node's relay and payment history can be restored. With several nodes, a
        // message is traced from node to node, which needs their events.
        if is_single {
            self.relays = history.relays;
            self.payments.restore(history.payments, index);
            self.traffic_totals = history.traffic_totals;
        }
    }

    /// Rebuilds the run's traffic samples from those of its nodes, aligned at the latest second.
    fn sum_past_traffic(&mut self) {
        let longest =
            self.nodes.values().map(|node| node.traffic.samples().len()).max().unwrap_or(0);
        self.traffic.clear();
        for seconds_ago in (0..longest).rev() {
            let samples = self
                .nodes
                .values()
                .filter_map(|node| node.traffic.samples().iter().nth_back(seconds_ago));
            self.traffic.push(sum_traffic(samples.copied()));
        }
    }
}

/// Returns a copy of a JSON value whose strings are safe to print on a terminal.
fn printable(value: &Value) -> Value {
    match value {
        Value::String(text) => sanitize(text).into(),
        Value::Array(items) => items.iter().map(printable).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, value)| (sanitize(name), printable(value))).collect()
        }
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests;
