//! The process of one node: reads its setup, runs the node, serves requests, and exits with its
//! channel.

use super::{ChildSetup, Originated, Request, Response, read_line, to_line};
use crate::preset::Preset;
use crate::run::backend::in_process::{LocalNode, Storage};
use crate::run::backend::sockets::RunningNode;
use crate::run::backend::{NodeAction, system_time};
use crate::run::node_factory::NodeFactory;
use crate::state::{EventQueue, Record};
use rumormill_node::net::{Workers, catch_up_with};
use rumormill_node::proto::{Command, Event, EventSink, NodeEvent};
use rumormill_node::store::DataDirectory;
use std::borrow::Cow;
use std::error::Error;
use std::future::Future;
use std::io::{self, Write};
use std::pin::pin;
use std::process::exit;
use std::thread;
use std::time::Duration;
use tokio::sync::mpsc;

/// Runs one node of a cluster, controlled over standard input and output, until a request or
/// `shutdown` stops it.
///
/// Exits the process immediately when its input closes, because the launcher has ended then.
///
/// # Errors
/// Why the node could not start; the launcher has received it, too.
pub fn run_child<T>(
    setup: &ChildSetup,
    runtime: &tokio::runtime::Runtime,
    workers: Workers,
    shutdown: impl Future<Output = T>,
) -> Result<(), Box<dyn Error>> {
    let thread_error = |error: io::Error| format!("cannot start a thread: {error}");
    let (request_sender, requests) = mpsc::unbounded_channel();
    // Read the requests before the node starts, because the launcher may end while a long chain is
    // made.
    let read_requests = move || read_requests(&request_sender);
    thread::Builder::new()
        .name("requests".to_owned())
        .spawn(read_requests)
        .map_err(thread_error)?;
    let queue = EventQueue::new();
    let (node, _lock) = match runtime.block_on(start(setup, workers, queue.sink())) {
        Ok(started) => started,
        Err(error) => {
            send(&Response::Started(Err(error.to_string())));
            return Err(error);
        }
    };
    if let Some(address) = node.handle.address() {
        send(&Response::Started(Ok(address)));
    }
    thread::scope(|scope| {
        let send_events = || send_events(&queue, setup.start.node);
        thread::Builder::new()
            .name("events".to_owned())
            .spawn_scoped(scope, send_events)
            .map_err(thread_error)?;
        runtime.block_on(serve(node, requests, shutdown));
        queue.close();
        Ok(())
    })
}

/// Reads the setup of a child process from the first line of its standard input.
///
/// # Errors
/// A message if `cluster --processes` has not started this process.
pub fn read_setup() -> Result<ChildSetup, String> {
    let mut line = Vec::new();
    let setup = match read_line(&mut io::stdin().lock(), &mut line) {
        Ok(true) => serde_json::from_slice(&line).map_err(|error| error.to_string()),
        Ok(false) => Err("its input has ended".to_owned()),
        Err(error) => Err(error.to_string()),
    };
    setup.map_err(|error| {
        format!(
            "this command is for `rumormill cluster --processes`, which starts it itself: {error}"
        )
    })
}

/// Forwards the launcher's requests from standard input, and exits the process when that closes.
fn read_requests(requests: &mpsc::UnboundedSender<Request>) {
    let (mut input, mut line) = (io::stdin().lock(), Vec::new());
    while let Ok(true) = read_line(&mut input, &mut line) {
        // An unknown request ends the process. It cannot come from this program, and skipping it
        // would let the node's state differ from the launcher's.
        let Ok(request) = serde_json::from_slice(&line) else { break };
        // A failed send is ignored: a node that has stopped needs no requests, but its last events
        // are still being sent.
        let _ = requests.send(request);
    }
    exit(1);
}

/// Sends a response to the launcher on standard output, and exits the process if that fails.
fn send(response: &Response<'_>) {
    let mut output = io::stdout().lock();
    if to_line(response)
        .and_then(|line| output.write_all(&line))
        .and_then(|()| output.flush())
        .is_err()
    {
        exit(1);
    }
}

/// Sends events from a bounded queue until it is closed, so that a slow launcher does not block the
/// node.
fn send_events(queue: &EventQueue, node: u32) {
    let mut lines = Vec::new();
    loop {
        // The flag is read before the queue is drained, so that all events from before the end are
        // sent.
        let is_closed = queue.is_closed();
        queue.wait(Duration::MAX);
        let dropped = queue.drain(&mut lines);
        for line in &lines {
            if let Record::Event(event) = line {
                send(&Response::Event(Cow::Borrowed(event)));
            }
        }
        if dropped > 0 {
            let event = Event::Warning {
                text: format!("dropped {dropped} events: the launcher reads too slowly"),
            };
            send(&Response::Event(Cow::Owned(NodeEvent { at: system_time(), node, event })));
        }
        if is_closed {
            return;
        }
    }
}

/// Starts the child process's node, and returns it with the lock of its data directory, which must
/// be held while it runs.
async fn start(
    setup: &ChildSetup,
    workers: Workers,
    events: EventSink,
) -> Result<(LocalNode, DataDirectory), Box<dyn Error>> {
    catch_up_with(setup.now);
    let preset = Preset::parse(&setup.name, &setup.preset)?;
    let factory = NodeFactory::new(&preset, Some(setup.start_ms));
    let (storage, directory) = Storage::open(&factory, setup.start.node, &setup.directory)?;
    let node = LocalNode::start(&factory, &setup.start, events, storage, workers).await?;
    Ok((node, directory))
}

/// Serves requests until one of them shuts the node down or `shutdown` completes.
async fn serve<T>(
    node: LocalNode,
    mut requests: mpsc::UnboundedReceiver<Request>,
    shutdown: impl Future<Output = T>,
) {
    let mut shutdown = pin!(shutdown);
    loop {
        tokio::select! {
            Some(request) = requests.recv() => match request {
                Request::Control(NodeAction::Command(Command::Shutdown)) => break,
                Request::Control(action) => node.control(action),
                Request::Originate { number, command } => {
                    let id = node.await_id(command).await;
                    send(&Response::Originated(Originated { number, id }));
                }
                Request::Captured(query) => send(&Response::Captured(query, node.captured(query))),
            },
            _ = &mut shutdown => break,
        }
    }
    let last_commit = node.handle.stop().await;
    send(&Response::Stopped(last_commit.map_err(|error| error.to_string())));
}
