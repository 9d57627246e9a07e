//! Writes the files that run the nodes of a preset in containers, and those of a Job for a study.
//!
//! The nodes connect along the preset's topology. Link conditions, traffic, faults, adversaries and
//! expectations are not part of the files: on real machines, other tools provide them.
//!
//! With the `public` profile, nodes ignore the private addresses that they hear about, so the
//! containers connect only along the topology even if the preset uses discovery.
//!
//! The automated tests start neither Compose nor Kubernetes. One run of `ring-8` on each showed
//! that the containers agree again after a partition (Compose 5.5), and that the pods become ready
//! under the `restricted` profile and keep their data when all are deleted (Kubernetes 1.34).

mod capacity;
mod kubernetes;
mod omitted;
mod program_files;

pub(crate) use kubernetes::job_manifests;
pub(crate) use omitted::omitted;
pub(crate) use program_files::ProgramFiles;

use crate::config::values::ChainName;
use crate::local::new_token;
use crate::output::{file, private_file};
use crate::rpc::TOKEN_VARIABLE;
use capacity::Capacity;
use clap::ValueEnum;
use rumormill_node::proto::{Config, Mining};
use rumormill_node::util::escape_unprintable;
use rumormill_scenario::Preset;
use rumormill_scenario::limits::{MAX_NODES, MAX_TRIES};
use rumormill_scenario::preset::{NetworkProfile, Seal};
use rumormill_scenario::values::shell;
use serde::Serialize;
use serde_json::json;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// The peer-to-peer port on which each exported node listens.
const PORT: u16 = 8080;
/// The port of each exported node's RPC server.
const RPC_PORT: u16 = 9080;
/// The container image for the nodes, which the project's `Dockerfile` builds.
const IMAGE: &str = concat!("rumormill:", env!("CARGO_PKG_VERSION"));
/// The container image that also has Python, for running protocol programs.
const PYTHON_IMAGE: &str = concat!("rumormill:", env!("CARGO_PKG_VERSION"), "-python");
/// The name of the exported file that sets the environment variable with the RPC token.
const TOKEN_FILE: &str = "token.env";
const COMPOSE_FILE: &str = "compose.yaml";
/// The id of the user that runs the node in the container image.
const USER: u32 = 65_532;

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Target {
    Compose,
    Kubernetes,
    /// The network, for other programs.
    Graphml,
    /// The network, for spreadsheets.
    Csv,
}

impl From<ExportError> for crate::error::CliError {
    fn from(error: ExportError) -> Self {
        Self::Runtime(error.to_string())
    }
}

#[derive(Debug, thiserror::Error)]
pub(crate) enum ExportError {
    #[error("the preset has {0} nodes, the limit for an export is {MAX_NODES}")]
    TooManyNodes(u32),
    #[error("cannot write the manifest: {0}")]
    Format(String),
    #[error("the system provides no random numbers: {0}")]
    Random(std::io::Error),
    #[error("{}: {reason}", path.display())]
    Write { path: PathBuf, reason: std::io::Error },
    #[error(
        "--out: {} exists already. Choose another directory, or use --force to replace its files \
         and the token",
        .0.display()
    )]
    Exists(PathBuf),
}

/// The content of an exported node's `node.toml`.
#[derive(Serialize)]
struct NodeFile {
    name: String,
    port: u16,
    listen: &'static str,
    peers: Vec<String>,
    /// Whether the node dials only the given peers, since the addresses that it has saved may
    /// belong to other nodes after a restart.
    fixed_peers: bool,
    data_dir: &'static str,
    rpc_port: u16,
    rpc_listen: &'static str,
    mine: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    tries: Option<u64>,
    peer_exchange: bool,
    kademlia: bool,
    max_inbound: u64,
    max_outbound: u64,
    min_peers: u64,
    chain: ChainName,
    profile: NetworkProfile,
}

/// The maximum length of an exported project's name. A StatefulSet adds the number of a pod and a
/// hash, and labels have at most 63 characters.
const MAX_NAME: usize = 45;

