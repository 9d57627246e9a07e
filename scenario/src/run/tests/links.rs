//! The conditions of links in whole runs, and what is published about them.

use super::*;
use crate::state::{CurrentEvents, Record, RunInfo, RunState};

/// Three regions of nodes that look for peers. `rest` follows the topology.
fn continents(count: u32, rest: &str) -> Preset {
    let last = count - 1;
    let text = format!(
        "seed = 1\nengine = 'simulation'\nnodes = {{ count = {count}, kademlia = true }}\n\
         topology = {{ kind = 'regions', degree = 2, region = [\
         {{ name = 'europe', nodes = 'n0..n3' }}, {{ name = 'australia', nodes = 'n4..n7' }}, \
         {{ name = 'south-america', nodes = 'n8..n{last}' }}] }}\n{rest}"
    );
    Preset::parse("continents", &text).unwrap()
}

#[test]
fn size_of_a_network_does_not_change_the_links_that_nodes_discover() {
    let rest = "links = { spread = '2ms', between = [{ from = 'n1', to = 'n9', loss = '5%' }] }\n\
                timeline = [{ at = '0s', fault = { partition = ['n2'] } }]";
    let links_of = |count| {
        let preset = continents(count, rest);
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
        let mut scheduler = FaultScheduler::new(&Plan::new(&preset));
        scheduler.start();
        for action in &scheduler.actions {
            if matches!(action, crate::run::BackendAction::UpdateLinks(_)) {
                backend.apply(action).unwrap();
            }
        }

        let pairs = crate::topology::full(12).into_iter();
        pairs.map(|(a, b)| backend.simulation().link(a as usize, b as usize)).collect::<Vec<_>>()
    };

    let small = links_of(12);
    assert!(small.iter().any(|link| link.cut));
    assert!(small.iter().any(|link| link.latency > Duration::from_millis(100)));
    assert_eq!(links_of(301), small);
}

#[test]
fn no_pair_is_faster_than_the_bound_that_the_simulation_relies_on() {
    for links in [
        "",
        "spread = '3ms'",
        "spread = '3ms', distribution = 'uniform'",
        "spread = '3ms', distribution = 'exponential'",
        "between = [{ from = 'n0', to = 'n20', latency = '1ms' }]",
        "between = [{ from = 'all', to = 'all', latency = '1s' }, { from = 'n0', to = 'all', \
         profile = 'lab' }]",
    ] {
        let preset = continents(40, &format!("links = {{ {links} }}"));
        let plan = Plan::new(&preset);
        let bound = plan.others.lowest_latency();

        for (from, to) in crate::topology::full(40) {
            assert_eq!(plan.link(from, to), preset.link(from, to), "{links}");
            let is_other = !plan.links.contains_key(&(from, to));
            assert!(!is_other || plan.link(from, to).latency >= bound, "{links}: {from} {to}");
        }
    }
}

/// Plays lasting changes of different links, which partly end again, in a mesh of 12 nodes. Returns
/// the run's result and what it has published.
fn play_changes(entries: u32) -> (RunResult, Vec<RunEvent>) {
    let mut text = "seed = 1\nengine = 'simulation'\nduration = '2s'\nnodes.count = 12\n\
                    topology.kind = 'mesh'\n"
        .to_owned();
    let changes = ["latency = '9ms'", "loss = '1%', for = '30ms'", "cut = true", "jitter = '1ms'"];
    let pairs = crate::topology::full(12);
    for number in 0..entries as usize {
        let (from, to) = pairs[number % pairs.len()];
        let change = changes[number / pairs.len()];
        text.push_str(&format!(
            "[[timeline]]\nat = '{number}ms'\n\
             fault = {{ {change}, from = 'n{from}', to = 'n{to}' }}\n"
        ));
    }

    let listener = Arc::new(RecordingListener::default());
    let mut runner = Scenario::simulated(&Preset::parse("changes", &text).unwrap())
        .listener(listener.clone())
        .into_runner();
    runner.start();
    while runner.cluster.elapsed() < Duration::from_secs(1) {
        runner.turn();
    }

    // Only what precedes the end counts, because a verdict may repeat the whole lists.
    let published = listener.controls.lock().unwrap().clone();
    (runner.into_result(), published)
}

#[test]
fn what_is_published_of_faults_and_links_grows_like_the_timeline() {
    const ENTRIES: u32 = 125;
    let items = |control: &RunEvent| match control {
        RunEvent::Faults { faults } | RunEvent::FaultChanges { faults, .. } => faults.len(),
        RunEvent::Links { links } | RunEvent::LinkChanges { links } => links.len(),
        _ => 0,
    };
    let total = |entries| play_changes(entries).1.iter().map(items).sum::<usize>();

    // The first changes are published as whole lists.
    let added = total(2 * ENTRIES) - total(ENTRIES);
    assert!(added < 10 * ENTRIES as usize, "{added}");
}

#[test]
fn published_changes_add_up_to_the_whole_lists_for_early_and_late_subscribers() {
    let (result, published) = play_changes(170);
    assert!(published.iter().any(|control| matches!(control, RunEvent::LinkChanges { .. })));

    let mut current = CurrentEvents::default();
    for control in &published {
        current.add(&Record::Control { at: Time(0), control: control.clone() });
    }
    let kept = current.lines().into_iter().filter_map(|line| match line {
        Record::Control { control, .. } => Some(control.clone()),
        Record::Event(_) => None,
    });

    let whole = vec![
        RunEvent::Faults { faults: result.faults.faults() },
        RunEvent::Cuts { pairs: result.faults.cut_links().iter().copied().collect() },
        RunEvent::Links { links: result.faults.link_lines() },
    ];
    let shown = |controls: &[RunEvent]| {
        let mut state = RunState::new(&RunInfo::default());
        for control in controls {
            state.apply(Time(0), control);
        }
        let snapshot = state.snapshot(Time(0));
        (snapshot.faults.clone(), snapshot.links.clone())
    };
    assert_eq!(shown(&published), shown(&whole));
    assert_eq!(shown(&kept.collect::<Vec<_>>()), shown(&whole));
}
