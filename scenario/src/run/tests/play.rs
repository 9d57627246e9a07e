//! What a user can do to a running cluster beyond the faults of a preset.

use crate::limits::MAX_MISCONDUCT;
use crate::preset::{DoubleSpend, Fault, Misconduct, Plan, Preset};
use crate::recording::{Player, Reader};
use crate::run::save::MAX_NAME;
use crate::run::{
    CommandRequest, LiveSimulation, Readers, RunSettings, SaveRun, Scenario, SocketBackend,
};
use crate::state::control::{HostCommand, NodeRequest, RunRequest, UndoTarget};
use crate::state::diagnosis::block_time;
use crate::state::model::{LogLevel, NodeSnapshot, PaymentStatus, Snapshot};
use crate::values::Selection;
use rumormill_node::net::Workers;
use rumormill_node::proto::{Event, ProtocolFactories};
use std::rc::Rc;
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};
use strum::VariantArray;

const SECOND: Duration = Duration::from_secs(1);

/// Returns the preset `ring-8` with a twentieth of the hashing. Its blocks come as often as usual.
fn ring() -> Preset {
    Preset::find_with("ring-8", &["nodes.mining.tries_per_second = 100".to_owned()]).unwrap()
}

/// The default cluster in a simulation.
struct Game {
    run: LiveSimulation,
    now: Arc<Snapshot>,
}

impl Game {
    fn after(seconds: u32) -> Self {
        let save: SaveRun = Rc::new(|_, _, name| Ok(format!("saved as {name:?}")));
        let mut run = LiveSimulation::start(ring(), None, save);
        let now = run.snapshot(Duration::ZERO);
        let mut game = Self { run, now };
        game.wait(seconds * SECOND);
        game
    }

    fn wait(&mut self, time: Duration) {
        self.run.skip_to(self.now.clock.elapsed + time);
        while self.run.is_skipping() {
            self.run.turn();
        }
        self.now = self.run.snapshot(time);
    }

    #[track_caller]
    fn within(&mut self, seconds: u32, holds: impl Fn(&Snapshot) -> bool) {
        for _ in 0..4 * seconds {
            self.wait(SECOND / 4);
            if holds(&self.now) {
                return;
            }
        }
        panic!(
            "not within {seconds} s: {:#?}",
            self.now.events.iter().map(|event| &event.text).collect::<Vec<_>>()
        );
    }

    /// Returns the answer.
    fn send(&mut self, command: HostCommand) -> String {
        self.run.perform(command);
        self.now = self.run.snapshot(Duration::ZERO);
        self.now.notice.clone().unwrap().1
    }

    fn inject(&mut self, fault: Fault) -> String {
        self.send(HostCommand::inject(fault, None))
    }

    /// A moment later, the hashes per second of each node.
    fn speeds(&mut self) -> Vec<u64> {
        self.wait(SECOND / 4);
        self.now
            .nodes
            .iter()
            .map(|node| node.mining.map_or(0, |mining| mining.tries_per_second))
            .collect()
    }
}

fn misbehave(how: Misconduct, seconds: u32) -> HostCommand {
    HostCommand::inject(Fault::Misbehave { node: 3, behavior: how }, Some(seconds * SECOND))
}

fn bans(snapshot: &Snapshot) -> usize {
    snapshot.nodes.iter().map(|node| node.bans.len()).sum()
}

fn is_whole(snapshot: &Snapshot) -> bool {
    let is_well = |node: &NodeSnapshot| {
        node.peers.len() == 2 && node.adversary.is_none() && node.tip == snapshot.nodes[0].tip
    };
    snapshot.nodes.iter().all(is_well) && bans(snapshot) == 0
}

#[test]
fn node_is_banned_for_each_misconduct_and_rejoins_at_once_every_time() {
    let mut game = Game::after(20);
    // From the third ban on, it would have to wait ten minutes.
    for how in Misconduct::VARIANTS.iter().chain(Misconduct::VARIANTS) {
        game.send(misbehave(*how, 120));
        game.within(1, |now| now.nodes[3].adversary.as_deref() == Some(how.into_str()));
        assert_eq!(game.now.faults[0].nodes, [3]);

        game.within(30, |now| bans(now) == 2);
        assert!(game.now.nodes.iter().flat_map(|node| &node.bans).all(|ban| ban.name == "n3"));

        game.send(HostCommand::Undo(UndoTarget::Misbehavior(3)));
        game.within(2, |now| now.nodes[3].peers.len() == 2 && bans(now) == 0);
        game.within(30, is_whole);
    }

    let mined = game.now.nodes[3].blocks_mined;
    game.within(300, |now| now.nodes[3].blocks_mined > mined);
}

