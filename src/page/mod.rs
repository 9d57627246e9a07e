//! The HTTP server of the browser page, for `rumormill web` and for a class.
//!
//! It serves a fixed list of static files under a strict content security policy. The page of a class may also open a WebSocket to
//! the dashboard's node, and a QR code leads phones to it.

use crate::error::CliError;
use crate::rpc::limits::ACCEPT_RETRY;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HOST, HeaderValue, X_CONTENT_TYPE_OPTIONS};
use http::{Method, Request, Response, StatusCode};
use http_body_util::Full;
use hyper::body::{Bytes, Incoming};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::sync::Semaphore;

/// The files of the page and their types. Nothing else is served.
const FILES: [(&str, &str); 7] = [
    ("index.html", "text/html; charset=utf-8"),
    ("style.css", "text/css; charset=utf-8"),
    ("page.js", "text/javascript; charset=utf-8"),
    ("screen.js", "text/javascript; charset=utf-8"),
    ("worker.js", "text/javascript; charset=utf-8"),
    ("rumormill.js", "text/javascript; charset=utf-8"),
    ("rumormill_bg.wasm", "application/wasm"),
];
/// The page loads nothing from elsewhere, and no other page can contain it.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; worker-src 'self'; connect-src 'self'; \
     style-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// The page of a class has the port of its node plus this, if it is free.
const PAGE_PORT: u16 = 1_000;
/// Connections at the same time. Browsers open up to six each.
const CONNECTIONS: usize = 512;
/// How long a request may take to arrive.
const HEADERS: Duration = Duration::from_secs(10);

#[derive(Clone, Debug)]
pub struct Site {
    directory: Arc<Path>,
    /// The port of the node that the page may connect to.
    node: Option<u16>,
}

impl Site {
    /// The page in the given directory, or in one beside this program, where the archives have it.
    pub fn find(given: Option<PathBuf>) -> Result<Self, CliError> {
        let beside = || Some(std::env::current_exe().ok()?.parent()?.join("web"));
        let directory = given.or_else(beside).unwrap_or_else(|| "web".into());
        match FILES.iter().find(|(name, _)| !directory.join(name).is_file()) {
            None => Ok(Self { directory: directory.into(), node: None }),
            Some((name, _)) => Err(CliError::Usage(format!(
                "{} is missing: build the page with scripts/web in a checkout, and name its directory with --directory dist/web",
                directory.join(name).display()
            ))),
        }
    }
}

/// Serves the page to the members of a class, whose node listens on this port. Returns the port of the page, or why there is none.
pub async fn serve_class(node: u16, directory: Option<PathBuf>) -> Result<u16, CliError> {
    let site = Site { node: Some(node), ..Site::find(directory)? };
    let bind = |port| TcpListener::bind((Ipv4Addr::UNSPECIFIED, port));
    let failed = |error| CliError::Runtime(format!("cannot serve the page for browsers: {error}"));
    let listener = match bind(node.saturating_add(PAGE_PORT)).await {
        Ok(listener) => listener,
        Err(_) => bind(0).await.map_err(failed)?,
    };
    let port = listener.local_addr().map_err(failed)?.port();
    tokio::spawn(serve(listener, site));
    Ok(port)
}

/// A QR code as text, with two rows of squares in a line. Its squares are dark on a light ground.
pub fn qr_code(text: &str) -> String {
    // It fails for texts of thousands of characters.
    let Ok(code) = QrCode::with_error_correction_level(text, EcLevel::L) else { return String::new() };
    let lines = code.render::<Dense1x2>().dark_color(Dense1x2::Light).light_color(Dense1x2::Dark).build();
    // Half of the margin is enough for cameras, and makes the code fit into a terminal with 24 lines.
    let count = lines.lines().count();
    lines.lines().skip(1).take(count.saturating_sub(2)).collect::<Vec<_>>().join("\n")
}

pub async fn serve(listener: TcpListener, site: Site) {
    let places = Arc::new(Semaphore::new(CONNECTIONS));
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new()).header_read_timeout(HEADERS);
    loop {
        let Ok(place) = Arc::clone(&places).acquire_owned().await else { return };
        let Ok((stream, _)) = listener.accept().await else {
            // Most likely there are too many open files.
            tokio::time::sleep(ACCEPT_RETRY).await;
            continue;
        };
        let site = site.clone();
        let answer = service_fn(move |request: Request<Incoming>| {
            let site = site.clone();
            async move {
                let host = request.headers().get(HOST).and_then(|host| host.to_str().ok());
                let mut response = respond(request.method(), request.uri().path(), &site.directory).await;
                if let Some(policy) = site.node.and_then(|port| policy_with_node(host?, port)) {
                    response.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
                }
                Ok::<_, Infallible>(response)
            }
        });
        let connection = http.serve_connection(TokioIo::new(stream), answer);
        tokio::spawn(async move {
            // Fails if the browser disconnects.
            let _ = connection.await;
            drop(place);
        });
    }
}

