//! `--protocol`: custom protocols that are other programs, in any language.
//!
//! A run has one process of each program, for all its nodes. A node writes an event and waits until
//! the program is done with it, so no virtual time passes meanwhile, and a simulation repeats from
//! its seed. `docs/reference/protocol-programs.md` specifies the lines.
//!
//! - `lines` has the events and actions as JSON, and `json` passes their data on unchanged.
//! - `bridge` is the protocol of one node, which calls the program.
//! - `shared` has what the nodes of a run share, and reports failures. `warnings` gives each
//!   warning only once.
//! - `process` runs the child process, with its standard error and its deadlines. `input` is its
//!   standard input.
//! - `limits` says what a program may do.
//! - `sources` finds the files that a program consists of.

mod bridge;
mod input;
mod json;
pub(crate) mod limits;
mod lines;
mod process;
mod shared;
mod sources;
mod warnings;

pub(crate) use process::end_all;

use crate::config::paths;
use crate::error::CliError;
use crate::output::write_stderr;
use crate::shutdown::{Shutdown, ShutdownReason};
use bridge::Bridge;
use rumormill_node::proto::{Event, ProtocolFactories};
use rumormill_node::util::FixedHasher;
use rumormill_scenario::Preset;
use rumormill_scenario::preset::What;
use rumormill_scenario::run::{NodeFactory, SimulationBackend};
use rumormill_scenario::values::shell;
use sha2::{Digest, Sha256};
use shared::{Cluster, SharedProgram, State};
use std::env;
use std::hash::{Hash, Hasher};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Instant;
use warnings::Warnings;

/// The length of the hash that identifies protocol programs in a sweep's results.
const HASH_BYTES: usize = 8;

/// The command that starts an external protocol program. It can come only from the command line,
/// never from a file.
#[derive(Clone, Debug)]
pub(crate) struct Program {
    /// The program's command line, as the user wrote it.
    command: String,
    /// The program and its arguments; at least one word.
    words: Vec<String>,
    /// The name of the protocol.
    name: &'static str,
}

impl FromStr for Program {
    type Err = String;

    fn from_str(command: &str) -> Result<Self, String> {
        // On Windows, backslashes become slashes, since they separate the parts of a path and
        // aren't escapes.
        let escaped = if cfg!(windows) { command.replace('\\', "/") } else { command.to_owned() };
        let words = shell_words::split(&escaped).map_err(|error| error.to_string())?;
        let words: Vec<_> = words.iter().map(|word| paths::expand_text(word)).collect();
        let has_extension = |word: &&String| {
            let extension = Path::new(word).extension().and_then(|extension| extension.to_str());
            !word.starts_with('-')
                && extension.is_some_and(|extension| extension.chars().all(char::is_alphabetic))
        };
        // The protocol is named after its script if there is one, since many protocols share an
        // interpreter.
        let named = words.iter().skip(1).find(has_extension).or(words.first());
        let name = named
            .and_then(|word| Path::new(word).file_stem()?.to_str())
            .filter(|name| name.len() <= limits::MAX_NAME);
        let name = name.ok_or("write a program with its arguments, as in \"python3 chat.py\"")?;
        Ok(Self { command: command.to_owned(), name: name.to_owned().leak(), words })
    }
}

#[derive(Debug, Default, clap::Args)]
pub(crate) struct ProgramArguments {
    /// Run a program as a custom protocol on each node, such as "python3 chat.py" (see
    /// `rumormill protocol --help`); can be repeated
    ///
    /// The command is split into words, but no shell runs it. The log level `debug` shows the
    /// protocol's values and `agree` claims, and `trace` adds every message.
    #[arg(long, value_name = "COMMAND")]
    pub protocol: Vec<Program>,
    /// Let a debugger stop protocol programs, by giving them the terminal and unlimited time for
    /// each event. Use it with --headless
    ///
    /// Any processes that a protocol program starts are then left running after the run.
    #[arg(long, requires = "protocol")]
    pub protocol_debug: bool,
}

impl ProgramArguments {
    /// Iterates over the command lines of the protocol programs, as the user wrote them.
    #[cfg(feature = "export")]
    pub(crate) fn commands(&self) -> impl Iterator<Item = &str> {
        self.protocol.iter().map(|program| program.command.as_str())
    }

    /// Returns the existing files that the programs' command lines name.
    pub(crate) fn files(&self) -> Vec<PathBuf> {
        self.protocol.iter().flat_map(Program::named_files).collect()
    }

