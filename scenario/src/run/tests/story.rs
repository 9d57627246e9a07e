use super::*;
use crate::preset::Scene;
use crate::state::control::PlaybackRequest;
use crate::state::model::ClockMode;
use std::assert_matches;

/// Continues a run that pauses.
struct Continuing {
    recording: RecordingListener,
    sender: Mutex<std::sync::mpsc::Sender<HostCommand>>,
}

impl RunListener for Continuing {
    fn control(&self, at: Time, control: RunEvent) {
        if matches!(control, RunEvent::Clock { mode: ClockMode::Paused, .. }) {
            self.sender
                .lock()
                .unwrap()
                .send(HostCommand::Playback(PlaybackRequest::TogglePause))
                .unwrap();
        }
        self.recording.control(at, control);
    }
}

#[test]
fn story_is_told_and_pauses_only_where_somebody_can_continue() {
    let text = SMALL.replace(
        "[[expect]]\nwhat = \"same-tip\"",
        "[[timeline]]\nat = \"9s\"\nnote = \"Look.\"\npause = true\nselect = \
         \"n2\"\n\n[[expect]]\nwhat = \"same-tip\"",
    );
    let preset = Preset::parse("small", &text).unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan::new(&preset);
    for pauses in [false, true] {
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
        let settings = RunSettings { duration: plan.duration, pauses, ..RunSettings::default() };
        let (sender, commands) = channel();
        let observer = Arc::new(Continuing {
            recording: RecordingListener::default(),
            sender: Mutex::new(sender),
        });
        let runner = Scenario::new(&mut backend, &plan)
            .settings(settings)
            .listener(observer.clone())
            .into_runner();
        let RunResult { outcome, .. } = runner.serve(&commands, &AtomicBool::new(false));
        // The story changes nothing in the network.
        assert_eq!(
            outcome.trace_hash,
            simulate(SMALL, 7, Speed::FULL, Vec::new()).outcome.trace_hash
        );
        let controls = observer.recording.controls.lock().unwrap();
        let scene = Scene {
            note: Some("Look.".to_owned()),
            pause: true,
            select: Some(2),
            ..Scene::default()
        };
        assert_eq!(
            controls.iter().filter(|control| **control == RunEvent::Scene(scene.clone())).count(),
            1
        );
        let has_paused = controls
            .iter()
            .any(|control| matches!(control, RunEvent::Clock { mode: ClockMode::Paused, .. }));
        assert_eq!(has_paused, pauses);
    }
}

/// The notes of a run of [`SMALL`] with this timeline in place of its own.
fn notes(timeline: &str, speed: Speed) -> (Vec<(u64, String)>, Run) {
    let run = simulate(&format!("timeline = [{timeline}]\n{}", quiet()), 7, speed, Vec::new());
    let notes = run
        .checker
        .facts()
        .story
        .iter()
        .filter_map(|told| Some((told.at.as_secs(), told.scene.note.clone()?)))
        .collect();
    (notes, run)
}

const SPLIT: &str = r#"
    { when = "height", at_least = 3, name = "split", fault = { partition = [["n0..n1"], ["n2..n3"]], for = "15s" }, note = "cut" },
    { when = "fork", after = "split", at_least = 2, note = "fork after {fork}" },
    { when = "healed", after = "split", name = "healed", note = "healed" },
    { when = "reorg", after = "healed", name = "reorg", note = "{node} dropped {depth} after {fork}" },
    { when = "agreement", after = "reorg", delay = "5s", note = "agreed" },
    { when = "ban", note = "never" },
"#;

#[test]
fn entries_follow_events_and_name_their_values() {
    let (notes, run) = notes(SPLIT, Speed::FULL);
    let [(cut, _), (forked, fork), (healed, _), (_, reorg), (agreed, last)] = &notes[..] else {
        panic!("{notes:?}")
    };
    assert!(
        cut < forked
            && forked < healed
            && *healed == cut + 15
            && *agreed >= healed + 5
            && last == "agreed",
        "{notes:?}"
    );
    let deepest = run.events.iter().filter_map(|event| match event.event {
        Event::Reorg { depth, fork_height, .. } => Some((depth, fork_height)),
        _ => None,
    });
    let (depth, height) = deepest.max().unwrap();
    assert_eq!(*fork, format!("fork after {height}"));
    assert!(reorg.ends_with(&format!(" dropped {depth} blocks after {height}")), "{reorg}");
}

#[test]
fn entry_no_longer_occurs_after_the_one_that_it_has_to_precede() {
    let timeline = r#"
        { when = "height", at_least = 2, before = "fourth", note = "in time" },
        { when = "height", at_least = 6, before = "fourth", note = "too late" },
        { when = "height", at_least = 4, name = "fourth" },
        { when = "height", at_least = 5, name = "fifth", note = "fifth" },
        { when = "time", after = "fifth", before = "fourth", note = "expired before it was due" },
    "#;
    let notes: Vec<_> = notes(timeline, Speed::FULL).0.into_iter().map(|(_, note)| note).collect();
    assert_eq!(notes, ["in time", "fifth"]);
}

