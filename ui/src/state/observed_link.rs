//! The link whose messages the user looks at.

use super::peer_rows::PeerRow;
use rumormill_scenario::state::model::{Conversation, Link, LinkEnd, Snapshot};
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ObservedLink {
    pub node: u32,
    /// The [key](PeerRow::key) of the peer at the other end of the observed link.
    pub peer: String,
    pub name: String,
}

impl ObservedLink {
    pub(crate) fn to_peer(node: u32, row: PeerRow<'_>) -> Self {
        Self { node, peer: row.key().to_owned(), name: row.name().to_owned() }
    }

    /// Returns the link between two nodes of the run, or `None` if the second one has never
    /// started.
    pub(crate) fn between(snapshot: &Snapshot, node: u32, other: u32) -> Option<Self> {
        let other = snapshot.node(other).filter(|other| !other.id.is_empty())?;
        Some(Self { node, peer: other.id.clone(), name: other.name.clone() })
    }

    pub(crate) fn on_link(snapshot: &Snapshot, link: &Link) -> Option<Self> {
        match link.to {
            LinkEnd::Node(other) => Self::between(snapshot, link.from, other),
            LinkEnd::ExternalPeer(position) => {
                let name = &snapshot.external_peers.get(position as usize)?.name;
                let peer =
                    snapshot.node(link.from)?.peers.iter().find(|peer| peer.name == *name)?;
                Some(Self::to_peer(link.from, PeerRow::Connected(peer)))
            }
        }
    }

    /// Returns the messages captured on this link. In a recording, falls back to the capture of the
    /// link's other end, which may be the only one.
    pub(crate) fn conversation<'a>(&self, snapshot: &'a Snapshot) -> Option<&'a Arc<Conversation>> {
        snapshot.conversation(self.node, &self.peer).or_else(|| {
            snapshot.recording.as_ref()?;
            let other = snapshot.nodes.iter().find(|node| node.id == self.peer)?;
            snapshot.conversation(other.index, &snapshot.node(self.node)?.id)
        })
    }

    /// Returns the names of the node that captured a conversation, and of its peer.
    pub(crate) fn ends(&self, snapshot: &Snapshot, conversation: &Conversation) -> [String; 2] {
        let own = snapshot.node_name(self.node).into_owned();
        // Each end needs its own column, even if a node has dialed itself.
        let peer = if self.name == own { format!("{own} (peer)") } else { self.name.clone() };
        if conversation.node == self.node { [own, peer] } else { [peer, own] }
    }
}
