//! DNS seeds: names that resolve to addresses of nodes. They are queried when no other address can
//! be dialed.

use super::Discovery;
use super::address_book::Source;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::limits::{
    SEED_ADDRESSES, SEED_DELAY, SEED_LONGEST_PAUSE, SEED_PORT, SEED_UNTRIED,
};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{Direction, Failure, Time};
use std::net::{IpAddr, SocketAddr};

#[derive(Default)]
pub(super) struct Seed {
    host: String,
    ports: Vec<u16>,
    /// Whether a DNS lookup of this seed is pending.
    is_resolving: bool,
    /// The number of failed DNS lookups of this seed in a row.
    failures: u32,
    /// The earliest time at which this DNS seed may be queried again.
    next_lookup: Time,
    /// Whether the user has been warned that this DNS seed does not answer.
    warned: bool,
}

impl Seed {
    /// Records a successful lookup, and returns the addresses to learn from it.
    fn on_answer(&mut self, cx: &mut Context, ips: &[IpAddr]) -> Vec<SocketAddr> {
        self.failures = 0;
        self.next_lookup = cx.now + cx.config.timing.dns;
        cx.failures.remove(Failure::SEEDS);
        cx.metrics.count(Metric::SeedAnswers);

        let mut found = Vec::new();
        for port in &self.ports {
            found.extend(ips.iter().take(SEED_ADDRESSES).map(|ip| SocketAddr::new(*ip, *port)));
        }
        found
    }

    /// Records a failed lookup, which doubles the pause. Only the first failure causes a warning.
    fn on_failure(&mut self, cx: &mut Context, error: &str) {
        let pause = cx.config.timing.dns.saturating_mul(1 << self.failures.min(16));
        self.next_lookup = cx.now + pause.min(SEED_LONGEST_PAUSE);
        self.failures = self.failures.saturating_add(1);
        cx.metrics.count(Metric::SeedFailures);

        let error = format!(
            "no addresses from the DNS seed {}: {error}; it is queried again at growing intervals",
            self.host
        );
        if !self.warned {
            self.warned = true;
            cx.warn(error.clone());
        }
        cx.failures.insert(Failure::SEEDS.into(), error);
    }
}

/// Parses DNS seeds from names such as `host` or `host:port`. A host with two ports is resolved
/// once.
pub(super) fn seeds(names: &[String]) -> Vec<Seed> {
    let mut seeds: Vec<Seed> = Vec::new();
    for (host, port) in names.iter().map(|name| host_and_port(name)) {
        match seeds.iter_mut().find(|seed| seed.host == host) {
            Some(seed) => seed.ports.push(port),
            None => {
                seeds.push(Seed { host: host.to_owned(), ports: vec![port], ..Seed::default() })
            }
        }
    }
    seeds
}

/// Splits a DNS seed's name into host and port, with a default port if it has none. An IPv6 address
/// without brackets has no port.
fn host_and_port(name: &str) -> (&str, u16) {
    match name.rsplit_once(':') {
        Some((host, port)) if !host.contains(':') || host.ends_with(']') => match port.parse() {
            Ok(port) => (host, port),
            Err(_) => (name, SEED_PORT),
        },
        _ => (name, SEED_PORT),
    }
}

impl Discovery {
    /// Queries the DNS seeds immediately if no address is known, and otherwise after the known ones
    /// have had time to answer.
    pub(super) fn start_seeds(&mut self, cx: &mut Context, peers: &Peers) {
        if self.seeds.is_empty() {
            return;
        }
        if self.book.len() == 0 {
            return self.on_seeds_timer(cx, peers);
        }
        cx.set_timer(cx.config.timing.dns.min(SEED_DELAY), Timer::Seeds);
    }

    pub(crate) fn on_seeds_timer(&mut self, cx: &mut Context, peers: &Peers) {
        if cx.stopping {
            return;
        }
        if self.needs_seeds(cx, peers) {
            let now = cx.now;
            for seed in
                self.seeds.iter_mut().filter(|seed| !seed.is_resolving && seed.next_lookup <= now)
            {
                seed.is_resolving = true;
                cx.metrics.count(Metric::SeedQueries);
                cx.resolve(&seed.host);
            }
        } else {
            cx.failures.remove(Failure::SEEDS);
        }
        cx.set_timer_with_jitter(cx.config.timing.dns, Timer::Seeds);
    }

    /// Returns whether the DNS seeds should be queried: there is no outbound peer, or there are too
    /// few and few addresses are left to try.
    fn needs_seeds(&self, cx: &Context, peers: &Peers) -> bool {
        let outbound =
            peers.ready().filter(|(_, peer)| peer.direction == Direction::Outbound).count();
        let wanted = cx.config.min_peers.min(cx.config.max_outbound);
        let untried = self.book.len().saturating_sub(self.book.tried());
        outbound < wanted && (outbound == 0 || untried < SEED_UNTRIED)
    }

    /// Handles a DNS answer, which may be for the announced name, for a peer's name, or for a seed.
    pub(crate) fn on_resolved(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        name: &str,
        answer: Result<Vec<IpAddr>, String>,
    ) {
        let answer = match answer {
            Ok(ips) if ips.is_empty() => Err("it has no address".to_owned()),
            answer => answer,
        };
        self.on_announced_resolved(cx, peers, name, &answer);
        self.on_host_resolved(cx, peers, name, &answer);

        let Some(seed) = self.seeds.iter_mut().find(|seed| seed.is_resolving && seed.host == name)
        else {
            return;
        };
        seed.is_resolving = false;
        let found = match answer {
            Ok(ips) => seed.on_answer(cx, &ips),
            Err(error) => return seed.on_failure(cx, &error),
        };

        let mut any_new = false;
        for address in found {
            any_new |= self.learn(cx, &Source::Seed(name.into()), address, None, Time(0));
        }
        if any_new {
            self.dial_due(cx, peers);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_of_a_seed_is_optional() {
        assert_eq!(host_and_port("seed.example"), ("seed.example", SEED_PORT));
        assert_eq!(host_and_port("seed.example:9000"), ("seed.example", 9000));
        assert_eq!(host_and_port("2001:db8::1"), ("2001:db8::1", SEED_PORT));
        assert_eq!(host_and_port("seed.example:http"), ("seed.example:http", SEED_PORT));
    }
}
