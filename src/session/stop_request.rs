//! How `rumormill stop` asks a node or a cluster to shut down.
//!
//! The request is a file in the directory that the process has locked. Unlike a signal, that works on every system and can't reach
//! another process by mistake. Unlike an RPC method, it needs no server, and only those who may write there can use it.
//!
//! 1. The command creates [`STOP_FILE`], and keeps it open.
//! 2. The process locks the file, removes it, and shuts down.
//! 3. If it can't save everything, it writes the reason into the file. Release 0.1.4 neither writes nor reads that.
//! 4. The system releases that lock when the process ends, along with its ports. The command waits for that.
//!
//! A process also takes requests in its directory on the list of running servers, because it may have no data directory, or lose it.

use crate::error::CliError;
use crate::rpc::RpcServer;
use crate::shutdown::{Reason, Shutdown};
use rumormill_node::util::lock;
use std::fs::File;
use std::io::{self, Seek, Write};
use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

pub(crate) const STOP_FILE: &str = "stop-request";
const POLL: Duration = Duration::from_millis(200);

/// It is never dropped, because the locks have to outlast everything else that the process holds.
static ACCEPTED: Mutex<Accepted> = Mutex::new(Accepted { requests: Vec::new(), answer: String::new() });

struct Accepted {
    requests: Vec<File>,
    /// Empty unless something isn't saved.
    answer: String,
}

/// Takes requests in a directory that this process has locked, until the process ends.
pub(crate) fn listen(directory: &Path, shutdown: Shutdown) -> Result<(), CliError> {
    let failed = |error: io::Error| CliError::Runtime(format!("cannot open {}: {error}", directory.display()));
    let inbox = Inbox::open(directory).map_err(failed)?;
    // One that is there already was meant for an earlier run.
    let _ = inbox.remove_request();
    poll(Box::new(move || accept(&inbox)), shutdown)
}

/// The same in the directory that a server has on the list.
pub(crate) fn listen_beside(server: Option<&RpcServer>, shutdown: Shutdown) -> Result<(), CliError> {
    let Some(listing) = server.map(RpcServer::listing) else { return Ok(()) };
    let accept_listed = move || {
        let directory = listing().ok_or(io::ErrorKind::NotFound)?;
        accept(&Inbox::open(&directory)?)
    };
    poll(Box::new(accept_listed), shutdown)
}

/// Sets the answer for the case that the process is killed before [`finish_saving`].
pub(super) fn begin_saving() {
    set_answer("its process ended while it was saving".to_owned());
}

/// Tells those who wait for the end why something isn't saved, if that is so.
pub(super) fn finish_saving(error: Option<String>) {
    set_answer(error.unwrap_or_default());
}

fn set_answer(answer: String) {
    let mut accepted = lock(&ACCEPTED);
    for request in &accepted.requests {
        write_answer(request, &answer);
    }
    accepted.answer = answer;
}

/// A full disk may have no room for the text, but the length takes none, and tells that there is an answer.
fn write_answer(mut request: &File, answer: &str) {
    let _ = request.set_len(answer.len() as u64);
    let _ = request.rewind().and_then(|()| request.write_all(answer.as_bytes()));
}

fn poll(accept: Box<dyn Fn() -> io::Result<()> + Send>, shutdown: Shutdown) -> Result<(), CliError> {
    let run = shutdown.earlier_runs();
    let listen = move || {
        while shutdown.earlier_runs() == run {
            std::thread::sleep(POLL);
            if accept().is_ok() {
                shutdown.trigger(Reason::Signal);
            }
        }
    };
    std::thread::Builder::new().name("stop requests".to_owned()).spawn(listen).map_err(CliError::thread)?;
    Ok(())
}

/// A request counts even if it can't be read or locked. The command then waits for the lock of the directory instead.
fn accept(inbox: &Inbox) -> io::Result<()> {
    let request = match inbox.open_request() {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => return inbox.remove_request(),
        request => request?,
    };
    let _ = request.lock();
    inbox.remove_request()?;

    let mut accepted = lock(&ACCEPTED);
    write_answer(&request, &accepted.answer);
    accepted.requests.push(request);
    Ok(())
}

/// The directory that takes the requests. It is kept open, because after a rename its path may lead to that of another process.
#[cfg(unix)]
struct Inbox(File);

#[cfg(unix)]
impl Inbox {
    fn open(directory: &Path) -> io::Result<Self> {
        File::open(directory).map(Self)
    }

    fn open_request(&self) -> io::Result<File> {
        use rustix::fs::{Mode, OFlags, openat};
        let open = |access| openat(&self.0, STOP_FILE, access | OFlags::NOFOLLOW | OFlags::CLOEXEC, Mode::empty());
        // NFS needs write access for an exclusive lock. Release 0.1.4 doesn't grant that when another user runs it.
        Ok(open(OFlags::RDWR).or_else(|_| open(OFlags::RDONLY))?.into())
    }

    fn remove_request(&self) -> io::Result<()> {
        Ok(rustix::fs::unlinkat(&self.0, STOP_FILE, rustix::fs::AtFlags::empty())?)
    }
}

/// The path of the request. Windows doesn't rename a directory in which a process has open files.
#[cfg(not(unix))]
struct Inbox(std::path::PathBuf);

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
