//! The events that a member of a class sends to the dashboard, and the names and orders that it
//! gets.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill::session::{LiveRun, RunClock};
use rumormill_node::chain::NodeId;
use rumormill_scenario::class::{Aggregator, Reporter, SourceName};
use rumormill_scenario::run::system_time;
use rumormill_scenario::state::RunInfo;
use std::sync::{Arc, LazyLock};

static RUN: LazyLock<Arc<LiveRun>> =
    LazyLock::new(|| LiveRun::start(RunInfo::default(), RunClock::default(), true).unwrap());

fuzz_target!(|data: &[u8]| {
    let aggregator = Aggregator::new(|_| {}, 1, system_time);
    let member = NodeId([1; 32]);
    String::from_utf8_lossy(data)
        .lines()
        .for_each(|line| aggregator.on_line(&SourceName::Member(member), line));
    let mut reporter = Reporter::new(RUN.clone(), None, |_| {});
    reporter.on_names(member, data);
    reporter.on_orders(system_time(), NodeId([2; 32]), data);
});
