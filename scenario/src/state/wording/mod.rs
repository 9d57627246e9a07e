//! Puts events into words: log lines, incidents and their sentences, notes in the feed, and the
//! output of a run without a dashboard.
//!
//! It reads the fold, and never changes it. What it writes is for people, and no code parses it
//! back.
//!
//! An event can become a sentence in two ways:
//!
//! - **A log line**, for most events. `log_messages` gives its level and its words, and `repeats`
//!   and `routine` lower the level of those that would crowd a log. `event_lines` prints these for
//!   a run without a dashboard.
//! - **An entry in the list of events**, for the few that matter later. `incidents` picks it out,
//!   and `echoes` drops what the other end of a link has already reported. `recent_events` groups
//!   incidents into rows and words them, and `feed` adds some among the relayed messages.

mod echoes;
mod event_lines;
mod failed_dials;
pub(super) mod feed;
mod feelers;
mod floods;
pub(super) mod incidents;
mod log_messages;
mod recent_events;
mod repeats;
mod routine;
mod sync_line;

pub(super) use echoes::Echoes;
pub use event_lines::{Format, LineTime, Lines, affects_lines};
pub(super) use log_messages::describe_repeatable;
pub use log_messages::{describe, level};
pub(super) use recent_events::RecentEvents;
pub use routine::Routine;
pub use sync_line::progress_bar;

use crate::state::fold::Fold;
use crate::state::model::Viewpoint;

/// The context in which events are put into words: the state of the run, and who reads them.
#[derive(Clone, Copy)]
pub(crate) struct WordingContext<'a> {
    pub fold: &'a Fold,
    /// Whose nodes the sentences are about. Those about a single node leave out its name.
    pub viewpoint: Viewpoint,
}

impl WordingContext<'_> {
    /// Returns a copy of the context that describes events as if the run had a single node. It is
    /// used for one node's own page in a run with several.
    const fn alone(self) -> Self {
        Self { viewpoint: Viewpoint::WatchedNode, ..self }
    }
}
