//! JSON-RPC requests with the token, to a server without nodes.
#![no_main]

use libfuzzer_sys::fuzz_target;
use rumormill::rpc::{Access, Caller, Methods, RpcContext, answer};
use rumormill::session::{LiveRun, RunClock};
use rumormill_scenario::run::{NodeClients, system_time};
use rumormill_scenario::state::RunInfo;
use std::sync::{Arc, LazyLock};
use tokio::runtime::{Builder, Runtime};

static RUNTIME: LazyLock<Runtime> =
    LazyLock::new(|| Builder::new_current_thread().enable_time().build().unwrap());
static CALLER: LazyLock<Caller> = LazyLock::new(|| {
    let run = RunInfo {
        nodes: vec!["a".to_owned()],
        start: system_time(),
        speed_percent: 100,
        ..RunInfo::default()
    };
    let run = LiveRun::start(run, RunClock::default(), true).unwrap();
    let context = RpcContext {
        run,
        nodes: NodeClients::default(),
        commands: None,
        set_log_level: None,
        is_readonly: false,
    };
    Caller::new(Arc::new(Methods::new(Arc::new(context))), Access::Write)
});

fuzz_target!(|data: &[u8]| {
    RUNTIME.block_on(async { answer(&CALLER, data).await });
});
