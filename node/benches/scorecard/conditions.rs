//! What each row of the scorecard simulates.

use crate::graph::Graph;
use rumormill_node::chain::Transaction;
use rumormill_node::proto::Timing;
use std::ops::Range;
use std::time::Duration;

/// A kilobit per second, in bytes per second.
const KBIT: u64 = 125;
/// A megabit per second, in bytes per second.
const MBIT: u64 = 1_000 * KBIT;
const KB: usize = 1_000;
const MB: usize = 1_000 * KB;
/// A packet loss rate of two percent, in parts per million.
const LOSS: u32 = 20_000;

/// The kind of item whose propagation time a scorecard row measures.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    Blocks,
    Payments,
    /// Measures only the payments of one node, which pays at a fixed interval on top of the other
    /// traffic.
    OccasionalPayer {
        node: usize,
        interval: Duration,
    },
    Messages,
    /// Measures the download of the chain that node 0 starts with, which counts as a single item.
    Download,
}

/// Background traffic: payments or messages that random senders create at random times.
#[derive(Clone)]
pub(crate) struct Flow {
    pub(crate) item: Item,
    /// The mean time between two items, of all senders together.
    pub(crate) mean_gap: Duration,
    pub(crate) senders: Range<usize>,
    /// How many items a sender creates at once.
    pub(crate) burst: usize,
}

#[derive(Clone, Copy)]
pub(crate) enum Item {
    Payment,
    Message { bytes: usize },
}

impl Item {
    /// Returns the size of the item's payload in bytes, without the message that carries it.
    pub(crate) fn bytes(self) -> usize {
        match self {
            Self::Payment => Transaction::SIZE,
            Self::Message { bytes } => bytes,
        }
    }
}

/// A group of miners of equal power, and their combined block time.
#[derive(Clone)]
pub(crate) struct Miners {
    pub(crate) nodes: Range<usize>,
    pub(crate) block_time: Duration,
}

/// The highest-numbered nodes of a network, which have slower uplinks than the others.
#[derive(Clone, Copy)]
pub(crate) struct SlowNodes {
    pub(crate) first: usize,
    pub(crate) uplink: u64,
}

/// A partition that separates some nodes from the others.
#[derive(Clone)]
pub(crate) struct Split {
    pub(crate) nodes: Range<usize>,
    pub(crate) during: Range<Duration>,
}

/// One row of the scorecard. Bandwidths are in bytes per second, and `None` means unlimited.
#[derive(Clone)]
pub(crate) struct Condition {
    pub(crate) name: String,
    pub(crate) subject: Subject,
    pub(crate) graph: Graph,
    /// The warm-up period. Items created during it aren't measured, because the nodes are still
    /// choosing their eager-push peers.
    pub(crate) warm_up: Duration,
    /// How long traffic is generated for, from the start of the run.
    pub(crate) duration: Duration,
    pub(crate) flow: Option<Flow>,
    pub(crate) miners: Option<Miners>,
    pub(crate) timing: Timing,
    /// Each node's upload bandwidth to all its peers together, in bytes per second.
    pub(crate) uplink: Option<u64>,
    /// Each node's download bandwidth from all its peers together, in bytes per second.
    pub(crate) downlink: Option<u64>,
    /// The bandwidth of each link in each direction, in bytes per second.
    pub(crate) link_bandwidth: Option<u64>,
    /// The packet loss rate, in parts per million.
    pub(crate) loss: u32,
    /// Extra bytes that each block takes on a link.
    pub(crate) padding: usize,
    /// The length of the chain that only node 0 has at the start.
    pub(crate) prepared_blocks: usize,
    pub(crate) slow_nodes: Option<SlowNodes>,
    pub(crate) split: Option<Split>,
    /// The nodes that announce messages and never deliver them.
    pub(crate) withholders: Range<usize>,
    /// Whether the nodes have their uplinks in their settings, as in a preset.
    pub(crate) tells_uplink: bool,
}

