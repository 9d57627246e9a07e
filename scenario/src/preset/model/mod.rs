//! What a preset describes: nodes, links, faults, adversaries, its story and its expectations.
//!
//! These are the serde types of the file format, with what can be computed from them. `file_format`
//! has the top level.

mod adversaries;
pub(crate) mod claim;
mod double_spend;
mod draws;
mod engine;
mod exhibits;
mod expectation;
mod expectation_text;
mod fault;
mod fault_nodes;
mod fault_rules;
mod fault_text;
pub(super) mod file_format;
mod hash_power;
pub(crate) mod link_rules;
mod manual_entry;
mod mention;
mod misconduct;
mod network;
mod stage;
mod stage_figure;
mod storyline;
pub(crate) mod strategy;
mod tight_limit;
mod timed_fault;
pub(super) mod timeline;
pub(crate) mod traffic;
mod trigger;
pub(super) mod tuning;
pub(crate) mod variable;
mod what;

pub use adversaries::{Adversaries, AttackKind, NodeRole};
pub use double_spend::DoubleSpend;
pub use draws::Draws;
pub(crate) use draws::{DRAW_TABLE, PresetFile};
pub use engine::{EngineKind, TransportKind};
pub use exhibits::{Comparison, CopiedBlock, HolePunch, PunchSide, hash_of_text};
pub use expectation::Expectation;
pub use fault::Fault;
pub(crate) use fault_rules::{FaultContext, FaultProblem};
#[cfg(test)]
pub(crate) use file_format::Nat;
pub(crate) use file_format::Uploads;
pub use file_format::{
    Chain, Group, LinkRule, Links, Mining, NetworkProfile, Nodes, Preset, Seal, Settings,
};
pub use link_rules::Profile;
pub use manual_entry::ManualEntry;
pub use mention::{Mention, MentionTarget};
pub use misconduct::Misconduct;
pub use stage::{BlockPart, PanelKind, PunchPhase, Stage, StagePanel};
pub use stage_figure::StageFigure;
pub(crate) use storyline::Storyline;
pub use tight_limit::TightLimit;
pub use timed_fault::TimedFault;
pub(crate) use timeline::FaultRate;
pub use timeline::{Moment, RandomFault, Scene, TimelineEntry};
pub use traffic::{PaymentOrder, TrafficRate};
pub use trigger::{Trigger, When};
pub use tuning::{Relay, SyncMode, TransactionRelay, Tuning};
pub use what::{Statistic, What};
