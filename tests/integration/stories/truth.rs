//! Compares each note with what the dashboard shows at that moment, even in runs that leave their
//! script.
//!
//! The runner tells a story from its own facts, and the dashboard has a separate model. So one
//! checks the other.

use super::demo;
use super::presenter::{PROJECTOR, Presenter};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _, rngs::ChaCha8Rng};
use rumormill_node::chain::PaymentStatus;
use rumormill_scenario::preset::{DEMOS, Trigger, When};
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::{BlockPlace, NodeSnapshot, Snapshot};
use rumormill_scenario::values::Selection;
use std::collections::BTreeSet;

/// The values that a note has in place of the names in a text; `None` if it isn't made from that
/// text.
pub(super) fn values_in<'a>(text: &str, note: &'a str) -> Option<Vec<&'a str>> {
    let mut fixed = text.split(['{', '}']).step_by(2).peekable();
    let mut rest = note.strip_prefix(fixed.next()?)?;
    let mut values = Vec::new();
    while let Some(words) = fixed.next() {
        let value;
        (value, rest) = if fixed.peek().is_some() {
            rest.split_once(words)?
        } else {
            (rest.strip_suffix(words)?, "")
        };
        values.push(value);
    }
    rest.is_empty().then_some(values)
}

pub(super) fn is_note_of(text: &str, note: &str) -> bool {
    values_in(text, note).is_some()
}

/// Whether the dashboard shows what an entry has waited for.
fn is_shown(&Trigger { when, ref nodes, at_least, .. }: &Trigger, snapshot: &Snapshot) -> bool {
    let running = || snapshot.nodes.iter().filter(|node| node.is_running());
    let subjects = || {
        running().filter(|node| {
            nodes.contains(node.index) && (*nodes != Selection::All || node.adversary.is_none())
        })
    };
    let is_subject = |name: &str| subjects().any(|node| node.name == name);
    let received = || {
        snapshot
            .payments
            .iter()
            .filter(|payment| is_subject(&snapshot.account_name(&payment.transfer.to)))
    };
    match when {
        When::Time => true,
        When::Height => subjects().all(|node| node.height >= at_least),
        When::Synced => subjects().all(|node| node.lag <= 1 && node.height > 0),
        When::Fork => snapshot.fork().is_some(),
        When::Agreement => subjects().map(|node| &node.tip).collect::<BTreeSet<_>>().len() == 1,
        When::Reorg => snapshot.reorgs.iter().any(|reorg| reorg.deepest >= at_least),
        When::Outweighed => {
            snapshot.reorgs.iter().any(|reorg| reorg.new.blocks.len() < reorg.old.blocks.len())
        }
        When::Refused => snapshot.chain.iter().any(|block| block.refused.is_some()),
        When::Waiting => {
            snapshot.payments.iter().filter(|payment| payment.status.is_waiting()).count() as u64
                >= at_least
        }
        When::Punched => {
            snapshot.links.iter().filter(|link| link.is_punched).count() as u64 >= at_least
        }
        // The user's own faults may still be active.
        When::Healed => true,
        When::Ban => running().flat_map(|node| &node.bans).any(|ban| is_subject(&ban.name)),
        When::Penalty => running().any(|node| {
            node.peers.iter().any(|peer| is_subject(&peer.name) && peer.reputation < 0.0)
                || !node.bans.is_empty()
        }),
        When::Confirmed => received().any(|payment| snapshot.confirmations(payment) >= at_least),
        When::Reversed => {
            received().any(|payment| matches!(payment.status, PaymentStatus::Reversed { .. }))
        }
        When::Lead | When::DoubleSpend => snapshot.chain.iter().any(|block| block.is_secret),
        When::GaveUp => {
            received().next().is_some()
                || snapshot.payments.iter().any(|payment| snapshot.confirmations(payment) > 0)
        }
    }
}

fn running(run: &Snapshot) -> impl Iterator<Item = &NodeSnapshot> {
    run.nodes.iter().filter(|node| node.is_running())
}

