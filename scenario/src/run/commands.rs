//! Carries out the user's commands in a cluster, and answers them.

use super::courier::{Courier, IfAccepted};
use super::manual::Echo;
use super::node_requests::{NodeAccess, NodeExecutor};
use super::runner::{SavePreset, ScenarioRunner};
use super::save::preset_name;
use crate::preset::{Fault, TimedFault};
use crate::state::RunEvent;
use crate::state::control::{
    Answer, Capability, CommandEffect, Host, HostCommand, HostReport, NodeRequest, PlaybackRequest,
    Receipt, Refusal, RunRequest, Sent, answer_text,
};
use crate::values::{Selection, Speed};
use rumormill_node::chain::Hash256;
use rumormill_node::proto::Command;
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store};
use std::net::SocketAddr;

/// A command for a running cluster, optionally with a callback for its result: what was done, or
/// why it was not.
pub struct CommandRequest(Request);

type Reply = Box<dyn FnOnce(Answer) + Send + Sync>;

enum Request {
    Run(HostCommand, Option<Reply>),
    Node(u32, Command, Option<Courier>, Reply),
    Action(TimedFault, Courier, Reply),
    Omit(&'static str),
}

impl CommandRequest {
    /// Creates a request from a program, whose answer goes to `reply` instead of the dashboard.
    pub fn answering(
        command: HostCommand,
        reply: impl FnOnce(Answer) + Send + Sync + 'static,
    ) -> Self {
        Self(Request::Run(command, Some(Box::new(reply))))
    }

    /// Creates a request from a program to send `command` to a node. The run logs it as an action
    /// if a preset can express it. A payment or message can have a `courier` that sends it, and
    /// otherwise the receipt has its id.
    pub fn for_node(
        node: u32,
        command: Command,
        courier: Option<Courier>,
        reply: impl FnOnce(Answer) + Send + Sync + 'static,
    ) -> Self {
        Self(Request::Node(node, command, courier, Box::new(reply)))
    }

    /// Creates a request from a program to have a node mine blocks. The `courier` asks the node for
    /// the first block, and the program asks for each further one when the last has been found.
    pub fn for_blocks(
        node: u32,
        blocks: u32,
        courier: Courier,
        reply: impl FnOnce(Answer) + Send + Sync + 'static,
    ) -> Self {
        Self(Request::Action(Fault::Mine { blocks, node }.into(), courier, Box::new(reply)))
    }

    /// Creates a notification of a change that no preset can express, so that saving the run as a
    /// preset mentions the omission.
    pub fn omitted(what: &'static str) -> Self {
        Self(Request::Omit(what))
    }

    pub(super) const fn is_from_program(&self) -> bool {
        !matches!(self.0, Request::Run(_, None))
    }
}

impl From<HostCommand> for CommandRequest {
    fn from(command: HostCommand) -> Self {
        Self(Request::Run(command, None))
    }
}

/// What the user may do with a run, how it is saved, and the snapshots of its chains that the user
/// has taken.
pub(super) struct Controls {
    pub host: Host,
    pub save: Option<SavePreset>,
    /// The snapshots that the user has saved, each with a copy of every node's chain.
    snapshots: Vec<Vec<Option<Batch>>>,
    /// The requests of programs that their nodes have yet to answer.
    pub unanswered: Vec<(Courier, IfAccepted)>,
}

impl Controls {
    pub(super) fn new(host: Host, save: Option<SavePreset>) -> Self {
        Self { host, save, snapshots: Vec::new(), unanswered: Vec::new() }
    }
}

impl ScenarioRunner<'_> {
    /// Carries out a command, and shows what was done or why it was not.
    pub fn handle_command(&mut self, request: CommandRequest) {
        let (command, reply) = match request.0 {
            Request::Run(command, reply) => (command, reply),
            Request::Node(node, command, courier, reply) => {
                return reply(match self.controls.host.require(Capability::NodeRequests) {
                    Ok(()) => self.send_to_node(node, command, Echo::Off, courier),
                    Err(refusal) => Err(refusal),
                });
            }
            Request::Action(action, courier, reply) => {
                return reply(match self.controls.host.require(Capability::NodeRequests) {
                    Ok(()) => self.perform_by(&action, Echo::Off, Some(courier)),
                    Err(refusal) => Err(refusal),
                });
            }
            Request::Omit(what) => {
                self.cluster.checker.plan.on_user_change();
                return self.cluster.faults.manual.omit(what);
            }
        };
        let Some(answer) = self.run_command(&command) else { return };
        let is_change = answer.is_ok() && command.changes_network();
        // Only the user's own changes can waive the verdict. A request that waits for a reply comes
        // from a program.
        if is_change && reply.is_none() {
            self.judge.on_user_change();
            if self.judge.is_waived() {
                self.presenter.show_all(&mut self.cluster, &self.judge);
            }
        }

        self.publish(RunEvent::Notice { text: answer_text(&answer) });
        self.presenter.audience.publish_changes(&self.cluster);
        match reply {
            Some(reply) => reply(answer),
            // A playback command gets no answer, because the clock on the screen shows its effect.
            None if matches!(command, HostCommand::Playback(_)) => {}
            None => self.presenter.audience.listener.report(HostReport::Answer(answer)),
        }
    }

