use super::*;
use crate::state::limits::TREE_HEIGHTS;
use crate::testing::run::{Run, block};
use BlockPlace::{Branch, Shared, Stale};

/// Adds blocks on top of each other, and makes the last one the tip of the nodes. Their heights are
/// the last two digits of their numbers.
fn grow(tree: &mut BlockTree, parent: u64, numbers: impl IntoIterator<Item = u64>, nodes: &[u32]) {
    let mut last = parent;
    for number in numbers {
        tree.add(Block::numbered(number, block(last), number % 100), None);
        last = number;
    }
    nodes.iter().for_each(|node| tree.set_tip(*node, last % 100, block(last)));
    tree.tick();
}

/// The blocks that are not shared by all nodes.
fn places(tree: &BlockTree) -> Vec<(String, BlockPlace)> {
    let blocks = tree.output().into_iter().filter(|block| block.place != Shared);
    blocks.map(|block| (block.id, block.place)).collect()
}

fn named<const N: usize>(places: [(u64, BlockPlace); N]) -> Vec<(String, BlockPlace)> {
    places.map(|(number, place)| (number.to_string(), place)).to_vec()
}

#[test]
fn nodes_that_are_behind_are_on_the_same_branch() {
    let mut tree = BlockTree::default();
    grow(&mut tree, 0, 1..=3, &[0]);
    tree.set_tip(1, 1, block(1));
    tree.set_tip(3, 3, block(3));
    tree.set_tip(2, 0, block(0));
    assert_eq!(places(&tree), []);
    let blocks = tree.output();
    assert_eq!(
        blocks.iter().map(|block| block.parent).collect::<Vec<_>>(),
        [None, Some(0), Some(1)]
    );
    assert_eq!(
        blocks.iter().map(|block| &*block.tip_of).collect::<Vec<_>>(),
        [&[1][..], &[], &[0, 3]]
    );
}

#[test]
fn branch_ends_at_its_highest_tip() {
    let mut tree = BlockTree::default();
    grow(&mut tree, 0, 1..=2, &[0, 1, 2, 3]);
    grow(&mut tree, 2, [103], &[1]);
    grow(&mut tree, 2, [203, 204, 205], &[2]);
    tree.set_tip(3, 3, block(203));
    tree.set_tip(4, 77, block(77));
    assert_eq!(
        tree.branch_ends(),
        [(0, (5, true)), (1, (3, false)), (2, (5, true)), (3, (5, true))]
            .map(|(node, (height, is_shared))| (node, BranchEnd { height, is_shared }))
            .into(),
        "the chain of n4 is unknown"
    );
}

#[test]
fn branches_keep_their_numbers_until_they_end() {
    let mut tree = BlockTree::default();
    grow(&mut tree, 0, 1..=2, &[0, 1, 2, 3]);
    grow(&mut tree, 2, [103], &[1]);
    grow(&mut tree, 2, [203], &[2]);
    assert_eq!(places(&tree), named([(103, Branch(0)), (203, Branch(1))]), "n0 and n3 are behind");
    // The second branch becomes the longer one, and splits.
    grow(&mut tree, 203, [204, 205], &[2, 3]);
    grow(&mut tree, 204, [305], &[0]);
    let split =
        [(103, Branch(0)), (203, Branch(1)), (204, Branch(1)), (205, Branch(1)), (305, Branch(2))];
    assert_eq!(places(&tree), named(split));
    // The new part wins.
    grow(&mut tree, 305, [306], &[0, 2, 3]);
    let won = [
        (103, Branch(0)),
        (203, Branch(2)),
        (204, Branch(2)),
        (205, Stale),
        (305, Branch(2)),
        (306, Branch(2)),
    ];
    assert_eq!(places(&tree), named(won));
    // A new branch gets the free number.
    grow(&mut tree, 2, [403], &[3]);
    assert_eq!(places(&tree)[2], ("403".to_owned(), Branch(1)));
    // All nodes agree again, and then another fork begins.
    grow(&mut tree, 306, [], &[1, 3]);
    assert_eq!(places(&tree), named([(103, Stale), (403, Stale), (205, Stale)]));
    grow(&mut tree, 306, [507], &[1]);
    grow(&mut tree, 306, [607], &[2]);
    assert_eq!(places(&tree)[3..], named([(507, Branch(0)), (607, Branch(1))]));
}

#[test]
fn numbers_do_not_depend_on_snapshots() {
    let mut trees = [BlockTree::default(), BlockTree::default()];
    for (tree, has_snapshots) in trees.iter_mut().zip([true, false]) {
        for step in [2, 1, 3, 1, 2, 3, 2] {
            let height = tree.top + 1;
            let parent =
                tree.tips.get(&step).map_or(0, |(height, _)| u64::from(step) * 100 + height);
            tree.add(Block::numbered(parent + 1, block(parent), height), None);
            tree.set_tip(step, height, block(parent + 1));
            if has_snapshots {
                tree.output();
            }
        }
        tree.tick();
    }
    assert_eq!(trees[0].output(), trees[1].output());
}

