//! Reports the messages of protocols to those who watch a run. Nothing here has an effect on what a
//! node does.

use super::{Protocol, ProtocolContext};
use crate::chain::NodeId;
use crate::proto::Event;
use crate::proto::limits::MAX_TRACED_DATA;
use serde::{Deserialize, Serialize};

/// A trace event in the life of a protocol's message; see
/// [`ProtocolFactories::traced`](super::ProtocolFactories::traced).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageStep {
    /// A protocol has sent a message. One that a node sends to itself is only reported as received.
    Sent {
        /// The number that identifies the message among those sent since the node started.
        number: u64,
        /// The message's recipient, or `None` if it is published to all nodes.
        to: Option<NodeId>,
        /// The protocol, kind and data of the message.
        #[serde(flatten)]
        content: MessageContent,
        /// The message or timer that the protocol was handling when it sent this one, if any.
        cause: Option<MessageCause>,
    },
    /// The message has reached its protocol.
    Received {
        /// The sender, or the origin of a published message.
        from: NodeId,
        /// The number that the sender gave the message, if it was published. Direct messages don't
        /// carry their number.
        publication: Option<u64>,
        /// The protocol, kind and data of the message.
        #[serde(flatten)]
        content: MessageContent,
    },
    /// A message that this node has sent will not arrive.
    Lost {
        /// The number that the message got when it was sent.
        number: u64,
        /// Why the message did not arrive.
        reason: MessageLoss,
    },
    /// The link will deliver a datagram of this node twice.
    Duplicated {
        /// The number that the message got when it was sent.
        number: u64,
    },
    /// The protocol has changed its stored data, in answer to the message or the timer that it is
    /// handling.
    Stored,
    /// A timer has fired, and the protocol is about to act on it in an observable way: by setting a
    /// value, making a claim or a report, finalizing a block, or failing.
    Timer {
        /// The name of the timer.
        name: String,
    },
}

/// The protocol, kind and data of a traced message.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MessageContent {
    /// The name of the protocol that the message belongs to.
    pub protocol: String,
    /// The name of the message type within its protocol.
    pub kind: String,
    /// The message's data as text, or else as hex digits. It ends with `…` if it was truncated.
    pub data: String,
    /// The length of the message's data in bytes, before truncation.
    pub bytes: usize,
}

/// The event during which a protocol has sent a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageCause {
    /// The protocol was handling a received message.
    Message {
        /// The sender of the message that the protocol was handling.
        from: NodeId,
        /// The type name of the message that the protocol was handling.
        kind: String,
    },
    /// The protocol was handling the timer with the given name.
    Timer(String),
}

/// Why a sender knows that its message will not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageLoss {
    /// The link dropped the message, through random loss or because too much was queued.
    #[error("the link dropped it")]
    Dropped,
    /// A fault has cut the link.
    #[error("the link was cut")]
    Cut,
    /// The recipient isn't connected to the sender.
    #[error("the nodes were not connected")]
    NoPeer,
}

impl MessageContent {
    /// Creates the traced content of a message, keeping only the start of long data.
    pub fn new(protocol: &str, kind: &str, data: &[u8]) -> Self {
        let (mut text, is_cut) = match std::str::from_utf8(data) {
            Ok(text) => (
                text[..text.floor_char_boundary(MAX_TRACED_DATA)].to_owned(),
                data.len() > MAX_TRACED_DATA,
            ),
            Err(_) => (
                hex::encode(&data[..data.len().min(MAX_TRACED_DATA / 2)]),
                data.len() > MAX_TRACED_DATA / 2,
            ),
        };
        text.extend(is_cut.then_some('…'));
        Self { protocol: protocol.to_owned(), kind: kind.to_owned(), data: text, bytes: data.len() }
    }
}