impl Condition {
    fn new(name: &'static str, subject: Subject, graph: &Graph) -> Self {
        Self {
            name: name.to_owned(),
            subject,
            graph: graph.clone(),
            warm_up: seconds(20),
            duration: seconds(90),
            flow: None,
            miners: None,
            timing: Timing::LAB,
            uplink: None,
            downlink: None,
            link_bandwidth: None,
            loss: 0,
            padding: 0,
            prepared_blocks: 0,
            slow_nodes: None,
            split: None,
            withholders: 0..0,
            tells_uplink: false,
        }
    }

    /// Creates a scorecard row that measures blocks: all nodes mine, and together find a block
    /// every `block_time`.
    fn blocks(name: &'static str, graph: &Graph, block_time: Duration) -> Self {
        Self::new(name, Subject::Blocks, graph).mined_by(0..graph.nodes, block_time)
    }

    /// Creates a scorecard row that measures payments: all nodes pay, and node 0 mines.
    fn payments(name: &'static str, graph: &Graph, mean_gap: Duration) -> Self {
        Self::new(name, Subject::Payments, graph)
            .with_flow(Item::Payment, mean_gap)
            .mined_by(0..1, seconds(5))
    }

    /// Creates a scorecard row that measures published messages: all nodes publish, and none mines.
    fn messages(name: &'static str, graph: &Graph, bytes: usize, mean_gap: Duration) -> Self {
        Self::new(name, Subject::Messages, graph).with_flow(Item::Message { bytes }, mean_gap)
    }

    /// Creates a scorecard row in which all other nodes download the chain of node 0.
    fn download(
        name: &'static str,
        graph: &Graph,
        blocks: usize,
        padding: usize,
        uplink: u64,
    ) -> Self {
        Self {
            warm_up: Duration::ZERO,
            duration: Duration::ZERO,
            prepared_blocks: blocks,
            padding,
            uplink: Some(uplink),
            ..Self::new(name, Subject::Download, graph)
        }
    }

    /// Returns the upload bandwidth of one node.
    pub(crate) fn uplink_of(&self, node: usize) -> Option<u64> {
        match self.slow_nodes {
            Some(slow) if node >= slow.first => Some(slow.uplink),
            _ => self.uplink,
        }
    }

    fn with_flow(self, item: Item, mean_gap: Duration) -> Self {
        Self { flow: Some(Flow { item, mean_gap, senders: 0..self.graph.nodes, burst: 1 }), ..self }
    }

    fn sent_by(self, senders: Range<usize>) -> Self {
        Self { flow: self.flow.map(|flow| Flow { senders, ..flow }), ..self }
    }

    fn in_bursts_of(self, burst: usize) -> Self {
        Self { flow: self.flow.map(|flow| Flow { burst, ..flow }), ..self }
    }

    fn mined_by(self, nodes: Range<usize>, block_time: Duration) -> Self {
        Self { miners: Some(Miners { nodes, block_time }), ..self }
    }

    fn with_uplink(self, uplink: u64) -> Self {
        Self { uplink: Some(uplink), ..self }
    }

    fn with_padding(self, padding: usize) -> Self {
        Self { padding, ..self }
    }

    fn lasting(self, duration: Duration) -> Self {
        Self { duration, ..self }
    }
}

const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

const fn minutes(count: u64) -> Duration {
    seconds(60 * count)
}

/// Returns the mean gap between items that arrive `count` times per second.
fn per_second(count: u32) -> Duration {
    seconds(1) / count
}

