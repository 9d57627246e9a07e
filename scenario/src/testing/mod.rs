//! Fixtures for the tests of this crate and of those that use it: sample snapshots, a run that is
//! fed by hand, and random settings within the limits of the schema.

pub mod diagnosis;
pub mod played;
pub mod random_settings;
pub mod run;
pub mod snapshots;
