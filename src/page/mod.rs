//! The HTTP server of the browser page, for `rumormill web` and for a class.
//!
//! It serves the static files of the page under a strict content security policy. The page of a
//! class may also open a WebSocket to the dashboard's node, and a QR code leads phones to it.

mod files;

use crate::error::CliError;
use crate::own_path::own_path;
use crate::rpc::limits::ACCEPT_RETRY;
use http::header::{CONTENT_SECURITY_POLICY, HOST, HeaderValue};
use http::{Request, StatusCode};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use rumormill_node::net::bind_tcp;
use rumormill_scenario::values::shell;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// The files that a directory must contain to count as the browser page.
const REQUIRED: [&str; 7] = [
    "index.html",
    "style.css",
    "page.js",
    "screen.js",
    "worker.js",
    "rumormill.js",
    "rumormill_bg.wasm",
];
/// The page's content security policy: it loads nothing from elsewhere, and no other page can embed
/// it. WebSockets may go anywhere, because `#join=` can name a class's node on any host.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src \
                      'self'; connect-src 'self' ws: wss:; style-src 'self'; img-src 'self' \
                      data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// The offset from the port of a class's node to the port of its page, which is used if it is free.
const PAGE_PORT_OFFSET: u16 = 1_000;
/// The maximum number of concurrent HTTP connections. Browsers open up to six each.
const MAX_CONNECTIONS: usize = 512;
/// The timeout for receiving the headers of an HTTP request.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub(crate) struct Site {
    directory: Arc<Path>,
    compressed: Arc<files::GzipCache>,
    /// The port of the only node that the browser page may connect to, if the page is served for a
    /// class.
    node: Option<u16>,
    /// Origins under which a proxy may serve the page of a class, such as
    /// `https://class.example.org`.
    origins: Arc<[String]>,
}

/// Returns the directories in which to look for the page: beside this program as in the archives,
/// in `share` as in a wheel, or where `scripts/web` puts it in a checkout.
fn usual_directories() -> Vec<PathBuf> {
    const IN_CHECKOUT: &str = "dist/web";

    let mut directories = Vec::new();
    if let Ok(program) = own_path() {
        // Resolve links, because on some systems the path is that of a link to the program, as
        // `pipx` makes.
        let program = program.canonicalize().unwrap_or(program);
        directories.push(program.with_file_name("web"));
        if let Some(root) = program.parent().and_then(Path::parent) {
            directories.push(root.join("share/rumormill/web"));
            directories.push(root.with_file_name(IN_CHECKOUT));
        }
    }
    directories.push(IN_CHECKOUT.into());
    directories
}

fn missing_file(directory: &Path) -> Option<PathBuf> {
    REQUIRED.iter().map(|name| directory.join(name)).find(|path| !path.is_file())
}

impl Site {
    /// Locates the page's files in the given directory, or else in the first of the [usual
    /// ones](usual_directories) that has them.
    pub(crate) fn find(given: Option<PathBuf>) -> Result<Self, CliError> {
        let candidates = given.map_or_else(usual_directories, |directory| vec![directory]);
        if let Some(directory) =
            candidates.iter().find(|directory| missing_file(directory).is_none())
        {
            return Ok(Self {
                directory: directory.as_path().into(),
                compressed: Arc::default(),
                node: None,
                origins: Arc::default(),
            });
        }

        let missing =
            candidates.first().and_then(|directory| missing_file(directory)).unwrap_or_default();
        Err(CliError::Usage(format!(
            "{} is missing. The page is built separately, which needs rustup and takes a few \
             minutes. In a checkout of Rumormill, run:\n\n  scripts/web\n  {} web",
            missing.display(),
            shell::program()
        )))
    }

    /// Returns the content security policy for a request to `host`. A page that is served for a
    /// class may connect only to the teacher's node, on the same host. Nodes accept connections
    /// only from pages that were loaded from an IP address or a trusted origin.
    fn policy(&self, host: Option<&str>) -> HeaderValue {
        let Some(port) = self.node else { return HeaderValue::from_static(POLICY) };
        let host = without_port(host.unwrap_or_default());
        let is_address =
            host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        let direct = is_address.then(|| format!(" ws://{host}:{port}"));
        // Allow any port of a proxy's origin, because its port for the node isn't known here.
        let proxied = self
            .origins
            .iter()
            .map(|origin| format!(" {}:*", without_port(origin).replacen("http", "ws", 1)));
        let node: String = direct.into_iter().chain(proxied).collect();
        HeaderValue::try_from(POLICY.replace(" ws: wss:", &node))
            .unwrap_or(HeaderValue::from_static("default-src 'none'"))
    }
}

fn without_port(address: &str) -> &str {
    address
        .rsplit_once(':')
        .filter(|(_, port)| port.parse::<u16>().is_ok())
        .map_or(address, |(host, _)| host)
}

