//! What `rumormill status` says about nodes and clusters that don't run, or are frozen.

use super::other_nodes::OtherNodes;
use crate::error::CliError;
use crate::local::journal::{self, Ending};
use crate::local::roster::Stopped;
use crate::local::{self, Description, Query, unreachable};
use crate::output::{align, time_zone, write_stdout};
use crate::rpc::client::ClientError;
use crate::session::log;
use rumormill_node::proto::Time;
use rumormill_node::store::identity;
use rumormill_node::store::limits::KEY_FILE;
use rumormill_node::util::sanitize;
use rumormill_scenario::run::{SavedNetwork, system_time};
use rumormill_scenario::values::{format, shell};
use serde_json::{Value, json};
use std::path::Path;
use std::process::ExitCode;

/// The number of log lines that `rumormill status` shows for a stopped node.
const LOG_LINES: usize = 10;

/// Reports on a node that couldn't be reached, if it has ended and is one of the user's or is named
/// by its directory. Otherwise returns the error.
pub(super) fn explain(
    error: ClientError,
    node: Option<&str>,
    is_json: bool,
) -> Result<ExitCode, CliError> {
    if let Some(cluster) = node.and_then(Query::cluster) {
        if !local::is_in_use(&cluster.directory) {
            write_stdout(&stopped_cluster(&cluster.directory, is_json)?);
        }
        // The error names the command that resumes the cluster.
        return Err(error.into());
    }

    if let ClientError::Unreachable { node, is_refused: false, .. } = &error
        && let Some(local) = local::find(&Query::node(node)).on_roster()
        && let Some(silence) = unreachable::frozen_since(&local)
    {
        return Err(CliError::Runtime(format!(
            "{error}. Its process exists, but has given no sign of life {silence}"
        )));
    }

    match node {
        Some(node) => explain_named(error, node, is_json),
        None => explain_unnamed(error, is_json),
    }
}

/// Reports on the node that the user has named, if it has ended. Otherwise returns the error.
fn explain_named(error: ClientError, node: &str, is_json: bool) -> Result<ExitCode, CliError> {
    let is_absent = matches!(
        error,
        ClientError::Unreachable { is_refused: true, .. } | ClientError::NotANode { .. }
    );
    if !is_absent {
        return Err(error.into());
    }

    if let Some(stopped) = find(node) {
        print_report(&stopped, is_json);
        return Ok(ExitCode::FAILURE);
    }

    // The argument may be the directory of a node that isn't on the user's roster.
    if !matches!(Query::node(node), Query::Address(_))
        && let Some(report) = unlisted(Path::new(node), is_json)?
    {
        write_stdout(&report);
        return Ok(ExitCode::FAILURE);
    }
    Err(error.into())
}

/// Handles the error of a bare `rumormill status`. If no node answers and exactly one has crashed,
/// this reports on that one. Otherwise it adds the user's other nodes to the error.
fn explain_unnamed(error: ClientError, is_json: bool) -> Result<ExitCode, CliError> {
    let answered = match &error {
        ClientError::SeveralNodes(names) => names.as_slice(),
        _ => &[],
    };
    let OtherNodes { crashed, running } = OtherNodes::beside_all(answered);

    if let (ClientError::NoNode, [only]) = (&error, crashed.as_slice()) {
        print_report(only, is_json);
        // The error mentions the nodes that run but can't be asked.
        return if running.is_empty() { Ok(ExitCode::FAILURE) } else { Err(error.into()) };
    }

    let mut text = error.explain();
    if !crashed.is_empty() {
        let list: Vec<String> =
            crashed.iter().map(|node| format!("{} {}", node.entry.label(), ending(node))).collect();
        text.push_str(&sanitize(&format!(". Down: {}", list.join("; "))));
    }
    if answered.is_empty() {
        return Err(CliError::Runtime(text));
    }

    // Several nodes have answered, so the user has to name one.
    for other in running {
        text.push_str(&format!("\n{other}"));
    }
    Err(CliError::Usage(text))
}

fn print_report(node: &Stopped, is_json: bool) {
    let report = if is_json { format!("{:#}\n", to_json(node)) } else { describe(node) };
    write_stdout(&report);
}

/// Builds a status report from the data directory of a stopped node that isn't on the user's
/// roster, such as a system service. It lacks the name and the address, which only the roster has.
fn unlisted(directory: &Path, is_json: bool) -> Result<Option<String>, CliError> {
    if journal::is_forbidden(directory) {
        let text = format!(
            "you lack the permission to read {}. Ask as its owner, or with sudo",
            directory.display()
        );
        return Err(CliError::Runtime(sanitize(&text)));
    }
    let Some(Ending { at, reason, is_clean }) = Ending::in_directory(directory) else {
        return Ok(None);
    };
    let id = identity::load(&directory.join(KEY_FILE)).ok().flatten().map(|keys| keys.node_id());
    let absolute = std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());

    if is_json {
        let status = json!({
            "name": null,
            "id": id,
            "address": null,
            "state": "down",
            "healthy": false,
            "health": reason,
            "stopped_at": at.as_millis(),
            "stopped_cleanly": is_clean,
            "directory": absolute.to_string_lossy(),
        });
        return Ok(Some(format!("{status:#}\n")));
    }

    let state = if is_clean { "" } else { "down: " };
    let mut lines =
        vec![format!("{} · {state}{}", directory.display(), dated(&reason, at)), String::new()];
    lines.extend(id.map(|id| format!("id         {id}")));
    lines.push(format!("directory  {}", absolute.display()));
    lines.extend(last_log_lines(directory));
    Ok(Some(lines.iter().map(|line| sanitize(line) + "\n").collect()))
}

