//! Rumormill: nodes of the library, with a protocol that receives the messages.

use crate::deliveries::Deliveries;
use crate::network::Network;
use crate::{Publish, Result};
use rumormill_node::Node;
use rumormill_node::chain::{ChainSpec, NodeId};
use rumormill_node::net::Workers;
use rumormill_node::proto::{
    Bandwidth, Config, DiscoveryConfig, Protocol, ProtocolContext, Timing,
};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

const TOPIC: &str = "bench";

struct Receiver {
    node: usize,
    deliveries: Arc<Deliveries>,
}

impl Protocol for Receiver {
    fn name(&self) -> &'static str {
        TOPIC
    }

    fn on_published(&mut self, _: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
        self.deliveries.record(self.node, data);
    }
}

/// Starts the Rumormill nodes, and returns once all links are established. `upload_rate` is what
/// they are told about their uplinks.
pub async fn start(
    timing: Timing,
    upload_rate: Option<u64>,
    network: &mut Network,
    deliveries: &Arc<Deliveries>,
) -> Result<Vec<Publish>> {
    let (spec, workers) = (Arc::new(ChainSpec::lab()), Workers::new(1));
    let mut nodes: Vec<Node> = Vec::new();
    for index in 0..network.nodes {
        let listening: Vec<_> = nodes.iter().filter_map(Node::address).collect();
        let config = Config {
            bootstrap: network.addresses_for(index, &listening).await?,
            // Nodes dial only the given addresses, because any other dial would bypass the delay.
            dials_only_given: true,
            timing,
            bandwidth: Bandwidth { total: upload_rate, peer: None },
            discovery: DiscoveryConfig::FIXED,
            max_outbound: network.nodes,
            max_inbound: network.nodes,
            ..Config::default()
        };
        let node = Node::builder(Arc::clone(&spec))
            .config(config)
            .listen((Ipv4Addr::LOCALHOST, 0))
            .workers(workers.clone())
            .protocol(Receiver { node: index, deliveries: Arc::clone(deliveries) });
        nodes.push(node.spawn().await?);
    }
    for (index, node) in nodes.iter().enumerate() {
        while node.peers().await?.len() < network.degree(index) {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
    Ok(nodes.into_iter().map(publisher).collect())
}

fn publisher(node: Node) -> Publish {
    Box::new(move |data| {
        if let Err(error) = node.publish(TOPIC, "data", data) {
            eprintln!("cannot publish: {error}");
        }
    })
}
