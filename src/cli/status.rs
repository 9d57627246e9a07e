//! `rumormill status`: a running node on one screen, and a health check.

use super::other_nodes::OtherNodes;
use super::remote::TokenArguments;
use super::{node_list, readiness, stopped, wait_time};
use crate::config::values;
use crate::error::CliError;
use crate::lookup::{self, Query};
use crate::output::{align, time_zone, write_stderr, write_stdout};
use crate::rpc::client::{Client, ClientError};
use crate::rpc::{MissingPeer, NodeStatus, Overview, PeerInfo, SyncStatus};
use crate::session::start_runtime;
use rumormill_node::chain::BlockId;
use rumormill_node::proto::Time;
use rumormill_node::util::sanitize;
use rumormill_scenario::state::model::EndedBy;
use rumormill_scenario::system_time;
use rumormill_scenario::values::{format, shell};
use serde_json::{Value, json};
use std::fmt::Write;
use std::io::{self, IsTerminal};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct StatusArguments {
    /// Node to use: a local port, HOST:PORT, a data directory or a name [default: the only one
    /// that's running, or else a list]
    #[arg(value_name = "NODE", group = "which")]
    node: Option<String>,
    /// The time, in `status NODE --wait TIME`
    #[arg(value_name = "TIME", hide = true)]
    second_word: Option<String>,
    /// Same as NODE, for consistency with the other commands
    #[arg(long = "node", value_name = "NODE", group = "which")]
    node_option: Option<String>,
    /// Print JSON
    #[arg(long)]
    json: bool,
    /// Wait up to this long for the node, or all of a cluster's running nodes, to answer and catch
    /// up [default: 1m]
    #[arg(
        long,
        value_name = "TIME",
        value_parser = values::duration,
        num_args = 0..=1,
        require_equals = true
    )]
    #[expect(clippy::option_option, reason = "clap's type for an option whose value is optional")]
    wait: Option<Option<Duration>>,
    /// Stop listing a node that isn't running, here and in `watch`, until it starts again
    #[arg(long, requires = "which", conflicts_with_all = ["json", "wait"])]
    dismiss: bool,
    #[command(flatten)]
    token: TokenArguments,
}

const EXAMPLES: &str = "\
Examples:
  Ask the only node on this machine, or the one on port 8081:
    rumormill status
    rumormill status 8081
  Ask a node on another machine:
    rumormill status 192.168.1.7:8080 --token-file token
  Wait for the cluster in the directory lab:
    rumormill status lab --wait=30s
  List the connections:
    rumormill status --json | jq .connections

The exit code is 0 if the node and the network around it are healthy, and otherwise 1. With \
--wait, it is 1 only if the time runs out.";

/// The number of recent events that `rumormill status` lists.
const EVENTS: usize = 10;
/// The number of rows from which a status report may scroll its first line off a small screen.
const SMALL_SCREEN: usize = 21;

impl StatusArguments {
    /// Returns the node that the arguments name, and how long to wait for it.
    fn node_and_wait(&self) -> Result<(Option<&str>, Option<Duration>), CliError> {
        let mut words: Vec<&str> =
            self.node.iter().chain(&self.second_word).map(String::as_str).collect();
        let wait = match self.wait {
            Some(None) => Some(wait_time::take(&mut words)?),
            wait => wait.flatten(),
        };

        if let [_, extra] = words[..] {
            let error = format!(
                "unexpected argument {extra:?}: name one node, and write a time with its unit, as \
                 in --wait=30s"
            );
            return Err(CliError::Usage(error));
        }
        Ok((words.pop().or(self.node_option.as_deref()), wait))
    }
}

