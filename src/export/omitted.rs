//! Names the parts of a preset that an export leaves out.
//!
//! Every key that the preset sets counts as left out, unless the export is known to keep it. So a
//! new setting is named without any change here.

use super::chain_of;
use rumormill_node::chain::limits::COIN;
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::Mining;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Plan, SHARED_TABLES};
use toml::{Table, Value};

/// The preset keys that say how a run is shown and measured, and not what its nodes do. They are
/// never reported as omitted.
const PRESENTATION: &[&str] = &[
    "title",
    "about",
    "headline",
    "speed",
    "stage",
    "main_panel",
    "seed",
    "engine",
    "duration",
    "measure_from",
    "judged",
];

/// The preset keys that every kind of export keeps. The conditions of links can also come from the
/// topology, so they are compared link by link.
const COMMON: &[&str] =
    &["topology", "links", "nodes.count", "nodes.name", "nodes.mining.nodes", "nodes.hash_power"];

/// The additional preset keys that an exported network file keeps.
const IN_NETWORKS: &[&str] = &[
    "nodes.names",
    "nodes.bandwidth",
    "nodes.download",
    "nodes.mining.tries_per_second",
    "relay.bandwidth",
];

/// The additional preset keys that an export for containers keeps.
const IN_CONTAINERS: &[&str] = &[
    "nodes.max_inbound",
    "nodes.max_outbound",
    "nodes.peer_exchange",
    "nodes.kademlia",
    "nodes.profile",
    "nodes.sync",
    "nodes.mining.seal",
];

/// The preset tables that are reported as omitted as a whole, each with the name to report.
const WHOLE: [(&str, &str); 5] = [
    ("traffic", "traffic"),
    ("timeline", "the timeline"),
    ("adversary", "adversaries"),
    ("expect", "expectations"),
    ("params", "params"),
];

/// Returns the names of the preset's parts that the exported files do not contain. A network file
/// has the link conditions, except for rare ones.
pub(crate) fn omitted(preset: &Preset, is_network: bool) -> Vec<&'static str> {
    let own = if is_network {
        IN_NETWORKS.to_vec()
    } else {
        [IN_CONTAINERS, &SHARED_TABLES, &kept_of_chain(preset)].concat()
    };
    let kept = [PRESENTATION, COMMON, &own].concat();

    let mut names = omitted_conditions(preset, is_network);
    add_keys(&preset.to_toml().parse().unwrap_or_default(), "", &kept, &mut names);
    names
}

fn omitted_conditions(preset: &Preset, is_network: bool) -> Vec<&'static str> {
    let plan = Plan::new(preset);
    let has = |is_omitted: fn(&LinkConditions) -> bool| plan.links.values().any(is_omitted);
    let parts = if is_network {
        vec![
            (has(|link| link.reorder > 0), "reordered packets"),
            (has(|link| link.duplicate > 0), "duplicated packets"),
            (has(|link| link.corrupt > 0), "corrupted packets"),
        ]
    } else {
        vec![(has(|link| *link != LinkConditions::default()), "link conditions")]
    };
    parts.into_iter().filter(|(has_part, _)| *has_part).map(|(_, name)| name).collect()
}

/// Returns the keys of a preset's chain settings that an export preserves. An exported node's chain
/// has fixed rules, so these are the keys whose values happen to match those rules.
fn kept_of_chain(preset: &Preset) -> Vec<&'static str> {
    let spec = chain_of(preset).spec();
    let mut kept = Vec::new();
    if let Some(mining) = &preset.nodes.mining {
        if mining.block_time.as_millis() == u128::from(spec.block_time_ms) {
            kept.push("nodes.mining.block_time");
        }
        if mining.tries_per_second >= Mining::DEFAULT_TRIES {
            kept.push("nodes.mining.tries_per_second");
        }
    }

    let has_same_streams = preset.chain.streams.len() == spec.more_streams.len()
        && preset.chain.streams.iter().zip(&spec.more_streams).all(|(wanted, fixed)| {
            fixed.seal == wanted.seal.into()
                && u128::from(fixed.block_time_ms) == wanted.block_time.as_millis()
                && fixed.reward == u64::from(wanted.reward) * COIN
                && wanted.max_transactions.try_into() == Ok(fixed.max_transactions)
        });
    if has_same_streams {
        kept.push("chain.stream");
    }
    kept
}

/// Appends to `names` the dotted paths of the keys in `table` that aren't among the `kept` ones.
fn add_keys(table: &Table, prefix: &str, kept: &[&str], names: &mut Vec<&'static str>) {
    for (key, value) in table {
        let path = format!("{prefix}{key}");
        if kept.contains(&&*path) || names.contains(&&*path) {
            continue;
        }
        if let Some((_, name)) = WHOLE.iter().find(|(whole, _)| *whole == path) {
            names.push(name);
            continue;
        }
        match value {
            Value::Table(inner) => add_keys(inner, &format!("{path}."), kept, names),
            // A group's keys are reported as keys of `[nodes]`, whose settings it shares.
            Value::Array(groups) if path == "nodes.group" => {
                for group in groups.iter().filter_map(Value::as_table) {
                    add_keys(group, prefix, kept, names);
                }
            }
            // The name is leaked, because the public signature returns static strings. That costs a
            // few bytes for each export.
            _ => names.push(path.leak()),
        }
    }
}
