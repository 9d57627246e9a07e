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
    pub use crate::session::{
        EventLine, LiveRun as RunState, RunClock, SNAPSHOT_INTERVAL, SnapshotSlot,
    };
}

#[deprecated(
    since = "0.1.1",
    note = "use the crate `rumormill-scenario`, where `PeerCommand` is `NodeCommand`, and \
            `Event::NAMES` for `EVENTS`"
)]
pub mod scenario {
    pub use rumormill_scenario::{NodeCommand as PeerCommand, node_command as peer_command, *};

    /// The names of all kinds of node events.
    pub const EVENTS: &[&str] = rumormill_node::proto::Event::NAMES;
}

#[deprecated(
    since = "0.1.1",
    note = "use `state` and `recording` of the crate `rumormill-scenario`, and `session::log`"
)]
pub mod telemetry {
    pub use crate::session::log;
    pub use rumormill_scenario::telemetry::*;

    pub mod limits {
        pub use crate::session::log::{LOG_BYTES, LOG_FILES};
        pub use rumormill_scenario::telemetry::limits::*;
    }
}

/// Items that [`rpc`](crate::rpc) still re-exports, because earlier releases defined them there.
pub(crate) mod moved_from_rpc {
    #[deprecated(since = "0.1.1", note = "use `session::EventLine`")]
    pub use crate::session::EventLine;
}

/// Items that [`rpc::client`](crate::rpc::client) still re-exports, because earlier releases
/// defined them there.
#[cfg(feature = "rpc")]
pub(crate) mod moved_from_client {
    use crate::rpc::client::ClientError;

    /// Checks whether a node can have this name.
    pub fn check_name(node: &str) -> Result<(), ClientError> {
        crate::lookup::check_name(node)
    }
}

/// Items that [`watch`](crate::watch) still re-exports, because earlier releases defined them
/// there.
pub(crate) mod moved_from_watch {
    #[deprecated(since = "0.1.1", note = "use `rumormill_scenario::class`")]
    pub use rumormill_scenario::class::{
        Aggregator, Class, ClassReport, Collector, Follower, MAX_NAME, Members, Reporter,
        SourceName, is_in_name,
    };
}

/// Items that [`cli::compare`](crate::cli::compare) still re-exports, from releases whose reports
/// were untyped or had no protocol figures.
pub(crate) mod moved_from_compare {
    use crate::error::CliError;
    use crate::study::compare::{self, Format, style};
    use rumormill_scenario::preset::Figure;
    use rumormill_scenario::report::{FullReport, RunReport};
    use serde::Deserialize;
    use serde_json::{Value, json};
    use std::path::Path;

    /// The reports of runs with the same settings, which form one column of a comparison table.
    pub struct Runs {
        pub name: String,
        pub reports: Vec<RunReport>,
    }

    impl Runs {
        /// Reads a JSON report, and names it after its file.
        pub fn read(path: &Path) -> Result<Self, CliError> {
            let compare::Column { name, reports } = compare::Column::read(path)?;
            Ok(Self { name, reports: reports.into_iter().map(|report| report.run).collect() })
        }

        fn to_column(&self) -> compare::Column {
            compare::Column {
                name: self.name.clone(),
                reports: self.reports.iter().cloned().map(FullReport::from).collect(),
            }
        }
    }

    /// Formats a comparison table: a description of the runs, and all their figures with the change
    /// relative to the first column.
    pub fn side_by_side(columns: &[Runs]) -> String {
        compare::side_by_side(&columns.iter().map(Runs::to_column).collect::<Vec<_>>())
    }

    /// Formats a comparison table with only the figures in `shown`.
    pub fn figures_side_by_side(columns: &[Runs], shown: &[Figure]) -> String {
        compare::figures_side_by_side(
            &columns.iter().map(Runs::to_column).collect::<Vec<_>>(),
            shown,
        )
    }

