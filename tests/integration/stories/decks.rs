//! Every demo and lesson plays to its end and back with PageDown and PageUp, and its pictures show its subject.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use super::{demo, lesson, truth};
use rumormill_scenario::preset::DEMOS;
use rumormill_scenario::{Preset, Speed};
use rumormill_ui::KeyCode;
use std::time::Duration;

/// The longest real time of a run's story, without its pauses.
const TWO_MINUTES: Duration = Duration::from_secs(120);

/// What the audience sees at a note.
#[derive(Debug, PartialEq)]
struct Slide {
    note: String,
    elapsed: Duration,
    /// On a projector, and on a desktop.
    pictures: [String; 2],
}

fn slide(presenter: &mut Presenter) -> Slide {
    let pictures = [PROJECTOR, DESKTOP].map(|size| presenter.picture(size));
    Slide { note: presenter.note(), elapsed: presenter.shown().clock.elapsed, pictures }
}

/// The real time that the story of the current run has taken at its own speed.
fn real_time(presenter: &Presenter) -> Duration {
    let shown = presenter.shown();
    let changes = shown.story.iter().filter_map(|moment| Some((moment.at, moment.scene.speed?)));
    let start = (Duration::ZERO, presenter.preset().dashboard_speed());
    let speeds: Vec<_> = [start].into_iter().chain(changes).chain([(shown.clock.elapsed, Speed::REAL)]).collect();
    speeds.windows(2).map(|pair| pair[0].1.real_time(pair[1].0 - pair[0].0)).sum()
}

/// Plays a story to its end, back to its start, and to its end again. At both sizes, one of its pictures must have all of `subject`.
fn check_deck(mut presenter: Presenter, subject: &[&str]) -> Vec<Slide> {
    let title = presenter.preset().title.clone();
    let mut slides = Vec::new();
    loop {
        truth::check_slide(&presenter);
        assert!(!presenter.is_off_script(), "{title} leaves its script after {:?}", slides.last());
        assert!(presenter.app.is_at_answer() || real_time(&presenter) <= TWO_MINUTES, "{title} takes too long");
        for size in [(60, 15), (60, 44), (80, 19), (99, 30), (400, 120)] {
            assert!(presenter.screen(size).contains("quit"), "{title} at {size:?}");
        }

        let note = presenter.note();
        let screen = presenter.screen(PROJECTOR);
        assert!(note.split(' ').all(|word| screen.contains(word)), "{note:?} is cut off:\n{screen}");
        slides.push(slide(&mut presenter));
        if presenter.is_at_end() {
            break;
        }
        presenter.next();
    }

    for size in 0..2 {
        let pictures: Vec<_> = slides.iter().map(|slide| slide.pictures[size].as_str()).collect();
        let is_clear = |picture: &&str| subject.iter().all(|word| picture.contains(word));
        assert!(pictures.iter().any(is_clear), "no picture of {title} has {subject:?}:\n{}", pictures.join("\n\n"));
    }

    let backward = slides.iter().rev().skip(1).map(|slide| (KeyCode::PageUp, slide));
    let forward = slides.iter().skip(1).map(|slide| (KeyCode::PageDown, slide));
    for (key, expected) in backward.chain(forward) {
        presenter.press(key);
        let shown = slide(&mut presenter);
        assert_eq!((&shown.note, shown.elapsed), (&expected.note, expected.elapsed), "{title}");
        for (shown, expected) in shown.pictures.iter().zip(&expected.pictures) {
            assert!(shown == expected, "{title} showed\n{expected}\nbut after {key:?}\n{shown}");
        }
    }
    slides
}

/// Each note that doesn't repeat.
fn steps(preset: &Preset) -> impl Iterator<Item = &rumormill_scenario::Scene> {
    let awaited = preset.triggers.iter().filter(|trigger| !trigger.repeat).map(|trigger| &trigger.scene);
    preset.story.iter().map(|moment| &moment.scene).chain(awaited).filter(|scene| scene.note.is_some())
}

