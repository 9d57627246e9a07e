//! Final blocks, and blocks on request.

use super::*;
use rumormill_node::chain::{BlockId, RefusalReason, SealKind, Tip};
use rumormill_node::proto::{
    self, Protocol, ProtocolContext, ProtocolFactories, Requested, SyncMode, SyncPhase,
};
use rumormill_node::testing::chain::{easy_spec, with_header};

/// Two chains with `common` blocks in common, and then these numbers of their own.
fn fork(common: usize, lengths: [usize; 2]) -> [Builder; 2] {
    let mut trunk = Builder::new(easy_spec());
    trunk.grow(common, 0);
    [1, 2].map(|miner| {
        let mut branch = trunk.clone();
        branch.grow(lengths[usize::from(miner) - 1], miner);
        branch
    })
}

fn fixed(peers: &[usize]) -> Config {
    Config { discovery: DiscoveryConfig::FIXED, ..config(peers, false) }
}

impl Net {
    /// A network whose clock is after the blocks of a chain.
    fn after(chain: &Builder) -> Self {
        let mut net = Self::new(easy_spec(), 1);
        net.sim
            .start_at(proto::Time::from_millis(chain.blocks.last().unwrap().header.time) + SECOND);
        net
    }

    /// Adds a node that has stored these chains, and has the last one as its main chain.
    fn add_with(&mut self, config: Config, chains: &[&Builder]) -> usize {
        let mut store = MemoryStore::new();
        for chain in chains {
            store
                .commit(&Batch::new(chain.blocks[1..].to_vec(), chain.tip(), chain.state.clone()))
                .unwrap();
        }
        self.sim.add(config, keys(self.sim.len()), Box::new(store)).unwrap()
    }

    fn tip(&self, index: usize) -> Tip {
        self.sim.node(index).unwrap().ledger().tip()
    }

    fn final_id(&self, index: usize) -> Option<BlockId> {
        self.sim.node(index).unwrap().ledger().final_block().map(|block| block.id)
    }

    fn order(&mut self, index: usize, command: Command) {
        self.sim.command(index, command);
        self.sim.run_for(10 * SECOND);
    }

    fn last<T>(&self, index: usize, find: impl Fn(&Event) -> Option<T>) -> Option<T> {
        self.events
            .lock()
            .unwrap()
            .iter()
            .rev()
            .filter(|event| event.node as usize == index)
            .find_map(|event| find(&event.event))
    }

    fn refusal(&self, index: usize) -> Option<(BlockId, RefusalReason)> {
        self.last(index, |event| {
            if let Event::DecisionRefused { refusal } = event {
                Some((refusal.id, refusal.reason))
            } else {
                None
            }
        })
    }
}

#[test]
fn node_moves_to_a_lighter_final_block_and_stays_there_after_a_restart() {
    let [heavy, light] = fork(3, [40, 5]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light]);
    net.add_with(fixed(&[0]), &[&heavy]);
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.tip(0).id, heavy.tip());

    // The first has validated the branch. The second has never seen it, and no peer announces it.
    let id = light.blocks[6].id();
    net.order(0, Command::Finalize(id));
    assert_eq!(
        (net.tip(0).id, net.final_id(0), net.tip(1).id),
        (light.tip(), Some(id), heavy.tip())
    );
    net.sim.kill(0);
    net.sim.restart(0).unwrap();
    net.sim.run_for(30 * SECOND);
    assert_eq!((net.tip(0).id, net.final_id(0)), (light.tip(), Some(id)));
    net.order(1, Command::Finalize(id));
    assert_eq!((net.tip(1).id, net.final_id(1)), (light.tip(), Some(id)));
    net.assert_no_penalties();
}

#[test]
fn finality_is_reported_once_a_full_disk_has_room_again() {
    let [chain, _] = fork(3, [0, 0]);
    let mut net = Net::after(&chain);
    net.add_with(fixed(&[]), &[&chain]);
    net.sim.set_disk_full(0, true);
    net.order(0, Command::Finalize(chain.blocks[2].id()));
    net.order(0, Command::Finalize(chain.tip()));
    assert_eq!(net.count(|event| matches!(event, Event::Finalized { .. })), 0);

    net.sim.set_disk_full(0, false);
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.count(|event| matches!(event, Event::Finalized { .. })), 2);
}

#[test]
fn block_that_a_peer_keeps_beside_its_chain_is_fetched() {
    let [heavy, light] = fork(3, [40, 5]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&heavy]);
    net.add_with(fixed(&[0]), &[&heavy]);
    net.order(0, Command::Finalize(light.tip()));
    assert_eq!((net.final_id(0), net.refusal(0)), (None, None), "it waits");
    // This one leaves the light branch before the first node meets it.
    net.add_with(fixed(&[1]), &[&light]);
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.tip(2).id, heavy.tip());
    net.order(2, Command::Connect(Simulation::address(0)));
    assert_eq!((net.tip(0).id, net.final_id(0)), (light.tip(), Some(light.tip())));
    net.assert_no_penalties();
}

