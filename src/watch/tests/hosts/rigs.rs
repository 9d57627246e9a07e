//! Each host as its session sets it up, without a dashboard.

use crate::rpc::{ListenAddress, RpcContext, RpcDirectory, RpcServer};
use crate::session::Outputs;
use crate::session::node::commands::{NodeHost, tap_changes};
use crate::session::node::practice::PracticePlan;
use crate::watch::commands::WatchHost;
use crate::watch::remote_nodes::{RemoteNodes, pass_on};
use crate::watch::teacher::Teacher;
use crate::watch::tests::{now, wait_until};
use crate::watch::{NodeCommands, follow};
use rumormill_node::chain::{ChainSpec, KeyPair};
use rumormill_node::net::{NodeClient, Transport};
use rumormill_node::proto::{Command, Config, Mining, NodeEvent};
use rumormill_node::store::MemoryStore;
use rumormill_node::{Node, Simulation};
use rumormill_scenario::Preset;
use rumormill_scenario::class::{Aggregator, Class, Members};
use rumormill_scenario::recording::{Player, Reader};
use rumormill_scenario::run::{BrowserHost, LiveSimulation, NodeClients, OwnFaults};
use rumormill_scenario::state::control::{Answer, ClassTopology, Host, HostCommand, Refusal};
use rumormill_scenario::state::model::{LogLevel, Snapshot};
use rumormill_scenario::state::{RunEvent, RunInfo, RunKind, tee};
use std::cell::Cell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::sync::mpsc::UnboundedReceiver;

/// The hashes per second of n0, which differ from the default.
pub(super) const RATE: u64 = 500;
/// The time between two looks for a command's effect.
const STEP: Duration = Duration::from_millis(50);

const PRESET: &str = "
    title = ''
    about = ''
    seed = 1
    engine = 'simulation'
    nodes = { count = 2, mining = { nodes = 'n0', block_time = '10s', tries_per_second = 500 } }
    topology.kind = 'mesh'";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Cluster,
    Node,
    Watch,
    Class,
    Browser,
    Replay,
}

fn config() -> Config {
    Config {
        mining: Some(Mining { tries_per_second: RATE }),
        reports_transfers: true,
        ..Config::default()
    }
}

fn outputs(kind: RunKind, nodes: &[&str]) -> Arc<Outputs> {
    let nodes = nodes.iter().map(|&name| name.to_owned()).collect();
    Arc::new(Outputs::with_state(RunInfo { nodes, start: now(), kind, ..RunInfo::default() }))
}

fn snapshot(outputs: &Outputs) -> Arc<Snapshot> {
    outputs.state.as_ref().unwrap().snapshot()
}

/// Starts a node on loopback. Also returns its reports of bans and mining.
async fn start_node(outputs: &Outputs) -> (Node, UnboundedReceiver<NodeEvent>) {
    let keys = KeyPair::from_seed([1; 32]);
    let (sink, changes) = tap_changes(tee(outputs.sinks()));
    let builder = Node::builder(ChainSpec::lab())
        .config(config())
        .keys(keys.clone())
        .behavior(OwnFaults::behavior(keys));
    let node = builder.listen(([127, 0, 0, 1], 0)).event_sink(0, sink).spawn().await.unwrap();

    wait_until("the node runs", || snapshot(outputs).nodes[0].is_running()).await;
    (node, changes)
}

fn start_cluster() -> LiveSimulation {
    LiveSimulation::start(
        Preset::parse("pair", PRESET).unwrap(),
        None,
        Rc::new(|_, _, _| Ok("saved".to_owned())),
    )
}

fn advance(run: &mut LiveSimulation, by: Duration) {
    let elapsed = run.snapshot(Duration::ZERO).clock.elapsed;
    run.skip_to(elapsed + by);
    while run.is_skipping() {
        run.turn();
    }
}

/// What a [`Rig`] borrows.
pub(super) struct Parts {
    kind: Kind,
    /// Where the events of n0 go.
    outputs: Arc<Outputs>,
    node: Option<Node>,
    changes: Cell<Option<UnboundedReceiver<NodeEvent>>>,
    server: Option<(RpcServer, TempDir)>,
}

