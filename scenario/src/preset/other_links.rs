//! The conditions between nodes that the topology doesn't link. They are computed on demand,
//! because a large network has hundreds of millions of such pairs.

use super::file_format::Distribution;
use super::link_rules::LinkRules;
use super::{LinkRule, Preset};
use crate::topology::Topology;
use crate::values::Selection;
use rumormill_node::link::LinkConditions;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The conditions that a link outside the topology gets when it opens, while no fault is active.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OtherLinks {
    /// The conditions of the pairs that have a link rule of their own, keyed by sender and
    /// receiver.
    pub(crate) listed: BTreeMap<(u32, u32), LinkConditions>,
    /// The preset without the rules for single pairs, from which all other conditions follow.
    general: Option<Arc<Preset>>,
    /// The selections of nodes in the link rules that can cut or restore a link.
    pub(crate) cut_selections: Vec<Selection>,
}

impl OtherLinks {
    /// Prepares the conditions of all pairs of a preset's nodes that aren't in `links`.
    pub(super) fn new(preset: &Preset, links: &BTreeMap<(u32, u32), LinkConditions>) -> Self {
        let rules = LinkRules::new(preset);
        let pairs = preset.links.between.iter().filter_map(single_pair);
        let listed = pairs
            .flat_map(|(a, b)| [(a, b), (b, a)])
            .filter(|pair| !links.contains_key(pair))
            .map(|(from, to)| ((from, to), rules.conditions(from, to)))
            .collect();

        let mut cut_selections = Vec::new();
        for rule in &preset.links.between {
            // A profile replaces all conditions, so it restores a link that an earlier rule cut.
            if rule.change.cut.is_some() || rule.profile.is_some() {
                cut_selections.extend([rule.from.clone(), rule.to.clone()]);
            }
        }

        let mut general = preset.clone();
        general.links.between.retain(|rule| single_pair(rule).is_none());
        Self { listed, general: Some(Arc::new(general)), cut_selections }
    }

    pub(crate) fn conditions(&self, from: u32, to: u32) -> LinkConditions {
        match (self.listed.get(&(from, to)), &self.general) {
            (Some(conditions), _) => *conditions,
            (None, Some(preset)) => LinkRules::new(preset).conditions(from, to),
            (None, None) => LinkConditions::default(),
        }
    }

    /// Returns a lower bound of the latencies of these links, without visiting every pair.
    pub(crate) fn lowest_latency(&self) -> Duration {
        let general = self.general.as_deref().map_or(Duration::ZERO, lowest_general_latency);
        self.listed.values().map(|link| link.latency).fold(general, Duration::min)
    }
}

fn single_pair(rule: &LinkRule) -> Option<(u32, u32)> {
    Some((rule.from.single()?, rule.to.single()?))
}

/// Returns a lower bound of what [`LinkRules::conditions`] gives as the latency between two nodes
/// that no network file links.
fn lowest_general_latency(preset: &Preset) -> Duration {
    let links = &preset.links;
    let spreads_below = match links.distribution {
        Distribution::Normal => 3,
        Distribution::Uniform => 1,
        Distribution::Exponential => 0,
    };

    let mut lowest = lowest_latency_by_place(preset);
    if let Some(spread) = links.spread {
        // A drawn latency is rounded down to whole microseconds.
        let deviation = spread.saturating_mul(spreads_below) + Duration::from_micros(1);
        lowest = lowest.saturating_sub(deviation);
    }

    for rule in &links.between {
        let of_profile = rule.profile.map(|profile| profile.conditions().latency);
        let Some(latency) = rule.change.latency.or(of_profile) else { continue };
        let is_for_all = rule.from == Selection::All && rule.to == Selection::All;
        lowest = if is_for_all { latency } else { lowest.min(latency) };
    }
    lowest
}

/// Returns the lowest latency that any two nodes have because of where they are.
fn lowest_latency_by_place(preset: &Preset) -> Duration {
    let topology = &preset.topology;
    if let Topology::File { latency_per_km: Some(_), .. } = topology {
        // Two nodes can be in the same place.
        return Duration::ZERO;
    }

    // Two nodes stand for each region, so that the latency within the region counts too.
    let mut by_region: BTreeMap<Option<usize>, Vec<u32>> = BTreeMap::new();
    for node in 0..preset.nodes.count {
        by_region.entry(topology.region_index(node)).or_default().push(node);
    }
    let nodes: Vec<u32> = by_region.values().flat_map(|all| all.iter().take(2)).copied().collect();

    let default = preset.links.conditions().latency;
    let pairs = nodes.iter().flat_map(|from| nodes.iter().map(move |to| (*from, *to)));
    let latencies = pairs
        .filter(|(from, to)| from != to)
        .map(|(from, to)| topology.latency(from, to).unwrap_or(default));
    latencies.min().unwrap_or(default)
}
