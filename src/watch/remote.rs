//! Follows nodes through their RPC servers.

use super::NodeCommands;
use crate::rpc::Endpoint;
use crate::rpc::client::{Client, ClientError, Subscription};
use rumormill_scenario::class::{Aggregator, SourceName};
use rumormill_scenario::recording::peek;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

/// First and longest time between two attempts to connect.
const RETRY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(4));
/// A node reports its traffic every second. After this time without an event it is asked, because a cluster may just be paused.
const QUIET: Duration = Duration::from_secs(2);
/// How long it may take to answer then.
const ANSWER: Duration = Duration::from_millis(1_500);
/// A server without a history does not tell where its current state ends. That is at the first such pause, or else after such a time.
const END_OF_STATE: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(2));
/// Interval at which the list of the user's nodes is read.
const SEARCH: Duration = Duration::from_secs(1);

/// The user's running nodes on this machine by port, or else the user's clusters. Nodes and clusters are on different chains.
pub(super) fn own_nodes() -> Vec<String> {
    let (mut servers, mut clusters): (Vec<_>, Vec<_>) = Endpoint::all().into_iter().partition(|server| server.node.is_some());
    if servers.is_empty() {
        Endpoint::prefer_requested(&mut clusters, |cluster| cluster);
        servers = clusters;
    }

    let mut nodes: Vec<_> = servers.iter().map(Endpoint::name).collect();
    nodes.sort_by_key(|name| (name.len(), name.clone()));
    nodes
}

/// Follows those of [`own_nodes`] that start later than the `known` ones.
pub(super) async fn follow_new(
    mut known: BTreeSet<String>,
    token: Option<String>,
    aggregator: Aggregator,
    commands: NodeCommands,
) {
    loop {
        sleep(SEARCH).await;
        for node in tokio::task::spawn_blocking(own_nodes).await.unwrap_or_default() {
            if known.insert(node.clone()) {
                aggregator.add(&SourceName::Server(node.clone()));
                tokio::spawn(follow(node, token.clone(), aggregator.clone(), commands.clone()));
            }
        }
    }
}

/// Follows a node, and connects again whenever the connection is lost.
pub async fn follow(node: String, token: Option<String>, aggregator: Aggregator, commands: NodeCommands) {
    let mut watched = Watched { source: SourceName::Server(node.clone()), aggregator, was_local: false, outage: None };
    commands.set(&node, None).await;
    let (mut pause, mut last_failure) = (RETRY.0, None);
    loop {
        let began = Instant::now();
        let result = async {
            let client = Arc::new(Client::connect(Some(&node), token.clone()).await?);
            commands.set(&node, Some(Arc::clone(&client))).await;
            watched.forward(&client).await
        };
        // Only the next attempt tells why a connection has ended.
        let failure = result.await.err().map(|error| watched.outage_of(error));
        commands.set(&node, None).await;
        pause = if failure.is_some() && last_failure.is_some() { (pause * 2).min(RETRY.1) } else { RETRY.0 };
        // A node that starts again has no server for a moment.
        let may_be_starting = matches!(last_failure, Some(Outage::Stopped(_))) && failure != last_failure;
        failure.iter().filter(|_| !may_be_starting).for_each(|outage| watched.report(outage.clone()));
        last_failure = failure;
        sleep_until(began + pause).await;
    }
}

/// Why a node is not watched at the moment.
#[derive(Clone, PartialEq, Eq)]
enum Outage {
    Stopped(String),
    /// It may still run.
    Silent(String),
}

struct Watched {
    source: SourceName,
    aggregator: Aggregator,
    /// It has run on this machine.
    was_local: bool,
    /// What the dashboard shows.
    outage: Option<Outage>,
}

impl Watched {
    fn outage_of(&self, error: ClientError) -> Outage {
        match error {
            ClientError::Unreachable { is_refused: true, .. } | ClientError::NotANode { .. } if self.was_local => {
                Outage::Stopped("its process has ended".to_owned())
            }
            ClientError::Unreachable { is_refused: true, reason, .. } => Outage::Stopped(reason),
            ClientError::NotANode { .. } => Outage::Stopped("no node runs in this directory".to_owned()),
            ClientError::Unreachable { reason, .. } => Outage::Silent(reason),
            error => Outage::Silent(error.to_string()),
        }
    }

    fn report(&mut self, outage: Outage) {
        match &outage {
            _ if self.outage.as_ref() == Some(&outage) => {}
            Outage::Stopped(reason) => self.aggregator.on_lost(&self.source, reason),
            Outage::Silent(reason) => self.aggregator.on_silent(&self.source, reason),
        }
        self.outage = Some(outage);
    }

    /// Passes events on until the connection ends, or until the node answers again after a silence: only a new subscription tells what
    /// has happened meanwhile.
    async fn forward(&mut self, client: &Client) -> Result<(), ClientError> {
        let (state, mut events) = subscribe(client).await?;
        // A port on loopback can also be a tunnel to another machine.
        let is_listed = Endpoint::all().iter().any(|own| own.address == client.endpoint.address);
        self.was_local = is_listed || Path::new(&self.source.to_string()).is_dir();
        self.aggregator.attach(&self.source, &state.iter().map(|line| line.get()).collect::<Vec<_>>(), self.was_local);
        drop(state);
        self.outage = None;
        loop {
            match timeout(QUIET, events.next()).await {
                Ok(Ok(line)) if self.outage.is_none() => self.aggregator.on_line(&self.source, line.get()),
                Ok(_) => return Ok(()),
                Err(_) => match timeout(ANSWER, client.call::<Value>("sync_status", json!({}))).await {
                    Ok(_) if self.outage.is_some() => return Ok(()),
                    Ok(_) => {}
                    Err(_) => self.report(Outage::Silent("it may be frozen, or the network may have failed".to_owned())),
                },
            }
        }
    }
}

/// Returns the lines that describe the past and the present of a server, and those that follow.
async fn subscribe(client: &Client) -> Result<(Vec<Box<RawValue>>, Subscription), ClientError> {
    // Clusters and earlier versions reject this parameter.
    if let Ok(mut events) = client.subscribe(json!({ "history": true })).await {
        let mut lines: Vec<Box<RawValue>> = Vec::new();
        while lines.last().and_then(|line| peek(line.get().as_bytes())).is_none_or(|(_, name)| name != b"history") {
            lines.push(events.next().await?);
        }
        return Ok((lines, events));
    }
    let mut events = client.events().await?;
    let mut lines = vec![events.next().await?];
    let end = Instant::now() + END_OF_STATE.1;
    while Instant::now() < end
        && let Ok(line) = timeout_at(end.min(Instant::now() + END_OF_STATE.0), events.next()).await
    {
        lines.push(line?);
    }
    Ok((lines, events))
}
