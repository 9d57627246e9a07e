//! Measurements of a run, for reports and expectations.
//!
//! [`RunFacts`] are updated with each event at its exact time: the propagation of blocks and
//! transactions, traffic, the block tree, and series for charts. Durations go into log-linear
//! histograms of bounded size, as in HdrHistogram. `waits` adds what is overdue, `formulas`
//! computes the figures of the catalogue, `chain` says what the main chain is, and `conduct` says
//! which nodes are honest.
//!
//! The [`ExpectationChecker`] has a probe and a time window for each expectation of the preset.
//! Several runs are compared by Student's confidence interval and Welch's t-test.
//!
//! A *figure* is a number that describes a run, and a *reading* is a node's report of its
//! counters. The *warm-up* is the time before `measure_from`.

mod cases;
mod chain;
mod checker;
mod conduct;
mod departure;
mod final_blocks;
mod formulas;
mod histogram;
mod measurement;
mod network;
mod node_facts;
mod node_rows;
mod outcome;
mod own_payments;
mod payments;
mod planned_transfers;
mod probe;
mod propagation;
mod protocol_values;
mod protocol_verdicts;
mod resources;
mod run_facts;
mod series;
mod settings;
mod statistics;
mod tallies;
mod tip_status;
mod traffic;
mod transfers;
mod traversal;
mod waits;

pub(crate) use cases::{Cases, Caveat, Estimate, NEARLY_ALL};
pub use cases::{is_nearly_all, is_rate_settled};
pub(crate) use chain::Arrival;
pub use chain::{BlockHistory, BlockRef, BranchKind, TreeRow};
pub use checker::ExpectationChecker;
pub(crate) use checker::{Deviation, NO_DEATHS, Order, Task};
pub(crate) use conduct::AdversaryScope;
pub use departure::Departure;
pub(crate) use formulas::Scope;
pub use node_rows::NodeRow;
pub use outcome::Outcome;
pub(crate) use payments::FeeBand;
pub use payments::{DoubleSpends, FeeWaits};
pub use planned_transfers::PlannedTransfers;
pub(crate) use probe::has_caught_up;
pub use propagation::Propagation;
pub use protocol_values::{ProtocolValues, ValueTotals};
pub use protocol_verdicts::ProtocolVerdicts;
#[cfg(feature = "tcp")]
pub(crate) use resources::total_resident_memory;
pub use resources::{LoadMeter, SpeedMeter, resident_memory};
pub use run_facts::{PastFault, RunFacts};
pub use series::{Charts, Diagram, ItemSpread};
pub(crate) use statistics::student_t;
pub use statistics::{Sample, chance_in_pairs, may_be_chance, may_be_chance_in_pairs};
pub use tallies::RoundTrips;
pub(crate) use tallies::Tallies;
pub use tip_status::TipStatus;
pub use traffic::Traffic;
pub(crate) use traffic::is_custom;
pub use traversal::Traversal;
pub(crate) use waits::WaitsSoFar;
