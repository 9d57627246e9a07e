//! One table of commands, run against every host. Each has a node called n0 that mines with 500
//! hashes per second.

mod rigs;

use super::TIMEOUT;
use rigs::{Kind, RATE, Rig};
use rumormill_node::chain::NodeId;
use rumormill_scenario::preset::{DoubleSpend, Fault, Misconduct};
use rumormill_scenario::state::control::{
    Capability, ClassTopology, Host, HostCommand, NodeRequest, PlaybackRequest, Refusal,
    RunRequest, UndoTarget, Viewpoint, answer_text,
};
use rumormill_scenario::state::model::{ClockMode, NodeSnapshot, RelayKind, Snapshot};
use rumormill_scenario::values::{LinkChange, Selection};
use std::net::TcpListener;
use std::time::{Duration, Instant};

/// An account and a peer that no host runs.
const BOB: NodeId = NodeId([0xb0; 32]);

const WITH_A_NODE: &[Kind] = &[Kind::Cluster, Kind::Node, Kind::Watch, Kind::Class, Kind::Browser];
const WITH_MINING: &[Kind] = &[Kind::Cluster, Kind::Node, Kind::Watch];
const WITH_INSTANT_BLOCKS: &[Kind] = &[Kind::Cluster, Kind::Node, Kind::Watch, Kind::Class];
const WITH_UNDO: &[Kind] = &[Kind::Cluster, Kind::Node];
const ONLY_CLUSTER: &[Kind] = &[Kind::Cluster];

struct Row {
    command: HostCommand,
    /// The hosts that carry the command out. All others refuse it.
    takers: &'static [Kind],
    /// What the dashboard asks the host before it offers the command.
    needs: Capability,
    /// How each taker's answer begins, whether that is a receipt or a refusal.
    answer: String,
    effect: fn(&Snapshot) -> bool,
}

impl Row {
    fn new(command: HostCommand, takers: &'static [Kind], needs: Capability, answer: &str) -> Self {
        Self { command, takers, needs, answer: answer.to_owned(), effect: |_| true }
    }

    fn of_node(request: NodeRequest, answer: &str) -> Self {
        Self::new(HostCommand::Node(0, request), WITH_A_NODE, Capability::NodeRequests, answer)
    }

    fn mining(is_on: bool, answer: &str) -> Self {
        Self::new(
            HostCommand::Node(0, NodeRequest::Mining { is_on }),
            WITH_MINING,
            Capability::Mining,
            answer,
        )
    }

    fn undo(target: UndoTarget, answer: &str) -> Self {
        Self::new(HostCommand::Undo(target), WITH_UNDO, Capability::Faults, answer)
    }

    fn heal(answer: &str) -> Self {
        Self::new(HostCommand::inject(Fault::HEAL, None), WITH_UNDO, Capability::Faults, answer)
    }

    fn all_mining(is_on: bool) -> Self {
        let command = HostCommand::inject(Fault::Mining { is_on, nodes: Selection::All }, None);
        Self::new(command, WITH_MINING, Capability::Mining, "")
    }

    fn then(self, effect: fn(&Snapshot) -> bool) -> Self {
        Self { effect, ..self }
    }
}

fn n0(run: &Snapshot) -> &NodeSnapshot {
    &run.nodes[0]
}

fn hash_rate(run: &Snapshot) -> u64 {
    n0(run).mining.map_or(0, |mining| mining.tries_per_second)
}

fn has_message(run: &Snapshot, note: &str) -> bool {
    run.relays.iter().any(|relay| relay.kind == RelayKind::Message && relay.note.contains(note))
}

fn ban_bob(seconds: u64) -> NodeRequest {
    NodeRequest::Ban {
        id: BOB.to_string(),
        name: "bob".to_owned(),
        duration: Some(Duration::from_secs(seconds)),
    }
}

fn unban_bob() -> NodeRequest {
    NodeRequest::Unban { id: BOB.to_string(), name: "bob".to_owned() }
}

