//! A miner does the same on sockets and in the simulation.

use rumormill_node::chain::{Block, ChainSpec, Seal, SealKind, Stream};
use rumormill_node::proto::{Command, Config, Mining};
use rumormill_node::sim::Simulation;
use rumormill_node::store::MemoryStore;
use rumormill_node::testing::nodes::{Lab, keys};
use std::sync::Arc;
use std::time::Duration;

const BLOCKS: u64 = 40;
/// Tries per second, of which a quarter are entries of the plot.
const RATE: u64 = 200;
const ENTRIES: u64 = 50;

fn config() -> Config {
    Config {
        mining: Some(Mining { tries_per_second: RATE }),
        plot_divisor: RATE / ENTRIES,
        ..Config::default()
    }
}

/// The first blocks of the same miner on both drivers. With `begins_with_request`, its first job is
/// a block on request.
async fn mine_on_both(spec: ChainSpec, begins_with_request: bool) -> [Vec<Arc<Block>>; 2] {
    let first_config = || Config {
        bootstrap: Vec::from_iter(begins_with_request.then_some(([127, 0, 0, 1], 1).into())),
        ..config()
    };
    let commands = || begins_with_request.then_some(Command::MineBlock);

    let mut sim = Simulation::new(Arc::new(spec.clone()), 1);
    sim.add(first_config(), keys(1), Box::new(MemoryStore::new())).unwrap();
    commands().into_iter().for_each(|command| sim.command(0, command));
    sim.run_for(Duration::from_secs(60));
    let simulated = (1..=BLOCKS)
        .map(|height| {
            sim.block(0, &sim.node(0).unwrap().ledger().at_height(height).unwrap()).unwrap()
        })
        .collect();

    let (node, events) = Lab::on(spec, 1).start_with(1, first_config()).await;
    commands().into_iter().for_each(|command| node.command(command));
    events.reaches_height(BLOCKS).await;
    let mut real = Vec::new();
    for height in 1..=BLOCKS {
        let id = node.query(move |state| state.ledger().at_height(height)).await.unwrap().unwrap();
        real.push(node.block(id).await.unwrap().unwrap());
    }
    node.stop().await.unwrap();
    [simulated, real]
}

fn stream(seal: SealKind, initial_difficulty: u64) -> Stream {
    Stream { seal, block_time_ms: 50, initial_difficulty, reward: 1, max_transactions: 10 }
}

fn spec(first: Stream, more_streams: Vec<Stream>) -> ChainSpec {
    let Stream { seal, block_time_ms, initial_difficulty, .. } = first;
    ChainSpec {
        seal,
        block_time_ms,
        initial_difficulty,
        more_streams,
        constant_difficulty: true,
        ..ChainSpec::lab()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn miners_that_wait_take_the_same_turns() {
    let (space, clock) = (stream(SealKind::Space, ENTRIES), stream(SealKind::Clock, 1));
    for spec in [spec(space, Vec::new()), spec(clock, Vec::new()), spec(space, vec![clock])] {
        let plans = mine_on_both(spec, false).await.map(|blocks| {
            blocks.iter().map(|block| (block.header.stream, block.header.seal)).collect::<Vec<_>>()
        });
        assert_eq!(plans[0], plans[1]);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn streams_with_proof_of_work_share_the_tries() {
    let work = stream(SealKind::Work, RATE / 40);
    for blocks in
        mine_on_both(spec(work, vec![Stream { initial_difficulty: u64::MAX, ..work }; 3]), false)
            .await
    {
        // The blocks take 3.9 s on average, and would take 1 s with all tries. A busy machine only
        // takes longer.
        let time = blocks[blocks.len() - 1].header.time - blocks[0].header.time;
        assert!(time >= 1_500 && blocks.iter().all(|block| block.header.stream == 0), "{time} ms");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn block_on_request_does_not_enlarge_the_plot() {
    for blocks in mine_on_both(
        spec(stream(SealKind::Work, 100_000), vec![stream(SealKind::Space, ENTRIES)]),
        true,
    )
    .await
    {
        let entries: Vec<_> = blocks
            .iter()
            .filter_map(|block| {
                if let Seal::Space { index } = block.header.seal { Some(index) } else { None }
            })
            .collect();
        assert!(entries.len() > 5 && entries.iter().all(|index| *index < ENTRIES), "{entries:?}");
    }
}
