//! Restoring a ledger, loading bodies, and evicting them from memory.

use super::*;
use crate::chain::{RestoreError, Stored};

#[test]
fn ledger_is_restored_from_stored_headers() {
    let mut a = Builder::new(easy_spec());
    a.grow(40, 1);
    let mut b = a.fork_at(30);
    b.grow(15, 2);
    let headers =
        |blocks: &[Arc<Block>]| blocks.iter().map(|block| block.header).collect::<Vec<_>>();
    let stored: BTreeMap<_, _> =
        a.blocks.iter().chain(&b.blocks).map(|block| (block.id(), Arc::clone(block))).collect();
    let ledger = Ledger::restore(
        easy_spec(),
        Stored::new(headers(&a.blocks[1..]), a.tip(), a.state.clone()),
    )
    .unwrap();
    assert_eq!(ledger.tip().id, a.tip());
    assert_eq!(ledger.state().root(), a.state.root());
    assert!(a.blocks.iter().all(|block| ledger.has_body(&block.id())));
    let mut node = Node { ledger, store: stored.clone(), ..Node::new(easy_spec()) };
    node.run();
    assert!(node.connected.is_empty() && node.loads == 0);
    // A reorg undoes blocks, and replays none.
    node.add(&b.blocks[31..]);
    assert_eq!(node.ledger.tip().id, b.tip());
    assert_eq!((node.replays, node.reorgs().len()), (0, 1));

    // Stored blocks of a heavier branch are validated.
    let all = [headers(&a.blocks[1..]), headers(&b.blocks[31..])].concat();
    let ledger =
        Ledger::restore(easy_spec(), Stored::new(all.clone(), a.tip(), a.state.clone())).unwrap();
    let mut node = Node { ledger, store: stored, ..Node::new(easy_spec()) };
    node.run();
    assert_eq!(node.ledger.tip().id, b.tip());

    let genesis = a.blocks[0].id();
    let empty = Ledger::restore(
        easy_spec(),
        Stored::new(Vec::new(), genesis, Builder::new(easy_spec()).state),
    )
    .unwrap();
    assert_eq!(empty.tip().height, 0);
    let restore = |headers: Vec<Header>, tip, state: &LedgerState| {
        Ledger::restore(easy_spec(), Stored::new(headers, tip, state.clone())).err()
    };
    let damaged = |error| matches!(error, Some(RestoreError::Damaged(_)));
    assert!(damaged(restore(all.clone(), b.tip(), &a.state)));
    assert!(damaged(restore(all.clone(), BlockId([1; 32]), &a.state)));
    let mut gap = headers(&a.blocks[1..]);
    gap.remove(7);
    assert!(damaged(restore(gap, a.tip(), &a.state)));
    let mut twice = headers(&a.blocks[1..]);
    twice.insert(9, twice[8]);
    assert!(damaged(restore(twice, a.tip(), &a.state)));
    let mut high = headers(&a.blocks[1..]);
    high[39].height = u64::MAX;
    assert!(damaged(restore(high, a.tip(), &a.state)));
    let other = Builder::new(Arc::new(ChainSpec { reward: 51, ..(*easy_spec()).clone() }));
    let wrong_genesis = |error| matches!(error, Some(RestoreError::WrongGenesis { .. }));
    assert!(wrong_genesis(
        Ledger::restore(Arc::clone(&other.spec), Stored::new(all, a.tip(), a.state.clone())).err()
    ));
    assert!(wrong_genesis(restore(Vec::new(), other.tip(), &other.state)));
}

#[test]
fn requested_body_is_wanted_again_when_its_request_ends() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(5, 1);
    let mut node = Node::new(easy_spec());
    node.headers(&builder.blocks[1..]);
    let id = ids(&builder.blocks);
    let wanted = |node: &Node| {
        let branch = node.ledger.branches().next().unwrap();
        branch.wanted_bodies(4).map(|(id, _)| id).collect::<Vec<_>>()
    };
    node.ledger.set_requested(&id[2], true);
    assert_eq!(wanted(&node), [id[1], id[3], id[4]]);
    assert_eq!(node.ledger.missing_bodies(4, 100), id[1..5]);
    node.ledger.set_requested(&id[2], false);
    assert_eq!(wanted(&node), id[1..5]);
}

