//! Decides which HTTP requests reach the methods, and answers monitoring tools.
//!
//! A web page can send requests to servers on the user's machine, and with DNS rebinding it can
//! even read the answers. So a server on loopback accepts requests without a token only if their
//! `Host` is a loopback address, and their `Origin` is the server.

use super::metrics;
use crate::rpc::RpcContext;
use http::header::{
    ACCEPT, ALLOW, AUTHORIZATION, CONNECTION, CONTENT_TYPE, HOST, HeaderName, HeaderValue, ORIGIN,
    VARY, WWW_AUTHENTICATE,
};
use http::{Request, StatusCode};
use http_body_util::Full;
use hyper::body::Bytes;
use percent_encoding::percent_decode_str;
use rumormill_scenario::state::diagnosis;
use sha2::{Digest, Sha256};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

/// How long a node may take to answer a health check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(2);

/// The HTTP methods that the JSON-RPC endpoint accepts.
const METHODS: &str = "POST, OPTIONS";

/// The permission level that an RPC request has, or that a method requires.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Access {
    Read,
    /// Permission to change things, which a request gets by presenting the token.
    Write,
    /// Permission to read sensitive data. It requires the token, but also works in a read-only run.
    Private,
}

impl Access {
    pub(crate) fn allows(self, needed: Self) -> bool {
        needed == Self::Read || needed == self || self == Self::Write
    }
}

pub(crate) type Response = http::Response<Full<Bytes>>;

/// The access control of the RPC server, which decides what each HTTP request may do.
pub(crate) struct AccessControl {
    address: SocketAddr,
    /// The hash of the RPC token. Comparing hashes keeps timing from revealing anything about the
    /// token.
    token: [u8; 32],
    context: Arc<RpcContext>,
}

impl AccessControl {
    pub(crate) fn new(address: SocketAddr, token: &str, context: Arc<RpcContext>) -> Self {
        Self { address, token: hash(token), context }
    }

    /// Checks a request's token, host and origin, and returns the access that it gets.
    ///
    /// # Errors
    /// The status and the text of the response that refuses the request.
    pub(crate) fn check<B>(&self, request: &Request<B>) -> Result<Access, (StatusCode, String)> {
        let denied = |status, reason: &str| Err((status, format!("{reason}\n")));

        if let Some(token) = presented_token(request) {
            if self.is_valid(token) {
                return Ok(Access::Write);
            }
            return denied(
                StatusCode::UNAUTHORIZED,
                "wrong token: the right one is in the file rpc-token in the data directory",
            );
        }

        if !self.address.ip().is_loopback() {
            return denied(
                StatusCode::UNAUTHORIZED,
                "this server needs a token, because other machines can reach it: send the header \
                 \"Authorization: Bearer TOKEN\"",
            );
        }

        let host = header(request, HOST).unwrap_or_default();
        if !is_loopback(host) {
            return denied(
                StatusCode::FORBIDDEN,
                "only requests to localhost or a loopback address are allowed without a token",
            );
        }
        match header(request, ORIGIN) {
            Some(origin) if origin.strip_prefix("http://") != Some(host) => denied(
                StatusCode::FORBIDDEN,
                "web pages of other origins need the token: connect to ws://HOST:PORT/?token=TOKEN",
            ),
            _ => Ok(Access::Read),
        }
    }

    /// Returns whether `token` is the server's, either as it stands or after percent-decoding.
    fn is_valid(&self, token: &str) -> bool {
        let decoded = percent_decode_str(token).decode_utf8_lossy();
        hash(token.trim()) == self.token || hash(&decoded) == self.token
    }

    /// Answers `/metrics`, `/health` or `/ready`, which need no token.
    pub(crate) async fn monitoring(&self, path: &str) -> Response {
        if path == "/metrics" {
            let mut metrics = response(StatusCode::OK, metrics::of_run(&self.context.run).await);
            metrics.headers_mut().insert(
                CONTENT_TYPE,
                HeaderValue::from_static("text/plain; version=0.0.4; charset=utf-8"),
            );
            return metrics;
        }

        // Both `/health` and `/ready` require every node to answer.
        for (index, client) in self.context.nodes.all() {
            let answer = tokio::time::timeout(HEALTH_TIMEOUT, client.tip()).await;
            if !matches!(answer, Ok(Ok(_))) {
                return response(
                    StatusCode::SERVICE_UNAVAILABLE,
                    format!("node {index} does not answer\n"),
                );
            }
        }
        if path == "/ready"
            && let Some(reason) = diagnosis::unready(&self.context.run.snapshot())
        {
            return response(StatusCode::SERVICE_UNAVAILABLE, format!("{reason}\n"));
        }
        response(StatusCode::OK, "ok\n".to_owned())
    }
}

fn header<B>(request: &Request<B>, name: HeaderName) -> Option<&str> {
    request.headers().get(name)?.to_str().ok()
}

/// Returns the token in a request's `Authorization` header, or else the one in its URL.
fn presented_token<B>(request: &Request<B>) -> Option<&str> {
    let credentials = header(request, AUTHORIZATION).and_then(|value| value.split_once(' '));
    if let Some((scheme, token)) = credentials
        && scheme.eq_ignore_ascii_case("Bearer")
    {
        return Some(token);
    }

    // A browser cannot add headers to a WebSocket, so it passes the token in the URL.
    request.uri().query()?.split('&').find_map(|pair| pair.strip_prefix("token="))
}

fn hash(token: &str) -> [u8; 32] {
    Sha256::digest(token).into()
}

/// Returns whether a `Host` header, with or without a port, names the loopback interface.
fn is_loopback(host: &str) -> bool {
    let name = match host.rsplit_once(':') {
        Some((name, port)) if port.bytes().all(|digit| digit.is_ascii_digit()) => name,
        _ => host,
    };
    let address = name.trim_start_matches('[').trim_end_matches(']').parse::<IpAddr>();
    name.eq_ignore_ascii_case("localhost") || address.is_ok_and(|address| address.is_loopback())
}

/// Builds a plain-text HTTP response, with the header that RFC 9110 requires for its status.
pub(crate) fn response(status: StatusCode, text: String) -> Response {
    let mut response = Response::new(Full::from(text));
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static("text/plain; charset=utf-8"));
    let (name, value) = match status {
        StatusCode::UNAUTHORIZED => (WWW_AUTHENTICATE, "Bearer realm=\"rumormill\""),
        StatusCode::METHOD_NOT_ALLOWED => (ALLOW, METHODS),
        StatusCode::UNSUPPORTED_MEDIA_TYPE => (ACCEPT, "application/json"),
        // Close the connection, because the rest of the request is not read.
        StatusCode::REQUEST_TIMEOUT | StatusCode::PAYLOAD_TOO_LARGE => (CONNECTION, "close"),
        _ => return response,
    };
    response.headers_mut().insert(name, HeaderValue::from_static(value));
    response
}

/// Adds the CORS headers that let a web page from `origin` read the response. A page without the
/// RPC token can read only the reason why it was refused.
pub(crate) fn allow_origin(mut response: Response, origin: Option<HeaderValue>) -> Response {
    if let Some(origin) = origin {
        let headers = response.headers_mut();
        headers.insert(http::header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
        headers.insert(
            http::header::ACCESS_CONTROL_ALLOW_HEADERS,
            HeaderValue::from_static("authorization, content-type"),
        );
        headers
            .insert(http::header::ACCESS_CONTROL_ALLOW_METHODS, HeaderValue::from_static(METHODS));
        headers.insert(VARY, HeaderValue::from_static("origin"));
    }
    response
}
