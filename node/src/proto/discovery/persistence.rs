//! Saves the address book, and restores it after a restart.

use super::Discovery;
use crate::proto::context::Context;
use crate::proto::counters::Metric;
use crate::proto::limits::{ANCHORS, FIRST_ADDRESS_SAVE, HEALTHY_CONNECTION, STALE_CHECK};
use crate::proto::peers::Peers;
use crate::proto::timers::Timer;
use crate::proto::{Failure, Output, Time};
use crate::store::SavedAddresses;
use std::cmp::Reverse;
use std::net::SocketAddr;

#[derive(Default)]
pub(super) struct AddressBookSaver {
    /// When stale addresses were last removed.
    cleaned: Time,
    /// The anchors (peers to redial first after a restart) that were last saved.
    anchors: Vec<SocketAddr>,
}

impl Discovery {
    /// Restores the addresses that an earlier run saved.
    pub(crate) fn restore(&mut self, cx: &Context, saved: &SavedAddresses, now: Time) {
        self.book.restore(saved, cx.config.timing.anchors, now);
        self.saver.cleaned = now;
        self.saver.anchors.clone_from(&saved.anchors);
    }

    /// Starts the timer that saves the address book. It first rewrites the saved book without its
    /// anchors, so that if those peers crash this node, they do it only once.
    pub(super) fn start_saving(&mut self, cx: &mut Context, peers: &Peers) {
        let had_anchors = !std::mem::take(&mut self.saver.anchors).is_empty();
        if std::mem::take(&mut self.book.changed) {
            self.write(cx, peers, Vec::new());
        }

        let interval = cx.config.timing.save_addresses;
        let delay = if had_anchors { interval } else { interval.min(FIRST_ADDRESS_SAVE) };
        cx.set_timer_with_jitter(delay, Timer::SaveAddresses);
    }

    pub(crate) fn on_save_timer(&mut self, cx: &mut Context, peers: &Peers) {
        let book = &mut self.book;
        for address in peers.ready().filter_map(|(_, peer)| peer.listens) {
            book.alive(address, cx.now);
        }
        if cx.now.since(self.saver.cleaned) >= STALE_CHECK {
            self.saver.cleaned = cx.now;
            book.drop_stale(cx.now);
        }
        self.save(cx, peers);
        cx.set_timer_with_jitter(cx.config.timing.save_addresses, Timer::SaveAddresses);
    }

    /// Saves the address book if it changed.
    pub(crate) fn save(&mut self, cx: &mut Context, peers: &Peers) {
        let anchors = self.best_anchors(cx, peers);
        if std::mem::take(&mut self.book.changed) || anchors != self.saver.anchors {
            self.saver.anchors.clone_from(&anchors);
            self.write(cx, peers, anchors);
        }
    }

    /// Saves the address book with its bans immediately, so that a new ban survives a crash.
    pub(crate) fn save_bans(&mut self, cx: &mut Context, peers: &Peers) {
        self.book.changed = true;
        self.save(cx, peers);
    }

    fn write(&self, cx: &mut Context, peers: &Peers, anchors: Vec<SocketAddr>) {
        cx.metrics.count(Metric::AddressBooksSaved);
        let saved =
            SavedAddresses { bans: peers.saved_bans(cx.now), ..self.book.to_saved(anchors) };
        cx.out.push(Output::SaveAddresses(Box::new(saved)));
    }

    /// Returns the peers to dial first after a restart: outbound ones with a good reputation that
    /// have been connected for longest.
    fn best_anchors(&self, cx: &Context, peers: &Peers) -> Vec<SocketAddr> {
        if !cx.config.timing.anchors {
            return Vec::new();
        }

        let mut ranked = Vec::new();
        for peer in peers.values() {
            if !peer.takes_outbound_slot() || !self.book.may_anchor(peer.address, &peer.id) {
                continue;
            }
            let Some(since) = peer.times.ready else { continue };
            let reputation = peers.reputation(&peer.id, cx.now);
            if reputation >= 0 {
                let is_healthy = cx.now.since(since) >= HEALTHY_CONNECTION;
                ranked.push((Reverse(is_healthy), since, Reverse(reputation), peer.address));
            }
        }
        ranked.sort();
        ranked.into_iter().take(ANCHORS).map(|(.., address)| address).collect()
    }

    /// Handles the result of saving the address book. A failed attempt is reported, and repeated at
    /// the next interval.
    pub(crate) fn on_saved(&mut self, cx: &mut Context, result: Result<(), String>) {
        let Err(error) = result else {
            return cx.recover(Failure::ADDRESS_BOOK, "the address book is saved again".to_owned());
        };
        cx.metrics.count(Metric::AddressBooksFailed);
        self.book.changed = true;
        cx.report(
            Failure::ADDRESS_BOOK.into(),
            Some(format!("cannot save the address book: {error}")),
        );
    }
}
