//! Connects to a host with several addresses, some of which may be silent, as in Happy Eyeballs
//! (RFC 8305).

use super::CONNECT_TIMEOUT;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::time::Duration;
use tokio::time::timeout;

/// How long a connection attempt runs before the next address is tried in parallel.
const HEAD_START: Duration = Duration::from_millis(250);

/// Returns the first connection that succeeds, giving earlier addresses a head start. If all fail,
/// a refusal is preferred to other errors, because it comes from the host.
pub(super) async fn first_to_connect<T, F>(
    addresses: &[SocketAddr],
    connect: impl Fn(SocketAddr) -> F,
) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    // Shorten the head start if there are many addresses, so that even the last one gets half of
    // the connect timeout.
    let count = u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
    let head_start = HEAD_START.min(CONNECT_TIMEOUT / 2 / count);

    let mut untried = addresses.iter();
    let mut attempts = FuturesUnordered::new();
    let mut reason = io::Error::other("the name has no address");
    loop {
        if let Some(address) = untried.next() {
            attempts.push(connect(*address));
        }

        let Ok(ended) = timeout(head_start, attempts.next()).await else { continue };
        match ended {
            Some(Ok(stream)) => return Ok(stream),
            Some(Err(_)) if reason.kind() == ErrorKind::ConnectionRefused => {}
            Some(Err(error)) => reason = error,
            None => return Err(reason),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SILENT: u16 = 1;
    const REFUSING: u16 = 2;
    const UNREACHABLE: u16 = 3;

    async fn pretend(address: SocketAddr) -> io::Result<u16> {
        match address.port() {
            SILENT => std::future::pending().await,
            REFUSING => Err(ErrorKind::ConnectionRefused.into()),
            UNREACHABLE => Err(ErrorKind::NetworkUnreachable.into()),
            port => Ok(port),
        }
    }

    async fn reached(ports: &[u16]) -> Result<u16, ErrorKind> {
        let addresses: Vec<SocketAddr> =
            ports.iter().map(|port| ([127, 0, 0, 1], *port).into()).collect();
        timeout(CONNECT_TIMEOUT, first_to_connect(&addresses, pretend))
            .await
            .unwrap()
            .map_err(|error| error.kind())
    }

    #[tokio::test(start_paused = true)]
    async fn silent_addresses_hide_no_other() {
        assert_eq!(reached(&[SILENT, REFUSING, 80, 81]).await, Ok(80));
        assert_eq!(reached(&[&[SILENT; 30][..], &[80]].concat()).await, Ok(80));
    }

    #[tokio::test(start_paused = true)]
    async fn refusal_is_the_best_reason() {
        assert_eq!(
            reached(&[UNREACHABLE, REFUSING, UNREACHABLE]).await,
            Err(ErrorKind::ConnectionRefused)
        );
        assert_eq!(reached(&[]).await, Err(ErrorKind::Other));
    }
}
