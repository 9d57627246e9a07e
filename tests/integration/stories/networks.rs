//! The network, peers and punch panels agree with the note above them.

use super::demo;
use super::presenter::{DESKTOP, PROJECTOR, Presenter};
use ratatui::buffer::Buffer;
use ratatui::layout::Rect;
use std::time::Duration;

/// The first row below the panels has whatever none of them has shown.
fn leftovers(presenter: &mut Presenter) -> String {
    presenter.drawing(PROJECTOR).lines().nth_back(1).unwrap().trim().to_owned()
}

#[test]
fn no_frame_of_a_slide_replays_an_earlier_moment() {
    let mut presenter = Presenter::of_demo(&demo(
        "double-spend",
        &["stage = [{ panel = 'network' }]", "main_panel = 'network'"],
    ));
    let mut with_network = 0;
    while !presenter.is_at_end() {
        presenter.next();
        for _ in 0..8 {
            let mut buffer = Buffer::empty(Rect::new(0, 0, DESKTOP.0, DESKTOP.1));
            presenter.app.draw(buffer.area, &mut buffer);
            let frame = presenter.app.text(&buffer);

            assert!(
                !frame.contains("does not have it yet") && !frame.contains("slow motion"),
                "{frame}"
            );
            with_network += usize::from(frame.contains("Network"));
            presenter.app.animate(Duration::from_millis(250));
        }
    }
    assert!(with_network > 0);
}

#[test]
fn named_node_has_a_label_in_every_picture_of_the_network() {
    for (name, node) in
        [("world", "n17"), ("eclipse", "n22"), ("small-world-50", "n31"), ("thousand", "n150")]
    {
        let timeline =
            format!("timeline = [{{ at = '1s', pause = true, note = 'Look at {node}.' }}]");
        let panels = "stage = [{ panel = 'network' }, { panel = 'figures', show = ['stale'] }]";
        let mut presenter =
            Presenter::of_demo(&demo(name, &[&timeline, panels, "main_panel = 'network'"]));

        assert!(presenter.marked(PROJECTOR).contains(node), "{}", presenter.drawing(PROJECTOR));
        assert!(!leftovers(&mut presenter).contains(node), "{}", presenter.drawing(PROJECTOR));
    }
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn peers_are_those_of_the_node_that_the_note_is_about() {
    let mut presenter = Presenter::of_demo(&demo("spam", &["timeline.0.select = 'n3'"]));
    for words in ["has cut the reputation", "has banned"] {
        presenter.go_to(words);
        let note = presenter.note();
        let judge = note.split(' ').next().unwrap();
        assert_ne!(judge, "n3", "the story selects that node anyway");

        let picture = presenter.picture(PROJECTOR);
        assert!(picture.contains(&format!("Peers of {judge} ")), "{note}\n{picture}");
        assert_eq!(leftovers(&mut presenter), "", "{picture}");
    }
}

#[test]
fn legend_has_the_hops_of_blocks_but_not_those_of_payments() {
    for (figure, is_shown) in [("hops", true), ("transactions_hops", false)] {
        let timeline =
            format!("timeline = [{{ at = '30s', pause = true, note = '{{{figure}}}' }}]");
        let changes = [&timeline, "stage = [{ panel = 'network' }]", "engine=simulation"];
        let mut presenter = Presenter::of_demo(&demo("ring-8", &changes));
        assert!(presenter.note().ends_with(" hops"), "{}", presenter.note());

        let picture = presenter.picture(DESKTOP);
        assert_eq!(picture.contains("all within"), is_shown, "{picture}");
    }
}

#[test]
fn full_mesh_has_the_links_of_one_node_and_counts_the_others() {
    let mut presenter = Presenter::after(&demo("mesh-16", &[]), Duration::from_secs(1));
    for size in [PROJECTOR, DESKTOP] {
        let picture = presenter.picture(size);
        assert!(picture.contains("links of n"), "{picture}");
        assert!(picture.contains("105 links not drawn"), "{picture}");
    }
}

#[test]
fn dial_bounces_off_the_router_before_the_hole_punch() {
    let mut presenter = Presenter::of_demo(&demo("behind-routers", &[]));
    presenter.go_to("can't be dialed");
    let punch = presenter.shown().stage.as_ref().unwrap().punch.clone().unwrap();
    assert!(punch.blocked_dial.unwrap() < punch.requested);

    let picture = presenter.picture(PROJECTOR);
    assert!(
        picture.contains(": blocked") && picture.contains(&punch.sides[0].target.to_string()),
        "{picture}"
    );
}

#[test]
fn wall_is_gone_when_the_partition_is_over() {
    let mut presenter = Presenter::of_demo(&demo("partition-heal", &[]));
    presenter.go_to("The network has split in two");
    assert!(presenter.drawing(DESKTOP).contains('╏'));

    presenter.go_to("The partition is over");
    let drawing = presenter.drawing(DESKTOP);
    assert!(drawing.contains("Network") && !drawing.contains('╏'), "{drawing}");
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn pictures_have_what_a_note_says_in_words() {
    for (name, note, words) in [
        ("world", "Each region shows how long", "miner"),
        ("world", "Each region shows how long", "last block's route"),
        ("handshake", "It waits in his mempool", "in mempool: 12.50"),
        ("spam", "has banned", "sent spam"),
    ] {
        let mut presenter = Presenter::of_demo(&demo(name, &[]));
        presenter.go_to(note);
        for size in [PROJECTOR, DESKTOP] {
            let picture = presenter.picture(size);
            assert!(picture.contains(words), "{picture}");
        }
    }
}
