//! The session of a teacher, who runs the node that a class joins.

use super::invitation::Invitation;
use super::remote_nodes::{RemoteNodes, pass_on};
use super::settings::WatchSettings;
use crate::error::CliError;
use crate::output::{report, write_stderr};
use crate::session::own_address::AddressWatcher;
use crate::session::{Outputs, RunClock, Session, SessionPlan, own_node, signals, thread_count};
use crate::shutdown::Shutdown;
use crate::timer;
use rumormill_node::Node;
use rumormill_node::chain::ChainSpec;
use rumormill_node::net::Workers;
use rumormill_node::proto::{Config, EventSink};
use rumormill_scenario::class::{Aggregator, Class, ClassReport, Collector, Members};
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::control::{Answer, Host, HostCommand, HostReport};
use rumormill_scenario::state::{Record, RunEvent, RunInfo, RunKind, tee};
use std::net::Ipv4Addr;
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// How often the teacher's orders are sent to the students' nodes, and the class's ranking is
/// updated.
const CLASS_INTERVAL: Duration = Duration::from_secs(1);

/// The maximum number of inbound connections to the teacher's node. There is no limit per IP
/// address, because a class may share one.
const MAX_INBOUND: usize = 1_000;

/// Runs a class on a port until the shutdown.
pub(crate) async fn run(
    watch: &WatchSettings<'_>,
    port: u16,
    shutdown: Shutdown,
) -> Result<ExitCode, CliError> {
    signals::listen(shutdown.clone())?;
    let reports = watch.check_files()?;

    let info = RunInfo {
        title: watch.name.to_owned(),
        start: system_time(),
        speed_percent: 100,
        // A class counts as an experiment, so that its times, such as those of its faults, are
        // relative to its start.
        kind: RunKind::Experiment,
        nodes: vec![watch.name.to_owned()],
        ..RunInfo::default()
    };
    // A class reads the run's state, even without a dashboard.
    let plan =
        SessionPlan { has_state_readers: true, ..SessionPlan::new(watch.display, watch.record) };
    let mut session = Session::open(&plan, info, RunClock::default(), |_| {})?;
    let mut teacher = Teacher::start(watch, port, &session)
        .await
        .inspect_err(|_| session.outputs.discard_recording())?;

    let invitation =
        Invitation::open(watch, teacher.node.address().map_or(port, |address| address.port()))
            .inspect_err(|_| session.outputs.discard_recording())?;
    let mut address = AddressWatcher::new();
    let how_to_join = invitation.publish(address.current(), &mut session);
    write_stderr(format_args!("{how_to_join}"));

    let (sender, mut commands) = mpsc::unbounded_channel();
    // Sending fails if the run has ended already, which is harmless.
    let on_command = move |command| drop(sender.send(command));
    session.show(&plan, Host::class(), on_command, shutdown.clone())?;
    teacher.remote.follow();

    let mut shut_down = pin!(shutdown.wait());
    let mut due = timer::every(CLASS_INTERVAL, Instant::now());
    let reason = loop {
        tokio::select! {
            biased;
            reason = &mut shut_down => break reason,
            _ = due.tick() => teacher.tick().await,
            Some(command) = commands.recv() => teacher.run(command).await,
            () = address.changed() => {
                let how_to_join = invitation.publish(address.current(), &mut session);
                if !plan.has_dashboard() {
                    write_stderr(format_args!("{how_to_join}"));
                }
            }
        }
    };

    // Take the last snapshot before the members are disconnected.
    let last = session.outputs.state.as_ref().map(|run| run.snapshot());
    let results = teacher.report.zip(last).map(|(report, last)| report.data(&last, system_time()));
    teacher.node.stop().await.map_err(|error| CliError::Runtime(error.to_string()))?;

    if let Some(last) = session.close(system_time()) {
        report::print_summary(&last, None, watch.record);
    }
    if let Some((results, path)) = results.zip(watch.report) {
        reports.write_run(&results)?;
        write_stderr(format_args!("the report is in {}", path.display()));
    }
    Ok(reason.exit_code())
}

