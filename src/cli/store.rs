//! `rumormill store`: maintains the stored chain of a node that does not run.

use crate::config::values::{self, ChainName};
use crate::config::{NetworkName, chain_spec, data_directories};
use crate::error::CliError;
use crate::lookup::{self, Query};
use crate::output::{write_stderr, write_stdout};
use rumormill_node::chain::Stored;
use rumormill_node::small_map::SmallMap;
use rumormill_node::store::limits::CHAIN_FILE;
use rumormill_node::store::{DataDirectory, DiskStore, Store, StoreError};
use rumormill_scenario::values::format::plural;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(super) enum StoreCommand {
    /// Verify everything that is stored
    #[command(after_help = "\
Examples:
  Check the node on port 8080, or the one with this data directory:
    rumormill store check
    rumormill store check ~/nodes/a")]
    Check(StoreArguments),
    /// Return the database's unused space to the file system
    Compact(StoreArguments),
    /// Forget which block a custom protocol has made final, so that the node may choose any branch again
    #[command(after_help = "\
All blocks stay. Correct the protocol first, or it makes the same block final again.

Examples:
  rumormill store clear-finality --port 8081")]
    ClearFinality(StoreArguments),
    /// Move the stored chain aside, so that the node downloads it again. The node keeps its key
    #[command(after_help = "\
The node forgets its final block, its pending payments and what its protocols have stored, such as their votes.
Nothing is deleted: to undo the reset, rename the old file back.

Examples:
  rumormill store reset --port 8081
  rumormill store reset ~/nodes/a")]
    Reset(StoreArguments),
}

#[derive(Debug, clap::Args)]
pub(super) struct StoreArguments {
    /// Data directory of the node [default: the one for --port]
    #[arg(value_name = "DIR")]
    directory: Option<PathBuf>,
    /// Port of the node
    #[arg(long, value_name = "PORT", value_parser = values::port, default_value = "8080")]
    port: u16,
    /// Chain of the node
    #[arg(long, value_name = "NAME", default_value = "lab")]
    chain: ChainName,
    /// Network of the node
    #[arg(long, value_name = "NAME")]
    network: Option<NetworkName>,
}

impl StoreArguments {
    /// Locks the directory, so that no node writes to it.
    fn lock(&self) -> Result<DataDirectory, CliError> {
        let path = match &self.directory {
            Some(path) => path.clone(),
            None => data_directories(self.network.as_ref(), self.port)?.into_iter().next().unwrap_or_default(),
        };
        // Opening a store that does not exist would create it.
        let Some(directory) = lookup::find(&Query::Directory(&path)).chain_directory() else {
            return Err(CliError::Usage(format!("DIR: there is no chain in {}", path.display())));
        };
        Ok(DataDirectory::open(&directory)?)
    }

    fn store_in(&self, directory: &DataDirectory) -> Result<DiskStore, StoreError> {
        DiskStore::open(directory.path(), &chain_spec(self.chain, self.network.as_ref()))
    }

    fn open(&self) -> Result<(DataDirectory, DiskStore), CliError> {
        let directory = self.lock()?;
        let store = self.store_in(&directory)?;
        Ok((directory, store))
    }
}

pub(super) fn run(command: &StoreCommand) -> Result<ExitCode, CliError> {
    match command {
        StoreCommand::Check(arguments) => {
            let (_directory, mut store) = arguments.open()?;
            let mut shown = 0;
            let checked = store.check(|done, all| {
                let percent = done * 100 / all.max(1);
                if percent >= shown + 10 {
                    shown = percent;
                    write_stderr(format_args!("{percent}% of {all} blocks"));
                }
            })?;
            if checked.was_repaired {
                write_stderr(format_args!("warning: the file was damaged and has been repaired. Its latest changes may be lost"));
            }
            let blocks = checked.blocks;
            let missing = match checked.missing {
                0 => String::new(),
                missing => format!(", {missing} older blocks are not stored"),
            };
            write_stdout(&format!("the chain is intact: {blocks} blocks up to height {}{missing}\n", checked.height));
        }
        StoreCommand::ClearFinality(arguments) => {
            let (_directory, mut store) = arguments.open()?;
            write_stdout(&match store.clear_finality()? {
                Some(id) => {
                    format!("block {} is no longer final: the node will follow the branch with the most work\n", id.short())
                }
                None => "no block is final\n".to_owned(),
            });
        }
        StoreCommand::Reset(arguments) => reset(arguments)?,
        StoreCommand::Compact(arguments) => {
            let (_directory, mut store) = arguments.open()?;
            let (before, after) = store.compact()?;
            write_stdout(&format!("{:.1} MB before, {:.1} MB now\n", before as f64 / 1e6, after as f64 / 1e6));
        }
    }
    Ok(ExitCode::SUCCESS)
}

fn reset(arguments: &StoreArguments) -> Result<(), CliError> {
    let directory = arguments.lock()?;
    let forgotten = match arguments.store_in(&directory).and_then(|mut store| store.load()) {
        Ok(Some(stored)) => contents(&stored),
        Ok(None) => vec!["nothing, because the store was empty".to_owned()],
        // The store is damaged or has another chain, which are the usual reasons for a reset.
        Err(_) => vec![
            "its blocks, which it downloads again if a peer has them".to_owned(),
            "any final block and any pending payments".to_owned(),
            format!("anything that its protocols have stored: {VOTES}"),
        ],
    };

    let old = directory.set_chain_aside()?;
    write_stdout(&format!(
        "moved the store to {}\nThe node keeps its key, its address book and its journal. It forgets:\n",
        old.display()
    ));
    for part in forgotten {
        write_stdout(&format!("  - {part}\n"));
    }
    write_stdout(&format!("To undo this, stop the node and rename that file to {CHAIN_FILE}.\n"));
    Ok(())
}

const VOTES: &str = "a validator may now contradict its earlier votes";

fn contents(stored: &Stored) -> Vec<String> {
    let blocks = plural(stored.headers.len() as u64, "block", "blocks");
    let mut parts = vec![format!("{blocks}, which it downloads again if a peer has them")];
    if let Some(id) = stored.finalized {
        parts.push(format!("that block {} is final", id.short()));
    }

    let own = stored.payments.payments.values().filter(|payment| payment.status.is_waiting());
    let pending = own.count() + stored.payments.mempool.len();
    if pending > 0 {
        let payments = plural(pending as u64, "pending payment", "pending payments");
        parts.push(format!("{payments}, which peers may still mine: check `rumormill history` before you pay again"));
    }

    let mut values: SmallMap<&str, u64> = SmallMap::new();
    for (protocol, _) in stored.protocols.keys() {
        *values.get_or_default(protocol) += 1;
    }
    for (protocol, count) in values {
        parts.push(format!("{} stored by the protocol {protocol:?}: {VOTES}", plural(count, "value", "values")));
    }
    parts
}
