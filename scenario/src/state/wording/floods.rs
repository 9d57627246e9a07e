//! Rate-limits the log lines that a peer can cause at will, and counts the suppressed ones.

use crate::limits::MAX_SAMPLE_PAYMENT;
use crate::values::format::plural;
use rumormill_node::chain::PaymentStatus;
use rumormill_node::proto::{DisconnectReason, Event, Time};
use rumormill_node::util::{Rate, TokenBucket};
use std::collections::BTreeMap;
use std::time::Duration;

const SECOND: Duration = Duration::from_secs(1);

/// A kind of log line with its own rate limit, so that a flood of one kind doesn't hide the others.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Rumor,
    /// The node has turned a connection away. Whoever dialed tries again every few seconds.
    Refusal,
    /// A peer has come or gone.
    Connection,
    /// A line about a payment to the node that costs its payer next to nothing, because it is small
    /// or isn't in a block.
    Payment,
}

impl Kind {
    fn of(event: &Event) -> Option<Self> {
        match event {
            Event::Rumor { .. } => Some(Self::Rumor),
            Event::Disconnected { query: true, .. } => None,
            Event::Disconnected {
                reason: DisconnectReason::NoFreeSlot | DisconnectReason::AddressLimit,
                ..
            } => Some(Self::Refusal),
            Event::Disconnected { .. } | Event::NewPeer { .. } => Some(Self::Connection),
            // A pending payment has no line.
            Event::Payment { status: PaymentStatus::Pending, .. } => None,
            Event::Payment { is_received: true, is_kept: false, status, transfer, .. } => {
                let was_mined = matches!(
                    status,
                    PaymentStatus::Confirmed { .. } | PaymentStatus::Reversed { .. }
                );
                (!was_mined || transfer.amount <= MAX_SAMPLE_PAYMENT).then_some(Self::Payment)
            }
            _ => None,
        }
    }

    fn rate(self) -> Rate {
        match self {
            // The limit is more than people can type.
            Self::Rumor => Rate { burst: 20, count: 1, per: SECOND },
            Self::Refusal => Rate { burst: 5, count: 1, per: 60 * SECOND },
            // The burst lets a node with all its slots taken lose its peers and get them back.
            Self::Connection => Rate { burst: 500, count: 1, per: SECOND },
            Self::Payment => Rate { burst: 1_000, count: 10, per: SECOND },
        }
    }
}

#[derive(Clone, Debug, Default)]
struct Flood {
    lines: TokenBucket,
    /// The number of log lines suppressed since the last one that was printed.
    omitted: u64,
    /// The number of omitted lines that the latest event's line reports.
    reported: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Floods {
    by_node: BTreeMap<(u32, Kind), Flood>,
}

impl Floods {
    /// Returns whether an event exceeds the rate limit for its kind of log line. Call it for the
    /// events that would have a line, in order.
    pub(super) fn is_excess(&mut self, at: Time, node: u32, event: &Event) -> bool {
        let Some(kind) = Kind::of(event) else { return false };
        let flood = self.by_node.entry((node, kind)).or_default();
        if flood.lines.take(1, &kind.rate(), at) {
            flood.reported = std::mem::take(&mut flood.omitted);
            return false;
        }

        flood.omitted += 1;
        flood.reported = 0;
        true
    }

    /// Returns a suffix for the latest event's log line that counts the similar lines suppressed
    /// before it, if any.
    pub(super) fn summary(&self, node: u32, event: &Event) -> Option<String> {
        let flood = self.by_node.get(&(node, Kind::of(event)?))?;
        (flood.reported > 0).then(|| {
            format!(" ({} left out)", plural(flood.reported, "similar line", "similar lines"))
        })
    }
}
