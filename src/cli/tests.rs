use super::*;
use crate::study::design::Study;
use clap::ArgMatches;
use rumormill_scenario::Preset;

#[test]
fn command_line_is_valid() {
    Arguments::command().debug_assert();
}

#[test]
fn help_lists_each_command_once() {
    let mut program = help::group_commands(Arguments::command());
    let page = program.render_help().to_string();
    for command in Arguments::command().get_subcommands().filter(|command| !command.is_hide_set()) {
        assert_eq!(
            page.matches(&format!("\n  {} ", command.get_name())).count(),
            1,
            "{}:\n{page}",
            command.get_name()
        );
    }
}

#[test]
fn examples_come_before_the_options() {
    let mut program = help::group_commands(Arguments::command());
    for name in ["cluster", "sweep", "preset"] {
        let page = program.find_subcommand_mut(name).unwrap().render_long_help().to_string();
        assert!(page.find("Examples:").unwrap() < page.find("Usage:").unwrap(), "{page}");
        assert_eq!(page.matches("Examples:").count(), 1, "{page}");
    }
}

#[test]
fn short_help_fits_on_a_screen_and_begins_with_examples() {
    let help = |command, flag| {
        Arguments::command()
            .term_width(80)
            .try_get_matches_from(["rumormill", command, flag])
            .unwrap_err()
            .to_string()
    };
    let commands = [("node", "--max-inbound"), ("cluster", "--fail-fast"), ("watch", "--topology")];
    for (command, rare) in
        commands.into_iter().filter(|(command, _)| *command != "watch" || cfg!(feature = "rpc"))
    {
        let short = help(command, "-h");
        assert!(short.lines().count() < 24, "{short}");
        assert!(short.lines().all(|line| line.len() <= 80), "{short}");
        assert!(short.find("Examples").unwrap() < short.find("Arguments").unwrap(), "{short}");
        assert!(help(command, "--help").contains(rare));
    }
    assert!(help("node", "--help").contains("up to 100"));
}

/// What a reader of the guide types in place of its placeholders and shell variables.
fn filled(word: String) -> String {
    match word.as_str() {
        "$port" | "[PORT]" | "[PEER]..." => "8080".to_owned(),
        "$members" | "ACCOUNT" => "ab".repeat(32),
        "[PRESET]" => "hello".to_owned(),
        _ => word,
    }
}

fn values<T: Clone + Send + Sync + 'static>(matches: &ArgMatches, name: &str) -> Vec<T> {
    matches.try_get_many(name).ok().flatten().into_iter().flatten().cloned().collect()
}

/// Parses a command line, and loads its preset with all changes unless that is a file of the
/// reader. Returns whether it has loaded one.
fn accept(line: &str) -> Result<bool, Box<dyn std::error::Error>> {
    let words = shell_words::split(line)?.into_iter().map(filled);
    let matches = match paths::expand_arguments(Arguments::command())
        .no_binary_name(true)
        .try_get_matches_from(words)
    {
        Err(help) if !help.use_stderr() => return Ok(false),
        parsed => parsed?,
    };
    let (command, matches) = matches.subcommand().unwrap();
    let matches = matches.subcommand().map_or(matches, |(_, inner)| inner);
    let Some(preset) =
        values::<String>(matches, "preset").pop().filter(|name| !name.ends_with(".toml"))
    else {
        return Ok(false);
    };
    if command == "sweep" {
        Study::new(&preset, &values(matches, "set"), &values(matches, "vary"), None)?;
    } else {
        Preset::find_with(&preset, &values(matches, "set"))?;
    }
    Ok(true)
}

#[test]
fn commands_in_the_guide_and_lessons_of_the_latest_release_are_accepted() {
    let path =
        concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/released/baseline/guide-commands.txt");

    let mut has_preset = false;
    for line in std::fs::read_to_string(path).unwrap().lines() {
        has_preset |= accept(line).unwrap_or_else(|error| panic!("rumormill {line}\n{error}"));
    }
    assert!(has_preset, "no command has loaded a preset");
}
