//! Runs a single node in a session: starts it with its data directory, log and RPC server, and follows it until the shutdown.

use super::display::DisplayArguments;
use super::journal::Keeper;
use super::log::{self, EventLog, LogGuard};
use super::rpc::{free_address, public_address, start_for_node};
use super::situation::SituationArguments;
use super::traffic::{Traffic, parse_rate};
use super::{RunClock, Session, invitation, roster, signals, start_runtime, thread_count};
use crate::config::values::ChainName;
use crate::config::{Configuration, Settings, chain_spec, data_directories};
use crate::error::CliError;
use crate::output::{report, write_stderr};
use crate::rpc::{self, RpcServer};
use crate::shutdown::{Reason, Shutdown};
use crate::timer;
use clap::ValueEnum;
use rumormill_node::Node;
use rumormill_node::capture::Scope;
use rumormill_node::chain::limits::MAX_MEMORY_PLOT;
use rumormill_node::chain::{KeyPair, NodeId, PlotSource};
use rumormill_node::net::limits::{PENDING_DIALS, PENDING_INBOUND};
use rumormill_node::net::open_files;
use rumormill_node::net::{NodeClient, StartError, StopError, Upnp, Workers};
use rumormill_node::proto::{Command, Counters, Failure, ProtocolFactories};
use rumormill_node::store::plot_file::{self, PlotFile};
use rumormill_node::store::{DataDirectory, StoreError, identity};
use rumormill_node::util::lock;
use rumormill_scenario::class::{Follower, Instruction, Reporter};
use rumormill_scenario::state::model::{Abilities, LogLevel, RunKind, UserCommand};
use rumormill_scenario::state::{ConversationReader, Names, RunEvent, RunInfo, agent_with_name, default_name, diagnosis, tee};
use rumormill_scenario::values::format::plural;
use rumormill_scenario::{NodeClients, NodeCommand, node_command, system_time};
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// Intervals at which the node's counters are read, if somebody needs them.
const TRAFFIC_INTERVAL: Duration = Duration::from_secs(1);
const STATISTICS_INTERVAL: Duration = Duration::from_secs(10);

/// The part of the node that fails if records of the log are lost.
const LOG: &str = "log";

/// What concerns only this run of a node, and is no part of its configuration.
#[derive(Debug, clap::Args)]
pub(crate) struct OutputArguments {
    /// Record the run to a new file, for `rumormill replay`
    #[arg(long, value_name = "FILE")]
    record: Option<PathBuf>,
    /// Send peers this many small payments a second, as long as the node has more than 10 coins. Press T on the dashboard to
    /// start or stop them
    #[arg(long, value_name = "RATE", value_parser = parse_rate, allow_negative_numbers = true)]
    traffic: Option<f64>,
    /// Join a cluster that runs on sockets, and keep everything in memory. Give its data directory or process id, as shown on its
    /// dashboard
    #[arg(long, value_name = "DIR|PID")]
    cluster: Option<PathBuf>,
    #[command(flatten)]
    pub display: DisplayArguments,
}

/// The custom protocols of a node, and what they are told.
type NodeProtocols<'a> = (&'a ProtocolFactories, &'a SituationArguments);

pub(crate) fn run(
    configuration: Configuration,
    arguments: &OutputArguments,
    protocols: NodeProtocols<'_>,
    shutdown: Shutdown,
) -> Result<ExitCode, CliError> {
    let settings = &configuration.settings;
    let mut failures = Failures::default();
    failures.extend(diagnosis::CONFIGURATION, settings.warning());
    let without_upnp = "--upnp: this program was built without UPnP, so others can dial the node only if the port is forwarded. Build it \
                        with `cargo build --release --features upnp`";
    failures.extend(Failure::PORT_MAPPING, (settings.upnp && !cfg!(feature = "upnp")).then(|| without_upnp.to_owned()));
    arguments.display.check()?;
    failures.extend(diagnosis::OPEN_FILES, raise_file_limit(settings.max_inbound.0 + settings.max_outbound.0));
    let runtime = start_runtime(thread_count())?;
    // It stays `None` if nobody can ask what has happened, now or later.
    let mut journal = None;
    let result = runtime.block_on(run_node(configuration, arguments, failures, protocols, shutdown, &mut journal));
    if let (Err(error), Some(journal)) = (&result, journal) {
        journal.fail(error.to_string());
    }
    // Does not wait for a database that is still being opened or repaired: it survives that like a kill.
    runtime.shutdown_background();
    result
}

