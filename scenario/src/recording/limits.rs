//! Limits of recordings.

use std::time::Duration;

/// Version of the format. It rises when older files can no longer be played.
pub const VERSION: u32 = 3;
/// Lines queued for the writer: some seconds of a busy cluster, at most about 20 MiB.
pub const QUEUE_LINES: usize = 65_536;
/// Maximum time until an event is written.
pub const FLUSH_INTERVAL: Duration = Duration::from_millis(200);
/// Bytes collected for one write.
pub const WRITE_BYTES: usize = 256 * 1_024;
/// Time that the end of a run waits for the last lines, in case the disk hangs.
pub const FINISH_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest line that is written or read. The conditions of a million links fit.
pub const MAX_LINE_BYTES: usize = 256 * 1_024 * 1_024;
/// Bytes read at a time.
pub const READ_BYTES: usize = 256 * 1_024;
/// Minimum number of lines between two checkpoints. They are replayed in a few milliseconds.
pub const CHECKPOINT_LINES: u64 = 2_048;
/// Lines replayed at a time during a seek: about ten milliseconds.
pub const SEEK_LINES: u64 = 4_096;
/// Nodes in all checkpoints together: 64 checkpoints of 64 nodes, or fewer of larger networks.
pub const CHECKPOINT_NODES: usize = 4_096;
/// Minimum and maximum number of checkpoints.
pub const CHECKPOINTS: (usize, usize) = (4, 64);
/// Maximum number of marks, as many as a wide screen can show.
pub const MARKS: usize = 256;
/// Marks of the same kind within this time are combined.
pub const MARK_GAP: Duration = Duration::from_secs(1);
