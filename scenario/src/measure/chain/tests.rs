use super::history::MAX_BLOCKS;
use super::miners::MinedBlocks;
use crate::measure::RunFacts;
use crate::preset::Plan;
use rumormill_node::chain::{BlockId, NodeId};
use rumormill_node::proto::{Event, NodeEvent, Time};

const ADVERSARY: u8 = 3;
const REWARD: u64 = 10;

pub(super) fn id(branch: u8, height: u64) -> BlockId {
    let mut id = [branch; 32];
    id[8..16].copy_from_slice(&height.to_be_bytes());
    BlockId(id)
}

/// Three honest nodes and an adversary. A branch has the number of its miner.
struct Run(RunFacts);

impl Run {
    fn new() -> Self {
        let plan = Plan { count: 4, adversaries: [ADVERSARY.into()].into(), ..Plan::default() };
        let mut run = Self(RunFacts::new(&plan, Time(0)));
        for node in 0..4 {
            run.event(
                node,
                Event::Started {
                    id: NodeId([node; 32]),
                    height: 0,
                    tip: id(0, 0),
                    balance: 0,
                    max_peers: 8,
                    mining: None,
                    rules: None,
                },
            );
        }
        run
    }

    fn event(&mut self, node: u8, event: Event) {
        self.0.on_event(&NodeEvent { at: Time(0), node: node.into(), event });
    }

    fn adopt(&mut self, node: u8, branch: u8, height: u64) {
        self.event(
            node,
            Event::TipChanged { id: id(branch, height), height, balance: 0, transactions: 0 },
        );
    }

    /// A node extends its tip.
    fn mine(&mut self, node: u8, count: u64) {
        for _ in 0..count {
            let own = &self.0.network.nodes[usize::from(node)];
            let parent = own.tip;
            let height = own.height + 1;
            let id = id(node, height);
            self.event(
                node,
                Event::BlockMined {
                    id,
                    parent,
                    height,
                    transactions: 0,
                    size: 1,
                    difficulty: 1,
                    reward: REWARD,
                    stream: 0,
                    header: None,
                },
            );
            self.adopt(node, node, height);
        }
    }

    /// Checks how many blocks of the main chain each node has, according to both the miners and the
    /// tree.
    #[track_caller]
    fn assert_main_chain(&self, expected: [u64; 4]) {
        let credited = [0, 1, 2, 3]
            .map(|node| self.0.miners.counts.get(&node).map_or(0, |count| count.on_main_chain));
        assert_eq!(credited, expected);

        let mut in_tree = [0; 4];
        for (.., place, block) in self.0.block_history.blocks(&self.0.tips()) {
            in_tree[block.miner as usize] += u64::from(place == "main");
        }
        assert_eq!(in_tree, expected);
    }
}

#[test]
fn longer_branch_replaces_the_main_chain() {
    let mut run = Run::new();
    run.mine(0, 2);
    run.adopt(1, 0, 1);
    run.mine(1, 3);

    run.assert_main_chain([1, 3, 0, 0]);
    assert_eq!(run.0.miners.counts[&0], MinedBlocks { all: 2, on_main_chain: 1, revenue: REWARD });
    assert_eq!(run.0.miners.stale_rate(), Some(0.2));
    assert_eq!(
        [1, 0].map(|fork| run.0.block_history.first_miner_above(fork, id(1, 4))),
        [Some(1), Some(0)]
    );
}

#[test]
fn most_nodes_decide_between_equal_branches() {
    let mut run = Run::new();
    run.mine(0, 1);
    run.mine(1, 1);

    run.adopt(2, 0, 1);
    run.assert_main_chain([1, 0, 0, 0]);
    run.adopt(2, 1, 1);
    run.assert_main_chain([0, 1, 0, 0]);
}

#[test]
fn secret_blocks_count_only_for_the_adversary_share() {
    let mut run = Run::new();
    run.mine(0, 2);
    run.adopt(ADVERSARY, 0, 1);
    run.mine(ADVERSARY, 3);
    run.assert_main_chain([2, 0, 0, 0]);
    assert_eq!(run.0.chain_growth(), 2);
    assert_eq!(run.0.adversary_share(), Some(0.75));

    run.adopt(0, ADVERSARY, 4);
    run.assert_main_chain([1, 0, 0, 3]);
}

#[test]
fn chain_outlives_the_last_node() {
    let mut run = Run::new();
    run.mine(0, 2);
    for node in 0..4 {
        run.event(node, Event::Stopped);
    }
    run.assert_main_chain([2, 0, 0, 0]);
}

#[test]
fn blocks_of_a_guest_add_to_the_growth_and_hide_no_stale_ones() {
    let mut run = Run::new();
    run.mine(1, 1);
    run.mine(0, 2);
    run.adopt(0, 9, 4);
    run.mine(0, 1);

    run.assert_main_chain([3, 0, 0, 0]);
    assert_eq!(run.0.chain_growth(), 5);
    assert_eq!(run.0.miners.stale_blocks(), 1);
}

#[test]
fn block_may_be_reported_after_its_child() {
    let mut run = Run::new();
    run.adopt(1, 0, 1);
    run.mine(1, 1);
    run.mine(0, 1);
    run.assert_main_chain([1, 1, 0, 0]);
}

#[test]
fn blocks_of_the_warm_up_do_not_count_when_they_are_published_later() {
    let mut run = Run::new();
    run.mine(0, 1);
    run.mine(ADVERSARY, 3);
    run.0.end_warm_up();
    run.adopt(0, ADVERSARY, 3);
    run.mine(0, 2);

    assert_eq!(run.0.chain_growth(), 2);
    assert_eq!(run.0.miners.chain_length(), 2);
}

#[test]
fn dead_miner_loses_a_branch_that_is_longer_than_the_index() {
    let rounds = MAX_BLOCKS as u64 + 1;
    let mut run = Run::new();
    run.mine(0, 1);
    run.adopt(1, 0, 1);
    for _ in 0..rounds {
        run.mine(0, 2);
        run.mine(1, 1);
    }
    assert!(run.0.block_history.blocks.len() <= MAX_BLOCKS);
    assert_eq!(run.0.miners.counts[&0].on_main_chain, 2 * rounds + 1);

    run.0.set_down(0);
    assert_eq!(
        run.0.miners.counts[&0],
        MinedBlocks { all: 2 * rounds + 1, on_main_chain: 1, revenue: REWARD }
    );
    assert_eq!(run.0.miners.counts[&1].on_main_chain, rounds);
    assert_eq!(run.0.chain_growth(), rounds + 1);
}

#[test]
fn block_beside_a_preloaded_chain_is_stale() {
    let mut run = Run::new();
    run.0.block_history.on_first_start(100);
    run.adopt(0, 0, 100);
    run.mine(1, 1);
    run.mine(0, 2);

    run.assert_main_chain([2, 0, 0, 0]);
    assert_eq!(run.0.chain_growth(), 2);
}
