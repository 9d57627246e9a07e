//! Dashboard commands: carries them out in a run, or translates them for a single node.

use super::backend::NodeAction;
use super::faults::WayBack;
use super::runner::{SavePresetAs, ScenarioRunner};
use super::save::preset_name;
use super::user_changes;
use crate::preset::{EngineKind, Fault};
use crate::state::RunEvent;
use crate::state::model::{Abilities, Misconduct, RunCommand, UserCommand};
use crate::values::format::coins;
use crate::values::{PEER_FORMAT, PeerAddress, Selection, Speed};
use rumormill_node::chain::{NodeId, Transfer};
use rumormill_node::proto::{Command, HostPeer};
use rumormill_node::store::{Batch, MemoryStore, SharedStore, Store};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::sync::oneshot;

const READ_ONLY: &str = "this run is read-only (--readonly)";

/// A command, and who waits for its result: what was done, or why it was not.
pub struct CommandRequest(Request);

enum Request {
    Run(RunCommand, Option<oneshot::Sender<Result<String, String>>>),
    Note(u32, Command),
    Omit(&'static str),
}

impl CommandRequest {
    pub fn with_reply(command: UserCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        Self::awaited(command.into())
    }

    /// The same for any command.
    pub fn awaited(command: RunCommand) -> (Self, oneshot::Receiver<Result<String, String>>) {
        let (reply, result) = oneshot::channel();
        (Self(Request::Run(command, Some(reply))), result)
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

impl From<UserCommand> for CommandRequest {
    fn from(command: UserCommand) -> Self {
        RunCommand::User(command).into()
    }
}

impl From<RunCommand> for CommandRequest {
    fn from(command: RunCommand) -> Self {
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
            // The caller may have given up.
            let _ = reply.send(result);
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

    /// Returns `None` for commands without a result.
    fn run_command(&mut self, command: &RunCommand) -> Option<Result<String, String>> {
        let elapsed = self.cluster.elapsed();
        Some(match *command {
            RunCommand::User(ref command) => return self.run_user_command(command),
            RunCommand::SaveAs(ref name) => preset_name(name).and_then(|name| self.save(Some(name))),
            _ if self.controls.is_readonly => Err(READ_ONLY.to_owned()),
            RunCommand::Misbehave { node, how, duration } => self.misbehave(node, how, duration),
            RunCommand::Behave(node) => self.change_faults(|faults| faults.reform(elapsed, node)),
            RunCommand::DoubleSpend { attacker, attempt, share } => {
                self.change_faults(|faults| faults.begin_double_spend(elapsed, attacker, attempt, share))
            }
            RunCommand::AddSlowly { ref to, bandwidth } => {
                self.change_faults(|faults| faults.add_slowly(elapsed, to.clone(), bandwidth))
            }
            RunCommand::Mining { node, is_on } => self.change_faults(|faults| faults.set_mining(elapsed, node, is_on)),
            RunCommand::UndoLatest => self.change_faults(|faults| faults.undo_latest(elapsed)),
        })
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

    fn run_user_command(&mut self, command: &UserCommand) -> Option<Result<String, String>> {
        let elapsed = self.cluster.elapsed();
        let supported = supported_controls(self.cluster.backend.kind(), self.controls.is_readonly);
        let result = match command {
            // The console ends the run; only a replay can seek.
            UserCommand::Quit | UserCommand::Seek(_) => return None,
            UserCommand::Listen(link) => {
                self.presenter.conversations.choose(&mut self.cluster, &self.presenter.audience, link.as_ref());
                return None;
            }
            UserCommand::TogglePause | UserCommand::Step | UserCommand::Speed(_) | UserCommand::Slide(_) if !supported.pause => {
                Err("only virtual time can be paused, stepped and sped up: use --engine simulation".to_owned())
            }
            UserCommand::TogglePause => {
                self.presenter.toggle_pause(&mut self.cluster);
                Ok(if self.presenter.pace.is_paused { "paused" } else { "resumed" }.to_owned())
            }
            UserCommand::Slide(slide) => {
                self.presenter.go_to_slide(&mut self.cluster, *slide);
                return None;
            }
            UserCommand::Speed(percent) => {
                self.presenter.set_speed(&self.cluster, Speed::new(*percent));
                Ok(format!("speed {}", self.presenter.pace.speed))
            }
            UserCommand::Step if self.presenter.pace.is_paused => {
                self.step();
                return None;
            }
            UserCommand::Step => Err("pause the run first".to_owned()),
            UserCommand::SavePreset => self.save(None),
            UserCommand::Topology(_) => Err("the preset decides how the nodes of a cluster are linked".to_owned()),
            _ if !supported.faults => Err(READ_ONLY.to_owned()),
            UserCommand::SaveChains => self.save_chains(),
            UserCommand::RestoreChains(number) => self.restore_chains(*number),
            UserCommand::Inject(fault) => self.inject(fault.kind.clone(), fault.duration),
            &UserCommand::Mine { node, blocks } => self.inject(Fault::Mine { blocks, node }, None),
            UserCommand::Resume(node) => self.change_faults(|faults| faults.resume(elapsed, *node)),
            UserCommand::Undo(number) => self.change_faults(|faults| faults.undo(elapsed, *number)),
            UserCommand::ClearFaults => self.change_faults(|faults| {
                Ok(match faults.undo_all(elapsed) {
                    1 => "undid the only fault".to_owned(),
                    count => format!("undid all {count} faults"),
                })
            }),
            _ => match node_command(command, |node| self.cluster.backend.address(node)) {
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

    fn send_node_command(&mut self, command: NodeCommand, typed: &UserCommand) -> Result<String, String> {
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
fn way_back(command: &UserCommand, node: &str) -> WayBack {
    WayBack::Advice(match command {
        UserCommand::Pay { .. } | UserCommand::Replace { .. } => return WayBack::of_payment(),
        UserCommand::Ban { name, .. } => format!("to lift the ban, select {node} and type :unban {name}"),
        UserCommand::Unban { name, .. } => format!("to ban it again, select {node} and type :ban {name}"),
        UserCommand::Connect { address, .. } => format!("to stop it from dialing, type :forget {node} {address}"),
        UserCommand::Forget { address, .. } => format!("to have it dial again, type :connect {node} {address}"),
        UserCommand::Disconnect { .. } => "linked nodes reconnect by themselves".to_owned(),
        _ => "a message that is out stays out, but changes nothing".to_owned(),
    })
}

/// A dashboard command about a node's peers, translated for the node.
pub struct NodeCommand {
    pub node: u32,
    pub command: Command,
    /// What the node does, to follow its name: `connects to 127.0.0.1:8081`.
    pub description: String,
}

/// Bytes of the message that a user can publish for a test.
const TEST_MESSAGE: usize = 1_024;

/// Translates a dashboard command if it is about a node's peers. `address` returns where a node of this cluster listens.
///
/// # Errors
/// A message for the user, if an address or id is invalid.
pub fn node_command(command: &UserCommand, address: impl Fn(u32) -> Option<SocketAddr>) -> Option<Result<NodeCommand, String>> {
    let parse_id = |id: &str| id.parse::<NodeId>().map_err(|_| "no peer has this id".to_owned());
    let (node, translated) = match command {
        UserCommand::Publish(node) => {
            let message = Command::Publish { topic: "test".to_owned(), kind: "message".to_owned(), data: vec![0; TEST_MESSAGE] };
            (node, Ok((message, "publishes a message of 1 KiB; view 4 shows its path".to_owned())))
        }
        UserCommand::Pay { node, to, name, amount, fee } => {
            let pay = |id: NodeId| {
                let transfer = Command::Transfer { to: id.account(), amount: *amount, fee: *fee };
                (transfer, format!("pays {} coins to {}", coins(*amount), called(&id, name)))
            };
            (node, parse_id(to).map(pay))
        }
        UserCommand::Replace { node, transfer } => {
            let Transfer { to, amount, fee, nonce, .. } = *transfer;
            let verb = if transfer.is_cancellation() { "cancels" } else { "bumps" };
            let description = format!("{verb} its payment, with a fee of {} coins", coins(fee));
            (node, Ok((Command::ReplaceTransfer { to, amount, fee, nonce }, description)))
        }
        UserCommand::Connect { node, address: text } => {
            let connect = |address| (Command::Connect(address), format!("connects to {address}, and reconnects if it has to"));
            (node, parse_address(text, address).map(connect))
        }
        UserCommand::Forget { node, address: text } => {
            let forget = parse_address(text, address).map(Command::Forget).or_else(|error| match text.parse() {
                Ok(PeerAddress { host, port, id }) => Ok(Command::ForgetHost(HostPeer { host, port, node: id })),
                Err(_) => Err(error),
            });
            (node, forget.map(|command| (command, format!("forgets {text}"))))
        }
        UserCommand::Disconnect { node, id, name } => {
            (node, parse_id(id).map(|peer| (Command::Disconnect(peer), format!("disconnects from {}", called(&peer, name)))))
        }
        UserCommand::Ban { node, id, name, duration } => {
            (node, parse_id(id).map(|peer| (Command::Ban { peer, time: *duration }, format!("bans {}", called(&peer, name)))))
        }
        UserCommand::Unban { node, id, name } => {
            let address = id.parse::<IpAddr>().map(|address| (Command::UnbanAddress(address), format!("unbans {address}")));
            let unban = |peer: NodeId| (Command::Unban(peer), format!("unbans {}", called(&peer, name)));
            (node, address.or_else(|_| parse_id(id).map(unban)))
        }
        _ => return None,
    };
    Some(translated.map(|(command, description)| NodeCommand { node: *node, command, description }))
}

/// What the user calls a peer. Whole ids are shortened.
fn called(id: &NodeId, name: &str) -> String {
    if name == id.to_string() { id.short() } else { name.to_owned() }
}

/// Parses an address with a port, or the name of a node in this cluster.
fn parse_address(text: &str, address: impl Fn(u32) -> Option<SocketAddr>) -> Result<SocketAddr, String> {
    if let Some(index) = text.strip_prefix('n').and_then(|digits| digits.parse().ok()) {
        return address(index).ok_or_else(|| format!("no {text} listens here: {PEER_FORMAT}"));
    }
    let peer: PeerAddress = text.parse().map_err(|error| format!("{text:?}: {error}"))?;
    let local = (peer.host == "localhost").then(|| SocketAddr::from((Ipv4Addr::LOCALHOST, peer.port)));
    // Names are resolved when a node starts with them.
    peer.socket_address().or(local).ok_or_else(|| format!("{text:?} is a name: write the address, as in 127.0.0.1:8080"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connect(text: &str) -> Result<SocketAddr, String> {
        let command = UserCommand::Connect { node: 3, address: text.to_owned() };
        let address = |index| (index == 5).then(|| SocketAddr::from(([10, 0, 0, 5], 8080)));
        match node_command(&command, address).unwrap()?.command {
            Command::Connect(address) => Ok(address),
            _ => Err("another command".to_owned()),
        }
    }

    #[test]
    fn connect_takes_an_address_or_a_node_name() {
        assert_eq!(connect("127.0.0.1:8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("[::1]:8081"), Ok("[::1]:8081".parse().unwrap()));
        assert_eq!(connect("localhost:8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("8081"), Ok("127.0.0.1:8081".parse().unwrap()));
        assert_eq!(connect("n5"), Ok("10.0.0.5:8080".parse().unwrap()));
        for invalid in ["n6", "", "127.0.0.1", "127.0.0.1:0", "127.0.0.1:99999", "n-1", "example.org:8080", "\u{202e}"] {
            let error = connect(invalid).unwrap_err();
            assert!(error.contains("as in 127.0.0.1:8080") || error.contains("from 1 to 65535"), "{invalid:?}: {error}");
        }
    }

    #[test]
    fn unban_takes_a_peer_id_or_an_ip_address() {
        let id = NodeId([0xab; 32]).to_string();
        let unban = |id: &str| {
            node_command(&UserCommand::Unban { node: 1, id: id.to_owned(), name: "bob".to_owned() }, |_| None).unwrap()
        };
        assert!(matches!(unban(&id).unwrap().command, Command::Unban(peer) if peer == NodeId([0xab; 32])));
        assert!(matches!(unban("10.0.0.1").unwrap().command, Command::UnbanAddress(_)));
        assert!(unban("ab").is_err());
        assert!(unban(&"ä".repeat(32)).is_err());
        assert_eq!(unban(&id).unwrap().description, "unbans bob");
        let ban = UserCommand::Ban { node: 2, name: id.clone(), id, duration: None };
        let ban = node_command(&ban, |_| None).unwrap().unwrap();
        assert!(matches!(ban.command, Command::Ban { time: None, .. }));
        assert_eq!((ban.node, ban.description.as_str()), (2, "bans abababab"));
        assert!(node_command(&UserCommand::Step, |_| None).is_none());
    }

    #[test]
    fn receiver_of_a_payment_is_called_as_the_user_does() {
        let account = "ab".repeat(32);
        let description = |name: &str| {
            let pay = UserCommand::Pay { node: 0, to: account.clone(), name: name.to_owned(), amount: 250, fee: 1 };
            node_command(&pay, |_| None).unwrap().unwrap().description
        };
        assert_eq!(description("bob"), "pays 2.50 coins to bob");
        assert_eq!(description(&account), "pays 2.50 coins to abababab");
    }
}
