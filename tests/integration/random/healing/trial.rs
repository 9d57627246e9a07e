//! Draws a network, its hardships and its core from a seed.

use crate::random::generate::{edges, generate, timeline};
use crate::random::scenario::{BLOCK_TIME, Scenario};
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use rumormill_node::proto::{Config, SyncMode};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Fault, NetworkProfile, TimedFault, TimelineEntry};
use rumormill_scenario::values::Selection;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// Faults begin after this time, so that the nodes have met.
const WARM_UP: Duration = MINUTE;

/// Time after the long outage in which nodes can still stop, while they catch up.
const AFTERMATH: Duration = Duration::from_secs(30);

/// The length of a long split. Each side then mines more blocks than a node keeps when it prunes,
/// or follows a payment for.
const LONG_OUTAGE: Duration = Duration::from_secs(1_200);

/// The length of a split during which some nodes are away. Their own side mines enough blocks
/// meanwhile for a new snapshot.
const JUMP_OUTAGE: Duration = Duration::from_secs(900);

/// The blocks that a pruning node is told to keep.
const KEPT_BLOCKS: u64 = 100;

/// Public timing needs longer faults to have any effect, so everything happens this many times
/// slower.
const PUBLIC_PACE: u32 = 5;

/// The latency of the worst links, which also lose 3% of their packets.
const WORST_LATENCY: Duration = Duration::from_millis(250);

/// The padding of large blocks, in bytes: enough that peers have to take turns on an uplink.
const LARGE_BLOCK_BYTES: u64 = 40_000;
/// The bandwidth of a shared uplink in bytes per second: 2 Mbit/s.
const SHARED_UPLINK: u64 = 250_000;

/// How long after a fault a request that it has held up can still time out.
const LATE_BLAME: Duration = Duration::from_secs(90);

/// The most payments in a trial. More would take too long to sign.
const MOST_PAYMENTS: f64 = 3_000.0;

pub(super) struct Trial {
    pub preset: Preset,
    pub profile: NetworkProfile,
    /// When the last fault of the core has ended.
    pub duration: Duration,
    pub core: Range<u32>,
    /// The quirks of each node, by index.
    pub quirks: Vec<Quirks>,
    /// Whether the core has to agree on the best chain before anybody mines on it.
    pub pauses_mining: bool,
    /// Whether some nodes prune. All then use snapshots, because they may find no peer with the
    /// blocks that they lack.
    pub has_pruning: bool,
    /// Whether the trial ends with a flood. Few do, because that is expensive to simulate.
    pub ends_with_flood: bool,
}

/// The settings of a node that a preset can't express.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Quirks {
    pub disk_latency: Duration,
    /// How long before the faults end the node starts to miss all announcements.
    pub deafness: Duration,
    pub stops_after_reorg: bool,
    /// The node's disk fails to read blocks around the end of the long outage, when the reorgs
    /// happen.
    pub has_failing_reads: bool,
    pub prunes: bool,
    pub uses_snapshot: bool,
    pub has_tiny_limits: bool,
    pub after_jump: Option<Interruption>,
}

/// How a node ends, to start again at once, after it has begun to download a snapshot.
#[derive(Clone, Copy, Debug)]
pub(super) struct Interruption {
    pub delay: Duration,
    pub is_kill: bool,
}

impl Quirks {
    fn draw(rng: &mut ChaCha8Rng) -> Self {
        Self {
            disk_latency: Duration::from_millis(pick(rng, &[0, 50, 400, 2_000])),
            deafness: pick(rng, &[0, 0, 0, 0, 20]) * SECOND,
            stops_after_reorg: rng.random(),
            has_failing_reads: false,
            prunes: false,
            uses_snapshot: rng.random(),
            has_tiny_limits: rng.random_ratio(1, 4),
            after_jump: None,
        }
    }

    pub(super) fn configure(self, config: &mut Config) {
        if self.uses_snapshot {
            config.sync.mode = SyncMode::Snapshot;
        }
        if self.prunes {
            config.sync.keep_blocks = Some(KEPT_BLOCKS);
        }
        if self.has_tiny_limits {
            config.sync.initial_download = 3;
            config.sync.parallel_downloads = 4;
            config.relay.fan_out = Some(1);
            config.limits.addresses = 20;
            config.limits.message_burst = 20;
            config.limits.seen_time = 10 * SECOND;
        }
    }
}

