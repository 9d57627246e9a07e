//! The commands of a node in a browser page, which runs in a simulation whose time is real.

use super::node_requests::{NodeAccess, NodeExecutor};
use crate::state::ConversationReader;
use crate::state::control::{
    Answer, Capability, Host, HostCommand, NodeRequest, PlaybackRequest, Refusal, RunRequest, Sent,
};
use rumormill_node::Simulation;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Command;

/// The index of the page's node, in its simulation and on its dashboard.
const NODE: u32 = 0;

/// Carries out the commands of a browser page's dashboard on the page's simulated node.
pub struct BrowserHost {
    /// The name by which answers to commands refer to the node.
    name: String,
    /// Reads the messages on the link that the dashboard shows.
    pub conversation: Option<ConversationReader>,
}

impl BrowserHost {
    pub const fn new(name: String) -> Self {
        Self { name, conversation: None }
    }

    /// Carries out a command on the page's node, and returns the answer, or `None` if the command
    /// needs none.
    pub fn perform(&mut self, command: HostCommand, simulation: &mut Simulation) -> Option<Answer> {
        let host = Host::browser_node();
        let lacks = |capability| Err(host.refusal(capability));
        let mut executor =
            NodeExecutor { access: SimulatedNode(simulation), index: NODE, name: &self.name };

        Some(match command {
            HostCommand::Playback(PlaybackRequest::Listen(link)) => {
                self.conversation = link.map(|(node, peer)| ConversationReader::new(node, peer));
                return None;
            }
            HostCommand::Playback(request) => Err(host.refuse_pacing(&request)?),
            HostCommand::Node(_, request) => executor.execute_now(&request),
            HostCommand::Fault(fault) => match fault.switches_all_miners() {
                Some(is_on) => executor.execute_now(&NodeRequest::Mining { is_on }),
                None => lacks(Capability::for_fault(&fault.kind)),
            },
            HostCommand::Undo(_) => lacks(Capability::Faults),
            HostCommand::Run(request) => match request {
                RunRequest::AddNode { .. } => lacks(Capability::AddNodes),
                RunRequest::ToggleTraffic => lacks(Capability::Traffic),
                RunRequest::Topology(_) => lacks(Capability::Topology),
                RunRequest::Dismiss(_) => lacks(Capability::Dismiss),
                RunRequest::Note(_)
                | RunRequest::SavePreset(_)
                | RunRequest::SaveChains
                | RunRequest::RestoreChains(_) => lacks(Capability::ClusterFaults),
            },
        })
    }
}

struct SimulatedNode<'a>(&'a mut Simulation);

impl NodeAccess for SimulatedNode<'_> {
    const RESOLVES_NAMES: bool = false;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        self.0.originate(NODE as usize, command).map_err(|error| error.to_string())
    }

    async fn mine(&mut self, _blocks: u32) -> Result<Option<Sent>, String> {
        Err(Refusal::MINING_IN_CLASS.to_string())
    }

    async fn switch_mining(&mut self, _is_on: bool) -> Result<Option<u64>, String> {
        Err(Refusal::MINING_IN_CLASS.to_string())
    }
}
