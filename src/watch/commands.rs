//! Carries out the commands of the dashboard on the watched nodes.

use super::rpc_node::NodeCommands;
use crate::local::{self, Query};
use crate::session::Outputs;
use rumormill_scenario::class::Aggregator;
use rumormill_scenario::state::RunEvent;
use rumormill_scenario::state::control::{
    Answer, Capability, CommandEffect, Host, HostCommand, NodeRequest, Receipt, Refusal, RunRequest,
};
use rumormill_scenario::state::model::{NodeState, Snapshot};
use std::sync::Arc;

/// Carries out the dashboard's commands on watched nodes, which run in other processes.
pub(super) struct WatchHost {
    pub host: Host,
    pub commands: NodeCommands,
    pub aggregator: Aggregator,
    pub outputs: Arc<Outputs>,
}

impl WatchHost {
    /// Carries out a command from the dashboard, and returns its answer, or `None` if it needs
    /// none.
    pub(super) async fn perform(&self, command: &HostCommand) -> Option<Answer> {
        let snapshot = self.outputs.state.as_ref()?.snapshot();
        let missing = match command {
            HostCommand::Playback(request) => return self.host.refuse_pacing(request).map(Err),
            HostCommand::Node(index, request) => {
                return Some(
                    self.commands.perform(*index, request, &self.aggregator, &snapshot).await,
                );
            }
            HostCommand::Fault(fault) => match fault.switches_all_miners() {
                Some(is_on) => return Some(self.switch_all_miners(is_on, &snapshot).await),
                None => Capability::for_fault(&fault.kind),
            },
            HostCommand::Undo(_) => Capability::Faults,
            HostCommand::Run(request) => match *request {
                RunRequest::AddNode { .. } => Capability::AddNodes,
                RunRequest::Dismiss(index) => return Some(self.dismiss(index, &snapshot)),
                RunRequest::ToggleTraffic => Capability::Traffic,
                RunRequest::Topology(_) => Capability::Topology,
                RunRequest::Note(_)
                | RunRequest::SavePreset(_)
                | RunRequest::SaveChains
                | RunRequest::RestoreChains(_) => Capability::ClusterFaults,
            },
        };
        Some(Err(self.host.refusal(missing)))
    }

    /// Stops or resumes mining on all running nodes. A failure on one node doesn't affect the
    /// others.
    async fn switch_all_miners(&self, is_on: bool, snapshot: &Snapshot) -> Answer {
        let mut receipts = Vec::new();
        let mut failure = None;
        for node in
            snapshot.networks().flat_map(|network| &network.nodes).filter(|node| node.is_running())
        {
            match self
                .commands
                .perform(node.index, &NodeRequest::Mining { is_on }, &self.aggregator, snapshot)
                .await
            {
                Ok(receipt) => receipts.push(receipt),
                Err(Refusal::Needless(_)) => {}
                Err(refusal) => failure = Some(refusal),
            }
        }

        let done = match &receipts[..] {
            [] => {
                let reason =
                    if is_on { "all miners are mining already" } else { "no node is mining" };
                return Err(failure.unwrap_or_else(|| Refusal::Needless(reason.to_owned())));
            }
            [only] => only.text.clone(),
            all => format!("{} nodes {} mining", all.len(), if is_on { "start" } else { "stop" }),
        };
        if let Some(failure) = failure {
            return Ok(Receipt::plain(format!("{done}, but not all: {failure}")));
        }

        let mut all_rates = Vec::new();
        for receipt in receipts {
            if let CommandEffect::Mining(rates) = receipt.effect {
                all_rates.extend(rates);
            }
        }
        Ok(Receipt { text: done, effect: CommandEffect::Mining(all_rates) })
    }

    /// Removes a node that doesn't run from this dashboard and from later ones.
    fn dismiss(&self, index: u32, snapshot: &Snapshot) -> Answer {
        let node = snapshot.networks().find_map(|network| network.node(index));
        let Some((node, (source, _))) = node.zip(self.aggregator.find(index)) else {
            return Err("this node is no longer watched".to_owned().into());
        };
        if node.state != NodeState::Down {
            return Err(format!(
                "{} is running: only a node that is down can be dismissed",
                node.name
            )
            .into());
        }

        let stopped = local::find(&Query::node(&source.to_string())).stopped();
        self.outputs.control(RunEvent::Removed { node: index });
        Ok(Receipt::plain(match stopped.map_or(Ok(()), |node| node.entry.remove()) {
            Ok(()) => format!("{} is hidden until it starts again; its data stays", node.name),
            Err(error) => format!("{} is hidden, but only on this dashboard: {error}", node.name),
        }))
    }
}
