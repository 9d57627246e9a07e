//! Peers in web pages, which cannot open TCP connections: a WebSocket (RFC 6455) carries the same
//! bytes as a TCP connection would.
//!
//! Its messages have no meaning. The handshake, the encryption and the limits are those of other
//! connections. This file has the framing, and `upgrade` the HTTP request before it.
//!
//! The framing is our own, because tungstenite collects a whole message before it hands over any of
//! it. Here the bytes pass as they arrive, so the node's limits and timeouts apply to them.

mod upgrade;

#[doc(hidden)]
pub use super::stream::Stream;

use super::connection::Socket;
use std::io::{self, ErrorKind, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{
    AsyncBufRead, AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, ReadBuf,
};
use tokio::net::TcpStream;
use upgrade::{answer, read_request};

const CONTINUATION: u8 = 0;
const TEXT: u8 = 1;
const BINARY: u8 = 2;
const CLOSE: u8 = 8;
const PING: u8 = 9;
const PONG: u8 = 10;
/// The FIN bit of a WebSocket frame, which marks the last frame of a message.
const LAST: u8 = 0x80;
/// The bits of a frame's first byte that are reserved for extensions.
const EXTENSION_BITS: u8 = 0x70;
/// The bits of a frame's first byte that hold its opcode.
const OPCODE_BITS: u8 = 0x0f;
/// The bit of a frame's second byte which says that the payload is masked.
const MASKED: u8 = 0x80;
/// The bits of a frame's second byte that hold the payload's length. The values 126 and 127 mean
/// that it follows in two or eight bytes.
const LENGTH_BITS: u8 = 0x7f;
/// Longest header of a frame from a client: two bytes, the length and the mask.
const HEADER: usize = 2 + 8 + 4;
/// Longest content of a control frame.
const CONTROL: u64 = 125;
// The status codes of a closing frame.
const NORMAL_CLOSURE: u16 = 1_000;
const PROTOCOL_ERROR: u16 = 1_002;
const UNSUPPORTED_DATA: u16 = 1_003;

impl Socket for WebSocket<TcpStream> {
    fn reset_on_drop(&self) {
        self.stream.get_ref().reset_on_drop();
    }

    fn limit_buffer(&self, bytes: u32) {
        self.stream.get_ref().limit_buffer(bytes);
    }

    fn set_send_timeout(&self, timeout: Duration) {
        self.stream.get_ref().set_send_timeout(timeout);
    }
}

/// The server's end of a WebSocket, as a stream of bytes.
pub struct WebSocket<S> {
    stream: BufReader<S>,
    /// The bytes of the next frame's header that have arrived so far.
    header: Vec<u8>,
    /// The frame that is being received.
    incoming: Incoming,
    /// The payload of the incoming control frame, as far as it has arrived.
    control: Vec<u8>,
    /// The opcode and payload of a control frame that waits for the end of the frame that is being
    /// sent. Only the last ping needs an answer.
    reply: Option<(u8, Vec<u8>)>,
    /// Headers and control frames that are sent before the next content.
    unsent: Vec<u8>,
    /// The number of payload bytes of the current outgoing frame that are still to be sent.
    outgoing_left: usize,
    /// Whether a closing frame was sent, which nothing may follow.
    has_sent_close: bool,
    /// Whether a closing frame has arrived from the client.
    has_received_close: bool,
}

#[derive(Default)]
struct Incoming {
    opcode: u8,
    /// The number of payload bytes that have not been read yet.
    missing: u64,
    mask: [u8; 4],
}

impl Incoming {
    /// Decodes the complete header of a WebSocket frame.
    fn new(header: &[u8]) -> io::Result<Self> {
        let (Some([first, second]), Some(mask)) = (header.first_chunk(), header.last_chunk())
        else {
            return Err(malformed());
        };

        // A length that doesn't fit into the second byte stands between that byte and the mask.
        let extended_length = header.get(2..header.len() - 4).unwrap_or_default();
        let length = match extended_length {
            [] => u64::from(second & LENGTH_BITS),
            bytes => bytes.iter().fold(0, |length, byte| length << 8 | u64::from(*byte)),
        };

        let opcode = first & OPCODE_BITS;
        let is_last = first & LAST != 0;
        let is_supported = match opcode {
            CONTINUATION | BINARY => true,
            CLOSE | PING | PONG => is_last && length <= CONTROL,
            _ => false,
        };
        // Clients must mask every frame, and no extension was agreed on.
        let is_masked = second & MASKED != 0;
        let uses_extension = first & EXTENSION_BITS != 0;
        if !is_supported || !is_masked || uses_extension || length > u64::MAX / 2 {
            return Err(malformed());
        }
        Ok(Self { opcode, missing: length, mask: *mask })
    }

    fn is_control(&self) -> bool {
        self.opcode >= CLOSE
    }

    /// Unmasks the next bytes of the frame's payload in place.
    fn unmask(&mut self, content: &mut [u8]) {
        for (byte, mask) in content.iter_mut().zip(self.mask.iter().cycle()) {
            *byte ^= mask;
        }
        self.mask.rotate_left(content.len() % 4);
        self.missing -= content.len() as u64;
    }
}

/// Returns the full length of a WebSocket frame header, as far as its `known` first bytes tell.
fn header_length(known: &[u8]) -> usize {
    match known.get(1).map(|second| second & LENGTH_BITS) {
        None => 2,
        Some(126) => 2 + 2 + 4,
        Some(127) => HEADER,
        Some(_) => 2 + 4,
    }
}

fn malformed() -> io::Error {
    io::Error::new(ErrorKind::InvalidData, "malformed WebSocket frame")
}

impl<S: AsyncRead + AsyncWrite + Unpin> WebSocket<S> {
    /// Performs the server's side of the WebSocket handshake. A page must come from the host that
    /// it connects to, or from a `trusted` origin.
    ///
    /// # Errors
    /// The client's request was refused.
    pub async fn accept(stream: S, trusted: &[String]) -> io::Result<Self> {
        let mut stream = BufReader::new(stream);
        let (status, error) = match answer(&read_request(&mut stream).await?, trusted) {
            Ok(answer) => {
                stream.write_all(answer.as_bytes()).await?;
                return Ok(Self {
                    stream,
                    header: Vec::with_capacity(HEADER),
                    incoming: Incoming::default(),
                    control: Vec::new(),
                    reply: None,
                    unsent: Vec::new(),
                    outgoing_left: 0,
                    has_sent_close: false,
                    has_received_close: false,
                });
            }
            Err(refusal) => refusal,
        };
        let length = error.len() + 1;
        // A client with another version learns which one to try.
        let head = format!(
            "HTTP/1.1 {status}\r\nContent-Type: text/plain\r\nContent-Length: \
             {length}\r\nConnection: close\r\nSec-WebSocket-Version: 13\r\n\r\n"
        );
        stream.write_all(format!("{head}{error}\n").as_bytes()).await?;
        stream.shutdown().await?;
        Err(io::Error::new(ErrorKind::InvalidData, error))
    }

    /// Reads the header of the next frame. Returns false if the client has closed the connection.
    fn poll_header(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<bool>> {
        loop {
            let missing = header_length(&self.header) - self.header.len();
            if missing == 0 {
                self.incoming = Incoming::new(&self.header).inspect_err(|_| {
                    let is_text =
                        self.header.first().is_some_and(|first| first & OPCODE_BITS == TEXT);
                    let status = if is_text { UNSUPPORTED_DATA } else { PROTOCOL_ERROR };
                    self.send_reply(cx, CLOSE, status.to_be_bytes().into());
                })?;
                self.header.clear();
                return Poll::Ready(Ok(true));
            }
            let available = ready!(Pin::new(&mut self.stream).poll_fill_buf(cx))?;
            if available.is_empty() {
                return Poll::Ready(Ok(false));
            }
            let count = missing.min(available.len());
            self.header.extend_from_slice(&available[..count]);
            self.stream.consume(count);
        }
    }

    /// Reads more of the payload of a data frame into `buf`.
    fn poll_content(
        &mut self,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let missing = usize::try_from(self.incoming.missing).unwrap_or(usize::MAX);
        let most = buf.remaining().min(missing);
        let mut content = ReadBuf::new(buf.initialize_unfilled_to(most));
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut content))?;
        self.incoming.unmask(content.filled_mut());
        let count = content.filled().len();
        buf.advance(count);
        Poll::Ready(Ok(()))
    }

    /// Reads more of the payload of a control frame, which the stream's reader never sees.
    fn poll_control(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let mut content = [0; CONTROL as usize];
        let mut buf = ReadBuf::new(&mut content[..self.incoming.missing as usize]);
        ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buf))?;
        if buf.filled().is_empty() {
            return Poll::Ready(Err(ErrorKind::UnexpectedEof.into()));
        }
        self.incoming.unmask(buf.filled_mut());
        self.control.extend_from_slice(buf.filled());
        Poll::Ready(Ok(()))
    }

    /// Answers the frame that has just been completed, if it is a ping or a close.
    fn answer_control(&mut self, cx: &mut Context<'_>) {
        let content = std::mem::take(&mut self.control);
        match self.incoming.opcode {
            PING => self.send_reply(cx, PONG, content),
            CLOSE => {
                self.has_received_close = true;
                // The answer repeats the status code, but not the reason after it.
                self.send_reply(cx, CLOSE, content.get(..2).unwrap_or_default().into());
            }
            _ => {}
        }
    }

    /// Sends a control frame as far as that is possible without waiting. The writer sends the rest
    /// before its next frame.
    fn send_reply(&mut self, cx: &mut Context<'_>, opcode: u8, content: Vec<u8>) {
        self.reply = Some((opcode, content));
        // Send only if the writer is idle. A writer that waits must remain the one that the stream
        // wakes.
        if self.outgoing_left == 0 && self.unsent.is_empty() && !self.has_sent_close {
            self.append_reply();
            // An error is ignored here, because the writer's next write gets it again.
            let _ = self.poll_send(cx, &[]);
        }
    }

    /// Moves the pending control frame, if any, into the buffer of unsent bytes. No other frame may
    /// be partly sent.
    fn append_reply(&mut self) {
        let Some((opcode, content)) = self.reply.take() else { return };
        if !self.has_sent_close {
            append_frame(&mut self.unsent, opcode, content.len(), &content);
            self.has_sent_close = opcode == CLOSE;
        }
    }

    /// Sends the pending headers and control frames, and then some of `content`. Returns how many
    /// bytes of `content` were sent.
    fn poll_send(&mut self, cx: &mut Context<'_>, content: &[u8]) -> Poll<io::Result<usize>> {
        loop {
            let parts = [IoSlice::new(&self.unsent), IoSlice::new(content)];
            let sent = ready!(Pin::new(&mut self.stream).poll_write_vectored(cx, &parts))?;
            if sent == 0 {
                return Poll::Ready(Err(ErrorKind::WriteZero.into()));
            }
            let before = sent.min(self.unsent.len());
            self.unsent.drain(..before);
            if sent > before || (self.unsent.is_empty() && content.is_empty()) {
                return Poll::Ready(Ok(sent - before));
            }
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for WebSocket<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        // Consume headers and control frames until there is content for the caller.
        while !this.has_received_close {
            if this.incoming.missing == 0 {
                let has_header = ready!(this.poll_header(cx))?;
                if !has_header {
                    break;
                }
            } else if this.incoming.is_control() {
                ready!(this.poll_control(cx))?;
            } else {
                return this.poll_content(cx, buf);
            }

            if this.incoming.missing == 0 {
                this.answer_control(cx);
            }
        }
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for WebSocket<S> {
    /// Writes `buf` as a binary frame. The caller continues with the same bytes if not all were
    /// accepted, so a frame can begin before all of it is sent.
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if buf.is_empty() {
            return Poll::Ready(Ok(0));
        }
        if this.outgoing_left == 0 {
            this.append_reply();
            if this.has_sent_close {
                return Poll::Ready(Err(ErrorKind::BrokenPipe.into()));
            }
            append_frame(&mut this.unsent, BINARY, buf.len(), &[]);
            this.outgoing_left = buf.len();
        }
        let sent = ready!(this.poll_send(cx, &buf[..buf.len().min(this.outgoing_left)]))?;
        this.outgoing_left -= sent;
        Poll::Ready(Ok(sent))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().stream).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if this.outgoing_left == 0 {
            this.append_reply();
            this.reply = Some((CLOSE, NORMAL_CLOSURE.to_be_bytes().into()));
            this.append_reply();
        }
        if !this.unsent.is_empty() {
            ready!(this.poll_send(cx, &[]))?;
        }
        Pin::new(&mut this.stream).poll_shutdown(cx)
    }
}

