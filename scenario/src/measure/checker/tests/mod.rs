use super::*;
use crate::preset::Expectation;
use crate::preset::TrafficRate;
use crate::state::model::Verdict;
use crate::values::Selection;
use rumormill_node::chain::{BlockId, NodeId, TxId};
use rumormill_node::proto::{
    BanReason, ConnectionId, Direction, DisconnectReason, Event, Misbehavior, NodeCondition,
    PeerTraffic, ReputationReason, SyncPhase,
};
use std::net::{Ipv4Addr, SocketAddr};

mod coverage;
mod duration;
mod misbehavior;
mod steps;
mod values;

const START: Time = Time(1_000_000);
const S: Duration = Duration::from_secs(1);
const MS: Duration = Duration::from_millis(1);

/// A run of three nodes on a line.
struct Run {
    checker: ExpectationChecker,
}

fn id(node: u32) -> NodeId {
    NodeId([u8::try_from(node).unwrap(); 32])
}

/// `by` and `from` of an expectation.
type When = (Option<Duration>, Option<Duration>);

const AT_END: When = (None, None);

fn until(time: Duration) -> When {
    (Some(time), None)
}

fn since(time: Duration) -> When {
    (None, Some(time))
}

fn expectation(what: What, (by, from): When) -> Expectation {
    Expectation { by, from, ..Expectation::of(what) }
}

fn at_most(what: What, most: f64, when: When) -> Expectation {
    Expectation { at_most: Some(most), ..expectation(what, when) }
}

fn at_least(what: What, least: f64, when: When) -> Expectation {
    Expectation { at_least: Some(least), ..expectation(what, when) }
}

fn plan(expectation: Expectation) -> Plan {
    Plan { count: 3, mines: true, expectations: vec![expectation], ..Plan::default() }
}

impl Run {
    fn new(expectation: Expectation) -> Self {
        Self::of(&plan(expectation))
    }

    fn of(plan: &Plan) -> Self {
        let mut run = Self { checker: ExpectationChecker::new(plan, START) };
        for node in 0..3 {
            run.event(Duration::ZERO, node, started(node));
        }
        for (a, b) in [(0, 1), (1, 0), (1, 2), (2, 1)] {
            let (connection, address) =
                (ConnectionId(b.into()), SocketAddr::from((Ipv4Addr::LOCALHOST, 1)));
            run.event(
                Duration::ZERO,
                a,
                Event::Connected {
                    connection,
                    address,
                    direction: Direction::Inbound,
                    peer: id(b),
                },
            );
            let (agent, version, height) = (String::new(), 1, 0);
            run.event(
                Duration::ZERO,
                a,
                Event::NewPeer { connection, peer: id(b), address, agent, version, height },
            );
        }
        run
    }

    fn event(&mut self, at: Duration, node: u32, event: Event) -> &mut Self {
        self.checker.on_event(&NodeEvent { at: START + at, node, event });
        self
    }

    fn tip(&mut self, at: Duration, node: u32, name: u8, height: u64) -> &mut Self {
        self.event(
            at,
            node,
            Event::TipChanged { id: BlockId([name; 32]), height, balance: 0, transactions: height },
        )
    }

    fn line(&self) -> (Verdict, String) {
        let line = self.checker.lines().remove(0);
        (line.verdict, line.measured)
    }

    fn verdict(&self) -> Verdict {
        self.line().0
    }

    fn end(&mut self, at: Duration) -> (Verdict, String) {
        self.checker.finish(at);
        self.line()
    }
}

fn started(node: u32) -> Event {
    let (height, tip) = (0, BlockId::default());
    Event::Started {
        id: id(node),
        height,
        tip,
        balance: 0,
        max_peers: 8,
        mining: None,
        rules: None,
    }
}

fn sync(phase: SyncPhase) -> Event {
    Event::Sync {
        phase,
        height: 0,
        headers: 0,
        target: 0,
        downloaded: 0,
        from: None,
        state: None,
        history: 0,
    }
}

fn banned(peer: u32) -> Event {
    Event::Banned { peer: id(peer), reason: BanReason::UserRequest, time: S }
}

