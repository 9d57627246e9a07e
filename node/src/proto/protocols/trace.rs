//! Reports the messages of protocols to those who watch a run. Nothing here has an effect on what a
//! node does.

use super::{Protocol, ProtocolContext};
use crate::chain::NodeId;
use crate::proto::Event;
use crate::proto::limits::MAX_TRACED_DATA;
use serde::{Deserialize, Serialize};

/// What has happened to a message of a protocol; see
/// [`ProtocolFactories::traced`](super::ProtocolFactories::traced).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "step", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageStep {
    /// The message has left its protocol. One that a node sends to itself is only received.
    Sent {
        /// Identifies it among those of this run of the node.
        number: u64,
        /// `None` if it is published.
        to: Option<NodeId>,
        /// The protocol, kind and data of the message.
        #[serde(flatten)]
        content: MessageContent,
        /// What the protocol was handling, if that was a message or a timer.
        cause: Option<MessageCause>,
    },
    /// The message has reached its protocol.
    Received {
        /// The sender, or the origin of a published message.
        from: NodeId,
        /// The number of a published message. Other messages do not carry theirs.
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
    /// A timer has fired, and the protocol is about to set a value, or to claim, report or finalize
    /// something, or to fail.
    Timer {
        /// The name of the timer.
        name: String,
    },
}

/// What a message says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct MessageContent {
    /// The name of its protocol.
    pub protocol: String,
    /// Its name within the protocol.
    pub kind: String,
    /// Its data as text, or else as hex digits. It ends with `…` if it is cut.
    pub data: String,
    /// The length of the whole data.
    pub bytes: usize,
}

/// The event during which a protocol has sent a message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageCause {
    /// A message arrived.
    Message {
        /// Its sender.
        from: NodeId,
        /// Its name within the protocol.
        kind: String,
    },
    /// The timer with this name fired.
    Timer(String),
}

/// Why a sender knows that its message will not arrive.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum MessageLoss {
    /// By chance, or because too much waits for the link.
    #[error("the link dropped it")]
    Dropped,
    /// A fault has cut the link.
    #[error("the link was cut")]
    Cut,
    /// The receiver is no peer.
    #[error("the nodes were not connected")]
    NoPeer,
}

impl MessageContent {
    /// The content of a message, with the start of its data.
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
    /// What a driver reports of a traced datagram, of which its link delivers this many copies. It
    /// has nothing to say about one copy.
    pub(crate) fn of_datagram(number: Option<u64>, copies: usize, is_cut: bool) -> Option<Event> {
        let (number, reason) =
            (number?, if is_cut { MessageLoss::Cut } else { MessageLoss::Dropped });
        (copies != 1).then(|| {
            if copies == 0 { Self::Lost { number, reason } } else { Self::Duplicated { number } }
                .into()
        })
    }
}

impl From<MessageStep> for Event {
    fn from(step: MessageStep) -> Self {
        Self::ProtocolMessage(Box::new(step))
    }
}

/// What the context of a traced protocol keeps.
pub(super) struct Tracer<'a> {
    /// The number of the node's last message.
    pub last_number: &'a mut u64,
    pub cause: Option<MessageCause>,
    /// Whether the protocol has decided anything since it was called.
    pub has_decided: bool,
}

impl ProtocolContext<'_> {
    /// Reports a message to a peer, and returns its number if it is traced.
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

    /// Reports the timer that has led to a decision. No arrow would explain that, while most timers
    /// are too dull to report.
    pub(super) fn trace_decision(&mut self) {
        let Some(tracer) = &mut self.tracer else { return };
        if let Some(MessageCause::Timer(name)) = &tracer.cause
            && !tracer.has_decided
        {
            self.cx.event(MessageStep::Timer { name: name.clone() }.into());
        }
        tracer.has_decided = true;
    }

    /// Notes a timer that the protocol is about to handle.
    pub(super) fn trace_timer(&mut self, protocol: &dyn Protocol, timer: u64) {
        if let Some(tracer) = &mut self.tracer {
            tracer.cause = Some(MessageCause::Timer(
                protocol.timer_name(timer).map_or_else(|| timer.to_string(), str::to_owned),
            ));
        }
    }

    /// Reports a message that the protocol is about to handle.
    pub(super) fn trace_received(
        &mut self,
        from: NodeId,
        publication: Option<u64>,
        kind: &str,
        data: &[u8],
    ) -> &mut Self {
        if let Some(tracer) = &mut self.tracer {
            tracer.cause = Some(MessageCause::Message { from, kind: kind.to_owned() });
            self.cx.event(
                MessageStep::Received {
                    from,
                    publication,
                    content: MessageContent::new(self.protocol, kind, data),
                }
                .into(),
            );
        }
        self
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
