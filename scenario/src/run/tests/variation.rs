//! What presets vary, and from when on they measure.

use super::*;
use rumormill_node::proto::Event::{BlockMined, BlockReceived};
use std::collections::BTreeSet;

const S: Duration = Duration::from_secs(1);

fn with(top: &str, more: &str) -> String {
    SMALL.replace("seed = 7\n", &format!("seed = 7\n{top}\n")) + more
}

fn report(text: &str, run: &Run, change: impl Fn(&mut Plan)) -> serde_json::Value {
    let preset = Preset::parse("small", text).unwrap();
    let mut plan = Plan::new(&preset);
    change(&mut plan);
    serde_json::json!(
        Report { preset: &preset, plan: &plan, outcome: &run.outcome, facts: run.checker.facts() }
            .data()
    )
}

#[test]
fn random_faults_repeat_and_are_part_of_the_report() {
    let text = with(
        "",
        "[[timeline]]\nevery = \"4s\"\nuntil = \"25s\"\nfault = { kill = \"all\", for = \"2s\" }\n",
    );
    let [first, second] = [Speed::FULL; 2].map(|speed| simulate(&text, 7, speed, Vec::new()));
    assert_eq!(first.outcome.trace_hash, second.outcome.trace_hash);
    assert_eq!(first.faults.history(), second.faults.history());
    let random = first.faults.history().len() - 2;
    assert!((3..12).contains(&random), "{:?}", first.faults.history());
    assert_eq!(report(&text, &first, |_| {})["faults"].as_array().unwrap().len(), random + 2);
    let logged = |control: &&RunEvent| match control {
        RunEvent::Log { text, .. } => text.contains(": kill n"),
        _ => false,
    };
    assert!(first.observer.controls.lock().unwrap().iter().filter(logged).count() > random);
    assert_ne!(
        first.faults.history(),
        simulate(&text, 8, Speed::FULL, Vec::new()).faults.history()
    );
}

#[test]
fn measures_leave_out_the_start() {
    let text = with("measure_from = \"20s\"", "");
    let (all, measured) =
        (simulate(SMALL, 9, Speed::FULL, Vec::new()), simulate(&text, 9, Speed::FULL, Vec::new()));
    assert_eq!(all.outcome.trace_hash, measured.outcome.trace_hash, "measuring changes nothing");
    assert_eq!(counts(&all.outcome), counts(&measured.outcome));
    let (all, figures) = (report(SMALL, &all, |_| {}), report(&text, &measured, |_| {}));
    assert_eq!(
        (&all["measure_from_us"], &figures["measure_from_us"]),
        (&0.into(), &20_000_000.into())
    );
    let (all, figures) = (&all["figures"], &figures["figures"]);
    let late = |event: &&NodeEvent| {
        event.at.since(Time(0)) > Duration::ZERO && matches!(event.event, BlockMined { .. })
    };
    let start = measured.events[0].at;
    let mined =
        measured.events.iter().filter(late).filter(|event| event.at.since(start) > 20 * S).count();
    assert_eq!(figures["blocks"]["count"], mined);
    assert_eq!(figures["events"]["block-mined"], mined);
    // Both halves mined while they were separated, from 5 s to 10 s.
    assert!(
        all["stale_rate"].as_f64().unwrap() > figures["stale_rate"].as_f64().unwrap() + 0.02,
        "{all} {figures}"
    );
    assert!(all["reorg_depth"].as_u64() > figures["reorg_depth"].as_u64(), "{all} {figures}");
    for name in [
        "chain_growth",
        "messages_sent",
        "bytes_sent",
        "deliveries",
        "transfers_planned",
        "transfers_submitted",
    ] {
        let share = figures[name].as_f64().unwrap() / all[name].as_f64().unwrap();
        assert!((0.3..0.75).contains(&share), "{name}: {share} in half of the time");
    }
}