pub(super) struct Teacher {
    pub node: Node,
    pub class: Class,
    pub remote: RemoteNodes,
    pub report: Option<Arc<ClassReport>>,
    pub outputs: Arc<Outputs>,
}

impl Teacher {
    async fn start(
        watch: &WatchSettings<'_>,
        port: u16,
        session: &Session,
    ) -> Result<Self, CliError> {
        let start = session.info.start;
        let outputs = Arc::clone(&session.outputs);
        let report = watch.report.is_some().then(|| Arc::new(ClassReport::new(start)));

        let mut sinks = outputs.sinks();
        if let Some(report) = report.clone() {
            sinks.push(Arc::new(move |event| report.add(&Record::Event(event))));
        }
        let events = tee(sinks);
        let aggregator = aggregate(Arc::clone(&events), Arc::clone(&outputs), report.clone());

        let members = Members::default();
        let collector = Collector::new(aggregator.clone(), members.clone(), watch.name.to_owned());
        let node = start_node(port, watch.origins, events, collector).await?;
        outputs.control(RunEvent::Ranking { places: Vec::new() });

        let remote =
            RemoteNodes::new(Host::class(), watch.nodes.to_vec(), watch.token.clone(), aggregator);
        Ok(Self {
            node,
            class: Class::new(members, watch.topology, start),
            remote,
            report,
            outputs,
        })
    }

    async fn tick(&mut self) {
        self.update_class().await;
        if let Some(report) = &self.report {
            report.sample(system_time());
        }
    }

    /// Sends the teacher's current orders to the students' nodes, and publishes any changes to the
    /// class and its ranking.
    async fn update_class(&mut self) {
        let Some(run) = &self.outputs.state else { return };
        let snapshot = run.snapshot();
        for control in self.class.update(&snapshot, system_time()) {
            self.outputs.control(control);
        }
        self.outputs.report(HostReport::NextUndo(self.class.next_undo()));

        if let Some(places) = self.class.ranking(&snapshot, &self.node).await
            && snapshot.ranking.as_ref() != Some(&places)
        {
            self.outputs.control(RunEvent::Ranking { places });
        }
    }

    async fn run(&mut self, command: HostCommand) {
        match self.perform_here(&command).await {
            Some(answer) => self.outputs.answer(answer),
            None => self.remote.send(command, Arc::clone(&self.outputs)),
        }
    }

    /// Carries out a command for the class or the teacher's own node. Returns `None` for any other,
    /// such as one for a node that is followed over RPC.
    pub(super) async fn perform_here(&mut self, command: &HostCommand) -> Option<Answer> {
        let snapshot = self.outputs.state.as_ref()?.snapshot();
        if let Some(answer) = self.class.perform(command, &snapshot, system_time()) {
            self.update_class().await;
            return Some(answer);
        }

        let HostCommand::Node(own_node::INDEX, request) = command else { return None };
        Some(own_node::execute(request, &self.node, &snapshot.node_name(own_node::INDEX)).await)
    }
}

/// Creates the aggregator that merges the records from the students' nodes in a class. These nodes
/// get the indices after that of the teacher's node.
fn aggregate(
    events: EventSink,
    outputs: Arc<Outputs>,
    report: Option<Arc<ClassReport>>,
) -> Aggregator {
    let output = move |record| {
        // Add only control records here, because the report gets the events through its own sink.
        if let Some(report) = &report
            && matches!(record, Record::Control { .. })
        {
            report.add(&record);
        }
        pass_on(record, &events, &outputs);
    };
    Aggregator::new(output, 1, system_time)
}

/// Starts the node that others join.
async fn start_node(
    port: u16,
    origins: &[String],
    events: EventSink,
    collector: Collector,
) -> Result<Node, CliError> {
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
