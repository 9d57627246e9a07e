//! The order of the columns in CSV files. Scripts read columns by their position, so a new one goes
//! to the end, wherever its field is in the report.

use rumormill_node::shared_sort::SharedSort;

/// The columns that each release added, beginning with all of version 0.1.1. `*` stands for the
/// name of a protocol's value.
const RELEASED: &[&str] = &[
    "\
    preset title seed set engine version commit preset_hash trace_hash nodes elapsed_us \
     measure_from_us judged verdict counts_met counts_missed counts_pending standing blocks_count \
     blocks_arrived blocks_timed blocks_p50_us blocks_p95_us blocks_all_us blocks_worst_us \
     blocks_hops transactions_count transactions_arrived transactions_timed transactions_p50_us \
     transactions_p95_us transactions_all_us transactions_worst_us transactions_hops \
     published_count published_arrived published_timed published_p50_us published_p95_us \
     published_all_us published_worst_us published_hops chain_growth stale stale_rate reorg_depth \
     lowest_height adversary_share transfers_planned transfers_submitted transfers_on_chain \
     messages_sent bytes_sent duplicates deliveries memory_bytes double_spend_attempts \
     double_spend_successes double_spend_rate wait_high_fee_us wait_low_fee_us \
     nat_reachable_share nat_punch_attempts nat_punch_successes nat_punch_rate values_*_nodes \
     values_*_distinct values_*_min values_*_mean values_*_max values_*_sum events_started \
     events_stored_blocks events_listening events_mapped events_unmapped events_connecting \
     events_dial_failed events_connected events_new_peer events_disconnected events_round_trip \
     events_peer_height events_reputation events_banned events_unbanned events_address_banned \
     events_address_unbanned events_addresses_received events_block_mined events_block_received \
     events_transfers events_block_accepted events_tip_changed events_reorg events_block_invalid \
     events_transaction_accepted events_transaction_rejected events_published events_dropped \
     events_custom events_request_sent events_mining events_mining_changed events_chain_stalled \
     events_sync events_downloads events_warning events_stopped events_payment events_relayed \
     events_balances events_double_spend events_reachability events_punched events_punch_failed \
     events_value events_connectivity events_health events_loss events_outbox events_statistics \
     events_traffic_stats place name blocks share coins",
    "\
    events_address_book events_address_forgotten events_agreed events_block_built \
     events_block_fetched events_decision_refused events_finalized events_protocol_failed \
     events_protocol_message failure",
    "events_next_block events_peer_messages events_peer_tip nothing_checked drawn",
    "bans_first_us events_delivery",
    "events_misbehaving protocol_messages protocol_bytes protocol_coverage protocol_duplicates",
];

/// Sorts CSV columns by the release that added them, with unreleased columns last. The columns of
/// one release keep their order.
pub fn sort_columns(columns: &mut [impl AsRef<str>]) {
    columns.shared_sort_by_key(|column| release_of(RELEASED, column.as_ref()));
}

/// Returns the index of the release that added a CSV column, or the number of releases if none did.
fn release_of(releases: &[&str], column: &str) -> usize {
    let matches = |pattern: &str| match pattern.split_once('*') {
        Some((start, end)) => column.starts_with(start) && column.ends_with(end),
        None => column == pattern,
    };
    releases.iter().position(|added| added.split(' ').any(matches)).unwrap_or(releases.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::to_csv;
    use serde_json::json;

    #[test]
    fn new_fields_go_to_the_end() {
        let values = json!({ "round": { "min": 1, "median": 2, "max": 3 } });
        let figures = json!({ "values": values, "events": { "added": 4, "reorg": 5 } });
        assert_eq!(
            to_csv(&[json!({ "title": "a", "author": "b", "seed": 6, "figures": figures })]),
            "title,seed,values_round_min,values_round_max,events_reorg,author,values_round_median,\
             events_added\na,6,1,3,5,b,2,4\n"
        );
    }

    #[test]
    fn columns_of_a_later_release_precede_new_ones() {
        assert_eq!(
            ["a", "b", "c", "d"].map(|column| release_of(&["d b", "c"], column)),
            [2, 0, 1, 0]
        );
    }
}
