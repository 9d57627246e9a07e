//! `rumormill stop`: stops a node or a cluster, and waits until it has ended.

use crate::error::CliError;
use crate::local::stop_request::STOP_FILE;
use crate::local::{self, AddressFile, ClusterPath, Local, Query, is_in_use, read_line};
use crate::output::{write_stderr, write_stdout};
use crate::rpc::client::{Client, ClientError};
use crate::rpc::limits::DELETION_CHECK;
use crate::session::start_runtime;
use rumormill_node::store::limits::LOCK_FILE;
use rumormill_node::util::sanitize;
use rumormill_scenario::values::{format, shell};
use std::fs::{self, File, TryLockError};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

const POLL: Duration = Duration::from_millis(20);
/// How long a process may take to notice a stop request.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a process may take to exit after it has noticed a stop request.
const END_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait before looking for a node a second time. A process whose files have just been
/// deleted has listed itself again by then.
const RELISTING_DELAY: Duration = DELETION_CHECK.saturating_mul(3);
/// The maximum number of bytes read from the answer to a stop request, which is a sentence or two.
const MAX_ANSWER: u64 = 4_096;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct StopArguments {
    /// Node or cluster to stop: a local port, a data directory or a name [default: the only one
    /// that's running]
    #[arg(value_name = "NODE", group = "which")]
    node: Option<String>,
    /// Same as NODE, for consistency with the other commands
    #[arg(long = "node", value_name = "NODE", group = "which")]
    node_option: Option<String>,
}

const EXAMPLES: &str = "\
Examples:
  Stop the node on port 8081, or the cluster in the directory lab:
    rumormill stop 8081
    rumormill stop lab

The exit code is 0 once its ports and its directory are free, even if it had stopped already.
It's 1 if it couldn't save its blocks, its report or its recording.";

pub(super) fn run(arguments: &StopArguments) -> Result<ExitCode, CliError> {
    let node = arguments.node.as_deref().or(arguments.node_option.as_deref());
    // Look twice, because a process whose files were just deleted needs a moment to list itself.
    let target = Target::find(node).or_else(|_| {
        std::thread::sleep(RELISTING_DELAY);
        Target::find(node)
    })?;

    let was_running = is_in_use(&target.directory);
    let mut unsaved = None;
    // Repeat the request if necessary, because a process that is only just starting discards it.
    while is_in_use(&target.directory) {
        unsaved = target.request_stop()?.or(unsaved);
    }
    // Wait for a cluster's node processes too, which outlive a killed cluster for a moment.
    let nodes = ClusterPath::of(&target.directory)
        .map(|cluster| cluster.node_directories())
        .unwrap_or_default();
    target.wait_for_end(&|| !nodes.iter().any(|node| is_in_use(node)))?;

    let name = sanitize(&target.name);
    if let Some(reason) = unsaved {
        return Err(CliError::Runtime(format!(
            "{name} has stopped, but couldn't save everything: {reason}"
        )));
    }
    if let Some(lost) = &target.lost {
        let lost = sanitize(&lost.to_string_lossy());
        write_stderr(format_args!(
            "warning: its data directory was deleted or moved while it ran, so it couldn't save \
             to {lost}"
        ));
    }
    write_stdout(&if was_running {
        format!("{name} has stopped\n")
    } else {
        format!("{name} isn't running\n")
    });
    Ok(ExitCode::SUCCESS)
}

/// One of the user's nodes or clusters that `rumormill stop` is asked to stop.
struct Target {
    name: String,
    /// The directory that the process keeps locked while it runs.
    directory: PathBuf,
    /// The former path of the data directory, if it was deleted or moved while the process ran. See
    /// [`Local::lost_directory`].
    lost: Option<PathBuf>,
}

impl Target {
    fn of(local: &Local) -> Option<Self> {
        Some(Self {
            name: local.name()?,
            directory: local.locked_directory()?.to_owned(),
            lost: local.lost_directory(),
        })
    }

