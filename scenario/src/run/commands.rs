//! Dashboard commands: carries them out in a run, or translates them for a single node.

use super::backend::NodeAction;
use super::faults::WayBack;
use super::node_command::NodeCommand;
use super::runner::{SavePresetAs, ScenarioRunner};
use super::save::preset_name;
use super::user_changes;
use crate::preset::{EngineKind, Fault};
use crate::state::RunEvent;
use crate::state::model::{Abilities, HostCommand, Misconduct};
use crate::values::{Selection, Speed};
use rumormill_node::proto::Command;
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store};
use std::time::Duration;

const READ_ONLY: &str = "this run is read-only (--readonly)";

/// A command, and who waits for its result: what was done, or why it was not.
pub struct CommandRequest(Request);

type Reply = Box<dyn FnOnce(Result<String, String>) + Send + Sync>;

enum Request {
    Run(HostCommand, Option<Reply>),
    Note(u32, Command),
    Omit(&'static str),
}

impl CommandRequest {
    /// A command from a program, which gets the answer in place of the dashboard.
    #[doc(hidden)]
    pub fn answering(command: HostCommand, reply: impl FnOnce(Result<String, String>) + Send + Sync + 'static) -> Self {
        Self(Request::Run(command, Some(Box::new(reply))))
    }

    /// Tells the run of a command that a node has got from its client, so that a saved preset has it too.
    pub fn sent_to(node: u32, command: Command) -> Self {
        Self(Request::Note(node, command))
    }

    /// Tells the run of a change that no preset can express, so that saving one mentions it.
    pub fn omitted(what: &'static str) -> Self {
        Self(Request::Omit(what))
    }
}

impl From<HostCommand> for CommandRequest {
    fn from(command: HostCommand) -> Self {
        Self(Request::Run(command, None))
    }
}

/// The commands that a run on this engine supports.
pub fn supported_controls(engine: EngineKind, readonly: bool) -> Abilities {
    let is_simulation = engine == EngineKind::Simulation;
    Abilities {
        faults: !readonly,
        peers: !readonly,
        pause: is_simulation,
        step: is_simulation,
        speed: is_simulation,
        joining: false,
        traffic: false,
    }
}

/// What the user may do with a run, and what they have put aside.
pub(super) struct Controls {
    is_readonly: bool,
    pub save: Option<SavePresetAs>,
    /// The chains of all nodes at the moments that the user saved.
    snapshots: Vec<Vec<Option<Batch>>>,
}

impl Controls {
    pub(super) fn new(is_readonly: bool, save: Option<SavePresetAs>) -> Self {
        Self { is_readonly, save, snapshots: Vec::new() }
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
        let Some(result) = self.run_command(&command) else { return };
        // Only programs wait for a reply.
        if result.is_ok() && reply.is_none() && command.changes_network() {
            self.judge.on_user_change();
            if self.judge.is_waived() {
                self.presenter.show_all(&mut self.cluster, &self.judge);
            }
        }
        let (Ok(text) | Err(text)) = &result;
        self.publish(RunEvent::Notice { text: text.clone() });
        if let Some(reply) = reply {
            reply(result);
        }
    }

    fn save_chains(&mut self) -> Result<String, String> {
        let chains: Result<Vec<_>, _> = self.cluster.backend.stores().iter().map(SharedStore::copy).collect();
        let chains = chains.map_err(|error| error.to_string())?;
        if chains.is_empty() {
            return Err("only nodes that keep their chains in memory have snapshots: omit --processes and --data-dir".to_owned());
        }
        self.controls.snapshots.push(chains);
        Ok(format!("saved snapshot {}", self.controls.snapshots.len()))
    }

    fn restore_chains(&mut self, number: Option<usize>) -> Result<String, String> {
        let number = number.unwrap_or(self.controls.snapshots.len());
        let chains = number.checked_sub(1).and_then(|index| self.controls.snapshots.get(index));
        let chains = chains.cloned().ok_or_else(|| match self.controls.snapshots.len() {
            0 => "there is no snapshot yet: use lab_snapshot first".to_owned(),
            count => format!("there is no snapshot {number}: choose 1 to {count}"),
        })?;
        self.inject(Fault::Kill(Selection::All), None)?;
        // Nodes that were added since then start without blocks.
        for (store, chain) in self.cluster.backend.stores().iter().zip(chains.iter().chain(std::iter::repeat(&None))) {
            let mut restored = MemoryStore::new();
            // A store in memory cannot fail.
            chain.iter().for_each(|chain| drop(restored.commit(chain)));
            store.replace(Box::new(restored));
        }
        self.inject(Fault::Restart(Selection::All), None)?;
        self.cluster.user_changes.omitted.insert("the return to a snapshot");
        Ok(format!("restarted all nodes with snapshot {number}"))
    }

    fn misbehave(&mut self, node: u32, how: Misconduct, duration: Duration) -> Result<String, String> {
        if duration.is_zero() {
            return Err("the duration is 0: a node needs some time to misbehave".to_owned());
        }
        self.cluster.faults.check_misconduct(node, how)?;
        self.cluster.backend.set_misconduct(node, Some(how))?;

        let elapsed = self.cluster.elapsed();
        self.change_faults(|faults| Ok(faults.begin_misconduct(elapsed, node, how, duration)))
    }

    fn save(&self, name: Option<&str>) -> Result<String, String> {
        let save = self.controls.save.as_ref().ok_or("this run cannot be saved")?;
        user_changes::save(&self.cluster, save, name)
    }

