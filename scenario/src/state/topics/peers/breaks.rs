//! The connections of a node that have broken lately.

use super::Connections;
use crate::state::limits::{BREAKS, BREAKS_WINDOW};
use crate::state::model::{BrokenLink, NodeSnapshot};
use crate::state::topics::bounded::push_bounded;
use crate::state::topics::context::Context;
use crate::state::topics::names::Names;
use crate::state::topics::time::RunTime;
use rumormill_node::chain::NodeId;
use rumormill_node::proto::{DisconnectReason, Event};
use serde::{Deserialize, Serialize};

/// A node's recently broken connections, oldest first.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Breaks(Vec<Break>);

#[derive(Clone, Serialize, Deserialize)]
struct Break {
    at: RunTime,
    peer: NodeId,
}

impl Breaks {
    /// Records a broken connection, if the event reports one. `connections` must be as they were
    /// before the event.
    pub(crate) fn apply(
        &mut self,
        context: &Context<'_>,
        event: &Event,
        connections: &Connections,
    ) {
        match event {
            Event::Started { .. } => self.0.clear(),
            Event::Disconnected { connection, peer, reason, .. } if is_break(reason) => {
                let was_ready =
                    connections.get(*connection).is_some_and(|closed| closed.is_ready());
                if was_ready && !connections.is_duplicate(*connection) {
                    push_bounded(&mut self.0, Break { at: context.at, peer: *peer }, BREAKS);
                }
            }
            _ => {}
        }
    }

    pub(crate) fn fill(&self, node: &mut NodeSnapshot, now: RunTime, names: &Names) {
        for Break { at, peer } in
            self.0.iter().filter(|broken| now.since(broken.at) < BREAKS_WINDOW)
        {
            node.broken_links.push(BrokenLink {
                at: at.output(),
                peer: *peer,
                name: names.peer(peer),
                node: names.index_of(peer),
            });
        }
    }
}

/// Returns whether a connection ended because its link failed. That doesn't depend on `ended_by`: a
/// node that closes after a timeout, or whose goodbye doesn't arrive, only reacts to the failure.
const fn is_break(reason: &DisconnectReason) -> bool {
    use DisconnectReason::{
        Aborted, ClosedByPeer, ConnectionReset, Encryption, FrameTimeout, Network, PingTimeout,
    };
    matches!(
        reason,
        PingTimeout(_)
            | FrameTimeout
            | ClosedByPeer
            | ConnectionReset
            | Aborted
            | Network(_)
            | Encryption(_)
    )
}