/// Builds a status report for a stopped cluster, with the preset and the nodes that it will resume
/// with.
fn stopped_cluster(directory: &Path, is_json: bool) -> Result<String, CliError> {
    const HEALTH: &str = "not running";

    let Some(description) = Description::read(directory)? else { return Ok(String::new()) };
    let preset = description.preset(directory, &[])?;
    let absolute = std::path::absolute(directory).unwrap_or_else(|_| directory.to_owned());

    let mut nodes = Vec::new();
    for (index, port) in (0..).zip(description.network.iter().flat_map(SavedNetwork::ports)) {
        if let Some(port) = port {
            nodes.push((preset.node_name(index), port));
        }
    }

    if is_json {
        let nodes: Vec<Value> =
            nodes.iter().map(|(name, port)| json!({ "name": name, "port": port })).collect();
        let status = json!({
            "state": "down",
            "healthy": false,
            "health": HEALTH,
            "directory": absolute.to_string_lossy(),
            "preset": preset.name,
            "nodes": nodes,
        });
        return Ok(format!("{status:#}\n"));
    }

    let nodes: Vec<String> = nodes.iter().map(|(name, port)| format!("{name} ({port})")).collect();
    let lines = [
        format!("cluster · {HEALTH}"),
        String::new(),
        format!("preset     {}, seed {}", preset.name, preset.seed),
        format!(
            "nodes      {}",
            if nodes.is_empty() { "none has started".to_owned() } else { nodes.join(", ") }
        ),
        format!("directory  {}", absolute.display()),
        String::new(),
    ];
    Ok(lines.iter().map(|line| sanitize(line) + "\n").collect())
}

/// Runs `status NODE --dismiss`: removes a stopped node from the roster, so that it is no longer
/// listed.
pub(super) fn dismiss(node: &str) -> Result<ExitCode, CliError> {
    let stopped = find(node).ok_or_else(|| {
        CliError::Runtime(format!("--dismiss: {node:?} is not one of your stopped nodes"))
    })?;
    stopped.entry.remove().map_err(|error| CliError::Runtime(format!("--dismiss: {error}")))?;
    write_stdout(&format!(
        "{} is hidden until it starts again; its data stays\n",
        sanitize(&stopped.entry.label())
    ));
    Ok(ExitCode::SUCCESS)
}

fn find(node: &str) -> Option<Stopped> {
    local::find(&Query::node(node)).stopped()
}

/// Formats a table of crashed nodes, with a row that says how and when each one ended.
pub(super) fn table(nodes: &[Stopped]) -> String {
    let rows: Vec<_> =
        nodes.iter().map(|node| vec![sanitize(&node.entry.label()), ending(node)]).collect();
    align(&rows, |_| false)
}

/// Appends the time and the age to a reason: `crashed or was killed at 14:32:07, 3m 02s ago`.
fn dated(reason: &str, at: Time) -> String {
    let now = system_time();
    format!(
        "{reason} at {}, {} ago",
        time_zone::LOCAL.date_and_time(at, now),
        format::duration(now.since(at))
    )
}

fn ending(node: &Stopped) -> String {
    dated(&node.reason, node.at)
}

/// Returns the last lines of a node's log under a blank line and a title, or nothing if the log is
/// empty.
fn last_log_lines(directory: &Path) -> Vec<String> {
    let log = log::last_lines(directory);
    let mut lines =
        if log.is_empty() { Vec::new() } else { vec![String::new(), "last log lines".to_owned()] };
    for (at, _, text) in &log[log.len().saturating_sub(LOG_LINES)..] {
        lines.push(format!("  {}  {text}", time_zone::LOCAL.date_and_time(*at, system_time())));
    }
    lines
}

fn describe(node: &Stopped) -> String {
    let Stopped { entry, is_clean, .. } = node;
    let state = if *is_clean { "" } else { "down: " };
    let mut lines = vec![
        format!("{} · {state}{}", entry.label(), ending(node)),
        String::new(),
        format!("address    {}", entry.address),
        format!("id         {}", entry.id),
        format!("directory  {}", entry.directory.display()),
    ];

    lines.extend(last_log_lines(&entry.directory));
    if !is_clean {
        let dismiss = shell::join(&["rumormill", "status", &entry.source(), "--dismiss"]);
        lines.extend([String::new(), format!("Start it again, or hide it with `{dismiss}`.")]);
    }
    lines.iter().map(|line| sanitize(line) + "\n").collect()
}

pub(super) fn to_json(node: &Stopped) -> Value {
    json!({
        "name": node.entry.run_info().nodes.first(),
        "id": node.entry.id,
        "address": node.entry.address,
        "state": "down",
        "healthy": false,
        "health": node.reason,
        "stopped_at": node.at.as_millis(),
        "stopped_cleanly": node.is_clean,
        "directory": node.entry.directory.to_string_lossy(),
    })
}
