//! Runs the built binary on a pseudo-terminal.

#![cfg(unix)]

use super::TIMEOUT;
use portable_pty::{Child, CommandBuilder, ExitStatus, PtyPair, PtySize, native_pty_system};
use rustix::process::{Pid, Signal, kill_process};
use std::io::{Read, Write};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

pub(crate) const PROGRAM: &str = env!("CARGO_BIN_EXE_rumormill");

/// The escape sequences with which the dashboard brackets each frame.
const FRAME_START: &[u8] = b"\x1b[?2026h";
const FRAME_END: &[u8] = b"\x1b[?2026l";

/// A run in a terminal.
pub(crate) struct Terminal {
    /// The pseudo-terminal, or `None` after the window was closed.
    pub pty: Option<PtyPair>,
    child: Option<Box<dyn Child + Send + Sync>>,
    process: Pid,
    keys: Box<dyn Write + Send>,
    output: Receiver<Vec<u8>>,
    pub screen: vt100::Parser,
    /// The terminal's modes before the run.
    modes: String,
}

impl Terminal {
    pub(crate) fn run(arguments: &[&str]) -> Self {
        // The directory doesn't exist, so the configuration of the user who runs the tests isn't
        // read.
        Self::run_with(arguments, "/nonexistent")
    }

    pub(crate) fn run_with(arguments: &[&str], configuration: &str) -> Self {
        let mut command = CommandBuilder::new(PROGRAM);
        command.args(arguments);
        command.env("XDG_CONFIG_HOME", configuration);
        Self::start(command)
    }

    pub(crate) fn start(mut command: CommandBuilder) -> Self {
        let pty = native_pty_system()
            .openpty(PtySize { rows: 36, cols: 120, pixel_width: 0, pixel_height: 0 })
            .unwrap();
        let modes = modes(&pty);
        command.env("TERM", "xterm-256color");
        // Without a UTF-8 locale, the dashboard draws ASCII characters.
        command.env("LC_ALL", "C.UTF-8");
        command.env("RUST_BACKTRACE", "0");
        command.env_remove("NO_COLOR");
        let child = pty.slave.spawn_command(command).unwrap();
        let process = Pid::from_raw(i32::try_from(child.process_id().unwrap()).unwrap()).unwrap();
        let reader = pty.master.try_clone_reader().unwrap();
        let keys = pty.master.take_writer().unwrap();
        let (send, output) = channel();
        std::thread::spawn(move || forward_frames(reader, &send));
        let screen = vt100::Parser::new(36.try_into().unwrap(), 120.try_into().unwrap(), 0);
        Self { pty: Some(pty), child: Some(child), process, keys, output, screen, modes }
    }

