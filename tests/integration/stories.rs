//! Plays the story of every built-in preset and lesson, and compares each note with what the dashboard shows at that moment.
//!
//! The runner tells a story from its own facts, and the dashboard has a separate model. So one checks the other.

use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use rumormill_node::chain::PaymentStatus;
use rumormill_node::proto::{EventSink, Time};
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::preset::{DEMOS, Scene, Trigger, When};
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use rumormill_scenario::state::{RunEvent, RunInfo, RunState};
use rumormill_scenario::*;
use rumormill_ui::{App, Options, plain_text};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};
use std::time::Duration;

/// Keeps each note with the dashboard's picture of the run.
struct Audience {
    state: Arc<Mutex<RunState>>,
    notes: Mutex<Vec<(String, Arc<Snapshot>)>>,
    is_over: AtomicBool,
}

impl RunListener for Audience {
    fn control(&self, at: Time, control: RunEvent) {
        let mut state = self.state.lock().unwrap();
        state.apply(at, &control);
        if let RunEvent::Scene(Scene { note: Some(note), .. }) = control {
            self.is_over.store(state.base.stage.as_ref().is_some_and(|stage| stage.end.is_some()), Ordering::Release);
            self.notes.lock().unwrap().push((note, state.snapshot(at)));
        }
    }
}

fn watch(preset: &Preset) -> Vec<(String, Arc<Snapshot>)> {
    let (plan, mut backend) = (Plan::new(preset), SimulationBackend::new(&NodeFactory::new(preset, None)));
    let state = Arc::new(Mutex::new(RunState::new(&RunInfo::new(preset, plan.count, backend.start_time(), Speed::FULL))));
    let audience = Arc::new(Audience { state: Arc::clone(&state), notes: Mutex::default(), is_over: false.into() });
    let sink: EventSink = Arc::new(move |event| state.lock().unwrap().observe(&event));
    let readers = Readers { observers: true, ..Readers::default() };
    let settings = RunSettings { duration: Some(plan.default_duration()), readers, ..RunSettings::default() };
    let runner = ScenarioRunner::new(&mut backend, &plan, settings, vec![sink], audience.clone(), Box::new(|_| String::new()));
    runner.run(&channel::<UserCommand>().1, &audience.is_over);
    std::mem::take(&mut *audience.notes.lock().unwrap())
}

/// Whether a note is the text of an entry, with values in place of its names.
fn is_note_of(trigger: &Trigger, note: &str) -> bool {
    trigger.scene.note.as_ref().is_some_and(|text| text.split(['{', '}']).step_by(2).all(|words| note.contains(words)))
}

/// Whether the dashboard shows what an entry has waited for.
fn is_shown(&Trigger { when, ref nodes, at_least, .. }: &Trigger, snapshot: &Snapshot) -> bool {
    let running = || snapshot.nodes.iter().filter(|node| node.is_running());
    let subjects =
        || running().filter(|node| nodes.contains(node.index) && (*nodes != Selection::All || node.adversary.is_none()));
    let is_subject = |name: &str| subjects().any(|node| node.name == name);
    let received = || snapshot.payments.iter().filter(|payment| is_subject(&snapshot.account_name(&payment.transfer.to)));
    match when {
        When::Time => true,
        When::Height => subjects().all(|node| node.height >= at_least),
        When::Synced => subjects().all(|node| node.lag <= 1 && node.height > 0),
        When::Fork => snapshot.fork().is_some(),
        When::Agreement => subjects().map(|node| &node.tip).collect::<BTreeSet<_>>().len() == 1,
        When::Reorg => snapshot.reorgs.iter().any(|reorg| reorg.deepest >= at_least),
        When::Outweighed => snapshot.reorgs.iter().any(|reorg| reorg.new.blocks.len() < reorg.old.blocks.len()),
        When::Refused => snapshot.chain.iter().any(|block| block.refused.is_some()),
        When::Waiting => snapshot.payments.iter().filter(|payment| payment.status.is_waiting()).count() as u64 >= at_least,
        When::Punched => snapshot.links.iter().filter(|link| link.is_punched).count() as u64 >= at_least,
        When::Healed => snapshot.faults.is_empty(),
        When::Ban => running().flat_map(|node| &node.bans).any(|ban| is_subject(&ban.name)),
        When::Penalty => running()
            .any(|node| node.peers.iter().any(|peer| is_subject(&peer.name) && peer.reputation < 0.0) || !node.bans.is_empty()),
        When::Confirmed => received().any(|payment| snapshot.confirmations(payment) >= at_least),
        When::Reversed => received().any(|payment| matches!(payment.status, PaymentStatus::Reversed { .. })),
        When::Lead | When::DoubleSpend => snapshot.chain.iter().any(|block| block.is_secret),
        When::GaveUp => {
            received().next().is_some() || snapshot.payments.iter().any(|payment| snapshot.confirmations(payment) > 0)
        }
    }
}

