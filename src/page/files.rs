//! Responds to a request for one of the page's files: gzipped, and with an ETag by which a browser
//! revalidates its copy.

use flate2::Compression;
use flate2::write::GzEncoder;
use http::header::{self, HeaderValue};
use http::{Method, Request, Response, StatusCode};
use http_body_util::Full;
use hyper::body::Bytes;
use rumormill_node::util::{FixedHasher, lock};
use std::hash::{Hash, Hasher};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Mutex;

pub(super) type Answer = Response<Full<Bytes>>;

/// A cache of the latest gzipped version of each requested file. A whole class asks for the
/// WebAssembly program at the same moment.
#[derive(Debug, Default)]
pub(super) struct GzipCache(Mutex<Vec<CompressedFile>>);

#[derive(Debug)]
struct CompressedFile {
    path: PathBuf,
    tag: String,
    bytes: Bytes,
}

impl GzipCache {
    fn get(&self, path: &Path, tag: &str, content: &[u8]) -> io::Result<Bytes> {
        // Hold the lock while compressing: for other requests, waiting is quicker than compressing
        // it too.
        let mut files = lock(&self.0);
        if let Some(known) = files.iter().find(|file| file.path == path && file.tag == tag) {
            return Ok(known.bytes.clone());
        }

        let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
        encoder.write_all(content)?;
        let bytes = Bytes::from(encoder.finish()?);

        files.retain(|file| file.path != path);
        files.push(CompressedFile {
            path: path.to_owned(),
            tag: tag.to_owned(),
            bytes: bytes.clone(),
        });
        Ok(bytes)
    }
}

/// Returns the MIME type of one of the page's files, or `None` for other names and for paths into
/// other directories, which aren't served.
fn content_type(name: &str) -> Option<&'static str> {
    let (stem, extension) = name.split_once('.')?;
    let is_plain = stem.bytes().all(|byte| byte.is_ascii_lowercase() || b"_-".contains(&byte));
    match extension {
        _ if stem.is_empty() || !is_plain => None,
        "html" => Some("text/html; charset=utf-8"),
        "css" => Some("text/css; charset=utf-8"),
        "js" => Some("text/javascript; charset=utf-8"),
        "wasm" => Some("application/wasm"),
        _ => None,
    }
}

pub(super) fn error(status: StatusCode) -> Answer {
    let mut response = Response::new(Full::from(format!("{status}\n")));
    *response.status_mut() = status;
    response
}

/// Responds to an HTTP request for a static file in `directory`. It blocks while it reads the file.
pub(super) fn respond(request: &Request<()>, directory: &Path, compressed: &GzipCache) -> Answer {
    if !matches!(*request.method(), Method::GET | Method::HEAD) {
        let mut refusal = error(StatusCode::METHOD_NOT_ALLOWED);
        refusal.headers_mut().insert(header::ALLOW, HeaderValue::from_static("GET, HEAD"));
        return refusal;
    }
    let name = request
        .uri()
        .path()
        .strip_prefix('/')
        .filter(|name| !name.is_empty())
        .unwrap_or("index.html");
    let Some(kind) = content_type(name) else { return error(StatusCode::NOT_FOUND) };
    file(request, &directory.join(name), kind, compressed).unwrap_or_else(|failure| {
        match failure.kind() {
            io::ErrorKind::NotFound => error(StatusCode::NOT_FOUND),
            _ => error(StatusCode::INTERNAL_SERVER_ERROR),
        }
    })
}

fn file(
    request: &Request<()>,
    path: &Path,
    kind: &str,
    compressed: &GzipCache,
) -> io::Result<Answer> {
    let content = std::fs::read(path)?;
    let mut hasher = FixedHasher::default();
    content.hash(&mut hasher);
    // The tag is weak, because it is the same with and without compression.
    let tag = format!("W/\"{:016x}\"", hasher.finish());
    // Compare the tags without their `W/` prefixes, which is the weak comparison of RFC 9110,
    // 8.8.3.2.
    let is_known = items(request, header::IF_NONE_MATCH)
        .any(|known| known == "*" || known.trim_start_matches("W/") == &tag[2..]);
    let response = Response::builder()
        .header(header::CONTENT_TYPE, kind)
        .header(header::X_CONTENT_TYPE_OPTIONS, "nosniff")
        // A new version replaces all files, so a browser must ask before it uses a copy.
        .header(header::CACHE_CONTROL, "no-cache")
        .header(header::VARY, "accept-encoding")
        .header(header::ETAG, &tag);
    let response = if is_known {
        response.status(StatusCode::NOT_MODIFIED).body(Full::default())
    } else if accepts_gzip(request) {
        response
            .header(header::CONTENT_ENCODING, "gzip")
            .body(compressed.get(path, &tag, &content)?.into())
    } else {
        response.body(content.into())
    };
    response.map_err(io::Error::other)
}

