//! Executes the outputs of nodes.

use super::disk::DiskRequest;
use super::host::{Context, SimulatedHost};
use super::link::Payload;
use super::queue::SimEvent;
use crate::chain::ValidationJob;
use crate::proto::{
    CloseReason, ConnectionId, DisconnectReason, Event, Input, MessageStep, NodeEvent, OutboxFull,
    Output, Priority, shortened,
};
use crate::wire::{Message, append, compress, encoded_len};
use std::hash::Hasher;
use std::sync::Arc;

impl SimulatedHost {
    /// Executes the node's outputs in order. Then feeds any immediate answers back to the node, and
    /// executes the resulting outputs too.
    pub(super) fn execute_all(&mut self, mut outputs: Vec<Output>, cx: &mut Context<'_>) {
        loop {
            let mut stopped = false;
            for output in outputs.drain(..) {
                stopped |= matches!(output, Output::Event(Event::Stopped));
                self.execute(output, cx);
            }
            if stopped {
                self.flush_disk();
                // A node that reports its stop has closed its connections, so there are none to
                // reset.
                self.stop();
                cx.worker.answers.clear();
            }
            let (Some(node), Some(input)) = (&mut self.node, cx.worker.answers.pop_front()) else {
                break;
            };
            if let Some(capture) = &mut self.capture {
                capture.on_input(cx.now, &input);
            }
            node.handle(cx.now, input, &mut outputs);
        }
        cx.worker.outputs = outputs;
        self.update_deadline(cx.now);
    }

    /// Executes one output of the node. If the answer is ready at once, it is queued as one of the
    /// node's next inputs.
    fn execute(&mut self, output: Output, cx: &mut Context<'_>) {
        match output {
            Output::Dial(address) => self.dial(address, None, cx),
            Output::DialFromPort { address, direction } => self.dial(address, Some(direction), cx),
            Output::Resolve(name) => resolve(name, cx),
            // Admission only saves the cost of handshakes, and there is none here.
            Output::Admit(_) => {}
            Output::Send { to, message, priority } => self.send_to_all(to, &message, priority, cx),
            Output::SendDatagram { to, message, traced } => {
                self.send_as_datagram(to, &message, traced, cx)
            }
            Output::Close { connection, reason } => self.disconnect(connection, reason, cx),
            Output::Validate(job) => self.validate(&job, cx),
            Output::CheckTransactions { request, transactions } => {
                let results = cx.worker.check(cx.world.genesis.spec.chain, transactions);
                cx.worker.answers.push_back(Input::TransactionsChecked { request, results });
            }
            Output::Mine(job) => cx.worker.answers.extend(self.mine(job, cx.now)),
            Output::Store(batch) => self.use_disk(DiskRequest::Store(batch), cx),
            Output::Confirm(number) => self.use_disk(DiskRequest::Confirm(number), cx),
            Output::Load { request, ids } => self.use_disk(DiskRequest::Load(request, ids), cx),
            Output::SaveAddresses(addresses) => {
                let result = self.check_disk().map_err(|error| error.to_string());
                if result.is_ok() {
                    self.addresses = Some(addresses);
                }
                cx.worker.answers.push_back(Input::AddressesSaved(result));
            }
            Output::Event(event) => self.publish(event, cx),
        }
    }

