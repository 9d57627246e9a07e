//! Lets somebody who begins to watch a node see what its own dashboard shows.
//!
//! Events alone cannot do that: counts, rates and reputations result from all events since the start. So a node sends a copy of its
//! state, which the watcher moves to its own clock. The events before it only give the present state, for nodes of earlier versions
//! and for programs that read them.

use super::block_tree::TreeBlock;
use super::connections::sum_traffic;
use super::incidents::Incident;
use super::limits::{CLOCK_TOLERANCE, HISTORY_BYTES, HISTORY_LOG_BYTES, HISTORY_TRANSFERS, REORGS};
use super::model::{ChainBlock, LogLine, Payment, Reorg, RunKind, Totals};
use super::node_view::NodeView;
use super::relays::Relays;
use super::run_state::RunState;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Event, KindCount, Time};
use rumormill_node::util::sanitize;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The state of a single node. Its fields follow the code, so each of them may be missing.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
struct History {
    /// When it was taken: in run time, and by the clock of the journal.
    now: (Duration, Time),
    view: NodeView,
    journal: Vec<Incident>,
    names: Vec<(NodeId, String)>,
    has_streams: bool,
    blocks: Vec<TreeBlock>,
    reorgs: Vec<Arc<Reorg>>,
    relays: Relays,
    payments: Vec<Arc<Payment>>,
    /// Each line, and whether it is about a payment of a user.
    log: Vec<(Arc<LogLine>, bool)>,
    totals: Totals,
    messages: BTreeMap<Cow<'static, str>, KindCount>,
}

/// Moves a run time of a watched node to that of its watcher.
pub(super) type Shift<'a> = &'a dyn Fn(&mut Duration);

/// A node whose events are from before its watcher has subscribed.
#[derive(Clone, Copy, Default)]
pub(super) struct Attaching {
    /// The watcher has seen this run of the node before.
    pub is_again: bool,
}

impl RunState {
    /// The content of a [`RunEvent::History`](super::RunEvent::History); `None` unless this is the run of a single node. It is text,
    /// because a tree of JSON values would take ten times the memory.
    pub fn history(&mut self, now: Time) -> Option<Box<RawValue>> {
        let at = self.run_time(now);
        self.tick(at);
        let view = self.nodes.get(&0).filter(|_| self.base.kind == RunKind::Node)?;
        let (mut blocks, mut reorgs) = (self.tree.blocks().to_vec(), self.base.reorgs.clone());
        let mut room = HISTORY_TRANSFERS;
        for block in blocks.iter_mut().rev().map(|block| &mut block.line).chain(reorgs.iter_mut().flat_map(blocks_of)) {
            block.transfers.take_if(|transfers| room.checked_sub(transfers.len()).inspect(|left| room = *left).is_none());
        }
        let history = History {
            now: (at, now),
            view: view.clone(),
            journal: self.journal(0).to_vec(),
            names: self.names.others(),
            has_streams: self.names.has_streams,
            blocks,
            reorgs,
            relays: self.relays.clone(),
            payments: self.payments.list(),
            log: self.log.newest(HISTORY_LOG_BYTES),
            totals: self.base.totals,
            messages: self.messages.clone(),
        };
        let json = serde_json::value::to_raw_value(&history).ok().filter(|json| json.get().len() <= HISTORY_BYTES);
        Some(json.unwrap_or_else(|| RawValue::NULL.to_owned()))
    }

    /// Applies an event from before the subscription, which says how things are but is no news.
    pub(super) fn apply_past_event(&mut self, at: Duration, index: u32, event: &Event) {
        // It has not come with the events of the other nodes, so it says nothing about the way of a block.
        let relays = std::mem::take(&mut self.relays);
        let counted = self.attaching.get(&index).filter(|it| it.is_again).map(|_| (self.base.totals, self.messages.clone()));
        self.apply_event(at, index, event);
        self.relays = relays;
        if let Some(counted) = counted {
            (self.base.totals, self.messages) = counted;
        }
    }

    /// Notes whether the start of a node that is being attached is one that the watcher knows.
    pub(super) fn recognize_run(&mut self, at: Duration, index: u32, id: NodeId) {
        if let Some((attaching, view)) = self.attaching.get_mut(&index).zip(self.nodes.get(&index)) {
            attaching.is_again = view.id == id && view.node.started_at.abs_diff(at) < CLOCK_TOLERANCE;
        }
    }

