use super::*;
use crate::run::Readers;
use crate::topology::formats::Network;
use std::collections::BTreeMap;

const NODES: u32 = 20;

/// A ring with long links across, on which many detours are faster. Each direction has its own
/// latency, and only one node mines.
fn table() -> String {
    let mut text = "name,hash_power,region\n".to_owned();
    (0..NODES).for_each(|node| {
        text += &format!(
            "city-{node},{},{}\n",
            u32::from(node == 4),
            if node < 9 { "west" } else { "east" }
        )
    });
    text += "source,target,latency_ms\n";
    for node in 0..NODES {
        for (other, latency) in
            [((node + 1) % NODES, 7 + node % 5), ((node + 7) % NODES, 31 + 3 * (node % 4))]
        {
            text += &format!(
                "city-{node},city-{other},{latency}\ncity-{other},city-{node},{}\n",
                latency + 6
            );
        }
    }
    text
}

/// The time that the fastest path from one node to each other takes.
fn shortest_times(network: &Network, from: u32) -> Vec<Duration> {
    let mut times = vec![Duration::MAX; NODES as usize];
    times[from as usize] = Duration::ZERO;
    // No path has more links than there are nodes.
    for _ in 0..NODES {
        for link in &network.links {
            for ((a, b), conditions) in
                [(link.ends, link.there), ((link.ends.1, link.ends.0), link.back)]
            {
                let time = times[a as usize].saturating_add(conditions.latency.unwrap());
                times[b as usize] = times[b as usize].min(time);
            }
        }
    }
    times
}

#[test]
fn blocks_arrive_along_the_shortest_paths_of_a_file() {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("network.csv"), table()).unwrap();
    let path = directory.path().join("preset.toml");
    let text = r#"
title = "File"
about = "For tests."
seed = 3
engine = "simulation"
duration = "30s"
topology = { file = "network.csv" }
relay = { fan_out = 100 }
nodes = { mining = { nodes = "all", seal = "clock", block_time = "1s" } }
timeline = [{ at = "29s", fault = { kill = "city-7, west" } }]
"#;
    std::fs::write(&path, text).unwrap();
    let preset = Preset::find(&path.to_string_lossy()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((preset.nodes.count, &*preset.node_name(7)), (NODES, "city-7"));
    assert_eq!(preset.timeline[0].fault.kind, Fault::Kill("n0..n8".parse().unwrap()));
    // A copy elsewhere finds the file.
    let copy = Preset::parse("copy", &preset.to_toml()).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!((copy.edges(), copy.hash_rate(4)), (preset.edges(), preset.hash_rate(4)));

    let (network, _) = Network::read(&directory.path().join("network.csv")).unwrap();
    let times = shortest_times(&network, 4);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let run = run(&mut backend, &Plan::new(&preset), Speed::FULL, Vec::new());
    let (mut mined, mut arrivals) = (BTreeMap::new(), 0);
    for NodeEvent { node, at, event } in &run.events {
        match event {
            Event::BlockMined { id, .. } => {
                assert_eq!(*node, 4);
                mined.insert(*id, *at);
            }
            Event::BlockReceived { id, .. } => {
                let (found, expected) = (at.since(mined[id]), times[*node as usize]);
                assert!(
                    found >= expected && found - expected < Duration::from_millis(1),
                    "n{node}: {found:?}, not {expected:?}"
                );
                arrivals += 1;
            }
            _ => {}
        }
    }
    assert!(arrivals > 10 * NODES, "{arrivals} arrivals");
    // What is exported was simulated.
    let exported = Network::parse("export", &preset.to_network().to_graphml()).unwrap();
    assert_eq!(exported.links, network.links);
}

#[test]
fn statistics_do_not_fill_the_log_of_a_large_simulation() {
    let text = "title = ''\nabout = ''\nseed = 1\nnodes = { count = 50, profile = 'public' \
                }\ntopology.kind = 'ring'";
    let preset = Preset::parse("idle", text).unwrap();
    let lines = Arc::new(Mutex::new(0));
    let counted = Arc::clone(&lines);
    let sink: EventSink = Arc::new(move |event| {
        *counted.lock().unwrap() += u32::from(matches!(event.event, Event::Statistics { .. }))
    });
    let readers = Readers { lines: true, ..Readers::default() };
    let settings = RunSettings {
        duration: Some(Duration::from_secs(1_000)),
        readers,
        ..RunSettings::default()
    };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    Scenario::new(&mut backend, &Plan::new(&preset)).settings(settings).sink(sink).run();
    assert_eq!(*lines.lock().unwrap(), 2_000);
}