/// Returns all rows of the scorecard in order, with graphs drawn from `seed`.
pub(crate) fn all(seed: u64) -> Vec<Condition> {
    let wide = Graph::wide_area(30, 4, seed);
    let mesh = Graph::mesh(16, 20);

    let mut rows = unlimited_bandwidth(&wide, seed);
    rows.extend(messages_on_slow_links(&wide, &mesh, seed));
    rows.extend(payments_on_slow_links(&mesh, seed));
    rows.push(messages_beside_a_download());
    rows.extend(large_blocks(&wide, &mesh, seed));
    rows.extend(downloads());
    rows.push(occasional_payer());
    rows.push(withheld_messages());
    rows.extend(more_publishers(&mesh));
    rows.extend(bursts(&wide));
    rows.extend(moderate_loads(seed));
    rows.extend(large_messages(&wide));

    let told: Vec<_> = rows.iter().filter(|row| TOLD.contains(&&*row.name)).map(told).collect();
    rows.extend(told);
    rows
}

/// The rows that run a second time, with nodes that are told their uplinks.
const TOLD: [&str; 5] = [
    "all publish, 256 kbit/s",
    "10 kB messages, 1 Mbit/s",
    "50 payments a second, 256 kbit/s",
    "1 MB blocks, 20 Mbit/s",
    "bursts of 15 × 4 kB, 4 Mbit/s",
];

fn told(row: &Condition) -> Condition {
    Condition { name: format!("{}, told", row.name), tells_uplink: true, ..row.clone() }
}

fn unlimited_bandwidth(wide: &Graph, seed: u64) -> Vec<Condition> {
    let hubs = Graph::hubs(30, 3, seed);
    vec![
        Condition::blocks("empty blocks", wide, seconds(5)).lasting(minutes(15)),
        Condition::blocks("blocks with payments", wide, seconds(5))
            .with_flow(Item::Payment, per_second(3))
            .lasting(minutes(8)),
        Condition::payments("payments", wide, per_second(10)),
        Condition {
            timing: Timing::PUBLIC,
            ..Condition::payments("payments, public timing", wide, per_second(10))
        },
        Condition::payments("payments, three hubs", &hubs, per_second(10)),
        Condition { loss: LOSS, ..Condition::payments("payments, 2% loss", wide, per_second(10)) },
        Condition::messages("1 kB messages", wide, KB, per_second(10)),
        Condition::messages("1 kB messages, one every 5 s", wide, KB, seconds(5))
            .lasting(minutes(15)),
        Condition {
            loss: LOSS,
            ..Condition::messages("1 kB messages, 2% loss", wide, KB, per_second(10))
        },
        Condition::messages("9 kB messages", wide, 9 * KB, per_second(2)).lasting(minutes(3)),
    ]
}

fn messages_on_slow_links(wide: &Graph, mesh: &Graph, seed: u64) -> Vec<Condition> {
    let four_slow_nodes = Condition {
        slow_nodes: Some(SlowNodes { first: 16, uplink: 400 * KBIT }),
        ..Condition::messages(
            "60 kB messages, four slow nodes",
            &Graph::random(20, 6, 40, seed),
            60 * KB,
            seconds(2),
        )
    };
    let slow_downlinks = Condition {
        downlink: Some(256 * KBIT),
        ..Condition::messages(
            "1 kB messages, downlinks of 256 kbit/s",
            &Graph::random(16, 6, 40, seed),
            KB,
            per_second(12),
        )
    };
    vec![
        Condition::messages("one publisher, 1 Mbit/s", mesh, KB, per_second(10))
            .sent_by(0..1)
            .with_uplink(MBIT),
        Condition::messages("all publish, 256 kbit/s", mesh, KB, per_second(10))
            .with_uplink(256 * KBIT),
        Condition::messages("10 kB messages, 1 Mbit/s", wide, 10 * KB, per_second(6))
            .with_uplink(MBIT),
        four_slow_nodes.sent_by(0..16).with_uplink(20 * MBIT).lasting(minutes(8)),
        slow_downlinks,
    ]
}

