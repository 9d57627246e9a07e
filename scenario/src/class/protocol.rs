//! The messages between a member and the dashboard, and their limits. They belong to a custom
//! protocol of the peer-to-peer network.

use std::time::Duration;

/// The name of the custom protocol between the members of a class and its dashboard.
pub(crate) const PROTOCOL: &str = "classroom";
/// The kind of message with which a class's dashboard asks a peer for its events.
pub const REQUEST: &str = "request";
/// The kind of message that carries a member's events: lines of a recording, separated by line
/// feeds.
pub(crate) const EVENTS: &str = "events";
/// The kind of message with which a class member announces that it carries out the teacher's
/// orders. Older versions do not send it.
pub(crate) const FOLLOWS: &str = "follows";
/// The kind of message with which a class member announces that it shows the names of others but
/// carries out no orders. A web page does that, because it has no other connections.
pub(crate) const READS: &str = "reads";
/// The kind of message that carries the names of members, as a JSON list of pairs of id and name.
/// Names that were sent before remain valid.
pub const NAMES: &str = "names";
/// The kind of message that carries [`Orders`](super::Orders) as JSON, which replace the previous
/// orders.
pub(crate) const ORDERS: &str = "orders";
/// The kind of message with which the dashboard tells a member that the class is full.
pub(crate) const FULL: &str = "full";
/// How often a class member sends its events, which is as often as a dashboard refreshes.
pub(crate) const INTERVAL: Duration = Duration::from_millis(250);
/// The most lines that a class member queues for the teacher's dashboard, which take a few
/// megabytes. If the queue overflows, the member sends its current state instead.
pub const WAITING: usize = 10_000;
/// The most members that a class has at a time, counting the dashboard. A node with a new key is a
/// new member. Faults consider each pair of members.
pub(crate) const MAX_MEMBERS: usize = 300;
