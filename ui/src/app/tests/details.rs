//! Explanations, details of blocks and reorgs, and columns.

use super::*;
use rumormill_scenario::state::model::{
    Ban, BlockPlace, ChainBlock, ExpectationLine, LinkEnd, MessageCount, Problem, ProblemKind,
    ProblemSubject, RelayKind, RelayTrace, Remedy, Severity, StepProgress, TimelineLine, Verdict,
};

#[test]
fn selection_is_explained() {
    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshots::partitioned(snapshots::TICK));
    let mut snapshot = Snapshot::clone(&app.ui.snapshot);
    // They would come first.
    snapshot.problems.clear();
    show(&mut app, snapshot);
    assert!(!page(&mut app).contains("branch A: "), "only a new selection is explained");
    press(&mut app, "j");
    assert!(
        text(&drawn(&mut app, 80, 24))
            .contains("n1 branch A: the blocks that a node follows during a fork")
    );
    press(&mut app, "sss");
    assert!(page(&mut app).contains("behind: blocks that a node does not have yet"));
    press(&mut app, "6");
    assert!(page(&mut app).contains("branch A: the blocks"));
    // Every column that can be sorted has a meaning.
    for view in ["1", "2", "3", "5", "5\n"] {
        press(&mut app, view);
        for _ in 0..8 {
            press(&mut app, "s");
            let explained = app.notices.message.take();
            assert!(explained.is_some(), "{view}: {}", page(&mut app));
        }
    }
}

#[test]
fn columns_of_peers_do_not_touch() {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    snapshot
        .nodes
        .iter_mut()
        .flat_map(|node| &mut node.peers)
        .for_each(|peer| peer.name = "dashboard".into());
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "3");
    for width in 60..=140 {
        let shown = text(&drawn(&mut app, width, 24));
        assert!(!shown.contains("dashboardout") && !shown.contains("pingreputation"), "{shown}");
    }
}

#[test]
fn reorg_is_one_row_that_opens() {
    let snapshot = snapshots::cluster(8, snapshots::TICK);
    let reorg = Arc::clone(&snapshot.reorgs[0]);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, &format!("{REORG_LIST}\n"));
    let shown = page(&mut app);
    assert!(shown.contains(&format!("Reorg above block {}", reorg.fork)), "{shown}");
    assert!(
        shown.contains(&reorg.old.blocks[0].id)
            && shown.contains(&reorg.new.blocks[0].id)
            && shown.contains("dropped:")
    );
    press_code(&mut app, KeyCode::Esc);
    assert!(page(&mut app).contains("Tips"));
    // The same from the list of messages, to which Esc returns.
    press(&mut app, "4/reorg\n\n");
    assert!(page(&mut app).contains("Reorg above block"));
    press_code(&mut app, KeyCode::Esc);
    assert_eq!(app.ui.view(), ViewId::Messages);
}

#[test]
fn thousands_of_transactions_can_be_scrolled() {
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    let block = snapshot.chain.last_mut().unwrap();
    let transfer = block.transfers.as_deref().unwrap()[0];
    let transfers =
        (0..5_000).map(|nonce| rumormill_scenario::state::model::Transfer { nonce, ..transfer });
    (block.transfers, block.transactions) = (Some(transfers.collect()), 5_000);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "6\n");
    assert!(page(&mut app).contains("5,000 payments"));
    press(&mut app, "G");
    let shown = page(&mut app);
    assert!(shown.contains("5000  n0       →  n1"), "{shown}");
}

/// A text in the narrower page that is two neighbors of the wide page without a gap, such as 24739
/// for 247 and 39.
fn run_together(wide: &str, narrow: &str) -> Option<String> {
    let mut joined = std::collections::BTreeSet::new();
    for line in wide.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        joined.extend(words.windows(2).map(|pair| pair.concat()));
    }
    let mut words = narrow
        .split_whitespace()
        .filter(|word| word.len() > 3 && word.chars().all(|c| c.is_ascii_alphanumeric()));
    words
        .find(|word| joined.contains(*word) && !wide.split_whitespace().any(|known| known == *word))
        .map(str::to_owned)
}

