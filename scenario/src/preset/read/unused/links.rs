//! Lists a preset's links, and the offers for each of their conditions. The order of the offers is
//! that of [`LinkRules::conditions`], followed by the faults that last for the whole run.

use super::{Offer, Source};
use crate::preset::link_rules::LinkRules;
use crate::preset::{Fault, Preset, Profile};
use crate::topology::{REGIONS, Topology};
use crate::values::{LinkChange, Selection, connects};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// One direction of a link, as its sender and its receiver.
pub(super) type Link = (u32, u32);

/// The offers for the conditions of one link, by the key of each condition, such as `latency`.
#[derive(Default)]
pub(super) struct LinkOffers(BTreeMap<&'static str, Vec<Offer>>);

impl LinkOffers {
    pub(super) fn latency(&self) -> &[Offer] {
        self.0.get("latency").map_or(&[], Vec::as_slice)
    }

    pub(super) fn lists(&self) -> impl Iterator<Item = &[Offer]> {
        self.0.values().map(Vec::as_slice)
    }

    fn add(&mut self, key: &'static str, offer: Offer) {
        // A latency that is given after the spread replaces the varied one.
        if key == "latency" {
            for key in SPREAD_KEYS {
                if let Some(offers) = self.0.get_mut(key) {
                    offers.push(offer.clone());
                }
            }
        }
        self.0.entry(key).or_default().push(offer);
    }

    /// Adds an offer for each condition that `change` sets. `source` is given the condition's key.
    fn add_change(&mut self, change: LinkChange, source: &dyn Fn(&str) -> Source) {
        let LinkChange { latency, jitter, loss, bandwidth, reorder, duplicate, corrupt, cut } =
            change;
        let values = [
            ("latency", latency.map(seconds)),
            ("jitter", jitter.map(seconds)),
            ("loss", loss.map(Value::from)),
            ("bandwidth", bandwidth.map(Value::from)),
            ("reorder", reorder.map(Value::from)),
            ("duplicate", duplicate.map(Value::from)),
            ("corrupt", corrupt.map(Value::from)),
            ("cut", cut.map(Value::from)),
        ];
        for (key, value) in values {
            if let Some(value) = value {
                self.add(key, Offer::new(source(key), value));
            }
        }
    }

    /// Adds the offers of `[links]` or of one of its exceptions, whose path is `table`.
    fn add_table(&mut self, table: &str, profile: Option<LinkChange>, change: LinkChange) {
        if let Some(profile) = profile {
            self.add_change(profile, &|_| Source::Key(format!("{table}.profile")));
        }
        self.add_change(change, &|key| Source::Key(format!("{table}.{key}")));
    }
}

/// The keys of `[links]` that vary a link's latency, rather than set it.
pub(super) const SPREAD_KEYS: [&str; 2] = ["spread", "distribution"];

/// A fault that changes some links from the start of the run to its end.
struct LastingFault<'p> {
    change: LinkChange,
    from: &'p Selection,
    to: &'p Selection,
    one_way: bool,
}

/// Everything in a preset that gives conditions to its links.
pub(super) struct LinkSources<'p> {
    preset: &'p Preset,
    rules: LinkRules<'p>,
    faults: Vec<LastingFault<'p>>,
}

impl<'p> LinkSources<'p> {
    pub(super) fn new(preset: &'p Preset) -> Self {
        let has_undo =
            preset.faults().any(|fault| matches!(fault, Fault::Heal(_) | Fault::Undo { .. }));

        let mut faults = Vec::new();
        for entry in preset.timeline.iter().filter(|entry| entry.at.is_zero()) {
            let lasts = !has_undo
                && entry.end().is_none_or(|end| preset.duration.is_some_and(|run| end >= run));
            if lasts && let Fault::Link { change, from, to, one_way } = &entry.fault.kind {
                faults.push(LastingFault { change: *change, from, to, one_way: *one_way });
            }
        }
        Self { preset, rules: LinkRules::new(preset), faults }
    }

    pub(super) fn offers(&self, link: Link) -> LinkOffers {
        let Preset { links, topology, nodes, .. } = self.preset;
        let (from, to) = link;
        let mut offers = LinkOffers::default();

        offers.add_table("links", links.profile.map(starting_conditions), links.change);
        // The preset's selections were made before the timeline added any nodes.
        if from.max(to) >= nodes.count {
            return offers;
        }

        if let Some(latency) = topology.latency(from, to) {
            offers.add("latency", Offer::new(latency_source(topology, link), seconds(latency)));
        }
        if links.spread.is_some() {
            for key in SPREAD_KEYS {
                offers.add(key, Offer::of_key(format!("links.{key}"), Value::Null));
            }
        }
        if let Some(file) = topology.file() {
            offers.add_change(file.change(from, to), &|_| Source::NetworkFile);
        }

        for position in self.rules.matching(from, to) {
            let rule = &links.between[position];
            let profile = rule.profile.map(all_conditions);
            offers.add_table(&format!("links.between.{position}"), profile, rule.change);
        }
        for fault in &self.faults {
            if connects(fault.from, fault.to, fault.one_way, link) {
                offers.add_change(fault.change, &|_| Source::Timeline);
            }
        }
        offers
    }