    /// Encodes a message once and queues it on each of the connections.
    fn send_to_all(
        &mut self,
        to: Vec<ConnectionId>,
        message: &Arc<Message>,
        priority: Priority,
        cx: &mut Context<'_>,
    ) {
        cx.worker.encoded.clear();
        let plain_bytes = append(message, &mut cx.worker.encoded);
        self.trace(cx.now, "send", to.len() as u64);
        self.trace.write(&cx.worker.encoded);

        // As over TCP, messages are compressed if the bandwidth is limited.
        let compressed = if self.uplink.is_some() { compress(&cx.worker.encoded) } else { None };
        let bytes = compressed.map_or(plain_bytes, |frame| frame.len()) + cx.world.padding(message);
        let short_form = shortened(message).map(|short| (encoded_len(&short), Arc::new(short)));

        for connection in to {
            // A congested connection gets the short form of the message, if there is one.
            let payload = if let Some((short_bytes, short)) = &short_form
                && self.is_backed_up(connection)
            {
                let message = Arc::clone(message);
                cx.worker.answers.push_back(Input::Shortened { connection, message });
                Payload::message(short, *short_bytes, priority)
            } else {
                Payload::message(message, bytes, priority)
            };

            if let Err(OutboxFull) = self.send(connection, payload, priority, cx) {
                self.disconnect(connection, CloseReason::Abrupt(DisconnectReason::OutboxFull), cx);
            }
        }
    }

    /// Sends a message as a datagram. If the message is traced, reports its loss or duplication.
    fn send_as_datagram(
        &mut self,
        to: ConnectionId,
        message: &Arc<Message>,
        traced: Option<u64>,
        cx: &mut Context<'_>,
    ) {
        cx.worker.encoded.clear();
        let bytes = append(message, &mut cx.worker.encoded);
        self.trace(cx.now, "datagram", to.0);
        self.trace.write(&cx.worker.encoded);

        let payload = Payload::message(message, bytes, message.kind().priority());
        let (copies, is_cut) = self.send_datagram(to, &payload, cx);
        if let Some(event) = MessageStep::of_datagram(traced, copies, is_cut) {
            self.report(event, cx);
        }
    }

    /// Validates a block, and delivers the verdict after the simulated validation time.
    fn validate(&mut self, job: &ValidationJob, cx: &mut Context<'_>) {
        let verdict = cx.worker.validate(job);
        let time = cx.world.validation_time;
        if time.is_zero() {
            cx.worker.answers.push_back(Input::Validated(verdict));
        } else {
            self.schedule(cx.now + time, SimEvent::Validated(verdict));
        }
    }

    /// Passes an event of the node to a waiting submission, the capture and the simulation's log.
    fn publish(&mut self, event: Event, cx: &mut Context<'_>) {
        if let Some(submission) = event.submission() {
            cx.worker.submission = Some(submission);
        }
        if let Some(capture) = &mut self.capture {
            capture.on_event(cx.now, &event);
        }
        self.report(event, cx);
    }

    fn report(&mut self, event: Event, cx: &mut Context<'_>) {
        if cx.world.events.is_none() {
            return;
        }
        let at = cx.now;
        let node = u32::try_from(self.index).unwrap_or(u32::MAX);
        // The driver's own events about links follow each report of the node.
        let links = match &event {
            Event::TrafficStats { peers, .. } => {
                peers.iter().map(|peer| ConnectionId(peer.connection)).collect()
            }
            _ => Vec::new(),
        };
        let mut push = |event| {
            let event = NodeEvent { at, node, event };
            if cx.world.filter.as_ref().is_none_or(|filter| filter(&event)) {
                cx.mailbox.reported.push(event);
            }
        };
        push(event);
        for event in links.into_iter().flat_map(|connection| self.take_events(connection, at)) {
            push(event);
        }
    }

    /// Closes a connection on both sides.
    fn disconnect(&mut self, connection: ConnectionId, reason: CloseReason, cx: &mut Context<'_>) {
        let (reason, flush) = match reason {
            CloseReason::Graceful(reason) => (reason, true),
            CloseReason::Abrupt(reason) => (reason, false),
        };
        if self.close(connection, DisconnectReason::ClosedByPeer, flush, cx) {
            cx.worker.answers.push_back(Input::Disconnected { connection, reason });
        }
    }
}

/// Answers a DNS lookup from the simulation's table of names.
fn resolve(name: String, cx: &mut Context<'_>) {
    let addresses = cx.world.names.get(&name).cloned().ok_or_else(|| "no such name".to_owned());
    cx.worker.answers.push_back(Input::Resolved { name, addresses });
}
