//! Clusters and presets, in the simulation, on sockets and as processes.

mod after_sleep;
mod child_processes;
mod command_sequences;
mod conversations;
pub(crate) mod copies;
mod custom_protocols;
mod directory_commands;
mod eclipse;
mod guests;
mod no_false_bans;
mod presets;
mod problems;
mod resuming;
mod rumor_reports;
mod simulation;
mod steps;
