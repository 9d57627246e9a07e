//! Sabotages presets that pass, and demands that the verdict or a figure shows it.

use super::*;
use crate::catalogue::Figure;
use crate::preset::{TimedFault, TimelineEntry, Trigger, When};
use crate::run::LinkUpdate;
use crate::state::model::FailureKind;
use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::proto::{Command, Counters};
use std::net::SocketAddr;

/// Expectations that a healthy network meets, none of which is about the sabotage.
const EXPECTATIONS: [&str; 5] = [
    "what = \"same-tip\"",
    "what = \"synced\"",
    "what = \"height\"\nat_least = 1",
    "what = \"bans\"\nat_most = 0",
    "what = \"connected\"\nat_least = 0\nfrom = \"5s\"",
];

#[derive(Clone, Copy, Debug)]
enum Sabotage {
    /// A node is killed behind the runner's back.
    Kill,
    /// A fault waits for this event, which doesn't come.
    WithholdEvent(When),
    /// A node is told to pay more than it has.
    RefusePayment,
    /// A node is told to pay while it's down.
    StopPayer,
    /// Half of the nodes are cut off for good.
    CutOffHalf,
}

/// A simulation in which one node dies, as a process does that somebody kills.
struct Mortal {
    simulation: SimulationBackend,
    /// The node that is still to die, and when.
    death: Option<(u32, Duration)>,
}

impl Backend for Mortal {
    fn take_failed(&mut self) -> Vec<(u32, String)> {
        let elapsed = self.elapsed();
        let Some((node, _)) = self.death.take_if(|(_, at)| *at <= elapsed) else {
            return Vec::new();
        };
        self.simulation.control(node, NodeAction::Kill).unwrap();
        vec![(node, "killed from outside".to_owned())]
    }

    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        self.simulation.control(node, control)
    }

    fn update_links(&mut self, updates: &[LinkUpdate]) {
        self.simulation.update_links(updates);
    }

    fn originate(&mut self, node: u32, command: Command) -> Result<Option<Hash256>, String> {
        self.simulation.originate(node, command)
    }

    fn read(&mut self, node: u32, counters: Counters) {
        self.simulation.read(node, counters);
    }

    fn kind(&self) -> EngineKind {
        self.simulation.kind()
    }

    fn set_events(&mut self, events: EventSink) {
        self.simulation.set_events(events);
    }

    fn start_time(&self) -> Time {
        self.simulation.start_time()
    }

    fn elapsed(&self) -> Duration {
        self.simulation.elapsed()
    }

    fn run_until(&mut self, until: Duration, proceed: &mut dyn FnMut() -> bool) -> bool {
        self.simulation.run_until(until, proceed)
    }

    fn next(&self) -> Option<Duration> {
        self.simulation.next()
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        self.simulation.id(node)
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.simulation.address(node)
    }

    fn stop(&mut self) {
        self.simulation.stop();
    }
}

fn play(preset: &Preset, death: Option<(u32, Duration)>) -> RunResult {
    let simulation = SimulationBackend::new(&NodeFactory::new(preset, None));
    Scenario::new(&mut Mortal { simulation, death }, &Plan::new(preset)).run()
}

fn add_fault(preset: &mut Preset, at: Duration, kind: Fault) {
    preset.timeline.push(TimelineEntry { at, fault: TimedFault { kind, duration: None } });
}

/// Checks that a preset passes, and that it doesn't once `victim` is sabotaged early in the run.
fn check(preset: &Preset, sabotage: Sabotage, victim: u32) {
    let healthy = play(preset, None);
    assert_eq!(healthy.outcome.verdict(), Verdict::Met, "{:?}", healthy.outcome);

    let at = Plan::new(preset).default_duration() / 10;
    let count = preset.nodes.count;
    let payment = |amount| Fault::Pay { amount, from: victim, to: (victim + 1) % count, fee: 1 };

    let mut preset = preset.clone();
    let mut death = None;
    match sabotage {
        Sabotage::Kill => death = Some((victim, at)),
        Sabotage::WithholdEvent(when) => {
            let fault = Some(TimedFault { kind: Fault::Restart(victim.into()), duration: None });
            preset.triggers.push(Trigger { when, at_least: 100_000, fault, ..Trigger::default() });
        }
        Sabotage::RefusePayment => add_fault(&mut preset, at, payment(u64::MAX / 4)),
        Sabotage::StopPayer => {
            add_fault(&mut preset, at, Fault::Kill(victim.into()));
            add_fault(&mut preset, at, payment(1));
        }
        Sabotage::CutOffHalf => add_fault(&mut preset, at, Fault::separate(0..count / 2)),
    }

    let sabotaged = play(&preset, death);
    let expected = match sabotage {
        Sabotage::Kill => FailureKind::Death,
        Sabotage::CutOffHalf => return check_figures(&preset, &healthy, &sabotaged),
        _ => FailureKind::SkippedFault,
    };
    let failures = &sabotaged.facts().failures;
    assert_eq!(sabotaged.outcome.verdict(), Verdict::Missed, "{:?}", sabotaged.outcome);
    assert!(failures.iter().any(|failure| failure.kind == expected), "{failures:?}");
}

