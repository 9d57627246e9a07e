//! Executes the outputs of nodes.

use super::disk::DiskRequest;
use super::host::{Context, Host};
use super::link::Payload;
use super::queue::SimEvent;
use crate::proto::{
    CloseReason, ConnectionId, DisconnectReason, Event, Input, MessageStep, NodeEvent, OutboxFull,
    Output, shortened,
};
use crate::wire::{append, compress, encoded_len};
use std::hash::Hasher;
use std::sync::Arc;

impl Host {
    /// Executes all outputs in order, and then the outputs for their answers.
    pub(super) fn execute_all(&mut self, mut outputs: Vec<Output>, cx: &mut Context<'_>) {
        loop {
            let mut stopped = false;
            for output in outputs.drain(..) {
                stopped |= matches!(output, Output::Event(Event::Stopped));
                self.execute(output, cx);
            }
            if stopped {
                self.flush_disk();
                // Its connections are closed already.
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

    fn execute(&mut self, output: Output, cx: &mut Context<'_>) {
        let answer = match output {
            Output::Dial(address) => return self.dial(address, None, cx),
            Output::DialFromPort { address, direction } => {
                return self.dial(address, Some(direction), cx);
            }
            Output::Resolve(name) => {
                let addresses =
                    cx.world.names.get(&name).cloned().ok_or_else(|| "no such name".to_owned());
                Input::Resolved { name, addresses }
            }
            // Admission only saves the cost of handshakes, and there is none here.
            Output::Admit(_) => return,
            Output::Send { to, message, priority } => {
                cx.worker.encoded.clear();
                let bytes = append(&message, &mut cx.worker.encoded);
                self.trace(cx.now, "send", to.len() as u64);
                self.trace.write(&cx.worker.encoded);
                // As over TCP, messages are compressed if the bandwidth is limited.
                let compressed =
                    if self.uplink.is_some() { compress(&cx.worker.encoded) } else { None };
                let bytes =
                    compressed.map_or(bytes, |frame| frame.len()) + cx.world.padding(&message);
                let brief =
                    shortened(&message).map(|message| (encoded_len(&message), Arc::new(message)));
                for connection in to {
                    let brief = brief.as_ref().filter(|_| self.is_backed_up(connection));
                    if brief.is_some() {
                        cx.worker.answers.push_back(Input::Shortened {
                            connection,
                            message: Arc::clone(&message),
                        });
                    }
                    let (bytes, message) =
                        brief.map_or((bytes, &message), |(bytes, message)| (*bytes, message));
                    let payload = Payload::message(message, bytes, priority);
                    if let Err(OutboxFull) = self.send(connection, payload, priority, cx) {
                        self.disconnect(connection, DisconnectReason::OutboxFull, false, cx);
                    }
                }
                return;
            }
            Output::SendDatagram { to, message, traced } => {
                cx.worker.encoded.clear();
                let bytes = append(&message, &mut cx.worker.encoded);
                self.trace(cx.now, "datagram", to.0);
                self.trace.write(&cx.worker.encoded);
                let (copies, is_cut) = self.send_datagram(
                    to,
                    &Payload::message(&message, bytes, message.kind().priority()),
                    cx,
                );
                return MessageStep::of_datagram(traced, copies, is_cut)
                    .into_iter()
                    .for_each(|event| self.report(event, cx));
            }
            Output::Close { connection, reason: CloseReason::Graceful(reason) } => {
                return self.disconnect(connection, reason, true, cx);
            }
            Output::Close { connection, reason: CloseReason::Abrupt(reason) } => {
                return self.disconnect(connection, reason, false, cx);
            }
            Output::Validate(job) => {
                let (verdict, time) = (cx.worker.validate(&job), cx.world.validation_time);
                if !time.is_zero() {
                    return self.schedule(cx.now + time, SimEvent::Validated(verdict));
                }
                Input::Validated(verdict)
            }
            Output::CheckTransactions { request, transactions } => Input::TransactionsChecked {
                request,
                results: cx.worker.check(cx.world.genesis.spec.chain, transactions),
            },
            Output::Mine(job) => return cx.worker.answers.extend(self.mine(job, cx.now)),
            Output::Store(batch) => return self.use_disk(DiskRequest::Store(batch), cx),
            Output::Confirm(number) => return self.use_disk(DiskRequest::Confirm(number), cx),
            Output::SaveAddresses(addresses) => {
                let result = self.check_disk().map(|()| self.addresses = Some(addresses));
                Input::AddressesSaved(result.map_err(|error| error.to_string()))
            }
            Output::Load { request, ids } => {
                return self.use_disk(DiskRequest::Load(request, ids), cx);
            }
            Output::Event(event) => {
                if let Some(submission) = event.submission() {
                    cx.worker.submission = Some(submission);
                }
                if let Some(capture) = &mut self.capture {
                    capture.on_event(cx.now, &event);
                }
                return self.report(event, cx);
            }
        };
        cx.worker.answers.push_back(answer);
    }

    fn report(&mut self, event: Event, cx: &mut Context<'_>) {
        if cx.world.events.is_none() {
            return;
        }
        let (at, node) = (cx.now, u32::try_from(self.index).unwrap_or(u32::MAX));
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
    fn disconnect(
        &mut self,
        connection: ConnectionId,
        reason: DisconnectReason,
        flush: bool,
        cx: &mut Context<'_>,
    ) {
        if self.close(connection, DisconnectReason::ClosedByPeer, flush, cx) {
            cx.worker.answers.push_back(Input::Disconnected { connection, reason });
        }
    }
}