/// Parts of the node that do not work as the user wants, and why.
#[derive(Default)]
struct Failures(Vec<(&'static str, String)>);

impl Failures {
    /// Prints a failure, if there is one. It is also a problem of the node once that runs.
    fn extend(&mut self, part: &'static str, error: Option<String>) {
        error.iter().for_each(|error| write_stderr(format_args!("warning: {error}")));
        self.0.extend(error.map(|error| (part, error)));
    }
}

/// Raises the limit on open files for this many connections. Returns a warning if the system does not allow it.
fn raise_file_limit(connections: u64) -> Option<String> {
    let needed = connections + (PENDING_INBOUND + PENDING_DIALS) as u64 + open_files::BESIDE_CONNECTIONS;
    open_files::raise(needed).map(|allowed| {
        format!(
            "{connections} connections (--max-inbound plus --max-outbound) need up to {needed} open files, but this system allows \
             {allowed}. Raise the limit (ulimit -n {needed}, or LimitNOFILE= in a systemd unit), or allow fewer connections"
        )
    })
}

async fn run_node(
    configuration: Configuration,
    arguments: &OutputArguments,
    failures: Failures,
    protocols: NodeProtocols<'_>,
    shutdown: Shutdown,
    journal: &mut Option<Keeper>,
) -> Result<ExitCode, CliError> {
    signals::listen(shutdown.clone())?;
    let Some(started) = unless_shut_down(&shutdown, start(configuration, arguments, failures, protocols, journal)).await else {
        return Ok(shutdown.reason().map_or(ExitCode::SUCCESS, Reason::exit_code));
    };
    let RunningNode { node, name, mut session, log, rpc, mut instructions, mut follower } = started?;
    let (sender, mut commands) = mpsc::unbounded_channel();
    // The node may have stopped already.
    let on_command = move |command| drop(sender.send(command));
    session.show(
        &arguments.display,
        Abilities { peers: true, traffic: true, ..Abilities::default() },
        on_command,
        shutdown.clone(),
    )?;
    let reads_traffic = session.reads_traffic();

    let mut shut_down = pin!(shutdown.wait());
    let mut traffic = timer::every(TRAFFIC_INTERVAL, Instant::now());
    let mut statistics = timer::every(STATISTICS_INTERVAL, Instant::now() + STATISTICS_INTERVAL);
    let mut payments = Traffic::new(arguments.traffic);
    if payments.is_on() {
        session.outputs.control(RunEvent::SamplePayments { is_on: true });
    }
    let mut conversation: Option<ConversationReader> = None;
    let mut listening = timer::every(ConversationReader::INTERVAL, Instant::now());
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => break reason,
            Some(command) = commands.recv() => {
                let text = match command {
                    UserCommand::ToggleTraffic => {
                        let text = format!("{name} {}", payments.toggle());
                        session.outputs.control(RunEvent::SamplePayments { is_on: payments.is_on() });
                        Some(text)
                    }
                    UserCommand::Mine { blocks, .. } => {
                        for _ in 0..blocks {
                            node.command(Command::MineBlock);
                        }
                        Some(format!("{name} mines {}", plural(blocks.into(), "block", "blocks")))
                    }
                    UserCommand::Listen(link) => {
                        conversation = link.map(|(node, peer)| ConversationReader::new(node, peer));
                        listening.reset_immediately();
                        None
                    }
                    _ => handle_command(&node, &name, &command),
                };
                if let Some(text) = text {
                    session.outputs.control(RunEvent::Notice { text });
                }
            }
            Some(instruction) = instructions.recv() => match instruction {
                Instruction::Show(control) => session.outputs.control(control),
                Instruction::Follow { dashboard, orders } => follower.follow(&node, dashboard, *orders),
            },
            _ = listening.tick(), if conversation.is_some() => {
                if let Some(news) = conversation.as_mut().and_then(|reader| reader.poll(|query| Some(node.capture()?.read(query)))) {
                    session.outputs.control(news);
                }
            }
            _ = traffic.tick(), if reads_traffic => node.command(Command::Read(Counters::Traffic)),
            _ = statistics.tick() => node.command(Command::Read(Counters::Statistics)),
            () = payments.due() => drop(unless_shut_down(&shutdown, payments.pay(&node)).await),
        }
    };
    // The files of the server are in the data directory, which another node can take once this one has stopped.
    rpc.iter().for_each(RpcServer::withdraw);
    let last_commit = node.stop().await;
    let failure = shutdown.failure().map(str::to_owned).or_else(|| last_commit.as_ref().err().map(ToString::to_string));
    if let (Some(journal), Some(cause)) = (journal.take(), failure) {
        journal.fail(cause);
    }
    if let Some(rpc) = rpc {
        if session.outputs.state.as_ref().is_some_and(|run| run.flush()) {
            // Watchers tell a clean stop from a crash by the last event.
            tokio::time::sleep(rpc::limits::CLOSE_TIMEOUT).await;
        }
        rpc.stop();
    }
    if let Some(last) = session.close(system_time()) {
        report::print_summary(&last, log.as_ref().map(|log| log.directory.as_path()), arguments.record.as_deref());
    }
    exit_code(reason, last_commit)
}

