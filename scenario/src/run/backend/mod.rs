//! Runs the nodes of a scenario: in virtual time, on sockets in this process, or on sockets in a
//! process per node.

#[cfg(feature = "tcp")]
mod deletion;
#[cfg(feature = "tcp")]
mod heartbeat;
#[cfg(feature = "tcp")]
mod in_process;
mod link_resolver;
#[cfg(feature = "tcp")]
mod processes;
mod requests;
mod simulation;
#[cfg(feature = "tcp")]
mod sockets;

#[cfg(feature = "tcp")]
pub use deletion::DeletionWatch;
#[cfg(feature = "tcp")]
pub use heartbeat::Heartbeat;
#[cfg(feature = "tcp")]
pub use in_process::NodeClients;
pub(super) use link_resolver::{Direction, LinkResolver, directions};
pub use link_resolver::{LinkUpdate, PlannedLinks};
#[cfg(feature = "tcp")]
pub use processes::{CHILD_COMMAND, RunDirectory, read_setup, run_child};
pub(super) use requests::{Recipient, command_for};
pub use simulation::SimulationBackend;
#[cfg(feature = "tcp")]
pub use sockets::SocketBackend;

use crate::preset::traffic::PaymentOrder;
use crate::preset::{DoubleSpend, EngineKind, Fault, Misconduct, TimedFault};
use crate::state::Incident;
use rumormill_node::capture::{Entry, Query, Scope};
use rumormill_node::chain::{Hash256, NodeId};
use rumormill_node::link::LinkConditions;
use rumormill_node::proto::{Command, Counters, EventFilter, EventSink, Time};
use rumormill_node::store::SharedStore;
use std::net::SocketAddr;
use std::ops::{Deref, DerefMut};
use std::time::Duration;
use web_time::SystemTime;

/// Returns the current time for runs in real time, by the clock that their nodes' events use. It
/// never goes back, unlike the system clock.
pub fn system_time() -> Time {
    #[cfg(feature = "tcp")]
    return rumormill_node::net::node_time();
    #[cfg(not(feature = "tcp"))]
    clock_time()
}

/// Returns how far [`system_time`] is ahead of the system clock, because that was set back.
pub fn clock_lead() -> Duration {
    system_time().since(clock_time())
}

/// Returns the time by the system clock, which the timestamps of blocks use.
pub(crate) fn clock_time() -> Time {
    let since_epoch = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    Time(u64::try_from(since_epoch.as_micros()).unwrap_or(u64::MAX))
}

/// An operation that the fault scheduler asks a backend to perform on the nodes, which are
/// identified by index.
#[derive(Clone, Debug, PartialEq)]
pub enum BackendAction {
    Control(u32, NodeAction),
    /// Changes the conditions of links, in one step.
    UpdateLinks(Vec<LinkUpdate>),
    /// Makes a payment of the preset's generated traffic.
    Transfer(PaymentOrder),
    /// Has a node do something for its user, such as a ban or a single payment. The node stores
    /// such a payment, which it doesn't do for generated traffic.
    Request(TimedFault),
    /// Has the first node dial the second, now and whenever it has to reconnect.
    Connect(u32, u32),
    /// Has the first node close its connections with the second.
    Disconnect(u32, u32),
    /// Has a node begin a double-spend attempt.
    DoubleSpend(u32, DoubleSpend),
    /// Adds another node to the run, with the next index, without starting it.
    AddNode,
    /// Marks a node that has stopped as no longer a part of the run.
    Removed(u32),
}

impl BackendAction {
    /// Returns whether the action may change which nodes can reach each other.
    pub(super) fn changes_network(&self) -> bool {
        if let Self::Request(request) = self {
            return matches!(request.kind, Fault::Dial { .. } | Fault::Forget { .. });
        }
        !matches!(
            self,
            Self::Transfer(_)
                | Self::Control(
                    _,
                    NodeAction::Misbehave(_)
                        | NodeAction::Command(
                            Command::Publish { .. } | Command::MineBlock | Command::Pardon(_)
                        )
                )
        )
    }
}

