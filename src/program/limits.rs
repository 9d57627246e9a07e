//! What the program of a protocol may do. A correct one stays far below these limits, and one with
//! an endless loop reaches them in seconds.

use std::time::Duration;

/// Time for the answer to an event.
pub(crate) const ANSWER: Duration = Duration::from_secs(5);

/// The same for the first event, before which an interpreter starts.
pub(crate) const FIRST_ANSWER: Duration = Duration::from_secs(10);

/// Time for a program to exit after its input has closed.
pub(crate) const EXIT: Duration = Duration::from_secs(1);

/// How much later than its program a node may notice a signal that both have received.
pub(crate) const SAME_SIGNAL: Duration = Duration::from_secs(1);

/// Actions for one event.
pub(crate) const ACTIONS: usize = 10_000;

/// Bytes of a line: the longest data of a message, with room for escapes.
pub(crate) const MAX_LINE: usize = 256 << 10;

/// Bytes of standard error for one event.
pub(crate) const MAX_STDERR: u64 = 1 << 20;

/// Lines at the end of standard error that the message about a failure has: enough for a traceback.
pub(crate) const SHOWN_LINES: usize = 30;

/// Waiting timers of a node.
pub(crate) const TIMERS: usize = 10_000;

/// Range of a timer. With no delay at all, timers that set timers would stop the time.
pub(crate) const TIMER_RANGE: (Duration, Duration) =
    (Duration::from_millis(1), Duration::from_secs(365 * 86_400));

/// Messages that a node sends in one second of the run.
pub(crate) const MESSAGES_PER_SECOND: u64 = 5_000;

/// Bytes of the name of a protocol or of a kind of messages, as the wire allows.
pub(crate) const MAX_NAME: usize = rumormill_node::wire::limits::MAX_TEXT;

/// Different warnings about the programs of a command. One that prints a number in each would
/// otherwise bury the result.
pub(crate) const WARNINGS: usize = 20;
