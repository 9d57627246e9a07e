//! Conditions of links while no fault is active, and the profiles that name some.

use super::EngineKind;
use super::file_format::{LinkRule, Preset};
use crate::values::connects;
use rumormill_node::link::LinkConditions;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;

/// Finds the conditions of a link without trying every rule: presets of measured networks have one
/// for each link.
pub(crate) struct LinkRules<'p> {
    preset: &'p Preset,
    /// The positions of the link rules that apply to a single pair of nodes, keyed by that pair
    /// with the lower node first.
    pairs: BTreeMap<(u32, u32), Vec<usize>>,
    /// The positions of the link rules that apply to more than one pair of nodes.
    general: Vec<usize>,
}

impl<'p> LinkRules<'p> {
    pub(crate) fn new(preset: &'p Preset) -> Self {
        let mut table = Self { preset, pairs: BTreeMap::new(), general: Vec::new() };
        for (position, rule) in preset.links.between.iter().enumerate() {
            match rule.pair() {
                Some(pair) => table.pairs.entry(pair).or_default().push(position),
                None => table.general.push(position),
            }
        }
        table
    }

    /// Returns the conditions of the link from `from` to `to`. Applies, in order: the profile, its
    /// changes, the latency between regions, and each matching rule. Conditions in a network file
    /// override all but the rules.
    pub(crate) fn conditions(&self, from: u32, to: u32) -> LinkConditions {
        let Preset { links, topology, seed, engine, .. } = self.preset;
        let pair = (from.min(to), from.max(to));

        let mut conditions = links.conditions();
        if let Some(latency) = topology.latency(from, to) {
            conditions.latency = latency;
        }
        if let Some(spread) = links.spread {
            conditions.latency = links.distribution.draw(conditions.latency, spread, pair, *seed);
        }

        if let Some(file) = topology.file() {
            conditions = file.change(from, to).apply(conditions);
            // On sockets, the receiver's download rate limits each link. A simulation shares it
            // among all the receiver's peers instead.
            if *engine == EngineKind::Sockets {
                let download = file.node(to).and_then(|node| node.download);
                conditions.bandwidth = conditions.bandwidth.into_iter().chain(download).min();
            }
        }

        for position in self.matching(from, to) {
            let rule = &links.between[position];
            conditions = rule.change.apply(rule.profile.map_or(conditions, Profile::conditions));
        }
        conditions
    }

    /// Returns the positions of the rules for the link from `from` to `to`, in the order of the
    /// file.
    pub(crate) fn matching(&self, from: u32, to: u32) -> Vec<usize> {
        let of_pair = self.pairs.get(&(from.min(to), from.max(to))).into_iter().flatten();
        let mut positions: Vec<_> = of_pair.chain(&self.general).copied().collect();
        positions.retain(|position| {
            let rule = &self.preset.links.between[*position];
            connects(&rule.from, &rule.to, rule.one_way, (from, to))
        });
        positions.sort_unstable();
        positions
    }

    /// Returns the pairs of nodes that have rules of their own.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (u32, u32)> {
        self.pairs.keys().copied()
    }

    /// Returns the rules that apply to more than one pair of nodes.
    pub(crate) fn general(&self) -> impl Iterator<Item = &LinkRule> {
        self.general.iter().map(|position| &self.preset.links.between[*position])
    }
}

impl LinkRule {
    /// Returns the two nodes that the rule applies to, the lower one first, or `None` if it selects
    /// more.
    fn pair(&self) -> Option<(u32, u32)> {
        let from = self.from.single()?;
        let to = self.to.single()?;
        Some((from.min(to), from.max(to)))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Profile {
    /// Two machines on one switch: 0.2 ms, 1 Gbit/s.
    Lab,
    /// A good home connection, at its upload speed: 15 to 20 ms, 0.1% loss, 20 Mbit/s.
    Home,
    /// A geostationary satellite: 250 to 280 ms, 0.2% loss, 10 Mbit/s.
    Laggy,
    /// Slow 3G: 200 to 250 ms, 0.5% loss, 400 kbit/s.
    Constrained,
    /// Wireless at the edge of its range: 150 to 300 ms, 5% loss, 2% reordered, 1% duplicated, 1
    /// Mbit/s.
    Bad,
}

impl Profile {
    /// Returns the profile's conditions for one direction of a link.
    pub fn conditions(self) -> LinkConditions {
        // The times are in microseconds, the bandwidth is in bytes per second, and the rest is in
        // parts per million.
        let (latency, jitter, bandwidth, loss, reorder, duplicate) = match self {
            // Switched Ethernet: a round trip takes a few tenths of a millisecond.
            Self::Lab => (200, 50, 125_000_000, 0, 0, 0),
            // Cable or fiber within a country: public speed tests show round trips of 20 to 40 ms
            // and uploads of 20 Mbit/s.
            Self::Home => (15_000, 5_000, 2_500_000, 1_000, 0, 0),
            // The way to a geostationary satellite and back down takes 239 ms (2 x 35,786 km at the
            // speed of light).
            Self::Laggy => (250_000, 30_000, 1_250_000, 2_000, 0, 0),
            // "Slow 3G" in the developer tools of browsers: 400 kbit/s, a round trip of 400 ms.
            Self::Constrained => (200_000, 50_000, 50_000, 5_000, 0, 0),
            // Above a loss of 5 %, TCP mostly waits for retransmissions.
            Self::Bad => (150_000, 150_000, 125_000, 50_000, 20_000, 10_000),
        };
        let latency = Duration::from_micros(latency);
        let jitter = Duration::from_micros(jitter);
        LinkConditions {
            latency,
            jitter,
            loss,
            bandwidth: Some(bandwidth),
            reorder,
            duplicate,
            ..LinkConditions::default()
        }
    }
}
