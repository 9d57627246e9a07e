//! Taking notes during a talk with `:note`, and presenting them as a demo in the views.

use super::own_node::{assert_lacks, assert_shows};
use super::stage::with_stage;
use super::*;
use rumormill_scenario::preset::{Moment, Scene, StagePanel};
use rumormill_scenario::state::model::ClockMode;

fn showing(snapshot: Snapshot) -> App {
    app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
}

#[track_caller]
fn take_note(app: &mut App, text: &str) -> Scene {
    match press(app, &format!(":note {text}\n")) {
        Some(HostCommand::Run(RunRequest::Note(scene))) => *scene,
        other => panic!("{other:?}"),
    }
}

/// A saved talk, which a test takes from note to note as a run would.
struct Talk {
    app: App,
    run: Snapshot,
}

impl Talk {
    fn with_steps(total: u32) -> Self {
        let run = Snapshot { view_steps: Some((0, total)), ..snapshots::snapshot(snapshots::TICK) };
        Self { app: showing(run.clone()), run }
    }

    fn on_stage() -> Self {
        let mut run = with_stage(snapshots::snapshot(snapshots::TICK), vec![StagePanel::Chain]);
        run.slide = 1;
        Self { app: showing(run.clone()), run }
    }

    fn reach(&mut self, scene: Scene) {
        self.run.slide += 1;
        match &mut self.run.stage {
            Some(stage) => Arc::make_mut(stage).steps.0 += 1,
            None => self.run.view_steps.as_mut().unwrap().0 += 1,
        }
        self.run.clock.mode = ClockMode::Paused;
        self.run.clock.elapsed += Duration::from_secs(1);
        let scene = Scene { pause: true, ..scene };
        self.run.story.push(Moment { at: self.run.clock.elapsed, scene });
        show(&mut self.app, self.run.clone());

        // A key that arrives together with a step is ignored.
        self.app.animate(Duration::from_secs(1));
    }

    fn play_on(&mut self) {
        self.run.clock.mode = ClockMode::Live;
        self.run.clock.elapsed += Duration::from_secs(1);
        show(&mut self.app, self.run.clone());
    }

    /// Presses a key, and returns the slide that it asks the run for.
    fn press(&mut self, code: KeyCode) -> Option<u32> {
        match press_code(&mut self.app, code)? {
            HostCommand::Playback(PlaybackRequest::Slide(slide)) => Some(slide),
            other => panic!("{other:?}"),
        }
    }

    fn place(&self) -> (Screen, u32) {
        (self.app.ui.screen().clone(), self.app.ui.node)
    }
}

fn note_in(view: ViewId, node: u32) -> Scene {
    Scene {
        note: Some(format!("Look at n{node}.")),
        view: Some(view.name().to_lowercase()),
        select: Some(node),
        ..Scene::default()
    }
}

#[test]
fn note_keeps_its_text_as_typed() {
    for text in ["Two  spaces, \"n3\" = 5s", "Ça va\u{a0}? 分岐\u{3000}です 🙂", "pause"] {
        assert_eq!(take_note(&mut app(), text).note.as_deref(), Some(text));
    }
}

#[test]
fn note_restores_every_view_with_its_node() {
    for &view in ViewId::ALL {
        let mut app = app();
        press(&mut app, &format!("jj{}", view.digit()));
        let scene = take_note(&mut app, "Here");
        assert_eq!(app.ui.view(), view);

        let mut talk = Talk::with_steps(1);
        talk.reach(scene);
        assert_eq!(talk.place(), (Screen::View(view), app.ui.node));
    }
}

#[test]
fn note_on_details_falls_back_to_their_list() {
    for (keys, view) in [("4j\n", "messages"), ("6j\n", "chain"), ("3\n", "peers")] {
        let mut app = app();
        press(&mut app, keys);
        assert!(app.ui.screen().is_detail(), "{keys:?}");
        assert_eq!(take_note(&mut app, "Here").view.as_deref(), Some(view));
    }
}

#[test]
fn note_on_the_stage_returns_to_it() {
    let scene = take_note(&mut Talk::on_stage().app, "Back on the stage");
    assert_eq!(scene.view, None);

    let mut talk = Talk::on_stage();
    talk.reach(note_in(ViewId::Peers, 2));
    assert_eq!(talk.press(KeyCode::Right), Some(3));
    talk.reach(scene);
    assert!(talk.app.is_on_stage());

    talk.press(KeyCode::Left);
    assert_eq!(talk.place(), (Screen::View(ViewId::Peers), 2));
    talk.press(KeyCode::Left);
    assert!(talk.app.is_on_stage());
}