    /// Returns the files that the programs' command lines name, and the modules beside them that
    /// those import.
    #[cfg(feature = "export")]
    pub(crate) fn source_files(&self) -> Vec<PathBuf> {
        self.protocol.iter().flat_map(|program| program.source_files(&[])).collect()
    }
}

/// All custom protocols that a command runs: those that are compiled in, and external programs.
#[derive(Clone)]
pub(crate) struct Protocols {
    compiled: ProtocolFactories,
    programs: Vec<Program>,
    is_debugged: bool,
    /// Whether somebody sees the protocols' messages, so that they must be traced.
    pub is_watched: bool,
    /// The error that has ended the whole command: a program couldn't be started, or the program of
    /// a single node has failed.
    failure: Arc<OnceLock<String>>,
    /// The message that says how a program was killed from outside, if one was. Its run then has no
    /// result.
    kill_message: Arc<OnceLock<String>>,
    /// The warnings about the programs, collected from all runs of the command.
    warnings: Arc<Warnings>,
    shutdown: Shutdown,
}

impl Protocols {
    pub(crate) fn new(
        compiled: ProtocolFactories,
        arguments: &ProgramArguments,
        shutdown: &Shutdown,
    ) -> Self {
        let programs = with_distinct_names(&arguments.protocol);
        let is_debugged = arguments.protocol_debug;
        Self {
            compiled,
            programs,
            is_debugged,
            is_watched: false,
            failure: Arc::default(),
            kill_message: Arc::default(),
            warnings: Arc::default(),
            shutdown: shutdown.clone(),
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.compiled.is_empty() && self.programs.is_empty()
    }

    /// Returns whether any protocol is written in Rust and compiled into this program.
    pub(crate) fn has_compiled(&self) -> bool {
        !self.compiled.is_empty()
    }

    /// Checks that a custom protocol was given if the preset needs one.
    ///
    /// # Errors
    /// If the preset needs a protocol, and there is none.
    pub(crate) fn check_needs(&self, preset: &Preset) -> Result<(), CliError> {
        match &preset.needs_protocol {
            Some(name) if self.is_empty() => Err(CliError::Usage(format!(
                "PRESET: {} needs the protocol {name:?}. Name its program, as in --protocol {}",
                preset.name,
                shell::quote(&format!("python3 {name}.py"))
            ))),
            _ => Ok(()),
        }
    }

    /// Returns the command lines of the external protocol programs, as the user wrote them.
    pub(crate) fn commands(&self) -> Vec<String> {
        self.programs.iter().map(|program| program.command.clone()).collect()
    }

    /// Returns the `earlier` command lines whose protocols aren't among these programs. Protocols
    /// are compared by name, so a program may move, or get other arguments.
    pub(crate) fn omitted<'a>(&self, earlier: &'a [String]) -> Vec<&'a str> {
        let mut unmatched: Vec<_> =
            self.programs.iter().map(|program| protocol_name(&program.command)).collect();