struct RunningNode {
    node: Node,
    /// What the dashboard calls it.
    name: String,
    session: Session,
    log: Option<LogGuard>,
    rpc: Option<RpcServer>,
    /// From the dashboard that it joined.
    instructions: mpsc::UnboundedReceiver<Instruction>,
    follower: Follower,
}

/// Returns `None` if the shutdown comes first.
async fn unless_shut_down<T>(shutdown: &Shutdown, work: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        _ = shutdown.wait() => None,
        result = work => Some(result),
    }
}

/// Opens the store and starts the node. The journal is opened first, so that it can record why that fails.
async fn start(
    configuration: Configuration,
    arguments: &OutputArguments,
    mut failures: Failures,
    (protocols, situation): NodeProtocols<'_>,
    journal: &mut Option<Keeper>,
) -> Result<RunningNode, CliError> {
    let settings = &configuration.settings;
    let cluster = arguments.cluster.as_deref().map(invitation::accept).transpose()?;
    // The node's own data directory has another chain.
    let directory = if settings.ephemeral || cluster.is_some() { None } else { Some(open_directory(settings)?) };
    let keys = match &directory {
        Some(directory) => identity::load_or_create(&directory.key_file())?,
        None => identity::generate()?,
    };
    // Before this run adds to the log.
    let last_lines = directory.as_ref().map(|directory| log::last_lines(directory.path())).unwrap_or_default();
    let log = arguments.display.open_log(directory.as_ref().map(DataDirectory::path));
    failures.extend(LOG, log.as_ref().err().map(|error| format!("the node runs without a log file: {error}")));
    let log = log.ok().flatten();

    let name =
        |unnamed: fn(&NodeId) -> String| settings.name.as_ref().map_or_else(|| unnamed(&keys.node_id()), |name| name.0.clone());
    let (title, nodes) = (name(default_name), vec![name(default_name)]);
    let transport = cluster.as_ref().map_or(settings.transport, |cluster| cluster.transport);
    let spec =
        cluster.as_ref().map_or_else(|| chain_spec(settings.chain, settings.network.as_ref()).into(), |it| Arc::clone(&it.spec));
    let info = RunInfo {
        title,
        start: system_time(),
        speed_percent: 100,
        nodes,
        kind: RunKind::Node,
        has_streams: !spec.more_streams.is_empty(),
        transport: Some(transport.name().to_owned()),
        chain: settings.chain.to_possible_value().filter(|_| cluster.is_none()).map(|chain| chain.get_name().to_owned()),
        network: settings.network.as_ref().filter(|_| cluster.is_none()).map(ToString::to_string),
        ..RunInfo::default()
    };
    let mut names = Names::of_run(&RunInfo { nodes: vec![name(NodeId::short)], ..info.clone() });
    let (failed, recording_failed) = oneshot::channel();
    // The node may have stopped already.
    let on_failure = move |error: &str| drop(failed.send(error.to_owned()));
    let rpc = settings.rpc_address();
    // The journal is a part of the state.
    let has_state = rpc.is_some() || settings.join.is_some() || directory.is_some();
    let (record, clock) = (arguments.record.as_deref(), RunClock::default());
    let mut session = Session::new(info, clock, &arguments.display, record, has_state, on_failure)?;
    session.survives_lost_lines = true;
    if let Some(run) = session.outputs.state.clone() {
        let outputs = Arc::clone(&session.outputs);
        let keeper =
            Keeper::start(Arc::clone(&run), directory.as_ref().map(DataDirectory::path), move |control| outputs.control(control));
        *journal = Some(keeper.map_err(CliError::thread)?);
        super::journal::show_last_lines(&run, last_lines);
    }
    if let Some(cluster) = &cluster {
        names.set_peers(&cluster.names);
        session.outputs.control(RunEvent::PeerNames { names: cluster.names.clone() });
    }
    let mut sinks = session.outputs.sinks();
    if log.is_some() {
        let events = Mutex::new(EventLog::new(names));
        sinks.push(Arc::new(move |event| lock(&events).add(event)));
    }
    if cluster.is_none() {
        sinks.push(invitation::advise(tee(sinks.clone())));
    }
    let miner_threads = NonZeroUsize::new(settings.miner_threads.0 as usize).unwrap_or(NonZeroUsize::MIN);
    let mut config = configuration.protocol();
    // They are read for those who need them.
    config.timing.report = (Duration::ZERO, Duration::ZERO);
    config.reports_transfers = true;
    config.reports_peer_messages = true;
    if let Some(name) = &settings.name {
        config.agent = agent_with_name(&config.agent, &name.0);
    }
    let plot = if settings.chain == ChainName::Space { open_plot(settings, directory.as_ref(), &keys)? } else { None };
    if let Some((mining, plot)) = config.mining.as_mut().zip(plot.as_ref()) {
        // An entry finds as many blocks as a try per second.
        mining.tries_per_second = plot.entries();
    }
    if settings.chain == ChainName::Space
        && plot.is_none()
        && config.mining.is_some_and(|mining| mining.tries_per_second > MAX_MEMORY_PLOT)
    {
        write_stderr(format_args!(
            "warning: a plot in memory has only {MAX_MEMORY_PLOT} entries. Make a larger one with `rumormill plot`"
        ));
    }
    let follower = Follower::new(config.mining);
    let (listen, occupied) = free_address(settings.listen_address()).await;
    failures.extend("port", occupied);
    if cfg!(windows) && settings.hole_punching && !listen.ip().is_loopback() {
        let text =
            "there is no hole punching on Windows: behind a router, this node has only the peers that it can dial".to_owned();
        write_stderr(format_args!("{text}"));
        session.outputs.control(RunEvent::Log { level: LogLevel::Info, node: Some(0), target: "net".to_owned(), text });
    }
    situation.warning(keys.node_id()).iter().for_each(|warning| write_stderr(format_args!("warning: {warning}")));
    let in_cluster = cluster.as_ref().map(|cluster| cluster.names.iter().map(|(id, _)| *id).collect());
    config.situation = Some(Arc::new(situation.of(name(default_name), in_cluster.unwrap_or_else(|| vec![keys.node_id()]))));
    config.bootstrap.extend(cluster.map(|cluster| cluster.address));
    let mut builder = Node::builder(spec)
        .config(config)
        .miner_threads(miner_threads)
        .keys(keys.clone())
        .transport(transport)
        .listen(listen)
        .event_sink(0, tee(sinks))
        .workers(Workers::new(thread_count()));
    if let Some(plot) = plot {
        builder = builder.plot(Arc::new(plot));
    }
    if session.format.is_none() || rpc.is_some() {
        builder = builder.capture(Scope::All);
    }
    // Whoever has the state can be watched.
    let is_watched = session.outputs.records_state() || arguments.display.shows_messages();
    if let Some(behavior) = if is_watched { protocols.clone().traced() } else { protocols.clone() }.behavior(None) {
        builder = builder.behavior(behavior);
    }
    let (instruct, instructions) = mpsc::unbounded_channel();
    if let Some(run) = session.outputs.state.clone().filter(|_| settings.join.is_some()) {
        // The node may have stopped already.
        builder =
            builder.protocol(Reporter::new(run, settings.join.clone(), move |instruction| drop(instruct.send(instruction))));
    }
    let data_directory = directory.as_ref().map(|directory| directory.path().to_owned());
    if let Some(directory) = directory {
        builder = builder.data_directory(directory);
    }
    if settings.upnp && cfg!(feature = "upnp") {
        builder = builder.upnp(Upnp::default());
    }
    let node = builder.spawn().await.map_err(|error| start_error(&error))?;
    let rpc = match rpc.zip(session.outputs.state.clone()) {
        Some((listen, run)) => {
            let nodes = NodeClients::default();
            nodes.insert(0, NodeClient::clone(&node));
            let set_log_level = log.as_ref().map(LogGuard::level_setter);
            let context = rpc::Context { run, nodes, commands: None, set_log_level, is_readonly: false };
            start_for_node(listen, context, settings, &node, data_directory.as_deref())?
        }
        None => None,
    };

    if let Some((directory, address)) = data_directory.zip(rpc.as_ref().and(public_address(settings, &node))) {
        let RunInfo { chain, network, .. } = session.info.clone();
        let entry = roster::Entry {
            name: settings.name.as_ref().map(|name| name.0.clone()),
            id: node.id(),
            address: rpc::reachable(address),
            directory: std::path::absolute(&directory).unwrap_or(directory),
            chain,
            network,
        };
        // The node also runs if the list cannot be written, as in a container with a read-only file system.
        let _ = entry.add(system_time());
    }

    let client = NodeClient::clone(&node);
    tokio::spawn(async move {
        if let Ok(error) = recording_failed.await {
            client.command(Command::Report { part: "recording".into(), error: Some(error) });
        }
    });
    if let Some(log) = &log {
        let (client, mut failure) = (NodeClient::clone(&node), log.failure.clone());
        tokio::spawn(async move {
            while failure.changed().await.is_ok() {
                let error = failure.borrow_and_update().clone();
                client.command(Command::Report { part: LOG.into(), error });
            }
        });
    }
    for (part, error) in failures.0 {
        node.command(Command::Report { part: part.into(), error: Some(error) });
    }
    let port = node.address().filter(|_| settings.name.is_none()).map(|address| format!(":{}", address.port()));
    let name = port.unwrap_or_else(|| name(NodeId::short));
    Ok(RunningNode { node, name, session, log, rpc, instructions, follower })
}

