//! All public paths of `rumormill`, `rumormill-scenario` and `rumormill-ui` in `4b1b7f4a`.

mod rumormill_cli {
    use rumormill::cli::{Arguments, CliError, configuration_table, main, main_with};
}

mod rumormill_cli_compare {
    use rumormill::cli::compare::{
        Column, CompareArguments, ROWS, read, run, selected_figures, table,
    };
}

mod rumormill_export {
    use rumormill::export::{ExportError, Target, files, omitted, sweep_job, write};
}

mod rumormill_log {
    use rumormill::log::{LogError, LogGuard, SetLevel, event, event_level, init, parse_filter};
}

mod rumormill_rpc {
    use rumormill::rpc::{
        Access, AccountInfo, Caller, Context, Endpoint, History, ListenAddress, Methods,
        NodeStatus, PORT_OFFSET, RpcDirectory, RpcServer, TOKEN_VARIABLE, TransactionInfo, answer,
        documentation, is_server, new_token, ports_of, reachable, read_line, request_move,
        token_variable,
    };
}

mod rumormill_rpc_client {
    use rumormill::rpc::client::{Client, ClientError, check_name};
}

mod rumormill_rpc_limits {
    use rumormill::rpc::limits::{
        ACCEPT_RETRY, BATCH, BODY, CLOSE_TIMEOUT, CONNECTION_MESSAGES, CONNECTIONS, ENTRIES,
        HEADERS, MIN_TOKEN, MINED_BLOCKS, MINING_TIMEOUT, OTHER_PORT_OFFSETS, PING, PORT_OFFSET,
        REQUEST_BYTES, REQUESTS, RESPONSE_BYTES, SEARCHED_BLOCKS, SUBSCRIBER_TIMEOUT,
        SUBSCRIPTIONS,
    };
}

mod rumormill_run_state {
    use rumormill::run_state::{EventLine, RunClock, RunState, SNAPSHOT_INTERVAL, SnapshotSlot};
}

mod rumormill_watch {
    use rumormill::watch::{
        Aggregator, Class, ClassReport, Collector, Follower, MAX_NAME, Members, NodeCommands,
        SourceName, follow, is_in_name,
    };
}

mod scenario {
    use rumormill_scenario::{
        Action, Adversaries, AttackKind, BUILT_IN, Backend, CHILD_COMMAND, Chain, CommandRequest,
        DEFAULT, Expectation, Group, LinkRule, Links, Mining, Moment, NetworkFile, NetworkProfile,
        NodeClients, NodeCommand, NodeControl, NodeFactory, NodePlan, Nodes, Outcome, PEER_FORMAT,
        Payment, PeerAddress, Plan, Preset, PresetError, Profile, Readers, Region, Relay,
        RunDirectory, RunObserver, RunSettings, SHARED_TABLES, SavePreset, ScenarioRunner, Scene,
        Seal, Selection, Settings, SharedKey, SimulationBackend, SocketBackend, Speed, SyncMode,
        Topology, TrafficRate, TransactionRelay, Tuning, What, bandwidth_of, clock_lead,
        duration_of, format_duration, genesis_spec, node_command, node_keys, node_seed,
        preset_change, preset_with_faults, read_fault, read_setup, reorg, run_child, save_preset,
        schema, size_of, supported_controls, system_time,
    };
}

mod scenario_class {
    use rumormill_scenario::class::{
        EVENTS, FOLLOWS, FULL, Feed, INTERVAL, Instruction, LEASE, MAX_MEMBERS, Missed, NAMES,
        NextLine, ORDERS, Orders, PROTOCOL, READS, RENEWAL, REQUEST, Reporter, WAITING, added,
    };
}

mod scenario_diagnosis {
    use rumormill_scenario::diagnosis::{
        CONFIGURATION, OPEN_FILES, RPC_PORT, SETTLED, diagnose, has_no_peers, health, unready,
    };
}

mod scenario_expectations {
    use rumormill_scenario::expectations::{
        Arrival, Block, BlockHistory, ExpectationChecker, Histogram, PlannedTransfers, Propagation,
        RoundTrips, RunFacts, Tallies, TipStatus, Traffic,
    };
}

mod scenario_faults {
    use rumormill_scenario::faults::{FaultScheduler, PastFault};
}

mod scenario_fixture {
    use rumormill_scenario::fixture::{
        TICK, cluster, downloading, fault, partitioned, regions, replay, single_node, snapshot,
    };
}

mod scenario_format {
    use rumormill_scenario::format::{
        BYTES_WIDTH, COUNT_WIDTH, DURATION_WIDTH, MILLIS_WIDTH, RATE_WIDTH, bytes, clock, coins,
        count, decimal, direction, duration, exact, millis, minutes, moment, parse_coins,
        parse_moment, percent, percentile, phase, plural, rate, share, short_id, speed,
    };
}