/// Something listens at `silent`, and never answers.
fn node_rows(silent: &str) -> Vec<Row> {
    let address = silent.to_owned();
    let pay =
        |amount| NodeRequest::Pay { to: BOB.to_string(), name: "bob".to_owned(), amount, fee: 1 };
    vec![
        Row::mining(true, "n0 is mining already"),
        Row::mining(false, "n0 stops mining").then(|run| hash_rate(run) == 0),
        Row::mining(false, "n0 isn't mining"),
        Row::mining(true, "n0 starts mining").then(|run| hash_rate(run) == RATE),
        Row::mining(false, "n0 stops mining").then(|run| hash_rate(run) == 0),
        Row::undo(UndoTarget::Latest(None), "undid the last change: n0 stops mining")
            .then(|run| hash_rate(run) == RATE),
        Row::new(
            HostCommand::Node(0, NodeRequest::Mine { blocks: 2 }),
            WITH_INSTANT_BLOCKS,
            Capability::InstantBlocks,
            "n0 mines 2 blocks",
        )
        .then(|run| n0(run).blocks_mined >= 2 && n0(run).balance > 0),
        Row::of_node(pay(250), "n0 pays 2.50 coins to bob")
            .then(|run| run.payments.iter().any(|it| it.transfer.amount == 250)),
        Row::of_node(pay(u64::MAX / 2), "n0: "),
        Row::of_node(NodeRequest::Publish, "n0 publishes a message of 1 KiB")
            .then(|run| run.logs.iter().any(|line| line.text.contains("1,024 bytes"))),
        Row::of_node(NodeRequest::Rumor { text: "0xab".to_owned() }, "n0 spreads your rumor")
            .then(|run| has_message(run, "0xab")),
        Row::of_node(NodeRequest::Connect { address: "nowhere".to_owned() }, "\"nowhere\": "),
        Row::of_node(
            NodeRequest::Connect { address: address.clone() },
            &format!("n0 connects to {silent}"),
        ),
        Row::of_node(NodeRequest::Forget { address }, &format!("n0 forgets {silent}")),
        Row::of_node(
            NodeRequest::Disconnect { id: BOB.to_string(), name: "bob".to_owned() },
            "n0 disconnects from bob",
        ),
        Row::of_node(ban_bob(600), "n0 bans bob").then(|run| n0(run).bans.len() == 1),
        Row::of_node(unban_bob(), "n0 unbans bob").then(|run| n0(run).bans.is_empty()),
        Row::of_node(ban_bob(600), "n0 bans bob").then(|run| n0(run).bans.len() == 1),
        Row::heal("there is no fault to undo").then(|run| n0(run).bans.len() == 1),
        Row::undo(UndoTarget::Fault(None), "no fault is active")
            .then(|run| n0(run).bans.len() == 1),
        Row::undo(UndoTarget::Latest(None), "undid the last change: n0 bans bob")
            .then(|run| n0(run).bans.is_empty()),
    ]
}

fn fault_rows() -> Vec<Row> {
    let slow = HostCommand::inject(
        Fault::link(0, None, LinkChange::latency(Duration::from_millis(200))),
        None,
    );
    let spam = HostCommand::inject(
        Fault::Misbehave { node: 0, behavior: Misconduct::Spam },
        Some(Duration::from_secs(600)),
    );
    let attack = HostCommand::inject(
        Fault::DoubleSpend { attacker: 0, attempt: DoubleSpend::against(0), borrow: None },
        None,
    );
    let add = RunRequest::AddNode { to: Selection::of_nodes([0]), bandwidth: Some(1_000) };
    let of_cluster =
        |command, answer| Row::new(command, ONLY_CLUSTER, Capability::ClusterFaults, answer);
    vec![
        Row::new(slow, WITH_UNDO, Capability::Faults, "fault #1: latency 200ms")
            .then(|run| run.faults.len() == 1),
        Row::new(spam, WITH_UNDO, Capability::Misbehavior, "fault #2: ")
            .then(|run| n0(run).adversary.is_some()),
        Row::undo(UndoTarget::Misbehavior(0), "undid fault #2: ")
            .then(|run| n0(run).adversary.is_none()),
        Row::undo(UndoTarget::Pause(0), "n0 is not paused"),
        Row::undo(UndoTarget::Fault(Some(2)), "fault #2 is not active"),
        Row::heal("undid fault #1: latency 200ms").then(|run| run.faults.is_empty()),
        of_cluster(attack, "choose two different nodes"),
        Row::new(HostCommand::Run(add), WITH_UNDO, Capability::AddNodes, "").then(|run| {
            run.nodes.len() == 3
                || n0(run).peers.iter().any(|peer| peer.is_practice_peer_of(n0(run)))
        }),
        of_cluster(HostCommand::inject(Fault::Kill(1.into()), None), "fault #4: kill n1")
            .then(|run| !run.nodes[1].is_running()),
    ]
}

fn run_rows() -> Vec<Row> {
    let row =
        |request, takers, needs, answer| Row::new(HostCommand::Run(request), takers, needs, answer);
    let of_cluster =
        |request, answer| row(request, ONLY_CLUSTER, Capability::ClusterFaults, answer);
    vec![
        Row::all_mining(false).then(|run| hash_rate(run) == 0),
        Row::all_mining(true).then(|run| hash_rate(run) == RATE),
        row(RunRequest::ToggleTraffic, WITH_UNDO, Capability::Traffic, "")
            .then(|run| run.sends_sample_payments),
        Row::undo(UndoTarget::Latest(None), "undid the last change")
            .then(|run| !run.sends_sample_payments),
        row(
            RunRequest::Topology(ClassTopology::Ring),
            &[Kind::Class],
            Capability::Topology,
            "topology ring",
        ),
        row(RunRequest::Dismiss(0), &[Kind::Watch], Capability::Dismiss, "n0 is running"),
        Row::new(
            HostCommand::inject(Fault::HashRate { node: 0, rate: 77 }, None),
            ONLY_CLUSTER,
            Capability::ClusterFaults,
            "n0 mines with 77 hashes",
        )
        .then(|run| hash_rate(run) == 77),
        of_cluster(RunRequest::SavePreset(None), "saved"),
        of_cluster(RunRequest::SaveChains, "saved snapshot 1"),
        of_cluster(RunRequest::RestoreChains(Some(2)), "there is no snapshot 2"),
    ]
}

