//! Counts what peers do about the misbehavior of the user's own node, and puts that into its
//! status.
//!
//! Snapshots alone can't tell, because the node is often back before the next one.

use super::{Assessment, Sanctions, Status};
use crate::preset::Misconduct;
use crate::state::model::{NodeSnapshot, Severity, Snapshot};
use crate::state::topics::names::Names;
use crate::values::format;
use rumormill_node::proto::{DisconnectReason, Event, Time};
use rumormill_node::wire::GoodbyeReason;
use std::time::Duration;

/// How long after a misbehavior ends it can still cause a drop or a ban, because its messages are
/// still in flight.
const AFTERMATH: Duration = Duration::from_secs(5);

/// The drops and bans that peers have imposed on the user's node for its latest misbehavior.
#[derive(Clone, Default)]
pub(crate) struct OwnSanctions {
    sanctions: Sanctions,
    /// The time until which drops and bans are attributed to the misbehavior. A later one has
    /// another cause.
    counts_until: Time,
}

impl OwnSanctions {
    pub(crate) fn observe(&mut self, at: Time, event: &Event, names: &Names) {
        match event {
            Event::Misbehaving { behavior: Some(_) } => {
                *self = Self { sanctions: Sanctions::default(), counts_until: Time::MAX }
            }
            Event::Misbehaving { behavior: None } => self.counts_until = at + AFTERMATH,
            Event::Disconnected { peer, reason: DisconnectReason::Goodbye(reason), .. }
                if at < self.counts_until =>
            {
                self.count(*reason, names.peer(peer));
            }
            _ => {}
        }
    }

    fn count(&mut self, reason: GoodbyeReason, peer: String) {
        let peers = match reason {
            GoodbyeReason::Reputation => {
                self.sanctions.drops += 1;
                &mut self.sanctions.dropped_by
            }
            GoodbyeReason::Banned => &mut self.sanctions.banned_by,
            _ => return,
        };
        if !peers.contains(&peer) {
            peers.push(peer);
        }
    }

    /// Adds the drops and bans that the user's node has suffered to the assessment of a snapshot.
    /// These sanctions don't affect the health summary that scripts get.
    pub(crate) fn amend(&self, assessment: &mut Assessment, snapshot: &Snapshot) {
        assessment.sanctions.clone_from(&self.sanctions);

        let [node] = &snapshot.nodes[..] else { return };
        // Keep the status if the node is offline, which explains more, or if it is critical, which
        // matters more.
        if snapshot.is_offline(node) || assessment.status.severity == Some(Severity::Critical) {
            return;
        }
        if let Some(text) = self.describe_misbehavior(node).or_else(|| describe_ban(node)) {
            assessment.status = Status { severity: Some(Severity::Warning), text };
        }
    }

    /// Describes a node's misbehavior and its consequences, such as `spamming, dropped twice`.
    /// Returns `None` while the node behaves.
    fn describe_misbehavior(&self, node: &NodeSnapshot) -> Option<String> {
        let activity = node.adversary.as_ref()?.parse::<Misconduct>().ok()?.activity();
        let Sanctions { drops, banned_by, .. } = &self.sanctions;

        Some(if !banned_by.is_empty() {
            format!("{activity}, banned by {}", format::enumerate(banned_by, "peers"))
        } else if *drops > 0 {
            format!("{activity}, dropped {}", format::times(*drops))
        } else if node.peers.is_empty() {
            format!("{activity}, without peers")
        } else {
            activity.to_owned()
        })
    }
}

/// Returns a status such as `banned by ann`, if bans are why a node has no peers.
fn describe_ban(node: &NodeSnapshot) -> Option<String> {
    // A peer that no longer answers has stopped, so its earlier ban isn't what keeps the node out.
    let banning =
        node.absent_peers.iter().filter(|peer| peer.has_banned_node() && !peer.is_not_answering());
    let names: Vec<String> = banning.map(|peer| peer.name.clone()).collect();

    if names.is_empty() || node.peers.iter().any(|peer| peer.is_ready) {
        return None;
    }
    Some(format!("banned by {}", format::enumerate(&names, "peers")))
}
