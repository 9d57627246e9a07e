//! Tests the key of every action.

use super::*;
use crate::input::fault_keys::LINK_FAULT;
use rumormill_scenario::preset::{DoubleSpend, Fault};
use rumormill_scenario::state::model::NodeState;
use rumormill_scenario::testing::diagnosis::diagnose;
use rumormill_scenario::values::{LinkChange, Selection};
use std::assert_matches;
use std::time::Duration;

/// Checks the effect that the help text describes.
fn check_key(action: Action) {
    let mut app = app();
    page(&mut app);
    match action {
        Action::Quit => {
            assert_eq!(act(&mut app, action), Some(HostCommand::Playback(PlaybackRequest::Quit)))
        }
        Action::Help => {
            act(&mut app, action);
            assert!(page(&mut app).contains("Esc closes"));
            act(&mut app, action);
            assert!(page(&mut app).contains("/ search"));
            act(&mut app, action);
            assert!(!page(&mut app).contains("Esc closes"));
        }
        Action::Suspend => {
            assert!(app.is_suspend(&Input::Key(Key { code: KeyCode::Char('z'), control: true })))
        }
        Action::Freeze => {
            act(&mut app, action);
            assert!(page(&mut app).contains("FROZEN"));
            assert!(!show(&mut app, snapshots::snapshot(snapshots::TICK + 60)));
            assert!(page(&mut app).contains(" 3:41 "), "the view is frozen");
            act(&mut app, action);
            assert!(page(&mut app).contains(" 4:41\n"), "the latest snapshot");
            assert!(!page(&mut app).contains("FROZEN"));
        }
        Action::NextView | Action::PreviousView => {
            act(&mut app, action);
            assert_eq!(
                app.ui.view(),
                if action == Action::NextView { ViewId::Node } else { ViewId::Payments }
            );
        }
        Action::Stage => super::stage::check_return(action),
        Action::NextStep | Action::PreviousStep | Action::Autoplay => {
            super::stage::check_slide_key(action)
        }
        // They need real blocks, which `tests/integration/stories/controls.rs` has.
        Action::EditPayment | Action::Remine => {}
        // The tests of the menu have them.
        Action::Menu
        | Action::Mining
        | Action::AllMining
        | Action::Spam
        | Action::InvalidBlocks
        | Action::ForgedPayments => {}
        Action::Show(view) => {
            act(&mut app, action);
            assert_eq!(app.ui.view(), view);
        }
        Action::Down => {
            act(&mut app, action);
            assert_eq!(app.ui.node, 1);
        }
        Action::Up => {
            app.ui.node = 3;
            act(&mut app, action);
            assert_eq!(app.ui.node, 2);
        }
        Action::PageDown | Action::Last => {
            act(&mut app, action);
            assert_eq!(app.ui.node, 7);
        }
        Action::PageUp | Action::First => {
            app.ui.node = 7;
            act(&mut app, action);
            assert_eq!(app.ui.node, 0);
        }
        Action::HalfPageDown | Action::HalfPageUp => {
            let mut app = app_with(
                ThemeName::Default,
                GlyphSet::Unicode,
                snapshots::cluster(100, snapshots::TICK),
            );
            app.ui.node = 50;
            page(&mut app);
            act(&mut app, action);
            let half =
                if action == Action::HalfPageDown { app.ui.node - 50 } else { 50 - app.ui.node };
            assert_eq!(half, u32::from(app.pages.rows / 2));
            assert!(half > 3);
        }
        Action::Right => {
            act(&mut app, Action::Show(ViewId::Peers));
            act(&mut app, action);
            assert_eq!(app.ui.node, 1);
        }
        Action::Left => {
            app.ui.node = 3;
            act(&mut app, Action::Show(ViewId::Peers));
            act(&mut app, action);
            assert_eq!(app.ui.node, 2);
        }
        Action::NextPanel => {
            act(&mut app, action);
            act(&mut app, Action::Enter);
            assert_eq!(app.ui.view(), ViewId::Logs, "they have the details of an event");
        }
        Action::Problems => {
            act(&mut app, action);
            act(&mut app, Action::Enter);
            assert_eq!(
                (app.ui.view(), app.ui.node),
                (ViewId::Node, 2),
                "the first problem is about n2"
            );
        }
        Action::PreviousPanel => {
            act(&mut app, Action::NextPanel);
            act(&mut app, action);
            act(&mut app, Action::Down);
            assert_eq!(app.ui.node, 1, "the nodes have the focus again");
        }
        Action::Enlarge => {
            act(&mut app, Action::NextPanel);
            act(&mut app, action);
            let enlarged = page(&mut app);
            assert!(enlarged.contains("Events") && !enlarged.contains("Nodes"), "{enlarged}");
            act(&mut app, action);
            assert!(page(&mut app).contains("Nodes"));
        }
        Action::Enter => {
            act(&mut app, action);
            assert_eq!(app.ui.view(), ViewId::Node);
            act(&mut app, action);
            assert!(page(&mut app).contains("Messages with n1"), "n0's first peer is n1");
        }
        Action::Back => {
            act(&mut app, Action::Enter);
            act(&mut app, Action::Enter);
            act(&mut app, action);
            assert_eq!(app.ui.view(), ViewId::Node);
            act(&mut app, action);
            assert_eq!(app.ui.view(), ViewId::Cluster);
            act(&mut app, action);
            assert_eq!(app.ui.view(), ViewId::Cluster);
            act(&mut app, Action::Help);
            act(&mut app, action);
            assert!(!app.ui.location.shows(Overlay::Help));
        }
        Action::Topology => {
            act(&mut app, action);
            let single_node = page(&mut app);
            assert!(single_node.contains("Network") && !single_node.contains("Events"));
            act(&mut app, action);
            assert!(page(&mut app).contains("Events"));
        }
        Action::Ranking => {
            show(&mut app, as_class(snapshots::snapshot(snapshots::TICK)));
            act(&mut app, action);
            let ranking = page(&mut app);
            assert!(ranking.contains("no members yet") && !ranking.contains("Events"));
            act(&mut app, action);
            assert!(page(&mut app).contains("Events"));
        }
        Action::Metric => {
            for note in ["links: bandwidth", "links: ping"] {
                act(&mut app, action);
                assert!(page(&mut app).contains(note), "{note}");
            }
            act(&mut app, action);
            assert!(!page(&mut app).contains("links: "));
        }
        Action::Sort => {
            act(&mut app, action);
            assert!(page(&mut app).contains("by state"));
            act(&mut app, Action::First);
            assert_eq!(app.ui.node, 2, "the node that is down comes first");
            act(&mut app, Action::Show(ViewId::Peers));
            act(&mut app, action);
            assert!(page(&mut app).contains("by name"));
        }
        Action::Reverse => {
            act(&mut app, action);
            act(&mut app, Action::First);
            assert_eq!(app.ui.node, 7);
        }
        Action::Filter => {
            act(&mut app, Action::Show(ViewId::Messages));
            act(&mut app, action);
            press(&mut app, "reorgq");
            assert_eq!(page(&mut app).matches(" after block ").count(), 0);
            act(&mut app, Action::DeleteInputCharacter);
            assert!(page(&mut app).contains(" after block "));
            assert!(!page(&mut app).contains(" ■ "));
        }
        Action::CommandLine => {
            act(&mut app, action);
            press(&mut app, "n7\n");
            assert_eq!((app.ui.view(), app.ui.node), (ViewId::Node, 7));
        }
        Action::Complete | Action::PreviousCandidate => {
            act(&mut app, Action::CommandLine);
            press(&mut app, "cl");
            act(&mut app, action);
            let wanted = if action == Action::Complete { "clear" } else { "cluster" };
            assert!(page(&mut app).contains(&format!(":{wanted}")));
        }
        Action::Copy => {
            act(&mut app, action);
            assert_eq!(app.copied.take(), Some(app.ui.snapshot.nodes[0].address.clone()));
            assert_eq!(app.copied.take(), None);
        }
        Action::Columns => {
            assert!(page(&mut app).contains("in/s"));
            act(&mut app, action);
            check_columns(&mut app);
        }
        Action::ResetCounters => {
            act(&mut app, Action::Show(ViewId::Messages));
            let received = app.ui.snapshot.totals.messages_in;
            assert!(received > 0);
            act(&mut app, action);
            assert_eq!(app.ui.snapshot.totals.messages_in, 0);
            let mut later = snapshots::snapshot(snapshots::TICK);
            later.totals.messages_in = received + 5;
            show(&mut app, later);
            assert_eq!(app.ui.snapshot.totals.messages_in, 5);
        }
        Action::Accept => {
            act(&mut app, Action::Filter);
            press(&mut app, "block");
            act(&mut app, action);
            assert_eq!(app.input_mode(), InputMode::View(ViewId::Cluster));
            assert!(page(&mut app).contains("/block"));
        }
        Action::CancelInput => {
            act(&mut app, Action::Filter);
            press(&mut app, "block");
            act(&mut app, action);
            assert_eq!(
                app.pages.view(&app.ui).filter(&app.ui).map(|filter| filter.clone()),
                Some(String::new())
            );
            assert!(!app.typing.is_active());
        }
        Action::CursorLeft => check_edit(action, "ab cX d"),
        Action::CursorRight => check_edit(action, "ab c dX"),
        Action::CursorToStart => check_edit(action, "Xab c d"),
        Action::CursorToEnd => check_edit(action, "ab c dX"),
        Action::DeleteInputCharacter => check_edit(action, "ab cXd"),
        Action::DeleteNextCharacter => check_edit(action, "ab c X"),
        Action::DeleteWord => check_edit(action, "ab Xd"),
        Action::WordLeft => check_edit(action, "ab Xc d"),
        Action::WordRight => check_edit(action, "ab c dX"),
        Action::DeleteNextWord | Action::DeleteToEnd => check_edit(action, "ab c X"),
        Action::EmptyInput => check_edit(action, "Xd"),
        Action::PreviousCommand | Action::NextCommand => {
            press(&mut app, ":");
            act(&mut app, Action::PreviousCommand);
            assert_eq!(press(&mut app, "\n"), None, "without a history, nothing is recalled");
            press(&mut app, ":n1\n:n2\n:n2\n:typed");
            let [up, down] = [Action::PreviousCommand, Action::NextCommand];
            for (action, text) in
                [(up, "n2"), (up, "n1"), (up, "n1"), (down, "n2"), (down, "typed"), (down, "typed")]
            {
                act(&mut app, action);
                assert_eq!(app.typing.command_line.line().text(), text);
            }
        }
        Action::Redraw => {
            assert!(app.is_for_terminal(
                &Input::Key(Key { code: KeyCode::Char('l'), control: true }),
                action
            ))
        }
        Action::Follow => {
            act(&mut app, Action::Show(ViewId::Logs));
            assert!(page(&mut app).contains("following"));
            act(&mut app, action);
            let before = page(&mut app);
            assert!(before.contains("not following"));
            show(&mut app, snapshots::snapshot(snapshots::TICK + 4));
            let after = page(&mut app);
            let last = |page: &str| page.lines().nth(34).map(str::to_owned);
            assert_eq!(last(&before), last(&after), "lines keep their position");
            act(&mut app, action);
            assert!(!page(&mut app).contains("not following"));
        }
        Action::NextLevel => {
            act(&mut app, Action::Show(ViewId::Logs));
            (0..4).for_each(|_| drop(act(&mut app, action)));
            let shown = page(&mut app);
            assert!(shown.contains("ERROR") && !shown.contains("INFO"), "{shown}");
        }
        Action::AllNodes => {
            act(&mut app, Action::Show(ViewId::Logs));
            act(&mut app, Action::Right);
            assert!(page(&mut app).contains("n0 · v adds"));
            act(&mut app, action);
            assert!(page(&mut app).contains("all nodes · v adds"));
            act(&mut app, Action::Show(ViewId::Messages));
            act(&mut app, Action::Right);
            assert!(page(&mut app).contains("through n0"));
            act(&mut app, action);
            assert!(!page(&mut app).contains("through n0"));
        }
        Action::Diagram => diagram::check_switch(action),
        Action::NextCause => diagram::check_next_cause(action),
        Action::NextKind => {
            act(&mut app, Action::Show(ViewId::Messages));
            act(&mut app, action);
            let shown = page(&mut app);
            assert!(
                shown.contains(" BLOCK ") && shown.contains(" ■ ") && !shown.contains(" ◇ "),
                "{shown}"
            );
        }
        Action::Home => {
            app.ui.node = 7;
            act(&mut app, action);
            assert_eq!(app.ui.node, 0);
            show(&mut app, snapshots::replay(snapshots::TICK));
            assert_eq!(
                act(&mut app, action),
                Some(HostCommand::Playback(PlaybackRequest::Seek(Duration::ZERO)))
            );
        }
        Action::End => {
            act(&mut app, action);
            assert_eq!(app.ui.node, 7);
            show(&mut app, snapshots::replay(snapshots::TICK));
            assert_eq!(
                act(&mut app, action),
                Some(HostCommand::Playback(PlaybackRequest::Seek(Duration::from_secs(600))))
            );
        }
        other => check_run_key(&mut app, other),
    }
}

