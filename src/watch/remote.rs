//! Follows nodes through their RPC servers.

use super::NodeCommands;
use crate::local::journal::Ending;
use crate::local::{self, Query, roster};
use crate::rpc::client::{Client, ClientError, Subscription};
use crate::session::log;
use rumormill_node::proto::Time;
use rumormill_scenario::class::{Aggregator, OfflineNode, SourceName};
use rumormill_scenario::recording::peek;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::Incident;
use serde_json::value::RawValue;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

/// The time between the first attempts to reconnect to a watched node. It doubles with each
/// failure.
const MIN_BACKOFF: Duration = Duration::from_secs(1);
/// The longest time between two attempts to reconnect to a watched node.
const MAX_BACKOFF: Duration = Duration::from_secs(4);
/// How long a watched node may send no events before it is probed. A node reports its traffic every
/// second, but a cluster may just be paused.
const IDLE_BEFORE_PROBE: Duration = Duration::from_secs(2);
/// The timeout for the probe of a node that has stopped sending events.
const PROBE_TIMEOUT: Duration = Duration::from_millis(1_500);
/// The length of a pause in a new subscription's events that is taken as the end of its initial
/// state. A server that sends no `history` line doesn't mark that end.
const END_OF_STATE_PAUSE: Duration = Duration::from_millis(200);
/// The longest time for which a new subscription's events are treated as its initial state, if the
/// server doesn't mark where that state ends.
const END_OF_STATE_TIMEOUT: Duration = Duration::from_secs(2);
/// How much earlier than a crash its recorded time can be, because it is dated at the node's last
/// heartbeat.
const HEARTBEAT_SLACK: Duration = Duration::from_secs(3);
/// Interval at which the list of the user's nodes is read.
pub(super) const SEARCH_INTERVAL: Duration = Duration::from_secs(1);

/// Returns the user's nodes on this machine by port: those that run, and those that have crashed
/// lately. If none runs, the user's clusters too.
pub(super) fn own_nodes() -> Vec<String> {
    let found = local::find(&Query::Any);
    let crashed = found.crashed(system_time());
    let mut servers = found.servers();
    if servers.iter().any(|server| server.endpoint.node.is_some()) {
        servers.retain(|server| server.endpoint.node.is_some());
    }
    local::prefer_requested(&mut servers, |server| &server.endpoint);

    let mut nodes: Vec<_> = servers.iter().map(|server| server.endpoint.name()).collect();
    nodes.extend(crashed.iter().map(|node| node.entry.source()));
    nodes.sort_by_cached_key(|name| (name.len(), name.clone()));
    nodes.dedup();
    nodes
}

/// Polls [`own_nodes`] forever, and follows each node that isn't among the `known` ones.
pub(super) async fn follow_new(
    mut known: BTreeSet<String>,
    token: Option<String>,
    aggregator: Aggregator,
    commands: NodeCommands,
) {
    loop {
        sleep(SEARCH_INTERVAL).await;
        for node in tokio::task::spawn_blocking(own_nodes).await.unwrap_or_default() {
            if known.insert(node.clone()) {
                aggregator.add(&SourceName::Server(node.clone()));
                tokio::spawn(follow(node, token.clone(), aggregator.clone(), commands.clone()));
            }
        }
    }
}

/// Follows a node, and connects again whenever the connection is lost.
pub(crate) async fn follow(
    node: String,
    token: Option<String>,
    aggregator: Aggregator,
    commands: NodeCommands,
) {
    let mut watched = Watched {
        source: SourceName::Server(node.clone()),
        aggregator,
        was_local: false,
        outage: None,
        subscribed_at: None,
        ended_at: None,
    };
    commands.set(&node, None).await;

    let mut backoff = MIN_BACKOFF;
    let mut last_failure = None;
    loop {
        let began = Instant::now();
        let attempt = async {
            let client = Arc::new(Client::connect(Some(&node), token.clone()).await?);
            commands.set(&node, Some(Arc::clone(&client))).await;
            watched.forward(&client).await
        };
        // A connection that merely ends is no failure. Only the next attempt tells why it did.
        let failure = attempt.await.err().map(|error| watched.outage_of(error));
        commands.set(&node, None).await;

        let has_failed_twice = failure.is_some() && last_failure.is_some();
        backoff = if has_failed_twice { (backoff * 2).min(MAX_BACKOFF) } else { MIN_BACKOFF };

        // If a stopped node fails in a new way, wait for one more attempt before reporting that. It
        // may be starting again, and have no server yet.
        let may_be_starting =
            matches!(last_failure, Some(Outage::Stopped(_))) && failure != last_failure;
        if let Some(outage) = &failure
            && !may_be_starting
        {
            watched.report(outage.clone());
        }

        last_failure = failure;
        sleep_until(began + backoff).await;
    }
}

/// Why a node is not watched at the moment.
#[derive(Clone, PartialEq, Eq)]
enum Outage {
    Stopped(String),
    /// The node doesn't answer, for this reason, but may still be running.
    Silent(String),
}

/// The state of one watched node, which outlasts its connections.
struct Watched {
    source: SourceName,
    aggregator: Aggregator,
    /// Whether the node has been seen running on this machine.
    was_local: bool,
    /// The outage that the dashboard currently shows for the node, if any.
    outage: Option<Outage>,
    /// When the last subscription began.
    subscribed_at: Option<Time>,
    /// When the node's last run ended, as last read from its data directory.
    ended_at: Option<Time>,
}

