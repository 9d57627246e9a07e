//! `rumormill web`: serves the playground for browsers.

use crate::error::CliError;
use crate::local::reachable;
use crate::output::write_stdout;
use crate::page;
use crate::session::{signals, start_runtime, thread_count};
use crate::shutdown::{Shutdown, ShutdownReason};
use rumormill_node::net::bind_tcp;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::process::ExitCode;
use tokio::net::TcpListener;

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct WebArguments {
    /// Address to listen on; 0.0.0.0:8000 lets others on your network open the page
    #[arg(long, value_name = "ADDRESS", value_parser = address, default_value = "127.0.0.1:8000")]
    listen: SocketAddr,
    /// Directory containing the page's files [default: `web` beside this program, or `dist/web` in
    /// a checkout]
    #[arg(long, value_name = "DIRECTORY")]
    directory: Option<PathBuf>,
}

const EXAMPLES: &str = "\
Examples:
  Serve the page at http://127.0.0.1:8000:
    rumormill web
  Serve it to everyone on your network:
    rumormill web --listen 0.0.0.0:8000

In a checkout, run scripts/web first to build the page. It simulates its network in the browser; \
this command only serves the files.

Any other web server will do, if it serves .wasm files as application/wasm. It should also \
compress them. Opening the page straight from disk doesn't work.";

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    text.parse().map_err(|_| {
        "write an IP address and a port, as in 127.0.0.1:8000, or 0.0.0.0:8000 to let other \
         machines in"
    })
}

pub(super) fn run(arguments: &WebArguments, shutdown: Shutdown) -> Result<ExitCode, CliError> {
    let site = page::Site::find(arguments.directory.clone())?;
    let runtime = start_runtime(thread_count())?;
    let _context = runtime.enter();
    signals::listen(shutdown.clone())?;
    let listener = bind_tcp(arguments.listen).and_then(TcpListener::from_std);
    let failed = |error| {
        CliError::Runtime(format!(
            "cannot listen on {}: {error}. Choose another address with --listen",
            arguments.listen
        ))
    };
    let listener = listener.map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    // No browser can open a wildcard address, so the message shows loopback and mentions other
    // machines separately.
    let elsewhere = if address.ip().is_unspecified() {
        ", or that port of this machine from another one"
    } else {
        ""
    };
    write_stdout(&format!(
        "open http://{} in a browser{elsewhere}. Press Ctrl-C to stop the server\n",
        reachable(address)
    ));
    runtime.spawn(page::serve(listener, site));
    runtime.block_on(shutdown.wait());
    Ok(shutdown.reason().map_or(ExitCode::SUCCESS, ShutdownReason::exit_code))
}
