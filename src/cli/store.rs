//! `rumormill store`: maintains the stored chain of a node that does not run.

use crate::config::values::{self, ChainName};
use crate::config::{NetworkName, chain_spec, data_directories};
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use rumormill_node::store::{DataDirectory, DiskStore};
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(super) enum StoreCommand {
    /// Verify all stored blocks and accounts
    #[command(after_help = "\
Examples:
  rumormill store check                     the node on port 8080
  rumormill store check ~/nodes/a           the node with this data directory")]
    Check(Target),
    /// Return unused space of the database to the file system
    Compact(Target),
    /// Forget which block a custom protocol has made final, so that the node may choose any branch again
    #[command(after_help = "\
All blocks stay. Correct the protocol first, or it makes the same block final again.

Examples:
  rumormill store clear-finality --port 8081")]
    ClearFinality(Target),
}

#[derive(Debug, clap::Args)]
pub(super) struct Target {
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

impl Target {
    fn open(&self) -> Result<(DataDirectory, DiskStore), CliError> {
        let path = match &self.directory {
            Some(path) => path.clone(),
            None => data_directories(self.network.as_ref(), self.port)?.into_iter().next().unwrap_or_default(),
        };
        // Opening a store that does not exist would create it.
        if !DiskStore::exists(&path) {
            return Err(CliError::Usage(format!("DIR: there is no chain in {}", path.display())));
        }
        // Locked, so that no node writes to it.
        let directory = DataDirectory::open(&path)?;
        let store = DiskStore::open(&path, &chain_spec(self.chain, self.network.as_ref()))?;
        Ok((directory, store))
    }
}

pub(super) fn run(command: &StoreCommand) -> Result<ExitCode, CliError> {
    match command {
        StoreCommand::Check(target) => {
            let (_directory, mut store) = target.open()?;
            let mut shown = 0;
            let checked = store.check(|done, all| {
                let percent = done * 100 / all.max(1);
                if percent >= shown + 10 {
                    shown = percent;
                    write_stderr(format_args!("{percent}% of {all} blocks"));
                }
            })?;
            let blocks = checked.blocks;
            let missing = match checked.missing {
                0 => String::new(),
                missing => format!(", {missing} older blocks are not stored"),
            };
            write_stdout(&format!("the chain is intact: {blocks} blocks up to height {}{missing}\n", checked.height));
        }
        StoreCommand::ClearFinality(target) => {
            let (_directory, mut store) = target.open()?;
            write_stdout(&match store.clear_finality()? {
                Some(id) => {
                    format!("block {} is no longer final: the node will follow the branch with the most work\n", id.short())
                }
                None => "no block is final\n".to_owned(),
            });
        }
        StoreCommand::Compact(target) => {
            let (_directory, mut store) = target.open()?;
            let (before, after) = store.compact()?;
            write_stdout(&format!("{:.1} MB before, {:.1} MB now\n", before as f64 / 1e6, after as f64 / 1e6));
        }
    }
    Ok(ExitCode::SUCCESS)
}