#[test]
fn misconduct_ends_by_itself_and_outlasts_a_restart() {
    let mut game = Game::after(5);
    game.send(misbehave(Misconduct::ForgedPayments, 20));
    game.inject(Fault::Restart(3.into()));
    game.within(15, |now| bans(now) == 2);

    game.within(20, |now| now.faults.is_empty());
    game.within(2, |now| now.nodes[3].peers.len() == 2);
    game.within(30, is_whole);
}

#[test]
fn ban_for_a_block_that_arrives_after_the_misconduct_is_lifted_too() {
    let mut game = Game::after(20);
    // A block that has lost a race is never validated.
    game.send(HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None));
    let slow = crate::values::LinkChange::latency(2 * SECOND);
    game.send(HostCommand::inject(
        Fault::Link { change: slow, from: 3.into(), to: 4.into(), one_way: true },
        None,
    ));
    game.send(misbehave(Misconduct::InvalidBlocks, 120));
    game.within(30, |now| bans(now) == 1);

    game.send(HostCommand::Undo(UndoTarget::Misbehavior(3)));
    game.wait(4 * SECOND);
    let log: Vec<_> =
        game.now.logs.iter().filter(|line| line.node == Some(4)).map(|line| &line.text).collect();
    assert!(log.iter().any(|text| text.starts_with("banned n3")), "{log:#?}");
    assert_eq!(bans(&game.now), 0);
}

#[test]
fn spam_of_any_length_leaves_no_trouble() {
    // It ends before the first ban, during it, between the two, and during the second one.
    for seconds in [6, 18, 30, 50] {
        let mut game = Game::after(20);
        game.send(misbehave(Misconduct::Spam, seconds));
        game.wait((seconds + 5) * SECOND);

        assert_eq!(game.now.problems, [], "after {seconds} s");
        assert_eq!(game.now.nodes[3].peers.len(), 2, "after {seconds} s");
        for peer in game.now.nodes.iter().flat_map(|node| &node.peers) {
            assert!(peer.reputation >= 0.0, "{} after {seconds} s", peer.reputation);
        }
    }
}

#[test]
fn pardon_waits_for_a_peer_that_is_down_and_leaves_a_ban_by_the_user() {
    let mut game = Game::after(20);
    game.send(misbehave(Misconduct::ForgedPayments, 600));
    // By then, the bans last ten minutes.
    game.wait(150 * SECOND);
    let id = game.now.nodes[3].id.clone();
    game.send(HostCommand::Node(
        4,
        NodeRequest::Ban { id, name: "n3".to_owned(), duration: Some(600 * SECOND) },
    ));
    game.send(HostCommand::inject(Fault::Leave(2.into()), Some(100 * SECOND)));

    game.send(HostCommand::Undo(UndoTarget::Misbehavior(3)));
    game.wait(105 * SECOND);
    let peers: Vec<_> = game.now.nodes[3].peers.iter().map(|peer| &peer.name).collect();
    assert_eq!(peers, ["n2"]);
}

#[test]
fn payment_that_the_node_rejects_is_refused_and_not_saved() {
    let mut game = Game::after(1);
    let to = game.now.nodes[1].id.clone();
    let answer = game.send(HostCommand::Node(
        0,
        NodeRequest::Pay { to, name: "n1".to_owned(), amount: u64::MAX / 2, fee: 1 },
    ));

    assert!(answer.starts_with("n0: "), "{answer}");
    assert!(!game.run.saved_run().has_actions());
}

