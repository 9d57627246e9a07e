//! Inbound connections whose handshake is not complete.
//!
//! Their number is limited. When all slots are taken, a new connection evicts an old one, so a
//! flood of silent connections cannot keep honest nodes out.

use super::connection_handle::ConnectionHandle;
use super::limits::{PENDING_GRACE, PENDING_INBOUND};
use super::pause_control::{Deadline, PauseControl};
use crate::proto::{CloseReason, DisconnectReason, host};
use crate::small_map::SmallMap;
use crate::util::lock;
use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::Instant;

struct Pending {
    host: IpAddr,
    /// The end of the grace period, during which the connection is safe from eviction.
    grace: Deadline,
    evicted: Arc<Notify>,
    /// The handle that closes the connection on eviction. It is set after the transport's
    /// handshake.
    handle: Option<Arc<ConnectionHandle>>,
}

#[derive(Default)]
struct PendingConnections {
    /// The connections whose handshake is pending, in the order of their arrival.
    pending: SmallMap<u64, Pending>,
    next_id: u64,
}

/// The pending inbound connections of a listener.
#[derive(Default)]
pub(super) struct PendingInbound {
    pause: Arc<PauseControl>,
    state: Mutex<PendingConnections>,
    freed: Notify,
}

/// The slot that an inbound connection holds while its handshake is pending. Dropping it frees the
/// slot.
pub struct PendingSlot {
    list: Arc<PendingInbound>,
    id: u64,
    /// When the handshake must be complete.
    pub deadline: Deadline,
    evicted: Arc<Notify>,
}

impl PendingInbound {
    pub(super) fn new(pause: Arc<PauseControl>) -> Self {
        Self { pause, ..Self::default() }
    }

    /// Waits until there is a free slot for a pending handshake, or until a pending connection can
    /// be evicted to free one.
    pub(super) async fn slot_available(&self) {
        loop {
            let grace = {
                let state = lock(&self.state);
                if state.pending.len() < PENDING_INBOUND {
                    return;
                }
                state.pending.values().next().map(|oldest| oldest.grace.clone())
            };
            let Some(grace) = grace.filter(|grace| grace.due() > Instant::now()) else { return };
            tokio::select! {
                () = self.freed.notified() => {}
                () = grace.passed() => {}
            }
        }
    }

    /// Adds a connection from `ip`, which has `handshake` to complete its handshake. Evicts another
    /// one if all slots are taken.
    pub(super) fn add(self: &Arc<Self>, ip: IpAddr, handshake: Duration) -> PendingSlot {
        let now = Instant::now();
        let mut state = lock(&self.state);
        if state.pending.len() >= PENDING_INBOUND
            && let Some(pending) =
                state.select_eviction_candidate(now).and_then(|id| state.pending.remove(&id))
        {
            pending.evicted.notify_one();
            // The connection stays open if it has completed its handshake in the meantime.
            if let Some(handle) = pending.handle.filter(|handle| !handle.limits.is_established()) {
                handle.close(CloseReason::Abrupt(DisconnectReason::Evicted));
            }
        }

        let id = state.next_id;
        let evicted = Arc::<Notify>::default();
        state.next_id += 1;
        let pending = Pending {
            host: host(ip),
            grace: self.pause.deadline(PENDING_GRACE),
            evicted: Arc::clone(&evicted),
            handle: None,
        };
        state.pending.insert(id, pending);
        PendingSlot {
            list: Arc::clone(self),
            id,
            deadline: self.pause.deadline(handshake),
            evicted,
        }
    }
}

impl PendingConnections {
    /// Selects the oldest connection of the host with the most pending ones, among those past their
    /// grace period.
    fn select_eviction_candidate(&self, now: Instant) -> Option<u64> {
        let mut per_host: SmallMap<IpAddr, usize> = SmallMap::new();
        for pending in self.pending.values() {
            *per_host.get_or_default(pending.host) += 1;
        }
        let candidates = self.pending.iter().filter(|(_, pending)| pending.grace.due() <= now);
        candidates
            .max_by_key(|(id, pending)| (per_host.get(&pending.host).copied(), Reverse(**id)))
            .map(|(id, _)| *id)
    }
}

impl PendingSlot {
    /// Waits until the connection is evicted. After [`Self::set_handle`], eviction closes that
    /// handle instead of waking this future.
    pub(crate) async fn evicted(&self) {
        self.evicted.notified().await;
    }

