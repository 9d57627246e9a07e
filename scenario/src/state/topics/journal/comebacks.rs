//! Finds the absence that an incident ends: that of the node before a start, or that of a peer
//! before its arrival.

use super::{Journal, ends_run};
use crate::state::records::{Happening, Incident};
use rumormill_node::chain::NodeId;
use std::time::Duration;

/// Whether the start of a node, or the arrival of a peer, is a return after an absence.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Comeback {
    /// No earlier absence of the node or peer is known.
    None,
    After(Duration),
    /// A node with another id ran in this node's place before, for example because its data has
    /// been deleted since.
    NewIdentity,
}

impl Journal {
    pub(crate) fn with_comebacks(&self) -> impl Iterator<Item = (&Incident, Comeback)> {
        self.incidents
            .iter()
            .enumerate()
            .map(|(position, incident)| (incident, self.comeback(position)))
    }

    fn comeback(&self, position: usize) -> Comeback {
        let earlier = &self.incidents[..position];
        let incident = &self.incidents[position];
        let absence = match &incident.what {
            Happening::Started if self.has_new_identity(incident.at) => {
                return Comeback::NewIdentity;
            }
            Happening::Started => end_of_last_run(earlier),
            Happening::Joined { peer } => departure(earlier, peer.id),
            _ => None,
        };
        absence.map_or(Comeback::None, |began| Comeback::After(incident.at.since(began.at)))
    }
}

/// Returns the first incident that reports the end of the node's last run.
fn end_of_last_run(incidents: &[Incident]) -> Option<&Incident> {
    match incidents.iter().rposition(|known| known.what == Happening::Started) {
        Some(start) => incidents[start..].iter().find(|known| ends_run(&known.what)),
        // Without a known start, `Down` doesn't count as an end: a node that was down when its
        // watcher began may never have run.
        None => incidents
            .iter()
            .find(|known| ends_run(&known.what) && !matches!(known.what, Happening::Down { .. })),
    }
}

/// The last departure of a peer, unless it has joined since.
fn departure(incidents: &[Incident], id: NodeId) -> Option<&Incident> {
    for incident in incidents.iter().rev() {
        match &incident.what {
            Happening::Left { peer, .. } if peer.id == id => return Some(incident),
            Happening::Joined { peer } if peer.id == id => return None,
            _ => {}
        }
    }
    None
}
