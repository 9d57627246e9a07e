use super::*;
use crate::proto::context::Context;
use crate::proto::limits::{
    ADDRESSES_PER_SUBNET, FREE_REDIALS, NEW_ADDRESSES, REDIAL_BURST, REDIAL_INTERVAL,
};
use crate::proto::testing::context;
use crate::proto::{ConnectionId, DiscoveryConfig, Timing};
use crate::store::AddressSource;
use proptest::prelude::*;
use std::net::{IpAddr, Ipv4Addr};
use std::time::Duration;

const LAB: &Timing = &Timing::LAB;
const HOUR: Duration = Duration::from_secs(3_600);
/// Some time that is not 0.
const NOW: Time = Time(1_700_000_000_000_000);

fn local(n: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], n))
}

/// The `n`th address of a routable network.
fn public(n: u32) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::from((11 << 24) + n), 8_080))
}

/// One address in each of as many /16 as wanted.
fn apart(n: u32) -> SocketAddr {
    public(n << 16 | 1)
}

fn id(n: u32) -> NodeId {
    let mut bytes = [0; 32];
    bytes[..4].copy_from_slice(&n.to_le_bytes());
    NodeId(bytes)
}

/// A peer in its own /16.
fn origin(n: u32) -> Source {
    Source::Peer(id(n), IpAddr::V4(Ipv4Addr::from((60 << 24) + (n << 16) + 7)))
}

fn book(bootstrap: &[SocketAddr], scope: AddressScope) -> AddressBook {
    let config =
        Config { bootstrap: bootstrap.to_vec(), address_scope: scope, ..Config::default() };
    AddressBook::new(&config, 1, NOW)
}

fn at(now: Time) -> Context {
    let mut cx = context(Config::default());
    cx.now = now;
    cx
}

fn bounds_hold(book: &AddressBook) {
    for (what, count, most) in book.sizes() {
        assert!(count <= most, "{count} {what}, {most} at most");
    }
}

/// A dial with a completed handshake, and its end.
fn reach(book: &mut AddressBook, address: SocketAddr, now: Time) {
    book.dialing(address, true);
    book.connected(address, ConnectionId(1), id(9));
    book.answered(address, now);
    book.feeler_succeeded(&at(now), address);
}

fn miss(book: &mut AddressBook, address: SocketAddr, now: Time) -> Option<Duration> {
    book.dialing(address, false);
    book.failed(&mut at(now), address, Time::MAX)
}

fn all_due(book: &mut AddressBook, now: Time) -> Vec<SocketAddr> {
    let mut all = book.due_bootstrap(now, usize::MAX, &|_, _| true);
    while let Some(address) = book.choose(now, &|_, _| true) {
        book.dialing(address, false);
        all.push(address);
    }
    all
}

#[test]
fn back_off_doubles_up_to_its_maximum() {
    let mut cx = at(NOW);
    let (first, longest) = LAB.redial;
    for failures in [0, 1, 2, 3, 10, 31, 32, u32::MAX] {
        let full =
            first.saturating_mul(1u32.checked_shl(failures).unwrap_or(u32::MAX)).min(longest);
        let wait = outcome::back_off(failures, &mut cx);
        assert!(wait <= full && wait >= full / 2, "{failures}: {wait:?} of {full:?}");
    }
}

#[test]
fn bootstrap_address_is_kept_and_failing_address_removed() {
    let mut book = book(&[local(1)], AddressScope::Any);
    assert!(book.learn(&origin(1), local(2), Some(id(2)), NOW, NOW));
    for failure in 1..=20 {
        assert!(miss(&mut book, local(1), NOW).is_some());
        assert_eq!(miss(&mut book, local(2), NOW).is_some(), failure < 5);
    }
    assert_eq!(book.len(), 1);
}

#[test]
fn mostly_answering_address_is_passed_on_longer() {
    let mut book = book(&[], AddressScope::Any);
    book.learn(&origin(1), local(2), None, NOW, NOW);
    for _ in 0..3 {
        reach(&mut book, local(2), NOW);
    }
    let misses = (1..100).find(|n| {
        miss(&mut book, local(2), NOW + LAB.redial.1 * *n);
        book.known_at(&local(2)).is_none()
    });
    assert_eq!(misses, Some(8), "3 of 11 are below 0.3, 3 of 10 are not");
}