impl Trial {
    pub(super) fn draw(seed: u64) -> Self {
        let rng = &mut ChaCha8Rng::seed_from_u64(seed ^ u64::from_le_bytes(*b"healings"));
        let seeks_peers = rng.random_ratio(2, 5);
        let nodes = if seeks_peers { rng.random_range(7..=16) } else { rng.random_range(4..=8) };
        let loses_bootstrap = seeks_peers && rng.random();
        let core = u32::from(loses_bootstrap)..nodes - rng.random_range(0..=2);

        let usual_outage = pick(rng, &[10, 30, 120, 240, 480]) * SECOND;
        let is_long = matches!(seed % 8, 5 | 6);
        let has_absences = matches!(seed % 16, 2 | 7 | 8 | 15);
        let outage = if is_long {
            LONG_OUTAGE
        } else if has_absences {
            JUMP_OUTAGE
        } else {
            usual_outage
        };
        let mut scenario = Scenario {
            nodes,
            miners: if is_long { core.clone().collect() } else { draw_miners(rng, &core) },
            edges: if loses_bootstrap {
                (1..nodes).map(|node| (0, node)).collect()
            } else {
                edges(rng, core.end, nodes)
            },
            timeline: draw_faults(rng, nodes, &core, outage),
            adversaries: Vec::new(),
            duration: WARM_UP + outage + AFTERMATH,
            ..generate(seed)
        };
        if !loses_bootstrap && rng.random() {
            let late = Fault::Leave(Selection::of_nodes([core.end - 1]));
            scenario.timeline.insert(0, entry(Duration::ZERO, late, Some(WARM_UP + outage)));
        }

        let mut preset = scenario.to_preset();
        preset.chain.blocks = pick(rng, &[0, 0, 200, 500]);
        preset.chain.nodes = Selection::of_nodes([core.start]);
        preset.chain.max_transactions = pick(rng, &[100, 10_000]);
        preset.traffic.transactions_per_second =
            MOST_PAYMENTS * pick(rng, &[0.0, 0.1, 0.3, 1.0]) / scenario.duration.as_secs_f64();
        // A flood needs unlimited uplinks, and on the worst links, large blocks would spread more
        // slowly than they're mined.
        let ends_with_flood = seed.is_multiple_of(10);
        if seed % 3 == 1 && !ends_with_flood && scenario.links.latency < WORST_LATENCY {
            preset.chain.padding = Some(LARGE_BLOCK_BYTES);
            preset.relay.bandwidth = Some(SHARED_UPLINK);
        }
        if seeks_peers {
            preset.nodes.settings.peer_exchange = Some(true);
            preset.nodes.settings.kademlia = Some(rng.random());
            preset.nodes.settings.max_outbound = Some(pick(rng, &[2, 3, 8]));
        }

        let mut trial = Self {
            preset,
            profile: NetworkProfile::Lab,
            duration: scenario.duration,
            core,
            quirks: (0..nodes).map(|_| Quirks::draw(rng)).collect(),
            pauses_mining: rng.random(),
            has_pruning: seed % 4 == 2,
            ends_with_flood,
        };
        let is_public = rng.random_ratio(1, 4);
        trial.draw_disks(rng, is_long);
        if has_absences {
            trial.draw_absences(rng);
        }
        trial.draw_interruptions(rng);
        if is_public {
            trial.use_public_timing();
        }
        trial
    }

    /// Takes about half of the core away for most of the split. Those nodes then jump to a snapshot
    /// of their own chain, and some of them to another once the split ends.
    fn draw_absences(&mut self, rng: &mut ChaCha8Rng) {
        for node in self.core.clone().skip(1) {
            if rng.random() {
                continue;
            }
            self.quirks[node as usize].uses_snapshot = true;

            let nodes = Selection::of_nodes([node]);
            let fault = pick(rng, &[Fault::Kill(nodes.clone()), Fault::Leave(nodes)]);
            let start = WARM_UP + rng.random_range(Duration::ZERO..MINUTE);
            let length = JUMP_OUTAGE - rng.random_range(MINUTE..3 * MINUTE);
            self.preset.timeline.push(entry(start, fault, Some(length)));
        }
        self.preset.timeline.sort_by_key(|fault| fault.at);
    }

    /// Decides which nodes are killed or restarted before, during or soon after their jumps.
    fn draw_interruptions(&mut self, rng: &mut ChaCha8Rng) {
        for quirks in &mut self.quirks {
            let interruption = Interruption {
                delay: pick(rng, &[0, 1, 2, 5, 15]) * SECOND,
                is_kill: rng.random(),
            };
            quirks.after_jump = rng.random_ratio(2, 3).then_some(interruption);
        }
    }

    /// Decides which nodes prune, and whose disk fails to read.
    ///
    /// One node that returns a payment hides that the others have lost it. So in a long split, the
    /// nodes of a half are alike: no disk can be read, or the upper half prunes, so that the lower
    /// one has to jump to a snapshot.
    fn draw_disks(&mut self, rng: &mut ChaCha8Rng, is_long: bool) {
        for (node, quirks) in (0..).zip(&mut self.quirks) {
            let may_prune =
                if is_long { node >= middle(&self.core) } else { rng.random_ratio(3, 4) };
            quirks.prunes = self.has_pruning && may_prune;
            quirks.uses_snapshot |= self.has_pruning;
            quirks.has_failing_reads = (is_long && !self.has_pruning) || rng.random();
        }
    }

    /// When the disks that fail read no block: from just before the long outage ends until all
    /// faults have ended.
    pub(super) fn failing_reads(&self) -> Range<Duration> {
        let pace = if self.profile == NetworkProfile::Public { PUBLIC_PACE } else { 1 };
        self.duration - (AFTERMATH + 10 * SECOND) * pace..self.duration
    }

