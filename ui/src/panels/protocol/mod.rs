//! Panels about custom protocols: their messages, their values and their reports.

pub(crate) mod reports;
pub(crate) mod sequence;
pub(crate) mod values;