#[test]
#[ignore = "slow: .ci/run runs it"]
fn columns_do_not_run_together() {
    let snapshots = [
        snapshots::partitioned(snapshots::TICK),
        snapshots::downloading(snapshots::TICK),
        snapshots::regions(snapshots::TICK),
    ];
    for snapshot in snapshots {
        for keys in ["1", "2", "3", "4", "5", "5\n", "6", "6\n", "7", "8"] {
            let mut app = app_with(ThemeName::Default, GlyphSet::Ascii, snapshot.clone());
            press(&mut app, keys);
            let wide = text(&drawn(&mut app, 300, 40));
            for width in (60..200).step_by(7).chain([80, 100, 130]) {
                let narrow = text(&drawn(&mut app, width, 40));
                assert_eq!(run_together(&wide, &narrow), None, "{keys} at {width}: {narrow}");
            }
        }
    }
}

#[test]
fn seek_bar_keeps_its_length() {
    let length = |seconds: u64, marks: bool| {
        let mut replay = snapshots::replay(snapshots::TICK);
        replay.clock.elapsed = Duration::from_secs(seconds);
        let recording = replay.recording.as_mut().unwrap();
        recording.length = Duration::from_secs(4_000);
        if !marks {
            recording.marks.clear();
        }
        let page =
            text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, replay), 100, 30));
        let line = page.lines().nth(2).unwrap().to_owned();
        line.chars().filter(|symbol| "━─●┃┿┼".contains(*symbol)).count()
    };
    let expected = length(5, true);
    assert!(expected > 20);
    for (seconds, marks) in [(59, true), (700, true), (3_700, true), (5, false)] {
        assert_eq!(length(seconds, marks), expected, "{seconds} s");
    }
}

#[test]
fn row_of_a_slow_stream_says_where_its_last_block_is() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    snapshot.chain.iter_mut().for_each(|block| block.stream = 2);
    snapshot.chain[0].stream = 1;
    let oldest = format!(
        "the last block of this stream is {}, by {}",
        snapshot.chain[0].height, snapshot.chain[0].miner
    );
    let page =
        text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot), 100, 30));
    assert!(page.contains("this stream has no recent block") && page.contains(&oldest), "{page}");
}

#[test]
fn last_stream_has_its_cards_at_every_height() {
    let mut snapshot = snapshots::cluster(6, snapshots::TICK);
    snapshot.chain.iter_mut().for_each(|block| block.stream = 2);
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    for height in 30..45 {
        let shown = text(&drawn(&mut app, 100, height));
        assert!(shown.contains("╭ 12011 ") || shown.contains("[12011 "), "{shown}");
    }
}

#[test]
fn transactions_do_not_displace_blocks() {
    for (width, height) in [(130, 40), (100, 30), (80, 24)] {
        let mut app = app();
        let shown = text(&drawn(&mut app, width, height));
        assert!(shown.contains("block 12010 ") && !shown.contains(" ◇ "), "{shown}");
        press(&mut app, "4");
        assert!(text(&drawn(&mut app, width, height)).contains(" ◇ "));
    }
}

#[test]
fn regions_are_named_on_the_first_page() {
    let mut snapshot = snapshots::cluster(36, snapshots::TICK);
    let regions = ["us-east", "us-west", "eu-west", "asia", "africa", "australia"];
    for (node, region) in snapshot.nodes.iter_mut().zip(regions.iter().cycle()) {
        node.group = Some((*region).to_owned());
    }
    let shown =
        text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot), 100, 30));
    assert!(regions.iter().all(|region| shown.contains(region)), "{shown}");
}

#[test]
fn spread_of_a_block_tells_that_it_is_slow() {
    for (width, height) in [(130, 40), (100, 30), (80, 24)] {
        let mut app = app();
        assert!(app.animate(Duration::from_millis(100)));
        let shown = text(&drawn(&mut app, width, height));
        assert!(shown.contains(" in slow motion "), "{shown}");
    }
}

