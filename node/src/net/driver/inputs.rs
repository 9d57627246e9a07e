//! Passes what wakes the driver on to the state machine: requests from the node's handle, messages
//! from connections, and the results of background work.

use super::{Driver, OpenConnection, Request};
use crate::link::Packets;
use crate::net::inbox::{Item, QueuedItem};
use crate::net::store_thread::StoreRequest;
use crate::proto::{
    CloseReason, Command, ConnectionId, Direction, DisconnectReason, Event, Input, NatTraversal,
    OutboxStats, Output,
};

impl Driver {
    pub(super) fn on_request(&mut self, request: Request) {
        if self.stopped {
            return;
        }
        self.read_clock();
        match request {
            Request::Command(Command::SkewClock { millis }) => {
                self.set_skew(millis, self.clock_lead)
            }
            Request::Command(command) => self.handle(Input::Command(command)),
            Request::Order(order) => self.handle(Input::Order(order)),
            Request::Originate(command, reply) => {
                self.behavior.handle(self.now, Input::Command(command), &mut self.outputs);
                let id = Output::originated(&self.outputs);
                self.execute();
                // The caller may have given up.
                let _ = reply.send(id);
            }
            Request::AddBlock(block) => self.handle(Input::Submitted(block)),
            Request::MineBlock(reply) => self.request_block(reply),
            Request::Deliver(delivery, reply) => {
                let request = self.delivery_callers.add(reply);
                self.handle(Input::Command(Command::Deliver { request, delivery }));
            }
            Request::ConfirmStored(reply) => self.confirm_stored(Box::new(move |is_stored| {
                // The caller may have given up.
                let _ = reply.send(is_stored);
            })),
            Request::Query(query) => query(self.behavior.state()),
            // The caller may have given up.
            Request::Captured(query, reply) => {
                drop(reply.send(self.shared.capture.as_ref().map(|capture| capture.read(query))))
            }
            Request::Subscribe(subscriber) => self.events.subscribers.push(subscriber),
            Request::Block(id, reply) => match self.behavior.state().ledger().body(&id) {
                // The caller may have given up.
                Some(block) => drop(reply.send(Some(block))),
                None => self.store.request(StoreRequest::Read(id, reply)),
            },
            // `publish` answers the caller when the node reports the outcome. If the node signs the
            // transaction, that happens within `handle`, so no entry without an id may stay.
            // Otherwise it follows the signature check.
            Request::Submit(command, id, reply) => {
                self.submissions.push((id, reply));
                self.handle(Input::Command(command));
                self.submissions.retain(|(id, _)| id.is_some());
            }
        }
    }

    pub(super) fn on_items(&mut self, items: &mut Vec<QueuedItem>) {
        self.read_clock();
        // Each permit is released when its item is handled.
        for QueuedItem { item, permit: _permit } in items.drain(..) {
            match item {
                Item::Connected { connection, address, direction, peer, handle } => {
                    if self.stopping {
                        handle.close(CloseReason::Abrupt(DisconnectReason::ShuttingDown));
                        continue;
                    }
                    let entry = OpenConnection {
                        handle,
                        closing: false,
                        outbox: OutboxStats::default(),
                        packets: Packets::default(),
                    };
                    self.connections.insert(connection, entry);
                    self.handle(Input::Connected { connection, address, direction, peer });
                    if direction == Direction::Outbound
                        && self.shared.traversal != NatTraversal::Off
                        && let Ok(ip) = self.shared.connector.source_for(address)
                    {
                        self.handle(Input::LocalAddress { connection, ip });
                    }
                }
                Item::TransportMismatch { address, theirs } => {
                    self.warn_of_mismatch(address, theirs)
                }
                Item::Warning(text) => self.publish(Event::Warning { text }),
                Item::Backlog(connection) => self.on_backlog(connection),
                Item::Input(input) => self.on_connection_input(input),
            }
        }
    }

    fn on_backlog(&mut self, connection: ConnectionId) {
        let Some(OpenConnection { handle, .. }) = self.connections.get(&connection) else { return };
        handle.clear_backlog_signal();
        if let Some(backlog) = handle.take_backlog() {
            self.behavior.on_backlog(self.now, connection, backlog);
        }
    }

    fn on_connection_input(&mut self, input: Input) {
        let is_open = match &input {
            Input::Disconnected { connection, .. } => self.connections.remove(connection).is_some(),
            Input::Received { connection, .. }
            | Input::ReceivedChunk { connection }
            | Input::Malformed { connection, .. }
            | Input::Unknown { connection, .. } => {
                self.connections.get(connection).is_some_and(|connection| !connection.closing)
            }
            _ => true,
        };
        if !is_open {
            return;
        }

        if let Input::Received { connection, .. }
        | Input::Malformed { connection, .. }
        | Input::Unknown { connection, .. } = &input
            && let Some(tap) =
                self.connections.get(connection).and_then(|connection| connection.handle.tap.get())
        {
            tap.on_handled(self.now);
        }
        if let Input::ReceivedChunk { connection } = input {
            self.count_arriving(connection);
        }
        self.handle(input);
    }

    fn count_arriving(&mut self, connection: ConnectionId) {
        let Some(OpenConnection { handle, .. }) = self.connections.get(&connection) else { return };
        self.behavior.count_arriving(self.now, connection, handle.take_arriving());

        // Don't time a peer out during a download: the peers share the node's downlink, so each may
        // get less than the rate that a connection otherwise needs.
        if self.behavior.state().is_catching_up() {
            handle.restart_frame_timeouts();
        }
    }

    pub(super) fn on_results(&mut self, batch: &mut Vec<Input>) {
        self.read_clock();
        for input in batch.drain(..) {
            let pending = &mut self.pending;
            match &input {
                Input::TransactionsChecked { request, .. } => {
                    pending.checks -= pending.check_sizes.remove(request).unwrap_or(0)
                }
                Input::Validated(_) => pending.validations = pending.validations.saturating_sub(1),
                Input::Resolved { .. } => pending.lookups = pending.lookups.saturating_sub(1),
                Input::Mined(_) => {
                    let is_withdrawn = self.miner.as_mut().is_some_and(|miner| !miner.receive());
                    if is_withdrawn {
                        continue;
                    }
                }
                _ => {}
            }
            self.handle(input);
        }
    }
}
