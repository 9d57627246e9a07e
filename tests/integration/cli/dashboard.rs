//! The dashboard on a pseudo-terminal: it shows a running network, handles keys, and restores the
//! terminal.

#![cfg(unix)]

use crate::common::background::{output_of, result_when, start_in};
use crate::common::terminal::{PROGRAM, Terminal};
use crate::common::{TIMEOUT, TestNodes};
use portable_pty::CommandBuilder;
use rumormill_node::chain::NodeId;
use rumormill_scenario::recording::destination;
use rumormill_scenario::recording::limits::FINISH_TIMEOUT;
use rustix::fs::{Mode, OFlags};
use rustix::process::{Pid, Signal, kill_process};
use rustix::termios::{Action, tcflow};
use std::time::{Duration, Instant};

/// How a row of the relayed messages begins if it has a block, or a run of empty blocks.
const BLOCK: &str = " ■ block";

fn shows_a_block(screen: &str) -> bool {
    screen.contains(BLOCK)
}

#[test]
fn cluster_shows_nodes_and_blocks() {
    let mut terminal = Terminal::run(&["cluster"]);
    terminal.wait(TIMEOUT, "eight nodes and a first block", |screen| {
        screen.contains("Ring of eight") && screen.contains("n7") && shows_a_block(screen)
    });
    assert!(terminal.screen.screen().alternate_screen());
    terminal.press("\r");
    terminal.wait(TIMEOUT, "the Node view", |screen| screen.contains("[2 Node]"));
    terminal.press("\u{1b}");
    terminal.wait(TIMEOUT, "the Cluster view", |screen| screen.contains("[1 Cluster]"));
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn demo_with_a_duration_ends_without_a_presenter() {
    let mut terminal =
        Terminal::run(&["cluster", "partition-heal", "--duration", "1100ms", "--set", "expect=[]"]);
    terminal.wait(TIMEOUT, "the first step", |screen| {
        screen.contains("paused") && screen.contains("autoplay")
    });
    terminal.wait(TIMEOUT, "the run to go on", |screen| !screen.contains("paused"));
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn node_shows_its_name_and_blocks() {
    let mut terminal =
        Terminal::run(&["node", "0", "--ephemeral", "--name", "alice", "--tries", "20000"]);
    terminal.wait(TIMEOUT, "the node's name and a block", |screen| {
        screen.contains("alice") && shows_a_block(screen)
    });
    terminal.press("3");
    terminal.wait(TIMEOUT, "the Peers view", |screen| screen.contains("[3 Peers]"));
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn menu_of_a_single_node_stops_its_mining() {
    let mut terminal = Terminal::run(&["node", "0", "--ephemeral", "--name", "alice"]);
    terminal.wait(TIMEOUT, "the node", |screen| screen.contains("alice"));

    let right_click = "\u{1b}[<2;40;8M\u{1b}[<2;40;8m";
    terminal.expect(right_click, "Stop mining");
    let screen = terminal.screen.screen();
    let place = screen
        .rows(0, 120)
        .zip(1..)
        .find_map(|(text, row)| Some((text.split_once("Stop mining")?.0.chars().count(), row)));
    let (column, row) = place.unwrap();
    assert!(!screen.contents().contains("Kill"), "{}", screen.contents());

    terminal.expect(&format!("\u{1b}[<0;{};{row}M", column + 1), "alice isn't mining");
    terminal.expect(":mining on\r", "alice is mining");
}

#[test]
fn session_with_every_view_and_faults() {
    let mut terminal = Terminal::run(&["cluster"]);
    terminal.wait(TIMEOUT, "a first block", shows_a_block);
    for (key, name) in (2..)
        .zip(["Node", "Peers", "Messages", "Sync", "Chain", "Faults", "Logs", "Payments"])
        .chain([(1, "Cluster")])
    {
        terminal.expect(&key.to_string(), &format!("[{key} {name}]"));
    }
    // A terminal sends Alt and a key as Esc and the key, so each Esc needs an answer before the
    // next key.
    terminal.expect("?", "menu of actions");
    terminal.expect("?", "Here, in Cluster");
    terminal.press("/suspend");
    let is_found =
        |screen: &str| screen.contains("`fg` resumes it") && !screen.contains("Here, in Cluster");
    terminal.wait(TIMEOUT, "only the key that was found", is_found);
    terminal.expect("\u{1b}", "Here, in Cluster");
    terminal.expect("\u{1b}", "Network");
    let lists = |screen: &str, node: &str| screen.contains(&format!("● {node}   in sync"));
    terminal.press("/n7\r");
    terminal.wait(TIMEOUT, "only n7", |screen| lists(screen, "n7") && !lists(screen, "n6"));
    terminal.press("\u{1b}");
    terminal.wait(TIMEOUT, "all nodes", |screen| lists(screen, "n7") && lists(screen, "n6"));

    terminal.expect(":kill n2 1m\r", "✗ n2   down");
    terminal.expect(":restart n2\r", "● n2   in sync");
    terminal.expect(":partition n0 n1 1h\r", "You cut off n0 and n1");
    terminal.resize(24, 80);
    terminal.wait(TIMEOUT, "a smaller page", |screen| screen.contains("\n── Network "));
    // The answer to the key can give way to the outcome before it is drawn.
    terminal.expect("u", "is over, ");
    // No shell resumes the process, so it continues.
    terminal.expect("\u{1a}2", "[2 Node]");
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
#[cfg(feature = "rpc")]
fn save_keeps_the_payments_from_the_dashboard_and_by_rpc() {
    let home = tempfile::tempdir().unwrap();
    let mut command = CommandBuilder::new(PROGRAM);
    command.args([
        "cluster",
        "hello",
        "--engine",
        "simulation",
        "--seed",
        "1",
        "--speed",
        "10x",
        "--rpc",
    ]);
    command.cwd(home.path());
    command.env("XDG_CONFIG_HOME", home.path());
    command.env("XDG_DATA_HOME", home.path());
    let mut terminal = Terminal::start(command);
    // The dashboard pays only once it knows the balances. In a paused run, its messages stay.
    terminal.wait(TIMEOUT, "some blocks", |screen| screen.matches(BLOCK).count() >= 4);
    terminal.expect(":pause\r", "paused");
    terminal.expect(":pay n0 n1 12.50\r", "Your payment has reached 1 of 3 nodes");
    let receiver = rumormill_scenario::run::node_keys(1, 0).account_id().to_string();
    let payment = serde_json::json!({ "to": receiver, "amount": 300, "node": "n2" });
    crate::common::background::with_client(home.path(), async |client| {
        client.call::<String>("node_pay", payment).await.unwrap()
    });
    terminal.expect(":save\r", "saved as");
    let saved =
        rumormill_scenario::Preset::find(home.path().join("hello-manual.toml").to_str().unwrap())
            .unwrap();
    let faults: Vec<_> = saved.faults().map(ToString::to_string).collect();
    assert_eq!(faults, ["n0 pays n1 12.50, fee 0.01", "n2 pays n0 3.00, fee 0.01"]);
}

#[test]
fn user_configuration_applies() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("rumormill").join("config.toml");
    std::fs::create_dir(path.parent().unwrap()).unwrap();
    std::fs::write(
        &path,
        "ascii = true\n[columns]\nnodes = ['state', 'tip']\n[keys]\nlogs = 'L'\n",
    )
    .unwrap();
    let run = || Terminal::run_with(&["cluster", "hello"], directory.path().to_str().unwrap());
    let mut terminal = run();
    terminal.wait(TIMEOUT, "two columns in ASCII", |screen| {
        screen.contains("o n2   in sync") && !screen.contains("height  peers")
    });
    terminal.press("L");
    terminal.wait(TIMEOUT, "the Logs view", |screen| screen.contains("[8 Logs]"));
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();

    std::fs::write(&path, "them = 'light'").unwrap();
    let mut terminal = run();
    terminal.wait(TIMEOUT, "the mistake", |screen| screen.contains("did you mean `theme`?"));
    assert!(!terminal.screen.screen().alternate_screen());
    assert_eq!(terminal.end().exit_code(), 2);
}

#[test]
fn ctrl_c_restores_the_terminal() {
    let mut terminal = Terminal::run(&["cluster", "hello"]);
    terminal.wait(TIMEOUT, "the dashboard", |screen| screen.contains("n2"));
    // What a terminal in raw mode sends for Ctrl-C.
    terminal.press("\u{3}");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn run_that_the_user_ends_before_its_verdict_exits_with_130() {
    let mut terminal = Terminal::run(&["cluster", "hello", "--duration", "1h"]);
    terminal.wait(TIMEOUT, "the dashboard", |screen| screen.contains("n2"));
    terminal.press("q");
    assert_eq!(terminal.end().exit_code(), 130);
    terminal.wait(TIMEOUT, "the result", |screen| screen.contains("until it was stopped"));
}

#[test]
fn signals_restore_the_terminal() {
    for signal in [Signal::TERM, Signal::INT, Signal::HUP] {
        let mut terminal = Terminal::run(&["cluster", "hello"]);
        terminal.wait(TIMEOUT, "the dashboard", |screen| screen.contains("n2"));
        terminal.signal(signal);
        terminal.assert_ends_with_terminal_restored();
    }
}

#[test]
fn signal_ends_a_node_whose_terminal_takes_no_output() {
    // The node runs under a shell, as it does for users. On macOS, the leader of a session can't
    // exit while its output is stopped.
    let folder = tempfile::tempdir().unwrap();
    let mut shell = CommandBuilder::new("sh");
    let node = format!("sh -c 'echo $$ >id; exec {PROGRAM} node 0 --ephemeral --no-rpc'");
    shell.args(["-c", &format!("{node}; echo $? >status")]);
    shell.cwd(folder.path());
    shell.env("XDG_CONFIG_HOME", folder.path());
    let mut terminal = Terminal::start(shell);
    terminal.wait(TIMEOUT, "the dashboard", |screen| screen.contains("Peers"));
    let number =
        |file| std::fs::read_to_string(folder.path().join(file)).ok()?.trim().parse::<i32>().ok();

    let path = terminal.pty.as_ref().unwrap().master.tty_name().unwrap();
    let device = rustix::fs::open(path, OFlags::WRONLY | OFlags::NOCTTY, Mode::empty()).unwrap();
    tcflow(&device, Action::OOff).unwrap();
    kill_process(number("id").and_then(Pid::from_raw).unwrap(), Signal::TERM).unwrap();

    let deadline = Instant::now() + TIMEOUT;
    while number("status").is_none() && Instant::now() < deadline {
        std::thread::sleep(Duration::from_millis(20));
    }
    let status = number("status");
    tcflow(&device, Action::OOn).unwrap();
    assert_eq!(status, Some(0));
}

#[test]
fn closed_window_stops_a_node_after_storing_everything() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut terminal = Terminal::run(&["node", "0", "--data-dir", directory, "--tries", "20000"]);
    terminal.wait(TIMEOUT, "a block", shows_a_block);
    terminal.close_window();
    let status = terminal.end();
    assert!(status.success(), "{status:?}");
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--data-dir", directory, "--no-mine"]);
    assert!(nodes_under_test.known[0].started_at >= 1);
}

#[test]
fn dashboard_waits_for_a_nonblocking_terminal_and_restores_it() {
    // Runs its arguments on a nonblocking terminal that takes no output for the first two seconds.
    let script = "use POSIX;
        fcntl(STDOUT, F_SETFL, O_NONBLOCK) or die;
        tcflow(1, TCOOFF) or die;
        exec @ARGV if fork;
        sleep 2;
        tcflow(1, TCOON);";
    let mut command = CommandBuilder::new("perl");
    command.args([
        "-e",
        script,
        PROGRAM,
        "cluster",
        "hello",
        "--engine",
        "simulation",
        "--readonly",
    ]);
    command.env("XDG_CONFIG_HOME", "/nonexistent");
    let mut terminal = Terminal::start(command);

    terminal.expect("", "? help");
    terminal.expect("q", "ran for");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn terminal_without_a_size_counts_as_80_by_24() {
    let mut shell = CommandBuilder::new("sh");
    shell.args([
        "-c",
        "stty rows 0 cols 0; exec \"$0\" cluster --engine simulation --readonly",
        PROGRAM,
    ]);
    shell.env("XDG_CONFIG_HOME", "/nonexistent");
    let mut terminal = Terminal::start(shell);
    terminal.expect("", "? help");

    let screen = terminal.screen.screen().contents();
    assert_eq!(screen.lines().count(), 24, "{screen}");
    assert_eq!(screen.lines().map(|line| line.chars().count()).max(), Some(80), "{screen}");
}

#[test]
fn ctrl_z_without_a_shell_is_ignored() {
    let mut terminal = Terminal::run(&["cluster", "hello"]);
    terminal.wait(TIMEOUT, "the dashboard", |screen| screen.contains("n2"));
    // Without a shell to resume it the kernel does not stop the process, and the dashboard must
    // return.
    terminal.press("\u{1a}3");
    terminal.wait(TIMEOUT, "the Peers view", |screen| screen.contains("[3 Peers]"));
    assert!(terminal.screen.screen().alternate_screen());
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

/// As `rumormill cluster &` in a shell.
#[test]
fn terminal_does_not_stop_a_background_job() {
    let mut command = CommandBuilder::new("sh");
    // With `set -m`, as in an interactive shell, a job has its own process group. The shell of
    // macOS ignores it as an argument.
    command.args(["-c", &format!("set -m; {PROGRAM} cluster hello --duration 2s & wait")]);
    let mut terminal = Terminal::start(command);
    terminal.wait(TIMEOUT, "the result", |screen| screen.contains("3 nodes ran for "));
    terminal.end();
}

#[test]
fn node_runs_on_after_ctrl_z_and_bg() {
    let home = tempfile::tempdir().unwrap();
    let mut shell = CommandBuilder::new("sh");
    // The shell goes on when the job stops, and then waits for a line.
    shell.args([
        "-c",
        &format!("set -m; {PROGRAM} node 0 --ephemeral --no-mine; bg; echo resumed; read line; fg"),
    ]);
    shell.env("XDG_DATA_HOME", home.path());
    shell.env("XDG_CONFIG_HOME", home.path());
    let mut terminal = Terminal::start(shell);
    terminal.expect("", "alone at block 0");
    terminal.expect("\u{1a}", "resumed");

    result_when(home.path(), "mining_mine", |blocks| blocks.is_array());
    terminal.expect("\n", "alone at block 1");
    terminal.press("q");
    assert!(terminal.end().success());
}

#[test]
fn payment_to_a_new_account_needs_an_answer() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut nodes_under_test = TestNodes::new();
    nodes_under_test.start(&["0", "--data-dir", directory, "--rpc-port", "0", "--tries", "50000"]);
    nodes_under_test.wait("a block", |known| known[0].height() >= 1);
    let (to, wallet) = ("ab".repeat(32), format!("{directory}/identity.key"));
    let pay = ["pay", &to, "1", "--wallet", &wallet, "--node", directory];
    for (answer, code) in [("n\r", 1), ("y\r", 0)] {
        let mut terminal = Terminal::run(&pay);
        terminal
            .wait(TIMEOUT, "the question", |screen| screen.contains("Pay 1.00 coins to it? [y/N]"));
        terminal.press(answer);
        assert_eq!(terminal.end().exit_code(), code, "{answer:?}");
    }
}

#[test]
fn key_starts_payments_to_a_named_peer() {
    let mut nodes = TestNodes::new();
    nodes.start(&["0", "--name", "bob", "--ephemeral", "--no-mine"]);
    let mut terminal = Terminal::run(&[
        "node",
        "0",
        &nodes.known[0].address,
        "--name",
        "alice",
        "--ephemeral",
        "--tries",
        "50000",
    ]);
    terminal.wait(TIMEOUT, "the peer and a block", |screen| {
        screen.contains("bob") && screen.contains(", empty")
    });
    terminal.expect("9", "T starts automatic payments");
    terminal.expect("T", "from you to bob");
    terminal.press("4/TX\r");
    terminal
        .wait(TIMEOUT, "the receiver of a relayed payment", |screen| screen.contains("you → bob"));
    nodes.wait("a payment", |known| known[0].count("transaction-accepted") > 0);
}

#[test]
fn commands_reach_a_watched_node() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path().to_str().unwrap();
    let mut nodes = TestNodes::new();
    nodes.start(&["0", "--name", "alice", "--data-dir", directory, "--tries", "50000"]);
    nodes.start(&[
        "0",
        &nodes.known[0].address.clone(),
        "--name",
        "bob",
        "--ephemeral",
        "--no-mine",
    ]);
    nodes.wait("some coins", |known| known[0].height() >= 2);
    let id = nodes.known[1].id.parse::<NodeId>().unwrap().short();
    let mut terminal = Terminal::run(&["watch", directory]);
    terminal.wait(TIMEOUT, "the node and its peer", |screen| {
        screen.starts_with(" alice ") && screen.contains("▎● bob")
    });
    terminal.expect(":publish\r", "Your rumor has gone out to 1 peer");
    terminal.expect(
        ":pay bob 1.5 0.02\r",
        &format!("Pay 1.50 to bob, id {}", &nodes.known[1].id[..16]),
    );
    terminal.expect("\r", "Your payment has gone out to 1 peer");
    // The answer to the command gives way to its outcome, which may arrive in the same frame.
    terminal.press(&format!(":ban {id} 5m\r"));
    nodes.wait("the connection ends", |known| known[1].count("disconnected") > 0);
    terminal.wait(TIMEOUT, "the ban", |screen| screen.contains("alice banned bob on request"));
    terminal.expect(":kill\r", "not available in this run");
    terminal.expect(":mining off\r", "alice isn't mining");
    terminal.expect("f", "Start mining");
    terminal.press("\u{1b}");
    terminal.wait(TIMEOUT, "the menu to close", |screen| !screen.contains("Start mining"));
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn failed_start_does_not_change_the_terminal() {
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let mut terminal = Terminal::run(&["node", &port, "--ephemeral"]);
    terminal.wait(TIMEOUT, "the error", |screen| screen.contains("error: PORT"));
    let screen = terminal.screen.screen();
    assert!(!screen.alternate_screen() && !screen.hide_cursor());
    terminal.assert_modes_restored();
}

#[test]
fn recording_is_shown_like_a_live_run() {
    use rumormill_node::proto::{Event, NodeEvent, Time};
    use rumormill_scenario::recording::Recorder;
    use rumormill_scenario::state::RunInfo;
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("run.jsonl");
    let nodes = vec!["left".to_owned(), "right".to_owned()];
    let run = RunInfo {
        title: "recorded-run".to_owned(),
        speed_percent: 100,
        nodes,
        ..RunInfo::default()
    };
    let file = Box::new(destination::open(&path).unwrap());
    let recorder = Recorder::new(file, &path, &run, |reason| panic!("{reason}")).unwrap();
    let sink = recorder.sink();
    for (node, byte) in [(0, 1), (1, 2)] {
        let (id, tip) = (NodeId([byte; 32]), Default::default());
        let event = Event::Started {
            id,
            height: 0,
            tip,
            balance: 0,
            max_peers: 8,
            mining: None,
            rules: None,
        };
        sink(NodeEvent { at: Time(0), node, event });
    }
    let event = Event::BlockMined {
        id: Default::default(),
        parent: Default::default(),
        height: 1,
        transactions: 0,
        size: 300,
        difficulty: 100,
        reward: 5_000,
        stream: 0,
        header: None,
    };
    sink(NodeEvent { at: Time(1_000_000), node: 0, event });
    recorder.finish(Time(2_000_000), FINISH_TIMEOUT).unwrap();
    let mut terminal = Terminal::run(&["replay", path.to_str().unwrap(), "--speed", "100x"]);
    terminal.wait(TIMEOUT, "both nodes and the block", |screen| {
        screen.contains("recorded-run")
            && screen.contains("left")
            && screen.contains("right")
            && shows_a_block(screen)
    });
    // The dashboard stays open after the end of the recording.
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn missed_expectation_is_not_shown_as_healthy() {
    let directory = tempfile::tempdir().unwrap();
    let preset = directory.path().join("fails.toml");
    let hello =
        crate::common::rumormill().args(["preset", "show", "hello"]).output().unwrap().stdout;
    let fails = "\n[[expect]]\nwhat = \"height\"\nat_least = 3000\nby = \"1s\"\n";
    std::fs::write(&preset, [&hello, fails.as_bytes()].concat()).unwrap();
    let mut terminal =
        Terminal::run(&["cluster", preset.to_str().unwrap(), "--duration", "1s", "--keep"]);
    terminal.wait(TIMEOUT, "the status and the notice", |screen| {
        screen.contains("▲ 1 expectation missed") && screen.contains("--keep leaves the nodes")
    });
    terminal.expect("E", "missed: the height");
    terminal.press("qq");
    assert_eq!(terminal.end().exit_code(), 1);
}

#[test]
fn play_is_not_graded_unless_a_verdict_is_requested() {
    let directory = tempfile::tempdir().unwrap();
    let junit = directory.path().join("junit.xml");
    let cluster = [
        "cluster",
        "hello",
        "--engine",
        "simulation",
        "--set",
        "expect.0.at_least=3000",
        "--set",
        "expect.0.by=1s",
    ];
    for (options, code, line) in [
        (&[][..], 0, "kill n2"),
        (&["--readonly"], 1, "missed: the height"),
        (&["--junit", junit.to_str().unwrap()], 1, "missed: the height"),
    ] {
        let mut terminal = Terminal::run(&[&cluster, options].concat());
        terminal.wait(TIMEOUT, "the missed expectation", |screen| {
            screen.contains("an expectation is missed")
        });
        terminal.expect(
            ":kill n2\r7",
            if code == 0 { "no verdict after your changes" } else { "[7 Faults]" },
        );
        terminal.expect("q", line);
        assert_eq!(terminal.end().exit_code(), code, "{options:?}");
    }
}

#[test]
fn saved_preset_has_the_payment_and_the_speed() {
    let directory = tempfile::tempdir().unwrap();
    let mut command = CommandBuilder::new(PROGRAM);
    command.args(["cluster", "hello", "--engine", "simulation", "--speed", "5x"]);
    command.cwd(directory.path());
    command.env("XDG_CONFIG_HOME", "/nonexistent");
    let mut terminal = Terminal::start(command);
    terminal.wait(TIMEOUT, "a block", shows_a_block);
    terminal.expect(":pay n0 n1 2.50\r", "Your payment");
    terminal.expect(":save\r", "saved as");
    let saved = std::fs::read_to_string(directory.path().join("hello-manual.toml")).unwrap();
    assert!(saved.contains("speed = 5") && saved.matches("pay = ").count() == 1, "{saved}");
}

#[test]
fn public_node_goes_offline_for_a_while_but_does_not_misbehave() {
    let mut terminal = Terminal::run(&[
        "node",
        "0",
        "--ephemeral",
        "--no-mine",
        "--profile",
        "public",
        "--network",
        "club",
    ]);
    terminal.expect("", "--network club");
    terminal.expect(":misbehave spam\r", "only for lab chains");
    terminal.expect("p1\r", "You went back online");
}

#[test]
fn rumors_from_watch_and_rpc_arrive_as_typed() {
    let home = tempfile::tempdir().unwrap();
    let _node = start_in(home.path(), "node 0 --no-mine --data-dir ann");
    result_when(home.path(), "chain_tip --node ann", |_| true);
    output_of(home.path(), "rpc net_publish protocol=rumor kind=text data=hello --node ann");

    let mut terminal = Terminal::run(&["watch", home.path().join("ann").to_str().unwrap()]);
    terminal.expect("", "you  hello");
    terminal.expect("M0x41 is no letter\r", "you  0x41 is no letter");
}
