//! The host, which carries out the dashboard's commands, and its capabilities.
//!
//! Each host declares a [`Host`] before its first snapshot. [`Host::can`] alone decides what the
//! dashboard offers, and [`Host::reason`] is what both the dashboard and the host tell a user who
//! asks for more.

use super::{PlaybackRequest, Refusal, Viewpoint};
use crate::preset::{EngineKind, Fault};

/// The commands that a run supports. The keys of the others are disabled.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Abilities {
    /// Whether the user can inject and undo faults.
    pub faults: bool,
    /// Whether the user can connect, disconnect, ban and unban peers.
    pub peers: bool,
    /// Whether the user can pause and resume the whole run.
    pub pause: bool,
    /// Whether the user can step through a paused run, one event at a time.
    pub step: bool,
    /// Whether the user can change the speed of the run.
    pub speed: bool,
    /// Whether more nodes can join the run.
    pub joining: bool,
    /// Whether the user can start and stop the automatic payments.
    pub traffic: bool,
}

/// An action that only some kinds of run support.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Capability {
    /// The ability to make a node pay, publish messages and manage its peers.
    NodeRequests,
    /// The ability to stop and resume a node's mining.
    Mining,
    /// The ability to mine blocks on request, which needs proof of work.
    InstantBlocks,
    /// The ability to slow links down, and to undo faults.
    Faults,
    /// The ability to pause nodes, and to cut the links between them.
    NetworkFaults,
    /// The ability to kill, remove and link nodes, and to save those changes.
    ClusterFaults,
    /// The ability to add a node to a cluster, or a practice peer to a single node.
    AddNodes,
    /// The ability to run practice peers: extra nodes inside a single node's process, for it to
    /// connect to.
    PracticePeers,
    /// The ability to take a single node offline.
    OwnFaults,
    Misbehavior,
    /// The ability to start and stop the automatic payments.
    Traffic,
    /// The ability to choose how the students' nodes of a class are linked.
    Topology,
    /// The ability to hide a watched node that is down.
    Dismiss,
    Pause,
    Step,
    Speed,
    Seek,
}

impl Capability {
    /// Returns the capability that a host without any faults names when it refuses this one.
    pub const fn for_fault(fault: &Fault) -> Self {
        match fault {
            Fault::Misbehave { .. } => Self::Misbehavior,
            Fault::Add { .. } => Self::AddNodes,
            Fault::Traffic(_) => Self::Traffic,
            Fault::Heal(_) => Self::Faults,
            _ if fault.is_failure() => Self::Faults,
            _ => Self::ClusterFaults,
        }
    }
}

/// Describes the program that carries out a dashboard's commands: whose nodes it shows, and what
/// it can do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Host {
    pub viewpoint: Viewpoint,
    pub is_replay: bool,
    pub abilities: Abilities,
    /// Whether the chain uses proof of work. Without it, blocks take time instead of hashes, so
    /// nothing can hurry them.
    pub has_proof_of_work: bool,
    /// Whether the node is on a public network, where it must not be made to misbehave.
    pub is_public: bool,
    /// The class or the cluster that a single node has joined.
    pub joined: Option<Viewpoint>,
}

/// A host that can do nothing.
impl Default for Host {
    fn default() -> Self {
        Self::new(Viewpoint::default(), Abilities::default())
    }
}

impl Host {
    pub const fn new(viewpoint: Viewpoint, abilities: Abilities) -> Self {
        Self {
            viewpoint,
            is_replay: false,
            abilities,
            has_proof_of_work: true,
            is_public: false,
            joined: None,
        }
    }

    pub fn cluster(engine: EngineKind, is_readonly: bool) -> Self {
        let is_simulation = engine == EngineKind::Simulation;
        let abilities = Abilities {
            faults: !is_readonly,
            peers: !is_readonly,
            pause: is_simulation,
            step: is_simulation,
            speed: is_simulation,
            joining: false,
            traffic: !is_readonly,
        };
        Self::new(Viewpoint::Cluster, abilities)
    }

    pub fn class() -> Self {
        Self::new(
            Viewpoint::Class,
            Abilities { faults: true, peers: true, joining: true, ..Abilities::default() },
        )
    }

    pub fn single_node() -> Self {
        Self::new(
            Viewpoint::OwnNode,
            Abilities { faults: true, peers: true, traffic: true, ..Abilities::default() },
        )
    }

    pub fn browser_node() -> Self {
        let abilities = Abilities { peers: true, ..Abilities::default() };
        Self { joined: Some(Viewpoint::Class), ..Self::new(Viewpoint::OwnNode, abilities) }
    }

    /// Describes the host for the `watch` command, which reaches its nodes by RPC. `expects_more`
    /// says whether further nodes may appear after the first.
    pub fn watch(expects_more: bool) -> Self {
        Self::new(
            if expects_more { Viewpoint::WatchedNodes } else { Viewpoint::WatchedNode },
            Abilities { peers: true, joining: expects_more, ..Abilities::default() },
        )
    }

    pub fn replay(recorded: Viewpoint) -> Self {
        let abilities = Abilities { pause: true, step: true, speed: true, ..Abilities::default() };
        Self { is_replay: true, ..Self::new(recorded, abilities) }
    }

    /// Returns this host with all its abilities turned off, for a run without a dashboard, where
    /// nobody can press keys.
    pub fn without_controls(self) -> Self {
        Self { abilities: Abilities::default(), ..self }
    }

    /// Returns whether this is a student's node in a class.
    pub fn is_class_member(&self) -> bool {
        self.joined == Some(Viewpoint::Class)
    }

