//! Lists the offers for the settings and parameters of a preset's nodes. A group overrides the
//! network file, which overrides `[nodes]`, as in [`Preset::settings`].

use super::{Offer, Source};
use crate::preset::Preset;
use crate::preset::check::{SpannedValue, items};
use crate::topology::formats::FileNode;
use serde_json::{Map, Value, json};
use toml::de::DeTable;

/// Returns a list of offers for each setting of each node. Nodes that are alike appear once.
pub(super) fn node_offers(preset: &Preset, document: &DeTable<'_>) -> Vec<Vec<Offer>> {
    let common = common_settings(preset);
    let mut lists = Vec::new();

    let tables = items(document.get("nodes"), "group");
    for (index, (group, table)) in preset.nodes.groups.iter().zip(tables).enumerate() {
        let path = format!("nodes.group.{index}");
        lists.extend(overlaid(&common, &json!(group.settings), &|key| {
            Source::Key(format!("{path}.{key}"))
        }));
        lists.extend(parameters(&preset.params, &group.params, &path));
        lists.extend(memberships(document, Some((&path, table))));
    }

    let file_nodes = preset.topology.file().map_or(&[][..], |file| &file.network().nodes);
    for FileNode { upload, download, .. } in file_nodes {
        let own = json!({ "bandwidth": upload, "download": download });
        lists.extend(overlaid(&common, &own, &|_| Source::NetworkFile));
    }

    let ungrouped = preset.nodes.groups.first().map_or(preset.nodes.count, |group| group.first);
    let adds_nodes = preset.links_of_timeline().any(|(node, _)| node >= preset.nodes.count);
    if ungrouped > 0 {
        lists.extend(memberships(document, None));
    }
    if ungrouped > 0 || adds_nodes {
        lists.extend(parameters(&preset.params, &Map::new(), ""));
    }
    if ungrouped as usize > file_nodes.len() || adds_nodes {
        lists.extend(common.into_iter().map(|(_, offers)| offers));
    }
    lists
}

/// Returns the offers that apply to all nodes, for each setting that has any, with its key.
fn common_settings(preset: &Preset) -> Vec<(String, Vec<Offer>)> {
    let Value::Object(settings) = json!(preset.nodes.settings) else { return Vec::new() };

    let mut common = Vec::new();
    for (key, value) in settings {
        let of_tuning = match key.as_str() {
            "sync" => Some(Offer::of_key("sync.mode", json!(preset.sync.mode))),
            "bandwidth" => Some(Offer::of_key("relay.bandwidth", preset.relay.bandwidth)),
            _ => None,
        };
        let offers = of_tuning.into_iter().chain([Offer::of_key(format!("nodes.{key}"), value)]);
        let offers: Vec<_> = offers.filter(|offer| !offer.value.is_null()).collect();
        if !offers.is_empty() {
            common.push((key, offers));
        }
    }
    common
}

/// Returns the `common` offers, each list followed by the node's `own` value for that key, if it
/// has one. `source` is given the key.
fn overlaid(
    common: &[(String, Vec<Offer>)],
    own: &Value,
    source: &dyn Fn(&str) -> Source,
) -> Vec<Vec<Offer>> {
    let mut lists = Vec::new();
    for (key, offers) in common {
        let mut offers = offers.clone();
        if !own[key].is_null() {
            offers.push(Offer::new(source(key), own[key].clone()));
        }
        lists.push(offers);
    }
    lists
}

/// Returns the offers for each of the `common` parameters. `own` are those of the `group` with this
/// path.
fn parameters(
    common: &Map<String, Value>,
    own: &Map<String, Value>,
    group: &str,
) -> Vec<Vec<Offer>> {
    let mut lists = Vec::new();
    for (name, value) in common {
        let mut offers = vec![Offer::of_key(format!("params.{name}"), value.clone())];
        if let Some(value) = own.get(name) {
            offers.push(Offer::of_key(format!("{group}.params.{name}"), value.clone()));
        }
        lists.push(offers);
    }
    lists
}

/// Returns the offers for whether a node mines, and for whether it runs from the start. `group` is
/// the path and the table of the node's group. These come from the document, because a [`Preset`]
/// has only the outcome.
fn memberships(
    document: &DeTable<'_>,
    group: Option<(&str, &SpannedValue<'_>)>,
) -> [Vec<Offer>; 2] {
    let of_nodes = |key: &str| document.get("nodes")?.get_ref().get(key);
    let miners = of_nodes("mining").and_then(|mining| mining.get_ref().get("nodes"));
    let mut mines = vec![Offer::of_key("nodes.mining.nodes", contains_every_node(miners))];
    let mut starts = vec![Offer::of_key("nodes.starts", contains_every_node(of_nodes("starts")))];

    if let Some((path, table)) = group {
        let table = table.get_ref();
        if table.get("hash_power").is_some() {
            mines.push(Offer::of_key(format!("{path}.hash_power"), true));
        }
        if let Some(mining) = table.get("mining") {
            mines.push(Offer::of_key(format!("{path}.mining"), mining.get_ref().as_bool()));
        }
        if table.get("joins").is_some() {
            starts.push(Offer::of_key(format!("{path}.joins"), false));
        }
    }
    [mines, starts]
}

/// Returns true for the selection of all nodes, false for the empty one, and otherwise `None`.
fn contains_every_node(selection: Option<&SpannedValue<'_>>) -> Option<bool> {
    match selection?.get_ref().as_str()? {
        "all" => Some(true),
        "none" => Some(false),
        _ => None,
    }
}
