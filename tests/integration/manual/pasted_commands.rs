//! Every command that the project shows can be pasted into bash, and into zsh as macOS sets it up.

use crate::common::{rumormill, run};
use crate::manual::documentation::pages;
use clap::{CommandFactory, Parser};
use rumormill::cli::Arguments;
use std::fs;
use std::path::{Path, PathBuf};

/// What is left of a command after removing its quoted text and escaped characters, which both
/// shells take literally.
fn unquoted(command: &str) -> String {
    let mut rest = String::new();
    let mut characters = command.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => _ = characters.next(),
            '\'' => _ = characters.find(|end| *end == '\''),
            '"' => {
                // Double quotes don't stop history expansion.
                let inside = characters.by_ref().take_while(|end| *end != '"');
                rest.extend(inside.filter(|character| *character == '!'));
            }
            _ => {
                rest.push(character);
                continue;
            }
        }
        rest.push('_');
    }
    rest
}

/// The first word of a command that an interactive shell would refuse or change.
fn unsafe_word(command: &str) -> Option<String> {
    let is_unsafe = |word: &&str| {
        let is_test = ["[", "]", "[[", "]]", "];", "]];", "=", "==", "!", "!="].contains(word);
        let is_meant_as_pattern = !word.contains('=')
            && [".csv", ".toml", ".whl"].iter().any(|ending| word.ends_with(ending));
        let word = word.replace("$!", "").replace("$?", "");
        let has_pattern = word.contains(['[', '?']) || word.contains('*') && !is_meant_as_pattern;
        let has_alternatives = word.contains('{') && word.contains(',');
        !is_test
            && (word.starts_with(['#', '='])
                || word.contains('!')
                || has_pattern
                || has_alternatives)
    };
    unquoted(command).split_whitespace().find(is_unsafe).map(str::to_owned)
}

#[test]
fn words_that_a_shell_would_refuse_are_recognized() {
    for command in [
        "a # b",
        "# a",
        "a expect=[]",
        "a [::1]:80",
        "a b?",
        "a b=*.toml",
        "a \"b!c\"",
        "a =b",
        "a b={c,d}",
    ] {
        assert!(unsafe_word(command).is_some(), "{command}");
    }
    for command in
        ["a '# b' \"[c]\" d\\?", "a http://b/#c", "kill $! && wait", "cat part-*.csv", "[ a = b ]"]
    {
        assert_eq!(unsafe_word(command), None, "{command}");
    }
}

/// The code between backticks that is a command, or an option with its value. A synopsis has
/// placeholders in brackets instead.
fn inline_commands(text: &str) -> Vec<String> {
    let is_command = |code: &&str| {
        let is_placeholder =
            |rest: &str| rest.starts_with(|first: char| first.is_alphabetic() || first == '-');
        let is_synopsis = code.contains("[=<") || code.split(" [").skip(1).any(is_placeholder);
        !is_synopsis
            && ["rumormill ", "cargo ", "docker ", "kubectl ", "--"]
                .iter()
                .any(|start| code.starts_with(start))
    };
    text.split('`').skip(1).step_by(2).filter(is_command).map(str::to_owned).collect()
}

/// The shell blocks of a page, its indented commands, and those in its sentences.
fn commands_of_page(text: &str) -> Vec<String> {
    let mut commands = Vec::new();
    for (position, part) in text.split("```").enumerate() {
        if position % 2 == 0 {
            let indented = part.lines().filter(|line| {
                line.starts_with("    ") && line.trim_start().starts_with("rumormill ")
            });
            commands.extend(indented.map(str::to_owned));
            commands.extend(part.split("\n\n").flat_map(inline_commands));
        } else if let Some(("sh" | "bash" | "zsh" | "shell" | "console", block)) =
            part.split_once('\n')
        {
            commands.push(block.to_owned());
        }
    }
    commands
}

