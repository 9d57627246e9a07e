//! `rumormill completions` and `rumormill man`: files for shells and package managers.

use super::Arguments;
use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use clap::CommandFactory;
use clap_complete::Shell;
use std::path::PathBuf;
use std::process::ExitCode;

#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  Add one of these lines to ~/.bashrc, or to ~/.zshrc after compinit:
    eval \"$(rumormill completions bash)\"
    eval \"$(rumormill completions zsh)\"
  Install them for fish:
    rumormill completions fish > ~/.config/fish/completions/rumormill.fish")]
pub(super) struct CompletionArguments {
    /// The shell
    #[arg(value_enum, value_name = "SHELL")]
    shell: Shell,
}

#[derive(Debug, clap::Args)]
pub(super) struct ManArguments {
    /// Directory for the pages
    #[arg(value_name = "DIR")]
    directory: PathBuf,
}

pub(super) fn completions(arguments: &CompletionArguments) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut Arguments::command(), "rumormill", &mut script);
    write_stdout(&String::from_utf8_lossy(&script));
    ExitCode::SUCCESS
}

/// Writes a manual page for the program and each subcommand.
pub(super) fn manual(arguments: &ManArguments) -> Result<ExitCode, CliError> {
    let directory = &arguments.directory;
    let written = std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(Arguments::command(), directory));
    written.map_err(|error| CliError::Runtime(format!("DIR {}: {error}", directory.display())))?;
    write_stderr(format_args!("wrote manual pages to {}", directory.display()));
    Ok(ExitCode::SUCCESS)
}
