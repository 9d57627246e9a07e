//! Reputations of node ids, and the consequences of misbehavior.
//!
//! A reputation ranges from -100 to +100, starts at 0 and decays toward 0 with a half-life of ten
//! minutes. Values are in hundredths, to avoid floating-point numbers. They are stored much more
//! finely, because a peer can be rewarded many times a second, and the decay in between is far less
//! than a hundredth.

use super::{Peer, Peers};
use crate::chain::NodeId;
use crate::proto::context::Context;
use crate::proto::{
    BanReason, CloseReason, ConnectionId, Contribution, DisconnectReason, Event, Misbehavior,
    ReputationReason, Time,
};
use crate::small_map::SmallMap;
use std::net::IpAddr;
use std::time::Duration;

const HIGHEST: i32 = 10_000;
pub(super) const LOWEST: i32 = -10_000;
const HALF_LIFE: Duration = Duration::from_secs(600);
/// The number of internal fixed-point units in one hundredth of a reputation point.
const FINE: i64 = 1_000_000;
/// Node ids kept with a reputation. Beyond this the one nearest to 0 is dropped.
const MAX_ENTRIES: usize = 10_000;
/// Limit of what a peer earns with transactions in one [`EARNING_PERIOD`], so that spam cannot
/// raise a reputation.
const TRANSACTION_EARNINGS: i32 = 200;
const EARNING_PERIOD: Duration = Duration::from_secs(3_600);

impl Misbehavior {
    /// Returns the change in reputation for this misbehavior, in hundredths. [`LOWEST`] is fatal:
    /// it bans immediately, even with a high reputation.
    pub(crate) const fn points(self) -> i32 {
        match self {
            Self::NotFound | Self::LateAnswer => -100,
            Self::NoAnswer | Self::Spam => -500,
            Self::InvalidRecord | Self::InvalidTransaction => -1_000,
            Self::MalformedFrame
            | Self::UnexpectedMessage
            | Self::UnknownMessages
            | Self::UnconnectedHeaders
            | Self::LowWork
            | Self::InvalidPiece => -2_000,
            Self::InvalidHeader | Self::InvalidBlock | Self::InvalidState => LOWEST,
        }
    }

    /// Returns whether this misbehavior gets a peer banned immediately.
    pub(crate) const fn is_fatal(self) -> bool {
        self.points() == LOWEST
    }

    /// Returns whether the connection must end whatever the sender's reputation, because the rest
    /// of the stream can't be trusted.
    pub(crate) const fn ends_connection(self) -> bool {
        matches!(self, Self::MalformedFrame | Self::UnexpectedMessage | Self::UnknownMessages)
    }
}

impl Contribution {
    /// Returns the reputation earned by this contribution, in hundredths: for one block, or for
    /// each transaction.
    pub(crate) const fn points(self) -> i32 {
        match self {
            Self::Block => 200,
            Self::Transactions(_) => 10,
        }
    }

    /// Returns the most reputation that a peer can earn in an hour with this kind of contribution,
    /// in hundredths, or `None` if there is no limit.
    pub const fn hourly_limit(self) -> Option<i32> {
        match self {
            Self::Block => None,
            Self::Transactions(_) => Some(TRANSACTION_EARNINGS),
        }
    }
}

struct Score {
    /// The reputation at `began`, scaled by [`FINE`], from which the current value decays.
    initial: i64,
    /// When the reputation's current half-life began. A change doesn't begin a new one, because the
    /// decay is slowest at that point.
    began: Time,
    /// The reputation earned with transactions in the current [`EARNING_PERIOD`].
    earned: i32,
    /// When the current [`EARNING_PERIOD`] began.
    earning_since: Time,
}

impl Score {
    /// Returns the decayed reputation, scaled by [`FINE`]. Less than a hundredth counts as zero.
    fn exact(&self, now: Time) -> i64 {
        let value = decay(self.initial, now.since(self.began));
        if value.abs() < FINE { 0 } else { value }
    }

    /// Returns the decayed reputation in hundredths, rounded away from 0 as [`decayed`] does.
    fn value(&self, now: Time) -> i32 {
        let exact = self.exact(now);
        (exact.signum() * ((exact.abs() + FINE - 1) / FINE)) as i32
    }