    /// Returns `None` for commands without a result.
    fn run_command(&mut self, command: &HostCommand) -> Option<Result<String, String>> {
        let elapsed = self.cluster.elapsed();
        let supported = supported_controls(self.cluster.backend.kind(), self.controls.is_readonly);
        let result = match command {
            // The console ends the run; only a replay can seek.
            HostCommand::Quit | HostCommand::Seek(_) => return None,
            HostCommand::Listen(link) => {
                self.presenter.conversations.choose(&mut self.cluster, &self.presenter.audience, link.as_ref());
                return None;
            }
            HostCommand::TogglePause | HostCommand::Step | HostCommand::Speed(_) | HostCommand::Slide(_) if !supported.pause => {
                Err("only virtual time can be paused, stepped and sped up: use --engine simulation".to_owned())
            }
            HostCommand::TogglePause => {
                self.presenter.toggle_pause(&mut self.cluster);
                Ok(if self.presenter.pace.is_paused { "paused" } else { "resumed" }.to_owned())
            }
            HostCommand::Slide(slide) => {
                self.presenter.go_to_slide(&mut self.cluster, *slide);
                return None;
            }
            HostCommand::Speed(percent) => {
                self.presenter.set_speed(&self.cluster, Speed::new(*percent));
                Ok(format!("speed {}", self.presenter.pace.speed))
            }
            HostCommand::Step if self.presenter.pace.is_paused => {
                self.step();
                return None;
            }
            HostCommand::Step => Err("pause the run first".to_owned()),
            HostCommand::SavePreset(None) => self.save(None),
            HostCommand::SavePreset(Some(name)) => preset_name(name).and_then(|name| self.save(Some(name))),
            HostCommand::Topology(_) => Err("the preset decides how the nodes of a cluster are linked".to_owned()),
            _ if !supported.faults => Err(READ_ONLY.to_owned()),
            HostCommand::SaveChains => self.save_chains(),
            HostCommand::RestoreChains(number) => self.restore_chains(*number),
            HostCommand::Inject(fault) => self.inject(fault.kind.clone(), fault.duration),
            &HostCommand::Mine { node, blocks } => self.inject(Fault::Mine { blocks, node }, None),
            &HostCommand::Misbehave { node, how, duration } => self.misbehave(node, how, duration),
            HostCommand::Behave(node) => self.change_faults(|faults| faults.reform(elapsed, *node)),
            &HostCommand::DoubleSpend { attacker, attempt, share: None } => {
                self.inject(Fault::DoubleSpend { attacker, attempt }, None)
            }
            &HostCommand::DoubleSpend { attacker, attempt, share: Some(share) } => {
                self.change_faults(|faults| faults.begin_double_spend(elapsed, attacker, attempt, share))
            }
            HostCommand::Add { to, bandwidth: Some(bandwidth), .. } => {
                self.change_faults(|faults| faults.add_slowly(elapsed, to.clone(), *bandwidth))
            }
            HostCommand::Add { node, to, .. } => {
                self.inject(Fault::Add { node: node.unwrap_or(self.cluster.count), to: to.clone() }, None)
            }
            &HostCommand::Mining { node, is_on, .. } => self.change_faults(|faults| faults.set_mining(elapsed, node, is_on)),
            HostCommand::UndoLatest(_) => self.change_faults(|faults| faults.undo_latest(elapsed)),
            HostCommand::Resume(node) => self.change_faults(|faults| faults.resume(elapsed, *node)),
            HostCommand::Undo(number) => self.change_faults(|faults| faults.undo(elapsed, *number)),
            HostCommand::ClearFaults => self.change_faults(|faults| {
                Ok(match faults.undo_all(elapsed) {
                    1 => "undid the only fault".to_owned(),
                    count => format!("undid all {count} faults"),
                })
            }),
            _ => match NodeCommand::of(command, |node| self.cluster.backend.address(node)) {
                Some(translated) => translated.and_then(|translated| self.send_node_command(translated, command)),
                None => return None,
            },
        };
        Some(result)
    }

    fn note_command(&mut self, node: u32, command: &Command) {
        user_changes::note_command(&mut self.cluster, node, command);
        self.store_network();
    }

    fn inject(&mut self, fault: Fault, duration: Option<Duration>) -> Result<String, String> {
        let elapsed = self.cluster.elapsed();
        self.change_faults(|faults| faults.inject(elapsed, fault, duration))
    }

    fn send_node_command(&mut self, command: NodeCommand, typed: &HostCommand) -> Result<String, String> {
        let NodeCommand { node, command, description } = command;
        self.cluster.faults.check_running(node)?;
        self.note_command(node, &command);
        self.cluster.backend.control(node, NodeAction::Command(command))?;

        let name = self.cluster.faults.names.of(node);
        self.cluster.faults.remember(way_back(typed, &name));
        Ok(format!("{name} {description}"))
    }
}

/// What the user can do after a command for the node with this name.
fn way_back(command: &HostCommand, node: &str) -> WayBack {
    WayBack::Advice(match command {
        HostCommand::Pay { .. } | HostCommand::Replace { .. } => return WayBack::of_payment(),
        HostCommand::Ban { name, .. } => format!("to lift the ban, select {node} and type :unban {name}"),
        HostCommand::Unban { name, .. } => format!("to ban it again, select {node} and type :ban {name}"),
        HostCommand::Connect { address, .. } => format!("to stop it from dialing, type :forget {node} {address}"),
        HostCommand::Forget { address, .. } => format!("to have it dial again, type :connect {node} {address}"),
        HostCommand::Disconnect { .. } => "linked nodes reconnect by themselves".to_owned(),
        _ => "a message that is out stays out, but changes nothing".to_owned(),
    })
}