#[test]
fn run_that_ends_before_its_measures_begin_measured_nothing() {
    let text = with("measure_from = \"39s\"", "");
    let preset = Preset::parse("small", &text).unwrap();
    let plan = Plan { duration: Some(10 * S), ..Plan::new(&preset) };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let run = run(&mut backend, &plan, Speed::FULL, Vec::new());
    let report =
        Report { preset: &preset, plan: &plan, outcome: &run.outcome, facts: run.checker.facts() };
    assert_eq!(report.data().whole(crate::catalogue::Figure::Mined), Some(0));
    assert!(
        report.text().contains("measured from 39s on, which this run did not reach"),
        "{}",
        report.text()
    );
}

#[test]
fn published_messages_reach_all_nodes() {
    let text =
        SMALL.replace("transactions_per_second = 5", "messages_per_second = 4\nnodes = \"n1\"");
    let text = text.replace(
        "fault = { partition = [[\"n0..n1\"], [\"n2..n3\"]], for = \"5s\" }",
        "note = \"\"",
    );
    let run = simulate(&text, 7, Speed::FULL, Vec::new());
    let figures = &report(&text, &run, |_| {})["figures"];
    let published = &figures["published"];
    let count = published["count"].as_u64().unwrap();
    assert!(
        (110..210).contains(&count) && published["arrived"].as_u64().unwrap() + 3 > count,
        "{published}"
    );
    assert!(published["p95_us"].as_u64().unwrap() >= 20_000, "{published}");
    assert_eq!(figures["transfers_planned"], 0);
    let origins = run
        .events
        .iter()
        .filter(|event| matches!(event.event, Event::Published { from: None, .. }));
    assert!(
        origins.clone().count() as u64 == count && origins.clone().all(|event| event.node == 1)
    );
}

#[test]
fn all_blocks_are_listed_with_their_arrivals() {
    for (from, text) in
        [(Duration::ZERO, SMALL.to_owned()), (20 * S, with("measure_from = \"20s\"", ""))]
    {
        let preset = Preset {
            engine: EngineKind::Simulation,
            seed: 9,
            ..Preset::parse("small", &text).unwrap()
        };
        let plan = Plan { keeps_arrivals: true, keeps_tree: true, ..Plan::new(&preset) };
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
        let run = run(&mut backend, &plan, Speed::FULL, Vec::new());
        let report = Report {
            preset: &preset,
            plan: &plan,
            outcome: &run.outcome,
            facts: run.checker.facts(),
        };
        let mut csv = Vec::new();
        report.write_arrivals(&mut csv).unwrap();
        let csv = String::from_utf8(csv).unwrap();
        let start = run.events[0].at;
        let mined: Vec<_> = run
            .events
            .iter()
            .filter_map(|event| {
                if let BlockMined { id, .. } = event.event { Some((id, event.at)) } else { None }
            })
            .filter(|(_, at)| at.since(start) > from)
            .map(|(id, _)| id)
            .collect();
        let received = run
            .events
            .iter()
            .filter(|event| matches!(&event.event, BlockReceived { id, .. } if mined.contains(id)))
            .count();
        assert_eq!(csv.lines().count(), mined.len() + received);
        let columns = crate::report::ARRIVAL_COLUMNS.split(',').count();
        assert!(
            csv.lines().all(|line| line.split(',').count() == columns && line.starts_with("9,")),
            "{csv}"
        );
        assert!(csv.lines().filter(|line| line.contains(",,0,")).count() == mined.len(), "{csv}");
        let ids: BTreeSet<_> = csv.lines().filter_map(|line| line.split(',').nth(2)).collect();
        let parents: BTreeSet<_> =
            csv.lines().filter_map(|line| line.split(',').next_back()).collect();
        // The first blocks follow one from before.
        assert!(
            parents.difference(&ids).count() <= 2 && parents.intersection(&ids).count() > 2,
            "{csv}"
        );

        let data = report.data();
        let all =
            run.events.iter().filter(|event| matches!(event.event, BlockMined { .. })).count();
        assert_eq!(data.tree.as_ref().unwrap().len(), all, "the whole tree");
        let dot = crate::report::to_dot(&[data]);
        assert!(dot.starts_with("digraph \"Small, seed 9\" {\n") && dot.ends_with("}\n"), "{dot}");
        assert_eq!((dot.matches(" -> ").count(), dot.matches("[label=").count()), (all, all));
        assert!(dot.contains("style=dashed"), "the partition left a branch: {dot}");
    }
}
