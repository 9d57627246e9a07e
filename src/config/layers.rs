//! Reads arguments, variables and `node.toml`, and merges them.

use super::keys::{Key, PREFIX};
use super::settings::NodeSettings;
use super::{NetworkName, mistakes, paths};
use crate::error::CliError;
use crate::rpc::TOKEN_VARIABLE;
use clap::ArgMatches;
use clap::parser::ValueSource;
use rumormill_node::store::text_file::read_text;
use rumormill_node::util::sanitize;
use rumormill_scenario::preset::renamed::rename_keys;
use rumormill_scenario::preset::{SHARED_TABLES, SharedKey, Tuning};
use rumormill_scenario::values::toml_errors::{Diagnostic, Diagnostics, Span, describe, nearest};
use serde::Deserialize;
use serde::de::value::MapDeserializer;
use serde::de::{self, IntoDeserializer};
use serde_json::{Value, json};
use std::ffi::OsString;
use std::io::ErrorKind;
use std::path::{Path, PathBuf, absolute};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

const FILE_NAME: &str = "node.toml";
const CONFIG_VARIABLE: &str = "RUMORMILL_CONFIG";
/// The environment variable that holds a wallet's passphrase, for scripts.
pub(crate) const PASSPHRASE: &str = "RUMORMILL_PASSPHRASE";
/// Variables that are not part of the configuration, because they contain secrets.
const SECRETS: [&str; 2] = [TOKEN_VARIABLE, PASSPHRASE];
/// The largest configuration file that is read, in bytes. One with a hundred peers and comments has
/// 10 kB.
const MAX_FILE_SIZE: u64 = 256 * 1024;

/// The layer that a setting's value comes from. A later variant overrides an earlier one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Source {
    Default,
    Profile,
    File,
    Environment,
    Argument,
}

#[derive(Debug)]
pub(super) struct Setting {
    pub key: Key,
    /// The setting's value, or null if it has neither a value nor a default.
    pub value: Value,
    pub source: Source,
    /// The position of the setting's key in the configuration file, if the file sets it.
    span: Option<Span>,
}

impl Setting {
    /// Sets the value, unless it already has one from a source that takes precedence.
    fn set(&mut self, value: Value, source: Source, span: Option<Span>) {
        if self.source <= source {
            self.value = value;
            self.source = source;
            self.span = span;
        }
    }

    /// Parses an entry of the configuration file at `path` and sets the value from it, or adds the
    /// mistake to `errors`.
    fn set_from_file(&mut self, entry: FileEntry<'_>, path: &Path, errors: &Diagnostics) {
        let FileEntry { name, key_span, value, .. } = entry;
        if let Some(shared) = self.key.shared {
            if let Some(value) = shared.read(errors, &value) {
                self.set(value, Source::File, Some(key_span));
            }
            return;
        }

        // Parsing consumes the value, so keep what an error needs.
        let value_span = value.span();
        let texts = argument_texts(value.get_ref());
        let mut value = match parse::<_, toml::de::Error>(self.key.name(), value) {
            Ok(value) => value,
            Err(error) => {
                let span = error.span().unwrap_or(value_span);
                let problem = format!("`{name}`: {}", mistakes::advice(&self.key.argument, &texts));
                errors.add(Diagnostic::new(span, problem).note(self.key.help().0));
                return;
            }
        };

        if paths::is_text_with_path(&self.key.argument)
            && let Some(written) = value.as_str()
        {
            // Only the data directory is relative to the file.
            let base = if name == "data_dir" { path.parent() } else { None };
            let expanded = paths::expand_in(base.unwrap_or(Path::new("")), Path::new(written));
            value = expanded.to_string_lossy().into();
        }
        self.set(value, Source::File, Some(key_span));
    }
}

#[derive(Debug)]
struct File {
    /// The configuration file's path for messages, without control characters.
    path: String,
    text: String,
}

/// A node's settings, merged from defaults, `node.toml`, environment variables and arguments, with
/// the errors found in those.
#[derive(Debug)]
pub(super) struct Layers {
    pub entries: Vec<Setting>,
    file: Option<File>,
    file_errors: Diagnostics,
    errors: Vec<String>,
}

