//! The recording of a session, in a file or a stream.

use crate::local::stop_request;
use crate::output::report_lost_output;
use crate::output::stream::Stream;
use flate2::Compression;
use flate2::write::GzEncoder;
use rumormill_node::proto::Time;
use rumormill_scenario::recording::limits::FINISH_TIMEOUT;
use rumormill_scenario::recording::{Recorder, destination};
use rumormill_scenario::state::RunInfo;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

pub(super) struct Recording {
    pub recorder: Recorder,
    path: PathBuf,
    /// The timeout for writing the recording's last lines. It is unlimited for a pipe or device,
    /// whose writer decides by itself when to give up on the reader.
    timeout: Duration,
}

impl Recording {
    /// Starts a recording at `path`, which is gzipped if its name ends in `.gz`. `on_failure` gets
    /// a warning if it ends early.
    pub(super) fn create(
        path: &Path,
        run: &RunInfo,
        on_failure: impl FnOnce(&str) + Send + 'static,
    ) -> io::Result<Self> {
        let is_stream = destination::is_stream(path);
        let mut out: Box<dyn Write + Send> = if is_stream {
            Box::new(Stream::open(path)?)
        } else {
            Box::new(destination::open(path)?)
        };
        if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("gz")) {
            out = Box::new(GzEncoder::new(out, Compression::fast()));
        }

        let recorder = Recorder::new(out, path, run, on_failure)
            .inspect_err(|_| destination::discard(path))?;
        let timeout = if is_stream { Duration::MAX } else { FINISH_TIMEOUT };
        Ok(Self { recorder, path: path.to_owned(), timeout })
    }

    /// Closes and removes the recording of a run that couldn't start.
    pub(super) fn discard(self) {
        drop(self.recorder);
        destination::discard(&self.path);
    }

    pub(super) fn finish(self, end: Time) {
        if let Err(problem) = self.recorder.finish(end, self.timeout) {
            let reason = format!("the recording is incomplete: {problem}");
            stop_request::note_unsaved(reason.clone());
            report_lost_output(reason);
        }
    }
}
