//! Runs the benchmark in a network namespace with the packets and socket buffers of a slow line.
//!
//! On loopback, a socket takes megabytes at once, so no sender would ever feel its uplink.

use crate::Result;
use std::env;
use std::process::{Command, ExitCode};

/// The variable that is set within the namespace.
const INSIDE: &str = "GOSSIPSUB_COMPARISON_NAMESPACE";

const SET_UP: &str = "\
    PATH=$PATH:/usr/sbin:/sbin && ip link set lo mtu 1500 up && \
    echo 4096 16384 65536 >/proc/sys/net/ipv4/tcp_wmem && \
    echo 4096 16384 16384 >/proc/sys/net/ipv4/tcp_rmem && \
    exec \"$@\"";

/// Returns a command that runs its arguments in a new namespace. A user namespace spares it root.
fn in_namespace() -> Command {
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--net", "sh", "-c", SET_UP, "sh"]).env(INSIDE, "1");
    command
}

/// Runs this program again in a new namespace, and returns its result. Returns `None` within the
/// namespace.
pub fn enter() -> Result<Option<ExitCode>> {
    if env::var_os(INSIDE).is_some() {
        return Ok(None);
    }
    if !in_namespace().arg("true").status().is_ok_and(|status| status.success()) {
        return Err("limited uplinks need Linux with unshare, ip and user namespaces".into());
    }

    let status = in_namespace().arg(env::current_exe()?).args(env::args_os().skip(1)).status()?;
    Ok(Some(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE }))
}
