//! The commands of a node in a browser page, which runs in a simulation whose time is real.

use super::node_requests::{NodeAccess, NodeExecutor};
use crate::state::ConversationReader;
use crate::state::control::{
    Answer, Capability, Host, HostCommand, NodeRequest, PlaybackRequest, RunRequest, Sent,
};
use rumormill_node::Simulation;
use rumormill_node::chain::Hash256;
use rumormill_node::proto::{Command, State};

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

impl SimulatedNode<'_> {
    fn state(&self) -> Result<&State, String> {
        self.0.node(NODE as usize).ok_or_else(|| "the node has stopped".to_owned())
    }
}

impl NodeAccess for SimulatedNode<'_> {
    const RESOLVES_NAMES: bool = false;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        self.0.originate(NODE as usize, command).map_err(|error| error.to_string())
    }

    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String> {
        let above = self.state()?.ledger().tip().height;
        for _ in 0..blocks {
            self.0.command(NODE as usize, Command::MineBlock);
        }
        Ok(Some(Sent::NextBlock { node: NODE, above }))
    }

    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String> {
        let state = self.state()?;
        if state.mining().is_some() == is_on {
            return Ok(None);
        }

        let mining = is_on.then(|| state.last_mining());
        self.send(Command::Mine(mining)).await?;
        Ok(Some(mining.map_or(0, |mining| mining.tries_per_second)))
    }
}
