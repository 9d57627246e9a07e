//! Regions of the world and the latencies between them.

use super::random::{generator, random_cycles};
use crate::limits::MAX_LINK_LATENCY;
use crate::values::Selection;
use crate::values::units::duration;
use rand::RngExt;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Region {
    /// Name of the region: a known one, or a new one with a `latency` to each other region. It also
    /// selects the nodes of the region.
    pub name: String,
    /// Nodes in the region.
    pub nodes: Selection,
}

/// The latency between two regions, or within one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RegionLatency {
    /// The regions: two names, or the same name twice.
    #[schemars(length(min = 2, max = 2))]
    pub between: Vec<String>,
    /// One-way latency between the regions.
    #[schemars(schema_with = "duration", extend("maximum" = MAX_LINK_LATENCY.as_secs()))]
    pub latency: Duration,
}

impl RegionLatency {
    /// Returns whether the latency is that between these two regions, in either order.
    pub(crate) fn is_between(&self, a: &str, b: &str) -> bool {
        self.between == [a, b] || self.between == [b, a]
    }
}

/// Known regions, each represented by the data center in one city: Virginia, Oregon, São Paulo,
/// Frankfurt, Cape Town, Mumbai, Singapore, Tokyo and Sydney.
pub(crate) const REGIONS: [&str; 9] = [
    "us-east",
    "us-west",
    "south-america",
    "europe",
    "africa",
    "south-asia",
    "south-east-asia",
    "east-asia",
    "australia",
];

/// Round trips between regions in milliseconds, in the order of [`REGIONS`]. Each row ends with the
/// region itself.
///
/// Typical times between the data centers of public clouds in these cities, rounded to 5 ms, as
/// measured by cloudping.co. Cities within a region are about 10 ms apart.
const ROUND_TRIPS_MS: &[&[u16]] = &[
    &[10],
    &[70, 10],
    &[115, 175, 10],
    &[95, 145, 205, 10],
    &[225, 275, 335, 155, 10],
    &[190, 220, 300, 120, 260, 10],
    &[220, 165, 325, 160, 310, 60, 10],
    &[150, 100, 260, 225, 355, 130, 70, 10],
    &[200, 140, 310, 250, 410, 150, 95, 105, 10],
];

/// The regions and the pairs of them that have a latency, built in or from a preset's table.
pub(crate) struct KnownLatencies<'t> {
    regions: BTreeSet<&'t str>,
    /// The pairs of regions for which the preset gives a latency, each with the alphabetically
    /// lower name first.
    pairs: BTreeSet<(&'t str, &'t str)>,
}

impl<'t> KnownLatencies<'t> {
    pub(crate) fn new(table: &'t [RegionLatency]) -> Self {
        let named = table.iter().flat_map(|entry| entry.between.iter().map(String::as_str));
        let pairs = table.iter().filter_map(|entry| match &entry.between[..] {
            [a, b] => Some((a.min(b).as_str(), a.max(b).as_str())),
            _ => None,
        });
        Self { regions: named.chain(REGIONS).collect(), pairs: pairs.collect() }
    }

    /// Returns whether a region name is built in or appears in the preset's latency table. Any
    /// other name is misspelled.
    pub(crate) fn has_region(&self, name: &str) -> bool {
        self.regions.contains(&name)
    }

    pub(crate) fn has_pair(&self, a: &str, b: &str) -> bool {
        self.pairs.contains(&(a.min(b), a.max(b))) || (REGIONS.contains(&a) && REGIONS.contains(&b))
    }
}

/// Returns the one-way latency between two regions, or within one, or `None` if it is not known.
pub(super) fn latency(table: &[RegionLatency], a: &str, b: &str) -> Option<Duration> {
    if let Some(entry) = table.iter().find(|entry| entry.is_between(a, b)) {
        return Some(entry.latency);
    }
    let position = |name| REGIONS.iter().position(|region| *region == name);
    let (a, b) = (position(a)?, position(b)?);
    Some(Duration::from_micros(u64::from(ROUND_TRIPS_MS[a.max(b)][a.min(b)]) * 500))
}

/// Generates random links within each region, and `bridges` links between random nodes of any two
/// regions.
pub(super) fn regions(
    regions: &[Region],
    degree: u32,
    bridges: u32,
    count: u32,
    seed: u64,
) -> Vec<(u32, u32)> {
    let mut rng = generator(seed);
    let members: Vec<Vec<u32>> =
        regions.iter().map(|region| region.nodes.iter(count).collect()).collect();
    let mut edges = Vec::new();
    for nodes in &members {
        edges.extend(random_cycles(nodes, degree, &mut rng));
    }
    for (at, here) in members.iter().enumerate() {
        for there in &members[at + 1..] {
            if here.is_empty() || there.is_empty() {
                continue;
            }
            for _ in 0..bridges.max(1) {
                edges.push((
                    here[rng.random_range(0..here.len())],
                    there[rng.random_range(0..there.len())],
                ));
            }
        }
    }
    edges
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latencies_are_symmetric_and_complete() {
        assert_eq!(ROUND_TRIPS_MS.len(), REGIONS.len());
        for (row, figures) in ROUND_TRIPS_MS.iter().enumerate() {
            assert_eq!(figures.len(), row + 1);
        }
        assert_eq!(latency(&[], "us-east", "europe"), Some(Duration::from_micros(47_500)));
        assert_eq!(latency(&[], "europe", "us-east"), Some(Duration::from_micros(47_500)));
    }

    #[test]
    fn own_latencies_come_first() {
        let entry = |a: &str, b: &str| RegionLatency {
            between: vec![a.to_owned(), b.to_owned()],
            latency: Duration::from_millis(7),
        };
        let table = [entry("mars", "europe"), entry("europe", "europe")];
        assert_eq!(latency(&table, "europe", "mars"), Some(Duration::from_millis(7)));
        assert_eq!(latency(&table, "europe", "europe"), Some(Duration::from_millis(7)));
        assert_eq!(latency(&table, "mars", "africa"), None);
        assert_eq!(latency(&table, "europe", "us-east"), Some(Duration::from_micros(47_500)));
    }
}