    fn save_chains(&mut self) -> Answer {
        let chains: Result<Vec<_>, _> =
            self.cluster.backend.stores().iter().map(SharedStore::copy).collect();
        let chains = chains.map_err(|error| error.to_string())?;
        if chains.is_empty() {
            return Err(Refusal::Unsupported(
                "only nodes that keep their chains in memory have snapshots: omit --processes and \
                 --data-dir",
            ));
        }
        self.controls.snapshots.push(chains);
        Ok(Receipt::plain(format!("saved snapshot {}", self.controls.snapshots.len())))
    }

    fn restore_chains(&mut self, number: Option<usize>) -> Answer {
        let number = number.unwrap_or(self.controls.snapshots.len());
        let chains = number.checked_sub(1).and_then(|index| self.controls.snapshots.get(index));
        let chains = chains.cloned().ok_or_else(|| match self.controls.snapshots.len() {
            0 => "there is no snapshot yet: use lab_snapshot first".to_owned(),
            count => format!("there is no snapshot {number}: choose 1 to {count}"),
        })?;
        self.perform_fault(&Fault::Kill(Selection::All).into())?;
        // Nodes that were added since then start without blocks.
        for (store, chain) in
            self.cluster.backend.stores().iter().zip(chains.iter().chain(std::iter::repeat(&None)))
        {
            let mut restored = MemoryStore::new();
            // The result is ignored, because a store in memory cannot fail.
            if let Some(chain) = chain {
                let _ = restored.commit(chain);
            }
            store.replace(Box::new(restored));
        }
        self.cluster.generated.clear();
        self.perform_fault(&Fault::Restart(Selection::All).into())?;
        self.cluster.faults.manual.omit("the return to a snapshot");
        Ok(Receipt::plain(format!("restarted all nodes with snapshot {number}")))
    }

    fn save(&mut self, name: Option<&str>) -> Answer {
        let name = name.map(preset_name).transpose()?;
        let run = self.saved_run();
        let save =
            self.controls.save.as_ref().ok_or(Refusal::Unsupported("this run cannot be saved"))?;

        run.check_has_actions()?;
        Ok(Receipt::plain(format!("{}{}", save(&run, name)?, run.remark())))
    }

    /// Carries out a command and returns its answer, or `None` for commands that only change what
    /// is shown.
    fn run_command(&mut self, command: &HostCommand) -> Option<Answer> {
        Some(match command {
            HostCommand::Playback(request) => return self.play(request),
            HostCommand::Node(node, request) => self.perform_on_node(*node, request),
            HostCommand::Fault(request) => self.perform_fault(request),
            HostCommand::Undo(target) => {
                self.controls.host.require(Capability::Faults).and_then(|()| self.undo(*target))
            }
            HostCommand::Run(request) => self.perform_on_run(request),
        })
    }

    fn play(&mut self, request: &PlaybackRequest) -> Option<Answer> {
        let host = self.controls.host;
        match *request {
            // Quitting needs nothing here, because the console ends the run.
            PlaybackRequest::Quit => {}
            PlaybackRequest::Listen(ref link) => {
                self.presenter.conversations.choose(
                    &mut self.cluster,
                    &self.presenter.audience,
                    link.as_ref(),
                );
            }
            PlaybackRequest::Seek(_) => return Some(Err(host.refusal(Capability::Seek))),
            _ if !host.can(Capability::Pause) => return host.refuse_pacing(request).map(Err),
            PlaybackRequest::TogglePause => {
                self.presenter.toggle_pause(&mut self.cluster);
                return Some(Ok(Receipt::plain(if self.presenter.pace.is_paused {
                    "paused"
                } else {
                    "resumed"
                })));
            }
            PlaybackRequest::Speed(percent) => {
                self.presenter.set_speed(&self.cluster, Speed::new(percent));
                return Some(Ok(Receipt::plain(format!("speed {}", self.presenter.pace.speed))));
            }
            PlaybackRequest::Slide(slide) => self.presenter.go_to_slide(&mut self.cluster, slide),
            PlaybackRequest::Step if self.presenter.pace.is_paused => self.step(),
            PlaybackRequest::Step => return Some(Err("pause the run first".to_owned().into())),
        }
        None
    }