fn playback_rows() -> Vec<Row> {
    const WITH_PACE: &[Kind] = &[Kind::Cluster, Kind::Replay];
    let row = |request, takers, needs| Row::new(HostCommand::Playback(request), takers, needs, "");
    vec![
        row(PlaybackRequest::Seek(Duration::ZERO), &[Kind::Replay], Capability::Seek),
        row(PlaybackRequest::Speed(200), WITH_PACE, Capability::Speed)
            .then(|run| run.clock.speed_percent == 200),
        row(PlaybackRequest::TogglePause, WITH_PACE, Capability::Pause),
        row(PlaybackRequest::Step, WITH_PACE, Capability::Step)
            .then(|run| run.clock.mode == ClockMode::Paused),
    ]
}

async fn wait_for(rig: &mut Rig<'_>, effect: fn(&Snapshot) -> bool, context: &str) {
    let deadline = Instant::now() + TIMEOUT;
    while !effect(&rig.snapshot()) {
        assert!(Instant::now() < deadline, "no effect: {context}");
        rig.pass_time().await;
    }
}

async fn check_table(kind: Kind) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = listener.local_addr().unwrap().to_string();
    let parts = rigs::Parts::start(kind).await;
    let mut rig = parts.rig().await;
    let host = rig.host();
    assert_eq!(
        rig.snapshot().host.viewpoint,
        host.viewpoint,
        "a recording would be taken for another host"
    );

    for row in [node_rows(&silent), fault_rows(), run_rows(), playback_rows()].into_iter().flatten()
    {
        let answer = rig.perform(row.command.clone()).await;
        let context = format!("{kind:?} answers {:?} with {answer:?}", row.command);
        let is_unsupported = matches!(answer, Some(Err(Refusal::Unsupported(_))));

        if row.takers.contains(&kind) {
            let text = answer.as_ref().map(answer_text).unwrap_or_default();
            assert!(text.starts_with(&row.answer), "{context}");
            assert!(!is_unsupported, "{context}");
            assert!(host.can(row.needs), "not offered: {context}");
            wait_for(&mut rig, row.effect, &context).await;
        } else {
            let Some(Err(refusal)) = answer else { panic!("not refused: {context}") };
            assert!(!refusal.to_string().is_empty(), "{context}");
            assert!(!(is_unsupported && host.can(row.needs)), "offered in vain: {context}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_a_cluster() {
    check_table(Kind::Cluster).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_a_single_node() {
    check_table(Kind::Node).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_watch() {
    check_table(Kind::Watch).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_a_class() {
    check_table(Kind::Class).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_a_node_in_a_browser() {
    check_table(Kind::Browser).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn table_holds_for_a_replay() {
    check_table(Kind::Replay).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn student_cannot_change_how_the_node_mines() {
    let student = Host { joined: Some(Viewpoint::Class), ..Host::single_node() };
    let terminal = rigs::Parts::start(Kind::Node).await;
    let browser = rigs::Parts::start(Kind::Browser).await;

    for mut rig in [terminal.own_dashboard(student), browser.rig().await] {
        for command in [
            HostCommand::Node(0, NodeRequest::Mine { blocks: 50 }),
            HostCommand::Node(0, NodeRequest::Mining { is_on: false }),
            Row::all_mining(false).command,
        ] {
            let refusal = rig.perform(command).await.unwrap().unwrap_err().to_string();
            assert!(refusal.contains("not in a class"), "{refusal}");
        }
        assert_eq!(hash_rate(&rig.snapshot()), RATE);
    }
}

/// The node's own dashboard and a watcher, side by side.
#[tokio::test(flavor = "multi_thread")]
async fn two_dashboards_of_one_node_agree_on_its_hash_rate_and_its_bans() {
    let parts = rigs::Parts::start(Kind::Watch).await;
    let mut watcher = parts.rig().await;
    let mut own = parts.own_dashboard(Host::single_node());
    let request = |request| HostCommand::Node(0, request);
    let undo = HostCommand::Undo(UndoTarget::Latest(None));

    watcher.perform(request(NodeRequest::Mining { is_on: false })).await.unwrap().unwrap();
    own.perform(request(NodeRequest::Mining { is_on: true })).await.unwrap().unwrap();
    assert_eq!(hash_rate(&own.snapshot()), RATE);

    own.perform(request(NodeRequest::Mining { is_on: false })).await.unwrap().unwrap();
    own.perform(request(ban_bob(600))).await.unwrap().unwrap();
    watcher.perform(request(NodeRequest::Mining { is_on: true })).await.unwrap().unwrap();
    watcher.perform(request(ban_bob(6_000))).await.unwrap().unwrap();

    // The watcher has overridden both changes.
    assert_eq!(
        own.perform(undo).await,
        Some(Err(Refusal::Needless("there is nothing to undo".to_owned())))
    );
    assert_eq!(hash_rate(&own.snapshot()), RATE);
    assert_eq!(n0(&own.snapshot()).bans.len(), 1);
}