/// Serves the browser page to the students of a class. `node` is the port of the teacher's node.
/// Returns the port of the page, or the reason why it can't be served.
pub(crate) fn serve_class(
    node: u16,
    directory: Option<PathBuf>,
    origins: &[String],
) -> Result<u16, CliError> {
    let site = Site { node: Some(node), origins: origins.into(), ..Site::find(directory)? };
    let bind =
        |port| bind_tcp((Ipv4Addr::UNSPECIFIED, port).into()).and_then(TcpListener::from_std);
    let failed = |error| CliError::Runtime(format!("cannot serve the page for browsers: {error}"));
    let listener =
        bind(node.saturating_add(PAGE_PORT_OFFSET)).or_else(|_| bind(0)).map_err(failed)?;
    let port = listener.local_addr().map_err(failed)?.port();
    tokio::spawn(serve(listener, site));
    Ok(port)
}

/// Renders a QR code as text, with two rows of squares in a line. Its squares are dark on a light
/// ground.
pub(crate) fn qr_code(text: &str) -> String {
    // Encoding fails only for texts of thousands of characters.
    let Ok(code) = QrCode::with_error_correction_level(text, EcLevel::L) else {
        return String::new();
    };
    let lines =
        code.render::<Dense1x2>().dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build();
    // Drop the first and the last line. The rest of the margin is enough for cameras, and the code
    // then fits into a terminal with 24 lines.
    let count = lines.lines().count();
    lines.lines().skip(1).take(count.saturating_sub(2)).collect::<Vec<_>>().join("\n")
}

/// Serves the page on `listener`, with a task for each connection.
pub(crate) async fn serve(listener: TcpListener, site: Site) {
    let permits = Arc::new(Semaphore::new(MAX_CONNECTIONS));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);

    loop {
        let Ok(permit) = Arc::clone(&permits).acquire_owned().await else { return };
        let Ok((stream, _)) = listener.accept().await else {
            // Most likely there are too many open files, so wait for some to close.
            tokio::time::sleep(ACCEPT_RETRY).await;
            continue;
        };

        let site = site.clone();
        let service = service_fn(move |request| respond(request, site.clone()));
        let connection = http.serve_connection(TokioIo::new(stream), service);
        tokio::spawn(async move {
            // An error only means that the browser has disconnected.
            let _ = connection.await;
            drop(permit);
        });
    }
}

/// Answers a request with a file of the page, and adds the content security policy.
async fn respond(request: Request<Incoming>, site: Site) -> Result<files::Answer, !> {
    let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
    let policy = site.policy(host);

    let request = request.map(drop);
    let read_file = move || files::respond(&request, &site.directory, &site.compressed);
    let mut response = tokio::task::spawn_blocking(read_file)
        .await
        .unwrap_or_else(|_| files::error(StatusCode::INTERNAL_SERVER_ERROR));
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    Ok(response)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn page_has_the_policy_of_the_server() {
        let page =
            std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/web/page/index.html"))
                .unwrap();
        // A page cannot forbid by itself that others contain it.
        let policy = POLICY.strip_suffix("; frame-ancestors 'none'").unwrap();
        assert!(page.contains(&format!("content=\"{policy}\"")), "{policy}");
    }

    #[test]
    fn page_of_a_class_connects_to_its_node_only() {
        let site = Site {
            directory: Path::new("web").into(),
            compressed: Arc::default(),
            node: Some(8080),
            origins: Arc::default(),
        };
        for host in ["192.168.1.5:9080", "192.168.1.5", "[fe80::1]:9080", "localhost:9080"] {
            let policy = site.policy(Some(host));
            let address =
                format!("connect-src 'self' ws://{}:8080;", host.trim_end_matches(":9080"));
            assert!(policy.to_str().unwrap().contains(&address), "{policy:?}");
        }
        for host in ["example.org:9080", "*", "1.2.3.4; script-src *", ""] {
            assert!(
                site.policy(Some(host)).to_str().unwrap().contains("connect-src 'self';"),
                "{host}"
            );
        }
        let site = Site {
            origins: ["https://example.org:8443", "http://class.lan"].map(str::to_owned).into(),
            ..site
        };
        let policy = site.policy(Some("example.org:8443"));
        assert!(
            policy
                .to_str()
                .unwrap()
                .contains("connect-src 'self' wss://example.org:* ws://class.lan:*;"),
            "{policy:?}"
        );
    }

    #[test]
    fn qr_code_fits_into_a_small_terminal() {
        let code = qr_code("http://192.168.100.100:65000/#join=65000");
        let lines: Vec<_> = code.lines().collect();
        assert_eq!(lines.len(), 17, "{code}");
        assert!(
            lines
                .iter()
                .all(|line| line.chars().count() == 37
                    && line.chars().all(|part| " █▀▄".contains(part))),
            "{code}"
        );
        // The corner of a code begins with a dark row, seven squares long, after the margin.
        assert!(lines[1].starts_with("████ ▄▄▄▄▄ "), "{code}");
    }

    #[test]
    fn directory_without_the_page_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let error = Site::find(Some(directory.path().into())).unwrap_err().to_string();
        assert!(
            error.contains("index.html is missing") && error.contains("scripts/web"),
            "{error}"
        );
    }
}
