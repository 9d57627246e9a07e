//! Suggests the right command when the user guesses a subcommand or an option that doesn't exist.
//!
//! Clap's own tips go by spelling alone, so they answer `--port` with `--plot`. These replace them.

use crate::error::CliError;
use clap::Command;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use rumormill_scenario::preset::BUILT_IN;
use rumormill_scenario::values::toml_errors::nearest;

/// A tip for words that somebody may type by mistake.
struct Guess {
    /// The subcommands that the tip applies to, separated by spaces. `rumormill` is the top level.
    commands: &'static str,
    /// The guessed words, separated by spaces. One in capitals matches any word of that [`shape`].
    words: &'static str,
    tip: &'static str,
}

/// Tips for the wrong guesses that users of other tools make. The first match wins.
const GUESSES: &[Guess] = &[
    Guess {
        commands: "rumormill",
        words: "start run up serve launch init new NUMBER --port -p",
        tip: "start a node with `rumormill node 8080`, or a whole network with `rumormill cluster`",
    },
    Guess {
        commands: "rumormill preset",
        words: "run start play demo simulate PRESET",
        tip: "run a preset with `rumormill cluster hello`, or print it with `rumormill preset show \
              hello`",
    },
    Guess {
        commands: "rumormill",
        words: "list ls ps nodes peers info logs dashboard",
        tip: "`rumormill watch` shows your nodes, and `rumormill status` sums up one of them",
    },
    Guess {
        commands: "rumormill",
        words: "connect join",
        tip: "give a node its peers when you start it: `rumormill node 8081 127.0.0.1:8080`",
    },
    Guess { commands: "rumormill", words: "send transfer", tip: "send coins with `rumormill pay`" },
    Guess {
        commands: "rumormill",
        words: "mine",
        tip: "nodes mine by themselves. To get a block now, run `rumormill rpc mining_mine`",
    },
    Guess {
        commands: "rumormill",
        words: "ban unban",
        tip: "press `f` on a peer in the dashboard, or run `rumormill rpc net_ban peer=bob`. \
              `net_unban` takes it back",
    },
    Guess { commands: "rumormill", words: "version -v", tip: "use `rumormill --version`" },
    Guess {
        commands: "rumormill node",
        words: "config",
        tip: "`rumormill node --print-config` prints a node's settings",
    },
    Guess {
        commands: "rumormill node cluster",
        words: "stop kill down",
        tip: "stop a node or a cluster with `rumormill stop`",
    },
    Guess {
        commands: "rumormill node",
        words: "reset clean clear wipe purge --reset --clean --fresh --wipe",
        tip: "to start over, stop the node and run `rumormill store reset 8080`, with its port or \
              its data directory",
    },
    Guess {
        commands: "cluster",
        words: "reset --reset --clean --fresh --wipe",
        tip: "a cluster always starts over, unless it has a `--data-dir`. Reset that with \
              `rumormill store reset lab`",
    },
    Guess {
        commands: "node cluster",
        words: "status",
        tip: "check on a node with `rumormill status`",
    },
    Guess {
        commands: "node cluster",
        words: "start run up",
        tip: "leave out this word: the command starts by itself",
    },
    Guess {
        commands: "node cluster",
        words: "--daemon --detach --background -d",
        tip: "use `--headless`, and let your shell or a service manager run it in the background",
    },
    Guess {
        commands: "node cluster watch replay",
        words: "--verbose --debug --quiet -v -q",
        tip: "use `--log-level debug` for more output, or `--log-level warn` for less",
    },
    Guess {
        commands: "node",
        words: "--port -p --peer --peers --connect --bootstrap --bootnodes --addnode --dial",
        tip: "the port and the peers are positional: `rumormill node 8081 127.0.0.1:8080`",
    },
    Guess {
        commands: "node cluster",
        words: "--tls --ssl --quic --noise --plain",
        tip: "choose a transport, as in `--transport tls`",
    },
    Guess {
        commands: "node",
        words: "--max-peers --maxpeers --max-connections",
        tip: "use `--max-inbound` for the peers that dial this node, and `--max-outbound` for \
              those that it dials",
    },
    Guess {
        commands: "node",
        words: "--difficulty --block-time",
        tip: "the difficulty adapts to the miners' `--tries`. For another block time, run \
              `rumormill cluster --set nodes.mining.block_time=1s`",
    },
    Guess {
        commands: "node cluster sweep",
        words: "SCRIPT",
        tip: "put a protocol's whole command in quotes, as in `--protocol \"python3 chat.py\"`",
    },
    Guess {
        commands: "node",
        words: "--host --bind --address --ip",
        tip: "use `--listen 0.0.0.0` to accept connections from other machines",
    },
    Guess {
        commands: "node",
        words: "--mine true false on off",
        tip: "a switch takes no value, and its opposite starts with `--no-`, as in `--no-mine`",
    },
    Guess {
        commands: "node",
        words: "--nodes --latency --loss --preset",
        tip: "for that, run a cluster, as in `rumormill cluster --set nodes.count=5 --set \
              links.latency=100ms`",
    },
    Guess { commands: "node", words: "list ls", tip: "`rumormill watch` shows your nodes" },
    Guess {
        commands: "node",
        words: "PRESET",
        tip: "a node reads its settings from `--config node.toml`, and presets run with `rumormill \
              cluster`",
    },
    Guess { commands: "node", words: "WORD", tip: "to name this node, use `--name alice`" },
    Guess {
        commands: "cluster",
        words: "--nodes --count --size --peers -n",
        tip: "use `--set nodes.count=5`",
    },
    Guess {
        commands: "cluster",
        words: "--latency --delay --loss --jitter --bandwidth",
        tip: "set link conditions, as in `--set links.latency=100ms --set links.loss=1%`",
    },
    Guess {
        commands: "cluster",
        words: "--block-time --difficulty",
        tip: "use `--set nodes.mining.block_time=1s`, and the difficulty adapts to that",
    },
    Guess {
        commands: "cluster",
        words: "--topology",
        tip: "use `--set topology.kind=line`, or pick a preset from `rumormill preset list`",
    },
    Guess {
        commands: "cluster",
        words: "--preset --config --file --scenario -f",
        tip: "the preset is positional: `rumormill cluster hello` or `rumormill cluster mine.toml`",
    },
    Guess { commands: "cluster", words: "--time --timeout", tip: "use `--duration 30s`" },
    Guess {
        commands: "cluster",
        words: "--simulate --simulation --sim",
        tip: "use `--engine simulation`",
    },
    Guess {
        commands: "cluster",
        words: "--output --out -o",
        tip: "use `--report run.html` for the results, or `--record run.jsonl` for a recording",
    },
    Guess {
        commands: "cluster",
        words: "--resume --dir resume",
        tip: "a cluster resumes from its data directory: `rumormill cluster --data-dir lab`",
    },
    Guess {
        commands: "cluster",
        words: "--list",
        tip: "`rumormill preset list` shows the built-in presets",
    },
    Guess {
        commands: "cluster",
        words: "NUMBER",
        tip: "a number needs its option, as in `--set nodes.count=5`, `--port 9000` or \
              `--rpc=9000`",
    },
    Guess {
        commands: "cluster lesson",
        words: "KEY=VALUE",
        tip: "put `--set` before each change, as in `--set links.latency=100ms`",
    },
    Guess {
        commands: "status stop watch",
        words: "--port -p --host --name --data-dir --node",
        tip: "give the node's port, address, name or directory without an option, as in `rumormill \
              status 8081`",
    },
    Guess {
        commands: "stop",
        words: "--all -a NUMBER WORD",
        tip: "stop one node or cluster at a time. `rumormill watch` shows what's running",
    },
    Guess {
        commands: "replay",
        words: "--file --input -f",
        tip: "the recording is positional: `rumormill replay run.jsonl`",
    },
    Guess { commands: "replay", words: "--from --start --seek --skip", tip: "use `--at 1:10`" },
    Guess {
        commands: "replay",
        words: "--report --junit",
        tip: "a recording can't give a report, so repeat the run with `rumormill cluster PRESET \
              --report run.html`",
    },
    Guess {
        commands: "sweep",
        words: "KEY=VALUE OTHER WORD NUMBER",
        tip: "give each key its own `--vary`, with commas and no spaces, as in `--vary \
              links.latency=50ms,200ms`",
    },
    Guess {
        commands: "sweep",
        words: "--runs --repeat --trials --seed -n",
        tip: "use `--seeds 1..20` for twenty runs of each setting",
    },
    Guess { commands: "sweep", words: "--duration --time", tip: "use `--set duration=30s`" },
    Guess { commands: "sweep", words: "--engine", tip: "use `--set engine=simulation`" },
    Guess {
        commands: "compare",
        words: "--report --out --output -o",
        tip: "use `--html compare.html`",
    },
    Guess {
        commands: "preset",
        words: "new create init copy edit",
        tip: "start from a built-in preset: `rumormill preset show hello > mine.toml`",
    },
    Guess {
        commands: "store",
        words: "--data-dir --dir",
        tip: "the directory is positional: `rumormill store check lab`",
    },
    Guess {
        commands: "plot",
        words: "--port WORD OTHER",
        tip: "this command reserves disk space for mining, as in `rumormill plot 8080 --size \
              100MB`. For charts, see `--report` in `rumormill cluster --help`",
    },
    Guess {
        commands: "protocol",
        words: "run test",
        tip: "run a protocol on a cluster: `rumormill cluster chat.toml --protocol \"python3 \
              chat.py\"`",
    },
    Guess {
        commands: "protocol",
        words: "WORD",
        tip: "create a protocol with `rumormill protocol new chat`",
    },
    Guess {
        commands: "rpc",
        words: "OPTION",
        tip: "write a method's parameters as NAME=VALUE, as in `rumormill rpc mining_mine \
              blocks=3`",
    },
    Guess {
        commands: "wallet",
        words: "WORD",
        tip: "`rumormill wallet` creates a wallet by itself, or prints its account. To use it, see \
              `faucet`, `pay` and `balance`",
    },
    Guess {
        commands: "pay",
        words: "--to --amount NUMBER",
        tip: "the recipient and then the amount are positional, and `--wait=6` needs its `=`: \
              `rumormill pay 8f3ac21e 12.50 --wait=6`",
    },
    Guess {
        commands: "pay",
        words: "--from --sender",
        tip: "the coins come from your wallet, or from another with `--wallet FILE`. To pay from a \
              node's own account, press $ on its dashboard",
    },
    Guess {
        commands: "web",
        words: "--port -p --host NUMBER",
        tip: "use `--listen 127.0.0.1:8000`",
    },
];

