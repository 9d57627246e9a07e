//! Whatever a terminal sends, the dashboard keeps drawing and gets every key.

#![cfg(unix)]

use crate::common::TIMEOUT;
use crate::common::background::output_of;
use crate::common::terminal::{PROGRAM, Terminal};
use portable_pty::CommandBuilder;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

fn cluster() -> Terminal {
    let mut terminal =
        Terminal::run(&["cluster", "--engine", "simulation", "--speed", "5x", "--readonly"]);
    terminal.expect("", "[1 Cluster]");
    terminal
}

/// A sequence that may be unknown, malformed or cut off. None of them types a character, which
/// could quit or pause the run.
fn random_sequence(rng: &mut ChaCha8Rng) -> Vec<u8> {
    let numbers = ["", "0", "1", "2", "27", "35", "201", "65536", "1:3"];
    let parameters: Vec<_> =
        (0..rng.random_range(0..4)).map(|_| *numbers.choose(rng).unwrap()).collect();
    let parameters = parameters.join(";");
    let introducer = ["[1", "[0;", "[;", "[<", "[?", "[>", "O1"].choose(rng).unwrap();
    let last = *b"~~MMmRABEGInty@^".choose(rng).unwrap() as char;

    match rng.random_range(0..10) {
        0 => format!("\x1b{introducer}{parameters};").into_bytes(),
        1 => format!("\x1b]52;{parameters}q\x07\x1bP{parameters}q\x1b\\").into_bytes(),
        2 => vec![0x1b, b'[', b'M', rng.random(), rng.random_range(0..40), rng.random_range(0..40)],
        3 => vec![rng.random_range(0xc0..=0xff)],
        _ => format!("\x1b{introducer}{parameters}{last}").into_bytes(),
    }
}

#[test]
fn dashboard_keeps_drawing_after_random_escape_sequences() {
    let mut rng = ChaCha8Rng::seed_from_u64(1);
    let mut terminal = cluster();

    for round in 0..6 {
        for _ in 0..300 {
            terminal.send(&random_sequence(&mut rng));
        }
        terminal.expect(&format!("\x1b[E:round{round}"), &format!(":round{round}"));
        terminal.press("\x1b");
        terminal.wait(TIMEOUT, "the command line closes", |screen| !screen.contains(":round"));

        // No further input follows that could wake up a blocked read.
        terminal.send(&random_sequence(&mut rng));
        for _ in 0..3 {
            let before = terminal.screen.screen().contents();
            terminal.wait(TIMEOUT, "a new time in the header", |screen| {
                screen.lines().next() != before.lines().next()
            });
        }
    }
    terminal.press("\x03");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn keys_that_tmux_and_screen_send_together_with_esc_all_arrive() {
    let mut terminal = cluster();
    terminal.expect("E\x1b8", "[8 Logs]");

    terminal.expect("1\r?", "Esc closes");
    terminal.expect("\x1b\x1b", "[1 Cluster]");

    for esc_and_down in ["\x1b[1;3B", "\x1b\x1b[B"] {
        terminal.expect(&format!("g?{esc_and_down}\r"), "Peers of n1");
        terminal.expect("\x1b", "[1 Cluster]");
    }

    terminal.expect("\r", "[2 Node]");
    terminal.expect("\x1b[", "[1 Cluster]");
    terminal.expect("8", "[8 Logs]");
}

#[test]
fn alt_keys_edit_a_command() {
    let mut terminal = cluster();
    terminal.expect(":kill\x1b\x7fn3\x1bq\x1b\x1b[Drestart ", ":restart n3");
}

#[test]
fn two_ctrl_cs_quit_during_an_unfinished_paste() {
    let mut terminal = cluster();
    terminal.expect(":kill\x1b[200~ n", ":kill");
    terminal.press("\x03\x03");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn q_closes_the_help_and_ctrl_c_still_quits() {
    let mut terminal = cluster();
    terminal.expect("?", "Ctrl-C quit");
    terminal.expect("q\r", "[2 Node]");
    terminal.press("??\x03");
    terminal.assert_ends_with_terminal_restored();
}

#[test]
fn replay_from_standard_input_takes_keys() {
    let home = tempfile::tempdir().unwrap();
    output_of(home.path(), "cluster hello --engine simulation --duration 20s --record run.jsonl");
    let mut shell = CommandBuilder::new("sh");
    shell.args(["-c", "exec \"$0\" replay - <run.jsonl", PROGRAM]);
    shell.cwd(home.path());
    shell.env("XDG_CONFIG_HOME", home.path());

    let mut terminal = Terminal::start(shell);
    terminal.expect("", "[1 Cluster]");
    terminal.press("q");
    terminal.assert_ends_with_terminal_restored();
}