#[test]
fn misconduct_is_bounded_and_refused_with_a_reason() {
    let mut game = Game::after(1);
    let longest = MAX_MISCONDUCT.as_secs() as u32;
    assert_eq!(
        game.send(misbehave(Misconduct::Spam, longest)),
        "fault #1: n3 spams its peers for 1h"
    );
    assert_eq!(
        game.send(misbehave(Misconduct::Spam, 1)),
        "n3 is already misbehaving: undo fault #1 first"
    );

    game.send(HostCommand::inject(Fault::HEAL, None));
    assert_eq!(
        game.send(misbehave(Misconduct::Spam, longest + 1)),
        "fault #2: n3 spams its peers for 1h (the limit)"
    );
    game.send(HostCommand::Undo(UndoTarget::Fault(None)));
    assert_eq!(game.now.faults, []);

    assert_eq!(
        game.send(HostCommand::Undo(UndoTarget::Misbehavior(3))),
        "you haven't made n3 misbehave"
    );
    assert!(game.send(misbehave(Misconduct::Spam, 0)).starts_with("the duration is 0"));
    game.inject(Fault::Kill(3.into()));
    assert!(game.send(misbehave(Misconduct::Spam, 1)).starts_with("n3 is down"));
    assert!(
        game.send(HostCommand::inject(
            Fault::Misbehave { node: 8, behavior: Misconduct::Spam },
            Some(SECOND)
        ))
        .starts_with("there is no n8")
    );
}

#[test]
fn replay_shows_the_misconduct() {
    let mut game = Game::after(5);
    game.run.record();
    game.send(misbehave(Misconduct::ForgedPayments, 10));
    game.wait(20 * SECOND);

    let recording: Arc<[u8]> = game.run.take_recording().into();
    let mut player =
        Player::new(|| Reader::from_bytes(Arc::clone(&recording)), LogLevel::Info).unwrap();
    player.seek(14 * SECOND).unwrap();
    let during = player.snapshot();
    assert_eq!(during.nodes[3].adversary.as_deref(), Some("forged-payments"));
    assert_eq!(during.faults[0].text, "n3 forges payments");
    assert_eq!(bans(&during), 2);

    player.seek(24 * SECOND).unwrap();
    assert_eq!(player.snapshot().nodes[3].adversary, None);
}

#[test]
fn node_on_sockets_is_banned_and_rejoins() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let preset = ring();
    let workers = Workers::new(1);
    let mut backend = SocketBackend::in_process(
        &preset,
        ProtocolFactories::default(),
        workers,
        runtime.handle().clone(),
    );
    let (sender, events) = mpsc::channel();
    let settings = RunSettings {
        readers: Readers { observers: true, ..Readers::default() },
        ..RunSettings::default()
    };
    let scenario = Scenario::new(&mut backend, &Plan::new(&preset)).settings(settings);
    let mut runner = scenario.sink(Arc::new(move |event| drop(sender.send(event)))).into_runner();
    runner.start();

    let mut send_and_await = |command: HostCommand, is_awaited: &mut dyn FnMut(&Event) -> bool| {
        runner.handle_command(CommandRequest::from(command));
        let start = Instant::now();
        while !events.try_iter().any(|event| event.node == 2 && is_awaited(&event.event)) {
            assert!(start.elapsed() < 120 * SECOND);
            std::thread::sleep(runner.turn().unwrap());
        }
    };
    send_and_await(misbehave(Misconduct::ForgedPayments, 600), &mut |event| {
        matches!(event, Event::Banned { .. })
    });
    send_and_await(HostCommand::Undo(UndoTarget::Latest(None)), &mut |event| {
        matches!(event, Event::NewPeer { .. })
    });
}

fn double_spend(share: u32) -> HostCommand {
    HostCommand::inject(
        Fault::DoubleSpend {
            attacker: 3,
            attempt: DoubleSpend { give_up: 6, ..DoubleSpend::against(2) },
            borrow: Some(share),
        },
        None,
    )
}

fn has_reversal(snapshot: &Snapshot) -> bool {
    snapshot.payments.iter().any(|payment| matches!(payment.status, PaymentStatus::Reversed { .. }))
}

#[test]
fn double_spend_borrows_its_hash_power_and_returns_it() {
    let mut game = Game::after(20);
    let before = game.speeds();
    game.send(double_spend(750_000));
    assert_eq!(game.speeds()[3], 3 * (before.iter().sum::<u64>() - before[3]));
    assert!(game.now.nodes[3].spends_twice());

    game.within(60, has_reversal);
    game.within(1, |now| now.faults.is_empty());
    assert_eq!(game.speeds(), before);
    game.within(10, is_whole);
}