/// The minimum length of a guess that is completed as a prefix. A shorter one begins too many names
/// to say which is meant.
const MIN_PREFIX: usize = 3;

/// Replaces clap's tips in a parse error with better ones. `words` is the command line without the
/// program's name.
pub(super) fn improve(error: &mut clap::Error, program: &mut Command, words: &[String]) {
    let Some(guess) = guess_in(error) else { return };
    let is_command = error.kind() == ErrorKind::InvalidSubcommand;
    let is_unknown = is_command || error.kind() == ErrorKind::UnknownArgument;

    program.build();
    let path = command_path(program, words);
    let command = path.last().copied().unwrap_or(program);
    let name = path.first().copied().unwrap_or(program).get_name();

    // Prefer a tip for this very word, then a spelling correction, then a tip for words of its
    // shape.
    let mut tip = tip_from_table(name, &guess);
    if is_unknown {
        tip = tip.or_else(|| misspelled(command, &guess));
    }
    tip = tip.or_else(|| tip_from_table(name, shape(&guess)));
    if is_command {
        tip = tip.or_else(|| Some(format!("choose one of {}", subcommands(command).join(", "))));
    } else if is_unknown {
        tip = tip.or_else(|| elsewhere(program, &guess));
    }

    for kind in
        [ContextKind::SuggestedArg, ContextKind::SuggestedSubcommand, ContextKind::Suggested]
    {
        error.remove(kind);
    }
    if let Some(tip) = tip {
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![tip.into()]));
    }
    if is_unknown {
        // Render the usage again, because clap has put its own suggestion into it.
        error.insert(ContextKind::Usage, ContextValue::StyledStr(command.clone().render_usage()));
    }
}

