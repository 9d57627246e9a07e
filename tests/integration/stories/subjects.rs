//! Whatever a note names is in its picture, and stands out there.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};

/// Numbers in notes that are part of a name, and say nothing about the run.
const NAMES: [&str; 2] = ["51% attack", "Lesson 12"];

/// The words of a text, without the punctuation around them.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let parts = text.split(|character: char| !character.is_alphanumeric() && !"-.,%".contains(character));
    parts.map(|part| part.trim_end_matches(['.', ','])).filter(|part| !part.is_empty())
}

/// The names of nodes and the numbers in the note. They are found in its text, not by asking the stage.
fn subjects(presenter: &Presenter) -> Vec<String> {
    let mut note = presenter.note();
    for name in NAMES {
        note = note.replace(name, "");
    }

    let mut subjects = Vec::new();
    for word in words(&note) {
        let is_number = word.trim_start_matches('-').starts_with(|character: char| character.is_ascii_digit());
        if is_number || presenter.shown().nodes.iter().any(|node| node.name == word) {
            subjects.push(word.to_owned());
        }
    }
    subjects
}

/// A description of each picture of this slide in which a subject doesn't stand out.
pub(super) fn faults(presenter: &mut Presenter) -> Vec<String> {
    let subjects = subjects(presenter);
    let mut faults = Vec::new();
    for size in [PROJECTOR, DESKTOP] {
        let marked = presenter.marked(size);
        let missing: Vec<_> = subjects.iter().filter(|subject| words(&marked).all(|word| word != *subject)).collect();
        if !missing.is_empty() {
            faults.push(format!("{missing:?} should stand out, but only {marked:?} does:\n{}", presenter.drawing(size)));
        }
    }
    faults
}
