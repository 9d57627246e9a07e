//! Leaving what covers a view, and leaving a list.

use super::*;

/// The name of each thing that can cover a view, and the keys that open it.
const COVERS: [(&str, &str); 9] = [
    ("short help", "?"),
    ("full help", "??"),
    ("menu", "f"),
    ("problems", "E"),
    ("preset picker", "O"),
    ("description", "i"),
    ("kill pop-up", "x"),
    ("latency pop-up", "l"),
    ("columns pop-up", "|"),
];

#[test]
fn esc_or_q_closes_whatever_covers_a_view() {
    let described =
        Snapshot { about: "A ring of nodes.".to_owned(), ..snapshots::snapshot(snapshots::TICK) };
    for (cover, keys) in COVERS {
        for closer in [KeyCode::Esc, KeyCode::Char('q')] {
            let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, described.clone());
            press_code(&mut app, KeyCode::Esc);
            let plain = page(&mut app);

            press(&mut app, keys);
            let covered = page(&mut app);
            assert_ne!(covered, plain, "{cover}");
            assert!(!covered.lines().last().unwrap().contains("q quit"), "{covered}");

            assert_eq!(press_code(&mut app, closer), None, "{cover}");
            assert_eq!(page(&mut app), plain, "{cover}");
            assert_eq!(
                press(&mut app, "q"),
                Some(HostCommand::Playback(PlaybackRequest::Quit)),
                "{cover}"
            );
        }
    }
}

#[test]
fn q_quits_over_what_the_user_has_not_opened() {
    let described =
        Snapshot { about: "A ring of nodes.".to_owned(), ..snapshots::snapshot(snapshots::TICK) };
    let mut introduced = app_with(ThemeName::Default, GlyphSet::Unicode, described);
    assert!(page(&mut introduced).contains("A ring of nodes."));
    assert_eq!(press(&mut introduced, "q"), Some(HostCommand::Playback(PlaybackRequest::Quit)));

    let mut choosing = App::default();
    choosing.set_switching(Switching::BeforeFirstRun);
    assert_eq!(
        press(&mut choosing, "/ring\nq"),
        Some(HostCommand::Playback(PlaybackRequest::Quit))
    );
}

#[test]
fn list_follows_its_newest_row_again_once_it_loses_the_focus() {
    let run = played("partition-heal", Duration::from_secs(90));
    let lists =
        [CLUSTER_EVENTS, CLUSTER_RELAYS, NODE_RELAYS, NODE_EVENTS, MESSAGE_LIST, BLOCK_LIST];
    for list in lists {
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, run.clone());
        press(&mut app, &format!("{list}y"));
        let newest = app.copied.take();

        press(&mut app, "G");
        drawn(&mut app, 180, 50);
        press(&mut app, "y");
        assert_ne!(app.copied.take(), newest, "{list}");

        press(&mut app, "w");
        drawn(&mut app, 180, 50);
        press(&mut app, "Wy");
        assert_eq!(app.copied.take(), newest, "{list}");
    }
}