fn payments_on_slow_links(mesh: &Graph, seed: u64) -> Vec<Condition> {
    let one_payer = Condition::payments("one payer, 256 kbit/s", mesh, per_second(25))
        .sent_by(0..1)
        .mined_by(1..2, seconds(5));

    let graph = Graph::random(10, 6, 40, seed);
    let busy = Condition::payments("50 payments a second, 256 kbit/s", &graph, per_second(50))
        .with_uplink(256 * KBIT);
    let after_split = Condition {
        name: "50 payments a second, 3 minutes after a split".to_owned(),
        split: Some(Split { nodes: 0..5, during: seconds(10)..seconds(70) }),
        warm_up: seconds(250),
        duration: seconds(290),
        ..busy.clone()
    };

    vec![one_payer.with_uplink(256 * KBIT), busy, after_split]
}

/// Returns the scorecard row in which a node publishes messages while a chain download fills its
/// uplink for the first two minutes.
fn messages_beside_a_download() -> Condition {
    let messages =
        Condition::messages("messages beside a download", &Graph::mesh(2, 20), 100, seconds(2))
            .sent_by(0..1);
    Condition { warm_up: Duration::ZERO, duration: seconds(150), prepared_blocks: 150, ..messages }
        .with_padding(100 * KB)
        .with_uplink(MBIT)
}

fn large_blocks(wide: &Graph, mesh: &Graph, seed: u64) -> Vec<Condition> {
    let all_mine = Condition::blocks("1 MB blocks, 20 Mbit/s", wide, minutes(1))
        .with_padding(MB)
        .lasting(minutes(60));
    let graph = Graph::random(24, 4, 40, seed);
    let home_nodes = Condition {
        slow_nodes: Some(SlowNodes { first: 18, uplink: MBIT }),
        ..Condition::blocks("500 kB blocks, six slow nodes", &graph, seconds(20))
            .mined_by(0..18, seconds(20))
            .with_padding(500 * KB)
            .lasting(minutes(15))
    };
    let one_miner = |name| {
        Condition::new(name, Subject::Blocks, mesh)
            .mined_by(0..1, seconds(8))
            .with_padding(100 * KB)
            .lasting(minutes(6))
    };
    vec![
        all_mine.with_uplink(20 * MBIT),
        home_nodes.with_uplink(50 * MBIT),
        one_miner("one miner, 100 kB blocks, 1 Mbit/s").with_uplink(MBIT),
        Condition {
            link_bandwidth: Some(MBIT),
            ..one_miner("one miner, 100 kB blocks, 1 Mbit/s for each link")
        },
    ]
}

fn downloads() -> Vec<Condition> {
    let near = Graph::mesh(2, 50);
    let far = Graph::mesh(2, 300);
    vec![
        Condition::download("download, 50 ms", &near, 10_000, 0, 20 * MBIT)
            .mined_by(0..1, minutes(1)),
        Condition::download("download, 300 ms", &far, 10_000, 0, 20 * MBIT)
            .mined_by(0..1, minutes(1)),
        Condition::download("download of 3 MB blocks, 300 ms", &far, 100, 3 * MB, 100 * MBIT),
        Condition::download("12 newcomers", &Graph::mesh(13, 20), 500, 20 * KB, 4 * MBIT),
        Condition::download("30 newcomers", &Graph::mesh(31, 20), 250, 40 * KB, 4 * MBIT),
        Condition::download("4 newcomers who can't share", &Graph::star(5, 20), 20, MB, MBIT),
    ]
}

/// Returns the scorecard row for a node that pays rarely. Its only peer is a relay node, which is
/// 60 ms from a group of ten nodes that pay each other all the time.
fn occasional_payer() -> Condition {
    const GROUP: usize = 10;
    const GATEWAY: usize = 10;
    const PAYER: usize = 11;

    let graph = Graph::mesh(GROUP, 10).with_node(GATEWAY, 0..4, 60).with_node(
        PAYER,
        GATEWAY..GATEWAY + 1,
        10,
    );
    let subject = Subject::OccasionalPayer { node: PAYER, interval: seconds(30) };
    let condition =
        Condition::new("occasional payer", subject, &graph).with_flow(Item::Payment, per_second(3));
    Condition {
        timing: Timing::PUBLIC,
        warm_up: minutes(1),
        duration: minutes(16),
        ..condition.sent_by(0..GROUP)
    }
}

