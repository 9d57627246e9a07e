//! Banned node ids and IP addresses.
//!
//! Each further ban of the same id or address lasts longer (`Timing::bans`). An IP address from
//! which too many ids were banned is banned itself, unless many nodes may share it. [`host`]
//! defines what counts as one address.

use super::Peers;
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::limits::{BANNED_IDS_PER_ADDRESS, BANS};
use crate::proto::scope::{group, host};
use crate::proto::timers::Timer;
use crate::proto::{BanReason, DisconnectReason, Event, Time};
use crate::small_map::SmallMap;
use crate::store::{Banned, SavedBan};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

struct Ban {
    since: Time,
    until: Time,
    /// Whether the ban has yet to be ended by its timer or the user. Its time may be over already.
    active: bool,
    /// Automatic bans so far, which determine the duration of the next one.
    steps: usize,
    reason: BanReason,
    /// The IP address of the banned node.
    from: Option<IpAddr>,
}

impl Ban {
    fn by_user(&self) -> bool {
        self.active && self.reason == BanReason::UserRequest
    }
}

/// A ban list of at most [`BANS`] entries. Ended bans are kept because they determine the duration
/// of the next one.
struct List<K> {
    entries: SmallMap<K, Ban>,
}

impl<K> Default for List<K> {
    fn default() -> Self {
        Self { entries: SmallMap::new() }
    }
}

impl<K: Ord + Copy> List<K> {
    /// Bans a key for `time`, or for the next duration in `Timing::bans`. Returns how long the ban
    /// lasts from now on.
    fn ban(&mut self, cx: &Context, key: K, reason: BanReason, time: Option<Duration>) -> Duration {
        if self.entries.len() >= BANS && !self.entries.contains_key(&key) {
            self.drop_oldest();
        }
        let now = cx.now;
        let durations = cx.config.timing.bans;
        let new = Ban { since: now, until: now, active: false, steps: 0, reason, from: None };
        let ban = self.entries.get_or_insert_with(key, || new);
        let time = time.unwrap_or_else(|| {
            let step = ban.steps.min(durations.len() - 1);
            ban.steps = ban.steps.saturating_add(1);
            durations[step]
        });
        // Misbehavior can extend the user's ban, but neither shorten nor replace it.
        if reason != BanReason::UserRequest && ban.by_user() && now < ban.until {
            ban.until = ban.until.max(now + time);
        } else {
            ban.until = now + time;
            ban.reason = reason;
        }
        ban.since = now;
        ban.active = true;
        ban.until.since(now)
    }

    /// Drops an ended ban if there is one, else the oldest. The user's bans go last.
    fn drop_oldest(&mut self) {
        let oldest = self
            .entries
            .iter()
            .min_by_key(|(key, ban)| (ban.active, ban.by_user(), ban.since, **key));
        if let Some(key) = oldest.map(|(key, _)| *key) {
            self.entries.remove(&key);
        }
    }

    /// Returns why `key` is currently banned, or `None` if it isn't.
    fn reason(&self, key: &K, now: Time) -> Option<BanReason> {
        self.entries.get(key).filter(|ban| ban.active && now < ban.until).map(|ban| ban.reason)
    }

    /// Ends a ban whose time is over; with `lift`, any. A lifted ban no longer counts against the
    /// IP address. Returns whether a ban ended.
    fn unban(&mut self, key: &K, lift: bool, now: Time) -> bool {
        let Some(ban) = self.entries.get_mut(key) else { return false };
        let ends = ban.active && (lift || now >= ban.until);
        if !ends {
            return false;
        }

        ban.active = false;
        if lift {
            ban.from = None;
        }
        true
    }
}

#[derive(Default)]
pub(super) struct Bans {
    peers: List<NodeId>,
    /// The banned IP addresses, normalized with [`host`].
    addresses: List<IpAddr>,
}

impl Bans {
    /// Bans a node id, and records the IP address that it came `from` (`None` for a ban by the
    /// user). Returns how long the ban lasts from now.
    fn ban(
        &mut self,
        cx: &Context,
        peer: NodeId,
        from: Option<IpAddr>,
        reason: BanReason,
        time: Option<Duration>,
    ) -> Duration {
        let time = self.peers.ban(cx, peer, reason, time);
        if let Some(ban) = self.peers.entries.get_mut(&peer) {
            ban.from = from.map(host).or(ban.from);
        }
        time
    }

