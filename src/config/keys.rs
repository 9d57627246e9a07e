//! The keys of a node's configuration: the fields of [`NodeSettings`], and the [`SharedKey`]s that
//! presets have too. Each has an argument, an environment variable and a row in the reference.

use super::settings::{NodeSettings, default_in_words, meaning};
use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Arg, ArgMatches, Args, Command, FromArgMatches};
use rumormill_scenario::preset::SharedKey;
use serde_json::Value;
use std::fmt::Write;

/// The prefix of the names of all environment variables that configure a node.
pub(super) const PREFIX: &str = "RUMORMILL_";

/// The command-line arguments for the settings that a node shares with presets.
/// [`Layers`](super::layers::Layers) reads their values from clap's `ArgMatches`.
#[derive(Debug)]
pub(super) struct SharedArguments;

impl Args for SharedArguments {
    fn augment_args(command: Command) -> Command {
        command.args(SharedKey::all().map(argument))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

impl FromArgMatches for SharedArguments {
    fn from_arg_matches(_: &ArgMatches) -> Result<Self, clap::Error> {
        Ok(Self)
    }

    fn update_from_arg_matches(&mut self, _: &ArgMatches) -> Result<(), clap::Error> {
        Ok(())
    }
}

fn argument(key: SharedKey) -> Arg {
    let name = key.name();
    let (meaning, default) = key.help();
    let argument = Arg::new(name.clone())
        .long(name.replace('_', "-"))
        .value_name(key.placeholder())
        .allow_negative_numbers(true);
    let argument = argument
        .help(format!("{meaning} [default: {default}]"))
        .help_heading("Protocol")
        .hide_short_help(true);
    match key.choices() {
        Some(names) => argument.value_parser(PossibleValuesParser::new(names).map(Value::from)),
        None => argument.value_parser(move |text: &str| key.parse(text)),
    }
}

/// A key of a node's configuration, with the command-line argument that sets it.
#[derive(Debug)]
pub(super) struct Key {
    pub argument: Arg,
    /// The key's definition in the preset schema, if presets have the key too.
    pub shared: Option<SharedKey>,
}

impl Key {
    /// All keys, in the order of the printed configuration.
    pub(super) fn all() -> Vec<Self> {
        let command = NodeSettings::augment_args(Command::new("node"));
        let is_key = |argument: &&Arg| !argument.get_id().as_str().starts_with("no_");
        let own = command
            .get_arguments()
            .filter(is_key)
            .map(|argument| Self { argument: argument.clone(), shared: None });
        own.chain(SharedKey::all().map(|key| Self { argument: argument(key), shared: Some(key) }))
            .collect()
    }

    pub(super) fn name(&self) -> &str {
        self.argument.get_id().as_str()
    }

    pub(super) fn variable(&self) -> String {
        format!("{PREFIX}{}", self.name().to_ascii_uppercase())
    }

    /// Returns the name of the argument that gives the key this value, such as `--mine`,
    /// `--no-mine` or `PORT`.
    pub(super) fn argument(&self, value: &Value) -> String {
        match self.argument.get_long() {
            Some(long) if *value == Value::Bool(false) => format!("--no-{long}"),
            Some(long) => format!("--{long}"),
            None => self.value_name(),
        }
    }

    fn value_name(&self) -> String {
        self.argument.get_value_names().unwrap_or_default().concat()
    }

    /// Formats a value of this key as it is written in `node.toml`.
    pub(super) fn to_toml(&self, value: &Value) -> String {
        self.shared.map_or_else(|| to_toml(value), |shared| shared.to_toml(value))
    }

    /// Returns the key's help text, and its default in words.
    pub(super) fn help(&self) -> (String, String) {
        if let Some(shared) = self.shared {
            return shared.help();
        }
        let default = match self.argument.get_default_values() {
            [value, ..] => value.to_string_lossy().into_owned(),
            [] => default_in_words(self.name()).unwrap_or("none").to_owned(),
        };
        (meaning(&self.argument), default)
    }
}

/// Formats a JSON value as TOML for `node.toml`, on one line.
fn to_toml(value: &Value) -> String {
    match value {
        Value::Array(items) => {
            format!("[{}]", items.iter().map(to_toml).collect::<Vec<_>>().join(", "))
        }
        // JSON's escapes are also TOML's, but TOML does not allow a plain DEL.
        value => value.to_string().replace('\u{7f}', "\\u007f"),
    }
}

/// Generates the Markdown tables of all keys for `docs/reference/configuration.md`: a node's own
/// keys and, after an empty line, those that presets have too. A row shows the first sentence of
/// the key's help and its usual default, and leaves the exceptions to `--help`.
pub fn configuration_table() -> String {
    const PUBLIC: &str = " with the public profile";
    let mut own = "| Key | Default | Description |\n|---|---|---|\n".to_owned();
    let mut shared = "| Key | Default | Public | Description |\n|---|---|---|---|\n".to_owned();
    for key in Key::all() {
        let (help, default) = key.help();
        let description = before(&help, ". ");
        let has_public_default = default.ends_with(PUBLIC);
        let default = if has_public_default { default.as_str() } else { before(&default, ", ") };
        // Writing to a string cannot fail.
        let _ = match key.shared {
            None => writeln!(own, "| `{}` | {default} | {description} |", key.name()),
            Some(SharedKey { table, key, .. }) => {
                let both = default.strip_suffix(PUBLIC).and_then(|both| both.split_once(", or "));
                let (lab, public) = both.unwrap_or((default, ""));
                writeln!(shared, "| `{table}.{key}` | {lab} | {public} | {description} |")
            }
        };
    }
    format!("{own}\n{shared}")
}

/// Returns the text before the first `separator`, or the whole text if there is none.
fn before<'a>(text: &'a str, separator: &str) -> &'a str {
    text.split_once(separator).map_or(text, |(start, _)| start)
}