/// Opens the plot that is given or in the data directory, if there is one.
fn open_plot(settings: &Settings, directory: Option<&DataDirectory>, keys: &KeyPair) -> Result<Option<PlotFile>, CliError> {
    let given = settings.plot.as_ref().map(PathBuf::from);
    let found = directory.map(|directory| plot_file::default_path(directory.path())).filter(|path| path.exists());
    let Some(path) = given.or(found) else { return Ok(None) };
    let plot = PlotFile::open(&path).map_err(|error| CliError::Usage(format!("--plot {error}")))?;
    if plot.runs() == 0 {
        let error = format!("--plot {}: it is not finished. Run `rumormill plot` again to continue", path.display());
        return Err(CliError::Usage(error));
    }
    if plot.miner() != keys.account_id() {
        let owner = plot.miner().short();
        return Err(CliError::Usage(format!(
            "--plot {}: it belongs to another node, {owner}. Make one with `rumormill plot`",
            path.display()
        )));
    }
    Ok(Some(plot))
}

/// Names the argument to change.
fn start_error(error: &StartError) -> CliError {
    CliError::Runtime(match error {
        StartError::Listen { .. } => format!("PORT or --listen: {error}"),
        StartError::Upnp(_) => format!("--upnp: {error}"),
        StartError::Store(_) | StartError::Secure(_) | StartError::System(_) => error.to_string(),
        StartError::Restore(_) => format!(
            "{error}. `rumormill store reset` moves the stored chain aside and keeps the key; or choose another --data-dir"
        ),
    })
}

