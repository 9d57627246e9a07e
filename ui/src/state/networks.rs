//! Chooses which of the watched networks the views show.

use rumormill_scenario::state::diagnosis::Status;
use rumormill_scenario::state::model::Snapshot;
use std::cmp::Reverse;
use std::sync::Arc;

#[derive(Default)]
pub(crate) struct Networks {
    /// The name and the status of each watched network, sorted by name. Empty unless there are
    /// several.
    pub list: Vec<(String, Status)>,
    /// The name of the network that the user has chosen to show.
    chosen: Option<String>,
}

fn name(network: &Snapshot) -> String {
    network.network.clone().unwrap_or_default()
}

impl Networks {
    /// Returns the network to show: the chosen one, or else the largest.
    pub(super) fn update(&mut self, snapshot: &Arc<Snapshot>) -> Arc<Snapshot> {
        let mut networks: Vec<&Arc<Snapshot>> =
            snapshot.other_networks.iter().chain([snapshot]).collect();
        networks.retain(|network| !network.nodes.is_empty());
        networks.sort_by_key(|network| &network.network);

        self.list.clear();
        if networks.len() > 1 {
            self.list.extend(
                networks.iter().map(|network| (name(network), network.assessment.status().clone())),
            );
        }

        let chosen = networks.iter().find(|network| self.chosen == Some(name(network)));
        let largest = networks.iter().min_by_key(|network| Reverse(network.nodes.len()));
        Arc::clone(chosen.or(largest).copied().unwrap_or(snapshot))
    }

    /// Selects the next watched network after the one that is shown. Returns false if there is no
    /// other.
    pub(super) fn choose_next(&mut self, shown: &Snapshot) -> bool {
        let Some(position) = self.list.iter().position(|(known, _)| *known == name(shown)) else {
            return false;
        };
        self.chosen = Some(self.list[(position + 1) % self.list.len()].0.clone());
        true
    }
}