impl Layers {
    /// Reads and merges a node's arguments, environment variables and configuration file. `matches`
    /// says which arguments were given, and `default_data_dir` returns the data directory for a
    /// network and a port.
    pub(super) fn read(
        arguments: &NodeSettings,
        matches: &ArgMatches,
        config: Option<PathBuf>,
        variables: impl Iterator<Item = (OsString, OsString)>,
        default_data_dir: impl Fn(Option<&NetworkName>, u16) -> Option<PathBuf>,
    ) -> Self {
        let entries = read_arguments(json!(arguments), matches);
        let mut layers =
            Self { entries, file: None, file_errors: Diagnostics::default(), errors: Vec::new() };
        let config_variable = layers.read_variables(variables);
        let given = config
            .map(|path| ("--config", path))
            .or(config_variable.map(|path| (CONFIG_VARIABLE, path)));
        let result = match given {
            Some((name, path)) => match layers.read_file(&path) {
                Ok(true) => Ok(()),
                Ok(false) => {
                    Err(format!("{name}: there is no file {:?}", path.display().to_string()))
                }
                Err(error) => Err(format!("{name}: {error}")),
            },
            // After an invalid variable, no default file is read: that variable may be the one that
            // names the data directory.
            None if !layers.errors.is_empty() => Ok(()),
            None => layers.read_file_in_data_dir(default_data_dir),
        };
        layers.errors.extend(result.err());
        layers
    }

    pub(super) fn entry(&self, name: &str) -> Option<&Setting> {
        self.entries.iter().find(|entry| entry.key.name() == name)
    }

    fn text(&self, name: &str) -> Option<&str> {
        self.entry(name).and_then(|entry| entry.value.as_str())
    }

    pub(super) fn source(&self, name: &str) -> Source {
        self.entry(name).map_or(Source::Default, |entry| entry.source)
    }

    /// Sets the setting `name`, unless it already has a value from a source that takes precedence.
    pub(super) fn set(&mut self, name: &str, value: Value, source: Source) {
        if let Some(entry) = self.entries.iter_mut().find(|entry| entry.key.name() == name) {
            entry.set(value, source, None);
        }
    }

    /// Returns the values of all settings as a JSON object.
    pub(super) fn values(&self) -> Value {
        self.entries.iter().map(|entry| (entry.key.name(), entry.value.clone())).collect()
    }

    /// Collects the settings that presets have too into their tuning tables.
    pub(super) fn tuning(&self) -> Result<Tuning, serde_json::Error> {
        let given = self.entries.iter().filter(|entry| !entry.value.is_null());
        Tuning::from_values(
            given.filter_map(|entry| Some((entry.key.shared?, entry.value.clone()))),
        )
    }

    /// Records an error about a setting: at its key in the file, or as a plain sentence if its
    /// value comes from elsewhere.
    pub(super) fn error(&mut self, key: &str, problem: String, fix: &str) {
        match self.entry(key).and_then(|entry| entry.span.clone()) {
            Some(span) => self.file_errors.add(Diagnostic::new(span, problem).label(fix)),
            None => self.errors.push(format!("{problem}: {fix}")),
        }
    }

    /// Fails if any errors were recorded. The message lists the errors in the configuration file
    /// first, in order of position, and then the others.
    pub(super) fn check(mut self) -> Result<Self, CliError> {
        if self.errors.is_empty() && self.file_errors.is_empty() {
            return Ok(self);
        }
        let count = self.file_errors.count_distinct() + self.errors.len();
        let mut mistakes =
            self.file.map_or_else(Vec::new, |file| self.file_errors.render(&file.path, &file.text));
        mistakes.extend(self.errors.iter().map(|error| format!("error: {error}")));
        Err(CliError::Usage(match (count, self.errors.into_iter().next()) {
            (1, Some(error)) => error,
            (1, None) => format!("the configuration has a mistake:\n\n{}", mistakes.concat()),
            (count, _) => {
                format!("the configuration has {count} mistakes:\n\n{}", mistakes.join("\n\n"))
            }
        }))
    }

