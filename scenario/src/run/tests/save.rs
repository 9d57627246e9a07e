//! What `:save` writes after a user has changed a cluster.

use super::*;
use crate::preset::{BUILT_IN, TimelineEntry, read_fault};
use crate::run::backend::NodeAction;
use crate::run::{CommandRequest, preset_with_faults};
use crate::state::control::{NodeRequest, RunRequest, UndoTarget};
use rumormill_node::proto::{Command, Mining};

/// Acts on a simulation of [`quiet`] with more keys, and saves it. Returns the timeline of the
/// saved preset, and the message.
fn saved(keys: &str, act: impl FnOnce(&mut ScenarioRunner<'_>)) -> (Vec<String>, String) {
    let preset = Preset::parse("small", &format!("{keys}\n{}", quiet())).unwrap();
    let mut backend = SimulationBackend::new(&NodeFactory::new(&preset, None));
    let (listener, text) =
        (Arc::new(RecordingListener::default()), Arc::new(Mutex::new(String::new())));
    let (plan, slot) = (Plan::new(&preset), Arc::clone(&text));
    let save: SavePreset = Box::new(move |changes, _| {
        let (text, remark) = preset_with_faults(&preset, changes);
        *slot.lock().unwrap() = text;
        format!("saved{remark}")
    });
    let settings = RunSettings { duration: None, speed: Speed::FULL, ..RunSettings::default() };
    let mut runner = Scenario::new(&mut backend, &plan)
        .settings(settings)
        .sink(Arc::new(drop))
        .listener(listener.clone())
        .on_save(save)
        .into_runner();
    runner.start();
    act(&mut runner);
    runner.handle_command(HostCommand::Run(RunRequest::SavePreset(None)).into());
    let saved = Preset::parse("saved", &text.lock().unwrap())
        .unwrap_or_else(|error| panic!("{error}\n{:?}", listener.notices()));
    (saved.timeline.iter().map(TimelineEntry::to_toml).collect(), listener.notices().pop().unwrap())
}

pub(super) fn wait_until(runner: &mut ScenarioRunner<'_>, seconds: u64) {
    while runner.cluster.backend.elapsed() < Duration::from_secs(seconds) {
        runner.turn();
    }
}

fn pay(runner: &mut ScenarioRunner<'_>, to: u32, amount: u64) {
    let to = node_keys(7, to).node_id().to_string();
    runner.handle_command(
        HostCommand::Node(0, NodeRequest::Pay { name: to.clone(), to, amount, fee: 1 }).into(),
    );
}

/// Sends a command as the RPC server does.
pub(super) fn send(runner: &mut ScenarioRunner<'_>, node: u32, command: Command) {
    runner.cluster.backend.control(node, NodeAction::Command(command.clone())).unwrap();
    runner.handle_command(CommandRequest::sent_to(node, command));
}

#[test]
fn commands_to_nodes_are_saved_as_faults_or_named() {
    let (timeline, message) = saved("", |runner| {
        pay(runner, 1, 1_250);
        pay(runner, 99, 5);
        for _ in 0..2 {
            runner.handle_command(
                HostCommand::Node(0, NodeRequest::Connect { address: "n2".into() }).into(),
            );
        }
        send(runner, 1, Command::Mine(None));
        send(runner, 2, Command::Mine(Some(Mining { tries_per_second: 200 })));
        send(runner, 3, Command::Transfer { to: node_keys(7, 0).account_id(), amount: 5, fee: 0 });
    });
    let expected = [
        r#"{ at = "0s", fault = { link = "n0", to = "n2" } }"#,
        r#"{ at = "0s", fault = { hash_power = "0%", node = "n1" } }"#,
        r#"{ at = "0s", fault = { hash_power = "50%", node = "n2" } }"#,
        r#"{ at = "0s", fault = { pay = "12.50", from = "n0", to = "n1" } }"#,
    ];
    assert_eq!(timeline, expected);
    assert!(
        message.contains("n3 pays n0 0.05, fee 0.00")
            && message.ends_with("to accounts outside the cluster"),
        "{message}"
    );
}

#[test]
fn each_payment_is_saved_once_as_the_version_that_counts() {
    let (timeline, message) = saved(
        r#"timeline = [{ at = "5s", fault = { pay = 9, from = "n1", to = "n2" } }]"#,
        |runner| {
            [100, 100, 300].into_iter().for_each(|amount| pay(runner, 1, amount));
            let account = |node| node_keys(7, node).account_id();
            for (to, amount, fee, nonce) in [(1, 100, 5, 1), (1, 100, 9, 1), (0, 0, 5, 2)] {
                send(runner, 0, Command::ReplaceTransfer { to: account(to), amount, fee, nonce });
            }
            wait_until(runner, 20);
        },
    );
    let expected = [
        r#"{ at = "0s", fault = { pay = "1.00", from = "n0", to = "n1" } }"#,
        r#"{ at = "0s", fault = { pay = "1.00", from = "n0", to = "n1", fee = "0.09" } }"#,
        r#"{ at = "5s", fault = { pay = "9.00", from = "n1", to = "n2" } }"#,
    ];
    assert_eq!((timeline, &*message), (expected.map(str::to_owned).to_vec(), "saved"));
}

#[test]
fn idle_minutes_before_the_first_change_are_left_out() {
    let undo_and_pay = |at| {
        saved(r#"timeline = [{ at = "20s", fault = { kill = "n2" } }]"#, |runner| {
            wait_until(runner, at);
            runner.handle_command(HostCommand::Undo(UndoTarget::Fault(None)).into());
            wait_until(runner, at + 100);
            pay(runner, 1, 100);
        })
    };
    let timeline = |kill: &str, pay: &str| {
        vec![
            format!(r#"{{ at = "20s", fault = {{ kill = "n2", for = "{kill}" }} }}"#),
            format!(r#"{{ at = "{pay}", fault = {{ pay = "1.00", from = "n0", to = "n1" }} }}"#),
        ]
    };
    assert_eq!(undo_and_pay(50), (timeline("30s", "2m 30s"), "saved".to_owned()));
    assert_eq!(
        undo_and_pay(210),
        (timeline("10s", "2m 10s"), "saved; the changes begin 3m earlier".to_owned())
    );
}

#[test]
fn saving_again_repeats_nothing() {
    let kill = TimelineEntry {
        at: Duration::from_secs(1),
        fault: read_fault("kill=n0 for=2s", 1).unwrap(),
    };
    for (name, text) in BUILT_IN.iter() {
        let preset = Preset::parse(name, text).unwrap();
        let save = |preset| {
            Preset::parse(name, &preset_with_faults(preset, std::slice::from_ref(&kill)).0).unwrap()
        };
        let once = save(&preset);
        let lengths = |preset: &Preset| {
            [preset.random_faults.len(), preset.story.len(), preset.triggers.len()]
        };
        assert_eq!(
            (once.timeline.len(), lengths(&once)),
            (preset.timeline.len() + 1, lengths(&preset)),
            "{name}"
        );
        assert_eq!(save(&once).to_toml(), once.to_toml(), "{name}");
    }
}

#[test]
fn blocks_on_request_are_saved() {
    let (timeline, _) = saved("", |runner| {
        runner.handle_command(HostCommand::Node(2, NodeRequest::Mine { blocks: 3 }).into());
        for _ in 0..101 {
            runner.handle_command(CommandRequest::sent_to(1, Command::MineBlock));
        }
    });
    let expected = [(3, 2), (100, 1), (1, 1)].map(|(blocks, node)| {
        format!(r#"{{ at = "0s", fault = {{ mine = {blocks}, node = "n{node}" }} }}"#)
    });
    assert_eq!(timeline, expected);
}
