//! Explains why a run did not reach the load that its preset asks for.

use crate::measure::{Cases, RunFacts};
use crate::preset::Preset;

/// Returns the reasons why a run had fewer payments and messages than its preset asks for, as
/// sentences. The list is empty if it had them all.
pub(crate) fn load_limits(preset: &Preset, facts: &RunFacts) -> Vec<String> {
    let planned = &facts.planned_transfers;
    let mut limits = Vec::new();
    for (reason, count) in planned.missing.iter() {
        limits.push(format!("{}: {reason}", not_submitted(*count, planned.count)));
    }

    // A few payments can be on their way to a node on sockets when the run ends.
    let unanswered = facts.unanswered_transfers();
    if unanswered > 1 && Cases::new(planned.count.saturating_sub(unanswered), unanswered).has_gap()
    {
        let payments = not_submitted(unanswered, planned.count);
        limits.push(format!("{payments}: the paying node was paused or busy"));
    }

    let (messages, unpublished) = facts.planned_messages;
    if unpublished > 0 {
        limits.push(format!(
            "{unpublished} of {messages} automatic messages were not published: their node was down"
        ));
    }

    // If a protocol makes the blocks instead of miners, the chain's capacity is unknown.
    let has_protocol_blocks = preset.nodes.mining.is_none() && facts.blocks.created > 0;
    if has_protocol_blocks || planned.count == 0 {
        return limits;
    }

    let rate = preset.traffic.transactions_per_second;
    let capacity = capacity(preset);
    let (submitted, mined) = facts.measured_transfers();
    if capacity < rate && mined < submitted {
        limits.push(format!(
            "{mined} of {submitted} submitted payments are on the main chain: with its \
             max_transactions and block_time, it has room for {capacity:.1} per second, not for \
             {rate}"
        ));
    } else {
        limits.extend(delayed_transfers(preset, facts));
    }
    limits
}

/// Says how many of the payments of the preset's traffic were not submitted. It calls them
/// automatic, because a run's other counts include the payments of its timeline and its user.
fn not_submitted(count: u64, planned: u64) -> String {
    let were = if count == 1 { "was" } else { "were" };
    format!("{count} of {planned} automatic payments {were} not submitted")
}

/// Returns a sentence on how many payments are not on the main chain, if over a tenth of those that
/// were due are missing although the blocks had room for them.
fn delayed_transfers(preset: &Preset, facts: &RunFacts) -> Option<String> {
    let (submitted, mined) = facts.measured_transfers();
    let due = facts.due_transfers();
    let streams = preset.chain.streams.iter().map(|stream| stream.max_transactions);
    let smallest_block = streams.fold(preset.chain.max_transactions, u32::min);

    let had_room = facts.chain_growth().saturating_mul(smallest_block.into()) >= due;
    let lacks_over_a_tenth = mined < due - due / 10;
    if !had_room || !lacks_over_a_tenth {
        return None;
    }
    Some(format!(
        "{} of {submitted} submitted payments are not on the main chain, although blocks had room \
         for them: the likely cause is links that are slow, lossy or cut",
        submitted - mined
    ))
}

/// Returns the number of transactions per second for which the preset's blocks have room.
fn capacity(preset: &Preset) -> f64 {
    let chain = &preset.chain;
    let Some(mining) = &preset.nodes.mining else { return 0.0 };
    let more = chain.streams.iter().map(|stream| (stream.max_transactions, stream.block_time));
    let streams = std::iter::once((chain.max_transactions, mining.block_time)).chain(more);
    streams.map(|(transactions, time)| f64::from(transactions) / time.as_secs_f64()).sum()
}
