//! What the user can do to a run: commands, the hosts that carry them out, and their answers.
//!
//! The dashboard and RPC send a [`HostCommand`]. The [`Host`] says which commands a run supports,
//! and replies to each with an [`Answer`], which reaches the dashboard in the [`HostStatus`] of the
//! next snapshot.

mod answer;
mod class_topology;
mod command;
mod host;
mod host_status;
mod viewpoint;

pub use answer::{Answer, CommandEffect, Receipt, Refusal, Sent, answer_text};
pub use class_topology::ClassTopology;
pub use command::{EntryId, HostCommand, NodeRequest, PlaybackRequest, RunRequest, UndoTarget};
pub use host::{Abilities, Capability, Host};
pub use host_status::{HostReport, HostStatus, JoinHints, Undoable};
pub use viewpoint::Viewpoint;