#[test]
fn same_tip_is_evaluated_at_its_deadline() {
    let by = |at| expectation(What::SameTip, until(at));
    let mut run = Run::new(by(60 * S));
    assert_eq!(run.verdict(), Verdict::Pending, "where nodes mine, agreement takes a block");
    run.tip(S, 0, 1, 1).tip(2 * S, 1, 1, 1).tip(3 * S, 2, 1, 1);
    assert_eq!(run.line(), (Verdict::Pending, "one tip, block 1, on 3 nodes".into()));
    assert_eq!(run.end(60 * S), (Verdict::Met, "one tip, block 1, on 3 nodes, since 3s".into()));

    // They agreed only long before the deadline.
    let mut run = Run::new(by(60 * S));
    run.tip(S, 0, 1, 1)
        .tip(S, 1, 1, 1)
        .tip(S, 2, 1, 1)
        .tip(30 * S, 0, 2, 2)
        .tip(61 * S, 1, 2, 2)
        .tip(61 * S, 2, 2, 2);
    assert_eq!(run.line(), (Verdict::Missed, "2 tips, 2 of 3 nodes agree, at 1m".into()));
}

#[test]
fn block_in_flight_at_the_deadline_does_not_miss_same_tip() {
    for when in [until(60 * S), since(50 * S)] {
        let mut run = Run::new(expectation(What::SameTip, when));
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 1, 1).tip(59 * S, 0, 2, 2);
        let (verdict, measured) = run.end(60 * S);
        assert_eq!(verdict, Verdict::Met);
        assert_eq!(measured, "2 tips, 2 of 3 nodes agree; one tip until 59s");
    }
    // A long block time gives forks longer to resolve.
    let expected = expectation(What::SameTip, until(600 * S));
    for (block_time, verdict) in [(S, Verdict::Missed), (60 * S, Verdict::Met)] {
        let mut run = Run::of(&Plan { block_time, ..plan(expected.clone()) });
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 1, 1).tip(500 * S, 0, 2, 2);
        assert_eq!(run.end(600 * S).0, verdict);
    }
}

#[test]
fn lasting_fork_misses_same_tip_throughout() {
    let mut run = Run::new(expectation(What::SameTip, since(10 * S)));
    run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 1, 1).tip(30 * S, 0, 2, 2);
    run.checker.advance(49 * S);
    assert_eq!(run.verdict(), Verdict::Pending);
    run.tip(55 * S, 1, 2, 2);
    assert_eq!(run.line(), (Verdict::Missed, "2 tips, 2 of 3 nodes agree, at 50s".into()));
}

#[test]
fn nodes_that_cannot_reach_each_other_do_not_have_the_same_tip() {
    let agreed = |when| {
        let mut run = Run::new(expectation(What::SameTip, when));
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 1, 1);
        run
    };
    // They still have the same tip because no node found a block after the partition.
    let mut run = agreed(until(60 * S));
    run.checker.set_groups(59 * S, vec![0, 0, 2]);
    let measured = "one tip, block 1, on 3 nodes in 2 partitions, at 1m";
    assert_eq!(run.end(60 * S), (Verdict::Missed, measured.into()));
    let mut run = agreed(until(60 * S));
    run.checker.set_groups(30 * S, vec![0, 0, 2]);
    run.checker.set_groups(59 * S, vec![0, 0, 0]);
    assert_eq!(run.end(60 * S).0, Verdict::Met, "the partition healed");
    // What they had in common before the partition no longer counts after it.
    let mut run = agreed(until(60 * S));
    run.checker.set_groups(50 * S, vec![0, 0, 2]);
    run.tip(51 * S, 0, 2, 2);
    run.checker.set_groups(59 * S, vec![0, 0, 0]);
    assert_eq!(run.end(60 * S).0, Verdict::Missed);
    // The timeline acts at the deadline, but only after the expectation is evaluated.
    let mut run = agreed(until(60 * S));
    run.checker.close_deadlines(60 * S);
    run.checker.set_groups(60 * S, vec![0, 0, 2]);
    assert_eq!(run.verdict(), Verdict::Met);
    let mut run = agreed(until(60 * S));
    run.checker.on_node_down(50 * S, 2);
    run.checker.set_groups(50 * S, vec![0, 0, 2]);
    assert_eq!(run.end(60 * S).0, Verdict::Met, "a node that is down has no tip");
    // A partition in between is a miss, even if it heals.
    let mut run = agreed(since(10 * S));
    run.checker.set_groups(30 * S, vec![0, 0, 2]);
    run.checker.set_groups(31 * S, vec![0, 0, 0]);
    let measured = "one tip, block 1, on 3 nodes in 2 partitions, at 30s";
    assert_eq!(run.end(60 * S), (Verdict::Missed, measured.into()));
}

