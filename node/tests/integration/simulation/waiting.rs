//! Miners that wait instead of searching, and chains that wait for miners.

use super::*;
use rumormill_node::chain::SealKind;

/// A chain of five miners with a block every second.
fn chain(seal: SealKind) -> Arc<ChainSpec> {
    let initial_difficulty = match seal {
        SealKind::Work | SealKind::Space => 500,
        SealKind::Clock => 5,
    };
    Arc::new(ChainSpec {
        seal,
        block_time_ms: 1_000,
        initial_difficulty,
        constant_difficulty: true,
        ..(*spec(0)).clone()
    })
}

/// A miner that learns of a block late has lost time, as in a search. Payments renew the templates,
/// which must not matter.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn chain_grows_under_delay_as_with_proof_of_work() {
    let heights = [SealKind::Work, SealKind::Clock].map(|seal| {
        let mut net = Net::new(chain(seal), 31);
        net.sim.set_links(LinkConditions { latency: SECOND / 2, ..LinkConditions::default() });
        for index in 0..5 {
            net.add(config(&(0..index).collect::<Vec<_>>(), true));
        }
        for _ in 0..900 {
            net.sim.command(0, Command::Transfer { to: AccountId([9; 32]), amount: 1, fee: 1 });
            net.sim.run_for(SECOND);
        }
        net.sim.node(0).unwrap().ledger().tip().height
    });
    // Four of five miners learn of a block half a second late: 900 / (1 + 4/5 · 1/2). Without that
    // loss there would be 840.
    assert!(heights.iter().all(|height| height.abs_diff(643) < 80), "{heights:?}");
}

#[test]
fn paused_miner_has_not_waited() {
    let first_block = |pause: Option<Duration>| {
        let mut net = Net::new(chain(SealKind::Clock), 32);
        net.add(config(&[], true));
        if let Some(pause) = pause {
            net.sim.run_for(SECOND / 10);
            net.sim.set_paused(0, true);
            net.sim.run_for(pause);
            net.sim.set_paused(0, false);
        }
        assert!(net.sim.run_until(600 * SECOND, SECOND / 10, |sim| {
            sim.node(0).unwrap().ledger().tip().height > 0
        }));
        let ledger = net.sim.node(0).unwrap().ledger();
        ledger.header(&ledger.at_height(1).unwrap()).unwrap().time
    };
    let without = first_block(None);
    for pause in [SECOND, 60 * SECOND] {
        assert_eq!(first_block(Some(pause)), without + pause.as_millis() as u64);
    }
}

#[test]
fn chain_without_new_blocks_is_reported_once() {
    let mut net = Net::new(spec(1), 33);
    net.add(config(&[], false));
    let stalls = |net: &Net| {
        net.count(|event| {
            matches!(event, Event::ChainStalled { hashes: Some(400), ahead: None, .. })
        })
    };
    // Twelve block times.
    net.sim.run_for(47 * SECOND);
    assert_eq!(stalls(&net), 0);
    net.sim.run_for(60 * SECOND);
    assert_eq!(stalls(&net), 1);
    net.sim.command(0, Command::MineBlock);
    net.sim.run_for(60 * SECOND);
    assert_eq!(stalls(&net), 2, "there was a block in between");
}

/// A clock that was ahead left blocks from the future. Mining goes on by itself as soon as a valid
/// block can follow.
#[test]
fn miner_waits_until_the_clock_reaches_the_chain() {
    let mut net = Net::new(spec(1), 34);
    net.add(config(&[], true));
    net.sim.command(0, Command::SkewClock { millis: 600_000 });
    net.sim.run_for(80 * SECOND);
    let height = |net: &Net| net.sim.node(0).unwrap().ledger().tip().height;
    let before = height(&net);
    assert!(before > 6);
    net.sim.command(0, Command::SkewClock { millis: 0 });
    net.sim.run_for(300 * SECOND);
    assert_eq!(height(&net), before);
    assert!(net.count(|event| matches!(event, Event::ChainStalled { ahead: Some(_), .. })) > 0);
    net.sim.run_for(300 * SECOND);
    assert!(height(&net) > before + 5);
    let warnings_that_begin = |start: &str| {
        net.count(|event| matches!(event, Event::Warning { text } if text.starts_with(start)))
    };
    assert_eq!(warnings_that_begin("the clock is behind"), 1);
    assert_eq!(warnings_that_begin("resolved: the clock"), 1);
    assert_eq!(net.count(|event| matches!(event, Event::Warning { .. })), 2);
}

