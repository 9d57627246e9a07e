//! The session of `rumormill watch`: merges the events of remote nodes and of a class, and passes the commands of the user on.

use super::remote::{follow_new, own_nodes};
use super::{NodeCommands, follow};
use crate::error::CliError;
use crate::output::guard::{Files, Force};
use crate::output::report::{self, ReportArguments};
use crate::output::write_stderr;
use crate::page;
use crate::session::display::DisplayArguments;
use crate::session::{Outputs, RunClock, Session, signals, thread_count};
use crate::shutdown::Shutdown;
use crate::timer;
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::Workers;
use rumormill_node::proto::{Config, EventSink};
use rumormill_scenario::class::{Aggregator, Class, ClassReport, Collector, Members, SourceName};
use rumormill_scenario::state::model::{Abilities, ClassTopology, LogLevel, RunKind, UserCommand};
use rumormill_scenario::state::{Record, RunEvent, RunInfo, tee};
use rumormill_scenario::{node_command, system_time};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// How often the class gets orders, and its ranking is updated.
const CLASS_INTERVAL: Duration = Duration::from_secs(1);

/// Connections of the node that others join. A class may share one IP address, so that is not limited.
const MAX_INBOUND: usize = 1_000;

/// What is watched. The arguments of `rumormill watch` with the same names describe the fields.
pub(crate) struct Watch<'a> {
    pub nodes: &'a [String],
    pub token: Option<String>,
    pub listen: Option<u16>,
    pub name: &'a str,
    pub topology: ClassTopology,
    pub page: Option<&'a Path>,
    /// Other origins whose pages may join.
    pub origins: &'a [String],
    pub record: Option<&'a Path>,
    pub report: Option<&'a Path>,
    pub token_file: Option<&'a Path>,
    pub force: Force,
    pub display: &'a DisplayArguments,
}

/// Follows the nodes and the class until the shutdown.
pub(crate) async fn run(watch: &Watch<'_>, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    signals::listen(shutdown.clone())?;
    let reports = ReportArguments::of_class(watch.report.map(Path::to_owned), watch.force);
    reports.check(Files::default().reads(watch.token_file).writes("--record", watch.record))?;
    let (sender, mut commands) = mpsc::unbounded_channel();
    // The run may have ended already.
    let on_command = move |command: UserCommand| drop(sender.send(command));
    let own = watch.listen.map(|_| watch.name.to_owned());
    let info = RunInfo {
        title: own.clone().unwrap_or_else(|| "watch".to_owned()),
        start: system_time(),
        speed_percent: 100,
        // The times of a class, such as those of its faults, are counted from its start.
        kind: if own.is_some() { RunKind::Experiment } else { RunKind::Watch },
        nodes: own.into_iter().collect(),
        ..RunInfo::default()
    };
    let first = info.nodes.len() as u32;
    let record = watch.record;
    let start = info.start;
    // A class follows its own state, also without a dashboard.
    let is_class = watch.listen.is_some();
    let mut session = Session::new(info, RunClock::default(), watch.display, record, is_class, |_| {})?;
    let outputs = Arc::clone(&session.outputs);
    let class_report = watch.report.is_some().then(|| Arc::new(ClassReport::new(start)));
    let mut sinks = outputs.sinks();
    if let Some(report) = class_report.clone() {
        sinks.push(Arc::new(move |event| report.add(&Record::Event(event))));
    }
    let events = tee(sinks);
    let (event_sink, down) = (Arc::clone(&events), class_report.clone());
    let output = move |line| match line {
        Record::Event(event) => event_sink(event),
        Record::Control { at, control } => {
            down.iter().for_each(|report| report.add(&Record::Control { at, control: control.clone() }));
            outputs.control_at(at, control);
        }
    };
    let aggregator = Aggregator::new(output, first, system_time);

    let mut class = match watch.listen {
        Some(port) => {
            let members = Members::default();
            let collector = Collector::new(aggregator.clone(), members.clone(), watch.name.to_owned());
            let node = start_node(port, watch.origins, events, collector).await?;
            let port = node.address().map_or(port, |address| address.port());
            let address = own_address();
            let joined = address.map_or_else(|| format!("HOST:{port}"), |address| SocketAddr::new(address, port).to_string());
            // After the name of the program, the header shows the whole command all the time.
            session.info.title = format!("node --join {joined}");
            let hint = if address.is_some() { "" } else { ", with the address of this machine as HOST" };
            let mut text = format!("To join, run: rumormill {}{hint}", session.info.title);
            match page::serve_class(port, watch.page.map(Path::to_owned), watch.origins).await {
                Ok(page) => {
                    let host = address.map_or_else(|| "HOST".to_owned(), |address| address.to_string());
                    let link = format!("http://{host}:{page}/#join={port}");
                    text.push_str(&format!("\nOr open {link} in a browser"));
                    let code = session.format.is_none().then(|| page::qr_code(&link));
                    session.info.about = [text.clone(), code.unwrap_or_default()].join("\n");
                }
                Err(error) if watch.page.is_some() => return Err(error),
                // A program that was built without the page still runs a class.
                Err(_) => session.info.about.clone_from(&text),
            }
            write_stderr(format_args!("{text}"));
            session.outputs.control(RunEvent::Log { level: LogLevel::Info, node: None, target: "watch".to_owned(), text });
            session.outputs.control(RunEvent::Ranking { places: Vec::new() });
            Some((node, Class::new(members, watch.topology, start)))
        }
        None => None,
    };
    let remote = NodeCommands::default();
    let finds_nodes = watch.nodes.is_empty() && !is_class;
    let nodes = if finds_nodes { own_nodes() } else { watch.nodes.to_vec() };
    if nodes.is_empty() && finds_nodes && session.format.is_some() {
        write_stderr(format_args!("no node of yours runs on this machine yet: start one with `rumormill node`"));
    }
    // The tasks start in any order, and the rows have that of the arguments.
    nodes.iter().for_each(|name| aggregator.add(&SourceName::Server(name.clone())));
    let joining = is_class || finds_nodes || nodes.len() > 1;
    session.show(
        watch.display,
        Abilities { peers: true, joining, faults: is_class, ..Abilities::default() },
        on_command,
        shutdown.clone(),
    )?;
    for name in &nodes {
        tokio::spawn(follow(name.clone(), watch.token.clone(), aggregator.clone(), remote.clone()));
    }
    if finds_nodes {
        tokio::spawn(follow_new(nodes.into_iter().collect(), watch.token.clone(), aggregator.clone(), remote.clone()));
    }

    let mut shut_down = pin!(shutdown.wait());
    let mut due = timer::every(CLASS_INTERVAL, Instant::now());
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => break reason,
            _ = due.tick(), if is_class => {
                if let Some((node, class)) = &mut class {
                    update_class(class, node, &session.outputs).await;
                }
                class_report.iter().for_each(|report| report.sample(system_time()));
            }
            Some(command) = commands.recv() => {
                if let Some((node, class)) = &mut class
                    && let Some(run) = &session.outputs.state
                    && let Some(Ok(text) | Err(text)) = class.run(&command, &run.snapshot(), system_time())
                {
                    session.outputs.control(RunEvent::Notice { text });
                    update_class(class, node, &session.outputs).await;
                    continue;
                }
                let own = class.as_ref().and_then(|(node, _)| Some((node, node_command(&command, |_| None)?)));
                if let Some((node, Ok(own))) = own && own.node == 0 {
                    node.command(own.command);
                    session.outputs.control(RunEvent::Notice { text: format!("{} {}", watch.name, own.description) });
                    continue;
                }
                // A node that answers slowly does not block the next command.
                let (remote, aggregator, outputs) = (remote.clone(), aggregator.clone(), Arc::clone(&session.outputs));
                tokio::spawn(async move {
                    let Some(run) = &outputs.state else { return };
                    if let Some(text) = remote.run(&command, &aggregator, &run.snapshot()).await {
                        outputs.control(RunEvent::Notice { text });
                    }
                });
            }
        }
    };
    // Before the members are disconnected.
    let last = session.outputs.state.as_ref().map(|run| run.snapshot());
    let class_report = class_report.zip(last).map(|(report, last)| report.data(&last, system_time()));
    if let Some((node, _)) = class {
        node.stop().await.map_err(|error| CliError::Runtime(error.to_string()))?;
    }
    if let Some(last) = session.close(system_time()) {
        report::print_summary(&last, None, record);
    }
    if let Some(report) = class_report {
        reports.write_run(&report)?;
    }
    Ok(reason.exit_code())
}