    fn add(&mut self, delta: i32, now: Time) {
        let before = self.exact(now);
        let after = (before + i64::from(delta) * FINE)
            .clamp(i64::from(LOWEST) * FINE, i64::from(HIGHEST) * FINE);

        // The decay goes on from the start of the current half-life. So `initial` becomes the value
        // that would have decayed to `after` by now, which is the inverse of `decay`.
        let half_life = HALF_LIFE.as_micros() as i128;
        let passed =
            if before == 0 { 0 } else { now.since(self.began).as_micros() as i128 % half_life };
        self.began = Time(now.0 - passed as u64);
        self.initial = (i128::from(after) * 2 * half_life / (2 * half_life - passed)) as i64;
    }
}

#[derive(Default)]
pub(super) struct Reputations {
    entries: SmallMap<NodeId, Score>,
}

/// Returns what is left of a reputation `value` (in hundredths) after `passed` without a change. It
/// halves every ten minutes, linearly in between.
///
/// A node reports reputations only when they change, so observers such as the dashboard use this to
/// compute the current value.
pub fn decayed(value: i32, passed: Duration) -> i32 {
    decay(value.into(), passed) as i32
}

fn decay(value: i64, passed: Duration) -> i64 {
    let half_lives = passed.as_micros() / HALF_LIFE.as_micros();
    // After 15 half-lives, even the highest reputation is below a hundredth.
    if half_lives >= 15 {
        return 0;
    }
    let rest = (passed.as_micros() % HALF_LIFE.as_micros()) as i128;
    let value = i128::from(value) / (1 << half_lives);
    (value - value * rest / (2 * HALF_LIFE.as_micros() as i128)) as i64
}

impl Reputations {
    pub(super) fn value(&self, peer: &NodeId, now: Time) -> i32 {
        self.entries.get(peer).map_or(0, |entry| entry.value(now))
    }

    /// Adds `delta` to a peer's reputation, and returns the new value.
    fn change(&mut self, peer: &NodeId, delta: i32, now: Time) -> i32 {
        if self.entries.len() >= MAX_ENTRIES && !self.entries.contains_key(peer) {
            self.drop_least_important(now);
        }

        let entry = self.entries.get_or_insert_with(*peer, || Score {
            initial: 0,
            began: now,
            earned: 0,
            earning_since: now,
        });
        entry.add(delta, now);
        entry.value(now)
    }

    /// Evicts the reputation entry that is closest to 0. Entries of peers that have earned
    /// reputation in the current period go last, since eviction would let them earn it again.
    fn drop_least_important(&mut self, now: Time) {
        let least = self.entries.iter().min_by_key(|(id, entry)| {
            let has_earnings = entry.earned > 0 && now.since(entry.earning_since) <= EARNING_PERIOD;
            (has_earnings, entry.value(now).abs(), **id)
        });
        if let Some((&id, _)) = least {
            self.entries.remove(&id);
        }
    }

    /// Returns as much of the `wanted` reputation as the peer may still earn with transactions in
    /// this period, and counts it as earned.
    fn earn(&mut self, peer: &NodeId, wanted: i32, now: Time) -> i32 {
        // A change of zero creates the peer's entry if it has none.
        self.change(peer, 0, now);
        let Some(entry) = self.entries.get_mut(peer) else { return 0 };
        if now.since(entry.earning_since) > EARNING_PERIOD {
            entry.earned = 0;
            entry.earning_since = now;
        }

        let granted = wanted.min(TRANSACTION_EARNINGS - entry.earned);
        entry.earned += granted;
        granted
    }

    /// Resets a peer's reputation to 0, as is needed after a ban, or the next misbehavior would ban
    /// it again.
    pub(super) fn forget(&mut self, peer: &NodeId) {
        self.entries.remove(peer);
    }
}

/// The sender of something that is checked later. By then it may have disconnected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Sender {
    pub(crate) connection: ConnectionId,
    pub(crate) id: NodeId,
    ip: IpAddr,
}

impl Peers {
    pub(crate) fn sender(&self, connection: ConnectionId) -> Option<Sender> {
        self.get(&connection).map(|peer| Sender { connection, id: peer.id, ip: peer.address.ip() })
    }

    /// Lowers the reputation of a connected peer.
    pub(crate) fn penalize(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        misbehavior: Misbehavior,
    ) {
        if let Some(sender) = self.sender(connection) {
            self.penalize_sender(cx, sender, misbehavior);
        }
    }

