//! Writes output files by atomic replacement. If a write fails, as on a full disk, the earlier file
//! stays as it was.

use super::stream::Stream;
use rumormill_node::store::directory::sync_file;
use rumormill_node::util::escape_unprintable;
use rumormill_scenario::recording::destination;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// An open file or stream.
pub(crate) type Output = Box<dyn Write + Send>;

/// Writes a file, or to a device or a pipe. Control characters are escaped as on standard output,
/// because a terminal may show it.
pub(crate) fn write(path: &Path, text: impl AsRef<str>) -> io::Result<()> {
    write_with(path, |file| write_text(file, text.as_ref())).map(drop)
}

/// Writes text to an open output, with its control characters escaped.
pub(super) fn write_text(out: &mut dyn Write, text: &str) -> io::Result<()> {
    unless_closed(out.write_all(escape_unprintable(text).as_bytes()))
}

/// Writes a file, a device or a pipe through the callback `write`. Returns the open output, to
/// which more can be appended.
pub(crate) fn write_with(
    path: &Path,
    write: impl FnOnce(&mut dyn Write) -> io::Result<()>,
) -> io::Result<Output> {
    if destination::is_stream(path) {
        let mut stream = Stream::open(path)?;
        write(&mut stream)?;
        return Ok(Box::new(stream));
    }
    Ok(Box::new(write_file(path, |file| write(file))?))
}

fn write_file(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<File> {
    if path.is_file() {
        match Replacement::new(path) {
            // If the file is writable but its directory isn't, the file is overwritten in place.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
            new => return new?.finish(write),
        }
    }
    let is_new = path.symlink_metadata().is_err();
    let written = File::create(path).and_then(|mut file| write(&mut file).map(|()| file));
    if written.is_err() && is_new {
        // A new file that is incomplete is of no use, and is removed.
        let _ = std::fs::remove_file(path);
    }
    written
}

/// Turns a broken pipe error into success, because the reader wants no more.
pub(crate) fn unless_closed(written: io::Result<()>) -> io::Result<()> {
    written.or_else(|error| if super::is_lost(&error) { Err(error) } else { Ok(()) })
}

/// Atomically replaces an existing file with what `write` writes, and returns the new file.
pub(crate) fn replace(
    path: &Path,
    write: impl FnOnce(&mut File) -> io::Result<()>,
) -> io::Result<File> {
    Replacement::new(path)?.finish(write)
}

/// Returns the directory that contains `path`, which is `.` for a bare name.
pub(super) fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.is_empty()).unwrap_or(Path::new("."))
}

/// A temporary file that is renamed over an existing one once it is complete.
struct Replacement {
    path: PathBuf,
    file: NamedTempFile,
}

impl Replacement {
    fn new(path: &Path) -> io::Result<Self> {
        // Replace the target of a symbolic link, not the link.
        let path = path.canonicalize()?;
        let file = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        file.as_file().set_permissions(path.metadata()?.permissions())?;
        Ok(Self { path, file })
    }

    fn finish(mut self, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<File> {
        write(self.file.as_file_mut())?;
        sync_file(self.file.as_file())?;
        Ok(self.file.persist(self.path)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn earlier_file_stays_if_writing_fails() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("report.json");
        write(&path, "one").unwrap();
        write(&path, "two").unwrap();
        let full = |file: &mut File| file.write_all(b"thr").and(Err(ErrorKind::StorageFull.into()));
        assert_eq!(replace(&path, full).unwrap_err().kind(), ErrorKind::StorageFull);
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "two");
        assert_eq!(
            std::fs::read_dir(directory.path()).unwrap().count(),
            1,
            "there are no temporary files"
        );
    }
}