/// Derives the exported project's name from the preset's, using only lower-case letters, digits and
/// hyphens, as Kubernetes and Compose require.
fn project_name(preset: &Preset) -> String {
    let valid = |c: char| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '-' };
    let name: String = format!("rumormill-{}", preset.name).chars().map(valid).collect();
    let parts: Vec<_> = name.split('-').filter(|part| !part.is_empty()).collect();
    parts.join("-").chars().take(MAX_NAME).collect::<String>().trim_end_matches('-').to_owned()
}

/// Chooses the built-in chain for exported nodes that has the preset's kind of seal, or its
/// streams.
fn chain_of(preset: &Preset) -> ChainName {
    match preset.nodes.mining.as_ref().map(|mining| mining.seal).unwrap_or_default() {
        Seal::Work if preset.chain.streams.is_empty() => ChainName::Lab,
        Seal::Work => ChainName::Tristream,
        Seal::Space => ChainName::Space,
        Seal::Clock => ChainName::Clock,
    }
}

/// Returns a notice on how long the exported nodes can run while their chain grows, or `None` if
/// the target runs no nodes.
pub(crate) fn growth_notice(preset: &Preset, target: Target) -> Option<String> {
    let capacity = Capacity::of(&chain_of(preset).spec());
    match target {
        Target::Compose => Some(capacity.daily_growth()),
        Target::Kubernetes => Some(capacity.lifetime()),
        Target::Graphml | Target::Csv => None,
    }
}

/// Returns instructions with the commands that start and watch the nodes exported to `directory`,
/// or `None` if the target runs no nodes.
pub(crate) fn next_steps(preset: &Preset, target: Target, directory: &Path) -> Option<String> {
    let path = |path: &Path| shell::quote(&path.to_string_lossy()).to_string();
    let watch =
        format!("env $(cat {}) {} watch", path(&directory.join(TOKEN_FILE)), shell::program());
    let name = project_name(preset);

    let (title, commands) = match target {
        Target::Compose => {
            let last = u32::from(RPC_PORT) + preset.nodes.count.saturating_sub(1);
            let start = format!(
                "docker compose --file {} up --detach",
                path(&directory.join(COMPOSE_FILE))
            );
            (
                "Start the nodes, and watch them",
                vec![start, format!("{watch} 127.0.0.1:{{{RPC_PORT}..{last}}}")],
            )
        }
        Target::Kubernetes => {
            let commands = vec![
                format!("kubectl apply --filename {}", path(directory)),
                format!("kubectl rollout status statefulset/{name}"),
                format!("kubectl port-forward {name}-0 {RPC_PORT} &"),
                format!("{watch} 127.0.0.1:{RPC_PORT}"),
            ];
            (
                "Put your image into stateful-set.yaml. Then start the nodes, and watch the first \
                 one",
                commands,
            )
        }
        Target::Graphml | Target::Csv => return None,
    };
    Some(format!("{title}:\n  {}", commands.join("\n  ")))
}

/// Joins the manifests among the files of an export into one YAML stream. Compose and `kubectl`
/// can't read the other files.
pub(crate) fn manifests(files: &BTreeMap<String, String>) -> String {
    let manifests = files.iter().filter(|(name, _)| name.ends_with(".yaml"));
    let documents: Vec<_> = manifests.map(|(name, text)| format!("# {name}\n{text}")).collect();
    documents.join("---\n")
}

/// Returns what else a user needs whose [`manifests`] were only printed, or `None` if the target
/// runs no nodes.
pub(crate) fn needs_of_printed(preset: &Preset, target: Target) -> Option<String> {
    match target {
        Target::Compose => Some(format!(
            "To run, this file needs {TOKEN_FILE} and the nodes' settings in config/. Use \
             --out DIR to write them all"
        )),
        Target::Kubernetes => Some(format!(
            "Put your image into the StatefulSet. After you apply the manifests, get the token for \
             `rumormill watch`:\n  export {TOKEN_VARIABLE}=$(kubectl get secret {} --output \
             jsonpath='{{.data.{TOKEN_VARIABLE}}}' | base64 --decode)",
            project_name(preset)
        )),
        Target::Graphml | Target::Csv => None,
    }
}