    /// Sets the handle to close on eviction. Returns false if the connection is evicted already.
    pub(crate) fn set_handle(&self, handle: &Arc<ConnectionHandle>) -> bool {
        let mut state = lock(&self.list.state);
        let Some(pending) = state.pending.get_mut(&self.id) else { return false };
        pending.handle = Some(Arc::clone(handle));
        true
    }
}

impl Drop for PendingSlot {
    fn drop(&mut self) {
        lock(&self.list.state).pending.remove(&self.id);
        self.list.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::super::pause_control::RunMode;
    use super::*;
    use crate::wire::MessageKind;
    use tokio::time::{advance, timeout};

    const LONG: Duration = Duration::from_secs(1_000);

    fn ip(n: u8) -> IpAddr {
        IpAddr::from([10, 0, 0, n])
    }

    async fn is_evicted(slot: &PendingSlot) -> bool {
        timeout(Duration::ZERO, slot.evicted()).await.is_ok()
    }

    #[tokio::test(start_paused = true)]
    async fn oldest_connection_of_the_largest_host_is_evicted_after_its_grace_period() {
        let list = Arc::new(PendingInbound::default());
        let honest = list.add(ip(1), LONG);
        let flood: Vec<_> = (1..PENDING_INBOUND).map(|_| list.add(ip(2), LONG)).collect();
        let began = Instant::now();
        list.slot_available().await;
        assert_eq!(began.elapsed(), PENDING_GRACE);
        let handle = Arc::new(ConnectionHandle::default());
        assert!(flood[1].set_handle(&handle));
        let new = [list.add(ip(3), LONG), list.add(ip(4), LONG)];
        assert!(is_evicted(&flood[0]).await && !flood[0].set_handle(&handle));
        assert!(is_evicted(&flood[1]).await);
        assert_eq!(handle.close_reason(), Some(CloseReason::Abrupt(DisconnectReason::Evicted)));
        assert!(
            !is_evicted(&honest).await
                && !is_evicted(&flood[2]).await
                && !is_evicted(&new[0]).await
        );
        assert_eq!(lock(&list.state).pending.len(), PENDING_INBOUND);
    }

    #[tokio::test(start_paused = true)]
    async fn established_connections_are_not_closed_by_eviction() {
        let list = Arc::new(PendingInbound::default());
        let mut flood: Vec<_> = (0..PENDING_INBOUND).map(|_| list.add(ip(1), LONG)).collect();
        let handle = Arc::new(ConnectionHandle::default());
        assert!(flood[0].set_handle(&handle));
        handle.limits.on_sent(MessageKind::HandshakeAck);
        advance(PENDING_GRACE).await;
        let new = list.add(ip(2), LONG);
        assert!(handle.close_reason().is_none());
        // An evicted connection does not free another slot.
        drop(flood.remove(0));
        assert_eq!(lock(&list.state).pending.len(), PENDING_INBOUND);
        drop(new);
        assert_eq!(lock(&list.state).pending.len(), PENDING_INBOUND - 1);
        timeout(Duration::ZERO, list.slot_available()).await.expect("a slot is free");
    }

    /// Otherwise a host with a /64 would count as many hosts, and honest connections would be
    /// evicted before its own.
    #[tokio::test(start_paused = true)]
    async fn ipv6_addresses_of_one_host_count_together() {
        let list = Arc::new(PendingInbound::default());
        let honest = list.add(ip(1), LONG);
        let of_one_host = |n: usize| format!("2001:db8:1:2:{n:x}::1").parse().unwrap();
        let flood: Vec<_> = (1..PENDING_INBOUND).map(|n| list.add(of_one_host(n), LONG)).collect();
        advance(PENDING_GRACE).await;
        let _new = list.add(ip(2), LONG);
        assert!(is_evicted(&flood[0]).await && !is_evicted(&honest).await);
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_extend_grace_period_and_deadline() {
        let pause = Arc::<PauseControl>::default();
        let list = Arc::new(PendingInbound::new(Arc::clone(&pause)));
        let flood: Vec<_> = (0..PENDING_INBOUND).map(|_| list.add(ip(1), LONG)).collect();
        let began = Instant::now();
        advance(PENDING_GRACE / 2).await;
        pause.set(RunMode::Paused);
        assert!(
            timeout(LONG * 2, list.slot_available()).await.is_err()
                && timeout(LONG * 2, flood[0].deadline.passed()).await.is_err()
        );
        pause.set(RunMode::Running);
        list.slot_available().await;
        assert_eq!(began.elapsed(), LONG * 4 + PENDING_GRACE);
        flood[0].deadline.passed().await;
        assert_eq!(began.elapsed(), LONG * 5);
    }
}