    /// Lowers the reputation of a peer that may have disconnected since. Bans it or closes the
    /// connection if the reputation is too low.
    pub(crate) fn penalize_sender(
        &mut self,
        cx: &mut Context,
        sender: Sender,
        misbehavior: Misbehavior,
    ) {
        let Sender { connection, id, ip } = sender;
        // One message may contain many violations. They lead to one ban.
        if self.is_banned(&id, cx.now) {
            return;
        }
        let before = self.reputations.value(&id, cx.now);
        let delta = if misbehavior.is_fatal() { LOWEST - before } else { misbehavior.points() };
        let value = self.reputations.change(&id, delta, cx.now);
        if let Some(peer) = self.get_mut(&connection) {
            peer.set_reputation(value);
        }
        cx.event(Event::Reputation {
            connection,
            peer: id,
            delta,
            value,
            reason: ReputationReason::Misbehavior(misbehavior),
        });

        if value <= cx.config.reputation.ban {
            self.ban(cx, id, Some(ip), BanReason::Misbehavior(misbehavior), None);
        } else if self.get(&connection).is_none_or(Peer::is_closing) {
            // There is no connection to close.
        } else if value <= cx.config.reputation.disconnect {
            self.disconnect(cx, connection, DisconnectReason::LowReputation(misbehavior));
        } else if misbehavior.ends_connection() {
            self.close(
                cx,
                connection,
                CloseReason::Graceful(DisconnectReason::Misbehavior(misbehavior)),
            );
        }
    }

    /// Resets a peer's reputation to 0, as the end of a ban would.
    pub(crate) fn reset_reputation(&mut self, id: &NodeId) {
        self.reputations.forget(id);
        for peer in self.connections.values_mut().filter(|peer| peer.id == *id) {
            peer.set_reputation(0);
        }
    }