    /// Describes where a setting's value comes from, such as an argument, a variable or a line of
    /// the file.
    pub(super) fn describe_source(&self, Setting { key, value, source, span }: &Setting) -> String {
        match (source, &self.file) {
            (Source::Argument, _) => key.argument(value),
            (Source::Environment, _) => key.variable(),
            (Source::File, Some(File { path, text })) => match span {
                Some(span) => format!("{path}:{}", text[..span.start].matches('\n').count() + 1),
                None => format!("directory of {path}"),
            },
            (Source::Profile, _) => format!("profile {}", self.text("profile").unwrap_or_default()),
            _ => "default".to_owned(),
        }
    }

    /// Describes a setting as the user wrote it: `--no-mine`, `RUMORMILL_MINE=false` or
    /// `mine = false (node.toml:3)`.
    pub(super) fn describe(&self, name: &str) -> String {
        let Some(entry) = self.entry(name) else { return name.to_owned() };
        let value = entry.key.to_toml(&entry.value);
        let source = self.describe_source(entry);
        match entry.source {
            Source::Argument => source,
            Source::Environment => format!("{source}={value}"),
            _ => format!("{name} = {value} ({source})"),
        }
    }

    /// Reads the settings from environment variables such as `RUMORMILL_PORT`. Returns the path in
    /// `RUMORMILL_CONFIG`, if that is set.
    fn read_variables(
        &mut self,
        variables: impl Iterator<Item = (OsString, OsString)>,
    ) -> Option<PathBuf> {
        let mut config = None;
        let variables = variables.map(|(name, value)| (name.to_string_lossy().into_owned(), value));
        let mut variables: Vec<_> = variables
            .filter(|(name, _)| name.starts_with(PREFIX) && !SECRETS.contains(&&**name))
            .collect();
        // Sort, so that errors are reported in a stable order.
        variables.sort();
        for (name, value) in variables {
            // This variable is meant for the build, and `cargo run` passes it on.
            if name == "RUMORMILL_COMMIT" {
                continue;
            }
            if name == CONFIG_VARIABLE {
                config = Some(paths::expand(value.into()));
                continue;
            }
            let Some(entry) = self.entries.iter_mut().find(|entry| entry.key.variable() == name)
            else {
                self.errors.push(self.unknown_variable(&name));
                continue;
            };
            match parse_variable(&entry.key, &value.to_string_lossy()) {
                Ok(value) => entry.set(value, Source::Environment, None),
                Err(error) => {
                    self.errors.push(format!("{name}: {error}\n = {}", entry.key.help().0))
                }
            }
        }
        config
    }

    fn unknown_variable(&self, name: &str) -> String {
        // The names are compared without their prefix, which would make all of them similar.
        let names = self.entries.iter().map(|entry| entry.key.name()).chain(["config"]);
        let hint = match nearest(&name[PREFIX.len()..].to_ascii_lowercase(), names) {
            Some(similar) => format!("did you mean {PREFIX}{}?", similar.to_ascii_uppercase()),
            None => "unset it. Only the keys that `rumormill node --print-config` lists have \
                     variables"
                .to_owned(),
        };
        format!("unknown variable {}: {hint}", name.escape_debug())
    }

    /// Reads `node.toml` in the data directory, if it exists.
    fn read_file_in_data_dir(
        &mut self,
        default_data_dir: impl Fn(Option<&NetworkName>, u16) -> Option<PathBuf>,
    ) -> Result<(), String> {
        if self.is_ephemeral() {
            return Ok(());
        }

        let port = self
            .entry("port")
            .and_then(|entry| u16::deserialize(&entry.value).ok())
            .unwrap_or_default();
        let network = self.text("network").and_then(|name| name.parse().ok());
        let given = self.text("data_dir").map(PathBuf::from);
        let Some(data_dir) = given.or_else(|| default_data_dir(network.as_ref(), port)) else {
            return Ok(());
        };

        let was_found = self.read_file(&data_dir.join(FILE_NAME))?;
        if was_found {
            self.keep_data_dir(&data_dir, port);
        }
        Ok(())
    }

