//! Decides whether a command means the cluster that a directory holds.
//!
//! It does if it arrives at the stored preset, apart from the notes. But a release may change a
//! built-in preset, so it also does if it repeats the command that created the cluster. Either way,
//! the cluster runs with the stored preset.

use super::portable_text;
use crate::error::CliError;
use crate::local::description::{Description, PresetArguments};
use rumormill_node::util::sanitize;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::{Scene, Trigger};
use std::path::Path;
use toml::Value;

/// Refuses to resume a cluster with a different preset.
pub(super) fn check_same_cluster(
    path: &Path,
    description: &Description,
    stored: &Preset,
    given: &Preset,
    arguments: &PresetArguments,
) -> Result<(), CliError> {
    let Some(difference) = difference(stored, given) else { return Ok(()) };

    let is_same_source =
        arguments.is_built_in && stored.name == given.name && has_same_network_file(stored, given);
    let has_same_arguments = || match &description.command {
        Some(first) => first == arguments,
        None => {
            has_same_network(stored, given)
                && is_in_force(path, description, stored, &arguments.set)
        }
    };
    if is_same_source && has_same_arguments() {
        return Ok(());
    }

    Err(CliError::Usage(sanitize(&format!(
        "--data-dir {}: its cluster was created with {difference}. To resume it, omit PRESET, \
         --set, --seed and --transport. For a new cluster, choose another directory",
        path.display()
    ))))
}

fn has_same_network_file(stored: &Preset, given: &Preset) -> bool {
    stored.topology.file().map(|file| file.hash()) == given.topology.file().map(|file| file.hash())
}

/// Returns whether two presets agree in the parts that have never changed between releases of a
/// built-in preset, such as the seed, the chain and the topology. If the data directory doesn't
/// record the command that created it, a difference in these parts is the only sign of an omitted
/// `--set`.
fn has_same_network(stored: &Preset, given: &Preset) -> bool {
    let with_given_network = Preset {
        seed: given.seed,
        transport: given.transport,
        chain: given.chain.clone(),
        topology: given.topology.clone(),
        additional_links: given.additional_links.clone(),
        ..stored.clone()
    };
    stored.nodes.count == given.nodes.count && difference(stored, &with_given_network).is_none()
}

/// Returns whether the stored preset has the values of `--set` already.
fn is_in_force(
    path: &Path,
    description: &Description,
    stored: &Preset,
    changes: &[String],
) -> bool {
    // Skip changes to the topology. The caller has compared that already, and the path of a network
    // file would resolve differently from the directory.
    let changes: Vec<_> =
        changes.iter().filter(|change| !change.starts_with("topology")).cloned().collect();
    let Ok(changed) = description.preset(path, &changes) else { return false };

    // Ignore the seed, the transport and the engine, because `--seed`, `--transport` and
    // `--data-dir` override `--set`.
    let changed =
        Preset { seed: stored.seed, transport: stored.transport, engine: stored.engine, ..changed };
    difference(stored, &changed).is_none()
}

/// Describes the first difference between the stored preset and the given one, as in
/// `seed = 1, not 2`. Returns `None` if they are equivalent.
fn difference(stored: &Preset, given: &Preset) -> Option<String> {
    let is_stored_automatic = stored.relay.fan_out.is_none();
    let relay =
        if is_stored_automatic { given.relay.as_stored_before_0_1_7() } else { given.relay };
    let given = &Preset { relay, ..given.clone() };

    let texts = [stored, given].map(|preset| portable_text(&without_notes(preset)));
    if texts[0] == texts[1] {
        return (!has_same_network_file(stored, given)).then(|| "another network file".to_owned());
    }
    if stored.name != given.name {
        return Some(format!("another preset ({}, not {})", stored.name, given.name));
    }

    let [stored, given] = texts.map(|text| text.parse::<toml::Table>().unwrap_or_default());
    Some(first_difference("", &stored, &given).unwrap_or_else(|| "other settings".to_owned()))
}

/// Describes the first key in which two TOML tables differ. `prefix` is the path of the tables,
/// such as `links.`.
fn first_difference(prefix: &str, stored: &toml::Table, given: &toml::Table) -> Option<String> {
    let key = stored.keys().chain(given.keys()).find(|key| stored.get(*key) != given.get(*key))?;
    let path = format!("{prefix}{key}");
    let empty = toml::Table::new();

    match (stored.get(key), given.get(key)) {
        (Some(Value::Table(stored)), Some(Value::Table(given))) => {
            first_difference(&format!("{path}."), stored, given)
        }
        (Some(Value::Table(stored)), None) => first_difference(&format!("{path}."), stored, &empty),
        (None, Some(Value::Table(given))) => first_difference(&format!("{path}."), &empty, given),
        (Some(Value::Array(_)), _) | (_, Some(Value::Array(_))) => {
            Some(format!("other entries in {path}"))
        }
        (Some(stored), Some(given)) => Some(format!("{path} = {stored}, not {given}")),
        (Some(stored), None) => Some(format!("{path} = {stored}")),
        (None, given) => Some(format!("the default {path}, not {}", given?)),
    }
}

/// Returns a preset without its presentation, such as the title and the story, which any release
/// may change in a built-in one.
fn without_notes(preset: &Preset) -> Preset {
    let faults = preset.triggers.iter().filter(|trigger| trigger.fault.is_some());
    let triggers = faults.map(|trigger| Trigger {
        scene: Scene::default(),
        name: None,
        after: None,
        before: None,
        ..trigger.clone()
    });
    Preset {
        title: String::new(),
        about: String::new(),
        headline: None,
        speed: None,
        story: Vec::new(),
        triggers: triggers.collect(),
        manual: preset.manual.iter().filter(|entry| entry.fault().is_some()).cloned().collect(),
        stage: Vec::new(),
        main_panel: None,
        ..preset.clone()
    }
}

#[cfg(test)]
mod tests;
