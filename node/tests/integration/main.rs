//! Integration tests of the node: over TCP, in the simulator, and with raw protocol clients.

#![allow(clippy::disallowed_methods, clippy::disallowed_types, reason = "tests use the real clock")]

mod adversaries;
mod capture;
mod discovery;
mod dns_and_upnp;
mod examples;
mod long_messages;
mod memory;
mod miners;
mod plots;
mod protocol;
mod quic;
mod simulation;
mod sockets;
mod stale_blocks;
mod transports;
mod version_1;
mod websocket_proxy;
