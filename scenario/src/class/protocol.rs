//! The messages between a member and the dashboard, and their limits. They belong to a custom
//! protocol of the peer-to-peer network.

use std::time::Duration;

/// The name of the protocol.
pub const PROTOCOL: &str = "classroom";
/// The dashboard asks for events.
pub const REQUEST: &str = "request";
/// Lines of a recording, separated by line feeds.
pub const EVENTS: &str = "events";
/// The member carries out orders. Older versions do not send it.
pub const FOLLOWS: &str = "follows";
/// The member shows the names of others, and carries out no orders: a page has no other
/// connections.
pub const READS: &str = "reads";
/// Names of members: a JSON list of pairs of id and name. Names that were sent before remain valid.
pub const NAMES: &str = "names";
/// [`Orders`](super::Orders) as JSON, in place of the ones before.
pub const ORDERS: &str = "orders";
/// The dashboard has no place for the member.
pub const FULL: &str = "full";
/// How often events are sent: as often as a dashboard changes.
pub const INTERVAL: Duration = Duration::from_millis(250);
/// Lines that wait for the dashboard. With more, the current state is sent instead: a few
/// megabytes.
pub const WAITING: usize = 10_000;
/// Members at a time, with the dashboard. A node with a new key is a new member. Faults consider
/// each pair of them.
pub const MAX_MEMBERS: usize = 300;
