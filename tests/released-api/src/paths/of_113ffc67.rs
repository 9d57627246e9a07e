//! The public paths of `rumormill` and `rumormill-ui` in `113ffc67`, except those that
//! `4b1b7f4a` removed.

mod rumormill_cli {
    use rumormill::cli::{Arguments, configuration_table, main, main_with};
}

mod rumormill_diagnostics {
    use rumormill::diagnostics::{
        Diagnostic, Report, Span, describe, nearest, number, read_text, whole,
    };
}

mod rumormill_export {
    use rumormill::export::{ExportError, Target, files, omitted, write};
}

mod rumormill_rpc {
    use rumormill::rpc::{
        AccountInfo, Context, Endpoint, EventLine, History, ListenAddress, NodeStatus, PORT_OFFSET,
        RpcDirectory, RpcServer, TOKEN_VARIABLE, TransactionInfo, documentation, new_token,
        token_variable,
    };
}

mod rumormill_rpc_client {
    use rumormill::rpc::client::{Client, ClientError, check_name};
}

mod rumormill_scenario {
    use rumormill::scenario::{
        Action, BUILT_IN, Backend, CHILD_COMMAND, Chain, CommandRequest, DEFAULT, EVENTS,
        Expectation, Group, LinkRule, Links, Mining, NetworkProfile, NodeClients, NodeControl,
        NodeFactory, NodePlan, Nodes, Outcome, Payment, PeerCommand, Plan, Preset, PresetError,
        Profile, Region, Relay, RunDirectory, RunObserver, RunSettings, SavePreset, ScenarioRunner,
        Seal, Selection, Settings, SimulationBackend, SocketBackend, Speed, SyncMode, Topology,
        TrafficRate, TransactionRelay, Tuning, What, bandwidth_of, format_duration, genesis_spec,
        node_keys, node_seed, peer_command, read_setup, reorg, run_child, save_preset, schema,
        size_of, supported_controls, system_time,
    };
}

mod rumormill_scenario_expectations {
    use rumormill::scenario::expectations::{
        ExpectationChecker, Histogram, Propagation, RoundTrips, RunFacts, TipStatus, Traffic,
    };
}

mod rumormill_scenario_faults {
    use rumormill::scenario::faults::FaultScheduler;
}

mod rumormill_scenario_limits {
    use rumormill::scenario::limits::{
        AGREEMENT_GRACE, ALLOCATION, CHILD_REQUESTS, CHILD_START_TIMEOUT, CHILD_STDERR_TAIL,
        MAX_BANDWIDTH, MAX_BLOCK_TIME, MAX_BLOCK_TRANSACTIONS, MAX_CHANNEL_LINE, MAX_CLOCK_SKEW,
        MAX_CONNECTIONS, MAX_DURATION, MAX_FAULTS, MAX_FEE, MAX_FILE, MAX_LATENCY,
        MAX_LINK_LATENCY, MAX_LINKS, MAX_MESHED, MAX_NETWORKS, MAX_NODES, MAX_PAYMENT,
        MAX_PRELOADED_BLOCKS, MAX_REWARD, MAX_SIMULATED_NODES, MAX_SPAM,
        MAX_TRANSACTIONS_PER_SECOND, MAX_TRIES, MIN_BANDWIDTH, MIN_BLOCK_TIME, MIN_SEND_BANDWIDTH,
        REORG_BLOCKS, REORG_TIMEOUT, SETTLING_BLOCKS, SIMULATED_TRIES, STOP,
    };
}

mod rumormill_scenario_report {
    use rumormill::scenario::report::{Report, format_expectation, html};
}

mod rumormill_scenario_timeline {
    use rumormill::scenario::timeline::{
        Adversaries, AttackKind, EngineKind, Fault, LinkChange, TimedFault, TimelineEntry,
    };
}

