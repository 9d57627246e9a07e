//! The figures of a stage that have several values, and that only the runner can measure, because
//! they cover the whole run.

use super::RunView;
use crate::catalogue::{Figure, Value, micros};
use crate::measure::Scope;
use crate::preset::StageFigure::{self, Attempts, Miners, PaymentWaits, Waits};
use crate::values::format;

/// The most miners in a bar chart, because a panel has no room for more bars.
const MAX_MINERS: usize = 24;

/// Returns the label and value of each bar, for a figure that is shown as a bar chart. A single
/// number with a caveat gets one entry, whose label is the caption to show with it.
pub(super) fn bars(
    figure: StageFigure,
    RunView { facts, names, now, .. }: RunView<'_>,
) -> Option<Vec<(String, u64)>> {
    let waits = &facts.fee_waits;
    Some(match figure {
        Attempts => {
            let scope = Scope::new(facts);
            let successes = scope.whole(Figure::Successes)?;
            let failures = scope.whole(Figure::Attempts)?.saturating_sub(successes);
            vec![("succeeded".to_owned(), successes), ("failed".to_owned(), failures)]
        }
        Waits => {
            let label = |(lowest, highest)| {
                format!("{} to {}", format::coins(lowest), format::coins(highest))
            };
            let bands = waits.bands.iter().enumerate().rev();
            bands
                .filter_map(|(position, band)| {
                    let median = waits.median(position)?;
                    let label = match median.caveat().caption() {
                        Some(caption) => format!("{} ({caption})", label(band.fees)),
                        None => label(band.fees),
                    };
                    Some((label, micros(median.value)))
                })
                .collect()
        }
        PaymentWaits => {
            let bars = facts.own_payments.iter().map(|payment| {
                let state = if payment.is_confirmed() { "" } else { ", pending" };
                (
                    format!(
                        "{}, fee {}{state}",
                        names.of(payment.payer),
                        format::coins(payment.fee)
                    ),
                    micros(payment.wait(now)),
                )
            });
            bars.collect()
        }
        Miners => {
            let mut bars = Vec::new();
            for node in (0..).take(facts.node_count()) {
                let share = facts.miners.share(node)?;
                if share > 0.0 && bars.len() < MAX_MINERS {
                    bars.push((names.of(node), Value::Share(share).whole()));
                }
            }
            bars
        }
        _ => {
            let scope = Scope::new(facts);
            let number = figure.number()?;
            vec![(scope.caveat(number).caption()?, scope.whole(number)?)]
        }
    })
}