fn check_run_key(app: &mut App, action: Action) {
    let duration = Some(Duration::from_secs(30));
    let link =
        |fault| HostCommand::inject(Fault::link(0, None, fault), Some(Duration::from_secs(60)));
    let replay = || snapshots::replay(snapshots::TICK);
    let seek =
        |seconds| Some(HostCommand::Playback(PlaybackRequest::Seek(Duration::from_secs(seconds))));
    match action {
        Action::Kill
        | Action::PauseNode
        | Action::Cut
        | Action::Partition
        | Action::Latency
        | Action::Loss
        | Action::Bandwidth => {
            assert_eq!(act(app, action), None, "it opens a pop-up");
            let wanted = match action {
                Action::Kill => HostCommand::inject(Fault::Kill(0.into()), duration),
                Action::PauseNode => HostCommand::inject(Fault::Pause(0.into()), duration),
                Action::Cut => link(LinkChange::cut()),
                Action::Partition => {
                    HostCommand::inject(Fault::separate([0]), Some(Duration::from_secs(60)))
                }
                Action::Latency => link(LinkChange::latency(Duration::from_millis(200))),
                Action::Loss => link(LinkChange::loss(200_000)),
                _ => link(LinkChange::bandwidth(50_000)),
            };
            assert_eq!(act(app, Action::Confirm), Some(wanted));
            assert_eq!(app.input_mode(), InputMode::View(ViewId::Cluster));
        }
        Action::Restart => {
            assert_eq!(act(app, action), Some(HostCommand::inject(Fault::Restart(0.into()), None)))
        }
        Action::AddNode => {
            press(app, "jvjj");
            let Some(HostCommand::Run(RunRequest::AddNode { to, .. })) = act(app, action) else {
                panic!("no node is added")
            };
            assert_eq!(to, Selection::of_nodes([1, 3]));
        }
        Action::DoubleSpend => {
            assert_eq!(act(app, action), None, "it opens a pop-up");
            let attempt =
                DoubleSpend { wait: Duration::from_secs(6), give_up: 6, ..DoubleSpend::against(1) };
            let attack = HostCommand::inject(
                Fault::DoubleSpend { attacker: 0, attempt, borrow: Some(750_000) },
                None,
            );
            assert_eq!(act(app, Action::Confirm), Some(attack));
        }
        Action::RemoveNode | Action::HashPower => {
            assert_eq!(act(app, action), None, "it opens a pop-up");
            let wanted = match action {
                Action::RemoveNode => Fault::Remove(0.into()),
                _ => Fault::HashPower { share: 300_000, node: 0 },
            };
            assert_eq!(act(app, Action::Confirm), Some(HostCommand::inject(wanted, None)));
        }
        Action::ToggleLink => {
            assert_eq!(act(app, action), None);
            assert!(page(app).contains("mark one node with v"));
            press(app, "vj");
            assert_eq!(
                act(app, action),
                Some(HostCommand::inject(Fault::Unlink { from: 1, to: 0 }, None))
            );
            press(app, "gvjjj");
            assert_eq!(
                act(app, action),
                Some(HostCommand::inject(Fault::Connect { from: 3, to: 0 }, None))
            );
        }
        Action::NextLink => {
            for to in [Some(1), Some(4), Some(7), None] {
                act(app, action);
                assert_eq!(app.ui.here().link_to, to);
            }
            act(app, action);
            assert!(page(app).contains("link n0-n1"));
            act(app, Action::Cut);
            let cut = Fault::link(0, Some(1), LinkChange::cut());
            assert_eq!(act(app, Action::Confirm), Some(HostCommand::inject(cut, LINK_FAULT)));
            act(app, Action::Back);
            assert_eq!(app.ui.here().link_to, None);
        }
        Action::Mark => {
            act(app, action);
            act(app, Action::Down);
            act(app, action);
            assert!(page(app).contains("2 marked"));
            act(app, action);
            act(app, Action::Partition);
            assert_eq!(
                act(app, Action::Confirm),
                Some(HostCommand::inject(Fault::separate([0]), LINK_FAULT))
            );
        }
        Action::Undo => {
            assert_eq!(act(app, action), Some(HostCommand::Undo(UndoTarget::Latest(None))))
        }
        Action::UndoSelected => {
            act(app, Action::Show(ViewId::Faults));
            assert_eq!(act(app, action), Some(HostCommand::Undo(UndoTarget::Fault(Some(1)))));
            act(app, Action::Down);
            assert_eq!(act(app, action), Some(HostCommand::Undo(UndoTarget::Fault(Some(2)))));
        }
        Action::ClearFaults => {
            act(app, Action::Show(ViewId::Faults));
            assert_eq!(act(app, action), None, "it opens a pop-up");
            assert!(page(app).contains("Undo all 2 faults"));
            assert_eq!(act(app, Action::Confirm), Some(HostCommand::inject(Fault::HEAL, None)));
        }
        Action::SavePreset => {
            act(app, Action::Show(ViewId::Faults));
            assert_eq!(act(app, action), Some(HostCommand::Run(RunRequest::SavePreset(None))));
        }
        Action::Mine => {
            app.ui.node = 3;
            assert_eq!(
                act(app, action),
                Some(HostCommand::Node(3, NodeRequest::Mine { blocks: 1 }))
            );
        }
        Action::Publish => {
            app.ui.node = 3;
            act(app, action);
            assert_eq!(
                press(app, "hi all\n"),
                Some(HostCommand::Node(3, NodeRequest::Rumor { text: "hi all".to_owned() }))
            );
        }
        Action::Connect => {
            app.ui.node = 3;
            act(app, Action::Show(ViewId::Peers));
            assert_eq!(act(app, action), None, "it opens a pop-up");
            assert!(page(app).contains("Connect n3 to a peer"));
            assert_eq!(act(app, Action::Confirm), None, "the address is empty");
            assert!(page(app).contains("type the address first"));
            for character in "10.0.0.1:80-81x".chars() {
                app.command_for(&Input::Key(Key {
                    code: KeyCode::Char(character),
                    control: false,
                }));
            }
            for _ in 0..4 {
                act(app, Action::DeleteInputCharacter);
            }
            assert!(page(app).contains("10.0.0.1:80"));
            assert_eq!(
                act(app, Action::Confirm),
                Some(HostCommand::Node(3, NodeRequest::Connect { address: "10.0.0.1:80".into() }))
            );
        }
        Action::Forget => {
            let mut snapshot = Snapshot::clone(&app.ui.snapshot);
            let address = "127.0.0.1:9999".to_owned();
            snapshot.nodes[0].absent_peers =
                vec![Arc::new(rumormill_scenario::state::model::AbsentPeer {
                    name: ":9999".into(),
                    id: None,
                    address: address.clone(),
                    absence: rumormill_scenario::state::model::Absence::Dialing,
                    since: Duration::ZERO,
                    next_attempt: None,
                    has_other_chain: false,
                    last_seen: None,
                    was_lost: false,
                    ended_by: None,
                })];
            show(app, snapshot);
            act(app, Action::Show(ViewId::Peers));
            assert_eq!(act(app, action), None, "it opens a pop-up");
            assert_eq!(
                act(app, Action::Confirm),
                Some(HostCommand::Node(0, NodeRequest::Forget { address }))
            );
        }
        Action::Disconnect => {
            act(app, Action::Show(ViewId::Peers));
            assert!(matches!(
                act(app, action),
                Some(HostCommand::Node(0, NodeRequest::Disconnect { id, .. })) if id.len() == 64
            ));
        }
        Action::Ban => {
            act(app, Action::Show(ViewId::Peers));
            assert_eq!(act(app, action), None, "it opens a pop-up");
            assert!(page(app).contains("automatic ban lasts"));
            act(app, Action::Decrease);
            act(app, Action::Confirm).map_or_else(
                || panic!("no command"),
                |command| {
                    assert!(
                        matches!(
                            command,
                            HostCommand::Node(0, NodeRequest::Ban { duration: Some(_), .. })
                        ),
                        "{command:?}"
                    )
                },
            );
        }
        Action::Unban => {
            app.ui.node = 3;
            act(app, Action::Show(ViewId::Peers));
            assert!(
                matches!(act(app, action), Some(HostCommand::Node(3, NodeRequest::Unban { .. }))),
                "it has only one"
            );
            let mut snapshot = Snapshot::clone(&app.ui.snapshot);
            let bans = &mut snapshot.nodes[3].bans;
            bans.push(rumormill_scenario::state::model::Ban {
                id: "ab".repeat(32),
                ..bans[0].clone()
            });
            show(app, snapshot);
            act(app, Action::First);
            assert_eq!(act(app, action), None);
            assert!(page(app).contains("select a ban first"));
            act(app, Action::Last);
            assert!(matches!(
                act(app, action),
                Some(HostCommand::Node(3, NodeRequest::Unban { id, .. })) if id.len() == 64
            ));
            press(app, "kk");
            assert_eq!(act(app, action), None, "a peer is selected again");
        }
        Action::Traffic => {
            let mut snapshot = snapshots::single_node(snapshots::TICK);
            snapshot.host.abilities.traffic = true;
            show(app, snapshot);
            assert_eq!(act(app, action), Some(HostCommand::Run(RunRequest::ToggleTraffic)));
        }
        Action::Pay => {
            act(app, Action::Show(ViewId::Payments));
            assert_eq!(act(app, action), None);
            assert!(page(app).contains("Pay from n0"));
        }
        Action::Bump | Action::CancelPayment => {
            show(app, payments::node_with_versions());
            act(app, Action::Show(ViewId::Payments));
            assert_eq!(act(app, action), None);
            let title = if action == Action::Bump {
                "Bump the cancellation 33333333"
            } else {
                "Cancel 11111111 of 12.50"
            };
            assert!(page(app).contains(title), "{}", page(app));
        }
        Action::Pause => {
            assert_eq!(act(app, action), Some(HostCommand::Playback(PlaybackRequest::TogglePause)))
        }
        Action::Step => {
            assert_eq!(act(app, action), Some(HostCommand::Playback(PlaybackRequest::Step)))
        }
        Action::Faster => {
            assert_eq!(act(app, action), Some(HostCommand::Playback(PlaybackRequest::Speed(200))))
        }
        Action::Slower => {
            assert_eq!(act(app, action), Some(HostCommand::Playback(PlaybackRequest::Speed(50))))
        }
        Action::SeekBack | Action::SeekForward | Action::PreviousMark | Action::NextMark => {
            show(app, replay());
            let wanted = match action {
                Action::SeekBack => 216,
                Action::SeekForward => 226,
                Action::PreviousMark => 209,
                _ => 262,
            };
            assert_eq!(act(app, action), seek(wanted));
        }
        Action::Dismiss => {
            let host = Host::new(Viewpoint::WatchedNodes, Abilities::default());
            let mut snapshot = Snapshot { host, ..Snapshot::clone(&app.ui.snapshot) };
            snapshot.nodes[0].state = NodeState::Down;
            show(app, snapshot);
            assert_eq!(act(app, action), Some(HostCommand::Run(RunRequest::Dismiss(0))));
        }
        Action::NextNetwork => {
            let named = |name: &str| Snapshot {
                network: Some(name.to_owned()),
                host: Host::new(Viewpoint::WatchedNodes, Abilities::default()),
                ..snapshots::snapshot(snapshots::TICK)
            };
            show(app, Snapshot { other_networks: vec![Arc::new(named("trial"))], ..named("lab") });
            for expected in ["trial", "lab"] {
                act(app, action);
                assert_eq!(app.ui.snapshot.network.as_deref(), Some(expected));
            }
        }
        Action::Presets => {
            act(app, action);
            assert!(page(app).contains("What would you like to see?"));
        }
        Action::Describe => {
            assert_eq!(act(app, action), None);
            assert!(app.notices.description(&app.ui).is_some());
            act(app, action);
            assert_eq!(app.notices.description(&app.ui), None);
        }
        Action::Confirm
        | Action::Cancel
        | Action::PreviousField
        | Action::NextField
        | Action::Decrease
        | Action::Increase
        | Action::DeleteCharacter => check_popup_key(app, action),
        other => panic!("{other:?} is not tested"),
    }
}

