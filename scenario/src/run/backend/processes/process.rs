//! The launcher's side of a node's process: starts it, sends requests, receives events, and makes
//! sure that it ends.

use super::{CHILD_COMMAND, ChildSetup, Originated, Request, Response, read_line, to_line};
use crate::limits::{CHILD_REQUESTS, CHILD_START_TIMEOUT, CHILD_STDERR_TAIL};
use crate::run::backend::NodeAction;
use crate::run::backend::sockets::{ANSWER_TIMEOUT, RunningNode, UNFINISHED};
use rumormill_node::capture::{Entry, Query};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{self, EventSink, NodeEvent};
use rumormill_node::util::{lock, sanitize};
use std::cell::Cell;
use std::fs::File;
use std::io::{BufReader, Read, Seek, SeekFrom, Write};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};
use std::sync::mpsc::{
    Receiver, RecvTimeoutError, Sender, SyncSender, TrySendError, channel, sync_channel,
};
use std::sync::{Arc, Condvar, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// How long the run waits for a child process to return its captured messages. A process that takes
/// longer is asked again.
const CAPTURE_TIMEOUT: Duration = Duration::from_millis(100);

/// The launcher's handle to a node's child process. Dropping it kills and reaps the process.
pub(super) struct Process {
    shared: Arc<Shared>,
    requests: SyncSender<Vec<u8>>,
    /// Receives the node's listening address, or why it could not start. The channel closes once
    /// the process has been reaped.
    start_result: Receiver<Result<SocketAddr, String>>,
    reader: Option<JoinHandle<()>>,
    /// The sequence number of the last [`Request::Originate`] that was sent.
    last_number: Cell<u64>,
    ids: Receiver<Originated>,
}

struct Shared {
    child: Mutex<Child>,
    /// Why the launcher killed the child process, or how it exited.
    exit_reason: Mutex<Option<String>>,
    /// The child's latest answer to a [`Request::Captured`]: the query, and the captured messages.
    captured: Mutex<Option<(Query, Option<Vec<Entry>>)>>,
    has_captured: Condvar,
    ids: Sender<Originated>,
    /// Whether the node saved everything when it shut down, as reported in [`Response::Stopped`].
    last_commit: Mutex<Option<Result<(), String>>>,
}

impl Shared {
    /// Kills the process. The first reason given is kept.
    fn kill(&self, reason: Option<String>) {
        if let Some(reason) = reason {
            lock(&self.exit_reason).get_or_insert(reason);
        }
        // Killing fails harmlessly if the process has exited, because its id is not reused before
        // it is reaped.
        let _ = lock(&self.child).kill();
    }
}

impl Process {
    /// Starts a node's process and waits until the node listens. Returns the address, or why the
    /// node did not start. The process's standard error goes to the file `stderr`.
    pub(super) fn start(
        program: &Path,
        setup: &ChildSetup,
        stderr: &Path,
        events: EventSink,
    ) -> Result<(Self, SocketAddr), String> {
        let first_line = to_line(setup).map_err(|error| error.to_string())?;
        let mut process = Self::spawn(program, setup.start.node, stderr, events)?;
        let _ = process.requests.try_send(first_line);

        match process.start_result.recv_timeout(CHILD_START_TIMEOUT) {
            Ok(Ok(address)) => Ok((process, address)),
            Ok(Err(reason)) => Err(reason),
            Err(RecvTimeoutError::Disconnected) => Err(process.reap().unwrap_or_default()),
            Err(RecvTimeoutError::Timeout) => Err(format!(
                "its process did not start within {} s; reduce the load on this machine",
                CHILD_START_TIMEOUT.as_secs()
            )),
        }
    }

    /// Spawns the child process, a thread that reads its responses, and one that writes its
    /// requests.
    fn spawn(program: &Path, node: u32, stderr: &Path, events: EventSink) -> Result<Self, String> {
        let log = File::create(stderr)
            .map_err(|error| format!("cannot write {}: {error}", stderr.display()))?;
        let mut command = Command::new(program);
        command.arg(CHILD_COMMAND).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        let mut child = command
            .spawn()
            .map_err(|error| format!("cannot start {}: {error}", program.display()))?;
        let input = child.stdin.take();
        let output = child.stdout.take();

        let (id_sender, ids) = channel();
        let shared = Arc::new(Shared {
            child: Mutex::new(child),
            exit_reason: Mutex::default(),
            captured: Mutex::default(),
            has_captured: Condvar::new(),
            ids: id_sender,
            last_commit: Mutex::default(),
        });
        let (requests, request_receiver) = sync_channel(CHILD_REQUESTS);
        let (started, start_result) = sync_channel(1);
        // Dropping `process` kills the child on every early return.
        let mut process = Self {
            shared: Arc::clone(&shared),
            requests,
            start_result,
            reader: None,
            last_number: Cell::new(0),
            ids,
        };
        let (Some(mut input), Some(output)) = (input, output) else {
            return Err("it has no control channel".to_owned());
        };

        let thread_error = |error: std::io::Error| format!("cannot start a thread: {error}");
        let stderr = stderr.to_owned();
        let read = move || read_responses(output, node, &shared, &started, &events, &stderr);
        let reader = thread::Builder::new().name(format!("n{node} events")).spawn(read);
        process.reader = Some(reader.map_err(thread_error)?);

        // The writer runs until the process exits or its `Process` is dropped.
        let write = move || {
            drop(request_receiver.iter().try_for_each(|line: Vec<u8>| input.write_all(&line)))
        };
        thread::Builder::new()
            .name(format!("n{node} requests"))
            .spawn(write)
            .map_err(thread_error)?;
        Ok(process)
    }

    /// Kills the process if it still runs, and waits for its end. Returns how it ended.
    fn reap(&mut self) -> Option<String> {
        self.shared.kill(None);
        if let Some(reader) = self.reader.take() {
            // A panic of the reader is ignored, because the panic hook has reported it.
            let _ = reader.join();
        }
        lock(&self.shared.exit_reason).take()
    }

    /// Queues a request for the child process. Kills the process if it has read nothing for so long
    /// that the queue is full.
    fn send(&self, request: &Request) {
        let Ok(line) = to_line(request) else { return };
        if let Err(TrySendError::Full(_)) = self.requests.try_send(line) {
            self.shared.kill(Some(format!(
                "its process was killed: it did not read {CHILD_REQUESTS} requests"
            )));
        }
    }
}

impl RunningNode for Process {
    fn control(&self, control: NodeAction) {
        self.send(&Request::Control(control));
    }

    fn originate(&self, command: proto::Command) -> Result<Option<Hash256>, String> {
        let number = self.last_number.get() + 1;
        self.last_number.set(number);
        self.send(&Request::Originate { number, command });

        while let Ok(answer) = self.ids.recv_timeout(ANSWER_TIMEOUT) {
            if answer.number == number {
                return answer.id;
            }
        }
        Ok(None)
    }

    fn captured(&self, query: Query) -> Option<Vec<Entry>> {
        self.send(&Request::Captured(query));

        // A late answer to an earlier request with the same query is accepted too.
        let is_missing = |answer: &mut Option<(Query, _)>| {
            answer.as_ref().is_none_or(|(asked, _)| *asked != query)
        };
        let waited = self.shared.has_captured.wait_timeout_while(
            lock(&self.shared.captured),
            CAPTURE_TIMEOUT,
            is_missing,
        );
        match waited.ok().and_then(|(mut answer, _)| answer.take()) {
            Some((asked, entries)) if asked == query => entries,
            _ => Some(Vec::new()),
        }
    }

    fn exit_reason(&mut self) -> Option<String> {
        let has_exited = self.reader.as_ref().is_none_or(JoinHandle::is_finished);
        has_exited.then(|| self.reap().unwrap_or_default())
    }

    fn process_id(&self) -> Option<u32> {
        Some(lock(&self.shared.child).id())
    }

    /// Kills the node's process. Once this returns, the process is gone and all its events have
    /// been received.
    fn kill(mut self: Box<Self>) {
        self.reap();
    }

    fn wait(mut self: Box<Self>, deadline: Instant) -> Result<(), String> {
        // Nothing more is sent on this channel, so the call waits until the process has ended, or
        // until the deadline.
        let _ = self.start_result.recv_timeout(deadline.saturating_duration_since(Instant::now()));
        self.reap();
        lock(&self.shared.last_commit).take().unwrap_or_else(|| Err(UNFINISHED.to_owned()))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.reap();
        // The reader thread normally reaps the child. This covers the case that it could not be
        // started.
        let _ = lock(&self.shared.child).wait();
    }
}

/// Reads and dispatches a child process's responses until its output closes, and then reaps the
/// process.
fn read_responses(
    output: ChildStdout,
    node: u32,
    shared: &Shared,
    started: &SyncSender<Result<SocketAddr, String>>,
    events: &EventSink,
    stderr: &Path,
) {
    let (mut output, mut line) = (BufReader::new(output), Vec::new());
    let kill_reason = loop {
        match read_line(&mut output, &mut line) {
            Ok(true) => match serde_json::from_slice(&line) {
                Ok(Response::Started(result)) => drop(started.try_send(result)),
                Ok(Response::Originated(answer)) => drop(shared.ids.send(answer)),
                Ok(Response::Stopped(result)) => *lock(&shared.last_commit) = Some(result),
                Ok(Response::Event(event)) => events(NodeEvent { node, ..event.into_owned() }),
                Ok(Response::Captured(query, entries)) => {
                    *lock(&shared.captured) = Some((query, entries));
                    shared.has_captured.notify_one();
                }
                Err(error) => {
                    break Some(format!(
                        "its process was killed: it sent an invalid response ({error})"
                    ));
                }
            },
            Ok(false) => break None,
            Err(error) => break Some(format!("its process was killed: {error}")),
        }
    };
    // The process is killed in any case: it is useless without its channel, and may only have
    // closed its output.
    shared.kill(kill_reason);
    let status = lock(&shared.child).wait();
    let status = status.map_or_else(|error| error.to_string(), |status| status.to_string());
    let message = last_line(stderr).map_or_else(String::new, |line| format!(": {line}"));
    lock(&shared.exit_reason)
        .get_or_insert_with(|| format!("its process ended ({status}){message}"));
}

/// Returns the last line that is not blank in the file with a process's standard error.
fn last_line(stderr: &Path) -> Option<String> {
    let mut file = File::open(stderr).ok()?;
    let length = file.metadata().ok()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(CHILD_STDERR_TAIL))).ok()?;
    let mut bytes = Vec::new();
    file.take(CHILD_STDERR_TAIL).read_to_end(&mut bytes).ok()?;
    let text = String::from_utf8_lossy_owned(bytes);
    let line = text.lines().rev().find(|line| !line.trim().is_empty())?;
    // The line is shown in a terminal: control characters must not reach it.
    Some(sanitize(line))
}