/// Scales a miner's hash rate up for real machines, since a simulation has slower miners. All of
/// them speed up by the same factor, so that they keep their shares.
fn real_hash_rate(preset: &Preset, rate: u64) -> u64 {
    let average = preset.nodes.mining.as_ref().map_or(1, |mining| mining.tries_per_second);
    (rate.saturating_mul(Mining::DEFAULT_TRIES) / average.clamp(1, Mining::DEFAULT_TRIES))
        .min(MAX_TRIES)
}

/// Generates the `node.toml` of each node of a preset. `host` returns the host name at which the
/// others reach a node.
fn node_files(preset: &Preset, host: impl Fn(u32) -> String) -> Result<Vec<String>, ExportError> {
    let edges = preset.edges();
    let mut files = Vec::new();
    for node in 0..preset.nodes.count {
        // Both ends of a link dial each other, so that a replaced node needn't wait until its
        // neighbors find it.
        let mut peers = Vec::new();
        for &(first, second) in &edges {
            if first == node || second == node {
                let other = if first == node { second } else { first };
                peers.push(format!("{}:{PORT}", host(other)));
            }
        }
        files.push(node_file(preset, node, peers)?);
    }
    Ok(files)
}

/// Generates the `node.toml` of one node of a preset, which dials `peers`.
fn node_file(preset: &Preset, node: u32, peers: Vec<String>) -> Result<String, ExportError> {
    let links = peers.len() as u64;
    let hash_rate = preset.hash_rate(node);
    let settings = preset.settings(node);
    let peer_exchange = settings.peer_exchange.unwrap_or(false);
    let kademlia = settings.kademlia.unwrap_or(false);
    let seeks_peers = peer_exchange || kademlia;

    // Every link of the topology needs a slot, unless the preset sets other limits.
    let defaults = Config::default();
    let with_all_links = |default: usize| links.max(default as u64);

    let file = NodeFile {
        name: format!("n{node}"),
        port: PORT,
        // All addresses of IPv4 and IPv6.
        listen: "::",
        peers,
        fixed_peers: !seeks_peers,
        data_dir: "/data",
        rpc_port: RPC_PORT,
        rpc_listen: "::",
        mine: hash_rate.is_some(),
        tries: hash_rate.map(|rate| real_hash_rate(preset, rate)),
        peer_exchange,
        kademlia,
        max_inbound: settings.max_inbound.map_or(with_all_links(defaults.max_inbound), u64::from),
        max_outbound: settings
            .max_outbound
            .map_or(with_all_links(defaults.max_outbound), u64::from),
        min_peers: if seeks_peers { with_all_links(defaults.min_peers) } else { links },
        chain: chain_of(preset),
        profile: settings.profile.unwrap_or_default(),
    };
    let text = toml::to_string(&file).map_err(|error| ExportError::Format(error.to_string()))?;

    let mut tuning = preset.tuning();
    tuning.sync.mode = settings.sync.or(tuning.sync.mode);
    Ok(text + &tuning.to_toml())
}

/// Generates the files that export a preset to `target`, keyed by their names.
pub(crate) fn files(
    preset: &Preset,
    target: Target,
) -> Result<BTreeMap<String, String>, ExportError> {
    if preset.nodes.count > MAX_NODES && matches!(target, Target::Compose | Target::Kubernetes) {
        return Err(ExportError::TooManyNodes(preset.nodes.count));
    }

    // All nodes share one token, so that one dashboard can show them.
    let token = new_token().map_err(ExportError::Random)?;
    let network_file = |extension: &str, text: String| {
        BTreeMap::from([(format!("{}.{extension}", preset.name), text)])
    };
    let mut files = match target {
        Target::Compose => compose_files(preset)?,
        Target::Kubernetes => kubernetes::files(preset, &token)?,
        Target::Graphml => return Ok(network_file("graphml", preset.to_network().to_graphml())),
        Target::Csv => return Ok(network_file("csv", preset.to_network().to_csv())),
    };
    files.insert(TOKEN_FILE.to_owned(), format!("{TOKEN_VARIABLE}={token}\n"));
    Ok(files)
}

