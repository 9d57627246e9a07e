//! What nodes and earlier releases have stored, and the interfaces of the latest release.

pub(crate) mod released;
mod released_commands;
mod released_presets;
mod released_reports;
mod released_rpc;
mod store_command;