#[test]
fn agreement_without_a_new_node_does_not_count() {
    let mut run = Run::new(expectation(What::SameTip, until(60 * S)));
    run.checker.on_node_down(S, 2);
    run.tip(2 * S, 0, 1, 1).tip(2 * S, 1, 1, 1);
    run.event(55 * S, 2, started(2));
    assert_eq!(run.end(60 * S).0, Verdict::Missed);
    let mut run = Run::new(expectation(What::SameTip, since(10 * S)));
    run.checker.on_node_down(S, 2);
    run.tip(2 * S, 0, 1, 1).tip(2 * S, 1, 1, 1);
    run.event(30 * S, 2, started(2)).tip(31 * S, 2, 1, 1);
    assert_eq!(run.end(60 * S).0, Verdict::Missed);
}

#[test]
fn counts_are_evaluated_at_the_deadline() {
    let of = |what| at_most(what, 0.0, until(10 * S));
    let mut run = Run::new(of(Figure::ReorgDepth.into()));
    run.event(S, 0, mined(1, 0, 1));
    assert_eq!(run.end(10 * S), (Verdict::Met, "0, since 0s".into()));
    for what in [What::Bans, What::BansOf, What::Events { kind: "warning".into() }] {
        assert_eq!(Run::new(of(what.clone())).end(10 * S).0, Verdict::Met, "{what:?}");
        let mut run = Run::new(of(what.clone()));
        run.event(S, 0, banned(1)).event(S, 0, Event::Warning { text: String::new() });
        assert_eq!(run.end(10 * S), (Verdict::Missed, "1, at 10s".into()), "{what:?}");
        let mut run = Run::new(of(what.clone()));
        run.event(11 * S, 0, banned(1)).event(11 * S, 0, Event::Warning { text: String::new() });
        assert_eq!(run.verdict(), Verdict::Met, "{what:?} after the deadline");
    }
    // A count cannot fall again, so it is decided as soon as it is high enough.
    let mut run = Run::new(at_least(What::Bans, 1.0, until(10 * S)));
    assert_eq!(run.event(S, 0, banned(1)).line(), (Verdict::Met, "1, since 1s".into()));
    // A ratio to the length of the chain changes without an event that reports it.
    let mut run = Run::new(at_most(Figure::MessagesPerBlock.into(), 0.0, until(10 * S)));
    run.tip(S, 0, 1, 2);
    assert_eq!(run.end(10 * S).0, Verdict::Met);
}

#[test]
fn transfers_submitted_long_before_the_deadline_must_be_mined() {
    let by = |at| Plan {
        traffic: TrafficRate { transactions_per_second: 1.0, ..TrafficRate::default() },
        ..plan(expectation(What::TransactionsMined, until(at)))
    };
    let submit = |run: &mut Run, at, name| {
        run.event(at, 0, Event::TransactionAccepted { id: TxId([name; 32]), from: None });
    };
    for (mined, verdict) in [(2, Verdict::Met), (1, Verdict::Missed)] {
        let mut run = Run::of(&by(60 * S));
        submit(&mut run, S, 1);
        submit(&mut run, 39 * S, 2);
        // It may still wait for a block.
        submit(&mut run, 41 * S, 3);
        run.tip(50 * S, 0, 1, mined);
        assert_eq!(run.end(60 * S).0, verdict);
    }
    let mut run = Run::of(&by(10 * S));
    run.tip(S, 0, 1, 0);
    assert_eq!(
        run.end(10 * S).0,
        Verdict::Missed,
        "there is traffic, so something has to be mined"
    );
}

