//! Runs every example in the README, the manual and the course assignment:
//!
//! - A TOML block with keys of a preset is completed to a whole preset and run in simulation; its
//!   expectations must be met.
//! - Any other TOML block is the configuration of a node, which must be valid.
//! - A command that starts with `rumormill` or `cargo run`, in a code block or between backticks.
//!   The commands of a page run in order and share a directory, which has each TOML block that
//!   begins with a comment like `# name.toml` as a file. Of commands for running nodes, several
//!   machines and browsers, only the arguments are checked: `tests/system` runs them.

use crate::common::{TestNodes, rumormill, run};
use clap::error::ErrorKind;
use clap::{CommandFactory, Parser};
use rumormill::cli::Arguments;
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{NodeFactory, SimulationBackend};
use rumormill_scenario::state::model::Verdict;
use rumormill_scenario::{Preset, Scenario};
use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::time::Duration;

/// The rest of a preset for a fragment. In the second one a node does not run from the start, so
/// that it can join.
const BASES: [&str; 2] = [
    r#"
title = "Example"
about = "An example of the documentation."
seed = 1
duration = "4m"
nodes = { count = 12, mining = { nodes = "n0..n3", block_time = "5s", tries_per_second = 20 } }
topology = { kind = "small-world", degree = 4 }
"#,
    r#"
title = "Example"
about = "An example of the documentation."
seed = 1
duration = "4m"
nodes = { count = 12, mining = { nodes = "n0..n3", block_time = "5s", tries_per_second = 20 }, starts = "n0..n10" }
topology = { kind = "small-world", degree = 4 }
"#,
];

const ASSIGNMENT: &str = "presets/lessons/assignment";

struct Page {
    name: String,
    /// TOML blocks with their line numbers.
    toml: Vec<(usize, String)>,
    commands: Vec<String>,
}

fn pages() -> Vec<Page> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let mut pages = crate::manual::documentation::pages();
    // The lessons have their own tests.
    let places = ["README.md", "docs", ASSIGNMENT].map(|place| root.join(place));
    pages.retain(|(path, _)| places.iter().any(|place| path.starts_with(place)));
    pages.sort();
    pages
        .iter()
        .map(|(path, text)| page(path.strip_prefix(root).unwrap().display().to_string(), text))
        .collect()
}

fn page(name: String, text: &str) -> Page {
    let mut page = Page { name, toml: Vec::new(), commands: Vec::new() };
    let mut prose = String::new();
    let mut lines = text.lines().zip(1..);
    while let Some((line, number)) = lines.next() {
        if let Some(language) = line.strip_prefix("```") {
            let block: Vec<_> = lines
                .by_ref()
                .map(|(line, _)| line)
                .take_while(|line| !line.starts_with("```"))
                .collect();
            match language {
                "toml" => page.toml.push((number, block.join("\n"))),
                "sh" => page.commands.extend(block.into_iter().filter_map(command)),
                _ => {}
            }
        } else if let Some(code) = line.strip_prefix("    ") {
            page.commands.extend(command(code));
        } else {
            prose.push_str(line);
            prose.push(' ');
        }
    }
    // Text between backticks may start with the name of the program without being a command, or
    // only name a subcommand.
    let subcommands = Arguments::command();
    let is_command = |command: &String| {
        command.split_once(' ').is_some_and(|(name, _)| subcommands.find_subcommand(name).is_some())
    };
    page.commands
        .extend(prose.split('`').skip(1).step_by(2).filter_map(command).filter(is_command));
    page
}

