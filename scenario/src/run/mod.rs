//! Runs a preset.
//!
//! The [`NodeFactory`] derives the keys, the chain and the configuration of each node from the preset. The [`FaultScheduler`] turns
//! the timeline and the user's faults into [`Action`]s, and a [`Backend`] performs them: in virtual time, or over TCP. The
//! [`ScenarioRunner`] connects these with the expectation checker, keeps the pace, and executes the commands of the dashboard.

mod adversary;
mod backend;
mod commands;
mod conversations;
mod exhibits;
mod failures;
mod faults;
mod lesson;
mod listener;
mod live_simulation;
mod node_factory;
mod pace;
mod presenting;
#[cfg(feature = "tcp")]
mod reorg;
mod runner;
mod save;
mod saved_network;
mod settings;
mod shrink;
mod story;
mod user_changes;
mod verdict;
mod waking;

pub use backend::{Action, Backend, NodeAction, SimulationBackend, clock_lead, system_time};
#[cfg(feature = "tcp")]
pub use backend::{CHILD_COMMAND, DeletionWatch, NodeClients, RunDirectory, SocketBackend, read_setup, run_child};
pub use commands::{CommandRequest, NodeCommand, node_command, supported_controls};
pub use faults::FaultScheduler;
pub use listener::RunListener;
pub use live_simulation::{LiveSimulation, SaveRun};
pub use node_factory::{NodeFactory, NodePlan, genesis_spec, node_keys, node_seed};
#[cfg(feature = "tcp")]
pub use reorg::reorg;
pub use runner::{SavePreset, ScenarioRunner};
pub use save::{preset_with_faults, save_as_new, save_preset};
pub use saved_network::SavedNetwork;
pub use settings::{Readers, RunSettings};
pub use shrink::shrink;

#[cfg(test)]
pub(crate) mod tests;
