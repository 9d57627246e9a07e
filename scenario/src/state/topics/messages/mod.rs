//! What nodes send each other: how much of it, the path of each block and transaction, and the
//! messages and values of custom protocols.

mod peer_rates;
mod rates;
mod relays;
mod sequence;
mod totals;
mod traffic;
mod values;

pub(crate) use rates::{Packets, sum_traffic};
pub(crate) use relays::{Note, Relays};
pub(crate) use sequence::SequenceFold;
pub(crate) use totals::TrafficTotals;
pub(crate) use traffic::{LinkTraffic, Traffic};
pub(crate) use values::Values;