pub(super) fn run(arguments: &StatusArguments) -> Result<ExitCode, CliError> {
    let (node, wait) = arguments.node_and_wait()?;
    if arguments.dismiss {
        return stopped::dismiss(node.unwrap_or_default());
    }

    let token = arguments.token.read()?;
    start_runtime(1)?.block_on(async {
        let client = match wait {
            Some(limit) => readiness::wait(node, token, limit).await?,
            None => match Client::connect(node, token).await {
                Ok(client) => client,
                Err(ClientError::SeveralNodes(nodes)) if node.is_none() && !arguments.json => {
                    return list(nodes).await;
                }
                Err(error) => return stopped::explain(error, node, arguments.json),
            },
        };
        let (status, json) = client.node_status_with_json().await?;
        let others = match node {
            None => OtherNodes::beside_all(&[client.endpoint.name()]),
            Some(_) if lookup::is_own(&client.endpoint) => OtherNodes::beside_named(),
            // The nodes on this machine say nothing about one elsewhere.
            Some(_) => OtherNodes::default(),
        };

        if arguments.json {
            write_stdout(&json_report(json, &client, &others).await);
        } else {
            print_report(&report(&status, &client, &others).await, &status, node);
        }
        Ok(if status.healthy || wait.is_some() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
    })
}

/// Lists several nodes. Without a terminal it also fails, because a script that expects one node's
/// report mustn't take the list for that.
async fn list(nodes: Vec<String>) -> Result<ExitCode, CliError> {
    let exit_code = node_list::print(&nodes).await;
    if io::stdout().is_terminal() {
        return Ok(exit_code);
    }
    stopped::explain(ClientError::SeveralNodes(nodes), None, false)
}

/// Prints a status report. A long one ends with its first line again, which may have scrolled away.
fn print_report(report: &str, status: &NodeStatus, node: Option<&str>) {
    write_stdout(report);
    if report.lines().count() < SMALL_SCREEN {
        return;
    }

    if io::stdout().is_terminal() {
        write_stdout(&format!("\n{}\n", verdict(status)));
    } else if !io::stderr().is_terminal() {
        // Somebody may be reading both streams in a log. At a terminal, a user who filters the
        // report wants no more.
        let words: Vec<&str> = ["watch"].into_iter().chain(node).collect();
        write_stderr(format_args!(
            "\nStatus of {}\nNext, follow it live: {} {}",
            verdict(status),
            shell::program(),
            shell::join(&words)
        ));
    }
}

/// Builds the JSON status report: the result of `node_status`, followed by that of `net_peers`, the
/// user's other nodes, and the node's resource usage.
async fn json_report(mut status: Value, client: &Client, others: &OtherNodes) -> String {
    if let Some(fields) = status.as_object_mut() {
        fields.insert("connections".to_owned(), client.net_peers_json().await.unwrap_or_default());
        fields
            .insert("down_nodes".to_owned(), others.crashed.iter().map(stopped::to_json).collect());

        let overview = client.node_overview().await.ok();
        fields.insert(
            "bytes_sent".to_owned(),
            overview.as_ref().and_then(|overview| overview.bytes_sent).into(),
        );
        fields.insert(
            "disk_bytes".to_owned(),
            overview.and_then(|overview| overview.disk_bytes).into(),
        );

        let running = others
            .running
            .iter()
            .map(|other| json!({ "name": other.name, "text": other.to_string() }));
        fields.insert("other_nodes".to_owned(), running.collect());
    }
    format!("{status:#}\n")
}

/// Builds the text of the status report. The sections that need `node_overview` are omitted for
/// nodes of earlier versions, which lack it.
async fn report(status: &NodeStatus, client: &Client, others: &OtherNodes) -> String {
    let overview = client.node_overview().await.ok();
    let peers = client.net_peers().await.unwrap_or_default();
    let mut text = describe(status, overview.as_ref(), &client.endpoint.address);
    let mut section = |title: &str, body: String| {
        if !body.is_empty() {
            text.push_str(&format!("\n{title}\n"));
            text.extend(body.lines().map(|line| format!("  {}\n", line.trim_end())));
        }
    };
    section("peers", peer_table(&peers));
    if let Some(own @ Overview { missing_peers, events, .. }) = &overview {
        let mut missing = Vec::new();
        for peer in missing_peers {
            missing.push(vec![sanitize(&peer.label), sanitize(&absence(peer, own, client).await)]);
        }
        section("missing peers", align(&missing, |_| false));
        let time =
            |millis| time_zone::LOCAL.date_and_time(Time::from_millis(millis), system_time());
        let events: Vec<_> = events
            .iter()
            .take(EVENTS)
            .map(|event| vec![time(event.time), sanitize(&event.text)])
            .collect();
        section("last events", align(&events, |column| column == 0));
    }
    section("problems", status.problems.iter().map(|problem| sanitize(problem) + "\n").collect());
    for (title, lines) in others.sections() {
        section(title, lines);
    }
    text
}

fn peer_table(peers: &[PeerInfo]) -> String {
    let unknown = || "?".to_owned();
    let row = |peer: &PeerInfo| {
        let ping =
            peer.rtt_ms.and_then(|millis| Duration::try_from_secs_f64(millis / 1_000.0).ok());
        vec![
            sanitize(&peer.label),
            sanitize(&peer.address),
            seconds(peer.connected),
            format!(
                "{}{}",
                if peer.height_is_lower_bound { ">=" } else { "" },
                format::exact(peer.height)
            ),
            peer.silent.map_or_else(
                || ping.map_or_else(unknown, format::millis),
                |time| format!("silent {}", seconds(time)),
            ),
            format!("{:+}", peer.reputation.round() as i32),
            peer.rate_in.map_or_else(unknown, format::bytes),
            peer.rate_out.map_or_else(unknown, format::bytes),
            sanitize(peer.trouble.as_deref().unwrap_or_default()),
        ]
    };
    let titles =
        ["name", "address", "connected", "height", "ping", "reputation", "in/s", "out/s", ""]
            .map(str::to_owned);
    let rows: Vec<_> = [titles.to_vec()]
        .into_iter()
        .chain(peers.iter().filter(|peer| peer.ready).map(row))
        .collect();
    if rows.len() > 1 { align(&rows, |column| (2..8).contains(&column)) } else { String::new() }
}

/// Explains why a peer is missing, and when it will be dialed again.
async fn absence(peer: &MissingPeer, own: &Overview, client: &Client) -> String {
    let state = match peer.state.as_str() {
        "left" => format!(
            "{} {} ago",
            peer.ended_by.unwrap_or(EndedBy::Network).verb(),
            seconds(peer.age)
        ),
        "refused" => "not reached".to_owned(),
        state => state.to_owned(),
    };
    let other = if peer.has_other_chain { overview_at(&peer.address, client).await } else { None };
    let reason = other.and_then(|other| mismatch(own, &other)).or(peer.reason.clone());
    let reason = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    let next = peer
        .next_attempt
        .map(|left| format!("; next attempt in {}", seconds(left.max(1))))
        .unwrap_or_default();
    format!("{state}{reason}{next}")
}

/// Fetches the overview of the user's node at `address`, if the node of `client` is on this machine
/// too. Peers don't reveal the names of their networks, so this is the only way to learn them.
async fn overview_at(address: &str, client: &Client) -> Option<Overview> {
    let servers = lookup::find(&Query::node(address)).servers();
    let is_own_node = servers.iter().any(|server| server.endpoint.node.as_deref() == Some(address));
    if !is_own_node || !lookup::is_own(&client.endpoint) {
        return None;
    }
    Client::connect(Some(address), None).await.ok()?.node_overview().await.ok()
}

/// Describes how another node's `--network` or `--chain` differs from this one's, as in
/// `it has --network monday, this node no --network`.
fn mismatch(own: &Overview, other: &Overview) -> Option<String> {
    let settings =
        [("--network", &other.network, &own.network), ("--chain", &other.chain, &own.chain)];
    let (flag, theirs, ours) = settings.into_iter().find(|(_, theirs, ours)| theirs != ours)?;
    let [theirs, ours] = [theirs, ours].map(|value| {
        value.as_ref().map_or_else(|| format!("no {flag}"), |value| format!("{flag} {value}"))
    });
    Some(format!("it has {theirs}, this node {ours}"))
}

fn seconds(count: u64) -> String {
    format::duration(Duration::from_secs(count))
}

fn sync_line(sync: &SyncStatus) -> String {
    let left =
        sync.seconds_left.map(|left| format!(", {} left", seconds(left))).unwrap_or_default();
    format!("{}{left}", sync.summary.as_deref().unwrap_or_default())
}

/// Formats the first line of a status report, with the node's name and health: `alice · healthy`.
fn verdict(status: &NodeStatus) -> String {
    let name = status.label.as_ref().unwrap_or(&status.name);
    sanitize(&format!("{name} · {}", health_phrase(&status.health, &status.state)))
}

/// Turns the machine-readable health string into a phrase: `healthy, syncing` in place of
/// `HEALTHY 1 syncing`.
pub(super) fn health_phrase(health: &str, node_state: &str) -> String {
    match health.strip_prefix("HEALTHY ") {
        Some(_) if node_state == "syncing" => "healthy, syncing".to_owned(),
        Some(details) => format!("healthy, {details}"),
        None => health.to_lowercase(),
    }
}

/// Formats the top of a status report: the verdict, and a labeled line for each fact about the
/// node. `rpc` is the address of the server that answered.
fn describe(status: &NodeStatus, overview: Option<&Overview>, rpc: &str) -> String {
    let mut text = verdict(status) + "\n\n";
    let mut line = |label: &str, value: String| {
        // Writing to a string cannot fail.
        let _ = writeln!(text, "{label:<10} {}", sanitize(&value));
    };
    line(
        "up",
        overview.and_then(|overview| overview.uptime).map_or_else(|| "unknown".to_owned(), seconds),
    );
    line("address", status.address.clone());
    for (label, value) in
        overview.into_iter().flat_map(|it| [("transport", &it.transport), ("network", &it.network)])
    {
        value.iter().for_each(|value| line(label, value.clone()));
    }
    let external = status.external_address.as_deref().unwrap_or_default();
    line(
        "inbound",
        match status.reachability.as_deref() {
            Some("reachable") => format!("reachable at {external}"),
            Some("behind-router") => format!("behind a router or firewall, seen as {external}"),
            Some("blocked") => {
                format!("blocked, seen as {external}: check the firewall and --listen")
            }
            Some("wrong-family") => "its peers use the IP version on which it does not listen: \
                                     use --listen :: for both"
                .to_owned(),
            _ => "unknown: no peer has tested whether the node can be dialed".to_owned(),
        },
    );
    line("rpc", format!("http://{rpc}"));
    line("id", status.id.clone());
    line("version", status.agent.clone());
    let tip = status.tip.parse::<BlockId>().map_or_else(|_| status.tip.clone(), |id| id.short());
    let age = status.block_age.map(|age| format!(", mined {} ago", seconds(age)));
    line("tip", format!("block {} {tip}{}", status.height, age.unwrap_or_default()));
    status.final_height.into_iter().for_each(|height| line("final", format!("block {height}")));
    line("sync", sync_line(&status.sync));
    let punched = if status.punched_peers > 0 {
        format!(", {} by hole punching", status.punched_peers)
    } else {
        String::new()
    };
    line("peers", format!("{} of {}{punched}", status.peers, status.max_peers));
    line("bans", status.bans.to_string());
    line("mempool", format::plural(status.mempool, "transaction", "transactions"));
    line(
        "mining",
        status.mining.map_or_else(|| "no".to_owned(), |tries| format!("{tries} hashes per second")),
    );
    line("balance", format!("{} coins", format::coins(status.balance)));
    if let Some(bytes) = overview.and_then(|overview| overview.bytes_sent) {
        line("sent", format!("{} since the start", format::bytes(bytes)));
    }
    if let Some(bytes) = overview.and_then(|overview| overview.disk_bytes) {
        line("disk", format::bytes(bytes));
    }
    text
}

#[cfg(test)]
mod tests {
    use super::health_phrase;

    #[test]
    fn node_that_syncs_is_not_counted_like_a_cluster() {
        assert_eq!(health_phrase("HEALTHY 1 syncing", "syncing"), "healthy, syncing");
        assert_eq!(health_phrase("HEALTHY 2 syncing", "ok"), "healthy, 2 syncing");
        assert_eq!(health_phrase("DEGRADED no peers", "ok"), "degraded no peers");
    }
}
