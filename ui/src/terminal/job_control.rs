//! Lets a job run in the background. The terminal stops one that reads keys or changes its mode
//! there.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

/// The interval for checking whether this process is the foreground job again. A shell sends no
/// signal when it brings a running job to the foreground.
const POLL: Duration = Duration::from_millis(100);

/// Returns whether this process is the terminal's foreground job, or `None` if the terminal is
/// closed or has no job control.
fn is_in_foreground() -> Option<bool> {
    #[cfg(unix)]
    return rustix::termios::tcgetpgrp(std::io::stdout())
        .ok()
        .map(|group| group == rustix::process::getpgrp());
    #[cfg(not(unix))]
    None
}

pub(super) fn is_in_background() -> bool {
    is_in_foreground() == Some(false)
}

/// Blocks until this process is the foreground job, and returns false if `should_stop` is set
/// first. The wait continues even if the terminal closes, so the job outlives its terminal like one
/// that was started in the background.
pub(super) fn wait_for_foreground(should_stop: &AtomicBool) -> bool {
    if !is_in_background() {
        return true;
    }
    while is_in_foreground() != Some(true) {
        if should_stop.load(Ordering::Relaxed) {
            return false;
        }
        thread::sleep(POLL);
    }
    true
}