fn partitions(run: &Snapshot) -> usize {
    run.faults.iter().filter(|fault| fault.text.starts_with("partition")).count()
}

fn subject(run: &Snapshot) -> &NodeSnapshot {
    run.node(run.stage.as_ref().unwrap().subject.unwrap()).unwrap()
}

fn has_only_hostile_peers(run: &Snapshot) -> bool {
    let peers = &subject(run).peers;
    !peers.is_empty()
        && peers.iter().all(|peer| run.node(peer.node.unwrap()).unwrap().adversary.is_some())
}

/// The adversaries' share of the hash power, in percent.
fn hostile_power(run: &Snapshot) -> u64 {
    let power =
        |node: &NodeSnapshot| node.mining.as_ref().map_or(0, |mining| mining.tries_per_second);
    let hostile: u64 = run.nodes.iter().filter(|node| node.adversary.is_some()).map(power).sum();
    100 * hostile / run.nodes.iter().map(power).sum::<u64>()
}

fn has_reversal(run: &Snapshot) -> bool {
    run.payments.iter().any(|payment| matches!(payment.status, PaymentStatus::Reversed { .. }))
}

type Statement = (&'static str, fn(&Snapshot) -> bool);

/// What the demos say in words, and what that means on the dashboard. None of this looks at the
/// claims of an entry.
const STATEMENTS: &[Statement] = &[
    ("The network has split in two", |run| partitions(run) > 0),
    ("The partition is over", |run| partitions(run) == 0),
    ("Only one branch can survive", |run| {
        running(run).map(|node| &node.tip).collect::<BTreeSet<_>>().len() > 1
    }),
    ("In a 51% attack", |run| hostile_power(run) >= 50),
    ("Waiting is no defense", |run| hostile_power(run) >= 50 && has_reversal(run)),
    ("that takes luck", |run| hostile_power(run) < 50 && has_reversal(run)),
    ("that needs no luck", |run| hostile_power(run) >= 49 && has_reversal(run)),
    ("this is no 51% attack", |run| hostile_power(run) <= 50),
    ("hasn't taken back a single payment", |run| !has_reversal(run)),
    ("no hole has been punched", |run| run.links.iter().all(|link| !link.is_punched)),
    ("have no peer left", |run| running(run).all(|node| node.peers.is_empty())),
    ("has an honest peer", |run| !has_only_hostile_peers(run) && subject(run).lag <= 1),
    ("with an honest peer", |run| !has_only_hostile_peers(run) && subject(run).lag <= 1),
    ("the honest miners won the race", |run| {
        run.chain
            .iter()
            .any(|block| block.place == BlockPlace::Stale && *block.miner == *subject(run).name)
    }),
    ("isn't surrounded", |run| !subject(run).peers.is_empty() && !has_only_hostile_peers(run)),
    ("keeps up with the network", |run| subject(run).lag <= 1),
    ("gets away with it", |run| running(run).all(|node| node.bans.is_empty())),
    ("the chain hasn't forked", |run| run.fork().is_none()),
    ("The pool has published its branch", |run| !run.reorgs.is_empty()),
    // The first burst that finds a peer comes after a tenth of a second.
    ("All is still quiet", |run| run.clock.elapsed.as_millis() < 100),
    ("it's eclipsed", |run| has_only_hostile_peers(run) && subject(run).lag <= 1),
    ("its peers pass on no blocks", |run| has_only_hostile_peers(run) && subject(run).lag > 1),
    ("no public node is left", |run| {
        running(run).all(|node| node.group.as_deref() != Some("public"))
    }),
    ("Only the mobile node is alone", |run| {
        running(run).all(|node| node.peers.is_empty() == (node.group.as_deref() == Some("mobile")))
    }),
    ("The public nodes are back", |run| run.nodes.iter().all(NodeSnapshot::is_running)),
    ("It's now in sync", |run| subject(run).lag <= 1),
    ("bob has dialed alice", |run| subject(run).peers.iter().any(|peer| &*peer.name == "alice")),
    ("alice's payment is still pending", |run| {
        run.payments.iter().any(|payment| {
            payment.status.is_waiting() && run.account_name(&payment.transfer.from) == "alice"
        })
    }),
    ("have both paid the shop", |run| {
        ["alice", "bob"].iter().all(|name| {
            run.payments.iter().any(|payment| run.account_name(&payment.transfer.from) == *name)
        })
    }),
    ("Stale blocks are the price of distance", |run| run.faults.is_empty()),
];

/// Checks the note at which a presenter waits.
pub(super) fn check_slide(presenter: &Presenter) {
    let preset = presenter.preset();
    let run = presenter.shown();
    let note = presenter.note();
    let context = format!(
        "{} with seed {} at {:?} says {note:?}",
        preset.title, preset.seed, run.clock.elapsed
    );

    assert!(
        !note.contains(['{', '}']) && !note.contains("--"),
        "{context}, in which a value is missing"
    );
    for trigger in &preset.triggers {
        let is_told = trigger.scene.note.as_ref().is_some_and(|text| is_note_of(text, &note));
        assert!(
            !is_told || is_shown(trigger, run),
            "{context}, but the dashboard shows no {:?}",
            trigger.when
        );
    }
    for (words, is_true) in STATEMENTS {
        assert!(
            !note.contains(words) || is_true(run),
            "{context}, but the dashboard contradicts {words:?}"
        );
    }
}

/// Checks every note from here to the end of a story.
pub(super) fn check_to_end(presenter: &mut Presenter) {
    check_slide(presenter);
    while !presenter.is_at_end() {
        presenter.next();
        check_slide(presenter);
    }
}

#[test]
fn every_statement_is_in_a_demo() {
    let texts: Vec<_> = DEMOS.iter().map(|(name, _)| demo(name, &[]).to_toml()).collect();
    for (words, _) in STATEMENTS {
        assert!(texts.iter().any(|text| text.contains(words)), "no demo says {words:?}");
    }
}

#[test]
fn settings_that_break_a_claim_end_the_story_but_not_the_stage() {
    for (name, change, false_note) in [
        ("handshake", "links.latency=1s", "they have exchanged handshakes"),
        ("behind-routers", "timeline.2.at=40s", "What if all the public nodes fail"),
    ] {
        let mut presenter = Presenter::of_demo(&demo(name, &[change]));
        check_to_end(&mut presenter);

        let notes: Vec<_> =
            presenter.shown().story.iter().filter_map(|moment| moment.scene.note.clone()).collect();
        assert!(notes.iter().all(|note| !note.contains(false_note)), "{name}: {notes:?}");
        let screen = presenter.screen(PROJECTOR);
        assert!(
            screen.contains("off script") && screen.contains("has left the script"),
            "{screen}"
        );

        let before = presenter.shown().clock.elapsed;
        presenter.command(HostCommand::Playback(PlaybackRequest::TogglePause));
        while presenter.shown().clock.elapsed == before {
            presenter.talk(std::time::Duration::ZERO);
        }
        assert!(
            presenter.is_off_script() && presenter.drawing(PROJECTOR).contains("──"),
            "{name} keeps its panels"
        );
    }
}

#[test]
fn notes_take_their_numbers_from_the_run() {
    let presenter = Presenter::of_demo(&demo("double-spend", &["nodes.group.0.hash_power=20%"]));
    assert!(presenter.note().contains("with 20% of the hash power"), "{}", presenter.note());

    let presenter = Presenter::of_demo(&demo("fee-market", &["chain.max_transactions=7"]));
    assert!(presenter.note().contains("room for 7 payments"), "{}", presenter.note());
}

#[test]
fn own_partition_is_not_called_over() {
    let mut presenter = Presenter::of_demo(&demo("partition-heal", &[]));
    presenter.go_to("The chain has forked");
    presenter.inject("partition = [['n0..n5'], ['n6..n11']]");
    presenter.next();
    assert!(presenter.is_off_script(), "{} with {:?}", presenter.note(), presenter.shown().faults);
}

/// Plays a demo with a random setting, and with random faults at its steps.
fn check_with_interference(name: &str, seed: u64) {
    const SETTINGS: [&[&str]; 4] =
        [&[], &["links.latency=400ms"], &["links.loss=5%"], &["seed=77"]];

    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let setting = match *SETTINGS.choose(&mut random).unwrap() {
        // The regions of this demo override `links.latency`.
        ["links.latency=400ms"] if name == "world" => {
            &["links.between=[{ from = 'all', to = 'all', latency = '400ms' }]"]
        }
        setting => setting,
    };
    let mut presenter = Presenter::of_demo(&demo(name, setting));
    let count = presenter.shown().nodes.len();
    while !presenter.is_at_end() {
        let node = random.random_range(1..count);
        let faults = [
            format!("kill = 'n{node}'"),
            format!("pause = 'n{node}'"),
            format!("partition = [['n0..n{}'], ['n{node}..n{}']]", node - 1, count - 1),
        ];
        if random.random_bool(0.4) {
            let duration = ["", ", for = '5s'", ", for = '40s'"].choose(&mut random).unwrap();
            let fault = format!("{}{duration}", faults.choose(&mut random).unwrap());
            println!(
                "{name}, interference {seed}, at {:?}: {fault}",
                presenter.shown().clock.elapsed
            );
            presenter.inject(&fault);
        }
        presenter.next();
        check_slide(&presenter);
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn short_demos_stay_true_under_interference() {
    for name in ["partition-heal", "majority-attack", "behind-routers", "handshake"] {
        for seed in 0..3 {
            check_with_interference(name, seed);
        }
    }
}

#[test]
fn demo_stays_true_under_interference() {
    check_with_interference("partition-heal", 0);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_all_demos_stay_true_under_interference() {
    for (name, _) in DEMOS {
        for seed in 0..10 {
            check_with_interference(name, seed);
        }
    }
}

#[test]
fn payments_shown_as_waiting_are_in_no_block() {
    let mut presenter = Presenter::of_demo(&demo("fee-market", &[]));
    presenter.go_to("What about alice?");

    // A node that lacks the last block still reports the payments in it as pending.
    let run = presenter.shown();
    let last_block = run.chain.last().unwrap().transfers.clone().unwrap();
    let reported: Vec<_> =
        run.payments.iter().filter(|payment| payment.status.is_waiting()).collect();
    let pending = reported.iter().filter(|payment| !last_block.contains(&payment.transfer)).count();
    assert!(pending < reported.len(), "all nodes have the block already");

    let screen = presenter.screen(PROJECTOR);
    assert!(screen.contains(&format!(" {pending} pending")), "{pending} are pending:\n{screen}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn node_that_has_served_a_download_sees_no_flood() {
    let mut presenter = Presenter::of_demo(&demo("late-joiner", &[]));
    presenter.go_to("has downloaded and validated every block");
    let mut run = presenter.shown().clone();
    // As on a real node, which knows only its own end of each link.
    for peer in run.nodes.iter_mut().flat_map(|node| &mut node.peers) {
        peer.node = None;
    }

    let links = run.nodes.iter().flat_map(|node| node.peers.iter().map(move |peer| (node, peer)));
    let busy: Vec<_> = links
        .filter(|(node, peer)| peer.message_rate >= 200 && peer.height == node.height)
        .collect();
    assert!(
        busy.iter().any(|(node, _)| node.sync.downloaded == 0),
        "no server has seen the end of the download"
    );
    for (node, peer) in busy {
        assert_eq!(run.peer_trouble(node, peer), None, "{} at {}", peer.name, node.name);
    }
}

#[test]
fn newcomer_has_mined_nothing_before_it_starts() {
    let presenter = Presenter::of_demo(&demo("handshake", &[]));
    let miners: BTreeSet<_> = presenter
        .shown()
        .chain
        .iter()
        .filter(|block| block.height > 0)
        .map(|block| &*block.miner)
        .collect();
    assert_eq!(miners, BTreeSet::from(["alice", "carol"]));
}