    const POINTERS: [(Figure, &str); 19] = [
        (Figure::Blocks, "/blocks/count"),
        (Figure::ChainGrowth, "/chain_growth"),
        (Figure::AdversaryShare, "/adversary_share"),
        (Figure::StaleBlocks, "/stale"),
        (Figure::StaleRate, "/stale_rate"),
        (Figure::BlockTimeToHalf, "/blocks/p50_us"),
        (Figure::BlockTimeToMost, "/blocks/p95_us"),
        (Figure::BlockTimeToAll, "/blocks/all_us"),
        (Figure::Reorgs, "/events/reorg"),
        (Figure::ReorgDepth, "/reorg_depth"),
        (Figure::LowestHeight, "/lowest_height"),
        (Figure::Transactions, "/transactions/count"),
        (Figure::TransactionTimeToHalf, "/transactions/p50_us"),
        (Figure::TransactionTimeToMost, "/transactions/p95_us"),
        (Figure::TransactionTimeToAll, "/transactions/all_us"),
        (Figure::MessagesSent, "/messages_sent"),
        (Figure::BytesSent, "/bytes_sent"),
        (Figure::Deliveries, "/deliveries"),
        (Figure::Duplicates, "/duplicates"),
    ];

    #[deprecated(since = "0.1.1", note = "use `rumormill_scenario::preset::Figure`")]
    pub const ROWS: [(&str, &str, Format); 19] = {
        let mut rows = [("", "", style(Figure::Blocks).1); 19];
        let mut index = 0;
        while index < rows.len() {
            let (figure, pointer) = POINTERS[index];
            let (title, format) = style(figure);
            rows[index] = (title, pointer, format);
            index += 1;
        }
        rows
    };

    #[deprecated(since = "0.1.1", note = "use `Runs`")]
    pub struct Column {
        pub name: String,
        pub runs: Vec<Value>,
    }

    fn typed(columns: &[Column]) -> Vec<Runs> {
        let reports = |runs: &[Value]| {
            runs.iter().map(|run| RunReport::deserialize(run).unwrap_or_default()).collect()
        };
        columns
            .iter()
            .map(|column| Runs { name: column.name.clone(), reports: reports(&column.runs) })
            .collect()
    }

    #[deprecated(since = "0.1.1", note = "use `Runs::read`")]
    pub fn read(path: &Path) -> Result<Column, CliError> {
        Runs::read(path).map(|Runs { name, reports }| Column {
            name,
            runs: reports.iter().map(|run| json!(run)).collect(),
        })
    }

    #[deprecated(since = "0.1.1", note = "use `side_by_side`")]
    pub fn table(columns: &[Column]) -> String {
        side_by_side(&typed(columns))
    }

    #[deprecated(since = "0.1.1", note = "use `figures_side_by_side`")]
    pub fn selected_figures(columns: &[Column], pointers: &[&str]) -> String {
        let shown = POINTERS
            .into_iter()
            .filter(|(_, pointer)| pointers.contains(pointer))
            .map(|(figure, _)| figure);
        figures_side_by_side(&typed(columns), &shown.collect::<Vec<_>>())
    }
}

#[cfg(feature = "rpc")]
mod commands {
    use rumormill_scenario::class::Aggregator;
    use rumormill_scenario::state::model::{HostCommand, Snapshot, UserCommand, answer_text};

    impl crate::watch::NodeCommands {
        /// Carries out a command of the dashboard on the node that it is about. Returns a message
        /// for the user.
        pub async fn run(
            &self,
            command: &UserCommand,
            aggregator: &Aggregator,
            snapshot: &Snapshot,
        ) -> Option<String> {
            let HostCommand::Node(index, request) = command.clone().into() else { return None };
            Some(answer_text(&self.perform(index, &request, aggregator, snapshot).await))
        }
    }
}

// `LogGuard` had these traits in earlier releases. A panic cannot leave it half changed.
impl std::panic::RefUnwindSafe for crate::session::log::LogGuard {}
impl std::panic::UnwindSafe for crate::session::log::LogGuard {}
