//! Deduplicates link events. Both ends of a link report that it came up or went down, and if both
//! are observed, only the first report is news.

use crate::state::records::Happening;
use crate::state::topics::names::Names;
use std::collections::BTreeMap;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    Up,
    Down,
}

#[derive(Clone, Default)]
pub(crate) struct Echoes {
    /// The link changes that one end has reported and the other hasn't yet, keyed by the indices of
    /// the node that has yet to report and of its peer.
    expected: BTreeMap<(u32, u32), Change>,
}

impl Echoes {
    /// Returns whether a node's incident only confirms a link change that its peer has already
    /// reported. Call it for each incident, in order.
    pub(crate) fn is_echo(&mut self, names: &Names, node: u32, what: &Happening) -> bool {
        let (peer, change) = match what {
            Happening::Joined { peer } => (peer, Change::Up),
            Happening::Left { peer, .. } | Happening::Banned { peer, .. } => (peer, Change::Down),
            _ => return false,
        };
        let Some(peer) = names.index_of(&peer.id) else { return false };

        let is_expected = self.expected.remove(&(node, peer)) == Some(change);
        if !is_expected {
            self.expected.insert((peer, node), change);
        }
        // A ban is never just an echo, because it says more than that the link has ended.
        is_expected && !matches!(what, Happening::Banned { .. })
    }
}
