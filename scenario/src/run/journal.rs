//! What the user has changed in a run, as the timeline of a preset.
//!
//! The fault scheduler knows the manual faults. The [`Journal`] adds the commands that went to single nodes, from the dashboard or by
//! RPC, and names those that a preset cannot express.

use super::runner::ScenarioRunner;
use crate::limits::{MAX_HASH_POWER, MAX_MINED_BLOCKS};
use crate::preset::{Fault, Plan, TimedFault, TimelineEntry};
use crate::values::format_duration;
use rumormill_node::chain::{AccountId, PaymentStatus, Transfer};
use rumormill_node::link::MILLION;
use rumormill_node::proto::{Command, Event, NodeEvent};
use rumormill_node::shared_sort::SharedSort;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// The longest wait for the first change that is saved as it was. A simulation then repeats from its seed.
const MAX_IDLE: Duration = Duration::from_secs(60);
/// What remains of a longer wait: enough for the nodes to connect and to mine their first blocks.
const SHORTENED_IDLE: Duration = Duration::from_secs(10);
/// Blocks that are requested within this time are saved as one entry.
const SAME_REQUEST: Duration = Duration::from_secs(1);

pub(super) struct Journal {
    /// The commands to nodes that have the effect of a fault.
    entries: Vec<TimelineEntry>,
    /// What a preset cannot contain, in words.
    pub omitted: BTreeSet<&'static str>,
    /// The hashes per second that commands have set.
    hash_rates: BTreeMap<u32, u64>,
    /// The first version of each waiting payment of a node, by node and nonce.
    waiting: BTreeMap<(u32, u64), Transfer>,
    /// The first version of each payment that was replaced, and the one that counts.
    replaced: BTreeMap<(u32, u64), [Transfer; 2]>,
    /// The last time that the preset names for a fault, a scene or the start of its measurements.
    script_end: Duration,
}

impl Journal {
    pub(super) fn new(plan: &Plan) -> Self {
        let faults = plan.timeline.iter().map(|entry| entry.end().unwrap_or(entry.at));
        let random = plan.random_faults.iter().map(|fault| fault.until.unwrap_or(fault.at));
        let scenes = plan.story.iter().map(|moment| moment.at).chain(plan.triggers.iter().map(|trigger| trigger.delay));
        let script_end = faults.chain(random).chain(scenes).chain(plan.measure_from).max().unwrap_or_default();
        let (entries, omitted, hash_rates, waiting, replaced) = Default::default();
        Self { entries, omitted, hash_rates, waiting, replaced, script_end }
    }

    /// Adds a block to the last entry, if that has just had the same node mine. Returns whether it has.
    fn extend_mining(&mut self, miner: u32, now: Duration) -> bool {
        let Some(TimelineEntry { at, fault }) = self.entries.last_mut() else { return false };
        match &mut fault.kind {
            Fault::Mine { blocks, node }
                if *node == miner && *blocks < MAX_MINED_BLOCKS && now.saturating_sub(*at) < SAME_REQUEST =>
            {
                *blocks += 1;
                true
            }
            _ => false,
        }
    }

    /// The links that commands to nodes have made, each with the node that dialed.
    pub(super) fn links(&self) -> impl Iterator<Item = (u32, u32)> {
        self.entries.iter().filter_map(|entry| match entry.fault.kind {
            Fault::Connect { from, to } if from != to => Some((from, to)),
            _ => None,
        })
    }

    /// Follows the versions of the payments that users submit. `is_own` tells whether an account is that of the event's node.
    pub(super) fn on_event(&mut self, event: &NodeEvent, is_own: impl FnOnce(AccountId) -> bool) {
        let Event::Payment { transfer, status, is_kept: true, .. } = event.event else { return };
        if !is_own(transfer.from) {
            self.omitted.insert("the payments of wallets");
            return;
        }
        let key = (event.node, transfer.nonce);
        let first = match status {
            PaymentStatus::Pending => Some(*self.waiting.entry(key).or_insert(transfer)),
            PaymentStatus::Confirmed { .. } => self.waiting.remove(&key),
            _ => None,
        };
        if let Some([_, latest]) = self.replaced.get_mut(&key).filter(|_| first.is_some()) {
            *latest = transfer;
        } else if let Some(first) = first.filter(|first| *first != transfer) {
            self.replaced.insert(key, [first, transfer]);
        }
    }
}

