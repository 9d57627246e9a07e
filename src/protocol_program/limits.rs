//! What the program of a protocol may do. A correct one stays far below these limits, and one with
//! an endless loop reaches them in seconds.

use std::time::Duration;

/// The timeout for a protocol program to answer an event.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);

/// The timeout for a protocol program to answer its first event, which includes starting its
/// interpreter.
pub(crate) const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// The time that a program gets to exit after its input has closed.
pub(crate) const EXIT_TIMEOUT: Duration = Duration::from_secs(1);

/// How much later than its protocol program a node may notice a signal that was sent to both
/// processes.
pub(crate) const SIGNAL_GRACE: Duration = Duration::from_secs(1);

/// The most actions that a program may print for one event.
pub(crate) const MAX_ACTIONS: usize = 10_000;

/// The longest line that a program may print, in bytes. It fits the longest data of a message, with
/// room for escapes.
pub(crate) const MAX_LINE: usize = 256 << 10;

/// The most bytes that a program may write to standard error for one event.
pub(crate) const MAX_STDERR: u64 = 1 << 20;

/// The number of lines from the end of a program's standard error that a failure message shows,
/// which is enough for a traceback.
pub(crate) const SHOWN_LINES: usize = 30;

/// The most pending timers that a program may have on one node.
pub(crate) const MAX_TIMERS: usize = 10_000;

/// The shortest and the longest delay of a program's timer. With no delay at all, timers that set
/// timers would keep time from advancing.
pub(crate) const TIMER_RANGE: (Duration, Duration) =
    (Duration::from_millis(1), Duration::from_secs(365 * 86_400));

/// The most messages that a program may send from one node in one second of the run.
pub(crate) const MESSAGES_PER_SECOND: u64 = 5_000;

/// The longest name of a protocol or of a kind of message that the wire format allows, in bytes.
pub(crate) const MAX_NAME: usize = rumormill_node::wire::limits::MAX_TEXT;

/// The most distinct warnings that a command gives about its programs. A program that prints a
/// number in each would otherwise bury the result.
pub(crate) const MAX_WARNINGS: usize = 20;
