//! Runs the dashboard on a terminal, and restores the terminal however it ends.

mod background;
mod blocking;
mod clipboard;
mod job_control;
pub(crate) mod keyboard;

pub use blocking::Blocking;

use crate::app::App;
use crate::app::options::Options;
use crate::keys::{Action, Input};
use crate::state::Switching;
use crate::style::palette::ColorDepth;
use crate::style::theme::ThemeName;
use keyboard::Keyboard;
use ratatui::backend::CrosstermBackend;
use ratatui::crossterm::event::{
    DisableBracketedPaste, DisableMouseCapture, EnableBracketedPaste, EnableMouseCapture,
};
use ratatui::crossterm::style::force_color_output;
use ratatui::crossterm::{cursor, execute, queue, terminal};
use ratatui::layout::Rect;
use ratatui::{Terminal, TerminalOptions, Viewport};
use rumormill_scenario::preset::gallery::Choice;
use rumormill_scenario::state::control::{HostCommand, PlaybackRequest};
use rumormill_scenario::state::model::Snapshot;
use std::io::{self, IsTerminal as _, Write};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

/// The interval for polling snapshots while the user is pressing keys.
const ACTIVE_POLL: Duration = Duration::from_millis(100);
/// The interval for polling snapshots while the user is idle. It is also the delay until
/// `should_stop` takes effect.
const IDLE_POLL: Duration = Duration::from_millis(250);
/// How long the user must be inactive before the dashboard polls less often.
const IDLE_AFTER: Duration = Duration::from_secs(3);
/// The time between the frames of an animation.
const ANIMATION_FRAME: Duration = Duration::from_millis(80);
/// How much longer than requested a poll must take to indicate that the process was suspended, in
/// which case another program may have changed the terminal.
const SUSPENDED: Duration = Duration::from_secs(2);

/// The width that is assumed for a pseudo-terminal whose size was never set, as under `script` in
/// CI.
const USUAL_COLUMNS: u16 = 80;
/// The height that is assumed for a pseudo-terminal whose size was never set.
const USUAL_ROWS: u16 = 24;

/// A placeholder size that no terminal has. Storing it as the current size looks like a resize, so
/// the screen is cleared and drawn again.
const CLEAR: (u16, u16) = (0, 0);

/// Whether the process has resumed after being suspended, so that the terminal must be set up
/// again.
static RESUMED: AtomicBool = AtomicBool::new(false);

/// Whether the dashboard has changed the terminal's mode and not yet restored it.
static ACTIVE: AtomicBool = AtomicBool::new(false);

fn output() -> impl Write {
    Blocking(io::stdout())
}

/// Restores the terminal if the dashboard has changed it. Can be called from any thread and several
/// times. The program's panic hook has to call it before it prints, since the dashboard would hide
/// the message.
pub fn restore_terminal() {
    // In the background, the terminal is the shell's, and changing it would stop this process.
    if !ACTIVE.swap(false, Ordering::SeqCst) || job_control::is_in_background() {
        return;
    }
    let mut out = output();
    // Errors are ignored, because the later steps are needed even if one fails. Raw mode goes
    // first: that step writes nothing, so it works on a frozen terminal too.
    let _ = terminal::disable_raw_mode();
    let _ = execute!(out, terminal::EndSynchronizedUpdate);
    let _ = execute!(out, DisableBracketedPaste);
    let _ = execute!(out, DisableMouseCapture);
    let _ = execute!(out, terminal::LeaveAlternateScreen, cursor::Show);
    let _ = out.flush();
}

/// Returns the width of the terminal in columns, or `None` if standard output isn't one.
pub fn terminal_columns() -> Option<usize> {
    io::stdout().is_terminal().then(|| size().ok()).flatten().map(|(columns, _)| columns.into())
}

fn size() -> io::Result<(u16, u16)> {
    let (columns, rows) = terminal::size()?;
    let columns = if columns == 0 { USUAL_COLUMNS } else { columns };
    let rows = if rows == 0 { USUAL_ROWS } else { rows };
    Ok((columns, rows))
}

/// Makes a running dashboard set up the terminal again. Call it after SIGCONT. Without it, the
/// dashboard notices only if it was stopped for a few seconds.
pub fn resume() {
    RESUMED.store(true, Ordering::SeqCst);
}

fn closed() -> io::Error {
    io::Error::new(io::ErrorKind::BrokenPipe, "the terminal was closed")
}

/// Replaces an I/O error with "the terminal was closed" if that is its cause.
///
/// Operations on a closed terminal fail with various errors. On Linux, they fail with EIO a moment
/// before standard input stops counting as a terminal.
fn explain(error: io::Error) -> io::Error {
    #[cfg(unix)]
    if rustix::io::Errno::from_io_error(&error) == Some(rustix::io::Errno::IO) {
        return closed();
    }
    if io::stdin().is_terminal() { error } else { closed() }
}

fn enter(has_mouse: bool) -> io::Result<()> {
    // The flag is set first, so that a partial setup is undone too.
    ACTIVE.store(true, Ordering::SeqCst);
    terminal::enable_raw_mode()?;
    let mut out = output();
    execute!(out, terminal::EnterAlternateScreen, EnableBracketedPaste, cursor::Hide)?;
    if has_mouse {
        execute!(out, EnableMouseCapture)?;
    }
    Ok(())
}

