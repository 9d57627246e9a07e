// A chat without a server. Start it in several terminals:
//
//     cargo run --example chat -- alice 9000
//     cargo run --example chat -- bob 0 127.0.0.1:9000

use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::proto::{Event, Protocol, ProtocolContext};
use std::error::Error;
use std::io::BufRead;
use std::net::SocketAddr;

struct Chat;

impl Protocol for Chat {
    fn name(&self) -> &'static str {
        "chat"
    }

    fn on_published(&mut self, _: &mut ProtocolContext<'_>, _: NodeId, name: &str, text: &[u8]) {
        println!(
            "{}",
            rumormill_node::util::sanitize(&format!("{name}: {}", String::from_utf8_lossy(text)))
        );
    }
}

/// Runs a chat node that publishes each line of `input` under the user's name.
async fn chat(
    name: &str,
    port: u16,
    peers: Vec<SocketAddr>,
    input: impl BufRead,
) -> Result<(), Box<dyn Error>> {
    let builder = Node::builder(ChainSpec::lab())
        .listen(([127, 0, 0, 1], port))
        .bootstrap(peers)
        .protocol(Chat);
    let node = builder.spawn().await?;
    if let Some(address) = node.address() {
        println!("Others can join with the address {address}. Ctrl-D ends the chat.");
    }
    let mut events = node.events();
    tokio::spawn(async move {
        while let Some(event) = events.next().await {
            if let Event::DialFailed { address, reason, .. } = event {
                eprintln!("nobody at {address}: {reason}; trying again");
            }
        }
    });
    // Blocks this thread. The node runs on the worker threads of the runtime.
    for line in input.lines() {
        if let Err(error) = node.publish("chat", name, line?) {
            eprintln!("the line was not sent: {error}");
        }
    }
    node.stop().await?;
    Ok(())
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let (Some(name), Some(port)) = (arguments.next(), arguments.next()) else {
        return Err("usage: chat NAME PORT [ADDRESS]...".into());
    };
    let peers = arguments.map(|address| address.parse()).collect::<Result<_, _>>()?;
    chat(&name, port.parse()?, peers, std::io::stdin().lock()).await
}
