use super::*;
use rumormill_scenario::state::control::Capability;
use rumormill_scenario::state::model::Viewpoint;

fn modes() -> impl Iterator<Item = InputMode> {
    ViewId::ALL.iter().copied().map(InputMode::View).chain([
        InputMode::Help,
        InputMode::Filter,
        InputMode::PopUp,
    ])
}

/// A simulated cluster, and a replay.
fn contexts() -> [KeyContext; 2] {
    [Host::cluster(EngineKind::Simulation, false), Host::replay(Viewpoint::Cluster)]
        .map(|host| KeyContext { host, ..KeyContext::default() })
}

#[test]
fn keys_are_unambiguous() {
    assert_eq!(KeyMap::default().conflict(), None);
}

#[test]
fn users_can_change_keys() {
    let mut keys = KeyMap::default();
    let mode = InputMode::View(ViewId::Cluster);
    let [run, _] = contexts();
    let action = |keys: &KeyMap, code| keys.lookup(Key { code, control: false }, mode, run);
    assert!(keys.set("kill", &["F5".parse().unwrap(), "K".parse().unwrap()]));
    assert_eq!(
        [KeyCode::F(5), KeyCode::Char('K')].map(|code| action(&keys, code)),
        [Some(Action::Kill); 2]
    );
    assert_eq!((action(&keys, KeyCode::Char('x')), keys.conflict()), (None, None));
    assert!(keys.set("restart", &["K".parse().unwrap()]));
    assert_eq!(keys.conflict(), Some(("K".to_owned(), ["kill", "restart"].map(str::to_owned))));
    assert!(!keys.set("accept", &[]), "the keys of the text input are fixed");
    assert!(!keys.set("fly", &[]));
    assert!(keys.set("quit", &[]));
    let control_c = Key { code: KeyCode::Char('c'), control: true };
    assert_eq!(
        (action(&keys, KeyCode::Char('q')), keys.lookup(control_c, mode, run)),
        (None, Some(Action::Quit))
    );
}

#[test]
fn users_key_wins_over_every_default() {
    let [run, _] = contexts();
    for &key in
        KEY_BINDINGS.iter().flat_map(|binding| binding.keys).filter(|key| **key != CONTROL_C)
    {
        let mut keys = KeyMap::default();
        keys.set("help", &[key]);
        keys.resolve_conflicts();
        assert_eq!(keys.conflict(), None);
        for view in ViewId::ALL {
            assert_eq!(
                keys.lookup(key, InputMode::View(*view), run),
                Some(Action::Help),
                "{key:?}"
            );
        }
    }
}

#[test]
fn only_the_users_own_bindings_and_ctrl_c_conflict() {
    for (actions, key, is_conflict) in [
        (&["kill", "restart"][..], "F5", true),
        (&["kill", "seek-back"], "F5", false),
        (&["kill"], "Ctrl-C", true),
    ] {
        let mut keys = KeyMap::default();
        for action in actions {
            keys.set(action, &[key.parse().unwrap()]);
        }
        keys.resolve_conflicts();
        assert_eq!(keys.conflict().is_some(), is_conflict, "{actions:?}");
    }
}

#[test]
fn key_labels_are_parsed() {
    for key in KEY_BINDINGS.iter().flat_map(|binding| binding.keys) {
        assert_eq!(key.label(GlyphSet::Ascii).parse(), Ok(*key));
    }
    for wrong in ["", "xy", "Ctrl-", "ctrl-x", "F13", "\u{1b}"] {
        assert!(wrong.parse::<Key>().is_err_and(|error| error.contains("PgUp")), "{wrong:?}");
    }
}

#[test]
fn actions_have_different_names() {
    let mut names: Vec<_> = KEY_BINDINGS
        .iter()
        .map(|binding| (binding.action.name(), format!("{:?}", binding.action)))
        .collect();
    names.sort_unstable();
    names.dedup();
    assert!(names.windows(2).all(|pair| pair[0].0 != pair[1].0), "{names:?}");
}

#[test]
fn every_key_triggers_its_action() {
    for (mode, context) in modes().flat_map(|mode| contexts().map(|context| (mode, context))) {
        for binding in KEY_BINDINGS.iter().filter(|binding| binding.is_enabled(mode, context)) {
            for key in binding.keys {
                let action = KeyMap::default().lookup(*key, mode, context);
                assert_eq!(action, Some(binding.action), "{}", binding.name);
            }
        }
    }
}

#[test]
fn every_view_has_a_key_binding() {
    let bound = KEY_BINDINGS.iter().filter_map(|binding| match binding.action {
        Action::Show(view) => Some((view, binding.keys)),
        _ => None,
    });
    let expected: Vec<_> =
        ViewId::ALL.iter().map(|view| (*view, KeyCode::Char(view.digit()))).collect();
    assert_eq!(bound.map(|(view, keys)| (view, keys[0].code)).collect::<Vec<_>>(), expected);
}

#[test]
fn every_binding_has_a_help_text() {
    for binding in KEY_BINDINGS.iter() {
        assert!(!binding.keys.is_empty() || binding.menu.is_some(), "{}", binding.name);
        assert!(binding.help.len() > 10 && !binding.help.ends_with('.'), "{}", binding.help);
    }
}

#[test]
fn ascii_labels_are_ascii() {
    for binding in KEY_BINDINGS.iter() {
        assert!(binding.key_labels(GlyphSet::Ascii).is_ascii(), "{}", binding.name);
    }
}

#[test]
fn key_table_matches_snapshot() {
    insta::assert_snapshot!("key_table", key_table_markdown());
}

#[test]
fn key_table_lists_every_action_that_users_can_rebind_once() {
    let table = key_table_markdown();
    let mut listed: Vec<String> = table
        .lines()
        .filter(|line| line.starts_with("| `") || line.starts_with("| Menu"))
        .map(|row| row.split(" | ").nth(1).unwrap().to_owned())
        .collect();
    listed.sort_unstable();
    assert_eq!(listed, KeyMap::actions().into_iter().collect::<Vec<_>>());
}

#[test]
fn keys_are_disabled_if_the_run_does_not_support_them() {
    for binding in KEY_BINDINGS
        .iter()
        .filter(|binding| !matches!(binding.requires, Requires::Nothing | Requires::Live))
    {
        for mode in modes() {
            assert!(!binding.is_enabled(mode, KeyContext::default()), "{}", binding.name);
        }
    }
    let [run, replay] = contexts();
    for requires in [Capability::Faults, Capability::NodeRequests].map(Requires::Can) {
        assert!(requires.is_met(run));
        assert!(!requires.is_met(replay), "a replay cannot be changed");
    }
}
