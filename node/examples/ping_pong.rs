// Two nodes that run a protocol of their own. Run it with `cargo run --example ping_pong`.

use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Event, Protocol, ProtocolContext};

struct PingPong;

impl Protocol for PingPong {
    fn name(&self) -> &'static str {
        "ping-pong"
    }

    fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
        cx.send(peer, "ping", vec![0]);
    }

    fn on_message(&mut self, cx: &mut ProtocolContext<'_>, from: NodeId, kind: &str, data: &[u8]) {
        let count = data.first().copied().unwrap_or_default();
        cx.report(format!("{kind} {count}"));
        if count < 9 {
            cx.send(from, if kind == "ping" { "pong" } else { "ping" }, vec![count + 1]);
        }
    }
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let alice = Node::builder(ChainSpec::lab())
        .listen(([127, 0, 0, 1], 0))
        .protocol(PingPong)
        .spawn()
        .await?;
    let mut events = alice.events();
    let bob = Node::builder(ChainSpec::lab())
        .bootstrap(alice.address())
        .protocol(PingPong)
        .spawn()
        .await?;
    while let Some(event) = events.next().await {
        if let Event::Custom { text, .. } = event {
            println!("{text}");
            if text.ends_with('8') {
                break;
            }
        }
    }
    bob.stop().await?;
    alice.stop().await?;
    Ok(())
}