/// Performs an action with the cursor before the `d` of `ab c d`, and types `X`. Each key of the
/// action has to work in a filter and in a command.
fn check_edit(action: Action, expected: &str) {
    let keys =
        KeyMap::default().bindings().iter().find(|binding| binding.action == action).unwrap().keys;
    for (key, prompt) in keys.iter().flat_map(|key| [(key, "/"), (key, ":")]) {
        let mut app = app();
        press(&mut app, prompt);
        app.command_for(&Input::Paste("ab\tc\nd\n".to_owned()));
        act(&mut app, Action::CursorLeft);
        app.command_for(&Input::Key(*key));
        press(&mut app, "X");
        assert!(
            page(&mut app).lines().last().unwrap().starts_with(&format!(" {prompt}{expected} ")),
            "{key:?}:\n{}",
            page(&mut app)
        );
        assert_eq!(
            app.pages.view(&app.ui).filter(&app.ui).unwrap(),
            if prompt == "/" { expected } else { "" }
        );
    }
}

#[test]
fn field_of_a_form_is_edited_like_a_command_and_scrolls_with_its_cursor() {
    let mut app = app();
    press(&mut app, "$");
    app.command_for(&Input::Paste(format!("Zoë{}end\n", "-".repeat(100))));
    assert!(page(&mut app).contains("---end") && !page(&mut app).contains("Zoë"));
    for action in [Action::CursorToStart, Action::CursorRight, Action::DeleteNextCharacter] {
        act(&mut app, action);
    }
    assert!(page(&mut app).contains("Zë---") && !page(&mut app).contains("---end"));
}

