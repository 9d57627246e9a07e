//! The paths of `0836bf16` that lead into another crate, unless an earlier release has them.

mod scenario_state_model {
    use rumormill_scenario::state::model::{DialState, Time};
}