/// The arguments of a `rumormill` command, without comments and pipes.
fn command(code: &str) -> Option<String> {
    let code = code.split(" #").next()?.split(" | ").next()?.split("   ").next()?;
    let arguments = code
        .strip_prefix("rumormill ")
        .or_else(|| code.strip_prefix("cargo run ")?.split_once("-- ").map(|(_, it)| it));
    // Omits optional arguments such as `[PORT]`.
    let given = arguments?.split_whitespace().filter(|word| !word.starts_with('['));
    Some(given.collect::<Vec<_>>().join(" "))
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn toml_examples_work() {
    let schema = rumormill_scenario::preset::schema();
    let keys = schema["properties"].as_object().unwrap();
    let mut found = 0;
    for page in pages() {
        for (line, text) in page.toml {
            let place = format!("{}:{line}", page.name);
            let table: toml::Table =
                text.parse().unwrap_or_else(|error| panic!("{place}: {error}"));
            if table.keys().all(|key| keys.contains_key(key)) {
                preset_works(&place, &table);
            } else if !table.contains_key("theme") && !table.contains_key("dependencies") {
                // The dashboard's own configuration has a unit test, and dependencies belong to
                // Cargo.
                configuration_works(&place, &text);
            }
            found += 1;
        }
    }
    assert!(found >= 10, "only {found} examples found");
}

#[test]
fn files_of_the_assignment_are_valid_presets() {
    let files = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(ASSIGNMENT)).unwrap();
    let presets: Vec<_> = files
        .map(|file| file.unwrap().path())
        .filter(|path| path.extension().is_some_and(|it| it == "toml"))
        .collect();
    assert_eq!(presets.len(), 2);
    for path in presets {
        Preset::parse(&path.display().to_string(), &fs::read_to_string(&path).unwrap())
            .unwrap_or_else(|error| panic!("{error}"));
    }
}

fn preset_works(place: &str, fragment: &toml::Table) {
    let presets = BASES.map(|base| {
        let mut whole: toml::Table = base.parse().unwrap();
        // The guide to protocols adds a step to a preset whose timeline has this entry.
        whole.extend(toml::toml! { timeline = [{ name = "split", at = "10s" }] });
        whole.extend(fragment.clone());
        Preset::parse(place, &whole.to_string())
    });
    let [first, second] = presets;
    let preset =
        first.or_else(|error| second.map_err(|_| error)).unwrap_or_else(|error| panic!("{error}"));
    // Only a protocol can meet these.
    if preset.expectations.iter().any(|expectation| expectation.what.value_name().is_some()) {
        return;
    }
    let plan = Plan::new(&preset);
    let duration = if fragment.contains_key("duration") {
        plan.default_duration()
    } else {
        min_duration(&plan)
    };
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let outcome = Scenario::new(&mut backend, &plan).duration(duration).run().outcome;
    for line in &outcome.lines {
        assert_eq!(line.verdict, Verdict::Met, "{place}: {} ({})", line.text, line.measured);
    }
    assert!(!outcome.has_failed(), "{place}: {}", outcome.tips);
}

/// A little longer than the last time that the fragment contains, and its longest window.
fn min_duration(plan: &Plan) -> Duration {
    let expected = plan.expectations.iter().filter_map(|expectation| expectation.time());
    let timeline =
        plan.timeline.iter().map(|entry| entry.at + entry.fault.duration.unwrap_or_default());
    let window = plan.expectations.iter().filter_map(|expectation| expectation.within).max();
    expected.chain(timeline).max().unwrap_or_default().max(Duration::from_secs(20))
        + window.unwrap_or_default()
        + Duration::from_secs(5)
}

