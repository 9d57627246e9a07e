//! The stream of a QUIC connection. The codes with which it closes give the peer the reasons that
//! it would have over TCP.

use crate::net::connection::Socket;
use crate::net::secure::SecureError;
use quinn::{Connection, ConnectionError, RecvStream, SendStream, VarInt};
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The QUIC close code of an orderly close, which quinn sends when a connection is dropped.
const CLOSED: VarInt = VarInt::from_u32(0);
pub(super) const RESET: VarInt = VarInt::from_u32(1);
/// The QUIC close code which says that a simulated link has corrupted a record.
const CORRUPTED: VarInt = VarInt::from_u32(2);

/// A QUIC connection with its only stream.
pub struct QuicStream {
    pub(super) connection: Connection,
    pub(super) send: SendStream,
    pub(super) receive: RecvStream,
}

impl QuicStream {
    /// Maps a QUIC error to the one that TCP would give. An orderly close is no error, and yields
    /// `closed` instead.
    fn translate<T>(&self, error: io::Error, closed: T) -> io::Result<T> {
        match self.connection.close_reason() {
            Some(ConnectionError::ApplicationClosed(close)) if close.error_code == CLOSED => {
                Ok(closed)
            }
            Some(ConnectionError::ApplicationClosed(close)) if close.error_code == CORRUPTED => {
                Err(io::Error::new(ErrorKind::InvalidData, SecureError::Changed))
            }
            Some(
                ConnectionError::ApplicationClosed(_)
                | ConnectionError::LocallyClosed
                | ConnectionError::Reset,
            ) => Err(ErrorKind::ConnectionReset.into()),
            _ => Err(error),
        }
    }
}

impl Socket for QuicStream {
    fn reset_on_drop(&self) {
        self.connection.close(RESET, &[]);
    }

    fn corrupt(&self) -> bool {
        self.connection.close(CORRUPTED, &[]);
        true
    }
}

impl AsyncRead for QuicStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        AsyncRead::poll_read(Pin::new(&mut self.receive), cx, buf)
            .map(|read| read.or_else(|error| self.translate(error, ())))
    }
}

impl AsyncWrite for QuicStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        // A write after the peer's orderly close counts as done, because the peer's last messages
        // are still to be read.
        let written = AsyncWrite::poll_write(Pin::new(&mut self.send), cx, buf);
        written.map(|written| written.or_else(|error| self.translate(error, buf.len())))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.send).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.send).poll_shutdown(cx)
    }
}