    fn perform_on_node(&mut self, node: u32, request: &NodeRequest) -> Answer {
        self.controls.host.require(Capability::NodeRequests)?;
        // Mining can be switched on a node that is down, because it is told its hash rate when it
        // starts.
        if !matches!(request, NodeRequest::Mining { .. }) {
            self.cluster.faults.check_running(node)?;
        }

        let name = self.cluster.faults.names.of(node);
        let access = ClusterNode { runner: self, node };
        let receipt = NodeExecutor { access, index: node, name: &name }.execute_now(request)?;

        // The ban of a node of the cluster is an action, which can be undone already.
        let cluster = &mut self.cluster;
        if let CommandEffect::Ban(peer) = receipt.effect
            && (0..cluster.count).all(|other| cluster.backend.id(other) != Some(peer))
        {
            cluster.faults.note_ban(cluster.elapsed(), node, peer, &receipt.text);
        }
        Ok(receipt)
    }

    fn perform_fault(&mut self, fault: &TimedFault) -> Answer {
        self.controls.host.require(Capability::Faults)?;
        if let Fault::Settle(_) = fault.kind {
            return Err(Refusal::Unsupported("only a saved run has `settle`: use traffic=false"));
        }
        self.perform(fault, Echo::On)
    }

    fn perform_on_run(&mut self, request: &RunRequest) -> Answer {
        let host = self.controls.host;
        match *request {
            RunRequest::SavePreset(ref name) => self.save(name.as_deref()),
            RunRequest::Topology(_) => Err(host.refusal(Capability::Topology)),
            RunRequest::Dismiss(_) => Err(host.refusal(Capability::Dismiss)),
            _ if !host.can(Capability::ClusterFaults) => {
                Err(host.refusal(Capability::ClusterFaults))
            }
            RunRequest::SaveChains => self.save_chains(),
            RunRequest::RestoreChains(number) => self.restore_chains(number),
            RunRequest::Note(ref scene) => {
                self.add_note((**scene).clone());
                Ok(Receipt::plain("added a note; :save keeps it as a step"))
            }

            // The state that these two depend on must be that of the action's moment.
            RunRequest::AddNode { ref to, bandwidth } => {
                self.finish_moment();
                let node = self.cluster.count;
                self.perform_fault(&Fault::Add { node, to: to.clone(), bandwidth }.into())
            }
            RunRequest::ToggleTraffic => {
                self.finish_moment();
                self.perform_fault(&Fault::Traffic(!self.cluster.faults.sends_payments()).into())
            }
        }
    }
}

/// Access to one node of a cluster, which turns the user's requests into actions.
struct ClusterNode<'a, 'b> {
    runner: &'a mut ScenarioRunner<'b>,
    node: u32,
}

impl NodeAccess for ClusterNode<'_, '_> {
    const RESOLVES_NAMES: bool = false;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        let answer = self.runner.send_to_node(self.node, command, Echo::On, None);
        Ok(match answer.map_err(|refusal| refusal.to_string())?.effect {
            CommandEffect::Sent(Sent::Message(id) | Sent::Payment(id)) => Some(id),
            _ => None,
        })
    }

    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String> {
        let node = self.node;
        self.runner.finish_moment();
        let above = self.runner.cluster.checker.facts().heights().nth(node as usize).unwrap_or(0);

        let action = Fault::Mine { blocks, node }.into();
        self.runner.perform_fault(&action).map_err(|refusal| refusal.to_string())?;
        Ok(Some(Sent::NextBlock { node, above }))
    }

    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String> {
        let action = Fault::Mining { is_on, nodes: self.node.into() }.into();
        match self.runner.perform_fault(&action) {
            Ok(_) => Ok(self.runner.cluster.faults.changed_hash_rate(self.node)),
            Err(Refusal::Needless(_)) => Ok(None),
            Err(refusal) => Err(refusal.to_string()),
        }
    }

    fn address_of(&self, index: u32) -> Option<SocketAddr> {
        self.runner.cluster.backend.address(index)
    }
}
