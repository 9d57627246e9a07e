//! Rumormill: a peer-to-peer blockchain playground for the terminal.
//!
//! This file only calls `src/cli`, which parses the command line and runs the subcommand.
//!
//! # Where things are
//!
//! | To find | Look in |
//! |---|---|
//! | Networking | `node/src/net` for sockets, and `node/src/sim` for the simulated network |
//! | Gossip | `node/src/proto/gossip`, and `node/src/proto/relay` for blocks and transactions |
//! | Sync | `node/src/proto/sync` |
//! | Mining | `node/src/proto/miner.rs` picks the block, and `node/src/net/miner.rs` hashes it |
//! | The dashboard | `ui/src`, starting with `ui/src/app` |
//! | Starting a node or a cluster | `src/session` |
//! | Running a preset | `scenario/src/run` |
//!
//! `docs/internals/architecture.md` shows how they fit together.

#![forbid(unsafe_code)]

#[cfg(all(target_os = "linux", feature = "jemalloc"))]
mod allocator;

fn main() -> std::process::ExitCode {
    rumormill::cli::main()
}