/// Hides a column and shows it again.
fn check_columns(app: &mut App) {
    let fields = app.popup.as_ref().expect("a pop-up").fields.iter();
    let position =
        fields.map(|field| &field.name).position(|name| name == "in/s").expect("the column");
    for (key, is_shown) in [(Action::Decrease, false), (Action::Increase, true)] {
        (0..position).for_each(|_| drop(act(app, Action::NextField)));
        act(app, key);
        assert_eq!(act(app, Action::Confirm), None);
        assert_eq!(page(app).contains("in/s"), is_shown);
        act(app, Action::Columns);
    }
}

fn check_popup_key(app: &mut App, action: Action) {
    act(app, Action::Latency);
    assert!(page(app).contains("Latency on all links of n0"));
    match action {
        Action::Cancel => {
            assert_eq!(act(app, action), None);
            assert!(!page(app).contains("Latency on"));
        }
        Action::Confirm => {
            assert_matches!(act(app, action), Some(HostCommand::Fault(_)))
        }
        Action::PreviousField | Action::NextField => {
            act(app, action);
            press(app, "77");
            assert!(page(app).contains("77 s"));
        }
        Action::Decrease => {
            act(app, action);
            assert!(page(app).contains("100 ms"));
        }
        Action::Increase => {
            act(app, action);
            assert!(page(app).contains("500 ms"));
        }
        _ => {
            press(app, "123");
            act(app, action);
            assert!(page(app).contains(" 12 ms"));
        }
    }
}