#[test]
fn fault_that_follows_an_event_begins_at_the_same_time_at_any_speed() {
    let ((fast, first), (slow, second)) =
        (notes(SPLIT, Speed::FULL), notes(SPLIT, "50x".parse().unwrap()));
    assert_eq!((fast, first.outcome.trace_hash), (slow, second.outcome.trace_hash));
    assert_ne!(first.outcome.trace_hash, notes("", Speed::FULL).1.outcome.trace_hash);
}

#[test]
fn repeated_entry_occurs_once_for_each_payment() {
    let timeline = r#"
        { at = "5s", fault = { pay = 12.5, from = "n0", to = "n1", fee = 0.25 } },
        { at = "20s", fault = { pay = 3, from = "n0", to = "n1" } },
        { at = "20s", fault = { pay = 4, from = "n2", to = "n1" } },
        { when = "confirmed", nodes = "n1", payers = "n0", at_least = 2, repeat = true, note = "{peer} paid {node} {amount}, {fee}" },
    "#;
    let (_, run) = notes(timeline, Speed::FULL);
    let controls = run.observer.controls.lock().unwrap();
    let told = controls.iter().filter_map(|control| {
        if let RunEvent::Scene(scene) = control { scene.note.as_deref() } else { None }
    });
    assert_eq!(told.collect::<Vec<_>>(), ["n0 paid n1 12.50, 0.25", "n0 paid n1 3.00, 0.01"]);
}

#[test]
fn repeated_entry_occurs_for_payments_that_wait_at_the_same_time() {
    let timeline = r#"
        { at = "5s", fault = { pay = 1, from = "n0", to = "n1" } },
        { at = "5s", fault = { pay = 2, from = "n2", to = "n1" } },
        { at = "6s", fault = { pay = 3, from = "n0", to = "n1" } },
        { when = "confirmed", nodes = "n1", at_least = 4, repeat = true, note = "{amount}" },
    "#;
    let (_, run) = notes(timeline, Speed::FULL);
    let controls = run.observer.controls.lock().unwrap();
    assert_eq!(controls.iter().filter(|control| matches!(control, RunEvent::Scene(_))).count(), 3);
}

#[test]
fn condition_on_named_nodes_waits_for_all_of_them() {
    let timeline = r#"
        { at = "1ms", fault = { kill = "n3", for = "20s" } },
        { when = "height", nodes = "n0, n3", at_least = 2, note = "named" },
        { when = "height", at_least = 2, note = "all that run" },
    "#;
    let (notes, _) = notes(timeline, Speed::FULL);
    assert_matches!(&notes[..], [(..20, _), (20.., last)] if last == "named");
}

#[test]
fn run_skips_past_pauses_to_an_exact_moment_and_takes_the_speed_of_its_story() {
    let timeline = "timeline = [{ at = '1s', pause = true, speed = 0.01, note = 'Look.' }]";
    let preset = Preset::parse("small", &format!("{timeline}\n{}", quiet()))
        .unwrap_or_else(|error| panic!("{error}"));
    for (story_sets_speed, speed) in [(true, Speed::new(1)), (false, Speed::REAL)] {
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
        let settings = RunSettings {
            pauses: true,
            speed: Speed::REAL,
            story_sets_speed,
            ..RunSettings::default()
        };
        let mut runner =
            Scenario::new(&mut backend, &Plan::new(&preset)).settings(settings).into_runner();
        let moment = Duration::from_micros(7_123_456);
        runner.start();
        runner.skip_to(moment);
        while !runner.presenter.pace.is_paused {
            runner.turn();
        }
        assert_eq!(
            (runner.cluster.backend.elapsed(), runner.presenter.pace.speed, runner.is_skipping()),
            (moment, speed, false)
        );
    }
}

#[test]
fn skipping_to_the_time_of_a_note_shows_that_note() {
    // Its second note comes with a payment, between two microseconds.
    let (name, text) =
        crate::preset::BUILT_IN.iter().find(|(name, _)| *name == "partition-heal").unwrap();
    let preset = Preset::parse(name, text).unwrap();
    let whole = skipped_to(preset.clone(), Duration::from_secs(29));
    let (at, _) = whole.note().unwrap();

    let linked = skipped_to(preset, at);
    assert_eq!(linked.note(), whole.note());
    assert!(linked.waits_for_reader());
}

fn skipped_to(preset: Preset, moment: Duration) -> Arc<crate::state::model::Snapshot> {
    let mut simulation = crate::run::LiveSimulation::start(
        preset,
        None,
        std::rc::Rc::new(|_, _, _| Ok(String::new())),
    );
    simulation.skip_to(moment);
    while simulation.is_skipping() {
        simulation.turn();
    }
    simulation.snapshot(Duration::ZERO)
}