fn configuration_works(place: &str, text: &str) {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("node.toml");
    fs::write(&path, text).unwrap();
    let mut command = rumormill();
    command.arg("node").arg("--config").arg(path).arg("--print-config");
    let (code, _, errors) = run(command);
    assert_eq!(code, Some(0), "{place}: {errors}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn commands_work() {
    let mut done = BTreeSet::new();
    for page in pages() {
        let directory = tempfile::tempdir().unwrap();
        let mut nodes = Nodes { nodes_under_test: TestNodes::new(), addresses: BTreeMap::new() };
        for (name, text) in page
            .toml
            .iter()
            .filter_map(|(_, text)| Some((text.lines().next()?.strip_prefix("# ")?, text)))
        {
            if name.ends_with(".toml") {
                fs::write(directory.path().join(name), text).unwrap();
            }
        }
        for command in &page.commands {
            // Runs a repeated command once, unless it reads or writes a file, or starts a node that
            // others of the page dial.
            if !done.insert(command.clone())
                && !command.contains('.')
                && !command.starts_with("node ")
            {
                continue;
            }
            let place = format!("{}: rumormill {command}", page.name);
            let words =
                shell_words::split(command).unwrap_or_else(|error| panic!("{place}: {error}"));
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            match words[0] {
                _ if needs_others(&words) || page.name.ends_with("performance.md") => {
                    arguments_are_valid(&place, &words)
                }
                "node" if !words.iter().any(|word| word.starts_with("--print-")) => {
                    nodes.start(&words[1..])
                }
                _ => command_succeeds(&place, directory.path(), &words),
            }
        }
    }
    assert!(done.len() >= 15, "only {} commands found: {done:?}", done.len());
}

/// Whether a command needs a running node, another machine or another program.
fn needs_others(words: &[&str]) -> bool {
    let remote = [
        "store", "status", "stop", "watch", "pay", "balance", "history", "faucet", "bump",
        "cancel", "web", "rpc",
    ];
    let is_elsewhere = |word: &&str| {
        words[0] == "node" && word.contains([':', '@']) && !word.starts_with("127.0.0.1:")
    };
    let has = |flag| words.contains(&flag);
    remote.contains(&words[0])
        || words.iter().any(|word| word.contains("10.0.0.") || is_elsewhere(word))
        || ["--join", "--cluster", "--listen", "--protocol", "--upnp"].into_iter().any(has)
        || words[0] == "cluster" && (has("--transport") || has("--data-dir") || has("--port"))
}

fn arguments_are_valid(place: &str, words: &[&str]) {
    let id = "ab".repeat(32);
    let words = words.iter().map(|word| {
        word.replace("ACCOUNT", &id).replace("$members", &id).replace("ID@", &format!("{id}@"))
    });
    if let Err(error) =
        Arguments::try_parse_from(std::iter::once("rumormill".to_owned()).chain(words))
        && error.kind() != ErrorKind::DisplayHelp
    {
        panic!("{place}: {error}");
    }
}

/// The nodes that the commands of a page start.
struct Nodes {
    nodes_under_test: TestNodes,
    /// The address of the node that has this port in the example.
    addresses: BTreeMap<String, String>,
}

impl Nodes {
    /// Starts a node on any free port. If the example names a peer, waits until they are connected.
    fn start(&mut self, words: &[&str]) {
        let (port, rest) = match words.split_first() {
            Some((port, rest)) if port.parse::<u16>().is_ok() => (*port, rest),
            _ => ("8080", words),
        };
        // Never dials the port in the example, which another program may use.
        let is_bare_port = |word: &&str| rest.first() == Some(word) && word.parse::<u16>().is_ok();
        let own_address = |word: &&str| match word
            .strip_prefix("127.0.0.1:")
            .or(is_bare_port(word).then_some(word))
        {
            Some(port) => self
                .addresses
                .get(port)
                .unwrap_or_else(|| panic!("no command of the page starts node {port}"))
                .clone(),
            None => (*word).to_owned(),
        };
        let rest: Vec<String> =
            rest.iter().filter(|word| **word != "--ephemeral").map(own_address).collect();
        let mut arguments = vec!["0", "--ephemeral"];
        arguments.extend(rest.iter().map(String::as_str));
        let place = self.nodes_under_test.start(&arguments);
        if rest.iter().any(|word| word.starts_with("127.0.0.1:")) {
            self.nodes_under_test
                .wait("the node connects to its peer", |known| !known[place].peers.is_empty());
        }
        self.addresses.insert(port.to_owned(), self.nodes_under_test.known[place].address.clone());
    }
}

/// Runs a command until it ends. Clusters run in simulation, unless the example has `--engine`.
fn command_succeeds(place: &str, directory: &Path, words: &[&str]) {
    let (words, output) = match words.iter().position(|word| *word == ">") {
        Some(at) => (&words[..at], words.get(at + 1)),
        None => (words, None),
    };
    let mut command = rumormill();
    command
        .current_dir(directory)
        .env("HOME", directory)
        .env("XDG_DATA_HOME", directory)
        .env("RUMORMILL_PASSPHRASE", "test")
        .args(words);
    match words {
        ["cluster", ..] if !words.contains(&"--engine") => {
            command.args(["--engine", "simulation"]);
        }
        ["replay", "FILE"] => {
            let mut record = rumormill();
            record.current_dir(directory).args([
                "cluster",
                "hello",
                "--engine",
                "simulation",
                "--duration",
                "9s",
                "--record",
                "FILE",
            ]);
            assert_eq!(run(record).0, Some(0), "{place}");
        }
        _ => {}
    }
    let (code, out, errors) = run(command);
    assert_eq!(code, Some(0), "{place}: {errors}");
    if let Some(name) = output {
        fs::write(directory.join(name), out).unwrap();
    }
}
