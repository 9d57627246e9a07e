//! Runs the dashboard on a terminal, and restores the terminal however it ends.

mod background;
mod job_control;
mod sequences;

use crate::app::App;
use crate::app::options::Options;
use crate::keys::{Action, Input, Key, KeyCode};
use crate::style::palette::ColorDepth;
use crate::style::theme::ThemeName;
use background::Answers;
use ratatui::Terminal;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::event::{
    self as event, DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture, Event, KeyEventKind,
    KeyModifiers, MouseButton, MouseEventKind,
};
use ratatui::crossterm::style::force_color_output;
use ratatui::crossterm::{cursor, execute, queue, terminal};
use ratatui::layout::Rect;
use rumormill_scenario::state::model::{Snapshot, UserCommand};
use std::env;
use std::io::{self, IsTerminal as _, Write as _};
use std::mem::ManuallyDrop;
use std::ops::ControlFlow;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, Instant};

/// Interval for polling snapshots while the user presses keys.
const ACTIVE_POLL: Duration = Duration::from_millis(100);
/// Interval otherwise. It is also the delay until `should_stop` takes effect.
const IDLE_POLL: Duration = Duration::from_millis(250);
/// Time without events until the dashboard is idle.
const IDLE_AFTER: Duration = Duration::from_secs(3);
/// Time between pictures of something that moves.
const ANIMATION_FRAME: Duration = Duration::from_millis(80);
/// Events handled before the next frame, so that a held key or a paste does not block drawing.
const MAX_EVENTS: usize = 256;
/// Time to wait for further events. With zero, crossterm does not look for events at all.
const NEXT_EVENT: Duration = Duration::from_millis(1);
/// If a poll takes this much longer than requested, the process was stopped, and another program may have changed the terminal.
const SUSPENDED: Duration = Duration::from_secs(2);

/// Not the size of a terminal. When the size changes, the screen is cleared and drawn again.
const CLEAR: (u16, u16) = (0, 0);

/// The process was stopped and continues.
static RESUMED: AtomicBool = AtomicBool::new(false);

/// The dashboard has changed the terminal and not restored it.
static ACTIVE: AtomicBool = AtomicBool::new(false);

/// Restores the terminal if the dashboard has changed it. Can be called from any thread and several times. The program's panic hook
/// has to call it before it prints, since the dashboard would hide the message.
pub fn restore_terminal() {
    // In the background, the terminal is the shell's, and changing it would stop this process.
    if !ACTIVE.swap(false, Ordering::SeqCst) || job_control::is_in_background() {
        return;
    }
    let mut out = io::stdout();
    // If one step fails, the others are still needed. The first one writes nothing, so it works on a frozen terminal too.
    let _ = terminal::disable_raw_mode();
    let _ = execute!(out, terminal::EndSynchronizedUpdate);
    let _ = execute!(out, DisableBracketedPaste);
    let _ = execute!(out, DisableMouseCapture);
    let _ = execute!(out, terminal::LeaveAlternateScreen, cursor::Show);
    let _ = out.flush();
}

/// Columns of the terminal; `None` without one.
pub fn terminal_columns() -> Option<usize> {
    io::stdout().is_terminal().then(|| terminal::size().ok()).flatten().map(|(columns, _)| columns.into())
}

/// Makes a running dashboard set up the terminal again. Call it after SIGCONT. Without it, the dashboard notices only if it was
/// stopped for a few seconds.
pub fn resume() {
    RESUMED.store(true, Ordering::SeqCst);
}

/// Returns an error if the terminal was closed. Reading from a closed terminal returns immediately, so crossterm would loop.
#[cfg(unix)]
fn check_terminal() -> io::Result<()> {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    let input = io::stdin();
    let mut watched = [PollFd::new(&input, PollFlags::IN)];
    let now = Timespec { tv_sec: 0, tv_nsec: 0 };
    match poll(&mut watched, Some(&now)) {
        // An interrupted check is repeated with the next frame.
        Ok(_) | Err(rustix::io::Errno::INTR) => {}
        Err(error) => return Err(error.into()),
    }
    if watched[0].revents().intersects(PollFlags::HUP | PollFlags::ERR | PollFlags::NVAL) {
        return Err(io::Error::new(io::ErrorKind::BrokenPipe, "the terminal was closed"));
    }
    Ok(())
}