#[test]
fn every_key_does_what_its_help_says() {
    for binding in KeyMap::default().bindings() {
        check_key(binding.action);
    }
}

#[test]
fn popup_receives_all_keys() {
    let mut app = app();
    act(&mut app, Action::Kill);
    assert_eq!(press(&mut app, "P8x"), None, "letters have no effect");
    assert_eq!(app.ui.view(), ViewId::Cluster);
    let control_c = Key { code: KeyCode::Char('c'), control: true };
    assert_eq!(app.command_for(&Input::Key(control_c)), None);
    assert_eq!(
        app.command_for(&Input::Key(control_c)),
        Some(HostCommand::Playback(PlaybackRequest::Quit))
    );
}

#[test]
fn readonly_runs_and_replays_have_no_fault_keys() {
    let mut snapshot = snapshots::snapshot(snapshots::TICK);
    (snapshot.host.abilities.faults, snapshot.host.abilities.peers) = (false, false);
    snapshot.problems = diagnose(&snapshot);
    let mut readonly = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    let mut replay =
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::replay(snapshots::TICK));
    for app in [&mut readonly, &mut replay] {
        for key in [
            "x", "r", "z", "c", "p", "l", "d", "b", "u", "7U", "7C", "7e", "1A", "D", "H", "!",
            "3Gn",
        ] {
            assert_eq!(press(app, key), None, "{key}");
            assert_eq!(app.popup, None, "{key}");
        }
        press(app, "1gjj");
        let shown = page(app);
        assert!(!shown.contains("x kill") && !shown.contains("Press r to restart it"), "{shown}");
        act(app, Action::Help);
        assert!(!page(app).contains("kill -9"));
    }
    let mut app = app();
    press(&mut app, "jj");
    let shown = page(&mut app);
    assert!(shown.contains("x kill") && shown.contains("Press r to restart it"), "{shown}");
}

