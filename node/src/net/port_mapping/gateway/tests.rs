//! UPnP requests over real sockets, to a test gateway.

use super::UpnpGateway;
use crate::net::limits::{GATEWAY_SEARCH, MAPPING_LEASE};
use crate::net::port_mapping::task::{Gateway, MapError};
use crate::testing::gateway::{GatewayBehavior, TestGateway};
use std::assert_matches;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;
use tokio::time::{Instant, timeout};

const PORT: u16 = 8_080;

async fn found(behavior: GatewayBehavior) -> (TestGateway, UpnpGateway) {
    let gateway = TestGateway::start(behavior).await;
    let mut router = UpnpGateway::new(gateway.search, Ipv4Addr::UNSPECIFIED.into());
    router.find().await.unwrap();
    (gateway, router)
}

#[tokio::test]
async fn port_is_mapped_renewed_and_unmapped() {
    let (gateway, mut router) = found(GatewayBehavior::Normal).await;
    assert_eq!(router.external_ip().await.unwrap(), "8.8.4.4".parse::<IpAddr>().unwrap());
    for _ in 0..2 {
        router.map(PORT, PORT, MAPPING_LEASE).await.unwrap();
        let mappings = gateway.state.lock().unwrap().mappings.clone();
        assert_eq!(mappings.len(), 1);
        assert_eq!((mappings[0].port, mappings[0].lease), (PORT, 3_600));
        // This machine's address on the route to the gateway.
        assert_eq!(mappings[0].to, (Ipv4Addr::LOCALHOST, PORT).into());
    }
    router.unmap(PORT).await.unwrap();
    assert!(gateway.state.lock().unwrap().mappings.is_empty());
}

#[tokio::test]
async fn mapping_is_removed_after_a_failed_search() {
    let (gateway, mut router) = found(GatewayBehavior::Normal).await;
    router.map(PORT, PORT, MAPPING_LEASE).await.unwrap();
    // Cancels a search, as its timeout does.
    tokio::select! {
        biased;
        found = router.find() => panic!("found before anything was sent: {found:?}"),
        () = std::future::ready(()) => {}
    }
    router.unmap(PORT).await.unwrap();
    assert!(gateway.state.lock().unwrap().mappings.is_empty());
}

#[tokio::test]
async fn refusals_of_a_gateway_are_distinguished() {
    let (_gateway, mut router) = found(GatewayBehavior::Taken).await;
    assert_eq!(router.map(PORT, PORT, MAPPING_LEASE).await, Err(MapError::Taken));
    assert_ne!(router.map_any(PORT, MAPPING_LEASE).await, Ok(PORT));
    let (gateway, mut router) = found(GatewayBehavior::PermanentOnly).await;
    assert_eq!(router.map(PORT, PORT, MAPPING_LEASE).await, Err(MapError::PermanentOnly));
    router.map(PORT, PORT, Duration::ZERO).await.unwrap();
    assert_eq!(gateway.state.lock().unwrap().mappings[0].lease, 0);
    let (_gateway, mut router) = found(GatewayBehavior::Forbidding).await;
    assert!(router.map(PORT, PORT, MAPPING_LEASE).await.is_err());
}

#[tokio::test]
async fn endless_response_is_rejected() {
    let (_gateway, mut router) = found(GatewayBehavior::Endless).await;
    let external =
        timeout(Duration::from_secs(30), router.external_ip()).await.expect("it never ends");
    assert_matches!(external, Err(MapError::Failed(reason)) if reason.len() < 200);
}

#[tokio::test(start_paused = true)]
async fn hostile_responses_to_a_search_are_rejected_in_time() {
    use GatewayBehavior::{
        ForeignControl, ForeignLocation, Garbage, HugeDescription, NestedDescription, Redirecting,
    };
    for behavior in
        [Garbage, ForeignLocation, ForeignControl, HugeDescription, NestedDescription, Redirecting]
    {
        let gateway = TestGateway::start(behavior).await;
        let mut router = UpnpGateway::new(gateway.search, Ipv4Addr::UNSPECIFIED.into());
        let began = Instant::now();
        let result = router.find().await;
        assert!(result.is_err(), "{behavior:?}");
        assert!(began.elapsed() <= GATEWAY_SEARCH, "{behavior:?}: {:?}", began.elapsed());
        assert!(router.external_ip().await.is_err(), "{behavior:?}");
    }
}
