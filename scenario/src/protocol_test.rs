//! Tests a protocol in Rust under faults, from an ordinary `#[test]`.

use crate::preset::{EngineKind, Plan, Preset, preset_change};
use crate::report::{NOTHING_CHECKED, Report};
use crate::run::{NodeFactory, RunSettings, Scenario, SimulationBackend};
use rumormill_node::proto::{Protocol, ProtocolFactories};
use std::panic::{AssertUnwindSafe, catch_unwind};

/// Simulates a protocol with many seeds of a preset, and panics at the first one that fails.
///
/// A run fails if the protocol violates an [`agree`](rumormill_node::ProtocolContext::agree), calls
/// [`fail`](rumormill_node::ProtocolContext::fail) or panics, or if it misses an expectation of the
/// preset. The runs are those of `rumormill cluster --seed`, so a failure can be watched and shrunk
/// there.
///
/// # Example
///
/// Every node must decide on the same leader, whatever faults it suffers:
///
/// ```
/// use rumormill_node::{Protocol, ProtocolContext};
/// use rumormill_scenario::ProtocolTest;
///
/// struct LowestIdLeads;
///
/// impl Protocol for LowestIdLeads {
///     fn name(&self) -> &'static str {
///         "lowest-id-leads"
///     }
///
///     fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
///         let leader = cx.members().iter().min().unwrap().to_string();
///         cx.agree("the leader", &leader);
///     }
/// }
///
/// // Panics if two nodes name different leaders with either seed.
/// ProtocolTest::new(|| LowestIdLeads).set("nodes.count=3").run(1..=2);
/// ```
///
/// The [crate's front page](crate#test-a-protocol) shows a protocol that sends messages, and what
/// a failure looks like.
#[derive(Clone)]
#[must_use = "nothing is tested before `run` is called"]
pub struct ProtocolTest {
    protocols: ProtocolFactories,
    preset: String,
    changes: Vec<String>,
}