#[test]
fn stopped_nodes_and_unnamed_adversaries_are_ignored() {
    let mut run = Run::new(expectation(What::SameTip, AT_END));
    run.tip(S, 0, 1, 1).tip(S, 1, 1, 1);
    run.checker.on_node_down(2 * S, 2);
    assert_eq!(run.end(3 * S).0, Verdict::Met);
    for (nodes, verdict) in
        [(Selection::All, Verdict::Met), (Selection::of_nodes([0, 1, 2]), Verdict::Missed)]
    {
        let expectation = Expectation { nodes, ..expectation(What::SameTip, AT_END) };
        let mut run = Run::of(&Plan { adversaries: [2].into(), ..plan(expectation) });
        run.tip(S, 0, 1, 1).tip(S, 1, 1, 1).tip(S, 2, 9, 9);
        assert_eq!(run.end(3 * S).0, verdict);
    }
}

#[test]
fn throughout_includes_every_moment_from_its_start() {
    let throughout = || at_least(Figure::SelectedPeers.into(), 1.0, since(5 * S));
    let mut run = Run::new(throughout());
    let lost = |peer: u32| Event::Disconnected {
        connection: ConnectionId(peer.into()),
        peer: id(peer),
        address: SocketAddr::from((Ipv4Addr::LOCALHOST, 1)),
        reason: DisconnectReason::ClosedByPeer,
        query: false,
        traffic: PeerTraffic::default(),
    };
    run.event(6 * S, 1, lost(2));
    assert_eq!(run.verdict(), Verdict::Pending, "n1 still has n0");
    run.event(7 * S, 0, lost(1));
    assert_eq!(run.line(), (Verdict::Missed, "0 to 1, at 7s".into()));
    let mut early = Run::new(throughout());
    early.event(S, 0, lost(1));
    assert_eq!(early.verdict(), Verdict::Pending);
    early.checker.advance(6 * S);
    assert_eq!(early.line(), (Verdict::Missed, "0 to 2, at 5s".into()));
    assert_eq!(Run::new(throughout()).end(9 * S).0, Verdict::Met);
    assert_eq!(Run::new(throughout()).end(4 * S).0, Verdict::Pending, "the run was too short");
}

#[test]
fn height_bounds_apply_to_every_node() {
    let mut run = Run::new(at_least(Figure::SelectedHeight.into(), 2.0, until(9 * S)));
    run.tip(S, 0, 1, 2).tip(S, 1, 1, 5);
    assert_eq!(run.line(), (Verdict::Pending, "0 to 5".into()));
    assert_eq!(run.tip(2 * S, 2, 1, 2).end(9 * S), (Verdict::Met, "2 to 5, since 2s".into()));
    let mut run = Run::new(at_most(Figure::SelectedHeight.into(), 4.0, AT_END));
    assert_eq!(run.tip(S, 1, 1, 5).end(2 * S).0, Verdict::Missed);
}

#[test]
fn all_nodes_must_be_synced() {
    let mut run = Run::new(expectation(What::Synced, until(9 * S)));
    run.event(S, 0, sync(SyncPhase::Synced)).event(S, 1, sync(SyncPhase::Synced)).event(
        S,
        2,
        sync(SyncPhase::Blocks),
    );
    assert_eq!(run.line(), (Verdict::Pending, "2 of 3 synced".into()));
    assert_eq!(
        run.event(2 * S, 2, sync(SyncPhase::Synced)).end(9 * S),
        (Verdict::Met, "all 3 synced, since 2s".into())
    );
    assert_eq!(Run::new(expectation(What::Synced, until(9 * S))).end(10 * S).0, Verdict::Missed);
    // A node can be wrong: its connections may end before it learns of newer blocks.
    let mut run = Run::new(expectation(What::Synced, until(9 * S)));
    for node in 0..3 {
        run.event(S, node, sync(SyncPhase::Synced));
    }
    run.tip(2 * S, 0, 8, 8).tip(2 * S, 1, 8, 8).tip(2 * S, 2, 4, 4);
    assert_eq!(run.line(), (Verdict::Pending, "2 of 3 synced".into()));
    assert_eq!(run.tip(3 * S, 2, 5, 5).end(9 * S), (Verdict::Met, "all 3 synced, since 3s".into()));
}