fn exit_code(reason: Reason, stopped: Result<(), StopError>) -> Result<ExitCode, CliError> {
    stopped.map(|()| reason.exit_code()).map_err(|error| CliError::Runtime(error.to_string()))
}

/// Runs a command from the dashboard. Returns a message about the result.
fn handle_command(node: &Node, name: &str, command: &UserCommand) -> Option<String> {
    Some(match node_command(command, |_| None)? {
        Ok(NodeCommand { command, description, .. }) => {
            node.command(command);
            format!("{name} {description}")
        }
        Err(error) => error,
    })
}

/// The id of the node with these settings. Creates its key if it has none.
pub(crate) fn stored_id(settings: &Settings) -> Result<NodeId, CliError> {
    if settings.ephemeral {
        return Err(CliError::Usage("--print-id: an ephemeral node has another id at each start. Omit --ephemeral".to_owned()));
    }
    Ok(identity::load_or_create(&open_directory(settings)?.key_file())?.node_id())
}

fn open_directory(settings: &Settings) -> Result<DataDirectory, StoreError> {
    match &settings.data_dir {
        Some(data_dir) => DataDirectory::open(Path::new(data_dir)),
        None => DataDirectory::open_first(&data_directories(settings.network.as_ref(), settings.port)?),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn shutdown_interrupts_a_slow_start() {
        let shutdown = Shutdown::new();
        shutdown.trigger(Reason::Signal);
        assert_eq!(unless_shut_down(&shutdown, std::future::pending::<()>()).await, None);
        assert_eq!(unless_shut_down(&Shutdown::new(), async { 7 }).await, Some(7));
    }

    #[test]
    fn failed_last_commit_is_an_error() {
        assert!(exit_code(Reason::Signal, Ok(())).is_ok());
        let error = exit_code(Reason::Signal, Err(StopError::new("no space left"))).unwrap_err();
        assert_eq!(error.exit_code(), ExitCode::from(1));
        assert!(error.to_string().contains("no space left"), "{error}");
    }
}
