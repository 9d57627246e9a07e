//! Files that replace earlier ones. If that fails, as on a full disk, the earlier one stays as it was.

use rumormill_node::util::escape_unprintable;
use std::fs::File;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use tempfile::NamedTempFile;

/// Writes a file, or to a device or a pipe. Control characters are escaped as on standard output, because a terminal may show it.
pub fn write(path: &Path, text: impl AsRef<str>) -> io::Result<()> {
    write_with(path, |file| file.write_all(escape_unprintable(text.as_ref()).as_bytes()))
}

/// The same with a function that writes.
pub fn write_with(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<()> {
    if path.is_file() {
        match Replacement::new(path) {
            // Only the file can be written, not its directory.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
            new => return new?.finish(write).map(drop),
        }
    }
    let is_new = !path.exists();
    let written = File::create(path).and_then(|mut file| write(&mut file));
    if written.is_err() && is_new {
        // A part of a report is of no use.
        let _ = std::fs::remove_file(path);
    }
    written
}

/// Replaces an existing file. Returns the new one.
pub fn replace(path: &Path, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<File> {
    Replacement::new(path)?.finish(write)
}

/// A new file that gets its name once it is complete.
struct Replacement {
    path: PathBuf,
    file: NamedTempFile,
}

impl Replacement {
    fn new(path: &Path) -> io::Result<Self> {
        // A link stays one.
        let path = path.canonicalize()?;
        let file = NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        file.as_file().set_permissions(path.metadata()?.permissions())?;
        Ok(Self { path, file })
    }

    fn finish(mut self, write: impl FnOnce(&mut File) -> io::Result<()>) -> io::Result<File> {
        write(self.file.as_file_mut())?;
        self.file.as_file().sync_all()?;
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
        assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1, "there are no temporary files");
    }
}