/// Runs the dashboard on the calling thread until the user quits, `should_stop` is set, or another
/// thread calls [`restore_terminal`].
///
/// `latest` returns a new snapshot, if there is one, without blocking. `on_command` receives the
/// commands of the user, [`PlaybackRequest::Quit`] last. `on_suspend` is called when the user
/// presses Ctrl-Z, with the terminal restored. It has to raise SIGTSTP and returns when the process
/// continues. If that is in the background, the dashboard waits until it is in the foreground.
///
/// Returns what the user has picked in place of this run, if `switching` allows that. The terminal
/// is then left as it is, for the next call, so that the shell doesn't flash by.
///
/// # Errors
/// If standard input or output is not a terminal, or if the terminal fails.
/// [`io::ErrorKind::BrokenPipe`] means that it was closed.
pub fn serve(
    options: Options,
    switching: Switching,
    mut latest: impl FnMut() -> Option<Arc<Snapshot>>,
    should_stop: &AtomicBool,
    mut on_command: impl FnMut(HostCommand),
    mut on_suspend: impl FnMut(),
) -> io::Result<Option<Choice>> {
    let program = Program {
        latest: &mut latest,
        should_stop,
        on_command: &mut on_command,
        on_suspend: &mut on_suspend,
    };
    open(options, switching, program)
}

fn open(
    options: Options,
    switching: Switching,
    program: Program<'_>,
) -> io::Result<Option<Choice>> {
    if !io::stdout().is_terminal() || !io::stdin().is_terminal() {
        return Err(io::Error::new(
            io::ErrorKind::Unsupported,
            "the dashboard needs a terminal, but standard input or output is not one",
        ));
    }
    // Colors are forced, because crossterm would drop them under NO_COLOR even if the user has
    // chosen a theme. Without that choice, NO_COLOR selects the mono theme.
    if options.theme != ThemeName::Mono {
        force_color_output(true);
    }
    let result = Dashboard::open(options, switching, program).and_then(Dashboard::run);
    // If the user has picked another run, the terminal stays set up for that run's dashboard.
    if !matches!(result, Ok(Some(_))) {
        restore_terminal();
    }
    result.map_err(explain)
}

/// The callbacks and the stop flag of the program that runs the dashboard. [`serve`] describes the
/// fields.
struct Program<'a> {
    latest: &'a mut dyn FnMut() -> Option<Arc<Snapshot>>,
    should_stop: &'a AtomicBool,
    on_command: &'a mut dyn FnMut(HostCommand),
    on_suspend: &'a mut dyn FnMut(),
}

/// The event loop that runs an [`App`] on the terminal.
struct Dashboard<'a> {
    app: App,
    program: Program<'a>,
    screen: Terminal<CrosstermBackend<Box<dyn Write>>>,
    size: (u16, u16),
    has_mouse: bool,
    /// The terminal's color depth, if the theme adapts to its background.
    adaptive_colors: Option<ColorDepth>,
    keyboard: Keyboard,
    /// The user inputs that have been read but not yet handled.
    inputs: Vec<Input>,
    needs_redraw: bool,
    /// The minimum time between drawing two frames.
    frame_time: Duration,
    last_frame: Option<Instant>,
    last_input: Instant,
    last_animation: Instant,
}

impl Drop for Dashboard<'_> {
    /// Detaches the [`Terminal`] from the output before it is dropped.
    ///
    /// Dropping a `Terminal` would otherwise show the cursor, which is the job of
    /// `restore_terminal`. If showing the cursor fails, ratatui prints an error, and that panics
    /// when standard error is the closed terminal.
    fn drop(&mut self) {
        *self.screen.backend_mut() = CrosstermBackend::new(Box::new(io::sink()));
    }
}

impl<'a> Dashboard<'a> {
    fn open(options: Options, switching: Switching, program: Program<'a>) -> io::Result<Self> {
        if !ACTIVE.load(Ordering::SeqCst) {
            enter(options.mouse)?;
        }
        let mut keyboard = Keyboard::new();
        let inputs =
            if background::ask(&options)? { keyboard.await_background()? } else { Vec::new() };
        let adapts_theme =
            options.theme == ThemeName::Default && options.colors != ColorDepth::Sixteen;
        let out: Box<dyn Write> = Box::new(output());
        // The viewport is fixed, because ratatui would otherwise ask for the size itself, and take
        // 0x0 literally.
        let viewport = Viewport::Fixed(Rect::ZERO);

        let mut dashboard = Self {
            program,
            screen: Terminal::with_options(
                CrosstermBackend::new(out),
                TerminalOptions { viewport },
            )?,
            size: CLEAR,
            has_mouse: options.mouse,
            adaptive_colors: adapts_theme.then_some(options.colors),
            keyboard,
            inputs,
            needs_redraw: true,
            frame_time: Duration::from_secs(1) / options.frame_rate.max(1),
            last_frame: None,
            last_input: Instant::now(),
            last_animation: Instant::now(),
            app: App::new(options),
        };
        dashboard.app.set_switching(switching);
        Ok(dashboard)
    }

