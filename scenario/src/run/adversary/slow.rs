//! Nodes that answer late or not at all: `silent`, `slow` and `slow-loris`.

use super::adversarial_node::{Attack, BehaviorContext};
use super::limits::{MAX_DELAYED, TIME_PER_BYTE};
use rumormill_node::proto::{ConnectionId, Input, Output, Time};
use rumormill_node::wire::{Message, encoded_len};
use std::collections::BTreeMap;
use std::collections::VecDeque;
use std::time::Duration;

/// Returns whether a message is a part of the handshake. Those are never delayed, because without
/// them there is no connection.
fn is_handshake(message: &Message) -> bool {
    matches!(message, Message::Handshake { .. } | Message::HandshakeAck { .. })
}

/// An attack that sends nothing after the handshake.
pub(super) struct Silent;

impl Attack for Silent {
    fn on_output(&mut self, _context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        !matches!(output, Output::Send { message, .. } if !is_handshake(message))
    }
}

/// An attack that delays all messages after the handshake.
pub(super) struct Slow {
    /// The fixed delay of each message, or `None` for a slow loris, whose messages arrive when
    /// their last byte would if sent one at a time.
    delay: Option<Duration>,
    /// Delayed messages of each connection, in the order in which they are sent.
    queues: BTreeMap<ConnectionId, VecDeque<(Time, Output)>>,
}

impl Slow {
    pub(super) fn new(delay: Option<Duration>) -> Self {
        Self { delay, queues: BTreeMap::new() }
    }
}

impl Attack for Slow {
    fn on_input(&mut self, _context: &mut BehaviorContext<'_>, input: &Input) -> bool {
        if let Input::Disconnected { connection, .. } = input {
            self.queues.remove(connection);
        }
        true
    }

    fn on_output(&mut self, context: &mut BehaviorContext<'_>, output: &mut Output) -> bool {
        let Output::Send { to, message, priority } = output else { return true };
        if is_handshake(message) {
            return true;
        }
        let bytes = u32::try_from(encoded_len(message)).unwrap_or(u32::MAX);
        for connection in to {
            let queue = self.queues.entry(*connection).or_default();
            let at = match self.delay {
                Some(delay) => context.now + delay,
                None => queue.back().map_or(context.now, |(at, _)| *at) + TIME_PER_BYTE * bytes,
            };
            context.wake_at(at);
            if queue.len() >= MAX_DELAYED {
                queue.pop_front();
            }
            queue.push_back((
                at,
                Output::Send {
                    to: vec![*connection],
                    message: message.clone(),
                    priority: *priority,
                },
            ));
        }
        false
    }

    fn on_deadline(&mut self, context: &mut BehaviorContext<'_>) {
        for queue in self.queues.values_mut() {
            while let Some((_, output)) = queue.pop_front_if(|(at, _)| *at <= context.now) {
                context.out.push(output);
            }
            if let Some((next, _)) = queue.front() {
                context.wake_at(*next);
            }
        }
    }
}
