use super::model::RelayKind;
use crate::testing::run::Run;

#[test]
fn snapshot_of_a_thousand_nodes_has_all_links_and_arrivals() {
    const NODES: u32 = 1_000;
    let mut run = Run::new(NODES);
    for node in 0..NODES {
        for step in 1..=4 {
            run.connect(10, node, (node + step * 7) % NODES, u64::from(node * 4 + step));
        }
    }
    for height in 1..=10 {
        let at = height * 1_000;
        run.mined(at, 0, height, height);
        for node in 1..NODES {
            run.received(at + 100, node, height, height, (node - 1, u64::from(node)));
        }
        for node in 0..NODES {
            let counts: Vec<_> = (1..=4).map(|step| (u64::from(node * 4 + step), at * 10)).collect();
            run.traffic(at + 500, node, &counts);
        }
    }
    let snapshot = run.snapshot(11_100);
    assert_eq!((snapshot.nodes.len(), snapshot.links.len()), (1_000, 4_000));
    assert!(snapshot.nodes.iter().all(|node| node.lag == 0 && node.peers.len() == 8));
    let newest = snapshot.relays.iter().find(|relay| relay.kind == RelayKind::Block).unwrap();
    assert_eq!(newest.seen, (1_000, 1_000));
}