    /// Raises the reputation of a connected peer.
    pub(crate) fn reward(
        &mut self,
        cx: &mut Context,
        connection: ConnectionId,
        contribution: Contribution,
    ) {
        let Some(peer) = self.get_mut(&connection) else { return };
        let id = peer.id;
        peer.note_contribution(contribution, cx.now);
        let delta = match contribution {
            Contribution::Block => contribution.points(),
            Contribution::Transactions(count) => {
                let wanted =
                    i32::try_from(count).unwrap_or(i32::MAX).saturating_mul(contribution.points());
                self.reputations.earn(&id, wanted, cx.now)
            }
        };
        if delta == 0 || self.reputations.value(&id, cx.now) >= HIGHEST {
            return;
        }
        let value = self.reputations.change(&id, delta, cx.now);
        if let Some(peer) = self.get_mut(&connection) {
            peer.set_reputation(value);
        }
        cx.event(Event::Reputation {
            connection,
            peer: id,
            delta,
            value,
            reason: ReputationReason::Contribution(contribution),
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PEER: NodeId = NodeId([7; 32]);

    #[test]
    fn reputation_halves_every_ten_minutes() {
        assert_eq!(decayed(-4_000, Duration::ZERO), -4_000);
        assert_eq!(decayed(-4_000, HALF_LIFE), -2_000);
        assert_eq!(decayed(4_000, HALF_LIFE * 2), 1_000);
        assert_eq!(decayed(4_000, HALF_LIFE / 2), 3_000);
        assert_eq!(decayed(LOWEST, HALF_LIFE * 20), 0);
        assert_eq!(decayed(HIGHEST, Duration::MAX), 0);
    }

    #[test]
    fn reputation_halves_however_often_it_changes() {
        for (value, millis) in [(200, 50), (-1_900, 50), (9_000, 1_000), (200, 40_000)] {
            let mut reputations = Reputations::default();
            reputations.change(&PEER, value, Time(0));
            for now in (0..=2 * HALF_LIFE.as_millis() as u64).step_by(millis) {
                reputations.earn(&PEER, 0, Time::from_millis(now));
            }
            // The slightest excess is rounded up to a hundredth.
            let left = reputations.value(&PEER, Time(0) + HALF_LIFE * 2);
            assert!(
                left.abs_diff(value / 4) <= 1,
                "{left} of {value} with a change every {millis} ms"
            );
        }
    }

    #[test]
    fn later_change_halves_in_ten_minutes_too() {
        let mut reputations = Reputations::default();
        let later = Time(0) + HALF_LIFE / 2;
        reputations.change(&PEER, 4_000, Time(0));
        assert_eq!(reputations.change(&PEER, 1_000, later), 4_000);
        assert_eq!(reputations.value(&PEER, later + HALF_LIFE), 2_000);
    }

    #[test]
    fn reputation_stays_within_its_range() {
        let mut reputations = Reputations::default();
        for _ in 0..3 {
            assert!(reputations.change(&PEER, i32::MIN, Time(0)) >= LOWEST);
        }
        assert_eq!(reputations.change(&PEER, i32::MAX, Time(0)), HIGHEST);
    }

    #[test]
    fn earnings_from_transactions_are_limited_per_hour() {
        let mut reputations = Reputations::default();
        assert_eq!(reputations.earn(&PEER, 150, Time(0)), 150);
        assert_eq!(reputations.earn(&PEER, 150, Time(0)), 50);
        assert_eq!(reputations.earn(&PEER, 150, Time(0)), 0);
        assert_eq!(reputations.earn(&PEER, 150, Time(0) + EARNING_PERIOD * 2), 150);
    }

    #[test]
    fn most_decayed_entry_is_dropped_first() {
        let mut reputations = Reputations::default();
        let id = |n: u32| {
            let mut id = [0; 32];
            id[..4].copy_from_slice(&n.to_be_bytes());
            NodeId(id)
        };
        for n in 0..MAX_ENTRIES as u32 - 2 {
            reputations.change(&id(n), -2_000, Time(0));
        }
        let now = Time(0) + HALF_LIFE * 10;
        reputations.earn(&id(u32::MAX), 10, now);
        reputations.change(&id(u32::MAX - 1), 10, now);
        for n in 1..=10 {
            reputations.change(&id(u32::MAX / 2 + n), -2_000, now);
        }
        assert_eq!(reputations.entries.len(), MAX_ENTRIES);
        assert_eq!(reputations.value(&id(u32::MAX - 1), now), 10, "small but recent");
        assert_eq!(
            reputations.earn(&id(u32::MAX), 500, now),
            TRANSACTION_EARNINGS - 10,
            "earlier earnings still count"
        );
    }

    #[test]
    fn number_of_entries_is_limited() {
        let mut reputations = Reputations::default();
        for n in 0..MAX_ENTRIES as u32 + 10 {
            let mut id = [0; 32];
            id[..4].copy_from_slice(&n.to_be_bytes());
            reputations.change(&NodeId(id), -(n as i32 % 100) - 1, Time(0));
        }
        assert_eq!(reputations.entries.len(), MAX_ENTRIES);
    }

    const ALL: [Misbehavior; 15] = [
        Misbehavior::NotFound,
        Misbehavior::LateAnswer,
        Misbehavior::NoAnswer,
        Misbehavior::Spam,
        Misbehavior::InvalidRecord,
        Misbehavior::InvalidTransaction,
        Misbehavior::MalformedFrame,
        Misbehavior::UnexpectedMessage,
        Misbehavior::UnknownMessages,
        Misbehavior::UnconnectedHeaders,
        Misbehavior::LowWork,
        Misbehavior::InvalidPiece,
        Misbehavior::InvalidHeader,
        Misbehavior::InvalidBlock,
        Misbehavior::InvalidState,
    ];

    /// `-500` hundredths as `−5`, `10` as `+0.1`, a fatal one as `fatal`.
    fn points(hundredths: i32) -> String {
        if hundredths == LOWEST {
            return "fatal".to_owned();
        }
        let sign = if hundredths < 0 { '−' } else { '+' };
        let (whole, rest) = (hundredths.abs() / 100, hundredths.abs() % 100);
        if rest == 0 {
            format!("{sign}{whole}")
        } else {
            format!("{sign}{whole}.{}", format!("{rest:02}").trim_end_matches('0'))
        }
    }

    #[test]
    fn documentation_lists_all_points() {
        let text = include_str!("../../../../docs/internals/protocol.md");
        let section =
            text.split("\n## 11. Reputation").nth(1).unwrap().split("\n## ").next().unwrap();
        let documented: Vec<(String, String)> = section
            .lines()
            .filter_map(|line| {
                let mut cells = line.strip_prefix("| `")?.split(" | ");
                let reason = cells.next()?.trim_end_matches('`');
                Some((reason.to_owned(), cells.next()?.trim().to_owned()))
            })
            .collect();
        let contributions = [Contribution::Block, Contribution::Transactions(1)];
        let contributions = contributions
            .map(|contribution| (contribution.to_string(), points(contribution.points())));
        let misbehavior =
            ALL.map(|misbehavior| (misbehavior.to_string(), points(misbehavior.points())));
        let defined: Vec<_> = contributions.into_iter().chain(misbehavior).collect();
        assert_eq!(documented, defined, "docs/internals/protocol.md, section 11");
    }

    #[test]
    fn invalid_headers_and_blocks_are_fatal() {
        let fatal: Vec<_> = ALL.into_iter().filter(|misbehavior| misbehavior.is_fatal()).collect();
        assert_eq!(
            fatal,
            [Misbehavior::InvalidHeader, Misbehavior::InvalidBlock, Misbehavior::InvalidState]
        );
    }
}