    pub(crate) fn wait(&mut self, time: Duration, what: &str, done: impl Fn(&str) -> bool) {
        let deadline = Instant::now() + time;
        while !done(&self.screen.screen().contents()) {
            match self.output.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
                Ok(bytes) => self.screen.process(&bytes),
                Err(_) => panic!(
                    "not within {time:?}: {what}; the screen:\n{}",
                    self.screen.screen().contents()
                ),
            }
        }
    }

    pub(crate) fn resize(&mut self, rows: u16, cols: u16) {
        self.screen.screen_mut().set_size(rows.try_into().unwrap(), cols.try_into().unwrap());
        let pty = self.pty.as_ref().unwrap();
        pty.master.resize(PtySize { rows, cols, pixel_width: 0, pixel_height: 0 }).unwrap();
    }

    /// Presses keys and waits for a text.
    pub(crate) fn expect(&mut self, keys: &str, text: &str) {
        self.press(keys);
        self.wait(TIMEOUT, text, |screen| screen.contains(text));
    }

    pub(crate) fn press(&mut self, keys: &str) {
        self.send(keys.as_bytes());
    }

    pub(crate) fn send(&mut self, bytes: &[u8]) {
        self.keys.write_all(bytes).unwrap();
        self.keys.flush().unwrap();
    }

    #[cfg(target_os = "linux")]
    pub(crate) fn process_id(&self) -> i32 {
        self.process.as_raw_nonzero().get()
    }

    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(self.process, signal).unwrap();
    }

    /// Closes the terminal's window and everything that holds it open.
    pub(crate) fn close_window(&mut self) {
        self.pty = None;
        self.keys = Box::new(std::io::sink());
        // Dropping the receiver makes the reader thread close its end too, with the next frame.
        self.output = channel().1;
    }

    /// Waits until the process has ended.
    pub(crate) fn end(&mut self) -> ExitStatus {
        let mut child = self.child.take().unwrap();
        let (send, ended) = channel();
        std::thread::spawn(move || send.send(child.wait()));
        let Ok(status) = ended.recv_timeout(TIMEOUT) else {
            let _ = kill_process(self.process, Signal::KILL);
            panic!("still running; the screen:\n{}", self.screen.screen().contents());
        };
        status.unwrap()
    }

    /// Shows the rest of what a process has written before its [`end`](Self::end).
    pub(crate) fn read_to_end(&mut self) {
        // The output ends once nobody holds the terminal open.
        self.pty = None;
        while let Ok(bytes) = self.output.recv_timeout(TIMEOUT) {
            self.screen.process(&bytes);
        }
    }

    pub(crate) fn assert_ends_with_terminal_restored(mut self) {
        let status = self.end();
        self.assert_modes_restored();

        self.read_to_end();
        let screen = self.screen.screen();
        assert_eq!(status.exit_code(), 0, "{}", screen.contents());
        assert!(!screen.alternate_screen(), "the alternate screen was not left");
        assert!(!screen.hide_cursor(), "the cursor is still hidden");
        assert_eq!(
            screen.mouse_protocol_mode(),
            vt100::MouseProtocolMode::None,
            "the mouse is still captured"
        );
        assert!(!screen.bracketed_paste(), "bracketed paste is still on");
    }

    pub(crate) fn assert_modes_restored(&self) {
        assert_eq!(
            modes(self.pty.as_ref().unwrap()),
            self.modes,
            "the terminal's modes have changed"
        );
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        if let Some(mut child) = self.child.take() {
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// Sends on the output until the terminal closes, with each frame as one piece. However the reads
/// fall on a busy machine, a test then sees every frame, and never half of one.
fn forward_frames(mut reader: impl Read, send: &Sender<Vec<u8>>) {
    let mut bytes = [0; 16_384];
    let mut piece = Vec::new();
    let mut is_in_frame = false;

    while let Ok(count @ 1..) = reader.read(&mut bytes) {
        for (position, byte) in bytes[..count].iter().enumerate() {
            piece.push(*byte);
            let ends_frame = piece.ends_with(FRAME_END);
            is_in_frame = piece.ends_with(FRAME_START) || (is_in_frame && !ends_frame);

            let ends_plain_text = position + 1 == count && !is_in_frame && !may_start_frame(&piece);
            if (ends_frame || ends_plain_text) && send.send(std::mem::take(&mut piece)).is_err() {
                return;
            }
        }
    }
    let _ = send.send(piece);
}

fn may_start_frame(output: &[u8]) -> bool {
    (1..FRAME_START.len()).any(|length| output.ends_with(&FRAME_START[..length]))
}

#[test]
fn frames_arrive_whole_and_one_by_one_wherever_a_read_ends() {
    let frames = [b"one", b"two"].map(|text| [FRAME_START, text, FRAME_END].concat());
    let output = frames.concat();

    for cut in 1..output.len() {
        let (send, pieces) = channel();
        forward_frames(output[..cut].chain(&output[cut..]), &send);
        assert_eq!(pieces.try_iter().take(2).collect::<Vec<_>>(), frames, "{cut}");
    }
}

/// The modes that raw mode changes.
fn modes(pty: &PtyPair) -> String {
    let modes = pty.master.get_termios().unwrap();
    format!("{:?} {:?} {:?}", modes.local_flags, modes.input_flags, modes.output_flags)
}
