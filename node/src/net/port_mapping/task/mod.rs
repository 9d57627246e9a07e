//! Keeps a port mapped: renews the mapping at half its lease, retries after failures, and removes
//! it at the end.

use crate::net::limits::{
    GATEWAY_REQUEST, GATEWAY_SEARCH, MAP_ANY_PORT, MAPPING_LEASE, MAPPING_RETRY, UNMAP_TIMEOUT,
};
use crate::proto::{AddressScope, Input};
use std::future::Future;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;
use tokio::time::{Instant, sleep_until, timeout};

/// Why a port is not mapped. The messages explain what to do.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum MapError {
    #[error(
        "no gateway answers by UPnP; enable it in the router, or forward the port there manually"
    )]
    NoGateway,
    #[error(
        "the gateway's external address is {0}, so there is another gateway before it; forward \
         the port on both manually, or ask the provider for a public address"
    )]
    SecondGateway(IpAddr),
    #[error("the gateway does not let this machine map ports; allow it in the router's settings")]
    NotAllowed,
    #[error(
        "the gateway forwards the port to another machine, and offers no other; listen on another \
         port"
    )]
    Taken,
    #[error(
        "the gateway refuses to map the port without a reason; enable port mappings in its \
         settings, or forward the port manually"
    )]
    Refused,
    #[error(
        "the gateway accepts neither temporary nor permanent mappings; forward the port manually"
    )]
    PermanentOnly,
    #[error(
        "the gateway does not answer in time; restart the router, or forward the port manually"
    )]
    TimedOut,
    #[error("the gateway sends an invalid answer ({0}); forward the port manually")]
    Failed(String),
}

impl MapError {
    /// Returns whether the error is an answer from the gateway, which means that any earlier
    /// mapping is gone. A silent gateway may still be forwarding the port.
    fn is_answer(&self) -> bool {
        !matches!(self, Self::NoGateway | Self::TimedOut)
    }
}

/// The operations of a UPnP gateway, such as forwarding a port. [`MappingTask`] applies the
/// timeouts.
pub(super) trait Gateway: Send {
    /// Searches for the gateway. The one found before is used until another is found.
    fn find(&mut self) -> impl Future<Output = Result<(), MapError>> + Send;
    fn external_ip(&mut self) -> impl Future<Output = Result<IpAddr, MapError>> + Send;
    /// Forwards `port` to `local_port`: permanently, if `lease` is zero.
    fn map(
        &mut self,
        port: u16,
        local_port: u16,
        lease: Duration,
    ) -> impl Future<Output = Result<(), MapError>> + Send;
    /// Forwards any free port, and returns it.
    fn map_any(
        &mut self,
        local_port: u16,
        lease: Duration,
    ) -> impl Future<Output = Result<u16, MapError>> + Send;
    fn unmap(&mut self, port: u16) -> impl Future<Output = Result<(), MapError>> + Send;
}

pub(super) struct MappingTask<G, R> {
    gateway: G,
    /// The node's port.
    port: u16,
    lease: Duration,
    /// The gateway's port that is mapped to this node, or may be, since the gateway's answer may
    /// have been lost.
    mapped: Option<u16>,
    /// When the reported mapping expires, unless it is renewed.
    expires: Option<Instant>,
    report: R,
}

impl<G: Gateway, R: Fn(Input) + Send> MappingTask<G, R> {
    pub(super) fn new(gateway: G, port: u16, report: R) -> Self {
        Self { gateway, port, lease: MAPPING_LEASE, mapped: None, expires: None, report }
    }