/// Starts, ends or changes a node, or the conditions around it.
#[derive(Clone, Debug, PartialEq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeAction {
    /// Starts a node that is not running, from what its store holds.
    Start,
    /// Ends a node as `kill -9` does.
    Kill,
    /// Sets the conditions of the link for what the node sends to the node with index `to`.
    SetLink {
        to: u32,
        conditions: LinkConditions,
    },
    Pause(bool),
    /// Makes the node's store fail every commit, or work again.
    DiskFull(bool),
    /// Sends the node a command. [`Command::Shutdown`] resumes a paused node first.
    Command(Command),
    /// Has the node capture its messages from its next start on.
    Capture(Scope),
    /// Stops capturing the messages of a peer that nobody looks at any more.
    ReleaseCapture(NodeId),
    /// Makes an honest node misbehave, even across restarts. `None` makes it honest again. Either
    /// way, it gives up any double spend.
    Misbehave(Option<Misconduct>),
}

/// Runs a cluster's nodes, in simulation or on sockets. Operations on a node that does not exist
/// are ignored.
pub trait Backend {
    fn kind(&self) -> EngineKind;

    /// Sets where the nodes' events go. Call it before any node starts.
    fn set_events(&mut self, events: EventSink);

    /// Sets a filter that decides, on the nodes' threads, which events are reported. Without one,
    /// and in real time, all are.
    fn set_event_filter(&mut self, _filter: EventFilter) {}

    /// Returns when the run began, by the clock of its events.
    fn start_time(&self) -> Time;

    /// Returns the time from which the genesis block of a run on sockets is derived, in Unix
    /// milliseconds; see [`NodeFactory::new`](super::NodeFactory::new).
    fn start_ms(&self) -> Option<u64> {
        None
    }

    /// Returns how long the run has lasted, which in a simulation is virtual time.
    fn elapsed(&self) -> Duration;

    /// Simulates up to `until`. Calls `_proceed` every few milliseconds, while other threads
    /// continue, and stops if it returns false. Returns true once everything up to `until` has
    /// happened.
    ///
    /// On sockets, time passes by itself, so this only checks whether `until` has been reached.
    fn run_until(&mut self, until: Duration, _proceed: &mut dyn FnMut() -> bool) -> bool {
        self.elapsed() >= until
    }

    /// Returns the run time at which the next simulated event is due, if there is one.
    fn next(&self) -> Option<Duration> {
        None
    }

    /// Processes the next simulated event. False if there is none.
    fn step(&mut self) -> bool {
        false
    }

    /// Starts, ends or changes a node. Everything except commands also applies to a node that is
    /// not running.
    ///
    /// # Errors
    /// Why the node could not start.
    fn control(&mut self, node: u32, control: NodeAction) -> Result<(), String>;

    /// Changes the conditions of links in one step, for open connections and for later ones.
    fn update_links(&mut self, updates: &[LinkUpdate]);

    /// Creates a node with the next index. It does not run yet.
    fn add_node(&mut self) {}

    /// Has a node start with `_rate` hashes per second instead of the preset's rate. In real time,
    /// a [`Command::Mine`] after the start can come too late to prevent a block. In virtual time,
    /// that command is enough.
    #[doc(hidden)]
    fn set_starting_hash_rate(&mut self, _node: u32, _rate: u64) {}

    /// Has a node pay or publish. Returns the id of the payment or message, unless the node is slow
    /// to answer.
    ///
    /// # Errors
    /// Why the node has refused the payment.
    #[doc(hidden)]
    fn originate(&mut self, node: u32, command: Command) -> Result<Option<Hash256>, String> {
        self.control(node, NodeAction::Command(command))?;
        Ok(None)
    }

    /// Has a node report these counters as events. In a simulation, the events follow at once.
    fn read(&mut self, node: u32, counters: Counters) {
        // The result is ignored, because only starting a node can fail.
        let _ = self.control(node, NodeAction::Command(Command::Read(counters)));
    }