/// Gives the members their orders, and shows what has changed.
async fn update_class(class: &mut Class, node: &Node, outputs: &Outputs) {
    let Some(run) = &outputs.state else { return };
    let snapshot = run.snapshot();
    class.update(&snapshot, system_time()).into_iter().for_each(|control| outputs.control(control));
    if let Some(places) = class.ranking(&snapshot, node).await.filter(|places| snapshot.ranking.as_ref() != Some(places)) {
        outputs.control(RunEvent::Ranking { places });
    }
}

/// Starts the node that others join.
async fn start_node(port: u16, origins: &[String], events: EventSink, collector: Collector) -> Result<Node, CliError> {
    let config = Config { max_inbound: MAX_INBOUND, ..Config::default() };
    let node = Node::builder(ChainSpec::lab())
        .trusted_origins(origins.to_vec())
        .config(config)
        .listen((Ipv4Addr::UNSPECIFIED, port))
        .event_sink(0, events)
        .workers(Workers::new(thread_count()))
        .protocol(collector);
    node.spawn().await.map_err(|error| CliError::Runtime(format!("--listen: {error}")))
}

/// The address of this machine in its network; `None` if it has none.
fn own_address() -> Option<IpAddr> {
    // Without a route to the Internet, an address in any network that this machine is connected to.
    let routes = std::fs::read_to_string("/proc/net/route").unwrap_or_default();
    let networks = routes.lines().filter_map(|line| u32::from_str_radix(line.split_whitespace().nth(1)?, 16).ok());
    let others = networks.map(|network| {
        let [a, b, c, d] = network.to_ne_bytes();
        Ipv4Addr::new(a, b, c, d | 1)
    });
    // Connecting a UDP socket sends nothing, but determines the interface.
    let address_toward = |other: Ipv4Addr| {
        let socket = UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 0)).ok()?;
        socket.connect((other, 9)).ok()?;
        Some(socket.local_addr().ok()?.ip())
    };
    std::iter::once(Ipv4Addr::new(192, 0, 2, 1)).chain(others).find_map(address_toward)
}
