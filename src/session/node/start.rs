//! Starts a node, then its RPC server, and then its dashboard or printed lines.

use super::NodeProtocols;
use super::commands::tap_changes;
use super::open::{Home, NodeSession};
use super::plan::{Plot, StartPlan};
use crate::error::CliError;
use crate::local::{reachable, roster, stop_request};
use crate::output::write_stderr;
use crate::rpc::{self, RpcServer};
use crate::session::log::LogGuard;
use crate::session::rpc::{claim_peer_port, public_address, start_for_node};
use crate::session::situation::SituationArguments;
use crate::session::thread_count;
use crate::shutdown::Shutdown;
use rumormill_node::Node;
use rumormill_node::capture::Scope;
use rumormill_node::chain::limits::MAX_MEMORY_PLOT;
use rumormill_node::chain::{KeyPair, NodeId, PlotSource};
use rumormill_node::net::{NodeBuilder, NodeClient, StartError, Upnp, Workers};
use rumormill_node::proto::{Config, NodeEvent, ProtocolFactories};
use rumormill_node::store::limits::CHAIN_FILE;
use rumormill_node::store::plot_file::{self, PlotFile};
use rumormill_scenario::class::{Follower, Instruction, Reporter};
use rumormill_scenario::run::{DeletionWatch, NodeClients, OwnFaults, system_time};
use rumormill_scenario::state::control::{Capability, HostCommand};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

pub(super) struct RunningNode {
    pub node: Node,
    pub rpc: Option<RpcServer>,
    /// The commands from the node's own dashboard.
    pub commands: UnboundedReceiver<HostCommand>,
    /// The node's events about its bans and its mining, which affect the list of active faults.
    pub changes: UnboundedReceiver<NodeEvent>,
    /// The instructions from the teacher's dashboard, if the node has joined a class.
    pub instructions: UnboundedReceiver<Instruction>,
    /// Carries out the orders from the teacher's dashboard on the node.
    pub follower: Follower,
}

pub(super) async fn start(
    plan: &StartPlan<'_>,
    home: Home,
    protocols: NodeProtocols<'_>,
    session: &mut NodeSession,
    shutdown: &Shutdown,
) -> Result<RunningNode, CliError> {
    let id = home.keys.node_id();
    let directory = home.path().map(Path::to_owned);
    let plot = open_plot(plan, &home)?;

    let (listen, why_elsewhere) = claim_peer_port(plan.listen).await;
    if let Some(error) = why_elsewhere {
        session.failures.add("port", error);
    }

    let config = complete_config(plan, id, plot.as_ref(), protocols.situation);
    let follower = Follower::new(config.mining);
    let keys = home.keys.clone();
    let (sink, changes) = tap_changes(session.sink(plan, &id));
    let builder = builder(plan, home, plot).config(config).listen(listen).event_sink(0, sink);
    let builder = with_protocols(builder, plan, protocols.factories, keys);
    let (builder, instructions) = with_class(builder, plan, session);
    let node = builder.spawn().await.map_err(|error| start_error(&error))?;

    if let Some(deletion) =
        directory.as_deref().and_then(|directory| DeletionWatch::new(directory, CHAIN_FILE))
    {
        tokio::spawn(deletion.report_to(NodeClient::clone(&node)));
    }

    let rpc = start_rpc(plan, &node, session, directory.as_deref())?;
    if let Some(directory) = directory
        && rpc.is_some()
    {
        add_to_roster(plan, &node, directory);
    }
    if let Some(server) = &rpc {
        stop_request::listen_in_list(server.listing(), shutdown.clone())?;
    }
    session.failures.report_to(&node, session.log.as_ref());

    let (sender, commands) = unbounded_channel();
    // Sending fails if the node has stopped already, which is harmless.
    let on_command = move |command| drop(sender.send(command));
    session.shared.show(&plan.session, plan.host(), on_command, shutdown.clone())?;

    Ok(RunningNode { node, rpc, commands, changes, instructions, follower })
}

/// Opens the plot file, if the node mines with one.
fn open_plot(plan: &StartPlan<'_>, home: &Home) -> Result<Option<PlotFile>, CliError> {
    let path = match &plan.plot {
        Plot::Unused => return Ok(None),
        Plot::Given(path) => Some(path.clone()),
        Plot::Default => home.path().map(plot_file::default_path).filter(|path| path.exists()),
    };
    let Some(path) = path else {
        if plan.config.mining.is_some_and(|mining| mining.tries_per_second > MAX_MEMORY_PLOT) {
            write_stderr(format_args!(
                "warning: a plot in memory has only {MAX_MEMORY_PLOT} entries. Make a larger one \
                 with `rumormill plot`"
            ));
        }
        return Ok(None);
    };

    let plot = PlotFile::open(&path).map_err(|error| CliError::Usage(format!("--plot {error}")))?;
    let error = if plot.runs() == 0 {
        "it is not finished. Run `rumormill plot` again to continue".to_owned()
    } else if plot.miner() != home.keys.account_id() {
        format!(
            "it belongs to another node, {}. Make one with `rumormill plot`",
            plot.miner().short()
        )
    } else {
        return Ok(Some(plot));
    };
    Err(CliError::Usage(format!("--plot {}: {error}", path.display())))
}

