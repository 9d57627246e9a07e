//! Changes of a running cluster: its nodes, its links and its hash power.

use super::*;
use crate::state::control::NodeRequest;

fn inject(faults: impl IntoIterator<Item = Fault>) -> Vec<HostCommand> {
    faults.into_iter().map(|fault| HostCommand::inject(fault, None)).collect()
}

fn edits() -> [Fault; 5] {
    [
        Fault::Add { node: 4, to: Selection::of_nodes([0, 1]), bandwidth: None },
        Fault::Connect { from: 0, to: 2 },
        Fault::Unlink { from: 0, to: 1 },
        Fault::HashPower { share: 800_000, node: 4 },
        Fault::Remove(3.into()),
    ]
}

/// The nodes that a node is connected to at the end of a run.
fn peers(run: &Run, node: u32) -> Vec<u32> {
    let mut peers = std::collections::BTreeSet::new();
    for event in run.events.iter().filter(|event| event.node == node) {
        match &event.event {
            Event::NewPeer { peer, .. } => drop(peers.insert(*peer)),
            Event::Disconnected { peer, .. } => drop(peers.remove(peer)),
            _ => {}
        }
    }
    (0..5).filter(|other| peers.contains(&node_keys(7, *other).node_id())).collect()
}

fn mined(run: &Run, node: u32) -> usize {
    run.events
        .iter()
        .filter(|event| event.node == node && matches!(event.event, Event::BlockMined { .. }))
        .count()
}

#[test]
fn nodes_links_and_hash_power_change_while_a_cluster_runs() {
    let run = simulate(&quiet(), 7, Speed::FULL, inject(edits()));
    assert_eq!(
        [peers(&run, 0), peers(&run, 1), peers(&run, 4)],
        [vec![2, 4], vec![2, 4], vec![0, 1]]
    );
    assert!(
        run.outcome.tips.is_agreed_at(10) && run.outcome.tips.groups[0].2.len() == 4,
        "{}",
        run.outcome.tips
    );
    assert!(mined(&run, 4) > 2 * (0..4).map(|node| mined(&run, node)).sum::<usize>());
    assert!(run.observer.controls.lock().unwrap().contains(&RunEvent::Removed { node: 3 }));
}

#[test]
fn changes_outlast_a_restart() {
    let text =
        format!("timeline = [{{ at = \"2s\", fault = {{ restart = \"all\" }} }}]\n{}", quiet());
    let run = simulate(&text, 7, Speed::FULL, inject(edits().into_iter().take(4)));
    assert_eq!([peers(&run, 0), peers(&run, 4)], [vec![2, 3, 4], vec![0, 1]]);
    assert!(mined(&run, 4) > 20);
}

#[test]
fn change_without_an_effect_is_rejected_with_its_reason() {
    let faults = [
        Fault::Add { node: 9, to: 0.into(), bandwidth: None },
        Fault::Add { node: 2, to: 0.into(), bandwidth: None },
        Fault::Connect { from: 1, to: 1 },
        Fault::Unlink { from: 0, to: 2 },
        Fault::Remove(Selection::All),
    ];
    let run = simulate(&quiet(), 7, Speed::FULL, inject(faults));
    let reasons = [
        "the next node is n4",
        "n2 exists already: add n4",
        "choose two different nodes",
        "n0 and n2 are not linked",
        "a run needs at least one node",
    ];
    assert_eq!(run.observer.notices(), reasons);
}

#[test]
fn cluster_on_sockets_takes_the_same_changes() {
    let text = format!("{}[[expect]]\nwhat = \"same-tip\"\n", quiet().replace("40s", "6s"));
    let preset = Preset::parse("small", &text).unwrap();
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let mut backend = SocketBackend::in_process(
        &preset,
        ProtocolFactories::default(),
        Workers::new(2),
        runtime.handle().clone(),
    );
    let run = run(&mut backend, &Plan::new(&preset), Speed::REAL, inject(edits()));
    assert_eq!(counts(&run.outcome), (1, 0, 0), "{}", run.outcome.tips);

    // A miner may find another block between the verdict and the end, so the last tips can differ.
    let mut running: Vec<u32> =
        run.outcome.tips.groups.iter().flat_map(|group| group.2.clone()).collect();
    running.sort_unstable();
    assert_eq!(running, [0, 1, 2, 4]);
}

#[test]
fn node_without_hash_power_mines_on_request() {
    let mut commands = inject([Fault::Add { node: 4, to: 0.into(), bandwidth: None }]);
    commands.push(HostCommand::Node(4, NodeRequest::Mine { blocks: 3 }));
    assert_eq!(mined(&simulate(&quiet(), 7, Speed::FULL, commands), 4), 3);
}

#[test]
fn one_request_mines_at_most_a_hundred_blocks() {
    assert!(crate::preset::read_fault("mine=100 node=n0", 4).is_ok());
    for beyond in ["mine=101 node=n0", "mine=0 node=n0", "mine=1 node=n4"] {
        assert!(crate::preset::read_fault(beyond, 4).is_err(), "{beyond}");
    }
}
