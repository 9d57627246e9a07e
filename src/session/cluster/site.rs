//! Where a cluster runs: its data directory and its ports.

use super::{ClusterSettings, ports};
use crate::error::CliError;
use crate::session::cluster_directory::ClusterDirectory;
use rumormill_scenario::Preset;
use rumormill_scenario::run::SavedNetwork;
use std::path::Path;
use std::sync::Arc;

/// The data directory and the ports of a cluster. By default, it has no directory and takes any
/// free ports.
#[derive(Default)]
pub(super) struct Site {
    pub directory: Option<Arc<ClusterDirectory>>,
    /// The port of the first node, if the user has chosen it for this run or an earlier one.
    pub first_port: Option<u16>,
}

impl Site {
    /// Locks the data directory, if there is one.
    pub(super) fn open(settings: &ClusterSettings<'_>, preset: &Preset) -> Result<Self, CliError> {
        let Some(path) = settings.data_dir else {
            return Ok(Self { directory: None, first_port: settings.port });
        };

        let directory = ClusterDirectory::open(path, preset, settings.preset_arguments)?;
        let first_port = settings.port.or(directory.description().first_port);
        Ok(Self { directory: Some(Arc::new(directory)), first_port })
    }

    /// Checks that the ports of the nodes are free, if the user has chosen them, so that no node is
    /// missing from the start.
    pub(super) fn check_ports(&self, preset: &Preset) -> Result<(), CliError> {
        let Some(first) = self.first_port else { return Ok(()) };
        let count = self
            .earlier_network()
            .map_or(preset.nodes.count as usize, |network| network.ports().len());
        ports::check(first, count, preset.transport)
    }

    /// Has the nodes forget the ports that they had in the last run, and won't have in this one.
    pub(super) fn forget_vacated_ports(&self, preset: &Preset) {
        let Some((path, earlier)) = self.path().zip(self.earlier_network()) else { return };
        ports::forget(&ports::vacated(&earlier.ports(), self.first_port, preset.transport), path);
    }

    /// Saves the settings that later runs need to know.
    pub(super) fn remember(&self, protocols: Vec<String>) -> Result<(), String> {
        let Some(directory) = &self.directory else { return Ok(()) };
        let stored = directory.description();
        if self.first_port == stored.first_port && protocols == stored.protocols {
            return Ok(());
        }

        directory.update(|description| {
            description.first_port = self.first_port;
            description.protocols = protocols;
        })
    }

    /// Undoes the changes to the data directory after a start that has failed.
    pub(super) fn abandon(&self) {
        if let Some(directory) = &self.directory {
            directory.abandon();
        }
    }

    pub(super) fn path(&self) -> Option<&Path> {
        Some(&self.directory.as_ref()?.path)
    }

    /// Returns the cluster's realm: a network name that keeps its nodes from connecting to those of
    /// a copy of the cluster.
    pub(super) fn realm(&self) -> Option<String> {
        self.directory.as_ref()?.realm()
    }

    /// Returns the directory's copy of the preset, which doesn't depend on files elsewhere.
    pub(super) fn stored_preset(&self) -> Option<&Preset> {
        Some(&self.directory.as_ref()?.preset)
    }

    /// Returns the nodes and links of the run that this one resumes.
    pub(super) fn earlier_network(&self) -> Option<SavedNetwork> {
        self.directory.as_ref()?.description().network
    }
}