impl MessageStep {
    /// Returns the event that reports a traced datagram as lost or duplicated, given how many
    /// `copies` its link delivers. Returns `None` for exactly one copy, or if it isn't traced.
    pub(crate) fn of_datagram(number: Option<u64>, copies: usize, is_cut: bool) -> Option<Event> {
        let number = number?;
        let reason = if is_cut { MessageLoss::Cut } else { MessageLoss::Dropped };
        match copies {
            0 => Some(Self::Lost { number, reason }.into()),
            1 => None,
            _ => Some(Self::Duplicated { number }.into()),
        }
    }
}

impl From<MessageStep> for Event {
    fn from(step: MessageStep) -> Self {
        Self::ProtocolMessage(Box::new(step))
    }
}

/// The tracing state for one call into a protocol whose messages are traced.
pub(super) struct Tracer<'a> {
    /// The trace number of the last message that the node sent.
    pub last_number: &'a mut u64,
    pub cause: Option<MessageCause>,
    /// Whether the protocol has done anything observable during the current callback: set a value,
    /// made a report or a claim, finalized a block, or failed.
    pub has_decided: bool,
}

impl ProtocolContext<'_> {
    /// Emits the trace event for a message sent to a peer, and returns its number, or `None` if the
    /// protocol isn't traced.
    pub(super) fn trace_sent(&mut self, to: NodeId, kind: &str, data: &[u8]) -> Option<u64> {
        let tracer = self.tracer.as_mut()?;
        *tracer.last_number += 1;
        let number = *tracer.last_number;
        self.trace_numbered(number, Some(to), kind, data);
        Some(number)
    }

    pub(super) fn trace_numbered(
        &mut self,
        number: u64,
        to: Option<NodeId>,
        kind: &str,
        data: &[u8],
    ) {
        if let Some(Tracer { cause, .. }) = &self.tracer {
            let content = MessageContent::new(self.protocol, kind, data);
            self.cx.event(MessageStep::Sent { number, to, content, cause: cause.clone() }.into());
        }
    }

    pub(super) fn trace_stored(&mut self) {
        if self.tracer.as_ref().is_some_and(|tracer| tracer.cause.is_some()) {
            self.cx.event(MessageStep::Stored.into());
        }
    }

    /// Emits a trace event for the timer, if any, that led the protocol to an observable decision.
    /// No traced message would explain that decision. Other timers aren't traced, since most are of
    /// no interest.
    pub(super) fn trace_decision(&mut self) {
        let Some(tracer) = &mut self.tracer else { return };
        if let Some(MessageCause::Timer(name)) = &tracer.cause
            && !tracer.has_decided
        {
            self.cx.event(MessageStep::Timer { name: name.clone() }.into());
        }
        tracer.has_decided = true;
    }

    /// Records the timer that the protocol is about to handle as the cause of any messages that it
    /// sends.
    pub(super) fn trace_timer(&mut self, protocol: &dyn Protocol, timer: u64) {
        if let Some(tracer) = &mut self.tracer {
            tracer.cause = Some(MessageCause::Timer(
                protocol.timer_name(timer).map_or_else(|| timer.to_string(), str::to_owned),
            ));
        }
    }

    /// Emits the trace event for a received message that the protocol is about to handle.
    pub(super) fn trace_received(
        &mut self,
        from: NodeId,
        publication: Option<u64>,
        kind: &str,
        data: &[u8],
    ) {
        let Some(tracer) = &mut self.tracer else { return };
        tracer.cause = Some(MessageCause::Message { from, kind: kind.to_owned() });
        let content = MessageContent::new(self.protocol, kind, data);
        self.cx.event(MessageStep::Received { from, publication, content }.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn data_is_text_or_hex_and_is_cut_at_the_limit() {
        let data = |bytes: &[u8]| MessageContent::new("raft", "vote", bytes).data;
        assert_eq!([data(b"{}"), data(&[0xff, 1])], ["{}", "ff01"]);
        assert_eq!(
            data(format!("a{}", "ä".repeat(MAX_TRACED_DATA)).as_bytes()),
            format!("a{}…", "ä".repeat(MAX_TRACED_DATA / 2 - 1))
        );
        assert_eq!(data(&[0xff; MAX_TRACED_DATA]), "f".repeat(MAX_TRACED_DATA) + "…");
    }
}
