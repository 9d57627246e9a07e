//! `rumormill store`: maintains the stored chain of a node, or those of a cluster's nodes, while
//! they don't run.

mod reset;
mod target;

use crate::config::values::{self, ChainName};
use crate::config::{NetworkName, chain_spec};
use crate::error::CliError;
use crate::local::ClusterPath;
use crate::output::{write_stderr, write_stdout};
use crate::session::cluster_directory::lock_directory;
use rumormill_node::store::limits::CHAIN_FILE;
use rumormill_node::store::{DataDirectory, DiskStore, StoreError};
use rumormill_scenario::values::shell;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(super) enum StoreCommand {
    /// Verify everything that is stored
    #[command(after_help = "\
Examples:
  Check the node on port 8080, or the one with this data directory:
    rumormill store check 8080
    rumormill store check ~/nodes/a
  Check all nodes of the cluster in the directory lab, or one of them:
    rumormill store check lab
    rumormill store check lab/n2")]
    Check(StoreArguments),
    /// Return the database's unused space to the file system
    Compact(StoreArguments),
    /// Forget which block a custom protocol has made final, so that the node may choose any branch
    /// again
    #[command(after_help = "\
All blocks stay. Correct the protocol first, or it makes the same block final again.

Examples:
  rumormill store clear-finality 8081")]
    ClearFinality(StoreArguments),
    /// Move the stored chain aside, to start over or to download it again. The node keeps its key
    #[command(after_help = "\
The node forgets its final block, its pending payments and what its protocols have stored, such as \
their votes.
Peers will bring the old chain back. To start over, stop and reset them all, or give your nodes a \
new --network.
Nothing is deleted: to undo the reset, rename the old file back.
The directory of a cluster resets all of its nodes, so the cluster starts over. To repair one \
node, name it, as in lab/n2.

Examples:
  rumormill store reset 8081
  rumormill store reset ~/nodes/a")]
    Reset(StoreArguments),
    /// List what a store contains, for `store reset`
    #[command(name = reset::CONTENTS_COMMAND, hide = true)]
    Contents { directory: PathBuf },
}

#[derive(Debug, clap::Args)]
pub(super) struct StoreArguments {
    /// A node's port, or the data directory of a node, of a cluster, or of one of its nodes
    /// [default: the one for --port]
    ///
    /// A port stands for the node that last ran on it. If a directory is called 8080, that name
    /// means the directory, and :8080 means the port.
    #[arg(value_name = "PORT|DIR")]
    directory: Option<PathBuf>,
    /// Use this port's default data directory
    #[arg(long, value_name = "PORT", value_parser = values::port, default_value = "8080")]
    port: u16,
    /// Chain that the store must contain [default: any]
    #[arg(long, value_name = "NAME")]
    chain: Option<ChainName>,
    /// The node's --network
    #[arg(long, value_name = "NAME")]
    network: Option<NetworkName>,
}

impl StoreArguments {
    fn stores(&self) -> Result<Stores, CliError> {
        Stores::at(&self.path()?)
    }

    fn open(&self, directory: &DataDirectory) -> Result<DiskStore, StoreError> {
        match self.chain {
            Some(chain) => {
                DiskStore::open(directory.path(), &chain_spec(chain, self.network.as_ref()))
            }
            None => DiskStore::open_existing(directory.path()),
        }
    }
}

pub(super) fn run(command: &StoreCommand) -> Result<ExitCode, CliError> {
    match command {
        StoreCommand::Check(arguments) => {
            for_each_store(&arguments.stores()?, &|directory| check(arguments.open(directory)?))
        }
        StoreCommand::Compact(arguments) => {
            for_each_store(&arguments.stores()?, &|directory| compact(arguments.open(directory)?))
        }
        StoreCommand::ClearFinality(arguments) => {
            for_each_store(&arguments.stores()?, &|directory| {
                clear_finality(arguments.open(directory)?)
            })
        }
        StoreCommand::Reset(arguments) => reset_all(&arguments.stores()?),
        StoreCommand::Contents { directory } => {
            reset::print_contents(directory)?;
            Ok(ExitCode::SUCCESS)
        }
    }
}

/// An operation on the chain store in a data directory, which returns the text to print.
type Action<'a> = &'a dyn Fn(&DataDirectory) -> Result<String, ActionError>;

#[derive(Debug, thiserror::Error)]
enum ActionError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(
        "the stored chain is missing {0} of its blocks, which the node fetches again once it runs \
         with a peer that has them"
    )]
    Holes(u64),
}

/// Locks each store and runs `action` on it. A failure is reported, and doesn't stop the remaining
/// stores from being processed.
fn for_each_store(stores: &Stores, action: Action<'_>) -> Result<ExitCode, CliError> {
    // Lock the cluster's directory too, because a running cluster may start any of its nodes, even
    // one whose directory is free now.
    let _cluster = match &stores.cluster {
        Some(path) => {
            Some(lock_directory(path).map_err(|error| CliError::Runtime(explain(&error, path)))?)
        }
        None => None,
    };

    let mut exit_code = ExitCode::SUCCESS;
    for directory in &stores.directories {
        let label = stores.label(directory);
        match lock_directory(directory)
            .map_err(ActionError::Store)
            .and_then(|locked| action(&locked))
        {
            Ok(text) => write_stdout(&format!("{label}{text}")),
            Err(error) => {
                let text = match &error {
                    ActionError::Store(error) => explain(error, directory),
                    ActionError::Holes(_) => error.to_string(),
                };
                write_stderr(format_args!("error: {label}{text}"));
                exit_code = ExitCode::FAILURE;
            }
        }
    }
    Ok(exit_code)
}