    /// Whether a fault of two nodes, or of the link between them, is in force or has just ended.
    pub(super) fn has_fault_between(&self, pair: [u32; 2], now: Duration) -> bool {
        let is_recent =
            |start, end: Duration| (start..end.saturating_add(LATE_BLAME)).contains(&now);
        let is_in_timeline = self.preset.timeline.iter().any(|entry| {
            let end = entry.fault.duration.map_or(Duration::MAX, |duration| entry.at + duration);
            is_recent(entry.at, end) && affects(&entry.fault.kind, pair)
        });

        let reads = self.failing_reads();
        let has_failed_reads =
            pair.iter().any(|node| self.quirks[*node as usize].has_failing_reads);
        is_in_timeline || has_failed_reads && is_recent(reads.start, reads.end)
    }

    fn use_public_timing(&mut self) {
        self.profile = NetworkProfile::Public;
        self.duration *= PUBLIC_PACE;

        let preset = &mut self.preset;
        preset.nodes.settings.profile = Some(self.profile);
        preset.nodes.mining.as_mut().unwrap().block_time = BLOCK_TIME * PUBLIC_PACE;
        preset.duration = preset.duration.map(|duration| duration * PUBLIC_PACE);
        preset.traffic.transactions_per_second /= f64::from(PUBLIC_PACE);
        for entry in &mut preset.timeline {
            entry.at *= PUBLIC_PACE;
            entry.fault.duration = entry.fault.duration.map(|duration| duration * PUBLIC_PACE);
        }
    }

    /// The time that `docs/internals/invariants.md` states.
    pub(super) fn healing_time(&self) -> Duration {
        match self.profile {
            NetworkProfile::Lab => 10 * MINUTE,
            NetworkProfile::Public => 120 * MINUTE,
        }
    }
}

impl fmt::Display for Trial {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(
            f,
            "# The core is {:?} from {:?} on. Mining pauses: {}",
            self.core, self.duration, self.pauses_mining
        )?;
        for (node, quirks) in self.quirks.iter().enumerate() {
            writeln!(f, "# n{node}: {quirks:?}")?;
        }
        f.write_str(&self.preset.to_toml())
    }
}

fn affects(fault: &Fault, [a, b]: [u32; 2]) -> bool {
    match fault {
        Fault::Partition { groups } => {
            groups.iter().any(|group| group.contains(a) != group.contains(b))
        }
        Fault::Link { from, to, .. } => {
            from.contains(a) && to.contains(b) || from.contains(b) && to.contains(a)
        }
        other => other
            .clone()
            .selections_mut()
            .iter()
            .any(|nodes| nodes.contains(a) || nodes.contains(b)),
    }
}

fn draw_miners(rng: &mut ChaCha8Rng, core: &Range<u32>) -> Vec<u32> {
    if rng.random() { vec![rng.random_range(core.clone())] } else { core.clone().collect() }
}

/// One long partition, the short faults of any scenario, and an endless one for each node outside
/// the core.
fn draw_faults(
    rng: &mut ChaCha8Rng,
    nodes: u32,
    core: &Range<u32>,
    outage: Duration,
) -> Vec<TimelineEntry> {
    let mut faults = timeline(rng, nodes, outage + AFTERMATH);
    for fault in &mut faults {
        fault.at += WARM_UP;
    }

    let is_long = outage == LONG_OUTAGE;
    let end_of_side =
        if is_long { middle(core) } else { pick(rng, &[core.start + 1, middle(core)]) };
    let side = Selection::of_nodes(0..end_of_side);
    faults.push(entry(WARM_UP, Fault::Partition { groups: vec![side.clone()] }, Some(outage)));
    if is_long || rng.random_ratio(1, 3) {
        // One side restarts before the split ends, so the blocks that a reorg drops are only on
        // disk.
        faults.push(entry(WARM_UP + outage - 5 * SECOND, Fault::Leave(side), Some(SECOND)));
    }

    for node in (0..nodes).filter(|node| !core.contains(node)) {
        let node = Selection::of_nodes([node]);
        let fault = pick(
            rng,
            &[
                Fault::Kill(node.clone()),
                Fault::Pause(node.clone()),
                Fault::Partition { groups: vec![node] },
            ],
        );
        faults.push(entry(WARM_UP + rng.random_range(Duration::ZERO..outage), fault, None));
    }
    faults.sort_by_key(|fault| fault.at);
    faults
}

fn middle(core: &Range<u32>) -> u32 {
    core.start.midpoint(core.end)
}

fn entry(at: Duration, kind: Fault, duration: Option<Duration>) -> TimelineEntry {
    TimelineEntry { at, fault: TimedFault { kind, duration } }
}

fn pick<T: Clone>(rng: &mut ChaCha8Rng, choices: &[T]) -> T {
    choices.choose(rng).unwrap().clone()
}
