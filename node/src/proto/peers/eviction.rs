//! Selects the inbound peer to evict when all slots are taken and another peer connects.
//!
//! An attacker with many addresses must not be able to evict all useful peers. So peers are
//! protected by several properties that are hard to have at the same time: a short round-trip time,
//! first blocks and transactions, reputation, a network of their own, and age. Of the others, the
//! youngest one in the largest network is evicted, as in Bitcoin Core's `AttemptToEvictConnection`.
//!
//! A new peer must complete the encryption handshake before it can evict anyone.

use super::health::UNHEALTHY;
use crate::proto::limits::{EVICTION_GRACE, PROTECTED_SHARE};
use crate::proto::{ConnectionId, Time};
use crate::small_map::SmallMap;
use crate::small_set::SmallSet;
use sha2::{Digest, Sha256};
use std::cmp::Reverse;
use std::net::IpAddr;
use std::time::Duration;

/// Ranks a network group in a secret order, so that an attacker cannot choose addresses that come
/// first.
fn rank(group: Option<IpAddr>, salt: u64) -> u64 {
    let (version, prefix) = match group {
        None => (0, 0),
        Some(IpAddr::V4(group)) => (4, group.to_bits()),
        Some(IpAddr::V6(group)) => (6, (group.to_bits() >> 96) as u32),
    };
    let hash = Sha256::new()
        .chain_update(salt.to_le_bytes())
        .chain_update([version])
        .chain_update(prefix.to_be_bytes());
    u64::from_be_bytes(hash.finalize().as_chunks().0[0])
}

/// An inbound peer that is considered for eviction, with the properties that can protect it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    pub(super) connection: ConnectionId,
    /// The peer's network group (IP prefix); `None` for all private networks together.
    pub(super) group: Option<IpAddr>,
    pub(super) since: Time,
    pub(super) rtt: Option<Duration>,
    /// When the peer was last the first to send a valid block.
    pub(super) block: Option<Time>,
    /// When the peer was last the first to send a valid transaction.
    pub(super) transaction: Option<Time>,
    pub(super) reputation: i32,
    pub(super) health: u8,
}

/// Selects the peer to evict: never a protected one, or one that connected just now.
pub(super) fn select_eviction_candidate(
    candidates: &[Candidate],
    salt: u64,
    now: Time,
) -> Option<ConnectionId> {
    // Each property protects up to `share` peers. First come the latest senders of blocks and of
    // transactions, and the best reputations.
    let share = (candidates.len() / PROTECTED_SHARE).max(1);
    let mut left = candidates.to_vec();
    protect(&mut left, share, |one| one.block.map(Reverse));
    protect(&mut left, share, |one| one.transaction.map(Reverse));
    protect(&mut left, share, |one| (one.reputation > 0).then_some(Reverse(one.reputation)));

    // The remaining properties protect only healthy peers. First come the nearest ones.
    let is_healthy = |one: &Candidate| one.health >= UNHEALTHY;
    protect(&mut left, share, |one| if is_healthy(one) { one.rtt } else { None });

    // Then comes the oldest peer of each network, with the networks in their secret order.
    let mut oldest: SmallMap<Option<IpAddr>, (Time, ConnectionId)> = SmallMap::new();
    for one in left.iter().filter(|one| is_healthy(one)) {
        let first = oldest.get_or_insert_with(one.group, || (one.since, one.connection));
        *first = (*first).min((one.since, one.connection));
    }
    protect(&mut left, share, |one| {
        let is_oldest = oldest.get(&one.group) == Some(&(one.since, one.connection));
        is_oldest.then(|| rank(one.group, salt))
    });

    // Last comes the older half of the rest.
    let half = left.len() / 2;
    protect(&mut left, half, |one| is_healthy(one).then_some(one.since));

    left.retain(|one| now.since(one.since) >= EVICTION_GRACE);
    youngest_of_largest_network(&left)
}

/// Returns the most recently connected candidate in the network group with the most candidates.
fn youngest_of_largest_network(candidates: &[Candidate]) -> Option<ConnectionId> {
    let mut networks: SmallMap<Option<IpAddr>, Vec<&Candidate>> = SmallMap::new();
    for one in candidates {
        networks.get_or_default(one.group).push(one);
    }

    let youngest =
        |network: &Vec<&Candidate>| network.iter().map(|one| (one.since, one.connection)).max();
    let largest = networks.values().max_by_key(|network| (network.len(), youngest(network)))?;
    youngest(largest).map(|(_, connection)| connection)
}

