//! Measurements of a run, for reports and expectations.
//!
//! [`RunFacts`] are updated with each event at its exact time: the propagation of blocks and transactions, traffic, the block tree,
//! and series for charts. Durations go into log-linear histograms of bounded size, as in HdrHistogram. `formulas` computes the
//! measures of the catalogue from them. The [`ExpectationChecker`] compares those with what the preset expects.
//! Several runs are compared by Student's confidence interval and Welch's t-test.

mod block_history;
mod checker;
mod departure;
mod final_blocks;
mod formulas;
mod histogram;
mod measurement;
mod miners;
mod outcome;
mod own_payments;
mod payments;
mod planned_transfers;
mod propagation;
mod protocol_values;
mod protocol_verdicts;
mod resources;
mod run_facts;
mod series;
mod statistics;
mod tallies;
mod tip_status;
mod traversal;

pub use block_history::{Arrival, Block, BlockHistory, Branch, TreeRow};
pub use checker::ExpectationChecker;
pub use departure::Departure;
pub(crate) use formulas::{PlanSettings, Scope, StoryFacts};
pub use histogram::Histogram;
pub(crate) use measurement::has_caught_up;
pub use outcome::Outcome;
pub use payments::{DoubleSpends, FeeBand, FeeWaits};
pub use planned_transfers::PlannedTransfers;
pub use propagation::Propagation;
pub use protocol_values::{ProtocolValues, ValueTotals};
pub use protocol_verdicts::ProtocolVerdicts;
#[cfg(feature = "tcp")]
pub(crate) use resources::total_resident_memory;
pub use resources::{LoadMeter, SpeedMeter, resident_memory};
pub use run_facts::{PastFault, RunFacts, Traffic};
pub use series::{Charts, Diagram, Spread};
pub(crate) use statistics::student_t;
pub use statistics::{Sample, chance_in_pairs, may_be_chance, may_be_chance_in_pairs};
pub use tallies::{RoundTrips, Tallies};
pub use tip_status::TipStatus;
pub use traversal::Traversal;
