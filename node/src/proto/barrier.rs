//! Holds back the messages of custom protocols until what they have stored or made final is
//! durable.
//!
//! A message can reveal any earlier change, and the relay and the receipts repeat messages later.
//! So all of them wait, and not only those of the input that has made the change.

use super::limits::HELD_MESSAGES;
use super::{Event, MessageStep, Output};
use crate::wire::Message;
use std::collections::VecDeque;

#[derive(Default)]
pub(super) struct Barrier {
    /// The sequence number of the latest change that a protocol made to stored or finalized state.
    changed: u64,
    /// The sequence number of the latest change that the store has committed.
    durable: u64,
    /// The outputs being held back, oldest first, each with the number of the change that must be
    /// durable before it is released.
    held: VecDeque<(u64, Output)>,
    /// The number of held outputs, excluding trace events. Traces don't count toward the limit, or
    /// watching a node would change its behavior.
    messages: usize,
}

impl Barrier {
    /// Records a change that must become durable, and returns its sequence number.
    pub(super) fn on_change(&mut self) -> u64 {
        self.changed += 1;
        self.changed
    }

    /// Returns the sequence number of the latest change, or `None` if it is already durable.
    pub(super) fn pending(&self) -> Option<u64> {
        (self.changed > self.durable).then_some(self.changed)
    }

    pub(super) fn on_durable(&mut self, change: u64) {
        self.durable = self.durable.max(change);
    }

    /// Holds back the protocol messages in `out[first..]` that must wait for the store, and appends
    /// the held ones whose change has become durable. While the store is failing, waiting messages
    /// are dropped instead.
    pub(super) fn filter(&mut self, out: &mut Vec<Output>, first: usize, store_fails: bool) {
        if self.pending().is_none() && self.held.is_empty() {
            return;
        }

        // All new messages join the queue, so that none overtakes a held one. Those beyond the
        // limit are dropped.
        for output in out.extract_if(first.., |output| comes_from_protocol(output)) {
            if self.messages < HELD_MESSAGES {
                self.messages += usize::from(!is_trace(&output));
                self.held.push_back((self.changed, output));
            }
        }

        let ready = self.held.partition_point(|(change, _)| *change <= self.durable);
        for (_, output) in self.held.drain(..ready) {
            self.messages -= usize::from(!is_trace(&output));
            out.push(output);
        }

        if store_fails {
            self.held = VecDeque::new();
            self.messages = 0;
        }
    }
}

fn comes_from_protocol(output: &Output) -> bool {
    match output {
        Output::Send { message, .. } => matches!(
            **message,
            Message::Custom { .. }
                | Message::Receipt { .. }
                | Message::Publish { .. }
                | Message::Piece { .. }
                | Message::AnnouncePublished { .. }
        ),
        Output::SendDatagram { .. } | Output::Event(Event::Agreed { .. }) => true,
        _ => is_trace(output),
    }
}

/// Returns whether `output` is a trace event about an outgoing protocol message, which must be held
/// back along with that message.
fn is_trace(output: &Output) -> bool {
    let Output::Event(Event::ProtocolMessage(step)) = output else { return false };
    !matches!(**step, MessageStep::Received { .. } | MessageStep::Timer { .. })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn claim(key: &str) -> Output {
        Output::Event(Event::Agreed {
            protocol: String::new(),
            key: key.to_owned(),
            value: String::new(),
        })
    }

    /// The keys of the claims that leave, and `other` for anything else.
    fn pass(barrier: &mut Barrier, mut out: Vec<Output>, store_fails: bool) -> Vec<String> {
        barrier.filter(&mut out, 0, store_fails);
        out.into_iter()
            .map(|output| {
                if let Output::Event(Event::Agreed { key, .. }) = output {
                    key
                } else {
                    "other".into()
                }
            })
            .collect()
    }

    #[test]
    fn messages_wait_for_their_change_and_keep_their_order() {
        let mut barrier = Barrier::default();
        assert_eq!(pass(&mut barrier, vec![claim("a")], false), ["a"]);
        barrier.on_change();
        assert_eq!(pass(&mut barrier, vec![claim("b"), Output::Mine(None)], false), ["other"]);
        barrier.on_change();
        assert!(pass(&mut barrier, vec![claim("c")], false).is_empty());
        barrier.on_durable(1);
        assert_eq!(pass(&mut barrier, vec![claim("d")], false), ["b"]);
        barrier.on_durable(2);
        assert_eq!(pass(&mut barrier, vec![claim("e")], false), ["c", "d", "e"]);
    }

    #[test]
    fn failing_store_drops_only_what_depends_on_it() {
        let mut barrier = Barrier::default();
        assert_eq!(pass(&mut barrier, vec![claim("a")], true), ["a"]);
        barrier.on_change();
        assert!(pass(&mut barrier, vec![claim("b")], true).is_empty());
        barrier.on_durable(1);
        assert_eq!(pass(&mut barrier, vec![claim("c")], false), ["c"]);
    }
}
