//! The paths of `2ce8f7ea` that lead into another crate, unless an earlier release has them.

mod rumormill_watch {
    use rumormill::watch::Reporter;
}

mod scenario_state_model {
    use rumormill_scenario::state::model::{
        AccountId, ChainId, Direction, LinkConditions, PaymentStatus, ProtocolValue, Reachability,
        Rival, SyncPhase, Transfer, TxId,
    };
}

mod scenario_values {
    use rumormill_scenario::values::is_unprintable;
}
