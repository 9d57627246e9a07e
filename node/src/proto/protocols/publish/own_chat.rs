//! Keeps the chat messages (rumors) that this node has published, so that a peer who was away still
//! gets them.

use crate::chain::{Hash256, NodeId};
use crate::proto::chat::{OFFER_TIME, OFFERED};
use crate::proto::limits::FORMER_READERS;
use crate::proto::{AddressScope, Time};
use crate::util::RecentMap;
use crate::wire::Message;
use std::collections::VecDeque;

struct Rumor {
    id: Hash256,
    message: Message,
    published: Time,
}

/// A newly connected peer that may be offered this node's recent chat messages.
#[derive(Clone, Copy)]
pub(in crate::proto) struct Reader {
    pub id: NodeId,
    /// Whether the user told the node to dial this peer's address.
    pub is_given: bool,
}

pub(super) struct OwnChat {
    /// The last [`OFFERED`] chat messages that this node published, oldest first. Other messages
    /// don't displace them.
    rumors: VecDeque<Rumor>,
    /// When the node first connected to each of its former peers. This is only tracked on a public
    /// network, where strangers aren't offered the node's own chat messages.
    met: RecentMap<NodeId, Time>,
}

impl Default for OwnChat {
    fn default() -> Self {
        Self { rumors: VecDeque::new(), met: RecentMap::new(FORMER_READERS) }
    }
}

impl OwnChat {
    pub(super) fn add(&mut self, id: Hash256, message: Message, now: Time) {
        if self.rumors.len() >= OFFERED {
            self.rumors.pop_front();
        }
        self.rumors.push_back(Rumor { id, message, published: now });
    }

    pub(super) fn get(&self, id: &Hash256) -> Option<&Message> {
        let rumor = self.rumors.iter().find(|rumor| rumor.id == *id)?;
        Some(&rumor.message)
    }

    /// Remembers a peer that is leaving, and that has been connected since `ready`.
    pub(super) fn note_former_peer(&mut self, scope: AddressScope, peer: NodeId, ready: Time) {
        if scope == AddressScope::Routable && self.met.get(&peer).is_none() {
            self.met.insert(peer, ready);
        }
    }

    /// Returns the ids of this node's chat messages to offer to a new peer, oldest first.
    ///
    /// An offer reveals who wrote a message. So on a public network, a stranger gets none, however
    /// often it connects afterwards.
    pub(super) fn offer(&self, scope: AddressScope, reader: Reader, now: Time) -> Vec<Hash256> {
        let known_since = match self.met.get(&reader.id) {
            _ if scope == AddressScope::Any || reader.is_given => Time(0),
            Some(met) => *met,
            None => return Vec::new(),
        };

        let is_offered = |rumor: &&Rumor| {
            known_since <= rumor.published && now.since(rumor.published) <= OFFER_TIME
        };
        self.rumors.iter().filter(is_offered).map(|rumor| rumor.id).collect()
    }
}
