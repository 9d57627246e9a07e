//! Limits of recordings.

use std::time::Duration;

/// The version of the recording format. It rises when older files can no longer be played.
pub const VERSION: u32 = 3;
/// The most lines queued for the recorder's writer thread: some seconds of a busy cluster, at most
/// about 20 MiB.
pub const QUEUE_LINES: usize = 65_536;
/// The longest that an event waits before it is written to the recording.
pub const FLUSH_INTERVAL: Duration = Duration::from_millis(200);
/// How many bytes the recorder buffers for one write.
pub(crate) const WRITE_BYTES: usize = 256 * 1_024;
/// How long the end of a run waits for the recording's last lines to be written, in case the disk
/// hangs.
pub const FINISH_TIMEOUT: Duration = Duration::from_secs(5);
/// The longest line of a recording that is written or read, in bytes. The conditions of a million
/// links fit.
pub const MAX_LINE_BYTES: usize = 256 * 1_024 * 1_024;
/// The longest line of a recording that is held in memory whole, in bytes: twice the history of a
/// busy node.
pub(super) const WHOLE_LINE_BYTES: usize = 4 << 20;
/// The longest header line of a recording, in bytes. Unlike other large lines, it can't be skipped.
/// With the names, roles and places of 20,000 nodes, it takes about 2 MB.
pub(super) const HEADER_BYTES: usize = 16 << 20;
/// The most JSON values of a line that are parsed at once. Each takes about 100 bytes of memory
/// during parsing. The header of a recording with 20,000 nodes has up to 240,000 values.
pub(super) const LINE_VALUES: usize = 400_000;
/// How many values a JSON list or object counts as toward a line's limit, because it reserves room
/// for more.
pub(super) const CONTAINER_VALUES: usize = 3;
/// The most bytes of a string that the player keeps, which is more than a screen shows. The player
/// holds thousands of strings, such as log lines.
pub(super) const TEXT_BYTES: usize = 16 << 10;
/// The total bytes of line data that a recording's seek checkpoints may always copy, however small
/// the file is.
pub(super) const CHECKPOINT_BYTES: u64 = 8 << 20;
/// Limits the line data that all seek checkpoints of a large recording may copy, in total, to the
/// file's size divided by this number.
pub(super) const CHECKPOINT_SHARE: u64 = 32;
/// How many bytes of a recording are read at a time.
pub(crate) const READ_BYTES: usize = 256 * 1_024;
/// The minimum number of lines between two seek checkpoints of a recording. That many lines are
/// replayed in a few milliseconds.
pub(crate) const CHECKPOINT_LINES: u64 = 2_048;
/// How many lines are replayed at a time during a seek, which takes about ten milliseconds.
pub(crate) const SEEK_LINES: u64 = 4_096;
/// The most node states in all seek checkpoints together: 64 checkpoints of 64 nodes, or fewer of
/// larger networks.
pub(crate) const CHECKPOINT_NODES: usize = 4_096;
/// The minimum and maximum number of seek checkpoints in a replay.
pub(crate) const CHECKPOINTS: (usize, usize) = (4, 64);
/// The most marks (notable moments to jump to) of a recording, which is as many as a wide screen
/// can show.
pub(crate) const MARKS: usize = 256;
/// The interval within which marks of the same kind on a replay's timeline are merged.
pub(crate) const MARK_GAP: Duration = Duration::from_secs(1);