    /// Returns the captured messages of a node that match a query, or `None` if the node is not
    /// running or captures nothing.
    fn captured(&mut self, _node: u32, _query: Query) -> Option<Vec<Entry>> {
        None
    }

    /// Returns a node's id, whether it runs or not.
    fn id(&self, node: u32) -> Option<NodeId>;

    /// Returns the address on which a node listens, or listened last.
    fn address(&self, node: u32) -> Option<SocketAddr>;

    /// Returns the periods since the last call in which the machine slept or this process was
    /// frozen. Virtual time has none.
    fn take_absences(&mut self) -> Vec<Incident> {
        Vec::new()
    }

    /// Returns the nodes that ended unexpectedly since the last call, each with the reason. After
    /// [`Backend::stop`], it returns those that couldn't save everything.
    fn take_failed(&mut self) -> Vec<(u32, String)> {
        Vec::new()
    }

    /// Returns the resident memory of the other processes that run nodes, in bytes.
    fn memory(&self) -> u64 {
        0
    }

    /// Returns the hash of everything that has happened in the run, if the backend is
    /// deterministic.
    fn trace_hash(&self) -> Option<Hash256> {
        None
    }

    /// Returns the chain stores of all nodes, by index, or none if they are not in this process.
    fn stores(&self) -> &[SharedStore] {
        &[]
    }

    /// Answers the requests of [`Backend::clients`], if the nodes do not run by themselves.
    fn serve_clients(&mut self) {}

    /// Returns the clients through which the nodes of this process can be queried.
    #[cfg(feature = "tcp")]
    fn clients(&self) -> NodeClients {
        NodeClients::default()
    }

    /// Shuts all nodes down.
    fn stop(&mut self);

    /// Performs one action of the fault scheduler.
    ///
    /// # Errors
    /// Why a node could not start.
    fn apply(&mut self, action: &BackendAction) -> Result<(), String> {
        let (node, command) = match *action {
            BackendAction::Control(node, ref control) => {
                return self.control(node, control.clone());
            }
            BackendAction::UpdateLinks(ref updates) => {
                self.update_links(updates);
                return Ok(());
            }
            BackendAction::AddNode => {
                self.add_node();
                return Ok(());
            }
            BackendAction::Removed(_) => return Ok(()),
            BackendAction::Transfer(PaymentOrder { from, to, amount, fee, .. }) => (
                from,
                self.id(to).map(|to| Command::SampleTransfer { to: to.account(), amount, fee }),
            ),
            BackendAction::Request(ref request) => match request.kind.requested_node() {
                Some(node) => (node, command_for(self, request)),
                None => return Ok(()),
            },
            BackendAction::Connect(from, to) => (from, self.address(to).map(Command::Connect)),
            BackendAction::Disconnect(from, to) => (from, self.id(to).map(Command::Disconnect)),
            BackendAction::DoubleSpend(node, attempt) => (
                node,
                self.id(attempt.victim)
                    .map(|victim| Command::DoubleSpend(attempt.for_node(victim))),
            ),
        };
        command.map_or(Ok(()), |command| self.control(node, NodeAction::Command(command)))
    }
}

/// A runner's backend, either owned or borrowed. The caller keeps ownership if the nodes outlive
/// the run.
pub(super) enum BackendHandle<'a> {
    Borrowed(&'a mut dyn Backend),
    Owned(Box<dyn Backend>),
}

impl<'a> Deref for BackendHandle<'a> {
    type Target = dyn Backend + 'a;

    fn deref(&self) -> &Self::Target {
        match self {
            Self::Borrowed(backend) => &**backend,
            Self::Owned(backend) => &**backend,
        }
    }
}

impl DerefMut for BackendHandle<'_> {
    fn deref_mut(&mut self) -> &mut Self::Target {
        match self {
            Self::Borrowed(backend) => &mut **backend,
            Self::Owned(backend) => &mut **backend,
        }
    }
}
