//! Any order of commands, expiries and undos, checked against what a backend would have been told.

use super::*;
use crate::preset::{DoubleSpend, Misconduct};
use crate::state::control::{Answer, HostCommand, NodeRequest, RunRequest, UndoTarget};
use rand::rngs::ChaCha8Rng;
use rand::{RngExt, SeedableRng};
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{ConnectionId, Event, Misbehavior, NodeEvent, ReputationReason, Time};

const RATES: [u64; 4] = [100, 300, 0, 50];

/// Four nodes in a line, of which three mine.
fn line() -> Plan {
    let mut plan = Plan {
        hash_rates: RATES.to_vec(),
        has_proof_of_work: true,
        block_time: S,
        added_links: base(),
        ..plan()
    };
    (plan.links, plan.others.listed) =
        plan.links.into_iter().partition(|((from, to), _)| from.abs_diff(*to) == 1);
    plan
}

/// The nodes as the scheduler's actions have left them.
#[derive(Clone, Debug, Default, PartialEq)]
struct Nodes {
    /// `None` while a node is down.
    rates: [Option<u64>; 4],
    paused: [bool; 4],
    misconduct: [Option<Misconduct>; 4],
}

impl Nodes {
    fn follow(&mut self, scheduler: &mut FaultScheduler) {
        for action in std::mem::take(&mut scheduler.actions) {
            let BackendAction::Control(node, action) = action else { continue };
            let index = node as usize;
            match action {
                NodeAction::Start => self.rates[index] = Some(RATES[index]),
                NodeAction::Kill => {
                    self.rates[index] = None;
                    scheduler.on_node_down(node);
                }
                NodeAction::Misbehave(misconduct) => self.misconduct[index] = misconduct,
                NodeAction::Pause(paused) => self.paused[index] = paused,
                NodeAction::Command(Command::Mine(mining)) if self.rates[index].is_some() => {
                    self.rates[index] = Some(mining.map_or(0, |mining| mining.tries_per_second));
                }
                _ => {}
            }
        }
    }
}

impl FaultScheduler {
    /// Passes a command on as a cluster does.
    fn run(&mut self, at: Duration, command: &HostCommand) -> Answer {
        match *command {
            HostCommand::Fault(ref request) => self.perform(at, request),
            HostCommand::Undo(target) => self.undo_on_request(at, target),
            HostCommand::Node(node, NodeRequest::Mining { is_on }) => {
                self.perform(at, &Fault::Mining { is_on, nodes: node.into() }.into())
            }
            HostCommand::Run(RunRequest::ToggleTraffic) => {
                self.perform(at, &Fault::Traffic(!self.sends_payments()).into())
            }
            _ => panic!("the scheduler has no part in {command:?}"),
        }
    }
}

/// Everything that a command can change.
fn state(scheduler: &FaultScheduler) -> String {
    let FaultScheduler { in_force, applied, links, manual, history, actions, .. } = scheduler;
    let network = (
        in_force.iter(),
        applied,
        scheduler.link_lines(),
        links.linked(),
        scheduler.network(),
        scheduler.next_due(),
    );
    let records = (manual.past().len(), history.len(), actions);
    format!("{network:?} {records:?}")
}

fn attack(attacker: u32, victim: u32, share: Option<u32>) -> HostCommand {
    HostCommand::inject(
        Fault::DoubleSpend { attacker, attempt: DoubleSpend::against(victim), borrow: share },
        None,
    )
}

fn power(node: u32, share: u32) -> HostCommand {
    HostCommand::inject(Fault::HashPower { share, node }, None)
}