#[test]
fn rival_of_a_final_block_is_refused() {
    let [heavy, light] = fork(3, [4, 2]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light]);
    net.order(0, Command::Finalize(light.blocks[4].id()));
    net.add_with(fixed(&[0]), &[&heavy]);
    net.order(0, Command::Finalize(heavy.tip()));
    assert_eq!(net.refusal(0), Some((heavy.tip(), RefusalReason::Rival)));
    net.order(0, Command::RequestBlock(Some(light.blocks[3].id())));
    assert_eq!(net.refusal(0), Some((light.blocks[3].id(), RefusalReason::Rival)));
    net.order(0, Command::Finalize(light.blocks[2].id()));
    assert_eq!(
        (net.tip(0).id, net.final_id(0)),
        (light.tip(), Some(light.blocks[4].id())),
        "an earlier block is final already"
    );
    assert_eq!(net.count(|event| matches!(event, Event::Finalized { .. })), 1);
}

#[test]
fn invalid_block_is_refused() {
    let [heavy, mut light] = fork(3, [4, 1]);
    let invalid = with_header(&light.blocks.pop().unwrap(), |header| header.state_root.0[0] ^= 1);
    light.blocks.push(Arc::clone(&invalid));
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light, &heavy]);
    net.order(0, Command::Finalize(invalid.id()));
    assert_eq!(
        (net.refusal(0), net.tip(0).id),
        (Some((invalid.id(), RefusalReason::Invalid)), heavy.tip())
    );
}

#[test]
fn rival_branch_is_not_downloaded_again_and_again() {
    let [heavy, light] = fork(3, [300, 2]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light]);
    net.order(0, Command::Finalize(light.tip()));
    net.add_with(Config { mining: Some(Mining { tries_per_second: 1 }), ..fixed(&[0]) }, &[&heavy]);
    let received = |net: &mut Net| {
        net.sim.run_for(60 * SECOND);
        net.sim.read(0, proto::Counters::Traffic);
        net.last(0, |event| {
            if let Event::TrafficStats { peers, .. } = event {
                Some(peers[0].bytes_in)
            } else {
                None
            }
        })
        .unwrap()
    };
    let (first, height) = (received(&mut net), net.tip(1).height);
    let (more, blocks) = (received(&mut net) - first, net.tip(1).height - height);
    assert!(blocks >= 5 && more < 5_000 + blocks * 1_000, "{more} bytes for {blocks} blocks");
    assert_eq!(
        net.count(|event| matches!(event, Event::RequestSent { request: Requested::Block(_), .. })),
        0
    );
    assert_eq!(
        net.last(0, |event| if let Event::Sync { phase, .. } = event {
            Some(*phase)
        } else {
            None
        }),
        Some(SyncPhase::Synced)
    );
    assert_eq!(net.sim.node(0).unwrap().ledger().headers(), light.blocks.len());
    net.assert_no_penalties();

    // The peer comes over, and gets ahead unseen.
    net.order(1, Command::Finalize(light.tip()));
    net.sim.run_for(60 * SECOND);
    settle(&mut net);
    assert!(net.tip(0).height > 5);
}

/// The first full answer to a locator then has only known headers.
#[test]
fn fork_that_is_deeper_than_a_message_of_headers_is_found() {
    let [heavy, light] = fork(2_200, [2_110, 2_100]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light]);
    net.add_with(fixed(&[0]), &[&heavy]);
    settle(&mut net);
    assert_eq!(net.tip(0).id, heavy.tip());
}

#[test]
fn snapshot_does_not_skip_a_block_that_is_to_become_final() {
    let [chain, _] = fork(1_300, [0, 0]);
    for (height, uses_snapshot) in [(10, false), (1_299, true)] {
        let mut net = Net::after(&chain);
        // Only a node that has validated the chain has its snapshot.
        net.add_with(fixed(&[]), &[&chain]);
        net.add(fixed(&[0]));
        settle(&mut net);
        let sync = proto::SyncConfig { mode: SyncMode::Snapshot, ..proto::SyncConfig::default() };
        let new = net.add(Config { sync, ..fixed(&[1]) });
        net.order(new, Command::Finalize(chain.blocks[height].id()));
        settle(&mut net);
        assert_eq!(net.final_id(new), Some(chain.blocks[height].id()));
        assert_eq!(
            net.count(|event| matches!(
                event,
                Event::RequestSent { request: Requested::State(_), .. }
            )) > 0,
            uses_snapshot
        );
    }
}

