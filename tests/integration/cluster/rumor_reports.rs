//! Compares what a report says about a protocol's rumors with what the protocol itself has counted.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, ProtocolFactories};
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::report::{Report, RunReport};
use rumormill_scenario::run::{NodeFactory, RunSettings, SimulationBackend};
use rumormill_scenario::{Preset, Scenario};
use std::sync::{Arc, Mutex};
use std::time::Duration;

const NODES: u64 = 50;
const PRESET: &str = "
title = 'Rumors'
about = 'Fifty nodes.'
engine = 'simulation'
seed = 3
duration = '8s'
nodes = { count = 50 }
topology = { kind = 'random', degree = 6 }
links = { latency = '40ms', jitter = '20ms' }
";

#[derive(Clone, Copy, Default)]
struct Truth {
    link_ends: u64,
    copies: u64,
    informed: u64,
    duplicates: u64,
    hops: u8,
}

/// Passes one rumor on at once, to this many peers other than its sender.
struct Push {
    fan_out: usize,
    reports: bool,
    is_informed: bool,
    truth: Arc<Mutex<Truth>>,
}

impl Push {
    fn learn(&mut self, cx: &mut ProtocolContext<'_>, from: Option<NodeId>, hops: u8) {
        if self.reports {
            assert!(cx.heard("news", from));
        }
        let mut truth = self.truth.lock().unwrap();
        if std::mem::replace(&mut self.is_informed, true) {
            truth.duplicates += 1;
            return;
        }

        truth.informed += 1;
        truth.hops = truth.hops.max(hops);
        for peer in cx.peers().into_iter().filter(|peer| Some(*peer) != from).take(self.fan_out) {
            truth.copies += u64::from(cx.send(peer, "rumor", vec![hops + 1]));
        }
    }
}

impl Protocol for Push {
    fn name(&self) -> &'static str {
        "push"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(Duration::from_secs(3), 0);
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        self.truth.lock().unwrap().link_ends += cx.peers().len() as u64;
        if cx.members().first() == Some(&cx.id()) {
            self.learn(cx, None, 0);
        }
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, _: &str, data: &[u8]) {
        self.learn(cx, Some(from), data[0]);
    }
}

/// Returns the report as data and as text.
fn spread(fan_out: usize, reports: bool) -> (RunReport, String, Truth) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("rumors.toml");
    std::fs::write(&path, PRESET).unwrap();
    let preset = Preset::find_with(path.to_str().unwrap(), &[]).unwrap();
    let plan = Plan::new(&preset);

    let truth = Arc::new(Mutex::new(Truth::default()));
    let shared = Arc::clone(&truth);
    let mut factory = NodeFactory::new(&preset, None);
    factory.protocols = ProtocolFactories::default().with(move || Push {
        fan_out,
        reports,
        is_informed: false,
        truth: Arc::clone(&shared),
    });
    let mut simulation = SimulationBackend::new(&factory);
    let settings =
        RunSettings { duration: Some(plan.default_duration()), ..RunSettings::default() };
    let result = Scenario::new(&mut simulation, &plan).settings(settings).run();

    let report =
        Report { preset: &preset, plan: &plan, outcome: &result.outcome, facts: result.facts() };
    let truth = *truth.lock().unwrap();
    (report.data(), report.text(), truth)
}

/// The messages, duplicates and coverage of a run's protocol.
fn protocol_figures(report: &RunReport) -> (u64, Option<u64>, Option<f64>) {
    (
        report.whole(Figure::ProtocolMessages).unwrap(),
        report.whole(Figure::ProtocolDuplicates),
        report.figure(Figure::ProtocolCoverage),
    )
}

#[test]
fn flood_crosses_each_link_twice_except_those_of_its_tree() {
    let (report, text, truth) = spread(usize::MAX, true);
    let links = truth.link_ends / 2;
    let copies = 2 * links - (NODES - 1);
    let duplicates = copies - (NODES - 1);
    assert!(links > 2 * NODES, "{links}");

    assert_eq!(protocol_figures(&report), (copies, Some(duplicates), Some(1.0)));
    assert_eq!(report.whole(Figure::Duplicates), Some(duplicates));
    assert!(
        report.whole(Figure::Messages) > Some(copies),
        "pings and handshakes aren't the protocol's"
    );

    assert_eq!(report.whole(Figure::PublishedCount), Some(1));
    assert_eq!(report.whole(Figure::PublishedHops), Some(truth.hops.into()));
    assert!(report.whole(Figure::PublishedAll) >= Some(40_000), "{:?}", report.figures);
    let line = format!(
        "\nprotocol: {copies} messages, {} bytes; coverage 100.0%, {duplicates} duplicates\n",
        report.whole(Figure::ProtocolBytes).unwrap()
    );
    assert!(text.contains(&line), "{text}");
}

#[test]
fn coverage_is_the_share_of_the_nodes_that_were_reached() {
    for fan_out in 0..3 {
        let (report, _, truth) = spread(fan_out, true);
        assert!(truth.informed < NODES);
        let coverage = truth.informed as f64 / NODES as f64;
        assert_eq!(
            protocol_figures(&report),
            (truth.copies, Some(truth.duplicates), Some(coverage))
        );
    }
}

#[test]
fn unreported_rumor_has_traffic_but_no_coverage_or_duplicates() {
    let (report, text, truth) = spread(usize::MAX, false);
    assert_eq!(protocol_figures(&report), (truth.copies, None, None));
    assert!(text.contains("coverage and duplicates unknown"), "{text}");
}
