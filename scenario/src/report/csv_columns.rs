//! The order of the columns in CSV files. Scripts read columns by their position, so a new one goes
//! to the end, wherever its field is in the report.

/// The groups of columns that follow all others in a CSV file. To add a column, append a group.
const APPENDED: &[&[&str]] = &[
    &[
        "events_address_book",
        "events_address_forgotten",
        "events_agreed",
        "events_block_built",
        "events_block_fetched",
        "events_decision_refused",
        "events_finalized",
        "events_protocol_failed",
        "events_protocol_message",
        "failure",
    ],
    &["events_next_block", "events_peer_messages", "events_peer_tip", "nothing_checked", "drawn"],
    &["bans_first_us", "events_delivery"],
    &[
        "events_misbehaving",
        "protocol_messages",
        "protocol_bytes",
        "protocol_coverage",
        "protocol_duplicates",
    ],
    &["events_earlier_payment", "events_pardoned", "events_rewards_lost", "events_rumor"],
    &[
        "method",
        "blocks_overdue",
        "blocks_p50_share",
        "blocks_p95_share",
        "blocks_all_share",
        "transactions_overdue",
        "transactions_p50_share",
        "transactions_p95_share",
        "transactions_all_share",
        "published_overdue",
        "published_p50_share",
        "published_p95_share",
        "published_all_share",
        "double_spend_open",
        "wait_high_fee_share",
        "wait_low_fee_share",
        "nat_punch_open",
        "bans_first_share",
        "lower_bounds",
        "build",
    ],
];

/// Moves the appended CSV columns to the end, group by group. The other columns keep their order,
/// and so do those of one group.
pub fn sort_columns(columns: &mut [impl AsRef<str>]) {
    // A column without a group has the key `None`, which sorts first.
    columns
        .sort_by_key(|column| APPENDED.iter().position(|group| group.contains(&column.as_ref())));
}

#[cfg(test)]
mod tests {
    use crate::report::to_csv;
    use serde_json::json;

    #[test]
    fn appended_columns_follow_all_others_group_by_group() {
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