/// Protects the `count` candidates with the lowest `key` from eviction by removing them from
/// `left`. Those without a key aren't protected.
fn protect<K: Ord>(left: &mut Vec<Candidate>, count: usize, key: impl Fn(&Candidate) -> Option<K>) {
    let mut ranked: Vec<_> =
        left.iter().filter_map(|one| Some((key(one)?, one.since, one.connection))).collect();
    ranked.sort();
    let safe: SmallSet<_> =
        ranked.into_iter().take(count).map(|(_, _, connection)| connection).collect();
    left.retain(|one| !safe.contains(&one.connection));
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    const NOW: Time = Time::from_millis(1_000_000);
    const SALT: u64 = 7;

    /// A peer that connected this many seconds ago and has no other property.
    fn plain(n: u64, ago: u64) -> Candidate {
        Candidate {
            connection: ConnectionId(n),
            group: Some(IpAddr::from([66, 6, 0, 0])),
            since: Time(NOW.0 - ago * 1_000_000),
            rtt: None,
            block: None,
            transaction: None,
            reputation: 0,
            health: 85,
        }
    }

    #[test]
    fn youngest_peer_of_the_largest_network_is_evicted() {
        let mut all: Vec<_> = (0..32).map(|n| plain(n, 1_000 - n)).collect();
        // Most of the young peers are in one network; the very youngest is not.
        for one in &mut all[20..31] {
            one.group = Some(IpAddr::from([77, 7, 0, 0]));
        }
        let goes = select_eviction_candidate(&all, SALT, NOW).unwrap();
        assert_eq!(goes, ConnectionId(30));
    }

    #[test]
    fn each_property_protects_its_best_peers() {
        // Each property is given to the youngest of 32 peers, which would otherwise be evicted.
        type Change = fn(&mut Candidate);
        let properties: [(&str, Change); 5] = [
            ("block", |one| one.block = Some(NOW)),
            ("transaction", |one| one.transaction = Some(NOW)),
            ("reputation", |one| one.reputation = 1),
            ("round-trip time", |one| one.rtt = Some(Duration::from_millis(1))),
            ("network", |one| one.group = Some(IpAddr::from([0x102, 0x304, 0, 0, 0, 0, 0, 0]))),
        ];
        for (what, change) in properties {
            let mut all: Vec<_> = (0..32).map(|n| plain(n, 1_000 - n)).collect();
            assert_eq!(select_eviction_candidate(&all, SALT, NOW), Some(ConnectionId(31)));
            change(&mut all[31]);
            assert_eq!(
                select_eviction_candidate(&all, SALT, NOW),
                Some(ConnectionId(30)),
                "{what}"
            );
        }
    }

    #[test]
    fn unhealthy_peer_is_not_protected_by_proximity_network_or_age() {
        let mut all: Vec<_> = (0..8).map(|n| plain(n, 1_000 - n)).collect();
        all[0].health = UNHEALTHY - 1;
        all[0].rtt = Some(Duration::ZERO);
        all[0].group = Some(IpAddr::from([9, 9, 0, 0]));
        // All others have their own networks, so that the unhealthy one's is as large as any.
        let unhealthy_alone: Vec<_> =
            std::iter::once(all[0]).chain((1..3).map(|n| plain(n, 1_000 - n))).collect();
        assert!(select_eviction_candidate(&unhealthy_alone, SALT, NOW).is_some());
        let only = [all[0]];
        assert_eq!(select_eviction_candidate(&only, SALT, NOW), Some(ConnectionId(0)));
        let healthy = [Candidate { health: 100, ..all[0] }];
        assert_eq!(select_eviction_candidate(&healthy, SALT, NOW), None);
    }

    #[test]
    fn recent_peers_are_not_evicted() {
        let young: Vec<_> = (0..32).map(|n| plain(n, EVICTION_GRACE.as_secs() - 1)).collect();
        assert_eq!(select_eviction_candidate(&young, SALT, NOW), None);
        assert_eq!(select_eviction_candidate(&[], SALT, NOW), None);
    }

    #[test]
    fn protected_networks_depend_on_the_salt() {
        let all: Vec<_> = (0..32u8)
            .map(|n| Candidate {
                group: Some(IpAddr::from([n, 0, 0, 0])),
                ..plain(n.into(), 1_000)
            })
            .collect();
        let chosen: SmallSet<_> =
            (0..50).filter_map(|salt| select_eviction_candidate(&all, salt, NOW)).collect();
        assert!(chosen.len() > 1, "{chosen:?}");
    }

    fn any_candidate() -> impl Strategy<Value = Candidate> {
        let millis = || 0..1_000_000u64;
        let group = prop_oneof![
            Just(None),
            (0..4u8).prop_map(|n| Some(IpAddr::from([n, 0, 0, 0]))),
            (0..4u8).prop_map(|n| Some(IpAddr::from([0, n.into(), 0, 0, 0, 0, 0, 0]))),
        ];
        (
            group,
            millis(),
            proptest::option::of(0..500u64),
            proptest::option::of(millis()),
            proptest::option::of(millis()),
        )
            .prop_flat_map(|fixed| (Just(fixed), -10_000..10_000i32, 0..=100u8))
            .prop_map(|((group, since, rtt, block, transaction), reputation, health)| {
                Candidate {
                    connection: ConnectionId(0),
                    group,
                    since: Time::from_millis(since),
                    rtt: rtt.map(Duration::from_millis),
                    block: block.map(Time::from_millis),
                    transaction: transaction.map(Time::from_millis),
                    reputation,
                    health,
                }
            })
    }

    /// How many other candidates are at least as good by a key.
    fn rank<K: Ord>(
        all: &[Candidate],
        one: &Candidate,
        key: impl Fn(&Candidate) -> Option<K>,
    ) -> Option<usize> {
        let own = key(one)?;
        Some(
            all.iter()
                .filter(|other| {
                    other.connection != one.connection && key(other).is_some_and(|key| key <= own)
                })
                .count(),
        )
    }

    proptest! {
        #[test]
        fn protected_peers_are_never_evicted(
            mut all in vec(any_candidate(), 0..80),
            salt in any::<u64>(),
            turn in 0..80usize,
        ) {
            for (n, one) in all.iter_mut().enumerate() {
                one.connection = ConnectionId(n as u64);
            }
            let goes = select_eviction_candidate(&all, salt, NOW);
            // The order of the candidates does not matter.
            let mut turned = all.clone();
            turned.rotate_left(turn.min(all.len()));
            turned.reverse();
            prop_assert_eq!(select_eviction_candidate(&turned, salt, NOW), goes);
            let share = (all.len() / PROTECTED_SHARE).max(1);
            if let Some(goes) = goes {
                let one = all[goes.0 as usize];
                prop_assert!(NOW.since(one.since) >= EVICTION_GRACE);
                // The evicted peer isn't among the best by any property. Such a peer is protected
                // by that property, or by an earlier one.
                let ranks = [
                    rank(&all, &one, |one| one.block.map(Reverse)),
                    rank(&all, &one, |one| one.transaction.map(Reverse)),
                    rank(&all, &one, |one| (one.reputation > 0).then_some(Reverse(one.reputation))),
                    rank(&all, &one, |one| one.rtt.filter(|_| one.health >= UNHEALTHY)),
                ];
                let is_unprotected = ranks.iter().flatten().all(|rank| *rank >= share);
                prop_assert!(is_unprotected, "{:?} of {} each: {:?}", ranks, share, one);
            } else {
                // Nobody is evicted, so all peers are protected or too young. Without unhealthy
                // peers, at most `safe` of them can be protected.
                let old_enough =
                    all.iter().filter(|one| NOW.since(one.since) >= EVICTION_GRACE).count();
                let safe = 5 * share + all.len().saturating_sub(share) / 2 + 1;
                prop_assert!(old_enough <= safe, "{} could be evicted", old_enough);
            }
        }
    }

    /// However many ids connect from one network, useful peers stay.
    #[test]
    fn flood_from_one_network_evicts_no_useful_peer() {
        let honest = |n: u64| Candidate {
            group: Some(IpAddr::from([n as u8, 1, 0, 0])),
            rtt: Some(Duration::from_millis(20 + n)),
            block: (n < 6).then_some(NOW),
            reputation: 200,
            ..plain(n, 500 - n)
        };
        let mut all: Vec<_> = (0..12).map(honest).chain((12..32).map(|n| plain(n, 400))).collect();
        let mut now = NOW;
        for attempt in 0..200 {
            now = now + EVICTION_GRACE;
            if let Some(goes) = select_eviction_candidate(&all, SALT, now) {
                all.retain(|one| one.connection != goes);
                all.push(Candidate { since: now, ..plain(1_000 + attempt, 0) });
            }
            assert_eq!(all.len(), 32);
        }
        let kept = all.iter().filter(|one| one.reputation > 0).count();
        assert_eq!(kept, 12);
    }
}