    /// Pins the node's data directory to `data_dir` after the `node.toml` in it has been read,
    /// since that file belongs to the data next to it. `port` is the node's port from before the
    /// file was read.
    fn keep_data_dir(&mut self, data_dir: &Path, port: u16) {
        match self.entry("data_dir") {
            Some(Setting { value, source: Source::File, .. }) => {
                let is_same = value
                    .as_str()
                    .is_some_and(|other| absolute(other).ok() == absolute(data_dir).ok());
                if !is_same {
                    let problem =
                        format!("`data_dir` is not {}, where this file is", data_dir.display());
                    self.error("data_dir", problem, "remove it, or use this file with --config");
                }
            }
            // A port in the file must not lead to another default directory. Nodes on port 0 are
            // the exception: they share a file, but not a directory.
            Some(Setting { value: Value::Null, .. }) if port != 0 && !self.is_ephemeral() => {
                self.set("data_dir", data_dir.to_string_lossy().into(), Source::File);
            }
            _ => {}
        }
    }

    fn is_ephemeral(&self) -> bool {
        self.entry("ephemeral").is_some_and(|entry| entry.value == Value::Bool(true))
    }

    /// Merges the configuration file at `path` into the settings and records its mistakes. Returns
    /// false if the file does not exist.
    fn read_file(&mut self, path: &Path) -> Result<bool, String> {
        let Some(text) = read_file(path)? else { return Ok(false) };
        let (document, syntax_errors) = DeTable::parse_recoverable(&text);
        let mut document = document.into_inner();
        rename_keys(&mut document);

        for entry in flatten(document) {
            match self.entries.iter_mut().find(|setting| setting.key.name() == entry.name) {
                Some(setting) => setting.set_from_file(entry, path, &self.file_errors),
                None => self.file_errors.add(self.unknown_key(&entry, &text)),
            }
        }
        self.file_errors.add_syntax(&text, &syntax_errors);

        let path = sanitize(&path.display().to_string());
        self.file = Some(File { path, text });
        Ok(true)
    }

    /// Builds the error for a key in the file's `text` that names no setting, with a suggestion.
    fn unknown_key(&self, entry: &FileEntry<'_>, text: &str) -> Diagnostic {
        let span = entry.key_span.clone();
        let written = &text[span.clone()];
        let problem = format!("unknown key `{written}`");

        if let Some(table) = entry.table {
            let shared = self.entries.iter().filter_map(|setting| setting.key.shared);
            let known = shared.filter(|key| key.table == table).map(|key| key.key);
            return Diagnostic::unknown(span, problem, written, known);
        }
        if entry.value.get_ref().is_table() && nearest(written, SHARED_TABLES).is_none() {
            return Diagnostic::new(span, problem)
                .label("put a node's keys at the top of the file, outside any table")
                .note(format!("the only tables are {}", SHARED_TABLES.join(", ")));
        }
        let names = self.entries.iter().map(|setting| setting.key.name());
        Diagnostic::unknown(span, problem, written, names.chain(SHARED_TABLES))
    }
}

/// A key in a configuration file, with its value.
struct FileEntry<'i> {
    /// The name of the setting that the key stands for, such as `relay_fan_out` for `fan_out` in
    /// the table `[relay]`.
    name: String,
    key_span: Span,
    value: Spanned<DeValue<'i>>,
    /// The table that holds the key, or `None` for a key at the top of the file.
    table: Option<&'static str>,
}