#[test]
fn answering_address_is_kept_until_it_is_stale() {
    let mut book = book(&[], AddressScope::Any);
    book.learn(&origin(1), local(2), None, NOW, NOW);
    reach(&mut book, local(2), NOW);
    for n in 0..15 {
        assert!(miss(&mut book, local(2), NOW + LAB.redial.1 * n / 5).is_some(), "{n}");
    }
    assert_eq!(book.entries[&local(2)].attempts, 4, "three of fifteen failures count");

    for n in 3..100 {
        assert!(miss(&mut book, local(2), NOW + LAB.redial.1 * n).is_some(), "{n}");
    }
    book.drop_stale(NOW + STALE_TRIED + LAB.redial.1);
    assert_eq!(book.len(), 0);
}

#[test]
fn failure_counts_once_until_the_network_works() {
    let mut book = book(&[], AddressScope::Any);
    book.learn(&origin(1), local(2), None, NOW, NOW);
    let mut fail = |online: Time, n: u32| {
        book.dialing(local(2), false);
        book.failed(&mut at(NOW + LAB.redial.1 * n), local(2), online);
        book.entries.get(&local(2)).map(|entry| entry.attempts)
    };
    // Nothing shows that the network works; then something did, before the failure.
    (1..20).for_each(|n| assert_eq!(fail(Time(0), n), Some(0)));
    (20..40).for_each(|n| assert_eq!(fail(NOW, n), Some(1)));
    assert_eq!((40..43).filter_map(|n| fail(NOW + LAB.redial.1 * n, n)).max(), Some(4));
    assert_eq!(fail(NOW + LAB.redial.1 * 43, 43), None);
}

#[test]
fn removed_address_cannot_return_before_its_back_off_ends() {
    let mut book = book(&[], AddressScope::Any);
    book.learn(&origin(1), local(2), Some(id(2)), NOW, NOW);
    while miss(&mut book, local(2), NOW).is_some() {}
    assert!(!book.learn(&origin(2), local(2), Some(id(2)), NOW, NOW + LAB.redial.1 / 2));
    let later = NOW + LAB.redial.1;
    assert!(book.learn(&origin(2), local(2), Some(id(2)), later, later));
}

#[test]
fn hearsay_keeps_the_back_off_and_the_node_itself_ends_it() {
    for (source, pauses) in
        [(origin(2), HOUR / 32..=HOUR), (Source::Inbound, Duration::ZERO..=LAB.redial.0)]
    {
        let mut book = book(&[], AddressScope::Any);
        book.learn(&origin(1), local(2), Some(id(2)), NOW, NOW);
        while miss(&mut book, local(2), NOW).is_some() {}

        let later = NOW + HOUR;
        book.drop_stale(later);
        assert!(book.learn(&source, local(2), Some(id(2)), later, later));
        let pause = miss(&mut book, local(2), later).unwrap();
        assert!(pauses.contains(&pause), "{pause:?} after {source:?}");
    }
}

#[test]
fn dead_addresses_beyond_the_limit_displace_the_oldest_but_no_forgotten_one() {
    let mut book = book(&[local(1)], AddressScope::Any);
    book.forget(&at(NOW), local(1));
    let mut now = NOW;
    for port in (2..).take(DROPPED_ADDRESSES + 1) {
        now = now + Duration::from_secs(1);
        book.learn(&origin(1), local(port), None, now, now);
        while miss(&mut book, local(port), now).is_some() {}
        assert!(!book.learn(&origin(1), local(port), None, now, now), "{port}");
    }
    assert!(!book.learn(&origin(1), local(1), None, now, now));
    bounds_hold(&book);
}

