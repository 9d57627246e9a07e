//! Every demo and lesson plays to its end and back with PageDown and PageUp, and its pictures show
//! its subject.
//!
//! With `--nocapture`, a test prints all its slides.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use super::{demo, lesson, subjects, truth};
use rumormill_scenario::Preset;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{DEMOS, StageFigure};
use rumormill_scenario::values::Speed;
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
    let speeds: Vec<_> =
        [start].into_iter().chain(changes).chain([(shown.clock.elapsed, Speed::REAL)]).collect();
    speeds.windows(2).map(|pair| pair[0].1.real_time(pair[1].0 - pair[0].0)).sum()
}

/// Plays a story to its end, back to its start, and to its end again. At both sizes, one of its
/// pictures must have all of `subject`.
fn check_deck(mut presenter: Presenter, subject: &[&str]) -> Vec<Slide> {
    let title = presenter.preset().title.clone();
    let mut slides = Vec::new();
    let mut faults = Vec::new();
    loop {
        println!("{}\n{}", presenter.drawing(PROJECTOR), presenter.drawing(DESKTOP));
        faults.extend(subjects::faults(&mut presenter));
        truth::check_slide(&presenter);
        assert!(!presenter.is_off_script(), "{title} leaves its script after {:?}", slides.last());
        assert!(
            presenter.app.is_at_answer() || real_time(&presenter) <= TWO_MINUTES,
            "{title} takes too long"
        );
        let way_out =
            if presenter.app.hashed_text().is_some() { "Esc stop typing" } else { "quit" };
        for size in [(60, 15), (60, 44), (80, 19), (99, 30), (400, 120)] {
            assert!(presenter.screen(size).contains(way_out), "{title} at {size:?}");
        }

        let note = presenter.note();
        let screen = presenter.screen(PROJECTOR);
        assert!(
            note.split(' ').all(|word| screen.contains(word)),
            "{note:?} is cut off:\n{screen}"
        );
        slides.push(slide(&mut presenter));
        if presenter.is_at_end() {
            let sequel = presenter.shown().stage.as_ref().and_then(|stage| stage.sequel.as_ref());
            if sequel.is_some_and(|sequel| !screen.contains(&presenter.offer_of(sequel))) {
                faults.push(format!("the ending doesn't offer {sequel:?}:\n{screen}"));
            }
            break;
        }
        presenter.next();
    }

    assert!(faults.is_empty(), "{}", faults.join("\n"));

    for size in 0..2 {
        let pictures: Vec<_> = slides.iter().map(|slide| slide.pictures[size].as_str()).collect();
        let is_clear = |picture: &&str| subject.iter().all(|word| picture.contains(word));
        assert!(
            pictures.iter().any(is_clear),
            "no picture of {title} has {subject:?}:\n{}",
            pictures.join("\n\n")
        );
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

fn check_demo(name: &str, subject: &[&str]) {
    let preset = demo(name, &[]);
    assert!(preset.steps().iter().all(|scene| scene.pause), "a step of {name} doesn't wait");

    let slides = check_deck(Presenter::of_demo(&preset), subject);
    for text in preset.steps().iter().filter_map(|scene| scene.note.as_ref()) {
        assert!(
            slides.iter().any(|slide| truth::is_note_of(text, &slide.note)),
            "{name} never says {text:?}"
        );
    }
}

/// Checks that a lesson plays both runs, and ends with an answer from their figures.
fn check_lesson(number: usize, subject: &[&str]) {
    let runs = lesson(number);
    assert!(
        [&runs.before, &runs.after].into_iter().flat_map(Preset::steps).all(|scene| scene.pause),
        "lesson {number}"
    );
    let conclusion = runs.conclusion.clone().unwrap();

    let slides = check_deck(Presenter::of_lesson(runs), subject);
    let answer = slides.last().unwrap();
    let figures = truth::values_in(&conclusion, &answer.note)
        .unwrap_or_else(|| panic!("{:?} is no answer", answer.note));
    assert!(figures.len() >= 2, "lesson {number} compares nothing");
    for picture in &answer.pictures {
        assert!(
            figures.iter().all(|figure| picture.contains(figure)),
            "{figures:?} aren't all on the screen:\n{picture}"
        );
    }
}

/// A test for each story, and the list of those that have one.
macro_rules! decks {
    ($check:ident; $($test:ident: $story:literal shows $subject:expr;)*) => {
        $(
            #[test]
            #[ignore = "slow: .ci/run runs it"]
            fn $test() {
                super::$check($story, &$subject);
            }
        )*

        pub(super) const TESTED: usize = [$($story),*].len();
    };
}

mod demos_play {
    decks! {
        check_demo;

        partition_heal: "partition-heal" shows ["main chain", "dropped", "from dropped blocks"];

        double_spend: "double-spend"
            shows ["→ shop", "→ mallory", "public", "secret", "2 confirmations"];

        majority_attack: "majority-attack" shows ["height of mallory", "secret", "6 confirmations"];

        selfish_mining: "selfish-mining" shows ["33%", "honest 67%", "secret"];

        fee_market: "fee-market"
            shows ["have to wait", "alice pays shop, fee 0.01", "bob pays shop, fee 2.00"];

        world: "world" shows ["europe", "on the slowest link"];

        thousand: "thousand" shows ["miner", "a ring is a hop", "3 hops"];

        late_joiner: "late-joiner" shows ["validated", "of 20,0", "by peer"];

        spam: "spam" shows ["attacker", "drop below -20", "MB/s"];

        eclipse: "eclipse" shows ["attackers: 3 of 3", "height of victim"];

        behind_routers: "behind-routers"
            shows ["NAT router", "blocked", "introduce", "handshake-ack"];

        tristream: "tristream" shows ["slow", "medium", "fast", "work", "dropped"];

        handshake: "handshake" shows ["get-block", "are valid", "bob pays carol"];
    }
}

mod lessons_play {
    decks! {
        check_lesson;

        block: 0 shows ["nonce", "target", "parent", "Merkle root"];

        shortcuts: 1 shows ["a block reaches 95% in"];

        latency: 2 shows ["stale blocks"];

        block_time: 3 shows ["share of stale blocks", "✗", "main chain"];

        announce_or_push: 4 shows ["a payment reaches 95% in", "bytes sent"];

        packet_loss: 5 shows ["lowest height"];

        partition: 6 shows ["deepest reorg"];

        number_of_peers: 7 shows ["a block reaches 95% in", "messages sent"];

        random_variation: 8 shows ["blocks found"];

        selfish_mining: 9 shows ["share of the main chain", "30%"];

        eclipse: 10 shows ["height of n29"];

        double_spend: 11 shows ["attempts", "success rate"];

        routers: 12 shows ["stale blocks"];
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn sybil_plays_like_a_demo() {
    check_demo("sybil", &["attacker", "honest", "Peers of n20"]);
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn late_joiner_has_clearly_more_headers_than_blocks_while_it_downloads() {
    let mut presenter = Presenter::of_demo(&demo("late-joiner", &[]));
    for words in ["Headers come first", "which blocks to ask for"] {
        presenter.go_to(words);
        let late = presenter.shown().nodes.last().unwrap();
        assert!(late.sync.headers >= 2 * late.height, "{:?} at {}", late.sync, late.height);
    }
}

/// The dashboard shows one of the seeds over which the lesson's answer is averaged.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn lesson_about_latency_shows_about_a_sixth_of_the_blocks_stale() {
    let mut presenter = Presenter::of_lesson(lesson(2));
    presenter.go_to("went stale, up from");
    let comparison = presenter.shown().stage.as_ref().unwrap().comparison.as_ref().unwrap();
    let after = |figure| {
        let row = comparison.figures.iter().find(|row| row.0 == StageFigure::Number(figure));
        let (_, [_, after]) = row.unwrap();
        after.unwrap()
    };

    let mined = after(Figure::Mined);
    let stale = after(Figure::Stale);
    assert!((5 * stale..=7 * stale).contains(&mined), "{stale} of {mined}");
}

#[test]
fn every_demo_and_lesson_is_played() {
    assert_eq!(demos_play::TESTED, DEMOS.len());
    assert_eq!(lessons_play::TESTED, rumormill_scenario::preset::lessons::numbered().count());
}

/// Seeds of twenty with which a story has to reach its end in two minutes. Chance decides whether a
/// fork or an attack happens in time, but a story must not need a lucky seed.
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
    assert!(
        too_rare.is_empty(),
        "fewer than {WHOLE_STORIES} of 20 stories reach their end in time: {too_rare:?}"
    );
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_demos_are_true_with_twenty_seeds() {
    check_twenty_seeds(DEMOS.iter().map(|(name, _)| demo(name, &[])));
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn by_hand_lessons_are_true_with_twenty_seeds() {
    let lessons = rumormill_scenario::preset::lessons::numbered().map(|(number, _)| lesson(number));
    check_twenty_seeds(lessons.flat_map(|runs| [runs.before, runs.after]));
}