/// Lists the keys of a configuration file, replacing each of the `SHARED_TABLES` with its keys.
fn flatten(document: DeTable<'_>) -> Vec<FileEntry<'_>> {
    let mut entries = Vec::new();
    for (key, value) in document {
        let table = SHARED_TABLES.into_iter().find(|table| *table == key.get_ref());
        match table {
            Some(table) if value.get_ref().is_table() => {
                let DeValue::Table(keys) = value.into_inner() else { continue };
                for (key, value) in keys {
                    let name = SharedKey::name_of(table, key.get_ref());
                    let key_span = key.span();
                    entries.push(FileEntry { name, key_span, value, table: Some(table) });
                }
            }
            _ => {
                let name = key.get_ref().to_string();
                entries.push(FileEntry { name, key_span: key.span(), value, table: None });
            }
        }
    }
    entries
}

/// Returns the items of a TOML value as they would be written on the command line.
fn argument_texts(value: &DeValue<'_>) -> Vec<String> {
    match value {
        DeValue::Array(items) => {
            items.iter().flat_map(|item| argument_texts(item.get_ref())).collect()
        }
        DeValue::String(text) => vec![text.to_string()],
        DeValue::Table(_) | DeValue::Datetime(_) => Vec::new(),
        other => vec![describe(other)],
    }
}

/// Creates a setting for every key, with the value of its argument, or its default if that isn't
/// given.
fn read_arguments(mut values: Value, matches: &ArgMatches) -> Vec<Setting> {
    let is_given =
        |argument: &str| matches.value_source(argument) == Some(ValueSource::CommandLine);

    let mut settings = Vec::new();
    for key in Key::all() {
        let mut value: Value = match key.shared {
            Some(shared) => {
                let given = matches.get_one(key.name()).cloned();
                given.or_else(|| shared.default()).unwrap_or_default()
            }
            None => values[key.name()].take(),
        };

        // Each switch has an opposite, such as `--no-mine`, which is a separate argument.
        let is_turned_off = value.is_boolean() && is_given(&format!("no_{}", key.name()));
        if is_turned_off {
            value = false.into();
        }
        let source =
            if is_turned_off || is_given(key.name()) { Source::Argument } else { Source::Default };
        settings.push(Setting { key, value, source, span: None });
    }
    settings
}

/// Reads a configuration file. Returns `None` if it does not exist.
pub(crate) fn read_file(path: &Path) -> Result<Option<String>, String> {
    match read_text(path, MAX_FILE_SIZE) {
        Ok(text) => Ok(Some(text)),
        // A data directory that is a file is reported when it is opened.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(None)
        }
        Err(error) => Err(format!("cannot read {}: {error}", path.display())),
    }
}

/// Deserializes the value of one setting, and returns it as JSON.
fn parse<'de, V: IntoDeserializer<'de, E>, E: de::Error>(key: &str, value: V) -> Result<Value, E> {
    let settings = NodeSettings::deserialize(MapDeserializer::new(std::iter::once((key, value))))?;
    Ok(json!(settings)[key].take())
}

/// Parses the value of a setting from an environment variable. A list has commas, and a switch can
/// be yes or no, on or off, 1 or 0.
pub(super) fn parse_variable(key: &Key, text: &str) -> Result<Value, String> {
    let text = text.trim();
    match key.shared {
        Some(shared) => shared.parse(text).map_err(|error| format!("{text:?}: {error}")),
        None if paths::is_text_with_path(&key.argument) => Ok(paths::expand_text(text).into()),
        None => parse_own_variable(key.name(), text).map_err(|_| {
            let items = text.split(|c| Some(c) == key.argument.get_value_delimiter());
            mistakes::advice(
                &key.argument,
                &items.map(|item| item.trim().to_owned()).collect::<Vec<_>>(),
            )
        }),
    }
}

fn parse_own_variable(key: &str, text: &str) -> Result<Value, serde_json::Error> {
    let value = match &json!(NodeSettings::default())[key] {
        Value::Bool(_) if ["true", "yes", "on", "1"].contains(&text) => true.into(),
        Value::Bool(_) if ["false", "no", "off", "0"].contains(&text) => false.into(),
        Value::Number(_) => text.parse::<u64>().map_or_else(|_| text.into(), Value::from),
        Value::Array(_) if text.is_empty() => json!([]),
        Value::Array(_) => text.split(',').map(str::trim).collect(),
        // A setting without a default has no known type here, so the value is tried as a string,
        // and then as a number.
        Value::Null => {
            let as_number = |error| {
                text.parse::<u64>().map_or(Err(error), |number| parse(key, Value::from(number)))
            };
            return parse(key, Value::from(text)).or_else(as_number);
        }
        _ => text.into(),
    };
    parse(key, value)
}
