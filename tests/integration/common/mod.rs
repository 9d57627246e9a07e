//! Runs the built binary and reads its output.

#![allow(dead_code, reason = "some test files are compiled for one platform only")]

pub(crate) mod background;
pub(crate) mod lab;
pub(crate) mod released;
pub(crate) mod terminal;

use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, Sender, channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// Timeout for what takes a second or two on an idle machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(90);

/// Timeout for a whole command. A protocol program waits for a core at each event, which is slow
/// beside the sweeps of other tests.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(1_800);

/// The built binary, without configuration from this environment.
pub(crate) fn rumormill() -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_rumormill"));
    command.env("RUST_BACKTRACE", "0").env_remove("RUST_LOG");
    for (variable, _) in std::env::vars_os()
        .filter(|(variable, _)| variable.to_string_lossy().starts_with("RUMORMILL_"))
    {
        command.env_remove(variable);
    }
    command
}

/// Runs a command to its end. Returns the exit code, standard output and standard error.
pub(crate) fn run(command: Command) -> (Option<i32>, String, String) {
    let output = assert_cmd::Command::from_std(command).timeout(COMMAND_TIMEOUT).output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    (output.status.code(), text(output.stdout), text(output.stderr))
}

/// The index of a process and a line of its output; `None` at the end.
type OutputLine = (usize, Option<Value>);

/// Several nodes, each as a process, and what is known of them.
pub(crate) struct TestNodes {
    nodes: Vec<Process>,
    lines: Receiver<OutputLine>,
    line_sender: Sender<OutputLine>,
    /// By index; updated from the nodes' output.
    pub known: Vec<Known>,
}

struct Process {
    child: Child,
    reader: Option<JoinHandle<()>>,
    errors: Option<JoinHandle<String>>,
}

/// What a node has reported.
#[derive(Clone, Debug, Default)]
pub(crate) struct Known {
    pub id: String,
    /// The address on which the node listens.
    pub address: String,
    /// The node's height when it started.
    pub started_at: u64,
    /// The id and height of the node's tip.
    pub tip: Option<(String, u64)>,
    /// Addresses of its peers by id.
    pub peers: BTreeMap<String, String>,
    /// The number of events of each kind.
    pub counts: BTreeMap<String, u64>,
    pub warnings: Vec<String>,
    /// Whether its output has ended.
    pub ended: bool,
}

impl Known {
    pub(crate) fn count(&self, kind: &str) -> u64 {
        self.counts.get(kind).copied().unwrap_or(0)
    }

    pub(crate) fn height(&self) -> u64 {
        self.tip.as_ref().map_or(0, |(_, height)| *height)
    }

    fn on_line(&mut self, line: &Value) {
        let text = |key: &str| line[key].as_str().unwrap_or_default().to_owned();
        let number = |key: &str| line[key].as_u64().unwrap_or_default();
        let kind = text("event");
        match kind.as_str() {
            "started" => {
                self.id = text("id");
                self.started_at = number("height");
                self.tip = Some((text("tip"), number("height")));
            }
            "listening" => self.address = text("address"),
            "tip-changed" => self.tip = Some((text("id"), number("height"))),
            "new-peer" => {
                self.peers.insert(text("peer"), text("address"));
            }
            "warning" => self.warnings.push(text("text")),
            _ => {}
        }
        *self.counts.entry(kind).or_default() += 1;
    }
}

impl TestNodes {
    pub(crate) fn new() -> Self {
        let (line_sender, lines) = channel();
        Self { nodes: Vec::new(), lines, line_sender, known: Vec::new() }
    }

    /// Starts `rumormill node --json` with these arguments. Returns its index once it listens.
    pub(crate) fn start(&mut self, arguments: &[&str]) -> usize {
        self.start_by(rumormill(), arguments)
    }