/// Returns a random command. It may name n4, which doesn't exist.
fn random_command(rng: &mut ChaCha8Rng, scheduler: &FaultScheduler) -> HostCommand {
    let node = rng.random_range(0..5);
    let other = rng.random_range(0..4);
    let time = rng.random_range(0..200) * S;
    let duration = rng.random_bool(0.5).then_some(time);
    let share = rng.random_range(0..=4) * 250_000;

    match rng.random_range(0..19) {
        0 => HostCommand::inject(Fault::Kill(node.into()), duration),
        1 => HostCommand::inject(Fault::Pause(node.into()), duration),
        2 => HostCommand::inject(Fault::Restart(node.into()), None),
        3 => HostCommand::inject(Fault::separate([node]), duration),
        4 => HostCommand::inject(change(node, other, latency(500)), duration),
        5 => HostCommand::inject(Fault::Connect { from: node, to: other }, duration),
        6 => HostCommand::inject(Fault::Unlink { from: node, to: other }, None),
        7 => power(node, share),
        8 => attack(node, other, Some(share)),
        9 => attack(node, other, None),
        10 => {
            HostCommand::inject(Fault::Misbehave { node, behavior: Misconduct::Spam }, Some(time))
        }
        11 => {
            HostCommand::inject(Fault::Mining { is_on: rng.random(), nodes: Selection::All }, None)
        }
        12 => match duration {
            Some(_) => HostCommand::inject(Fault::HashRate { node, rate: 77 }, None),
            None => HostCommand::Node(node, NodeRequest::Mining { is_on: rng.random() }),
        },
        13 => HostCommand::Run(RunRequest::ToggleTraffic),
        14 => HostCommand::Undo(UndoTarget::Misbehavior(node)),
        15 => HostCommand::Undo(UndoTarget::Fault(Some(
            rng.random_range(0..=scheduler.history.len() as u32),
        ))),
        16 => HostCommand::inject(Fault::HEAL, None),
        // A frozen screen may offer any entry.
        17 => HostCommand::Undo(UndoTarget::Latest(
            scheduler.in_force.iter().nth(other as usize).map(|entry| entry.id),
        )),
        _ => HostCommand::Undo(UndoTarget::Latest(None)),
    }
}

#[test]
fn undoing_everything_restores_the_network_and_a_refusal_changes_nothing() {
    let mut refusals = 0;
    for seed in 0..200 {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut scheduler = FaultScheduler::new(&line());
        let mut nodes = Nodes::default();
        let mut backend = LinkResolver::default();
        scheduler.start();
        follow_links(&mut backend, &scheduler.actions);
        nodes.follow(&mut scheduler);
        let untouched = nodes.clone();
        let links = scheduler.link_lines();

        let mut now = Duration::ZERO;
        for _ in 0..40 {
            let command = random_command(&mut rng, &scheduler);
            let before = state(&scheduler);
            if scheduler.run(now, &command).is_err() {
                assert_eq!(state(&scheduler), before, "seed {seed}: {command:?}");
                refusals += 1;
            }
            follow_links(&mut backend, &scheduler.actions);
            nodes.follow(&mut scheduler);

            now += rng.random_range(0..40) * S;
            scheduler.follow_up(now);
            scheduler.advance(now);
            follow_links(&mut backend, &scheduler.actions);
            nodes.follow(&mut scheduler);
        }

        while let Some(offered) = scheduler.next_undo() {
            let receipt =
                scheduler.run(now, &HostCommand::Undo(UndoTarget::Latest(offered.id))).unwrap();
            assert!(
                receipt.text.contains(&offered.text),
                "seed {seed}: {receipt:?} after {offered:?}"
            );
        }
        follow_links(&mut backend, &scheduler.actions);
        nodes.follow(&mut scheduler);
        assert_eq!(nodes, untouched, "seed {seed}");
        assert_eq!(scheduler.link_lines(), links, "seed {seed}");
        for &(from, to) in line().links.keys() {
            assert_eq!(backend.conditions(from, to), base(), "seed {seed}");
        }
        assert_eq!(scheduler.next_due(), None, "seed {seed}");
    }
    assert!((1_000..7_000).contains(&refusals), "{refusals}");
}

#[test]
fn undo_of_a_fault_that_has_just_expired_leaves_the_one_before() {
    let mut scheduler = started(&line());
    scheduler.inject(S, Fault::Kill(0.into()), None).unwrap();
    scheduler.inject(S, Fault::Kill(1.into()), Some(S)).unwrap();
    let undo = HostCommand::Undo(UndoTarget::Latest(scheduler.next_undo_id()));

    scheduler.advance(2 * S);
    assert_eq!(
        scheduler.run(2 * S, &undo).unwrap_err().to_string(),
        "that has ended already, so nothing was undone"
    );
    assert!(!scheduler.is_running(0));
}

