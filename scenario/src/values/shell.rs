//! Writes commands that people paste into a shell.

use std::borrow::Cow;
use std::sync::OnceLock;

const NAME: &str = "rumormill";

static PROGRAM: OnceLock<String> = OnceLock::new();

/// Sets the command that starts this program in suggested commands, for when `rumormill` wouldn't,
/// such as `cargo run --`. Only the first call counts.
pub fn set_program(command: String) {
    let _ = PROGRAM.set(command);
}

/// Returns the command that starts this program, which is `rumormill` unless [`set_program`] has
/// changed it.
pub fn program() -> &'static str {
    PROGRAM.get().map_or(NAME, String::as_str)
}

/// Rewrites the `rumormill` commands that a message has between backticks to begin with
/// [`program`], so that the user can run them.
pub fn runnable(message: &str) -> String {
    let mut text = message.to_owned();
    for end in [' ', '`'] {
        text = text.replace(&format!("`{NAME}{end}"), &format!("`{}{end}", program()));
    }
    text
}

/// Quotes a word for the shell, unless it has no special meaning in either bash or zsh.
pub fn quote(word: &str) -> Cow<'_, str> {
    let is_plain =
        |character: char| character.is_alphanumeric() || "-_.,:/@+%=".contains(character);
    // zsh replaces `=name` with the path of a program.
    if !word.is_empty() && !word.starts_with('=') && word.chars().all(is_plain) {
        return word.into();
    }
    format!("'{}'", word.replace('\'', r"'\''")).into()
}

/// Joins words to a command line, and quotes those that need it.
pub fn join<S: AsRef<str>>(words: &[S]) -> String {
    let quoted: Vec<_> = words.iter().map(|word| quote(word.as_ref())).collect();
    quoted.join(" ")
}
