//! Stops and starts the mining of nodes at the user's command.

use super::FaultScheduler;
use super::edits::mine;
use super::ways_back::WayBack;
use std::time::Duration;

impl FaultScheduler {
    /// `node` is `None` for all. Returns a description of what was done.
    ///
    /// # Errors
    /// A message for the user if it would have no effect.
    pub(in crate::run) fn set_mining(&mut self, at: Duration, node: Option<u32>, is_on: bool) -> Result<String, String> {
        if let Some(node) = node.filter(|node| !self.should_run.contains(node)) {
            return Err(format!("{} is not a part of the run: choose another node", self.names.of(node)));
        }

        let changes = self.changed_rates(node, is_on);
        let name = node.map(|node| self.names.of(node));
        if changes.is_empty() {
            return Err(match (name, is_on) {
                _ if self.edits.block_time.is_zero() => "this cluster has no miners".to_owned(),
                (Some(name), true) => format!("{name} is mining already"),
                (Some(name), false) => format!("{name} isn't mining"),
                (None, true) => "all miners are mining already".to_owned(),
                (None, false) => "no node is mining".to_owned(),
            });
        }

        let mut earlier = Vec::new();
        for (node, rate) in changes {
            let own = self.edits.hash_rate(node);
            if !is_on {
                self.edits.rates_before_stop.insert(node, own);
            }
            earlier.push((node, own));
            self.set_hash_rate(at, node, rate);
        }
        self.remember(WayBack::HashRates(earlier));

        let verb = if is_on { "start" } else { "stop" };
        Ok(match name {
            Some(name) => format!("{name} {verb}s mining"),
            None => format!("all miners {verb} mining"),
        })
    }

    /// The nodes that it affects, each with its new hashes per second.
    fn changed_rates(&self, only: Option<u32>, is_on: bool) -> Vec<(u32, u64)> {
        let mut changes = Vec::new();
        for &node in self.should_run.iter().filter(|node| only.is_none_or(|only| only == **node)) {
            let rate = match (is_on, self.edits.hash_rate(node)) {
                (false, 1..) => Some(0),
                // A node that has never mined starts only if it is named.
                (true, 0) if only.is_some() => self.edits.usual_rate(node).or(self.edits.mean_planned_rate()),
                (true, 0) => self.edits.usual_rate(node),
                _ => None,
            };
            changes.extend(rate.map(|rate| (node, rate)));
        }
        changes
    }

    pub(super) fn set_hash_rate(&mut self, at: Duration, node: u32, tries: u64) {
        // A way back may concern a node that has been removed since.
        if !self.should_run.contains(&node) {
            return;
        }

        self.actions.push(mine(node, tries));
        if !self.note_hash_rate(at, node, tries) {
            self.omitted.insert("the speed of a miner that has nearly all hash power");
        }
    }
}
