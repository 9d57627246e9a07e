//! Header rules, bodies, verdicts, and serving headers.

use super::*;
use crate::chain::limits::MAX_FUTURE_MS;
use crate::chain::{HeaderRule, Seal};

#[test]
fn blocks_extend_the_chain() {
    let mut builder = Builder::new(easy_spec());
    for height in 0..30u64 {
        builder.mine(vec![pay(height as u8 % 3, height / 3, 10, 2)], 1);
    }
    let mut node = Node::new(easy_spec());
    node.add(&builder.blocks[1..]);
    assert_eq!(node.ledger.tip().id, builder.tip());
    assert_eq!(node.ledger.tip(), node.ledger.best_header());
    assert_eq!(node.ledger.state().root(), builder.state.root());
    assert_eq!(node.ledger.tip().work, 31);
    assert_eq!(supply(node.ledger.state()), 20 * 1_000_000 + 30 * 50);
    assert_eq!(node.ledger.at_height(7), Some(builder.blocks[7].id()));
    assert_eq!(node.ledger.at_height(31), None);
    assert_eq!(node.ledger.at_height(u64::MAX), None);
    assert!(node.reorgs().is_empty());
    let job = node.ledger.mining_job(AccountId([4; 32]));
    assert_eq!(
        (job.parent_id, job.difficulty(0), job.earliest_time),
        (builder.tip(), 1, builder.blocks[25].header.time + 1)
    );
}

#[test]
fn long_chain_is_validated_in_any_order_of_arrival() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(5_000, 1);
    let mut node = Node::new(easy_spec());
    let blocks = &builder.blocks[1..];
    for batch in blocks.chunks(2_000) {
        node.headers(batch);
    }
    assert_eq!(node.ledger.tip().height, 0);
    assert_eq!(node.ledger.best_header().id, builder.tip());
    let by_id: BTreeMap<BlockId, Arc<Block>> =
        blocks.iter().map(|block| (block.id(), Arc::clone(block))).collect();
    let mut rounds = 0;
    loop {
        let missing = node.ledger.missing_bodies(1_024, 100);
        if missing.is_empty() {
            break;
        }
        // Sorted by id, their heights are in random order.
        let mut missing: Vec<_> = missing.into_iter().rev().collect();
        missing.sort_unstable_by_key(|id| id.0[31]);
        for id in missing {
            assert!(node.ledger.insert_body(id, Arc::clone(&by_id[&id])));
            assert!(
                !node.ledger.insert_body(id, Arc::clone(&by_id[&id])),
                "the ledger has it already"
            );
            node.run();
        }
        rounds += 1;
    }
    assert_eq!(rounds, 50);
    assert_eq!(node.ledger.tip().id, builder.tip());
    assert_eq!(node.loads, 0);
    assert!(node.ledger.states.len() < 150, "{} states", node.ledger.states.len());
    assert!(node.ledger.bodies.len() <= crate::chain::limits::MAX_BODIES);
    let locator = node.ledger.locator(&builder.tip());
    assert!(
        locator.len() < 30
            && locator[0] == builder.tip()
            && locator.last() == Some(&builder.blocks[0].id())
    );
    assert_eq!(locator[..10], ids(&blocks[4_990..]).into_iter().rev().collect::<Vec<_>>());
}

#[test]
fn missing_bodies_are_limited_by_the_window() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(20, 1);
    let mut node = Node::new(easy_spec());
    node.headers(&builder.blocks[1..]);
    let id = ids(&builder.blocks);
    assert_eq!(node.ledger.missing_bodies(5, 100), id[1..6]);
    assert_eq!(node.ledger.missing_bodies(100, 3), id[1..4]);
    node.ledger.insert_body(id[2], Arc::clone(&builder.blocks[2]));
    assert!(matches!(node.ledger.next_need(), Need::Nothing));
    assert_eq!(node.ledger.missing_bodies(5, 100), [id[1], id[3], id[4], id[5]]);
    node.ledger.insert_body(id[1], Arc::clone(&builder.blocks[1]));
    node.run();
    assert_eq!(node.ledger.tip().height, 2);
    assert_eq!(node.ledger.missing_bodies(5, 100), id[3..8]);
    assert!(
        node.ledger.has_body(&id[0])
            && node.ledger.has_body(&id[2])
            && !node.ledger.has_body(&id[3])
    );
    assert!(
        !node.ledger.insert_body(id[5], Arc::clone(&builder.blocks[6])),
        "the header does not match"
    );
    assert!(
        !node.ledger.insert_body(BlockId([1; 32]), Arc::clone(&builder.blocks[6])),
        "the header is unknown"
    );
}

