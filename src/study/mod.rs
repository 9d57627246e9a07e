//! Studies: a preset with many settings and seeds, the comparison of their results, and the
//! shrinking of a failure.
//!
//! A sweep has a full factorial design. Its runs are simulated in parallel and appended to a CSV
//! file, so that an interrupted sweep continues where it stopped. Means have Student's confidence
//! interval, and a t-test says whether they differ by chance.

mod chart;
pub(crate) mod compare;
pub(crate) mod design;
mod effect;
mod estimate;
mod figure_style;
mod finding;
mod fingerprint;
mod number_format;
mod page;
pub(crate) mod results;
mod row_reader;
pub(crate) mod runs;
pub(crate) mod seed_list;
pub(crate) mod seeds;
mod seeds_summary;
pub(crate) mod shrink;
mod summary;
pub(crate) mod sweep;
pub(crate) mod vary;
