//! Executes the state machine's outputs: sends messages, hands work to the workers, the miner and
//! the store, and publishes events.

use super::{Driver, OpenConnection};
use crate::chain::{Transaction, ValidationJob};
use crate::net::miner::{self, Miner};
use crate::net::node::RequestError;
use crate::net::store_thread::StoreRequest;
use crate::proto::{
    CloseReason, Command, ConnectionId, DisconnectReason, Event, Failure, Input, Output, Priority,
    shortened,
};
use crate::wire::{Message, compress, encode};
use std::cell::LazyCell;
use std::sync::Arc;
use tokio::time::Instant;

impl Driver {
    /// Executes the state machine's outputs in order, and then answers the callers that waited for
    /// them.
    pub(super) fn execute(&mut self) {
        let mut outputs = std::mem::take(&mut self.outputs);
        for output in outputs.drain(..) {
            self.execute_one(output);
        }
        // Put the empty list back, to reuse its allocation.
        self.outputs = outputs;

        self.confirm_accepted_transactions();
        self.answer_block_caller();
        self.pass_on_confirmations();
    }

    fn execute_one(&mut self, output: Output) {
        match output {
            // A node that is shutting down starts no new connections or lookups.
            Output::Dial(_) | Output::DialFromPort { .. } | Output::Resolve(_) if self.stopping => {
            }
            Output::Dial(address) => self.dial(address, None),
            Output::DialFromPort { address, direction } => self.dial(address, Some(direction)),
            Output::Resolve(name) => self.resolve(name),
            Output::Admit(admission) => self.filter.set_admission(admission),
            Output::Send { to, message, priority } => self.send(&to, &message, priority),
            Output::SendDatagram { to, message, traced } => {
                self.send_datagram(to, &message, traced)
            }
            Output::Close { connection, reason } => self.close(connection, reason),
            Output::Validate(job) => self.validate(job),
            Output::CheckTransactions { request, transactions } => {
                self.check_transactions(request, transactions)
            }
            Output::Mine(job) => self.mine(job),
            Output::Store(batch) => self.store.request(StoreRequest::Store(Box::new(batch))),
            Output::Confirm(number) => self.request_confirmation(number),
            Output::Load { request, ids } => self.store.request(StoreRequest::Load(request, ids)),
            Output::SaveAddresses(addresses) => {
                self.store.request(StoreRequest::SaveAddresses(addresses))
            }
            // The driver's own events about links follow each traffic report of the node.
            Output::Event(event @ Event::TrafficStats { .. }) => {
                self.publish(event);
                self.publish_link_stats();
            }
            Output::Event(event) => self.publish(event),
        }
    }

    fn close(&mut self, connection: ConnectionId, reason: CloseReason) {
        if let Some(connection) = self.connections.get_mut(&connection) {
            connection.closing = true;
            connection.handle.close(reason);
        }
    }

    /// Has a worker thread validate a block. The verdict comes back as an input.
    fn validate(&mut self, job: ValidationJob) {
        self.pending.validations += 1;

        let shared = Arc::clone(&self.shared);
        let report = move |verdict| shared.send_result(Input::Validated(verdict));
        self.shared.workers.validate(job, report);
    }

    /// Has the worker threads check the transactions' signatures. The results come back as an
    /// input.
    fn check_transactions(&mut self, request: u64, transactions: Vec<Transaction>) {
        self.pending.checks += transactions.len();
        *self.pending.check_sizes.entry(request).or_default() += transactions.len();

        let shared = Arc::clone(&self.shared);
        self.shared.workers.check(self.shared.chain, transactions, move |results| {
            shared.send_result(Input::TransactionsChecked { request, results });
        });
    }

    /// Asks the store to send [`Input::Confirmed`] once it has committed everything so far.
    fn request_confirmation(&mut self, number: u64) {
        let shared = Arc::clone(&self.shared);
        let answer = move |is_stored| {
            if is_stored {
                shared.send_result(Input::Confirmed(number));
            }
        };
        self.store.request(StoreRequest::Confirm(Box::new(answer)));
    }

    /// Arranges for the callers whose transactions were accepted to be answered once those are
    /// stored. Call it after the outputs, which end with the batch that contains the transactions.
    fn confirm_accepted_transactions(&mut self) {
        for (id, reply) in std::mem::take(&mut self.accepted) {
            let answer = move |is_stored| {
                let result = if is_stored { Ok(id) } else { Err(RequestError::Unstored(id)) };
                // The caller may have given up.
                let _ = reply.send(result);
            };
            self.confirm_stored(Box::new(answer));
        }
    }

