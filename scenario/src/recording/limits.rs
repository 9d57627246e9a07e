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
/// Longest line that is held in memory whole: twice the history of a busy node.
pub(super) const WHOLE_LINE_BYTES: usize = 4 << 20;
/// The same for the header, which can't be skipped. With the names, roles and places of 20,000
/// nodes, it takes about 2 MB.
pub(super) const HEADER_BYTES: usize = 16 << 20;
/// Values that are parsed at once, each of which takes about 100 bytes meanwhile. The header of
/// 20,000 nodes has up to 240,000.
pub(super) const LINE_VALUES: usize = 400_000;
/// A list or an object counts as this many values, because it reserves room for more.
pub(super) const CONTAINER_VALUES: usize = 3;
/// Bytes of a text that the player keeps: more than a screen shows. It holds thousands of them,
/// such as log lines.
pub(super) const TEXT_BYTES: usize = 16 << 10;
/// Bytes of lines that all checkpoints together may hold copies of, in a file of any size.
pub(super) const CHECKPOINT_BYTES: u64 = 8 << 20;
/// In a large file, they may hold one part in this many.
pub(super) const CHECKPOINT_SHARE: u64 = 32;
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
