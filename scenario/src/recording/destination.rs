//! Opens the paths to which a run is written: new files, and streams.
//!
//! A stream is a pipe, a device, or a descriptor that the process has inherited, such as
//! `/dev/stdout`. It is never replaced, removed or read. Open it only once, because the reader of a
//! named pipe ends when the writer closes it.

use std::fs::File;
use std::io::{self, ErrorKind};
use std::path::Path;

/// Returns whether a path names a stream (a pipe, a device or an inherited descriptor) rather than
/// a regular file or directory.
pub fn is_stream(path: &Path) -> bool {
    descriptor(path).is_some()
        || path.metadata().is_ok_and(|metadata| !metadata.is_file() && !metadata.is_dir())
}

/// Opens `path` for writing if it is a stream, and otherwise creates a new file there.
///
/// # Errors
/// If a file with this name exists, or the path cannot be written.
pub fn open(path: &Path) -> io::Result<File> {
    match descriptor(path) {
        // Standard output and standard error are duplicated, not opened. A duplicate shares its
        // position in a redirected file with the printed lines, and a socket cannot be opened by
        // its name at all.
        #[cfg(unix)]
        Some(1) => std::os::fd::AsFd::as_fd(&io::stdout()).try_clone_to_owned().map(File::from),
        #[cfg(unix)]
        Some(2) => std::os::fd::AsFd::as_fd(&io::stderr()).try_clone_to_owned().map(File::from),
        _ if is_stream(path) => File::options().write(true).append(path.is_file()).open(path),
        _ => File::create_new(path).map_err(|error| match error.kind() {
            ErrorKind::AlreadyExists => {
                io::Error::new(error.kind(), "a file with this name exists; choose another name")
            }
            _ => error,
        }),
    }
}

/// Removes the file that [`open`] has created at `path`, after a failure has left nothing of use in
/// it. It would be in the way of the next try.
pub fn discard(path: &Path) {
    if !is_stream(path) {
        // The failure is reported, and matters more than an error here.
        let _ = std::fs::remove_file(path);
    }
}

/// Returns the file descriptor that a path such as `/dev/stdout` or `/dev/fd/3` names.
fn descriptor(path: &Path) -> Option<u32> {
    match path.to_str().filter(|_| cfg!(unix))? {
        "/dev/stdout" => Some(1),
        "/dev/stderr" => Some(2),
        path => path.strip_prefix("/dev/fd/").or(path.strip_prefix("/proc/self/fd/"))?.parse().ok(),
    }
}