    /// Starts a node with a prepared command, for example one with environment variables.
    pub(crate) fn start_by(&mut self, mut command: Command, arguments: &[&str]) -> usize {
        command.arg("node").args(arguments).arg("--json");
        let index = self.spawn(command);
        let is_listening = |known: &Known| !known.address.is_empty() && !known.id.is_empty();
        self.wait("listening", |known| is_listening(&known[index]) || known[index].ended);
        assert!(
            is_listening(&self.known[index]),
            "node {index} ended: {:?}",
            self.end(index, TIMEOUT)
        );
        index
    }

    fn spawn(&mut self, mut command: Command) -> usize {
        let index = self.nodes.len();
        let mut child = command
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let (stdout, mut stderr) = (child.stdout.take().unwrap(), child.stderr.take().unwrap());
        let sender = self.line_sender.clone();
        let reader = std::thread::spawn(move || {
            for line in BufReader::new(stdout).lines().map_while(Result::ok) {
                let value = serde_json::from_str(&line)
                    .unwrap_or_else(|error| panic!("not JSON ({error}): {line}"));
                let _ = sender.send((index, Some(value)));
            }
            let _ = sender.send((index, None));
        });
        let errors = std::thread::spawn(move || {
            let mut text = String::new();
            let _ = stderr.read_to_string(&mut text);
            text
        });
        self.nodes.push(Process { child, reader: Some(reader), errors: Some(errors) });
        self.known.push(Known::default());
        index
    }

    /// Reads the nodes' output until `done` returns true. Panics with everything known after a
    /// timeout.
    pub(crate) fn wait(&mut self, what: &str, done: impl Fn(&[Known]) -> bool) {
        self.wait_within(TIMEOUT, what, done);
    }

    /// Reads the nodes' output until `done` returns true, and panics after `timeout`.
    pub(crate) fn wait_within(
        &mut self,
        timeout: Duration,
        what: &str,
        done: impl Fn(&[Known]) -> bool,
    ) {
        let deadline = Instant::now() + timeout;
        while !done(&self.known) {
            match self.lines.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok((index, Some(line))) => self.known[index].on_line(&line),
                Ok((index, None)) => self.known[index].ended = true,
                Err(RecvTimeoutError::Timeout | RecvTimeoutError::Disconnected) => {
                    let errors = self.errors_of_ended();
                    panic!(
                        "not within {timeout:?}: {what}; known: {:#?}; errors: {errors:?}",
                        self.known
                    )
                }
            }
        }
    }

    pub(crate) fn pid(&self, index: usize) -> u32 {
        self.nodes[index].child.id()
    }

    #[cfg(unix)]
    pub(crate) fn signal(&self, index: usize, signal: rustix::process::Signal) {
        let number = i32::try_from(self.nodes[index].child.id()).unwrap();
        rustix::process::kill_process(rustix::process::Pid::from_raw(number).unwrap(), signal)
            .unwrap();
    }

    /// Waits until a process ends. Returns its exit status and standard error.
    pub(crate) fn end(&mut self, index: usize, timeout: Duration) -> (ExitStatus, String) {
        self.wait_within(timeout, "the process ends", |known| known[index].ended);
        let node = &mut self.nodes[index];
        let status = node.child.wait().unwrap();
        (status, node.errors.take().and_then(|errors| errors.join().ok()).unwrap_or_default())
    }

    /// Ends a process as `kill -9` does, and waits for its end.
    pub(crate) fn kill(&mut self, index: usize) {
        self.nodes[index].child.kill().unwrap();
        self.end(index, TIMEOUT);
    }

    fn errors_of_ended(&mut self) -> Vec<String> {
        let mut errors = Vec::new();
        for node in &mut self.nodes {
            if matches!(node.child.try_wait(), Ok(Some(_))) {
                errors.extend(node.errors.take().and_then(|errors| errors.join().ok()));
            }
        }
        errors
    }
}

impl Drop for TestNodes {
    fn drop(&mut self) {
        for node in &mut self.nodes {
            let _ = node.child.kill();
            let _ = node.child.wait();
            if let Some(reader) = node.reader.take() {
                let _ = reader.join();
            }
        }
    }
}