    fn find(node: Option<&str>) -> Result<Self, CliError> {
        match node {
            Some(node) => Self::named(node),
            None => {
                Ok(Self::only_running(local::find(&Query::Any).all())?
                    .ok_or(ClientError::NoNode)?)
            }
        }
    }

    /// Finds the node or cluster that the user has named, even if its directory no longer exists.
    fn named(node: &str) -> Result<Self, CliError> {
        let target = Self::by_lock(node);
        if target.as_ref().is_ok_and(|target| is_in_use(&target.directory)) {
            return target;
        }

        // Look for a process whose directory was deleted from this path. Whatever is at the path
        // now may be only its remains, or a backup.
        let found = local::find(&Query::DeletedFrom(Path::new(node)));
        match Self::only_running(found.all())? {
            Some(running) => Ok(Self { name: node.to_owned(), ..running }),
            None => target,
        }
    }

    /// Finds the directory that the named node or cluster locks while it runs. Fails for a single
    /// node of a running cluster, and for a node that isn't the user's own.
    fn by_lock(node: &str) -> Result<Self, CliError> {
        let in_directory = |directory: &Path| Self {
            name: node.to_owned(),
            directory: directory.to_owned(),
            lost: None,
        };
        if let Some(ClusterPath { directory, member }) = Query::cluster(node) {
            if member.is_none() || !is_in_use(&directory) {
                return Ok(in_directory(&directory));
            }
            // Connect first, so that a node which the cluster doesn't have gets that error.
            connect(node)??;
            return Err(part_of_cluster(node, &directory.to_string_lossy()));
        }

        let found = local::find(&Query::node(node));
        if let Some(running) = Self::only_running(found.all())? {
            return Ok(Self { name: node.to_owned(), ..running });
        }

        // Ask over RPC before reporting a stopped node. Its name or port may now belong to a node
        // that can't be stopped from here.
        let error = match connect(node)? {
            Ok(client) if client.member.is_some() => {
                return Err(part_of_cluster(node, &client.endpoint.name()));
            }
            Ok(_) | Err(ClientError::Token { .. }) => {
                return Err(CliError::Runtime(sanitize(&format!(
                    "{node} isn't one of your nodes on this machine. Stop it where it runs"
                ))));
            }
            Err(error) => error,
        };

        let mut directories = found.all().iter().filter_map(Local::locked_directory);
        let stopped = directories.find(|directory| directory.join(LOCK_FILE).exists());
        Ok(in_directory(stopped.ok_or(error)?))
    }

    /// Returns the one running node or cluster in `found`, if any. Fails if several are running.
    fn only_running(found: &[Local]) -> Result<Option<Self>, ClientError> {
        // Skip nodes that are known to have ended, because another process may be using their
        // directories.
        let alive = found.iter().filter(|local| local.stopped().is_none());
        let mut running: Vec<Self> =
            alive.filter_map(Self::of).filter(|target| is_in_use(&target.directory)).collect();
        if running.len() > 1 {
            return Err(ClientError::SeveralNodes(
                running.into_iter().map(|target| target.name).collect(),
            ));
        }
        Ok(running.pop())
    }