/// The policy of a page that may also connect to the node at this port of its host. Nodes accept only pages from IP addresses.
fn policy_with_node(host: &str, port: u16) -> Option<HeaderValue> {
    let host = host.rsplit_once(':').filter(|(_, port)| port.parse::<u16>().is_ok()).map_or(host, |(host, _)| host);
    let is_address = host == "localhost" || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    let policy = POLICY.replace("connect-src 'self'", &format!("connect-src 'self' ws://{host}:{port}"));
    HeaderValue::try_from(policy).ok().filter(|_| is_address)
}

async fn respond(method: &Method, path: &str, directory: &Path) -> Response<Full<Bytes>> {
    let name = path.strip_prefix('/').filter(|name| !name.is_empty()).unwrap_or("index.html");
    let error = |status: StatusCode| {
        let mut response = Response::new(Full::from(format!("{status}\n")));
        *response.status_mut() = status;
        response
    };
    if !matches!(*method, Method::GET | Method::HEAD) {
        let mut refusal = error(StatusCode::METHOD_NOT_ALLOWED);
        refusal.headers_mut().insert(http::header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        return refusal;
    }
    let Some((name, kind)) = FILES.iter().find(|(file, _)| *file == name) else { return error(StatusCode::NOT_FOUND) };
    let file = directory.join(name);
    let Ok(Ok(content)) = tokio::task::spawn_blocking(move || std::fs::read(file)).await else {
        return error(StatusCode::INTERNAL_SERVER_ERROR);
    };
    let mut response = Response::new(Full::from(content));
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(kind));
    headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(POLICY));
    headers.insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    // A new version replaces all files.
    headers.insert(CACHE_CONTROL, HeaderValue::from_static("no-cache"));
    response
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt;

    #[test]
    fn page_has_the_policy_of_the_server() {
        let page = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/web/page/index.html")).unwrap();
        // A page cannot forbid by itself that others contain it.
        let policy = POLICY.strip_suffix("; frame-ancestors 'none'").unwrap();
        // It does not know the port of a class's node, which the header allows.
        let policy = policy.replace("connect-src 'self'", "connect-src 'self' ws:");
        assert!(page.contains(&format!("content=\"{policy}\"")), "{policy}");
    }

    #[test]
    fn page_of_a_class_connects_to_its_node_only() {
        for host in ["192.168.1.5:9080", "192.168.1.5", "[fe80::1]:9080", "localhost:9080"] {
            let policy = policy_with_node(host, 8080).unwrap();
            let address = format!("connect-src 'self' ws://{}:8080;", host.trim_end_matches(":9080"));
            assert!(policy.to_str().unwrap().contains(&address), "{policy:?}");
        }
        for host in ["example.org:9080", "*", "1.2.3.4; script-src *", ""] {
            assert_eq!(policy_with_node(host, 8080), None, "{host}");
        }
    }

    #[test]
    fn qr_code_fits_into_a_small_terminal() {
        let code = qr_code("http://192.168.100.100:65000/#join=65000");
        let lines: Vec<_> = code.lines().collect();
        assert_eq!(lines.len(), 17, "{code}");
        assert!(lines.iter().all(|line| line.chars().count() == 37 && line.chars().all(|part| " █▀▄".contains(part))), "{code}");
        // The corner of a code begins with a dark row, seven squares long, after the margin.
        assert!(lines[1].starts_with("████ ▄▄▄▄▄ "), "{code}");
    }

    #[test]
    fn only_the_page_is_served() {
        let directory = tempfile::tempdir().unwrap();
        let error = Site::find(Some(directory.path().into())).unwrap_err().to_string();
        assert!(error.contains("index.html is missing") && error.contains("scripts/web"), "{error}");
        for (name, _) in FILES {
            std::fs::write(directory.path().join(name), name).unwrap();
        }
        std::fs::write(directory.path().join("secret"), "secret").unwrap();
        let page = Site::find(Some(directory.path().into())).unwrap().directory;
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let get = |method: Method, path: &str| {
            runtime.block_on(async {
                let response = respond(&method, path, &page).await;
                let (status, policy) = (response.status().as_u16(), response.headers().contains_key(CONTENT_SECURITY_POLICY));
                (status, policy, response.into_body().collect().await.unwrap().to_bytes())
            })
        };
        assert_eq!(get(Method::GET, "/"), (200, true, "index.html".into()));
        assert_eq!(get(Method::GET, "/rumormill_bg.wasm"), (200, true, "rumormill_bg.wasm".into()));
        for path in ["/secret", "/../secret", "/%2e%2e/secret", "//etc/passwd", "/page.js/"] {
            assert_eq!(get(Method::GET, path).0, 404, "{path}");
        }
        assert_eq!(get(Method::POST, "/").0, 405);
    }
}
