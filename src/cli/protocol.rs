//! `rumormill protocol new`: writes the files of a working example protocol, as a starting point.

use crate::error::CliError;
use crate::output::{write_stderr, write_stdout};
use clap::ValueEnum;
use rumormill_scenario::values::shell;
use std::fs::{self, File};
use std::io::Write;
use std::process::ExitCode;

#[derive(Debug, clap::Subcommand)]
pub(super) enum ProtocolCommand {
    /// Create a Python protocol in the current directory, along with a preset and the module that
    /// it imports
    #[command(after_help = EXAMPLES)]
    New {
        /// Name of the protocol and of its files: letters, digits, '-' and '_'
        #[arg(value_name = "NAME", value_parser = name)]
        name: String,
        /// The example to begin with
        #[arg(long, value_name = "EXAMPLE", default_value = "start")]
        from: Example,
    },
}

pub(super) const EXAMPLES: &str = "\
Examples:
  Write chat.py, chat.toml and rumormill.py, and run them on a cluster:
    rumormill protocol new chat
    rumormill cluster chat.toml --protocol \"python3 chat.py\"
  Start from a larger example:
    rumormill protocol new raft --from raft";

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Example {
    /// A small protocol to change
    Start,
    /// Flooding, with its cost and its latency; in JavaScript too
    Broadcast,
    /// Votes on mined blocks, without affecting the chain
    Finality,
    /// Blocks with several parents
    Ghostdag,
    /// Leader election and a replicated log, with bugs that you can switch on
    Raft,
    /// A chain without miners, where four validators finalize blocks even if one of them lies
    Validators,
    /// Flooding compared with Plumtree, by their traffic and latency
    Plumtree,
    /// A replicated register that checks for linearizability, with a bug that you can switch on
    Register,
}

macro_rules! files {
    ($stem:literal: $($ending:literal),*) => {
        &[$(($ending, include_str!(concat!("../../examples/protocols/", $stem, $ending)))),*]
    };
}

const MODULE: (&str, &str) =
    ("rumormill.py", include_str!("../../examples/protocols/rumormill.py"));
/// The Python modules that `rumormill.py` or the examples import. A new protocol can't have one of
/// these names, because its script would shadow the module.
const IMPORTED: &str = "rumormill annotationlib ast bisect collections contextlib copy copyreg \
                        dataclasses dis enum functools hashlib importlib inspect json keyword \
                        linecache math opcode operator random re reprlib textwrap token tokenize \
                        traceback types typing warnings weakref zlib";

impl Example {
    /// Returns the suffix of the name and the contents of each of this example's files.
    fn files(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Self::Start => files!("start": ".py", ".toml"),
            Self::Broadcast => files!("broadcast": ".py", ".js", ".toml"),
            Self::Finality => files!("finality": ".py", ".toml"),
            Self::Ghostdag => files!("ghostdag": ".py", ".toml"),
            Self::Raft => files!("raft": ".py", ".toml"),
            Self::Validators => files!("validators": ".py", ".toml", "-conflict.toml"),
            Self::Plumtree => files!("plumtree": ".py", ".toml"),
            Self::Register => files!("register": ".py", ".toml"),
        }
    }
}

fn name(text: &str) -> Result<String, String> {
    if !text.starts_with(|c: char| c.is_ascii_alphabetic())
        || !text.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
    {
        return Err("begin with a letter, and use only letters, digits, '-' and '_'".to_owned());
    }
    if IMPORTED.split(' ').any(|module| module.eq_ignore_ascii_case(text)) {
        return Err("Python has a module of this name: choose another one".to_owned());
    }
    Ok(text.to_owned())
}

pub(super) fn run(
    ProtocolCommand::New { name, from }: &ProtocolCommand,
) -> Result<ExitCode, CliError> {
    let own = from.files().iter().map(|(ending, text)| (format!("{name}{ending}"), *text));
    let mut files: Vec<_> = own.chain([(MODULE.0.to_owned(), MODULE.1)]).collect();

    // Skip the files that already have the right content, and never overwrite another.
    files.retain(|(path, text)| !fs::read(path).is_ok_and(|old| old == text.as_bytes()));
    if let Some((path, _)) = files.iter().find(|(path, _)| fs::symlink_metadata(path).is_ok()) {
        let fix = if path == MODULE.0 {
            "Rename it, or go to another directory"
        } else {
            "Choose another NAME"
        };
        return Err(CliError::Usage(format!(
            "{path} exists and has other content, so nothing was written. {fix}"
        )));
    }

    for (path, text) in &files {
        write_new_file(path, text)
            .map_err(|error| CliError::Runtime(format!("cannot write {path}: {error}")))?;
        write_stdout(&format!("wrote {path}\n"));
    }

    let python = if cfg!(windows) { "py" } else { "python3" };
    write_stdout(&format!(
        "\nRun it with:\n  {} cluster {name}.toml --protocol \"{python} {name}.py\"\n",
        shell::program()
    ));

    let names_other_example = Example::from_str(name, false).is_ok_and(|named| named != *from);
    if *from == Example::Start && names_other_example {
        write_stderr(format_args!(
            "\nnote: this is the small starter protocol. For the {name} example, run `rumormill \
             protocol new my-{name} --from {name}`"
        ));
    }
    Ok(ExitCode::SUCCESS)
}

fn write_new_file(path: &str, text: &str) -> std::io::Result<()> {
    let written = File::create_new(path)?.write_all(text.as_bytes());
    if written.is_err() {
        // Remove the partial file, or the next attempt would mistake it for the user's work.
        let _ = fs::remove_file(path);
    }
    written
}
