//! Recordings: runs as files of JSON lines, which can be replayed. The comment at the top of
//! `format.rs` specifies the format.
//!
//! The [`Recorder`] writes on its own thread, so that no node waits for the disk. The [`Player`]
//! folds the lines into the state of the run again, and seeks from checkpoints of that state.
//! [`shiviz`] exports a recording with vector clocks.

pub mod destination;
mod format;
mod index;
mod large_lines;
pub mod limits;
mod player;
mod reader;
mod recorder;
pub mod shiviz;

pub use format::{RecordingError, peek};
pub use player::Player;
pub use reader::Reader;
pub use recorder::Recorder;