#[test]
fn bans_count_by_observer_or_subject() {
    let of =
        |what, nodes: Selection| Expectation { nodes, ..at_most(what, 0.0, since(Duration::ZERO)) };
    let mut run = Run::new(of(What::Bans, Selection::of_nodes([0])));
    assert_eq!(run.event(S, 1, banned(0)).verdict(), Verdict::Pending);
    assert_eq!(run.event(2 * S, 0, banned(1)).line(), (Verdict::Missed, "1, at 2s".into()));
    let mut run = Run::new(of(What::BansOf, Selection::of_nodes([0])));
    assert_eq!(run.event(S, 0, banned(1)).verdict(), Verdict::Pending);
    assert_eq!(run.event(2 * S, 1, banned(0)).verdict(), Verdict::Missed);
    // Bans made by adversaries do not count.
    let mut run =
        Run::of(&Plan { adversaries: [2].into(), ..plan(of(What::BansOf, Selection::All)) });
    assert_eq!(run.event(S, 2, banned(1)).event(S, 1, banned(2)).end(2 * S).0, Verdict::Met);
}

#[test]
fn reputation_bounds_apply_to_every_peer() {
    let fell = |peer, value| Event::Reputation {
        connection: ConnectionId(1),
        peer: id(peer),
        delta: -1_000,
        value,
        reason: ReputationReason::Misbehavior(Misbehavior::Spam),
    };
    let of =
        |expectation: Expectation| Expectation { nodes: Selection::of_nodes([1]), ..expectation };
    let mut run = Run::new(of(at_most(What::Reputation, -10.0, until(9 * S))));
    run.event(S, 0, fell(1, -2_000));
    assert_eq!(run.line(), (Verdict::Pending, "-20 to 0".into()));
    assert_eq!(
        run.event(2 * S, 2, fell(1, -1_050)).end(9 * S),
        (Verdict::Met, "-20 to -10.5, since 2s".into())
    );
    let mut run = Run::new(of(at_least(What::Reputation, -10.0, since(S))));
    assert_eq!(run.event(2 * S, 0, fell(1, -1_001)).verdict(), Verdict::Missed);
}

/// Ids consist of the same byte 32 times; 0 is the genesis block.
fn mined(name: u8, parent: u8, height: u64) -> Event {
    let (id, parent) = (BlockId([name; 32]), BlockId([parent; 32]));
    Event::BlockMined {
        id,
        parent,
        height,
        transactions: 0,
        size: 1,
        difficulty: 100,
        reward: 0,
        stream: 0,
        header: None,
    }
}

fn received(name: u8, height: u64, from: u32) -> Event {
    Event::BlockReceived {
        id: BlockId([name; 32]),
        parent: BlockId::default(),
        height,
        transactions: 0,
        size: 1,
        difficulty: 100,
        miner: id(from).account(),
        connection: ConnectionId(1),
        peer: id(from),
        stream: 0,
        age: Duration::ZERO,
        header: None,
    }
}

fn propagate(run: &mut Run, at: Duration, name: u8, hop: Duration) {
    run.event(at, 0, mined(name, 0, name.into()));
    for (node, from) in [(1, 0), (2, 1)] {
        run.event(at + hop * node, node, received(name, name.into(), from));
    }
}

#[test]
fn block_propagation_is_timed() {
    let p95 = What::from(Figure::BlockP95);
    let mut run = Run::new(at_most(p95.clone(), 0.3, AT_END));
    for (name, hop) in [(1, 100 * MS), (2, 150 * MS), (3, 900 * MS)] {
        propagate(&mut run, S * name.into(), name, hop);
    }
    let blocks = &run.checker.facts().blocks;
    assert_eq!((blocks.created, blocks.reached_95_percent()), (3, 3));
    assert_eq!(blocks.median_hops().unwrap().value, 2);
    let times = [blocks.median(50), blocks.median(95), blocks.waits(95).max()];
    assert_eq!(times.map(|time| time.unwrap().value), [150 * MS, 300 * MS, 1_800 * MS]);
    assert_eq!(run.end(9 * S), (Verdict::Met, "300 ms (median of 3 blocks)".into()));
    assert_eq!(
        Run::new(at_most(p95, 0.3, AT_END)).end(S),
        (Verdict::Missed, "nothing measured".into())
    );
}