#[test]
fn claimed_port_does_not_replace_a_known_node() {
    let mut book = book(&[local(1)], AddressScope::Any);
    for n in [2, 3] {
        book.learn(&origin(1), local(n), Some(id(n.into())), NOW, NOW);
    }
    // The first two answered.
    for n in 1..=2 {
        book.dialing(local(n), false);
        book.connected(local(n), ConnectionId(1), id(n.into()));
        book.answered(local(n), NOW);
    }
    (1..=3).for_each(|n| book.note_inbound(local(n), id(66), NOW + HOUR));
    assert_eq!([1, 2].map(|n| book.node_at(local(n))), [Some(id(1)), Some(id(2))]);
    assert_eq!(book.node_at(local(3)), Some(id(66)), "only peers reported it");
    assert!(book.may_anchor(local(2), &id(2)));
}

#[test]
fn failing_address_is_not_dialed_before_its_back_off_ends() {
    let mut book = book(&[local(1)], AddressScope::Any);
    let mut wait = Duration::ZERO;
    for _ in 0..5 {
        wait = miss(&mut book, local(1), NOW).unwrap();
    }
    assert!(wait >= LAB.redial.0 * 8, "{wait:?}");
    book.learn(&origin(1), local(1), Some(id(1)), NOW, NOW);
    book.note_inbound(local(1), id(1), NOW);
    let before = Time((NOW + wait).0 - 1);
    assert!(all_due(&mut book, before).is_empty());
    assert_eq!(book.next_due(before), Some(NOW + wait));
    assert_eq!(book.due_bootstrap(NOW + wait, 8, &|_, _| true), [local(1)]);
}

#[test]
fn own_address_is_not_learned_again() {
    let mut book = book(&[], AddressScope::Any);
    assert!(book.learn(&origin(1), local(1), Some(id(1)), NOW, NOW));
    book.add_own(&local(1));
    let mapped = "[::ffff:127.0.0.1]:1".parse().unwrap();
    for address in [local(1), mapped] {
        assert!(!book.learn(&origin(1), address, Some(id(1)), NOW, NOW));
        book.add_bootstrap(address, NOW);
        book.note_inbound(address, id(1), NOW);
    }
    assert!(all_due(&mut book, NOW + HOUR).is_empty());
}

#[test]
fn ipv4_address_and_its_mapped_form_are_one() {
    let mut book = book(&[], AddressScope::Any);
    let mapped = "[::ffff:11.0.0.9]:8080".parse().unwrap();
    assert!(book.learn(&origin(1), mapped, Some(id(1)), NOW, NOW));
    assert!(!book.learn(&origin(2), public(9), Some(id(1)), NOW, NOW));
    assert_eq!((book.len(), all_due(&mut book, NOW)), (1, vec![public(9)]));
}

#[test]
fn routable_scope_rejects_private_addresses() {
    let mut book = book(&[local(1)], AddressScope::Routable);
    for text in [
        "10.0.0.1:1",
        "127.0.0.1:5",
        "[fe80::1]:1",
        "[::ffff:192.168.0.1]:1",
        "100.64.3.3:1",
        "203.0.113.5:1",
        "8.8.8.8:0",
    ] {
        let address: SocketAddr = text.parse().unwrap();
        assert!(!book.learn(&origin(1), address, Some(id(1)), NOW, NOW), "{text}");
        book.note_inbound(address, id(1), NOW);
    }
    assert!(book.learn(&origin(1), "8.8.8.8:1".parse().unwrap(), Some(id(1)), NOW, NOW));
    assert_eq!(book.len(), 2, "a bootstrap address keeps its node");
}

/// A thousand addresses of one network, announced a hundred times.
#[test]
fn addresses_of_one_network_are_limited() {
    let mut book = book(&[], AddressScope::Any);
    for n in 0..100 {
        book.learn(&origin(n), apart(n + 100), Some(id(n)), NOW, NOW);
    }
    for message in 0..20 {
        for n in 0..1_000 {
            book.learn(&origin(message), public(n * 61), Some(id(n)), NOW, NOW);
        }
    }
    bounds_hold(&book);
    let (subnet, group) = (book.largest_network(scope::subnet), book.largest_network(scope::group));
    assert_eq!(group, ADDRESSES_PER_GROUP);
    assert!(subnet <= ADDRESSES_PER_SUBNET);
    assert_eq!(book.len(), 100 + ADDRESSES_PER_GROUP, "no other source lost an address");
}