    /// Keeps the port mapped forever, renewing and retrying as needed. Repeated results are
    /// reported once.
    pub(super) async fn run(&mut self) {
        let (shortest_retry, longest_retry) = MAPPING_RETRY;
        let mut retry = shortest_retry;
        let mut previous: Option<Result<SocketAddr, MapError>> = None;
        loop {
            let began = Instant::now();
            // After a failure, the search for the gateway starts over.
            let knows_gateway = previous.as_ref().is_some_and(Result::is_ok);
            let result = self.attempt(knows_gateway).await;

            let pause = if result.is_ok() { MAPPING_LEASE / 2 } else { retry };
            if result.is_ok() {
                retry = shortest_retry;
                // A permanent mapping gets the same expiry, because it is checked just as often.
                self.expires = Some(began + MAPPING_LEASE);
            } else {
                retry = (retry * 2).min(longest_retry);
            }

            if previous.as_ref() != Some(&result) {
                (self.report)(match &result {
                    Ok(address) => Input::Mapped { address: *address },
                    Err(error) => Input::MappingFailed(error.to_string()),
                });
            }
            if result.as_ref().is_err_and(MapError::is_answer) {
                self.report_lost();
            }
            previous = Some(result);
            self.sleep(pause).await;
        }
    }

    /// Sleeps, and reports the mapping as lost if it expires meanwhile.
    async fn sleep(&mut self, time: Duration) {
        let end = Instant::now() + time;
        if let Some(expires) = self.expires.filter(|expires| *expires <= end) {
            sleep_until(expires).await;
            self.report_lost();
        }
        sleep_until(end).await;
    }

    fn report_lost(&mut self) {
        if self.expires.take().is_some() {
            (self.report)(Input::Unmapped);
        }
    }

    /// Removes the mapping. If the gateway does not answer, the mapping expires with its lease.
    pub(super) async fn release(&mut self) {
        if let Some(port) = self.mapped.take() {
            let result = limited(UNMAP_TIMEOUT, self.gateway.unmap(port)).await;
            tracing::debug!(port, ?result, "removed the port mapping");
        }
    }

    /// Maps the port or renews its mapping, and returns the external address.
    async fn attempt(&mut self, knows_gateway: bool) -> Result<SocketAddr, MapError> {
        if !knows_gateway {
            limited(GATEWAY_SEARCH, self.gateway.find()).await?;
        }
        let external = limited(GATEWAY_REQUEST, self.gateway.external_ip()).await?.to_canonical();
        if !AddressScope::Routable.takes(&SocketAddr::new(external, self.port)) {
            return Err(MapError::SecondGateway(external));
        }

        let mut port = self.map().await;
        if matches!(port, Err(MapError::PermanentOnly | MapError::Refused)) && !self.lease.is_zero()
        {
            // Some gateways know only permanent mappings, and report it with a general error.
            self.lease = Duration::ZERO;
            port = self.map().await;
        }
        if port == Err(MapError::Refused) {
            port = self.map_any().await;
        }
        Ok(SocketAddr::new(external, port?))
    }

    /// Maps the same external port as before, or else the node's own port number. Falls back to any
    /// free port if that one is taken.
    async fn map(&mut self) -> Result<u16, MapError> {
        let port = *self.mapped.get_or_insert(self.port);
        match limited(GATEWAY_REQUEST, self.gateway.map(port, self.port, self.lease)).await {
            Ok(()) => Ok(port),
            Err(MapError::Taken) => {
                // The port is mapped to another machine. `map_any` forgets it, so that `release`
                // won't remove that mapping.
                self.map_any().await
            }
            Err(error) => Err(error),
        }
    }

    async fn map_any(&mut self) -> Result<u16, MapError> {
        self.mapped = None;
        let port = limited(MAP_ANY_PORT, self.gateway.map_any(self.port, self.lease)).await?;
        if port == 0 {
            return Err(MapError::Failed("it forwards port 0".to_owned()));
        }
        self.mapped = Some(port);
        Ok(port)
    }
}

async fn limited<T>(
    limit: Duration,
    request: impl Future<Output = Result<T, MapError>>,
) -> Result<T, MapError> {
    timeout(limit, request).await.unwrap_or(Err(MapError::TimedOut))
}

#[cfg(test)]
mod tests;