#[test]
fn competing_and_adversarial_blocks_are_not_timed() {
    let adversary = Plan { adversaries: [2].into(), ..plan(expectation(What::SameTip, AT_END)) };
    let mut run = Run::of(&adversary);
    let (mined, received) =
        (|name, height| mined(name, 0, height), |name, from| received(name, 1, from));
    run.event(S, 0, mined(1, 1)).event(S + 100 * MS, 1, received(1, 0));
    // n0 and n1 mine at the same time; n0's branch wins after 26 s.
    run.event(2 * S, 0, mined(2, 2)).event(2 * S, 1, mined(3, 2)).event(28 * S, 1, received(2, 0));
    // The adversary publishes its block after 5 s.
    run.event(30 * S, 2, mined(4, 3)).event(35 * S, 0, received(4, 2)).event(
        36 * S,
        1,
        received(4, 0),
    );
    // n1 has not received the block of n0, and mines another one when almost all have it. Its
    // branch wins much later.
    run.event(40 * S, 0, mined(5, 4)).event(40 * S + 100 * MS, 1, received(5, 0));
    run.event(41 * S, 1, mined(6, 4)).event(60 * S, 0, received(6, 1));
    let blocks = &run.checker.facts().blocks;
    assert_eq!((blocks.created, blocks.reached_95_percent()), (6, 5));
    let times = [blocks.median(95), blocks.median(100), blocks.waits(95).max()];
    assert_eq!(times.map(|time| time.unwrap().value), [100 * MS; 3]);
    let arrivals = blocks.arrivals()[0].max().unwrap();
    assert_eq!((arrivals.cases.total(), arrivals.value), (2, 100 * MS), "the same blocks");
}

#[test]
fn block_reaches_all_running_nodes_only_once() {
    let (mined, received) = (mined(1, 0, 1), |node: u32| received(1, 1, node - 1));
    // n1 is the last running node to receive it. n2 receives it after its restart, which does not
    // count again.
    let mut run = Run::new(expectation(What::SameTip, AT_END));
    run.checker.on_node_down(S, 2);
    run.event(2 * S, 0, mined.clone())
        .event(3 * S, 1, received(1))
        .event(4 * S, 2, started(2))
        .event(9 * S, 2, received(2));
    let blocks = &run.checker.facts().blocks;
    assert_eq!((blocks.median(100).unwrap().value, blocks.median_hops().unwrap().value), (S, 1));
    // n0 and n1 end before n2 receives it: more nodes have received it than run.
    let mut run = Run::new(expectation(What::SameTip, AT_END));
    run.event(2 * S, 0, mined).event(3 * S, 1, received(1));
    run.checker.on_node_down(3 * S, 0);
    run.checker.on_node_down(3 * S, 1);
    run.event(6 * S, 2, received(2));
    assert_eq!(run.checker.facts().blocks.median(100).unwrap().value, 4 * S);
}

#[test]
fn transfers_that_are_submitted_again_count_once() {
    let mut run = Run::new(expectation(What::TransactionsMined, AT_END));
    for number in 0..70_000_u32 {
        let mut tx = [0; 32];
        tx[..4].copy_from_slice(&number.to_le_bytes());
        run.event(S, 0, Event::TransactionAccepted { id: TxId(tx), from: None });
        run.event(S, 1, Event::TransactionAccepted { id: TxId(tx), from: None });
    }
    assert_eq!(run.checker.facts().transfers(), (70_000, 0));
}

#[test]
fn transactions_are_timed_and_must_be_mined() {
    let accept = |run: &mut Run, name: u8| {
        for (node, from) in [(1, None), (0, Some(ConnectionId(1))), (2, Some(ConnectionId(1)))] {
            run.event(
                S + 20 * MS * node,
                node,
                Event::TransactionAccepted { id: TxId([name; 32]), from },
            );
        }
    };
    let mut run = Run::new(at_most(Figure::PaymentP50.into(), 0.001, AT_END));
    accept(&mut run, 7);
    assert_eq!(run.end(2 * S).0, Verdict::Met);
    let mut run = Run::new(expectation(What::TransactionsMined, AT_END));
    for name in 0..3 {
        accept(&mut run, name);
    }
    run.tip(2 * S, 0, 1, 2);
    assert!(!run.checker.is_settled());
    assert_eq!(run.line().1, "2 of 3 on the main chain");
    run.tip(2 * S, 0, 2, 3);
    assert!(run.checker.is_settled());
    assert_eq!(run.end(3 * S).0, Verdict::Met);
}

