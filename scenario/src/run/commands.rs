//! Carries out the user's commands in a cluster, and answers them.

use super::backend::NodeAction;
use super::node_command::NodeCommand;
use super::runner::{SavePresetAs, ScenarioRunner};
use super::save::preset_name;
use super::user_changes;
use crate::preset::{EngineKind, Fault};
use crate::state::RunEvent;
use crate::state::model::{Abilities, Answer, Began, HostCommand, HostReport, Receipt, Refusal, Sent, answer_text};
use crate::values::{Selection, Speed};
use rumormill_node::proto::Command;
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store};

/// A command, and who waits for its result: what was done, or why it was not.
pub struct CommandRequest(Request);

type Reply = Box<dyn FnOnce(Answer) + Send + Sync>;

enum Request {
    Run(HostCommand, Option<Reply>),
    Note(u32, Command),
    Omit(&'static str),
}

impl CommandRequest {
    /// A command from a program, which gets the answer in place of the dashboard.
    #[doc(hidden)]
    pub fn answering(command: HostCommand, reply: impl FnOnce(Answer) + Send + Sync + 'static) -> Self {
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
        traffic: !readonly,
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
        let Some(answer) = self.run_command(&command) else { return };
        // Only programs wait for a reply.
        if answer.is_ok() && reply.is_none() && command.changes_network() {
            self.judge.on_user_change();
            if self.judge.is_waived() {
                self.presenter.show_all(&mut self.cluster, &self.judge);
            }
        }

        self.publish(RunEvent::Notice { text: answer_text(&answer) });
        self.presenter.audience.publish_changes(&self.cluster);
        match reply {
            Some(reply) => reply(answer),
            // The clock on the screen is answer enough.
            None if command.is_playback() => {}
            None => self.presenter.audience.listener.report(HostReport::Answer(answer)),
        }
    }

    fn save_chains(&mut self) -> Answer {
        let chains: Result<Vec<_>, _> = self.cluster.backend.stores().iter().map(SharedStore::copy).collect();
        let chains = chains.map_err(|error| error.to_string())?;
        if chains.is_empty() {
            return Err(Refusal::Unsupported(
                "only nodes that keep their chains in memory have snapshots: omit --processes and --data-dir",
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
        self.change_faults(&HostCommand::inject(Fault::Kill(Selection::All), None))?;
        // Nodes that were added since then start without blocks.
        for (store, chain) in self.cluster.backend.stores().iter().zip(chains.iter().chain(std::iter::repeat(&None))) {
            let mut restored = MemoryStore::new();
            // A store in memory cannot fail.
            chain.iter().for_each(|chain| drop(restored.commit(chain)));
            store.replace(Box::new(restored));
        }
        self.change_faults(&HostCommand::inject(Fault::Restart(Selection::All), None))?;
        self.cluster.user_changes.omitted.insert("the return to a snapshot");
        Ok(Receipt::plain(format!("restarted all nodes with snapshot {number}")))
    }

    fn save(&self, name: Option<&str>) -> Answer {
        let name = name.map(preset_name).transpose()?;
        let save = self.controls.save.as_ref().ok_or(Refusal::Unsupported("this run cannot be saved"))?;
        Ok(Receipt::plain(user_changes::save(&self.cluster, save, name)?))
    }

    /// Returns `None` for commands that only change what is shown.
    fn run_command(&mut self, command: &HostCommand) -> Option<Answer> {
        Some(match command {
            _ if command.is_playback() => return self.play(command),
            HostCommand::SavePreset(name) => self.save(name.as_deref()),
            HostCommand::Topology(_) => Err(Refusal::Unsupported("the preset decides how the nodes of a cluster are linked")),
            _ if self.controls.is_readonly => Err(Refusal::ReadOnly),
            _ => self.change_network(command),
        })
    }

    fn play(&mut self, command: &HostCommand) -> Option<Answer> {
        match command {
            // The console ends the run; only a replay can seek.
            HostCommand::Quit | HostCommand::Seek(_) => {}
            HostCommand::Listen(link) => {
                self.presenter.conversations.choose(&mut self.cluster, &self.presenter.audience, link.as_ref());
            }
            _ if !self.cluster.is_simulation() => {
                let reason = "only virtual time can be paused, stepped and sped up: use --engine simulation";
                return Some(Err(Refusal::Unsupported(reason)));
            }
            HostCommand::TogglePause => {
                self.presenter.toggle_pause(&mut self.cluster);
                return Some(Ok(Receipt::plain(if self.presenter.pace.is_paused { "paused" } else { "resumed" })));
            }
            HostCommand::Speed(percent) => {
                self.presenter.set_speed(&self.cluster, Speed::new(*percent));
                return Some(Ok(Receipt::plain(format!("speed {}", self.presenter.pace.speed))));
            }
            HostCommand::Slide(slide) => self.presenter.go_to_slide(&mut self.cluster, *slide),
            HostCommand::Step if self.presenter.pace.is_paused => self.step(),
            HostCommand::Step => return Some(Err("pause the run first".to_owned().into())),
            _ => {}
        }
        None
    }

    fn change_network(&mut self, command: &HostCommand) -> Answer {
        if let Some(translated) = NodeCommand::of(command, |node| self.cluster.backend.address(node)) {
            return self.send_node_command(&translated?);
        }

        match *command {
            HostCommand::SaveChains => self.save_chains(),
            HostCommand::RestoreChains(number) => self.restore_chains(number),
            HostCommand::Mine { node, blocks: 1 } => {
                self.cluster.process_events();
                let above = self.cluster.checker.facts().heights().nth(node as usize).unwrap_or(0);
                Ok(Receipt { began: Began::Sent(Sent::NextBlock { node, above }), ..self.change_faults(command)? })
            }
            HostCommand::Misbehave { node, how, duration } => {
                self.cluster.faults.check_misconduct(node, how, duration)?;
                // Another program's backend may take no such orders. The node is honest, so this one changes nothing.
                self.cluster.backend.set_misconduct(node, None)?;
                self.change_faults(command)
            }
            HostCommand::Mining { .. } | HostCommand::ToggleTraffic => {
                let receipt = self.change_faults(command)?;
                // They are no faults, so a story wouldn't notice them.
                self.cluster.story.on_command();
                Ok(receipt)
            }
            _ => self.change_faults(command),
        }
    }

    fn note_command(&mut self, node: u32, command: &Command) {
        user_changes::note_command(&mut self.cluster, node, command);
        self.store_network();
    }

    fn send_node_command(&mut self, sent: &NodeCommand) -> Answer {
        let NodeCommand { node, ref command, .. } = *sent;
        self.cluster.faults.check_running(node)?;

        let name = self.cluster.faults.names.of(node);
        // A paused node gets to the command when it resumes.
        let id = if sent.creates_id() && self.cluster.faults.is_responsive(node) {
            self.cluster.backend.originate(node, command.clone())
        } else {
            self.cluster.backend.control(node, NodeAction::Command(command.clone())).map(|()| None)
        };

        let receipt = sent.answer(&name, id)?;
        self.note_command(node, command);
        Ok(receipt)
    }
}
