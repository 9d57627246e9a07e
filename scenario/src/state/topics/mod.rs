//! The private core of a run, one module for each topic.
//!
//! A topic owns its data. Most have these three parts:
//!
//! - `apply` takes every event, and changes the data for those that concern the topic.
//! - `fill`, or `output` for rows, writes the data into the public [`model`](crate::state::model).
//! - Its serde form is its part of the history that a watcher receives.
//!
//! Ids are typed, and every saved timestamp is a [`RunTime`](time::RunTime). Lists are bounded, so
//! a total is never their length: it has its own counter.

pub(super) mod absent_peers;
pub(super) mod bounded;
pub(super) mod chain;
pub(super) mod condition;
pub(super) mod context;
pub(super) mod journal;
pub(super) mod lifecycle;
pub(super) mod log;
pub(super) mod messages;
pub(super) mod names;
mod output;
pub(super) mod payments;
pub(super) mod peers;
pub(super) mod sync;
pub(super) mod time;