        let mut omitted = Vec::new();
        for command in earlier {
            let name = protocol_name(command);
            match unmatched.iter().position(|given| *given == name) {
                Some(position) => _ = unmatched.swap_remove(position),
                None => omitted.push(command.as_str()),
            }
        }
        omitted
    }

    /// Whether a program of a cluster couldn't be started.
    pub(crate) fn has_failed_to_start(&self) -> bool {
        self.failure.get().is_some()
    }

    /// Returns the protocol name of the first external program.
    pub(crate) fn name(&self) -> Option<&str> {
        self.programs.first().map(|program| program.name)
    }

    /// Returns a copy of the protocols for one of several runs. The copy records separately whether
    /// its program was killed, so that the other runs can go on.
    pub(crate) fn for_one_of_many(&self) -> Self {
        Self { kill_message: Arc::default(), ..self.clone() }
    }

    /// Returns the message that says how a protocol program was killed by an outside signal, if one
    /// was.
    pub(crate) fn kill(&self) -> Option<&String> {
        self.kill_message.get()
    }

    /// Returns the protocol factories for one run of a preset or of a single node, which gets its
    /// own processes. Those start with its first node, and end when the factories and the nodes are
    /// dropped.
    pub(crate) fn for_run(&self, preset: Option<&Preset>) -> ProtocolFactories {
        let mut factories = self.compiled.clone();
        for program in &self.programs {
            let cluster = preset.map(|preset| Cluster {
                seed: preset.seed,
                names: (0..preset.nodes.count).map(|node| preset.node_name(node)).collect(),
            });
            let shared = Arc::new(SharedProgram {
                program: program.clone(),
                protocols: self.clone(),
                cluster,
                state: Mutex::new(State::NotStarted),
                warnings: Warnings::default(),
            });
            factories = factories.with(move || Bridge::new(Arc::clone(&shared)));
        }

        // Tracing is needed only if somebody sees the messages, or an expectation counts them.
        let mut expectations = preset.into_iter().flat_map(|preset| &preset.expectations);
        let are_counted = expectations.any(|expectation| match &expectation.what {
            What::Events { kind } => kind == Event::TRACE,
            _ => false,
        });
        if self.is_watched || are_counted { factories.traced() } else { factories }
    }

    /// Ends all runs with an error. `cause` sums up the message in one line.
    fn abort(&self, cause: String, message: String) {
        self.failure.get_or_init(|| message);
        self.shutdown.fail(ShutdownReason::ProgramFailed, cause);
    }

    /// Whether a signal is ending this process too. A service manager signals all processes at
    /// once, and a program can react sooner.
    fn is_stopping(&self) -> bool {
        // The wait lets the runtime move its other tasks off this thread, since the one that
        // handles signals may be among them.
        tokio::task::block_in_place(|| {
            let deadline = Instant::now() + limits::SIGNAL_GRACE;
            while !self.shutdown.is_triggered() && Instant::now() < deadline {
                std::thread::sleep(limits::SIGNAL_GRACE / 100);
            }
        });
        self.shutdown.reason() == Some(ShutdownReason::Signal)
    }

    /// Checks that no protocol program has invalidated the results.
    ///
    /// # Errors
    /// If a program has ended all runs, or was killed from outside.
    pub(crate) fn check(&self) -> Result<(), CliError> {
        match (self.failure.get(), self.kill()) {
            (Some(message), _) => Err(CliError::Runtime(message.clone())),
            (None, Some(kill)) if self.shutdown.reason() != Some(ShutdownReason::Signal) => {
                Err(CliError::Runtime(format!("{kill}, so the run has no result")))
            }
            _ => Ok(()),
        }
    }

    /// Prints the warnings about programs that have not been printed, for a user who may not see
    /// the log.
    pub(crate) fn print_warnings(&self) {
        for warning in self.warnings.take() {
            crate::output::progress::replace_line("");
            write_stderr(format_args!("warning: {warning}"));
        }
    }

    /// Creates the nodes of a preset in a simulation, with these protocols.
    pub(crate) fn simulation(&self, preset: &Preset) -> SimulationBackend {
        let mut factory = NodeFactory::new(preset, None);
        factory.protocols = self.for_run(Some(preset));
        let mut backend = SimulationBackend::new(&factory);
        if !self.programs.is_empty() {
            // The simulation gets one thread, since a program handles one event at a time. With
            // several, chance would also decide which node warns or fails first.
            backend.set_threads(1);
        }
        backend
    }

    /// Returns the `--protocol` arguments that name the programs, quoted for a shell and each
    /// preceded by a space.
    pub(crate) fn arguments(&self) -> String {
        self.programs
            .iter()
            .map(|program| format!(" --protocol {}", shell::quote(&program.command)))
            .collect()
    }

    /// Returns a hash that identifies the programs by their commands and their source files, or
    /// `None` if there are no programs.
    pub(crate) fn hash(&self) -> Option<String> {
        if self.programs.is_empty() {
            return None;
        }
        let python_path: Vec<_> =
            env::var_os("PYTHONPATH").iter().flat_map(env::split_paths).collect();

        let mut hash = Sha256::new();
        for program in &self.programs {
            hash.update(shell_words::join(&program.words));

            // Without a script, the executable is the protocol itself. An interpreter isn't hashed,
            // because it differs between the machines that share a sweep.
            let mut files = program.source_files(&python_path);
            if files.is_empty() {
                files.extend(program.installed_file());
            }

            // Neither the folders of the files nor their order is the same on all machines.
            files.sort_by(|a, b| (a.file_name(), a).cmp(&(b.file_name(), b)));
            for file in files {
                hash.update(Sha256::digest(std::fs::read(file).unwrap_or_default()));
            }
        }
        Some(hex::encode(&hash.finalize()[..HASH_BYTES]))
    }

    /// Returns the [hash](Self::hash) as versions up to 0.1.7 computed it, for recognizing their
    /// sweeps. It covers only the files that are words of a command.
    pub(crate) fn hash_before_0_2_0(&self) -> Option<String> {
        let mut hasher = FixedHasher::default();
        for word in self.programs.iter().flat_map(|program| &program.words) {
            (word, Path::new(word).is_file().then(|| std::fs::read(word).ok())).hash(&mut hasher);
        }
        (!self.programs.is_empty()).then(|| format!("{:016x}", hasher.finish()))
    }
}

