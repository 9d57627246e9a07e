//! Trials that once didn't heal. They are written out, so that they stay the same when the way of
//! drawing trials changes.

use super::trial::{Quirks, Trial};
use rumormill_scenario::Preset;
use rumormill_scenario::preset::NetworkProfile;
use std::time::Duration;

/// The trial of seed 173: a jump to a snapshot, a reorg away from it, and a reorg back.
pub(super) fn reorg_back_to_a_snapshot() -> Trial {
    let disk = |millis| Quirks { has_failing_reads: true, ..with_disk_latency(millis) };
    let quirks = vec![
        disk(50),
        disk(2_000),
        Quirks { uses_snapshot: true, stops_after_reorg: true, ..disk(400) },
        Quirks { uses_snapshot: true, ..disk(400) },
        Quirks { has_tiny_limits: true, ..disk(50) },
        Quirks { uses_snapshot: true, stops_after_reorg: true, ..disk(50) },
        Quirks { stops_after_reorg: true, ..disk(2_000) },
    ];
    let trial = trial(include_str!("pinned/173.toml"), Duration::from_secs(1_290), quirks);
    Trial { pauses_mining: true, ..trial }
}

/// The trial of seed 331: jumps to a snapshot of the chain that the nodes are on.
pub(super) fn jump_on_the_same_chain() -> Trial {
    let jumping = |millis| Quirks {
        uses_snapshot: true,
        stops_after_reorg: true,
        ..with_disk_latency(millis)
    };
    let quirks = vec![
        jumping(400),
        jumping(2_000),
        Quirks { has_failing_reads: true, ..Quirks::default() },
        Quirks::default(),
        Quirks { stops_after_reorg: true, ..Quirks::default() },
        Quirks { has_failing_reads: true, has_tiny_limits: true, ..jumping(2_000) },
        Quirks { has_failing_reads: true, has_tiny_limits: true, ..jumping(50) },
    ];
    trial(include_str!("pinned/331.toml"), Duration::from_secs(570), quirks)
}

fn with_disk_latency(millis: u64) -> Quirks {
    Quirks { disk_latency: Duration::from_millis(millis), ..Quirks::default() }
}

/// Creates a trial whose core is the whole network.
fn trial(preset: &str, duration: Duration, quirks: Vec<Quirks>) -> Trial {
    let preset = Preset::parse("pinned", preset).unwrap();
    Trial {
        core: 0..preset.nodes.count,
        preset,
        profile: NetworkProfile::Lab,
        duration,
        quirks,
        pauses_mining: false,
        has_pruning: false,
        ends_with_flood: false,
    }
}