    pub fn can(&self, capability: Capability) -> bool {
        let Self { viewpoint, abilities, .. } = *self;
        let is_live = !self.is_replay;
        let takes_faults = is_live && abilities.faults;
        let takes_requests = is_live && abilities.peers;

        match capability {
            Capability::NodeRequests => takes_requests,
            // In a class, the teacher decides how the members mine.
            Capability::Mining | Capability::InstantBlocks if self.is_class_member() => false,
            Capability::Mining => takes_requests && viewpoint != Viewpoint::Class,
            Capability::InstantBlocks => takes_requests && self.has_proof_of_work,
            Capability::Faults => takes_faults,
            Capability::NetworkFaults => takes_faults && viewpoint != Viewpoint::OwnNode,
            Capability::ClusterFaults => takes_faults && viewpoint == Viewpoint::Cluster,
            Capability::AddNodes => {
                self.can(Capability::ClusterFaults) || self.can(Capability::PracticePeers)
            }
            Capability::PracticePeers => self.obstacle_to_practice().is_none(),
            Capability::OwnFaults => takes_faults && viewpoint == Viewpoint::OwnNode,
            Capability::Misbehavior => {
                takes_faults && viewpoint != Viewpoint::Class && !self.is_public
            }
            Capability::Traffic => is_live && abilities.traffic,
            Capability::Topology => is_live && viewpoint == Viewpoint::Class,
            Capability::Dismiss => is_live && viewpoint.is_watching(),
            Capability::Pause => abilities.pause,
            Capability::Step => abilities.step,
            Capability::Speed => abilities.speed,
            Capability::Seek => self.is_replay,
        }
    }

    /// Returns a message that says why the host lacks a capability, or where it is available.
    pub fn reason(&self, capability: Capability) -> &'static str {
        let is_class = self.viewpoint == Viewpoint::Class;
        match capability {
            Capability::Pause | Capability::Step | Capability::Speed => {
                "only with --engine simulation, or in a replay"
            }
            Capability::Seek => "only in a replay",
            _ if self.is_replay => "a replay cannot be changed",
            Capability::Topology => "only in a class (watch --listen)",
            Capability::Dismiss => "only in `rumormill watch`",
            _ if !self.abilities.peers => READ_ONLY,
            Capability::NodeRequests => READ_ONLY,

            Capability::AddNodes if self.viewpoint != Viewpoint::OwnNode => {
                self.reason(Capability::ClusterFaults)
            }
            Capability::AddNodes | Capability::PracticePeers => {
                self.obstacle_to_practice().unwrap_or_default()
            }
            Capability::Mining | Capability::InstantBlocks if self.is_class_member() => {
                MINING_IN_CLASS
            }
            Capability::Mining => "in a class, pause a member to stop its mining",
            Capability::InstantBlocks => NO_PROOF_OF_WORK,
            Capability::Traffic => {
                "only on the dashboard of `rumormill node` or `rumormill cluster`"
            }
            Capability::ClusterFaults | Capability::Misbehavior if is_class => {
                "only in a cluster: members of a class run on other machines"
            }
            Capability::Misbehavior if self.is_public => ONLY_IN_LAB,
            Capability::ClusterFaults => "only in a cluster",
            Capability::NetworkFaults => "only in a cluster or a class (watch --listen)",
            Capability::Faults | Capability::OwnFaults | Capability::Misbehavior => {
                "only on the dashboard of `rumormill node` or `rumormill cluster`"
            }
        }
    }

    /// Returns why the host cannot run practice peers, which are extra nodes in a single node's
    /// process, or `None` if it can.
    fn obstacle_to_practice(&self) -> Option<&'static str> {
        if self.viewpoint == Viewpoint::Cluster {
            Some("only for a single node: a cluster's nodes are added in the Cluster view")
        } else if !self.can(Capability::OwnFaults) {
            Some("only on the dashboard of `rumormill node`")
        } else if self.is_class_member() {
            Some("not in a class, where the teacher chooses your peers")
        } else if self.joined.is_some() {
            Some("not as a cluster's guest: add nodes on the cluster's dashboard")
        } else if self.is_public {
            Some(ONLY_IN_LAB)
        } else if !self.has_proof_of_work {
            Some("only on a chain with proof of work")
        } else {
            None
        }
    }

    /// Returns the refusal of a command that needs a capability which the host lacks.
    pub fn refusal(&self, capability: Capability) -> Refusal {
        Refusal::Unsupported(self.reason(capability))
    }

    /// Checks that the host has a capability.
    ///
    /// # Errors
    ///
    /// Returns a refusal that says why the host lacks it.
    pub fn require(&self, capability: Capability) -> Result<(), Refusal> {
        if self.can(capability) { Ok(()) } else { Err(self.refusal(capability)) }
    }

    /// Returns the refusal with which a host that runs in real time answers a request to pause,
    /// step, seek or change speed. Returns `None` for other requests.
    pub fn refuse_pacing(&self, request: &PlaybackRequest) -> Option<Refusal> {
        let needed = match request {
            PlaybackRequest::Quit | PlaybackRequest::Listen(_) => return None,
            PlaybackRequest::TogglePause | PlaybackRequest::Slide(_) => Capability::Pause,
            PlaybackRequest::Step => Capability::Step,
            PlaybackRequest::Speed(_) => Capability::Speed,
            PlaybackRequest::Seek(_) => Capability::Seek,
        };
        Some(self.refusal(needed))
    }
}

const ONLY_IN_LAB: &str = "only for lab chains, and this node has --profile public";
const READ_ONLY: &str = "this run is read-only (--readonly)";
pub(super) const MINING_IN_CLASS: &str = "not in a class, where the teacher decides who mines";
pub(super) const NO_PROOF_OF_WORK: &str = "only a block with proof of work can be mined on request";