fn reset_all(stores: &Stores) -> Result<ExitCode, CliError> {
    let exit_code = for_each_store(stores, &|directory| Ok(reset::reset(directory)?))?;
    if exit_code == ExitCode::SUCCESS {
        write_stdout(&reset::advice(stores.cluster.as_deref()));
    }
    Ok(exit_code)
}

/// The chain stores that a path refers to: that of one node, or those of a cluster's nodes.
struct Stores {
    /// The data directory of the cluster that the stores belong to, if any.
    cluster: Option<PathBuf>,
    directories: Vec<PathBuf>,
}

impl Stores {
    fn at(path: &Path) -> Result<Self, CliError> {
        let mut stores = match ClusterPath::of(path) {
            // A store directly in a cluster's directory belongs to a single node, which earlier
            // releases allowed there.
            Some(cluster) if cluster.member.is_some() || !has_store(path) => {
                Self { directories: cluster.node_directories(), cluster: Some(cluster.directory) }
            }
            _ => Self { directories: vec![path.to_owned()], cluster: None },
        };

        stores.directories.retain(|directory| has_store(directory));
        if stores.directories.is_empty() {
            return Err(CliError::Usage(format!(
                "there is no chain in {}. Give the data directory of a node or a cluster that has \
                 run, or a node's port",
                path.display()
            )));
        }
        Ok(stores)
    }

    /// Returns the prefix for output about one store, such as `n2: `, or nothing if there is only
    /// one store.
    fn label(&self, directory: &Path) -> String {
        match directory.file_name() {
            Some(name) if self.directories.len() > 1 => format!("{}: ", name.display()),
            _ => String::new(),
        }
    }
}

/// Returns whether a directory has a chain store. Any entry with that name counts, so that a reset
/// can move it out of the way.
fn has_store(directory: &Path) -> bool {
    directory.join(CHAIN_FILE).symlink_metadata().is_ok()
}

/// Words a store error for the `store` command. The library's own messages recommend `--data-dir`,
/// which only `node` and `cluster` accept.
fn explain(error: &StoreError, directory: &Path) -> String {
    match error {
        StoreError::Locked { path, .. } => {
            let stop = shell::join(&["rumormill", "stop", &path.to_string_lossy()]);
            format!(
                "{} is in use by another process. Stop that first, with `{stop}`",
                path.display()
            )
        }
        StoreError::Damaged(reason) => {
            let reset = shell::join(&["rumormill", "store", "reset", &directory.to_string_lossy()]);
            format!(
                "the stored chain is damaged: {reason}. Restore a backup, or move the store aside \
                 with `{reset}`"
            )
        }
        StoreError::NotWritable { path, reason } => {
            format!("cannot write to {}: {reason}. Make it writable", path.display())
        }
        StoreError::OtherChain { path, found, expected } => {
            format!(
                "{} contains another chain: {found} instead of {expected}. Omit --chain",
                path.display()
            )
        }
        StoreError::NewerFormat { path, found, known } => format!(
            "{} was written by a newer version of rumormill (format {found}; this version reads \
             format {known}). Upgrade",
            path.display()
        ),
        StoreError::NoDataDirectory(reason) => {
            format!("cannot determine the data directory of this system ({reason}). Name it as DIR")
        }
        error => error.to_string(),
    }
}

fn check(mut store: DiskStore) -> Result<String, ActionError> {
    /// The number of blocks from which a check prints its progress. A shorter chain is checked too
    /// quickly to need that.
    const LONG_CHAIN: usize = 1_000;

    let mut shown = 0;
    let (checked, holes) = store.check_and_count_holes(&mut |done, all| {
        let percent = done * 100 / all.max(1);
        if all >= LONG_CHAIN && percent >= shown + 10 {
            shown = percent;
            write_stderr(format_args!("{percent}% of {all} blocks"));
        }
    })?;
    if checked.was_repaired {
        write_stderr(format_args!(
            "warning: the file was damaged and has been repaired. Its latest changes may be lost"
        ));
    }
    if holes > 0 {
        return Err(ActionError::Holes(holes));
    }

    let missing = match checked.missing {
        0 => String::new(),
        missing => format!(", {missing} older blocks are not stored"),
    };
    Ok(format!(
        "the chain is intact: {} blocks up to height {}{missing}\n",
        checked.blocks, checked.height
    ))
}

fn compact(mut store: DiskStore) -> Result<String, ActionError> {
    let (before, after) = store.compact()?;
    Ok(format!("{:.1} MB before, {:.1} MB now\n", before as f64 / 1e6, after as f64 / 1e6))
}

fn clear_finality(mut store: DiskStore) -> Result<String, ActionError> {
    Ok(match store.clear_finality()? {
        Some(id) => format!(
            "block {} is no longer final: the node will follow the branch with the most work\n",
            id.short()
        ),
        None => "no block is final\n".to_owned(),
    })
}
