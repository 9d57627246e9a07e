//! What `:save` writes after a user has changed a cluster.

use super::*;
use crate::preset::{BUILT_IN, Scene, read_fault};
use crate::run::{CommandRequest, save_preset};
use crate::state::control::{NodeRequest, RunRequest, UndoTarget};
use rumormill_node::proto::{Command, Mining};

const SECOND: Duration = Duration::from_secs(1);

/// Returns [`quiet`] with more keys.
fn preset(keys: &str) -> Preset {
    Preset::parse("small", &format!("{keys}\n{}", quiet())).unwrap()
}

/// Starts a simulation as the dashboard does, but at full speed.
fn start(preset: &Preset) -> ScenarioRunner<'static> {
    let settings = RunSettings {
        duration: preset.duration,
        end_after_verdict: false,
        allows_play: true,
        ..RunSettings::default()
    };
    let mut runner = Scenario::simulated(preset).settings(settings).into_runner();
    runner.start();
    runner
}

fn save(runner: &mut ScenarioRunner<'_>, preset: &Preset) -> Preset {
    let text = runner.saved_run().to_toml(preset);
    Preset::parse("saved", &text).unwrap_or_else(|error| panic!("{error}\n{text}"))
}

/// Returns the manual faults of a preset, as a file has them.
fn faults(preset: &Preset) -> Vec<String> {
    preset.manual.iter().filter_map(|entry| Some(entry.fault()?.to_toml())).collect()
}

pub(super) fn wait_until(runner: &mut ScenarioRunner<'_>, seconds: u64) {
    while runner.cluster.backend.elapsed() < Duration::from_secs(seconds) {
        runner.turn();
    }
}

fn inject(runner: &mut ScenarioRunner<'_>, fault: &str) {
    let fault = read_fault(fault, runner.cluster.count).unwrap();
    runner.handle_command(HostCommand::Fault(fault).into());
}

fn pay(runner: &mut ScenarioRunner<'_>, to: u32, amount: u64) {
    let to = node_keys(7, to).node_id().to_string();
    runner.handle_command(
        HostCommand::Node(0, NodeRequest::Pay { name: to.clone(), to, amount, fee: 1 }).into(),
    );
}

fn note(runner: &mut ScenarioRunner<'_>, text: &str) {
    let scene = Scene { note: Some(text.to_owned()), ..Scene::default() };
    runner.handle_command(HostCommand::Run(RunRequest::Note(Box::new(scene))).into());
}

/// Sends a command as the RPC server does.
pub(super) fn send(runner: &mut ScenarioRunner<'_>, node: u32, command: Command) {
    runner.handle_command(CommandRequest::for_node(node, command, None, drop));
}