#[test]
fn bodies_missing_in_the_store_are_requested() {
    let mut a = Builder::new(easy_spec());
    a.grow(200, 1);
    let mut b = a.fork_at(83);
    b.grow(120, 2);
    let mut node = Node::new(easy_spec());
    node.ledger.bodies.set_limits(20, usize::MAX);
    node.add(&a.blocks[1..]);
    let kept = std::mem::take(&mut node.store);
    node.add(&b.blocks[84..]);
    assert_eq!(node.ledger.tip().id, a.tip(), "the replay needs missing bodies");
    loop {
        let missing = node.ledger.missing_bodies(10, 10);
        if missing.is_empty() {
            break;
        }
        for id in missing {
            let found = kept.get(&id).or_else(|| b.blocks.iter().find(|block| block.id() == id));
            node.ledger.insert_body(id, Arc::clone(found.unwrap()));
        }
        node.run();
    }
    assert_eq!(node.ledger.tip().id, b.tip());
    assert!(node.replays > 0);
}

#[test]
fn bodies_stay_in_memory_until_they_are_stored() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(60, 1);
    let mut node = Node::new(easy_spec());
    node.ledger.bodies.set_limits(10, usize::MAX);
    node.headers(&builder.blocks[1..]);
    for block in &builder.blocks[1..] {
        assert!(node.ledger.insert_body(block.id(), Arc::clone(block)));
        let Need::Validate(job) = node.ledger.next_need() else { panic!("expected a job") };
        assert!(matches!(node.ledger.connect(&job.run()), Connected::Tip { .. }));
    }
    assert!(builder.blocks.iter().all(|block| node.ledger.body(&block.id()).is_some()));
    builder.blocks[1..].iter().for_each(|block| node.ledger.stored(&block.id()));
    builder.grow(1, 1);
    node.add(&builder.blocks[61..]);
    assert!(node.ledger.bodies.len() <= 11, "{}", node.ledger.bodies.len());
    assert!(builder.blocks.iter().all(|block| node.ledger.has_body(&block.id())));
}

#[test]
fn validation_waits_while_too_much_is_not_stored() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(60, 1);
    let mut node = Node::new(easy_spec());
    node.ledger.bodies.set_limits(usize::MAX, 20 * builder.blocks[1].size());
    node.headers(&builder.blocks[1..]);
    let mut validate = |blocks: &[Arc<Block>]| {
        for block in blocks {
            node.ledger.insert_body(block.id(), Arc::clone(block));
            let Need::Validate(job) = node.ledger.next_need() else { break };
            node.ledger.connect(&job.run());
        }
        let height = node.ledger.tip().height as usize;
        builder.blocks[1..=height].iter().for_each(|block| node.ledger.stored(&block.id()));
        assert!(
            node.ledger.bodies.len() <= 12,
            "genesis, the next body, and half of the limit of stored ones"
        );
        height
    };
    assert_eq!(validate(&builder.blocks[1..]), 20);
    assert_eq!(validate(&builder.blocks[21..]), 40);
}

#[test]
fn unvalidated_bodies_stay_within_the_limit() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(100, 1);
    let mut node = Node::new(easy_spec());
    node.ledger.bodies.set_limits(16, usize::MAX);
    node.headers(&builder.blocks[1..]);
    for _ in 0..100 {
        // Without the first one they cannot be validated, and the highest are evicted.
        let missing = node.ledger.missing_bodies(1_024, 1_024);
        for id in missing.iter().skip(1) {
            node.ledger.insert_body(
                *id,
                Arc::clone(&builder.blocks[node.ledger.header(id).unwrap().height as usize]),
            );
            assert!(
                node.ledger.bodies.len() <= 34,
                "16 unvalidated and 16 validated ones, and a new one of each"
            );
        }
        let Some(first) = missing.first() else { break };
        let height = node.ledger.header(first).unwrap().height;
        assert!(node.ledger.insert_body(*first, Arc::clone(&builder.blocks[height as usize])));
        node.run();
    }
    assert_eq!(node.ledger.tip().id, builder.tip());
}

