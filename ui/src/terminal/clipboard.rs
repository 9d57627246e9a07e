//! Copies text to the user's clipboard, also from within tmux, GNU screen or an SSH session.

use super::output;
use ratatui::crossterm::execute;
use std::io::{self, Write};
use std::process::{Command, Stdio};
use std::{env, thread};

/// The size of the pieces in which an escape sequence is sent through GNU screen, which passes on
/// at most 768 bytes at a time.
const SCREEN_BYTES: usize = 700;

/// Copies a text to the clipboard through the terminal (OSC 52), which also works over SSH, and
/// through a clipboard program, since not all terminals support that.
pub(super) fn copy(text: String) -> io::Result<()> {
    let sequence = crossterm::clipboard::CopyToClipboard::to_clipboard_from(&text);
    if env::var_os("STY").is_some() {
        let mut plain = Vec::new();
        execute!(plain, sequence)?;
        let mut out = output();
        out.write_all(&through_screen(&plain))?;
        out.flush()?;
    } else {
        execute!(output(), sequence)?;
    }
    // The programs run on a thread of their own, because they can take long or never end.
    thread::Builder::new().name("clipboard".to_owned()).spawn(move || {
        // tmux ignores the sequence by default, so it gets the text through its own command.
        if env::var_os("TMUX").is_some() {
            // The option `-w`, which passes the text on to the terminal, needs tmux 3.2.
            let _ = pipe_to(&["tmux", "load-buffer", "-w", "-"], &text)
                .or_else(|_| pipe_to(&["tmux", "load-buffer", "-"], &text));
        }
        for program in programs() {
            if pipe_to(program, &text).is_ok() {
                break;
            }
        }
    })?;
    Ok(())
}

/// Wraps an escape sequence so that GNU screen passes it on to the terminal. A final `ESC \` would
/// end the wrapper too, so it is replaced with BEL, the other valid terminator.
fn through_screen(sequence: &[u8]) -> Vec<u8> {
    let sequence = sequence
        .strip_suffix(b"\x1b\\")
        .map_or_else(|| sequence.to_vec(), |start| [start, b"\x07"].concat());
    sequence.chunks(SCREEN_BYTES).flat_map(|part| [b"\x1bP", part, b"\x1b\\"].concat()).collect()
}

/// Returns the clipboard programs to try on this platform, each with its arguments.
fn programs() -> &'static [&'static [&'static str]] {
    if cfg!(windows) {
        &[&["clip"]]
    } else if cfg!(target_os = "macos") {
        &[&["pbcopy"]]
    } else if env::var_os("WAYLAND_DISPLAY").is_some() {
        &[&["wl-copy"]]
    } else if env::var_os("DISPLAY").is_some() {
        &[&["xclip", "-selection", "clipboard"], &["xsel", "--clipboard", "--input"]]
    } else {
        &[]
    }
}

fn pipe_to(program: &[&str], text: &str) -> io::Result<()> {
    // The program's output is discarded, so that it doesn't appear on the dashboard.
    let mut command = Command::new(program[0]);
    let mut child = command
        .args(&program[1..])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(text.as_bytes())?;
    }
    if child.wait()?.success() { Ok(()) } else { Err(io::Error::other("the program failed")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_text_passes_screen_in_parts() {
        let wrapped = through_screen(&[b'x'; SCREEN_BYTES + 1]);
        assert_eq!(wrapped.len(), SCREEN_BYTES + 1 + 2 * 4);
        assert!(wrapped.starts_with(b"\x1bPx") && wrapped.ends_with(b"\x1bPx\x1b\\"));
    }

    #[test]
    fn end_of_the_sequence_passes_screen() {
        let mut copied = Vec::new();
        execute!(copied, crossterm::clipboard::CopyToClipboard::to_clipboard_from("n3")).unwrap();
        assert_eq!(through_screen(&copied), b"\x1bP\x1b]52;c;bjM=\x07\x1b\\");
    }
}
