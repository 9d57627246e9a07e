//! Chains that are too long or too large for a random trial. Their only fault is a partition, so no
//! node may penalize another.

use crate::random::check::{Player, describe_tips};
use rumormill_node::proto::{Event, NodeEvent};
use rumormill_scenario::Preset;
use rumormill_scenario::run::NodeFactory;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// The weak nodes mine about 17,000 light blocks on their own. The strong one starts late, and
/// outweighs them with a few hundred.
const LIGHT_FORK: &str = r#"
    chain = { padding = "100 kB" }
    topology = { kind = "mesh" }
    links = { latency = "20ms", bandwidth = "4 Mbit/s" }
    timeline = [{ at = "1s", fault = { partition = [["strong"]], for = "280m" } }]

    [nodes]
    mining = { nodes = "n0, n1", block_time = "1s", tries_per_second = 20 }
    group = [{ name = "strong", count = 1, hash_power = "97%", joins = "268m" }, { name = "weak", count = 2, nat = "home" }]
"#;

/// The miner's uplink can send each block ten times, and fifteen peers want it.
const CROWD: &str = r#"
    chain = { padding = "100 kB", constant_difficulty = true }
    topology = { kind = "mesh" }
    links = { latency = "20ms" }
    nodes = { count = 16, bandwidth = "1 Mbit/s", mining = { nodes = "n0", block_time = "8s", tries_per_second = 20 } }
"#;

struct Network {
    player: Player,
    nodes: Vec<u32>,
    penalties: Receiver<NodeEvent>,
}

impl Network {
    fn new(text: &str, seed: u64) -> Self {
        let preset =
            Preset::parse("forks", &format!("seed = {seed}\nengine = 'simulation'\n{text}"))
                .unwrap();
        let (sender, penalties) = channel();
        let mut player = Player::of(
            &NodeFactory::new(&preset, None),
            Arc::new(move |event| sender.send(event).unwrap()),
        );
        player.simulation_mut().set_event_filter(Arc::new(|event| {
            matches!(event.event, Event::Reputation { delta: ..0, .. })
        }));
        Self { player, nodes: (0..preset.nodes.count).collect(), penalties }
    }

    /// Requires that all nodes have the same tip in at least a quarter of the seconds of the two
    /// minutes after `start`.
    fn check_healed_by(&mut self, start: Duration) {
        let mut agreed = 0;
        for second in 0..120 {
            self.player.run_until(start + second * SECOND);
            let tip = |node: &u32| {
                self.player.simulation().node(*node as usize).unwrap().ledger().tip().id
            };
            agreed += u32::from(self.nodes.iter().all(|node| tip(node) == tip(&0)));
        }
        assert!(
            agreed >= 30,
            "they agreed for {agreed} s: {}",
            describe_tips(self.player.simulation(), &self.nodes)
        );

        let penalties: Vec<_> = self
            .penalties
            .try_iter()
            .filter(|event| matches!(event.event, Event::Reputation { .. }))
            .collect();
        assert!(penalties.is_empty(), "{penalties:#?}");
    }
}

pub(super) fn check_light_fork(seed: u64) {
    Network::new(LIGHT_FORK, seed).check_healed_by(290 * MINUTE);
}

/// After the split, all peers fetch the missed blocks from the miner at once, which takes longer
/// than it took to mine them.
pub(super) fn check_crowd(seed: u64, split: Duration) {
    let fault = format!(
        "timeline = [{{ at = '30s', fault = {{ partition = [['n0']], for = '{}s' }} }}]",
        split.as_secs()
    );
    Network::new(&format!("{CROWD}\n{fault}"), seed).check_healed_by(3 * split + 10 * MINUTE);
}
