//! Nodes and clusters that run in the background of a test, and commands for them.

use super::{TIMEOUT, rumormill, run};
use rumormill::rpc::client::Client;
use serde_json::Value;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

/// A process that ends with the test.
pub(crate) struct Background(pub Child);

impl Drop for Background {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(unix)]
impl Background {
    /// Suspends the process, and returns once it stands still. A thread that is waiting for the
    /// disk can delay that by seconds.
    pub(crate) fn freeze(&self) {
        use rustix::process::{Pid, Signal, WaitOptions, kill_process, waitpid};

        let process = Pid::from_child(&self.0);
        kill_process(process, Signal::STOP).unwrap();
        let (_, status) = waitpid(Some(process), WaitOptions::UNTRACED).unwrap().unwrap();
        assert!(status.stopped(), "{status:?}");
    }
}

/// The program with its own directory for data.
pub(crate) fn program(home: &Path) -> Command {
    let mut command = rumormill();
    command.env("XDG_DATA_HOME", home).env("APPDATA", home);
    command
}

pub(crate) fn start(home: &Path, arguments: &[&str]) -> Background {
    let mut command = program(home);
    Background(
        command
            .args(arguments)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap(),
    )
}

/// Repeats a command until its output contains `text`. Returns the output.
pub(crate) fn wait_for(home: &Path, arguments: &[&str], text: &str) -> String {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let mut command = program(home);
        command.args(arguments);
        let (_, output, errors) = run(command);
        if output.contains(text) {
            return output;
        }
        assert!(Instant::now() < deadline, "{arguments:?}: {output}{errors}");
        std::thread::sleep(Duration::from_millis(100));
    }
}

/// Calls a function with a client of the node whose data directory is `node`, or else of the only
/// node or cluster that runs.
pub(crate) fn with_client<T>(home: &Path, work: impl AsyncFnOnce(Client) -> T) -> T {
    let directory = Some(home.join("node")).filter(|directory| directory.exists());
    let directory = directory.unwrap_or_else(|| {
        std::fs::read_dir(home.join("rumormill/runs")).unwrap().next().unwrap().unwrap().path()
    });
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build().unwrap();
    runtime.block_on(async { work(Client::connect(directory.to_str(), None).await.unwrap()).await })
}

pub(crate) fn mine(home: &Path, blocks: u32) {
    let parameters = serde_json::json!({ "blocks": blocks });
    with_client(home, async |client| {
        client.call::<Vec<String>>("mining_mine", parameters).await.unwrap()
    });
}

/// Runs a command to its end, with `home` as its working directory. Returns the exit code, standard
/// output and standard error.
pub(crate) fn run_in(home: &Path, line: &str) -> (Option<i32>, String, String) {
    let mut command = program(home);
    command.current_dir(home).args(shell_words::split(line).unwrap());
    run(command)
}

/// The output of a command that must succeed.
pub(crate) fn output_of(home: &Path, line: &str) -> String {
    let (code, output, errors) = run_in(home, line);
    assert_eq!(code, Some(0), "{line}: {output}{errors}");
    output
}

/// Starts a command without a dashboard, with `home` as its working directory.
pub(crate) fn start_in(home: &Path, line: &str) -> Background {
    let mut command = program(home);
    command.current_dir(home).args(shell_words::split(line).unwrap()).arg("--headless");
    Background(
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap(),
    )
}

/// Calls a method with `rumormill rpc` until its result is the wanted one, and returns that.
pub(crate) fn result_when(home: &Path, call: &str, is_wanted: impl Fn(&Value) -> bool) -> Value {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        let (_, output, errors) = run_in(home, &format!("rpc {call}"));
        match serde_json::from_str(&output) {
            Ok(result) if is_wanted(&result) => return result,
            _ => assert!(Instant::now() < deadline, "{call}: {output}{errors}"),
        }
        std::thread::sleep(Duration::from_millis(50));
    }
}
