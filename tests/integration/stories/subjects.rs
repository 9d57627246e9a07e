//! Whatever a note names is in its picture, and stands out there.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use super::small_preset;
use rumormill_ui::KeyCode;

/// Numbers in notes that are part of a name, and say nothing about the run.
const NAMES: &[&str] = &["51% attack", "Lesson 12", "95% of the nodes"];

/// The words of a text, without the punctuation around them.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let parts =
        text.split(|character: char| !character.is_alphanumeric() && !"-.,%".contains(character));
    parts.map(|part| part.trim_end_matches(['.', ','])).filter(|part| !part.is_empty())
}

/// The names of nodes and the numbers in the note. They are found in its text, not by asking the
/// stage.
fn subjects(presenter: &Presenter) -> Vec<String> {
    let mut note = presenter.note();
    for name in NAMES {
        note = note.replace(name, "");
    }

    let mut subjects = Vec::new();
    for word in words(&note) {
        let is_number =
            word.trim_start_matches('-').starts_with(|character: char| character.is_ascii_digit());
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
        let missing: Vec<_> =
            subjects.iter().filter(|subject| words(&marked).all(|word| word != *subject)).collect();
        if !missing.is_empty() {
            faults.push(format!(
                "{missing:?} should stand out, but only {marked:?} does:\n{}",
                presenter.drawing(size)
            ));
        }
    }
    faults
}

/// A ring of four miners that has these panels, and waits at this note after a minute.
fn at_note(stage: &str, note: &str) -> Presenter {
    let timeline = format!("timeline = [{{ at = '1m', pause = true, note = '{note}' }}]");
    let nodes = "nodes = { count = 4, mining = { nodes = 'all', block_time = '5s' } }";
    Presenter::of_demo(&small_preset(&format!(
        "engine = 'simulation'\n{stage}\n{timeline}\n{nodes}"
    )))
}

#[test]
fn stage_adds_the_figure_that_a_note_names() {
    let mut presenter =
        at_note("stage = [{ panel = 'network' }]", "The miners have found {mined}.");
    assert!(presenter.picture(PROJECTOR).contains("So far"), "{}", presenter.drawing(PROJECTOR));
    assert_eq!(faults(&mut presenter), [""; 0]);
}

#[test]
fn panel_about_the_note_is_the_last_to_give_way() {
    let stage = "stage = [{ panel = 'curve', figure = 'mined' }, { panel = 'mempool' }, { panel = \
                 'figures', show = ['stale'] }]";
    assert!(!at_note(stage, "Look.").picture(PROJECTOR).contains("Over time"));
    assert!(
        at_note(stage, "The miners have found {mined}.").picture(PROJECTOR).contains("Over time")
    );
}

#[test]
fn what_no_panel_shows_gets_a_line_until_the_run_goes_on() {
    let mut presenter = at_note(
        "stage = [{ panel = 'figures', show = ['stale'] }]",
        "n2 aims for {block_time}, unlike n99.",
    );
    let picture = presenter.picture(PROJECTOR);
    assert!(
        picture.contains("n2 is at block") && picture.contains("block time: 5 seconds"),
        "{picture}"
    );
    assert!(!picture.contains("n99"), "{picture}");

    presenter.press(KeyCode::PageDown);
    assert!(!presenter.picture(PROJECTOR).contains("block time"));
}
