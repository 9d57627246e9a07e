//! The paths of `f7991058` that lead into another crate, unless an earlier release has them.

mod scenario_state_model {
    use rumormill_scenario::state::model::{Frame, KindTraffic, Obstacle};
}