/// Returns the name that a command line gives its protocol, before any number is appended to it.
fn protocol_name(command: &str) -> Option<&'static str> {
    Some(command.parse::<Program>().ok()?.name)
}

/// Returns the programs with unique names, by appending a number to each name that is taken.
/// Otherwise they would get each other's messages and stored data.
fn with_distinct_names(given: &[Program]) -> Vec<Program> {
    let mut programs: Vec<Program> = Vec::new();
    for mut program in given.iter().cloned() {
        let is_taken = |name: &str| programs.iter().any(|earlier| earlier.name == name);
        if is_taken(program.name) {
            let stem = &program.name[..program.name.floor_char_boundary(limits::MAX_NAME - 8)];
            let name = (2..)
                .map(|number| format!("{stem}-{number}"))
                .find(|name| !is_taken(name))
                .unwrap_or_default();
            write_stderr(format_args!(
                "warning: --protocol {:?}: an earlier program has the name {}, so this one is \
                 called {name}",
                program.command, program.name
            ));
            program.name = name.leak();
        }
        programs.push(program);
    }
    programs
}

#[cfg(test)]
impl Protocols {
    pub(crate) fn of(compiled: ProtocolFactories) -> Self {
        Self::new(compiled, &ProgramArguments::default(), &Shutdown::new())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::LinkConditions;
    use rumormill_node::chain::ChainSpec;
    use rumormill_node::proto::{Config, DiscoveryConfig};
    use rumormill_node::sim::Simulation;
    use rumormill_node::store::MemoryStore;
    use rumormill_scenario::run::node_keys;
    use std::time::Duration;

    #[test]
    fn protocol_has_the_name_of_its_script() {
        for (command, name) in [
            ("python3 chat.py", "chat"),
            ("python3.12 -u 'my dir/chat.py' 0.5", "chat"),
            ("node examples/chat.js peers.json", "chat"),
            ("./chat 0.5", "chat"),
        ] {
            assert_eq!(
                command.parse::<Program>().map(|program| program.name),
                Ok(name),
                "{command}"
            );
        }
        assert!(
            ["", " ", "python3 'chat.py"].iter().all(|command| command.parse::<Program>().is_err())
        );
    }

    #[test]
    #[ignore = "needs Python; .ci/run runs it"]
    fn broadcast_repeats_on_any_number_of_threads() {
        let run = |threads, rate| {
            let command = format!(
                "python3 -B '{}/examples/protocols/broadcast.py' {rate}",
                env!("CARGO_MANIFEST_DIR")
            );
            let arguments = ProgramArguments {
                protocol: vec![command.parse().unwrap()],
                protocol_debug: false,
            };
            let protocols =
                Protocols::new(ProtocolFactories::default(), &arguments, &Shutdown::new());
            let mut simulation = Simulation::new(Arc::new(ChainSpec::lab()), 1);
            simulation.set_threads(threads);
            simulation.set_links(LinkConditions {
                latency: Duration::from_millis(20),
                ..LinkConditions::default()
            });
            let factories = protocols.for_run(None);
            for index in 0..100_usize {
                let bootstrap = [1, 10]
                    .into_iter()
                    .filter_map(|step| index.checked_sub(step))
                    .map(Simulation::address)
                    .collect();
                let config =
                    Config { bootstrap, discovery: DiscoveryConfig::FIXED, ..Config::default() };
                simulation.add_stopped(
                    config,
                    node_keys(1, index as u32),
                    Box::new(MemoryStore::new()),
                );
                simulation.set_behavior(index, factories.behavior(None));
                simulation.restart(index).unwrap();
            }
            simulation.run_for(Duration::from_secs(3));
            protocols.check().unwrap();
            simulation.trace_hash()
        };
        // 100 nodes with 0.1 messages a second each.
        let one = run(1, 0.1);
        assert_eq!(one, run(2, 0.1));
        assert_ne!(one, run(1, 0.05), "the hash depends on what the program does");
    }
}
