//! The order of the help pages: what most users need comes first.

use clap::{Arg, Command};
use std::fmt::Write;

/// The headings of the main help page, each with the subcommands listed under it.
pub(super) const GROUPS: [(&str, &[&str]); 4] = [
    ("Run", &["node", "cluster", "watch", "status", "stop", "rpc", "web"]),
    ("Pay", &["wallet", "faucet", "pay", "bump", "cancel", "balance", "history"]),
    ("Experiment", &["lesson", "preset", "protocol", "sweep", "compare", "replay"]),
    ("Tools", &["store", "plot", "completions"]),
];

/// The width of the column of subcommand names in the help, including the gap after it.
const NAME_COLUMNS: usize = 13;

/// A clap help template that shows a command's purpose, then its examples, and then its options.
pub(super) const EXAMPLES_FIRST: &str =
    "{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";

/// Moves the examples of a command and its subcommands above their options. Manual pages keep them
/// at the end.
fn put_examples_first(command: Command) -> Command {
    let command = command.mut_subcommands(put_examples_first);
    let Some(text) = command
        .get_after_help()
        .map(ToString::to_string)
        .filter(|text| text.starts_with("Example"))
    else {
        return command;
    };

    let (examples, remarks) =
        text.split_once("\n\n").map_or((text.as_str(), None), |(first, rest)| (first, Some(rest)));
    let command = command.help_template(EXAMPLES_FIRST).before_help(examples.to_owned());
    match remarks {
        Some(remarks) => command.after_help(remarks.to_owned()),
        None => command.after_help(None::<&str>),
    }
}

/// Makes the main help page list the subcommands in groups. Clap has only one heading for them.
pub(super) fn group_commands(program: Command) -> Command {
    let program = put_examples_first(program);
    let (heading, literal) =
        (*program.get_styles().get_header(), *program.get_styles().get_literal());
    let mut template = "{about-with-newline}\n{before-help}{usage-heading} {usage}\n\n".to_owned();
    for (title, names) in GROUPS {
        let mut rows = String::new();
        // Skip the subcommands that this build's features leave out.
        for command in names.iter().filter_map(|name| program.find_subcommand(name)) {
            let about = command.get_about().map(ToString::to_string).unwrap_or_default();
            let _ =
                writeln!(rows, "  {literal}{:NAME_COLUMNS$}{literal:#}{about}", command.get_name());
        }
        if !rows.is_empty() {
            let _ = writeln!(template, "{heading}{title}:{heading:#}\n{rows}");
        }
    }
    program
        .help_template(format!("{template}{heading}Options:{heading:#}\n{{options}}{{after-help}}"))
}

/// Shows an argument in `-h` only if it has one of these short texts. `--help` keeps all arguments
/// with their whole texts.
pub(super) fn shorten(argument: Arg, texts: &[(&str, &'static str)]) -> Arg {
    let text = texts.iter().find(|(id, _)| argument.get_id() == id).map(|(_, text)| *text);
    match text.zip(argument.get_help().cloned()) {
        Some((short, whole)) => argument.long_help(whole).help(short),
        None => argument.hide_short_help(true),
    }
}
