//! The figures of a stage that only the runner can measure, because they cover the whole run.

use crate::measure::RunFacts;
use crate::preset::StageFigure::{self, *};
use crate::values::format;
use std::time::Duration;

fn micros(time: Duration) -> u64 {
    u64::try_from(time.as_micros()).unwrap_or(u64::MAX)
}

/// The value of a figure in its unit; `None` until it is measured.
pub(super) fn number(figure: StageFigure, facts: &RunFacts) -> Option<u64> {
    let parts = |share: f64| (share * 1e6).round() as u64;
    Some(match figure {
        Blocks => facts.chain_growth(),
        Mined => facts.blocks.created,
        Stale => facts.blocks.created.saturating_sub(facts.chain_growth()),
        StaleRate => parts(facts.miners.stale_rate()?),
        ReorgDepth => facts.reorg_depth,
        Height => facts.running_tips().filter(|(node, ..)| facts.is_honest(*node)).map(|(_, height, ..)| height).max()?,
        LowestHeight => facts.lowest_height()?,
        Propagation => micros(facts.blocks.time_to_all()?),
        BlockP95 => micros(facts.blocks.median(95)?),
        PaymentP95 => micros(facts.transactions.median(95)?),
        Messages => facts.traffic.messages,
        Bytes => facts.traffic.bytes,
        // Not from the mempools, which are read only while somebody watches: a story must be the same without an audience.
        Waiting => facts.transfers().0.saturating_sub(facts.transfers().1),
        AdversaryPower => parts(facts.adversary_power()?),
        AdversaryShare => parts(facts.adversary_share()?),
        AdversaryLinks => {
            let peers: Vec<bool> = facts.adversary_peers().flatten().collect();
            let theirs = peers.iter().filter(|is_adversary| **is_adversary).count();
            (!peers.is_empty()).then(|| parts(theirs as f64 / peers.len() as f64))?
        }
        SuccessRate => parts(facts.double_spends.rate()?),
        Reachable => parts(facts.traversal.as_ref()?.reachable_share()?),
        Punched => facts.traversal.as_ref()?.links(),
        _ => return None,
    })
}

/// The labels and values of a figure that has several.
pub(super) fn bars(figure: StageFigure, facts: &RunFacts) -> Option<Vec<(String, u64)>> {
    let (spends, waits) = (&facts.double_spends, &facts.fee_waits);
    Some(match figure {
        Attempts => {
            vec![
                ("succeeded".to_owned(), spends.successes),
                ("failed".to_owned(), spends.attempts.saturating_sub(spends.successes)),
            ]
        }
        Waits => {
            let label = |(lowest, highest)| format!("{} to {}", format::coins(lowest), format::coins(highest));
            let bands = waits.bands.iter().enumerate().rev();
            bands.filter_map(|(position, band)| Some((label(band.fees), micros(waits.median(position)?)))).collect()
        }
        _ => return None,
    })
}