#[test]
fn changed_body_is_requested_again() {
    let mut builder = Builder::new(easy_spec());
    let block = builder.mine(vec![pay(0, 0, 1, 1)], 1);
    let mut mutated = (*block).clone();
    mutated.transactions[0].signature.0[5] ^= 1;
    let mut node = Node::new(easy_spec());
    node.headers(&builder.blocks[1..]);
    assert!(node.ledger.insert_body(block.id(), Arc::new(mutated)));
    assert!(node.ledger.missing_bodies(10, 10).is_empty());
    node.run();
    assert!(matches!(node.connected[..], [Connected::Invalid(BlockError::BodyMismatch)]));
    assert!(!node.ledger.is_invalid(&block.id()));
    assert_eq!(node.ledger.missing_bodies(10, 10), [block.id()]);
    node.add(&builder.blocks[1..]);
    assert_eq!(node.ledger.tip().id, block.id());
}

#[test]
fn verdict_of_another_block_is_stale() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(2, 1);
    let mut node = Node::new(easy_spec());
    node.headers(&builder.blocks[1..]);
    node.ledger.insert_body(builder.blocks[1].id(), Arc::clone(&builder.blocks[1]));
    let Need::Validate(job) = node.ledger.next_need() else { panic!("expected a job") };
    let verdict = job.run();
    let mut other = verdict.clone();
    other.id = builder.blocks[2].id();
    assert!(matches!(node.ledger.connect(&other), Connected::Stale));
    assert!(matches!(node.ledger.connect(&verdict), Connected::Tip { reorg: None, .. }));
    assert!(matches!(node.ledger.connect(&verdict), Connected::Stale));
}

#[test]
fn invalid_headers_are_rejected() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(12, 1);
    let mut node = Node::new(easy_spec());
    node.add(&builder.blocks[1..]);
    let next = builder.clone().mine(Vec::new(), 1);
    let mut insert = |now: u64, change: &dyn Fn(&mut Header)| {
        node.ledger.insert_header(&with_header(&next, change).header, now)
    };
    let invalid = |rule| Err(HeaderError::Invalid(rule));
    for value in [0, 2, u16::MAX] {
        assert_eq!(insert(NOW, &|header| header.version = value), invalid(HeaderRule::Version));
    }
    for value in [0, 12, 14, u64::MAX] {
        assert_eq!(insert(NOW, &|header| header.height = value), invalid(HeaderRule::Height));
    }
    for value in [0, 2, u64::MAX] {
        assert_eq!(
            insert(NOW, &|header| header.difficulty = value),
            invalid(HeaderRule::Difficulty)
        );
    }
    assert_eq!(insert(NOW, &|header| header.stream = 1), invalid(HeaderRule::Stream));
    // Block 7 has the median time of blocks 2 to 12.
    let median = builder.blocks[7].header.time;
    let not_after_median = invalid(HeaderRule::MedianTime);
    assert_eq!(insert(NOW, &|header| header.time = median), not_after_median.clone());
    assert_eq!(insert(NOW, &|header| header.time = 0), not_after_median);
    let unknown = BlockId([1; 32]);
    assert_eq!(
        insert(NOW, &|header| header.parent = unknown),
        Err(HeaderError::UnknownParent(unknown))
    );
    let time = next.header.time;
    let now = time - MAX_FUTURE_MS;
    assert_eq!(
        insert(now - 1, &|_| {}),
        Err(HeaderError::FromTheFuture { time, now: now - 1, allowed: 120_000 })
    );
    assert!(matches!(
        insert(0, &|header| header.time = u64::MAX),
        Err(HeaderError::FromTheFuture { .. })
    ));
    assert_eq!(insert(now, &|_| {}), Ok(()));
    assert_eq!(insert(now, &|_| {}), Ok(()));
    assert_eq!(insert(NOW, &|header| header.time = median + 1), Ok(()));
    assert_eq!(insert(u64::MAX, &|header| header.time = u64::MAX), Ok(()));
}

