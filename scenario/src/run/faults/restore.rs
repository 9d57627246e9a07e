//! Takes the lasting changes out of one run, and puts them into the next.

use super::FaultScheduler;
use crate::preset::{Fault, ManualEntry, TimelineEntry};
use crate::run::backend::BackendAction;
use crate::run::saved_network::{Membership, SavedNetwork, SavedNode};
use std::time::Duration;

impl FaultScheduler {
    /// Returns the current nodes, links and hash rates, to be saved for a later run. The caller
    /// fills in the ports.
    pub(in crate::run) fn network(&self) -> SavedNetwork {
        let node = |index: u32| {
            let state = if self.should_run.contains(&index) {
                Membership::Runs
            } else if self.removed_nodes.contains(&index) {
                Membership::Removed
            } else {
                Membership::Waits
            };
            SavedNode {
                state,
                port: None,
                hash_rate: self.miners.lasting_rate(index, &self.in_force),
            }
        };
        let removed = self.links.removed().iter().copied();
        SavedNetwork {
            nodes: (0..self.count).map(node).collect(),
            added_links: self.links.added_dials().clone(),
            removed_links: removed.filter(|(from, to)| from < to).collect(),
        }
    }

    /// Makes [`FaultScheduler::start`] start this network instead of the planned one.
    pub(in crate::run) fn restore(&mut self, network: &SavedNetwork) {
        for fault in self.faults_that_make(network) {
            let entry = TimelineEntry { at: Duration::ZERO, fault: fault.into() };
            self.manual.add(ManualEntry::Fault(entry));
        }

        let count = network.nodes.len() as u32;
        self.actions.extend((self.count..count).map(|_| BackendAction::AddNode));
        self.grow_to(count);

        self.should_run.clear();
        for (index, node) in (0..).zip(&network.nodes) {
            match node.state {
                Membership::Runs => _ = self.should_run.insert(index),
                Membership::Waits => {}
                Membership::Removed => {
                    self.removed_nodes.insert(index);
                    self.actions.push(BackendAction::Removed(index));
                }
            }
            if let Some(rate) = node.hash_rate {
                self.miners.start_with(index, rate);
            }
        }

        for &(from, to) in &network.added_links {
            self.links.open(from, to);
            self.links.add_dial(from, to);
        }
        for &(from, to) in &network.removed_links {
            self.links.remove(from, to);
        }
    }

    /// Returns the faults that turn the planned nodes, links and hash rates into those of
    /// `network`. A preset that the user saves begins with them.
    fn faults_that_make(&self, network: &SavedNetwork) -> Vec<Fault> {
        let mut faults = Vec::new();
        for (index, node) in (0..).zip(&network.nodes) {
            if index >= self.count {
                // A new node needs a first link.
                faults.push(Fault::Add { node: index, to: 0.into(), bandwidth: None });
                if !network.added_links.contains(&(index, 0)) {
                    faults.push(Fault::Unlink { from: index, to: 0 });
                }
            } else if node.state == Membership::Runs && !self.should_run.contains(&index) {
                faults.push(Fault::Join(index.into()));
            }

            if let Some(rate) = node.hash_rate
                && rate != self.miners.planned_rate(index)
                && node.state == Membership::Runs
            {
                faults.push(Fault::HashRate { rate, node: index });
            }
        }

        let is_first_link = |from: u32, to: u32| from >= self.count && to == 0;
        let added = network.added_links.iter().filter(|(from, to)| !is_first_link(*from, *to));
        faults.extend(added.map(|&(from, to)| Fault::Connect { from, to }));
        faults.extend(network.removed_links.iter().map(|&(from, to)| Fault::Unlink { from, to }));

        let removed =
            (0..).zip(&network.nodes).filter(|(_, node)| node.state == Membership::Removed);
        faults.extend(removed.map(|(index, _): (u32, _)| Fault::Remove(index.into())));
        faults
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::preset::{Plan, Preset, read_fault};

    fn started(preset: &Preset, network: Option<&SavedNetwork>) -> FaultScheduler {
        let mut scheduler = FaultScheduler::new(&Plan::new(preset));
        if let Some(network) = network {
            scheduler.restore(network);
        }
        scheduler.start();
        scheduler
    }

    #[test]
    fn resumed_run_and_the_preset_that_it_saves_have_the_same_network() {
        let text = "title = ''\nabout = ''\nseed = 1\nnodes = { count = 5, starts = 'n0..n2' \
                    }\ntopology.kind = 'ring'";
        let preset = Preset::parse("ring", text).unwrap();
        let mut first = started(&preset, None);
        for fault in [
            "add=n5 to=n2",
            "add=n6 to=n0,n5",
            "join=n3",
            "link=n0 to=n2",
            "unlink=n0 to=n1",
            "remove=n1",
            "kill=n2",
            "hash_rate = 70, node = 'n5'",
        ] {
            first
                .inject(Duration::ZERO, read_fault(fault, first.count).unwrap().kind, None)
                .unwrap();
        }

        let resumed = started(&preset, Some(&first.network()));
        assert_eq!(resumed.network(), first.network());
        assert_eq!(
            (0..7).filter(|node| resumed.is_running(*node)).collect::<Vec<_>>(),
            [0, 2, 3, 5, 6]
        );

        let mut repeated = started(&preset, None);
        for entry in resumed.manual_faults() {
            repeated.perform(entry.at, &entry.fault).unwrap();
        }
        assert_eq!(repeated.links.linked(), first.links.linked());
        assert_eq!(repeated.should_run, first.should_run);
        assert_eq!(repeated.miners.applied_rate(5), 70);
    }
}