#[test]
fn change_by_the_script_outlasts_the_users_earlier_ones() {
    let rate = entry(5, Fault::HashPower { share: 500_000, node: 0 }, None);
    let link = entry(5, Fault::Connect { from: 2, to: 0 }, None);
    let mut scheduler = started(&Plan { timeline: vec![rate, link], ..line() });
    scheduler.run(S, &power(0, 900_000)).unwrap();
    scheduler.inject(S, Fault::Connect { from: 0, to: 2 }, None).unwrap();
    scheduler.run(S, &attack(0, 1, Some(750_000))).unwrap();

    scheduler.advance(500 * S);
    assert_eq!(scheduler.miners.applied_rate(0), 350);
    assert_eq!(scheduler.next_undo(), None);
}

#[test]
fn later_run_gets_no_borrowed_hash_power() {
    let mut scheduler = started(&line());
    scheduler.run(S, &attack(0, 1, Some(750_000))).unwrap();

    assert_eq!(scheduler.miners.applied_rate(0), 1_050);
    assert_eq!(scheduler.network().nodes[0].hash_rate, None);
}

#[test]
fn history_has_a_double_spend_once() {
    let mut scheduler = started(&line());
    scheduler.run(S, &attack(0, 1, Some(750_000))).unwrap();
    assert_eq!(scheduler.history().len(), 1);
}

#[test]
fn change_beyond_the_last_hundred_stays() {
    let mut scheduler = started(&line());
    scheduler.run(S, &power(0, 500_000)).unwrap();
    for _ in 0..100 {
        scheduler.run(S, &power(0, 900_000)).unwrap();
    }

    while scheduler.run(S, &HostCommand::Undo(UndoTarget::Latest(None))).is_ok() {}
    assert_eq!(scheduler.miners.applied_rate(0), 350);
}

#[test]
fn hash_power_without_other_miners_is_a_share_of_the_planned_one_and_is_saved() {
    let mut scheduler = started(&line());
    scheduler
        .run(S, &HostCommand::inject(Fault::Mining { is_on: false, nodes: Selection::All }, None))
        .unwrap();
    scheduler.run(2 * S, &power(2, 500_000)).unwrap();
    assert_eq!(scheduler.miners.applied_rate(2), 225);

    let mut again = started(&Plan { timeline: scheduler.manual_faults(), ..line() });
    again.advance(2 * S);
    assert_eq!(again.actions, scheduler.actions);
}

#[test]
fn hash_power_starts_a_cluster_that_has_no_miners() {
    let mut scheduler = started(&plan());
    scheduler.run(S, &power(2, 500_000)).unwrap();
    assert!(matches!(
        scheduler.actions[..],
        [BackendAction::Control(2, NodeAction::Command(Command::Mine(Some(_))))]
    ));
}

#[test]
fn stopped_payments_stay_stopped_after_the_grace_period() {
    let traffic = TrafficRate { transactions_per_second: 5.0, ..TrafficRate::default() };
    let mut scheduler = started(&Plan { traffic, ..line() });
    scheduler.run(Duration::ZERO, &HostCommand::Run(RunRequest::ToggleTraffic)).unwrap();
    scheduler.begin_grace_period();
    scheduler.end_grace_period(S);
    scheduler.advance(10 * S);
    assert_eq!(scheduler.actions, []);

    scheduler.run(10 * S, &HostCommand::Run(RunRequest::ToggleTraffic)).unwrap();
    scheduler.advance(20 * S);
    assert!((30..70).contains(&scheduler.actions.len()), "{}", scheduler.actions.len());
}

#[test]
fn pardon_is_repeated_for_a_peer_that_dies_before_granting_it() {
    let mut scheduler = started(&line());
    scheduler
        .run(
            S,
            &HostCommand::inject(Fault::Misbehave { node: 0, behavior: Misconduct::Spam }, Some(S)),
        )
        .unwrap();
    let peer = NodeId([7; 32]);
    let reason = ReputationReason::Misbehavior(Misbehavior::Spam);
    let event =
        Event::Reputation { connection: ConnectionId(1), peer, delta: -500, value: -500, reason };
    scheduler.observe(S, &NodeEvent { at: Time::default(), node: 1, event }, &|_| Some(0));

    scheduler.advance(2 * S);
    scheduler.follow_up(2 * S);
    let pardon = BackendAction::Control(1, NodeAction::Command(Command::Pardon(peer)));
    assert_eq!(scheduler.actions.last(), Some(&pardon));

    scheduler.inject(2 * S, Fault::Restart(1.into()), None).unwrap();
    Nodes::default().follow(&mut scheduler);
    scheduler.follow_up(3 * S);
    assert_eq!(scheduler.actions, [pardon]);
}