#[test]
fn footer_invites_play_on_narrow_screens() {
    let cluster = Snapshot { faults: Vec::new(), ..snapshots::cluster(8, snapshots::TICK) };
    let class = as_class(cluster.clone());
    for (snapshot, switching, offer) in [
        (cluster.clone(), Switching::Allowed, "O presets"),
        (cluster, Switching::Refused("it is being recorded"), "$ pay"),
        (class, Switching::Unsupported, "$ pay"),
    ] {
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
        app.set_switching(switching);

        let shown = text(&drawn(&mut app, 80, 24));
        let footer = shown.lines().last().unwrap();
        assert!(
            ["p cut off", offer, "? help"].iter().all(|hint| footer.contains(hint)),
            "{footer}"
        );
    }
}

#[test]
fn two_blocks_at_once_are_a_fork_only_in_a_split_network() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    for (node, branch) in snapshot.nodes.iter_mut().zip([0, 0, 1]) {
        node.branch = Some(branch);
    }
    let last = snapshot.chain.last_mut().unwrap();
    (last.place, last.at) = (BlockPlace::Branch(0), snapshot.clock.elapsed);
    let other = ChainBlock { place: BlockPlace::Branch(1), ..last.clone() };
    snapshot.chain.push(other);
    let head = |snapshot: &Snapshot| {
        let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot.clone());
        let first = text(&drawn(&mut app, 130, 40));
        let has_branch = first.contains("A 2 nodes  B 1 node");
        assert_eq!(first.contains("all 5 nodes agree on block 12,010"), !has_branch, "{first}");
        press(&mut app, "5");
        let shown = text(&drawn(&mut app, 80, 24));
        (shown.lines().nth(2).unwrap().to_owned(), has_branch)
    };
    let text = " ● two blocks at once: each node has one of them, and the next block decides";
    assert_eq!(head(&snapshot), (text.to_owned(), false));
    // The next block cannot decide between nodes that do not hear of each other.
    for link in &mut snapshot.links {
        link.cut = matches!(link.to, LinkEnd::Node(to) if (link.from < 2) != (to < 2));
    }
    let (text, has_branch) = head(&snapshot);
    assert!(text.starts_with(" ▲ fork of 2 branches since block") && has_branch, "{text}");
}

#[test]
fn long_problem_is_one_key_away_on_narrow_screens() {
    let app_of = |text: &str| {
        let mut snapshot = snapshots::cluster(12, snapshots::TICK);
        snapshot.problems = vec![Problem {
            kind: ProblemKind::Partition,
            severity: Severity::Warning,
            text: text.to_owned(),
            remedy: Some(Remedy::ShowPeers),
            subject: ProblemSubject::Cluster,
        }];
        app_with(ThemeName::Default, GlyphSet::Unicode, snapshot)
    };
    let shown = text(&drawn(&mut app_of("n6..n11 are cut off"), 80, 24));
    assert!(shown.contains("cut off. Press 3 to see the peers\n"), "{shown}");

    // Half of a hint does not help.
    let mut app = app_of("n6..n11 are cut off from n0..n5: links cut by fault #1");
    let shown = text(&drawn(&mut app, 80, 24));
    assert!(shown.contains("E details\n"), "{shown}");
    assert!(!shown.contains("Press 3"), "{shown}");
    press(&mut app, "E");
    assert!(text(&drawn(&mut app, 80, 24)).contains("Press 3"));
}

#[test]
fn bans_do_not_displace_blocks() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    let ban = |by: u32| RelayTrace {
        kind: RelayKind::Ban,
        path: vec![format!("n{by}"), "n4".to_owned()],
        note: "spam".to_owned(),
        ..RelayTrace::default()
    };
    snapshot.relays = (0..4).map(|by| Arc::new(ban(by))).collect();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    let bans = |app: &mut App| text(&drawn(app, 80, 24)).matches(" banned n4").count();
    assert_eq!(bans(&mut app), 0, "they are among the events");
    press(&mut app, "4");
    assert_eq!(bans(&mut app), 4);
}

