//! Expands `~` in the paths of arguments, variables and `node.toml`.

use crate::output::write_stderr;
use clap::builder::{PathBufValueParser, StringValueParser, TypedValueParser, ValueParser};
use clap::{Arg, Command};
use rumormill_scenario::values::resolve_path;
use std::path::{Path, PathBuf};

/// The placeholders of the arguments whose text is a path, or can be one.
const VALUE_NAMES: [&str; 4] = ["FILE", "DIR", "PRESET", "NODE"];

/// Resolves a path relative to `base` and expands a leading `~`, printing any warning about that to
/// standard error.
pub(super) fn expand_in(base: &Path, path: &Path) -> PathBuf {
    let (path, warning) = resolve_path(base, path);
    if let Some(warning) = warning {
        write_stderr(format_args!("warning: {warning}"));
    }
    path
}

pub(super) fn expand(path: PathBuf) -> PathBuf {
    expand_in(Path::new(""), &path)
}

/// Expands a leading `~` in a text to the home directory. Any other text stays as it is.
pub(crate) fn expand_text(text: &str) -> String {
    expand(text.into()).to_string_lossy().into_owned()
}

/// Makes every path argument of a command and its subcommands expand `~`, so that a new argument
/// cannot forget to.
pub(crate) fn expand_arguments(command: Command) -> Command {
    command.mut_args(expand_argument).mut_subcommands(expand_arguments)
}

fn expand_argument(argument: Arg) -> Arg {
    if argument.get_value_parser().type_id() == ValueParser::path_buf().type_id() {
        argument.value_parser(PathBufValueParser::new().map(expand))
    } else if is_text_with_path(&argument) {
        argument.value_parser(StringValueParser::new().map(|text| expand_text(&text)))
    } else {
        argument
    }
}

pub(super) fn is_text_with_path(argument: &Arg) -> bool {
    let names = argument.get_value_names().unwrap_or_default();
    argument.get_value_parser().type_id() == ValueParser::string().type_id()
        && names.iter().any(|name| VALUE_NAMES.contains(&name.as_str()))
}
