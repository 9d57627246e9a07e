//! Rumormill: a peer-to-peer blockchain playground for the terminal.
//!
//! This crate is the program. [`cli`] defines the arguments, and has a thin file for each
//! subcommand. A subcommand that shows a run starts a [`session`], which connects the run to the
//! dashboard, the log, a recording and the [`rpc`] server. To build your own program with custom
//! protocols, call [`cli::main_with`].
//!
//! # Where things are
//!
//! The node and the dashboard are crates of their own:
//!
//! | To find | Crate | Folder in the repository |
//! |---|---|---|
//! | Networking | [`rumormill_node`] | `node/src/net` |
//! | Gossip | [`rumormill_node`] | `node/src/proto/gossip`, `node/src/proto/relay` |
//! | Sync | [`rumormill_node`] | `node/src/proto/sync` |
//! | Mining | [`rumormill_node`] | `node/src/proto/miner.rs`, `node/src/net/miner.rs` |
//! | The dashboard | [`rumormill_ui`] | `ui/src` |
//! | Presets and faults | [`rumormill_scenario`] | `scenario/src/preset`, `scenario/src/run` |

#![forbid(unsafe_code)]

pub mod cli;
mod compat;
mod config;
mod error;
#[cfg(feature = "export")]
pub mod export;
mod live_run;
#[cfg_attr(not(feature = "rpc"), allow(dead_code, reason = "for the commands that call a node"))]
mod lookup;
mod output;
mod own_path;
#[cfg(feature = "rpc")]
mod page;
mod protocol_program;
pub mod rpc;
pub mod session;
mod shutdown;
mod study;
mod timer;
#[cfg(feature = "wallet")]
mod wallet;
pub mod watch;

pub use compat::*;

/// Compiles the examples of the documentation.
#[cfg(doctest)]
#[doc = include_str!("../docs/reference/custom-protocols.md")]
struct Documentation;
