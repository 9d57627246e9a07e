//! Opens what a node needs before it starts: its data directory and key, and all that takes its
//! events.

use super::failures::{ComponentFailures, LOG};
use super::guest_directory::{self, Claim};
use super::plan::{Location, StartPlan};
use crate::config::{NetworkName, data_directories};
use crate::error::CliError;
use crate::local::stop_request;
use crate::output::write_stderr;
use crate::session::cluster_directory::check_room_for_node;
use crate::session::data_directory::check_names_are_free;
use crate::session::journal::{self, JournalWriter};
use crate::session::log::{self, EventLog, LogGuard};
use crate::session::{RunClock, Session, invitation};
use crate::shutdown::Shutdown;
use rumormill_node::chain::{KeyPair, NodeId};
use rumormill_node::net::limits::{PENDING_DIALS, PENDING_INBOUND};
use rumormill_node::net::open_files;
use rumormill_node::proto::{Config, EventSink};
use rumormill_node::store::{DataDirectory, StoreError, identity};
use rumormill_node::util::lock;
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::model::LogLevel;
use rumormill_scenario::state::{Names, RunEvent, RunInfo, diagnosis, tee};
use std::path::Path;
use std::sync::{Arc, Mutex};

/// A node's key, and its locked data directory unless it runs in memory.
pub(super) struct Home {
    pub directory: Option<DataDirectory>,
    pub keys: KeyPair,
}

/// A [`Session`] along with what only a single node has: its log, its component failures and its
/// journal.
pub(super) struct NodeSession {
    pub shared: Session,
    pub log: Option<LogGuard>,
    pub failures: ComponentFailures,
    /// The writer of the node's journal, or `None` if the run keeps no state that it could be read
    /// from.
    journal: Option<JournalWriter>,
}

pub(super) fn open(
    plan: &StartPlan<'_>,
    shutdown: &Shutdown,
) -> Result<(Home, NodeSession), CliError> {
    let mut failures = ComponentFailures::default();
    for failure in &plan.failures {
        failures.add(failure.part, failure.error.clone());
    }
    if let Err(error) = raise_file_limit(&plan.config) {
        failures.add(diagnosis::OPEN_FILES, error);
    }

    let home = open_home(plan, &mut failures)?;
    if let Some(path) = home.path() {
        stop_request::listen(path, shutdown.clone())?;
    }

    // Read the previous run's last lines before this run adds to the log.
    let last_lines = home.path().map(log::last_lines).unwrap_or_default();
    let log = plan.session.display.open_log(home.path()).unwrap_or_else(|error| {
        failures.add(LOG, format!("the node runs without a log file: {error}"));
        None
    });

    let info = plan.run_info(&home.keys.node_id(), system_time());
    let shared =
        Session::open(&plan.session, info, RunClock::default(), failures.on_recording_failed())?;

    // The journal is opened before the store, so that it can record why that fails.
    let mut journal = None;
    if let Some(run) = &shared.outputs.state {
        let outputs = Arc::clone(&shared.outputs);
        let writer = JournalWriter::start(Arc::clone(run), home.path(), move |control| {
            outputs.control(control)
        });
        journal = Some(writer.map_err(CliError::thread)?);
        journal::show_last_lines(run, last_lines);
    }

    introduce(plan, &shared);
    Ok((home, NodeSession { shared, log, failures, journal }))
}

fn open_home(plan: &StartPlan<'_>, failures: &mut ComponentFailures) -> Result<Home, CliError> {
    let Location::Guest(path) = &plan.location else { return Home::open(&plan.location) };
    match guest_directory::claim(path, &plan.network)? {
        Claim::Granted(directory) => Home::in_directory(directory),
        Claim::Refused(reason) => {
            failures.add(diagnosis::CONFIGURATION, reason);
            Home::open(&Location::Memory)
        }
    }
}

/// Raises the limit on open files for all of a node's connections.
fn raise_file_limit(config: &Config) -> Result<(), String> {
    let connections = config.max_inbound + config.max_outbound;
    let needed =
        (connections + PENDING_INBOUND + PENDING_DIALS) as u64 + open_files::BESIDE_CONNECTIONS;
    match open_files::raise(needed) {
        None => Ok(()),
        Some(allowed) => Err(format!(
            "{connections} connections (--max-inbound plus --max-outbound) need up to {needed} \
             open files, but this system allows {allowed}. Raise the limit (ulimit -n {needed}, \
             or LimitNOFILE= in a systemd unit), or allow fewer connections"
        )),
    }
}

/// Publishes what is known before the node's first event: the names of the cluster's members, and
/// any notice about this system.
fn introduce(plan: &StartPlan<'_>, session: &Session) {
    if !plan.network.members.is_empty() {
        session.outputs.control(RunEvent::PeerNames { names: plan.network.members.clone() });
    }
    if let Some(text) = plan.notice {
        write_stderr(format_args!("{text}"));
        let line = RunEvent::Log {
            level: LogLevel::Info,
            node: Some(0),
            target: "net".to_owned(),
            text: text.to_owned(),
        };
        session.outputs.control(line);
    }
}

impl Home {
    /// Locks the data directory and loads the node's key, creating both if they are missing. A node
    /// in memory gets a new key.
    pub(super) fn open(location: &Location) -> Result<Self, CliError> {
        let directory = match location {
            Location::Memory => return Ok(Self { directory: None, keys: identity::generate()? }),
            Location::Directory(path) | Location::Guest(path) => {
                check_room_for_node(path)?;
                check_names_are_free(path)?;
                DataDirectory::open(path)?
            }
            Location::Default { network, port } => open_default(network.as_ref(), *port)?,
        };
        Self::in_directory(directory)
    }

    fn in_directory(directory: DataDirectory) -> Result<Self, CliError> {
        let keys = identity::load_or_create(&directory.key_file())?;
        Ok(Self { directory: Some(directory), keys })
    }

    pub(super) fn path(&self) -> Option<&Path> {
        self.directory.as_ref().map(DataDirectory::path)
    }
}

fn open_default(network: Option<&NetworkName>, port: u16) -> Result<DataDirectory, CliError> {
    match DataDirectory::open_first(&data_directories(network, port)?) {
        // Advise another port rather than another directory, because the node that has this
        // directory has the port too.
        Err(StoreError::Locked { path, pid }) if port != 0 => {
            let holder = pid.map(|pid| format!(" (pid {pid})")).unwrap_or_default();
            let path = path.display();
            Err(CliError::Runtime(format!(
                "{path} is in use by another process{holder}. Stop it, or choose another port"
            )))
        }
        result => Ok(result?),
    }
}

impl NodeSession {
    /// Returns a sink that passes the events of the node with this id to the session's outputs and
    /// to the log.
    pub(super) fn sink(&self, plan: &StartPlan<'_>, id: &NodeId) -> EventSink {
        let mut sinks = self.shared.outputs.sinks();

        if self.log.is_some() {
            let mut names = Names::of_run(&RunInfo {
                nodes: vec![plan.log_name_for(id)],
                ..self.shared.info.clone()
            });
            names.set_peers(&plan.network.members);
            let log = Mutex::new(EventLog::new(names));
            sinks.push(Arc::new(move |event| lock(&log).add(event)));
        }

        if plan.network.suggests_joining {
            sinks.push(invitation::advise(tee(sinks.clone())));
        }
        tee(sinks)
    }

    /// Records how the run has ended: with this failure, or cleanly.
    pub(super) fn end_journal(&mut self, failure: Option<String>) {
        let Some(journal) = self.journal.take() else { return };
        match failure {
            Some(cause) => journal.fail(cause),
            None => drop(journal),
        }
    }
}
