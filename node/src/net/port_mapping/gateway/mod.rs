//! A gateway that speaks UPnP (Internet Gateway Device, versions 1 and 2).
//!
//! `igd-next` bounds its answers: 1 MiB, 64 levels of XML, no redirects, and no other host than the
//! one that answered the search.

use super::task::{Gateway, MapError};
use crate::net::limits::GATEWAY_SEARCH;
use crate::util::sanitize;
use igd_next::aio::Gateway as IgdGateway;
use igd_next::aio::tokio::{Tokio, search_gateway};
use igd_next::{
    AddAnyPortError, AddPortError, GatewayIpVersion, GetExternalIpError, PortMappingProtocol::TCP,
    RemovePortError, RequestError, SearchError, SearchOptions,
};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::UdpSocket;

/// The mapping's name in the gateway's list.
const DESCRIPTION: &str = "rumormill";
/// Longest error message: a gateway may send a megabyte.
const MAX_MESSAGE: usize = 120;

/// The UPnP error code "Invalid Args", from gateways that don't support something in a request,
/// often its lease time (UPnP Device Architecture, section 3.2.2).
const INVALID_ARGUMENTS: u16 = 402;
/// The UPnP error code "Action Failed", which some gateways also use for unsupported requests.
const ACTION_FAILED: u16 = 501;

/// The gateway of the local network.
pub(super) struct UpnpGateway {
    search: SocketAddr,
    /// The IP address on which the node listens, which may be the unspecified address.
    listener: IpAddr,
    found: Option<(IgdGateway<Tokio>, IpAddr)>,
}

impl UpnpGateway {
    pub(super) fn new(search: SocketAddr, listener: IpAddr) -> Self {
        let listener =
            if listener.is_unspecified() { Ipv4Addr::UNSPECIFIED.into() } else { listener };
        Self { search, listener, found: None }
    }

    /// Returns the discovered gateway, and the local address with this port that it should forward
    /// to.
    fn gateway(&self, port: u16) -> Result<(&IgdGateway<Tokio>, SocketAddr), MapError> {
        let (gateway, address) = self.found.as_ref().ok_or(MapError::NoGateway)?;
        Ok((gateway, SocketAddr::new(*address, port)))
    }
}

impl Gateway for UpnpGateway {
    async fn find(&mut self) -> Result<(), MapError> {
        // Until another gateway is found, the previous one stays: it may hold a mapping to remove.
        let mut options = SearchOptions::default();
        options.bind_addr = SocketAddr::new(self.listener, 0);
        options.broadcast_address = self.search;
        options.timeout = Some(GATEWAY_SEARCH);
        options.gateway_ip_version = GatewayIpVersion::V4;
        if self.search.ip().is_loopback() {
            // Gateways on loopback must be allowed explicitly.
            options.allowed_gateway_ips.push(self.search.ip());
        }
        let gateway = search_gateway(options).await.map_err(|error| match error {
            SearchError::NoResponseWithinTimeout => MapError::NoGateway,
            SearchError::IoError(error) => {
                MapError::Failed(short(&format!("the search cannot be sent: {error}")))
            }
            other => MapError::Failed(short(&other.to_string())),
        })?;
        let address = match self.listener.is_unspecified() {
            true => local_address(gateway.addr)
                .await
                .map_err(|error| MapError::Failed(short(&error.to_string())))?,
            false => self.listener,
        };
        self.found = Some((gateway, address));
        Ok(())
    }

    async fn external_ip(&mut self) -> Result<IpAddr, MapError> {
        let (gateway, _) = self.gateway(0)?;
        gateway.get_external_ip().await.map_err(|error| match error {
            GetExternalIpError::ActionNotAuthorized => MapError::NotAllowed,
            GetExternalIpError::RequestError(error) => request_error(&error),
        })
    }

    async fn map(&mut self, port: u16, inner: u16, lease: Duration) -> Result<(), MapError> {
        let (gateway, to) = self.gateway(inner)?;
        gateway.add_port(TCP, port, to, lease.as_secs() as u32, DESCRIPTION).await.map_err(
            |error| match error {
                AddPortError::ActionNotAuthorized => MapError::NotAllowed,
                AddPortError::PortInUse => MapError::Taken,
                AddPortError::OnlyPermanentLeasesSupported => MapError::PermanentOnly,
                AddPortError::RequestError(RequestError::ErrorCode(
                    INVALID_ARGUMENTS | ACTION_FAILED,
                    _,
                )) => MapError::Refused,
                AddPortError::RequestError(error) => request_error(&error),
                other => MapError::Failed(short(&other.to_string())),
            },
        )
    }

    async fn map_any(&mut self, inner: u16, lease: Duration) -> Result<u16, MapError> {
        let (gateway, to) = self.gateway(inner)?;
        gateway.add_any_port(TCP, to, lease.as_secs() as u32, DESCRIPTION).await.map_err(|error| {
            match error {
                AddAnyPortError::ActionNotAuthorized => MapError::NotAllowed,
                AddAnyPortError::NoPortsAvailable | AddAnyPortError::ExternalPortInUse => {
                    MapError::Taken
                }
                AddAnyPortError::OnlyPermanentLeasesSupported => MapError::PermanentOnly,
                AddAnyPortError::RequestError(RequestError::ErrorCode(
                    INVALID_ARGUMENTS | ACTION_FAILED,
                    _,
                )) => MapError::Refused,
                AddAnyPortError::RequestError(error) => request_error(&error),
                other => MapError::Failed(short(&other.to_string())),
            }
        })
    }

    async fn unmap(&mut self, port: u16) -> Result<(), MapError> {
        let (gateway, _) = self.gateway(0)?;
        gateway.remove_port(TCP, port).await.map_err(|error| match error {
            RemovePortError::ActionNotAuthorized => MapError::NotAllowed,
            other => MapError::Failed(short(&other.to_string())),
        })
    }
}

/// This machine's address on the route to `other`. Sends nothing.
async fn local_address(other: SocketAddr) -> std::io::Result<IpAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).await?;
    socket.connect(other).await?;
    Ok(socket.local_addr()?.ip())
}

fn request_error(error: &RequestError) -> MapError {
    match error {
        RequestError::IoError(error) if error.kind() == std::io::ErrorKind::TimedOut => {
            MapError::TimedOut
        }
        // The error's own message is left out, because it would be the whole response.
        RequestError::InvalidResponse(_) => MapError::Failed("an invalid UPnP response".to_owned()),
        other => MapError::Failed(short(&other.to_string())),
    }
}

/// Limits a message to one short line.
fn short(message: &str) -> String {
    sanitize(&message.chars().take(MAX_MESSAGE).collect::<String>())
}

#[cfg(test)]
mod tests;