    /// Returns whether an IP address must be banned because too many of its node ids were banned
    /// recently. Loopback and private addresses are exempt: unrelated nodes may share them.
    fn has_too_many_banned_ids(&self, cx: &Context, ip: IpAddr) -> bool {
        let ip = host(ip);
        if group(ip).is_none() || self.address_reason(&ip, cx.now).is_some() {
            return false;
        }
        let recent = cx.config.timing.bans.into_iter().max().unwrap_or_default();
        let from = self
            .peers
            .entries
            .values()
            .filter(|ban| ban.from == Some(ip) && cx.now.since(ban.since) <= recent);
        from.take(BANNED_IDS_PER_ADDRESS + 1).count() > BANNED_IDS_PER_ADDRESS
    }

    /// Returns why a node id is currently banned, or `None` if it isn't.
    pub(super) fn reason(&self, peer: &NodeId, now: Time) -> Option<BanReason> {
        self.peers.reason(peer, now)
    }

    /// Returns why an IP address is currently banned, or `None` if it isn't.
    pub(super) fn address_reason(&self, ip: &IpAddr, now: Time) -> Option<BanReason> {
        self.addresses.reason(&host(*ip), now)
    }

    /// Returns the currently banned IP addresses, sorted.
    pub(super) fn addresses(&self, now: Time) -> Arc<[IpAddr]> {
        self.addresses
            .entries
            .keys()
            .filter(|ip| self.addresses.reason(ip, now).is_some())
            .copied()
            .collect()
    }

    /// Returns the numbers of entries in the ban lists for node ids and for IP addresses.
    pub(super) fn len(&self) -> (usize, usize) {
        (self.peers.entries.len(), self.addresses.entries.len())
    }
}

impl<K: Ord + Copy> List<K> {
    /// Returns the active bans that the user imposed, each with its end time.
    fn by_user(&self, now: Time) -> impl Iterator<Item = (K, Time)> + '_ {
        let bans = self.entries.iter().filter(move |(_, ban)| ban.by_user() && now < ban.until);
        bans.map(|(key, ban)| (*key, ban.until))
    }
}

impl Peers {
    /// Returns the bans that the user imposed, for saving to disk. Automatic ones end with the
    /// process.
    pub(crate) fn saved_bans(&self, now: Time) -> Vec<SavedBan> {
        let saved =
            |banned, until: Time| SavedBan { banned, until: until.as_millis().div_ceil(1_000) };
        let nodes = self.bans.peers.by_user(now).map(|(id, until)| saved(Banned::Node(id), until));
        nodes
            .chain(
                self.bans
                    .addresses
                    .by_user(now)
                    .map(|(ip, until)| saved(Banned::Address(ip), until)),
            )
            .collect()
    }

    /// Restores the user's bans from an earlier run.
    pub(crate) fn restore_bans(&mut self, cx: &mut Context, bans: &[SavedBan]) {
        for SavedBan { banned, until } in bans.iter().take(BANS) {
            let time = Time::from_millis(until.saturating_mul(1_000)).since(cx.now);
            match banned {
                _ if time.is_zero() => {}
                Banned::Node(id) => self.ban(cx, *id, None, BanReason::UserRequest, Some(time)),
                Banned::Address(ip) => {
                    self.ban_address(cx, *ip, BanReason::UserRequest, Some(time))
                }
            }
        }
    }

    /// Bans a node id and closes its connections. The IP address that it came `from` (`None` for a
    /// ban by the user) is banned too if it has too many banned ids.
    pub(crate) fn ban(
        &mut self,
        cx: &mut Context,
        id: NodeId,
        from: Option<IpAddr>,
        reason: BanReason,
        time: Option<Duration>,
    ) {
        let time = self.bans.ban(cx, id, from, reason, time);
        cx.set_timer(time, Timer::Unban(id));
        cx.event(Event::Banned { peer: id, reason, time });
        self.disconnect_all(cx, &DisconnectReason::Banned(reason), |peer| peer.id == id);
        if let Some(ip) = from.filter(|ip| self.bans.has_too_many_banned_ids(cx, *ip)) {
            self.ban_address(cx, ip, BanReason::TooManyBannedIds, None);
        }
    }

    /// Bans an IP address and closes its connections.
    pub(crate) fn ban_address(
        &mut self,
        cx: &mut Context,
        address: IpAddr,
        reason: BanReason,
        time: Option<Duration>,
    ) {
        let address = host(address);
        let time = self.bans.addresses.ban(cx, address, reason, time);
        cx.set_timer(time, Timer::UnbanAddress(address));
        cx.event(Event::AddressBanned { address, reason, time });
        self.disconnect_all(cx, &DisconnectReason::AddressBanned(reason), |peer| {
            host(peer.address.ip()) == address
        });
        self.update_banned_addresses(cx);
    }

