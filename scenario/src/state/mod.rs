//! The state of a run, as the dashboard, RPC and metrics show it.
//!
//! Nodes and the runner put [`Record`]s into a bounded [`EventQueue`], from which an [`EventFold`] folds them into the [`RunState`].
//! The state reads no clock, so a live run and its recording look the same. It gives immutable snapshots of the [`model`], in which
//! [`diagnosis`] finds the problems. [`Lines`] prints the same records as text or JSON.
//!
//! A single node also keeps a `journal` of what has happened to it, which outlasts its runs. Somebody who begins to watch it gets its
//! `history`: a copy of its state.

mod absent_peers;
mod apply_event;
mod block_tree;
mod connections;
mod current_events;
pub mod diagnosis;
mod dials;
mod event_lines;
mod event_queue;
mod fold;
mod history;
mod incidents;
mod journal;
pub(crate) mod labels;
pub mod limits;
mod log_buffer;
pub mod model;
mod names;
mod node_view;
mod payment_warnings;
mod payments;
mod recent_events;
mod records;
mod relays;
mod run_state;
mod sequence;
mod sync_progress;

pub(crate) use connections::push_bounded;
pub use current_events::CurrentEvents;
pub use event_lines::{Format, LineTime, Lines, affects_lines};
pub use event_queue::{EventQueue, Queue, tee};
pub use fold::EventFold;
pub use incidents::{Happening, Incident, NamedPeer};
pub use labels::{describe, level};
pub use log_buffer::is_users_payment;
pub use names::{MAX_NAME, Names, address_name, agent_with_name, default_name, is_in_name};
pub(crate) use names::{replace_ids, with_short_ids};
pub use payment_warnings::{fee_warning, lag_warning};
pub use payments::{describe_payment, describe_status};
pub use records::{LinkLine, Record, RunEvent, RunInfo};
pub use run_state::RunState;
pub use sync_progress::progress_bar;

#[cfg(test)]
mod tests;