#[test]
fn size_and_limit_of_a_subnet_can_be_set() {
    let mut config = Config::default();
    config.limits.addresses = 20;
    config.limits.addresses_per_subnet = 2;
    let mut small = AddressBook::new(&config, 1, NOW);
    let learned = (1..=3).filter(|n| small.learn(&origin(1), public(*n), None, NOW, NOW)).count();
    assert_eq!(learned, 2);

    let mut large = book(&[], AddressScope::Any);
    for n in 1..=50 {
        large.learn(&origin(n), apart(n), Some(id(n)), NOW, NOW);
    }
    for n in 48..=50 {
        reach(&mut large, apart(n), NOW);
    }
    small.restore(&large.to_saved(Vec::new()), false, NOW);
    assert_eq!(
        (small.index.new.len(), small.tried()),
        (16, 3),
        "a smaller book keeps the addresses that have answered"
    );

    let kept: Vec<_> = small.entries.keys().copied().collect();
    for address in kept {
        reach(&mut small, address, NOW + HOUR);
        bounds_hold(&small);
    }
    assert_eq!(small.tried(), 4);
}

#[test]
fn bootstrap_address_takes_the_place_of_another_in_a_full_book() {
    let mut config = Config::default();
    config.limits.addresses = 10;
    let mut book = AddressBook::new(&config, 1, NOW);
    for n in 1..=8 {
        book.learn(&origin(1), apart(n), None, NOW, NOW);
    }
    for port in 1..=3 {
        book.add_bootstrap(local(port), NOW);
    }
    assert_eq!((book.len(), book.index.bootstrap, book.index.new.len()), (10, 3, 7));
}

#[test]
fn first_source_cannot_occupy_a_network() {
    for limit in [ADDRESSES_PER_SUBNET, ADDRESSES_PER_GROUP] {
        // In one subnet, or as many as the whole network may have.
        let of_network = |n: u32| {
            if limit == ADDRESSES_PER_SUBNET { public(n + 1) } else { public(n * 256 + 1) }
        };
        let first = |n: u32| SocketAddr::new(of_network(n).ip(), 1);
        let mut book = book(&[], AddressScope::Any);
        (0..limit as u32)
            .for_each(|n| assert!(book.learn(&origin(1), first(n % 256), None, NOW, NOW)));
        // The source of them all loses up to half of them to another source.
        let others = (0..limit as u32)
            .filter(|n| book.learn(&origin(2), of_network(*n), None, NOW, NOW))
            .count();
        assert_eq!(others, limit / 2);
        assert!(!book.learn(&origin(1), SocketAddr::new(of_network(0).ip(), 2), None, NOW, NOW));
        // An address with a confirmed node is always accepted, and so is an anchor; but no
        // answering address is removed for it.
        let answered: Vec<_> = book.entries.keys().copied().take(8).collect();
        answered.iter().for_each(|address| reach(&mut book, *address, NOW));
        let real = SocketAddr::new(of_network(0).ip(), 9_999);
        book.note_inbound(real, id(7), NOW + HOUR);
        let anchor = SocketAddr::new(of_network(1).ip(), 9_999);
        let saved = crate::store::SavedAddresses { anchors: vec![anchor], ..Default::default() };
        book.restore(&saved, true, NOW + HOUR);
        assert_eq!(book.anchors, [anchor]);
        assert!(book.entries.contains_key(&real));
        assert!(answered.iter().all(|address| book.entries[address].tried));
        bounds_hold(&book);
        index_is_true(&book);
    }
}

#[test]
fn private_addresses_have_no_subnet_limit() {
    let mut book = book(&[], AddressScope::Any);
    for n in 1..=500 {
        assert!(book.learn(&origin(1), local(n), Some(id(1)), NOW, NOW));
    }
    bounds_hold(&book);
}