    /// Ends the ban of a node id: immediately if `lift`, otherwise if it has expired. Returns
    /// whether a ban ended.
    pub(crate) fn unban(&mut self, cx: &mut Context, peer: NodeId, lift: bool) -> bool {
        let ended = self.bans.peers.unban(&peer, lift, cx.now);
        if ended {
            self.reputations.forget(&peer);
            cx.event(Event::Unbanned { peer });
        }
        ended
    }

    pub(crate) fn is_banned_for_misbehavior(&self, peer: &NodeId, now: Time) -> bool {
        matches!(self.bans.peers.reason(peer, now), Some(BanReason::Misbehavior(_)))
    }

    /// Ends the ban of an IP address: immediately if `lift`, otherwise if it has expired. Returns
    /// whether a ban ended.
    pub(crate) fn unban_address(&mut self, cx: &mut Context, address: IpAddr, lift: bool) -> bool {
        let address = host(address);
        let ended = self.bans.addresses.unban(&address, lift, cx.now);
        if ended {
            cx.event(Event::AddressUnbanned { address });
            self.update_banned_addresses(cx);
        }
        ended
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::proto::testing::context;
    use crate::proto::{Config, Misbehavior, Timing};
    use std::net::Ipv4Addr;

    const SPAM: BanReason = BanReason::Misbehavior(Misbehavior::Spam);
    const DURATIONS: [Duration; 3] = Timing::LAB.bans;
    const START: Time = Time(0);
    const PEER: NodeId = NodeId([7; 32]);

    fn at(now: Time) -> Context {
        let mut cx = context(Config::default());
        cx.now = now;
        cx
    }

    impl Bans {
        fn is_banned(&self, peer: &NodeId, now: Time) -> bool {
            self.reason(peer, now).is_some()
        }

        fn is_address_banned(&self, ip: &IpAddr, now: Time) -> bool {
            self.address_reason(ip, now).is_some()
        }
    }

    fn peer(n: u32) -> NodeId {
        let mut id = [0; 32];
        id[..4].copy_from_slice(&n.to_be_bytes());
        NodeId(id)
    }

    #[test]
    fn each_ban_lasts_longer_than_the_one_before() {
        for durations in [Timing::LAB.bans, Timing::PUBLIC.bans] {
            let (mut bans, mut now) = (Bans::default(), START);
            let mut cx = at(now);
            cx.config.timing.bans = durations;
            for step in [0, 1, 2, 2] {
                cx.now = now;
                assert_eq!(bans.ban(&cx, PEER, None, SPAM, None), durations[step]);
                assert!(bans.is_banned(&PEER, now));
                assert!(!bans.peers.unban(&PEER, false, now), "not before its time");
                now = now + durations[step];
                assert!(!bans.is_banned(&PEER, now));
                assert!(bans.peers.unban(&PEER, false, now));
                assert!(!bans.peers.unban(&PEER, false, now), "once");
            }
        }
    }

    #[test]
    fn misbehavior_does_not_shorten_a_ban_by_the_user() {
        let mut bans = Bans::default();
        let hour = Duration::from_secs(3_600);
        assert_eq!(bans.ban(&at(START), PEER, None, BanReason::UserRequest, Some(hour)), hour);
        assert_eq!(
            bans.ban(&at(START), PEER, None, SPAM, None),
            hour,
            "an automatic ban of ten seconds does not shorten it"
        );
        assert!(!bans.peers.unban(&PEER, false, START + DURATIONS[0]));
        assert!(bans.is_banned(&PEER, START + DURATIONS[0]));
        let minute = Duration::from_secs(60);
        assert_eq!(
            bans.ban(&at(START), PEER, None, BanReason::UserRequest, Some(minute)),
            minute,
            "the user may shorten it"
        );
        assert_eq!(
            bans.ban(&at(START), PEER, None, BanReason::UserRequest, None),
            DURATIONS[1],
            "the second step"
        );
    }

    #[test]
    fn lifting_a_missing_ban_does_nothing() {
        let mut bans = Bans::default();
        assert!(!bans.peers.unban(&PEER, true, START));
        assert!(!bans.addresses.unban(&IpAddr::from([203, 0, 113, 1]), true, START));
        bans.ban(&at(START), PEER, None, SPAM, None);
        assert!(bans.peers.unban(&PEER, true, START));
        assert!(!bans.is_banned(&PEER, START));
        assert!(!bans.peers.unban(&PEER, true, START));
    }

    #[test]
    fn more_than_five_banned_ids_are_too_many() {
        let mut bans = Bans::default();
        let ip = IpAddr::from([203, 0, 113, 1]);
        let mapped = IpAddr::V6(Ipv4Addr::new(203, 0, 113, 1).to_ipv6_mapped());
        for n in 0..BANNED_IDS_PER_ADDRESS as u32 {
            bans.ban(&at(START), peer(n), Some(ip), SPAM, None);
            bans.ban(&at(START), peer(n), Some(ip), SPAM, None);
            // Bans by the user and from other addresses do not count.
            bans.ban(&at(START), peer(100 + n), None, BanReason::UserRequest, None);
            bans.ban(&at(START), peer(200 + n), Some(IpAddr::from([203, 0, 113, 2])), SPAM, None);
            assert!(!bans.has_too_many_banned_ids(&at(START), ip));
        }
        bans.ban(&at(START), peer(99), Some(mapped), SPAM, None);
        assert!(
            bans.has_too_many_banned_ids(&at(START), ip),
            "the mapped form is the same address"
        );
        assert!(
            !bans.has_too_many_banned_ids(&at(START + DURATIONS[2] * 2), ip),
            "the bans are too old"
        );
        bans.peers.unban(&peer(99), true, START);
        assert!(!bans.has_too_many_banned_ids(&at(START), ip), "a lifted ban no longer counts");
        bans.ban(&at(START), peer(99), Some(ip), SPAM, None);
        bans.addresses.ban(&at(START), host(mapped), SPAM, None);
        assert!(bans.is_address_banned(&ip, START));
        assert!(!bans.has_too_many_banned_ids(&at(START), ip), "it is banned already");
        assert_eq!(*bans.addresses(START), [ip]);
        assert!(bans.addresses(START + DURATIONS[0]).is_empty());
    }

    #[test]
    fn ipv6_addresses_of_one_64_count_as_one() {
        let mut bans = Bans::default();
        let ip = |n: u32| -> IpAddr { format!("2001:db8:1:2:{n:x}::{n:x}").parse().unwrap() };
        for n in 0..=BANNED_IDS_PER_ADDRESS as u32 {
            assert!(!bans.has_too_many_banned_ids(&at(START), ip(77)));
            bans.ban(&at(START), peer(n), Some(ip(n)), SPAM, None);
        }
        assert!(bans.has_too_many_banned_ids(&at(START), ip(77)));
        assert!(
            !bans.has_too_many_banned_ids(&at(START), "2001:db8:1:3::1".parse().unwrap()),
            "another /64"
        );
        bans.addresses.ban(&at(START), host(ip(1)), SPAM, None);
        assert!(
            bans.is_address_banned(&ip(1_000), START)
                && !bans.has_too_many_banned_ids(&at(START), ip(77))
        );
        assert_eq!(
            (*bans.addresses(START)).to_vec(),
            ["2001:db8:1:2::".parse::<IpAddr>().unwrap()]
        );
        assert!(
            bans.addresses.unban(&host(ip(5)), true, START)
                && !bans.is_address_banned(&ip(1), START)
        );
    }

    #[test]
    fn shared_addresses_are_never_banned_for_their_ids() {
        for ip in [
            "127.0.0.1",
            "10.0.0.1",
            "192.168.1.1",
            "100.64.0.1",
            "169.254.1.1",
            "::1",
            "fd00::1",
            "fe80::1",
        ] {
            let ip: IpAddr = ip.parse().unwrap();
            let mut bans = Bans::default();
            for n in 0..100 {
                bans.ban(&at(START), peer(n), Some(ip), SPAM, None);
            }
            assert!(!bans.has_too_many_banned_ids(&at(START), ip), "{ip}");
        }
    }

    #[test]
    fn full_list_drops_the_oldest_ban_and_keeps_those_by_the_user() {
        let mut bans = Bans::default();
        let long = Duration::from_secs(1_000_000);
        bans.ban(&at(START), peer(0), None, BanReason::UserRequest, Some(long));
        for n in 1..BANS as u32 + 10 {
            bans.ban(&at(Time(n.into())), peer(n), None, SPAM, None);
        }
        assert_eq!(bans.len(), (BANS, 0));
        let now = Time(BANS as u64 + 10);
        assert!(bans.is_banned(&peer(0), now), "banned by the user");
        assert!(!bans.is_banned(&peer(1), now) && !bans.is_banned(&peer(10), now), "the oldest");
        assert!(bans.is_banned(&peer(11), now) && bans.is_banned(&peer(BANS as u32 + 9), now));
    }
}
