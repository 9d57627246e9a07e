//! The shutdown of a run: triggered by a signal, the dashboard, a closed pipe or a timeout, and
//! observed by all threads.

use crate::output::{stream, write_stderr};
use rumormill_scenario::preset::gallery::Choice;
use std::panic::PanicHookInfo;
use std::process::ExitCode;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tokio::sync::watch;

/// Why a run ends. The first reason counts, except that a pending switch of presets is cancelled by
/// any later reason other than `TimeUp`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ShutdownReason {
    /// Ctrl-C, another signal, or `rumormill stop`.
    Signal,
    /// The user quit the dashboard.
    Quit,
    /// The user has picked another preset or lesson to run.
    Switch(Choice),
    /// The reader of standard output has closed the pipe.
    OutputClosed,
    TimeUp,
    DashboardFailed,
    /// A thread or task panicked, and the panic hook has printed the message.
    Panic,
    /// The program of a protocol has failed.
    ProgramFailed,
}

impl ShutdownReason {
    pub(crate) fn exit_code(self) -> ExitCode {
        if matches!(self, Self::DashboardFailed | Self::Panic | Self::ProgramFailed) {
            ExitCode::FAILURE
        } else {
            ExitCode::SUCCESS
        }
    }
}

/// A handle to trigger the shutdown and to wait for it.
#[derive(Clone)]
pub(crate) struct Shutdown {
    reason: watch::Sender<Option<ShutdownReason>>,
    /// Set once the shutdown is triggered, for threads that poll.
    pub flag: Arc<AtomicBool>,
    failure: Arc<OnceLock<String>>,
    earlier_runs: Arc<AtomicU64>,
}

impl Shutdown {
    pub(crate) fn new() -> Self {
        Self {
            reason: watch::Sender::new(None),
            flag: Arc::default(),
            failure: Arc::default(),
            earlier_runs: Arc::default(),
        }
    }

    pub(crate) fn trigger(&self, reason: ShutdownReason) {
        // Start the grace period even if this isn't the first reason, because a run that is over
        // may still be waiting for its reader.
        if matches!(
            reason,
            ShutdownReason::Signal | ShutdownReason::Quit | ShutdownReason::DashboardFailed
        ) {
            stream::begin_grace_period();
        }
        self.reason.send_modify(|current| {
            // Any later reason cancels a switch of presets, except `TimeUp`: a run that reaches its
            // end while the user leaves it shouldn't end the program.
            let calls_off_switch = matches!(current, Some(ShutdownReason::Switch(_)))
                && reason != ShutdownReason::TimeUp;
            if current.is_none() || calls_off_switch {
                *current = Some(reason);
            }
            self.flag.store(true, Ordering::Release);
        });
    }

    /// If the run has ended for a switch of presets, returns what to run next, and resets the
    /// shutdown so that it can be triggered again.
    pub(crate) fn begin_next_run(&self) -> Option<Choice> {
        let mut next = None;
        self.reason.send_modify(|current| {
            if let Some(ShutdownReason::Switch(choice)) = *current {
                next = Some(choice);
                *current = None;
                self.flag.store(false, Ordering::Release);
                self.earlier_runs.fetch_add(1, Ordering::Relaxed);
            }
        });
        next
    }

    /// Returns how many times the user has switched presets so far. A thread that outlives a
    /// shutdown uses this to notice that its own run is gone.
    pub(crate) fn earlier_runs(&self) -> u64 {
        self.earlier_runs.load(Ordering::Relaxed)
    }

    /// Triggers the shutdown because of an error, whose cause is one line.
    pub(crate) fn fail(&self, reason: ShutdownReason, cause: String) {
        self.failure.get_or_init(|| cause);
        self.trigger(reason);
    }

    /// Returns the cause of the first error, if there was one.
    pub(crate) fn failure(&self) -> Option<&str> {
        self.failure.get().map(String::as_str)
    }

    pub(crate) fn is_triggered(&self) -> bool {
        self.flag.load(Ordering::Acquire)
    }

