//! Studies: a preset with many settings and seeds, and the comparison of their results.
//!
//! A sweep has a full factorial design. Its runs are simulated in parallel and appended to a CSV file, so that an interrupted sweep
//! continues where it stopped. Means have Student's confidence interval, and a t-test says whether they differ by chance.

pub mod compare;
pub mod design;
mod figure_style;
mod page;
pub mod results;
pub mod runs;
pub mod seed_list;
pub mod seeds;
mod summary;
pub mod sweep;
pub mod vary;