impl ScenarioRunner<'_> {
    /// Notes a command that the user has sent to a node.
    pub(super) fn note_command(&mut self, node: u32, command: &Command) {
        const PEERS: &str = "the commands to single peers";
        self.story.on_command();
        let fault = match *command {
            Command::Transfer { to, amount, fee } => {
                let pay = |to| Fault::Pay { amount, from: node, to, fee };
                self.owner(to).map(pay).ok_or("the payments to accounts outside the cluster")
            }
            // The events of the payment tell which version counts.
            Command::ReplaceTransfer { .. } => return,
            Command::Connect(address) => {
                let peer = (0..self.count).find(|peer| self.backend.address(*peer) == Some(address));
                // Nothing gets through a removed link, whoever dials.
                peer.filter(|peer| !self.faults.is_removed_link(node, *peer))
                    .map(|to| Fault::Connect { from: node, to })
                    .ok_or(PEERS)
            }
            Command::Mine(mining) => self.hash_power(node, mining.map_or(0, |mining| mining.tries_per_second)),
            Command::MineBlock if self.journal.extend_mining(node, self.backend.elapsed()) => return,
            Command::MineBlock => Ok(Fault::Mine { blocks: 1, node }),
            Command::Publish { .. } | Command::Send { .. } => Err("single messages"),
            Command::PauseSync(_) => Err("the pauses of a synchronization"),
            _ => Err(PEERS),
        };
        match fault {
            Ok(kind) => self
                .journal
                .entries
                .push(TimelineEntry { at: self.backend.elapsed(), fault: TimedFault { kind, duration: None } }),
            Err(what) => drop(self.journal.omitted.insert(what)),
        }
    }

    /// The node that has this account.
    fn owner(&self, account: AccountId) -> Option<u32> {
        (0..self.count).find(|node| self.backend.id(*node).is_some_and(|id| id.account() == account))
    }

    /// The fault that has a node mine with so many hashes per second.
    fn hash_power(&mut self, node: u32, tries: u64) -> Result<Fault, &'static str> {
        self.journal.hash_rates.insert(node, tries);
        let rate = |other| self.journal.hash_rates.get(&other).copied().unwrap_or_else(|| self.faults.hash_rate(other));
        let all: u64 = (0..self.count).filter(|other| self.faults.is_running(*other)).map(rate).sum();
        let share = u32::try_from(u128::from(tries) * u128::from(MILLION) / u128::from(all.max(1))).ok();
        let share =
            share.filter(|share| *share <= MAX_HASH_POWER).ok_or("the speed of a miner that has nearly all hash power")?;
        Ok(Fault::HashPower { share, node })
    }

    /// Everything that the user has changed and a preset can express, in order of time.
    ///
    /// A payment is there once, as the version that counts, unless it was cancelled. A fault of the preset that the user has undone
    /// is there with the duration that it had.
    pub fn manual_changes(&self) -> Vec<TimelineEntry> {
        let mut changes = [self.faults.undone_faults(), self.faults.manual_faults(), &self.journal.entries].concat();
        changes.shared_sort_by_key(|entry| entry.at);
        changes.dedup_by(|later, earlier| matches!(later.fault.kind, Fault::Connect { .. }) && later.fault == earlier.fault);
        for (&(from, _), versions) in &self.journal.replaced {
            let [Some(first), latest] = versions.map(|Transfer { to, amount, fee, .. }| {
                self.owner(to).filter(|to| *to != from && amount > 0).map(|to| Fault::Pay { amount, from, to, fee })
            }) else {
                continue;
            };
            match (changes.iter().rposition(|entry| entry.fault.kind == first), latest) {
                (Some(position), Some(latest)) => changes[position].fault.kind = latest,
                (Some(position), None) => drop(changes.remove(position)),
                (None, _) => {}
            }
        }
        changes
    }

    /// Saves the changes as a preset. Returns a message for the user.
    pub(super) fn save_preset(&self) -> Result<String, String> {
        let mut changes = self.manual_changes();
        let unsaved_end = self.faults.has_undone_unscheduled.then_some("the early end of faults that have no fixed time");
        let omitted = self.journal.omitted.iter().copied().chain(unsaved_end).collect::<Vec<_>>().join(", ");
        if changes.is_empty() {
            let reason = if omitted.is_empty() {
                "there are no manual faults".to_owned()
            } else {
                format!("a preset cannot contain {omitted}")
            };
            return Err(format!("nothing to save: {reason}"));
        }
        let idle = self.remove_idle_time(&mut changes);
        let mut message = (self.save)(&changes);
        if !idle.is_zero() {
            message.push_str(&format!("; the changes begin {} earlier", format_duration(idle)));
        }
        Ok(if omitted.is_empty() { message } else { format!("{message}; without {omitted}") })
    }

    /// Moves the changes forward if nothing has happened for minutes before the first one. Returns by how much.
    ///
    /// They stay behind all that the preset does by itself, because they may depend on it.
    fn remove_idle_time(&self, changes: &mut [TimelineEntry]) -> Duration {
        let is_undone = |entry: &TimelineEntry| self.faults.undone_faults().contains(entry);
        let first = changes.iter().filter_map(|entry| if is_undone(entry) { entry.end() } else { Some(entry.at) }).min();
        let story_end = self.story.scenes.last().map(|moment| moment.at).max(self.faults.last_triggered()).unwrap_or_default();
        let idle = first.unwrap_or_default().saturating_sub(self.journal.script_end.max(story_end));
        if idle <= MAX_IDLE {
            return Duration::ZERO;
        }
        let removed = Duration::from_secs(idle.saturating_sub(SHORTENED_IDLE).as_secs());
        for entry in changes {
            if is_undone(entry) {
                entry.fault.duration = entry.fault.duration.map(|duration| duration.saturating_sub(removed));
            } else {
                entry.at = entry.at.saturating_sub(removed);
            }
        }
        removed
    }
}
