//! The paths and names of earlier releases, so that programs that use them still compile.

pub(crate) mod commands;
pub(crate) mod hosts;
mod undeclared_host;

#[deprecated(since = "0.1.1", note = "use `NodeAction`")]
pub use crate::run::NodeAction as NodeControl;
#[deprecated(since = "0.1.1", note = "use `RunListener`")]
pub use crate::run::RunListener as RunObserver;
#[deprecated(
    since = "0.1.1",
    note = "use `parse_bandwidth`, `parse_duration` and `parse_size` of `values`"
)]
pub use crate::values::{
    parse_bandwidth as bandwidth_of, parse_duration as duration_of, parse_size as size_of,
};

#[deprecated(since = "0.1.1", note = "use `state::diagnosis`")]
pub mod diagnosis {
    pub use crate::state::diagnosis::*;
}

#[deprecated(since = "0.1.1", note = "use `measure`")]
pub mod expectations {
    pub use crate::measure::{
        Arrival, Block, BlockHistory, ExpectationChecker, Histogram, PlannedTransfers, Propagation,
        RoundTrips, RunFacts, Tallies, TipStatus, Traffic,
    };
}

#[deprecated(since = "0.1.1", note = "use `run::FaultScheduler` and `measure::PastFault`")]
pub mod faults {
    pub use crate::measure::PastFault;
    pub use crate::run::FaultScheduler;
}

#[cfg(feature = "testing")]
#[deprecated(since = "0.1.1", note = "use `testing::snapshots`")]
pub mod fixture {
    pub use crate::testing::snapshots::*;
}

#[deprecated(since = "0.1.1", note = "use `values::format`, and the parsers in `values`")]
pub mod format {
    pub use crate::values::format::*;
    pub use crate::values::{parse_coins, parse_moment};
}

#[deprecated(
    since = "0.1.1",
    note = "use `state::model`, where `Controls` is `Abilities` and `Fault` is `FaultLine`"
)]
pub mod model {
    pub use crate::state::model::{Abilities as Controls, FaultLine as Fault, *};
}

#[deprecated(since = "0.1.1", note = "use `topology::formats`")]
pub mod network_file {
    pub use crate::topology::formats::*;
}

#[cfg(feature = "testing")]
#[deprecated(since = "0.1.1", note = "use `testing::random_settings`")]
pub mod random_settings {
    pub use crate::testing::random_settings::*;
}

#[deprecated(since = "0.1.1", note = "use `preset::renamed`")]
pub mod renamed {
    pub use crate::preset::renamed::*;
}

#[deprecated(
    since = "0.1.1",
    note = "use `state`, `recording` and `measure`; `Observer` is `RunState`, `Control` is \
            `RunEvent`, and `Line` is `Record`"
)]
pub mod telemetry {
    pub use crate::measure::{LoadMeter, SpeedMeter, resident_memory};
    pub use crate::preset::NodeRole;
    pub use crate::recording::{Player, Reader, Recorder, RecordingError, peek};
    pub use crate::state::{
        CurrentEvents, EventQueue, Format, Lines, LinkLine, Names, Queue, Record as Line,
        RunEvent as Control, RunInfo, RunState as Observer, affects_lines, describe, level, limits,
        progress_bar, tee,
    };
    pub use crate::values::Speed;

    pub mod recording {
        pub use crate::preset::NodeRole;
        pub use crate::recording::{
            Player, Reader, Recorder, RecordingError, limits, peek, shiviz,
        };
        pub use crate::state::{LinkLine, Record as Line, RunEvent as Control, RunInfo};
    }
}

#[deprecated(since = "0.1.1", note = "use `preset`, and `values::LinkChange`")]
pub mod timeline {
    pub use crate::preset::{
        Adversaries, AttackKind, EngineKind, Fault, FaultRate, Moment, RandomFault, Scene,
        TimedFault, TimelineEntry,
    };
    pub use crate::values::LinkChange;
}

#[deprecated(since = "0.1.1", note = "use `values::toml_errors`")]
pub mod toml_errors {
    pub use crate::values::toml_errors::*;
}

/// Deprecated items that [`report`](crate::report) re-exports, because earlier releases defined
/// them there.
pub(crate) mod moved_from_report {
    #[deprecated(since = "0.1.1", note = "use `measure`")]
    pub use crate::measure::{Sample, may_be_chance};
    use crate::report::{RunReport, html_page, to_dot};
    use serde::Deserialize;
    use serde_json::Value;

    #[deprecated(since = "0.1.1", note = "use `to_html`")]
    pub fn html(runs: &[(String, &Value)]) -> String {
        html_page(runs)
    }

    #[deprecated(since = "0.1.1", note = "use `to_dot`")]
    pub fn dot(runs: &[Value]) -> String {
        to_dot(
            &runs
                .iter()
                .map(|run| RunReport::deserialize(run).unwrap_or_default())
                .collect::<Vec<_>>(),
        )
    }
}

/// Deprecated methods that return reports as untyped JSON.
mod untyped_reports {
    use crate::measure::{BlockHistory, RunFacts, TipStatus};
    use crate::report::Report;
    use serde_json::{Value, json};

    impl Report<'_> {
        #[deprecated(since = "0.1.1", note = "use `data`")]
        pub fn json(&self) -> Value {
            json!(self.data())
        }
    }

    #[cfg(feature = "tcp")]
    impl crate::class::ClassReport {
        #[deprecated(since = "0.1.1", note = "use `data`")]
        pub fn json(
            &self,
            last: &crate::state::model::Snapshot,
            now: rumormill_node::proto::Time,
        ) -> Result<Value, String> {
            Ok(json!(self.data(last, now)))
        }
    }

    impl RunFacts {
        #[deprecated(since = "0.1.1", note = "use `charts`")]
        pub fn series_json(&self) -> Value {
            json!(self.charts())
        }

        #[deprecated(since = "0.1.1", note = "use `median_spread`")]
        pub fn typical_spread(&self) -> Option<Value> {
            self.median_spread().map(|spread| json!(spread))
        }
    }

    impl BlockHistory {
        #[deprecated(since = "0.1.1", note = "use `tree`")]
        pub fn json(&self, tips: &TipStatus) -> Vec<Value> {
            self.tree(tips).iter().map(|row| json!(row)).collect()
        }
    }
}
