// Compares three ways to spread a rumor, in rounds in which each node contacts one random peer:
//
//     cargo run --example epidemic -- cluster mesh-16
//
// *Push*: nodes that know the rumor send it. *Pull*: the others ask for it. *Push-pull*: both. All
// run at the same time. The Logs page shows the round in which each node learned the rumor. To
// count the nodes of each round:
//
//     cargo run --example epidemic -- cluster thousand --headless --duration 20s |
//         grep -o 'push.* round .*' | sort | uniq -c

use rumormill_node::chain::NodeId;
use rumormill_node::proto::{Protocol, ProtocolContext, ProtocolFactories};
use std::process::ExitCode;
use std::time::Duration;

const ROUND: Duration = Duration::from_millis(500);
/// How long the nodes are given to connect before they agree on where the rumor starts.
const CONNECT: Duration = Duration::from_secs(1);
/// How long after a node starts the first round begins.
const START: Duration = Duration::from_secs(3);

/// The id of the timer on which a node offers itself as the rumor's origin.
const CANDIDATE: u64 = 0;
/// The id of the timer that begins each round.
const NEXT_ROUND: u64 = 1;

struct Epidemic {
    name: &'static str,
    pushes: bool,
    pulls: bool,
    is_informed: bool,
    round: u32,
    /// The node at which the rumor starts: the lowest id among the candidates seen so far.
    origin: Option<NodeId>,
}

impl Epidemic {
    fn inform(&mut self, cx: &mut ProtocolContext<'_>) {
        self.is_informed = true;
        cx.report(format!("informed in round {}", self.round));
    }
}

impl Protocol for Epidemic {
    fn name(&self) -> &'static str {
        self.name
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        cx.set_timer(CONNECT, CANDIDATE);
        cx.set_timer(START, NEXT_ROUND);
    }

    fn on_published(&mut self, _: &mut ProtocolContext<'_>, candidate: NodeId, _: &str, _: &[u8]) {
        self.origin = Some(self.origin.map_or(candidate, |origin| origin.min(candidate)));
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, timer: u64) {
        let peers = cx.peers();
        if timer == CANDIDATE {
            // Only nodes with a lower id than all their peers can have the lowest one.
            if peers.iter().all(|peer| cx.id() < *peer) {
                cx.publish("candidate", Vec::new());
                self.on_published(cx, cx.id(), "", &[]);
            }
            return;
        }
        self.round += 1;
        if self.round == 1 && self.origin == Some(cx.id()) {
            self.inform(cx);
        }
        if let Some(peer) = peers.get(cx.random(peers.len())) {
            if self.is_informed && self.pushes {
                cx.send(*peer, "rumor", Vec::new());
            } else if !self.is_informed && self.pulls {
                cx.send(*peer, "request", Vec::new());
            }
        }
        cx.set_timer(ROUND, NEXT_ROUND);
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, _: &[u8]) {
        match kind {
            "request" if self.is_informed => {
                cx.send(from, "rumor", Vec::new());
            }
            "rumor" if !self.is_informed => self.inform(cx),
            _ => {}
        }
    }
}

fn epidemic(name: &'static str, pushes: bool, pulls: bool) -> impl Fn() -> Epidemic + Send + Sync {
    move || Epidemic { name, pushes, pulls, is_informed: false, round: 0, origin: None }
}

fn protocols() -> ProtocolFactories {
    ProtocolFactories::default()
        .with(epidemic("push", true, false))
        .with(epidemic("pull", false, true))
        .with(epidemic("push-pull", true, true))
}

fn main() -> ExitCode {
    rumormill::cli::main_with(protocols())
}