#[test]
fn double_spend_ends_when_it_is_undone_or_its_attacker_dies() {
    for end in [
        HostCommand::Undo(UndoTarget::Latest(None)),
        HostCommand::inject(Fault::Restart(3.into()), None),
    ] {
        let mut game = Game::after(20);
        let before = game.speeds();
        let attempt = DoubleSpend { confirmations: 20, ..DoubleSpend::against(2) };
        game.send(HostCommand::inject(
            Fault::DoubleSpend { attacker: 3, attempt, borrow: Some(750_000) },
            None,
        ));
        game.within(30, |now| now.chain.iter().any(|block| block.is_secret));

        game.send(end);
        game.within(1, |now| now.faults.is_empty());
        assert_eq!(game.speeds(), before);
        game.within(10, is_whole);
        assert!(!has_reversal(&game.now));
    }
}

#[test]
fn secret_blocks_are_timed_from_their_publication() {
    let mut game = Game::after(20);
    let attempt = DoubleSpend { wait: 6 * SECOND, ..DoubleSpend::against(2) };
    game.send(HostCommand::inject(
        Fault::DoubleSpend { attacker: 3, attempt, borrow: Some(750_000) },
        None,
    ));
    game.within(60, has_reversal);
    game.within(10, is_whole);

    let slowest = game.now.relays.iter().map(|relay| relay.took).max().unwrap();
    assert!(slowest < 2 * SECOND, "{slowest:?}");
}

#[test]
fn secret_blocks_do_not_set_the_pace_of_the_chain() {
    let mut game = Game::after(40);
    let attempt = DoubleSpend { confirmations: 20, ..DoubleSpend::against(2) };
    let pace = block_time(&game.now, None);
    game.send(HostCommand::inject(
        Fault::DoubleSpend { attacker: 3, attempt, borrow: Some(750_000) },
        None,
    ));
    game.inject(Fault::Mine { blocks: 5, node: 3 });

    game.within(1, |now| now.nodes[3].height >= now.nodes[2].height + 5);
    assert!(pace.is_some());
    assert_eq!(block_time(&game.now, None), pace);
}

#[test]
fn attacker_that_gives_up_before_any_public_block_leaves_its_secret_tip() {
    let mut game = Game::after(20);
    game.send(double_spend(750_000));
    game.send(HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None));
    game.inject(Fault::Mine { blocks: 2, node: 3 });
    game.within(1, |now| now.nodes[3].height == now.nodes[2].height + 2);

    game.send(HostCommand::Undo(UndoTarget::Misbehavior(3)));
    game.within(1, is_whole);
}

#[test]
fn double_spend_with_its_own_hash_power_borrows_none_and_can_be_undone() {
    let mut game = Game::after(20);
    let before = game.speeds();
    let attack = Fault::DoubleSpend { attacker: 3, attempt: DoubleSpend::against(2), borrow: None };
    assert_eq!(game.inject(attack), "double spend of n3 against n2");
    assert_eq!(game.speeds(), before);
    assert!(game.now.nodes[3].spends_twice());

    game.send(HostCommand::Undo(UndoTarget::Latest(None)));
    game.within(1, |now| now.nodes[3].adversary.is_none());
}

#[test]
fn double_spend_without_coins_ends_too() {
    let mut game = Game::after(5);
    game.inject(Fault::Add { node: 8, to: 0.into(), bandwidth: None });
    game.wait(SECOND);
    game.send(HostCommand::inject(
        Fault::DoubleSpend { attacker: 8, attempt: DoubleSpend::against(0), borrow: Some(750_000) },
        None,
    ));

    game.within(30, |now| now.faults.is_empty());
    assert_eq!(game.speeds()[8], 0);
}

#[test]
fn links_of_a_newcomer_are_slow_until_it_has_caught_up() {
    let mut game = Game::after(45);
    game.send(HostCommand::Run(RunRequest::AddNode { to: 0.into(), bandwidth: Some(2_000) }));
    game.wait(3 * SECOND);
    assert!(
        (1..game.now.nodes[0].height).contains(&game.now.nodes[8].height),
        "{}",
        game.now.nodes[8].height
    );
    assert_eq!(game.now.faults.len(), 1);

    game.within(20, |now| now.faults.is_empty());
    assert!(game.now.nodes[8].lag <= 1);
}