impl ProtocolTest {
    /// Creates a test with the preset `chaos`, which picks the nodes, the link conditions and the
    /// faults at random. `create` is called whenever a node starts or restarts.
    pub fn new<P: Protocol + 'static>(create: impl Fn() -> P + Send + Sync + 'static) -> Self {
        Self {
            protocols: ProtocolFactories::default().with(create),
            preset: "chaos".to_owned(),
            changes: Vec::new(),
        }
    }

    /// Uses another built-in preset, or the path of a preset file. It is simulated, whatever its
    /// engine.
    pub fn preset(self, name: &str) -> Self {
        Self { preset: name.to_owned(), ..self }
    }

    /// Changes a value of the preset, as `--set` does: `"nodes.count=4"`.
    pub fn set(mut self, change: &str) -> Self {
        self.changes.push(change.to_owned());
        self
    }

    /// Simulates the preset once for each of these seeds, in order.
    ///
    /// # Panics
    /// Panics if a run fails, naming its seed, the reason and the values that the seed drew. Also
    /// panics if the preset is invalid, or if there is no seed.
    #[track_caller]
    pub fn run(&self, seeds: impl IntoIterator<Item = u64>) {
        if let Err(failure) = self.first_failure(&mut seeds.into_iter()) {
            panic!("{failure}");
        }
    }

    fn first_failure(&self, seeds: &mut dyn Iterator<Item = u64>) -> Result<(), String> {
        let changes = self
            .changes
            .iter()
            .map(|change| preset_change(change))
            .collect::<Result<Vec<_>, _>>()?;
        let preset =
            Preset::find_with(&self.preset, &changes).map_err(|error| error.to_string())?;
        if let Some(error) = preset.rejected_by(EngineKind::Simulation) {
            return Err(error.to_string());
        }

        let mut seeds = seeds.peekable();
        seeds.peek().ok_or("there is no seed to test")?;
        for seed in seeds {
            let preset = preset.with_seed(seed).map_err(|error| format!("seed {seed}: {error}"))?;
            // A panic is caught and reported again, because its own message doesn't name the seed.
            let result = catch_unwind(AssertUnwindSafe(|| self.simulate(&preset)));
            let result = result.unwrap_or_else(|_| Err("the protocol panicked".to_owned()));
            result.map_err(|reason| self.describe_failure(&preset, &reason))?;
        }
        Ok(())
    }

    /// Simulates one run of the preset. If the run fails, returns the reason.
    fn simulate(&self, preset: &Preset) -> Result<(), String> {
        let plan = Plan::new(preset);
        let mut factory = NodeFactory::new(preset, None);
        factory.protocols = self.protocols.clone();
        let mut simulation = SimulationBackend::new(&factory);
        // One thread is enough, because tests run in parallel already. The test harness also
        // captures only the output of a test's own thread.
        simulation.set_threads(1);

        let settings = RunSettings {
            duration: Some(plan.default_duration()),
            reports_memory: false,
            ..RunSettings::default()
        };
        let result = Scenario::new(&mut simulation, &plan).settings(settings).run();
        let outcome = &result.outcome;

        let report = Report { preset, plan: &plan, outcome, facts: result.facts() };
        if report.has_checked_nothing() {
            eprintln!("warning: with seed {}, {NOTHING_CHECKED}", preset.seed);
        }
        if !outcome.has_failed() {
            return Ok(());
        }
        let data = report.data();
        let reason = data.failure.unwrap_or_else(|| report.line());
        Err([vec![reason], data.failure_details].concat().join("\n"))
    }

    fn describe_failure(&self, preset: &Preset, reason: &str) -> String {
        let seed = preset.seed;
        let mut text = format!("seed {seed} of {} fails: {reason}", self.preset);
        if let drawn @ [_, ..] = preset.draws.drawn() {
            text += &format!("\ndrawn: {}", drawn.join(", "));
        }
        text + &format!("\nTo repeat only this run, call `.run([{seed}])`")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::ProtocolContext;

    /// Calls a function whenever its node starts.
    struct OnStart(fn(&mut ProtocolContext<'_>));

    impl Protocol for OnStart {
        fn name(&self) -> &'static str {
            "test"
        }

        fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
            self.0(cx);
        }
    }

    fn test(on_start: fn(&mut ProtocolContext<'_>)) -> ProtocolTest {
        ProtocolTest::new(move || OnStart(on_start))
    }

    fn failure(test: &ProtocolTest, seeds: impl IntoIterator<Item = u64>) -> String {
        *catch_unwind(AssertUnwindSafe(|| test.run(seeds))).unwrap_err().downcast().unwrap()
    }

    /// Only a restart refutes it.
    fn claims_its_start(cx: &mut ProtocolContext<'_>) {
        let key = format!("the start of {}", cx.name());
        cx.agree(&key, &cx.now().0.to_string());
    }

    #[test]
    fn violation_fails_the_test_with_a_seed_that_repeats_it() {
        let text = failure(&test(claims_its_start), 1..=20);
        assert!(
            text.contains("of chaos fails: the start of n") && text.contains("drawn: nodes.count"),
            "{text}"
        );

        let seed = text.split(' ').nth(1).unwrap().parse().unwrap();
        assert_eq!(failure(&test(claims_its_start), [seed]), text);
        test(claims_its_start).set("timeline.1.enabled=false").run([seed]);
    }

    #[test]
    fn fail_a_panic_and_a_missed_expectation_fail_the_test() {
        let text = failure(&test(|cx| cx.fail("no quorum", "two votes")), [7]);
        assert!(
            text.starts_with("seed 7 of chaos fails: n0 at 0s: no quorum\ntwo votes"),
            "{text}"
        );

        let text = failure(&test(|_| panic!("a bug")), [8]);
        assert!(text.starts_with("seed 8 of chaos fails: the protocol panicked"), "{text}");

        let text = failure(
            &test(|_| {}).preset("hello").set("expect=[{what='same-value',name='term'}]"),
            [9],
        );
        assert!(text.starts_with("seed 9 of hello fails") && text.contains("term"), "{text}");
    }

    #[test]
    fn test_that_cannot_run_does_not_pass() {
        assert_eq!(failure(&test(|_| {}), []), "there is no seed to test");
        assert!(failure(&test(|_| {}).set("node.count=4"), [1]).contains("nodes.count"));
    }
}
