//! Calls to a cluster, whose runner takes its turns on the test's thread. So a test decides exactly
//! what is queued when.

mod answers;
mod saving;

use super::TIMEOUT;
use crate::rpc::methods::{Methods, Turns};
use crate::rpc::{Access, RpcContext, RpcError};
use crate::session::{LiveRun, RunClock};
use futures_util::FutureExt;
use futures_util::future::{MaybeDone, maybe_done};
use rumormill_node::chain::{AccountId, Transfer};
use rumormill_node::net::Workers;
use rumormill_node::proto::{ProtocolFactories, Time};
use rumormill_scenario::preset::Plan;
use rumormill_scenario::run::{
    CommandRequest, NodeFactory, Readers, RunListener, RunSettings, SavedRun, ScenarioRunner,
    SimulationBackend, SocketBackend, node_keys,
};
use rumormill_scenario::state::control::{HostCommand, RunRequest, answer_text};
use rumormill_scenario::state::{RunEvent, RunInfo};
use rumormill_scenario::{Backend, Preset, Scenario};
use serde_json::{Value, json};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use tokio::runtime::Runtime;

/// Four nodes in a line, which mine only on request.
const PRESET: &str = r#"
title = "Line"
about = "For tests."
seed = 7
duration = "5m"
nodes.count = 4
topology.kind = "line"
links.latency = "20ms"
links.jitter = "10ms"
"#;

fn preset() -> Preset {
    Preset::parse("line", PRESET).unwrap_or_else(|error| panic!("{error}"))
}

fn simulation(preset: &Preset) -> SimulationBackend {
    SimulationBackend::new(&NodeFactory::new(preset, None))
}