/// Plays a story up to its end, and compares its notes with the dashboard. Returns the run at each of them.
fn check(preset: &Preset) -> Vec<(String, Arc<Snapshot>)> {
    let (notes, run) = (watch(preset), format!("{} with seed {}", preset.title, preset.seed));
    for (note, snapshot) in &notes {
        assert!(!note.contains(['{', '}']) && !note.contains("--"), "{run}: a value is missing in {note:?}");
        for trigger in preset.triggers.iter().filter(|trigger| is_note_of(trigger, note)) {
            assert!(is_shown(trigger, snapshot), "{run}, after {:?}: the dashboard contradicts {note:?}", snapshot.clock.elapsed);
        }
    }
    notes
}

/// The real time that a story takes on the dashboard without its pauses; `None` if it does not reach its end.
fn real_time(preset: &Preset, notes: &[(String, Arc<Snapshot>)]) -> Option<Duration> {
    let (note, last) = notes.last()?;
    let end = last.stage.as_ref()?.end?;
    assert!(note.contains("End of the") && last.story.last()?.scene.pause, "{} ends with {note:?}", preset.title);
    let changes = last.story.iter().filter_map(|moment| Some((moment.at, moment.scene.speed?)));
    let speeds: Vec<_> =
        [(Duration::ZERO, preset.dashboard_speed())].into_iter().chain(changes).chain([(end, Speed::REAL)]).collect();
    Some(speeds.windows(2).map(|pair| pair[0].1.real_time(pair[1].0 - pair[0].0)).sum())
}

/// The stage without its note, as text.
fn picture(snapshot: &Arc<Snapshot>, (width, height): (u16, u16)) -> String {
    let (mut app, mut screen) =
        (App::new(Options { notes: false, ..Options::default() }), Buffer::empty(Rect::new(0, 0, width, height)));
    app.set_snapshot(Arc::clone(snapshot));
    (0..2).for_each(|_| _ = app.animate(Duration::from_secs(3)));
    app.draw(screen.area, &mut screen);
    plain_text(&screen, screen.area)
}

/// The longest real time of a story.
const TWO_MINUTES: Duration = Duration::from_secs(120);

/// Checks that a story tells all of its notes within two minutes, and that in one of its pauses the picture has all of these words.
fn check_whole_story(preset: &Preset, words: &[&str]) {
    let notes = check(preset);
    // What repeats can also be one of several outcomes.
    for trigger in preset.triggers.iter().filter(|trigger| trigger.scene.note.is_some() && !trigger.repeat) {
        assert!(notes.iter().any(|(note, _)| is_note_of(trigger, note)), "{} does not reach {trigger:?}", preset.title);
    }
    let time = real_time(preset, &notes);
    assert!(time.is_some_and(|time| time <= TWO_MINUTES), "{} takes {time:?}", preset.title);
    let pauses = || notes.iter().map(|(_, snapshot)| snapshot).filter(|snapshot| snapshot.story.last().unwrap().scene.pause);
    // Without the rows of the note.
    for size in [(130, 34), (100, 27)] {
        let pictures: Vec<_> = pauses().map(|snapshot| picture(snapshot, size)).collect();
        let is_clear = |picture: &String| words.iter().all(|word| picture.contains(word));
        assert!(pictures.iter().any(is_clear), "no picture has {words:?}:\n{}", pictures.join("\n\n"));
    }
    // No size may panic.
    for (snapshot, size) in
        pauses().flat_map(|snapshot| [(60, 15), (60, 44), (80, 19), (99, 30), (400, 120)].map(|size| (snapshot, size)))
    {
        assert!(picture(snapshot, size).contains("quit"));
    }
}

fn find(name: &str, changes: &[String]) -> Preset {
    Preset::find_with(name, changes).unwrap_or_else(|error| panic!("{error}"))
}