/// The files of the project below a directory.
fn files(directory: &Path) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            found.push(path);
        } else if !["target", "tests"].iter().any(|name| path.ends_with(name)) {
            found.extend(files(&path));
        }
    }
    found
}

fn assert_all_can_be_pasted(commands: &[(String, String)], at_least: usize) {
    let describe = |(place, command): &(String, String)| {
        Some(format!("{place}: {} in {command}", unsafe_word(command)?))
    };
    let wrong: Vec<_> = commands.iter().filter_map(describe).collect();
    assert!(wrong.is_empty(), "quote these words, and move comments into the text: {wrong:#?}");
    assert!(commands.len() >= at_least, "only {} commands were found", commands.len());
}

#[test]
fn commands_of_the_manual_and_the_lessons_can_be_pasted() {
    let mut commands = Vec::new();
    for (path, text) in pages() {
        let found = commands_of_page(&text.replace('\r', ""));
        commands.extend(found.into_iter().map(|command| (path.display().to_string(), command)));
    }
    assert_all_can_be_pasted(&commands, 300);
}

/// Joins each line that ends with a backslash to the next, as Rust does in a string. A command
/// that was wrapped would otherwise be checked only in part.
fn join_continued_lines(text: &str) -> String {
    text.split("\\\n").map(str::trim_start).collect()
}

#[test]
fn command_in_a_wrapped_string_is_found_whole() {
    let source = "\"run `rumormill cluster \\\n     --set a=[]`\"";
    assert_eq!(inline_commands(&join_continued_lines(source)), ["rumormill cluster --set a=[]"]);
}

/// The hints and errors of the program, the notes of presets, the examples, and the pages of the
/// crates.
#[test]
fn commands_in_the_sources_can_be_pasted() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let folders = ["examples", "fuzz", "node", "presets", "scenario/src", "src", "ui", "web/page"];
    let mut commands = Vec::new();
    for path in folders.iter().flat_map(|folder| files(&root.join(folder))) {
        let Ok(text) = fs::read_to_string(&path) else { continue };
        let found = if path.extension().is_some_and(|extension| extension == "md") {
            commands_of_page(&text)
        } else {
            join_continued_lines(&text).lines().flat_map(inline_commands).collect()
        };
        commands.extend(found.into_iter().map(|command| (path.display().to_string(), command)));
    }
    assert_all_can_be_pasted(&commands, 100);
}

/// The words that lead to this command and to each one below it.
fn command_paths(command: &clap::Command, path: &[String]) -> Vec<Vec<String>> {
    let mut paths = vec![path.to_vec()];
    for inner in command.get_subcommands().filter(|inner| !inner.is_hide_set()) {
        paths.extend(command_paths(inner, &[path, &[inner.get_name().to_owned()]].concat()));
    }
    paths
}

/// The lines of the examples on a help page, without their captions.
fn examples(page: &str) -> Vec<&str> {
    let sections = page
        .split("\n\n")
        .filter(|section| section.starts_with("Example") || section.starts_with("More examples"));
    sections.flat_map(str::lines).filter(|line| !line.ends_with(':')).map(str::trim).collect()
}

#[test]
fn help_has_whole_examples_at_80_columns_and_points_to_no_missing_file() {
    let mut commands = Vec::new();
    for path in command_paths(&Arguments::command(), &[]) {
        let [narrow, wide] = ["80", "500"].map(|columns| {
            let mut help = rumormill();
            help.args(&path).arg("--help").env("COLUMNS", columns);
            run(help).1
        });
        let place = format!("rumormill {} --help", path.join(" "));
        assert_eq!(examples(&narrow), examples(&wide), "{place}: a line is broken");
        assert!(wide.contains("Usage:"), "{place}: {wide}");
        for file in ["docs/", ".md"] {
            assert!(
                !wide.contains(file),
                "{place} points to a file that an installed program lacks: {wide}"
            );
        }

        for example in examples(&narrow) {
            let words = shell_words::split(example).unwrap();
            let own = words
                .iter()
                .skip_while(|word| *word != "rumormill")
                .take_while(|word| !["|", ">"].contains(&word.as_str()));
            let own: Vec<_> = own.collect();
            assert!(
                !example.contains("  "),
                "{place}: put the description on its own line: {example}"
            );
            // The program's name alone opens the list of presets, which needs a terminal.
            assert!(own.len() <= 1 || Arguments::try_parse_from(own).is_ok(), "{place}: {example}");
            commands.push((place.clone(), example.to_owned()));
        }
        commands.extend(inline_commands(&wide).into_iter().map(|command| (place.clone(), command)));
    }
    assert_all_can_be_pasted(&commands, 80);
}

