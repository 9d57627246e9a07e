//! Tells the links that a fault has made worse from those that the preset has made slow.

use rumormill_scenario::state::model::{FaultKind, Link, LinkConditions, LinkEnd, Snapshot};
use rumormill_scenario::values::format;
use std::collections::BTreeMap;

/// The maximum number of links for which impairments are tracked. A network with more isn't drawn
/// with lines.
const MAX_LINKS: usize = 1_000;

#[derive(Default)]
pub(crate) struct Impairments {
    /// The conditions of each link in both directions, as of the last snapshot in which no fault
    /// affected any link.
    usual: BTreeMap<(u32, LinkEnd), (LinkConditions, LinkConditions)>,
    is_active: bool,
}

impl Impairments {
    pub(super) fn update(&mut self, snapshot: &Snapshot) {
        let changes_links =
            |kind| matches!(kind, FaultKind::Latency | FaultKind::Loss | FaultKind::Bandwidth);
        self.is_active = snapshot.links.len() <= MAX_LINKS
            && snapshot.faults.iter().any(|fault| changes_links(fault.kind));
        if self.is_active || snapshot.links.len() > MAX_LINKS {
            return;
        }

        for link in &snapshot.links {
            self.usual.insert((link.from, link.to), link.configured.unwrap_or_default());
        }
    }

    /// Describes how a fault has made a link worse, as in `+200 ms, 20% loss`, or returns `None` if
    /// none has.
    pub(crate) fn describe(&self, link: &Link) -> Option<String> {
        if !self.is_active {
            return None;
        }
        let now = worse_direction(link.configured?);
        let usual =
            worse_direction(self.usual.get(&(link.from, link.to)).copied().unwrap_or_default());

        let mut parts = Vec::new();
        if now.latency > usual.latency {
            parts.push(format!("+{}", format::millis(now.latency - usual.latency)));
        }
        if now.loss > usual.loss {
            parts.push(format!("{} loss", format::share(now.loss)));
        }
        if let Some(limit) =
            now.bandwidth.filter(|limit| usual.bandwidth.is_none_or(|usual| *limit < usual))
        {
            parts.push(format::rate(limit));
        }
        (!parts.is_empty()).then(|| parts.join(", "))
    }
}

fn worse_direction((there, back): (LinkConditions, LinkConditions)) -> LinkConditions {
    LinkConditions {
        latency: there.latency.max(back.latency),
        loss: there.loss.max(back.loss),
        bandwidth: there.bandwidth.into_iter().chain(back.bandwidth).min(),
        ..there
    }
}
