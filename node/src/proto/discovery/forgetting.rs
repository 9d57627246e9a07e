//! Removes addresses and host names at the user's request.

use super::Discovery;
use crate::proto::context::Context;
use crate::proto::peers::Peers;
use crate::proto::{Event, HostPeer, canonical};
use std::net::SocketAddr;

impl Discovery {
    /// Forgets an address. If it came from a user-given host name, the name is forgotten too,
    /// because the next DNS lookup would bring the address back.
    pub(crate) fn forget(&mut self, cx: &mut Context, peers: &mut Peers, address: SocketAddr) {
        let address = canonical(address);
        let addresses = self
            .remove_hosts(cx, |_, addresses| addresses.contains(&address))
            .unwrap_or_else(|| vec![address]);
        if !self.remove_addresses(cx, peers, &addresses) {
            cx.warn(format!("cannot forget {address}: it is not in the address book"));
        }
    }

    /// Forgets a host name, and the addresses that it has led to.
    pub(crate) fn forget_host(&mut self, cx: &mut Context, peers: &mut Peers, host: &HostPeer) {
        match self.remove_hosts(cx, |given, _| given.host == host.host && given.port == host.port) {
            Some(addresses) => drop(self.remove_addresses(cx, peers, &addresses)),
            None => cx.warn(format!("cannot forget {host}: the node was given no such peer")),
        }
    }

    /// Removes addresses from the address book, and returns whether it had any of them. Open
    /// connections stay.
    fn remove_addresses(
        &mut self,
        cx: &mut Context,
        peers: &mut Peers,
        addresses: &[SocketAddr],
    ) -> bool {
        let removed: Vec<_> =
            addresses.iter().copied().filter(|address| self.book.forget(cx, *address)).collect();
        cx.config.pinned.retain(|(pinned, _)| !removed.contains(&canonical(*pinned)));
        for (_, peer) in peers
            .iter_mut()
            .filter(|(_, peer)| peer.given.is_some_and(|given| removed.contains(&given)))
        {
            (peer.given, peer.given_hosts) = (None, Vec::new());
        }
        for &address in &removed {
            cx.event(Event::AddressForgotten { address });
        }
        // The book is saved at once, so that a crash doesn't bring the addresses back.
        self.save(cx, peers);
        self.dial_due(cx, peers);
        !removed.is_empty()
    }
}
