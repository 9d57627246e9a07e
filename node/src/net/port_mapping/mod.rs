//! Asks the gateway by UPnP to forward a port to the node. The node does not depend on it: failures
//! are reported and retried.
//!
//! `task` keeps the mapping alive with any gateway; `gateway` speaks UPnP.

#[cfg(feature = "upnp")]
mod gateway;
#[cfg(feature = "upnp")]
mod task;

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

/// The multicast address on which UPnP gateways listen for searches (UPnP Device Architecture 1.1,
/// section 1.1).
const SEARCH: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::new(239, 255, 255, 250)), 1_900);

/// Asks the gateway of the local network by UPnP to forward the node's port. See
/// [`NodeBuilder::upnp`](super::NodeBuilder::upnp).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Upnp {
    search: SocketAddr,
}

/// Why no gateway can forward a port to the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UpnpError {
    /// The crate was built without its feature `upnp`.
    #[error("this program was built without it; build it with the feature `upnp`")]
    Unsupported,
    /// The node does not listen.
    #[error("the node does not listen")]
    NotListening,
    /// The node listens on a loopback address.
    #[error(
        "only this machine reaches {0}; listen on 0.0.0.0, or on its address in the local network"
    )]
    Loopback(IpAddr),
    /// The node listens on an IPv6 address, which needs no mapping.
    #[error("{0} needs none, only an open port in the firewall; for IPv4 listen on 0.0.0.0")]
    Ipv6(IpAddr),
}

/// A request to forward a port by UPnP: where to search for a gateway, and the listener's address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(not(feature = "upnp"), allow(dead_code, reason = "never created without the feature"))]
pub(super) struct MappingRequest {
    search: SocketAddr,
    listener: SocketAddr,
}

impl Default for Upnp {
    fn default() -> Self {
        Self { search: SEARCH }
    }
}

impl Upnp {
    /// Searches for a gateway at this address instead of in the whole local network.
    pub fn at(search: SocketAddr) -> Self {
        Self { search }
    }

    /// Checks that a gateway can forward to `listener`.
    pub(super) fn check(self, listener: Option<SocketAddr>) -> Result<MappingRequest, UpnpError> {
        if !cfg!(feature = "upnp") {
            return Err(UpnpError::Unsupported);
        }
        let listener = listener.ok_or(UpnpError::NotListening)?;
        let address = listener.ip().to_canonical();
        // A loopback listener is allowed with a gateway on this machine, as tests run one.
        if address.is_loopback() && !self.search.ip().is_loopback() {
            return Err(UpnpError::Loopback(address));
        }
        if address.is_ipv6() && !address.is_unspecified() {
            return Err(UpnpError::Ipv6(address));
        }
        Ok(MappingRequest {
            search: self.search,
            listener: SocketAddr::new(address, listener.port()),
        })
    }
}

#[cfg(feature = "upnp")]
impl MappingRequest {
    /// Keeps the port mapped until `stopped` is ready, then removes the mapping within a second.
    /// Pauses with the node.
    pub(super) async fn run(
        self,
        report: impl Fn(crate::proto::Input) + Send,
        pause: &super::pause_control::PauseControl,
        stopped: impl Future<Output = ()>,
    ) {
        let gateway = gateway::UpnpGateway::new(self.search, self.listener.ip());
        let mut task = task::MappingTask::new(gateway, self.listener.port(), report);
        tokio::select! {
            biased;
            () = stopped => {}
            () = pause.while_running(task.run()) => {}
        }
        task.release().await;
    }
}