/// Adds what depends on the node's id and plot to the planned configuration.
fn complete_config(
    plan: &StartPlan<'_>,
    id: NodeId,
    plot: Option<&PlotFile>,
    situation: &SituationArguments,
) -> Config {
    let mut config = plan.config.clone();

    if let Some(mining) = &mut config.mining
        && let Some(plot) = plot
    {
        // Each plot entry finds as many blocks as one hash per second.
        mining.tries_per_second = plot.entries();
    }

    if let Some(warning) = situation.warning(id) {
        write_stderr(format_args!("warning: {warning}"));
    }
    let default_members = match plan.network.members.as_slice() {
        [] => vec![id],
        members => members.iter().map(|(id, _)| *id).collect(),
    };
    config.situation = Some(Arc::new(situation.of(plan.name_for(&id), default_members)));
    config
}

fn builder(plan: &StartPlan<'_>, home: Home, plot: Option<PlotFile>) -> NodeBuilder {
    let mut builder = Node::builder(Arc::clone(&plan.network.spec))
        .transport(plan.network.transport)
        .keys(home.keys)
        .miner_threads(plan.miner_threads)
        .workers(Workers::new(thread_count()));

    if let Some(directory) = home.directory {
        builder = builder.data_directory(directory);
    }
    if let Some(plot) = plot {
        builder = builder.plot(Arc::new(plot));
    }
    if plan.captures_messages() {
        builder = builder.capture(Scope::All);
    }
    if plan.uses_upnp {
        builder = builder.upnp(Upnp::default());
    }
    builder
}

fn with_protocols(
    builder: NodeBuilder,
    plan: &StartPlan<'_>,
    mut factories: ProtocolFactories,
    keys: KeyPair,
) -> NodeBuilder {
    if plan.session.shows_messages() {
        factories = factories.traced();
    }
    let can_misbehave = plan.host().can(Capability::Misbehavior) && plan.session.has_dashboard();
    match factories.behavior(can_misbehave.then(|| OwnFaults::behavior(keys))) {
        Some(behavior) => builder.behavior(behavior),
        None => builder,
    }
}

/// Adds the protocol that reports to the teacher's dashboard, if the node joins a class. Also
/// returns the channel of the teacher's instructions, which stays empty for other nodes.
fn with_class(
    mut builder: NodeBuilder,
    plan: &StartPlan<'_>,
    session: &NodeSession,
) -> (NodeBuilder, UnboundedReceiver<Instruction>) {
    let (sender, instructions) = unbounded_channel();
    if let Some(dashboard) = &plan.class
        && let Some(run) = session.shared.outputs.state.clone()
    {
        // Sending fails if the node has stopped already, which is harmless.
        let instruct = move |instruction| drop(sender.send(instruction));
        builder = builder.protocol(Reporter::new(run, Some(dashboard.clone()), instruct));
    }
    (builder, instructions)
}

/// Converts a node's startup error into a message that names the argument to change.
fn start_error(error: &StartError) -> CliError {
    CliError::Runtime(match error {
        StartError::Listen { .. } => format!("PORT or --listen: {error}"),
        StartError::Upnp(_) => format!("--upnp: {error}"),
        StartError::Store(_) | StartError::Secure(_) | StartError::System(_) => error.to_string(),
        StartError::Restore(_) => format!(
            "{error}. `rumormill store reset` moves the stored chain aside and keeps the key; or \
             choose another --data-dir"
        ),
    })
}

fn start_rpc(
    plan: &StartPlan<'_>,
    node: &Node,
    session: &NodeSession,
    directory: Option<&Path>,
) -> Result<Option<RpcServer>, CliError> {
    let Some((listen, run)) = plan.rpc.zip(session.shared.outputs.state.clone()) else {
        return Ok(None);
    };

    let nodes = NodeClients::default();
    nodes.insert(0, NodeClient::clone(node));
    let set_log_level = session.log.as_ref().map(LogGuard::level_setter);
    let context = rpc::RpcContext { run, nodes, commands: None, set_log_level, is_readonly: false };
    start_for_node(listen, context, plan.name.clone(), plan.listen, node, directory)
}

/// Lets `status` and `watch` find the node, even after it has stopped.
fn add_to_roster(plan: &StartPlan<'_>, node: &Node, directory: PathBuf) {
    let Some(address) = public_address(plan.listen, node) else { return };
    let entry = roster::Entry {
        name: plan.name.clone(),
        id: node.id(),
        address: reachable(address),
        directory: std::path::absolute(&directory).unwrap_or(directory),
        chain: plan.network.chain_name.clone(),
        network: plan.network.name.clone(),
    };
    // The node also runs if the list cannot be written, as in a container with a read-only file
    // system.
    let _ = entry.add(system_time());
}