    /// Encodes a message once and queues it for all receivers.
    pub(super) fn send(&mut self, to: &[ConnectionId], message: &Arc<Message>, priority: Priority) {
        if to.is_empty() {
            return;
        }

        let memory = self.shared.links.frame_memory();
        let frame = memory.count(encode(message));
        let short_frame = shortened(message).map(|message| encode(&message));
        let compressed = LazyCell::new(|| compress(&frame).map(|frame| memory.count(frame)));
        let now = Instant::now();
        let mut dropped = Vec::new();
        for connection in to {
            let Some(OpenConnection { handle, closing, .. }) = self.connections.get_mut(connection)
            else {
                continue;
            };
            handle.limits.on_sent(message.kind());

            // A congested connection gets the short form of the message, if there is one.
            let short_frame = match &short_frame {
                Some(short) if handle.is_backed_up() => Some(short),
                _ => None,
            };
            let compressed = if handle.compresses() { compressed.as_ref() } else { None };
            if short_frame.is_some() {
                self.shared.send_result(Input::Shortened {
                    connection: *connection,
                    message: Arc::clone(message),
                });
            }
            let frame = short_frame.or(compressed).unwrap_or(&frame);
            if handle.push_and_report(frame, message, priority, now, &mut dropped).is_err() {
                *closing = true;
                handle.close(CloseReason::Abrupt(DisconnectReason::OutboxFull));
            }

            // `on_dropped` may move the node's deadline, which the loop in `run` reads again before
            // it waits.
            for message in dropped.drain(..) {
                self.behavior.on_dropped(self.now, *connection, &message);
            }

            // Report the backlog right away. The connection's task does so only once it has run,
            // and until then the node would take its uplink for idle, or a block for sent.
            let is_block = matches!(**message, Message::Block { .. });
            if (is_block || handle.shares_limited_uplink())
                && let Some(backlog) = handle.take_backlog()
            {
                self.behavior.on_backlog(self.now, *connection, backlog);
            }
        }
    }

    fn mine(&mut self, job: miner::Job) {
        if self.miner.is_none() && job.is_some() && !self.stopping {
            let shared = Arc::clone(&self.shared);
            let results = move |input| shared.send_result(input);
            let miner =
                Miner::start(&self.shared.mining, &self.shared.clock, &self.shared.pause, results);
            let error = miner.as_ref().err().map(|error| format!("cannot mine: {error}"));
            self.shared.send_result(Input::Command(Command::Report {
                part: Failure::MINING.into(),
                error,
            }));
            self.miner = miner.ok();
        }
        if let Some(miner) = &mut self.miner {
            miner.set(job);
        }
    }

    /// Passes an event to the callers that wait for it, the capture and the subscribers. Nothing is
    /// published after [`Event::Stopped`].
    pub(super) fn publish(&mut self, event: Event) {
        if self.stopped {
            return;
        }
        self.stopped = matches!(event, Event::Stopped);

        self.settle_submission(&event);
        if let Event::Delivery { request, result, .. } = event {
            self.delivery_callers.answer(request, result);
        }
        if let Some(capture) = &self.shared.capture {
            capture.on_event(self.now, &event);
        }
        self.events.publish(self.now, event);
    }

    /// Settles the submission whose outcome an event reports, if any. The caller learns of a
    /// rejection at once, and of success when the transaction is stored.
    fn settle_submission(&mut self, event: &Event) {
        if self.submissions.is_empty() {
            return;
        }
        let Some((id, result)) = event.submission() else { return };
        // A submission without an id is the one that the node has just signed.
        let position = self
            .submissions
            .iter()
            .position(|(submitted, _)| submitted.is_none_or(|submitted| submitted == id));
        let Some(position) = position else { return };

        let (_, reply) = self.submissions.remove(position);
        match result {
            Ok(()) => self.accepted.push((id, reply)),
            // The caller may have given up.
            Err(error) => drop(reply.send(Err(error.into()))),
        }
    }

    /// Publishes what has changed since the last time: queued messages and lost packets of each
    /// connection.
    fn publish_link_stats(&mut self) {
        let mut events = Vec::new();
        for (&connection, entry) in &mut self.connections {
            let outbox = entry.handle.outbox();
            if std::mem::replace(&mut entry.outbox, outbox) != outbox {
                events.push((connection, Event::Outbox { connection, stats: outbox }));
            }
            let packets = entry.handle.packets();
            if std::mem::replace(&mut entry.packets, packets) != packets {
                events.push((
                    connection,
                    Event::Loss { connection, sent: packets.sent, lost: packets.lost },
                ));
            }
        }
        // Sort the events, because the map of connections has no fixed order.
        events.sort_by_key(|(connection, _)| *connection);
        for (_, event) in events {
            self.publish(event);
        }
    }
}
