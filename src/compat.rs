//! The paths and names of earlier releases, so that programs that use them still compile.

#![allow(deprecated, reason = "these paths lead to those of the other crates")]

#[deprecated(since = "0.1.1", note = "use `rumormill_scenario::values::toml_errors`")]
pub mod diagnostics {
    pub use rumormill_node::store::text_file::read_text;
    pub use rumormill_scenario::values::toml_errors::*;
}

#[deprecated(since = "0.1.1", note = "use `session::log`")]
pub mod log {
    pub use crate::session::log::*;
}

#[deprecated(since = "0.1.1", note = "use `session`, where `RunState` is `LiveRun`")]
pub mod run_state {
    pub use crate::session::{EventLine, LiveRun as RunState, RunClock, SNAPSHOT_INTERVAL, SnapshotSlot};
}

#[deprecated(since = "0.1.1", note = "use the crate `rumormill-scenario`")]
pub mod scenario {
    pub use rumormill_scenario::*;
}

#[deprecated(since = "0.1.1", note = "use `state` and `recording` of the crate `rumormill-scenario`, and `session::log`")]
pub mod telemetry {
    pub use crate::session::log;
    pub use rumormill_scenario::telemetry::*;
}
