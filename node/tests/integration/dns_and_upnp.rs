//! DNS seeds and port mapping, with a resolver and a gateway of the test.

use rumormill_node::net::{DnsResolver, NodeBuilder, StartError, Upnp, UpnpError};
use rumormill_node::proto::{Config, DiscoveryConfig, Event};
use rumormill_node::testing::nodes::{EventLog, Lab, TIMEOUT, address, stop};
use std::net::Ipv4Addr;
use std::sync::Arc;
use tokio::sync::Notify;
use tokio::time::timeout;

/// Configures a node with these DNS seeds.
fn with_seeds(number: u32, seeds: &[String]) -> (NodeBuilder, EventLog) {
    let discovery = DiscoveryConfig { dns_seeds: seeds.to_vec(), ..DiscoveryConfig::default() };
    Lab::new().node(number, Config { discovery, ..Config::default() })
}

/// Waits for the first warning.
async fn warning(events: &EventLog) -> String {
    let text = |event: &Event| match event {
        Event::Warning { text } => Some(text.clone()),
        _ => None,
    };
    events.find("a warning", text).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_connects_to_a_dns_seed() {
    let lab = Lab::new();
    let (first, one) = lab.start(1, &[], false).await;
    let resolver =
        DnsResolver::custom(|_| std::future::ready(Ok(vec![Ipv4Addr::LOCALHOST.into()])));
    let (builder, two) = with_seeds(2, &[format!("seeds.test:{}", address(&first).port())]);
    let second = builder.dns(resolver).spawn().await.unwrap();
    let peer = two.find("a peer", |event| match event {
        Event::NewPeer { peer, .. } => Some(*peer),
        _ => None,
    });
    assert_eq!(peer.await, first.id());
    stop(second, &two).await;
    stop(first, &one).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unresolvable_dns_seed_is_reported() {
    let resolver =
        DnsResolver::custom(|_| std::future::ready(Err(std::io::Error::other("unknown name"))));
    let (builder, events) = with_seeds(3, &["nobody.test:1".to_owned()]);
    let node = builder.dns(resolver).spawn().await.unwrap();
    assert!(warning(&events).await.contains("unknown name"));
    stop(node, &events).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pending_lookup_does_not_delay_a_stop() {
    let started = Arc::new(Notify::new());
    let notify = Arc::clone(&started);
    let resolver = DnsResolver::custom(move |_| {
        notify.notify_one();
        std::future::pending()
    });
    let (builder, events) = with_seeds(4, &["silent.test:1".to_owned()]);
    let node = builder.dns(resolver).spawn().await.unwrap();
    timeout(TIMEOUT, started.notified()).await.expect("no lookup was started");
    stop(node, &events).await;
}

#[tokio::test]
async fn port_is_not_mapped_if_the_gateway_cannot_reach_the_node() {
    let start = async |builder: NodeBuilder| match builder.upnp(Upnp::default()).spawn().await.err()
    {
        Some(StartError::Upnp(error)) => error,
        other => panic!("{other:?}"),
    };
    let (on_loopback, _events) = with_seeds(7, &[]);
    let error = start(on_loopback).await;
    if cfg!(feature = "upnp") {
        assert_eq!(error, UpnpError::Loopback(Ipv4Addr::LOCALHOST.into()));
        assert_eq!(
            start(rumormill_node::Node::builder(Lab::new().spec)).await,
            UpnpError::NotListening
        );
    } else {
        assert_eq!(error, UpnpError::Unsupported);
    }
}

#[cfg(feature = "upnp")]
mod upnp {
    use super::*;
    use rumormill_node::testing::gateway::{GatewayBehavior, TestGateway};
    use std::net::SocketAddr;
    use std::time::Duration;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn port_is_mapped_until_the_node_stops() {
        let gateway = TestGateway::start(GatewayBehavior::Normal).await;
        let (builder, events) = with_seeds(5, &[]);
        let node = builder.upnp(Upnp::at(gateway.search)).spawn().await.unwrap();
        let local = address(&node);
        let external = events.find("a mapping", |event| match event {
            Event::Mapped { address } => Some(*address),
            _ => None,
        });
        assert_eq!(external.await, SocketAddr::new("8.8.4.4".parse().unwrap(), local.port()));
        let mappings = gateway.state.lock().unwrap().mappings.clone();
        assert_eq!(mappings.len(), 1);
        assert_eq!((mappings[0].to, mappings[0].lease), (local, 3_600));
        stop(node, &events).await;
        let state = gateway.state.lock().unwrap().clone();
        assert_eq!((state.mappings, state.removed), (Vec::new(), vec![local.port()]));
    }

    /// When the node renews its mapping.
    const RENEWAL: Duration = Duration::from_secs(1_800);

    /// Advances the runtime's timers. Sockets are not affected.
    async fn advance(time: Duration) {
        tokio::time::pause();
        tokio::time::advance(time).await;
        tokio::time::resume();
    }

    #[tokio::test]
    async fn lost_mapping_is_reported() {
        let gateway = TestGateway::start(GatewayBehavior::Normal).await;
        let (builder, events) = with_seeds(9, &[]);
        let node = builder.upnp(Upnp::at(gateway.search)).spawn().await.unwrap();
        let mapped = |event: &Event| {
            if let Event::Mapped { address } = event { Some(*address) } else { None }
        };
        let external = events.find("a mapping", mapped).await;
        // With a private external address, the mapping leads nowhere.
        gateway.set_behavior(GatewayBehavior::PrivateAddress);
        advance(RENEWAL).await;
        let unmapped = |event: &Event| {
            if let Event::Unmapped { address } = event { Some(*address) } else { None }
        };
        assert_eq!(events.find("the loss of the mapping", unmapped).await, external);
        let from = events.count();
        gateway.set_behavior(GatewayBehavior::Normal);
        advance(RENEWAL).await;
        assert_eq!(events.find_after(from, "another mapping", mapped).await, external);
        stop(node, &events).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn failing_gateway_is_reported_and_does_not_delay_a_stop() {
        use GatewayBehavior::{Endless, PrivateAddress, Silent};
        for (behavior, expected) in [
            (PrivateAddress, Some("another gateway")),
            (Endless, Some("invalid answer")),
            (Silent, None),
        ] {
            let gateway = TestGateway::start(behavior).await;
            let (builder, events) = with_seeds(6, &[]);
            let node = builder.upnp(Upnp::at(gateway.search)).spawn().await.unwrap();
            if let Some(expected) = expected {
                let text = warning(&events).await;
                assert!(text.contains(expected), "{text}");
            } else {
                timeout(TIMEOUT, gateway.unanswered.notified()).await.expect("no request was sent");
            }
            stop(node, &events).await;
            assert!(gateway.state.lock().unwrap().mappings.is_empty());
        }
    }
}