    /// Asks the process to stop and waits for its answer, as described in
    /// [`crate::local::stop_request`]. Returns the reason if it couldn't save everything.
    fn request_stop(&self) -> Result<Option<String>, CliError> {
        let path = self.directory.join(STOP_FILE);
        let request = match create_request(&path) {
            Ok(request) => request,
            // The process has ended, and a temporary directory has disappeared with it.
            Err(_) if !is_in_use(&self.directory) => return Ok(None),
            // Another command's request existed, and the process has just removed it.
            Err(error) if error.kind() == ErrorKind::NotFound && !path.is_symlink() => {
                return Ok(None);
            }
            Err(error) => {
                return Err(self.failure(&format!("cannot create {}: {error}", path.display())));
            }
        };

        let is_answered =
            wait_until(ANSWER_TIMEOUT, &|| !path.exists() || !is_in_use(&self.directory));
        // The file is already gone, unless the process hasn't answered or has ended first. Ending
        // first counts as having stopped.
        let _ = fs::remove_file(&path);
        if !is_answered {
            return Err(self.failure("it doesn't respond, so it may be frozen"));
        }

        // The process keeps the request locked until it has ended.
        self.wait_for_end(&|| match request.try_lock_shared() {
            Ok(()) => true,
            Err(TryLockError::WouldBlock) => false,
            // On NFS, a file that another machine has removed can't be locked, so check the
            // directory's lock instead. From such a machine, `stop` can't learn whether the node
            // saved everything.
            Err(TryLockError::Error(_)) => !is_in_use(&self.directory),
        })?;
        Ok(read_answer(&request))
    }

    fn wait_for_end(&self, has_ended: &dyn Fn() -> bool) -> Result<(), CliError> {
        if wait_until(END_TIMEOUT, has_ended) {
            return Ok(());
        }
        Err(self
            .failure(&format!("it's still shutting down after {}", format::duration(END_TIMEOUT))))
    }

    /// Builds the error for a process that didn't stop, with its process id if that is known.
    fn failure(&self, reason: &str) -> CliError {
        let process = self.process_id().map(|id| format!(". Its process id is {id}"));
        CliError::Runtime(sanitize(&format!(
            "cannot stop {}: {reason}{}",
            self.name,
            process.unwrap_or_default()
        )))
    }

    fn process_id(&self) -> Option<String> {
        if self.lost.is_some() {
            return Some(AddressFile::read(&self.directory)?.process()?.to_string());
        }
        read_line(&self.directory.join(LOCK_FILE)).ok()
    }
}

/// Creates the stop request file, or opens an existing one. The handle is readable, which NFS
/// requires for a shared lock.
fn create_request(path: &Path) -> io::Result<File> {
    let request = match File::create_new(path) {
        // Another command has made the request already, so wait for the same answer.
        Err(error) if error.kind() == ErrorKind::AlreadyExists => return File::open(path),
        request => request?,
    };

    // If root makes the request, the node's user must still be able to lock and answer it, whatever
    // the umask. Some file systems have no permissions, so errors are ignored.
    #[cfg(unix)]
    let _ = request.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    Ok(request)
}

fn read_answer(request: &File) -> Option<String> {
    let mut bytes = Vec::new();
    request.take(MAX_ANSWER).read_to_end(&mut bytes).ok()?;
    Some(match bytes.first()? {
        // The process couldn't write its reason, and has only extended the file with zeros.
        0 => "its disk is full or failing".to_owned(),
        _ => sanitize(&String::from_utf8_lossy(&bytes)),
    })
}

/// Connects to a node's RPC server. The outer error means that the runtime couldn't start.
fn connect(node: &str) -> Result<Result<Client, ClientError>, CliError> {
    Ok(start_runtime(1)?.block_on(Client::connect(Some(node), None)))
}

fn part_of_cluster(node: &str, cluster: &str) -> CliError {
    let stop = shell::join(&["rumormill", "stop", cluster]);
    let kill = shell::join(&["rumormill", "rpc", "lab_kill", "--node", node]);
    CliError::Usage(sanitize(&format!(
        "{node} is part of a cluster. Stop all of it with `{stop}`, or kill this node with \
         `{kill}`"
    )))
}

/// Polls `condition` for up to `limit`, and returns whether it became true in time.
fn wait_until(limit: Duration, condition: &dyn Fn() -> bool) -> bool {
    let deadline = Instant::now() + limit;
    while !condition() {
        if Instant::now() >= deadline {
            return false;
        }
        std::thread::sleep(POLL);
    }
    true
}
