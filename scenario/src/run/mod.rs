//! Runs a preset.
//!
//! The [`NodeFactory`] derives the keys, the chain and the configuration of each node from the
//! preset. The [`FaultScheduler`] turns the timeline and the user's faults into [`BackendAction`]s,
//! and a [`Backend`] performs them: in virtual time, or over TCP.
//!
//! A [`Scenario`] sets up a run, and the [`ScenarioRunner`] loops over these steps, between which
//! it executes the user's commands:
//!
//! | Step | File | State |
//! |---|---|---|
//! | Advance | `cluster` | The nodes, and all that follows their events |
//! | Apply faults | `faults`, `effects`, `orders` | The timeline and the active faults |
//! | Sample | `sampler` | When counters and memory are read next |
//! | Play manual entries | `manual` | What a saved run has ahead, and the log for `saved_run` |
//! | Judge | `judge` | Whether the run is running, settling or decided |
//! | Present | `presenter`, `audience` | The pace, the current slide, and what has been announced |

mod action_list;
mod adversary;
mod audience;
mod backend;
mod browser_host;
mod cluster;
mod commands;
mod conversations;
mod courier;
mod effects;
mod failures;
mod faults;
mod generated_payments;
mod genesis;
mod judge;
mod lesson;
mod listener;
mod live_simulation;
mod manual;
mod node_factory;
pub(crate) mod node_requests;
mod offline_mining;
mod orders;
mod pace;
mod panel_data;
mod presenter;
#[cfg(feature = "tcp")]
mod reorg;
mod runner;
mod sampler;
mod save;
mod saved_network;
mod saved_run;
mod scenario;
mod settings;
mod shrink;
mod story;

#[doc(hidden)]
pub use action_list::{PlayedRun, with_actions};
pub use backend::{
    Backend, BackendAction, LinkUpdate, NodeAction, PlannedLinks, SimulationBackend, clock_lead,
    system_time,
};
#[cfg(feature = "tcp")]
pub use backend::{
    CHILD_COMMAND, DeletionWatch, Heartbeat, NodeClients, RunDirectory, SocketBackend, read_setup,
    run_child,
};
pub use browser_host::BrowserHost;
pub use commands::CommandRequest;
pub use courier::Courier;
pub use faults::{FaultScheduler, OwnFaults};
pub use generated_payments::GeneratedPayments;
pub use listener::RunListener;
pub use live_simulation::{LiveSimulation, SaveRun};
pub use node_factory::{NodeFactory, NodePlan, node_keys};
pub use node_requests::{NodeAccess, NodeExecutor};
#[cfg(feature = "tcp")]
pub use reorg::reorg;
pub use runner::{SavePreset, ScenarioRunner};
pub use save::{save_as_new, save_preset};
pub use saved_network::SavedNetwork;
pub use saved_run::SavedRun;
pub use scenario::{RunResult, Scenario};
pub use settings::{Readers, RunSettings};
pub use shrink::shrink;

#[cfg(test)]
pub(crate) mod tests;
