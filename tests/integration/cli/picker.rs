//! The picker on a terminal: starting with it, going from run to run, and what is left at the end.

#![cfg(unix)]

use crate::common::terminal::Terminal;
use crate::common::{TIMEOUT, rumormill, run};
use rustix::process::Signal;

const PICKER: &str = "What would you like to see?";

/// Picks an entry by its name, and waits for the title of its run.
fn pick(terminal: &mut Terminal, name: &str, title: &str) {
    terminal.press(&format!("/{name}\r\r"));
    terminal.wait(TIMEOUT, title, |screen| screen.starts_with(&format!(" {title}")));
}

fn switch(terminal: &mut Terminal, name: &str, title: &str) {
    terminal.expect("O", PICKER);
    pick(terminal, name, title);
}

#[test]
fn bare_command_goes_from_run_to_run_and_ends_with_an_account() {
    let mut terminal = Terminal::run(&[]);
    terminal.expect("", PICKER);
    pick(&mut terminal, "handshake", "Handshake");
    switch(&mut terminal, "lesson 8", "Random variation");
    switch(&mut terminal, "hello", "Hello");

    terminal.expect("q", "The nodes sent");
    let screen = terminal.screen.screen().contents();
    assert!(screen.trim_start().starts_with("Hello: 3 nodes ran for"), "{screen}");
    assert!(!screen.contains("expectation"), "{screen}");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn picker_without_a_run_ends_on_escape_or_a_signal() {
    let mut terminal = Terminal::run(&[]);
    terminal.expect("", PICKER);
    terminal.press("\x1b");
    terminal.assert_ends_with_terminal_restored();

    let mut terminal = Terminal::run(&[]);
    terminal.expect("", PICKER);
    terminal.signal(Signal::TERM);
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn bare_command_in_a_pipe_prints_its_usage() {
    let (code, _, errors) = run(rumormill());
    assert_eq!(code, Some(2));
    assert!(errors.contains("Usage: rumormill"), "{errors}");
}

#[test]
fn run_that_has_to_leave_a_result_refuses_to_switch() {
    let directory = tempfile::tempdir().unwrap();
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    for (option, value, reason) in [
        ("--data-dir", path("lab"), "has a data directory"),
        ("--record", path("run.jsonl"), "is being recorded"),
        ("--report", path("run.json"), "writes a report"),
        ("--duration", "1h".to_owned(), "ends with a verdict"),
    ] {
        let mut terminal = Terminal::run(&["cluster", "hello", option, &value]);
        terminal.expect("", "q quit");
        terminal.expect("O", reason);
        assert!(!terminal.screen.screen().contents().contains("O presets"), "{option}");
        terminal.press("q");
        terminal.end();
    }
}

#[test]
fn verdict_that_was_asked_for_lists_what_is_pending() {
    let mut terminal =
        Terminal::run(&["cluster", "hello", "--set", "duration=1h", "--duration", "1h"]);
    terminal.expect("", "q quit");
    terminal.expect("q", "not decided");
    assert_eq!(terminal.end().exit_code(), 130);
}

#[cfg(target_os = "linux")]
#[test]
fn switching_leaves_no_threads_sockets_or_memory_behind() {
    const SWITCHES: usize = 6;
    /// Half of what the buffers of the twelve screens take.
    const MAX_GROWTH_KB: u64 = 17_000;

    if !std::path::Path::new("/proc/self").exists() {
        println!("skipped part: only /proc lists what a process holds");
        return;
    }

    let mut command = portable_pty::CommandBuilder::new(crate::common::terminal::PROGRAM);
    command.args(["cluster", "handshake"]);
    command.env("XDG_CONFIG_HOME", "/nonexistent");
    // With these, glibc gives back what was freed.
    command.env("MALLOC_ARENA_MAX", "1");
    command.env("MALLOC_MMAP_THRESHOLD_", "65536");
    let mut terminal = Terminal::start(command);
    terminal.resize(100, 300);
    terminal.expect("", "step 1 of");
    switch(&mut terminal, "handshake", "Handshake");
    let process = terminal.process_id();
    let held = || {
        ["task", "fd"]
            .map(|kind| std::fs::read_dir(format!("/proc/{process}/{kind}")).unwrap().count())
    };
    let at_first = held();
    let memory_at_first = memory_kb(process);

    for _ in 0..SWITCHES {
        switch(&mut terminal, "hello", "Hello");
        switch(&mut terminal, "handshake", "Handshake");
    }

    // A leak of one for each round would be far more than what is only opened once, or is about to
    // end.
    let deadline = std::time::Instant::now() + TIMEOUT;
    while held().iter().zip(at_first).any(|(now, then)| *now >= then + SWITCHES) {
        assert!(
            std::time::Instant::now() < deadline,
            "threads and files: {:?}, but {at_first:?} at first",
            held()
        );
        std::thread::yield_now();
    }
    while memory_kb(process) > memory_at_first + MAX_GROWTH_KB {
        assert!(
            std::time::Instant::now() < deadline,
            "{} kB, but {memory_at_first} kB at first",
            memory_kb(process)
        );
        std::thread::yield_now();
    }
}

#[cfg(target_os = "linux")]
fn memory_kb(process: i32) -> u64 {
    let status = std::fs::read_to_string(format!("/proc/{process}/status")).unwrap();
    let line = status.lines().find(|line| line.starts_with("RssAnon:")).unwrap();
    line.split_whitespace().nth(1).unwrap().parse().unwrap()
}
