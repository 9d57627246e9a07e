//! The commands and flags of earlier releases exist.
//!
//! `flags.txt` has a line for each command. A word in it is a way to write an argument, where `#1`
//! is the first positional one:
//!
//! | Word | Meaning |
//! |---|---|
//! | `--keep`, `#1` | It needs no value |
//! | `--seed=` | It takes a value |
//! | `--to=csv` | This is one of its listed values |
//! | `--set...` | It can be repeated |

use crate::common::released::since;
use clap::{Arg, ArgAction, CommandFactory};
use rumormill::cli::Arguments;

/// The names of an argument, with its aliases.
fn names(argument: &Arg) -> Vec<String> {
    let long =
        argument.get_long().into_iter().chain(argument.get_all_aliases().unwrap_or_default());
    let short = argument
        .get_short()
        .into_iter()
        .chain(argument.get_all_short_aliases().unwrap_or_default());
    let position = argument.get_index().map(|index| format!("#{index}"));
    long.map(|name| format!("--{name}"))
        .chain(short.map(|name| format!("-{name}")))
        .chain(position)
        .collect()
}

/// Whether an argument can be written as a word of the fixtures describes.
fn accepts(argument: &Arg, word: &str) -> bool {
    let (counts, values) = (argument.get_num_args().unwrap(), argument.get_possible_values());
    names(argument).iter().filter_map(|name| word.strip_prefix(name)).any(|rest| {
        match (rest, rest.strip_prefix('=')) {
            ("", _) if argument.is_positional() => !argument.is_required_set(),
            ("", _) => counts.min_values() == 0,
            ("...", _) => matches!(argument.get_action(), ArgAction::Append),
            (_, Some("")) => counts.takes_values(),
            (_, Some(value)) => values.iter().any(|known| known.matches(value, false)),
            _ => false,
        }
    })
}

#[test]
fn commands_keep_their_flags() {
    let mut program = Arguments::command();
    program.build();
    for (release, text) in since("4b1b7f4a", "flags.txt") {
        for (name, words) in text.lines().map(|line| line.split_once(": ").unwrap()) {
            let command =
                name.split(' ').try_fold(&program, |command, name| command.find_subcommand(name));
            let command =
                command.unwrap_or_else(|| panic!("{release}: the command `{name}` is gone"));
            for word in words.split(' ') {
                assert!(
                    command.get_arguments().any(|argument| accepts(argument, word)),
                    "{release}: `{name} {word}` is gone"
                );
            }
            for argument in command.get_arguments().filter(|argument| argument.is_required_set()) {
                assert!(
                    words.split(' ').any(|word| accepts(argument, word)),
                    "{release}: `{name}` did not need {argument}"
                );
            }
        }
    }
}