#[test]
fn link_to_an_external_peer_cannot_be_changed() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    snapshot.host.viewpoint = Viewpoint::Cluster;
    snapshot.host.abilities.faults = true;
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "3l");
    assert!(page(&mut app).contains("is not a node of this run"));
    press(&mut app, "k");
    assert!(
        !page(&mut app).contains("is not a node of this run"),
        "the message disappears with the next key"
    );
}

#[test]
fn notice_disappears_after_some_time() {
    let mut app = app();
    let with_notice = |tick| {
        let mut snapshot = snapshots::snapshot(tick);
        snapshot.notice = Some((Duration::from_secs(221), "n2 killed for 30 s (fault #3)".into()));
        snapshot
    };
    show(&mut app, with_notice(221));
    let shown = page(&mut app);
    let [footer, line] = shown.lines().rev().take(2).collect::<Vec<_>>()[..] else {
        panic!("{shown}")
    };
    assert!(line.contains("n2 killed for 30 s (fault #3)") && footer.contains("q quit"), "{shown}");
    for tick in 222..250 {
        show(&mut app, with_notice(tick));
    }
    assert!(!page(&mut app).contains("n2 killed for 30 s"));
}

#[test]
fn description_is_shown_at_the_start() {
    let about = |tick| {
        let mut snapshot = snapshots::snapshot(tick);
        snapshot.title = "Ring of eight".into();
        snapshot.about = format!("{} Watch it.", "A block goes round both ways.".repeat(8));
        snapshot
    };
    let mut app = app();
    show(&mut app, about(1));
    let shown = page(&mut app);
    assert!(shown.lines().next().unwrap().contains("Ring of eight"), "{shown}");
    assert!(
        shown.contains("A block goes round both ways.") && shown.contains("Watch it."),
        "{shown}"
    );
    for tick in 2..70 {
        show(&mut app, about(tick));
    }
    assert!(!page(&mut app).contains("Watch it."), "it disappears with time");
    let mut app = self::app();
    show(&mut app, about(1));
    press(&mut app, "j");
    assert!(!page(&mut app).contains("Watch it."), "a key closes it");
}

