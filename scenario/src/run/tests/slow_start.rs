//! Runs on a machine so busy that starting a node blocks them for a long time.

use super::*;
use crate::limits::AGREEMENT_GRACE;
use crate::run::LinkUpdate;
use crate::run::backend::NodeAction;
use rumormill_node::chain::NodeId;
use std::net::SocketAddr;

const DURATION: Duration = Duration::from_secs(10);
const START_TIME: Duration = Duration::from_secs(15);
const NODES: u32 = 4;

/// A simulation in which [`START_TIME`] passes before each node starts.
struct SlowStarts(SimulationBackend);

impl Backend for SlowStarts {
    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String> {
        if control == NodeAction::Start {
            self.0.run_until(self.0.elapsed() + START_TIME, &mut || true);
        }
        self.0.control(node, control)
    }

    fn update_links(&mut self, updates: &[LinkUpdate]) {
        self.0.update_links(updates);
    }

    fn kind(&self) -> EngineKind {
        self.0.kind()
    }

    fn set_events(&mut self, events: EventSink) {
        self.0.set_events(events);
    }

    fn start_time(&self) -> Time {
        self.0.start_time()
    }

    fn elapsed(&self) -> Duration {
        self.0.elapsed()
    }

    fn run_until(&mut self, until: Duration, proceed: &mut dyn FnMut() -> bool) -> bool {
        self.0.run_until(until, proceed)
    }

    fn next(&self) -> Option<Duration> {
        self.0.next()
    }

    fn id(&self, node: u32) -> Option<NodeId> {
        self.0.id(node)
    }

    fn address(&self, node: u32) -> Option<SocketAddr> {
        self.0.address(node)
    }

    fn stop(&mut self) {
        self.0.stop();
    }
}

fn run_slowly(timeline: &str) -> Outcome {
    let mut preset = Preset::parse("small", &(quiet() + timeline)).unwrap();
    preset.duration = Some(DURATION);

    let mut backend = SlowStarts(SimulationBackend::new(&NodeFactory::new(&preset, None)));
    run(&mut backend, &Plan::new(&preset), Speed::FULL, Vec::new()).outcome
}

#[test]
fn nodes_that_start_late_still_get_time_to_agree() {
    let outcome = run_slowly("");

    assert!(
        outcome.elapsed > DURATION + AGREEMENT_GRACE,
        "the starts must outlast the run: {:?}",
        outcome.elapsed
    );
    assert!(outcome.nodes_agree() && !outcome.has_failed(), "{}", outcome.tips);
}

#[test]
fn nodes_that_start_late_get_no_more_than_the_grace_period() {
    let outcome =
        run_slowly("[[timeline]]\nat = \"0s\"\nfault = { partition = [[\"n0..n2\"], [\"n3\"]] }\n");

    assert!(outcome.has_failed(), "{}", outcome.tips);
    assert_eq!(outcome.elapsed, NODES * START_TIME + AGREEMENT_GRACE);
}
