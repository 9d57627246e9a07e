//! The stage of a preset, and the ways between it and the views.

use super::*;
use rumormill_scenario::catalogue::Figure;
use rumormill_scenario::preset::{BlockPart, Moment, Scene, Stage, StageFigure, StagePanel};
use rumormill_scenario::state::model::{ClockMode, PaymentStatus, TxId};

pub(super) fn with_stage(mut snapshot: Snapshot, panels: Vec<StagePanel>) -> Snapshot {
    let mut stage = Stage::default();
    (stage.panels, stage.steps, stage.block_capacity) = (panels, (1, 3), 10_000);
    stage.numbers = [
        (StageFigure::Number(Figure::Stale), 1_234),
        (StageFigure::Number(Figure::AdversaryPower), 350_000),
    ]
    .into();
    snapshot.stage = Some(Arc::new(stage));
    tell(
        &mut snapshot,
        Scene { note: Some("Look at the chain. It has forked.".to_owned()), ..Scene::default() },
    );
    snapshot
}

fn tell(snapshot: &mut Snapshot, scene: Scene) {
    snapshot.story.push(Moment { at: snapshot.clock.elapsed, scene });
}

fn usual() -> Snapshot {
    let figures = StagePanel::Figures {
        title: None,
        show: vec![StageFigure::Number(Figure::AdversaryPower), StageFigure::Number(Figure::Stale)],
    };
    with_stage(
        snapshots::partitioned(snapshots::TICK),
        vec![StagePanel::Network, figures, StagePanel::Chain],
    )
}

fn is_on_stage(app: &mut App) -> bool {
    app.is_on_stage() && text(&drawn(app, 120, 36)).contains("step 1 of 3")
}

#[test]
fn figure_is_shown_with_its_caveat() {
    let caption = "lower bound, 59 of 62 overdue";
    let panel =
        StagePanel::Figures { title: None, show: vec![StageFigure::Number(Figure::BlockP95)] };
    let mut snapshot = with_stage(snapshots::partitioned(snapshots::TICK), vec![panel]);
    let stage = Arc::make_mut(snapshot.stage.as_mut().unwrap());
    stage.numbers.insert(StageFigure::Number(Figure::BlockP95), 2_000_000);
    stage.bars.insert(StageFigure::Number(Figure::BlockP95), vec![(caption.to_owned(), 2_000_000)]);

    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    let screen = text(&drawn(&mut app, 120, 36));
    assert!(screen.contains(caption), "{screen}");
}

pub(super) fn check_return(action: Action) {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, usual());
    press(&mut app, "6");
    assert!(!is_on_stage(&mut app));
    act(&mut app, action);
    assert!(is_on_stage(&mut app));
}

/// Checks a key of the stage. `tests/integration/stories` has them with a real run.
pub(super) fn check_slide_key(action: Action) {
    let mut first = Snapshot { slide: 1, ..usual() };
    first.clock.mode = ClockMode::Paused;
    first.story[0].scene.pause = true;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, first.clone());
    show(&mut app, Snapshot { slide: 2, ..first });
    // A key that arrives together with a slide doesn't dismiss it.
    app.animate(Duration::from_secs(1));

    let command = act(&mut app, action);
    match action {
        Action::NextStep => {
            assert_eq!(command, Some(HostCommand::Playback(PlaybackRequest::Slide(3))))
        }
        Action::PreviousStep => assert_eq!((command, app.shown().slide), (None, 1)),
        _ => assert!(
            app.is_autoplaying() && page(&mut app).lines().next().unwrap().contains("autoplay")
        ),
    }
}

#[test]
fn stage_matches_snapshots() {
    let draw = |glyphs| pages(ThemeName::Default, glyphs, &usual(), "", text);
    insta::assert_snapshot!("stage", [draw(GlyphSet::Unicode), draw(GlyphSet::Ascii)].concat());
}

#[test]
fn keys_of_the_first_view_leave_the_stage_only_if_they_change_that_view() {
    for (keys, stays) in
        [("", true), ("jx\n", true), ("1", false), ("t", false), ("w", false), ("\n", false)]
    {
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, usual());
        press(&mut app, keys);
        assert_eq!(is_on_stage(&mut app), stays, "{keys:?}");
        (0..3).for_each(|_| _ = press_code(&mut app, KeyCode::Esc));
        assert!(is_on_stage(&mut app), "Esc leads back after {keys:?}");
    }
}

#[test]
fn description_opens_with_the_first_key_press() {
    let mut app = app_with(
        ThemeName::Default,
        GlyphSet::Unicode,
        Snapshot { about: "Two halves mine.".to_owned(), ..usual() },
    );
    for is_shown in [false, true, false] {
        assert_eq!(text(&drawn(&mut app, 120, 36)).contains("Two halves mine."), is_shown);
        press(&mut app, "i");
    }
}

#[test]
fn story_returns_to_the_stage_unless_the_user_has_left_it() {
    for (keys, view, returns) in [("", Some("chain"), true), ("1P", None, false)] {
        let mut snapshot = usual();
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, usual());
        press(&mut app, keys);
        tell(&mut snapshot, Scene { view: view.map(str::to_owned), ..Scene::default() });
        show(&mut app, snapshot.clone());
        assert!(!is_on_stage(&mut app));
        tell(&mut snapshot, Scene { stage: vec![StagePanel::Chain], ..Scene::default() });
        show(&mut app, snapshot);
        assert_eq!(is_on_stage(&mut app), returns);
    }
}