/// Returns the scorecard row in which two relays lie between a publisher and four receivers. The
/// nearer relay announces messages but never delivers them, and its announcement always comes
/// first.
fn withheld_messages() -> Condition {
    const PUBLISHER: Range<usize> = 0..1;
    const RECEIVERS: Range<usize> = 1..5;
    const WITHHOLDER: usize = 5;
    const HONEST_RELAY: usize = 6;

    let ends = PUBLISHER.start..RECEIVERS.end;
    let graph =
        Graph::default().with_node(WITHHOLDER, ends.clone(), 10).with_node(HONEST_RELAY, ends, 20);
    let messages = Condition::messages(
        "60 kB messages, a peer that never delivers",
        &graph,
        60 * KB,
        seconds(30),
    );
    let withholders = WITHHOLDER..HONEST_RELAY;
    Condition { withholders, ..messages.sent_by(PUBLISHER).lasting(minutes(30)) }
}

fn more_publishers(mesh: &Graph) -> Vec<Condition> {
    let publisher = |name, bytes, mean_gap| {
        Condition::messages(name, mesh, bytes, mean_gap).sent_by(0..1).with_uplink(MBIT)
    };
    vec![
        publisher("one publisher at half of 1 Mbit/s", KB, per_second(60)).lasting(seconds(40)),
        publisher("one publisher of 60 kB messages, 1 Mbit/s", 60 * KB, seconds(2)),
    ]
}

fn bursts(wide: &Graph) -> Vec<Condition> {
    let row = |name, mean_gap, uplink| {
        Condition::messages(name, wide, 4 * KB, mean_gap).in_bursts_of(15).with_uplink(uplink)
    };
    vec![
        row("bursts of 15 × 4 kB, 1 Mbit/s", seconds(5), MBIT).lasting(minutes(4)),
        row("bursts of 15 × 4 kB, 4 Mbit/s", seconds(2), 4 * MBIT),
    ]
}

/// Returns rows in which one copy of each message takes a sixth or a third of a line, so that
/// whether to push is a close call.
fn moderate_loads(seed: u64) -> Vec<Condition> {
    let far = Graph::random(16, 4, 120, seed);
    let near = Graph::random(16, 8, 40, seed);
    vec![
        Condition::messages("4 kB messages, 4 Mbit/s, 120 ms", &far, 4 * KB, per_second(20))
            .with_uplink(4 * MBIT),
        Condition {
            downlink: Some(4 * MBIT),
            ..Condition::messages(
                "10 kB messages, downlinks of 4 Mbit/s",
                &near,
                10 * KB,
                per_second(15),
            )
        },
    ]
}

/// Returns rows whose messages travel in pieces, under good conditions and bad ones.
fn large_messages(wide: &Graph) -> Vec<Condition> {
    let row = |name, mean_gap| Condition::messages(name, wide, 60 * KB, mean_gap);
    let limited = |name, mean_gap| row(name, mean_gap).with_uplink(4 * MBIT);
    let honest = 0..wide.nodes - wide.nodes / 10;
    vec![
        row("60 kB messages", seconds(2)),
        limited("60 kB messages, 4 Mbit/s", seconds(2)),
        limited("60 kB messages at half of 4 Mbit/s", per_second(4)).lasting(seconds(50)),
        Condition { loss: LOSS, ..limited("60 kB messages, 4 Mbit/s, 2% loss", seconds(2)) },
        Condition {
            withholders: honest.end..wide.nodes,
            ..limited("60 kB messages, 4 Mbit/s, a tenth withhold", seconds(2)).sent_by(honest)
        },
        Condition {
            downlink: Some(4 * MBIT),
            ..row("60 kB messages, downlinks of 4 Mbit/s", seconds(2))
        },
        Condition {
            downlink: Some(4 * MBIT),
            ..row("60 kB messages at half of downlinks of 4 Mbit/s", per_second(4))
                .lasting(seconds(50))
        },
    ]
}