impl Parts {
    pub(super) async fn start(kind: Kind) -> Self {
        let has_own_session = matches!(kind, Kind::Node | Kind::Watch);
        let outputs =
            outputs(if has_own_session { RunKind::Node } else { RunKind::Experiment }, &["n0"]);
        if !has_own_session {
            return Self { kind, outputs, node: None, changes: Cell::new(None), server: None };
        }

        let (node, changes) = start_node(&outputs).await;
        let nodes = NodeClients::default();
        nodes.insert(0, NodeClient::clone(&node));

        let directory = tempfile::tempdir().unwrap();
        let listener =
            ListenAddress { address: ([127, 0, 0, 1], 0).into(), any_port: true }.bind().unwrap();
        let run = outputs.state.clone().unwrap();
        let context =
            RpcContext { run, nodes, commands: None, set_log_level: None, is_readonly: false };
        let server = RpcServer::start(
            listener,
            node.address(),
            RpcDirectory::of_node(directory.path()),
            context,
        )
        .unwrap();
        Self {
            kind,
            outputs,
            node: Some(node),
            changes: Cell::new(Some(changes)),
            server: Some((server, directory)),
        }
    }

    pub(super) async fn rig(&self) -> Rig<'_> {
        match self.kind {
            Kind::Cluster => {
                let mut run = start_cluster();
                advance(&mut run, Duration::from_secs(1));
                Rig { outputs: &self.outputs, inner: Inner::Cluster(Box::new(run)) }
            }
            Kind::Node => self.own_dashboard(Host::single_node()),
            Kind::Watch => {
                Rig { outputs: &self.outputs, inner: Inner::Watch(self.watcher().await) }
            }
            Kind::Class => Rig { outputs: &self.outputs, inner: self.class().await },
            Kind::Browser => Rig { outputs: &self.outputs, inner: self.browser() },
            Kind::Replay => {
                Rig { outputs: &self.outputs, inner: Inner::Replay(Box::new(replay())) }
            }
        }
    }

    pub(super) fn own_dashboard(&self, host: Host) -> Rig<'_> {
        let practice = PracticePlan {
            spec: ChainSpec::lab().into(),
            transport: Transport::default(),
            max_inbound: 1,
            is_pruned: false,
        };
        let host = NodeHost::new(
            host,
            self.node.as_ref().unwrap(),
            "n0".to_owned(),
            None,
            practice,
            &self.outputs,
        );
        Rig {
            outputs: &self.outputs,
            inner: Inner::Node(Box::new(host), self.changes.take().unwrap()),
        }
    }

    async fn watcher(&self) -> WatchHost {
        let outputs = outputs(RunKind::Watch, &[]);
        let events = tee(outputs.sinks());
        let for_records = Arc::clone(&outputs);
        let aggregator =
            Aggregator::new(move |record| pass_on(record, &events, &for_records), 0, now);

        let (_, directory) = self.server.as_ref().unwrap();
        let commands = NodeCommands::default();
        tokio::spawn(follow(
            directory.path().to_str().unwrap().to_owned(),
            None,
            aggregator.clone(),
            commands.clone(),
        ));
        wait_until("the watcher sees n0", || {
            snapshot(&outputs).nodes.iter().any(|node| node.is_running() && node.name == "n0")
        })
        .await;
        WatchHost { host: Host::watch(false), commands, aggregator, outputs }
    }

    async fn class(&self) -> Inner<'_> {
        let (node, _) = start_node(&self.outputs).await;
        self.outputs.control(RunEvent::Ranking { places: Vec::new() });

        let outputs = Arc::clone(&self.outputs);
        let aggregator = Aggregator::new(|_| {}, 1, now);
        let class = Class::new(Members::default(), ClassTopology::Free, outputs.start);
        let remote = RemoteNodes::new(Host::class(), Vec::new(), None, aggregator.clone());
        let teacher = Teacher { node, class, remote, report: None, outputs: Arc::clone(&outputs) };
        Inner::Class(
            Box::new(teacher),
            WatchHost {
                host: Host::class(),
                commands: NodeCommands::default(),
                aggregator,
                outputs,
            },
        )
    }

    fn browser(&self) -> Inner<'_> {
        let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
        simulation.start_at(self.outputs.start);
        simulation.set_events(tee(self.outputs.sinks()));
        simulation.add_stopped(
            config(),
            KeyPair::from_seed([1; 32]),
            Box::new(MemoryStore::default()),
        );
        simulation.restart(0).unwrap();
        // The table can't have a page mine, but it needs coins for the payment.
        simulation.command(0, Command::MineBlock);
        while simulation.node(0).unwrap().ledger().tip().height == 0 {
            simulation.run_for(STEP);
        }
        Inner::Browser(BrowserHost::new("n0".to_owned()), Box::new(simulation))
    }
}

