//! The user's settings of the dashboard in `config.toml`: theme, keys, columns and frame rate.

use super::read_file;
use crate::error::CliError;
use etcetera::BaseStrategy;
use rumormill_node::util::sanitize;
use rumormill_scenario::values::toml_errors::{Diagnostic, Diagnostics, Span, describe, whole};
use rumormill_ui::{GlyphSet, Key, KeyMap, Options, ThemeName, has_column, tables};
use std::path::Path;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

const KEYS: [&str; 6] = ["theme", "ascii", "mouse", "frame_rate", "columns", "keys"];
/// The allowed frame rates of the dashboard, in frames per second. Higher ones cost time and make
/// no visible difference.
const FRAME_RATES: std::ops::RangeInclusive<u64> = 1..=60;

type Value<'a> = Spanned<DeValue<'a>>;

/// Applies `rumormill/config.toml` in the platform's configuration directory, such as `~/.config`,
/// to the defaults if it exists.
pub(crate) fn load(defaults: Options) -> Result<Options, CliError> {
    let Ok(base) = etcetera::choose_base_strategy() else { return Ok(defaults) };
    let path = base.config_dir().join("rumormill").join("config.toml");
    match read_file(&path).map_err(CliError::Usage)? {
        Some(text) => parse(&path, &text, defaults).map_err(CliError::Usage),
        None => Ok(defaults),
    }
}

/// Parses the dashboard's `config.toml` and applies it to `options`. Returns all mistakes as one
/// error.
fn parse(path: &Path, text: &str, mut options: Options) -> Result<Options, String> {
    let (document, syntax_errors) = DeTable::parse_recoverable(text);
    let mut report = Diagnostics::default();
    for (name, value) in document.into_inner() {
        match &**name.get_ref() {
            "columns" => {
                for (table, columns) in entries(&value, &report) {
                    read_columns(&table, columns, &mut options, &report);
                }
            }
            "keys" => read_key_bindings(name.span(), &value, &mut options.keys, &report),
            key if KEYS.contains(&key) => {
                if let Err(problem) = read_option(key, value.get_ref(), &mut options) {
                    let what = format!("`{key}` is {}", describe(value.get_ref()));
                    report.add(Diagnostic::new(value.span(), what).label(problem));
                }
            }
            other => {
                let what = format!("unknown key `{other}`");
                report.add(Diagnostic::unknown(name.span(), what, other, KEYS));
            }
        }
    }

    report.add_syntax(text, &syntax_errors);
    if report.is_empty() {
        return Ok(options);
    }
    let mistakes = report.render(&sanitize(&path.display().to_string()), text);
    let what = if mistakes.len() == 1 { "a mistake" } else { "mistakes" };
    Err(format!("the configuration of the dashboard has {what}:\n\n{}", mistakes.join("\n\n")))
}

/// Sets the dashboard option for one of the [`KEYS`] with a single value. The error says what is
/// expected instead.
fn read_option(key: &str, value: &DeValue<'_>, options: &mut Options) -> Result<(), String> {
    const NOT_A_BOOLEAN: &str = "true or false is expected";

    match key {
        "theme" => {
            let name = value.as_str().ok_or("a name in quotes is expected")?;
            options.theme = name.parse::<ThemeName>()?;
        }
        "ascii" => {
            let is_ascii = value.as_bool().ok_or(NOT_A_BOOLEAN)?;
            options.glyphs = if is_ascii { GlyphSet::Ascii } else { GlyphSet::Unicode };
        }
        "mouse" => options.mouse = value.as_bool().ok_or(NOT_A_BOOLEAN)?,
        "frame_rate" => {
            let rate = whole(value)
                .filter(|rate| FRAME_RATES.contains(rate))
                .ok_or("a number of frames a second from 1 to 60 is expected")?;
            options.frame_rate = rate as u32;
        }
        _ => {}
    }
    Ok(())
}

/// Applies the `[keys]` table to the key map, and reports a key that is bound to two actions.
/// `header` is the position of the table's name.
fn read_key_bindings(header: Span, table: &Value<'_>, map: &mut KeyMap, report: &Diagnostics) {
    let entries = entries(table, report);
    for (action, keys) in &entries {
        read_keys(action, keys, map, report);
    }
    map.resolve_conflicts();

    // Conflicts aren't reported after other mistakes, of which they may be the result.
    if !report.is_empty() {
        return;
    }
    let Some((key, actions)) = map.conflict() else { return };
    let span = match entries.iter().find(|(action, _)| actions.contains(action.get_ref())) {
        Some((action, keys)) => action.span().start..keys.span().end,
        None => header,
    };
    let conflict = format!("{key} is both {} and {}", actions[0], actions[1]);
    report.add(Diagnostic::new(span, conflict).label("choose another key for one of them"));
}

/// Returns the keys and values of a TOML table, or reports a mistake if `value` isn't one.
fn entries<'a, 'b>(
    value: &'b Value<'a>,
    report: &Diagnostics,
) -> Vec<(Spanned<String>, &'b Value<'a>)> {
    let Some(table) = value.get_ref().as_table() else {
        report.add(
            Diagnostic::new(value.span(), "this is not a table")
                .label("write it as [columns] or [keys]"),
        );
        return Vec::new();
    };
    table
        .iter()
        .map(|(name, value)| (Spanned::new(name.span(), name.get_ref().to_string()), value))
        .collect()
}