#[test]
fn nodes_with_different_tips_are_on_branches_while_they_run() {
    let mut run = Run::new(3);
    run.mined(1_000, 0, 11, 1);
    run.mined(1_000, 1, 21, 1);
    let mut branches =
        |millis| run.snapshot(millis).nodes.iter().map(|node| node.branch).collect::<Vec<_>>();
    assert_eq!(branches(2_000), [Some(0), Some(1), None]);
    run.event(2_100, 0, Event::Stopped);
    let snapshot = run.snapshot(3_000);
    assert!(snapshot.nodes.iter().all(|node| node.branch.is_none()));
    assert_eq!(snapshot.chain.iter().map(|block| block.place).collect::<Vec<_>>(), [Stale, Shared]);
    run.event(3_100, 1, Event::Stopped);
    run.event(3_100, 2, Event::Stopped);
    assert!(
        run.snapshot(4_000).chain.iter().all(|block| block.place == Shared),
        "nothing is known without running nodes"
    );
}

#[test]
fn missing_parents_are_not_forks() {
    let mut tree = BlockTree::default();
    // Old recordings lack all parents.
    for height in 1..=9 {
        tree.add(Block::numbered(height, BlockId::default(), height), None);
    }
    tree.set_tip(0, 9, block(9));
    tree.set_tip(1, 8, block(8));
    tree.set_tip(2, 7, block(77));
    assert_eq!(places(&tree), []);
    // Missing parents alone are no fork, but two blocks of the same height are.
    grow(&mut tree, 0, [109], &[1]);
    assert_eq!(places(&tree).len(), 2);
}

#[test]
fn last_hundred_heights_are_kept() {
    let mut tree = BlockTree::default();
    for height in (1..=150).chain([152]) {
        tree.add(Block::numbered(height, block(height - 1), height), None);
        tree.set_tip(0, height.min(150), block(height.min(150)));
    }
    let heights =
        |tree: &BlockTree| tree.output().iter().map(|block| block.height).collect::<Vec<_>>();
    assert_eq!(heights(&tree), (51..=150).collect::<Vec<_>>(), "block 152 waits for its parent");
    tree.add(Block::numbered(999, block(49), 50), None);
    tree.set_tip(0, u64::MAX, block(3));
    tree.add(Block::numbered(4, block(3), u64::MAX), None);
    assert_eq!(heights(&tree), [u64::MAX]);
}

#[test]
fn many_side_blocks_do_not_displace_the_chain() {
    let mut tree = BlockTree::default();
    grow(&mut tree, 0, 1..=20, &[0]);
    for number in 0..10_000 {
        tree.add(Block::numbered(1_000 + number, block(number % 20), number % 20 + 1), None);
        assert!(tree.blocks.len() <= TREE_BLOCKS);
    }
    grow(&mut tree, 20, 21..=25, &[0]);
    let chain = tree.output().into_iter().filter(|block| block.place == Shared);
    assert!(chain.map(|block| block.height).eq(1..=25));
}

#[test]
fn thousand_branches_are_numbered() {
    let mut tree = BlockTree::default();
    grow(&mut tree, 0, 1..=90, &[]);
    for node in 0..1_000 {
        tree.add(Block::numbered(1_000 + u64::from(node), block(90), 91), None);
        tree.set_tip(node, 91, block(1_000 + u64::from(node)));
    }
    tree.tick();
    let blocks = tree.output();
    let numbers = blocks[90..].iter().map(|block| block.place);
    assert!(numbers.eq((0..1_000_u32).map(|node| Branch(node.min(255) as u8))));
}

#[test]
fn dropped_blocks_count_from_where_the_remaining_branches_split() {
    // Node 0 splits off at the start, and nodes 1 and 2 part after block 20.
    let number = |node: u32, height: u64| match height {
        0 => 0,
        1..=20 => u64::from(node.min(1)) * 1_000 + height,
        _ => u64::from(node) * 1_000 + height,
    };
    let mut tree = BlockTree::default();
    for height in 1..=TREE_HEIGHTS + 50 {
        for node in 0..3 {
            tree.add(
                Block::numbered(number(node, height), block(number(node, height - 1)), height),
                None,
            );
            tree.set_tip(node, height, block(number(node, height)));
        }
        tree.tick();
    }
    let dropped = |tree: &BlockTree| {
        tree.output().iter().filter_map(|block| Some(block.earlier?.count)).collect::<Vec<_>>()
    };
    assert_eq!(dropped(&tree), [50, 50, 50]);

    tree.remove_tip(0);
    assert_eq!(dropped(&tree), [30, 30]);

    // Node 1 is down while the next height is dropped.
    let top = TREE_HEIGHTS + 50;
    tree.remove_tip(1);
    tree.tick();
    tree.add(Block::numbered(number(2, top + 1), block(number(2, top)), top + 1), None);
    tree.set_tip(2, top + 1, block(number(2, top + 1)));
    tree.set_tip(1, top, block(number(1, top)));
    assert_eq!(dropped(&tree), [31, 31]);
}
