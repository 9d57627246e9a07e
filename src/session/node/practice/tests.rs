use super::*;
use rumormill_node::chain::NodeId;
use rumormill_node::net::NodeBuilder;
use std::net::Ipv4Addr;

const TIMEOUT: Duration = Duration::from_secs(60);

fn plan(transport: Transport) -> PracticePlan {
    PracticePlan {
        spec: ChainSpec::lab().into(),
        transport,
        max_inbound: Config::default().max_inbound,
        is_pruned: false,
    }
}

fn listening_node() -> NodeBuilder {
    Node::builder(ChainSpec::lab()).listen((Ipv4Addr::LOCALHOST, 0))
}

async fn wait_until(what: &str, mut is_done: impl AsyncFnMut() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !is_done().await {
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

async fn wait_for_peers(node: &Node, count: usize) {
    wait_until("the peers are connected", async || node.peers().await.unwrap().len() == count)
        .await;
}

async fn hash_rate(practice: &PracticePeers<'_>) -> u64 {
    let mut total = 0;
    for peer in &practice.peers {
        total += peer.node.query(|state| state.mining()).await.unwrap().unwrap().tries_per_second;
    }
    total
}

async fn known_nodes(node: &Node) -> Vec<NodeId> {
    node.query(|state| state.addresses().map(|(_, id, _)| id).collect()).await.unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn handful_of_peers_shares_a_quarter_of_the_default_hash_rate() {
    let own = listening_node().spawn().await.unwrap();
    let mut practice = PracticePeers::new(plan(Transport::default()), &own);

    for _ in 0..MAX_PEERS {
        practice.add().await.unwrap();
        assert!((495..=500).contains(&hash_rate(&practice).await));
    }
    assert!(practice.add().await.unwrap_err().to_string().contains("5 practice peers already"));
    wait_for_peers(&own, MAX_PEERS).await;

    practice.remove(5).await;
    wait_for_peers(&own, MAX_PEERS - 1).await;
    assert_eq!(hash_rate(&practice).await, 500);
    assert_eq!(practice.add().await.unwrap(), (6, "p6".to_owned()));

    drop(practice);
    wait_for_peers(&own, 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn peer_is_refused_without_an_inbound_slot() {
    let own = listening_node().spawn().await.unwrap();
    let mut practice =
        PracticePeers::new(PracticePlan { max_inbound: 1, ..plan(Transport::default()) }, &own);

    practice.add().await.unwrap();
    assert!(practice.add().await.unwrap_err().to_string().contains("--max-inbound is 1"));
}

#[tokio::test(flavor = "multi_thread")]
async fn peer_and_friend_never_learn_of_each_other() {
    let own = listening_node().spawn().await.unwrap();
    let mut practice = PracticePeers::new(plan(Transport::default()), &own);
    practice.add().await.unwrap();
    wait_for_peers(&own, 1).await;

    // The second friend finds the first one, so addresses have gone around by then.
    let first = listening_node().bootstrap(own.address()).spawn().await.unwrap();
    wait_for_peers(&own, 2).await;
    let second = listening_node().bootstrap(own.address()).spawn().await.unwrap();
    wait_for_peers(&second, 2).await;

    let peer = &practice.peers[0].node;
    assert_eq!(peer.address(), None);
    assert_eq!(peer.peers().await.unwrap(), [own.id()]);
    assert_eq!(known_nodes(peer).await, [own.id()]);
    for node in [&own, &first, &second] {
        assert!(!known_nodes(node).await.contains(&peer.id()));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn peer_gets_coins_and_pays_the_user_over_the_transport_of_the_node() {
    for transport in [Transport::Plain, Transport::default()] {
        let own = listening_node().transport(transport).spawn().await.unwrap();
        let mut practice = PracticePeers::new(plan(transport), &own);
        practice.add().await.unwrap();

        let user = own.id().account();
        wait_until("the user is paid", async || {
            practice.take_turn().await.unwrap();
            let waiting = own.mempool().await.unwrap();
            let is_paid = waiting.iter().any(|payment| payment.transfer.to == user);
            if !waiting.is_empty() {
                own.mine_block().await.unwrap();
            }
            is_paid
        })
        .await;
    }
}
