use super::*;
use crate::limits::CAPTURED_NODES;
use crate::state::Captured;
use crate::state::control::PlaybackRequest;
use rumormill_node::capture::{Content, Note, Query};

/// Plays a preset for ten seconds, with commands halfway. Returns the backend and what was
/// published.
fn play(
    text: &str,
    is_inspectable: bool,
    commands: &[HostCommand],
) -> (SimulationBackend, Vec<Captured>) {
    let preset = Preset::parse("test", text).unwrap_or_else(|error| panic!("{error}"));
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let settings = RunSettings { is_inspectable, ..RunSettings::default() };
    let listener = Arc::new(RecordingListener::default());

    let mut runner = Scenario::new(&mut backend, &Plan::new(&preset))
        .settings(settings)
        .listener(listener.clone())
        .into_runner();
    runner.start();
    for (second, commands) in [(5, commands), (10, &[])] {
        runner.skip_to(Duration::from_secs(second));
        while runner.is_skipping() {
            runner.turn();
        }
        for command in commands {
            runner.handle_command(command.clone().into());
        }
    }
    drop(runner);

    let controls = std::mem::take(&mut *listener.controls.lock().unwrap());
    (
        backend,
        controls
            .into_iter()
            .filter_map(|control| {
                if let RunEvent::Captured(captured) = control { Some(captured) } else { None }
            })
            .collect(),
    )
}

fn listen_to_first_link() -> HostCommand {
    HostCommand::Playback(PlaybackRequest::Listen(Some((0, node_keys(7, 1).node_id().to_string()))))
}

#[test]
fn capturing_changes_nothing_and_is_off_if_nobody_can_look() {
    let (mut unseen, published) = play(SMALL, false, &[]);
    assert!(published.is_empty() && unseen.captured(0, Query::default()).is_none());

    let (seen, published) = play(SMALL, true, &[listen_to_first_link()]);
    assert!(published[0].entries.len() > 20 && !published[0].is_on_stage);
    assert_eq!(seen.trace_hash(), unseen.trace_hash());
}

#[test]
fn large_cluster_captures_only_the_link_that_is_looked_at() {
    let with_nodes = |count: u32| quiet().replace("count = 4", &format!("count = {count}"));
    for (count, is_late) in [(CAPTURED_NODES, false), (CAPTURED_NODES + 1, true)] {
        let (mut backend, published) = play(&with_nodes(count), true, &[listen_to_first_link()]);
        assert_eq!(
            published[0].entries[0].content == Content::Note(Box::new(Note::Joined)),
            is_late
        );
        assert_eq!(backend.captured(5, Query::default()).unwrap().is_empty(), is_late);
        assert!(backend.captured(0, Query::default()).unwrap().len() > 5);
    }

    let (mut backend, _) = play(
        &with_nodes(CAPTURED_NODES + 1),
        true,
        &[listen_to_first_link(), HostCommand::Playback(PlaybackRequest::Listen(None))],
    );
    assert_eq!(backend.captured(0, Query::default()), Some(Vec::new()));
}

#[test]
fn link_on_the_stage_is_captured_from_its_start_and_no_other() {
    let text = format!(
        "stage = [{{ panel = \"conversation\", node = \"n2\", peer = \"n1\" }}]\n{}",
        quiet()
    );
    let (mut backend, published) = play(&text, false, &[]);
    assert!(published.iter().all(|part| part.is_on_stage && part.node == 2));

    let entries: Vec<_> = published.into_iter().flat_map(|part| part.entries).collect();
    assert!(entries.is_sorted_by(|one, next| one.number < next.number) && entries.len() > 20);
    assert!(
        matches!(&entries[0].content, Content::Note(note) if matches!(**note, Note::Opened { .. }))
    );
    assert!(
        backend
            .captured(2, Query::default())
            .unwrap()
            .iter()
            .all(|entry| entry.peer == node_keys(7, 1).node_id())
    );
    assert_eq!(backend.captured(1, Query::default()), None);

    let with_itself = Preset::parse("test", &text.replace("peer = \"n1\"", "peer = \"n2\""));
    assert!(with_itself.unwrap_err().to_string().contains("no connection with itself"));
}