#[test]
fn traffic_is_measured_per_block_and_per_delivery() {
    let stats = |messages_out, bytes_out, duplicates| Event::TrafficStats {
        peers: vec![PeerTraffic {
            connection: 1,
            messages_out,
            bytes_out,
            ..PeerTraffic::default()
        }],
        duplicates,
        next_block: None,
        mempool: 0,
        mempool_bytes: 0,
        messages: Vec::new(),
        peer_bandwidth: None,
        condition: NodeCondition::default(),
    };
    let verdict = |what, most| {
        let mut run = Run::new(at_most(what, most, AT_END));
        run.event(S, 0, stats(10, 1_000, 1)).event(2 * S, 0, stats(30, 5_000, 3));
        propagate(&mut run, 2 * S, 1, MS);
        run.tip(3 * S, 0, 1, 2).end(4 * S)
    };
    assert_eq!(verdict(Figure::MessagesPerBlock.into(), 15.0), (Verdict::Met, "15".into()));
    assert_eq!(verdict(Figure::MessagesPerBlock.into(), 14.0).0, Verdict::Missed);
    assert_eq!(verdict(Figure::BytesPerBlock.into(), 2_500.0), (Verdict::Met, "2500".into()));
    assert_eq!(
        verdict(Figure::DuplicatesPerDelivery.into(), 1.4),
        (Verdict::Missed, "1.50".into())
    );
    assert_eq!(verdict(Figure::DuplicatesPerDelivery.into(), 1.5).0, Verdict::Met);
}

#[test]
fn restarted_node_does_not_change_the_first_height() {
    let mut run = Run::new(expectation(What::SameTip, AT_END));
    run.tip(S, 0, 1, 5).tip(S, 1, 1, 5).tip(S, 2, 1, 5);
    run.checker.on_node_down(2 * S, 2);
    let again = Event::Started {
        id: id(2),
        height: 5,
        tip: BlockId([1; 32]),
        balance: 0,
        max_peers: 8,
        mining: None,
        rules: None,
    };
    run.event(3 * S, 2, again);
    assert_eq!(run.checker.facts().chain_growth(), 5);
    assert_eq!(run.end(4 * S).0, Verdict::Met, "its return does not require another block");
}

#[test]
fn reorgs_memory_and_events_are_counted() {
    let reorg = Event::Reorg {
        depth: 3,
        fork_height: 1,
        old_tip: BlockId::default(),
        new_tip: BlockId::default(),
    };
    let mut run = Run::new(at_most(Figure::ReorgDepth.into(), 2.0, since(Duration::ZERO)));
    assert_eq!(run.event(S, 1, reorg).line(), (Verdict::Missed, "3, at 1s".into()));
    let mut run = Run::new(at_most(Figure::Memory.into(), 1e6, AT_END));
    run.checker.set_memory(900_000);
    run.checker.set_memory(800_000);
    assert_eq!(run.end(S), (Verdict::Met, "0.9 MB".into()));
    let warned = || Event::Warning { text: String::new() };
    let mut run =
        Run::new(at_most(What::Events { kind: "warning".into() }, 1.0, since(Duration::ZERO)));
    assert_eq!(run.event(S, 1, warned()).verdict(), Verdict::Pending);
    assert_eq!(run.event(2 * S, 1, warned()).verdict(), Verdict::Missed);
}