#[cfg(not(unix))]
fn check_terminal() -> io::Result<()> {
    Ok(())
}

fn enter(has_mouse: bool) -> io::Result<()> {
    // Set first, so that a partial setup is undone too.
    ACTIVE.store(true, Ordering::SeqCst);
    terminal::enable_raw_mode()?;
    let mut out = io::stdout();
    execute!(out, terminal::EnterAlternateScreen, EnableBracketedPaste, cursor::Hide)?;
    if has_mouse {
        execute!(out, EnableMouseCapture)?;
    }
    Ok(())
}

/// Runs the dashboard on the calling thread until the user quits, `should_stop` is set, or another thread calls
/// [`restore_terminal`].
///
/// `latest` returns a new snapshot, if there is one, without blocking. `on_command` receives the commands of the user,
/// [`UserCommand::Quit`] last. `on_suspend` is called when the user presses Ctrl-Z, with the terminal restored. It has to raise
/// SIGTSTP and returns when the process continues. If that is in the background, the dashboard waits until it is in the foreground.
///
/// # Errors
/// If standard input or output is not a terminal, or if the terminal is closed or fails.
pub fn run(
    options: Options,
    mut latest: impl FnMut() -> Option<Arc<Snapshot>>,
    should_stop: &AtomicBool,
    mut on_command: impl FnMut(UserCommand),
    mut on_suspend: impl FnMut(),
) -> io::Result<()> {
    if !io::stdout().is_terminal() || !io::stdin().is_terminal() {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "the dashboard needs a terminal, but standard input or output is not one",
        ));
    }
    // With NO_COLOR, the default theme has no colors. A chosen theme keeps them, which crossterm would drop.
    if options.theme != ThemeName::Mono {
        force_color_output(true);
    }
    let host = Host { latest: &mut latest, should_stop, on_command: &mut on_command, on_suspend: &mut on_suspend };
    let result = Dashboard::open(options, host).and_then(Dashboard::run);
    restore_terminal();
    if result.is_err() {
        // Operations on a closed terminal fail with various errors.
        check_terminal()?;
    }
    result
}

/// The program that runs the dashboard. [`run`] describes the fields.
struct Host<'a> {
    latest: &'a mut dyn FnMut() -> Option<Arc<Snapshot>>,
    should_stop: &'a AtomicBool,
    on_command: &'a mut dyn FnMut(UserCommand),
    on_suspend: &'a mut dyn FnMut(),
}

/// An [`App`] on the terminal.
struct Dashboard<'a> {
    app: App,
    host: Host<'a>,
    /// Not dropped: that shows the cursor, which `restore_terminal` does already, and prints an error if it fails, which panics when
    /// standard error is the closed terminal.
    screen: ManuallyDrop<Terminal<CrosstermBackend<io::Stdout>>>,
    size: (u16, u16),
    has_mouse: bool,
    /// The colors of the terminal, if the theme adapts to its background.
    adaptive_colors: Option<ColorDepth>,
    answers: Answers,
    /// Those that are read and not yet handled.
    inputs: Vec<Input>,
    needs_redraw: bool,
    /// The least time between two frames.
    frame_time: Duration,
    last_frame: Option<Instant>,
    last_input: Instant,
    last_animation: Instant,
}