/// Returns the strings in a TOML array, or a single string, with their spans. Reports any other
/// value as a mistake.
fn texts(value: &Value<'_>, report: &Diagnostics) -> Vec<(Span, String)> {
    let single = std::slice::from_ref(value);
    let items = value.get_ref().as_array().map_or(single, |items| &**items);
    let text = |item: &Value<'_>| {
        let text = item.get_ref().as_str().map(|text| (item.span(), text.to_owned()));
        if text.is_none() {
            report.add(Diagnostic::new(
                item.span(),
                format!("{} is not a string", describe(item.get_ref())),
            ));
        }
        text
    };
    items.iter().filter_map(text).collect()
}

fn read_columns(
    table: &Spanned<String>,
    columns: &Value<'_>,
    options: &mut Options,
    report: &Diagnostics,
) {
    let tables = tables();
    let name = table.get_ref();
    let Some(titles) = tables.get(name.as_str()) else {
        let names = tables.keys().copied();
        return report.add(Diagnostic::unknown(
            table.span(),
            format!("there is no table `{name}`"),
            name,
            names,
        ));
    };
    let columns = texts(columns, report);
    for (span, column) in columns.iter().filter(|(_, column)| !has_column(name, column)) {
        let what = format!("the table `{name}` has no column `{column}`");
        report.add(Diagnostic::unknown(span.clone(), what, column, titles.iter().copied()));
    }
    options.columns.insert(name.clone(), columns.into_iter().map(|(_, column)| column).collect());
}

fn read_keys(action: &Spanned<String>, keys: &Value<'_>, map: &mut KeyMap, report: &Diagnostics) {
    let parse = |(span, key): (Span, String)| {
        key.parse().map_err(|error: String| report.add(Diagnostic::new(span, error))).ok()
    };
    let parsed: Vec<Key> = texts(keys, report).into_iter().filter_map(parse).collect();
    let name = action.get_ref();
    if !map.set(name, &parsed) {
        let actions = KeyMap::actions();
        let names = actions.iter().map(String::as_str);
        report.add(Diagnostic::unknown(
            action.span(),
            format!("there is no action `{name}`"),
            name,
            names,
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Result<Options, String> {
        parse(Path::new("config.toml"), text, Options::default())
    }

    #[test]
    fn all_settings_are_read() {
        let options = read(
            "theme = 'light'\nascii = true\nmouse = false\nframe_rate = 30\n[columns]\nnodes = \
             ['tip', 'lag']\n[keys]\nkill = 'K'\nhelp = ['F1', '?']\n",
        );
        let options = options.unwrap();
        assert_eq!(
            (options.theme, options.glyphs, options.mouse),
            (ThemeName::Light, GlyphSet::Ascii, false)
        );
        assert_eq!(options.frame_rate, 30);
        assert_eq!(options.columns["nodes"], ["tip", "lag"]);
        assert!(read("").is_ok());
    }

    #[test]
    fn documented_example_is_valid() {
        let page = include_str!("../../docs/reference/configuration.md");
        let (_, section) = page.split_once("## Dashboard").unwrap();
        let (_, example) = section.split_once("```toml\n").unwrap();
        let options =
            read(example.split_once("```").unwrap().0).unwrap_or_else(|error| panic!("{error}"));
        assert_eq!(options.theme, ThemeName::Light);
    }

    #[test]
    fn keys_that_were_free_in_earlier_releases_can_be_chosen() {
        read("[keys]\nkill = 'i'\nrestart = 'R'\ncut = '['\nloss = ']'\nfilter = 'F'\n").unwrap();
    }

    #[test]
    fn all_mistakes_are_reported_with_their_place() {
        let text = "tehme = 'light'\ntheme = 'pink'\nmouse = 1\nframe_rate = 0\ncolumns = \
                    3\n[keys]\nkil = 'K'\nrestart = 'Hyper-x'\nhelp = 5\n";
        let error = read(text).unwrap_err();
        let wanted = [
            "config.toml:1:1",
            "did you mean `theme`?",
            "config.toml:2:9",
            "color-blind",
            "config.toml:3:9",
            "true or false",
            "config.toml:4:14",
            "from 1 to 60",
            "config.toml:5:11",
            "did you mean `kill`?",
            "config.toml:8:11",
            "PgUp",
            "config.toml:9:8",
        ];
        for part in wanted {
            assert!(error.contains(part), "{part} is missing:\n{error}");
        }
        let error = read("[columns]\nnodes = ['heigth']\nnode = []\n").unwrap_err();
        assert!(
            error.contains("did you mean `height`?") && error.contains("did you mean `nodes`?"),
            "{error}"
        );
        let error = read("[keys]\nhelp = 'F1'\nkill = 'r'\nrestart = 'r'\n").unwrap_err();
        assert!(
            error.contains("r is both kill and restart") && error.contains("config.toml:3:1"),
            "{error}"
        );
        assert!(read("theme = ").unwrap_err().contains("invalid TOML"));
    }
}
