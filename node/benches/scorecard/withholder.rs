//! A peer that announces published messages and never delivers them.

use rumormill_node::proto::{Backlog, ConnectionId, Input, NodeBehavior, Output, State, Time};
use rumormill_node::wire::Message;

/// A node behavior that acts honestly, except that it never sends the body of a published message.
pub(crate) struct Withholder(pub(crate) State);

fn is_delivery(output: &Output) -> bool {
    let Output::Send { message, .. } = output else { return false };
    matches!(**message, Message::Publish { .. } | Message::Piece { .. })
}

impl NodeBehavior for Withholder {
    fn start(&mut self, now: Time, out: &mut Vec<Output>) {
        NodeBehavior::start(&mut self.0, now, out);
    }

    fn handle(&mut self, now: Time, input: Input, out: &mut Vec<Output>) {
        NodeBehavior::handle(&mut self.0, now, input, out);
        out.retain(|output| !is_delivery(output));
    }

    fn count_arriving(&mut self, now: Time, connection: ConnectionId, bytes: usize) {
        NodeBehavior::count_arriving(&mut self.0, now, connection, bytes);
    }

    fn on_dropped(&mut self, now: Time, connection: ConnectionId, message: &Message) {
        NodeBehavior::on_dropped(&mut self.0, now, connection, message);
    }

    fn on_backlog(&mut self, now: Time, connection: ConnectionId, backlog: Backlog) {
        NodeBehavior::on_backlog(&mut self.0, now, connection, backlog);
    }

    fn next_deadline(&self) -> Time {
        NodeBehavior::next_deadline(&self.0)
    }

    fn state(&self) -> &State {
        &self.0
    }
}