#[test]
fn flood_of_addresses_replaces_only_itself() {
    let mut book = book(&[apart(1)], AddressScope::Any);
    // Forty honest sources with fifty addresses each, ten of them tried.
    let honest: Vec<_> = (0..2_000)
        .map(|n| SocketAddr::from((Ipv4Addr::from((20 << 24) + n * 7_919), 8_080)))
        .collect();
    for (n, address) in (0..).zip(&honest) {
        assert!(book.learn(&origin(n % 40), *address, Some(id(n)), NOW, NOW));
    }
    honest[..400].iter().for_each(|address| reach(&mut book, *address, NOW));
    // A hundred sources with a thousand recent addresses each.
    let later = NOW + Duration::from_secs(60);
    for n in 0..100_000 {
        let address = SocketAddr::from((Ipv4Addr::from((120 << 24) + n * 641), 8_080));
        book.learn(&origin(100 + n % 100), address, Some(id(n)), later, later);
    }
    bounds_hold(&book);
    assert_eq!(book.tried(), 400);
    assert!(book.len() >= 8_000, "the flood takes the free space");
    let left = honest.iter().filter(|address| book.entries.contains_key(*address)).count();
    assert_eq!(left, honest.len(), "small sources keep their addresses");
    assert!(book.is_bootstrap(&apart(1)));
}

#[test]
fn first_source_cannot_remove_an_address() {
    let mut book = book(&[], AddressScope::Any);
    let (attacker, honest) = (origin(1), origin(2));
    book.learn(&attacker, apart(0), Some(id(0)), NOW, NOW);
    for n in 0..500 {
        book.learn(&attacker, local(n + 1), Some(id(1)), NOW, NOW);
    }
    book.learn(&honest, apart(0), Some(id(0)), NOW, NOW);
    // More recent than its earlier ones, so that the oldest are removed first.
    let later = NOW + HOUR;
    for n in 0..2_000 {
        book.learn(&attacker, SocketAddr::from(([127, 0, 0, 2], n + 1)), Some(id(1)), later, later);
    }
    bounds_hold(&book);
    assert!(book.entries.contains_key(&apart(0)));
}

#[test]
fn source_cannot_take_over_an_address_to_remove_it() {
    let mut book = book(&[], AddressScope::Any);
    let honest: Vec<_> = (1..=500).map(local).collect();
    honest
        .iter()
        .for_each(|address| assert!(book.learn(&origin(1), *address, Some(id(1)), NOW, NOW)));
    // More attackers than previous sources are remembered, each in its own network.
    let later = NOW + HOUR;
    for attacker in 2..8 {
        honest.iter().for_each(|address| {
            assert!(!book.learn(&origin(attacker), *address, Some(id(1)), Time(0), NOW))
        });
        assert!(
            book.index.new.share(&origin(attacker).origin(honest[0].ip(), None)) > 0,
            "some count for this source now"
        );
    }
    // Each adds made-up addresses until the whole book is full.
    for attacker in 2..12 {
        for n in 0..2_000 {
            book.learn(
                &origin(attacker),
                SocketAddr::from(([127, 0, 1, attacker as u8], n + 1)),
                Some(id(2)),
                later,
                later,
            );
        }
        bounds_hold(&book);
    }
    assert_eq!(book.index.new.len(), NEW_ADDRESSES);
    let left = honest.iter().filter(|address| book.entries.contains_key(*address)).count();
    assert_eq!(left, honest.len());
}

#[test]
fn tried_address_is_tested_before_its_replacement() {
    let mut book = book(&[], AddressScope::Any);
    // More addresses of one network than may be tried.
    let addresses: Vec<_> = (0..=TRIED_PER_GROUP as u32).map(|n| public(n * 256 + 1)).collect();
    for address in &addresses {
        assert!(book.learn(&origin(1), *address, None, NOW, NOW));
        reach(&mut book, *address, NOW);
    }
    bounds_hold(&book);
    assert_eq!(book.tried(), TRIED_PER_GROUP);
    let last = addresses[TRIED_PER_GROUP];
    let soon = NOW + LAB.redial.0;
    let victim = book.choose_feeler(soon, false, &|_, _| true).expect("a test is due");
    assert_ne!(victim, last);
    assert_eq!(
        book.choose_feeler(soon, false, &|address, _| address != victim),
        None,
        "unless it is not wanted"
    );
    // It answers, so nothing changes.
    reach(&mut book, victim, soon);
    assert!(book.entries[&victim].tried && !book.entries[&last].tried);
    assert_eq!(book.choose_feeler(soon + HOUR, false, &|_, _| true), None);
    // The next time it does not.
    reach(&mut book, last, soon);
    let victim = book.choose_feeler(soon + HOUR, false, &|_, _| true).expect("another test is due");
    book.dialing(victim, true);
    book.failed(&mut at(soon + HOUR), victim, Time::MAX);
    assert!(!book.entries[&victim].tried && book.entries[&last].tried);
    assert_eq!(book.tried(), TRIED_PER_GROUP);
    bounds_hold(&book);
}

