//! Classroom mode: students' nodes on other machines, the *members*, join a teacher's dashboard.
//!
//! Members send their events as messages of a custom protocol, over connections that they dial
//! themselves, so they need no open port. The teacher's dashboard rate-limits each member with a
//! token bucket, and corrects its clock by the least delay of its recent events. It answers with
//! the names of the others and with [`Orders`]. These describe a state, not a change, and are a
//! lease: a member returns to its own settings when they are not repeated. The ranking counts
//! blocks on the dashboard's own chain, not what members claim.
//!
//! - `protocol` and `orders` define the messages between a member and the dashboard.
//! - `member` sends the events of a node, and carries out the orders.
//! - `teacher` collects the events, names the members, and turns a topology and faults into orders.
//! - `ranking` and `report` compute the results of a class.
//!
//! Without the feature `tcp`, as in a web page, there is only a member that sends its events.

mod member;
mod orders;
mod protocol;
#[cfg(feature = "tcp")]
mod ranking;
#[cfg(feature = "tcp")]
mod report;
#[cfg(feature = "tcp")]
mod teacher;

#[cfg(feature = "tcp")]
pub use member::Follower;
pub use member::{Feed, Instruction, Missed, NextLine, Reporter};
pub(crate) use orders::added;
pub use orders::{Orders, RENEWAL};
pub(crate) use protocol::{EVENTS, FOLLOWS, FULL, INTERVAL, MAX_MEMBERS, ORDERS, PROTOCOL, READS};
pub use protocol::{NAMES, REQUEST, WAITING};
#[cfg(feature = "tcp")]
pub use report::ClassReport;
#[cfg(feature = "tcp")]
pub use teacher::{
    Aggregator, Class, Collector, MAX_NAME, MemberKind, Members, OfflineNode, SourceName,
    is_in_name,
};
