//! The HTTP request that opens a WebSocket, and the check of its origin.

use crate::net::limits::UPGRADE_REQUEST;
use std::io::{self, ErrorKind};
use std::net::IpAddr;
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt};
use tungstenite::handshake::derive_accept_key;

/// Reads an HTTP request up to the empty line that ends its headers. Frames may follow it.
pub(super) async fn read_request(stream: &mut (impl AsyncBufRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut request = Vec::new();
    let mut lines = stream.take(UPGRADE_REQUEST);
    while !request.ends_with(b"\n\r\n") && !request.ends_with(b"\n\n") {
        if lines.read_until(b'\n', &mut request).await? == 0 {
            return Err(io::Error::new(
                ErrorKind::InvalidData,
                "incomplete or too long HTTP request",
            ));
        }
    }
    Ok(request)
}

/// Returns the HTTP response that upgrades a request to a WebSocket, or else the status and the
/// reason for refusing it.
pub(super) fn answer(
    request: &[u8],
    trusted: &[String],
) -> Result<String, (&'static str, &'static str)> {
    const NO_PAGE: (&str, &str) = (
        "400 Bad Request",
        "This port is for nodes, and for pages that are nodes. It has no page.",
    );
    let mut headers = vec![httparse::EMPTY_HEADER; request.split(|byte| *byte == b'\n').count()];
    let mut parsed = httparse::Request::new(&mut headers);
    if !parsed.parse(request).is_ok_and(|status| status.is_complete()) {
        return Err(NO_PAGE);
    }
    let header = |name: &str| {
        let header =
            parsed.headers.iter().rfind(|header| header.name.eq_ignore_ascii_case(name))?;
        Some(String::from_utf8_lossy(header.value))
    };
    let [upgrade, version, key, host] =
        ["upgrade", "sec-websocket-version", "sec-websocket-key", "host"]
            .map(|name| header(name).unwrap_or_default());
    if !upgrade.eq_ignore_ascii_case("websocket") || key.is_empty() || version != "13" {
        return Err(NO_PAGE);
    }
    let is_trusted = |origin: &str| {
        is_same_host(origin, &host) || trusted.iter().any(|own| own.eq_ignore_ascii_case(origin))
    };
    if header("origin").is_some_and(|origin| !is_trusted(&origin)) {
        return Err((
            "403 Forbidden",
            "Only a page from the IP address of this node, or from a trusted origin, can connect \
             to it.",
        ));
    }
    let accept = derive_accept_key(key.as_bytes());
    Ok(format!(
        "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: \
         Upgrade\r\nSec-WebSocket-Accept: {accept}\r\n\r\n"
    ))
}

/// Returns whether a web page was loaded from the host that it connects to. Otherwise, any page
/// that someone opens could use their browser to reach nodes in their network. Host names other
/// than `localhost` never match, because a name's owner can point it at any address.
fn is_same_host(origin: &str, host: &str) -> bool {
    let Some((_, origin)) = origin.split_once("://") else { return false };
    let host = without_port(host);
    without_port(origin) == host && (host == "localhost" || host.parse::<IpAddr>().is_ok())
}

/// Returns the host of a URL's authority, without the port and the brackets of an IPv6 address.
fn without_port(authority: &str) -> &str {
    match authority.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        Some((address, _)) => address,
        None => authority.split(':').next().unwrap_or_default(),
    }
}
