//! Derives the chain specification of a preset: its genesis accounts, and the first difficulty and
//! target block time of each stream.

use crate::limits::{AGREEMENT_GRACE, ALLOCATION, MAX_PAYMENT, SETTLING_BLOCKS};
use crate::preset::{Preset, Seal};
use rumormill_node::chain::limits::{COIN, MAX_MEMORY_PLOT, RETARGET_BLOCKS};
use rumormill_node::chain::{ChainSpec, NodeId, Stream};
use rumormill_node::proto::Mining;
use std::collections::BTreeMap;
use std::time::Duration;

/// Returns the chain specification for a preset: `ChainSpec::lab`, with the preset's block time and
/// a funded account for each of the nodes `ids`.
pub(crate) fn genesis_spec(preset: &Preset, ids: &[NodeId]) -> ChainSpec {
    let chain = &preset.chain;
    let mut spec = ChainSpec::lab();
    spec.max_transactions = chain.max_transactions as usize;
    spec.reward = u64::from(chain.reward) * COIN;
    // This setting is copied even if there are no miners, because a protocol can request blocks.
    spec.constant_difficulty = chain.constant_difficulty;

    let mut allocation: BTreeMap<_, u64> = spec.allocation.into_iter().collect();
    let balance = initial_balance(preset);
    allocation.extend(ids.iter().map(|id| (id.account(), balance)));
    spec.allocation = allocation.into_iter().collect();

    let Some(mining) = &preset.nodes.mining else { return spec };

    if count_streams(preset, Seal::Clock) > 0 {
        spec.weights = (0..)
            .zip(ids)
            .filter_map(|(node, id)| Some((id.account(), preset.genesis_hash_rate(node)?)))
            .collect();
        spec.weights.sort();
    }

    let first =
        stream(preset, mining.seal, mining.block_time, chain.max_transactions, chain.reward);
    let more_streams = chain
        .streams
        .iter()
        .map(|more| stream(preset, more.seal, more.block_time, more.max_transactions, more.reward))
        .collect();
    let Stream { seal, block_time_ms, initial_difficulty, .. } = first;
    ChainSpec { seal, block_time_ms, initial_difficulty, more_streams, ..spec }
}

/// Returns the rules of one stream of blocks, tuned so that the preset's miners find a block every
/// `block_time` on average. `reward` is in coins.
fn stream(
    preset: &Preset,
    seal: Seal,
    block_time: Duration,
    max_transactions: u32,
    reward: u32,
) -> Stream {
    let mean_ms = u64::try_from(block_time.as_millis()).unwrap_or(u64::MAX);
    let block_time_ms =
        if preset.chain.constant_difficulty { mean_ms } else { target_for_mean(mean_ms) };
    Stream {
        seal: seal.into(),
        block_time_ms,
        initial_difficulty: initial_difficulty(preset, seal, mean_ms),
        reward: u64::from(reward) * COIN,
        max_transactions: max_transactions as usize,
    }
}

/// Returns the difficulty at which the initial miners find a block every `block_time_ms`.
fn initial_difficulty(preset: &Preset, seal: Seal, block_time_ms: u64) -> u64 {
    let hash_rate = initial_total(preset, |rate| rate);
    let difficulty = match seal {
        Seal::Work => {
            // Streams with proof of work share the hashes.
            let streams = count_streams(preset, Seal::Work).max(1) as u128;
            u128::from(block_time_ms) * hash_rate / (1_000 * streams)
        }
        // For the other seals, the difficulty is the total of plot entries or weights, whatever the
        // block time is.
        Seal::Space => {
            let divisor = plot_divisor(preset);
            initial_total(preset, |tries_per_second| {
                Mining { tries_per_second }.plot_entries(divisor)
            })
        }
        Seal::Clock => hash_rate,
    };
    u64::try_from(difficulty).unwrap_or(u64::MAX).max(1)
}

/// Returns the target block time at which retargeting settles at a mean interval of `mean_ms`.
///
/// With a target of T, retargeting over N blocks settles at `T · (1 + 1 / 2N)`: solve times vary,
/// and the difficulty follows their inverse.
fn target_for_mean(mean_ms: u64) -> u64 {
    let twice = 2 * RETARGET_BLOCKS;
    mean_ms.saturating_mul(twice).saturating_add(RETARGET_BLOCKS) / (twice + 1)
}

/// Returns how many of the preset's streams of blocks, including the first, use this seal.
fn count_streams(preset: &Preset, seal: Seal) -> usize {
    let first = preset.nodes.mining.iter().map(|mining| mining.seal);
    let more = preset.chain.streams.iter().map(|stream| stream.seal);
    first.chain(more).filter(|other| *other == seal).count()
}

/// Returns each node's balance at genesis, which is enough for the transfers that it submits until
/// they are mined.
fn initial_balance(preset: &Preset) -> u64 {
    let block_time =
        preset.nodes.mining.as_ref().map_or(Duration::ZERO, |mining| mining.block_time);
    let time = AGREEMENT_GRACE.max(block_time.saturating_mul(SETTLING_BLOCKS));
    let payers = preset.traffic.nodes.size(preset.nodes.count).max(1);
    let transfers = preset.traffic.transactions_per_second / f64::from(payers) * time.as_secs_f64();
    ALLOCATION.max((transfers as u64).saturating_mul(MAX_PAYMENT + preset.traffic.max_fee))
}

/// Returns the factor by which all proof-of-space plots are scaled down, so that the largest fits
/// into memory and the miners keep their shares.
pub(super) fn plot_divisor(preset: &Preset) -> u64 {
    (0..preset.nodes.count)
        .filter_map(|node| preset.hash_rate(node))
        .max()
        .unwrap_or(1)
        .div_ceil(MAX_MEMORY_PLOT)
        .max(1)
}

/// Sums `of_rate` over the hash rates of the miners that run from the start, or of all miners if
/// none of them does.
fn initial_total(preset: &Preset, of_rate: impl Fn(u64) -> u64) -> u128 {
    let nodes = || {
        (0..preset.nodes.count)
            .filter_map(|node| Some((node, u128::from(of_rate(preset.genesis_hash_rate(node)?)))))
    };
    let initial: u128 = nodes()
        .filter(|(node, _)| preset.nodes.starts.contains(*node))
        .map(|(_, power)| power)
        .sum();
    if initial > 0 { initial } else { nodes().map(|(_, power)| power).sum() }
}
