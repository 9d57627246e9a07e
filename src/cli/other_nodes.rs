//! The user's nodes and clusters that a report of `rumormill status` isn't about, but that it
//! mustn't leave out.

use super::stopped;
use crate::lookup::roster::Stopped;
use crate::lookup::unreachable::Unreachable;
use crate::lookup::{self, Query};
use rumormill_node::util::sanitize;
use rumormill_scenario::system_time;
use rumormill_scenario::values::shell;

#[derive(Default)]
pub(super) struct OtherNodes {
    pub crashed: Vec<Stopped>,
    /// The running nodes and clusters that the report leaves out, each with the reason.
    pub running: Vec<Unreachable>,
}

impl OtherNodes {
    /// For a user who has named a node. No other server is asked, because a frozen one would hold
    /// up the report for seconds.
    pub(super) fn beside_named() -> Self {
        let found = lookup::find(&Query::Any);
        let frozen = found.all().iter().filter_map(Unreachable::if_frozen);
        Self { crashed: found.crashed(system_time()), running: frozen.collect() }
    }

    /// For a user who has named none, so that all servers were asked. The report is about those
    /// with these names.
    pub(super) fn beside_all(reported: &[String]) -> Self {
        let found = lookup::find(&Query::Any);

        let mut running = Vec::new();
        for local in found.all() {
            let Some(server) = &local.server else { continue };
            let name = server.endpoint.name();
            if reported.contains(&name) {
                continue;
            }

            // A cluster's default server is passed over in favor of others, even if it answers.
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

    /// Titles, each with its lines. A section without lines isn't printed.
    pub(super) fn sections(&self) -> [(&'static str, String); 2] {
        let running = self.running.iter().map(|node| format!("{node}\n")).collect();
        [
            ("your other nodes that are down", stopped::table(&self.crashed)),
            ("also on this machine", running),
        ]
    }
}
