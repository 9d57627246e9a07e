//! Signals: the first one shuts down gracefully, the second one exits immediately.

use super::display::restore_terminal;
use super::start_runtime;
use crate::error::CliError;
use crate::shutdown::{Shutdown, ShutdownReason};
#[cfg(unix)]
use rumormill_node::util::lock;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering};
#[cfg(unix)]
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};
#[cfg(unix)]
use tokio::signal::unix::SignalKind;

/// How long it may take until SIGTSTP has stopped all threads. A process without a shell to resume
/// it is not stopped by the kernel; its dashboard returns after this time.
#[cfg(unix)]
const STOP_TIMEOUT: Duration = Duration::from_secs(1);

/// The window after a first signal in which further ones count as the same request: `timeout` sends
/// one to the process and one to its group.
const SAME_REQUEST: Duration = Duration::from_millis(100);

/// The number of SIGCONT signals so far.
#[cfg(unix)]
static RESUME_COUNT: (Mutex<u64>, Condvar) = (Mutex::new(0), Condvar::new());

/// Handles the signals that end a program, until the process ends.
///
/// They get a runtime of their own. Once a signal has had a handler, it's ignored without one, and
/// the last output can still block after a command has dropped its runtime. All runs of a process
/// share their shutdown, so only the first call has an effect.
pub(crate) fn listen(shutdown: Shutdown) -> Result<(), CliError> {
    static IS_LISTENING: AtomicBool = AtomicBool::new(false);
    if IS_LISTENING.swap(true, Ordering::Relaxed) {
        return Ok(());
    }

    let runtime = Box::leak(Box::new(start_runtime(1)?));
    let _context = runtime.enter();

    let first = OnceLock::new();
    handle_end_signals(move |number| {
        let now = Instant::now();
        let first = *first.get_or_init(|| now);
        if now.duration_since(first) < SAME_REQUEST {
            shutdown.trigger(ShutdownReason::Signal);
        } else {
            restore_terminal();
            crate::protocol_program::end_all();
            // The exit code that shells use for a signal.
            std::process::exit(128 + number);
        }
    })?;
    #[cfg(unix)]
    handle_signal(SignalKind::from_raw(rustix::process::Signal::CONT.as_raw()), || {
        *lock(&RESUME_COUNT.0) += 1;
        RESUME_COUNT.1.notify_all();
        // The terminal has to be set up again after a suspension.
        rumormill_ui::terminal::resume();
    })?;
    Ok(())
}

/// Handles only SIGTERM, for a child process: Ctrl-C reaches the parent too, which then stops its
/// children. Must be called within the runtime.
pub(crate) fn listen_as_child(shutdown: Shutdown) -> Result<(), CliError> {
    const SIGTERM: i32 = 15;
    handle_end_signals(move |number| {
        if number == SIGTERM {
            shutdown.trigger(ShutdownReason::Signal);
        }
    })
}

/// Stops this job until the shell resumes it. The dashboard restores the terminal before and sets
/// it up after. The signal goes to the whole process group, as Ctrl-Z in a terminal does: under
/// `cargo run` the shell waits for cargo. Does nothing without job control.
pub(crate) fn suspend() {
    #[cfg(unix)]
    {
        let (count, resumed) = &RESUME_COUNT;
        let guard = lock(count);
        let before = *guard;
        if rustix::process::kill_current_process_group(rustix::process::Signal::TSTP).is_ok() {
            // Wait for SIGCONT. The signal stops one thread after the other, and this one mustn't
            // set up the terminal again before it has been stopped too.
            drop(resumed.wait_timeout_while(guard, STOP_TIMEOUT, |count| *count == before));
        }
    }
}

/// Calls the handler with the number of each signal that ends a program.
#[cfg(unix)]
fn handle_end_signals(handler: impl Fn(i32) + Send + Sync + 'static) -> Result<(), CliError> {
    let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate(), SignalKind::quit()];
    if !ignores_hang_up() {
        kinds.push(SignalKind::hangup());
    }
    let handler = Arc::new(handler);
    for kind in kinds {
        let handler = Arc::clone(&handler);
        handle_signal(kind, move || handler(kind.as_raw_value()))?;
    }
    Ok(())
}

#[cfg(unix)]
fn handle_signal(kind: SignalKind, handler: impl Fn() + Send + 'static) -> Result<(), CliError> {
    let listening = tokio::signal::unix::signal(kind);
    let mut signals = listening
        .map_err(|error| CliError::Runtime(format!("cannot listen for signals: {error}")))?;
    tokio::spawn(async move {
        while signals.recv().await.is_some() {
            handler();
        }
    });
    Ok(())
}

/// Returns whether this process was started with SIGHUP ignored, as `nohup` does. Linux reports it
/// in the lowest bit of a mask. Elsewhere only unsafe code could ask, so this tests whether a
/// child, which inherits the setting, survives the signal.
#[cfg(unix)]
fn ignores_hang_up() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    match status.lines().find_map(|line| line.strip_prefix("SigIgn:")) {
        Some(mask) => u64::from_str_radix(mask.trim(), 16).is_ok_and(|mask| mask & 1 == 1),
        None => std::process::Command::new("/bin/sh")
            .args(["-c", "kill -HUP $$"])
            .output()
            .is_ok_and(|child| child.status.success()),
    }
}

#[cfg(not(unix))]
fn handle_end_signals(handler: impl Fn(i32) + Send + 'static) -> Result<(), CliError> {
    const INTERRUPT: i32 = 2;
    tokio::spawn(async move {
        while tokio::signal::ctrl_c().await.is_ok() {
            handler(INTERRUPT);
        }
    });
    Ok(())
}