/// Everything that a ledger knows of each block, and its branches.
fn knowledge(ledger: &Ledger) -> impl PartialEq + std::fmt::Debug + use<> {
    let block = |index: Index| {
        let entry = ledger.tree.get(index);
        let flags = [
            entry.validated,
            entry.invalid,
            entry.is_rival,
            entry.stored,
            entry.in_memory,
            entry.requested,
        ];
        (entry.id, (flags, ledger.states.get(index).is_some()))
    };
    let blocks: BTreeMap<_, _> = ledger.tree.after(GENESIS).into_iter().map(block).collect();
    (
        blocks,
        ledger.tip(),
        ledger.final_block(),
        ledger.branches().map(|branch| branch.tip()).collect::<Vec<_>>(),
    )
}

#[test]
fn reopened_ledger_knows_what_a_restored_one_knows() {
    let mut main = Builder::new(easy_spec());
    main.grow(12, 1);
    for final_height in [None, Some(3), Some(7)] {
        let mut node = Node::new(easy_spec());
        // Branches that were the main chain, and one of which only headers have arrived.
        for (fork, length) in [(2, 3), (5, 4), (11, 5)] {
            let mut branch = main.fork_at(fork);
            branch.grow(length, fork as u8 + 2);
            if fork < 11 {
                node.add(&branch.blocks[1..])
            } else {
                node.headers(&branch.blocks[1..])
            }
        }
        node.add(&main.blocks[1..]);
        let finalized = final_height.map(|height: usize| main.blocks[height].id());
        finalized.iter().for_each(|id| drop(node.ledger.finalize(id)));
        let mut headers: Vec<_> = node.store.values().map(|block| block.header).collect();
        headers.sort_by_key(|header| header.height);
        assert_eq!(headers.len(), 12 + 3 + 4);

        let stored = Stored { finalized, ..Stored::new(headers, main.tip(), main.state.clone()) };
        let reopened = node.ledger.reopen(&stored).unwrap();
        assert_eq!(knowledge(&reopened), knowledge(&Ledger::restore(easy_spec(), stored).unwrap()));
    }
}

#[test]
fn final_block_that_an_earlier_release_has_left_is_wanted_back() {
    let mut main = Builder::new(easy_spec());
    main.grow(4, 1);
    let left = main.fork_at(2).mine(Vec::new(), 2);
    let headers = main.blocks[1..].iter().chain([&left]).map(|block| block.header).collect();
    let stored = Stored {
        finalized: Some(left.id()),
        ..Stored::new(headers, main.tip(), main.state.clone())
    };
    let ledger = Ledger::restore(easy_spec(), stored).unwrap();
    assert_eq!(
        (ledger.wanted(), ledger.branches().next().map(|branch| branch.tip().id)),
        (&[left.id()][..], Some(left.id()))
    );
}

#[test]
fn side_branch_across_the_first_block_is_forgotten_after_a_restart() {
    let mut main = Builder::new(easy_spec());
    main.grow(5, 1);
    let mut side = main.clone();
    side.grow(10, 2);
    main.grow(15, 1);

    let headers =
        main.blocks[1..].iter().chain(&side.blocks[6..]).map(|block| block.header).collect();
    let snapshot = Some(StateSnapshot { id: side.blocks[8].id(), state: side.fork_at(8).state });
    let stored = Stored {
        first_block: 10,
        snapshot,
        ..Stored::new(headers, main.tip(), main.state.clone())
    };
    let mut ledger = Ledger::restore(easy_spec(), stored).unwrap();

    ledger.prune([]);
    assert_eq!(ledger.headers(), main.blocks.len());
    assert_eq!(ledger.heights_with_state().max(), Some(20));
}
