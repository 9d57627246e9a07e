//! Writes commands that people paste into a shell.

use std::borrow::Cow;

/// Quotes a word unless it means only itself in both bash and zsh.
pub fn quote(word: &str) -> Cow<'_, str> {
    let is_plain = |character: char| character.is_alphanumeric() || "-_.,:/@+%=".contains(character);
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