/// Adds a tip, if there is one, to the error for an argument that parsed correctly but turned out
/// to name nothing.
pub(super) fn with_tip(error: CliError, command: &str, guess: &str) -> CliError {
    match tip_from_table(command, guess).or_else(|| tip_from_table(command, shape(guess))) {
        Some(tip) => CliError::Usage(format!("{error}\n\n  tip: {tip}")),
        None => error,
    }
}

/// Returns the word that clap didn't expect. An option's invalid value doesn't count, because its
/// parser already says what it wants.
fn guess_in(error: &clap::Error) -> Option<String> {
    let argument = error.get(ContextKind::InvalidArg).map(ToString::to_string);
    let kind = match error.kind() {
        ErrorKind::InvalidSubcommand => ContextKind::InvalidSubcommand,
        ErrorKind::UnknownArgument | ErrorKind::TooManyValues => ContextKind::InvalidArg,
        ErrorKind::ValueValidation if argument.is_some_and(|name| !name.starts_with('-')) => {
            ContextKind::InvalidValue
        }
        _ => return None,
    };
    error.get(kind).map(ToString::to_string)
}

/// Returns the nested subcommands that the first words name, the outermost first.
fn command_path<'a>(program: &'a Command, words: &[String]) -> Vec<&'a Command> {
    let mut path = Vec::new();
    let mut command = program;
    for word in words {
        let Some(inner) = command.find_subcommand(word) else { break };
        path.push(inner);
        command = inner;
    }
    path
}