impl Watched {
    /// Decides from a failed connection attempt whether the node has stopped or is only silent.
    fn outage_of(&self, error: ClientError) -> Outage {
        match error {
            ClientError::Unreachable { is_refused: true, .. } | ClientError::NotANode { .. }
                if self.was_local =>
            {
                Outage::Stopped("its process has ended".to_owned())
            }
            ClientError::Unreachable { is_refused: true, .. } | ClientError::NotANode { .. }
                if let Some(ending) = Ending::in_directory(Path::new(&self.source.to_string())) =>
            {
                Outage::Stopped(ending.reason)
            }
            ClientError::Unreachable { is_refused: true, reason, .. } => Outage::Stopped(reason),
            ClientError::NotANode { .. } => {
                Outage::Stopped("no node runs in this directory".to_owned())
            }
            ClientError::Unreachable { reason, .. } => Outage::Silent(reason),
            error => Outage::Silent(error.to_string()),
        }
    }

    /// Shows a watched node's outage on the dashboard, unless the same outage is already shown.
    fn report(&mut self, outage: Outage) {
        let outage = self.explain(outage);
        if self.outage.as_ref() == Some(&outage) {
            return;
        }

        match &outage {
            Outage::Stopped(reason) => self.aggregator.on_lost(&self.source, reason),
            Outage::Silent(reason) => self.aggregator.on_silent(&self.source, reason),
        }
        self.outage = Some(outage);
    }

    /// Checks the data directory of a watched local node for the cause of an outage. If it shows
    /// that the node has stopped, this updates the dashboard and returns that more precise reason.
    fn explain(&mut self, outage: Outage) -> Outage {
        let Some(local) = local::find(&Query::node(&self.source.to_string())).on_roster() else {
            return outage;
        };
        let Some(entry) = &local.entry else { return outage };

        // Ignore an end from before the subscription. It is that of an earlier run, or of an
        // earlier node on this port.
        if let Some(stopped) = local.stopped()
            && self.subscribed_at.is_none_or(|at| stopped.at + HEARTBEAT_SLACK >= at)
        {
            if self.ended_at != Some(stopped.at) {
                self.show_offline(entry, stopped.journal);
                self.ended_at = Some(stopped.at);
            }
            return Outage::Stopped(stopped.reason);
        }

        // Show what the roster knows about a node that has been frozen all along, or it would not
        // even have a name.
        let is_first_report = self.subscribed_at.is_none() && self.outage.is_none();
        if is_first_report && matches!(outage, Outage::Silent(_)) {
            self.show_offline(entry, entry.journal());
        }
        outage
    }

    /// Shows an unreachable node on the dashboard, using the files in its data directory. The last
    /// lines of its log are added only if the dashboard has none yet.
    fn show_offline(&self, entry: &roster::Entry, incidents: Vec<Incident>) {
        let has_log = self.subscribed_at.is_some() || self.ended_at.is_some();
        let log = if has_log { Vec::new() } else { log::last_lines(&entry.directory) };
        let node = OfflineNode { id: entry.id, address: entry.address, incidents, log };
        self.aggregator.on_offline(&self.source, entry.run_info(), node);
    }

    /// Passes events on until the connection ends, or until the node answers again after a silence:
    /// only a new subscription tells what has happened meanwhile.
    async fn forward(&mut self, client: &Client) -> Result<(), ClientError> {
        let (state, mut events) = subscribe(client).await?;
        self.was_local =
            local::is_own(&client.endpoint) || Path::new(&self.source.to_string()).is_dir();
        self.aggregator.attach(
            &self.source,
            &state.iter().map(|line| line.get()).collect::<Vec<_>>(),
            self.was_local,
        );
        drop(state);
        self.outage = None;
        self.subscribed_at = Some(system_time());

        loop {
            let was_silent = self.outage.is_some();
            match timeout(IDLE_BEFORE_PROBE, events.next()).await {
                Ok(Ok(_)) if was_silent => return Ok(()),
                Ok(Ok(line)) => self.aggregator.on_line(&self.source, line.get()),
                Ok(Err(_)) => return Ok(()),
                // No event has arrived for a while, so check whether the node still answers calls.
                Err(_) => {
                    let has_answered = timeout(PROBE_TIMEOUT, client.sync_status()).await.is_ok();
                    if !has_answered {
                        let reason = "it may be frozen, or the network may have failed";
                        self.report(Outage::Silent(reason.to_owned()));
                    } else if was_silent {
                        return Ok(());
                    }
                }
            }
        }
    }
}

/// Subscribes to a server's events. Returns the lines that describe its history and its current
/// state, and the subscription for those that follow.
async fn subscribe(client: &Client) -> Result<(Vec<Box<RawValue>>, Subscription), ClientError> {
    // A single node ends its current state with a `history` line.
    if let Ok(mut events) = client.events_with_history().await {
        let mut lines = Vec::new();
        loop {
            let line = events.next().await?;
            let is_history =
                peek(line.get().as_bytes()).is_some_and(|(_, name)| name == b"history");
            lines.push(line);
            if is_history {
                return Ok((lines, events));
            }
        }
    }

    // A cluster doesn't mark that end, so take the first pause for it.
    let mut events = client.events().await?;
    let mut lines = vec![events.next().await?];
    let deadline = Instant::now() + END_OF_STATE_TIMEOUT;
    while Instant::now() < deadline {
        let end_of_pause = deadline.min(Instant::now() + END_OF_STATE_PAUSE);
        let Ok(line) = timeout_at(end_of_pause, events.next()).await else { break };
        lines.push(line?);
    }
    Ok((lines, events))
}
