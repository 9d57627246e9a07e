//! Runs a preset against a network of nodes, and follows what happens.
//!
//! The nodes come from [`rumormill_node`], which has the networking (`node/src/net`), gossip
//! (`node/src/proto/gossip`), sync (`node/src/proto/sync`) and mining (`node/src/proto/miner.rs`).
//! The dashboard (`ui/src`) draws the snapshots that this crate's [`state`] produces.
//!
//! # Run a preset
//!
//! ```
//! use rumormill_scenario::{Preset, Scenario};
//!
//! let result = Scenario::simulated(&Preset::find("hello")?).run();
//!
//! assert!(!result.outcome.has_failed());
//! assert!(result.facts().chain_growth() >= 3);
//! # Ok::<(), rumormill_scenario::PresetError>(())
//! ```
//!
//! A [`Preset`] describes nodes, links, faults and expectations. A [`Scenario`] plays it, and lets
//! you choose another [`Backend`] or duration, or follow the events. The [`RunResult`] contains the
//! verdict and everything that was measured.
//!
//! # Test a protocol
//!
//! [`ProtocolTest`] runs your [`Protocol`](rumormill_node::Protocol) on simulated nodes, while the
//! preset `chaos` partitions, kills and pauses them. In this one, the first node picks a number,
//! and all nodes must agree on it:
//!
//! ```
//! use rumormill_node::{NodeId, Protocol, ProtocolContext};
//! use rumormill_scenario::ProtocolTest;
//!
//! # /*
//! #[test]
//! # */
//! fn all_nodes_learn_the_same_number() {
//!     ProtocolTest::new(|| PickNumber).run(1..=20);
//! }
//!
//! struct PickNumber;
//!
//! impl Protocol for PickNumber {
//!     fn name(&self) -> &'static str {
//!         "pick-number"
//!     }
//!
//!     fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
//!         if cx.id() == cx.members()[0] && cx.stored("number").is_none() {
//!             let number = cx.random(1_000).to_string();
//!             cx.store("number", number).unwrap();
//!         }
//!     }
//!
//!     fn on_peer_connected(&mut self, cx: &mut ProtocolContext<'_>, peer: NodeId) {
//!         if let Some(number) = cx.stored("number") {
//!             cx.send(peer, "number", number.to_vec());
//!         }
//!     }
//!
//!     fn on_message(&mut self, cx: &mut ProtocolContext<'_>, _: NodeId, _: &str, data: &[u8]) {
//!         cx.agree("the number", &String::from_utf8_lossy(data));
//!     }
//! }
//! # all_nodes_learn_the_same_number();
//! ```
//!
//! Remove `&& cx.stored("number").is_none()`, and the first node picks another number after a
//! crash. The test then fails, and names the seed:
//!
//! ```text
//! seed 2 of chaos fails: the number is 107 on n1 at 349ms, but 51 on n1 at 10s 44ms
//! drawn: nodes.count = 3, links.jitter = "20ms", links.loss = "20%", ...
//! To repeat only this run, call `.run([2])`
//! ```
//!
//! # Modules
//!
//! Each module uses only those above it in this table. The types that a program needs to run a
//! preset are re-exported at the root, and [`state`] has those for a dashboard.
//!
//! | Module | Contents |
//! |---|---|
//! | `limits` | the limits of presets and runs |
//! | `values` | durations, sizes, shares and selections of nodes, as people write them |
//! | `catalogue` | the name, unit, column, title and formula of each figure |
//! | `topology` | generated networks, and those in CSV, GraphML and GML |
//! | `preset` | the file format with its reader and writer: settings, faults, expectations |
//! | [`state`] | the state of a run, its problems, and its log lines |
//! | `measure` | measurements, statistics, and the expectation checker |
//! | `run` | the runner, the fault scheduler, adversaries and backends |
//! | `recording` | records and replays runs |
//! | `report` | the results of a run as files |
//! | `protocol_test` | [`ProtocolTest`] |
//! | `class` | nodes on other machines that join a common dashboard |
//!
//! Without the feature `tcp` there are only simulations, and the crate compiles to WebAssembly.
//!
//! The modules and items that this documentation hides are internal, and may change in any version.

#![forbid(unsafe_code)]
#![cfg_attr(
    not(feature = "tcp"),
    allow(dead_code, unused_imports, reason = "for the backends on sockets")
)]

#[doc(hidden)]
pub mod catalogue;
#[doc(hidden)]
pub mod class;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod measure;
#[doc(hidden)]
pub mod preset;
mod protocol_test;
#[doc(hidden)]
pub mod recording;
#[doc(hidden)]
pub mod report;
#[doc(hidden)]
pub mod run;
pub mod state;
#[cfg(any(test, feature = "testing"))]
#[doc(hidden)]
pub mod testing;
#[doc(hidden)]
pub mod topology;
#[doc(hidden)]
pub mod values;

pub use measure::{Outcome, RunFacts};
pub use preset::{Preset, PresetError};
pub use protocol_test::ProtocolTest;
pub use run::{Backend, RunResult, Scenario};
