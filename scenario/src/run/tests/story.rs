use super::*;
use crate::preset::Scene;
use crate::state::model::ClockMode;

/// Continues a run that pauses.
struct Continuing {
    recording: RecordingListener,
    sender: Mutex<std::sync::mpsc::Sender<UserCommand>>,
}

impl RunListener for Continuing {
    fn control(&self, at: Time, control: RunEvent) {
        if matches!(control, RunEvent::Clock { mode: ClockMode::Paused, .. }) {
            self.sender.lock().unwrap().send(UserCommand::TogglePause).unwrap();
        }
        self.recording.control(at, control);
    }
}

#[test]
fn story_is_told_and_pauses_only_where_somebody_can_continue() {
    let text = SMALL.replace(
        "[[expect]]\nwhat = \"same-tip\"",
        "[[timeline]]\nat = \"9s\"\nnote = \"Look.\"\npause = true\nselect = \"n2\"\n\n[[expect]]\nwhat = \"same-tip\"",
    );
    let preset = Preset::parse("small", &text).unwrap_or_else(|error| panic!("{error}"));
    let plan = Plan::new(&preset);
    for pauses in [false, true] {
        let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
        let settings = RunSettings { duration: plan.duration, pauses, ..RunSettings::default() };
        let (sender, commands) = channel();
        let observer = Arc::new(Continuing { recording: RecordingListener::default(), sender: Mutex::new(sender) });
        let save: SavePreset = Box::new(|_| String::new());
        let runner = ScenarioRunner::new(&mut backend, &plan, settings, Vec::new(), observer.clone(), save);
        let (outcome, ..) = runner.run(&commands, &AtomicBool::new(false));
        // The story changes nothing in the network.
        assert_eq!(outcome.trace_hash, simulate(SMALL, 7, Speed::FULL, Vec::new()).outcome.trace_hash);
        let controls = observer.recording.controls.lock().unwrap();
        let scene = Scene { note: Some("Look.".to_owned()), pause: true, view: None, select: Some(2) };
        assert_eq!(controls.iter().filter(|control| **control == RunEvent::Scene(scene.clone())).count(), 1);
        let has_paused = controls.iter().any(|control| matches!(control, RunEvent::Clock { mode: ClockMode::Paused, .. }));
        assert_eq!(has_paused, pauses);
    }
}
