//! What the user has changed in a run, as the timeline of a preset.
//!
//! The fault scheduler knows the manual faults and all lasting changes. [`UserChanges`] adds the
//! payments and blocks that single nodes were asked for, from the dashboard or by RPC, and names
//! the commands that a preset cannot express.

use super::cluster::Cluster;
use super::runner::SavePreset;
use crate::limits::MAX_MINED_BLOCKS;
use crate::preset::{Fault, Plan, TimedFault, TimelineEntry};
use crate::values::format_duration;
use rumormill_node::chain::{AccountId, PaymentStatus, Transfer};
use rumormill_node::proto::{Command, Event, HostPeer, NodeEvent, canonical};
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

/// The longest idle time before the user's first change that a saved preset doesn't shorten. With
/// its times unchanged, a simulation repeats exactly from its seed.
const MAX_IDLE: Duration = Duration::from_secs(60);
/// The length to which a saved preset shortens a long idle time before the user's first change. It
/// is enough for the nodes to connect and to mine their first blocks.
const SHORTENED_IDLE: Duration = Duration::from_secs(10);
/// The interval within which requests for a node to mine a block are saved as one timeline entry.
const SAME_REQUEST: Duration = Duration::from_secs(1);

pub(super) struct UserChanges {
    /// The payments and blocks that the user has requested, as entries of a timeline.
    entries: Vec<TimelineEntry>,
    /// Descriptions of the user's commands that a preset cannot express, and that saving one
    /// therefore omits.
    pub omitted: BTreeSet<&'static str>,
    /// The first version of each waiting payment of a node, by node and nonce.
    waiting: BTreeMap<(u32, u64), Transfer>,
    /// The first and the current version of each payment that was bumped or cancelled, by node and
    /// nonce.
    replaced: BTreeMap<(u32, u64), [Transfer; 2]>,
    /// The last time that the preset names for a fault, a scene or the start of its measurements.
    script_end: Duration,
}

impl UserChanges {
    pub(super) fn new(plan: &Plan) -> Self {
        let faults = plan.timeline.iter().map(|entry| entry.end().unwrap_or(entry.at));
        let random = plan.random_faults.iter().map(|fault| fault.until.unwrap_or(fault.at));
        let scenes = plan
            .story
            .iter()
            .map(|moment| moment.at)
            .chain(plan.triggers.iter().map(|trigger| trigger.delay));
        let script_end =
            faults.chain(random).chain(scenes).chain(plan.measure_from).max().unwrap_or_default();
        Self {
            entries: Vec::new(),
            omitted: BTreeSet::new(),
            waiting: BTreeMap::new(),
            replaced: BTreeMap::new(),
            script_end,
        }
    }

    fn add(&mut self, at: Duration, kind: Fault) {
        self.entries.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
    }

    /// Adds one block to the last recorded change, if that change is a recent request for the same
    /// node to mine. Returns whether the block was added.
    fn extend_mining(&mut self, miner: u32, now: Duration) -> bool {
        let Some(TimelineEntry { at, fault }) = self.entries.last_mut() else { return false };
        match &mut fault.kind {
            Fault::Mine { blocks, node }
                if *node == miner
                    && *blocks < MAX_MINED_BLOCKS
                    && now.saturating_sub(*at) < SAME_REQUEST =>
            {
                *blocks += 1;
                true
            }
            _ => false,
        }
    }

    /// Tracks the versions of the payments that users submit, as they are bumped or cancelled.
    /// `is_own` tells whether an account belongs to the event's node.
    pub(super) fn on_event(&mut self, event: &NodeEvent, is_own: impl FnOnce(AccountId) -> bool) {
        let Event::Payment { transfer, status, is_kept: true, .. } = event.event else { return };
        if !is_own(transfer.from) {
            self.omitted.insert("the payments of wallets");
            return;
        }

        let key = (event.node, transfer.nonce);
        let first_version = match status {
            PaymentStatus::Pending => Some(*self.waiting.entry(key).or_insert(transfer)),
            PaymentStatus::Confirmed { .. } => self.waiting.remove(&key),
            _ => None,
        };
        let Some(first_version) = first_version else { return };

        if let Some([_, latest]) = self.replaced.get_mut(&key) {
            *latest = transfer;
        } else if first_version != transfer {
            self.replaced.insert(key, [first_version, transfer]);
        }
    }
}

/// Notes a command that the user has sent to a node.
pub(super) fn note_command(cluster: &mut Cluster<'_>, node: u32, command: &Command) {
    cluster.story.on_command();
    if let Err(what) = record_command(cluster, node, command) {
        cluster.user_changes.omitted.insert(what);
    }
}

/// Records a command to a node among the user's changes, for a saved preset.
///
/// # Errors
/// A description of the command, if a preset cannot express it.
fn record_command(
    cluster: &mut Cluster<'_>,
    node: u32,
    command: &Command,
) -> Result<(), &'static str> {
    const PEERS: &str = "the commands to single peers";
    let now = cluster.backend.elapsed();

    match *command {
        Command::Transfer { to, amount, fee } => {
            let to = owner(cluster, to).ok_or("the payments to accounts outside the cluster")?;
            cluster.user_changes.add(now, Fault::Pay { amount, from: node, to, fee });
        }
        // A replacement needs no entry, because the payment's events tell which version counts.
        Command::ReplaceTransfer { .. } => {}
        Command::MineBlock => {
            if !cluster.user_changes.extend_mining(node, now) {
                cluster.user_changes.add(now, Fault::Mine { blocks: 1, node });
            }
        }
        Command::Mine(mining) => {
            let tries = mining.map_or(0, |mining| mining.tries_per_second);
            cluster.faults.note_hash_rate(now, node, tries);
        }
        Command::Connect(_) | Command::ConnectHost(_) => {
            let peer = addressed_node(cluster, command).ok_or(PEERS)?;
            if !cluster.faults.note_link(now, node, peer) {
                return Err(PEERS);
            }
        }
        Command::Forget(_) | Command::ForgetHost(_) => {
            if let Some(peer) = addressed_node(cluster, command) {
                cluster.faults.forget_link(node, peer);
            }
            return Err(PEERS);
        }
        Command::Publish { .. } | Command::Send { .. } | Command::Deliver { .. } => {
            return Err("single messages");
        }
        Command::PauseSync(_) => return Err("the pauses of a synchronization"),
        _ => return Err(PEERS),
    }
    Ok(())
}