#[test]
fn every_panel_fits_every_screen_and_has_only_ascii_where_it_must() {
    use StagePanel::{Block, Chain, Curve, Download, Figures, Mempool, Network, Peers};
    let figures = Figures {
        title: None,
        show: vec![StageFigure::Sources, StageFigure::Payment, StageFigure::Hops],
    };
    let curve = Curve { figure: StageFigure::Number(Figure::Stale), beside: None };
    let panels = [
        Network,
        Chain,
        figures,
        curve,
        Mempool,
        Peers,
        Download,
        Block { mark: Some(BlockPart::Nonce) },
    ];
    let runs = [snapshots::partitioned, snapshots::downloading, snapshots::regions, |tick| {
        snapshots::cluster(100, tick)
    }];
    for (run, panel) in runs.iter().flat_map(|run| panels.iter().map(move |panel| (run, panel))) {
        for count in 1..=3 {
            let mut app = app_with(
                ThemeName::Default,
                GlyphSet::Ascii,
                with_stage(run(snapshots::TICK), vec![panel.clone(); count]),
            );
            (0..2).for_each(|_| _ = app.animate(Duration::from_secs(1)));
            for (width, height) in [(60, 15), (61, 50), (80, 24), (100, 30), (250, 16)] {
                let page = text(&drawn(&mut app, width, height));
                assert!(page.is_ascii() && page.contains("It has forked."), "{page}");
            }
        }
    }
}

#[test]
fn custom_protocol_opens_the_views_once() {
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, usual());
    let with_protocol = Snapshot { sequence: Some(Default::default()), ..usual() };
    show(&mut app, with_protocol.clone());
    assert!(!is_on_stage(&mut app));
    press(&mut app, "V");
    show(&mut app, with_protocol);
    assert!(is_on_stage(&mut app));
}

#[test]
fn panels_count_the_waiting_payments_that_are_not_listed() {
    let mut snapshot = super::payments::node_with_versions();
    let waiting = snapshot.payments.iter().find(|payment| payment.status.is_waiting()).unwrap();
    snapshot.payments = vec![Arc::clone(waiting); 317];
    snapshot.waiting_payments = Some(651);

    let mut app = app_with(
        ThemeName::Default,
        GlyphSet::Unicode,
        with_stage(snapshot, vec![StagePanel::Mempool]),
    );
    let shown = page(&mut app);
    assert!(
        shown.contains("317 of the pending payments") && shown.contains("651 pending"),
        "{shown}"
    );

    press(&mut app, "9");
    let shown = page(&mut app);
    assert!(shown.contains("651 pending, 317 of them listed"), "{shown}");
}

#[test]
fn next_block_has_what_the_miner_has_selected() {
    let mut snapshot = with_stage(usual(), vec![StagePanel::Mempool]);
    // The highest fee has to wait, as it does behind a missing nonce.
    snapshot.payments = [(1, 90), (2, 10)]
        .map(|(number, fee)| Arc::new(payments::payment(number, fee, PaymentStatus::Pending)))
        .into();
    let screen = |selection: Option<&[TxId]>| {
        let snapshot = Snapshot { next_block: selection.map(Arc::from), ..snapshot.clone() };
        let text =
            text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot), 120, 36));
        (text.contains("next block"), text.contains("have to wait"))
    };

    assert_eq!(screen(Some(&[TxId([2; 32])])), (true, true));
    assert_eq!(screen(Some(&[TxId([2; 32]), TxId([1; 32])])), (true, false));
    assert_eq!(screen(Some(&[])), (false, true));
    assert_eq!(screen(None), (false, false), "no miner has told");
}

#[test]
fn high_fee_that_has_to_wait_is_explained() {
    let mut snapshot = with_stage(usual(), vec![StagePanel::Mempool]);
    let payment = |(nonce, fee)| Arc::new(payments::payment(nonce, fee, PaymentStatus::Pending));
    let mut of_other_payer = payments::payment(9, 1, PaymentStatus::Pending);
    of_other_payer.transfer.from.0 = [0xef; 32];
    snapshot.payments =
        [payment((1, 5)), payment((2, 1)), payment((3, 90)), Arc::new(of_other_payer)].into();

    // In the last case, the miner had room for the third payment, so it can't have received it yet.
    for (selected, is_explained) in [(&[1][..], true), (&[1, 2], true), (&[1, 2, 9], false)] {
        Arc::make_mut(snapshot.stage.as_mut().unwrap()).block_capacity = selected.len() as u64;
        snapshot.next_block = Some(selected.iter().map(|number| TxId([*number; 32])).collect());
        let shown = page(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone()));
        assert_eq!(
            shown.contains("▒ behind an earlier one from its payer"),
            is_explained,
            "{shown}"
        );
    }
}

#[test]
fn payment_is_not_held_back_while_the_block_has_room() {
    let mut snapshot = with_stage(usual(), vec![StagePanel::Mempool]);
    snapshot.payments =
        [1, 2].map(|nonce| Arc::new(payments::payment(nonce, 5, PaymentStatus::Pending))).into();
    snapshot.next_block = Some([TxId([1; 32])].into());

    for (capacity, is_held_back) in [(1, true), (2, false)] {
        Arc::make_mut(snapshot.stage.as_mut().unwrap()).block_capacity = capacity;
        let shown = page(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone()));
        assert_eq!(shown.contains("behind an earlier one"), is_held_back, "{shown}");
    }
}

#[test]
fn story_goes_on_beyond_its_listed_scenes() {
    use rumormill_scenario::state::{RunEvent, limits::MOMENTS};

    let mut run = rumormill_scenario::testing::run::Run::new(2);
    for _ in 0..MOMENTS {
        run.apply(0, RunEvent::Scene(Scene::default()));
    }
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.snapshot(0));

    run.apply(1, RunEvent::Scene(Scene { select: Some(1), ..Scene::default() }));
    show(&mut app, run.snapshot(1));
    assert_eq!(app.ui.node, 1);
}