impl<'a> Dashboard<'a> {
    fn open(options: Options, host: Host<'a>) -> io::Result<Self> {
        enter(options.mouse)?;
        let mut answers = Answers::default();
        let inputs = if background::ask(&options)? { await_answer(&mut answers)? } else { Vec::new() };
        let adapts_theme = options.theme == ThemeName::Default && options.colors != ColorDepth::Sixteen;

        Ok(Self {
            host,
            screen: ManuallyDrop::new(Terminal::new(CrosstermBackend::new(io::stdout()))?),
            size: CLEAR,
            has_mouse: options.mouse,
            adaptive_colors: adapts_theme.then_some(options.colors),
            answers,
            inputs,
            needs_redraw: true,
            frame_time: Duration::from_secs(1) / options.frame_rate.max(1),
            last_frame: None,
            last_input: Instant::now(),
            last_animation: Instant::now(),
            app: App::new(options),
        })
    }

    fn run(mut self) -> io::Result<()> {
        while ACTIVE.load(Ordering::SeqCst) && !self.host.should_stop.load(Ordering::Relaxed) {
            self.update();
            check_terminal()?;
            if RESUMED.swap(false, Ordering::SeqCst) && self.return_to_terminal()?.is_break() {
                break;
            }
            self.draw_if_due()?;

            self.await_inputs()?;
            for input in std::mem::take(&mut self.inputs) {
                if self.handle(&input)?.is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    /// Gives the app what changes without the user: the run, the time, and the terminal's background.
    fn update(&mut self) {
        if let Some(snapshot) = (self.host.latest)() {
            self.needs_redraw |= self.app.set_snapshot(snapshot);
        }

        if self.last_animation.elapsed() >= ANIMATION_FRAME {
            self.needs_redraw |= self.app.animate(self.last_animation.elapsed());
            self.last_animation = Instant::now();
        }
        if let Some(command) = self.app.take_due_command() {
            (self.host.on_command)(command);
        }

        if let Some(background) = self.answers.background.take()
            && let Some(colors) = self.adaptive_colors
        {
            self.app.set_background(background, colors);
            self.needs_redraw = true;
        }
    }

    /// Sets the terminal up again after the process was stopped. Breaks if the run ends while it is in the background.
    fn return_to_terminal(&mut self) -> io::Result<ControlFlow<()>> {
        if !job_control::wait_for_foreground(self.host.should_stop) {
            return Ok(ControlFlow::Break(()));
        }
        RESUMED.store(false, Ordering::SeqCst);

        // Crossterm enables raw mode only if it was disabled before.
        restore_terminal();
        enter(self.has_mouse)?;
        self.size = CLEAR;
        Ok(ControlFlow::Continue(()))
    }

    fn draw_if_due(&mut self) -> io::Result<()> {
        // Polled, because crossterm can miss a resize event that arrives together with a key.
        let size = terminal::size()?;
        if size != self.size {
            self.size = size;
            self.screen.resize(Rect::new(0, 0, size.0, size.1))?;
            self.needs_redraw = true;
        }
        if !self.needs_redraw || !self.until_next_frame().is_zero() {
            return Ok(());
        }

        // The terminal shows the frame only when it is complete.
        queue!(io::stdout(), terminal::BeginSynchronizedUpdate)?;
        self.screen.draw(|frame| self.app.draw(frame.area(), frame.buffer_mut()))?;
        execute!(io::stdout(), terminal::EndSynchronizedUpdate)?;
        self.last_frame = Some(Instant::now());
        self.needs_redraw = false;
        Ok(())
    }

    fn until_next_frame(&self) -> Duration {
        self.last_frame.map_or(Duration::ZERO, |last| self.frame_time.saturating_sub(last.elapsed()))
    }

    /// Waits for the user until something else is due.
    fn await_inputs(&mut self) -> io::Result<()> {
        let wait = if self.needs_redraw {
            self.until_next_frame()
        } else if self.app.is_animated() {
            ANIMATION_FRAME.saturating_sub(self.last_animation.elapsed())
        } else if self.last_input.elapsed() < IDLE_AFTER {
            ACTIVE_POLL
        } else {
            IDLE_POLL
        };

        let start = Instant::now();
        let has_event = event::poll(wait)?;
        if start.elapsed() > wait + SUSPENDED {
            resume();
        }
        if has_event {
            self.inputs.extend(read_inputs(&mut self.answers)?);
        }
        Ok(())
    }

    /// Passes an input to the app, and its results to the host and the clipboard. Breaks if the dashboard has to end.
    fn handle(&mut self, input: &Input) -> io::Result<ControlFlow<()>> {
        self.last_input = Instant::now();
        self.needs_redraw = true;
        if self.app.is_suspend(input) {
            restore_terminal();
            (self.host.on_suspend)();
            return self.return_to_terminal();
        }
        if self.app.is_for_terminal(input, Action::Redraw) {
            self.size = CLEAR;
        }

        if let Some(command) = self.app.handle(input) {
            let quits = command == UserCommand::Quit;
            (self.host.on_command)(command);
            if quits {
                return Ok(ControlFlow::Break(()));
            }
        }
        if let Some(text) = self.app.copied.take() {
            copy_to_clipboard(text)?;
        }
        Ok(ControlFlow::Continue(()))
    }
}

/// Gives the terminal a moment to tell its background, so that the first frame has the right colors. Returns the keys typed meanwhile.
fn await_answer(answers: &mut Answers) -> io::Result<Vec<Input>> {
    let deadline = Instant::now() + background::WAIT;
    let mut inputs = Vec::new();
    while answers.background.is_none()
        && let Some(wait) = deadline.checked_duration_since(Instant::now())
        && event::poll(wait)?
    {
        inputs.extend(read_inputs(answers)?);
    }
    Ok(inputs)
}

/// Reads the events that are waiting, at least one.
fn read_inputs(answers: &mut Answers) -> io::Result<Vec<Input>> {
    let mut next = || event::poll(sequences::REST_TIMEOUT)?.then(event::read).transpose();
    let mut inputs = Vec::new();
    for _ in 0..MAX_EVENTS {
        for event in sequences::complete(event::read()?, &mut next)? {
            inputs.extend(answers.filter(event, Instant::now()).and_then(input_of));
        }
        if !event::poll(NEXT_EVENT)? {
            break;
        }
    }
    Ok(inputs)
}

/// Translates an event of the terminal, if the dashboard uses it.
fn input_of(event: Event) -> Option<Input> {
    match event {
        // Some terminals report releases too.
        Event::Key(key) if key.kind == KeyEventKind::Release => None,
        // Windows reports AltGr as Ctrl and Alt, with the character that it has produced. A shortcut has a plain letter or digit.
        Event::Key(event::KeyEvent { code: event::KeyCode::Char(character), modifiers, .. })
            if modifiers.contains(KeyModifiers::CONTROL | KeyModifiers::ALT)
                && !character.is_ascii_alphanumeric()
                && character != ' ' =>
        {
            Some(Input::Key(Key { code: KeyCode::Char(character), control: false }))
        }
        // Terminals use Alt for their own shortcuts.
        Event::Key(key) if !key.modifiers.contains(KeyModifiers::ALT) => {
            Some(Input::Key(Key { code: key_code(key.code)?, control: key.modifiers.contains(KeyModifiers::CONTROL) }))
        }
        Event::Mouse(event::MouseEvent { kind, column, row, .. }) => match kind {
            MouseEventKind::Down(MouseButton::Left) => Some(Input::Click { column, row }),
            MouseEventKind::ScrollUp => Some(Input::Wheel { column, row, up: true }),
            MouseEventKind::ScrollDown => Some(Input::Wheel { column, row, up: false }),
            _ => None,
        },
        Event::Paste(text) => Some(Input::Paste(text)),
        _ => None,
    }
}

fn key_code(code: event::KeyCode) -> Option<KeyCode> {
    Some(match code {
        event::KeyCode::Char(character) => KeyCode::Char(character),
        event::KeyCode::Up => KeyCode::Up,
        event::KeyCode::Down => KeyCode::Down,
        event::KeyCode::Left => KeyCode::Left,
        event::KeyCode::Right => KeyCode::Right,
        event::KeyCode::Enter => KeyCode::Enter,
        event::KeyCode::Esc => KeyCode::Esc,
        event::KeyCode::Tab => KeyCode::Tab,
        event::KeyCode::BackTab => KeyCode::BackTab,
        event::KeyCode::Backspace => KeyCode::Backspace,
        event::KeyCode::Delete => KeyCode::Delete,
        event::KeyCode::Insert => KeyCode::Insert,
        event::KeyCode::Home => KeyCode::Home,
        event::KeyCode::End => KeyCode::End,
        event::KeyCode::PageUp => KeyCode::PageUp,
        event::KeyCode::PageDown => KeyCode::PageDown,
        event::KeyCode::F(number) => KeyCode::F(number),
        _ => return None,
    })
}

/// GNU screen passes on at most 768 bytes at a time.
const SCREEN_BYTES: usize = 700;

/// Copies through the terminal (OSC 52), which also works over SSH, and through a clipboard program, since not all terminals
/// support that.
fn copy_to_clipboard(text: String) -> io::Result<()> {
    let sequence = crossterm::clipboard::CopyToClipboard::to_clipboard_from(&text);
    if env::var_os("STY").is_some() {
        let mut plain = Vec::new();
        execute!(plain, sequence)?;
        let mut out = io::stdout();
        out.write_all(&through_screen(&plain))?;
        out.flush()?;
    } else {
        execute!(io::stdout(), sequence)?;
    }
    // A program can take long or never end.
    thread::Builder::new().name("clipboard".to_owned()).spawn(move || {
        // tmux ignores the sequence by default.
        if env::var_os("TMUX").is_some() {
            // Before version 3.2, it cannot pass the text on to the terminal.
            let _ =
                pipe_to(&["tmux", "load-buffer", "-w", "-"], &text).or_else(|_| pipe_to(&["tmux", "load-buffer", "-"], &text));
        }
        programs().iter().any(|program| pipe_to(program, &text).is_ok());
    })?;
    Ok(())
}

/// Wraps an escape sequence, so that GNU screen passes it on to the terminal. The end of the wrapping must not be in the sequence, which
/// can also end with a bell.
fn through_screen(sequence: &[u8]) -> Vec<u8> {
    let sequence = sequence.strip_suffix(b"\x1b\\").map_or_else(|| sequence.to_vec(), |start| [start, b"\x07"].concat());
    sequence.chunks(SCREEN_BYTES).flat_map(|part| [b"\x1bP", part, b"\x1b\\"].concat()).collect()
}

/// Programs that may be installed, with their arguments.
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
    // Its messages must not appear on the dashboard.
    let mut command = Command::new(program[0]);
    let mut child = command.args(&program[1..]).stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null()).spawn()?;
    if let Some(mut input) = child.stdin.take() {
        input.write_all(text.as_bytes())?;
    }
    if child.wait()?.success() { Ok(()) } else { Err(io::Error::other("the program failed")) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::crossterm::event::KeyEvent;

    #[test]
    fn releases_and_shortcuts_of_the_terminal_are_ignored() {
        let key = |modifiers, kind| input_of(Event::Key(KeyEvent::new_with_kind(event::KeyCode::Char('q'), modifiers, kind)));
        let quit = |control| Some(Input::Key(Key { code: KeyCode::Char('q'), control }));
        assert_eq!(key(KeyModifiers::NONE, KeyEventKind::Press), quit(false));
        assert_eq!(key(KeyModifiers::CONTROL, KeyEventKind::Repeat), quit(true));
        assert_eq!(key(KeyModifiers::NONE, KeyEventKind::Release), None);
        assert_eq!(key(KeyModifiers::ALT, KeyEventKind::Press), None);
    }

    #[test]
    fn character_typed_with_altgr_is_no_shortcut() {
        let key = |character| {
            input_of(Event::Key(KeyEvent::new(event::KeyCode::Char(character), KeyModifiers::CONTROL | KeyModifiers::ALT)))
        };
        for character in "[]{}|$@€ą".chars() {
            assert_eq!(key(character), Some(Input::Key(Key { code: KeyCode::Char(character), control: false })));
        }
        assert_eq!(key('q'), None);
    }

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
