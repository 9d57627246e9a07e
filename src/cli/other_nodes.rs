//! The user's other nodes and clusters, which `rumormill status` mentions below its report so that
//! they aren't overlooked.

use super::stopped;
use crate::local::roster::Stopped;
use crate::local::unreachable::Unreachable;
use crate::local::{self, Query};
use rumormill_node::util::sanitize;
use rumormill_scenario::run::system_time;
use rumormill_scenario::values::shell;

#[derive(Default)]
pub(super) struct OtherNodes {
    pub crashed: Vec<Stopped>,
    /// The running nodes and clusters that the status report leaves out, each with the reason.
    pub running: Vec<Unreachable>,
}

impl OtherNodes {
    /// Finds the crashed and frozen nodes to mention when the user has named one node. No other
    /// server is contacted, because a frozen one would hold up the report for seconds.
    pub(super) fn beside_named() -> Self {
        let found = local::find(&Query::Any);
        let frozen = found.all().iter().filter_map(Unreachable::if_frozen);
        Self { crashed: found.crashed(system_time()), running: frozen.collect() }
    }

    /// Finds the other nodes and clusters that a status report should mention when the user hasn't
    /// named a node, in which case all RPC servers have been tried. `reported` names those that the
    /// report already covers.
    pub(super) fn beside_all(reported: &[String]) -> Self {
        let found = local::find(&Query::Any);

        let mut running = Vec::new();
        for local in found.all() {
            let Some(server) = &local.server else { continue };
            let name = server.endpoint.name();
            if reported.contains(&name) {
                continue;
            }

            // The search for a node skips a cluster's default server if other servers answer, so it
            // may well be healthy.
            if server.endpoint.is_unrequested && !reported.is_empty() {
                let reason = format!(
                    "is a cluster. Ask it with: {} status {}",
                    shell::program(),
                    shell::quote(&name)
                );
                running.push(Unreachable { name: sanitize(&name), reason: sanitize(&reason) });
            } else {
                running.push(Unreachable::silent(local));
            }
        }
        running.extend(Unreachable::serverless_clusters());

        Self { crashed: found.crashed(system_time()), running }
    }

    /// Returns the title and the text of each report section about other nodes. A section with
    /// empty text isn't printed.
    pub(super) fn sections(&self) -> [(&'static str, String); 2] {
        let running = self.running.iter().map(|node| format!("{node}\n")).collect();
        [
            ("your other nodes that are down", stopped::table(&self.crashed)),
            ("also on this machine", running),
        ]
    }
}