/// With a block time above 5 s, the rules do not allow dates that keep the difficulty.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn chain_goes_on_after_many_blocks_on_request() {
    // Also if the node that was asked does not mine itself.
    for mining in [Some(Mining { tries_per_second: 5 }), None] {
        chain_goes_on_after_requests_to(mining);
    }
}

fn chain_goes_on_after_requests_to(asked: Option<Mining>) {
    let block_time = 20 * SECOND;
    let spec = ChainSpec { block_time_ms: 20_000, initial_difficulty: 200, ..(*spec(0)).clone() };
    let mut net = Net::new(Arc::new(spec), 35);
    let mining = Some(Mining { tries_per_second: 5 });
    net.add(Config { mining: asked, ..config(&[], true) });
    net.add(Config { mining, ..config(&[0], true) });
    net.sim.run_for(10 * block_time);
    for _ in 0..100 {
        net.sim.command(0, Command::MineBlock);
        net.sim.run_for(SECOND / 10);
    }
    let height = |net: &Net| net.sim.node(1).unwrap().ledger().tip().height;
    let warnings = |net: &Net| {
        net.count(|event| {
            matches!(event, Event::Warning { text } if text.contains("raised the difficulty"))
        })
    };
    assert!(height(&net) >= 100);
    assert_eq!(warnings(&net), 1);
    for _ in 0..20 {
        let before = height(&net);
        assert!(
            net.sim.run_until(3 * block_time, SECOND, |sim| sim
                .node(1)
                .unwrap()
                .ledger()
                .tip()
                .height
                > before)
        );
    }
    net.sim.run_for(250 * block_time);
    assert_eq!(warnings(&net), 2, "it is resolved");
    let before = height(&net);
    net.sim.run_for(100 * block_time);
    assert!(height(&net) - before > 60, "the pace has returned");
}

#[test]
fn unchanged_difficulty_is_not_reported_as_raised() {
    let spec = ChainSpec { block_time_ms: 4_000, initial_difficulty: 200, ..(*spec(0)).clone() };
    let mut net = Net::new(Arc::new(spec), 37);
    net.add(Config { mining: Some(Mining { tries_per_second: 50 }), ..config(&[], true) });
    net.sim.run_for(40 * SECOND);
    for _ in 0..100 {
        net.sim.command(0, Command::MineBlock);
        net.sim.run_for(SECOND / 20);
    }
    assert!(net.sim.node(0).unwrap().ledger().tip().height >= 100);
    assert_eq!(net.count(|event| matches!(event, Event::Warning { .. })), 0);
}

#[test]
fn requests_are_not_blamed_for_the_rising_difficulty_of_a_new_chain() {
    let spec = ChainSpec { block_time_ms: 4_000, initial_difficulty: 200, ..(*spec(0)).clone() };
    let mut net = Net::new(Arc::new(spec), 38);
    net.add(Config { mining: Some(Mining { tries_per_second: 1_000 }), ..config(&[], true) });
    for _ in 0..20 {
        net.sim.command(0, Command::MineBlock);
    }
    net.sim.run_for(400 * SECOND);
    assert!(net.sim.node(0).unwrap().ledger().difficulty() > 1_500, "it has adjusted");
    assert_eq!(net.count(|event| matches!(event, Event::Warning { .. })), 0);
}

#[test]
fn each_request_for_a_block_gives_one() {
    let mut net = Net::new(spec(1), 36);
    net.add(config(&[], false));
    for _ in 0..10 {
        net.sim.command(0, Command::MineBlock);
    }
    net.sim.run_for(10 * SECOND);
    assert_eq!(net.sim.node(0).unwrap().ledger().tip().height, 10);
}

/// The work of a chain is the number of hashes that it took. Payments renew the template each
/// second, which must not cost hashes.
#[test]
#[ignore = "slow: .ci/run runs it"]
fn miners_make_the_configured_number_of_tries() {
    for rate in [1, 10, 50, 333] {
        let spec = (*spec(1)).clone().with_miners(50_000 / rate, rate);
        let mut net = Net::new(Arc::new(spec), 23);
        net.add(Config { mining: Some(Mining { tries_per_second: rate }), ..config(&[], true) });
        let work = |net: &Net| net.sim.node(0).unwrap().ledger().tip().work;
        let begun = work(&net);
        // 200 blocks: the standard deviation of their work is 7 %.
        let seconds = 10_000 / rate;
        for _ in 0..seconds {
            net.sim.command(0, Command::Transfer { to: AccountId([9; 32]), amount: 1, fee: 1 });
            net.sim.run_for(SECOND);
        }
        let measured = (work(&net) - begun) as f64 / seconds as f64;
        assert!(
            (measured / rate as f64 - 1.0).abs() < 0.2,
            "{measured} tries per second instead of {rate}"
        );
    }
}
