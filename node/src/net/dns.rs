//! Host name resolution.

use super::limits::{CONCURRENT_LOOKUPS, LOOKUP_ADDRESSES, LOOKUP_TIMEOUT};
use std::future::Future;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Semaphore;
use tokio::time::timeout;

/// Maximum length of a host name, dots included (RFC 1035, section 2.3.4).
const MAX_NAME: usize = 253;
/// Maximum length of a resolver's error message in a [`NameError`].
const MAX_ERROR: usize = 200;

type Lookup =
    dyn Fn(String) -> Pin<Box<dyn Future<Output = io::Result<Vec<IpAddr>>> + Send>> + Send + Sync;

/// Resolves host names. Clones share one limit on concurrent lookups.
#[derive(Clone)]
pub struct DnsResolver {
    lookup: Arc<Lookup>,
    slots: Arc<Semaphore>,
}

/// Why a name could not be resolved.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum NameError {
    /// The name is not a valid host name.
    #[error("this is not a host name; check its spelling")]
    Malformed,
    /// The lookup succeeded, but returned no addresses.
    #[error("the name has no address; check its spelling")]
    Empty,
    /// The lookup took too long.
    #[error("no answer within {0:?}; check the network, or use an IP address instead of the name")]
    TimedOut(Duration),
    /// The resolver reported an error.
    #[error("{0}; check the spelling and the network, or use an IP address instead of the name")]
    Failed(String),
}

impl DnsResolver {
    /// Uses the operating system's resolver.
    pub(crate) fn system() -> Self {
        Self::custom(|name| async move {
            Ok(tokio::net::lookup_host((name.as_str(), 0))
                .await?
                .map(|address| address.ip())
                .collect())
        })
    }

    /// Uses `lookup` instead of the operating system's resolver.
    pub fn custom<F>(lookup: impl Fn(String) -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = io::Result<Vec<IpAddr>>> + Send + 'static,
    {
        Self {
            lookup: Arc::new(move |name| Box::pin(lookup(name))),
            slots: Arc::new(Semaphore::new(CONCURRENT_LOOKUPS)),
        }
    }

    /// Returns up to [`LOOKUP_ADDRESSES`] distinct addresses of a host. IP addresses, also in
    /// brackets, resolve to themselves.
    ///
    /// At most [`CONCURRENT_LOOKUPS`] lookups run concurrently; each is limited to
    /// [`LOOKUP_TIMEOUT`].
    pub(crate) async fn look_up(&self, name: &str) -> Result<Vec<IpAddr>, NameError> {
        let bare = name.strip_circumfix('[', ']').unwrap_or(name);
        if let Ok(address) = bare.parse() {
            return Ok(vec![address]);
        }
        let length = name.trim_end_matches('.').len();
        if length == 0
            || length > MAX_NAME
            || name.chars().any(|c| c.is_control() || c.is_whitespace())
        {
            return Err(NameError::Malformed);
        }
        // The semaphore is never closed.
        let _slot = self.slots.acquire().await;
        let found = timeout(LOOKUP_TIMEOUT, (self.lookup)(name.to_owned()))
            .await
            .map_err(|_| NameError::TimedOut(LOOKUP_TIMEOUT))?;
        let found = found.map_err(|error| {
            NameError::Failed(error.to_string().chars().take(MAX_ERROR).collect())
        })?;
        let mut addresses = Vec::new();
        for address in found.iter().map(IpAddr::to_canonical) {
            if addresses.len() < LOOKUP_ADDRESSES && !addresses.contains(&address) {
                addresses.push(address);
            }
        }
        if addresses.is_empty() { Err(NameError::Empty) } else { Ok(addresses) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::pending;
    use std::sync::atomic::{AtomicUsize, Ordering};

    fn addresses<const N: usize>(texts: [&str; N]) -> Vec<IpAddr> {
        texts.iter().map(|text| text.parse().unwrap()).collect()
    }

    fn fixed<const N: usize>(texts: [&str; N]) -> DnsResolver {
        let found = addresses(texts);
        DnsResolver::custom(move |_| std::future::ready(Ok(found.clone())))
    }

    #[tokio::test]
    async fn duplicate_and_mapped_addresses_are_merged() {
        let found = fixed(["10.1.2.3", "::1", "10.1.2.3", "::ffff:10.1.2.4", "10.1.2.4"])
            .look_up("both.test")
            .await;
        assert_eq!(found.unwrap(), addresses(["10.1.2.3", "::1", "10.1.2.4"]));
    }

    #[tokio::test]
    async fn number_of_addresses_is_limited() {
        let many: Vec<IpAddr> = (0..1_000_u32)
            .map(|number| std::net::Ipv4Addr::from(0x0a00_0000 + number).into())
            .collect();
        let resolver = DnsResolver::custom(move |_| std::future::ready(Ok(many.clone())));
        assert_eq!(resolver.look_up("many.test").await.unwrap().len(), LOOKUP_ADDRESSES);
    }

    #[tokio::test]
    async fn invalid_names_are_rejected_without_a_lookup() {
        let resolver = DnsResolver::custom(|name| async move { panic!("looked up {name:?}") });
        for name in ["", ".", &"a".repeat(300), "new\nline\u{1b}[2J.test", "two words"] {
            assert_eq!(resolver.look_up(name).await, Err(NameError::Malformed), "{name:?}");
        }
        for (name, address) in [("10.0.0.1", "10.0.0.1"), ("::1", "::1"), ("[::1]", "::1")] {
            assert_eq!(resolver.look_up(name).await.unwrap(), addresses([address]));
        }
    }

    #[tokio::test]
    async fn errors_are_reported_and_shortened() {
        assert_eq!(fixed([]).look_up("empty.test").await, Err(NameError::Empty));
        let resolver =
            DnsResolver::custom(|_| std::future::ready(Err(io::Error::other("x".repeat(1_000)))));
        let Err(NameError::Failed(reason)) = resolver.look_up("failing.test").await else {
            panic!("it did not fail")
        };
        assert_eq!(reason.len(), MAX_ERROR);
    }

    #[tokio::test]
    async fn system_resolver_resolves_localhost() {
        let found = DnsResolver::system().look_up("localhost").await.unwrap();
        assert!(found.iter().all(IpAddr::is_loopback), "{found:?}");
    }

    /// The system asks the next name server after 5 s.
    #[tokio::test(start_paused = true)]
    async fn lookup_succeeds_if_two_name_servers_do_not_answer() {
        let resolver = DnsResolver::custom(|_| async {
            tokio::time::sleep(Duration::from_secs(10)).await;
            Ok(addresses(["10.1.2.3"]))
        });
        assert_eq!(resolver.look_up("slow.test").await.unwrap(), addresses(["10.1.2.3"]));
    }

    #[tokio::test(start_paused = true)]
    async fn concurrent_lookups_are_limited_and_time_out() {
        let started = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&started);
        let resolver = DnsResolver::custom(move |_| {
            count.fetch_add(1, Ordering::Relaxed);
            pending()
        });
        let lookups: Vec<_> = (0..=CONCURRENT_LOOKUPS)
            .map(|_| {
                let resolver = resolver.clone();
                tokio::spawn(async move { resolver.look_up("silent.test").await })
            })
            .collect();
        tokio::time::sleep(LOOKUP_TIMEOUT / 2).await;
        assert_eq!(started.load(Ordering::Relaxed), CONCURRENT_LOOKUPS);
        for lookup in lookups {
            assert_eq!(lookup.await.unwrap(), Err(NameError::TimedOut(LOOKUP_TIMEOUT)));
        }
    }
}
