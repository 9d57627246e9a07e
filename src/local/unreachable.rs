//! The user's nodes and clusters that are running, but that commands can't reach. Without them, a
//! command would claim that nothing runs.

use super::{Local, ServerlessCluster};
use crate::output::time_zone;
use rumormill_node::util::sanitize;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::Happening;
use rumormill_scenario::values::format;
use std::fmt;
use std::time::Duration;

/// How long a node can go without a heartbeat before it counts as frozen. A running node leaves one
/// every second.
const FROZEN: Duration = Duration::from_secs(2);

pub(crate) struct Unreachable {
    /// The display name of the node or cluster, such as `carol (8082)`.
    pub name: String,
    /// Why the node or cluster can't be reached, and what to do about it, if anything. The text
    /// continues a sentence that begins with its name.
    pub reason: String,
}

impl fmt::Display for Unreachable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.name, self.reason)
    }
}

impl Unreachable {
    /// Describes a node as frozen if its journal shows that its process has stalled, or else
    /// returns `None`.
    pub(crate) fn if_frozen(node: &Local) -> Option<Self> {
        let entry = node.entry.as_ref()?;
        Some(Self {
            name: sanitize(&entry.label()),
            reason: format!("is frozen: no sign of life {}", frozen_since(node)?),
        })
    }

    /// Describes a running node or cluster whose RPC server hasn't answered.
    pub(crate) fn silent(local: &Local) -> Self {
        Self::if_frozen(local).unwrap_or_else(|| Self {
            name: sanitize(&local.name().unwrap_or_default()),
            reason: "is running, but doesn't answer. It may be frozen".to_owned(),
        })
    }

    pub(crate) fn serverless_clusters() -> Vec<Self> {
        ServerlessCluster::all().iter().map(Self::serverless).collect()
    }

    fn serverless(cluster: &ServerlessCluster) -> Self {
        let options =
            if cluster.has_several_seeds { "with --rpc and without --seeds" } else { "with --rpc" };
        Self {
            name: sanitize(&format!("your cluster {} (process {})", cluster.name, cluster.process)),
            reason: format!(
                "is running without an RPC server, so commands can't reach it. Stop it with \
                 Ctrl-C or SIGTERM, and start it {options}"
            ),
        }
    }
}

/// Returns how long a node has been frozen, as in `since 14:32:07, 3m 02s ago`. Returns `None` if
/// it runs, and only its server doesn't answer.
pub(crate) fn frozen_since(node: &Local) -> Option<String> {
    let last = node.entry.as_ref()?.journal().pop()?;
    let now = system_time();
    let age = now.since(last.at);
    if !matches!(last.what, Happening::Silent { .. }) || age < FROZEN {
        return None;
    }

    Some(format!(
        "since {}, {} ago",
        time_zone::LOCAL.date_and_time(last.at, now),
        format::duration(age)
    ))
}
