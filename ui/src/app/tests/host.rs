//! Drives the dashboard through the same entry points as the program.

use super::*;
use rumormill_scenario::Preset;
use rumormill_scenario::testing::diagnosis::completed;
use rumormill_scenario::testing::played::played_preset;

/// What a test can show: the state of a run, or a snapshot that it has made up.
pub(super) trait Sample: Clone {
    fn into_run(self) -> Arc<Snapshot>;
}

impl Sample for Arc<Snapshot> {
    fn into_run(self) -> Arc<Snapshot> {
        self
    }
}

/// Fills in what a run would have derived from the made-up facts.
impl Sample for Snapshot {
    fn into_run(self) -> Arc<Snapshot> {
        completed(self)
    }
}

/// A built-in preset at a moment of its simulation.
pub(super) fn played(name: &str, until: Duration) -> Arc<Snapshot> {
    played_preset(&Preset::find(name).unwrap(), until)
}

/// Lets a test change a run's snapshot without losing its other facts.
pub(super) fn edit(run: &mut Arc<Snapshot>) -> &mut Snapshot {
    Arc::make_mut(run)
}

pub(super) fn as_class(mut cluster: Snapshot) -> Snapshot {
    cluster.host.viewpoint = Viewpoint::Class;
    cluster.ranking = Some(Vec::new());
    cluster
}

/// Returns whether the screen changes.
pub(super) fn show(app: &mut App, sample: impl Sample) -> bool {
    app.set_run_snapshot(sample.into_run())
}

pub(super) fn app_with(theme: ThemeName, glyphs: GlyphSet, sample: impl Sample) -> App {
    let run = sample.into_run();
    let mut app = App::new(options(theme, glyphs));

    let is_live_cluster = run.viewpoint() == Viewpoint::Cluster
        && run.seed.is_some()
        && run.recording.is_none()
        && run.ranking.is_none();
    if is_live_cluster {
        app.set_switching(Switching::Allowed);
    }

    app.set_run_snapshot(run);
    app
}

/// Presses keys, with a line feed for Enter, and returns the command of the last one.
pub(super) fn press(app: &mut App, keys: &str) -> Option<HostCommand> {
    let mut command = None;
    for character in keys.chars() {
        let code = if character == '\n' { KeyCode::Enter } else { KeyCode::Char(character) };
        command = press_code(app, code);
    }
    command
}

pub(super) fn press_code(app: &mut App, code: KeyCode) -> Option<HostCommand> {
    app.command_for(&Input::Key(Key { code, control: false }))
}

/// Presses the first key of an action and returns its command.
pub(super) fn act(app: &mut App, action: Action) -> Option<HostCommand> {
    let mode = app.input_mode();
    let mut enabled =
        app.keys.bindings().iter().filter(|binding| binding.is_enabled(mode, app.ui.key_context()));
    let Some(binding) = enabled.find(|binding| binding.action == action) else {
        panic!("{action:?} has no key in {mode:?}");
    };

    let key = binding.keys[0];
    app.command_for(&Input::Key(key))
}