/// The user names an address whose entry another one would replace.
#[test]
fn bootstrap_address_survives_a_failed_test() {
    let mut book = book(&[], AddressScope::Any);
    for n in 0..=TRIED_PER_GROUP as u32 {
        book.learn(&origin(1), public(n * 256 + 1), None, NOW, NOW);
        reach(&mut book, public(n * 256 + 1), NOW);
    }
    let soon = NOW + LAB.redial.0;
    let tested = book.choose_feeler(soon, false, &|_, _| true).expect("a test is due");
    // There is no room among the new addresses.
    for n in 0..100 {
        for port in 1..=200 {
            book.learn(&origin(n), SocketAddr::from(([127, 0, 2, n as u8], port)), None, NOW, NOW);
        }
    }
    assert_eq!(book.index.new.len(), NEW_ADDRESSES);
    book.add_bootstrap(tested, soon);
    assert!(miss(&mut book, tested, soon).is_some());
    assert!(book.is_bootstrap(&tested) && book.entries[&tested].tried);
    assert!(
        book.entries[&public(TRIED_PER_GROUP as u32 * 256 + 1)].tried,
        "the waiting address replaced it"
    );
    index_is_true(&book);
}

#[test]
fn unseen_addresses_expire() {
    let mut book = book(&[local(1)], AddressScope::Any);
    for n in 2..=3 {
        book.learn(&origin(1), local(n), None, NOW, NOW);
    }
    reach(&mut book, local(3), NOW);
    book.drop_stale(NOW + 24 * HOUR);
    assert_eq!(book.len(), 3);
    book.drop_stale(NOW + 25 * HOUR);
    assert_eq!(book.len(), 2, "new addresses are removed after a day");
    book.drop_stale(NOW + 24 * 31 * HOUR);
    assert_eq!(book.len(), 1, "tried ones after a month, bootstrap addresses never");
    let old = NOW + 100 * HOUR;
    assert!(!book.learn(&origin(1), local(9), None, NOW, old), "it does not count as online");
}

#[test]
fn new_and_tried_addresses_are_chosen_equally_often() {
    let mut book = book(&[], AddressScope::Any);
    for n in 1..=100 {
        book.learn(&origin(1), local(n), None, NOW, NOW);
    }
    reach(&mut book, local(1), NOW);
    let now = NOW + LAB.redial.0;
    let tried = (0..1_000).filter(|_| book.choose(now, &|_, _| true) == Some(local(1))).count();
    assert!((400..600).contains(&tried), "{tried} of 1000");
    let wanted = |address: SocketAddr, _: Option<&NodeId>| [local(2), local(3)].contains(&address);
    for _ in 0..4 {
        miss(&mut book, local(2), NOW);
    }
    let now = NOW + HOUR;
    let failing = (0..1_000).filter(|_| book.choose(now, &wanted) == Some(local(2))).count();
    assert!(
        (50..400).contains(&failing),
        "{failing} of 1000: four failures leave a fifth of its chance"
    );
}

