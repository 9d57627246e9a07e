//! Rumormill: a peer-to-peer blockchain playground for the terminal.
//!
//! This crate is the program. [`cli`] defines the arguments, and has a thin file for each
//! subcommand. A subcommand that shows a run starts a `session`, which connects the run to the
//! dashboard, the log, a recording and the `rpc` server. To build your own program with custom
//! protocols, call [`cli::main_with`].
//!
//! # Write a protocol
//!
//! This protocol says hello to every new peer. Save it as `hello.rs` in the repository's
//! `examples/` folder:
//!
//! ```rust,no_run
//! use rumormill_node::chain::NodeId;
//! use rumormill_node::proto::{Protocol, ProtocolContext, ProtocolFactories};
//! use std::process::ExitCode;
//!
//! #[derive(Default)]
//! struct Hello {
//!     greetings: u32,
//! }
//!
//! impl Protocol for Hello {
//!     fn name(&self) -> &'static str {
//!         "hello"
//!     }
//!
//!     fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
//!         cx.send(peer, "greeting", "hello".as_bytes());
//!     }
//!
//!     fn on_message(
//!         &mut self,
//!         cx: &mut ProtocolContext<'_>,
//!         from: NodeId,
//!         kind: &str,
//!         data: &[u8],
//!     ) {
//!         self.greetings += 1;
//!         let (sender, size) = (from.short(), data.len());
//!         cx.report(format!("{kind} {} from {sender}: {size} bytes", self.greetings));
//!     }
//! }
//!
//! fn main() -> ExitCode {
//!     rumormill::cli::main_with(ProtocolFactories::default().with(Hello::default))
//! }
//! ```
//!
//! The result is the whole `rumormill` program, except for `--processes`, with your protocol on
//! every node. Start eight nodes, and press `8` to see their reports:
//!
//! ```sh
//! cargo run --example hello -- cluster ring-8
//! ```
//!
//! [`Protocol`](rumormill_node::Protocol) lists the events that you can handle, and
//! [`ProtocolContext`](rumormill_node::ProtocolContext) the actions that you can take. The delivery
//! guarantees in `docs/reference/protocol-programs.md` apply, and Rust adds `deliver`, which
//! retries and tells you whether the message arrived. Take time and randomness only from the
//! context, so that simulations repeat. Send JSON if you want the sequence diagram to show your
//! messages' fields.
//!
//! For more, see `examples/epidemic.rs`, which compares three gossip strategies, and
//! `examples/leader_election.rs`. The programs in `node/examples` use the library without the
//! dashboard.
//!
//! ## A package of your own
//!
//! Put your package next to a copy of the repository, and add this to its `Cargo.toml`. Only tests
//! need the last two tables, and the optimization makes their simulations many times faster:
//!
//! ```toml
//! [dependencies]
//! rumormill = { path = "../rumormill" }
//! rumormill-node = { path = "../rumormill/node" }
//!
//! [dev-dependencies]
//! rumormill-scenario = { path = "../rumormill/scenario" }
//!
//! [profile.dev.package."*"]
//! opt-level = 2
//! ```
//!
//! For a smaller build, set `default-features = false` on `rumormill`, and pick the features that
//! you need:
//!
//! | Feature | What it adds |
//! |---|---|
//! | `rpc` | The RPC server, metrics, `status` and `watch` |
//! | `tls`, `quic` | Those transports |
//! | `wallet` | `wallet`, `pay` and the other wallet commands |
//! | `export` | `preset export` |
//!
//! ## Test it
//!
//! [`ProtocolTest`](rumormill_scenario::ProtocolTest) runs your protocol under the random faults of
//! the `chaos` preset, in an ordinary test:
//!
//! ```ignore
//! #[test]
//! fn survives_chaos() {
//!     rumormill_scenario::ProtocolTest::new(Hello::default).set("nodes.count=5").run(1..=50);
//! }
//! ```
//!
//! The test fails at the first seed that breaks an `agree`, calls `fail`, panics or misses an
//! expectation. Pass that seed to `cluster chaos --seed` to watch the run or shrink it.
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
//!
//! The modules and items that this documentation hides are internal, and may change in any version.

#![forbid(unsafe_code)]
#![cfg_attr(
    not(all(feature = "export", feature = "wallet")),
    allow(dead_code, unused_imports, reason = "for the features that are left out")
)]

pub mod cli;
mod config;
mod error;
#[cfg(feature = "export")]
mod export;
mod live_run;
mod local;
mod output;
mod own_path;
#[cfg(feature = "rpc")]
mod page;
mod protocol_program;
#[doc(hidden)]
pub mod rpc;
#[doc(hidden)]
pub mod session;
mod shutdown;
mod study;
mod timer;
#[cfg(feature = "wallet")]
mod wallet;
mod watch;
