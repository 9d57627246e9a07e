//! The time zone of this machine.

use rumormill_node::proto::Time;
use rumormill_ui::TimeZone;
use time::{OffsetDateTime, UtcOffset};

/// UTC if the system does not tell it.
pub(crate) const LOCAL: TimeZone = TimeZone(offset);

fn offset(at: Time) -> i32 {
    let at = OffsetDateTime::from_unix_timestamp_nanos(i128::from(at.0) * 1_000).ok();
    at.and_then(|at| UtcOffset::local_offset_at(at).ok()).map_or(0, UtcOffset::whole_seconds)
}