#[test]
fn note_needs_a_text_and_a_run_that_can_be_saved() {
    let mut app = app();
    assert_eq!(press(&mut app, ":note  \n"), None);
    assert_shows(&mut app, &["note needs a text"]);

    let host = Host::single_node();
    let mut app = showing(Snapshot { host, ..snapshots::cluster(1, snapshots::TICK) });
    assert_eq!(press(&mut app, ":note Hello\n"), None);
    assert_shows(&mut app, &["note is not available in this run: only in a cluster"]);
}

#[test]
fn arrow_goes_to_the_next_step_in_every_view() {
    for &view in ViewId::ALL {
        let mut talk = Talk::with_steps(3);
        talk.reach(note_in(view, 2));
        assert_shows(&mut talk.app, &["Look at n2.", "step 1 of 3", "→ next", "←→ previous, next"]);
        assert_lacks(&mut talk.app, "←→ node");
        assert_lacks(&mut talk.app, "←→ panel");

        assert_eq!(talk.press(KeyCode::Right), Some(2), "{view:?}");
        talk.play_on();
        assert_shows(&mut talk.app, &["→ skip"]);
        assert_eq!(talk.press(KeyCode::Right), Some(2), "{view:?}");
        assert!(talk.app.skips_to_slide(), "{view:?}");
    }
}

#[test]
fn demo_offers_its_steps_before_the_first_note() {
    let mut talk = Talk::with_steps(3);
    assert_shows(&mut talk.app, &["3 steps", "→ next"]);
    assert_eq!(talk.press(KeyCode::Right), Some(1));
}

#[test]
fn views_get_their_arrows_back_after_the_last_step() {
    let mut talk = Talk::with_steps(1);
    talk.reach(note_in(ViewId::Node, 2));
    assert_shows(&mut talk.app, &["step 1 of 1", "→ resume"]);
    assert_eq!(talk.press(KeyCode::Right), Some(2));

    talk.play_on();
    assert_lacks(&mut talk.app, "step 1 of 1");
    assert_eq!(talk.press(KeyCode::Right), None);
    assert_eq!(talk.app.ui.node, 3);
}

#[test]
fn views_keep_their_arrows_for_a_user_who_has_left_the_stage() {
    let mut talk = Talk::on_stage();
    press(&mut talk.app, "2");
    assert_eq!(talk.press(KeyCode::Right), None);
    assert_eq!(talk.app.ui.node, 1);
}

#[test]
fn earlier_steps_have_their_view_and_node() {
    let mut talk = Talk::with_steps(30);
    for step in 1..30 {
        talk.reach(note_in(ViewId::ALL[step % 9], step as u32 % 8));
    }

    for step in (1..29).rev() {
        talk.press(KeyCode::Left);
        assert_eq!(talk.place(), (Screen::View(ViewId::ALL[step % 9]), step as u32 % 8));
    }
    talk.press(KeyCode::Right);
    assert_eq!(talk.place(), (Screen::View(ViewId::ALL[2]), 2));
}

#[test]
fn step_has_its_view_wherever_the_presenter_has_gone() {
    for keys in ["8", "6j\n"] {
        let mut talk = Talk::with_steps(2);
        press(&mut talk.app, keys);
        talk.reach(note_in(ViewId::Chain, 4));
        assert_eq!(talk.place(), (Screen::View(ViewId::Chain), 4), "{keys:?}");
    }
}

#[test]
fn sync_view_keeps_the_node_of_a_step() {
    let mut talk = Talk::with_steps(1);
    talk.run.nodes = snapshots::downloading(snapshots::TICK).nodes;
    let up_to_date = talk.run.nodes.iter().find(|node| node.lag == 0).unwrap().index;
    talk.reach(note_in(ViewId::Sync, up_to_date));
    assert_eq!(talk.app.ui.node, up_to_date);
}

#[test]
fn longest_note_is_readable_on_a_small_screen() {
    let text = format!("{}the end.", "word ".repeat(99));
    let mut talk = Talk::with_steps(12);
    talk.reach(take_note(&mut app(), &text));
    assert_shows(&mut talk.app, &["end.", "step 1 of 12", "→ next"]);
}
