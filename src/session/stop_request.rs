//! How `rumormill stop` asks a node or a cluster to shut down.
//!
//! The request is a file in the directory that the process has locked. Unlike a signal, that works on every system and can't reach
//! another process by mistake. Unlike an RPC method, it needs no server, and only those who may write there can use it.
//!
//! 1. The command creates [`STOP_FILE`], and keeps it open.
//! 2. The process locks the file, removes it, and shuts down.
//! 3. The system releases that lock when the process ends, along with its ports. The command waits for that.

use crate::error::CliError;
use crate::rpc::{Fingerprint, RpcServer};
use crate::shutdown::{Reason, Shutdown};
use std::fs::{self, File};
use std::io;
use std::path::Path;
use std::time::Duration;

pub(crate) const STOP_FILE: &str = "stop-request";
const POLL: Duration = Duration::from_millis(200);

/// Takes requests in a directory that this process has locked, until the process ends.
pub(crate) fn listen(directory: &Path, shutdown: Shutdown) -> Result<(), CliError> {
    let directory = directory.to_owned();
    let request = directory.join(STOP_FILE);
    // One that is there already was meant for an earlier run.
    let _ = fs::remove_file(&request);

    let fingerprint = Fingerprint::of(&directory);
    let listen = move || {
        loop {
            std::thread::sleep(POLL);
            // After a rename, the path may lead to the directory of another process.
            if request.exists() && Fingerprint::of(&directory) == fingerprint && accept(&request).is_ok() {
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

fn accept(request: &Path) -> io::Result<()> {
    let file = File::open(request)?;
    file.lock()?;
    fs::remove_file(request)?;
    // The lock has to outlast everything else that the process holds.
    std::mem::forget(file);
    Ok(())
}
