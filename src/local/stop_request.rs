//! How `rumormill stop` asks a node or a cluster to shut down.
//!
//! The request is a file in the directory that the process has locked. Unlike a signal, that works
//! on every system and can't reach another process by mistake. Unlike an RPC method, it needs no
//! server, and only those who may write there can use it.
//!
//! 1. The command creates [`STOP_FILE`], and keeps it open.
//! 2. The process locks the file, writes [`NOT_SAVED`] into it, removes it, and shuts down.
//! 3. After its last write, it empties the file, or writes the reason why something isn't saved.
//! 4. The system releases the lock when the process ends, along with its ports. The command waits
//!    for that.
//!
//! A process also takes requests in its directory on the list of running servers, because it may
//! have no data directory, or lose it.

use crate::error::CliError;
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::util::lock;
use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;
use std::time::Duration;

pub(crate) const STOP_FILE: &str = "stop-request";
const POLL: Duration = Duration::from_millis(200);
/// The provisional answer to a stop request, which remains if the process is killed before it has
/// saved everything.
const NOT_SAVED: &str = "its process ended while it was saving";

/// The stop requests that this process has accepted. They are never dropped, because their locks
/// have to outlast everything else that the process holds.
static ACCEPTED: Mutex<Accepted> =
    Mutex::new(Accepted { requests: Vec::new(), unsaved: None, has_finished: false });

struct Accepted {
    requests: Vec<File>,
    /// The first error that kept the process from saving something, if any.
    unsaved: Option<String>,
    /// Whether the process has made its last write.
    has_finished: bool,
}

impl Accepted {
    /// Writes the current answer into a stop request's file. A full disk may have no room for the
    /// text, but setting the length needs none, and shows that there is an answer.
    fn answer(&self, mut request: &File) {
        let default = if self.has_finished { "" } else { NOT_SAVED };
        let answer = self.unsaved.as_deref().unwrap_or(default);
        let _ = request.set_len(answer.len() as u64);
        let _ = request.rewind().and_then(|()| request.write_all(answer.as_bytes()));
    }
}

/// Starts polling for stop requests in a directory that this process has locked, until the process
/// ends.
pub(crate) fn listen(directory: &Path, shutdown: Shutdown) -> Result<(), CliError> {
    let failed = |error: io::Error| {
        CliError::Runtime(format!("cannot open {}: {error}", directory.display()))
    };
    let inbox = Inbox::open(directory).map_err(failed)?;
    // Discard an existing request, which was meant for an earlier run.
    let _ = inbox.remove_request();
    poll(Box::new(move || accept(&inbox)), shutdown)
}

/// Starts polling for stop requests in this process's directory in the list of running servers.
/// `listing` returns that directory, which changes if it is deleted.
pub(crate) fn listen_in_list(
    listing: Box<dyn Fn() -> Option<PathBuf> + Send>,
    shutdown: Shutdown,
) -> Result<(), CliError> {
    let accept_listed = move || {
        let directory = listing().ok_or(io::ErrorKind::NotFound)?;
        accept(&Inbox::open(&directory)?)
    };
    poll(Box::new(accept_listed), shutdown)
}

/// Records that something couldn't be saved, so that `rumormill stop` fails with this reason.
pub(crate) fn note_unsaved(reason: String) {
    lock(&ACCEPTED).unsaved.get_or_insert(reason);
}

/// Writes the final answer to all stop requests. Call it after the last write of the process.
pub(crate) fn finish() {
    let mut accepted = lock(&ACCEPTED);
    accepted.has_finished = true;
    for request in &accepted.requests {
        accepted.answer(request);
    }
}

/// Starts a thread that calls `accept` at intervals, and triggers the shutdown when that succeeds.
/// The thread ends when the user switches to another run.
fn poll(
    accept: Box<dyn Fn() -> io::Result<()> + Send>,
    shutdown: Shutdown,
) -> Result<(), CliError> {
    let run = shutdown.earlier_runs();
    let listen = move || {
        while shutdown.earlier_runs() == run {
            std::thread::sleep(POLL);
            if accept().is_ok() {
                shutdown.trigger(ShutdownReason::Signal);
            }
        }
    };
    std::thread::Builder::new()
        .name("stop requests".to_owned())
        .spawn(listen)
        .map_err(CliError::thread)?;
    Ok(())
}

/// Accepts the stop request in a directory, or fails if there is none. A request counts even if it
/// can't be opened or locked; the command then waits for the lock of the directory instead.
fn accept(inbox: &Inbox) -> io::Result<()> {
    let request = match inbox.open_request() {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            return inbox.remove_request();
        }
        request => request?,
    };
    let _ = request.lock();

    // Write the answer before removing the request, because the command treats a removed request as
    // accepted.
    let mut accepted = lock(&ACCEPTED);
    accepted.answer(&request);
    inbox.remove_request()?;
    accepted.requests.push(request);
    Ok(())
}

/// The directory in which stop requests appear. It is kept open, because after a rename its path
/// may lead to that of another process.
#[cfg(unix)]
struct Inbox(File);

#[cfg(unix)]
impl Inbox {
    fn open(directory: &Path) -> io::Result<Self> {
        File::open(directory).map(Self)
    }

    fn open_request(&self) -> io::Result<File> {
        use rustix::fs::{Mode, OFlags, openat};
        let flags = OFlags::RDWR | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        Ok(openat(&self.0, STOP_FILE, flags, Mode::empty())?.into())
    }

    fn remove_request(&self) -> io::Result<()> {
        Ok(rustix::fs::unlinkat(&self.0, STOP_FILE, rustix::fs::AtFlags::empty())?)
    }
}

/// The path at which a stop request appears. It stays valid, because Windows doesn't rename a
/// directory in which a process has open files.
#[cfg(not(unix))]
struct Inbox(PathBuf);

#[cfg(not(unix))]
impl Inbox {
    fn open(directory: &Path) -> io::Result<Self> {
        Ok(Self(std::path::absolute(directory)?.join(STOP_FILE)))
    }

    fn open_request(&self) -> io::Result<File> {
        File::options().read(true).write(true).open(&self.0)
    }

    fn remove_request(&self) -> io::Result<()> {
        std::fs::remove_file(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_says_not_saved_from_its_acceptance_to_the_last_write() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join(STOP_FILE);
        let request = File::create_new(&path).unwrap();

        accept(&Inbox::open(directory.path()).unwrap()).unwrap();
        assert!(!path.exists());
        assert_eq!(request.metadata().unwrap().len(), NOT_SAVED.len() as u64);

        finish();
        assert_eq!(request.metadata().unwrap().len(), 0);
    }
}