    fn run(mut self) -> io::Result<Option<Choice>> {
        while ACTIVE.load(Ordering::SeqCst) && !self.program.should_stop.load(Ordering::Relaxed) {
            self.update();
            if RESUMED.swap(false, Ordering::SeqCst) && self.return_to_terminal()?.is_break() {
                break;
            }
            self.draw_if_due()?;

            self.await_inputs()?;
            self.pass_time();
            for input in std::mem::take(&mut self.inputs) {
                for input in keyboard::meaning_of(input, &self.app) {
                    if self.handle(&input)?.is_break() {
                        return Ok(None);
                    }
                }
                if let Some(choice) = self.app.choice() {
                    // A last frame is drawn, which stays until the next run has a dashboard.
                    self.draw()?;
                    return Ok(Some(choice));
                }
            }
        }
        Ok(None)
    }

    /// Advances the app's animations and sends any command that has become due.
    ///
    /// It is called after each wait for input, so that the app knows when a key was pressed, and
    /// time that passed before a new snapshot arrived isn't attributed to that snapshot.
    fn pass_time(&mut self) {
        if self.last_animation.elapsed() >= ANIMATION_FRAME {
            self.needs_redraw |= self.app.animate(self.last_animation.elapsed());
            self.last_animation = Instant::now();
        }
        if let Some(command) = self.app.due_command() {
            (self.program.on_command)(command);
        }
    }

    /// Passes the app the changes that don't come from user input: the latest snapshot, and the
    /// terminal's background color.
    fn update(&mut self) {
        if let Some(snapshot) = (self.program.latest)() {
            self.needs_redraw |= self.app.set_run_snapshot(snapshot);
        }

        if let Some(background) = self.keyboard.take_background()
            && let Some(colors) = self.adaptive_colors
        {
            self.app.set_background(background, colors);
            self.needs_redraw = true;
        }
    }

    /// Sets the terminal up again after the process was suspended. Returns `Break` if the run ends
    /// while the process is in the background.
    fn return_to_terminal(&mut self) -> io::Result<ControlFlow<()>> {
        if !job_control::wait_for_foreground(self.program.should_stop) {
            return Ok(ControlFlow::Break(()));
        }
        RESUMED.store(false, Ordering::SeqCst);

        // The terminal is restored first, because crossterm enables raw mode only if it was
        // disabled before.
        restore_terminal();
        enter(self.has_mouse)?;
        self.size = CLEAR;
        Ok(ControlFlow::Continue(()))
    }

    fn draw_if_due(&mut self) -> io::Result<()> {
        let size = size()?;
        if size != self.size {
            self.size = size;
            // A resize counts as input, so that the size is polled more often while the user drags
            // the window's edge.
            self.last_input = Instant::now();
            self.screen.resize(Rect::new(0, 0, size.0, size.1))?;
            self.needs_redraw = true;
        }
        if !self.needs_redraw || !self.until_next_frame().is_zero() {
            return Ok(());
        }
        self.draw()
    }

    fn draw(&mut self) -> io::Result<()> {
        // A synchronized update shows the frame only when it is complete. The cursor is hidden for
        // terminals without that feature, where it would be seen moving.
        queue!(output(), terminal::BeginSynchronizedUpdate, cursor::Hide)?;
        self.screen.draw(|frame| {
            if let Some(position) = self.app.draw_without_cursor(frame.area(), frame.buffer_mut()) {
                frame.set_cursor_position(position);
            }
        })?;
        execute!(output(), terminal::EndSynchronizedUpdate)?;
        self.last_frame = Some(Instant::now());
        self.needs_redraw = false;
        Ok(())
    }

    fn until_next_frame(&self) -> Duration {
        self.last_frame
            .map_or(Duration::ZERO, |last| self.frame_time.saturating_sub(last.elapsed()))
    }

    /// Waits for user input until the next frame, animation step or poll is due.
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
        self.inputs.extend(self.keyboard.read(wait)?);
        if start.elapsed() > wait + SUSPENDED {
            resume();
        }
        Ok(())
    }

    /// Passes an input to the app, and forwards any resulting command to the host program and any
    /// copied text to the clipboard. Returns `Break` if the dashboard has to end.
    fn handle(&mut self, input: &Input) -> io::Result<ControlFlow<()>> {
        self.last_input = Instant::now();
        self.needs_redraw = true;
        if self.app.is_suspend(input) {
            restore_terminal();
            (self.program.on_suspend)();
            return self.return_to_terminal();
        }
        if self.app.is_for_terminal(input, Action::Redraw) {
            self.size = CLEAR;
        }

        if let Some(command) = self.app.command_for(input) {
            let quits = command == HostCommand::Playback(PlaybackRequest::Quit);
            (self.program.on_command)(command);
            if quits {
                return Ok(ControlFlow::Break(()));
            }
        }
        if let Some(text) = self.app.copied.take() {
            clipboard::copy(text)?;
        }
        Ok(ControlFlow::Continue(()))
    }
}
