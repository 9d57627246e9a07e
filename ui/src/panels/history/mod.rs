//! Panels about the course of a run: events, faults, the timeline and expectations.

pub(crate) mod events;
pub(crate) mod expectations;
pub(crate) mod faults;
pub(crate) mod timeline;
