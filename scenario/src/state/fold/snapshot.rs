//! Fills a snapshot from the topics.

use super::{Fold, NodeTopics, goal};
use crate::state::limits::{REPORT_GAP, SAME_MOMENT, TRAFFIC_SAMPLES};
use crate::state::model::{
    BlockPlace, BrokenLink, NodeSnapshot, Severity, Snapshot, TrackRecord, Trouble,
};
use crate::state::records::RunKind;
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::journal::CRASHES;
use crate::state::topics::time::RunTime;
use std::collections::BTreeMap;

impl Fold {
    /// Fills in the parts of a snapshot that accumulate over the run: totals, reorgs and traffic
    /// samples.
    pub(crate) fn fill_base(&self, base: &mut Snapshot) {
        self.traffic_totals.fill(&mut base.totals);
        self.reorgs.fill(&mut base.totals);
        base.reorgs = self.reorgs.output();
        base.traffic.clone_from(&self.traffic);
        base.is_chainless &= self.nodes.values().all(|node| node.chain.is_unused());
    }

    /// Adds the state at `now` to a copy of the snapshot that [`fill_base`](Self::fill_base) has
    /// prepared.
    pub(crate) fn fill(&self, snapshot: &mut Snapshot, now: RunTime) {
        snapshot.nodes = self.output_nodes(now);
        snapshot.last_removed = self
            .nodes
            .iter()
            .filter(|(_, node)| node.lifecycle.is_removed())
            .map(|(index, _)| *index)
            .max();
        snapshot.chain = self.tree.output();
        assign_branches(snapshot);
        self.links.fill(snapshot, &self.nodes);

        push_bounded(&mut snapshot.traffic, self.rate(), TRAFFIC_SAMPLES);
        snapshot.messages = self
            .traffic_totals
            .message_counts(self.nodes.values().flat_map(|node| node.traffic.received_rates()));

        snapshot.payments = self.payments.output();
        snapshot.waiting_payments =
            Some(self.payment_count.waiting(self.running_nodes().map(|node| &node.payments)));
        snapshot.unlisted_reversals = self.payments.unlisted_reversals(now);
        snapshot.next_block = self.payments.next_block();

        snapshot.logs = self.log.output();
    }

    fn output_nodes(&self, now: RunTime) -> Vec<NodeSnapshot> {
        let best = self.best_height();
        let ends = if self.can_compare_nodes() { self.tree.branch_ends() } else { BTreeMap::new() };

        let mut nodes = Vec::with_capacity(self.nodes.len());
        for (&index, topics) in &self.nodes {
            if !topics.lifecycle.is_removed() {
                nodes.push(self.output_node(index, topics, now, goal(ends.get(&index), best)));
            }
        }
        nodes
    }

    /// Builds one node of a snapshot. Its lag is measured against the height `goal`.
    fn output_node(
        &self,
        index: u32,
        topics: &NodeTopics,
        now: RunTime,
        goal: u64,
    ) -> NodeSnapshot {
        let name = self.names.node(index).into_owned();
        let is_unnamed = self.names.is_unnamed(index);
        let mut node = NodeSnapshot { index, name, is_unnamed, ..NodeSnapshot::default() };

        topics.fill(&mut node, now, goal);
        topics.breaks.fill(&mut node, now, &self.names);
        node.broken_links.retain(|broken| !self.is_due_to_pause(index, broken));
        node.outdated_since = self.outdated_since(topics, &node, now).map(RunTime::output);

        let journal = self.journals.get(&index);
        if self.kind != RunKind::Watch {
            node.record = if node.is_running() { self.record_of_absence() } else { None };
        } else if let Some(journal) = journal {
            node.record = Some(journal.record(self.began.output(), now.output()));
            node.has_stopped_cleanly =
                topics.lifecycle.is_down() && !node.is_silent && journal.ends_cleanly();
        }

        if let Some(journal) = journal
            && let Some(crashes) = journal.crash_loop(self.start + now.output())
        {
            node.failures.push((CRASHES.to_owned(), format!("{crashes} times in a row")));
        }
        node
    }

    /// Returns whether a link broke because a fault paused one of its ends. A node that resumes
    /// first finds all the connections that its peers have given up meanwhile.
    fn is_due_to_pause(&self, node: u32, broken: &BrokenLink) -> bool {
        let mut resumptions =
            broken.node.into_iter().chain([node]).filter_map(|end| self.resumed_at.get(&end));
        resumptions.any(|at| broken.at <= at.output().saturating_add(SAME_MOMENT))
    }

    /// Returns a track record with only the last sleep or freeze, for nodes that aren't watched.
    fn record_of_absence(&self) -> Option<TrackRecord> {
        let absence = self.last_absence.as_ref()?;
        let from = absence.start.output();
        let trouble = Trouble {
            from,
            until: absence.end.output(),
            severity: Severity::Warning,
            is_planned: false,
        };
        Some(TrackRecord { since: from, troubles: vec![trouble], ..TrackRecord::default() })
    }

    /// Returns the time since which the information about a running node is stale, or `None` if it
    /// is current. After a machine has slept, a watched node's reports are stale until the next one
    /// arrives, and a node knows nothing about the chain until it hears from a peer again.
    fn outdated_since(
        &self,
        topics: &NodeTopics,
        node: &NodeSnapshot,
        now: RunTime,
    ) -> Option<RunTime> {
        if !node.is_running() {
            return None;
        }

        // Late reports count only for a node with a history. One without may belong to a watched
        // cluster, which reports nothing while it is paused.
        if self.kind == RunKind::Watch
            && !node.lacks_history
            && let Some(report) = topics.traffic.last_report()
            && now.since(report) > REPORT_GAP
        {
            return Some(report);
        }

        let (from, until) = self.journals.get(&node.index)?.last_absence()?;
        let woke_at = self.run_time(until).output();
        let heard_at = node
            .peers
            .iter()
            .filter(|peer| peer.is_ready)
            .filter_map(|peer| peer.heard_at)
            .max()?;
        (heard_at < woke_at).then(|| self.run_time(from))
    }
}

/// Puts each node on the branch of its tip.
fn assign_branches(snapshot: &mut Snapshot) {
    for block in &snapshot.chain {
        let BlockPlace::Branch(number) = block.place else { continue };
        for index in &block.tip_of {
            if let Some(position) = snapshot.position(*index) {
                snapshot.nodes[position].branch = Some(number);
            }
        }
    }
}
