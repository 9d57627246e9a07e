//! The commands and flags of the latest release exist.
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

use crate::common::released::baseline;
use crate::common::{rumormill, run};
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

    for line in baseline("flags.txt").lines() {
        let (name, words) = line.split_once(": ").unwrap();
        let command = name
            .split(' ')
            .try_fold(&program, |command, name| command.find_subcommand(name))
            .unwrap_or_else(|| panic!("the command `{name}` is gone"));

        for word in words.split(' ') {
            assert!(
                command.get_arguments().any(|argument| accepts(argument, word)),
                "`{name} {word}` is gone"
            );
        }
        for argument in command.get_arguments().filter(|argument| argument.is_required_set()) {
            assert!(
                words.split(' ').any(|word| accepts(argument, word)),
                "`{name}` did not need {argument}"
            );
        }
    }
}

/// `flags.txt` says only that a flag takes a value, and `guide-commands.txt` lacks the forms that
/// only the reference and the help show.
#[test]
fn flags_keep_the_forms_of_their_values() {
    for line in [
        "node 8080 localhost:8082 --dns-seed seed.example.org --max-per-ip unlimited",
        "node --transport plain --network monday --traffic 2 --param batch=2 --rpc-port 9080",
        "node --transport tls --relay-delay 50ms --relay-bandwidth unlimited",
        "node --transport quic --sync-bandwidth 32kB/s --sync-keep-blocks 1000",
        "node --timing-ping 5s --reputation-first-ban 1m --discovery-first-retry 1s",
        "node --theme color-blind --log-level info,rumormill_node::net=debug",
        "cluster hello --engine simulation --seeds 1,5,9 --speed max --theme high-contrast",
        "cluster hello --engine sockets --rpc=9000 --rpc-listen 0.0.0.0 --theme dark",
        "sweep chaos --shard 3/16 --jobs 2",
        "sweep chaos --to kubernetes --pods 16",
        "status lab/n0 --wait=30s",
        "watch --listen 8080 --topology ring --origin https://example.org",
        "pay 2332e254 12.50 --fee 0.05 --wait=6",
        "faucet 100 --to 2332e254",
        "replay run.jsonl --at 1:10 --speed 0.1x",
        "plot 8080 --size 100MB",
        "plot 8080 --size 1MiB",
        "web --listen 0.0.0.0:8000",
    ] {
        let mut command = rumormill();
        // With `--help`, the arguments are parsed, but the command does not run.
        command.args(line.split(' ')).arg("--help");
        let (code, _, errors) = run(command);
        assert_eq!(code, Some(0), "{line}: {errors}");
    }
}