/// Runs a test with a cluster on sockets.
fn on_sockets(test: fn(&mut Cluster<'_>)) {
    let runtime = Runtime::new().unwrap();
    let protocols = ProtocolFactories::default();
    let mut backend =
        SocketBackend::in_process(&preset(), protocols, Workers::new(1), runtime.handle().clone());
    test(&mut Cluster::start(&mut backend, &preset()));
}

/// Runs a test with a simulated cluster, which is paused after its first second.
fn in_simulation(test: fn(&mut Cluster<'_>)) {
    let mut backend = simulation(&preset());
    let mut cluster = Cluster::start(&mut backend, &preset());
    cluster.wait(Duration::from_secs(1));
    test(&mut cluster);
}

struct Listener(Arc<LiveRun>);

impl RunListener for Listener {
    fn control(&self, at: Time, control: RunEvent) {
        self.0.control(at, control);
    }
}

struct Cluster<'a> {
    runner: ScenarioRunner<'a>,
    run: Arc<LiveRun>,
    methods: Methods,
    /// The turns of the one connection from which all calls come.
    turns: Turns,
    requests: Receiver<CommandRequest>,
    /// The text of each preset that has been saved.
    files: Receiver<String>,
    /// The run time up to which the simulation has been let run.
    elapsed: Duration,
    /// The runtime that the methods need for their timeouts.
    runtime: Runtime,
}

impl<'a> Cluster<'a> {
    fn start(backend: &'a mut dyn Backend, preset: &Preset) -> Self {
        let settings = RunSettings {
            duration: preset.duration,
            readers: Readers { observers: true, ..Readers::default() },
            is_inspectable: true,
            reports_memory: false,
            ..RunSettings::default()
        };
        let info = RunInfo::new(preset, preset.nodes.count, backend.start_time(), settings.speed);
        let run = LiveRun::start(info, RunClock::starting_at(backend.start_time()), true).unwrap();

        let (sender, requests) = channel();
        let context = RpcContext {
            run: Arc::clone(&run),
            nodes: backend.clients(),
            commands: Some(Box::new(move |request| sender.send(request).unwrap())),
            set_log_level: None,
            is_readonly: false,
        };

        let (file, files) = channel();
        let original = preset.clone();
        let save = move |run: &SavedRun, _: Option<&str>| {
            file.send(run.to_toml(&original)).unwrap();
            Ok("saved".to_owned())
        };
        let mut runner = Scenario::new(backend, &Plan::new(preset))
            .settings(settings)
            .sink(run.sink())
            .listener(Arc::new(Listener(Arc::clone(&run))))
            .on_save(Box::new(save))
            .into_runner();
        runner.start();

        Self {
            runner,
            run,
            methods: Methods::new(Arc::new(context)),
            turns: Turns::default(),
            requests,
            files,
            elapsed: Duration::ZERO,
            runtime: Runtime::new().unwrap(),
        }
    }

    /// Lets a simulation run for a while, and pauses it again.
    fn wait(&mut self, time: Duration) {
        self.elapsed += time;
        self.runner.skip_to(self.elapsed);
        while self.runner.is_skipping() {
            self.runner.turn().unwrap();
        }
    }

    /// Starts all calls in their order before the runner sees any, and returns their answers.
    fn pipeline(&mut self, calls: &[(&str, Value)]) -> Vec<Result<Value, RpcError>> {
        let mut answers = Vec::new();
        for (method, parameters) in calls {
            let answer = answer(&self.methods, &self.turns, method, parameters);
            answers.push(Box::pin(maybe_done(answer)));
        }

        let deadline = Instant::now() + TIMEOUT;
        loop {
            for answer in &mut answers {
                let _context = self.runtime.enter();
                answer.as_mut().now_or_never();
            }
            for request in self.requests.try_iter() {
                self.runner.handle_command(request);
            }
            if answers.iter().all(|answer| matches!(**answer, MaybeDone::Done(_))) {
                break;
            }

            assert!(Instant::now() < deadline, "no answer to {calls:?}");
            self.runner.turn();
            std::thread::sleep(Duration::from_millis(1));
        }
        answers.iter_mut().filter_map(|answer| answer.as_mut().take_output()).collect()
    }

    fn try_call(&mut self, method: &str, parameters: Value) -> Result<Value, RpcError> {
        self.pipeline(&[(method, parameters)]).remove(0)
    }

    fn call(&mut self, method: &str, parameters: Value) -> Value {
        let answer = self.try_call(method, parameters.clone());
        answer.unwrap_or_else(|error| panic!("{method} {parameters}: {error}"))
    }

    fn fault(&mut self, fault: &str) -> Value {
        self.call("lab_fault", json!({ "fault": fault }))
    }

    /// Returns a field of a node's status.
    fn status(&mut self, node: &str, field: &str) -> Value {
        self.call("node_status", json!({ "node": node }))[field].clone()
    }

    /// Saves the run, as `:save` does. Returns the message for the user.
    fn save(&mut self) -> String {
        let (sender, answer) = channel();
        self.runner.handle_command(CommandRequest::answering(
            HostCommand::Run(RunRequest::SavePreset(None)),
            move |answer| sender.send(answer).unwrap(),
        ));
        answer_text(&answer.recv().unwrap())
    }

    /// Saves the run, which must omit nothing, and returns the preset's text.
    fn save_whole(&mut self) -> String {
        assert_eq!(self.save(), "saved");
        self.files.try_iter().last().unwrap()
    }
}

impl Drop for Cluster<'_> {
    fn drop(&mut self) {
        self.run.close();
    }
}

async fn answer(
    methods: &Methods,
    turns: &Turns,
    method: &str,
    parameters: &Value,
) -> Result<Value, RpcError> {
    let result = methods.call(Access::Write, turns, method, Some(&parameters.to_string())).await?;
    Ok(serde_json::from_str(result.get()).unwrap())
}

/// Returns the parameters of a payment from n0 to n1.
fn payment(amount: u64) -> Value {
    json!({ "node": "n0", "to": "n1", "amount": amount })
}

/// Returns the parameters of a payment that a wallet has signed with the key of n0, which has coins
/// once it has mined.
fn signed_payment(nonce: u64) -> Value {
    let keys = node_keys(preset().seed, 0);
    let transfer = Transfer {
        chain: NodeFactory::new(&preset(), None).spec.chain,
        from: keys.account_id(),
        to: AccountId([7; 32]),
        amount: 5,
        fee: 1,
        nonce,
    };
    json!({
        "node": "n0",
        "from": transfer.from,
        "to": transfer.to,
        "amount": transfer.amount,
        "fee": transfer.fee,
        "nonce": nonce,
        "signature": transfer.sign(&keys).signature,
    })
}