#[test]
fn story_is_written_as_it_was_read() {
    let preset = Preset::parse("small", &format!("timeline = [{SPLIT}]\n{}", quiet())).unwrap();
    assert_eq!(Preset::parse("small", &preset.to_toml()).unwrap().triggers, preset.triggers);
}

#[test]
fn failure_pauses_the_run_once_and_at_its_moment() {
    let expects = "[[timeline]]\nat = '3100ms'\nfault = { restart = 'n1' }\n[[expect]]\nwhat = \
                   'events'\nkind = 'started'\nat_most = 4\nfrom = '1s'\n";
    let preset =
        Preset::parse("small", &(quiet() + expects)).unwrap_or_else(|error| panic!("{error}"));
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let settings = RunSettings { pauses: true, end_after_verdict: false, ..RunSettings::default() };
    let listener = Arc::new(RecordingListener::default());
    let mut runner = Scenario::new(&mut backend, &Plan::new(&preset))
        .settings(settings)
        .listener(listener.clone())
        .into_runner();
    runner.start();
    let run_until = |runner: &mut ScenarioRunner<'_>, seconds| {
        while !runner.presenter.pace.is_paused
            && runner.cluster.backend.elapsed().as_secs() < seconds
        {
            runner.turn();
        }
        runner.cluster.backend.elapsed().as_millis()
    };
    assert_eq!(run_until(&mut runner, 10), 3_100);
    runner.handle_command(HostCommand::Playback(PlaybackRequest::TogglePause).into());
    assert!(run_until(&mut runner, 10) >= 10_000);
    assert_eq!(
        listener
            .controls
            .lock()
            .unwrap()
            .iter()
            .filter(|control| matches!(control, RunEvent::Failure { .. }))
            .count(),
        1
    );
}

#[test]
fn demo_without_a_stage_counts_its_steps() {
    for (pause, steps) in [(true, Some((1, 2))), (false, None)] {
        let first = format!("{{ at = \"1s\", note = \"One\", pause = {pause} }}");
        let text = format!("timeline = [{first}, {{ at = \"9s\", note = \"Two\" }}]\n{}", quiet());
        let preset = Preset::parse("talk", &text).unwrap();

        let snapshot = crate::testing::played::played_preset(&preset, Duration::from_secs(2));
        assert_eq!(snapshot.steps(), steps);
    }
}

#[test]
fn script_returns_to_its_stage_and_node_after_a_manual_note() {
    let timeline = r#"timeline = [
        { at = "1s", note = "One", select = "n1", stage = [{ panel = "chain" }] },
        { at = "2s", note = "Mine", pause = true, select = "n2", view = "logs", manual = true },
        { at = "3s", note = "Two", pause = true },
        { at = "9s", note = "Mine too", pause = true, manual = true },
    ]"#;
    let preset = Preset::parse("talk", &format!("{timeline}\n{}", quiet())).unwrap();

    let snapshot = crate::testing::played::played_preset(&preset, Duration::from_secs(4));
    let scene = &snapshot.story.last().unwrap().scene;
    assert_eq!(scene.stage, [crate::preset::StagePanel::Chain]);
    assert_eq!(scene.select, Some(1));
    assert_eq!(snapshot.steps(), Some((3, 4)));
}

#[test]
fn typed_note_neither_moves_the_view_nor_pauses() {
    let preset = Preset::parse("talk", &quiet()).unwrap();
    let plan = Plan::new(&preset);
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let listener = Arc::new(RecordingListener::default());
    let mut runner = Scenario::new(&mut backend, &plan)
        .settings(RunSettings { pauses: true, ..RunSettings::default() })
        .listener(listener.clone())
        .into_runner();
    runner.start();

    // A presenter who goes on from a demo's last step leaves such a request behind.
    runner.handle_command(HostCommand::Playback(PlaybackRequest::Slide(1)).into());
    let shown = Scene { note: Some("Look.".to_owned()), ..Scene::default() };
    let typed = Scene { view: Some("chain".to_owned()), select: Some(2), ..shown.clone() };
    let note = crate::state::control::RunRequest::Note(Box::new(typed));
    runner.handle_command(HostCommand::Run(note).into());

    let controls = listener.controls.lock().unwrap();
    assert!(controls.contains(&RunEvent::Scene(shown)));
    let has_paused = controls
        .iter()
        .any(|control| matches!(control, RunEvent::Clock { mode: ClockMode::Paused, .. }));
    assert!(!has_paused);
}

#[test]
fn saved_talk_is_a_simulation_so_that_it_can_wait() {
    let mut preset = Preset::parse("talk", &quiet()).unwrap();
    let mut runner = Scenario::simulated(&preset).into_runner();
    runner.start();
    runner.add_note(Scene { note: Some("Look.".to_owned()), ..Scene::default() });
    let run = runner.saved_run();
    drop(runner);

    preset.engine = crate::preset::EngineKind::Sockets;
    let saved = Preset::parse("talk", &run.to_toml(&preset)).unwrap();
    assert_eq!(saved.engine, crate::preset::EngineKind::Simulation);
}
