//! An approved screen of each panel, from the demo or the lesson that is about it.

use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use super::{demo, lesson};
use rumormill_scenario::preset::PanelKind;
use strum::VariantArray as _;

/// The panels whose demos need a flood of messages, or a long chain.
const OF_HEAVY_DEMOS: [PanelKind; 4] =
    [PanelKind::Curve, PanelKind::Mempool, PanelKind::Peers, PanelKind::Download];

fn approve(name: &str, presenter: &mut Presenter) {
    let screens = [PROJECTOR, DESKTOP].map(|size| presenter.drawing(size));
    insta::assert_snapshot!(name, screens.join("\n"));
}

/// A story that shows a panel, and words of the note at which it does.
fn example(kind: PanelKind) -> (Presenter, &'static str) {
    let of_demo = |name| Presenter::of_demo(&demo(name, &[]));
    match kind {
        PanelKind::Network => (of_demo("behind-routers"), "Hole punching has made"),
        PanelKind::Chain => (of_demo("partition-heal"), "The chain has forked"),
        PanelKind::Figures => (of_demo("double-spend"), "looks safe"),
        PanelKind::Curve => (of_demo("eclipse"), "its peers pass on no blocks"),
        PanelKind::Mempool => (of_demo("fee-market"), "is still pending"),
        PanelKind::Peers => (of_demo("spam"), "has cut the reputation"),
        PanelKind::Download => (of_demo("late-joiner"), "Headers come first"),
        PanelKind::Block => (Presenter::of_lesson(lesson(0)), "is below the target"),
        PanelKind::Conversation => (of_demo("handshake"), "has validated all"),
        PanelKind::Punch => (of_demo("behind-routers"), "merge into one connection"),
        PanelKind::Streams => (of_demo("tristream"), "Is that always the longer one?"),
        PanelKind::Tamper => (Presenter::of_lesson(lesson(0)), "Try to rewrite history"),
        PanelKind::Hash => (Presenter::of_lesson(lesson(0)), "That's mining"),
    }
}

fn check_panels(kinds: impl IntoIterator<Item = PanelKind>) {
    for kind in kinds {
        let (mut presenter, words) = example(kind);
        presenter.go_to(words);
        assert!(
            presenter
                .shown()
                .stage
                .as_ref()
                .unwrap()
                .panels
                .iter()
                .any(|panel| panel.kind() == kind),
            "{kind:?}"
        );
        approve(&format!("{kind:?}").to_lowercase(), &mut presenter);
    }
}

#[test]
fn panels_match_their_approved_screens() {
    check_panels(PanelKind::VARIANTS.iter().copied().filter(|kind| !OF_HEAVY_DEMOS.contains(kind)));
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn panels_of_heavy_demos_match_their_approved_screens() {
    check_panels(OF_HEAVY_DEMOS);
}

#[test]
fn answer_matches_its_approved_screen() {
    let mut presenter = Presenter::of_lesson(lesson(8));
    presenter.go_to("pure chance");
    approve("answer", &mut presenter);
}
