//! `rumormill completions` and `rumormill man`: files for shells and package managers.

use super::Arguments;
use crate::error::CliError;
use crate::output::file_kind::FileKind;
use crate::output::guard::Files;
use crate::output::result_file::{Force, ResultFile};
use crate::output::{write_stderr, write_stdout};
use clap::{Command, CommandFactory};
use clap_complete::Shell;
use clap_mangen::Man;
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
    #[command(flatten)]
    force: Force,
}

pub(super) fn completions(arguments: &CompletionArguments) -> ExitCode {
    let mut script = Vec::new();
    clap_complete::generate(arguments.shell, &mut Arguments::command(), "rumormill", &mut script);
    write_stdout(&String::from_utf8_lossy(&script));
    ExitCode::SUCCESS
}

/// Writes a manual page for the program and each subcommand.
pub(super) fn manual(arguments: &ManArguments) -> Result<ExitCode, CliError> {
    let ManArguments { directory, force } = arguments;
    let failed = |error| CliError::Runtime(format!("DIR {}: {error}", directory.display()));
    std::fs::create_dir_all(directory).map_err(failed)?;

    let mut program = Arguments::command().disable_help_subcommand(true);
    program.build();
    let pages = pages_of(&program);
    let paths: Vec<_> = pages.iter().map(|page| directory.join(page.get_filename())).collect();
    let files = paths.iter().map(|path| ResultFile {
        option: "DIR",
        path,
        kind: FileKind::ManualPage,
        force: *force,
    });
    Files::default().replaces(files.clone()).check(*force)?;

    for (page, file) in pages.iter().zip(files) {
        let mut text = Vec::new();
        page.render(&mut text).map_err(failed)?;
        file.write(&String::from_utf8_lossy(&text))?;
    }
    write_stderr(format_args!("wrote manual pages to {}", directory.display()));
    Ok(ExitCode::SUCCESS)
}

/// Returns the manual pages of a command and of all its visible subcommands.
fn pages_of(command: &Command) -> Vec<Man> {
    let mut pages = vec![Man::new(command.clone())];
    for subcommand in command.get_subcommands().filter(|command| !command.is_hide_set()) {
        pages.extend(pages_of(subcommand));
    }
    pages
}