/// Checks that the figures of a run that was split early tell it from a healthy one.
fn check_figures(preset: &Preset, healthy: &RunResult, split: &RunResult) {
    let plan = Plan::new(preset);
    let figures = |run: &RunResult| {
        Report { preset, plan: &plan, outcome: &run.outcome, facts: run.facts() }.data()
    };
    let healthy = figures(healthy);
    let split = figures(split);

    for figure in [Figure::BlockP95, Figure::PaymentP95] {
        let Some(usual) = healthy.whole(figure) else { continue };
        let time = split.whole(figure);
        // No time at all is honest too.
        assert!(time.is_none_or(|time| time > 3 * usual), "{figure:?}: {usual} and {time:?}");
    }
}

#[test]
fn death_fails_a_run_that_is_not_judged() {
    let preset = Preset::parse("small", &format!("judged = false\n{}", quiet())).unwrap();
    let RunResult { outcome, checker, .. } = play(&preset, Some((1, Duration::from_secs(5))));
    assert_eq!(outcome.verdict(), Verdict::Missed);
    assert_eq!(checker.facts().failures[0].kind, FailureKind::Death);
}

#[test]
fn node_that_has_died_is_not_said_to_pay() {
    let mut preset = Preset::parse("small", &quiet()).unwrap();
    let payment = Fault::Pay { amount: 1, from: 1, to: 0, fee: 1 };
    add_fault(&mut preset, Duration::from_secs(9), payment);

    let result = play(&preset, Some((1, Duration::from_secs(5))));
    assert_eq!(result.faults.history(), []);
    let kinds: Vec<_> = result.facts().failures.iter().map(|failure| &failure.kind).collect();
    assert_eq!(kinds, [&FailureKind::Death, &FailureKind::SkippedFault]);
}

fn sabotage() -> impl Strategy<Value = Sabotage> {
    let events = vec![When::Height, When::Reorg, When::Fork, When::Confirmed, When::Waiting];
    prop_oneof![
        Just(Sabotage::Kill),
        select(events).prop_map(Sabotage::WithholdEvent),
        Just(Sabotage::RefusePayment),
        Just(Sabotage::StopPayer),
        Just(Sabotage::CutOffHalf),
    ]
}

prop_compose! {
    fn passing_preset()(
        seed in 0..1_000_u64,
        count in 4..8_u32,
        topology in select(vec!["line", "ring", "star", "mesh"]),
        miners in select(vec!["n0", "all"]),
        payments in 0..3_u32,
        expectations in subsequence(EXPECTATIONS.to_vec(), 0..=EXPECTATIONS.len()),
    ) -> Preset {
        let mut text = format!(
            "seed = {seed}\nduration = \"40s\"\n\
             [nodes]\ncount = {count}\n\
             mining = {{ nodes = \"{miners}\", block_time = \"2s\", seal = \"clock\" }}\n\
             [topology]\nkind = \"{topology}\"\n\
             [links]\nlatency = \"20ms\"\n\
             [traffic]\ntransactions_per_second = {payments}\n"
        );
        for expectation in expectations {
            text = format!("{text}[[expect]]\n{expectation}\n");
        }
        Preset::parse("passing", &text).unwrap()
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(24))]

    #[test]
    fn sabotage_shows_in_the_verdict_or_the_figures(
        preset in passing_preset(),
        sabotage in sabotage(),
        victim: Index,
    ) {
        check(&preset, sabotage, victim.index(preset.nodes.count as usize) as u32);
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(12))]

    #[test]
    #[ignore = "slow: .ci/run runs it"]
    fn sabotage_shows_in_built_in_presets(
        name in select(vec!["ring-8", "partition-heal", "late-joiner", "broadcast-25-tree"]),
        sabotage in sabotage(),
        victim in 0..4_u32,
    ) {
        check(&Preset::find_with(name, &[]).unwrap(), sabotage, victim);
    }
}