/// Returns the first tip in [`GUESSES`] for this word, or shape of word, after this subcommand.
fn tip_from_table(command: &str, word: &str) -> Option<String> {
    let matches = |guess: &&Guess| includes(guess.commands, command) && includes(guess.words, word);
    GUESSES.iter().find(matches).map(|guess| guess.tip.to_owned())
}

fn includes(list: &str, word: &str) -> bool {
    list.split(' ').any(|item| item == word)
}

/// Classifies a word for the placeholders in capitals that [`GUESSES`] uses, such as `NUMBER`.
fn shape(word: &str) -> &'static str {
    if word.starts_with('-') {
        "OPTION"
    } else if word.parse::<u64>().is_ok() {
        "NUMBER"
    } else if word.contains('=') {
        "KEY=VALUE"
    } else if word.ends_with(".toml") || BUILT_IN.iter().any(|(name, _)| *name == word) {
        "PRESET"
    } else if word.ends_with(".py") || word.ends_with(".js") {
        "SCRIPT"
    } else if word.chars().all(char::is_alphanumeric) {
        "WORD"
    } else {
        "OTHER"
    }
}

fn subcommands(command: &Command) -> Vec<&str> {
    let visible = command.get_subcommands().filter(|inner| !inner.is_hide_set());
    visible.map(Command::get_name).filter(|name| *name != "help").collect()
}

fn options(command: &Command) -> Vec<&str> {
    command
        .get_arguments()
        .filter(|option| !option.is_hide_set())
        .filter_map(clap::Arg::get_long)
        .collect()
}

/// Suggests the option or subcommand that begins with the guess, or that is a typo away from it.
fn misspelled(command: &Command, guess: &str) -> Option<String> {
    let letters = guess.trim_start_matches('-');
    let is_option = guess.starts_with('-');
    let names = if is_option { options(command) } else { subcommands(command) };

    let completed =
        names.iter().copied().find(|name| letters.len() >= MIN_PREFIX && name.starts_with(letters));
    let meant = completed.or_else(|| nearest(letters, names))?;
    // The subcommand is spelled correctly, so it must have followed `--`, after which clap
    // recognizes none.
    if meant == guess {
        return Some("leave out the `--` before it, which only `cargo run` needs".to_owned());
    }
    Some(format!("did you mean `{}{meant}`?", if is_option { "--" } else { "" }))
}

/// Returns a tip that names the other subcommands which accept the guessed option, if any do.
fn elsewhere(program: &Command, guess: &str) -> Option<String> {
    let long = guess.strip_prefix("--")?;
    let owners: Vec<&str> = program
        .get_subcommands()
        .filter(|inner| options(inner).contains(&long))
        .map(Command::get_name)
        .collect();
    (!owners.is_empty()).then(|| format!("`{guess}` is an option of `{}`", owners.join("`, `")))
}