#[test]
fn selected_message_keeps_its_row() {
    let mut app = app();
    press(&mut app, "4jjjjjjjjjj");
    let selected = |page: &str| {
        let found = page.lines().enumerate().find(|(_, line)| line.starts_with("│▎"));
        found
            .map(|(row, line)| (row, line.chars().take(60).collect::<String>()))
            .expect("a chosen row")
    };
    let before = selected(&page(&mut app));
    let mut newer = snapshots::snapshot(snapshots::TICK);
    // They are not listed.
    newer.relays.retain(|relay| relay.kind != rumormill_scenario::state::model::RelayKind::Peers);
    for seconds in 1..=4 {
        let mut relay = Arc::clone(&newer.relays[0]);
        Arc::make_mut(&mut relay).at = Duration::from_secs(snapshots::TICK + seconds);
        newer.relays.insert(0, relay);
    }
    show(&mut app, newer.clone());
    assert_eq!(selected(&page(&mut app)), before, "four newer messages arrived");
    // When the selected message is dropped, the next one is selected.
    newer.relays.truncate(8);
    show(&mut app, newer);
    assert_eq!(selected(&page(&mut app)).0, 10);
    // In the first row, the newest message stays selected.
    act(&mut app, Action::First);
    show(&mut app, snapshots::snapshot(snapshots::TICK + 9));
    assert_eq!(selected(&page(&mut app)).0, 3);
}

