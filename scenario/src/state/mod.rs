//! The state of a run, as the dashboard, RPC and metrics show it.
//!
//! Nodes and the runner put [`Record`]s into a bounded [`EventQueue`], from which an [`EventFold`]
//! folds them into the [`RunState`]. That gives immutable [snapshots](model::Snapshot). It reads no
//! clock, so a live run and its recording look the same.
//!
//! # Events, incidents and problems
//!
//! - An **event** is anything that a node reports, such as a block that has arrived. There are
//!   thousands a second. Each one changes the state, and is then gone.
//! - An **[incident](Incident)** is something that happened and is worth remembering: a peer left,
//!   or the node crashed. It belongs to a moment in the past. A node keeps its incidents in a
//!   journal that outlasts its restarts, and the dashboard lists them as [recent
//!   events](model::RecentEvent).
//! - A **[problem](model::Problem)** is something that is wrong right now, such as a node without
//!   peers. It is never stored: [`diagnosis`] finds it in each snapshot, for as long as its cause
//!   lasts.
//!
//! # Layers
//!
//! Each layer uses only those above it in this list.
//!
//! 1. [`limits`] has the bounds of all lists.
//! 2. [`control`] has the commands, their hosts and their answers.
//! 3. [`model`] is what comes out: the public types of a snapshot.
//! 4. `records` is what comes in, and its queue.
//! 5. `topics` is the private core. Each topic owns its data, how events change it, and its saved
//!    form.
//! 6. `fold` routes events to the topics, fills snapshots, and saves and restores the history for a
//!    watcher.
//! 7. [`diagnosis`] finds and explains the problems in a snapshot, and ranks the conditions of its
//!    nodes and links.
//! 8. `wording` puts events into words: log lines, incidents, notes and [`Lines`].
//! 9. `run_state` has [`RunState`], which calls the others in order.
//!
//! To show a new fact, keep it in its topic, add a field to the [`model`], and fill that in the
//! same topic. The history carries it to a watcher without further code; a test asks you to approve
//! the new saved field.

#[doc(hidden)]
pub mod control;
#[doc(hidden)]
pub mod diagnosis;
mod fold;
#[doc(hidden)]
pub mod limits;
#[doc(hidden)]
pub mod model;
mod records;
mod run_state;
mod topics;
mod wording;

pub use model::Snapshot;
pub use records::{RunInfo, RunKind};
pub use run_state::RunState;

#[doc(hidden)]
pub use diagnosis::payment_status::{describe_payment, describe_status};
#[doc(hidden)]
pub use diagnosis::payment_warnings::{fee_warning, lag_warning};
#[doc(hidden)]
pub use records::{
    Captured, ConversationReader, CurrentEvents, EventQueue, Happening, Incident, LinkLine,
    NamedPeer, Queue, Record, RunEvent, tee,
};
#[doc(hidden)]
pub use run_state::EventFold;
#[doc(hidden)]
pub use topics::log::is_users_payment;
#[doc(hidden)]
pub use topics::names::{
    MAX_NAME, Names, address_name, agent_with_name, default_name, is_in_name, practice_agent,
};
#[doc(hidden)]
pub use wording::{Format, LineTime, Lines, Routine, affects_lines, describe, level, progress_bar};

pub(crate) use model::{replace_ids, with_short_ids};
pub(crate) use topics::bounded::push_bounded;
pub(crate) use topics::payments::{NodePayments, PaymentCount};

#[cfg(test)]
mod tests;