#[test]
fn kinds_of_messages_add_up_on_narrow_screens() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    let kinds = [
        "announce",
        "block",
        "block-accepted",
        "compact-block",
        "get-compact-block",
        "get-data",
        "get-headers",
    ];
    let more =
        ["handshake", "handshake-ack", "headers", "new-block", "ping", "pong", "transaction"];
    let count = |kind: &str| MessageCount {
        kind: kind.to_owned(),
        count: 1_200,
        ..MessageCount::default()
    };
    snapshot.messages = kinds.iter().chain(&more).map(|kind| count(kind)).collect();
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "4");
    let shown = text(&drawn(&mut app, 80, 24));
    let count_of = |name: &str| {
        shown
            .lines()
            .find(|line| line.starts_with(name))
            .and_then(|line| line.split_whitespace().last())
    };
    assert_eq!(count_of(" announce "), Some("1.2k"), "{shown}");
    assert_eq!(count_of(" 11 other kinds "), Some("13.2k"), "{shown}");
    assert_eq!(count_of(" total "), Some("16.8k"), "{shown}");
}

#[test]
fn narrow_screens_tell_which_peers_are_adversaries() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    snapshot.nodes[1].adversary = Some("eclipse".to_owned());
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "3");
    let shown = text(&drawn(&mut app, 80, 24));
    assert!(
        shown.contains("◆ n1") && shown.contains("● n4") && shown.contains("1 attacker"),
        "{shown}"
    );
}

#[test]
fn reason_of_a_ban_is_shown_in_full() {
    let mut snapshot = snapshots::cluster(5, snapshots::TICK);
    let reason = "sent a reason that is just as long";
    let ban = Ban {
        id: "4be19c02".repeat(8),
        name: "n11".to_owned(),
        reason: reason.into(),
        ..Ban::default()
    };
    snapshot.nodes[0].bans = vec![ban];
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "3");
    for (width, height) in [(130, 40), (100, 30), (80, 24)] {
        let shown = text(&drawn(&mut app, width, height));
        assert!(shown.contains(reason), "{shown}");
    }
}

#[test]
fn columns_of_nodes_do_not_touch_the_frame() {
    for count in [3, 12, 36] {
        let mut app = app_with(
            ThemeName::Default,
            GlyphSet::Unicode,
            snapshots::cluster(count, snapshots::TICK),
        );
        for width in 100..=140 {
            let shown = text(&drawn(&mut app, width, 30));
            let row = shown.lines().find(|line| line.contains("▎● n0 ")).unwrap();
            assert!(row.ends_with(" │"), "{shown}");
        }
        let shown = text(&drawn(&mut app, 100, 30));
        assert!(shown.contains(" peers "), "{shown}");
    }
}

#[test]
fn step_shows_whether_it_waits_or_how_long_it_has_left() {
    let snapshot = snapshots::cluster(5, snapshots::TICK);
    let until = Some(snapshot.clock.elapsed + Duration::from_millis(71_500));
    let step = |text, step| ExpectationLine {
        step: Some(step),
        ..ExpectationLine::new(text, Verdict::Pending, "2")
    };
    let expectations =
        vec![step("first", StepProgress::Running { until }), step("second", StepProgress::Waiting)];

    let mut app =
        app_with(ThemeName::Default, GlyphSet::Unicode, Snapshot { expectations, ..snapshot });
    press(&mut app, "7");
    let shown = text(&drawn(&mut app, 80, 24));
    assert!(shown.contains("1m 12s left  first"), "{shown}");
    assert!(shown.contains("waiting      second"), "{shown}");
}

