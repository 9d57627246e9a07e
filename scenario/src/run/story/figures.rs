//! The figures of a stage that only the runner can measure, because they cover the whole run.

use super::RunView;
use crate::measure::RunFacts;
use crate::preset::StageFigure::{self, *};
use crate::values::format;
use std::time::Duration;

pub(super) fn micros(time: Duration) -> u64 {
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
        Height => facts.public_tip()?.1,
        Difficulty => facts.difficulty?,
        LowestHeight => facts.lowest_height()?,
        Propagation => micros(facts.blocks.time_to_all()?),
        BlockP95 => micros(facts.blocks.median(95)?),
        PaymentP95 => micros(facts.transactions.median(95)?),
        Messages => facts.traffic.messages,
        Bytes => facts.traffic.bytes,
        // Not from the mempools, which are read only while somebody watches: a story must be the same without an audience.
        Waiting => facts.transfers().0.saturating_sub(facts.transfers().1),
        AdversaryPower => parts(facts.adversary_power()?),
        AdversaryShare => {
            // A report counts a secret branch as soon as it is the longest. An audience must see the share rise when it is published.
            facts.adversary_share()?;
            let (_, height, tip) = facts.public_tip()?;
            parts(facts.miners.share_up_to((height, tip), |node| !facts.is_honest(node))?)
        }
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
pub(super) fn bars(figure: StageFigure, RunView { facts, names, now, .. }: RunView<'_>) -> Option<Vec<(String, u64)>> {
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
        PaymentWaits => {
            let bars = facts.own_payments.iter().map(|payment| {
                let state = if payment.is_confirmed() { "" } else { ", pending" };
                (format!("{}, fee {}{state}", names.of(payment.payer), format::coins(payment.fee)), micros(payment.wait(now)))
            });
            bars.collect()
        }
        _ => return None,
    })
}

/// The bytes per second between the last two readings of a counter.
#[derive(Default)]
pub(super) struct RateMeter {
    last: (Duration, u64),
    pub rate: Option<u64>,
}

impl RateMeter {
    pub(super) fn read(&mut self, now: Duration, bytes: u64) {
        let (then, before) = std::mem::replace(&mut self.last, (now, bytes));
        if now > then {
            self.rate = Some((bytes.saturating_sub(before) as f64 / (now - then).as_secs_f64()) as u64);
        }
    }
}