#[test]
fn mining_stops_and_starts_at_the_speed_that_it_had() {
    let mut game = Game::after(5);
    game.inject(Fault::Add { node: 8, to: 0.into(), bandwidth: None });
    game.inject(Fault::HashPower { share: 500_000, node: 1 });
    let before = game.speeds();

    assert_eq!(
        game.send(HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None)),
        "all miners stop mining"
    );
    assert_eq!(
        game.send(HostCommand::Node(1, NodeRequest::Mining { is_on: false })),
        "n1 isn't mining"
    );
    game.inject(Fault::Restart(2.into()));
    assert_eq!(game.speeds(), [0; 9]);

    game.send(HostCommand::inject(Fault::Mining { is_on: true, nodes: Selection::All }, None));
    assert_eq!(game.speeds(), before);
    game.send(HostCommand::Node(8, NodeRequest::Mining { is_on: true }));
    assert_eq!(game.speeds()[8], before[0]);
}

#[test]
fn undo_takes_back_changes_and_faults_in_reverse_order() {
    let mut game = Game::after(5);
    let before = game.speeds();
    game.inject(Fault::HashPower { share: 500_000, node: 1 });
    game.inject(Fault::Kill(6.into()));
    game.inject(Fault::Connect { from: 0, to: 4 });
    game.inject(Fault::Unlink { from: 0, to: 1 });
    game.send(HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None));
    for _ in 0..3 {
        game.send(HostCommand::Node(0, NodeRequest::Publish));
    }
    game.wait(SECOND);

    let answers: Vec<String> =
        (0..6).map(|_| game.send(HostCommand::Undo(UndoTarget::Latest(None)))).collect();
    let expected = [
        "undid the last change: all miners stop mining",
        "undid the last change: unlink n0 and n1",
        "undid the last change: link n0 and n4",
        "undid fault #1: kill n6",
        "undid the last change: n1 gets 50% of the hash power",
        "there is nothing to undo",
    ];
    assert_eq!(answers, expected);
    assert_eq!(game.speeds(), before);
    game.within(30, is_whole);
}

#[test]
fn undo_of_earlier_releases_still_skips_lasting_changes() {
    let mut game = Game::after(1);
    game.inject(Fault::Kill(6.into()));
    game.inject(Fault::Connect { from: 0, to: 4 });
    assert_eq!(game.send(HostCommand::Undo(UndoTarget::Fault(None))), "undid fault #1: kill n6");
}

#[test]
fn only_the_latest_hundred_changes_can_be_undone() {
    let mut game = Game::after(1);
    for share in 1..=101 {
        game.inject(Fault::HashPower { share: share * 1_000, node: 1 });
    }
    let undone = (0..102)
        .filter(|_| game.send(HostCommand::Undo(UndoTarget::Latest(None))).starts_with("undid"))
        .count();
    assert_eq!(undone, 100);
}

#[test]
fn save_takes_a_name_and_says_what_it_has_left_out() {
    let mut game = Game::after(1);
    game.inject(Fault::Kill(6.into()));
    let save = |name: &str| HostCommand::Run(RunRequest::SavePreset(Some(name.to_owned())));
    assert_eq!(game.send(save("demo.toml")), "saved as Some(\"demo\")");
    assert!(game.send(save(&"a".repeat(MAX_NAME))).starts_with("saved as"));
    for name in ["", "../demo", "a/b", "a\\b", ".demo", "-demo", "a b", &"a".repeat(MAX_NAME + 1)] {
        assert!(game.send(save(name)).starts_with("nothing was saved"), "{name}");
    }
}

#[test]
fn clearing_or_undoing_nothing_leaves_the_verdict() {
    let preset = Preset::find("partition-heal").unwrap();
    let plan = Plan::new(&preset);
    let scenario = Scenario::simulated(&preset)
        .settings(RunSettings { allows_play: true, ..RunSettings::default() });
    let mut runner = scenario.into_runner();
    runner.start();
    assert!(
        plan.timeline.iter().all(|entry| !entry.at.is_zero()),
        "a fault is active from the start"
    );

    for command in [
        HostCommand::inject(Fault::HEAL, None),
        HostCommand::Undo(UndoTarget::Fault(None)),
        HostCommand::Undo(UndoTarget::Latest(None)),
    ] {
        runner.handle_command(command.into());
        assert!(!runner.judge.is_waived());
    }

    runner.handle_command(HostCommand::Node(0, NodeRequest::Publish).into());
    assert!(runner.judge.is_waived());
}
