//! Carries out the user's commands in a cluster, and answers them.

use super::backend::NodeAction;
use super::node_requests::{NodeAccess, NodeExecutor, describe_switch};
use super::runner::{SavePreset, ScenarioRunner};
use super::save::preset_name;
use super::user_changes;
use crate::preset::Fault;
use crate::state::RunEvent;
use crate::state::control::{
    Answer, Capability, FaultRequest, Host, HostCommand, HostReport, NodeRequest, PlaybackRequest,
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
    Note(u32, Command),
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

    /// Creates a notification that a client has sent `command` straight to a node, so that a saved
    /// preset includes it too.
    pub fn sent_to(node: u32, command: Command) -> Self {
        Self(Request::Note(node, command))
    }

    /// Creates a notification of a change that no preset can express, so that saving the run as a
    /// preset mentions the omission.
    pub fn omitted(what: &'static str) -> Self {
        Self(Request::Omit(what))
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
}

impl Controls {
    pub(super) fn new(host: Host, save: Option<SavePreset>) -> Self {
        Self { host, save, snapshots: Vec::new() }
    }
}

impl ScenarioRunner<'_> {
    /// Carries out a command, and shows what was done or why it was not.
    pub fn handle_command(&mut self, request: CommandRequest) {
        let (command, reply) = match request.0 {
            Request::Run(command, reply) => (command, reply),
            Request::Note(node, command) => return self.note_command(node, &command),
            Request::Omit(what) => {
                self.cluster.user_changes.omitted.insert(what);
                return;
            }
        };
        let Some(answer) = self.run_command(&command) else { return };
        let is_change = answer.is_ok() && command.changes_network();
        if is_change {
            self.cluster.checker.plan.on_user_change();
        }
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
        self.perform_fault(&FaultRequest::inject(Fault::Kill(Selection::All), None))?;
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
        self.perform_fault(&FaultRequest::inject(Fault::Restart(Selection::All), None))?;
        self.cluster.user_changes.omitted.insert("the return to a snapshot");
        Ok(Receipt::plain(format!("restarted all nodes with snapshot {number}")))
    }

    fn save(&self, name: Option<&str>) -> Answer {
        let name = name.map(preset_name).transpose()?;
        let save =
            self.controls.save.as_ref().ok_or(Refusal::Unsupported("this run cannot be saved"))?;
        Ok(Receipt::plain(user_changes::save(&self.cluster, save, name)?))
    }

    /// Carries out a command and returns its answer, or `None` for commands that only change what
    /// is shown.
    fn run_command(&mut self, command: &HostCommand) -> Option<Answer> {
        Some(match command {
            HostCommand::Playback(request) => return self.play(request),
            HostCommand::Node(node, request) => self.perform_on_node(*node, request),
            HostCommand::Fault(request) => self.perform_fault(request),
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

        let elapsed = self.cluster.elapsed();
        self.cluster.faults.note_request(elapsed, node, &receipt);
        Ok(receipt)
    }

    fn perform_fault(&mut self, request: &FaultRequest) -> Answer {
        self.controls.host.require(Capability::Faults)?;
        match *request {
            // Pending events come first, because a ban may have been replaced since the last turn.
            FaultRequest::Undo(_) => self.cluster.process_events(),
            FaultRequest::Inject(_)
            | FaultRequest::Misbehave { .. }
            | FaultRequest::DoubleSpend { .. }
            | FaultRequest::Add { .. } => {}
        }

        let elapsed = self.cluster.elapsed();
        let receipt = self.cluster.faults.perform(elapsed, request)?;
        self.apply_fault(receipt)
    }

    fn perform_on_run(&mut self, request: &RunRequest) -> Answer {
        let host = self.controls.host;
        let elapsed = self.cluster.elapsed();
        let faults = &mut self.cluster.faults;

        let receipt = match *request {
            RunRequest::SavePreset(ref name) => return self.save(name.as_deref()),
            RunRequest::Topology(_) => return Err(host.refusal(Capability::Topology)),
            RunRequest::Dismiss(_) => return Err(host.refusal(Capability::Dismiss)),
            _ if !host.can(Capability::ClusterFaults) => {
                return Err(host.refusal(Capability::ClusterFaults));
            }
            RunRequest::SaveChains => return self.save_chains(),
            RunRequest::RestoreChains(number) => return self.restore_chains(number),

            RunRequest::AllMining { is_on } => faults.switch_all_miners(elapsed, is_on)?,
            RunRequest::HashRate { node, rate } => faults.set_hash_rate(elapsed, node, rate)?,
            RunRequest::ToggleTraffic => faults.toggle_payments(elapsed)?,
        };
        Ok(self.apply_change(receipt))
    }

    /// Applies a change that isn't a fault, such as a new hash rate, and notifies the story, which
    /// wouldn't notice it otherwise.
    fn apply_change(&mut self, receipt: Receipt) -> Receipt {
        let receipt = self.apply_command(receipt);
        self.cluster.story.on_command();
        receipt
    }

    fn note_command(&mut self, node: u32, command: &Command) {
        user_changes::note_command(&mut self.cluster, node, command);
        self.cluster.checker.plan.on_user_change();
        self.store_network();
    }
}

/// Access to one node of a cluster, for carrying out requests. Requests to mine blocks or to change
/// mining go through the fault scheduler, so that they survive a restart and appear in a saved
/// preset.
struct ClusterNode<'a, 'b> {
    runner: &'a mut ScenarioRunner<'b>,
    node: u32,
}

impl NodeAccess for ClusterNode<'_, '_> {
    const RESOLVES_NAMES: bool = false;

    async fn send(&mut self, command: Command) -> Result<Option<Hash256>, String> {
        let cluster = &mut self.runner.cluster;
        let creates_id = matches!(
            command,
            Command::Publish { .. } | Command::Transfer { .. } | Command::ReplaceTransfer { .. }
        );
        // The id of a paused node's payment or message isn't awaited, because the node gets to the
        // command only when it resumes.
        let id = if creates_id && cluster.faults.is_responsive(self.node) {
            cluster.backend.originate(self.node, command.clone())?
        } else {
            cluster.backend.control(self.node, NodeAction::Command(command.clone()))?;
            None
        };

        self.runner.note_command(self.node, &command);
        Ok(id)
    }

    async fn mine(&mut self, blocks: u32) -> Result<Option<Sent>, String> {
        let node = self.node;
        self.runner.cluster.process_events();
        let above = self.runner.cluster.checker.facts().heights().nth(node as usize).unwrap_or(0);

        let request = FaultRequest::inject(Fault::Mine { blocks, node }, None);
        self.runner.perform_fault(&request).map_err(|refusal| refusal.to_string())?;
        Ok(Some(Sent::NextBlock { node, above }))
    }

    async fn switch_mining(&mut self, is_on: bool) -> Result<Option<u64>, String> {
        let cluster = &mut self.runner.cluster;
        let rate = cluster.faults.switch_miner(cluster.elapsed(), self.node, is_on)?;
        if rate.is_some() {
            let text = describe_switch(&cluster.faults.names.of(self.node), is_on);
            self.runner.apply_change(Receipt::plain(text));
        }
        Ok(rate)
    }

    fn address_of(&self, index: u32) -> Option<SocketAddr> {
        self.runner.cluster.backend.address(index)
    }
}