    pub(crate) fn reason(&self) -> Option<ShutdownReason> {
        *self.reason.borrow()
    }

    pub(crate) async fn wait(&self) -> ShutdownReason {
        let mut reason = self.reason.subscribe();
        // The sender lives as long as `self`, so this cannot fail.
        match reason.wait_for(Option::is_some).await.map(|reason| *reason) {
            Ok(Some(reason)) => reason,
            _ => std::future::pending().await,
        }
    }
}

/// Makes a panic end the run, which would continue incompletely otherwise. A panic that is caught
/// is only logged.
pub(crate) fn install_panic_hook(shutdown: Shutdown) {
    std::panic::set_hook(Box::new(move |info| {
        if rumormill_node::util::is_panic_caught() {
            return tracing::error!("caught a panic: {}", describe(info));
        }
        shutdown.fail(ShutdownReason::Panic, format!("panic: {}", describe(info)));
        rumormill_ui::terminal::restore_terminal();
        write_stderr(format_args!(
            "error: rumormill panicked ({}). This is a bug: please report it, with what you did, \
             as CONTRIBUTING.md describes",
            describe(info)
        ));
        if std::env::var_os("RUST_BACKTRACE").is_some_and(|value| value != "0") {
            write_stderr(format_args!("{}", std::backtrace::Backtrace::force_capture()));
        }
    }));
}

/// Formats a panic's message and source location.
fn describe(info: &PanicHookInfo<'_>) -> String {
    let message = info.payload_as_str().unwrap_or("no message");
    let location = info
        .location()
        .map(|location| format!(" at {}:{}", location.file(), location.line()))
        .unwrap_or_default();
    format!("{message}{location}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rumormill_node::util::catch_panic;

    #[tokio::test]
    async fn first_reason_counts() {
        let shutdown = Shutdown::new();
        assert!(!shutdown.is_triggered());
        shutdown.trigger(ShutdownReason::Quit);
        shutdown.clone().trigger(ShutdownReason::Signal);
        assert!(shutdown.is_triggered());
        assert_eq!(shutdown.wait().await, ShutdownReason::Quit);
    }

    #[test]
    fn signal_during_a_switch_ends_the_program() {
        let switch = ShutdownReason::Switch(Choice::Lesson(1));
        let shutdown = Shutdown::new();
        shutdown.trigger(switch);
        shutdown.trigger(ShutdownReason::TimeUp);
        assert_eq!(shutdown.begin_next_run(), Some(Choice::Lesson(1)));
        assert!(!shutdown.is_triggered());

        shutdown.trigger(switch);
        shutdown.trigger(ShutdownReason::Signal);
        assert_eq!(shutdown.begin_next_run(), None);
        assert_eq!(shutdown.reason(), Some(ShutdownReason::Signal));
    }

    /// Runs the test below in its own process, because the hook is global and other tests panic on
    /// purpose.
    #[test]
    fn uncaught_panic_ends_the_run() {
        let program = std::env::args_os().next().unwrap();
        let arguments =
            ["shutdown::tests::hook_in_own_process", "--exact", "--ignored", "--nocapture"];
        let output = std::process::Command::new(program).args(arguments).output().unwrap();
        let (out, err) =
            (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
        assert!(output.status.success() && out.contains("1 passed"), "{out}{err}");
        assert_eq!(err.matches("rumormill panicked").count(), 1, "{err}");
        assert!(err.contains("not caught") && !err.contains("caught in time"), "{err}");
    }

    #[test]
    #[ignore = "run by uncaught_panic_ends_the_run"]
    fn hook_in_own_process() {
        let shutdown = Shutdown::new();
        install_panic_hook(shutdown.clone());
        assert_eq!(catch_panic(|| panic!("caught in time")), None::<()>);
        assert_eq!(shutdown.reason(), None);
        assert!(std::thread::spawn(|| panic!("not caught")).join().is_err());
        assert_eq!(shutdown.reason(), Some(ShutdownReason::Panic));
    }
}