/// Returns the node of this run that listens at the address in a connect or forget command.
fn addressed_node(cluster: &Cluster<'_>, command: &Command) -> Option<u32> {
    let address = match command {
        Command::Connect(address) | Command::Forget(address) => canonical(*address),
        Command::ConnectHost(HostPeer { host, port, .. })
        | Command::ForgetHost(HostPeer { host, port, .. })
            if host == "localhost" =>
        {
            SocketAddr::from((Ipv4Addr::LOCALHOST, *port))
        }
        _ => return None,
    };
    (0..cluster.count).find(|node| cluster.backend.address(*node) == Some(address))
}

/// Returns the node that owns this account.
fn owner(cluster: &Cluster<'_>, account: AccountId) -> Option<u32> {
    (0..cluster.count)
        .find(|node| cluster.backend.id(*node).is_some_and(|id| id.account() == account))
}

/// Returns the user's changes that a preset can express, in order of time. See
/// [`ScenarioRunner::manual_changes`](super::ScenarioRunner::manual_changes).
pub(super) fn timeline(cluster: &Cluster<'_>) -> Vec<TimelineEntry> {
    let mut changes = [
        cluster.faults.undone_faults(),
        cluster.faults.manual_faults(),
        &cluster.user_changes.entries,
    ]
    .concat();
    changes.sort_by_key(|entry| entry.at);
    // Repeated requests for the same link count once.
    changes.dedup_by(|later, earlier| {
        matches!(later.fault.kind, Fault::Connect { .. }) && later.fault == earlier.fault
    });

    // A payment that was bumped appears as its final version, and a cancelled one not at all.
    for (&(from, _), [first, latest]) in &cluster.user_changes.replaced {
        let Some(first) = as_fault(cluster, from, first) else { continue };
        let Some(position) = changes.iter().rposition(|entry| entry.fault.kind == first) else {
            continue;
        };
        if let Some(latest) = as_fault(cluster, from, latest) {
            changes[position].fault.kind = latest;
        } else {
            changes.remove(position);
        }
    }
    changes
}

/// Converts a transfer of the node `from` to a preset's payment, or returns `None` if it pays no
/// other node of the run, like a cancellation.
fn as_fault(cluster: &Cluster<'_>, from: u32, transfer: &Transfer) -> Option<Fault> {
    let to = owner(cluster, transfer.to)?;
    if to == from || transfer.amount == 0 {
        return None;
    }
    Some(Fault::Pay { amount: transfer.amount, from, to, fee: transfer.fee })
}

/// Saves the user's changes as a preset, through the callback `save`. Returns a message for the
/// user.
pub(super) fn save(
    cluster: &Cluster<'_>,
    save: &SavePreset,
    name: Option<&str>,
) -> Result<String, String> {
    let mut changes = timeline(cluster);
    let omitted: Vec<&str> =
        cluster.user_changes.omitted.union(&cluster.faults.omitted).copied().collect();
    let omitted = omitted.join(", ");
    if changes.is_empty() {
        let reason = if omitted.is_empty() {
            "there are no manual faults".to_owned()
        } else {
            format!("a preset cannot contain {omitted}")
        };
        return Err(format!("nothing to save: {reason}"));
    }
    let idle = remove_idle_time(cluster, &mut changes);
    let mut message = save(&changes, name);
    if !idle.is_zero() {
        message.push_str(&format!("; the changes begin {} earlier", format_duration(idle)));
    }
    Ok(if omitted.is_empty() { message } else { format!("{message}; without {omitted}") })
}

/// Moves the user's changes to earlier times if the run was idle for more than a minute before the
/// first one. Returns how far they were moved.
///
/// The changes stay after everything that the preset does by itself, because they may depend on it.
fn remove_idle_time(cluster: &Cluster<'_>, changes: &mut [TimelineEntry]) -> Duration {
    // For a fault of the preset that the user has undone, the change is its end.
    let is_undone = |entry: &TimelineEntry| cluster.faults.undone_faults().contains(entry);
    let times = changes
        .iter()
        .filter_map(|entry| if is_undone(entry) { entry.end() } else { Some(entry.at) });
    let first_change = times.min().unwrap_or_default();

    let last_scene = cluster.story.scenes.last().map(|moment| moment.at);
    let story_end = last_scene.max(cluster.faults.last_triggered()).unwrap_or_default();
    let idle = first_change.saturating_sub(cluster.user_changes.script_end.max(story_end));
    if idle <= MAX_IDLE {
        return Duration::ZERO;
    }

    let removed = Duration::from_secs(idle.saturating_sub(SHORTENED_IDLE).as_secs());
    for entry in changes {
        if is_undone(entry) {
            entry.fault.duration =
                entry.fault.duration.map(|duration| duration.saturating_sub(removed));
        } else {
            entry.at = entry.at.saturating_sub(removed);
        }
    }
    removed
}