#[test]
fn commands_to_nodes_are_saved_as_faults_or_named() {
    let preset = preset("");
    let runner = &mut start(&preset);
    let account = |node| node_keys(7, node).account_id();

    pay(runner, 1, 1_250);
    pay(runner, 99, 5);
    send(runner, 0, Command::ReplaceTransfer { to: account(1), amount: 1_250, fee: 9, nonce: 0 });
    send(runner, 0, Command::ReplaceTransfer { to: account(0), amount: 0, fee: 50, nonce: 0 });
    let connect = NodeRequest::Connect { address: "n2".into() };
    runner.handle_command(HostCommand::Node(0, connect).into());
    send(runner, 1, Command::Mine(None));
    send(runner, 2, Command::Mine(Some(Mining { tries_per_second: 200 })));
    send(runner, 3, Command::PauseSync(true));
    send(runner, 3, Command::PauseSync(false));

    let expected = [
        r#"{ pay = "12.50", from = "n0", to = "n1" }"#,
        r#"{ replace = 0, from = "n0", to = "n1", amount = "12.50", fee = "0.09" }"#,
        r#"{ cancel = 0, from = "n0", fee = "0.50" }"#,
        r#"{ connect = "n2", by = "n0" }"#,
        r#"{ mining = false, nodes = "n1" }"#,
        r#"{ hash_rate = 200, node = "n2" }"#,
        r#"{ pause_sync = "n3" }"#,
        r#"{ pause_sync = "n3", undo = true }"#,
    ];
    let expected = expected.map(|fault| format!(r#"{{ at = "0s", fault = {fault} }}"#));
    assert_eq!(faults(&save(runner, &preset)), expected);
    assert_eq!(
        runner.saved_run().remark(),
        "; without the payments that didn't go to another node"
    );
}

#[test]
fn restarted_miners_are_saved_without_shares() {
    let preset = preset("");
    let runner = &mut start(&preset);
    inject(runner, "mining = false");
    wait_until(runner, 2);
    inject(runner, "mining = true");

    let lines = runner.cluster.faults.timeline_lines(2 * SECOND);
    let texts: Vec<_> = lines.iter().map(|line| line.text.as_str()).collect();
    assert_eq!(texts, ["all miners stop mining, manual", "all miners start mining, manual"]);
}

#[test]
fn saved_run_lasts_until_it_was_saved_or_its_actions_have_settled() {
    let preset = preset("");
    let runner = &mut start(&preset);
    pay(runner, 1, 100);
    wait_until(runner, 7);
    assert_eq!(save(runner, &preset).duration, Some(7 * SECOND));

    inject(runner, "kill=n1 for=20s");
    assert_eq!(save(runner, &preset).duration, Some(57 * SECOND));

    wait_until(runner, 9);
    runner.handle_command(HostCommand::Undo(UndoTarget::Latest(None)).into());
    assert_eq!(save(runner, &preset).duration, Some(39 * SECOND));

    inject(runner, "double_spend=n2 victim=n0");
    assert_eq!(save(runner, &preset).duration, Some(219 * SECOND), "the attack is undecided");
}

#[test]
fn saved_run_is_judged_only_if_the_live_one_would_be() {
    let preset = Preset::find("ring-8").unwrap();
    let runner = &mut start(&preset);
    note(runner, "Only a note");
    let saved = save(runner, &preset);
    assert!(saved.is_judged);
    assert_eq!((saved.duration, &saved.expectations), (preset.duration, &preset.expectations));

    inject(runner, "partition = ['n0..n3']");
    wait_until(runner, 3);
    let saved = save(runner, &preset);
    assert!(saved.expectations.is_empty());

    let outcome = Scenario::simulated(&saved).run().outcome;
    assert!(!outcome.has_verdict && !outcome.has_failed(), "{outcome:?}");
    assert_eq!(outcome.trace_hash, runner.cluster.backend.trace_hash());
}

#[test]
fn every_built_in_preset_can_be_saved_and_saving_again_repeats_nothing() {
    for (name, text) in BUILT_IN.iter() {
        let preset = Preset::parse(name, text).unwrap();
        if preset.nodes.count > 30 || preset.chain.blocks > 300 {
            continue;
        }

        let runner = &mut start(&preset);
        inject(runner, "clock_skew=1s nodes=n0 for=2s");
        let once = save(runner, &preset);
        assert_eq!((&once.timeline, &once.story), (&preset.timeline, &preset.story), "{name}");
        assert_eq!((&once.triggers, once.manual.len()), (&preset.triggers, 1), "{name}");
        assert_eq!(once.random_faults, preset.random_faults, "{name}");

        assert_eq!(save(&mut start(&once), &once).to_toml(), once.to_toml(), "{name}");
    }
}

#[test]
fn saving_never_replaces_a_file() {
    let preset = preset("");
    let runner = &mut start(&preset);
    note(runner, "Hello");

    let directory = tempfile::tempdir().unwrap();
    for name in ["small-manual.toml", "small-manual-2.toml"] {
        let message = save_preset(&preset, &runner.saved_run(), directory.path(), None).unwrap();
        let path = directory.path().join(name);
        assert_eq!(message, format!("saved as {}", path.display()));
        assert_eq!(Preset::find(path.to_str().unwrap()).unwrap().manual.len(), 1);
    }
}