/// Generates a Docker Compose file, and a configuration file for each node, keyed by their names.
fn compose_files(preset: &Preset) -> Result<BTreeMap<String, String>, ExportError> {
    let name = |node: u32| format!("n{node}");
    let service = |node: u32| {
        let ports =
            [PORT, RPC_PORT].map(|port| format!("127.0.0.1:{}:{port}", u32::from(port) + node));
        json!({
            "image": IMAGE,
            "command": ["node", "--headless", "--config", "/config/node.toml"],
            "hostname": name(node),
            "user": format!("{USER}:{USER}"),
            "read_only": true,
            "cap_drop": ["ALL"],
            "security_opt": ["no-new-privileges:true"],
            "env_file": TOKEN_FILE,
            // SELinux lets containers read only what has their label, which `z` adds.
            "volumes": [
                format!("./config/{}.toml:/config/node.toml:ro,z", name(node)),
                format!("{}:/data", name(node)),
            ],
            // The ports are published only on loopback, where `rumormill watch` connects.
            "ports": ports,
            "healthcheck": {
                "test": ["CMD", "/rumormill", "status", "/data"],
                "interval": "10s",
                "timeout": "5s",
                "start_period": "10s",
            },
            "restart": "unless-stopped",
        })
    };
    let nodes = 0..preset.nodes.count;
    let services: BTreeMap<_, _> = nodes.clone().map(|node| (name(node), service(node))).collect();
    let volumes: BTreeMap<_, _> = nodes.map(|node| (name(node), json!({}))).collect();
    // Volumes are named after the project and their keys, so changing either would leave the data
    // of an earlier export behind.
    let project = json!({ "name": project_name(preset), "services": services, "volumes": volumes });
    let configs = (0..)
        .zip(node_files(preset, name)?)
        .map(|(node, text)| (format!("config/{}.toml", name(node)), text));
    Ok(std::iter::once((COMPOSE_FILE.to_owned(), yaml(&project)?)).chain(configs).collect())
}

/// Writes files to a directory, which is created if necessary. Replaces existing files only with
/// `force`.
pub(crate) fn write(
    files: &BTreeMap<String, String>,
    directory: &Path,
    force: bool,
) -> Result<(), ExportError> {
    if !force
        && let Some(existing) = files
            .keys()
            .map(|name| directory.join(name))
            .find(|path| path.symlink_metadata().is_ok())
    {
        return Err(ExportError::Exists(existing));
    }

    let mut created = Vec::new();
    for (name, text) in files {
        let path = directory.join(name);
        if let Err(reason) = write_file(&path, text, directory, force) {
            // A part of an export is of no use, and would be in the way of the next try.
            for path in created {
                let _ = std::fs::remove_file(path);
            }
            return Err(ExportError::Write { path, reason });
        }
        if !force {
            created.push(path);
        }
    }
    Ok(())
}

/// Writes one file of an export to `path`, which is in `directory` or a folder of it. A file with
/// the token stays private.
fn write_file(path: &Path, text: &str, directory: &Path, force: bool) -> std::io::Result<()> {
    let parent = path.parent().unwrap_or(directory);
    std::fs::create_dir_all(parent)?;

    let has_token = text.contains(TOKEN_VARIABLE);
    if !force {
        private_file::create(path, escape_unprintable(text).as_bytes())?;
    } else if has_token {
        private_file::replace(path, text.as_bytes())?;
    } else {
        file::write(path, text)?;
    }
    if has_token {
        return Ok(());
    }

    // The other files are made readable for the user in a container, whatever the umask is.
    make_readable(path, 0o644)?;
    if parent != directory {
        make_readable(parent, 0o755)?;
    }
    Ok(())
}

#[cfg(unix)]
fn make_readable(path: &Path, mode: u32) -> std::io::Result<()> {
    std::fs::set_permissions(path, std::os::unix::fs::PermissionsExt::from_mode(mode))
}

#[cfg(not(unix))]
fn make_readable(_: &Path, _: u32) -> std::io::Result<()> {
    Ok(())
}

fn yaml(value: &impl Serialize) -> Result<String, ExportError> {
    serde_saphyr::to_string(value).map_err(|error| ExportError::Format(error.to_string()))
}

#[cfg(test)]
mod tests;