impl Drop for Parts {
    fn drop(&mut self) {
        if let Some((server, _directory)) = self.server.take() {
            server.stop();
        }
    }
}

fn replay() -> Player {
    let mut run = start_cluster();
    run.record();
    advance(&mut run, Duration::from_secs(5));

    let bytes: Arc<[u8]> = run.take_recording().into();
    Player::new(|| Reader::from_bytes(Arc::clone(&bytes)), LogLevel::Info).unwrap()
}

/// A host that a test can command, and whose n0 it can watch.
pub(super) struct Rig<'a> {
    outputs: &'a Outputs,
    inner: Inner<'a>,
}

enum Inner<'a> {
    Cluster(Box<LiveSimulation>),
    Node(Box<NodeHost<'a>>, UnboundedReceiver<NodeEvent>),
    Watch(WatchHost),
    Class(Box<Teacher>, WatchHost),
    Browser(BrowserHost, Box<Simulation>),
    Replay(Box<Player>),
}

impl Rig<'_> {
    pub(super) fn host(&mut self) -> Host {
        let run = match &mut self.inner {
            Inner::Cluster(run) => run.snapshot(Duration::ZERO),
            Inner::Replay(player) => player.snapshot(),
            Inner::Node(..) => return Host::single_node(),
            Inner::Watch(watcher) | Inner::Class(_, watcher) => return watcher.host,
            Inner::Browser(..) => return Host::browser_node(),
        };
        run.host
    }

    /// The state as the host's dashboard has it.
    pub(super) fn snapshot(&mut self) -> Arc<Snapshot> {
        match &mut self.inner {
            Inner::Cluster(run) => run.snapshot(Duration::ZERO),
            Inner::Replay(player) => player.snapshot(),
            Inner::Watch(watcher) => snapshot(&watcher.outputs),
            Inner::Node(..) | Inner::Class(..) | Inner::Browser(..) => snapshot(self.outputs),
        }
    }

    pub(super) async fn perform(&mut self, command: HostCommand) -> Option<Answer> {
        match &mut self.inner {
            Inner::Cluster(run) => {
                let before = run.snapshot(Duration::ZERO);
                run.perform(command);
                let after = run.snapshot(Duration::ZERO);
                let answer = after
                    .host_status
                    .answers_after(before.host_status.answer_count)
                    .first()
                    .cloned();
                answer.or_else(|| refusal_in_notice(&after, "only in a replay"))
            }
            Inner::Node(host, changes) => {
                while let Ok(event) = changes.try_recv() {
                    host.observe(&event);
                }
                host.perform(command).await
            }
            Inner::Watch(watcher) => watcher.perform(&command).await,
            Inner::Class(teacher, watcher) => match teacher.perform_here(&command).await {
                Some(answer) => Some(answer),
                None => watcher.perform(&command).await,
            },
            Inner::Browser(host, simulation) => host.perform(command, simulation),
            Inner::Replay(player) => {
                player.perform(&command).unwrap();
                player.advance(Duration::ZERO).unwrap();
                refusal_in_notice(&player.snapshot(), "a replay cannot be changed")
            }
        }
    }

    pub(super) async fn pass_time(&mut self) {
        match &mut self.inner {
            Inner::Cluster(run) => advance(run, STEP),
            Inner::Browser(_, simulation) => simulation.run_for(STEP),
            _ => tokio::time::sleep(STEP).await,
        }
    }
}

/// A replay answers only with a notice, and so does a cluster whose pace is to change.
fn refusal_in_notice(run: &Snapshot, reason: &'static str) -> Option<Answer> {
    let (_, text) = run.notice.as_ref()?;
    (text == reason).then_some(Err(Refusal::Unsupported(reason)))
}