#[test]
fn long_expectation_is_shown_in_full_on_narrow_screens() {
    let line = ExpectationLine::new(
        "the share of the main chain mined by n0 is 35% to 40% at the end",
        Verdict::Pending,
        "31.3%: too few blocks to decide",
    );
    let snapshot =
        Snapshot { expectations: vec![line.clone(); 2], ..snapshots::cluster(5, snapshots::TICK) };
    let mut app = app_with(ThemeName::Default, GlyphSet::Unicode, snapshot);
    press(&mut app, "7");
    let shown = text(&drawn(&mut app, 80, 24));
    assert_eq!(
        (shown.matches(&line.text).count(), shown.matches(&line.measured).count()),
        (2, 2),
        "{shown}"
    );
}

#[test]
fn qr_code_keeps_its_lines() {
    let snapshot = Snapshot {
        about: "Open it\n██▄ ▀██\n██  ███".into(), ..snapshots::snapshot(1)
    };
    let mut app = app();
    show(&mut app, snapshot.clone());
    let shown = page(&mut app);
    let rows: Vec<_> =
        shown.lines().skip_while(|line| !line.contains("Open it")).skip(1).take(2).collect();
    assert!(
        rows.len() == 2 && rows[0].contains("██▄ ▀██") && rows[1].contains("██  ███"),
        "{shown}"
    );
    let shown = page(&mut app_with(ThemeName::Default, GlyphSet::Ascii, snapshot));
    assert!(shown.contains("Open it") && !shown.contains('█'), "{shown}");
}

#[test]
fn screen_readers_hear_what_a_key_changes() {
    let mut app = app();
    let mut hear = |keys: &str| {
        press(&mut app, keys);
        let buf = drawn(&mut app, 120, 40);
        app.announcement(&buf, !keys.is_empty())
    };
    assert_eq!(hear(""), "");
    let node = hear("j");
    assert!(node.starts_with("Cluster. n1 "), "{node}");
    assert!(!node.contains('│') && !hear("j").contains("Cluster"), "{node}");
    let question = hear("x");
    assert!(question.starts_with("Kill n2: lasts 30 s?. Killed like"), "{question}");
    assert!(!hear("l").contains("Killed like"), "it is explained once");
    press_code(&mut app, KeyCode::Esc);
    press(&mut app, "?");
    let buf = drawn(&mut app, 120, 40);
    assert!(app.announcement(&buf, true).starts_with("Help"));
    press_code(&mut app, KeyCode::Esc);
    let mut broken = app.ui.snapshot.as_ref().clone();
    broken
        .nodes
        .iter_mut()
        .for_each(|node| node.state = rumormill_scenario::state::model::NodeState::Down);
    show(&mut app, broken);
    let buf = drawn(&mut app, 120, 40);
    assert!(app.announcement(&buf, false).starts_with("8 nodes are down"));
    assert_eq!(app.announcement(&buf, false), "");
}

#[test]
fn cards_mark_the_blocks_that_are_final_for_the_selected_node() {
    let mut snapshot = snapshots::single_node(snapshots::TICK);
    let height = snapshot.nodes[0].height - 2;
    snapshot.nodes[0].final_height = Some(height);
    let shown =
        text(&drawn(&mut app_with(ThemeName::Default, GlyphSet::Unicode, snapshot), 130, 40));
    let is_marked = |height: u64| shown.contains(&format!(" {height} ✓ "));
    assert!(is_marked(height - 1) && is_marked(height) && !is_marked(height + 1), "{shown}");
    assert!(shown.contains(&format!("✓ final up to {height}")), "{shown}");
}

#[test]
fn refused_entry_of_the_timeline_has_not_occurred() {
    let line = |text: &str, is_skipped| TimelineLine {
        text: text.to_owned(),
        done: true,
        is_skipped,
        ..TimelineLine::default()
    };
    let mut snapshot = snapshots::cluster(8, snapshots::TICK);
    snapshot.timeline = vec![line("kill n1", false), line("n1 mines 1 block", true)];

    let mut app = app();
    show(&mut app, snapshot);
    press(&mut app, "7");
    let page = page(&mut app);
    assert!(page.contains("1 of 2 have occurred"), "{page}");
    let refused = page.lines().find(|line| line.contains("n1 mines 1 block")).unwrap();
    assert!(refused.contains('✗') && refused.contains("skipped"), "{refused}");
}