#[test]
fn figures_of_honest_nodes_and_of_adversaries() {
    let reorg = |depth| Event::Reorg {
        depth,
        fork_height: 1,
        old_tip: BlockId::default(),
        new_tip: BlockId::default(),
    };
    let mined = |name: u8, parent| mined(name, parent, name.into());
    let mut run =
        Run::of(&Plan { adversaries: [2].into(), ..plan(expectation(What::SameTip, AT_END)) });
    assert_eq!((run.checker.facts().reorg_depth, run.checker.facts().adversary_share()), (0, None));
    run.event(S, 0, reorg(3)).event(S, 1, reorg(2)).event(S, 2, reorg(9));
    run.tip(S, 0, 1, 5).tip(S, 1, 1, 4).tip(S, 2, 1, 1);
    let facts = run.checker.facts();
    assert_eq!((facts.reorg_depth, facts.lowest_height()), (3, Some(4)));
    run.checker.on_node_down(2 * S, 1);
    assert_eq!(run.checker.facts().lowest_height(), Some(5));
    run.event(3 * S, 0, mined(1, 0)).event(3 * S, 2, mined(2, 1));
    assert_eq!(run.checker.facts().adversary_share(), Some(0.5));
}

#[test]
fn event_kinds_equal_those_of_json_lines() {
    for event in [started(1), banned(1), Event::Stopped, Event::Warning { text: String::new() }] {
        let json = serde_json::to_value(&event).unwrap();
        assert_eq!(json["event"], event.name());
    }
}

#[test]
fn tips_include_running_and_expected_honest_nodes() {
    let mut run =
        Run::of(&Plan { adversaries: [2].into(), ..plan(expectation(What::SameTip, AT_END)) });
    let tips = |run: &Run| run.checker.facts().tips().to_string();
    run.tip(S, 0, 1, 5).tip(S, 1, 1, 5).tip(S, 2, 9, 9);
    assert_eq!(tips(&run), "all 2 honest nodes agree on block 5 (10101010)");
    run.checker.on_node_down(2 * S, 1);
    assert_eq!(tips(&run), "n0 is the only honest node that runs, on block 5 (10101010)");
    run.tip(2 * S, 1, 2, 6);
    assert_eq!(
        tips(&run),
        "n0 is the only honest node that runs, on block 5 (10101010)",
        "n1 is down"
    );
    run.checker.expect_node(1);
    assert_eq!(tips(&run), "the nodes disagree: n0 on block 5 (10101010); no tip reported by n1");
    run.event(3 * S, 1, started(1)).tip(3 * S, 1, 1, 5);
    assert_eq!(tips(&run), "all 2 honest nodes agree on block 5 (10101010)");
    run.event(4 * S, 0, Event::Stopped);
    assert_eq!(tips(&run), "n1 is the only honest node that runs, on block 5 (10101010)");
}

#[test]
fn confirmed_transfers_never_outnumber_the_submitted_ones() {
    let submitted = |name| Event::TransactionAccepted { id: TxId([name; 32]), from: None };
    let mut run = Run::of(&Plan {
        measure_from: Some(2 * S),
        ..plan(expectation(What::TransactionsMined, AT_END))
    });
    run.event(S, 0, submitted(1));
    run.checker.close_deadlines(2 * S);
    run.event(3 * S, 0, submitted(2)).tip(4 * S, 0, 1, 2);
    assert_eq!(
        run.checker.facts().measured_transfers(),
        (1, 1),
        "the other one is from the warm-up"
    );

    run.tip(5 * S, 0, 2, 3);
    assert_eq!(run.line().1, "2 of 2 on the main chain", "the third one is a guest's");
}

#[test]
fn transfer_in_a_secret_block_is_not_on_the_main_chain() {
    let mut run = Run::of(&Plan {
        adversaries: [2].into(),
        ..plan(expectation(What::TransactionsMined, AT_END))
    });
    run.event(S, 0, Event::TransactionAccepted { id: TxId([1; 32]), from: None }).tip(S, 2, 1, 1);
    assert_eq!(run.line().1, "0 of 1 on the main chain");
}

#[test]
fn block_goes_stale_with_the_only_node_that_has_it() {
    let mut run = Run::new(at_most(Figure::StaleRate.into(), 0.0, since(2 * S)));
    run.event(S, 0, mined(1, 0, 1)).tip(S, 0, 1, 1).tip(S, 1, 1, 1);
    run.event(3 * S, 0, mined(2, 1, 2)).tip(3 * S, 0, 2, 2);
    assert_eq!(run.verdict(), Verdict::Pending);

    run.checker.on_node_down(4 * S, 0);
    assert_eq!(run.line(), (Verdict::Missed, "50%, at 4s".into()));
}