mod scenario_limits {
    use rumormill_scenario::limits::{
        AGREEMENT_GRACE, ALLOCATION, CHILD_REQUESTS, CHILD_START_TIMEOUT, CHILD_STDERR_TAIL,
        MAX_BANDWIDTH, MAX_BLOCK_TIME, MAX_BLOCK_TRANSACTIONS, MAX_CHANNEL_LINE, MAX_CLOCK_SKEW,
        MAX_CONNECTIONS, MAX_DURATION, MAX_FAULTS, MAX_FEE, MAX_FILE, MAX_LATENCY,
        MAX_LINK_LATENCY, MAX_LINKS, MAX_MESHED, MAX_NETWORKS, MAX_NODES, MAX_PAYMENT,
        MAX_PRELOADED_BLOCKS, MAX_REWARD, MAX_SIMULATED_NODES, MAX_SPAM,
        MAX_TRANSACTIONS_PER_SECOND, MAX_TRIES, MESSAGE_SIZE, MIN_BANDWIDTH, MIN_BLOCK_TIME,
        MIN_FAULT_INTERVAL, MIN_SEND_BANDWIDTH, MIN_SESSION, REORG_BLOCKS, REORG_TIMEOUT,
        SETTLING_BLOCKS, SIMULATED_TRIES, STOP,
    };
}

mod scenario_model {
    use rumormill_scenario::model::{
        AccountId, Ban, BlockLine, BlockPlace, BlockRange, Branch, ChainBlock, ClassTopology,
        Clock, ClockMode, Controls, Direction, DownloadState, ExpectationLine, ExternalPeer, Fault,
        FaultKind, Fork, Hop, Link, LinkConditions, LinkEnd, Load, LogLevel, LogLine, MessageCount,
        Mining, Node, NodeState, Outbox, Peer, Problem, ProblemKind, Recording, Relay, RelayKind,
        Reorg, ReputationChange, Severity, Snapshot, Stall, Standing, Subject, Sync, SyncPhase,
        TimelineLine, Totals, TrafficSample, Transfer, UserCommand, Verdict, branch_letter,
        total_work,
    };
}

mod scenario_network_file {
    use rumormill_scenario::network_file::{Conditions, Link, Network, NetworkFileError, Node};
}

mod scenario_network_file_limits {
    use rumormill_scenario::network_file::limits::{DEPTH, FILE, LINKS, NAME, VALUE};
}

mod scenario_random_settings {
    use rumormill_scenario::random_settings::random_table;
}

mod scenario_renamed {
    use rumormill_scenario::renamed::{current_value, rename_keys, rename_modules};
}

mod scenario_report {
    use rumormill_scenario::report::{
        ARRIVAL_COLUMNS, Report, Sample, dot, format_expectation, html, load_limits, may_be_chance,
        preset_hash,
    };
}

mod scenario_telemetry {
    use rumormill_scenario::telemetry::{
        Control, CurrentEvents, EventQueue, Format, Line, Lines, LinkLine, LoadMeter, Names,
        NodeRole, Observer, Player, Queue, Reader, Recorder, RecordingError, RunInfo, Speed,
        SpeedMeter, affects_lines, describe, level, progress_bar, resident_memory, tee,
    };
}

mod scenario_telemetry_limits {
    use rumormill_scenario::telemetry::limits::{
        BANS, BLOCK_HOPS, BUFFER_CAPACITY, COUNTERS, DEBUG_LOG_LINES, DOWNLOAD_RANGES,
        HISTORY_BLOCKS, KINDS, LAG_BLOCKS, LAG_GRACE, LOG_LINES, LOSS_SAMPLES, LOSS_WINDOW,
        MAIN_BLOCKS, MAX_HOPS, MAX_PATH, MAX_TICKS, MIN_SPEED_TIME, MOMENTS, NODE_BLOCKS, NODES,
        PROGRESS_INTERVAL, QUEUE_EVENTS, QUEUE_RESERVE, RATE_SECONDS, RELAYS, REMEMBERED_PEERS,
        REORG_GAP, REORGS, REPUTATION_CHANGES, ROOM_POLL, RTT_SAMPLES, SPEED_WINDOW, SPEEDS,
        STATS_GAP, SYNC_SAMPLE, SYNC_SMOOTHING, TICK, TRAFFIC_SAMPLES, TREE_BLOCKS, TREE_HEIGHTS,
        WARNINGS,
    };
}

mod scenario_telemetry_recording {
    use rumormill_scenario::telemetry::recording::{
        Control, Line, LinkLine, NodeRole, Player, Reader, Recorder, RecordingError, RunInfo, peek,
    };
}

mod scenario_telemetry_recording_limits {
    use rumormill_scenario::telemetry::recording::limits::{
        CHECKPOINT_LINES, CHECKPOINT_NODES, CHECKPOINTS, FINISH_TIMEOUT, FLUSH_INTERVAL, MARK_GAP,
        MARKS, MAX_LINE_BYTES, QUEUE_LINES, READ_BYTES, SEEK_LINES, VERSION, WRITE_BYTES,
    };
}

mod scenario_telemetry_recording_shiviz {
    use rumormill_scenario::telemetry::recording::shiviz::{EXPRESSION, export};
}

mod scenario_timeline {
    use rumormill_scenario::timeline::{
        EngineKind, Fault, FaultRate, LinkChange, Moment, RandomFault, Scene, TimedFault,
        TimelineEntry,
    };
}

mod scenario_toml_errors {
    use rumormill_scenario::toml_errors::{
        Diagnostic, Report, Span, describe, nearest, number, whole,
    };
}

mod ui {
    use rumormill_ui::{
        App, GlyphSet, Input, Key, KeyCode, KeyMap, Options, ThemeName, key_table_markdown,
        plain_text, restore_terminal, resume, run, tables, terminal_columns, view_names,
    };
}

mod ui_terminal {
    use rumormill_ui::terminal::{restore_terminal, resume, run, terminal_columns};
}
