//! How `rumormill stop` asks a node or a cluster to shut down.
//!
//! The request is a file in the directory that the process has locked. Unlike a signal, that works on every system and can't reach
//! another process by mistake. Unlike an RPC method, it needs no server, and only those who may write there can use it.
//!
//! 1. The command creates [`STOP_FILE`], and keeps it open.
//! 2. The process locks the file, removes it, and shuts down.
//! 3. The system releases that lock when the process ends, along with its ports. The command waits for that.

use crate::error::CliError;
use crate::rpc::RpcServer;
use crate::shutdown::{Reason, Shutdown};
use std::fs::File;
use std::io;
use std::path::Path;
use std::time::Duration;

pub(crate) const STOP_FILE: &str = "stop-request";
const POLL: Duration = Duration::from_millis(200);

/// Takes requests in a directory that this process has locked, until the process ends.
pub(crate) fn listen(directory: &Path, shutdown: Shutdown) -> Result<(), CliError> {
    let failed = |error: io::Error| CliError::Runtime(format!("cannot open {}: {error}", directory.display()));
    let inbox = Inbox::open(directory).map_err(failed)?;
    // One that is there already was meant for an earlier run.
    let _ = inbox.remove_request();

    let listen = move || {
        loop {
            std::thread::sleep(POLL);
            if accept(&inbox).is_ok() {
                shutdown.trigger(Reason::Signal);
            }
        }
    };
    std::thread::Builder::new().name("stop requests".to_owned()).spawn(listen).map_err(CliError::thread)?;
    Ok(())
}

/// The same for a run without a data directory, which commands know only by its server.
pub(crate) fn listen_beside(server: Option<&RpcServer>, shutdown: Shutdown) -> Result<(), CliError> {
    match server.and_then(RpcServer::directory) {
        Some(directory) => listen(&directory, shutdown),
        None => Ok(()),
    }
}

fn accept(inbox: &Inbox) -> io::Result<()> {
    let file = inbox.open_request()?;
    file.lock()?;
    inbox.remove_request()?;
    // The lock has to outlast everything else that the process holds.
    std::mem::forget(file);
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
        Ok(openat(&self.0, STOP_FILE, OFlags::RDONLY | OFlags::CLOEXEC, Mode::empty())?.into())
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
        File::open(&self.0)
    }

    fn remove_request(&self) -> io::Result<()> {
        std::fs::remove_file(&self.0)
    }
}