#[test]
#[ignore = "takes long: `.ci/run` plays it"]
fn demos_play_to_their_end_and_back_and_show_their_subject() {
    let subjects: [&[&str]; DEMOS.len()] = [
        &["main chain", "dropped"],
        &["→ shop", "→ mallory", "public", "secret", "2 confirmations"],
        &["→ shop", "mallory 60%", "dropped", "reversed"],
        &["pool 33%", "secret"],
        &["have to wait", "alice 0.01", "bob: fee 2.00", "full"],
        &["europe", "stale blocks"],
        &["miner", "3 hops"],
        &["validated", "of 20,0", "by peer"],
        &["attacker", "reputation", "MB/s"],
        &["3 of 3 hostile", "height of victim"],
        &["NAT router", "introduce", "handshake-ack"],
        &["slow", "medium", "fast", "work", "dropped"],
        &["get-block", "are valid", "bob pays carol"],
    ];
    for ((name, _), subject) in DEMOS.iter().zip(subjects) {
        let preset = demo(name, &[]);
        assert!(steps(&preset).all(|scene| scene.pause), "a step of {name} doesn't wait");

        let slides = check_deck(Presenter::of_demo(&preset), subject);
        for text in steps(&preset).filter_map(|scene| scene.note.as_ref()) {
            assert!(slides.iter().any(|slide| truth::is_note_of(text, &slide.note)), "{name} never says {text:?}");
        }
    }
}

#[test]
#[ignore = "takes long: `.ci/run` plays it"]
fn lessons_play_both_runs_and_end_with_an_answer_from_their_figures() {
    let subjects: [&[&str]; 13] = [
        &["nonce", "target", "parent", "Merkle root"],
        &["a block reaches 95% in"],
        &["stale blocks"],
        &["share of stale blocks"],
        &["a payment reaches 95% in", "bytes sent"],
        &["lowest height"],
        &["deepest reorg"],
        &["a block reaches 95% in", "messages sent"],
        &["blocks found"],
        &["share of the main chain", "pool 30%"],
        &["height of n29"],
        &["attempts", "success rate"],
        &["stale blocks"],
    ];
    assert_eq!(rumormill_scenario::preset::lessons::numbered().count(), subjects.len());

    for (number, subject) in subjects.into_iter().enumerate() {
        let runs = lesson(number);
        assert!([&runs.before, &runs.after].into_iter().flat_map(steps).all(|scene| scene.pause), "lesson {number}");
        let conclusion = runs.conclusion.clone().unwrap();

        let slides = check_deck(Presenter::of_lesson(runs), subject);
        let answer = slides.last().unwrap();
        let figures = truth::values_in(&conclusion, &answer.note).unwrap_or_else(|| panic!("{:?} is no answer", answer.note));
        assert!(figures.len() >= 2, "lesson {number} compares nothing");
        for picture in &answer.pictures {
            assert!(figures.iter().all(|figure| picture.contains(figure)), "{figures:?} aren't all on the screen:\n{picture}");
        }
    }
}

/// Seeds of twenty with which a story has to reach its end in two minutes. Chance decides whether a fork or an attack happens in time,
/// but a story must not need a lucky seed.
const WHOLE_STORIES: usize = 18;

fn check_twenty_seeds(presets: impl Iterator<Item = Preset>) {
    let mut too_rare = Vec::new();
    for preset in presets {
        let is_whole = |seed: &u64| {
            let mut presenter = Presenter::of_demo(&Preset { seed: *seed, ..preset.clone() });
            truth::check_to_end(&mut presenter);
            !presenter.is_off_script() && real_time(&presenter) <= TWO_MINUTES
        };
        let whole = (1..=20).filter(is_whole).count();
        println!("{}: {whole} of 20 stories reach their end in time", preset.title);
        if whole < WHOLE_STORIES {
            too_rare.push((preset.title, whole));
        }
    }
    assert!(too_rare.is_empty(), "fewer than {WHOLE_STORIES} of 20 stories reach their end in time: {too_rare:?}");
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn demos_are_true_with_twenty_seeds() {
    check_twenty_seeds(DEMOS.iter().map(|(name, _)| demo(name, &[])));
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn lessons_are_true_with_twenty_seeds() {
    let lessons = rumormill_scenario::preset::lessons::numbered().map(|(number, _)| lesson(number));
    check_twenty_seeds(lessons.flat_map(|runs| [runs.before, runs.after]));
}