fn demos() -> impl Iterator<Item = Preset> {
    // A debug build takes minutes for a thousand nodes.
    let changes = |name: &str| Vec::from_iter((name == "thousand").then(|| "nodes.count=200".to_owned()));
    DEMOS.iter().map(move |(name, _)| find(name, &changes(name)))
}

/// The runs that `rumormill lesson` shows.
fn lesson_runs() -> impl Iterator<Item = Preset> {
    let preset = |(_, page)| {
        let arguments = Lesson::parse(page).unwrap().watched();
        let values =
            |option: &'static str| arguments.windows(2).filter(move |pair| pair[0] == option).map(|pair| pair[1].clone());
        let preset = find(&arguments[1], &values("--set").map(|change| preset_change(&change).unwrap()).collect::<Vec<_>>());
        Preset { seed: values("--seed").next().map_or(preset.seed, |seed| seed.parse().unwrap()), ..preset }
    };
    lessons::numbered().map(preset)
}

#[test]
fn demos_tell_their_whole_story_and_show_their_subject() {
    let subjects: [&[&str]; DEMOS.len()] = [
        &["main chain", "dropped"],
        &["mallory → shop", "mallory → mallory", "public", "secret", "2 confirmations"],
        &["mallory → shop", "mallory 60%", "dropped", "reversed"],
        &["pool 33%", "secret"],
        &["have to wait", "alice 0.01", "bob: fee 2.00", "full"],
        &["europe", "stale blocks"],
        &["miner", "3 hops"],
        &["validated", "of 20,0", "by peer"],
        &["attacker", "reputation", "MB/s"],
        &["eclipsed", "3 of 3 hostile", "height of victim"],
        &["3 down", "punched"],
        &["fast", "work", "dropped"],
        &["handshake-ack", "1 address", "are valid", "bob pays carol"],
    ];
    demos().zip(subjects).for_each(|(preset, words)| check_whole_story(&preset, words));
}

#[test]
#[ignore = "takes long: `.ci/run` plays it"]
fn lessons_tell_their_whole_story_and_show_what_they_ask_for() {
    let figures: [&[&str]; 13] = [
        &["leading zeros", "nonce", "target", "parent", "Merkle root", "refuses it"],
        &["a block reaches 95% in"],
        &["stale blocks"],
        &["share of stale blocks"],
        &["a payment reaches 95% in", "bytes sent"],
        &["lowest height"],
        &["deepest reorg"],
        &["a block reaches 95% in", "messages sent"],
        &["blocks found"],
        &["share of the main chain", "pool 30%"],
        &["height of n29 0"],
        &["attempts that succeeded"],
        &["stale blocks"],
    ];
    assert_eq!(lesson_runs().count(), figures.len());
    lesson_runs().zip(figures).for_each(|(preset, words)| check_whole_story(&preset, words));
}

#[test]
fn lesson_on_partitions_shows_a_reorg_of_the_depth_that_it_answers() {
    let preset = lesson_runs().find(|preset| preset.name.starts_with("partition-heal")).unwrap();
    let (note, _) = watch(&preset).pop().unwrap();
    assert!(note.contains("has dropped 1 block."), "{note}");
    assert!(Lesson::parse(&lessons::ALL[5]).unwrap().answer.contains("one block"));
}

/// Seeds of twenty with which a story has to reach its end in two minutes. Chance decides whether a fork or an attack happens in time,
/// but a story must not need a lucky seed.
const WHOLE_STORIES: usize = 18;

fn check_twenty_seeds(presets: impl Iterator<Item = Preset>) {
    let mut too_rare = Vec::new();
    for preset in presets {
        let play = |preset: Preset| real_time(&preset, &check(&preset));
        let times: Vec<_> = (1..=20).filter_map(|seed| play(Preset { seed, ..preset.clone() })).collect();
        println!("{}: {} of 20 stories reach their end, the longest in {:.0?}", preset.title, times.len(), times.iter().max());
        let in_time = times.iter().filter(|time| **time <= TWO_MINUTES).count();
        if in_time < WHOLE_STORIES {
            too_rare.push((preset.title, in_time));
        }
    }
    assert!(too_rare.is_empty(), "fewer than {WHOLE_STORIES} of 20 stories reach their end in time: {too_rare:?}");
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn demos_are_true_with_twenty_seeds() {
    check_twenty_seeds(demos());
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn lessons_are_true_with_twenty_seeds() {
    check_twenty_seeds(lesson_runs());
}
