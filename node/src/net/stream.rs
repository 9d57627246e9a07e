//! The stream of bytes to a peer, whatever carries it.

use super::connection::Socket;
#[cfg(feature = "quic")]
use super::quic::QuicStream;
use super::websocket::WebSocket;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

/// A connection to a peer.
pub enum Stream {
    /// A plain TCP connection.
    Tcp(TcpStream),
    /// A WebSocket, from a web page.
    WebSocket(Box<WebSocket<TcpStream>>),
    /// The stream of a QUIC connection.
    #[cfg(feature = "quic")]
    Quic(Box<QuicStream>),
}

/// Evaluates an expression on the inner stream of a `Stream`, whose type differs from variant to
/// variant.
macro_rules! with_inner {
    ($stream:expr, $inner:ident => $expression:expr) => {
        match $stream {
            Stream::Tcp($inner) => $expression,
            Stream::WebSocket($inner) => $expression,
            #[cfg(feature = "quic")]
            Stream::Quic($inner) => $expression,
        }
    };
}

impl Stream {
    /// Wraps an inbound TCP connection, and upgrades it to a WebSocket if the dialer requests one.
    ///
    /// # Errors
    /// The request was refused, with a reason for people who open the address in a browser.
    pub(crate) async fn accept(stream: TcpStream, origins: &[String]) -> io::Result<Self> {
        let mut first = [0];
        let length = stream.peek(&mut first).await?;
        // A WebSocket's request begins with "GET", and no transport begins with a "G".
        if length == 1 && first == *b"G" {
            return Ok(Self::WebSocket(Box::new(WebSocket::accept(stream, origins).await?)));
        }
        Ok(Self::Tcp(stream))
    }
}

impl Socket for Stream {
    fn reset_on_drop(&self) {
        with_inner!(self, inner => inner.reset_on_drop());
    }

    fn limit_buffer(&self, bytes: u32) {
        with_inner!(self, inner => inner.limit_buffer(bytes));
    }

    fn set_send_timeout(&self, timeout: Duration) {
        with_inner!(self, inner => inner.set_send_timeout(timeout));
    }

    fn corrupt(&self) -> bool {
        with_inner!(self, inner => inner.corrupt())
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        with_inner!(self.get_mut(), inner => Pin::new(inner).poll_read(cx, buf))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        with_inner!(self.get_mut(), inner => Pin::new(inner).poll_write(cx, buf))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        with_inner!(self.get_mut(), inner => Pin::new(inner).poll_flush(cx))
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        with_inner!(self.get_mut(), inner => Pin::new(inner).poll_shutdown(cx))
    }
}
