//! Rumormill: a peer-to-peer blockchain playground in a terminal.
//!
//! [`cli`] has the arguments and a thin file for each subcommand. Those that show a run do so in a
//! [`session`], which connects the run with the dashboard, the log, a recording and the [`rpc`]
//! server. A program with custom protocols calls [`cli::main_with`].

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
mod program;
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