#[test]
fn insufficient_proof_of_work_is_rejected() {
    let spec = Arc::new(ChainSpec { initial_difficulty: 1_000, ..(*easy_spec()).clone() });
    let mut builder = Builder::new(Arc::clone(&spec));
    let good = builder.mine(Vec::new(), 1);
    let mut ledger = Ledger::new(spec);
    let nonce = good.header.seal.number();
    assert!(nonce > 0);
    let unsealed = with_header(&good, |header| header.seal = Seal::Work { nonce: 0 });
    assert_eq!(
        ledger.insert_header(&unsealed.header, NOW),
        Err(HeaderError::Invalid(HeaderRule::Seal))
    );
    assert_eq!(ledger.insert_header(&good.header, NOW), Ok(()));
    assert_eq!(ledger.work(&good.id()), Some(2_000));
}

#[test]
fn headers_after_returns_the_main_chain() {
    let mut a = Builder::new(easy_spec());
    a.grow(30, 1);
    let mut b = a.fork_at(20);
    b.grow(15, 2);
    let mut node = Node::new(easy_spec());
    node.add(&a.blocks[1..]);
    let heights =
        |headers: Vec<Header>| headers.iter().map(|header| header.height).collect::<Vec<_>>();
    assert_eq!(heights(node.ledger.headers_after(&[], 5)), [1, 2, 3, 4, 5]);
    let mut other = Node::new(easy_spec());
    other.add(&b.blocks[1..]);
    // The first common id of the locator is at height 20 or slightly below.
    let served = heights(node.ledger.headers_after(&other.ledger.locator(&b.tip()), 2_000));
    assert!((15..=21).contains(&served[0]) && *served.last().unwrap() == 30, "{served:?}");
    assert!(node.ledger.headers_after(&[a.tip()], 10).is_empty());
    // Headers of unvalidated blocks are not returned.
    node.headers(&b.blocks[21..]);
    assert_eq!(heights(node.ledger.headers_after(&[a.blocks[28].id()], 10)), [29, 30]);
    assert_eq!(heights(node.ledger.headers_after(&[b.tip()], 1)), [1]);
}

#[test]
fn branches_and_earlier_chains_are_available() {
    let mut builder = Builder::new(easy_spec());
    builder.grow(10, 1);
    let mut node = Node::new(easy_spec());
    node.add(&builder.blocks[1..]);
    assert_eq!(node.ledger.branch_tips(), [node.ledger.tip()]);
    let mut earlier = node.ledger.truncated(7).unwrap();
    assert_eq!((earlier.tip().height, earlier.tip().id), (7, builder.blocks[7].id()));
    assert!(node.ledger.truncated(11).is_none());
    // A block on the earlier chain starts a branch.
    let job = earlier.mining_job(AccountId([9; 32]));
    let block = Arc::new(job.build(job.parent.time + 1_000).search(0, u64::MAX).unwrap());
    earlier.insert_header(&block.header, u64::MAX / 2).unwrap();
    node.add(std::slice::from_ref(&block));
    let tips: Vec<_> = node.ledger.branch_tips().iter().map(|tip| tip.id).collect();
    assert_eq!(tips, [builder.tip(), block.id()]);
}

/// Mines blocks on request, three milliseconds apart. Returns the difficulty of the next block.
fn request_blocks(ledger: &mut Ledger, usual: u64, count: usize, now: &mut u64) -> u64 {
    for _ in 0..count {
        *now += 3;
        let job = ledger.requested_mining_job(AccountId([1; 32]), usual, *now);
        extend(ledger, &job, *now);
    }
    ledger.mining_job(AccountId([1; 32])).difficulty(0)
}

fn extend(ledger: &mut Ledger, job: &crate::chain::MiningJob, now: u64) {
    let block = Arc::new(job.build(now).search(0, u64::MAX).unwrap());
    let (id, height) = (block.id(), ledger.tip().height);
    ledger.insert_header(&block.header, now).unwrap();
    ledger.insert_body(id, block);
    let Need::Validate(job) = ledger.next_need() else { panic!("nothing to validate") };
    ledger.connect(&job.run());
    ledger.stored(&id);
    assert_eq!(ledger.tip().height, height + 1);
}