    /// Ends the attachment of a node, with its history if that can be read.
    pub(super) fn finish_attaching(&mut self, now: Time, index: u32, history: &Value) {
        if self.attaching.remove(&index).is_none() {
            return;
        }
        let at = self.run_time(now);
        self.change_journal(index, |journal| journal.note_answer(now));
        match History::deserialize(printable(history)) {
            Ok(history) if self.nodes.get(&index).is_some_and(|view| view.id == history.view.id) => {
                self.adopt(now, index, history)
            }
            _ => {
                self.nodes.entry(index).and_modify(|view| view.forget_past(at));
                self.log.merge([]);
            }
        }
        let longest = self.nodes.values().map(|view| view.node.traffic.len()).max().unwrap_or(0);
        let ago =
            |seconds| sum_traffic(self.nodes.values().filter_map(|view| view.node.traffic.iter().rev().nth(seconds).copied()));
        self.base.traffic = (0..longest).rev().map(ago).collect();
    }

    fn adopt(&mut self, now: Time, index: u32, history: History) {
        let History {
            now: (then, clock), mut view, mut journal, mut blocks, mut reorgs, mut relays, mut payments, mut log, ..
        } = history;
        let at = self.run_time(now);
        let shift: Shift<'_> = &|time| *time = at.saturating_add(*time).saturating_sub(then);
        journal.iter_mut().for_each(|incident| incident.move_clock(clock, now));
        self.change_journal(index, |own| own.adopt(journal));

        view.shift(shift);
        let (started, name) = (view.node.started_at, self.names.node(index).into_owned());
        (view.node.index, view.node.name) = (index, name);
        view.connections.list.iter_mut().for_each(|connection| connection.peer.node = self.names.index_of(&connection.id));
        self.nodes.insert(index, view);
        self.count_running();

        blocks.iter_mut().for_each(|block| place(&mut block.line, shift));
        self.tree.merge(blocks);
        let ids: Vec<NodeId> = history.names.iter().map(|(id, _)| *id).chain(self.nodes.values().map(|view| view.id)).collect();
        history.names.into_iter().for_each(|(id, name)| self.names.adopt(id, name));
        self.names.has_streams |= history.has_streams;
        self.rename(&ids);

        // What the watcher has seen of earlier runs stays: the last lines before a crash matter most.
        self.log.retain(|line| line.node != Some(index) || line.at < started);
        log.retain(|(line, _)| line.level <= self.log_level);
        for line in log.iter_mut().map(|(line, _)| Arc::make_mut(line)) {
            shift(&mut line.at);
            line.node = Some(index);
        }
        self.log.merge(log);

        reorgs.iter_mut().flat_map(blocks_of).for_each(|block| place(block, shift));
        for reorg in reorgs.iter_mut().map(Arc::make_mut) {
            [&mut reorg.at.0, &mut reorg.at.1].into_iter().for_each(shift);
            reorg.nodes = vec![index];
        }
        self.merge_reorgs(index, reorgs);

        // The messages of several nodes are traced from node to node, which needs their events.
        if self.is_single() {
            relays.shift(shift);
            payments.iter_mut().for_each(|payment| shift_payment(Arc::make_mut(payment), index, shift));
            (self.relays, self.payments) = (relays, payments.into_iter().rev().collect());
            (self.base.totals, self.messages) = (history.totals, history.messages);
        }
    }

    /// Adds the reorgs of a node to those of the others.
    fn merge_reorgs(&mut self, index: u32, reorgs: Vec<Arc<Reorg>>) {
        let all = &mut self.base.reorgs;
        for reorg in reorgs {
            match all
                .iter_mut()
                .find(|known| (known.fork, &known.old.id, &known.new.id) == (reorg.fork, &reorg.old.id, &reorg.new.id))
            {
                Some(known) if known.nodes.contains(&index) => {}
                Some(known) => Arc::make_mut(known).nodes.push(index),
                None => all.push(reorg),
            }
        }
        all.sort_by_key(|reorg| std::cmp::Reverse(reorg.at.0));
        all.truncate(REORGS);
    }
}

fn blocks_of(reorg: &mut Arc<Reorg>) -> impl Iterator<Item = &mut ChainBlock> {
    let Reorg { old, new, .. } = Arc::make_mut(reorg);
    old.blocks.iter_mut().chain(&mut new.blocks)
}

/// Moves a block to the watcher, whose snapshots give it its relatives.
fn place(block: &mut ChainBlock, shift: Shift<'_>) {
    shift(&mut block.at);
    (block.parent, block.tip_of) = (None, Vec::new());
}

fn shift_payment(payment: &mut Payment, index: u32, shift: Shift<'_>) {
    (payment.node, payment.sent_by) = (index, payment.sent_by.map(|_| index));
    payment.steps.iter_mut().map(|step| &mut step.at).chain([&mut payment.at]).chain(&mut payment.warns_until).for_each(shift);
}

/// A copy whose texts are safe for a terminal.
fn printable(value: &Value) -> Value {
    match value {
        Value::String(text) => sanitize(text).into(),
        Value::Array(items) => items.iter().map(printable).collect(),
        Value::Object(fields) => fields.iter().map(|(name, value)| (sanitize(name), printable(value))).collect(),
        other => other.clone(),
    }
}

#[cfg(test)]
mod tests;
