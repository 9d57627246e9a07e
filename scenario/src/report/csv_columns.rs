//! The order of the columns in CSV files. Scripts read columns by their position, so a new one goes
//! to the end, wherever its field is in the report.

use crate::catalogue::Figure;

/// The figures that the first CSV files had, whose columns are where their fields are. Any other
/// figure follows all [`APPENDED`] columns, so a new one needs no mention here.
const FIRST_FIGURES: &str = "\
    blocks_count blocks_arrived blocks_timed blocks_p50_us blocks_p95_us blocks_all_us \
    blocks_worst_us blocks_hops transactions_count transactions_arrived transactions_timed \
    transactions_p50_us transactions_p95_us transactions_all_us transactions_worst_us \
    transactions_hops published_count published_arrived published_timed published_p50_us \
    published_p95_us published_all_us published_worst_us published_hops chain_growth stale \
    stale_rate reorg_depth lowest_height adversary_share transfers_planned transfers_submitted \
    transfers_on_chain messages_sent bytes_sent duplicates deliveries memory_bytes \
    double_spend_attempts double_spend_successes double_spend_rate wait_high_fee_us \
    wait_low_fee_us nat_reachable_share nat_punch_attempts nat_punch_successes nat_punch_rate";

/// The columns that later releases have appended, in their order.
const APPENDED: &str = "\
    events_address_book events_address_forgotten events_agreed events_block_built \
    events_block_fetched events_decision_refused events_finalized events_protocol_failed \
    events_protocol_message failure events_next_block events_peer_messages events_peer_tip \
    nothing_checked drawn events_delivery bans_first_us events_misbehaving protocol_messages \
    protocol_bytes protocol_coverage protocol_duplicates events_earlier_payment events_pardoned \
    events_rewards_lost events_rumor method blocks_overdue blocks_p50_share blocks_p95_share \
    blocks_all_share transactions_overdue transactions_p50_share transactions_p95_share \
    transactions_all_share published_overdue published_p50_share published_p95_share \
    published_all_share double_spend_open wait_high_fee_share wait_low_fee_share nat_punch_open \
    bans_first_share lower_bounds build events_assembled";

/// Moves the appended CSV columns to the end. The other columns keep their order.
pub fn sort_columns(columns: &mut [impl AsRef<str>]) {
    columns.sort_by_cached_key(|column| appended_position(column.as_ref()));
}

/// Returns the position of a column among the appended ones, or `None`, which sorts first.
fn appended_position(column: &str) -> Option<usize> {
    let position_in = |list: &str| list.split(' ').position(|listed| listed == column);
    let is_new_figure =
        || Figure::of_column(column).is_some() && position_in(FIRST_FIGURES).is_none();
    position_in(APPENDED).or_else(|| is_new_figure().then_some(usize::MAX))
}

#[cfg(test)]
mod tests {
    use crate::report::to_csv;
    use serde_json::json;

    #[test]
    fn appended_columns_follow_all_others_in_their_order() {
        let report = json!({
            "title": "a",
            "figures": { "events": { "delivery": 1, "finalized": 2, "reorg": 3 } },
            "failure": "b",
            "seed": 4,
        });

        assert_eq!(
            to_csv(&[report]),
            "title,events_reorg,seed,events_finalized,failure,events_delivery\na,3,4,2,b,1\n"
        );
    }
}