/// A chain with a difficulty of 50 and blocks at regular intervals, `pause` milliseconds after
/// genesis, and its time.
fn regular_chain(block_time_ms: u64, height: u64, pause: u64) -> (Ledger, u64) {
    let spec =
        Arc::new(ChainSpec { initial_difficulty: 50, block_time_ms, ..(*easy_spec()).clone() });
    let mut ledger = Ledger::new(spec);
    let mut now = ledger.tip().time + pause;
    for _ in 0..height {
        now += block_time_ms;
        let job = ledger.mining_job(AccountId([2; 32]));
        extend(&mut ledger, &job, now);
    }
    (ledger, now)
}

#[test]
fn blocks_on_request_do_not_raise_the_difficulty() {
    for block_time_ms in [1_000, BLOCK_TIME, 5_000] {
        let (mut ledger, mut now) = regular_chain(block_time_ms, 12, 0);
        for count in [1, 6, 50, 100] {
            let next = request_blocks(&mut ledger, 50, count, &mut now);
            assert!((15..=55).contains(&next), "{next} instead of 50 after {count} blocks");
        }
        // The chain goes on as usual.
        for _ in 0..3 {
            now += block_time_ms;
            let job = ledger.mining_job(AccountId([2; 32]));
            assert!(job.difficulty(0) < 70, "{}", job.difficulty(0));
            extend(&mut ledger, &job, now);
            assert_eq!(ledger.tip().time, now);
        }
    }
}

#[test]
fn blocks_on_request_do_not_raise_the_difficulty_of_a_new_chain() {
    for (height, block_time_ms) in (0..6).flat_map(|height| [(height, 1_000), (height, 5_000)]) {
        let (mut ledger, mut now) = regular_chain(block_time_ms, height, 1_000_000);
        for count in [50, 50, 100] {
            let next = request_blocks(&mut ledger, 50, count, &mut now);
            assert!(
                (15..=65).contains(&next),
                "{next} instead of 50 after {count} blocks on {height}"
            );
        }
    }
}

#[test]
fn a_thousand_blocks_on_request_leave_the_difficulty_where_it_was() {
    let (mut ledger, mut now) = regular_chain(4_000, 0, 1_000_000);
    for _ in 0..40 {
        let next = request_blocks(&mut ledger, 50, 25, &mut now);
        assert!((17..=60).contains(&next), "{next}");
    }
    // Miners find some in between.
    for _ in 0..40 {
        let job = ledger.mining_job(AccountId([2; 32]));
        extend(&mut ledger, &job, now);
        let next = request_blocks(&mut ledger, 50, 50, &mut now);
        assert!((12..=75).contains(&next), "{next}");
    }
}

#[test]
fn blocks_on_request_are_counted_before_they_raise_the_difficulty() {
    for (block_time_ms, expected) in
        [(1_000, 300..=300), (5_000, 300..=300), (10_000, 4..=6), (60_000, 4..=6), (600_000, 4..=6)]
    {
        let (mut ledger, mut now) = regular_chain(block_time_ms, 12, 0);
        let usual = ledger.difficulty();
        let highest = usual * 7 / 5;
        let count = ledger.requests_without_exceeding(highest, usual, now, 300);
        assert!(expected.contains(&count), "{count} with a block time of {block_time_ms} ms");
        request_blocks(&mut ledger, usual, count as usize, &mut now);
        now += block_time_ms;
        let job = ledger.mining_job(AccountId([2; 32]));
        extend(&mut ledger, &job, now);
        let next = ledger.difficulty();
        assert!(
            next <= highest + highest / 50,
            "{next} after {count} blocks and a regular one, more than {highest}"
        );
    }
}

#[test]
fn blocks_on_request_lower_the_difficulty_of_a_stalled_chain() {
    let spec = Arc::new(ChainSpec { initial_difficulty: 50, ..(*easy_spec()).clone() });
    let mut ledger = Ledger::new(spec);
    let mut now = ledger.tip().time;
    // A fast miner raises the difficulty, and leaves.
    while ledger.mining_job(AccountId([2; 32])).difficulty(0) < 5_000 {
        now += 1;
        let job = ledger.mining_job(AccountId([2; 32]));
        extend(&mut ledger, &job, now);
    }
    for stalled in [12, 120] {
        let mut ledger = ledger.truncated(ledger.tip().height).unwrap();
        let next = request_blocks(&mut ledger, 50, 100, &mut (now + stalled * BLOCK_TIME));
        assert!((15..250).contains(&next), "{next} after {stalled} block times");
    }
}
