//! Whether a network has too many links to tell them apart as lines.
//!
//! The answer changes the picture, so it must not change with each link that comes or goes. A
//! network is dense as soon as it has too many. It is sparse again only after it has had far fewer
//! for a while.

use rumormill_scenario::state::model::{LinkEnd, Snapshot, Viewpoint};
use std::time::Duration;

/// The number of links that can be followed as lines in any network, however few nodes it has.
const FEW_LINKS: usize = 20;
/// The number of links per node up to which a network counts as sparse. It corresponds to four
/// peers for each node.
const LINKS_PER_NODE: usize = 2;
const SPARE_LINKS: usize = 2;
const SPARSE_AFTER: Duration = Duration::from_secs(30);

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Density {
    /// The last time at which the network had enough links to stay dense, or `None` while it is
    /// sparse.
    dense_at: Option<Duration>,
}

impl Density {
    pub(crate) fn update(&mut self, snapshot: &Snapshot) {
        // Don't count a class's links to its dashboard's node, n0. Every member has one, and they
        // aren't drawn.
        let has_reports = snapshot.viewpoint() == Viewpoint::Class;
        let between_nodes =
            snapshot.links.iter().filter(|link| matches!(link.to, LinkEnd::Node(_)));
        let links = between_nodes.filter(|link| !has_reports || link.from != 0).count();
        self.count(snapshot.nodes.len(), links, snapshot.clock.elapsed);
    }

    fn count(&mut self, nodes: usize, links: usize, now: Duration) {
        let most = FEW_LINKS.max(LINKS_PER_NODE * nodes + SPARE_LINKS);
        match self.dense_at {
            None if links <= most => {}
            // Use the absolute difference, because a replay can also jump backwards.
            Some(at) if links <= most * 2 / 3 => {
                self.dense_at = (now.abs_diff(at) < SPARSE_AFTER).then_some(at)
            }
            _ => self.dense_at = Some(now),
        }
    }

    pub(crate) const fn is_dense(self) -> bool {
        self.dense_at.is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn twelve_nodes_stay_dense_until_they_have_had_far_fewer_links_for_a_while() {
        let mut density = Density::default();
        let changes = [
            (26, 0, false),
            (27, 1, true),
            (18, 100, true),
            (17, 129, true),
            (17, 130, false),
            (26, 131, false),
        ];
        for (links, second, expected) in changes {
            density.count(12, links, Duration::from_secs(second));
            assert_eq!(density.is_dense(), expected, "{links} links after {second} s");
        }
    }
}