#[test]
fn wheel_scrolls_the_panel_under_the_mouse() {
    let mut app = app();
    press(&mut app, "7");
    page(&mut app);
    let wheel = |app: &mut App, column: u16, row: u16| {
        app.command_for(&Input::Wheel { column, row, up: false });
    };
    let selected_fault =
        |page: &str| page.lines().find(|line| line.contains("▎ #")).map(str::to_owned);
    let before = page(&mut app);
    let links = before.lines().position(|line| line.contains("Links")).expect("the links") as u16;
    wheel(&mut app, 90, links + 2);
    let after = page(&mut app);
    assert_ne!(before, after);
    press_code(&mut app, KeyCode::Esc);
    assert_eq!(
        selected_fault(&page(&mut app)),
        selected_fault(&before),
        "the faults stay where they are"
    );
    press(&mut app, "1");
    page(&mut app);
    press(&mut app, "w");
    let nodes =
        page(&mut app).lines().position(|line| line.contains("Nodes")).expect("the panel") as u16;
    wheel(&mut app, 70, nodes + 2);
    let name = format!(" n{} ", app.ui.node);
    let marked = page(&mut app)
        .lines()
        .any(|line| line.split('│').any(|row| row.starts_with('▎') && row.contains(&name)));
    assert!(marked && app.ui.node != 0, "keys apply to the highlighted node");
}