/// Appends the header of a frame, and its content or the beginning of it.
fn append_frame(out: &mut Vec<u8>, opcode: u8, length: usize, content: &[u8]) {
    out.push(LAST | opcode);
    match (u8::try_from(length), u16::try_from(length)) {
        (Ok(length @ ..126), _) => out.push(length),
        (_, Ok(length)) => {
            out.push(126);
            out.extend_from_slice(&length.to_be_bytes());
        }
        _ => {
            out.push(127);
            out.extend_from_slice(&(length as u64).to_be_bytes());
        }
    }
    out.extend_from_slice(content);
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use tokio::io::{AsyncReadExt, DuplexStream, duplex};

    /// The example of RFC 6455, section 1.3.
    const REQUEST: &str = "GET / HTTP/1.1\r\nHost: 127.0.0.1:8080\r\nUpgrade: \
                           WebSocket\r\nConnection: keep-alive, Upgrade\r\nSec-WebSocket-Version: \
                           13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n";
    const ANSWER: &str = "HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: \
                          Upgrade\r\nSec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
    const MASK: [u8; 4] = [0x80, 1, 0xfe, 7];

    /// A frame from a client.
    fn masked(first: u8, content: &[u8]) -> Vec<u8> {
        let mut frame = Vec::new();
        append_frame(&mut frame, 0, content.len(), &MASK);
        (frame[0], frame[1]) = (first, frame[1] | 0x80);
        frame.extend(content.iter().zip(MASK.iter().cycle()).map(|(byte, mask)| byte ^ mask));
        frame
    }

    async fn open() -> (WebSocket<DuplexStream>, DuplexStream) {
        let (server, mut client) = duplex(1 << 20);
        client.write_all(format!("{REQUEST}\r\n").as_bytes()).await.unwrap();
        let socket = WebSocket::accept(server, &[]).await.unwrap();
        let mut answer = vec![0; ANSWER.len()];
        client.read_exact(&mut answer).await.unwrap();
        assert_eq!(String::from_utf8(answer).unwrap(), ANSWER);
        (socket, client)
    }

    async fn refused(headers: &str) -> (String, io::Error) {
        let (server, mut client) = duplex(1 << 16);
        client.write_all(headers.as_bytes()).await.unwrap();
        let error = WebSocket::accept(server, &[]).await.err().unwrap();
        let mut answer = String::new();
        client.read_to_string(&mut answer).await.unwrap();
        (answer, error)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn bytes_arrive_unchanged(
            parts in prop::collection::vec((0usize..70_000, any::<bool>()), 1..5),
            piece in 1usize..9_000,
        ) {
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            runtime.block_on(async {
                let (mut socket, mut client) = open().await;
                let mut sent = Vec::new();
                for (length, with_ping) in parts {
                    let content: Vec<u8> = (0..length).map(|index| (index * 7) as u8).collect();
                    if with_ping {
                        client.write_all(&masked(LAST | PING, b"still there?")).await.unwrap();
                    }
                    // The first frame of a message that another one continues.
                    client.write_all(&masked(BINARY, &content)).await.unwrap();
                    client.write_all(&masked(LAST | CONTINUATION, &[])).await.unwrap();
                    sent.extend(content);
                    let mut received = vec![0; length];
                    for piece in received.chunks_mut(piece) {
                        socket.read_exact(piece).await.unwrap();
                    }
                    assert!(sent.ends_with(&received));
                }
                client.write_all(&masked(LAST | CLOSE, &[3, 232])).await.unwrap();
                assert_eq!(socket.read(&mut [0; 9]).await.unwrap(), 0, "closed");
            });
        }
    }

    #[tokio::test]
    async fn ping_is_answered_before_the_next_frame() {
        let (mut socket, mut client) = open().await;
        client.write_all(&masked(LAST | PING, b"one")).await.unwrap();
        client.write_all(&masked(LAST | BINARY, b"x")).await.unwrap();
        socket.read_exact(&mut [0]).await.unwrap();
        for length in [5, 126, 70_000] {
            socket.write_all(&vec![b'y'; length]).await.unwrap();
        }
        socket.shutdown().await.unwrap();
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        let mut expected = b"\x8a\x03one\x82\x05yyyyy\x82\x7e\x00\x7e".to_vec();
        expected.extend([b'y'; 126]);
        expected.extend(b"\x82\x7f\x00\x00\x00\x00\x00\x01\x11\x70");
        expected.extend([b'y'; 70_000]);
        expected.extend(b"\x88\x02\x03\xe8");
        assert!(received == expected);
    }

    #[tokio::test]
    async fn control_frames_are_answered_while_nothing_is_written() {
        let (mut socket, mut client) = open().await;
        client
            .write_all(
                &[masked(LAST | PING, b"one"), masked(LAST | CLOSE, b"\x03\xe9bye")].concat(),
            )
            .await
            .unwrap();
        assert_eq!(socket.read(&mut [0; 9]).await.unwrap(), 0);
        assert_eq!(socket.write(b"late").await.unwrap_err().kind(), ErrorKind::BrokenPipe);
        drop(socket);
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.unwrap();
        assert_eq!(received, b"\x8a\x03one\x88\x02\x03\xe9");
    }

    #[tokio::test]
    async fn malformed_frames_end_the_connection() {
        let unmasked = vec![LAST | BINARY, 1, b'x', 0, 0, 0];
        let endless = [&[LAST | BINARY, 0xff][..], &[0xff; 12]].concat();
        let (text, reserved, long_ping) =
            (masked(LAST | TEXT, b"x"), masked(0xc2, b"x"), masked(LAST | PING, &[0; 126]));
        for frame in [unmasked, endless, text, reserved, long_ping, masked(PING, b"x")] {
            let (mut socket, mut client) = open().await;
            client.write_all(&frame).await.unwrap();
            assert_eq!(
                socket.read(&mut [0; 9]).await.unwrap_err().kind(),
                ErrorKind::InvalidData,
                "{frame:?}"
            );
            let code = if frame[0] == LAST | TEXT { UNSUPPORTED_DATA } else { PROTOCOL_ERROR };
            assert_eq!(client.read_u32().await.unwrap(), 0x8802_0000 | u32::from(code));
        }
    }

    #[tokio::test]
    async fn browsers_and_endless_requests_are_refused() {
        let (answer, _) = refused("GET / HTTP/1.1\r\nHost: 127.0.0.1:8080\r\n\r\n").await;
        assert!(
            answer.starts_with("HTTP/1.1 400 ") && answer.contains("This port is for nodes"),
            "{answer}"
        );
        let (answer, _) = refused(&format!("{REQUEST}no header\r\n\r\n")).await;
        assert!(answer.starts_with("HTTP/1.1 400 "), "{answer}");
        let (answer, error) = refused(&"GET / ".repeat(9_000)).await;
        assert!(answer.is_empty() && error.to_string().contains("too long"), "{error}");
    }

    #[tokio::test]
    async fn only_pages_from_the_same_address_are_accepted() {
        for (origin, host, accepted) in [
            ("https://class.example.org", "nodes.example.org", true),
            ("http://class.example.org", "class.example.org", false),
            ("https://class.example.org.example.net", "nodes.example.org", false),
            ("http://127.0.0.1:8000", "127.0.0.1:8080", true),
            ("http://localhost:8000", "localhost:8080", true),
            ("http://[::1]:8000", "[::1]:8080", true),
            ("http://127.0.0.2:8000", "127.0.0.1:8080", false),
            ("https://example.org", "127.0.0.1:8080", false),
            // A name that its owner has let point to this machine.
            ("http://example.org:8080", "example.org:8080", false),
            ("null", "127.0.0.1:8080", false),
        ] {
            let request = format!("{REQUEST}Origin: {origin}\r\n\r\n")
                .replace("Host: 127.0.0.1:8080", &format!("Host: {host}"));
            let (server, mut client) = duplex(1 << 16);
            client.write_all(request.as_bytes()).await.unwrap();
            assert_eq!(
                WebSocket::accept(server, &["https://class.example.org".to_owned()]).await.is_ok(),
                accepted,
                "{origin} to {host}"
            );
            let mut status = [0; 12];
            client.read_exact(&mut status).await.unwrap();
            assert_eq!(&status, if accepted { b"HTTP/1.1 101" } else { b"HTTP/1.1 403" });
        }
    }
}