mod rumormill_telemetry {
    use rumormill::telemetry::{
        Control, CurrentEvents, EventQueue, Format, Line, Lines, LinkLine, LoadMeter, Names,
        NodeRole, Observer, Player, Reader, Recorder, RecordingError, RunInfo, Speed, SpeedMeter,
        peek, resident_memory, tee,
    };
}

mod rumormill_telemetry_limits {
    use rumormill::telemetry::limits::{
        BANS, BUFFER_CAPACITY, COUNTERS, DEBUG_LOG_LINES, DOWNLOAD_RANGES, HISTORY_BLOCKS, KINDS,
        LAG_BLOCKS, LAG_GRACE, LOG_BYTES, LOG_FILES, LOG_LINES, LOSS_SAMPLES, LOSS_WINDOW,
        MAIN_BLOCKS, MAX_HOPS, MAX_PATH, MAX_TICKS, MIN_SPEED_TIME, NODE_BLOCKS, NODES,
        PROGRESS_INTERVAL, QUEUE_EVENTS, QUEUE_RESERVE, RATE_SECONDS, RELAYS, REMEMBERED_PEERS,
        REPUTATION_CHANGES, ROOM_POLL, RTT_SAMPLES, SPEED_WINDOW, SPEEDS, STATS_GAP, SYNC_SAMPLE,
        SYNC_SMOOTHING, TICK, TRAFFIC_SAMPLES, TREE_BLOCKS, TREE_HEIGHTS,
    };
}

mod rumormill_telemetry_log {
    use rumormill::telemetry::log::{LogError, LogGuard, SetLevel, event, init, parse_filter};
}

mod rumormill_telemetry_recording {
    use rumormill::telemetry::recording::{
        Control, Line, LinkLine, NodeRole, Player, Reader, Recorder, RecordingError, RunInfo, peek,
    };
}

mod rumormill_telemetry_recording_limits {
    use rumormill::telemetry::recording::limits::{
        CHECKPOINT_LINES, CHECKPOINT_NODES, CHECKPOINTS, FINISH_TIMEOUT, FLUSH_INTERVAL, MARK_GAP,
        MARKS, MAX_LINE_BYTES, QUEUE_LINES, READ_BYTES, SEEK_LINES, VERSION, WRITE_BYTES,
    };
}

mod rumormill_telemetry_recording_shiviz {
    use rumormill::telemetry::recording::shiviz::{EXPRESSION, export};
}

mod rumormill_watch {
    use rumormill::watch::{Aggregator, Collector, NodeCommands, Reporter, follow};
}

mod ui {
    use rumormill_ui::{
        GlyphSet, Key, KeyMap, Options, ThemeName, key_table_markdown, restore_terminal, resume,
        run, short_id, tables, terminal_columns,
    };
}

mod ui_diagnosis {
    use rumormill_ui::diagnosis::{SETTLED, diagnose, health};
}

mod ui_format {
    use rumormill_ui::format::{
        BYTES_WIDTH, COUNT_WIDTH, DURATION_WIDTH, MILLIS_WIDTH, RATE_WIDTH, bytes, clock, coins,
        count, duration, exact, millis, minutes, moment, percent, percentile, plural, rate, share,
        speed,
    };
}

mod ui_model {
    use rumormill_ui::model::{
        Ban, BlockLine, BlockPlace, BlockRange, ChainBlock, Clock, ClockMode, Controls, Direction,
        DownloadState, ExpectationLine, ExternalPeer, Fault, FaultKind, Hop, Link, LinkConditions,
        LinkEnd, Load, LogLevel, LogLine, MessageCount, Mining, Node, NodeState, Outbox, Peer,
        Problem, ProblemKind, Recording, Relay, RelayKind, ReputationChange, Severity, Snapshot,
        Subject, Sync, SyncPhase, TimelineLine, Totals, TrafficSample, UserCommand, Verdict,
    };
}

mod ui_terminal {
    use rumormill_ui::terminal::{restore_terminal, resume, run, terminal_columns};
}
