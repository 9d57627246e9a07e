//! The paths of earlier releases, so that programs that use them still compile.

#![allow(deprecated, reason = "these paths lead to those of `rumormill-scenario`")]

#[deprecated(since = "0.1.1", note = "use `rumormill_scenario::values::format::short_id`")]
pub use rumormill_scenario::values::format::short_id;
#[deprecated(
    since = "0.1.1",
    note = "use `state::diagnosis`, `values::format` and `state::model` of `rumormill-scenario`"
)]
pub use rumormill_scenario::{diagnosis, format, model};
