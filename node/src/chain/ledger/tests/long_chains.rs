//! What only happens on long chains, with small limits.

use super::*;
use crate::chain::Transfer;
use crate::chain::limits::LOAD_BATCH;

/// A chain with a payment to a new account in every third block.
fn busy_chain(blocks: u64) -> Builder {
    let mut builder = Builder::new(easy_spec());
    for height in 0..blocks {
        let to = AccountId([(height / 3) as u8 + 10; 32]);
        let payment = || Transfer { to, ..pay(0, height / 3, 5, 1).transfer }.sign(&keys(0));
        builder.mine((height % 3 == 0).then(payment).into_iter().collect(), 1);
    }
    builder
}

/// A node that has restarted with this chain, and has its blocks from a height on.
fn restarted(chain: &Builder, first_block: u64) -> Node {
    let headers = chain.blocks[1..].iter().map(|block| block.header).collect();
    let stored = Stored { first_block, ..Stored::new(headers, chain.tip(), chain.state.clone()) };
    let store = chain.blocks[first_block as usize..]
        .iter()
        .map(|block| (block.id(), Arc::clone(block)))
        .collect();
    Node { ledger: Ledger::restore(easy_spec(), stored).unwrap(), store, ..Node::new(easy_spec()) }
}

/// Whether the node follows a longer branch that begins after this height.
fn follows_reorg(node: &mut Node, chain: &Builder, height: usize) -> bool {
    let mut fork = chain.fork_at(height);
    fork.grow(chain.blocks.len() - height, 2);
    node.add(&fork.blocks[height + 1..]);
    node.ledger.tip().id == fork.tip() && node.ledger.state().root() == fork.state.root()
}

#[test]
fn pruned_node_follows_any_reorg_within_its_blocks_after_a_restart() {
    let chain = busy_chain(400);
    assert!(follows_reorg(&mut restarted(&chain, 101), &chain, 100));
    assert!(!follows_reorg(&mut restarted(&chain, 102), &chain, 100));
}

#[test]
fn reorg_after_a_restart_reads_only_the_blocks_that_it_removes() {
    let chain = busy_chain(400);
    let mut node = restarted(&chain, 1);
    let mut fork = chain.fork_at(300);
    fork.grow(101, 2);

    // All bodies are there at once, or the node would compute snapshots while it waits for them.
    node.headers(&fork.blocks[301..]);
    for block in &fork.blocks[301..] {
        node.ledger.insert_body(block.id(), Arc::clone(block));
    }
    node.run();
    assert_eq!(node.ledger.tip().id, fork.tip());
    assert_eq!(node.until_reorg, (100, 0));
}

#[test]
fn block_that_the_store_has_lost_leaves_the_replay() {
    let chain = busy_chain(400);
    let mut node = restarted(&chain, 1);
    node.store.remove(&chain.blocks[350].id());
    assert!(follows_reorg(&mut node, &chain, 300));
    assert_eq!(node.replays, 300);
    assert!(node.loads <= 350 + LOAD_BATCH, "{}", node.loads);
}

#[test]
fn replay_goes_on_however_long_it_has_waited_for_a_block() {
    let mut chain = Builder::new(easy_spec());
    chain.grow(400, 1);
    let mut node = Node::new(easy_spec());
    node.ledger.bodies.set_limits(50, usize::MAX);
    node.add(&chain.blocks[1..]);

    // Neither replaying from below the fork nor undoing from above it is possible.
    for height in [198, 204] {
        node.store.remove(&chain.blocks[height].id());
    }
    let mut fork = chain.fork_at(203);
    fork.grow(350, 2);
    node.headers(&fork.blocks[204..]);
    node.add(&fork.blocks[204..=204]);
    chain.grow(100, 1);
    node.add(&chain.blocks[401..]);
    assert_eq!(node.ledger.tip().id, chain.tip());

    node.add(&chain.blocks[198..=198]);
    node.add(&fork.blocks[204..]);
    assert_eq!(node.ledger.tip().id, fork.tip());
}

#[test]
fn only_the_best_branch_may_exceed_the_limit_in_a_search_for_a_snapshot() {
    let mut chain = Builder::new(easy_spec());
    let mut rival = chain.clone();
    chain.grow(50, 1);
    rival.grow(21, 2);

    let mut node = Node::new(easy_spec());
    node.ledger.set_snapshot_search(true);
    node.ledger.header_limit = 20;
    node.headers(&chain.blocks[1..]);
    node.headers(&rival.blocks[1..21]);
    assert!(!node.ledger.exceeds_limit(1));
    node.headers(&rival.blocks[21..]);
    assert!(node.ledger.exceeds_limit(1));

    node.ledger.prune([chain.tip()]);
    assert!(!node.ledger.exceeds_limit(1));
}

#[test]
fn search_that_ends_without_a_snapshot_keeps_its_headers_and_limits_further_ones() {
    let mut chain = Builder::new(easy_spec());
    chain.grow(71, 1);

    let mut node = Node::new(easy_spec());
    node.ledger.set_snapshot_search(true);
    node.headers(&chain.blocks[1..=50]);
    node.ledger.set_snapshot_search(false);
    node.ledger.header_limit = 20;

    node.headers(&chain.blocks[51..=70]);
    assert!(!node.ledger.exceeds_limit(1));
    node.headers(&chain.blocks[71..]);
    assert!(node.ledger.exceeds_limit(1));
}

#[test]
fn blocks_of_all_branches_are_found_by_their_short_ids() {
    let chain = busy_chain(100);
    let mut rival = chain.fork_at(50);
    rival.grow(10, 2);

    let mut node = Node::new(easy_spec());
    node.add(&chain.blocks[1..]);
    node.headers(&rival.blocks[51..]);
    for block in chain.blocks.iter().chain(&rival.blocks) {
        let short = u32::from_str_radix(&block.id().short(), 16).unwrap();
        assert_eq!(node.ledger.with_short_id(short), [block.id()]);
        assert_eq!(node.ledger.with_short_id(short ^ 1), []);
    }
}

#[test]
fn history_needs_only_blocks_with_payments_since_the_account_was_new() {
    let chain = busy_chain(300);
    let mut node = Node::new(easy_spec());
    node.add(&chain.blocks[1..]);
    let heights = |account| {
        node.ledger
            .blocks_concerning(account, u64::MAX)
            .map(|(height, _)| height)
            .collect::<Vec<_>>()
    };

    assert_eq!(heights(AccountId([10 + 97; 32])), [298, 295, 292], "it was paid in block 292");
    assert_eq!(heights(AccountId([200; 32])), [] as [u64; 0]);
    assert_eq!(heights(keys(0).account_id()).len(), 100);
    assert_eq!(heights(AccountId([1; 32])).len(), 300, "it has mined them");
}