#[test]
fn restored_addresses_stay_within_the_same_limits() {
    let mut before = book(&[local(1)], AddressScope::Any);
    for n in 0..300 {
        before.learn(&origin(n), apart(n), Some(id(n)), NOW, NOW);
    }
    (0..20).for_each(|n| reach(&mut before, apart(n), NOW));
    miss(&mut before, apart(30), NOW);
    let saved = before.to_saved(vec![apart(3), apart(4)]);
    assert_eq!(
        saved.addresses.len(),
        before.len(),
        "a node that is started without its bootstrap addresses still knows them"
    );

    let mut after = book(&[apart(200)], AddressScope::Any);
    after.restore(&saved, true, NOW + HOUR);
    assert_eq!(after.to_saved(Vec::new()).addresses.len(), saved.addresses.len());
    assert_eq!((after.tried(), after.entries[&apart(30)].attempts), (20, 1));
    assert_eq!(after.anchors, [apart(3), apart(4)]);
    assert!(after.changed, "the saved anchors have to be deleted");
    bounds_hold(&after);

    // A month later, only tried addresses are left; with another scope only routable ones.
    let mut late = book(&[], AddressScope::Routable);
    late.restore(&before.to_saved(Vec::new()), true, NOW + 24 * 29 * HOUR);
    assert_eq!((late.len(), late.tried()), (20, 20));
}

#[test]
fn modified_address_file_exceeds_no_limit() {
    let mut victim = book(&[], AddressScope::Any);
    let address = |n: u32| crate::store::SavedAddress {
        address: SocketAddr::from((Ipv4Addr::from((11 << 24) + n * 5), 1)),
        node: None,
        source: AddressSource::Ipv4([1, 1]),
        seen: u64::MAX,
        since: u64::MAX,
        tried: n.is_multiple_of(2),
        attempts: u16::MAX,
        successes: u16::MAX,
    };
    let saved = crate::store::SavedAddresses {
        anchors: (0..100).map(apart).collect(),
        addresses: (0..30_000).map(address).collect(),
        ..crate::store::SavedAddresses::default()
    };
    victim.restore(&saved, true, NOW);
    bounds_hold(&victim);
    assert!(victim.anchors.len() <= crate::proto::limits::ANCHORS);
    let known = *victim.entries.keys().next().unwrap();
    assert!(miss(&mut victim, known, NOW).is_some(), "any counts are accepted");
}

#[test]
fn nothing_is_dialed_without_discovery() {
    let off = DiscoveryConfig { bootstrap: false, ..DiscoveryConfig::FIXED };
    let config = Config { bootstrap: vec![local(1)], discovery: off, ..Config::default() };
    let mut book = AddressBook::new(&config, 1, NOW);
    assert!(!book.has_bootstrap() && all_due(&mut book, NOW).is_empty());
}

/// One operation on an address book.
#[derive(Clone, Debug)]
enum Step {
    Learn { origin: u32, address: u32, age: u32 },
    Inbound(u32),
    Bootstrap(u32),
    Reach(u32),
    Miss(u32),
    Own(u32),
    Choose,
    Feeler(bool),
    Stale,
    Pass(u32),
    Restart,
}

fn step() -> impl Strategy<Value = Step> {
    let address = 0_u32..4_000;
    prop_oneof![
        12 => (0_u32..6, address.clone(), 0_u32..200_000)
            .prop_map(|(origin, address, age)| Step::Learn { origin, address, age }),
        4 => address.clone().prop_map(Step::Inbound),
        1 => address.clone().prop_map(Step::Bootstrap),
        6 => address.clone().prop_map(Step::Reach),
        6 => address.clone().prop_map(Step::Miss),
        1 => address.prop_map(Step::Own),
        4 => Just(Step::Choose),
        2 => any::<bool>().prop_map(Step::Feeler),
        1 => Just(Step::Stale),
        2 => (0_u32..20_000).prop_map(Step::Pass),
        1 => Just(Step::Restart),
    ]
}

