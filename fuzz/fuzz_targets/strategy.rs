//! The table of a mining strategy, and a pool that follows it.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{FaultScheduler, NodeFactory, SimulationBackend};
use rumormill_scenario::{Backend, Preset};
use std::time::Duration;

const PRESET: &str = "title = \"Strategy\"\nabout = \"\"\nseed = 1\nengine = \
                      \"simulation\"\nduration = \"1m\"\nnodes = { count = 3, mining = { nodes = \
                      \"all\", block_time = \"1s\", tries_per_second = 20 } }\ntopology = { kind \
                      = \"ring\" }\n[[adversary]]\nnodes = \"n0\"\nbehavior = \"selfish-mining\"\n";

fuzz_target!(|data: &[u8]| {
    let Ok(table) = std::str::from_utf8(data) else { return };
    let rows: String = table.replace('\'', "").lines().map(|row| format!("'{row}',")).collect();
    let Ok(preset) = Preset::parse("fuzz", &format!("{PRESET}strategy = [{rows}]")) else { return };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let mut faults = FaultScheduler::new(&Plan::new(&preset));
    faults.start();
    for action in std::mem::take(&mut faults.actions) {
        backend.apply(&action).unwrap();
    }
    backend.run_until(Duration::from_secs(60), &mut || true);
});
