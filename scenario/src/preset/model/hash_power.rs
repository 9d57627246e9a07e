//! Divides the hash power of a preset among its miners.
//!
//! A network file can give each node a share. Otherwise a group with a `hash_power` divides it
//! among its nodes, and the other miners divide the rest.

use super::{Group, Mining, Preset};
use crate::topology::NetworkFile;
use rumormill_node::link::MILLION;

impl Preset {
    /// Returns a node's hash rate in hashes per second, or `None` if it does not mine.
    pub fn hash_rate(&self, node: u32) -> Option<u64> {
        if is_powerless(self.group(node)) {
            return None;
        }
        self.genesis_hash_rate(node)
    }

    /// Returns the hash rate that the genesis block assumes for a node. A group without hash power
    /// counts with 1 for each node, because stored clusters have derived their genesis block so.
    pub(crate) fn genesis_hash_rate(&self, node: u32) -> Option<u64> {
        let mining = self.nodes.mining.as_ref().filter(|mining| mining.nodes.contains(node))?;
        let rate = HashPower::new(self, mining).rate(node, self.group(node))?;
        // A node's hash rate is an integer.
        Some(rate.round().max(1.0) as u64)
    }

    /// The miner with the lowest rate, and that rate before it is rounded.
    pub(crate) fn weakest_miner(&self) -> Option<(u32, f64)> {
        let mining = self.nodes.mining.as_ref()?;
        let power = HashPower::new(self, mining);
        let groups = &self.nodes.groups;
        let rates = mining.nodes.iter(self.nodes.count).filter_map(|node| {
            // Groups are sorted and have no gaps up to the last node, so the last group that starts
            // at or before the node contains it.
            let group = groups[..groups.partition_point(|group| group.first <= node)].last();
            if is_powerless(group) {
                return None;
            }
            Some((node, power.rate(node, group)?))
        });
        rates.min_by(|(_, a), (_, b)| a.total_cmp(b))
    }
}

/// Returns whether a node's group has a `hash_power` of 0%.
fn is_powerless(group: Option<&Group>) -> bool {
    group.is_some_and(|group| group.hash_power == Some(0))
}

/// The hash power totals of a preset, from which each miner's hash rate is computed.
struct HashPower<'p> {
    file: Option<&'p NetworkFile>,
    /// The combined hash rate of all miners, in hashes per second.
    total: u64,
    /// The `hash_power` of all groups, in parts per million.
    of_groups: u64,
    /// The number of miners that aren't in a group with a `hash_power`.
    others: u64,
}

impl<'p> HashPower<'p> {
    fn new(preset: &'p Preset, mining: &Mining) -> Self {
        let miners = u64::from(mining.nodes.size(preset.nodes.count));
        let (of_groups, others) = preset.nodes.hash_power();
        Self {
            file: preset.topology.file(),
            total: miners.saturating_mul(mining.tries_per_second),
            of_groups,
            others,
        }
    }

    fn rate(&self, miner: u32, group: Option<&Group>) -> Option<f64> {
        if let Some(share) = self.file.and_then(|file| file.hash_power(miner)) {
            return (share > 0.0).then_some(share * self.total as f64);
        }

        // If the groups are the only miners, their rounded shares may not add up to 100%, so their
        // sum counts as the whole.
        let whole = if self.others == 0 { self.of_groups } else { u64::from(MILLION) };
        let (power, nodes) = match group {
            Some(Group { hash_power: Some(power), count, .. }) => {
                (u64::from(*power), u64::from(*count))
            }
            _ => (whole.saturating_sub(self.of_groups), self.others),
        };
        Some(self.total.saturating_mul(power) as f64 / (nodes * whole).max(1) as f64)
    }
}

#[cfg(test)]
mod tests {
    use crate::preset::Preset;
    use crate::run::NodeFactory;

    #[test]
    fn group_without_hash_power_does_not_mine_and_keeps_its_genesis_block() {
        let text = "seed = 1\ntopology.kind = 'line'\n[nodes]\ncount = 1\n\
                    mining = { nodes = 'all', seal = 'clock', block_time = '1s', \
                    tries_per_second = 5 }\n\
                    group = [{ name = 'idle', count = 2, hash_power = '0%' }]";
        let preset = Preset::parse("idle", text).unwrap();
        assert_eq!([0, 1, 2].map(|node| preset.hash_rate(node)), [Some(15), None, None]);
        assert_eq!(preset.warnings, [""; 0]);

        let spec = NodeFactory::new(&preset, None).spec;
        assert_eq!(spec.initial_difficulty, 17);
        assert_eq!(spec.weights.len(), 3);
    }
}