/// The index must match the entries exactly.
fn index_is_true(book: &AddressBook) {
    let count = |wanted: &dyn Fn(&AddressEntry) -> bool| {
        book.entries.values().filter(|entry| wanted(entry)).count()
    };
    assert_eq!(book.index.new.len(), count(&|entry| !entry.bootstrap && !entry.tried));
    assert_eq!(book.index.tried.len(), count(&|entry| !entry.bootstrap && entry.tried));
    assert_eq!(book.index.bootstrap, count(&|entry| entry.bootstrap));
    assert_eq!(
        book.index.dialing.len(),
        count(&|entry| entry.connection == ConnectionState::Dialing { feeler: false })
    );
    assert_eq!(book.index.idle.len(), count(&|entry| entry.connection == ConnectionState::None));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn any_sequence_keeps_all_bounds(
        steps in proptest::collection::vec(step(), 1..600),
        dense: bool,
    ) {
        let mut book = book(&[apart(1)], AddressScope::Any);
        let mut now = NOW;
        // Either in few subnets, or in many networks, some of them private.
        let place = |n: u32| match n % 4 {
            _ if dense => public(n % 1_000),
            0 => local(n as u16 + 1),
            1 => {
                let ip = std::net::Ipv6Addr::new(0x2a00, n as u16 % 7, n as u16, 0, 0, 0, 0, 1);
                SocketAddr::from((ip, 1))
            }
            _ => apart(n % 150),
        };
        for step in steps {
            match step {
                Step::Learn { origin: from, address, age } => {
                    let seen = Time(now.0 - u64::from(age) * 1_000_000);
                    book.learn(&origin(from), place(address), Some(id(address)), seen, now);
                }
                Step::Inbound(n) => book.note_inbound(place(n), id(n), now),
                Step::Bootstrap(n) => book.add_bootstrap(place(n), now),
                Step::Reach(n) => reach(&mut book, place(n), now),
                Step::Miss(n) => drop(miss(&mut book, place(n), now)),
                Step::Own(n) => book.add_own(&place(n)),
                Step::Choose => {
                    if let Some(address) = book.choose(now, &|_, _| true) {
                        prop_assert!(book.is_idle(&address));
                        prop_assert!(book.entries[&address].next_dial <= now);
                        book.dialing(address, false);
                    }
                }
                Step::Feeler(new_too) => {
                    if let Some(address) = book.choose_feeler(now, new_too, &|_, _| true) {
                        prop_assert!(book.is_idle(&address));
                        prop_assert!(book.entries[&address].next_dial <= now);
                        book.dialing(address, true);
                    }
                }
                Step::Stale => book.drop_stale(now),
                Step::Pass(seconds) => now = now + Duration::from_secs(seconds.into()),
                Step::Restart => {
                    let saved = book.to_saved(vec![place(1)]);
                    book = self::book(&[apart(1)], AddressScope::Any);
                    book.restore(&saved, true, now);
                }
            }
            bounds_hold(&book);
            index_is_true(&book);
            prop_assert!(book.is_bootstrap(&apart(1)) || book.own.contains(&apart(1)));
        }
    }
}

/// Fails each address whenever it is due, for half an hour. Returns the number of dials.
fn dial_dead_addresses(book: &mut AddressBook) -> usize {
    let mut dials = 0;
    for second in 0..1_800 {
        let now = NOW + Duration::from_secs(second);
        for address in all_due(book, now) {
            dials += 1;
            // The node has too few peers for a failure to remove an address.
            book.failed(&mut at(now), address, Time(0));
        }
    }
    dials
}

fn book_of_visitors(count: u16) -> AddressBook {
    let mut book = book(&[], AddressScope::Any);
    for number in 1..=count {
        book.note_inbound(local(number), id(number.into()), NOW);
    }
    assert_eq!(book.len(), usize::from(count));
    book
}

#[test]
fn departed_visitors_share_a_budget_of_redials() {
    let dials = dial_dead_addresses(&mut book_of_visitors(325));
    let free = 325 * (FREE_REDIALS + 1);
    let budget = REDIAL_BURST + 1_800 / REDIAL_INTERVAL.as_secs() as u32;
    assert!((free + budget - 10..=free + budget).contains(&(dials as u32)), "{dials}");
}

#[test]
fn peers_do_not_queue_behind_departed_visitors() {
    let mut book = book_of_visitors(325);
    dial_dead_addresses(&mut book);

    let now = NOW + Duration::from_secs(1_800);
    let [configured, found] = [local(1_001), local(1_002)];
    book.add_bootstrap(configured, now);
    book.note_inbound(found, id(1_002), now);
    reach(&mut book, found, now);

    for address in [configured, found].repeat(10) {
        let wait = book.failed(&mut at(now), address, Time(0)).unwrap();
        assert!(wait <= LAB.longest_redial_pause(), "{address}: {wait:?}");
    }
}
