//! Nodes in their own processes, so that `kill -9` is real.
//!
//! The launcher starts its own program again for each node and communicates over standard input and
//! output: JSON lines, requests in, events out. A child exits when its input closes, so none
//! outlives the launcher, however that ends.

mod child;
mod process;
mod run_directory;

pub use child::{read_setup, run_child};
pub use run_directory::RunDirectory;

use super::in_process::node_directory;
use super::sockets::{Launcher, NodeStart};
use super::{NodeAction, system_time};
use crate::limits::MAX_CHANNEL_LINE;
use crate::preset::Preset;
use process::Process;
use rumormill_node::capture::{Entry, Query};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{Command, NodeEvent, Time};
use std::borrow::Cow;
use std::io::{self, BufRead, ErrorKind, Read};
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

/// The hidden subcommand that starts a node's process. Its name is not similar to words that clap
/// could correct.
pub const CHILD_COMMAND: &str = "_child";

/// Returns a launcher that starts each node as a process of `program`, with its data in
/// `directory`. `start_ms` is when the run began.
pub(super) fn launcher(
    preset: &Preset,
    start_ms: u64,
    program: PathBuf,
    directory: impl AsRef<Path> + 'static,
) -> Launcher {
    let (name, preset) = (preset.name.clone(), preset.to_toml());
    Box::new(move |_, start, events| {
        let data = node_directory(directory.as_ref(), start.node);
        let stderr = data.with_extension("errors");
        let (name, preset, now) = (name.clone(), preset.clone(), system_time());
        let setup =
            ChildSetup { name, preset, start_ms, now, directory: data, start: start.clone() };
        let (process, address) = Process::start(&program, &setup, &stderr, events)?;
        Ok((Box::new(process), address))
    })
}

/// The first line that a node's child process is sent: everything from which it builds the same
/// node as the launcher would. Each further line is a request, such as a [`NodeAction`].
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChildSetup {
    /// The preset's name.
    pub name: String,
    /// The preset, as TOML.
    pub preset: String,
    /// When the run began, in Unix milliseconds. The genesis time follows from it.
    pub start_ms: u64,
    /// The current time by the run's clock, which never goes back, so that the child can catch up
    /// with it.
    pub now: Time,
    /// The node's data directory.
    pub directory: PathBuf,
    pub start: NodeStart,
}

/// A request from the launcher to a node's child process, sent as one JSON line.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Request {
    Control(NodeAction),
    Captured(Query),
    /// Asks the node to make a payment or publish a message. The response repeats `number`, so that
    /// a late response isn't mistaken for that of the next command.
    Originate {
        number: u64,
        command: Command,
    },
}

/// A message from a node's child process to the launcher, sent as one JSON line.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Response<'a> {
    /// The address on which the node listens, or why it could not start.
    Started(Result<SocketAddr, String>),
    Event(Cow<'a, NodeEvent>),
    /// The captured messages that answer a [`Request::Captured`], together with its query.
    Captured(Query, Option<Vec<Entry>>),
    /// The id of the payment or message that a [`Request::Originate`] asked for, or why it was
    /// refused.
    Originated(Originated),
    /// The node has shut down, and has saved everything or says why not.
    Stopped(Result<(), String>),
}

#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
pub(super) struct Originated {
    number: u64,
    id: Result<Option<Hash256>, String>,
}

/// Encodes a value as a JSON line for the control channel, and fails if that is too long.
pub(super) fn to_line(value: &impl serde::Serialize) -> io::Result<Vec<u8>> {
    let mut line = serde_json::to_vec(value)?;
    line.push(b'\n');
    match line.len() > MAX_CHANNEL_LINE {
        true => Err(line_too_long()),
        false => Ok(line),
    }
}

/// Reads the next line into `line`, without its line break. False at the end of the channel; an
/// incomplete last line is ignored.
pub(super) fn read_line(reader: &mut impl BufRead, line: &mut Vec<u8>) -> io::Result<bool> {
    line.clear();
    reader.by_ref().take(MAX_CHANNEL_LINE as u64).read_until(b'\n', line)?;
    match line.pop() {
        Some(b'\n') => Ok(true),
        Some(_) if line.len() + 1 >= MAX_CHANNEL_LINE => Err(line_too_long()),
        _ => Ok(false),
    }
}

fn line_too_long() -> io::Error {
    io::Error::new(
        ErrorKind::InvalidData,
        format!("a line of the control channel is longer than {MAX_CHANNEL_LINE} bytes"),
    )
}

#[cfg(test)]
mod tests;
