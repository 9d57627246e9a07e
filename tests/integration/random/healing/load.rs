//! A load that a network carried before a fault, it carries again afterwards.
//!
//! In these trials, the uplinks are full and the traffic never stops. So the repairs compete with
//! new items, and a network that wastes more bytes the further it's behind would never catch up.

use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Bandwidth, Command, Config, Mining};
use rumormill_node::testing::gossip::{Item, Load, Network, Outcome, random_links};
use std::time::Duration;

/// The bandwidth of an uplink in bytes per second: 256 kbit/s.
const UPLINK: u64 = 32_000;
/// The bytes per second that a link carries during [`Fault::SlowLinks`].
const SLOW_LINK: u64 = 500;
const MINER: Mining = Mining { tries_per_second: Mining::DEFAULT_TRIES };

const WARM_UP_SECONDS: u32 = 15;
const MEASURED_SECONDS: u32 = 15;
const FAULT_SECONDS: u32 = 60;
const RECOVERY_SECONDS: u32 = 240;

/// A network carries a load if half of the items reach all nodes in this time.
const LONGEST_MEDIAN: Duration = Duration::from_secs(1);

/// Three copies of everything would fill the uplinks. A single sender's would need many times that.
const LOADS: [Load; 4] = [
    Load { item: Item::Payment, per_second: 40, sender: Some(0) },
    Load { item: Item::Payment, per_second: 55, sender: None },
    Load { item: Item::Message(1_000), per_second: 12, sender: Some(0) },
    Load { item: Item::Message(1_000), per_second: 14, sender: None },
];

#[derive(Clone, Copy, Debug)]
enum Fault {
    Split,
    /// Half of the nodes freeze, and afterwards send all that they have put off.
    Pause,
    Crash,
    SlowLinks,
}

const FAULTS: [Fault; 4] = [Fault::Split, Fault::Pause, Fault::Crash, Fault::SlowLinks];

#[derive(Clone, Copy, Debug)]
pub(super) struct Shape {
    nodes: usize,
    /// How many earlier nodes each one dials.
    dials: usize,
}

pub(super) const MESH: Shape = Shape { nodes: 14, dials: 13 };
pub(super) const SPARSE: Shape = Shape { nodes: 12, dials: 3 };

#[derive(Debug)]
pub(super) struct Trial {
    shape: Shape,
    load: Load,
    fault: Fault,
}

impl Trial {
    /// Each load with each fault.
    pub(super) fn all(shape: Shape) -> Vec<Self> {
        FAULTS.into_iter().flat_map(|fault| LOADS.map(|load| Self { shape, load, fault })).collect()
    }

    /// Returns what went wrong, if anything.
    pub(super) fn play(&self) -> Result<(), String> {
        let config = Config {
            bandwidth: Bandwidth { total: Some(UPLINK), peer: None },
            ..Config::default()
        };
        let mut network =
            Network::new(random_links(self.shape.nodes, self.shape.dials, 10..=40), &config);
        network.sim.command(1, Command::Mine(Some(MINER)));

        network.send(self.load, self.items_in(WARM_UP_SECONDS));
        self.check(&mut network).map_err(|outcome| format!("before the fault: {outcome:?}"))?;

        self.set_fault(&mut network, true);
        network.send(self.load, self.items_in(FAULT_SECONDS));
        self.set_fault(&mut network, false);

        network.send(self.load, self.items_in(RECOVERY_SECONDS));
        self.check(&mut network).map_err(|outcome| format!("after the fault: {outcome:?}"))
    }

    fn items_in(&self, seconds: u32) -> usize {
        (self.load.per_second * seconds) as usize
    }

    fn check(&self, network: &mut Network) -> Result<(), Outcome> {
        let items = self.items_in(MEASURED_SECONDS);
        let outcome = network.measure(self.load, items);

        // A payment that a block brings first counts as missed.
        let most_missed =
            if matches!(self.load.item, Item::Payment) { items * self.shape.nodes / 20 } else { 0 };
        if outcome.median <= LONGEST_MEDIAN && outcome.missed <= most_missed {
            Ok(())
        } else {
            Err(outcome)
        }
    }

    /// A fault of some nodes hits the upper half, which has neither the single sender nor the
    /// miner.
    fn set_fault(&self, network: &mut Network, is_on: bool) {
        let half: Vec<_> = (self.shape.nodes / 2..self.shape.nodes).collect();
        match self.fault {
            Fault::Split if is_on => network.sim.partition(&[&half]),
            Fault::Split => network.sim.partition(&[]),
            Fault::SlowLinks => {
                let bandwidth = is_on.then_some(SLOW_LINK);
                network.change_links(|latency| LinkConditions {
                    latency,
                    bandwidth,
                    ..LinkConditions::default()
                });
            }
            Fault::Pause => {
                for node in half {
                    network.sim.set_paused(node, is_on);
                }
            }
            Fault::Crash => {
                for node in half {
                    if is_on {
                        network.sim.kill(node);
                    } else {
                        network.sim.restart(node).unwrap();
                    }
                }
            }
        }
    }
}
