//! Plays the story of every built-in preset and lesson, and compares each note with what the dashboard shows at that moment.
//!
//! The runner tells a story from its own facts, and the dashboard has a separate model. So one checks the other.

use rumormill_node::chain::PaymentStatus;
use rumormill_node::proto::{EventSink, Time};
use rumormill_scenario::preset::lessons::{self, Lesson};
use rumormill_scenario::preset::{Scene, Trigger, When};
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use rumormill_scenario::state::{RunEvent, RunInfo, RunState};
use rumormill_scenario::*;
use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};

/// Keeps each note with the dashboard's picture of the run.
struct Audience {
    state: Arc<Mutex<RunState>>,
    notes: Mutex<Vec<(String, Arc<Snapshot>)>>,
}

impl RunListener for Audience {
    fn control(&self, at: Time, control: RunEvent) {
        let mut state = self.state.lock().unwrap();
        state.apply(at, &control);
        if let RunEvent::Scene(Scene { note: Some(note), .. }) = control {
            self.notes.lock().unwrap().push((note, state.snapshot(at)));
        }
    }
}

fn watch(preset: &Preset) -> Vec<(String, Arc<Snapshot>)> {
    let (plan, mut backend) = (Plan::new(preset), SimulationBackend::new(&NodeFactory::new(preset, None)));
    let state = Arc::new(Mutex::new(RunState::new(&RunInfo::new(preset, plan.count, backend.start_time(), Speed::FULL))));
    let audience = Arc::new(Audience { state: Arc::clone(&state), notes: Mutex::default() });
    let sink: EventSink = Arc::new(move |event| state.lock().unwrap().observe(&event));
    let settings = RunSettings { duration: Some(plan.default_duration()), ..RunSettings::default() };
    let runner = ScenarioRunner::new(&mut backend, &plan, settings, vec![sink], audience.clone(), Box::new(|_| String::new()));
    runner.run(&channel::<UserCommand>().1, &AtomicBool::new(false));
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

/// Plays a story. Returns the entries with a note that it has not reached.
fn check(preset: &Preset) -> Vec<&Trigger> {
    let (notes, run) = (watch(preset), format!("{} with seed {}", preset.name, preset.seed));
    for (note, snapshot) in &notes {
        assert!(!note.contains(['{', '}']) && !note.contains("--"), "{run}: a value is missing in {note:?}");
        for trigger in preset.triggers.iter().filter(|trigger| is_note_of(trigger, note)) {
            assert!(is_shown(trigger, snapshot), "{run}, after {:?}: the dashboard contradicts {note:?}", snapshot.clock.elapsed);
        }
    }
    // What repeats can also be one of several outcomes.
    let expected = preset.triggers.iter().filter(|trigger| trigger.scene.note.is_some() && !trigger.repeat);
    expected.filter(|trigger| !notes.iter().any(|(note, _)| is_note_of(trigger, note))).collect()
}

fn find(name: &str, changes: &[String]) -> Preset {
    Preset::find_with(name, changes).unwrap_or_else(|error| panic!("{error}"))
}

fn demos() -> impl Iterator<Item = Preset> {
    // A debug build takes minutes for a thousand nodes.
    let changes = |name: &str| Vec::from_iter((name == "thousand").then(|| "nodes.count=200".to_owned()));
    BUILT_IN.iter().map(move |(name, _)| find(name, &changes(name))).filter(|preset| !preset.triggers.is_empty())
}

/// The runs that `rumormill lesson` shows.
fn lesson_runs() -> impl Iterator<Item = Preset> {
    let preset = |page| {
        let arguments = Lesson::parse(page).unwrap().watched();
        let values =
            |option: &'static str| arguments.windows(2).filter(move |pair| pair[0] == option).map(|pair| pair[1].clone());
        let preset = find(&arguments[1], &values("--set").map(|change| preset_change(&change).unwrap()).collect::<Vec<_>>());
        Preset { seed: values("--seed").next().map_or(preset.seed, |seed| seed.parse().unwrap()), ..preset }
    };
    lessons::ALL.iter().map(preset).filter(|preset| !preset.triggers.is_empty())
}

#[test]
fn demos_tell_their_whole_story_and_it_is_true() {
    assert!(demos().count() >= 11);
    for preset in demos() {
        assert_eq!(check(&preset), [] as [&Trigger; 0], "{}", preset.name);
    }
}

#[test]
fn lessons_tell_their_whole_story_and_it_is_true() {
    assert!(lesson_runs().count() >= 4);
    for preset in lesson_runs() {
        assert_eq!(check(&preset), [] as [&Trigger; 0], "{}", preset.name);
    }
}

#[test]
fn lesson_on_partitions_shows_a_reorg_of_the_depth_that_it_answers() {
    let preset = lesson_runs().find(|preset| preset.name.starts_with("partition-heal")).unwrap();
    let (note, _) = watch(&preset).pop().unwrap();
    assert!(note.contains("has dropped 1 block "), "{note}");
    assert!(Lesson::parse(&lessons::ALL[5]).unwrap().answer.contains("one block"));
}

/// Seeds of twenty with which a demo has to reach its end. Chance decides whether a fork or an attack happens in time, but a story
/// must not need a lucky seed.
const WHOLE_DEMOS: usize = 10;
/// The same for a lesson, which may show a borderline case: a short partition leads to a reorg with only half of the seeds.
const WHOLE_LESSONS: usize = 5;

fn check_twenty_seeds(presets: impl Iterator<Item = Preset>, at_least: usize) {
    let mut too_rare = Vec::new();
    for preset in presets {
        let whole = (1..=20).filter(|&seed| check(&Preset { seed, ..preset.clone() }).is_empty()).count();
        println!("{}: {whole} of 20 stories reach their end", preset.name);
        if whole < at_least {
            too_rare.push((preset.name, whole));
        }
    }
    assert!(too_rare.is_empty(), "fewer than {at_least} of 20 stories reach their end: {too_rare:?}");
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn demos_are_true_with_twenty_seeds() {
    check_twenty_seeds(demos(), WHOLE_DEMOS);
}

#[test]
#[ignore = "takes minutes: run it manually, in release mode"]
fn lessons_are_true_with_twenty_seeds() {
    check_twenty_seeds(lesson_runs(), WHOLE_LESSONS);
}