/// Returns the items of a comma-separated HTTP header, which can have several lines.
fn items(request: &Request<()>, name: header::HeaderName) -> impl Iterator<Item = &str> {
    let lines = request.headers().get_all(name).into_iter().filter_map(|value| value.to_str().ok());
    lines.flat_map(|line| line.split(',')).map(str::trim)
}

/// Returns whether the client accepts gzip, by RFC 9110, 12.5.3: a coding has a weight, where 0
/// refuses it, and `*` stands for those that are not named.
fn accepts_gzip(request: &Request<()>) -> bool {
    let weight = |names: &[&str]| {
        items(request, header::ACCEPT_ENCODING).find_map(|item| {
            let (coding, weight) = item.split_once(';').unwrap_or((item, "q=1"));
            let weight = weight
                .split_once('=')
                .and_then(|(_, weight)| weight.trim().parse::<f32>().ok())
                .unwrap_or(0.0);
            names.iter().any(|name| name.eq_ignore_ascii_case(coding.trim())).then_some(weight)
        })
    };
    let gzip = weight(&["gzip", "x-gzip"]).or_else(|| weight(&["*"])).unwrap_or(0.0);
    gzip > 0.0 && weight(&["identity"]).is_none_or(|plain| gzip >= plain)
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt;
    use std::fs;

    fn body(answer: Answer) -> Bytes {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        runtime.block_on(answer.into_body().collect()).unwrap().to_bytes()
    }

    #[test]
    fn only_the_page_is_served() {
        let directory = tempfile::tempdir().unwrap();
        let page = directory.path().join("page");
        fs::create_dir_all(page.join("inner")).unwrap();
        for name in [
            "index.html",
            "rumormill_bg.wasm",
            "secret",
            "secret.key",
            ".js",
            "../outer.js",
            "inner/more.js",
        ] {
            fs::write(page.join(name), name).unwrap();
        }
        let get =
            |path| respond(&Request::get(path).body(()).unwrap(), &page, &GzipCache::default());
        assert_eq!(
            (body(get("/")), body(get("/rumormill_bg.wasm"))),
            ("index.html".into(), "rumormill_bg.wasm".into())
        );
        for path in [
            "/secret",
            "/secret.key",
            "/.js",
            "/../outer.js",
            "/%2e%2e/outer.js",
            "/inner/more.js",
            "/index.html/",
            "/none.js",
        ] {
            assert_eq!(get(path).status(), 404, "{path}");
        }
        assert_eq!(
            respond(&Request::post("/").body(()).unwrap(), &page, &GzipCache::default()).status(),
            405
        );
    }

    #[test]
    fn each_version_of_a_file_is_compressed_once() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("page.js");
        let request =
            Request::get("/page.js").header(header::ACCEPT_ENCODING, "gzip").body(()).unwrap();
        let compressed = GzipCache::default();

        fs::write(&path, "first").unwrap();
        let first = body(respond(&request, directory.path(), &compressed));
        let again = body(respond(&request, directory.path(), &compressed));
        assert_eq!(first.as_ptr(), again.as_ptr());

        fs::write(&path, "other").unwrap();
        let changed = body(respond(&request, directory.path(), &compressed));
        assert_eq!(
            io::read_to_string(flate2::read::GzDecoder::new(&changed[..])).unwrap(),
            "other"
        );
        assert_eq!(lock(&compressed.0).len(), 1);
    }

    #[test]
    fn files_are_compressed_and_revalidated() {
        let directory = tempfile::tempdir().unwrap();
        let write = |text: &str| fs::write(directory.path().join("page.js"), text).unwrap();
        let get = |name, value: &str| {
            respond(
                &Request::get("/page.js").header(name, value).body(()).unwrap(),
                directory.path(),
                &GzipCache::default(),
            )
        };
        write("first");
        let answer = get(header::ACCEPT_ENCODING, "br, gzip");
        let tag = answer.headers()[header::ETAG].to_str().unwrap().to_owned();
        assert_eq!(answer.headers()[header::CONTENT_ENCODING], "gzip");
        assert_eq!(
            io::read_to_string(flate2::read::GzDecoder::new(&body(answer)[..])).unwrap(),
            "first"
        );
        for accepted in ["gzip;q=1.0", "GZIP ; Q=0.5, br", "x-gzip", "*"] {
            assert_eq!(
                get(header::ACCEPT_ENCODING, accepted).headers()[header::CONTENT_ENCODING],
                "gzip",
                "{accepted}"
            );
        }
        for refused in ["gzip;q=0", "*, gzip;q=0.000", "br", "", "identity, gzip;q=0.1"] {
            assert_eq!(body(get(header::ACCEPT_ENCODING, refused)), "first", "{refused}");
        }

        for known in [&tag, &tag[2..], "*", &format!("\"other\", {tag}")] {
            assert_eq!(get(header::IF_NONE_MATCH, known).status(), 304, "{known}");
        }
        write("other");
        assert_eq!(body(get(header::IF_NONE_MATCH, &tag)), "other");
    }
}