#[test]
fn requested_block_has_the_named_parent_and_any_kind_of_seal() {
    for seal in [SealKind::Work, SealKind::Space, SealKind::Clock] {
        let initial_difficulty = if seal == SealKind::Space { Mining::DEFAULT_TRIES } else { 1 };
        let mut net = Net::new(
            Arc::new(ChainSpec {
                seal,
                initial_difficulty,
                block_time_ms: 500,
                ..ChainSpec::lab()
            }),
            1,
        );
        net.add(fixed(&[]));
        net.add(fixed(&[0]));
        let built = |net: &Net, index| {
            net.last(
                index,
                |event| if let Event::BlockBuilt { id, .. } = event { Some(*id) } else { None },
            )
        };
        net.order(0, Command::RequestBlock(None));
        let first = built(&net, 0).unwrap();
        (0..2).for_each(|_| net.order(0, Command::RequestBlock(None)));
        net.order(0, Command::RequestBlock(Some(first)));
        let beside = built(&net, 0).unwrap();
        assert_eq!(
            (net.tip(1).height, net.sim.block(0, &beside).unwrap().header.parent),
            (3, first),
            "{seal:?}"
        );
        let mined =
            net.last(
                0,
                |event| if let Event::BlockMined { id, .. } = event { Some(*id) } else { None },
            );
        assert_eq!(mined, Some(beside), "it is reported before others can fetch it");
        // The other node has to fetch this parent.
        net.order(1, Command::RequestBlock(Some(beside)));
        let last = built(&net, 1).unwrap();
        net.order(0, Command::Finalize(last));
        assert_eq!(
            (net.tip(0).id, net.sim.block(0, &last).unwrap().header.parent),
            (last, beside),
            "{seal:?}"
        );
        net.assert_no_penalties();
    }
}

#[test]
fn fetched_block_is_validated_and_changes_nothing() {
    let [heavy, light] = fork(3, [9, 5]);
    let mut net = Net::after(&heavy);
    net.add_with(fixed(&[]), &[&light]);
    net.add_with(fixed(&[0]), &[&heavy]);
    for id in [light.tip(), heavy.blocks[1].id()] {
        net.order(1, Command::FetchBlock(id));
        assert_eq!(
            net.last(1, |event| if let Event::BlockFetched { id, .. } = event {
                Some(*id)
            } else {
                None
            }),
            Some(id)
        );
    }
    assert_eq!((net.tip(1).id, net.final_id(1)), (heavy.tip(), None));
    net.order(1, Command::Finalize(heavy.tip()));
    net.order(1, Command::FetchBlock(light.tip()));
    assert_eq!(net.refusal(1), Some((light.tip(), RefusalReason::Rival)));
}

/// The nodes take turns: each builds on the last final block, and tells all to make its block
/// final.
struct RoundRobin {
    position: u64,
}

impl RoundRobin {
    const NODES: u64 = 4;
}

impl Protocol for RoundRobin {
    fn name(&self) -> &'static str {
        "round-robin"
    }

    fn on_start(&mut self, cx: &mut ProtocolContext<'_>) {
        if self.position == 0 {
            cx.set_timer(SECOND, 0);
        }
    }

    fn on_timer(&mut self, cx: &mut ProtocolContext<'_>, _: u64) {
        let parent = cx.ledger().final_block().map(|block| block.id);
        cx.request_block(parent);
    }

    fn on_block_built(&mut self, cx: &mut ProtocolContext<'_>, id: BlockId, _: u64) {
        cx.publish("block", id.0.to_vec());
        cx.finalize(id);
    }

    fn on_published(
        &mut self,
        cx: &mut ProtocolContext<'_>,
        _: rumormill_node::chain::NodeId,
        _: &str,
        data: &[u8],
    ) {
        cx.finalize(BlockId(data.try_into().unwrap()));
    }

    fn on_final(&mut self, cx: &mut ProtocolContext<'_>, _: BlockId, height: u64) {
        if height % Self::NODES == self.position {
            cx.set_timer(SECOND / 2, 0);
        }
    }
}

#[test]
fn chain_runs_on_requested_blocks_alone() {
    let mut net = Net::new(spec(1), 1);
    for index in 0..RoundRobin::NODES as usize {
        net.sim.add_stopped(
            fixed(&[index.saturating_sub(1)][..index.min(1)]),
            keys(index),
            Box::new(MemoryStore::new()),
        );
        net.sim.set_behavior(
            index,
            ProtocolFactories::default()
                .with(move || RoundRobin { position: index as u64 })
                .behavior(None),
        );
        net.sim.restart(index).unwrap();
    }
    net.sim.run_for(20 * SECOND);
    let to = AccountId([9; 32]);
    net.sim.command(3, Command::Transfer { to, amount: 5, fee: 1 });
    net.sim.run_for(280 * SECOND);
    for node in net.sim.nodes() {
        let ledger = node.ledger();
        assert!(ledger.final_block().unwrap().height > 400, "{:?}", ledger.final_block());
        assert_eq!(ledger.state().get(&to).map(|account| account.balance), Some(5));
        assert!(
            ledger.difficulty() < 10 * ledger.spec().initial_difficulty,
            "{}",
            ledger.difficulty()
        );
    }
    assert_eq!(
        net.count(|event| matches!(event, Event::Reorg { .. } | Event::DecisionRefused { .. })),
        0
    );
    net.assert_no_penalties();
}
