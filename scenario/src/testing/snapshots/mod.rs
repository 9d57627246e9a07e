//! Sample snapshots: eight nodes in a ring, of which one is down, one synchronizes, and one lags
//! and has a low reputation, with a ban and two faults. They depend only on the tick, so they are
//! reproducible.

use crate::state::control::{Abilities, Host};
use crate::state::model::Viewpoint;
use crate::state::model::*;
use crate::testing::diagnosis::diagnose;
use rumormill_node::chain::BlockId;
use rumormill_node::util::id_prefix;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

mod chain;

use chain::BRANCH;

/// The second of the sample run at which tests take their snapshots.
pub const TICK: u64 = 221;

fn seconds(value: u64) -> Duration {
    Duration::from_secs(value)
}

/// Returns a pseudo-random number between 0 and 99 that varies smoothly with the tick.
fn wave(seed: u64, tick: u64) -> u64 {
    let triangle = |period: u64| {
        let at = (tick + seed * 7) % period;
        (if at * 2 < period { at } else { period - at }) * 200 / period
    };
    let mut noise = (seed << 32 ^ tick).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    noise ^= noise >> 29;
    (triangle(37) * 5 + triangle(11) * 2 + noise % 100) / 8
}

/// Returns a sample id of 64 hex digits, derived from `seed`.
fn id(seed: u64) -> String {
    let mut state = seed.wrapping_add(0x1234_5678_9ABC_DEF1);
    (0..4)
        .map(|_| {
            state = (state ^ (state >> 31)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
            format!("{:016x}", state ^ (state >> 27))
        })
        .collect()
}

fn short_id(id: &str) -> String {
    id.trim_start_matches('0')[..8].into()
}

fn hash(seed: u64) -> BlockId {
    id(seed).parse().unwrap_or_default()
}

const DOWN: u32 = 2;
const SYNCING: u32 = 3;
const LAGGING: u32 = 6;
const BANNING: u32 = 3;

const BUSY_LINK: (u32, u32) = (3, 4);
const CUT_LINK: (u32, u32) = (4, 5);
const LOSSY_LINK: (u32, u32) = (5, 6);
const NARROW_LINK: (u32, u32) = (6, 7);

fn traffic(seed: u64, tick: u64, scale: u64) -> Vec<TrafficSample> {
    (tick.saturating_sub(119)..=tick)
        .map(|at| TrafficSample {
            bytes_in: scale * (20 + wave(seed, at)) * 100,
            bytes_out: scale * (20 + wave(seed + 50, at)) * 90,
            messages_in: scale * (10 + wave(seed, at)) / 12,
            messages_out: scale * (10 + wave(seed + 50, at)) / 12,
        })
        .collect()
}

/// Returns whether two nodes of the sample ring are linked: neighbors are, and so is every second
/// pair of opposite nodes.
fn linked(a: u32, b: u32, count: u32) -> bool {
    let apart = a.abs_diff(b).min(count - a.abs_diff(b));
    apart == 1 || (apart == count / 2 && count > 4 && a.min(b).is_multiple_of(2))
}

fn peer(of: u32, to: u32, tick: u64, tip: u64) -> Peer {
    let seed = u64::from(of * 31 + to);
    let has_low_reputation = to == LAGGING;
    let reputation_history = if has_low_reputation {
        vec![
            ReputationChange {
                at: seconds(tick.saturating_sub(9)),
                delta: -12.0,
                value: 74.0,
                reason: "late block 12009".into(),
            },
            ReputationChange {
                at: seconds(tick.saturating_sub(14)),
                delta: -12.0,
                value: 86.0,
                reason: "malformed frame".into(),
            },
            ReputationChange {
                at: seconds(tick.saturating_sub(30)),
                delta: 1.0,
                value: 98.0,
                reason: "useful block".into(),
            },
        ]
    } else {
        vec![ReputationChange {
            at: seconds(tick.saturating_sub(20 + seed % 9)),
            delta: 1.0,
            value: 98.0 - (seed % 6) as f64,
            reason: "useful block".into(),
        }]
    };
    let rtt = 8_000 + seed % 11 * 4_000;
    Peer {
        connection: u64::from(of) * 100 + u64::from(to) + 1,
        node: Some(to),
        id: id(u64::from(to)),
        name: format!("n{to}"),
        address: format!("127.0.0.1:{}", 8080 + to),
        direction: if of < to { Direction::Outbound } else { Direction::Inbound },
        is_ready: true,
        agent: "rumormill/0.1.0".into(),
        version: 1,
        height: tip,
        rtt: Some(Duration::from_micros(rtt + wave(seed, tick) * 90)),
        rtt_history: (0..32).map(|back| rtt + wave(seed, tick + back) * 90).collect(),
        rate: (wave(seed, tick) * 1_300, wave(seed + 9, tick) * 1_100),
        bytes: (tick * 41_000 + seed * 999, tick * 39_000),
        messages: (tick * 9, tick * 8),
        reputation: reputation_history[0].value,
        reputation_history,
        last_request: Some(format!("block {tip}")),
        last_received: Some("inventory 3 transactions".into()),
        connected_at: seconds(2 + u64::from(to)),
        outbox: OutboxReading {
            messages: wave(seed, tick) / 30,
            bytes: wave(seed, tick) * 40,
            age: Duration::from_millis(wave(seed, tick)),
            dropped: 0,
        },
        drops: vec![("duplicate".into(), seed % 50)],
        health: Some((70 + seed % 7 * 5) as u8),
        rate_used: (seed % 7) as u8,
        rate_history: (0..12)
            .rev()
            .map(|back| wave(seed, tick.saturating_sub(back * 5)) * 2_400)
            .collect(),
        ..Peer::default()
    }
}

/// Returns the sample snapshot of eight nodes in a ring after `tick` seconds.
pub fn snapshot(tick: u64) -> Snapshot {
    cluster(8, tick)
}

/// Returns a sample snapshot of a ring of `count` nodes after `tick` seconds. From eight nodes on,
/// some have problems.
pub fn cluster(count: u32, tick: u64) -> Snapshot {
    let ring = Ring { count, tick, best: 11_967 + tick / 5, has_problems: count >= 8 };
    let nodes: Vec<NodeSnapshot> = (0..count).map(|index| ring.node(index)).collect();
    let chain = chain::blocks(&nodes, tick, ring.best, None);

    let mut snapshot = Snapshot {
        generation: tick,
        title: format!("ring-{count}"),
        seed: Some(42),
        clock: Clock {
            elapsed: seconds(tick),
            mode: ClockMode::Live,
            speed_percent: 100,
            measured_percent: Some(100),
            ..Clock::default()
        },
        nodes,
        links: ring.links(),
        relays: relays(tick, ring.best, count),
        chain,
        traffic: traffic(3, tick, 220),
        totals: Totals {
            reorgs: 6,
            combined_reorgs: 2,
            bytes_in: 96_000_000,
            bytes_out: 96_000_000,
            messages_in: 40_000,
            duplicates: 9_100,
            drops: 412,
        },
        messages: messages(tick),
        host: Host::new(
            Viewpoint::Cluster,
            Abilities {
                faults: ring.has_problems,
                peers: true,
                pause: true,
                step: true,
                speed: true,
                ..Abilities::default()
            },
        ),
        logs: logs(tick),
        load: Load { cpu_percent: Some(24.0), lag: Duration::ZERO },
        ..Snapshot::default()
    };
    if ring.has_problems {
        snapshot.faults = active_faults(tick);
        snapshot.timeline = timeline(tick);
        snapshot.expectations = expectations(tick);
        snapshot.events = events(tick);
    }

    chain::add_reorgs(&mut snapshot);
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

/// The parameters of a sample ring network, from which its nodes and links follow.
struct Ring {
    /// The number of nodes in the ring.
    count: u32,
    /// The seconds since the start of the sample run.
    tick: u64,
    /// The height of the best chain.
    best: u64,
    /// Whether the sample has faults, a ban, and nodes that are down, syncing or lagging.
    has_problems: bool,
}

impl Ring {
    fn state(&self, index: u32) -> NodeState {
        match index {
            DOWN if self.has_problems => NodeState::Down,
            SYNCING if self.has_problems => NodeState::Syncing,
            LAGGING if self.has_problems => NodeState::Lagging,
            _ => NodeState::Ok,
        }
    }

    fn height(&self, index: u32) -> u64 {
        match self.state(index) {
            NodeState::Down => self.best - 40,
            NodeState::Syncing => self.best - 7,
            NodeState::Lagging => self.best - 2,
            _ => self.best,
        }
    }

    fn is_running(&self, index: u32) -> bool {
        self.state(index) != NodeState::Down
    }

    fn are_connected(&self, a: u32, b: u32) -> bool {
        a != b && linked(a, b, self.count) && self.is_running(a) && self.is_running(b)
    }

    /// Returns the second of the run at which the newest block was mined.
    fn last_block_tick(&self) -> u64 {
        self.tick - self.tick % 5
    }

    fn node(&self, index: u32) -> NodeSnapshot {
        let tick = self.tick;
        let seed = u64::from(index);
        let height = self.height(index);
        let runs = self.is_running(index);
        let seconds_in_state = if runs { 20 } else { 12 };
        let peers = (0..self.count)
            .filter(|other| self.are_connected(index, *other))
            .map(|other| peer(index, other, tick, self.height(other)))
            .collect();

        NodeSnapshot {
            index,
            name: format!("n{index}"),
            id: id(seed),
            address: format!("127.0.0.1:{}", 8080 + index),
            state: self.state(index),
            state_since: seconds(tick.saturating_sub(seconds_in_state)),
            reason: (!runs).then(|| "killed manually".into()),
            height,
            tip: id(height),
            lag: self.best - height,
            tip_since: seconds(self.last_block_tick()),
            sync: self.sync(index),
            peer_bandwidth: Some(1 << 20),
            mempool: (120 + wave(seed, tick), 48_000 + wave(seed, tick) * 300),
            balance: 125_050 + seed * 1_000,
            mining: index
                .is_multiple_of(2)
                .then_some(NodeMining { tries_per_second: 1_000, difficulty: 20_000 }),
            blocks_mined: tick / 40 + seed,
            blocks_received: tick / 6,
            transactions: 480_000 + tick * 20,
            reorgs: (seed % 3, seed % 3),
            peers,
            max_peers: 8,
            bans: self.bans(index),
            bytes: (12_000_000, 11_000_000),
            traffic: if runs { traffic(seed, tick, 40) } else { Vec::new() },
            blocks: (0..32).map(|depth| self.block_line(index, depth)).collect(),
            known_addresses: self.count + 6,
            tried_addresses: self.count,
            connectivity: vec![
                ("bootstrap dials".into(), 2),
                ("exchange addresses".into(), tick / 2),
                ("lookups".into(), tick / 9),
                ("links recovered".into(), seed % 3),
            ],
            ..NodeSnapshot::default()
        }
    }

    fn sync(&self, index: u32) -> NodeSync {
        let height = self.height(index);
        let is_syncing = self.state(index) == NodeState::Syncing;
        NodeSync {
            phase: if is_syncing { SyncPhase::Blocks } else { SyncPhase::Synced },
            since: seconds(self.tick.saturating_sub(20)),
            target: self.best,
            headers: self.best,
            downloaded: height - 8_000,
            validated: height - 8_004,
            blocks_per_second: if is_syncing { 0.8 } else { 0.2 },
            eta: is_syncing.then(|| seconds(9)),
            from: is_syncing.then(|| "n4".into()),
            ..NodeSync::default()
        }
    }

    fn bans(&self, index: u32) -> Vec<Ban> {
        if index != BANNING || !self.has_problems {
            return Vec::new();
        }
        vec![Ban {
            name: "4be19c02".into(),
            id: id(99),
            reason: "reputation -52: malformed frame".into(),
            until: seconds(self.tick + 588),
            is_by_user: false,
        }]
    }

    /// Returns the block that lies `depth` blocks below the tip of a node.
    fn block_line(&self, index: u32, depth: u64) -> BlockLine {
        let node = u64::from(index);
        let count = u64::from(self.count);
        let height = self.height(index) - depth;
        let miner = height * 7 % count;
        BlockLine {
            stream: 0,
            age: Duration::ZERO,
            height,
            difficulty: 4_000 + height % 7 * 130,
            id: short_id(&id(height)),
            miner: format!("n{miner}"),
            miner_id: rumormill_node::chain::NodeId::default(),
            transactions: (height % 90) as u32,
            size: 800 + height % 90 * 220,
            at: seconds(self.last_block_tick().saturating_sub(depth * 5)),
            from: (miner != node).then(|| format!("n{}", (node + 1) % count)),
            accepted: 0,
            hash: hash(height),
        }
    }

    fn links(&self) -> Vec<Link> {
        let mut links = Vec::new();
        for from in 0..self.count {
            for to in from + 1..self.count {
                if self.are_connected(from, to) {
                    links.push(self.link(from, to));
                }
            }
        }
        links
    }

    fn link(&self, from: u32, to: u32) -> Link {
        let seed = u64::from(from * 31 + to);
        let is_busy = (from, to) == BUSY_LINK;
        let is_lossy = (from, to) == LOSSY_LINK;
        Link {
            from,
            to: LinkEnd::Node(to),
            rate: if is_busy { 980_000 } else { 20_000 + wave(seed, self.tick) * 2_500 },
            rtt: Some(Duration::from_micros(8_000 + seed % 11 * 4_000)),
            cut: self.has_problems && (from, to) == CUT_LINK,
            lost: self.has_problems.then_some(if is_lossy { 187_000 } else { 0 }),
            configured: self.has_problems.then(|| configured(from, to)),
            is_punched: false,
        }
    }
}

fn active_faults(tick: u64) -> Vec<FaultLine> {
    let loss = concat!(
        r#"{ at = "2m 30s", "#,
        r#"fault = { loss = "20%", from = "n5", to = "n6", one_way = true } }"#,
    );
    let cut = r#"{ at = "3m 22s", fault = { cut = true, from = "n4", to = "n5", for = "1m" } }"#;
    vec![
        FaultLine {
            preset: loss.into(),
            ..fault(1, FaultKind::Loss, &[], "loss 20% n5 -> n6", 150, None)
        },
        FaultLine {
            preset: cut.into(),
            ..fault(2, FaultKind::Cut, &[], "cut n4 | n5", 202, Some(tick + 41))
        },
    ]
}

/// Returns a sample snapshot of eight nodes, of which two have been on a branch of their own for
/// five blocks.
pub fn partitioned(tick: u64) -> Snapshot {
    let mut snapshot = cluster(8, tick);
    let best = snapshot.nodes[0].height;
    let fork = best - 6;
    for node in snapshot.nodes.iter_mut().filter(|node| node.height > fork) {
        node.branch = Some(u8::from(matches!(node.index, 5 | 7)));
        if node.branch == Some(1) {
            (node.height, node.lag, node.tip) = (best - 1, 1, id(best - 1 + BRANCH));
            node.blocks.remove(0);
            for block in node.blocks.iter_mut().filter(|block| block.height > fork) {
                block.id = short_id(&id(block.height + BRANCH));
                block.hash = hash(block.height + BRANCH);
            }
        }
    }
    snapshot.chain = chain::blocks(&snapshot.nodes, tick, best, Some(fork));
    for relay in snapshot.relays.iter_mut().map(Arc::make_mut) {
        if let (RelayKind::Block, Some(height)) = (relay.kind, relay.height) {
            relay.id = short_id(&id(height));
            relay.key = Some(id_prefix(&hash(height).0));
        }
    }
    chain::add_reorgs(&mut snapshot);
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

/// Returns a sample snapshot of 200 nodes in three regions. Some misbehave, and one region is on a
/// branch of its own.
pub fn regions(tick: u64) -> Snapshot {
    let mut snapshot = cluster(200, tick);
    for node in &mut snapshot.nodes {
        let region = ["eu-west", "us-east", "asia"][node.index as usize / 90];
        node.group = Some(region.into());
        node.branch = Some(u8::from(region == "asia"));
        node.adversary = (node.index % 67 == 5).then(|| "spam".into());
        node.is_paused = node.index == 100;
    }
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

pub fn fault(
    number: u32,
    kind: FaultKind,
    nodes: &[u32],
    text: &str,
    since: u64,
    until: Option<u64>,
) -> FaultLine {
    FaultLine {
        number,
        kind,
        nodes: nodes.into(),
        text: text.into(),
        since: seconds(since),
        until: until.map(seconds),
        ..FaultLine::default()
    }
}

/// Returns a sample snapshot of a cluster in which n3 downloads blocks and n7 downloads headers.
pub fn downloading(tick: u64) -> Snapshot {
    use DownloadState::{Downloaded, Requested};
    let mut snapshot = cluster(8, tick);
    let best = snapshot.nodes[0].height;
    let (start, height) = (3_112, (3_112 + tick * 24).min(best - 60));
    let range =
        |first, last, state| BlockRange { first: height + first, last: height + last, state };
    let node = &mut snapshot.nodes[SYNCING as usize];
    (node.height, node.lag, node.tip) = (height, best - height, id(height));
    node.sync = NodeSync {
        phase: SyncPhase::Blocks,
        downloaded: height - start + 11,
        validated: height - start,
        blocks_per_second: 24.0,
        eta: Some(seconds((best - height) / 24)),
        start,
        ranges: vec![
            range(1, 2, Requested),
            range(3, 9, Downloaded),
            range(10, 10, Requested),
            range(11, 14, Downloaded),
            range(15, 54, Requested),
        ],
        ..node.sync.clone()
    };
    node.peers =
        [(0, (16, 16), 11.2), (1, (16, 16), 8.0), (4, (9, 16), 4.6), (LAGGING, (2, 4), 0.2)]
            .map(|(other, requested_blocks, blocks_per_second)| Peer {
                requested_blocks,
                blocks_per_second,
                received_blocks: (blocks_per_second * tick as f64) as u64,
                last_request: Some(format!("block {}", height + 54 - u64::from(other))),
                last_received: Some(format!("block {}", height + 14 - u64::from(other))),
                ..peer(SYNCING, other, tick, best)
            })
            .to_vec();
    let node = &mut snapshot.nodes[7];
    (node.state, node.height, node.lag) = (NodeState::Syncing, 0, best);
    let from = Some("n0".into());
    node.sync = NodeSync {
        phase: SyncPhase::Headers,
        headers: 4_000,
        target: best,
        from,
        since: seconds(tick - 2),
        ..NodeSync::default()
    };
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

/// Returns a sample snapshot of a single node with external peers.
pub fn single_node(tick: u64) -> Snapshot {
    let mut snapshot = cluster(1, tick);
    snapshot.title = "n0".into();
    snapshot.host = Host::new(Viewpoint::OwnNode, Abilities::default());
    snapshot.seed = None;
    for position in 0..6_u32 {
        let mut peer = peer(0, position + 10, tick, 12_000 + u64::from(position));
        peer.node = None;
        peer.name = peer.id[..8].to_owned();
        snapshot.external_peers.push(ExternalPeer { name: peer.name.clone(), height: peer.height });
        snapshot.links.push(Link {
            from: 0,
            to: LinkEnd::ExternalPeer(position),
            rate: peer.rate.0,
            rtt: peer.rtt,
            cut: false,
            ..Link::default()
        });
        snapshot.nodes[0].peers.push(peer);
    }
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

/// Returns a sample snapshot of the replay of a ten-minute recording.
pub fn replay(tick: u64) -> Snapshot {
    let mut snapshot = snapshot(tick);
    snapshot.host.abilities = Abilities { pause: true, speed: true, ..Abilities::default() };
    snapshot.host.is_replay = true;
    snapshot.recording = Some(Recording {
        unknown_events: 0,
        notes: Vec::new(),
        length: seconds(600),
        marks: timeline(tick).into_iter().map(|line| (line.at, line.text)).collect(),
        truncated: false,
    });
    snapshot.problems = diagnose(&snapshot);
    snapshot
}

fn configured(from: u32, to: u32) -> (LinkConditions, LinkConditions) {
    let plain = LinkConditions { latency: Duration::from_millis(4), ..LinkConditions::default() };
    match (from, to) {
        LOSSY_LINK => (LinkConditions { loss: 200_000, ..plain }, plain),
        NARROW_LINK => (
            LinkConditions { bandwidth: Some(50_000), ..plain },
            LinkConditions { bandwidth: Some(50_000), ..plain },
        ),
        CUT_LINK => (LinkConditions { cut: true, ..plain }, LinkConditions { cut: true, ..plain }),
        _ => (plain, plain),
    }
}

fn timeline(tick: u64) -> Vec<TimelineLine> {
    [
        (30, "latency 200 ms on n0 - n1 for 60 s"),
        (90, "undo: latency on n0 - n1"),
        (150, "loss 20% n5 -> n6"),
        (202, "cut n4 | n5 for 60 s"),
        (209, "kill n2 for 60 s"),
        (262, "undo: cut n4 | n5"),
        (269, "restart n2"),
        (330, "partition n0, n1, n7 | rest for 60 s"),
        (390, "undo: partition n0, n1, n7 | rest"),
        (420, "clock of n3 40 s ahead for 60 s"),
        (480, "disk of n6 full for 30 s"),
        (570, "undo: everything"),
    ]
    .into_iter()
    .map(|(at, text)| TimelineLine {
        at: seconds(at),
        text: text.into(),
        done: at <= tick,
        is_skipped: false,
        more: 0,
    })
    .collect()
}

fn events(tick: u64) -> Vec<Arc<RecentEvent>> {
    let event = |(ago, severity, node, text): (u64, _, Option<u32>, &str)| {
        let (at, nodes) = (seconds(tick.saturating_sub(ago)), node.into_iter().collect());
        Arc::new(RecentEvent {
            kind: crate::state::model::EventKind::Action(text.into()),
            reporter: None,
            at,
            severity,
            nodes,
            text: text.into(),
            reorg: None,
            time: rumormill_node::proto::Time(0) + at,
            since: rumormill_node::proto::Time(0) + at,
        })
    };
    let events = [
        (10, Some(Severity::Critical), Some(3), "4be19c02 was banned by n3: malformed frame"),
        (12, Some(Severity::Critical), Some(DOWN), "n2 is down: killed manually"),
        (19, Some(Severity::Notice), None, "fault #2: cut n4 | n5 for 1m"),
        (140, None, Some(0), "n0 and n4 connected"),
    ];
    events.map(event).into()
}

fn expectations(tick: u64) -> Vec<ExpectationLine> {
    let line =
        |text: &str, verdict, measured: String| ExpectationLine::new(text, verdict, measured);
    vec![
        line(
            "all honest nodes agree within 60 s of the last fault",
            Verdict::Pending,
            format!("2 groups for {} s", tick % 60),
        ),
        line("no node is more than 50 blocks behind", Verdict::Met, "40 at most, n2".into()),
        line("no honest node is banned", Verdict::Missed, "4be19c02 by n3 at 3:31".into()),
        line(
            "a block reaches 95 of a hundred nodes within 2 s",
            Verdict::Met,
            "p95 118 ms over 44 blocks".into(),
        ),
        line("no reorganization deeper than 6", Verdict::Met, "2 at most".into()),
    ]
}

fn messages(tick: u64) -> Vec<MessageCount> {
    [
        ("addresses", 11, 460),
        ("block", 3, 4_800),
        ("block request", 4, 90),
        ("headers", 6, 310),
        ("inventory", 61, 120),
        ("ping", 16, 24),
        ("pong", 16, 24),
        ("transaction", 38, 230),
        ("transaction request", 21, 80),
    ]
    .into_iter()
    .enumerate()
    .map(|(position, (kind, rate, size))| {
        let rate = rate + wave(position as u64, tick) % (rate / 3 + 1);
        MessageCount {
            kind: kind.into(),
            count: rate * tick,
            rate,
            bytes: rate * tick * size,
            sent: rate * tick,
            duplicates: rate / 9,
            dropped: if kind == "ping" {
                [("rate limit exceeded".to_owned(), tick)].into()
            } else {
                BTreeMap::new()
            },
        }
    })
    .collect()
}

/// Returns the sample hops of a message that spreads through the ring in both directions.
fn hops(origin: u64, count: u32, reached: u32, step: u64) -> Vec<Hop> {
    let at = |offset: i64| ((origin as i64 + offset).rem_euclid(i64::from(count))) as u32;
    let mut hops = vec![Hop { node: at(0), from: None, after: Duration::ZERO }];
    let mut offsets = vec![(1, 0), (-1, 0), (4, 0), (3, 4), (2, 1), (-2, -1), (-3, 4)];
    offsets.retain(|(to, _): &(i64, i64)| at(*to) != DOWN);
    for (position, (to, from)) in
        offsets.into_iter().enumerate().take(reached.saturating_sub(1) as usize)
    {
        let after =
            Duration::from_micros((position as u64 + 1) * step * 900 + position as u64 * 731 % 400);
        hops.push(Hop { node: at(to), from: Some(at(from)), after });
    }
    hops
}

fn relays(tick: u64, best: u64, count: u32) -> Vec<Arc<RelayTrace>> {
    let name = |seed: u64| format!("n{}", seed % u64::from(count));
    let running = if count >= 8 { count - 1 } else { count };
    let with_percentiles = |relay: RelayTrace| {
        let mut times: Vec<_> = relay.hops.iter().map(|hop| hop.after).collect();
        times.sort_unstable();
        let percentile =
            |percent: usize| times.get(times.len() * percent / 100).copied().unwrap_or_default();
        RelayTrace { p50: percentile(50), p95: percentile(95), ..relay }
    };
    (0..40)
        .map(|back| {
            let at = tick.saturating_sub(back);
            let base = RelayTrace {
                at: Duration::from_millis(at * 1000 + back * 37 % 1000),
                id: short_id(&id(at * 3)),
                key: Some(id_prefix(&hash(at * 3).0)),
                seen: (running, running),
                ..RelayTrace::default()
            };
            match at % 5 {
                0 => RelayTrace {
                    kind: RelayKind::Block,
                    height: Some(best - back / 5),
                    path: vec![name(at), name(at + 1), name(at + 4), name(at + 3)],
                    took: Duration::from_millis(51 + at % 70),
                    hops: if count == 8 {
                        hops(at, count, running, 10 + at % 7)
                    } else {
                        Vec::new()
                    },
                    ..base
                },
                1 => RelayTrace {
                    kind: RelayKind::Peers,
                    id: String::new(),
                    path: vec![name(at + 7), name(at)],
                    note: "14 addresses".into(),
                    ..base
                },
                2 if at % 3 == 0 => RelayTrace {
                    kind: RelayKind::Ban,
                    id: String::new(),
                    path: vec![name(6), name(3)],
                    note: "reputation 41 -> -52: malformed frame".into(),
                    ..base
                },
                _ => RelayTrace {
                    kind: RelayKind::Transaction,
                    path: vec![name(at + 5), name(at + 6)],
                    took: Duration::from_millis(12 + at % 40),
                    seen: (2 + (at % 5) as u32, running),
                    hops: if count == 8 {
                        hops(at + 5, count, 2 + (at % 5) as u32, 3 + at % 5)
                    } else {
                        Vec::new()
                    },
                    ..base
                },
            }
        })
        .map(|relay| Arc::new(with_percentiles(relay)))
        .collect()
}

fn logs(tick: u64) -> Vec<Arc<LogLine>> {
    (0..120)
        .rev()
        .map(|back| {
            let at = tick.saturating_sub(back);
            let (level, target, text) = match at % 7 {
                0 => (
                    LogLevel::Warn,
                    "peers",
                    format!("n6 sent a malformed frame: reputation 86 -> 74 ({at})"),
                ),
                1 => (
                    LogLevel::Debug,
                    "relay",
                    format!("inventory of {} transactions to 5 peers", at % 40),
                ),
                2 => (LogLevel::Info, "sync", format!("block {} is the new tip", 11_967 + at / 5)),
                3 if at % 2 == 0 => {
                    (LogLevel::Error, "net", "n2 closed the connection: reset by peer".into())
                }
                4 => (LogLevel::Info, "mining", format!("working on block {}", 11_968 + at / 5)),
                _ => (LogLevel::Debug, "net", format!("ping answered in {} ms", 8 + at % 20)),
            };
            Arc::new(LogLine {
                before_start: None,
                number: at,
                at: Duration::from_millis(at * 1000 + 120),
                level,
                node: Some((at % 8) as u32),
                target: target.into(),
                text,
            })
        })
        .collect()
}