#[test]
fn example_of_each_rpc_method_can_be_pasted() {
    let output = |words: &[&str]| {
        let mut command = rumormill();
        command.arg("rpc").args(words).env("COLUMNS", "80");
        run(command).1
    };

    let mut commands = Vec::new();
    for method in output(&[]).lines().filter_map(|line| line.split(' ').next()) {
        let page = output(&[method, "--help"]);
        let [example] = examples(&page)[..] else { panic!("{page}") };
        assert!(
            Arguments::try_parse_from(shell_words::split(example).unwrap()).is_ok(),
            "{example}"
        );
        commands.push((method.to_owned(), example.to_owned()));
    }
    assert_all_can_be_pasted(&commands, 40);
}

#[test]
fn commands_that_the_program_puts_together_are_quoted() {
    let directory = tempfile::tempdir().unwrap();
    let output = |words: &[&str]| {
        let mut command = rumormill();
        command.current_dir(directory.path()).args(words);
        let (_, output, errors) = run(command);
        output + &errors
    };
    let preset = "title = 'T'\nabout = 'A'\nseed = 1\nengine = 'simulation'\nduration = \
                  '1s'\nnodes.count = 2\ntopology.kind = 'line'\nexpect = [{ what = 'height', \
                  at_least = 1000 }]";
    fs::write(directory.path().join("{a,b}!.toml"), preset).unwrap();

    for (words, expected) in [
        (
            &["sweep", "{a,b}!.toml", "--set", "timeline=[]"][..],
            "rumormill cluster '{a,b}!.toml' --headless --seed 1 --set 'timeline",
        ),
        (&["lesson", "8", "--headless", "--set", "expect=[]"], " --set 'expect=[]'\n"),
        (&["node", "0", "--cluster", "my lab"], "`rumormill cluster --data-dir 'my lab'`"),
    ] {
        let output = output(words);
        assert!(output.contains(expected), "{output}");
    }
}

#[cfg(unix)]
#[test]
fn real_shells_read_quoted_words_back() {
    use std::process::Command;

    let words = [
        "a=b", "", "a b", "it's", "[::1]:80", "*", "a?", "!!", "=ls", "{a,b}", "#a", "~", "a=~",
        "$a", "`a`", "^a", "é\\",
    ];
    let line = format!("printf '<%s>' {}\n", rumormill_scenario::values::shell::join(&words));
    let expected: String = words.iter().map(|word| format!("<{word}>")).collect();
    let home = tempfile::tempdir().unwrap();

    // They read commands as at a prompt, with history expansion, but leave the user's terminal
    // alone.
    for (shell, options) in
        [("bash", &["-H", "-o", "history"][..]), ("zsh", &["-f", "-i", "+m", "+Z"])]
    {
        if Command::new(shell).arg("--version").output().is_err() {
            println!("skipped part: {shell} isn't installed");
            continue;
        }
        let mut command = assert_cmd::Command::new(shell);
        let output = command
            .args(options)
            .env("HOME", home.path())
            .write_stdin(line.clone())
            .output()
            .unwrap();
        assert_eq!(String::from_utf8_lossy(&output.stdout), expected, "{shell}: {line}");
    }
}
