//! Connects the session with nodes that run elsewhere.
//!
//! `rumormill watch` follows nodes through their RPC servers, and connects again with exponential
//! back-off. A node that joins a [class](rumormill_scenario::class) sends its events over the
//! peer-to-peer network instead, and gets them from the run of its session.

#[cfg(feature = "rpc")]
mod commands;
#[cfg(feature = "rpc")]
mod conversation;
mod feed;
#[cfg(feature = "rpc")]
mod invitation;
#[cfg(feature = "rpc")]
pub(crate) mod operator;
#[cfg(feature = "rpc")]
mod remote;
#[cfg(feature = "rpc")]
mod remote_nodes;
#[cfg(feature = "rpc")]
mod rpc_node;
#[cfg(feature = "rpc")]
pub(crate) mod settings;
#[cfg(feature = "rpc")]
pub(crate) mod teacher;
#[cfg(test)]
mod tests;

#[cfg(feature = "rpc")]
pub(crate) use remote::follow;
#[cfg(feature = "rpc")]
pub(crate) use rpc_node::NodeCommands;
