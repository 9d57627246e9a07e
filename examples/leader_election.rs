// Elects a leader. During a partition, each side elects its own:
//
//     cargo run --example leader_election -- cluster partition-heal
//
// The running node with the highest id is the leader and publishes a heartbeat every second. A node
// that receives none for some time becomes the leader until it receives a heartbeat from a higher
// id. The topology colors each node by its leader.

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, ProtocolFactories, Time};
use std::process::ExitCode;
use std::time::Duration;

const HEARTBEAT: Duration = Duration::from_secs(1);
/// Time without a heartbeat after which the leader counts as lost.
const TIMEOUT: Duration = Duration::from_secs(4);

#[derive(Default)]
struct Election {
    leader: NodeId,
    last_heartbeat: Time,
}

impl Election {
    fn show_leader(&self, cx: &mut ProtocolContext<'_>) {
        cx.set_value("leader", self.leader).expect("the name and a node id are within the limits");
    }
}

impl Protocol for Election {
    fn name(&self) -> &'static str {
        "election"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        self.last_heartbeat = cx.now();
        cx.set_timer(HEARTBEAT, 0);
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        if self.leader != cx.id() && cx.now().since(self.last_heartbeat) > TIMEOUT {
            self.leader = cx.id();
            cx.report("leads");
            self.show_leader(cx);
        }
        if self.leader == cx.id() {
            cx.publish("heartbeat", Vec::new());
        }
        cx.set_timer(HEARTBEAT, 0);
    }

    // A real protocol must sign its heartbeats: the origin is not authenticated.
    fn on_published(&mut self, cx: &mut ProtocolContext<'_>, origin: NodeId, _: &str, _: &[u8]) {
        if origin < self.leader {
            return;
        }
        if origin != self.leader {
            self.leader = origin;
            cx.report(format!("follows {}", origin.short()));
            self.show_leader(cx);
        }
        self.last_heartbeat = cx.now();
    }
}

fn protocols() -> ProtocolFactories {
    ProtocolFactories::default().with(Election::default)
}

fn main() -> ExitCode {
    rumormill::cli::main_with(protocols())
}