    /// Returns both directions of the links that the topology and the timeline make. If the nodes
    /// look for peers, any two can connect, so an example of each kind of further link follows.
    pub(super) fn links(&self) -> impl Iterator<Item = Link> {
        let preset = self.preset;
        let mut pairs = preset.edges();
        pairs.extend(preset.links_of_timeline());

        let mut kinds = Vec::new();
        if preset.nodes.seek_peers() {
            pairs.extend(self.rules.pairs());
            kinds = self.kinds_of_nodes();
        }

        let listed: BTreeSet<Link> = pairs.iter().flat_map(|&(a, b)| [(a, b), (b, a)]).collect();
        let examples = examples_between(&kinds, &listed);
        listed.into_iter().chain(examples).filter(|(from, to)| from != to)
    }

    /// Groups the nodes that no region, fault or rule for several links tells apart.
    fn kinds_of_nodes(&self) -> Vec<Vec<u32>> {
        let Preset { topology, nodes, .. } = self.preset;
        let of_rules = self.rules.general().flat_map(|rule| [&rule.from, &rule.to]);
        let of_faults = self.faults.iter().flat_map(|fault| [fault.from, fault.to]);
        let ranges = of_rules.chain(of_faults).flat_map(|selection| selection.ranges(nodes.count));
        let borders: BTreeSet<u32> = ranges.flat_map(|range| [range.start, range.end]).collect();

        let mut kinds: BTreeMap<_, Vec<u32>> = BTreeMap::new();
        for node in 0..nodes.count {
            let border = borders.range(..=node).next_back();
            let has_place = topology.file().and_then(|file| file.node(node)?.place).is_some();
            // A file can have a region for each node, but only the built-in ones have latencies.
            let region = topology.region(node).map(|region| region.name.as_str());
            let region = region.filter(|name| topology.file().is_none() || REGIONS.contains(name));
            kinds.entry((border, region, has_place)).or_default().push(node);
        }
        kinds.into_values().collect()
    }
}

/// Returns a link that isn't `listed` from each kind of node to each kind, if there is one.
fn examples_between(kinds: &[Vec<u32>], listed: &BTreeSet<Link>) -> Vec<Link> {
    let mut examples = Vec::new();
    for senders in kinds {
        for receivers in kinds {
            let mut all = senders.iter().flat_map(|from| receivers.iter().map(|to| (*from, *to)));
            examples.extend(all.find(|link| link.0 != link.1 && !listed.contains(link)));
        }
    }
    examples
}

/// Returns where the latency comes from that the topology gives to a link.
fn latency_source(topology: &Topology, (from, to): Link) -> Source {
    if let Topology::File { file, latency_per_km: Some(_), .. } = topology
        && file.distance(from, to).is_some()
    {
        return Source::Key("topology.latency_per_km".to_owned());
    }

    if let Topology::Regions { latency, .. } = topology
        && let Some((a, b)) = topology.region(from).zip(topology.region(to))
        && let Some(position) = latency.iter().position(|entry| entry.is_between(&a.name, &b.name))
    {
        return Source::Key(format!("topology.latency.{position}.latency"));
    }
    Source::Regions
}

/// Returns a profile as an exception applies it, which is by replacing every condition.
fn all_conditions(profile: Profile) -> LinkChange {
    let conditions = profile.conditions();
    LinkChange {
        latency: Some(conditions.latency),
        jitter: Some(conditions.jitter),
        loss: Some(conditions.loss),
        bandwidth: conditions.bandwidth,
        reorder: Some(conditions.reorder),
        duplicate: Some(conditions.duplicate),
        corrupt: Some(conditions.corrupt),
        cut: Some(conditions.cut),
    }
}

/// Returns the conditions that the profile of `[links]` stands for. A profile isn't in use merely
/// because it leaves packets in order and undamaged.
fn starting_conditions(profile: Profile) -> LinkChange {
    let all = all_conditions(profile);
    LinkChange {
        reorder: all.reorder.filter(|share| *share > 0),
        duplicate: all.duplicate.filter(|share| *share > 0),
        corrupt: None,
        cut: None,
        ..all
    }
}

fn seconds(time: Duration) -> Value {
    time.as_secs_f64().into()
}
