//! libp2p's gossipsub over TCP, Noise and yamux.

use crate::deliveries::{Deliveries, id};
use crate::network::Network;
use crate::{LARGE_BYTES, Publish, Result};
use libp2p::futures::StreamExt;
use libp2p::gossipsub::{
    Behaviour, ConfigBuilder, Event, IdentTopic, MessageAuthenticity, MessageId, ValidationMode,
};
use libp2p::identity::Keypair;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::SwarmEvent;
use libp2p::{Multiaddr, SwarmBuilder, noise, tcp, yamux};
use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::unbounded_channel;

/// A timeout that is longer than a round, so that idle connections stay open and a slow machine
/// drops no messages.
const LONG: Duration = Duration::from_secs(60);
/// The size above which a received message is followed by IDONTWANT. The default would add one for
/// each message of 1 kB too.
const IDONTWANT_BYTES: usize = 2_000;

#[derive(Clone, Copy)]
pub enum Settings {
    Defaults,
    /// Without signatures and flooding, and with this many peers in the mesh.
    Tuned {
        mesh: usize,
    },
}

fn behaviour(key: &Keypair, settings: Settings) -> Result<Behaviour> {
    let mut config = ConfigBuilder::default();
    config
        .max_transmit_size(2 * LARGE_BYTES)
        .forward_queue_duration(LONG)
        .publish_queue_duration(LONG);
    let mut authenticity = MessageAuthenticity::Signed(key.clone());
    if let Settings::Tuned { mesh } = settings {
        authenticity = MessageAuthenticity::Anonymous;
        config
            .validation_mode(ValidationMode::Anonymous)
            .message_id_fn(|message| MessageId::new(&id(&message.data).to_le_bytes()))
            .flood_publish(false)
            .mesh_n(mesh)
            .mesh_n_low(mesh - 1)
            .mesh_n_high(mesh * 2)
            .mesh_outbound_min(mesh / 3)
            .idontwant_message_size_threshold(IDONTWANT_BYTES);
    }
    Ok(Behaviour::new(authenticity, config.build()?)?)
}

/// Starts the gossipsub nodes, and returns once all know the subscriptions of their neighbors.
pub async fn start(
    settings: Settings,
    network: &mut Network,
    deliveries: &Arc<Deliveries>,
) -> Result<Vec<Publish>> {
    let topic = IdentTopic::new("bench");
    let (ready, mut all_ready) = unbounded_channel();
    let (mut addresses, mut publish) = (Vec::new(), Vec::new());
    for index in 0..network.nodes {
        let mut swarm = SwarmBuilder::with_new_identity()
            .with_tokio()
            .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)?
            .with_behaviour(|key| behaviour(key, settings))?
            .with_swarm_config(|config| config.with_idle_connection_timeout(LONG))
            .build();
        swarm.behaviour_mut().subscribe(&topic)?;
        swarm.listen_on("/ip4/127.0.0.1/tcp/0".parse()?)?;
        addresses.push(loop {
            if let SwarmEvent::NewListenAddr { mut address, .. } = swarm.select_next_some().await
                && let Some(Protocol::Tcp(port)) = address.pop()
            {
                break (Ipv4Addr::LOCALHOST, port).into();
            }
        });
        for peer in network.addresses_for(index, &addresses).await? {
            swarm.dial(Multiaddr::from(peer.ip()).with(Protocol::Tcp(peer.port())))?;
        }
        let (sender, mut queue) = unbounded_channel();
        publish.push(Box::new(move |data: Vec<u8>| drop(sender.send(data))) as Publish);
        let (topic, deliveries, ready) = (topic.clone(), Arc::clone(deliveries), ready.clone());
        let mut missing = network.degree(index);
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    Some(data) = queue.recv() => {
                        if let Err(error) = swarm.behaviour_mut().publish(topic.clone(), data) {
                            eprintln!("gossipsub: {error}");
                        }
                    }
                    event = swarm.select_next_some() => match event {
                        SwarmEvent::Behaviour(Event::Message { message, .. }) => {
                            deliveries.record(index, &message.data);
                        }
                        SwarmEvent::Behaviour(Event::Subscribed { .. }) => {
                            missing -= 1;
                            if missing == 0 {
                                // Sending only fails if the start was abandoned.
                                let _ = ready.send(());
                            }
                        }
                        _ => {}
                    }
                }
            }
        });
    }
    for _ in 0..network.nodes {
        all_ready.recv().await;
    }
    Ok(publish)
}
